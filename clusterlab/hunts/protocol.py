"""Loads a hunt's protocol, and runs the model checker and scenarios on it."""

import ast
from collections.abc import Callable, Mapping
from typing import Any

from clusterlab.check.explore import explore
from clusterlab.check.global_state import GlobalState
from clusterlab.check.properties import PredicateResult, always
from clusterlab.check.search.moves import Move
from clusterlab.check.search.report import Report
from clusterlab.core.node import Node
from clusterlab.fuzz.scenario import Scenario, play_scenario

NODES = ("n1", "n2", "n3")
STATES_MAX = 200_000
BUGGY_STATES_MAX = 12_000
"""The limit for a protocol with a bug. Every bug is exposed within this many states."""
GUARANTEE = "Guarantee"

_RESTARTS = [
    move for node in NODES for move in (Move("kill", node), Move("restart", node, disk="keep"))
]
PROGRESS_MODELS: dict[str, dict[str, Any]] = {
    "while n3 is down": {
        "timers": 2, "crashes": 1, "crashing": ["n3"], "restarts": "never",
        "after": [Move("kill", "n3")],
    },
    "after every server has restarted": {
        "timers": 2, "crashes": 1, "crashing": NODES, "after": _RESTARTS,
        "prune": lambda state: len(state.up) < len(NODES),
    },
}  # fmt: skip
"""Models that reject a fix that is safe only because it gives up after a crash."""


def cluster(server: type[Any]) -> list[Node]:
    """Three nodes of a class."""
    return [server(name, peers=tuple(peer for peer in NODES if peer != name)) for name in NODES]


def search(
    server: type[Node],
    holds: Callable[[GlobalState], PredicateResult],
    model: Mapping[str, Any],
    name: str = GUARANTEE,
    **options: Any,
) -> Report:
    """Check an invariant in every state of a bounded model."""
    options = {
        "states_max": STATES_MAX,
        "check_determinism": False,
        "progress": False,
        **model,
        **options,
    }
    report = explore(cluster(server), properties=always(name, holds), **options)
    if report.interrupted:
        raise KeyboardInterrupt
    return report


class Protocol:
    """One of the modules in `protocols/`, possibly with a bug or with other names.

    Args:
        tree: The module's syntax tree. It is executed, so it must never come from a student.
    """

    def __init__(self, tree: ast.Module) -> None:
        # The sandbox looks up the student's copies of these classes in `__main__`.
        names: dict[str, Any] = {"__name__": "__main__"}
        exec(compile(ast.unparse(tree), "<hunt>", "exec"), names)  # noqa: S102
        self.server: type[Node] = names["Server"]
        self.models: list[dict[str, Any]] = names["MODELS"]
        self.example: str = f"nodes {' '.join(NODES)}{names['EXAMPLE']}"
        self.guarantee: Callable[[GlobalState], bool] = names["guarantee"]
        self.outcomes: Callable[[GlobalState], set[str]] = names["outcomes"]
        checks = (one for one in tree.body if isinstance(one, ast.FunctionDef))
        read = {n.attr for one in checks for n in ast.walk(one) if isinstance(n, ast.Attribute)}
        initial = cluster(self.server)[0].state()
        self.observed = {name: type(value) for name, value in initial.items() if name in read}
        """The type of each field that `guarantee` or `outcomes` reads."""

    def play(self, scenario: str) -> Scenario:
        """Run a scenario, and check the guarantee after each step."""
        return play_scenario(scenario, cluster(self.server), always(GUARANTEE, self.guarantee))

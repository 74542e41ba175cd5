"""Loads a hunt's protocol, and runs the model checker and scenarios on it."""

import ast
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

from clusterlab.check.explore import explore
from clusterlab.check.global_state import GlobalState
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model, ModelFactory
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


def cluster(server: type[Any]) -> list[Node]:
    """Three nodes of a class."""
    return [server(name, peers=tuple(peer for peer in NODES if peer != name)) for name in NODES]


def _within(bounds: Bounds, server: type[Node]) -> Model:
    return Model(cluster(server), bounds=bounds)


def _while_n3_is_down(server: type[Node]) -> Model:
    return Model(
        cluster(server),
        faults=Faults(failures="crash-stop", crashable=["n3"]),
        bounds=Bounds(timers=2, crashes=1, after=[Move("kill", "n3")]),
    )


def _after_restarts(server: type[Node]) -> Model:
    restarts = [
        move for node in NODES for move in (Move("kill", node), Move("restart", node, disk="keep"))
    ]
    bounds = Bounds(
        timers=2, crashes=1, after=restarts, prune=lambda state: len(state.up) < len(NODES)
    )
    return _within(bounds, server)


PROGRESS_MODELS: dict[str, ModelFactory] = {
    "while n3 is down": _while_n3_is_down,
    "after every server has restarted": _after_restarts,
}
"""Models that reject a fix that is safe only because it gives up after a crash."""


def search(
    server: type[Node],
    holds: Callable[[GlobalState], PredicateResult],
    model_for: ModelFactory,
    name: str = GUARANTEE,
    *,
    states_max: int = STATES_MAX,
    depth_max: int | None = None,
    prune: Callable[[GlobalState], bool] | None = None,
) -> Report:
    """Check an invariant in every state of a model. The keywords replace the model's `Bounds`."""
    model = model_for(server)
    prune = prune or model.bounds.prune
    bounds = replace(model.bounds, states_max=states_max, depth_max=depth_max, prune=prune)
    model = replace(model, properties=(always(name, holds),), bounds=bounds)
    report = explore(model, check_determinism=False, progress=False)
    if report.interrupted:
        raise KeyboardInterrupt
    return report


class HuntProtocol:
    """One of the modules in `protocols/`, possibly with a bug or with other names.

    Args:
        tree: The module's syntax tree. It is executed, so it must never come from a student.
    """

    def __init__(self, tree: ast.Module) -> None:
        # The sandbox looks up the student's copies of these classes in `__main__`.
        names: dict[str, Any] = {"__name__": "__main__"}
        exec(compile(ast.unparse(tree), "<hunt>", "exec"), names)  # noqa: S102
        self.server: type[Node] = names["Server"]
        self.models: list[ModelFactory] = [partial(_within, bounds) for bounds in names["BOUNDS"]]
        self.example: str = f"nodes {' '.join(NODES)}{names['EXAMPLE']}"
        self.guarantee: Callable[[GlobalState], bool] = names["guarantee"]
        self.outcomes: Callable[[GlobalState], set[str]] = names["outcomes"]
        checks = (node for node in tree.body if isinstance(node, ast.FunctionDef))
        read = {n.attr for check in checks for n in ast.walk(check) if isinstance(n, ast.Attribute)}
        initial = cluster(self.server)[0].state()
        self.observed = {name: type(value) for name, value in initial.items() if name in read}
        """The type of each field that `guarantee` or `outcomes` reads."""

    def play(self, scenario: str) -> Scenario:
        """Run a scenario, and check the guarantee after each step."""
        return play_scenario(scenario, cluster(self.server), always(GUARANTEE, self.guarantee))

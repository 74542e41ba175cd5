"""Model-checks a `Trial`, choosing the bounds automatically.

The models are tried in order of size. The first ones leave out the clients, because elections alone
can be searched exhaustively. Each model gets an equal share of the states that are left, so the
total effort is fixed and the result is the same on every machine.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from clusterlab.check.explore import explore
from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.invariants.clients import LINEARIZABLE, linearizable
from clusterlab.check.properties import Property
from clusterlab.check.search.report import Report
from clusterlab.core.errors import LimitReached, ScenarioError
from clusterlab.core.faults import Kill
from clusterlab.core.node import Node
from clusterlab.fuzz.trial import Trial
from clusterlab.histories.verdict import pluralize

CALLS_MIN = 5_000
"""A model may make this many handler calls, or one per state. A `choose` multiplies the calls."""
INVOKED_MAX = 2


class Bounds(NamedTuple):
    """The limits of one model."""

    clients: int
    timers: int
    crashes: int

    def __str__(self) -> str:
        parts = (self.clients, "client"), (self.timers, "timer"), (self.crashes, "restart")
        return ", ".join(pluralize(*part) for part in parts)


MODELS = (Bounds(0, 1, 1), Bounds(0, 2, 0), Bounds(0, 2, 1), Bounds(0, 3, 0), Bounds(1, 2, 0))


class ModelChecks(NamedTuple):
    """The results of model checking a trial."""

    lines: tuple[str, ...] = ()
    """A summary of each model, or the reason why there are none."""
    violation: Report | None = None


def check_models(trials: Sequence[Trial], states_max: int) -> ModelChecks:
    """Check the safety properties of the smallest trial, in about `states_max` states in total."""
    trial = min(trials, key=lambda trial: len(trial.nodes()))
    if restriction := _restriction(trial):
        return ModelChecks((f"skipped, because a bounded model can't express `{restriction}`",))
    servers, clients = trial.cluster(0)
    models, lines = list(dict.fromkeys(_models(trial, len(clients)))), []
    for position, bounds in enumerate(models):
        share = max(1, states_max // (len(models) - position))
        title = f"{pluralize(len(servers), 'server')}, {bounds}"
        try:
            report = _explore(trial, [*servers, *clients[: bounds.clients]], bounds, share)
            if report.verdict == "violated" and bounds.clients < len(clients):
                report = _confirmed(trial, [*servers, *clients], bounds, report)
        except ScenarioError as error:
            lines.append(f"{title}: skipped. {str(error).splitlines()[0]}")
            states_max -= share
            continue
        if report.interrupted:
            raise KeyboardInterrupt
        lines.append(f"{title}: {_outcome(report)}")
        if report.verdict == "violated":
            return ModelChecks(tuple(lines), report)
        states_max -= min(report.states, share)
    return ModelChecks(tuple(lines))


def _restriction(trial: Trial) -> str | None:
    """Name an assumption of the trial that arbitrary timing and message loss would break."""
    restrictions = {
        "reliable": trial.reliable,
        "without": any(not issubclass(kind, Kill) for kind in trial.without),
        "clock_ratio": trial.clock_ratio is not None,
        "clock_error_ms": trial.clock_error_ms is not None,
    }
    return next((name for name, is_set in restrictions.items() if is_set), None)


def _models(trial: Trial, clients: int) -> Iterator[Bounds]:
    may_crash = trial.allows(Kill) and trial.crashable != 0 and trial.down_max != 0
    for bounds in MODELS:
        yield Bounds(min(bounds.clients, clients), bounds.timers, bounds.crashes * may_crash)


def _explore(
    trial: Trial, nodes: Sequence[Node], bounds: Bounds, states_max: int, **options: Any
) -> Report:
    servers = [node.id for node in trial.nodes()]
    names = {node.id for node in nodes}
    return explore(
        nodes,
        properties=_safety_properties(trial),
        invoke=[pair for pair in trial.invoke if pair[0] in names][:INVOKED_MAX],
        timers=bounds.timers,
        crashes=bounds.crashes,
        crashing=servers,
        ticks=0,
        bound=_call_limit(max(CALLS_MIN, states_max)),
        prune=None if trial.down_max is None else _too_many_down(trial, servers),
        states_max=states_max,
        progress=False,
        check_determinism=False,
        allow_vacuous=True,
        **options,
    )


def _safety_properties(trial: Trial) -> list[Property]:
    properties = [prop for prop in trial.properties if prop.kind in ("always", "step")]
    if trial.spec is not None and all(prop.name != LINEARIZABLE for prop in properties):
        properties.append(linearizable(trial.spec))
    return properties


def _confirmed(trial: Trial, nodes: Sequence[Node], bounds: Bounds, found: Report) -> Report:
    """Repeat a counterexample with all clients present, since their absence may have caused it."""
    again = _explore(trial, nodes, bounds, 1, after=found, depth_max=0)
    if again.verdict != "violated":
        raise ScenarioError("The servers or the properties need all of the clients.")
    return found


def _call_limit(calls: int) -> Callable[[NodeView], bool]:
    """Return a `bound` that accepts every step, and ends the search after this many."""
    left = iter(range(calls))

    def count(_: NodeView) -> bool:
        if next(left, None) is None:
            raise LimitReached(f"It needs more than {calls:,} handler calls.")
        return True

    return count


def _too_many_down(trial: Trial, servers: Sequence[str]) -> Callable[[GlobalState], bool]:
    def prune(world: GlobalState) -> bool:
        down = [name not in world.up or trial.is_recovering(world[name]._node) for name in servers]
        return sum(down) > (trial.down_max or 0)

    return prune


def _outcome(report: Report) -> str:
    if report.verdict == "violated":
        return f"{report.property} is violated"
    if report.verdict == "holds":
        return f"no violation in all {report.states:,} states"
    return f"no violation up to depth {report.depth} ({report.states:,} states, not finished)"

"""The model checking in a deep search that starts from the rarest states of the fuzz runs."""

from collections import Counter
from collections.abc import Hashable, Sequence
from contextlib import suppress
from dataclasses import replace

from clusterlab.check.invariants.clients import LINEARIZABLE
from clusterlab.check.invariants.replicas import with_replica_invariants
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.search.report import Report
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import NodeError
from clusterlab.fuzz.guided.seeds import POSITIONS
from clusterlab.fuzz.model_checking import (
    ModelChecks,
    describe_outcome,
    safety_model,
    timing_assumption,
)
from clusterlab.fuzz.monitor import ViolationError
from clusterlab.fuzz.parallel import model_for_seed
from clusterlab.fuzz.prepared_states import continue_along, explore_simulation
from clusterlab.fuzz.run import CustomRunModel, SeedResult, runner_for
from clusterlab.fuzz.shrinker.passes import NotReproducedError
from clusterlab.fuzz.shrinker.pipeline import shrink_trace
from clusterlab.sim.world import World

LEAD_POSITIONS = 2
"""A search starts this long before its rare state, while the cause is still in flight."""
SHRINK_STEPS_MAX = 120_000


class RareStates:
    """Finds the moments at which guided runs reached the states that the fewest runs reach."""

    def __init__(self) -> None:
        self._visits: Counter[Hashable] = Counter()
        self._moments: dict[Hashable, tuple[int, int]] = {}

    def record(self, result: SeedResult) -> None:
        """Count the abstract states of a run."""
        for state, position in result.abstract_states.items():
            self._visits[state] += 1
            if position < self._moments.get(state, (0, POSITIONS))[1]:
                self._moments[state] = result.seed, position

    def rarest(self, count: int) -> list[tuple[int, int]]:
        """Return the seeds and positions of the rarest states."""
        states = sorted(self._moments, key=lambda state: self._visits[state])
        return list(dict.fromkeys(self._moments[state] for state in states))[:count]


def check_prepared_states(
    models: Sequence[Model], moments: Sequence[tuple[int, int]], states_max: int
) -> ModelChecks:
    """Repeat runs up to just before some moments, and check every way in which they can go on."""
    reports = []
    for number, (seed, position) in enumerate(moments):
        model = model_for_seed(models, seed)
        if _restricts_network_or_clocks(model.faults) or isinstance(model, CustomRunModel):
            continue
        runner = runner_for(model)
        at_ms = max(0, position - LEAD_POSITIONS) * model.faults.fault_phase_ms / POSITIONS
        monitor = runner.prepare(seed, at_ms)
        safety = safety_model(model, *runner.cluster(seed))
        crashable = runner.crashable_nodes(seed, monitor.world.servers)
        bounds = Bounds(
            timers=1,
            crashes=number % 2 if crashable else 0,
            network="multiset",
            states_max=max(1, states_max // len(moments)),
        )
        faults = replace(safety.faults, crashable=tuple(crashable) or safety.faults.crashable)
        report = explore_simulation(monitor, replace(safety, faults=faults, bounds=bounds))
        if report.interrupted:
            raise KeyboardInterrupt
        if report.verdict == "violated":
            line = f"from seed {seed} at {at_ms:,.0f} ms: {describe_outcome(report)}"
            return ModelChecks((line,), _with_shrunk_trace(report, monitor.world, safety))
        reports.append(report)
    if not reports:
        return ModelChecks()
    depths, states = [report.depth for report in reports], sum(r.states for r in reports)
    title = f"{pluralize(len(reports), 'prepared state')}, 1 timer, up to 1 restart"
    reach = f"up to depth {min(depths)} to {max(depths)} ({states:,} states)"
    return ModelChecks((f"{title}: no safety violation {reach}",))


def _with_shrunk_trace(report: Report, world: World, model: Model) -> Report:
    """Play a counterexample to its end, and shrink the whole run, including the preparation."""
    with suppress(ViolationError, NodeError):
        continue_along(world, report.path)
    if model.faults.down_max is not None:  # shrinking could leave too many servers down
        return replace(report, trace=world.trace)
    checked = with_replica_invariants(model.properties, report.nodes)
    try:
        small = shrink_trace(
            world.trace,
            report.nodes,
            [prop for prop in checked if prop.name == report.property],
            spec=model.spec if report.property == LINEARIZABLE else None,
            search_s=0,
            steps_max=SHRINK_STEPS_MAX,
            faults=model.faults,
        )
    except NotReproducedError:
        return replace(report, trace=world.trace)
    return replace(
        report, trace=small.trace, path=small.path, nodes=small.nodes, explanation=small.explanation
    )


def _restricts_network_or_clocks(faults: Faults) -> bool:
    """Whether a prepared state, which heals all faults at once, could break an assumption."""
    has_timing = faults.delay_max_ms is not None or timing_assumption(faults) is not None
    return faults.links != "fair-loss" or bool(faults.without or faults.detector) or has_timing

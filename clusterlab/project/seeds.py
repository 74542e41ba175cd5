"""Runs one seed of a test, and explains it if it fails."""

import re
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from random import Random

from clusterlab.check.explore import explore
from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants.clients import LINEARIZABLE
from clusterlab.check.invariants.replicas import ONE_LEADER_PER_EPOCH
from clusterlab.check.model.faults import FAULT_PHASE_MS, Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, eventually, sometimes
from clusterlab.core.errors import NodeError, ScenarioError
from clusterlab.core.node import Node, NodeId
from clusterlab.core.result import Result, Violation
from clusterlab.core.trace import no_garbage_collection
from clusterlab.fuzz.diagnosis import diagnose, diagnose_counterexample, diagnose_shrunk
from clusterlab.fuzz.guided.search import GuidedSeeds
from clusterlab.fuzz.monitor import ViolationError
from clusterlab.fuzz.run import SeedRun, runner_for
from clusterlab.fuzz.shrinker.pipeline import shrink_run, shrink_trace
from clusterlab.histories.linearizability import check_linearizability
from clusterlab.project.client import OperationDue
from clusterlab.project.log_probe import REPLICAS_CATCH_UP
from clusterlab.project.run import OPERATION_MS, ExpectationError, Run
from clusterlab.project.stage import FuzzTest, ModelTest, ProjectTest, ScriptedTest
from clusterlab.project.store_report import explain_store
from clusterlab.project.systems import CLIENTS, System
from clusterlab.protocols.client import operations_of
from clusterlab.replay.diagnosing.diagnosis import (
    Diagnosis,
    diagnose_stall,
    diagnose_trace,
    summary_of,
)
from clusterlab.replay.diagnosing.stalls import until_stuck

MODEL_STATES_MAX = 40_000
SHRINK_STEPS_MAX = 120_000
SHRINK_CPU_S = 40
"""Slow code gets a longer counterexample rather than none. Most shrinking takes a third of this."""


@dataclass
class SeedTestResult(Result):
    """What happened in one seed."""

    failure: str = ""
    diagnose: Callable[[], Diagnosis] | None = None
    """Shrinks and describes the failure. Only a replay calls it."""
    operations: int = 0
    measurements: dict[str, tuple[float, float]] = field(default_factory=dict)
    summary: str = ""
    explored: Sequence[tuple[int, int]] = ()
    """The number of states and the depth of each search from a prepared state."""

    @property
    def ok(self) -> bool:
        """Whether the seed passed."""
        return not self.failure

    @property
    def violation(self) -> Violation | None:
        """The reason why the seed failed."""
        return Violation("the test passes", self.failure) if self.failure else None

    @property
    def coverage(self) -> tuple[str, ...]:
        """What the seed checked."""
        return (self.summary,) if self.summary else ()


def planned_runs(
    test: ProjectTest, system: System, seeds: Sequence[int], effort: int = 1
) -> Iterator[tuple[int, Callable[[], SeedTestResult]]]:
    """Yield each seed of a test, with a function that runs it. Call it before you take the next.

    A fuzz test with several seeds is a guided search. It does as many runs, but it chooses all
    seeds itself, based on the first seed and on what its earlier runs reached.
    """
    if not isinstance(test, FuzzTest) or len(seeds) == 1:
        yield from ((seed, partial(run_seed, test, system, seed, effort)) for seed in seeds)
        return
    search = GuidedSeeds([_fuzz_model(system)], len(seeds), seconds=0, first_seed=seeds[0])
    yield from ((seed, partial(_run_fuzzer, system, seed, search)) for seed in search)


def run_seed(test: ProjectTest, system: System, seed: int, effort: int = 1) -> SeedTestResult:
    """Run one seed of a test. `effort` multiplies the number of states in a model check."""
    if isinstance(test, ScriptedTest):
        with no_garbage_collection():
            outcome = _run_script(test, system, seed)
    elif isinstance(test, FuzzTest):
        outcome = _run_fuzzer(system, seed)
    else:
        assert isinstance(test, ModelTest)
        outcome = _check_model(test, system, MODEL_STATES_MAX * effort)
    if (general := outcome.diagnose) and system.groups and (spec := system.spec):
        outcome.diagnose = lambda: explain_store(general(), spec)
    return outcome


def _first_sentence(name: str, explanation: str) -> str:
    line = re.split(r"\n| The longest valid order| In the initial state", explanation)[0]
    return f"The history is {line}" if name == LINEARIZABLE else summary_of(name, line)


def is_safety_failure(message: str) -> bool:
    """Whether a failure's message is about an invariant or a wrong result."""
    liveness = (_ALL_FINISH.name, _ONE_LEADER.name, REPLICAS_CATCH_UP.name)
    is_violation = message.startswith("The history is ") or " is violated: " in message
    return is_violation and not message.startswith(liveness)


# --- Scripted tests ---


def _run_script(test: ScriptedTest, system: System, seed: int) -> SeedTestResult:
    run = Run(system, seed, test.network)
    unmet = None
    try:
        test.script(run)
    except ViolationError as broken:
        name, explanation, _ = broken.violations[0]
        failure = _first_sentence(name, explanation)
        return SeedTestResult(failure, partial(_shrink, run, name, failure))
    except NodeError as error:
        return SeedTestResult(str(error), partial(_shrink, run, "", str(error)))
    except ExpectationError as error:
        unmet = SeedTestResult(str(error), partial(_describe, run, error))
    history = run.sim.history
    if system.spec is not None and len(history):  # a wrong result explains more than a timeout
        verdict = check_linearizability(history, system.spec)
        if not verdict.ok:
            failure = _first_sentence(LINEARIZABLE, verdict.message)
            return SeedTestResult(failure, partial(_shrink, run, LINEARIZABLE, failure))
    if unmet is not None:
        return unmet
    return SeedTestResult(
        operations=len(history.ok()), measurements=run.measurements, explored=run.explored
    )


def _shrink(run: Run, name: str, failure: str) -> Diagnosis:
    properties = [prop for prop in run.properties if prop.name == name]
    spec = run.system.spec if name == LINEARIZABLE else None
    try:
        small = shrink_trace(
            run.sim.trace,
            run.nodes,
            properties,
            spec=spec,
            search_s=0,
            until_s=time.process_time() + SHRINK_CPU_S,
            steps_max=SHRINK_STEPS_MAX,
        )
    except ScenarioError as error:
        title = f"The run, which couldn't be shrunk ({str(error).partition('. ')[0]})"
        trace = until_stuck(run.sim.trace, run.sim.now_ms)[0]
        return diagnose_trace(trace, run.nodes, failure, title=title, is_consensus=True)
    return diagnose_counterexample(small, run.nodes, spec, run.sim.seed, is_consensus=True)


def _describe(run: Run, error: ExpectationError) -> Diagnosis:
    """Describe a run that missed an expectation. Only the script can tell, so it isn't shrunk."""
    actions = [f"{at_ms:>8,.0f} ms  {action}" for at_ms, action in run.action_log]
    log = [f"What the test did before it failed at {run.sim.now_ms:,.0f} ms:", *actions]
    return diagnose_stall(
        run.sim.trace,
        run.nodes,
        str(error),
        run.sim.now_ms,
        log if actions else [],
        is_consensus=True,
    )


# --- Fuzzing ---


@eventually("EveryOperationFinishes", within_ms=OPERATION_MS, reads=("operation", "operations_due"))
def _ALL_FINISH(state: GlobalState) -> PredicateResult:  # noqa: N802 - a property is a constant
    for client in state.having("operations_due"):
        if client.operation is not None:
            return f"{client.id} is still waiting for the result of {client.operation!r}"
        if client.operations_due < len(client.workload):
            return f"{client.id} hasn't run its workload. Its on_start must call super().on_start()"
    return True


@eventually("OneLeaderEventually", within_ms=OPERATION_MS)
def _ONE_LEADER(state: GlobalState) -> PredicateResult:  # noqa: N802 - a property is a constant
    up = [node for node in state.nodes if node.id in state.up]
    leaders = [node.id for node in up if node.replica_state().role == "leader"]
    return len(leaders) == 1 or f"the leaders are {leaders}, but there should be exactly one"


def _clients(system: System, _servers: tuple[NodeId, ...], seed: int) -> Sequence[Node]:
    """Create clients that are busy during the faults, and check the data afterward."""
    if system.client is None or system.workload is None:
        return []
    random = Random(f"workload {seed}")
    operations = operations_of(system.workload(random))
    clients = []
    for name in CLIENTS:
        count = random.choice((10, 30, 50))
        times = sorted(round(random.uniform(0, FAULT_PHASE_MS), 1) for _ in range(count))
        workload = [OperationDue(at_ms, next(operations)) for at_ms in dict.fromkeys(times)]
        if name == CLIENTS[0]:
            at_ms = FAULT_PHASE_MS + 100
            workload += [OperationDue(at_ms, last, False) for last in system.final_operations]
        clients.append(system.client(name, workload=tuple(workload)))
    return clients


def _fuzz_model(system: System) -> Model:
    liveness = [_ONE_LEADER if system.client is None else _ALL_FINISH]
    if system.client is not None and system.spec is None:
        liveness.append(REPLICAS_CATCH_UP)
    smallest_group = min(map(len, system.groups.values()))
    return Model(
        system.servers,
        clients=partial(_clients, system),
        properties=(*system.properties, *liveness),
        spec=system.spec,
        faults=Faults(tolerated_failures=(smallest_group - 1) // 2),
    )


def _run_fuzzer(system: System, seed: int, search: GuidedSeeds | None = None) -> SeedTestResult:
    model = _fuzz_model(system)
    run = runner_for(model).run(seed)
    if search is not None:
        search.record_result(run.without_trace())
    if run.undecided:
        return SeedTestResult("The history was too complex to check for linearizability.")
    if run.violation is None:
        return SeedTestResult(operations=run.operations["ok"])
    name, explanation, _ = run.violation
    return SeedTestResult(_first_sentence(name, explanation), partial(_shrink_faults, model, run))


def _shrink_faults(model: Model, run: SeedRun) -> Diagnosis:
    if not run.events:  # a node failed to start
        return diagnose(model, run)
    shrunk = shrink_run(model, run, steps_max=SHRINK_STEPS_MAX, shrink_s=SHRINK_CPU_S, search_s=0)
    return diagnose_shrunk(model, run, shrunk, is_consensus=True)


# --- Model checking ---


_HAS_LEADER = sometimes(
    "a leader is elected", lambda state: bool(state.ghost[0]), ONE_LEADER_PER_EPOCH.ghost, reads=()
)


def _check_model(test: ModelTest, system: System, states_max: int) -> SeedTestResult:
    invoked = {name for name, _ in test.invoke}
    model = Model(
        system.servers,
        clients=[client for client in system.clients() if client.id in invoked],
        invoke=test.invoke,
        properties=system.properties if system.spec else (*system.properties, _HAS_LEADER),
        spec=system.spec,
        bounds=replace(test.bounds, ticks=0, states_max=states_max),
    )
    report = explore(
        model, progress=False, check_determinism=False, allow_vacuous=True, find_loops=False
    )
    if report.verdict == "violated":
        assert report.trace is not None
        failure = _first_sentence(report.property or "", report.explanation)
        return SeedTestResult(
            failure, partial(diagnose_trace, report.trace, report.nodes, failure, is_consensus=True)
        )
    if system.spec is None and _HAS_LEADER.name not in report.reached:
        return SeedTestResult(
            summary="checked nothing, because no state had a leader (see README.md)"
        )
    if report.verdict == "holds":
        return SeedTestResult(summary=f"all {report.states:,} states")
    return SeedTestResult(
        summary=f"the first {report.states:,} states, up to {report.depth} events deep"
    )

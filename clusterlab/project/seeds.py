"""Runs one seed of a test, and explains it if it fails."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from random import Random

from clusterlab.check.explore import explore
from clusterlab.check.invariants.clients import LINEARIZABLE, linearizable
from clusterlab.check.properties import Answer, eventually
from clusterlab.check.world import World
from clusterlab.core.errors import NodeError, ScenarioError
from clusterlab.core.node import Node, NodeId
from clusterlab.core.trace import Trace, no_garbage_collection
from clusterlab.fuzz.minimize import minimize_trace, shortest
from clusterlab.fuzz.monitored import BrokenError
from clusterlab.fuzz.trial import FAULT_PHASE_MS, SeedRun, Trial
from clusterlab.histories.linearizability import check_linearizability
from clusterlab.project.client import OperationDue
from clusterlab.project.log_probe import REPLICAS_CATCH_UP
from clusterlab.project.run import OPERATION_MS, ExpectationError, Run
from clusterlab.project.stage import FuzzTest, ModelTest, ProjectTest, ScriptedTest
from clusterlab.project.systems import CLIENTS, System

MODEL_STATES_MAX = 40_000
SHRINK_STEPS_MAX = 120_000

Explanation = tuple[str, Trace]
"""The text of a counterexample, and its trace."""


@dataclass
class Outcome:
    """What happened in one seed."""

    failure: str = ""
    explain: Callable[[], Explanation] | None = None
    """Shrinks and describes the failure. This is slow, so only a replay calls it."""
    operations: int = 0
    measurements: dict[str, tuple[float, float]] = field(default_factory=dict)
    summary: str = ""


def run_seed(test: ProjectTest, system: System, seed: int, effort: int = 1) -> Outcome:
    """Run one seed of a test. `effort` multiplies the number of states in a model check."""
    if isinstance(test, ScriptedTest):
        with no_garbage_collection():
            return _run_script(test, system, seed)
    if isinstance(test, FuzzTest):
        return _run_fuzzer(system, seed)
    assert isinstance(test, ModelTest)
    return _check_model(test, system, MODEL_STATES_MAX * effort)


def _first_sentence(name: str, explanation: str) -> str:
    line = explanation.partition("\n")[0].partition(" The longest valid order")[0].rstrip(".")
    return f"{line}." if name == LINEARIZABLE else f"{name} is violated: {line}."


# --- Scripted tests ---


def _run_script(test: ScriptedTest, system: System, seed: int) -> Outcome:
    run = Run(system, seed, test.network)
    unmet = None
    try:
        test.script(run)
    except BrokenError as broken:
        name, explanation, _ = broken.violations[0]
        return Outcome(_first_sentence(name, explanation), partial(_shrink, run, name))
    except NodeError as error:
        return Outcome(str(error), partial(_shrink, run, ""))
    except ExpectationError as error:
        unmet = Outcome(str(error), partial(_describe, run))
    history = run.sim.history
    if system.spec is not None and len(history):  # a wrong result explains more than a timeout
        verdict = check_linearizability(history, system.spec)
        if verdict.valid is not True:
            failure = _first_sentence(LINEARIZABLE, verdict.sentence)
            return Outcome(failure, partial(_shrink, run, LINEARIZABLE))
    return unmet or Outcome(operations=len(history.ok()), measurements=run.measurements)


def _shrink(run: Run, name: str) -> Explanation:
    properties = [prop for prop in run.properties if prop.name == name]
    spec = run.system.spec if name == LINEARIZABLE else None
    try:
        found = minimize_trace(
            run.sim.trace, run.nodes, properties, spec=spec, search_s=0, until_s=__import__("time").process_time() + 8
        )
    except ScenarioError:
        return _describe(run)
    return str(found.story()), found.trace


def _describe(run: Run) -> Explanation:
    """Describe a run in which something failed to happen, so that there is nothing to shrink."""
    diary = [f"{at_ms:>8,.0f} ms  {action}" for at_ms, action in run.diary]
    diary.append(f"{run.sim.now_ms:>8,.0f} ms  the test fails")
    return "\n".join(["What the test did:", *diary]), run.sim.trace


# --- Fuzzing ---


@eventually("EveryOperationFinishes", within_ms=OPERATION_MS)
def _ALL_FINISH(world: World) -> Answer:  # noqa: N802 - a property is a constant
    for client in world.having("operations_due"):
        if client.operation is not None:
            return f"{client.id} is still waiting for the result of {client.operation!r}"
        if client.operations_due < len(client.workload):
            return f"{client.id} hasn't run its workload. Its on_start must call super().on_start()"
    return True


@eventually("OneLeaderEventually", within_ms=OPERATION_MS)
def _ONE_LEADER(world: World) -> Answer:  # noqa: N802 - a property is a constant
    up = [node for node in world.nodes if node.id in world.up]
    leaders = [node.id for node in up if node.replica_state().role == "leader"]
    return len(leaders) == 1 or f"the leaders are {leaders}, but there should be exactly one"


def _clients(system: System, _servers: tuple[NodeId, ...], seed: int) -> Sequence[Node]:
    """Create clients that are busy during the faults, and check the data afterward."""
    if system.client is None or system.workload is None:
        return []
    random = Random(f"workload {seed}")
    operations = system.workload(random)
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


def _run_fuzzer(system: System, seed: int) -> Outcome:
    liveness = [_ONE_LEADER if system.client is None else _ALL_FINISH]
    if system.client is not None and system.spec is None:
        liveness.append(REPLICAS_CATCH_UP)
    trial = Trial(
        lambda: system.servers,
        clients=partial(_clients, system),
        properties=(*system.properties, *liveness),
        spec=system.spec,
        spare=(min(map(len, system.groups.values())) - 1) // 2,
    )
    run = trial.run(seed)
    if run.undecided:
        return Outcome("The history was too complex to check for linearizability.")
    if run.ok:
        return Outcome(operations=run.operations["ok"])
    name, explanation, _ = run.violations[0]
    return Outcome(_first_sentence(name, explanation), partial(_shrink_fuzzed, trial, run))


def _shrink_fuzzed(trial: Trial, run: SeedRun) -> Explanation:
    try:
        found = shortest(trial, run)
    except ScenarioError as error:
        return f"The run could not be shrunk. {error}", run.trace
    return str(found.story()), found.trace


# --- Model checking ---


def _check_model(test: ModelTest, system: System, states_max: int) -> Outcome:
    invoked = {name for name, _ in test.bounds.get("invoke", ())}
    report = explore(
        [*system.servers, *(client for client in system.clients() if client.id in invoked)],
        properties=[*system.properties, *([linearizable(system.spec)] if system.spec else [])],
        ticks=0,
        states_max=states_max,
        progress=False,
        hygiene=False,
        allow_vacuous=True,
        **test.bounds,
    )
    if report.verdict == "violated":
        trace = report.trace or Trace()
        failure = _first_sentence(report.property or "", report.explanation)
        return Outcome(failure, lambda: (str(report.story()), trace))
    if report.verdict == "holds":
        return Outcome(summary=f"all {report.states:,} states")
    return Outcome(summary=f"the first {report.states:,} states, to depth {report.depth}")

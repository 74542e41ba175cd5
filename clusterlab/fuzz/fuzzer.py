"""The fuzzer, which runs a cluster many times under random faults and checks its properties.

Each fuzz run has two phases, as in TigerBeetle's VOPR. In the fault phase, the fuzzer injects
faults, and the safety properties must hold regardless. In the recovery phase, the faults stop, and
each liveness property (`eventually`) must become true before its deadline. Finally, if there is a
spec, the client history is checked for linearizability. Each run enables only a random subset of
the fault types (Groce et al., "Swarm Testing", 2012).

A seed determines the whole run, including the faults, network delays, client operations and order
of events. A failing seed therefore fails the same way on every machine.

A seed's planned faults can be computed without running the seed. If you don't specify seeds, the
fuzzer uses this to improve coverage: from each small batch of candidates, it runs the seed whose
combinations of faults and features have been tested least.

>>> from clusterlab.check.invariants import raft
>>> from clusterlab.protocols.raft import Raft
>>> report = fuzz(Raft.group, seeds=range(2), properties=raft.SAFETY, fault_phase_ms=500)
>>> report.ok, report.seeds
(True, 2)
"""

import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing, suppress
from functools import partial

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.check.determinism import check_determinism
from clusterlab.check.model.faults import FAULT_PHASE_MS, Faults
from clusterlab.check.model.model import Clients, Model, as_model_tuple, require_model
from clusterlab.check.properties import Property
from clusterlab.check.vacuity import require_any_applicable
from clusterlab.core.errors import NodeError, ScenarioError
from clusterlab.core.faults import Schedule
from clusterlab.core.network import Network
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.spec import Spec
from clusterlab.fuzz.nemesis import fault_name
from clusterlab.fuzz.parallel import RunAll, local_workers, model_for_seed, run_on_ray
from clusterlab.fuzz.programs import repeatability_problems, runs_programs
from clusterlab.fuzz.report import FuzzReport, ProgressHook, ReportBuilder, pairs_of
from clusterlab.fuzz.run import SeedResult, SeedRun, runner_for

DETERMINISM_STEPS = 100
CANDIDATES_PER_RUN = 4
"""The number of candidate seeds to consider for each run."""


def fuzz(
    nodes: Callable[[], Sequence[Node]],
    *,
    seeds: Iterable[int],
    clients: Clients | None = None,
    invoke: Iterable[tuple[NodeId, Message]] = (),
    properties: Property | Iterable[Property] = (),
    spec: Spec | None = None,
    fault_phase_ms: float = FAULT_PHASE_MS,
    spare: int = 0,
    network: Network | None = None,
    until_violation: bool = False,
    workers: int = 1,
    address: str | None = None,
    progress: ProgressHook = None,
) -> FuzzReport:
    """Fuzz a cluster without writing a `Model` first. This is a shortcut for `fuzz_model`.

    Args:
        nodes: A function that returns fresh servers. It is called for each seed.
        seeds: The integer seeds to run, such as `range(100)`.
        clients: See `Model`.
        invoke: See `Model`.
        properties: See `Model`.
        spec: See `Model`.
        fault_phase_ms: See `Faults`.
        spare: See `Faults.tolerated_failures`.
        network: See `Model`.
        until_violation: See `fuzz_model`.
        workers: See `fuzz_model`.
        address: See `fuzz_model`.
        progress: See `fuzz_model`.

    Returns:
        A `FuzzReport`, whose `ok` says whether the check passed.

    Raises:
        ScenarioError: If the cluster is invalid, a property raises an exception, or a property
            looks for fields or notes that no node has.
    """
    model = Model(
        nodes,
        clients=clients,
        invoke=invoke,
        properties=properties,
        spec=spec,
        faults=Faults(fault_phase_ms=fault_phase_ms, tolerated_failures=spare),
        network=network,
    )
    return fuzz_model(
        model,
        seeds,
        until_violation=until_violation,
        workers=workers,
        address=address,
        progress=progress,
    )


def run_seed(model: Model, *, seed: int, schedule: Schedule | None = None) -> SeedRun:
    """Run a single seed of a model, and return its result with the trace.

    Args:
        model: The system to run.
        seed: The seed. A negative seed gives a run whose faults are triggered by protocol events.
        schedule: The faults to inject instead of the seed's random faults.
    """
    return runner_for(require_model(model)).run(seed, schedule)


def fuzz_model(
    models: Model | Sequence[Model],
    seeds: Iterable[int] | None = None,
    *,
    seconds: float = 60.0,
    seeds_min: int = 0,
    first_seed: int = 0,
    until_violation: bool = False,
    workers: int = 1,
    address: str | None = None,
    progress: ProgressHook = None,
    on_progress: Callable[[str], None] = lambda _: None,
    check_determinism: bool = True,
) -> FuzzReport:
    """Fuzz one or more models, either for the given seeds or for a fixed time.

    For each seed, the fuzzer injects faults, waits for recovery, and checks the result. Pressing
    Ctrl-C stops the fuzzer and returns a report of the seeds that have finished.

    Args:
        models: A model, or several models to run in rotation. Seed s runs
            `models[s % len(models)]`.
        seeds: The seeds to run. With None, the fuzzer picks seeds that are likely to cover new
            pairs of faults and features.
        seconds: How long to run if `seeds` is None.
        seeds_min: The minimum number of seeds to run if `seeds` is None.
        first_seed: The lowest seed to pick if `seeds` is None.
        until_violation: Whether to stop at the first failing seed.
        workers: The number of worker processes. It doesn't affect the results.
        address: The address of a Ray cluster on which to run the seeds. "local" starts a Ray
            cluster on this machine.
        progress: A function to call with a `Progress` about once per second, or True to print
            progress to stderr.
        on_progress: A function that receives status messages about slow setup, such as starting
            Ray.
        check_determinism: Whether to check at the end that the handlers are deterministic.

    Returns:
        A `FuzzReport`, whose `ok` says whether the check passed.

    Raises:
        ScenarioError: If `seeds` is empty, `workers` is below 1, the cluster is invalid, a property
            raises an exception, or a property looks for fields or notes that no node has.
    """
    given = as_model_tuple(models)
    coverage_seeds = CoverageSeeds(given, first_seed, seconds, seeds_min) if seeds is None else None
    chosen_seeds = coverage_seeds if seeds is None else list(seeds)
    assert chosen_seeds is not None
    if not chosen_seeds:
        raise ScenarioError("There are no seeds to run. Pass some, such as range(100).")
    builder = ReportBuilder(
        len(chosen_seeds) if isinstance(chosen_seeds, list) else None, seconds, given, progress
    )
    with local_workers(given, workers) as run_all:
        return run_seeds(
            given,
            chosen_seeds,
            builder,
            record_result=coverage_seeds.record_result
            if coverage_seeds is not None
            else lambda _: None,
            until_violation=until_violation,
            run_all=run_all
            if address is None
            else partial(run_on_ray, given, address=address, on_progress=on_progress),
            check_determinism=check_determinism,
        )


@skipping_breakpoints()
def run_seeds(
    models: Sequence[Model],
    chosen_seeds: Iterable[int],
    builder: ReportBuilder,
    *,
    record_result: Callable[[SeedResult], None],
    until_violation: bool,
    run_all: RunAll,
    check_determinism: bool = True,
) -> FuzzReport:
    """Run the seeds, call `record_result` for each, and build the report. See `fuzz_model`."""
    for model in models:
        if model.spec is None:
            require_any_applicable(model.properties, runner_for(model).nodes(0))
    start_s, last_seed = time.perf_counter(), None
    try:
        with closing(run_all(chosen_seeds)) as results:
            for result in results:
                builder.add(result)
                last_seed = result.seed
                record_result(result)
                if until_violation and result.violations:
                    break
    except KeyboardInterrupt:
        builder.interrupted = True
    determinism_problems = []
    if check_determinism and not runs_programs(models[0]):
        determinism_problems = _determinism_problems_in(models)
    elif check_determinism and last_seed is not None and not builder.interrupted:
        determinism_problems = repeatability_problems(model_for_seed(models, last_seed), last_seed)
    report = builder.report(time.perf_counter() - start_s, determinism_problems)
    if report.seed is not None:
        with suppress(KeyboardInterrupt):
            report.run = runner_for(model_for_seed(models, report.seed)).run(report.seed)
    return report


def _determinism_problems_in(models: Sequence[Model]) -> list[str]:
    """Check the first model of each set of node classes."""
    by_classes: dict[frozenset[type], Model] = {}
    for model in models:
        by_classes.setdefault(frozenset(map(type, model.servers())), model)
    problems = (problem for one in by_classes.values() for problem in _determinism_problems(one))
    return list(dict.fromkeys(problems))


def _determinism_problems(model: Model) -> list[str]:
    try:
        problems = check_determinism(
            runner_for(model).nodes(0),
            operations=model.invoke,
            steps_max=DETERMINISM_STEPS,
            ignore=model.determinism_ignore,
        )
    except NodeError:
        return []  # the runs themselves report a handler that raises
    return [str(problem) for problem in problems]


class CoverageSeeds:
    """Yields seeds that favor rarely tested pairs of faults and features.

    It stops once `seconds` have passed and at least `seeds_min` seeds have been yielded.
    """

    def __init__(
        self, models: Sequence[Model], first: int, seconds: float, seeds_min: int = 0
    ) -> None:
        self._runners = [runner_for(model) for model in models]
        self._first_seed = first
        self._deadline_s = time.monotonic() + seconds
        self._seeds_min = seeds_min
        self._node_ids = [
            [[node.id for node in nodes] for nodes in runner.cluster(first)]
            for runner in self._runners
        ]
        self._pair_counts: Counter[tuple[str, str]] = Counter()

    def record_result(self, result: SeedResult) -> None:
        """Record the pairs of faults and features that occurred in a finished run."""
        self._pair_counts.update(pairs_of(result.faults_and_features))

    def __iter__(self) -> Iterator[int]:
        count, run_number = len(self._runners), 0
        # Round up to a multiple of `count`, so that the models still rotate in order.
        first_block = -(-self._first_seed // count) * count
        while time.monotonic() < self._deadline_s or run_number < self._seeds_min:
            position = run_number % count
            block = first_block + (run_number // count) * count * CANDIDATES_PER_RUN + position
            seeds = range(block, block + count * CANDIDATES_PER_RUN, count)
            yield max(seeds, key=self._score)
            run_number += 1

    def _score(self, seed: int) -> float:
        """Score a seed. Rarely tested pairs of faults and features score higher."""
        position = seed % len(self._runners)
        runner = self._runners[position]
        _, schedule = runner.fault_schedule(seed, *self._node_ids[position])
        planned = {fault_name(fault.kind, fault.data()) for _, fault in schedule}
        names = {*(name for name in planned if name), *runner.feature_names}
        return sum(1 / (1 + self._pair_counts[pair]) for pair in pairs_of(names))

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
from itertools import chain
from typing import Any

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.check.determinism import check_determinism
from clusterlab.check.properties import Property, check_properties
from clusterlab.check.vacuity import refuse_if_none_applies
from clusterlab.core.errors import NodeError, ScenarioError
from clusterlab.core.faults import Schedule
from clusterlab.core.naming.aliases import aliases
from clusterlab.core.network import Network
from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import Spec
from clusterlab.fuzz.nemesis import fault_name
from clusterlab.fuzz.parallel import by_processes, by_ray, one_by_one, trial_of
from clusterlab.fuzz.report import FuzzReport, ProgressHook, ReportBuilder, pairs_of
from clusterlab.fuzz.trial import FAULT_PHASE_MS, Clients, Nodes, SeedRun, SeedVerdict, Trial

DETERMINISM_STEPS = 100
CANDIDATES = 4
"""The number of candidate seeds to consider for each run."""


@aliases(storm_ms="fault_phase_ms")
def fuzz(
    nodes: Nodes,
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
    """Fuzz a cluster: for each seed, inject faults, wait for recovery, and check the result.

    Pressing Ctrl-C stops the fuzzer and returns a report of the seeds that have finished.

    Args:
        nodes: A function that returns fresh servers. It is called for each seed.
        seeds: The integer seeds to run, such as `range(100)`.
        clients: A function that takes the server IDs and the seed, and returns clients with
            workloads. You can also pass a list of clients to use for every seed.
        invoke: (node, operation) pairs. Each operation is submitted once at a random time during
            the fault phase, and again after the faults stop.
        properties: The properties to check. An exception in a handler always counts as a violation.
        spec: The sequential specification, such as `KeyValue()`, against which the client history
            must be linearizable. With None, the history is not checked.
        fault_phase_ms: How long to inject faults, in simulated milliseconds.
        spare: The number of server failures that the protocol tolerates. Up to this many stay down
            during the recovery phase.
        network: The network conditions in the absence of faults.
        until_violation: Whether to stop at the first failing seed.
        workers: The number of worker processes. It doesn't affect the results.
        address: The address of a Ray cluster on which to run the seeds. "local" starts a Ray
            cluster on this machine.
        progress: A function to call with a `Progress` about once per second, or True to print
            progress to stderr.

    Returns:
        A `FuzzReport`, which is truthy if the check passed.

    Raises:
        ScenarioError: If the cluster is invalid, a property raises an exception, or a property
            looks for fields or notes that no node has.
    """
    trial = Trial(
        nodes,
        clients,
        tuple(invoke),
        check_properties(properties),
        spec,
        fault_phase_ms,
        spare,
        network,
    )
    return fuzz_trial(
        trial,
        seeds,
        until_violation=until_violation,
        workers=workers,
        address=address,
        progress=progress,
    )


def run_seed(nodes: Nodes, *, seed: int, schedule: Schedule | None = None, **world: Any) -> SeedRun:
    """Run a single seed, and return its result with the trace.

    The other keyword arguments are those of `Trial`. If you pass a `schedule`, it replaces the
    seed's random faults.
    """
    world["invoke"] = tuple(world.get("invoke", ()))
    world["properties"] = check_properties(world.get("properties", ()))
    return Trial(nodes, **world).run(seed, schedule)


@aliases(hygiene="check_determinism")
def fuzz_trial(
    trials: Trial | Sequence[Trial],
    seeds: Iterable[int] | None = None,
    *,
    seconds: float = 60.0,
    least: int = 0,
    first_seed: int = 0,
    until_violation: bool = False,
    workers: int = 1,
    address: str | None = None,
    progress: ProgressHook = None,
    say: Callable[[str], None] = lambda _: None,
    check_determinism: bool = True,
) -> FuzzReport:
    """Fuzz one or more trials, either for the given seeds or for a fixed time.

    Args:
        trials: A trial, or several trials to run in rotation. Seed s runs
            `trials[s % len(trials)]`.
        seeds: The seeds to run. With None, the fuzzer picks seeds that are likely to cover new
            pairs of faults and features.
        seconds: How long to run if `seeds` is None.
        least: The minimum number of seeds to run if `seeds` is None.
        first_seed: The lowest seed to pick if `seeds` is None.
        until_violation: See `fuzz`.
        workers: See `fuzz`.
        address: See `fuzz`.
        progress: See `fuzz`.
        say: A function that receives status messages about slow setup, such as starting Ray.
        check_determinism: Whether to check at the end that the handlers are deterministic.

    Returns:
        A `FuzzReport`, which is truthy if the check passed.

    Raises:
        ScenarioError: If `seeds` is empty, if `workers` is below 1, or in any of the cases listed
            for `fuzz`.
    """
    trials = (trials,) if isinstance(trials, Trial) else tuple(trials)
    steered = SteeredSeeds(trials, first_seed, seconds, least) if seeds is None else None
    wanted = steered if seeds is None else list(seeds)
    assert wanted is not None
    if not wanted:
        raise ScenarioError("There are no seeds to run. Pass some, such as range(100).")
    builder = ReportBuilder(
        len(wanted) if isinstance(wanted, list) else None, seconds, trials, progress
    )
    return run_seeds(
        trials,
        wanted,
        builder,
        learn=steered.learn if steered is not None else lambda _: None,
        until_violation=until_violation,
        workers=workers,
        address=address,
        say=say,
        check_determinism=check_determinism,
    )


@skipping_breakpoints()
def run_seeds(
    trials: Sequence[Trial],
    wanted: Iterable[int],
    builder: ReportBuilder,
    *,
    learn: Callable[[SeedVerdict], None],
    until_violation: bool,
    workers: int,
    address: str | None = None,
    say: Callable[[str], None] = lambda _: None,
    check_determinism: bool = True,
) -> FuzzReport:
    """Run the seeds, pass each result to `learn`, and build the report. See `fuzz_trial`."""
    if workers < 1:
        raise ScenarioError(f"workers={workers} is not valid. Use at least 1 worker.")
    for trial in trials:
        if trial.spec is None:
            refuse_if_none_applies(trial.properties, list(chain(*trial.cluster(0))))
    begun = time.perf_counter()
    if address is not None:
        verdicts = by_ray(trials, wanted, address, say)
    elif workers > 1:
        verdicts = by_processes(trials, wanted, workers)
    else:
        verdicts = one_by_one(trials, wanted)
    try:
        with closing(verdicts):
            for verdict in verdicts:
                builder.add(verdict)
                learn(verdict)
                if until_violation and verdict.violations:
                    break
    except KeyboardInterrupt:
        builder.interrupted = True
    determinism_problems = _determinism_problems(trials[0]) if check_determinism else []
    report = builder.report(time.perf_counter() - begun, determinism_problems)
    if report.seed is not None:
        with suppress(KeyboardInterrupt):
            report.run = trial_of(trials, report.seed).run(report.seed)
    return report


def _determinism_problems(trial: Trial) -> list[str]:
    try:
        found = check_determinism(
            chain(*trial.cluster(0)),
            operations=trial.invoke,
            steps_max=DETERMINISM_STEPS,
            ignore=trial.determinism_ignore,
        )
    except NodeError:
        return []  # the runs themselves report a handler that raises
    return [str(finding) for finding in found]


class SteeredSeeds:
    """Yields seeds that favor rarely tested pairs of faults and features.

    It stops once `seconds` have passed and at least `least` seeds have been yielded.
    """

    def __init__(self, trials: Sequence[Trial], first: int, seconds: float, least: int = 0) -> None:
        self._trials = trials
        self._first = first
        self._end = time.monotonic() + seconds
        self._least = least
        self._names = [
            [[node.id for node in nodes] for nodes in trial.cluster(first)] for trial in trials
        ]
        self._met: Counter[tuple[str, str]] = Counter()

    def learn(self, verdict: SeedVerdict) -> None:
        """Record the pairs of faults and features that occurred in a finished run."""
        self._met.update(pairs_of(verdict.happened))

    def __iter__(self) -> Iterator[int]:
        count, turn = len(self._trials), 0
        # Round up to a multiple of `count`, so that the trials still rotate in order.
        begin = -(-self._first // count) * count
        while time.monotonic() < self._end or turn < self._least:
            place = turn % count
            block = begin + (turn // count) * count * CANDIDATES + place
            seeds = range(block, block + count * CANDIDATES, count)
            yield max(seeds, key=self._score)
            turn += 1

    def _score(self, seed: int) -> float:
        """Score a seed. Rarely tested pairs of faults and features score higher."""
        place = seed % len(self._trials)
        trial = self._trials[place]
        _, schedule = trial.storm(seed, *self._names[place])
        planned = {fault_name(fault.kind, fault.data()) for _, fault in schedule}
        names = {*(name for name in planned if name), *trial.feature_names}
        return sum(1 / (1 + self._met[pair]) for pair in pairs_of(names))

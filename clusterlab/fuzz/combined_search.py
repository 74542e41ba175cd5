"""`deep_search`, which looks for a bug with guided fuzzing and then with the model checker."""

import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import NamedTuple, TypeAlias

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.check.model.model import Model, as_model_tuple
from clusterlab.check.verdict import Evidence
from clusterlab.core.errors import ScenarioError
from clusterlab.fuzz.fuzzer import run_seeds
from clusterlab.fuzz.guided.search import (
    FEEDBACK_LAG,
    GuidedSeeds,
    broadcast_seeds,
    crash_seeds,
    handover_seeds,
    majority_seeds,
    may_crash_in_steps,
    may_hand_over,
    may_lose_minority,
    may_misjudge,
    may_outlast_restart,
    may_stall,
    may_stall_broadcasts,
    mistake_seeds,
    progress_seeds,
    restart_seeds,
    situation_seeds,
)
from clusterlab.fuzz.loop_search import may_loop, search_loops
from clusterlab.fuzz.model_checking import check_models
from clusterlab.fuzz.own_lines import following_own_lines
from clusterlab.fuzz.parallel import TASKS_PER_WORKER, local_workers
from clusterlab.fuzz.programs import runs_programs
from clusterlab.fuzz.rare_states import RareStates, check_prepared_states
from clusterlab.fuzz.report import FuzzReport, Progress, ProgressHook, ReportBuilder
from clusterlab.fuzz.run import SeedResult, SeedRun

DEFAULT_RUNS = 200
STATES_PER_RUN = 300
"""The model checker's effort, which is about a tenth of the fuzzer's for a typical protocol."""
STATES_MAX = 1_000_000
FUZZING_SHARE, SITUATIONS_SHARE = 0.6, 0.25
"""The shares of a time limit for guided runs and for runs with one precise fault."""
BROADCASTS_SHARE, RESTARTS_SHARE, CRASHES_SHARE = 0.1, 0.1, 0.1
"""The shares for partial broadcasts, stale replies and crashes, taken from the guided runs."""
HANDOVERS_SHARE = 0.2
"""The share for handovers, which replace the partial broadcasts and some precise faults."""
LOOPS_SHARE = 0.05
"""The share for the search for endless runs, which is taken from them too."""
PROGRESS_SHARE = 0.05
"""The share for quiet runs and lasting faults, likewise."""
MAJORITIES_SHARE = 0.025
"""The share for runs that leave a bare majority, likewise."""
MISTAKES_SHARE, MISTAKES_FACTOR = 0.1, 10
"""The share for a detector's mistakes, likewise, and how many times as many runs they get."""
RUNS_PER_PREPARED_STATE, PREPARED_MAX = 15, 100
WORKERS_MAX = (FEEDBACK_LAG - 1) // TASKS_PER_WORKER
"""More workers would ask for a seed before the runs that it depends on have finished."""

_SeedChooser: TypeAlias = Callable[[Sequence[Model], int | None, float, int], Iterator[int]]


@skipping_breakpoints()
@following_own_lines()
def deep_search(
    models: Model | Sequence[Model],
    runs: int | None = None,
    *,
    seconds: float | None = None,
    first_seed: int = 0,
    model_check: bool = True,
    workers: int = 1,
    progress: ProgressHook = None,
    check_determinism: bool = True,
) -> FuzzReport:
    """Search for a violation with every available method, and stop at the first one.

    The fuzzer mixes runs with random faults and runs whose faults are triggered by protocol events,
    and it continues the runs that reach rare states. On reliable links, every second run has
    **uneven delays** instead, which reorder single messages from the first one on.

    If it finds nothing, half as many runs follow that each aim one fault at a server that is
    catching up. The model checker then (or last, if there is a bound on delay) explores the
    same nodes from the initial state, within the model's own bounds or else small ones that fit its
    `Faults`. It also starts from the rarest states of the runs, unless the `Faults` limit the
    clocks or the network. Next come another half as many runs with **partial broadcasts**, which
    reach only a minority for a while. They expose quorum reads that see an unfinished write. In as
    many runs with **stale replies**, a server restarts, is elected again if it was the leader, and
    then gets the replies to its old requests. They expose request numbers that start again after a
    crash. The last runs place **crashes in steps**, from `on_start` on and in the middle of
    broadcasts, and always check liveness. They test algorithms that finish before a fault at a
    random time would come.

    If the model has liveness properties, another half as many runs look only for stalls, before the
    model checker. A **quiet run** has one fault, such as a restart in the middle of a transfer, and
    no later election or request that could repair the damage. The others keep one of the model's
    `Faults.lasting` in place while they wait. If servers may stay down, a quarter as many runs
    interrupt an election or a write, and leave a **bare majority** whose members disagree.

    If the servers have a `replica_state`, **handovers** replace the partial broadcasts, and come
    second. Each moves one server from a bare majority to the servers that were cut off, and may
    restart it or send it old messages on the way. If a majority could then elect a server that
    lacks a committed entry, the search arranges that election.

    At the very end, it looks for a **fair loop**: a run that repeats the same steps forever,
    although every message arrives in time and all randomness is fair. Terms or tickets may grow
    meanwhile. A loop counts only if it lasts for at least 2,000 repetitions and three times the
    deadline, so a counter that ends it later is no violation.

    On reliable or FIFO links, the model checker tries as many crashes as `crashable` allows: at
    every step of one order of events, and in all orders if the model is small enough. While its
    budget of states lasts, it raises the limit on timers, up to 12. If a search doesn't finish, it
    skips the larger ones, and samples long runs with **random orders of steps**, in which a crashed
    server's last messages arrive late or never.

    If a failure detector can be wrong, ten times as many random runs come before the model
    checker, because a bug may need several changes of leader at just the right moments.

    By default, `clusterlab check` ends after 20 random runs if the model checker can try every run
    in 20,000 states (10,000 with a bound on delay), whatever the `Bounds` are. For that, the
    servers must neither restart nor read their clocks. A liveness property also needs links that
    lose nothing, and a deadline that even the longest run meets.

    Checking liveness doubles a run's cost, so most runs skip it if a client operation succeeds soon
    after the faults stop. The report says how many runs waited for it. Disk faults, if you allow
    them, occur only in the runs with random faults, which are one in eight.

    Args:
        models: A model, or several models to run in rotation. The model checker takes them in
            order of size. If links lose messages, it stops after one that it can't finish.
        runs: The number of fuzz runs, which also determines the size of the bounds. With the same
            number, the same code gives the same result on every machine. The default is 200.
        seconds: Search for about this long instead of for a number of runs.
        first_seed: The seed to start from. A different value gives a different search.
        model_check: Whether to run the model checker too. It never runs for a `Program`.
        workers: The number of worker processes, of which at most 7 are used. It doesn't affect the
            result.
        progress: See `fuzz_model`.
        check_determinism: Whether to check at the end that the handlers are deterministic.

    Returns:
        A `FuzzReport`, which also says how thorough the search was.

    Raises:
        ScenarioError: If both `runs` and `seconds` are given, if either isn't positive, or in any
            of the cases listed for `fuzz_model`.

    Example:
        >>> from clusterlab.check.invariants import raft
        >>> from clusterlab.protocols.raft import Raft
        >>> from clusterlab import Faults, Model
        >>> model = Model(Raft.group, properties=raft.SAFETY, faults=Faults(fault_phase_ms=500))
        >>> deep_search(model, runs=4).ok
        True
    """
    given = as_model_tuple(models)
    _check_limits(runs, seconds)
    model_check = model_check and not any(map(runs_programs, given))
    runs = DEFAULT_RUNS if runs is None and seconds is None else runs
    with local_workers(given, min(workers, WORKERS_MAX)) as run_all:
        return _search(
            given,
            runs,
            seconds or 0.0,
            first_seed=first_seed,
            model_check=model_check,
            run=partial(run_seeds, given, until_violation=True, run_all=run_all),
            progress=progress,
            check_determinism=check_determinism,
        )


def _search(
    given: Sequence[Model],
    runs: int | None,
    seconds: float,
    *,
    first_seed: int,
    model_check: bool,
    run: Callable[..., FuzzReport],
    progress: ProgressHook,
    check_determinism: bool,
) -> FuzzReport:
    """Run the phases in turn, until one of them finds a violation."""
    shares, start_s = _further_shares(given), time.perf_counter()
    total = runs and shares.total_runs(runs)
    fuzzing_s = seconds * ((FUZZING_SHARE + SITUATIONS_SHARE if model_check else 1) - sum(shares))
    seeds, rare = GuidedSeeds(given, runs, fuzzing_s, first_seed), RareStates()
    builder = ReportBuilder(runs, fuzzing_s, given, _counting_all(progress, 0, total))

    def record_result(result: SeedResult) -> None:
        seeds.record_result(result)
        rare.record(result)

    report = run(seeds, builder, record_result=record_result, check_determinism=check_determinism)
    passed: list[SeedResult] = []

    def run_more(choose_seeds: _SeedChooser, share: float, factor: float = 0.5) -> list[SeedResult]:
        """Run `factor * runs` seeds of another kind. Return their results if they all pass."""
        nonlocal report
        results: list[SeedResult] = []
        count, limit_s = runs and int(factor * runs), seconds * share
        done = report.seeds + len(passed)
        phase = ReportBuilder(count, limit_s, given, _counting_all(progress, done, total))
        chosen = choose_seeds(given, count, limit_s, first_seed)
        more = run(chosen, phase, record_result=results.append, check_determinism=False)
        if more.violations:
            report = _with_failure(report, builder, results, more.run, more.seconds)
            return []
        passed.extend(results)
        report.untested = more.untested
        report.evidence += more.evidence
        report.interrupted, report.not_covered = more.interrupted, builder.not_covered(passed)
        return results

    def announce(activity: str) -> None:
        if callable(progress):
            done, spent_s = report.seeds + len(passed), time.perf_counter() - start_s
            progress(Progress(done, total, 0, spent_s, activity=activity))

    check = partial(_check_models, models=given, rare=rare, announce=announce)
    if shares.handovers and not _is_over(report):
        report.handover_runs = len(run_more(handover_seeds, shares.handovers))
    if not _is_over(report):
        situations = run_more(situation_seeds, shares.situations)
        report.situation_runs = len(situations)
        for result in situations:
            rare.record(result)
    if shares.progress and not _is_over(report):
        report.progress_runs = len(run_more(progress_seeds, shares.progress))
    if shares.majorities and not _is_over(report):
        report.majority_runs = len(run_more(majority_seeds, shares.majorities, factor=0.25))
    if shares.mistakes and not _is_over(report):
        report.mistake_runs = len(run_more(mistake_seeds, shares.mistakes, MISTAKES_FACTOR))
    checks_first = model_check and not any(map(_is_slow_to_explore, given))
    unexplored = check(report) if checks_first and not _is_over(report) else ()
    if shares.broadcasts and not _is_over(report):
        report.broadcast_runs = len(run_more(broadcast_seeds, shares.broadcasts))
    if shares.restarts and not _is_over(report):
        report.restart_runs = len(run_more(restart_seeds, shares.restarts))
    if shares.crashes and not _is_over(report):
        report.crash_runs = len(run_more(crash_seeds, shares.crashes))
    if model_check and not checks_first and not _is_over(report):
        unexplored = check(report)
    if shares.loops and not _is_over(report):
        announce("looking for endless runs")
        report = _with_loop_search(report, builder, runs, seconds * shares.loops, first_seed)
    report.not_covered += unexplored if report.violation is None else ()
    return report


def _with_loop_search(
    report: FuzzReport, builder: ReportBuilder, runs: int | None, seconds: float, first_seed: int
) -> FuzzReport:
    """Look for endless runs, and return the report with the outcome."""
    start_s = time.perf_counter()
    try:
        passed, endless = search_loops(report.fuzzed, runs, seconds, first_seed)
    except KeyboardInterrupt:
        report.interrupted = True
        return report
    if endless is None:
        report.evidence += (Evidence("fair loop", "sampled", passed, "run"),)
        return report
    return _with_failure(report, builder, [endless], endless, time.perf_counter() - start_s)


def _with_failure(
    report: FuzzReport,
    builder: ReportBuilder,
    results: Sequence[SeedResult],
    failure: SeedRun | None,
    seconds: float,
) -> FuzzReport:
    """Return a report on the first phase and on the results of a later phase that failed."""
    for result in results:
        builder.add(result)
    report = builder.report(report.seconds + seconds, report.determinism_problems)
    report.run = failure
    return report


def _is_over(report: FuzzReport) -> bool:
    return report.violation is not None or report.interrupted


def _is_slow_to_explore(model: Model) -> bool:
    """Whether the model checker takes far longer than the runs, and so should come last."""
    return model.faults.delay_max_ms is not None


class _Shares(NamedTuple):
    """Each further phase's share of a time limit, which is 0 if no model suits it."""

    handovers: float
    situations: float
    broadcasts: float
    restarts: float
    crashes: float
    progress: float
    majorities: float
    mistakes: float
    loops: float

    def total_runs(self, runs: int) -> int:
        """Return the number of runs in the first phase and in those that count their runs."""
        halves = self._replace(majorities=0, mistakes=0, loops=0)
        further = sum(runs // 2 for share in halves if share)
        further += MISTAKES_FACTOR * runs if self.mistakes else 0
        return runs + further + (runs // 4 if self.majorities else 0)


def _further_shares(models: Sequence[Model]) -> _Shares:
    may_lose = any(model.faults.loses_messages for model in models)
    situations = SITUATIONS_SHARE if may_lose else 0.0
    broadcasts = BROADCASTS_SHARE if any(map(may_stall_broadcasts, models)) else 0.0
    handovers = HANDOVERS_SHARE if all(map(may_hand_over, models)) else 0.0
    if handovers:
        situations, broadcasts = max(0.0, situations + broadcasts - handovers), 0.0
    return _Shares(
        handovers,
        situations,
        broadcasts,
        RESTARTS_SHARE if any(map(may_outlast_restart, models)) else 0.0,
        CRASHES_SHARE if any(map(may_crash_in_steps, models)) else 0.0,
        PROGRESS_SHARE if any(map(may_stall, models)) else 0.0,
        MAJORITIES_SHARE if any(map(may_lose_minority, models)) else 0.0,
        MISTAKES_SHARE if any(map(may_misjudge, models)) else 0.0,
        LOOPS_SHARE if any(map(may_loop, models)) else 0.0,
    )


def _counting_all(progress: ProgressHook, done: int, total: int | None) -> ProgressHook:
    """Make a function see the runs of all phases, of which `done` came before this phase."""
    if total is None or not callable(progress):
        return progress
    return lambda phase: progress(phase._replace(seeds=done + phase.seeds, seeds_max=total))


def _check_limits(runs: int | None, seconds: float | None) -> None:
    if runs is not None and seconds is not None:
        raise ScenarioError("Limit the search by either `runs` or `seconds`, not both.")
    if runs is not None and (runs < 1 or type(runs) is not int):
        raise ScenarioError(f"runs={runs!r} is not valid. Use a whole number of at least 1.")
    if seconds is not None and not seconds > 0:
        raise ScenarioError(f"seconds={seconds!r} is not valid. Use a number above 0.")


def _check_models(
    report: FuzzReport, models: Sequence[Model], rare: RareStates, announce: Callable[[str], None]
) -> tuple[str, ...]:
    """Add the results of the model checks to the report, and return what they left out."""
    announce("model checking")
    states = min(STATES_MAX, STATES_PER_RUN * report.seeds)
    try:
        checks = check_models(models, states)
        report.models, report.counterexample = checks.lines, checks.counterexample
        report.evidence += checks.evidence
        if report.counterexample is None:
            moments = rare.rarest(min(PREPARED_MAX, -(-report.seeds // RUNS_PER_PREPARED_STATE)))
            lines, report.counterexample, *_ = check_prepared_states(models, moments, states // 2)
            report.models += lines
    except KeyboardInterrupt:
        report.interrupted = True
        return ()
    if report.counterexample is not None:
        report.not_covered = ()
    return checks.not_covered

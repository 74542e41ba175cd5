"""Run real work on several processes to measure the speedup and the cost of a killed process.

If Ray isn't available, the tasks run sequentially in this process and are timed. Those times are
then used to estimate when each task would have run, and on which process.
"""

import os
import time
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeAlias

from clusterlab._runtime.background import IN_BROWSER
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.tables import Metric
from clusterlab.core.errors import ScenarioError
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import NoteData
from clusterlab.experiments.base import Check, Experiment, Outcome, RunContext, Say
from clusterlab.experiments.summary import summary
from clusterlab.protocols.computing.example_jobs import MapFunction, heat, pi, points_inside, words

if TYPE_CHECKING:
    from clusterlab.live.pool import Pool

CALL_S = 0.002
"""The overhead, in seconds, of sending a task to Ray and getting its result. See `task-size`."""
PROCESSES_MAX = 64
START_S = 0.5
"""The time, in seconds, to start a replacement for a crashed process."""
TEXT_MAX = 1_500_000
"""The maximum length of the input text, in characters."""
Watch: TypeAlias = Callable[[Trace], None]


class SequentialPool:
    """A stand-in for `Pool` that runs tasks sequentially and estimates the parallel time."""

    def __init__(self, processes: int) -> None:
        self.free_s = {f"p{number}": 0.0 for number in range(1, processes + 1)}
        """The time at which each process finishes its assigned tasks."""
        self.alone_s = 0.0
        """The sequential running time, measured as CPU time because the CPU may be shared."""
        self.shared_s = 0.0
        """The estimated running time with this many processes."""

    def stop(self) -> None:
        """Do nothing, because no processes were started."""

    def map(self, work: Callable[[Any], Any], pieces: Iterable[Any]) -> list[Any]:
        """Call `work` on each piece, and return the results in order."""
        return self.map_with_trace(work, pieces)

    def map_with_trace(
        self,
        work: Callable[[Any], Any],
        pieces: Iterable[Any],
        *,
        kill: Sequence[int] = (),
        watch: Watch = lambda _: None,
        trace: Trace | None = None,
    ) -> list[Any]:
        """Like `map`, but write a trace and simulate a crash during each task in `kill`."""
        events, result = list[tuple[float, str, str, int]](), []
        free_s = dict.fromkeys(self.free_s, 0.0)
        for number, piece in enumerate(pieces, 1):
            since_s = time.process_time()
            result.append(work(piece))
            took_s = time.process_time() - since_s + CALL_S
            self.alone_s += took_s - CALL_S
            process = min(free_s, key=lambda name: free_s[name])
            if number in kill:
                crash_s = free_s.pop(process) + took_s / 2
                events += [
                    (crash_s - took_s / 2, process, "begins", number),
                    (crash_s, process, "dies", 0),
                ]
                process = f"p{len({name for _, name, _, _ in events} | {*free_s}) + 1}"
                free_s[process] = crash_s + START_S
            events.append((free_s[process], process, "begins", number))
            free_s[process] += took_s
            events.append((free_s[process], process, "ends", number))
        self.shared_s += max(free_s.values())
        if trace is not None:
            _write(trace, sorted(events, key=lambda event: (event[0], event[2] == "begins")))
            watch(trace)
        return result


def _write(trace: Trace, events: Iterable[tuple[float, str, str, int]]) -> None:
    """Write the events to the trace in the same format as `live.pool.Pool`."""
    for at_s, process, event, piece in events:
        if event == "dies":
            trace.append(1000 * at_s, process, "kill", {})
            continue
        trace.append(1000 * at_s, process, "note", {"name": f"task {event}", "data": piece})
        if event == "ends":
            data: NoteData = {"name": "task counts", "data": (piece, process)}
            trace.append(1000 * at_s, process, "note", data)


def create_pool(processes: int, engine: str, say: Say) -> "Pool | SequentialPool":
    """Return a pool of Ray processes for the `live` engine, and else a `SequentialPool`.

    Raises:
        ScenarioError: `processes` isn't between 1 and `PROCESSES_MAX`.
    """
    if not 1 <= processes <= PROCESSES_MAX:
        raise ScenarioError(
            f"processes must be between 1 and {PROCESSES_MAX}, but got {processes}. Using "
            "more processes than CPU cores doesn't make a job faster."
        )
    if engine == "live":
        from clusterlab.live.pool import Pool  # noqa: PLC0415 - load Ray only when it's needed

        return Pool(processes, progress=say)
    say(
        "In simulation mode, one process runs and times all the tasks. The parallel "
        "schedule is estimated from those times."
    )
    return SequentialPool(processes)


def standard_library_texts() -> tuple[str, ...]:
    """Return the source code of the standard library as sample text.

    If the standard library is zipped, return the docstrings of the `os` module instead.
    """
    texts, size = [], 0
    for path in sorted(Path(os.__file__).parent.glob("*.py")):
        texts.append(path.read_text(encoding="utf-8", errors="replace"))
        size += len(texts[-1])
        if size > TEXT_MAX:
            break
    members = (value for name, value in vars(os).items() if not name.startswith("_"))
    return tuple(texts) or tuple(str(member.__doc__) for member in members)


def split_evenly(texts: Sequence[str], pieces: int) -> list[str]:
    """Join the strings, and split the result into chunks of about equal length."""
    whole, size = "\n".join(texts), -(-sum(map(len, texts)) // pieces)
    return [whole[place : place + size] for place in range(0, len(whole), size)]


# --- speedup -------------------------------------------------------------------------------------

SLOW = 5 if IN_BROWSER else 1
"""Python's slowdown factor on this platform. In a browser, the work is scaled down to match."""


class SpeedUp(Experiment):
    """Time three jobs on one process and on several.

    Args:
        processes: The number of processes for the parallel runs.
    """

    name = "speed-up"

    def __init__(self, processes: int = 2) -> None:
        self.processes = processes

    def jobs(self) -> dict[str, Callable[[MapFunction, int], Any]]:
        """Return the jobs by name. Each takes a `map`-like function and a workload multiplier."""
        texts, count = standard_library_texts(), self.processes

        def plate(spread: MapFunction, times: int) -> Any:
            return heat(spread, pieces=count, size=75, steps=100 * times // SLOW)

        return {
            "Monte Carlo pi": lambda spread, times: pi(
                spread, pieces=4 * count * times, points=300_000 // SLOW // count // 4
            ),
            "word count": lambda spread, times: words(
                spread, split_evenly(texts[::SLOW], 4 * count) * times
            ),
            "heat diffusion": plate,
        }

    def execute(self, engine: str, seed: int, say: Say, **options: Any) -> Outcome:
        pool, count = create_pool(self.processes, engine, say), self.processes
        figures: dict[str, dict[str, Metric]] = {}
        same, gained = True, []
        try:
            for name, job in self.jobs().items():
                say(f"{name} ...")
                shared, here_s, shared_s = _timed(partial(job, pool.map, 1), pool)
                more_s = _timed(partial(job, pool.map, count), pool)[2]
                if engine == "live":  # a simulation has already run the job in one process
                    alone, here_s, _ = _timed(partial(job, map, 1))
                    same = same and alone == shared
                times = here_s / shared_s
                gained.append(times)
                figures[name] = {
                    "1 process (s)": round(here_s, 3),
                    f"{count} processes (s)": round(shared_s, 3),
                    "speedup": round(times, 2),
                    f"{count}x the work (s)": round(more_s, 3),
                }
        finally:
            pool.stop()
        speedups = {name: f"{gain:.2g}x" for name, gain in zip(figures, gained, strict=True)}
        detail = summary(speedups)
        checks = [Check("heat diffusion has the lowest speedup", gained[2] == min(gained), detail)]
        if engine == "live":
            checks.append(Check("the parallel and sequential results match", same, ""))
        return Outcome(self.name, engine, seed, checks, {}, {}, 0.0, Trace(), figures)

    def script(self, cluster: BaseCluster, context: RunContext) -> None:
        """Do nothing, because this experiment has no cluster."""


def _timed(
    job: Callable[[], Any], pool: "Pool | SequentialPool | None" = None
) -> tuple[Any, float, float]:
    """Run a job. Return its result, and its sequential and parallel times in seconds."""
    if isinstance(pool, SequentialPool):
        alone_s, shared_s = pool.alone_s, pool.shared_s
        result = job()
        return result, pool.alone_s - alone_s, pool.shared_s - shared_s
    begun_s = time.perf_counter()
    result = job()
    took_s = time.perf_counter() - begun_s
    return result, took_s, took_s


# --- a killed process ----------------------------------------------------------------------------


class KilledProcess(Experiment):
    """Kill a process in the middle of a task, and let Ray retry the task.

    Args:
        processes: The number of processes.
        pieces: The number of tasks.
        kill: The numbers of the tasks during which a process is killed.
        watch: A function that is called with the trace after each update, such as
            `charts.following(charts.tasks)`.
    """

    name = "killed-process"

    def __init__(
        self,
        processes: int = 2,
        pieces: int = 12,
        kill: Sequence[int] = (5,),
        watch: Watch = lambda _: None,
    ) -> None:
        self.processes, self.pieces, self.kill, self.watch = processes, pieces, tuple(kill), watch

    def execute(self, engine: str, seed: int, say: Say, **options: Any) -> Outcome:
        points = 600_000 if engine == "live" else 100_000 // SLOW
        work = [(piece, points) for piece in range(1, self.pieces + 1)]
        trace, pool = Trace(engine=engine, seed=seed), create_pool(self.processes, engine, say)
        try:
            inside = pool.map_with_trace(
                points_inside, work, kill=self.kill, watch=self.watch, trace=trace
            )
        finally:
            pool.stop()
        estimate = 4 * sum(inside) / (self.pieces * points)
        kills = len(trace.of("kill"))
        begun = len(trace.notes("task begins"))
        near, result = abs(estimate - 3.14159) < 0.02, f"pi is about {estimate:.4f}"
        retried = begun == self.pieces + kills and kills == len(self.kill)
        detail = f"tasks started: {begun}, tasks needed: {self.pieces}, processes killed: {kills}"
        checks = [
            Check("the job returns the correct result", near, result),
            Check("each interrupted task is retried", retried, detail),
        ]
        end_ms = trace.events[-1].at_ms if len(trace) else 0.0
        return Outcome(self.name, engine, seed, checks, trace.fault_counts(), {}, end_ms, trace)

    def script(self, cluster: BaseCluster, context: RunContext) -> None:
        """Do nothing, because this experiment has no cluster."""

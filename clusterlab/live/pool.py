"""A pool of Ray worker processes that can record which process ran each task, and when.

Ray assigns each task to an idle process. If a process crashes, Ray starts a new process and retries
the task up to three times. These retries are a feature of Ray, not of clusterlab.
"""

import os
import pickle
import signal
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from importlib import import_module
from typing import Any, NamedTuple

from clusterlab._runtime import pickling
from clusterlab._runtime.context import adopt_once
from clusterlab.core.errors import ScenarioError
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import NoteData
from clusterlab.live.machine import available_mib
from clusterlab.live.ray_start import load_ray
from clusterlab.live.replies import Reply, pending, reply_to, result_of
from clusterlab.live.session import session

POLL_INTERVAL_S = 0.1
"""The interval at which the task log is read while tasks are running."""
CRASH_DELAY_S = 0.1
"""The delay between the start of a task and an injected crash of its process."""
PROCESS_MIB = 50
"""The memory used by an idle Ray process."""
RETRIES_MAX = 3
"""The maximum number of times that Ray retries a task."""


class Entry(NamedTuple):
    """An entry in the task log: a process started a task, finished it or crashed."""

    at_s: float
    process: tuple[str, int]
    """The machine's identifier and the process ID on that machine."""
    action: str
    piece: int


class Pool:
    """A pool of Ray processes that run tasks in parallel.

    Args:
        processes: The number of tasks to run at once. You can use more processes than there are CPU
            cores, but the tasks won't finish any sooner.
        address: The address of a running Ray cluster. By default, Ray is started on this machine.
        progress: Called with a progress message before each slow step.

    Raises:
        EngineUnavailable: If Ray can't start.
    """

    def __init__(
        self,
        processes: int = 2,
        *,
        address: str | None = None,
        progress: Callable[[str], None] = lambda _: None,
    ) -> None:
        if processes < 1:
            raise ScenarioError(f"processes must be at least 1, not {processes}.")
        self.processes = processes
        needs_mib = processes * PROCESS_MIB
        if address is None and needs_mib > (free_mib := available_mib()):
            raise ScenarioError(
                f"{processes} processes need about {needs_mib:,} MiB of memory, but only "
                f"{free_mib:,} MiB are free. Use fewer processes."
            )
        self._join = partial(session.join, address=address, progress=progress)
        self._join(self)
        self._ray = load_ray()
        # Ray starts as many tasks as fit on its CPUs. It allocates CPUs in units of 1/10,000 of a
        # core.
        share = min(1.0, self._ray.cluster_resources().get("CPU", 1) / processes)
        self._options = {"num_cpus": int(10_000 * share) / 10_000, "max_retries": RETRIES_MAX}
        self.map(time.sleep, [0.2] * processes)  # makes Ray start all processes

    def stop(self) -> None:
        """Release Ray, which shuts down later if nothing else is using it."""
        session.leave(self)

    def map(self, work: Callable[[Any], Any], pieces: Iterable[Any]) -> list[Any]:
        """Apply `work` to each item of `pieces` in parallel, and return the results in order."""
        self._join(self)  # Ray may have been shut down since the last call
        remote = self._ray.remote(**self._options)(_run_task)
        return self._wait(partial(remote.remote, *task) for task in _tasks(work, pieces))

    def _wait(
        self,
        tasks: Iterable[Callable[[], Any]],
        meanwhile: Callable[[], None] = lambda: None,
        limit_s: float | None = None,
    ) -> list[Any]:
        """Run tasks, at most `processes` at a time, and return their results.

        `meanwhile` is called at least once every `limit_s` seconds.
        """
        calls: dict[Reply, Any] = {}
        left: set[Reply] = set()
        try:
            for task in tasks:
                while len(left) == self.processes:
                    left = pending(left, limit_s, each=False)
                    meanwhile()
                reply = reply_to(call := task())
                calls[reply] = call
                left.add(reply)
            while left:
                left = pending(left, limit_s, each=False)
                meanwhile()
            return [reply.result() for reply in calls]
        except BaseException:  # an interrupt, or an error raised by a task
            for reply in left:
                self._ray.cancel(calls[reply], force=True)
            raise

    def map_with_trace(
        self,
        work: Callable[[Any], Any],
        pieces: Iterable[Any],
        *,
        kill: Sequence[int] = (),
        watch: Callable[[Trace], None] = lambda _: None,
        trace: Trace | None = None,
    ) -> list[Any]:
        """Work like `map`, but also record in a trace which process runs each task.

        Args:
            work: The function to apply.
            pieces: The inputs, one per task.
            kill: Task numbers, counting from 1. The first time that each of these tasks runs, its
                process is killed partway through the task.
            watch: Called with the trace periodically while tasks run, and once more at the end.
            trace: The trace to record in. By default, a new trace is created.
        """
        trace = Trace() if trace is None else trace
        self._join(self)  # Ray may have been shut down since the last call
        log = self._ray.remote(num_cpus=0)(_TaskLog).remote(tuple(kill))
        remote = self._ray.remote(**self._options)(_run_logged_task)
        read = partial(_read_task_log, log, trace, watch, {})
        try:
            numbered = enumerate(_tasks(work, pieces), 1)
            tasks = (partial(remote.remote, log, number, *task) for number, task in numbered)
            return self._wait(tasks, read, POLL_INTERVAL_S)
        finally:
            self._ray.kill(log)
            trace.meta.pop("now_ms", None)
            watch(trace)


class _TaskLog:
    """A Ray actor that logs when tasks start and finish, and when processes crash."""

    def __init__(self, to_kill: Sequence[int]) -> None:
        self.to_kill = {*to_kill}
        self.entries: list[Entry] = []
        self.start_s = time.monotonic()

    def add(self, process: tuple[str, int], action: str, piece: int) -> bool:
        """Add an entry, and return whether the process should crash during this task."""
        self.entries.append(Entry(time.monotonic() - self.start_s, process, action, piece))
        dies = action == "begins" and piece in self.to_kill
        if dies:
            self.to_kill.remove(piece)
        return dies

    def since(self, place: int) -> tuple[list[Entry], float]:
        """Return the entries from index `place` onward, and the elapsed time in seconds."""
        return self.entries[place:], time.monotonic() - self.start_s


def _tasks(work: Callable[[Any], Any], pieces: Iterable[Any]) -> Iterator[tuple[Any, ...]]:
    """Yield the arguments of `_load_task` for each piece.

    Ray would unpickle a task before the process has the user's modules, so we pickle it ourselves.
    """
    # The experiments time many short calls of their own functions, which need no context.
    is_ours = str(getattr(work, "__module__", "")).startswith("clusterlab.")
    context = None if is_ours else session.put_context(work)
    for piece in pieces:
        if isinstance(piece, load_ray().ObjectRef):  # Ray passes the object that it refers to
            yield context, pickling.dumps(partial(work)), piece
        else:
            yield context, pickling.dumps(partial(work, piece))


def _load_task(context: bytes | None, pickled: bytes, *arguments: Any) -> Callable[[], Any]:
    if context is not None:
        adopt_once(context)
    return partial(pickle.loads(pickled), *arguments)  # noqa: S301 - the user's own


def _run_task(*task: Any) -> Any:
    """Run a task in a Ray process."""
    return _load_task(*task)()


def _run_logged_task(log: Any, number: int, *task: Any) -> Any:
    """Run a task in a Ray process, and log its start and end."""
    ray, work = import_module("ray"), _load_task(*task)
    process = (str(ray.get_runtime_context().get_node_id()), os.getpid())

    def die() -> None:
        ray.get(log.add.remote(process, "dies", number))
        os.kill(os.getpid(), getattr(signal, "SIGKILL", signal.SIGTERM))

    if ray.get(log.add.remote(process, "begins", number)):
        threading.Timer(CRASH_DELAY_S, die).start()
    found = work()
    ray.get(log.add.remote(process, "ends", number))
    return found


def _read_task_log(
    log: Any, trace: Trace, watch: Callable[[Trace], None], seen: dict[Any, int]
) -> None:
    """Add new log entries to the trace.

    `seen` tracks how many entries have been read, and assigns a number to each process.
    """
    entries, now_s = result_of(log.since.remote(seen.get("entries", 0)))
    seen["entries"] = seen.get("entries", 0) + len(entries)
    for at_s, process, action, piece in entries:
        name = f"p{seen.setdefault(process, len(seen))}"
        if action == "dies":
            trace.append(at_s * 1000, name, "kill", {})
            continue
        trace.append(at_s * 1000, name, "note", {"name": f"task {action}", "data": piece})
        if action == "ends":
            counts: NoteData = {"name": "task counts", "data": (piece, name)}
            trace.append(at_s * 1000, name, "note", counts)
    trace.meta["now_ms"] = now_s * 1000
    watch(trace)


# --- comparing Ray tasks with a plain loop ---


CALIBRATION_ITERATIONS = 20_000
"""The number of loop iterations used to calibrate `spin` on this machine."""


class TaskTiming(NamedTuple):
    """How long tasks of one size took to run, both in this process and on Ray."""

    task_ms: float
    tasks: int
    alone_s: float
    """The time to run all tasks sequentially in this process."""
    on_ray_s: float


def spin(iterations: int) -> int:
    """Keep the CPU busy for `iterations` loop iterations."""
    total = 0
    for iteration in range(iterations):
        total += iteration * iteration
    return total


def time_tasks(
    sizes_ms: Sequence[float],
    work_ms: float = 200,
    tasks_max: int = 1_000,
    rounds: int = 2,
    progress: Callable[[str], None] = lambda _: None,
) -> list[TaskTiming]:
    """Measure how long tasks of each size take, both on Ray and in this process.

    For each size, about `work_ms` of work is split into tasks of that size.

    The results show how large a task must be before parallelism makes up for Ray's overhead.

    Raises:
        EngineUnavailable: If Ray can't start.
    """
    with session.used(None, progress) as ray:
        remote = ray.remote(num_cpus=1)(spin)
        _run_on_ray(remote, [1] * 8)  # makes Ray start its processes
        iterations_per_ms = CALIBRATION_ITERATIONS / _fastest_ms(
            partial(spin, CALIBRATION_ITERATIONS), 10
        )
        found = []
        for task_ms in sizes_ms:
            tasks = min(tasks_max, round(work_ms / task_ms))
            progress(f"{tasks:,} tasks of {task_ms:g} ms ...")
            each = [max(1, round(task_ms * iterations_per_ms))] * tasks
            alone_ms = _fastest_ms(partial(_run_locally, each), rounds)
            on_ray_ms = _fastest_ms(partial(_run_on_ray, remote, each), rounds)
            found.append(TaskTiming(task_ms, tasks, alone_ms / 1000, on_ray_ms / 1000))
        return found


def _run_locally(each: Sequence[int]) -> None:
    for iterations in each:
        spin(iterations)


def _run_on_ray(remote: Any, each: Sequence[int]) -> None:
    calls = [remote.remote(iterations) for iterations in each]
    result_of(calls[-1])  # a future for every call would add to the overhead that is measured
    import_module("ray").get(calls)


def _fastest_ms(work: Callable[[], object], rounds: int) -> float:
    took = []
    for _ in range(rounds):
        start_s = time.perf_counter()
        work()
        took.append(time.perf_counter() - start_s)
    return min(took) * 1000

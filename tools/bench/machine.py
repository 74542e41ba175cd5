"""Helpers for the benchmarks: the plan, this machine, and its processes."""

import gc
import importlib.metadata
import importlib.util
import os
import platform
import select
import time
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import psutil

ROOT = Path(__file__).resolve().parents[2]
MIB = 1 << 20
EXIT_LIMIT_S = 10.0


@dataclass(frozen=True)
class BenchPlan:
    """The settings of a benchmark run: whether it is quick, and a function that prints progress."""

    quick: bool
    on_progress: Callable[[str], None]

    def interleave[T](
        self, part: str, rounds: int, runs: Mapping[str, Callable[[], T]]
    ) -> dict[str, list[T]]:
        """Call all of `runs` in turn, several times over; returns the results of each."""
        found: dict[str, list[T]] = {name: [] for name in runs}
        for number in range(1, rounds + 1):
            for name, run in runs.items():
                self.on_progress(f"{part}, round {number} of {rounds}: {name}")
                found[name].append(run())
        return found


def is_installed(module: str) -> bool:
    """Whether a module can be imported."""
    return importlib.util.find_spec(module) is not None


def version(distribution: str) -> str:
    """The installed version of a distribution; "" if there is none."""
    return importlib.metadata.version(distribution) if is_installed(distribution) else ""


def describe() -> dict[str, Any]:
    """A description of this machine as JSON."""
    peers = ("ray", "simpy", "pysyncobj", "jupyterlab", "playwright")
    return {
        "cores": os.cpu_count(),
        "cores_of_this_process": len(os.sched_getaffinity(0))
        if hasattr(os, "sched_getaffinity")
        else os.cpu_count(),
        "memory_mib": psutil.virtual_memory().total // MIB,
        "load_average": list(psutil.getloadavg()),
        "platform": platform.platform(),
        "python": platform.python_version(),
        "versions": {name: version(name) for name in peers if is_installed(name)},
    }


def process_tree(pid: int) -> list[psutil.Process]:
    """A process and all its descendants."""
    try:
        process = psutil.Process(pid)
        return [process, *process.children(recursive=True)]
    except psutil.NoSuchProcess:
        return []


def cpu_time_s(pids: Iterable[int]) -> float:
    """The CPU time (user and system, in seconds) that these processes have used."""
    return sum(sum(psutil.Process(pid).cpu_times()[:2]) for pid in pids)


def timed[T](run: Callable[[], T]) -> tuple[T, float]:
    """Call `run`, and return its result and the CPU time that it took (s)."""
    gc.collect()
    start_s = time.process_time()
    result = run()
    return result, time.process_time() - start_s


def pss_mib(pid: int) -> float:
    """The proportional memory (PSS) of a process: its own, and its share of shared memory."""
    try:
        text = Path(f"/proc/{pid}/smaps_rollup").read_text(encoding="ascii")
    except FileNotFoundError, ProcessLookupError:  # it has just ended
        return 0.0
    kib = next((line.split()[1] for line in text.splitlines() if line.startswith("Pss:")), "0")
    return int(kib) / 1024


def exit_time(pid: int) -> Future[float]:
    """A future for the time at which a process exits, on the monotonic clock. It doesn't poll."""
    watched = os.pidfd_open(pid)

    def wait() -> float:
        died, _, _ = select.select([watched], [], [], EXIT_LIMIT_S)
        died_s = time.monotonic()
        os.close(watched)
        if not died:
            raise TimeoutError(f"process {pid} did not die within {EXIT_LIMIT_S:.0f} s")
        return died_s

    return ThreadPoolExecutor(1).submit(wait)

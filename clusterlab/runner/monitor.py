"""Enforces a process's limits from the outside, where the learner's code can't interfere.

The kernel enforces some of the same limits, but macOS refuses a memory limit, Windows has none, and
no kernel limits a single call or the elapsed time.
"""

import threading
import time

import psutil

from clusterlab._runtime import process_table
from clusterlab._runtime.process_table import attempt
from clusterlab.runner.limits import Limit, Limits

TICK_S = 0.1
MEMORY_MARGIN_MIB = 64
"""Allows for Python's own machine code, so that the kernel's limit is reached first."""
CHILDREN_TICKS = 10
"""How often the children are listed, which requires reading the whole process table."""


class Monitor:
    """Measures a process ten times a second, and kills it if it exceeds a limit."""

    def __init__(self, limits: Limits) -> None:
        self._limits = limits
        self._is_stopping = threading.Event()
        self._thread: threading.Thread | None = None
        self.exceeded: Limit | None = None
        self.children: set[psutil.Process] = set()
        """The descendants that have been seen. They are killed even if they lose their parent."""
        self.call_number = 0
        """The parent increases this for each call."""
        self.extra_cpu_s = 0.0
        """How much more CPU time than usual the current call may take."""
        self.is_awaited = False
        """Whether the parent is waiting for a reply."""

    def start(self, pid: int, *, tracks_children: bool) -> None:
        """Start measuring, in a new thread."""
        if process := process_table.find(pid):  # if it has ended, its parent will notice
            self._process, self._tracks_children = process, tracks_children
            self._thread = threading.Thread(target=self._run, daemon=True)
            self._thread.start()

    def stop(self) -> None:
        """Stop measuring, and kill the process and its descendants."""
        self._is_stopping.set()
        if self._thread is not None:
            self._thread.join()
            self._kill()

    def _run(self) -> None:
        self.exceeded = self._wait_for_violation()
        if self.exceeded:
            self._kill()

    def _wait_for_violation(self) -> Limit | None:
        limits, process = self._limits, self._process
        deadline_s = time.monotonic() + limits.wall_s
        call_number, ticks, idle_ticks, call_start_s, last_cpu_s = -1, 0, 0, 0.0, 0.0
        while not self._is_stopping.wait(TICK_S):
            times, status = attempt(process.cpu_times), attempt(process.status)
            memory = attempt(process.memory_info)
            if not (times and memory) and _has_ended(process, status):
                return None
            # If a value can't be read, the limits on the other values still apply.
            cpu_s = times.user + times.system if times else last_cpu_s
            # Windows pages memory out early, so count all that the process has allocated there.
            memory_mib = getattr(memory, "pagefile", memory.rss) >> 20 if memory else 0
            if self.call_number != call_number:
                call_number, idle_ticks, call_start_s = self.call_number, 0, cpu_s
            # macOS reports a sleeping process as running, but its CPU time doesn't increase.
            is_stalled = bool(times) and status == psutil.STATUS_RUNNING and cpu_s == last_cpu_s
            is_idle = self.is_awaited and (status == psutil.STATUS_SLEEPING or is_stalled)
            ticks, idle_ticks, last_cpu_s = ticks + 1, idle_ticks + 1 if is_idle else 0, cpu_s
            if ticks % CHILDREN_TICKS == 0:
                self._find_children()
            if memory_mib > limits.memory_mib + MEMORY_MARGIN_MIB:
                return Limit.MEMORY
            if cpu_s > limits.cpu_s:
                return Limit.CPU
            if cpu_s - call_start_s > limits.call_cpu_s + self.extra_cpu_s:
                return Limit.CALL_CPU
            if idle_ticks * TICK_S > limits.call_idle_s:
                return Limit.CALL_IDLE
            if time.monotonic() > deadline_s:
                return Limit.WALL
        return None

    def _find_children(self) -> None:
        if self._tracks_children:
            self.children.update(process_table.children(self._process, recursive=True))

    def _kill(self) -> None:
        # A process that is still running could start a child after the children have been listed.
        suspended: set[psutil.Process] = set()
        while self._tracks_children and (running := {self._process, *self.children} - suspended):
            for process in running:
                attempt(process.suspend)
            suspended |= running
            self._find_children()
        for process in (self._process, *self.children):
            attempt(process.kill)


def _has_ended(process: psutil.Process, status: str | None) -> bool:
    return status == psutil.STATUS_ZOMBIE or attempt(process.is_running) is False

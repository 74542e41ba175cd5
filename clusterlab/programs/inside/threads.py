"""Lets the threads of thread pools take turns with the main thread, in a repeatable order.

They are real threads, so each has its own identity, thread-local values and event loop. But only
one thread runs at a time. A worker runs until it waits, and then hands control back to the main
thread, which alone talks to the simulator.
"""

import sys
from _thread import allocate_lock  # imported by name, because the program's copy is replaced
from collections.abc import Callable
from threading import Thread
from types import FrameType

_join = Thread.join


class _Worker:
    """A pool's thread, and what it is waiting for."""

    def __init__(self, thread: Thread) -> None:
        self.thread = thread
        self.turn = allocate_lock()
        self.turn.acquire()
        self.is_ready: Callable[[], object] = lambda: True
        self.deadline_ns: int | None = None
        self.tracer = sys.gettrace()


class Threads:
    """The scheduler of a process's threads."""

    def __init__(self) -> None:
        self.workers: dict[Thread, _Worker] = {}
        """The threads that haven't ended, oldest first."""
        self.running: _Worker | None = None
        """None while the main thread runs."""
        self._main_turn = allocate_lock()
        self._main_turn.acquire()

    def add(self, thread: Thread, body: Callable[[], object]) -> Callable[[], None]:
        """Return the function for a new thread, which runs `body` once its turn has come."""
        self.workers[thread] = worker = _Worker(thread)

        def run() -> None:
            worker.turn.acquire()
            sys.settrace(worker.tracer)
            try:
                body()
            finally:
                del self.workers[thread]
                self._main_turn.release()

        return run

    def run_ready(self, now_ns: int) -> bool:
        """From the main thread, run the workers until all of them wait. Return whether any ran."""
        has_run = False
        while self.running is None and (worker := self._next(now_ns)):
            has_run, self.running, worker.tracer = True, worker, sys.gettrace()
            worker.turn.release()
            self._main_turn.acquire()
            if worker.thread not in self.workers:
                _join(worker.thread)  # it still has to free its thread-local values
            self.running = None
        return has_run

    def _next(self, now_ns: int) -> _Worker | None:
        for worker in self.workers.values():
            if worker.is_ready() or (worker.deadline_ns and worker.deadline_ns <= now_ns):
                return worker
        return None

    def park(self, is_ready: Callable[[], object], deadline_ns: int | None) -> None:
        """From a worker, let the other threads run until `is_ready()` or until the deadline."""
        worker = self.running
        assert worker is not None
        worker.is_ready, worker.deadline_ns = is_ready, deadline_ns
        self._main_turn.release()
        worker.turn.acquire()
        sys.settrace(worker.tracer)  # watchpoints follow the program into every thread

    def deadlines_ns(self) -> list[int]:
        """Return the times at which the workers' waits time out."""
        return [worker.deadline_ns for worker in self.workers.values() if worker.deadline_ns]

    def current_frame(self) -> FrameType:
        """Return the running thread's frame, even in a signal handler, which the main one runs."""
        ident = self.running.thread.ident if self.running else None
        return sys._current_frames().get(ident or 0) or sys._getframe()

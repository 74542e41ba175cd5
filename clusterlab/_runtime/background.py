"""Run periodic work in the background of a notebook, such as advancing time or updating a view.

Normally the work runs in a thread. Python in a browser has no threads, so in a browser the work
runs on the event loop, between cells and whenever a cell sleeps.
"""

import signal
import sys
import threading
import time
from collections.abc import Callable
from types import FrameType

IN_BROWSER = sys.platform == "emscripten"
"""Whether we are running in a browser (Pyodide), which has no threads or processes."""
NO_PROCESSES = (
    "This feature needs processes, which aren't available in a browser. Use the simulator here, "
    "or run the lab on Binder or on your own computer (on Windows, in WSL)."
)
"""The error message for features that can't work in a browser."""

_running_tasks: list[BackgroundTask] = []
"""The background tasks that are running. Only used in a browser."""
_interrupts: list[int] = []
"""The signals that arrived while the cell was sleeping. Only used in a browser."""


class BackgroundTask:
    """A task that calls `tick` repeatedly, until `tick` returns False or the task is stopped.

    Args:
        turn: Does a small amount of work and returns whether to continue. It must not raise,
            because there is no caller to handle the error.
        period_s: The pause between calls.
        name: The name of the thread.
    """

    def __init__(self, tick: Callable[[], bool], period_s: float, name: str) -> None:
        self._tick = tick
        self._period_s = period_s
        self._stopped = threading.Event()
        self._thread: threading.Thread | None = None
        if IN_BROWSER:
            _running_tasks.append(self)
            self._schedule()
        else:
            self._thread = threading.Thread(target=self._run, name=name, daemon=True)
            self._thread.start()

    @property
    def running(self) -> bool:
        """Whether `tick` may be called again."""
        if self._stopped.is_set():
            return False
        return self in _running_tasks if self._thread is None else self._thread.is_alive()

    def stop(self) -> None:
        """Stop calling `tick`. A call that is in progress runs to completion."""
        self._stopped.set()

    def join(self, limit_s: float) -> None:
        """Wait for the thread to end. Does nothing when called from that thread."""
        if self._thread is not None and self._thread is not threading.current_thread():
            self._thread.join(limit_s)

    def _run(self) -> None:
        while not self._stopped.wait(self._period_s) and self._tick():
            pass

    def tick(self) -> None:
        """Call `tick` once, unless the task has ended. Only used in a browser."""
        if self in _running_tasks and (self._stopped.is_set() or not self._tick()):
            _running_tasks.remove(self)

    def _schedule(self) -> None:
        from asyncio import get_event_loop  # noqa: PLC0415 - only needed in a browser

        get_event_loop().call_later(self._period_s, self._tick_and_reschedule)

    def _tick_and_reschedule(self) -> None:
        self.tick()
        if self in _running_tasks:
            self._schedule()


def cooperative_sleep(seconds: float) -> None:
    """Sleep briefly while letting background tasks run."""
    _interrupts.clear()
    time.sleep(seconds)  # runs the event loop in browsers that support this
    if _interrupts:
        raise KeyboardInterrupt
    if IN_BROWSER and not _loop_runs_during_sleep():
        for task in _running_tasks:
            task.tick()


def _loop_runs_during_sleep() -> bool:
    """Whether the event loop runs while Python sleeps.

    This requires JavaScript Promise Integration (JSPI), which is available in Chrome and Edge 137
    or newer.
    """
    from pyodide.ffi import can_run_sync  # noqa: PLC0415 - exists in a browser only

    return bool(can_run_sync())


def _interrupt(number: int, frame: FrameType | None) -> None:
    """Interrupt the cell, but not the background tasks that run while the cell sleeps."""
    while frame is not None:
        if frame.f_code.co_name == "<module>":  # the cell itself
            raise KeyboardInterrupt
        frame = frame.f_back
    _interrupts.append(number)


if IN_BROWSER:
    signal.signal(signal.SIGINT, _interrupt)

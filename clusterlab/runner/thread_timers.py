"""Timers that interrupt the main thread on Windows, which has no `signal.setitimer`.

A thread watches the clocks, and raises SIGINT when a timer is due. That is the only signal that
also ends a `time.sleep` on Windows. A real Ctrl-C still reaches the handler that was there before.

The signal's handler must not read a clock. It runs in the middle of a learner's code, so
`check/purity.py` would blame that code for the call.
"""

import math
import signal
import threading
from collections.abc import Callable
from dataclasses import dataclass
from types import FrameType
from typing import Any, TypeAlias

POLL_S = 0.05

OnTimer: TypeAlias = Callable[[FrameType | None], None]


@dataclass
class _Timer:
    callback: OnTimer
    clock: Callable[[], float]
    repeat_s: float
    due_s: float
    now_s: float
    """The latest reading of the clock."""


class ThreadTimers:
    """Named timers that fire once, or until canceled. Only the main thread may use them."""

    def __init__(self) -> None:
        self._timers: dict[str, _Timer] = {}
        self._thread: threading.Thread | None = None
        self._is_stopping = threading.Event()
        self._is_signaled = False
        self._previous_handler: Any = None

    def start(
        self,
        name: str,
        interval_s: float,
        callback: OnTimer,
        clock: Callable[[], float],
        *,
        repeats: bool,
    ) -> None:
        """Call `callback` with the running frame when `clock` has advanced by the interval."""
        now_s = clock()
        repeat_s = interval_s if repeats else math.inf
        self._timers[name] = _Timer(callback, clock, repeat_s, now_s + interval_s, now_s)
        if self._thread is None:
            self._previous_handler = signal.signal(signal.SIGINT, self._on_signal)
            self._is_stopping.clear()
            self._thread = threading.Thread(target=self._run, daemon=True)
            self._thread.start()

    def cancel(self, name: str) -> None:
        """Stop a timer if it is running. The thread ends with the last timer."""
        self._timers.pop(name, None)
        if self._thread is not None and not self._timers:
            self._is_stopping.set()
            self._thread.join()
            self._thread = None
            signal.signal(signal.SIGINT, self._previous_handler)  # first handles a pending signal

    def _due(self) -> list[_Timer]:
        return [timer for timer in [*self._timers.values()] if timer.now_s >= timer.due_s]

    def _run(self) -> None:
        while not self._is_stopping.wait(POLL_S):
            for timer in [*self._timers.values()]:
                timer.now_s = timer.clock()
            if not self._is_signaled and self._due():
                self._is_signaled = True
                signal.raise_signal(signal.SIGINT)

    def _on_signal(self, number: int, frame: FrameType | None) -> None:
        if not self._is_signaled:
            if callable(self._previous_handler):
                self._previous_handler(number, frame)
            return
        try:
            for timer in self._due():
                timer.due_s = timer.now_s + timer.repeat_s
                timer.callback(frame)
        finally:
            self._is_signaled = False

"""Keeps an interrupt (Ctrl-C, or a notebook's Stop button) from leaving work half done."""

import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from types import FrameType


class _Deferral:
    """A signal handler that remembers an interrupt, to pass it on to the usual handler later."""

    def __init__(self, usual: Callable[[int, FrameType | None], object]) -> None:
        self._usual = usual
        self._pending: Callable[[], object] | None = None

    def __call__(self, number: int, frame: FrameType | None) -> None:
        self._pending = partial(self._usual, number, frame)

    def deliver(self) -> None:
        if (pending := self._pending) is not None:
            self._pending = None
            pending()


def _current_handler() -> object:
    """Return the handler that can interrupt this thread. Only the main thread has one."""
    is_main = threading.current_thread() is threading.main_thread()
    return signal.getsignal(signal.SIGINT) if is_main else None


@contextmanager
def deferring_interrupts() -> Iterator[None]:
    """Defer an interrupt until the outermost such block ends, or calls `allow_interrupt`.

    Every wait in the block needs a time limit, and the block must not run a learner's handlers.
    """
    usual = _current_handler()
    if not callable(usual) or isinstance(usual, _Deferral):
        yield
        return
    signal.signal(signal.SIGINT, deferral := _Deferral(usual))
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, usual)
        deferral.deliver()


def allow_interrupt() -> None:
    """Raise a deferred interrupt here, where the caller can undo what it has done so far."""
    if isinstance(handler := _current_handler(), _Deferral):
        handler.deliver()

"""How `breakpoint()` and `logging` in a handler interact with the tools that run the handler.

A breakpoint stops a run that a person is following, such as a simulation or a replay. Searches,
tests and background processes run a handler thousands of times or have no terminal, so they skip
breakpoints.
"""

import linecache
import logging
import sys
import threading
from collections.abc import Iterable, Iterator
from contextlib import ContextDecorator, contextmanager
from types import FrameType, MethodType
from typing import Any

from clusterlab._runtime.locks import RLock
from clusterlab.core.errors import is_user_code

_DIAGNOSTICS = frozenset(
    ("logging", "warnings", "_py_warnings", "loguru", "structlog", "ipykernel")
)
"""The packages that write log records, warnings and a notebook's output."""


class _Skipper:
    """The breakpoint hook while breakpoints are skipped. Blocks may nest, in any thread."""

    def __init__(self) -> None:
        self.count = 0
        self._lock = RLock()
        self._depth = 0
        self._original = sys.breakpointhook
        self._reported: set[tuple[str, int]] = set()

    def __call__(self, *_: Any, **__: Any) -> None:
        self.count += 1
        frame = sys._getframe(1)
        location = frame.f_code.co_filename, frame.f_lineno
        if location not in self._reported:
            self._reported.add(location)
            sys.stderr.write(
                f"Skipping the breakpoint in {frame.f_code.co_name}, line {frame.f_lineno} "
                "for now. It stops only in a replay, or in a simulation that you run yourself.\n"
            )

    def enter(self) -> None:
        with self._lock:
            if not self._depth:
                self._original, sys.breakpointhook = sys.breakpointhook, self
            self._depth += 1

    def leave(self) -> None:
        with self._lock:
            self._depth -= 1
            if not self._depth:
                sys.breakpointhook = self._original


_skipper = _Skipper()


class skipping_breakpoints(ContextDecorator):  # noqa: N801 - named like a function, as in `contextlib`
    """Skip every `breakpoint()` in a block or a decorated function. Each is reported once."""

    def __enter__(self) -> None:
        _skipper.enter()

    def __exit__(self, *_: object) -> None:
        _skipper.leave()


def skip_breakpoints() -> None:
    """Skip every `breakpoint()` for as long as this process runs."""
    _skipper.enter()


def skipped_breakpoints() -> int:
    """Return how many times this process has skipped a breakpoint."""
    return _skipper.count


class _Filter:
    """Stands in for an object, and passes on only what the threads that aren't hidden do."""

    def __init__(self, original: Any) -> None:
        self.original = original
        self.hidden: list[int] = []
        """The ID of a thread, once for each block that it is in."""


class _OtherThreads(_Filter):
    """A stream that discards the text of the hidden threads."""

    def write(self, text: str) -> int:
        return len(text) if threading.get_ident() in self.hidden else self.original.write(text)

    def writelines(self, lines: Iterable[str]) -> None:
        self.write("".join(lines))

    def __getattr__(self, name: str) -> Any:
        return getattr(object.__getattribute__(self, "original"), name)


class _OtherThreadsRecords(_Filter):
    """A `Logger.handle` that discards the records of the hidden threads."""

    def __call__(self, logger: logging.Logger, record: logging.LogRecord) -> None:
        if threading.get_ident() not in self.hidden:
            self.original(logger, record)

    def __get__(self, logger: logging.Logger | None, _: type) -> Any:
        return self if logger is None else MethodType(self, logger)


_filters_lock = RLock()


_FILTERED: tuple[tuple[Any, str, type[_Filter]], ...] = (
    (sys, "stdout", _OtherThreads),
    (sys, "stderr", _OtherThreads),
    (logging.Logger, "handle", _OtherThreadsRecords),
)


@contextmanager
def unobserved() -> Iterator[None]:
    """Hide this thread's prints and log records, and skip breakpoints.

    This is for runs that the user didn't ask to see. A live cluster's output still gets through.
    Blocks share their filters, so they may end in any order.
    """
    thread, entered = threading.get_ident(), list[tuple[Any, str, _Filter]]()
    try:
        with _filters_lock:
            for owner, name, kind in _FILTERED:
                current = getattr(owner, name)
                shared = current if isinstance(current, kind) else kind(current)
                shared.hidden.append(thread)
                entered.append((owner, name, shared))
                setattr(owner, name, shared)
        with skipping_breakpoints():
            yield
    finally:
        with _filters_lock:
            for owner, name, shared in entered:
                shared.hidden.remove(thread)
                if not shared.hidden and getattr(owner, name) is shared:
                    setattr(owner, name, shared.original)
        for handler in logging.root.handlers:  # a handler's `logging.info` may have added one
            if isinstance(handler, logging.StreamHandler) and type(handler.stream) is _OtherThreads:
                handler.setStream(handler.stream.original)


def is_writing_diagnostics(frame: FrameType | None) -> bool:
    """Whether a frame is running on behalf of `logging` or `warnings`.

    A log record has a timestamp, but the handler that logged it never sees that time.
    """
    while frame is not None:
        if str(frame.f_globals.get("__name__")).partition(".")[0] in _DIAGNOSTICS:
            return True
        if frame.f_globals.get("__name__") == "clusterlab.core.node":
            return False  # the frames above the handler are irrelevant
        frame = frame.f_back
    return False


def where_running(frame: FrameType | None, *, quoted: bool = True) -> str:
    """Describe the innermost line of the user's code on a stack, as in " in on_tick, line 3: ...".

    Return "" if there is none. Without `quoted`, this omits the line's text and reads no file.
    """
    while frame is not None and not is_user_code(frame.f_code.co_filename):
        frame = frame.f_back
    if frame is None:
        return ""
    line = linecache.getline(frame.f_code.co_filename, frame.f_lineno).strip() if quoted else ""
    return f" in {frame.f_code.co_name}, line {frame.f_lineno}" + (f": `{line}`" if line else "")

"""Stops a learner's endless loop in the notebook's own process, on any thread and in a browser.

The watchdog of a check needs signals, which only the main thread gets. This counts lines instead.
"""

import inspect
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache, wraps
from types import FrameType, FunctionType
from typing import Any

from clusterlab.core.errors import is_user_code
from clusterlab.exercises.exercise import Answer
from clusterlab.runner.timeouts import HandlerTimeout, describe_line

__all__ = ["HandlerTimeout", "limiting_loops", "own_functions", "with_loop_limit"]

LINES_MAX = 200_000
"""How many lines of the user's code may run in one block."""

_is_counted = cache(is_user_code)


@contextmanager
def limiting_loops() -> Iterator[None]:
    """Raise `HandlerTimeout` if the user's code runs too long in this block, or calls `exit`.

    The error names the call that has run the most lines: the loop, and not a helper that it calls.
    """
    lines, most, place = 0, 0, ("", "", 0)

    def counter(called: FrameType) -> Any:
        code, own_lines = called.f_code, 0

        def on_line(frame: FrameType, *_: Any) -> Any:
            nonlocal lines, own_lines, most, place
            lines, own_lines = lines + 1, own_lines + 1
            if own_lines > most:
                most, place = own_lines, (code.co_name, code.co_filename, frame.f_lineno)
            if lines > LINES_MAX:
                raise HandlerTimeout(describe_line(*place))
            return frame.f_trace

        return on_line

    previous = sys.gettrace()
    sys.settrace(
        lambda frame, *_: counter(frame) if _is_counted(frame.f_code.co_filename) else None
    )
    try:
        yield
    finally:
        sys.settrace(previous)


def own_functions(answer: Answer, base: type) -> dict[str, FunctionType]:
    """Return the methods that an answer adds to its base class, or replaces."""
    own = (cls for cls in reversed(answer.__mro__) if cls not in base.__mro__)
    members = {name: member for cls in own for name, member in vars(cls).items()}
    functions = {name: getattr(member, "__func__", member) for name, member in members.items()}
    return {name: f for name, f in functions.items() if inspect.isfunction(f) and name[:2] != "__"}


def with_loop_limit(answer: Answer, base: type) -> Answer:
    """Return a subclass whose own methods have the limit, so that other code isn't slowed down."""

    def limited(name: str, function: FunctionType) -> Any:
        @wraps(function)
        def call(*args: Any, **kwargs: Any) -> Any:
            with limiting_loops():
                return function(*args, **kwargs)

        kind = type(inspect.getattr_static(answer, name))
        return kind(call) if kind in (staticmethod, classmethod) else call

    methods = {name: limited(name, f) for name, f in own_functions(answer, base).items()}
    return type(answer.__name__, (answer,), {**methods, "__module__": answer.__module__})

"""Detects impure handlers, which use clocks, random numbers, hashes or global state.

A profiling hook observes every call that a step makes, at any depth. The hook applies only to the
current thread and patches nothing, so other threads are unaffected.
"""

import datetime as dt
import inspect
import random
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from types import CellType, CodeType, FrameType, FunctionType
from typing import Any

from clusterlab._runtime.debugging import is_writing_diagnostics, where_running
from clusterlab.core.errors import BadValue
from clusterlab.core.node import Node
from clusterlab.core.node_support.components import classes_in
from clusterlab.core.trace import no_garbage_collection
from clusterlab.core.values import MUTABLE_TYPES, copy_value, equal

_CLOCK_METHODS = ("now", "utcnow", "today")
_CHANCE = (
    *("urandom", "getrandom", "getentropy", "token_bytes"),
    *("uuid4", "uuid1", "generate_time_safe"),
)


@contextmanager
def watched(codes: frozenset[CodeType]) -> Iterator[dict[str, str]]:
    """Record the impure calls made inside the block, by their cause.

    An example is `{"clock": "time.time() in on_tick, line 3: `now = time.time()`"}`. The clock that
    `logging` reads for its timestamps doesn't count.

    Args:
        codes: The code objects of the node's methods. Calls to `hash` and `id` count only if they
            come directly from one of these.
    """
    calls: dict[str, str] = {}

    def profile(frame: FrameType, event: str, function: Any) -> None:
        if event == "c_call":
            found = _impurity(function, frame.f_code in codes)
            if found is not None and found[0] not in calls and not is_writing_diagnostics(frame):
                calls[found[0]] = found[1] + where_running(frame)

    before = sys.getprofile()
    with no_garbage_collection():  # don't blame the node for calls made by gc.callbacks
        sys.setprofile(profile)
        try:
            yield calls
        finally:
            sys.setprofile(before)


def _impurity(function: Any, own: bool) -> tuple[str, str] | None:
    """Return (cause, call) if this built-in function is impure, or None if it is pure."""
    name = getattr(function, "__name__", "")
    owner = getattr(function, "__self__", None)
    if getattr(function, "__module__", None) == "time":
        return ("clock", f"time.{name}()")
    if isinstance(owner, type) and issubclass(owner, dt.date) and name in _CLOCK_METHODS:
        return ("clock", f"{owner.__name__}.{name}()")
    if owner is random._inst or isinstance(owner, random.SystemRandom):
        return ("chance", f"the random module ({name})")
    if name in _CHANCE:
        return ("chance", f"{name}()")
    if own and function in (hash, id):
        return ("hash", f"{name}()")
    return None


def functions(kind: type[Node]) -> list[FunctionType]:
    """The functions that make up a node class, excluding those defined by `Node` itself."""
    found: list[FunctionType] = []
    for cls in classes_in(kind):
        if cls.__module__.startswith("clusterlab.core.") or cls is object:
            continue
        for value in vars(cls).values():
            inner = getattr(value, "__func__", getattr(value, "fget", value))
            if inspect.isgeneratorfunction(body := getattr(inner, "__wrapped__", None)):
                inner = body  # a procedure
            # Python 3.14 compiles a class's annotations to a function, which no handler runs.
            if isinstance(inner, FunctionType) and inner.__name__ != "__annotate__":
                found.append(inner)
    return found


def codes_of(kind: type[Node]) -> frozenset[CodeType]:
    """The code objects of the functions that make up a node class."""
    return frozenset(function.__code__ for function in functions(kind))


class Surroundings:
    """The globals, closures and class attributes that a node class could change."""

    def __init__(self, kind: type[Node]) -> None:
        self._readers: dict[str, Callable[[], Any]] = {}
        self._seen: dict[str, tuple[Any, Any]] = {}
        for function in functions(kind):
            code = function.__code__
            names = {name for inner in _codes_in(code) for name in inner.co_names}
            for name in names & set(function.__globals__):
                self._readers[f"the global {name}"] = partial(function.__globals__.get, name)
            for name, cell in zip(code.co_freevars, function.__closure__ or (), strict=True):
                if name != "__class__":
                    self._readers[f"the variable {name}"] = partial(_contents, cell)
        for cls in classes_in(kind):
            if not cls.__module__.startswith("clusterlab.core.") and cls is not object:
                for name in vars(cls):
                    if not name.startswith("_"):
                        self._readers[f"the class attribute {name}"] = partial(vars(cls).get, name)

    def look(self) -> None:
        """Record the current values."""
        for name, read in self._readers.items():
            value = read()
            self._seen[name] = (value, _contents_of(value))

    def changed(self) -> list[str]:
        """The names of values that have changed since `look`."""
        found = []
        for name, (value, copied) in self._seen.items():
            now = self._readers[name]()
            if now is not value or (copied is not None and not equal(now, copied)):
                found.append(name)
        return found


def _contents_of(value: Any) -> Any:
    """Return a copy of a container. Return None for anything else, or if it can't be copied."""
    with suppress(BadValue):
        return copy_value(value) if type(value) in MUTABLE_TYPES else None
    return None


def _contents(cell: CellType) -> Any:
    try:
        return cell.cell_contents
    except ValueError:
        return None  # not assigned yet


def _codes_in(code: CodeType) -> Iterator[CodeType]:
    """The code objects of a function and of its nested functions."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _codes_in(constant)

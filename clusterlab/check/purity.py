"""Detects impure handlers, which use clocks, random numbers, hashes or global state.

A profiling hook observes every call that a step makes, at any depth. The hook applies only to the
current thread and patches nothing, so other threads are unaffected.
"""

import datetime as dt
import dis
import inspect
import random
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import lru_cache, partial
from types import CellType, CodeType, FrameType, FunctionType
from typing import Any, NamedTuple

from clusterlab._runtime.debugging import is_writing_diagnostics, where_running
from clusterlab.core.errors import BadValue, is_built_in, is_user_code
from clusterlab.core.node import Node
from clusterlab.core.node_support.components import classes_in
from clusterlab.core.trace import no_garbage_collection
from clusterlab.core.values import MUTABLE_TYPES, copy_value, copying, equal

_CLOCK_METHODS = ("now", "utcnow", "today")
_RANDOM_FUNCTIONS = (
    *("urandom", "getrandom", "getentropy", "token_bytes"),
    *("uuid4", "uuid1", "generate_time_safe"),
)


class ImpureCall(NamedTuple):
    """A call whose result doesn't depend only on the node's state and the event."""

    name: str
    """What was called, such as "time.time()" or "the random module"."""
    function: str = ""
    """If `name` is a module, the function in it."""
    location: str = ""
    """Where the user's code made the call, such as " in on_tick, line 3", or ""."""


@contextmanager
def record_impure_calls(
    codes: frozenset[CodeType], *, includes_helpers: bool = False
) -> Iterator[dict[str, ImpureCall]]:
    """Record the impure calls made inside the block, by their cause.

    The causes are "clock", "chance" and "hash". The clock that `logging` reads for its timestamps
    doesn't count.

    Args:
        codes: The code objects of the node's methods. Calls to `hash` and `id` count only if they
            come directly from one of these.
        includes_helpers: Also count `hash` in the user's other functions, except in `__hash__`.
    """
    calls: dict[str, ImpureCall] = {}

    def profile(frame: FrameType, event: str, function: Any) -> None:
        if event == "c_call":
            code = frame.f_code
            is_helper = includes_helpers and function is hash and code.co_name != "__hash__"
            is_direct = code in codes or (is_helper and is_user_code(code.co_filename))
            impurity = _impurity(function, is_direct)
            if impurity is None:
                return
            cause, call = impurity
            if (
                cause not in calls
                and not is_writing_diagnostics(frame)
                and not _is_copying_a_value(frame)
            ):
                calls[cause] = call._replace(location=where_running(frame))

    previous_profiler = sys.getprofile()
    with no_garbage_collection():  # don't blame the node for calls made by gc.callbacks
        sys.setprofile(profile)
        try:
            yield calls
        finally:
            sys.setprofile(previous_profiler)


def _is_copying_a_value(frame: FrameType | None) -> bool:
    """A copy of NumPy's random generator, for example, is seeded before its state is restored."""
    while frame is not None and frame.f_globals is not vars(copying):
        frame = frame.f_back
    return frame is not None


def _impurity(function: Any, is_direct_call: bool) -> tuple[str, ImpureCall] | None:
    """Return (cause, call) if this built-in function is impure, or None if it is pure."""
    name = getattr(function, "__name__", "")
    owner = getattr(function, "__self__", None)
    if getattr(function, "__module__", None) == "time":
        return ("clock", ImpureCall(f"time.{name}()"))
    if isinstance(owner, type) and issubclass(owner, dt.date) and name in _CLOCK_METHODS:
        return ("clock", ImpureCall(f"{owner.__name__}.{name}()"))
    if owner is random._inst or isinstance(owner, random.SystemRandom):
        return ("chance", ImpureCall("the random module", function=name))
    if name in _RANDOM_FUNCTIONS:
        return ("chance", ImpureCall(f"{name}()"))
    if is_direct_call and function in (hash, id):
        return ("hash", ImpureCall(f"{name}()"))
    return None


def functions_of(node_class: type[Node]) -> list[FunctionType]:
    """The functions that make up a node class, excluding those defined by `Node` itself."""
    functions: list[FunctionType] = []
    for cls in classes_in(node_class):
        if cls.__module__.startswith("clusterlab.core.") or cls is object:
            continue
        for value in vars(cls).values():
            inner = getattr(value, "__func__", getattr(value, "fget", value))
            if inspect.isgeneratorfunction(body := getattr(inner, "__wrapped__", None)):
                inner = body  # a procedure
            # Python compiles a class's annotations to a function, which no handler runs.
            if isinstance(inner, FunctionType) and inner.__name__ != "__annotate__":
                functions.append(inner)
                if (body := inspect.unwrap(inner)) is not inner and isinstance(body, FunctionType):
                    functions.append(body)  # the method that a decorator wraps
    return functions


def code_objects_of(node_class: type[Node]) -> frozenset[CodeType]:
    """The code objects of the functions that make up a node class."""
    return frozenset(function.__code__ for function in functions_of(node_class))


class SharedState:
    """The globals, closures and class attributes that a node class could change.

    With `includes_private`, also the user's default arguments and private class attributes.
    """

    def __init__(self, node_class: type[Node], *, includes_private: bool = True) -> None:
        self._readers: dict[str, Callable[[], Any]] = {}
        self._snapshot: dict[str, tuple[Any, Any]] = {}
        for function in functions_of(node_class):
            code = function.__code__
            for name in _global_names(code) & function.__globals__.keys():
                self._readers[f"the global {name}"] = partial(function.__globals__.get, name)
            for name, cell in zip(code.co_freevars, function.__closure__ or (), strict=True):
                if name != "__class__":
                    self._readers[f"the variable {name}"] = partial(_cell_contents, cell)
            if includes_private and is_user_code(code.co_filename):
                defaults = _defaults_of(function)
                for name in defaults:
                    label = f"the default value of {name} in {function.__name__}"
                    self._readers[label] = partial(defaults.get, name)
        for cls in classes_in(node_class):
            if not cls.__module__.startswith("clusterlab.core.") and cls is not object:
                for name in vars(cls):
                    is_own = not (is_built_in(cls) or name.endswith("__") or hasattr(Node, name))
                    if not name.startswith("_") or (includes_private and is_own):
                        self._readers[f"the class attribute {name}"] = partial(vars(cls).get, name)

    def snapshot(self) -> None:
        """Record the current values."""
        for name, read in self._readers.items():
            value = read()
            self._snapshot[name] = (value, _copy_if_container(value))

    def changed_names(self) -> list[str]:
        """The names of values that have changed since `snapshot`."""
        names = []
        for name, (value, copied) in self._snapshot.items():
            current = self._readers[name]()
            if current is not value or (copied is not None and not equal(current, copied)):
                names.append(name)
        return names


def _copy_if_container(value: Any) -> Any:
    """Return a copy of a container. Return None for anything else, or if it can't be copied."""
    with suppress(BadValue):
        return copy_value(value) if type(value) in MUTABLE_TYPES else None
    return None


@lru_cache(maxsize=1024)
def _global_names(code: CodeType) -> frozenset[str]:
    """The global variables that a function or its nested functions use."""
    instructions = (
        op for inner in _nested_code_objects(code) for op in dis.get_instructions(inner)
    )
    return frozenset(op.argval for op in instructions if op.opname.endswith("_GLOBAL"))


def _defaults_of(function: FunctionType) -> dict[str, Any]:
    """The default arguments of a function, without evaluating its annotations."""
    code = function.__code__
    names = reversed(code.co_varnames[: code.co_argcount])
    positional = dict(zip(names, reversed(function.__defaults__ or ()), strict=False))
    return positional | (function.__kwdefaults__ or {})


def _cell_contents(cell: CellType) -> Any:
    try:
        return cell.cell_contents
    except ValueError:
        return None  # not assigned yet


def _nested_code_objects(code: CodeType) -> Iterator[CodeType]:
    """The code objects of a function and of its nested functions."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _nested_code_objects(constant)

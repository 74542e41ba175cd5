"""Check a caller's arguments against their declarations, before any handler sees them.

The checks accept whatever works in place of the declared type, such as a list for a tuple. They
cover only our own declarations, because a user's annotations need not be accurate.
"""

import difflib
import sys
from collections.abc import Callable, Iterable, Mapping
from enum import Enum
from functools import cache, lru_cache, wraps
from numbers import Real
from types import NoneType, SimpleNamespace, UnionType
from typing import Any, Literal, Union, get_args, get_origin, get_type_hints

from clusterlab.core.delays import Distribution
from clusterlab.core.errors import BadValue, is_built_in
from clusterlab.core.node_support.hooks import NodeHooks
from clusterlab.core.signatures import signature_of
from clusterlab.core.values import cached_by_identity, copy_value

_SIMPLE_TYPES: dict[Any, tuple[Any, str]] = {
    int: ((int, Real), "a number"),
    float: ((int, Real), "a number"),
    str: (str, "a string"),
    NoneType: (NoneType, "None"),
    Distribution: (Distribution, "a distribution"),
}


def type_problem(cls: type, values: Mapping[str, Any]) -> str | None:
    """Describe the first value that doesn't fit the field of the same name, if there is one."""
    for name, value in values.items():
        declared = declared_type(cls, name)
        if declared is Any or (name.endswith("_ms") and _is_delay(value)):
            continue
        if expected := _expected(declared, value):
            return f"{cls.__name__} doesn't accept {name}={value!r}. Use {expected}."
    return None


def declared_type(cls: type, name: str) -> Any:
    """Return the type with which one of our classes declares a field, or else `Any`."""
    field = getattr(cls, "__dataclass_fields__", {}).get(name)
    return Any if field is None else _type_of_field(cls, name, field)


@lru_cache(maxsize=1_024)  # every restart of a node checks its settings again
def _type_of_field(cls: type, name: str, field: Any) -> Any:
    annotation = field.type
    for base in reversed(cls.__mro__):
        if getattr(base, "__dataclass_fields__", {}).get(name) is field:
            return _resolved(annotation, base.__module__) if is_built_in(base) else Any
    return Any


@cache
def _resolved(annotation: Any, module: str) -> Any:
    holder = SimpleNamespace(__annotations__={"field": annotation})
    try:
        return get_type_hints(holder, vars(sys.modules[module]))["field"]
    except NameError, KeyError:  # a name that is imported only for the type checker
        return Any


def _is_delay(value: Any) -> bool:
    """A timer takes a number, a range or a distribution, whichever of them a setting declares."""
    if isinstance(value, tuple):
        return len(value) == 2 and all(isinstance(end, Real) for end in value)
    return isinstance(value, (int, Real, Distribution))


def _expected(declared: Any, value: Any) -> str | None:
    """Describe a type in words, unless the value fits it."""
    if declared in _SIMPLE_TYPES:
        classes, words = _SIMPLE_TYPES[declared]
        return None if isinstance(value, classes) else words
    if declared is bool:
        return "True or False" if isinstance(value, str) and value else None
    if isinstance(declared, type) and is_built_in(declared) and not issubclass(declared, Enum):
        if isinstance(value, type) and is_built_in(value):
            return f"an instance, as in {value.__name__}()"
        return (
            f"a {declared.__module__}.{declared.__name__}"
            if isinstance(value, int | float | str)
            else None
        )
    origin, parts = _origin_and_parts(declared)
    if origin in (Union, UnionType):
        options = [_expected(part, value) or "" for part in parts]
        return " or ".join(dict.fromkeys(options)) if all(options) else None
    if origin is Literal and value not in parts:
        return " or ".join(map(repr, parts))
    if origin is tuple and (isinstance(value, str) or not isinstance(value, Iterable)):
        return "a tuple of names, such as ('n1', 'n2')" if parts == (str, ...) else "a tuple"
    return None


@cached_by_identity
def _origin_and_parts(declared: Any) -> tuple[Any, tuple[Any, ...]]:
    return get_origin(declared), get_args(declared)


def _call_problem(
    name: str, function: Callable[..., Any], args: tuple[Any, ...], keywords: dict[str, Any]
) -> str | None:
    """Explain why a method can't be called with these arguments, or return None if it can."""
    signature = signature_of(function)
    try:
        signature.bind(*args, **keywords)
    except TypeError as error:
        _, *known = signature.parameters
        problem = f"{name}: {error}."
        if unknown := next((keyword for keyword in keywords if keyword not in known), None):
            matches = difflib.get_close_matches(unknown.lower(), known, n=1)
            problem = f"{name} got an unexpected keyword argument {unknown!r}."
            problem += f" Did you mean {matches[0]}?" if matches else ""
        return f"{problem} It takes {', '.join(known) or 'no arguments'}."
    return None


def example[**P, T](call: str) -> Callable[[Callable[P, T]], Callable[P, T]]:
    """Make a method's error for a missing or unknown argument show a call that works."""

    def decorate(method: Callable[P, T]) -> Callable[P, T]:
        @wraps(method)
        def with_example(*args: P.args, **keywords: P.kwargs) -> T:
            try:
                return method(*args, **keywords)
            except TypeError:
                name = method.__qualname__.removesuffix(".__init__").rpartition(".")[2]
                if problem := _call_problem(name, method, args, keywords):
                    raise TypeError(f"{problem} For example: {call}") from None
                raise

        return with_example

    return decorate


def _as_delay(cls: type[NodeHooks], name: str, value: Any) -> Any:
    """Turn a list into a range, and also a number if the setting must be a range."""
    if name == "heartbeat_ms" and value == 0 and is_built_in(cls):
        raise BadValue("With heartbeat_ms=0, time would never advance. Use at least 1.")
    if isinstance(value, Real) and name in cls.delay_range_settings:
        return (value, value)
    return tuple(value) if isinstance(value, list) else value


def with_checked_settings(initialize: Callable[..., None]) -> Callable[..., None]:
    """Wrap a node's generated constructor, so that it refuses and explains invalid settings.

    The constructor also takes durable fields.
    """

    @wraps(initialize)
    def checked(self: Any, /, *args: Any, **settings: Any) -> None:
        cls = type(self)
        # A restart passes every setting again, and most of them are the defaults.
        given = {n: value for n, value in settings.items() if value is not getattr(cls, n, cls)}
        state = {name: settings.pop(name) for name in cls._durable if name in settings}
        given = (
            {name: value for name, value in given.items() if name in settings} if state else given
        )
        if problem := type_problem(cls, given):
            raise BadValue(problem)
        for name, value in given.items():
            if name.endswith("_ms") and declared_type(cls, name) is not Any:
                settings[name] = _as_delay(cls, name, value)
        try:
            initialize(self, *args, **settings)
        except TypeError:
            if not (problem := _call_problem(cls.__name__, initialize, (self, *args), settings)):
                raise
            if hasattr(cls, "group"):
                problem += f" {cls.__name__}.group(3) creates three servers."
            raise TypeError(f"{problem} {cls.related_classes_advice}".strip()) from None
        if state:
            start_from(self, state)

    return checked


def start_from(node: Any, state: dict[str, Any]) -> None:
    """Give a node that hasn't started these durable fields, or explain what is wrong with them."""
    cls = type(node)
    state = node.expand_initial_state(state)
    if problem := type_problem(cls, state):
        raise BadValue(problem)
    for name, value in state.items():
        declared = declared_type(cls, name)
        is_tuple = get_origin(declared) is tuple
        if is_tuple and get_args(declared)[-1] is ...:
            for item in value:
                if expected := _expected(get_args(declared)[0], item):
                    raise BadValue(f"{node}'s {name} can't have the item {item!r}. Use {expected}.")
        setattr(node, name, copy_value(tuple(value) if is_tuple else value))

"""Ensure that nodes never share a mutable initial value.

The expression in `store: Store = volatile(Store())` is evaluated once, when the class is declared.
Every node, and every restart of a node, needs its own copy. The engines also copy, compare and
save state after each step, so a value that they can't inspect is rejected immediately.
"""

import dataclasses
import inspect
import sys
from collections.abc import Callable, Iterable, Iterator
from copy import deepcopy
from enum import Enum
from functools import partial
from typing import Any

from clusterlab.core.errors import DeclarationError
from clusterlab.core.frozen import THAWED
from clusterlab.core.values import MUTABLE, copy_value, is_record

_ATOMS = (int, float, str, bytes, type(None), Enum, type, partial)


def factory_of(initial: Any, kind: str) -> Callable[[], Any]:
    """Return a function that creates a fresh copy of a field's initial value.

    Args:
        initial: The initial value.
        kind: "durable" or "volatile", for the error message.

    Raises:
        DeclarationError: The value can't be part of a node's state.
    """
    needs_deep_copy = False
    for value, is_in_immutable in _walk(initial):
        if problem := _problem(value, is_in_immutable=is_in_immutable):
            raise DeclarationError(
                f"The initial value of this {kind} field would be shared by all nodes and would "
                f"survive a crash, because {problem}."
            )
        needs_deep_copy |= _is_opaque(value)
    return partial(deepcopy if needs_deep_copy else copy_value, initial)


def check_default(cls: type, name: str, default: Any) -> None:
    """Reject a configuration field if its default value is an object with a container inside.

    Such a field is almost always meant to be state, and the author forgot to wrap it in
    `volatile(...)` or `durable(...)`. Specs, quorum systems and other instances of clusterlab
    classes are accepted as configuration, and so are objects from the standard library, such as
    loggers.
    """
    kind = type(default)
    if kind.__module__.partition(".")[0] in sys.stdlib_module_names:
        return
    if any(base.__module__.startswith("clusterlab.") for base in kind.__mro__):
        return
    if _is_opaque(default) and any(map(_is_mutable, getattr(default, "__dict__", {}).values())):
        raise DeclarationError(
            f"All {cls.__name__} nodes would share one {kind.__name__} as their `{name}`, and it "
            f"would survive a crash. If it is state, make {kind.__name__} a `@dataclass` and write "
            f"`{name}: {kind.__name__} = volatile({kind.__name__}())`, or `durable(...)`. If it "
            "never changes, make it a `@dataclass(frozen=True)`."
        )


def _walk(value: Any, *, is_in_immutable: bool = False) -> Iterator[tuple[Any, bool]]:
    """Yield a value and everything nested inside it.

    Each item comes with a flag that says whether the item is inside an immutable value.
    """
    yield value, is_in_immutable
    for part in _parts(value):
        yield from _walk(part, is_in_immutable=is_in_immutable or not _is_mutable(value))


def _parts(value: Any) -> Iterable[Any]:
    if isinstance(value, dict):
        return (*value, *value.values())
    if isinstance(value, (*MUTABLE, tuple, frozenset)):
        return value
    if _is_dataclass(value):
        return [getattr(value, field.name, None) for field in dataclasses.fields(value)]
    return ()


def _problem(value: Any, *, is_in_immutable: bool) -> str:
    """Explain why a value can't be part of a node's state, and how to fix the problem.

    Return an empty string if the value is valid.
    """
    name = type(value).__name__
    if is_in_immutable and _is_mutable(value):
        return (
            f"it has a {name} inside a tuple, message or frozen dataclass, and those are never "
            "copied. Use a list or a plain `@dataclass` on the outside, or a tuple on the inside"
        )
    advice = "declare each attribute as a field, such as `data: dict = field(default_factory=dict)`"
    if _is_dataclass(value) and is_record(type(value)):
        fields = {field.name for field in dataclasses.fields(value)}
        others = [part for key, part in getattr(value, "__dict__", {}).items() if key not in fields]
        if not fields or any(_is_mutable(part) or _is_opaque(part) for part in others):
            return f"only the fields of the dataclass {name} are copied. To fix this, {advice}"
    if not _is_opaque(value) or hasattr(value, "frozen_key"):
        return ""
    if isinstance(value, dict | list | set | bytearray):
        return f"{name} is not supported. Use a dict, list, set, deque, Counter or defaultdict"
    hash_method: object = type(value).__hash__
    if hash_method in (None, object.__hash__):
        return (
            f"{name} is a plain class that the engines cannot copy, compare or save. Use a dict, "
            f"list, set or deque, or put `@dataclass` above {name} and {advice}"
        )
    return ""


def _is_dataclass(value: Any) -> bool:
    """Whether a value is a dataclass instance other than a node."""
    return dataclasses.is_dataclass(type(value)) and not hasattr(value, "frozen_key")


def _is_mutable(value: Any) -> bool:
    return type(value) in MUTABLE or is_record(type(value))


def _is_opaque(value: Any) -> bool:
    """Whether a value is an object that `copy_value` can't look inside."""
    if type(value) in (object, *THAWED) or isinstance(value, _ATOMS) or inspect.isroutine(value):
        return False
    return not (_is_mutable(value) or _is_dataclass(value) or isinstance(value, tuple | frozenset))

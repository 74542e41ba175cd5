"""Ensure that nodes never share a mutable initial value.

The expression in `store: Store = volatile(Store())` is evaluated once, when the class is declared.
Every node, and every restart of a node, needs its own copy.
"""

import dataclasses
import sys
from collections.abc import Callable
from functools import partial
from typing import Any

from clusterlab.core.errors import BadValue, DeclarationError
from clusterlab.core.values import MUTABLE_TYPES, copy_value, is_record
from clusterlab.core.values.shapes import SHAPES


def factory_of(initial: Any, kind: str) -> Callable[[], Any]:
    """Return a function that creates a fresh copy of a field's initial value.

    Args:
        initial: The initial value.
        kind: "durable" or "volatile", for the error message.

    Raises:
        DeclarationError: The value can't be part of a node's state.
    """
    try:
        copy_value(initial)
    except BadValue as error:
        raise DeclarationError(f"This {kind} field has an invalid initial value. {error}") from None
    return partial(copy_value, initial)


def check_default(cls: type, name: str, default: Any) -> None:
    """Reject a configuration field if its default value is an object with a container inside.

    Such a field is almost always meant to be state, and the author forgot to wrap it in
    `volatile(...)` or `durable(...)`. Specs, quorum systems and other instances of clusterlab
    classes are accepted as configuration, and so are objects from the standard library, such as
    loggers.
    """
    value_type = type(default)
    if value_type.__module__.partition(".")[0] in sys.stdlib_module_names:
        return
    if any(base.__module__.startswith("clusterlab.") for base in value_type.__mro__):
        return
    if SHAPES[value_type].name not in ("record", "other") or dataclasses.is_dataclass(value_type):
        return
    contents = map(type, getattr(default, "__dict__", {}).values())
    if any(inner in MUTABLE_TYPES or is_record(inner) for inner in contents):
        raise DeclarationError(
            f"All {cls.__name__} nodes would share one {value_type.__name__} as their `{name}`, "
            f"and it would survive a crash. If it is state, write `{name}: {value_type.__name__} "
            f"= volatile({value_type.__name__}())`, or `durable(...)`. If it never changes, make "
            f"{value_type.__name__} a `@dataclass(frozen=True)`."
        )

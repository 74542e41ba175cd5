"""Timers that carry callbacks, or objects that are recognized by their identity.

A timer never leaves its node, so its handler should get the very objects that it was set with. But
the engines compare timers and record them in traces. So the node keeps such a timer in its memory,
and the engine gets a version in which each of those objects is replaced by a `Held`.
"""

from itertools import count
from typing import Any, NamedTuple

from clusterlab.core.values import is_immutable, parts, rebuild
from clusterlab.core.values.frozen import frozen, sealed
from clusterlab.core.values.shapes import SHAPES


class Held(NamedTuple):
    """Stands for an object in a timer. `number` tells the node's timers apart."""

    number: int
    name: str


def timer_for_engine(node: Any, timer: Any, *, is_setting: bool) -> Any:
    """Return the form of a timer with mutable contents that the engine should set or cancel."""
    timer = frozen(timer)
    if not _has_identity(timer):
        return sealed(timer)
    held: dict[Any, Any] = vars(node).setdefault("_held_timers", {})
    key = next((key for key, pending in held.items() if _is_same(pending, timer)), None)
    if key is None:
        key = next(
            candidate
            for candidate in (_with_placeholders(timer, n) for n in count())
            if candidate not in held
        )
    if is_setting:
        held[key] = timer
    else:
        held.pop(key, None)
    return key


def _has_identity(value: Any) -> bool:
    if is_immutable(value):
        return False
    shape, cls = SHAPES[type(value)], type(value)
    if shape.name == "function" or shape.is_mutable:
        return cls.__hash__ is not None
    return any(map(_has_identity, parts(value)))


def _is_wrapper(value: Any) -> bool:
    shape = SHAPES[type(value)]
    return not (shape.is_mutable or shape.name == "function" or is_immutable(value))


def _with_placeholders(value: Any, number: int) -> Any:
    if _is_wrapper(value):
        return rebuild(value, lambda part: _with_placeholders(part, number))
    name = getattr(value, "__name__", type(value).__name__)
    return value if is_immutable(value) else Held(number, name)


def _is_same(first: Any, second: Any) -> bool:
    if type(first) is not type(second) or not _is_wrapper(first):
        return first is second or bool(first == second)
    first_parts, second_parts = [*parts(first)], [*parts(second)]
    return len(first_parts) == len(second_parts) and all(map(_is_same, first_parts, second_parts))

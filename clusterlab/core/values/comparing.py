"""Equality of values, and the hashable keys that the checkers use for them."""

from collections import Counter, defaultdict, deque
from collections.abc import Hashable
from dataclasses import fields
from enum import Enum
from operator import is_
from types import FunctionType
from typing import Any, cast

from clusterlab.core.values.shapes import (
    ATOM,
    FIXED,
    PLAIN,
    SCALARS,
    SHAPES,
    attributes,
    find_shared,
    is_immutable,
)


class _True: ...


class _False: ...


class _NaN: ...


class _Shared: ...


def freeze(value: Any) -> Hashable:
    """Return a canonical, hashable key for a value. Equal states have equal keys.

    Order matters for lists and tuples, but not for dicts and sets. As in `equal`, types matter too:
    a list differs from a tuple, and 1, 1.0 and True have different keys.

    >>> freeze({"b": [1], "a": {2, 3}}) == freeze({"a": {3, 2}, "b": [1]})
    True
    >>> freeze([1]) == freeze((1,))
    False
    >>> freeze((1,)) == freeze((True,))
    False

    Raises:
        BadValue: The object is not a value.
    """
    try:
        return _freeze(value)
    except RecursionError:
        return _freeze_graph(value)


def freeze_state(node: Any) -> tuple[Hashable, ...]:
    """Return a key for a node's fields, which also says which mutable objects they share."""
    if find_shared(node)[0]:
        return _freeze_graph(node)
    return tuple(map(freeze, SHAPES[type(node)].parts(node)))


def _freeze(value: Any) -> Hashable:
    kind = type(value)
    if kind is int or kind is str or value is None:
        return cast(Hashable, value)
    # Use types as tags, because a string tag could collide with a string in the state.
    if kind is bool:
        return _True if value else _False
    if kind is float:
        return (float, value) if value == value else _NaN  # noqa: PLR0124
    if kind is tuple:
        return tuple(map(_freeze, value))
    kind, shape = PLAIN.get(kind, kind), SHAPES[kind]
    if kind is dict:
        return (dict, frozenset((_freeze(k), _freeze(v)) for k, v in dict.items(value)))
    if kind is list:
        return (list, *map(_freeze, list.__iter__(value)))
    if kind is set or kind is frozenset:
        return (set, _freeze_items(value))
    if hasattr(kind, "_field_values") and is_immutable(value):  # a message is its own key
        return cast(Hashable, value)
    if shape.name == "tuple":  # each NamedTuple class is a different state
        return (tuple, kind.__name__, *map(_freeze, value))
    if kind in (Counter, defaultdict):  # these handle missing keys differently from a dict
        return (kind, _freeze(dict(dict.items(value))))
    if isinstance(value, Enum):  # an IntEnum equals its number
        return (kind, value.name or value.value)
    if shape is ATOM:
        return value if kind is bytes else (kind, value)
    if shape.name == "node":
        return cast(Hashable, value.frozen_key())
    if shape.name == "frozenset":
        return (kind, _freeze_items(value))
    return (_label(value), *map(_freeze, shape.parts(value)))


def _freeze_items(value: Any) -> Hashable:
    keys = [*map(_freeze, SHAPES[type(value)].parts(value))]
    distinct = frozenset(keys)  # objects without `__eq__` can be in a set twice
    return distinct if len(distinct) == len(keys) else frozenset(Counter(keys).items())


def _label(value: Any) -> Hashable:
    """Return everything that distinguishes a value, apart from its parts."""
    kind = PLAIN.get(type(value), type(value))
    if kind is deque:
        return (deque, value.maxlen)
    if kind is FunctionType:
        return cast(Hashable, value.__code__ if "<locals>" in value.__qualname__ else value)
    shape = SHAPES[kind]
    if shape.name == "record":
        return (kind, id(value)) if is_immutable(value) else (kind, *attributes(value))
    if shape.name == "node":
        return (kind.__name__, value.id)
    return (kind, id(value)) if shape.name == "other" and not shape.parts(value) else kind


def _freeze_graph(root: Any) -> tuple[Hashable, ...]:
    """Return a key that lists each mutable object once, and refers to it by number after that."""
    numbers: dict[int, tuple[int, Any]] = {}
    key: list[Hashable] = []
    pending = [root]
    while pending:
        value = pending.pop()
        if is_immutable(value):
            key.append(_freeze(value))
        elif id(value) in numbers:
            key.append((_Shared, numbers[id(value)][0]))
        else:
            numbers[id(value)] = len(numbers), value
            inside = [*SHAPES[type(value)].parts(value)]
            key.append((_Shared, _label(value), len(inside)))
            pending += inside
    return tuple(key)


def equal(one: Any, other: Any) -> bool:
    """Whether two values are equal and have the same types, including everything they contain.

    Python considers 1, 1.0 and True equal, which would hide a bug in which a client writes one of
    them and reads back another. These three values still collide as keys in a single dict or set.
    Objects are compared by their attributes, whether or not they define `__eq__`.

    >>> 1 == True, equal(1, True), equal({"x": (1, 2)}, {"x": (1, 2.0)})
    (True, False, False)
    """
    if one is other:
        return True
    kind = type(one)
    if kind is not type(other):
        return kind not in FIXED and _family(one) is _family(other) and freeze(one) == freeze(other)
    if kind is int or kind is str:
        return cast(bool, one == other)
    try:
        if kind is list or isinstance(one, tuple):
            return len(one) == len(other) and (
                all(map(is_, one, other)) or all(map(equal, one, other))
            )
        if kind is dict or kind is set:
            if len(one) != len(other):
                return False
            # Fast path: a copy has the same objects in the same order.
            if all(map(is_, one, other)):
                return kind is set or (
                    all(map(is_, one.values(), other.values()))
                    or all(map(equal, one.values(), other.values()))
                )
            if FIXED.issuperset(map(type, one)) and not all(map(other.__contains__, one)):
                return False
        elif hasattr(kind, "_field_values"):
            return cast(bool, one == other)
        elif kind is float and one == other:
            return True
        elif SHAPES[kind].name in ("frozen", "record") and _label(one) == _label(other):
            mine, others = tuple(SHAPES[kind].parts(one)), tuple(SHAPES[kind].parts(other))
            return equal(mine, others)
    except RecursionError:
        return _freeze_graph(one) == _freeze_graph(other)
    return freeze(one) == freeze(other)


def _family(value: Any) -> type:
    kind = PLAIN.get(type(value), type(value))
    return set if kind is frozenset else kind


def equal_fields(self: Any, other: object) -> Any:
    """Implement `==` for messages and placeholders: the same class and `equal` fields."""
    if other.__class__ is not self.__class__:
        return NotImplemented
    fields_of = SHAPES[type(self)].parts
    return all(map(equal, fields_of(self), fields_of(other)))


def is_unchanged(value: Any, saved: Any) -> bool:
    """Whether a handler couldn't tell a value from an earlier copy of it.

    This is stricter than `equal`. For example, it notices a new order of a dict's keys.
    """
    if value is saved:
        return True
    kind, saved_kind = type(value), type(saved)
    shape = SHAPES[kind]
    if (PLAIN.get(kind, kind) if shape.is_mutable else kind) is not saved_kind:
        return False
    if shape is ATOM:  # 0.0 equals -0.0, and Decimal("1.0") equals Decimal("1.00")
        return value == saved if kind is int or kind is str else _same_atom(value, saved)
    if shape.name in ("set", "frozenset"):
        return len(value) == len(saved) and (
            set(map(id, shape.parts(value))) == set(map(id, saved))
            or _freeze_items(value) == _freeze_items(saved)
        )
    if kind is not dict and kind is not list and _label(value) != _label(saved):
        return False
    mine, others = tuple(shape.parts(value)), tuple(shape.parts(saved))
    return len(mine) == len(others) and (
        all(map(is_, mine, others)) or all(map(is_unchanged, mine, others))
    )


def _same_atom(value: Any, saved: Any) -> bool:
    return _freeze(value) == _freeze(saved) and repr(value) == repr(saved)


def sort_key(value: Any) -> tuple[str, Any]:
    """A key for sorting values of mixed types."""
    kind: Any = type(value)
    if isinstance(value, SCALARS[:3]):
        return (kind.__name__, value)
    if kind.__repr__ is object.__repr__ and SHAPES[kind].name == "record":  # it shows an address
        return (kind.__name__, repr([*map(sort_key, attributes(value).values())]))
    return (kind.__name__, repr(value))


def show(value: Any) -> str:
    """Implement `repr` for messages and placeholders, as in `RequestVote(term=1)`."""
    inside = ", ".join(f"{f.name}={getattr(value, f.name)!r}" for f in fields(value))
    return f"{type(value).__name__}({inside})"

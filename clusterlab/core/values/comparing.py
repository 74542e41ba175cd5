"""Equality of values, and the hashable keys that the checkers use for them."""

from collections import Counter, defaultdict, deque
from collections.abc import Hashable
from dataclasses import fields
from enum import Enum
from operator import is_
from types import FunctionType, MethodType
from typing import Any, cast

from clusterlab.core.values.shapes import (
    ATOM,
    ATOMIC_TYPES,
    PLAIN_TYPES,
    SCALARS,
    SHAPES,
    all_immutable,
    attributes,
    find_shared,
    is_immutable,
)

_COMPARED_BY_PYTHON = frozenset((int, str, bool, bytes, MethodType))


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
    kind, shape = PLAIN_TYPES.get(kind, kind), SHAPES[kind]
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
    kind = PLAIN_TYPES.get(type(value), type(value))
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
    if kind is not type(other):  # a read-only or tracked container can equal an ordinary one
        if kind in ATOMIC_TYPES or _family(one) is not _family(other):
            return False
    elif kind in _COMPARED_BY_PYTHON or hasattr(kind, "_field_values"):
        return cast(bool, one == other)  # for a message, this calls `equal_fields`
    try:
        answer = _compare_quickly(one, other)
    except RecursionError:
        return _freeze_graph(one) == _freeze_graph(other)
    return freeze(one) == freeze(other) if answer is None else answer


def _compare_quickly(one: Any, other: Any) -> bool | None:
    """Compare two values of one family without building keys. Return None if that isn't enough."""
    shape = SHAPES[type(one)]
    if shape.name == "dict":
        return len(one) == len(other) and _compare_dicts(one, other)
    if shape.name in ("set", "frozenset"):
        if len(one) != len(other) or (one != other and all_immutable(one)):
            return False
        return all(map(is_, one, other)) or set(map(id, one)) == set(map(id, other)) or None
    if shape.name in ("atom", "node", "other"):
        return None
    if type(one) is not tuple and type(one) is not list:
        if _label(one) != _label(other):
            return False
        one, other = tuple(shape.parts(one)), tuple(SHAPES[type(other)].parts(other))
    elif type(other) is not type(one):
        other = list.copy(other)
    return len(one) == len(other) and (all(map(is_, one, other)) or all(map(equal, one, other)))


def _compare_dicts(one: Any, other: Any) -> bool | None:
    if all(map(is_, one, other)):  # a copy has the same keys in the same order
        items, others = dict.values(one), dict.values(other)
        return all(map(is_, items, others)) or all(map(equal, items, others))
    if not all_immutable(one):
        return None
    has_items = all(k in other and equal(v, dict.get(other, k)) for k, v in dict.items(one))
    return has_items and equal(set(one), set(other))


def _family(value: Any) -> type:
    kind = PLAIN_TYPES.get(type(value), type(value))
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
    if kind is saved_kind is dict:  # the most common case
        return _is_same_dict(value, saved)
    shape = SHAPES[kind]
    if (PLAIN_TYPES.get(kind, kind) if shape.is_mutable else kind) is not saved_kind:
        return False
    if shape is ATOM:  # 0.0 equals -0.0, and Decimal("1.0") equals Decimal("1.00")
        return value == saved if kind is int or kind is str else _same_atom(value, saved)
    if shape.name in ("set", "frozenset"):
        return len(value) == len(saved) and (
            set(map(id, shape.parts(value))) == set(map(id, saved))
            or _freeze_items(value) == _freeze_items(saved)
        )
    if kind is not list and _label(value) != _label(saved):
        return False
    mine, others = tuple(shape.parts(value)), tuple(shape.parts(saved))
    return len(mine) == len(others) and (
        all(map(is_, mine, others)) or all(map(is_unchanged, mine, others))
    )


def _is_same_dict(value: dict[Any, Any], saved: dict[Any, Any]) -> bool:
    if len(value) != len(saved):
        return False
    if not all(map(is_, value, saved)) and not all(map(is_unchanged, value, saved)):
        return False
    items, saved_items = value.values(), saved.values()
    return all(map(is_, items, saved_items)) or all(map(is_unchanged, items, saved_items))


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


def repr_fields(value: Any) -> str:
    """Implement `repr` for messages and placeholders, as in `RequestVote(term=1)`."""
    inside = ", ".join(f"{f.name}={getattr(value, f.name)!r}" for f in fields(value))
    return f"{type(value).__name__}({inside})"

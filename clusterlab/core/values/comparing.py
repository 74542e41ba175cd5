"""Equality of values, and the hashable keys that the checkers use for them."""

from collections import Counter, defaultdict, deque
from collections.abc import Hashable
from dataclasses import fields
from enum import Enum
from itertools import repeat
from operator import is_
from reprlib import recursive_repr
from types import FunctionType, MethodType
from typing import Any, cast

from clusterlab.core.values.shapes import (
    ATOM,
    ATOMIC_TYPES,
    PLAIN_FROZEN,
    PLAIN_RECORDS,
    PLAIN_TYPES,
    SCALARS,
    SHAPES,
    all_immutable,
    attributes,
    find_shared,
    is_immutable,
)

_SAFE_FOR_BUILTIN_EQ = frozenset((int, str, bool, bytes, MethodType))
_CONTAINERS = frozenset((dict, list, set))


class _True: ...


class _False: ...


class _NaN: ...


class _Shared: ...


def canonical_key(value: Any) -> Hashable:
    """Return a canonical, hashable key for a value. Equal states have equal keys.

    Order matters for lists and tuples, but not for dicts and sets. As in `equal`, types matter too:
    a list differs from a tuple, and 1, 1.0 and True have different keys.

    >>> canonical_key({"b": [1], "a": {2, 3}}) == canonical_key({"a": {3, 2}, "b": [1]})
    True
    >>> canonical_key([1]) == canonical_key((1,))
    False
    >>> canonical_key((1,)) == canonical_key((True,))
    False

    Raises:
        BadValue: The object is not a value.
    """
    try:
        return _key(value)
    except RecursionError:
        return _graph_key(value)


def state_key(node: Any) -> tuple[Hashable, ...]:
    """Return a key for a node's fields, which also says which mutable objects they share."""
    if find_shared(node)[0]:
        return _graph_key(node)
    return tuple(map(canonical_key, SHAPES[type(node)].parts(node)))


def _key(value: Any) -> Hashable:
    cls: Any = type(value)
    if cls is int or cls is str or value is None:
        return value  # type: ignore[no-any-return]  # `cast` would double the cost
    # Use types as tags, because a string tag could collide with a string in the state.
    if cls is bool:
        return _True if value else _False
    if cls is float:
        return (float, value) if value == value else _NaN  # noqa: PLR0124
    if cls is tuple:
        return tuple(map(_key, value))
    cls, shape = PLAIN_TYPES.get(cls, cls), SHAPES[cls]
    if cls is dict:
        return (dict, frozenset([(_key(k), _key(v)) for k, v in dict.items(value)]))
    if cls is list:
        return (list, *map(_key, list.__iter__(value)))
    if cls is set or cls is frozenset:
        return (set, _items_key(value))
    if hasattr(cls, "_field_values") and is_immutable(value):  # a message is its own key
        return cast(Hashable, value)
    if shape.name == "tuple":  # each NamedTuple class is a different state
        return (tuple, cls.__name__, *map(_key, value))
    if cls in (Counter, defaultdict):  # these handle missing keys differently from a dict
        return (cls, _key(dict(dict.items(value))))
    if isinstance(value, Enum):  # an IntEnum equals its number
        return (cls, value.name or value.value)
    if shape is ATOM:
        return value if cls is bytes else (cls, value)
    if shape.name == "node":
        return cast(Hashable, value.frozen_key())
    if shape.name == "frozenset":
        return (cls, _items_key(value))
    return (_type_key(value), *map(_key, shape.parts(value)))


def _items_key(value: Any) -> Hashable:
    keys = [*map(_key, SHAPES[type(value)].parts(value))]
    distinct = frozenset(keys)  # objects without `__eq__` can be in a set twice
    return distinct if len(distinct) == len(keys) else frozenset(Counter(keys).items())


def _type_key(value: Any) -> Hashable:
    """Return everything that distinguishes a value, apart from its parts."""
    cls = PLAIN_TYPES.get(type(value), type(value))
    if cls is deque:
        return (deque, value.maxlen)
    if cls is FunctionType:
        return cast(Hashable, value.__code__ if "<locals>" in value.__qualname__ else value)
    shape = SHAPES[cls]
    if shape.name == "record":
        return (cls, id(value)) if is_immutable(value) else (cls, *attributes(value))
    if shape.name == "node":
        return (cls.__name__, value.id)
    return (cls, id(value)) if shape.name == "other" and not shape.parts(value) else cls


def _graph_key(root: Any) -> tuple[Hashable, ...]:
    """Return a key that lists each mutable object once, and refers to it by number after that."""
    numbers: dict[int, tuple[int, Any]] = {}
    key: list[Hashable] = []
    pending = [root]
    while pending:
        value = pending.pop()
        if is_immutable(value):
            key.append(_key(value))
        elif id(value) in numbers:
            key.append((_Shared, numbers[id(value)][0]))
        else:
            numbers[id(value)] = len(numbers), value
            contents = [*SHAPES[type(value)].parts(value)]
            key.append((_Shared, _type_key(value), len(contents)))
            pending += contents
    return tuple(key)


def equal(one: Any, other: Any) -> bool:
    """Whether two values are equal and have the same types, including everything they contain.

    Python considers 1, 1.0 and True equal, which would hide a bug in which a client writes one of
    them and reads back another. These three values still collide as keys in a single dict or set.
    Objects are compared by their attributes, whether or not they define `__eq__`.

    >>> 1 == True, equal(1, True), equal({"x": (1, 2)}, {"x": (1, 2.0)})
    (True, False, False)
    """
    if one is other or _is_shallow_copy(one, other):
        return True
    try:
        return _equal(one, other)
    except RecursionError:
        return _graph_key(one) == _graph_key(other)


def _equal(one: Any, other: Any) -> bool:
    if one is other:
        return True
    cls = type(one)
    if cls is not type(other):  # a read-only or tracked container can equal an ordinary one
        if cls in ATOMIC_TYPES or _comparable_type(one) is not _comparable_type(other):
            return False
    elif cls in _SAFE_FOR_BUILTIN_EQ or hasattr(cls, "_field_values"):
        return cast(bool, one == other)  # for a message, this calls `equal_fields`
    elif cls is dict and _is_shallow_copy(one, other):
        return True
    result = _compare_quickly(one, other)
    return _key(one) == _key(other) if result is None else result


def _is_shallow_copy(first: Any, second: Any) -> bool:
    """Whether two built-in containers hold the same objects in the same order."""
    cls = type(first)
    if cls not in _CONTAINERS or cls is not type(second) or len(first) != len(second):
        return False
    return not first or (
        all(map(is_, first, second))
        and (cls is not dict or all(map(is_, first.values(), second.values())))
    )


def _compare_quickly(first: Any, second: Any) -> bool | None:
    """Compare two values of one family without building keys. Return None if that isn't enough."""
    shape = SHAPES[type(first)]
    if shape.name == "dict":
        return len(first) == len(second) and _compare_dicts(first, second)
    if shape.name in ("set", "frozenset"):
        if len(first) != len(second) or (first != second and all_immutable(first)):
            return False
        return all(map(is_, first, second)) or set(map(id, first)) == set(map(id, second)) or None
    if shape.name in ("atom", "node", "other"):
        return None
    if type(first) is not tuple and type(first) is not list:
        if _type_key(first) != _type_key(second):
            return False
        first, second = tuple(shape.parts(first)), tuple(SHAPES[type(second)].parts(second))
    elif type(second) is not type(first):
        second = list.copy(second)
    return len(first) == len(second) and (
        all(map(is_, first, second)) or all(map(_equal, first, second))
    )


def _compare_dicts(first: Any, second: Any) -> bool | None:
    if all(map(is_, first, second)):  # a copy has the same keys in the same order
        items, other_items = dict.values(first), dict.values(second)
        return all(map(is_, items, other_items)) or all(map(_equal, items, other_items))
    if not all_immutable(first):
        return None
    has_items = all(k in second and _equal(v, dict.get(second, k)) for k, v in dict.items(first))
    return has_items and _equal(set(first), set(second))


def _comparable_type(value: Any) -> type:
    cls = PLAIN_TYPES.get(type(value), type(value))
    return set if cls is frozenset else cls


def equal_fields(self: Any, other: object) -> Any:
    """Implement `==` for messages and placeholders: the same class and `equal` fields."""
    if other.__class__ is not self.__class__:
        return NotImplemented
    fields_of = SHAPES[type(self)].parts
    return all(map(equal, fields_of(self), fields_of(other)))


def is_unchanged(value: Any, saved: Any) -> bool:
    """Whether a handler couldn't tell a value from an earlier copy of it.

    This is stricter than `equal`. For example, it notices a new order of a dict's keys, and that
    two equal lists have become one list.
    """
    if value is saved:
        return True
    if type(value) is not set and _is_shallow_copy(value, saved):
        return True  # the most common case: a flat container
    try:
        return _is_unchanged(value, saved, {})
    except RecursionError:  # a set of objects that refer to each other
        return False


def _is_unchanged(value: Any, saved: Any, pairs: dict[int, Any]) -> bool:
    """`pairs` maps the `id` of each mutable object that was compared to its counterpart."""
    if value is saved:
        return True
    cls, saved_cls = type(value), type(saved)
    if (shape := SHAPES[cls]).is_mutable:
        key, saved_key = id(value), id(saved)
        if key in pairs or saved_key in pairs:
            return pairs.get(key) is saved
        pairs[key], pairs[saved_key] = saved, value
    if cls is saved_cls:  # the common cases are written out, because every step compares them
        if cls is list or cls is tuple:
            return len(value) == len(saved) and (
                all(map(is_, value, saved)) or all(map(_is_unchanged, value, saved, repeat(pairs)))
            )
        if cls is dict or cls in PLAIN_RECORDS or cls in PLAIN_FROZEN:
            items, old = (value, saved) if cls is dict else (value.__dict__, saved.__dict__)
            if len(items) != len(old) and cls is dict:
                return False
            if len(items) == len(old) and all(map(is_, items, old)):
                return all(map(is_, items.values(), old.values())) or all(
                    map(_is_unchanged, items.values(), old.values(), repeat(pairs))
                )
    if (PLAIN_TYPES.get(cls, cls) if shape.is_mutable else cls) is not saved_cls:
        return False
    if shape is ATOM:  # 0.0 equals -0.0, and Decimal("1.0") equals Decimal("1.00")
        return value == saved if cls is int or cls is str else _same_atom(value, saved)
    if shape.name in ("set", "frozenset"):
        return len(value) == len(saved) and (
            set(map(id, shape.parts(value))) == set(map(id, saved))
            or _items_key(value) == _items_key(saved)
        )
    if _type_key(value) != _type_key(saved):
        return False
    parts, old_parts = tuple(shape.parts(value)), tuple(shape.parts(saved))
    return len(parts) == len(old_parts) and (
        all(map(is_, parts, old_parts)) or all(map(_is_unchanged, parts, old_parts, repeat(pairs)))
    )


def _same_atom(value: Any, saved: Any) -> bool:
    return _key(value) == _key(saved) and repr(value) == repr(saved)


def sort_key(value: Any) -> tuple[str, Any]:
    """A key for sorting values of mixed types."""
    cls: Any = type(value)
    if isinstance(value, SCALARS[:3]):
        return (cls.__name__, value)
    if cls.__repr__ is object.__repr__ and SHAPES[cls].name == "record":  # it shows an address
        return (cls.__name__, _repr_attributes(value))
    return (cls.__name__, repr(value))


@recursive_repr()
def _repr_attributes(value: Any) -> str:
    return repr([*map(sort_key, attributes(value).values())])


def repr_fields(value: Any) -> str:
    """Implement `repr` for messages and placeholders, as in `RequestVote(term=1)`."""
    contents = ", ".join(f"{f.name}={getattr(value, f.name)!r}" for f in fields(value))
    return f"{type(value).__name__}({contents})"

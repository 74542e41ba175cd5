"""Copy, compare, hash and serialize the values that make up a node's state.

State consists of ints, floats, strings, bytes, booleans, None, enums, tuples, NamedTuples, Messages
and dataclasses, and of dicts, lists and sets of these (rule 2 in `node.py`). Counters and
defaultdicts are treated as dicts, and deques as lists.

Because the set of types is small, a few functions cover the needs of the model checker (`freeze`),
the engines (`copy_value`, `changes`) and the file formats (`encode`, `decode`).
"""

from collections import Counter, defaultdict, deque
from collections.abc import Hashable, Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from contextlib import suppress
from copy import copy
from dataclasses import fields, is_dataclass, make_dataclass
from enum import Enum
from functools import lru_cache, partial, reduce
from operator import is_, or_
from typing import Any, NamedTuple, TypeAlias, cast

from clusterlab.core.errors import BadValue, TraceError
from clusterlab.core.frozen import THAWED, FrozenDict, frozen

JSON: TypeAlias = bool | int | float | str | list["JSON"] | dict[str, "JSON"] | None

Vocabulary: TypeAlias = Mapping[str, type | Sequence[type]]
"""Maps each class name in a record to one or more candidate classes."""

_SCALARS = (int, str, float, bool, type(None))
MUTABLE = (dict, list, set, Counter, defaultdict, deque)
FIXED: set[type] = {*_SCALARS, tuple, frozenset, *THAWED}
"""Immutable types that don't need copying. `copy_value` adds others as it finds them."""
PLAIN: dict[type, type] = dict(THAWED)
"""For each of clusterlab's own subclasses of list, dict and set, the type that it stands for."""
LOG_ITEMS = 64
"""Tuples longer than this are assumed to be logs, which change only at the end."""


_records: dict[type, bool] = {}


def is_record(kind: type) -> bool:
    """Whether a class is a mutable record: a dataclass that is neither frozen nor a Node."""
    found = _records.get(kind)
    if found is None:
        params: Any = getattr(kind, "__dataclass_params__", None)
        found = is_dataclass(kind) and not params.frozen and not hasattr(kind, "frozen_key")
        _records[kind] = found
    return found


def is_named(kind: object) -> bool:
    """Whether `kind` is a NamedTuple or enum class, which `decode` looks up by name."""
    return isinstance(kind, type) and (
        issubclass(kind, Enum) or (issubclass(kind, tuple) and hasattr(kind, "_fields"))
    )


def _parts(record: Any) -> dict[str, Any]:
    return {f.name: getattr(record, f.name) for f in fields(record)}


class _True: ...


class _False: ...


class Splice(NamedTuple):
    """A change to a tuple: keep its first `keep` items, then append `items`.

    Logs are tuples that grow at the end. Rewriting the whole log for every new entry would take
    quadratic time.
    """

    keep: int
    items: tuple[Any, ...]


class Edit(NamedTuple):
    """One change inside a container. `path` has the keys, indexes and field names that lead there.

    The action is "set", "delete", "add" or "discard", or "splice" with the value (keep, items).
    """

    path: tuple[Any, ...]
    action: str
    value: Any


class Patch(NamedTuple):
    """The changes to a field that holds a large list, dict or set. See `tracking.py`."""

    edits: tuple[Edit, ...]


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
    """
    kind = type(value)
    if kind is int or kind is str or value is None:
        return cast(Hashable, value)
    # Use types as tags, because a string tag could collide with a string in the state.
    if kind is bool:
        return _True if value else _False
    if kind is float:
        return (float, value)
    kind = PLAIN.get(kind, kind)
    if kind is dict:
        return (dict, frozenset((freeze(k), freeze(v)) for k, v in value.items()))
    if kind is list:
        return (list, *map(freeze, value))
    if kind is set or kind is frozenset:
        return (set, frozenset(map(freeze, value)))
    if isinstance(value, tuple):
        if kind is not tuple:  # different NamedTuple classes are different states
            return (tuple, kind.__name__, *map(freeze, value))
        return tuple(map(freeze, value))
    if kind in (Counter, defaultdict):  # these handle missing keys differently from a dict
        return (kind, freeze(dict(value)))
    if kind is deque:
        return (deque, value.maxlen, *map(freeze, value))
    if isinstance(value, Enum):  # an IntEnum equals its number
        return (kind, value.name)
    if hasattr(value, "frozen_key"):  # a Node freezes to its fields
        return cast(Hashable, value.frozen_key())
    if is_record(kind):
        return (kind, *map(freeze, _parts(value).values()))
    if not _is_value(value):
        raise BadValue(
            f"{value!r} (a {kind.__name__}) cannot be part of a node's state. Use ints, strings, "
            "tuples, NamedTuples, Messages, or dicts, lists and sets of these. To use your own "
            "class, decorate it with `@dataclass`."
        )
    return cast(Hashable, value)


def _is_value(value: Any) -> bool:
    """Whether an object is hashable and compares by value rather than by identity."""
    identity_hash: Any = object.__hash__
    if (
        type(value).__hash__ is identity_hash
        and getattr(value, "__dict__", None)
        and not callable(value)
    ):
        return False
    try:
        hash(value)
    except TypeError:
        return False
    return True


def equal(one: Any, other: Any) -> bool:
    """Whether two values are equal and have the same types, including everything they contain.

    Python considers 1, 1.0 and True equal, which would hide a bug in which a client writes one of
    them and reads back another. These three values still collide as keys in a single dict or set.

    >>> 1 == True, equal(1, True), equal({"x": (1, 2)}, {"x": (1, 2.0)})
    (True, False, False)
    """
    if one is other:
        return True
    kind = type(one)
    if kind is not type(other):
        if kind in PLAIN or type(other) in PLAIN:
            return equal(_ordinary(one), _ordinary(other))
        sets = isinstance(one, AbstractSet) and isinstance(other, AbstractSet)
        return sets and freeze(one) == freeze(other)
    if kind is Counter or kind is deque:  # `==` ignores zero counts, and a deque's maxlen
        return freeze(one) == freeze(other)
    if one != other:
        return is_record(kind) and freeze(one) == freeze(other)  # dataclass(eq=False) has no `==`
    if kind is int or kind is str or not one:
        return True
    if isinstance(one, dict):  # fast path: a copy has the same objects in the same order
        if all(map(is_, one.values(), other.values())) and all(map(is_, one, other)):
            return True
        if all(map(is_, one, other)):
            return all(map(equal, one.values(), other.values()))
        return freeze(one) == freeze(other)
    if isinstance(one, (tuple, list)):
        return all(map(is_, one, other)) or all(map(equal, one, other))
    if isinstance(one, AbstractSet):
        return set(map(id, one)) == set(map(id, other)) or freeze(one) == freeze(other)
    return not is_record(kind) or freeze(one) == freeze(other)  # Message.__eq__ calls equal


def _ordinary(value: Any) -> Any:
    """Return a shallow copy of a read-only or tracked container that has the built-in type."""
    kind = type(value)
    return THAWED[kind](value) if kind in THAWED else value._untracked() if kind in PLAIN else value


def equal_fields(self: Any, other: object) -> Any:
    """Implement `==` for messages and placeholders: the same class and `equal` fields."""
    if other.__class__ is not self.__class__:
        return NotImplemented
    mine, others = vars(self), vars(other)
    return mine == others and all(map(equal, mine.values(), others.values()))


def like(value: dict[Any, Any], items: dict[Any, Any]) -> dict[Any, Any]:
    """Return a dict that contains `items` and has the same type as `value`, such as Counter."""
    if isinstance(value, defaultdict):
        return defaultdict(value.default_factory, items)
    if type(value) is FrozenDict:
        return FrozenDict(items)
    return Counter(items) if type(value) is Counter else items


def copy_value(value: Any) -> Any:
    """Return a deep copy of a value. Immutable parts are shared rather than copied."""
    kind = type(value)
    if kind is dict:
        return {k: v if type(v) in FIXED else copy_value(v) for k, v in value.items()}
    if kind is list:
        return [v if type(v) in FIXED else copy_value(v) for v in value]
    if kind is set:
        return set(value)
    if kind in PLAIN and kind not in THAWED:
        return copy_value(value._untracked())
    if kind is deque:
        return deque(map(copy_value, value), value.maxlen)
    if kind in MUTABLE:
        return like(value, copy_value(dict(value)))
    if is_record(kind):
        new = copy(value)
        for name, part in _parts(value).items():
            setattr(new, name, copy_value(part))
        return new
    FIXED.add(kind)
    return value


def change(old: Any, new: Any) -> Any:
    """Return the change from `old` to `new`.

    If both are tuples, the change is a Splice. Otherwise, it is the new value.

    A NamedTuple is treated as a single value and is never spliced.
    """
    if type(old) is not tuple or type(new) is not tuple:
        return copy_value(new)
    keep = len(old)
    if new[:keep] != old:
        keep = next(
            (i for i, (a, b) in enumerate(zip(old, new, strict=False)) if a != b),
            min(len(old), len(new)),
        )
    if keep <= LOG_ITEMS:
        keep = next((i for i in range(keep) if not equal(old[i], new[i])), keep)
    else:  # compare the end of the log, back to the first item that is the same object
        at = keep
        while at and old[at - 1] is not new[at - 1]:
            at -= 1
            if not equal(old[at], new[at]):
                keep = at
    return Splice(keep, new[keep:])


def remember(fields: Mapping[str, Any], names: Iterable[str]) -> list[tuple[str, Any, Any]]:
    """Take a snapshot of fields for a later call to `changes`.

    Each field is stored as (name, value, copy). Only mutable values are copied.
    """
    return [
        (name, value := fields[name], None if type(value) in FIXED else copy_value(value))
        for name in names
    ]


def changes(before: Iterable[tuple[str, Any, Any]], fields: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields that changed since `remember`, each as its new value or a Splice."""
    changed: dict[str, Any] = {}
    for name, old, copied in before:
        new = fields[name]
        if copied is not None:
            if not equal(new, copied):
                changed[name] = copy_value(new)
        elif new is old:
            continue
        elif type(old) is tuple and type(new) is tuple:
            splice = change(old, new)  # compare only once, because logs are long
            if splice.items or splice.keep < len(old):
                changed[name] = splice
        elif not equal(new, old):
            changed[name] = change(old, new)
    return changed


def apply_change(old: Any, written: Any) -> Any:
    """Apply a saved change to `old`, and return the new value."""
    if type(written) is Splice:
        return old[: written.keep] + written.items
    if type(written) is Patch:
        with suppress(LookupError, AttributeError, TypeError):  # `old` may be from another program
            return apply_patch(old, written, in_place=False)
        return old
    return copy_value(written)


def apply_patch(value: Any, patch: Patch, *, in_place: bool = True) -> Any:
    """Apply a patch to a value, and return the result.

    A value that is damaged or unknown, and therefore not a container, is returned unchanged.
    """
    if type(value) not in MUTABLE and not (is_dataclass(value) and fields(value)):
        return value
    value = value if in_place else copy(value)
    for path, action, new in patch.edits:
        target: Any = value
        for key in path[:-1] if action in ("set", "delete") else path:
            inner = target[key] if isinstance(target, dict | list) else getattr(target, key)
            if not in_place:
                _assign(target, key, inner := copy(inner))
            target = inner
        if action == "set":
            _assign(target, path[-1], copy_value(new))
        elif action == "delete":
            target.pop(path[-1], None)
        elif action == "splice":
            target[new[0] :] = copy_value(new[1])
        elif action == "add":
            target.add(new)
        else:
            target.discard(new)
    return value


def _assign(target: Any, key: Any, value: Any) -> None:
    if isinstance(target, dict | list):
        target[key] = value
    else:
        object.__setattr__(target, key, value)  # a placeholder for a dataclass is frozen


# --- JSON ------------------------------------------------------------------------------------
# Scalars are unchanged, tuples become arrays, and other values become objects with a "$" type tag.


def encode(value: Any) -> JSON:
    """Encode a value as JSON data. `decode` is the inverse.

    >>> encode((1, {"x": 2}))
    [1, {'$': 'dict', 'items': [['x', 2]]}]
    """
    kind = type(value)
    if kind in _SCALARS:
        return cast(JSON, value)
    if kind is tuple:
        return [encode(v) for v in value]
    if kind in PLAIN:
        plain = cast("dict[str, JSON]", encode(_ordinary(value)))
        return plain | {"frozen": True} if kind in THAWED else plain
    if kind is dict:
        return {"$": "dict", "items": [[encode(k), encode(v)] for k, v in value.items()]}
    if kind is Counter:
        return {"$": "Counter", "items": encode(dict(value))}
    if kind is defaultdict:
        missing = value.default_factory() if value.default_factory else None
        return {"$": "defaultdict", "missing": encode(missing), "items": encode(dict(value))}
    if kind is list:
        return {"$": "list", "items": [encode(v) for v in value]}
    if kind is deque:
        return {"$": "deque", "items": [encode(v) for v in value], "maxlen": value.maxlen}
    if kind is set or kind is frozenset:
        # Sort the items so that the encoding doesn't depend on PYTHONHASHSEED.
        return {"$": "set", "items": [encode(v) for v in sorted(value, key=sort_key)]}
    if kind is bytes:
        return {"$": "bytes", "hex": value.hex()}
    if isinstance(value, Enum):
        return {"$": kind.__name__, "member": value.name or value.value}
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        named = {name: encode(v) for name, v in zip(value._fields, value, strict=True)}
        return {"$": kind.__name__, **named}
    if hasattr(kind, "__dataclass_fields__"):
        named = {f.name: encode(getattr(value, f.name)) for f in fields(value)}
        return {"$": kind.__name__, **named}
    raise BadValue(
        f"{value!r} (a {kind.__name__}) cannot be written to a trace. Use ints, strings, tuples, "
        "NamedTuples, Messages, or dicts, lists and sets of these."
    )


def decode(data: JSON, vocabulary: Vocabulary) -> Any:
    """Decode a value that `encode` produced, looking up classes by name in `vocabulary`.

    If no known class has the recorded fields, a placeholder class with the same name and fields is
    used. This lets you view a trace without importing the protocol that produced it.

    Raises:
        TraceError: The data is malformed or doesn't fit its class.
    """
    if isinstance(data, list):
        return tuple(decode(v, vocabulary) for v in data)
    if not isinstance(data, dict):
        return data
    try:
        name = cast(str, data["$"])
        if name in ("dict", "list", "set"):
            items = [decode(v, vocabulary) for v in cast(list[JSON], data["items"])]
            value = dict(items) if name == "dict" else items if name == "list" else set(items)
            return frozen(value) if data.get("frozen") else value
        named = {k: decode(v, vocabulary) for k, v in data.items() if k != "$"}
        if name == "bytes" and named.keys() == {"hex"}:
            return bytes.fromhex(named["hex"])
        if name == "Counter" and type(named.get("items")) is dict:
            return Counter(named["items"])
        if name == "deque":
            return deque(named["items"], named["maxlen"])
        if name == "defaultdict":
            return defaultdict(partial(copy_value, named["missing"]), named["items"])
        known = vocabulary.get(name, ())
        candidates = (known,) if isinstance(known, type) else known
        fitting = (kind for kind in candidates if _field_names(kind) == named.keys())
        kind = next(fitting, None) or stand_in(name, tuple(named))
        return _member(kind, **named) if issubclass(kind, Enum) else kind(**named)
    except (KeyError, TypeError, ValueError) as error:
        raise TraceError(
            f"Cannot decode {str(data)[:80]} ({error}). Either the class's fields have changed or "
            "the record is damaged. Record the run again."
        ) from error


def _member(kind: type[Enum], member: str | int) -> Any:
    """Look up an enum member by name. Flags can also be combined (`READ|WRITE`) or be 0."""
    if type(member) is int:
        return kind(member)
    return reduce(or_, (kind[name] for name in str(member).split("|")))


def _field_names(kind: type) -> AbstractSet[str]:
    """Return the field names that `encode` writes for a NamedTuple, dataclass or enum."""
    if issubclass(kind, Enum):
        return {"member"}
    if issubclass(kind, tuple):
        return set(getattr(kind, "_fields", ()))
    return cast(dict[str, Any], getattr(kind, "__dataclass_fields__", {})).keys()


@lru_cache(maxsize=1024)
def stand_in(name: str, field_names: tuple[str, ...]) -> type:
    """Create a frozen placeholder class for a recorded value whose real class is unknown."""
    return make_dataclass(
        name,
        field_names,
        frozen=True,
        repr=False,
        namespace={"__repr__": show, "__eq__": equal_fields},
    )


def sort_key(value: Any) -> tuple[str, Any]:
    """A key for sorting values of mixed types."""
    return (type(value).__name__, value if isinstance(value, _SCALARS[:3]) else repr(value))


def show(value: Any) -> str:
    """Implement `repr` for messages and placeholders, as in `RequestVote(term=1)`."""
    inside = ", ".join(f"{f.name}={getattr(value, f.name)!r}" for f in fields(value))
    return f"{type(value).__name__}({inside})"

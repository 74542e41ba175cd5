"""Which values exist, what they contain, and which of them can change.

Each type has a `Shape`, which takes a value apart and puts it together again. The other modules of
this package are written in terms of shapes, with shortcuts for the built-in containers.

| shape | types | parts |
|---|---|---|
| atom | numbers, strings, enums, dates, classes, ... | none |
| tuple, frozenset | these, NamedTuples, and read-only lists and sets | the items |
| frozen | messages and frozen dataclasses | the fields |
| list, set, dict | these, deques, Counters and defaultdicts | the items, or keys and values |
| record | other dataclasses, and ordinary classes | the attributes |
| function, cell | functions | the variables that they capture |
| node | a node in another node's state | its state |
| other | any other object | whatever `pickle` would save |

An object that `pickle` can't save, such as a generator, a lock or an open file, is not a value.
"""

import sys
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cache, cached_property
from graphlib import CycleError, TopologicalSorter
from itertools import chain
from types import (
    BuiltinFunctionType,
    CellType,
    CodeType,
    FunctionType,
    MemberDescriptorType,
    MethodType,
    ModuleType,
)
from typing import Any, NamedTuple

from clusterlab.core.errors import BadValue
from clusterlab.core.values.objects import is_stdlib_class, reconstruct, reduced, set_attributes

SCALARS = (int, str, float, bool, type(None))
MUTABLE_TYPES = (dict, list, set, Counter, defaultdict, deque)
ATOMIC_TYPES: set[type] = {*SCALARS, bytes}
"""The atomic types, whose values never need copying. Others are added as they are found."""
ASSIGNABLE_TYPES: set[type] = set()
"""The types whose values a field takes as they are. They are added as they are found."""
PLAIN_TYPES: dict[type, type] = {}
"""For each of clusterlab's own subclasses of list, dict and set, the type that it stands for."""
PLAIN_RECORDS: dict[type, tuple[str, ...]] = {}
"""The field names of the mutable dataclasses without slots. They are added as they are found."""
PLAIN_FROZEN: set[type] = set()
"""The frozen dataclasses without slots."""

LIBRARY_ATOMS = frozenset((
    "builtins.complex", "builtins.range", "datetime.date", "datetime.datetime", "datetime.time",
    "datetime.timedelta", "datetime.timezone", "decimal.Decimal", "fractions.Fraction",
    "ipaddress.IPv4Address", "ipaddress.IPv6Address", "pathlib.PosixPath", "pathlib.PurePosixPath",
    "re.Pattern", "uuid.UUID", "zoneinfo.ZoneInfo",
))  # fmt: skip
"""Immutable types of the standard library. Listing them by name avoids importing them."""

_ATOMS = (*SCALARS, bytes, Enum, type, ModuleType, CodeType, type(...))
_IMMUTABLE_TYPE = 1 << 8  # the bit in `type.__flags__` that classes written in C have
_HEAP_TYPE = 1 << 9


class Shape(NamedTuple):
    """How to take the values of one type apart, and how to put them together again."""

    name: str
    is_mutable: bool
    """Whether a value itself can change. An immutable value can still have mutable parts."""
    parts: Callable[[Any], Iterable[Any]]
    rebuild: Callable[[Any, Iterable[Any]], Any]
    """Given a value and new parts, returns a similar value that has those parts."""


def parts(value: Any) -> Iterable[Any]:
    """Return the values that a value directly contains.

    Raises:
        BadValue: The object is not a value.
    """
    return SHAPES[type(value)].parts(value)


def rebuild(value: Any, convert: Callable[[Any], Any]) -> Any:
    """Return a value like the given one, in which each part is replaced by `convert(part)`.

    >>> rebuild({"a": 1}, repr)
    {"'a'": '1'}
    """
    shape = SHAPES[type(value)]
    return shape.rebuild(value, map(convert, shape.parts(value)))


def field_error(node: Any, name: str, error: BadValue) -> BadValue:
    """Add the node and the field to the error about an unsupported value."""
    return BadValue(f"{node} can't keep the value of self.{name}. {error}")


# --- kinds of classes ---


@cache
def is_record(kind: type) -> bool:
    """Whether a class is a mutable record: a dataclass that is neither frozen nor a Node."""
    options: Any = getattr(kind, "__dataclass_params__", None)
    return is_dataclass(kind) and not options.frozen and not hasattr(kind, "frozen_key")


def is_named_tuple_or_enum(kind: object) -> bool:
    """Whether `kind` is a NamedTuple or enum class, which `decode` looks up by name."""
    return isinstance(kind, type) and (
        issubclass(kind, Enum) or (issubclass(kind, tuple) and hasattr(kind, "_fields"))
    )


def library_name(cls: Any) -> str:
    """Return the name under which a library offers a class, such as `pathlib.PosixPath`."""
    return f"{str(cls.__module__).partition('.')[0].lstrip('_')}.{cls.__qualname__}"


def _consists_of_attributes(cls: Any) -> bool:
    """Whether a class is written in Python, and leaves pickling to `object`."""
    is_python = all(
        base.__flags__ & (_HEAP_TYPE | _IMMUTABLE_TYPE) == _HEAP_TYPE for base in cls.__mro__[:-1]
    )
    hooks = ("__reduce__", "__reduce_ex__", "__getstate__")
    is_default = all(getattr(cls, name) is getattr(object, name) for name in hooks)
    return is_python and (is_dataclass(cls) or (is_default and not is_stdlib_class(cls)))


def _shape_of(cls: Any) -> Shape:
    if cls is object or issubclass(cls, _ATOMS) or library_name(cls) in LIBRARY_ATOMS:
        ATOMIC_TYPES.add(cls)
        return ATOM
    if issubclass(cls, tuple):
        return SHAPES[tuple]
    if issubclass(cls, frozenset):
        return SHAPES[frozenset]
    if hasattr(cls, "frozen_key") and not hasattr(cls, "_node_class"):  # not a component's proxy
        return _NODE
    if hasattr(cls, "_field_values"):
        return Shape("frozen", False, cls._field_values, _with_fields)
    if not _consists_of_attributes(cls):
        return _OTHER
    options = getattr(cls, "__dataclass_params__", None)
    if options and not options.frozen and not hasattr(cls, "__slots__"):
        PLAIN_RECORDS[cls] = _declared_attributes(cls)
    elif options and not hasattr(cls, "__slots__"):
        PLAIN_FROZEN.add(cls)
    return _FROZEN if options and options.frozen else _RECORD


# --- attributes ---


@cache
def _declared_attributes(cls: Any) -> tuple[str, ...]:
    """Return the names of a class's dataclass fields and slots."""
    has_fields = is_dataclass(cls) and not hasattr(cls, "frozen_key")
    field_names = [field.name for field in fields(cls)] if has_fields else []
    slots = (
        name
        for base in reversed(cls.__mro__)
        for name, member in vars(base).items()
        if type(member) is MemberDescriptorType
    )
    return tuple(dict.fromkeys((*field_names, *slots)))


def attributes(value: Any) -> dict[str, Any]:
    """Return the attributes of a record, a frozen dataclass or a message. Don't modify them."""
    cls: Any = type(value)
    shape = SHAPES[cls]
    if shape.rebuild is _with_fields:
        return dict(zip(value._field_names, value._field_values(value), strict=True))
    declared, instance_attributes = _declared_attributes(cls), getattr(value, "__dict__", {})
    if tuple(instance_attributes) == declared:
        return instance_attributes
    if shape is _FROZEN:  # filling a cache doesn't change the value
        instance_attributes = {
            k: v
            for k, v in instance_attributes.items()
            if type(getattr(cls, k, None)) is not cached_property
        }
    return {
        name: getattr(value, name) for name in declared if hasattr(value, name)
    } | instance_attributes


def _with_attributes(value: Any, new: Iterable[Any]) -> Any:
    return set_attributes(object.__new__(type(value)), zip(attributes(value), new, strict=True))


def _with_fields(message: Any, new: Iterable[Any]) -> Any:
    result = object.__new__(type(message))
    vars(result).update(vars(message))  # `__post_init__` may have added attributes
    vars(result).pop("_has_mutable_parts", None)
    return set_attributes(result, zip(message._field_names, new, strict=True))


_declared_constants: dict[int, tuple[Any, str, str]] = {}
_constant_names: dict[type, tuple[int, list[tuple[Any, str]]]] = {}
CHANGEABLE_CONSTANTS: dict[tuple[str, str], Any] = {}
"""The constants in use whose attributes a handler could assign, by module and name."""


def declare_constant(value: Any, module: str, name: str) -> None:
    """Record that an object is a constant of a module that this process hasn't imported."""
    _declared_constants[id(value)] = value, module, name


def constant_name(value: Any) -> tuple[str, str] | None:
    """Return the module and the name of an object that is a constant, like `NO_VOTE = Marker()`.

    Programs test for such an object with `is`, so it must never be copied. A constant is a frozen
    dataclass or an object without `__eq__`. It has nothing mutable inside, and its class or its
    class's module gives it an uppercase name.
    """
    cls: Any = type(value)
    shape = SHAPES[cls]
    location = _declared_constants[id(value)][1:] if id(value) in _declared_constants else None
    has_identity = shape is _RECORD and cls.__eq__ is object.__eq__ and not is_dataclass(cls)
    if location is None and (has_identity or shape is _FROZEN):
        location = _uppercase_name(value)
        if location and not all(map(_has_no_mutable_part, shape.parts(value))):
            return None
    if location and shape is _RECORD:
        CHANGEABLE_CONSTANTS[location] = value
    return location


def _has_no_mutable_part(value: Any) -> bool:
    return not SHAPES[type(value)].is_mutable and is_immutable(value)


def _uppercase_name(value: Any) -> tuple[str, str] | None:
    cls = type(value)
    if cls.__module__.startswith("clusterlab."):
        return None
    scopes = vars(cls), getattr(sys.modules.get(cls.__module__), "__dict__", {})
    size = sum(map(len, scopes))
    if _constant_names.get(cls, (None,))[0] != size:
        names = ((scope, name) for scope in scopes for name in list(scope) if name.isupper())
        _constant_names[cls] = (
            size,
            [(namespace, name) for namespace, name in names if type(namespace[name]) is cls],
        )
    for scope, name in _constant_names[cls][1]:
        if scope.get(name) is value:
            return cls.__module__, name if scope is scopes[1] else f"{cls.__qualname__}.{name}"
    return None


# --- containers ---


def dict_like(value: dict[Any, Any], items: dict[Any, Any]) -> dict[Any, Any]:
    """Return a dict that contains `items` and has the same type as `value`, such as Counter."""
    if isinstance(value, defaultdict):
        return defaultdict(value.default_factory, items)
    if type(value) is Counter or not SHAPES[type(value)].is_mutable:
        return type(value)(items)
    return items


def _keys_and_values(value: Any) -> Iterable[Any]:
    return chain.from_iterable(dict.items(value))


def _with_items(value: Any, new: Iterable[Any]) -> Any:
    pairs = iter(new)
    return dict_like(value, dict(zip(pairs, pairs, strict=True)))


# --- functions ---


def _captured_values(function: Any) -> Iterable[Any]:
    """Return the variables and defaults of a nested function. Other functions are constants."""
    if "<locals>" not in function.__qualname__:
        return ()
    return (*(function.__closure__ or ()), *(function.__defaults__ or ()))


def _with_captured(function: Any, new: Iterable[Any]) -> Any:
    captured, count = tuple(new), len(function.__closure__ or ())
    if not captured:
        return function
    cells, defaults = captured[:count], captured[count:] or None
    result = FunctionType(function.__code__, function.__globals__, None, defaults, cells)
    result.__kwdefaults__, result.__qualname__ = function.__kwdefaults__, function.__qualname__
    return result


def _cell_contents(cell: CellType) -> Iterable[Any]:
    with suppress(ValueError):  # the variable isn't assigned yet
        return (cell.cell_contents,)
    return ()


# --- nodes and other objects ---


def _state_names(node: Any) -> tuple[str, ...]:
    names: tuple[str, ...] = node._durable + node._volatile
    return (*names, "_held_timers") if node._held_timers else names


def _with_state(node: Any, new: Iterable[Any]) -> Any:
    result = object.__new__(type(node))
    vars(result).update(vars(node))
    vars(result).update(zip(_state_names(node), new, strict=True))
    return result


def _with_reduced(value: Any, new: Iterable[Any]) -> Any:
    recipe = tuple(new)
    return reconstruct(*recipe) if recipe else value


class _Shapes(dict[type, Shape]):
    def __missing__(self, cls: type) -> Shape:
        shape = self[cls] = _shape_of(cls)
        return shape


ATOM = Shape("atom", False, lambda _: (), lambda value, _: value)
_FROZEN = Shape("frozen", False, lambda value: attributes(value).values(), _with_attributes)
_RECORD = _FROZEN._replace(name="record", is_mutable=True)
_DICT = Shape("dict", True, _keys_and_values, _with_items)
_NODE = Shape("node", True, lambda n: map(vars(n).get, _state_names(n)), _with_state)
_OTHER = Shape("other", True, reduced, _with_reduced)

SHAPES = _Shapes(
    {
        tuple: Shape("tuple", False, tuple.__iter__, lambda t, new: tuple.__new__(type(t), new)),
        frozenset: Shape(
            "frozenset", False, frozenset.__iter__, lambda s, new: frozenset.__new__(type(s), new)
        ),
        list: Shape("list", True, list.__iter__, lambda _, new: list(new)),
        deque: Shape("list", True, iter, lambda queue, new: deque(new, queue.maxlen)),
        set: Shape("set", True, set.__iter__, lambda _, new: set(new)),
        dict: _DICT,
        Counter: _DICT,
        defaultdict: _DICT,
        OrderedDict: Shape(
            "other",
            True,
            lambda ordered: chain.from_iterable(ordered.items()),
            lambda _, new: OrderedDict(_with_items({}, new)),
        ),
        FunctionType: Shape("function", False, _captured_values, _with_captured),
        CellType: Shape("cell", True, _cell_contents, lambda _, new: CellType(*new)),
        MethodType: Shape(
            "function", False, lambda m: (m.__func__, m.__self__), lambda _, new: MethodType(*new)
        ),
    }
)
"""The shape of every type. A new type is classified when it is first looked up."""


def register_container(cls: type, plain: type) -> None:
    """Declare that a subclass of list, dict or set is to be treated as the ordinary type."""
    PLAIN_TYPES[cls], SHAPES[cls] = plain, SHAPES[plain]


# --- immutability ---

KNOWN_IMMUTABLE: dict[int, Any] = {}
"""Values that `is_immutable` has accepted, by `id`. It is a cache, and may be emptied at any time.

Without it, every copy of a node would have to look inside every entry of its log.
"""
_KNOWN_MAX = 20_000
_cached_logs: dict[int, Any] = {}  # the long tuples in the cache, which stay when it is emptied
_log_holders: dict[int, int] = {}  # how often each of them was added, since replicas share logs
_LONG_LOG_THRESHOLD, _LOGS_MAX = 64, 128


def is_immutable(value: Any) -> bool:
    """Whether neither a value nor anything inside it can change.

    >>> is_immutable((1, ("a", None))), is_immutable((1, {"done": False}))
    (True, False)
    """
    if type(value) in ATOMIC_TYPES or id(value) in KNOWN_IMMUTABLE:
        return True
    if not _is_deeply_immutable(value):
        return False
    cache_immutable(value)
    return True


def all_immutable(values: Iterable[Any]) -> bool:
    """Whether every one of the values is immutable."""
    for value in values:  # this is three times as fast as `all` with a generator
        if type(value) not in ATOMIC_TYPES and id(value) not in KNOWN_IMMUTABLE:
            if not _is_deeply_immutable(value):
                return False
            cache_immutable(value)
    return True


def _is_deeply_immutable(value: Any) -> bool:
    """Look inside a value. Of its parts, only the items of tuples are worth remembering."""
    if type(value) is tuple:
        if not all_immutable(value):
            return False
        if len(value) > _LONG_LOG_THRESHOLD:
            cache_immutable(value)
        return True
    shape = SHAPES[type(value)]
    if shape.is_mutable:
        if type(value) is BuiltinFunctionType:
            return not reduced(value)
        may_be_constant = shape is _RECORD and type(value) not in PLAIN_RECORDS
        return may_be_constant and constant_name(value) is not None
    for part in shape.parts(value):
        if (
            type(part) not in ATOMIC_TYPES
            and id(part) not in KNOWN_IMMUTABLE
            and not _is_deeply_immutable(part)
        ):
            return False
    return True


def has_immutable_parts(message: Any) -> bool:
    """Like `is_immutable`, but faster, since it remembers only the messages that are sent often."""
    if message.is_sent_repeatedly:
        return id(message) in KNOWN_IMMUTABLE or is_immutable(message)
    for name in message._field_names:
        part = getattr(message, name)
        if (
            type(part) not in ATOMIC_TYPES
            and id(part) not in KNOWN_IMMUTABLE
            and not _is_deeply_immutable(part)
        ):
            return False
    return True


def cache_immutable(value: Any, replaces: Any = None) -> None:
    """Add a value to KNOWN_IMMUTABLE, and remove the earlier version of it, if there is one."""
    if len(KNOWN_IMMUTABLE) >= _KNOWN_MAX:
        clear_immutable_cache()
    if holders := _log_holders.get(id(replaces)):
        _log_holders[id(replaces)] = holders - 1
        if holders == 1:
            _forget_log(id(replaces))
    KNOWN_IMMUTABLE[id(value)] = value
    if type(value) is tuple and len(value) > _LONG_LOG_THRESHOLD:
        _cached_logs[id(value)] = value
        _log_holders[id(value)] = _log_holders.get(id(value), 0) + 1
        if len(_cached_logs) > _LOGS_MAX:
            _forget_log([*_cached_logs][0])  # noqa: RUF015 - an iterator isn't safe with threads


def _forget_log(key: int) -> None:
    for table in (_log_holders, _cached_logs, KNOWN_IMMUTABLE):
        table.pop(key, None)


def cache_items(items: tuple[Any, ...]) -> None:
    """Add the items of an immutable tuple to KNOWN_IMMUTABLE."""
    KNOWN_IMMUTABLE.update(zip(map(id, items), items, strict=False))


def clear_immutable_cache() -> None:
    """Empty KNOWN_IMMUTABLE, except for the logs, which would take long to inspect again."""
    KNOWN_IMMUTABLE.clear()
    KNOWN_IMMUTABLE.update(_cached_logs)


def mutable_parts(value: Any) -> list[Any]:
    """Return the parts of a value that can change, or that contain something that can."""
    if isinstance(value, dict) and SHAPES[type(value)].name == "dict":
        groups: tuple[Any, ...] = (dict.keys(value), dict.values(value))
    else:
        groups = (tuple(parts(value)),)
    return [
        part
        for group in groups
        if not ATOMIC_TYPES.issuperset(map(type, group))  # the common case needs no loop in Python
        for part in group
        if type(part) not in ATOMIC_TYPES
        and id(part) not in KNOWN_IMMUTABLE
        and not is_immutable(part)
    ]


def find_shared(
    root: Any, parts_of: Callable[[Any], Iterable[Any]] = mutable_parts
) -> tuple[set[int], list[Any]]:
    """Find the mutable objects that `root` refers to more than once, directly or indirectly.

    Args:
        root: The value to search.
        parts_of: Returns the parts of a value that should be searched.

    Returns:
        The `id` of each such object, and all the objects that were searched.
    """
    seen, shared, pending = {id(root): root}, set(), [root]
    while pending:
        for part in parts_of(pending.pop()):
            if id(part) in seen:
                shared.add(id(part))
            else:
                seen[id(part)] = part
                pending.append(part)
    return shared, list(seen.values())


def has_shared_parts(value: Any) -> bool:
    """Whether a value refers to a mutable object twice, or contains itself."""
    return bool(find_shared(value)[0])


def contains_itself(value: Any) -> bool:
    """Whether a value, or any of its parts, leads back to itself."""
    found: list[Any] = [value]  # keeps temporary parts alive, so that their `id` stays unique
    references: dict[int, list[int]] = {}
    for item in found:
        if id(item) not in references:
            inner = mutable_parts(item)
            references[id(item)] = [*map(id, inner)]
            found += inner
    try:
        TopologicalSorter(references).prepare()
    except CycleError:
        return True
    return False

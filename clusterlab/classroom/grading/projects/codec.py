"""Converts a project's messages and fields to JSON data and back.

Unlike `core.values.encode`, this sends an immutable value only once. Both ends of a connection
number such values in the same order, and later send just the number. Delivering a message
therefore costs the same whatever its size. Classes are sent as descriptions, never as code.

| value | encoding |
|---|---|
| None, a bool, a number or a string | itself |
| an immutable value or a class that was sent before | `[number]` |
| a container, or bytes | `[its type's name, *items]` |
| a NamedTuple, a dataclass or an enum member | `["object", its class, *fields]` |
| a class | `["class", *ClassInfo]` |
| any other value | `["encoded", text]`, which only the student's process decodes |
"""

import dataclasses
import json
from collections import Counter, OrderedDict, defaultdict, deque, namedtuple
from collections.abc import Callable, Iterator
from enum import Enum, Flag
from functools import cache, partial
from itertools import chain
from types import FunctionType
from typing import Any, NamedTuple

from clusterlab.core.errors import BadValue
from clusterlab.core.message import Message, Timer
from clusterlab.core.values import (
    PLAIN_TYPES,
    copy_value,
    decode,
    encode,
    is_immutable,
    is_named_tuple_or_enum,
    is_record,
)
from clusterlab.core.values.classes import TraceClasses
from clusterlab.core.values.encoding import Encoded, Origins, create
from clusterlab.core.values.frozen import THAWED_TYPES, FrozenDict, FrozenList, FrozenSet
from clusterlab.core.values.shapes import SHAPES, attributes, constant_name

SCALARS = frozenset((type(None), bool, int, float, str))
NAMES_MAX = 2_000
"""The maximum total length of the names in one class, in characters."""

_COLLECTIONS = {
    kind.__name__: kind for kind in (tuple, list, set, frozenset, FrozenList, FrozenSet)
}
_MAPPINGS: dict[str, Any] = {
    kind.__name__: kind for kind in (dict, Counter, OrderedDict, FrozenDict)
}
_IMMUTABLE = frozenset((tuple, frozenset, *THAWED_TYPES))
_ENUM_BASES: dict[str, tuple[Any, Any]] = {
    "enum": (Enum, None),
    "int enum": (Enum, int),
    "str enum": (Enum, str),
    "flag": (Flag, None),
}


class ProposeCall(Message):
    """The message with which the judge makes a replica call its own `propose`."""

    command: str


class ClassInfo(NamedTuple):
    """A description of a class whose instances can be sent."""

    module: str
    name: str
    """The qualified name."""
    kind: str
    """ "timer", "message", "tuple", "frozen", "record", or a key of `_ENUM_BASES`."""
    fields: tuple[str, ...]
    """The names of the fields, or of an enum's members."""
    values: tuple[int | str, ...] = ()
    """The values of an enum's members, or their positions if they aren't numbers or strings."""


@cache
def describe(cls: Any) -> ClassInfo:
    """Describe a NamedTuple, a dataclass or an enum."""
    names = cls.__module__, cls.__qualname__
    if issubclass(cls, Enum):
        kinds = (("flag", Flag), ("int enum", int), ("str enum", str), ("enum", Enum))
        kind = next(kind for kind, base in kinds if issubclass(cls, base))
        members = {name: one.value for name, one in cls.__members__.items() if one.name == name}
        values = range(len(members)) if kind == "enum" else members.values()
        return ClassInfo(*names, kind, tuple(members), tuple(values))
    if is_named_tuple_or_enum(cls):
        return ClassInfo(*names, "tuple", cls._fields)
    kind = "record" if is_record(cls) else "frozen"
    if issubclass(cls, Message):
        kind = "timer" if issubclass(cls, Timer) else "message"
    return ClassInfo(*names, kind, tuple(field.name for field in dataclasses.fields(cls)))


def _can_describe(cls: type) -> bool:
    return is_named_tuple_or_enum(cls) or hasattr(cls, "__dataclass_fields__")


def _has_only_fields(value: Any) -> bool:
    """Whether the description of a value's class covers everything that the value holds."""
    cls: Any = type(value)
    shape = SHAPES[cls].name
    if shape not in ("frozen", "record") or isinstance(value, Message):
        return shape != "other"
    return not constant_name(value) and tuple(attributes(value)) == describe(cls).fields


def _subclasses(cls: type) -> Iterator[type]:
    direct: list[type] = type.__subclasses__(cls)
    for subclass in direct:
        yield subclass
        yield from _subclasses(subclass)


def loaded_class(info: ClassInfo) -> type:
    """Return the newest class in this process that fits a description.

    Raises:
        LookupError: There is no such class.
    """
    named = [cls for cls in _subclasses(object) if cls.__qualname__ == info.name]
    return [cls for cls in named if _can_describe(cls) and describe(cls) == info][-1]


def placeholder(info: ClassInfo) -> type:
    """Create a class that has the described fields, and none of the original's methods.

    Raises:
        ValueError: The description is invalid. It may come from a student's process.
    """
    name, fields = info.name.rpartition(".")[2], info.fields
    is_valid = all(text.isidentifier() and not text.startswith("__") for text in fields)
    if not is_valid or len(repr(info)) > NAMES_MAX:
        raise ValueError(f"invalid class {name[:80]}")
    cls: Any
    if info.kind in _ENUM_BASES:
        base, mixin = _ENUM_BASES[info.kind]
        cls = base(name, dict(zip(fields, info.values, strict=True)), type=mixin)
    elif info.kind == "tuple":
        make_tuple: Any = namedtuple  # noqa: PYI024 - the fields have no types
        cls = make_tuple(name, fields)
    elif info.kind in ("frozen", "record"):
        cls = dataclasses.make_dataclass(name, fields, frozen=info.kind == "frozen", order=True)
    else:
        parent = {"timer": Timer, "message": Message}[info.kind]
        cls = type(name, (parent,), {"__annotations__": dict.fromkeys(fields, int)})
    cls.__module__, cls.__qualname__ = info.module, info.name
    return cls  # type: ignore[no-any-return]


class Codec:
    """One end of a connection. Each end must decode everything that the other encodes, in order.

    Args:
        find_class: Returns the class to use for a description from the other end.
        classes: The classes for decoding `Encoded` values. The judge has none.
    """

    def __init__(
        self, find_class: Callable[[ClassInfo], type], classes: TraceClasses | None = None
    ) -> None:
        self._classes = classes
        self._find_class = find_class
        self._values: list[Any] = []
        self._numbers: dict[int, list[int]] = {}  # by `id`, which is stable while a value is listed

    def __len__(self) -> int:
        return len(self._values)

    def _remember(self, value: Any) -> None:
        if is_immutable(value):  # a tuple that holds a list has to be sent every time
            self._numbers[id(value)] = [len(self._values)]
        self._values.append(value)

    def encode(self, value: Any) -> Any:
        """Return a value as JSON data.

        Raises:
            BadValue: The value has a type that nodes can't store or send.
        """
        kind = type(value)
        if kind in SCALARS:
            return value
        if kind is list:
            return ["list", *self._encode_all(value)]
        if known := self._numbers.get(id(value)):
            return known
        name = kind.__name__
        if _COLLECTIONS.get(name) is kind:
            data = [name, *self._encode_all(value)]
        elif _MAPPINGS.get(name) is kind:
            data = [name, *self._encode_all(chain.from_iterable(value.items()))]
        elif kind is not Encoded and _can_describe(kind) and _has_only_fields(value):
            return self._encode_object(value)
        else:
            return self._encode_rare(value)
        if kind in _IMMUTABLE:
            self._remember(value)
        return data

    def _encode_all(self, values: Any) -> list[Any]:
        return [value if type(value) in SCALARS else self.encode(value) for value in values]

    def _encode_object(self, value: Any) -> list[Any]:
        cls: Any = type(value)
        info = describe(cls)
        data: list[Any] = ["object", self._numbers.get(id(cls))]
        if data[1] is None:
            data[1] = ["class", *info]
            self._remember(cls)
        if info.kind in _ENUM_BASES:
            data.append(value.value if info.kind == "flag" else value.name)
        else:
            data += self._encode_all([getattr(value, field) for field in info.fields])
        if info.kind != "record":
            self._remember(value)
        return data

    def _encode_rare(self, value: Any) -> Any:
        kind = type(value)
        if kind is bytes:
            return ["bytes", value.hex()]
        if kind is deque:
            return ["deque", value.maxlen, *self._encode_all(value)]
        factory = getattr(value, "default_factory", None) if kind is defaultdict else None
        is_own_factory = type(factory) is FunctionType and "<" not in factory.__qualname__
        if kind is defaultdict and not is_own_factory:
            missing = [value.default_factory()] if value.default_factory else []
            return ["defaultdict", *self._encode_all((missing, dict(value)))]
        if kind in PLAIN_TYPES:
            return self.encode(copy_value(value))
        if kind is Encoded:
            return ["encoded", value.text]
        origins: Origins = {}
        text = json.dumps([encode(value, origins), origins])
        if any(name in origins for name in ("function", "method", "<lambda>")):
            raise BadValue(
                "Your code stores or sends a lambda, a nested function or a bound method, which "
                "the grader doesn't support. Store the name of a method and its arguments instead."
            )
        return ["encoded", text]

    def decode(self, data: Any) -> Any:
        """Return the value that the other end encoded. Malformed data can raise any Exception."""
        if type(data) in SCALARS:
            return data
        tag = data[0]
        if type(tag) is int:
            return self._values[tag]
        if tag == "object":
            return self._decode_object(data)
        if tag == "encoded":
            return self._decode_text(str(data[1]))
        items = self._decode_all(data[1:])
        if tag == "list":
            return items
        if tag in _COLLECTIONS:
            value = _COLLECTIONS[tag](items)
        elif tag in _MAPPINGS:
            value = _MAPPINGS[tag](dict(zip(items[::2], items[1::2], strict=True)))
        else:
            return _decode_rare(tag, items)
        if type(value) in _IMMUTABLE:
            self._remember(value)
        return value

    def _decode_text(self, text: str) -> Any:
        if self._classes is None:
            return Encoded(text)
        data, origins = json.loads(text)
        return decode(data, self._classes, origins)

    def _decode_all(self, items: list[Any]) -> list[Any]:
        return [item if type(item) in SCALARS else self.decode(item) for item in items]

    def _decode_object(self, data: list[Any]) -> Any:
        if data[1][0] == "class":
            _, module, name, kind, fields, values = data[1]
            cls: Any = self._find_class(ClassInfo(module, name, kind, tuple(fields), tuple(values)))
            self._remember(cls)
        else:
            cls = self._values[data[1][0]]
        info, parts = describe(cls), self._decode_all(data[2:])
        if info.kind in _ENUM_BASES:
            value = cls(parts[0]) if info.kind == "flag" else cls[parts[0]]
        elif info.kind == "tuple":
            value = cls._make(parts)
        elif self._classes is not None and issubclass(cls, Message):
            value = create(cls, dict(zip(info.fields, parts, strict=True)))
        else:
            value = object.__new__(cls)  # the constructor has run at the other end
            for field, part in zip(info.fields, parts, strict=True):
                object.__setattr__(value, field, part)
        if info.kind != "record":
            self._remember(value)
        return value


def _decode_rare(tag: str, items: list[Any]) -> Any:
    if tag == "bytes":
        return bytes.fromhex(items[0])
    if tag == "deque":
        return deque(items[1:], items[0])
    if tag == "defaultdict":
        missing, content = items
        return defaultdict(partial(copy_value, missing[0]) if missing else None, content)
    raise ValueError("unknown type")

"""Converts the values that a sandbox and its parent exchange to JSON and back.

The parent must never import, unpickle or call anything that a submission names. So a class is sent
as a description, from which the parent builds a **placeholder**: a class with the same name and
fields, and without any code. A value that can't be described in this way is encoded as in a trace
(`core.values.encode`), and the parent passes it along without opening it.

The format of traces isn't enough on its own. Its placeholders are neither messages nor enums, and
it repeats a value each time. Here an immutable value is sent only once. Both ends number such
values in the same order, so delivering a message costs the same whatever its size.

| value | encoding |
|---|---|
| None, a bool, a number, a string or a list | itself |
| another container, or bytes | `{its type's name: items}` |
| a NamedTuple, a dataclass or an enum member | `{"object": [class, *fields]}` |
| the class of an object | `{"class": ClassInfo}` the first time, and then its number |
| an immutable value | the first time, its key starts with "+", and then it is `{"#": number}` |
| any other value | `{"encoded": text}` |
"""

import dataclasses
import json
import sys
from collections import Counter, OrderedDict, defaultdict, deque, namedtuple
from collections.abc import Callable, Iterable
from enum import Enum, Flag
from functools import cache, partial, reduce
from itertools import chain
from keyword import iskeyword
from types import FunctionType
from typing import Any, NamedTuple

from clusterlab.core.errors import BadValue
from clusterlab.core.message import Message, Timer
from clusterlab.core.values import (
    PLAIN_TYPES,
    copy_value,
    decode,
    encode,
    is_named_tuple_or_enum,
    sort_key,
)
from clusterlab.core.values.classes import all_subclasses
from clusterlab.core.values.encoding import Encoded, Origins, create_instance
from clusterlab.core.values.frozen import FrozenDict, FrozenList, FrozenSet, freeze_fields
from clusterlab.core.values.shapes import SHAPES, attributes, constant_name

SCALARS = frozenset((type(None), bool, int, float, str))
NAMES_MAX = 2_000
"""The maximum total length of the names in one class, in characters."""
PLACEHOLDERS_MAX = 1_000

_SETS = (set, frozenset, FrozenSet)
_COLLECTIONS: dict[str, Any] = {kind.__name__: kind for kind in (tuple, FrozenList, *_SETS)}
_MAPPINGS: dict[str, Any] = {
    kind.__name__: kind for kind in (dict, Counter, OrderedDict, FrozenDict)
}
_IMMUTABLE = frozenset((tuple, frozenset, FrozenList, FrozenSet, FrozenDict))
_ENUM_BASES: dict[str, tuple[Any, Any]] = {
    "enum": (Enum, None),
    "int enum": (Enum, int),
    "str enum": (Enum, str),
    "flag": (Flag, None),
}


# --- classes ---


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

    @classmethod
    def parse(cls, data: Any) -> ClassInfo:
        """Return the description in a JSON array."""
        module, name, kind, fields, values = data
        return cls(str(module), str(name), kind, tuple(fields), tuple(values))

    def resembles(self, other: ClassInfo) -> bool:
        """Whether two classes have the same name and fields, even if their modules differ."""
        return self[1:] == other[1:]


@cache
def describe(cls: Any) -> ClassInfo:
    """Describe a NamedTuple, a dataclass or an enum."""
    names = cls.__module__, cls.__qualname__
    if issubclass(cls, Enum):
        kinds = (("flag", Flag), ("int enum", int), ("str enum", str), ("enum", Enum))
        kind = next(kind for kind, base in kinds if issubclass(cls, base))
        members = {
            name: member.value for name, member in cls.__members__.items() if member.name == name
        }
        values = range(len(members)) if kind == "enum" else members.values()
        return ClassInfo(*names, kind, tuple(members), tuple(values))
    if is_named_tuple_or_enum(cls):
        return ClassInfo(*names, "tuple", cls._fields)
    if issubclass(cls, Message):
        return ClassInfo(*names, "timer" if issubclass(cls, Timer) else "message", cls._field_names)
    kind = "record" if SHAPES[cls].is_mutable else "frozen"
    return ClassInfo(*names, kind, tuple(field.name for field in dataclasses.fields(cls)))


def can_describe(cls: type) -> bool:
    """Whether a class is a NamedTuple, a dataclass or an enum."""
    return is_named_tuple_or_enum(cls) or hasattr(cls, "__dataclass_fields__") or cls is Timer


def _has_only_fields(value: Any) -> bool:
    """Whether a description of a value's class covers everything that the value holds."""
    cls: Any = type(value)
    if cls is Encoded or not can_describe(cls):
        return False
    shape = SHAPES[cls].name
    if shape not in ("frozen", "record"):
        return shape in ("tuple", "atom", "node")
    return not constant_name(value) and tuple(attributes(value)) == describe(cls).fields


def loaded_class(info: ClassInfo) -> type:
    """Return the class to use in the sandbox for a class of the parent.

    That is the newest class that fits the description. Failing that, it is a similar class that the
    student defined, or a placeholder.
    """
    named = [c for c in all_subclasses(object) if c.__qualname__ == info.name and can_describe(c)]
    similar = [cls for cls in named if describe(cls).resembles(info)]
    similar.sort(key=lambda cls: (cls.__module__ == info.module, cls.__module__ == "__main__"))
    return similar[-1] if similar else placeholder(info)


def trusted_class(info: ClassInfo, is_trusted: Callable[[str], bool]) -> type:
    """Return the class to use in the parent for a class of the sandbox.

    That is a placeholder, unless a module that is already loaded defines the class, and
    `is_trusted` accepts the module's name.
    """
    module = sys.modules.get(info.module) if is_trusted(info.module) else None
    found = vars(module).get(info.name) if module else None
    if isinstance(found, type) and can_describe(found) and describe(found) == info:
        return found
    return placeholder(info)


@cache
def placeholder(info: ClassInfo) -> type:
    """Create a class that has the described fields, and none of the original's methods.

    Raises:
        ValueError: The description is invalid. It may come from a student's process.
    """
    name, fields = info.name.rpartition(".")[2], info.fields
    # A trace would take a keyword as a class's name, or `_reduced` as a field, for an instruction.
    is_valid = all(text.isidentifier() and not text.startswith("__") for text in fields)
    is_valid &= name.isidentifier() and not iskeyword(name) and "_reduced" not in fields
    if placeholder.cache_info().currsize >= PLACEHOLDERS_MAX:
        raise ValueError("too many classes")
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
        cls = type(
            name, (parent,), {"__annotations__": dict.fromkeys(fields, int), "_origin": None}
        )
    cls.__module__, cls.__qualname__ = info.module, info.name
    cls._origin = None  # otherwise, loading a trace would look up the module that it names
    return cls  # type: ignore[no-any-return]


class _LoadedNames(dict[str, Any]):
    """The vocabulary with which the sandbox opens `Encoded` values. It imports nothing."""

    def __missing__(self, origin: str) -> list[Any]:
        module, _, name = origin.rpartition(":")
        found: list[Any]
        try:
            found = [reduce(getattr, name.split("."), sys.modules[module])]
        except LookupError, AttributeError:  # such as a class that a function defines
            found = [cls for cls in all_subclasses(object) if cls.__qualname__ == name][::-1]
        self[origin] = found
        return found

    def get(self, origin: str, _default: Any = None, /) -> Any:
        return self[origin]


# --- values ---


class Codec:
    """One end of a connection. Each end must decode everything that the other encodes, in order.

    Args:
        find_class: Returns the class to use for a description from the other end.
        is_sandbox: Whether this is the sandbox's end, which may create objects of any class.
        is_stateless: Remember nothing from one text to the next, and sort the items of sets. Equal
            values then have the same text, and each text can be decoded on its own.
    """

    def __init__(
        self,
        find_class: Callable[[ClassInfo], type],
        *,
        is_sandbox: bool = False,
        is_stateless: bool = False,
    ) -> None:
        self._find_class, self._is_stateless = find_class, is_stateless
        self._vocabulary = _LoadedNames() if is_sandbox else None
        self._known_classes: dict[ClassInfo, type] = {}
        self._to_json = json.JSONEncoder(check_circular=False, separators=(",", ":")).encode
        self._decoder = json.JSONDecoder(object_hook=self._decode, parse_constant=_parse_infinity)
        self._mutable_count = 0  # a value is immutable if encoding it doesn't increase this
        self.reset()

    def reset(self) -> None:
        """Forget the numbers of values and classes. The other end must do the same."""
        self._values: list[Any] = []
        self._references: dict[int, Any] = {}  # by `id`, which is stable while a value is listed
        self._classes: list[tuple[Any, ClassInfo]] = []
        self._class_numbers: dict[type, int] = {}

    def __len__(self) -> int:
        return len(self._values)

    def dumps(self, value: Any) -> str:
        """Return a value as one line of JSON.

        Raises:
            BadValue: The value has a type that nodes can't store or send.
        """
        if self._is_stateless:
            self.reset()
        return self._to_json(self._encode_all((value,))[0])

    def loads(self, text: str) -> Any:
        """Return the value that the other end encoded. Malformed text can raise any Exception."""
        if self._is_stateless:
            self.reset()
        return self._decoder.raw_decode(text)[0]

    def _add_value(self, value: Any) -> None:
        self._references[id(value)] = {"#": len(self._values)}
        self._values.append(value)

    def _add_class(self, cls: type, info: ClassInfo) -> int:
        number = self._class_numbers[cls] = len(self._classes)
        self._classes.append((cls, info))
        self._known_classes[info] = cls
        return number

    def _encode_all(self, values: Iterable[Any]) -> list[Any]:
        # Most of a call's time is spent here, so lists and references need no further call.
        items = []
        for value in values:
            kind = type(value)
            if kind in SCALARS:
                items.append(value)
            elif kind is list:
                self._mutable_count += 1
                items.append(self._encode_all(value) if value else value)
            else:
                items.append(self._references.get(id(value)) or self._encode(value))
        return items

    def _encode(self, value: Any) -> Any:
        kind = type(value)
        mutable_count, tag = self._mutable_count, kind.__name__
        if isinstance(value, Message):
            tag, items, is_mutable = "object", self._encode_object(value), False
        elif _COLLECTIONS.get(tag) is kind:
            is_sorted = self._is_stateless and kind in _SETS
            items = self._encode_all(sorted(value, key=sort_key) if is_sorted else value)
            is_mutable = kind not in _IMMUTABLE
        elif _MAPPINGS.get(tag) is kind:
            items = self._encode_all(chain.from_iterable(value.items()))
            is_mutable = kind not in _IMMUTABLE
        elif _has_only_fields(value):
            tag, items = "object", self._encode_object(value)
            is_mutable = SHAPES[kind].is_mutable
        else:
            self._mutable_count += 1
            return self._encode_rare(value)
        self._mutable_count += is_mutable
        if self._is_stateless or self._mutable_count != mutable_count:
            return {tag: items}
        self._add_value(value)
        return {f"+{tag}": items}

    def _encode_object(self, value: Any) -> list[Any]:
        cls: Any = type(value)
        head: Any = self._class_numbers.get(cls)
        if head is None:
            info = describe(cls)
            head = {"class": info}
            self._add_class(cls, info)
        if isinstance(value, Message):
            return [head, *self._encode_all(value._field_values(value))]
        if isinstance(value, Enum):
            return [head, value.value if isinstance(value, Flag) else value.name]
        fields = describe(cls).fields
        parts = value if isinstance(value, tuple) else [getattr(value, name) for name in fields]
        return [head, *self._encode_all(parts)]

    def _encode_rare(self, value: Any) -> Any:
        kind = type(value)
        if kind is bytes or kind is bytearray:
            return {kind.__name__: value.hex()}
        if kind is deque:
            return {"deque": [value.maxlen, *self._encode_all(value)]}
        factory = getattr(value, "default_factory", None) if kind is defaultdict else None
        is_named_factory = type(factory) is FunctionType and "<" not in factory.__qualname__
        if kind is defaultdict and not is_named_factory:
            missing = [value.default_factory()] if value.default_factory else []
            return {"defaultdict": self._encode_all((missing, dict(value)))}
        if kind in PLAIN_TYPES:
            return self._encode_all((copy_value(value),))[0]
        if kind is Encoded:
            return {"encoded": value.text}
        origins: Origins = {}
        text = json.dumps([encode(value, origins), origins])
        is_sandbox = self._vocabulary is not None
        if is_sandbox and any(name in origins for name in ("function", "method", "<lambda>")):
            raise BadValue(
                "Your code stores or sends a lambda, a nested function or a bound method, which "
                "the grader doesn't support. Store the name of a method and its arguments instead."
            )
        return {"encoded": text}

    def _decode(self, data: dict[str, Any]) -> Any:
        """Decode a JSON object. The parser has already decoded the objects inside it."""
        ((tag, items),) = data.items()
        if tag == "#":
            return self._values[items]
        if tag == "+object":
            value = self._decode_object(items, is_immutable=True)
        elif tag[0] == "+":
            value = self._decode_other(tag[1:], items)
        elif tag == "object":
            return self._decode_object(items, is_immutable=False)
        else:
            return self._decode_other(tag, items)
        self._add_value(value)
        return value

    def _decode_object(self, items: list[Any], *, is_immutable: bool) -> Any:
        cls, info = self._classes[items.pop(0)]
        if info.kind in _ENUM_BASES:
            return cls(*items) if info.kind == "flag" else cls[items[0]]
        if info.kind == "tuple":
            return cls._make(items)
        fields = zip(info.fields, items, strict=True)
        is_complete = is_immutable and getattr(cls, "__post_init__", freeze_fields) is freeze_fields
        if not is_complete and issubclass(cls, Message):
            return create_instance(cls, dict(fields))
        value = object.__new__(cls)  # the constructor has run at the other end
        for field, item in fields:
            object.__setattr__(value, field, item)
        return value

    def _decode_other(self, tag: str, items: Any) -> Any:
        if tag in _COLLECTIONS:
            return _COLLECTIONS[tag](items)
        if tag in _MAPPINGS:
            return _MAPPINGS[tag](dict(zip(items[::2], items[1::2], strict=True)))
        if tag == "class":
            info = ClassInfo.parse(items)
            return self._add_class(self._known_classes.get(info) or self._find_class(info), info)
        if tag == "encoded":
            return self._decode_text(str(items))
        return _decode_rare(tag, items)

    def _decode_text(self, text: str) -> Any:
        if self._vocabulary is None:
            return Encoded(text)
        data, origins = json.loads(text)
        return decode(data, self._vocabulary, origins)


def _decode_rare(tag: str, items: Any) -> Any:
    if tag == "bytes":
        return bytes.fromhex(items)
    if tag == "bytearray":
        return bytearray.fromhex(items)
    if tag == "deque":
        return deque(items[1:], items[0])
    if tag == "defaultdict":
        missing, content = items
        return defaultdict(partial(copy_value, missing[0]) if missing else None, content)
    raise ValueError("unknown type")


def _parse_infinity(text: str) -> float:
    if text == "NaN":  # it isn't equal to itself, so no check could compare it
        raise ValueError(text)
    return float(text)

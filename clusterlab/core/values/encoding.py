"""The JSON form of values, which traces use.

Scalars are unchanged, and tuples become arrays. Every other value becomes an object whose "$" is
the name of its type. Decoding never runs code that the data contains: it only creates objects of
the classes that the caller supplies.

A mutable object that occurs twice in one value is written once, with a number as its "$id". Its
later occurrences are `{"$": "ref", "$ref": number}`.
"""

import json
import sys
from collections import Counter, defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, fields, is_dataclass, make_dataclass
from enum import Enum
from functools import lru_cache, partial, reduce
from operator import or_
from reprlib import recursive_repr
from types import ModuleType
from typing import Any, TypeAlias, cast

from clusterlab.core.errors import TraceError, is_user_code
from clusterlab.core.values.comparing import equal, equal_fields, repr_fields, sort_key
from clusterlab.core.values.copying import copy_value
from clusterlab.core.values.frozen import THAWED_TYPES, freeze_fields, frozen, mark_if_mutable
from clusterlab.core.values.objects import (
    from_contents,
    reconstruct,
    reduced,
    restore,
    set_attributes,
)
from clusterlab.core.values.shapes import (
    PLAIN_TYPES,
    SCALARS,
    SHAPES,
    attributes,
    constant_name,
    is_immutable,
    is_named_tuple_or_enum,
)

JSON: TypeAlias = bool | int | float | str | list["JSON"] | dict[str, "JSON"] | None

Vocabulary: TypeAlias = Mapping[str, type | Sequence[type]]
"""Maps each class name in a record to one or more candidate classes."""
Origins: TypeAlias = dict[str, str]
"""Says where each name in a record is defined, as in `{"Put": "clusterlab.core.spec:Put"}`."""


@dataclass(unsafe_hash=True, repr=False)
class Encoded:
    """A value in the form of JSON text, for a process that mustn't use the value's classes."""

    text: str
    """The result of `encode`, and its origins, as a JSON array."""

    def __repr__(self) -> str:
        return repr(decode(json.loads(self.text)[0], {}))

    __str__ = __repr__


def encode(value: Any, origins: Origins | None = None) -> JSON:
    """Encode a value as JSON data. `decode` is the inverse.

    Args:
        value: The value.
        origins: If given, the origins of the value's classes are added to it, and the result also
            tells classes of the same name apart, and frozensets from sets.

    >>> encode((1, {"x": 2}))
    [1, {'$': 'dict', 'items': [['x', 2]]}]
    """
    return cast(JSON, value) if type(value) in SCALARS else _Encoder(origins).encode(value)


class _Encoder:
    """Encodes one value, and remembers the mutable objects that it has written."""

    __slots__ = ("_count", "_origins", "_written")

    def __init__(self, origins: Origins | None) -> None:
        self._origins = origins
        self._written: dict[int, tuple[Any, dict[str, JSON]]] = {}
        self._count = 0

    def encode(self, value: Any) -> JSON:
        cls = type(value)
        if cls in SCALARS:
            return cast(JSON, value)
        if cls is tuple:
            return [*map(self.encode, value)]
        shape = SHAPES[cls]
        if not shape.is_mutable or (shape.name in ("record", "other") and is_immutable(value)):
            return self._encode_contents(value, shape.name)
        if id(value) in self._written:
            data = self._written[id(value)][1]
            if "$id" not in data:
                self._count = data["$id"] = self._count + 1
            return {"$": "ref", "$ref": data["$id"]}
        self._written[id(value)] = value, (data := {})
        contents = self._encode_contents(value, shape.name)
        if not isinstance(contents, dict) or contents["$"] == "global":
            del self._written[id(value)]
            return contents
        data.update(contents)
        return data

    def _encode_contents(self, value: Any, shape: str) -> JSON:
        cls, origins = type(value), self._origins
        if cls is frozenset or cls in PLAIN_TYPES or shape in ("list", "dict", "set"):
            data = self._encode_container(value, PLAIN_TYPES.get(cls, cls))
            return data | {"frozen": True} if cls in THAWED_TYPES else data
        if cls is bytes:
            return {"$": "bytes", "hex": value.hex()}
        if isinstance(value, Enum):
            return _type_tag(cls, origins) | {"member": value.name or value.value}
        if location := global_name(value):
            tag = _name_tag(location[1].rpartition(".")[2], ":".join(location), origins)
            return {**tag, "$": "global", "name": tag["$"]}
        members: Mapping[str, Any]
        if is_named_tuple_or_enum(cls):
            members = dict(zip(value._fields, value, strict=True))
        elif shape in ("frozen", "record"):
            members = attributes(value)
        elif shape == "node":
            members = value.configuration() | value.state()
        elif shape in ("function", "cell") or cls is object:
            members = {}
        elif isinstance(value, str) and reduced(value)[0] is str:  # it asks to be saved as a `str`
            return str.__str__(value)
        else:
            members = {"_reduced": reduced(value)}
        if origins is not None:
            _check_names(cls, members)
        data = _type_tag(cls, origins) | {name: self.encode(part) for name, part in members.items()}
        if origins is not None and shape == "frozen" and (location := constant_name(value)):
            data["$constant"] = ":".join(location)
        return data

    def _encode_container(self, value: Any, cls: type) -> dict[str, JSON]:
        if issubclass(cls, dict):
            factory = self._encode_factory(value.default_factory) if cls is defaultdict else {}
            pairs: JSON = [*map(self._encode_pair, dict.items(value))]
            data: dict[str, JSON] = {"$": "dict", "items": pairs}
            is_special = cls is defaultdict or cls is Counter
            return {"$": cls.__name__, **factory, "items": data} if is_special else data
        items = SHAPES[type(value)].parts(value)
        if cls is list or cls is deque:
            data = {"$": cls.__name__, "items": [*map(self.encode, items)]}
            return data | {"maxlen": value.maxlen} if cls is deque else data
        # Sort the items so that the encoding doesn't depend on PYTHONHASHSEED.
        data = {"$": "set", "items": [*map(self.encode, sorted(items, key=sort_key))]}
        is_marked = cls is frozenset and self._origins is not None
        return data | {"frozenset": True} if is_marked else data

    def _encode_pair(self, pair: tuple[Any, Any]) -> JSON:
        """Takes a stack frame, as in decoding, so that nothing is saved that can't be loaded."""
        return [self.encode(pair[0]), self.encode(pair[1])]

    def _encode_factory(self, factory: Any) -> dict[str, JSON]:
        missing = factory() if factory else None
        is_recursive = getattr(missing, "default_factory", object) is factory
        data = {"missing": self.encode({} if is_recursive else missing)}
        if self._origins is not None and "<" not in getattr(factory, "__qualname__", "<"):
            data["factory"] = self.encode(factory)
        return data


def _check_names(cls: type, members: Mapping[str, Any]) -> None:
    """Reject an object that `decode` would mistake for one of the format's own records."""
    names = [name for name in members if name[:1] == "$"]
    if cls.__name__ in ("list", "dict", "set", "deque", "defaultdict", "bytes", "global"):
        names.append(cls.__name__)
    if names:
        raise TraceError(
            f"Cannot record an object of the class {cls.__qualname__}, because the trace format "
            f"reserves the name {names[0]!r}. Rename that class or attribute."
        )


def _type_tag(cls: type, origins: Origins | None) -> dict[str, JSON]:
    if origins is None:
        return {"$": cls.__name__}
    origin = vars(cls).get("_origin", f"{cls.__module__}:{cls.__qualname__}")
    return _name_tag(cls.__name__, origin, origins)


def _name_tag(name: str, origin: str | None, origins: Origins | None) -> dict[str, JSON]:
    if origins is None or origin is None or origins.setdefault(name, origin) == origin:
        return {"$": name}
    return {"$": name, "$origin": origin}


def global_name(value: Any) -> tuple[str, str] | None:
    """Return the module and the name of a class, function or constant. Otherwise, return None."""
    cls = type(value)
    shape = SHAPES[cls]
    if shape.name == "record":
        return constant_name(value)
    if cls is object:
        return constant_name(value) or _sentinel_name(value)
    if cls is ModuleType:
        return value.__name__, value.__name__
    is_function = shape.name in ("function", "other") and not shape.parts(value)
    if isinstance(value, type) or is_function:
        return str(getattr(value, "__module__", "")), getattr(value, "__qualname__", repr(value))
    return None


@lru_cache(maxsize=256)
def _sentinel_name(value: object) -> tuple[str, str] | None:
    """Find an `object()` among the global variables of the user's modules."""
    for module in list(sys.modules.values()):
        variables = getattr(module, "__dict__", {})
        if variables.get("__name__") == "__main__" or is_user_code(
            variables.get("__file__") or "<frozen"
        ):
            for name, variable in list(variables.items()):
                if variable is value:
                    return variables["__name__"], name
                for inner, member in vars(variable).items() if isinstance(variable, type) else ():
                    if member is value:
                        return variables["__name__"], f"{name}.{inner}"
    return None


def decode(data: JSON, vocabulary: Vocabulary, origins: Origins | None = None) -> Any:
    """Decode a value that `encode` produced, looking up classes in `vocabulary`.

    If no known class has the recorded fields, a placeholder class with the same name and fields is
    used. This lets you view a trace without importing the protocol that produced it.

    Args:
        data: The JSON data.
        vocabulary: The classes, by origin or by name.
        origins: The origins that `encode` collected.

    Raises:
        TraceError: The data is malformed or doesn't fit its class.
    """
    return _Decoder(vocabulary, origins).decode(data) if isinstance(data, list | dict) else data


class _Decoder:
    """Decodes one value, and remembers the objects that occur twice in it."""

    __slots__ = ("_origins", "_shared", "_vocabulary")

    def __init__(self, vocabulary: Vocabulary, origins: Origins | None) -> None:
        self._vocabulary, self._origins = vocabulary, origins
        self._shared: dict[Any, Any] = {}

    def decode(self, data: JSON) -> Any:
        if isinstance(data, list):
            return (*map(self.decode, data),)
        if not isinstance(data, dict):
            return data
        try:
            if "$id" in data:
                return self._decode_shared(data)
            if "$ref" in data and data["$ref"] in self._shared:
                return self._shared[data["$ref"]]
            return self._create(data, dict(self._members(data)))
        except (LookupError, TypeError, ValueError, ArithmeticError, AttributeError) as error:
            raise TraceError(
                f"Cannot decode {str(data)[:80]} ({error}). Either the class's fields have changed "
                "or the record is damaged. Record the run again."
            ) from error

    def _members(self, data: dict[str, JSON]) -> Iterator[tuple[str, Any]]:
        """Decode the fields lazily, so that nesting takes no more stack frames than in `encode`."""
        keys = [key for key in data if key[:1] != "$"]
        return zip(keys, map(self.decode, map(data.get, keys)), strict=True)

    def _decode_shared(self, data: Any) -> Any:
        """Create an empty object and then fill it, because its contents may refer back to it."""
        members: dict[str, Any]
        if "items" in data and data["$"] in _EMPTY_ITEMS:
            members = dict(self._members(data | {"items": _EMPTY_ITEMS[data["$"]]}))
            value = self._shared[data["$id"]] = self._create(data, members)
            items = self._create(data, members | {"items": self.decode(data["items"])})
            (value.extend if isinstance(value, list | deque) else value.update)(items)
            return value
        if "_reduced" in data:
            head = self.decode(data["_reduced"][:2])
            value = self._create(data, {"_reduced": (*head, None, (), ())})
            self._shared[data["$id"]] = value
            rest = self.decode(data["_reduced"][2:])
            if "_origin" not in vars(type(value)):
                return restore(value, *rest)
            return set_attributes(value, [("_reduced", (*head, *rest))])
        members = dict.fromkeys(key for key in data if key[0] != "$")
        value = self._shared[data["$id"]] = self._create(data, members)
        return set_attributes(value, [*self._members(data)])

    def _create(self, data: dict[str, JSON], members: dict[str, Any]) -> Any:
        name, vocabulary = cast(str, data["$"]), self._vocabulary
        value = _decode_builtin(name, members)
        if value is not None:
            return value
        key = members["name"] if name == "global" else name
        origin = cast("str | None", data.get("$origin")) or (self._origins or {}).get(key)
        registered: Any = vocabulary.get(origin or key, None)
        registered = vocabulary.get(key, ()) if registered is None else registered
        candidates = (registered,) if isinstance(registered, type) else registered
        if name == "global":
            return (
                candidates[0] if candidates else placeholder_class(name, tuple(members))(**members)
            )
        matching = next((cls for cls in candidates if _matches_class(cls, members)), None)
        make_placeholder = _mutable_placeholder_class if "$id" in data else placeholder_class
        value = create_instance(matching or make_placeholder(name, tuple(members), origin), members)
        constants: Any = vocabulary.get(str(data["$constant"]), ()) if "$constant" in data else ()
        return next((constant for constant in constants if equal(constant, value)), value)


_EMPTY_ITEMS: dict[str, JSON] = {
    **{name: [] for name in ("list", "dict", "set", "deque")},
    **{name: {"$": "dict", "items": []} for name in ("Counter", "defaultdict")},
}


def _decode_builtin(name: str, members: dict[str, Any]) -> Any:
    """Return the container or the bytes that a record describes, or None for any other value."""
    value: Any = None
    if name == "list":
        value = list(members["items"])
    elif name == "dict":
        value = {_hashable(key): item for key, item in members["items"]}
    elif name == "set":
        value = (frozenset if members.get("frozenset") else set)(map(_hashable, members["items"]))
    elif name == "bytes" and members.keys() == {"hex"}:
        return bytes.fromhex(members["hex"])
    elif name == "Counter" and type(members.get("items")) is dict:
        return Counter(members["items"])
    elif name == "deque":
        return deque(members["items"], members["maxlen"])
    elif name == "defaultdict":
        factory = members.get("factory")
        default = factory if callable(factory) else partial(copy_value, members["missing"])
        return defaultdict(default, members["items"])
    return frozen(value) if value is not None and members.get("frozen") else value


def _hashable(key: Any) -> Any:
    """Restore the frozensets in a key, which were encoded as sets if there were no origins."""
    if type(key) is set:
        return frozenset(key)
    return tuple.__new__(type(key), map(_hashable, key)) if isinstance(key, tuple) else key


def _matches_class(cls: Any, members: dict[str, Any]) -> bool:
    """Whether `encode` could have written these fields for an instance of the class."""
    if not isinstance(cls, type):
        return False
    if issubclass(cls, Enum):
        return members.keys() == {"member"}
    if is_named_tuple_or_enum(cls):
        return members.keys() == set(cast(Any, cls)._fields)
    # Never call anything but the class, or a function that creates objects.
    if "_reduced" in members:
        constructor = members["_reduced"][0]
        return (
            constructor is cls
            or constructor is from_contents
            or getattr(constructor, "__module__", None) in ("copyreg", "re")
        )
    if SHAPES[cls].name not in ("frozen", "record"):
        return False
    declared = {field.name for field in fields(cls)} if is_dataclass(cls) else set()
    return (
        declared == members.keys() if hasattr(cls, "_field_values") else declared <= members.keys()
    )


def create_instance(cls: Any, members: dict[str, Any]) -> Any:
    """Create an instance of a class from its recorded fields."""
    if issubclass(cls, Enum):
        return _enum_member(cls, **members)
    if is_named_tuple_or_enum(cls):
        return tuple.__new__(cls, (members[name] for name in cls._fields))
    if "_reduced" in members and "_origin" not in vars(cls):
        return reconstruct(*members["_reduced"])
    if not hasattr(cls, "_field_values"):
        return set_attributes(object.__new__(cls), members.items())
    message = object.__new__(cls)
    if getattr(cls, "__post_init__", freeze_fields) is not freeze_fields:
        with suppress(Exception):  # it may add attributes, but mustn't convert a field again
            message.__init__(**copy_value(members))
    freeze_fields(set_attributes(message, members.items()))
    return mark_if_mutable(message)


def _enum_member(cls: type[Enum], member: str | int) -> Any:
    """Look up an enum member by name. Flags can also be combined (`READ|WRITE`) or be 0."""
    if type(member) is int:
        return cls(member)
    if member in cls.__members__:
        return cls[str(member)]
    return reduce(
        or_, (cls(int(n, 0)) if n[0].isdigit() else cls[n] for n in str(member).split("|"))
    )


@lru_cache(maxsize=1024)
def placeholder_class(name: str, field_names: tuple[str, ...], origin: str | None = None) -> type:
    """Create a frozen placeholder class for a recorded value whose real class is unknown."""
    namespace = {"__repr__": repr_fields, "__eq__": equal_fields, "_origin": origin}
    return make_dataclass(name, field_names, frozen=True, repr=False, namespace=namespace)


@lru_cache(maxsize=1024)
def _mutable_placeholder_class(name: str, field_names: tuple[str, ...], origin: str | None) -> type:
    """Like `placeholder_class`, for an object whose identity matters because it occurs twice."""
    namespace = {
        "__repr__": recursive_repr()(repr_fields),
        "__eq__": equal_fields,
        "__hash__": lambda _: hash(name),
        "_origin": origin,
    }
    return make_dataclass(name, field_names, repr=False, namespace=namespace)

"""The JSON form of values, which traces use.

Scalars are unchanged, and tuples become arrays. Every other value becomes an object whose "$" is
the name of its type. Decoding never runs code that the data contains: it only creates objects of
the classes that the caller supplies.
"""

import json
import sys
from collections import Counter, defaultdict, deque
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, fields, is_dataclass, make_dataclass
from enum import Enum
from functools import lru_cache, partial, reduce
from operator import or_
from types import ModuleType
from typing import Any, TypeAlias, cast

from clusterlab.core.errors import TraceError, is_user_code
from clusterlab.core.values.comparing import equal, equal_fields, repr_fields, sort_key
from clusterlab.core.values.copying import copy_value
from clusterlab.core.values.frozen import THAWED_TYPES, freeze_fields, frozen, mark_objects
from clusterlab.core.values.objects import from_contents, reconstruct, reduced, set_attributes
from clusterlab.core.values.shapes import (
    PLAIN_TYPES,
    SCALARS,
    SHAPES,
    attributes,
    constant_name,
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


def encode(value: Any, origins: Origins | None = None) -> JSON:
    """Encode a value as JSON data. `decode` is the inverse.

    Args:
        value: The value.
        origins: If given, the origins of the value's classes are added to it, and the result also
            tells classes of the same name apart, and frozensets from sets.

    >>> encode((1, {"x": 2}))
    [1, {'$': 'dict', 'items': [['x', 2]]}]
    """
    kind = type(value)
    if kind in SCALARS:
        return cast(JSON, value)
    if kind is tuple:
        return [encode(item, origins) for item in value]
    shape = SHAPES[kind]
    if kind is frozenset or kind in PLAIN_TYPES or shape.name in ("list", "dict", "set"):
        data = _encode_container(value, PLAIN_TYPES.get(kind, kind), origins)
        return data | {"frozen": True} if kind in THAWED_TYPES else data
    if kind is bytes:
        return {"$": "bytes", "hex": value.hex()}
    if isinstance(value, Enum):
        return _tag(kind, origins) | {"member": value.name or value.value}
    if found := global_name(value):
        tag = _name(found[1].rpartition(".")[2], ":".join(found), origins)
        return {**tag, "$": "global", "name": tag["$"]}
    named: Mapping[str, Any]
    if is_named_tuple_or_enum(kind):
        named = dict(zip(value._fields, value, strict=True))
    elif shape.name in ("frozen", "record"):
        named = attributes(value)
    elif shape.name == "node":
        named = value.configuration() | value.state()
    elif shape.name in ("function", "cell") or kind is object:
        named = {}
    else:
        named = {"_reduced": reduced(value)}
    data = _tag(kind, origins) | {name: encode(part, origins) for name, part in named.items()}
    if origins is not None and shape.name == "frozen" and (found := constant_name(value)):
        data["$constant"] = ":".join(found)
    return data


def _encode_container(value: Any, kind: type, origins: Origins | None) -> dict[str, JSON]:
    if issubclass(kind, dict):
        pairs: JSON = [[encode(k, origins), encode(v, origins)] for k, v in dict.items(value)]
        data: dict[str, JSON] = {"$": "dict", "items": pairs}
        if kind is defaultdict:
            return {
                "$": "defaultdict",
                **_encode_factory(value.default_factory, origins),
                "items": data,
            }
        return {"$": "Counter", "items": data} if kind is Counter else data
    items = SHAPES[type(value)].parts(value)
    if kind is list or kind is deque:
        data = {"$": kind.__name__, "items": [encode(item, origins) for item in items]}
        return data | {"maxlen": value.maxlen} if kind is deque else data
    # Sort the items so that the encoding doesn't depend on PYTHONHASHSEED.
    data = {"$": "set", "items": [encode(item, origins) for item in sorted(items, key=sort_key)]}
    return data | {"frozenset": True} if kind is frozenset and origins is not None else data


def _encode_factory(factory: Any, origins: Origins | None) -> dict[str, JSON]:
    missing = factory() if factory else None
    is_recursive = getattr(missing, "default_factory", object) is factory
    data = {"missing": encode({} if is_recursive else missing, origins)}
    if origins is not None and "<" not in getattr(factory, "__qualname__", "<"):
        data["factory"] = encode(factory, origins)
    return data


def _tag(kind: type, origins: Origins | None) -> dict[str, JSON]:
    if origins is None:
        return {"$": kind.__name__}
    origin = vars(kind).get("_origin", f"{kind.__module__}:{kind.__qualname__}")
    return _name(kind.__name__, origin, origins)


def _name(name: str, origin: str | None, origins: Origins | None) -> dict[str, JSON]:
    if origins is None or origin is None or origins.setdefault(name, origin) == origin:
        return {"$": name}
    return {"$": name, "$origin": origin}


def global_name(value: Any) -> tuple[str, str] | None:
    """Return the module and the name of a class, function or constant. Otherwise, return None."""
    kind = type(value)
    shape = SHAPES[kind]
    if shape.name == "record":
        return constant_name(value)
    if kind is object:
        return constant_name(value) or _sentinel_name(value)
    if kind is ModuleType:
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
    if isinstance(data, list):
        return tuple(decode(item, vocabulary, origins) for item in data)
    if not isinstance(data, dict):
        return data
    try:
        name = cast(str, data["$"])
        named = {k: decode(v, vocabulary, origins) for k, v in data.items() if k[0] != "$"}
        value = _decode_builtin(name, named)
        if value is not None:
            return value
        key = named["name"] if name == "global" else name
        origin = cast("str | None", data.get("$origin")) or (origins or {}).get(key)
        known: Any = vocabulary.get(origin or key, None)
        known = vocabulary.get(key, ()) if known is None else known
        candidates = (known,) if isinstance(known, type) else known
        if name == "global":
            return candidates[0] if candidates else placeholder_class(name, tuple(named))(**named)
        fitting = next((kind for kind in candidates if _fits(kind, named)), None)
        value = create(fitting or placeholder_class(name, tuple(named), origin), named)
        constants: Any = vocabulary.get(str(data["$constant"]), ()) if "$constant" in data else ()
        return next((one for one in constants if equal(one, value)), value)
    except (LookupError, TypeError, ValueError, ArithmeticError, AttributeError) as error:
        raise TraceError(
            f"Cannot decode {str(data)[:80]} ({error}). Either the class's fields have changed or "
            "the record is damaged. Record the run again."
        ) from error


def _decode_builtin(name: str, named: dict[str, Any]) -> Any:
    """Return the container or the bytes that a record describes, or None for any other value."""
    value: Any = None
    if name == "list":
        value = list(named["items"])
    elif name == "dict":
        value = {_hashable(key): item for key, item in named["items"]}
    elif name == "set":
        value = (frozenset if named.get("frozenset") else set)(map(_hashable, named["items"]))
    elif name == "bytes" and named.keys() == {"hex"}:
        return bytes.fromhex(named["hex"])
    elif name == "Counter" and type(named.get("items")) is dict:
        return Counter(named["items"])
    elif name == "deque":
        return deque(named["items"], named["maxlen"])
    elif name == "defaultdict":
        factory = named.get("factory")
        default = factory if callable(factory) else partial(copy_value, named["missing"])
        return defaultdict(default, named["items"])
    return frozen(value) if value is not None and named.get("frozen") else value


def _hashable(key: Any) -> Any:
    """Restore the frozensets in a key, which were encoded as sets if there were no origins."""
    if type(key) is set:
        return frozenset(key)
    return tuple.__new__(type(key), map(_hashable, key)) if isinstance(key, tuple) else key


def _fits(kind: Any, named: dict[str, Any]) -> bool:
    """Whether `encode` could have written these fields for an instance of the class."""
    if not isinstance(kind, type):
        return False
    if issubclass(kind, Enum):
        return named.keys() == {"member"}
    if is_named_tuple_or_enum(kind):
        return named.keys() == set(cast(Any, kind)._fields)
    if "_reduced" in named:  # never call anything but the class, or a function that creates objects
        make = named["_reduced"][0]
        return (
            make is kind
            or make is from_contents
            or getattr(make, "__module__", None) in ("copyreg", "re")
        )
    if SHAPES[kind].name not in ("frozen", "record"):
        return False
    declared = {field.name for field in fields(kind)} if is_dataclass(kind) else set()
    return declared == named.keys() if hasattr(kind, "_field_values") else declared <= named.keys()


def create(kind: Any, named: dict[str, Any]) -> Any:
    """Create an instance of a class from its recorded fields."""
    if issubclass(kind, Enum):
        return _member(kind, **named)
    if is_named_tuple_or_enum(kind):
        return tuple.__new__(kind, (named[name] for name in kind._fields))
    if "_reduced" in named and "_origin" not in vars(kind):
        return reconstruct(*named["_reduced"])
    if not hasattr(kind, "_field_values"):
        return set_attributes(object.__new__(kind), named.items())
    message = object.__new__(kind)
    if getattr(kind, "__post_init__", freeze_fields) is not freeze_fields:
        with suppress(Exception):  # it may add attributes, but mustn't convert a field again
            message.__init__(**copy_value(named))
    freeze_fields(set_attributes(message, named.items()))
    return mark_objects(message)


def _member(kind: type[Enum], member: str | int) -> Any:
    """Look up an enum member by name. Flags can also be combined (`READ|WRITE`) or be 0."""
    if type(member) is int:
        return kind(member)
    if member in kind.__members__:
        return kind[str(member)]
    return reduce(
        or_, (kind(int(n, 0)) if n[0].isdigit() else kind[n] for n in str(member).split("|"))
    )


@lru_cache(maxsize=1024)
def placeholder_class(name: str, field_names: tuple[str, ...], origin: str | None = None) -> type:
    """Create a frozen placeholder class for a recorded value whose real class is unknown."""
    namespace = {"__repr__": repr_fields, "__eq__": equal_fields, "_origin": origin}
    return make_dataclass(name, field_names, frozen=True, repr=False, namespace=namespace)

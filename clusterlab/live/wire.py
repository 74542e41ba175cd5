"""Serializes messages and values between processes with pickle, identifying classes by number.

A class defined in a notebook cell belongs to `__main__`, so other processes can't import it.
Pickling the class by value with every message would cost a thousand times as much as the message
itself. Instead, the driver collects the classes that a cluster may use and uses cloudpickle to send
them to each process once, at startup. After that, a message is encoded as a class number and its
fields.
"""

import copyreg
import dataclasses
import io
import pickle
from collections import ChainMap
from collections.abc import Callable, Iterable, Iterator
from enum import Enum
from types import FunctionType
from typing import Any, ClassVar

from clusterlab.core.components import classes_in
from clusterlab.core.message import Packed
from clusterlab.core.node import Message, Node, message_classes
from clusterlab.core.values import Edit, Patch, Splice, is_named, is_record

Reduced = tuple[Any, ...]


def _is_value_class(cls: object) -> bool:
    """Return whether `cls` is a class whose instances can appear in messages and state."""
    if not isinstance(cls, type):
        return False
    return is_named(cls) or issubclass(cls, Message) or is_record(cls)


def vocabulary(nodes: Iterable[Node]) -> list[type]:
    """Return the message, record and NamedTuple classes that these nodes may send or save.

    This includes classes registered in this process, classes visible to the nodes' methods
    (including those in a notebook's `__main__`), and the classes of values in the nodes' fields.
    """
    found: dict[type, None] = {Message: None, Splice: None, Packed: None, Patch: None, Edit: None}
    newest = {cls.__name__: cls for cls in message_classes()}
    found.update(dict.fromkeys(newest.values()))
    for node in nodes:
        for cls in classes_in(type(node)):
            for function in vars(cls).values():
                if isinstance(getattr(function, "__wrapped__", function), FunctionType):
                    found.update(_seen_by(getattr(function, "__wrapped__", function)))
        found.update((cls, None) for cls in _within(node.__dict__))
    return list(found)


def _seen_by(function: FunctionType) -> dict[type, None]:
    cells = []
    for cell in function.__closure__ or ():
        try:
            cells.append(cell.cell_contents)
        except ValueError:  # a name that is not bound yet
            continue
    seen = (*list(function.__globals__.values()), *cells)
    return {value: None for value in seen if _is_value_class(value)}


def _within(value: Any) -> Iterator[type]:
    """Yield the classes of the messages, records and NamedTuples inside `value`."""
    if _is_value_class(type(value)):
        yield type(value)
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from _within(key)
            yield from _within(inner)
    elif isinstance(value, (tuple, list, set, frozenset)):
        for inner in value:
            yield from _within(inner)
    elif isinstance(value, Message):
        yield from _within(value.__dict__)


def _named(name: str) -> Callable[..., Any]:
    """Return a placeholder that pickles refer to by name.

    The unpickler replaces the placeholder with the real object.
    """

    def never(*_: Any) -> Any:
        raise NotImplementedError

    never.__name__ = never.__qualname__ = name
    return never


_new, _member, _tuple = map(_named, ("_new", "_member", "_tuple"))


class _Classes(dict[int | bytes, type]):
    """Maps numbers to classes.

    An unlisted class is keyed by its cloudpickle serialization instead.
    """

    def __missing__(self, shipped: bytes) -> type:
        cls: type = pickle.loads(shipped)  # noqa: S301 - our own process wrote it
        self[shipped] = cls
        return cls


class Wire:
    """Pickles values compactly. Both ends must have the same list of classes."""

    def __init__(self, classes: Iterable[type] = ()) -> None:
        self.classes: list[type] = []
        self.names: dict[str, type] = {}
        self._by_key = known = _Classes()
        self._makers: dict[str, Callable[..., Any]] = {
            "_new": lambda key: object.__new__(known[key]),
            "_member": lambda key, value: known[key](value),
            "_tuple": lambda key, values: tuple.__new__(known[key], values),
        }
        self._table = _Table(self)
        wire = self

        class Unpickler(pickle.Unpickler):
            def find_class(self, module: str, name: str) -> Any:
                if module == __name__:
                    return wire._makers[name]
                return super().find_class(module, name)

        self._unpickler = Unpickler
        self.learn(classes)

    def learn(self, classes: Iterable[type]) -> list[type]:
        """Add classes to the list, and return the classes that weren't already in it."""
        known = set(self.classes)
        new = [cls for cls in dict.fromkeys(classes) if cls not in known]
        for cls in new:
            self._by_key[len(self.classes)] = cls
            self._table[cls] = self._reducer(cls, len(self.classes))
            self.classes.append(cls)
            self.names[cls.__name__] = cls
        return new

    def dumps(self, value: Any) -> bytes:
        """Pickle `value`."""
        buffer = io.BytesIO()
        pickler = pickle.Pickler(buffer, 5)
        pickler.dispatch_table = self._table
        pickler.dump(value)
        return buffer.getvalue()

    def loads(self, data: bytes) -> Any:
        """Unpickle a value that `dumps` produced."""
        return self._unpickler(io.BytesIO(data)).load()

    def _reducer(self, cls: type, key: int | bytes) -> Callable[[Any], Reduced]:
        if issubclass(cls, Enum):
            return lambda value: (_member, (key, value.value))
        if issubclass(cls, tuple):
            return lambda value: (_tuple, (key, tuple(value)))
        named = (key,)
        if getattr(cls, "__dataclass_fields__", None) == {}:
            bare = (_new, named)
            return lambda _: bare
        return lambda value: (_new, named, value.__dict__)

    def foreign(self, cls: type) -> Callable[[Any], Reduced]:
        """Return a pickle reducer for a class that isn't in the list.

        Rerunning a notebook cell redefines its classes, so a listed class with the same name and
        fields is treated as the same class. Any other class is pickled along with each value.
        """
        known = self.names.get(cls.__name__)
        if known is not None and _field_names(known) == _field_names(cls):
            return self._reducer(known, self.classes.index(known))
        return self._reducer(cls, dumps_by_value(cls))


class _Table(dict[type, Callable[[Any], Reduced]]):
    """The pickler's dispatch table. Unlisted classes are added when they are first encountered."""

    def __init__(self, wire: Wire) -> None:
        super().__init__()
        self._wire = wire

    def __missing__(self, cls: type) -> Callable[[Any], Reduced]:
        if not _is_value_class(cls):
            # pickle expects a KeyError for unknown classes
            found: Any = copyreg.dispatch_table[cls]
            return found  # type: ignore[no-any-return]
        reducer = self[cls] = self._wire.foreign(cls)
        return reducer


def _field_names(cls: type) -> tuple[str, ...]:
    if issubclass(cls, Enum):
        return tuple(cls.__members__)
    if issubclass(cls, tuple):
        return tuple(getattr(cls, "_fields", ()))
    return tuple(f.name for f in dataclasses.fields(cls))  # type: ignore[arg-type]


def dumps_by_value(value: Any) -> bytes:
    """Pickle `value` with cloudpickle, so that classes defined in a notebook are included."""
    try:
        from ray.cloudpickle import CloudPickler  # noqa: PLC0415 - Ray loads when it is needed
    except ImportError:  # Intel Macs have no Ray, but they check exercises
        from cloudpickle import CloudPickler  # type: ignore[no-redef]  # noqa: PLC0415

    class Pickler(CloudPickler):
        # dataclasses compares these sentinels by identity, so they must not be copied.
        dispatch_table: ClassVar[Any] = ChainMap(  # type: ignore[misc]
            {
                type(dataclasses.MISSING): _sentinel("MISSING"),
                type(getattr(dataclasses, "_HAS_DEFAULT_FACTORY")):  # noqa: B009 - no public name
                _sentinel("_HAS_DEFAULT_FACTORY"),
            },
            CloudPickler.dispatch_table,
        )

    buffer = io.BytesIO()
    pickler: Any = Pickler
    pickler(buffer).dump(value)
    return buffer.getvalue()


def _sentinel(name: str) -> Callable[[Any], Reduced]:
    return lambda _: (getattr, (dataclasses, name))

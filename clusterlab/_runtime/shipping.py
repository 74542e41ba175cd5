"""Pickles code for another process, including code from a script or a notebook cell.

cloudpickle copies the classes and functions that the other process can't import. This module adds
the things that cloudpickle loses or refuses, such as cached functions and sentinel objects.
"""

import dataclasses
import io
import marshal
import os
import sys
import threading
import typing
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from enum import Enum
from functools import lru_cache, reduce
from importlib import import_module
from types import CodeType, MemberDescriptorType
from typing import Any
from weakref import WeakKeyDictionary

import cloudpickle

from clusterlab._runtime import pickling
from clusterlab._runtime.locks import RLock
from clusterlab.core.errors import BadValue
from clusterlab.core.values.encoding import global_name
from clusterlab.core.values.objects import differs_from_pickle, reduced, set_attributes
from clusterlab.core.values.shapes import (
    SHAPES,
    attributes,
    constant_name,
    declare_constant,
    is_named_tuple_or_enum,
)

Reduced = tuple[Any, ...]

_CACHED_FUNCTION = type(lru_cache(len))
_LOCKS = {type(make()) for make in (threading.Lock, threading.RLock, RLock)}
# dataclasses compares these by identity.
_SENTINELS = {id(getattr(dataclasses, n)): n for n in ("MISSING", "_HAS_DEFAULT_FACTORY")}
_pickling = RLock()  # cloudpickle has one list of copied modules for all threads


def dumps_by_value(
    value: Any,
    override: Callable[[Any], Reduced | None] = lambda _: None,
    *,
    copied: Iterable[str] = (),
) -> bytes:
    """Pickle a value together with the code that it needs.

    Args:
        value: The value.
        override: Sees every object that isn't of a built-in type, and may return how to pickle it.
        copied: The names of modules whose code is copied, although they can be imported.

    Raises:
        BadValue: The code uses an object that can't be pickled.
    """
    enums = _Enums()

    class Pickler(pickling.Pickler):
        def reducer_override(self, obj: Any) -> Any:
            if (
                isinstance(obj, type)
                and issubclass(obj, Enum)
                and not is_importable(obj.__module__)
            ):
                enums.classes.append(obj)
            return override(obj) or _reduce(obj) or super().reducer_override(obj)

    buffer = io.BytesIO()
    try:
        with _pickling, _copying(copied):
            Pickler(buffer).dump(_Both(value, enums))
    except Exception as error:
        raise BadValue(
            f"The nodes can't be sent to another process ({error}). A setting, or a global "
            "variable that a handler uses, holds something like an open file or a running cluster. "
            "Pass the data that the node needs as a setting instead."
        ) from error
    return buffer.getvalue()


@contextmanager
def _copying(names: Iterable[str]) -> Iterator[None]:
    modules = [sys.modules[name] for name in names if is_importable(name)]
    for module in modules:
        cloudpickle.register_pickle_by_value(module)
    try:
        yield
    finally:
        for module in modules:
            cloudpickle.unregister_pickle_by_value(module)


def forget_copied_classes() -> None:
    """Make the next pickle of a class create a new class. cloudpickle would update its old copy."""
    cloudpickle.cloudpickle._DYNAMIC_CLASS_TRACKER_BY_ID.clear()


def dumps_class(cls: type) -> bytes:
    """Pickle a class, by value if a new process with this `sys.path` can't find its module.

    pytest's `--import-mode=importlib`, for example, creates such modules.
    """
    package = cls.__module__.partition(".")[0]
    if not is_importable(cls.__module__) or any(f.find_spec(package, None) for f in sys.meta_path):
        return dumps_by_value(cls)
    return dumps_by_value(cls, copied=[cls.__module__])


def is_importable(module: str) -> bool:
    """Whether another process gets a module's contents by importing it."""
    copied = cloudpickle.list_registry_pickle_by_value()
    return module != "__main__" and module in sys.modules and module not in copied


def is_constant(obj: Any) -> bool:
    """Whether an object is a sentinel or a constant, which is recognized by its identity."""
    return type(obj) is object or constant_name(obj) is not None


def needs_reduced(kind: Any) -> bool:
    """Whether `pickle` would run code of a value's class, or couldn't save the value at all."""
    is_foreign = str(kind.__module__).startswith(("ray.", "cloudpickle."))
    return not is_named_tuple_or_enum(kind) and not is_foreign and differs_from_pickle(kind)


def _reduce(obj: Any) -> Reduced | None:
    kind = type(obj)
    if id(obj) in _SENTINELS:
        return getattr, (dataclasses, _SENTINELS[id(obj)])
    if obj is os.environ:  # each process has its own, and a copy could carry secrets elsewhere
        return _import_global, ("os", "environ")
    if kind is CodeType:  # cloudpickle drops the file name, which tracebacks and feedback need
        return marshal.loads, (marshal.dumps(obj),)
    if kind in _LOCKS:
        return _new_lock, (kind is not type(threading.Lock()),)
    if needs_reduced(kind):
        return reduced(obj)[:2]
    if kind is MemberDescriptorType and not is_importable(obj.__objclass__.__module__):
        return type(None), ()  # a private slot, which the copy of its class doesn't need
    if kind is WeakKeyDictionary:  # `singledispatch` has one
        return WeakKeyDictionary, (dict(obj),)
    if is_constant(obj) and (name := constant_name(obj) or global_name(obj)):
        if is_importable(name[0]):
            return _import_global, name
        named = {} if kind is object else attributes(obj)
        return _new_constant, (kind, *name), named, None, None, _restore_attributes
    if has_slots(kind) and (not is_importable(kind.__module__) or _has_lost_slots(kind)):
        return by_attributes(obj)
    # `pickle` saves the following by name, which another process couldn't look up.
    is_by_name = kind in (_CACHED_FUNCTION, typing.NewType) or kind.__name__ == "TypeAliasType"
    if not is_by_name or (
        is_importable(obj.__module__) and "<locals>" not in repr(obj.__reduce__())
    ):
        return None
    if kind is _CACHED_FUNCTION:
        return _cached, (obj.__wrapped__, obj.cache_parameters())
    if kind is typing.NewType:
        return typing.NewType, (obj.__name__, obj.__supertype__)
    return kind, (obj.__name__, Any)  # only type checkers read the value of a type alias


def has_slots(kind: type) -> bool:
    """Whether a record class has slots, in place of which a copy of the class has a `__dict__`."""
    is_special = hasattr(kind, "__slots__") or hasattr(kind, "__setstate__")
    return is_special and SHAPES[kind].name in ("frozen", "record")


def _has_lost_slots(kind: type) -> bool:
    """Whether a class is the copy of one with slots, in a module that was copied as a whole."""
    return "__slots__" in vars(kind) and "__dict__" in vars(kind)


def by_attributes(obj: Any) -> Reduced:
    """Pickle an object in a form that suits its class whether or not that has slots."""
    return _new, (type(obj),), attributes(obj), None, None, _restore_attributes


def _new(kind: type) -> Any:
    return object.__new__(kind)


def _restore_attributes(value: Any, named: dict[str, Any]) -> None:
    set_attributes(value, named.items())


def _new_lock(is_reentrant: bool) -> Any:
    return threading.RLock() if is_reentrant else threading.Lock()


def _new_constant(kind: type, module: str, name: str) -> Any:
    value: Any = object.__new__(kind)
    declare_constant(value, module, name)
    return value


def _import_global(module: str, name: str) -> Any:
    return reduce(getattr, name.split("."), import_module(module))


def _cached(function: Any, options: dict[str, Any]) -> Any:
    return lru_cache(**options)(function)


class _Enums:
    """Restores the attributes that an enum's `__init__` gave its members."""

    def __init__(self) -> None:
        self.classes: list[type[Enum]] = []

    def __reduce__(self) -> Reduced:
        members = (member for cls in self.classes for member in cls.__members__.values())
        own = [
            (member, {k: v for k, v in vars(member).items() if not k.endswith("_")})
            for member in members
        ]
        return _restore_members, (own,)


def _restore_members(members: list[tuple[Enum, dict[str, Any]]]) -> None:
    for member, named in members:
        vars(member).update(named)


@dataclasses.dataclass
class _Both:
    """Pickles two objects in order, and unpickles as the first."""

    first: Any
    second: Any

    def __reduce__(self) -> Reduced:
        return _first, (self.first, self.second)


def _first(first: Any, _second: Any) -> Any:
    return first

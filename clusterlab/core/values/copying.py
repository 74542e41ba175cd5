"""Copies of values, for the disk, the network and the model checker.

As with `copy.deepcopy` and `pickle`, an object that a value refers to twice is one object in the
copy, and a value may contain itself. Immutable parts are shared rather than copied.
"""

from collections import OrderedDict
from typing import Any, TypeAlias

from clusterlab.core.values.objects import (
    reduced,
    restore,
    set_attributes,
    unsupported_value_error,
)
from clusterlab.core.values.shapes import (
    ATOMIC_TYPES,
    KNOWN_IMMUTABLE,
    PLAIN_RECORDS,
    SHAPES,
    all_immutable,
    attributes,
    is_immutable,
)

Copies: TypeAlias = dict[int, tuple[Any, Any]]
"""For the `id` of each object that has been copied, the object and its copy."""


def copy_value(value: Any) -> Any:
    """Return a deep copy of a value, as the disk or the network would make it.

    >>> job = {"done": False}
    >>> copied = copy_value({"by_id": {1: job}, "queue": [job]})
    >>> copied["by_id"][1] is copied["queue"][0], copied["queue"][0] is job
    (True, False)

    Raises:
        BadValue: The value can't be copied.
    """
    if type(value) in ATOMIC_TYPES:
        return value
    try:
        return _copy(value, {}, False)
    except RecursionError:
        raise unsupported_value_error("A value that is nested hundreds of levels deep") from None


def copy_graph(value: Any, copies: Copies) -> Any:
    """Return a deep copy of part of a node's memory, which may include callbacks that use the node.

    Args:
        value: The value.
        copies: The copies that have been made so far. New copies are added to it.

    Raises:
        BadValue: The value can't be copied.
    """
    if type(value) in ATOMIC_TYPES or id(value) in KNOWN_IMMUTABLE:
        return value
    return _copy(value, copies, True)


def _copy(value: Any, copies: Copies, is_memory: bool) -> Any:
    """Copy a value. A copy is registered before it is filled, since a part may refer back to it."""
    key, cls = id(value), type(value)
    if key in copies:
        return copies[key][1]
    new: Any
    if cls is list:
        copies[key] = value, (new := value.copy())
        for index, item in enumerate(value):
            if type(item) not in ATOMIC_TYPES and id(item) not in KNOWN_IMMUTABLE:
                new[index] = _copy(item, copies, is_memory)
        return new
    if cls is dict and all_immutable(value):
        copies[key] = value, (new := value.copy())
        items, target = value, new
    elif cls is set and all_immutable(value):
        copies[key] = value, (new := value.copy())
        return new
    elif cls in PLAIN_RECORDS and tuple(value.__dict__) == PLAIN_RECORDS[cls]:
        copies[key] = value, (new := object.__new__(cls))
        items, target = value.__dict__, new.__dict__
        target.update(items)
    else:
        return value if is_immutable(value) else _copy_by_shape(value, copies, is_memory)
    for name, item in items.items():
        if type(item) not in ATOMIC_TYPES and id(item) not in KNOWN_IMMUTABLE:
            target[name] = _copy(item, copies, is_memory)
    return new


def _copy_by_shape(value: Any, copies: Copies, is_memory: bool) -> Any:
    def copy_all(parts: Any) -> list[Any]:
        return [p if type(p) in ATOMIC_TYPES else _copy(p, copies, is_memory) for p in parts]

    key, shape = id(value), SHAPES[type(value)]
    if shape.name == "record":
        copies[key] = value, (new := object.__new__(type(value)))
        members = attributes(value)
        return set_attributes(new, zip(members, copy_all(members.values()), strict=True))
    if (shape.is_mutable and shape.name in ("list", "dict", "set")) or type(value) is OrderedDict:
        copies[key] = value, (new := shape.rebuild(value, ()))
        _fill(new, copy_all(shape.parts(value)))
        return new
    if shape.parts is reduced and (recipe := reduced(value)):
        constructor, arguments = copy_all(recipe[:2])
        if key not in copies:  # the arguments may refer back to the value
            copies[key] = value, (new := constructor(*arguments))
            restore(new, *copy_all(recipe[2:]))
        return copies[key][1]
    is_callback = not is_memory and shape.name in ("function", "cell")
    if is_callback and any(hasattr(type(part), "frozen_key") for part in shape.parts(value)):
        raise unsupported_value_error("Except in a volatile field, a function that uses `self`")
    new = shape.rebuild(value, copy_all(shape.parts(value)))
    return copies.setdefault(key, (value, new))[1]


def _fill(container: Any, parts: list[Any]) -> None:
    if isinstance(container, dict):
        for key, item in zip(parts[::2], parts[1::2], strict=True):
            container[key] = item
    else:
        (container.update if isinstance(container, set) else container.extend)(parts)

"""The changes that a step makes to durable fields, and how a disk applies them."""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from copy import copy
from itertools import compress, count
from operator import is_not
from typing import Any, NamedTuple

from clusterlab.core.values.appending import appended, was_appended_to
from clusterlab.core.values.comparing import is_unchanged
from clusterlab.core.values.copying import copy_value
from clusterlab.core.values.objects import set_attributes
from clusterlab.core.values.shapes import (
    KNOWN_IMMUTABLE,
    MUTABLE_TYPES,
    SHAPES,
    all_immutable,
    attributes,
    cache_immutable,
    has_shared_parts,
    is_immutable,
)

LONG_LOG_THRESHOLD = 64
"""A tuple that is longer than this and grows is assumed to be a log. See `diff`."""

_new_tuple = tuple.__new__  # builds a NamedTuple faster than its own constructor does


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


def diff(old: Any, new: Any) -> Any:
    """Return the change from `old` to `new`.

    If both are tuples, the change is a Splice. Otherwise, it is the new value.

    A NamedTuple is treated as a single value and is never spliced.
    """
    if type(old) is not tuple or type(new) is not tuple:
        return copy_value(new)
    if splice := append_only_splice(old, new):
        cache_immutable(new)  # otherwise, the next step would inspect every entry again
        return splice
    if not is_immutable(old) and (has_shared_parts(old) or has_shared_parts(new)):
        keep = len(old) if is_unchanged(new, old) else 0  # a splice would separate shared objects
    else:
        keep = common_prefix_length(old, new)
    return Splice(keep, copy_value(new[keep:]))


def append_only_splice(old: tuple[Any, ...], new: tuple[Any, ...]) -> Splice | None:
    """Return the change if `new` is a long, immutable log with more entries than `old`."""
    length = len(old)
    if not LONG_LOG_THRESHOLD < length < len(new) or new[length - 1] is not old[-1]:
        return None
    items = new[length:]
    if (
        (id(old) in KNOWN_IMMUTABLE or is_immutable(old))
        and all_immutable(items)
        and (was_appended_to(old, new) or new[:length] == old)  # only `==` is fast enough here
    ):
        return _new_tuple(Splice, (length, items))
    return None


def common_prefix_length(old: Any, new: Any) -> int:
    """Return the number of items at the start of a sequence that haven't changed."""
    replaced = compress(count(), map(is_not, old, new))
    changed = (index for index in replaced if not is_unchanged(new[index], old[index]))
    return next(changed, min(len(old), len(new)))


def snapshot_fields(fields: Mapping[str, Any], names: Iterable[str]) -> list[tuple[str, Any, Any]]:
    """Take a snapshot of fields for a later call to `changes_since`.

    Each field is stored as (name, value, copy). Only mutable values are copied.
    """
    return [
        (name, value := fields[name], None if is_immutable(value) else copy_value(value))
        for name in names
    ]


def changes_since(
    before: Iterable[tuple[str, Any, Any]], fields: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the fields that changed since `snapshot_fields`, each as its new value or a Splice."""
    changed: dict[str, Any] = {}
    for name, old, copied in before:
        add_change(changed, name, old if copied is None else copied, fields[name])
    return changed


def add_change(changed: dict[str, Any], name: str, saved: Any, value: Any) -> None:
    """If a field's value differs from its saved copy, add the change to `changed`."""
    if value is saved:
        return
    if type(saved) is tuple and type(value) is tuple:
        splice = diff(saved, value)  # compare only once, because logs are long
        if splice.items or splice.keep < len(saved):
            changed[name] = splice
    elif not is_unchanged(value, saved):
        changed[name] = copy_value(value)


def apply_change(old: Any, written: Any) -> Any:
    """Apply a saved change to `old`, and return the new value."""
    if type(written) is Splice:
        return appended(old[: written.keep], written.items)
    if type(written) is Patch:
        with suppress(LookupError, AttributeError, TypeError):  # `old` may be from another program
            return apply_patch(old, written, in_place=False)
        return old
    return copy_value(written)


def apply_patch(value: Any, patch: Patch, *, in_place: bool = True) -> Any:
    """Apply a patch to a value, and return the result.

    A value that is damaged or unknown, and therefore not a container, is returned unchanged.
    """
    has_attributes = SHAPES[type(value)].name in ("record", "frozen") and attributes(value)
    if type(value) not in MUTABLE_TYPES and not has_attributes:
        return value
    value = value if in_place else copy(value)
    for path, action, new in patch.edits:
        target: Any = value
        for key in path[:-1] if action in ("set", "delete") else path:
            inner = get_part(target, key)
            if not in_place:
                set_part(target, key, inner := copy(inner))
            target = inner
        if action == "set":
            set_part(target, path[-1], copy_value(new))
        elif action == "delete":
            target.pop(path[-1], None)
        elif action == "splice":
            target[new[0] :] = copy_value(new[1])
        elif action == "add":
            target.add(new)
        else:
            target.discard(new)
    return value


def get_part(parent: Any, key: Any) -> Any:
    """Follow one step of a path. A tracked container doesn't notice this."""
    if isinstance(parent, dict):
        return dict.__getitem__(parent, key)
    return list.__getitem__(parent, key) if isinstance(parent, list) else attributes(parent)[key]


def set_part(parent: Any, key: Any, value: Any) -> None:
    """Replace an item or an attribute. A tracked container doesn't notice this."""
    if isinstance(parent, dict):
        dict.__setitem__(parent, key, value)
    elif isinstance(parent, list):
        list.__setitem__(parent, key, value)
    else:
        set_attributes(parent, [(key, value)])

"""Find the changes to large durable fields without comparing their entire contents.

To see what a step changed, an engine normally copies each durable field and compares it afterward.
That takes time in proportion to the field's size. So once a list, dict or set has more than
LARGE_ITEMS items, the engine replaces it with a subclass that remembers which items a handler
wrote, or read and so might have modified. Only those items are compared with the last saved copy,
and the differences are saved as a `Patch`.

Two things could change an item without going through its container:

- Another reference to the item, such as a volatile field. Reference counts reveal these, and such
  an item is compared after every step.
- The `heapq` functions, which bypass the methods of a list subclass. Lists are not tracked in a
  node whose module imports them, or if they change length without notice.

As a backstop, a field is compared and saved in full once it has had as many patches as it has
items. That also limits how many patches a restart has to apply.
"""

import sys
from collections import defaultdict, deque
from collections.abc import Iterable
from dataclasses import fields
from functools import reduce
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Any

from clusterlab.core.components import classes_in
from clusterlab.core.tracked import TRACKED, Tracked, TrackedList, TrackedSet
from clusterlab.core.values import (
    FIXED,
    PLAIN,
    Edit,
    Patch,
    apply_patch,
    copy_value,
    equal,
    is_record,
    sort_key,
)

LARGE_ITEMS = 32
"""Containers with more items than this are tracked."""

Path = tuple[Any, ...]


class Tracker:
    """Tracks the large durable fields of one running node. `react` compares the other fields."""

    __slots__ = ("_budgets", "_kinds", "_postponed", "node", "saved", "untracked")

    def __init__(self, node: Any) -> None:
        self.node = node
        self.untracked: tuple[str, ...] = node._durable
        self.saved: dict[str, Any] = {}
        """A private copy of each tracked field, as it was last saved."""
        self._budgets: dict[str, int] = {}  # the number of patches until the next full save
        self._postponed: dict[str, list[Edit]] = {}  # edits that only reorder the keys of a dict
        self._kinds: dict[type, Any] | None = None
        self._adopt(self.untracked)

    def add_changes(self, changed: dict[str, Any]) -> None:
        """Add a step's changes of the tracked fields to its changes of the other fields."""
        for name in tuple(self.saved) if self.saved else ():
            edits: list[Edit] = []
            self._compare(self.node.__dict__, name, self.saved[name], (), edits)
            if edits:
                self._record(name, edits, changed)
        self._adopt(changed)

    def _record(self, name: str, edits: list[Edit], changed: dict[str, Any]) -> None:
        """Add a field's edits to `changed`, as a patch or as the field's whole value."""
        self._budgets[name] -= 1
        is_replaced = not edits[0].path and edits[0].action == "set"
        is_change = is_replaced or not _only_reorders(self.saved[name], edits)
        if is_replaced or (is_change and self._budgets[name] <= 0):
            changed[name] = edits[0].value if is_replaced else copy_value(self.node.__dict__[name])
            del self.saved[name]
            self._postponed.pop(name, None)
            self._list_untracked()
            return
        apply_patch(self.saved[name], Patch(tuple(edits)))
        for edit in edits:
            if edit.action == "set":
                self._track_path(name, edit.path)
        if is_change:
            changed[name] = Patch((*self._postponed.pop(name, ()), *edits))
        elif self._budgets[name] > 0:  # as in `step`, a new order alone doesn't cause a save
            self._postponed.setdefault(name, []).extend(edits)

    def _adopt(self, names: Iterable[str]) -> None:
        """Start tracking those of the fields that contain a large container."""
        attributes = self.node.__dict__
        for name in names:
            if type(attributes[name]) in FIXED or name in self.saved:
                continue
            if size := _largest(attributes[name]):
                self.saved[name] = saved = copy_value(attributes[name])
                self._budgets[name] = size
                self._track(attributes, name, saved)
                self._list_untracked()

    def _list_untracked(self) -> None:
        self.untracked = tuple(name for name in self.node._durable if name not in self.saved)

    # --- replacing containers ---

    def _track_path(self, name: str, path: Path) -> None:
        """Track the large containers in a value that has just been saved."""
        parent, key, saved = self.node.__dict__, name, self.saved[name]
        for step in path:
            parent, key, saved = _peek(parent, key), step, _peek(saved, step)
        self._track(parent, key, saved)

    def _track(self, parent: Any, key: Any, saved: Any) -> None:
        """Replace the large containers in `parent[key]`, whose contents equal `saved`."""
        if type(saved) in FIXED or type(saved) is deque:
            return
        is_shared = _has_other_references(parent, key)
        value = _peek(parent, key)
        if not is_shared and self._can_track(value):
            value = _tracked_copy(value)
            _poke(parent, key, value)
            value.mark_saved(saved)
        for inner in _mutable_keys(value):
            self._track(value, inner, _peek(saved, inner))
            if isinstance(value, Tracked) and _is_reachable_otherwise(value, inner):
                value._touched.setdefault(inner, False)

    def _can_track(self, value: Any) -> bool:
        kind = PLAIN.get(type(value), type(value))
        if kind not in TRACKED or len(value) <= LARGE_ITEMS:
            return False
        if self._kinds is None:
            self._kinds = dict(TRACKED)
            if _may_use_heapq(type(self.node)):
                del self._kinds[list]
        return kind in self._kinds

    # --- comparing ---

    def _compare(self, parent: Any, key: Any, saved: Any, path: Path, edits: list[Edit]) -> None:
        """Append the edits that turn `saved` into `parent[key]`."""
        value = _peek(parent, key)
        if value is saved:
            return
        if isinstance(value, Tracked) and value._saved is saved and _is_intact(value):
            if isinstance(value, TrackedList):
                self._compare_list(value, saved, path, edits)
            elif isinstance(value, TrackedSet):
                _compare_set(value, saved, path, edits)
            else:
                self._compare_dict(value, saved, path, edits)
        elif (keys := _common_keys(value, saved)) is not None:
            for inner in keys:
                self._compare(value, inner, _peek(saved, inner), (*path, inner), edits)
        elif not equal(value, saved):
            edits.append(Edit(path, "set", copy_value(value)))

    def _compare_dict(self, value: Any, saved: Any, path: Path, edits: list[Edit]) -> None:
        touched, value._touched = value._touched, {}
        for key, is_inserted in touched.items():
            if key in saved and (is_inserted or key not in value):
                edits.append(Edit((*path, key), "delete", None))
            if key not in value:
                continue
            if is_inserted:
                edits.append(Edit((*path, key), "set", copy_value(_peek(value, key))))
            else:
                self._compare(value, key, saved[key], (*path, key), edits)
        value._touched = _still_reachable(value, (key for key in touched if key in value))

    def _compare_list(self, value: Any, saved: Any, path: Path, edits: list[Edit]) -> None:
        keep, length = value._keep, len(value)
        touched = [index for index in value._touched if index < keep]
        for index in touched:
            self._compare(value, index, saved[index], (*path, index), edits)
        tail = list.__getitem__(value, slice(keep, None))
        if not equal(tail, saved[keep:]):
            edits.append(Edit(path, "splice", (keep, copy_value(tail))))
        del tail
        value._keep = length
        value._touched = _still_reachable(value, (*touched, *range(keep, length)))


def _compare_set(value: Any, saved: Any, path: Path, edits: list[Edit]) -> None:
    changed = (item for item in value._touched if (item in value) != (item in saved))
    edits += [
        Edit(path, "add" if item in value else "discard", item)
        for item in sorted(changed, key=sort_key)
    ]
    value._touched = {}


def _only_reorders(saved: Any, edits: list[Edit]) -> bool:
    """Whether the edits only remove keys and insert them again with equal values."""
    if len(edits) % 2:
        return False
    return all(
        (first.action, second.action, first.path) == ("delete", "set", second.path)
        and equal(reduce(_peek, first.path, saved), second.value)
        for first, second in zip(edits[::2], edits[1::2], strict=True)
    )


def _is_intact(value: Tracked) -> bool:
    return not isinstance(value, TrackedList) or value._length == len(value)


def _common_keys(value: Any, saved: Any) -> Iterable[Any] | None:
    """Return the keys of two untracked containers, if the containers have the same shape."""
    kind = type(value)
    if kind is not type(saved) or kind in FIXED:
        return None
    if kind is list:
        return range(len(value)) if len(value) == len(saved) <= LARGE_ITEMS else None
    if kind in (dict, defaultdict):
        return value if len(value) <= LARGE_ITEMS and equal([*value], [*saved]) else None
    return [field.name for field in fields(value)] if is_record(kind) else None


# --- access that doesn't mark an item as touched ---


def _peek(parent: Any, key: Any) -> Any:
    if isinstance(parent, dict):
        return dict.__getitem__(parent, key)
    if isinstance(parent, list):
        return list.__getitem__(parent, key)
    return parent[key] if type(parent) is deque else getattr(parent, key)


def _poke(parent: Any, key: Any, value: Any) -> None:
    if isinstance(parent, dict):
        dict.__setitem__(parent, key, value)
    elif isinstance(parent, list):
        list.__setitem__(parent, key, value)
    else:
        setattr(parent, key, value)


def _mutable_keys(value: Any) -> list[Any]:
    """Return the keys, indexes or field names under which a value holds mutable values."""
    items: Iterable[tuple[Any, Any]] = ()
    if type(value) in FIXED:
        return []
    if isinstance(value, dict):
        items = dict.items(value)
    elif isinstance(value, list):
        items = enumerate(list.__iter__(value))
    elif is_record(type(value)):
        items = ((field.name, getattr(value, field.name)) for field in fields(value))
    elif type(value) is deque:
        items = enumerate(value)
    return [key for key, item in items if type(item) not in FIXED]


def _largest(value: Any) -> int:
    """Return the size of the largest large container in a value, or 0 if there is none."""
    kind = type(value)
    if kind in FIXED or kind is deque:
        return 0
    if PLAIN.get(kind, kind) in TRACKED and len(value) > LARGE_ITEMS:
        return len(value)
    if kind is set or (
        kind in (dict, list)
        and FIXED.issuperset(map(type, value.values() if kind is dict else value))
    ):
        return 0  # the common case, checked without a loop in Python
    largest = 0
    for key in _mutable_keys(value):
        largest = max(largest, _largest(_peek(value, key)))
    return largest


def _tracked_copy(value: Any) -> Any:
    if isinstance(value, Tracked):
        return value
    kind = TRACKED[type(value)]
    return kind(value.default_factory, value) if type(value) is defaultdict else kind(value)


# --- changes that bypass a container ---


def _references(parent: Any, key: Any) -> int:
    return sys.getrefcount(_peek(parent, key))


_SOLE_REFERENCE = _references([[]], 0)


def _has_other_references(parent: Any, key: Any) -> bool:
    return _references(parent, key) > _SOLE_REFERENCE


def _is_reachable_otherwise(parent: Any, key: Any) -> bool:
    """Whether an item, or a mutable value inside it, can be changed without using `parent`."""
    if type(_peek(parent, key)) in FIXED:
        return False
    if _has_other_references(parent, key):
        return True
    value = _peek(parent, key)
    if isinstance(value, Tracked) and value._saved is not None:
        has_moved = isinstance(value, TrackedList) and value._keep < len(value)
        return has_moved or bool(value._touched)
    return any(_is_reachable_otherwise(value, inner) for inner in _mutable_keys(value))


def _still_reachable(parent: Any, keys: Iterable[Any]) -> dict[Any, bool]:
    return {key: False for key in keys if _is_reachable_otherwise(parent, key)}


def _may_use_heapq(node_class: type) -> bool:
    """Whether the modules of a node's methods import `heapq`, or the methods mention it."""
    for cls in classes_in(node_class):
        for method in vars(cls).values():
            if isinstance(function := getattr(method, "__wrapped__", method), FunctionType):
                imported = list(function.__globals__.values())
                names = [
                    v.__name__ for v in imported if isinstance(v, ModuleType | BuiltinFunctionType)
                ]
                if any(name.startswith("heap") for name in (*names, *function.__code__.co_names)):
                    return True
    return False

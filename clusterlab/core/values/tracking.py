"""Finds the changes that each step makes to the durable fields of a running node.

A tracker keeps a private copy of every durable field, and compares the field with it after each
step. That takes time in proportion to the field's size. So once a list, dict or set has more than
TRACKING_THRESHOLD items, the tracker replaces it with a subclass that remembers which items a
handler wrote, or read and so might have modified. Only those items are compared, and the
differences are saved as a `Patch`.

Two things can change an item without calling a method of its container:

- Another reference to the item, such as a volatile field. So a mutable item that a handler has
  touched is compared after every step, until a search of the node's fields finds no other
  reference to it.
- A function that treats the container as the built-in type, as those in `heapq` do. So the
  untouched items are checked too, with a comparison that runs in C (see `Tracked.is_intact`).
  That can't see inside an item, so a class that calls `dict.get` and the like isn't tracked.

A field is saved in full once it has had as many patches as it has items, which limits how many
patches a restart has to apply. A field that refers to one mutable object twice is always saved in
full, because a patch would give each place its own copy.
"""

from collections import defaultdict
from collections.abc import Iterable
from copy import copy
from itertools import islice
from typing import Any

from clusterlab.core.errors import BadValue
from clusterlab.core.values.bypassing import bypasses_tracking
from clusterlab.core.values.comparing import is_unchanged, sort_key
from clusterlab.core.values.copying import Copies, copy_graph, copy_value
from clusterlab.core.values.saving import (
    Edit,
    Patch,
    Splice,
    add_change,
    append_only_splice,
    apply_patch,
    get_part,
    set_part,
)
from clusterlab.core.values.shapes import (
    ATOMIC_TYPES,
    PLAIN_TYPES,
    SHAPES,
    all_immutable,
    attributes,
    cache_immutable,
    find_shared,
    has_shared_parts,
    is_immutable,
    mutable_parts,
    rebuild,
)
from clusterlab.core.values.tracked import (
    TRACKED_TYPES,
    Tracked,
    TrackedList,
    TrackedSet,
    tracked_copy,
)

TRACKING_THRESHOLD = 32
"""Containers with more items than this are tracked."""
MUTABLE_ITEM_COST = 40
"""How many immutable items a search passes in the time that it takes to compare a mutable one."""

Path = tuple[Any, ...]


class Tracker:
    """Finds the changes to the durable fields of one running node."""

    __slots__ = (
        "_avoidable_cost",
        "_class",
        "_compared",
        "_patches_left",
        "_search_cost",
        "_visited",
        "_was_bypassed",
        "node",
        "saved",
    )

    def __init__(self, node: Any) -> None:
        self.node = node
        self._class: type = type(node)
        self.saved: dict[str, Any] = node.saved()
        """A private copy of each durable field, as it was last saved."""
        # For each field that has a large container, the number of patches until its next full save.
        self._patches_left: dict[str, int] = {}
        # The work that a search for references could have avoided, and the cost of a search.
        self._avoidable_cost = self._search_cost = 0
        self._compared: dict[int, Tracked] = {}  # the containers whose touched items are known
        self._visited: list[Any] = []  # the mutable objects that the comparison of a field has met
        self._was_bypassed = False  # whether the node has ever bypassed a container's methods
        for name in node._durable:
            self._track_if_large(name)
        self._search_if_due()

    def copy(self) -> Tracker:
        """Return a tracker of a copy of the node, which will save the same patches as this one."""
        searched = find_shared(self.node)[1] if self._search_cost else ()
        tracked = [value for value in searched if isinstance(value, Tracked)]
        copies: Copies = {id(value): (value, type(value)()) for value in tracked}
        new = copy(self)
        new.node, new.saved = self.node._copy_with(copies), copy_graph(self.saved, copies)
        new._patches_left, new._compared, new._visited = dict(self._patches_left), {}, []
        for value in tracked:
            copies[id(value)][1].imitate(value, lambda part: copy_graph(part, copies))
        return new

    def changes(self) -> dict[str, Any]:
        """Return the fields that have changed since the last call, as in a `Save` effect.

        Raises:
            BadValue: A field holds something that can't be saved.
        """
        changed: dict[str, Any] = {}
        fields = self.node.__dict__
        large = tuple(self._patches_left) if self._patches_left else ()
        for name, saved in self.saved.items():
            value = fields[name]
            if value is saved or name in large:
                continue
            if (
                type(value) is tuple
                and type(saved) is tuple
                and (splice := append_only_splice(saved, value))
            ):
                changed[name], self.saved[name] = splice, value
                cache_immutable(value, saved)
            else:
                add_change(changed, name, saved, value)
                if name in changed:
                    self._update_saved_copy(name, changed[name])
        for name in large:
            if self._add_patch(changed, name):
                self._update_saved_copy(name, changed[name])
        if self._avoidable_cost:
            self._search_if_due()
        if self._compared:
            self._compared.clear()
        return changed

    def _update_saved_copy(self, name: str, change: Any) -> None:
        """Update the private copy of a field that has been saved in full or as a Splice."""
        value = self.node.__dict__[name]
        if type(change) is not Splice:
            self.saved[name] = change  # it is never modified, so the effect can share it
        elif is_immutable(self.saved[name]) and all_immutable(change.items):
            cache_immutable(value, self.saved[name])  # without looking at old entries again
            self.saved[name] = value
        else:
            self.saved[name] = self.saved[name][: change.keep] + change.items
        if self.saved[name] is not value:
            self._track_if_large(name)

    def _track_if_large(self, name: str) -> None:
        """If a field contains a large container, save its next changes as patches."""
        size = _largest_size(self.saved[name], set())
        if size and not bypasses_tracking(self._class) and not has_shared_parts(self.saved[name]):
            self.saved[name] = copy_value(self.saved[name])
            self._patches_left[name] = size
            self._avoidable_cost += size * MUTABLE_ITEM_COST

    def _add_patch(self, changed: dict[str, Any], name: str) -> bool:
        """Add the change to a large field. Return True if the field was saved in full instead."""
        edits: list[Edit] = []
        value = self.node.__dict__[name]
        visited: list[Any] = []
        self._visited = visited
        self._compare(value, self.saved[name], (), edits)
        if len(visited) > 1 and len({*map(id, visited)}) < len(visited):
            edits = [Edit((), "set", copy_value(value))]
        if not edits:
            return False
        self._patches_left[name] -= 1
        is_replaced = not edits[0].path and edits[0].action == "set"
        if is_replaced or self._patches_left[name] <= 0:
            changed[name] = edits[0].value if is_replaced else copy_value(value)
            del self._patches_left[name]
            return True
        changed[name] = patch = Patch(tuple(edits))
        apply_patch(self.saved[name], patch)
        for edit in edits:
            if edit.action == "set" and type(edit.value) not in ATOMIC_TYPES:
                self._avoidable_cost += _largest_size(edit.value, set()) * MUTABLE_ITEM_COST
        return False

    # --- comparing ---

    def _compare(self, value: Any, saved: Any, path: Path, edits: list[Edit]) -> None:
        """Append the edits that turn `saved` into `value`."""
        if value is saved:
            return
        if isinstance(value, Tracked) and value.saved is saved and self._has_complete_record(value):
            self._visited.append(value)
            if isinstance(value, TrackedList):
                self._compare_list(value, saved, path, edits)
            elif isinstance(value, TrackedSet):
                _compare_set(value, saved, path, edits)
            else:
                self._compare_dict(value, saved, path, edits)
        elif (keys := _common_keys(value, saved)) is not None:
            self._visited.append(value)
            for key in keys:
                self._compare(get_part(value, key), get_part(saved, key), (*path, key), edits)
        elif not is_unchanged(self._visit(value), saved):
            edits.append(Edit(path, "set", copy_value(value)))
        elif _is_large(value):
            self._avoidable_cost += len(value)

    def _visit(self, value: Any) -> Any:
        """Add every reference to a mutable object in a value to `_visited`. Return the value."""
        if type(value) not in ATOMIC_TYPES and not is_immutable(value):
            shared, searched = find_shared(value)
            self._visited += searched * 2 if shared else searched
        return value

    def _has_complete_record(self, value: Tracked) -> bool:
        """Whether a container's record of touched items is complete."""
        if not value.is_intact(always=self._was_bypassed):
            value.mark_saved(None)
            self._was_bypassed = True
            return False
        self._compared[id(value)] = value
        return True

    def _compare_dict(self, value: Any, saved: Any, path: Path, edits: list[Edit]) -> None:
        touched, first = value.touched, len(edits)
        for key, is_inserted in touched.items():
            if key in saved and (is_inserted or key not in value):
                edits.append(Edit((*path, key), "delete", None))
            if key not in value:
                continue
            if is_inserted:
                item = self._visit(get_part(value, key))
                edits.append(Edit((*path, key), "set", copy_value(item)))
            else:
                self._compare(get_part(value, key), saved[key], (*path, key), edits)
        if _restores_last_keys(edits[first:], saved, len(path)):
            del edits[first:]
        self._keep_mutable_keys(value, (key for key in touched if key in value))

    def _compare_list(self, value: Any, saved: Any, path: Path, edits: list[Edit]) -> None:
        keep, length = value.unmoved_count, len(value)
        touched = [index for index in value.touched if index < keep]
        for index in touched:
            self._compare(get_part(value, index), saved[index], (*path, index), edits)
        tail = list.__getitem__(value, slice(keep, None))
        if not all_immutable(tail):
            self._visit(tail)
        if not is_unchanged(tail, saved[keep:]):
            edits.append(Edit(path, "splice", (keep, copy_value(tail))))
        value.unmoved_count = length
        self._keep_mutable_keys(value, (*touched, *range(keep, length)))

    def _keep_mutable_keys(self, value: Any, keys: Iterable[Any]) -> None:
        value.touched = {key: False for key in keys if not is_immutable(get_part(value, key))}
        self._avoidable_cost += len(value.touched) * MUTABLE_ITEM_COST

    # --- searching for references ---

    def _search_if_due(self) -> None:
        """Search the node's fields, once the comparisons have cost as much as a search does."""
        if not self._patches_left or self._avoidable_cost < self._search_cost:
            return
        try:
            shared, searched = find_shared(self.node, self._parts_to_search)
        except BadValue:  # a volatile field can't be searched, so anything might be shared
            self._avoidable_cost, self._search_cost = 0, 2 * self._avoidable_cost
            return
        sizes = (len(item) for item in searched if type(item) in (dict, list, set))
        self._avoidable_cost, self._search_cost = (
            0,
            sum(sizes) + len(searched) * MUTABLE_ITEM_COST * 4,
        )
        for name in self._patches_left:
            _track(self.node.__dict__, name, self.saved[name], shared)

    def _parts_to_search(self, value: Any) -> Iterable[Any]:
        """Return the parts of a value to search. Nothing else refers to an untouched item."""
        if id(value) in self._compared:
            return [get_part(value, key) for key in value.touched]
        return mutable_parts(value)


def _compare_set(value: Any, saved: Any, path: Path, edits: list[Edit]) -> None:
    changed = (item for item in value.touched if (item in value) != (item in saved))
    edits += [
        Edit(path, "add" if item in value else "discard", item)
        for item in sorted(changed, key=sort_key)
    ]
    value.touched = {}


def _restores_last_keys(edits: list[Edit], saved: Any, depth: int) -> bool:
    """Whether the edits only remove the last keys of a dict, and put them back as they were."""
    count = len(edits) // 2
    if not count or [edit.action for edit in edits] != ["delete", "set"] * count:
        return False
    last = [*islice(reversed(saved.items()), count)][::-1]
    return all(
        first.path == second.path and is_unchanged((*second.path[depth:], second.value), item)
        for first, second, item in zip(edits[::2], edits[1::2], last, strict=False)
    )


def _common_keys(value: Any, saved: Any) -> Iterable[Any] | None:
    """Return the keys of two small containers or records, if they have the same keys."""
    cls = type(value)
    if cls is not type(saved) or cls in ATOMIC_TYPES:
        return None
    if cls is list:
        return range(len(value)) if len(value) == len(saved) <= TRACKING_THRESHOLD else None
    if cls is dict or cls is defaultdict:
        is_small = len(value) <= TRACKING_THRESHOLD and all_immutable(value)
        return value if is_small and is_unchanged([*value], [*saved]) else None
    if SHAPES[cls].name != "record" or is_immutable(value) or is_immutable(saved):
        return None
    names = [*attributes(value)]
    return names if names == [*attributes(saved)] else None


def _mutable_keys(value: Any) -> list[Any] | None:
    """Return the keys, indexes or attribute names under which a value holds mutable values.

    Return None if a patch can't address the value's parts, so that it is always saved in full.
    """
    cls = PLAIN_TYPES.get(type(value), type(value)) if isinstance(value, Tracked) else type(value)
    keys: Any
    if cls is list:
        keys, items = range(len(value)), list.copy(value)
    elif cls in TRACKED_TYPES:
        keys, items = value, [] if cls is set else [*dict.values(value)]
        if not ATOMIC_TYPES.issuperset(map(type, keys)) and not all_immutable(keys):
            return None
    elif SHAPES[cls].name == "record" and not is_immutable(value):
        keys = attributes(value)
        items = [*keys.values()]
    else:
        return None
    if ATOMIC_TYPES.issuperset(map(type, items)):
        return []  # the common case needs no loop in Python
    return [key for key, item in zip(keys, items, strict=True) if not is_immutable(item)]


def _is_large(value: Any) -> bool:
    return (type(value) in TRACKED_TYPES or isinstance(value, Tracked)) and len(
        value
    ) > TRACKING_THRESHOLD


def has_large_container(value: Any) -> bool:
    """Whether a value is or contains a list, dict or set that a tracker would track."""
    return _largest_size(value, set()) > 0


def _largest_size(value: Any, searched: set[int]) -> int:
    """Return the size of the largest large container in a value, or 0 if there is none."""
    if _is_large(value):
        return len(value)
    keys = _mutable_keys(value)
    if not keys or id(value) in searched:
        return 0
    searched.add(id(value))
    return max(_largest_size(get_part(value, key), searched) for key in keys)


def _track(parent: Any, key: Any, saved: Any, shared: set[int]) -> bool:
    """Track the large containers in `parent[key]`, whose contents equal `saved`.

    Args:
        shared: The `id` of every object to which the node has several references.

    Returns:
        Whether the value can be changed only by going through `parent`.
    """
    value = get_part(parent, key)
    is_exclusive = id(value) not in shared
    if isinstance(value, Tracked) and value.saved is saved:
        keys: list[Any] | None = [*value.touched]
    else:
        keys = _mutable_keys(value)
    if keys is None:
        return shared.isdisjoint(map(id, find_shared(value)[1]))
    if _is_large(value) and is_exclusive and not isinstance(value, Tracked):
        set_part(parent, key, value := tracked_copy(value))
    watched = [
        item_key
        for item_key in keys
        if not _track(value, item_key, get_part(saved, item_key), shared)
    ]
    if isinstance(value, Tracked):
        if value.saved is not saved:
            value.mark_saved(saved)
        value.touched = dict.fromkeys(watched, False)
        for inner in keys:
            if inner not in value.touched:
                value.replace(inner, _detached(get_part(value, inner)))
    return is_exclusive and not watched


def _detached(value: Any) -> Any:
    """Copy an item that is no longer watched, in case a global variable still refers to it."""
    is_safe = is_immutable(value) or isinstance(value, Tracked)
    return value if is_safe else rebuild(value, _detached)

"""Lists, dicts and sets that remember which of their items may have changed.

`tracking.py` explains how the engines use them. Copying, slicing or pickling one of these
containers produces an ordinary container.
"""

# ruff: noqa: D102 - these methods behave like those of the built-in types

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from operator import is_
from types import FunctionType
from typing import Any

from clusterlab.core.values.frozen import FREEZERS
from clusterlab.core.values.saving import set_part
from clusterlab.core.values.shapes import (
    ATOMIC_TYPES,
    all_immutable,
    is_immutable,
    register_container,
)

FULL_CHECK_ITEMS_MAX = 2_048
"""A dict or set of up to this size is checked in full after every step. So is every list."""
CHECK_BUDGET_PER_STEP = 256
"""A larger dict or set is checked in full every few steps, at this average cost per step.

Unlike a list, it can be bypassed only deliberately, with a call like `dict.update(self.data, x=1)`.
"""


def _all_immutable(values: Iterable[Any]) -> bool:
    return ATOMIC_TYPES.issuperset(map(type, values)) or all_immutable(values)


class Tracked:
    """The bookkeeping that all tracked containers share."""

    plain_type: type
    touched: dict[Any, bool]
    """The keys or indexes that may have changed. The value is True for a newly inserted key.

    The key of a mutable item stays here for as long as something else may refer to the item.
    """
    saved: Any
    """The copy that `touched` is relative to, or None if anything may have changed."""
    _expected: Any
    """An ordinary container of the same objects, to which `is_intact` applies the known changes."""
    _check_budget: int

    def __init__(self, *contents: Any) -> None:
        super().__init__(*contents)
        self.mark_saved(None)

    def mark_saved(self, saved: Any) -> None:
        """Record that the container now equals the copy `saved`."""
        self.saved, self.touched, self._check_budget = saved, {}, 0
        self._expected = None if saved is None else self._untracked()

    def is_intact(self, *, always: bool) -> bool:
        """Whether the container has changed only through its own methods.

        Args:
            always: Compare every item, even if the container has more than FULL_CHECK_ITEMS_MAX.
        """
        container: Any = self
        # A patch can't address a key that might change.
        if not all_immutable(self.touched) or not self._apply_known_changes():
            return False
        self._check_budget += CHECK_BUDGET_PER_STEP
        if len(container) != len(self._expected):
            return False
        if not always and len(container) > max(FULL_CHECK_ITEMS_MAX, self._check_budget):
            return True
        self._check_budget = 0
        if isinstance(container, dict):
            return all(map(is_, dict.values(container), self._expected.values()))
        return bool(self._expected == container)

    def replace(self, key: Any, value: Any) -> None:
        """Replace an item with an equal one, without marking it as touched."""
        set_part(self, key, value)
        self._expected[key] = value

    def imitate(self, other: Tracked, copy: Callable[[Any], Any]) -> None:
        """Fill this empty container with copies of another one's items and bookkeeping."""
        items = copy(other._untracked())
        arguments = (items.default_factory, items) if type(items) is defaultdict else (items,)
        super().__init__(*arguments)
        vars(self).update(copy(vars(other)))

    def _apply_known_changes(self) -> bool:
        """Update `_expected` for the touched keys. Return False if that reveals other changes."""
        raise NotImplementedError

    def __reduce_ex__(self, _protocol: Any) -> tuple[Any, ...]:
        plain = self.plain_type(self)
        return self.plain_type, (plain,)

    def __repr__(self) -> str:
        return repr(self._untracked())

    def _untracked(self) -> Any:
        """Return an ordinary container with the same items, without marking them as touched."""
        raise NotImplementedError


class _TrackedMapping(Tracked, dict[Any, Any]):
    def __getitem__(self, key: Any) -> Any:
        value = dict.__getitem__(self, key)
        if type(value) not in ATOMIC_TYPES and not is_immutable(value):
            self.touched.setdefault(key, False)
        return value

    def __setitem__(self, key: Any, value: Any) -> None:
        if key in self:
            self.touched.setdefault(key, False)
        else:  # keep new keys in the order of their insertion
            self.touched.pop(key, None)
            self.touched[key] = True
        dict.__setitem__(self, key, value)

    def __delitem__(self, key: Any) -> None:
        dict.__delitem__(self, key)
        self.touched.setdefault(key, False)

    def __iter__(self) -> Iterator[Any]:
        return dict.__iter__(self)  # overriding this makes `dict(self)` call `__getitem__`

    def __ior__(self, items: Any) -> Any:
        self.update(items)
        return self

    def get(self, key: Any, default: Any = None) -> Any:
        return self[key] if key in self else default

    def setdefault(self, key: Any, default: Any = None) -> Any:
        if key not in self:
            self[key] = default
        return self[key]

    def pop(self, key: Any, *default: Any) -> Any:
        if key in self:
            self.touched.setdefault(key, False)
        return dict.pop(self, key, *default)

    def popitem(self) -> tuple[Any, Any]:
        key, value = dict.popitem(self)
        self.touched.setdefault(key, False)
        return key, value

    def update(self, *items: Any, **keyword_items: Any) -> None:
        for key, value in dict(*items, **keyword_items).items():
            self[key] = value

    def clear(self) -> None:
        self.saved = None
        dict.clear(self)

    def values(self) -> Any:
        self._touch_all()
        return dict.values(self)

    def items(self) -> Any:
        self._touch_all()
        return dict.items(self)

    def copy(self) -> Any:
        self._touch_all()
        return self._untracked()

    def __or__(self, other: Any) -> Any:
        return self.copy() | other

    def __reduce_ex__(self, protocol: Any) -> Any:
        plain = self.copy()
        return (dict, (plain,)) if type(plain) is dict else plain.__reduce_ex__(protocol)

    def _apply_known_changes(self) -> bool:
        expected = self._expected
        for key, is_inserted in self.touched.items():
            if is_inserted or key not in self:
                expected.pop(key, None)
            elif key not in expected:
                return False
            if key in self:
                expected[key] = dict.__getitem__(self, key)
        return next(reversed(expected), None) is next(reversed(self), None)

    def _touch_all(self) -> None:
        if not _all_immutable(dict.values(self)):
            for key in self:
                self.touched.setdefault(key, False)


class TrackedDict(_TrackedMapping):
    """A large dict in a durable field."""

    plain_type = dict

    def _untracked(self) -> Any:
        return dict(dict.items(self))


class TrackedDefaultDict(_TrackedMapping, defaultdict[Any, Any]):
    """A large defaultdict in a durable field."""

    plain_type = defaultdict

    def __copy__(self) -> Any:
        return self.copy()

    def _untracked(self) -> Any:
        return defaultdict(self.default_factory, dict.items(self))


class TrackedList(Tracked, list[Any]):
    """A large list in a durable field."""

    plain_type = list
    unmoved_count: int
    """The number of leading items that are still at their saved positions."""

    def mark_saved(self, saved: Any) -> None:
        """Record that the list now equals the copy `saved`."""
        super().mark_saved(saved)
        self.unmoved_count = len(self)

    def is_intact(self, *, always: bool) -> bool:  # noqa: ARG002 - a list is always checked
        expected, keep = self._expected, self.unmoved_count
        if keep > len(self):
            return False
        for index in self.touched:
            if index < keep:
                expected[index] = list.__getitem__(self, index)
        expected[keep:] = list.__getitem__(self, slice(keep, None))
        if not expected:
            return True
        # A class that defines its own order may consider different items equal, as ties in a heap.
        if type(type(expected[0]).__lt__) is FunctionType:
            return all(map(is_, expected, list.__iter__(self)))
        return expected[0] is list.__getitem__(self, 0) and bool(expected == self)

    def __getitem__(self, index: Any) -> Any:
        value = list.__getitem__(self, index)
        if type(index) is slice:
            if not _all_immutable(value):
                self.touched.update(dict.fromkeys(range(len(self))[index], False))
        elif type(value) not in ATOMIC_TYPES and not is_immutable(value):
            self.touched[range(len(self))[index]] = False
        return value

    def __setitem__(self, index: Any, value: Any) -> None:
        if type(index) is slice:
            self._shift(self._first_position(index), list.__setitem__, index, value)
        else:
            list.__setitem__(self, index, value)
            self.touched[range(len(self))[index]] = False

    def __delitem__(self, index: Any) -> None:
        self._shift(self._first_position(index), list.__delitem__, index)

    def __iter__(self) -> Iterator[Any]:
        for index, value in enumerate(list.__iter__(self)):
            if type(value) not in ATOMIC_TYPES and not is_immutable(value):
                self.touched[index] = False
            yield value

    def __reversed__(self) -> Iterator[Any]:
        return (self[index] for index in reversed(range(len(self))) if index < len(self))

    def __iadd__(self, items: Any) -> Any:
        self.extend(items)
        return self

    def __imul__(self, count: Any) -> Any:
        return self._shift(0, list.__imul__, count)

    def __add__(self, other: Any) -> Any:
        return self[:] + other

    def __radd__(self, other: Any) -> Any:
        self.copy()  # marks the items, which the other operand is about to share
        return NotImplemented

    def __mul__(self, count: Any) -> Any:
        return self[:] * count

    __rmul__ = __mul__

    def extend(self, items: Any) -> None:
        list.extend(self, list(items))  # if `items` is this list, that marks its items

    def insert(self, index: Any, value: Any) -> None:
        self._shift(self._first_position(index), list.insert, index, value)

    def pop(self, index: Any = -1) -> Any:
        return self._shift(self._first_position(index), list.pop, index)

    def remove(self, value: Any) -> None:
        del self[self.index(value)]

    def clear(self) -> None:
        self._shift(0, list.clear)

    def reverse(self) -> None:
        self._shift(0, list.reverse)

    def sort(self, **options: Any) -> None:
        self._shift(0, lambda items: list.sort(items, **options))

    def copy(self) -> Any:
        return self[:]

    def _first_position(self, index: Any) -> int:
        """Return the lowest position that an index or a slice affects."""
        if type(index) is not slice:
            return slice(index, None).indices(len(self))[0]
        start, _, stride = index.indices(len(self))
        return int(start) if stride > 0 else 0

    def _shift(self, first: int, method: Callable[..., Any], *args: Any) -> Any:
        """Call a method that may move or remove the items from position `first` onward."""
        self.unmoved_count = min(self.unmoved_count, first)
        return method(self, *args)

    def _untracked(self) -> Any:
        return list.copy(self)


class TrackedSet(Tracked, set[Any]):
    """A large set in a durable field."""

    plain_type = set

    def add(self, item: Any) -> None:
        if item not in self:
            set.add(self, item)
            if item in self.touched:  # it may replace an equal item of another type
                self.saved = None
            self.touched[item] = True

    def discard(self, item: Any) -> None:
        if item in self:
            self.remove(item)

    def remove(self, item: Any) -> None:
        set.remove(self, item)
        self.touched.setdefault(item, False)

    def pop(self) -> Any:
        item = set.pop(self)
        self.touched.setdefault(item, False)
        return item

    def update(self, *others: Iterable[Any]) -> None:
        for item in set().union(*others):
            self.add(item)

    def difference_update(self, *others: Iterable[Any]) -> None:
        for item in set().union(*others):
            self.discard(item)

    def intersection_update(self, *others: Iterable[Any]) -> None:
        self.saved = None
        set.intersection_update(self, *others)

    def symmetric_difference_update(self, other: Iterable[Any]) -> None:
        self.saved = None
        set.symmetric_difference_update(self, other)

    def clear(self) -> None:
        self.saved = None
        set.clear(self)

    def __ior__(self, other: Any) -> Any:  # type: ignore[misc]
        self.update(other)
        return self

    def __isub__(self, other: Any) -> Any:  # type: ignore[misc]
        self.difference_update(other)
        return self

    def __iand__(self, other: Any) -> Any:  # type: ignore[misc]
        self.intersection_update(other)
        return self

    def __ixor__(self, other: Any) -> Any:  # type: ignore[misc]
        self.symmetric_difference_update(other)
        return self

    def _apply_known_changes(self) -> bool:
        for item in self.touched:
            (self._expected.add if item in self else self._expected.discard)(item)
        return True

    def _untracked(self) -> Any:
        return set(self)


TRACKED_TYPES: dict[type, Any] = {
    cls.plain_type: cls for cls in (TrackedDict, TrackedDefaultDict, TrackedList, TrackedSet)
}
for _plain, _tracked in TRACKED_TYPES.items():
    register_container(_tracked, _plain)
FREEZERS.update({TRACKED_TYPES[plain]: FREEZERS[plain] for plain in (dict, list, set)})


def tracked_copy(value: Any) -> Any:
    """Return a tracked container with the same items as an ordinary one."""
    cls = TRACKED_TYPES[type(value)]
    return cls(value.default_factory, value) if type(value) is defaultdict else cls(value)

"""Lists, dicts and sets that remember which of their items may have changed.

`tracking.py` explains how the engines use them. Copying, slicing or pickling one of these
containers produces an ordinary container.
"""

# ruff: noqa: D102 - these methods behave like those of the built-in types

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from clusterlab.core.frozen import FREEZERS
from clusterlab.core.values import FIXED, PLAIN


class Tracked:
    """The bookkeeping that all tracked containers share."""

    plain: type
    _touched: dict[Any, bool]
    """The keys or indexes that may have changed. The value is True for a newly inserted key."""
    _saved: Any
    """The copy that `_touched` is relative to, or None if anything may have changed."""

    def __init__(self, *contents: Any) -> None:
        super().__init__(*contents)
        self.mark_saved(None)

    def mark_saved(self, saved: Any) -> None:
        """Record that the container now equals the copy `saved`."""
        self._saved, self._touched = saved, {}

    def __reduce_ex__(self, _protocol: Any) -> tuple[Any, ...]:
        plain = self.plain(self)
        return self.plain, (plain,)

    def __repr__(self) -> str:
        return repr(self._untracked())

    def _untracked(self) -> Any:
        """Return an ordinary container with the same items, without marking them as touched."""
        raise NotImplementedError


class _TrackedMapping(Tracked, dict[Any, Any]):
    def __getitem__(self, key: Any) -> Any:
        value = dict.__getitem__(self, key)
        if type(value) not in FIXED:
            self._touched.setdefault(key, False)
        return value

    def __setitem__(self, key: Any, value: Any) -> None:
        if key in self:
            self._touched.setdefault(key, False)
        else:  # keep new keys in the order of their insertion
            self._touched.pop(key, None)
            self._touched[key] = True
        dict.__setitem__(self, key, value)

    def __delitem__(self, key: Any) -> None:
        dict.__delitem__(self, key)
        self._touched.setdefault(key, False)

    def __iter__(self) -> Iterator[Any]:
        return dict.__iter__(self)  # overriding this makes `dict(self)` call `__getitem__`

    def __ior__(self, items: Any) -> Any:
        self.update(items)
        return self

    def get(self, key: Any, default: Any = None) -> Any:
        return self[key] if key in self else default  # noqa: SIM401 - this is `get`

    def setdefault(self, key: Any, default: Any = None) -> Any:
        if key not in self:
            self[key] = default
        return self[key]

    def pop(self, key: Any, *default: Any) -> Any:
        if key in self:
            self._touched.setdefault(key, False)
        return dict.pop(self, key, *default)

    def popitem(self) -> tuple[Any, Any]:
        key, value = dict.popitem(self)
        self._touched.setdefault(key, False)
        return key, value

    def update(self, *items: Any, **named: Any) -> None:
        for key, value in dict(*items, **named).items():
            self[key] = value

    def clear(self) -> None:
        self._saved = None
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

    def _touch_all(self) -> None:
        if not FIXED.issuperset(map(type, dict.values(self))):
            for key in self:
                self._touched.setdefault(key, False)


class TrackedDict(_TrackedMapping):
    """A large dict in a durable field."""

    plain = dict

    def _untracked(self) -> Any:
        return dict(dict.items(self))


class TrackedDefaultDict(_TrackedMapping, defaultdict[Any, Any]):
    """A large defaultdict in a durable field."""

    plain = defaultdict

    def __copy__(self) -> Any:
        return self.copy()

    def _untracked(self) -> Any:
        return defaultdict(self.default_factory, dict.items(self))


class TrackedList(Tracked, list[Any]):
    """A large list in a durable field."""

    plain = list
    _keep: int
    """The number of leading items that are still at their saved positions."""
    _length: int
    """The length that results from the operations that this class has seen."""

    def mark_saved(self, saved: Any) -> None:
        """Record that the list now equals the copy `saved`."""
        super().mark_saved(saved)
        self._keep = self._length = len(self)

    def __getitem__(self, index: Any) -> Any:
        value = list.__getitem__(self, index)
        if type(index) is slice:
            if not FIXED.issuperset(map(type, value)):
                self._touched.update(dict.fromkeys(range(len(self))[index], False))
        elif type(value) not in FIXED:
            self._touched[range(len(self))[index]] = False
        return value

    def __setitem__(self, index: Any, value: Any) -> None:
        if type(index) is slice:
            self._shift(self._first(index), list.__setitem__, index, value)
        else:
            list.__setitem__(self, index, value)
            self._touched[range(len(self))[index]] = False

    def __delitem__(self, index: Any) -> None:
        self._shift(self._first(index), list.__delitem__, index)

    def __iter__(self) -> Iterator[Any]:
        for index, value in enumerate(list.__iter__(self)):
            if type(value) not in FIXED:
                self._touched[index] = False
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

    def append(self, value: Any) -> None:
        list.append(self, value)
        self._length += 1

    def extend(self, items: Any) -> None:
        self._shift(len(self), list.extend, list(items))

    def insert(self, index: Any, value: Any) -> None:
        self._shift(self._first(index), list.insert, index, value)

    def pop(self, index: Any = -1) -> Any:
        return self._shift(self._first(index), list.pop, index)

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

    def _first(self, index: Any) -> int:
        """Return the lowest position that an index or a slice affects."""
        if type(index) is not slice:
            return slice(index, None).indices(len(self))[0]
        start, _, stride = index.indices(len(self))
        return int(start) if stride > 0 else 0

    def _shift(self, first: int, method: Callable[..., Any], *args: Any) -> Any:
        """Call a method that may move or remove the items from position `first` onward."""
        self._keep = min(self._keep, first)
        before = len(self)
        result = method(self, *args)
        self._length += len(self) - before
        return result

    def _untracked(self) -> Any:
        return list.copy(self)


class TrackedSet(Tracked, set[Any]):
    """A large set in a durable field."""

    plain = set

    def add(self, item: Any) -> None:
        if item not in self:
            set.add(self, item)
            self._touched[item] = True

    def discard(self, item: Any) -> None:
        if item in self:
            self.remove(item)

    def remove(self, item: Any) -> None:
        set.remove(self, item)
        self._touched.setdefault(item, False)

    def pop(self) -> Any:
        item = set.pop(self)
        self._touched.setdefault(item, False)
        return item

    def update(self, *others: Iterable[Any]) -> None:
        for item in set().union(*others):
            self.add(item)

    def difference_update(self, *others: Iterable[Any]) -> None:
        for item in set().union(*others):
            self.discard(item)

    def intersection_update(self, *others: Iterable[Any]) -> None:
        self._saved = None
        set.intersection_update(self, *others)

    def symmetric_difference_update(self, other: Iterable[Any]) -> None:
        self._saved = None
        set.symmetric_difference_update(self, other)

    def clear(self) -> None:
        self._saved = None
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

    def _untracked(self) -> Any:
        return set(self)


TRACKED: dict[type, Any] = {
    kind.plain: kind for kind in (TrackedDict, TrackedDefaultDict, TrackedList, TrackedSet)
}
PLAIN.update({tracked: plain for plain, tracked in TRACKED.items()})
FREEZERS.update({TRACKED[plain]: FREEZERS[plain] for plain in (dict, list, set)})

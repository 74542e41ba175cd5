"""A stand-in for a long tuple, to which items can be appended without copying the others.

`log += (entry,)` copies the whole log, so building a log that way takes quadratic time.
`appended(log, entries)` gives an equal result. Once the log is long, that result is a `LongTuple`,
which keeps its items in chunks, and shares the full chunks with the earlier versions of the log.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import total_ordering
from itertools import chain
from typing import Any, TypeVar, cast

from clusterlab.core.values.shapes import (
    IMMUTABLE_CONTAINERS,
    PLAIN_TYPES,
    SHAPES,
    Shape,
    all_immutable,
    is_immutable,
)

T = TypeVar("T")

PLAIN_MAX = 1_024
"""Up to this length, a log stays an ordinary tuple, which is quicker to index."""
CHUNK = 128
"""The number of items in a full chunk."""


def appended(log: tuple[T, ...], entries: Iterable[T]) -> tuple[T, ...]:
    """Return `log + tuple(entries)`, without copying a long log of immutable entries.

    >>> log = appended(tuple(range(5_000)), ["new"])
    >>> isinstance(log, tuple), len(log), log[-2:]
    (True, 5001, (4999, 'new'))
    """
    added = tuple(entries)
    if added and type(log) is tuple and len(log) > PLAIN_MAX and is_immutable(log):
        log = cast(tuple[T, ...], LongTuple((), log))
    return log + added


def as_plain(value: Any) -> Any:
    """Convert a `LongTuple` to an ordinary tuple. Return any other value unchanged."""
    return tuple(value) if type(value) is LongTuple else value


@total_ordering
class LongTuple(Sequence[Any]):
    """A sequence of immutable items that compares, hashes, prints and pickles as a tuple."""

    __slots__ = ("_chunks", "_length", "_tail")

    def __init__(self, chunks: tuple[tuple[Any, ...], ...], tail: tuple[Any, ...]) -> None:
        self._length = len(chunks) * CHUNK + len(tail)
        if len(tail) >= CHUNK:
            full = len(tail) - len(tail) % CHUNK
            chunks += tuple(tail[start : start + CHUNK] for start in range(0, full, CHUNK))
            tail = tail[full:]
        self._chunks, self._tail = chunks, tail

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        # This satisfies `isinstance`. A subclass of tuple would too, but functions written in C
        # would bypass its methods and silently see no items.
        return tuple

    def added_since(self, old: "LongTuple") -> tuple[Any, ...] | None:
        """Return the items that follow those of `old`, or None if `old` isn't a prefix."""
        count = len(old._chunks)
        if self._chunks is old._chunks:
            rest = self._tail
        elif self._chunks[:count] == old._chunks:
            rest = self[count * CHUNK :]
        else:
            return None
        shared = len(old._tail)
        return rest[shared:] if rest[:shared] == old._tail else None

    def __len__(self) -> int:
        return self._length

    def __iter__(self) -> Iterator[Any]:
        return chain(*self._chunks, self._tail)

    def __getitem__(self, index: Any) -> Any:
        if type(index) is slice:
            return self._slice(index)
        if type(index) is not int or not -self._length <= index < self._length:
            return tuple(self)[index]  # raises the same error as a tuple
        chunk, offset = divmod(index % self._length, CHUNK)
        return self._chunks[chunk][offset] if chunk < len(self._chunks) else self._tail[offset]

    def _slice(self, part: slice) -> tuple[Any, ...]:
        start, stop, step = part.indices(self._length)
        if step != 1:
            return tuple(self)[part]
        if start >= stop:
            return ()
        first, last = start // CHUNK, (stop - 1) // CHUNK
        chunks = self._chunks[first : last + 1]
        items = tuple(chain(*chunks, self._tail)) if chunks else self._tail
        return items[start - first * CHUNK : stop - first * CHUNK]

    def __add__(self, other: Any) -> Any:
        if not isinstance(other, tuple) or not all_immutable(other):
            return tuple(self) + other
        return LongTuple(self._chunks, self._tail + tuple(other)) if other else self

    def __radd__(self, other: Any) -> Any:
        return other + tuple(self) if isinstance(other, tuple) else NotImplemented

    def __mul__(self, count: int) -> tuple[Any, ...]:
        return tuple(self) * count

    __rmul__ = __mul__

    def __eq__(self, other: object) -> bool:
        if type(other) is LongTuple:
            return self._tail == other._tail and self._chunks == other._chunks
        if isinstance(other, tuple):
            return self._length == len(other) and tuple(self) == other
        return NotImplemented

    def __lt__(self, other: Any) -> bool:
        return tuple(self) < tuple(other) if isinstance(other, tuple) else NotImplemented

    def __hash__(self) -> int:
        return hash(tuple(self))

    def __repr__(self) -> str:
        return repr(tuple(self))

    def __reduce__(self) -> tuple[Any, ...]:
        return tuple, (tuple(self),)


TUPLE_TYPES = frozenset((tuple, LongTuple))
"""The types that a log can have. `isinstance(value, tuple)` would accept a NamedTuple too."""

PLAIN_TYPES[LongTuple] = tuple
SHAPES[LongTuple] = Shape("tuple", False, iter, lambda _, new: tuple(new))
IMMUTABLE_CONTAINERS.add(LongTuple)

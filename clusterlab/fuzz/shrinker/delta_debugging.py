"""Delta debugging (Zeller and Hildebrandt 2002), which shrinks a failing list to a minimal sublist.

The list can hold faults, steps of a run or operations of a history. An oracle function reports
whether a sublist still fails. The algorithm is `ddmin`, from figure 3 of "Simplifying and Isolating
Failure-Inducing Input". It splits the list into n chunks. If one chunk fails on its own, the
algorithm continues with that chunk. Otherwise, it tries removing each chunk in turn. If that
doesn't work either, it switches to smaller chunks. The result is 1-minimal: no single item can be
removed, although a shorter failing list may exist.

Differences from the paper:

- The empty list is tried first, in case the failure doesn't depend on any item.
- Chunks are removed from last to first, because late items are rarely the root cause.
- The oracle may report which items it used, so that the rest can be dropped at once.
- With `together=2`, no pair of items can be removed either.
"""

import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import combinations
from math import inf
from typing import Generic, TypeAlias, TypeVar

from clusterlab.core.errors import ClusterlabError, ScenarioError

T = TypeVar("T")

TRIES_MAX = 5_000

Oracle: TypeAlias = Callable[[list[T]], bool | Sequence[T]]
_Kept: TypeAlias = tuple[int, ...]


def shrink(
    items: Sequence[T],
    fails: Oracle[T],
    *,
    tries_max: int = TRIES_MAX,
    until_s: float = inf,
    together: int = 1,
) -> tuple[T, ...]:
    """Find a short subsequence of `items` that still fails.

    Pressing Ctrl-C stops the search and returns the best result so far.

    Args:
        items: The failing list.
        fails: The oracle, a deterministic function that returns whether a sublist fails in the same
            way. If it raises ClusterlabError, the sublist counts as passing. Instead of True, the
            oracle may return the items that it used (the same objects, in order). Those items must
            also fail on their own.
        tries_max: The maximum number of oracle calls during the search.
        until_s: A deadline for the search, as a value of `time.process_time()`.
        together: Also try removing up to this many items at once. The number of attempts grows as
            the list's length raised to this power.

    Returns:
        The shortest failing subsequence found, confirmed by one more call of the oracle.

    Raises:
        ScenarioError: If `items` doesn't fail, or the oracle gives inconsistent results.

    >>> shrink(range(100), lambda part: 7 in part and 42 in part)
    (7, 42)
    """
    whole = tuple(range(len(items)))
    search = _Search(items, fails, tries_max, until_s, whole)
    if not search.try_(whole):
        raise ScenarioError(
            f"This list of {len(items)} items does not fail, so there is nothing to shrink. Pass "
            "the list and the oracle from the failing run, with the same seed."
        )
    with suppress(_EnoughError, KeyboardInterrupt):
        search.run()
        while any(search.without(size) for size in range(2, together + 1)):
            search.run()
    if search.ask(search.best) is None:
        raise ScenarioError(
            f"The same {len(search.best)} items failed once but passed when run again, so the "
            "result depends on something else, such as a clock, a live cluster or a changing "
            "seed. Run it in the simulator with a fixed seed, and then shrink again."
        )
    return tuple(items[index] for index in search.best)


class _EnoughError(Exception):
    """Raised when the search reaches its limit on attempts or time."""


class _Search(Generic[T]):
    """A search for the shortest failing sublist, represented as a tuple of indexes into `items`."""

    def __init__(
        self, items: Sequence[T], fails: Oracle[T], tries_max: int, until_s: float, best: _Kept
    ) -> None:
        self._items, self._fails = items, fails
        self._tries_max, self._until_s = tries_max, until_s
        self._known: dict[_Kept, _Kept | None] = {}
        self.best = best

    def try_(self, kept: _Kept) -> bool:
        """Return whether these items fail, and update the best result if they do."""
        if kept not in self._known:
            is_late = self._known and time.process_time() > self._until_s
            if len(self._known) >= self._tries_max or is_late:
                raise _EnoughError
            self._known[kept] = self.ask(kept)
        used = self._known[kept]
        if used is not None and len(used) < len(self.best):
            self.best = used
        return used is not None

    def ask(self, kept: _Kept) -> _Kept | None:
        """Call the oracle. Return the indexes that it used, or None if these items pass."""
        part = [self._items[index] for index in kept]
        try:
            answer = self._fails(part)
        except ClusterlabError:
            return None
        if isinstance(answer, bool):
            return kept if answer else None
        used = set(map(id, answer))
        return tuple(index for index, item in zip(kept, part, strict=True) if id(item) in used)

    def run(self) -> None:
        """Remove items until no single item can be removed."""
        if not self.best or self.try_(()):
            return
        pieces = 2
        while len(self.best) > 1:
            pieces = min(pieces, len(self.best))
            parts = _cut(self.best, pieces)
            if any(self.try_(part) for part in parts):  # "reduce to subset"
                pieces = 2
                continue
            if self._without_one(parts):  # "reduce to complement"
                pieces = max(pieces - 1, 2)
            elif pieces < len(self.best):  # "increase granularity"
                pieces = 2 * pieces
            else:
                return

    def without(self, size: int) -> bool:
        """Try to remove any group of `size` items, and return whether that succeeded."""
        best = self.best
        for left_out in combinations(reversed(best), size):
            if self.try_(tuple(index for index in best if index not in left_out)):
                return True
        return False

    def _without_one(self, parts: list[_Kept]) -> bool:
        """Try to remove one chunk, and return whether that succeeded."""
        for place in reversed(range(len(parts))):
            rest = tuple(i for at, part in enumerate(parts) if at != place for i in part)
            if self.try_(rest):
                return True
        return False


def _cut(kept: _Kept, pieces: int) -> list[_Kept]:
    size, more = divmod(len(kept), pieces)
    parts, begin = [], 0
    for place in range(pieces):
        end = begin + size + (place < more)
        parts.append(kept[begin:end])
        begin = end
    return parts

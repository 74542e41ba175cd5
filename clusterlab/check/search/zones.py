"""Tracks when the pending messages and timers of a synchronous system can be due.

Each pending event has a window of times, and the windows depend on each other: a reply can only be
late if its request was late. A *zone* stores an upper bound on the difference between every two due
times, so it covers all possible delays exactly, without trying them one by one. These are the state
classes of time Petri nets, stored as difference bound matrices.

>>> request, timeout, reply = range(3)
>>> zone = NO_EVENTS.after(None, (), [(request, under(10)), (timeout, between(20, 20))])
>>> zone = zone.after(request, (), [(reply, under(10))])
>>> zone.can_be_next(reply), zone.can_be_next(timeout)
(True, False)
"""

from collections.abc import Collection, Iterable
from functools import lru_cache
from math import inf
from operator import itemgetter
from typing import NamedTuple, TypeAlias

Limit: TypeAlias = int
"""An upper bound in microseconds: 2x + 1 means "at most x", and 2x means "less than x"."""
Limits: TypeAlias = tuple[tuple[Limit, ...], ...]

AT_MOST_ZERO: Limit = 1
NO_LIMIT: Limit = 1 << 200


class Window(NamedTuple):
    """When a new event is due, as limits on `due - now` and on `now - due`."""

    latest: Limit
    earliest: Limit


def between(low_ms: float, high_ms: float) -> Window:
    """Return the window from `low_ms` to `high_ms`, including both ends."""
    latest = NO_LIMIT if high_ms == inf else 2 * round(high_ms * 1000) + 1
    return Window(latest, -2 * round(low_ms * 1000) + 1)


def under(high_ms: float) -> Window:
    """Return the window from 0 to `high_ms`, excluding both ends."""
    return Window(2 * max(1, round(high_ms * 1000)), 0)


def _add(a: Limit, b: Limit) -> Limit:
    return NO_LIMIT if NO_LIMIT in (a, b) else a + b - ((a | b) & 1)


@lru_cache(maxsize=4_096)  # many zones differ only in which messages are in flight
def _limits_after(old: Limits, now: int, origins: tuple[int | Window, ...]) -> Limits:
    """Return the limits at time `now`, for events that each have an old position or a window."""
    # The event happens no later than any pending one, which bounds `now - due` for each.
    earliest = [min(column) for column in zip(*old[1:], strict=True)]
    windows = [Window(old[a][now], earliest[a]) if isinstance(a, int) else a for a in origins]
    limits = [(AT_MOST_ZERO, *(window.earliest for window in windows))]
    rows = {
        latest: [latest, *(_add(latest, window.earliest) for window in windows)]
        for latest in {window.latest for window in windows}
    }
    kept = [(position, a) for position, a in enumerate(origins, 1) if isinstance(a, int)]
    for position, (a, window) in enumerate(zip(origins, windows, strict=True), 1):
        row = rows[window.latest].copy()
        if isinstance(a, int):
            old_row = old[a]
            for other, b in kept:
                if old_row[b] < row[other]:  # noqa: PLR1730 - min() is much slower
                    row[other] = old_row[b]
        row[position] = AT_MOST_ZERO
        limits.append(tuple(row))
    return tuple(limits)


class Zone(NamedTuple):
    """The pending events, and the limits on their due times."""

    events: tuple[int, ...]
    """The IDs of the events, sorted. Among equal IDs, the oldest event comes first."""
    limits: Limits
    """`limits[a][b]` bounds time a minus time b. Time 0 is now, and time 1 is the first event's."""

    def can_be_next(self, event: int | None) -> bool:
        """Whether no other event has to happen first. None is an event without a due time."""
        position = self._position(event)
        return all(row[position] >= AT_MOST_ZERO for row in self.limits[1:])

    def after(
        self, event: int | None, canceled: Collection[int], added: Iterable[tuple[int, Window]]
    ) -> Zone:
        """Return the zone at the moment of the next event, which cancels and adds other events."""
        now = self._position(event)
        pending: list[tuple[int, int | Window]] = [
            (other, a)
            for a, other in enumerate(self.events, 1)
            if a != now and other not in canceled
        ]
        pending += added
        pending.sort(key=itemgetter(0))
        events, origins = zip(*pending, strict=True) if pending else ((), ())
        return Zone(events, _limits_after(self.limits, now, origins))

    def _position(self, event: int | None) -> int:
        return 0 if event is None else self.events.index(event) + 1


NO_EVENTS = Zone((), ((AT_MOST_ZERO,),))

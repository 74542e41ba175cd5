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
from math import inf
from typing import NamedTuple, TypeAlias

Limit: TypeAlias = int
"""An upper bound in microseconds: 2x + 1 means "at most x", and 2x means "less than x"."""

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


class Zone(NamedTuple):
    """The pending events, and the limits on their due times."""

    events: tuple[int, ...]
    """The IDs of the events, sorted. Among equal IDs, the oldest event comes first."""
    limits: tuple[tuple[Limit, ...], ...]
    """`limits[a][b]` bounds time a minus time b. Time 0 is now, and time 1 is the first event's."""

    def can_be_next(self, event: int | None) -> bool:
        """Whether no other event has to happen first. None is an event without a due time."""
        position = self._position(event)
        return all(row[position] >= AT_MOST_ZERO for row in self.limits[1:])

    def after(
        self, event: int | None, canceled: Collection[int], added: Iterable[tuple[int, Window]]
    ) -> Zone:
        """Return the zone at the moment of the next event, which cancels and adds other events."""
        old, now = self.limits, self._position(event)
        # The event happens no later than any pending one, which bounds `now - due` for each.
        earliest = [min(column) for column in zip(*old[1:], strict=True)]
        pending: list[tuple[int, int | None, Window]] = [
            (other, a, Window(old[a][now], earliest[a]))
            for a, other in enumerate(self.events, 1)
            if a != now and other not in canceled
        ]
        pending += [(other, None, window) for other, window in added]
        pending.sort(key=lambda entry: entry[0])
        limits = [(AT_MOST_ZERO, *(window.earliest for _, _, window in pending))]
        for position, (_, a, window) in enumerate(pending, 1):
            row = [window.latest]
            for _, b, other_window in pending:
                limit = _add(window.latest, other_window.earliest)
                row.append(limit if a is None or b is None else min(limit, old[a][b]))
            row[position] = AT_MOST_ZERO
            limits.append(tuple(row))
        return Zone(tuple(other for other, _, _ in pending), tuple(limits))

    def _position(self, event: int | None) -> int:
        return 0 if event is None else self.events.index(event) + 1


NO_EVENTS = Zone((), ((AT_MOST_ZERO,),))

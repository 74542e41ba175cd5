"""The simulator's pending messages and timers, in the order in which they are due.

Deleting from the middle of a heap is slow, so an entry that no longer counts stays there until it
is popped. A message no longer counts if its number is in `removed`, and a timer if its host lists
another entry for it, or none.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from functools import partial
from heapq import heappush
from operator import attrgetter
from typing import Any, Final, NamedTuple

from clusterlab.core.detectors import DetectorEvent
from clusterlab.core.history import Invoke
from clusterlab.core.node import WORLD, Message, NodeId
from clusterlab.core.node_support.components import names_of
from clusterlab.core.snapshot import InFlight
from clusterlab.sim.host import Channel, Entry, Host


class Scheduled(NamedTuple):
    """A pending message or timer. The heap holds the same fields as a plain tuple, an `Entry`."""

    due_ms: float
    number: int
    """Counts the queue's entries. It identifies one, and breaks ties between equal due times."""
    host: Host
    """The node that will handle the payload."""
    channel: Channel | None
    """The link over which a message arrives, or None for a timer."""
    payload: Any
    """The message or timer."""
    cause: int | None
    """The place in the trace of the event that sent the message or set the timer."""
    recorded_delay_ms: float
    """If the entry is also the trace's record of setting a timer, the delay that was asked for."""

    @property
    def src(self) -> NodeId | None:
        """A message's sender, or None for a timer."""
        return None if self.channel is None else self.channel.src


# The positions of some fields, for filtering the heap without converting every entry.
_HOST: Final = 2
_CHANNEL: Final = 3
_CAUSE: Final = 5
_as_scheduled: Callable[[Entry], Scheduled] = partial(tuple.__new__, Scheduled)
"""Like `Scheduled._make`, but faster."""


@dataclass(slots=True, eq=False, repr=False)
class EventQueue:
    """The messages in flight and the pending timers of one world.

    For speed, `World._schedule` and `World.advance` use the heap directly.
    """

    heap: list[Entry] = field(default_factory=list)
    count: int = 0
    """The number of entries so far, which is also the latest entry's number."""
    removed: set[int] = field(default_factory=set)
    """The numbers of the messages that were delivered, dropped or held before they were due."""
    held: dict[int, Scheduled] = field(default_factory=dict)
    """The messages that `HoldMessage` has set aside, by their cause."""

    @property
    def position(self) -> int:
        """How many entries have left the heap.

        The time and the trace can't tell how far a run has got, because some entries leave no
        event.
        """
        return self.count - len(self.heap)

    def push(
        self,
        due_ms: float,
        host: Host,
        channel: Channel | None,
        payload: Message,
        cause: int | None,
    ) -> int:
        """Schedule a message or timer without recording an event. Return its entry's number."""
        self.count += 1
        heappush(self.heap, (due_ms, self.count, host, channel, payload, cause, 0.0))
        return self.count

    def put_back(self, entries: Iterable[Entry]) -> None:
        """Queue the entries that a paused node has missed, with their due times and order."""
        for entry in entries:
            heappush(self.heap, entry)

    def pending(self, owner: Host | None = None) -> list[Scheduled]:
        """Return the entries that still count, or only those of one node, sorted by due time."""
        entries = self.heap if owner is None else (e for e in self.heap if e[_HOST] is owner)
        return sorted(map(_as_scheduled, filter(self._is_pending, entries)))

    def compact(self) -> list[Scheduled]:
        """Discard the entries that no longer count, and return the others as `pending` does."""
        self.heap[:] = pending = self.pending()
        return pending

    def _is_pending(self, entry: Entry) -> bool:
        _, number, host, channel, payload, _, _ = entry
        if channel is None:
            return host.timers.get(payload) == number
        return number not in self.removed

    # --- Messages ---

    def messages(self) -> list[Scheduled]:
        """Return the messages in flight, sorted by due time."""
        entries = (entry for entry in self.heap if entry[_CHANNEL] is not None)
        return sorted(map(_as_scheduled, filter(self._is_pending, entries)))

    def in_flight(self, now_ms: float) -> list[InFlight]:
        """Describe the messages in flight, sorted by due time."""
        return [
            InFlight(channel.src, host.id, msg, max(due_ms, now_ms), cause)
            for due_ms, _, host, channel, msg, cause, _ in self.messages()
            if channel is not None
        ]

    def find(self, cause: int) -> Scheduled | None:
        """Return the message that the event `cause` sent, if it is in flight or held."""
        if cause in self.held:
            return self.held[cause]
        for entry in self.heap:
            is_message = entry[_CHANNEL] is not None
            if is_message and entry[_CAUSE] == cause and self._is_pending(entry):
                return _as_scheduled(entry)
        return None

    def oldest(self, src: NodeId, dst: Host, wanted: str | Message | None) -> Scheduled | None:
        """Return a link's oldest message that equals `wanted`, or whose class has that name.

        If `wanted` is None, any message will do.
        """
        for entry in sorted(self.pending(dst), key=attrgetter("number")):
            if entry.src == src and _is_wanted(entry.payload, wanted):
                return entry
        return None

    def count_submitted(self, target: Host) -> int:
        """Return how many operations are on their way to a node."""
        entries = self.pending(target)
        return sum(entry.src == WORLD and isinstance(entry.payload, Invoke) for entry in entries)

    def detector_events(self) -> list[Scheduled]:
        """Return the events that the failure detector is about to report, sorted by due time."""
        return [entry for entry in self.messages() if isinstance(entry.payload, DetectorEvent)]

    def drop(self, entry: Scheduled) -> None:
        """Discard a message that is in flight or held."""
        if entry.cause in self.held:
            del self.held[entry.cause]
        else:
            self.removed.add(entry.number)

    def hold(self, entry: Scheduled) -> None:
        """Set a message in flight aside, until it is released."""
        assert entry.cause is not None
        self.removed.add(entry.number)
        self.held[entry.cause] = entry

    def release(self, cause: int, now_ms: float) -> None:
        """Put a held message back in flight."""
        entry = self.held.pop(cause)
        self.push(max(entry.due_ms, now_ms), entry.host, entry.channel, entry.payload, cause)

    # --- Timers ---

    def timers(self, host: Host) -> list[Scheduled]:
        """Return a node's pending timers, sorted by due time."""
        return [entry for entry in self.pending(host) if entry.channel is None]

    def rescale_timers(self, host: Host, factor: float, now_ms: float) -> None:
        """Scale the remaining time of a node's timers by `factor` after a clock rate change."""
        for entry in self.timers(host):
            due_ms = now_ms + (entry.due_ms - now_ms) * factor
            host.timers[entry.payload] = self.push(due_ms, host, None, entry.payload, entry.cause)


def _is_wanted(msg: Message, wanted: str | Message | None) -> bool:
    if isinstance(wanted, str):
        return wanted in names_of(msg)
    return wanted is None or wanted == msg

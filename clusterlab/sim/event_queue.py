"""The simulator's pending messages and timers, in the order in which they are due.

Deleting from the middle of a heap is slow, so an entry that no longer counts stays there until it
is popped. A message no longer counts if its number is in `removed`, and a timer if its host lists
another entry for it, or none.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from heapq import heappush
from typing import Any, Final, NamedTuple

from clusterlab.core.message import class_names
from clusterlab.core.node import WORLD, Message, NodeId
from clusterlab.core.snapshot import InFlight
from clusterlab.sim.host import Channel, Entry, Host


class Scheduled(NamedTuple):
    """A pending message or timer. The heap holds the same fields as a plain tuple, an `Entry`."""

    due_ms: float
    number: int
    """Identifies the entry, and breaks ties between equal due times."""
    host: Host
    """The node that will handle the payload."""
    channel: Channel | None
    """The link over which a message arrives, or None for a timer."""
    payload: Any
    """The message or timer."""
    cause: int | None
    """The sequence number of the event that sent the message or set the timer."""
    after_ms: float
    """A timer's original delay."""


_NUMBER: Final = 1
_CHANNEL: Final = 3
_new_tuple: Callable[..., Scheduled] = tuple.__new__  # faster than a NamedTuple's own constructor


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
        self, due_ms: float, host: Host, channel: Channel | None, m: Message, cause: int | None
    ) -> int:
        """Schedule a message or timer without recording an event. Return its entry's number."""
        self.count = number = self.count + 1
        # A heap of distinct times with a dict of events was slower (560 vs. 470 ns per event).
        heappush(self.heap, (due_ms, number, host, channel, m, cause, 0.0))
        return number

    def put_back(self, entries: Iterable[Entry]) -> None:
        """Queue the entries that a paused node has missed, with their due times and order."""
        for entry in entries:
            heappush(self.heap, entry)

    def pending(self, owner: Host | None = None) -> list[Scheduled]:
        """Return the entries that still count, or only those of one node, sorted by due time."""
        found = []
        for entry in self.heap:
            _, number, host, channel, m, _, _ = entry
            if owner is not None and host is not owner:
                continue
            counts = host.timers.get(m) == number if channel is None else number not in self.removed
            if counts:
                found.append(_new_tuple(Scheduled, entry))
        return sorted(found)

    def compact(self) -> list[Scheduled]:
        """Discard the entries that no longer count, and return the others as `pending` does."""
        self.heap[:] = pending = self.pending()
        return pending

    # --- messages ---

    def messages(self) -> list[Scheduled]:
        """Return the messages in flight, sorted by due time."""
        removed = self.removed
        return sorted(
            _new_tuple(Scheduled, entry)
            for entry in self.heap
            if entry[_CHANNEL] is not None and entry[_NUMBER] not in removed
        )

    def in_flight(self, now_ms: float) -> list[InFlight]:
        """Describe the messages in flight, sorted by due time."""
        return [
            InFlight(channel.src, host.id, msg, max(due_ms, now_ms), cause)
            for due_ms, _, host, channel, msg, cause, _ in self.messages()
            if channel is not None
        ]

    def drop(self, entry: Scheduled) -> None:
        """Discard a message that is in flight or held."""
        if entry.cause is None or self.held.pop(entry.cause, None) is None:
            self.removed.add(entry.number)

    def find(self, seq: int) -> Scheduled | None:
        """Return the message that event `seq` sent, if it is in flight or held."""
        if seq in self.held:
            return self.held[seq]
        for entry in self.heap:
            _, number, _, channel, _, cause, _ = entry
            if cause == seq and channel is not None and number not in self.removed:
                return _new_tuple(Scheduled, entry)
        return None

    def release(self, seq: int, now_ms: float) -> None:
        """Put a held message back in flight."""
        entry = self.held.pop(seq)
        self.push(max(entry.due_ms, now_ms), entry.host, entry.channel, entry.payload, seq)

    def oldest(self, src: NodeId, dst: Host, message: str | Message | None) -> Scheduled | None:
        """Return a link's oldest message, or its oldest of a class name or equal to a message."""
        for entry in sorted(self.pending(dst), key=lambda entry: entry.number):
            is_on_link = entry.channel is not None and entry.channel.src == src
            if is_on_link and message in (None, *class_names(type(entry.payload)), entry.payload):
                return entry
        return None

    def count_submitted(self, target: Host) -> int:
        """Return how many operations for a node are in the heap."""
        return sum(
            host is target and channel is not None and channel.src == WORLD
            for _, _, host, channel, _, _, _ in self.heap
        )

    # --- timers ---

    def timers(self, host: Host) -> list[Scheduled]:
        """Return a node's pending timers, sorted by due time."""
        return [entry for entry in self.pending(host) if entry.channel is None]

    def rescale_timers(self, host: Host, factor: float, now_ms: float) -> None:
        """Scale the remaining time of a node's timers by `factor` after a clock rate change."""
        for entry in self.timers(host):
            due_ms = now_ms + (entry.due_ms - now_ms) * factor
            host.timers[entry.payload] = self.push(due_ms, host, None, entry.payload, entry.cause)

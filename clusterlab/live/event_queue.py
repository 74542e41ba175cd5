"""The messages and timers that wait in a live process until they are due.

A socket is much faster than the network that the cluster emulates, so a message spends most of its
delay here, in the receiving process. The queue is lost if that process crashes.
"""

from collections.abc import Callable, Iterable
from heapq import heapify, heappush
from typing import TypeAlias

from clusterlab.core.node import Message, NodeId, Timer
from clusterlab.live.hosted import Entry, HostedNode, TimerDeadline
from clusterlab.live.records import MessageName

Envelope: TypeAlias = tuple[float, NodeId, NodeId, MessageName]
"""A message's (due_ms, src, dst, name). A plain tuple is the fastest to pickle."""

_new_tuple: Callable[..., Entry] = tuple.__new__  # faster than a NamedTuple's own constructor


class EventQueue:
    """The pending messages and timers of all nodes in one process."""

    def __init__(self) -> None:
        self.heap: list[Entry] = []
        """The entries by due time. The event loop pops them."""
        self.held: dict[MessageName, Entry] = {}
        """The messages that `HoldMessage` has taken out of the heap."""
        self._count = 0

    def push(
        self,
        due_ms: float,
        node: NodeId,
        src: NodeId | None,
        payload: Message,
        name: MessageName | None = None,
    ) -> int:
        """Add an `Entry`, and return its number."""
        self._count = number = self._count + 1
        heappush(self.heap, _new_tuple(Entry, (due_ms, number, node, src, payload, name)))
        return number

    # --- messages ---

    def push_batch(
        self, envelopes: Iterable[Envelope], messages: Iterable[Message], shift_ms: float
    ) -> None:
        """Add messages from another process, and move their due times by `shift_ms`."""
        heap, number = self.heap, self._count
        for (due_ms, src, dst, name), msg in zip(envelopes, messages, strict=True):
            number += 1
            heappush(heap, _new_tuple(Entry, (due_ms + shift_ms, number, dst, src, msg, name)))
        self._count = number

    def find(self, name: MessageName) -> Entry | None:
        """Return the entry of a message that is in flight or held."""
        in_flight = (entry for entry in self.heap if entry.name == name)
        return self.held.get(name) or next(in_flight, None)

    def remove(self, name: MessageName) -> None:
        """Remove a message that is in flight or held."""
        if self.held.pop(name, None) is None:
            self.heap[:] = [entry for entry in self.heap if entry.name != name]
            heapify(self.heap)

    def release(self, name: MessageName, now_ms: float) -> None:
        """Put a held message back in flight."""
        entry = self.held.pop(name)
        self.push(max(entry.due_ms, now_ms), entry.node, entry.src, entry.payload, name)

    def put_back(self, entries: Iterable[Entry], now_ms: float) -> None:
        """Make the entries that a paused node has missed due now."""
        for entry in entries:
            heappush(self.heap, entry._replace(due_ms=now_ms))

    # --- timers ---

    def set_timer(self, hosted: HostedNode, timer: Timer, due_ms: float) -> None:
        """Set a timer. Most timers are postponed before they fire, so their entries are reused."""
        deadline = hosted.timers.get(timer)
        if deadline is not None and deadline.due_ms <= due_ms:
            deadline.due_ms, deadline.timer = due_ms, timer
        else:
            number = self.push(due_ms, hosted.id, None, timer)
            hosted.timers[timer] = TimerDeadline(timer, due_ms, number)

    def confirm_timer(self, hosted: HostedNode, entry: Entry) -> bool:
        """Return whether a popped timer should fire. If it was postponed, queue it again."""
        deadline = hosted.timers.get(entry.payload)
        if deadline is None or deadline.entry_number != entry.number:
            return False  # it was canceled, brought forward or lost in a crash
        if deadline.due_ms > entry.due_ms:
            deadline.entry_number = self.push(deadline.due_ms, hosted.id, None, entry.payload)
            return False
        return True

"""Merges the journals of several processes into one trace in causal order.

Each process's records form an ordered stream. A step that was triggered by a message waits at the
head of its stream until the matching send has been merged. Causal order never depends on comparing
clocks. When several records are eligible, the one with the earliest timestamp goes first. This rule
affects only the readability of the trace.
"""

import heapq
import time
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from operator import itemgetter
from typing import Any, NamedTuple

from clusterlab.core.faults import Kill
from clusterlab.core.node import WORLD, NodeId, Timer
from clusterlab.core.snapshot import ClusterSnapshot, InFlight
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import (
    DeliverData,
    DropData,
    EventData,
    EventKind,
    NoteData,
    SendData,
    SetTimerData,
    TraceEvent,
)
from clusterlab.live import printing
from clusterlab.live import records as r
from clusterlab.live.wire import Wire

DRIVER = ""
"""The name of the stream that holds the driver's own actions."""

# Records and their outputs are plain tuples, because NamedTuples are much slower to pickle.
_time_of: Callable[[r.Record], float] = itemgetter(1)
_new_tuple: Callable[..., Any] = tuple.__new__  # faster than a NamedTuple's own constructor


class Crash(NamedTuple):
    """A record of a node that crashed in the middle of a step or because of an error."""

    node: NodeId
    message: str = ""
    """The error message, or an empty string if the crash was injected."""
    kind: str = ""
    details: str = ""


class _InFlight(NamedTuple):
    """A message that has been sent, but not yet delivered or dropped in the trace."""

    seq: int | None
    src: NodeId
    dst: NodeId
    msg: Any
    due_ms: float
    dst_incarnation: int


class Merger:
    """Merges the records of several processes into the events of one trace."""

    def __init__(
        self,
        trace: Trace,
        statuses: dict[NodeId, Mapping[str, Any]],
        on_crash: Callable[[Crash], None],
        limit: int,
        wire: Wire,
    ) -> None:
        self._loads = wire.loads
        self._exact_ms = self._rounded_ms = 0.0
        self._events = trace.events
        self._add_choice = trace.add_choice
        self._limit = limit
        self._full = False
        self._statuses = statuses
        self._on_crash = on_crash
        self._streams: dict[str, deque[r.Record]] = {}
        self.newest_ms: dict[str, float] = {}
        """The time of each stream's last record."""
        self._incarnations: dict[str, int] = {}  # the current incarnation of each stream
        self._ready: list[tuple[float, str]] = []
        self._queued: set[str] = set()  # streams whose head is in `_ready` or blocked
        self._blocked: dict[r.MessageName, str] = {}  # maps a message to the stream waiting for it
        self._in_flight: dict[r.MessageName, _InFlight] = {}
        self._ended: set[int] = set()  # incarnations that have ended
        self._lost: set[int] = set()  # incarnations whose last records are lost
        self.unresponsive: set[int] = set()
        """Incarnations that are currently unresponsive. Merging doesn't wait for their sends."""
        # The delivery or drop record of each message whose send hasn't been recorded yet.
        self._awaiting_send: dict[r.MessageName, r.Record] = {}
        # The nodes whose crash is already in the trace.
        self._recorded_crashes: set[tuple[int, NodeId]] = set()
        self._timers: dict[tuple[NodeId, Timer], int | None] = {}
        self._restarts: dict[NodeId, int] = {}
        self.checkpoints: list[tuple[int, NodeId, bytes]] = []
        """The pickled nodes so far, each with the length that the trace had after its step."""

    # --- input ---

    def inherit(self, snapshot: ClusterSnapshot, incarnations: Mapping[NodeId, int]) -> None:
        """Take over a snapshot's timers and messages, given the incarnation that runs each node."""
        crashed = snapshot.dead.intersection(server.id for server in snapshot.servers)
        self._ended = {incarnations[node] for node in crashed}
        self._timers = {(one.node, one.timer): one.cause for one in snapshot.timers}
        for src, dst, msg, due_ms, seq, _ in snapshot.in_flight:
            name = r.inherited_name(seq)
            self._in_flight[name] = _InFlight(seq, src, dst, msg, due_ms, incarnations[dst])
            if dst in crashed:
                self._drop(name, due_ms, "dead")

    def feed(self, stream: str, records: Iterable[r.Record]) -> None:
        """Append records to a process's stream."""
        queue = self._streams.setdefault(stream, deque())
        queue.extend(records)
        if queue:
            self.newest_ms[stream] = _time_of(queue[-1])
            self._queue(stream)

    def waiting(self, stream: str) -> int:
        """Return the number of records in a stream that haven't been merged yet."""
        queue = self._streams.get(stream)
        return len(queue) if queue else 0

    def flight(self, seq: int) -> tuple[r.MessageName, NodeId] | None:
        """If the message sent by event `seq` is in flight, return its name and receiver."""
        found = ((name, f.dst) for name, f in self._in_flight.items() if f.seq == seq)
        return next(found, None)

    def in_flight(self) -> list[InFlight]:
        """Return the messages that have been neither delivered nor dropped."""
        return [InFlight(f.src, f.dst, f.msg, f.due_ms, f.seq) for f in self._in_flight.values()]

    def note(self, data: NoteData) -> None:
        """Append a cluster-wide note to the trace."""
        self._add(self._events[-1].at_ms if self._events else 0.0, None, "note", data, None)

    # --- output ---

    def merge(self, seconds: float | None = None) -> bool:
        """Merge eligible records for at most `seconds`.

        Return whether all eligible records were merged.
        """
        end = None if seconds is None else time.perf_counter() + seconds
        ready = self._ready
        count = 0
        while ready or self._skip_lost_cause():
            _, name = heapq.heappop(ready)
            stream = self._streams[name]
            head = stream[0]
            cause = _waits_for(head)
            if (
                cause is not None
                and cause not in self._in_flight
                and cause not in self._awaiting_send
            ):
                self._blocked[cause] = name
                continue
            self._next(name, stream)
            count += 1
            if end is not None and not count & 63 and time.perf_counter() > end:
                return not ready
        return True

    def lose(self, incarnation: int) -> None:
        """Stop waiting for an incarnation's records, because its machine is gone."""
        self._lost.add(incarnation)

    def release(self) -> None:
        """Merge all remaining records, including those whose causes never arrived."""
        self.merge()
        while self._blocked:
            self._lost.update(incarnation for incarnation, _ in self._blocked)
            self.merge()

    def _skip_lost_cause(self) -> bool:
        """Unblock one record that is waiting for a lost incarnation.

        Return whether there was such a record.
        """
        lost = self._lost | self.unresponsive
        if not lost:
            return False
        waiting = [
            (_time_of(self._streams[name][0]), name, (incarnation, number))
            for (incarnation, number), name in self._blocked.items()
            if incarnation in lost
        ]
        if waiting:
            at_ms, name, cause = min(waiting)
            del self._blocked[cause]
            self._awaiting_send[cause] = self._streams[name][0]
            heapq.heappush(self._ready, (at_ms, name))
        return bool(waiting)

    def _next(self, name: str, stream: deque[r.Record]) -> None:
        record = stream.popleft()
        self._queued.discard(name)
        self._emit(name, record)
        if stream:
            self._queue(name)

    def _queue(self, name: str) -> None:
        if name not in self._queued:
            self._queued.add(name)
            heapq.heappush(self._ready, (_time_of(self._streams[name][0]), name))

    # --- records to events ---

    def _add(
        self, at_ms: float, node: NodeId | None, kind: EventKind, data: EventData, cause: int | None
    ) -> int:
        events = self._events
        seq = len(events)
        if at_ms is not self._exact_ms:  # the events of a step share a time, and rounding is slow
            self._exact_ms, self._rounded_ms = at_ms, round(at_ms, 3)
        events.append(_new_tuple(TraceEvent, (seq, self._rounded_ms, node, kind, data, cause)))
        return seq

    def _add_unless_full(
        self, at_ms: float, node: NodeId | None, kind: EventKind, data: EventData, cause: int | None
    ) -> int | None:
        """Add a high-volume event, such as a message or a timer, unless the trace is full."""
        if self._full:
            return None
        events = self._events
        if (seq := len(events)) >= self._limit:
            self._full = True
            note = {"events": self._limit, "left_out": "messages, timers and saves from here on"}
            self._add(at_ms, None, "note", {"name": "trace is full", "data": note}, None)
            return None
        if at_ms is not self._exact_ms:
            return self._add(at_ms, node, kind, data, cause)
        events.append(_new_tuple(TraceEvent, (seq, self._rounded_ms, node, kind, data, cause)))
        return seq

    def _emit(self, name: str, record: r.Record) -> None:
        match record:
            case r.STEP, at_ms, node, trigger, outputs:
                self._step(self._incarnations[name], at_ms, node, trigger, outputs)
            case r.DROPPED, at_ms, _, message, reason:
                self._drop(message, at_ms, reason)
            case r.DUPLICATED, at_ms, _, message, copy, delay_ms:
                self._add_duplicate(at_ms, message, copy, delay_ms)
            case r.FAULT, at_ms, node, kind, data:
                seq = self._add(at_ms, node, kind, data, None)
                if kind == "restart":
                    self._restarts[node] = seq
                    self._statuses.pop(node, None)
            case r.INCARNATION, _, incarnation:
                self._incarnations[name] = incarnation
            case r.END, at_ms, incarnation, nodes:
                self._end(at_ms, incarnation, nodes)
            case _:
                raise ValueError(f"A journal contains an unknown record: {record!r}")

    def _end(self, at_ms: float, incarnation: int, nodes: Iterable[NodeId]) -> None:
        """Record that a process has crashed, and drop the in-flight messages addressed to it."""
        self._ended.add(incarnation)
        for node in nodes:
            if (incarnation, node) not in self._recorded_crashes:
                self._add(at_ms, node, "kill", Kill(node).data(), None)
        lost = [
            (max(f.due_ms, at_ms), n)
            for n, f in self._in_flight.items()
            if f.dst_incarnation == incarnation
        ]
        for due_ms, name in sorted(lost):
            self._drop(name, due_ms, "dead")

    def _drop(self, name: r.MessageName, at_ms: float, reason: str) -> None:
        flight = self._in_flight.pop(name, None)
        if flight is not None:
            data: DropData = {"src": flight.src, "msg": flight.msg, "why": reason}
            self._add_unless_full(at_ms, flight.dst, "drop", data, flight.seq)

    def _add_duplicate(
        self, at_ms: float, name: r.MessageName, copy: r.MessageName, delay_ms: float
    ) -> None:
        flight = self._in_flight.get(name)
        if flight is not None:
            data: SendData = {"dst": flight.dst, "msg": flight.msg, "delay_ms": round(delay_ms, 3)}
            seq = self._add_unless_full(at_ms, flight.src, "duplicate", data, flight.seq)
            self._in_flight[copy] = flight._replace(seq=seq, due_ms=at_ms + delay_ms)

    def _step(
        self,
        incarnation: int,
        at_ms: float,
        node: NodeId,
        trigger: tuple[Any, ...],
        outputs: list[Any],
    ) -> None:
        cause: int | None = None
        match trigger:
            case r.DELIVERED, message:
                flight = self._in_flight.pop(message, None)
                if flight is not None:
                    data: DeliverData = {"src": flight.src, "msg": flight.msg}
                    cause = self._add_unless_full(at_ms, node, "deliver", data, flight.seq)
            case r.FIRED, timer:
                set_by = self._timers.pop((node, timer), None)
                cause = self._add_unless_full(at_ms, node, "fire", {"timer": timer}, set_by)
            case r.SUBMITTED, msg:
                data = {"src": WORLD, "msg": msg}
                cause = self._add_unless_full(at_ms, node, "deliver", data, None)
            case (r.STARTED,):
                cause = self._add(at_ms, node, "start", {}, self._restarts.pop(node, None))
        sent = cause
        for output in outputs:
            match output:
                case r.SEND, *_:
                    sent = self._add_send(incarnation, at_ms, node, output, "send", cause)
                case r.SET_TIMER, timer, after_ms:
                    setting: SetTimerData = {"timer": timer, "after_ms": after_ms}
                    seq = self._add_unless_full(at_ms, node, "set_timer", setting, cause)
                    self._timers[node, timer] = seq
                case r.APPEND, values:
                    self._add_unless_full(at_ms, node, "save", {"values": values}, cause)
                case r.SAVE, changes:
                    values = {name: self._loads(value) for name, _, _, value in changes}
                    self._add_unless_full(at_ms, node, "save", {"values": values}, cause)
                case r.DUPLICATE, *_:
                    self._add_send(incarnation, at_ms, node, output, "duplicate", sent)
                case _:
                    self._add_rare_output(incarnation, at_ms, node, output, cause)

    def _add_send(
        self,
        incarnation: int,
        at_ms: float,
        node: NodeId,
        output: tuple[Any, ...],
        kind: EventKind,
        cause: int | None,
    ) -> int | None:
        _, number, dst, msg, delay_ms, reordered, dst_incarnation = output
        # `round(delay_ms, 3)` would take ten times as long.
        data: SendData = {"dst": dst, "msg": msg, "delay_ms": round(delay_ms * 1000) / 1000}
        if reordered:
            data["reordered"] = True
        seq = self._add_unless_full(at_ms, node, kind, data, cause)
        name = (incarnation, number)
        self._in_flight[name] = _new_tuple(
            _InFlight, (seq, node, dst, msg, at_ms + delay_ms, dst_incarnation)
        )
        if name in self._awaiting_send:
            self._resolve_late_send(name, self._awaiting_send.pop(name))
            return seq
        blocked = self._blocked.pop(name, None)
        if blocked is not None:
            heapq.heappush(self._ready, (_time_of(self._streams[blocked][0]), blocked))
        elif dst_incarnation in self._ended:
            self._drop(name, at_ms + delay_ms, "dead")
        return seq

    def _resolve_late_send(self, name: r.MessageName, record: r.Record) -> None:
        """Add the delivery or drop of a message whose send was recorded late."""
        kind, at_ms, *details = record
        if kind == r.DROPPED:
            _, _, reason = details
            self._drop(name, at_ms, reason)
            return
        flight = self._in_flight.pop(name)
        data: DeliverData = {"src": flight.src, "msg": flight.msg}
        self._add_unless_full(at_ms, flight.dst, "deliver", data, flight.seq)

    def _add_rare_output(
        self,
        incarnation: int,
        at_ms: float,
        node: NodeId,
        output: tuple[Any, ...],
        cause: int | None,
    ) -> None:
        match output:
            case r.INVOKED, operation:
                self._add(at_ms, node, "invoke", {"operation": operation}, cause)
            case r.RETURNED, result:
                self._add(at_ms, node, "return", result, cause)
            case r.STATE, status:
                self._statuses[node] = status
                self._add(at_ms, node, "state", status, cause)
            case r.CANCEL_TIMER, timer:
                self._timers.pop((node, timer), None)
                self._add_unless_full(at_ms, node, "cancel_timer", {"timer": timer}, cause)
            case r.NOTE, name, data:
                self._add(at_ms, node, "note", {"name": name, "data": data}, cause)
            case r.CHOSE, index:
                if cause is not None:
                    self._add_choice(cause, index)
            case r.CHECKPOINT, pickled:
                if not self._full:
                    self.checkpoints.append((len(self._events), node, pickled))
            case r.PRINTED, stream, text:
                printing.show(stream, text)
            case r.KILLED, effects:
                self._recorded_crashes.add((incarnation, node))
                self._add(at_ms, node, "kill", Kill(node, effects).data(), cause)
                self._on_crash(Crash(node))
            case r.FAILED, message, kind, details:
                self._recorded_crashes.add((incarnation, node))
                self._add(at_ms, node, "error", {"error": message}, cause)
                self._on_crash(Crash(node, message, kind, details))
            case r.LOST, dst, msg, reason:
                sent: SendData = {"dst": dst, "msg": msg, "delay_ms": None}
                seq = self._add_unless_full(at_ms, node, "send", sent, cause)
                dropped: DropData = {"src": node, "msg": msg, "why": reason}
                self._add_unless_full(at_ms, dst, "drop", dropped, seq)
            case r.TO_WORLD, msg:
                sent = {"dst": WORLD, "msg": msg, "delay_ms": None}
                self._add_unless_full(at_ms, node, "send", sent, cause)
            case _:
                raise ValueError(f"A journal contains an unknown output: {output!r}")


def _waits_for(record: r.Record) -> r.MessageName | None:
    """Return the message whose send must precede this record in the trace, if any."""
    name: r.MessageName | None = None
    match record:
        case r.STEP, _, _, (r.DELIVERED, message), _:
            name = message
        case r.DROPPED | r.DUPLICATED, _, _, message, *_:
            name = message
    return name

"""The simulator's trace, which builds its events lazily.

Building an event takes longer than running the step that it records, and most traces are never read
in full. For example, a fuzz run may find no violation, or a checker may need only the history. So
the engine records data that it already has. A message or timer is recorded as its heap entry, once
when the entry is scheduled and again when it is processed. The fuzzer follows a run through
`outline` and `rare_events`, which read the records without building all events.
"""

from collections import defaultdict
from collections.abc import Callable, Container, Iterator, Sequence
from itertools import starmap
from typing import Any, Final, TypeAlias

from clusterlab.core.history import Invoked, Returned, event_data
from clusterlab.core.node import Message, NodeId
from clusterlab.core.trace import Delivery, Trace, no_garbage_collection
from clusterlab.core.trace_events import AnyEvent, EventData, EventKind, TraceEvent
from clusterlab.sim.host import Entry

RecordData: TypeAlias = EventData | Invoked | Returned
RawRecord: TypeAlias = (
    Entry | tuple[float, NodeId | None, EventKind, RecordData, int | None] | AnyEvent
)
"""A raw record: a heap entry, (at_ms, node, kind, data, cause), or an already built event."""

OutlineItem: TypeAlias = tuple[int, str, Any, Any, Any]
"""An event as (seq, kind, node, peer, content).

For `send` and `deliver`, these are the other node and the message. For `fire`, the content is the
timer, and for other kinds, it is the event's data.
"""

STEPS: Final = ("start", "deliver", "fire")
_ENTRY_LENGTH: Final = 7
_CAUSE: Final = 5
"""The position of `cause` in a heap entry."""
_KIND: Final = -3
"""The position of `kind` in the records that aren't heap entries, which all end alike."""
_ENTRY_KINDS: Final = frozenset(("send", "deliver", "set_timer", "fire"))
"""The kinds of events that may be recorded as heap entries."""


class Recording(Trace):
    """A Trace that builds its events from the raw records that the engine appends to `records`."""

    _grouped: tuple[int, dict[str, list[tuple[int, Any]]]]
    """The latest result of `_records_by_kind`, after the number of records that it covers."""

    def __init__(self, **meta: Any) -> None:
        self.records: list[RawRecord] = []
        """One record per event. Records that have been read are replaced by TraceEvents."""
        super().__init__(**meta)

    @property
    def events(self) -> list[AnyEvent]:
        """All events so far."""
        if len(self._events) < len(self.records):
            # Not inside `_build_events`, which can run on every step.
            with no_garbage_collection():
                self._build_events()
        return self._events

    @events.setter
    def events(self, events: list[AnyEvent]) -> None:
        self._events = events
        self.records[:] = events
        self._grouped = (0, {})

    def _build_events(self) -> None:
        """Build events for the records added since the last call."""
        # Other threads may read or append concurrently. Slice assignment is atomic and never moves
        # an event, so at worst an event is built twice.
        built, records = self._events, self.records
        begin, end = len(built), len(records)
        if begin < end:
            records[begin:end] = built[begin:end] = list(_events(built, begin, records[begin:end]))

    def between(self, begin: int, end: int) -> list[AnyEvent]:
        """Build only these events. The first one must not be in the middle of a step."""
        return list(_events((), begin, self.records[begin:end]))

    def time_of(self, seq: int) -> float:
        """Return an event's time, without building it."""
        record: Any = self.records[seq]
        while len(record) == _ENTRY_LENGTH and record[_CAUSE] == seq:  # it has its step's time
            seq -= 1
            record = self.records[seq]
        return float(record.at_ms if isinstance(record, TraceEvent) else record[0])

    def copy_of_first(
        self, count: int, servers: Sequence[NodeId], clients: Sequence[NodeId]
    ) -> Recording:
        """Return the trace as it was with `count` events, when the cluster had these nodes."""
        new = Recording()
        new._events, new.records = self._events[:count], self.records[:count]
        new.take_nodes_from(self, servers, clients)
        new.choices = self.choices_before(count)
        return new

    def first_send(self, seq: int) -> int:
        """Return the event that first sent a message, given the one that sent any of its copies."""
        record: Any = self.records[seq]
        is_copy = len(record) != _ENTRY_LENGTH and record[_KIND] == "duplicate"
        return self.first_send(record[-1]) if is_copy and record[-1] is not None else seq

    def outline(self, begin: int = 0) -> list[OutlineItem]:
        """Summarize the events from number `begin` on, except for those that set timers."""
        return list(self.iter_outline(begin))

    def iter_outline(self, begin: int = 0) -> Iterator[OutlineItem]:
        """Like `outline`, for a caller that may stop early."""
        record: Any
        for seq, record in enumerate(self.records[begin:], begin):
            if len(record) == _ENTRY_LENGTH:
                _, _, host, channel, m, cause, _ = record
                if channel is None:
                    if cause != seq:
                        yield seq, "fire", host.id, None, m
                elif cause == seq:
                    yield seq, "send", channel.src, host.id, m
                else:
                    yield seq, "deliver", host.id, channel.src, m
                continue
            node, kind, data, _ = record[-4:]
            if kind == "send":
                yield seq, kind, node, data["dst"], data["msg"]
            elif kind == "deliver":
                yield seq, kind, node, data["src"], data["msg"]
            elif kind != "set_timer":
                yield seq, kind, node, None, data["timer"] if kind == "fire" else data

    def rare_events(self, kinds: Container[str], begin: int = 0) -> list[AnyEvent]:
        """Build only the events of some kinds, which must not be sends, deliveries or timers."""
        records: list[Any] = self.records[begin:]
        return [
            _rare_event(seq, record)
            for seq, record in enumerate(records, begin)
            if len(record) != _ENTRY_LENGTH and record[_KIND] in kinds
        ]

    def select(self, kinds: frozenset[str]) -> list[AnyEvent]:
        """Return the events of these kinds."""
        if self._events or not kinds.isdisjoint(_ENTRY_KINDS):
            return super().select(kinds)
        by_kind = self._records_by_kind()
        found = sorted(pair for kind in kinds for pair in by_kind.get(kind, ()))
        return list(starmap(_rare_event, found))

    def _records_by_kind(self) -> dict[str, list[tuple[int, Any]]]:
        """Number and group the records that aren't heap entries, once for a finished run."""
        count, by_kind = self._grouped
        if count != len(self.records):
            count, by_kind = len(self.records), defaultdict(list)
            record: Any
            for seq, record in enumerate(self.records):
                if len(record) != _ENTRY_LENGTH:
                    by_kind[record[_KIND]].append((seq, record))
            self._grouped = count, by_kind
        return by_kind

    def deliveries(self) -> list[Delivery]:
        """Return the sender, receiver, message and cause of each delivery."""
        deliveries: list[Delivery] = []
        record: Any
        for seq, record in enumerate(self.records):
            if len(record) != _ENTRY_LENGTH:
                if record[_KIND] == "deliver":
                    node, _, data, cause = record[-4:]
                    deliveries.append((seq, data["src"], node, data["msg"], cause))
                continue
            _, _, host, channel, m, cause, _ = record
            if cause != seq and channel is not None:
                deliveries.append((seq, channel.src, host.id, m, cause))
        return deliveries

    def update_events(self) -> None:
        """If `events` has been read, bring the list that it returned up to date."""
        if self._events:
            self._build_events()

    def append(
        self,
        at_ms: float,
        node: NodeId | None,
        kind: EventKind,
        data: RecordData,
        cause: int | None = None,
    ) -> int:
        """Add an event, and return its sequence number."""
        seq = len(self.records)
        self.records.append((at_ms, node, kind, data, cause))
        if self._events:
            self._build_events()
        return seq

    def count_kept(self) -> int:
        """Return the number of events that are in memory."""
        return len(self.records)

    def __len__(self) -> int:
        return len(self.records)

    def __getstate__(self) -> dict[str, Any]:
        """Build all events first, so that a copy or pickle doesn't reference the engine."""
        self._build_events()
        return vars(self)


_new_tuple: Callable[..., AnyEvent] = tuple.__new__  # faster than a NamedTuple's own constructor


def _rare_event(seq: int, record: Any) -> AnyEvent:
    """Convert a record that isn't a heap entry."""
    at_ms, node, kind, data, cause = record[-5:]
    data = event_data(data) if isinstance(data, (Invoked, Returned)) else data
    return _new_tuple(TraceEvent, (seq, at_ms, node, kind, data, cause))


def _events(
    built: Sequence[AnyEvent], begin: int, records: Sequence[RawRecord]
) -> Iterator[AnyEvent]:
    """Convert raw records to events, starting at sequence number `begin`."""
    kind: EventKind
    data: RecordData
    step = None  # the event that started the current step and caused its effects
    for seq, record in enumerate(records, begin):
        match record:
            case at_ms, node, kind, data, cause:
                if isinstance(data, Message):
                    data = event_data(data)
            case due_ms, _, host, channel, m, cause, _ if cause != seq:
                at_ms, node = due_ms, host.id
                if channel is None:
                    kind, data = "fire", {"timer": m}
                else:
                    kind, data = "deliver", {"src": channel.src, "msg": m}
            case due_ms, _, host, channel, m, _, after_ms:  # the event that scheduled this entry
                if step is None:
                    step = next(
                        built[i] for i in range(begin - 1, -1, -1) if built[i].kind in STEPS
                    )
                at_ms, cause = step.at_ms, step.seq
                if channel is None:
                    node, kind = host.id, "set_timer"
                    data = {"timer": m, "after_ms": round(after_ms, 3)}
                else:
                    node, kind = channel.src, "send"
                    data = {"dst": host.id, "msg": m, "delay_ms": due_ms - at_ms}
            case _, at_ms, node, kind, data, cause:  # another thread has already built the event
                pass
        event = _new_tuple(TraceEvent, (seq, at_ms, node, kind, data, cause))
        if kind in STEPS:
            step = event
        yield event

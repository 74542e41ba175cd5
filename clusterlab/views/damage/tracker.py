"""Feeds the events of a trace to the detectors in `histories`, and marks what they find."""

from collections import Counter, defaultdict
from collections.abc import Hashable, Sequence
from dataclasses import replace

from clusterlab.core.display.reprs import brief
from clusterlab.core.faults import Restart
from clusterlab.core.history import AdminOperation, OpenCalls, Operation, unwrapped
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Buy, Get, Read
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, InvokeEvent, NoteEvent, ReturnEvent, fault_of
from clusterlab.histories.duplicates import Effects, Origin, Seats, Surplus, origin_of
from clusterlab.histories.logs import LogDamage, Logs
from clusterlab.histories.writes import (
    Register,
    Writes,
    has_written,
    key_of,
    kind_of,
    record_invocation,
)
from clusterlab.replay.figures import label_of
from clusterlab.views.damage import marks
from clusterlab.views.damage.marks import Kind, Mark
from clusterlab.views.records import stake_of

VIOLATION_NOTE = "violation"
"""The name of the note with which a node reports a violation. Its data is a sentence."""
_SERVER_KINDS = frozenset({"save", "state", "kill", "error"})
_DISK_KINDS = frozenset({"restart", "disk_lies", "corrupt_disk"})


class Tracker:
    """Collects the marks of one trace."""

    def __init__(self) -> None:
        self.marks: list[Mark] = []
        self.count = 0
        """How many events have been processed."""
        self.nouns = marks.NOUNS
        self._latest: AnyEvent | None = None
        self._latest_violation = ""
        self._open_calls: defaultdict[NodeId | None, OpenCalls] = defaultdict(OpenCalls)
        self._pending: dict[int, tuple[Operation, Origin | None]] = {}
        self._logs, self._surplus, self._seats = Logs(), Surplus(), Seats()
        self._keys: dict[Hashable, Writes] | None = {}
        """None after an unknown operation, which may restore an old value as a delete does."""
        self._effects: Effects | None = Effects()
        """None after a client has lost data, since it may then reuse a request's identifier."""
        self._clients: set[NodeId] = set()
        self._logged_again: Counter[Origin | None] = Counter()

    def can_continue(self, trace: Trace) -> bool:
        """Whether the trace still starts with the events that were processed."""
        return self.count == 0 or (
            self.count <= len(trace) and trace.events[self.count - 1] == self._latest
        )

    def follow(self, trace: Trace) -> None:
        """Process the events that are new."""
        events = trace.events[self.count :]
        clients = set(trace.meta.get("clients", ()))
        self._logs.servers = tuple(trace.meta.get("servers", ()))
        for event in events:
            if event.kind == "deliver":
                self._logs.contacts.add((event.data["src"], event.node))
            elif event.kind == "invoke":
                self._invoke(event)
            elif event.kind == "return":
                self._return(event)
            elif event.kind == "note":
                self._note(event)
            elif event.kind in _SERVER_KINDS and event.node not in clients:
                self._mark_logs(event, self._logs.observe(event))
            elif event.kind in _DISK_KINDS:
                self._disk_fault(event)
        if events:
            self._latest, self.count = events[-1], self.count + len(events)

    def add_violation(self, event: AnyEvent, text: str) -> None:
        """Mark a violation, unless it repeats the previous one."""
        if text != self._latest_violation:
            self._latest_violation = text
            self.mark(event, "violation", 1, text)

    def _invoke(self, event: InvokeEvent) -> None:
        call, origin = event.data["operation"], None
        if event.node is None or isinstance(call, AdminOperation):
            self._open_calls[event.node].begin(call, None)
            return
        self._open_calls[event.node].begin(call, event.seq)
        if (wrapped := unwrapped(call)) is not call:
            call, origin = wrapped, origin_of(getattr(call, "origin", None))
        operation = Operation(event.node, call, event.at_ms, invoke_seq=event.seq)
        self._pending[event.seq] = operation, origin
        self._clients.add(event.node)
        if isinstance(call, Buy):
            self.nouns = marks.SHOP_NOUNS
        self._logs.invoked(operation, origin)
        self._surplus.invoked(operation)
        if self._keys is not None and not isinstance(call, Get | Read):
            if kind_of(call) is Writes:
                self._keys = None
            else:
                record_invocation(self._keys, _key(operation), operation)

    def _return(self, event: ReturnEvent) -> None:
        seq = self._open_calls[event.node].finish(event.data.get("operation"))
        if seq is None or seq not in self._pending:
            return
        begun, origin = self._pending.pop(seq)
        outcome, value = event.data["outcome"], event.data.get("value")
        operation = replace(
            begun, returned_ms=event.at_ms, return_seq=event.seq, outcome=outcome, value=value
        )
        is_refused = origin is not None and value is False  # how a design's handler refuses
        if outcome == "ok" and has_written(operation) and not is_refused:
            self._mark_logs(event, self._logs.acknowledged(operation, origin))
        if self._keys and (writes := self._keys.get(_key(operation))):
            if not isinstance(operation.call, Get | Read):
                writes.returned(operation, is_refused=is_refused)
            elif outcome == "ok" and (missed := next(writes.missed_by(operation), None)):
                missed = writes.newest_before(operation) if isinstance(writes, Register) else missed
                self.mark(event, "stale", 1, marks.stale_read(operation, missed), [operation])
        if first := self._seats.returned(operation):
            self.mark(event, "oversold", 1, marks.sold_twice(first, operation), [first, operation])
        if self._surplus.returned(operation):
            text = marks.surplus(operation, self._surplus.added)
            self.mark(event, "duplicate", 1, text, [operation])

    def _note(self, event: NoteEvent) -> None:
        data = event.data.get("data")
        self._logs.observe(event)
        if event.data["name"] == VIOLATION_NOTE:
            self.add_violation(event, brief(data or "A property is violated."))
        elif self._effects and (first := self._effects.add(event)):
            amount = 1 - self._logged_again.pop(origin_of(data), 0)  # see `repeated_requests`
            self.mark(event, "duplicate", amount, marks.repeated_effect(first, event))

    def _disk_fault(self, event: AnyEvent) -> None:
        keeps_disk = event.kind == "restart" and fault_of(event, Restart).disk == "keep"
        if event.node in self._clients and not keeps_disk:
            self._effects = None
        self._mark_logs(event, self._logs.observe(event))

    def _mark_logs(self, event: AnyEvent, damage: LogDamage | None) -> None:
        if damage is None:
            return
        if lost := damage.lost:
            self.mark(
                event, "lost", len(lost), marks.lost_writes(event, lost, damage.stranded_on), lost
            )
        if found := damage.recovered:
            self.mark(event, "lost", -len(found), marks.recovered_writes(event, found), found)
        for origin, call, amount in damage.duplicated:
            if not self._effects or origin not in self._effects.repeated_requests:
                self._logged_again[origin] += amount
                self.mark(event, "duplicate", amount, marks.repeated_write(event, call, amount))

    def mark(
        self, event: AnyEvent, kind: Kind, amount: int, text: str, about: Sequence[Operation] = ()
    ) -> None:
        """Add a mark about these operations, unless the amount is 0."""
        if amount:
            invokes = tuple(operation.invoke_seq for operation in about)
            # Equal increments are different writes, so their labels wouldn't identify them.
            calls = (op.call for op in about if kind == "lost" and kind_of(op.call) is Register)
            labels = tuple(label_of(call, 1) for call in calls)
            stakes = tuple(filter(None, (stake_of(operation.call) for operation in about)))
            mark = Mark(event.seq, event.at_ms, kind, amount, text, invokes, labels, stakes)
            self.marks.append(mark)


def _key(operation: Operation) -> Hashable:
    return key_of(getattr(operation.call, "key", None))

"""Find out why a client got its result, and follow damage to its causes across the nodes."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from clusterlab.core.node import Node, NodeId
from clusterlab.core.spec import Buy, Get, Put
from clusterlab.core.trace_events import AnyEvent
from clusterlab.core.values import equal
from clusterlab.replay import aspects
from clusterlab.replay.causes import Cause, cause
from clusterlab.replay.changes import fields_of
from clusterlab.replay.circumstances import loss, obstacle, sender_of, trigger
from clusterlab.replay.data_flow import leaves
from clusterlab.replay.step_history import StepHistory, Undetermined
from clusterlab.replay.why import sent
from clusterlab.replay.why_replicas import committed, earlier_order, leaders_at, promotion


class Damage(NamedTuple):
    """The part of a mark from `clusterlab.views.damage` that an explanation needs."""

    seq: int
    kind: str
    text: str
    operations: tuple[int, ...]
    """The `invoke` events of the operations that were affected."""


class Served(NamedTuple):
    """An operation, and the reply with which one server settled it."""

    invoked: AnyEvent
    reply: AnyEvent
    value: Any

    @property
    def operation(self) -> Any:
        """What the client asked for."""
        return self.invoked.data.get("operation")

    @property
    def server(self) -> NodeId:
        """The node that replied."""
        return self.reply.node or ""


def served_by(history: StepHistory, event: AnyEvent) -> Served | None:
    """Return the operation that a `return` event or a server's reply settles."""
    if event.kind == "return":
        arrived = history.trace[event.cause or 0]
        reply, invoked = (
            sender_of(history, arrived),
            history.latest(arrived.seq, event.node, "invoke"),
        )
        request = history.latest(arrived.seq, event.node, "send")
        if reply is None or invoked is None or request is None or "operation" in event.data:
            return None
        asked = [e for e in history.outputs(history.trace[request.cause or 0]) if e.kind == "send"]
        is_client = event.node in history.trace.meta.get("clients", ())
        return (
            Served(invoked, reply, event.data["value"]) if is_client and len(asked) == 1 else None
        )
    fields = fields_of(event.data.get("msg"))
    if event.kind != "send" or not {"serial", "result"} <= fields.keys():
        return None
    sends = (e for e in history.between(-1, event.seq) if e.kind == "send")
    for request in (e for e in sends if e.node == event.data["dst"]):
        if fields_of(request.data["msg"]).get("serial") == fields["serial"]:
            invoked = history.latest(request.seq, request.node, "invoke")
            return Served(invoked, event, fields["result"]) if invoked else None
    return None


def _served(history: StepHistory, invoked: AnyEvent) -> Served | None:
    later = history.trace.events[invoked.seq :]
    ended = next((e for e in later if e.kind == "return" and e.node == invoked.node), None)
    served = ended and served_by(history, ended)
    return served if served and served.invoked.seq == invoked.seq else None


def _writes(history: StepHistory, key: object, seq: int) -> Iterator[AnyEvent]:
    """Yield the starts of the orders and writes for a key, newest first."""
    for event in history.back_from(seq):
        write = event.data["operation"] if event.kind == "invoke" else None
        if isinstance(write, Buy | Put) and write.key == key:
            yield event


def _value_of(write: Any) -> Any:
    return write.new if isinstance(write, Buy) else write.value


def result(history: StepHistory, served: Served) -> list[Cause]:
    """Explain an operation's result from the log, the history or the code of its server."""
    operation, node, reply = served.operation, served.server, served.reply
    state = history.step_of(reply).after
    facts = {"node": node, "operation": operation, "value": served.value}
    log = aspects.log_of(state)
    own = aspects.indexes_of(log, lambda other: equal(other, operation))
    own = [index for index in own if index <= (log.committed or 0)]
    first = earlier_order(state, operation)
    if isinstance(operation, Buy) and served.value is False:
        if first is not None and first[0] <= (log.committed or 0):
            taken = cause("seat taken", reply, **facts, first=first[1], index=first[0])
            return [
                taken,
                *committed(history, node, first[0], reply.seq)[:1],
                sent(history, reply)[-1],
            ]
        sales = (_served(history, event) for event in _writes(history, operation.key, reply.seq))
        if owners := [sale for sale in sales if sale and sale.value is True]:
            names = [_value_of(sale.operation) for sale in owners]
            taken = cause("seat sold", reply, **facts, owners=names)
            return [taken, *map(_sale, owners), sent(history, reply)[-1]]
    elif isinstance(operation, Get) and served.value is not None:
        for write in _writes(history, operation.key, reply.seq):
            if equal(_value_of(write.data.get("operation")), served.value):
                started = cause(
                    "requested", write, node=write.node, operation=write.data.get("operation")
                )
                return [
                    cause("read", reply, **facts, write=started.facts["operation"]),
                    started,
                    sent(history, reply)[-1],
                ]
    elif isinstance(operation, Buy) and served.value is True:
        if first is None or first[0] not in own:
            if history.step_of(reply).src == served.invoked.node and not log.entries:
                return [cause("sold at once", reply, **facts), sent(history, reply)[-1]]
        else:
            causes = committed(history, node, first[0], reply.seq)
            return [cause("seat free", reply, **facts), *causes]
    elif isinstance(operation, Put) and served.value is None and own:
        return committed(history, node, own[-1], reply.seq)
    if own and "result" in fields_of(reply.data.get("msg")):
        applied = cause("applied", reply, node=node, message=reply.data.get("msg"), index=own[-1])
        return [applied, *committed(history, node, own[-1], reply.seq)]
    lead, *rest = sent(history, reply)
    return [cause("answered", reply, **lead.facts, message=reply.data.get("msg")), *rest]


def _sale(served: Served) -> Cause:
    kind = "sold" if isinstance(served.operation, Buy) else "acknowledged"
    return cause(kind, served.reply, node=served.server, operation=served.operation)


# --- Damage ---


def damage(history: StepHistory, mark: Damage, invoked: Sequence[int]) -> list[Cause]:
    """Explain a mark of damage, for those of its operations that began at these events."""
    event = history.trace[mark.seq]
    known = [served for seq in invoked if (served := _served(history, history.trace[seq]))]
    causes: list[Cause] = []
    if known and len(known) == len(invoked):
        match mark.kind:
            case "oversold":
                causes = _sold_twice(history, *sorted(known, key=lambda one: one.reply.seq))
            case "lost":
                causes = _lost(history, known[-1], event, mark.text)
            case "stale":
                causes = _stale(history, known[0])
    return causes or violation(history, event, mark.text)


def violation(history: StepHistory, event: AnyEvent, text: str) -> list[Cause]:
    """Return what is wrong, and the latest faults and promotions before it, as mere context."""
    causes = [cause("reported", text=text.rstrip("."))]
    for state in list(leaders_at(history, event.seq).values())[-2:]:
        with suppress(Undetermined):
            causes += promotion(history, state)[:1]
    faults = [fault for fault in history.faults(event.seq) if fault.fault][:2]
    return causes + [cause("fault", one, fault=one.fault) for one in faults]


def _gap(history: StepHistory, write: Served, dst: NodeId, end: int) -> Cause | None:
    """Return why a write hadn't reached a server by an event, or None if it may have."""
    src, operation = write.server, write.operation
    if not isinstance(operation, Buy | Put):
        return None

    def carries(event: AnyEvent) -> bool:
        found = leaves(event.data.get("msg"))
        names = (operation.key, getattr(operation, "seat", operation.key))
        return leaves(_value_of(operation)) <= found and not found.isdisjoint(names)

    events = history.trace.events[write.invoked.seq : end + 1]
    servers = history.trace.meta.get("servers", ())
    ends = [e for e in events if e.kind in ("deliver", "drop") and e.node == dst]
    ends = [e for e in ends if e.data.get("src") in servers and carries(e)]
    if arrived := next((event for event in ends if event.kind == "deliver"), None):
        is_lacking = _lacks(history.node_at(dst, end), operation)
        return cause("not stored", arrived, src=src, dst=dst) if is_lacking else None
    if drop := next((event for event in ends if event.kind == "drop"), None):
        return (
            cause("missed", drop, src=src, dst=dst)
            if drop.data["why"] == "dead"
            else loss(history, drop)
        )
    sends = (e for e in events if e.kind == "send" and (e.node, e.data["dst"]) == (src, dst))
    if update := next(filter(carries, sends), None):
        return cause("in flight", update, src=src, dst=dst)
    later = [e.seq for e in history.faults(end)[::-1] if e.seq > write.reply.seq]
    faults = (obstacle(history, src, dst, seq) for seq in (write.reply.seq, *later))
    fault = next(filter(None, faults), None)
    is_own = fault and fault.kind == "crashed" and fault.facts["nodes"] == [src]
    return cause("crashed first" if is_own else "not sent", src=src, dst=dst, why=fault)


def _lacks(node: Node, operation: object) -> bool:
    """Whether a node has a whole log, and an operation isn't in it."""
    log = aspects.log_of(node)
    found = aspects.indexes_of(log, lambda other: equal(other, operation))
    return not found and not log.start and bool(aspects.indexes_of(log, bool))


def _background(history: StepHistory, gap: Cause, *replies: Served) -> Iterator[Cause]:
    """Yield the fault behind a gap, and the takeover that followed it."""
    fault = gap.facts.get("why", gap)
    if fault is not None:
        yield fault
    for served in replies:
        state = leaders_at(history, served.reply.seq).get(served.server)
        if state and fault and fault.event and state.seq > fault.event.seq:
            yield promotion(history, state)[0]


def _acknowledgment(history: StepHistory, served: Served) -> Cause:
    """Return a sale, with the reason why no other server had to store it first."""
    alone = (one for one in result(history, served) if one.kind == "committed alone")
    sale = _sale(served)
    return next((cause("alone", sale.event, sale=sale, **one.facts) for one in alone), sale)


def _sold_twice(history: StepHistory, first: Served, second: Served) -> list[Cause]:
    facts = {"first": _sale(first), "second": _sale(second), "node": second.server}
    sales = [_acknowledgment(history, one) for one in (first, second)]
    restarts = (e for e in history.faults(second.reply.seq) if e.kind == "restart")
    restart = next(
        (e for e in restarts if e.node == second.server and e.seq > first.reply.seq), None
    )
    gap = None
    if first.server != second.server:
        gap = _gap(history, first, second.server, second.reply.seq)
    if gap is not None:
        lead = cause("sold twice", **facts, src=first.server, why=gap)
        return [lead, *sales, *_background(history, gap, first, second)]
    if _lacks(history.step_of(second.reply).after, first.operation):
        lead = cause("sold again", **facts, operation=first.operation)
        return [lead, *sales, *([trigger(restart)] if restart else [])]
    return [cause("both sold", **facts), *sales, *([trigger(restart)] if restart else [])]


def _lost(history: StepHistory, write: Served, event: AnyEvent, text: str) -> list[Cause]:
    end = cause("reported", event, text=text.rstrip("."))
    facts = {"node": write.server, "operation": write.operation}
    acknowledged = _acknowledgment(history, write)
    own = leaders_at(history, write.reply.seq).get(write.server)
    for leader, state in reversed(leaders_at(history, event.seq).items()):
        is_successor = own is not None and state.seq > own.seq and leader != write.server
        if is_successor and (gap := _gap(history, write, leader, event.seq - 1)):
            lead = cause("write lost", **facts, leader=leader, status=state.data, why=gap)
            fault = gap.facts.get("why", gap)
            return [lead, acknowledged, *filter(None, [fault]), promotion(history, state)[0], end]
    return [end, acknowledged, *violation(history, event, text)[1:]]


def _stale(history: StepHistory, read: Served) -> list[Cause]:
    for invoked in _writes(history, getattr(read.operation, "key", None), read.invoked.seq):
        write = _served(history, invoked)
        if write is None or write.reply.seq > read.invoked.seq or write.value is False:
            continue
        if write.server != read.server and (
            gap := _gap(history, write, read.server, read.reply.seq)
        ):
            facts = {"node": read.server, "value": read.value, "operation": write.operation}
            answered = cause("returned", read.reply, **facts, client=read.invoked.node)
            lead = cause("stale", **facts, why=gap)
            return [
                lead,
                _acknowledgment(history, write),
                answered,
                *_background(history, gap, write),
            ]
        break
    return []

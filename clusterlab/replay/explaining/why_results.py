"""Find out why a client got its result, and follow damage to its causes across the nodes."""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import islice, product
from typing import Any, NamedTuple

from clusterlab.core.node import Node, NodeId
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.core.spec import Buy, Get, Put
from clusterlab.core.trace_events import AnyEvent
from clusterlab.core.values import equal
from clusterlab.replay.changes import fields_of
from clusterlab.replay.data_flow import leaves
from clusterlab.replay.explaining import aspects
from clusterlab.replay.explaining.causes import Cause, cause
from clusterlab.replay.explaining.circumstances import (
    injected_delay,
    loss,
    network_fault,
    obstacle,
    outage,
    sender_of,
    setter_of,
    steps_behind,
    trigger,
)
from clusterlab.replay.explaining.step_history import StepHistory, Undetermined
from clusterlab.replay.explaining.why import changed, field_set, outdated, sent, upstream
from clusterlab.replay.explaining.why_replicas import (
    committed,
    earlier_order,
    entry_facts,
    leaders_at,
    promotion,
)
from clusterlab.replay.steps import RecordedStep

HOPS_MAX = 3  # how many messages and timers a violation is followed back through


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
                written = write.data.get("operation")
                restart = history.restart(node, reply.seq)
                kept = [e for e in [restart] if e and _holds(history.step_of(e).after, written)]
                lead = cause("read", reply, **facts, write=written, kept=kept and node)
                started = cause("requested", write, node=write.node, operation=written)
                return [lead, started, *map(trigger, kept), sent(history, reply)[-1]]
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


def sales(history: StepHistory, invoked: Sequence[int]) -> list[Cause]:
    """Return the replies that settled the orders which began at these events."""
    return [_sale(served) for seq in invoked if (served := _served(history, history.trace[seq]))]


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
    causes = [cause("reported", text=text.removeprefix("As a result, ").rstrip("."))]
    for state in list(leaders_at(history, event.seq).values())[-2:]:
        with suppress(Undetermined):
            causes += promotion(history, state)[:1]
    faults = [fault for fault in history.faults(event.seq) if fault.fault][:2]
    return causes + [cause("fault", one, fault=one.fault) for one in faults]


def missing_entry(history: StepHistory, step: AnyEvent) -> list[Cause]:
    """If the latest elected leader lacked a committed entry, say which, and what let it happen."""
    end = max(event.seq for event in (step, *history.outputs(step)))
    for leader, won in list(leaders_at(history, end).items())[-1:]:
        own, epoch = history.node_at(leader, won.seq), won.data.get("epoch", 0)
        restarts = [e.seq - 1 for e in history.faults(won.seq) if e.kind == "restart"]
        voters = aspects.votes_of(own).of
        for seq, name in product([won.seq, *restarts], () if isinstance(voters, int) else voters):
            other = history.servers_at(seq).get(name, own)
            known, start = aspects.log_of(other), aspects.log_of(own).start
            for index in range(max(start, known.start) + 1, (known.committed or 0) + 1):
                is_lacking = (entry := aspects.entry_aspect(index))(own) != entry(other)
                if is_lacking and history.status(name, seq).get("epoch", 0) <= epoch:
                    commit = committed(history, name, index, seq)[0]
                    vote = upstream(history, history.trace[won.cause or 0])
                    facts = {"node": leader, "entry": entry_facts(other, index), "status": won.data}
                    lead = cause("leads without", won, **facts)
                    return [lead, promotion(history, won)[0], commit, *vote[:1], *vote[-1:]]
    return []


def broken(history: StepHistory, step: RecordedStep, text: str) -> list[Cause]:
    """Follow a violation back from the step that changed a field, and find the other party.

    A trace has only the property's explanation, so the fields and nodes that it names come first.
    """
    words, old, new = set(re.findall(r"[\w-]+", text)), step.before.state(), step.after.state()
    name = min(step.changed, key=lambda one: (one not in words, not new[one]))
    keys = [*new[name], *old[name]] if type(old[name]) is type(new[name]) is dict else []
    key = next((k for k in keys if not equal(old[name].get(k), new[name].get(k))), aspects.WHOLE)
    trail = changed(history, step.node, aspects.item_aspect(name, key), step.event.seq)[1:]
    code, others = trail[-1:], list(_parties(history, step, name, key, words))
    if type(new[name]) in (list, set) and leaves(words) & leaves(
        new[name]
    ):  # the explanation names values, so a party has one
        named = (leaves([one.facts["node"], one.facts["value"]]) for one in others)
        others = [one for one, own in zip(others, named, strict=True) if own & leaves(words)]
    if type(new[name]) is bool:  # a flag conflicts with the same flag elsewhere
        others.sort(key=lambda one: one.facts["value"] is not new[name])
    ends = (step.event, *(one.event for one in others[:1] if one.event))
    for event in (event for end in ends for event in islice(steps_behind(history, end), HOPS_MAX)):
        if event.cause is not None and history.trace[event.cause].kind == "duplicate":
            trail.append(cause("duplicated", history.trace[event.cause], **trigger(event).facts))
        trail += [c for c in upstream(history, event) if event in ends[:1] or c.kind != "field set"]
    chain = [c for c in trail if c.kind in ("sent before", "field set") and c.event != step.event]
    roots = [one for one in trail if one.kind in ("forgot", "wiped", "duplicated", "skewed")]
    roots += [one.facts["aside"] for one in trail if one.facts.get("aside")]
    sending = sender_of(history, step.event)
    for one in chain:  # a timeout may have prepared what the sender read later
        began = one.event and one.event.kind == "fire" and setter_of(history, one.event)
        if began and (began.kind, began.node) == ("deliver", step.src):
            roots += [one] if one.event and sending and one.event.seq != sending.cause else []
    kept: list[Cause] = []
    if others and others[0].event and not roots:
        setter, (field, item) = history.step_of(others[0].event), others[0].facts["item"]
        kept = [one.facts["why"] for one in outdated(history, setter, field, item, step.event.seq)]
    facts = {"others": [cause("held", **one.facts) for one in others[:1]], "root": roots[:1]}
    lead = cause("broken", step.event, why=field_set(step, name, key), **facts, kept=kept)
    faults = [one for one in trail if one.kind == "outdated"][:1]
    return [lead, *roots[:1], *(kept or faults), *others[:1], *chain, *code]


def _parties(
    history: StepHistory, last: RecordedStep, name: str, key: object, words: set[str]
) -> Iterator[Cause]:
    """Yield the steps that gave other nodes their part of the state that a property read."""
    servers = history.servers_at(last.event.seq)
    others = [other for other in servers if other != last.node]
    for other in [other for other in others if other in words] or others:
        state = servers[other].state()
        keyed = [field for field in state if isinstance(state[field], dict) and key in state[field]]
        fields = [field for field in (name, *state) if field in state and field in {name, *words}]
        for field in (fields or (keyed if other in words else []))[:1]:
            item = key if field in keyed else aspects.WHOLE
            step = history.last_change(other, aspects.item_aspect(field, item), last.event.seq)
            if step is not None and (item is key or field != name):
                yield field_set(step, field, item)


def _lost_copies(history: StepHistory, write: Served, end: int) -> list[Cause]:
    """Return the restarts up to an event that took a write out of a log, oldest first."""
    operation, found = write.operation, []
    for restart in history.faults(end)[::-1]:
        if restart.kind == "restart" and restart.seq > write.invoked.seq:
            servers, node = history.servers_at(restart.seq - 1), restart.node or ""
            holders = [name for name in servers if _holds(servers[name], operation)]
            if node in holders and not _holds(history.step_of(restart).after, operation):
                holders.remove(node)
                facts = {"node": node, "operation": operation, "holders": holders}
                found.append(cause("lost copy", restart, **facts, why=trigger(restart)))
    return found


def _gap(history: StepHistory, write: Served, dst: NodeId, end: int) -> Cause | None:
    """Return why a server didn't have a write at an event, or None if it may have had it."""
    src, operation = write.server, write.operation
    if not isinstance(operation, Buy | Put):
        return None

    def carries(event: AnyEvent) -> bool:
        found = leaves(event.data.get("msg"))
        names = (operation.key, getattr(operation, "seat", operation.key))
        return leaves(_value_of(operation)) <= found and not found.isdisjoint(names)

    own = [one for one in _lost_copies(history, write, end) if one.facts["node"] == dst]
    if own and not _holds(history.node_at(dst, end), operation):
        return own[-1]
    events = history.trace.events[write.invoked.seq : end + 1]
    servers = history.trace.meta.get("servers", ())
    ends = [e for e in events if e.kind in ("deliver", "drop") and e.node == dst]
    ends = [e for e in ends if e.data.get("src") in servers and carries(e)]
    arrived = next((event for event in ends if event.kind == "deliver"), None)
    if arrived and not _lacks(history.node_at(dst, end), operation):
        return None
    if arrived and arrived is ends[0]:
        fault = obstacle(history, src, dst, write.reply.seq)
        return fault or cause("not stored", arrived, src=src, dst=dst)
    if ends and (drop := ends[0]).kind == "drop":
        is_down = drop.data["why"] == "dead"
        return cause("missed", drop, src=src, dst=dst) if is_down else loss(history, drop)
    sends = [e for e in events if e.kind == "send" and (e.node, e.data["dst"]) == (src, dst)]
    if update := next(filter(carries, sends), None):
        delay = injected_delay(history, src, dst, update.seq)
        in_flight = cause("in flight", update, src=src, dst=dst, delay=delay)
        return network_fault(history, src, dst, end) or in_flight
    later = [e.seq for e in history.faults(end)[::-1] if e.seq > write.reply.seq]
    faults = (obstacle(history, src, dst, seq) for seq in (write.reply.seq, *later))
    fault = next(filter(None, faults), None)
    if not fault and any(leaves(_value_of(operation)) <= leaves(e.data["msg"]) for e in sends):
        return None  # a message that names only the customer may be the update
    is_own = fault and fault.kind == "crashed" and fault.facts["nodes"] == [src]
    return cause("crashed first" if is_own else "not sent", src=src, dst=dst, why=fault)


def _lacks(node: Node, operation: object) -> bool:
    """Whether a node has a whole log, and an operation isn't in it."""
    log = aspects.log_of(node)
    return not _holds(node, operation) and not log.start and bool(aspects.indexes_of(log, bool))


def _holds(node: Node, operation: object) -> bool:
    return bool(aspects.indexes_of(aspects.log_of(node), lambda other: equal(other, operation)))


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
    restart = history.restart(second.server, second.reply.seq, first.reply.seq)
    gap = None
    if first.server != second.server:
        gap = _gap(history, first, second.server, second.reply.seq)
    if gap is not None:
        lead = cause("sold twice", **facts, src=first.server, why=gap)
        for seq in (first.reply.seq, second.reply.seq):
            leaders, both = leaders_at(history, seq), {first.server, second.server}
            if all(name in leaders and not outage(history, name, seq) for name in both):
                lead = cause("split brain", nodes=both, sale=lead, status=leaders[max(both)].data)
                break
        return [lead, *sales, *_background(history, gap, first, second)]
    if _lacks(history.step_of(second.reply).after, first.operation):
        lead = cause("sold again", **facts, operation=first.operation)
        return [lead, *sales, *([trigger(restart)] if restart else [])]
    lead = (
        _missed_write(history, first, second)
        or _dropped_order(history, first, second)
        or _dropped_order(history, second, first)
        or cause("both sold", **facts)
    )
    return [lead, *sales, *([trigger(restart)] if restart else [])]


def _reported_rows(history: StepHistory, sale: Served) -> list[tuple[str, Any]]:
    """Return the rows in the replies to a transaction's statements, newest first."""
    events = history.between(sale.invoked.seq, sale.reply.seq)
    replies = (e for e in events if e.kind == "send" and e.data["dst"] == sale.invoked.node)
    results = (fields_of(reply.data["msg"]).get("result") for reply in replies)
    return [row for rows in results if isinstance(rows, Mapping) for row in rows.items()]


def _missed_write(history: StepHistory, first: Served, second: Served) -> Cause | None:
    """Find a row that the second buyer read without the value that the first one left in it."""
    left, seen = dict(reversed(_reported_rows(history, first))), _reported_rows(history, second)
    for key, old in reversed(seen):
        if key in left and (key, left[key]) not in seen:
            facts = {"other": first.invoked.node, "row": key}
            return cause("missed write", sale=_sale(second), **facts, old=old, new=left[key])
    return None


def _dropped_order(history: StepHistory, other: Served, sale: Served) -> Cause | None:
    """Find the step in which a seller dropped its last record of the other buyer."""
    buyer = other.invoked.node

    def fields(node: Node) -> list[str]:
        return [name for name, value in node.state().items() if buyer in leaves(value)]

    step = history.last_change(sale.server, fields, sale.reply.seq)
    if step is None or fields(step.after) or not fields(step.before):
        return None
    why = field_set(step, fields(step.before)[0], aspects.WHOLE)
    return cause("dropped order", step.event, sale=_sale(sale), why=why)


def _lost(history: StepHistory, write: Served, event: AnyEvent, text: str) -> list[Cause]:
    end = cause("reported", event, text=text.rstrip("."))
    facts = {"node": write.server, "operation": write.operation}
    copies = _lost_copies(history, write, event.seq)
    was_copied = any(one.facts["holders"] or one.facts["node"] != write.server for one in copies)
    acknowledged = _sale(write) if was_copied else _acknowledgment(history, write)
    for copy in copies:
        if led := _led_without(history, copy, event.seq):
            lead = cause("led without it", **copy.facts, status=led.data)
            return [lead, acknowledged, copy, end]
    own = leaders_at(history, write.reply.seq).get(write.server)
    for leader, state in reversed(leaders_at(history, event.seq).items()):
        is_successor = own is not None and state.seq > own.seq and leader != write.server
        if is_successor and (gap := _gap(history, write, leader, event.seq - 1)):
            kind = "write lost" if state.seq > write.reply.seq else "written too late"
            # What became of the write after a takeover can't be why the leader started without it.
            why = _gap(history, write, leader, state.seq) if kind == "write lost" else gap
            if why is None:
                continue
            took_over, fault = promotion(history, state)[0], why.facts.get("why", why)
            if kind == "written too late" and gap.kind == "not stored":
                kind, why = "written unaware", took_over.facts.get("fault")
                fault = why or gap
            lead = cause(kind, **facts, leader=leader, status=state.data, why=why)
            if counted := [one for one in result(history, write) if one.kind == "counted"]:
                lead = cause("lost although counted", **lead.facts, commit=counted[0])
                return [lead, acknowledged, *copies, took_over, end]
            return [lead, acknowledged, *copies, *filter(None, [fault]), took_over, end]
    return [end, acknowledged, *(copies or violation(history, event, text)[1:])]


def _led_without(history: StepHistory, copy: Cause, end: int) -> AnyEvent | None:
    """Return the event at which a node that had lost its copy of a write led without it."""
    assert copy.event is not None
    node, operation = copy.facts["node"], copy.facts["operation"]
    for event in history.trace.events[copy.event.seq : end + 1]:
        if event.kind == "state" and event.node == node and event.data.get("role") in LEADER_ROLES:
            return None if _holds(history.node_at(node, event.seq), operation) else event
    return None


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

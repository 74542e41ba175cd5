"""Find out why a server has its role, and why it has stored or committed an entry."""

from collections.abc import Iterator
from typing import Any

from clusterlab.core.node import Node, NodeId
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.core.spec import Buy
from clusterlab.core.trace_events import AnyEvent
from clusterlab.core.values import equal
from clusterlab.replay.explaining import aspects
from clusterlab.replay.explaining.causes import Cause, cause
from clusterlab.replay.explaining.circumstances import (
    network_fault,
    obstacle,
    outage,
    sender_of,
    steps_behind,
    timeout,
    trigger,
)
from clusterlab.replay.explaining.step_history import StepHistory, Undetermined
from clusterlab.replay.explaining.why import changed
from clusterlab.replay.figures import label_of, term_of
from clusterlab.replay.steps import RecordedStep

COPIED = ("copied", "overwrote", "discarded ticket")
"""The kinds of causes in which a node takes an entry from another node."""

# --- Roles ---


def leaders_at(history: StepHistory, seq: int) -> dict[NodeId, AnyEvent]:
    """Return the nodes that last reported to lead, oldest first, each with its promotion."""
    leaders: dict[NodeId, AnyEvent] = {}
    for event in history.role_changes(seq):
        leaders.pop(event.node or "", None)
        if event.data.get("role") in LEADER_ROLES:
            leaders[event.node or ""] = event
    return leaders


def role(history: StepHistory, node: NodeId, seq: int) -> list[Cause]:
    """Explain a node's role, or why it isn't running."""
    leaders, status = leaders_at(history, seq), history.status(node, seq)
    down = outage(history, node, seq)
    if down and down.event and down.kind == "crashed":
        error = down.event.data.get("error")
        kind = "raised" if error else "killed"
        return [cause(kind, down.event, node=node, error=str(error).rstrip("."))]
    if node in leaders:
        later = [name for name in leaders if leaders[name].seq > leaders[node].seq]
        for rival in reversed(later):
            causes = promotion(history, leaders[rival])
            if node in causes[0].facts.get("deposed", ()):
                why = obstacle(history, rival, node, seq)
                theirs = leaders[rival].data
                is_behind = status.get("epoch") != theirs.get("epoch")
                kind = "still unaware" if is_behind else "still leads for now"
                facts = {"node": node, "rival": rival, "status": status, "theirs": theirs}
                return [cause("still leads" if why else kind, **facts, why=why), *causes]
        return [*disruption(history, leaders[node]), *promotion(history, leaders[node])]
    if down:
        return [cause("frozen", down.event, node=node)]
    taken = max((e.seq for e in history.role_changes(seq) if e.node == node), default=seq)
    first, *rest = changed(history, node, aspects.role_of, taken)
    peers = peers_of(history, history.node_at(node, seq))
    running = [name for name in leaders if name in peers and not outage(history, name, seq)]
    facts = {"node": node, "status": status, "leaders": running if len(running) == 1 else []}
    step = first.event if "why" in first.facts else None
    since = step.seq if step and step.kind != "start" else 0
    became = [cause("became", step, **first.facts, status=status)] if since else []
    if restart := history.restart(node, seq, since):
        old = history.status(node, restart.seq - 1)
        kind = "restarted without" if old.get("role") in LEADER_ROLES else "restarted as"
        return [cause(kind, restart, **facts, old=old), trigger(restart), *became]
    return [*became, *rest] if became else [cause("started as", first.event, **facts)]


def promotion(history: StepHistory, state: AnyEvent) -> list[Cause]:
    """Explain how a node came to lead: the fault, the timeout, and the step that settled it."""
    node, began = state.node or "", history.trace[state.cause or 0]
    first, *rest = changed(history, node, aspects.role_of, state.seq)
    facts: dict[str, Any] = {"node": node, "status": state.data}
    if "why" not in first.facts or began.kind == "start":
        kind = "restarted as" if history.restart(node, state.seq) else "started as"
        return [cause(kind, began, **facts, leaders=[])]
    steps = list(steps_behind(history, began))
    silence = next(filter(None, (timeout(history, step) for step in steps)), None)
    earlier = [name for name in leaders_at(history, began.seq) if name != node]
    start = silence.event if silence and silence.event else began
    if silence and silence.facts["peer"] in leaders_at(history, start.seq):
        deposed = [silence.facts["peer"]]
        fault = silence.facts["why"]
    else:  # its timer may have been reset by another candidate
        deposed = [name for name in earlier if _were_in_contact(history, name, node, began.seq)]
        faults = (obstacle(history, name, node, start.seq) for name in deposed[-1:])
        fault = next(faults, None)
        own_kind = (node, *peers_of(history, history.node_at(node, state.seq)))
        if fault or (silence and silence.facts["node"] in own_kind):
            silence = None
    why = first.facts["why"]
    if fault and (aside := why.facts.get("aside")):  # it would only repeat the fault
        why, rest = why._replace(facts={**why.facts, "aside": None}), [aside, *rest]
    facts |= {"why": why, "deposed": deposed, "fault": fault, "silence": silence}
    if silence is None and fault is None:
        timers = [trigger(step) for step in steps[1:] if step.kind == "fire"]
        return [cause("became", began, **facts), *timers[:1], *rest]
    is_direct = silence is not None and silence.event is began
    kind = "took over" if is_direct else "succeeded" if fault else "suspected"
    if kind == "succeeded" and deposed == [node]:
        kind = "leads again"
    lead = cause(
        kind, began, **facts, running=silence and not silence.facts["why"] and silence.facts["peer"]
    )
    return [lead, *filter(None, (fault, None if is_direct else silence)), rest[-1]]


def disruption(history: StepHistory, won: AnyEvent) -> Iterator[Cause]:
    """Yield how the previous leader gave way to a node that had timed out while it was cut off."""
    states = [e for e in history.trace.of("state") if e.seq < won.seq and e.data.get("epoch")]
    changes = history.role_changes(won.seq - 1)
    for led in [e for e in changes if e.data.get("role") in LEADER_ROLES][-1:]:
        end = next((e for e in changes if e.node == led.node and e.seq > led.seq), led)
        newer = [e for e in states if e.seq > led.seq and e.data["epoch"] != led.data.get("epoch")]
        rival = next((e for e in newer if e.data["epoch"] == end.data.get("epoch")), end)
        if rival.seq < end.seq and rival.data.get("role") == "candidate":
            since = next(e.seq for e in newer if e.node == rival.node)
            if fault := network_fault(history, led.node or "", rival.node or "", since):
                names = {"node": won.node, "old": led.node, "rival": rival.node}
                yield cause("disrupted", end, **names, status=won.data, fault=fault)


def _were_in_contact(history: StepHistory, leader: NodeId, node: NodeId, seq: int) -> bool:
    """Whether a node has had messages from a leader, as opposed to one of another shard."""
    events = history.between(-1, seq)
    return any(e.kind == "deliver" and (e.node, e.data["src"]) == (node, leader) for e in events)


# --- Log entries ---


def entry_facts(node: Node, index: int, name: str | None = None) -> Cause:
    """Return an entry in a form that a sentence can name."""
    entry = aspects.entry_at(aspects.log_of(node, name), index)
    if operation := aspects.operation_in(entry):
        return cause("operation", operation=operation)
    return cause("no-op" if is_noop(entry) else "entry", index=index)


def is_noop(entry: Any) -> bool:
    """Whether the views label an entry as a no-op."""
    return entry is not None and label_of(entry) == "no-op"


def holders_of(
    history: StepHistory, node: NodeId, index: int, seq: int, name: str | None = None
) -> dict[NodeId, Node]:
    """Return the servers that have the same entry as a node."""
    entry, own = aspects.entry_aspect(index, name), history.node_at(node, seq)
    nodes = history.servers_at(seq) | {node: own}
    return {other: state for other, state in nodes.items() if entry(state) == entry(own)}


def stored(
    history: StepHistory, node: NodeId, index: int, seq: int, name: str | None = None
) -> list[Cause]:
    """Explain how an entry came into a log, or left it."""
    first, *rest = changed(history, node, aspects.entry_aspect(index, name), seq)
    if "why" not in first.facts or first.event is None:
        return [first, *rest]
    step = history.step_of(first.event)
    old, new = (aspects.entry_at(aspects.log_of(n, name), index) for n in (step.before, step.after))
    facts = {**first.facts, "entry": entry_facts(step.after, index, name), "src": step.src}
    if old is not None and index > aspects.log_of(step.after, name).start:
        facts |= {"old": entry_facts(step.before, index, name), "index": index}
        known = aspects.log_of(step.before, name).committed
        facts["unsure"] = node if known is not None and known < index else ""
        is_committed, at = aspects.commit_aspect(index, name), step.event.seq - 1
        has_forgotten = forgotten_commit(history, node, index, at, name)
        if has_forgotten or history.last_change(node, is_committed, at):
            facts["unsure"] = ""  # a node may forget a commit, for example in a crash
        kind, order = "deleted" if new is None else "overwrote", aspects.operation_in(old)
        if order is not None and equal(order, aspects.operation_in(new)):
            kind = "renewed"
        elif isinstance(order, Buy) and _has_issued(history, node, order, step.event.seq):
            kind, facts["order"] = "discarded ticket", order
        sent = sender_of(history, step.event)
        leaders = leaders_at(history, _end(history, history.trace[sent.cause or 0])) if sent else {}
        if sent and (state := leaders.get(sent.node or "")):
            theirs = aspects.log_of(history.node_at(sent.node or "", sent.seq), name)
            is_replica = theirs.name == aspects.log_of(step.after, name).name
            if is_replica and aspects.entry_at(theirs, index) != old:
                facts["why"] = cause("not in leader's log", leader=sent.node, status=state.data)
                rest = [*promotion(history, state)[:1], *rest]
    elif new is None:
        return [first, *rest]
    elif is_noop(new) and aspects.leads(step.after) and not aspects.leads(step.before):
        kind, facts["status"] = "added no-op", history.status(node, seq=_end(history, step.event))
    elif step.src in history.trace.meta.get("clients", ()):
        kind = "appended"
    elif step.src and step.src in holders_of(history, node, index, step.event.seq, name):
        kind = "copied"
    else:
        kind = "stored"
    return [cause(kind, first.event, **facts), *rest]


def _has_issued(history: StepHistory, node: NodeId, order: Buy, seq: int) -> bool:
    """Whether a client has received the ticket for an order from a node."""
    for event in history.trace.of("return"):
        is_ticket = event.seq < seq and event.data["value"] is True
        if is_ticket and history.trace[event.cause or 0].data.get("src") == node:
            invoked = history.latest(event.seq, event.node, "invoke")
            if event.data.get("operation", invoked and invoked.data.get("operation")) == order:
                return True
    return False


def origin(
    history: StepHistory, node: NodeId, index: int, seq: int, name: str | None = None
) -> list[Cause]:
    """Follow an entry back to the node that created it."""
    first, *rest = stored(history, node, index, seq, name)
    sent = first.event and sender_of(history, first.event)
    if sent is None or first.kind not in COPIED:
        return [first, *rest]
    return [origin(history, sent.node or "", index, sent.seq, name)[0], first]


def _end(history: StepHistory, event: AnyEvent) -> int:
    return max(one.seq for one in (event, *history.outputs(event)))


def replaced(
    history: StepHistory, node: NodeId, index: int, seq: int, name: str | None = None
) -> list[Cause]:
    """Explain what became of the entry that a log used to have at an index."""
    while step := history.last_change(node, aspects.entry_aspect(index, name), seq):
        earlier = history.node_at(node, step.event.seq - 1)
        if aspects.entry_at(aspects.log_of(earlier, name), index) is not None:
            return stored(history, node, index, step.event.seq, name)
        seq = step.event.seq - 1
    raise Undetermined(f"{node} has had no other entry {index}.")


def forgotten_commit(
    history: StepHistory, node: NodeId, index: int, seq: int, name: str | None
) -> AnyEvent | None:
    """Return a restart before which a node had committed the entry that it has at `seq`."""
    is_committed, entry = aspects.commit_aspect(index, name), aspects.entry_aspect(index, name)
    for restart in (e for e in history.faults(seq) if (e.kind, e.node) == ("restart", node)):
        earlier = history.node_at(node, restart.seq - 1)
        if is_committed(earlier) and entry(earlier) == entry(history.node_at(node, seq)):
            return restart
    return None


def _first_commit(
    history: StepHistory, step: RecordedStep, index: int, name: str | None
) -> list[Cause]:
    """If a step only repeats a commit from before a restart or a takeover, explain that commit."""
    node, seq, log = step.node, step.event.seq, aspects.log_of(step.after, name)
    is_committed, entry = aspects.commit_aspect(index, name), aspects.entry_aspect(index, name)
    won = leaders_at(history, _end(history, step.event)).get(node)
    is_shared = won and not is_noop(aspects.entry_at(log, index))  # all shards have equal no-ops
    others = holders_of(history, node, index, seq, name) if is_shared else {}
    for other in dict.fromkeys((node, *others)):
        restart = forgotten_commit(history, other, index, seq, name)
        at = restart.seq - 1 if restart else (won.cause or 0) - 1 if won else -1
        then = history.servers_at(at).get(other)
        if then and is_committed(then) and entry(then) == entry(step.after):
            first, *rest = committed(history, other, index, at, name)
            facts = {"node": node, "last": log.committed if log.committed != index else None}
            change = "restarted" if restart and other == node else "took over"
            return [first, cause("committed again", step.event, **facts, change=change), *rest]
    return []


def committed(
    history: StepHistory, node: NodeId, index: int, seq: int, name: str | None = None
) -> list[Cause]:
    """Explain why the entry that a node has committed at an index was first committed."""
    is_committed, entry = aspects.commit_aspect(index, name), aspects.entry_aspect(index, name)
    step = history.last_change(node, is_committed, seq)
    if step is None or step.event.kind == "restart":
        return changed(history, node, is_committed, seq)
    if entry(step.after) != entry(history.node_at(node, seq)):
        return stored(history, node, index, seq, name)
    holders = holders_of(history, node, index, step.event.seq, name)
    sent, src = sender_of(history, step.event), step.src or ""
    is_follower = src in holders and not aspects.leads(step.after)
    if sent and is_follower and is_committed(history.node_at(src, sent.seq)):
        origin, *rest = committed(history, src, index, sent.seq, name)
        return [origin, cause("learned", step.event, node=node, src=src), *rest]
    if causes := _first_commit(history, step, index, name):
        return causes
    first, *rest = changed(history, node, is_committed, step.event.seq)
    facts = {**first.facts, "entry": entry_facts(step.after, index, name), "holders": [*holders]}
    log, quorum = aspects.log_of(step.after, name), aspects.quorum_of(step.after)
    if log.match_index is not None:
        confirmed = (peer for peer, at in log.match_index.items() if at >= index)
        facts["holders"] = sorted({node, *confirmed})
    kind, rest = "committed", [one for one in rest if one.kind not in ("field set", "forgot")]
    if quorum and len(facts["holders"]) >= quorum[0]:
        last = log.committed or index
        terms = {term_of(aspects.entry_at(log, at)) for at in (index, last)}
        facts |= {"need": quorum[0], "total": quorum[1], "last": last}
        kind = "on a quorum" if len(terms) == 1 else "committed with"
        status, term = history.status(node, _end(history, step.event)), terms.pop()
        if not terms and term and aspects.leads(step.after) and status.get("epoch", term) != term:
            kind, facts = "counted", {**facts, "term": term, "status": status}
    elif aspects.leads(step.after) and not aspects.leads(step.before):
        kind = "committed at takeover"
    elif len(holders) == 1 and any(peers_of(history, step.after)):
        kind = "committed alone"
        faults = (
            obstacle(history, peer, node, step.event.seq) for peer in peers_of(history, step.after)
        )
        rest = [*filter(None, faults), *rest]
    return [cause(kind, first.event, **facts), *rest]


def peers_of(history: StepHistory, node: Node) -> list[NodeId]:
    """Return the other nodes of a node's class."""
    return [one.id for one in history.trace.nodes if type(one) is type(node) and one.id != node.id]


def earlier_order(node: Node, order: object, name: str | None = None) -> tuple[int, Any] | None:
    """Return the first entry of a log that asks for the same seat as an order, with its index."""
    log = aspects.log_of(node, name)
    if not isinstance(order, Buy) or log.start:
        return None
    same = aspects.indexes_of(log, lambda other: isinstance(other, Buy) and other.key == order.key)
    return (same[0], aspects.operation_in(aspects.entry_at(log, same[0]))) if same else None

"""Cuts the requests that caused a wrong result out of a run.

A run is deterministic, so it is repeated with a full trace. A message belongs to a request if it,
or anything inside it, has that request as its `origin`. The result is a short trace of its own,
with the faults and the changes of role at the nodes that the requests passed.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from clusterlab.core.display.words import join_with_and
from clusterlab.core.errors import NodeError
from clusterlab.core.faults import ActiveFaults, Heal, Link, ProcessFault, Restart, Resume
from clusterlab.core.node import Message, NodeId
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.core.trace import FAULT_KINDS, Trace, no_garbage_collection
from clusterlab.core.trace_events import AnyEvent, endpoints
from clusterlab.design.database import Database
from clusterlab.design.scoring.captions import Captions, value_label
from clusterlab.design.scoring.checker import DUE_NOTE, cause_of_effect
from clusterlab.design.scoring.simulation import DesignSimulation, Script
from clusterlab.design.scoring.wrong_results import LOST_JOB, Finding
from clusterlab.histories.duplicates import effect_of, origin_of
from clusterlab.protocols.load_balancing.messages import Done, Rejected
from clusterlab.protocols.services.messages import Origin, Query
from clusterlab.protocols.services.operations import Increment
from clusterlab.sim.progress import with_progress

NESTING_MAX = 5
AFTERMATH_MS = 300
"""How long a repetition goes on after a stale read, to find an update that came too late."""
REPEATS_MAX = 3
"""How often a replay shows the same message on the same link, such as one to a crashed node."""
_BACKGROUND_KINDS = FAULT_KINDS | {"state"}
_PLAIN = frozenset((str, int, float, bool, type(None)))


def origins_in(value: Any, depth: int = NESTING_MAX) -> Iterator[Origin]:
    """Yield the requests on whose behalf a message is sent."""
    if origin := getattr(value, "origin", None):
        yield origin
        return
    parts = value._field_values(value) if isinstance(value, Message) else value
    for part in parts if depth and isinstance(parts, tuple | list) else ():
        if type(part) not in _PLAIN:
            yield from origins_in(part, depth - 1)


@dataclass
class _Repetition:
    """The events of a repeated run that may belong in the replay."""

    sim: DesignSimulation
    finding: Finding
    background: list[AnyEvent] = field(default_factory=list)
    """The faults and the changes of status."""
    events: dict[Origin, list[AnyEvent]] = field(default_factory=dict)
    """The events of each request that may be involved."""

    def run(self, script: Script) -> None:
        finding, actions = self.finding, [*script.actions]
        self.events = {request.origin: [] for request in finding.requests}
        is_stale = finding.kind == "stale read"
        for end_ms in with_progress(0, finding.until_ms + (AFTERMATH_MS if is_stale else 0)):
            while actions and actions[0].at_ms <= end_ms:
                at_ms, method, arguments, follows_run = actions.pop(0)
                if follows_run:
                    self._run_to(at_ms)
                method(self.sim, *arguments)
            self._run_to(end_ms)

    def _run_to(self, end_ms: float) -> None:
        with suppress(NodeError):  # it stopped the original run too, after the wrong result
            self.sim.run_to(end_ms)
        self.background += self.sim.peek_rare_events(_BACKGROUND_KINDS)
        if end_ms < self.finding.since_ms:
            self.sim.forget_events()
            return
        key = getattr(self.finding.requests[-1].operation.call, "key", None)
        for event in self.sim.take_events():
            if event.kind == "invoke" and self.finding.kind == "stale read":
                query = event.data["operation"]
                if query.key == key:  # any of these may turn out to be the fill
                    self.events.setdefault(query.origin, [])
            for origin in _origins_of(event):
                if origin in self.events:
                    self.events[origin].append(event)


def _origins_of(event: AnyEvent) -> Collection[Origin]:
    if event.kind == "send" or event.kind == "deliver" or event.kind == "drop":  # noqa: PLR1714
        return {*origins_in(event.data["msg"])}
    if event.kind == "invoke" or event.kind == "return":  # noqa: PLR1714 - for the type checker
        return {*origins_in(event.data.get("operation"))}
    if event.kind == "note" and event.data["name"] != DUE_NOTE:
        data = event.data["data"]
        if origin_of(data) or effect_of(event.node, event.data["name"], data):
            return {cause_of_effect(data)}
    return ()


def record(script: Script, finding: Finding) -> Trace:
    """Repeat a run, and return the trace of a finding. Its `meta["captions"]` explain the steps."""
    repetition = _Repetition(DesignSimulation(script.design, script.seed, record=True), finding)
    with no_garbage_collection():
        repetition.run(script)
    names = {request.origin: request.name for request in finding.requests}
    conclusion = finding.explanation
    if finding.kind == "stale read":
        fill, cause = _source_of_stale_value(repetition)
        names = names if fill is None else {fill: "the fill", **names}
        conclusion = f"{conclusion} {cause}".strip()
    owners = {e.seq: name for origin, name in names.items() for e in repetition.events[origin]}
    own = _without_repeats({e.seq: e for o in names for e in repetition.events[o]}.values())
    if finding.kind == "stale read":
        own = _on_read_path(repetition, own, owners)
    nodes = {node for event in own for node in endpoints(event) if node is not None}
    successors = _successors(repetition, nodes, own[0].at_ms)
    if finding.kind == "lost write" and finding.cause != LOST_JOB:
        reached = {event.node for event in own if event.kind == "deliver"}
        for node in sorted(successors - reached):
            conclusion += f" It had not reached {node}, which became the primary."
    nodes |= successors
    events = sorted([*own, *_background(repetition, nodes, own)], key=lambda event: event.seq)
    trace, numbers = _trace_of(repetition.sim, events, nodes, own[0].at_ms)
    captions = Captions(repetition.sim, own[0].seq)
    texts = [(numbers[e.seq], captions.of(e, owners.get(e.seq, ""))) for e in events]
    title, users = finding.kind.capitalize(), finding.requests[-1].origin[0]
    reporter = users if users in nodes else own[-1].node  # an effect may name no user's request
    shown = "that request" if len(names) == 1 else join_with_and(names.values())
    end = trace.append(trace[-1].at_ms, reporter, "note", {"name": finding.kind, "data": None})
    trace.meta["captions"] = [
        (
            numbers[own[0].seq] - 1,
            f"{title}: {finding.explanation} This replay shows only {shown}.",
        ),
        *((seq, text) for seq, text in texts if text),
        (end, f"{title}: {conclusion}"),
    ]
    return trace


def _source_of_stale_value(repetition: _Repetition) -> tuple[Origin | None, str]:
    """Find the request that left the old value where the read got it, and say what happened."""
    write, read = repetition.finding.requests

    def has_value(event: AnyEvent, kind: str) -> bool:
        data: Any = event.data
        message = data["msg"] if event.kind == kind else None
        is_miss = isinstance(message, Message) and message.traffic_kind_in_views == "miss"
        return not is_miss and getattr(message, "value", ...) == read.operation.value

    answer = next((e for e in repetition.events[read.origin] if has_value(e, "send")), None)
    if answer is None or answer.node is None:
        return None, ""
    node = answer.node
    arrivals = [
        (event, origin)
        for origin, events in repetition.events.items()
        for event in events
        if event.node == node and event.seq < answer.seq and has_value(event, "deliver")
    ]
    fill, origin = max(arrivals, key=lambda pair: pair[0].seq, default=(None, None))
    updates = [e for e in repetition.events[write.origin] if e.node == node]
    update = next((e for e in updates if e.kind == "deliver"), None)
    sent = repetition.events[write.origin][0]
    was_promoted = _leads(repetition, node, answer.seq) and not _leads(repetition, node, sent.seq)
    if was_promoted and (update is None or update.seq > answer.seq):
        cause = f"The answer came from {node}, which had become the primary without this write."
    elif update is None:
        cause = f"The answer came from {node}, which the write never reached."
    elif update.seq > answer.seq:
        late_ms = update.at_ms - answer.at_ms
        cause = f"The answer came from {node}, which the write reached {late_ms:,.0f} ms too late."
    elif fill is not None and fill.seq > update.seq:
        cause = f"The write did reach {node}, but a slower fill then put the old value back."
    elif isinstance(write.operation.call, Increment):
        cause = (
            f"The answer came from {node}. This increment had reached it, but its total was too "
            "low, as happens after another increment is lost."
        )
    else:
        cause = f"The answer came from {node}, which had heard of the write but not applied it."
    return origin, cause


def _leads(repetition: _Repetition, node: NodeId, seq: int) -> bool:
    """Whether a node was a primary just before this event."""
    past = (e for e in repetition.background if e.node == node and e.seq < seq)
    roles = [e.data.get("role") for e in past if e.kind == "state"]
    return bool(roles) and roles[-1] in LEADER_ROLES


def _on_read_path(
    repetition: _Repetition, events: list[AnyEvent], owners: Mapping[int, str]
) -> list[AnyEvent]:
    """Leave out what has no bearing on the read, such as the write's job or other replicas."""
    sim, read = repetition.sim, repetition.finding.requests[-1]
    passed = (endpoints(event) for event in events if owners[event.seq] != "the write")
    nodes = {node for ends in passed for node in ends if node is not None}
    parts = {sim.part_names[node] for node in nodes}
    for part in sim.design.parts:
        if isinstance(part, Database) or (part.calls_others and not part.sources(sim.design.parts)):
            parts.add(part.name)
    for event in events:
        ends = {node for node in endpoints(event) if node is not None}
        if len(between := {sim.part_names[node] for node in ends}) > 1 and between <= parts:
            nodes |= ends
    last = max(event.seq for event in repetition.events[read.origin] if event.kind == "return")
    return [event for event in events if nodes.issuperset(endpoints(event)) and event.seq <= last]


def _without_repeats(events: Iterable[AnyEvent]) -> list[AnyEvent]:
    """Sort events, and leave out the messages that are only sent yet again."""
    counts: dict[tuple[Any, ...], int] = {}
    kept: dict[int | None, AnyEvent] = {}
    for event in sorted(events, key=lambda event: event.seq):
        if event.kind == "send":
            message = event.data["msg"]
            key = (*endpoints(event), type(message), *origins_in(message))
            counts[key] = counts.get(key, 0) + 1
            if counts[key] > REPEATS_MAX and not isinstance(message, Query | Done | Rejected):
                continue
        elif event.kind in ("deliver", "drop") and event.cause not in kept:
            continue
        kept[event.seq] = event
    return [*kept.values()]


def _successors(repetition: _Repetition, nodes: set[NodeId], since_ms: float) -> set[NodeId]:
    """Return the machines that became primary in a shard that the requests passed."""
    shards = (shard for part in repetition.sim.design.parts for shard in part.shard_ids())
    peers = {node for shard in shards if not nodes.isdisjoint(shard) for node in shard}
    return {
        event.node
        for event in repetition.background
        if event.kind == "state" and event.node in peers and event.node is not None
        if event.at_ms > since_ms and event.data.get("role") in LEADER_ROLES
    }


def _background(repetition: _Repetition, nodes: set[NodeId], own: list[AnyEvent]) -> list[AnyEvent]:
    """Return the faults and changes of role at these nodes. Of the past, only what lasts counts."""
    last = own[-1].seq
    pairs = {endpoints(event) for event in own}
    past: dict[object, AnyEvent] = {}
    later, active, roles = [], ActiveFaults(), dict[NodeId | None, object]()
    for event in repetition.background:
        fault = event.fault
        # After the last message, only what explains a loss matters.
        is_repair = isinstance(fault, Heal) or fault == Restart(event.node or "")
        is_repair |= event.kind == "state" and event.data.get("role") not in LEADER_ROLES
        if event.seq > last and (repetition.finding.kind != "lost write" or is_repair):
            continue
        if isinstance(fault, Heal):
            if not active.network_faults():
                continue
            past = {k: e for k, e in past.items() if e.kind != "link" or event.seq > own[0].seq}
        elif not nodes.issuperset(endpoints(event)):
            continue
        if isinstance(fault, Link) and pairs.isdisjoint({endpoints(event), endpoints(event)[::-1]}):
            continue
        if event.kind == "state":
            if roles.get(event.node) == event.data.get("role"):
                continue
            roles[event.node] = event.data.get("role")
        elif fault is not None:
            active.add(fault)
            if isinstance(fault, Restart):
                roles.pop(event.node, None)
        if event.seq > own[0].seq:
            later.append(event)
        elif isinstance(fault, Restart | Resume):
            past.pop(event.node, None)
        elif not isinstance(fault, Heal):
            is_health = isinstance(fault, ProcessFault)
            past[event.node if is_health else (event.kind, endpoints(event))] = event
    return [*past.values(), *later]


def _trace_of(
    sim: DesignSimulation, events: list[AnyEvent], nodes: set[NodeId], start_ms: float
) -> tuple[Trace, dict[int | None, int]]:
    """Return the events as a trace of their own, and the new number of each.

    The users' operations become plain ones, and each backend is labeled with the value it holds.
    """
    order = [name for name in (*sim.clients, *sim.servers) if name in nodes]
    columns: dict[int, list[NodeId]] = {}
    for name in (name for name in order if name in sim.servers):
        columns.setdefault(sim.columns[sim.part_names[name]], []).append(name)
    trace = Trace(
        engine="sim",
        servers=[name for name in order if name in sim.servers],
        clients=[name for name in order if name in sim.clients],
        classes={name: type(sim.node(name)).__name__ for name in order},
        tiers=[columns[column] for column in sorted(columns)],
    )
    backends = {node for part in sim.design.parts if part.is_backend for node in part.node_ids()}
    statuses: dict[NodeId | None, Any] = {}
    for name in order:
        shown = {**sim.node(name).status(), **sim.node(name).gauges()}
        statuses[name] = {"role": shown.get("role") or sim.part_names[name]}
        trace.append(
            start_ms, name, "state", statuses[name], trace.append(start_ms, name, "start", {})
        )
    numbers: dict[int | None, int] = {}
    for event in events:
        data: Any = event.data
        if isinstance(query := data.get("operation"), Query):
            data = {**data, "operation": query.operation}
        cause = numbers.get(event.cause)
        at_ms = max(start_ms, event.at_ms)
        numbers[event.seq] = trace.append(at_ms, event.node, event.kind, data, cause)
        if event.kind == "state":
            statuses[event.node] = data
        elif event.node in backends and (label := value_label(event)):
            step = numbers[event.seq] if event.kind == "deliver" else cause
            status: Any = {**statuses[event.node], "label": label}
            trace.append(at_ms, event.node, "state", status, step)
    return trace, numbers

"""The state of a cluster at some point in its trace. The static views are drawn from this state."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from clusterlab.core.display.words import join_with_and
from clusterlab.core.faults import (
    CorruptDisk,
    DiskLies,
    Link,
    MessageFault,
    Partition,
    Restart,
    Skew,
)
from clusterlab.core.node import WORLD, NodeId
from clusterlab.core.trace import Trace, epoch_of
from clusterlab.core.trace_events import AnyEvent, SendEvent, SetTimerEvent, StateEvent, fault_of
from clusterlab.core.values import Splice
from clusterlab.views.palette import LEADER_ROLES, ROLE_NOUN
from clusterlab.views.records import describe_link_faults, label_of, role_of

FLIGHTS_LIMIT = 4_000
"""The maximum number of messages in flight that are tracked. The oldest are dropped first."""

_SETS_FIELD = {"pause": "paused", "isolate": "isolated", "skew": "skew", "invoke": "operation"}
_CLEARS_FIELD = {"resume": "paused", "return": "operation"}
"""These two tables give the `NodeState` field that each kind of event sets or clears."""

NUMBERS = ("No", "One", "Two", "Three", "Four", "Five", "Six", "Seven", "Eight", "Nine", "Ten")


@dataclass
class NodeState:
    """The state of one node, stored as the events that determine it."""

    name: NodeId
    client: bool
    dead: bool = False
    started: AnyEvent | None = None
    paused: AnyEvent | None = None
    isolated: AnyEvent | None = None
    shown: StateEvent | None = None
    skew: AnyEvent | None = None
    operation: AnyEvent | None = None
    disk: str = ""
    """The disk's state: `saved` once the node has written to it, or a fault from DISK_LOOKS."""
    disk_fault: AnyEvent | None = None
    """The event that caused the current disk fault."""
    timers: dict[Any, SetTimerEvent] = field(default_factory=dict)

    @property
    def health(self) -> str:
        """`up`, `paused` or `dead`."""
        return "dead" if self.dead else "paused" if self.paused else "up"

    @property
    def role(self) -> str | None:
        """The most recently reported role, or None if the node has crashed."""
        role = None if self.dead or self.shown is None else role_of(self.shown.data)
        return None if role is None else str(role)

    @property
    def epoch(self) -> Any:
        """The most recently reported epoch."""
        return None if self.dead or self.shown is None else epoch_of(self.shown.data)

    @property
    def label(self) -> str:
        """The most recently reported label."""
        return "" if self.dead or self.shown is None else label_of(self.shown.data)

    @property
    def waiting(self) -> int:
        """The length of the node's queue."""
        return 0 if self.dead or self.shown is None else int(self.shown.data.get("waiting") or 0)

    def rate(self) -> float:
        """The rate of the node's clock. An accurate clock has the rate 1.0."""
        return 1.0 if self.skew is None else float(fault_of(self.skew, Skew).rate)

    def longest_timer(self) -> tuple[float, float] | None:
        """When the longest pending timer was set and when it is due, in ms of cluster time."""
        if self.dead or not self.timers:
            return None
        event = max(self.timers.values(), key=lambda e: float(e.data["after_ms"]))
        return event.at_ms, event.at_ms + event.data["after_ms"] / self.rate()

    def forget_memory(self) -> None:
        """Clear the state that a process loses when it crashes."""
        self.paused = self.shown = self.operation = None
        self.timers.clear()

    def events(self) -> list[AnyEvent]:
        """The events from which this state can be rebuilt."""
        kept = (
            self.disk_fault,
            self.started,
            self.shown,
            *(getattr(self, name) for name in _SETS_FIELD.values()),
        )
        return [*filter(None, kept), *self.timers.values()]


class State:
    """The state of a cluster after the events that have been added so far."""

    def __init__(self, servers: Iterable[NodeId] = (), clients: Iterable[NodeId] = ()) -> None:
        self.nodes: dict[NodeId, NodeState] = {}
        self.roles: list[str] = []
        self.flights: dict[int, SendEvent] = {}
        self.held: dict[int, float] = {}
        """When each held message was stopped, in ms.

        The key is the sequence number of the send event.
        """
        self.partition: AnyEvent | None = None
        self.links: dict[tuple[NodeId, NodeId], AnyEvent] = {}
        self.at_ms = 0.0
        self.count = 0
        self._servers_known = False
        self.add_nodes(servers, clients)

    def add_nodes(self, servers: Iterable[NodeId], clients: Iterable[NodeId]) -> None:
        """Add these nodes, whether or not they have done anything yet."""
        for name in servers:
            self._servers_known = True
            self._node(name).client = False
        for name in clients:
            self._node(name).client = True

    @classmethod
    def of(cls, trace: Trace) -> State:
        """The state at the end of a trace."""
        state = cls(trace.meta.get("servers", ()), trace.meta.get("clients", ()))
        return state.add_all(trace.events)

    @property
    def servers(self) -> list[NodeId]:
        """The names of the servers."""
        return [node.name for node in self.nodes.values() if not node.client]

    @property
    def clients(self) -> list[NodeId]:
        """The names of the clients."""
        return [node.name for node in self.nodes.values() if node.client]

    @property
    def groups(self) -> tuple[tuple[NodeId, ...], ...]:
        """The sides of the current partition, or an empty tuple if there is none."""
        return () if self.partition is None else fault_of(self.partition, Partition).groups

    def add_all(self, events: Iterable[AnyEvent]) -> State:
        """Apply these events, and return the state itself."""
        for event in events:
            self.add(event)
        return self

    def add(self, event: AnyEvent) -> None:
        """Apply one event to the state."""
        self.count += 1
        self.at_ms = max(self.at_ms, event.at_ms)
        if event.kind in ("send", "duplicate"):
            self._send(event)
        elif event.kind in ("deliver", "drop"):
            if event.cause is not None:
                self.flights.pop(event.cause, None)
                self.held.pop(event.cause, None)
        elif event.kind == "hold_message":
            self.held[fault_of(event, MessageFault).message] = event.at_ms
        elif event.kind == "release_message":
            self.held.pop(fault_of(event, MessageFault).message, None)
        elif event.kind == "partition":
            self.partition = event
        elif event.kind == "heal":
            self._heal()
        elif event.kind == "link":
            self._link(event)
        elif event.node is not None:
            self._change_node(self._node(event.node), event)

    def base(self) -> list[AnyEvent]:
        """The smallest set of events from which this state can be rebuilt, in order."""
        kept = [event for node in self.nodes.values() for event in node.events()]
        kept += self.flights.values()
        kept += self.links.values()
        if self.partition is not None:
            kept.append(self.partition)
        return sorted(kept, key=lambda event: event.seq)

    def _node(self, name: NodeId) -> NodeState:
        node = self.nodes.get(name)
        if node is None:
            node = self.nodes[name] = NodeState(name, client=self._servers_known)
        return node

    def _send(self, event: SendEvent) -> None:
        if event.data["dst"] == WORLD:
            return
        for name in (event.node, event.data["dst"]):
            if name is not None:
                self._node(name)
        self.flights[event.seq] = event
        if len(self.flights) > FLIGHTS_LIMIT:
            del self.flights[next(iter(self.flights))]

    def _heal(self) -> None:
        self.partition = None
        self.links.clear()
        self.held.clear()
        for node in self.nodes.values():
            node.isolated = None

    def _link(self, event: AnyEvent) -> None:
        link = fault_of(event, Link)
        between = (link.src, link.dst)
        if describe_link_faults(link):
            self.links[between] = event
        else:
            self.links.pop(between, None)

    def _save(self, node: NodeState, values: Mapping[str, Any]) -> None:
        """Update the disk after a write.

        A disk fault persists unless the damaged data is overwritten.
        """
        if node.disk == "damaged" and node.disk_fault is not None:
            value = values.get(fault_of(node.disk_fault, CorruptDisk).field)
            if value is None or (type(value) is Splice and value.keep):
                return
        if node.disk != "lies":
            node.disk, node.disk_fault = "saved", None

    def _change_node(self, node: NodeState, event: AnyEvent) -> None:
        if event.kind in ("kill", "error", "restart", "start"):
            node.started = event
            node.dead = event.kind in ("kill", "error")
            if event.kind == "restart" and fault_of(event, Restart).disk == "lose":
                node.disk, node.disk_fault = "lost", None
            elif node.disk == "lies":
                node.disk = "forgot"
            node.forget_memory()
        elif event.kind == "state":
            node.shown = event
            role = role_of(event.data)
            if role is not None and not node.client and str(role) not in self.roles:
                self.roles.append(str(role))
        elif event.kind == "save":
            self._save(node, event.data["values"])
        elif event.kind in ("disk_lies", "corrupt_disk"):
            is_over = event.kind == "disk_lies" and not fault_of(event, DiskLies).lies
            node.disk_fault = None if is_over else event
            node.disk = (
                "damaged"
                if event.kind == "corrupt_disk"
                else "lies"
                if node.disk_fault
                else "saved"
            )
        elif event.kind == "set_timer":
            node.timers[event.data["timer"]] = event
        elif event.kind in ("fire", "cancel_timer"):
            node.timers.pop(event.data["timer"], None)
        elif event.kind in _SETS_FIELD:
            setattr(node, _SETS_FIELD[event.kind], event)
        elif event.kind in _CLEARS_FIELD:
            setattr(node, _CLEARS_FIELD[event.kind], None)


def describe_state(state: State) -> str:
    """Describe the state: `Five nodes at 20 ms: n2 is the leader in epoch 3; n4 is down.`."""
    servers = [state.nodes[name] for name in state.servers]
    count = NUMBERS[len(servers)] if len(servers) < len(NUMBERS) else str(len(servers))
    start = f"{count} {'node' if len(servers) == 1 else 'nodes'} at {state.at_ms:,.0f} ms"
    parts = [_describe_leaders(state, servers)]
    parts.append(_describe_group([n.name for n in servers if n.dead], "down"))
    parts.append(_describe_group([n.name for n in servers if n.health == "paused"], "paused"))
    parts.append(_describe_group([n.name for n in servers if n.isolated], "isolated"))
    if state.groups:
        sides = " | ".join(", ".join(group) for group in state.groups)
        parts.append(f"the network is partitioned: {sides}")
    inside = "; ".join(filter(None, parts))
    return f"{start}: {inside}." if inside else f"{start}."


def _epoch_word(node: NodeState) -> str:
    """The word that a node's label uses for its epoch, such as "view" in "view 3"."""
    named = re.search(rf"([A-Za-z]+) {re.escape(str(node.epoch))}(\D|$)", node.label)
    return named[1] if named else "epoch"


def _describe_leaders(state: State, servers: list[NodeState]) -> str:
    leaders = [node for node in servers if node.role in LEADER_ROLES]
    if leaders:
        return ", ".join(
            f"{n.name} is the {n.role}"
            + (f" in {_epoch_word(n)} {n.epoch}" if n.epoch is not None else "")
            for n in leaders
        )
    if LEADER_ROLES.intersection(state.roles):
        return "there is no leader"
    roles = [node.role for node in servers if node.role is not None]
    counts = {role: roles.count(role) for role in dict.fromkeys(roles)}
    return ", ".join(_count_role(count, role) for role, count in counts.items())


def _count_role(count: int, role: str) -> str:
    """Count the nodes in a role. Only a role that is known to be a noun gets a plural.

    >>> [_count_role(2, role) for role in ("replica", "witness", "worker", "joined", "inside")]
    ['2 replicas', '2 witnesses', '2 workers', '2 joined', '2 inside']
    """
    if count == 1 or not ROLE_NOUN.search(role):
        return f"{count} {role}"
    return f"{count} {role}{'es' if role.endswith('s') else 's'}"


def _describe_group(names: list[NodeId], predicate: str) -> str:
    if len(names) < 2:
        return f"{names[0]} is {predicate}" if names else ""
    return f"{join_with_and(names)} are {predicate}"


def epoch_names(trace: Trace) -> dict[NodeId, str]:
    """Return what nodes call their epochs, if their classes say so in `epoch_name_in_views`.

    An empty name means that the epoch has no effect on the node, and isn't shown.
    """
    names = trace.epoch_names or {n.id: n.epoch_name_in_views for n in trace.nodes}
    return {node: name for node, name in names.items() if isinstance(name, str)}


def node_headline(node: NodeState, epoch_name: str = "epoch") -> str:
    """The first line of a node's label, such as `leader · epoch 3`."""
    if node.dead:
        return "crashed"
    # Many labels already include the epoch under another name, such as "view 3".
    in_label = re.search(rf"[A-Za-z] {re.escape(str(node.epoch))}(\D|$)", node.label)
    words = [
        node.role or "",
        f"{epoch_name} {node.epoch}" if epoch_name and node.epoch and not in_label else "",
    ]
    words += ["paused" if node.paused else "", "isolated" if node.isolated else ""]
    return " · ".join(filter(None, words))


def describe_skew(node: NodeState) -> str:
    """Describe a node's clock skew, such as `+500 ms ×1.5`. Return "" if the clock isn't skewed."""
    offset_ms = 0 if node.skew is None else fault_of(node.skew, Skew).offset_ms
    offset = f"{'+' if offset_ms > 0 else '−'}{abs(offset_ms):,} ms" if offset_ms else ""
    return " ".join(filter(None, (offset, "" if node.rate() == 1 else f"×{node.rate():g}")))

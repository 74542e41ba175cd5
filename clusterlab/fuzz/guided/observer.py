"""Recognizes protocol events, such as elections and replies to clients, in a running simulation.

If the servers report a role, the observer uses it. Otherwise, it infers the leader from the
traffic: a server has been elected when a message from a peer makes it start broadcasting. A wrong
guess only makes a fault less well aimed, because no property depends on it.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from clusterlab.core.cluster import LEADER_ROLES
from clusterlab.core.node import NodeId
from clusterlab.core.trace_events import StateEvent
from clusterlab.sim import Simulation


class SentMessage(NamedTuple):
    """A message that a step put on the network."""

    seq: int
    src: NodeId
    dst: NodeId
    kind: str


@dataclass(slots=True)
class ObservedStep:
    """One handler call, described without any knowledge of the protocol."""

    node: NodeId
    src: NodeId | None
    """The sender of the message, or None for a timer or a start."""
    kind: str
    """The class name of the message or timer, or "start"."""
    sent: list[SentMessage] = field(default_factory=list)
    saved: tuple[str, ...] = ()
    """The names of the durable fields that changed."""
    signature: tuple[str, ...] = ()
    """`kind`, followed by the classes that were sent. It approximates a handler's path."""
    since_last_ms: float = 0.0
    """How long ago this node last took a step of the same signature."""
    starts_election: bool = False
    """Whether a timer made a server other than the leader contact its peers."""
    wins_election: bool = False
    replies_to_client: bool = False
    """Whether a leader sent something to a client."""


class Observer:
    """Turns the new events of a simulation into steps, and keeps track of the leaders."""

    def __init__(self, sim: Simulation) -> None:
        self._sim = sim
        self._servers = frozenset(sim.servers)
        self._events = sim.trace.events
        self._position = 0
        self._last_ms: dict[tuple[NodeId, tuple[str, ...]], float] = {}
        self._last_broadcast: dict[NodeId, str] = {}
        self._leading: dict[NodeId, object] = {}  # the nodes that claim to lead, with their epochs
        self._has_roles = any("role" in sim.status(name) for name in sim.servers)
        self.leader: NodeId | None = None
        """The server that was elected last, unless it is known to have stepped down."""

    def new_steps(self) -> Iterator[ObservedStep]:
        """Yield the steps that have happened since the last call."""
        events, step = self._events[self._position :], None
        self._position += len(events)
        for event in events:
            if event.kind in ("deliver", "fire", "start"):
                if step is not None:
                    yield self._complete(step)
                if event.kind == "deliver":
                    name = type(event.data["msg"]).__name__
                    step = ObservedStep(event.node or "", event.data["src"], name)
                elif event.kind == "fire":
                    step = ObservedStep(event.node or "", None, type(event.data["timer"]).__name__)
                else:
                    step = ObservedStep(event.node or "", None, "start")
            elif event.kind == "kill":
                self._step_down(event.node)
            elif step is None:
                continue
            elif event.kind == "send":
                name = type(event.data["msg"]).__name__
                step.sent.append(SentMessage(event.seq, step.node, event.data["dst"], name))
            elif event.kind == "save":
                step.saved = tuple(event.data["values"])
            elif event.kind == "state" and step.node in self._servers:
                self._read_status(step, event)
        if step is not None:
            yield self._complete(step)

    def _read_status(self, step: ObservedStep, event: StateEvent) -> None:
        epoch = event.data.get("epoch", 0)
        if event.data.get("role") not in LEADER_ROLES:
            if self._has_roles:
                self._step_down(step.node)
        elif self._leading.get(step.node) != epoch:
            self._record_election(step, epoch)

    def _record_election(self, step: ObservedStep, epoch: object) -> None:
        self._leading[step.node], self.leader, step.wins_election = epoch, step.node, True

    def _step_down(self, node: NodeId | None) -> None:
        self._leading.pop(node or "", None)
        if self.leader == node:
            self.leader = None

    def _complete(self, step: ObservedStep) -> ObservedStep:
        step.signature = (step.kind, *dict.fromkeys(sent.kind for sent in step.sent))
        now, key = self._sim.now_ms, (step.node, step.signature)
        step.since_last_ms = now - self._last_ms.get(key, float("-inf"))
        self._last_ms[key] = now
        if step.sent and step.node in self._servers:
            to_peers = [sent for sent in step.sent if sent.dst in self._servers]
            if not self._has_roles:
                self._infer_role(step, to_peers)
            leads = step.node in self._leading
            step.starts_election = step.src is None and bool(to_peers) and not leads
            step.replies_to_client = leads and len(to_peers) < len(step.sent)
        return step

    def _infer_role(self, step: ObservedStep, to_peers: list[SentMessage]) -> None:
        if len({sent.dst for sent in to_peers}) < 2:
            return
        kind, before = to_peers[-1].kind, self._last_broadcast.get(step.node)
        self._last_broadcast[step.node] = kind
        if step.src is None and self._last_broadcast.setdefault("", kind) == kind:
            self._step_down(step.node)  # the first timeout of a run shows how a campaign starts
        elif step.src in self._servers and kind not in (before, step.kind):
            if before in (None, self._last_broadcast.get("")) or step.node not in self._leading:
                self._record_election(step, 0)
        elif step.src is not None and step.src not in self._servers and self.leader is None:
            self._record_election(step, 0)  # it replicates a client's request, so it is in charge

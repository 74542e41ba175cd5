"""Recognizes protocol events, such as elections and replies to clients, in a running simulation.

If the servers report a role, the observer uses it. Otherwise, it infers the leader from the
traffic: a server has been elected when a message from a peer makes it start broadcasting. A wrong
guess only makes a fault less well aimed, because no property depends on it.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from math import inf
from typing import NamedTuple

from clusterlab.core.node import Message, NodeId
from clusterlab.core.node_support.components import qualified_name
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.core.trace_events import StateData
from clusterlab.sim.recording import STEPS
from clusterlab.sim.world import World


class SentMessage(NamedTuple):
    """A message that a step put on the network."""

    seq: int
    src: NodeId
    dst: NodeId
    kind: str
    msg: Message


@dataclass(slots=True)
class ObservedStep:
    """One handler call, described without any knowledge of the protocol."""

    node: NodeId
    src: NodeId | None
    """The sender of the message, or None for a timer or a start."""
    kind: str
    """The class name of the message or timer, or "start"."""
    received: Message | None = None
    """The message, if the step handled one."""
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

    def __init__(self, sim: World) -> None:
        self._sim = sim
        self._servers = frozenset(sim.servers)
        self._position = 0
        self._last_ms: dict[tuple[NodeId, tuple[str, ...]], float] = {}
        self._last_broadcast: dict[NodeId, str] = {}
        self._leading: dict[NodeId, object] = {}  # the nodes that claim to lead, with their epochs
        self._has_roles = any("role" in sim.status(name) for name in sim.servers)
        self.leader: NodeId | None = None
        """The server that was elected last, unless it is known to have stepped down."""

    def new_steps(self) -> Iterator[ObservedStep]:
        """Yield the steps that have happened since the last call."""
        trace, step = self._sim.trace, None
        begin, self._position = self._position, len(trace.records)
        for seq, kind, node, peer, content in trace.iter_outline(begin):
            if kind == "send":
                if step is not None:
                    name = qualified_name(content)
                    step.sent.append(SentMessage(seq, step.node, peer, name, content))
            elif kind in STEPS:
                if step is not None:
                    yield self._complete(step)
                name = kind if kind == "start" else qualified_name(content)
                step = ObservedStep(node, peer, name, content if peer else None)
            elif kind == "kill":
                self._step_down(node)
            elif step is None:
                continue
            elif kind == "save":
                step.saved = tuple(content["values"])
            elif kind == "state" and step.node in self._servers:
                self._read_status(step, content)
        if step is not None:
            yield self._complete(step)

    def _read_status(self, step: ObservedStep, status: StateData) -> None:
        epoch = status.get("epoch", 0)
        if status.get("role") not in LEADER_ROLES:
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
        kinds = {sent.kind: None for sent in step.sent} if step.sent else ()
        step.signature = (step.kind, *kinds)
        now, key = self._sim.now_ms, (step.node, step.signature)
        step.since_last_ms = now - self._last_ms.get(key, -inf)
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

"""A snapshot of a whole cluster, from which a simulation can continue."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from clusterlab.core.effects import Clock
from clusterlab.core.faults import Fault
from clusterlab.core.node import Message, Node, NodeId, Timer
from clusterlab.core.trace_events import AnyEvent, StateData


class InFlight(NamedTuple):
    """A message in flight. `src` is WORLD for an operation just submitted to a client."""

    src: NodeId
    dst: NodeId
    msg: Message
    due_ms: float
    seq: int | None = None
    """The sequence number of the send event. Message faults refer to this number."""
    in_order: bool = True
    """Whether later messages on the same link must wait for this one."""


class PendingTimer(NamedTuple):
    """A pending timer, and the cluster time at which it will fire."""

    node: NodeId
    timer: Timer
    due_ms: float
    cause: int = 0
    """The sequence number of the event that set the timer."""


class NodeCheckpoint(NamedTuple):
    """A node as it was after a step. Its disk must not have been faulty by then."""

    end: int
    """The sequence number of the first event after that step's outputs."""
    node: Node


@dataclass
class ClusterSnapshot:
    """The state of a cluster at one moment."""

    now_ms: float
    servers: Sequence[Node]
    clients: Sequence[Node]
    disks: Mapping[NodeId, Mapping[str, Any]]
    dead: frozenset[NodeId]
    paused: frozenset[NodeId]
    timers: Sequence[PendingTimer]
    faults: Sequence[Fault]
    """The active network faults, in the order in which they were injected."""
    statuses: Mapping[NodeId, StateData]
    """Each node's latest status."""
    in_flight: Sequence[InFlight] = ()
    clocks: Mapping[NodeId, Clock] = field(default_factory=dict)
    unstarted: frozenset[NodeId] = frozenset()
    """The nodes whose `on_start` is about to run. A simulation never stops at such a moment."""
    events: Sequence[AnyEvent] = ()
    """The events so far, which become the beginning of the new trace."""
    choices: Mapping[int, list[int]] = field(default_factory=dict)
    """What `choose` returned in those events, as in `Trace.choices`."""
    meta: Mapping[str, Any] = field(default_factory=dict)
    initial_nodes: Sequence[Node] = ()
    """The nodes as they were before the first event."""

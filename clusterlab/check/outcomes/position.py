"""A position: the whole cluster at one moment of a trace, with its messages in flight."""

from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass
from typing import TypeAlias
from weakref import WeakKeyDictionary

from clusterlab.check.global_state import Envelope, GlobalState, NodeView
from clusterlab.check.outcomes.declarations import checked_facts
from clusterlab.check.search.node_steps import LocalState
from clusterlab.check.search.prepared import PreparedState
from clusterlab.core.effects import ACCURATE_CLOCK
from clusterlab.core.errors import ScenarioError, TraceError
from clusterlab.core.faults import FAULT_CLASSES, DiskFault, Restart
from clusterlab.core.node import Node, NodeId, restart
from clusterlab.core.outcomes import Past
from clusterlab.core.snapshot import ClusterSnapshot, NodeCheckpoint
from clusterlab.core.trace import Trace
from clusterlab.replay.agreement import OUTPUTS, STEPS
from clusterlab.replay.choices import clock_at
from clusterlab.replay.old_versions import as_recorded
from clusterlab.replay.reconstruct import Reconstruction
from clusterlab.replay.snapshots import snapshot_after
from clusterlab.sim.world import World

Facts: TypeAlias = frozenset[Hashable]
INTERLEAVED_MAX = 64
"""How many events of other nodes may separate two events of one step."""
CHECKPOINT_DISTANCE = 1_000

_Checkpoints: TypeAlias = dict[NodeId, NodeCheckpoint]
_kept_checkpoints = WeakKeyDictionary[Trace, dict[int, _Checkpoints]]()


@dataclass(frozen=True)
class Position:
    """A cluster in the middle of a run, in the forms that the simulator and the search take."""

    trace: Trace
    """The run so far."""
    snapshot: ClusterSnapshot
    start: PreparedState
    facts: Facts
    past: Past
    has_faulty_disk: bool
    """Whether a crash may lose more than the volatile fields, which the search doesn't model."""

    def state(self) -> GlobalState:
        """Return the cluster as a declaration sees it."""
        views = {name: NodeView(local.node) for name, local in self.start.nodes.items()}
        up = frozenset(name for name, local in self.start.nodes.items() if local.up)
        return GlobalState(views, up, lambda: tuple(self.start.messages), self.facts)


def position_in(
    trace: Trace, count: int, nodes: Sequence[Node], submitted: Iterable[Envelope] = ()
) -> Position:
    """Return the position after `count` events, or after the step that they end in.

    `submitted` has the operations that are on their way to a node, which a trace doesn't show.
    """
    if trace.meta.get("record") is False:
        raise TraceError(
            "This trace was recorded without messages and timers (record=False), so it doesn't "
            "say what is in flight. Run the cluster again with record=True."
        )
    so_far = trace.prefix(_end_of_step(trace, count))
    faults = [event.fault for event in so_far.select(frozenset(FAULT_CLASSES))]
    has_faulty_disk = any(isinstance(fault, DiskFault) for fault in faults)
    is_own = all(any(node is own for own in trace.nodes) for node in nodes)
    nodes = [as_recorded(node, trace) for node in nodes]
    try:
        known = _checkpoints(trace, len(so_far), nodes) if is_own and not has_faulty_disk else {}
        snapshot = snapshot_after(so_far, len(so_far), nodes, 0, known)
    except ScenarioError as error:
        raise ScenarioError(
            f"These nodes don't reproduce the run, so its future is unknown: {error} Use the "
            "nodes that the cluster started with, and handlers that are deterministic."
        ) from None
    if snapshot.unstarted:
        raise ScenarioError("The nodes haven't all started yet. Choose a later moment.")
    present = [*snapshot.servers, *snapshot.clients]
    initial = [node for node in nodes if any(node.id == other.id for other in present)]
    so_far.nodes = tuple(initial)
    servers = [node.id for node in snapshot.servers]
    so_far.take_nodes_from(so_far, servers, [node.id for node in snapshot.clients])
    in_flight = [Envelope(m.src, m.dst, m.msg) for m in snapshot.in_flight]
    local_states = {node.id: _local_state(node, snapshot) for node in present}
    return Position(
        trace=so_far,
        snapshot=snapshot,
        start=PreparedState(local_states, [*in_flight, *submitted], {}),
        facts=facts_in(so_far),
        past=Past(initial, any(isinstance(f, Restart) and f.disk != "keep" for f in faults)),
        has_faulty_disk=has_faulty_disk,
    )


def _checkpoints(trace: Trace, count: int, nodes: Sequence[Node]) -> _Checkpoints:
    """Return the nodes at a somewhat earlier moment, which questions about nearby moments share."""
    kept = _kept_checkpoints.setdefault(trace, {})
    nearest = max((end for end in [*kept] if end <= count), default=0)
    if count - nearest > 2 * CHECKPOINT_DISTANCE:
        end = _end_of_step(trace, count - CHECKPOINT_DISTANCE)
        earlier = snapshot_after(trace, end, nodes, 0, kept.get(nearest))
        kept[nearest := end] = {
            node.id: NodeCheckpoint(end, node)
            for node in (*earlier.servers, *earlier.clients)
            if node.id not in earlier.dead | earlier.unstarted
        }
    return kept.get(nearest, {})


def _end_of_step(trace: Trace, count: int) -> int:
    """Extend a number of events by the rest of the last step, and by starts that follow at once."""
    seq, events = count, trace.events
    while seq < min(count + INTERLEAVED_MAX, len(events)):
        event = events[seq]
        is_caused = event.cause is not None and event.cause < count
        is_output = is_caused and (event.kind in OUTPUTS or event.kind == "kill")
        if is_output or (event.kind == "start" and seq == count):
            count = seq + 1
        seq += 1
    return count


def _local_state(node: Node, snapshot: ClusterSnapshot) -> LocalState:
    is_up = node.id not in snapshot.dead
    timers = frozenset(pending.timer for pending in snapshot.timers if pending.node == node.id)
    last = next(e for e in reversed(snapshot.events) if e.node == node.id and e.kind in STEPS)
    clock = snapshot.clocks.get(node.id, ACCURATE_CLOCK)
    clock_ms = clock_at(last._replace(at_ms=snapshot.now_ms), clock)
    visible = node if is_up else restart(node, snapshot.disks[node.id])
    return LocalState(visible, timers, is_up, clock_ms)


def facts_in(trace: Trace) -> Facts:
    """Return everything that the nodes' `facts_to_remember` have returned during a run."""

    def has_facts(node: Node) -> bool:
        return type(node).facts_to_remember is not Node.facts_to_remember

    facts = {fact for node in trace.nodes for fact in checked_facts(node)}
    if any(map(has_facts, trace.nodes)):
        for _, tracker in Reconstruction(trace, only=has_facts).trackers(len(trace)):
            if tracker.node is not None:
                facts |= checked_facts(tracker.node)
    return frozenset(facts)


def situation_of(world: World, facts: Facts | None = None) -> GlobalState:
    """Return a world as a declaration sees it. The facts come from its trace, unless given."""
    views = {
        name: NodeView(host.node if host.alive else restart(host.node, host.disk.read()))
        for name, host in world.hosts.items()
    }
    up = frozenset(name for name, host in world.hosts.items() if host.alive)
    messages = tuple(
        Envelope(entry.src, entry.host.id, entry.payload)
        for entry in world.undelivered()
        if entry.src is not None
    )
    facts = facts_in(world.trace) if facts is None else facts
    return GlobalState(views, up, lambda: messages, facts)

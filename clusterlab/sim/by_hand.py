"""Steps that a user or a script picks by name, as in "deliver n1's RequestVote to n2".

They ignore the due times and don't move the time, but partitions and blocked links still apply.
Each function raises ScenarioError if there is no such message or timer.
"""

from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import WORLD, Message, NodeId
from clusterlab.core.node_support.components import names_of, qualified_name
from clusterlab.core.trace_events import AnyEvent
from clusterlab.sim.event_queue import Scheduled
from clusterlab.sim.world import World


def deliver(world: World, src: NodeId, dst: NodeId, message: str | None = None) -> AnyEvent | None:
    """Deliver a link's oldest message, or its oldest of a class, and return its event, if any."""
    check_not_paused(world, dst)
    before = len(world.trace)
    world.take(_oldest_message(world, src, dst, message))
    events = world.trace.events[before : before + 1]
    return next((event for event in events if event.kind in ("deliver", "drop")), None)


def drop(world: World, src: NodeId, dst: NodeId, message: str | Message | None = None) -> None:
    """Drop a link's oldest message, or its oldest of a class or equal to a message."""
    check_name(src, world.hosts)
    world.lose(_oldest_message(world, src, dst, message))


def fire(world: World, node: NodeId, timer: str | None = None) -> None:
    """Fire a node's next timer, or its next timer of a class."""
    check_not_paused(world, node)
    timers = world.queue.timers(world.hosts[node])
    for entry in timers:
        if timer is None or timer in names_of(entry.payload):
            world.take(entry)
            return
    names = ", ".join(qualified_name(entry.payload) for entry in timers) or "none"
    raise ScenarioError(
        f"{node} has no {timer or 'timer'} pending. Its pending timers are: {names}."
    )


def check_not_paused(world: World, node: NodeId) -> None:
    """Raise ScenarioError unless a node exists and can take a step."""
    check_name(node, world.hosts)
    if world.hosts[node].paused:
        raise ScenarioError(f"{node} is paused, so it can't handle events. Resume it first.")


def _oldest_message(
    world: World, src: NodeId, dst: NodeId, message: str | Message | None
) -> Scheduled:
    check_name(dst, world.hosts)
    if src != WORLD:
        check_name(src, world.hosts)
    if (entry := world.queue.oldest(src, world.hosts[dst], message)) is not None:
        return entry
    names = ", ".join(f"{m.src}->{m.dst} {qualified_name(m.msg)}" for m in world.in_flight())
    raise ScenarioError(
        f"No {message or 'message'} is in flight from {src} to {dst}. The messages in flight are: "
        f"{names or 'none'}."
    )

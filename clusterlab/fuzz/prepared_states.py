"""Model checking from the current state of a simulation, which a fuzz run or a script prepared.

`explore_simulation` hands the simulation's state to the model checker. If the checker finds a
violation, `continue_along` plays its path in the simulation, so that the trace has the whole run.
"""

from collections.abc import Iterable, Sequence
from typing import Any

from clusterlab.check.explore import explore_from
from clusterlab.check.global_state import Envelope
from clusterlab.check.invariants.clients import HISTORY, LINEARIZABLE
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.search.moves import Move
from clusterlab.check.search.node_steps import LocalState
from clusterlab.check.search.prepared import FIRING_MS, PreparedState, fire_until_visible
from clusterlab.check.search.report import Report
from clusterlab.core.effects import local_time
from clusterlab.core.faults import Heal, Kill, Restart, Resume, Skew
from clusterlab.core.node import WORLD, NodeId, Timer, restart
from clusterlab.fuzz.monitor import PropertyMonitor
from clusterlab.sim.host import Host, HostEnv
from clusterlab.sim.world import World

TIMERS_PER_SERVER = 3
"""How many of a server's pending timers may fire, starting with the earliest."""
TIMERS_PER_CLIENT = 1
MOVE_MS = 1e-6
"""The time between the moves of a counterexample. It orders them without advancing any clock."""


def explore_simulation(
    monitor: PropertyMonitor, model: Model, late: Iterable[Envelope] = ()
) -> Report:
    """Try every way in which a simulation can continue, within the model's bounds.

    Args:
        monitor: The monitor of the world. It must have checked the model's properties from the
            start.
        model: The simulation's nodes in their initial state, with the properties and the bounds.
        late: Old messages that may arrive again, in addition to those in flight.

    Returns:
        A report without a trace. To get one, pass its path to `continue_along`.
    """
    world = monitor.world
    _end_faults(world)
    state = PreparedState(
        nodes=_local_states(world, monitor.faults),
        messages=_deliverable_messages(world, late),
        ghosts=_ghost_values(monitor),
    )
    return explore_from(state, model)


def _end_faults(world: World) -> None:
    """Heal the network and resume the paused nodes. Crashed nodes stay down."""
    world.cancel_pending_kills()
    world.apply(Heal())
    for name in world.hosts:
        world.apply(Resume(name))


def _local_states(world: World, faults: Faults) -> dict[NodeId, LocalState]:
    states = {}
    for name, host in world.hosts.items():
        can_restart = not host.alive and faults.allows(Restart)
        node = restart(host.node, host.disk.read()) if can_restart else host.node.copy()
        timers = [entry.payload for entry in world.queue.timers(host)]
        timers_max = TIMERS_PER_SERVER if name in world.servers else TIMERS_PER_CLIENT
        states[name] = LocalState(
            node=node,
            timers=frozenset(timers[:timers_max]),
            up=host.alive,
            clock=local_time(world.now_ms, host.clock),
        )
    return states


def _deliverable_messages(world: World, late: Iterable[Envelope]) -> list[Envelope]:
    """Return the messages in flight and then the late ones, without duplicates.

    The search tries them in this order, so another order changes what a seed finds.
    """
    in_flight = world.in_flight()
    envelopes = [Envelope(m.src, m.dst, m.msg) for m in in_flight if m.src != WORLD]
    envelopes.extend(late)
    return list(dict.fromkeys(envelopes))


def _ghost_values(monitor: PropertyMonitor) -> dict[str, Any]:
    """Return what each property has recorded about the run so far, by the property's name."""
    return {LINEARIZABLE: monitor.value_of(HISTORY), **monitor.ghost_values()}


class _FirstChoiceEnv(HostEnv):
    """Makes `choose` return the first option, as it does in the model checker."""

    __slots__ = ()

    def choose[T](self, options: Sequence[T]) -> T:
        return options[0]


def continue_along(world: World, path: Sequence[Move]) -> None:
    """Play a path from `explore_simulation`. The monitor confirms a violation by raising it."""
    for move in path:
        world.now_ms += MOVE_MS
        host = world.hosts[move.node]
        host.env = _FirstChoiceEnv(world, host)
        if move.kind == "kill":
            world.apply(Kill(host.id))
        elif move.kind == "restart":
            world.apply(Restart(host.id, "lose" if move.disk == "lose" else "keep"))
        elif move.kind == "fire" and isinstance(move.msg, Timer):
            _fire(world, host, move.msg)
        elif move.kind == "deliver" and move.src is not None and move.msg is not None:
            _deliver(world, Envelope(move.src, host.id, move.msg))


def _fire(world: World, host: Host, timer: Timer) -> None:
    """Repeat the model checker's move, which fires a timer until it has a visible effect.

    Each firing advances only this node's clock, so that no other timer or message becomes due.
    """
    start_ms = local_time(world.now_ms, host.clock)
    firings, _ = fire_until_visible(host.node, timer, start_ms)
    for firing in range(1, firings + 1):
        clock_ms = start_ms + firing * FIRING_MS
        world.apply(Skew(host.id, clock_ms - int(world.now_ms)))
        world.fire_timer(host, timer, _seq_that_set(world, host, timer))


def _seq_that_set(world: World, host: Host, timer: Timer) -> int | None:
    """Return the sequence number of the event that set a pending timer."""
    number = host.timers[timer]
    return next(entry.cause for entry in world.queue.timers(host) if entry.number == number)


def _deliver(world: World, envelope: Envelope) -> None:
    """Deliver a message that is in flight, or else a duplicate of an earlier one."""
    src, dst, msg = envelope
    in_flight = world.in_flight()
    for message in in_flight:
        if Envelope(message.src, message.dst, message.msg) == envelope:
            world.force_deliver(src, dst, msg, message.seq)
            return
    world.deliver_again(src, dst, msg, _seq_that_sent(world, envelope))


def _seq_that_sent(world: World, envelope: Envelope) -> int:
    """Return the sequence number of the first event that sent a message."""
    for seq, kind, *sent in world.trace.outline():
        if kind == "send" and tuple(sent) == envelope:
            return seq
    raise AssertionError(f"The path delivers {envelope}, which was never sent.")

"""Create a simulation from a snapshot (`ClusterSnapshot`) of a cluster on any engine."""

from clusterlab.core.network import Network
from clusterlab.core.snapshot import ClusterSnapshot
from clusterlab.core.values import copy_value
from clusterlab.sim.simulation import Simulation


def resume_simulation(
    situation: ClusterSnapshot,
    *,
    seed: int = 0,
    network: Network | None = None,
    record: bool = True,
) -> Simulation:
    """Create a simulation that continues from `snapshot`."""
    nodes = [*situation.servers, *situation.clients]
    sim = Simulation(nodes, network=network, seed=seed, record=record, start=False)
    sim.servers = tuple(node.id for node in situation.servers)
    sim.clients = tuple(node.id for node in situation.clients)
    sim.trace.meta.update(servers=list(sim.servers), clients=list(sim.clients), **situation.meta)
    sim.trace.events = list(situation.past)
    sim.trace.nodes = tuple(situation.born)
    sim._now = situation.now_ms
    for fault in situation.faults:
        sim._change_links(fault)
    for name, host in sim._hosts.items():
        host.alive = name not in situation.dead
        host.paused = name in situation.paused
        host.disk = copy_value(dict(situation.disks[name]))
        if name in situation.clocks:
            host.clock = situation.clocks[name]
        if name in situation.shown:
            host.shown = sim._statuses[name] = situation.shown[name]
    for pending in situation.timers:
        host = sim._hosts[pending.node]
        number = sim._push(pending.due_ms, host, None, pending.timer, pending.cause)
        host.timers[pending.timer] = number
    for flight in sorted(situation.flights, key=lambda message: message.seq or 0):
        channel = sim._channel(flight.src, flight.dst)
        sim._push(flight.due_ms, channel.target, channel, flight.msg, flight.seq)
        if flight.in_order:
            channel.last_due_ms = max(flight.due_ms, channel.last_due_ms)
    return sim

"""Explains why an operation got no reply, as far as the cluster's state shows."""

from typing import cast

from clusterlab.core import routing
from clusterlab.core.delays import mean_ms
from clusterlab.core.engine import Engine
from clusterlab.core.errors import OperationUnknown
from clusterlab.core.faults import Fault
from clusterlab.core.message import LOCAL_CLIENT
from clusterlab.core.network import Switch
from clusterlab.core.node import Message, NodeId
from clusterlab.core.roster import initial_servers
from clusterlab.core.spec import CompareAndSet, Put


def no_reply_error(
    engine: Engine, client: NodeId, operation: Message, when: str
) -> OperationUnknown:
    """Return the error for an operation that got no reply `when`, such as "within 500 ms"."""
    advice = " Then do a read to find out." if isinstance(operation, Put | CompareAndSet) else ""
    return OperationUnknown(
        f"{operation!r} got no reply {when}. It may or may not have taken effect, and it still "
        f"could. {_obstacles(engine, client)}{advice} If you expected this, catch OperationUnknown."
    )


def _obstacles(engine: Engine, client: NodeId) -> str:
    """Say what can be seen to stand in the way of a client's operation."""
    faults = ""
    for health, title in (("dead", "Crashed"), ("paused", "Paused")):
        if down := [node for node in engine.servers if engine.health(node) == health]:
            faults += f"{title} servers: {', '.join(down)}. "
    faults += _reach_of(engine, client)
    if not faults and (problem := _network_problem(engine, client)):
        return f"No server has crashed or is cut off, but {problem}"
    return f"{faults}Make sure that enough servers are up and connected."


def _network_problem(engine: Engine, client: NodeId) -> str:
    """Say why a network without partitions may be too slow or too lossy for the servers."""
    problem, trip_ms = "", _round_trip_ms(engine, client)
    up = (node for node in engine.servers if engine.health(node) == "up")
    if engine.leader() is None and any(engine.status(n).get("role") == "candidate" for n in up):
        epoch = max(engine.status(node).get("epoch") or 0 for node in engine.servers)
        problem = f"there is no leader, and election {epoch} is in progress. "
    # An operation takes up to two round trips between servers, as a ballot of Paxos does.
    servers = initial_servers(engine) if engine.runs_nodes else ()
    if short := routing.short_timeouts(servers, 2 * trip_ms):
        return (
            f"{problem}{'A' if problem else 'a'} round trip takes about {trip_ms:.0f} ms, "
            f"which is probably too slow for {' and '.join(short)}. A timeout should last "
            "several round trips."
        )
    if problem:
        return (
            f"{problem}Check that the election timeout is well above the network's delay, and "
            "that few messages are lost."
        )
    return f"{engine.network.loss:.0%} of messages are lost." if engine.network.loss else ""


def _current_links(engine: Engine) -> Switch:
    switch = Switch(engine.network)
    for event in engine.trace.of("partition", "isolate", "link", "heal"):
        switch.apply(cast("Fault", event.fault))
    return switch


def _round_trip_ms(engine: Engine, client: NodeId) -> float:
    """Return the mean time of a round trip on the slowest link to a server."""
    link = _current_links(engine).link
    return max(
        mean_ms(link(src, dst)[1].delay_ms) + mean_ms(link(dst, src)[1].delay_ms)
        for src in (client, *engine.servers)
        for dst in engine.servers
    )


def _reach_of(engine: Engine, node: NodeId) -> str:
    """Say which servers a node's machine is cut off from, or else another server's."""
    switch, name = _current_links(engine), node.removeprefix(LOCAL_CLIENT)
    for src in (name, *engine.servers):
        if cut_off := [dst for dst in engine.servers if switch.block_reason(src, dst)]:
            return f"{src} can't reach {', '.join(cut_off)}. "
    return ""

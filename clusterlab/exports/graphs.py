"""A run's happens-before relation and its network, as NetworkX graphs."""

from itertools import permutations
from typing import TYPE_CHECKING

from clusterlab.core.errors import TraceError
from clusterlab.core.faults import ProcessFault
from clusterlab.core.network import Network, Switch
from clusterlab.core.node import NodeId
from clusterlab.core.trace import Trace, _from_network

if TYPE_CHECKING:
    import networkx as nx


def happens_before(trace: Trace) -> "nx.DiGraph[int]":
    """Return a graph in which a path leads from each event to all events that happen after it.

    Each vertex is an event's `seq`, with the attributes `node`, `kind` and `at_ms`. An event has
    at most two incoming edges: from the event that triggered it, and from the previous event on
    its node (Lamport 1978). A dropped message has no effect on its receiver.

    An edge's `ms` is the time between its events. Its `slack_ms` is 0 if the first event triggered
    the second, and otherwise equals `ms`. A path without slack is a critical path. To find an
    operation's, call `nx.shortest_path(graph, op.invoke_seq, op.return_seq, weight="slack_ms")`,
    and pass the result to `show` as `path`. If that path has slack, the operation also waited for
    something that it didn't trigger, such as a heartbeat.

    >>> import networkx as nx
    >>> trace = Trace()
    >>> sent = trace.append(0, "a", "send", {"dst": "b", "msg": "ping"})
    >>> started = trace.append(2, "b", "start", {})
    >>> received = trace.append(5, "b", "deliver", {"src": "a", "msg": "ping"}, cause=sent)
    >>> graph = happens_before(trace)
    >>> nx.has_path(graph, sent, started), graph.edges[sent, received]
    (False, {'ms': 5, 'slack_ms': 0})

    Raises:
        TraceError: The run's messages weren't recorded.
    """
    import networkx as nx  # noqa: PLC0415 - it loads slowly

    _require_trace(trace, "happens_before")
    if trace.meta.get("record") is False:
        raise TraceError("This trace has no messages. Run the cluster without record=False.")
    graph: nx.DiGraph[int] = nx.DiGraph()
    events = trace.events[:]  # the cluster may still be running
    latest: dict[NodeId, int] = {}
    for event in events:
        graph.add_node(event.seq, node=event.node, kind=event.kind, at_ms=event.at_ms)
        previous = None
        if event.node is not None and not _from_network(event):
            previous, latest[event.node] = latest.get(event.node), event.seq
        for source in (previous, event.cause):
            if source is not None:
                ms = max(0, event.at_ms - events[source].at_ms)  # real clocks differ slightly
                graph.add_edge(
                    source, event.seq, ms=ms, slack_ms=0 if source == event.cause else ms
                )
    return graph


def reachability(
    trace: Trace, at_ms: float | None = None, *, clients: bool = False
) -> "nx.DiGraph[NodeId]":
    """Return a graph with an edge from each node to every node that its messages reach directly.

    A link has no edge if a fault blocks it or makes it lose every message, or if one of its nodes
    has crashed. A paused node keeps its edges, because its messages are only delayed. Each node's
    attribute `health` is "up", "paused" or "dead". A trace records only faults, so the graph
    assumes that the cluster's own `Network` lets messages through.

    Args:
        trace: The run.
        at_ms: The moment, which includes faults at exactly that time. The default is the end.
        clients: Whether to include the clients as well as the servers.
    """
    import networkx as nx  # noqa: PLC0415 - it loads slowly

    _require_trace(trace, "reachability")
    meta = trace.meta
    members = [*meta.get("servers", ()), *(meta.get("clients", ()) if clients else ())]
    not_started = {*meta.get("joined", ()), *meta.get("clients", ())}
    health: dict[NodeId | None, str] = {}
    switch = Switch(Network())
    for event in trace.events[:]:
        if at_ms is not None and event.at_ms > at_ms:
            continue
        not_started.discard(event.node)
        if isinstance(fault := event.fault, ProcessFault):
            health[event.node] = fault.health_after
        elif fault is not None:
            switch.apply(fault)
        elif event.kind == "error":
            health[event.node] = "dead"
    graph: nx.DiGraph[NodeId] = nx.DiGraph()
    for node in members:
        if at_ms is None or node not in not_started:
            graph.add_node(node, health=health.get(node, "up"))
    for src, dst in permutations([node for node in graph if health.get(node) != "dead"], 2):
        block_reason, conditions = switch.link(src, dst)
        if block_reason is None and conditions.loss < 1:
            graph.add_edge(src, dst)
    return graph


def _require_trace(trace: object, function: str) -> None:
    if not isinstance(trace, Trace):
        raise TraceError(
            f"{function} needs a trace, but got a value of type {type(trace).__name__}. "
            f"Write {function}(cluster.trace)."
        )

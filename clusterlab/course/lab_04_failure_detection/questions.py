"""Observations for the prediction questions in lab 04.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from collections.abc import Sequence

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.plot import Plot
from clusterlab.core.faults import Link
from clusterlab.core.node import NodeId
from clusterlab.core.trace_events import fault_of
from clusterlab.experiments.detection.detection_run import suspicion_events
from clusterlab.experiments.detection.plots import wrongly_suspected
from clusterlab.protocols.membership import Swim


def _suspects_by_node(cluster: BaseCluster) -> dict[NodeId, set[NodeId]]:
    """Map each running node to the nodes that it suspects."""
    up = (node for node in cluster.servers if cluster.health(node) == "up")
    return {node: set(cluster.status(node).get("suspects", ())) for node in up}


def slow_or_dead(cluster: BaseCluster) -> str | None:
    """Report whether the detectors suspect a paused node as well as a crashed one."""
    health = {node: cluster.health(node) for node in cluster.servers}
    dead = {node for node, state in health.items() if state == "dead"}
    paused = {node for node, state in health.items() if state == "paused"}
    seen = {frozenset(suspected) for suspected in _suspects_by_node(cluster).values()}
    if not dead or not paused or len(seen) != 1:
        return None
    return {
        frozenset(dead): "only-crashed",
        frozenset(dead | paused): "both",
        frozenset(): "neither",
    }.get(seen.pop())


def one_way(cluster: BaseCluster) -> str | None:
    """Report which node suspects the other after their link is blocked in one direction."""
    links = (fault_of(event, Link) for event in cluster.trace.of("link"))
    blocked = [link for link in links if link.block]
    if not blocked:
        return None
    suspects, src, dst = _suspects_by_node(cluster), blocked[-1].src, blocked[-1].dst
    if src not in suspects or dst not in suspects:
        return None
    suspected = (dst in suspects[src], src in suspects[dst])
    return {
        (True, True): "each-other",
        (False, True): "n2-suspects-n1",
        (True, False): "n1-suspects-n2",
    }.get(suspected)


def gossip(cluster: BaseCluster) -> str | None:
    """Report how many protocol periods it took for every node to learn of a crash."""
    dead = [node for node in cluster.servers if cluster.health(node) == "dead"]
    known = [
        event
        for event in suspicion_events(cluster.trace)
        if event.of in dead[:1] and event.since_ms
    ]
    if not known or len({event.by for event in known}) < len(cluster.servers) - len(dead):
        return None
    periods = (known[-1].at_ms - known[0].at_ms) / Swim.period_ms
    return "4-periods" if periods < 12 else "25-periods" if periods < 37 else "49-periods"


def half_the_timeout(plots: Sequence[Plot]) -> str:
    """Compare the plots that `false_positives` returns for a long and a short timeout."""
    long, short = (len(list(plot.dots["False positive"])) for plot in plots)
    ratio = short / max(1, long)
    return "same" if ratio < 1.5 else "twice" if ratio <= 5 else "many-times"


def slow_member(cluster: BaseCluster) -> str | None:
    """Report how many healthy members n1 suspected."""
    count = len({suspect for _, suspect in wrongly_suspected(cluster, "n1")})
    if count == len(cluster.servers) - 1:
        return "everybody"
    return {0: "nobody", 1: "one-or-two", 2: "one-or-two"}.get(count)

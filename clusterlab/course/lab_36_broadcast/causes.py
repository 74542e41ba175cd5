"""Says where an order got stuck, if a run ends and a running office hasn't delivered it.

An order is recognized by its text, so nothing is said about equal orders, or about a layer that
sends something else in their place.
"""

from collections import Counter
from collections.abc import Iterator

from clusterlab.core.node import WORLD, NodeId
from clusterlab.core.trace import Trace
from clusterlab.course.lab_36_broadcast.orders import Order
from clusterlab.protocols.broadcast.consensus import ARBITER
from clusterlab.replay.deliveries import deliveries_in


def why_undelivered(trace: Trace, symptom: str) -> str:
    """Return a sentence about the order that a violation's text names, or "" if none is known."""
    for order, office in _owed(trace):
        if repr(order) not in symptom:
            continue
        if _has_consensus(trace):
            return _stuck_in_consensus(trace, order, office)
        if office in _delivering(trace, order, layer="below"):
            return f"{office}'s on_deliver got “{order.text}”, but never handed it up"
        if any(_has(event.data["msg"], order) for event in trace.of("send")):
            return f"“{order.text}” never reached {office}'s on_deliver"
    return ""


def _has_consensus(trace: Trace) -> bool:
    return any(node.id == ARBITER for node in trace.nodes)


def _requests(trace: Trace) -> list[tuple[NodeId | None, Order]]:
    """Return each broadcast's office and order."""
    requests = (event for event in trace.of("deliver") if event.data["src"] == WORLD)
    return [(event.node, event.data["msg"].operation.payload) for event in requests]


def _owed(trace: Trace) -> Iterator[tuple[Order, NodeId]]:
    """Yield each order with each running office that must deliver it and hasn't, sender first."""
    crashed = {event.node for event in trace.of("kill")}
    running = [node.id for node in trace.nodes if node.id not in {*crashed, ARBITER}]
    requests = _requests(trace)
    counts = Counter(order for _, order in requests)
    for sender, order in requests:
        having = _delivering(trace, order, layer="")
        witnesses = having if _has_consensus(trace) else having - crashed  # total order is uniform
        if counts[order] == 1 and (witnesses or sender in running):
            for office in sorted(running, key=lambda office: office != sender):
                if office not in having:
                    yield order, office


def _delivering(trace: Trace, order: Order, layer: str) -> set[NodeId | None]:
    return {
        handover.event.node
        for handover in deliveries_in(trace).handovers.values()
        if handover.is_delivery and handover.layer == layer and _has(handover.message, order)
    }


def _stuck_in_consensus(trace: Trace, order: Order, office: NodeId) -> str:
    proposals = [event.data["msg"] for event in trace.of("deliver", node=ARBITER)]
    if proposals and not any(_has(proposals, any_order) for _, any_order in _requests(trace)):
        return ""
    decisions = {e.data["msg"].round: e.data["msg"].value for e in trace.of("send", node=ARBITER)}
    open_round = min({*range(1, len(decisions) + 2)} - {*decisions})
    decided_in = [number for number in range(1, open_round) if _has(decisions[number], order)]
    if decided_in:
        return f"Round {decided_in[0]} decided “{order.text}”, but {office} didn't hand it up"
    last = max((one.round for one in proposals if _has(one.value, order)), default=None)
    if last is None:
        return f"No proposal with “{order.text}” ever reached {ARBITER}"
    start = f"“{order.text}” was last proposed for round {last}"
    if not 1 <= last < open_round:
        return f"{start}, but decisions come in order, and round {open_round} has no proposal"
    return f"{start}, which decided another proposal. No office proposed it for round {open_round}"


def _has(value: object, order: Order) -> bool:
    return repr(order) in repr(value)

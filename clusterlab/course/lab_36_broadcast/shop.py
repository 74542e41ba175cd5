"""Box offices that each keep a replica of one seat, and broadcast every order.

>>> from clusterlab import Cluster
>>> from clusterlab.protocols.broadcast import ReliableBroadcast
>>> cluster = Cluster(offices(ReliableBroadcast), engine="sim")
>>> cluster.invoke("west", Broadcast(Sale("Ada")))
>>> cluster.run(100)
>>> print_orders(cluster)
west:  sale to Ada. Seat: Ada.
east:  sale to Ada. Seat: Ada.
north: sale to Ada. Seat: Ada.
"""

from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.sentences import sentence
from clusterlab.core.effects import INDICATION
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Message, Node, NodeId, component, volatile
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, layer_event_of
from clusterlab.protocols.broadcast import BestEffortBroadcast, BroadcastLayer
from clusterlab.protocols.layers import Broadcast, Deliver

__all__ = ["Refund", "Sale", "offices", "print_layers", "print_orders", "running"]

OFFICES = ("west", "east", "north")
STACK = {"below.below.below": "reliable", "below.below": "causal", "below": "total order"}
"""The paths and names of the layers in the lab's final stack, from the bottom."""


class Sale(Message, says="sale to {customer}"):
    """An order that gives the seat to a customer, if it is free."""

    customer: str


class Refund(Message, says="refund"):
    """An order that frees the seat, if this customer has it."""

    customer: str


class Office(Node):
    """Applies each order to its replica of the seat when the layer below delivers the order.

    Args:
        members: The IDs of all offices.
        refunds_at: The office at which a customer returns the ticket as soon as it knows the sale.
    """

    epoch_name_in_views = "term"

    members: tuple[NodeId, ...]
    refunds_at: NodeId | None = None

    below: BroadcastLayer = component(BestEffortBroadcast)
    orders: tuple[Sale | Refund, ...] = volatile(())
    holder: str | None = volatile(None)

    def on_deliver(self, src: NodeId, m: Deliver) -> None:  # noqa: ARG002 - a handler
        """Apply an order."""
        self.orders += (m.payload,)
        match m.payload:
            case Sale(customer) if self.holder is None:
                self.holder = customer
                if self.id == self.refunds_at:
                    self.trigger(Broadcast(Refund(customer)), to=self.below)
            case Refund(customer) if self.holder == customer:
                self.holder = None

    def status(self) -> dict[str, Any]:
        raft = getattr(self.below, "consensus", None)
        role = "leader" if getattr(raft, "role", None) == "leader" else "office"
        term = getattr(raft, "current_term", 0)
        return {"role": role, "epoch": term, "label": f"seat: {self.holder or 'free'}"}


def offices(layer: type[Any], **options: Any) -> list[Node]:
    """Create the offices west, east and north, which broadcast their orders through `layer`.

    Raises:
        ScenarioError: `layer` isn't the class of a broadcast layer.
    """
    if BroadcastLayer not in getattr(layer, "__mro__", ()):
        raise ScenarioError(f"Pass the class of a layer, such as ReliableBroadcast, not {layer!r}.")

    class BoxOffice(Office):
        below: BroadcastLayer = component(layer)

    return [BoxOffice(name, members=OFFICES, **options) for name in OFFICES]


def running(cluster: BaseCluster) -> list[NodeId]:
    """Return the offices that haven't crashed."""
    return [office for office in cluster.servers if cluster.health(office) != "dead"]


def print_orders(cluster: BaseCluster) -> None:
    """Print the orders that each office has delivered, and who has the seat there."""
    for name in cluster.servers:
        line = "crashed."
        if cluster.health(name) != "dead":
            state = cluster.state(name)
            orders = ", ".join(map(sentence, state["orders"])) or "no orders"
            line = f"{orders}. Seat: {state['holder'] or 'free'}."
        print(f"{name + ':':6} {line}")  # noqa: T201 - for the learner


def order_in(event: AnyEvent) -> Any:
    """Return the order if an event is a user's request to broadcast one, or else None."""
    found = layer_event_of(event)
    if found and not found.layer and isinstance(found.message, Broadcast):
        return found.message.payload
    return None


def layers_delivering(trace: Trace, request: AnyEvent) -> list[str]:
    """Return the layers of `STACK` that have delivered an office's latest order at that office."""
    paths = {
        found.layer
        for event in trace.notes(INDICATION)
        if event.seq > request.seq and event.node == request.node
        if (found := layer_event_of(event)) and isinstance(found.message, Deliver)
        if found.message.sender == request.node
    }
    return [name for path, name in STACK.items() if path in paths]


def print_layers(cluster: BaseCluster) -> None:
    """Print which layers of `STACK` have delivered the latest order, at the office that took it."""
    trace = cluster.trace
    request = next(filter(order_in, reversed(trace.of("note"))), None)
    if request is None:
        print("No office has broadcast an order yet.")  # noqa: T201 - for the learner
        return
    delivering = layers_delivering(trace, request)
    lines = [f"{request.node} has broadcast “{sentence(order_in(request))}”."]
    for name in STACK.values():
        verb = "has delivered" if name in delivering else "hasn't delivered"
        lines.append(f"  Its {name} layer {verb} it.")
    print("\n".join(lines))  # noqa: T201 - for the learner

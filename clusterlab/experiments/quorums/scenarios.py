"""Helpers for lab 11: a request with a short timeout, and simulations for two sliders."""

from statistics import fmean

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.delays import Exponential
from clusterlab.core.display.plot import Plot
from clusterlab.core.history import Operation
from clusterlab.core.message import Message
from clusterlab.core.network import Network
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Get, Put
from clusterlab.experiments.cap.quorum_anomalies import KEY, add_pinned_client
from clusterlab.protocols.client import Client
from clusterlab.protocols.dynamo import ContextStore, QuorumStore, Shopper
from clusterlab.protocols.dynamo.contexts import merge_carts
from clusterlab.sim import Simulation

__all__ = ["request", "shared_cart", "stale_reads"]

TRIALS = 50
ITEMS = 10


def request(cluster: BaseCluster, client: NodeId, server: NodeId, operation: Message) -> Operation:
    """Send one request to one server, and return the operation after half a second.

    The client doesn't retry, so the operation's outcome is unknown if the server hasn't replied.
    """
    if client in cluster.clients:
        client = f"{client}{len(cluster.clients)}"
    cluster.add_client(
        Client(client, servers=(server,), workload=(operation,), retry_ms=9_000, give_up_ms=500)
    )
    cluster.run(550)
    return next(op for op in cluster.history if op.client == client)


def stale_reads(r: int = 1, w: int = 1) -> Plot:
    """Plot how many reads are stale, against the time since the write was acknowledged.

    There are three replicas, and a message between servers takes 10 ms on average.

    Args:
        r: The size of the read quorum.
        w: The size of the write quorum.
    """
    nodes = QuorumStore.group(6, n=3, r=r, w=w, read_repair=False)
    cluster = Simulation(nodes, network=Network(delay_ms=Exponential(10)), record=False)
    for name, server in (("writer", "n4"), ("reader", "n5")):
        add_pinned_client(cluster, name, server)
        cluster.link(name, server, delay_ms=(0, 0))
        cluster.link(server, name, delay_ms=(0, 0))
    shares = []
    for later_ms in (0, 10, 30, 100):
        stale = 0
        for trial in range(TRIALS):
            value = f"{later_ms}:{trial}"
            cluster.invoke("writer", Put(KEY, value))
            cluster.run(later_ms)
            stale += cluster.invoke("reader", Get(KEY)) != value
            cluster.run(200)
        shares.append((later_ms, 100 * stale / TRIALS))
    read_ms, write_ms = (
        fmean(op.latency_ms or 0.0 for op in cluster.history.ok() if op.client == client)
        for client in ("reader", "writer")
    )
    return Plot(
        {"Stale reads": shares},
        x_label="Time since the write was acknowledged (ms)",
        y_label="Stale reads (%)",
        caption=(
            f"Of {TRIALS} immediate reads, {shares[0][1]:.0f}% were stale. On average, a read took "
            f"{read_ms:.0f} ms and a write took {write_ms:.0f} ms."
        ),
        y_max=50,
    )


def shared_cart(pause_ms: int = 100, siblings: bool = False) -> Plot:
    """Plot which items stay in a cart when two clients each add ten items to it.

    Args:
        pause_ms: The longest random pause before a client adds its next item.
        siblings: Whether the store keeps concurrent writes, instead of only the last write.
    """
    nodes = ContextStore.group(3, order="vector" if siblings else "clock")
    cluster = Simulation(nodes, network=Network(delay_ms=(5, 15)), record=False)
    for name, server in (("ann", "n1"), ("bob", "n2")):
        work = tuple(Put("cart", f"{name}:{number}") for number in range(ITEMS))
        cluster.add_client(
            Shopper(name, servers=(server,), workload=work, every_ms=(0, pause_ms), retry_ms=2_000)
        )
    cluster.run_until(lambda: len(cluster.history.ok()) == 2 * ITEMS, what="all writes to complete")
    added = sorted(
        (op.returned_ms or 0.0, op.call.value)
        for op in cluster.history.ok()
        if isinstance(op.call, Put)
    )
    cluster.add_client(Shopper("checkout", servers=("n3",), retry_ms=2_000))
    cart = merge_carts(cluster.invoke("checkout", Get("cart")).values)
    dots: dict[str, list[tuple[float, float]]] = {"In the cart": [], "Lost": []}
    for number, (at_ms, item) in enumerate(added, 1):
        dots["In the cart" if item in cart else "Lost"].append((at_ms, number))
    return Plot(
        dots=dots,
        x_label="Time of the acknowledgment (ms)",
        y_label="Item number",
        caption=f"All {len(added)} writes were acknowledged, and the cart has {len(cart)} items.",
    )

"""Helpers for lab 12: a look at each replica's values, and a simulation for a slider."""

from itertools import permutations
from statistics import fmean
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.plot import Plot
from clusterlab.core.network import Network
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Get, Put
from clusterlab.experiments.cap.comparison import KNOWN_STORES
from clusterlab.protocols.client import Client
from clusterlab.sim import Simulation

__all__ = ["read_latency", "stored_values"]

READS = 5


def stored_values(cluster: BaseCluster, key: str) -> dict[NodeId, list[Any]]:
    """Return the values that each running replica of a `ConvergentStore` holds for a key."""
    return {
        node: [version.value for version in dict(cluster.state(node)["payload"]).get(key, ())]
        for node in cluster.servers
        if cluster.health(node) == "up"
    }


def read_latency(delay_ms: int = 1) -> Plot:
    """Plot the read latency of four stores on a healthy network.

    The client is 1 ms away from its server, which is the leader if the store has one.

    Args:
        delay_ms: The one-way delay between any two servers.
    """
    latencies = {name: _reads(name, delay_ms) for name in ("quorum", "raft", "lease", "crdt")}
    means = ", ".join(f"{name} {fmean(times):.0f} ms" for name, times in latencies.items())
    return Plot(
        {name: enumerate(times, 1) for name, times in latencies.items()},
        x_label="Read number",
        y_label="Latency (ms)",
        caption=f"Mean read latency: {means}.",
        y_max=180,
    )


def _reads(name: str, delay_ms: int) -> list[float]:
    store = KNOWN_STORES[name]
    cluster = Simulation(store.nodes(), network=Network(delay_ms=(1, 1)))
    server = cluster.run_until_leader() if store.leads else "n1"
    for src, dst in permutations(cluster.servers, 2):
        cluster.link(src, dst, delay_ms=(delay_ms, delay_ms))
    cluster.add_client(Client("reader", servers=(server,), retry_ms=2_000))
    cluster.invoke("reader", Put("cart", "a book"))
    for _ in range(1 + READS):  # the first read acquires the lease, so it isn't measured
        cluster.invoke("reader", Get("cart"))
    return [op.latency_ms or 0.0 for op in cluster.history.ok()[-READS:]]

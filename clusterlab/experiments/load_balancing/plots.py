"""Short simulations of a scatter-gather cluster, and plots of them for `explorable`."""

from collections.abc import Sequence

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.plot import Plot
from clusterlab.core.node import Node
from clusterlab.experiments.load_balancing.service import NEAR
from clusterlab.histories.load import ServiceStats, _omitted
from clusterlab.protocols.load_balancing import Users
from clusterlab.sim import Simulation

__all__ = ["latency_plot", "send_requests", "slow_fraction"]

DURATION_MS = 4_000


def send_requests(nodes: Sequence[Node], requests_per_s: float) -> BaseCluster:
    """Simulate four seconds in which users send the leader `requests_per_s` requests per second."""
    cluster = Simulation(nodes, network=NEAR, record=False)
    cluster.add_client(
        Users("users", to=("leader",), requests_per_s=requests_per_s, timeout_ms=None)
    )
    cluster.run(DURATION_MS)
    return cluster


def _latencies(cluster: BaseCluster) -> list[tuple[float, float]]:
    """Return the start time (s) and the latency (ms) of each completed request."""
    return [(op.invoked_ms / 1000, op.latency_ms or 0.0) for op in cluster.history.ok()]


def slow_fraction(cluster: BaseCluster, slow_ms: float) -> float:
    """Return the fraction of the responses that took longer than `slow_ms`."""
    latencies = _latencies(cluster)
    return sum(ms > slow_ms for _, ms in latencies) / max(1, len(latencies))


def latency_plot(cluster: BaseCluster, slow_ms: float) -> Plot:
    """Plot the latency of each response, and report how many took longer than `slow_ms`."""
    latencies = _latencies(cluster)
    caption = (
        f"{slow_fraction(cluster, slow_ms):.0%} of the {len(latencies)} responses took longer than "
        f"{slow_ms:g} ms{_omitted(ServiceStats.of(cluster.history))}."
    )
    leader = cluster.state("leader")
    if leader["hedges"]:
        parts = leader["gathered"] * (len(cluster.servers) - 1)
        caption += f" The leader hedged {leader['hedges'] / parts:.1%} of the parts."
    return Plot(
        dots={
            "Fast": [(at, ms) for at, ms in latencies if ms <= slow_ms],
            "Slow": [(at, ms) for at, ms in latencies if ms > slow_ms],
        },
        x_label="Time of the request (s)",
        y_label="Latency (ms)",
        caption=caption,
        y_max=4.5 * slow_ms,
    )

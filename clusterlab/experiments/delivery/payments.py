"""Short simulations of a shop and its bank, and plots of them for `explorable`."""

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.plot import Plot
from clusterlab.core.network import Network
from clusterlab.protocols.delivery import Bank, Shop
from clusterlab.sim import Simulation

__all__ = ["forty_payments", "latency_plot"]

SALES = 40
LIMIT_MS = 120_000


def forty_payments(bank: type[Bank], loss: float) -> BaseCluster:
    """Simulate forty payments of 5 each, which the shop retries until it gets a reply.

    Args:
        bank: The bank's class.
        loss: The probability that a request or a reply is lost.
    """
    cluster = Simulation([bank("bank")], network=Network(delay_ms=(10, 30), loss=loss))
    cluster.add_client(Shop("shop", sales=SALES, every_ms=50))
    cluster.run(LIMIT_MS)
    return cluster


def latency_plot(runs: dict[str, BaseCluster]) -> Plot:
    """Plot how long each customer waited for a confirmation, with one series for each run."""
    waits = {
        name: [(number, op.latency_ms or 0.0) for number, op in enumerate(cluster.history.ok(), 1)]
        for name, cluster in runs.items()
    }
    longest = (
        f"{max((ms for _, ms in points), default=0):,.0f} ms ({name})"
        for name, points in waits.items()
    )
    return Plot(
        dots=waits,
        x_label="Payment number",
        y_label="Latency (ms)",
        caption=f"The longest wait is {' and '.join(longest)}.",
        y_max=1000,
    )

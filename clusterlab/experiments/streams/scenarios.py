"""The simulations, tables and plots of lab 30."""

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.plot import Plot
from clusterlab.core.display.tables import Metrics, Table
from clusterlab.core.network import Network
from clusterlab.experiments.streams.jobs import jobs_in, out_of_order
from clusterlab.experiments.streams.pipeline import lag_of, wait_until_consumed
from clusterlab.experiments.streams.reading import LETTERS, uneven_workers
from clusterlab.protocols.streams import Broker, Producer, Worker
from clusterlab.sim import Simulation

__all__ = ["job_table", "lag_plot", "order_table"]

SECONDS = 10


def job_table(cluster: BaseCluster) -> Table:
    """List which records were applied once, repeated, lost, set aside or are still waiting."""
    return jobs_in(cluster.trace).table()


def order_table() -> Table:
    """List the order of the effects with a slow and a fast worker, with and without keys."""
    rows: dict[str, Metrics] = {}
    for name, by_key in (("by key", True), ("round robin", False)):
        cluster = Simulation(uneven_workers(by_key=by_key))
        cluster.run(100)
        cluster.add_client(Producer("shop", every_ms=10, events=12))
        wait_until_consumed(cluster, 12)
        applied = jobs_in(cluster.trace).applied
        names = [str(event) for event in applied]
        orders = {f"order {key}": " ".join(n for n in names if n[0] == key) for key in "abc"}
        rows[name] = {**orders, "out of order": len(out_of_order(applied))}
    return Table(rows)


def lag_plot(workers: int, partitions: int) -> Plot:
    """Plot the consumer lag when 50 records arrive per second, and each worker can process 10."""
    nodes = Worker.group(workers, service_ms=100, batch_size=2)
    broker = Broker("broker", partitions=partitions)
    cluster = Simulation([broker, *nodes], network=Network(delay_ms=(0, 0)), record=False)
    cluster.run(100)
    cluster.add_client(Producer("shop", keys=LETTERS, every_ms=20))
    points = [(0.0, 0)]
    for step in range(1, 2 * SECONDS + 1):
        cluster.run(500)
        points.append((step / 2, lag_of(cluster)))
    idle = sum(not cluster.state(node.id)["positions"] for node in nodes)
    return Plot(
        lines={"Consumer lag": points},
        x_label="Time (s)",
        y_label="Records waiting",
        caption=f"After {SECONDS} seconds, the lag is {points[-1][1]} records. "
        f"Workers without a partition: {idle}.",
        y_max=420,
    )

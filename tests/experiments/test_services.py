"""The plots and measurements that labs use for their own experiments."""

import pytest

from clusterlab import Client, Cluster, ScenarioError, counting_writes, lost_writes
from clusterlab.experiments import services
from clusterlab.protocols.load_balancing import Server, Users
from clusterlab.protocols.replication import Asynchronous


def pair():
    cluster = Cluster(Asynchronous.group(2, lag_ms=300), engine="sim")
    cluster.run_until_leader()
    writes = counting_writes("x")
    cluster.add_client(
        Client("c", servers=("n1", "n2"), workload=writes, every_ms=50, retry_ms=200)
    )
    cluster.run(1000)
    return cluster


def one_server(requests_per_s):
    cluster = Cluster([Server("n1", service_ms=50)], engine="sim", record=False)
    cluster.add_client(Users("users", to=("n1",), requests_per_s=requests_per_s))
    return cluster


def test_the_lost_writes_of_a_failover_are_plotted_and_reported():
    cluster = pair()
    crash_ms = cluster.now_ms
    cluster.kill("n1")
    cluster.finish(2000)
    lost = len(lost_writes(cluster))
    assert len(services.writes_plot(cluster).dots["Lost"]) == lost > 0
    assert services.failovers(cluster) == 1
    description = services.describe_failover(cluster, crash_ms)
    assert description.endswith(f"total downtime\nAcknowledged writes lost: {lost}")


def test_a_failover_is_not_downtime_if_the_old_primary_keeps_serving():
    cluster = pair()
    partition_ms = cluster.now_ms
    cluster.partition(["n1", *cluster.clients], ["n2", "m"])
    cluster.run(1000)
    assert "total (not downtime" in services.describe_failover(cluster, partition_ms)


def test_a_failover_that_never_happened_cannot_be_described():
    cluster = pair()
    with pytest.raises(ScenarioError, match="No new primary"):
        services.describe_failover(cluster, cluster.now_ms)


@pytest.mark.parametrize(("requests_per_s", "is_overloaded"), [(5, False), (40, True)])
def test_only_an_overloaded_server_has_a_long_queue(requests_per_s, is_overloaded):
    cluster = one_server(requests_per_s)
    queue = services.queue_plot(cluster, 6000, ["n1"]).lines["n1"]
    assert (queue[-1][1] > 50) == is_overloaded

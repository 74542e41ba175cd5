"""A lease that is still being renewed must not block the servers that could do the work."""

from functools import partial

import pytest

from clusterlab import Cluster, MultiPaxos, Network
from clusterlab.protocols import failover, lease
from clusterlab.protocols.failover.raft_managers import behind_managers
from clusterlab.protocols.raft.messages import LEADER
from clusterlab.protocols.raft.production import CompleteRaft, LeasedRaft
from clusterlab.protocols.raft.reads import LeaseReads
from clusterlab.protocols.records import PRIMARY


def cut(cluster, node: str, *others: str) -> None:
    for other in others:
        cluster.link(node, other, block=True)
        cluster.link(other, node, block=True)


def with_role(cluster, role: str, *names: str) -> str:
    (name,) = (name for name in names if cluster.state(name)["role"] == role)
    return name


@pytest.mark.parametrize(
    "group",
    [
        pytest.param(partial(MultiPaxos.group, lease_ms=150), id="MultiPaxos"),
        *(pytest.param(c.group, id=c.__name__) for c in (LeaseReads, LeasedRaft, CompleteRaft)),
    ],
)
def test_a_majority_replaces_a_leader_that_reaches_only_one_of_its_members(group):
    with Cluster(group(5), engine="sim", seed=0) as cluster:
        cluster.put("x", 0)
        leader = cluster.leader()
        _, first, second, down = (name for name in cluster.servers if name != leader)
        cluster.kill(down)
        cut(cluster, leader, first, second)
        cluster.run(1_500)
        cluster.put("x", 1)
        assert cluster.get("x") == 1


def test_a_paxos_leader_stays_if_its_grants_only_arrive_too_late_for_a_lease():
    nodes = MultiPaxos.group(3, lease_ms=50)
    with Cluster(nodes, engine="sim", seed=0, network=Network(delay_ms=30)) as cluster:
        cluster.put("x", 0)
        leader = cluster.leader()
        ballot = cluster.state(leader)["promised"]
        cluster.run(2_000)
        assert (cluster.leader(), cluster.state(leader)["promised"]) == (leader, ballot)


def test_a_manager_that_reaches_no_store_lets_another_one_renew_the_lease():
    with Cluster(behind_managers(failover.Leased, lease_ms=300), engine="sim", seed=1) as cluster:
        cluster.run(1_000)
        cut(cluster, with_role(cluster, LEADER, "m1", "m2", "m3"), "n1", "n2")
        cluster.run(2_500)
        assert with_role(cluster, PRIMARY, "n1", "n2")


def test_a_lock_holder_that_cannot_reach_the_disk_leaves_the_lock_to_its_partner():
    with Cluster(lease.Leased.with_disk(disk_ms=500), engine="sim", seed=0) as cluster:
        cluster.put("x", 0)
        holder = with_role(cluster, PRIMARY, "n1", "n2")
        cut(cluster, holder, "disk")
        cluster.put("x", 1)
        assert cluster.get("x") == 1
        assert with_role(cluster, PRIMARY, "n1", "n2") != holder

"""If a cluster keeps running during the check, no acknowledged write is reported as lost."""

from typing import Any

from clusterlab import Client, Raft, counting_writes, lost_writes
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Add
from clusterlab.exercises.catalog import questions
from clusterlab.experiments.raft.failover import check_no_lost_writes
from clusterlab.protocols.crdt.counters import GrowOnlyCounter
from clusterlab.sim import Simulation


class AdvancingSimulation(Simulation):
    """A simulation in which time passes whenever its state is read, as in a live cluster."""

    def state(self, node: NodeId) -> dict[str, Any]:
        """The state of a node; afterwards 300 ms pass."""
        seen = super().state(node)
        self.run(300)
        return seen


def test_a_healthy_store_has_no_lost_writes() -> None:
    cluster = AdvancingSimulation(Raft.group(3))
    cluster.add_client(Client("c", servers=cluster.servers, workload=counting_writes(), every_ms=5))
    cluster.run(1_000)
    assert lost_writes(cluster) == []
    check = check_no_lost_writes(cluster)
    assert check.ok, check.explanation


def test_a_like_written_during_the_check_is_not_reported_as_lost() -> None:
    cluster = AdvancingSimulation(GrowOnlyCounter.group(1))
    cluster.add_client(
        Client("fans", servers=("n1",), workload=lambda _: Add(1), every_ms=20, operations=200)
    )
    cluster.heal()
    cluster.run(1_000)
    assert questions("13")["13/after-healing"].seen(cluster) == 1

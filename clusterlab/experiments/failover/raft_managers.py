"""Without fencing, even failover managers that use consensus can cause a split brain."""

from collections.abc import Iterable
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.network import Network
from clusterlab.experiments.base import Check, Comparison, Experiment, Results, RunContext
from clusterlab.experiments.failover import models as failover_models
from clusterlab.histories.durability import lost_writes
from clusterlab.protocols.client import Client, counting_writes
from clusterlab.protocols.failover.raft_managers import Leased, behind_managers
from clusterlab.protocols.replication import Asynchronous

PARTITION_MS = 3_000
LEASE_MS = 300


class PartitionedManagersRun(Experiment):
    """One site has the primary and one manager. The other has the backup and two managers."""

    network = Network(delay_ms=(1, 5))
    both_ms: float = 0.0
    """How long both servers acted as primary."""
    lost: int = 0

    def __init__(self, name: str, store: type[Asynchronous], lease_ms: int | None) -> None:
        self.name = name
        self.group = behind_managers(store, lease_ms=lease_ms)

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        cluster.run_until_leader()
        for client, near, far in (("c1", "n1", "n2"), ("c2", "n2", "n1")):
            work = counting_writes(client)
            waits: dict[str, Any] = {"every_ms": (20, 40), "retry_ms": 150, "give_up_ms": 1000}
            cluster.add_client(Client(client, servers=(near, far), workload=work, **waits))
        cluster.run(800)
        partition_ms = cluster.now_ms
        cluster.partition(["n1", "m1", "c1"], ["n2", "m2", "m3", "c2"])
        context.say("the two sites are partitioned: n1 m1 | n2 m2 m3")
        cluster.run(PARTITION_MS)
        during = [
            op
            for op in cluster.history.ok()
            if partition_ms + 50 < op.invoked_ms < partition_ms + PARTITION_MS
        ]
        old_last_ms = max(
            (op.returned_ms or 0 for op in during if op.client == "c1"), default=partition_ms
        )
        new_first_ms = next(
            (op.returned_ms or 0 for op in during if op.client == "c2"), old_last_ms
        )
        self.both_ms = max(0.0, old_last_ms - new_first_ms)
        promoted = any(op.client == "c2" for op in during)
        cluster.heal()
        cluster.run(1_500)
        self.lost = len(lost_writes(cluster))
        context.say(
            f"there were two primaries for {self.both_ms:.0f} ms, and {self.lost} acknowledged "
            "writes were lost"
        )
        yield {"split brain (ms)": self.both_ms, "lost writes": self.lost}
        detail = "the backup served its client" if promoted else "the backup served no requests"
        yield Check("a majority of the managers promotes the standby", promoted, detail)


class FailoverSplitBrain(Comparison):
    """Compare the same partition without fencing and with a lease."""

    name = "failover-split-brain"

    models = (failover_models.elected_manager(Asynchronous),)
    compared = (
        PartitionedManagersRun("no fencing", Asynchronous, None),
        PartitionedManagersRun("with a lease", Leased, LEASE_MS),
    )

    def compare(self) -> Iterable[Check]:
        unfenced, leased = self.runs
        ok = unfenced.both_ms > PARTITION_MS / 2
        detail = f"{unfenced.both_ms:.0f} of {PARTITION_MS} ms"
        yield Check(
            "without fencing, there are two primaries for most of the partition", ok, detail
        )
        yield Check(
            "with a lease, there are never two primaries",
            leased.both_ms == 0,
            f"{leased.both_ms:.0f} ms",
        )
        detail = f"{unfenced.lost} writes lost without the lease, and {leased.lost} with it"
        yield Check("the lease limits the data loss", unfenced.lost > 2 * leased.lost, detail)

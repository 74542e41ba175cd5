"""What happens to durability when the set of in-sync replicas shrinks to just the primary."""

from collections.abc import Iterable, Sequence

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.node import Node
from clusterlab.experiments.base import Check, Comparison, Experiment, Results, RunContext
from clusterlab.experiments.failover.recovery import FAILURE_TIMEOUT_MS, settle
from clusterlab.histories.durability import missing_from_log
from clusterlab.protocols.client import Client, counting_writes
from clusterlab.protocols.replication import InSync

BETWEEN_MS = 1_500
"""The time between crashes, which is long enough for the manager to update the in-sync set."""


class ShrinkingIsrRun(Experiment):
    """Kill both followers, then destroy the primary and its disk, and count the lost writes."""

    def __init__(self, min_in_sync: int) -> None:
        self.min_in_sync = min_in_sync
        self.name = f"at least {min_in_sync} in sync"

    def nodes(self) -> list[Node]:
        manager_options = {"failure_timeout_ms": FAILURE_TIMEOUT_MS}
        return InSync.group(3, min_in_sync=self.min_in_sync, manager_options=manager_options)

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        primary = settle(cluster)
        followers = [name for name in ("n1", "n2", "n3") if name != primary]
        work = counting_writes("x")
        cluster.add_client(Client("shop", servers=(primary,), workload=work, every_ms=20))
        cluster.run(BETWEEN_MS)
        for follower in followers:
            cluster.kill(follower)
            context.say(f"{follower} crashes")
            alone_ms = cluster.now_ms
            cluster.run(BETWEEN_MS)
        cluster.kill(primary)
        history = cluster.history
        alone = sum((op.returned_ms or 0.0) > alone_ms + FAILURE_TIMEOUT_MS for op in history.ok())
        self.lost = len(missing_from_log(cluster.state(followers[-1])["log"], history))
        context.say(
            f"{primary} and its disk are destroyed, and {self.lost} acknowledged writes are lost"
        )
        yield {"unreplicated writes acknowledged": alone, "lost writes": self.lost}


class InSyncReplicas(Comparison):
    """Compare different minimum sizes for the in-sync replica set."""

    name = "in-sync-replicas"

    def __init__(self, min_in_sync: Sequence[int] = (1, 2)) -> None:
        """`min_in_sync` lists the minimum sizes to compare. The primary counts toward the size."""
        self.min_in_sync = tuple(min_in_sync)

    def parts(self) -> Sequence[Experiment]:
        return [ShrinkingIsrRun(count) for count in self.min_in_sync]

    def compare(self) -> Iterable[Check]:
        for run in self.runs:
            name = f"{run.name}: {'nothing is lost' if run.min_in_sync > 1 else 'writes are lost'}"
            yield Check(name, (run.lost == 0) is (run.min_in_sync > 1), f"{run.lost} writes")

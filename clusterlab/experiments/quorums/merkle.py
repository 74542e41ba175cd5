"""Anti-entropy: how much data two replicas exchange to find and repair their differences."""

from collections.abc import Sequence
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.node import Node
from clusterlab.experiments.base import Check, Comparison, Experiment, Results, RunContext
from clusterlab.protocols.dynamo import QuorumStore, Version
from clusterlab.protocols.dynamo.merkle import CompareHashes, ExchangeLeaves, TreeStore
from clusterlab.protocols.dynamo.messages import Synchronize

KEYS = 2_000


class AntiEntropyRun(Experiment):
    """Measure how much data two replicas exchange after one of them has missed some writes."""

    def __init__(self, name: str, node: type[QuorumStore], differing_keys: int) -> None:
        self.name = name
        self.node, self.differing_keys = node, differing_keys

    def nodes(self) -> list[Node]:
        nodes = self.node.group(2, r=1, w=1, synchronize_ms=500)
        for node in nodes:
            missed = self.differing_keys if node.id == "n2" else 0
            node.versions = {
                f"key {i}": (Version("old" if i < missed else "new", (int(i >= missed), "c", i)),)
                for i in range(KEYS)
            }
        return [*nodes]

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:

        def equal() -> bool:
            first, second = (cluster.state(node)["versions"] for node in cluster.servers)
            return bool(first == second)

        cluster.run(600)
        cluster.run_until(equal, what="the replicas to converge")
        sent: list[Any] = [event.data["msg"] for event in cluster.trace.of("send")]
        versions = sum(len(m.kept) for m in sent if isinstance(m, Synchronize | ExchangeLeaves))
        hashes = sum(len(m.hashes) for m in sent if isinstance(m, CompareHashes))
        detail = (
            f"{versions:,} versions and {hashes:,} hashes were sent to repair "
            f"{self.differing_keys} keys"
        )
        context.say(detail)
        yield {"versions sent": versions, "hashes sent": hashes}
        if self.node is TreeStore:
            is_small = versions <= 20 * self.differing_keys
            yield Check(
                "matching key ranges aren't sent",
                is_small or self.differing_keys > KEYS // 20,
                detail,
            )
            return
        yield Check("every key is sent", versions >= KEYS, detail)


class MerkleTrees(Comparison):
    """Compare two kinds of anti-entropy: sending every key, and using Merkle trees."""

    name = "merkle-trees"

    def __init__(self, differing_keys: int = 3) -> None:
        """`differing_keys` is how many of the 2,000 keys differ between the replicas."""
        self.differing_keys = differing_keys

    def parts(self) -> Sequence[Experiment]:
        return [
            AntiEntropyRun("full transfer", QuorumStore, self.differing_keys),
            AntiEntropyRun("Merkle trees", TreeStore, self.differing_keys),
        ]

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


class Synchronizes(Experiment):
    """Measure how much data two replicas exchange after one of them has missed some writes."""

    def __init__(self, name: str, node: type[QuorumStore], differ: int) -> None:
        self.name = name
        self.node, self.differ = node, differ

    def nodes(self) -> list[Node]:
        nodes = self.node.group(2, r=1, w=1, synchronize_ms=500)
        for node in nodes:
            missed = self.differ if node.id == "n2" else 0
            node.versions = {
                f"key {i}": (Version("old" if i < missed else "new", (int(i >= missed), "c", i)),)
                for i in range(KEYS)
            }
        return [*nodes]

    def script(self, cluster: BaseCluster, story: RunContext) -> Results:

        def equal() -> bool:
            one, other = (cluster.state(node)["versions"] for node in cluster.servers)
            return bool(one == other)

        cluster.run(600)
        cluster.run_until(equal, what="the replicas to converge")
        sent: list[Any] = [event.data["msg"] for event in cluster.trace.of("send")]
        versions = sum(len(m.kept) for m in sent if isinstance(m, Synchronize | ExchangeLeaves))
        hashes = sum(len(m.hashes) for m in sent if isinstance(m, CompareHashes))
        detail = (
            f"{versions:,} versions and {hashes:,} hashes were sent to repair {self.differ} keys"
        )
        story.say(detail)
        yield {"versions sent": versions, "hashes sent": hashes}
        if self.node is TreeStore:
            few = versions <= 20 * self.differ
            yield Check("matching key ranges aren't sent", few or self.differ > KEYS // 20, detail)
            return
        yield Check("every key is sent", versions >= KEYS, detail)


class HashTrees(Comparison):
    """Compare two kinds of anti-entropy: sending every key, and using Merkle trees."""

    name = "hash-trees"
    labels = {"everything": "full transfer", "hash trees": "Merkle trees"}

    def __init__(self, differ: int = 3) -> None:
        """`differ` is how many of the 2,000 keys differ between the replicas."""
        self.differ = differ

    def parts(self) -> Sequence[Experiment]:
        return [
            Synchronizes("everything", QuorumStore, self.differ),
            Synchronizes("hash trees", TreeStore, self.differ),
        ]

"""How a replica that was down can resurrect deleted data in a leaderless store."""

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.spec import Get, Put
from clusterlab.experiments.base import Check, Comparison, Experiment, Results, RunContext
from clusterlab.experiments.cap.quorum_anomalies import add_pinned_client
from clusterlab.protocols.dynamo.tombstones import DeletingStore

KEY = "cart"
GRACE_MS = 2_000
"""How long tombstones are kept. Real systems keep them for about ten days."""


class MissedDeleteRun(Experiment):
    """A server crashes, a key is deleted, and the server restarts."""

    group = DeletingStore.group(3, grace_ms=GRACE_MS)

    def __init__(self, name: str, away_ms: int) -> None:
        self.name = name  # each downtime is a separate experiment
        self.away_ms = away_ms

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        add_pinned_client(cluster, "c1", "n1")
        cluster.invoke("c1", Put(KEY, "pen"))
        cluster.run(100)
        cluster.kill("n3")
        cluster.invoke("c1", Put(KEY, None))
        cluster.run(self.away_ms)
        cluster.restart("n3")
        cluster.run(GRACE_MS)
        found = cluster.invoke("c1", Get(KEY))
        detail = f"n3 was down for {self.away_ms:,} ms; after it restarts, a read returns {found!r}"
        context.say(detail)
        yield {"downtime (ms)": self.away_ms, "read result": found or "nothing"}
        if self.away_ms < GRACE_MS:
            yield Check("the deleted value stays deleted", found is None, detail)
            return
        yield Check("the deleted value reappears", found == "pen", detail)


class TombstoneExpiry(Comparison):
    """Compare restarting a server before and after the tombstone expires."""

    name = "tombstone-expiry"
    compared = (
        MissedDeleteRun("within the grace period", GRACE_MS // 4),
        MissedDeleteRun("after the grace period", 2 * GRACE_MS),
    )

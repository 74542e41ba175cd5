"""Real MongoDB: what each write concern and read concern guarantees during a failover."""

from collections.abc import Callable
from itertools import pairwise
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.history import History
from clusterlab.experiments.base import Check, Results, RunContext
from clusterlab.experiments.client_requests import linearizable
from clusterlab.experiments.real.base import RealServerExperiment
from clusterlab.experiments.summary import summary
from clusterlab.experiments.systems.mongodb import ORDERS, MongodbRollback
from clusterlab.protocols.client import counting_writes
from clusterlab.real.clients import Caller
from clusterlab.real.mongodb import MongodbCluster
from clusterlab.real.mongodb_client import READ_CONCERNS, GetWith

TIMEOUT_MS = 2000
"""The election timeout. MongoDB's default is 10 s."""


class MongodbLostWrites(RealServerExperiment, MongodbRollback):
    """Run the `mongodb-rollback` scenario on real servers."""

    name = "mongodb-lost-writes"
    timeout_ms = TIMEOUT_MS
    size: int = 3

    def servers(self, **options: Any) -> MongodbCluster:
        return MongodbCluster(self.size, w=self.w, election_timeout_ms=self.timeout_ms, **options)

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        yield from super().script(cluster, context)
        assert isinstance(cluster, MongodbCluster)
        found = cluster.rolled_back(self.old)
        context.say(
            f"its rollback/ directory contains {len(found)} documents, starting with {found[0]}"
        )


class MongodbMinority(MongodbLostWrites):
    """Repeat the scenario with five members and `w: 2`. Two members are on the minority side."""

    name = "mongodb-minority"
    w = 2
    beside = 1
    size = 5


class MongodbReads(RealServerExperiment):
    """Pause the primary until it is replaced. Then let the old primary serve the waiting reads."""

    name = "mongodb-reads"
    readers: int = 4
    """The number of readers for each read concern."""

    def servers(self, **options: Any) -> MongodbCluster:
        return MongodbCluster(3, election_timeout_ms=TIMEOUT_MS, **options)

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        cluster.put("x", "old", "before")
        names = [f"{level}{i}" for level in READ_CONCERNS for i in range(self.readers)]
        for name in names:
            reads = read_workload(name.rstrip("0123456789"))
            cluster.add_client(Caller(name, workload=reads, every_ms=20, give_up_ms=4000))
        cluster.run_until(
            lambda: {*names} <= {op.client for op in cluster.history.ok()},
            what="every client's first read",
        )
        for name in names:
            cluster.pause(name)
        cluster.run(300)  # let in-flight reads finish
        old = cluster.run_until_leader()
        cluster.pause(old)
        context.say(f"{old} is the primary, and is now paused")
        cluster.run_until(lambda: cluster.leader() is not None, what="another primary")
        cluster.put("x", "new", "after")
        self.written_ms = cluster.now_ms
        context.say(
            f"{cluster.leader()} is the new primary and has written a new value to a majority"
        )
        for name in names:
            cluster.resume(name)
        cluster.run(500)
        cluster.resume(old)
        context.say(f"{old} resumes; {len(names)} clients sent reads while it was paused")
        cluster.run(1500)
        metrics = {
            f"stale reads ({level})": self.stale_reads(cluster, level) for level in READ_CONCERNS
        }
        yield metrics
        detail = summary(metrics)
        local, committed, newest = (self.stale_reads(cluster, level) for level in READ_CONCERNS)
        strict = [op for op in cluster.history if not op.client.startswith(READ_CONCERNS[:2])]
        yield Check("`local` reads can be stale", local > 0, detail)
        yield Check("`majority` reads can be stale too", committed > 0, detail)
        yield Check("`linearizable` reads are never stale", newest == 0, detail)
        yield linearizable(History(strict), "the history of `linearizable` reads is linearizable")

    def stale_reads(self, cluster: BaseCluster, level: str) -> int:
        """Count the stale reads with this read concern.

        A read is stale if it began after the write but didn't see the write.
        """
        return sum(
            op.value == "old" and op.invoked_ms > self.written_ms
            for op in cluster.history.ok()
            if op.client.startswith(level)
        )


def read_workload(level: str) -> Callable[[int], GetWith]:
    """Return a workload that reads `x` with the given read concern."""
    return lambda _: GetWith("x", level)


class MongodbPriorities(RealServerExperiment):
    """Measure the effect of member priorities when one member is repeatedly isolated.

    In the first half, all members have equal priority. In the second half, the isolated member has
    the highest priority.
    """

    name = "mongodb-priorities"
    outages: int = 2
    pause_ms = 300
    """If the gap between two writes is longer than this, it counts as downtime."""

    def servers(self, **options: Any) -> MongodbCluster:
        return MongodbCluster(3, election_timeout_ms=TIMEOUT_MS, **options)

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        assert isinstance(cluster, MongodbCluster)
        orders = counting_writes("order", keys=ORDERS)
        flaky = cluster.run_until_leader()
        cluster.add_client(Caller("shop", workload=orders, every_ms=20, give_up_ms=1000))
        cluster.run(500)
        self.halves: dict[str, tuple[float, float]] = {}

        def comes_back() -> None:
            cluster.run_until(lambda: cluster.leader() == flaky, what=f"{flaky} to become primary")
            cluster.run(500)

        for half in ("equal priorities", "higher priority"):
            if half == "higher priority":
                cluster.reconfigure(flaky, priority=2)
                comes_back()
            begin_ms = cluster.now_ms
            for _ in range(self.outages):
                cluster.isolate(flaky)
                cluster.run(1.5 * TIMEOUT_MS)
                cluster.heal()
                if half == "higher priority":
                    comes_back()
                else:
                    cluster.run(2.5 * TIMEOUT_MS)
            self.halves[half] = (begin_ms, cluster.now_ms)
            context.say(f"elections with {half}: {self.elected(cluster, half)}")
        metrics = {
            **{f"elections ({half})": self.elected(cluster, half) for half in self.halves},
            **{f"downtime in s ({half})": self.downtime_s(cluster, half) for half in self.halves},
        }
        yield metrics
        detail = summary(metrics)
        equal, preferred = (self.elected(cluster, half) for half in self.halves)
        holds = preferred >= 2 * self.outages > equal
        yield Check("each outage of the high-priority member causes two elections", holds, detail)

    def elected(self, cluster: BaseCluster, half: str) -> int:
        """Count the primaries that were elected in one half of the experiment."""
        begin_ms, end_ms = self.halves[half]
        seen = [event for event in cluster.trace.of("state") if event.data["role"] == "primary"]
        terms = {event.data["epoch"] for event in seen if begin_ms < event.at_ms < end_ms}
        return len(terms - {event.data["epoch"] for event in seen if event.at_ms <= begin_ms})

    def downtime_s(self, cluster: BaseCluster, half: str) -> float:
        """Return the number of seconds without successful writes in one half of the experiment."""
        begin_ms, end_ms = self.halves[half]
        written = [op.returned_ms or 0.0 for op in cluster.history.ok()]
        moments = [begin_ms, *(ms for ms in written if begin_ms < ms < end_ms), end_ms]
        pauses = [after - before for before, after in pairwise(moments)]
        return round(sum(pause for pause in pauses if pause > self.pause_ms) / 1000, 1)

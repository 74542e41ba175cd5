"""Real Cassandra: stale reads, clock skew, hints, tombstones and lightweight transactions."""

from abc import abstractmethod
from collections.abc import Mapping
from functools import partial
from typing import Any, cast

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.errors import OperationFailed, OperationUnknown
from clusterlab.core.history import History
from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import CompareAndSet
from clusterlab.experiments.base import Check, Results, RunContext
from clusterlab.experiments.client_requests import linearizable
from clusterlab.experiments.real.base import RealServerExperiment
from clusterlab.experiments.summary import summary
from clusterlab.real.cassandra import CassandraCluster, GetAt, PutAt
from clusterlab.real.cassandra.client import TABLE

REJECTED, TIMED_OUT = "rejected", "timed out"
LIMIT_MS = 10_000
"""Longer than Cassandra's own timeouts, so that the client gets the coordinator's reply."""


def step(cluster: BaseCluster, client: NodeId, operation: Message) -> Any:
    """Run an operation, and pause so that the trace shows its effect before the next one."""
    result = cluster.invoke(client, operation, LIMIT_MS)
    cluster.run(300)
    return result


def attempt(cluster: BaseCluster, client: NodeId, operation: Message) -> Any:
    """Return an operation's result, or `REJECTED` or `TIMED_OUT`."""
    try:
        return step(cluster, client, operation)
    except OperationFailed:
        return REJECTED
    except OperationUnknown:
        return TIMED_OUT


def partition_n3(cluster: CassandraCluster) -> None:
    """Partition n3 and Bob from the others, and wait until both sides have noticed."""
    cluster.partition(["ann", "n1", "n2"], ["n3", "bob"])
    cluster.run_until_detected(["n1", "n2"], ["n3"])


class CassandraExperiment(RealServerExperiment):
    """An experiment on three nodes. Ann's coordinator is n1, and Bob's is n3."""

    settings: Mapping[str, Any] = {}
    """Extra entries for cassandra.yaml."""

    def servers(self, **options: Any) -> CassandraCluster:
        return CassandraCluster(3, settings=self.settings, **options)

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        nodes = cast("CassandraCluster", cluster)
        nodes.start_client("ann", at="n1")
        nodes.start_client("bob", at="n3")
        for client in nodes.clients:  # a node's first request is slow, because it loads classes
            nodes.run_until(partial(_is_served, nodes, client), what="a first request")
        yield from self.play(nodes, context)

    @abstractmethod
    def play(self, cluster: CassandraCluster, context: RunContext) -> Results:
        """Run the scenario, and yield its metrics and checks."""


def _is_served(cluster: BaseCluster, client: NodeId) -> bool:
    return attempt(cluster, client, GetAt("x", "ALL")) is None


class CassandraStaleReads(CassandraExperiment):
    """Read at ONE and at QUORUM through a replica that missed a write."""

    name = "cassandra-stale-reads"

    def play(self, cluster: CassandraCluster, context: RunContext) -> Results:
        step(cluster, "ann", PutAt("x", "old", "ALL"))
        partition_n3(cluster)
        step(cluster, "ann", PutAt("x", "new", "QUORUM"))
        context.say("n3 is partitioned, and Ann has written x=new at QUORUM")
        alone = [attempt(cluster, "bob", GetAt("x", level)) for level in ("ONE", "QUORUM")]
        # n1 holds the hint for n3, so the hint can't be delivered.
        cluster.partition(["ann", "n1"], ["n2", "n3", "bob"])
        cluster.run_until_detected(["n1"], ["n2", "n3"])
        context.say("n3 can reach n2 again, but not n1")
        joined = [attempt(cluster, "bob", GetAt("x", level)) for level in ("ONE", "QUORUM")]
        metrics = {
            "ONE, n3 alone": alone[0],
            "QUORUM, n3 alone": alone[1],
            "ONE, with n2": joined[0],
            "QUORUM, with n2": joined[1],
        }
        yield metrics
        detail = summary(metrics)
        yield Check("reads at ONE are stale", alone[0] == joined[0] == "old", detail)
        unavailable = alone[1] in (REJECTED, TIMED_OUT)
        yield Check("reads at QUORUM fail without a majority", unavailable, detail)
        yield Check("with a majority, they return the new value", joined[1] == "new", detail)


class CassandraLostWrite(CassandraExperiment):
    """Write through a coordinator whose clock is ahead, and then through another coordinator."""

    name = "cassandra-lost-write"
    skew_ms = 1500

    def play(self, cluster: CassandraCluster, context: RunContext) -> Results:
        cluster.skew("n1", self.skew_ms)
        step(cluster, "ann", PutAt("x", "first", "ALL"))
        step(cluster, "bob", PutAt("x", "second", "ALL"))
        context.say(f"n1's clock is {self.skew_ms} ms ahead; all replicas acknowledged both writes")
        at_once = step(cluster, "bob", GetAt("x", "ALL"))
        cluster.run(self.skew_ms)
        step(cluster, "bob", PutAt("x", "second", "ALL"))
        context.say("Bob writes again, after n3's clock has passed the timestamp of Ann's write")
        later = step(cluster, "bob", GetAt("x", "ALL"))
        metrics = {"read after Bob's write": at_once, "read after Bob's retry": later}
        yield metrics
        detail = summary(metrics)
        yield Check("the later write is acknowledged and lost", at_once == "first", detail)
        yield Check("the same write succeeds once the skew has elapsed", later == "second", detail)
        yield linearizable(cluster, "the history is not linearizable", expected=False)


class CassandraHandoff(CassandraExperiment):
    """Let n3 miss one write within the hint window, and another after the window."""

    name = "cassandra-handoff"
    window_s = 5
    """How long hints are stored for a node that is down. Cassandra's default is three hours."""
    settings = {"max_hint_window": f"{window_s}s"}

    def play(self, cluster: CassandraCluster, context: RunContext) -> Results:
        for key in "ab":
            step(cluster, "ann", PutAt(key, "old", "ALL"))
        partition_n3(cluster)
        step(cluster, "ann", PutAt("a", "new", "QUORUM"))
        cluster.run(1000 * (self.window_s + 3))
        step(cluster, "ann", PutAt("b", "new", "QUORUM"))
        context.say(
            f"n3 missed a write to a within the {self.window_s} s window, and to b after it"
        )
        cluster.heal()
        cluster.run_until_detected()
        cluster.run_until(lambda: cluster.stored("n3", "a") == "new", what="the hint to arrive")
        context.say("the partition has healed, and n1 has delivered its hint")
        cluster.run(1000)
        found = {"after the handoff": cluster.stored("n3", "b")}
        for level in ("ONE", "QUORUM"):
            step(cluster, "bob", GetAt("b", level))
            found[f"after a read at {level}"] = cluster.stored("n3", "b")
        metrics = {f"b on n3 {when}": value for when, value in found.items()}
        yield metrics
        detail = summary(metrics)
        handoff, one, quorum = found.values()
        yield Check("no hint delivers the write made after the window", handoff == "old", detail)
        yield Check("a read at ONE repairs nothing", one == "old", detail)
        yield Check("a read at QUORUM repairs the stale replica", quorum == "new", detail)


class CassandraZombie(CassandraExperiment):
    """Delete two rows while n3 is partitioned. Only one tombstone outlasts the partition."""

    name = "cassandra-zombie"
    grace_s = 20
    """How long tombstones are kept (`gc_grace_seconds`). Cassandra's default is ten days."""
    settings = {"hinted_handoff_enabled": False}  # as in an outage that outlasts the hint window

    def play(self, cluster: CassandraCluster, context: RunContext) -> Results:
        cluster.ask("n1", f"ALTER TABLE {TABLE} WITH gc_grace_seconds = {self.grace_s}")
        for key in "ab":
            step(cluster, "ann", PutAt(key, "old", "ALL"))
        partition_n3(cluster)
        step(cluster, "ann", PutAt("a", None, "QUORUM"))
        deleted = step(cluster, "ann", GetAt("a", "QUORUM"))
        context.say(f"n3 is partitioned; Ann deletes a, and its tombstone lasts {self.grace_s} s")
        cluster.run(1000 * (self.grace_s + 2))
        for node in ("n1", "n2"):  # Cassandra would do this in the background, sooner or later
            cluster.compact(node)
        step(cluster, "ann", PutAt("b", None, "QUORUM"))
        context.say("compaction has removed that tombstone; Ann deletes b, and the partition heals")
        cluster.heal()
        cluster.run_until_detected()
        found = {key: step(cluster, "ann", GetAt(key, "ALL")) for key in "ab"}
        metrics = {
            "a (tombstone expired)": found["a"] or "deleted",
            "b (tombstone kept)": found["b"] or "deleted",
        }
        yield metrics
        detail = summary(metrics)
        is_back = deleted is None and found["a"] == "old" == cluster.stored("n1", "a")
        yield Check("the row whose tombstone expired comes back", is_back, detail)
        stays = found["b"] is None and cluster.stored("n3", "b") is None
        yield Check("the row with a tombstone stays deleted", stays, detail)


class CassandraLwt(CassandraExperiment):
    """Let clients on both sides of a partition claim a name, with and without Paxos."""

    name = "cassandra-lwt"

    def play(self, cluster: CassandraCluster, context: RunContext) -> Results:
        partition_n3(cluster)
        context.say("n3 and Bob are partitioned; Ann and Bob each try to claim the same username")
        plain = []
        for client in ("ann", "bob"):
            if step(cluster, client, GetAt("plain", "ONE")) is None:
                step(cluster, client, PutAt("plain", client, "ONE"))
                plain.append(client)
        began_ms = cluster.now_ms
        ann, bob = (_claim(cluster, client) for client in ("ann", "bob"))
        cluster.heal()
        cluster.run_until_detected()
        context.say("the partition heals, and Bob retries his lightweight transaction")
        retry = _claim(cluster, "bob")
        owner = step(cluster, "bob", GetAt("lwt", "SERIAL"))
        metrics = {
            "winners with read, then write": " and ".join(plain),
            "Ann's LWT": ann,
            "Bob's LWT": bob,
            "Bob's retry": retry,
        }
        yield metrics
        detail = summary(metrics)
        yield Check("with a read and a write at ONE, both get the name", len(plain) == 2, detail)
        yield Check("an LWT fails on the minority side", bob in (REJECTED, TIMED_OUT), detail)
        one_winner = (ann, retry, owner) == ("applied", "not applied", "ann")
        yield Check("with LWTs, only one client gets the name", one_winner, detail)
        through_paxos = History([op for op in cluster.history if op.invoked_ms >= began_ms])
        yield linearizable(through_paxos, "the history of LWTs is linearizable")


def _claim(cluster: BaseCluster, client: NodeId) -> str:
    result = attempt(cluster, client, CompareAndSet("lwt", None, client))
    return {True: "applied", False: "not applied"}.get(result, str(result))

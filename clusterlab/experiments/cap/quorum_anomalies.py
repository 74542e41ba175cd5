"""Two ways in which a quorum store can violate linearizability even though R + W > N."""

from clusterlab.check.invariants.clients import LINEARIZABLE
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.network import Network
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Get, KeyValue, Put
from clusterlab.experiments.base import Check, Comparison, Experiment, Results, RunContext
from clusterlab.experiments.cap import models as quorum_models
from clusterlab.experiments.client_requests import linearizable
from clusterlab.histories.linearizability import check_linearizability
from clusterlab.protocols.client import Client
from clusterlab.protocols.dynamo import QuorumStore
from clusterlab.protocols.dynamo.versions import Order

SLOW_MS = 1500
KEY = "seat"
"""The key under test. Its replicas are n1, n2 and n3."""


def add_pinned_client(cluster: BaseCluster, name: NodeId, server: NodeId) -> None:
    """Add a client that uses one server. It never retries, so that each read is one attempt."""
    cluster.add_client(Client(name, servers=(server,), retry_ms=60_000, give_up_ms=30_000))


class ReadInversionRun(Experiment):
    """Two reads overlap a slow write, and the later read may return the older value."""

    network = Network(delay_ms=(1, 3))

    def __init__(self, name: str, *, write_back: bool) -> None:
        self.name, self.write_back = name, write_back
        self.group = QuorumStore.group(
            6, n=3, write_back=write_back, read_repair=False, abandon_ms=9_000
        )

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        for name, server in (("writer", "n4"), ("alice", "n5"), ("bob", "n6")):
            add_pinned_client(cluster, name, server)
        cluster.invoke("writer", Put(KEY, "old"))
        cluster.run(100)
        for src, dst in (("n4", "n2"), ("n4", "n3"), ("n5", "n3"), ("n6", "n1")):
            cluster.link(src, dst, delay_ms=(SLOW_MS, SLOW_MS))
        write = (Put(KEY, "new"),)
        client = Client("late", servers=("n4",), workload=write, operations=1, retry_ms=60_000)
        cluster.add_client(client)
        cluster.run_until(
            lambda: cluster.state("n1")["versions"][KEY][0].value == "new",
            what="the new value to reach n1",
        )
        context.say("the new value has reached n1, and is still in flight to n2 and n3")
        first = cluster.invoke("alice", Get(KEY))
        context.say(f"Alice reads {first!r}")
        second = cluster.invoke("bob", Get(KEY))
        context.say(f"then Bob reads {second!r}")
        cluster.run(2 * SLOW_MS)
        detail = f"Alice read {first!r}, then Bob read {second!r}"
        if self.write_back:
            yield Check("the first read writes the new value back", second == "new", detail)
            yield linearizable(cluster, "linearizable")
            return
        yield Check(
            "the later read returns the older value", (first, second) == ("new", "old"), detail
        )
        yield linearizable(cluster, "not linearizable", expected=False)


class QuorumNotLinearizable(Comparison):
    """Compare reads that overlap a write, with and without write-back."""

    name = "quorum-not-linearizable"
    models = (
        quorum_models.two_reads(quorum_models.NeverWritesBack, LINEARIZABLE),
        quorum_models.two_reads(quorum_models.WritesAll),
    )
    compared = (
        ReadInversionRun("without write-back", write_back=False),
        ReadInversionRun("with write-back", write_back=True),
    )


class SkewedWritesRun(Experiment):
    """Two sequential writes go through two servers whose clocks differ."""

    network = Network(delay_ms=(1, 5))

    def __init__(self, name: str, order: Order) -> None:
        self.name, self.order = name, order
        self.group = QuorumStore.group(3, order=order)

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        add_pinned_client(cluster, "fast", "n1")
        add_pinned_client(cluster, "slow", "n2")
        cluster.run(50)
        cluster.skew("n1", offset_ms=10_000)
        context.say("n1's clock is set ten seconds forward")
        cluster.invoke("fast", Put("x", "first"))
        cluster.run(200)
        cluster.invoke("slow", Put("x", "second"))
        cluster.run(200)
        read = cluster.invoke("slow", Get("x"))
        context.say(
            f"the writes 'first' and 'second' are acknowledged in that order; x is {read!r}"
        )
        verdict = check_linearizability(cluster.history, KeyValue())
        if self.order == "counter":
            yield Check("the later write survives", read == "second", verdict.explain())
            return
        lost = read == "first" and verdict.violation is not None
        yield Check("an acknowledged write is lost", lost, verdict.explain())


class ClockSkewLww(Comparison):
    """Compare wall-clock timestamps with logical counters in a last-write-wins store."""

    name = "clock-skew-lww"
    models = (
        quorum_models.two_writes(quorum_models.ByTheClock, LINEARIZABLE),
        quorum_models.two_writes(quorum_models.WritesAll),
    )
    compared = (
        SkewedWritesRun("wall-clock timestamps", "clock"),
        SkewedWritesRun("logical counters", "counter"),
    )

"""Run the `cap-comparison` workload and partition on production systems.

etcd, Redis Cluster (Valkey) and MongoDB run as real servers if the engine can start processes.
Otherwise their rows come from recordings. Cassandra is simulated with the small model in
`protocols.systems`. clusterlab's own stores are simulated too. `MODELS` contains a simulated
MongoDB, which the tests compare with real MongoDB.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.tables import Metric, Metrics
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node, NodeId
from clusterlab.experiments.base import Check, Comparison, Experiment, Outcome, Say
from clusterlab.experiments.cap.partition_run import (
    KEYS,
    STORES,
    PartitionRun,
    PhaseDurations,
    StoreSetup,
)
from clusterlab.experiments.real.recorded import run_or_load_recording
from clusterlab.protocols.systems.cassandra import CassandraNode
from clusterlab.protocols.systems.mongodb import ReplicaSetMember
from clusterlab.real import EtcdCluster, MongodbCluster, ValkeyCluster

SERVED = "minority available (% of partition)"
UNSEEN = "no stale read seen"
ELECTION_MS = 1500
"""The failure timeout for Redis and MongoDB. Their defaults are 15 s and 10 s."""


class SystemRun(PartitionRun):
    """Partition a store, and measure how long the minority side stays available."""

    kind: str = "model"

    def execute(self, engine: str, seed: int, say: Say, **options: Any) -> Outcome:
        return super().execute("sim", seed, say, **options)

    def minority_side(self, cluster: BaseCluster) -> list[NodeId]:
        """Choose the minority as `PartitionRun` does, and remove the delay on loopback messages."""
        for name in cluster.servers:
            cluster.link(name, name, delay_ms=(0, 0))
        return super().minority_side(cluster)

    def figures(self, cluster: BaseCluster) -> Metrics:
        m = self.measures
        return {
            "type": self.kind,
            "write latency (ms)": m.write_ms,
            "read latency (ms)": m.read_ms,
            SERVED: self.served(cluster),
            "linearizable": self.is_linearizable(m.linearizable),
            "lost updates": m.lost,
        }

    def is_linearizable(self, seen: bool | None) -> Metric:
        """Return `seen`, except that a true result for a real system becomes `UNSEEN`.

        A single run can't prove that a system is linearizable.
        """
        return UNSEEN if seen and self.kind != "clusterlab" else seen

    def served(self, cluster: BaseCluster) -> int:
        """Return the percentage of the partition during which the minority side was available."""
        begin_ms = self.cut_ms + self.measures.write_ms  # in-flight requests may still succeed
        ended = [
            op.returned_ms or 0.0
            for op in cluster.history.ok()
            if op.client == "c1" and begin_ms < op.invoked_ms < self.stop_ms
        ]
        served_ms = max(ended, default=self.cut_ms) - self.cut_ms
        return round(100 * min(1.0, served_ms / self.store.pace.cut_ms))

    def checks(self, cluster: BaseCluster) -> Iterable[Check]:
        served, lost = self.served(cluster), self.measures.lost
        consistent = self.store.consistent
        detail = f"available for {served}% of the partition, {lost} updates lost"
        if consistent is None:
            yield Check("no acknowledged write is lost", lost == 0, detail)
            return
        if consistent:
            yield Check(
                "the minority is unavailable, and no updates are lost", served < 5 > lost, detail
            )
            return
        yield Check("the minority stays available", served > 15, detail)


class ModelRun(SystemRun):
    """One of clusterlab's own stores from lab 12."""

    kind = "clusterlab"


class RealSystemRun(SystemRun):
    """Real servers, with the same network delay as the simulated stores (2 to 8 ms)."""

    kind = "real"

    def execute(self, engine: str, seed: int, say: Say, **options: Any) -> Outcome:
        """Run on real servers. If the servers can't be started, use a recording."""

        def run_real() -> Outcome:
            return Experiment.execute(self, "real", seed, say, **options)

        return run_or_load_recording(self.recording, run_real, say, engine)

    @property
    def recording(self) -> str:
        """The recording's file name, without its extension."""
        return f"{self.name.replace(' ', '-').replace(':', '')}-comparison"


class EtcdRun(RealSystemRun):
    """A real three-member etcd cluster whose leader is partitioned."""

    def start(self, engine: str, seed: int, **options: Any) -> BaseCluster:
        return EtcdCluster(3, network=self.network, **options)

    def minority_side(self, cluster: BaseCluster) -> list[NodeId]:
        return [cluster.run_until_leader()]


class RedisRun(RealSystemRun):
    """Three masters with one replica each. The master that owns all the keys is partitioned."""

    readers: tuple[NodeId, NodeId] = ("v1", "v2")  # r1 and r2 are replicas

    def start(self, engine: str, seed: int, **options: Any) -> BaseCluster:
        return ValkeyCluster(3, node_timeout_ms=ELECTION_MS, network=self.network, **options)

    def minority_side(self, cluster: BaseCluster) -> list[NodeId]:
        """Return the first master as the minority side, and route all keys to that master.

        The keys are routed with a hash tag, which is a key prefix in braces.
        """
        assert isinstance(cluster, ValkeyCluster)
        master = cluster.masters[0]
        tag = cluster.key_of(master)
        self.keys = tuple(f"{{{tag}}}{key}" for key in KEYS)
        return [master]


class MongodbRun(RealSystemRun):
    """A real three-member MongoDB replica set whose primary is partitioned."""

    def __init__(
        self, store: StoreSetup, w: int | str | None = None, read_concern: str | None = None
    ) -> None:
        super().__init__(store)
        self.concerns: dict[str, Any] = {"w": w, "read_concern": read_concern}

    def start(self, engine: str, seed: int, **options: Any) -> BaseCluster:
        return MongodbCluster(
            3, election_timeout_ms=ELECTION_MS, network=self.network, **self.concerns, **options
        )

    def minority_side(self, cluster: BaseCluster) -> list[NodeId]:
        return [cluster.run_until_leader()]


SERVERS = PhaseDurations(cut_ms=4000, healed_ms=1500, timeout_ms=400)
MEMBERS = PhaseDurations(whole_ms=2500, cut_ms=4000, healed_ms=1500, timeout_ms=400)
"""A slower pace, because MongoDB clients need extra time to connect to every member."""
NODES = PhaseDurations(4000, 8000, 40_000, timeout_ms=1000, every_ms=(50, 150))
"""A slower pace, because Cassandra delivers hints only every 10 s."""


def _set(**options: Any) -> Callable[[], Sequence[Node]]:
    pace = {"election_timeout_ms": (ELECTION_MS, ELECTION_MS * 1.15), "heartbeat_ms": 300}
    return lambda: ReplicaSetMember.group(3, **pace, **options)


def _table(level: str) -> Callable[[], Sequence[Node]]:
    return lambda: CassandraNode.group(3, write=level, read=level)


def _nothing() -> Sequence[Node]:
    return ()


_CONCERNS: dict[str, dict[str, Any]] = {
    "mongodb majority": {"w": "majority"},
    "mongodb linearizable": {"w": "majority", "read_concern": "linearizable"},
    "mongodb w:1": {"w": 1},
}
MODELS: dict[str, SystemRun] = {
    name: SystemRun(StoreSetup(name, chose, _set(**_CONCERNS[name]), True, consistent, SERVERS))
    for name, chose, consistent in (
        ("mongodb majority", "waits for a majority.", None),
        ("mongodb linearizable", "contacts a majority for reads too.", True),
        ("mongodb w:1", "responds without waiting for replicas, until it steps down.", False),
    )
}
"""Models of real systems. Each must show the same trade-offs as the real system."""

SYSTEMS: dict[str, SystemRun] = {
    **{store.name: ModelRun(store) for store in STORES if store.name in ("raft", "sloppy", "crdt")},
    **{
        name: MongodbRun(replace(model.store, nodes=_nothing, pace=MEMBERS), **_CONCERNS[name])
        for name, model in MODELS.items()
    },
    "cassandra QUORUM": SystemRun(
        StoreSetup(
            "cassandra QUORUM", "waits for a majority.", _table("QUORUM"), False, True, NODES
        )
    ),
    "cassandra ONE": SystemRun(
        StoreSetup(
            "cassandra ONE",
            "responds without waiting for replicas.",
            _table("ONE"),
            False,
            False,
            NODES,
        )
    ),
    "etcd": EtcdRun(StoreSetup("etcd", "waits for a majority.", _nothing, False, True, SERVERS)),
    "redis": RedisRun(
        StoreSetup(
            "redis",
            "responds without waiting for replicas, until the node timeout.",
            _nothing,
            False,
            False,
            SERVERS,
        )
    ),
}


class SystemsComparison(Comparison):
    """Compare real systems and models under the same partition."""

    name = "systems-comparison"

    def __init__(self, systems: Iterable[str] = tuple(SYSTEMS)) -> None:
        """Choose the systems to compare, by their keys in `SYSTEMS`."""
        for name in systems:
            check_name(name, SYSTEMS, "system")
        self.systems = tuple(systems)

    def parts(self) -> Sequence[Experiment]:
        return [SYSTEMS[name] for name in self.systems]

"""Run one store through a partition, and measure each side's availability and the data lost."""

import statistics
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.tables import Metrics
from clusterlab.core.history import Operation
from clusterlab.core.message import Message
from clusterlab.core.network import Network
from clusterlab.core.node import Node, NodeId
from clusterlab.core.result import ok_or_unknown
from clusterlab.core.spec import Get, KeyValue, Put
from clusterlab.experiments.base import Check, Experiment, RunContext
from clusterlab.experiments.client_requests import UNANSWERED, ask
from clusterlab.histories.linearizability import check_linearizability
from clusterlab.histories.staleness import check_staleness
from clusterlab.protocols.asynchronous import AsynchronousPair
from clusterlab.protocols.client import Client, Workload, scramble
from clusterlab.protocols.convergent import ConvergentStore
from clusterlab.protocols.dynamo import AtomicStore, QuorumStore, Siblings
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.raft.production import LeasedRaft

KEYS = ("x", "y", "z")


class PhaseDurations(NamedTuple):
    """The duration of each phase of the run. Stores differ in how fast they detect failures."""

    whole_ms: float = 800
    cut_ms: float = 1500
    healed_ms: float = 1000
    lease_ms: float = 300
    """How long into the partition a leader with a lease may still correctly serve reads."""
    timeout_ms: int = 400
    """How long a client waits before it considers the store unavailable."""
    every_ms: tuple[int, int] = (10, 30)
    """The minimum and maximum pause before each operation."""


DEFAULT_DURATIONS = PhaseDurations()


@dataclass(frozen=True)
class StoreSetup:
    """A store under test: its servers, how clients find a server, and its CAP trade-off."""

    name: str
    chose: str
    nodes: Callable[[], Sequence[Node]]
    leads: bool
    """Whether clients look for a leader. If not, each client uses its nearest server."""
    consistent: bool | None
    """True if the store stays consistent in a partition, and False if it stays available.

    None means that the choice is unknown, so neither property is checked.
    """
    pace: PhaseDurations = DEFAULT_DURATIONS


STORES: tuple[StoreSetup, ...] = (
    StoreSetup(
        "raft",
        "is unavailable on the minority side, and every operation needs a round trip to a "
        "majority.",
        lambda: Raft.group(5),
        leads=True,
        consistent=True,
    ),
    StoreSetup(
        "lease",
        "is unavailable on the minority side, and relies on clocks to read without a round trip.",
        lambda: LeasedRaft.group(5),
        leads=True,
        consistent=True,
    ),
    StoreSetup(
        "quorum",
        "is unavailable on the minority side. It has no leader, so an operation needs two round "
        "trips instead of one.",
        lambda: AtomicStore.group(5, n=5, r=3, w=3),
        leads=False,
        consistent=True,
    ),
    StoreSetup(
        "sloppy",
        "is available on both sides. When writes conflict, only the write with the latest "
        "timestamp is kept.",
        lambda: QuorumStore.group(5, n=3, r=2, w=2, order="clock", sloppy=True),
        leads=False,
        consistent=False,
    ),
    StoreSetup(
        "async",
        "is available on both sides, acknowledges writes before replicating them, and discards "
        "one side's log when the partition heals.",
        AsynchronousPair.pair,
        leads=True,
        consistent=False,
    ),
    StoreSetup(
        "crdt",
        "is available on both sides, keeps both sides' writes, and leaves conflicts for you to "
        "resolve.",
        lambda: ConvergentStore.group(5),
        leads=False,
        consistent=False,
    ),
)


@dataclass(frozen=True)
class StoreMetrics:
    """The results for one store, all measured from the client history."""

    store: str
    chose: str
    read_ms: float
    """The median read latency before the partition."""
    write_ms: float
    minority: float
    """The fraction of the minority client's operations that succeeded during the partition."""
    majority: float
    linearizable: bool | None
    stale_reads: int
    divergent: tuple[str, ...]
    """The keys for which reads on the two sides returned different values."""
    lost: int
    """The number of updates made during the partition that were missing after it healed."""
    siblings: int
    """The number of keys left with concurrent values (siblings) for the reader to merge."""

    def figures(self) -> Metrics:
        return {
            "minority availability (%)": 100 * self.minority,
            "majority availability (%)": 100 * self.majority,
            "read (ms)": self.read_ms,
            "write (ms)": self.write_ms,
            "linearizable": self.linearizable,
            "stale reads": self.stale_reads,
            "divergent keys": len(self.divergent),
            "lost updates": self.lost,
            "keys with siblings": self.siblings,
        }


@dataclass(frozen=True)
class _GetsAndPuts:
    client: NodeId
    seed: int
    keys: tuple[str, ...]

    def __call__(self, serial: int) -> Message:
        draw = scramble(scramble(self.seed) + serial)
        key = self.keys[draw % len(self.keys)]
        return Get(key) if draw // 10 % 2 else Put(key, f"{self.client}:{serial}")


class PartitionRun(Experiment):
    """Run one store with a client on each side of a partition, and measure both clients."""

    network = Network(delay_ms=(2, 8))
    readers: tuple[NodeId, NodeId] = ("r1", "r2")
    """The two clients, one on each side, that read every key so that the sides can be compared."""
    measures: StoreMetrics = None  # type: ignore[assignment]  # None until it has run

    def __init__(self, store: StoreSetup) -> None:
        self.store = store
        self.name = store.name
        self.keys: tuple[str, ...] = KEYS
        self.group = store.nodes()

    def script(self, cluster: BaseCluster, context: RunContext) -> None:
        pace = self.store.pace
        minority = self.minority_side(cluster)
        first_reader, second_reader = self.readers
        majority = [node for node in cluster.servers if node not in minority]
        for number, side in enumerate((minority, majority), 1):
            work = _GetsAndPuts(f"c{number}", number, self.keys)
            cluster.add_client(self.client(cluster, f"c{number}", side, work))
            cluster.add_client(self.client(cluster, self.readers[number - 1], side, None))
        self.begin_ms = cluster.now_ms
        cluster.run(pace.whole_ms)
        self.cut_ms = cluster.now_ms
        cluster.partition([*minority, "c1", first_reader], [*majority, "c2", second_reader])
        context.say(f"the network is partitioned: {' '.join(minority)} | {' '.join(majority)}")
        cluster.run(pace.cut_ms)
        for client in ("c1", "c2"):
            cluster.kill(client)
        self.stop_ms = cluster.now_ms
        self.apart = {reader: self._read_all(cluster, reader) for reader in self.readers}
        cluster.heal()
        cluster.run(pace.healed_ms)
        self._read_all(cluster, first_reader)  # may trigger read repair
        cluster.run(pace.healed_ms / 3)
        self.healed = {reader: self._read_all(cluster, reader) for reader in self.readers}
        self.measures = self._measure(cluster.history.operations)
        context.say(describe_metrics(self.measures))

    def minority_side(self, cluster: BaseCluster) -> list[NodeId]:
        """Return the minority side of the partition. If there is a leader, it is on that side."""
        if not self.store.leads:
            return list(cluster.servers[: (len(cluster.servers) - 1) // 2])
        leader = cluster.run_until_leader()
        others = [node for node in cluster.servers if node != leader]
        return [leader, *others[: (len(others) - 1) // 2]]

    def figures(self, cluster: BaseCluster) -> Metrics:
        return self.measures.figures()

    def client(
        self, cluster: BaseCluster, name: NodeId, side: Sequence[NodeId], workload: Workload | None
    ) -> Node:
        """Create a client that tries the servers on one side first."""
        pace = self.store.pace
        if self.store.leads:
            near = (*side, *(node for node in cluster.servers if node not in side))
            retry_ms = 120
        else:
            # Don't retry on another server, because the write would be applied twice.
            near, retry_ms = (side[0],), 10 * pace.timeout_ms
        waits: dict[str, Any] = {"every_ms": pace.every_ms, "give_up_ms": pace.timeout_ms}
        return Client(name, servers=near, workload=workload, retry_ms=retry_ms, **waits)

    def _read_all(self, cluster: BaseCluster, reader: NodeId) -> dict[str, Any]:
        """Read the keys in order and return their values, stopping at the first read that fails."""
        seen = {}
        for key in self.keys:
            answer = ask(cluster, reader, Get(key), 4 * self.store.pace.timeout_ms)
            if answer == UNANSWERED:
                break
            seen[key] = answer
        return seen

    def _measure(self, history: Sequence[Operation]) -> StoreMetrics:
        whole = [op for op in history if op.outcome == "ok" and self._began(op, whole=True)]
        last = self.healed[self.readers[1]]
        first, second = self.apart.values()
        return StoreMetrics(
            store=self.store.name,
            chose=self.store.chose,
            read_ms=_median(op.latency_ms or 0.0 for op in whole if isinstance(op.call, Get)),
            write_ms=_median(op.latency_ms or 0.0 for op in whole if isinstance(op.call, Put)),
            minority=self._share(history, "c1"),
            majority=self._share(history, "c2"),
            linearizable=ok_or_unknown(check_linearizability(history, KeyValue())),
            stale_reads=len(check_staleness(_without_siblings(history)).violations),
            divergent=tuple(
                k for k in self.keys if k in first and k in second and first[k] != second[k]
            ),
            lost=self._lost(history, last),
            siblings=sum(isinstance(value, Siblings) for value in last.values()),
        )

    def _began(self, op: Operation, *, whole: bool) -> bool:
        begin, end = (self.begin_ms, self.cut_ms) if whole else (self.cut_ms, self.stop_ms)
        return op.client in ("c1", "c2") and begin <= op.invoked_ms < end

    def _share(self, history: Iterable[Operation], client: NodeId) -> float:
        # Skip operations that could have been served under an old lease. Also skip operations that
        # may have been in flight when the client was stopped.
        asked = [op for op in history if op.client == client and self._began(op, whole=False)]
        pace = self.store.pace
        begin, end = self.cut_ms + pace.lease_ms, self.stop_ms - pace.timeout_ms
        asked = [op for op in asked if begin < op.invoked_ms < end]
        return sum(op.outcome == "ok" for op in asked) / max(1, len(asked))

    def _lost(self, history: Iterable[Operation], last: dict[str, Any]) -> int:
        """Count the lost updates, considering only each side's latest update to each key."""
        puts = [(op, op.call) for op in history if isinstance(op.call, Put)]
        newest: dict[tuple[NodeId, str], tuple[Operation, Put]] = {}
        for op, put in puts:
            if op.outcome == "ok" and self._began(op, whole=False):
                newest[op.client, put.key] = op, put
        lost = 0
        for (client, key), (update, put) in newest.items():
            left = last.get(key)
            values = left.values if isinstance(left, Siblings) else (left,)
            # An update may legitimately be replaced by a later write from the same client, or from
            # a client that read the update. A write with an unknown outcome may also replace the
            # update, because such a write can take effect at any time.
            successors = [
                later.value
                for op, later in puts
                if (op.client == client and op.invoked_ms >= update.invoked_ms)
                or op.outcome == "info"
            ]
            kept = any(value in successors for value in values)
            lost += not kept and not self._was_seen(history, client, put.value)
        return lost

    def _was_seen(self, history: Iterable[Operation], client: NodeId, value: Any) -> bool:
        side = client[1:]
        return any(
            op.client[1:] != side
            and op.invoked_ms < self.stop_ms
            and isinstance(op.call, Get)
            and op.value == value
            for op in history
        )

    def checks(self, cluster: BaseCluster) -> Iterable[Check]:
        m = self.measures
        first, second = self.healed.values()
        same = first == second and len(first) == len(KEYS)
        yield Check(
            "the majority side is available",
            m.majority > 0.3,
            f"{m.majority:.0%} of requests succeeded",
        )
        yield Check("the replicas converge after the partition heals", same, f"{self.healed}")
        if self.store.consistent:
            yield Check(
                "the minority side is unavailable",
                m.minority == 0,
                f"{m.minority:.0%} of requests succeeded",
            )
            yield Check("linearizable", m.linearizable is True, f"{m.stale_reads} stale reads")
            yield Check("no update is lost", m.lost == 0, f"{m.lost} lost")
            yield Check(
                "no keys diverge",
                not m.divergent,
                f"divergent keys: {', '.join(m.divergent) or 'none'}",
            )
        elif self.store.consistent is False:
            yield Check(
                "the minority side is available",
                m.minority > 0.9,
                f"{m.minority:.0%} of requests succeeded",
            )
            yield Check("not linearizable", m.linearizable is False, f"{m.stale_reads} stale reads")
            yield Check(
                "some keys diverge",
                bool(m.divergent),
                f"divergent keys: {', '.join(m.divergent) or 'none'}",
            )
            yield self._merge_check(m)

    def _merge_check(self, m: StoreMetrics) -> Check:
        if self.store.name == "crdt":
            counts = f"{m.lost} lost, {m.siblings} keys with siblings"
            return Check(
                "no update is lost when the partition heals", m.lost == 0 < m.siblings, counts
            )
        return Check("updates are lost when the partition heals", m.lost > 0, f"{m.lost} lost")


def describe_metrics(m: StoreMetrics) -> str:
    """Summarize the results for one store."""
    consistency = "linearizable" if m.linearizable else f"{m.stale_reads} stale reads"
    return (
        f"{m.store} {m.chose} Reads take {m.read_ms:.0f} ms and writes take {m.write_ms:.0f} ms. "
        f"Availability during the partition: {m.minority:.0%} on the minority side, "
        f"{m.majority:.0%} on the majority side. Result: {consistency}, {len(m.divergent)} "
        f"divergent keys, {m.lost} lost updates."
    )


def _median(values: Iterable[float]) -> float:
    taken = list(values)
    return statistics.median(taken) if taken else 0.0


def _without_siblings(history: Iterable[Operation]) -> list[Operation]:
    return [op for op in history if not isinstance(op.value, Siblings)]

"""Live commits: Raft on Ray, compared with a bare Ray call and with pysyncobj.

The ratio to pysyncobj depends on the machine, because clusterlab is limited by the CPU, whereas
pysyncobj waits for its own timer.
"""

import contextlib
import os
import statistics
import time
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple
from unittest import mock

from clusterlab import Client, Network, counting_writes
from clusterlab.core.node import Node, NodeId
from clusterlab.protocols.raft.snapshots import Snapshots
from tools.bench.bare_ray import round_trips_ms
from tools.bench.machine import BenchPlan, cpu_time_s, version
from tools.bench.results import Section
from tools.bench.syncobj import SyncObjCluster

if TYPE_CHECKING:
    from clusterlab.live import LiveCluster

MANY_CLIENTS = 64
WARM_UP_MS = 500
ROUND_TRIPS_MAX = 10
CATCH_UP_LIMIT_MS = 10_000
TRACE_LIMIT = 10_000_000
"""A fast machine reaches the usual limit within one round, and would then record less."""
COMPACT = {"batch_delay_ms": 0, "snapshot_entries": 2000}
"""Requests that arrive together share a round, and logs are compacted, as those of the peer."""


class Case(NamedTuple):
    """A configuration of our cluster and of the pysyncobj cluster that it is compared with."""

    what: str
    nodes: int
    callers: int
    tuned: bool = False
    """Whether the peer has short periods; as it comes, it waits for the next of long ones."""
    record: bool = True
    """Whether our trace holds every message, or the history alone."""


CASES = (
    Case("five nodes, 1 client", 5, 1),
    Case(f"five nodes, {MANY_CLIENTS} clients", 5, MANY_CLIENTS),
    Case(f"three nodes, {MANY_CLIENTS} clients", 3, MANY_CLIENTS, tuned=True),
    Case(
        f"three nodes, {MANY_CLIENTS} clients, only the history",
        3,
        MANY_CLIENTS,
        tuned=True,
        record=False,
    ),
)


class CommitStats(NamedTuple):
    """The acknowledged writes of one run."""

    latencies_ms: list[float]
    per_s: float
    cpu_s: float
    """User and system time of all nodes, of the clients, and of the process that looks on."""

    @property
    def cpu_us(self) -> float:
        """The CPU time per write, which other load affects less than it affects the rate."""
        return self.cpu_s / len(self.latencies_ms) * 1e6

    @property
    def median_ms(self) -> float:
        """The median latency."""
        return statistics.median(self.latencies_ms)


COLUMNS: tuple[tuple[str, str, Callable[[CommitStats], float]], ...] = (
    ("writes", "1/s", lambda run: run.per_s),
    ("median", "ms", lambda run: run.median_ms),
    ("CPU time", "µs/write", lambda run: run.cpu_us),
)


@contextlib.contextmanager
def live(nodes: Iterable[Node], *, record: bool = True) -> "Iterator[LiveCluster]":
    """A running live cluster at real speed, whose network adds no delays."""
    from clusterlab.live import LiveCluster

    network = Network(delay_ms=(0.0, 0.0))
    with LiveCluster(nodes, network=network, record=record, progress=lambda _: None) as cluster:
        cluster.run_until_leader()
        yield cluster


def add_writers(
    cluster: "LiveCluster", count: int, *, retry_ms: int = 500, every_ms: int = 0
) -> None:
    """Add clients that write without end, each one write at a time."""
    for number in range(1, count + 1):
        name: NodeId = f"c{number}"
        writes = counting_writes(name)
        times = {"retry_ms": retry_ms, "every_ms": every_ms}
        cluster.add_client(Client(name, servers=cluster.servers, workload=writes, **times))


def ours(case: Case, seconds: float) -> CommitStats:
    """Measure the writes of our cluster, by the history in its trace."""
    with (
        mock.patch("clusterlab.live.engine.TRACE_LIMIT", TRACE_LIMIT),
        live(Snapshots.group(case.nodes, **COMPACT), record=case.record) as cluster,
    ):
        add_writers(cluster, case.callers)
        cluster.run(WARM_UP_MS)
        pids = {os.getpid(), *map(cluster.pid, cluster.servers + cluster.clients)}
        begun_ms, begun_s = cluster.now_ms, cpu_time_s(pids)
        cluster.run(seconds * 1000)
        ended_ms, used_s = cluster.now_ms, cpu_time_s(pids) - begun_s
        while not len(cluster.trace) or cluster.trace[-1].at_ms < ended_ms:
            if cluster.now_ms > ended_ms + CATCH_UP_LIMIT_MS:
                raise TimeoutError("the trace did not catch up with the cluster")
            time.sleep(0.005)
        trace, history = cluster.trace, cluster.history
    assert not trace.notes("trace is full"), "the whole trace is what is measured"
    done = [op for op in history.ok() if begun_ms <= (op.returned_ms or 0.0) <= ended_ms]
    latencies = [op.latency_ms for op in done if op.latency_ms is not None]
    return CommitStats(latencies, len(done) / (ended_ms - begun_ms) * 1000, used_s)


def pysyncobj(case: Case, seconds: float) -> CommitStats:
    """Measure the writes of pysyncobj, with the callers in the leader's process."""
    with SyncObjCluster(servers=case.nodes, tuned=case.tuned) as cluster:
        leader = cluster.servers[cluster.wait_until_ready()]
        leader.write(case.callers, WARM_UP_MS / 1000)
        begun_s = cpu_time_s(cluster.pids)
        latencies = leader.write(case.callers, seconds)
        used_s = cpu_time_s(cluster.pids) - begun_s
    return CommitStats(latencies, len(latencies) / seconds, used_s)


def measure(plan: BenchPlan) -> Section:
    """Measure in turns: a bare Ray call, and each case of ours and of the peer."""
    section = Section("Live: Raft on Ray, acknowledged writes")
    if section.skip_if_missing("ray"):
        return section
    from clusterlab.live import connect

    seconds, rounds = (3.0, 1) if plan.quick else (5.0, 3)
    runs: dict[str, Callable[[], Any]] = {"a call": lambda: statistics.median(round_trips_ms(2000))}
    has_peer = not section.skip_if_missing("pysyncobj", label="the peer")
    for case in CASES:
        runs[case.what] = partial(ours, case, seconds)
        if has_peer:
            runs[f"{case.what}, pysyncobj"] = partial(pysyncobj, case, seconds)
    plan.on_progress("live: starting Ray")
    connect()
    found = plan.interleave("live", rounds, runs)
    alone_ms = [run.median_ms for run in found[CASES[0].what]]
    peer = f"Ray {version('ray')} round trip", found["a call"]
    section.add("1 client: one commit", "ms", alone_ms, *peer, f"≤ {ROUND_TRIPS_MAX}x")
    for case in CASES:
        name = "pysyncobj tuned" if case.tuned else "pysyncobj, defaults"
        peer_results = found.get(f"{case.what}, pysyncobj", [])
        for column, unit, value in COLUMNS:
            values = map(value, found[case.what]), name, map(value, peer_results)
            section.add(f"{case.what}: {column}", unit, *values)
    section.notes += [
        f"{rounds} round(s) with new clusters, each with {seconds:.0f} s of closed-loop writes.",
        "We acknowledge a write once a majority has it in SQLite (WAL, synchronous=FULL).",
        "pysyncobj acknowledges it once a majority has it in memory.",
        "Our clients have their own process; pysyncobj's run in the leader's process.",
    ]
    return section

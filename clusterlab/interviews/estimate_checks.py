"""Check the estimates in the design questions against simulations.

Each row repeats a calculation from a model answer. If the real system is too large to simulate, the
row describes the smaller one that is used instead.
"""

from collections.abc import Callable
from random import Random
from statistics import median

from clusterlab.core.delays import Sometimes
from clusterlab.core.display.tables import Table
from clusterlab.core.network import Network
from clusterlab.experiments.detection.detection_run import DetectionRun
from clusterlab.experiments.detection.timeouts import fixed_timeout
from clusterlab.protocols.client import Client, counting_writes
from clusterlab.protocols.computing.checkpoints import Checkpointed
from clusterlab.protocols.load_balancing import Users, scatter_gather
from clusterlab.protocols.load_balancing.ring import clockwise
from clusterlab.protocols.raft import Raft
from clusterlab.sim import Simulation

KEYS = 20_000
SHARDS, SHARDS_PER_QUERY, LATE_MS = 1_000, 150, 500
HOUR_MS = 3_600_000
LOSS, HEARTBEATS_PER_S = 0.1, 6 * 5 * 10


def keys_moved_after_crash(crashed: int = 1) -> float:
    """The percentage of keys that move when `crashed` of ten cache nodes fail."""
    caches = tuple(f"cache{number}" for number in range(10))
    owners = [next(clockwise(caches, 100, key)) for key in range(KEYS)]
    return 100 * sum(owner in caches[:crashed] for owner in owners) / KEYS


def three_data_centers() -> Simulation:
    """Three Raft servers and a client that keeps writing. Every round trip takes 15 ms."""
    store = Simulation(
        Raft.group(3, election_timeout_ms=(300, 600)), network=Network(delay_ms=(7.5, 7.5))
    )
    store.add_client(Client("shop", servers=store.servers, workload=counting_writes("sold")))
    return store


def cross_region_write_latency() -> float:
    """The median latency of a write to a store in three data centers, in milliseconds."""
    store = three_data_centers()
    store.run(10_000)
    return median(
        operation.latency_ms for operation in store.history if operation.latency_ms is not None
    )


def slow_query_share() -> float:
    """The percentage of queries that have to wait for a slow shard."""
    part = Sometimes(5, LATE_MS, 0.001)
    users = Users(
        "users", to=("leader",), requests_per_s=50, timeout_ms=5_000, requests_max=SHARDS_PER_QUERY
    )
    search = Simulation([*scatter_gather(SHARDS, part, slots=20), users], record=False)
    search.run(1000 * SHARDS_PER_QUERY / 50 + 4_000)
    latencies = [operation.latency_ms or 0 for operation in search.history]
    return 100 * sum(ms >= LATE_MS for ms in latencies) / len(latencies)


def training_overhead(mtbf_hours: float = 12) -> float:
    """The percentage of a training job's time that goes to checkpoints and lost work."""
    job = Simulation([Checkpointed("job", every_ms=2 * HOUR_MS, save_ms=HOUR_MS // 6)])
    random, failures = Random(0), 2_000
    for _ in range(failures):
        job.run(random.expovariate(1 / (mtbf_hours * HOUR_MS)))
        job.kill("job")
        job.restart("job")
    goodput: float = job.state("job")["saved_ms"] / job.now_ms
    return 100 * (1 - goodput)


def false_positive_interval() -> float:
    """The mean time between false positives, in seconds, if three lost heartbeats cause one."""
    seconds = 300
    network = Network(delay_ms=(1, 1), loss=LOSS)
    watched = DetectionRun(
        "triples", lambda: fixed_timeout(350)(6), ms=1_000 * seconds, network=network
    )
    watched.run(engine="sim", say=lambda _: None)
    return seconds / len(watched.wrong)


MEASURED: dict[str, tuple[str, float, Callable[[], float]]] = {
    "design-cache": (
        "keys that move when one of ten nodes fails (%)",
        100 / 10,
        keys_moved_after_crash,
    ),
    "design-store": (
        "write latency from another data center (ms)",
        15 + 15,
        cross_region_write_latency,
    ),
    "design-metrics": (
        "time between false alarms, at 300 heartbeats per second and 10% loss (s)",
        1 / (HEARTBEATS_PER_S * LOSS**3),
        false_positive_interval,
    ),
    "design-search": (
        "queries that hit a slow shard, out of 1,000 shards (%)",
        100 - 100 * 0.999**SHARDS,
        slow_query_share,
    ),
    "design-training": (
        "time spent on checkpoints and lost work (%)",
        100 * (10 / 60 / 2 + 2 / 2 / 12),
        training_overhead,
    ),
}
"""For each question: the metric, its estimate, and a function that measures it."""


def estimates() -> Table:
    """Run the simulations, which takes a few seconds, and compare them with the estimates."""
    return Table(
        {
            f"{name}: {metric}": {"estimated": estimate, "measured": measure()}
            for name, (metric, estimate, measure) in MEASURED.items()
        }
    )

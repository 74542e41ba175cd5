"""Crash part of a design in a simulation, and compare the result with the estimate."""

from collections.abc import Callable
from statistics import median
from typing import NamedTuple

from clusterlab.core.display.tables import Metric, Table
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.interviews import estimate_checks
from clusterlab.protocols.load_balancing import Users, behind_balancer
from clusterlab.sim import Simulation

NO_WRITES = "no writes commit"


class CrashTest(NamedTuple):
    """A failure that the candidate can inject into a design."""

    unit: str
    """What the candidate chooses the number of, such as `web servers to crash`."""
    max_count: int
    metric: str
    model: str
    """What is simulated, and how it differs from the design."""
    estimate: Callable[[int], Metric]
    measure: Callable[[int], Metric]


def _requests_served(crashed: int) -> float:
    nodes = behind_balancer(
        "round robin", servers=5, service_ms=25, queue_max=10, balancer={"health_check_ms": 100}
    )
    site = Simulation(nodes, record=False)
    for number in range(1, crashed + 1):
        site.kill(f"n{number}")
    site.run(1_000)  # long enough for the health checks to notice
    site.add_client(Users("users", to=("lb",), requests_per_s=105, requests_max=1_500))
    site.run(20_000)
    return 100 * sum(request.outcome == "ok" for request in site.history) / len(site.history)


def _database_load(percent_of_keys_lost: float) -> float:
    return 2_500 + 50_000 * 0.95 * percent_of_keys_lost / 100


def _write_latency(crashed: int) -> Metric:
    store = estimate_checks.three_data_centers()
    store.run_until_leader()
    store.run(2_000)
    leader = store.leader()
    for server in sorted(store.servers, key=lambda name: name != leader)[:crashed]:
        store.kill(server)
    before = len(store.history)
    store.run(10_000)
    writes = [write for write in list(store.history)[before:] if write.outcome == "ok"]
    return median(write.latency_ms or 0 for write in writes) if writes else NO_WRITES


CRASH_TESTS = {
    "design-web-site": CrashTest(
        "web servers to crash",
        5,
        "Requests served at peak (%)",
        "The simulation runs five servers behind a load balancer, with a tenth of the traffic and "
        "capacity. Measurement starts after the health checks have noticed the crash.",
        lambda crashed: min(100.0, 100 * (5 - crashed) * 400 / 1_050),
        _requests_served,
    ),
    "design-cache": CrashTest(
        "cache nodes to crash",
        10,
        "Database load (QPS)",
        "The test places 20,000 equally popular keys on a hash ring and counts the keys on the "
        "crashed nodes. Reads of those keys go to the database until the cache refills.",
        lambda crashed: _database_load(100 * crashed / 10),
        lambda crashed: _database_load(estimate_checks.keys_moved_after_crash(crashed)),
    ),
    "design-store": CrashTest(
        "data centers to crash",
        3,
        "Median write latency (ms)",
        "The simulation runs one Raft group with a remote client, and crashes the leader's data "
        "center first. The median doesn't show the pause during the election.",
        lambda crashed: 15.0 + 15 if crashed < 2 else NO_WRITES,
        _write_latency,
    ),
    "design-training": CrashTest(
        "crashes per day",
        24,
        "Time lost (%)",
        "The simulated job saves a checkpoint every two hours and restarts instantly. The "
        "estimate assumes that crashes are rare, so it drifts as they become more frequent.",
        lambda per_day: min(100.0, 100 * (10 / 60 / 2 + 2 / 2 / (24 / per_day))),
        lambda per_day: estimate_checks.training_overhead(24 / per_day),
    ),
}
"""The crash test of each design question that has one."""


def crash(name: str, count: int = 1) -> Table:
    """Run a design's crash test, and return the estimate next to the measurement.

    Raises:
        UnknownName: If the question has no crash test.
        ScenarioError: If `count` is out of range.
    """
    check_name(name, CRASH_TESTS, "crash test")
    test = CRASH_TESTS[name]
    if type(count) is not int or not 1 <= count <= test.max_count:
        raise ScenarioError(
            f"The number of {test.unit} must be a whole number from 1 to {test.max_count}, "
            f"not {count!r}."
        )
    return Table(
        {test.metric: {"estimated": test.estimate(count), "measured": test.measure(count)}}
    )

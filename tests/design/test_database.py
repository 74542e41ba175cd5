"""What each kind of replication guarantees, as judged by the history checkers."""

import math
from collections import Counter
from random import Random

import pytest

from clusterlab import Get, OperationFailed, Put, fuzz_model
from clusterlab.design import Append, AppServers, Database, Design, Increment, Spike, Users
from clusterlab.histories import check_linearizability, check_staleness, lost_writes
from clusterlab.protocols.failover import SwitchOver

MODES = ("async", "sync", "raft")


def service(replication, until_ms=2_000, users=None, **options):
    load = {"keys": 10, "writes": 0.5, "spikes": [Spike(until_ms, math.inf, times=0)]}
    database = Database(replicas=3, replication=replication, **options)
    return Design(Users(100, **load | (users or {})), AppServers(2), database)


def run(design, *steps, seed=0):
    """Alternate between running for some ms and calling a function of the cluster."""
    cluster = design.start(engine="sim", seed=seed, record=False)
    for step in steps:
        step(cluster) if callable(step) else cluster.run(step)
    return cluster


def lost(design, cluster):
    assert all(design["db"].primaries(cluster))
    return lost_writes(cluster.history, design["db"].changes(cluster))


@pytest.mark.parametrize("mode", MODES)
def test_without_faults_every_request_succeeds_and_the_replicas_agree(mode):
    design = service(mode, until_ms=500)
    cluster = run(design, 1_000)
    assert len(cluster.history.ok()) == len(cluster.history) > 30
    assert check_linearizability(cluster.history, design.spec).ok
    assert cluster.leader() == "db1a"
    assert cluster.state("db1a")["changes"] == cluster.state("db1c")["changes"] != []


@pytest.mark.parametrize("mode", MODES)
def test_only_asynchronous_replication_loses_writes_in_a_failover(mode):
    design = service(mode)
    cluster = run(design, 500, lambda c: c.kill("db1a"), 1_200, lambda c: c.recover(), 800)
    assert cluster.leader() != "db1a"
    assert any(op.invoked_ms > 1_500 for op in cluster.history.ok())
    missing = lost(design, cluster)
    assert bool(missing) == (mode == "async")
    assert all(500 - design["db"].lag_ms - 5 < op.returned_ms < 505 for op in missing)
    assert check_linearizability(cluster.history, design.spec).ok == (mode != "async")
    # The old primary has discarded the writes that only it had.
    assert cluster.state("db1a")["changes"] == design["db"].changes(cluster)


@pytest.mark.parametrize("mode", ["async", "sync"])
@pytest.mark.parametrize("is_manager_far", [False, True])
def test_a_switchover_under_load_finishes_and_loses_nothing(mode, is_manager_far):
    design = service(
        mode, until_ms=1_000, users={"writes": 0.9}, lag_ms=5 if is_manager_far else 100
    )
    cluster = run(design, 300)
    if is_manager_far:  # writes arrive after the primary has stepped down
        cluster.link("db1a", "db1-manager", delay_ms=(60, 60))
    cluster.invoke("db1-manager", SwitchOver("db1b"))
    cluster.run(300)
    assert cluster.leader() == "db1b"
    cluster.run(800)
    assert not lost(design, cluster)
    assert len(cluster.history.ok()) == len(cluster.history)


@pytest.mark.parametrize("mode", ["sync", "raft"])
def test_only_raft_keeps_a_replaced_primary_from_serving_stale_reads(mode):
    design = Design(
        Users(0, name="left", to="db"),
        Users(0, name="right", attempts=5),
        Database(replicas=3, replication=mode),
    )
    cluster = run(design, lambda c: c.invoke("left", Put("x", "old")))
    cluster.partition(["left", "db1a"], ["right", *cluster.servers[1:]])
    cluster.invoke("right", Put("x", "new"))
    cluster.submit("left", Get("x"))
    cluster.run(100)
    assert check_linearizability(cluster.history, design.spec).ok == (mode == "raft")


@pytest.mark.parametrize("read_from", ["primary", "replicas"])
def test_reads_from_replicas_are_stale_by_up_to_the_lag(read_from):
    history = run(service("async", read_from=read_from, lag_ms=80), 1_000).history
    assert check_staleness(history).ok == (read_from == "primary")
    assert check_staleness(history, ms=90).ok


@pytest.mark.long
@pytest.mark.parametrize("mode", MODES)
def test_losing_two_of_three_replicas_stops_only_raft(mode):
    design = service(mode, until_ms=3_000)
    cluster = run(design, 300, lambda c: c.kill("db1a") and c.kill("db1b"), 2_700)
    assert any(op.invoked_ms > 2_000 for op in cluster.history.ok()) == (mode != "raft")
    assert mode != "sync" or not lost(design, cluster)


def test_a_single_server_recovers_its_data_from_its_disk():
    cluster = Design(Users(0), Database()).start(engine="sim")
    assert [cluster.invoke("users", Increment("n", limit=2)) for _ in range(3)] == [1, 2, None]
    cluster.invoke("users", Append("list", "a"))
    cluster.kill("db1a")
    cluster.restart("db1a")
    assert [cluster.invoke("users", Get(key)) for key in ("n", "list")] == [2, ("a",)]
    with pytest.raises(OperationFailed, match="can't be applied"):
        cluster.invoke("users", Increment("list"))


@pytest.mark.parametrize("has_keys", [False, True])
def test_retries_duplicate_writes_unless_they_carry_idempotency_keys(has_keys):
    users = {"write": Append, "attempts": 3, "timeout_ms": 100, "idempotency_keys": has_keys}
    design = service("raft", until_ms=600, users=users)
    cluster = run(design, 100, lambda c: c.link("app1", "users", loss=0.5), 1_000)
    copies = Counter(change.origin for change in design["db"].changes(cluster))
    assert (max(copies.values()) == 1) == has_keys


def test_raft_has_a_capacity_and_serves_concurrent_requests_of_one_app_server():
    database = Database(replicas=3, replication="raft", service_ms=20, slots=4, queue_max=10)
    design = Design(Users(300, writes=0.5), AppServers(1), database)
    served = [op for op in run(design, 1_500).history.ok() if op.returned_ms > 500]
    assert len(served) == pytest.approx(database.capacity_per_s(), rel=0.05)


@pytest.mark.parametrize("mode", MODES)
def test_a_database_that_spans_regions_is_stable_and_pays_for_the_distance(mode):
    design = Design(
        Users(20, writes=1),
        Database(replicas=3, replication=mode),
        zones=["us", "eu", "asia"],
        region_delay_ms=90,
    )
    cluster = run(design, 3_000)
    assert (cluster.leader(), cluster.status("db1a")["epoch"]) == ("db1a", 1)
    late = [op.latency_ms for op in cluster.history.ok() if op.invoked_ms > 1_000]
    assert min(late) > 180 if mode != "async" else max(late) < 90


def fuzzed(mode):
    users = Users(20, keys=4, writes=0.4, attempts=3, idempotency_keys=True)
    return Design(users, AppServers(2), Database(replicas=3, replication=mode)).model()


@pytest.mark.long
def test_the_fuzzer_passes_raft_and_fails_asynchronous_replication():
    report = fuzz_model(fuzzed("raft"), range(10))
    assert report.ok, str(report)
    report = fuzz_model(fuzzed("async"), range(60), until_violation=True)
    assert report.property == "linearizable"


@pytest.mark.extra(except_for=["1-sync"])
@pytest.mark.long
@pytest.mark.parametrize("mode", ["sync", "raft"])
@pytest.mark.parametrize("seed", range(6))
def test_random_crashes_and_partitions_lose_no_acknowledged_write(mode, seed):
    design = service(mode, until_ms=6_000, users={"keys": 50, "skew": 0})
    cluster, random = run(design, seed=seed), Random(seed)
    while cluster.now_ms < 6_000:
        node = random.choice([*design["db"].node_ids(), cluster.leader() or "db1a"])
        random.choice([cluster.kill, cluster.isolate, cluster.pause])(node)
        cluster.run(random.uniform(0, 900))
        if random.random() < 0.6:
            cluster.recover()
            cluster.run(random.uniform(0, 400))
    cluster.recover()
    cluster.run(3_000)
    assert len(cluster.history.ok()) > 20
    assert not lost(design, cluster)
    assert mode == "sync" or check_linearizability(cluster.history, design.spec).ok

"""Concurrency control, two-phase commit over Raft groups, and sagas."""

import pytest

from clusterlab import Client, Cluster, Get, Network, Txn, explore
from clusterlab.check import sometimes
from clusterlab.check.invariants.clients import isolated
from clusterlab.core.errors import BadValue, OperationFailed, ScenarioError
from clusterlab.core.node import Deliver, Fire, Start, step
from clusterlab.core.result import ok_or_unknown
from clusterlab.experiments.transactions import Database, locked_keys, prepare_transfer
from clusterlab.histories import check_isolation
from clusterlab.protocols.raft.messages import ElectionTimeout
from clusterlab.protocols.transactions import (
    LockingStore,
    OptimisticStore,
    ReadCommittedStore,
    SagaService,
    Shard,
    ShardCoordinator,
    SnapshotStore,
    transaction_workload,
)
from clusterlab.protocols.transactions.sharded import Decision, Prepare
from clusterlab.protocols.two_phase_commit import Book
from tests.protocols import hermitage


def sessions(level):
    db = Database({"x": 10, "y": 20}, level, engine="sim")
    return db, db.begin("a"), db.begin("b")


@pytest.mark.parametrize(("scenario", "level"), hermitage.CASES)
def test_our_store_gives_the_result_that_hermitage_lists_for_postgres(scenario, level):
    hermitage.run(scenario, level, "sim")


@pytest.mark.parametrize("level", ["read committed", "two-phase locking"])
def test_a_deadlock_aborts_one_session(level):
    hermitage.run(hermitage.deadlock, level, "sim")


def test_two_phase_locking_makes_a_reader_wait_for_a_writer():
    db, a, b = sessions("two-phase locking")
    a.write("x", 11)
    assert b.read("x") is None
    a.commit()
    assert "b: read x → waits, then 11" in repr(db)


def test_two_phase_locking_prevents_phantoms():
    _, a, b = sessions("two-phase locking")
    a.select(equals=30)
    b.insert("z", 30)
    assert b.state == "waiting"


@pytest.mark.parametrize(("level", "valid"), [("repeatable read", False), ("serializable", True)])
def test_the_check_finds_write_skew_only_if_both_sessions_commit(level, valid):
    db, a, b = sessions(level)
    a.write("x", a.read("x") + a.read("y"))
    b.write("y", b.read("x") + b.read("y"))
    a.commit()
    b.commit()
    assert ok_or_unknown(db.check()) is valid


def test_the_check_finds_the_cycle_of_a_read_skew():
    db, a, b = sessions("read committed")
    a.read("x")
    b.add(-3, key="x")
    b.add(3, key="y")
    b.commit()
    a.read("y")
    a.commit()
    assert sorted(edge.kind for edge in db.check().cycle) == ["rw", "wr"]


def test_a_waiting_session_cannot_run_another_statement():
    _, a, b = sessions("read committed")
    a.write("x", 11)
    b.write("x", 12)
    with pytest.raises(ScenarioError, match="waiting for a lock"):
        b.commit()


@pytest.mark.parametrize(("key", "value"), [("it's", 1), ("x", "1"), ("x", None), ("x", 10**30)])
def test_keys_and_values_are_validated(key, value):
    with pytest.raises(BadValue):
        sessions("read committed")[1].write(key, value)


@pytest.mark.parametrize(
    "store", [ReadCommittedStore, LockingStore, SnapshotStore, OptimisticStore]
)
def test_a_store_keeps_its_isolation_level_across_crashes(store):
    cluster = Cluster(store.group(), engine="sim")
    for n in range(3):
        work = transaction_workload(f"c{n}", n)
        cluster.add_client(Client(f"c{n}", servers=("db",), workload=work, retry_ms=50))
    for _ in range(10):
        cluster.run(170)
        cluster.kill("db")
        cluster.restart("db")
    assert len(cluster.history.ok()) > 20
    assert check_isolation(cluster.history, store.level).ok


@pytest.mark.parametrize(
    ("store", "verdict"), [(SnapshotStore, "violated"), (OptimisticStore, "holds")]
)
def test_the_model_checker_finds_write_skew_unless_reads_are_validated(store, verdict):
    clients = [
        Client(name, servers=("db",), workload=(Txn((("r", read, None), ("w", write, 1))),))
        for name, read, write in (("c1", "x", "y"), ("c2", "y", "x"))
    ]
    report = explore(
        [*store.group(), *clients],
        properties=(isolated(), sometimes("a commit", lambda state: state["db"].commits > 0)),
        timers={"NextStatement": 4, "AnswerOverdue": 0, "GiveUp": 0},
        states_max=50_000,
        network="fifo",
    )
    assert report.verdict == verdict, str(report)


@pytest.mark.parametrize("nodes", [SnapshotStore.group(), ShardCoordinator.group(1)])
@pytest.mark.parametrize("operation", [Get("x"), Txn((("x", 1),))])
def test_a_malformed_transaction_is_refused(nodes, operation):
    cluster = Cluster(nodes, engine="sim")
    cluster.add_client(Client("c1", servers=cluster.servers[:1]))
    with pytest.raises(OperationFailed, match="as in Txn"):
        cluster.invoke("c1", operation)


@pytest.mark.parametrize(("coordinators", "locked"), [(1, ["checking", "savings"]), (3, [])])
def test_shards_block_unless_the_coordinator_is_replicated(coordinators, locked):
    nodes = ShardCoordinator.group(coordinators, replicas=1)
    cluster = Cluster(nodes, engine="sim", network=Network(delay_ms=(10, 20)))
    cluster.kill(prepare_transfer(cluster))
    cluster.run(2_000)
    assert locked_keys(cluster) == locked
    cluster.recover()
    cluster.run(2_000)
    read = Txn((("r", "checking", None), ("r", "savings", None)))
    assert cluster.invoke("client", read) == (("r", "checking", 70), ("r", "savings", 130))


def test_a_prepare_that_arrives_after_its_abort_takes_no_locks():
    txn = ("c1", 1)
    shard = step(Shard("s1", members=("s1",)), Start()).node
    shard = step(shard, Fire(ElectionTimeout())).node
    for m in (Decision(txn, None, 0), Prepare(txn, (("w", "x", 1),))):
        shard = step(shard, Deliver("n1", m)).node
    assert shard.last_applied == 3
    assert not shard.prepared


def test_a_commit_waits_for_twice_the_clock_uncertainty():
    cluster = Cluster(ShardCoordinator.group(1, uncertainty_ms=200), engine="sim")
    cluster.add_client(Client("c1", servers=("n1",)))
    cluster.run(500)
    cluster.invoke("c1", Txn((("w", "x", 1),)))
    assert 900 < cluster.now_ms < 1_000


def test_a_saga_compensates_a_step_that_timed_out():
    cluster = Cluster(SagaService.group(2), engine="sim")
    cluster.link("n2", "desk", block=True)
    cluster.submit("desk", Book("ada"))
    cluster.run(300)
    assert cluster.state("n2")["booked"] == {"ada"}
    cluster.run(1_000)
    assert cluster.state("n1")["taken"] == cluster.state("n2")["taken"] == 0


@pytest.mark.parametrize(
    ("scenario", "cause"),
    [
        (hermitage.g_single_write_predicate, "concurrent update"),
        (hermitage.update_of_a_deleted_row, "concurrent delete"),
        (hermitage.g2_item, "read/write dependencies among transactions"),
    ],
)
def test_a_serialization_failure_names_its_cause_as_postgres_does(scenario, cause):
    [(_, error)] = hermitage.run(scenario, hermitage.S, "sim")
    assert error == f"could not serialize access due to {cause}"

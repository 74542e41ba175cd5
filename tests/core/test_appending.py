"""A long log is an ordinary tuple, and a write copies as little as possible."""

import tracemalloc
from operator import is_
from random import Random

import pytest

from clusterlab import (
    Bounds,
    Client,
    Cluster,
    CompareAndSet,
    Get,
    Message,
    Model,
    Put,
    Raft,
    always,
    durable,
    explore,
)
from clusterlab.core.spec import Dequeue, KeyValue, apply_in_place, try_apply
from clusterlab.core.values import Splice, appending, apply_change, diff
from clusterlab.core.values.appending import appended, was_appended_to
from clusterlab.core.values.shapes import KNOWN_IMMUTABLE
from clusterlab.core.values.tracking import Tracker
from clusterlab.protocols.raft.messages import Command, Entry
from clusterlab.replay.replay import replay
from clusterlab.views.values import FieldHistory

LONG_LOG = (Entry(0),) * 1_100


@pytest.fixture
def low_thresholds(monkeypatch):
    monkeypatch.setattr(appending, "SHORT_MAX", 0)


class Backup(Message):
    log: tuple


class BacksUp(Raft):
    """Starts with a long log, and sends it to itself after each append."""

    log: tuple = durable(LONG_LOG)
    seen: frozenset = durable(frozenset())

    def store(self, entries):
        super().store(entries)
        self.seen |= {("field", type(self.log) is tuple)}
        self.send(self.id, Backup(self.log))

    def on_backup(self, src, m):
        self.seen |= {("message", type(m.log) is tuple)}


def test_a_long_log_is_exactly_a_tuple_in_a_simulation_and_its_replay():
    with Cluster(BacksUp.group(1), engine="sim") as cluster:
        cluster.run(320)
        trace, state = cluster.trace, cluster.state("n1")
    replayed = replay(trace, trace.nodes)
    (sent,) = [event.data["msg"].log for event in trace if event.kind == "send"]
    logs = [state["log"], sent, replayed.nodes["n1"].log, replayed.disks["n1"]["log"]]
    assert [(type(log), len(log)) for log in logs] == [(tuple, len(LONG_LOG) + 1)] * 4
    assert state["seen"] == {("field", True), ("message", True)}


def test_a_long_log_is_exactly_a_tuple_in_the_model_checker():
    seen = set()

    def look(state):
        logs = [state["n1"].log, *(sent.msg.log for sent in state.messages)]
        seen.update((type(log), len(log) - len(LONG_LOG)) for log in logs)
        return all(is_tuple for _, is_tuple in state["n1"].seen)

    model = Model(BacksUp.group(1), properties=(always("Look", look),), bounds=Bounds(timers=1))
    assert explore(model).ok
    assert seen == {(tuple, 0), (tuple, 1)}


def test_a_subclass_may_keep_its_log_in_a_list():
    (server,) = Raft.group(1)
    server.log = [*LONG_LOG]
    server.store([Entry(1)])
    assert server.log == [*LONG_LOG, Entry(1)]


@pytest.mark.usefixtures("low_thresholds")
def test_logs_that_are_equal_or_end_alike_are_never_confused():
    random, logs = Random(1), [(1,)]
    for _ in range(3_000):
        log, other = random.choice(logs[-8:]), random.choice(logs[-8:])
        log = log[:2] if len(log) > 5 else log
        added = tuple(random.choices((1, True, 1.0), k=random.randrange(3)))
        logs.append(new := appended(log, added))
        assert repr(new) == repr(log + added)
        if was_appended_to(other, new):
            assert all(map(is_, other, new))


def test_replicas_share_a_log_even_if_they_append_in_different_batches():
    a, b, c = Entry(1), Entry(2), Entry(3)
    leader = appended(appended(LONG_LOG, [a]), [b, c])
    assert appended(LONG_LOG, [a, b, c]) is leader
    assert appended(appended(LONG_LOG, [a, b]), [c]) is leader


def test_a_shared_log_is_known_to_be_immutable_until_its_last_replica_moves_on():
    trackers = [Tracker(server) for server in BacksUp.group(2)]

    def append(tracker, entry):
        tracker.node.log = appended(tracker.node.log, [entry])
        assert tracker.changes() == {"log": Splice(len(tracker.node.log) - 1, (entry,))}

    first, second = Entry(1), Entry(2)
    append(trackers[0], first)
    append(trackers[1], first)
    shared = trackers[1].node.log
    append(trackers[0], second)
    assert id(shared) in KNOWN_IMMUTABLE
    append(trackers[1], second)
    assert id(shared) not in KNOWN_IMMUTABLE


def test_a_write_copies_the_log_once_for_all_replicas_and_never_the_store():
    servers, before = Raft.group(3), (Entry(1),) * 50_000
    for server in servers:
        server.log, server.machine = before, dict.fromkeys(range(50_000))
    diff(before, (*before, Entry(1)))  # finds out that the log is immutable
    entry = Entry(1, Command("c1", 1, Put(7, 1)))
    tracemalloc.start()
    try:
        for server in servers:
            server.store([entry])
            server.apply(entry.command)
            apply_change(before, diff(before, server.log))
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 1.5 * 8 * 50_000  # each entry of a copy takes 8 bytes


def test_a_store_that_changes_in_place_gives_the_same_results():
    store = dict.fromkeys(range(5), 0)
    writes = [Put(1, 2), Put("new", 1), Put([], 1), CompareAndSet(1, 0, 5), CompareAndSet(1, 9, 5)]
    for operation in [*writes, Get(1), Get("missing"), Dequeue()]:
        expected = try_apply(KeyValue(), store, operation)
        assert apply_in_place(KeyValue(), dict(store), operation) == expected


def test_a_write_leaves_the_earlier_states_of_a_server_intact():
    with Cluster(Raft.group(1), engine="sim") as cluster:
        cluster.put("x", 1)
        earlier = cluster.state("n1")
        one_write = cluster.mark()
        cluster.put("x", 2)
        assert earlier["machine"] == {"x": 1}
        cluster.rewind(one_write)
        assert cluster.state("n1")["machine"] == {"x": 1}


def run_with_faults():
    with Cluster(Raft.group(3), engine="sim", seed=1) as cluster:
        workload = tuple(Put(f"key{number}", number) for number in range(12))
        cluster.add_client(Client("c1", servers=cluster.servers, workload=workload))
        cluster.run_until(lambda _: len(cluster.history.ok()) >= 5)
        first = cluster.leader()
        cluster.partition([first, "c1"], [name for name in cluster.servers if name != first])
        cluster.run(400)
        cluster.kill(first)
        cluster.heal()
        cluster.restart(first)
        cluster.run(500)
        trace, end = cluster.trace, len(cluster.trace)
        assert replay(trace, trace.nodes).ok
        return trace.digest(), cluster.state(first), FieldHistory(trace).window(end, end, None)


def test_a_run_is_the_same_whether_or_not_the_replicas_share_their_logs(request):
    expected = run_with_faults()
    request.getfixturevalue("low_thresholds")
    assert run_with_faults() == expected

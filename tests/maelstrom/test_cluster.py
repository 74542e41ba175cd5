"""Programs as a cluster: faults, services, limits and explanations."""

import re

import psutil
import pytest

from clusterlab.core.errors import BadFault, ClusterStopped, OperationFailed, OperationUnknown
from clusterlab.core.network import Network
from clusterlab.core.trace import Trace
from clusterlab.maelstrom import Limits, ProgramCluster, ProgramError, replay
from clusterlab.views.feeds.feed import Feed
from tests.event_types import type_errors
from tests.maelstrom.programs import SLOW_S, UNTIMED, node

SLOW_MS = 1000 * SLOW_S
ECHO = {"type": "echo", "echo": 1}


def start(mode="", size=1, **settings):
    return ProgramCluster(node(mode), size, init_timeout=SLOW_S, seed=1, **settings)


def broadcast(cluster, name, message):
    cluster.request(name, {"type": "broadcast", "message": message}, SLOW_MS)


def read(cluster, name):
    cluster.request(name, {"type": "topology", "topology": {}}, SLOW_MS)
    return cluster.request(name, {"type": "read"}, SLOW_MS)["messages"]


def test_network_faults_apply_between_nodes_and_are_recorded(tmp_path):
    with start("eager", 2) as cluster:
        assert read(cluster, "n1") == ["n0"], "a message sent during init arrives afterward"
        cluster.partition(["n0"], ["n1"])
        broadcast(cluster, "n0", 1)
        cluster.heal()
        cluster.link("n0", "n1", loss=1)
        broadcast(cluster, "n0", 2)
        cluster.link("n0", "n1", duplicate=1)
        broadcast(cluster, "n0", 3)
        assert read(cluster, "n1") == ["n0", 3, 3]
        with pytest.raises(BadFault, match="can't be injected"):
            cluster.skew("n0", 5)
    assert type_errors(cluster.trace) == []
    fired = Trace.load(cluster.trace.save(tmp_path / "trace.jsonl")).fault_counts()
    assert [fired[f"message {reason}"] for reason in ("partition", "lost", "duplicated")] == [
        1,
        1,
        1,
    ]
    with pytest.raises(ClusterStopped):
        cluster.kill("n0")


def test_a_message_in_flight_can_be_held_released_and_dropped():
    with start(size=2, network=Network((10 * SLOW_MS, 10 * SLOW_MS))) as cluster:
        broadcast(cluster, "n0", 1)
        (sent,) = (e.seq for e in cluster.trace.of("send", node="n0") if e.data["dst"] == "n1")
        steps = (cluster.hold_message, cluster.release_message, cluster.drop_message)
        assert [step(sent) for step in steps for _ in range(2)] == [True, False] * 3
        assert [event.cause for event in cluster.trace.of("drop")] == [sent]


def test_a_restart_keeps_or_loses_the_data_directory_and_a_pause_delays_messages():
    with start("disk", 2) as cluster:
        feed = Feed(cluster, lambda _: None, 1.0)
        cluster.pause("n1")
        broadcast(cluster, "n0", 7)
        with pytest.raises(OperationUnknown):
            cluster.request("n1", ECHO, limit_ms=1)
        cluster.resume("n1")
        assert read(cluster, "n1") == [7]
        assert feed.command({"do": "kill", "node": "n0"}), "a click in the view"
        cluster.run_until(lambda: cluster.health("n0") == "dead")  # a slow click ends later
        assert not cluster.kill("n0")
        cluster.restart("n0")
        assert read(cluster, "n0") == [7]
        cluster.kill("n0")
        cluster.restart("n0", disk="lose")
        assert read(cluster, "n0") == []


def test_nodes_reach_services_and_clusters_offer_put_and_get():
    with start() as cluster:
        ask = {"type": "ask", "service": "lin-kv", "request": {"type": "read", "key": 1}}
        with pytest.raises(OperationFailed, match='"code": 20'):
            cluster.request("n0", ask, SLOW_MS)
        assert "lin-kv" in cluster.clients
        assert cluster.get("x") is None
        cluster.put("x", 1)
        assert [cluster.compare_and_set("x", 1, 2) for _ in range(2)] == [True, False]
        assert len(cluster.history.ok()) == 4


@pytest.mark.parametrize(
    ("mode", "expected"),
    [
        ("print", r"not JSON.*The message: debugging \\x1b\[31m.*started as"),
        ("stranger", r'"dest" is "n99".*The message: .*hello'),
        ("crash", r"exited with code 1.*KeyError: 'no such thing'"),
        ("endless", r"a line of more than 1,000 bytes"),
        ("flood", r"more than 50 messages within 5 s"),
    ],
)
def test_a_broken_node_is_stopped_with_its_line_and_its_log(mode, expected):
    with start(mode, limits=Limits(line_bytes=1000, messages_per_s=10)) as cluster:
        with pytest.raises(ProgramError, match=f"(?s)^n0 .*{expected}"):
            cluster.request("n0", ECHO, SLOW_MS)
        assert cluster.health("n0") == "dead"
        cluster.restart("n0")
        assert read(cluster, "n0") == []


def test_a_long_log_keeps_its_start_and_its_end(tmp_path):
    with start("noisy", limits=Limits(log_bytes=100), logs=tmp_path) as cluster:
        for _ in range(10):
            cluster.request("n0", ECHO, SLOW_MS)
    log = (tmp_path / "n0.log").read_text()
    assert (log[:7], log[-8:], len(log) < 9000) == ("started", "the end\n", True)


def is_running(pid):
    try:
        return psutil.Process(pid).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def test_stopping_kills_paused_nodes_and_their_detached_children():
    with start("child") as cluster:
        cluster.request("n0", ECHO, SLOW_MS)
        cluster.run_until(lambda c: len(c.state("n0")["log"]) == 2, SLOW_MS)
        pids = [int(line.split()[-1]) for line in cluster.state("n0")["log"]]
        cluster.pause("n0")
        before_ms = cluster.now_ms
    stopped_at_ms = cluster.now_ms
    assert not any(map(is_running, pids))
    assert cluster.now_ms == stopped_at_ms >= before_ms


def test_a_lost_broadcast_is_traced_to_the_message_that_was_dropped(monkeypatch):
    with start(size=2) as cluster:
        cluster.partition(["n0"], ["n1"])
        cluster.start_workload("broadcast", operation_count=20, **UNTIMED)
        cluster.run_until(lambda c: len(c.history) >= 20, SLOW_MS)
        report = cluster.check()
    assert report.violation
    assert "the network was partitioned: n0 | n1" in str(report)
    assert re.search(r'n. -> n. \{"type":"gossip".*, dropped by a partition', str(report))
    assert "and none arrived" in str(report)

    monkeypatch.setattr(replay, "REPLAY_EVENTS", 12)
    short, marks = replay.excerpt(cluster.trace, cluster.clues)
    assert len(short) < len(cluster.trace) / 2
    assert {short[mark.seq].kind for mark in marks} == {"partition", "drop", "return"}
    for event in short.of("deliver", "drop"):
        assert short[event.cause].data["msg"] is event.data["msg"]


def test_the_nemesis_repairs_its_faults_before_the_final_reads():
    with start("disk") as cluster:
        settings = {**UNTIMED, "rate": 0, "nemesis_interval": 0.01}
        cluster.start_workload("broadcast", nemesis="partition,kill,pause", **settings)
        cluster.run_until(lambda c: {"restart", "pause"} <= c.trace.fault_counts().keys(), SLOW_MS)
        assert [(op.is_final, op.outcome) for op in cluster.check().ops] == [(True, "ok")]

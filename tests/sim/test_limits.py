"""A simulation that would use up all memory ends with an error, and remains usable."""

import pytest

from clusterlab import Cluster, Message, Node, Raft
from clusterlab.cli import main
from clusterlab.core.errors import LimitReached, ScenarioError
from clusterlab.sim import limits
from clusterlab.sim.endless import EndlessWorld

DAY_MS = 24 * 3_600_000


class Echo(Message):
    pass


class Flood(Node):
    def on_start(self):
        self.send(self.id, Echo())

    def on_echo(self, src, m):
        self.send(src, m)
        self.send(src, m)


@pytest.fixture(autouse=True)
def small_limit(monkeypatch):
    monkeypatch.setenv(limits.EVENTS_VARIABLE, "5000")


def test_a_run_that_hits_the_limit_can_be_inspected_continued_and_rewound(monkeypatch):
    cluster, unlimited = (Cluster(Raft.group(3), engine="sim") for _ in range(2))
    for each in (cluster, unlimited):
        each.put("x", 1)
    with pytest.raises(ScenarioError, match=r"limit of 5,000 events.*record=False") as raised:
        cluster.run(DAY_MS)
    assert not isinstance(raised.value, LimitReached), "it would be blamed on the protocol"
    assert len(cluster.history.ok()) == 1
    reached_ms = cluster.now_ms
    with pytest.raises(ScenarioError, match="limit of 5,000 events"):
        cluster.run_until(lambda: False)
    assert cluster.now_ms == reached_ms

    monkeypatch.setenv(limits.EVENTS_VARIABLE, "1_000_000")
    cluster.run(500)
    unlimited.run(cluster.now_ms - unlimited.now_ms)
    assert cluster.trace.events == unlimited.trace.events

    monkeypatch.setenv(limits.EVENTS_VARIABLE, "5000")
    cluster.rewind(1_000)
    assert cluster.get("x") == 1


def test_messages_in_flight_count_even_if_they_are_not_recorded():
    with pytest.raises(ScenarioError, match="are pending, so use fewer nodes"):
        Cluster([Flood("n1")], engine="sim", record=False).run(DAY_MS)


@pytest.mark.long
def test_events_that_are_not_kept_do_not_count():
    unrecorded, endless = (
        Cluster(Raft.group(3), engine="sim", record=False),
        EndlessWorld(Raft.group(3)),
    )
    while endless.scheduled_events < 2 * limits.CHECK_INTERVAL:
        unrecorded.run(1_000)
        endless.advance_to(unrecorded.now_ms)
        endless.forget_events()
    assert unrecorded.now_ms == endless.now_ms


def test_too_many_nodes_are_refused_unless_the_limit_is_raised(monkeypatch):
    nodes = [Node(f"n{number}") for number in range(1_001)]
    with pytest.raises(ScenarioError, match="at most 1,000 nodes"):
        Cluster(nodes, engine="sim")
    monkeypatch.setenv(limits.NODES_VARIABLE, "1001")
    assert len(Cluster(nodes, engine="sim").servers) == 1_001


def test_the_fuzzer_refuses_too_many_servers_before_it_plans_faults(capsys):
    assert main(["check", "raft", "--nodes", "101"]) != 0
    assert "at most 100 servers" in " ".join(capsys.readouterr().err.split())


def test_an_invalid_limit_is_explained(monkeypatch):
    monkeypatch.setenv(limits.EVENTS_VARIABLE, "lots")
    with pytest.raises(ScenarioError, match="'lots' is not a whole number"):
        Cluster(Raft.group(3), engine="sim").run(DAY_MS)

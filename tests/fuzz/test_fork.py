"""A run can be forked at any event, and changing one thing changes the outcome."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest

from clusterlab import Client, Kill, Network, Put, Raft, Trace, explore
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Message, Node, NodeId, Timer, durable, volatile
from clusterlab.experiments.raft.failover import check_election_safety, check_state_machine_safety
from clusterlab.fuzz.fork import fork
from clusterlab.replay.replay import replay
from clusterlab.sim import Simulation
from tests.live.hosts import Add, HostHarness, Keeper, add
from tests.replay.test_replay import BAD_NETWORK, RUN

FAULTY_RUN, NODES = RUN
AFTER_STARTS = 18


@pytest.mark.parametrize("at", range(AFTER_STARTS, len(FAULTY_RUN), len(FAULTY_RUN) // 6))
def test_a_fork_at_any_event_is_a_valid_run(at: int) -> None:
    sim = fork(FAULTY_RUN, NODES, at, network=BAD_NETWORK, seed=at)
    past = len(sim.trace)
    assert past >= at - 1, "whole steps, and a restart with its start"
    assert sim.trace.events[:past] == FAULTY_RUN.events[:past]
    sim.heal()
    for node in sim.servers:
        sim.resume(node)
        sim.restart(node)
    sim.run(1_000)

    found = replay(sim.trace, NODES)
    assert not found.disagreements, str(found)
    assert sum(found.steps.values()) > 100
    assert check_election_safety(sim.trace).ok
    assert check_state_machine_safety(sim).ok
    assert [event.seq for event in sim.trace] == list(range(len(sim.trace)))
    arrivals = [event.cause for event in sim.trace.of("deliver", "drop") if event.cause is not None]
    assert len(arrivals) == len(set(arrivals)), "nothing arrives twice"


class Ball(Message):
    number: int


class Serve(Timer):
    pass


class Player(Node):
    """A node without random choices, so that its future is known."""

    friend: NodeId
    every_ms: int
    hits: int = durable(0)
    clock: int = volatile(0)

    def on_start(self) -> None:
        self.set_timer(Serve(), self.every_ms)

    def on_serve(self, t: Serve) -> None:
        self.send(self.friend, Ball(self.hits))
        self.set_timer(Serve(), self.every_ms)

    def on_ball(self, src: NodeId, m: Ball) -> None:
        self.hits += 1
        self.clock = self.now_ms
        self.note("clock", self.clock)
        if m.number % 3:
            self.send(src, Ball(self.hits))

    def status(self) -> dict[str, Any]:
        return {"role": "player", "epoch": 0, "label": f"{self.hits} hits"}


def test_already_scheduled_events_happen_as_recorded() -> None:
    players = [Player("a", friend="b", every_ms=13), Player("b", friend="a", every_ms=7)]
    network = Network(delay_ms=(9, 9))
    sim = Simulation(players, network=network)
    sim.run(60)
    sim.skew("a", offset_ms=40, rate=1.25)
    sim.pause("b")
    sim.run(20)
    during = len(sim.trace)
    sim.resume("b")
    begin = len(sim.trace)
    sim.run(50)

    for at in range(begin, len(sim.trace), 7):
        forked = fork(sim.trace, players, at, network=network, seed=at)
        forked.run(until_ms=sim.now_ms)
        assert comparable_events(forked.trace) == comparable_events(sim.trace)
    resumed = fork(sim.trace, players, during, lambda cluster: cluster.resume("b"), network=network)
    resumed.run(until_ms=sim.now_ms)
    assert comparable_events(resumed.trace) == comparable_events(sim.trace)
    assert sim.state("b")["hits"] > 10


def comparable_events(trace: Trace) -> list[tuple[Any, ...]]:
    """The events of a trace, with times rounded."""
    return [(e.seq, round(e.at_ms, 2), e.node, e.kind, rounded(e.data), e.cause) for e in trace]


def rounded(data: Mapping[str, Any]) -> dict[str, Any]:
    return {k: round(v, 2) if isinstance(v, float) else v for k, v in data.items()}


def lost_vote() -> Simulation:
    """A run in which n1 becomes a candidate, and its requests for votes are lost."""
    sim = Simulation(Raft.group(3), seed=1)
    sim.fire("n1", "ElectionTimeout")
    sim.drop("n1", "n2", "RequestVote")
    sim.drop("n1", "n3", "RequestVote")
    return sim


def test_delivering_a_lost_message_elects_a_leader() -> None:
    sim = lost_vote()
    lost = sim.trace.of("drop")[0]
    unchanged = fork(sim.trace, Raft.group(3), lost)
    assert unchanged.state("n2")["voted_for"] is None

    other = fork(sim.trace, Raft.group(3), lost, "deliver")
    assert other.state("n2")["voted_for"] == "n1"
    other.run(40)
    assert other.leader() == "n1"
    arrival = next(e for e in other.trace.of("deliver") if e.node == "n2")
    assert (arrival.cause, arrival.seq) == (lost.cause, lost.seq)
    assert replay(other.trace, Raft.group(3)).ok


def test_a_message_that_was_lost_when_it_was_sent_can_arrive_as_well() -> None:
    sim = Simulation(Raft.group(3), seed=1, network=Network(loss=1.0))
    sim.run_until(lambda: bool(sim.trace.of("drop")))
    lost = sim.trace.of("drop")[0]
    other = fork(sim.trace, Raft.group(3), lost, "deliver")
    assert other.state(lost.node or "")["voted_for"] == lost.data["src"]
    assert len(other.trace.of("drop")) >= 2, "the step that sent it is whole"


def test_dropping_a_delivery_removes_its_consequences() -> None:
    sim = Simulation(Raft.group(3), seed=1)
    leader = sim.run_until_leader()
    vote = next(e for e in sim.trace.of("deliver", node=leader))
    other = fork(sim.trace, Raft.group(3), vote, "lose")
    assert other.trace.of("drop")[-1].cause == vote.cause
    other.run(1)
    assert other.leader() is None


def test_the_change_can_be_a_fault_or_a_function() -> None:
    sim = Simulation(Raft.group(3), seed=1, client=Client.for_servers)
    sim.put("x", 1)
    leader = sim.run_until_leader()
    nodes = [*Raft.group(3), Client("c1", servers=("n1", "n2", "n3"))]
    end = sim.trace.events[-1]
    other = fork(sim.trace, nodes, end, Kill(leader), seed=3)
    assert other.run_until_leader() != leader
    writes = fork(sim.trace, nodes, end, lambda cluster: cluster.submit("c1", Put("x", 2)))
    writes.run(200)
    assert [op.call for op in writes.history.ok()] == [Put("x", 1), Put("x", 2)]


def test_a_counterexample_can_be_forked() -> None:
    report = explore(
        Raft.group(3), goal=lambda state: any(node.role == "leader" for node in state.nodes)
    )
    assert report.trace is not None
    sim = fork(report.trace, Raft.group(3), len(report.trace) - 1)
    assert sim.leader() is not None
    sim.run(1_000)
    assert check_election_safety(sim.trace).ok
    assert sim.state(sim.leader() or "")["commit_index"] > 0
    assert replay(sim.trace, Raft.group(3)).ok


def test_a_live_run_forks_too(tmp_path: Path) -> None:
    world = HostHarness(tmp_path)
    host, _ = world.pair()
    add(host, 5)
    world.turn()
    trace, _ = world.trace()
    for one in world.hosts.values():
        one.stop()
    copy = next(e for e in trace.of("deliver", node="b") if e.data["src"] == "a")
    nodes = [Keeper("a", friend="b"), Keeper("b", friend="a")]
    other = fork(trace, nodes, copy, "lose")
    assert (other.state("a")["total"], other.state("b")["total"]) == (5, 0)
    other.submit("a", Add(2))
    other.run(100)
    assert (other.state("a")["total"], other.state("b")["total"]) == (7, 7)
    assert replay(other.trace, nodes).ok


def test_invalid_arguments_get_a_clear_error() -> None:
    sim = lost_vote()
    with pytest.raises(ScenarioError, match="cannot be forked at event 12: it also involves n3"):
        fork(sim.trace, Raft.group(3)[:2], 12)
    with pytest.raises(ScenarioError, match="is not the loss of a message"):
        fork(sim.trace, Raft.group(3), sim.trace.of("fire")[0], "deliver")
    with pytest.raises(ScenarioError, match="change='lost' is not valid"):
        fork(sim.trace, Raft.group(3), 12, "lost")  # type: ignore[arg-type]
    sim.kill("n2")
    sim.fire("n1", "ElectionTimeout")
    sim.run(20)
    lost = next(event for event in sim.trace.of("drop") if event.data["why"] == "dead")
    with pytest.raises(ScenarioError, match="n2 is dead, so it can't receive"):
        fork(sim.trace, Raft.group(3), lost, "deliver")

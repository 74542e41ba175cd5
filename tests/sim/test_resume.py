"""A simulation can continue from the snapshot that a trace gives before any step."""

from collections.abc import Mapping
from typing import Any

import pytest

from clusterlab import Network, Trace
from clusterlab.core.node import Message, Node, NodeId, Timer, durable, volatile
from clusterlab.experiments.raft.failover import check_election_safety, check_state_machine_safety
from clusterlab.replay.agreement import STEPS
from clusterlab.replay.replay import replay
from clusterlab.replay.snapshots import snapshot_after
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import simulation_around
from clusterlab.sim.snapshots import world_from
from tests.replay.test_replay import BAD_NETWORK, RUN

FAULTY_RUN, NODES = RUN
AFTER_STARTS = 18


def resume(trace: Trace, nodes: list[Node], at: int, **options: Any) -> Simulation:
    """Continue from just before the first step at or after event `at`. A restart isn't split."""
    step = next(e for e in trace.events[at:] if e.kind in {*STEPS, "resume"} - {"start"})
    return simulation_around(
        world_from(snapshot_after(trace, step.seq, nodes, step.at_ms), **options)
    )


@pytest.mark.parametrize("at", range(AFTER_STARTS, len(FAULTY_RUN), len(FAULTY_RUN) // 6))
def test_a_run_that_is_resumed_anywhere_is_valid(at: int) -> None:
    sim = resume(FAULTY_RUN, NODES, at, network=BAD_NETWORK, seed=at)
    past = len(sim.trace)
    assert past >= at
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

    for at in range(begin, len(sim.trace) - 7, 7):
        copy = resume(sim.trace, players, at, network=network, seed=at)
        copy.run(until_ms=sim.now_ms)
        assert comparable_events(copy.trace) == comparable_events(sim.trace)
    resumed = resume(sim.trace, players, during, network=network)
    resumed.resume("b")
    resumed.run(until_ms=sim.now_ms)
    assert comparable_events(resumed.trace) == comparable_events(sim.trace)
    assert sim.state("b")["hits"] > 10


def comparable_events(trace: Trace) -> list[tuple[Any, ...]]:
    """The events of a trace, with times rounded."""
    return [(e.seq, round(e.at_ms, 2), e.node, e.kind, rounded(e.data), e.cause) for e in trace]


def rounded(data: Mapping[str, Any]) -> dict[str, Any]:
    return {k: round(v, 2) if isinstance(v, float) else v for k, v in data.items()}

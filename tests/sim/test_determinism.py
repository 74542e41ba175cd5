"""The same seed gives the same run, regardless of process, set order or playback speed."""

from copy import deepcopy

from clusterlab import Network, Node, volatile
from clusterlab.sim import Simulation
from tests.sim.gossip import gossip
from tests.sim.nodes import Number, Peer, got


def test_the_reference_run_includes_every_source_of_nondeterminism() -> None:
    fired = gossip(7).trace.fault_counts()
    wanted = ("kill", "restart", "message lost", "message duplicated", "message reordered")
    assert all(fired[kind] > 0 for kind in wanted), fired
    kills = gossip(7).trace.of("kill")
    assert {"effects": 1} in [event.data for event in kills], "the crash within a step is missing"


def test_different_seeds_give_different_runs() -> None:
    digests = {gossip(seed).trace.digest() for seed in range(5)}
    assert len(digests) == 5


def test_ties_in_time_are_broken_by_the_order_of_sending() -> None:
    nodes = [Peer(name, to=("z",), count=3) for name in ("c", "a", "b")]
    sim = Simulation([*nodes, Peer("z")], network=Network(delay_ms=(5, 5)))
    sim.run(100)
    arrivals = [(src, number) for src, number in sim.state("z")["got"]]
    assert arrivals == [(src, number) for number in (1, 2, 3) for src in ("c", "a", "b")]


def test_the_way_time_is_advanced_makes_no_difference() -> None:
    def run(stride_ms: float) -> Simulation:
        nodes = [Peer("a", to=("b",), count=50), Peer("b", to=("a",), every_ms=7, count=50)]
        sim = Simulation(nodes, seed=3)
        while sim.now_ms < 600:
            sim.run(stride_ms)
        return sim

    assert run(600).trace.digest() == run(1).trace.digest() == run(0.25).trace.digest()


class Chooser(Node):
    chosen: tuple[str, ...] = volatile(())

    def on_number(self, src: str, m: Number) -> None:
        self.chosen = (*self.chosen, self.choose(["red", "green", "blue"]))


def test_choices_are_drawn_from_the_seed() -> None:
    def chosen(seed: int) -> tuple[str, ...]:
        sim = Simulation([Chooser("n1"), Peer("n2", to=("n1",), count=30)], seed=seed)
        sim.run(1000)
        return tuple(sim.state("n1")["chosen"])

    assert set(chosen(1)) == {"red", "green", "blue"}
    assert chosen(1) == chosen(1)
    assert chosen(1) != chosen(2)


def test_one_list_of_nodes_starts_two_independent_clusters() -> None:
    nodes = [Peer("a", to=("b",), count=3), Peer("b")]
    first = Simulation(nodes)
    first.run(200)
    second = Simulation(nodes)
    assert got(first, "b", "a") == [1, 2, 3]
    assert got(second, "b", "a") == []
    second.run(200)
    assert first.trace.digest() == second.trace.digest()


def test_events_are_the_same_whenever_they_are_read() -> None:
    def run(*, looks: bool) -> Simulation:
        sim = Simulation([Peer("a", to=("b",), count=20), Peer("b", to=("a",), count=20)])
        held = sim.trace.events if looks else []
        for _ in range(10):
            sim.run(50)
            assert held == (sim.trace.events if looks else [])
        return sim

    seen, unseen = run(looks=True).trace, run(looks=False).trace
    assert len(seen) == len(unseen) > 100
    assert seen.events == unseen.events
    assert seen[7] is seen.events[7]


def test_the_event_list_stays_current_and_unread_traces_can_be_copied() -> None:
    sim = Simulation([Peer("a", to=("b",), count=20), Peer("b", to=("a",), count=20)])
    sim.run(20)
    copied = deepcopy(sim.trace)
    held = sim.trace.events
    assert copied.events == held
    sim.run_until(lambda: any(event.kind == "deliver" for event in held))
    sim.kill("a")
    assert held[-1].kind == "kill"
    sim.run(50)
    assert len(held) == len(sim.trace)

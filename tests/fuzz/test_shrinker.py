"""A failing seed shrinks to a short counterexample that can be saved, replayed and drawn."""

from functools import cache
from pathlib import Path
from typing import Any

import pytest

from clusterlab import Get, KeyValue, Put, Trace
from clusterlab.check.invariants import raft
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import always, eventually
from clusterlab.check.search.node_steps import HANDLERS_SUCCEED
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Heal, Kill, Restart, Schedule
from clusterlab.core.node import Message, Node, NodeId, Timer, durable, volatile
from clusterlab.course.planted_bugs.raft_election import ForgetsItsVote
from clusterlab.experiments.raft.failover import RaftFailover
from clusterlab.fuzz.run import SeedRun, runner_for
from clusterlab.fuzz.scenario import play_scenario
from clusterlab.fuzz.shrinker.passes import sort_by_owner
from clusterlab.fuzz.shrinker.pipeline import (
    Counterexample,
    ShrunkSchedule,
    shrink_run,
    shrink_to_counterexample,
    shrink_trace,
)
from clusterlab.protocols.client import Client, Reply, Request, mixed_workload
from clusterlab.protocols.raft import Entry, Raft
from clusterlab.replay.replay import replay
from clusterlab.replay.story import explain_run
from clusterlab.sim.world import World
from clusterlab.views.page import save as save_page
from clusterlab.views.state import State
from clusterlab.views.static.cluster_svg import cluster_svg

FAILOVER_SEED = 7
"""The first seed of raft-failover in which a forgotten vote makes two leaders."""


@cache
def vote_given_twice() -> Counterexample:
    """The shortest run in which a server votes twice, from a run of raft-failover."""
    experiment = RaftFailover(ForgetsItsVote)
    trace = experiment.run(seed=FAILOVER_SEED).trace
    clients = [
        Client(
            f"c{n}",
            servers=tuple(trace.meta["servers"]),
            workload=mixed_workload(prefix=f"c{n}", seed=n),
            every_ms=(10, 50),
        )
        for n in (1, 2, 3)
    ]
    return shrink_trace(
        trace,
        [*experiment.nodes(), *clients],
        raft.ELECTION_SAFETY,
        search_s=0,
    )


# Count the nodes' inputs: deliveries, timers, operations, crashes and restarts.


@pytest.mark.extra
def test_a_double_vote_shrinks_to_a_dozen_events() -> None:
    """Two elections among five nodes, of five events each, with a crash and a restart between."""
    found = vote_given_twice()
    assert found.original_steps > 3_000
    assert len(found.path) <= 12
    assert found.events == len(found.path) - 1 == 11
    assert found.property == "ElectionSafety"


@pytest.mark.long
def test_a_saved_counterexample_can_be_replayed_explained_and_drawn(tmp_path: Path) -> None:
    shortest = vote_given_twice()
    scenario, trace = shortest.save(tmp_path, "shortest")
    played = play_scenario(scenario, shortest.nodes, raft.ELECTION_SAFETY)
    assert played.path == shortest.path
    assert played.violation is not None
    assert played.violation[:2] == (shortest.property, shortest.explanation)
    loaded = Trace.load(trace)
    assert loaded.digest() == shortest.trace.digest() == played.trace.digest()
    assert replay(loaded, shortest.nodes).ok
    assert str(explain_run(loaded, shortest.nodes)) == str(shortest.story())
    assert cluster_svg(State.of(loaded)).startswith("<svg")
    page = save_page(loaded, tmp_path / "shortest.html").read_text(encoding="utf-8")
    assert "RequestVote" in page
    fixed = [
        Raft(node.id, **{k: v for k, v in node.configuration().items() if k != "id"})
        if isinstance(node, Raft)
        else node
        for node in shortest.nodes
    ]
    assert play_scenario(scenario, fixed, raft.SAFETY).violation is None


class Truncates(Raft):
    def merge_entries(self, prev: int, entries: tuple[Entry, ...]) -> None:
        self.truncate(prev)
        self.log += entries


LATE_HEARTBEAT = """
nodes n1 n2 n3 c1
invoke c1 Put('x', 1)
fire n1 ElectionTimeout
deliver n1 n2 RequestVote
deliver n1 n3 RequestVote
deliver n2 n1 VoteReply
deliver n3 n1 VoteReply
fire n1 HeartbeatDue
deliver n1 n3 AppendEntries
deliver n1 n2 AppendEntries
deliver n2 n1 AppendReply
deliver c1 n1 Request
deliver n1 n2 AppendEntries 2
deliver n1 n2 AppendEntries     # the heartbeat, late
"""


@pytest.mark.long
def test_shrinking_preserves_a_handlers_exception() -> None:
    nodes = [*Truncates.group(3), Client("c1", servers=("n1", "n2", "n3"))]
    played = play_scenario(LATE_HEARTBEAT, nodes)
    assert played.violation is not None
    found = shrink_trace(played.trace, nodes, [], search_s=0)
    assert found.property == HANDLERS_SUCCEED
    assert "(can't delete committed entry 1)" in found.explanation
    assert len(found.path) < len(played.path)


class Tick(Timer):
    number: int


class Add(Message):
    amount: int
    why: str


class Sum(Message):
    total: int


class Adder(Node):
    """A node that depends on its clock and on choices."""

    friend: NodeId
    total: int = volatile(0)

    def on_start(self) -> None:
        self.set_timer(Tick(0), (5, 15))

    def on_tick(self, t: Tick) -> None:
        self.set_timer(Tick(t.number + 1), (5, 15))
        if self.choose([False, True, True]):
            self.send(self.friend, Sum(1 + self.now_ms % 2))

    def on_sum(self, src: NodeId, m: Sum) -> None:
        self.total += m.total


def adders() -> list[Node]:
    return [Adder(a, friend=b) for a, b in (("a", "b"), ("b", "c"), ("c", "a"))]


SMALL = always("StaysSmall", lambda state: all(node.total < 4 for node in state.nodes))


def test_clocks_and_choices_are_kept_as_they_were() -> None:
    model = Model(adders, properties=(SMALL,), faults=Faults(fault_phase_ms=400))
    run = runner_for(model).run(3, [])
    found = shrink_to_counterexample(model, run)
    arrivals = [move for move in found.path if move.kind == "deliver"]
    assert len(arrivals) == 2, "two odd moments"
    assert len({move.node for move in arrivals}) == 1
    assert found.clocks
    assert found.seed == 3
    assert replay(found.trace, found.nodes).ok
    played = play_scenario(found.scenario(), adders(), SMALL)
    assert played.violation is not None
    assert played.path == found.path
    assert "clock " in found.scenario()
    assert "choose " in found.scenario()


class Stale(Node):
    """A store with a single server, which ignores every third write."""

    value: object = volatile(None)

    def on_request(self, src: NodeId, m: Request) -> None:
        if isinstance(m.operation, Put) and m.serial % 3:
            self.value = m.operation.value
        result = self.value if isinstance(m.operation, Get) else None
        self.send(src, Reply(m.serial, result))


def test_a_nonlinearizable_history_shrinks_to_two_operations() -> None:
    model = Model(
        lambda: [Stale("s")],
        clients=lambda servers, _: [
            Client(name, servers=servers, workload=mixed_workload(name, n, ("x",)), every_ms=5)
            for n, name in enumerate(("c1", "c2"))
        ],
        spec=KeyValue(),
        faults=Faults(fault_phase_ms=300),
    )
    run = runner_for(model).run(1, [])
    found = shrink_to_counterexample(model, run)
    assert found.property == "linearizable"
    operations = [event.data["operation"] for event in found.trace.of("invoke")]
    assert 1 <= len(operations) <= 4 < len(run.history)
    assert len(found.trace.of("return")) == len(operations)


class CountsRestarts(Node):
    restarts: int = durable(-1)

    def on_start(self) -> None:
        self.restarts += 1


def test_a_liveness_violation_shrinks_its_fault_schedule() -> None:
    heals = eventually("Heals", lambda state: state["b"].restarts < 1, within_ms=100)
    model = Model(
        lambda: [CountsRestarts("a"), CountsRestarts("b")],
        properties=(heals,),
        faults=Faults(fault_phase_ms=200),
    )
    faults: Schedule = [(20.0, Kill("a")), (50.0, Kill("b")), (80.0, Heal()), (90.0, Restart("b"))]
    run = runner_for(model).run(1, faults)
    assert [violation.property for violation in run.violations] == ["Heals"]
    found = shrink_run(model, run)
    assert isinstance(found, ShrunkSchedule)
    title, fault, *_, explanation = found.story().splitlines()
    assert title == "The violation needs only 1 of the 4 faults:"
    assert "Kill(node='b'" in fault
    assert explanation.startswith("Heals: ")


def test_invalid_arguments_get_a_clear_error() -> None:
    quiet = Model(
        lambda: Raft.group(3), properties=(raft.ELECTION_SAFETY,), faults=Faults(fault_phase_ms=100)
    )
    run = runner_for(quiet).run(1, [])
    with pytest.raises(ScenarioError, match=r"Seed 1 violates no property.*set of strings"):
        shrink_to_counterexample(quiet, run)
    with pytest.raises(ScenarioError, match="doesn't violate any property"):
        shrink_trace(run.trace, Raft.group(3), raft.ELECTION_SAFETY)
    with pytest.raises(ScenarioError, match="trace also involves n3"):
        shrink_trace(run.trace, Raft.group(3)[:2], raft.ELECTION_SAFETY)
    never = eventually("Never", lambda world: False, within_ms=100)
    stalled = Model(lambda: Raft.group(3), properties=(never,), faults=Faults(fault_phase_ms=100))
    broken = runner_for(stalled).run(1, [])
    assert isinstance(broken, SeedRun)
    with pytest.raises(ScenarioError, match="is a liveness property"):
        shrink_to_counterexample(stalled, broken)


class WriteDue(Timer):
    pass


class NumberWriter(Node):
    """A node that writes numbers, and does not handle corrupted ones."""

    log: tuple[Any, ...] = durable(())
    snapshot: tuple[Any, ...] = durable(())

    def on_start(self) -> None:
        self.set_timer(WriteDue(), 30)

    def on_write_due(self, t: WriteDue) -> None:
        self.log += (len(self.log),)
        self.set_timer(t, 30)


@pytest.mark.long
def test_a_run_with_a_corrupted_disk_shrinks_to_the_relevant_bit(tmp_path: Path) -> None:
    readable = always(
        "Readable", lambda state: all(type(one) is int for n in state.nodes for one in n.log)
    )
    model = Model(
        lambda: [NumberWriter("a"), NumberWriter("b")],
        properties=(readable,),
        faults=Faults(corrupted_disks=1),
    )
    run = next(run for seed in range(20) if not (run := runner_for(model).run(seed)).ok)
    found = shrink_to_counterexample(model, run)
    assert sorted(move.kind for move in found.path) == ["corrupt", "fire", "kill", "restart"]
    assert "A bit flip corrupts" in str(found.story())
    scenario, trace = found.save(tmp_path, "diary")
    again = play_scenario(scenario, found.nodes, readable)
    assert again.violation is not None
    assert again.path == found.path
    assert replay(Trace.load(trace), found.nodes).ok


def test_steps_are_sorted_after_their_latest_dependency() -> None:
    dependencies: dict[int, set[int]] = {1: set(), 2: set(), 3: {1}, 4: {2}, 5: {3}}
    owners = {1: "a", 2: "b", 3: "c", 4: "c", 5: "a"}
    assert sort_by_owner(dependencies, owners) == [1, 3, 5, 2, 4]


class Countdown(Timer):
    pass


class Ticker(Node):
    """Its random timeout has no visible effect until several steps later."""

    left: int = volatile(0)

    def on_start(self) -> None:
        self.on_countdown(Countdown())

    def on_countdown(self, t: Countdown) -> None:
        if not self.left:
            self.note("timeout")
        self.left = self.left - 1 if self.left else self.choose((3, 4, 5))
        self.set_timer(t, 10)


def test_the_recorded_choices_are_those_that_a_replay_would_infer() -> None:
    sim = World([Ticker("a")], seed=1)
    sim.advance_to(500)
    recorded = replay(sim.trace, [Ticker("a")]).choices
    sim.trace.choices = None
    inferred = replay(sim.trace, [Ticker("a")]).choices
    assert len(set(recorded.values())) == 3
    assert sorted(recorded.items())[:-1] == sorted(inferred.items())[:-1]  # the last has no effect

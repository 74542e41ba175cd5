"""An unmodified trace replays, and a modified one reports the mismatched event."""

from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest import mock

import pytest

from clusterlab.check.explore import explore
from clusterlab.check.global_state import GlobalState
from clusterlab.core.errors import ScenarioError, TraceError, UnknownName
from clusterlab.core.faults import Kill, Restart
from clusterlab.core.history import Invoke, Invoked, Returned
from clusterlab.core.network import Network
from clusterlab.core.node import WORLD, Message, Node, NodeId, Timer, durable, volatile
from clusterlab.core.spec import Put
from clusterlab.core.trace import Trace, TraceEvent
from clusterlab.core.values import shapes
from clusterlab.protocols.client import Client, mixed_workload
from clusterlab.protocols.paxos import Acceptor, Propose
from clusterlab.protocols.raft import Raft, RequestVote
from clusterlab.replay.replay import replay
from clusterlab.sim import Simulation
from clusterlab.views.state import State
from clusterlab.views.static.cluster_svg import cluster_svg
from tests.check.example_nodes import Reader, dueling_proposers, relays

BAD_NETWORK = Network(loss=0.05, duplicate=0.05, reorder=0.1)


def faulty_run() -> tuple[Trace, list[Node]]:
    """Run Raft with clients, message loss, partitions, and crashes within and between steps."""
    servers = Raft.group(3)
    clients = [
        Client(name, servers=("n1", "n2", "n3"), workload=mixed_workload(name), every_ms=(10, 50))
        for name in ("c1", "c2")
    ]
    sim = Simulation(servers, network=BAD_NETWORK, seed=5)
    for client in clients:
        sim.add_client(client)
    for effects in (None, 0, 1, 2):
        sim.run(300)
        leader = sim.run_until_leader()
        sim.apply(Kill(leader, effects))
        sim.run_until(lambda: sim.health(leader) == "dead")  # noqa: B023
        sim.run(100)
        sim.apply(Restart(leader, "lose" if effects == 2 else "keep"))
    sim.skew("n1", offset_ms=50, rate=1.5)
    sim.submit("c1", Put("x", "from outside"))
    sim.partition(["n1"], ["n2", "n3", "c1"])
    sim.pause("n2")
    sim.run(200)
    sim.resume("n2")
    sim.isolate("n3")
    sim.link("n1", "n2", loss=0.5, delay_ms=(1, 2))
    sim.run(100)
    sim.heal()
    sim.run(500)
    return sim.trace, [*servers, *clients]


RUN = faulty_run()


def changed(trace: Trace, seq: int, **data: Any) -> Trace:
    """A copy of the trace with other data in one event, and without its choices."""
    copy = Trace(**trace.meta)
    copy.events = list(trace.events)
    event = copy.events[seq]
    copy.events[seq] = event._replace(data={**event.data, **data})
    return copy


def first(trace: Trace, kind: str, test: Callable[[TraceEvent], bool] = lambda _: True) -> int:
    """The seq of the first event of this kind for which `test` holds."""
    return next(e.seq for e in trace.of(kind) if e.node != WORLD and test(e))


# ---- runs agree ----------------------------------------------------------------------------------


def test_a_run_with_faults_agrees_in_every_step() -> None:
    trace, nodes = RUN
    found = replay(trace, nodes)
    assert not found.disagreements, str(found)
    began = trace.of("start", "deliver", "fire")
    errors = trace.of("error")
    assert sum(found.steps.values()) == len(began)
    assert len(began) > 200
    assert not errors
    fired = trace.fault_counts()
    assert fired["kill"] == 4
    assert fired["message lost"]
    assert fired["message duplicated"]
    assert any(e.data["src"] == WORLD for e in trace.of("deliver"))
    end = trace.of("kill")[0].seq
    first = replay(trace, nodes, until=end)
    assert sum(first.steps.values()) == sum(event.seq < end for event in began)


def test_replay_ends_with_the_original_states_and_disks() -> None:
    sim = Simulation(Raft.group(3), network=BAD_NETWORK, seed=9)
    sim.run(700)
    sim.kill("n2")
    found = replay(sim.trace, Raft.group(3))
    assert found.nodes["n1"].state() == sim.state("n1")
    assert found.disks["n2"] == sim.state("n2")


def test_a_saved_trace_agrees(tmp_path: Path) -> None:
    trace, nodes = RUN
    loaded = Trace.load(trace.save(tmp_path / "run.jsonl"))
    found = replay(loaded, nodes[:-1])
    assert not found.disagreements, str(found)
    assert found.left_out == ("c2",)
    assert "weren't passed to replay: c2." in str(found)


def test_replay_time_per_step_does_not_grow(monkeypatch: pytest.MonkeyPatch) -> None:
    """A node's key includes its log, so it is computed only if there are several candidates."""
    sim = Simulation(Raft.group(3))
    sim.run(1_000)
    monkeypatch.setattr(Node, "frozen_key", lambda node: pytest.fail(f"a key of {node.id}"))
    assert replay(sim.trace, Raft.group(3)).ok


def test_placeholders_for_unknown_classes_agree() -> None:
    simple = Simulation([Echo("e1", friend="e2"), Echo("e2", friend="e1")], seed=1)
    simple.run(100)
    read = Trace.parse(simple.trace.lines(), vocabulary={})
    assert not any(isinstance(e.data["msg"], Message) for e in read.of("deliver"))
    assert replay(read, [Echo("e1", friend="e2"), Echo("e2", friend="e1")]).ok


@pytest.mark.long
def test_model_checker_traces_agree() -> None:
    worlds: list[tuple[list[Node], dict[str, Any]]] = [
        (dueling_proposers(Acceptor), {"invoke": [("p1", Propose("x"))], "goal": chosen}),
        ([Reader("r")], {"invoke": [("r", Put("x", 1))], "ticks": 2, "goal": read_late}),
        (list(relays()), {"timers": 1, "crashes": 1, "restarts": "lose", "goal": came_back}),
    ]
    for nodes, world in worlds:
        report = explore(nodes, **world)
        assert report.trace is not None, str(report)
        found = replay(report.trace, nodes)
        assert not found.disagreements, str(found)
        steps = [e for e in report.trace if e.kind in ("start", "deliver", "fire")]
        assert sum(found.steps.values()) == len(steps) > len(nodes)
        assert cluster_svg(State.of(report.trace)).startswith("<svg")


def chosen(state: GlobalState) -> bool:
    return sum(acceptor.accepted is not None for acceptor in state.having("promised")) >= 2


def read_late(state: GlobalState) -> bool:
    return bool(state["r"].read_at == 100)


def came_back(state: GlobalState) -> bool:
    """A goal for a search: `a` made two choices, and then lost its disk."""
    return bool(state["a"].best == 0 and state["b"].best == 2 and state["a"].tries == 0)


# ---- what was changed is named -------------------------------------------------------------------


@pytest.mark.parametrize(
    ("kind", "data"),
    [
        ("send", {"msg": RequestVote(99, 0, 0)}),
        ("set_timer", {"after_ms": 1e6}),
        ("note", {"data": 99}),
        ("state", {"epoch": 99}),
        ("save", {"values": {"current_term": 99}}),
        ("return", {"value": "another"}),
        ("invoke", {"operation": Put("x", 99)}),
    ],
)
def test_a_changed_record_is_named(kind: str, data: dict[str, Any]) -> None:
    trace, nodes = RUN
    seq = first(trace, kind)
    found = replay(changed(trace, seq, **data), nodes)
    disagreement = found.disagreements[0]
    assert disagreement.event.seq == seq
    assert disagreement.recorded == disagreement.event.describe()
    assert f"event {seq} ({kind}" in str(disagreement)
    assert f"{disagreement.event.node} should have produced" in str(disagreement)


def test_unsent_messages_and_unset_timers_are_impossible() -> None:
    trace, nodes = RUN
    seq = first(trace, "deliver", lambda e: isinstance(e.data["msg"], RequestVote))
    msg = trace[seq].data["msg"]
    other = RequestVote(msg.term + 7, msg.last_log_index, msg.last_log_term)
    found = replay(changed(trace, seq, msg=other), nodes)
    assert [item.event.seq for item in found.disagreements] == [seq]
    assert f"event {trace[seq].cause} didn't send" in str(found)
    seq = first(trace, "fire")
    found = replay(changed(trace, seq, timer=Tick(99)), nodes)
    assert found.disagreements[0].event.seq == seq
    assert "that timer was not pending" in str(found)


# ---- what a trace does not say -------------------------------------------------------------------


class Tick(Timer):
    number: int


class Ball(Message):
    number: int


class Echo(Node):
    friend: NodeId
    seen: int = volatile(0)

    def on_start(self) -> None:
        self.send(self.friend, Ball(0))

    def on_ball(self, src: NodeId, m: Ball) -> None:
        self.seen += 1
        self.send(src, Ball(m.number + 1))


class Dice(Node):
    """A node that makes two choices in each step, and notes their sum one step later."""

    last: int = volatile(0)

    def on_start(self) -> None:
        self.set_timer(Tick(0), 10)

    def on_tick(self, t: Tick) -> None:
        self.note("sum", self.last)
        self.last = self.choose([1, 2, 3]) + self.choose([1, 2, 3])
        self.set_timer(Tick(t.number + 1), (10, 20))


def test_choices_are_inferred_from_later_outputs() -> None:
    sim = Simulation([Dice("d1")], seed=3)
    sim.run(400)
    sim.trace.choices = None  # as in a file of format 1
    found = replay(sim.trace, [Dice("d1")])
    assert not found.disagreements, str(found)
    assert found.steps["d1"] > 20
    sums = [note.data["data"] for note in sim.trace.notes("sum")]
    # Three options each, from 1 on: the sum is reported one tick later.
    assert [a + b + 2 for _, (a, b) in sorted(found.choices.items())[:-1]] == sums[1:]
    seq = sim.trace.notes("sum")[-1].seq
    wrong = replay(changed(sim.trace, seq, data=7), [Dice("d1")])
    assert wrong.disagreements[0].event.seq == seq
    assert "doesn't record the results of `choose`" in str(wrong)


class Lottery(Node):
    """A node that draws a number at the start, and reveals it only later."""

    tickets: int
    drawn: int = volatile(0)

    def on_start(self) -> None:
        self.drawn = self.choose(range(self.tickets))
        self.set_timer(Tick(0), 10)

    def on_tick(self, t: Tick) -> None:
        self.note("drawn", self.drawn)


@pytest.mark.parametrize(("tickets", "ok"), [(256, True), (300, False)])
def test_a_hidden_choice_among_many_options_is_found_or_the_limit_is_reported(tickets, ok) -> None:
    sim = Simulation([Lottery("a", tickets=tickets)])
    sim.run(20)
    last_ticket = changed(sim.trace, sim.trace.notes("drawn")[0].seq, data=tickets - 1)
    found = replay(last_ticket, sim.trace.nodes)
    assert found.ok is ok
    assert ("may have dropped the right one" in str(found)) is not ok


class Diary(Node):
    entries: tuple[Put, ...] = durable(())

    def on_start(self) -> None:
        self.set_timer(Tick(0), 1)

    def on_tick(self, timer: Tick) -> None:
        self.entries += (Put("x", len(self.entries)),)
        self.set_timer(Tick(0), 1)


def test_a_step_inspects_only_the_new_entries_of_a_log(monkeypatch: pytest.MonkeyPatch) -> None:
    sim = Simulation([Diary("n1")])
    sim.run(1_000)
    inspect = mock.Mock(wraps=shapes.all_immutable)
    monkeypatch.setattr(shapes, "all_immutable", inspect)
    assert replay(sim.trace, [Diary("n1")]).ok
    assert 0 < sum(len(call.args[0]) for call in inspect.call_args_list) < 20 * 1_000


class Clock(Node):
    """A node that notes the time on its clock."""

    def on_start(self) -> None:
        self.note("time", self.now_ms)
        self.set_timer(Tick(0), (5, 9))

    def on_tick(self, t: Tick) -> None:
        self.note("time", self.now_ms)
        self.set_timer(t, (5, 9))


def test_a_skewed_clock_is_replayed() -> None:
    sim = Simulation([Clock("k1")], seed=3)
    sim.run(50)
    sim.skew("k1", offset_ms=500, rate=1.3)
    sim.run(50)
    sim.kill("k1")
    sim.restart("k1")
    sim.run(50)
    assert replay(sim.trace, [Clock("k1")]).ok


class Fragile(Node):
    """A node that fails in its third step, by an error or an unknown receiver."""

    how: str
    seen: int = durable(0)

    def on_start(self) -> None:
        self.set_timer(Tick(0), 5)

    def on_tick(self, t: Tick) -> None:
        self.seen += 1
        self.set_timer(t, 5)
        if self.seen == 3 and self.how == "raise":
            raise RuntimeError("enough")
        if self.seen == 3 and self.how == "nobody":
            self.send("nobody", Ball(1))


@pytest.mark.parametrize("how", ["raise", "nobody"])
def test_a_recorded_failure_agrees_and_an_unrecorded_one_does_not(how: str) -> None:
    sim = Simulation([Fragile("f1", how=how)])
    with pytest.raises(Exception, match=r"enough|no such node"):
        sim.run(100)
    assert sim.trace.of("error")
    assert replay(sim.trace, [Fragile("f1", how=how)]).ok
    other = replay(sim.trace, [Fragile("f1", how="well")])
    assert other.disagreements
    assert "(error error=" in str(other) or "isn't in the trace" in str(other)


class Asker(Node):
    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        self.send(WORLD, Invoked(m.operation))
        self.send(WORLD, Returned("ok", 1))


def test_an_effect_without_a_step_is_a_gap() -> None:
    sim = Simulation([Echo("a", friend="a")], client=None)
    sim.add_client(Asker("c1"))
    sim.submit("c1", Put("x", 1))
    sim.run(1)
    assert replay(sim.trace, [Asker("c1")]).ok
    seq = first(sim.trace, "invoke")
    without = Trace()
    without.events = [e._replace(cause=None) if e.seq == seq else e for e in sim.trace.events]
    without.events = [
        e._replace(kind="note", node=None, data={"name": "", "data": 0})
        if e.kind == "deliver" and e.node == "c1"
        else e
        for e in without.events
    ]
    (found,) = replay(without, [Asker("c1")]).disagreements
    assert "not the step of c1" in found.message


# ---- misuse --------------------------------------------------------------------------------------


def test_misuse_raises_a_clear_error() -> None:
    trace, nodes = RUN
    with pytest.raises(UnknownName, match="no node in the trace 'n9'"):
        replay(trace, [Echo("n9", friend="n1")])
    with pytest.raises(ScenarioError, match="at least one node"):
        replay(trace, [])
    brief = Simulation(Raft.group(3), record=False)
    brief.run(10)
    with pytest.raises(TraceError, match="recorded without messages"):
        replay(brief.trace, nodes[:3])

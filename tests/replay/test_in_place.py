"""Large nodes are replayed in place, with the same results as if each step copied them."""

import pytest

from clusterlab import Node, Trace, durable, volatile
from clusterlab.core.node import Start
from clusterlab.replay import in_place
from clusterlab.replay.choices import ScriptEnv
from clusterlab.replay.drawings import Drawings
from clusterlab.replay.replay import replay
from tests.replay.runs import Ledger, Writer, compacting_raft, large_ledger


@pytest.fixture
def copying(monkeypatch):
    """A function that calls another one while no step is taken in place."""

    def call(work):
        with monkeypatch.context() as patch:
            patch.setattr(in_place, "_is_large", lambda _: False)
            return work()

    monkeypatch.setattr(in_place, "UNDO_STEPS_MAX", 7)
    monkeypatch.setattr(in_place, "SIZE_CHECK_STEPS", 8)
    return call


def outcome(trace, nodes):
    result = replay(trace, nodes)
    states = {name: node.state() for name, node in result.nodes.items()}
    problems = [problem.event for problem in result.disagreements]
    return problems, result.steps, result.choices, result.disks, result.timers, states


def figures(trace):
    drawings = Drawings(trace)
    drawings.follow(len(trace))
    return drawings.changes


@pytest.mark.long
@pytest.mark.parametrize("run", [large_ledger, compacting_raft])
def test_a_replay_and_its_figures_are_the_same_as_with_copies(run, copying):
    trace = run().trace
    found = outcome(trace, trace.nodes)
    assert found[0] == []
    assert found == copying(lambda: outcome(trace, trace.nodes))
    assert figures(trace) == copying(lambda: figures(trace))


@pytest.mark.long
@pytest.mark.extra(except_for=["no write"])
@pytest.mark.parametrize("mistake", ["another value", "an extra key", "no write", "an exception"])
def test_a_large_node_that_diverges_is_reported_with_its_last_correct_state(mistake, copying):
    class Changed(Ledger):
        def on_write(self, src, m):
            super().on_write(src, m)
            if m.key == 70 and mistake == "another value":
                self.balances[20][-1] = 7
            elif m.key == 70 and mistake == "an extra key":
                self.balances[-5] = []
            elif m.key == 70 and mistake == "no write":
                self.balances[20].pop()
            elif m.key == 70:
                raise KeyError(m.key)

    trace = Trace(**large_ledger().trace.meta)
    trace.events, trace.nodes = large_ledger().trace.events, (Changed("ledger"), Writer("writer"))
    found = outcome(trace, trace.nodes)
    (problem,) = found[0]
    assert trace[problem.cause].data["msg"].key == 70
    assert 70 not in found[-1]["ledger"]["seen"]
    assert found == copying(lambda: outcome(trace, trace.nodes))
    drawn = figures(trace)
    assert [] in [change.figures for change in drawn], "a node that has diverged has no figures"
    assert drawn == copying(lambda: figures(trace))


@pytest.mark.long
@pytest.mark.parametrize("work", [lambda trace: replay(trace, trace.nodes), figures])
def test_a_large_node_is_rarely_copied(work, monkeypatch):
    trace, copied, copy = compacting_raft().trace, [], Node.copy
    monkeypatch.setattr(in_place, "SIZE_CHECK_STEPS", 2)
    monkeypatch.setattr(Node, "copy", lambda node: copied.append(node) or copy(node))
    work(trace)
    large = [node for node in copied if len(getattr(node, "machine", None) or ()) > 40]
    assert len(large) < 20 < len(copied)


@pytest.mark.parametrize(
    ("recorded", "is_used"), [((1, 2), True), ((1, 2.0), False), ((1,), False)]
)
def test_a_log_is_replaced_only_by_the_same_log_from_the_trace(recorded, is_used, monkeypatch):
    class Large(Node):
        items: dict = volatile(dict.fromkeys(range(500)))
        log: tuple = durable(tuple(range(1, 3)))

    monkeypatch.setattr(in_place, "UNDO_STEPS_MAX", 1)
    monkeypatch.setattr(in_place, "SIZE_CHECK_STEPS", 1)
    steps, node = in_place.InPlaceSteps(), Large("n1")
    for _ in range(3):
        node, effects = steps.try_step(node, Start(), ScriptEnv(0, (), 0), {}, {"log": recorded})
        assert effects == ()
    assert (node.log is recorded) == is_used


def test_copies_of_a_large_node_become_rarer_as_the_run_goes_on(monkeypatch):
    class Large(Node):
        items: dict = volatile(dict.fromkeys(range(500)))

    copied, copy = [], Node.copy
    monkeypatch.setattr(in_place, "UNDO_STEPS_MAX", 1)
    monkeypatch.setattr(in_place, "SIZE_CHECK_STEPS", 1)
    monkeypatch.setattr(Node, "copy", lambda node: copied.append(node) or copy(node))
    steps, node, counts = in_place.InPlaceSteps(), Large("n1"), []
    for _ in range(2_000):
        node, _ = steps.try_step(node, Start(), ScriptEnv(0, (), 0), {}, {})
        counts.append(len(copied))
    assert counts[200] < counts[-1] < 2 * counts[200]

"""The deep search's runs with one precise fault, and its model checks from prepared states."""

import pytest

from clusterlab import Faults, Message, Model, Node, Timer, deep_search, durable, volatile
from clusterlab.check import always
from clusterlab.core.faults import Link, Skew
from clusterlab.fuzz.guided.seeds import Branch, branched, situation_case, situation_seed
from clusterlab.fuzz.model_checking import check_models
from clusterlab.fuzz.rare_states import check_prepared_states
from clusterlab.fuzz.run import runner_for
from clusterlab.protocols.raft import Raft


class Tick(Timer):
    pass


class Ping(Message):
    number: int


class Counter(Node):
    """Sends two numbers every 20 ticks, and notices if they swap, but only after a while."""

    friend: str
    ticks: int = volatile(0)
    latest: int = volatile(0)
    is_confused: bool = volatile(False)

    def on_start(self):
        self.set_timer(Tick(), 5)

    def on_tick(self, t):
        self.ticks += 1
        self.set_timer(Tick(), 5)
        if self.ticks % 20 == 0:
            self.send(self.friend, Ping(self.ticks))
            self.send(self.friend, Ping(self.ticks + 1))

    def on_ping(self, src, m):
        self.is_confused |= 100 < m.number == self.latest - 1
        self.latest = m.number


@pytest.mark.long
def test_a_search_from_a_prepared_state_finds_what_one_from_the_start_cannot():
    model = Model(
        lambda: [Counter("a", friend="b"), Counter("b", friend="a")],
        properties=always("InOrder", lambda state: not any(n.is_confused for n in state.nodes)),
        faults=Faults(fault_phase_ms=1000, crashable=0),
    )
    assert check_models([model], 2000).counterexample is None
    seed = situation_seed(0, 3)  # only crashes, which this model rules out
    assert runner_for(model).run(seed).ok
    report = check_prepared_states([model], [(seed, 650)], 2000).counterexample
    assert report.property == "InOrder"
    assert "InOrder" in str(report.story())
    assert report.diagnose().steps


class Forgetful(Node):
    """Saves that it has begun a job, but not which one."""

    has_begun: bool = durable(False)
    job: int = volatile(0)

    def on_start(self):
        assert self.job or not self.has_begun
        self.set_timer(Tick(), 10)

    def on_tick(self, t):
        self.has_begun, self.job = True, 1
        self.set_timer(Tick(), 10)


def test_a_lone_server_is_crashed():
    model = Model(lambda: [Forgetful("a")], faults=Faults(fault_phase_ms=500))
    run = runner_for(model).run(situation_seed(0, 0))
    assert "AssertionError" in run.violation.explanation
    assert not deep_search(model, runs=4, model_check=False, check_determinism=False).ok


def test_situation_runs_inject_their_fault_and_can_be_replayed_from_their_schedule():
    runner = runner_for(Model(Raft.group, faults=Faults(fault_phase_ms=1500)))
    for case, kind in enumerate(("drop_message", "release_message", "restart", "restart")):
        run = runner.run(seed := situation_seed(5, case))
        assert run.ok
        assert run.trace.of(kind)
        again = runner.run(seed, run.schedule)
        assert [*again.trace.of(kind)][:1] == [*run.trace.of(kind)][:1]


def test_situation_runs_inject_only_the_faults_that_the_model_allows():
    faults = Faults(fault_phase_ms=1000, crashable=0, without=(Link, Skew))
    runner = runner_for(Model(Raft.group, faults=faults))
    for case in range(4):
        trace = runner.run(situation_seed(1, case)).trace
        assert not trace.of("kill", "link", "skew", "hold_message", "drop_message")


def test_no_seed_of_a_guided_search_is_a_situation_seed():
    assert situation_case(situation_seed(17, 5)) == 5
    assert {situation_case(seed) for seed in (3, -17, branched(-17, Branch(799, 5)))} == {None}


def test_a_passing_deep_search_reports_both_kinds_of_preparation():
    model = Model(Raft.group, faults=Faults(fault_phase_ms=600))
    report = deep_search(model, runs=2, check_determinism=False)
    assert (report.ok, report.seeds, report.situation_runs) == (True, 2, 1)
    assert "1 prepared state" in str(report)

"""Model checking the experiments' bounded models with `--engine check`."""

from dataclasses import replace
from itertools import count
from types import SimpleNamespace

import pytest

from clusterlab.check.invariants.raft import ELECTION_SAFETY
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model
from clusterlab.core.errors import ScenarioError
from clusterlab.course.planted_bugs.raft_election import ForgetsItsVote
from clusterlab.experiments import known
from clusterlab.experiments.bounded_model import BoundedModel
from clusterlab.experiments.paxos.models import two_distinguished_proposers
from clusterlab.experiments.raft.failover import RaftFailover
from clusterlab.experiments.raft.figure_8 import CountsCopies
from clusterlab.experiments.raft.models import figure_8
from clusterlab.protocols.distinguished_proposer import Distinguished
from tests.effort import sample


@pytest.mark.extra(except_for=["split-brain", "paxos-duel", "commit-in-doubt", "failover-failback"])
@pytest.mark.parametrize("name", sample(name for name, one in known("sim").items() if one.models))
def test_model_checking_gives_the_expected_result(name):
    experiment = known("sim")[name]()
    output = []
    outcome = experiment.run(engine="check", say=output.append)
    assert outcome.ok, outcome.failures()
    assert outcome.states > 0
    assert len(outcome.checks) == len(experiment.models)
    broken = any(model.breaks for model in experiment.models)
    assert bool(len(outcome.trace)) == broken, "what goes wrong can be looked at"


@pytest.mark.long
def test_an_unexpected_result_fails_the_check():
    class Mistaken(RaftFailover):
        # It is expected to be in order, and then to be broken in another way.
        models = (figure_8(CountsCopies), figure_8(CountsCopies, "ElectionSafety"))

    outcome = Mistaken().run(engine="check")
    assert [check.ok for check in outcome.checks] == [False, False]
    assert "but n2, the leader of term 4, doesn't have" in outcome.checks[0].explanation


@pytest.mark.extra
def test_an_infinite_model_is_searched_deeply_enough():
    class AdoptsNothing(Distinguished):
        def pick_value(self):
            return self.requested_value()

    assert two_distinguished_proposers().explore(node=AdoptsNothing).property == "ChosenAgreement"


def test_an_unfinished_search_does_not_pass():
    (whole,) = RaftFailover.models
    model = whole.model_for(whole.node)
    cut_off = replace(model, bounds=replace(model.bounds, states_max=100))
    small = replace(whole, model_for=lambda _: cut_off)
    assert not small.is_as_expected(small.explore())


def test_a_timing_experiment_suggests_another_engine():
    with pytest.raises(ScenarioError, match="--engine sim or --engine live"):
        known("sim")["raft-lease-skew"]().run(engine="check")


def test_the_command_prints_the_shortest_counterexample(command, tmp_path):
    page = tmp_path / "run.html"
    output = command("run", "split-brain-naive", "--engine", "check", "--html", str(page))
    assert "OnePrimary can be violated" in output
    assert "n1 and n2 are primary at the same time" in output
    assert "OnePrimary is violated" in page.read_text(encoding="utf-8"), "with its story"


@pytest.mark.long
def test_the_command_saves_no_trace_without_a_violation(command, tmp_path):
    trace = tmp_path / "run.jsonl"
    output = command("run", "split-brain-stonith", "--engine", "check", "--trace", str(trace))
    assert "there is no run to save" in output
    assert not trace.exists()


def test_a_passing_model_is_enlarged_until_time_runs_out(monkeypatch):
    clock = SimpleNamespace(monotonic=count(step=1000).__next__)  # each round takes 1,000 s
    monkeypatch.setattr("clusterlab.experiments.bounded_model.time", clock)
    model = next(w for w in known("sim")["split-brain-stonith"].models if w.breaks is None)
    further = model.explore_further(2500)
    assert (further.increase, further.is_finished) == (2, True)
    assert further.report.verdict != "violated"
    assert further.describe().startswith(f"also none with each bound raised by {further.increase}")
    assert model.explore_further(0.0) is None


@pytest.mark.long
def test_a_violation_in_a_larger_model_fails_the_check():
    """With one timer each, no term has two leaders. With two, a forgotten vote causes one."""
    once = BoundedModel(
        "One election, and a crash",
        ForgetsItsVote,
        lambda server: Model(
            server.group(3),
            properties=ELECTION_SAFETY,
            bounds=Bounds(
                timers={"ElectionTimeout": 1, "HeartbeatDue": 0},
                crashes=1,
                constraint=lambda node: node.current_term <= 1,
            ),
        ),
    )

    class Once(RaftFailover):
        models = (once,)

    assert Once().run(engine="check").ok
    outcome = Once().run(engine="check", further_s=600)
    assert not outcome.ok
    assert "raised by 1, there is a violation" in outcome.checks[0].explanation

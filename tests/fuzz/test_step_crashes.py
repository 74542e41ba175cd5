"""The deep search crashes servers in their steps, and so tests algorithms that run only once."""

from dataclasses import replace

import pytest

from clusterlab import (
    Faults,
    Message,
    Model,
    Node,
    deep_search,
    durable,
    eventually,
    fuzz_model,
)
from clusterlab.cli import FAILED
from clusterlab.core.faults import Kill
from clusterlab.exercises import FuzzCheck
from clusterlab.fuzz import run_seed
from clusterlab.fuzz.guided.search import crash_seeds
from clusterlab.fuzz.report import details_of

NAMES = ("a", "b", "c")


class Go(Message):
    pass


class News(Message):
    pass


class BestEffort(Node):
    """Node a broadcasts once, either when it starts or when b tells it to."""

    at_start: bool
    has_news: bool = durable(False)

    def on_start(self):
        if self.at_start and self.id == "a":
            self.on_go("a", Go())
        elif not self.at_start and self.id == "b":
            self.send("a", Go())

    def on_go(self, src, m):
        self.broadcast(News(), ("b", "c"))

    def on_news(self, src, m):
        self.has_news = True


class Relaying(BestEffort):
    def on_news(self, src, m):
        if not self.has_news:
            self.broadcast(News(), ("b", "c"))
        self.has_news = True


AGREEMENT = eventually("Agreement", lambda state: state["b"].has_news == state["c"].has_news)


def broadcast(cls, *, at_start):
    return Model(
        [cls(name, at_start=at_start) for name in NAMES],
        properties=AGREEMENT,
        faults=Faults(links="reliable", failures="crash-stop", crashable=["a"]),
    )


AT_START, LATER = broadcast(BestEffort, at_start=True), broadcast(BestEffort, at_start=False)
RELAYED = broadcast(Relaying, at_start=True)


@pytest.mark.long
@pytest.mark.parametrize("name", ["AT_START", "LATER"])
def test_a_crash_in_the_middle_of_a_broadcast_is_found_and_replayed(name, command):
    model = globals()[name]
    report = fuzz_model(model, crash_seeds([model], 10, 0))
    assert report.property == "Agreement"
    output = command("debug", f"{__name__}:{name}", "--seed", str(report.seed), code=FAILED)
    assert "Agreement" in output
    assert "crashed servers stay down" in " ".join(output.split())


@pytest.mark.long
@pytest.mark.parametrize("at_start", [True, False])
def test_a_broadcast_that_is_relayed_passes(at_start):
    report = deep_search(broadcast(Relaying, at_start=at_start), 20)
    assert report.ok
    assert "Crashes in steps: 10 more runs" in details_of(report)
    assert "idle" not in str(report)


def test_no_message_is_taken_back_without_the_crash_of_its_sender():
    failure = fuzz_model(AT_START, crash_seeds([AT_START], 10, 0)).run
    rest = [entry for entry in failure.schedule if not isinstance(entry[1], Kill)]
    assert rest
    assert run_seed(AT_START, seed=failure.seed, schedule=rest).ok


@pytest.mark.long
@pytest.mark.parametrize("model", [AT_START, LATER])
def test_plain_fuzzing_moves_late_faults_to_the_work(model):
    report = fuzz_model(model, range(30))
    assert report.property == "Agreement"
    assert run_seed(model, seed=report.seed, schedule=report.run.schedule).violations
    diagnosis = " ".join(str(report.diagnose()).split())
    assert (
        "a crashes in the middle of a broadcast: it sends News to b, but not to c." in diagnosis
        or "When a crashes, it loses what it still has in flight: News to c." in diagnosis
    )
    assert "DropMessage" not in diagnosis
    assert fuzz_model(RELAYED, range(30)).ok


@pytest.mark.long
def test_an_exercise_crashes_an_algorithm_before_it_has_finished():
    check = FuzzCheck("runs", lambda answer: broadcast(answer, at_start=False), range(30))
    assert check(BestEffort, print).broken == "Agreement"
    assert check(Relaying, print).ok


def test_faults_of_the_network_are_moved_too():
    model = replace(LATER, faults=Faults(failures="none"))
    assert fuzz_model(model, range(100), until_violation=True).property == "Agreement"


def test_faults_that_all_hit_an_idle_cluster_are_inconclusive(monkeypatch):
    monkeypatch.setattr("clusterlab.fuzz.run._Run.repeat_while_busy", lambda _, late: late)
    report = fuzz_model(LATER, range(5))
    assert report.inconclusive
    assert "every fault hit an idle cluster" in str(report)


@pytest.mark.parametrize(
    "faults", [Faults(links="reliable", failures="none"), Faults(fault_phase_ms=0)]
)
def test_a_model_without_crashes_gets_no_such_runs(faults):
    assert not list(crash_seeds([Model(LATER.nodes, faults=faults)], 4, 0))

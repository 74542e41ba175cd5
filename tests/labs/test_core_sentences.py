"""Captions and first answers to "Why?" say what a teacher would say about the core labs' runs."""

import pytest

from clusterlab import Buy, Client, run_experiment, show
from clusterlab.cluster import ENGINE_VARIABLE
from clusterlab.course.lab_07_computing_clusters.search_answers import (
    DeadlineSolution,
    HedgeSolution,
)
from clusterlab.course.shop import count_tickets
from clusterlab.exercises.catalog import find_exercise
from clusterlab.notebook.captions import captions
from clusterlab.notebook.run_answer import _add_load, demo_of
from clusterlab.protocols.failover import FailoverManager
from clusterlab.protocols.replication import Asynchronous
from clusterlab.replay.drawings import Drawings
from clusterlab.replay.explaining.disclosure import Disclosure
from clusterlab.replay.explaining.explainer import Explainer
from clusterlab.replay.explaining.step_history import StepHistory
from clusterlab.sim import Simulation
from clusterlab.views import charts
from clusterlab.views.damage import damage_in
from clusterlab.views.moments import KINDS, Moments
from tests.labs.test_core_story import leaders, orders_in
from tools.labs.reader import Reader


@pytest.fixture(autouse=True)
def simulated(monkeypatch):
    monkeypatch.setenv(ENGINE_VARIABLE, "sim")


def explainer_of(trace):
    marks = [mark for mark in damage_in(trace) if mark.amount > 0]
    return Explainer(StepHistory(trace), Disclosure((), True), marks)


def answer(trace, **question):
    return explainer_of(trace).reply({"seq": len(trace), **question}).parts[0]["text"]


def offered(trace, count=1):
    """The first questions that "Why?" offers, each with the first sentence of its answer."""
    parts = explainer_of(trace).suggestions({"seq": len(trace)})[:count]
    return [(part["text"], answer(trace, **part["ask"])) for part in parts]


def slow_captions(trace):
    drawings = Drawings(trace)
    drawings.follow(len(trace))
    moments = Moments(drawings, KINDS).follow(len(trace))
    return {m.kind: [one.chapter.text for one in moments if one.kind == m.kind] for m in moments}


def running(exercise, solution):
    """The cluster that `run_answer` starts, after a second."""
    demo = demo_of(find_exercise(exercise), solution)
    cluster = Simulation(demo.nodes, network=demo.network)
    _add_load(cluster, demo)
    cluster.run(1000)
    return cluster


def lab_at(number, code):
    """A lab in which only the imports and the cell with this code have run."""
    lab = Reader(number)
    lab.run_imports()
    lab.skip_to(code)
    lab.run_through(code)
    return lab


# --- Lab 01 ---


def test_a_search_that_hangs_names_the_crashed_worker():
    lab = Reader("01")
    lab.run_through("start_search()")
    lab.cluster.kill("n2")
    lab.cluster.run(1900)
    assert all(missing >= {1} for missing in lab.cluster.state("leader")["missing"].values())
    expected = "The leader is still waiting for n2's part of the request, and n2 has crashed."
    assert offered(lab.cluster.trace) == [("Why hasn't the leader responded?", expected)]


@pytest.mark.parametrize(
    ("exercise", "crashed", "results", "expected"),
    [
        ("deadline", ["n2"], {(3, 4)}, "reached its deadline while waiting for n2's part"),
        ("deadline", ["leader"], set(), "has crashed, and no worker can take its place"),
        ("hedge", ["n1"], {(4, 4)}, "got n1's part from its replica, n2, with a hedged request"),
        ("hedge", ["n1", "n2"], set(), "n1's part of the request, and n1 and n2 have crashed"),
    ],
)
def test_the_first_answer_about_a_learners_leader(exercise, crashed, results, expected):
    cluster = running(f"01/{exercise}", HedgeSolution if exercise == "hedge" else DeadlineSolution)
    for node in crashed:
        cluster.kill(node)
    cluster.run(1800)
    assert {op.value for op in cluster.history.ok() if op.invoked_ms > 1000} == results
    questions, answers = zip(*offered(cluster.trace, 6), strict=True)
    assert expected in answers[0]
    assert not [text for text in questions + answers if "Work:" in text]


# --- Lab 05 ---


def test_a_restarted_primary_discards_tickets_and_the_next_outage_comes_first():
    cluster = running("05/catch-up", Asynchronous)
    cluster.kill("n1")
    cluster.run(800)
    cluster.restart("n1")
    cluster.run(300)
    lost = count_tickets(cluster).lost
    name, seat = lost[0].customer, lost[0].seat
    expected = f"n1 discarded {name}'s order for seat {seat}, although {name} already had the"
    assert offered(cluster.trace)[0][1].startswith(expected)
    moments = slow_captions(cluster.trace)
    assert "election" not in moments
    assert moments["takeover"][-1].endswith(f"But n2 is behind: {len(lost)} tickets lost.")

    cluster.add_client(Client("client", servers=("n1", "n2")))
    cluster.invoke("client", Buy(seat, "you"))
    cluster.kill("m")
    cluster.kill("n2")
    cluster.run(800)
    assert count_tickets(cluster).sold_twice
    assert offered(cluster.trace)[0][1].endswith("m hasn't promoted n1: m crashed.")


def test_a_commit_that_a_crash_erased_is_not_denied():
    cluster = Simulation(Asynchronous.group(2, lag_ms=400))
    cluster.run_until_leader()
    cluster.add_client(Client("client", servers=("n1", "n2")))
    cluster.submit("client", Buy(1, "Ada"))
    cluster.run_until(lambda: len(cluster.state("n1")["log"]) == 2)
    cluster.kill("client")  # n1 has committed the order, but Ada gets no ticket
    cluster.kill("n1")
    cluster.run(800)
    cluster.restart("n1")
    cluster.run(500)
    text = answer(cluster.trace, ask="replaced", node="n1", index=2)
    assert text.startswith("n1 replaced Ada's order for seat 1 with the no-op")
    assert slow_captions(cluster.trace)["overwrite"][-1].endswith("so it discards #1 Ada.")


class PicksOldest(FailoverManager):
    def pick(self):
        return min(self.ends, key=self.ends.get)


@pytest.mark.parametrize(
    ("manager", "is_behind", "expected"),
    [
        (FailoverManager, True, "m promoted n3, whose log was newer than n2's: n3 had {n3} "),
        (PicksOldest, True, "m promoted n2, although its log was older than n3's: n2 had {n2} "),
        (FailoverManager, False, "m promoted n2 in a tie: the logs of n2 and n3 were equally"),
    ],
)
def test_a_promotion_is_explained_by_the_logs_of_the_backups(manager, is_behind, expected):
    cluster = running("05/manager", manager)
    if is_behind:
        cluster.link("n1", "n2", block=True)
        cluster.run_until(lambda: len(cluster.state("n3")["log"]) > len(cluster.state("n2")["log"]))
    cluster.kill("n1")
    cluster.run(100)
    lengths = {name: len(cluster.state(name)["log"]) for name in ("n2", "n3")}
    assert (lengths["n2"] < lengths["n3"]) == is_behind
    cluster.run(500)
    text = answer(cluster.trace, ask="role", node=cluster.leader())
    assert text.startswith(expected.format(**lengths))


def test_the_split_brain_replay_counts_the_damage():
    split = lab_at("05", "split.partition").split
    *_, promoted, _, end = show(split, chapters=captions("05/split")).chapters
    assert f"two primaries have sold {len(count_tickets(split).sold_twice)} seats twice" in end.text
    assert "lacks n1's latest tickets" in promoted.text
    at_ms = split.trace[promoted.seq].at_ms
    sold = {op.call for op in split.history.ok() if op.value is True and op.returned_ms < at_ms}
    assert sold - {*orders_in(split, "n2")}


@pytest.mark.long
def test_the_table_and_the_chart_of_flapping_agree():
    """With this seed, the manager also reappoints a primary, and promotions are at their fewest."""
    outcome = run_experiment("failover-flapping", engine="sim", seed=4, quiet=True)
    assert outcome.ok
    summary = charts.roles(outcome.traces["no hold-down"]).layout.title.subtitle.text
    changes = summary.partition("; ")[2].split()[0]
    assert any(f"{changes} promotions instead of" in str(check) for check in outcome.checks)


# --- Lab 09 ---


@pytest.mark.long
@pytest.mark.parametrize("partition_ms", [500, 1200, 1500])
def test_the_answers_after_healing_name_the_two_primaries(partition_ms):
    lab = Reader("09")
    lab.run_through("pair.ensure")
    lab.pair.partition(["n1"], ["n2"])
    lab.pair.run(partition_ms)
    assert len(leaders(lab.pair)) == 2
    lab.pair.heal()
    lab.pair.run(600)
    answers = {question.split()[-1]: text for question, text in offered(lab.pair.trace, 2)}
    assert answers["twice?"].startswith("n1 and n2 were both acting as primary.")
    assert "n1 had taken over" in answers["lost?"]


# --- Lab 14 ---


@pytest.mark.long
def test_the_promises_for_a_reused_ballot_are_duplicates_from_before_the_crash():
    search = lab_at("14", "class ForgetfulProposer").search
    trace, chapters = search.trace, show(search, chapters=captions("14/reuse")).chapters
    copies = [trace[chapter.seq] for chapter in chapters if "A duplicate of" in chapter.text]
    assert len(copies) == 2
    for arrival in copies:
        duplicate = trace[arrival.cause]
        assert duplicate.kind == "duplicate"
        assert duplicate.cause < trace.of("kill")[0].seq
    assert "a duplicate of a promise that a1 sent" in answer(trace, ask="event", seq=copies[0].seq)
    assert answer(trace, ask="latest").endswith("because it forgot that ballot in a crash.")

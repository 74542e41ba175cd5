"""`run_answer`: a cluster made of the learner's class."""

import pytest

from clusterlab import (
    Cluster,
    Raft,
    ScenarioError,
    be_the_network,
    check_exercise,
    run_answer,
    show,
    your_answer,
)
from clusterlab._authoring.solutions import solution
from clusterlab.core.spec import Put
from clusterlab.exercises import Demo, Exercise, check
from clusterlab.exercises.catalog import exercises, find_exercise
from clusterlab.exercises.feedback import Feedback
from clusterlab.notebook import run_answer as module
from clusterlab.protocols.client import Client
from clusterlab.views.cluster_view import ClusterView
from clusterlab.workspace import progress
from tools.labs.notebooks import ROOT

NAME = "15/step-down"


@pytest.fixture(autouse=True)
def checked(monkeypatch, tmp_path):
    """The classes that were checked. A class passes unless it is named Wrong."""
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    monkeypatch.setenv("CLUSTERLAB_ENGINE", "sim")
    classes = []

    def examine(exercise, answer):
        classes.append(answer)
        return Feedback(exercise.name, answer.__name__ != "Wrong", "")

    monkeypatch.setattr(check, "_verdict_on", examine)
    return classes


def solved(name):
    source, names = solution(name, ROOT / "solutions")
    exec(source, names)  # noqa: S102
    return list(names.values())[-1]


def test_the_cluster_is_made_of_the_learners_class():
    answer = solved(NAME)
    cluster = run_answer(NAME, answer).cluster
    assert {type(node) for node in cluster.trace.nodes} == {answer}
    assert cluster.run_until_leader() in cluster.servers


def test_a_class_is_checked_only_once(checked):
    first, second = solved(NAME), solved(NAME)
    check_exercise(NAME, first)
    for answer in (first, second, second):
        run_answer(NAME, answer)
    assert checked == [first, second]


def test_a_second_call_stops_the_first_cluster():
    first, second = (run_answer(NAME, solved(NAME)).cluster for _ in range(2))
    assert (first.is_running, second.is_running) == (False, True)


@pytest.mark.parametrize(
    ("next_view", "keeps_running"),
    [
        (lambda _: be_the_network(Raft.group(3)), False),
        (lambda _: show(Cluster(Raft.group(3)).trace), False),
        (lambda cluster: show(cluster.trace), True),
    ],
    ids=["puzzle", "other replay", "own replay"],
)
def test_displaying_a_different_run_stops_the_cluster(next_view, keeps_running):
    run = run_answer(NAME, solved(NAME))
    run._ipython_display_()
    assert run.cluster.is_running
    next_view(run.cluster)._ipython_display_()
    assert run.cluster.is_running is keeps_running
    run.cluster.stop()


def test_an_unfinished_or_failing_class_gets_a_message_and_no_cluster():
    class Empty(Raft):
        def handle_higher_term(self, term): ...

    class Wrong(Raft):
        def handle_higher_term(self, term):
            self.current_term = term

    empty, wrong = run_answer(NAME, Empty), run_answer(NAME, Wrong)
    assert (empty.cluster, wrong.cluster) == (None, None)
    assert "isn't finished" in repr(empty)
    assert "hasn't passed" in repr(wrong)


@pytest.mark.parametrize("name", [n for n in exercises() if n.startswith(("15/", "16/"))])
def test_the_leaders_indexes_are_hidden_until_lab_16_has_introduced_them(name, monkeypatch):
    views = []
    monkeypatch.setattr(
        module, "watch", lambda run, hide: views.append(ClusterView(run.trace, hide=hide))
    )
    run = run_answer(name, solved(name))
    run.cluster.run(1_500)
    run._ipython_display_()
    assert ("nextIndex" in views[0].svg()) == (name == "16/commit-rule")


def test_a_quiz_has_no_cluster():
    with pytest.raises(ScenarioError, match="quiz"):
        run_answer("12/histories", {})


def test_operations_repeat_if_the_demo_has_an_interval(monkeypatch):
    def demo(answer):
        client = Client("c1", servers=("n1", "n2", "n3"))
        return Demo(answer.group(3), [client], [("c1", Put("x", 1))], every_ms=200)

    exercise = find_exercise(NAME)._replace(demo=demo)
    monkeypatch.setattr(module, "find_exercise", lambda _: exercise)
    cluster = run_answer(NAME, solved(NAME)).cluster
    cluster.run(1_500)
    assert sum(operation.outcome == "ok" for operation in cluster.history) > 3


@pytest.mark.long
def test_every_demo_runs_its_exercises_solution():
    notebooks = "".join(path.read_text("utf-8") for path in ROOT.glob("solutions/*/*.ipynb"))
    for name, exercise in exercises().items():
        is_used = f'run_answer(\\"{name}\\"' in notebooks
        if isinstance(exercise, Exercise) and (exercise.demo or is_used):
            answer = solved(name)
            cluster = run_answer(name, answer).cluster
            cluster.run(500)
            assert any(isinstance(node, answer) for node in cluster.trace.nodes), name


def test_your_answer_is_the_class_that_passed_last(capsys, monkeypatch):
    monkeypatch.delitem(check.passing_answers, NAME, raising=False)
    assert your_answer(NAME, Raft) is Raft
    assert "Using our Raft" in capsys.readouterr().out
    passing = solved(NAME)
    check_exercise(NAME, passing)
    check_exercise(NAME, type("Wrong", (passing,), {}))
    assert your_answer(NAME, Raft) is passing
    with pytest.raises(ScenarioError, match="Did you mean"):
        your_answer("15/stepdown", Raft)

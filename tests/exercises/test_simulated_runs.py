"""Exercises are tested in the states that running nodes reach."""

import pytest

from clusterlab import Raft, check_exercise
from clusterlab.classroom.grading.remote.exercise_proxy import AnswerSandbox
from clusterlab.classroom.grading.submissions.notebooks import attempts_in
from clusterlab.core.effects import Deliver, Start
from clusterlab.exercises.catalog import answers, find_exercise, mistakes
from clusterlab.exercises.in_place import check_in_place
from clusterlab.exercises.simulated_runs import RunTest, histories
from clusterlab.exercises.unit_tests import GeneratedTests
from clusterlab.notebook.overview import progress
from clusterlab.workspace.progress import VARIABLE, add_record


def generated(name):
    return [check for check in find_exercise(name).checks if isinstance(check, GeneratedTests)]


def runs_check(name):
    (check,) = (one for one in generated(name) if isinstance(next(iter(one.tests())), RunTest))
    return check


def without_searches(name):
    return find_exercise(name)._replace(checks=tuple(generated(name)))


def mistake(name, words):
    (found,) = (one for one in mistakes(name) if words in one.feedback)
    return found


def checked_steps(name):
    """Yield each checked step's node, its event and the node's earlier events."""
    for test in runs_check(name).tests():
        for _, steps in histories(test.run, test.rule, find_exercise(name).base):
            events = [step.event for step in steps]
            for number, step in enumerate(steps):
                if step.before is not None:
                    yield step.before, step.event, events[:number]


SITUATIONS = {
    "a follower knows a leader": lambda node, *_: node.leader_id not in (None, node.id),
    "a commit index above zero": lambda node, *_: node.commit_index > 0,
    "uncommitted entries": lambda node, *_: 0 < node.commit_index < len(node.log),
    "a duplicate": lambda _, event, earlier: isinstance(event, Deliver) and event in earlier,
    "a restart": lambda _, __, earlier: earlier.count(Start()) > 1,
    "an even number of servers": lambda node, *_: len(node.members) % 2 == 0,
}


def test_the_runs_of_raft_reach_the_states_that_handwritten_tests_miss():
    steps = [*checked_steps("15/request-vote")]
    assert [name for name, holds in SITUATIONS.items() if not any(holds(*s) for s in steps)] == []


@pytest.mark.parametrize(
    ("name", "words", "expected"),
    [
        ("15/step-down", "only if it wasn't a follower", "should be None, but it is 'n"),
        ("15/request-vote", "reject each other forever", "should answer yes, but it answers no"),
        ("15/election-restriction", "its committed entries", "should answer no, but it answers"),
        ("16/append-entries", "at `prev` instead", "can't delete committed entry"),
        ("16/commit-rule", "cluster of one server", "is the only server in its cluster"),
        ("01/deadline", "after a restart", "KeyError"),
        ("05/manager", "empty log", "length 0"),
        ("09/fencing", "which server is writing", "should send Fenced(newest=3) to n1"),
        ("11/coordinator", "answers twice", "should return None"),
        ("14/proposer", "has abandoned", "has no ballot in progress"),
        ("24/controller", "by several pods", "makes none of these changes"),
    ],
)
def test_a_mistake_that_shows_only_in_a_running_node_is_named(name, words, expected):
    wrong = mistake(name, words)
    verdict = check_in_place(without_searches(name), wrong.answer)
    assert not verdict["passed"]
    assert expected in verdict["sentence"]
    assert verdict["mistake"] == wrong.feedback


@pytest.mark.parametrize("name", ["05/manager", "09/witness", "15/request-vote", "16/commit-rule"])
def test_correct_answers_may_make_other_choices_than_the_reference(name):
    for answer in answers(name)[0]:
        result = runs_check(name)(answer, lambda _: None)
        assert result.ok, result.explanation


KEEPS_THE_OLD_LEADER = """
from clusterlab import Raft, check_exercise

class MyFollower(Raft):
    def handle_higher_term(self, term):
        self.current_term, self.voted_for = term, None
        if self.role != "follower":
            self.leader_id = None
            self.become_follower()

check_exercise("15/step-down", MyFollower)
"""


def test_the_sandbox_gives_the_same_message():
    check = runs_check("15/step-down")
    (attempt,) = attempts_in("answer.py", KEEPS_THE_OLD_LEADER)["15/step-down"]
    with AnswerSandbox.for_exercise(find_exercise("15/step-down"), attempt.source) as sandbox:
        graded = check(sandbox.class_proxy(Raft), lambda _: None)
    local = check(mistake("15/step-down", "only if it wasn't a follower").answer, lambda _: None)
    assert not graded.ok
    assert graded.explanation == local.explanation


def test_an_exercise_stays_solved_when_its_answer_fails_a_stricter_check(tmp_path, monkeypatch):
    monkeypatch.setenv(VARIABLE, str(tmp_path / "progress.jsonl"))
    add_record("passed", "24/controller")
    before = progress().rows["lab 24"]["exercises passed"]
    assert before.startswith("1 of ")
    assert not check_exercise("24/controller", mistake("24/controller", "by several pods").answer)
    assert progress().rows["lab 24"]["exercises passed"] == before

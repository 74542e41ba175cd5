"""Exercises are tested in the states that running nodes reach."""

from dataclasses import dataclass, replace

import pytest

from clusterlab import Message, Node, Raft, check_exercise
from clusterlab.classroom.grading.remote.exercise_proxy import AnswerSandbox
from clusterlab.classroom.grading.submissions.notebooks import attempts_in
from clusterlab.core.effects import Deliver, Start
from clusterlab.core.node import durable, volatile
from clusterlab.exercises.assertions import sends
from clusterlab.exercises.catalog import answers, find_exercise, mistakes
from clusterlab.exercises.feedback import ended
from clusterlab.exercises.running.in_place import check_in_place
from clusterlab.exercises.simulated_runs import RunTest, histories
from clusterlab.exercises.small_models import SmallModelCheck
from clusterlab.exercises.unit_tests import GeneratedTests, UnitTest, as_received
from clusterlab.notebook.overview import progress
from clusterlab.protocols.failover import FailoverManager
from clusterlab.protocols.shared_storage import Fenced, Storage
from clusterlab.workspace.progress import VARIABLE, add_record


def generated(name):
    return [check for check in find_exercise(name).checks if isinstance(check, GeneratedTests)]


def small_models(name):
    return [check for check in find_exercise(name).checks if isinstance(check, SmallModelCheck)]


def runs_check(name):
    (check,) = (one for one in generated(name) if isinstance(next(iter(one.tests())), RunTest))
    return check


def without_searches(name):
    return find_exercise(name)._replace(checks=(*generated(name), *small_models(name)))


def mistake(name, words):
    return next(one for one in mistakes(name) if words in one.feedback)


def checked_steps(name):
    """Yield each checked step's node, its event and the node's earlier events."""
    for test in runs_check(name).tests():
        for _, steps in histories(test.run, test.rule, find_exercise(name).base):
            events = [step.event for step in steps]
            for number, step in enumerate(steps):
                if step.checked is not None:
                    yield step.checked.before, step.event, events[:number]


SITUATIONS = {
    "a follower knows a leader": lambda node, *_: node.leader_id not in (None, node.id),
    "a commit index above zero": lambda node, *_: node.commit_index > 0,
    "uncommitted entries": lambda node, *_: 0 < node.commit_index < len(node.log),
    "a duplicate": lambda _, event, earlier: isinstance(event, Deliver) and event in earlier,
    "a restart": lambda _, __, earlier: earlier.count(Start()) > 1,
    "an even number of servers": lambda node, *_: len(node.members) % 2 == 0,
}


def test_a_passing_answer_is_told_how_many_runs_were_simulated():
    check, answer = runs_check("15/step-down").within([]), answers("15/step-down")[0][0]
    assert check(answer, print).covered.startswith("4 simulated runs: ")


def test_the_runs_of_raft_reach_the_states_that_handwritten_tests_miss():
    steps = [*checked_steps("15/request-vote")]
    assert [name for name, holds in SITUATIONS.items() if not any(holds(*s) for s in steps)] == []


@pytest.mark.extra(
    except_for=["24/controller-by several pods-makes none of these changes", "09/fencing"]
)
@pytest.mark.parametrize(
    ("name", "words", "expected"),
    [
        ("15/step-down", "only if it wasn't a follower", "should be None, but it is 'n"),
        ("15/request-vote", "reject each other forever", "should answer yes, but it answers no"),
        ("15/election-restriction", "its committed entries", "should answer no, but it answers"),
        ("16/append-entries", "tries to delete committed", "can't delete committed entry"),
        ("16/commit-rule", "cluster of one server", "is the only server in its cluster"),
        ("07/deadline", "after a restart", "KeyError"),
        ("05/manager", "empty log", "length 0"),
        ("09/fencing", "before its latest mount", "should send Fenced(newest=3) to n1"),
        ("11/coordinator", "answers twice", "should return None"),
        ("14/proposer", "has abandoned", "has no ballot in progress"),
        ("24/controller", "by several pods", "makes none of these changes"),
    ],
)
def test_a_mistake_that_shows_only_in_a_running_node_is_named(name, words, expected):
    wrong = mistake(name, words)
    verdict = check_in_place(without_searches(name), wrong.answer)
    assert not verdict.ok
    assert expected in verdict.sentence
    assert verdict.mistake == ended(wrong.feedback)


@pytest.mark.long
@pytest.mark.parametrize("name", ["05/manager", "09/witness", "15/request-vote", "16/commit-rule"])
def test_correct_answers_may_make_other_choices_than_the_reference(name):
    for answer in answers(name)[0]:
        result = runs_check(name)(answer, lambda _: None)
        assert result.ok, result.explanation


@pytest.mark.parametrize(
    ("name", "check", "words", "expected"),
    [
        ("05/manager", "equal replies", "report the same log", "should promote no server yet"),
        ("16/commit-rule", "long log", "end of its log", "should be 271, but it is 0"),
        ("15/request-vote", "hundreds of terms", "the term is a large number", "should answer yes"),
        ("12/merge", "sorted by tag", "not as strings", "The tags of x are (2, 'c2', 1) for"),
    ],
)
def test_a_shortcut_that_works_in_small_cases_fails(name, check, words, expected):
    (tests,) = (one for one in generated(name) if check in one.description)
    problems = (test.problem(mistake(name, words).answer, settles=False) for test in tests.tests())
    assert expected in next(filter(None, problems))


def test_duplicates_may_change_an_answers_own_field_if_its_behavior_stays_the_same():
    (answer,) = (one for one in answers("07/deadline")[0] if "arrived" in one._volatile)
    assert not any(test.problem(answer) for test in find_exercise("07/deadline").tests)


class Pay(Message):
    amount: object


@dataclass(frozen=True)
class Price:
    name: str


FREE = Price("free")


class Till(Node):
    def on_pay(self, src, m):
        self.send(src, Pay(m.amount is FREE))


class AddsUp(Till):
    total: int = durable(0)

    def on_pay(self, src, m):
        self.total += m.amount


def test_a_teachers_test_keeps_constants_but_copies_other_values():
    for price, is_free in ((FREE, True), (Price("free"), False)):
        events, assertions = (Deliver("c", Pay(price)),), (sends("c", Pay(is_free)),)
        assert not UnitTest("", lambda till: till("n1"), events, assertions).problem(Till)
    copy = as_received(order := [FREE, Price("free")])
    assert (copy[0] is FREE, copy[1] is order[1]) == (True, False)


def test_a_teachers_test_reports_an_own_field_that_grows_with_each_duplicate():
    test = UnitTest("", lambda till: till("n1"), (Deliver("c", Pay(5)),), ())
    assert "`total` changes each time the same Pay arrives" in test.problem(AddsUp)


def in_small_models(name, answer):
    (check,) = small_models(name)
    return check_in_place(find_exercise(name)._replace(checks=(check,)), answer)


@pytest.mark.parametrize(
    ("name", "words", "expected"),
    [
        ("07/deadline", "result is empty", "should send the client a response"),
        ("09/fencing", "beyond a gap", "it is empty. After n2's write to block 2 with token 1"),
        ("14/acceptor", "value of None", "should report None in ballot 1.p1"),
        ("15/request-vote", "free again", "follows n3 in term 1 and has voted for n3"),
        ("15/election-restriction", "whole log is committed", "(commit index 2)"),
    ],
)
def test_a_small_model_finds_a_mistake_that_needs_a_rare_state(name, words, expected):
    verdict = in_small_models(name, mistake(name, words).answer)
    assert expected in verdict.sentence


def test_an_error_in_a_small_model_comes_with_the_nodes_state():
    class PromotesASilentServer(FailoverManager):
        def has_enough_replies(self):
            return len(self.ends) >= len(self.complete) - 1

        def pick(self):
            return max(self.complete[::-1], key=lambda node: self.ends.get(node, (0, 0)))

    verdict = in_small_models("05/manager", PromotesASilentServer)
    assert "`self.ends`={'n1': (0, 0)}" in verdict.sentence


class Disk(Storage):
    """Has state of its own, on which a subclass's mistake can depend."""

    starts: int = durable(0)
    last_write: object = volatile(None)

    def on_start(self):
        self.starts += 1

    def is_careless(self, m):
        return False

    def on_write_block(self, src, m):
        if m.token >= self.newest or self.is_careless(m):
            self.write(src, m)
        else:
            self.send(src, Fenced(self.newest))
        self.last_write = m


@pytest.mark.long
@pytest.mark.parametrize(
    ("is_careless", "expected"),
    [
        (lambda disk, _: disk.starts > 1, "which restarted earlier"),
        (lambda disk, m: disk.last_write == m, "which is a duplicate"),
    ],
    ids=["restart", "duplicate"],
)
def test_a_small_model_follows_an_answers_own_state_in_its_deepest_states(is_careless, expected):
    class Careless(Disk):
        def is_careless(self, m):
            is_deep = [record and record.epoch for record in self.blocks] == [10, 9]
            return is_deep and is_careless(self, m)

    (check,) = small_models("09/fencing")
    assert expected in check(Careless, lambda _: None).explanation


def test_a_small_model_ends_although_an_answers_own_state_keeps_growing():
    (check,) = small_models("09/fencing")
    assert replace(check, models=check.models[:1])(Disk, lambda _: None).ok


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
    checks = runs_check("15/step-down"), *small_models("15/step-down")
    (attempt,) = attempts_in("answer.py", KEEPS_THE_OLD_LEADER)["15/step-down"]
    with AnswerSandbox.for_exercise(find_exercise("15/step-down"), attempt.source) as sandbox:
        proxy = sandbox.class_proxy(Raft)
        graded = [check(proxy, lambda _: None) for check in checks]
    answer = mistake("15/step-down", "only if it wasn't a follower").answer
    local = [check(answer, lambda _: None) for check in checks]
    assert not any(result.ok for result in graded)
    assert [result.explanation for result in graded] == [result.explanation for result in local]


def test_an_exercise_stays_solved_when_its_answer_fails_a_stricter_check(tmp_path, monkeypatch):
    monkeypatch.setenv(VARIABLE, str(tmp_path / "progress.jsonl"))
    add_record("passed", "24/controller")
    before = progress().rows["lab 24"]["exercises passed"]
    assert before.startswith("1 of ")
    assert not check_exercise("24/controller", mistake("24/controller", "by several pods").answer)
    assert progress().rows["lab 24"]["exercises passed"] == before

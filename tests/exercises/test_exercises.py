import pytest

from clusterlab import Acceptor, Proposer, Raft, check_exercise
from clusterlab._authoring.solutions import solution
from clusterlab._authoring.variants import with_counters
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.catalog import answers, exercises, mistakes
from clusterlab.exercises.evaluation import evaluate
from clusterlab.exercises.exercise import Exercise
from clusterlab.exercises.feedback import ended
from clusterlab.exercises.source.mutation import mutants
from clusterlab.protocols.computing import JobLeader
from clusterlab.protocols.paxos import Accept, Proposal
from clusterlab.runner.timeouts import stop_watchdog
from tests.effort import THOROUGH
from tests.exercises.answers import acceptor
from tools.labs.notebooks import ROOT

CLASSES = [name for name, one in exercises().items() if isinstance(one, Exercise)]


def test_a_return_annotation_is_read_as_it_is_written():
    """Feedback says "a node ID" for `NodeId`, which only works if the alias isn't evaluated."""
    written = {
        one.return_type(method) for one in map(exercises().get, CLASSES) for method in one.methods
    }
    assert "NodeId" in written
    assert not any("clusterlab." in annotation for annotation in written)


@pytest.mark.long
def test_a_correct_answer_passes_and_the_checks_are_listed():
    feedback = check_exercise("14/acceptor", acceptor())
    assert feedback.ok, str(feedback)
    assert any("states" in what for what in feedback.coverage)
    assert feedback.trace is None


@pytest.mark.extra(except_for=["18/plan", "25/ring", "08/bully", "08/lease"])
@pytest.mark.parametrize("name", CLASSES)
def test_known_mistakes_are_caught_and_named(name):
    """Checks each exercise's first mistake. `make tool ARGS=answers` checks all of them."""
    # This runs in the test's own process, to avoid starting an examiner for each mistake.
    # `search_s=0` skips the search for a counterexample, which the next test covers.
    for mistake in mistakes(name)[: None if THOROUGH else 1]:
        verdict = evaluate(exercises()[name], mistake.answer, lambda text: None, search_s=0)
        assert not verdict.ok, mistake.answer
        assert verdict.mistake == ended(mistake.feedback), mistake.answer
    stop_watchdog()


@pytest.mark.long
def test_a_wrong_answer_gets_a_counterexample():
    feedback = check_exercise("14/acceptor", mistakes("14/acceptor")[0].answer)
    assert not feedback.ok
    assert feedback.property == "Agreement"
    assert feedback.trace is not None
    assert feedback.trace.meta["property"] == "Agreement"
    assert feedback.sentence.startswith("Your code breaks the rule that only one value may be")
    assert feedback.story().end.endswith("p1 learned 'Ada', but p2 learned 'Bob'.")
    assert "after a Promise it must reject" in str(feedback)


def test_only_a_method_with_a_return_type_must_return_a_value():
    class Bare(Raft):
        def on_vote_reply(self, src, m): ...

        def total(self) -> int: ...

        def release(self): ...

    one = Exercise(
        "30/bare", Bare, ("on_vote_reply", "total", "release"), tests=(), checks=(), source=""
    )
    assert one.pure_methods == ("total",)


@pytest.mark.long
def test_every_exercise_has_a_solution_other_right_answers_and_known_mistakes():
    for name in CLASSES:
        source, _ = solution(name, ROOT / "solutions")
        assert next(mutants(source), None), name
        right, wrong = answers(name)
        assert right, name
        assert len(wrong) >= 4, name


@pytest.mark.long
def test_feedback_says_what_should_have_happened_without_guessing_why():
    class ForgetsTheValue(Proposer):
        def on_promise(self, src, m):
            if m.ballot == self.ballot and self.proposed is None:
                self.promises[src] = m.accepted
                if self.has_quorum(self.promises):
                    reported = [one for one in self.promises.values() if one]
                    value = max(reported) if reported else self.user_request  # should be .value
                    self.proposed = Proposal(m.ballot, value)
                    self.broadcast(Accept(m.ballot, value), self.acceptors)

    sentence = check_exercise("14/proposer", ForgetsTheValue).sentence
    assert "report" not in sentence
    assert "should now propose 'Ada' in ballot 1.p1, but it proposes Propose(" in sentence


def test_an_unknown_exercise_or_an_invalid_class_gets_a_clear_error():
    with pytest.raises(ScenarioError, match="Did you mean '14/acceptor'"):
        check_exercise("14/acceptr", acceptor())
    with pytest.raises(ScenarioError, match="Pass the class itself"):
        check_exercise("14/acceptor", acceptor()("a1", learners=()))
    with pytest.raises(ScenarioError, match="Write `class MyAcceptor"):
        check_exercise("14/acceptor", "MyAcceptor")
    for other in (Acceptor, Raft):
        with pytest.raises(ScenarioError, match="must be your own subclass"):
            check_exercise("14/acceptor", other)


def test_unwritten_methods_are_reported_without_running_the_answer():
    class OnlyOne(Acceptor):
        def on_prepare(self, src, m):
            self.promised = m.ballot

    class Stub(acceptor()):
        def on_accept(self, src, m):
            """Phase 2 (b): accept, unless a higher ballot was promised."""
            # YOUR CODE HERE

    class Waits(JobLeader):
        def reassign_work(self, worker):
            yield self.doing.pop(worker, None)

        def add_counts(self, piece, counts):
            self.missing.discard(piece)

    assert check_exercise("07/retry", Waits).sentence.startswith("reassign_work is an `async def`")
    has_none = check_exercise("14/acceptor", OnlyOne)
    assert has_none.sentence == (
        "OnlyOne doesn't define on_accept yet. Add `def on_accept(self, src, m):`."
    )
    assert check_exercise("14/acceptor", Stub).sentence.startswith("on_accept is still empty")


@pytest.mark.parametrize("name", CLASSES)
def test_notebooks_import_the_names_that_feedback_suggests(name):
    _, names = solution(name, ROOT / "solutions")
    assert {"durable", "volatile"} <= names.keys()


@pytest.mark.long
@pytest.mark.parametrize(
    "name",
    [
        "14/acceptor",
        pytest.param("06/two-choices", marks=pytest.mark.extra(release_only=True)),
        "23/admission",
    ],
)
def test_an_unused_counter_does_not_fail_an_answer(name):
    right, _ = answers(name)
    verdict = evaluate(exercises()[name], with_counters(right[0]), lambda _: None)
    stop_watchdog()
    assert verdict.ok, verdict.sentence

"""Labs 15 and 16 and the term project give the same verdict on a rule of Raft."""

from types import SimpleNamespace

import pytest

from clusterlab import ReplicaState
from clusterlab.exercises.catalog import answers, find_exercise
from clusterlab.exercises.evaluation import evaluate
from clusterlab.project.seeds import run_seed
from clusterlab.project.stages import find_tests
from clusterlab.protocols.raft import LEADER, Entry
from clusterlab.protocols.raft.snapshots import Snapshots
from clusterlab.runner.timeouts import stop_watchdog
from tests.exercises.test_simulated_runs import runs_check

TESTS = {
    "15/step-down": "5/eager_stale_candidate",
    "15/request-vote": "3/contested_elections",
    "15/election-restriction": "5/stale_server_rejoins",
    "16/append-entries": "4/late_duplicates",
    "16/commit-rule": "5/figure_8",
}
"""For each exercise, a test of the project that is about the same rule."""


def accepted_rafts():
    """Combine the accepted answers into as few classes as possible."""
    # Lab 16's answers index the log directly, so they can't be combined with snapshots.
    accepted = [[a for a in answers(name)[0] if not issubclass(a, Snapshots)] for name in TESTS]
    return [
        type("Accepted", tuple(group[number % len(group)] for group in accepted), {})
        for number in range(max(map(len, accepted)))
    ]


def project_failure(raft, name, seeds):
    """Run a subclass of `Raft` through a test of the project, and return the first failure."""

    class Replica(raft):
        def on_invoke(self, src, m):
            """Take every operation, as a project's `Replica` does. The tests propose it."""

        def propose(self, command):
            if self.role == LEADER:
                self.append((Entry(self.current_term, command),))
            return self.role == LEADER

        def replica_state(self):
            return ReplicaState(self.role, self.current_term, self.log, self.commit_index)

    (test,) = find_tests(name)
    system = test.system(SimpleNamespace(node_class=lambda *_, **__: Replica))
    return next(filter(None, (run_seed(test, system, seed).failure for seed in seeds)), "")


@pytest.mark.long
def test_the_project_passes_the_answers_that_the_labs_accept():
    for raft in accepted_rafts():
        for name in TESTS.values():
            assert project_failure(raft, name, [0]) == "", (raft.__bases__, name)


@pytest.mark.long
@pytest.mark.parametrize("exercise", [name for name in TESTS if name.startswith("15/")])
def test_an_exercise_accepts_a_class_that_has_the_answers_to_the_others(exercise):
    """`clusterlab check` applies every exercise's checks to the whole class."""
    check = runs_check(exercise)
    try:
        assert [raft.__bases__ for raft in accepted_rafts() if not check(raft, str).ok] == []
    finally:
        stop_watchdog()


def test_both_reject_the_mistake_of_figure_8():
    answer = next(m.answer for m in answers("16/commit-rule")[1] if "by counting" in m.feedback)
    assert "is violated" in project_failure(answer, "5/figure_8", [0])


@pytest.mark.parametrize("exercise", ["15/step-down", "15/request-vote"])
def test_both_reject_a_timer_that_a_hopeless_candidate_can_reset(exercise):
    answer = next(m.answer for m in answers(exercise)[1] if "resets its election" in m.feedback)
    try:
        verdict = evaluate(find_exercise(exercise), answer, lambda _: None, search_s=0)
    finally:
        stop_watchdog()
    assert "a candidate that can't win" in verdict.mistake
    assert "leader" in project_failure(answer, "5/eager_stale_candidate", [0])

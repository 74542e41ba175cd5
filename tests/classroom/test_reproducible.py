"""The grader's report on a wrong answer doesn't depend on the machine's speed."""

import itertools
import time

import pytest

from clusterlab.classroom.grading.checkers.reproducible import evaluate_reproducibly
from clusterlab.exercises.catalog import find_exercise, mistakes
from clusterlab.exercises.evaluation import evaluate
from clusterlab.exercises.searches import FuzzCheck, ModelCheck, with_state_limit
from clusterlab.runner.timeouts import stop_watchdog

NAME = "15/election-restriction"


def in_a_notebook(exercise, answer):
    return evaluate(exercise, answer, lambda _: None)


def verdicts(check, exercise, answer):
    """Return the verdicts on this machine, and on one where each look at a clock takes a minute."""
    try:
        fast = check(exercise, type("Mine", (answer,), {}))
        with pytest.MonkeyPatch.context() as patch:
            for clock in ("process_time", "perf_counter"):
                patch.setattr(time, clock, itertools.count(0.0, 60).__next__)
            return fast, check(exercise, type("Mine", (answer,), {}))
    finally:
        stop_watchdog()


@pytest.mark.long
def test_the_search_after_a_failed_unit_test_has_no_time_limit():
    answer = mistakes(NAME)[2].answer
    fast, slow = verdicts(evaluate_reproducibly, find_exercise(NAME), answer)
    assert fast.property == "LeaderCompleteness"
    assert slow.to_json() == fast.to_json()
    _, hurried = verdicts(in_a_notebook, find_exercise(NAME), answer)
    assert hurried.sentence.startswith("The test")


@pytest.mark.long
def test_shrinking_has_no_time_limit():
    exercise = find_exercise("30/relay")
    fuzzing = tuple(check for check in exercise.checks if isinstance(check, FuzzCheck))
    exercise = exercise._replace(tests=(), checks=fuzzing)
    fast, slow = verdicts(evaluate_reproducibly, exercise, mistakes(exercise.name)[0].answer)
    assert fast.packed_run
    assert slow.to_json() == fast.to_json()


def test_a_state_limit_ends_a_model_check_early():
    exercise = find_exercise(NAME)
    check = next(check for check in exercise.checks if isinstance(check, ModelCheck))
    result = with_state_limit(check, 10)(exercise.base, lambda _: None)
    assert 10 < int(result.covered.split()[0].replace(",", "")) < 100

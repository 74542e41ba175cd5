"""The checks that can run in the student version of a course, which has no reference solution.

Unit tests with explicit expectations, model checking and fuzzing all work without the reference
solution. Only the tests that compare an answer with the reference solution are left to the grader.
"""

from collections.abc import Iterator
from dataclasses import replace

from clusterlab.exercises.courses import is_course_module
from clusterlab.exercises.exercise import (
    Answer,
    CheckResult,
    Exercise,
    ExerciseCheck,
    ExerciseTest,
    ProgressCallback,
    Quiz,
)
from clusterlab.exercises.unit_tests import FROM_REFERENCE, GeneratedTests, MethodTest, UnitTest


def without_reference(exercise: Exercise | Quiz) -> Exercise | Quiz:
    """Return an exercise without the tests that need the solution that was removed."""
    if isinstance(exercise, Quiz):
        return exercise
    if any(is_course_module(getattr(exercise.base, name).__module__) for name in exercise.methods):
        exercise = exercise._replace(
            tests=tuple(test for test in exercise.tests if not _needs_reference(test)),
            checks=tuple(kept for check in exercise.checks for kept in _runnable(check)),
        )
    return exercise._replace(checks=(*exercise.checks, _mention_the_grader))


def _needs_reference(test: ExerciseTest) -> bool:
    if isinstance(test, UnitTest):
        return callable(test.assertions)
    return isinstance(test, MethodTest) and test.expected is FROM_REFERENCE


def _runnable(check: ExerciseCheck) -> Iterator[ExerciseCheck]:
    if not isinstance(check, GeneratedTests):
        yield check
    elif tests := [test for test in check.tests() if not _needs_reference(test)]:
        yield replace(check, tests=lambda: tests)


def _mention_the_grader(_answer: Answer, _say: ProgressCallback) -> CheckResult:
    return CheckResult("only the public tests; the grader may run hidden tests as well")

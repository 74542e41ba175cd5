"""The checks that can run in the student version of a course, which has no reference solution.

Unit tests with explicit expectations, model checking and fuzzing all work without the reference
solution. Only the tests that compare an answer with the reference solution are left to the grader.
"""

from collections.abc import Iterator
from dataclasses import replace

from clusterlab.exercises.courses import is_course_module
from clusterlab.exercises.exercise import Answer, Exercise, Finding, Look, Quiz, Say, Step
from clusterlab.exercises.steps import AS_IN_THE_KIT, Ask, ByHand, Try


def without_reference(exercise: Exercise | Quiz) -> Exercise | Quiz:
    """Return an exercise without the tests that need the solution that was removed."""
    if isinstance(exercise, Quiz):
        return exercise
    if any(is_course_module(getattr(exercise.base, name).__module__) for name in exercise.writes):
        exercise = exercise._replace(
            tries=tuple(test for test in exercise.tries if not _needs_reference(test)),
            looks=tuple(kept for look in exercise.looks for kept in _runnable(look)),
        )
    return exercise._replace(looks=(*exercise.looks, _mention_the_grader))


def _needs_reference(test: Step) -> bool:
    if isinstance(test, Try):
        return callable(test.wants)
    return isinstance(test, Ask) and test.expected is AS_IN_THE_KIT


def _runnable(look: Look) -> Iterator[Look]:
    if not isinstance(look, ByHand):
        yield look
    elif tests := [test for test in look.tries() if not _needs_reference(test)]:
        yield replace(look, tries=lambda: tests)


def _mention_the_grader(_answer: Answer, _say: Say) -> Finding:
    return Finding("only the public tests; the grader may run hidden tests as well")

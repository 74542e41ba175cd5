"""Applies the labs' checks to a subclass that changes a method which an exercise is about.

Such a class needn't be an answer to the exercise. It may call `super()`, and it may safely differ
from the rule that the lab teaches. So only a run that violates a safety property counts against it,
and only if the class that it extends passes the same check.
"""

import time
from collections.abc import Iterator
from typing import NamedTuple

from clusterlab.check.invariants.paxos import PROMISED_COVERS_ACCEPTED
from clusterlab.check.search.node_steps import HANDLERS_SUCCEED
from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.exercise import (
    Answer,
    CheckResult,
    Exercise,
    ExerciseCheck,
    ProgressCallback,
)
from clusterlab.exercises.searches import FuzzCheck, ModelCheck
from clusterlab.exercises.source.stubs import reference_class
from clusterlab.exercises.unit_tests import UNIT_TEST_FAILED, after_searches
from clusterlab.experiments.clocks.causality import (
    COUNTS_TELL,
    EFFECTS_ARE_LATER,
    EFFECTS_HAVE_MORE,
)
from clusterlab.replay.explaining.disclosure import built_in_exercises, full_name

NEED_THEIR_LAB = ("13/counter", "13/set", "20/levels")
"""Exercises whose answers may rely on the lab's cluster: on whole states, or on its own keys."""
ONLY_DIFFERENCES = (
    UNIT_TEST_FAILED,
    PROMISED_COVERS_ACCEPTED.name,  # it only says in which field a promise is stored
    # These also order the receipts of writes, although a store needs to order only the writes.
    *(prop.name for prop in (EFFECTS_ARE_LATER, EFFECTS_HAVE_MORE, COUNTS_TELL)),
)
"""The failures that show no damage."""


class LabFinding(NamedTuple):
    """A check of an exercise that a class fails."""

    exercise: str
    result: CheckResult

    @property
    def is_violation(self) -> bool:
        """Whether a run shows damage. Otherwise, the class only differs from the lab's rule."""
        return self.result.broken not in ONLY_DIFFERENCES


def exercises_about(cls: Answer) -> list[Exercise]:
    """Return the built-in exercises about a method that a class overrides."""
    inherited = reference_class(cls).__mro__
    changed = {name for base in cls.__mro__ if base not in inherited for name in vars(base)}
    bases = set(map(full_name, inherited))
    found = (
        find_exercise(listed["name"])
        for listed in built_in_exercises()
        if listed["base"] in bases and changed.intersection(listed["methods"])
    )
    return [exercise for exercise in found if isinstance(exercise, Exercise)]


def lab_finding(cls: Answer, seconds: float, on_progress: ProgressCallback) -> LabFinding | None:
    """Run the checks for about this long. Return a violation, or else the first failed test."""
    deadline_s = time.monotonic() + seconds
    difference = None

    def report(text: str) -> None:
        if time.monotonic() > deadline_s:
            raise TimeoutError
        on_progress(text)

    for name, check in sorted(_checks(cls), key=lambda pair: isinstance(pair[1], ModelCheck)):
        try:
            report(f"the checks of exercise {name}")
            result = check(cls, report)
            is_damage = result.trace is not None and result.broken != HANDLERS_SUCCEED
            is_different = result.broken == UNIT_TEST_FAILED and difference is None
            if (is_damage or is_different) and check(reference_class(cls), on_progress).ok:
                difference = LabFinding(name, result)
                if difference.is_violation:
                    break
        except TimeoutError:
            break
        except Exception:  # noqa: BLE001 - the search reports errors in a real cluster
            # The class needs something that the exercise doesn't provide, such as a clock, a
            # setting, or state that it builds when it starts.
            continue
    return difference


def _checks(cls: Answer) -> Iterator[tuple[str, ExerciseCheck]]:
    for exercise in exercises_about(cls):
        for check in (*map(after_searches, exercise.tests), *exercise.checks):
            if not isinstance(check, FuzzCheck):  # the class has been fuzzed for much longer
                yield exercise.name, check

"""Homework in several parts: a teacher's exercises that ask for different methods of one class.

The answer to one part may contain the student's answers to the others, usually by inheriting them.
It is first checked as it is, because the parts may share fields that the student has added. If it
fails, it is checked again with the teacher's version of the other parts, so that a mistake costs
only the part that it is in. The grader also accepts a passing answer to a later part, if it passes
the checks of this one (see `classroom/grading/tasks/exercise.py`), and gives no grade if it can't
tell the parts apart (see `classroom/grading/checkers/parts.py`).

A student version has no solutions to substitute, so its feedback names the other parts instead.
"""

import inspect
import sys
from collections.abc import Callable, Collection, Iterable
from dataclasses import replace
from itertools import dropwhile

from clusterlab.core.display.words import join_with_and
from clusterlab.exercises.catalog import home_of, lab_of, own_exercises
from clusterlab.exercises.courses import BUILT_IN
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.feedback import Feedback, failed
from clusterlab.exercises.source.stubs import is_empty


def _parts(exercise: Exercise) -> list[Exercise]:
    """Return the exercises of a teacher's lab or file, in order."""
    if (lab := home_of(exercise.name)) is None:
        listed = getattr(sys.modules.get(exercise.base.__module__), "EXERCISES", ())
    else:
        listed = () if lab.course == BUILT_IN else own_exercises(lab)
    exercises = (one for one in listed if isinstance(one, Exercise))
    return [one for one in exercises if lab_of(one.name) == lab_of(exercise.name)]


def other_parts(exercise: Exercise) -> list[Exercise]:
    """Return the other exercises of a teacher's lab or file that are about the same class."""
    return [
        other
        for other in _parts(exercise)
        if other.name != exercise.name and issubclass(exercise.base, other.base)
    ]


def later_parts(exercise: Exercise) -> list[str]:
    """Return the names of the other parts that are listed after an exercise."""
    names = dropwhile(lambda name: name != exercise.name, (part.name for part in _parts(exercise)))
    others = {other.name for other in other_parts(exercise)}
    return [name for name in names if name in others]


def methods_of_other_parts(exercise: Exercise) -> list[str]:
    """Return the methods that the other parts ask for, and that this exercise doesn't."""
    names = {name for other in other_parts(exercise) for name in other.methods}
    return sorted(names - {*exercise.methods, *exercise.hidden})


def borrowed_methods(exercise: Exercise, answer: Answer) -> tuple[str, ...]:
    """Return the methods of the other parts that an answer has its own version of."""
    own = [cls for cls in answer.__mro__ if cls not in exercise.base.__mro__]
    names = methods_of_other_parts(exercise)
    return tuple(name for name in names if any(name in vars(cls) for cls in own))


def _overrides_in_other_parts(exercise: Exercise, classes: Iterable[Collection[str]]) -> list[str]:
    """Return the methods, such as `on_start`, that only the classes of other parts override."""
    others = {*methods_of_other_parts(exercise)}
    theirs, ours = set[str](), {*exercise.methods, *exercise.hidden}
    for names in classes:
        is_theirs = others.intersection(names) and {*exercise.methods}.isdisjoint(names)
        (theirs if is_theirs else ours).update(names)
    return sorted(
        name
        for name in theirs - ours - others
        if inspect.isfunction(getattr(exercise.base, name, None)) and not name.startswith("__")
    )


def added_fields(exercise: Exercise, answer: Answer) -> list[str]:
    """Return the fields that the student has declared. The teacher's methods don't update them."""
    base = exercise.base.__dataclass_fields__
    return [name for name, one in answer.__dataclass_fields__.items() if base.get(name) is not one]


def check_alone(
    exercise: Exercise,
    classes: Iterable[Collection[str]],
    given: tuple[str, ...],
    check: Callable[[tuple[str, ...]], Feedback],
) -> tuple[tuple[str, ...], Feedback]:
    """Check a part without the student's other parts. Return the replaced methods and the verdict.

    Args:
        exercise: The part that is being checked.
        classes: The names in the student's class, and in each of their classes that it extends.
        given: The methods of the other parts.
        check: Checks the class with the teacher's version of the named methods.
    """
    alone = check(given)
    if not alone.ok and (overrides := _overrides_in_other_parts(exercise, classes)):
        given = (*given, *overrides)
        alone = check(given)
    return given, alone


def noting_teachers(exercise: Exercise, verdict: Feedback, given: Collection[str]) -> Feedback:
    """Add to a verdict which of the teacher's `given` methods the check has run."""
    if not (given := [name for name in given if name in verdict.grading.called]):
        return verdict
    mixture = f"your {_names(exercise.methods)} with the teacher's {_names(given)}"
    if verdict.ok:
        note = f"{mixture}, so that a mistake in another part costs no points here"
        return replace(verdict, coverage=(*verdict.coverage, note))
    return replace(verdict, sentence=f"{verdict.sentence} This check ran {mixture}.")


def verdict_for_student(exercise: Exercise, answer: Answer, whole: Feedback) -> Feedback:
    """Return the verdict in a student version, where any part of the class may be to blame."""
    if not _has_run(whole):
        return whole
    later, borrowed = later_parts(exercise), borrowed_methods(exercise, answer)
    notes = []
    for other in other_parts(exercise):
        missing = [name for name in other.methods if is_empty(getattr(answer, name))]
        if missing and other.name not in later:
            note = f"{_names(missing)} from {other.name}, which {answer.__name__} doesn't have yet"
            if whole.property is not None:  # the run would say nothing about this part
                return failed(f"This part can't be checked further without {note}.")
            notes.append(f"This test may also need {note}.")
        elif not missing and {*other.methods} & {*borrowed} & {*whole.grading.called}:
            notes.append(
                f"This check also runs your answer to {other.name}, so a mistake there can make it "
                "fail too, even one that the public tests of that part miss. Such a mistake costs "
                "no points here."
            )
    return replace(whole, sentence=" ".join([whole.sentence, *notes]))


def _has_run(verdict: Feedback) -> bool:
    """Whether an answer failed by what it did, and not by how it is declared."""
    return verdict.property is not None or verdict.failure_kind == "unit test"


def _names(methods: Iterable[str]) -> str:
    return join_with_and([f"`{name}`" for name in methods])

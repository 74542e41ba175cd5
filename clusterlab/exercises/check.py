"""Turns an answer into feedback by inspecting the class and then running it."""

import inspect
import sys
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from clusterlab._runtime.background import IN_BROWSER
from clusterlab._runtime.debugging import unobserved
from clusterlab.check.search.node_steps import HANDLERS_SUCCEED
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Node
from clusterlab.core.node_support.fields import NEVER_RUNS_ERROR, is_async_or_generator
from clusterlab.core.signatures import signature_of
from clusterlab.core.trace import Trace
from clusterlab.core.withheld import ANSWERS
from clusterlab.exercises.blame import blames_in
from clusterlab.exercises.catalog import find_exercise, home_of
from clusterlab.exercises.courses import is_course_module
from clusterlab.exercises.exercise import Answer, Exercise, Quiz
from clusterlab.exercises.feedback import Feedback
from clusterlab.exercises.hints import with_help
from clusterlab.exercises.parts import (
    added_fields,
    borrowed_methods,
    check_alone,
    methods_of_other_parts,
    noting_teachers,
    verdict_for_student,
)
from clusterlab.exercises.running.loop_limit import HandlerTimeout, limiting_loops
from clusterlab.exercises.running.packed_nodes import unpack
from clusterlab.exercises.source.fingerprint import fingerprint
from clusterlab.exercises.source.grader_warning import warning_about_course, warning_in_notebook
from clusterlab.exercises.source.stubs import is_empty
from clusterlab.workspace import progress


class Attempt(NamedTuple):
    """A class that was checked, and the feedback on it."""

    feedback: Feedback
    exercise: Exercise
    answer: Answer


attempts: dict[str, Attempt] = {}
"""The latest attempt at each exercise, if it is fit to run in the notebook as a puzzle."""
_verdicts: WeakKeyDictionary[Answer, dict[str, bool]] = WeakKeyDictionary()
"""For each class that has been checked, whether it passed each exercise."""
passing_answers: dict[str, Answer] = {}
"""For each exercise, the class that passed it most recently."""


def check(name: str | Exercise | Quiz, answer: Any) -> Any:
    """Check an answer. If it passes, update the learner's progress. See `check_exercise`."""
    exercise = exercise_for(name, answer)
    name = exercise.name
    if isinstance(exercise, Quiz):
        feedback = exercise.question() if answer is None else exercise.check(answer)
    elif answer is None:
        return ExerciseSkeleton(exercise)
    else:
        feedback = check_class(exercise, answer)
        _verdicts.setdefault(answer, {})[name] = feedback.ok
        if feedback.ok:
            passing_answers[name] = answer
    if not isinstance(feedback, Feedback) or feedback.interrupted:
        return feedback
    if feedback.ok:
        code = fingerprint(exercise, answer) if isinstance(exercise, Exercise) else None
        progress.add_record("passed", name, code)
        feedback = replace(
            feedback, warning=warning_about_course(name) or warning_in_notebook(name)
        )
    else:
        is_attempt = isinstance(exercise, Quiz) or not unwritten(exercise, answer)
        feedback = with_help(feedback, answer, is_attempt=is_attempt)
    if isinstance(exercise, Exercise) and _runs_properly(feedback):
        attempts[name] = Attempt(feedback, exercise, answer)
    return feedback


def _runs_properly(feedback: Feedback) -> bool:
    """Whether an answer is at worst wrong, and didn't loop, raise or share its state."""
    failed_a_test = feedback.failure_kind == "unit test"
    return feedback.ok or failed_a_test or feedback.property not in (None, HANDLERS_SUCCEED)


def exercise_for(named: str | Exercise | Quiz, answer: Any) -> Exercise | Quiz:
    """Look up an exercise, first in the `EXERCISES` next to the answer's base classes."""
    if isinstance(named, Exercise | Quiz):
        return named
    for module in (cls.__module__ for cls in getattr(answer, "__mro__", ())):
        if not module.startswith("clusterlab.") and not is_course_module(module):
            listed = getattr(sys.modules.get(module), "EXERCISES", ())
            for exercise in listed if isinstance(listed, list | tuple) else ():
                if isinstance(exercise, Exercise) and exercise.name == named:
                    return exercise
    return find_exercise(named)


def has_passed(name: str, answer: Answer) -> bool:
    """Whether a class passes an exercise. The class is checked only if it hasn't been already."""
    verdict = _verdicts.get(answer, {}).get(name)
    return bool(check(name, answer)) if verdict is None else verdict


class ExerciseSkeleton:
    """A skeleton of the class that an exercise asks for, for display in a notebook."""

    def __init__(self, exercise: Exercise) -> None:
        base = exercise.base.__name__
        lines = [f"class My{base}({base}):"]
        for name in exercise.methods:
            params = ", ".join(signature_of(getattr(exercise.base, name)).parameters)
            lines.append(f"    def {name}({params}): ...")
        self._text = "\n".join([*lines, "", f"Reference: {exercise.source}"])

    def __repr__(self) -> str:
        return self._text


def check_class(exercise: Exercise, answer: Any) -> Feedback:
    """Check an answer without recording any progress."""
    require_subclass(exercise, answer)
    ANSWERS.add(answer)
    missing = unwritten(exercise, answer)
    if missing:
        return Feedback(exercise.name, False, missing)
    try:
        feedback, answer = _verdict_on_part(exercise, answer)
    except KeyboardInterrupt:
        return Feedback(
            exercise.name,
            False,
            "You stopped the check before it finished. Nothing is still running.",
            interrupted=True,
        )
    if feedback.trace is not None and feedback.packed_run and (nodes := feedback.packed_run.nodes):
        feedback.trace.with_code = partial(_with_code, feedback, nodes, answer)
    return feedback


def _with_code(feedback: Feedback, packed: str, answer: Answer) -> Trace:
    """Return the counterexample with its nodes, and the lab's sentence on its last wrong step."""
    assert feedback.trace is not None
    trace = feedback.trace.prefix(len(feedback.trace))
    trace.nodes = unpack(packed, answer)
    own_nodes = [node.id for node in trace.nodes if answer in type(node).__mro__]
    # Even if the learner's code can't repeat the whole run, single steps may have explanations.
    with suppress(Exception, HandlerTimeout, SystemExit), unobserved(), limiting_loops():
        if feedback.explanation and (blames := blames_in(feedback.exercise, trace, own_nodes)):
            last = max(blames)
            trace.point = last, blames[last].point(trace, feedback.explanation)
    return trace


def _verdict_on_part(exercise: Exercise, answer: Answer) -> tuple[Feedback, Answer]:
    """Return the verdict (see `parts.py`), and the class that ran in its counterexample."""
    whole, ran = _verdict_on(exercise, answer), []
    if (lab := home_of(exercise.name)) and lab.course.is_for_students:
        return verdict_for_student(exercise, answer, whole), answer

    def check_with(borrowed: tuple[str, ...]) -> Feedback:
        given = {name: inspect.getattr_static(exercise.base, name) for name in borrowed}
        ran.append(
            type(exercise.base.__name__, (answer,), {"__module__": answer.__module__, **given})
        )
        return _verdict_on(exercise, ran[-1])

    if whole.ok:
        return whole, answer
    others, borrowed = methods_of_other_parts(exercise), borrowed_methods(exercise, answer)
    if borrowed:
        classes = [vars(cls) for cls in answer.__mro__ if cls not in exercise.base.__mro__]
        given, alone = check_alone(exercise, classes, borrowed, check_with)
        if alone.ok or not added_fields(exercise, answer):
            return noting_teachers(exercise, alone, given if alone.ok else others), ran[-1]
    return noting_teachers(exercise, whole, [n for n in others if n not in borrowed]), answer


def _verdict_on(exercise: Exercise, answer: Answer) -> Feedback:
    """Check the answer in a subprocess. In a browser, check it in this process instead."""
    if IN_BROWSER:
        from clusterlab.exercises.running.in_place import check_in_place  # noqa: PLC0415 - only one is used

        return check_in_place(exercise, answer)
    from clusterlab.exercises.running.subprocess_check import check_in_subprocess  # noqa: PLC0415

    return check_in_subprocess(exercise, answer)


def require_subclass(exercise: Exercise, answer: Any) -> None:
    """Raise ScenarioError unless the answer is a subclass of the exercise's base class."""
    base = exercise.base.__name__
    if isinstance(answer, Node):
        kind = type(answer).__name__
        raise ScenarioError(
            f"You passed an instance of {kind}. Pass the class itself, without parentheses."
        )
    if not isinstance(answer, type):
        raise ScenarioError(
            f"{answer!r} is not a class. Write `class My{base}({base}): ...` and pass My{base}."
        )
    if not issubclass(answer, exercise.base) or answer is exercise.base:
        raise ScenarioError(
            f"The answer must be your own subclass of {base}, not {answer.__name__}. "
            f"Write `class My{base}({base}): ...`."
        )


RETURNS_LATE = (
    "is an `async def` or contains `yield`, so its caller doesn't get the result. Use a plain "
    "`def` with a `return` statement."
)


class UnwrittenMethod(NamedTuple):
    """Why one of an answer's methods can't be checked yet."""

    message: str
    has_wrong_parameters: bool = False


def unwritten(exercise: Exercise, answer: Answer) -> str:
    """Describe the first missing, empty or wrongly declared method. Return "" if there is none."""
    method = first_unwritten(exercise, answer)
    return "" if method is None else method.message


def first_unwritten(exercise: Exercise, answer: Answer) -> UnwrittenMethod | None:
    """Return the first missing, empty or wrongly declared method, or None if there is none."""
    for name in exercise.methods:
        params = ", ".join(signature_of(getattr(exercise.base, name)).parameters)
        owner = next(cls for cls in answer.__mro__ if name in vars(cls))
        if owner in exercise.base.__mro__:
            return UnwrittenMethod(
                f"{answer.__name__} doesn't define {name} yet. Add `def {name}({params}):`."
            )
        if is_empty(vars(owner)[name]):
            return UnwrittenMethod(f"{name} is still empty. Write its code in the cell.")
        returns = exercise.return_type(name)
        # A generator can replace a list.
        if is_async_or_generator(vars(owner)[name]) and "[" not in returns:
            problem = NEVER_RUNS_ERROR if returns == "None" else RETURNS_LATE
            return UnwrittenMethod(f"{name} {problem}")
        if not _has_compatible_signature(vars(owner)[name], exercise.base, name):
            return UnwrittenMethod(
                f"{name} has the wrong parameters. Write `def {name}({params}):`.",
                has_wrong_parameters=True,
            )
    return None


def _has_compatible_signature(written: Any, base: type[Node], name: str) -> bool:
    """Whether `written` can replace a method of `base`. It isn't checked if it is static."""
    if not inspect.isfunction(written):
        return True
    parameters = [*signature_of(getattr(base, name)).parameters]
    is_static = isinstance(inspect.getattr_static(base, name), staticmethod)
    for arguments in (parameters, ["self", *parameters] if is_static else parameters):
        with suppress(TypeError):
            signature_of(written).bind(*arguments)
            return True
    return False

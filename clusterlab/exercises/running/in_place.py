"""Checks an answer in the notebook's own process, because a browser can't start subprocesses.

A check removes the solution from the base class and wraps the learner's methods. The notebook keeps
using these classes afterward, so every change is undone when the check ends.
"""

import json
import time
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from dataclasses import replace

from clusterlab.core.node import Node
from clusterlab.exercises.evaluation import SEARCH_AFTER_FAILURE_S, evaluate
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.feedback import Feedback, Line
from clusterlab.exercises.side_effects import restoring_attributes
from clusterlab.exercises.source.stubs import forget_original, modules_with, replace_with_stubs
from clusterlab.runner.output import FirstLines
from clusterlab.runner.timeouts import stop_watchdog

SEARCH_S = 4 * SEARCH_AFTER_FAILURE_S
"""Python is slower in a browser, and its CPU clock there also counts the time spent waiting."""


def check_in_place(exercise: Exercise, answer: Answer) -> Feedback:
    """Check an answer in this process and return the verdict."""
    printed, line, started = FirstLines(), Line(), time.monotonic()

    def say(text: str) -> None:
        took_s = time.monotonic() - started
        line.show(f"Checking {exercise.name}: {text} ({took_s:.0f} s)", took_s)

    try:
        with (
            _restoring_classes(exercise, answer),
            redirect_stdout(printed),
            redirect_stderr(printed),
        ):
            replace_with_stubs(exercise.base, (*exercise.methods, *exercise.hidden))
            verdict = evaluate(exercise, answer, say, search_s=SEARCH_S)
    finally:
        stop_watchdog()
        line.clear()
    # As after a subprocess, the result must hold nothing of the classes that the check modified.
    text = json.dumps(replace(verdict, printed=tuple(printed.shown())).to_json())
    return Feedback.from_json(json.loads(text), exercise.name)


@contextmanager
def _restoring_classes(exercise: Exercise, answer: Answer) -> Iterator[None]:
    """On exit, restore every class and function that the check modified."""
    functions = [
        part for part in (*exercise.methods, *exercise.hidden) if not isinstance(part, str)
    ]
    holders = [(module, part) for part in functions for module in modules_with(part)]
    classes = [cls for cls in answer.__mro__ if issubclass(cls, Node)]
    _forget_handlers(classes)
    try:
        with restoring_attributes(classes):
            yield
    finally:
        for module, part in holders:
            setattr(module, part.__name__, part)
        forget_original(exercise.base)
        _forget_handlers(classes)


def _forget_handlers(classes: list[type[Node]]) -> None:
    for cls in classes:
        cls._handlers.clear()

"""The process that checks one answer. It reads a request from stdin and prints the verdict.

No student code runs here. The student's class is called in a sandboxed process (`stand_in.py`), and
is subjected to the same unit tests, model checking and fuzzing as in a notebook.
"""

import json
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pkgutil import resolve_name
from typing import Any

from clusterlab.classroom.grading.checkers.mixed_clusters import verdict_on_all
from clusterlab.classroom.grading.conversation import Learner
from clusterlab.classroom.grading.remote.exercise_proxy import function, stand_in
from clusterlab.classroom.grading.tasks.settings import Settings
from clusterlab.core.errors import ClusterlabError, NodeError, SandboxFailed, ScenarioError
from clusterlab.core.node import Node
from clusterlab.core.values import decode
from clusterlab.exercises.answer_code import Source
from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.check import unwritten
from clusterlab.exercises.courses import use_course
from clusterlab.exercises.evaluation import evaluate, failed
from clusterlab.exercises.exercise import Answer, Exercise, Finding, Quiz, Say
from clusterlab.exercises.searches import IDLE, Storms
from clusterlab.exercises.stubs import replace_with_stubs
from clusterlab.runner.timeouts import stop_watchdog

ENGINES = frozenset(("on_start", "on_message", "on_timer"))


def verdict_on(exercise: Exercise, source: Source, say: Say) -> dict[str, Any]:
    """Check an answer. This modifies the exercise's base class in this process."""
    without = tuple(part if isinstance(part, str) else part.__name__ for part in exercise.hides)
    with Learner(source, exercise.base, (*exercise.writes, *without)) as process:
        try:
            answer = stand_in(exercise.base, process, ENGINES)
            missing = unwritten(exercise, answer)
        except ClusterlabError as error:
            return failed(str(error))
        except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
            return failed(f"The grader could not load your class ({error}).")
        if missing:
            return {**failed(missing), "begun": "wrong parameters" in missing}
        replace_with_stubs(exercise.base, (*exercise.writes, *exercise.hides))
        verdict = evaluate(exercise, answer, say, is_proxy=True)
        stop_watchdog()
        problem = process.outside()
        if verdict["passed"] and not problem:
            say("checking determinism")
            try:
                problem = process.again()
            except NodeError as error:
                problem = str(error)
        return failed(problem) if problem else verdict


def verdict_on_words(quiz: Quiz, source: Source) -> dict[str, Any]:
    """Check the answer to a quiz, which may be a plain value, a function or a class."""
    with Learner(source, None, ()) as process:
        description = process.described
        if "raised" in description:
            return failed(f"Your answer could not be read: {description['text']}.")
        answer: Any
        if "value" in description:
            answer = decode(description["value"], {})
        elif "function" in description:
            answer = function(process)
        else:
            module, name = description["base"]
            base = getattr(sys.modules.get(str(module)), str(name), None)
            if not isinstance(base, type) or not issubclass(base, Node):
                return failed(
                    "Your answer must be a subclass of the class that the exercise names."
                )
            answer = stand_in(base, process, ENGINES)
        found = quiz.judge(answer)
        problem = process.again() if found.ok else ""
    if problem:
        return failed(problem)
    story = found.told
    return {
        "passed": found.ok,
        "sentence": found.sentence,
        "covered": list(found.coverage),
        "property": found.property,
        "explanation": found.explanation,
        "story": None if story is None else [list(story.sentences), story.end],
        "trace": None if found.trace is None else list(found.trace.lines()),
    }


def with_secret_seeds(exercise: Exercise, first_seed: int) -> Exercise:
    """Return an exercise that repeats each of its fuzz checks with as many other seeds."""
    more = [
        partial(
            _violations_only, replace(look, seeds=range(first_seed, first_seed + len(look.seeds)))
        )
        for look in exercise.looks
        if isinstance(look, Storms)
    ]
    return exercise._replace(looks=(*exercise.looks, *more))


def _violations_only(check: Storms, answer: Answer, say: Say) -> Finding:
    """Run a fuzz check. By chance, other seeds may not reach a `sometimes` property."""
    finding = check(answer, say)
    is_ok = finding.ok or finding.broken == IDLE
    return Finding(f"{finding.covered} (secret seeds)") if is_ok else finding


@contextmanager
def _preparing() -> Iterator[None]:
    """Report an error in loading the teacher's files as a failure of the grader."""
    try:
        yield
    except ClusterlabError as error:
        raise SandboxFailed(str(error)) from error


def verdict_on_request(
    request: dict[str, Any], say: Say, report: Callable[[Any], None] = lambda _: None
) -> dict[str, Any]:
    """Check the answer or answers in a request, and return the verdict.

    If the request has the key "reports_parts", its judge calls `report` with each partial result.

    Raises:
        NodeError: The student's code failed in a way that ends the check.
        ScenarioError: The answer is invalid.
        SandboxFailed: The check failed before it ran the student's code.
    """
    with _preparing():
        for location, _ in request.get("courses", ()):
            use_course(location)
    if "judge" in request:
        arguments = (request, report) if "reports_parts" in request else (request,)
        verdict: dict[str, Any] = resolve_name(request["judge"])(*arguments)
        return verdict
    with _preparing():
        exercise = Settings(*request.get("settings", ())).apply(find_exercise(request["exercise"]))
    if isinstance(exercise, Quiz):
        return verdict_on_words(exercise, Source(*request["source"]))
    if "together" in request:
        answers = {name: Source(*source) for name, source in request["together"].items()}
        return verdict_on_all(exercise, answers, ENGINES, say)
    if "first_seed" in request:
        exercise = with_secret_seeds(exercise, request["first_seed"])
    return verdict_on(exercise, Source(*request["source"]), say)


def main() -> None:
    """Check the request on stdin. Write a line for each partial result, and then the verdict."""
    request = json.load(sys.stdin.buffer)
    pipe = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # output from the teacher's settings file must not end up in the verdict

    def report(part: Any) -> None:
        pipe.write(f"{json.dumps(part)}\n".encode())
        pipe.flush()

    try:
        verdict = verdict_on_request(request, lambda _: None, report)
    except SandboxFailed as error:
        sys.exit(error.reason)  # without a verdict, the answer stays ungraded
    except (NodeError, ScenarioError) as error:
        verdict = failed(str(error))
    pipe.write(json.dumps(verdict).encode())
    pipe.close()
    os._exit(0)


if __name__ == "__main__":
    main()

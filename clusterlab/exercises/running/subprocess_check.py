"""Checks an answer in a subprocess, which is always stopped no matter what the answer does.

The class is serialized with cloudpickle (`shipping.py`), so a class defined in a notebook arrives
with the functions and classes that it uses. The subprocess returns only JSON, so none of the
learner's code runs in this process.

Starting an interpreter takes half a second, so a subprocess is started in advance while the learner
is still typing. Each subprocess checks a single answer, so no state carries over between answers.
"""

import linecache
import logging
import os
import pickle
import signal
import sys
import time
import types
from base64 import b64encode
from pathlib import Path

from clusterlab._runtime.context import Context
from clusterlab._runtime.shipping import dumps_by_value
from clusterlab._runtime.version import newest_change_s
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.catalog import exercises, find_exercise
from clusterlab.exercises.courses import added, is_course_module
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.feedback import Feedback, Line
from clusterlab.runner.jobs import Job
from clusterlab.runner.limits import MEMORY_MIB, OVER_MEMORY, Limit, Limits
from clusterlab.runner.process import ProcessEndedError

WORKER = "clusterlab.exercises.running.worker"
LIMITS = Limits(MEMORY_MIB, cpu_s=120, wall_s=300)
"""A correct answer needs about a tenth of this CPU time."""

_waiting: list[Job] = []
"""The worker that is waiting for the next answer. There is at most one."""


def prestart_worker(name: str) -> Job | None:
    """Start a worker for this exercise in advance, and preload what this process will import."""
    exercise = find_exercise(name)
    if not isinstance(exercise, Exercise):
        return None  # a quiz is checked in this process
    job = _take_worker(name)
    job.launch()
    _waiting.append(job)
    dumps_by_value(exercise.base)  # imports cloudpickle in advance
    return job


def _take_worker(name: str) -> Job:
    """Return the waiting worker, or a new one if the code has changed since that one started."""
    changed_s = newest_change_s() if _waiting else 0
    while _waiting:
        job = _waiting.pop()
        if job.popen.poll() is None and job.launched_s > changed_s:
            return job
        job.stop()
    return Job(WORKER, LIMITS, arguments=[name], path=_path())


def check_in_subprocess(exercise: Exercise, answer: Answer) -> Feedback:
    """Check an answer in a subprocess. An interrupt also kills the subprocess.

    Raises:
        ScenarioError: The answer can't be pickled.
        SandboxFailed: The subprocess failed before it loaded the answer.
    """
    # The worker can't look up an exercise that isn't part of a course.
    is_listed = exercises(exercise.name.partition("/")[0]).get(exercise.name) is exercise
    request = {
        "answer": b64encode(_pickled(answer, None if is_listed else exercise)).decode(),
        "exercise": exercise.name if is_listed else None,
        "courses": [str(course.location) for course in added()],
        "context": b64encode(_context(answer, None if is_listed else exercise)).decode(),
        "sources": _sources(answer),
        "log_levels": _log_levels(),
    }
    line, started_s = Line(), time.monotonic()

    def show_progress() -> None:
        activity, took_s = (job.reports or ("unit tests",))[-1], time.monotonic() - started_s
        line.show(f"Checking {exercise.name}: {activity} ({took_s:.0f} s)", took_s)

    with _take_worker(exercise.name) as job:
        try:
            job.submit(request)
            return Feedback.from_json(job.result(show_progress), exercise.name)
        except ProcessEndedError as error:
            return Feedback(exercise.name, False, _describe_end(error))
        finally:
            line.clear()


def _describe_end(error: ProcessEndedError) -> str:
    """Explain why the worker ended without a verdict."""
    if error.exceeded is Limit.MEMORY:
        return OVER_MEMORY
    if error.exceeded is Limit.WALL:
        return (
            f"The check timed out after {LIMITS.wall_s // 60} minutes. Look for an infinite loop "
            "or a blocking call in your code."
        )
    by_kernel = (-signal.SIGXCPU, -signal.SIGKILL) if os.name == "posix" else ()
    if error.exceeded or error.exit_code in by_kernel:
        return (
            "The check was killed because it used too much CPU time or memory. Look for an "
            "infinite loop, or for a field that grows with every message."
        )
    return (
        f"Your code ended the process that was checking it (exit code {error.exit_code}). A "
        f"handler must return normally.{error.last_output()}"
    )


def _path() -> list[str]:
    return [str(Path(entry).resolve()) for entry in sys.path]


def _context(answer: Answer, exercise: Exercise | None) -> bytes:
    """Pickle what the answer sees in this process. The worker imports the courses by itself."""
    in_courses = [*filter(is_course_module, [*sys.modules])]
    return pickle.dumps(Context.capture((answer, exercise), in_courses).without_directory())


def _pickled(answer: Answer, exercise: Exercise | None) -> bytes:
    try:
        return dumps_by_value((answer, exercise))
    except Exception as error:
        uses = _unpicklable_global(answer)
        if uses:
            raise ScenarioError(
                f"{answer.__name__} uses the notebook variable `{uses}`, which can't be sent to "
                "the process that checks it. A handler should only use `self` and its arguments."
            ) from error
        raise ScenarioError(
            f"{answer.__name__} cannot be sent to the process that checks it "
            f"({error.__cause__}). "
            "Use only messages, functions and plain values in your class."
        ) from error


def _functions(answer: Answer) -> list[types.FunctionType]:
    """Return the answer's methods, including those inherited from classes outside clusterlab."""
    return [
        value
        for cls in answer.__mro__
        if not cls.__module__.startswith(("clusterlab.", "builtins"))
        for value in vars(cls).values()
        if isinstance(value, types.FunctionType)
    ]


def _unpicklable_global(answer: Answer) -> str:
    """Return the name of an unpicklable global that the answer uses, or "" if there is none."""
    for function in _functions(answer):
        for name in function.__code__.co_names:
            if name in function.__globals__:
                try:
                    dumps_by_value(function.__globals__[name])
                except Exception:  # noqa: BLE001 - any error means that it can't be pickled
                    return name
    return ""


def _log_levels() -> dict[str, int]:
    """Return the level of each logger that has one, by the logger's name."""
    loggers = (logging.root, *logging.root.manager.loggerDict.values())
    return {log.name: log.level for log in loggers if isinstance(log, logging.Logger) and log.level}


def _sources(answer: Answer) -> dict[str, str]:
    """Return the source of the cells that define the answer, so that errors can quote lines."""
    files = {function.__code__.co_filename for function in _functions(answer)}
    return {file: "".join(lines) for file in sorted(files) if (lines := linecache.getlines(file))}

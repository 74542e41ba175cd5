"""Checks an answer in a subprocess, which is always stopped no matter what the answer does.

The class is serialized with cloudpickle (`shipping.py`), so a class defined in a notebook arrives
with the functions and classes that it uses. The subprocess is a fresh interpreter, because a fork
of the kernel would inherit locks held by the kernel's threads. The subprocess returns only JSON, so
none of the learner's code runs in this process.

Starting an interpreter takes half a second, so a subprocess is started in advance while the learner
is still typing. Each subprocess loads the exercise, checks a single answer and exits, so no state
carries over between answers.
"""

import json
import linecache
import logging
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
import types
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from types import FrameType
from typing import IO, Any, NamedTuple

from clusterlab._runtime.shipping import dumps_by_value
from clusterlab.core.errors import SandboxFailed, ScenarioError
from clusterlab.exercises.catalog import exercises, find_exercise
from clusterlab.exercises.courses import added
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.feedback import Line
from clusterlab.live.idle import newest_change_s
from clusterlab.runner.limits import MEMORY_MIB, OVER_MEMORY, STARTED, resident_mib

POLL_S = 0.05
PATIENCE_S = 300
MODULE = "clusterlab.exercises.worker"


class Examiner(NamedTuple):
    """A subprocess that is waiting for an answer to check."""

    process: subprocess.Popen[bytes]
    errors: IO[bytes]
    """The process's stderr, in an anonymous temporary file."""
    began_s: float
    """The start time, in seconds since the epoch."""


_ready: list[Examiner] = []
"""The examiner that is waiting for the next answer. There is at most one."""


def get_ready(name: str) -> Examiner | None:
    """Start an examiner for this exercise in advance, and preload what this process will import."""
    exercise = find_exercise(name)
    if not isinstance(exercise, Exercise):
        return None  # a quiz is checked in this process
    if not any(examiner.process.poll() is None for examiner in _ready):
        _ready.append(_start(name))
    return next(iter(_ready), None)


def _start(name: str) -> Examiner:
    errors = tempfile.TemporaryFile()  # noqa: SIM115 - closed with the process
    try:
        process = subprocess.Popen(
            [sys.executable, "-P", "-m", MODULE, name],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=errors,
            cwd=tempfile.gettempdir(),
            env={**os.environ, "PYTHONPATH": os.pathsep.join(_path())},
            start_new_session=os.name == "posix",  # the parent kills it on Ctrl-C
        )
    except OSError as error:
        errors.close()
        raise SandboxFailed(str(error)) from error
    return Examiner(process, errors, time.time())


def _take(name: str) -> Examiner:
    """Return the waiting examiner. If the code has changed since it started, start a new one."""
    while _ready:
        examiner = _ready.pop()
        if examiner.process.poll() is None and examiner.began_s > newest_change_s():
            return examiner
        _end(examiner)
    return _start(name)


def examine(exercise: Exercise, answer: Answer) -> dict[str, Any]:
    """Check an answer in a subprocess. An interrupt also kills the subprocess.

    Returns:
        The verdict: a dict with `passed`, `sentence` and any details from the examiner.

    Raises:
        ScenarioError: The answer can't be pickled.
        SandboxFailed: The subprocess failed before it loaded the answer.
    """
    with tempfile.TemporaryDirectory(prefix="clusterlab-") as name:
        folder = Path(name)
        # The examiner can't look up an exercise that isn't part of a course.
        is_listed = exercises(exercise.name.partition("/")[0]).get(exercise.name) is exercise
        (folder / "answer").write_bytes(_pickled(answer, None if is_listed else exercise))
        request = {
            "exercise": exercise.name if is_listed else None,
            "courses": [str(course.location) for course in added()],
            "path": _path(),
            "sources": _sources(answer),
            "log_levels": _log_levels(),
        }
        (folder / "request.json").write_text(json.dumps(request), encoding="utf-8")
        (folder / "here").mkdir()  # the working directory, deleted after the check
        examiner = None
        try:
            with uninterrupted():
                examiner = _take(exercise.name)
            assert examiner.process.stdin is not None
            with suppress(OSError):  # the process has ended; the reason is reported below
                examiner.process.stdin.write(os.fsencode(folder))
                examiner.process.stdin.close()
            why = _wait(examiner.process, folder, exercise.name)
            verdict = folder / "verdict.json"
            if verdict.exists():
                found: dict[str, Any] = json.loads(verdict.read_text(encoding="utf-8"))
                return found
            if not (folder / STARTED).exists():
                examiner.errors.seek(0)
                raise (
                    SandboxFailed("it took too much time or memory to start")
                    if why
                    else SandboxFailed.after_exit(examiner.process.poll(), examiner.errors.read())
                )
            return {"passed": False, "sentence": why or _exit_reason(examiner), "covered": []}
        finally:
            if examiner is not None:
                _end(examiner)


@contextmanager
def uninterrupted() -> Iterator[None]:
    """Defer Ctrl-C until this block ends, to avoid orphaning a process that is still starting."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    pending: list[tuple[int, FrameType | None]] = []
    before = signal.signal(signal.SIGINT, lambda number, frame: pending.append((number, frame)))
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, before)
        if pending and callable(before):
            before(*pending[0])


def _path() -> list[str]:
    return [str(Path(entry).resolve()) for entry in sys.path]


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
    return {one.name: one.level for one in loggers if isinstance(one, logging.Logger) and one.level}


def _sources(answer: Answer) -> dict[str, list[str]]:
    """Return the source of the cells that define the answer, so that errors can quote lines."""
    files = {function.__code__.co_filename for function in _functions(answer)}
    return {file: lines for file in sorted(files) if (lines := linecache.getlines(file))}


def _wait(process: subprocess.Popen[bytes], folder: Path, name: str) -> str:
    """Wait for the process to exit. Return a message if it exceeds a limit, and otherwise ""."""
    started = time.monotonic()
    line = Line()
    try:
        while process.poll() is None:
            time.sleep(POLL_S)
            took = time.monotonic() - started
            if resident_mib(process.pid) > MEMORY_MIB:
                return OVER_MEMORY
            if took > PATIENCE_S:
                return (
                    f"The check timed out after {PATIENCE_S // 60} minutes. Look for an infinite "
                    "loop or a blocking call in your code."
                )
            line.show(f"Checking {name}: {_progress(folder)} ({took:.0f} s)", took)
    finally:
        line.clear()
    return ""


def _progress(folder: Path) -> str:
    try:
        return (folder / "progress").read_text(encoding="utf-8")
    except OSError:
        return "unit tests"


def _end(examiner: Examiner) -> None:
    process = examiner.process
    if os.name == "posix":
        # macOS raises PermissionError if the process has exited but hasn't been waited for.
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(process.pid, signal.SIGKILL)
    else:
        process.kill()
    process.wait()
    examiner.errors.close()
    assert process.stdin is not None
    with suppress(OSError):  # the other end is closed
        process.stdin.close()


def _exit_reason(examiner: Examiner) -> str:
    """Explain why the examiner exited without a verdict."""
    code = examiner.process.returncode
    if code in (-signal.SIGXCPU, -signal.SIGKILL) if os.name == "posix" else False:
        return (
            "The check was killed because it used too much CPU time or memory. Look for an "
            "infinite loop, or for a field that grows with every message."
        )
    examiner.errors.seek(0)
    lines = examiner.errors.read().decode(errors="replace").strip().splitlines()
    last = f" Its last output was: {lines[-1]}" if lines else ""
    return (
        f"Your code ended the process that was checking it (exit code {code}). A handler must "
        f"return normally.{last}"
    )

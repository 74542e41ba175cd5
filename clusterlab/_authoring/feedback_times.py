"""Measure how long a learner waits for feedback: `make tool ARGS="answers --speed"`."""

import os
import statistics
import sys
import time
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

from clusterlab._authoring.solutions import load_answer
from clusterlab._runtime import process_table
from clusterlab._runtime.process_table import attempt
from clusterlab.core.display.tables import Metric, Table
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.catalog import mistakes
from clusterlab.exercises.check import check, unwritten
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.running.subprocess_check import prestart_worker

MEDIANS_S = {"mistake": 1.0, "solution": 2.0}
"""The limit on the median CPU time of a check, for each kind of answer."""
LONGEST_S = 10.0


class Timing(NamedTuple):
    """How long it took to check an answer."""

    passed: bool
    wall_s: float
    cpu_s: float


def time_check(exercise: Exercise, answer: Answer) -> Timing:
    """Time a check with the worker process already running, as it would be in a notebook."""
    loaded_s = 0.0
    if not unwritten(exercise, answer):  # otherwise the check never reaches the worker
        worker = prestart_worker(exercise.name)
        assert worker is not None
        pid = worker.popen.pid
        while not loaded_s or loaded_s < _cpu_s(pid):  # macOS doesn't report sleeping
            loaded_s = _cpu_s(pid)
            time.sleep(0.5)
    before_s, started = _children_cpu_s(), time.monotonic()
    feedback = check(exercise.name, answer)
    wall_s = time.monotonic() - started
    return Timing(bool(feedback), wall_s, _children_cpu_s() - before_s - loaded_s)


def _cpu_s(pid: int) -> float:
    process = process_table.find(pid)
    times = attempt(process.cpu_times) if process else None
    if times is None:
        raise ScenarioError("The worker's CPU time can't be read. Run the measurement again.")
    return times.user + times.system


def _children_cpu_s() -> float:
    used = os.times()
    return used.children_user + used.children_system


def _answers(exercise: Exercise) -> Iterator[tuple[str, Answer]]:
    """Yield the answers to be timed: the starter code, the first known mistake and the solution."""
    yield "starter", load_answer(exercise.name, Path("labs"))
    for mistake in mistakes(exercise.name)[:1]:
        yield "mistake", mistake.answer
    yield "solution", load_answer(exercise.name)


def measure(exercises: Iterable[Exercise]) -> int:
    """Print how long each check takes. Returns 1 if the checks are too slow, and otherwise 0.

    As in a notebook, the worker process is started in advance. Each exercise is timed with its
    starter code, its first known mistake and its solution. The limits apply to CPU time, which
    doesn't depend on how busy the machine is.
    """
    rows: dict[str, dict[str, Metric]] = {}
    timings: dict[str, list[Timing]] = {}
    for exercise in exercises:
        row = rows.setdefault(exercise.name, {})
        for kind, answer in _answers(exercise):
            timing = time_check(exercise, answer)
            if timing.passed != (kind == "solution"):
                raise ScenarioError(f"The {kind} for {exercise.name} got the wrong verdict.")
            timings.setdefault(kind, []).append(timing)
            row[f"{kind} (s)"] = round(timing.wall_s, 1)
            row[f"{kind} (CPU s)"] = round(timing.cpu_s, 1)
        sys.stdout.write(f"{exercise.name}: {row}\n")
        sys.stdout.flush()
    for name, value in (("median", statistics.median), ("longest", max)):
        rows[name] = {
            f"{kind} ({unit})": round(value(getattr(result, field) for result in results), 1)
            for kind, results in timings.items()
            for unit, field in (("s", "wall_s"), ("CPU s", "cpu_s"))
        }
    sys.stdout.write(f"{Table(rows)}\n")
    longest = max(result.cpu_s for results in timings.values() for result in results)
    too_slow = [
        kind
        for kind, limit_s in MEDIANS_S.items()
        if statistics.median(result.cpu_s for result in timings[kind]) > limit_s
    ]
    return 1 if too_slow or longest > LONGEST_S else 0

"""Tests the exercises themselves: `make answers` checks hundreds of correct and wrong answers.

Each exercise is tested in its own process and must meet these requirements:

- The reference solution in `solutions/` passes, and so does every other correct answer. That
  includes generated answers that keep their own state.
- An answer that reuses a name from its base class either passes or gets a message about the clash.
- An answer fails if it loses state in a restart or hard-codes a size, name or setting
  (`variants.py`).
- Each known mistake fails and gets its own feedback.
- Each mutant of the solution (`mutation.py`) either fails or behaves exactly like the solution on
  every recorded call.

Any other outcome is a gap in the exercise. Typical causes are a model that is too small, a single
example that can be passed by luck, or a missing liveness property.

`make answers ARGS="14/acceptor --verbose"` tests one exercise and lists every answer. `ARGS=14`
tests a whole lab, and `ARGS="--speed 14"` measures how long its feedback takes. docs/write-a-lab.md
explains how to write an exercise. `clusterlab course test` does the same for a lecturer's course.
"""

import argparse
import ast
import json
import os
import re
import statistics
import subprocess
import sys
import time
import warnings
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

import psutil

from clusterlab._authoring.mutation import mutants
from clusterlab._authoring.variants import colliding, counting, with_memory, wrong_variants
from clusterlab.core.display.tables import Metric, Table
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.catalog import (
    answers,
    exercises_in,
    find,
    find_exercise,
    harmless,
    labs,
    mistakes,
)
from clusterlab.exercises.check import check, unwritten
from clusterlab.exercises.courses import BUILT_IN, Course, use_course
from clusterlab.exercises.evaluation import evaluate
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.recording import Recorder
from clusterlab.exercises.stubs import replace_with_stubs
from clusterlab.exercises.subprocess_check import get_ready
from clusterlab.runner.timeouts import stop_watchdog

FIRST_S, LATEST_S = 2.0, 10.0
"""The CPU time limits for checking a known mistake and for checking any other answer."""


class Tried(NamedTuple):
    """The result of checking one answer."""

    kind: str
    """One of `right`, `mistake`, `variant` (see `variants.py`) or `mutant`."""
    what: str
    verdict: str
    """The outcome. `passed` and `caught` are the expected outcomes.

    A mutant can also be `equal` (it behaves like the solution) or `harmless` (`answers.toml`
    explains why it is correct). The remaining outcomes are gaps: `missed` (a wrong answer passed),
    `rejected` (a correct answer failed) and `not recognized` (a known mistake didn't get its
    feedback).
    """
    seconds: float
    """The CPU time that the check took."""
    said: str = ""

    @property
    def is_hole(self) -> bool:
        """Whether the exercise handled this answer incorrectly."""
        return self.verdict in ("missed", "rejected", "not recognized")


# --- checking answers ---------------------------------------------------------------------------


def try_all(exercise: Exercise) -> Iterator[Tried]:
    """Check every answer to an exercise.

    This modifies the exercise's base class in this process.
    """
    source, names = solution(exercise.name)
    replace_with_stubs(exercise.base, (*exercise.writes, *exercise.hides))
    reference = made(source, names)
    recorder = Recorder(reference, exercise.writes)
    yield _right(exercise, "the solution", reference)
    right, wrong = answers(exercise.name)
    remembering = [*with_memory(exercise, made(source, names))]
    for answer in remembering:
        yield _right(exercise, "keeps its own copy of the state", answer)
    yield _right(exercise, "counts every message and timer", counting(made(source, names)))
    for answer in right:
        yield _right(exercise, answer.__name__, answer)
    for mistake in wrong:
        verdict, seconds = _timed_verdict(exercise, mistake.answer)
        outcome = "missed" if verdict["passed"] else "caught"
        if outcome == "caught" and verdict.get("mistake") != mistake.says:
            outcome = "not recognized"
        yield Tried("mistake", mistake.change.strip(), outcome, seconds, verdict["sentence"])
    for name, answer in colliding(made(source, names), exercise.base):
        yield _name_clash(exercise, name, answer)
    reasons = harmless(exercise.name)
    calls = recorder.calls.values()
    for what, answer in wrong_variants(
        source, lambda text: made(text, names), (*remembering, *right), calls
    ):
        yield _wrong(exercise, "variant", what, answer, reasons)
    for mutant in mutants(source):
        answer = made(mutant.source, names)
        if recorder.same(made(mutant.source, names)):
            yield Tried("mutant", mutant.change, "equal", 0.0)
        else:
            yield _wrong(exercise, "mutant", mutant.change, answer, reasons)


def _wrong(
    exercise: Exercise, kind: str, what: str, answer: Answer, reasons: dict[str, str]
) -> Tried:
    verdict, seconds = _timed_verdict(exercise, answer)
    why = next((why for change, why in reasons.items() if change in what), "")
    passed = "harmless" if why else "missed"
    outcome = passed if verdict["passed"] else "caught"
    return Tried(kind, what, outcome, seconds, why or verdict["sentence"])


def _name_clash(exercise: Exercise, name: str, answer: Answer) -> Tried:
    """Check an otherwise correct answer that overrides a method needed by the base class."""
    verdict, seconds = _timed_verdict(exercise, answer)
    ok = verdict["passed"] or verdict["sentence"].startswith(f"`{name}` is a ")
    what = f"defines its own method {name}"
    return Tried("right", what, "passed" if ok else "rejected", seconds, verdict["sentence"])


def _right(exercise: Exercise, what: str, answer: Answer) -> Tried:
    verdict, seconds = _timed_verdict(exercise, answer)
    outcome = "passed" if verdict["passed"] else "rejected"
    return Tried("right", what, outcome, seconds, verdict["sentence"])


def _timed_verdict(exercise: Exercise, answer: Answer) -> tuple[dict[str, Any], float]:
    started = time.process_time()
    verdict = evaluate(exercise, answer, lambda _: None)
    return verdict, time.process_time() - started


# --- the command ---------------------------------------------------------------------------------


def main(arguments: list[str] | None = None) -> int:
    """Run the command. Returns 1 if an exercise has a gap or is too slow, and otherwise 0."""
    parser = argparse.ArgumentParser(prog="python -m clusterlab._authoring.answers")
    parser.add_argument(
        "names",
        nargs="*",
        metavar="NAME",
        help="an exercise or a lab number (default: all exercises)",
    )
    parser.add_argument("--verbose", action="store_true", help="list every answer")
    parser.add_argument("--speed", action="store_true", help="measure how long checks take")
    parser.add_argument("--here", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--course", help=argparse.SUPPRESS)
    options = parser.parse_args(arguments)
    course = use_course(options.course) if options.course else BUILT_IN
    if options.speed:
        return measure(_chosen(course, options.names))
    if options.here:
        exercise = find_exercise(options.names[0])
        assert isinstance(exercise, Exercise)
        try:
            for tried in try_all(exercise):
                sys.stdout.write(json.dumps(tried) + "\n")
                sys.stdout.flush()
        finally:
            stop_watchdog()  # otherwise, its timer would kill the process as it exits
        return 0
    return try_course(course, options.names, verbose=options.verbose)


def try_course(course: Course, names: Sequence[str], *, verbose: bool = False) -> int:
    """Test the named exercises or labs of a course, or all of them, and print the results.

    Returns 1 if an exercise has a gap or is too slow, and otherwise 0.
    """
    rows, clean = {}, True
    for exercise in _chosen(course, names):
        found = [*_in_subprocess(course, exercise.name, verbose=verbose)]
        rows[exercise.name], is_clean = _row(found)
        clean &= is_clean
    sys.stdout.write(f"{Table(rows)}\n")
    return 0 if clean else 1


def _chosen(course: Course, names: Sequence[str]) -> list[Exercise]:
    given = {name: one for name, one in exercises_in(course).items() if isinstance(one, Exercise)}
    if not given:
        raise ScenarioError(f"{course.code} has no lab_NN_name/exercises.py with an Exercise.")
    chosen = [one for name in names for one in _exercises_of(name, given)] or given
    return [find(name, given, "exercise") for name in chosen]


def _exercises_of(name: str, given: Iterable[str]) -> list[str]:
    """Expand a lab's number to its exercises. Any other name is returned unchanged."""
    return [one for one in given if one.startswith(f"{name}/")] or [name]


def _in_subprocess(course: Course, name: str, *, verbose: bool) -> Iterator[Tried]:
    """Check all answers in a subprocess, because a check modifies the classes involved."""
    command = [sys.executable, "-m", "clusterlab._authoring.answers", "--here", name]
    command += [] if course == BUILT_IN else ["--course", str(course.location)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        for line in process.stdout:
            tried = Tried(*json.loads(line))
            late = tried.seconds > (FIRST_S if tried.kind == "mistake" else LATEST_S)
            if verbose or tried.is_hole or late:
                sys.stdout.write(
                    f"{name}: {tried.kind} {tried.verdict}, {tried.seconds:.1f} s: {tried.what}\n"
                )
                if tried.said and (verbose or tried.verdict == "rejected"):
                    sys.stdout.write(f"    {tried.said[:300]}\n")
                sys.stdout.flush()
            yield tried
    if process.returncode:
        raise ScenarioError(
            f"Testing {name} failed with exit code {process.returncode}. See above."
        )


def _row(found: list[Tried]) -> tuple[dict[str, Metric], bool]:
    def count(kind: str, *verdicts: str) -> int:
        return sum(tried.kind == kind and tried.verdict in verdicts for tried in found)

    def slowest(kind: str) -> float:
        return round(max((tried.seconds for tried in found if tried.kind == kind), default=0.0), 1)

    holes = sum(tried.is_hole for tried in found)
    latest = max(slowest("right"), slowest("variant"), slowest("mutant"))
    row: dict[str, Metric] = {
        "correct passed": count("right", "passed"),
        "mistakes recognized": count("mistake", "caught"),
        "variants caught": count("variant", "caught"),
        "mutants caught": count("mutant", "caught"),
        "equivalent": count("mutant", "equal", "harmless") + count("variant", "harmless"),
        "gaps": holes,
        "slowest mistake (s)": slowest("mistake"),
        "slowest other (s)": latest,
    }
    return row, holes == 0 and slowest("mistake") <= FIRST_S and latest <= LATEST_S


# --- solutions -----------------------------------------------------------------------------------


def solution(name: str, solutions: Path | None = None) -> tuple[str, dict[str, Any]]:
    """Return the source of an exercise's solution, and the names that its notebook imports.

    Raises:
        ScenarioError: No notebook defines a class and checks it under this name.
    """
    number = name.partition("/")[0]
    solutions = solutions or next((lab.course.solutions for lab in labs(number)), None) or Path()
    for path in sorted(solutions.glob(f"{number}*/*.ipynb"), key=lambda p: p.stem != p.parent.name):
        cells = {}
        for cell in json.loads(path.read_text(encoding="utf-8-sig"))["cells"]:
            source = "".join(cell["source"]) if cell["cell_type"] == "code" else ""
            with suppress(SyntaxError):  # a cell with IPython's own syntax
                cells[source] = ast.parse(source)
        imports = [one for tree in cells.values() for one in tree.body if _is_import(one)]
        for source, tree in cells.items():
            classes = [one for one in tree.body if isinstance(one, ast.ClassDef)]
            call = rf"""check_exercise\(\s*["']{re.escape(name)}["'],\s*"""
            if classes and re.search(rf"{call}{classes[-1].name}\b", source):
                names: dict[str, Any] = {"__name__": "answers"}
                exec(compile(ast.Module(imports, []), str(path), "exec"), names)  # noqa: S102
                return ast.unparse(classes[-1]), names
    raise ScenarioError(
        f"No notebook in {solutions} has a cell with a class and check_exercise({name!r}, ...). "
        f"Add that cell to the notebook of lab {number}."
    )


def _is_import(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Import | ast.ImportFrom)


def made(source: str, names: dict[str, Any]) -> Answer:
    """Execute source code and return the class that it defines."""
    here = dict(names)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", SyntaxWarning)  # a mutant may replace a name with a literal
        code = compile(source, "<answer>", "exec", dont_inherit=True)
    exec(code, here)  # noqa: S102 - a mutant
    return next(value for value in reversed(here.values()) if isinstance(value, type))


# --- timing --------------------------------------------------------------------------------------


MEDIANS_S = {"mistake": 1.0, "solution": 2.0}
"""The limit on the median CPU time of a check, for each kind of answer."""
MOST_S = 10.0


class Waited(NamedTuple):
    """How long it took to check an answer."""

    passed: bool
    clock_s: float
    processor_s: float


def wait_for(exercise: Exercise, answer: Answer) -> Waited:
    """Time a check with the examiner process already running, as it would be in a notebook."""
    loaded_s = 0.0
    if not unwritten(exercise, answer):  # otherwise the check never reaches the examiner
        examiner = get_ready(exercise.name)
        assert examiner is not None
        process = psutil.Process(examiner.process.pid)
        while not loaded_s or loaded_s < _used_s(process):  # macOS doesn't report sleeping
            loaded_s = _used_s(process)
            time.sleep(0.5)
    before_s, started = _children_cpu_s(), time.monotonic()
    feedback = check(exercise.name, answer)
    clock_s = time.monotonic() - started
    return Waited(bool(feedback), clock_s, _children_cpu_s() - before_s - loaded_s)


def _used_s(process: psutil.Process) -> float:
    return sum(process.cpu_times()[:2])


def _children_cpu_s() -> float:
    used = os.times()
    return used.children_user + used.children_system


def _answers(exercise: Exercise) -> Iterator[tuple[str, Answer]]:
    """Yield the answers to be timed: the starter code, the first known mistake and the solution."""
    yield "starter", made(*solution(exercise.name, Path("labs")))
    for one in mistakes(exercise.name)[:1]:
        yield "mistake", one.answer
    yield "solution", made(*solution(exercise.name))


def measure(exercises: Iterable[Exercise]) -> int:
    """Print how long each check takes. Returns 1 if the checks are too slow, and otherwise 0.

    As in a notebook, the examiner process is started in advance. Each exercise is timed with its
    starter code, its first known mistake and its solution. The limits apply to CPU time, which
    doesn't depend on how busy the machine is.
    """
    rows: dict[str, dict[str, Metric]] = {}
    found: dict[str, list[Waited]] = {}
    for exercise in exercises:
        row = rows.setdefault(exercise.name, {})
        for what, answer in _answers(exercise):
            waited = wait_for(exercise, answer)
            if waited.passed != (what == "solution"):
                raise ScenarioError(f"The {what} for {exercise.name} got the wrong verdict.")
            found.setdefault(what, []).append(waited)
            row[f"{what} (s)"] = round(waited.clock_s, 1)
            row[f"{what} (CPU s)"] = round(waited.processor_s, 1)
        sys.stdout.write(f"{exercise.name}: {row}\n")
        sys.stdout.flush()
    for name, value in (("median", statistics.median), ("longest", max)):
        rows[name] = {
            f"{what} ({unit})": round(value(getattr(result, field) for result in results), 1)
            for what, results in found.items()
            for unit, field in (("s", "clock_s"), ("CPU s", "processor_s"))
        }
    sys.stdout.write(f"{Table(rows)}\n")
    longest = max(result.processor_s for results in found.values() for result in results)
    late = [
        what
        for what, most_s in MEDIANS_S.items()
        if statistics.median(result.processor_s for result in found[what]) > most_s
    ]
    return 1 if late or longest > MOST_S else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except ScenarioError as wrong:
        sys.exit(str(wrong))

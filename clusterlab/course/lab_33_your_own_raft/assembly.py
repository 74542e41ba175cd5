"""Reads the learner's answers from their copies of labs 15 and 16, and combines them in a class."""

import ast
import inspect
import json
import linecache
import sys
from collections.abc import Iterator
from contextlib import redirect_stdout, suppress
from io import StringIO
from pathlib import Path
from typing import Any, NamedTuple

from clusterlab.core.files.text import read_text
from clusterlab.exercises.answer_code import (
    LAZY_ANNOTATIONS,
    Source,
    TooMuchCodeError,
    find_attempts,
)
from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.check import check, unwritten
from clusterlab.exercises.exercise import Exercise
from clusterlab.protocols.raft import Raft
from clusterlab.workspace.my_labs import existing_workspace

EXERCISES = (
    "15/step-down",
    "15/request-vote",
    "15/election-restriction",
    "16/append-entries",
    "16/commit-rule",
)
ADVICE = (
    "To replace one of our methods, solve its exercise, save that\n"
    "notebook, and run this cell again."
)


class Part(NamedTuple):
    """The learner's class for one exercise, or the reason why our methods are used instead."""

    exercise: Exercise
    answer: type[Raft] | None = None
    reason: str = ""


def my_raft() -> type[Raft]:
    """Return a Raft class with your methods from labs 15 and 16, and print whose each method is.

    The answers are read from your saved notebooks, and checked again. For an exercise whose answer
    is missing or fails, the class keeps the methods of `Raft`.
    """
    parts: list[Part] = []
    for name in EXERCISES:
        parts.append(part := _without_clashes(_part(name), parts))
        methods = ", ".join(part.exercise.methods)
        whose = f"yours: {methods}" if part.answer else f"OURS: {part.reason}"
        sys.stdout.write(f"{name:24}{whose}\n")
        sys.stdout.flush()
    sys.stdout.write(f"\n{_summary(parts)}\n")
    return _combined(parts)


def _notebook_of(lab: str) -> Path | None:
    """Find the learner's copy of a lab: beside the current notebook, or else in `my-labs`."""
    folders = filter(None, (Path.cwd().parent, existing_workspace()))
    paths = (path for folder in folders for path in sorted(folder.glob(f"{lab}_*/*.ipynb")))
    return next((path for path in paths if path.stem == path.parent.name), None)


def _code_cells(path: Path) -> dict[str, str]:
    cells = json.loads(read_text(path))["cells"]
    sources = ["".join(cell["source"]) for cell in cells if cell["cell_type"] == "code"]
    return {f"<{path.stem}, cell {number}>": text for number, text in enumerate(sources, 1)}


def _part(name: str) -> Part:
    exercise, lab = find_exercise(name), name.partition("/")[0]
    assert isinstance(exercise, Exercise)
    if (path := _notebook_of(lab)) is None:
        return Part(exercise, reason=f"you haven't opened lab {lab}")
    try:
        cells = _code_cells(path)
        attempts = find_attempts(cells.items(), {name: ("Raft", exercise.methods)}).get(name, [])
    except (OSError, ValueError, KeyError, TypeError, TooMuchCodeError):
        return Part(exercise, reason=f"{path.name} can't be read")
    reasons = []
    for attempt in attempts:  # a notebook may also check a version that is wrong on purpose
        answer = None if attempt.error else _load(attempt.source, cells)
        if answer is None:
            reasons.append("your saved answer has an error")
        elif unwritten(exercise, answer):
            reasons.append("no finished answer is saved")
        elif (feedback := check(name, answer)).ok:
            return Part(exercise, answer)
        elif feedback.interrupted:
            raise KeyboardInterrupt
        else:
            reasons.append("your saved answer doesn't pass")
    return Part(exercise, reason=next(iter(reasons), "no finished answer is saved"))


def _imports(cells: dict[str, str]) -> Iterator[str]:
    for text in cells.values():
        lines = (line for line in text.splitlines() if not line.lstrip().startswith(("%", "!")))
        with suppress(SyntaxError, ValueError):
            statements = ast.parse("\n".join(lines)).body
            yield from (
                ast.unparse(s) for s in statements if type(s) in (ast.Import, ast.ImportFrom)
            )


def _load(source: Source, cells: dict[str, str]) -> type[Raft] | None:
    """Run only the imports and the statements that an answer needs. Return None on an error."""
    names: dict[str, Any] = {"__name__": "__main__"}  # so that it is sent to other processes whole
    with redirect_stdout(StringIO()):
        for statement in _imports(cells):
            with suppress(Exception):  # the answer may not need this import
                exec(statement, names)  # noqa: S102 - the learner's own code
        try:
            for cell, text in source.sources:
                if cell in cells:  # for tracebacks, and for the suspect lines of a failure
                    linecache.cache[cell] = (0, None, cells[cell].splitlines(keepends=True), cell)
                exec(compile(text, cell, "exec", LAZY_ANNOTATIONS), names)  # noqa: S102
        except Exception:  # noqa: BLE001 - the exercise's own cell explains the error
            return None
    answer = names.get(source.answer)
    is_subclass = isinstance(answer, type) and issubclass(answer, Raft) and answer is not Raft
    return answer if is_subclass else None


def _additions(answer: type[Raft]) -> dict[str, Any]:
    """Return the methods that a learner wrote, apart from those that the exercises ask for."""
    asked = {method for name in EXERCISES for method in getattr(find_exercise(name), "methods", ())}
    own = [cls for cls in reversed(answer.__mro__) if cls not in Raft.__mro__]
    return {
        name: member
        for cls in own
        for name, member in vars(cls).items()
        if name not in asked and ", cell " in getattr(_code_of(member), "co_filename", "")
    }


def _code_of(member: Any) -> Any:
    """Return the code of a method or a property, and None for anything else."""
    return getattr(getattr(member, "fget", getattr(member, "__func__", member)), "__code__", None)


def _is_same_code(one: Any, other: Any) -> bool:
    fields = ("co_code", "co_consts", "co_names")
    return all(getattr(_code_of(one), name) == getattr(_code_of(other), name) for name in fields)


def _without_clashes(part: Part, earlier: list[Part]) -> Part:
    """Refuse an answer whose helper method would be replaced by another answer's."""
    mine = _additions(part.answer) if part.answer else {}
    for other in earlier:
        for name, member in (_additions(other.answer) if other.answer else {}).items():
            if name in mine and not _is_same_code(mine[name], member):
                reason = f"rename {name}, which {other.exercise.name} has too"
                return Part(part.exercise, reason=reason)
    return part


def _combined(parts: list[Part]) -> type[Raft]:
    """Inherit from all answers, but take each method only from the exercise that checked it."""
    methods = {
        method: inspect.getattr_static(part.answer or Raft, method)
        for part in parts
        for method in part.exercise.methods
    }
    answers = tuple(part.answer for part in parts if part.answer)
    return type("MyRaft", answers or (Raft,), {"__module__": "__main__", **methods})


def _summary(parts: list[Part]) -> str:
    yours = sum(len(part.exercise.methods) for part in parts if part.answer)
    total = sum(len(part.exercise.methods) for part in parts)
    line = f"You wrote {yours} of the {total} methods."
    return line if yours == total else f"{line}\n{ADVICE}"

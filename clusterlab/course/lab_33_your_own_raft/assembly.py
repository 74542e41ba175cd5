"""Reads the learner's answers from their copies of labs 15 and 16, and combines them in a class."""

import ast
import dataclasses
import inspect
import json
import linecache
import re
import sys
from collections.abc import Iterator, Mapping
from contextlib import redirect_stdout, suppress
from functools import cached_property
from io import StringIO
from pathlib import Path
from types import CodeType, FunctionType
from typing import Any, NamedTuple

from clusterlab.core.errors import DeclarationError
from clusterlab.core.files.text import read_text
from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.check import check, unwritten
from clusterlab.exercises.exercise import Exercise
from clusterlab.exercises.source.answer_code import (
    LAZY_ANNOTATIONS,
    Source,
    TooMuchCodeError,
    find_attempts,
    parse_cell,
)
from clusterlab.exercises.source.fingerprint import fingerprint
from clusterlab.protocols.raft import Raft
from clusterlab.workspace import progress
from clusterlab.workspace.my_labs import existing_workspace, labs_folder

EXERCISES = (
    "15/step-down",
    "15/request-vote",
    "15/election-restriction",
    "16/append-entries",
    "16/commit-rule",
)
RAFT_LABS = ("15_", "16_", "17_", "33_")
UNFINISHED = "no finished answer is saved"
ADVICE = (
    "To replace one of our methods, solve its exercise, save that\n"
    "notebook, and run this cell again."
)


class Part(NamedTuple):
    """The learner's class for one exercise, or the reason why our methods are used instead."""

    exercise: Exercise
    answer: type[Raft] | None = None
    reason: str = ""
    notebook: str = ""
    """The file that the answer is from, unless that is the lab's usual copy."""
    additions: Mapping[str, Any] = {}
    """What the answer defines besides the methods that the exercises ask for."""
    source: Source | None = None
    cells: Mapping[str, str] = {}
    """The code cells of the answer's notebook."""

    def __str__(self) -> str:
        source = f" (from {self.notebook})" if self.notebook else ""
        yours = f"yours: {', '.join(self.exercise.methods)}"
        return f"{self.exercise.name:24}{yours if self.answer else f'OURS: {self.reason}'}{source}"


def my_raft() -> type[Raft]:
    """Return a Raft class with your methods from labs 15 and 16, and print whose each method is.

    The answers are read from your saved notebooks, and checked unless the same code has passed
    before. If a lab's copy has no answer that passes, your other notebooks are tried, such as the
    one that `--fresh` kept. For an exercise whose answer is missing or fails, the class keeps the
    methods of `Raft`.
    """
    parts = []
    for part in saved_parts():
        parts.append(part)
        sys.stdout.write(f"{part}\n")
        sys.stdout.flush()
    sys.stdout.write(f"\n{_summary(parts)}\n")
    return _combined(parts)


def saved_parts() -> Iterator[Part]:
    """Find and check the answer to each exercise."""
    parts: list[Part] = []
    notebooks = _Notebooks()
    for name in EXERCISES:
        parts.append(_if_compatible(_part(name, notebooks), parts))
        yield parts[-1]


def _is_usual_copy(path: Path, lab: str) -> bool:
    return path.stem == path.parent.name and path.stem.startswith(f"{lab}_")


class _Notebooks:
    """The learner's notebooks. Files are slow in a browser, so as few as possible are read."""

    def answering(self, name: str) -> Iterator[Path]:
        """Yield those that may answer an exercise: the lab's copy, and then the newest first.

        They are in the lab's folder beside the current one, or anywhere in `my-labs`.
        """
        lab = name.partition("/")[0]
        beside = sorted(Path.cwd().parent.glob(f"{lab}_*/*.ipynb"))
        yield from (path for path in beside if _is_usual_copy(path, lab))
        elsewhere = [path for path in self._in_workspace if path not in beside]
        yield from (path for path in elsewhere if _is_usual_copy(path, lab))
        saved_at = {}
        for path in (path for path in (*beside, *elsewhere) if not _is_usual_copy(path, lab)):
            with suppress(OSError, ValueError):
                if re.search(rf"""{name}(\\"|')""", read_text(path)):  # a string in a cell's JSON
                    saved_at[path] = path.stat().st_mtime
        yield from sorted(saved_at, key=lambda path: saved_at[path], reverse=True)

    @cached_property
    def _in_workspace(self) -> list[Path]:
        """All notebooks in `my-labs` but checkpoints and the usual copies of unrelated labs."""
        workspace = existing_workspace()
        if workspace is None:
            return []
        unrelated = {
            workspace / lab.name / f"{lab.name}.ipynb"
            for lab in labs_folder().iterdir()
            if not lab.name.startswith(RAFT_LABS)
        }
        patterns = ("*.ipynb", "[!.]*/*.ipynb", "[!.]*/[!.]*/*.ipynb")
        found = (path for pattern in patterns for path in workspace.glob(pattern))
        return [path for path in found if path not in unrelated]


def _code_cells(path: Path) -> dict[str, str]:
    cells = json.loads(read_text(path))["cells"]
    sources = ["".join(cell["source"]) for cell in cells if cell["cell_type"] == "code"]
    return {f"<{path.stem}, cell {number}>": text for number, text in enumerate(sources, 1)}


def _part(name: str, notebooks: _Notebooks) -> Part:
    """Return the first saved answer that passes, or else the most useful reason."""
    exercise, lab = find_exercise(name), name.partition("/")[0]
    assert isinstance(exercise, Exercise)
    failures = []
    for path in notebooks.answering(name):
        part = _part_in(path, exercise)
        if not _is_usual_copy(path, lab) and (part.answer or part.reason != UNFINISHED):
            part = part._replace(notebook=f"{path.parent.name}/{path.name}")
        if part.answer:
            return part
        failures.append(part)
    unopened = Part(exercise, reason=f"you haven't opened lab {lab}")
    return min(failures, key=lambda part: part.reason == UNFINISHED, default=unopened)


def _part_in(path: Path, exercise: Exercise) -> Part:
    name = exercise.name
    try:
        cells = _code_cells(path)
        attempts = find_attempts(cells.items(), {name: ("Raft", exercise.methods)}).get(name, [])
    except OSError, ValueError, KeyError, TypeError, TooMuchCodeError:
        return Part(exercise, reason=f"{path.name} can't be read")
    if any(path.parent.glob("*.py")) and str(path.parent) not in sys.path:
        sys.path.append(str(path.parent))  # the answer may import a module beside its notebook
    reasons = []
    for attempt in attempts:  # a notebook may also check a version that is wrong on purpose
        answer = None if attempt.error else _load(attempt.source, cells)
        if answer is None:
            reasons.append("your saved answer has an error")
            continue
        additions = _additions(answer)  # now, because running a class adds caches to it
        if unwritten(exercise, answer):
            reasons.append(UNFINISHED)
        elif _has_passed_before(exercise, answer) or _passes(name, answer):
            return Part(exercise, answer, additions=additions, source=attempt.source, cells=cells)
        elif _is_starting_code(attempt.source, cells, path, name):
            reasons.append(UNFINISHED)
        else:
            reasons.append("your saved answer doesn't pass")
    return Part(exercise, reason=next(iter(reasons), UNFINISHED))


def _is_starting_code(source: Source, cells: dict[str, str], path: Path, name: str) -> bool:
    """Whether every cell of an answer is still as it is in the lab that we hand out."""
    labs = labs_folder().glob(f"{name.partition('/')[0]}_*/*.ipynb")
    given = {text for lab in labs if not lab.samefile(path) for text in _code_cells(lab).values()}
    return all(cells[cell] in given for cell, _ in source.sources if cell in cells)


def _has_passed_before(exercise: Exercise, answer: type[Raft]) -> bool:
    code = fingerprint(exercise, answer)
    passes = ((name, value) for _, name, value in progress.records_of("passed"))
    return code is not None and (exercise.name, code) in passes


def _passes(name: str, answer: type[Raft]) -> bool:
    feedback = check(name, answer)
    if feedback.interrupted:
        raise KeyboardInterrupt
    return bool(feedback.ok)


def _imports(cells: Mapping[str, str]) -> Iterator[str]:
    for text in cells.values():
        with suppress(SyntaxError, ValueError, RuntimeError):
            statements = parse_cell(text)[1].body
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
    """Describe the fields, constants and helper methods that an answer defines or replaces."""
    asked = _asked_methods()
    automatic = set(vars(type("Empty", (Raft,), {})))  # `Node` sets these itself
    members = {
        name: member
        for cls in reversed(answer.__mro__)
        if cls not in Raft.__mro__
        for name, member in vars(cls).items()
        if name not in automatic and not name.startswith("__")
    }
    inherited = dataclasses.fields(Raft)
    members |= {field.name: field for field in dataclasses.fields(answer) if field not in inherited}
    return {name: _meaning(member) for name, member in members.items() if name not in asked}


def _meaning(member: Any) -> Any:
    """Return a value that is equal for two definitions of the same thing, in whichever notebook."""
    if isinstance(member, dataclasses.Field):
        factory = member.default_factory
        initial = member.default if factory is dataclasses.MISSING else factory()
        return "field", member.metadata.get("kind"), _meaning(initial)
    if isinstance(member, CodeType):
        return member.co_code, member.co_names, [*map(_meaning, member.co_consts)]
    if isinstance(member, FunctionType):
        return _meaning(member.__code__), repr((member.__defaults__, member.__kwdefaults__))
    if function := getattr(member, "fget", None) or getattr(member, "__func__", None):
        return type(member), _meaning(function)
    return repr(member)


def _if_compatible(part: Part, earlier: list[Part]) -> Part:
    """Refuse an answer that doesn't work in one class with the earlier ones."""
    problem = _conflict(part, [other for other in earlier if other.answer]) if part.answer else ""
    return Part(part.exercise, reason=problem, notebook=part.notebook) if problem else part


def _conflict(part: Part, others: list[Part]) -> str:
    """Say why an answer can't join the others, or return "" if it can."""
    affected = set()
    for other in others:
        shared = sorted(part.additions.keys() & other.additions.keys())
        for name in shared:
            if part.additions[name] != other.additions[name]:
                return f"rename {name}, which {other.exercise.name} has too"
        if shared or _changes_raft(part):
            affected.add(other.exercise.name)
        if shared or _changes_raft(other):
            affected.add(part.exercise.name)
    try:
        combined = _combined([*others, part])
    except TypeError, DeclarationError:
        return "its class can't be combined with your answers above"
    if failed := next((name for name in sorted(affected) if not _passes(name, combined)), None):
        return f"it passes alone, but {failed} fails when your answers are combined"
    return ""


def _changes_raft(part: Part) -> bool:
    """Whether an answer replaces a member of `Raft` on which other answers may depend."""
    ours = {*dir(Raft), *(field.name for field in dataclasses.fields(Raft))}
    return not ours.isdisjoint(part.additions)


def _asked_methods() -> list[str]:
    return [method for name in EXERCISES for method in getattr(find_exercise(name), "methods", ())]


def _combined(parts: list[Part]) -> type[Raft]:
    """Inherit from all answers, but take each method only from the exercise that checked it."""
    owners = {method: part.answer for part in parts for method in part.exercise.methods}
    methods = {
        method: inspect.getattr_static(owners.get(method) or Raft, method)
        for method in _asked_methods()
    }
    answers = tuple(dict.fromkeys(part.answer for part in parts if part.answer))
    return type("MyRaft", answers or (Raft,), {"__module__": "__main__", **methods})


def _summary(parts: list[Part]) -> str:
    yours = sum(len(part.exercise.methods) for part in parts if part.answer)
    total = sum(len(part.exercise.methods) for part in parts)
    line = f"You wrote {yours} of the {total} methods."
    return line if yours == total else f"{line}\n{ADVICE}"

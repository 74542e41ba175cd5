"""Chooses a student's questions, and words them and their keys. Backticks surround code."""

import ast
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from math import inf
from pathlib import Path
from random import Random
from typing import Any, NamedTuple, TypedDict

from clusterlab.classroom.grading.quizzes.findings import Finding
from clusterlab.classroom.grading.quizzes.labs import findings_in_answer, goals_of
from clusterlab.classroom.grading.quizzes.program import Block, Program, span
from clusterlab.classroom.grading.quizzes.project import findings_in_stage
from clusterlab.classroom.grading.tasks.settings import Settings
from clusterlab.core.files.content import load
from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.exercise import Exercise
from clusterlab.exercises.feedback import Feedback, Grading, ended
from clusterlab.exercises.source.answer_code import Source

QUESTIONS_MIN, QUESTIONS_MAX = 2, 3
REQUEST = "Describe a run that goes wrong, and say what breaks."
LOCAL = ("NoWriteIsLost", "NothingComesBack", "ReplicasConverge", "OldNewsChangesNothing")
"""These properties depend only on how one node merges its inputs, which tracing its code shows."""


class Key(TypedDict):
    """An entry of `rules.toml`."""

    rule: str
    setup: str
    mistake: str
    damage: str


class Question(TypedDict):
    """A question and its key, as JSON data."""

    subject: str
    lead: str
    line: str
    """The changed line, if there is one."""
    key: Key | None
    """None if no rule with a key explains the run."""
    wrong_step: str
    steps: list[str]
    ending: str
    sources: list[tuple[str, str]]
    """The code that the question is about, with its change."""


class Sheet(NamedTuple):
    """A student's quiz. A row of the code has a number, or 0 if it is a heading."""

    code: list[tuple[int, str]]
    questions: list[Question]


KEYS = load(Path(__file__).with_name("rules.toml"), dict[str, Key])


def write_quiz(request: Mapping[str, Any], _report: Callable[[Any], None]) -> Feedback:
    """Return a verdict whose `grading.sheet` has a student's quiz.

    Args:
        request: The "seed", the "answers" by exercise, a project's "files" and "stages", the
            report on each that "failed", the lecturer's "settings", and whether it's "practice".
    """
    Settings(*request["settings"]).points()  # loads the file's exercises
    is_practice = request.get("practice", False)
    chosen = choose(_searches(request, is_practice=is_practice))
    if is_practice and not chosen:
        chosen = choose(_searches(request, is_practice=False))[:1]
    return Feedback("", True, "", grading=Grading(sheet=write_sheet(chosen)))


def _searches(request: Mapping[str, Any], *, is_practice: bool) -> Iterator[Iterator[Finding]]:
    random, failed, answers = Random(request["seed"]), request["failed"], request["answers"]
    for name in sorted(random.sample(sorted(answers), len(answers)), key=lambda n: n not in failed):
        if isinstance(exercise := find_exercise(name), Exercise):
            yield findings_in_answer(
                exercise,
                Source(*answers[name]),
                random,
                report=failed.get(name),
                is_practice=is_practice,
            )
    project = Program(request["files"].items())
    # No key could name the bug in a failing stage, and later stages probably share that bug.
    end = min((n for n in request["stages"] if f"stage {n}" in failed), default=inf)
    for number in sorted({n for n in request["stages"] if n < end}, reverse=True):
        yield findings_in_stage(project, number, random, is_practice=is_practice)


def choose(searches: Iterable[Iterator[Finding]]) -> list[Finding]:
    """Take a finding from each search in turn, and avoid two questions with the same answer."""
    waiting, chosen = deque(searches), list[Finding]()
    while waiting and len(chosen) < QUESTIONS_MAX:
        search = waiting.popleft()
        for finding in search:
            if _is_central(finding) and not any(_is_alike(finding, other) for other in chosen):
                chosen.append(finding)
                waiting.append(search)
                break
    return sorted(chosen, key=lambda finding: finding.subject)


def _is_central(finding: Finding) -> bool:
    """Whether this is the student's own bug, breaks a known rule, or damages the cluster."""
    name, goals = finding.damage.property, goals_of(finding.subject)
    is_known = finding.edit is None or finding.damage.blame is not None
    return is_known or (name not in LOCAL and (not goals or name in goals))


def _is_alike(one: Finding, other: Finding) -> bool:
    """Whether both break the same rule, one change includes the other, or their runs end alike."""
    if one.damage.blame and other.damage.blame:
        return one.damage.blame.rule == other.damage.blame.rule
    if one.edit and other.edit:
        for (_, outer), (block, inner) in ((one.edit, other.edit), (other.edit, one.edit)):
            parts = [*ast.walk(outer.trigger)]
            if inner.trigger in parts or any(getattr(p, "attr", "") == block.name for p in parts):
                return True
    return len({(f.subject, f.damage.ending, len(f.damage.steps)) for f in (one, other)}) == 1


def write_sheet(findings: Sequence[Finding]) -> Sheet:
    """List the code that the questions need, and word the questions."""
    code: list[tuple[int, str]] = []
    numbers: dict[tuple[Block, int], int] = {}
    shown = {block for finding in findings for block in finding.shown}
    for program in dict.fromkeys(finding.program for finding in findings):
        owner = None
        for block in (block for block in program.blocks if block in shown):
            if owner != (owner := block.owner):
                code.append((0, f"class {owner}" if owner else "outside a class"))
            for line, text in program.listing(block).items():
                numbers[block, line] = len(numbers) + 1
                code.append((len(numbers), text))
    return Sheet(code, [_question(finding, numbers) for finding in findings])


def _question(finding: Finding, numbers: Mapping[tuple[Block, int], int]) -> Question:
    program, line = finding.program, ""
    if finding.edit is None:
        own = [number for (block, _), number in numbers.items() if block in finding.shown]
        lead = f"Without any change, {_lines(own, 'fails', 'fail')} the exercise's check."
        sources = program.sources
    else:
        block, change = finding.edit
        own = [numbers[block, n] for n in span(change.old) if (block, n) in numbers]
        line = program.changed_line(block, change).strip()
        lead = f"Suppose that {_lines(own, 'becomes', 'become')}:"
        sources = program.changed(block, change)
    blame = finding.damage.blame
    return Question(
        subject=finding.subject,
        lead=lead,
        line=line,
        key=KEYS[blame.rule] if blame else None,
        wrong_step=blame.text if blame else "",
        steps=[*finding.damage.steps],
        ending=ended(finding.damage.ending.partition("\n")[0]),
        sources=sources,
    )


def _lines(numbers: Sequence[int], singular: str, plural: str) -> str:
    first, last = min(numbers), max(numbers)
    return f"line {first} {singular}" if first == last else f"lines {first}–{last} {plural}"

"""Who has which sheet, the spreadsheets for the marks, and the marks' way into the grades."""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from clusterlab.classroom.grading.grades import Grade, StudentWork
from clusterlab.classroom.grading.reports.tables import save_csv
from clusterlab.classroom.grading.rosters.spreadsheets import read_titled, to_number
from clusterlab.core.display.markup import Markup, html
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import save_text
from clusterlab.exercises.feedback import Feedback

TASK, REGISTER = "quiz", "students.json"
_NEEDED = ("learner", "questions", "correct")


class Entry(NamedTuple):
    """A student's sheet, and its mark if it has one."""

    learner: str
    id: str
    sheet: str
    questions: float
    correct: float = 0
    tasks: Sequence[str] = ()
    """The exercises and stages that were graded when the sheet was written."""
    digest: str = ""
    """Identifies the student's code at that time."""
    files: Sequence[str] = ()
    """The names of the batch's files."""

    def is_of(self, work: StudentWork) -> bool:
        """Whether this is the same student. Only one without an ID is matched by name."""
        if self.id:
            return _plain(self.id) in map(_plain, (work.id, *work.other_ids))
        return _plain(self.learner) == _plain(work.learner)


def _plain(cell: str) -> str:
    """A spreadsheet may remove leading zeros, and the apostrophe that protects a name."""
    return cell.strip().lstrip("'0") or cell


class _Mark(Feedback):
    """A mark in a student's report. Unlike an exercise, a quiz is neither passed nor failed."""

    def as_html(self, *, is_final: bool = False) -> Markup:  # noqa: ARG002 - a mark is always final
        return html(t"<p><b>{TASK}</b>: {self.sentence}</p>")


def read_register(folder: Path) -> list[Entry]:
    """Return the sheets that have been written to a folder."""
    path = folder / REGISTER
    try:
        return [Entry(*row) for row in json.loads(path.read_bytes())] if path.exists() else []
    except (OSError, ValueError, TypeError) as error:
        raise ScenarioError(f"can't read {path}. Restore it from a backup.") from error


def save_marks(entries: Sequence[Entry], earlier: Sequence[Entry], path: Path) -> None:
    """Write a row for each student, with an empty cell for the mark, and register the sheets."""
    rows = ([entry.learner, entry.id, entry.sheet, str(entry.questions), ""] for entry in entries)
    save_csv([["learner", "id", "sheet", "questions", "correct"], *rows], path)
    save_text("the list of sheets", path.parent / REGISTER, [json.dumps([*earlier, *entries])])


def read_marks(folder: Path) -> list[Entry]:
    """Return the marks in marks.csv, marks-2.csv and so on, each under its sheet's student.

    Raises:
        ScenarioError: If a file can't be read, or a mark is invalid.
    """
    owners = {entry.sheet: entry for entry in read_register(folder)}
    latest = {_plain(entry.id or entry.learner): entry.sheet for entry in read_register(folder)}
    marks: dict[str, Entry] = {}
    paths = [path for path in folder.glob("*") if re.fullmatch(r"marks(-\d+)?\.csv", path.name)]
    for where, row in (pair for path in sorted(paths) for pair in _rows(path)):
        owner = owners.get(row.sheet.upper()) if row.sheet else row
        if owner is None:
            raise ScenarioError(
                f"{where} has the unknown sheet {row.sheet}. Copy its printed code."
            )
        typed, known = (row.id, owner.id) if row.id and owner.id else (row.learner, owner.learner)
        if _plain(typed) != _plain(known):
            raise ScenarioError(f"{where}: sheet {row.sheet} is for {known}, not {typed}. Fix one.")
        if not _is_own_name(row, owner, owners.values()):
            raise ScenarioError(
                f"{where} has the sheet or the ID of another student. If you sorted only one "
                "column, undo that. Otherwise, copy the name and the code from the printed sheet."
            )
        if (student := _plain(owner.id or owner.learner)) in marks:
            raise ScenarioError(f"{where} is the second row with a mark for them. Delete one.")
        if row.sheet and latest[student] != owner.sheet:
            raise ScenarioError(
                f"{where} has a mark, but they have the newer sheet {latest[student]}. Empty this "
                "row's `correct`, and enter their mark in the row of that sheet."
            )
        marks[student] = owner._replace(questions=row.questions, correct=row.correct)
    return [*marks.values()]


def _is_own_name(row: Entry, owner: Entry, register: Iterable[Entry]) -> bool:
    """A teacher may correct a name's spelling, but it must not become another student's."""
    name, student = _plain(row.learner).casefold(), _plain(owner.id or owner.learner)
    named = [entry for entry in register if _plain(entry.learner).casefold() == name]
    return not named or any(student in (_plain(e.id), _plain(e.learner)) for e in named)


def changed_counts(marks: Sequence[Entry], folder: Path) -> Iterator[str]:
    """Warn of each `questions` that was edited, because it may be a typing error."""
    counts = {entry.sheet: entry.questions for entry in read_register(folder)}
    for mark in marks:
        if (count := counts.get(mark.sheet, mark.questions)) != mark.questions:
            yield f"{mark.learner}'s mark is out of {mark.questions:g}, not the sheet's {count}."


def _rows(path: Path) -> Iterator[tuple[str, Entry]]:
    for number, cells in read_titled(path, _NEEDED).rows.items():
        learner, questions, correct = (cells[title] for title in _NEEDED)
        student_id, code = cells.get("id", ""), cells.get("sheet", "")
        if not (correct and (learner or student_id or code)):
            continue
        where = f"{path}, row {number} ({learner})"
        got, asked = to_number(correct), to_number(questions)
        if got is None or asked is None or got < 0:
            raise ScenarioError(
                f"{where} has {correct!r} correct answers to {questions!r} questions. Enter two "
                "numbers, or leave `correct` empty."
            )
        if got > asked:
            raise ScenarioError(f"{where} has {got:g} correct answers to only {asked:g} questions.")
        yield where, Entry(learner, student_id, code, asked, got)


def add_marks(
    grades: Sequence[Grade], marks: Sequence[Entry], points: float
) -> tuple[list[Grade], list[str]]:
    """Return the grades with the quiz as one more task, and the marks that match no student."""
    unused, added = list(marks), []
    for grade in grades:
        mark = next((mark for mark in unused if mark.is_of(grade.work)), None)
        unused = [other for other in unused if other is not mark]
        got, asked = (mark.correct, mark.questions) if mark else (0, 0)
        earned = round(points * got / asked, 2) if asked else 0.0
        new = grade._replace(
            points={**grade.points, TASK: earned}, points_max=grade.points_max + points
        )
        if mark is None:
            problem = "The quiz has no mark, so the total is blank. An absence needs the mark 0."
            work = grade.work._replace(problems=(*grade.work.problems, problem))
            added.append(new._replace(work=work, ungraded=(*grade.ungraded, TASK)))
        else:
            sentence = f"Correct answers: {got:g} of {asked:g}."
            feedback = _Mark(TASK, 0 < asked == got, sentence)
            added.append(new._replace(tasks={**grade.tasks, TASK: feedback}))
    return added, [mark.learner for mark in unused]

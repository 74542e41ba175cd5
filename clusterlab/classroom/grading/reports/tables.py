"""The grades as CSV and JSON."""

import csv
import hashlib
import io
import re
from collections.abc import Iterable, Sequence
from itertools import count
from pathlib import Path
from typing import Any

from clusterlab.classroom.grading.grades import Grade, Mark
from clusterlab.classroom.grading.submissions.archives import printable
from clusterlab.core.files.text import explain_write_errors, save_text
from clusterlab.exercises.feedback import Feedback

_CELL_MAX = 2_000
"""The maximum length of the spreadsheet cell with a student's problems or answer, in characters."""


def escape_formula(text: str) -> str:
    """Escape text that a spreadsheet would run as a formula. Numbers and a lone `-` are kept."""
    is_formula = text.startswith(("=", "+", "-", "@", "\t", "\r", "\n"))
    return f"'{text}" if is_formula and not re.fullmatch(r"-|[-+][\d.,\s]+", text) else text


def unescape_formula(cell: str) -> str:
    """Undo `escape_formula`."""
    return cell[1:] if escape_formula(cell[1:]) == cell else cell


def excerpt(text: str) -> str:
    """Shorten text to one cell, which has no formula even if it is split at another delimiter."""
    return re.sub(r"(?<=[;,])(?=\"*[-=+@])", " ", printable(" ".join(text.split())))[
        :_CELL_MAX
    ].strip()


def grade_rows(grades: Sequence[Grade]) -> list[list[str]]:
    """The table of grades, starting with its header."""
    tasks = list(grades[0].points) if grades else []
    return [
        ["learner", "late", "points", *tasks, "id", "problems"],
        *(
            [
                grade.work.learner,
                "late" if grade.work.late else "",
                f"{grade.total:g}" if grade.has_total else "",
                *(grade.shown(name) for name in tasks),
                grade.work.id or grade.work.listed_id,
                excerpt(" ".join(grade.work.problems)),
            ]
            for grade in grades
        ),
    ]


def save_csv(
    table: Iterable[Sequence[str]], path: Path, delimiter: str = ",", encoding: str = "utf-8-sig"
) -> None:
    """Write a table for a spreadsheet. Raises ScenarioError if the file can't be written."""
    save_text("the grades", path, [_csv_text(table, delimiter)], encoding=encoding)


def _csv_text(table: Iterable[Sequence[str]], delimiter: str) -> str:
    text = io.StringIO(newline="")
    csv.writer(text, delimiter=delimiter).writerows(map(escape_formula, row) for row in table)
    return text.getvalue()


def replace_csv(
    table: Sequence[Sequence[str]],
    path: Path,
    cache: Path,
    delimiter: str = ",",
    encoding: str = "utf-8-sig",
) -> list[str]:
    """Like `save_csv`, but keep a copy of a file that was edited, and return a warning about it.

    The folder `cache` has an empty file for each table that was written, named after its hash.
    """

    def record_of(content: bytes) -> Path:
        return cache / f"{hashlib.sha256(content).hexdigest()[:32]}.written"

    warnings = []
    with explain_write_errors("the grades", path):
        record_of(_csv_text(table, delimiter).encode(encoding, "backslashreplace")).touch()
        old = path.read_bytes() if path.is_file() else b""
        if old and not record_of(old).exists():
            copies = (path.with_stem(f"{path.stem}-old-{number}") for number in count(1))
            copy = next(copy for copy in copies if not copy.exists() or copy.read_bytes() == old)
            copy.write_bytes(old)
            warnings.append(
                f"{path} was replaced, but it may have had changes made by hand. The earlier file "
                f"is now {copy}. To change a grade for good, enter it in marks.csv."
            )
    save_csv(table, path, delimiter, encoding)
    return warnings


def as_json(grades: Iterable[Grade]) -> list[dict[str, Any]]:
    """The grades as JSON for the teacher, without the counterexamples."""
    return [
        {
            "learner": grade.work.learner,
            "name": grade.work.name,
            "id": grade.work.id,
            "late": grade.work.late,
            "points": grade.total if grade.has_total else None,
            "problems": list(grade.work.problems),
            "skipped": list(grade.work.skipped),
            "tasks": {
                name: _task_as_json(grade, name)
                | ({"points": None, "sentence": "Not graded."} if name in grade.blank else {})
                | {"comment": grade.marks.get(name, Mark()).comment}
                for name in grade.points
            },
        }
        for grade in grades
    ]


def _task_as_json(grade: Grade, task: str) -> dict[str, Any]:
    feedback = grade.details.get(task, grade.tasks.get(task))
    if feedback is None:
        answer = grade.answers.get(task)
        feedback = Feedback("", False, answer.outcome if answer else "Not attempted.")
    return {
        "points": grade.points[task],
        "passed": feedback.ok,
        "sentence": feedback.sentence,
        "mistake": feedback.mistake,
        "tried": list(feedback.coverage),
    }

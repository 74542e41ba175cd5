"""A student's work and grade, and the HTML, CSV and JSON reports about them."""

import csv
import io
import re
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from html import escape
from pathlib import Path
from typing import Any, NamedTuple

from clusterlab.classroom.grading.platforms import Student
from clusterlab.core.files.text import save_text
from clusterlab.exercises.answer_code import Attempt
from clusterlab.exercises.feedback import Feedback
from clusterlab.views.finding import Finding
from clusterlab.views.page import played


class Work(NamedTuple):
    """What one student submitted."""

    learner: str
    """The student's name, followed by the ID if another student has the same name."""
    late: bool
    answers: dict[str, list[Attempt]]
    """The answers to each exercise, latest first."""
    problems: tuple[str, ...] = ()
    """Anything other than a wrong answer that may have cost the student points."""
    progress: str = ""
    """The contents of the student's progress files."""
    id: str = ""
    skipped: tuple[str, ...] = ()
    """The files that weren't graded, each with the reason."""
    roster_row: int | None = None
    is_ambiguous: bool = False
    """Whether the files may be from several students. If so, the files aren't graded."""
    files: Mapping[str, str] = {}
    """The text of the files that a task needs, keyed by their paths in the submission."""
    submitted: datetime | None = None
    """The time of the latest upload, if the download or the roster has it."""
    class_list: Sequence[Student] = ()
    """Everyone who submitted work for this assignment, including this student."""
    other_ids: tuple[str, ...] = ()
    platform: str = ""
    group: str = ""
    """The name of the group that shares this submission, if it has one."""
    authors: Sequence[Student] = ()
    """Everyone who shares this submission, if the platform or a list of groups says so."""
    moodle_upload: Student | None = None
    """The name and the number that Moodle gave this submission. They may be those of a group."""
    misplaced: Mapping[str, str] = {}
    """For each exercise whose answer is in a Markdown or raw cell, a message that says so."""

    @property
    def student(self) -> Student:
        """The student who gets this grade. The name is "" if nobody is known."""
        name = self.learner.removesuffix(f" ({self.id})")
        return Student(name, self.id, self.other_ids)


class Grade(NamedTuple):
    """One student's results."""

    work: Work
    tasks: dict[str, Feedback]
    """The feedback for each exercise that was attempted."""
    points: dict[str, float]
    """The points earned for each exercise that counts toward the grade."""
    most: float
    """The maximum possible score."""
    ungraded: tuple[str, ...] = ()
    """The tasks for which the grader itself failed. `work.problems` has the reasons."""

    @property
    def has_total(self) -> bool:
        """Whether every task was graded. If not, no report may show a total."""
        return not self.work.is_ambiguous and not self.ungraded

    @property
    def total(self) -> float:
        """The sum of the points."""
        return sum(self.points.values())

    def shown(self, task: str) -> str:
        """The points for an exercise as text, or a dash if the exercise wasn't attempted."""
        if task in self.ungraded:
            return "not graded"
        return f"{self.points[task]:g}" if task in self.tasks else "–"


_STYLE = """
body { max-width: 62em; margin: 2em auto; padding: 0 1em; font: 15px/1.5 system-ui, sans-serif;
  background: Canvas; color: CanvasText; }
table { border-collapse: collapse; } td, th { padding: 4px 10px; text-align: left;
  border-bottom: 1px solid color-mix(in srgb, CanvasText 20%, Canvas); }
td.n { text-align: right; } iframe { width: 100%; height: 46em; border: 0; margin: 8px 0 24px; }
:root { color-scheme: light dark; }
"""
_FILE_NAME_BYTES = 120
_CELL_MAX = 2_000
"""The maximum length of the spreadsheet cell that lists a student's problems, in characters."""


def plain(text: str) -> str:
    """Escape text that a spreadsheet would run as a formula. Numbers and a lone `-` are kept."""
    is_formula = text.startswith(("=", "+", "-", "@", "\t", "\r", "\n"))
    return f"'{text}" if is_formula and not re.fullmatch(r"-|[-+][\d.,\s]+", text) else text


def rows(grades: Sequence[Grade]) -> list[list[str]]:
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
                grade.work.id,
                " ".join(grade.work.problems)[:_CELL_MAX],
            ]
            for grade in grades
        ),
    ]


def save_csv(
    table: Iterable[Sequence[str]], path: Path, delimiter: str = ",", encoding: str = "utf-8-sig"
) -> None:
    """Write a table for a spreadsheet. Raises ScenarioError if the file can't be written."""
    text = io.StringIO(newline="")
    csv.writer(text, delimiter=delimiter).writerows(map(plain, row) for row in table)
    save_text("the grades", path, [text.getvalue()], encoding=encoding)


def as_json(grades: Iterable[Grade]) -> list[dict[str, Any]]:
    """The grades as JSON, without the counterexamples."""
    return [
        {
            "learner": grade.work.learner,
            "id": grade.work.id,
            "late": grade.work.late,
            "points": grade.total if grade.has_total else None,
            "problems": list(grade.work.problems),
            "skipped": list(grade.work.skipped),
            "tasks": {
                name: _task_as_json(points, grade.tasks.get(name))
                | ({"points": None, "sentence": "Not graded."} if name in grade.ungraded else {})
                for name, points in grade.points.items()
            },
        }
        for grade in grades
    ]


def _task_as_json(points: float, feedback: Feedback | None) -> dict[str, Any]:
    if feedback is None:
        feedback = Feedback("", False, "Not attempted.")
    return {
        "points": points,
        "passed": feedback.ok,
        "sentence": feedback.sentence,
        "mistake": feedback.mistake,
        "tried": list(feedback.coverage),
    }


def save(
    grades: Sequence[Grade], folder: Path, notes: Mapping[str, Sequence[str]] | None = None
) -> None:
    """Write a page for each student, and an index page.

    The index ends with `notes`, grouped by heading.
    """
    links, taken = [], {"index", "class", "together"}  # the pages for the whole class
    for grade in grades:
        name = re.sub(r"[^\w-]+", "-", grade.work.learner).strip("-") or "learner"
        name = stem = name.encode()[:_FILE_NAME_BYTES].decode(errors="ignore")
        while name.casefold() in taken:
            name = f"{stem}-{len(taken)}" if name == stem else f"{name}-"
        taken.add(name.casefold())
        save_text("a report", folder / f"{name}.html", [student_page(grade)])
        links.append(f"{name}.html")
    header, *body = rows(grades)
    titles = "".join(f"<th>{escape(cell)}</th>" for cell in header[:-1])
    lines = "".join(
        f"<tr><td><a href='{link}'>{escape(row[0])}</a></td>"
        + "".join(f"<td class='n'>{escape(cell)}</td>" for cell in row[1:-1])
        + "</tr>"
        for link, row in zip(links, body, strict=True)
    )
    parts = [
        f"<table><tr>{titles}</tr>{lines}</table>",
        "<p><a href='class.html'>Class summary</a></p>",
        *(_section(heading, items) for heading, items in (notes or {}).items()),
    ]
    save_text("the grades", folder / "index.html", [page("Grades", "".join(parts))])


def _section(heading: str, items: Sequence[str]) -> str:
    listed = "".join(f"<li>{escape(item)}</li>" for item in items)
    return f"<h2>{escape(heading)}</h2><ul>{listed}</ul>" if items else ""


def student_page(grade: Grade) -> str:
    """A self-contained page with one student's feedback."""
    work = grade.work
    total = f"{grade.total:g} of {grade.most:g} points." if grade.has_total else "Not graded."
    parts = [f"<p>{total}{' Submitted late.' * work.late}</p>"]
    if len(work.authors) > 1:
        names = ", ".join(author.name for author in work.authors)
        parts.append(f"<p>Group submission by {escape(names)}.</p>")
    parts += [f"<p>{escape(problem)}</p>" for problem in work.problems]
    for name in grade.points:
        feedback = grade.tasks.get(name)
        if feedback is None:
            why = "not graded" if name in grade.ungraded else "not attempted"
            parts.append(f"<p><b>{escape(name)}</b>: {why}.</p>")
        else:
            parts += [feedback._html(), _counterexample(feedback)]
    return page(work.learner, "".join(parts) + _section("Skipped files", work.skipped))


def _counterexample(feedback: Feedback) -> str:
    """A sandboxed frame that replays the run in which an answer fails."""
    if feedback.trace is None:
        return ""
    title = f"Counterexample for {feedback.exercise}"
    try:
        text = escape(played(feedback.trace, title, finding=Finding.of(feedback)))
    except Exception as error:  # noqa: BLE001 - one unusual trace must not stop the grading
        return f"<p>The counterexample can't be drawn ({escape(str(error))}).</p>"
    return f'<iframe sandbox="allow-scripts" title="{escape(title)}" srcdoc="{text}"></iframe>'


def save_clusters(results: Iterable[Feedback], path: Path) -> None:
    """Write a page with the results of `--together`."""
    body = "".join(result._html() + _counterexample(result) for result in results)
    save_text("the report", path, [page("Mixed clusters", body)])


def page(title: str, body: str) -> str:
    """A complete, self-contained HTML page."""
    return (
        f"<!DOCTYPE html><html lang='en'><head><meta charset='utf-8'><title>{escape(title)}</title>"
        f"<meta name='viewport' content='width=device-width'><style>{_STYLE}</style></head>"
        f"<body><main><h1>{escape(title)}</h1>{body}</main></body></html>\n"
    )

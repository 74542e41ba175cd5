"""The HTML pages for each student and for the whole class."""

import re
from collections.abc import Iterable, Mapping, Sequence
from html import escape
from pathlib import Path

from clusterlab.classroom.grading.grades import Grade
from clusterlab.classroom.grading.reports.tables import grade_rows
from clusterlab.classroom.grading.submissions.archives import PRIVATE
from clusterlab.core.display.document import html_document
from clusterlab.core.files.text import explain_write_errors, save_text
from clusterlab.exercises.feedback import Feedback
from clusterlab.views.finding import ViolationDisplay
from clusterlab.views.page import replay_page

_STYLE = """
body { max-width: 62em; margin: 2em auto; padding: 0 1em; font: 15px/1.5 system-ui, sans-serif;
  background: Canvas; color: CanvasText; }
table { border-collapse: collapse; } td, th { padding: 4px 10px; text-align: left;
  border-bottom: 1px solid color-mix(in srgb, CanvasText 20%, Canvas); }
td.n { text-align: right; } iframe { width: 100%; height: 46em; border: 0; margin: 8px 0 24px; }
"""
_FILE_NAME_BYTES = 120


def save_pages(
    grades: Sequence[Grade], folder: Path, notes: Mapping[str, Sequence[str]] | None = None
) -> None:
    """Write a page for each student, and an index page.

    A student whose tasks have hidden tests gets a second page, for the teacher.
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
        link = f"<a href='{name}.html'>{escape(grade.work.learner)}</a>"
        if grade.details:
            with explain_write_errors("the reports", folder / PRIVATE, alternative="a folder"):
                (folder / PRIVATE).mkdir(exist_ok=True)
            page = student_page(grade._replace(tasks={**grade.tasks, **grade.details}))
            save_text("a report", folder / PRIVATE / f"{name}.html", [page])
            link += f" (<a href='{PRIVATE}/{name}.html'>with hidden tests</a>)"
        links.append(link)
    header, *body = grade_rows(grades)
    titles = "".join(f"<th>{escape(cell)}</th>" for cell in header[:-1])
    lines = "".join(
        f"<tr><td>{link}</td>"
        + "".join(f"<td class='n'>{escape(cell)}</td>" for cell in row[1:-1])
        + "</tr>"
        for link, row in zip(links, body, strict=True)
    )
    parts = [
        *(f"<p>Maximum points: {grade.points_max:g}</p>" for grade in grades[:1]),
        f"<table><tr>{titles}</tr>{lines}</table>",
        "<p><a href='class.html'>Class summary</a></p>",
        *(_section(heading, items) for heading, items in (notes or {}).items()),
    ]
    save_text("the grades", folder / "index.html", [html_page("Grades", "".join(parts))])


def _section(heading: str, items: Sequence[str]) -> str:
    listed = "".join(f"<li>{escape(item)}</li>" for item in items)
    return f"<h2>{escape(heading)}</h2><ul>{listed}</ul>" if items else ""


def student_page(grade: Grade) -> str:
    """A self-contained page with one student's feedback."""
    work = grade.work
    total = f"{grade.total:g} of {grade.points_max:g} points." if grade.has_total else "Not graded."
    parts = [f"<p>{total}{' Submitted late.' if work.late else ''}</p>"]
    if len(work.authors) > 1:
        names = ", ".join(author.name for author in work.authors)
        parts.append(f"<p>Group submission by {escape(names)}.</p>")
    parts += [f"<p>{escape(problem)}</p>" for problem in work.problems]
    for name in grade.points:
        feedback = grade.tasks.get(name)
        if feedback is None:
            was_refused = any(problem.startswith(f"{name}: ") for problem in work.problems)
            why = "no answer was accepted" if was_refused else "not attempted"
            why = "not graded" if name in grade.ungraded else why
            parts.append(f"<p><b>{escape(name)}</b>: {why}.</p>")
        else:
            parts.append(f"<p>Points for {escape(name)}: {grade.shown(name)}</p>")
            parts += [feedback.as_html(), _counterexample(feedback)]
    return html_page(work.learner, "".join(parts) + _section("Skipped files", work.skipped))


def _counterexample(feedback: Feedback) -> str:
    """A sandboxed frame that replays the run in which an answer fails."""
    if feedback.trace is None:
        return ""
    title = f"Counterexample for {feedback.exercise}"
    try:
        text = escape(replay_page(feedback.trace, title, finding=ViolationDisplay.of(feedback)))
    except Exception as error:  # noqa: BLE001 - one unusual trace must not stop the grading
        return f"<p>The counterexample can't be drawn ({escape(str(error))}).</p>"
    return f'<iframe sandbox="allow-scripts" title="{escape(title)}" srcdoc="{text}"></iframe>'


def save_clusters(results: Iterable[Feedback], path: Path) -> None:
    """Write a page with the results of `--together`."""
    body = "".join(result.as_html() + _counterexample(result) for result in results)
    save_text("the report", path, [html_page("Mixed clusters", body)])


def html_page(title: str, body: str) -> str:
    """A complete, self-contained HTML page."""
    return html_document(title, f"<main><h1>{escape(title)}</h1>{body}</main>", _STYLE)

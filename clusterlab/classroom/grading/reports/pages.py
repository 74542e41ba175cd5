"""The HTML pages for each student and for the whole class."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path

from clusterlab.classroom.grading.grades import LATE_PENALTY, Answer, Grade, Mark
from clusterlab.classroom.grading.reports.tables import grade_rows
from clusterlab.classroom.grading.submissions.archives import PRIVATE
from clusterlab.core.display.document import SELF_CONTAINED, html_document, prose_html
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.words import join_with_and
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
h2 { margin: 1.6em 0 0.4em; } h3 { margin: 0; font-size: 1.1em; } summary { cursor: pointer; }
section { margin: 12px 0; padding: 10px 14px; border-radius: 6px;
  border: 1px solid color-mix(in srgb, CanvasText 20%, Canvas); } section p { margin: 4px 0; }
pre { margin: 6px 0; padding: 8px 12px; white-space: pre-wrap; overflow-wrap: anywhere;
  background: color-mix(in srgb, CanvasText 5%, Canvas); } pre.prose { font: inherit; }
img { max-width: 100%; } .comment { white-space: pre-wrap; }
"""
MARKING = f"{PRIVATE}/marking.html"
FULL_SUMMARY = f"{PRIVATE}/class.html"
"""The class summary with the hidden tests."""
MISSING = "Grading was interrupted. Run the same command to add these students"
"""The heading of the notes that the index starts with."""
_POLICY = f"{SELF_CONTAINED}; img-src data:"
_FILE_NAME_BYTES = 120


def save_pages(
    grades: Sequence[Grade],
    folder: Path,
    notes: Mapping[str, Sequence[str]] | None = None,
    track: Callable[[Sequence[Grade]], Iterable[Grade]] = iter,
) -> None:
    """Write a page for each student, and an index page.

    A student whose tasks have hidden tests gets a second page, for the teacher.
    The index ends with `notes`, grouped by heading. `track` may show the progress.
    """
    links, taken = [], {"index", "class", "marking", "together"}  # pages about the class
    for grade in track(grades):
        name = re.sub(r"[^\w-]+", "-", grade.work.learner).strip("-") or "learner"
        name = stem = name.encode()[:_FILE_NAME_BYTES].decode(errors="ignore")
        while name.casefold() in taken:
            name = f"{stem}-{len(taken)}" if name == stem else f"{name}-"
        taken.add(name.casefold())
        save_text("a report", folder / f"{name}.html", [student_page(grade)])
        link = html(t"<a href='{name}.html'>{grade.work.name}</a>")
        if grade.details:
            with explain_write_errors("the reports", folder / PRIVATE, alternative="a folder"):
                (folder / PRIVATE).mkdir(exist_ok=True)
            page = student_page(grade.revealed())
            save_text("a report", folder / PRIVATE / f"{name}.html", [page])
            link += html(t" (<a href='{PRIVATE}/{name}.html'>with hidden tests</a>)")
        links.append(link)
    header, *body = grade_rows(grades)
    titles = join_html(html(t"<th>{cell}</th>") for cell in header[:-1])
    lines = join_html(
        html(t"<tr><td>{link}</td>")
        + join_html(html(t"<td class='n'>{cell}</td>") for cell in row[1:-1])
        + html(t"</tr>")
        for link, row in zip(links, body, strict=True)
    )
    notes = dict(notes or {})
    summaries = html(t"<a href='class.html'>Class summary</a> ")
    summaries += html(t"(<a href='{FULL_SUMMARY}'>with hidden tests</a>)")
    parts = [
        _section(MISSING, notes.pop(MISSING, ())),
        html(t"<p>{summaries} · <a href='{MARKING}'>Marking</a></p>"),
        *(html(t"<p>Maximum points: {grade.points_max:g}</p>") for grade in grades[:1]),
        html(t"<table><tr>{titles}</tr>{lines}</table>"),
        *(_section(heading, items) for heading, items in notes.items()),
    ]
    save_text("the grades", folder / "index.html", [html_page("Grades", join_html(parts))])


def _section(heading: str, items: Sequence[str]) -> Markup:
    listed = join_html(html(t"<li>{item}</li>") for item in items)
    return html(t"<h2>{heading}</h2><ul>{listed}</ul>") if items else Markup()


def student_page(grade: Grade) -> Markup:
    """A self-contained page with one student's feedback."""
    return html_document(grade.work.name, report_html(grade), _STYLE, policy=_POLICY)


def report_html(grade: Grade, *, has_replays: bool = True) -> Markup:
    """One student's points, with each answer, its feedback and the teacher's comment."""
    work = grade.work
    total = "Not graded."
    if grade.has_total:
        total = f"{grade.total:g} of {grade.points_max:g} points."
    elif grade.unmarked and not grade.ungraded and not work.is_ambiguous:
        total = f"The total is waiting for a mark on {join_with_and(grade.unmarked)}."
    parts = [html(t"<h1>{work.name}</h1><p>{total}{' Submitted late.' if work.late else ''}</p>")]
    if len(work.authors) > 1:
        names = ", ".join(author.name for author in work.authors)
        parts.append(html(t"<p>Group submission by {names}.</p>"))
    parts += [html(t"<p>{problem}</p>") for problem in work.problems]
    for name in grade.points:
        feedback, answer = grade.tasks.get(name), grade.answers.get(name)
        if name == LATE_PENALTY and grade.shown(name) == "–":
            continue
        parts += [html(t"<h2>{name}: {_points(grade, name)}</h2>"), comment_html(grade, name)]
        parts += [] if feedback is None else [feedback.as_html(is_final=True)]
        parts += [counterexample_html(feedback)] if feedback is not None and has_replays else []
        parts += [] if answer is None else [answer_html(answer)]
    return html(t"<div>{join_html(parts)}{_section('Skipped files', work.skipped)}</div>")


def _points(grade: Grade, task: str) -> str:
    shown, answer = grade.shown(task), grade.answers.get(task)
    if shown == "–":
        was_refused = any(problem.startswith(f"{task}: ") for problem in grade.work.problems)
        return "no answer was accepted" if was_refused else "not attempted"
    if task in grade.blank or task == LATE_PENALTY or answer is None:
        return shown
    is_by_hand = grade.marks.get(task, Mark()).points is not None and not answer.is_written
    return f"{shown} of {answer.worth:g}{', marked by hand' if is_by_hand else ''}"


def comment_html(grade: Grade, task: str) -> Markup:
    """The teacher's comment on an answer, if there is one."""
    mark = grade.marks.get(task, Mark())
    text = "" if mark.is_unsure else prose_html(mark.comment)
    return html(t"<p class='comment'><b>Comment:</b> {text}</p>") if text else Markup()


def answer_html(answer: Answer) -> Markup:
    """A student's code or prose as plain text, and the images that they pasted."""
    kind = "prose" if answer.is_written else "code"
    images = (html(t"<img alt='An image in the answer' src='{url}'>") for url in answer.images)
    if answer.is_written and not answer.text:
        return html(t"<p>No answer was found.</p>")
    return (
        html(t"<pre class='{kind}'>{answer.text}</pre>{join_html(images)}")
        if answer.text
        else Markup()
    )


def counterexample_html(feedback: Feedback) -> Markup:
    """A sandboxed frame that replays the run in which an answer fails."""
    if feedback.trace is None:
        return Markup()
    title = f"Counterexample for {feedback.exercise}"
    try:
        text = replay_page(feedback.trace, title, finding=ViolationDisplay.of(feedback))
    except Exception as error:  # noqa: BLE001 - one unusual trace must not stop the grading
        return html(t"<p>The counterexample can't be drawn ({error}).</p>")
    return html(t'<iframe sandbox="allow-scripts" title="{title}" srcdoc="{text}"></iframe>')


def save_clusters(results: Iterable[Feedback], path: Path) -> None:
    """Write a page with the results of `--together`."""
    body = join_html(result.as_html() + counterexample_html(result) for result in results)
    save_text("the report", path, [html_page("Mixed clusters", body)])


def html_page(title: str, body: Markup) -> Markup:
    """A complete, self-contained HTML page."""
    body = html(t"<main><h1>{title}</h1>{body}</main>")
    return html_document(title, body, _STYLE, policy=_POLICY)

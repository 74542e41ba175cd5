"""The sheets and the keys as HTML."""

import hashlib
import json
from collections.abc import Sequence
from typing import NamedTuple

from clusterlab.classroom.grading.quizzes.questions import REQUEST, Question, Sheet
from clusterlab.core.display.document import prose_html
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.problems.exams.pages import printed_document

_STYLE = """
@page { margin: 12mm 14mm; @bottom-center { content: none; } }
body { max-width: 182mm; font-size: 9.5pt; }
h1 { font-size: 13pt; } h2 { font-size: 10pt; margin: 0; }
code, pre, .code { font: 8.5pt/1.25 "DejaVu Sans Mono", Menlo, Consolas, monospace;
  overflow-wrap: anywhere; }
code, pre { background: #eee; print-color-adjust: exact; } pre { margin: 0; padding: 1mm 2mm; }
.code { display: grid; grid-template-columns: 8mm 1fr; margin: 1mm 0; font-size: 8pt;
  white-space: pre-wrap; }
.code span { padding-left: 16ch; text-indent: -16ch; }
.code i { font-style: normal; color: #555; } .code b { margin-top: 1mm; }
.page section { flex: 1 0 auto; }
.key + .key { break-before: page; } .run { font-size: 8.5pt; break-inside: auto; }
@media screen { body { zoom: 1.25; } .page, .key { margin-bottom: 12mm; } }
"""
_RULES = (
    "This is your code, without its comments. A change applies only to its own question, and to "
    "every node that runs this code. Assume that the other exercises are solved correctly. Name "
    "the nodes, and give the messages, timeouts and crashes in order, in words or a diagram."
)
_MARKING = (
    "Give 1 mark for a run with all three points, and 0.5 for two of them. An answer without a run "
    "earns nothing. A line may enforce more than one rule, so give the full mark for any other run "
    "in which the same code does damage."
)
_NO_RULE = html(
    t"This key lists no points. Give 1 mark if the answer's run needs the changed line or the "
    t"student's own bug, and ends in damage. This is what the grader found:"
)


class StudentQuiz(NamedTuple):
    """A student's sheet."""

    learner: str
    id: str
    sheet: Sheet
    listed_as: str = ""
    """The student's name and IDs in the roster."""

    @property
    def code(self) -> str:
        """Identifies the student and the questions, on the sheet, the key and the mark."""
        asked = [(question["lead"], question["line"]) for question in self.sheet.questions]
        text = json.dumps([self.id or self.learner, self.sheet.code, asked])
        return "Q" + hashlib.sha256(text.encode()).hexdigest()[:8].upper()

    @property
    def heading(self) -> str:
        """The student's name and the sheet's code."""
        has_id = self.id and self.id not in self.learner
        name = f"{self.learner} ({self.id})" if has_id else self.learner
        return f"{self.listed_as or name}, sheet {self.code}"


def sheets_page(quizzes: Sequence[StudentQuiz]) -> Markup:
    """Return all sheets. Each starts a page, and leaves the rest of it for the answers."""
    pages = []
    for quiz in quizzes:
        sections = join_html(
            html(t"<section>{_question(n, question, quiz.code)}</section>")
            for n, question in enumerate(quiz.sheet.questions, 1)
        )
        head = html(t"<h1>{quiz.heading}</h1><p>{_RULES} You can continue on the back.</p>")
        pages.append(html(t'\n<div class="page">{head}{_code(quiz.sheet)}{sections}</div>'))
    return printed_document("Quiz sheets", join_html(pages), _STYLE)


def keys_page(quizzes: Sequence[StudentQuiz]) -> Markup:
    """Return each student's key. The examples come last, because marking rarely needs them."""
    keys = []
    for quiz in quizzes:
        questions = [*enumerate(quiz.sheet.questions, 1)]
        parts = [html(t"<h1>Key: {quiz.heading}</h1><p>{_MARKING}</p>")]
        parts += [
            html(t"<section>{_question(n, each)}{_points(each)}</section>") for n, each in questions
        ]
        parts += [_example(n, each) for n, each in questions if each["steps"]]
        keys.append(html(t'\n<div class="key">{join_html(parts)}</div>'))
    return printed_document("Quiz keys", join_html(keys), _STYLE)


def _code(sheet: Sheet) -> Markup:
    rows = (
        html(t"<i>{number}</i><span>{text}</span>") if number else html(t"<i></i><b>{text}</b>")
        for number, text in sheet.code
    )
    return html(t'<div class="code">{join_html(rows)}</div>')


def _question(number: int, question: Question, sheet: str = "") -> Markup:
    """The sheet's code identifies a question that is printed on a later page."""
    line = html(t"<pre>{question['line']}</pre>") if question["line"] else Markup()
    return html(
        t"<h2>{number}. {question['subject']} <span>{sheet}</span></h2>"
        t"<p>{prose_html(question['lead'])}</p>{line}<p>{REQUEST}</p>"
    )


def _items(texts: Sequence[str]) -> Markup:
    return join_html(html(t"<li>{prose_html(text)}</li>") for text in texts)


def _points(question: Question) -> Markup:
    if (key := question["key"]) is None:
        return html(t"<p>{_NO_RULE} {prose_html(question['ending'])}</p>")
    return html(
        t"<p><b>The rule:</b> {prose_html(key['rule'])}</p><p><b>A correct answer shows:</b></p>"
        t"<ul>{_items([key['setup'], key['mistake'], key['damage']])}</ul>"
        t"<p><b>In the example:</b> {prose_html(question['wrong_step'])}</p>"
    )


def _example(number: int, question: Question) -> Markup:
    return html(
        t'<section class="run"><h2>One run for question {number}</h2>'
        t"<ol>{_items(question['steps'])}</ol>"
        t"<p><b>Result:</b> {prose_html(question['ending'])}</p></section>"
    )

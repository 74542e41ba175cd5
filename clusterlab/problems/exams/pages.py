"""An exam and its answer key as HTML pages that print on A4 and US Letter."""

import math
import re
from collections.abc import Iterable, Iterator
from html import unescape
from typing import NamedTuple

from clusterlab.core.display.document import html_document
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.words import pluralize
from clusterlab.problems.exams.exam import Exam, Pool
from clusterlab.problems.exams.markdown import markdown_html
from clusterlab.problems.exams.plan import OpenQuestion
from clusterlab.problems.problem import DIFFICULTIES, Part, Problem
from clusterlab.views.svg import FONT

ROOM_MM = 10
"""The least room for writing that each point of an explanation gets."""
PAGE_MM = 250
"""The height of the text on US Letter, which is the shorter paper, less a little slack."""
_LINE_MM, _LINE_LENGTH, _ZOOM = 4.7, 92, 0.84

# The page size is left to the printer. The text is narrow enough for both sizes.
_STYLE = f"""
@page {{ margin: 12mm 18mm 15mm;
  @bottom-center {{ content: "FOOTER · page " counter(page) " of " counter(pages);
    font: 9pt {FONT}; }} }}
body {{ max-width: 172mm; margin: 0 auto; color: #000; background: #fff; font: 10pt/1.3 {FONT};
  overflow-wrap: break-word; }}
@media screen {{ body {{ padding: 2em 1em; }} }}
h1 {{ margin: 0 0 .3em; font-size: 17pt; overflow-wrap: anywhere; }}
h2 {{ display: flex; justify-content: space-between; gap: 1em; margin: 0 0 .3em; font-size: 11.5pt;
  break-after: avoid; }}
h2 span, small {{ font-size: 9pt; font-weight: normal; white-space: nowrap; }}
p, ul, ol, h4, pre {{ margin: .35em 0; }}
pre {{ white-space: pre-wrap; }}
section {{ margin-top: 3mm; padding-top: 2mm; border-top: .5pt solid; break-inside: avoid; }}
figure {{ margin: .4em 0; }}
figure svg {{ display: block; zoom: {_ZOOM}; }}
.page {{ display: flex; flex-direction: column; min-height: {PAGE_MM}mm; }}
.page + .page {{ break-before: page; }}
.page section {{ display: flex; flex-direction: column; }}
.page section.long {{ break-inside: auto; }}
.room {{ flex: 1 0 {ROOM_MM}mm; }}
.options {{ display: flex; flex-wrap: wrap; gap: .2em 1.8em; margin: .3em 0 .5em 1.6em; }}
.options span::before {{ content: ""; display: inline-block; width: .8em; height: .8em;
  margin-right: .4em; border: .8pt solid; vertical-align: -.1em; }}
.choice span::before {{ border-radius: 50%; }}
.blank {{ display: inline-block; width: 55mm; height: 1.7em; border-bottom: .6pt solid; }}
.scores {{ display: flex; flex-wrap: wrap; gap: 2px; margin: .6em 0; font-size: 8pt; }}
.scores span {{ width: 10mm; padding: .5mm; border: .5pt solid; text-align: right; }}
.scores b {{ display: block; margin-bottom: 2mm; text-align: left; }}
table {{ margin: .6em 0; border-collapse: collapse; }}
td, th {{ padding: .2em .6em; border: .5pt solid; text-align: left; }}
tr {{ break-inside: avoid; }}
"""
_BLANK = html(t'<span class="blank"></span>')


class _Block(NamedTuple):
    """Something to print, and the points for what the student writes below it."""

    html: Markup
    room_points: int = 0
    extra_mm: int = 0

    @property
    def height_mm(self) -> float:
        """An estimate of the height. If it is too low, the last block moves to an extra page."""
        figures = (
            sum(map(int, re.findall(r'viewBox="0 0 \d+ (\d+)', self.html))) * _ZOOM * 25.4 / 96
        )
        markup = re.sub("<svg.*?</svg>", "", self.html, flags=re.DOTALL)
        height = figures + 1 + self.extra_mm + ROOM_MM * self.room_points + 2 * markup.count(_BLANK)
        for paragraph in re.split(r"</(?:p|li|tr|h\d|div|pre)>|<br>", markup):
            text = unescape(re.sub("<[^>]*>", "", paragraph.replace("</span>", " " * 6)))
            lines = sum(math.ceil(len(line or " ") / _LINE_LENGTH) for line in text.splitlines())
            if lines:
                height += _LINE_MM * lines + 1.8
        return height


def exam_page(exam: Exam, variant: int) -> Markup:
    """Return one variant as the students get it."""
    items, plan = exam.items, exam.plan
    parts = [part for problem in exam.variants[variant] for part in problem.parts]
    rules = (
        f"You have {pluralize(plan.minutes, 'minute')} for {pluralize(len(items), 'problem')}, "
        f"worth {pluralize(sum(item.points for item in items), 'point')} in all."
    )
    if parts:
        rules += (
            " A short answer earns all of its points or none, and any valid answer is accepted. "
            "Reasoning can earn partial credit. Circles mean that you choose one option, and "
            "squares that you mark all that apply, which is always at least one."
        )
    if any(part.form == "number" for part in parts) or any(
        slot.kind.name == "lease-drift" for slot in exam.slots
    ):
        rules += " You may use a calculator."
    boxes = [
        *enumerate((item.points for item in items), 1),
        ("Total", sum(i.points for i in items)),
    ]
    scores = join_html(html(t"<span><b>{name}</b> /{points}</span>") for name, points in boxes)
    head = html(
        t"{_heading(exam, variant, '')}<p>Name {_BLANK} &emsp; Student number {_BLANK}</p>"
        t"<p>{rules}</p>{markdown_html(plan.instructions)}<div class=scores>{scores}</div>"
    )
    blocks = [_Block(html(t"<header>{head}</header>"), extra_mm=10 * math.ceil(len(boxes) / 14))]
    for number, item in enumerate(items, 1):
        if isinstance(item, Pool):
            block = _Block(join_html(_questions(item, item.problems[variant])), item.shares[-1])
        else:
            block = _Block(markdown_html(item.question), item.points)
        blocks.append(_with_room(number, item, block))
    pages = (html(t'<div class="page">{join_html(page)}</div>') for page in _paginate(blocks))
    return _document(exam, variant, "", pages)


def _with_room(number: int, item: Pool | OpenQuestion, block: _Block) -> _Block:
    """Add the heading and the room. A page's spare height is shared in proportion to the points."""
    content = html(t"<div>{_title(number, item.title, item.points)}{block.html}</div>")
    is_long = block._replace(html=content).height_mm > PAGE_MM
    room = (
        html(t"<small>The room for your answer continues on the next page.</small>")
        if is_long
        else Markup()
    )
    room += join_html([html(t'<div class="room"></div>')] * block.room_points)
    attributes = html(t' style="flex-grow: {block.room_points}"') + (
        html(t' class="long"') if is_long else Markup()
    )
    return block._replace(html=html(t"\n<section{attributes}>{content}{room}</section>"))


def _paginate(blocks: Iterable[_Block]) -> list[list[Markup]]:
    pages: list[list[Markup]] = []
    free = 0.0
    for block in blocks:
        if block.height_mm > free:
            pages.append([])
            free = PAGE_MM
        pages[-1].append(block.html)
        free -= block.height_mm
    return pages


def key_page(exam: Exam, variant: int) -> Markup:
    """Return the answers, the worked solutions and the marking scheme for one variant."""
    rows, sections = Markup(), []
    for number, item in enumerate(exam.items, 1):
        if isinstance(item, Pool):
            problem = item.problems[variant]
            answers = join_html(
                (label + _key(part) for label, part, _ in _labeled(item, problem)), html(t"<br>")
            )
            title = f"{item.title} ({DIFFICULTIES[item.slot.difficulty]})"
            body = join_html(_solution(item, problem, f"{variant + 1} {number}"))
            shares = " + ".join(map(str, item.shares))
        else:
            answers, title, shares = html(t"See the marking scheme."), item.title, str(item.points)
            body = html(t"{markdown_html(item.question)}<h4>Marking scheme</h4>")
            body += markdown_html(item.marking)
        rows += html(t"<tr><td>{number}</td><td>{answers}</td><td>{shares}</td></tr>")
        sections.append(html(t"\n<section>{_title(number, title, item.points)}{body}</section>"))
    head = html(
        t"{_heading(exam, variant, 'Answer key: ')}<p>A short answer earns all of its points or "
        t"none. Give the points for reasoning if it meets the problem's criterion, even if a slip "
        t"led to a wrong answer, and some of them if it meets a part of it. For a generated "
        t"problem, the table shows the points for each answer, and then for the reasoning.</p>"
        t"<table><tr><th>Problem</th><th>Answers</th><th>Points</th></tr>{rows}<tr><th colspan=2>"
        t"Total</th><th>{sum(item.points for item in exam.items)}</th></tr></table>"
    )
    return _document(exam, variant, "Answer key: ", [head, *sections])


def _name(exam: Exam, variant: int, prefix: str) -> str:
    return f"{prefix}Variant {variant + 1}, code {exam.code(variant)}"


def _heading(exam: Exam, variant: int, prefix: str) -> Markup:
    return html(t"<h1>{exam.plan.title}</h1><p><b>{_name(exam, variant, prefix)}</b></p>")


def _document(exam: Exam, variant: int, prefix: str, body: Iterable[Markup]) -> Markup:
    return printed_document(_name(exam, variant, prefix), join_html(body))


def printed_document(name: str, body: Markup, css: str = "") -> Markup:
    """Return a page in the style of an exam. `name` goes into the footer's CSS without escaping."""
    return html_document(name, body, _STYLE.replace("FOOTER", name) + css, color_scheme="light")


def _title(number: int, title: str, points: int) -> Markup:
    return html(t"<h2>{number}. {title}<span>{pluralize(points, 'point')}</span></h2>")


def _situation(problem: Problem) -> Markup:
    figure = html(t"<figure>{problem.figure.svg()}</figure>") if problem.figure else Markup()
    return html(t"<p>{problem.text}</p>{figure}")


def _worth(points: int) -> Markup:
    return html(t"<small>({pluralize(points, 'point')})</small>")


def _labeled(pool: Pool, problem: Problem) -> Iterator[tuple[str, Part, int]]:
    for letter, part, points in zip("abc", problem.parts, pool.shares, strict=False):
        yield f"({letter}) " if len(problem.parts) > 1 else "", part, points


def _key(part: Part) -> str:
    return part.key + (" (± 0.01)" if part.form == "number" else "")


def _questions(pool: Pool, problem: Problem) -> Iterator[Markup]:
    yield _situation(problem)
    for label, part, points in _labeled(pool, problem):
        yield html(t"<p><b>{label}</b>{part.prompt} {_worth(points)}</p>")
        if part.form in ("choice", "selection"):
            options = join_html(html(t"<span>{option}</span>") for option in part.options)
            yield html(t'<div class="options {part.form}">{options}</div>')
        else:
            yield html(t"<p>Answer {_BLANK}</p>")
    if points := pool.shares[-1]:
        request = pool.slot.kind.explain or "Show your work."
        yield html(t"<p><b>Reasoning.</b> {request} {_worth(points)}</p>")


def _solution(pool: Pool, problem: Problem, position: str) -> Iterator[Markup]:
    yield _situation(problem)
    for label, part, _ in _labeled(pool, problem):
        yield html(t"<p>{label}{part.prompt}<br><b>{_key(part)}</b></p>")
    yield from (html(t"<p>{paragraph}</p>") for paragraph in problem.solution)
    if any(part.online for part in problem.parts):
        yield html(
            t"<p><b>To check another run,</b> type "
            t"<code>clusterlab exam FOLDER --check {position}</code> and its letters.</p>"
        )
    if pool.shares[-1]:
        kind = pool.slot.kind
        request = html(t"<i>{kind.explain}</i> ") if kind.explain else Markup()
        yield html(t"<p><b>Criterion for the reasoning.</b> {request}{kind.reasoning}</p>")
    mistakes = [
        html(t"<li>{label}{part.format(answer)}: <i>{misconception.name}.</i></li>")
        for label, part, _ in _labeled(pool, problem)
        for answer, misconception in part.mistakes.items()
    ]
    if mistakes:
        yield html(t"<p><b>Wrong answers, and the misconceptions that they suggest.</b></p>")
        yield html(t"<ul>{join_html(mistakes)}</ul>")

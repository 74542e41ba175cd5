"""An exam in Moodle XML: a category for each problem, with a Cloze question for each variant."""

import re
from base64 import b64encode
from decimal import Decimal
from html import escape
from xml.etree.ElementTree import Element

from clusterlab.core.display.words import pluralize
from clusterlab.problems.exams.exam import Exam, Pool
from clusterlab.problems.exams.markdown import markdown_html
from clusterlab.problems.exams.online import (
    add,
    as_html,
    common_mistakes,
    image_of,
    online_parts,
    paragraphs,
    printable,
    question,
    spellings,
    statement,
    xml_file,
)
from clusterlab.problems.exams.plan import OpenQuestion
from clusterlab.problems.problem import TOLERANCE, Answer, Part, Problem

_TITLE_LENGTH_MAX = 100
_WILDCARDS_MAX = 50
_ANYTHING_ELSE = "%0%" + "*" * 30
"""A wildcard. Moodle makes a field as wide as its longest answer, which would be a hint."""


def moodle_xml(exam: Exam) -> bytes:
    """Return the file to import into a question bank."""
    quiz = Element("quiz")
    title = f"{printable(exam.plan.title)[:_TITLE_LENGTH_MAX]} ({exam.code(0)})"
    if exam.plan.instructions:
        _add_category(quiz, title, "00 Instructions")
        _add_markdown(quiz, "description", "Instructions", exam.plan.instructions)
    for number, item in enumerate(exam.items, 1):
        name = f"{number:02} {printable(item.title)[:_TITLE_LENGTH_MAX]}"
        marks = sum(item.shares[:-1]) if isinstance(item, Pool) else item.points
        _add_category(quiz, title, f"{name} ({pluralize(marks, 'mark')})")
        if isinstance(item, Pool):
            for variant, problem in enumerate(item.problems, 1):
                _add_cloze(quiz, f"{name}, variant {variant}", item, problem)
        else:
            _add_essay(quiz, name, item)
    return xml_file(quiz)


def _add_category(quiz: Element, *names: str) -> None:
    """Start a category. Its path names no context, so it goes into the bank that is open."""
    # A single slash separates categories, and Moodle trims each name.
    path = "/ ".join(escape(name, quote=False).replace("/", "//") for name in names)
    add(add(quiz, "question", type="category"), "category/text", f"top/ {path}")


def _html(markdown: str) -> str:
    """Convert Markdown. Moodle's XML reader would drop a space that stands between two tags."""
    return re.sub(
        r"(?<=>)\s", lambda space: f"&#{ord(space[0])};", markdown_html(markdown, as_html)
    )


def _add_markdown(quiz: Element, kind: str, name: str, markdown: str) -> Element:
    element = add(quiz, "question", type=kind)
    add(element, "name/text", escape(name, quote=False))
    add(add(element, "questiontext", format="html"), "text", _html(markdown))
    return element


def _add_essay(quiz: Element, name: str, item: OpenQuestion) -> None:
    essay = _add_markdown(quiz, "essay", name, item.question)
    add(essay, "defaultgrade", str(item.points))
    add(essay, "responseformat", "editor")
    add(add(essay, "graderinfo", format="html"), "text", _html(item.marking))


def _add_cloze(quiz: Element, name: str, pool: Pool, problem: Problem) -> None:
    cloze = add(quiz, "question", type="cloze")
    add(cloze, "name/text", name)
    image = image_of(problem.figure) if problem.figure else None
    parts = online_parts(pool, problem)
    fields = (f"{paragraphs([question(p)])}<div>{_field(p, points)}</div>" for p, points in parts)
    text = add(cloze, "questiontext", format="html")
    add(text, "text", statement(problem, image, "@@PLUGINFILE@@") + "".join(fields))
    if image:
        encoded = b64encode(image.content).decode()
        add(text, "file", encoded, name=image.name, path="/", encoding="base64")
    # Moodle has feedback for each checkbox, but none for a combination of them.
    selections = (part for part, _ in parts if part.form == "selection")
    feedback = [*problem.solution, *(line for part in selections for line in common_mistakes(part))]
    add(add(cloze, "generalfeedback", format="html"), "text", paragraphs(feedback))


def _field(part: Part, points: int) -> str:
    """Return a part in the Cloze syntax. The first alternative that matches a response counts."""
    match part.form:
        case "choice":
            kind = "MULTICHOICE_V"
            alternatives = [_alternative(part, (o,), _quoted(o)) for o in part.options]
        case "selection":
            kind = "MULTIRESPONSE"
            alternatives = [
                f"={_quoted(o)}" if o in part.accepted[0] else _quoted(o) for o in part.options
            ]
        case "number":
            kind = "NUMERICAL"
            answers = (*part.accepted, *part.mistakes)
            alternatives = [_alternative(part, a, f"{a[0]}:{TOLERANCE}") for a in answers]
            # An English site reads 95,68 as 9568, which no percentage can be mistaken for.
            alternatives.append(f"={Decimal(answers[0][0]) * 100:.0f}:1")
        case "integers" if part.is_one_integer:
            kind = "NUMERICAL"
            answers = (*part.accepted, *part.mistakes)
            alternatives = [_alternative(part, a, f"{a[0]}:0") for a in answers]
        case "labels" | "integers":
            kind = "SHORTANSWER"
            alternatives = [f"={typed}" for typed in spellings(part.accepted)]
            for wrong in part.mistakes:
                alternatives += [_alternative(part, wrong, t) for t in spellings([wrong], 4)]
            alternatives += [*_with_any_separators(part), _ANYTHING_ELSE]
    return f"{{{points}:{kind}:{'~'.join(alternatives)}}}"


def _with_any_separators(part: Part) -> list[str]:
    """Return wildcards that accept the answers with anything but letters or digits between them.

    `*B*A*` also matches longer answers, so those are rejected first. That works only if all correct
    answers consist of the same characters.
    """
    used = sorted("".join(part.accepted[0]))
    if len(part.accepted) > _WILDCARDS_MAX or any(
        sorted("".join(a)) != used for a in part.accepted
    ):
        return []
    symbols = part.options or "0123456789"
    longer = (f"%0%*{'*'.join(symbol * (used.count(symbol) + 1))}*" for symbol in symbols)
    negative = (f"%0%{start}-{n}*" for n in set(part.accepted[0]) for start in ("", "* "))
    guards = [*longer, *([] if part.options else sorted(negative))]
    return [*guards, *(f"=*{'*'.join(answer)}*" for answer in part.accepted)]


def _alternative(part: Part, answer: Answer, text: str) -> str:
    if part.is_correct(answer):
        return f"={text}"
    misconception = part.mistakes.get(answer)
    return f"%0%{text}#{_quoted(str(misconception))}" if misconception else f"%0%{text}"


def _quoted(text: str) -> str:
    """Escape text inside a field. Moodle decodes it once, and then treats it as HTML."""
    return as_html(text).replace("&", "&amp;").replace("#", "\\#")

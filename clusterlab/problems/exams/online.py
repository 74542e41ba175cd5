"""What the exports to Moodle and Canvas share: spellings of answers, HTML, figures and XML."""

import re
from collections.abc import Iterable, Iterator, Sequence
from hashlib import sha256
from io import BytesIO
from itertools import islice, product
from typing import NamedTuple
from xml.etree.ElementTree import Element, SubElement, indent, tostring
from zipfile import ZipFile, ZipInfo

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.problems.exams.exam import Pool
from clusterlab.problems.exams.plan import OpenQuestion
from clusterlab.problems.figures import Figure, Stack, Table
from clusterlab.problems.problem import Answer, Part, Problem
from clusterlab.views.svg import element

SPELLINGS_MAX = 800
"""How many strings a text field may list. Moodle reads them with one regular expression, which
runs out of stack on a much longer list."""
_SPELLINGS_EACH_MAX = 30
_MARGIN = 8


class Image(NamedTuple):
    """A figure as a file. The platforms remove SVG that is written into a question's HTML."""

    name: str
    content: bytes
    description: str

    def html(self, folder: str) -> Markup:
        """Return a paragraph that shows the file."""
        # A template would escape the description again, since it is in an attribute.
        alt = Markup(f'alt="{as_html(self.description)}"')
        return html(t'<p><img src="{folder}/{self.name}" {alt} style="max-width: 100%;" /></p>')


def image_of(figure: Figure) -> Image:
    """Return a figure in black on white, so that it is readable on any background."""
    svg = figure.svg()
    width, height = map(int, re.findall(r'viewBox="0 0 (\d+) (\d+)"', svg)[0])
    content = element(
        "svg",
        element("rect", width="100%", height="100%", fill="#fff")
        + element("svg", svg, x=_MARGIN, y=_MARGIN, width=width, height=height),
        xmlns="http://www.w3.org/2000/svg",
        viewBox=f"0 0 {width + 2 * _MARGIN} {height + 2 * _MARGIN}",
        width=width + 2 * _MARGIN,
        height=height + 2 * _MARGIN,
        color="#000",
    ).encode()
    return Image(f"{sha256(content).hexdigest()[:16]}.svg", content, _describe(figure))


def _describe(figure: Figure) -> str:
    """Return alt text. It can't align columns, so each cell of a table names its own."""
    if isinstance(figure, Stack):
        return "; ".join(map(_describe, figure.tables))
    lines = figure.text().splitlines()
    if isinstance(figure, Table):
        rows = (zip(figure.header, row, strict=True) for row in figure.rows)
        lines = [", ".join(f"{h}: {c}" if h else c for h, c in row if c) for row in rows]
    return "; ".join(re.sub(" {2,}", ", ", line) for line in lines)


def as_html(text: str) -> Markup:
    """Escape text for HTML, including the characters of the platforms' own syntax."""
    return Markup(re.sub(r"""[&<>"{}~=%@$\\]""", lambda match: f"&#{ord(match[0])};", text))


def paragraphs(texts: Iterable[str]) -> Markup:
    """Return texts as HTML paragraphs."""
    return join_html(html(t"<p>{as_html(text)}</p>") for text in texts)


def printable(title: str) -> str:
    """Return a title on one line, without the control characters that XML forbids."""
    return re.sub(r"[\x00-\x20\ud800-\udfff\ufffe\uffff]+", " ", title).strip()


def online_parts(pool: Pool, problem: Problem) -> list[tuple[Part, int]]:
    """Return a problem's parts in a form that a platform can score, each with its points."""
    return [(part.online or part, n) for part, n in zip(problem.parts, pool.shares, strict=False)]


def online_points(item: Pool | OpenQuestion) -> int:
    """Return what a problem is worth on a platform, where reasoning earns nothing."""
    return sum(item.shares[:-1]) if isinstance(item, Pool) else item.points


def question(part: Part) -> str:
    """Return a part's prompt, and how to type its answer."""
    hint = {
        "labels": "Type the letters with spaces between them.",
        "integers": "Type whole numbers only, with spaces between them.",
        "number": "Type only the number, with a decimal point and no percent sign, such as 97.25.",
    }.get(part.form)
    hint = "Type only the number." if part.is_one_integer else hint
    return f"{part.prompt} {hint}" if hint else part.prompt


def spellings(answers: Sequence[Answer], most: int = SPELLINGS_MAX) -> list[str]:
    """Return the ordinary ways to type sequences, starting with the way that `question` asks for.

    The platforms compare whole strings, and ignore only case and surrounding spaces.
    """
    each = max(1, min(_SPELLINGS_EACH_MAX, most // len(answers)))
    typed = (text for answer in answers for text in islice(_spellings(answer), each))
    return list(dict.fromkeys(typed))


def _spellings(answer: Answer) -> Iterator[str]:
    joined = [""] if all(len(token) == 1 for token in answer) else []
    for between in (" ", ", ", "  ", ",", *joined, "; ", ";"):
        yield between.join(answer)
    for gap in range(1, len(answer)):  # a double space is hard to see
        yield f"{' '.join(answer[:gap])}  {' '.join(answer[gap:])}"
    for between in (" -> ", "->", " → ", " , ", " ; ", ",  ", "   ", "-", " - "):
        yield between.join(answer)
    for around, between in product(("({})", "[{}]"), (", ", ",", " ")):
        yield around.format(between.join(answer))


def common_mistakes(part: Part) -> list[str]:
    """Return feedback on all known mistakes, for where a platform can't pick the one that fits."""
    return [
        f"If you answered {part.format(answer)}: {misconception}"
        for answer, misconception in part.mistakes.items()
    ]


def statement(problem: Problem, image: Image | None, folder: str) -> Markup:
    """Return a problem's text and figure as HTML."""
    return paragraphs([problem.text]) + (image.html(folder) if image else Markup())


def add(parent: Element, path: str, text: str | None = None, /, **attributes: str) -> Element:
    """Append nested elements such as `name/text`. The innermost gets the text and attributes."""
    for tag in path.split("/"):
        parent = SubElement(parent, tag)
    parent.text = text
    parent.attrib.update(attributes)
    return parent


def xml_file(root: Element) -> bytes:
    """Return an indented XML document in UTF-8."""
    indent(root)
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{tostring(root, "unicode")}\n'.encode()


def zip_file(files: dict[str, bytes]) -> bytes:
    """Return an archive that doesn't depend on the time, the system or the version of zlib."""
    buffer = BytesIO()
    with ZipFile(buffer, "w") as archive:
        for path, content in files.items():
            entry = ZipInfo(path)
            entry.create_system, entry.external_attr = 3, 0o100644 << 16  # a regular Unix file
            archive.writestr(entry, content)
    return buffer.getvalue()

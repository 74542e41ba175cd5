"""Box-and-arrow diagrams, described in TOML and rendered as SVG or plain text.

The author places the boxes on a grid, and links only join neighboring cells, so an arrow never
passes through a box. The SVG uses only the surrounding text color, which keeps it readable in light
and dark themes and in print.
"""

import math
import re
from pathlib import Path
from typing import NamedTuple, TypedDict

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.files.content import content_error, require_one_of

EMPTY = "."
ARROWS = {"->": "", "~>": "asynchronous", "-x": "blocked"}
"""The kinds of link, and how the text form describes them."""
NAME_MAX, NOTE_MAX, LABEL_MAX = 18, 22, 14
"""The number of characters that fit in a box's name, in its note and in a link's label."""
WIDTH, HEIGHT, GAP_X, GAP_Y, MARGIN = 144, 46, 96, 44, 2


class DiagramEntry(TypedDict):
    """A diagram in a TOML file."""

    grid: list[list[str]]
    """Rows of cells. A cell is `Name`, `Name|note`, or `.` if it is empty."""
    links: list[str]
    """Links such as `A -> B: label`. Use `~>` for an asynchronous link, `-x` for a blocked one."""


class Box(NamedTuple):
    """A component and its position on the grid."""

    name: str
    note: str
    row: int
    column: int

    @property
    def center(self) -> tuple[float, float]:
        """The x and y coordinates of the center, in pixels."""
        return (
            MARGIN + self.column * (WIDTH + GAP_X) + WIDTH / 2,
            MARGIN + self.row * (HEIGHT + GAP_Y) + HEIGHT / 2,
        )


class Link(NamedTuple):
    """An arrow between two neighboring boxes."""

    source: Box
    arrow: str
    target: Box
    label: str


class Diagram(NamedTuple):
    """A validated diagram."""

    boxes: tuple[Box, ...]
    links: tuple[Link, ...]

    def text(self) -> str:
        """The diagram as an outline: each box, followed by the links that leave it."""
        lines = []
        for box in self.boxes:
            lines.append(f"[{box.name}] {box.note}".rstrip())
            for link in self.links:
                if link.source == box:
                    details = ", ".join(filter(None, (link.label, ARROWS[link.arrow])))
                    line = f"    {link.arrow} [{link.target.name}] {details}"
                    lines.append(line.rstrip())
        return "\n".join(lines)

    def svg(self) -> Markup:
        """The diagram as an inline SVG element, with the text form for screen readers."""
        width = max(box.center[0] for box in self.boxes) + WIDTH / 2 + MARGIN + GAP_X / 4
        height = max(box.center[1] for box in self.boxes) + HEIGHT / 2 + MARGIN
        shapes = [*map(_box, self.boxes), *map(_link, self.links)]
        if any(link.arrow == "~>" for link in self.links):
            height += 20
            shapes.append(_text(MARGIN, height - 4, "Dashed arrows are asynchronous.", "start"))
        description = " ".join(self.text().split())
        return html(
            t'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width:g} {height:g}" '
            t'width="{width:g}" style="max-width: 100%; height: auto" fill="currentColor" '
            t'font-family="sans-serif" font-size="12" role="img" aria-label="{description}">'
            t"{join_html(shapes)}</svg>"
        )


def read_diagram(entry: DiagramEntry, path: Path, where: str) -> Diagram:
    """Build a diagram from its TOML entry, which is at the key `where` in the file `path`.

    Raises:
        ContentError: If a link is malformed or can't be drawn, a name is used twice, or some text
            doesn't fit.
    """

    def require(condition: object, problem: str) -> None:
        if not condition:
            raise content_error(path, where, problem)

    def fitted(text: str, limit: int) -> str:
        require(len(text) <= limit, f"{text!r} doesn't fit. Shorten it to {limit} characters.")
        return text

    boxes: dict[str, Box] = {}
    for row, cells in enumerate(entry["grid"]):
        for column, cell in enumerate(cells):
            name, _, note = (part.strip() for part in cell.partition("|"))
            if name != EMPTY:
                require(name not in boxes, f"two boxes are named {name!r}. Rename one of them.")
                boxes[name] = Box(fitted(name, NAME_MAX), fitted(note, NOTE_MAX), row, column)
    links = []
    for line in entry["links"]:
        match = re.fullmatch(rf"(.+?) ({'|'.join(ARROWS)}) (.+?)(?:: (.+))?", line)
        if match is None:
            raise content_error(path, where, f"{line!r} is not a link. Write 'A -> B: label'.")
        for name in (match[1], match[3]):
            require_one_of(name, boxes, path, where)
        source, target, label = boxes[match[1]], boxes[match[3]], match[4] or ""
        steps = abs(source.row - target.row), abs(source.column - target.column)
        require(max(steps) == 1, f"{line!r} must join neighboring cells. Move one of the boxes.")
        require(not (label and min(steps)), f"{line!r} is diagonal. Remove its label.")
        links.append(Link(source, match[2], target, fitted(label, LABEL_MAX)))
    return Diagram(tuple(boxes.values()), tuple(links))


def _text(
    x: float, y: float, text: str, anchor: str = "middle", style: Markup = Markup()
) -> Markup:
    return html(t'<text x="{x:g}" y="{y:g}" text-anchor="{anchor}" {style}>{text}</text>')


def _box(box: Box) -> Markup:
    x, y = box.center
    frame = html(
        t'<rect x="{x - WIDTH / 2:g}" y="{y - HEIGHT / 2:g}" width="{WIDTH}" height="{HEIGHT}" '
        t'rx="6" fill-opacity="0.07" stroke="currentColor"></rect>'
    )
    name = _text(x, y + (-3 if box.note else 4), box.name, style=html(t'font-weight="bold"'))
    return frame + name + (_text(x, y + 13, box.note) if box.note else Markup())


def _link(link: Link) -> Markup:
    across, down = link.target.column - link.source.column, link.target.row - link.source.row
    (x1, y1), (x2, y2) = link.source.center, link.target.center
    x1, x2 = x1 + across * WIDTH / 2, x2 - across * WIDTH / 2
    y1, y2 = y1 + down * HEIGHT / 2, y2 - down * HEIGHT / 2
    x, y = (x1 + x2) / 2, (y1 + y2) / 2
    dashes = html(t' stroke-dasharray="5 4"') if link.arrow == "~>" else Markup()
    line = html(t'<path d="M{x1:g} {y1:g}L{x2:g} {y2:g}" stroke="currentColor"{dashes}></path>')
    if link.arrow == "-x":
        cross = f"M{x - 6:g} {y - 6:g}l12 12m0 -12l-12 12"
        mark = html(t'<path d="{cross}" stroke="currentColor" stroke-width="2.5"></path>')
    else:
        angle = math.degrees(math.atan2(y2 - y1, x2 - x1))
        transform = f"translate({x2:g} {y2:g}) rotate({angle:.0f})"
        mark = html(t'<path d="M0 0L-9 -4V4Z" transform="{transform}"></path>')
    if not link.label:
        return line + mark
    label = _text(x + 9, y + 4, link.label, "start") if down else _text(x, y - 9, link.label)
    return line + mark + label

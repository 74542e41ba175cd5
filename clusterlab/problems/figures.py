"""The figures of problems. They use only the text color, so they print in black and white."""

import math
from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import combinations, pairwise, product
from typing import ClassVar, NamedTuple, TypeAlias

from clusterlab.core.display.markup import Markup, join_html
from clusterlab.views.svg import FONT, element, stroke, text_at

INK = "currentColor"
SIZE = 14
CHARACTER_WIDTH = 8.4
Point: TypeAlias = tuple[float, float]
Segment: TypeAlias = tuple[Point, Point]
_LABEL_OFFSETS = [(x, y) for x in (0, -9, 9, -14, 14) for y in (-17, 16)]
_CLEARANCE = 12
"""How far the middle of a one-letter label should be from any line."""


class Figure(ABC):
    """A figure that can be drawn, or written as text with the same information."""

    LEGEND: ClassVar[str] = ""
    """How to read the text, if the problem describes the drawing."""

    @abstractmethod
    def text(self) -> str:
        """Return the figure for a terminal or a screen reader."""

    @abstractmethod
    def size(self) -> tuple[float, float]:
        """Return the width and the height in pixels."""

    @abstractmethod
    def shapes(self) -> Iterator[Markup]:
        """Yield the SVG elements."""

    def svg(self) -> Markup:
        """Return the figure as an SVG element."""
        width, height = self.size()
        return element(
            "svg",
            join_html(self.shapes()),
            xmlns="http://www.w3.org/2000/svg",
            viewBox=f"0 0 {width:.0f} {height:.0f}",
            width=round(width),
            style="max-width: 100%; height: auto",
            font_family=FONT,
            role="img",
            aria_label=self.text(),
        )


def _label(x: float, y: float, text: str, anchor: str = "middle", weight: int = 400) -> Markup:
    """Return a text that is vertically centered on `y`."""
    return text_at(x, y + 5, text, SIZE, INK, anchor, weight)


def _box(x: float, y: float, width: float, height: float, dash: str | None = None) -> Markup:
    return stroke(f"M{x:.1f} {y:.1f}h{width:.1f}v{height:.1f}h{-width:.1f}z", INK, 1.2, dash)


def dot(x: float, y: float, *, is_filled: bool = True) -> Markup:
    """Return the mark for an event."""
    return element("circle", cx=x, cy=y, r=4.5, fill=INK if is_filled else "none", stroke=INK)


def arrow(x: float, y: float, to_x: float, to_y: float, gap: float = 0) -> Markup:
    """Return an arrow that keeps a distance of `gap` from both of its ends."""
    angle = math.atan2(to_y - y, to_x - x)

    def before_end(length: float, turn: float = 0) -> str:
        back_x = gap * math.cos(angle) + length * math.cos(angle + turn)
        back_y = gap * math.sin(angle) + length * math.sin(angle + turn)
        return f"{to_x - back_x:.1f} {to_y - back_y:.1f}"

    start = f"{x + gap * math.cos(angle):.1f} {y + gap * math.sin(angle):.1f}"
    head = f"M{before_end(0)}L{before_end(10, 0.35)}L{before_end(10, -0.35)}z"
    return stroke(f"M{start}L{before_end(5)}", INK, 1.3) + element("path", d=head, fill=INK)


def _distance(point: Point, segment: Segment) -> float:
    here, start, end = (complex(*p) for p in (point, *segment))
    along = min(1, max(0, ((here - start) / (end - start)).real))
    return abs(start + along * (end - start) - here)


def _crossing(first: Segment, second: Segment) -> Point | None:
    a, b, c, d = (complex(*p) for p in (*first, *second))
    start, end = (c - a) / (b - a), (d - a) / (b - a)  # as if the first went from 0 to 1
    if start.imag * end.imag >= 0:
        return None
    along = (start + (end - start) * start.imag / (start.imag - end.imag)).real
    point = a + along * (b - a)
    return (point.real, point.imag) if 0 < along < 1 else None


@dataclass(frozen=True)
class Table(Figure):
    """A table whose first column names the rows. With `has_boxes`, it is drawn as aligned logs."""

    header: tuple[str, ...]
    rows: tuple[tuple[str, ...], ...]
    has_boxes: bool = False

    def _lengths(self) -> list[int]:
        lines = (self.header, *self.rows)
        return [max(len(line[column]) for line in lines) for column in range(len(self.header))]

    def text(self) -> str:
        """Return the table with aligned columns."""
        lengths = self._lengths()
        lines = (zip(line, lengths, strict=True) for line in (self.header, *self.rows))
        return "\n".join("  ".join(c.ljust(n) for c, n in line).rstrip() for line in lines)

    def _widths(self) -> list[float]:
        return [length * CHARACTER_WIDTH + 26 for length in self._lengths()]

    def _row_height(self) -> int:
        return 30 if self.has_boxes else 22

    def size(self) -> tuple[float, float]:
        return sum(self._widths()) + 2, self._row_height() * (len(self.rows) + 1) + 4

    def shapes(self) -> Iterator[Markup]:
        widths, height = self._widths(), self._row_height()
        for row, line in enumerate((self.header, *self.rows)):
            y = (row + 0.5) * height + (2 if row else 0)
            for column, cell in enumerate(line):
                x = sum(widths[:column])
                if self.has_boxes and column:
                    yield _label(x + widths[column] / 2, y, cell)
                    if row and cell:
                        yield _box(x, y - 12, widths[column], 24)
                else:
                    is_heading = bool(row) if self.has_boxes else not row
                    yield _label(x + 2, y, cell, "start", 600 if is_heading else 400)
        if not self.has_boxes:
            yield stroke(f"M0 {height + 1}H{sum(widths):.0f}", INK)


def log_table(logs: Mapping[str, tuple[int, ...]]) -> Table:
    """Return Raft logs, each given as the terms of its entries."""
    length = max(map(len, logs.values()))
    rows = ((name, *map(str, log), *[""] * (length - len(log))) for name, log in logs.items())
    return Table(("index", *map(str, range(1, length + 1))), tuple(rows), has_boxes=True)


@dataclass(frozen=True)
class Stack(Figure):
    """Tables, one above the other."""

    tables: tuple[Table, ...]

    def text(self) -> str:
        """Return the tables with an empty line between them."""
        return "\n\n".join(table.text() for table in self.tables)

    def size(self) -> tuple[float, float]:
        widths, heights = zip(*(table.size() for table in self.tables), strict=True)
        return max(widths), sum(heights) + 8 * (len(heights) - 1)

    def shapes(self) -> Iterator[Markup]:
        top = 0.0
        for table in self.tables:
            yield element("g", join_html(table.shapes()), transform=f"translate(0 {top:.0f})")
            top += table.size()[1] + 8


class Event(NamedTuple):
    """An event of a space-time diagram. A receive event names the event that sent its message."""

    name: str
    process: str
    sent_by: str | None = None


@dataclass(frozen=True)
class SpaceTime(Figure):
    """A space-time diagram, with its events in the order in which they happened."""

    LEGEND = "In this text version, each line lists a process's events in order, and any cut."
    events: tuple[Event, ...]
    cut: Mapping[str, int] | None = None
    """For each process, the position in `events` before which its line is cut."""

    @property
    def processes(self) -> list[str]:
        """The processes, from top to bottom."""
        return sorted({event.process for event in self.events})

    def is_before_cut(self, name: str) -> bool:
        """Whether an event is to the left of the cut. Without a cut, all events are."""
        position = [event.name for event in self.events].index(name)
        return self.cut is None or position < self.cut[self.events[position].process]

    def text(self) -> str:
        """Return each process's events, and then the messages."""
        lines = []
        for process in self.processes:
            names = [event.name for event in self.events if event.process == process]
            if self.cut is not None:
                names.insert(sum(map(self.is_before_cut, names)), "|cut|")
            lines.append(f"{process}: {' '.join(names)}")
        messages = (f"{event.sent_by} -> {event.name}" for event in self.events if event.sent_by)
        return "\n".join([*lines, f"Messages: {', '.join(messages)}"])

    def size(self) -> tuple[float, float]:
        return self._x(len(self.events)) + 44, self._y(self.processes[-1]) + 30

    def _x(self, position: float) -> float:
        return 66 + 40.0 * position

    def _y(self, process: str) -> float:
        return 30 + 66.0 * self.processes.index(process)

    def shapes(self) -> Iterator[Markup]:
        end = self._x(len(self.events))
        for process in self.processes:
            y = self._y(process)
            yield _label(2, y, process, "start", 600) + stroke(f"M30 {y}H{end}", INK, 0.7)
        yield _label(end + 6, self._y(self.processes[-1]), "time", "start")
        points = {e.name: (self._x(n), self._y(e.process)) for n, e in enumerate(self.events)}
        arrows = [(points[e.sent_by], points[e.name]) for e in self.events if e.sent_by]
        corners = self._cut_corners(arrows)
        lines = [*arrows, *pairwise(corners)]
        for event in self.events:
            x, y = points[event.name]
            places = ((x + right, y + down) for right, down in _LABEL_OFFSETS)
            place = max(places, key=lambda p: min([_CLEARANCE, *(_distance(p, s) for s in lines)]))
            yield dot(x, y, is_filled=self.is_before_cut(event.name))
            yield _label(*place, event.name, weight=600)
        for start, tip in arrows:
            yield arrow(*start, *tip, gap=5)
        if corners:
            yield stroke(f"M{'L'.join(f'{x} {y}' for x, y in corners)}", INK, 2.4, "7 5")

    def _cut_corners(self, arrows: list[Segment]) -> list[Point]:
        """Return the path of the cut, bent so that it avoids the places where arrows cross."""
        if (cut := self.cut) is None:
            return []
        crossings = [point for pair in combinations(arrows, 2) if (point := _crossing(*pair))]
        paths = (
            [
                (self._x(cut[process] - 0.5) + shift, self._y(process) + offset)
                for process in self.processes
                for offset in (-above, below)
            ]
            for shift, (above, below) in product((0, -5, 5), ((26, 26), (18, 42), (42, 18)))
        )

        def clearance(path: list[Point]) -> float:
            return min([9, *(_distance(p, part) for p in crossings for part in pairwise(path))])

        return max(paths, key=clearance)


class Interval(NamedTuple):
    """An operation on the register x, from its invocation to its response."""

    name: str
    client: str
    is_write: bool
    value: int
    start: int
    end: int

    @property
    def label(self) -> str:
        """The operation's name and effect, such as `A: write 1`."""
        return f"{self.name}: {'write' if self.is_write else 'read'} {self.value}"


@dataclass(frozen=True)
class Timeline(Figure):
    """The operations of several clients, on a time axis whose steps are consecutive integers."""

    LEGEND = "In this text version, each row stands for a bar."
    operations: tuple[Interval, ...]

    def text(self) -> str:
        """Return the operations as a table."""
        rows = ((op.label, op.client, str(op.start), str(op.end)) for op in self.operations)
        return Table(("operation", "client", "starts", "ends"), tuple(rows)).text()

    def _clients(self) -> list[str]:
        return sorted({operation.client for operation in self.operations})

    def _x(self, time: int) -> float:
        return 26 + 46.0 * time

    def size(self) -> tuple[float, float]:
        return self._x(2 * len(self.operations)) + 56, 44.0 * len(self._clients()) + 28

    def shapes(self) -> Iterator[Markup]:
        clients, (width, height) = self._clients(), self.size()
        for time in range(1, 2 * len(self.operations) + 1):
            dashes = "".join(f"M{self._x(time)} {44 * row + 26}v24" for row in range(len(clients)))
            yield stroke(dashes, INK, 0.6, "1 3")  # interrupted where the labels are
            yield text_at(self._x(time), height - 6, str(time), 11, INK, "middle")
        yield text_at(width - 4, height - 6, "time", 11, INK, "end")
        for row, client in enumerate(clients):
            yield _label(2, 44.0 * row + 32, client, "start", 600)
        for op in self.operations:
            y, left, right = 44.0 * clients.index(op.client) + 32, *map(self._x, (op.start, op.end))
            yield stroke(f"M{left} {y - 6}v12m0 -6H{right}m0 -6v12", INK, 2)
            yield _label((left + right) / 2, y - 16, op.label)


@dataclass(frozen=True)
class Ring(Figure):
    """A hash ring with the positions 0 to 99. Each server or key is a name with a position."""

    LEGEND = "This text version lists the positions, which increase clockwise."
    servers: tuple[tuple[str, int], ...]
    keys: tuple[tuple[str, int], ...]

    def text(self) -> str:
        """Return the positions of the servers and the keys."""
        return "\n".join(
            f"{title}: {', '.join(f'{name} at {position}' for name, position in points)}"
            for title, points in (("Servers", self.servers), ("Keys", self.keys))
        )

    def size(self) -> tuple[float, float]:
        return 380, 270

    def _point(self, position: float, radius_x: float, radius_y: float) -> tuple[float, float]:
        angle = 2 * math.pi * position / 100
        return 190 + radius_x * math.sin(angle), 135 - radius_y * math.cos(angle)

    def shapes(self) -> Iterator[Markup]:
        yield element("circle", cx=190, cy=135, r=106, fill="none", stroke=INK)
        yield stroke("M190 23v12", INK) + text_at(190, 47, "0", 11, INK, "middle")
        yield stroke("M172 135a18 18 0 0 1 36 -2", INK, 1.3) + arrow(207, 130, 209, 144)
        for name, position in self.keys:
            yield dot(*self._point(position, 106, 106), is_filled=False)
            yield _label(*self._point(position, 142, 124), f"{name}: {position}")
        for name, position in self.servers:
            x, y = self._point(position, 106, 106)
            yield element("rect", x=x - 6, y=y - 6, width=12, height=12, fill=INK)
            yield _label(*self._point(position, 72, 84), f"{name}: {position}", weight=600)


class Tier(NamedTuple):
    """Identical machines, of which `needed` must be up. `percent` is one machine's availability."""

    name: str
    machines: int
    needed: int
    percent: int


@dataclass(frozen=True)
class Architecture(Figure):
    """Tiers that a request passes through, from left to right."""

    LEGEND = "In this text version, each row stands for a tier."
    tiers: tuple[Tier, ...]

    def text(self) -> str:
        """Return the tiers as a table."""
        rows = ((t.name, str(t.machines), str(t.needed), f"{t.percent}%") for t in self.tiers)
        return Table(("tier", "machines", "needed", "availability of each"), tuple(rows)).text()

    def size(self) -> tuple[float, float]:
        return 160.0 * len(self.tiers) - 30, 30.0 * max(t.machines for t in self.tiers) + 56

    def shapes(self) -> Iterator[Markup]:
        height = self.size()[1]
        for column, tier in enumerate(self.tiers):
            x = 160.0 * column + 2
            yield _box(x, 2, 126, height - 4, "3 3") + _label(x + 63, 16, tier.name, weight=600)
            yield _label(x + 63, height - 16, f"needs {tier.needed} of {tier.machines}")
            for machine in range(tier.machines):
                y = height / 2 + 30 * (machine - tier.machines / 2) + 3
                yield _box(x + 33, y, 60, 24) + _label(x + 63, y + 12, f"{tier.percent}%")
            if column:
                yield arrow(x - 34, height / 2, x, height / 2, gap=2)

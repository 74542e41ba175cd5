"""Draws a verdict as an SVG timeline, with a row for each client and a bar for each operation.

A bar runs from invocation to return, and is dashed if the outcome is unknown. The numbers show the
order that the checker found. Each number is drawn at a possible linearization point, and a line
connects the numbers. An operation that can't be ordered is hatched and marked with a cross. Faults
are strips along the top, with shading below them.

The design follows Herlihy and Wing (1990) and the visualizations in Porcupine and Knossos.
"""

import re
import textwrap
from collections.abc import Iterator

from clusterlab.core.display.markup import Markup, join_html, xml
from clusterlab.core.display.words import truncate
from clusterlab.core.result import ok_or_unknown
from clusterlab.views.svg import (
    BACKGROUND,
    BAD,
    FAINT,
    FONT,
    INK,
    MUTED,
    PALE,
    element,
    stroke,
    text_at,
    ticks,
)
from clusterlab.views.verdicts.intervals import Bar, FaultPeriod, IntervalLayout, Style

WIDTH, WIDTH_MAX = 640, 1900
PAGE = 960
"""The width up to which a chart grows to fit its labels.

A chart with many operations can be wider than this.
"""
GUTTER, MARGIN = 84, 28
LANE, BAR = 46, 15
STRIP = 20
"""The height of a lane for faults."""
BADGE = 8.5
CHAR_WIDTH = 6.1
"""The approximate width of one character in a label."""
CONNECTOR_MAX = 24
"""If a chart has more numbered operations than this, no line connects the numbers."""

FILLS = {
    "failing": "url(#failing)",
    "placed": "#dcebf7",
    "evidence": "#dcebf7",
    "other": "#eef1f4",
    "later": "#f6f7f8",
}
STROKES = {
    "failing": BAD,
    "placed": "#0072b2",
    "evidence": INK,
    "other": PALE,
    "later": "#cdd2d8",
    "failed": PALE,
}
FAILING_TEXT = "#a34700"
SHADE = "#8a6fb0"
FAULT = "#5b4580"
PALE_FILLS = {"#dcebf7": ("#0072b2", 14), "#eef1f4": (MUTED, 10), "#f6f7f8": (MUTED, 5),
           "#fdf0e6": (BAD, 10)}  # fmt: skip
"""The pale fills. Each is a strong color and the percentage of it to mix into the background."""

_CONTROL = re.compile(r"[\x00-\x1f\x7f-\x9f\ud800-\udfff\ufffe\uffff]")


class IntervalDrawing:
    """Lays out an interval chart and renders it as SVG."""

    def __init__(self, chart: IntervalLayout) -> None:
        self.chart = chart
        self.labels = chart.labels()
        self.written: dict[tuple[str, int], float] = {}
        """The x coordinate at which the last label of each lane ends."""
        lanes = [(bar.operation.client, bar.lane) for bar in chart.bars]
        max_per_lane = max((lanes.count(lane) for lane in set(lanes)), default=0)
        self.width: float = min(WIDTH_MAX, max(WIDTH, GUTTER + MARGIN + 112 * max_per_lane))
        while self.width < PAGE and any(map(self._is_truncated, chart.bars)):
            self.width = min(PAGE, self.width * 1.1)
        head, dot, rest = _clean(str(chart.verdict)).partition(". ")
        self.head = textwrap.wrap(head + dot, int((self.width - 92) / 7.7))
        self.words = [*self.head, *textwrap.wrap(rest, int((self.width - 92) / 6.9))]
        self.strips = self._strip_lanes()
        top = 40 + 19 * len(self.words)
        self.strip_tops = [top + STRIP * i for i in range(len(self.strips))]
        self.top = top + STRIP * len(self.strips) + 8
        self.lane_tops: dict[tuple[str, int], float] = {}
        y = float(self.top)
        for name, count in chart.rows.items():
            for lane in range(count):
                self.lane_tops[name, lane] = y
                y += LANE
            y += 6
        self.bottom = y
        self.height = y + 64 if chart.bars else top

    def x(self, at_ms: float) -> float:
        """Convert a time (ms) to an x coordinate."""
        first, last = self.chart.first_ms, self.chart.last_ms
        share = (at_ms - first) / (last - first)
        return GUTTER + min(max(share, 0.0), 1.0) * (self.width - GUTTER - MARGIN)

    def svg(self) -> Markup:
        """Return the whole chart as an SVG element."""
        words = _clean(str(self.chart.verdict))
        parts = [
            xml(t"<title>{words}</title>"),
            element("style", Markup(_theme_css())),
            self._patterns(),
            element("rect", width=self.width, height=self.height, rx=8, fill=BACKGROUND),
            *self._headline(),
        ]
        if self.chart.bars:
            parts += [
                *self._axis(),
                *self._faults(),
                *self._rows(),
                *self._connector(),
                *(part for bar in self.chart.bars for part in self._operation(bar)),
                *self._legend(),
            ]
        return element(
            "svg",
            join_html(parts, "\n"),
            xmlns="http://www.w3.org/2000/svg",
            viewBox=f"0 0 {self.width} {self.height:g}",
            # Shrink to fit the container, because a notebook would crop a wide image.
            width="100%",
            style=f"max-width: {self.width}px",
            preserveAspectRatio="xMinYMin meet",
            class_="clusterlab-verdict",
            role="img",
            aria_label=words,
            font_family=FONT,
        )

    def _patterns(self) -> Markup:
        line = stroke("M0 0 V7", BAD, 2.2, stroke_opacity=0.55)
        ground = element("rect", width=7, height=7, fill="#fdf0e6")
        hatch = element(
            "pattern",
            ground + line,
            id="failing",
            width=7,
            height=7,
            patternUnits="userSpaceOnUse",
            patternTransform="rotate(45)",
        )
        return element("defs", hatch)

    def _headline(self) -> Iterator[Markup]:
        valid = ok_or_unknown(self.chart.verdict)
        color = {True: "#007a55", False: BAD, None: "#8a6d00"}[valid]
        mark = {
            True: "M-5.5 0.5 L-1.5 4.5 L6 -4.5",
            False: "M-4.5 -4.5 L4.5 4.5 M4.5 -4.5 L-4.5 4.5",
            None: "M-4.5 0 H4.5",
        }[valid]
        sign = stroke(mark, BACKGROUND, 2.6, stroke_linecap="round")
        inside = element("circle", r=12, fill=color) + sign
        yield element("g", inside, transform=f"translate(36 {33 if len(self.words) == 1 else 38})")
        for i, line in enumerate(self.words):
            yield text_at(60, 38 + 19 * i, line, 13, INK, weight=600 if i < len(self.head) else 400)

    def _axis(self) -> Iterator[Markup]:
        for at_ms in ticks(self.chart.first_ms, self.chart.last_ms, 8):
            x = self.x(at_ms)
            yield stroke(f"M{x:.1f} {self.top} V{self.bottom:.1f}", FAINT, stroke_opacity=0.6)
            yield text_at(
                x, self.bottom + 14, f"{at_ms:,.12g}{self.chart.unit}", 10.5, MUTED, "middle"
            )

    def _strip_lanes(self) -> list[list[FaultPeriod]]:
        """Assign the faults to lanes so that they don't overlap."""
        lanes: list[list[FaultPeriod]] = []
        ends: list[float] = []
        for strip in self.chart.faults:
            x = self.x(strip.start_ms)
            lane = next((i for i, end in enumerate(ends) if end <= x), len(ends))
            if lane == len(ends):
                ends.append(0.0)
                lanes.append([])
            lanes[lane].append(strip)
            stop = self.x(strip.start_ms if strip.end_ms is None else strip.end_ms)
            ends[lane] = max(stop, x + 10 + CHAR_WIDTH * len(strip.label)) + 8
        return lanes

    def _faults(self) -> Iterator[Markup]:
        if self.strips:
            yield text_at(GUTTER - 14, self.strip_tops[0] + 12, "faults", 11, MUTED, "end")
        for y, strips in zip(self.strip_tops, self.strips, strict=True):
            for strip in strips:
                yield from self._fault(strip, y)

    def _fault(self, strip: FaultPeriod, y: float) -> Iterator[Markup]:
        x = self.x(strip.start_ms)
        end = self.x(strip.start_ms if strip.end_ms is None else strip.end_ms)
        height = self.bottom - y - 7
        yield stroke(f"M{x:.1f} {y + 7:.1f} v{height:.1f}", SHADE, 1.2, "2 4")
        if strip.end_ms is not None:
            shade = {"width": max(end - x, 1.0), "height": height, "fill_opacity": 0.06}
            yield element("rect", x=x, y=y + 7, fill=SHADE, **shade)
            yield stroke(f"M{end:.1f} {y + 7:.1f} v{height:.1f}", SHADE, 1.2, "2 4")
            yield element("rect", x=x, y=y + 1, width=max(end - x, 3.0), height=5, rx=2, fill=SHADE)
        else:
            diamond = f"M{x:.1f} {y - 1:.1f} l4.5 4.5 l-4.5 4.5 l-4.5 -4.5 Z"
            yield element("path", d=diamond, fill=SHADE)
        room = self.width - MARGIN - x
        words = truncate(_clean(strip.label), max(4, int(room / CHAR_WIDTH)))
        yield text_at(x + 4, y + 16, words, 10.5, FAULT, weight=600)

    def _rows(self) -> Iterator[Markup]:
        for i, (name, count) in enumerate(self.chart.rows.items()):
            y = self.lane_tops[name, 0]
            if i:
                yield stroke(f"M18 {y - 3:.1f} H{self.width - 18}", FAINT, stroke_opacity=0.7)
            middle = y + (LANE * count) / 2 + 6
            short = truncate(_clean(name), 10)
            yield text_at(GUTTER - 14, middle, short, 13, INK, "end", 600)

    def _connector(self) -> Iterator[Markup]:
        """Yield a line that connects the numbers in order."""
        numbered = sorted(
            (bar for bar in self.chart.bars if bar.style == "placed"), key=lambda b: b.number or 0
        )
        if not 1 < len(numbered) <= CONNECTOR_MAX:
            return
        points = [f"{self._moment(bar):.1f} {self._middle(bar):.1f}" for bar in numbered]
        yield stroke(f"M{' L'.join(points)}", "#0072b2", 1.4, stroke_opacity=0.35)

    def _moment(self, bar: Bar) -> float:
        x = self.x(bar.operation.invoked_ms if bar.moment_ms is None else bar.moment_ms)
        left, right = self._ends(bar)
        if right - left < 2 * BADGE:
            return (left + right) / 2
        return min(max(x, left + BADGE), right - BADGE)

    def _ends(self, bar: Bar) -> tuple[float, float]:
        left = self.x(bar.operation.invoked_ms)
        right = self.width - 6.0 if not bar.known else self.x(bar.end_ms(self.chart.last_ms))
        return left, max(right, left + 4)

    def _middle(self, bar: Bar) -> float:
        return self.lane_tops[bar.operation.client, bar.lane] + 20 + BAR / 2

    def _operation(self, bar: Bar) -> Iterator[Markup]:
        left, right = self._ends(bar)
        y = self._middle(bar)
        wrong = bar.style == "failing"
        pale = bar.style in ("later", "failed")
        label = self.labels[id(bar)]
        # The tooltip has the full text, in case the label is truncated.
        parts = [xml(t"<title>{_clean(str(bar.operation))}</title>"), self._body(bar)]
        if wrong:
            at = f"translate({right + 12:.1f} {y:.1f})" if bar.known else f"translate({left} {y})"
            disc = element("circle", r=8, fill=BAD)
            cross = stroke(
                "M-3.4 -3.4 L3.4 3.4 M3.4 -3.4 L-3.4 3.4", BACKGROUND, 2.2, stroke_linecap="round"
            )
            parts.append(element("g", disc + cross, transform=at))
        color, weight = (FAILING_TEXT, 700) if wrong else (MUTED if pale else INK, 400)
        parts += self._label(bar, _clean(label), color, weight)
        if bar.number is not None:
            x = self._moment(bar)
            size, radius = (10.0, BADGE) if bar.number < 100 else (8.0, BADGE + 1.5)
            ink = "#0072b2" if bar.style == "placed" else INK
            parts.append(
                element(
                    "circle", cx=x, cy=y, r=radius, fill=ink, stroke=BACKGROUND, stroke_width=1.5
                )
            )
            parts.append(text_at(x, y + 3.6, str(bar.number), size, BACKGROUND, "middle", 700))
        yield element("g", join_html(parts), class_=f"operation {bar.style}")

    def _label(self, bar: Bar, label: str, color: str, weight: int) -> Iterator[Markup]:
        """Yield a bar's label, left-aligned unless it fits better right-aligned."""
        left, right = self._ends(bar)
        backwards, room = self._label_fit(bar, label)
        if room < 4:
            return
        end = right if backwards else left + _char_width(bar) * min(room, len(label))
        self.written[bar.operation.client, bar.lane] = end
        yield element(
            "text",
            truncate(label, room),
            x=right if backwards else left,
            y=self._middle(bar) - BAR / 2 - 5,
            font_size=11,
            fill=color,
            text_anchor="end" if backwards else "start",
            font_weight=weight,
            stroke=BACKGROUND,  # a halo keeps the text readable over lines
            stroke_width=3,
            stroke_linejoin="round",
            paint_order="stroke",
        )

    def _label_fit(self, bar: Bar, label: str) -> tuple[bool, int]:
        """Return whether to right-align a label, and how many characters fit."""
        left, right = self._ends(bar)
        before, after = self._label_limits(bar)
        char_width = _char_width(bar)
        wanted = char_width * len(label)
        backwards = wanted > after - left and right - before > after - left and bar.known
        return backwards, int((right - before if backwards else after - left) / char_width)

    def _is_truncated(self, bar: Bar) -> bool:
        label = _clean(self.labels[id(bar)])
        return self._label_fit(bar, label)[1] < len(label)

    def _label_limits(self, bar: Bar) -> tuple[float, float]:
        """Return the left and right limits of the space for a bar's label."""
        lane = [
            other
            for other in self.chart.bars
            if (other.operation.client, other.lane) == (bar.operation.client, bar.lane)
        ]
        position = lane.index(bar)
        written = self.written.get((bar.operation.client, bar.lane), 0.0)
        before = max(self._ends(lane[position - 1])[1], written) + 8 if position else float(GUTTER)
        after = (
            self._ends(lane[position + 1])[0] - 4 if position + 1 < len(lane) else self.width - 10.0
        )
        return before, after

    def _body(self, bar: Bar) -> Markup:
        left, right = self._ends(bar)
        top = self._middle(bar) - BAR / 2
        width = 2.4 if bar.style in ("failing", "evidence") else 1.4
        if bar.known:
            round_ = min(7, (right - left) / 2)
            return _box(left, top, right - left, BAR, round_, width, bar.style)
        # Leave the right end open, because the operation may still take effect.
        outline = f"M{right:.1f} {top:.1f} H{left + 7:.1f} a7 7 0 0 0 0 {BAR} H{right:.1f}"
        if bar.number is None:
            return stroke(outline, MUTED, width, "6 4")
        style = {
            "fill": FILLS.get(bar.style, BACKGROUND),
            "fill_opacity": 0.5,
            "stroke_width": width,
        }
        return element(
            "path", d=outline, stroke=STROKES[bar.style], stroke_dasharray="6 4", **style
        )

    def _legend(self) -> Iterator[Markup]:
        """Yield a legend of the styles in use, and a note if some operations aren't shown."""
        styles = {bar.style for bar in self.chart.bars}
        descriptions = {
            "placed": "ordered as numbered",
            "evidence": "part of the violation",
            "failing": "cannot be ordered" if not self.chart.verdict.violations else "violation",
            "other": "other operations",
            "later": "later, not checked",
            "failed": "had no effect",
        }
        y, x = self.bottom + 38, float(GUTTER)
        # Omit the legend if all bars have the plain style.
        styles = set() if styles == {"other"} else styles
        entries = [(style, words) for style, words in descriptions.items() if style in styles]
        for style, words in entries:
            yield _box(x, y - 9, 20, 11, 5, 1.4, style)
            yield text_at(x + 26, y, words, 11, MUTED)
            x += 46 + 5.7 * len(words)
        if any(not bar.known for bar in self.chart.bars):
            yield stroke(f"M{x:.1f} {y - 3.5:.1f} h20", MUTED, 1.6, "6 4")
            yield text_at(x + 26, y, "outcome unknown", 11, MUTED)
        left_out = self.chart.total - len(self.chart.bars)
        if left_out:
            note = f"Showing {len(self.chart.bars)} of {self.chart.total:,} operations."
            yield text_at(self.width - MARGIN, self.bottom + 56, note, 11, MUTED, "end")


def _theme_css() -> str:
    ground = f"var(--jp-layout-color0, {BACKGROUND})"
    ink = f"var(--jp-content-font-color1, {INK})"
    rules = {
        f':not(text)[fill="{BACKGROUND}"]': f"fill: {ground}",
        f'[stroke="{BACKGROUND}"]': f"stroke: {ground}",
        f'text[fill="{INK}"]': f"fill: {ink}",
        f'[stroke="{INK}"]': f"stroke: {ink}",
        f'text[fill="{MUTED}"]': f"fill: var(--jp-content-font-color2, {MUTED})",
        f'[stroke="{FAINT}"]': f"stroke: var(--jp-border-color2, {FAINT})",
        **{f'text[fill="{color}"]': f"fill: color-mix(in srgb, {color} 60%, {ink})"
           for color in (FAILING_TEXT, FAULT)},
        **{f'[fill="{pale}"]': f"fill: color-mix(in srgb, {strong} {percent}%, {ground})"
           for pale, (strong, percent) in PALE_FILLS.items()},
    }  # fmt: skip
    return " ".join(
        f".clusterlab-verdict {selector} {{ {declarations} }}"
        for selector, declarations in rules.items()
    )


def _box(
    x: float, y: float, width: float, height: float, rx: float, edge: float, style: Style
) -> Markup:
    """Return a rectangle in the colors of a bar style."""
    return element(
        "rect", x=x, y=y, width=width, height=height, rx=rx, fill=FILLS.get(style, BACKGROUND),
        stroke=STROKES[style], stroke_width=edge,
        stroke_dasharray="1.5 3" if style == "failed" else None,
    )  # fmt: skip


def _clean(text: str) -> str:
    """Replace characters that XML forbids."""
    return _CONTROL.sub("�", text)


def _char_width(bar: Bar) -> float:
    return CHAR_WIDTH * (1.12 if bar.style == "failing" else 1)

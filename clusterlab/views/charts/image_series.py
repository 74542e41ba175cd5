"""The series of a chart's image: lines, markers, bars and heat maps."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from html import unescape
from itertools import groupby, pairwise, repeat
from typing import Any, NamedTuple

from clusterlab.core.display.markup import Markup
from clusterlab.views.charts.image_axes import Axis
from clusterlab.views.plot_drawing import COLORS
from clusterlab.views.svg import BACKGROUND, INK, element, stroke, text_at

CHAR_PX = 6.3
"""The average width of a character in a label."""
DASHES = {"dash": "8 5", "dot": "2 3", "dashdot": "8 3 2 3", "longdash": "14 5"}
SYMBOLS = {
    "circle": "m-{r} 0a{r} {r} 0 1 0 {d} 0a{r} {r} 0 1 0 -{d} 0",
    "square": "m-{r} -{r}h{d}v{d}h-{d}z",
    "diamond": "m0 -{r}l{r} {r}l-{r} {r}l-{r} -{r}z",
    "star": "m0 -{r}l{r} {r}l-{r} {r}l-{r} -{r}z",
    "triangle-up": "m0 -{r}l{r} {d}h-{d}z",
    "x": "m-{r} -{r}l{d} {d}m0 -{d}l-{d} {d}",
    "line-ns": "m0 -{r}v{d}",
}
PATTERNS = {
    "/": "M0 8L8 0",
    "\\": "M0 0L8 8",
    "x": "M0 8L8 0M0 0L8 8",
    "-": "M0 4H8",
    "|": "M4 0V8",
    "+": "M0 4H8M4 0V8",
    ".": "M3 4H5",
}


class Box(NamedTuple):
    """A rectangle in positions on two axes, or a point if it has no size."""

    x0: float
    x1: float
    y0: float
    y1: float
    text: str = ""


class Series:
    """One of a Plotly figure's traces, which is the figure's `number`th."""

    def __init__(self, spec: Mapping[str, Any], number: int, x: Axis, y: Axis) -> None:
        self.spec, self.x, self.y = spec, x, y
        self.kind, self.marker = spec["type"], spec.get("marker", {})
        self.mode = spec.get("mode", "lines+markers") if self.kind == "scatter" else ""
        self.line = spec.get("line", {})
        self.color = (
            self.line.get("color") or self.marker.get("color") or COLORS[number % len(COLORS)]
        )
        self.boxes: list[Box | None] = []
        """Each point or bar. None is a gap in a line."""

    def values(self, name: str) -> Sequence[Any]:
        """Return a list that has one item for each point, even if the trace has one for all."""
        value = self.spec.get(name)
        return value if isinstance(value, list) else [*repeat(value, len(self.spec.get("y", ())))]

    def draw(self, previous: Series | None) -> Iterator[Markup]:
        """Yield the SVG elements. A filled line may reach down to the `previous` series."""
        if self.kind == "bar":
            yield self._bars("".join(self._outline(box) for box in self.boxes if box))
        elif self.kind == "heatmap":
            yield from self._heat_map()
        if "lines" in self.mode:
            yield from self._area(previous)
            runs = (self._pixels([*run]) for has, run in groupby(self.boxes, bool) if has)
            yield self._stroke("".join(f"M{'L'.join(run)}" for run in runs))
        if "markers" in self.mode and self.marker.get("opacity") != 0:
            points = (box for box in self.boxes if box and self.x.has(box.x1))
            yield self._markers([*dict.fromkeys(self._pixel(p.x1, p.y1) for p in points)])

    def labels(self) -> Iterator[Markup]:
        """Yield the text in or beside the bars and points."""
        is_inside = self.spec.get("textposition") == "inside"
        for box in self.boxes if self.kind == "bar" or "text" in self.mode else ():
            if box and box.text and (self.x.has(box.x0) or self.x.has(box.x1)):
                left, right = self.x.pixel(box.x0), self.x.pixel(box.x1)
                middle, text = self.y.pixel((box.y0 + box.y1) / 2) + 4, unescape(box.text)
                width = CHAR_PX * len(text) + 4
                if self.spec.get("textposition") == "middle center":
                    yield text_at(right, middle, text, 11, INK, "middle")
                elif not is_inside:
                    yield text_at(right + 6, middle, text, 11, INK)
                elif width <= right - left:  # on a plate, because a bar may be dark or patterned
                    plate = {"x": (left + right - width) / 2, "y": middle - 11, "width": width}
                    yield element("rect", **plate, height=14, rx=3, fill=BACKGROUND, opacity=0.85)
                    yield text_at((left + right) / 2, middle, text, 11, INK, "middle")

    def sample(self, x: float, y: float) -> Markup:
        """Return the series' symbol for a legend, 24 pixels wide."""
        if self.kind == "bar":
            return self._bars(f"M{x + 6:.0f} {y - 6:.0f}h14v12h-14z")
        if "lines" in self.mode:
            return self._stroke(f"M{x:.0f} {y:.0f}h24")
        return self._markers([f"{x + 12:.0f} {y:.0f}"], size_max=12)

    def _pixel(self, x: float, y: float) -> str:
        return f"{round(self.x.pixel(x) * 2) / 2:g} {round(self.y.pixel(y) * 2) / 2:g}"

    def _pixels(self, boxes: Sequence[Box | None]) -> list[str]:
        """Return the corners of the line through these points."""
        points = [(box.x1, box.y1) for box in boxes if box]
        if self.line.get("shape") == "hv":
            steps = (point for a, b in pairwise(points) for point in ((b[0], a[1]), b))
            points = [*points[:1], *steps]
        return [pixel for pixel, _ in groupby(self._pixel(*point) for point in points)]

    def _outline(self, box: Box) -> str:
        left, right = self.x.pixel(box.x0), self.x.pixel(box.x1)
        if left == right or box.y0 == box.y1:
            return ""
        right = max(right, left + 1) if right > left else right  # keep a short bar visible
        bottom, top = self.y.pixel(box.y0), self.y.pixel(box.y1)
        return f"M{left:.1f} {bottom:.0f}H{right:.1f}V{top:.0f}H{left:.1f}z"

    def _stroke(self, path: str) -> Markup:
        dash = DASHES.get(self.line.get("dash"))
        return stroke(path, self.color, self.line.get("width", 2), dash)

    def _area(self, previous: Series | None) -> Iterator[Markup]:
        fill = self.spec.get("fill", "tonexty" if "stackgroup" in self.spec else None)
        if fill and (points := [box for box in self.boxes if box]):
            floor = [self._pixel(points[0].x1, 0), self._pixel(points[-1].x1, 0)]
            if fill == "tonexty" and previous is not None:
                floor = previous._pixels(previous.boxes)
            path = "M" + "L".join([*self._pixels(points), *reversed(floor)])
            color = self.spec.get("fillcolor")
            yield element("path", d=path, fill=color or self.color, opacity=None if color else 0.5)

    def _markers(self, pixels: Sequence[str], size_max: float = 30) -> Markup:
        symbol, size = self.marker.get("symbol", ""), min(size_max, self.marker.get("size", 6))
        shape = SYMBOLS.get(symbol.removesuffix("-open"), SYMBOLS["circle"])
        path = "".join(f"M{pixel}{shape.format(r=size / 2, d=size)}" for pixel in pixels)
        if symbol == "x" or symbol.endswith("-open"):
            return stroke(path, self.color, 2.5 if symbol == "x" else 1.5)
        return element("path", d=path, fill=self.color)

    def _bars(self, path: str) -> Markup:
        edge = self.marker.get("line", {}).get("color")
        bars = element("path", d=path, fill=self.color, stroke=edge, stroke_width=edge and 0.7)
        if (shape := self.marker.get("pattern", {}).get("shape")) not in PATTERNS:
            return bars
        # All charts on a page may share their IDs, so an ID stands for one pattern in all of them.
        name = f"clusterlab-pattern-{ord(shape)}"
        lines = stroke(PATTERNS[shape], BACKGROUND, 1.5, opacity=0.7)
        tile = element("pattern", lines, id=name, width=8, height=8, patternUnits="userSpaceOnUse")
        return bars + tile + element("path", d=path, fill=f"url(#{name})")

    def heat_colors(self) -> list[tuple[float, str]]:
        """Return the steps of a heat map's scale: the value and color of each."""
        top = max(map(max, self.spec["z"])) or 1
        return [(share * top, color) for share, color in self.spec["colorscale"]]

    def _heat_map(self) -> Iterator[Markup]:
        scale, xs = self.heat_colors(), self.spec["x"]
        half = (xs[-1] - xs[0]) / (2 * len(xs) - 2) if len(xs) > 1 else 0.5
        paths: dict[str, list[str]] = defaultdict(list)
        for name, row in zip(self.spec["y"], self.spec["z"], strict=True):
            y = self.y.categories[name]
            colors = (min(scale, key=lambda step: abs(step[0] - z))[1] for z in row)
            for color, run in groupby(zip(xs, colors, strict=True), lambda cell: cell[1]):
                times = [x for x, _ in run]
                box = Box(times[0] - half, times[-1] + half, y - 0.5, y + 0.5)
                paths[color].append(self._outline(box))
        for color, outlines in paths.items():
            yield element("path", d="".join(outlines), fill=color)


def arrange(all_series: Sequence[Series], layout: Mapping[str, Any]) -> None:
    """Work out each series' boxes. Bars and lines may be stacked, and bars may be side by side."""
    stacks: dict[object, float] = defaultdict(float)
    mode = layout.get("barmode", "group")
    bar_counts = Counter(series.x for series in all_series if series.kind == "bar")
    bars_before: Counter[Axis] = Counter()
    for series in all_series:
        if series.kind == "bar":
            place = (bars_before[series.x], bar_counts[series.x]) if mode == "group" else (0, 1)
            bars_before[series.x] += 1
            width = series.spec.get("width", 1 - layout.get("bargap", 0.2))
            series.boxes += _bar_boxes(series, width, place, stacks if mode == "stack" else None)
        elif series.kind == "heatmap":
            series.boxes += [Box(x, x, 0, 0) for x in series.spec["x"]]
        else:
            series.boxes += _points(series, stacks)


def _points(series: Series, stacks: dict[object, float]) -> Iterator[Box | None]:
    for across, up, text in zip(*map(series.values, ("x", "y", "text")), strict=False):
        x, y = series.x.position(across), series.y.position(up)
        if x is None or y is None:
            yield None
            continue
        if group := series.spec.get("stackgroup"):
            y = stacks[group, x] = stacks[group, x] + y
        yield Box(x, x, y, y, text or "")


def _bar_boxes(
    series: Series, width: float, place: tuple[int, int], stacks: dict[object, float] | None
) -> Iterator[Box]:
    """Yield a series' bars. `place` is its index among the bars of a group, and their number."""
    is_horizontal = series.spec.get("orientation") == "h"
    axis, names = (series.y, ("y", "x")) if is_horizontal else (series.x, ("x", "y"))
    offset = series.spec.get("offset", -width / 2) + width * place[0] / place[1]
    for at, length, base, text in zip(*map(series.values, (*names, "base", "text")), strict=False):
        if (position := axis.position(at)) is None or length is None:
            continue
        start = base or 0.0
        if stacks is not None:
            start = stacks[axis, position]
            stacks[axis, position] += length
        across = (position + offset, position + offset + width / place[1])
        along = (start, start + length)
        yield Box(*along, *across, text or "") if is_horizontal else Box(*across, *along)

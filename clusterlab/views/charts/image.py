"""Draws a chart as an SVG image, for front ends that don't have Plotly's renderer.

Plotly's own export needs a browser, and its script is about 5 MB. This module draws the parts of
Plotly that our charts use. The image has a white background, so it is readable in every theme.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from html import unescape
from typing import Any

from clusterlab.core.display.markup import Markup, join_html
from clusterlab.views.charts.image_axes import Axis
from clusterlab.views.charts.image_series import CHAR_PX, DASHES, Box, Series, arrange
from clusterlab.views.svg import BACKGROUND, FAINT, FONT, INK, element, stroke, text_at

WIDTH = 760
LINE_PX = 16
KINDS = {"scatter", "bar", "heatmap"}


def chart_svg(figure: Mapping[str, Any], summary: str) -> Markup | None:
    """Return the image of a figure's JSON, or None if the figure has parts that we can't draw."""
    for series in figure["data"]:
        # Plotly encodes a NumPy array as a dict.
        if series["type"] not in KINDS or not all(isinstance(series.get(k), list) for k in "xy"):
            return None
    try:
        return _Image(figure).svg(summary)
    except ArithmeticError, AttributeError, LookupError, TypeError, ValueError:
        return None  # a program may have added anything that Plotly accepts


def _lines(text: str) -> list[str]:
    """Convert Plotly's markup to lines of plain text."""
    return [unescape(re.sub(r"<[^>]*>", "", line)) for line in text.split("<br>")]


def _title(spec: Mapping[str, Any]) -> str:
    return " ".join(_lines(spec.get("title", {}).get("text", "")))


def _text_width(text: str) -> float:
    return 1.1 * CHAR_PX * len(text)


class _Image:
    def __init__(self, figure: Mapping[str, Any]) -> None:
        self.layout = layout = figure["layout"]
        values: dict[str, list[Any]] = {"x": [], "y": []}
        for spec in figure["data"]:
            for name in "xy":
                values.setdefault(spec.get(f"{name}axis", name), []).extend(spec.get(name, ()))
        self.axes = {
            name: Axis(name[0], layout.get(f"{name[0]}axis{name[1:]}", {}), plotted)
            for name, plotted in values.items()
        }
        self.series = [
            Series(spec, number, *(self.axes[spec.get(f"{name}axis", name)] for name in "xy"))
            for number, spec in enumerate(figure["data"])
        ]
        arrange(self.series, layout)
        self._fit_ranges()
        margin = layout["margin"]
        names = (_lines(name)[0] for name in self.axes["y"].categories)
        self.left = min(WIDTH / 2, max([margin["l"], *(_text_width(name) + 20 for name in names)]))
        self.right = WIDTH - max([margin["r"], *map(self._label_room, self.series)])
        self.top = margin["t"]
        self.bottom = max(self.top, layout["height"] - margin["b"])
        for axis in self.axes.values():
            is_x = axis.direction == "x"
            axis.place(*((self.left, self.right) if is_x else (self.bottom, self.top)))

    @staticmethod
    def _label_room(series: Series) -> float:
        """The margin that the labels to the right of a series' points or bars need."""
        is_beside = "text" in series.mode or series.spec.get("textposition") == "outside"
        widths = (_text_width(box.text) + 8 for box in series.boxes if box and is_beside)
        return min(WIDTH / 3, max(widths, default=0))

    def _fit_ranges(self) -> None:
        positions: dict[Axis, list[float]] = defaultdict(list)
        for series in self.series:
            for box in filter(None, series.boxes):
                positions[series.x] += box[:2]
                positions[self.axes.get(series.y.spec.get("matches", ""), series.y)] += box[2:4]
        has_markers = any("markers" in series.mode for series in self.series)
        for axis in self.axes.values():
            shared = self.axes.get(axis.spec.get("matches", ""), axis)
            axis.fit(positions[shared], has_markers=has_markers)

    def svg(self, summary: str) -> Markup:
        legend, height = self._legend()
        parts = [
            element("rect", width=WIDTH, height=height, rx=8, fill=BACKGROUND),
            text_at(10, 30, _title(self.layout), 17, INK),
            *self._subtitle(),
            *(part for name in self.axes for part in self._axis(name)),
            self._clipped(
                *self._shapes(is_below=True), *self._plots(), *self._shapes(is_below=False)
            ),
            *(label for series in self.series for label in series.labels()),
            *(part for note in self.layout.get("annotations", ()) for part in self._note(note)),
            *legend,
        ]
        return element(
            "svg",
            join_html(parts),
            xmlns="http://www.w3.org/2000/svg",
            width=WIDTH,
            height=height,
            viewBox=f"0 0 {WIDTH} {height}",
            style="max-width: 100%; height: auto",
            font_family=FONT,
            role="img",
            aria_label=summary,
        )

    def _subtitle(self) -> Iterator[Markup]:
        text = self.layout["title"].get("subtitle", {}).get("text", "")
        for number, line in enumerate(_lines(text)):
            yield text_at(10, 50 + LINE_PX * number, line, 12, INK)

    def _clipped(self, *parts: Markup) -> Markup:
        """Cut off whatever is outside the plot area. A nested image needs no ID to do that."""
        box = (self.left, self.top - 4, self.right - self.left, self.bottom - self.top + 8)
        area = dict(zip(("x", "y", "width", "height"), map(round, box), strict=True))
        return element("svg", join_html(parts), **area, viewBox=" ".join(map(str, area.values())))

    def _plots(self) -> Iterator[Markup]:
        previous: dict[Axis, Series] = {}
        for series in self.series:
            yield from series.draw(previous.get(series.y))
            previous[series.y] = series

    def _axis(self, name: str) -> Iterator[Markup]:
        axis = self.axes[name]
        if axis.spec.get("visible") is False:
            return
        is_x, middle = axis.direction == "x", (axis.start_px + axis.end_px) / 2
        other = self.axes.get(axis.spec.get("anchor", ""), self.axes["y" if is_x else "x"])
        for pixel, label in axis.ticks():
            if axis.spec.get("showgrid", not axis.categories):
                across = f"M{pixel:.0f} {self.top}V{self.bottom}"
                up = f"M{other.start_px:.0f} {pixel:.0f}H{other.end_px:.0f}"
                yield stroke(across if is_x else up, FAINT)
            if is_x:
                yield text_at(pixel, self.bottom + 18, _lines(label)[0], 12, INK, "middle")
            elif axis.spec.get("showticklabels", True):
                yield text_at(other.start_px - 8, pixel + 4, _lines(label)[0], 12, INK, "end")
        title = _title(axis.spec)
        if is_x:
            room = (axis.end_px - axis.start_px + 24) / max(1, _text_width(title))
            yield text_at(
                middle, self.bottom + 40, title, max(9, min(13, 12 * room)), INK, "middle"
            )
        elif title:
            turned = f"translate(18 {middle:.0f}) rotate(-90)"
            yield element("g", text_at(0, 0, title, 13, INK, "middle"), transform=turned)

    def _pixel(self, item: Mapping[str, Any], key: str, *, is_position: bool = False) -> float:
        """Convert a coordinate of a shape or an annotation, such as "x0", to a pixel."""
        name, _, is_share = item.get(f"{key[0]}ref", key[0]).partition(" ")
        if name == "paper":
            start, end = (self.left, self.right) if key[0] == "x" else (self.bottom, self.top)
        elif is_share:
            start, end = self.axes[name].start_px, self.axes[name].end_px
        else:
            axis = self.axes[name]
            return axis.pixel(item[key] if is_position else axis.position(item[key]) or 0.0)
        return float(start + item[key] * (end - start))

    def _shapes(self, *, is_below: bool) -> Iterator[Markup]:
        for shape in self.layout.get("shapes", ()):
            if (shape.get("layer") == "below") == is_below:
                x0, x1, y0, y1 = (round(self._pixel(shape, key), 1) for key in Box._fields[:4])
                is_line, line = shape["type"] == "line", shape.get("line", {})
                yield element(
                    "path",
                    d=f"M{x0} {y0}L{x1} {y1}" if is_line else f"M{x0} {y0}H{x1}V{y1}H{x0}z",
                    fill=shape.get("fillcolor", "none"),
                    stroke=line.get("color"),
                    stroke_width=line.get("width"),
                    stroke_dasharray=DASHES.get(line.get("dash")),
                )

    def _note(self, note: Mapping[str, Any]) -> Iterator[Markup]:
        x, y = (self._pixel(note, key, is_position=True) for key in "xy")
        if not self.left - 1 <= x <= self.right + 1:
            return
        lines, size = _lines(note["text"]), note.get("font", {}).get("size", 12)
        anchor = {"left": "start", "right": "end"}.get(note.get("xanchor", ""), "middle")
        above = len(lines) if note.get("yanchor") == "bottom" else len(lines) / 2
        x, y = x + note.get("xshift", 0), y - note.get("yshift", 0) - above * LINE_PX - 4
        for number, line in enumerate(lines, 1):
            yield text_at(x, y + number * LINE_PX, line, size, INK, anchor)

    def _legend(self) -> tuple[list[Markup], int]:
        """Return the legends, and the height of the image with them."""
        entries: dict[str, list[tuple[str, Series | str]]] = defaultdict(list)
        is_wanted = self.layout.get("showlegend", len(self.series) > 1)
        for series in self.series:
            if series.kind == "heatmap":
                title = _title(series.spec.get("colorbar", {}))
                steps = {f"{value:.0f}": color for value, color in series.heat_colors()}
                entries["legend"] += [(f"{title}:", "none"), *steps.items()]
            elif series.spec.get("name") and series.spec.get("showlegend", is_wanted):
                name = _lines(series.spec["name"])[0]
                entries[series.spec.get("legend", "legend")].append((name, series))
        entries["legend"] += [
            (shape["name"], shape["line"]["color"])
            for shape in self.layout.get("shapes", ())
            if shape.get("showlegend")
        ]
        parts, height = [], self.bottom + (52 if self.bottom > self.top else 0)
        for key, listed in entries.items():
            # A legend is either a column above its panel, or a row below the whole chart.
            is_column = self.layout.get(key, {}).get("orientation") != "h"
            x, y = 10.0, self.bottom + 64
            if is_column:
                x = self.left + self.layout.get(key, {}).get("x", 0) * (self.right - self.left)
                y = self.top - LINE_PX * len(listed)
            for name, symbol in listed:
                width = _text_width(name) + 42
                if not is_column and x + width > WIDTH:
                    x, y = 10.0, y + LINE_PX + 4
                if isinstance(symbol, str):
                    parts.append(stroke(f"M{x + 10:.0f} {y:.0f}h12", symbol, 12))
                else:
                    parts.append(symbol.sample(x, y))
                parts.append(text_at(x + 28, y + 4, name, 12, INK))
                height = max(height, y + LINE_PX)
                x, y = (x, y + LINE_PX) if is_column else (x + width, y)
        return parts, round(height)

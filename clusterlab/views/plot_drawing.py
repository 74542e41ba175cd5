"""Draws a `Plot` as SVG.

Explorable figures don't use Plotly, because the figures are redrawn on every slider movement and
need a static version that displays without scripts. Text and axes use `currentColor`, so they
follow the theme.
"""

from collections.abc import Callable, Iterator
from typing import TypeAlias

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.plot import Plot
from clusterlab.views.svg import element, stroke, text_at, ticks

WIDTH, HEIGHT = 520, 230
LEFT, RIGHT, TOP, BOTTOM = 52, 18, 26, 40
INK = "currentColor"
# Okabe and Ito's colors (2008). Series also differ in dash pattern or marker shape.
COLORS = ("#0072B2", "#E69F00", "#009E73", "#CC79A7")
DASHES = (None, "7 4", "2 3", "9 3 2 3")
MARKERS = (
    "m-1.2 0a1.2 1.2 0 1 0 2.4 0a1.2 1.2 0 1 0 -2.4 0",  # dot
    "m-3.5 -3.5l7 7m0 -7l-7 7",  # cross
    "m-3 -3h6v6h-6z",  # square
    "m0 -4l4 7h-8z",  # triangle
)
# A single dot is easy to miss, especially on a line, so it is drawn as a ring.
RING = "m-4 0a4 4 0 1 0 8 0a4 4 0 1 0 -8 0"

Scale: TypeAlias = Callable[[float], float]


def plot_html(plot: Plot) -> Markup:
    """Return the plot and its legend as HTML. The caption isn't included."""
    points = plot.points or [(0.0, 0.0)]
    xs, ys = [x for x, _ in points], [y for _, y in points]
    x_ticks, x = _axis(min(xs), max(xs), LEFT, WIDTH - RIGHT)
    y_ticks, y = _axis(min(0.0, *ys), max(plot.y_max, *ys), HEIGHT - BOTTOM, TOP)
    parts = [
        text_at(4, 13, str(plot.y_label), 12, INK),
        text_at((LEFT + WIDTH - RIGHT) / 2, HEIGHT - 5, str(plot.x_label), 12, INK, "middle"),
    ]
    for tick in y_ticks:
        parts.append(stroke(f"M{LEFT} {y(tick):.1f}H{WIDTH - RIGHT}", INK, stroke_opacity=0.2))
        parts.append(text_at(LEFT - 8, y(tick) + 4, f"{tick:,g}", 12, INK, "end"))
    baseline = HEIGHT - BOTTOM + 17
    parts += [text_at(x(tick), baseline, f"{tick:,g}", 12, INK, "middle") for tick in x_ticks]
    legend = []
    for name, path, sample in _series(plot, x, y):
        parts.append(path)
        icon = element("svg", sample, width=24, height=10, aria_hidden="true")
        legend.append(
            html(t'<span style="margin-right: 1.2em; white-space: nowrap">{icon} {name}</span>')
        )
    svg = element(
        "svg",
        join_html(parts),
        viewBox=f"0 0 {WIDTH} {HEIGHT}",
        width="100%",
        style=f"display: block; max-width: {WIDTH}px",
        role="img",
        aria_label=f"Plot of {plot.y_label or 'y'} against {plot.x_label or 'x'}",
    )
    return svg + (html(t"<div>{join_html(legend, ' ')}</div>") if len(legend) > 1 else Markup())


def _axis(low: float, high: float, start_px: float, end_px: float) -> tuple[list[float], Scale]:
    """Return an axis's ticks, and a function that converts values to pixels."""
    if high <= low:
        high = low + max(1.0, abs(low))
    return ticks(
        low, high, 6
    ), lambda at: start_px + (at - low) / (high - low) * (end_px - start_px)


def _series(plot: Plot, x: Scale, y: Scale) -> Iterator[tuple[str, Markup, Markup]]:
    """Yield each series' name, its SVG path and a sample for the legend."""
    for index, (name, points) in enumerate(plot.dots.items()):
        color = COLORS[index]
        marker = RING if index == 0 and len(list(points)) == 1 else MARKERS[index]
        path = "".join(f"M{x(a):.1f} {y(b):.1f}{marker}" for a, b in points)
        yield name, stroke(path, color, 1.8), stroke(f"M12 5{marker}", color, 1.8)
    for index, (name, points) in enumerate(plot.lines.items(), len(plot.dots)):
        color, dash = COLORS[index], DASHES[index - len(plot.dots)]
        pixels = [f"{x(a):.1f} {y(b):.1f}" for a, b in points]
        # Repeating the first point makes a line with only one point visible.
        path = "M" + "L".join([pixels[0], *pixels]) if pixels else ""
        line = stroke(path, color, 2, dash, stroke_linejoin="round", stroke_linecap="round")
        yield name, line, stroke("M0 5H24", color, 2, dash)

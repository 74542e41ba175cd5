"""Helpers for generating SVG: elements, text, axis ticks, colors and fonts."""

import math

from clusterlab.core.display.markup import Markup, join_html, xml

INK, MUTED, PALE, FAINT, BACKGROUND = "#1f2429", "#66707a", "#9aa2ab", "#d9dde2", "#ffffff"
BAD, UNCERTAIN = "#d55e00", "#e69f00"
FONT = "system-ui, -apple-system, 'Segoe UI', Roboto, 'Helvetica Neue', Arial, sans-serif"


def element(name: str, inside: str = "", /, **attributes: object) -> Markup:
    """Return an SVG element. `inside` is escaped unless it is `Markup`.

    Attributes that are None are omitted, and `stroke_width` becomes `stroke-width`.
    """
    present = {k.rstrip("_").replace("_", "-"): v for k, v in attributes.items() if v is not None}
    quoted = join_html(xml(t' {key}="{_number(value)}"') for key, value in present.items())
    return xml(t"<{name}{quoted}>{inside}</{name}>" if inside else t"<{name}{quoted}/>")


def stroke(d: str, color: str, width: float = 1, dash: str | None = None, **more: object) -> Markup:
    """Return an unfilled SVG path."""
    style = {"fill": "none", "stroke": color, "stroke_width": width, "stroke_dasharray": dash}
    return element("path", d=d, **style, **more)


def _number(value: object) -> str:
    return f"{round(value, 2):g}" if isinstance(value, float) else str(value)


def text_at(
    x: float, y: float, text: str, size: float, color: str, anchor: str = "start", weight: int = 400
) -> Markup:
    """Return an SVG text element with its baseline at `y`."""
    return element(
        "text",
        text,
        x=float(x),
        y=float(y),
        font_size=size,
        fill=color,
        text_anchor=anchor,
        font_weight=weight,
    )


def ticks(low: float, high: float, count: int) -> list[float]:
    """Return round values for an axis from `low` to `high`, with at most `count` intervals.

    >>> ticks(0, 500, 6)
    [0.0, 100.0, 200.0, 300.0, 400.0, 500.0]
    """
    smallest = (high - low) / count
    exponent = math.floor(math.log10(smallest))
    step = next(m * 10.0**exponent for m in (1, 2, 5, 10, 20) if m * 10.0**exponent >= smallest)
    multiples = range(math.ceil(low / step), math.floor(high / step) + 1)
    return [round(multiple * step, -exponent) for multiple in multiples]

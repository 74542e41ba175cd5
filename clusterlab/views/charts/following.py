"""A chart that updates in place while its run is in progress.

JupyterLab's Plotly renderer ignores updates to a chart that it has already drawn. The bars are
therefore drawn as HTML during the run, and the real chart replaces them at the end.
"""

import time
from collections.abc import Callable, Iterator
from html import unescape
from typing import Any

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.trace import Trace
from clusterlab.views.charts.parts import Chart, escape_text

REDRAW_INTERVAL_S = 0.25
"""The minimum interval between redraws, in seconds, so that the browser can keep up."""
ROW = "position: relative; height: 2.4em; margin: 0 0 0.4em 4em"
NAME = "position: absolute; right: 100%; padding: 0.6em"
BAR = (
    "position: absolute; height: 100%; overflow: hidden; box-sizing: border-box; line-height: 2.4; "
    "border: 1px solid white; color: white; text-shadow: 0 0 3px black; text-align: center"
)


def following(draw: Callable[[Trace], Chart]) -> Callable[[Trace], None]:
    """Return a callback that redraws a chart as its trace grows.

    Pass the trace to the callback after each update. A run is in progress as long as its trace's
    `meta` contains `now_ms`. During that time, updates that arrive in quick succession are skipped.
    Outside a notebook, the callback does nothing.

    Example:
        `run_experiment("killed-process", watch=charts.following(charts.tasks))`

    Args:
        draw: A function that makes a chart of horizontal bars, such as `tasks`.
    """
    shown: list[Any] = []
    last_s = [0.0]

    def show(trace: Trace) -> None:
        from IPython import display, get_ipython  # noqa: PLC0415 - only notebooks need it

        is_running = "now_ms" in trace.meta
        is_soon = is_running and time.monotonic() < last_s[0] + REDRAW_INTERVAL_S
        if get_ipython() is None or is_soon:
            return
        chart = draw(trace)
        bars = {"text/html": join_html(_bars(chart)), "text/plain": chart.summary}
        bundle = bars if is_running else chart._repr_mimebundle_()
        publish: Callable[..., Any] = display.display
        if shown:
            shown[0].update(bundle, raw=True)
        else:
            shown.append(publish(bundle, raw=True, display_id=True))
        last_s[0] = time.monotonic()

    return show


def _bars(chart: Chart) -> Iterator[Markup]:
    """Yield HTML for a chart's horizontal bars, at the same height as the final chart."""
    height = chart.layout.height
    yield html(t'<div role="img" aria-label="{chart.summary}" style="min-height: {height}px">')
    yield html(t"<p>{chart.summary}</p>")
    since, until = chart.layout.xaxis.range or (0, 1)
    share = 100 / (until - since or 1)
    for name in reversed(chart.layout.yaxis.categoryarray or ()):
        yield html(t'<div style="{ROW}"><span style="{NAME}">{name}</span>')
        for bars in chart.data:
            for row, start, length, text in zip(bars.y, bars.base, bars.x, bars.text, strict=True):
                if row == escape_text(name):
                    position = f"left: {share * (start - since):.2f}%; width: {share * length:.2f}%"
                    color = f"background: {bars.marker.color}"
                    label = unescape(text)  # it was escaped for Plotly
                    yield html(t'<span style="{BAR}; {position}; {color}">{label}</span>')
        yield html(t"</div>")
    yield html(t"</div>")

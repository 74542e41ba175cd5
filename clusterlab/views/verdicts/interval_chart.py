"""The timeline that explains a history checker's verdict, as SVG or plain text."""

import os
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from clusterlab.core.display.markup import Markup
from clusterlab.core.errors import TraceError
from clusterlab.core.files.text import save_text
from clusterlab.histories.verdict import Verdict
from clusterlab.views.verdicts.interval_drawing import IntervalDrawing
from clusterlab.views.verdicts.intervals import Bar, IntervalLayout, chart_of

TEXT_WIDTH = 72


class VerdictChart:
    """Saves and displays a chart that can be drawn as SVG and as plain text."""

    svg: Callable[..., str]
    text: Callable[..., str]

    def save_svg(self, path: str | os.PathLike[str]) -> Path:
        """Save the chart as an SVG file, and return its path.

        Raises:
            TraceError: The file can't be written.
        """
        return save_text("the chart", Path(path), [self.svg()], TraceError)

    def __repr__(self) -> str:
        return self.text()

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        svg = self.svg()
        # Inline HTML can follow the page's theme, but an image can't.
        return {"text/html": svg, "image/svg+xml": svg, "text/plain": self.text()}


class IntervalChart(VerdictChart):
    """A timeline of the operations that explain a verdict. Create one with `show(verdict)`."""

    def __init__(self, verdict: Verdict) -> None:
        self._verdict = verdict
        self._chart = chart_of(verdict)

    def svg(self) -> Markup:
        """Return the chart as SVG.

        If the verdict has no history, only the verdict's message is shown.
        """
        return IntervalDrawing(self._chart or IntervalLayout(self._verdict, [])).svg()

    def text(self) -> str:
        """Return the chart as plain text for terminals."""
        lines = [] if self._chart is None else list(_lines_of(self._chart))
        return "\n".join([str(self._verdict), *lines])


def _lines_of(chart: IntervalLayout) -> Iterator[str]:
    """Yield the lines of the text chart.

    `[==3==]` marks the third operation in the order, `[XXXX]` marks an operation that can't be
    ordered, and `[~~~>` marks an operation whose outcome is unknown.
    """
    span_ms = chart.last_ms - chart.first_ms

    def column(at_ms: float) -> int:
        return round((at_ms - chart.first_ms) / span_ms * (TEXT_WIDTH - 1))

    name_width = max(len(name) for name in chart.rows)
    for strip in chart.faults:
        end = "" if strip.end_ms is None else f" to {strip.end_ms:,.0f}"
        yield f"{'':{name_width}}  fault: {strip.label}, {strip.start_ms:,.0f}{end} ms"
    for name, count in chart.rows.items():
        for lane in range(count):
            line = [" "] * (TEXT_WIDTH + 1)
            for bar in chart.bars:
                if (bar.operation.client, bar.lane) == (name, lane):
                    start = column(bar.operation.invoked_ms)
                    stop = max(start + 2, column(bar.end_ms(chart.last_ms)))
                    line[start : stop + 1] = _bar_text(bar, stop - start - 1)
            yield f"{name if lane == 0 else '':{name_width}}  {''.join(line).rstrip()}"
    yield f"{'':{name_width}}  {chart.first_ms:,.0f} to {chart.last_ms:,.0f}{chart.unit}"


def _bar_text(bar: Bar, inside: int) -> str:
    fill = {"failing": "X", "placed": "=", "evidence": "=", "failed": "."}.get(bar.style, "-")
    number = "" if bar.number is None else str(bar.number)
    body = number.center(inside, fill) if bar.known else number.center(inside, "~")
    return (
        f"[{body[:inside] if len(number) <= inside else fill * inside}{']' if bar.known else '>'}"
    )

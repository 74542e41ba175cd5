"""The widgets that show the result of `check_assumptions`."""

import ipywidgets as widgets

from clusterlab.core.display.markup import html
from clusterlab.fuzz.assumptions import HEADINGS, Answer, AssumptionsReport, FailingRun
from clusterlab.views import show
from clusterlab.views.fallback import StaticFallback
from clusterlab.views.panel import preformatted
from clusterlab.views.replay_slot import ReplaySlot

COLUMNS = "repeat(4, auto)"


class AssumptionsPanel:
    """A table, below which a click opens a counterexample."""

    def __init__(self, report: AssumptionsReport) -> None:
        self._report = report
        self._caption = widgets.HTML()
        cells = [_text(heading, "b") for heading in HEADINGS] if report.rows else []
        for row in report.rows:
            cells += [_text(row.assumption), _text(row.instead)]
            cells += [
                self._cell(answer, row.caption(kind)) for kind, answer in row.answers().items()
            ]
        layout = {"grid_template_columns": COLUMNS, "grid_gap": "4px 24px", "margin": "8px 0"}
        grid = widgets.GridBox(cells, layout={**layout, "justify_content": "flex-start"})
        parts = [_text(report.headline()), grid, _text(" ".join(report.notes())), self._caption]
        self._slot = ReplaySlot(widgets.VBox(parts))
        self._slot.box.add_class("cl-saved")
        if report.counterexample is not None:
            self._open(report.counterexample, "")

    def display(self) -> None:
        """Show the panel in the running cell, followed by its text for the saved notebook."""
        text = str(self._report)
        StaticFallback(lambda: self._slot.bundle(text), lambda: preformatted(text)).show()

    def _cell(self, answer: Answer, caption: str) -> widgets.Widget:
        if (run := answer.counterexample) is None:
            return _text("\n".join(filter(None, (answer.verdict, answer.explanation))))
        button = widgets.Button(
            description="Yes: show the run", tooltip=answer.explanation, button_style="primary"
        )
        button.on_click(lambda _: self._open(run, caption))
        return button

    def _open(self, run: FailingRun, caption: str) -> None:
        error = self._slot.open(lambda: show(run))
        self._caption.value = html(t"<b>{error or caption}</b>")


def _text(text: str, tag: str = "span") -> widgets.HTML:
    style = "white-space: pre-wrap; line-height: 1.4; margin: 4px 0"
    return widgets.HTML(html(t'<div style="{style}"><{tag}>{text}</{tag}></div>'))

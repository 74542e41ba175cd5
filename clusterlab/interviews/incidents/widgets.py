"""The notebook interface for incidents, with a button for each check and each option."""

from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import ipywidgets as widgets

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.tables import Table
from clusterlab.core.trace import Trace
from clusterlab.interviews.incidents import dashboards
from clusterlab.interviews.incidents.play import (
    CHECK_MS,
    PROMPTS,
    SOURCE,
    USERS,
    IncidentAttempt,
    unfinished,
)
from clusterlab.views import charts, show
from clusterlab.views.cluster_view import KeyGuard
from clusterlab.views.panel import SavedPanel

STYLE = Path(__file__).parents[1] / "studio.css"


class IncidentPanel:
    """The widgets for one incident. Display `box` in a notebook."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.alarm, self.cost, self.message = (widgets.HTML(layout=_wide()) for _ in range(3))
        self.checks = widgets.Box(layout=widgets.Layout(flex_flow="row wrap"))
        self.output, self.choices = widgets.VBox(), widgets.VBox()
        style = widgets.HTML(html(t"<style>{Markup(STYLE.read_text(encoding='utf-8'))}</style>"))
        parts = [self.alarm, self.checks, self.output, self.message, self.choices, self.cost]
        self.box = SavedPanel([*parts, style, KeyGuard()], f"The incident {name}.")
        self.box.add_class("clusterlab-studio")
        self._begin(unfinished().get(name, []))

    def _begin(self, steps: Sequence[str] = ()) -> None:
        self.play = IncidentAttempt(self.name, steps)
        incident = self.play.incident
        self.alarm.value = html(
            t"<p><b>{incident.alert}</b></p><p>{incident.system}</p>"
            t"<p>You're on call. Use the buttons below to check the dashboards and each machine's "
            t"log. Each check takes {CHECK_MS / 1000:g} s of simulated time, during which the "
            t"incident continues.</p>"
        )
        check_buttons = [_button(at, partial(self._inspect, at)) for at in self.play.checks]
        self.checks.children = [*check_buttons, _button("Start over", self._begin)]
        self.output.children = ()
        self.message.value = ""
        self._ask()

    def _ask(self) -> None:
        """Create new buttons for this turn, so that a double click chooses only once."""
        play, turn = self.play, self.play.tries.total()
        self.cost.value = Markup() if play.stage == "over" else html(t"{play.cost()}")
        if play.stage == "over":
            self.choices.children = [widgets.HTML(_debrief_html(play), layout=_wide())]
            return
        options = [
            _button(option, partial(self._choose, number, turn))
            for number, option in enumerate(play.options)
        ]
        prompt = widgets.HTML(html(t"<b>{PROMPTS[play.stage]}</b>"), layout=_wide())
        self.choices.children = [prompt, *options]

    def _choose(self, number: int, turn: int) -> None:
        if turn != self.play.tries.total():
            return
        self.message.value = "Running the simulation..."
        result = self.play.choose(number)
        self.output.children = [] if result.users is None else self._users(result.users)
        self.message.value = html(t"<p>{result.text}</p>")
        self._ask()
        if self.play.stage != "over":
            self.choices.children[1].focus()

    def _inspect(self, at: str) -> None:
        if self.play.stage == "over":
            return
        result = self.play.inspect(at)
        if isinstance(result, Table):
            self.output.children = [_html(result)]
        elif isinstance(result, list):
            self.output.children = [_text(dashboards.log(result))]
        elif at == USERS:
            self.output.children = [*self._users(result), _text(self.play.complaints())]
        else:
            self.output.children = [show(result), _html(dashboards.messages(result))]
        self.cost.value = html(t"{self.play.cost()}")

    def _users(self, trace: Trace) -> list[widgets.Widget]:
        chart = charts.goodput(trace, self.play.incident.within_ms, every_ms=1_000)
        return [_in_output_widget(chart), _text(dashboards.errors(trace))]


def _debrief_html(play: IncidentAttempt) -> Markup:
    lines = join_html(html(t"<li>{line}</li>") for line in play.verdict())
    markup = html(t"<ul>{lines}</ul>")
    for heading, text in play.debrief():
        body = text
        if heading == SOURCE:
            body = html(t"<a href='{text}' style='text-decoration: underline'>{text}</a>")
        markup += html(t"<p><b>{heading}</b><br>{body}</p>")
    return markup


def _button(text: str, act: Callable[[], None]) -> widgets.Button:
    button = widgets.Button(description=text, layout=_wide())
    button.on_click(lambda _: act())
    return button


def _html(table: Table) -> widgets.HTML:
    return widgets.HTML(table.as_html(), layout=_wide())


def _text(text: str) -> widgets.HTML:
    return widgets.HTML(html(t"<pre style='white-space: pre-wrap'>{text}</pre>"), layout=_wide())


def _in_output_widget(displayable: Any) -> widgets.Output:
    """Wrap an object that only JupyterLab can render in an output widget."""
    data = {"output_type": "display_data", "data": displayable._repr_mimebundle_(), "metadata": {}}
    return widgets.Output(outputs=(data,))


def _wide() -> widgets.Layout:
    return widgets.Layout(width="auto", align_self="flex-start")

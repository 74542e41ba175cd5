"""The mock interview as notebook widgets.

The widgets for every step are created up front and then shown or hidden, so clicks respond
immediately and keyboard focus is never lost.
"""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import ipywidgets as widgets
import traitlets

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.tables import Table
from clusterlab.core.display.words import format_clock, pluralize
from clusterlab.experiments import known, run_experiment
from clusterlab.interviews.challenges.challenge import offer_html
from clusterlab.interviews.crash_tests import CRASH_TESTS, CrashTest, crash
from clusterlab.interviews.mock import Interview, ScoredAnswer, due_count
from clusterlab.interviews.questions import LEVELS, questions, topics
from clusterlab.views import show
from clusterlab.views.cluster_view import ResponsiveWidget
from clusterlab.views.page import script, style
from clusterlab.views.panel import SavedPanel
from clusterlab.workspace.progress import save_pending

HERE = Path(__file__).parent
POINTS_MAX = max(len(question.points) for question in questions().values())
EVENTS_MAX = 30_000
"""The largest trace that is drawn. A longer one would freeze the browser for seconds."""


class Stopwatch(ResponsiveWidget):
    """A widget that shows the time spent on this question and the time remaining."""

    _esm = script("stopwatch")
    _css = (HERE / "studio.css").read_text(encoding="utf-8") + style("editors", "run_timeline")
    turn = traitlets.Int(0).tag(sync=True)
    began_ms = traitlets.Float(0.0).tag(sync=True)
    """When the question appeared, according to the browser's clock."""
    left_s = traitlets.Float(0.0).tag(sync=True)


class Studio:
    """The mock interview's user interface. Display `box` in a notebook."""

    def __init__(self) -> None:
        self.interview: Interview | None = None
        self._choices()
        self._question()
        self._rubric()
        self._crash_controls()
        self.result = widgets.HTML(layout=wide())
        self.restart_button = self._button("Another interview", self._restart, "result")
        buttons = widgets.HBox([self.next, self.see, self.end])
        self.steps = {
            "begin": widgets.VBox([self.first, self.length, self.level, *self.abouts, self.start]),
            "ask": widgets.VBox([self.clock, self.notes, widgets.HBox([self.done, self.end])]),
            "points": widgets.VBox(
                [self.written, self.covered, self.mistake, self.crash_test, buttons, self.output]
            ),
            "result": widgets.VBox([self.result, self.restart_button]),
        }
        self.box = SavedPanel([self.asked, *self.steps.values()], "A mock interview.")
        self.box.add_class("clusterlab-studio")
        self._begin()

    def _choices(self) -> None:
        self.first = widgets.HTML(layout=wide())
        self.length = widgets.Dropdown(
            options=[(f"{minutes} minutes", minutes) for minutes in (5, 10, 20, 30, 45)],
            value=20,
            description="Length",
        )
        self.level = widgets.Dropdown(options=LEVELS, value="mid-level", description="Level")
        self.topics = {
            name: widgets.Checkbox(description=title, indent=False, layout=wide())
            for name, title in topics().items()
        }
        rows = widgets.Layout(flex_flow="row wrap", grid_gap="0 1.5em")
        about = widgets.HTML("Topics (leave them all unchecked to cover everything)")
        self.abouts = about, widgets.Box([*self.topics.values()], layout=rows)
        self.start = self._button("Start", self._start, "begin", style="primary")

    def _question(self) -> None:
        self.asked = widgets.HTML(layout=wide())
        self.clock = Stopwatch()
        self.notes = widgets.Textarea(
            placeholder="Answer aloud, or type here to compare your answer with the model answer.",
            layout=widgets.Layout(width="auto", height="6em"),
        )
        self.done = self._button("Done", self._show_rubric, "ask", style="primary")
        self.end = self._button("End the interview", self._end, "ask", "points")

    def _rubric(self) -> None:
        self.points = [widgets.Checkbox(indent=False, layout=wide()) for _ in range(POINTS_MAX)]
        self.written = widgets.HTML(layout=wide())
        self.took = widgets.HTML()
        self.terms = widgets.HTML(layout=wide())
        self.covered = widgets.VBox([self.took, *self.points, self.terms])
        self.mistake = widgets.HTML(layout=wide())
        self.next = self._button("Continue", self._next, "points", style="primary")
        self.see = self._button("Show me", self._show_experiment, "points")
        self.output = widgets.VBox()

    def _crash_controls(self) -> None:
        self.crash_model = widgets.HTML(layout=wide())
        self.crash_count = widgets.BoundedIntText(1, min=1, style={"description_width": "initial"})
        self.crash_button = self._button("Crash it", self._crash, "points")
        self.crash_result = widgets.HTML(layout=wide())
        controls = widgets.HBox([self.crash_count, self.crash_button])
        self.crash_test = widgets.VBox([self.crash_model, controls, self.crash_result])

    def _button(
        self, text: str, act: Callable[[], None], *steps: str, style: str = ""
    ) -> widgets.Button:
        """Create a button that only works during these steps, so a double click acts once."""

        def pressed(_: widgets.Button) -> None:
            if self.step in steps:
                act()

        compact = widgets.Layout(width="auto", align_self="flex-start")
        button = widgets.Button(description=text, button_style=style, layout=compact)
        button.on_click(pressed)
        return button

    # ---- steps of the interview ------------------------------------------------------------------

    def _show_step(self, step: str) -> None:
        self.step = step
        for name, panel in self.steps.items():
            show_if(panel, name == step)

    def _begin(self) -> None:
        due = due_count()
        self.asked.value = ""
        report = f"We'll start with {pluralize(due, 'question')} due for review."
        self.first.value = report if due else ""
        self._show_step("begin")

    def _restart(self) -> None:
        self._begin()
        self.start.focus()

    def _start(self) -> None:
        about = [name for name, checkbox in self.topics.items() if checkbox.value]
        self.interview = Interview(self.length.value, about, self.level.value)
        self._ask()

    def _ask(self) -> None:
        assert self.interview is not None
        turn = self.interview.turn
        if turn is None:
            self._show_results()
            return
        where = f"{turn.number} · {topics()[turn.question.topic]} · {turn.question.level}"
        if turn.follow_up:
            where = f"{where} · follow-up"
        self.asked.value = html(t"{where}<br><b>{turn.text}</b>")
        self.notes.value = ""
        with self.clock.hold_sync():
            self.clock.turn += 1
            self.clock.left_s = self.interview.left_s
        self._show_step("ask")
        self.notes.focus()

    def _show_rubric(self) -> None:
        assert self.interview is not None
        assert self.interview.turn is not None
        self.interview.stop_clock()
        turn = self.interview.turn
        took = format_clock(self.clock.left_s - self.interview.left_s)
        self.took.value = html(t"<b>You took {took}. Check the points you covered:</b>")
        self.written.value = html(t"<p class='written'>{self.notes.value.strip()}</p>")
        show_if(self.written, bool(self.notes.value.strip()))
        fill_checkboxes(self.points, turn.points)
        self.terms.value = html(t"{turn.key_terms}")
        sums = join_html(html(t"<li>{line}</li>") for line in turn.question.calculation_lines)
        details = (
            turn.question.walkthrough.html()
            if turn.question.walkthrough
            else html(t"<ul>{sums}</ul>")
        )
        debrief = html(t"{details}<p><b>Common mistake:</b> {turn.question.mistake}</p>")
        debrief += offer_html(turn.question.name)
        self.mistake.value = debrief if turn.is_last else Markup()
        self._offer_crash_test(CRASH_TESTS.get(turn.question.name) if turn.is_last else None)
        show_if(self.see, bool(turn.question.experiment))
        self.see.disabled = not turn.question.experiment
        self.output.children = ()
        self._show_step("points")
        self.points[0].focus()

    def _offer_crash_test(self, test: CrashTest | None) -> None:
        show_if(self.crash_test, test is not None)
        if test is not None:
            self.crash_model.value = html(t"<p><b>Test the estimate.</b> {test.model}</p>")
            self.crash_count.description = f"Number of {test.unit}"
            self.crash_count.value, self.crash_count.max = 1, test.max_count
            self.crash_result.value = ""

    def _crash(self) -> None:
        assert self.interview is not None
        assert self.interview.turn is not None
        if (name := self.interview.turn.question.name) in CRASH_TESTS:
            self.crash_result.value = _as_html(crash(name, self.crash_count.value))

    def _next(self) -> None:
        self._record()
        self._ask()

    def _record(self) -> None:
        assert self.interview is not None
        assert self.interview.turn is not None
        named = [box.value for box in self.points[: len(self.interview.turn.points)]]
        self.interview.record_answer(named)

    def _end(self) -> None:
        if self.step == "points":
            self._record()
        self._show_results()

    def _show_results(self) -> None:
        assert self.interview is not None
        self.asked.value = html(t"<b>Your results</b>")
        report = [_as_html(self.interview.table())]
        if not self.interview.answers:
            report = [html(t"You didn't answer any questions.")]
        first = self.interview.failed_answers()
        if first:
            report.append(html(t"<p><b>Work on these first</b></p>"))
        report += [_review_item(answer) for answer in first]
        report += [
            html(
                t"<details><summary>Walkthrough: {answer.question.text}</summary>"
                t"{full.html()}</details>"
            )
            for answer in self.interview.answers
            if (full := answer.question.walkthrough)
        ]
        report += [offer_html(answer.question.name) for answer in self.interview.answers]
        report.append(html(t"<p>Due tomorrow: {pluralize(due_count(1), 'question')}.</p>"))
        if warning := save_pending():
            report.append(html(t"<p><b>{warning}</b></p>"))
        self.result.value = join_html(report)
        self._show_step("result")
        self.restart_button.focus()

    def _show_experiment(self) -> None:
        assert self.interview is not None
        assert self.interview.turn is not None
        if self.see.disabled:
            return
        self.next.focus()  # disabling the focused button would lose keyboard focus
        self.see.disabled = True
        _show_run(self.interview.turn.question.experiment, self.output)


def _show_run(name: str, container: widgets.VBox) -> None:
    expected = known()[name].prediction
    heading = html(t"<b>{expected.question}</b>")
    report = widgets.HTML(heading, layout=wide())
    container.children = (report,)
    lines: list[str] = []

    def on_progress(line: str) -> None:
        lines.append(line.strip())
        report.value = html(t"{heading}<br>{line}")

    outcome = run_experiment(name, engine="sim", on_progress=on_progress)
    steps = join_html(html(t"<li>{line}</li>") for line in (*lines, *outcome.findings.splitlines()))
    report.value = html(
        t"{heading}<p>{expected.options[expected.answer]} {expected.because}</p>"
        t"<details><summary>What happened, step by step</summary><ul>{steps}</ul></details>"
    )
    if outcome.figures:
        container.children += (widgets.HTML(_as_html(outcome.table), layout=wide()),)
    if len(outcome.trace) <= EVENTS_MAX:
        container.children += (show(outcome.trace),)


def _review_item(answer: ScoredAnswer) -> Markup:
    question, left_out = (
        answer.question,
        join_html(html(t"<li>{point}</li>") for point in answer.missed_points),
    )
    command = (
        html(t", <code>clusterlab run {question.experiment}</code>")
        if question.experiment
        else Markup()
    )
    return html(
        t"<p>{question.text}<br>Lab {question.lab}{command}</p>"
        t"<details><summary>Points you missed</summary><ul>{left_out}</ul></details>"
    )


def _as_html(table: Table) -> Markup:
    """Render a table in a region that can be scrolled with the mouse or keyboard."""
    markup = table.as_html()
    return html(
        t"<div class='figures' tabindex='0' role='region' aria-label='figures'>{markup}</div>"
    )


def fill_checkboxes(boxes: list[widgets.Checkbox], labels: tuple[str, ...]) -> None:
    """Clear the checkboxes, give the first ones these labels, and hide the rest."""
    for number, box in enumerate(boxes):
        show_if(box, number < len(labels))
        box.value = False
        box.description = labels[number] if number < len(labels) else ""


def wide() -> widgets.Layout:
    """Return a layout without the fixed width that widgets have by default."""
    return widgets.Layout(width="auto")


def show_if(widget: Any, needed: bool) -> None:
    """Show a widget if it is needed, and otherwise hide it."""
    widget.layout.display = None if needed else "none"

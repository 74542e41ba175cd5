"""Practice problems in a notebook."""

from collections.abc import Iterable
from typing import Any

import ipywidgets as widgets

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.errors import ScenarioError
from clusterlab.notebook.board import analyze, board_panel
from clusterlab.problems.practice import Session
from clusterlab.problems.problem import Answer, Part, Problem
from clusterlab.problems.self_test import start_session
from clusterlab.views.cluster_view import KeyGuard
from clusterlab.views.panel import SavedPanel
from clusterlab.workspace import progress

_STYLE = Markup("""<style>
.clusterlab-practice { max-width: 50em; padding: 4px 12px 10px; border-radius: 6px;
  border: 1px solid var(--jp-border-color1, #8886); }
.clusterlab-practice .widget-html-content { line-height: 1.45; }
.clusterlab-practice p { margin: 6px 0; }
.clusterlab-practice .widget-radio-box label { height: auto; margin: 2px 0; line-height: 1.4; }
</style>""")


def _html(paragraphs: Iterable[str]) -> Markup:
    return join_html(html(t"<p>{paragraph}</p>") for paragraph in paragraphs)


def _statement(heading: str, problem: Problem) -> Markup:
    figure = html(t"<p>{problem.figure.svg()}</p>") if problem.figure else Markup()
    return html(t"<p><b>{heading}</b></p>{_html([problem.text])}{figure}")


class _Input:
    """The controls for one part of a problem."""

    def __init__(self, part: Part, label: str) -> None:
        self.part, self.label = part, label
        self.controls: list[Any]
        if part.form == "choice":
            wide = {"width": "100%"}
            self.controls = [widgets.RadioButtons(options=part.options, value=None, layout=wide)]
        elif part.form == "selection":
            narrow = {"width": "auto", "margin": "0 1.2em 0 2px"}
            self.controls = [
                widgets.Checkbox(description=option, indent=False, layout=narrow)
                for option in part.options
            ]
        else:
            hint = {"labels": "letters", "number": "97.25"}.get(part.form, "")
            self.controls = [
                widgets.Text(
                    description="Answer", placeholder=hint, style={"description_width": "auto"}
                )
            ]
        prompt = widgets.HTML(html(t"<p><b>{label}{part.prompt}</b></p>"))
        self.box = widgets.VBox([prompt, widgets.Box(self.controls, layout={"flex_flow": "wrap"})])

    def read(self) -> Answer:
        """Return the answer. Raise ScenarioError if it is missing or has the wrong form."""
        if self.part.form == "selection":
            return self.part.parse(",".join(box.description for box in self.controls if box.value))
        if self.controls[0].value is None:
            raise ScenarioError("Choose one option.")
        return self.part.parse(self.controls[0].value)


class PracticeCard:
    """The widget that `practice` returns."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self.inputs: list[_Input] = []
        self._is_answered = False
        self._statement, self._feedback = widgets.HTML(), widgets.HTML()
        self._form = widgets.VBox()
        self._button = widgets.Button(button_style="primary")
        self._give_up = widgets.Button(description="Show solution")
        self._button.on_click(lambda _: self.advance() if self._is_answered else self.check())
        self._give_up.on_click(lambda _: self._record([None] * len(self.inputs)))
        self._analyze, self._board = widgets.Button(description="Open on the board"), widgets.VBox()
        self._analyze.on_click(lambda _: self.open_board())
        buttons = widgets.HBox([self._button, self._give_up, self._analyze])
        content = [widgets.HTML(_STYLE), self._statement, self._form, self._feedback, buttons]
        self.box = SavedPanel([*content, self._board, KeyGuard()], "Practice problems.")
        self.box.add_class("clusterlab-practice")
        self.advance()

    @property
    def feedback(self) -> str:
        """The text below the questions, as HTML."""
        return str(self._feedback.value)

    def advance(self) -> None:
        """Show the next problem, or the result of the session."""
        self._turn, self._is_answered = self.session.next_turn(), False
        parts = self._turn.problem.parts if self._turn else ()
        labels = [f"({letter}) " for letter in "abc"] if len(parts) > 1 else [""]
        self.inputs = [_Input(part, label) for part, label in zip(parts, labels, strict=False)]
        self._form.children = [entry.box for entry in self.inputs]
        self._statement.value = _statement(*self._turn) if self._turn else Markup()
        self._say([] if self._turn else self.session.summary())
        has_solutions = self._turn is not None and self._turn.problem.figure is not None
        self._button.description = "Check" if has_solutions else "Next"
        self._button.layout.display = None if self._turn else "none"
        self._give_up.layout.display = None if has_solutions else "none"
        self._analyze.layout.display, self._board.children = "none", ()

    def open_board(self) -> None:
        """Show the problem's position on the analysis board."""
        if self._turn is not None:
            self._board.children = (board_panel(analyze(*self._turn.problem.board)).box,)

    def check(self) -> None:
        """Check the answers, or say which of them can't be read."""
        answers: list[Answer | None] = []
        for entry in self.inputs:
            try:
                answers.append(entry.read())
            except ScenarioError as error:
                self._say([f"{entry.label}{error}"])
                return
        self._record(answers)

    def _record(self, answers: list[Answer | None]) -> None:
        if self._turn is None or self._is_answered:
            return
        paragraphs = self.session.answer(self._turn.problem, answers)
        if not paragraphs:
            self.advance()
            return
        self._is_answered = True
        for entry in self.inputs:
            for control in entry.controls:
                control.disabled = True
        self._say(paragraphs)
        is_last = len(self.session.results) == self.session.count
        self._button.description = "Finish" if is_last else "Next problem"
        self._give_up.layout.display = "none"
        self._analyze.layout.display = None if self._turn.problem.board else "none"

    def _say(self, paragraphs: list[str]) -> None:
        warning = progress.save_pending()
        text = _html([*paragraphs, *([warning] if warning else [])])
        self._feedback.value = html(t'<div role="status">{text}</div>')

    def _ipython_display_(self) -> None:
        self.box._ipython_display_()

    def __repr__(self) -> str:
        return self._turn.heading if self._turn else " ".join(self.session.summary())


def practice(
    *topics: str, count: int | None = None, seed: str = "", edition: int | None = None
) -> PracticeCard:
    """Solve generated problems, with feedback and a worked solution for each.

    Kinds that you get wrong come back, and kinds that you get right become harder.

    Args:
        *topics: Topics such as `"raft"`, kinds such as `"raft-election"`, or lab numbers such as
            `"15"`. The default is all of them. `"self-test"` starts the self-test instead.
        count: The number of problems. By default, there is always another one.
        seed: Any text. The same seed and the same progress give the same problems.
        edition: The edition of the problems. The default is the latest, or with a seed, the first
            that has these topics.

    Raises:
        ScenarioError: A topic or the edition doesn't exist, or the count is less than 1.
    """
    return PracticeCard(start_session(topics, count, str(seed), edition))

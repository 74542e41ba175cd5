"""A round of "be the node" for one learner: a question card above a guided replay."""

from collections.abc import Callable, Sequence

import ipywidgets as widgets

from clusterlab._runtime.locks import RLock
from clusterlab.core.display.markup import html, join_html
from clusterlab.exercises.decisions import Decision, Replay
from clusterlab.experiments.question import Question
from clusterlab.notebook.questions import QuestionWidget, paragraph
from clusterlab.views.cluster_view import KeyGuard, before_display
from clusterlab.views.feeds.subject import SubjectWatcher
from clusterlab.views.page import run_id
from clusterlab.views.panel import SavedPanel
from clusterlab.views.saved_input import SavedInput


class _DecisionQuestion(QuestionWidget):
    def __init__(
        self, decision: Decision, show_run: Callable[[Replay], None], saved: SavedInput
    ) -> None:
        self._decision, self._show_run, self._round = decision, show_run, saved
        super().__init__(decision.name)
        self.arrows_choose = False
        if (earlier := (saved.fields or {}).get(self.name)) in self.options:
            self.chosen = self.options.index(earlier)
        else:
            show_run(decision.before)

    def _question_and_order(self) -> tuple[Question, list[int]]:
        return self._decision.question, list(range(len(self._decision.options)))

    def _answered(self, index: int) -> None:
        self._round.update({self.name: self.options[index]})
        option = self._decision.options[index]
        verdict = "✓ Correct." if option.is_correct else f"✗ {option.outcome}"
        self.said = paragraph(html(t"<b>{verdict}</b> {option.explanation}"))
        self._show_run(option.run)


class DecisionRound:
    """The widget that `be_the_node` returns."""

    def __init__(self, decisions: Sequence[Decision]) -> None:
        self._decisions, self._input = decisions, SavedInput("decisions")
        self._lock = RLock()  # the tabs and the card receive their clicks on different threads
        labels = [f"Decision {number}" for number in range(1, len(decisions) + 1)]
        self._tabs = widgets.ToggleButtons(options=labels)
        self._tabs.observe(lambda _: self._ask(), names="index")
        self._situation, self._card, self._view = widgets.HTML(), widgets.VBox(), widgets.VBox()
        # The situation is beside the card, so that the replay fits on the same screen.
        reset = widgets.Button(description="Start over")
        reset.on_click(self._start_over)
        left = widgets.VBox([self._tabs, self._situation, reset], layout={"margin": "0 1.5em 0 0"})
        left.layout.flex = self._card.layout.flex = "1 1 24em"
        top = widgets.Box([left, self._card], layout={"flex_flow": "row wrap"})
        self._box = SavedPanel([top, self._view, KeyGuard()], repr(self), self._input)
        self._box.add_class("clusterlab-round")
        self._ask()

    @property
    def _decision(self) -> Decision:
        index: int = self._tabs.index
        return self._decisions[index]

    def _ask(self) -> None:
        decision = self._decision
        lines = join_html((*decision.state, decision.message), html(t"<br>"))
        style = "font-size: var(--jp-content-font-size1); line-height: 1.5; margin: 6px 0"
        self._situation.value = html(t'<div style="{style}">{lines}</div>')
        self._replace(self._card, _DecisionQuestion(decision, self._show_run, self._input))

    def _start_over(self, _: widgets.Button) -> None:
        self._input.keep({})
        self._ask()

    def _show_run(self, run: Replay) -> None:
        self._replace(self._view, run.show())

    def _replace(self, box: widgets.Box, widget: widgets.Widget) -> None:
        with self._lock:
            previous, box.children = box.children, [widget]
        for child in previous:
            child.close()

    def _ipython_display_(self) -> None:
        trace = self._decision.before.trace
        for call in before_display:
            call(trace)
        SubjectWatcher.note_shown(run_id(trace))
        self._box._ipython_display_()

    def __repr__(self) -> str:
        return self._decision.question.question

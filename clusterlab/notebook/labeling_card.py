"""A card that shows a quiz's histories one at a time, and answers each label at once."""

from collections.abc import Callable, Mapping
from typing import Any

import traitlets

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.exercises.labeling import SAVED_ANSWER, LabelingQuiz
from clusterlab.histories.verdict import Verdict
from clusterlab.views.cluster_view import ResponsiveWidget
from clusterlab.views.fallback import StaticFallback
from clusterlab.views.page import script, style
from clusterlab.views.saved_input import SavedInput
from clusterlab.views.verdicts.interval_chart import IntervalChart
from clusterlab.workspace import progress

NOT_IN_PROGRESS = (
    "Answers that came with this notebook don't count toward your progress. To give your own, "
    "press Start over."
)


class LabelingCard(ResponsiveWidget):
    """The widget for a `LabelingQuiz`. The exercise passes when every history has its label.

    It shows the answers that its cell has saved. Only a cell that has saved nothing yet starts from
    the learner's progress, to which only a click adds.

    Args:
        quiz: The histories, their labels and the checker.
        evidence: Returns the verdict to draw once a history has its correct label.
        notes: What the learner should take away from each history.
    """

    _esm = script("labeling")
    _css = style("question", "labeling", "editors")
    _card = traitlets.Dict().tag(sync=True)

    def __init__(
        self, quiz: LabelingQuiz, evidence: Callable[[Any], Verdict], notes: Mapping[str, str]
    ) -> None:
        self._quiz, self._evidence, self._notes = quiz, evidence, notes
        self._input = SavedInput(quiz.name)
        correct = {name: self._correct_label(name) for name in quiz.histories}
        saved = self._input.fields
        if saved is None:
            saved = {name: correct[name] for name in self._in_progress()}
        self.answers = {name: label for name, label in correct.items() if saved.get(name) == label}
        """The histories that have been labeled correctly."""
        self._wrong: dict[str, list[str]] = {name: [] for name in quiz.histories}
        self._warning = ""
        self._input.keep(self.answers)  # even none, which tells the grader that none were lost
        self._current = min(quiz.histories, key=lambda name: name in self.answers)
        super().__init__(_card=self._describe())
        self._fallback = StaticFallback(
            self._repr_mimebundle_, self._static_html, text=self.__repr__, saved_input=self._input
        )
        self.on_msg(self._receive)

    def choose(self, name: str, label: str) -> None:
        """Give a history a label, and show the feedback."""
        self._current = name
        if name not in self.answers:
            if self._objection(name, label) is not None:
                self._wrong[name].append(label)
            else:
                self._accept(name, label)
                self._fallback.refresh()
        self._card = self._describe()

    def _accept(self, name: str, label: str) -> None:
        self.answers[name] = label
        self._input.keep(self.answers)
        progress.add_record("labeled", self._quiz.name, name)
        if self._in_progress() == self._quiz.histories.keys():
            progress.add_record("passed", self._quiz.name)
        self._warning = progress.save_pending()

    def _in_progress(self) -> set[str]:
        """Return the histories that the learner's own progress has as labeled."""
        quiz = self._quiz
        has_passed = quiz.name in progress.latest_values("passed")
        done = [value for _, name, value in progress.records_of("labeled") if name == quiz.name]
        return {name for name in quiz.histories if has_passed or name in done}

    def _receive(self, _: Any, content: dict[str, Any], __: Any) -> None:
        if content.get("do") == "start_over":
            self.answers, self._wrong = {}, {name: [] for name in self._quiz.histories}
            self._input.keep({})
            self._fallback.refresh()
            self._current = next(iter(self._quiz.histories))
            self._card = self._describe()
        name, label = str(content.get("history")), str(content.get("label"))
        if name not in self._quiz.histories:
            return
        if label in self._quiz.labels:
            self.choose(name, label)
        else:
            self._current = name
            self._card = self._describe()

    def _objection(self, name: str, label: str) -> tuple[str, Verdict | None] | None:
        return self._quiz.check_label(self._quiz.histories[name].history, label)

    def _correct_label(self, name: str) -> str:
        return next(label for label in self._quiz.labels if not self._objection(name, label))

    def _describe(self) -> dict[str, Any]:
        """Return the progress, and the current history with its feedback, for the browser."""
        name, quiz = self._current, self._quiz
        verdict, feedback = quiz.histories[name], ""
        if name in self.answers:
            verdict, feedback = self._evidence(verdict.history), f"✓ Correct. {self._notes[name]}"
        elif self._wrong[name] and (objection := self._objection(name, self._wrong[name][-1])):
            sentence, reason = objection
            if reason is not None and not reason.ok:  # the diagram's headline has the details
                sentence = f"is not {self._wrong[name][-1]}, as the diagram shows"
            verdict = verdict if reason is None else reason
            feedback = f"✗ {name} {sentence}. Try again."
        note = NOT_IN_PROGRESS if self.answers.keys() - self._in_progress() else ""
        return {
            "histories": [*quiz.histories],
            "current": name,
            "answers": dict(self.answers),
            "labels": [*quiz.labels],
            "wrong": [*self._wrong[name]],
            "figure": IntervalChart(verdict).svg(),
            "feedback": feedback,
            "status": f"{self!r} {self._warning or note}".strip(),
        }

    def __repr__(self) -> str:
        done, total = len(self.answers), len(self._quiz.histories)
        return f"✓ {self._quiz.name} passed." if done == total else f"{done} of {total} done."

    def _ipython_display_(self) -> None:
        self._fallback.show()

    def _static_html(self) -> Markup:
        """Return the histories, and the answers in the form that `clusterlab grade` reads."""
        figures = join_html(IntervalChart(shown).svg() for shown in self._quiz.histories.values())
        if not self.answers:
            return html(t"<p>Run this cell to answer.</p>{figures}")
        code = html(t"check_exercise({self._quiz.name!r}, {self.answers!r})")
        return html(t"<p>Your answers: {Markup(SAVED_ANSWER.format(code))}</p>{figures}")

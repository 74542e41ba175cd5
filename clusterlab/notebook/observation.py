"""`observe`, which asks a prediction's question a second time, after the run.

About one in five students misreports what a demonstration showed (Miller, Lasry, Chu and Mazur
2013), so a teacher may want to check. A wrong answer gets a hint and a second try.
"""

from typing import Any

import traitlets

from clusterlab.core.display.markup import html
from clusterlab.experiments.question import NoResult, Waiting
from clusterlab.notebook.questions import (
    QuestionWidget,
    comparison_html,
    examine,
    find_question,
    measurements_html,
    option_texts,
    paragraph,
    reason_html,
)
from clusterlab.workspace import progress

NO_ANSWER_YET = html(
    t"This run doesn't show the answer yet. Follow the steps above, then run this cell again."
)
HINT = "Not quite. Look at the result of your run and try again."


class ObservationWidget(QuestionWidget):
    """A question that is asked after a run. The run determines the correct answer."""

    # Every choice is marked, so passing over an option must not count as a try.
    arrows_choose = traitlets.Bool(False).tag(sync=True)

    def __init__(self, name: str, run: Any) -> None:
        found = examine(find_question(name), run)
        shown = None if isinstance(found, NoResult) else found
        saved = find_question(name).index_of(progress.chosen_options("saw").get(name))
        is_answered = shown is not None and saved == shown
        super().__init__(name, shown if is_answered else None, "What did you see? ")
        self.shown, self._tries = shown, 0
        self._run = run
        self._no_answer = NO_ANSWER_YET
        if isinstance(found, NoResult) and not isinstance(found, Waiting):
            self._no_answer = reason_html(found, can_change=False)
        self.on_msg(lambda *_: self.reveal())
        if shown is None:
            self.said = paragraph(self._no_answer)
        elif is_answered:
            self.reveal()

    def _answered(self, index: int) -> None:
        self._tries += 1
        self._save_first_answer(index)
        if self.shown is None:
            self.said = paragraph(self._no_answer)
        elif index == self.shown or self._tries > 1:
            self.reveal()
        else:
            # An option's hint assumes the usual result, so it would mislead after an unusual run.
            is_usual = self.shown == self.question.answer
            hint = self.question.hint_for(self.question.options[index]) if is_usual else ""
            self.said = paragraph(f"Not quite. {hint}" if hint else self.question.hint or HINT)
            self.hinted = True

    def _save_first_answer(self, index: int) -> None:
        """Record the answer for the class summary, unless a hint or the result came before it."""
        is_first = all(
            progress.latest_value(kind, self.name) is None for kind in ("reported", "saw")
        )
        if is_first and self.shown is not None:
            progress.add_record("reported", self.name, self.question.option_names[index])
            self._hand_in("reported", index)

    def reveal(self) -> None:
        """Show the result of the run, its explanation and the earlier prediction."""
        if self.shown is None:
            return
        warning = self._save("saw", self.shown)
        title = "Correct" if self.chosen == self._order.index(self.shown) else "The run showed"
        guess = option_texts(self.name).get(progress.chosen_options("guessed").get(self.name, ""))
        self.said = comparison_html(self.question, self.shown, guess, title) + measurements_html(
            self._run
        )
        self.said += warning
        self.hinted = False


def observe(name: str, run: Any) -> ObservationWidget:
    """Ask the learner what the run showed, then explain the result next to their prediction.

    `check_prediction` explains the result without a second question.

    Args:
        name: The question that `predict` asked.
        run: The cluster, report or experiment outcome that determines the correct answer.
    """
    return ObservationWidget(name, run)

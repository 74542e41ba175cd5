"""Prediction questions: call `predict` before a run, and `observe` after it.

Students who predict the outcome of a demonstration learn more than those who only watch it (Crouch,
Fagen, Callan and Mazur 2004). However, about one in five student observations contradicts what
actually happened (Miller, Lasry, Chu and Mazur 2013). So we save the prediction without comment,
and after the run we ask the learner what they saw. A wrong answer gets a hint and a second try.
Finally, we show the actual result and its explanation next to the prediction.

Questions are stored in `clusterlab/course/`, because storing them in the notebook would give the
answers away.
"""

import re
from collections.abc import Callable
from html import escape
from random import Random
from typing import Any, Literal

import traitlets
from IPython import get_ipython

from clusterlab.core.files.content import ContentError
from clusterlab.core.naming.aliases import aliases, question_name
from clusterlab.core.naming.old_imports import module_aliases
from clusterlab.exercises.catalog import find, questions
from clusterlab.experiments.base import Outcome
from clusterlab.experiments.question import Question
from clusterlab.views.cluster_view import ResponsiveWidget
from clusterlab.views.fallback import StaticFallback
from clusterlab.views.page import script, style
from clusterlab.workspace import progress
from clusterlab.workspace.old_progress import retired_options

NO_ANSWER_YET = (
    "This run doesn't show the answer yet. Follow the steps above, then run this cell again."
)
HINT = "Not quite. Look at the result of your run and try again."


def find_question(name: str) -> Question:
    """Return the question with this name.

    An experiment's question has the same name as the experiment.
    """
    name = question_name(name)
    of_lab = questions(str(name).partition("/")[0])
    if name in of_lab:
        return of_lab[name]
    from clusterlab.experiments import known  # noqa: PLC0415 - slow, and rarely needed

    of_experiments = {experiment: cls.prediction for experiment, cls in known().items()}
    question: Question = find(name, {**questions(), **of_experiments}, "question")
    return question


def option_texts(name: str) -> dict[str, str]:
    """The text of each of a question's options, keyed by name.

    Options that the question no longer offers are included.
    """
    question = find_question(name)
    return dict(zip(question.option_names, question.options, strict=True)) | retired_options(name)


def option_order(name: str) -> list[int]:
    """Return the order in which to show a question's options.

    The order is shuffled, but is the same every time.

    Numeric options stay sorted, in either ascending or descending order.
    """
    options = find_question(name).options
    indexes = list(range(len(options)))
    random = Random(name)
    if all(re.search(r"\d", option) for option in options):
        return random.choice((indexes, indexes[::-1]))
    random.shuffle(indexes)
    return indexes


class QuestionWidget(ResponsiveWidget):
    """A question with its options, as a widget."""

    _esm = script("question")
    _css = style("question")
    asked = traitlets.Unicode().tag(sync=True)
    options = traitlets.List(traitlets.Unicode()).tag(sync=True)
    chosen = traitlets.Int(-1).tag(sync=True)
    """The position of the chosen option in the displayed order."""
    said = traitlets.Unicode().tag(sync=True)
    hinted = traitlets.Bool(False).tag(sync=True)
    """Whether the learner may ask for the answer."""
    arrows_choose = traitlets.Bool(True).tag(sync=True)
    """Whether an arrow key also chooses the option that it moves to."""

    @aliases(asked="prefix")
    @aliases(asked="prefix")
    def __init__(self, name: str, before: Any = None, prefix: str = "") -> None:
        self.name, self.question = name, find_question(name)
        self._order = option_order(name)
        super().__init__(
            asked=f"{prefix}{self.question.question}",
            options=[self.question.options[index] for index in self._order],
            chosen=self._order.index(before) if before in self._order else -1,
        )
        self._fallback = StaticFallback(self._repr_mimebundle_, self._static_html)
        self.observe(lambda _: self._answered(self._order[self.chosen]), names="chosen")

    def _ipython_display_(self) -> None:
        """Display the question, along with a static copy that is saved in the notebook."""
        self._fallback.show()
        self.observe(lambda _: self._fallback.refresh(), names=["said"])

    def _static_html(self) -> str:
        """The question with its answer, in HTML."""
        options = [escape(option) for option in self.options]
        if self.chosen >= 0:
            options[self.chosen] = f"<b>{options[self.chosen]}</b>"
        listed = "".join(f"<li>{option}</li>" for option in options)
        feedback = self.said if self.chosen >= 0 else _paragraph("Run this cell to answer.")
        return f"<p><b>{escape(self.asked)}</b></p><ul>{listed}</ul>{feedback}"

    def __repr__(self) -> str:
        return self.asked

    def choose(self, index: int) -> None:
        """Choose the option that has this index in the question."""
        self.chosen = self._order.index(index)

    def _answered(self, index: int) -> None:
        """Handle the selection of the option with this index."""
        raise NotImplementedError

    def _save(self, kind: Literal["guessed", "saw"], index: int) -> str:
        """Record an option's name in the progress file, unless it repeats the latest choice.

        If the record can't be saved, return a warning as HTML, because standard error isn't visible
        in a widget.
        """
        option = self.question.option_names[index]
        if progress.chosen_options(kind).get(self.name) != option:
            progress.add_record(kind, self.name, option)
        warning = progress.save_pending()
        return _paragraph(escape(warning)) if warning else ""


class PredictionWidget(QuestionWidget):
    """A question that is asked before a run."""

    def __init__(self, name: str) -> None:
        before = find_question(name).index_of(progress.chosen_options("guessed").get(name))
        self._ran = False
        super().__init__(name, before)
        _after_the_next_cell(self._reveal_unobserved)
        if before is not None:
            self._answered(before)

    def _answered(self, index: int) -> None:
        warning = self._save("guessed", index)
        if self._ran:
            self._reveal_unobserved()
            self.said += warning
        else:
            self.said = warning or _paragraph("Your prediction is saved. Run the next cell.")

    def _reveal_unobserved(self) -> None:
        """Show the answer in notebooks that do not call `observe`."""
        self._ran = True
        if self.chosen >= 0:
            answer, guess = self.question.answer, self._order[self.chosen]
            prediction = self.question.options[guess]
            self.said = _comparison_html(self.question, answer, prediction, right=guess == answer)


@aliases(tell="reveal")
class ObservationWidget(QuestionWidget):
    """A question that is asked after a run. The run determines the correct answer."""

    # Every choice is marked, so passing over an option must not count as a try.
    arrows_choose = traitlets.Bool(False).tag(sync=True)

    def __init__(self, name: str, run: Any) -> None:
        shown = _observed_option(find_question(name), run)
        saved = find_question(name).index_of(progress.chosen_options("saw").get(name))
        is_answered = shown is not None and saved == shown
        super().__init__(name, shown if is_answered else None, "What did you see? ")
        self._shown, self._tries = shown, 0
        self._findings = run.findings if isinstance(run, Outcome) else ""
        self.on_msg(lambda *_: self.reveal())
        if shown is None:
            self.said = _paragraph(NO_ANSWER_YET)
        elif is_answered:
            self.reveal()

    def _answered(self, index: int) -> None:
        self._tries += 1
        self._save_first_answer(index)
        if self._shown is None:
            self.said = _paragraph(NO_ANSWER_YET)
        elif index == self._shown or self._tries > 1:
            self.reveal()
        else:
            # An option's hint assumes the usual result, so it would mislead after an unusual run.
            is_usual = self._shown == self.question.answer
            hint = self.question.hint_for(self.question.options[index]) if is_usual else ""
            self.said = _paragraph(
                escape(f"Not quite. {hint}" if hint else self.question.hint or HINT)
            )
            self.hinted = True

    def _save_first_answer(self, index: int) -> None:
        """Record the answer for the class summary, unless a hint or the result came before it."""
        is_first = all(
            progress.latest_value(kind, self.name) is None for kind in ("reported", "saw")
        )
        if is_first and self._shown is not None:
            progress.add_record("reported", self.name, self.question.option_names[index])

    def reveal(self) -> None:
        """Show the result of the run, its explanation and the earlier prediction."""
        if self._shown is None:
            return
        warning = self._save("saw", self._shown)
        right = self.chosen == self._order.index(self._shown)
        guess = option_texts(self.name).get(progress.chosen_options("guessed").get(self.name, ""))
        self.said = (
            _comparison_html(self.question, self._shown, guess, right=right) + self._measurements()
        )
        self.said += warning
        self.hinted = False

    def _measurements(self) -> str:
        """The run's measurements, as HTML."""
        lines = "".join(f"<li>{escape(line)}</li>" for line in self._findings.splitlines())
        title = "<summary>Measured in this run</summary>"
        return f"<details>{title}<ul>{lines}</ul></details>" if lines else ""


def predict(name: str) -> PredictionWidget:
    """Ask the learner to predict the outcome of the next run, and save the prediction.

    Args:
        name: A lab's question, such as `"00/leader-dies"`, or the name of an experiment.

    Raises:
        ScenarioError: There is no question with that name.
    """
    return PredictionWidget(question_name(name))


def observe(name: str, run: Any) -> ObservationWidget:
    """Ask the learner what the run showed, then explain the result next to their prediction.

    Args:
        name: The question that `predict` asked.
        run: The cluster, report or experiment outcome that determines the correct answer.
    """
    return ObservationWidget(question_name(name), run)


def _after_the_next_cell(reveal: Callable[[], None]) -> None:
    """Call `reveal` after the next cell, in notebooks that do not call `observe`."""
    shell = get_ipython()
    if shell is None or "observe" in shell.user_ns or "clusterlab" in shell.user_ns:
        return
    following = shell.execution_count  # the number of the cell that comes next

    def ran(result: Any) -> None:
        if (result.execution_count or 0) >= following:
            shell.events.unregister("post_run_cell", ran)
            reveal()

    shell.events.register("post_run_cell", ran)


def _observed_option(question: Question, run: Any) -> int | None:
    """Return the index of the option that a run demonstrates, or None if no option matches."""
    try:
        return question.shown_by(run)
    except ContentError:
        raise  # a mistake in the lab, not in the learner's run
    except Exception:  # noqa: BLE001 - an unfinished run simply has no answer yet
        return None


def _comparison_html(question: Question, shown: int, guess: str | None, *, right: bool) -> str:
    observed = escape(question.options[shown])
    lines = [f"<b>Correct:</b> {observed}" if right else f"<b>The run showed:</b> {observed}"]
    if guess == question.options[shown]:
        lines.append("That matches your prediction.")
    elif guess is not None:
        hint = question.hint_for(guess) if shown == question.answer else ""
        lines.append(f"You predicted: <i>{escape(guess)}</i> {escape(hint)}".rstrip())
    else:
        lines.append(
            "You didn't make a prediction. Try it next time, because it helps you remember."
        )
    explanation = question.because
    if shown != question.answer:
        usual = question.options[question.answer]
        explanation = f"Most runs have a different outcome: {usual} {explanation}"
    return "".join(map(_paragraph, (*lines, escape(explanation))))


def _paragraph(html: str) -> str:
    return f"<p>{html}</p>"


module_aliases(
    __name__,
    Asked="QuestionWidget",
    Guess="PredictionWidget",
    NOT_YET="NO_ANSWER_YET",
    PREDICTIONS="exercises.catalog:questions()",
    Sight="ObservationWidget",
    order="option_order",
)

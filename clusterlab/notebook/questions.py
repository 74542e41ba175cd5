"""The widget for a multiple-choice question, and the text that explains its answer.

Questions are stored in `clusterlab/course/`, because storing them in the notebook would give the
answers away.
"""

import re
from random import Random
from typing import Any, Literal

import traitlets

from clusterlab.core.display.markup import Markup, html, join_html, xml
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.cell_input import CHOICES_START
from clusterlab.core.files.content import ContentError
from clusterlab.exercises.catalog import find, lab_of, labs, questions
from clusterlab.exercises.courses import BUILT_IN
from clusterlab.experiments.base import Outcome
from clusterlab.experiments.question import (
    START_OVER,
    NoResult,
    Observer,
    Question,
    Waiting,
    observation_of,
    of_experiments,
)
from clusterlab.views.cluster_view import ResponsiveWidget
from clusterlab.views.fallback import StaticFallback
from clusterlab.views.page import script, style
from clusterlab.views.saved_input import SavedInput
from clusterlab.workspace import progress
from clusterlab.workspace.my_labs import update_advice
from clusterlab.workspace.old_progress import retired_options

UNUSUAL = html(
    t"That isn't the expected result. If you changed the code or the experiment, this wasn't the "
    t"run that the question describes."
)


def find_question(name: str) -> Question:
    """Return the question with this name.

    An experiment's question has the same name as the experiment.
    """
    of_lab = questions(str(name).partition("/")[0])
    if name in of_lab:
        return of_lab[name]
    if name in of_experiments():
        return of_experiments()[name]
    from clusterlab.experiments import known  # noqa: PLC0415 - slow, and rarely needed

    predictions = {experiment: cls.prediction for experiment, cls in known().items()}
    try:
        question: Question = find(name, {**questions(), **predictions}, "question")
    except ScenarioError as error:
        number = lab_of(str(name))
        if [lab.course for lab in labs() if lab.number == number] != [BUILT_IN]:
            raise
        raise ScenarioError(
            f"{error} An old copy of lab {number} may ask a question that has since been removed. "
            f"{update_advice(number)}"
        ) from None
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

    is_question = True
    """A question may be about the cluster in the side panel, so it leaves the panel open."""
    _esm = script("question")
    _css = style("question", "editors")
    asked = traitlets.Unicode().tag(sync=True)
    options = traitlets.List(traitlets.Unicode()).tag(sync=True)
    chosen = traitlets.Int(-1).tag(sync=True)
    """The position of the chosen option in the displayed order."""
    said = traitlets.Unicode().tag(sync=True)
    hinted = traitlets.Bool(False).tag(sync=True)
    """Whether the learner may ask for the answer."""
    arrows_choose = traitlets.Bool(True).tag(sync=True)
    """Whether an arrow key also chooses the option that it moves to."""
    _step = traitlets.Unicode().tag(sync=True)
    """The current step of a prediction card: `predict`, `run` or `explain`."""
    _shows_options = traitlets.Bool(True).tag(sync=True)
    _is_locked = traitlets.Bool(False).tag(sync=True)

    def __init__(self, name: str, before: Any = None, prefix: str = "") -> None:
        self.name = name
        self.question, self._order = self._question_and_order()
        super().__init__(
            asked=f"{prefix}{self.question.question}",
            options=[self.question.options[index] for index in self._order],
            chosen=self._order.index(before) if before in self._order else -1,
        )
        self._input = SavedInput(f"{CHOICES_START}{name}")
        self._fallback = StaticFallback(
            self._repr_mimebundle_, self.static_html, is_question=True, saved_input=self._input
        )
        self.observe(lambda _: self._answered(self._order[self.chosen]), names="chosen")

    def _question_and_order(self) -> tuple[Question, list[int]]:
        return find_question(self.name), option_order(self.name)

    def _ipython_display_(self) -> None:
        """Display the question, along with a static copy that is saved in the notebook."""
        self._fallback.show()
        self.observe(lambda _: self._fallback.refresh(), names=["said", "chosen"])

    def static_html(self) -> Markup:
        """The question with its answer, in HTML."""
        options = [html(t"{option}") for option in self.options]
        if self.chosen >= 0:
            options[self.chosen] += html(t" <i>(your choice)</i>")
        listed = join_html(html(t"<li>{option}</li>") for option in options)
        listed = html(t"<ul>{listed}</ul>") if self._shows_options else Markup()
        feedback = Markup(self.said) if self.chosen >= 0 else paragraph("Run this cell to answer.")
        return html(t"<p><b>{self.asked}</b></p>{listed}{feedback}")

    def __repr__(self) -> str:
        return self.asked

    def choose(self, index: int) -> None:
        """Choose the option that has this index in the question."""
        self.chosen = self._order.index(index)

    def _answered(self, index: int) -> None:
        """Handle the selection of the option with this index."""
        raise NotImplementedError

    def _hand_in(self, kind: Literal["guessed", "reported"], index: int) -> None:
        """Keep a choice in the notebook, where the class summary finds it."""
        self._input.update({kind: self.question.option_names[index]})

    def _save(self, kind: Literal["guessed", "saw"], index: int) -> Markup:
        """Record an option's name in the progress file, unless it repeats the latest choice.

        If the record can't be saved, return a warning as HTML, because standard error isn't visible
        in a widget.
        """
        option = self.question.option_names[index]
        if progress.chosen_options(kind).get(self.name) != option:
            progress.add_record(kind, self.name, option)
        warning = progress.save_pending()
        return paragraph(warning) if warning else Markup()


def observed_option(question: Question, run: Any) -> int | None:
    """Return the index of the option that a run demonstrates, or None if no option matches."""
    found = examine(question, run)
    return None if isinstance(found, NoResult) else found


def examine(question: Question, run: Any) -> int | NoResult | None:
    """Like `observed_option`, but return the reason why no option matches, if one is known."""
    try:
        if isinstance(question.seen, Observer):
            return question.seen.measure(run)
        return question.shown_by(run)
    except NoResult as reason:
        return reason.with_traceback(None)
    except ContentError:
        raise  # a mistake in the lab, not in the learner's run
    except Exception:  # noqa: BLE001 - an unfinished run simply has no answer yet
        return None


def reason_html(reason: NoResult, *, can_change: bool) -> Markup:
    """Say why a run has no result, and what the learner can do about it."""
    text = str(reason)
    if isinstance(reason, Waiting) and can_change:
        text = f"The card is waiting for {reason}."
    elif isinstance(reason, Waiting):
        text = f"The run ended while the card was waiting for {reason}. {START_OVER}"
    return Markup(re.sub("`(.+?)`", r"<code>\1</code>", xml(t"{text}")))


def comparison_html(
    question: Question, shown: int, guess: str | None, title: str, *, has_run: bool = True
) -> Markup:
    """Return the result of a run under a title, the prediction and the explanation, as HTML."""
    is_usual = shown == question.answer
    result = observation_of(question, shown) if has_run else question.options[shown]
    lines: list[str] = [html(t"<b>{title}:</b> {result}")]
    if guess == question.options[shown]:
        lines.append("That matches your prediction.")
    elif guess is not None:
        hint = question.hint_for(guess) if is_usual else ""
        period = "" if guess.endswith(".") else "."
        ending = f"{period} {hint}".rstrip()
        lines.append(html(t"You predicted: <i>{guess}</i>{ending}"))
    else:
        lines.append(
            html(t"You didn't make a prediction. Try it next time, because it helps you remember.")
        )
    if not is_usual:
        usual = question.options[question.answer]
        lines.append(html(t"{UNUSUAL} <b>The expected answer:</b> {usual}"))
    return join_html(map(paragraph, (*lines, question.because)))


def measurements_html(run: Any) -> Markup:
    """Return the measurements of an experiment's outcome as HTML, or "" for any other run."""
    findings = run.findings if isinstance(run, Outcome) else ""
    lines = join_html(html(t"<li>{line}</li>") for line in findings.splitlines())
    title = html(t"<summary>Measured in this run</summary>")
    return html(t"<details>{title}<ul>{lines}</ul></details>") if lines else Markup()


def paragraph(content: str) -> Markup:
    """Wrap plain text or `Markup` in a paragraph."""
    return html(t"<p>{content}</p>")

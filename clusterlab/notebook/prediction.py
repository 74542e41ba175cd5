"""The card that asks for a prediction, waits for the experiment, and then explains the result.

Students who predict the outcome of a demonstration learn more than those who only watch it (Crouch,
Fagen, Callan and Mazur 2004). So the card saves the prediction without comment, and explains
nothing until there is both a prediction and a result.
"""

from collections.abc import Callable
from typing import Any

from clusterlab._runtime.locks import RLock
from clusterlab._runtime.waiting import ipython_shell
from clusterlab.core.display.markup import Markup, html
from clusterlab.core.errors import ScenarioError
from clusterlab.core.trace import Trace
from clusterlab.exercises.catalog import for_traffic
from clusterlab.experiments.question import NO_EXPERIMENT, Question, observation_of
from clusterlab.notebook.experiment_watcher import ExperimentWatcher
from clusterlab.notebook.questions import (
    QuestionWidget,
    comparison_html,
    find_question,
    measurements_html,
    paragraph,
)
from clusterlab.notebook.traffic_run import ControlledRun
from clusterlab.views.outlooks import open_questions
from clusterlab.workspace import progress

SAVED = "Your prediction is saved."
OUT_OF_DATE = html(t"<b>Out of date:</b> the cluster has gone back in time since this result.")
OWN_EXPERIMENT: Any = object()
"""Stands for a run of the experiment that has the same name as the question."""

_asking: dict[str, PredictionWidget] = {}
"""The newest card that `predict` returned for each question, oldest first."""
_checking: dict[str, PredictionWidget] = {}
"""The newest card that watches each question's experiment."""
_lock = RLock()  # clicks, cells and watchers run on different threads


class PredictionWidget(QuestionWidget):
    """A question that is asked before a run, and answered by the run."""

    def __init__(self, name: str) -> None:
        self._watcher: ExperimentWatcher | None = None
        self._earlier: PredictionWidget | None = None
        """The card further up in the notebook that asked the same question."""
        self._first_result: int | None = None
        """The result of an earlier run of the experiment, which a changed cell can't replace."""
        self._has_experiment = True
        self._is_continued = False
        self._warning = Markup()
        saved = progress.chosen_options("guessed").get(name)
        super().__init__(name, find_question(name).index_of(saved))
        self.arrows_choose = False  # once there is a result, the first choice is final
        if self.chosen >= 0 and not self._input.fields:
            self._hand_in("guessed", self._order[self.chosen])
        self._update()

    def _answered(self, index: int) -> None:
        with _lock:
            if self._has_experiment and self.name not in progress.chosen_options("guessed"):
                progress.add_record("awaited", self.name)
            if not self._input.fields or self.name not in progress.chosen_options("saw"):
                self._hand_in("guessed", index)  # a choice after the result is no prediction
            self._warning = self._save("guessed", index)
            for card in (_asking.get(self.name), _checking.get(self.name)):
                if card is not None and not card._is_locked:
                    card.choose(index)
            self._update()

    def _watch(self, watcher: ExperimentWatcher) -> None:
        """Take over from any earlier card that watched this question's experiment."""
        with _lock:
            if (previous := _checking.get(self.name)) and previous._watcher is not None:
                previous._watcher.stop()
                self._first_result = previous._result
            _checking[self.name], self._watcher = self, watcher
            if self._earlier is not None:
                self._earlier._is_continued = True
                self._earlier._update()
            watcher.start(self._update)
            self._update()

    @property
    def _result(self) -> int | None:
        """The first result of the experiment in this kernel."""
        if self._first_result is not None or self._watcher is None:
            return self._first_result
        return self._watcher.result

    def _update(self) -> None:
        """Show the step that the learner has reached."""
        with _lock, self.hold_sync():
            watcher, has_guessed = self._watcher, self.chosen >= 0
            if self._is_locked:
                if watcher is not None and watcher.is_rewound and self._result is not None:
                    self._describe(self._result, watcher)
                return
            if self._earlier is not None and has_guessed:
                self._shows_options = False
            if has_guessed and watcher is not None and (result := self._result) is not None:
                self._explain(result, watcher)
            else:
                self._step = "run" if has_guessed else "predict"
                self.said = self._warning or self._instruction()

    def _instruction(self) -> Markup:
        if self.chosen < 0:
            is_ready = self._result is not None
            return paragraph("Choose an answer to see the explanation.") if is_ready else Markup()
        if self._watcher is not None:
            return paragraph(html(t"{SAVED} {self._watcher.instruction}"))
        next_step = "The card continues below." if self._is_continued else "Follow the steps below."
        return paragraph(f"{SAVED} {next_step}")

    def _explain(self, result: int, watcher: ExperimentWatcher) -> None:
        self._step, self._is_locked = "explain", True
        if self._earlier is not None:
            self._earlier._step, self._earlier._is_locked = "explain", True
        question = self.question
        if question.index_of(progress.chosen_options("saw").get(self.name)) == question.answer:
            result = question.answer  # perhaps from before a kernel restart
        self._first_result, self._warning = result, self._save("saw", result)
        self._describe(result, watcher)

    def _describe(self, result: int, watcher: ExperimentWatcher) -> None:
        question, latest = self.question, watcher.result
        guess = question.options[self._order[self.chosen]]
        if latest == result:
            text = comparison_html(question, result, guess, "The run showed")
            text += measurements_html(watcher.run)
        else:
            text = comparison_html(question, result, guess, "An earlier run showed")
            text += paragraph(_about_later_run(question, latest))
            text = (paragraph(OUT_OF_DATE) if watcher.is_rewound else Markup()) + text
        self.said = text + self._warning

    def _explain_usual_result(self) -> None:
        """Explain without a run, and let the learner try the other options."""
        if self.chosen >= 0 and not self._is_continued:
            answer, guess = self.question.answer, self._order[self.chosen]
            prediction = self.question.options[guess]
            self._step = "explain"
            title = "Correct" if guess == answer else "The usual result"
            self.said = self._warning + comparison_html(
                self.question, answer, prediction, title, has_run=False
            )


def watchers() -> dict[str, ExperimentWatcher]:
    """Return the watcher of each question's latest experiment."""
    return {name: card._watcher for name, card in _checking.items() if card._watcher is not None}


def _open_prediction(trace: Trace) -> str | None:
    """Return the question of a card that awaits a prediction, and may be about this run.

    The newest card may be about any run, until a later cell gives it one.
    """
    with _lock:
        newest = next(reversed(_asking), None)
        for name, card in reversed(_asking.items()):
            if (watcher := watchers().get(name)) is None:
                is_about_run = name == newest
            else:
                runs = watcher.run, watcher.output
                is_about_run = any(trace is r or trace is getattr(r, "trace", None) for r in runs)
            if is_about_run and card.chosen < 0:
                return card.question.question
    return None


open_questions.append(_open_prediction)


def _about_later_run(question: Question, result: int | None) -> str:
    kept = "The card keeps its first result."
    if result is None:
        return kept
    return html(t"{kept} <b>The latest run was different:</b> {observation_of(question, result)}")


def predict(name: str, run: Any = None) -> PredictionWidget:
    """Ask the learner to predict the outcome of an experiment, and save the prediction.

    Args:
        name: A lab's question, such as `"00/leader-dies"`, or the name of an experiment.
        run: A running cluster in which the learner does the experiment by hand. The card watches
            it, and explains the result as soon as the cluster shows one. If a later cell does the
            experiment, call `check_prediction` there instead.

    Raises:
        ScenarioError: There is no question with that name.
    """
    card = PredictionWidget(name)
    with _lock:
        _asking.pop(name, None)
        _asking[name] = card
    if run is not None:
        card._watch(ExperimentWatcher(_question_for(card.name, run), run))
    elif card.question.seen is NO_EXPERIMENT:
        card._has_experiment = False
        _explain_when_chosen(card)
    elif _never_checks_predictions():
        card._has_experiment = False
        _after_cell(lambda _: _explain_when_chosen(card), skip=1)
    return card


def check_prediction(name: str, run: Any = OWN_EXPERIMENT, *, slider: float | None = None) -> None:
    """Continue a prediction's card below this cell, with the result and its explanation.

    Call this anywhere in the cell that does the experiment. The card looks at `run` once the cell
    has finished. If the cell ends with a puzzle or a figure with sliders, the card waits until the
    learner has used it.

    Args:
        name: The question that `predict` asked.
        run: The cluster, puzzle, report or value that determines the correct answer. If the
            question is named after an experiment, the default is a simulated run of it.
        slider: The value that the question is about, if the cell ends with `explorable`. The card
            waits until the first slider has reached or passed this value.

    Raises:
        ScenarioError: There is no question with that name, or the question needs a run.
    """
    question = _question_for(name, run)
    if run is OWN_EXPERIMENT:
        if question.seen is not None:
            raise ScenarioError(f"Pass the run too, as in check_prediction({name!r}, cluster).")
        from clusterlab.experiments import run_experiment  # noqa: PLC0415 - slow

        run = run_experiment(name, engine="sim", quiet=True)

    def continue_card(output: Any) -> None:
        card = PredictionWidget(name)
        card._earlier = _asking.get(name)
        card._watch(ExperimentWatcher(question, run, output, slider))
        card._ipython_display_()

    if ipython_shell() is None:
        continue_card(None)
    else:
        _after_cell(lambda result: continue_card(result.result) if result.success else None)


def _question_for(name: str, run: Any) -> Question:
    question = find_question(name)
    if question.seen is NO_EXPERIMENT:
        raise ScenarioError(
            f"No run can answer {name}, because its lab has no questions.py. Add that file, with a "
            "function for each question, or call only `predict`, without a run."
        )
    return for_traffic(name, question) if isinstance(run, ControlledRun) else question


def _never_checks_predictions() -> bool:
    """Whether this is a notebook that has imported no function that could supply a run."""
    shell = ipython_shell()
    return shell is not None and not {"check_prediction", "observe", "clusterlab"} & {
        *shell.user_ns
    }


def _explain_when_chosen(card: PredictionWidget) -> None:
    card._explain_usual_result()
    card.observe(lambda _: card._explain_usual_result(), names="chosen")


def _after_cell(call: Callable[[Any], None], skip: int = 0) -> None:
    """Call a function with the result of the running cell, or of the one `skip` cells later."""
    events = ipython_shell().events

    def ran(result: Any) -> None:
        nonlocal skip
        skip -= 1
        if skip < 0:
            events.unregister("post_run_cell", ran)
            call(result)

    events.register("post_run_cell", ran)

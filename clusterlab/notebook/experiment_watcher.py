"""Notice when the learner has done the experiment that answers a question."""

import time
from collections.abc import Callable
from typing import Any

from ipywidgets import interactive

from clusterlab._runtime.background import BackgroundTask
from clusterlab._runtime.waiting import kernel_shell
from clusterlab.core.cluster import BaseCluster, control_of
from clusterlab.core.display.markup import Markup, html
from clusterlab.experiments.question import NoResult, Question
from clusterlab.notebook.playing.games import Game
from clusterlab.notebook.questions import examine, reason_html
from clusterlab.notebook.traffic_run import ControlledRun
from clusterlab.views.sliders import Explorable

PERIOD_S = 0.5
CPU_SHARE_MAX = 0.05
"""The largest share of the time that is spent on looking at a run, which grows with its trace."""


class ExperimentWatcher:
    """Looks at a run until it shows one of a question's options.

    Args:
        run: What the question's function receives.
        output: What the experiment's cell displays. If that is a figure with sliders, the
            experiment is to move a slider. If it is a puzzle, the experiment is to play it.
        slider: The value that the first slider of an `Explorable` must reach or pass.
    """

    def __init__(
        self, question: Question, run: Any, output: Any = None, slider: float | None = None
    ) -> None:
        self._target = slider if isinstance(output, Explorable) else None
        self.question, self.run = question, run
        self.output = run if isinstance(run, Game) else output
        self._initial_sliders = self._sliders()
        self._task: BackgroundTask | None = None
        self._on_traffic: Callable[[], None] | None = None
        self._next_look_s = 0.0
        self._reason: NoResult | None = None
        self.result: int | None = None
        """The index of the option that the run showed. Once known, only a rewind changes it."""
        self._trace = run.trace if self._can_rewind() else None
        self.is_rewound = False

    @property
    def instruction(self) -> Markup:
        """What the learner still has to do, as HTML."""
        if self._awaits_slider():
            to = "" if self._target is None else f" to {self._target:,}"
            return html(t"Move the slider{to}, and the result will appear here.")
        if isinstance(self.output, Game):
            return html(t"Play the puzzle, and the result will appear here.")
        if self._reason is not None:
            return reason_html(self._reason, can_change=self._can_change())
        if self._can_change():
            return html(t"Do the experiment, and the result will appear here.")
        return html(
            t"This run doesn't show the answer. Follow the steps above, and run the cell again."
        )

    def look(self) -> None:
        """Set `result` if the experiment has been done."""
        if self._can_rewind() and self.run.trace is not self._trace:
            self._trace, self.result, self.is_rewound = self.run.trace, None, True
        is_unplayed = isinstance(self.output, Game) and not self.output.moves
        if self.result is None and not self._awaits_slider() and not is_unplayed:
            found = examine(self.question, self.run)
            if isinstance(found, NoResult):
                self._reason = found
            else:
                self.result, self._reason = found, None

    def start(self, on_change: Callable[[], None]) -> None:
        """Look now. In a notebook, keep looking while the run can change, and report each look."""
        self.look()
        if isinstance(self.run, ControlledRun):
            # It reports its changes, so there's no need to poll.
            self._on_traffic = on_change
            self.run.listeners.append(self._look_at_traffic)
        elif self._is_unsettled() and kernel_shell() is not None:
            self._task = BackgroundTask(lambda: self._tick(on_change), PERIOD_S, "prediction")

    def stop(self) -> None:
        """Stop looking."""
        self._on_traffic = None
        if self._task is not None:
            self._task.stop()

    def _look_at_traffic(self) -> None:
        if (on_change := self._on_traffic) is not None and self.result is None:
            self.look()
            on_change()

    def _tick(self, on_change: Callable[[], None]) -> bool:
        if (started_s := time.monotonic()) < self._next_look_s:
            return True
        was_unsettled = self._is_unsettled()
        self.look()
        self._next_look_s = started_s + (time.monotonic() - started_s) / CPU_SHARE_MAX
        on_change()
        return was_unsettled and (self.result is None or self._can_rewind())

    def _is_unsettled(self) -> bool:
        return self._can_rewind() or (self.result is None and self._can_change())

    def _can_rewind(self) -> bool:
        return (
            isinstance(self.run, BaseCluster)
            and control_of(self.run).can_rewind
            and self.run.is_running
        )

    def _can_change(self) -> bool:
        if isinstance(self.run, BaseCluster) and self.run.is_running:
            return True
        is_live = isinstance(self.run, ControlledRun) or isinstance(self.output, Game)
        return is_live or self._awaits_slider()

    def _awaits_slider(self) -> bool:
        if self._target is not None and isinstance(self.output, Explorable):
            values = next(iter(self.output.choices.values()))
            start, now = values[self._initial_sliders[0]], values[self._sliders()[0]]
            if min(values) <= self._target <= max(values) and self._target != start:
                return not min(start, now) <= self._target <= max(start, now)
        return bool(self._initial_sliders) and self._sliders() == self._initial_sliders

    def _sliders(self) -> list[Any]:
        """The positions of the output's sliders."""
        if isinstance(self.output, Explorable):
            return list(self.output.positions)
        if isinstance(self.output, interactive):
            return [control.value for control in self.output.kwargs_widgets]
        return []

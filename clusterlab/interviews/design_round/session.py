"""Steps through an interview, and keeps its clock and its marks."""

import time
from collections import defaultdict
from collections.abc import Callable, Generator
from typing import Any, NamedTuple

from clusterlab.design.follow_ups.review import Steps
from clusterlab.design.scoring.run import reporting_runs
from clusterlab.interviews.design_round.screens import CHANGE, EDIT, Choice, Reply, Screen, Wait

type Dialog[Value] = Generator[Screen, Any, Value]
"""Yields screens, and is sent the reply that each one's prompt asks for."""


class Stage(NamedTuple):
    """A part of an interview, with the time that it should take."""

    name: str
    target_s: float


class Ended(BaseException):
    """The candidate has ended the interview. No handler of ordinary errors should catch this."""


class Session:
    """An interview in progress. Show `screen`, pass the reply to `submit`, and repeat.

    A subclass defines `dialog` and `summary`. Only the time on timed screens counts, so neither a
    simulation nor reading feedback costs the candidate anything.

    Args:
        clock: Returns the current time in seconds.
    """

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self.stage: Stage | None = None
        self.spent_s = defaultdict[Stage, float](float)
        self.measured: dict[str, str] = {}
        """The results that the interview has checked, by subject."""
        self.self_marked: dict[str, str] = {}
        self._clock = clock
        self._dialog = self._whole()
        self.screen = next(self._dialog)
        self._shown_s = clock()

    def dialog(self) -> Dialog[None]:
        """Yield the screens before the summary."""
        raise NotImplementedError

    def summary(self) -> Screen:
        """Return the last screen, for as much of the interview as has taken place."""
        raise NotImplementedError

    @property
    def is_over(self) -> bool:
        """Whether `screen` is the summary."""
        return self.screen.prompt is None

    @property
    def left_s(self) -> float | None:
        """The stage's remaining time when the screen appeared, or None if the clock has stopped."""
        is_running = self.screen.is_timed and not self.is_over and self.stage is not None
        return self.stage.target_s - self.spent_s[self.stage] if is_running and self.stage else None

    def submit(self, reply: Reply) -> None:
        """Answer the screen's prompt, and move on to the next screen."""
        self._advance(lambda: self._dialog.send(reply))

    def run(self, code: str) -> None:
        """Submit a program on any screen that `is_editable`."""
        if isinstance(prompt := self.screen.prompt, Choice):
            self.submit(prompt.options.index(CHANGE))
        self.submit(code)

    def work(self, report: Callable[[str], object]) -> None:
        """Pass the screens that need no reply, in a front end that has the diagram."""
        while isinstance(prompt := self.screen.prompt, Wait):
            report(prompt.text)
            with reporting_runs(lambda ms: report(f"{prompt.text} {ms / 1000:.1f} s simulated")):
                self.submit(None)
        if prompt == Choice((EDIT,)):
            self.submit(0)

    def end(self) -> None:
        """Go straight to the summary."""
        self._advance(lambda: self._dialog.throw(Ended()))

    def _advance(self, step: Callable[[], Screen]) -> None:
        if self.is_over:
            return
        if self.stage is not None and self.screen.is_timed:
            self.spent_s[self.stage] += self._clock() - self._shown_s
        self.screen = step()
        self._shown_s = self._clock()

    def _whole(self) -> Dialog[None]:
        try:  # noqa: SIM105
            yield from self.dialog()
        except Ended, KeyboardInterrupt:
            pass
        yield self.summary()


def waiting[Value](steps: Steps[Value]) -> Dialog[Value]:
    """Do some work, with a screen for each of its steps."""
    try:
        while True:
            yield wait(next(steps))
    except StopIteration as stop:
        result: Value = stop.value
        return result


def wait(text: str) -> Screen:
    """Return a screen that says what the simulator is about to do."""
    return Screen((), Wait(f"{text}..."), is_timed=False)

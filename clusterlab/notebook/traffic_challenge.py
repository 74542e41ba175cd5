"""Runs a challenge, and judges it from the requests that succeed."""

from collections.abc import Mapping
from typing import Any

from clusterlab.core.display.markup import Markup, html
from clusterlab.exercises.challenge import Challenge
from clusterlab.notebook.traffic_run import TrafficRun
from clusterlab.views.traffic.samples import Sample
from clusterlab.workspace import progress


class ChallengeRun(TrafficRun):
    """A run that begins in the middle of an outage, and ends when it is over or time is up."""

    def __init__(self, challenge: Challenge, seed: int = 0) -> None:
        self.challenge = challenge
        self.passed = False
        self._best = 0.0
        super().__init__(challenge.service, challenge.controls, speed=challenge.speed, seed=seed)

    def move(self, positions: Mapping[str, int]) -> None:
        """Move controls, unless the attempt is over."""
        if not self.ending:
            super().move(positions)

    def scene(self) -> dict[str, Any]:
        """Add the task to the message that sets up a view."""
        challenge = self.challenge
        task = {name: getattr(challenge, name) for name in ("title", "goal", "share", "hint")}
        return {**super().scene(), "challenge": {**task, "end_ms": self._end_ms}}

    def html(self) -> Markup:
        """Return a static picture, below the task."""
        task = html(t"<p><b>{self.challenge.title}</b> {self.challenge.goal}</p>")
        return task + super().html()

    @property
    def _end_ms(self) -> int:
        return self.challenge.begins_ms + self.challenge.limit_ms

    def _begin(self) -> None:
        """Put the controls back, and run up to the moment at which the learner takes over."""
        self._positions = {name: control.start for name, control in self._controls.items()}
        self.passed, self._best = False, 0.0
        super()._begin()
        for at_ms, fault in self.challenge.faults:
            self.advance(at_ms)
            self.inject(fault)
        self.advance(self.challenge.begins_ms)

    def _share(self) -> float:
        return Sample.total(self.recent(self.challenge.hold_ms)).share(self.challenge.within_ms)

    def _point(self) -> dict[str, Any]:
        return {**super()._point(), "share": self._share()}

    def _status(self) -> dict[str, Any]:
        return {**super()._status(), "passed": self.passed}

    def _end_sample(self) -> None:
        super()._end_sample()
        challenge, share = self.challenge, self._points[-1]["share"]
        if self.now_ms < challenge.begins_ms + challenge.hold_ms:
            return
        self._best = max(self._best, share)
        if share >= challenge.share:
            self.passed = True
            progress.add_record("passed", challenge.name)
            seconds = (self.now_ms - challenge.begins_ms) / 1000
            parts = (f"Solved in {seconds:.0f} s.", challenge.explanation, progress.save_pending())
            self.ending = " ".join(filter(None, parts))
        elif self.now_ms >= self._end_ms:
            self.ending = (
                f"Time is up. At best, {int(self._best * 100)}% of the requests were answered "
                f"within {challenge.within_ms / 1000:g} s. Read the hint, and start over."
            )

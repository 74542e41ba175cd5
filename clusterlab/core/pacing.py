"""Who may move a running cluster's clock: its views, and the calls that wait for it."""

import math
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Protocol


class Pacing(Protocol):
    """How a view controls the clock of a simulated or live cluster."""

    is_paused: bool
    """Whether the clock is held until the learner resumes it. Waiting cells then say so."""
    speed: float
    """The ratio of cluster time to real time. Change it only while the clock is held."""
    error: Exception | None
    """The exception that has stopped the clock, if any."""

    @property
    def is_held(self) -> bool:
        """Whether the clock moves only through `move_to`."""

    def hold(self) -> None:
        """Stop the clock, and finish the steps that are due."""

    def release(self) -> None:
        """Let the clock run by itself, as far as the cluster's `Demand` allows."""

    def next_due_ms(self) -> float:
        """Return when the next timer or message may be due, or infinity if there is none."""

    def move_to(self, at_ms: float) -> None:
        """Move the held clock forward, as far as the `Demand` allows, and run the due steps."""

    def count_events(self) -> int:
        """Return the length of the trace, which doesn't end in the middle of a step."""


class Demand:
    """The calls that wait for a cluster's clock.

    After `mark` or `rewind`, the clock moves only on demand, as in a simulation that nobody
    watches. Otherwise, each future would last as long as the learner took to start the next one.
    """

    def __init__(self) -> None:
        self.is_required = False
        """Whether the clock moves only while a call waits for it."""
        self.on_change: Callable[[], None] | None = None
        """Called when `is_resting` may have changed, for a clock that has to be told."""
        self._waits: dict[object, tuple[float, Callable[[], bool] | None]] = {}

    @property
    def is_resting(self) -> bool:
        """Whether the clock has to stand still, because no call waits for it."""
        return self.is_required and not self._waits

    def require(self, *, is_required: bool) -> None:
        """Let the clock move only on demand from now on, or also without it."""
        self.is_required = is_required
        self._report()

    @contextmanager
    def waiting(
        self, end_ms: float = math.inf, is_over: Callable[[], bool] | None = None
    ) -> Iterator[None]:
        """Let the clock move during this block, until `end_ms` or until `is_over()` is true."""
        key = object()
        try:
            self._waits[key] = end_ms, is_over
            if self.is_required:
                self._report()
            yield
        finally:
            self._waits.pop(key, None)
            if self.is_required:
                self._report()

    def limit_ms(self) -> float:
        """Return the time that the clock may reach, unless a step ends a wait before then."""
        if not self.is_required:
            return math.inf
        waits = tuple(self._waits.values())  # other threads add theirs
        ends = (end_ms for end_ms, is_over in waits if not (is_over and is_over()))
        return max(ends, default=-math.inf)

    def _report(self) -> None:
        if (on_change := self.on_change) is not None:
            on_change()

"""The base class of searches that sample single runs, because there are too many to try them all.

Their counterexamples are real, but they prove nothing.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Sequence
from contextlib import suppress
from random import Random

from clusterlab.check.search.moves import Move
from clusterlab.check.search.report import Report
from clusterlab.check.search.rows import Fields
from clusterlab.check.search.synchronous import SynchronousSearch
from clusterlab.core.errors import LimitReached

RUN_STEPS_MAX = 200


class SampledSearch(SynchronousSearch, ABC):
    """Samples runs, with as many steps in total as the limit on states."""

    @abstractmethod
    def _start_run(self, starts: Sequence[int]) -> int:
        """Forget the previous run, and return one of `starts` or another state that was visited."""

    @abstractmethod
    def _choose(self, fields: Fields) -> tuple[Move, int] | None:
        """Return the run's next move and the state after it, or None to end the run."""

    def _search(self, requests: Sequence[tuple[int, int]], prefix: Sequence[Move | str]) -> Report:
        starts = self._initial_frontier(requests, prefix)
        if isinstance(starts, Report):
            return starts
        self._random = Random(0)
        with suppress(LimitReached):  # a limit on handler calls only makes the sample smaller
            if (report := self._sample(starts)) is not None:
                return report
        return self._report("not finished", explanation="only a sample of the runs was tried")

    def _sample(self, starts: Sequence[int]) -> Report | None:
        steps = 0
        while steps < self.limits.states:
            self._next: int | None = self._start_run(starts)
            for depth in range(RUN_STEPS_MAX):
                if (state := self._next) is None:
                    break
                self._next, self.depth, steps = None, max(self.depth, depth), steps + 1
                if isinstance(result := self._expand([state], []), Report):
                    return result
                if result is not None:
                    _, move, violation = result
                    return self._violation_report(state, violation, move)
        return None

    def _successors(self, fields: Fields) -> Iterable[tuple[Move, int]]:
        if (chosen := self._choose(fields)) is None:
            return ()
        _, self._next = chosen
        return [chosen]

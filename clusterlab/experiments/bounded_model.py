"""Bounded models, which let the model checker answer an experiment's question.

An experiment's script follows a single execution. Its bounded models use the same node classes, but
with only a few nodes and events, so that `clusterlab run NAME --engine check` can explore every
interleaving or find the shortest counterexample. The models are asynchronous: any timer can fire at
any moment.
"""

import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from itertools import count
from typing import Any, NamedTuple, TypeAlias

from clusterlab.check.explore import explore
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model, ModelFactory
from clusterlab.check.search.report import ProgressHook, Report
from clusterlab.core.node import Node

ClusterFactory: TypeAlias = Callable[[type[Any]], Iterable[Node]]
"""A function that builds a model's nodes from a class, such as `lambda server: server.group(3)`."""


class LargerBoundsResult(NamedTuple):
    """The result of checking a model with larger bounds than the model declares."""

    report: Report
    increase: int
    """How much was added to each bound."""
    is_finished: bool
    """Whether the search finished. An unfinished search went as deep as the time limit allowed."""

    def describe(self) -> str:
        """Describe this result in a clause that can follow the result for the original bounds."""
        where = f"with each bound raised by {self.increase}"
        if self.report.verdict == "violated":
            return f"{where}, there is a violation: {self.report.explanation}"
        if not self.is_finished:
            where += f", up to a depth of {self.report.depth} steps"
        return f"also none {where} ({self.report.states:,} states)"


@dataclass(eq=False)
class BoundedModel:
    """A model that belongs to an experiment, with the result that the experiment expects.

    Args:
        description: A short description of the model.
        node: The node class to check, unless the caller passes a different class.
        model_for: A function that builds the `Model` from a node class.
        breaks: The name of the property that is expected to fail, or None if all should hold.
    """

    description: str
    node: type[Node]
    model_for: ModelFactory
    breaks: str | None = None

    def explore(self, progress: ProgressHook = None, node: type[Node] | None = None) -> Report:
        """Explore every interleaving breadth-first, optionally with a different `node` class."""
        return self._run_search(self.model_for(node or self.node), progress=progress)

    def explore_further(
        self, seconds: float, node: type[Node] | None = None
    ) -> LargerBoundsResult | None:
        """Check larger and larger versions of the model for up to `seconds`.

        Each round adds one to every nonzero bound on timers, crashes, partitions and depth.

        Returns:
            The first violation that is found. If there is no violation, the result is for the
            largest model that was fully checked, or is partial if no round finished. If there are
            no bounds to raise, the result is None.
        """
        end = time.monotonic() + seconds
        model, finished = self.model_for(node or self.node), None
        for increase in count(1):
            bounds, left_s = _raised(model.bounds, increase), end - time.monotonic()
            if left_s <= 0 or bounds == model.bounds:
                break
            larger = replace(model, bounds=replace(bounds, seconds_max=left_s))
            report = self._run_search(larger, check_determinism=False)
            if report.interrupted:
                raise KeyboardInterrupt
            if report.verdict == "violated":
                return LargerBoundsResult(report, increase, is_finished=False)
            if not report.ok and not _reached_depth(report, bounds):
                return finished or LargerBoundsResult(report, increase, is_finished=False)
            finished = LargerBoundsResult(report, increase, is_finished=True)
        return finished

    def is_as_expected(self, report: Report) -> bool:
        """Return whether the search found what the experiment expects."""
        if self.breaks is not None:
            return report.property == self.breaks
        return report.ok or _reached_depth(report, self.model_for(self.node).bounds)

    def describe(self, report: Report) -> str:
        """Describe the result of a search in one line."""
        if report.verdict == "violated":
            return f"after {len(report.path)} steps: {report.explanation}"
        if _reached_depth(report, self.model_for(self.node).bounds):
            return f"no violation within {report.depth} more steps ({report.states:,} states)"
        if report.ok:
            return f"no violation in any interleaving ({report.states:,} states)"
        return str(report)

    def _run_search(
        self, model: Model, *, progress: ProgressHook = None, check_determinism: bool = True
    ) -> Report:
        return explore(model, progress=progress, check_determinism=check_determinism)


def _raised(bounds: Bounds, increase: int) -> Bounds:
    """Return the bounds with `increase` added to each nonzero limit."""

    def raised(limit: int) -> int:
        return limit and limit + increase

    timers = bounds.timers
    if isinstance(timers, Mapping):
        timers = {kind: raised(limit) for kind, limit in timers.items()}
    elif timers is not None:
        timers = raised(timers)
    return replace(
        bounds,
        timers=timers,
        crashes=raised(bounds.crashes),
        partitions=raised(bounds.partitions),
        depth_max=bounds.depth_max and raised(bounds.depth_max),
    )


def _reached_depth(report: Report, bounds: Bounds) -> bool:
    """Return whether the search of an infinite state space went as deep as `depth_max`."""
    is_cut_off = report.verdict == "not finished" and not report.unreached
    return is_cut_off and report.depth == bounds.depth_max

"""Bounded models, which let the model checker answer an experiment's question.

An experiment's script follows a single execution. Its bounded models use the same node classes, but
with only a few nodes and events, so that `clusterlab run NAME --engine check` can explore every
interleaving or find the shortest counterexample. The models are asynchronous: any timer can fire at
any moment.
"""

import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from types import MappingProxyType
from typing import Any, NamedTuple, TypeAlias

from clusterlab.check.explore import explore
from clusterlab.check.search.report import ProgressHook, Report
from clusterlab.core.node import Node

Nodes: TypeAlias = Callable[[type[Any]], Iterable[Node]]
"""A function that builds a model's nodes from a class, such as `lambda server: server.group(3)`."""


class LargerWorldResult(NamedTuple):
    """The result of checking a model with larger bounds than the model declares."""

    report: Report
    more: int
    """How much was added to each bound."""
    whole: bool
    """Whether the search finished. An unfinished search went as deep as the time limit allowed."""

    def told(self) -> str:
        """Describe this result in a clause that can follow the result for the original bounds."""
        if self.report.verdict == "violated":
            return (
                f"with each bound raised by {self.more}, there is a violation: "
                f"{self.report.explanation}"
            )
        where = f"with each bound raised by {self.more}"
        if not self.whole:
            where += f", up to a depth of {self.report.depth} steps"
        return f"also none {where} ({self.report.states:,} states)"


@dataclass(init=False, eq=False)
class SmallWorld:
    """A bounded model: a few nodes, the events that can occur, and the properties to check."""

    about: str
    """A short description of the model."""
    node: type[Node]
    """The node class to check, unless the caller passes a different class."""
    nodes: Nodes
    bounds: Mapping[str, Any]
    """Keyword arguments for `explore`, such as the properties, the network and the bounds."""
    breaks: str | None
    """The name of the property that is expected to fail, or None if all properties should hold."""

    def __init__(
        self,
        about: str,
        node: type[Node],
        nodes: Nodes,
        bounds: Mapping[str, Any] = MappingProxyType({}),
        breaks: str | None = None,
        **more: Any,
    ) -> None:
        self.about, self.node, self.nodes, self.breaks = about, node, nodes, breaks
        self.bounds = {**bounds, **more}

    def explore(self, progress: ProgressHook = None, node: type[Node] | None = None) -> Report:
        """Explore every interleaving breadth-first, optionally with a different `node` class."""
        return explore(self.nodes(node or self.node), progress=progress, **self.bounds)

    def explore_further(
        self, seconds: float, node: type[Node] | None = None
    ) -> LargerWorldResult | None:
        """Check larger and larger versions of the model for up to `seconds`.

        Each round adds one to every nonzero bound on timers, crashes, partitions and depth.

        Returns:
            The first violation that is found. If there is no violation, the result is for the
            largest model that was fully checked, or is partial if no round finished. If there are
            no bounds to raise, the result is None.
        """
        end = time.monotonic() + seconds
        whole = deep = None
        more = 1
        while (left := end - time.monotonic()) > 0 and self._larger(more) != self.bounds:
            bounds = {**self._larger(more), "seconds_max": left, "check_determinism": False}
            report = explore(self.nodes(node or self.node), **bounds)
            if report.interrupted:
                raise KeyboardInterrupt
            if report.verdict == "violated":
                return LargerWorldResult(report, more, whole=False)
            if not report.ok and not _is_as_deep(report, bounds.get("depth_max")):
                deep = LargerWorldResult(report, more, whole=False)
                break
            whole = LargerWorldResult(report, more, whole=True)
            more += 1
        return whole or deep

    def _larger(self, more: int) -> dict[str, Any]:
        """Return the bounds with `more` added to each nonzero limit."""
        bounds = dict(self.bounds)
        for name in ("crashes", "partitions", "depth_max"):
            if bounds.get(name):
                bounds[name] += more
        timers = bounds.get("timers")
        if isinstance(timers, Mapping):
            bounds["timers"] = {kind: n + more if n else 0 for kind, n in timers.items()}
        elif timers:
            bounds["timers"] = timers + more
        return bounds

    def is_as_expected(self, report: Report) -> bool:
        """Return whether the search found what the experiment expects."""
        if self.breaks is not None:
            return report.property == self.breaks
        return report.ok or self._is_as_deep_as_asked(report)

    def _is_as_deep_as_asked(self, report: Report) -> bool:
        """Return whether the search of an infinite state space reached `depth_max`."""
        return _is_as_deep(report, self.bounds.get("depth_max"))

    def told(self, report: Report) -> str:
        """Describe the result of a search in one line."""
        if report.verdict == "violated":
            return f"after {len(report.path)} steps: {report.explanation}"
        if self._is_as_deep_as_asked(report):
            return f"no violation within {report.depth} more steps ({report.states:,} states)"
        return (
            f"no violation in any interleaving ({report.states:,} states)"
            if report.ok
            else str(report)
        )


def _is_as_deep(report: Report, asked: int | None) -> bool:
    return report.verdict == "not finished" and not report.never and report.depth == asked

"""Search for an order of the writes that the reads leave unordered.

An acyclic graph doesn't prove a level if some ww edges are unknown, because every way of adding
them may close a cycle. Deciding this is NP-complete (Papadimitriou, "The Serializability of
Concurrent Database Updates", 1979), so the search has a budget.
"""

from collections.abc import Iterable, Iterator
from heapq import heapify, heappop, heappush
from itertools import pairwise
from typing import NamedTuple, TypeAlias

from clusterlab.histories.isolation.graph import DATA, ORDER_KINDS
from clusterlab.histories.isolation.inference import Inference, Unordered
from clusterlab.histories.isolation.levels import Level, Strength

MAX_VISITS = 400_000
"""The search stops after it has sorted this many nodes in total."""

Choice: TypeAlias = tuple[Unordered, int, int]
"""A decision that one writer of a key comes before another."""


class Outcome(NamedTuple):
    """Whether an order exists (None if the budget ran out), and the writes that were tried."""

    exists: bool | None
    tried: list[Choice]


class WriteOrderSearch:
    """A backtracking search that decides the order of two writes at a time."""

    def __init__(self, known: Inference, level: Level) -> None:
        graph = known.graph
        self._unordered = known.unordered
        self._has_snapshots = level.strength == Strength.SNAPSHOT
        build = graph.event_adjacency if self._has_snapshots else graph.adjacency
        self._graph = build(range(len(graph.edges)), DATA | ORDER_KINDS[level.order])
        # Writes usually take effect in the order in which they complete, so try that order first.
        self._times = dict.fromkeys(self._graph, -1.0)
        for node, txn in enumerate(known.transactions):
            self._times[~node] = txn.start
            self._times[node] = txn.end if txn.outcome == "ok" else txn.start

    def run(self) -> Outcome:
        """Search until an order is found, all orders have failed, or the budget runs out."""
        pending: list[list[Choice]] = [[]]
        tried: list[Choice] = []
        visits = 0
        while pending:
            if visits > MAX_VISITS:
                return Outcome(None, tried)
            choices = pending.pop()
            visits += 2 * len(self._graph)
            ranks = self._sort(choices)
            if ranks is None:
                continue
            guess = [
                (writes, earlier, later)
                for writes in self._unordered
                for earlier, later in pairwise(sorted(writes.readers, key=ranks.__getitem__))
            ]
            conflicts = (c for c in guess if any(ranks[a] > ranks[b] for a, b in self._edges(c)))
            conflict = next(conflicts, None)
            if conflict is None or self._sort(guess) is not None:
                return Outcome(True, tried)
            tried.append(conflict)
            writes, earlier, later = conflict
            pending += [[*choices, (writes, later, earlier)], [*choices, conflict]]
        return Outcome(False, tried)

    def _edges(self, choice: Choice) -> Iterator[tuple[int, int]]:
        """Yield the ww edge and the rw edges that follow from a choice."""
        writes, earlier, later = choice
        yield earlier, ~later if self._has_snapshots else later
        for reader in writes.readers[earlier]:
            if reader != later:
                yield ~reader if self._has_snapshots else reader, later

    def _sort(self, choices: Iterable[Choice]) -> dict[int, int] | None:
        """Return each node's rank in a topological order, or None if there is a cycle."""
        graph = dict(self._graph)
        for choice in choices:
            for source, target in self._edges(choice):
                if graph[source] is self._graph[source]:
                    graph[source] = list(graph[source])
                graph[source].append(target)
        waiting = dict.fromkeys(graph, 0)
        for targets in graph.values():
            for target in targets:
                waiting[target] += 1
        ready = [(self._times[node], node) for node, count in waiting.items() if not count]
        heapify(ready)
        ranks: dict[int, int] = {}
        while ready:
            _, node = heappop(ready)
            ranks[node] = len(ranks)
            for target in graph[node]:
                waiting[target] -= 1
                if not waiting[target]:
                    heappush(ready, (self._times[target], target))
        return ranks if len(ranks) == len(graph) else None

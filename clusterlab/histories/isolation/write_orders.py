"""Search for an order of the writes that the reads leave unordered.

An acyclic graph doesn't prove a level if some ww edges are unknown, because every way of adding
them may close a cycle. Deciding this is NP-complete (Papadimitriou, "The Serializability of
Concurrent Database Updates", 1979), so the search has a budget. Before each decision, it orders
every pair of writes whose opposite order would close a cycle, as Cobra does (Tan et al., 2020).
"""

from collections.abc import Iterable, Iterator
from heapq import heapify, heappop, heappush
from itertools import combinations, pairwise
from math import comb
from typing import NamedTuple, TypeAlias

from clusterlab.histories.isolation.graph import DATA, ORDER_KINDS, Adjacency, cyclic_components
from clusterlab.histories.isolation.inference import Inference, UnorderedWrites
from clusterlab.histories.isolation.levels import Level, Strength

MAX_STEPS = 1_000_000
"""The search stops after it has visited this many nodes and pairs of writes in total."""
MAX_TRANSACTIONS, MAX_PAIRS = 10_000, 300_000
"""A larger history only gets one guess, because the search needs quadratic memory."""

Choice: TypeAlias = tuple[UnorderedWrites, int, int]
"""A decision that one writer of a key comes before another."""


class WriteOrderResult(NamedTuple):
    """Whether an order exists, or None if the budget ran out."""

    exists: bool | None
    conflicts: list[Choice]
    """The choices that led to cycles."""


class WriteOrderSearch:
    """A backtracking search that decides the order of two writes at a time."""

    def __init__(self, inference: Inference, level: Level) -> None:
        graph = inference.graph
        self._size, self._unordered = graph.size, inference.unordered
        self._has_snapshots = level.strength == Strength.SNAPSHOT
        build = graph.event_adjacency if self._has_snapshots else graph.adjacency
        self._graph = build(range(len(graph.edges)), DATA | ORDER_KINDS[level.order])
        # Writes usually take effect in the order in which they complete, so try that order first.
        self._times = dict.fromkeys(self._graph, -1.0)
        for node, txn in enumerate(inference.transactions):
            self._times[~node] = txn.start
            self._times[node] = txn.end if txn.outcome == "ok" else txn.start

    def run(self) -> WriteOrderResult:
        """Search until an order is found, all orders have failed, or the budget runs out."""
        ranks = self._sort(self._graph)
        if ranks is None:
            return WriteOrderResult(False, [])
        if not self._conflicts(ranks):
            return WriteOrderResult(True, [])
        pair_count = sum(comb(len(writes.readers), 2) for writes in self._unordered)
        if self._size > MAX_TRANSACTIONS or pair_count > MAX_PAIRS:
            return WriteOrderResult(None, [])
        pairs = [(w, a, b) for w in self._unordered for a, b in combinations(w.readers, 2)]
        pending: list[tuple[Adjacency, list[Choice], list[Choice]]] = [(self._graph, [], pairs)]
        culprits: list[Choice] = []
        steps = 0
        while pending and steps <= MAX_STEPS:
            graph, choices, pairs = pending.pop()
            steps += 3 * len(graph) + len(pairs)
            graph = self._extended(graph, choices)
            ranks = self._sort(graph)
            if ranks is None:
                culprits += self._on_a_cycle(graph, choices)
                continue
            forced, pairs = self._forced(graph, ranks, pairs)
            if forced:
                pending.append((graph, forced, pairs))
                continue
            conflicts = self._conflicts(ranks)
            if not conflicts:
                return WriteOrderResult(True, [])
            writes, earlier, later = conflicts[0]
            pending += [(graph, [(writes, later, earlier)], pairs), (graph, conflicts[:1], pairs)]
            if len(conflicts) > 1:
                pending.append((graph, conflicts, pairs))  # a shortcut: decide them all at once
        return WriteOrderResult(None if pending else False, culprits)

    def _edges(self, choice: Choice) -> Iterator[tuple[int, int]]:
        """Yield the ww edge and the rw edges that follow from a choice."""
        writes, earlier, later = choice
        yield earlier, ~later if self._has_snapshots else later
        for reader in writes.readers[earlier]:
            if reader != later:
                yield ~reader if self._has_snapshots else reader, later

    def _conflicts(self, ranks: dict[int, int]) -> list[Choice]:
        """Order the writes by rank. Return [] if that works, or else the choices that may not."""
        guess = [
            (writes, earlier, later)
            for writes in self._unordered
            for earlier, later in pairwise(sorted(writes.readers, key=lambda writer: ranks[writer]))
        ]
        conflicts = [c for c in guess if any(ranks[a] > ranks[b] for a, b in self._edges(c))]
        return conflicts if conflicts and not self._sort(self._extended(self._graph, guess)) else []

    def _forced(
        self, graph: Adjacency, ranks: dict[int, int], pairs: list[Choice]
    ) -> tuple[list[Choice], list[Choice]]:
        """Return the choices whose opposite would close a cycle, and the pairs that stay open."""
        size = self._size
        reachable: dict[int, int] = {}  # bit `size + n` is set if there is a path to node n
        for node in reversed(ranks):
            bits = 1 << (size + node) if node < size else 0
            for target in graph[node]:
                bits |= reachable[target]
            reachable[node] = bits

        def has_path(source: int, target: int) -> bool:
            return ranks[source] < ranks[target] and bool(reachable[source] >> (size + target) & 1)

        forced, undecided = [], []
        for writes, writer, other in pairs:
            forward, backward = (writes, writer, other), (writes, other, writer)
            for choice, opposite in ((forward, backward), (backward, forward)):
                if any(has_path(target, source) for source, target in self._edges(opposite)):
                    if not all(has_path(*edge) for edge in self._edges(choice)):
                        forced.append(choice)
                    break
            else:
                undecided.append(forward)
        return forced, undecided

    def _on_a_cycle(self, graph: Adjacency, choices: list[Choice]) -> list[Choice]:
        """Return the choices that have an edge in the smallest cyclic component."""
        smallest = min(cyclic_components(graph), key=len)
        nodes = set(smallest)
        return [c for c in choices if any(nodes.issuperset(edge) for edge in self._edges(c))]

    def _extended(self, graph: Adjacency, choices: Iterable[Choice]) -> Adjacency:
        """Return a copy of the graph with the edges of these choices."""
        extended = dict(graph)
        for choice in choices:
            for source, target in self._edges(choice):
                if extended[source] is graph[source]:
                    extended[source] = list(graph[source])
                extended[source].append(target)
        return extended

    def _sort(self, graph: Adjacency) -> dict[int, int] | None:
        """Return each node's rank in a topological order, or None if there is a cycle."""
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

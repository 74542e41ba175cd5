"""Find dependency cycles, and classify them as Adya and Elle do.

Whether a forbidden cycle exists is decided exactly, in linear time, from strongly connected
components. Breadth-first searches with a limited budget then look for the shortest cycle of each
class. The budget can therefore affect which cycles are reported, but never the verdict.
"""

from collections.abc import Collection, Iterable, Iterator
from typing import NamedTuple, TypeAlias

from clusterlab.histories.isolation.anomalies import Anomaly, explain_edge
from clusterlab.histories.isolation.graph import (
    DATA,
    ORDER_KINDS,
    PROCESS,
    REALTIME,
    RW,
    WR,
    WW,
    Evidence,
    Graph,
    cyclic_components,
)
from clusterlab.histories.isolation.levels import Level, Order, Strength

MAX_STEPS = 200_000
"""The number of edges after which one pass of the search for a short cycle stops."""
SHORT_CYCLE_LENGTH = 4
"""The first pass looks only for cycles with at most this many transactions."""

CycleEdge: TypeAlias = tuple[int, int, int, Evidence]
"""A dependency between two transactions: source, target, kind and evidence."""
Visit: TypeAlias = tuple[int, int]
"""A node and a state of a `CyclePattern`."""


class CyclePattern(NamedTuple):
    """A state machine that recognizes cycles. It starts in state 0."""

    transitions: tuple[tuple[int | None, int | None, int | None], ...]
    """For each state, the next state after a wr edge, an rw edge and any other edge."""
    accepts: int
    min_length: int = 2


class CycleClass(NamedTuple):
    """A class of cycles."""

    name: str
    strength: Strength
    pattern: CyclePattern
    description: str


_ONE_RW = ((None, 1, None), (2, None, 2))
CLASSES = (
    CycleClass(
        "G0",
        Strength.UNCOMMITTED,
        CyclePattern(((None, None, 0),), 0),
        "This is a write cycle (dirty write): the transactions overwrote each other",
    ),
    CycleClass(
        "G1c",
        Strength.COMMITTED,
        CyclePattern(((1, None, None), (1, None, 1)), 1),
        "This is circular information flow: each transaction comes after a write of the next",
    ),
    CycleClass(
        "G-single-item",
        Strength.SNAPSHOT,
        CyclePattern((*_ONE_RW, (2, None, 2)), 2),
        "A transaction missed a write that must have come before it, as in read skew",
    ),
    CycleClass(
        "G-nonadjacent-item",
        Strength.SNAPSHOT,
        CyclePattern((*_ONE_RW, (2, 3, 2), (4, None, 4), (4, 3, 4)), 4, min_length=4),
        "Transactions saw writes in conflicting orders, as in a long fork",
    ),
    CycleClass(
        "G2-item",
        Strength.SERIAL,
        CyclePattern(((None, 1, None), (None, 2, None), (2, 2, 2)), 2),
        "Transactions missed each other's writes, as in write skew",
    ),
)
_ANY_CYCLE = CyclePattern(((0, 0, 0),), 0)
_NO_ADJACENT_RW = CyclePattern(((0, 1, 0), (0, None, 0)), 0)
_DATA_KINDS = dict(zip(Strength, (WW, WW | WR, DATA, DATA), strict=True))
_SUFFIXES = {Order.NONE: "", Order.PROCESS: "-process", Order.REALTIME: "-realtime"}


class CycleSearch:
    """Finds the shortest cycle of each class in a graph."""

    def __init__(self, graph: Graph) -> None:
        self._graph = graph
        self._found: dict[tuple[CycleClass, Order], list[CycleEdge]] = {}
        self._steps = 0
        self.is_exhaustive = True
        """Whether all searches finished within their budget."""

    def run(self) -> list[Anomaly]:
        """Return one cycle per class. Process and real-time edges are used only where needed."""
        everything = range(len(self._graph.edges))
        suspects: Collection[int] = everything
        by_order = {}
        for order in reversed(Order):
            components = self._components(suspects, Level(Strength.SERIAL, order))
            by_order[order] = suspects = {node for nodes in components for node in nodes}
        for order in Order:
            levels = [Level(strength, order) for strength in Strength]
            remaining = [level for level in levels if not self._is_ruled_out(level)]
            for level in remaining if by_order[order] else ():
                self._search_level(by_order[order], level)
        return [self._anomaly(*key, cycle) for key, cycle in self._found.items()]

    def _is_ruled_out(self, level: Level) -> bool:
        return any(
            level.implies(Level(cycle_class.strength, order)) for cycle_class, order in self._found
        )

    def _components(self, nodes: Collection[int], level: Level) -> list[list[int]]:
        """Return the components with cycles that `level` forbids, smallest first."""
        graph = self._graph
        build = graph.event_adjacency if level.strength == Strength.SNAPSHOT else graph.adjacency
        return sorted(cyclic_components(build(nodes, _kinds(level))), key=len)

    def _search_level(self, suspects: Collection[int], level: Level) -> None:
        components = self._components(suspects, level)
        if not components:
            return
        starts = []
        for component in components:
            members = {max(node, ~node) for node in component}
            starts += [(node, members) for node in sorted(members) if node < self._graph.size]
        for wanted in CLASSES:
            if wanted.strength == level.strength:
                self._search_class(wanted, level, starts)
        if not self._is_ruled_out(level):
            # The budget ran out. Every node of a component is on a cycle, so one search suffices.
            if level.strength == Strength.SNAPSHOT:
                start, pattern = ~min(components[0]), _NO_ADJACENT_RW
            else:
                start, pattern = min(components[0]), _ANY_CYCLE
            walk = self._shortest_walk(start, starts[0][1], _kinds(level), pattern, len(starts) * 2)
            assert walk is not None
            self._record(walk)
        if not self.is_exhaustive:
            self._shorten(level, dict(starts))

    def _shorten(self, level: Level, members: dict[int, set[int]]) -> None:
        """Search from the transactions of the shortest cycle so far, which often has a shortcut."""
        cycles = (c for key, c in self._found.items() if level == (key[0].strength, key[1]))
        cycle = min(cycles, key=len, default=[])
        readers = [source for source, _, kind, _ in cycle if kind & RW and source in members]
        for start in readers[:SHORT_CYCLE_LENGTH]:
            pattern = _NO_ADJACENT_RW if level.strength == Strength.SNAPSHOT else _ANY_CYCLE
            walk = self._shortest_walk(
                start, members[start], _kinds(level), pattern, len(cycle) - 1
            )
            if walk is not None:
                self._record(walk)

    def _search_class(
        self, wanted: CycleClass, level: Level, starts: list[tuple[int, set[int]]]
    ) -> None:
        for max_length in (SHORT_CYCLE_LENGTH, len(starts)):
            self._steps = 0
            for start, members in starts:
                best = self._found.get((wanted, level.order))
                limit = max_length if best is None else min(max_length, len(best) - 1)
                if limit < wanted.pattern.min_length:
                    return
                if self._steps > MAX_STEPS:
                    self.is_exhaustive = False
                    break
                walk = self._shortest_walk(start, members, _kinds(level), wanted.pattern, limit)
                if walk is not None:
                    self._record(walk)

    def _shortest_walk(
        self, start: int, members: set[int], kinds: int, pattern: CyclePattern, max_length: int
    ) -> list[CycleEdge] | None:
        """Return the shortest walk from `start` back to itself that matches the pattern."""
        edges, size = self._graph.edges, self._graph.size
        parents: dict[Visit, tuple[Visit, int, Evidence]] = {}
        frontier, goal = [(start, 0)], (start, pattern.accepts)
        for _ in range(max_length):
            following = []
            for visit in frontier:
                moves = pattern.transitions[visit[1]]
                pending = list(edges[visit[0]])
                for target, kind, evidence in pending:
                    state = moves[0 if kind == WR else 1 if kind & RW else 2]
                    if state is None or kind & ~kinds or target not in members:
                        continue
                    if (target, state) in parents:
                        continue
                    parents[target, state] = (visit, kind, evidence)
                    if (target, state) == goal:
                        self._steps += len(pending)
                        return _trace_back(parents, goal)
                    if target >= size:  # passing through a hub doesn't lengthen the walk
                        pending += [(to, kind, evidence) for to, _, _ in edges[target]]
                    elif target != start:
                        following.append((target, state))
                self._steps += len(pending)
            if not following:
                break
            frontier = following
        return None

    def _record(self, walk: list[CycleEdge]) -> None:
        for cycle in _simple_cycles(map(self._strongest, walk)):
            key = _classify(cycle)
            if key not in self._found or len(cycle) < len(self._found[key]):
                first = cycle.index(min(cycle, key=lambda step: step[0]))
                self._found[key] = cycle[first:] + cycle[:first]

    def _strongest(self, step: CycleEdge) -> CycleEdge:
        """Prefer a parallel ww or wr edge, because the cycle then violates more levels."""
        source, target, kind, evidence = step
        for other_target, other_kind, other_evidence in self._graph.edges[source]:
            if other_target == target and other_kind in (WW, WR) and other_kind < kind:
                kind, evidence = other_kind, other_evidence
        return source, target, kind, evidence

    def _anomaly(self, cycle_class: CycleClass, order: Order, cycle: list[CycleEdge]) -> Anomaly:
        transactions = self._graph.transactions
        edges = tuple(
            explain_edge(transactions[source], transactions[target], kind, evidence)
            for source, target, kind, evidence in cycle
        )
        description = (
            f"{cycle_class.description}."
            if order == Order.NONE
            else "The dependencies contradict the order in which "
            + ("a process ran its transactions." if order == Order.PROCESS else "transactions ran.")
        )
        involved = tuple(edge.before for edge in edges)
        level = Level(cycle_class.strength, order)
        return Anomaly(cycle_class.name + _SUFFIXES[order], description, involved, level, edges)


def _kinds(level: Level) -> int:
    return _DATA_KINDS[level.strength] | ORDER_KINDS[level.order]


def _trace_back(parents: dict[Visit, tuple[Visit, int, Evidence]], goal: Visit) -> list[CycleEdge]:
    walk: list[CycleEdge] = []
    visit = goal
    while not walk or visit != (goal[0], 0):
        previous, kind, evidence = parents[visit]
        walk.append((previous[0], visit[0], kind, evidence))
        visit = previous
    return walk[::-1]


def _simple_cycles(walk: Iterable[CycleEdge]) -> Iterator[list[CycleEdge]]:
    """Split a closed walk into cycles that visit each transaction once.

    If the walk has no adjacent rw edges, then at least one of the cycles has none either.
    """
    path: list[CycleEdge] = []
    positions: dict[int, int] = {}
    for step in walk:
        positions[step[0]] = len(path)
        path.append(step)
        if step[1] in positions:
            first = positions[step[1]]
            cycle, path[first:] = path[first:], []
            for source, *_ in cycle:
                del positions[source]
            yield cycle


def _classify(cycle: list[CycleEdge]) -> tuple[CycleClass, Order]:
    kinds = [kind for _, _, kind, _ in cycle]
    is_rw = [bool(kind & RW) for kind in kinds]
    g0, g1c, single, nonadjacent, g2 = CLASSES
    if not any(is_rw):
        cycle_class = g1c if WR in kinds else g0
    elif any(is_rw[position - 1] and is_rw[position] for position in range(len(cycle))):
        cycle_class = g2
    else:
        cycle_class = single if sum(is_rw) == 1 else nonadjacent
    if any(kind & REALTIME for kind in kinds):
        return cycle_class, Order.REALTIME
    return cycle_class, Order.PROCESS if any(kind & PROCESS for kind in kinds) else Order.NONE

"""The dependency graph for checking session guarantees.

The size of the graph is linear in the length of the history.

An edge means that one version of a key is no newer than another. To keep the graph small, it also
has auxiliary nodes called moments, each of which summarizes one session's writes or reads of a key
up to some point. A client's knowledge is a prefix of each session's operations, so one edge from a
moment of each session is enough to express that knowledge.

The guarantees are violated if the graph has a cycle through two different versions.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from collections.abc import Hashable, Iterator
from itertools import pairwise
from typing import NamedTuple, TypeAlias

from clusterlab.core.history import Operation
from clusterlab.histories.spans import Span
from clusterlab.histories.versions import Versions

READ_YOUR_WRITES, MONOTONIC_READS = "read your writes", "monotonic reads"
MONOTONIC_WRITES, WRITES_FOLLOW_READS = "monotonic writes", "writes follow reads"
LOOKED_AT = 60
"""The maximum number of versions from which to search for a shortest cycle."""

Known: TypeAlias = list[int]
"""The write count of each session, followed by the read count of each session."""


class Edge(NamedTuple):
    """An edge from an older version to a newer version.

    `by` is the evidence for the edge. It is None if the edge follows from real-time order.
    """

    older: int
    newer: int
    by: Span | None = None


Cycle: TypeAlias = "list[tuple[Edge, tuple[Operation, ...]]]"
"""A list of edges, each paired with the operations that justify the edge."""


class Knowledge:
    """A graph of the version order that the session guarantees imply."""

    def __init__(self, versions: Versions, guarantees: frozenset[str], real_time: bool) -> None:
        self._versions = versions
        self._guarantees = guarantees
        self._real_time = real_time
        self.steps = 0
        self._next: list[list[tuple[int, Span | None]]] = [[] for _ in versions.all]
        self._brings: dict[int, Known] = {}
        """The dependencies of each version: the operations that a server must have as well."""
        self._known_by: dict[int, list[tuple[int, int]]] = {}
        """For each version, the prefixes that include it, as (index into `Known`, count)."""
        self._moments: dict[Hashable, dict[int, tuple[list[int], list[int]]]] = {}
        """The moments of each key, for each index into `Known`.

        Each value is a pair of lists: the counts at which the key changed, and the corresponding
        moments.
        """
        self._live_through()

    def _edge(self, older: int, newer: int, by: Span | None = None) -> None:
        self._next[older].append((newer, by))
        self.steps += 1

    def _moment(self, before: int | None, version: int) -> int:
        """Add a moment that follows an earlier moment and a version."""
        self._next.append([])
        new = len(self._next) - 1
        self._edge(version, new)
        if before is not None:
            self._edge(before, new)
        return new

    def _live_through(self) -> None:
        """Walk through all sessions in time order, and add the edges that they imply."""
        made, seen, all_ = self._versions.made, self._versions.seen, self._versions.all
        places = {client: place for place, client in enumerate(self._versions.sessions)}
        count = len(places)
        own = {client: [0] * 2 * count for client in places}
        read = {client: [0] * 2 * count for client in places}
        due: dict[int, Known] = {}
        newest: dict[Hashable, int] = {}  # the moment at which the last write had finished
        firsts = {version.key: version.number for version in all_ if version.by is None}
        for _, span, begins in self._versions.moments:
            client, at = span.operation.client, id(span)
            if begins:
                due[at] = self._both(READ_YOUR_WRITES, own[client], MONOTONIC_READS, read[client])
            if begins and at in made:
                version = made[at]
                self._edge(firsts[version.key], version.number)
                if self._real_time and version.key in newest:
                    self._edge(newest[version.key], version.number)
                if at in seen:  # a compare-and-set
                    self._edge(seen[at].number, version.number, span)
                brings = self._both(
                    MONOTONIC_WRITES, own[client], WRITES_FOLLOW_READS, read[client]
                )
                self._brings[version.number] = brings
                self._not_newer(brings, version.key, version.number, span)
            if not begins and at in seen:
                version = seen[at]
                self._not_newer(due[at], version.key, version.number, span)
                self._learn(read[client], version.number, count + places[client])
            if not begins and at in made:
                version = made[at]
                self._learn(own[client], version.number, places[client])
                newest[version.key] = self._moment(newest.get(version.key), version.number)
            if not begins:
                due.pop(at, None)

    def _both(self, one: str, first: Known, other: str, second: Known) -> Known:
        """Combine the knowledge that two guarantees require.

        A guarantee that isn't being assumed is skipped.
        """
        if one not in self._guarantees:
            return [*second] if other in self._guarantees else [0] * len(first)
        return [*map(max, first, second)] if other in self._guarantees else [*first]

    def _learn(self, known: Known, version: int, place: int) -> None:
        """Add a version and its dependencies to a session's knowledge."""
        known[place] += 1
        if (brings := self._brings.get(version)) is not None:
            known[:] = map(max, known, brings)
        self._known_by.setdefault(version, []).append((place, known[place]))
        chains = self._moments.setdefault(self._versions.all[version].key, {})
        counts, moments = chains.setdefault(place, ([], []))
        moments.append(self._moment(moments[-1] if moments else None, version))
        counts.append(known[place])

    def _not_newer(self, known: Known, key: Hashable, version: int, by: Span) -> None:
        """Add edges to this version from every known version of the key."""
        for place, (counts, moments) in self._moments.get(key, {}).items():
            if known[place]:
                last = bisect_right(counts, known[place])
                if last:
                    self._edge(moments[last - 1], version, by)
            self.steps += 1

    # --- contradictions ---

    def contradiction(self) -> Cycle | None:
        """Return a shortest cycle of versions, or None if the versions can be ordered."""
        versions = len(self._versions.all)
        starts = []
        part = [-1] * len(self._next)
        for number, nodes in enumerate(_strong_parts(self._next)):
            both = [node for node in nodes if node < versions]
            if len(both) > 1:
                starts += both
                for node in nodes:
                    part[node] = number
        shortest: list[tuple[int, Span | None]] = []
        for start in sorted(starts)[:LOOKED_AT]:
            cycle = self._cycle_through(start, part)
            if not shortest or len(cycle) < len(shortest):
                shortest = cycle
            if len(shortest) == 2:
                break
        if not shortest:
            return None
        around = pairwise([*shortest, shortest[0]])
        edges = [self._edge_between(a, b, by) for (a, _), (b, by) in around]
        return [(edge, self._because(edge)) for edge in edges]

    def _cycle_through(self, start: int, part: list[int]) -> list[tuple[int, Span | None]]:
        """Return the shortest cycle through `start`, with the evidence for each edge."""
        versions = len(self._versions.all)
        # A search state consists of a node and a flag that says whether the path has passed through
        # another version. A cycle through a single version is harmless, because every version is no
        # newer than itself.
        came: dict[tuple[int, bool], tuple[tuple[int, bool], Span | None]] = {}
        first = (start, False)
        queue: deque[tuple[tuple[int, bool], tuple[int, bool], Span | None]]
        queue = deque([(first, first, None)])
        while queue:
            place, before, by = queue.popleft()
            if place in came:
                continue
            came[place] = before, by
            node, left = place
            if node == start and left:
                break
            for newer, shown in sorted(self._next[node], key=lambda edge: -edge[0]):
                if part[newer] == part[start] and (newer != start or left):
                    reached = (newer, left or newer < versions), place, shown
                    queue.append(reached) if newer < versions else queue.appendleft(reached)
        found, place = [], (start, True)
        while place != first:
            before, by = came[place]
            if place[0] < versions:
                found.append((place[0], by))
            place = before
        return [found[0], *found[:0:-1]]

    def _edge_between(self, older: int, newer: int, by: Span | None) -> Edge:
        """Create an edge, using real time as its evidence if possible."""
        a, b = self._versions.all[older].by, self._versions.all[newer].by
        late = a is None or (a.end is not None and b is not None and a.end < b.begin)
        is_time = b is not None and late and (self._real_time or a is None)
        return Edge(older, newer, None if is_time else by)

    def _because(self, edge: Edge) -> tuple[Operation, ...]:
        """Return the operations that are the evidence for an edge, in causal order."""
        if edge.by is None:
            spans = (self._versions.all[number].by for number in (edge.older, edge.newer))
            return tuple(span.operation for span in spans if span is not None)
        writing = edge.by is self._versions.all[edge.newer].by
        if writing and self._versions.seen.get(id(edge.by)) == self._versions.all[edge.older]:
            maker = self._versions.all[edge.older].by
            return (*(() if maker is None else (maker.operation,)), edge.by.operation)
        return (*self._path(edge.older, edge.by, writing), edge.by.operation)

    def _path(self, version: int, span: Span, writing: bool) -> tuple[Operation, ...]:
        """Return the operations through which the session of `span` had learned of a version."""
        by_writing = MONOTONIC_WRITES if writing else READ_YOUR_WRITES
        by_reading = WRITES_FOLLOW_READS if writing else MONOTONIC_READS
        made, seen = self._versions.made, self._versions.seen
        found: tuple[Operation, ...] | None = None
        for _, other, begins in self._versions.moments:
            if other.operation.client != span.operation.client or begins:
                continue
            if other.end is None or other.end > span.begin:
                continue
            known = [made.get(id(other))] if by_writing in self._guarantees else []
            known += [seen.get(id(other))] if by_reading in self._guarantees else []
            for one in known:
                if one is None:
                    continue
                if one.number == version:
                    return (other.operation,)
                if found is None and self._brings_too(one.number, version):
                    assert one.by is not None
                    through = self._path(version, one.by, writing=True)
                    step = () if one.by is other else (one.by.operation,)
                    found = (*through, *step, other.operation)
        assert found is not None, "the session knew it"
        return found

    def _brings_too(self, one: int, other: int) -> bool:
        """Whether a server that has one version must also have the other version."""
        brings = self._brings.get(one)
        told = self._known_by.get(other, ())
        return brings is not None and any(brings[place] >= count for place, count in told)


def _strong_parts(edges: list[list[tuple[int, Span | None]]]) -> Iterator[list[int]]:
    """Yield the strongly connected components of a graph (Tarjan 1972), iteratively."""
    index, low = [0] * len(edges), [0] * len(edges)
    stack: list[int] = []
    count = 0
    for root in range(len(edges)):
        if index[root]:
            continue
        path: list[tuple[int, Iterator[tuple[int, Span | None]]]] = []
        entering: int | None = root
        while entering is not None or path:
            if entering is not None:
                count += 1
                index[entering] = low[entering] = count
                stack.append(entering)
                path.append((entering, iter(edges[entering])))
            node, rest = path[-1]
            entering = None
            for newer, _ in rest:
                if not index[newer]:
                    entering = newer
                    break
                low[node] = min(low[node], low[newer])
            if entering is not None:
                continue
            path.pop()
            if path:
                low[path[-1][0]] = min(low[path[-1][0]], low[node])
            if low[node] == index[node]:
                part: list[int] = []
                while not part or part[-1] != node:
                    part.append(stack.pop())
                    # finished, so it can't lower another node's low-link
                    low[part[-1]] = len(edges) + 1
                yield part

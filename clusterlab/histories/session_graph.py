"""The dependency graph for checking session guarantees.

The size of the graph is linear in the length of the history.

An edge means that one version of a key is no newer than another. To keep the graph small, it also
has auxiliary nodes called moments, each of which summarizes one session's writes or reads of a key
up to some point. A client's knowledge is a prefix of each session's operations, so one edge from a
moment of each session is enough to express that knowledge.

The guarantees are violated if the graph has a cycle through two different versions.
"""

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
MAX_CYCLE_STARTS = 60
"""The maximum number of versions from which to search for a shortest cycle."""

VersionVector: TypeAlias = list[int]
"""The write count of each session, followed by the read count of each session."""


class Edge(NamedTuple):
    """An edge from an older version to a newer version.

    `by` is the evidence for the edge. It is None if the edge follows from real-time order.
    """

    older: int
    newer: int
    by: Span | None = None


type Cycle = list[tuple[Edge, tuple[Operation, ...]]]
"""A list of edges, each paired with the operations that justify the edge."""


class SessionGraph:
    """A graph of the version order that the session guarantees imply."""

    def __init__(self, versions: Versions, guarantees: frozenset[str], real_time: bool) -> None:
        self._versions = versions
        self._guarantees = guarantees
        self._real_time = real_time
        self.steps = 0
        self._successors: list[list[tuple[int, Span | None]]] = [[] for _ in versions.all]
        self._dependencies: dict[int, VersionVector] = {}
        """The dependencies of each version: the operations that a server must have as well."""
        self._known_by: dict[int, list[tuple[int, int]]] = {}
        """For each version, the prefixes that include it, as (index into a vector, count)."""
        self._moments: dict[Hashable, dict[int, tuple[list[int], list[int]]]] = {}
        """The moments of each key, for each index into `VersionVector`.

        Each value is a pair of lists: the counts at which the key changed, and the corresponding
        moments.
        """
        self._add_session_edges()

    def _add_edge(self, older: int, newer: int, by: Span | None = None) -> None:
        self._successors[older].append((newer, by))
        self.steps += 1

    def _add_moment(self, before: int | None, version: int) -> int:
        """Add a moment that follows an earlier moment and a version."""
        self._successors.append([])
        new = len(self._successors) - 1
        self._add_edge(version, new)
        if before is not None:
            self._add_edge(before, new)
        return new

    def _add_session_edges(self) -> None:
        """Walk through all sessions in time order, and add the edges that they imply."""
        made, seen, all_ = self._versions.made, self._versions.seen, self._versions.all
        slots = {client: slot for slot, client in enumerate(self._versions.sessions)}
        count = len(slots)
        own = {client: [0] * 2 * count for client in slots}
        read = {client: [0] * 2 * count for client in slots}
        due: dict[int, VersionVector] = {}
        newest: dict[Hashable, int] = {}  # the moment at which the last write had finished
        initial_versions = {version.key: version.number for version in all_ if version.by is None}
        for _, span, begins in self._versions.moments:
            client, at = span.operation.client, id(span)
            if begins:
                due[at] = self._combine(
                    READ_YOUR_WRITES, own[client], MONOTONIC_READS, read[client]
                )
            if begins and at in made:
                version = made[at]
                self._add_edge(initial_versions[version.key], version.number)
                if self._real_time and version.key in newest:
                    self._add_edge(newest[version.key], version.number)
                if at in seen:  # a compare-and-set
                    self._add_edge(seen[at].number, version.number, span)
                dependencies = self._combine(
                    MONOTONIC_WRITES, own[client], WRITES_FOLLOW_READS, read[client]
                )
                self._dependencies[version.number] = dependencies
                self._add_edges_from_known(dependencies, version.key, version.number, span)
            if not begins and at in seen:
                version = seen[at]
                self._add_edges_from_known(due[at], version.key, version.number, span)
                self._learn(read[client], version.number, count + slots[client])
            if not begins and at in made:
                version = made[at]
                self._learn(own[client], version.number, slots[client])
                newest[version.key] = self._add_moment(newest.get(version.key), version.number)
            if not begins:
                due.pop(at, None)

    def _combine(
        self, guarantee: str, first: VersionVector, other: str, second: VersionVector
    ) -> VersionVector:
        """Combine the knowledge that two guarantees require.

        A guarantee that isn't being assumed is skipped.
        """
        if guarantee not in self._guarantees:
            return [*second] if other in self._guarantees else [0] * len(first)
        return [*map(max, first, second)] if other in self._guarantees else [*first]

    def _learn(self, known: VersionVector, version: int, slot: int) -> None:
        """Add a version and its dependencies to a session's knowledge."""
        known[slot] += 1
        if (dependencies := self._dependencies.get(version)) is not None:
            known[:] = map(max, known, dependencies)
        self._known_by.setdefault(version, []).append((slot, known[slot]))
        chains = self._moments.setdefault(self._versions.all[version].key, {})
        counts, moments = chains.setdefault(slot, ([], []))
        moments.append(self._add_moment(moments[-1] if moments else None, version))
        counts.append(known[slot])

    def _add_edges_from_known(
        self, known: VersionVector, key: Hashable, version: int, by: Span
    ) -> None:
        """Add edges to this version from every known version of the key."""
        for slot, (counts, moments) in self._moments.get(key, {}).items():
            if known[slot]:
                last = bisect_right(counts, known[slot])
                if last:
                    self._add_edge(moments[last - 1], version, by)
            self.steps += 1

    # --- contradictions ---

    def find_cycle(self) -> Cycle | None:
        """Return a shortest cycle of versions, or None if the versions can be ordered."""
        versions = len(self._versions.all)
        starts = []
        part = [-1] * len(self._successors)
        for number, nodes in enumerate(_strong_components(self._successors)):
            both = [node for node in nodes if node < versions]
            if len(both) > 1:
                starts += both
                for node in nodes:
                    part[node] = number
        shortest: list[tuple[int, Span | None]] = []
        for start in sorted(starts)[:MAX_CYCLE_STARTS]:
            cycle = self._cycle_through(start, part)
            if not shortest or len(cycle) < len(shortest):
                shortest = cycle
            if len(shortest) == 2:
                break
        if not shortest:
            return None
        around = pairwise([*shortest, shortest[0]])
        edges = [self._edge_between(a, b, by) for (a, _), (b, by) in around]
        return [(edge, self._evidence(edge)) for edge in edges]

    def _cycle_through(self, start: int, part: list[int]) -> list[tuple[int, Span | None]]:
        """Return the shortest cycle through `start`, with the evidence for each edge."""
        versions = len(self._versions.all)
        # A search state consists of a node and a flag that says whether the path has passed through
        # another version. A cycle through a single version is harmless, because every version is no
        # newer than itself.
        parents: dict[tuple[int, bool], tuple[tuple[int, bool], Span | None]] = {}
        first = (start, False)
        queue: deque[tuple[tuple[int, bool], tuple[int, bool], Span | None]]
        queue = deque([(first, first, None)])
        while queue:
            place, before, by = queue.popleft()
            if place in parents:
                continue
            parents[place] = before, by
            node, left = place
            if node == start and left:
                break
            for newer, shown in sorted(self._successors[node], key=lambda edge: -edge[0]):
                if part[newer] == part[start] and (newer != start or left):
                    reached = (newer, left or newer < versions), place, shown
                    queue.append(reached) if newer < versions else queue.appendleft(reached)
        cycle, place = [], (start, True)
        while place != first:
            before, by = parents[place]
            if place[0] < versions:
                cycle.append((place[0], by))
            place = before
        return [cycle[0], *cycle[:0:-1]]

    def _edge_between(self, older: int, newer: int, by: Span | None) -> Edge:
        """Create an edge, using real time as its evidence if possible."""
        a, b = self._versions.all[older].by, self._versions.all[newer].by
        late = a is None or (a.end is not None and b is not None and a.end < b.begin)
        is_time = b is not None and late and (self._real_time or a is None)
        return Edge(older, newer, None if is_time else by)

    def _evidence(self, edge: Edge) -> tuple[Operation, ...]:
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
        shortest: tuple[Operation, ...] | None = None
        for _, other, begins in self._versions.moments:
            if other.operation.client != span.operation.client or begins:
                continue
            if other.end is None or other.end > span.begin:
                continue
            known = [made.get(id(other))] if by_writing in self._guarantees else []
            known += [seen.get(id(other))] if by_reading in self._guarantees else []
            for earlier in known:
                if earlier is None:
                    continue
                if earlier.number == version:
                    return (other.operation,)
                if shortest is None and self._depends_on(earlier.number, version):
                    assert earlier.by is not None
                    through = self._path(version, earlier.by, writing=True)
                    step = () if earlier.by is other else (earlier.by.operation,)
                    shortest = (*through, *step, other.operation)
        assert shortest is not None, "the session knew it"
        return shortest

    def _depends_on(self, version: int, other: int) -> bool:
        """Whether a server that has one version must also have the other version."""
        dependencies = self._dependencies.get(version)
        prefixes = self._known_by.get(other, ())
        return dependencies is not None and any(
            dependencies[slot] >= count for slot, count in prefixes
        )


def _strong_components(edges: list[list[tuple[int, Span | None]]]) -> Iterator[list[int]]:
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

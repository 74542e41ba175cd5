"""The dependency graph of a history.

Nodes below `size` are transactions. The other nodes are hubs, which let many transactions point to
many others with a linear number of edges. A path through hubs counts as one dependency, and all of
its edges have the same kind.
"""

from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, TypeAlias

from clusterlab.histories.isolation.levels import Order
from clusterlab.histories.isolation.transactions import Transaction

WW, WR, RW, PROCESS, REALTIME = 1, 2, 4, 8, 16
"""The kinds of edges, as bits. `RW | REALTIME` is an rw edge inferred from real-time order."""
DATA = WW | WR | RW
ORDER_KINDS = {Order.NONE: 0, Order.PROCESS: PROCESS, Order.REALTIME: PROCESS | REALTIME}

Evidence: TypeAlias = tuple[Any, Any, Any] | None
"""The key, the value that the source read or wrote, and the target's write or None."""
Edge: TypeAlias = tuple[int, int, Evidence]
"""The target, the kind and the evidence."""
Adjacency: TypeAlias = dict[int, list[int]]


class Graph:
    """Transactions and their dependencies. An edge points to the one that must come later."""

    def __init__(self, transactions: Sequence[Transaction]) -> None:
        self.transactions = transactions
        self.size = len(transactions)
        self.edges: list[list[Edge]] = [[] for _ in transactions]

    def add(self, source: int, target: int, kind: int, evidence: Evidence) -> None:
        """Add an edge, unless it would lead from a transaction to itself."""
        if source != target:
            self.edges[source].append((target, kind, evidence))

    def _add_hubs(self, targets: Sequence[int], kind: int) -> int:
        """Add a chain of hubs and return the first. The hub `first + i` leads to `targets[i:]`."""
        first = len(self.edges)
        for following, target in enumerate(targets, first + 1):
            self.edges.append([(target, kind, None), (following, kind, None)])
        if targets:
            self.edges[-1].pop()
        return first

    def add_overwrites(self, readers: Iterable[int], writers: list[int], why: Evidence) -> None:
        """Add an rw dependency from each reader to each writer other than itself."""
        if len(writers) <= 3:
            for reader in readers:
                for writer in writers:
                    self.add(reader, writer, RW, why)
            return
        forward, backward = self._add_hubs(writers, RW), self._add_hubs(writers[::-1], RW)
        positions = {writer: position for position, writer in enumerate(writers)}
        for reader in readers:
            position = positions.get(reader, -1)
            if position + 1 < len(writers):
                self.add(reader, forward + position + 1, RW, why)
            if position > 0:
                self.add(reader, backward + len(writers) - position, RW, why)

    def add_precedence(self, nodes: Sequence[int], kind: int) -> None:
        """Make each node precede those that began after it ended. `nodes` is sorted by start.

        A process runs one transaction at a time, even if its clock is too coarse to show that.
        """
        starts = [self.transactions[node].start for node in nodes]
        first = self._add_hubs(nodes, kind)
        for following, node in enumerate(nodes, 1):
            txn = self.transactions[node]
            is_in_session = kind == PROCESS and txn.outcome == "ok"
            later = following if is_in_session else bisect_right(starts, txn.end)
            if later < len(nodes):
                self.edges[node].append((first + later, kind, None))

    def adjacency(self, nodes: Collection[int], kinds: int) -> Adjacency:
        """Return the subgraph with these nodes and these kinds of edges."""
        other = ~kinds
        return {
            node: [to for to, kind, _ in self.edges[node] if not kind & other and to in nodes]
            for node in nodes
        }

    def event_adjacency(self, nodes: Collection[int], kinds: int) -> Adjacency:
        """Like `adjacency`, but split each transaction n into its snapshot ~n and its commit n.

        An rw edge means that the reader took its snapshot before the writer committed. Any other
        edge means that the source committed before the target took its snapshot. This graph has a
        cycle exactly if the dependencies have a cycle without two adjacent rw edges, which is what
        snapshot isolation forbids (Cerone and Gotsman, "Analysing Snapshot Isolation", 2016).
        """
        events: Adjacency = {}
        other, size = ~kinds, self.size
        for node in nodes:
            events[node] = after_commit = after_snapshot = []
            if node < size:
                events[~node] = after_snapshot = [node]
            for to, kind, _ in self.edges[node]:
                if not kind & other and to in nodes:
                    if kind & RW:
                        after_snapshot.append(to)
                    else:
                        after_commit.append(~to if to < size else to)
        return events


def cyclic_components(graph: Mapping[int, list[int]]) -> Iterator[list[int]]:
    """Yield the strongly connected components that have a cycle, using Tarjan's algorithm.

    This works on plain lists, because a graph object with a million edges is costly to build.
    """
    finished = len(graph)
    lowest: dict[int, int] = {}
    for root, successors in graph.items():
        if root in lowest:
            continue
        lowest[root] = 0
        stack, calls = [root], [(root, 0, iter(successors))]
        while calls:
            node, position, remaining = calls[-1]
            for target in remaining:
                reached = lowest.get(target)
                if reached is None:
                    lowest[target] = len(stack)
                    calls.append((target, len(stack), iter(graph[target])))
                    stack.append(target)
                    break
                if reached < lowest[node]:  # noqa: PLR1730 - faster than min() in this hot loop
                    lowest[node] = reached
            else:
                calls.pop()
                if lowest[node] < position:
                    parent = calls[-1][0]
                    lowest[parent] = min(lowest[parent], lowest[node])
                    continue
                component = stack[position:]
                del stack[position:]
                for member in component:
                    lowest[member] = finished
                if len(component) > 1:
                    yield component

"""Quorum systems, which define the sets of nodes that can make a decision for the cluster.

To rule out conflicting decisions, the quorums that make those decisions must intersect. Protocols
that count votes share the arithmetic in this module.
"""

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from itertools import combinations
from typing import Protocol

from clusterlab.core.errors import BadValue
from clusterlab.core.node import NodeId


def majority(n: int) -> int:
    """Return the smallest number that is more than half of `n`.

    >>> [majority(n) for n in (1, 2, 3, 4, 5)]
    [1, 2, 2, 3, 3]
    """
    return n // 2 + 1


def is_majority(votes: Collection[NodeId], members: Collection[NodeId]) -> bool:
    """Whether `votes` includes more than half of `members`. Votes from nonmembers are ignored."""
    return len(set(votes) & set(members)) >= majority(len(members))


def tolerated_failures(n: int) -> int:
    """Return how many of `n` nodes can fail while a majority remains.

    >>> [tolerated_failures(n) for n in (1, 2, 3, 4, 5)]
    [0, 0, 1, 1, 2]
    """
    return n - majority(n)


class Quorums(Protocol):
    """The interface for a quorum system: a rule that decides which sets of nodes are quorums."""

    def is_quorum(self, votes: Iterable[NodeId]) -> bool:
        """Whether the nodes in `votes` form a quorum."""

    def members(self) -> tuple[NodeId, ...]:
        """All nodes that have a vote."""

    def describe(self) -> str:
        """Describe the rule in words."""


@dataclass(frozen=True)
class Majority:
    """Majority quorums: any set of more than half of the nodes.

    >>> Majority(("a", "b", "c")).is_quorum({"a", "c"})
    True
    """

    nodes: tuple[NodeId, ...]

    def is_quorum(self, votes: Iterable[NodeId]) -> bool:
        """Whether more than half of the nodes are in `votes`."""
        return is_majority(set(votes), self.nodes)

    def members(self) -> tuple[NodeId, ...]:
        """All nodes."""
        return self.nodes

    def describe(self) -> str:
        """Describe the rule in words."""
        n = len(self.nodes)
        return f"any {majority(n)} of {n} nodes; {tolerated_failures(n)} may be down"


@dataclass(frozen=True)
class Weighted:
    """Weighted voting (Gifford 1979): a quorum has a total weight of at least `needed`.

    >>> Weighted((("a", 2), ("b", 1), ("c", 1)), needed=3).is_quorum({"a", "b"})
    True
    """

    weights: tuple[tuple[NodeId, int], ...]
    needed: int

    def __post_init__(self) -> None:
        total = sum(weight for _, weight in self.weights)
        if not 0 < self.needed <= total or any(weight < 0 for _, weight in self.weights):
            raise BadValue(
                f"Invalid quorum: `needed` is {self.needed}, and the weights add up to {total}. "
                f"Each weight must be at least 0, and `needed` must be from 1 to {total}."
            )

    def is_quorum(self, votes: Iterable[NodeId]) -> bool:
        """Whether the weights in `votes` add up to at least `needed`."""
        voters = set(votes)
        return sum(weight for node, weight in self.weights if node in voters) >= self.needed

    def members(self) -> tuple[NodeId, ...]:
        """All nodes, including those with weight 0."""
        return tuple(node for node, _ in self.weights)

    def describe(self) -> str:
        """Describe the rule in words."""
        total = sum(weight for _, weight in self.weights)
        weights_text = ", ".join(f"{node}: {weight}" for node, weight in self.weights)
        return f"a total weight of at least {self.needed} out of {total} ({weights_text})"


@dataclass(frozen=True)
class Grid:
    """Grid quorums: either one full row (`kind="row"`) or one node from each row (`"column"`).

    Every row quorum intersects every column quorum, so Flexible Paxos (Howard et al. 2016) can use
    one kind for leader election and the other for replication.
    """

    rows: tuple[tuple[NodeId, ...], ...]
    kind: str = "row"

    def __post_init__(self) -> None:
        if self.kind not in ("row", "column") or not self.rows or not all(self.rows):
            raise BadValue(
                f"The grid {self.rows} with kind={self.kind!r} is invalid. It needs at least one "
                "row, no empty rows, and kind='row' or 'column'."
            )

    def is_quorum(self, votes: Iterable[NodeId]) -> bool:
        """Whether `votes` contains a full row, or a node from each row, depending on `kind`."""
        voters = set(votes)
        if self.kind == "row":
            return any(voters.issuperset(row) for row in self.rows)
        return all(voters.intersection(row) for row in self.rows)

    def members(self) -> tuple[NodeId, ...]:
        """All nodes, row by row."""
        return tuple(node for row in self.rows for node in row)

    def describe(self) -> str:
        """Describe the rule in words."""
        shape = " / ".join(" ".join(row) for row in self.rows)
        return (
            "one whole row" if self.kind == "row" else "one node from each row"
        ) + f" of {shape}"


def find_disjoint_quorums(
    first: Quorums, second: Quorums
) -> tuple[set[NodeId], set[NodeId]] | None:
    """Find two quorums, one from each system, that don't intersect.

    Returns:
        The two quorums, or None if every pair intersects.

    Raises:
        BadValue: There are more than 20 nodes. The search tries all 2**n subsets.

    >>> find_disjoint_quorums(Majority(("a", "b", "c")), Majority(("a", "b", "c"))) is None
    True
    """
    members = sorted({*first.members(), *second.members()})
    if len(members) > 20:
        raise BadValue(
            f"{len(members)} nodes have too many quorums to compare. Use at most 20 nodes."
        )
    for size in range(len(members) + 1):
        for votes in combinations(members, size):
            rest = set(members) - set(votes)
            if first.is_quorum(votes) and second.is_quorum(rest):
                return set(votes), rest
    return None


@dataclass(frozen=True)
class Flexible:
    """Separate quorums per phase (Howard, Malkhi and Spiegelman 2016, "Flexible Paxos").

    Only quorums from different phases need to intersect. That is enough for a proposer that
    completes phase 1 to learn of any value chosen in an earlier phase 2.

    Raises:
        BadValue: The quorums don't always intersect. The message shows a disjoint pair.

    >>> Flexible.of_sizes(("a", "b", "c", "d"), phase_1=3, phase_2=2).phase_2.is_quorum(["c", "d"])
    True
    """

    phase_1: Quorums
    phase_2: Quorums

    def __post_init__(self) -> None:
        if isinstance(self.phase_1, int) or isinstance(self.phase_2, int):
            raise BadValue("To give sizes, write Flexible.of_sizes(nodes, phase_1=4, phase_2=2).")
        pair = find_disjoint_quorums(self.phase_1, self.phase_2)
        if pair is not None:
            first, second = (
                _describe_minimal_quorum(self.phase_1, pair[0]),
                _describe_minimal_quorum(self.phase_2, pair[1]),
            )
            raise BadValue(
                f"The phase 1 quorum ({first}) and the phase 2 quorum ({second}) don't intersect, "
                "so a new leader could miss a chosen value. Make one of the quorums larger. To see "
                "that happen, subclass Paxos and override has_quorum(votes)."
            )

    @classmethod
    def of_sizes(cls, nodes: tuple[NodeId, ...], phase_1: int, phase_2: int) -> Flexible:
        """Build quorums of the given sizes, whose sum must exceed the number of nodes."""
        first, second = (
            Weighted(tuple((n, 1) for n in nodes), size) for size in (phase_1, phase_2)
        )
        return cls(first, second)

    @classmethod
    def of_grid(cls, rows: tuple[tuple[NodeId, ...], ...]) -> Flexible:
        """Build grid quorums: one node from each row in phase 1, and a full row in phase 2."""
        return cls(Grid(rows, "column"), Grid(rows, "row"))


def _describe_minimal_quorum(system: Quorums, votes: set[NodeId]) -> str:
    """Return the node IDs of a minimal quorum within `votes`, separated by spaces."""
    for vote in sorted(votes):
        if system.is_quorum(votes - {vote}):
            votes = votes - {vote}
    return " ".join(sorted(votes))

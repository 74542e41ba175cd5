"""Vector clocks, which show whether one event happened before another or concurrently with it.

Each node counts its own events, and also tracks the highest count it has seen from every other
node. An event's timestamp therefore identifies exactly which other events could have caused it. The
cost is one counter per node.

Sources: Fidge, "Timestamps in Message-Passing Systems That Preserve the Partial Ordering", 1988;
Mattern, "Virtual Time and Global States of Distributed Systems", 1989.
"""

from collections.abc import Mapping

from clusterlab.core.node import NodeId, durable
from clusterlab.protocols.clocks.store import ClockStore, Written
from clusterlab.protocols.dynamo.versions import Vector


def format_vector(reading: Vector) -> str:
    """Format a vector timestamp without its node IDs, as the papers do.

    >>> format_vector((("n1", 2), ("n2", 0), ("n3", 1)))
    '[2 0 1]'
    """
    return f"[{' '.join(str(count) for _, count in reading)}]"


class VectorStore(ClockStore):
    """A store with one counter per node, which keeps concurrent writes as siblings."""

    counts: dict[NodeId, int] = durable({})

    def on_start(self) -> None:
        """Start every counter at 0, unless it was recovered from disk."""
        self.counts = {**dict.fromkeys(self.members, 0), **self.counts}

    def tick(self) -> None:
        """Increment this node's own counter."""
        self.counts[self.id] += 1

    def receive_timestamp(self, counts: Mapping[NodeId, int]) -> None:
        """Take the element-wise maximum with the received vector, then count this event."""
        for member, count in counts.items():
            self.counts[member] = max(self.counts[member], count)
        self.counts[self.id] += 1

    def happened_before(self, first: Mapping[NodeId, int], second: Mapping[NodeId, int]) -> bool:
        """Whether the event with vector `first` happened before the event with vector `second`."""
        return first != second and all(first[member] <= second[member] for member in first)

    def current_timestamp(self) -> Vector:
        """Return the vector as (node, counter) pairs, sorted by node."""
        return tuple(sorted(self.counts.items()))

    def decode_timestamp(self, reading: Vector) -> dict[NodeId, int]:
        """Convert (node, counter) pairs to a dict."""
        return dict(reading)

    def is_superseded(self, one: Written, other: Written) -> bool:
        """Whether `one` happened before `other`. Only then may `other` replace `one`."""
        return self.happened_before(
            self.decode_timestamp(one.time), self.decode_timestamp(other.time)
        )

    def format_timestamp(self) -> str:
        """Format the counters as the papers do, such as [2 0 1]."""
        return format_vector(self.current_timestamp())

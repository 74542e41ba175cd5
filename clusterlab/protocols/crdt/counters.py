"""Replicated counters.

Source: Shapiro, Preguiça, Baquero and Zawirski, "A Comprehensive Study of Convergent and
Commutative Replicated Data Types", 2011, section 3.1: the state-based increment-only counter
(G-counter, specification 6) and the PN-counter (specification 7).
"""

from typing import ClassVar

from clusterlab.core.node import Message, NodeId, durable
from clusterlab.core.spec import Add
from clusterlab.protocols.crdt.replica import Replica

__all__ = ["Add", "Counter", "GrowOnlyCounter", "PlainNumber"]


class PlainNumber(Replica):
    """A broken counter with one number per replica. No choice of `merge_values` makes it correct.

    >>> PlainNumber.group(1)[0].merge_values(3, 5)
    5
    """

    number: int = durable(0)
    replicated_fields: ClassVar[tuple[str, ...]] = ("number",)

    def merge_values(self, mine: int, theirs: int) -> int:
        """Combine two replicas' numbers into one."""
        return max(mine, theirs)

    def apply_update(self, operation: Message) -> str:
        """Add the amount to the number."""
        if not isinstance(operation, Add):
            return "a counter takes Add(amount) and Read()"
        self.number += operation.amount
        return ""

    def merge(self, number: int) -> None:
        """Replace this replica's number with the result of `merge_values`."""
        joined = self.merge_values(self.number, number)
        if joined is None:
            raise TypeError("merge_values returned None. Is a `return` missing?")
        self.number = joined

    def value(self) -> int:
        """Return this replica's number."""
        return self.number


class GrowOnlyCounter(Replica):
    """The G-counter, in which each replica increments only its own entry.

    The counter's value is the sum of all entries.
    """

    counts: dict[NodeId, int] = durable({})  # replica -> the total added at that replica
    replicated_fields: ClassVar[tuple[str, ...]] = ("counts",)

    def on_start(self) -> None:
        """Start every entry at 0, unless the counts were recovered from disk."""
        self.counts = self.counts or dict.fromkeys(self.members, 0)
        super().on_start()

    def apply_update(self, operation: Message) -> str:
        """Add to this replica's entry. Entries only grow, so a higher count is always newer."""
        if not isinstance(operation, Add):
            return "a counter takes Add(amount) and Read()"
        if operation.amount < 0:
            return "a G-counter only grows"
        self.counts[self.id] += operation.amount
        return ""

    def merge(self, counts: dict[NodeId, int]) -> None:
        """Take the element-wise maximum, which is the newest count for each replica."""
        for name, count in counts.items():
            self.counts[name] = max(self.counts[name], count)

    def value(self) -> int:
        """Return the sum of all entries."""
        return sum(self.counts.values())


class Counter(Replica):
    """The PN-counter: one G-counter for increments and another for decrements."""

    ups: dict[NodeId, int] = durable({})  # P, the increments at each replica
    downs: dict[NodeId, int] = durable({})  # N, the decrements at each replica
    replicated_fields: ClassVar[tuple[str, ...]] = ("ups", "downs")

    def on_start(self) -> None:
        """Start every entry at 0, unless the counts were recovered from disk."""
        self.ups = self.ups or dict.fromkeys(self.members, 0)
        self.downs = self.downs or dict.fromkeys(self.members, 0)
        super().on_start()

    def apply_update(self, operation: Message) -> str:
        """Increment or decrement the counter."""
        if not isinstance(operation, Add):
            return "a counter takes Add(amount) and Read()"
        self.add(operation.amount)
        return ""

    def add(self, amount: int) -> None:
        """Add `amount`, which may be negative."""
        if amount > 0:
            self.ups[self.id] += amount
        else:
            self.downs[self.id] -= amount

    def merge(self, ups: dict[NodeId, int], downs: dict[NodeId, int]) -> None:
        """Merge both G-counters by taking the element-wise maximum."""
        for name in self.members:
            self.ups[name] = max(self.ups[name], ups.get(name, 0))
            self.downs[name] = max(self.downs[name], downs.get(name, 0))

    def value(self) -> int:
        """Return the sum of the increments minus the sum of the decrements."""
        return sum(self.ups.values()) - sum(self.downs.values())

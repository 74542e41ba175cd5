"""A bank that executes each payment exactly once, using a small deduplication table.

The payment's number is recorded atomically with the charge, so a crash can't separate the two. Each
request also says which numbers the shop has finished with, so the bank can discard their entries.

Source: Lee et al., "Implementing Linearizability at Large Scale and Low Latency" (RIFL), 2015,
sections 3 and 4.

Entries for a shop that never returns are kept forever. RIFL and `protocols.raft.sessions` solve
this by expiring sessions.
"""

from typing import Self

from clusterlab.core.node import NodeId, durable
from clusterlab.protocols.delivery.bank import Bank
from clusterlab.protocols.delivery.shop import Paid, Pay


class IdempotentBank(Bank):
    """A bank that detects duplicates, using (shop, number) as the idempotency key."""

    made: set[tuple[NodeId, int]] = durable(set())
    """The (shop, number) pairs of executed payments that might still be retried."""
    oldest: dict[NodeId, int] = durable({})
    """The lowest number that each shop might still retry."""

    def describe_change(self, name: str, before: Self) -> str | None:
        if name != "made" or not isinstance(self.made, set):  # a learner might not use a set
            return super().describe_change(name, before)
        words = [f"remembers {key}" for key in sorted(map(str, self.made - before.made))]
        words += [f"forgets {key}" for key in sorted(map(str, before.made - self.made))]
        return " and ".join(words)

    def on_pay(self, src: NodeId, m: Pay) -> None:
        """Execute the payment if it is new, confirm it, and discard settled entries."""
        oldest = max(m.oldest, self.oldest.get(src, 1))
        if m.number < oldest:
            return  # a delayed duplicate of a payment that the shop has already settled
        if (src, m.number) not in self.made:
            self.execute_payment(src, m)
            self.made.add((src, m.number))
        self.send(src, Paid(m.number))
        self.oldest[src] = oldest
        self.made = {(shop, n) for shop, n in self.made if shop != src or n >= oldest}

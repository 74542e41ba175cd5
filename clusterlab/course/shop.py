"""Counts the tickets that the core course's shop has sold, lost and sold twice."""

from collections import defaultdict
from typing import NamedTuple

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.history import Operation
from clusterlab.core.spec import Buy
from clusterlab.histories.durability import lost_writes

__all__ = ["count_tickets"]

EXAMPLES_MAX = 2


class Tickets(NamedTuple):
    """The tickets of a run, as the customers see them."""

    sold: list[Buy]
    """The orders that were answered with a ticket."""
    lost: list[Buy] | None
    """Those that are missing from the leader's log, or None for a shop without a leader."""

    @property
    def sold_twice(self) -> dict[int, list[str]]:
        """The seats for which several customers have a ticket, with those customers."""
        holders = defaultdict(list)
        for order in self.sold:
            holders[order.seat].append(order.customer)
        return {seat: customers for seat, customers in holders.items() if len(customers) > 1}

    def __repr__(self) -> str:
        lines = [f"Tickets sold:     {len(self.sold):,}"]
        if self.lost is not None:
            lost = [f"{order.customer}'s for seat {order.seat}" for order in self.lost]
            lines.append(f"Tickets lost:     {_count(lost)}")
        twice = [f"seat {seat} to {' and '.join(to)}" for seat, to in self.sold_twice.items()]
        return "\n".join([*lines, f"Seats sold twice: {_count(twice)}"])


def _count(cases: list[str]) -> str:
    if not cases:
        return "0"
    more = ", ..." if len(cases) > EXAMPLES_MAX else ""
    return f"{len(cases):,} ({', '.join(cases[:EXAMPLES_MAX])}{more})"


def count_tickets(cluster: BaseCluster) -> Tickets:
    """Compare the customers' tickets with each other, and with the log of the shop's leader.

    If the shop has had a leader but has none at the moment, this waits for one.

    >>> from clusterlab import Cluster, Raft
    >>> shop = Cluster(Raft.group(3), engine="sim")
    >>> shop.invoke("west", Buy(7, "Ada")), shop.invoke("east", Buy(7, "Bob"))
    (True, False)
    >>> count_tickets(shop)
    Tickets sold:     1
    Tickets lost:     0
    Seats sold twice: 0
    """
    lost = _tickets_in(lost_writes(cluster)) if cluster.trace.notes("leader") else None
    return Tickets(_tickets_in(cluster.history.ok()), lost)


def _tickets_in(operations: list[Operation]) -> list[Buy]:
    return [op.call for op in operations if isinstance(op.call, Buy) and op.value is True]

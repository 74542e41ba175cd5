"""Counts the tickets that the core course's shop has sold, lost and sold twice."""

from collections import defaultdict
from typing import NamedTuple

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.history import Operation
from clusterlab.core.spec import Buy
from clusterlab.histories.durability import missing_from_log, newest_leader
from clusterlab.views.damage import lost_operations

__all__ = ["count_tickets"]

EXAMPLES_MAX = 2


class Tickets(NamedTuple):
    """The tickets of a run, as the customers see them."""

    sold: list[Buy]
    """The orders that were answered with a ticket."""
    lost: list[Buy] | None
    """Those that the servers have lost, or None for a shop without a leader that has lost none."""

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
            lines.append(f"Tickets lost:     {_count_orders(self.lost)}")
        twice = [f"seat {seat} to {' and '.join(to)}" for seat, to in self.sold_twice.items()]
        return "\n".join([*lines, f"Seats sold twice: {_count(twice)}"])


class _TicketsAtRisk(Tickets):
    """A count in which the newest leader lacks further tickets, which aren't lost yet."""

    at_risk: list[Buy]

    def __repr__(self) -> str:
        at_risk = _count_orders(self.at_risk)
        return f"{super().__repr__()}\nTickets that the newest leader lacks: {at_risk}"


def _count_orders(orders: list[Buy]) -> str:
    return _count([f"{order.customer}'s for seat {order.seat}" for order in orders])


def _count(cases: list[str]) -> str:
    if not cases:
        return "0"
    more = ", ..." if len(cases) > EXAMPLES_MAX else ""
    return f"{len(cases):,} ({', '.join(cases[:EXAMPLES_MAX])}{more})"


def count_tickets(cluster: BaseCluster) -> Tickets:
    """Count the tickets that were sold, and the damage that the shop's view shows.

    A ticket is lost once no server has a copy of its order that may survive. Until then, a ticket
    that is missing from the newest leader's log is listed on a line of its own.

    >>> from clusterlab import Cluster, Raft
    >>> shop = Cluster(Raft.group(3), engine="sim")
    >>> shop.invoke("west", Buy(7, "Ada")), shop.invoke("east", Buy(7, "Bob"))
    (True, False)
    >>> count_tickets(shop)
    Tickets sold:     1
    Tickets lost:     0
    Seats sold twice: 0
    """
    discarded = lost_operations(cluster.trace)
    history = cluster.history  # read this before the log, or the latest sales would be missing
    sold = _tickets_in(history.ok())
    lost = _tickets_in([op for op in history if op.invoke_seq in discarded])
    if (leader := newest_leader(cluster)) is None:
        return Tickets(sold, lost or None)
    state = cluster.state(leader)
    saves = cluster.trace.of("save")
    is_log_durable = not saves or any("log" in save.data["values"] for save in saves)
    has_whole_log = is_log_durable and "log" in state and not state.get("snapshot")
    missing = missing_from_log(state["log"], history) if has_whole_log else []
    at_risk = _tickets_in([op for op in missing if op.invoke_seq not in discarded])
    if not at_risk or not saves:  # an unrecorded run has only the leader's log
        return Tickets(sold, lost or at_risk)
    tickets = _TicketsAtRisk(sold, lost)
    tickets.at_risk = at_risk
    return tickets


def _tickets_in(operations: list[Operation]) -> list[Buy]:
    return [op.call for op in operations if isinstance(op.call, Buy) and op.value is True]

"""Observations for the prediction questions in lab 13.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.tables import Metric
from clusterlab.course.described_run import (
    latest,
    require_only,
    require_time,
)
from clusterlab.course.lab_13_convergence.concert import LostRefund, Miscount, Overselling
from clusterlab.course.lab_13_convergence.offices import TICKETS
from clusterlab.experiments.question import Waiting

if TYPE_CHECKING:
    from clusterlab.experiments.base import Outcome

CONVERGED_MS = 900
"""By this time after a heal, the servers have exchanged their states."""


def maximum(game: Miscount) -> str | None:
    """Report how a count is wrong, if the merge that produced it took the maximum."""
    if (turn := game.wrong_merge) is None:
        return None
    if turn.after["sold"] != max(turn.before["sold"], game.state(turn.command.office)["sold"]):
        return None
    return "too-low" if turn.after["sold"] < turn.held else "too-high"


def refund(game: LostRefund) -> str | None:
    """Report whether a merge has left a count too high or too low."""
    if (turn := game.wrong_merge) is None:
        return None
    return "refund-lost" if turn.after["sold"] > turn.held else "refund-doubled"


def oversold(game: Overselling) -> str | None:
    """Report what the offices show once they have synced after selling too many tickets."""
    if game.held <= TICKETS or not (game.reached or game.is_synced):
        return None
    if len({*game.counts}) > 1:
        return "counts-differ"
    return {game.held: "true-count", TICKETS: "capped"}.get(game.counts[0])


def after_healing(cluster: BaseCluster) -> str | None:
    """Report what the servers show after the partition has healed."""
    trace = cluster.trace
    require_only(trace, allow=lambda e: e.kind == "partition" or e.node in cluster.clients)
    change = latest(trace, "heal", "the partition to heal")
    if any(event.seq > change.seq for event in trace.of("partition")):
        raise Waiting("the partition to heal")
    require_time(cluster, change, CONVERGED_MS)
    acked = len(cluster.history.ok())  # read first, so a concurrent like doesn't seem lost
    shown = {cluster.state(server)["shown"] for server in cluster.servers}
    if len(shown) > 1:
        if any(cluster.health(client) == "up" for client in cluster.clients):
            raise Waiting("the clients to stop, so that the counts can settle")
        return "counts-differ"
    # An unacknowledged like may still have been counted, on one server or on two.
    return "all-counted" if shown.pop() >= acked else "one-side-lost"


def sum(search: Outcome) -> str | None:
    """Report whether the shortest counterexample needs a duplicate message."""
    if search.counterexample is None:
        return None
    seen = [(event.node, event.data["msg"]) for event in search.trace.of("deliver")]
    repeated = any(seen.count(item) > 1 for item in seen if type(item[1]).__name__ == "Merge")
    return "duplicate-message" if repeated else None


def tombstones(sets: Outcome) -> str | None:
    """Report how many entries a set with tombstones stores after fifty remove operations."""
    options: dict[Metric, str] = {1: "one", 2: "two", 51: "about-50", 101: "about-100"}
    return options.get(sets.table.rows["tombstones"]["entries kept"])


def tickets(sale: Outcome) -> str | None:
    """Report whether ten tickets were oversold when twelve people each tried to buy one."""
    row = sale.table.rows["shared counter"]
    options: dict[tuple[Metric, Metric], str] = {(0, 2): "sold-out", (-2, 0): "oversold"}
    return options.get((row["remaining"], row["turned away"]))

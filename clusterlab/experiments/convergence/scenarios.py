"""Helpers for lab 13: a look at each replica's value, and a simulation for a slider."""

from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.plot import Plot
from clusterlab.core.network import Network
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Add
from clusterlab.experiments.convergence.tickets import EAST, TICKETS, WEST
from clusterlab.protocols.client import Client
from clusterlab.protocols.crdt.inventory import DividedStock, Stock
from clusterlab.sim import Simulation

__all__ = ["replica_values", "ticket_sales"]

SALE_MS = 1_300


def replica_values(cluster: BaseCluster) -> dict[NodeId, Any]:
    """Return the value of each running replica of a CRDT."""
    running = [node for node in cluster.servers if cluster.health(node) == "up"]
    return {node: cluster.state(node)["shown"] for node in running}


def ticket_sales(west: int = WEST, east: int = EAST, escrow: bool = False) -> Plot:
    """Plot the total sales of two partitioned servers that sell the same ten tickets.

    Args:
        west: The number of customers in the west, up to ten.
        east: The number of customers in the east, up to ten.
        escrow: Whether each server may sell only its own half of the tickets.
    """
    nodes = (DividedStock if escrow else Stock).with_stock(TICKETS)
    cluster = Simulation(nodes, network=Network(delay_ms=(2, 5)))
    for side, server, people in (("west", "n1", west), ("east", "n2", east)):
        work = (Add(-1),) * people
        cluster.add_client(Client(side, servers=(server,), workload=work, every_ms=(80, 100)))
    cluster.partition(["n1", "west"], ["n2", "east"])
    cluster.run(SALE_MS)
    times = sorted(op.returned_ms or 0.0 for op in cluster.history.ok())
    refused = sum(op.outcome == "fail" for op in cluster.history)
    return Plot(
        {"Tickets available": [(0, TICKETS), (SALE_MS, TICKETS)]},
        dots={"Sale": [(at_ms, number) for number, at_ms in enumerate(times, 1)]},
        x_label="Time (ms)",
        y_label="Tickets sold in both regions",
        caption=f"Tickets sold: {len(times)} of {TICKETS}. Customers turned away: {refused}.",
        y_max=20,
    )

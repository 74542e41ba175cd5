"""The shop in lab 35's challenge: its customers, its machines, and the tickets in each copy."""

from dataclasses import replace
from typing import Any

from clusterlab.core.history import Invoked
from clusterlab.core.node import WORLD, Message, Node
from clusterlab.core.spec import Put
from clusterlab.design import Append, AppServers, Design, Users
from clusterlab.protocols.load_balancing.users import Arrival
from clusterlab.protocols.services.archiver import Archiver
from clusterlab.protocols.services.database import DatabaseServer, LoggedWrite
from clusterlab.protocols.services.replicas import RaftReplica
from clusterlab.protocols.services.users import Population

ZONES = tuple(f"{region}/{zone}" for region in ("us", "eu") for zone in "abc")
ORDERS_PER_S, ORDERS_PER_APP = 40, 25
DISASTER_MS = 1_400
"""Shortly before the backups fetch the log again, so that none is up to date by luck."""
SALES = "sales"


class Customers(Population):
    """Customers who arrive at even intervals, so that chance decides no verdict."""

    def on_arrival(self, t: Arrival) -> None:
        """Order a ticket."""
        super().on_arrival(t)
        if self.requests_per_s:
            self.set_timer(t, 1000 // ORDERS_PER_S)


class Administrator(Population):
    """Somebody who deletes all sales by accident."""

    def on_start(self) -> None:
        """Wait until some tickets have been sold."""
        self.set_timer(Arrival(), DISASTER_MS)

    def on_arrival(self, t: Arrival) -> None:  # noqa: ARG002
        """Send the deletion."""
        query = self.query_for(self.next_request_number(self.last_number), Put(SALES, ()))
        self.send(WORLD, Invoked(query))
        self.request(self.routes[0].name, query, "end", query)


def _buy(_key: str, ticket: str) -> Message:
    return Append(SALES, ticket)


CUSTOMERS = Users(ORDERS_PER_S, name="customers", writes=1, write=_buy, region="us", node=Customers)
ADMINISTRATOR = Users(0, name="admin", to="db", region="us", node=Administrator)


def tickets_in(node: Node) -> set[str]:
    """Return the tickets that could be recovered from a replica or a backup."""
    operations: list[Message] = []
    if isinstance(node, Archiver):
        operations = [change.operation for change in node.archive.get(0, ())]
    elif isinstance(node, RaftReplica):  # it may not have learned that these are committed
        commands = (entry.command for entry in node.raft.log[node.raft.commit_index :])
        writes = (command.operation for command in commands if command)
        operations = [write.operation for write in writes if isinstance(write, LoggedWrite)]
    applied = node.data.get(SALES, ()) if isinstance(node, DatabaseServer) else ()
    return {*applied, *(each.value for each in operations if isinstance(each, Append))}


def _showing_tickets(base: type[Node]) -> type[Node]:
    def status(self: Node) -> dict[str, Any]:
        return {**base.status(self), "label": str(len(tickets_in(self)))}

    return type(base.__name__, (base,), {"status": status})


def at_shop_speed(app: AppServers) -> AppServers:
    """Return app servers that each handle `ORDERS_PER_APP` orders per second."""
    return replace(app, slots=1, service_ms=1000 // ORDERS_PER_APP, queue_max=2)


def equipped(design: Design) -> Design:
    """Give the app servers their speed, and let each copy show how many tickets it has."""
    customers, app, *copies = design.parts
    assert isinstance(app, AppServers)
    app = at_shop_speed(app)
    copies = [replace(part, node=_showing_tickets(part.default_node())) for part in copies]
    return Design(customers, app, *copies, zones=design.zones)

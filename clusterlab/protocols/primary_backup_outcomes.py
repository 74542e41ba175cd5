"""Whether a primary and its backup can still acknowledge conflicting operations."""

from collections.abc import Sequence
from typing import Any

from clusterlab.core.outcomes import ClusterState, Goal, Past, published_class
from clusterlab.core.spec import Buy
from clusterlab.protocols.client import is_published_client, operations_of


def outcomes(now: ClusterState, witnessed: type, witness: type) -> dict[str, Goal]:
    """Return the damage of split brain. Only the two given classes are known to prevent it."""

    def argument(past: Past) -> str:
        nodes = [node for node in past.initial_nodes if not is_published_client(node)]
        servers = [node for node in nodes if published_class(node) is witnessed]
        witnesses = [node for node in nodes if published_class(node) is witness]
        if past.has_lost_a_disk or (len(nodes), len(servers), len(witnesses)) != (3, 2, 1):
            return ""
        is_pair = all(s.partner == t.id for s, t in (servers, reversed(servers)))
        is_fresh = not any(value for node in nodes for value in node.saved().values())
        if not is_pair or not is_fresh or any(s.witness != witnesses[0].id for s in servers):
            return ""
        return (
            "A primary answers only after its backup or the witness has confirmed the record. The "
            "witness promotes no server that lacks a confirmed record, and then confirms nothing "
            "for the old primary."
        )

    if _sells_seats(now):
        return {"A seat is sold twice": Goal(_is_sold_twice, argument)}
    return {"Each server acknowledges an operation that the other lacks": Goal(_diverge, argument)}


def _servers(state: ClusterState) -> Sequence[Any]:
    return state.having("partner", "log", "committed")


def _sells_seats(now: ClusterState) -> bool:
    operations = [record.operation for server in _servers(now) for record in server.log]
    operations += [getattr(m, "operation", None) for _, _, m in now.messages]
    for client in now.having("workload", "operation"):
        operations += [client.operation, next(operations_of(client.workload or ()), None)]
    return any(isinstance(operation, Buy) for operation in operations)


def _is_sold_twice(state: ClusterState) -> bool:
    sales = [server.machine for server in _servers(state) if isinstance(server.machine, dict)]
    return len(sales) == 2 and any(
        sales[1].get(seat, customer) != customer for seat, customer in sales[0].items()
    )


def _diverge(state: ClusterState) -> bool:
    def is_ahead(server: Any, other: Any) -> bool:
        answered = server.log[: server.committed]
        return any(record.client and record not in other.log for record in reversed(answered))

    servers = _servers(state)
    return len(servers) == 2 and is_ahead(*servers) and is_ahead(*reversed(servers))

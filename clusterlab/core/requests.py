"""Finds the node that gets a user's operation, and creates a client if one is needed."""

import warnings
from collections.abc import Callable
from string import digits
from typing import NamedTuple

from clusterlab.core import routing
from clusterlab.core.arguments import type_problem
from clusterlab.core.errors import PACKAGE_FILES, OperationFailed
from clusterlab.core.history import AdminOperation
from clusterlab.core.message import LOCAL_CLIENT
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.roster import Roster, initial_servers

OPERATION_LIMIT_MS = 10_000
"""How long a call such as `put` waits for its result, in cluster time."""

type ClientFactory = Callable[[NodeId, tuple[NodeId, ...]], Node]
"""Creates a client node from its ID and the IDs of the servers."""


class Route(NamedTuple):
    """How an operation enters a cluster."""

    receiver: NodeId
    """The node that gets the operation."""
    new_client: Node | None = None
    """That node, if it has to be started first."""


def route_for(
    roster: Roster, name: NodeId, operation: Message, make_client: ClientFactory | None
) -> Route:
    """Return the route of an operation that a user has addressed to `name`.

    - A node that takes such operations itself, such as a client or a proposer, gets it directly.
    - Any other server gets it through a client on its own machine.
    - An unknown name becomes a new client of all the servers.

    Raises:
        ScenarioError: No node can take the operation.
    """
    known = _known_names(roster, name, make_client)
    routing.check_operation(operation)
    if isinstance(operation, AdminOperation):
        _check_administration(operation, roster.servers)
    addressee = next((node for node in roster.initial_nodes() if node.id == name), None)
    if addressee is not None and routing.takes(addressee, operation):
        routing.check_servers_of(addressee, known)
        return Route(name)

    servers = initial_servers(roster)
    may_use_client = name not in roster.clients and not routing.required_cluster(operation)
    if make_client is None or not may_use_client:
        raise routing.refusal(operation, addressee, servers)
    if addressee is None:
        client = _client_of_all(name, operation, servers, make_client)
    else:
        client = _local_client(addressee, operation, servers, make_client)
    return Route(client.id, None if client.id in roster.clients else client)


def route_to_programs(roster: Roster, name: NodeId, make_client: ClientFactory | None) -> Route:
    """Like `route_for`, for servers that are other programs, and so declare nothing."""
    if name in _known_names(roster, name, make_client) or make_client is None:
        return Route(name)
    return Route(name, make_client(name, roster.servers))


def check_request(roster: Roster, name: NodeId, operation: Message) -> None:
    """Raise ScenarioError unless this node exists, and takes the operation without a client."""
    route_for(roster, name, operation, make_client=None)


def _known_names(
    roster: Roster, name: NodeId, make_client: ClientFactory | None
) -> tuple[NodeId, ...]:
    """Return the nodes' IDs, after checking that `name` is one of them or can become a client."""
    known = roster.servers + roster.clients
    if not isinstance(name, str):
        check_name(name, known)
    if make_client is None:
        check_name(name, known, "client")
    return known


def _local_client(
    server: Node, operation: Message, servers: list[Node], make_client: ClientFactory
) -> Node:
    """Create the client on a server's machine, which shares that server's side of a partition."""
    client = make_client(LOCAL_CLIENT + server.id, (server.id,))
    if server.is_auxiliary_node or not routing.serves(server, client):
        raise routing.refusal(operation, server, servers)
    return client


def _client_of_all(
    name: NodeId, operation: Message, servers: list[Node], make_client: ClientFactory
) -> Node:
    """Create a client of the servers that can serve it."""
    names = tuple(server.id for server in servers)
    client = make_client(name, names)
    usable = tuple(server.id for server in servers if routing.serves(server, client))
    if not usable:
        raise routing.refusal(operation, None, servers)
    looks_like_a_server = name.lower().rstrip(digits) == "n" and "n1" in names
    if looks_like_a_server:
        warnings.warn(
            f"There is no server {name}, so {name} is a new client.",
            skip_file_prefixes=PACKAGE_FILES,
        )
    return client if usable == names else make_client(name, usable)


def _check_administration(operation: AdminOperation, servers: tuple[NodeId, ...]) -> None:
    """Refuse an operation whose fields are invalid, or that needs a server that is missing."""
    problem = type_problem(type(operation), vars(operation))
    if problem is None:
        missing = [name for name in operation.required_server_ids() if name not in servers]
        if not missing:
            return
        problem = f"There is no server {missing[0]!r}. Call add_server({missing[0]!r})."
    raise OperationFailed(problem)

"""Finds the node that gets a user's operation, and creates a client if one is needed."""

import warnings
from collections.abc import Callable
from string import digits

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


def receiver_of(
    roster: Roster, name: NodeId, operation: Message, make_client: ClientFactory | None
) -> NodeId | Node:
    """Return the ID of the node that gets an operation for `name`, or a client to start for it.

    Raises:
        ScenarioError: No node can take the operation.
    """
    known = _known_names(roster, name, make_client)
    routing.check_operation(operation)
    if isinstance(operation, AdminOperation):
        _check_administration(operation, roster.servers)
    asked = next((node for node in roster.initial_nodes() if node.id == name), None)
    if asked is not None and routing.takes(asked, operation):
        routing.check_servers_of(asked, known)
        return name
    servers = initial_servers(roster)
    if name in roster.clients or make_client is None or routing.required_cluster(operation):
        raise routing.refusal(operation, asked, servers)
    if asked is None:
        return _new_client(name, operation, servers, make_client)
    client = make_client(LOCAL_CLIENT + name, (name,))
    if not routing.serves(asked, client) or asked.is_auxiliary_node:
        raise routing.refusal(operation, asked, servers)
    return client.id if client.id in roster.clients else client


def check_request(roster: Roster, name: NodeId, operation: Message) -> None:
    """Raise ScenarioError unless this node exists, and takes the operation without a client."""
    receiver_of(roster, name, operation, None)


def client_of_programs(
    roster: Roster, name: NodeId, make_client: ClientFactory | None
) -> NodeId | Node:
    """Like `receiver_of`, for servers that are other programs, and so declare nothing."""
    is_known = name in _known_names(roster, name, make_client)
    return name if is_known or make_client is None else make_client(name, roster.servers)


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


def _new_client(
    name: NodeId, operation: Message, servers: list[Node], make_client: ClientFactory
) -> Node:
    """Create a client of the servers that can serve it."""
    names = tuple(server.id for server in servers)
    client = make_client(name, names)
    usable = tuple(server.id for server in servers if routing.serves(server, client))
    if not usable:
        raise routing.refusal(operation, None, servers)
    if name.lower().rstrip(digits) == "n" and "n1" in names:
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

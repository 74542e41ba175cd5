"""The steps of an operator who adds a server to a replicated group, or removes one.

A class whose members can change implements `Reconfigurable`. A class whose members are fixed has
`fixed_membership_advice`, which tells the user what to do instead.
"""

from collections.abc import Sequence
from typing import Any, Protocol, runtime_checkable

from clusterlab.core.errors import OperationFailed, ScenarioError, is_built_in
from clusterlab.core.node import Message, Node, NodeId

RETRIES, RETRY_MS = 5, 200
"""A leader refuses changes until it has committed an entry of its own term."""


@runtime_checkable
class Reconfigurable(Protocol):
    """A server whose group can gain and lose members."""

    def create_joining_server(self, server: Node | NodeId) -> Node:
        """Return a server that waits for this group's leader to add it."""

    def membership_change_operation(self, server: NodeId, *, joins: bool) -> Message:
        """Return the operation that asks the leader to add or remove a server."""


def group_to_join(node: Node, servers: Sequence[Node]) -> Node | None:
    """Return a server that a new node counts as a peer, but that hasn't heard of the node."""
    has_fixed_members = node.fixed_membership_advice and is_built_in(type(node))
    if not (has_fixed_members or isinstance(node, Reconfigurable)):
        return None
    peers = (server for server in servers if server.id in getattr(node, "members", ()))
    return next((peer for peer in peers if node.id not in getattr(peer, "members", ())), None)


def reconfigurable(server: Node) -> Reconfigurable:
    """Return the server, or raise ScenarioError if its group can't change."""
    if isinstance(server, Reconfigurable):
        return server
    advice = server.fixed_membership_advice or "Start a new cluster with the size that you need."
    raise ScenarioError(f"{type(server).__name__} has no membership changes. {advice}")


def ask_leader(cluster: Any, change: Message) -> None:
    """Send a change to the current leader, and wait until the change is committed."""
    for _ in range(RETRIES):
        try:
            cluster.invoke(cluster.run_until_leader(), change)
        except OperationFailed:
            cluster.run(RETRY_MS)
        else:
            return
    cluster.invoke(cluster.run_until_leader(), change)

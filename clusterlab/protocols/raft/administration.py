"""Administrative requests, which act on the cluster itself instead of the state machine.

Send one directly to a server, as in `cluster.invoke("n1", AddServer("n4"))`. The server handles it
like any other message. These requests aren't client operations, so histories leave them out.
"""

from typing import Any

from clusterlab.core.history import AdminOperation, Invoke, Invoked, Outcome, Returned
from clusterlab.core.node import WORLD, NodeId
from clusterlab.protocols.raft.server import Raft


def not_leader_reason(server: Raft) -> str:
    """The error for a request that only the leader can handle."""
    if server.leader_id is None:
        return f"{server.id} is not the leader and doesn't know which server is; try again later"
    return f"{server.id} is not the leader; send the request to {server.leader_id}"


class Administered(Raft):
    """A server that accepts administrative requests and reports their outcomes."""

    invokable_operation_types = (AdminOperation,)

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Pass an administrative request to its handler, and reject any other operation."""
        self.send(WORLD, Invoked(m.operation))
        if isinstance(m.operation, AdminOperation):
            self.on_message(src, m.operation)
        else:
            self.reply_to_admin("fail", f"{m.operation!r} must be sent through a client")

    def reply_to_admin(self, outcome: Outcome, value: Any) -> None:
        """Report the outcome of a request: "ok", "fail", or "info" if the outcome is unknown."""
        self.send(WORLD, Returned(outcome, value))

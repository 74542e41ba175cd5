"""PBFT's client, which trusts no single replica (Castro and Liskov 1999, §4.1)."""

from typing import Any

from clusterlab.core.node import Message, NodeId, volatile
from clusterlab.core.spec import Rejection
from clusterlab.protocols.byzantine.messages import Reply
from clusterlab.protocols.client import AnswerOverdue, BaseClient


class PBFTClient(BaseClient):
    """A client that waits until enough replicas report the same result.

    `BaseClient` describes its arguments. To use it for a cluster's `put` and `get` methods, pass
    `client=PBFTClient.for_servers` to `Cluster`.
    """

    replies: dict[NodeId, Any] = volatile({})  # replica -> its result for the current request

    @property
    def f(self) -> int:
        """The largest number of replicas that may be faulty."""
        return (len(self.servers) - 1) // 3

    def begin(self, operation: Message) -> None:
        """Send a new request to the replica that is believed to be the primary."""
        self.replies = {}
        self.server = self.server or self.servers[0]
        super().begin(operation)

    def on_reply(self, src: NodeId, m: Reply) -> None:
        """Record a replica's result, and finish the operation once that result is confirmed."""
        if self.operation is None or m.serial != self.serial or src not in self.servers:
            return
        self.replies.setdefault(src, m.result)
        if self.is_confirmed(self.replies[src], dict(self.replies)):
            # The view may be a lie, but a wrong guess about the primary only costs a timeout.
            primary = self.servers[m.view % len(self.servers)]
            if isinstance(result := self.replies[src], Rejection):
                self.reject(m.serial, result.reason)
            else:
                self.complete(primary, m.serial, result)

    def is_confirmed(self, result: Any, replies: dict[NodeId, Any]) -> bool:
        """Whether at least one honest replica must have reported `result`."""
        return list(replies.values()).count(result) >= self.f + 1

    def on_answer_overdue(self, t: AnswerOverdue) -> None:
        """Send the request to all replicas, so that they can replace a primary that ignores it."""
        if self.operation is not None:
            self.broadcast(self.make_request(self.serial, self.operation), self.servers)
            self.set_timer(AnswerOverdue(), self.retry_ms)

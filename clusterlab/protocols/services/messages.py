"""The request interface: `Work`, `Done` and `Rejected`, extended to carry an operation.

Each class here is delivered to the handler of its base class. So every load balancer and server
from `load_balancing`, and every subclass that you wrote for the labs, handles them unchanged.
"""

from collections.abc import Hashable
from typing import TypeAlias

from clusterlab.core.node import Message, NodeId
from clusterlab.protocols.load_balancing.messages import Done, Rejected, Work

Origin: TypeAlias = tuple[NodeId, int]
"""Identifies a user's request: the ID of the users' node, and the request's number."""
Response: TypeAlias = Done | Rejected


class NoOperation(Message):
    """The operation of a request that only takes time."""


class Query(Work, says="{operation}"):
    """A request to perform an operation, such as `Get("k1")`. Its handler is `on_work`.

    `user` is the node that sent this request and waits for the reply, and `key` is the operation's
    key. A retry has the same `number` and a higher `attempt`.
    """

    operation: Message = NoOperation()
    origin: Origin | None = None
    """The user's request on whose behalf this request was sent."""
    idempotency_key: Hashable = None
    """If not None, a database applies the write once, however many requests carry this key."""

    handled_as_class = Work
    is_operation_wrapper = True
    is_sent_repeatedly = True  # it is forwarded, and comes back in the response
    hashed_field_name = "number"

    def with_attempt(self, attempt: int) -> Query:
        """Return another attempt at the same request."""
        return Query(
            self.number,
            self.user,
            self.key,
            self.work,
            attempt,
            self.operation,
            self.origin,
            self.idempotency_key,
        )


class Uncertain(Rejected):
    """An error after which the operation may or may not have taken effect, such as a timeout.

    A plain `Rejected` promises that the attempt had no effect.
    """

    handled_as_class = Rejected


class Redirect(Rejected):
    """An error from a replica that can't serve the request. It names the leader if it knows one."""

    leader: NodeId | None = None

    handled_as_class = Rejected

"""Read replicas, and session guarantees that protect clients from stale reads.

Sources: Terry et al., "Session Guarantees for Weakly Consistent Replicated Data" (1994), defines
read-your-writes and monotonic reads. The session token is modeled on MongoDB's causal consistency
(`afterClusterTime`) and MySQL's `WAIT_FOR_EXECUTED_GTID_SET`.

A replica answers reads from its local state, which may be stale. A client that rotates through the
replicas can see its own write appear and then disappear. A token fixes this: each reply includes
the server's log position, and the client's next read requires at least that position. A replica
that is further behind redirects the client to the leader.

The token doesn't protect against a failover that loses writes, because the same position may then
refer to a different log.
"""

from typing import Any

from clusterlab.core.display import draw
from clusterlab.core.message import Tag
from clusterlab.core.node import Message, NodeId, volatile
from clusterlab.core.spec import is_read_only, try_apply
from clusterlab.protocols.client import Client, NotLeader, Reply, Request
from clusterlab.protocols.log_shipping import Replicate
from clusterlab.protocols.records import PRIMARY
from clusterlab.protocols.replication.modes import Asynchronous


class After(Message, says="{operation}, at position {position} or later"):
    """A read that a server may answer only if it has applied at least `position` records."""

    operation: Message
    position: int


def _stamped(m: Stamped) -> str:
    return f"{'Done' if m.result is None else f'The result is {m.result}'} (position {m.position})"


class Stamped(Message, says=_stamped):
    """A reply that includes the number of records that the server had applied."""

    serial: int
    result: Any
    position: int

    def tag_in_views(self) -> Tag:
        return (
            Reply(self.serial, self.result)
            .tag_in_views()
            ._replace(note=f"position {self.position}")
        )


class ReadReplicas(Asynchronous):
    """A server that answers reads even when it is a standby."""

    def on_replicate(self, src: NodeId, m: Replicate) -> None:
        """Apply replicated records immediately.

        If records that were already applied have been discarded, rebuild the state from the log.
        """
        before = self.log[: self.committed]
        super().on_replicate(src, m)
        if self.role != PRIMARY:
            if self.log[: self.committed] != before:
                self.reset_state()
            self.commit(len(self.log))

    def on_request(self, src: NodeId, m: Request) -> None:
        """Serve a read if this replica is fresh enough. Only the leader accepts writes."""
        operation, position = m.operation, 0
        if isinstance(m.operation, After):
            operation, position = m.operation.operation, m.operation.position
        if not is_read_only(self.spec, operation):
            super().on_request(src, m)
        elif self.is_fresh(position) or self.role == PRIMARY:  # no server is further ahead
            _, result = try_apply(self.spec, self.machine, operation)
            self._answer_or_refuse(src, m.serial, result)
        else:
            self.send(src, NotLeader(m.serial, self.leader))

    def is_fresh(self, position: int) -> bool:
        """Return whether this server has applied at least `position` records."""
        return self.committed >= position

    def reply_to_client(self, client: NodeId, serial: int, result: Any) -> None:
        """Reply with the result and the current log position."""
        self.send(client, Stamped(serial, result, self.committed))

    def default_client_class(self) -> type[Client]:
        return ReadsAnywhere  # a client must understand `Stamped`

    def drawing(self) -> list[draw.Figure]:
        # No record is drawn as committed, because a failover can lose an acknowledged one.
        if self.role != PRIMARY and self.committed < len(self.log):  # after a restart
            return [draw.Log(self.log), draw.Value("applied", self.committed, compare=False)]
        return [draw.Log(self.log)]


class ReadsAnywhere(Client):
    """A client that sends reads to the servers in round-robin order, and writes to the leader."""

    turn: int = volatile(0)
    writes_to: NodeId | None = volatile(None)

    def begin(self, operation: Message) -> None:
        """Send a read to the next server in rotation, and a write to the last known leader."""
        if is_read(operation):
            self.server = self.servers[self.turn % len(self.servers)]
            self.turn += 1
        else:
            self.server = self.writes_to
        super().begin(operation)

    def on_stamped(self, src: NodeId, m: Stamped) -> None:
        """Handle the reply as usual, and remember which server accepts writes."""
        if self.operation is not None and not is_read(self.operation):
            self.writes_to = src
        self.on_reply(src, Reply(m.serial, m.result))


class WithToken(ReadsAnywhere):
    """A client that uses a token to get read-your-writes and monotonic reads."""

    token: int = volatile(0)  # the highest log position seen in any reply

    def request_payload(self) -> Message:
        """Attach the token to a read, so that a replica answers only if it is fresh enough."""
        operation = super().request_payload()
        return After(operation, self.token) if is_read(operation) else operation

    def on_stamped(self, src: NodeId, m: Stamped) -> None:
        """Update the token from the reply's log position."""
        self.update_token(m.position)
        super().on_stamped(src, m)

    def update_token(self, position: int) -> None:
        """Advance the token. A delayed reply must never move the token backward."""
        self.token = max(self.token, position)


def is_read(operation: Message) -> bool:
    """Return whether an operation is read-only, so that any replica may answer it."""
    return type(operation).__name__ in ("Get", "Read")

"""A base class for servers that log client operations and apply them once they are committed.

The servers in `primary_backup`, `shared_storage`, `replicated_log` and `view_service` all build on
`LogServer`. They differ in where a record must be stored before it is committed: on the backup, on
a shared disk, on a majority of replicas, or just on the primary.
"""

from typing import Any, ClassVar, NamedTuple

from clusterlab.core.display import draw
from clusterlab.core.display.words import pluralize
from clusterlab.core.node import Message, Node, NodeId, volatile
from clusterlab.core.spec import KeyValue, Rejection, Spec, invalid_in_every_state, try_apply
from clusterlab.protocols.client import NotLeader, Refused, Reply, Request

__all__ = ["AuxiliaryNode", "LogServer", "Record", "format_record_count"]

PRIMARY, BACKUP = "leader", "backup"
"""The server roles. Engines and clients know the primary as the `leader`."""
TITLES = {PRIMARY: "primary"}
"""The names that views show for these roles."""


def format_record_count(count: int) -> str:
    """Format a number of records with the correct plural.

    >>> format_record_count(1), format_record_count(2)
    ('1 record', '2 records')
    """
    return pluralize(count, "record")


class Record(NamedTuple):
    """A log record that holds one client operation. In a no-op, `client` is None."""

    epoch: int
    client: NodeId | None = None
    serial: int = 0
    operation: Message | None = None


class AuxiliaryNode(Node):
    """A supporting node that doesn't serve clients, such as a witness, a disk or a manager."""

    is_auxiliary_node = True

    def on_request(self, src: NodeId, m: Request) -> None:
        """Redirect the client, so that it tries another node."""
        self.send(src, NotLeader(m.serial, None))


class LogServer(Node):
    """A server that appends requests to a log, and replies once they are committed.

    Args:
        spec: The replicated state machine.
    """

    spec: Spec = KeyValue()

    log: tuple[Record, ...] = volatile(())
    role: str = volatile(BACKUP)
    committed: int = volatile(0)
    machine: Any = volatile(None)
    sessions: dict[NodeId, tuple[int, Any]] = volatile({})  # client -> (latest serial, result)
    waiting: dict[NodeId, int] = volatile({})  # client -> serial of its pending request

    why_phrases: ClassVar = {"self.role != PRIMARY": "{node} isn't the primary"}

    def on_start(self) -> None:
        """Start with nothing committed. Subclasses decide which server becomes primary."""
        self.reset_state()

    def reset_state(self) -> None:
        """Reset the state machine, the commit position and all client state."""
        self.committed = 0
        self.machine, self.sessions, self.waiting = self.spec.initial(), {}, {}

    def append_request(self, src: NodeId, m: Request, epoch: int, leader: NodeId | None) -> bool:
        """Append a request to the log, unless it is a duplicate, invalid or sent to a backup.

        Args:
            src: The client that sent the request.
            m: The request.
            epoch: The epoch to store in the new record.
            leader: The server to redirect the client to if this server isn't the primary.

        Returns:
            Whether a record was appended.
        """
        if self.role != PRIMARY:
            self.send(src, NotLeader(m.serial, leader))
            return False
        serial, result = self.sessions.get(src, (0, None))
        if m.serial == serial:
            self._answer_or_refuse(src, serial, result)
            return False
        if m.serial <= max(serial, self.waiting.get(src, 0)):
            return False
        if (reason := invalid_in_every_state(self.spec, m.operation)) is not None:
            self.send(src, Refused(m.serial, reason))
            return False
        self.waiting[src] = m.serial
        self.log += (Record(epoch, src, m.serial, m.operation),)
        return True

    def commit(self, length: int) -> None:
        """Commit and apply the first `length` records, and reply to any waiting clients."""
        while self.committed < length:
            record = self.log[self.committed]
            self.committed += 1
            if record.client is None or record.operation is None:
                continue
            serial, result = self.sessions.get(record.client, (0, None))
            if record.serial > serial:
                self.machine, result = try_apply(self.spec, self.machine, record.operation)
                self.sessions[record.client] = (record.serial, result)
            if self.waiting.get(record.client) == record.serial:
                del self.waiting[record.client]
                self._answer_or_refuse(record.client, record.serial, result)

    def _answer_or_refuse(self, client: NodeId, serial: int, result: Any) -> None:
        if isinstance(result, Rejection):
            self.send(client, Refused(serial, result.reason))
        else:
            self.reply_to_client(client, serial, result)

    def reply_to_client(self, client: NodeId, serial: int, result: Any) -> None:
        """Send an operation's result to its client."""
        self.send(client, Reply(serial, result))

    def redirect_clients(self, leader: NodeId | None) -> None:
        """Redirect all waiting clients to `leader`, because this server is stepping down."""
        for client, serial in self.waiting.items():
            self.send(client, NotLeader(serial, leader))
        self.waiting = {}

    def drawing(self) -> list[draw.Figure]:
        return [draw.Log(self.log, committed=self.committed)]

"""Client sessions that expire, which bounds the memory used to detect duplicate commands.

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", 2014, §6.3.

Basic Raft keeps the latest result for every client forever. Here a client opens a session before
its first operation, and the least recently used session expires when there are too many. All
servers must expire the same session, so the decision depends only on the log.

A session's ID is the index of the entry that opened it. A delayed or duplicated request from an
expired session therefore can't be mistaken for a request in the client's current session.
"""

from typing import Any

from clusterlab.core.node import Message, NodeId, volatile
from clusterlab.protocols.client import Client, Reply, Request
from clusterlab.protocols.raft.messages import LEADER, Command
from clusterlab.protocols.raft.server import Raft


class OpenSession(Message):
    """An operation that opens a session and returns its ID (RegisterClient in §6.3)."""


class InSession(Message):
    """Wraps an operation so that it is applied only if its session is still open."""

    session: int
    operation: Message


class SessionExpired(Message):
    """Rejects a request from an expired session. An earlier attempt may have been applied."""

    serial: int


class Sessions(Raft):
    """A server that keeps a limited number of sessions. Use it with `SessionClient`.

    Args:
        sessions_max: The maximum number of open sessions.
    """

    sessions_max: int = 100

    opened: dict[NodeId, int] = volatile({})  # client -> its session ID
    used: dict[NodeId, int] = volatile({})  # client -> the index of its latest entry

    def on_request(self, src: NodeId, m: Request) -> None:
        """Reject a request from an expired session without appending it to the log."""
        operation = m.operation
        if (
            isinstance(operation, InSession)
            and self.role == LEADER
            and not self.is_open(src, operation)
        ):
            self.send(src, SessionExpired(m.serial))
        else:
            super().on_request(src, m)

    def is_open(self, client: NodeId, operation: InSession) -> bool:
        """Whether the operation belongs to the client's current session."""
        return self.opened.get(client) == operation.session

    def validate_command(self, operation: Message) -> str | None:
        """The reason why `operation` is invalid, or None. Every operation needs a session."""
        if isinstance(operation, OpenSession):
            return None
        if not isinstance(operation, InSession):
            return f"{operation!r} has no session; send it through a SessionClient"
        return super().validate_command(operation.operation)

    def apply(self, command: Command) -> None:
        """Apply a command if its session is still open.

        The session may have expired since the command was appended to the log.
        """
        client, serial, operation = command
        if isinstance(operation, OpenSession):
            if self.is_new(command):
                self.open(client, serial)
            self.reply_to_client(command)
        elif isinstance(operation, InSession) and self.is_open(client, operation):
            self.used[client] = self.last_applied
            super().apply(command._replace(operation=operation.operation))
        elif self.waiting.get(client) == serial:
            del self.waiting[client]
            self.send(client, SessionExpired(serial))

    def open(self, client: NodeId, serial: int) -> None:
        """Open a session, and expire the least recently used session if there are too many."""
        self.opened[client] = self.used[client] = self.last_applied
        self.sessions[client] = (serial, self.last_applied)
        while len(self.opened) > self.sessions_max:
            # §6.3 suggests limiting the number of sessions with a least recently used policy.
            oldest = min(self.used, key=lambda name: self.used[name])
            del self.opened[oldest], self.used[oldest], self.sessions[oldest]

    def applied_state(self) -> dict[str, Any]:
        """Include the open sessions and their last use in snapshots."""
        return {**super().applied_state(), "opened": self.opened, "used": self.used}


class SessionClient(Client):
    """A client that opens a session first, and opens another whenever its session expires."""

    session: int = volatile(0)  # the session ID, or 0 without a session

    def request_payload(self) -> Message:
        """The operation to send: OpenSession first, and after that the wrapped operation."""
        return InSession(self.session, super().request_payload()) if self.session else OpenSession()

    def on_reply(self, src: NodeId, m: Reply) -> None:
        """Send the operation once the session is open. Any other reply completes the operation."""
        if self.session or self.operation is None or m.serial != self.serial:
            super().on_reply(src, m)
            return
        self.session, self.server, self.silent = m.result, src, None
        self.use_next_serial()
        self.send_current_request()

    def on_session_expired(self, src: NodeId, m: SessionExpired) -> None:
        """Report the outcome as unknown, because an earlier attempt may have been applied."""
        if self.session and self.operation is not None and m.serial == self.serial:
            self.session = 0
            self.end("info", None)

"""The Cassandra client, which translates operations into CQL and errors into outcomes.

It uses cassandra-driver only to encode and decode messages. The driver's sessions discover other
nodes, retry requests and execute them speculatively, which would bypass a client's proxies and
could apply a write twice. Here, each operation is sent exactly once.

Requests carry no timestamp, so the coordinator's clock decides which write is the last.
"""

import json
import socket
import struct
import time
from collections.abc import Mapping, Sequence
from typing import Any, TypeAlias

from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import CompareAndSet, Get, Put
from clusterlab.real.clients import Refused, Session, decode_value
from clusterlab.real.ports import HOST, is_closed

Rows: TypeAlias = list[dict[str, Any]]
TABLE = "clusterlab.store"
LEVELS = {"ANY": 0, "ONE": 1, "TWO": 2, "THREE": 3, "QUORUM": 4, "ALL": 5, "SERIAL": 8}
"""The consistency levels, with their codes in the native protocol."""
WRITE_LEVELS = tuple(level for level in LEVELS if level != "SERIAL")
READ_LEVELS = tuple(level for level in LEVELS if level != "ANY")
PROTOCOL_VERSION = 4
HEADER = struct.Struct(">BBhBi")
"""A frame's version, flags, stream, opcode and length."""
CONNECT_S = 1.0
"""How long a client waits for a connection before it tries another node."""
UNAVAILABLE = 0x1000
REJECTED = frozenset((0x0100, 0x2000, 0x2100, 0x2200, 0x2300, 0x2400))
"""The error codes for bad credentials and for requests that are invalid or not permitted."""


class PutAt(Put):
    """A Put with its own consistency level, such as `PutAt("x", 1, "ONE")`.

    As with any Put, the value None deletes the row. The level None uses the cluster's setting.
    """

    level: str | None = None


class GetAt(Get):
    """A Get with its own consistency level, such as `GetAt("x", "ALL")`.

    `SERIAL` reads through Paxos. The level None uses the cluster's setting.
    """

    level: str | None = None


def level_problem(level: str, allowed: Sequence[str]) -> str:
    """Return an error message if `level` isn't one of the allowed levels, or else ""."""
    if level in allowed:
        return ""
    return f"The consistency level {level!r} can't be used here. Choose from {', '.join(allowed)}"


def exception_for(code: int, message: str, info: Any, *, conditional: bool) -> Exception:
    """Return Refused for an error that had no effect, and RuntimeError for any other error.

    A coordinator reports Unavailable before it contacts any replica. The exception is a
    lightweight transaction, which can also report it while committing a value that Paxos has
    already chosen. A timeout never says whether replicas have applied the write.
    """
    if code == UNAVAILABLE and (not conditional or info["consistency"] == LEVELS["SERIAL"]):
        return Refused(f"Unavailable: {message}")
    return Refused(message) if code in REJECTED else RuntimeError(message)


class CqlConnection:
    """A connection to one node. Only one thread may use it at a time."""

    def __init__(self, port: int, password: str) -> None:
        self._port, self._password = port, password
        self._socket: socket.socket | None = None

    def open(self, limit_s: float) -> None:
        """Connect and log in, unless the connection is still open."""
        from cassandra import protocol  # noqa: PLC0415 - optional dependency

        if is_closed(self._socket):
            self.close()
            end = time.monotonic() + limit_s
            self._socket = socket.create_connection((HOST, self._port), limit_s)
            self._exchange(protocol.StartupMessage("3.4.5", {}), end)
            login = protocol.AuthResponseMessage(f"\0root\0{self._password}".encode())
            reply = self._exchange(login, end)
            if isinstance(reply, protocol.ErrorMessage):
                self.close()
                raise Refused(reply.message)

    def ask(
        self,
        query: str,
        values: Sequence[str | None] = (),
        level: str = "ONE",
        limit_s: float = 10.0,
    ) -> Rows:
        """Send a query once, and return its rows.

        Raises:
            Refused: If the query definitely had no effect.
            RuntimeError: If Cassandra reports any other error, such as a timeout.
            OSError: If no reply arrives.
        """
        from cassandra import protocol  # noqa: PLC0415 - optional dependency

        end = time.monotonic() + limit_s
        if self._socket is None:
            self.open(limit_s)
        request = protocol.QueryMessage(query, LEVELS[level], LEVELS["SERIAL"])
        request.query_params = [None if value is None else value.encode() for value in values]
        reply = self._exchange(request, end)
        if isinstance(reply, protocol.ErrorMessage):
            conditional = "IF" in query.upper().split()
            raise exception_for(reply.code, reply.message, reply.info, conditional=conditional)
        return [dict(zip(reply.column_names, row, strict=True)) for row in reply.parsed_rows or ()]

    def _exchange(self, request: Any, end: float) -> Any:
        from cassandra.protocol import ProtocolHandler  # noqa: PLC0415 - optional dependency

        frame = ProtocolHandler.encode_message(request, 0, PROTOCOL_VERSION, None, False)
        try:
            self._socket_until(end).sendall(frame)
            _, flags, stream, opcode, length = HEADER.unpack(self._receive(HEADER.size, end))
            body = self._receive(length, end)
        except BaseException:  # a late reply must not be taken for the next request's reply
            self.close()
            raise
        return ProtocolHandler.decode_message(
            PROTOCOL_VERSION, {}, stream, flags, opcode, body, None, None
        )

    def _receive(self, size: int, end: float) -> bytes:
        data = b""
        while len(data) < size:
            if not (more := self._socket_until(end).recv(size - len(data))):
                raise ConnectionResetError("Cassandra closed the connection")
            data += more
        return data

    def _socket_until(self, end: float) -> socket.socket:
        assert self._socket is not None
        self._socket.settimeout(max(end - time.monotonic(), 0.001))
        return self._socket

    def close(self) -> None:
        """Close the connection if it is open."""
        if self._socket is not None:
            self._socket.close()
            self._socket = None


class CassandraSession(Session):
    """Sends operations to one coordinator, and moves on to the next if that one fails."""

    def __init__(self, connections: Mapping[NodeId, CqlConnection], write: str, read: str) -> None:
        self._connections = list(connections.values())
        self.connections = tuple(self._connections)
        self._write, self._read = write, read

    def execute(self, operation: Message, limit_s: float) -> Any:
        """Run a Put, Get or CompareAndSet. After a timeout, the outcome is unknown."""
        end = time.monotonic() + limit_s
        query, values, level = self._statement(operation)
        connection = self._connect(end)
        try:
            rows = connection.ask(query, values, level, end - time.monotonic())
        except Exception:
            self._next_coordinator()
            raise
        if isinstance(operation, CompareAndSet):
            return rows[0]["[applied]"]
        return decode_value(rows[0]["value"]) if rows and rows[0]["value"] else None

    def _connect(self, end: float) -> CqlConnection:
        """Return an open connection. Nothing has been sent yet, so trying again is safe."""
        problem = "no time was left"
        while not self.is_crashed and (left_s := end - time.monotonic()) > 0:
            connection = self._connections[0]
            try:
                connection.open(min(CONNECT_S, left_s) if len(self._connections) > 1 else left_s)
            except OSError as error:
                problem = str(error)
                self._next_coordinator()
                time.sleep(0.02)
            else:
                if not self.is_crashed:
                    return connection
        raise Refused(f"could not connect to a coordinator: {problem}")

    def _next_coordinator(self) -> None:
        self._connections.append(self._connections.pop(0))

    def _statement(self, operation: Message) -> tuple[str, list[str | None], str]:
        """Return an operation's query, the query's values and the consistency level."""
        reads = isinstance(operation, Get)
        level = getattr(operation, "level", None) or (self._read if reads else self._write)
        if problem := level_problem(level, READ_LEVELS if reads else WRITE_LEVELS):
            raise Refused(problem)
        if not isinstance(operation, Get | Put | CompareAndSet):
            raise Refused(f"this client has no operation {operation!r}")
        key = operation.key
        if not isinstance(key, str):
            raise Refused(f"the key {key!r} must be a string")
        if isinstance(operation, Get):
            return f"SELECT value FROM {TABLE} WHERE key = ?", [key], level
        update = f"UPDATE {TABLE} SET value = ? WHERE key = ?"
        if isinstance(operation, CompareAndSet):
            values = [_encode(operation.new), key, _encode(operation.expected)]
            return f"{update} IF value = ?", values, level
        if operation.value is None:
            return f"DELETE FROM {TABLE} WHERE key = ?", [key], level
        return update, [_encode(operation.value), key], level


def _encode(value: Any) -> str | None:
    """Return a value as JSON. Keys are sorted, so that compare-and-set can compare the text."""
    try:
        return None if value is None else json.dumps(value, sort_keys=True)
    except (TypeError, ValueError) as error:
        raise Refused(f"values are stored as JSON: {error}") from error

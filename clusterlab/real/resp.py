"""A minimal client for RESP, the Redis and Valkey protocol (valkey.io/topics/protocol).

A client library would reconnect transparently, which would make it impossible to distinguish a
write that was never sent from a write that got no response.
"""

import contextlib
import socket
from typing import Any, BinaryIO

from clusterlab.real.clients import Refused
from clusterlab.real.ports import HOST, is_closed


class RespConnection:
    """A connection to one server, with support for reconnecting.

    Only one thread may use the connection at a time.
    """

    def __init__(self, port: int, password: str) -> None:
        self._port, self._password = port, password
        self._socket: socket.socket | None = None
        self._file: BinaryIO | None = None

    def open(self, limit_s: float) -> None:
        """Connect if necessary. Raise Refused on failure, because no command was sent."""
        if self._socket is not None and is_closed(self._socket):
            self.close()
        if self._socket is None:
            try:
                self._socket = socket.create_connection((HOST, self._port), limit_s)
                self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self._file = self._socket.makefile("rb")
                self._send("AUTH", self._password)
            except (OSError, Refused) as error:
                self.close()
                raise Refused(f"no connection: {error}") from error

    def ask(self, *command: object, limit_s: float = 1.0) -> Any:
        """Send a command and return the reply, which is a string, a number, a list or None.

        Raises:
            Refused: If the connection can't be opened or the server returns an error.
            OSError: If no reply arrives.
        """
        self.open(limit_s)
        return self.ask_connected(*command, limit_s=limit_s)

    def ask_connected(self, *command: object, limit_s: float = 1.0) -> Any:
        """Like `ask`, but if the connection is closed, raise OSError instead of reconnecting."""
        if self._socket is None:
            raise ConnectionResetError("the connection is closed")
        self._socket.settimeout(limit_s)
        try:
            return self._send(*command)
        except OSError:
            self.close()
            raise

    def close(self) -> None:
        """Close the connection if it is open."""
        for stream in (self._file, self._socket):
            if stream is not None:
                with contextlib.suppress(OSError):
                    stream.close()
        self._file = self._socket = None

    def _send(self, *command: object) -> Any:
        assert self._socket is not None
        parts = [str(part).encode() for part in command]
        packed = b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)
        self._socket.sendall(b"*%d\r\n%s" % (len(parts), packed))
        return self._read_reply()

    def _read_reply(self) -> Any:
        assert self._file is not None
        line = self._file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionResetError("the server closed the connection")
        kind, rest = line[:1], line[1:-2].decode()
        if kind == b"-":
            raise Refused(rest)
        if kind == b"+":
            return rest
        count = int(rest)
        if kind == b":":
            return count
        if count < 0:
            return None
        if kind == b"*":
            return [self._read_reply() for _ in range(count)]
        text = self._file.read(count + 2)
        if len(text) < count + 2:
            raise ConnectionResetError("the server closed the connection")
        return text[:-2].decode(errors="backslashreplace")

"""The transport between processes, which sends batches of messages over sockets.

Processes use Unix sockets if they are all on one machine, and TCP otherwise. We don't use Ray for
messages because a one-way Ray call costs about 1 ms of CPU time (three quarters of the cost of a
commit) and blocks the sender for half of that time. Ray still starts and stops the processes, and
carries all other traffic.

Each incarnation of a process listens on its own address and opens one connection to each process
that it sends to, so every connection is one-way. A batch is sent as a 4-byte length followed by the
payload.

- Sending never blocks. The kernel buffers about 200 kB for a stopped or busy receiver. Any further
  data is queued in the sender until the buffer has room.
- Data that the kernel has accepted is delivered even if the sender crashes immediately. The sender
  has no unread data on that connection, so closing the connection can't discard data in flight.
- An unreachable local process is considered dead, and batches for it are dropped until
  `update_peers` announces its next incarnation. A remote process is retried with the next batch,
  because its machine may have been only temporarily unreachable.

Batches are pickles, so the transport must accept them only from this run's processes. The directory
that holds the Unix sockets must be private (mode 0700) and have a short path (about 100 bytes at
most). TCP connections use challenge-response authentication: the listener sends a random challenge,
and the sender must reply with an HMAC of the challenge and the listener's address. Including the
address prevents an attacker from relaying the challenge and reusing the response.
"""

import contextlib
import hmac
import secrets
import selectors
import socket
import struct
import time
from collections.abc import Mapping

from clusterlab.live.hosted import Address, HostName

BACKLOG = 1024
BUFFER_BYTES = 200_000
READ_BYTES = 1 << 18
CHALLENGE_BYTES = 32
"""The length of the listener's random challenge, and of the response."""
_LENGTH = struct.Struct("!I")


def _socket(address: Address) -> socket.socket:
    if isinstance(address, str):
        new_socket = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        if new_socket.getsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF) < BUFFER_BYTES:
            # The default is only 8 kB on macOS.
            new_socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, BUFFER_BYTES)
        return new_socket
    new_socket = socket.socket(socket.AF_INET6 if ":" in address[0] else socket.AF_INET)
    new_socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return new_socket


def _challenge_response(secret: bytes, challenge: bytes, listener: Address) -> bytes:
    return hmac.digest(secret, challenge + repr(listener).encode(), "sha256")


class _Connection:
    """A connection to one process, with a buffer of unsent bytes."""

    def __init__(self, address: Address) -> None:
        self.address = address
        self.socket = _socket(address)
        self.waiting = bytearray()
        self.challenge = b""
        self.open = isinstance(address, str)
        """Whether batches can be sent. A TCP connection must receive the challenge first."""
        try:
            self.socket.setblocking(False)
            with contextlib.suppress(BlockingIOError):  # a TCP connect completes later
                self.socket.connect(address)
        except OSError:
            self.socket.close()
            raise

    @property
    def watched(self) -> bool:
        """Whether the selector is watching this socket.

        A socket is watched while it waits for buffer space or for the challenge.
        """
        return bool(self.waiting) or not self.open


class Transport:
    """The sockets of one process. Only `wake` may be called from outside the receiving thread."""

    def __init__(self, address: Address, secret: bytes = b"") -> None:
        self._secret = secret
        self._selector = selectors.DefaultSelector()
        self._connections: dict[HostName, _Connection] = {}
        self._peers: dict[HostName, tuple[Address | None, int]] = {}
        self._receive_buffers: dict[socket.socket, bytearray] = {}
        self._challenges: dict[socket.socket, bytes] = {}  # challenges awaiting a response
        self._listener = _socket(address)
        self._listener.bind(address)
        self._listener.listen(BACKLOG)
        self.address: Address = address
        """The address on which this process listens."""
        if not isinstance(address, str):
            self.address = self._listener.getsockname()[:2]
        self._woken, self._waker = socket.socketpair()
        for end in (self._listener, self._woken):
            self._selector.register(end, selectors.EVENT_READ)
        for end in (self._listener, self._woken, self._waker):
            end.setblocking(False)

    # --- receiving ---

    def wake(self) -> None:
        """Make `receive` return immediately. Other threads call this."""
        with contextlib.suppress(OSError):  # the socket is closed, or full of pending wake-ups
            self._waker.send(b"!")

    def receive(self, timeout_s: float | None) -> list[bytes]:
        """Wait up to `timeout_s` seconds for batches, and return them.

        If `timeout_s` is None, wait indefinitely.
        """
        batches: list[bytes] = []
        for key, events in self._selector.select(timeout_s):
            if isinstance(key.data, _Connection):
                if events & selectors.EVENT_WRITE:
                    self._send_queued(key.data)
                else:
                    self._answer_challenge(key.data)
            elif key.fileobj is self._listener:
                self._accept()
            elif key.fileobj is self._woken:
                self._woken.recv(READ_BYTES)
            else:
                self._read(key.fileobj, batches)  # type: ignore[arg-type]
        return batches

    def _accept(self) -> None:
        with contextlib.suppress(BlockingIOError, ConnectionError):
            while True:
                sender, _ = self._listener.accept()
                sender.setblocking(False)
                self._receive_buffers[sender] = bytearray()
                self._selector.register(sender, selectors.EVENT_READ)
                if not isinstance(self.address, str):
                    self._challenges[sender] = secrets.token_bytes(CHALLENGE_BYTES)
                    sender.send(self._challenges[sender])

    def _read(self, sender: socket.socket, batches: list[bytes]) -> None:
        try:
            data = sender.recv(READ_BYTES)
        except BlockingIOError:
            return
        except ConnectionError:
            data = b""
        if not data:  # the sender has crashed, so drop any incomplete batch
            self._disconnect_sender(sender)
            return
        buffer = self._receive_buffers[sender]
        buffer += data
        if sender in self._challenges and not self._authenticate(sender, buffer):
            return
        begin, size = 0, len(buffer)
        while size - begin >= _LENGTH.size:
            (length,) = _LENGTH.unpack_from(buffer, begin)
            end = begin + _LENGTH.size + length
            if end > size:
                break
            batches.append(bytes(buffer[begin + _LENGTH.size : end]))
            begin = end
        del buffer[:begin]

    def _authenticate(self, sender: socket.socket, buffer: bytearray) -> bool:
        """Check a sender's response to the challenge.

        If the response is wrong, close the connection.
        """
        if len(buffer) < CHALLENGE_BYTES:
            return False
        proof = _challenge_response(self._secret, self._challenges[sender], self.address)
        if not hmac.compare_digest(proof, bytes(buffer[:CHALLENGE_BYTES])):
            self._disconnect_sender(sender)
            return False
        del buffer[:CHALLENGE_BYTES], self._challenges[sender]
        return True

    def _disconnect_sender(self, sender: socket.socket) -> None:
        self._selector.unregister(sender)
        del self._receive_buffers[sender]
        self._challenges.pop(sender, None)
        sender.close()

    # --- sending ---

    def update_peers(self, peers: Mapping[HostName, tuple[Address | None, int]]) -> None:
        """Update the addresses and incarnations of other processes.

        The address of a crashed process is None.
        """
        for name, peer in peers.items():
            if self._peers.get(name) != peer:
                self._disconnect(name)
                self._peers[name] = peer

    def incarnation(self, host: HostName) -> int:
        """Return the incarnation of `host` that batches are currently sent to."""
        return self._peers[host][1]

    def send(self, host: HostName, batch: bytes) -> None:
        """Send a batch to `host` without blocking. The batch is lost if `host` has crashed."""
        connection = self._connections.get(host) or self._connect(host)
        if connection is None:
            return
        data = _LENGTH.pack(len(batch)) + batch
        if connection.watched:
            connection.waiting += data
            return
        sent = self._write(connection, data)
        if sent is None:
            self._mark_unreachable(host)
        elif sent < len(data):
            connection.waiting += data[sent:]
            self._selector.register(connection.socket, selectors.EVENT_WRITE, connection)

    def _connect(self, host: HostName) -> _Connection | None:
        address, _ = self._peers[host]
        if address is None:
            return None
        try:
            connection = self._connections[host] = _Connection(address)
        except OSError:
            self._mark_unreachable(host)
            return None
        if not connection.open:
            self._selector.register(connection.socket, selectors.EVENT_READ, connection)
        return connection

    def _answer_challenge(self, connection: _Connection) -> None:
        """Read the listener's challenge and queue the response. Disconnect on an error."""
        try:
            received = connection.socket.recv(CHALLENGE_BYTES - len(connection.challenge))
        except OSError:
            received = b""
        if not received:
            self._mark_unreachable(self._name(connection))
            return
        connection.challenge += received
        if len(connection.challenge) == CHALLENGE_BYTES:
            connection.waiting[:0] = _challenge_response(
                self._secret, connection.challenge, connection.address
            )
            connection.open = True
            self._selector.modify(connection.socket, selectors.EVENT_WRITE, connection)

    def _name(self, connection: _Connection) -> HostName:
        return next(name for name, other in self._connections.items() if other is connection)

    def _write(self, connection: _Connection, data: bytes | bytearray) -> int | None:
        """Send as many bytes as possible, and return their number.

        Return None if the receiver has crashed.
        """
        try:
            return connection.socket.send(data)
        except BlockingIOError:
            return 0
        except OSError:
            return None

    def _send_queued(self, connection: _Connection) -> None:
        """Send more of the queued bytes now that the socket has room."""
        sent = self._write(connection, connection.waiting)
        if sent is None:
            self._mark_unreachable(self._name(connection))
            return
        del connection.waiting[:sent]
        if not connection.waiting:
            self._selector.unregister(connection.socket)

    def _mark_unreachable(self, host: HostName) -> None:
        """Close a connection. A local process counts as dead until it is announced again."""
        self._disconnect(host)
        address, incarnation = self._peers[host]
        if isinstance(address, str):
            self._peers[host] = (None, incarnation)

    def _disconnect(self, host: HostName) -> None:
        connection = self._connections.pop(host, None)
        if connection is not None:
            if connection.watched:
                self._selector.unregister(connection.socket)
            connection.socket.close()

    # --- shutdown ---

    def flush(self, limit_s: float) -> None:
        """Wait until the kernel has accepted all batches, so that a crash can't lose them."""
        end = time.monotonic() + limit_s
        while (left := end - time.monotonic()) > 0 and any(
            connection.watched for connection in self._connections.values()
        ):
            self.receive(left)

    def close(self) -> None:
        """Close all sockets."""
        for host in list(self._connections):
            self._disconnect(host)
        for end in (self._listener, self._woken, self._waker, *self._receive_buffers):
            end.close()
        self._selector.close()

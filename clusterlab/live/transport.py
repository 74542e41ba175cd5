"""The transport between processes, which sends batches of messages over sockets.

Processes use Unix sockets if they are all on one machine, and TCP otherwise. We don't use Ray for
messages because a one-way Ray call costs about 1 ms of CPU time (three quarters of the cost of a
commit) and blocks the sender for half of that time. Ray still starts, monitors and stops the
processes, and carries all other traffic.

Each incarnation of a process listens on its own address and opens one connection to each process
that it sends to, so every connection is one-way. A batch is sent as a 4-byte length followed by the
payload.

- Sending never blocks. The kernel buffers about 200 kB for a stopped or busy receiver. Any further
  data is queued in the sender until the buffer has room.
- Data that the kernel has accepted is delivered even if the sender crashes immediately. The sender
  has no unread data on that connection, so closing the connection can't discard data in flight.
- An unreachable local process is considered dead, and batches for it are dropped until `meet`
  announces its next incarnation. A remote process is retried with the next batch, because its
  machine may have been only temporarily unreachable.

Batches are pickles, so the transport must accept them only from this run's processes. The directory
that holds the Unix sockets must be private (mode 0700) and have a short path (about 100 bytes at
most). TCP connections use challenge-response authentication: the listener sends a random challenge,
and the sender must reply with an HMAC of the challenge and the listener's address. Including the
address prevents an attacker from relaying the challenge and reusing the response.
"""

from __future__ import annotations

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
PROOF_BYTES = 32
"""The length of the listener's random challenge, and of the response."""
_LENGTH = struct.Struct("!I")


def _socket(address: Address) -> socket.socket:
    if isinstance(address, str):
        made = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        if made.getsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF) < BUFFER_BYTES:  # 8 kB on macOS
            made.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, BUFFER_BYTES)
        return made
    made = socket.socket(socket.AF_INET6 if ":" in address[0] else socket.AF_INET)
    made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return made


def _proof(secret: bytes, challenge: bytes, listener: Address) -> bytes:
    return hmac.digest(secret, challenge + repr(listener).encode(), "sha256")


class _Line:
    """A connection to one process, with a buffer of unsent bytes."""

    def __init__(self, address: Address) -> None:
        self.address = address
        self.socket = _socket(address)
        self.waiting = bytearray()
        self.question = b""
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


class Mail:
    """The sockets of one process. Only `wake` may be called from outside the receiving thread."""

    def __init__(self, address: Address, secret: bytes = b"") -> None:
        self._secret = secret
        self._selector = selectors.DefaultSelector()
        self._lines: dict[HostName, _Line] = {}
        self._peers: dict[HostName, tuple[Address | None, int]] = {}
        self._arrived: dict[socket.socket, bytearray] = {}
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

    def receive(self, patience: float | None) -> list[bytes]:
        """Wait up to `patience` seconds for batches, and return them.

        If `patience` is None, wait indefinitely.
        """
        batches: list[bytes] = []
        for key, events in self._selector.select(patience):
            if isinstance(key.data, _Line):
                if events & selectors.EVENT_WRITE:
                    self._push(key.data)
                else:
                    self._answer(key.data)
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
                self._arrived[sender] = bytearray()
                self._selector.register(sender, selectors.EVENT_READ)
                if not isinstance(self.address, str):
                    self._challenges[sender] = secrets.token_bytes(PROOF_BYTES)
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
        buffer = self._arrived[sender]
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
        if len(buffer) < PROOF_BYTES:
            return False
        proof = _proof(self._secret, self._challenges[sender], self.address)
        if not hmac.compare_digest(proof, bytes(buffer[:PROOF_BYTES])):
            self._disconnect_sender(sender)
            return False
        del buffer[:PROOF_BYTES], self._challenges[sender]
        return True

    def _disconnect_sender(self, sender: socket.socket) -> None:
        self._selector.unregister(sender)
        del self._arrived[sender]
        self._challenges.pop(sender, None)
        sender.close()

    # --- sending ---

    def meet(self, peers: Mapping[HostName, tuple[Address | None, int]]) -> None:
        """Update the addresses and incarnations of other processes.

        The address of a crashed process is None.
        """
        for name, peer in peers.items():
            if self._peers.get(name) != peer:
                self._disconnect(name)
                self._peers[name] = peer

    def life(self, host: HostName) -> int:
        """Return the incarnation of `host` that batches are currently sent to."""
        return self._peers[host][1]

    def send(self, host: HostName, batch: bytes) -> None:
        """Send a batch to `host` without blocking. The batch is lost if `host` has crashed."""
        line = self._lines.get(host) or self._call(host)
        if line is None:
            return
        data = _LENGTH.pack(len(batch)) + batch
        if line.watched:
            line.waiting += data
            return
        sent = self._write(line, data)
        if sent is None:
            self._lose(host)
        elif sent < len(data):
            line.waiting += data[sent:]
            self._selector.register(line.socket, selectors.EVENT_WRITE, line)

    def _call(self, host: HostName) -> _Line | None:
        address, _ = self._peers[host]
        if address is None:
            return None
        try:
            line = self._lines[host] = _Line(address)
        except OSError:
            self._lose(host)
            return None
        if not line.open:
            self._selector.register(line.socket, selectors.EVENT_READ, line)
        return line

    def _answer(self, line: _Line) -> None:
        """Read the listener's challenge and queue the response. Disconnect on an error."""
        try:
            received = line.socket.recv(PROOF_BYTES - len(line.question))
        except OSError:
            received = b""
        if not received:
            self._lose(self._name(line))
            return
        line.question += received
        if len(line.question) == PROOF_BYTES:
            line.waiting[:0] = _proof(self._secret, line.question, line.address)
            line.open = True
            self._selector.modify(line.socket, selectors.EVENT_WRITE, line)

    def _name(self, line: _Line) -> HostName:
        return next(name for name, other in self._lines.items() if other is line)

    def _write(self, line: _Line, data: bytes | bytearray) -> int | None:
        """Send as many bytes as possible, and return their number.

        Return None if the receiver has crashed.
        """
        try:
            return line.socket.send(data)
        except BlockingIOError:
            return 0
        except OSError:
            return None

    def _push(self, line: _Line) -> None:
        """Send more of the queued bytes now that the socket has room."""
        sent = self._write(line, line.waiting)
        if sent is None:
            self._lose(self._name(line))
            return
        del line.waiting[:sent]
        if not line.waiting:
            self._selector.unregister(line.socket)

    def _lose(self, host: HostName) -> None:
        """Close a connection. A local process counts as dead until `meet` announces it again."""
        self._disconnect(host)
        address, life = self._peers[host]
        if isinstance(address, str):
            self._peers[host] = (None, life)

    def _disconnect(self, host: HostName) -> None:
        line = self._lines.pop(host, None)
        if line is not None:
            if line.watched:
                self._selector.unregister(line.socket)
            line.socket.close()

    # --- shutdown ---

    def flush(self, limit_s: float) -> None:
        """Wait until the kernel has accepted all batches, so that a crash can't lose them."""
        end = time.monotonic() + limit_s
        while (left := end - time.monotonic()) > 0 and any(
            line.watched for line in self._lines.values()
        ):
            self.receive(left)

    def close(self) -> None:
        """Close all sockets."""
        for host in list(self._lines):
            self._disconnect(host)
        for end in (self._listener, self._woken, self._waker, *self._arrived):
            end.close()
        self._selector.close()

"""The replacement for the C module `_socket`. The standard `socket` module runs on top of it.

Each socket holds a real file descriptor that refers to /dev/null. Its number therefore never
collides with a file's, and it holds the flag that says whether calls block.

Methods call each other as `Socket.send(self)`, because C never calls a subclass's overrides.
Private names have two underscores, so that a subclass can have a `_port` of its own.
"""

import _socket
import errno
import operator
import os
import struct
from collections.abc import Iterable
from itertools import count
from os import close, dup, get_blocking, set_blocking
from os import open as open_descriptor
from select import POLLERR, POLLHUP, POLLIN, POLLOUT
from typing import Any, ClassVar

from clusterlab.programs.inside import names
from clusterlab.programs.inside.clock import NS_PER_S
from clusterlab.programs.inside.endpoints import ENDPOINTS, Endpoint
from clusterlab.programs.inside.kernel import Kernel
from clusterlab.programs.inside.network import ANY, ANY_IPV6, BROADCAST, LOOPBACK, Port, os_error
from clusterlab.programs.inside.refusals import refuse, refuse_if_uncaught
from clusterlab.programs.inside.tcp import BUFFER_BYTES, Address
from clusterlab.programs.wire import Datagram

DATAGRAM_BYTES_MAX = 65_507
_numbers = count()
_TYPE_FLAGS = getattr(_socket, "SOCK_NONBLOCK", 0) | getattr(_socket, "SOCK_CLOEXEC", 0)
# Python doesn't have these constants on every platform, so the defaults match nothing.
_MSG_ERRQUEUE = getattr(_socket, "MSG_ERRQUEUE", 0)
_IPV6_RECVPKTINFO = getattr(_socket, "IPV6_RECVPKTINFO", -1)
_IPV6_PKTINFO = getattr(_socket, "IPV6_PKTINFO", -1)
_IPPROTO_MPTCP = getattr(_socket, "IPPROTO_MPTCP", 0)  # it falls back to TCP
_IPV6 = ("uses an IPv6 address", "Use an IPv4 address, a node's name or `::`.")


def _new_descriptor(endpoint: Endpoint) -> int:
    fd = open_descriptor(os.devnull, os.O_RDWR)
    ENDPOINTS[fd] = endpoint
    return fd


def duplicate(fd: int) -> int:
    """Return a second descriptor for a socket or a file."""
    second = dup(fd)
    if fd in ENDPOINTS:
        ENDPOINTS[second] = ENDPOINTS[fd]
    return second


def close_descriptor(fd: int) -> None:
    """Close any file descriptor."""
    close(fd)
    release(ENDPOINTS.pop(fd, None))


def release(endpoint: Endpoint | None) -> None:
    """Close a socket if no descriptor refers to it anymore."""
    if endpoint is None or endpoint in ENDPOINTS.values():
        return
    _unbind(endpoint)
    if (connection := endpoint.connection) is not None:
        connection.is_abandoned = connection.is_shut_down = True
        linger = endpoint.get_option(_socket.SOL_SOCKET, _socket.SO_LINGER)
        lingers, seconds = struct.unpack_from("ii", linger)
        if connection.incoming or not connection.was_open or (lingers and not seconds):
            connection.reset()
    Socket.kernel.network.deliver_locally()


def _unbind(endpoint: Endpoint) -> None:
    network, port, endpoint.port = Socket.kernel.network, endpoint.port, None
    if port is not None:
        is_stream = endpoint.kind == _socket.SOCK_STREAM
        (network.tcp_ports if is_stream else network.udp_ports)[port.address[1]].remove(port)
        for waiting in port.connections:
            waiting.reset()


class Socket:
    """A socket for TCP or UDP over IPv4, with the methods and the errors of `_socket.socket`."""

    __slots__ = ("__fd", "__hash", "__timeout_s", "__type")  # `socket.socket` adds `__weakref__`
    kernel: ClassVar[Kernel]

    def __init__(
        self,
        family: int = _socket.AF_INET,
        type: int = _socket.SOCK_STREAM,  # noqa: A002 - the standard name
        proto: int = 0,
        fileno: int | None = None,
    ) -> None:
        self.__fd, self.__hash = -1, next(_numbers)
        if fileno is None:
            is_ip = family in (_socket.AF_INET, _socket.AF_INET6)
            kind = type & ~_TYPE_FLAGS
            if not is_ip or kind not in (_socket.SOCK_STREAM, _socket.SOCK_DGRAM):
                refuse(
                    self.kernel, "opens a socket that is neither TCP nor UDP", "Use one of them."
                )
            endpoint = Endpoint(family, kind)
            if proto not in (0, endpoint.protocol, _IPPROTO_MPTCP):
                mismatch = os_error(errno.EPROTONOSUPPORT)
                action = f"opens a socket for protocol {proto}"
                raise refuse_if_uncaught(self.kernel, mismatch, action, "Use TCP or UDP.")
            fileno = _new_descriptor(endpoint)
        elif fileno not in ENDPOINTS:
            if fileno < 0:
                raise ValueError("negative file descriptor")
            get_blocking(fileno)  # fails if the descriptor is closed
            raise os_error(errno.ENOTSOCK)
        endpoint = ENDPOINTS[fileno]
        proto = endpoint.protocol if proto < 0 else proto
        self.__fd, self.__type = fileno, (endpoint.family, endpoint.kind, proto)
        is_nonblocking = type > 0 and type & getattr(_socket, "SOCK_NONBLOCK", 0)
        self.__timeout_s: float | None = None
        if is_nonblocking or _socket.getdefaulttimeout() is not None:
            Socket.settimeout(self, 0 if is_nonblocking else _socket.getdefaulttimeout())

    def __hash__(self) -> int:
        """Keep the order of a set of sockets independent of memory addresses."""
        return self.__hash

    @property
    def family(self) -> int:
        return self.__type[0]

    @property
    def type(self) -> int:
        return self.__type[1]

    @property
    def proto(self) -> int:
        return self.__type[2]

    @property
    def timeout(self) -> float | None:
        return self.__timeout_s

    @property
    def __endpoint(self) -> Endpoint:
        if self.__fd not in ENDPOINTS:
            raise os_error(errno.EBADF)
        return ENDPOINTS[self.__fd]

    def fileno(self) -> int:
        return self.__fd

    def detach(self) -> int:
        fd, self.__fd = self.__fd, -1
        return fd

    def close(self) -> None:
        if (fd := Socket.detach(self)) in ENDPOINTS:
            close_descriptor(fd)

    __del__ = close

    # --- Options ---

    def settimeout(self, seconds: float | None) -> None:
        if seconds is not None and not seconds >= 0:
            raise ValueError("Timeout value out of range")
        self.__timeout_s = None if seconds is None else float(seconds)
        set_blocking(self.__fd, seconds is None)

    def gettimeout(self) -> float | None:
        return self.__timeout_s

    def setblocking(self, flag: bool) -> None:
        Socket.settimeout(self, None if flag else 0)

    def getblocking(self) -> bool:
        return self.__timeout_s != 0

    def setsockopt(self, level: int, option: int, value: Any, size: int = 0) -> None:
        self.__endpoint.set_option(level, option, bytes(size) if value is None and size else value)

    def getsockopt(self, level: int, option: int, size: int = 0) -> int | bytes:
        value = self.__endpoint.get_option(level, option)
        return value[:size] if size else int(struct.unpack_from("i", value.ljust(4, b"\0"))[0])

    # --- Addresses and connections ---

    def bind(self, address: Any) -> None:
        endpoint, network = self.__endpoint, self.kernel.network
        if endpoint.port is not None or endpoint.connection is not None:
            raise os_error(errno.EINVAL)
        ports = network.tcp_ports if endpoint.kind == _socket.SOCK_STREAM else network.udp_ports
        if (local := names.resolve_address(network, endpoint.family, address)) is None:
            raise refuse_if_uncaught(self.kernel, os_error(errno.EADDRNOTAVAIL), *_IPV6)
        if endpoint.option(_socket.IPPROTO_IPV6, _socket.IPV6_V6ONLY):
            local = ANY_IPV6, local[1]
        is_shared = endpoint.option(_socket.SOL_SOCKET, _socket.SO_REUSEPORT) or (
            endpoint.kind == _socket.SOCK_DGRAM
            and endpoint.option(_socket.SOL_SOCKET, _socket.SO_REUSEADDR)
        )
        endpoint.port = network.bind(
            ports, local, is_shared=bool(is_shared), is_reusable=endpoint.is_reusable()
        )

    def __port(self) -> Port:
        if self.__endpoint.port is None:
            Socket.bind(self, (ANY, 0))
        assert self.__endpoint.port is not None
        return self.__endpoint.port

    def __destination(self, address: Any) -> Address:
        remote = names.resolve_address(self.kernel.network, self.__endpoint.family, address)
        if remote is None:
            raise refuse_if_uncaught(self.kernel, os_error(errno.ENETUNREACH), *_IPV6)
        ip, port = remote
        if ip in BROADCAST and not self.__endpoint.option(_socket.SOL_SOCKET, _socket.SO_BROADCAST):
            is_stream = self.__endpoint.kind == _socket.SOCK_STREAM
            raise os_error(errno.ENETUNREACH if is_stream else errno.EACCES)
        return LOOPBACK if ip == ANY or ip.startswith("127.") else ip, port

    def getsockname(self) -> Any:
        return names.in_family(self.__endpoint.family, self.__local_address())

    def getpeername(self) -> Any:
        return names.in_family(self.__endpoint.family, self.__remote_address())

    def __local_address(self) -> Address:
        connection, port = self.__endpoint.connection, self.__endpoint.port
        if connection is not None:
            return connection.local
        if port is not None and port.peer is not None:
            return self.kernel.network.source_for(port.peer[0]), port.address[1]
        return (ANY, 0) if port is None else port.address

    def __remote_address(self) -> Address:
        connection, port = self.__endpoint.connection, self.__endpoint.port
        if connection is not None and connection.state == "open":
            return connection.remote
        if port is not None and port.peer is not None:
            return port.peer
        raise os_error(errno.ENOTCONN)

    def listen(self, _backlog: int = 0) -> None:
        if self.__endpoint.kind != _socket.SOCK_STREAM:
            raise os_error(errno.EOPNOTSUPP)
        if self.__endpoint.connection is not None:
            raise os_error(errno.EINVAL)
        self.kernel.network.listen(self.__port())

    def _accept(self) -> tuple[int, tuple[Any, ...]]:
        listener = self.__endpoint
        if listener.kind != _socket.SOCK_STREAM:
            raise os_error(errno.EOPNOTSUPP)
        if listener.is_listening:
            self.__wait_for(POLLIN)
        if listener.port is None or not listener.is_listening:
            raise os_error(errno.EINVAL)
        connection = listener.port.connections.popleft()
        accepted = Endpoint(listener.family, listener.kind, connection)
        accepted.options.update(listener.options)
        accepted.apply_options()
        return _new_descriptor(accepted), names.in_family(listener.family, connection.remote)

    def connect(self, address: Any) -> None:
        endpoint, remote = self.__endpoint, self.__destination(address)
        if endpoint.kind == _socket.SOCK_DGRAM:
            self.__port().peer = remote
            return
        connection = endpoint.connection
        is_connected = connection is not None and connection.was_open
        if endpoint.is_listening or (is_connected and not endpoint.is_connecting):
            raise os_error(errno.EISCONN)
        if connection is not None and connection.state == "connecting":
            raise os_error(errno.EALREADY)
        if connection is None or not (connection.error or is_connected):
            connection = self.kernel.network.connect(self.__port().address[1], remote)
            endpoint.connection, endpoint.is_connecting = connection, True
            endpoint.apply_options()
            self.kernel.network.deliver_locally()
            if self.__is_nonblocking():
                raise os_error(errno.EINPROGRESS)
            self.__wait_for(POLLOUT)
        endpoint.is_connecting = False
        if error := endpoint.take_error():
            endpoint.connection = endpoint.connection if is_connected else None
            raise os_error(error)

    def connect_ex(self, address: Any) -> int:
        try:
            Socket.connect(self, address)
        except _socket.gaierror:
            raise
        except OSError as error:
            return error.errno or errno.EWOULDBLOCK
        return 0

    def shutdown(self, how: int) -> None:
        connection, port = self.__endpoint.connection, self.__endpoint.port
        if how not in (_socket.SHUT_RD, _socket.SHUT_WR, _socket.SHUT_RDWR):
            raise os_error(errno.EINVAL)
        if self.__endpoint.is_listening:
            if how != _socket.SHUT_WR:
                _unbind(self.__endpoint)
                self.kernel.network.deliver_locally()
            return
        if port is not None and port.peer is not None:  # UDP has nothing to tell its peer
            port.is_shut_down |= how != _socket.SHUT_RD
            return
        if connection is None or connection.state != "open":
            raise os_error(errno.ENOTCONN)
        connection.is_shut_down |= how != _socket.SHUT_RD
        self.__endpoint.has_stopped_reading |= how != _socket.SHUT_WR
        self.kernel.network.deliver_locally()

    def __is_nonblocking(self) -> bool:
        """Python waits for a timeout itself. Without one, the descriptor's flag decides."""
        return not self.__timeout_s and not get_blocking(self.__fd)

    def __wait_for(self, event: int, flags: int = 0) -> None:
        endpoint, mask = self.__endpoint, event | POLLERR | POLLHUP
        if endpoint.events() & mask:
            return
        timeout_s = limit_s = self.__timeout_s
        if not timeout_s:
            is_poll = flags & _socket.MSG_DONTWAIT or self.__is_nonblocking()
            limit_s = 0 if is_poll else endpoint.system_timeout_s(event)
        if not self.kernel.wait(lambda: endpoint.events() & mask, limit_s):
            raise TimeoutError("timed out") if timeout_s else os_error(errno.EAGAIN)

    # --- Sending ---

    def send(self, data: Any, flags: int = 0) -> int:
        endpoint = self.__endpoint
        if endpoint.kind == _socket.SOCK_DGRAM:
            if endpoint.port is None or endpoint.port.peer is None:
                raise os_error(errno.EDESTADDRREQ)
            return Socket.sendto(self, data, endpoint.port.peer)
        if flags & _socket.MSG_OOB:
            refuse(self.kernel, "sends urgent data", "Send it as ordinary data.", "socket.send")
        remaining = memoryview(data).cast("B")
        size, connection = len(remaining), endpoint.connection
        while True:
            if connection is None or connection.is_shut_down:
                raise os_error(errno.EPIPE)
            if endpoint.has_lost_partner():
                raise os_error(errno.EPIPE)
            try:
                self.__wait_for(POLLOUT, flags)
            except BlockingIOError:
                if len(remaining) == size:
                    raise
                return size - len(remaining)
            _raise_pending_error(endpoint)
            if connection.state == "closed":
                raise os_error(errno.EPIPE)
            room = BUFFER_BYTES - len(connection.outgoing)
            connection.outgoing += remaining[:room]
            endpoint.times_full += len(remaining) >= room
            remaining = remaining[room:]
            self.kernel.network.deliver_locally()
            if not remaining or self.__timeout_s is not None or flags & _socket.MSG_DONTWAIT:
                return size - len(remaining)

    def sendall(self, data: Any, flags: int = 0) -> None:
        remaining = memoryview(data).cast("B")
        timeout_s, clock = self.__timeout_s, self.kernel.clock
        deadline_ns = clock.after(timeout_s or 0)
        try:
            while remaining := remaining[Socket.send(self, remaining, flags) :]:
                if timeout_s:  # it applies to the whole call
                    self.__timeout_s = max(1, deadline_ns - clock.after(0)) / NS_PER_S
        finally:
            self.__timeout_s = timeout_s

    def sendto(self, data: Any, *flags_and_address: Any) -> int:
        if len(flags_and_address) not in (1, 2):
            raise TypeError("sendto() takes 2 or 3 arguments")
        if self.__endpoint.kind == _socket.SOCK_STREAM:
            return Socket.send(self, data, *flags_and_address[:-1])
        (ip, port), payload = self.__destination(flags_and_address[-1]), bytes(memoryview(data))
        if len(payload) > DATAGRAM_BYTES_MAX:
            raise os_error(errno.EMSGSIZE)
        if not port:
            raise os_error(errno.EINVAL)
        _raise_pending_error(self.__endpoint)
        if self.__port().is_shut_down:
            raise os_error(errno.EPIPE)
        self.kernel.network.send_datagram(ip, Datagram(self.__port().address[1], port, payload))
        return len(payload)

    def sendmsg(
        self, buffers: Iterable[Any], ancillary: Any = (), flags: int = 0, address: Any = None
    ) -> int:
        if any(item[:2] == (_socket.SOL_SOCKET, _socket.SCM_RIGHTS) for item in ancillary):
            refuse(self.kernel, "sends a file descriptor", "Use `os.dup`.", "socket.sendmsg")
        data = b"".join(buffers)
        return (
            Socket.send(self, data, flags)
            if address is None
            else Socket.sendto(self, data, address)
        )

    # --- Receiving ---

    def recvfrom(self, size: int, flags: int = 0) -> tuple[bytes, tuple[Any, ...] | None]:
        if operator.index(size) < 0:
            raise ValueError("negative buffersize in recv")
        connection, is_peek = self.__endpoint.connection, flags & _socket.MSG_PEEK
        if self.__endpoint.kind == _socket.SOCK_DGRAM:
            data, _, _, source = Socket.recvmsg(self, size, 0, flags)
            return data, source
        if connection is None:
            raise os_error(errno.ENOTCONN)
        if flags & _socket.MSG_OOB:  # there is never any urgent data
            raise os_error(errno.EINVAL)
        if flags & _socket.MSG_WAITALL and not is_peek and self.__timeout_s is None:
            return self.__receive_all(size, flags & ~_socket.MSG_WAITALL), None
        if size:
            self.__wait_for(POLLIN, flags)
        if size and not connection.incoming and not connection.has_ended:
            _raise_pending_error(self.__endpoint)
        data = bytes(connection.incoming[:size])
        if not is_peek:
            del connection.incoming[:size]
            self.kernel.network.deliver_locally()
        return data, None

    def __receive_all(self, size: int, flags: int) -> bytes:
        """Read until the buffer is full, or until the stream ends or fails."""
        data = part = Socket.recv(self, size, flags)
        while part and len(data) < size:
            try:
                self.__wait_for(POLLIN, flags)
            except OSError:
                break
            part = Socket.recv(self, min(size - len(data), self.__endpoint.unread_bytes()), flags)
            data += part
        return data

    def recv(self, size: int, flags: int = 0) -> bytes:
        return Socket.recvfrom(self, size, flags)[0]

    def recvmsg(
        self, size: int, ancillary_size: int = 0, flags: int = 0
    ) -> tuple[bytes, list[Any], int, tuple[Any, ...] | None]:
        endpoint = self.__endpoint
        if flags & _MSG_ERRQUEUE:  # it is always empty
            raise os_error(errno.EAGAIN)
        if endpoint.kind == _socket.SOCK_STREAM:
            return Socket.recv(self, size, flags), [], 0, None
        datagrams = self.__port().datagrams
        self.__wait_for(POLLIN, flags)
        _raise_pending_error(endpoint)
        datagram, source = datagrams[0] if flags & _socket.MSG_PEEK else datagrams.popleft()
        ancillary = []
        if ancillary_size and endpoint.option(_socket.IPPROTO_IPV6, _IPV6_RECVPKTINFO):
            ip = datagram.group or self.kernel.network.source_for(source[0])
            info = struct.pack("16sI", _socket.inet_pton(_socket.AF_INET6, f"::ffff:{ip}"), 1)
            ancillary.append((_socket.IPPROTO_IPV6, _IPV6_PKTINFO, info))
        truncated = _socket.MSG_TRUNC if len(datagram.data) > size else 0
        return datagram.data[:size], ancillary, truncated, names.in_family(endpoint.family, source)

    def recvfrom_into(
        self, buffer: Any, nbytes: int = 0, flags: int = 0
    ) -> tuple[int, tuple[Any, ...] | None]:
        view = memoryview(buffer).cast("B")
        if view.readonly:
            raise TypeError("the buffer must be a read-write bytes-like object")
        if nbytes > len(view):
            raise ValueError("buffer too small for requested bytes")
        size = nbytes or len(view)
        wants_length = flags & _socket.MSG_TRUNC and self.__endpoint.kind == _socket.SOCK_DGRAM
        data, source = Socket.recvfrom(self, DATAGRAM_BYTES_MAX if wants_length else size, flags)
        view[: min(size, len(data))] = data[:size]
        return len(data), source

    def recvmsg_into(
        self, buffers: Iterable[Any], ancillary_size: int = 0, flags: int = 0
    ) -> tuple[int, list[Any], int, tuple[Any, ...] | None]:
        views = [memoryview(buffer).cast("B") for buffer in buffers]
        data, *rest = Socket.recvmsg(self, sum(map(len, views)), ancillary_size, flags)
        start = 0
        for view in views:
            part = data[start : start + len(view)]
            view[: len(part)], start = part, start + len(part)
        return len(data), *rest  # type: ignore[return-value]

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        return Socket.recvfrom_into(self, buffer, nbytes, flags)[0]


def _raise_pending_error(endpoint: Endpoint) -> None:
    if error := endpoint.take_error():
        raise os_error(error)


def socketpair(
    family: int = _socket.AF_UNIX, kind: int = _socket.SOCK_STREAM, _proto: int = 0
) -> tuple[Socket, Socket]:
    """Return two sockets that look like Unix sockets, and use the loopback interface."""
    if family != _socket.AF_UNIX:
        raise os_error(errno.EOPNOTSUPP)
    if kind & ~_TYPE_FLAGS == _socket.SOCK_DGRAM:
        pair = Socket(type=kind), Socket(type=kind)
        for each in pair:
            each.bind((LOOPBACK, 0))
        for own, other in (pair, pair[::-1]):
            own.connect(other.getsockname())
    else:
        listener, first = Socket(type=kind & ~_TYPE_FLAGS), Socket()
        listener.listen()
        first.connect((LOOPBACK, listener.getsockname()[1]))
        pair = first, Socket(fileno=listener._accept()[0])
    for own, other in (pair, pair[::-1]):
        endpoint = ENDPOINTS[own.fileno()]
        endpoint.family, endpoint.partner = family, ENDPOINTS[other.fileno()]
    return pair

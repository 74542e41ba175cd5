"""The state of a socket that the operating system would hold: its options and its readiness."""

import _socket
import errno
import operator
import select
import struct
import sys
from _socket import IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, IPPROTO_UDP, SOL_SOCKET
from select import POLLERR, POLLHUP, POLLIN, POLLOUT
from typing import Any

from clusterlab.programs.inside.network import Port, os_error
from clusterlab.programs.inside.tcp import BUFFER_BYTES, SEGMENT_BYTES_MAX, Connection, Keepalive

Option = tuple[int, int]

POLLRDHUP = getattr(select, "POLLRDHUP", 0)
_READABLE, _WRITABLE = POLLIN | select.POLLRDNORM, POLLOUT | select.POLLWRNORM


def _options(level: int, names: str) -> list[Option]:
    """Python doesn't have every constant on every platform. A missing one matches nothing."""
    return [(level, getattr(_socket, name, -1)) for name in names.split()]


_KEEPIDLE = getattr(_socket, "TCP_KEEPIDLE", None) or vars(_socket)["TCP_KEEPALIVE"]  # macOS
_KEEPALIVE = [(IPPROTO_TCP, _KEEPIDLE), *_options(IPPROTO_TCP, "TCP_KEEPINTVL TCP_KEEPCNT")]
_USER_TIMEOUT, _MAXSEG, _INFO = _options(IPPROTO_TCP, "TCP_USER_TIMEOUT TCP_MAXSEG TCP_INFO")
_INFO_BYTES = 232
_ESTABLISHED, _SYN_SENT, _CLOSE, _CLOSE_WAIT, _LISTEN = 1, 2, 7, 8, 10
_BUFFERS = _options(SOL_SOCKET, "SO_SNDBUF SO_RCVBUF")
_READ_ONLY = _options(SOL_SOCKET, "SO_ERROR SO_TYPE SO_ACCEPTCONN SO_DOMAIN SO_PROTOCOL")
_FLAGS = {
    *_options(SOL_SOCKET, "SO_KEEPALIVE SO_REUSEADDR SO_REUSEPORT SO_BROADCAST SO_OOBINLINE"),
    *_options(IPPROTO_TCP, "TCP_NODELAY TCP_CORK"),
    *_options(IPPROTO_IPV6, "IPV6_V6ONLY"),
}
_DEFAULTS: dict[Option, int | bytes] = {
    **dict(zip(_KEEPALIVE, (7_200, 75, 9), strict=True)),
    **dict.fromkeys(_BUFFERS, BUFFER_BYTES),
    **dict.fromkeys(_options(SOL_SOCKET, "SO_RCVLOWAT SO_SNDLOWAT"), 1),
    **dict.fromkeys(_options(IPPROTO_IP, "IP_MULTICAST_TTL IP_MULTICAST_LOOP"), 1),
    **dict.fromkeys(_options(SOL_SOCKET, "SO_RCVTIMEO SO_SNDTIMEO"), struct.pack("ll", 0, 0)),
    (SOL_SOCKET, _socket.SO_LINGER): struct.pack("ii", 0, 0),
    (IPPROTO_IP, _socket.IP_TTL): 64,
    _MAXSEG: SEGMENT_BYTES_MAX,
}
_OPTIONS_MAX = 0x2000
"""No option has a higher number, on Linux or on macOS."""


class Endpoint:
    """What a file descriptor refers to. Descriptors that were duplicated share one."""

    def __init__(self, family: int, kind: int, connection: Connection | None = None) -> None:
        self.family, self.kind, self.connection = family, kind, connection
        self.port: Port | None = None
        self.options: dict[Option, int | bytes] = {}
        self.has_stopped_reading = False
        self.is_connecting = False
        """Whether `connect` has yet to report the outcome of the handshake."""
        self.partner: Endpoint | None = None
        """The other end of a socket pair."""
        self.times_full = 0

    @property
    def protocol(self) -> int:
        """The level of the options that belong to this kind of socket."""
        return IPPROTO_TCP if self.kind == _socket.SOCK_STREAM else IPPROTO_UDP

    @property
    def is_listening(self) -> bool:
        """Whether the socket accepts connections."""
        return self.port is not None and self.port.is_listening

    def take_error(self) -> int:
        """Return and clear the error that the program hasn't been told yet."""
        if (holder := self.connection or self.port) is None:
            return 0
        error, holder.error = holder.error, 0
        return error

    # --- Options ---

    def option(self, level: int, option: int) -> int:
        """Return a numeric option, which the program may have packed into bytes."""
        value = self.options.get((level, option), _DEFAULTS.get((level, option), 0))
        return int.from_bytes(value[:4], sys.byteorder) if isinstance(value, bytes) else value

    def _exists(self, level: int, option: int) -> bool:
        levels = [SOL_SOCKET, IPPROTO_IP, self.protocol]
        levels += [IPPROTO_IPV6] if self.family == _socket.AF_INET6 else []
        return level in levels and 0 <= option < _OPTIONS_MAX

    def set_option(self, level: int, option: int, given: Any) -> None:
        """Check and store an option."""
        key = level, option
        value = operator.index(given) if hasattr(given, "__index__") else bytes(memoryview(given))
        if not self._exists(*key) or key in _READ_ONLY:
            raise os_error(errno.ENOPROTOOPT)
        default = _DEFAULTS.get(key)
        size_min = len(default) if isinstance(default, bytes) else 4 if key in _FLAGS else 0
        if (len(value) if isinstance(value, bytes) else 4) < size_min:
            raise os_error(errno.EINVAL)
        if key in _KEEPALIVE and isinstance(value, int) and value < 1:
            raise os_error(errno.EINVAL)
        self.options[key] = value
        if key in _FLAGS:
            self.options[key] = int(bool(self.option(*key)))
        elif key in _BUFFERS:  # Linux doubles the size. The simulated buffers never change.
            self.options[key] = 2 * self.option(*key)
        self.apply_options()

    def get_option(self, level: int, option: int) -> bytes:
        """Return an option as the system call does."""
        key = level, option
        if not self._exists(*key):
            raise os_error(errno.ENOPROTOOPT if self._exists(level, 0) else errno.EOPNOTSUPP)
        if key in _READ_ONLY:
            error = self.take_error() if option == _socket.SO_ERROR else 0
            values = error, self.kind, self.is_listening, self.family, self.protocol
            return struct.pack("i", values[_READ_ONLY.index(key)])
        if key == _INFO:  # its statistics are all 0
            return bytes([self._tcp_state()]).ljust(_INFO_BYTES, b"\0")
        value = self.options.get(key, _DEFAULTS.get(key, 0))
        return value if isinstance(value, bytes) else struct.pack("i", value)

    def _tcp_state(self) -> int:
        if (connection := self.connection) is None or connection.state == "closed":
            return _LISTEN if self.is_listening else _CLOSE
        if connection.state != "open":
            return _SYN_SENT
        return _CLOSE_WAIT if connection.has_ended else _ESTABLISHED

    def apply_options(self) -> None:
        """Pass on the options that change the behavior of a connection."""
        if (connection := self.connection) is not None:
            is_on = self.option(SOL_SOCKET, _socket.SO_KEEPALIVE)
            idle_s, interval_s, probes = (self.option(*key) for key in _KEEPALIVE)
            connection.keepalive = Keepalive(idle_s, interval_s, probes) if is_on else None
            connection.user_timeout_s = self.option(*_USER_TIMEOUT) / 1000
            connection.is_reusable = self.is_reusable()

    def is_reusable(self) -> bool:
        """Whether the socket may share its port with connections."""
        options = _socket.SO_REUSEADDR, _socket.SO_REUSEPORT
        return any(self.option(SOL_SOCKET, option) for option in options)

    def system_timeout_s(self, event: int) -> float | None:
        """Return the value of `SO_RCVTIMEO` or `SO_SNDTIMEO`."""
        option = _socket.SO_RCVTIMEO if event == POLLIN else _socket.SO_SNDTIMEO
        seconds, micros = struct.unpack_from("li", self.get_option(SOL_SOCKET, option))
        return float(seconds + micros / 1e6) or None

    # --- Readiness ---

    def events(self) -> int:
        """Return what `poll` reports."""
        connection, port = self.connection, self.port
        if self.kind == _socket.SOCK_DGRAM:
            error = POLLERR if port and port.error else 0
            return _WRITABLE | error | (_READABLE if port and port.datagrams else 0)
        if connection is None:
            if self.is_listening:
                return _READABLE if port and port.connections else 0
            return _WRITABLE | POLLHUP
        if connection.state == "closed":
            error = POLLERR if connection.error else 0
            return _READABLE | _WRITABLE | POLLRDHUP | POLLHUP | error
        has_room = connection.state == "open" and len(connection.outgoing) < BUFFER_BYTES
        events = _WRITABLE if has_room else 0
        if connection.has_ended or self.has_stopped_reading or self.has_lost_partner():
            is_over = connection.is_shut_down or self.has_lost_partner()
            return events | _READABLE | POLLRDHUP | (POLLHUP if is_over else 0)
        return events | (_READABLE if connection.incoming else 0)

    def has_lost_partner(self) -> bool:
        """Whether the other end of a socket pair is closed, which this end knows at once."""
        other = self.partner.connection if self.partner else None
        return other is not None and other.is_abandoned

    def edges(self, mask: int) -> tuple[int, int]:
        """Return counts that grow when edge-triggered polling should report an event again."""
        source = self.connection or self.port
        arrivals = source.arrivals if source and mask & POLLIN else 0
        return arrivals, self.times_full if mask & POLLOUT else 0

    def unread_bytes(self) -> int:
        """Return the size of the data that the next read could return."""
        if self.connection is not None:
            return len(self.connection.incoming)
        return len(self.port.datagrams[0][0].data) if self.port and self.port.datagrams else 0


ENDPOINTS: dict[int, Endpoint] = {}
"""The simulated sockets, by file descriptor."""

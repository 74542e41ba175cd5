"""Socket options, and the errors of sockets in unusual states."""

import socket
import struct
import time
from socket import IPPROTO_IP, IPPROTO_TCP, SO_REUSEADDR, SO_REUSEPORT, SOL_SOCKET

from tests.programs.calls.support import LOOPBACK, SHORT_S, outcome, pair, timed, udp, wait_until


def with_option(option):
    s = socket.socket()
    s.setsockopt(SOL_SOCKET, option, 1)
    return s


def case_defaults():
    names = "TYPE DOMAIN PROTOCOL ACCEPTCONN ERROR RCVLOWAT REUSEADDR BROADCAST KEEPALIVE"
    return [
        [s.getsockopt(SOL_SOCKET, getattr(socket, f"SO_{name}")) for name in names.split()]
        + [s.getsockopt(SOL_SOCKET, each, 64) for each in (socket.SO_LINGER, socket.SO_RCVTIMEO)]
        + [s.getsockopt(IPPROTO_IP, each) > 0 for each in (socket.IP_TTL, socket.IP_MULTICAST_TTL)]
        for s in (socket.socket(), udp(), socket.create_server(LOOPBACK))
    ]


def case_values_that_are_read_back():
    s, seen = socket.socket(), []
    for level, option, value in (
        (SOL_SOCKET, socket.SO_KEEPALIVE, 7),
        (SOL_SOCKET, socket.SO_KEEPALIVE, False),
        (SOL_SOCKET, socket.SO_RCVBUF, 50_000),
        (SOL_SOCKET, socket.SO_SNDBUF, struct.pack("i", 20_000)),
        (IPPROTO_TCP, socket.TCP_NODELAY, 2),
        (IPPROTO_TCP, socket.TCP_KEEPCNT, 4),
        (IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 500),
        (IPPROTO_IP, socket.IP_TTL, 9),
    ):
        before = s.getsockopt(level, option) > 0
        s.setsockopt(level, option, value)
        seen.append((before, s.getsockopt(level, option), s.getsockopt(level, option, 9)))
    return seen


def case_invalid_options():
    s, u = socket.socket(), udp()
    return [
        outcome(s.setsockopt, SOL_SOCKET, 99_999, 1),
        outcome(s.getsockopt, SOL_SOCKET, 99_999),
        outcome(s.setsockopt, 9_999, 1, 1),
        outcome(s.setsockopt, SOL_SOCKET, socket.SO_TYPE, 1),
        outcome(s.setsockopt, SOL_SOCKET, socket.SO_LINGER, 1),
        outcome(s.setsockopt, SOL_SOCKET, socket.SO_RCVTIMEO, 1),
        outcome(s.setsockopt, SOL_SOCKET, SO_REUSEADDR, b"\1"),
        outcome(s.setsockopt, SOL_SOCKET, SO_REUSEADDR, "yes"),
        outcome(s.setsockopt, SOL_SOCKET, SO_REUSEADDR, 1.0),
        outcome(s.setsockopt, IPPROTO_TCP, socket.TCP_KEEPIDLE, 0),
        outcome(s.setsockopt, socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1),
        outcome(u.setsockopt, IPPROTO_TCP, socket.TCP_NODELAY, 1),
        outcome(u.getsockopt, IPPROTO_TCP, socket.TCP_NODELAY),
    ]


def case_an_accepted_socket_inherits_options_but_not_the_timeout():
    listener = socket.create_server(LOOPBACK)
    listener.setsockopt(IPPROTO_TCP, socket.TCP_NODELAY, 1)
    listener.settimeout(60)
    with socket.create_connection(listener.getsockname()) as client, listener.accept()[0] as s:
        return s.getsockopt(IPPROTO_TCP, socket.TCP_NODELAY), s.gettimeout(), s.proto, client.proto


def rebind(listener):
    """Try to bind a closed listener's port while a connection is open, and again after its end."""
    listener.bind(LOOPBACK)
    listener.listen()
    address = listener.getsockname()
    client = socket.create_connection(address)
    server, seen = listener.accept()[0], []
    listener.close()
    for _ in range(2):
        seen += [outcome(socket.socket().bind, address)]
        seen += [outcome(with_option(SO_REUSEADDR).bind, address)]
        if server.fileno() >= 0:
            server.close()
            client.recv(1)
            client.close()
            time.sleep(SHORT_S)
    return seen


def case_connections_keep_a_port_in_use():
    return rebind(socket.socket()), rebind(with_option(SO_REUSEADDR))


def case_sharing_a_port():
    seen = []
    for option in (SO_REUSEADDR, SO_REUSEPORT):
        first, second, third = (with_option(option) for _ in range(3))
        first.bind(LOOPBACK)
        seen += [outcome(second.bind, first.getsockname()), outcome(first.listen)]
        seen += [outcome(second.listen), outcome(third.bind, first.getsockname())]
    return seen


def case_calls_in_the_wrong_state():
    (a, _b), listener, u = pair(), socket.create_server(LOOPBACK), udp()
    return [
        outcome(a.listen),
        outcome(a.accept),
        outcome(a.bind, LOOPBACK),
        outcome(a.shutdown, 7),
        outcome(a.recv, 1, socket.MSG_OOB),
        outcome(a.recv_into, b"read-only"),
        outcome(a.settimeout, float("nan")),
        outcome(a.settimeout, "1"),
        outcome(listener.recv, 1),
        outcome(listener.send, b"x"),
        outcome(listener.connect, listener.getsockname()),
        outcome(socket.socket().send, b"x"),
        outcome(u.accept),
        outcome(u.sendto, b"x", LOOPBACK),
        outcome(u.sendto, b"x"),
        outcome(u.shutdown, socket.SHUT_RD),
        outcome(socket.socket, proto=socket.IPPROTO_UDP),
        outcome(socket.socketpair, socket.AF_INET),
    ]


def case_shutting_down_a_listener():
    listener = socket.create_server(LOOPBACK)
    address = listener.getsockname()
    seen = [outcome(listener.shutdown, socket.SHUT_RDWR), outcome(listener.accept)]
    return [*seen, outcome(socket.create_connection, address)]


def case_repeating_a_nonblocking_connect():
    listener, s = socket.create_server(LOOPBACK), socket.socket()
    s.setblocking(False)
    first = outcome(s.connect, listener.getsockname())
    wait_until(listener)
    return [first, *(outcome(s.connect, listener.getsockname()) for _ in range(2))]


def case_datagrams_for_a_closed_port():
    connected, unconnected = udp(), udp()
    with udp() as closed:
        address = closed.getsockname()
    connected.connect(address)
    unconnected.settimeout(SHORT_S)
    seen = [connected.send(b"x"), outcome(connected.recv, 1), connected.send(b"x")]
    wait_until(connected)
    seen += [outcome(connected.send, b"x"), unconnected.sendto(b"x", address)]
    return [*seen, outcome(unconnected.recv, 1)]


def case_socket_pairs():
    a, b = socket.socketpair()
    seen = [a.family, a.getsockname(), a.getpeername(), b.send(b"last"), b.close()]
    return [*seen, outcome(a.send, b"x"), a.recv(9), a.recv(9)]


def case_receive_flags_and_timeouts():
    a, b = pair()
    b.setsockopt(SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, 20_000))
    a.send(b"ab")
    wait_until(b)
    seen = [timed(b.recv, 3, socket.MSG_WAITALL), timed(b.recv, 1)]
    b.settimeout(SHORT_S)
    return [*seen, timed(b.recv, 1, socket.MSG_DONTWAIT)]


def case_the_default_timeout():
    socket.setdefaulttimeout(SHORT_S)
    try:
        listener = socket.create_server(LOOPBACK)
    finally:
        socket.setdefaulttimeout(None)
    return listener.gettimeout(), timed(listener.accept)


def case_after_a_refused_connection():
    with socket.create_server(LOOPBACK) as closed:
        address = closed.getsockname()
    s = socket.socket()
    return [outcome(s.connect, address), outcome(s.recv, 1), outcome(s.connect, address)]


def case_tcp_states():
    def state(s):
        return struct.unpack("B31x", s.getsockopt(IPPROTO_TCP, socket.TCP_INFO, 32))

    a, b = pair()
    seen = [state(each) for each in (socket.socket(), socket.create_server(LOOPBACK), a)]
    return [*seen, b.close(), wait_until(a), state(a)]


def case_any_linger_flag_resets():
    a, b = pair()
    a.setsockopt(SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 5, 0))
    return a.close(), outcome(b.recv, 1.0), outcome(b.recv, 1)


def case_truncating_and_shutting_down_udp():
    u, buffer = udp(), bytearray(3)
    u.connect(u.getsockname())
    seen = [u.send(b"abcdef"), u.recv_into(buffer, 2, socket.MSG_TRUNC), buffer]
    return [*seen, u.shutdown(socket.SHUT_WR), outcome(u.send, b"x")]

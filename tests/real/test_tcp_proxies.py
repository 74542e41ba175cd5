"""Doors, without any server: bytes pass, wait behind a cut, and are late on a slow link."""

import contextlib
import socket
import threading
import time
from collections.abc import Iterator

import pytest

from clusterlab.core.faults import Heal, Isolate, Link, Partition
from clusterlab.core.network import Network, Switch
from clusterlab.real.ports import HOST
from clusterlab.real.tcp_proxies import TcpProxies


@pytest.fixture
def doors() -> Iterator[TcpProxies]:
    doors = TcpProxies(Switch(Network(delay_ms=(0, 0))), lambda theirs, ours: "found")
    yield doors
    doors.close()


@pytest.fixture
def echo() -> Iterator[int]:
    """The port of a server that sends back what it receives."""
    with socket.create_server((HOST, 0)) as server:

        def serve(one: socket.socket) -> None:
            with one:
                while data := one.recv(1000):
                    one.sendall(data)

        def accept() -> None:
            try:
                while True:
                    threading.Thread(target=serve, args=(server.accept()[0],), daemon=True).start()
            except OSError:
                return

        threading.Thread(target=accept, daemon=True).start()
        yield server.getsockname()[1]
        server.shutdown(socket.SHUT_RDWR)


def say(line: socket.socket, text: bytes, limit_s: float) -> bytes | None:
    """Send a text and return the answer; None after `limit_s` seconds."""
    line.settimeout(limit_s)
    line.sendall(text)
    try:
        return line.recv(1000)
    except TimeoutError:
        return None


@pytest.mark.parametrize(
    "cut",
    [
        Isolate("n1"),
        Partition((("n1",), ("c1",))),
        Link("c1", "n1", block=True),
        Link("n1", "c1", block=True),
    ],
    ids=["isolate", "partition", "there", "back"],
)
def test_a_cut_holds_bytes_and_healing_lets_them_go(
    doors: TcpProxies, echo: int, cut: object
) -> None:
    with socket.create_connection((HOST, doors.open("n1", echo, "c1"))) as line:
        assert say(line, b"one", 60) == b"one"
        doors.apply(cut)  # type: ignore[arg-type]
        assert say(line, b"two", 0.2) is None
        doors.apply(Heal())
        assert say(line, b"", 60) == b"two"


def test_a_new_connection_hangs_behind_a_cut_and_is_not_refused(
    doors: TcpProxies, echo: int
) -> None:
    doors.apply(Isolate("n1"))
    with socket.create_connection((HOST, doors.open("n1", echo, "c1"))) as line:
        assert say(line, b"one", 0.2) is None
        doors.apply(Heal())
        assert say(line, b"", 60) == b"one"


def test_a_slow_link_delays_one_way_and_keeps_the_order(doors: TcpProxies, echo: int) -> None:
    doors.apply(Link("c1", "n1", delay_ms=(100, 150)))
    with socket.create_connection((HOST, doors.open("n1", echo, "c1"))) as line:
        begun = time.monotonic()
        for piece in (b"a", b"b", b"c"):
            line.sendall(piece)
        heard = b""
        while len(heard) < 3:
            heard += line.recv(10)
        assert heard == b"abc"
        assert time.monotonic() - begun >= 0.1


def test_who_is_at_an_open_door_is_found_out(doors: TcpProxies, echo: int) -> None:
    doors.apply(Isolate("found"))
    with socket.create_connection((HOST, doors.open("n1", echo))) as line:
        assert say(line, b"one", 0.2) is None


def test_a_server_that_has_ended_breaks_the_connection(doors: TcpProxies) -> None:
    with socket.create_server((HOST, 0)) as server:
        port = server.getsockname()[1]
    with socket.create_connection((HOST, doors.open("n1", port, "c1"))) as line:
        line.settimeout(60)
        with contextlib.suppress(ConnectionResetError):
            assert line.recv(10) == b""

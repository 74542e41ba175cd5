"""The TCP proxies: they forward bytes, hold them during a partition, and delay them."""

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
def proxies() -> Iterator[TcpProxies]:
    proxies = TcpProxies(Switch(Network(delay_ms=(0, 0))), lambda source_port, ours: "found")
    yield proxies
    proxies.close()


@pytest.fixture
def echo() -> Iterator[int]:
    """The port of a server that sends back what it receives."""
    with socket.create_server((HOST, 0)) as server:

        def serve(connection: socket.socket) -> None:
            with connection:
                while data := connection.recv(1000):
                    connection.sendall(data)

        def accept() -> None:
            try:
                while True:
                    threading.Thread(target=serve, args=(server.accept()[0],), daemon=True).start()
            except OSError:
                return

        threading.Thread(target=accept, daemon=True).start()
        yield server.getsockname()[1]
        server.shutdown(socket.SHUT_RDWR)


def round_trip(connection: socket.socket, text: bytes, limit_s: float) -> bytes | None:
    """Send a text and return the answer; None after `limit_s` seconds."""
    connection.settimeout(limit_s)
    connection.sendall(text)
    try:
        return connection.recv(1000)
    except TimeoutError:
        return None


@pytest.mark.parametrize(
    "fault",
    [
        Isolate("n1"),
        Partition((("n1",), ("c1",))),
        Link("c1", "n1", block=True),
        Link("n1", "c1", block=True),
    ],
    ids=["isolate", "partition", "there", "back"],
)
def test_a_partition_holds_bytes_until_it_heals(
    proxies: TcpProxies, echo: int, fault: object
) -> None:
    with socket.create_connection((HOST, proxies.open("n1", echo, "c1"))) as connection:
        assert round_trip(connection, b"one", 60) == b"one"
        proxies.apply(fault)  # type: ignore[arg-type]
        assert round_trip(connection, b"two", 0.2) is None
        proxies.apply(Heal())
        assert round_trip(connection, b"", 60) == b"two"


def test_a_new_connection_hangs_during_a_partition_instead_of_being_refused(
    proxies: TcpProxies, echo: int
) -> None:
    proxies.apply(Isolate("n1"))
    with socket.create_connection((HOST, proxies.open("n1", echo, "c1"))) as connection:
        assert round_trip(connection, b"one", 0.2) is None
        proxies.apply(Heal())
        assert round_trip(connection, b"", 60) == b"one"


def test_a_slow_link_delays_one_way_and_keeps_the_order(proxies: TcpProxies, echo: int) -> None:
    proxies.apply(Link("c1", "n1", delay_ms=(100, 150)))
    with socket.create_connection((HOST, proxies.open("n1", echo, "c1"))) as connection:
        start_s = time.monotonic()
        for piece in (b"a", b"b", b"c"):
            connection.sendall(piece)
        received = b""
        while len(received) < 3:
            received += connection.recv(10)
        assert received == b"abc"
        assert time.monotonic() - start_s >= 0.1


def test_the_source_of_a_connection_to_a_shared_proxy_is_identified(
    proxies: TcpProxies, echo: int
) -> None:
    proxies.apply(Isolate("found"))
    with socket.create_connection((HOST, proxies.open("n1", echo))) as connection:
        assert round_trip(connection, b"one", 0.2) is None


def test_a_server_that_has_exited_breaks_the_connection(proxies: TcpProxies) -> None:
    with socket.create_server((HOST, 0)) as server:  # until the proxy has another port
        proxy_port = proxies.open("n1", server.getsockname()[1], "c1")
    with socket.create_connection((HOST, proxy_port)) as connection:
        connection.settimeout(60)
        with contextlib.suppress(ConnectionResetError):
            assert connection.recv(10) == b""

"""Transport between processes: what arrives, what waits, and what is lost with its reader."""

import contextlib
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from clusterlab.live.transport import Transport

BIG = 3_000_000
"""More bytes than the kernel holds for a reader that does not read."""

DIES_AT_ONCE = """
import os, signal, sys
from clusterlab.live.transport import Transport
mail = Transport(sys.argv[1])
mail.update_peers({"b": (sys.argv[2], 1)})
for number in range(100):
    mail.send("b", str(number).encode())
mail.flush(1.0)
os.kill(os.getpid(), signal.SIGKILL)
"""


class Transports:
    """Several Transport objects that know each other's addresses."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.boxes: list[Transport] = []

    def open(self, name: str) -> Transport:
        self.boxes.append(Transport(str(self.folder / name)))
        return self.boxes[-1]

    def over_tcp(self, secret: bytes = b"ours", port: int = 0) -> Transport:
        self.boxes.append(Transport(("127.0.0.1", port), secret))
        return self.boxes[-1]

    def pair(self, tcp: bool = False) -> tuple[Transport, Transport]:
        a, b = (self.over_tcp(), self.over_tcp()) if tcp else (self.open("a"), self.open("b"))
        a.update_peers({"b": (b.address if tcp else str(self.folder / "b"), 2)})
        return a, b


@pytest.fixture
def transports() -> Iterator[Transports]:
    with tempfile.TemporaryDirectory() as folder:  # short, unlike tmp_path
        made = Transports(Path(folder))
        yield made
        for box in made.boxes:
            box.close()


def read(box: Transport, count: int, *, pushing: Transport | None = None) -> list[bytes]:
    """Receive until there are `count` batches; `pushing` sends what it still holds meanwhile."""
    batches: list[bytes] = []
    end = time.monotonic() + 60
    while len(batches) < count:
        assert time.monotonic() < end, f"{len(batches)} of {count} batches came"
        if pushing is not None:
            pushing.receive(0.0)
        batches += box.receive(0.05)
    return batches


@pytest.mark.parametrize("tcp", [False, True], ids=["within a machine", "between machines"])
def test_batches_arrive_intact_and_in_order_without_blocking_the_sender(
    transports: Transports, tcp: bool
) -> None:
    a, b = transports.pair(tcp)
    sent = [bytes([number]) * number for number in range(200)]
    sent += [b"x" * BIG, b"y" * BIG, b"last"]
    for batch in sent:
        a.send("b", batch)
    assert read(b, len(sent), pushing=a) == sent
    a.send("b", b"again")
    assert read(b, 1) == [b"again"]
    assert a.incarnation("b") == 2


def test_a_mailbox_blocks_until_a_batch_arrives(transports: Transports) -> None:
    a, b = transports.pair()
    assert b.receive(0.0) == []
    (sender := threading.Timer(0.1, a.send, ("b", b"late"))).start()
    assert b.receive(None) == []  # woken by the new connection
    assert b.receive(None) == [b"late"]
    sender.join()  # before its socket is closed


def test_another_thread_can_wake_a_mailbox(transports: Transports) -> None:
    box = transports.open("a")
    (waker := threading.Timer(0.1, box.wake)).start()
    assert box.receive(None) == []
    waker.join()
    for _ in range(100_000):  # more than the buffer holds
        box.wake()
    assert box.receive(None) == []


def test_a_sent_batch_arrives_even_if_its_sender_crashes(transports: Transports) -> None:
    b = transports.open("b")
    paths = [str(transports.folder / name) for name in ("a", "b")]
    subprocess.run([sys.executable, "-c", DIES_AT_ONCE, *paths], check=False, timeout=60)
    assert read(b, 100) == [str(number).encode() for number in range(100)]


def test_messages_to_a_crashed_process_are_dropped_until_it_restarts(
    transports: Transports,
) -> None:
    a, b = transports.pair()
    a.send("b", b"read")
    assert read(b, 1) == [b"read"]
    b.close()
    for _ in range(3):
        a.send("b", b"lost")
    again = transports.open("b2")
    a.update_peers({"b": (str(transports.folder / "b2"), 3)})
    a.send("b", b"found")
    assert read(again, 1) == [b"found"]
    assert a.incarnation("b") == 3


def test_queued_messages_are_lost_when_their_reader_crashes(transports: Transports) -> None:
    a, b = transports.pair()
    a.send("b", b"x" * BIG)
    b.close()
    end = time.monotonic() + 60
    while a._connections:
        assert time.monotonic() < end
        a.receive(0.05)
    a.send("b", b"nobody is there")
    a.update_peers({"b": (None, 2)})
    a.send("b", b"nobody is there")


def test_a_partially_sent_batch_is_discarded(transports: Transports) -> None:
    a, b = transports.pair()
    a.send("b", b"whole")
    a.send("b", b"x" * BIG)
    assert read(b, 1) == [b"whole"]
    a.close()
    assert b.receive(0.2) == []
    c = transports.open("c")
    c.update_peers({"b": (str(transports.folder / "b"), 2)})
    c.send("b", b"somebody else")
    assert read(b, 1) == [b"somebody else"]


def test_unauthenticated_senders_are_ignored(transports: Transports) -> None:
    b, other, right = transports.over_tcp(), transports.over_tcp(b"theirs"), transports.over_tcp()
    with socket.create_connection(b.address) as silent, socket.create_connection(b.address) as loud:
        loud.sendall(b"\0\0\0\5hello" * 10)
        for stranger in (other, right):
            stranger.update_peers({"b": (b.address, 1)})
            stranger.send("b", b"a pickle")
        heard = []
        while not heard or b._challenges.keys() != {next(iter(b._challenges))}:
            heard += [*other.receive(0.01), *right.receive(0.01), *b.receive(0.01)]
        assert heard == [b"a pickle"]
        assert len(silent.recv(100)) == 32
        with contextlib.suppress(ConnectionError):
            assert len(loud.recv(100)) == 32
            assert loud.recv(100) == b"", "it was hung up on"


def test_an_authentication_response_cannot_be_replayed_to_another_receiver(
    transports: Transports,
) -> None:
    """A program that took the port of a dead process passes on the question of a living one."""
    a, b = transports.over_tcp(), transports.over_tcp()
    with socket.create_server(("127.0.0.1", 0)) as taken, socket.create_connection(b.address) as to:
        a.update_peers({"c": (taken.getsockname(), 1)})
        a.send("c", b"a pickle")
        from_a, _ = taken.accept()
        with from_a:
            b.receive(5.0)
            from_a.sendall(to.recv(32))
            while a._connections["c"].watched:
                a.receive(0.05)
            to.sendall(from_a.recv(100))
        while b._challenges:
            assert b.receive(5.0) == []


def test_a_disconnected_machine_is_reconnected(transports: Transports) -> None:
    a, b = transports.over_tcp(), transports.over_tcp()
    a.update_peers({"b": (b.address, 1)})
    a.send("b", b"heard")
    assert read(b, 1, pushing=a) == [b"heard"]
    port = b.address[1]
    b.close()
    while a._connections:
        a.send("b", b"lost")
        a.receive(0.01)
    back = transports.over_tcp(port=int(port))
    a.send("b", b"heard again")
    assert read(back, 1, pushing=a) == [b"heard again"]

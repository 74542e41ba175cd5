"""What a client of Redis Cluster makes of answers that real servers give at bad moments only."""

import contextlib
import socket
import threading
from collections.abc import Iterator, Mapping

import pytest

from clusterlab.core.spec import Put
from clusterlab.real.ports import HOST
from clusterlab.real.valkey import ValkeySession

OK = b"+OK\r\n"


@contextlib.contextmanager
def server(answers: Mapping[str, bytes]) -> Iterator[tuple[int, list[str]]]:
    """A fake server that chooses its answer by the first word; "" closes the connection.

    Yields its port and the words that it has heard.
    """
    commands: list[str] = []

    def serve(listener: socket.socket) -> None:
        while True:
            try:
                line = listener.accept()[0]
            except OSError:
                return
            with line, line.makefile("rb") as file:
                while count := file.readline():
                    parts = [file.readline() and file.readline() for _ in range(int(count[1:]))]
                    commands.append(parts[0].decode().strip())
                    if not answers.get(commands[-1], OK):
                        break
                    line.sendall(answers.get(commands[-1], OK))

    with socket.create_server((HOST, 0)) as listener:
        thread = threading.Thread(target=serve, args=(listener,), daemon=True)
        thread.start()
        yield listener.getsockname()[1], commands
        listener.shutdown(socket.SHUT_RDWR)
        thread.join(5)


@pytest.mark.parametrize(
    "answer",
    [b":0\r\n", b"", b"-ERR WAIT cannot be used with replica instances\r\n"],
    ids=["too few", "gone", "refused"],
)
def test_a_write_with_an_unknown_replica_count_has_an_unknown_outcome(answer: bytes) -> None:
    with server({"WAIT": answer}) as (port, commands):
        session = ValkeySession({"m1": port}, {}, 1, "secret")
        with pytest.raises(OSError, match=r".+"):  # not Refused: it may have had an effect
            session.execute(Put("x", 1), 1)
        session.close()
        assert commands == ["AUTH", "SET", "WAIT"], "on one connection: WAIT speaks of no other"


def test_an_ask_redirect_applies_to_one_request() -> None:
    with server({}) as (new_port, new), contextlib.ExitStack() as stack:
        ask = f"-ASK 7 {HOST}:{new_port}\r\n".encode()
        port, old = stack.enter_context(server({"SET": ask}))
        session = ValkeySession({"m1": port, "m2": new_port}, {new_port: "m2"}, 0, "secret")
        for _ in range(2):
            session.execute(Put("x", 1), 1)
        session.close()
        assert old == ["AUTH", "SET", "SET"]
        assert new == ["AUTH", "ASKING", "SET", "ASKING", "SET"]

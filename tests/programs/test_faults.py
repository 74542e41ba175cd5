"""TCP and files under the faults that only the simulator can inject."""

import errno
import os
import shutil
import socket
import sqlite3
import time
from contextlib import closing
from pathlib import Path

import pytest

from clusterlab.core.errors import UnsupportedProgram
from tests.effort import scaled
from tests.programs.harness import Nodes, expose
from tests.programs.scenarios import outcome, payload, read_all, udp

ADDRESS = ("n1", 7000)
DATA = payload(20_000)
HOUR_MS = 3_600_000


def accept_one():
    with socket.create_server(ADDRESS) as listener:
        return listener.accept()[0]


def echo_and_close(size):
    with accept_one() as connection:
        connection.sendall(connection.recv(size, socket.MSG_WAITALL))


def send_in_pieces(data):
    with socket.create_connection(ADDRESS) as s:
        for start in range(0, len(data), 2_000):
            s.sendall(data[start : start + 2_000])
            time.sleep(0.02)
        return read_all(s)


def set_links(nodes, **conditions):
    nodes.cluster.link("n1", "n2", **conditions)
    nodes.cluster.link("n2", "n1", **conditions)


@pytest.mark.long
@pytest.mark.parametrize("seed", range(scaled(6)))
def test_a_stream_arrives_in_order_and_exactly_once(seed):
    nodes = Nodes(__name__, seed)
    set_links(nodes, loss=0.15, duplicate=0.3, reorder=0.3, delay_ms=(1, 30))
    nodes.start("n1", echo_and_close, len(DATA))
    nodes.start("n2", send_in_pieces, DATA)
    nodes.cluster.run(100)
    nodes.cluster.partition(["n1"], ["n2"])
    nodes.cluster.run(3_000)
    assert "result" not in nodes.exposed("n2")
    nodes.cluster.heal()
    set_links(nodes, loss=0.15, duplicate=0.3, reorder=0.3, delay_ms=(1, 30))
    assert nodes.wait_for("n2", limit_ms=HOUR_MS) == DATA


def test_a_duplicate_of_the_request_does_not_reset_a_closed_connection():
    nodes = Nodes(__name__)
    nodes.cluster.link("n2", "n1", duplicate=1.0)
    nodes.cluster.link("n1", "n2", delay_ms=(50, 50))
    nodes.start("n1", reply_at_length)
    assert nodes.call("n2", send_in_pieces, b"?") == DATA


def reply_at_length():
    with accept_one() as connection:
        connection.recv(1)
        connection.sendall(DATA)


def hold_a_connection():
    with accept_one() as connection:
        return outcome(read_all, connection)


def timed(function, *arguments):
    start = time.monotonic()
    return outcome(function, *arguments), round(time.monotonic() - start)


def connect():
    with socket.socket() as s:
        return timed(s.connect, ADDRESS)


def wait_in_mode(mode):
    with socket.create_connection(ADDRESS) as s:
        if mode == "impatient" and hasattr(socket, "TCP_USER_TIMEOUT"):
            s.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 5_000)
        if mode == "keepalive":
            s.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            idle = getattr(socket, "TCP_KEEPIDLE", None) or vars(socket)["TCP_KEEPALIVE"]
            for option, value in (idle, 10), (socket.TCP_KEEPINTVL, 2), (socket.TCP_KEEPCNT, 3):
                s.setsockopt(socket.IPPROTO_TCP, option, value)
        expose(is_connected=True)
        time.sleep(1)
        if mode in ("sends", "impatient"):
            s.send(b"x")
        return timed(s.recv, 1)


def connected(mode):
    nodes = Nodes(__name__)
    nodes.start("n1", hold_a_connection)
    nodes.start("n2", wait_in_mode, mode)
    nodes.wait_for("n2", "is_connected")
    return nodes


def test_connecting_to_a_crashed_node_times_out_as_on_linux():
    nodes = Nodes(__name__)
    nodes.cluster.kill("n1")
    nodes.start("n2", connect)
    assert nodes.wait_for("n2", limit_ms=HOUR_MS) == ("ETIMEDOUT", 127)


@pytest.mark.parametrize(("mode", "seconds"), [("sends", 925), ("keepalive", 10 + 3 * 2 - 1)])
def test_a_connection_times_out_during_a_long_partition(mode, seconds):
    nodes = connected(mode)
    nodes.cluster.partition(["n1"], ["n2"])
    assert nodes.wait_for("n2", limit_ms=HOUR_MS) == ("ETIMEDOUT", seconds)


@pytest.mark.parametrize(("mode", "seconds"), [("sends", 0), ("keepalive", 10 - 1)])
def test_a_peer_that_has_restarted_resets_the_connection(mode, seconds):
    nodes = connected(mode)
    nodes.crash_and_restart("n1")
    assert nodes.wait_for("n2") == ("ECONNRESET", seconds)


def test_an_idle_connection_never_notices_a_crash():
    nodes = connected("idle")
    nodes.crash_and_restart("n1")
    nodes.cluster.run(24 * HOUR_MS)
    assert "result" not in nodes.exposed("n2")


def test_the_user_timeout_limits_how_long_data_stays_unacknowledged():
    nodes = connected("impatient")
    nodes.cluster.partition(["n1"], ["n2"])
    expected = 5 if hasattr(socket, "TCP_USER_TIMEOUT") else 925
    assert nodes.wait_for("n2", limit_ms=HOUR_MS) == ("ETIMEDOUT", expected)


def test_keepalive_leaves_a_healthy_connection_open():
    nodes = connected("keepalive")
    nodes.cluster.run(100_000)
    assert "result" not in nodes.exposed("n2")


def read_late():
    with accept_one() as connection:
        time.sleep(3_000)
        return len(read_all(connection))


def send_until_blocked():
    with socket.create_connection(ADDRESS) as s:
        return timed(s.sendall, bytes(300_000))


def test_a_slow_reader_blocks_the_sender_without_a_timeout():
    nodes = Nodes(__name__)
    nodes.start("n1", read_late)
    nodes.start("n2", send_until_blocked)
    assert nodes.wait_for("n2", limit_ms=HOUR_MS) == (None, 3_000)
    assert nodes.wait_for("n1") == 300_000


def count_datagrams():
    with udp() as s:
        s.bind(("", 7000))
        s.settimeout(1)
        return len(list(iter(lambda: outcome(s.recv, 1), "TimeoutError")))


def broadcast():
    with udp() as s:
        assert outcome(s.sendto, b"x", ("<broadcast>", 7000)) == "EACCES"
        s.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        s.sendto(b"x", ("<broadcast>", 7000))


@pytest.mark.parametrize(("conditions", "count"), [({"loss": 1.0}, 0), ({"duplicate": 1.0}, 2)])
def test_udp_passes_the_faults_on(conditions, count):
    nodes = Nodes(__name__)
    nodes.cluster.link("n2", "n1", **conditions)
    nodes.start("n1", count_datagrams)
    nodes.start("n2", broadcast)
    assert nodes.wait_for("n1") == count


def listen_on_loopback():
    with socket.create_server(("localhost", 7000)) as listener:
        listener.accept()


def look_around():
    with socket.socket() as s:
        names = [outcome(socket.gethostbyname, name) for name in ("n1", "n9", "n1.invalid")]
        return [socket.gethostname(), *names, outcome(s.bind, ("n1", 1)), s.connect_ex(ADDRESS)]


def test_a_node_knows_only_the_cluster_and_has_a_loopback_interface_of_its_own():
    nodes = Nodes(__name__)
    nodes.start("n1", listen_on_loopback)
    seen = nodes.call("n2", look_around)
    assert seen == ["n2", "10.0.0.1", "gaierror", "gaierror", "EADDRNOTAVAIL", errno.ECONNREFUSED]


def write_files():
    with Path("log").open("w") as log, closing(sqlite3.connect("db")) as database:
        log.write("flushed")
        log.flush()
        log.write(", buffered")
        database.executescript("create table t (x); insert into t values ('committed')")
        database.execute("insert into t values ('uncommitted')")
        expose(is_written=True)
        time.sleep(60)


def read_files():
    with closing(sqlite3.connect("db")) as database:
        return Path("log").read_text(), database.execute("select x from t").fetchall()


def list_files():
    return os.listdir()  # noqa: PTH208 - this function is replaced


def test_files_survive_a_crash_but_buffers_and_lost_disks_do_not():
    nodes = Nodes(__name__)
    nodes.start("n1", write_files)
    nodes.wait_for("n1", "is_written")
    nodes.crash_and_restart("n1")
    assert nodes.call("n1", read_files) == ("flushed", [("committed",)])
    assert "log" in nodes.call("n1", list_files)
    assert nodes.call("n2", list_files) == []
    nodes.crash_and_restart("n1", disk="lose")
    assert nodes.call("n1", list_files) == []


def copy_files():
    Path("first").mkdir()
    Path("first/file").write_text("copied")
    shutil.copytree("first", "second")
    shutil.rmtree("first")
    return Path("second/file").read_text()


def test_a_lying_disk_forgets_files_and_a_corrupted_disk_is_refused():
    nodes = Nodes(__name__)
    nodes.cluster.disk_lies("n1")
    assert nodes.call("n1", copy_files) == "copied"
    nodes.crash_and_restart("n1")
    assert nodes.call("n1", list_files) == []
    nodes.cluster.kill("n2")
    nodes.cluster.corrupt_disk("n2", "inputs")
    with pytest.raises(UnsupportedProgram, match=r"The disk of n2 \(Worker\) can't be corrupted"):
        nodes.cluster.restart("n2")

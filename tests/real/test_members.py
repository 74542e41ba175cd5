"""What members leave behind: nothing, however their owner ends."""

import os
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path
from unittest import mock

import psutil
import pytest

from clusterlab._runtime import cleanup_process
from clusterlab.core.errors import EngineUnavailable, ScenarioError
from clusterlab.real import RealCluster, programs
from clusterlab.real.members import Members, has_socket

# A server that leaves another one behind, as PostgreSQL outlives what has started it.
SLEEPER = ["/bin/sh", "-c", "(sleep 600 &); sleep 600"]

OWNER = f"""
import time
from clusterlab.real.members import Members
members = Members(["a", "b"])
for name in members.folder:
    members.start(name, {SLEEPER})
while not all(len(members.processes(name)) == 3 for name in members.folder):
    time.sleep(0.01)
print(members.root, flush=True)
while True:  # one long sleep would miss a signal that arrives just before it
    time.sleep(0.01)
"""


def wait_until_removed(folder: Path) -> bool:
    """Wait until the cleanup process has removed a folder; returns whether it did."""
    end = time.monotonic() + 120
    while folder.exists() and time.monotonic() < end:
        time.sleep(0.01)
    return not folder.exists()


@pytest.mark.long
@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGINT, signal.SIGTERM])
def test_no_process_or_folder_outlives_its_owner(how: signal.Signals) -> None:
    with subprocess.Popen(
        [sys.executable, "-c", OWNER],
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
        start_new_session=True,
    ) as owner:
        assert owner.stdout is not None
        root = Path(owner.stdout.readline().strip())
        assert root.is_dir()
        os.killpg(owner.pid, how)  # as a terminal does, and JupyterLab when it restarts a kernel
        owner.wait()
    assert wait_until_removed(root)


@pytest.mark.long
def test_a_member_includes_every_process_in_its_folder() -> None:
    members = Members(["a", "b"])
    try:
        for name in members.folder:
            members.start(name, SLEEPER)
        while len(members.processes("a")) < 3 or len(members.processes("b")) < 3:
            time.sleep(0.01)
        members.kill("a")
        assert members.processes("a") == []
        assert len(members.processes("b")) == 3
        assert members.has_exited("a")
        assert not members.has_exited("b")
    finally:
        members.stop()
    assert not members.root.exists()


@pytest.mark.parametrize(
    ("launcher", "searches"), [([], 0), (["/bin/sh", "-c", '"$@"; exit', "sh"], 1)]
)
def test_connections_are_attributed_without_searching_all_processes_each_time(
    monkeypatch: pytest.MonkeyPatch, launcher: list[str], searches: int
) -> None:
    """In a busy kernel, a search takes so long that the servers give up and connect again."""
    search = mock.Mock(wraps=cleanup_process.working_in)
    monkeypatch.setattr(cleanup_process, "working_in", search)
    members = Members(["a", "b"])
    try:
        members.start("a", [sys.executable, "-c", "pass"])  # this one exits at once
        with socket.create_server(("127.0.0.1", 0)) as server:
            port = server.getsockname()[1]
            call = f"socket.create_connection(('127.0.0.1', {port})).recv(1)"
            program = f"import socket\nfor _ in range(3): {call}"
            members.start("b", [*launcher, sys.executable, "-c", program])
            for _ in range(3):
                connection, (_, source_port) = server.accept()
                with connection:
                    assert members.connection_owner(source_port, port) == "b"
        assert search.call_count == searches
    finally:
        members.stop()


def test_a_server_does_not_inherit_the_shells_environment() -> None:
    members = Members(["a"])
    try:
        members.start("a", [sys.executable, "-c", "import os; print(sorted(os.environ))"])
        while not members.has_exited("a"):
            time.sleep(0.01)
        assert members.last_log_line("a") == str(["HOME", "LC_ALL", "PATH", "TMPDIR", "TZ"])
    finally:
        members.stop()


def test_a_missing_server_gives_installation_instructions(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    with pytest.raises(EngineUnavailable, match="Set `programs` to the directory"):
        RealCluster("etcd", programs=tmp_path)
    monkeypatch.setattr(programs, "find_program", lambda name: None)
    with pytest.raises(EngineUnavailable, match="etcd is not installed"):
        RealCluster("etcd")


def test_an_unknown_system_gives_a_clear_error() -> None:
    with pytest.raises(ScenarioError, match=r"no system 'riak'.* etcd"):
        RealCluster("riak")


@pytest.mark.skipif(not Path("/proc/self/fd").exists(), reason="sockets have no numbers here")
def test_a_socket_is_found_while_other_files_are_closed(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise the sender is unknown, and its traffic would pass through a partition."""
    files = Path.iterdir
    monkeypatch.setattr(Path, "iterdir", lambda self: iter([self / "closed", *files(self)]))
    with socket.socket() as connection:
        assert has_socket(psutil.Process(), os.fstat(connection.fileno()).st_ino)

"""Runs the members of a real cluster as local processes, each in its own working directory.

Servers spawn child processes, and some children outlive their parents. A member's processes are
therefore identified by their working directory, not by their ancestry.
"""

import os
import shutil
import signal
import socket
import struct
import subprocess
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

import psutil

from clusterlab._runtime import cleanup_process, process_table, temporary
from clusterlab._runtime.process_table import attempt
from clusterlab.core.node import NodeId

PREFIX = "clusterlab-real-"
ENVIRONMENT = {"PATH": os.defpath, "LC_ALL": "C", "TZ": "UTC"}
"""A server's environment variables, apart from its own HOME and TMPDIR."""


class Members:
    """The members' directories and processes.

    They are cleaned up no matter how this process exits.
    """

    def __init__(self, names: Iterable[NodeId]) -> None:
        self._temporary = temporary.TemporaryFolder(PREFIX)
        self.root = self._temporary.path
        self.folder = {name: self.root / name for name in names}
        for folder in self.folder.values():
            folder.mkdir()
        self._started: dict[NodeId, subprocess.Popen[bytes]] = {}
        self._likely_owners: set[int] = set()  # the servers, and children that have connected

    def start(
        self, name: NodeId, command: Sequence[str | Path], env: Mapping[str, str] | None = None
    ) -> None:
        """Start a member's server, with its output going to the file `log` in its directory.

        The server doesn't inherit this process's environment. Servers read settings from variables
        such as PATRONI_*, ETCD_* and PG*, which could point a server at the user's own files and
        databases.
        """
        self._temporary.check()
        folder = str(self.folder[name])
        with (self.folder[name] / "log").open("ab") as log:
            self._started[name] = subprocess.Popen(
                [str(part) for part in command],
                cwd=self.folder[name],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env={**ENVIRONMENT, "HOME": folder, "TMPDIR": folder, **(env or {})},
                start_new_session=True,
            )
        self._likely_owners.add(self._started[name].pid)

    def processes(self, name: NodeId) -> list[psutil.Process]:
        """Return the member's server, and the other processes that are running in its directory."""
        found = list(cleanup_process.working_in(str(self.folder[name])))
        pid = self.pid(name)
        server = None if pid is None else process_table.find(pid)
        if server and server not in found:  # its directory may be unreadable
            found.append(server)
        return found

    def pid(self, name: NodeId) -> int | None:
        """Return the process ID of the member's server, or None if it isn't running.

        The server's own children aren't included.
        """
        process = self._started.get(name)
        return None if process is None or process.poll() is not None else process.pid

    def has_exited(self, name: NodeId) -> bool:
        """Return whether the member's server was started and has since exited."""
        return name in self._started and self._started[name].poll() is not None

    def last_log_line(self, name: NodeId) -> str:
        """Return the last line of the member's log."""
        log = self.folder[name] / "log"
        lines = log.read_text(errors="replace").strip().splitlines() if log.exists() else []
        return lines[-1][:300] if lines else "(the log is empty)"

    def connection_owner(self, source_port: int, target_port: int) -> NodeId | None:
        """Return the member that owns the connection between these two local ports."""
        inode = socket_inode(source_port, target_port)
        if inode == 0:
            return None  # the connection is already closed
        for process in self._likely_owners_first():
            is_owner = (
                attempt(has_socket, process, inode)
                if inode
                else has_connection(process, source_port, target_port)
            )
            if is_owner and (name := self._member_of(process)):
                self._likely_owners.add(process.pid)
                return name
        return None

    def _member_of(self, process: psutil.Process) -> NodeId | None:
        """Return the member whose server this process is, or in whose directory it runs."""
        directory = Path(attempt(process.cwd) or "")
        if self.root in directory.parents:
            return directory.relative_to(self.root).parts[0]
        return next((name for name in self.folder if self.pid(name) == process.pid), None)

    def _likely_owners_first(self) -> Iterator[psutil.Process]:
        """Yield the processes that probably own a connection, then all of the members' processes.

        Finding them all means inspecting every process on the machine. While another thread keeps
        Python busy, that takes longer than a server waits for a new connection.
        """
        for pid in self._likely_owners.copy():
            if process := process_table.find(pid):
                yield process
            else:
                self._likely_owners.discard(pid)
        yield from cleanup_process.working_in(str(self.root))

    def kill(self, name: NodeId) -> None:
        """Send SIGKILL to all of the member's processes, and wait until they have exited."""
        while processes := self.processes(name):
            self._signal(processes, signal.SIGKILL)
            process_table.wait(processes, 1)
        if name in self._started:
            self._started[name].wait(5)

    def pause(self, name: NodeId) -> None:
        """Send SIGSTOP to all of the member's processes."""
        self._signal(self.processes(name), signal.SIGSTOP)

    def resume(self, name: NodeId) -> None:
        """Send SIGCONT to all of the member's processes."""
        self._signal(self.processes(name), signal.SIGCONT)

    def lose_disk(self, name: NodeId) -> None:
        """Empty a crashed member's directory."""
        shutil.rmtree(self.folder[name])
        self.folder[name].mkdir()

    def stop(self) -> None:
        """Kill all processes and remove the directories."""
        self._temporary.remove()
        for process in self._started.values():
            process.kill()  # in case the cleanup couldn't read its directory
            process.wait(5)

    @staticmethod
    def _signal(processes: Iterable[psutil.Process], number: int) -> None:
        for process in processes:
            attempt(process.send_signal, number)


# --- finding the process that owns a local socket ---

LOOPBACK = socket.inet_aton("127.0.0.1")
REQUEST, BY_FAMILY = 1, 20
ANY_STATE = ANY_COOKIE = 0xFFFFFFFF


def socket_inode(local: int, remote: int) -> int | None:
    """Return the inode of the loopback TCP socket with these ports, or 0 if there is none.

    This asks Linux about a single socket (see sock_diag(7)). The full table in /proc/net/tcp is
    slow to read on a busy machine, and can omit entries if it changes while being read. If the
    system doesn't support this query, the result is None.
    """
    family = getattr(socket, "AF_NETLINK", None)
    if family is None:
        return None
    ends = struct.pack("!HH16s16s", local, remote, LOOPBACK, LOOPBACK)
    ends += struct.pack("=III", 0, ANY_COOKIE, ANY_COOKIE)
    question = struct.pack("=BBBBI", socket.AF_INET, socket.IPPROTO_TCP, 0, 0, ANY_STATE) + ends
    header = struct.pack("=IHHII", 16 + len(question), BY_FAMILY, REQUEST, 1, 0)
    try:
        with socket.socket(family, socket.SOCK_RAW, 4) as kernel:  # 4: NETLINK_SOCK_DIAG
            kernel.settimeout(1)
            kernel.send(header + question)
            answer = kernel.recv(4096)
    except OSError:
        return None
    if struct.unpack_from("=H", answer, 4)[0] == BY_FAMILY:
        return int(struct.unpack_from("=I", answer, 16 + 4 + 48 + 16)[0])
    return 0 if struct.unpack_from("=i", answer, 16)[0] == -2 else None  # -2: ENOENT


def has_socket(process: psutil.Process, inode: int) -> bool:
    """Return whether the process has the socket with inode `inode` open."""
    for file in Path(f"/proc/{process.pid}/fd").iterdir():
        try:
            if str(file.readlink()) == f"socket:[{inode}]":
                return True
        except FileNotFoundError:  # this descriptor was just closed, so check the rest
            continue
    return False


def has_connection(process: psutil.Process, local: int, remote: int) -> bool:
    """Like `has_socket`, but match by port numbers.

    This is for systems where the inode isn't available.
    """
    connections = attempt(process.net_connections, kind="tcp4") or ()
    return any(
        (*connection.laddr[1:], *connection.raddr[1:]) == (local, remote)
        for connection in connections
    )

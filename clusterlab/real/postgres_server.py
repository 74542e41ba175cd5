"""A single PostgreSQL server, with connections whose statements can be interleaved by hand."""

import os
import secrets
import select
import shutil
import subprocess
import time
from graphlib import CycleError, TopologicalSorter
from importlib.util import find_spec
from pathlib import Path
from typing import Any, TypeAlias

from clusterlab._runtime import windows
from clusterlab._runtime.background import IN_BROWSER, NO_PROCESSES
from clusterlab.core.errors import EngineUnavailable
from clusterlab.real.members import ENVIRONMENT, Members
from clusterlab.real.ports import HOST, free_port
from clusterlab.real.postgres import AS_ORDINARY_USER, _connect_to_primary, _result
from clusterlab.real.programs import find_program, install_advice, program, version

LIMIT_S = 60.0
"""How long the server may take to start, or to run a statement that isn't waiting for a lock."""
DEADLOCK_TIMEOUT_MS = 10
Table: TypeAlias = list[list[str | None]]


def why_unavailable() -> str | None:
    """Return the reason why PostgreSQL can't run here, or None if it can."""
    if IN_BROWSER:
        return NO_PROCESSES
    if reason := windows.why_unavailable("real servers"):
        return reason
    server = find_program("postgres")
    if not server or not (server.resolve().parent / "initdb").exists() or not find_spec("psycopg"):
        return f"PostgreSQL or its Python driver is not installed. To fix this, {install_advice()}."
    if os.geteuid() == 0 and shutil.which(AS_ORDINARY_USER[0]) is None:
        return "PostgreSQL refuses to run as root. Log in as an ordinary user and try again."
    return None


class PostgresServer:
    """A temporary server that listens only on loopback. It stops when this process exits."""

    def __init__(self) -> None:
        if reason := why_unavailable():
            raise EngineUnavailable(reason)
        server = program("postgres").resolve()
        self.version = version(server)
        self._members = Members(["db"])
        self._port, self._password = free_port(), secrets.token_hex(16)
        self._connections: dict[str, Any] = {}
        self._pending: list[str] = []
        try:
            self._start(server)
            self._admin = self._connect()
        except BaseException:
            self._members.stop()
            raise

    def _start(self, server: Path) -> None:
        folder = self._members.folder["db"]
        (folder / "password").write_text(self._password)
        user = AS_ORDINARY_USER if os.geteuid() == 0 else ()
        create = "-D data -U postgres -A scram-sha-256 --pwfile password -E UTF8 --no-sync"
        command = [*user, str(server.parent / "initdb"), *create.split()]
        result = subprocess.run(
            command, cwd=folder, env=ENVIRONMENT, capture_output=True, text=True, check=False
        )
        if result.returncode:
            raise EngineUnavailable(f"PostgreSQL's initdb failed: {result.stderr.strip()}")
        address = ["-h", HOST, "-p", str(self._port), "-k", ""]
        settings = ["-c", "fsync=off", "-c", f"deadlock_timeout={DEADLOCK_TIMEOUT_MS}ms"]
        self._members.start("db", [*user, server, "-D", "data", *address, *settings])

    def _connect(self) -> Any:
        end = time.monotonic() + LIMIT_S
        while (connection := _connect_to_primary(self._port, self._password, end)) is None:
            if self._members.has_exited("db") or time.monotonic() > end:
                log = self._members.last_log_line("db")
                raise EngineUnavailable(f"PostgreSQL isn't accepting connections: {log}")
            time.sleep(0.05)
        return connection

    def run(self, sql: str) -> Table:
        """Run one statement outside all sessions, and return its rows."""
        self._admin.send_query(sql.encode())
        return _rows(_result(self._admin, time.monotonic() + LIMIT_S))

    def send(self, session: str, sql: str) -> None:
        """Start a statement on a session's own connection. `settle` collects the result."""
        if session not in self._connections:
            self._connections[session] = self._connect()
        self._connections[session].send_query(sql.encode())
        self._pending.append(session)

    def settle(self) -> list[tuple[str, Table | str]]:
        """Wait until every statement has either finished or is waiting for another session's lock.

        Returns:
            The sessions whose statements have finished, each with its rows or its error message.
        """
        finished = []
        end = time.monotonic() + LIMIT_S
        while self._pending:
            sockets = [self._connections[session].socket for session in self._pending]
            # Outlast the deadlock timeout, so that a later deadlock aborts the later statement.
            ready = select.select(sockets, [], [], 3 * DEADLOCK_TIMEOUT_MS / 1000)[0]
            if ready:
                session = self._pending.pop(sockets.index(ready[0]))
                finished.append((session, self._receive(session, end)))
            elif self._are_all_blocked():
                break
            elif time.monotonic() > end:
                raise EngineUnavailable(f"PostgreSQL didn't answer within {LIMIT_S:.0f} s.")
        return finished

    def _receive(self, session: str, end: float) -> Table | str:
        connection = self._connections[session]
        try:
            return _rows(_result(connection, end))
        except RuntimeError as error:
            self._connections.pop(session).finish()  # the failed transaction can't continue
            return str(error).splitlines()[0].removeprefix("ERROR:").strip()

    def _are_all_blocked(self) -> bool:
        """Whether all pending statements wait for locks, with no deadlock left to resolve."""
        waits_for = {}
        for session in self._pending:
            pid = self._connections[session].backend_pid
            rows = self.run(f"select unnest(pg_blocking_pids({pid}))")
            waits_for[str(pid)] = [row[0] for row in rows]
        try:
            TopologicalSorter(waits_for).prepare()
        except CycleError:
            return False
        return all(waits_for.values())

    def disconnect(self) -> None:
        """Close all sessions, which rolls back their transactions."""
        for connection in self._connections.values():
            connection.finish()
        self._connections, self._pending = {}, []

    def stop(self) -> None:
        """Stop the server and delete its files."""
        self.disconnect()
        self._admin.finish()
        self._members.stop()


def _rows(result: Any) -> Table:
    cells = ([result.get_value(r, c) for c in range(result.nfields)] for r in range(result.ntuples))
    return [[None if cell is None else cell.decode() for cell in row] for row in cells]

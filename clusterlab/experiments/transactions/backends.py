"""The two databases that can run hand-interleaved sessions: our own store, and PostgreSQL."""

from collections.abc import Callable
from functools import partial
from typing import ClassVar, TypeAlias

from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Node
from clusterlab.protocols.client import Client
from clusterlab.protocols.transactions import (
    LockingStore,
    OptimisticStore,
    ReadCommittedStore,
    SnapshotStore,
)
from clusterlab.protocols.transactions.statements import (
    Begin,
    Rows,
    Select,
    Statement,
    Update,
    Upsert,
    Where,
)
from clusterlab.real.postgres_server import PostgresServer
from clusterlab.sim import Simulation

Finished: TypeAlias = list[tuple[str, Rows | str]]
"""The sessions whose statements have finished, each with its rows or its error message."""

LOCKING = "two-phase locking"
STORES: dict[str, Callable[..., Node]] = {
    "read committed": ReadCommittedStore,
    "repeatable read": partial(SnapshotStore, lock_writes=True),
    "serializable": partial(OptimisticStore, lock_writes=True),
    LOCKING: LockingStore,
}
"""Our counterparts of PostgreSQL's isolation levels, and one level that PostgreSQL doesn't have."""
FOREVER_MS = 10**9


class StoreBackend:
    """Runs statements on one of our stores, in the simulator."""

    name = "the simulated store"

    def __init__(self, rows: Rows, level: str) -> None:
        self._cluster = Simulation([STORES[level]("db", rows=tuple(rows.items()))])
        self._clients: dict[str, str] = {}
        self._pending: dict[str, int] = {}  # session -> the statement's position in the history

    def run(self, session: str, statement: Statement) -> Finished:
        """Start a statement, and return all results that arrive before everything is idle."""
        client = self._clients.setdefault(session, f"c{len(self._clients) + 1}")
        if client not in self._cluster.clients:
            waits = {"retry_ms": FOREVER_MS, "give_up_ms": FOREVER_MS}
            self._cluster.add_client(Client(client, servers=("db",), **waits))  # type: ignore[arg-type]
        self._pending[session] = len(self._cluster.history.operations)
        self._cluster.submit(client, statement)
        self._cluster.run(1_000)
        operations = self._cluster.history.operations
        done = [name for name, at in self._pending.items() if operations[at].outcome != "info"]
        results = [(name, operations[self._pending.pop(name)]) for name in done]
        return [(name, dict(op.value) if op.outcome == "ok" else op.value) for name, op in results]


class PostgresBackend:
    """Runs statements on a real server. All instances share it, and only the newest may use it."""

    server: ClassVar[PostgresServer | None] = None
    newest: ClassVar[PostgresBackend | None] = None

    def __init__(self, rows: Rows, level: str) -> None:
        self._server = PostgresBackend.server = PostgresBackend.server or PostgresServer()
        PostgresBackend.newest = self
        self.name = f"PostgreSQL {self._server.version}"
        self._level = level
        self._server.disconnect()
        self._server.run("set client_min_messages = warning")
        self._server.run("drop table if exists store")
        self._server.run("create table store (key text primary key, value bigint)")
        for key, value in rows.items():
            self._server.run(_sql(Upsert(key, value), level))

    def run(self, session: str, statement: Statement) -> Finished:
        """Start a statement, and return all results that arrive before everything is idle."""
        if PostgresBackend.newest is not self:
            raise ScenarioError(
                "A newer Database has replaced this one. Run the code that creates it again."
            )
        self._server.send(session, _sql(statement, self._level))
        return [
            (name, r if isinstance(r, str) else {str(k): v and int(v) for k, v in sorted(r)})
            for name, r in self._server.settle()
        ]


def _sql(statement: Statement, level: str) -> str:
    """Translate a statement to SQL. `Database` has validated its keys and numbers."""
    match statement:
        case Begin():
            return f"begin isolation level {level}"
        case Select(where=where):
            return f"select key, value from store where {condition(where)}"
        case Update(where=where, value=None):
            return f"delete from store where {condition(where)} returning key, null"
        case Update(where=where, value=value, relative=relative):
            new = f"value + {value}" if relative else value
            return f"update store set value = {new} where {condition(where)} returning key, value"
        case Upsert(key=key, value=value):
            return (
                f"insert into store values ('{key}', {value}) "
                "on conflict (key) do update set value = excluded.value returning key, value"
            )
    return type(statement).__name__.lower()


def condition(where: Where) -> str:
    """Translate a predicate to SQL."""
    parts = (
        (where.key, f"key = '{where.key}'"),
        (where.equals, f"value = {where.equals}"),
        (where.multiple_of, f"value % {where.multiple_of} = 0"),
    )
    return " and ".join(text for given, text in parts if given is not None) or "true"

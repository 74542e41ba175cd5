"""Transactions that you interleave by hand, one statement at a time."""

import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from clusterlab.cluster import ENGINE_VARIABLE
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.errors import BadValue, ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.experiments.transactions.backends import (
    LOCKING,
    STORES,
    PostgresBackend,
    StoreBackend,
    condition,
)
from clusterlab.histories import IsolationVerdict, check_isolation
from clusterlab.protocols.transactions.statements import (
    Begin,
    Commit,
    Rollback,
    Rows,
    Select,
    Statement,
    Update,
    Upsert,
    Where,
)
from clusterlab.real.postgres_server import why_unavailable

SESSIONS_MAX = 20
NUMBER_MAX = 10**12


@dataclass
class Step:
    """One statement in a database's transcript. `result` is None while the statement waits."""

    session: str
    text: str
    statement: Statement
    result: Rows | str | None = None
    waited: bool = False


class Database:
    """A table of integers, on which you run transactions one statement at a time.

    A statement that needs a lock doesn't block Python. It finishes when another session releases
    the lock. In a notebook, the database displays as a transcript with one column per session.

    Up to 20 sessions can be open. At the level "serializable", PostgreSQL uses serializable
    snapshot isolation (SSI), whereas the simulated store aborts every writer whose reads are out of
    date. It may therefore abort a transaction that PostgreSQL commits.

    Args:
        rows: The initial keys and values.
        level: "read committed", "repeatable read" (snapshot isolation) or "serializable", as in
            PostgreSQL. The simulated store also offers "two-phase locking".
        engine: "postgres", "sim", or "auto" for PostgreSQL if it is installed, unless the
            environment variable CLUSTERLAB_ENGINE is "sim". On PostgreSQL, creating a database
            closes the previous one.

    >>> db = Database({"x": 1}, "repeatable read", engine="sim")
    >>> alice, bob = db.begin("alice"), db.begin("bob")
    >>> alice.write("x", 2)
    >>> bob.write("x", 3)
    >>> bob.state
    'waiting'
    >>> alice.commit()
    >>> bob.state, db.rows()
    ('aborted', {'x': 2})
    """

    def __init__(
        self, rows: Mapping[str, int], level: str = "read committed", *, engine: str = "auto"
    ) -> None:
        check_name(level, STORES, "isolation level")
        check_name(engine, ("auto", "postgres", "sim"), "engine")
        if not isinstance(rows, Mapping):
            raise BadValue(f"rows must be a dict such as {{'x': 100}}, not {rows!r}.")
        if engine == "postgres" and level == LOCKING:
            raise BadValue(f"PostgreSQL doesn't offer {LOCKING}. Use engine='sim'.")
        if engine == "auto":
            prefers_sim = level == LOCKING or os.environ.get(ENGINE_VARIABLE) == "sim"
            engine = "sim" if prefers_sim or why_unavailable() else "postgres"
        self.level = level
        self.sessions: dict[str, Session] = {}
        self.steps: list[Step] = []
        self._initial = {_name(key): _number(value) for key, value in rows.items()}
        self._committed: Rows = dict(self._initial)
        self._backend = (StoreBackend if engine == "sim" else PostgresBackend)(self._initial, level)

    def begin(self, name: str) -> Session:
        """Start a transaction in a new session."""
        if _name(name) in self.sessions:
            raise BadValue(f"The session name {name!r} is taken. Choose another.")
        if len(self.sessions) == SESSIONS_MAX:
            raise BadValue(f"The limit is {SESSIONS_MAX} sessions. Create a new Database.")
        self._backend.run(name, Begin())
        self.sessions[name] = Session(self, name)
        return self.sessions[name]

    def rows(self) -> Rows:
        """Return the result of the writes that the database has acknowledged as committed."""
        return {key: value for key, value in sorted(self._committed.items()) if value is not None}

    def check(self, level: str = "serializable") -> IsolationVerdict:
        """Check the committed transactions for anomalies. The verdict draws their cycle.

        The checker identifies a write by its value, so all writes to a key must differ. It sees
        only the rows that statements returned, so it doesn't find phantoms.
        """
        entries: list[dict[str, Any]] = [
            {"type": "ok", "process": process, "name": name, "value": [*self._operations(name)]}
            for process, (name, session) in enumerate(self.sessions.items())
            if session.state == "committed"
        ]
        written = [*self._initial.items()]
        written += [(key, v) for entry in entries for f, key, v in entry["value"] if f == "w"]
        for key, value in written:
            if written.count((key, value)) > 1:
                raise ScenarioError(
                    f"{key} was set to {value} twice, so the checker can't tell which write a "
                    "read has seen. Use a different value for each write."
                )
        return check_isolation(entries, level, initial=self._initial)

    def _operations(self, name: str) -> Iterator[tuple[str, str, Any]]:
        """Yield a session's reads and writes. An atomic addition is a read and then a write."""
        for step in self.steps:
            if step.session != name or not isinstance(step.result, dict):
                continue
            statement = step.statement
            for key, value in step.result.items():
                if isinstance(statement, Update) and statement.relative:
                    yield "r", key, value - statement.value
                kind = "r" if isinstance(statement, Select) else "w"
                yield kind, key, f"deleted by {name}" if value is None else value

    def _run(self, session: Session, text: str, statement: Statement) -> Step:
        if session.state == "waiting":
            raise ScenarioError(
                f"{session.name} is waiting for a lock, so it can't {text} yet. First commit or "
                "roll back the transaction that holds the lock."
            )
        if session.state == "committed":
            raise ScenarioError(f"{session.name} has committed. Begin a new session to {text}.")
        step = Step(session.name, text, statement)
        if session.state == "aborted":
            step.result = "the transaction has been aborted"
            self.steps.append(step)
            return step
        finished = self._backend.run(session.name, statement)
        self.steps.append(step)
        session.state = "waiting"
        for name, result in finished:
            self._finish(name, result)
        step.waited = step.result is None
        return step

    def _finish(self, name: str, result: Rows | str) -> None:
        *earlier, step = (step for step in self.steps if step.session == name)
        step.result = result
        session = self.sessions[name]
        session.state = "open"
        if isinstance(result, str) or isinstance(step.statement, Rollback):
            session.state = "aborted"
        elif isinstance(step.statement, Commit):
            session.state = "committed"
            for done in earlier:
                if isinstance(done.result, dict) and not isinstance(done.statement, Select):
                    self._committed.update(done.result)

    def _caption(self) -> str:
        return f"{self.level.capitalize()}, on {self._backend.name}"

    def __repr__(self) -> str:
        lines = [f"{step.session}: {step.text}{_outcome(step)}" for step in self.steps]
        return "\n".join([self._caption(), *lines, f"Committed: {_listed(self.rows())}"])

    def _repr_html_(self) -> Markup:
        def row(tag: str, texts: list[str]) -> Markup:
            style = "text-align: left; min-width: 11em; max-width: 22em"
            cells = (html(t'<{tag} style="{style}">{text}</{tag}>') for text in texts)
            return html(t"<tr>{join_html(cells)}</tr>")

        body = join_html(
            row("td", [s.text + _outcome(s) if s.session == name else "" for name in self.sessions])
            for s in self.steps
        )
        return html(
            t'<b>{self._caption()}</b><table style="margin-left: 0">'
            t"<thead>{row('th', [*self.sessions])}</thead><tbody>{body}</tbody></table>"
            t"<b>Committed:</b> {_listed(self.rows())}"
        )


class Session:
    """One transaction, created by `Database.begin`.

    `state` is "open", "waiting", "committed" or "aborted". If the database aborts the transaction,
    no exception is raised: the transcript shows the error, and later statements have no effect.

    The methods that search for rows take the conditions `key`, `equals` and `multiple_of`.
    """

    def __init__(self, database: Database, name: str) -> None:
        self.name = name
        self.state = "open"
        self._database = database

    def _run(self, text: str, statement: Statement) -> Step:
        return self._database._run(self, text, statement)

    def read(self, key: str) -> int | None:
        """Return a key's value, or None if the row is missing or the read waits or fails."""
        result = self._run(f"read {key}", Select(Where(_name(key)))).result
        return result.get(key) if isinstance(result, dict) else None

    def write(self, key: str, value: int) -> None:
        """Set the value of an existing row."""
        self._run(f"write {key} = {value}", Update(Where(_name(key)), _number(value)))

    def insert(self, key: str, value: int) -> None:
        """Create a row, or overwrite it if it exists."""
        self._run(f"insert {key} = {value}", Upsert(_name(key), _number(value)))

    def select(self, **conditions: Any) -> Rows | None:
        """Return the matching rows, or None if the statement waits or fails."""
        where = _where(conditions)
        result = self._run(f"select {_described(where)}", Select(where)).result
        return dict(result) if isinstance(result, dict) else None

    def add(self, amount: int, **conditions: Any) -> None:
        """Add to the matching rows in one statement, like `SET value = value + amount` in SQL."""
        where = _where(conditions)
        self._run(f"add {amount} to {_described(where)}", Update(where, _number(amount), True))

    def delete(self, **conditions: Any) -> None:
        """Delete the matching rows."""
        where = _where(conditions)
        self._run(f"delete {_described(where)}", Update(where, None))

    def commit(self) -> None:
        """Try to commit."""
        self._run("commit", Commit())

    def rollback(self) -> None:
        """Abort the transaction."""
        self._run("roll back", Rollback())

    def __repr__(self) -> str:
        return f"<session {self.name}: {self.state}>"


def _name(name: Any) -> str:
    if not isinstance(name, str) or not re.fullmatch(r"[\w -]{1,40}", name):
        raise BadValue(f"{name!r} is not a valid name. Use 1 to 40 letters, digits or spaces.")
    return name


def _number(value: Any) -> int:
    if type(value) is not int or abs(value) > NUMBER_MAX:
        raise BadValue(
            f"{value!r} is not a valid value. Use an integer between -10**12 and 10**12."
        )
    return value


def _where(conditions: dict[str, Any]) -> Where:
    for name, value in conditions.items():
        check_name(name, ("key", "equals", "multiple_of"), "condition")
        (_name if name == "key" else _number)(value)
    if conditions.get("multiple_of") == 0:
        raise BadValue("multiple_of can't be 0. Use equals=0 instead.")
    return Where(**conditions)


def _described(where: Where) -> str:
    if where == Where(where.key):
        return where.key or "all rows"
    return f"rows where {condition(where)}"


def _listed(rows: Rows) -> str:
    return ", ".join(f"{key} = {value}" for key, value in rows.items()) or "no rows"


def _outcome(step: Step) -> str:
    arrow = " → waits, then " if step.waited else " → "
    if step.result is None:
        return " → waiting for a lock"
    if isinstance(step.result, str):
        return f"{arrow}ERROR: {step.result}"
    if isinstance(step.statement, Select):
        key = step.statement.where.key
        return arrow + (str(step.result[key]) if key in step.result else _listed(step.result))
    if isinstance(step.statement, Update) and not step.result:
        return f"{arrow}no rows match"
    return f"{arrow}succeeds" if step.waited else ""

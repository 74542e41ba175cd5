"""The statements of an interactive transaction: a tiny subset of SQL on one key-value table."""

from dataclasses import dataclass
from typing import Any, TypeAlias

from clusterlab.core.node import Message
from clusterlab.core.spec import Txn

Rows: TypeAlias = dict[str, Any]
"""Keys and their values. In a set of writes, the value None deletes the row."""


@dataclass(frozen=True)
class Where:
    """A predicate that selects rows. With no arguments, it selects all of them."""

    key: str | None = None
    equals: int | None = None
    multiple_of: int | None = None

    def covers(self, key: str) -> bool:
        """Whether the row with this key could match, depending on its value."""
        return self.key in (None, key)

    def matches(self, key: str, value: Any) -> bool:
        """Whether a row exists and satisfies the predicate."""
        if value is None or not self.covers(key) or self.equals not in (None, value):
            return False
        return not self.multiple_of or (isinstance(value, int) and value % self.multiple_of == 0)


class Begin(Message):
    """Starts a transaction."""


class Select(Message):
    """Returns the matching rows."""

    where: Where


class Update(Message):
    """Sets the matching rows to `value`, or adds `value` to them. The value None deletes them."""

    where: Where
    value: int | None
    relative: bool = False


class Upsert(Message):
    """Creates or overwrites one row, or appends `value` to the list in that row."""

    key: str
    value: Any
    append: bool = False


class Commit(Message):
    """Makes the transaction's writes durable and visible."""


class Rollback(Message):
    """Discards the transaction's writes."""


Statement: TypeAlias = Begin | Select | Update | Upsert | Commit | Rollback


def validate_transaction(operation: Message) -> str | None:
    """Return the reason why an operation isn't a valid `Txn`, or None if it is one."""
    example = "as in Txn((('r', 'x', None), ('append', 'y', 1)))"
    if not isinstance(operation, Txn) or not isinstance(operation.ops, tuple | list):
        return f"{operation!r} is not a transaction. Use Txn, {example}."
    ops: Any = operation.ops  # nothing has checked the declared type yet
    for op in ops:
        is_triple = isinstance(op, tuple | list) and len(op) == 3
        if not is_triple or op[0] not in ("r", "w", "append") or not isinstance(op[1], str):
            return f"{op!r} must have 'r', 'w' or 'append', a string key and a value, {example}."
    return None


def appended(old: Any, value: Any) -> tuple[Any, ...]:
    """Append to a row's list. A row that holds a single value counts as a list of that value."""
    if old is None:
        return (value,)
    return (*old, value) if isinstance(old, tuple) else (old, value)

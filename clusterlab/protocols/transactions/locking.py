"""Strict two-phase locking (2PL), which makes transactions serializable by making them wait.

Source: Eswaran, Gray, Lorie and Traiger, "The Notions of Consistency and Predicate Locks in a
Database System" (1976).

A read takes a shared lock, a write takes an exclusive lock, and all locks are held until the
transaction ends. Instead of a predicate lock, a search by value locks the whole table.
"""

from typing import ClassVar

from clusterlab.protocols.transactions.statements import Select, Update
from clusterlab.protocols.transactions.store import ReadCommittedStore, Transaction


class LockingStore(ReadCommittedStore):
    """A store in which readers and writers block each other."""

    level: ClassVar[str] = "strict-serializable"

    def is_blocked_by(self, txn: Transaction, other: Transaction) -> bool:
        """A transaction's reads are its shared locks, and its writes are its exclusive locks."""
        statement = txn.todo[0]
        if isinstance(statement, Select | Update) and any(
            statement.where.covers(key) for key in other.writes
        ):
            return True
        keys = self.keys_to_write(txn)
        return any(key in other.writes or self.has_shared_lock(other, key) for key in keys)

    def has_shared_lock(self, txn: Transaction, key: str) -> bool:
        """Whether the transaction has read the key, or searched a range that includes it."""
        return any(where.covers(key) for where in txn.reads)

    def wait(self, txn: Transaction) -> None:
        """A waiting update has no locks yet, so it must search again when it resumes."""
        super().wait(txn)
        txn.targets = None

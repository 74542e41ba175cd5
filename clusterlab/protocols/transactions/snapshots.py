"""Snapshot isolation with multi-version concurrency control (MVCC), and optimistic validation.

Sources: Berenson et al., "A Critique of ANSI SQL Isolation Levels" (1995), section 4.2; Kung and
Robinson, "On Optimistic Methods for Concurrency Control" (1981).

`OptimisticStore` aborts every writer whose reads are out of date. PostgreSQL's serializable
snapshot isolation (SSI) is more precise: it aborts a transaction only if there are two consecutive
read-write dependencies.
"""

from typing import ClassVar

from clusterlab.protocols.transactions.store import ReadCommittedStore, Transaction


class SnapshotStore(ReadCommittedStore):
    """A store in which each transaction reads from the snapshot of its first statement.

    Args:
        lock_writes: If False, nothing blocks, and conflicts are found at commit time (first
            committer wins). If True, a write locks its row and is validated immediately (first
            updater wins), as in PostgreSQL.
    """

    level: ClassVar[str] = "snapshot-isolation"

    lock_writes: bool = False

    def visible_commit(self, txn: Transaction) -> int:
        """Hide everything that was committed after the transaction's snapshot."""
        return txn.snapshot

    def may_commit(self, txn: Transaction) -> bool:
        """Return whether no concurrent transaction has committed a write to the same keys."""
        return all(self.last_commit(key) <= txn.snapshot for key in txn.writes)

    def is_blocked_by(self, txn: Transaction, other: Transaction) -> bool:
        """Writers wait for each other only with `lock_writes`. Readers never wait."""
        return self.lock_writes and super().is_blocked_by(txn, other)

    def may_continue(self, txn: Transaction) -> bool:
        """With `lock_writes`, abort as soon as it is certain that the commit would fail."""
        return not self.lock_writes or self.may_commit(txn)


class OptimisticStore(SnapshotStore):
    """A store that is serializable because it also validates a transaction's reads."""

    level: ClassVar[str] = "serializable"

    def may_commit(self, txn: Transaction) -> bool:
        """Return whether everything that a writer has read is still current."""
        if not txn.writes:
            return True  # a read-only transaction is serialized at its snapshot
        changed = [key for key in self.versions if self.last_commit(key) > txn.snapshot]
        is_stale = any(where.covers(key) for where in txn.reads for key in changed)
        return not is_stale and super().may_commit(txn)

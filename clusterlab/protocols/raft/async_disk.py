"""Asynchronous disk writes: a server keeps handling messages while its disk is busy.

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", 2014, §10.2.1. The leader writes
new entries to its own disk in parallel with replicating them. A follower still acknowledges only
the entries that are on its disk.

New entries wait in the volatile field `unsynced`, so they are lost in a crash. The `DiskDone` timer
models the completion of a write and moves the entries to the durable `log`. The term and the vote
are small and rarely change, so they are still written synchronously.

In the dissertation, a leader may commit an entry before its own disk write completes, provided that
a majority of followers have written the entry. Here a server commits, applies and snapshots only
entries on its own disk.
"""

from collections.abc import Sequence

from clusterlab.core.node import Delay, NodeId, Timer, volatile
from clusterlab.core.values.appending import appended
from clusterlab.protocols.raft.messages import LEADER, Entry
from clusterlab.protocols.raft.server import Raft


class DiskDone(Timer):
    """The disk has completed the write in progress."""


class AsyncDisk(Raft):
    """A server that writes log entries to disk in the background.

    Args:
        sync_ms: How long a write takes. Entries that arrive in the meantime share the next write.
        sync_entries_max: The maximum number of entries in one write, or None for no limit. With a
            limit, a crash can leave only the first part of a batch on disk.
    """

    sync_ms: Delay = (1, 10)
    sync_entries_max: int | None = None

    unsynced: tuple[Entry, ...] = volatile(())  # the tail of the log, not yet on disk
    writing: int = volatile(0)  # the number of unsynced entries in the current write
    owed: tuple[int, int] = volatile((0, 0))  # the term and index of a deferred acknowledgment
    committed: int = volatile(0)  # the commit index to adopt once the entries are on disk

    # --- Writing to disk --------------------------------------------------------------------------

    def store(self, entries: Sequence[Entry]) -> None:
        """Add entries to the log in memory, and start writing them to disk."""
        self.unsynced += tuple(entries)
        self.write()

    def write(self) -> None:
        """Start writing the unsynced entries, unless a write is already in progress."""
        if self.unsynced and not self.writing:
            self.writing = len(self.unsynced[: self.sync_entries_max])
            self.set_timer(DiskDone(), self.sync_ms)

    def on_disk_done(self, t: DiskDone) -> None:
        """Make the written entries durable, then commit or acknowledge them."""
        self.log = appended(self.log, self.unsynced[: self.writing])
        self.unsynced = self.unsynced[self.writing :]
        self.writing = 0
        self.write()
        if self.role == LEADER:
            self.advance_commit_index()
            return
        self.adopt_leader_commit(self.committed, self.synced_index)
        term, last_new = self.owed
        if self.leader_id is not None and self.is_current(term):
            self.acknowledge(self.leader_id, last_new)

    def rewrite(self, entries: tuple[Entry, ...]) -> None:
        """Replace the whole log. Unlike an append, this write is synchronous."""
        super().rewrite(entries)
        self.unsynced, self.writing = (), 0

    def truncate(self, last: int) -> None:
        """Delete all entries after index `last`, both on disk and in memory."""
        if last >= self.last_log_index:
            return
        if last >= self.synced_index:
            self.note("truncate", last)
            self.unsynced = self.unsynced[: last - self.synced_index]
            self.writing = min(self.writing, len(self.unsynced))
        else:
            super().truncate(last)

    # --- Reading the log --------------------------------------------------------------------------

    @property
    def synced_index(self) -> int:
        """The index of the last entry on disk."""
        return self.offset + len(self.log)

    @property
    def last_log_index(self) -> int:
        """The index of the last entry, including unsynced entries."""
        return self.synced_index + len(self.unsynced)

    def entry(self, index: int) -> Entry:
        """The entry at `index`, whether it is on disk or only in memory."""
        synced = self.synced_index
        return self.unsynced[index - synced - 1] if index > synced else super().entry(index)

    def entries_after(self, index: int, most: int | None = None) -> tuple[Entry, ...]:
        """The entries after `index`, including unsynced entries.

        If `most` is given, return at most that many entries.
        """
        log, start = self.log + self.unsynced, index - self.offset
        return log[start:] if most is None else log[start : start + most]

    # --- Committing and acknowledging -------------------------------------------------------------

    def quorum_match_index(self) -> int:
        """The highest index that the leader and a majority of the servers have written to disk."""
        # §10.2.1: the leader's own match index is the last entry on its disk.
        return min(super().quorum_match_index(), self.synced_index)

    def adopt_leader_commit(self, leader_commit: int, last_new: int) -> None:
        """Commit the entries that the leader has committed and that are on this server's disk."""
        self.committed = max(self.committed, min(leader_commit, last_new))
        super().adopt_leader_commit(self.committed, self.synced_index)

    def acknowledge(self, leader: NodeId, last_new: int) -> None:
        """Acknowledge the entries that are on disk now, and the rest once they are written."""
        owed_term, owed_index = self.owed
        last_index = max(owed_index, last_new) if self.is_current(owed_term) else last_new
        self.owed = (self.current_term, last_index) if last_index > self.synced_index else (0, 0)
        super().acknowledge(leader, min(last_new, self.synced_index))

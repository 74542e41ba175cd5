"""Recovery from disk corruption: a server that has lost entries votes as if it still had them.

Source: Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018 (CTRL).

Many systems truncate the log at the first corrupted entry. That is unsafe: the server forgets
entries that it has acknowledged, and its vote can then elect a leader that lacks committed entries.
CTRL fetches each corrupted entry from the other servers. Here the leader resends the lost entries.

Safety rests on overlapping majorities. A committed entry was acknowledged by a majority, and a new
leader needs votes from a majority. At least one server is in both majorities, and that server votes
only for a log that is at least as up-to-date as its own (Raft paper, §5.4.1). For that comparison a
server needs only the term and index of its last entry, not the entries themselves. The server
therefore saves those two numbers in `lost` before truncating its log, and compares each candidate's
log against them.

The server's own log now fails that comparison, so the server doesn't campaign. As a result, it
doesn't matter if the truncation reverts the server to an older configuration. Recovery is complete
when the log passes the comparison again, because a leader has then resent everything the server may
have acknowledged.

Two special cases:

- If the last entry is corrupted, its term is unknown, and the server assumes the current term. The
  server may then have to wait for the next term to finish recovering.
- If the snapshot is corrupted, the whole log is discarded too, and the leader sends its snapshot.

The assumptions are those of CTRL. Checksums detect corruption. The term and the vote (and here
`start` and `lost`) are small enough to be stored twice. Corruption never affects a majority of the
servers at the same time. (If it does, the cluster stays safe but elects no leader.) A write that is
torn by a crash doesn't count as corruption: it was never acknowledged, and the disk drops it.
"""

from typing import Any

from clusterlab.core.faults import Damaged
from clusterlab.core.node import NodeId, durable
from clusterlab.protocols.raft.messages import Entry, RequestVote
from clusterlab.protocols.raft.snapshots import Snapshot, Snapshots

NOTHING_LOST = (0, 0)
"""The value of `Recovery.lost` when no entries are missing."""


class Recovery(Snapshots):
    """A server that detects corruption on its disk and remembers how much it has lost."""

    start: int = durable(0)  # a copy of the snapshot's last included index
    # The term and index of the last entry before the loss.
    lost: tuple[int, int] = durable(NOTHING_LOST)

    def on_start(self) -> None:
        """Check the disk for corruption before using its contents."""
        self.discard_corrupt_data()
        super().on_start()

    def discard_corrupt_data(self) -> None:
        """Truncate the log at the first corruption, and record where the log used to end."""
        snapshot: Any = self.snapshot
        log: tuple[Any, ...] = self.log
        end = self.start + len(log)
        # Terms never decrease along a log, and no entry's term exceeds `current_term`.
        last_term = log[-1].term if log and log[-1] != Damaged() else self.current_term
        if snapshot == Damaged():
            self.snapshot, self.start, self.log = Snapshot(0, 0, ()), 0, ()
        elif Damaged() in log:
            self.log = log[: log.index(Damaged())]
        else:
            return
        self.note("damaged", end)
        self.record_lost_entries(last_term, end)

    def record_lost_entries(self, last_term: int, end: int) -> None:
        """Record that the log ended at index `end`, in a term no later than `last_term`."""
        self.lost = max(self.lost, (last_term, end))

    def is_up_to_date(self, m: RequestVote) -> bool:
        """Whether the candidate's log is at least as up-to-date as this server's.

        If this server has lost entries, the comparison uses its log from before the loss.
        """
        return super().is_up_to_date(m) and (m.last_log_term, m.last_log_index) >= self.lost

    def become_candidate(self, request: type[RequestVote] = RequestVote) -> None:
        """Start an election, unless this server is still missing entries."""
        if self.lost == NOTHING_LOST:
            super().become_candidate(request)
        else:
            self.leader_id = None
            self.reset_election_timer()

    def acknowledge(self, leader: NodeId, last_new: int) -> None:
        """Acknowledge entries, and finish the recovery if they make up for the loss."""
        if self.lost != NOTHING_LOST:
            last_index = self.synced_index
            if (self.term_at(last_index), last_index) >= self.lost:
                self.lost = NOTHING_LOST
                self.note("whole again", last_index)
        super().acknowledge(leader, last_new)

    def replace(self, snapshot: Snapshot, rest: tuple[Entry, ...]) -> None:
        """Replace the snapshot and the log.

        The log's starting index is also saved separately, in case the snapshot gets corrupted.
        """
        super().replace(snapshot, rest)
        self.start = snapshot.last_index

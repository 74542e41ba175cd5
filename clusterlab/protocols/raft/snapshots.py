"""Log compaction: a snapshot of the state machine replaces the entries that it covers.

Sources: Ongaro and Ousterhout 2014 (extended version), §7 and Figure 13, and chapter 5 of Ongaro's
dissertation (2014). Quotations are from the paper.

Differences from Figure 13:

- A snapshot is a sequence of pieces instead of a sequence of bytes, so `offset` counts pieces. A
  piece is, for example, one key and its value. The same entries produce the same snapshot on every
  server, so a follower can combine chunks from different leaders.
- `SnapshotReply` says how many pieces have arrived, because messages may be lost, delayed or
  duplicated. The last chunk is acknowledged with an `AppendReply` for the last included index.
- The leader discards all entries that a snapshot covers, so even a follower that is only slightly
  behind may need the snapshot.
"""

from typing import Any, NamedTuple, Self

from clusterlab.core.message import pack, unpack
from clusterlab.core.node import Message, NodeId, durable, volatile
from clusterlab.core.values import sort_key
from clusterlab.protocols.raft import flow_control
from clusterlab.protocols.raft.messages import LEADER, AppendEntries, Entry
from clusterlab.protocols.raft.server import Raft


class Piece(NamedTuple):
    """Part of a snapshot.

    If `key` is empty, the piece is a whole field. Otherwise, it is one item of a dict field.
    """

    field: str
    key: tuple[Any, ...]
    value: Any


class Snapshot(NamedTuple):
    """The state that results from applying all entries up to `last_index`."""

    last_index: int
    last_term: int
    data: tuple[Piece, ...]

    def state(self) -> dict[str, Any]:
        """Reassemble the fields from their pieces.

        >>> Snapshot(1, 1, pieces({"machine": {"x": 1}, "sessions": {}})).state()
        {'machine': {'x': 1}, 'sessions': {}}
        """
        fields: dict[str, Any] = {}
        for name, key, value in self.data:
            if key:
                fields[name][key[0]] = unpack(value)
            else:
                fields[name] = unpack(value)
        return fields


class Transfer(NamedTuple):
    """A snapshot that is being sent to a follower. The follower has the first `offset` pieces."""

    snapshot: Snapshot
    offset: int


class InstallSnapshot(Message, says="Snapshot up to entry {last_included_index} (term {term})"):
    """Sent by the leader with one chunk of a snapshot. `done` marks the last chunk."""

    term: int
    last_included_index: int
    last_included_term: int
    offset: int
    data: tuple[Piece, ...]
    done: bool


class SnapshotReply(Message, says="Send the next piece (term {term})"):
    """The reply to InstallSnapshot. `offset` is the number of pieces received so far."""

    term: int
    last_included_index: int
    offset: int


class Snapshots(Raft):
    """A server that compacts its log, and sends its snapshot to followers that lag behind.

    Args:
        snapshot_entries: The number of applied entries in the log that triggers a snapshot.
        chunk_pieces: The maximum number of pieces in one InstallSnapshot message.
    """

    snapshot_entries: int = 1000
    chunk_pieces: int = 256

    snapshot: Snapshot = durable(Snapshot(0, 0, ()))

    arriving: Snapshot | None = volatile(None)  # the part of a snapshot received so far
    transfers: dict[NodeId, Transfer] = volatile({})  # on the leader, by follower

    # --- Taking and restoring snapshots -----------------------------------------------------------

    @property
    def offset(self) -> int:
        """The snapshot's last included index. The log starts with the next entry."""
        return self.snapshot.last_index

    def term_at(self, index: int) -> int:
        """The term of the entry at `index`, which may be the snapshot's last included entry."""
        # §7: "Raft also includes a small amount of metadata in the snapshot: the last included
        # index [...] and the last included term [...]. These are preserved to support the
        # AppendEntries consistency check for the first log entry following the snapshot".
        return self.snapshot.last_term if index == self.offset else super().term_at(index)

    def commit(self, index: int) -> None:
        """Commit entries, then take a snapshot if the log has grown long enough."""
        super().commit(index)
        # §7: "One simple strategy is to take a snapshot when the log reaches a fixed size in bytes"
        if self.last_applied - self.offset >= self.snapshot_entries:
            self.take_snapshot()

    def take_snapshot(self) -> None:
        """Save the applied state as a snapshot, and discard the entries that it covers."""
        # §7: "Once a server completes writing a snapshot, it may delete all log entries up through
        # the last included index, as well as any prior snapshot."
        index = self.last_applied
        snapshot = Snapshot(index, self.term_at(index), pieces(self.applied_state()))
        self.replace(snapshot, self.entries_after(index))
        self.note("snapshot", index)

    def replace(self, snapshot: Snapshot, rest: tuple[Entry, ...]) -> None:
        """Atomically replace the snapshot and the log. The new log consists of `rest`."""
        self.rewrite(rest)
        self.snapshot = snapshot

    def on_start(self) -> None:
        """Start from the snapshot, because the entries that it covers can't be replayed."""
        super().on_start()
        self.restore()

    def restore(self) -> None:
        """Reset the state machine to the contents of the snapshot."""
        self.restore_state(self.snapshot.state())
        # A snapshot covers only entries that were committed and applied.
        self.commit_index = self.last_applied = self.snapshot.last_index

    # --- Sending a snapshot -----------------------------------------------------------------------

    def send_append(self, peer: NodeId, entries_max: int) -> None:
        """Send entries, or the snapshot if the follower's next entry has been discarded."""
        # §7: "Although servers normally take snapshots independently, the leader must occasionally
        # send snapshots to followers that lag behind. This happens when the leader has already
        # discarded the next log entry that it needs to send to a follower."
        if self.next_index[peer] > self.offset:
            super().send_append(peer, entries_max)
        elif entries_max == 0:
            # This heartbeat's consistency check succeeds once the snapshot is installed.
            last_term, last_index = self.snapshot.last_term, self.offset
            self.send(
                peer, AppendEntries(self.current_term, last_index, last_term, (), self.commit_index)
            )
        else:
            # A retry starts at the first chunk, and the reply says where to continue. Keep sending
            # the same snapshot even if a newer snapshot exists. Otherwise, the transfer might never
            # finish.
            transfer = self.transfers.get(peer)
            snapshot = self.snapshot if transfer is None else transfer.snapshot
            self.send_pieces(peer, Transfer(snapshot, 0))

    def send_pieces(self, peer: NodeId, transfer: Transfer) -> None:
        """Send the next chunk of a snapshot."""
        self.transfers[peer] = transfer
        flow_control.pause(self, peer)
        (index, term, data), offset = transfer
        chunk = data[offset : offset + self.chunk_pieces]
        done = offset + len(chunk) == len(data)
        self.send(peer, InstallSnapshot(self.current_term, index, term, offset, chunk, done))

    def on_snapshot_reply(self, src: NodeId, m: SnapshotReply) -> None:
        """Send the chunk that the follower needs next. Ignore late and duplicate replies."""
        transfer = self.transfers.get(src)
        if self.role != LEADER or not self.is_current(m.term) or transfer is None:
            return
        if m.last_included_index == transfer.snapshot.last_index and m.offset > transfer.offset:
            self.send_pieces(src, transfer._replace(offset=m.offset))

    def record_match(self, peer: NodeId, index: int) -> None:
        """Record a follower's progress, and end its transfer once it has the whole snapshot."""
        transfer = self.transfers.get(peer)
        if transfer is not None and index >= transfer.snapshot.last_index:
            del self.transfers[peer]
        super().record_match(peer, index)

    def clear_leader_state(self) -> None:
        """Clear the leader's state, and abandon the snapshot transfers in progress.

        The next leader will send its own snapshot.
        """
        super().clear_leader_state()
        self.transfers = {}

    # --- Receiving a snapshot ---------------------------------------------------------------------

    def on_install_snapshot(self, src: NodeId, m: InstallSnapshot) -> None:
        """Store a chunk, and install the snapshot once all of its chunks have arrived."""
        # Fig. 13: "Reply immediately if term < currentTerm"
        if m.term < self.current_term:
            self.send(src, SnapshotReply(self.current_term, m.last_included_index, 0))
            return
        assert self.role != LEADER, f"{self.id} and {src} are both leaders in term {m.term}"
        self.follow(src)
        if not self.needs_snapshot(m):
            self.arriving = None
            self.acknowledge(src, m.last_included_index)
            return
        arriving = self.arriving
        last_included = (m.last_included_index, m.last_included_term)
        # Fig. 13: "Create new snapshot file if first chunk (offset is 0)"
        if arriving is None or (arriving.last_index, arriving.last_term) != last_included:
            arriving = Snapshot(*last_included, ())
        # Fig. 13: "Write data into snapshot file at given offset"
        if self.is_next_chunk(m, arriving):
            arriving = arriving._replace(data=arriving.data + m.data)
            if m.done:
                self.arriving = None
                self.install(arriving)
                self.acknowledge(src, arriving.last_index)
                return
        self.arriving = arriving
        # Fig. 13: "Reply and wait for more data chunks if done is false"
        self.send(src, SnapshotReply(self.current_term, arriving.last_index, len(arriving.data)))

    def is_next_chunk(self, m: InstallSnapshot, arriving: Snapshot) -> bool:
        """Whether this chunk comes next. Chunks may arrive twice or out of order."""
        return m.offset == len(arriving.data)

    def needs_snapshot(self, m: InstallSnapshot) -> bool:
        """Whether the snapshot covers entries that this server hasn't committed yet."""
        return m.last_included_index > self.commit_index

    def install(self, snapshot: Snapshot) -> None:
        """Install a complete snapshot from the leader."""
        self.replace(snapshot, self.entries_to_keep(snapshot))
        # Fig. 13: "Reset state machine using snapshot contents"
        self.restore()
        self.note("snapshot installed", snapshot.last_index)

    def entries_to_keep(self, snapshot: Snapshot) -> tuple[Entry, ...]:
        """The entries that remain in the log after `snapshot` is installed."""
        # Fig. 13: "If existing log entry has same index and term as snapshot's last included entry,
        # retain log entries following it and reply". Otherwise, "Discard the entire log".
        if self.has_entry(snapshot.last_index, snapshot.last_term):
            return self.entries_after(snapshot.last_index)
        return ()

    def has_entry(self, index: int, term: int) -> bool:
        """Run the consistency check.

        Entries in the snapshot are committed, so they always match.
        """
        return index <= self.offset or super().has_entry(index, term)

    def merge_entries(self, prev: int, entries: tuple[Entry, ...]) -> None:
        """Merge the leader's entries, skipping those that the snapshot covers."""
        covered = max(0, self.offset - prev)
        super().merge_entries(prev + covered, entries[covered:])

    # --- Display ----------------------------------------------------------------------------------

    def describe_change(self, name: str, before: Self) -> str:
        if name == "snapshot" and self.offset > before.offset:
            return f"saves entries {before.offset + 1} to {self.offset} in a snapshot"
        if name == "commit_index" and before.commit_index < self.offset:
            return f"marks the entries through {self.commit_index} as committed"
        return super().describe_change(name, before)


def pieces(fields: dict[str, Any]) -> tuple[Piece, ...]:
    """Split fields into pieces. Keys are sorted, so equal states produce equal snapshots."""
    result: list[Piece] = []
    for name, value in sorted(fields.items()):
        if type(value) is not dict:
            result.append(Piece(name, (), pack(value)))
            continue
        result.append(Piece(name, (), pack({})))
        result += [Piece(name, (key,), pack(value[key])) for key in sorted(value, key=sort_key)]
    return tuple(result)

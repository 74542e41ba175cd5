"""Database servers whose log is replicated asynchronously, synchronously or with Raft.

Each server contains one of the kit's replication protocols as a component, and uses it only as a
log. A thin subclass of the protocol reports what is committed and who leads. The data, the client's
requests and the queue stay in the `DatabaseServer`.

| Server | Protocol | A failover | A read from the primary |
|---|---|---|---|
| `AsyncReplica` | `replication.Asynchronous` | loses recent writes | is stale if it was deposed |
| `SyncReplica` | `replication.Synchronous` | loses nothing | is stale if it was deposed |
| `RaftReplica` | Raft with Pre-Vote and CheckQuorum | loses nothing | is confirmed by ReadIndex |

`sharding.SlotServer` isn't used, because it stands for a whole replica group and exists to move
slots. Here the shards are fixed, and callers route by the same `slot_of`.
"""

from typing import Any

from clusterlab.core.node import WORLD, Message, NodeId, Timer, component, volatile
from clusterlab.core.spec import Get
from clusterlab.protocols.client import Request
from clusterlab.protocols.failover.manager import FailoverManager
from clusterlab.protocols.load_balancing.messages import Work
from clusterlab.protocols.log_shipping import Replicate
from clusterlab.protocols.raft import batching
from clusterlab.protocols.raft.check_quorum import CheckQuorum
from clusterlab.protocols.raft.messages import LEADER, Command
from clusterlab.protocols.raft.prevote import PreVote
from clusterlab.protocols.raft.reads import ReadIndex
from clusterlab.protocols.records import PRIMARY, Record
from clusterlab.protocols.replication.modes import Asynchronous, Synchronous
from clusterlab.protocols.replication.store import CopyOut, Store
from clusterlab.protocols.services.database import DatabaseServer, LoggedWrite
from clusterlab.protocols.services.messages import Query, Redirect, Uncertain


class WritesCommitted(Message):
    """Log to server: apply these writes. If `from_scratch`, they replace all earlier ones."""

    writes: tuple[LoggedWrite, ...]
    from_scratch: bool = False


class LeaderChanged(Message):
    """Log to server: who leads now. A leader names itself only once it has applied its log."""

    epoch: int
    leader: NodeId | None


class ReadsConfirmed(Message):
    """Log to server: the reads with numbers up to `number` may be served."""

    number: int


class Replica(DatabaseServer):
    """The base class for replicated database servers.

    Args:
        members: The replicas of this shard. The first one starts as the primary.
        reads_anywhere: Whether this server answers a `Get` even if it isn't the primary.
    """

    members: tuple[NodeId, ...]
    reads_anywhere: bool = False

    epoch: int = volatile(0)
    leader: NodeId | None = volatile(None)

    def on_work(self, src: NodeId, m: Work) -> None:
        """Queue a request, or redirect it at once if this server can't serve it."""
        if self.can_serve(m):
            super().on_work(src, m)
        else:
            self.send(src, Redirect(m, "this is not the primary", self.leader))

    def finish(self, src: NodeId, m: Work) -> None:
        """Serve a request, unless this server has been deposed while the request was queued."""
        if self.can_serve(m):
            super().finish(src, m)
        else:
            self.send(src, Redirect(m, "this is not the primary", self.leader))

    def can_serve(self, m: Work) -> bool:
        """Whether this server is the primary, or may answer this request as a replica."""
        return self.leader == self.id or self.is_replica_read(m)

    def is_replica_read(self, m: Work) -> bool:
        """Whether a request is a read that accepts stale data, and this server has some."""
        is_read = isinstance(m, Query) and isinstance(m.operation, Get)
        return self.reads_anywhere and is_read and (self.leader is not None or bool(self.changes))

    def on_writes_committed(self, src: str, m: WritesCommitted) -> None:
        """Apply the writes that the log has committed."""
        if m.from_scratch:
            self.forget_data()
        self.apply(m.writes)

    def on_leader_changed(self, src: str, m: LeaderChanged) -> None:
        """Record the leader. Writes that were waiting may yet be committed by another server."""
        self.epoch, self.leader = m.epoch, m.leader
        if m.leader != self.id:
            for waiting in self.committing.values():
                for sender, request in waiting:
                    self.send(sender, Uncertain(request, "the primary changed"))
            self.committing = {}

    def status(self) -> dict[str, Any]:
        return {"role": "primary" if self.leader == self.id else "replica", "epoch": self.epoch}


# --- Primary and standbys -------------------------------------------------------------------------


class ShippedLog(Store):
    """A `Store` that only replicates a log, and tells its container what to apply."""

    ready_at: int | None = volatile(None)
    """How many records a new primary must commit before it serves requests."""

    def on_start(self) -> None:
        """Apply the log on disk, so that a standby can serve reads right after a restart."""
        self.commit(len(self.log))

    def reset_state(self) -> None:
        """Keep the applied writes. A new primary goes on to commit its whole log."""

    def become_primary(self) -> None:
        """Become primary, and serve requests once the no-op is committed."""
        self.ready_at = len(self.log) + 1
        super().become_primary()

    def propose(self, write: LoggedWrite) -> None:
        """Append a write to the primary's log, and replicate it after `lag_ms`."""
        self.log += (Record(self.epoch, self.id, len(self.log), write),)
        if self.lag_ms:
            self.set_timer(CopyOut(len(self.log)), self.lag_ms)
            self.commit_safe_records()
        else:
            self.replicate_up_to(len(self.log))

    def commit(self, length: int) -> None:
        """Hand the newly committed writes to the container."""
        if length > self.committed:
            operations = (record.operation for record in self.log[self.committed : length])
            writes = tuple(write for write in operations if isinstance(write, LoggedWrite))
            self.committed = length
            self.send(WORLD, WritesCommitted(writes))
        if self.role == PRIMARY and self.ready_at is not None and length >= self.ready_at:
            self.ready_at = None
            self.send(WORLD, LeaderChanged(self.epoch, self.id))

    def enter_epoch(self, epoch: int, leader: NodeId | None) -> None:
        """Tell the container about the new epoch."""
        super().enter_epoch(epoch, leader)
        self.send(WORLD, LeaderChanged(epoch, None if leader == self.id else leader))

    def on_replicate(self, src: NodeId, m: Replicate) -> None:
        """Apply records as they arrive. Start over if the primary has replaced any applied ones."""
        applied = self.log[self.committed - 1 : self.committed]
        super().on_replicate(src, m)
        if self.role != PRIMARY:
            if self.log[self.committed - 1 : self.committed] != applied and self.committed:
                self.committed = 0
                self.send(WORLD, WritesCommitted((), from_scratch=True))
            self.commit(len(self.log))


class AsyncLog(ShippedLog, Asynchronous):
    """A log that commits a record as soon as the primary has it."""


class SyncLog(ShippedLog, Synchronous):
    """A log that commits a record once every in-sync standby has it."""


class AsyncReplica(Replica):
    """A server in a shard with asynchronous replication.

    Args:
        manager: The shard's `ShardManager`.
        lag_ms: How long the primary holds a write before sending it to the standbys.
        resend_ms: How often the primary resends unconfirmed writes.
    """

    manager: NodeId
    lag_ms: int = 0
    resend_ms: int = 100

    store: ShippedLog = component(AsyncLog)

    def can_serve(self, m: Work) -> bool:
        """Stop acting as the primary during a switchover, so that the successor can catch up."""
        if self.store.transfer_to is not None:
            return self.is_replica_read(m)
        return super().can_serve(m)

    def log_write(self, entry: LoggedWrite) -> None:
        """Append a write to the replicated log."""
        self.store.propose(entry)


class SyncReplica(AsyncReplica):
    """A server in a shard with synchronous replication. The arguments are the same."""

    store: ShippedLog = component(SyncLog)


class StopWaiting(Timer):
    """Fires when the manager has waited long enough for the servers to report their logs."""


class ShardManager(FailoverManager):
    """A failover manager that also survives the loss of several servers at once, as in a region.

    It waits one more failure timeout for the missing servers, and then promotes the best of those
    that replied. With synchronous replication, each of them has every acknowledged write.
    """

    has_waited: bool = volatile(False)

    def on_start(self) -> None:
        """Continue a failover that a restart has interrupted."""
        super().on_start()
        if self.leader is None:
            self.set_timer(StopWaiting(), self.failure_timeout_ms)

    def close_epoch(self) -> None:
        """Start a failover, and limit how long it waits."""
        self.has_waited = False
        self.set_timer(StopWaiting(), self.failure_timeout_ms)
        super().close_epoch()

    def on_stop_waiting(self, t: StopWaiting) -> None:
        """Settle for the servers that have replied, or for the next one that does."""
        self.has_waited = True
        if self.leader is None and self.ends:
            self.appoint(self.pick())

    def has_enough_replies(self) -> bool:
        """Whether the manager can promote a server now."""
        return self.has_waited or super().has_enough_replies()


# --- Raft -----------------------------------------------------------------------------------------


class RaftLog(ReadIndex, PreVote, CheckQuorum):
    """A Raft server that only replicates a log, and tells its container what to apply."""

    reported: tuple[int, NodeId | None] = volatile((0, None))

    def on_start(self) -> None:
        """In a new group, let the first member campaign at once, to start the shard quickly."""
        super().on_start()
        if self.current_term == 0 and self.id == self.members[0]:
            self.campaign()

    def on_message(self, src: NodeId, m: Message) -> None:
        """Handle a message, which may change the leader."""
        super().on_message(src, m)
        self.report_leader()

    def on_timer(self, t: Timer) -> None:
        """Handle a timer, which may change the leader."""
        super().on_timer(t)
        self.report_leader()

    def report_leader(self) -> None:
        """Tell the container if the leader has changed."""
        is_catching_up = self.role == LEADER and not self.may_read()
        current = (self.current_term, None if is_catching_up else self.leader_id)
        if current != self.reported:
            self.reported = current
            self.send(WORLD, LeaderChanged(*current))

    def propose(self, write: LoggedWrite) -> None:
        """Add a write to the leader's next batch."""
        self.received += (Command(self.id, 0, write),)
        batching.after_request(self)

    def apply(self, command: Command) -> None:
        """Hand a committed write to the container, which detects duplicates itself."""
        assert isinstance(command.operation, LoggedWrite)
        self.send(WORLD, WritesCommitted((command.operation,)))

    def confirm_reads(self, number: int) -> None:
        """Ask for a round of heartbeats that starts after the read with this number arrived."""
        self.queue_read(self.id, Request(number, ReadsConfirmed(number)))

    def serve_reads(self, reads: dict[NodeId, Request]) -> None:
        """Tell the container which reads the round has confirmed."""
        self.send(WORLD, reads[self.id].operation)


class RaftReplica(Replica):
    """A server in a shard that is replicated with Raft.

    Args:
        election_timeout_ms: The range of Raft's election timeout.
        heartbeat_ms: The interval between the leader's heartbeats.
    """

    election_timeout_ms: tuple[int, int] = (300, 600)
    heartbeat_ms: int = 100

    raft: RaftLog = component(RaftLog)
    reads_begun: int = volatile(0)
    unconfirmed_reads: list[tuple[int, NodeId, Query]] = volatile([])

    def log_write(self, entry: LoggedWrite) -> None:
        """Append a write to Raft's log."""
        self.raft.propose(entry)

    def read(self, src: NodeId, m: Query) -> None:
        """Hold a read until a majority has confirmed that this server still leads."""
        if self.is_replica_read(m):
            super().read(src, m)
            return
        self.reads_begun += 1
        self.unconfirmed_reads.append((self.reads_begun, src, m))
        self.raft.confirm_reads(self.reads_begun)

    def on_reads_confirmed(self, src: str, m: ReadsConfirmed) -> None:
        """Serve the reads that arrived before the round of heartbeats began."""
        while self.unconfirmed_reads and self.unconfirmed_reads[0][0] <= m.number:
            _, sender, request = self.unconfirmed_reads.pop(0)
            super().read(sender, request)

    def on_leader_changed(self, src: str, m: LeaderChanged) -> None:
        """Redirect the reads that can no longer be confirmed."""
        super().on_leader_changed(src, m)
        for _, sender, request in self.unconfirmed_reads:
            self.send(sender, Redirect(request, "this is not the primary", m.leader))
        self.unconfirmed_reads = []

    def status(self) -> dict[str, Any]:
        return {"role": "leader" if self.leader == self.id else "follower", "epoch": self.epoch}

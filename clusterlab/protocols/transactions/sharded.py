"""Two-phase commit over Raft groups, with commit wait and lock-free reads, as in Spanner.

Source: Corbett et al., "Spanner: Google's Globally-Distributed Database" (2012), sections 4.1 and
4.2.

Each shard is a Raft group, and so is the coordinator. Every vote and every decision is a log entry,
so a new leader can finish whatever its predecessor started. With one replica per group, this is
ordinary two-phase commit, which blocks while the coordinator is down.

A read-only transaction takes no locks. It picks a timestamp from the clock, and reads the versions
that were committed up to that time. Commit wait makes this safe: a commit becomes visible only once
its timestamp is in the past on every clock, so a read that starts afterward can't miss it.

Differences from the paper: the coordinator is a separate group; all locks are exclusive, and a
shard votes no instead of waiting for a lock; a read advances the shard's safe time through the log;
and old versions and votes are never discarded.
"""

from dataclasses import dataclass
from typing import Any, TypeAlias
from zlib import crc32

from clusterlab.core.display import draw
from clusterlab.core.errors import BadValue
from clusterlab.core.node import Message, Node, NodeId, Timer, volatile
from clusterlab.core.spec import Txn
from clusterlab.protocols.client import NotLeader, Refused, Reply, Request
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.raft.messages import LEADER, Command, Entry
from clusterlab.protocols.transactions.statements import Rows, appended, validate_transaction

TxnId: TypeAlias = tuple[NodeId, int]
"""The client and the serial number of its request."""
Ops: TypeAlias = tuple[tuple[str, str, Any], ...]


class Start(Message):
    """An entry in the coordinator's log: a transaction that has yet to be decided."""

    txn: TxnId
    ops: Ops


class Prepare(Message):
    """Phase 1, coordinator to shard: asks the shard to lock its keys and vote."""

    txn: TxnId
    ops: Ops


class ReadAt(Message):
    """Coordinator to shard: asks for a lock-free read at a timestamp."""

    txn: TxnId
    ops: Ops
    timestamp: int


class Vote(Message):
    """Shard to coordinator: the results of the shard's operations, or None for a no vote.

    `timestamp` is the lowest commit timestamp that the shard accepts, or the timestamp of a read.
    """

    txn: TxnId
    results: Ops | None
    timestamp: int


class Decision(Message):
    """Phase 2, coordinator to shard: the transaction's results, or None if it is aborted."""

    txn: TxnId
    results: Ops | None
    timestamp: int


class Done(Message):
    """Shard to coordinator: the decision is applied. In the coordinator's log: on all shards."""

    txn: TxnId


class Resend(Timer):
    """Fires when the coordinator should take the next step of a transaction, or repeat one."""

    txn: TxnId


@dataclass
class Prepared:
    """A transaction that holds locks on a shard."""

    keys: frozenset[str]
    writes: Rows
    timestamp: int


class _Group(Raft):
    """A Raft server whose commands are idempotent, so they need no client sessions."""

    def propose(self, src: NodeId, m: Message) -> None:
        """On the leader, append a command unless it is already waiting to be committed."""
        if self.role == LEADER:
            pending = (entry.command for entry in self.entries_after(self.commit_index))
            if not any(command and command.operation == m for command in pending):
                self.append((Entry(self.current_term, Command(src, 0, m)),))


class Shard(_Group):
    """A replica of one shard. All of its fields are rebuilt from the Raft log after a restart."""

    versions: dict[str, tuple[tuple[int, Any], ...]] = volatile({})  # key -> (timestamp, value)
    prepared: dict[TxnId, Prepared] = volatile({})
    ballots: dict[TxnId, Vote] = volatile({})  # this shard's vote on each transaction
    latest: int = volatile(0)  # the highest timestamp so far; later prepares get higher ones

    refuses_client_requests = True  # requests go to the coordinator

    def on_prepare(self, src: NodeId, m: Prepare) -> None:
        """Replicate the request. The vote is sent when the entry is applied."""
        self.propose(src, m)

    def on_decision(self, src: NodeId, m: Decision) -> None:
        """Replicate the decision."""
        self.propose(src, m)

    def on_read_at(self, src: NodeId, m: ReadAt) -> None:
        """Replicate the read's timestamp, so that no later commit can get a lower one."""
        self.propose(src, m)

    def apply(self, command: Command) -> None:
        """Apply a committed entry. Only the leader replies."""
        reply: Message | None = None
        match command.operation:
            case Prepare() as m:
                reply = self.ballots[m.txn] = self.ballots.get(m.txn) or self.prepare(m)
            case Decision() as m:
                self.finish(m)
                reply = Done(m.txn)
            case ReadAt() as m:
                reply = self.read(m)
        if reply is not None and self.role == LEADER:
            self.send(command.client, reply)

    def prepare(self, m: Prepare) -> Vote:
        """Lock the keys and run the operations, or vote no if a key is already locked."""
        keys = frozenset(key for _, key, _ in m.ops)
        if self.is_locked(keys):
            return Vote(m.txn, None, 0)
        self.latest += 1
        results, writes = self.run(m.ops, self.latest)
        self.prepared[m.txn] = Prepared(keys, writes, self.latest)
        return Vote(m.txn, results, self.latest)

    def is_locked(self, keys: frozenset[str]) -> bool:
        """Whether a prepared transaction holds a lock on any of these keys."""
        return any(keys & other.keys for other in self.prepared.values())

    def finish(self, m: Decision) -> None:
        """Release the locks, and install the writes if the transaction has committed."""
        # An abort can overtake its Prepare, which must then not take any locks.
        self.ballots.setdefault(m.txn, Vote(m.txn, None, 0))
        prepared = self.prepared.pop(m.txn, None)
        if prepared and m.results is not None:
            self.latest = max(self.latest, m.timestamp)
            for key, value in prepared.writes.items():
                self.versions[key] = (*self.versions.get(key, ()), (m.timestamp, value))

    def read(self, m: ReadAt) -> Vote | None:
        """Read at a timestamp. Return None if a prepared write might still commit before it."""
        self.latest = max(self.latest, m.timestamp)
        for other in self.prepared.values():
            if other.timestamp <= m.timestamp and any(key in other.writes for _, key, _ in m.ops):
                return None
        return Vote(m.txn, self.run(m.ops, m.timestamp)[0], m.timestamp)

    def run(self, ops: Ops, timestamp: int) -> tuple[Ops, Rows]:
        """Run operations on the versions up to `timestamp`, and return their results and writes."""
        results = []
        writes: Rows = {}
        for kind, key, value in ops:
            visible = [stored for at, stored in self.versions.get(key, ()) if at <= timestamp]
            current = writes.get(key, visible[-1] if visible else None)
            if kind != "r":
                writes[key] = appended(current, value) if kind == "append" else value
            results.append((kind, key, current if kind == "r" else value))
        return tuple(results), writes

    def status(self) -> dict[str, Any]:
        role = "in doubt" if self.prepared else "shard" if self.role == LEADER else self.role
        return {"role": role, "epoch": 0, "label": f"{len(self.prepared)} prepared"}

    def drawing(self) -> list[draw.Figure]:
        keys = sorted(key for txn in self.prepared.values() for key in txn.keys)
        return [draw.Items("locks", [draw.Item(key, "pending", note="locked") for key in keys])]


class ShardCoordinator(_Group):
    """A replica of the coordinator, which runs each client's `Txn` across the shards.

    Args:
        shards: The replicas of each shard.
        uncertainty_ms: The maximum error of any clock, in either direction.
        resend_ms: How long to wait for a shard's reply before retrying.
    """

    shards: tuple[tuple[NodeId, ...], ...]
    uncertainty_ms: int = 7
    resend_ms: int = 100

    # Rebuilt from the log
    unfinished: dict[TxnId, Ops] = volatile({})
    decisions: dict[TxnId, Decision] = volatile({})
    # Local to this replica
    reading: dict[TxnId, ReadAt] = volatile({})
    answers: dict[TxnId, dict[int, Vote]] = volatile({})  # transaction -> shard -> vote
    acknowledged: dict[TxnId, frozenset[int]] = volatile({})

    @classmethod
    def group(  # type: ignore[override]
        cls,
        size: int = 3,
        *,
        shards: int = 2,
        replicas: int | None = None,
        shard: type[Shard] = Shard,
        **options: Any,
    ) -> list[Node]:
        """Create the coordinators n1, n2, ... and the shards sa1, sa2, ..., sb1, sb2, ...

        Args:
            size: The number of replicas of the coordinator. Clients must send requests to these.
            shards: The number of shards, from 1 to 8.
            replicas: The number of replicas of each shard. The default is `size`.
            shard: The class of the shards' replicas. To change their settings, pass a subclass.
            options: Settings for the coordinators.
        """
        replicas = size if replicas is None else replicas
        if not 1 <= shards <= 8 or min(size, replicas) < 1:
            raise BadValue("Use 1 to 8 shards, and at least 1 replica in each group.")
        groups = tuple(tuple(f"s{s}{n + 1}" for n in range(replicas)) for s in "abcdefgh"[:shards])
        return [
            *super().group(size, shards=groups, **options),
            *(shard(name, members=members) for members in groups for name in members),
        ]

    def shard_of(self, key: str) -> int:
        """Return the index of the shard that stores a key."""
        return crc32(key.encode()) % len(self.shards)

    def on_request(self, src: NodeId, m: Request) -> None:
        """Start a transaction. Any replica can run one that only reads."""
        if problem := validate_transaction(m.operation):
            self.send(src, Refused(m.serial, problem))
            return
        assert isinstance(m.operation, Txn)
        txn, ops = (src, m.serial), tuple((f, key, value) for f, key, value in m.operation.ops)
        if all(kind == "r" for kind, _, _ in ops):
            self.reading.setdefault(txn, ReadAt(txn, ops, self.now_ms + self.uncertainty_ms))
            self.advance(txn)
        elif self.role != LEADER:
            self.send(src, NotLeader(m.serial, self.leader_id))
        elif txn in self.decisions or txn in self.unfinished:
            self.advance(txn)
        else:
            self.propose(self.id, Start(txn, ops))

    def become_leader(self) -> None:
        """Take over the transactions that the previous leader left unfinished."""
        super().become_leader()
        for txn in sorted(self.unfinished):
            self.advance(txn)

    def apply(self, command: Command) -> None:
        """Apply a committed entry. If two leaders have decided, the first decision counts."""
        m = command.operation
        assert isinstance(m, Start | Decision | Done)
        if isinstance(m, Done):
            self.unfinished.pop(m.txn, None)
            self.acknowledged.pop(m.txn, None)
        elif m.txn not in self.decisions:
            if isinstance(m, Start):
                self.unfinished[m.txn] = m.ops
            else:
                self.decisions[m.txn] = m
                self.answers.pop(m.txn, None)
            self.advance(m.txn)

    def on_resend(self, t: Resend) -> None:
        """Repeat a step whose messages may have been lost, or end the commit wait."""
        if t.txn in self.unfinished or t.txn in self.reading:
            self.advance(t.txn)

    def advance(self, txn: TxnId) -> None:
        """Send the messages that the transaction needs next."""
        if txn not in self.reading and self.role != LEADER:
            return
        self.set_timer(Resend(txn), self.resend_ms)
        if txn in self.decisions:
            self.announce(self.decisions[txn])
            return
        read = self.reading.get(txn)
        for shard, ops in self.parts(txn).items():
            if shard not in self.answers.get(txn, {}):
                request = ReadAt(txn, ops, read.timestamp) if read else Prepare(txn, ops)
                self.broadcast(request, self.shards[shard])
        self.tally(txn)

    def ops_of(self, txn: TxnId) -> Ops:
        """Return the operations of a transaction that is in progress."""
        return self.reading[txn].ops if txn in self.reading else self.unfinished.get(txn, ())

    def parts(self, txn: TxnId) -> dict[int, Ops]:
        """Split a transaction's operations by shard."""
        parts: dict[int, Ops] = {}
        for op in self.ops_of(txn):
            shard = self.shard_of(op[1])
            parts[shard] = (*parts.get(shard, ()), op)
        return parts

    def sender_shard(self, src: NodeId) -> int:
        """Return the index of the shard that a replica belongs to."""
        return next(index for index, members in enumerate(self.shards) if src in members)

    def on_vote(self, src: NodeId, m: Vote) -> None:
        """Record a shard's vote, or its part of a read."""
        read = self.reading.get(m.txn)
        is_undecided = m.txn in self.unfinished and m.txn not in self.decisions
        if m.timestamp == read.timestamp if read else is_undecided:
            self.answers.setdefault(m.txn, {})[self.sender_shard(src)] = m
            self.tally(m.txn)

    def tally(self, txn: TxnId) -> None:
        """Abort after one no vote. Once all shards have answered, commit or finish the read."""
        votes = self.answers.get(txn, {})
        if any(vote.results is None for vote in votes.values()):
            self.propose(self.id, Decision(txn, None, 0))
        elif len(votes) == len(self.parts(txn)):
            parts = {shard: iter(vote.results or ()) for shard, vote in votes.items()}
            results = tuple(next(parts[self.shard_of(key)]) for _, key, _ in self.ops_of(txn))
            if self.reading.pop(txn, None):
                self.answers.pop(txn, None)
                self.send(txn[0], Reply(txn[1], results))
            elif not any(self.is_deciding(txn, e) for e in self.entries_after(self.commit_index)):
                lowest = [vote.timestamp for vote in votes.values()]
                timestamp = max(self.now_ms + self.uncertainty_ms, *lowest)
                self.propose(self.id, Decision(txn, results, timestamp))

    @staticmethod
    def is_deciding(txn: TxnId, entry: Entry) -> bool:
        """Whether a log entry holds a decision for the transaction."""
        m = entry.command and entry.command.operation
        return isinstance(m, Decision) and m.txn == txn

    def commit_wait_ms(self, timestamp: int) -> int:
        """Return how much longer it takes until `timestamp` is certainly in the past."""
        return timestamp + self.uncertainty_ms + 1 - self.now_ms

    def announce(self, m: Decision) -> None:
        """After the commit wait, send the decision to the client and the shards."""
        if m.results is not None and (wait_ms := self.commit_wait_ms(m.timestamp)) > 0:
            self.set_timer(Resend(m.txn), min(wait_ms, self.resend_ms))
            return
        client, serial = m.txn
        aborted = Refused(serial, "another transaction holds a lock")
        self.send(client, aborted if m.results is None else Reply(serial, m.results))
        waiting = self.parts(m.txn).keys() - self.acknowledged.get(m.txn, frozenset())
        for shard in sorted(waiting):
            self.broadcast(m, self.shards[shard])
        if not waiting and m.txn in self.unfinished:
            self.propose(self.id, Done(m.txn))

    def on_done(self, src: NodeId, m: Done) -> None:
        """Stop resending a decision once every shard has applied it."""
        if m.txn in self.unfinished:
            done = self.acknowledged.get(m.txn, frozenset()) | {self.sender_shard(src)}
            self.acknowledged[m.txn] = done
            if len(done) == len(self.parts(m.txn)):
                self.propose(self.id, m)

    def drawing(self) -> list[draw.Figure]:
        return [draw.Items("transactions", [f"{c}:{n}" for c, n in sorted(self.unfinished)])]

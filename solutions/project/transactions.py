"""Stage 10: transactions, with two-phase locking and two-phase commit on top of Raft.

The lowest-numbered shard of a transaction is its coordinator. It prepares the shards one at a time,
in ascending order, and a shard locks all of its keys at once or none. Transactions therefore never
wait for each other in a cycle, and never have to abort.

Both the coordinator's record and the locks are part of a shard. They are replicated, they survive
the client, and they move with the shard.
"""

from dataclasses import dataclass, field
from typing import ClassVar, NamedTuple

from shards import Shard, ShardServer, all_servers
from single_server import Reply, Request, execute

from clusterlab import Message
from clusterlab.project import MoveShard, Transaction, shard_of


class TransactionId(NamedTuple):
    """The request that started a transaction, and the shard that coordinates it."""

    client: str
    serial: int
    coordinator: int


class Prepare(Message):
    """Phase 1: lock the keys of these operations, and compute their results."""

    transaction: TransactionId
    shard: int
    operations: tuple


class Prepared(Message):
    """The reply to Prepare."""

    transaction: TransactionId
    shard: int
    results: tuple


class Commit(Message):
    """Phase 2: write the new values and release the locks."""

    transaction: TransactionId
    shard: int


class Committed(Message):
    """The reply to Commit."""

    transaction: TransactionId
    shard: int


class Coordination(NamedTuple):
    """The coordinator's record of one transaction."""

    operations: tuple
    unprepared: tuple[int, ...]
    uncommitted: tuple[int, ...]
    results: tuple = ()  # (shard, the results of its operations)


class Locked(NamedTuple):
    """A participant's record of one prepared transaction."""

    values: tuple  # (key, its value after the transaction) for every locked key
    results: tuple


@dataclass
class TransactionalShard(Shard):
    """A shard that coordinates transactions and takes part in them."""

    coordinating: dict = field(default_factory=dict)  # TransactionId -> Coordination
    prepared: dict = field(default_factory=dict)  # TransactionId -> Locked
    last_committed: dict = field(default_factory=dict)  # client -> serial number

    def is_locked(self, key) -> bool:
        return any(key in dict(locked.values) for locked in self.prepared.values())


class TransactionServer(ShardServer):
    """A shard server that also runs transactions."""

    shard_class: ClassVar[type] = TransactionalShard

    def on_prepare(self, src, m):
        self.propose_for(m.shard, m)

    def on_commit(self, src, m):
        self.propose_for(m.shard, m)

    def on_prepared(self, src, m):
        self.propose_for(m.transaction.coordinator, m)

    def on_committed(self, src, m):
        self.propose_for(m.transaction.coordinator, m)

    def propose_for(self, number, m):
        """Propose a message that was sent to all servers, if this group has its shard."""
        if number in self.shards:
            self.propose(m)

    def on_resend(self, t):
        super().on_resend(t)
        for shard in self.shards.values():
            for transaction, record in shard.coordinating.items():
                self.send_next(transaction, record)

    def apply(self, command):
        match command:
            case Prepare() if command.shard in self.shards:
                self.prepare(self.shards[command.shard], command)
            case Commit() if command.shard in self.shards:
                self.write_and_unlock(self.shards[command.shard], command)
            case Prepared() | Committed() if command.transaction.coordinator in self.shards:
                self.record_reply(self.shards[command.transaction.coordinator], command)
            case _:
                super().apply(command)

    # --- The coordinator ---

    def start_request(self, shard, request: Request):
        operation = request.operation
        if isinstance(operation, Transaction):
            numbers = tuple(sorted({shard_of(part.key) for part in operation.operations}))
            transaction = TransactionId(request.client, request.serial, numbers[0])
            if transaction not in shard.coordinating:
                record = Coordination(operation.operations, numbers, numbers)
                shard.coordinating[transaction] = record
                self.send_next(transaction, record)
        elif isinstance(operation, MoveShard) or not shard.is_locked(operation.key):
            super().start_request(shard, request)
        # Otherwise the key is locked. Even a Get has to wait, and the client will retry.

    def send_next(self, transaction, record):
        everyone = all_servers(self.groups)  # the coordinator doesn't know where shards are
        if record.unprepared:
            number = record.unprepared[0]
            operations = tuple(part for part in record.operations if shard_of(part.key) == number)
            self.announce(Prepare(transaction, number, operations), everyone)
        else:
            for number in record.uncommitted:
                self.announce(Commit(transaction, number), everyone)

    def record_reply(self, shard, m):
        record = shard.coordinating.get(m.transaction)
        if record is None:
            return
        if isinstance(m, Prepared) and m.shard in record.unprepared:
            results = (*record.results, (m.shard, m.results))
            record = record._replace(unprepared=record.unprepared[1:], results=results)
            self.send_next(m.transaction, record)
            if not record.unprepared:
                self.decide(shard, m.transaction, record)
        elif isinstance(m, Committed):
            remaining = tuple(number for number in record.uncommitted if number != m.shard)
            record = record._replace(uncommitted=remaining)
        if record.uncommitted:
            shard.coordinating[m.transaction] = record
        else:
            del shard.coordinating[m.transaction]

    def decide(self, shard, transaction, record):
        """Reply to the client. Phase 2 can follow later, because the keys stay locked till then."""
        by_shard = {number: iter(results) for number, results in record.results}
        results = tuple(next(by_shard[shard_of(part.key)]) for part in record.operations)
        shard.sessions[transaction.client] = Reply(transaction.serial, results)
        self.announce(shard.sessions[transaction.client], [transaction.client])

    # --- A participant ---

    def prepare(self, shard, m):
        transaction = m.transaction
        if transaction not in shard.prepared:
            is_late_duplicate = transaction.serial <= shard.last_committed.get(transaction.client, 0)
            if is_late_duplicate or any(shard.is_locked(part.key) for part in m.operations):
                return
            draft = dict(shard.data)
            results = tuple(execute(draft, part) for part in m.operations)
            values = {part.key: draft.get(part.key) for part in m.operations}
            shard.prepared[transaction] = Locked(tuple(values.items()), results)
        reply = Prepared(transaction, m.shard, shard.prepared[transaction].results)
        self.announce(reply, all_servers(self.groups))

    def write_and_unlock(self, shard, m):
        client, serial, _ = m.transaction
        if m.transaction in shard.prepared:
            values = shard.prepared.pop(m.transaction).values
            shard.data.update((key, value) for key, value in values if value is not None)
            shard.last_committed[client] = max(serial, shard.last_committed.get(client, 0))
        self.announce(Committed(m.transaction, m.shard), all_servers(self.groups))

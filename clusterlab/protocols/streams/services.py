"""The nodes that connect a log to the other parts of a design.

App servers publish their writes, a relay publishes a database's changes instead, and workers turn
each record into writes to a database. The value of each record is the write's operation.
"""

from collections.abc import Callable, Generator, Iterable
from typing import Any

from clusterlab.core.delays import Delay
from clusterlab.core.errors import BadValue
from clusterlab.core.node import Message, NodeId, Timer, durable, volatile
from clusterlab.core.spec import CompareAndSet, Get, Put
from clusterlab.protocols.load_balancing.messages import Done
from clusterlab.protocols.services.app_server import AppServer
from clusterlab.protocols.services.messages import Query, Response, Uncertain
from clusterlab.protocols.services.operations import Increment, ReadChanges
from clusterlab.protocols.services.requester import Requester
from clusterlab.protocols.streams.messages import Publish, Published, Record
from clusterlab.protocols.streams.worker import Worker


class PublishingApp(AppServer):
    """An app server that publishes each write after the database has committed it: a dual write.

    If the log is unavailable, the write still succeeds, and its job is lost.

    Args:
        log: The name of the log, or None if a relay publishes the writes instead.
        consumer_groups: The groups that are expected to process each write.
    """

    log: str | None = None
    consumer_groups: tuple[str, ...] = ()

    def write_done(self, request: Query, value: Any) -> None:
        """Publish a write, unless the database has refused to make the change."""
        is_conditional = isinstance(request.operation, CompareAndSet | Increment)
        if is_conditional and value is None and self.database is not None:
            super().write_done(request, value)
            return
        for group in self.consumer_groups:
            self.note(
                "effect due", Record.of_write(request.operation, request.origin).effect(group)
            )
        if self.log is None:
            super().write_done(request, value)
        else:
            query = self.new_query(request.operation, request.origin)
            self.request(self.log, query, "after_publish", (request, value))

    def after_publish(self, context: tuple[Query, Any], response: Response) -> None:
        """Finish a write. Without a database, it has succeeded only if it is in the log."""
        request, value = context
        if isinstance(response, Done) or self.database is not None:
            super().write_done(request, value)
            return
        if not isinstance(response, Uncertain):
            self.unsure.discard(request)
        self.database_failed(request, response.why)


class ShardDue(Timer):
    """Fires when a relay should read a shard's changes again."""

    shard: int


class DatabaseRelay(Requester):
    """Does the job of `outbox.Relay` for every shard of a database, whose primaries can change.

    Args:
        database: The name of the database.
        broker: The ID of the broker.
        poll_ms: How long to wait before reading a shard again, if it had no new changes.
        retry_ms: How long to wait for the broker before starting over from the shard's position.
    """

    database: str
    broker: NodeId
    poll_ms: Delay = 100
    retry_ms: Delay = 500

    positions: dict[int, int] = durable({})
    """For each shard, how many of its changes are known to be in the log."""
    publishing: dict[int, tuple[int, int]] = volatile({})
    """For each shard, the number of its latest `Publish`, and the position after those changes."""

    def on_start(self) -> None:
        """Resume at the saved positions."""
        for shard in range(len(self.route_to(self.database).shards)):
            self.on_shard_due(ShardDue(shard))

    def on_shard_due(self, t: ShardDue) -> None:
        """Ask a shard's primary for its new changes."""
        self.publishing.pop(t.shard, None)
        if t.shard < len(self.route_to(self.database).shards):  # a running design can shrink
            query = self.new_query(ReadChanges(self.positions.get(t.shard, 0)), None)
            self.request(self.database, query, "after_read", t.shard, t.shard)

    def after_read(self, shard: int, response: Response) -> None:
        """Publish the changes that users have caused. Those that workers made have no origin."""
        changes = response.value if isinstance(response, Done) else ()
        if changes:
            records = tuple(Record.of_write(c.operation, c.origin) for c in changes if c.origin)
            number = response.request.number
            self.publishing[shard] = (number, self.positions.get(shard, 0) + len(changes))
            self.send(self.broker, Publish(number, records))
        self.set_timer(ShardDue(shard), self.retry_ms if changes else self.poll_ms)

    def on_published(self, src: NodeId, m: Published) -> None:
        """Advance a shard's position, now that its changes are in the log."""
        for shard, (number, position) in sorted(self.publishing.items()):
            if number == m.number:
                self.positions[shard] = position
                self.set_timer(ShardDue(shard), 0)

    def status(self) -> dict[str, Any]:
        return {"role": "relay", "epoch": 0}


class FanOutWorker(Requester, Worker):
    """A worker that turns each record into writes to a database, which it makes in parallel.

    Args:
        database: The name of the database.
        fan_out: The number of writes per record, or a function from the record's operation to a
            list of operations. A generator function may also yield a `Get`, and gets its value.
        idempotent: Whether the writes carry idempotency keys, so that repeating one has no effect.
    """

    database: str = "db"
    fan_out: int | Callable[[Any], Iterable[Message]] = 0
    idempotent: bool = False

    writes_left: int = volatile(0)
    has_failed: bool = volatile(False)

    def writes_for(self, record: Record) -> Iterable[Message]:
        """Return the writes for a record. By default, they copy its value to numbered keys."""
        if isinstance(self.fan_out, int):
            value = getattr(record.value, "value", record.origin)
            return [Put(f"{record.key}/{n}", value) for n in range(1, self.fan_out + 1)]
        return self.fan_out(record.value)

    def checked(self, writes: Any) -> list[Message]:
        """Return the result of the `fan_out` function as a list of operations."""
        listed: list[Any] = list(writes) if isinstance(writes, Iterable) else [None]
        if not all(isinstance(write, Message) for write in listed):
            raise BadValue(
                f"The fan_out function of {self.id} returns {writes!r}. Return a list of "
                "operations, such as [Put('feed1', operation.value)]."
            )
        return listed

    def apply(self, record: Record) -> None:
        """Start the record's reads or writes."""
        self.run_fan_out(record, ())

    def run_fan_out(self, record: Record, values: tuple[Any, ...]) -> None:
        """Run `fan_out` from the top with the values read so far, until it needs another."""
        steps = self.writes_for(record)
        if not isinstance(steps, Generator):
            self.start_writes(record, self.checked(steps))
            return
        writes, unused, result = [], [*values], None
        try:
            while True:
                wanted, result = steps.send(result), None
                if not isinstance(wanted, Get):
                    writes.append(wanted)
                elif unused:
                    result = unused.pop(0)
                else:
                    query = self.new_query(wanted, None)
                    self.request(self.database, query, "after_read", (record, values))
                    return
        except StopIteration as stop:
            self.start_writes(record, self.checked(writes) + self.checked(stop.value or ()))

    def after_read(self, context: tuple[Record, tuple[Any, ...]], response: Response) -> None:
        """Continue the generator with a value. If the read has failed, so has the attempt."""
        record, values = context
        if isinstance(response, Done):
            self.run_fan_out(record, (*values, response.value))
        else:
            self.handle_failure(record)

    def start_writes(self, record: Record, writes: list[Message]) -> None:
        """Send all of a record's writes at once."""
        self.writes_left, self.has_failed = len(writes), False
        for number, write in enumerate(writes):
            key = (self.group_id, record.id, number) if self.idempotent else None
            self.request(self.database, self.new_query(write, None, key), "after_write", record)
        if not writes:
            super().apply(record)

    def after_write(self, record: Record, response: Response) -> None:
        """After the last write, finish the record. If any write has failed, so has the attempt."""
        self.writes_left -= 1
        if not isinstance(response, Done):
            self.has_failed = True
        if self.writes_left:
            return
        if self.has_failed:
            self.handle_failure(record)
        else:
            super().apply(record)

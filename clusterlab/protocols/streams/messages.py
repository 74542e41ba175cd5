"""The records of a partitioned log, and the messages that publish, fetch and commit them."""

from collections.abc import Hashable, Iterable
from typing import Any, NamedTuple

from clusterlab.core.display.words import join_with_and
from clusterlab.core.node import Message


class Record(NamedTuple):
    """One event in the log.

    Args:
        id: Identifies the event. If a producer publishes an event twice, both copies have this ID.
        key: What the event is about, such as an order. The key determines the partition.
        value: The event's data.
        origin: In a design, the user's request that caused the event.
    """

    id: Hashable
    key: Hashable
    value: Any = None
    origin: Hashable = None

    @classmethod
    def of_write(cls, operation: Message, origin: Hashable) -> Record:
        """Return the record for a write in a design. A request has one event for each key."""
        key = getattr(operation, "key", None)
        return cls((origin, key), key, operation, origin)

    @property
    def label(self) -> str:
        """A short name for the record: its ID if that is a string, and otherwise its key."""
        return self.id if isinstance(self.id, str) else str(self.key)

    def effect(self, group: str) -> tuple[str, Hashable]:
        """Identify the record's effect for a group in the trace, by a name and what caused it."""
        return (group, self.id) if self.origin is None else (f"{group} {self.key}", self.origin)


def name_records(records: Iterable[Record]) -> str:
    """List records in a sentence, as in "a1, a2 and a3"."""
    return join_with_and(record.label for record in records) or "nothing"


def _name_offsets(offsets: Iterable[tuple[int, int]]) -> str:
    return join_with_and(f"p{partition} from {offset}" for partition, offset in offsets)


# --- producers ---


class Publish(Message, says=lambda m: f"Append {name_records(m.records)} to the log"):
    """Producer to broker: append these records. The reply repeats `number`."""

    traffic_kind_in_views = "job"
    number: int
    records: tuple[Record, ...]


class Published(Message, says="It is in the log"):
    """Broker to producer: the records of the `Publish` with this number are on disk."""

    number: int


# --- group membership ---


class JoinGroup(Message, says="Let me join {group}. I have no partitions"):
    """Consumer to coordinator: asks for an assignment that is newer than `generation`."""

    group: str
    generation: int


class Assignment(
    Message,
    says=lambda m: f"Read {_name_offsets(m.offsets) or 'nothing'} (generation {m.generation})",
):
    """Coordinator to consumer: its partitions, each with the group's committed offset."""

    generation: int
    offsets: tuple[tuple[int, int], ...]


class GroupHeartbeat(Message, says="I'm still here (generation {generation})"):
    """Consumer to coordinator: keeps the consumer's session alive."""

    group: str
    generation: int


class Rejoin(Message, says="Give up your partitions and rejoin (generation {generation} is over)"):
    """Coordinator to consumer: the group is rebalancing, or has already done so."""

    generation: int


# --- reading and committing ---


class FetchRecords(Message, says=lambda m: f"Send me {_name_offsets(m.offsets)}"):
    """Consumer to broker: asks for a batch from the first of these partitions that has one."""

    generation: int
    offsets: tuple[tuple[int, int], ...]
    records_max: int


class RecordBatch(
    Message,
    says=lambda m: f"Here is {name_records(m.records)} (p{m.partition}, offset {m.offset})",
):
    """Broker to consumer: consecutive records of one partition, the first of them at `offset`."""

    traffic_kind_in_views = "job"
    generation: int
    partition: int
    offset: int
    records: tuple[Record, ...]


class CommitOffset(
    Message, says="Commit offset {offset} of p{partition} (generation {generation})"
):
    """Consumer to coordinator: the partition's next owner should start at `offset`."""

    group: str
    generation: int
    partition: int
    offset: int


class OffsetCommitted(Message, says=lambda m: f"Offset {m.request.offset} is committed"):
    """Coordinator to consumer: the offset is on disk."""

    request: CommitOffset


class CommitRefused(
    Message,
    says=lambda m: f"I refuse the commit, because p{m.request.partition} is no longer yours",
):
    """Coordinator to consumer: the consumer has lost the partition."""

    request: CommitOffset


class DeadLetter(Message, says=lambda m: f"Put {m.record.label} in the dead-letter queue"):
    """Consumer to broker: set aside a record that the group can't process."""

    group: str
    record: Record


class DeadLettered(Message, says=lambda m: f"{m.request.record.label} is in the dead-letter queue"):
    """Broker to consumer: the record is on disk in the dead-letter queue."""

    request: DeadLetter


# --- effects ---


class ApplyRecord(
    Message, says=lambda m: f"Apply {m.record.label} (p{m.partition}, offset {m.offset})"
):
    """Worker to sink: carry out the effect of the record at this place in the log."""

    traffic_kind_in_views = "job"
    group: str
    partition: int
    offset: int
    record: Record


class RecordApplied(Message, says=lambda m: f"{m.request.record.label} is applied"):
    """Sink to worker: the record's effect has happened."""

    request: ApplyRecord

"""Log replication from a primary to its backups, including the repair of diverged logs.

Source: Budhiraja, Marzullo, Schneider and Toueg, "The Primary-Backup Approach" (1993).

A backup uses epochs to check whether its log is a prefix of the primary's. This works because only
the primary of an epoch writes records in that epoch, and its first record is always a no-op.
"""

from typing import ClassVar

from clusterlab.core.display.sentences import name_operation
from clusterlab.core.display.words import join_with_and
from clusterlab.core.message import Tag
from clusterlab.core.node import Message, NodeId, Timer, durable
from clusterlab.protocols.records import LogServer, Record

__all__ = ["LogGap", "Replicate", "ReplicateAck", "ReplicateDue", "Replicator"]


def _replicate(m: Replicate) -> str:
    records = join_with_and(name_operation(record.operation) for record in m.records)
    action = f"Store {records}" if records else "I have nothing to add"
    return f"I'm the primary of epoch {m.epoch}. {action}{f' after record {m.at}' if m.at else ''}"


class Replicate(Message, says=_replicate):
    """Primary to backup: the log from position `at` onward. Also serves as a heartbeat."""

    epoch: int
    at: int
    records: tuple[Record, ...]

    def tag_in_views(self) -> Tag:
        operations = [record.operation for record in self.records if record.operation]
        return Tag("Store" if operations else "Heartbeat", operations, f"epoch {self.epoch}")


class ReplicateAck(Message, says="I have your log up to record {length} (epoch {epoch})"):
    """Backup to primary: confirms that the two logs match up to `length`."""

    epoch: int
    length: int

    def tag_in_views(self) -> Tag:
        return Tag("Stored", ..., f"up to entry {self.length}", "OK")


class LogGap(Message, says="I'm missing records. Send your whole log (epoch {epoch})"):
    """Backup to primary: the preceding records are missing, so the whole log is needed."""

    epoch: int


class ReplicateDue(Timer, says="Send a heartbeat, with any unconfirmed records"):
    """Fires when it is time to resend the records that a backup hasn't confirmed."""


class Replicator(LogServer):
    """A server with a replicated log. Subclasses decide which server is the primary."""

    epoch: int = durable(0)
    log: tuple[Record, ...] = durable(())

    why_phrases: ClassVar = {
        "not follows": "{node} can't tell whether its log matches that of the primary, {src}",
        "not m.at <= len(self.log)": "{node} lacks the records before the ones that {src} sent",
        "ReplicateAck": "{node} is a backup, and has stored what the primary, {src}, sent",
    }

    def store_records(self, src: NodeId, m: Replicate) -> None:
        """Store the primary's records, and discard local records that the primary doesn't have."""
        follows = self.is_prefix_in_epoch(m.epoch)
        if m.at > 0 and not (follows and m.at <= len(self.log)):
            self.send(src, LogGap(m.epoch))
            return
        kept = self.log[: m.at] + m.records
        if follows and len(kept) < len(self.log):
            kept = self.log  # a delayed message must not shorten the log
        lost = [r for r in self.log[m.at :] if r not in kept[m.at :] and r.client is not None]
        if lost:
            self.note("given up", len(lost))
        self.log = kept
        self.send(src, ReplicateAck(m.epoch, m.at + len(m.records)))

    def is_prefix_in_epoch(self, epoch: int) -> bool:
        """Return whether this log is a prefix of the primary's log in `epoch`.

        That is the case if the last record belongs to `epoch`. The check uses only durable state.
        If it relied on volatile state, a restarted backup could mistake a delayed message for a new
        log, and discard records that it had already confirmed.
        """
        return bool(self.log) and self.log[-1].epoch == epoch

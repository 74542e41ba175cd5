"""Primary-backup (active-passive) replication, with and without protection from split brain.

Sources: Alsberg and Day, "A Principle for Resilient Sharing of Distributed Resources" (1976), and
Budhiraja, Marzullo, Schneider and Toueg, "The Primary-Backup Approach" (1993). This module
demonstrates a bound from the second paper: if message delays are bounded, two servers are enough to
tolerate a crash, but they can't tolerate a network partition.

`PrimaryBackup` is the common naive design, in which the backup takes over when the primary's
heartbeats stop. A timeout can't distinguish a crash from a partition, so during a partition both
servers act as primary. This is called split brain. The design has a second flaw: a primary that
restarts with an empty disk reuses old epoch numbers and ignores the data on its backup.

`Witnessed` adds a witness, a third voter that stores no data (Paris, "Voting with Witnesses",
1986). A primary can acknowledge a write only after its backup or the witness has confirmed it, and
the witness remembers the log position that it confirmed. The result resembles a three-node Raft
cluster in which one node keeps no log. Failover is an election, and a new primary appends a no-op
for the same reason as a Raft leader (Raft paper, §5.4.2).

Both designs use:

- An epoch number that increases with each failover. When two primaries meet, the higher epoch wins.
- A log of records that the backup replicates. A deposed primary discards any records that the new
  primary doesn't have.
"""

from typing import Any, ClassVar, Self

from clusterlab.core.delays import scaled
from clusterlab.core.message import Tag
from clusterlab.core.naming.guesses import guesses
from clusterlab.core.node import Delay, Message, Node, NodeId, Timer, durable, volatile
from clusterlab.core.outcomes import ClusterState, Goal
from clusterlab.protocols import primary_backup_outcomes
from clusterlab.protocols.client import Request
from clusterlab.protocols.log_shipping import (
    LogGap,
    Replicate,
    ReplicateAck,
    ReplicateDue,
    Replicator,
)
from clusterlab.protocols.records import (
    BACKUP,
    PRIMARY,
    TITLES,
    AuxiliaryNode,
    Record,
    format_record_count,
)

__all__ = [
    "Claim",
    "Deposed",
    "Granted",
    "PartnerSilent",
    "PrimaryBackup",
    "Vouch",
    "Vouched",
    "Witness",
    "Witnessed",
]


class Deposed(Message, says="Step down. Epoch {epoch} has begun"):
    """Informs a primary that a newer epoch exists."""

    epoch: int

    def tag_in_views(self) -> Tag:
        return Tag("Step down", note=f"epoch {self.epoch}")


class Claim(Message, says="Make me the primary of epoch {epoch}. My log has length {length}"):
    """Backup to witness: asks to become the primary of `epoch`.

    `last` is the epoch of the backup's last record, and `length` is the length of its log.
    """

    epoch: int
    last: int
    length: int

    def tag_in_views(self) -> Tag:
        return Tag("Make me primary", note=f"epoch {self.epoch}")


class Granted(Message, says="You are the primary of epoch {epoch}"):
    """Witness to backup: grants the claim, which makes the backup the primary of `epoch`."""

    epoch: int

    def tag_in_views(self) -> Tag:
        return Tag("You are primary", note=f"epoch {self.epoch}")


class Vouch(Message, says="My log has reached length {length} in epoch {epoch}"):
    """Primary to witness: reports that the log has reached `length` in this epoch."""

    epoch: int
    length: int

    def tag_in_views(self) -> Tag:
        return Tag("Confirm my log", note=f"up to entry {self.length}")


class Vouched(Message, says="I won't promote a log shorter than {length} after epoch {epoch}"):
    """Witness to primary: confirms that no server with a shorter log will be promoted."""

    epoch: int
    length: int

    def tag_in_views(self) -> Tag:
        return Tag("Confirmed", note=f"up to entry {self.length}")


class PartnerSilent(Timer, says="Time out, and assume that the other server is down"):
    """Fires when nothing has arrived from the other server within the timeout."""


_WITNESSED = "Witnessed.with_witness(), from clusterlab.protocols.primary_backup"


@guesses(group="pair(), which creates both servers", with_witness=_WITNESSED)
class PrimaryBackup(Replicator):
    """A server in a naive primary-backup pair, which suffers split brain during a partition.

    Args:
        timeout_ms: How long to wait for a message before assuming that the partner has failed. Give
            the two servers different values, so that one of them becomes primary first.
        heartbeat_ms: The interval between heartbeats when the primary has nothing to replicate.
            Keep it well below `timeout_ms`.
    """

    partner: NodeId
    timeout_ms: Delay = 200
    heartbeat_ms: int = 50

    was_up: bool = durable(False)  # distinguishes a restart from the first start
    alone: bool = volatile(False)  # True on a primary whose backup isn't responding
    copied: int = volatile(0)  # on the primary: how many records the backup has confirmed

    why_phrases: ClassVar = {
        "self.alone": "{node} assumed that its silent backup was down, and went on alone",
        "on_replicate_ack": "{node}'s backup had confirmed it",
        "m.epoch < self.epoch": "{src} sent this in epoch {0}, and {node} is in epoch {1}",
        "src < self.id": "{src} is also the primary of epoch {m.epoch}, and the lower ID wins",
        "step_down": "{node} learned from {src} that epoch {m.epoch} has begun",
        "on_replicate_due": "{node} is the primary, and sends a heartbeat every "
        "{self.heartbeat_ms} ms so that its backup doesn't take over",
        "take_over": "{node} heard from no primary before its timeout expired",
        "self.append_request(src, m, self.epoch, self.partner)": "{node} is the primary, and "
        "passes each new request on to its backup",
        "replicate_all": "{node}'s backup may lack records, so it sends the whole log",
    }

    related_classes_advice = f"For a witness, use {_WITNESSED}."

    @classmethod
    def pair(cls, **options: Any) -> list[Self]:
        """Create servers n1 and n2. n1 has the shorter timeout, so it becomes the first primary.

        `timeout_ms` sets n1's timeout, and n2's is two thirds longer.
        """
        first = cls("n1", partner="n2", **{"timeout_ms": 150, **options})
        options["timeout_ms"] = scaled(first.timeout_ms, 5 / 3) if "timeout_ms" in options else 250
        return [first, cls("n2", partner="n1", **options)]

    def on_start(self) -> None:
        """Start as a backup, and wait for heartbeats from an existing primary."""
        self.reset_state()
        # After a restart, wait twice as long, because the partner may be about to take over.
        self.set_timer(PartnerSilent(), scaled(self.timeout_ms, 2 if self.was_up else 1))
        self.was_up = True

    # --- Failover --------------------------------------------------------------------------------

    def on_partner_silent(self, t: PartnerSilent) -> None:
        """Handle a timeout of the partner, which may still be running.

        A primary continues without its backup. A backup takes over as primary.
        """
        if self.role == PRIMARY:
            self.alone = True
            self.replicate_from(self.copied)
        else:
            self.take_over()

    def take_over(self) -> None:
        """Become primary in a new epoch. This is the flaw: a timeout doesn't prove a crash."""
        self.become_primary(self.epoch + 1)

    def become_primary(self, epoch: int) -> None:
        """Become the primary of `epoch`, and append a no-op to the log."""
        self.epoch = epoch
        self.role = PRIMARY
        self.alone = True  # the takeover happened because the partner didn't respond
        self.copied = 0
        self.reset_state()
        self.note("leader", epoch)
        # Committing this no-op also commits the records left over from earlier epochs.
        self.log += (Record(epoch),)
        self.replicate_all()

    def step_down(self, epoch: int) -> None:
        """Become the backup, because the other server is the primary of `epoch`."""
        self.epoch = epoch
        if self.role == PRIMARY:
            self.cancel_timer(ReplicateDue())
        self.role, self.alone = BACKUP, False
        self.waiting = {}
        self.set_timer(PartnerSilent(), self.timeout_ms)

    def on_deposed(self, src: NodeId, m: Deposed) -> None:
        """Step down if the message reports a newer epoch."""
        if m.epoch > self.epoch:
            self.step_down(m.epoch)

    # --- The primary -----------------------------------------------------------------------------

    def on_request(self, src: NodeId, m: Request) -> None:
        """Append a client's operation to the log and replicate it. Reads are logged too."""
        if self.append_request(src, m, self.epoch, self.partner):
            self.replicate_from(len(self.log) - 1)

    def replicate_from(self, at: int) -> None:
        """Send the backup the log from position `at`, and commit the records that are safe."""
        self.send(self.partner, Replicate(self.epoch, at, self.log[at:]))
        self.set_timer(ReplicateDue(), self.heartbeat_ms)
        self.commit(self.committable_length())

    def replicate_all(self) -> None:
        """Send the whole log, either after a takeover or because the backup reported a gap."""
        self.set_timer(PartnerSilent(), self.timeout_ms)
        self.replicate_from(0)

    def on_replicate_due(self, t: ReplicateDue) -> None:
        """Resend any unconfirmed records. The message doubles as a heartbeat."""
        if self.role == PRIMARY:
            self.replicate_from(self.copied)

    def on_replicate_ack(self, src: NodeId, m: ReplicateAck) -> None:
        """Record the backup's progress, and commit the records that it has stored."""
        if self.role == PRIMARY and m.epoch == self.epoch:
            self.alone = False
            self.set_timer(PartnerSilent(), self.timeout_ms)
            self.copied = max(self.copied, m.length)
            self.commit(self.committable_length())

    def on_log_gap(self, src: NodeId, m: LogGap) -> None:
        """Send the whole log to a backup whose log is incomplete or has diverged."""
        if self.role == PRIMARY and m.epoch == self.epoch:
            self.replicate_all()

    def committable_length(self) -> int:
        """Return how many records can be committed.

        Normally, these are the records that the backup has confirmed. If the primary is running
        without a backup, the whole log can be committed.
        """
        return len(self.log) if self.alone else self.copied

    # --- The backup ------------------------------------------------------------------------------

    def on_replicate(self, src: NodeId, m: Replicate) -> None:
        """Store the primary's records, and discard local records that the primary doesn't have."""
        if m.epoch < self.epoch or (m.epoch == self.epoch and self.role == PRIMARY):
            self.resolve_primary_conflict(src, m)
            return
        if m.epoch > self.epoch or self.role == PRIMARY:
            self.step_down(m.epoch)
        self.set_timer(PartnerSilent(), self.timeout_ms)
        self.store_records(src, m)

    def resolve_primary_conflict(self, src: NodeId, m: Replicate) -> None:
        """Resolve a conflict between two primaries.

        The primary with the higher epoch wins. If the epochs are equal, the lower ID wins.
        """
        if m.epoch < self.epoch:
            self.send(src, Deposed(self.epoch))
        elif src < self.id:
            self.step_down(m.epoch)

    def status(self) -> dict[str, Any]:
        label = f"{len(self.log)} written" + (" · alone" if self.alone else "")
        return {
            "role": self.role,
            "title": TITLES.get(self.role),
            "epoch": self.epoch,
            "label": label,
        }

    def describe_change(self, name: str, before: Self) -> str:
        if name == "role" and self.role != before.role:
            if self.role == PRIMARY:
                return f"becomes primary in epoch {self.epoch}"
            return "steps down"
        if name == "committed" and self.committed > before.committed:
            return f"acknowledges up to record {self.committed}"
        if name == "log" and len(self.log) < len(before.log):
            return f"discards {format_record_count(len(before.log) - len(self.log))}"
        return ""

    def marks(self) -> dict[str, dict[str, int]]:
        return {"log": {"committed": self.committed}}

    def possible_outcomes(self, now: ClusterState) -> dict[str, Goal]:
        """Ask whether split brain can still do damage."""
        return primary_backup_outcomes.outcomes(now, Witnessed, Witness)


class Witnessed(PrimaryBackup):
    """A server in a primary-backup pair that uses a witness to prevent split brain.

    Args:
        witness: The ID of the `Witness` node.
    """

    witness: NodeId = "w"
    vouched: int = volatile(0)  # on the primary: the log length that the witness has confirmed

    why_phrases: ClassVar = {
        "on_granted": "{node} had been granted epoch {m.epoch} by the witness",
        "Claim": "{node} wants to take over, and needs the witness's consent",
        "Vouch": "{node}'s backup is silent, so the witness must confirm its log instead",
        "on_vouched": "the witness had confirmed it in place of the silent backup",
    }

    @classmethod
    def with_witness(cls, **options: Any) -> list[Node]:
        """Create servers n1 and n2, and their witness w."""
        return [*cls.pair(**options), Witness("w")]

    def take_over(self) -> None:
        """Ask the witness for a new epoch, because the primary may still be running."""
        last = self.log[-1].epoch if self.log else 0
        self.send(self.witness, Claim(self.epoch + 1, last, len(self.log)))
        self.set_timer(PartnerSilent(), self.timeout_ms)

    def on_granted(self, src: NodeId, m: Granted) -> None:
        """Become the primary of the epoch that the witness granted."""
        if m.epoch > self.epoch:
            self.vouched = 0
            self.become_primary(m.epoch)

    def replicate_from(self, at: int) -> None:
        """Replicate the log, and report its length to the witness if the backup is unreachable.

        While the backup is healthy, the primary doesn't contact the witness. If it did, the witness
        could get ahead of the backup, and would then refuse to promote the backup when the primary
        failed.
        """
        if self.alone:
            self.send(self.witness, Vouch(self.epoch, len(self.log)))
        super().replicate_from(at)

    def on_vouched(self, src: NodeId, m: Vouched) -> None:
        """Commit up to the confirmed length. A server without these records can't take over."""
        if self.role == PRIMARY and m.epoch == self.epoch:
            self.vouched = max(self.vouched, m.length)
            self.commit(self.committable_length())

    def committable_length(self) -> int:
        """Return how many records either the backup or the witness has confirmed."""
        return max(self.copied, self.vouched)


class Witness(AuxiliaryNode):
    """A tiebreaker that stores only the latest epoch and the log position needed to take over."""

    epoch: int = durable(0)
    last: int = durable(0)  # the epoch of the last record in the confirmed log
    length: int = durable(0)  # the length of that log

    epoch_name_in_views = "epoch"  # the number in its label is a length, even if the two are equal
    why_phrases: ClassVar = {
        "not (m.last, m.length) >= (self.last, self.length)": "{src}'s log may lack entries "
        "that {node} has confirmed",
        "(m.last, m.length) >= (self.last, self.length)": "nobody had epoch {m.epoch} yet, and "
        "{src}'s log has every entry that {node} has confirmed",
        "m.epoch <= self.epoch": "{node} has already granted epoch {1}",
        "m.epoch < self.epoch": "{src} sent this in epoch {0}, and {node} granted epoch {1}",
        "Vouched": "{node} has granted no epoch after {src}'s",
    }

    def on_claim(self, src: NodeId, m: Claim) -> None:
        """Grant each epoch at most once, and only to a server whose log is up to date."""
        # As in Raft §5.4.1, compare the last record's epoch first, then the log length.
        if m.epoch > self.epoch and (m.last, m.length) >= (self.last, self.length):
            self.epoch = m.epoch
            self.send(src, Granted(m.epoch))
        elif m.epoch <= self.epoch:
            self.send(src, Deposed(self.epoch))

    def on_vouch(self, src: NodeId, m: Vouch) -> None:
        """Record the length of the current primary's log, or depose an outdated primary."""
        if m.epoch < self.epoch:
            self.send(src, Deposed(self.epoch))
            return
        self.last, self.length = m.epoch, max(m.length, self.length_in_epoch(m.epoch))
        self.send(src, Vouched(m.epoch, m.length))

    def describe_change(self, name: str, before: Self) -> str:
        if name == "epoch" and self.epoch != before.epoch:
            return f"grants epoch {self.epoch}"
        if name == "length" and (self.last, self.length) != (before.last, before.length):
            return f"vouches for {format_record_count(self.length)}, up to epoch {self.last}"
        return ""

    def length_in_epoch(self, epoch: int) -> int:
        """Return the log length confirmed in `epoch`. Lengths from other epochs don't apply."""
        return self.length if self.last == epoch else 0

    def status(self) -> dict[str, Any]:
        return {"role": "witness", "epoch": self.epoch, "label": f"vouches for {self.length}"}

"""Replication modes, which differ in how many standbys a write waits for.

Sources: the manuals of MySQL ("Semisynchronous Replication") and PostgreSQL (`synchronous_commit`,
`synchronous_standby_names`), which cover all three modes, and Budhiraja, Marzullo, Schneider and
Toueg, "The Primary-Backup Approach" (1993).

| Mode | A write waits for | If the primary crashes |
|---|---|---|
| Asynchronous | No standby | Writes that weren't replicated yet are lost |
| Semi-synchronous | The fastest standby | Nothing is lost if that standby is promoted |
| Synchronous | Every standby | Nothing is lost, whichever standby is promoted |

If a write needs a standby that has crashed, the write waits until the manager detects the failure.
MySQL's semi-synchronous mode behaves differently: after `rpl_semi_sync_source_timeout` (10 s), it
falls back to asynchronous replication.
"""

from typing import ClassVar

from clusterlab.protocols.replication.store import Store


class Asynchronous(Store):
    """A store that acknowledges a write as soon as the primary has it.

    A message outlives its sender, so a crash loses only the writes that the primary hasn't sent
    yet. By default there are none: set `lag_ms`, or block the links to the standbys.
    """

    why_phrases: ClassVar = {
        "committable_length": "{node} replicates asynchronously, and doesn't wait for a backup"
    }

    def committable_length(self) -> int:
        """Return the length of the whole log, regardless of how much the standbys have."""
        return len(self.log)


class SemiSynchronous(Store):
    """A store that acknowledges a write once at least one standby has it."""

    def committable_length(self) -> int:
        """Return the fastest standby's log length, or the primary's if there are no standbys."""
        return max(self.confirmed_lengths(), default=len(self.log))


class Synchronous(Store):
    """A store that acknowledges a write once all standbys have it."""

    def committable_length(self) -> int:
        """Return the slowest standby's log length, or the primary's if there are no standbys."""
        return min(self.confirmed_lengths(), default=len(self.log))


class InSync(Synchronous):
    """A synchronous store that needs a minimum number of in-sync replicas to acknowledge writes.

    This corresponds to Kafka's `min.insync.replicas`. When there are too few replicas, Kafka
    rejects writes, whereas this store makes them wait.

    Args:
        min_in_sync: The minimum number of in-sync replicas, including the primary.
    """

    min_in_sync: int = 1

    def committable_length(self) -> int:
        """Return the log length that all standbys have.

        If there are too few in-sync replicas, the length doesn't advance.
        """
        enough = 1 + len(self.standbys) >= self.min_in_sync
        return super().committable_length() if enough else self.committed

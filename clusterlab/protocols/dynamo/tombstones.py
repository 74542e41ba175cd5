"""Deletes with tombstones, which are purged after a grace period.

`Put(key, None)` deletes a key by writing a **tombstone**. A tombstone is a version like any other,
so repair carries it to the replicas that missed the delete. Every replica purges the tombstone once
it is `grace_ms` old. If a replica still hasn't seen the tombstone by then, nothing supersedes its
old value, and repair resurrects that value everywhere. Outages and message delays must therefore be
shorter than `grace_ms`. Cassandra's default is ten days.

Purging a tombstone also discards the key's version counter. New versions therefore count up from
the current time, which assumes that clocks don't jump.

Sources: Apache Cassandra's manual, "Tombstones" (`gc_grace_seconds`); DeCandia et al., "Dynamo",
2007, section 4.7.
"""

from clusterlab.core.node import Timer
from clusterlab.protocols.dynamo.store import AtomicStore, Job
from clusterlab.protocols.dynamo.versions import Version


class PurgeDue(Timer):
    """Starts the next purge of expired tombstones."""


class DeletingStore(AtomicStore):
    """A replica that eventually purges deleted keys.

    Args:
        grace_ms: How long a tombstone is kept before it is purged.
    """

    synchronize_ms: int | None = 300
    grace_ms: int = 10_000

    def on_start(self) -> None:
        """Schedule the first purge."""
        super().on_start()
        self.set_timer(PurgeDue(), self.grace_ms)

    def new_version(self, job: Job, known: tuple[Version, ...]) -> Version:
        """Create a version that is newer than all known versions and all purged versions."""
        version = super().new_version(job, known)
        if version in known:  # the request is a retry
            return version
        count, client, serial = version.tag
        return version._replace(tag=(max(count, self.now_ms), client, serial))

    def store_versions(self, key: str, versions: tuple[Version, ...]) -> None:
        """Add versions, and remove the key if only expired tombstones remain."""
        super().store_versions(key, versions)
        if all(map(self.is_expired_tombstone, self.versions[key])):
            del self.versions[key]

    def is_expired_tombstone(self, version: Version) -> bool:
        """Whether `version` is a tombstone whose grace period has expired."""
        return version.value is None and self.now_ms - version.tag[0] >= self.grace_ms

    def on_purge_due(self, t: PurgeDue) -> None:
        """Purge expired tombstones, and schedule the next purge."""
        for key in sorted(self.versions):
            self.store_versions(key, ())
        self.set_timer(PurgeDue(), self.grace_ms)

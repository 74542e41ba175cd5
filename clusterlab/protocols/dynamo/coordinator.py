"""A quorum coordinator with one small method for each decision.

The methods decide which replies count, which version is the newest, and when a read may return.
`QuorumStore` provides everything else. Here the methods see every reply, including duplicates from
the network. Versions are ordered by a counter, so a write first asks a read quorum for the highest
counter.

Sources: Gifford, "Weighted Voting for Replicated Data", 1979; Attiya, Bar-Noy and Dolev, "Sharing
Memory Robustly in Message-Passing Systems", 1995; Cassandra's manual, *Read repair*.
"""

from collections.abc import Collection, Mapping

from clusterlab.core.node import NodeId
from clusterlab.core.spec import Get
from clusterlab.protocols.dynamo.messages import Fetched, ReplicaWrite, ReplicaWriteAck, Ticket
from clusterlab.protocols.dynamo.store import QuorumStore
from clusterlab.protocols.dynamo.versions import Order, Version

NO_VERSION = Version(None, (0, "", 0))
"""The version of a key that a replica doesn't have. It is older than every other version."""


class Coordinator(QuorumStore):
    """A coordinator that answers a read as soon as it knows the newest version."""

    order: Order = "counter"
    read_repair: bool = False

    def newest_version(self, replies: tuple[tuple[NodeId, Version], ...]) -> Version | None:
        """Return the newest version, or None if fewer than `r` distinct replicas have replied.

        Args:
            replies: (replica, version) pairs in order of arrival, possibly with duplicates.
        """
        versions = dict(replies)
        if len(versions) < self.r:
            return None
        return max(versions.values(), key=lambda version: version.tag)

    def has_write_quorum(self, replicas: tuple[NodeId, ...]) -> bool:
        """Whether `w` distinct replicas have acknowledged. `replicas` may contain duplicates."""
        return len(set(replicas)) >= self.w

    def on_fetched(self, src: NodeId, m: Fetched) -> None:
        """Record a reply to a read or to the first phase of a write."""
        job = self.jobs.get(m.number)
        if job is None or job.keeping is not None:
            return
        job = job._replace(fetched=_with_reply(job.fetched, (src, m.versions)))
        self.jobs[m.number] = job
        newest = self.newest_version(
            tuple((replica, _single_version(versions)) for replica, versions in job.fetched)
        )
        if newest is not None:
            self.finish_read_phase(m.number, () if newest == NO_VERSION else (newest,))

    def on_replica_write_ack(self, src: NodeId, m: ReplicaWriteAck) -> None:
        """Record an acknowledgment, and reply to the client once a quorum has acknowledged."""
        job = self.jobs.get(m.number)
        if job is None or job.keeping is None:
            return
        job = job._replace(kept=_with_reply(job.kept, src))
        self.jobs[m.number] = job
        is_read = isinstance(job.operation, Get)
        if self.may_finish_read(job.kept) if is_read else self.has_write_quorum(job.kept):
            self.finish(m.number, job)

    def may_finish_read(self, replicas: tuple[NodeId, ...]) -> bool:
        """Whether a read may return a version that is known to be stored only on `replicas`."""
        return True


class ReadRepair(Coordinator):
    """A coordinator with blocking read repair: it updates stale replicas before it answers.

    A value reaches a write quorum before any read returns it, so no later read can return an older
    value.
    """

    def stale_replicas(
        self, newest: Version, replies: Mapping[NodeId, Version | None]
    ) -> Collection[NodeId]:
        """Return the replicas to repair, which are those not known to have `newest`.

        Args:
            newest: The version that the read will return.
            replies: Each home replica's version, or None if that replica hasn't replied.
        """
        return [replica for replica, version in replies.items() if version != newest]

    def may_finish_read(self, replicas: tuple[NodeId, ...]) -> bool:
        """Whether a read may return a version that is known to be stored only on `replicas`."""
        return len(set(replicas)) >= self.w

    def finish_read_phase(self, number: Ticket, found: tuple[Version, ...]) -> None:
        """Repair stale replicas before answering a read."""
        job = self.jobs[number]
        if not found or not isinstance(job.operation, Get):
            super().finish_read_phase(number, found)
            return
        (newest,), key = found, job.operation.key
        replies = {replica: _single_version(versions) for replica, versions in job.fetched}
        up_to_date = tuple(replica for replica, version in replies.items() if version == newest)
        job = job._replace(keeping=found, kept=up_to_date)
        self.jobs[number] = job
        answers = {home: replies.get(home) for home in self.preference_list(key)}
        for replica in self.stale_replicas(newest, answers):
            self.send(replica, ReplicaWrite(number, key, found))
        if self.may_finish_read(up_to_date):
            self.finish(number, job)


def _single_version(versions: tuple[Version, ...]) -> Version:
    return versions[0] if versions else NO_VERSION


def _with_reply[T](before: tuple[T, ...], answer: T) -> tuple[T, ...]:
    """Append a reply, unless it has already been recorded twice.

    Two copies are enough to show that a reply was duplicated.
    """
    return before if before.count(answer) > 1 else (*before, answer)

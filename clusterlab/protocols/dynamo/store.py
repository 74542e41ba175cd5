"""Quorum reads and writes: wait for R or W replies from N replicas (Dynamo, section 4.5).

The server that receives a request coordinates it. With a **strict quorum**, only the key's home
replicas count, so the request times out if too few home replicas reply. With a **sloppy quorum**
(section 4.6), other servers can substitute for unreachable home replicas and store the write as a
hint. The store then stays available on both sides of a partition, but quorums may no longer
overlap.

After a timeout, a client retries at another coordinator, so a write may take effect twice, with a
different write in between. With `order="counter"` and strict quorums that overlap, this would break
the store's guarantee. There, each replica answers only the first coordinator that **claims** a
write, and the write needs a majority of such answers. If that coordinator then crashes, the write's
outcome stays unknown. In Attiya, Bar-Noy and Dolev's algorithm, the client is the coordinator, so
it needs no claims.

`order="vector"` assumes that a server's clock hasn't been set back when it restarts with an empty
disk, because the server restarts its write counter from the current time. If the server reused a
counter value, a new write would look outdated and would be lost despite being acknowledged. Riak
lost writes this way (riak_kv issue 679), and now gives each incarnation of a server its own ID in
version vectors.
"""

import zlib
from typing import Any, NamedTuple, Self

from clusterlab.core.display import draw
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import BadValue
from clusterlab.core.node import NodeId, durable, volatile
from clusterlab.core.quorum import majority
from clusterlab.core.spec import Get, Put
from clusterlab.protocols.client import Refused, Reply, Request
from clusterlab.protocols.dynamo.messages import (
    NO_TICKET,
    Abandon,
    FallBack,
    Fetch,
    Fetched,
    ReplicaWrite,
    ReplicaWriteAck,
    Synchronize,
    SynchronizeDue,
    Ticket,
)
from clusterlab.protocols.dynamo.replica import Replica
from clusterlab.protocols.dynamo.versions import Order, Siblings, Vector, Version, next_vector


class Job(NamedTuple):
    """A coordinator's state for one operation in flight.

    `fetched` holds the replies from the first phase. `keeping` holds the versions that the second
    phase writes, and `kept` lists the replicas that have acknowledged them.
    """

    client: NodeId
    serial: int
    operation: Get | Put
    fetched: tuple[tuple[NodeId, tuple[Version, ...]], ...] = ()
    keeping: tuple[Version, ...] | None = None
    kept: tuple[NodeId, ...] = ()
    standing_in: tuple[tuple[NodeId, NodeId], ...] = ()  # (fallback replica, home replica)


class QuorumStore(Replica):
    """A replica that can also coordinate any client's reads and writes.

    After a timeout, a client retries at another server. So more operations succeed than a formula
    for one attempt says, and a write can take effect twice, except in `AtomicStore`.

    Args:
        members: The IDs of all servers, in ring order.
        n: The replication factor: the number of home replicas for each key.
        r: The number of replies that a read waits for.
        w: The number of acknowledgments that a write waits for. If r + w > n, every read quorum
            overlaps every write quorum.
        sloppy: Whether other servers may substitute for home replicas that don't reply.
        read_repair: Whether a read updates the replicas that returned stale versions.
        write_back: Whether a read waits until w replicas have the value that it returns (Attiya,
            Bar-Noy and Dolev). Without this, a later read may return an older value.
        synchronize_ms: The interval between anti-entropy rounds, in which a replica sends a peer
            all the keys that they share (section 4.7; `merkle` sends less). If None, a replica that
            lost its disk recovers only the keys that are read or written again.
        fall_back_ms: How long a sloppy quorum waits before trying fallback replicas.
        abandon_ms: How long the coordinator waits for a quorum before giving up. For a claimed
            write, this is multiplied by the number of servers.

    >>> [(server.id, server.r + server.w > server.n) for server in QuorumStore.group(3)]
    [('n1', True), ('n2', True), ('n3', True)]
    """

    members: tuple[NodeId, ...]
    n: int = 3
    r: int = 2
    w: int = 2
    sloppy: bool = False
    read_repair: bool = True
    write_back: bool = False
    synchronize_ms: int | None = None
    fall_back_ms: int = 60
    abandon_ms: int = 2_000

    written: int = durable(0)  # this coordinator's counter in version vectors

    # client -> the serial of its latest write started here, used to detect duplicates
    taken: dict[NodeId, int] = durable({})

    life: int = durable(0)  # the incarnation number, incremented on every start

    begun: int = volatile(0)
    jobs: dict[Ticket, Job] = volatile({})
    done: dict[NodeId, int] = volatile({})  # client -> the serial of its last completed write

    fixed_membership_advice = "Start a new cluster with the size that you need."

    @classmethod
    def group(cls, size: int = 3, **options: Any) -> list[Self]:
        """Create a cluster of servers n1, n2, ... with the same options."""
        members = tuple(f"n{i}" for i in range(1, size + 1))
        options.setdefault("n", min(size, 3))
        if options["n"] == 1:
            options = {"r": 1, "w": 1, **options}
        return [cls(name, members=members, **options) for name in members]

    def __post_init__(self) -> None:
        size = len(self.members)
        if not 1 <= self.n <= size:
            raise BadValue(f"n={self.n} must be between 1 and {size}, the number of servers.")
        for name, value in (("r", self.r), ("w", self.w)):
            if not 1 <= value <= self.n:
                fix = f" For more replicas, also pass n={value}." if 1 <= value <= size else ""
                raise BadValue(
                    f"{name}={value} must be between 1 and {self.n}, because each key has "
                    f"n={self.n} replicas.{fix}"
                )

    def on_start(self) -> None:
        """Start a new incarnation with no operations in flight."""
        self.life += 1
        if self.order == "vector" and not self.written:
            self.written = max(0, self.now_ms)  # never reuse a counter after losing the disk
        super().on_start()
        self.schedule_anti_entropy()

    def ring(self, key: str) -> tuple[NodeId, ...]:
        """Return all servers in ring order, starting with the home replicas of `key`."""
        start = zlib.crc32(str(key).encode()) % len(self.members)
        return self.members[start:] + self.members[:start]

    def preference_list(self, key: str) -> tuple[NodeId, ...]:
        """Return the home replicas (preference list) of `key`: the first n servers on the ring."""
        return self.ring(key)[: self.n]

    # --- Client requests ---------------------------------------------------------------------

    def on_request(self, src: NodeId, m: Request) -> None:
        """Coordinate a read or a write for a client."""
        operation = m.operation
        if not isinstance(operation, Get | Put):
            self.send(src, Refused(m.serial, f"a store without a leader cannot do {operation!r}"))
            return
        if isinstance(operation, Put):
            if m.serial <= self.taken.get(src, 0):
                self.resend_reply(src, m.serial)
                self._resume(src, m.serial)
                return
            self.taken[src] = m.serial
        self.begun += 1
        number = (self.life, self.begun)
        self.jobs[number] = Job(src, m.serial, operation)
        # A client needs time to try every other server before it returns to a claimed write.
        factor = len(self.members) if self._claim(self.jobs[number]) else 1
        self.set_timer(Abandon(number), factor * self.abandon_ms)
        if self.sloppy:
            self.set_timer(FallBack(number), self.fall_back_ms)
        if isinstance(operation, Put) and self.order != "counter":
            # One phase is enough: the version comes from the local clock or counter.
            self.write(number, (self.new_version(self.jobs[number], ()),))
        else:
            self._fetch(number)

    def _claim(self, job: Job) -> tuple[NodeId, int] | None:
        """Return the ID of a write that only one coordinator may perform, or else None."""
        overlap = self.order == "counter" and not self.sloppy and self.r + self.w > self.n
        return (job.client, job.serial) if overlap and isinstance(job.operation, Put) else None

    def _fetch(self, number: Ticket) -> None:
        job = self.jobs[number]
        for home in self.preference_list(job.operation.key):
            self.send(home, Fetch(number, job.operation.key, self._claim(job)))

    def _resume(self, client: NodeId, serial: int) -> None:
        """Repeat the current phase of a claimed write, which no other coordinator can finish."""
        for number, job in list(self.jobs.items()):
            if self._claim(job) == (client, serial):
                if job.keeping is None:
                    self._fetch(number)
                else:
                    self.write(number, job.keeping)

    def resend_reply(self, client: NodeId, serial: int) -> None:
        """Resend the reply to a completed write, in case the first reply was lost."""
        if self.done.get(client) == serial:
            self.send(client, Reply(serial, None))

    def new_version(self, job: Job, known: tuple[Version, ...]) -> Version:
        """Create the version for a `Put`, newer than every version in `known`."""
        assert isinstance(job.operation, Put)
        value = job.operation.value
        vector: Vector = ()
        if self.order == "counter":
            # If the quorum has seen an earlier attempt of this write, reuse its version.
            for version in known:
                if version.tag[1:] == (job.client, job.serial):
                    return version
            tag = max((version.tag[0] for version in known), default=0) + 1
        elif self.order == "vector":
            stored = self.versions.get(job.operation.key, ())
            self.written += 1
            vector = next_vector(stored, self.id, self.written)
            tag = sum(count for _, count in vector)
        else:
            tag = self.now_ms
        return Version(value, (tag, job.client, job.serial), vector)

    # --- Phase 1: read the current versions --------------------------------------------------

    def on_fetched(self, src: NodeId, m: Fetched) -> None:
        """Record a replica's versions, and continue once a read quorum has replied."""
        job = self.jobs.get(m.number)
        if job is None or src in dict(job.fetched):
            return
        job = job._replace(fetched=(*job.fetched, (src, m.versions)))
        self.jobs[m.number] = job
        if job.keeping is None:
            if len(job.fetched) >= self.replies_needed(job):
                found = (v for _, versions in job.fetched for v in versions)
                self.finish_read_phase(m.number, self.drop_superseded(found))
        elif isinstance(job.operation, Get):
            self.repair(src, m.versions, job)

    def finish_read_phase(self, number: Ticket, found: tuple[Version, ...]) -> None:
        """Act on the read quorum's result: write a new version, write back, or finish."""
        job = self.jobs[number]
        if isinstance(job.operation, Put):
            self.write(number, (self.new_version(job, found),))
        elif self.write_back and found:
            self.write(number, found)
        else:
            self.finish(number, job._replace(keeping=found))

    # --- Phase 2: write to a quorum ----------------------------------------------------------

    def write(self, number: Ticket, versions: tuple[Version, ...]) -> None:
        """Send the versions to all of the key's home replicas."""
        job = self.jobs[number]._replace(keeping=versions)
        self.jobs[number] = job
        for home in self.preference_list(job.operation.key):
            self.send(home, ReplicaWrite(number, job.operation.key, versions))

    def on_replica_write_ack(self, src: NodeId, m: ReplicaWriteAck) -> None:
        """Record an acknowledgment, and reply to the client once there is a write quorum."""
        job = self.jobs.get(m.number)
        if job is None or job.keeping is None or src in job.kept:
            return
        job = job._replace(kept=(*job.kept, src))
        self.jobs[m.number] = job
        if self.count_acks(job) >= self.replies_needed(job):
            self.finish(m.number, job)

    def replies_needed(self, job: Job) -> int:
        """Return the quorum size for the operation's current phase."""
        if job.keeping is not None:
            return self.w
        return max(self.r, majority(self.n)) if self._claim(job) else self.r

    def count_acks(self, job: Job) -> int:
        """Return the number of acknowledgments that count toward the write quorum."""
        return len(job.kept)

    def on_fall_back(self, t: FallBack) -> None:
        """Try a fallback replica for each home replica that hasn't replied."""
        # Dynamo §4.6: a write goes to the first N healthy nodes, which may not be the first N on
        # the ring.
        job = self.jobs.get(t.number)
        if job is None:
            return
        key = job.operation.key
        answered = job.kept if job.keeping is not None else tuple(dict(job.fetched))
        unresponsive = [home for home in self.preference_list(key) if home not in answered]
        others = [server for server in self.ring(key)[self.n :] if server not in answered]
        for fallback, home in zip(others, unresponsive, strict=False):
            if job.keeping is not None:
                self.send(fallback, ReplicaWrite(t.number, key, job.keeping, home))
            else:
                self.send(fallback, Fetch(t.number, key))

    # --- Replying to the client --------------------------------------------------------------

    def finish(self, number: Ticket, job: Job) -> None:
        """Reply to the client and, after a read, repair any stale replicas."""
        self.cancel_timer(Abandon(number))
        self.cancel_timer(FallBack(number))
        del self.jobs[number]
        found = job.keeping or ()
        if isinstance(job.operation, Put):
            self.done[job.client] = job.serial
            self.send(job.client, Reply(job.serial, None))
            return
        self.send(job.client, Reply(job.serial, self.result(found)))
        for src, versions in job.fetched:
            self.repair(src, versions, job)

    def result(self, found: tuple[Version, ...]) -> Any:
        """Convert the versions that a read found into the result for the client."""
        return value_of(found)

    def repair(self, replica: NodeId, has: tuple[Version, ...], job: Job) -> None:
        """Update a replica if it returned stale versions (read repair, section 5)."""
        newest = job.keeping or ()
        if self.read_repair and newest and self.drop_superseded((*has, *newest)) != has:
            self.send(replica, ReplicaWrite(NO_TICKET, job.operation.key, newest))

    def on_abandon(self, t: Abandon) -> None:
        """Give up without replying. The outcome is unknown, as some replicas may have the write."""
        self.jobs.pop(t.number, None)
        self.cancel_timer(FallBack(t.number))

    # --- Anti-entropy ------------------------------------------------------------------------

    def schedule_anti_entropy(self) -> None:
        """Schedule the next anti-entropy round, if it is enabled and there are peers."""
        if self.synchronize_ms is not None and len(self.members) > 1:
            self.set_timer(SynchronizeDue(), self.synchronize_ms)

    def on_synchronize_due(self, t: SynchronizeDue) -> None:
        """Send a random peer the versions of every key that both replicas store."""
        other = self.choose([member for member in self.members if member != self.id])
        shared = [
            item for item in sorted(self.versions.items()) if other in self.preference_list(item[0])
        ]
        self.send(other, Synchronize(tuple(shared)))
        self.schedule_anti_entropy()

    def on_synchronize(self, src: NodeId, m: Synchronize) -> None:
        """Merge a peer's versions into the local data."""
        for key, versions in m.kept:
            self.store_versions(key, versions)

    def status(self) -> dict[str, Any]:
        label = pluralize(len(self.versions), "key")
        if self.hints:
            label += f", {pluralize(len(self.hints), 'hint')}"
        return {"role": "replica", "epoch": 0, "label": label}

    def describe_change(self, name: str, before: Self) -> str | None:
        bookkeeping = ("written", "taken", "life", "begun", "jobs", "done")
        return "" if name in bookkeeping else super().describe_change(name, before)

    def drawing(self) -> list[draw.Figure]:
        figures: list[draw.Figure] = []
        for job in list(self.jobs.values())[-1:]:  # the newest request that it coordinates
            homes = self.preference_list(job.operation.key)
            if job.keeping is None:
                name, have = "replies", [replica for replica, _ in job.fetched]
            else:
                name, have = "acks", list(job.kept)
            need = self.replies_needed(job)
            figures.append(draw.Quorum(name, have, list(dict.fromkeys([*homes, *have])), need))
        values = [
            draw.Value(
                key, version.value, version=version.tag[0] if self.order == "counter" else None
            )
            for key, versions in sorted(self.versions.items())
            for version in versions
        ]
        hints = [
            draw.Value(f"hint: {key}", f"{version.value} for {home}", compare=False)
            for (home, key), versions in sorted(self.hints.items())
            for version in versions
        ]
        return [*[*values, *hints][:10], *figures]


class AtomicStore(QuorumStore):
    """A linearizable store, using overlapping quorums, version counters and write-back on reads.

    A read and a write each take two round trips from the coordinator to a quorum. Only one
    coordinator can perform a write, however often the client retries. If that coordinator crashes
    in the middle, the outcome is unknown.

    Sources: Attiya, Bar-Noy and Dolev, 1995; for multiple writers, Lynch and Shvartsman, 1997.
    """

    order: Order = "counter"
    write_back: bool = True


def value_of(versions: tuple[Version, ...]) -> Any:
    """Return the client's view of a key: None, a single value, or all of its siblings."""
    if not versions:
        return None
    if len(versions) == 1:
        return versions[0].value
    return Siblings(tuple(version.value for version in versions))

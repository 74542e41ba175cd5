"""A model of Cassandra, with tunable consistency, hinted handoff and last write wins.

Any node can coordinate a request. The consistency level sets how many replicas must reply.
All nodes are in one data center, so LOCAL_QUORUM and EACH_QUORUM equal QUORUM, and LOCAL_ONE equals
ONE.

Not modeled: columns (a row is a single value), tombstones, gossip (a node is considered down when
it doesn't reply) and lightweight transactions, so a SERIAL or LOCAL_SERIAL read is a QUORUM read.
Repair sends all data, whereas Cassandra compares Merkle trees first. The tests compare this model
with the real server. A write without a quorum times out here, whereas the real server returns
`Unavailable` once it has detected the outage. Clock skew affects only the order of writes here,
whereas real nodes also drop messages that seem too old.

| Behavior | Default | Source |
|---|---|---|
| A write goes to all replicas, and the level sets how many must reply | - | cassandra.apache.org, Dynamo |
| The last write wins, by the coordinator's clock unless the client gives a timestamp | - | Same |
| At level ANY, a hint on the coordinator is enough | - | Same |
| Longest outage for which hints are stored | 3 h (`max_hint_window`) | `conf/cassandra.yaml` |
| Interval between hint flushes | 10 s | Same |
| A read prefers the closest replicas, starting with the coordinator | - | cassandra.apache.org, Snitch |
| A read that finds stale replicas repairs them before it returns | `BLOCKING` | cassandra.apache.org, Read repair |
| A request isn't attempted if too few replicas are considered up | 18 s (`phi_convict_threshold: 8` × ln 10 × the 1 s gossip interval) | `conf/cassandra.yaml` |
| Only repair guarantees that replicas converge | - | cassandra.apache.org, Dynamo |
"""  # noqa: E501 - a table

from typing import Any, Self

from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import AdminOperation, Invoke, Invoked, Returned
from clusterlab.core.node import WORLD, NodeId, Timer, durable, volatile
from clusterlab.core.quorum import majority
from clusterlab.core.spec import Get, Put
from clusterlab.protocols.client import Request
from clusterlab.protocols.dynamo.messages import (
    NO_TICKET,
    FallBack,
    Fetch,
    Fetched,
    HandedOff,
    ReplicaWrite,
    ReplicaWriteAck,
    Ticket,
)
from clusterlab.protocols.dynamo.store import Job, QuorumStore
from clusterlab.protocols.dynamo.versions import Version

HOUR_MS = 3_600_000
LEVELS = ("ANY", "ONE", "TWO", "THREE", "QUORUM", "ALL")
_SERIAL_LEVELS = ("SERIAL", "LOCAL_SERIAL")
_SAME_REPLIES = {
    "LOCAL_ONE": "ONE",
    **dict.fromkeys(("LOCAL_QUORUM", "EACH_QUORUM", *_SERIAL_LEVELS), "QUORUM"),
}
"""Cassandra's other levels, each with the level that needs as many replies in one data center."""


class Repair(AdminOperation):
    """The equivalent of `nodetool repair`: one node sends all its data to all replicas."""


class WriteOverdue(Timer, says="Store hints for the replicas that missed a write"):
    """Fires when a write times out. Hints are stored for the replicas that haven't replied."""

    number: Ticket


class CassandraNode(QuorumStore):
    """A Cassandra node.

    Args:
        write_level: The consistency level for writes. See `group`.
        read_level: The consistency level for reads.
        hint_window_ms: How long a node can be down before hints are no longer stored for it.
        write_timeout_ms: How long to wait for a replica before storing a hint for it.
        down_after_ms: How long a replica can be unresponsive before it is considered down.

    >>> [node.w for node in CassandraNode.group(3, write="QUORUM", read="ONE")]
    [2, 2, 2]
    """

    write_level: str = "ONE"
    read_level: str = "ONE"
    hint_ms: int = 10_000
    hint_window_ms: int = 3 * HOUR_MS
    write_timeout_ms: int = 2_000
    fall_back_ms: int = 2_000
    abandon_ms: int = 5_000
    down_after_ms: int = 18_000

    silent_since: dict[NodeId, int] = durable({})
    """For each unresponsive node, the time at which a write to it first timed out."""

    overdue: dict[Ticket, tuple[str, tuple[Version, ...], tuple[NodeId, ...]]] = volatile({})

    @classmethod
    def group(
        cls, size: int = 3, *, write: str = "ONE", read: str = "ONE", **options: Any
    ) -> list[Self]:
        """Create a cluster of nodes n1, n2, ... with a replication factor of at most 3.

        Args:
            size: The number of nodes.
            write: The consistency level for writes: ANY, ONE, TWO, THREE, QUORUM, ALL, LOCAL_ONE,
                LOCAL_QUORUM or EACH_QUORUM, in upper or lower case.
            read: The consistency level for reads: any of these except ANY, or SERIAL or
                LOCAL_SERIAL.
            **options: Other options for `CassandraNode`.
        """
        n = min(size, 3)
        levels = {"write_level": write, "read_level": read}
        counts = {"r": required_replies(read, n), "w": required_replies(write, n)}
        is_sloppy = _level_name(write) == "ANY"
        return super().group(size, sloppy=is_sloppy, **levels, **counts, **options)

    def consistency_level(self, operation: Get | Put) -> str:
        """Return the operation's consistency level: its own `level`, or else the default."""
        default = self.write_level if isinstance(operation, Put) else self.read_level
        return getattr(operation, "level", None) or default

    def replies_needed(self, job: Job) -> int:
        """Return the number of replies that the consistency level requires."""
        level = self.consistency_level(job.operation)
        if problem := _level_problem(level, job.operation):
            raise ScenarioError(problem)
        return required_replies(level, self.n)

    # --- Failure detection ---

    def on_request(self, src: NodeId, m: Request) -> None:
        """Coordinate a request, unless too few of its replicas are considered up.

        Cassandra then returns an Unavailable error. The model drops the request instead, because
        our clients retry, and an error wouldn't prove that an earlier attempt had no effect.
        """
        operation = m.operation
        if (
            isinstance(operation, Get | Put)
            and (level := _level_name(self.consistency_level(operation))) != "ANY"
        ):
            down = [home for home in self.preference_list(operation.key) if self.is_down(home)]
            if down and self.n - len(down) < required_replies(level, self.n):
                self.note("unavailable", level)
                for home in down:  # in place of gossip, which would notice when they return
                    self.send(home, Fetch(NO_TICKET, operation.key))
                return
        super().on_request(src, m)

    def is_down(self, node: NodeId) -> bool:
        """Return whether another node has been unresponsive for `down_after_ms`."""
        silent_ms = self.now_ms - self.silent_since.get(node, self.now_ms)
        return node != self.id and silent_ms > self.down_after_ms

    def on_fetched(self, src: NodeId, m: Fetched) -> None:
        """Record a replica's reply. A coordinator that is a replica counts its own data first."""
        self.silent_since.pop(src, None)
        job = self.jobs.get(m.number)
        if job is not None and self.id in self.preference_list(job.operation.key):
            own = self.versions.get(job.operation.key, ())
            super().on_fetched(self.id, Fetched(m.number, own))
        super().on_fetched(src, m)

    def on_handed_off(self, src: NodeId, m: HandedOff) -> None:
        """Record that a replica is up, so that its next outage gets a full hint window."""
        self.silent_since.pop(src, None)
        super().on_handed_off(src, m)

    # --- Blocking read repair ---

    def finish_read_phase(self, number: Ticket, found: tuple[Version, ...]) -> None:
        """If some of a read's replies were stale, update those replicas before responding."""
        job = self.jobs[number]
        stale = [replica for replica, versions in job.fetched if versions != found]
        if not (self.read_repair and stale and isinstance(job.operation, Get)):
            super().finish_read_phase(number, found)
            return
        current = tuple(replica for replica, _ in job.fetched if replica not in stale)
        self.jobs[number] = job._replace(keeping=found, kept=current)
        for replica in stale:
            self.send(replica, ReplicaWrite(number, job.operation.key, found))

    def repair(self, replica: NodeId, has: tuple[Version, ...], job: Job) -> None:
        """Do nothing, because Cassandra has had no background read repair since version 4.0."""

    # --- Hinted handoff ---

    def write(self, number: Ticket, versions: tuple[Version, ...]) -> None:
        """Send the write to all replicas, regardless of the consistency level."""
        key = self.jobs[number].operation.key
        self.overdue[number] = (key, versions, self.preference_list(key))
        self.set_timer(WriteOverdue(number), self.write_timeout_ms)
        super().write(number, versions)

    def on_replica_write_ack(self, src: NodeId, m: ReplicaWriteAck) -> None:
        """Record that a replica is up and has stored the write."""
        self.silent_since.pop(src, None)
        if m.number in self.overdue:
            key, versions, missing = self.overdue[m.number]
            missing = tuple(name for name in missing if name != src)
            self.overdue[m.number] = (key, versions, missing)
        super().on_replica_write_ack(src, m)

    def on_write_overdue(self, t: WriteOverdue) -> None:
        """Store a hint for each replica that hasn't replied, if it is within the hint window."""
        key, versions, missing = self.overdue.pop(t.number)
        for home in missing:
            since = self.silent_since.setdefault(home, self.now_ms)
            if self.now_ms - since <= self.hint_window_ms:
                self.send(self.id, ReplicaWrite(NO_TICKET, key, versions, home))
            else:
                self.note("no hint", home)

    def on_fall_back(self, t: FallBack) -> None:
        """At level ANY, acknowledge a write even if no replica has replied. A hint is enough."""
        job = self.jobs.get(t.number)
        if job is not None and job.keeping is not None and isinstance(job.operation, Put):
            self.finish(t.number, job)

    def count_acks(self, job: Job) -> int:
        """Return the number of home replicas that have acknowledged the write."""
        return len(set(job.kept) & set(self.preference_list(job.operation.key)))

    # --- Repair ---

    invokable_operation_types = (Repair,)

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Handle an operator's `Repair` command by sending every key to all of its replicas."""
        self.send(WORLD, Invoked(m.operation))
        if not isinstance(m.operation, Repair):
            self.send(WORLD, Returned("fail", f"{m.operation!r} is for a client to ask"))
            return
        for key, versions in sorted(self.versions.items()):
            for home in self.preference_list(key):
                self.send(home, ReplicaWrite(NO_TICKET, key, versions))
        self.send(WORLD, Returned("ok"))


def required_replies(level: str, n: int) -> int:
    """Return how many of `n` replicas must reply at a consistency level.

    >>> [required_replies(level, 3) for level in ("ONE", "QUORUM", "local_quorum", "ALL")]
    [1, 2, 2, 3]
    """
    if problem := _level_problem(level):
        raise ScenarioError(problem)
    name = _level_name(level)
    counts = {"ANY": 1, "ONE": 1, "TWO": 2, "THREE": 3, "QUORUM": majority(n), "ALL": n}
    return counts[_SAME_REPLIES.get(name, name)]


def _level_name(level: object) -> str:
    """Return Cassandra's spelling of a level such as "local quorum"."""
    return "_".join(str(level).upper().replace("-", " ").split())


def _level_problem(level: object, operation: object = None) -> str:
    """Say why a level is unknown or can't be used for the operation. Return "" if it can."""
    name, known = _level_name(level), (*LEVELS, *_SAME_REPLIES)
    if name not in known:
        return f"There is no level {level!r}. The consistency levels are {', '.join(known)}."
    if name == "ANY" and isinstance(operation, Get):
        return "A read can't use the level ANY, because a hint can't answer it. Use ONE or higher."
    if name in _SERIAL_LEVELS and isinstance(operation, Put):
        return (
            f"A plain write can't use the level {name}, which is for lightweight transactions "
            "and reads. Use a level such as QUORUM."
        )
    return ""

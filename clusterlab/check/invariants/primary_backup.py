"""Invariants of primary-backup replication, fencing tokens and leases.

Sources: Budhiraja, Marzullo, Schneider and Toueg, "The Primary-Backup Approach", 1993, section 2
(at most one primary, acknowledged updates survive a failover); Gray and Cheriton, "Leases", 1989;
Kleppmann, "How to do distributed locking", 2016 (fencing tokens).

The invariants read these fields and notes:

| name | meaning |
|---|---|
| field `role` | "leader" on the primary |
| field `epoch` | the primary's epoch, if epochs are noted; stale on a deposed primary |
| field `log` | records, each with the `client` and `operation` that created it |
| note `leader` | the epoch, noted by a node when it becomes primary |
| note `applied` | a write's fencing token, noted by the resource that applies the write |
| note `granted` | (holder, token), noted by the lock service |
| note `lease` | a `Lease`, noted by its holder |
| notes `invoke`, `return` | client requests and responses, which every client notes |
"""

from itertools import combinations, pairwise
from typing import Any, NamedTuple

from clusterlab.check.global_state import GlobalState
from clusterlab.check.preconditions import (
    HAS_LEADER,
    HAS_LEADER_NOTE,
    HAS_SUCCESSFUL_OPERATION,
    NotePrecondition,
)
from clusterlab.check.properties import Ghost, PredicateResult, Property, always
from clusterlab.core.history import AdminOperation
from clusterlab.core.node import NodeId

SERVING = "leader"

A_WRITE = NotePrecondition("a call of `self.note('applied', token)` by a resource", "applied")
A_GRANT = NotePrecondition("a call of `self.note('granted', (holder, token))`", "granted")
A_LEASE = NotePrecondition("a call of `self.note('lease', (start_ms, until_ms))`", "lease")

# --- single primary ----------------------------------------------------------------------------


@always("OnePrimary", reads=("role",), preconditions=(HAS_LEADER,))
def ONE_PRIMARY(world: GlobalState) -> PredicateResult:
    """Property Pb1: "at any time, there is at most one server whose state satisfies Prmy".

    A violation is called split brain.
    """
    serving = [n.id for n in world.having("role") if n.role == SERVING and n.id in world.up]
    return len(serving) <= 1 or f"{' and '.join(serving)} are primary at the same time"


def _begun(ghost: tuple[Any, ...], node: NodeId, name: str, data: Any) -> tuple[Any, ...]:
    return (*ghost, (data, node)) if name == "leader" else ghost


TERMS_OF_OFFICE = Ghost((), _begun)
"""A ghost variable with an (epoch, node) pair for each promotion, in order."""


@always("OneWriterPerEpoch", ghost=TERMS_OF_OFFICE, reads=(), preconditions=(HAS_LEADER_NOTE,))
def ONE_WRITER_PER_EPOCH(world: GlobalState) -> PredicateResult:
    """Each epoch has at most one primary, so the epoch identifies the author of a write."""
    for (a, one), (b, other) in combinations(world.ghost, 2):
        if a == b and one != other:
            return f"{one} and {other} both became primary in epoch {a}"
    return True


@always("EpochsGrow", ghost=TERMS_OF_OFFICE, reads=(), preconditions=(HAS_LEADER_NOTE,))
def EPOCHS_GROW(world: GlobalState) -> PredicateResult:
    """A new primary has a higher epoch than all earlier primaries."""
    for (a, one), (b, other) in pairwise(world.ghost):
        if b < a or (b == a and one != other):
            return (
                f"{other} became primary in epoch {b}, but {one} had already been primary in "
                f"epoch {a}"
            )
    return True


# --- acknowledged writes -----------------------------------------------------------------------


class Told(NamedTuple):
    """The pending and acknowledged client operations."""

    waiting: frozenset[tuple[NodeId, Any]] = frozenset()
    acked: frozenset[tuple[NodeId, Any]] = frozenset()
    newest: int | None = None
    """The highest epoch in which any node has become primary."""


def _listen(ghost: Told, node: NodeId, name: str, data: Any) -> Told:
    if name == "leader":
        return ghost._replace(newest=max(data, ghost.newest or 0))
    if name == "invoke" and not isinstance(data, AdminOperation):
        return ghost._replace(waiting=ghost.waiting | {(node, data)})
    if name == "invoke":  # the next result belongs to this request, and not to an earlier write
        return ghost._replace(waiting=frozenset(pair for pair in ghost.waiting if pair[0] != node))
    if name == "return":
        over = frozenset(pair for pair in ghost.waiting if pair[0] == node)
        done = over if data[0] == "ok" else frozenset()
        return ghost._replace(waiting=ghost.waiting - over, acked=ghost.acked | done)
    return ghost


ACKNOWLEDGED = Ghost(Told(), _listen)


@always(
    "AckedIsKept",
    ghost=ACKNOWLEDGED,
    reads=("role", "epoch", "log"),
    preconditions=(HAS_LEADER, HAS_SUCCESSFUL_OPERATION),
)
def ACKED_IS_KEPT(world: GlobalState) -> PredicateResult:
    """Durability: every acknowledged operation is in the log of every later primary.

    This assumes that the faults stay within what the protocol tolerates, and that logs are not
    compacted.
    """
    for node in world.having("role", "log"):
        if node.role != SERVING or node.id not in world.up:
            continue
        newest = world.ghost.newest
        if newest is not None and getattr(node, "epoch", newest) < newest:
            continue  # a deposed primary can't acknowledge any more writes
        has = {(getattr(r, "client", None), getattr(r, "operation", None)) for r in node.log}
        for client, operation in sorted(world.ghost.acked - has, key=repr):
            return (
                f"{node.id} is primary, but its log is missing {client}'s {operation!r}, which "
                "was acknowledged"
            )
    return True


# --- fences and leases -------------------------------------------------------------------------


class Applied(NamedTuple):
    """The highest token that each resource has applied, and the first stale write, if any."""

    newest: tuple[tuple[NodeId, int], ...] = ()
    late: tuple[NodeId, int, int] | None = None


def _apply(ghost: Applied, node: NodeId, name: str, data: Any) -> Applied:
    if name != "applied" or ghost.late is not None:
        return ghost
    newest = dict(ghost.newest)
    before = newest.get(node, data)
    if data < before:
        return ghost._replace(late=(node, data, before))
    return Applied(tuple(sorted({**newest, node: data}.items())))


@always("Fencing", ghost=Ghost(Applied(), _apply), reads=(), preconditions=(A_WRITE,))
def FENCING(world: GlobalState) -> PredicateResult:
    """A resource never accepts a lower token after a higher token, so stale holders can't write."""
    if world.ghost.late is None:
        return True
    resource, token, before = world.ghost.late
    return f"{resource} applied a write with token {token} after one with token {before}"


def _granted(ghost: tuple[Any, ...], _: NodeId, name: str, data: Any) -> tuple[Any, ...]:
    return (*ghost, data) if name == "granted" else ghost


@always("GrantsGrow", ghost=Ghost((), _granted), reads=(), preconditions=(A_GRANT,))
def GRANTS_GROW(world: GlobalState) -> PredicateResult:
    """Each lock grant has a higher fencing token than all earlier grants."""
    for (one, before), (other, token) in pairwise(world.ghost):
        if token <= before:
            return (
                f"{other} was granted the lock with token {token}, but {one} had already received "
                f"token {before}"
            )
    return True


class Lease(NamedTuple):
    """The interval in which a node believes that it holds the lease, in ms on the shared clock."""

    start_ms: int
    until_ms: int


def _grant(ghost: frozenset[Any], node: NodeId, name: str, data: Any) -> frozenset[Any]:
    return ghost | {(node, *data)} if name == "lease" else ghost


@always("LeasesDisjoint", ghost=Ghost(frozenset(), _grant), reads=(), preconditions=(A_LEASE,))
def LEASES_DISJOINT(world: GlobalState) -> PredicateResult:
    """No two leases overlap, given the model's bound on clock error."""
    for (a, *one), (b, *other) in combinations(sorted(world.ghost), 2):
        if a != b and max(one[0], other[0]) < min(one[1], other[1]):
            return (
                f"two leases overlap: {a} holds one from {one[0]} to {one[1]} ms, and {b} from "
                f"{other[0]} to {other[1]} ms"
            )
    return True


SAFETY: tuple[Property, ...] = (
    *(ONE_PRIMARY, ONE_WRITER_PER_EPOCH, EPOCHS_GROW, ACKED_IS_KEPT),
    *(FENCING, GRANTS_GROW, LEASES_DISJOINT),
)
"""All invariants in this module. Omit any that your protocol doesn't guarantee."""

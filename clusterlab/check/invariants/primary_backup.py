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
from clusterlab.check.properties import Ghost, PredicateResult, always
from clusterlab.core.display.sentences import name_operation
from clusterlab.core.history import AdminOperation
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Buy

PRIMARY_ROLE = "leader"

HAS_APPLIED_NOTE = NotePrecondition(
    "a call of `self.note('applied', token)` by a resource", "applied"
)
HAS_GRANTED_NOTE = NotePrecondition("a call of `self.note('granted', (holder, token))`", "granted")
HAS_LEASE_NOTE = NotePrecondition("a call of `self.note('lease', (start_ms, until_ms))`", "lease")

# --- single primary ----------------------------------------------------------------------------


@always("OnePrimary", reads=("role",), preconditions=(HAS_LEADER,))
def ONE_PRIMARY(state: GlobalState) -> PredicateResult:
    """Property Pb1: "at any time, there is at most one server whose state satisfies Prmy".

    A violation is called split brain.
    """
    primaries = [n.id for n in state.having("role") if n.role == PRIMARY_ROLE and n.id in state.up]
    return len(primaries) <= 1 or f"{' and '.join(primaries)} are primary at the same time"


def _track_promotions(
    ghost: tuple[Any, ...], node: NodeId, name: str, data: Any
) -> tuple[Any, ...]:
    return (*ghost, (data, node)) if name == "leader" else ghost


PROMOTIONS = Ghost((), _track_promotions)
"""A ghost variable with an (epoch, node) pair for each promotion, in order."""


@always("OneWriterPerEpoch", ghost=PROMOTIONS, reads=(), preconditions=(HAS_LEADER_NOTE,))
def ONE_WRITER_PER_EPOCH(state: GlobalState) -> PredicateResult:
    """Each epoch has at most one primary, so the epoch identifies the author of a write."""
    for (a, first), (b, second) in combinations(state.ghost, 2):
        if a == b and first != second:
            return f"{first} and {second} both became primary in epoch {a}"
    return True


@always("EpochsGrow", ghost=PROMOTIONS, reads=(), preconditions=(HAS_LEADER_NOTE,))
def EPOCHS_GROW(state: GlobalState) -> PredicateResult:
    """A new primary has a higher epoch than all earlier primaries."""
    for (a, first), (b, second) in pairwise(state.ghost):
        if b < a or (b == a and first != second):
            return (
                f"{second} became primary in epoch {b}, but {first} had already been primary in "
                f"epoch {a}"
            )
    return True


# --- acknowledged writes -----------------------------------------------------------------------


class ClientOperations(NamedTuple):
    """The pending and acknowledged client operations."""

    pending: frozenset[tuple[NodeId, Any]] = frozenset()
    acked: frozenset[tuple[NodeId, Any]] = frozenset()
    highest_epoch: int | None = None
    """The highest epoch in which any node has become primary."""


def _track_operations(
    ghost: ClientOperations, node: NodeId, name: str, data: Any
) -> ClientOperations:
    if name == "leader":
        return ghost._replace(highest_epoch=max(data, ghost.highest_epoch or 0))
    if name == "invoke" and not isinstance(data, AdminOperation):
        return ghost._replace(pending=ghost.pending | {(node, data)})
    if name == "invoke":  # the next result belongs to this request, and not to an earlier write
        return ghost._replace(pending=frozenset(pair for pair in ghost.pending if pair[0] != node))
    if name == "return":
        finished = frozenset(pair for pair in ghost.pending if pair[0] == node)
        acknowledged = finished if data[0] == "ok" else frozenset()
        return ghost._replace(pending=ghost.pending - finished, acked=ghost.acked | acknowledged)
    return ghost


ACKNOWLEDGED = Ghost(ClientOperations(), _track_operations)


@always(
    "AckedIsKept",
    ghost=ACKNOWLEDGED,
    reads=("role", "epoch", "log"),
    preconditions=(HAS_LEADER, HAS_SUCCESSFUL_OPERATION),
)
def ACKED_IS_KEPT(state: GlobalState) -> PredicateResult:
    """Durability: every acknowledged operation is in the log of every later primary.

    This assumes that the faults stay within what the protocol tolerates, and that logs are not
    compacted.
    """
    for node in state.having("role", "log"):
        if node.role != PRIMARY_ROLE or node.id not in state.up:
            continue
        highest_epoch = state.ghost.highest_epoch
        if highest_epoch is not None and getattr(node, "epoch", highest_epoch) < highest_epoch:
            continue  # a deposed primary can't acknowledge any more writes
        logged = {(getattr(r, "client", None), getattr(r, "operation", None)) for r in node.log}
        for client, operation in sorted(state.ghost.acked - logged, key=repr):
            is_ticket = isinstance(operation, Buy)
            write = (
                name_operation(operation, is_acknowledged=True)
                if is_ticket
                else f"{client}'s {operation!r}"
            )
            return f"{node.id} is primary, but its log is missing {write}, which was acknowledged"
    return True


# --- fences and leases -------------------------------------------------------------------------


class AppliedTokens(NamedTuple):
    """The highest token that each resource has applied, and the first stale write, if any."""

    highest: tuple[tuple[NodeId, int], ...] = ()
    stale_write: tuple[NodeId, int, int] | None = None


def _track_tokens(ghost: AppliedTokens, node: NodeId, name: str, data: Any) -> AppliedTokens:
    if name != "applied" or ghost.stale_write is not None:
        return ghost
    highest = dict(ghost.highest)
    before = highest.get(node, data)
    if data < before:
        return ghost._replace(stale_write=(node, data, before))
    return AppliedTokens(tuple(sorted({**highest, node: data}.items())))


@always(
    "Fencing",
    ghost=Ghost(AppliedTokens(), _track_tokens),
    reads=(),
    preconditions=(HAS_APPLIED_NOTE,),
)
def FENCING(state: GlobalState) -> PredicateResult:
    """A resource never accepts a lower token after a higher token, so stale holders can't write."""
    if state.ghost.stale_write is None:
        return True
    resource, token, before = state.ghost.stale_write
    return f"{resource} applied a write with token {token} after one with token {before}"


def _track_grants(ghost: tuple[Any, ...], _: NodeId, name: str, data: Any) -> tuple[Any, ...]:
    return (*ghost, data) if name == "granted" else ghost


@always("GrantsGrow", ghost=Ghost((), _track_grants), reads=(), preconditions=(HAS_GRANTED_NOTE,))
def GRANTS_GROW(state: GlobalState) -> PredicateResult:
    """Each lock grant has a higher fencing token than all earlier grants."""
    for (first, before), (second, token) in pairwise(state.ghost):
        if token <= before:
            return (
                f"{second} was granted the lock with token {token}, but {first} had already "
                f"received token {before}"
            )
    return True


class Lease(NamedTuple):
    """The interval in which a node believes that it holds the lease, in ms on the shared clock."""

    start_ms: int
    until_ms: int


def _track_leases(ghost: frozenset[Any], node: NodeId, name: str, data: Any) -> frozenset[Any]:
    return ghost | {(node, *data)} if name == "lease" else ghost


@always(
    "LeasesDisjoint",
    ghost=Ghost(frozenset(), _track_leases),
    reads=(),
    preconditions=(HAS_LEASE_NOTE,),
)
def LEASES_DISJOINT(state: GlobalState) -> PredicateResult:
    """No two leases overlap, given the model's bound on clock error."""
    for (a, *first), (b, *second) in combinations(sorted(state.ghost), 2):
        if a != b and max(first[0], second[0]) < min(first[1], second[1]):
            return (
                f"two leases overlap: {a} holds one from {first[0]} to {first[1]} ms, and {b} from "
                f"{second[0]} to {second[1]} ms"
            )
    return True

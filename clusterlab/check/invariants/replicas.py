"""Invariants for any replicated log whose nodes implement `Node.replica_state`.

Fuzzing and model checking add these invariants automatically. They hold for Raft, Viewstamped
Replication and Multi-Paxos. Each one remembers the whole run, so a violation is found even if the
first node involved has since crashed or compacted its log.
"""

from collections.abc import Callable, Iterable
from typing import Any, TypeAlias

from clusterlab.check.global_state import GlobalState
from clusterlab.check.preconditions import NodePrecondition
from clusterlab.check.properties import Ghost, PredicateResult, Property, always
from clusterlab.check.replica_notes import (
    BECAME_LEADER,
    COMMITTED_ENTRY,
    LOST_ENTRY,
    STORED_ENTRY,
    has_replica_state,
)
from clusterlab.check.step_notes import NoteGhost
from clusterlab.core.node import Node, NodeId
from clusterlab.core.values import canonical_key
from clusterlab.core.values.frozen import is_hashable
from clusterlab.replay.changes import abbreviate

HAS_REPLICA_STATE = NodePrecondition("a node with a `replica_state` method", has_replica_state)

AgreementRecord: TypeAlias = tuple[dict[Any, Any], Any]
"""A ghost's value: the first value seen for each key, and the first conflict or None."""


def _agreement_ghost(note: str, split: Callable[[NodeId, Any], tuple[Any, Any]]) -> Ghost:
    """Return a ghost that records a conflict if two notes give one key different values."""

    def fold(record: AgreementRecord, node: NodeId, name: str, data: Any) -> AgreementRecord:
        known, conflict = record
        if name != note or conflict is not None:
            return record
        key, value = split(node, data)
        key = key if is_hashable(key) else canonical_key(key)
        if key not in known:
            return {**known, key: value}, None
        return record if known[key] == value else (known, (node, data, known[key]))

    return NoteGhost(({}, None), fold, note=note)


def _in_group(group: Any) -> str:
    return "" if group is None else f" of group {group}"


def _format_pair(first: Any, second: Any) -> tuple[str, str]:
    """Format two commands, in full if their short forms look the same."""
    short = abbreviate(first, exact=True), abbreviate(second, exact=True)
    return short if short[0] != short[1] else (repr(first), repr(second))


_LEADERS = _agreement_ghost(BECAME_LEADER, lambda node, data: (data, node))
_ENTRIES = _agreement_ghost(STORED_ENTRY, lambda _, data: (data[:-1], data[-1]))
_COMMITTED = _agreement_ghost(COMMITTED_ENTRY, lambda _, data: (data[:-1], data[-1]))
_LOST = NoteGhost(
    None,
    lambda lost, node, name, data: (node, data) if name == LOST_ENTRY else lost,
    note=LOST_ENTRY,
)


@always("OneLeaderPerEpoch", ghost=_LEADERS, reads=(), preconditions=(HAS_REPLICA_STATE,))
def ONE_LEADER_PER_EPOCH(state: GlobalState) -> PredicateResult:
    """At most one node is ever the leader of an epoch."""
    if state.ghost[1] is None:
        return True
    node, (group, epoch), first = state.ghost[1]
    return (
        f"{node} became the leader{_in_group(group)} in epoch {epoch}, but {first} was already "
        "elected in that epoch"
    )


@always("LogsMatch", ghost=_ENTRIES, reads=(), preconditions=(HAS_REPLICA_STATE,))
def LOGS_MATCH(state: GlobalState) -> PredicateResult:
    """Entries with the same index and epoch have the same command.

    Raft also guarantees that all earlier entries match. Multi-Paxos doesn't, so that isn't checked.
    """
    if state.ghost[1] is None:
        return True
    node, (group, index, epoch, command), first = state.ghost[1]
    new, old = _format_pair(command, first)
    return (
        f"{node} stored {new} at index {index}{_in_group(group)} with epoch {epoch}, but {old} was "
        "stored earlier with the same index and epoch"
    )


@always("CommittedEntriesStay", ghost=_LOST, reads=(), preconditions=(HAS_REPLICA_STATE,))
def COMMITTED_ENTRIES_STAY(state: GlobalState) -> PredicateResult:
    """A running node never changes or removes a committed entry, except by compacting its log."""
    if state.ghost is None:
        return True
    node, (index, command, replacements) = state.ghost
    if not replacements:
        return f"{node} removed its committed entry {index}, {abbreviate(command, exact=True)}"
    old, new = _format_pair(command, replacements[0])
    return f"{node} replaced its committed entry {index}, {old}, with {new}"


@always("ReplicasAgree", ghost=_COMMITTED, reads=(), preconditions=(HAS_REPLICA_STATE,))
def REPLICAS_AGREE(state: GlobalState) -> PredicateResult:
    """All replicas commit, and therefore apply, the same command at each index."""
    if state.ghost[1] is None:
        return True
    node, (group, index, command), first = state.ghost[1]
    new, old = _format_pair(command, first)
    return (
        f"{node} committed {new} at index {index}{_in_group(group)}, but {old} was committed "
        "earlier at that index"
    )


SAFETY = (ONE_LEADER_PER_EPOCH, LOGS_MATCH, COMMITTED_ENTRIES_STAY, REPLICAS_AGREE)


def with_replica_invariants(
    properties: Iterable[Property], nodes: Iterable[Node]
) -> tuple[Property, ...]:
    """Return the properties, followed by `SAFETY` if any node implements `replica_state`."""
    properties = tuple(properties)
    if not any(map(has_replica_state, nodes)):
        return properties
    names = {prop.name for prop in properties}
    return (*properties, *(prop for prop in SAFETY if prop.name not in names))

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
from clusterlab.core.node import Node, NodeId
from clusterlab.core.values import freeze
from clusterlab.replay.changes import abbreviate

A_REPLICA = NodePrecondition("a node with a `replica_state` method", has_replica_state)

Memory: TypeAlias = tuple[dict[Any, Any], Any]
"""A ghost's value: the first value seen for each key, and the first conflict or None."""


def _agreement(note: str, split: Callable[[NodeId, Any], tuple[Any, Any]]) -> Ghost:
    """Return a ghost that records a conflict if two notes give one key different values."""

    def fold(memory: Memory, node: NodeId, name: str, data: Any) -> Memory:
        known, conflict = memory
        if name != note or conflict is not None:
            return memory
        key, value = split(node, data)
        key = key if _is_hashable(key) else freeze(key)
        if key not in known:
            return {**known, key: value}, None
        return memory if known[key] == value else (known, (node, data, known[key]))

    return Ghost(({}, None), fold)


def _is_hashable(value: Any) -> bool:
    try:
        hash(value)
    except TypeError:
        return False
    return True


def _in_group(group: Any) -> str:
    return "" if group is None else f" of group {group}"


def _both(first: Any, second: Any) -> tuple[str, str]:
    """Format two commands, in full if their short forms look the same."""
    short = abbreviate(first, exact=True), abbreviate(second, exact=True)
    return short if short[0] != short[1] else (repr(first), repr(second))


_LEADERS = _agreement(BECAME_LEADER, lambda node, data: (data, node))
_ENTRIES = _agreement(STORED_ENTRY, lambda _, data: (data[:-1], data[-1]))
_COMMITTED = _agreement(COMMITTED_ENTRY, lambda _, data: (data[:-1], data[-1]))
_LOST = Ghost(None, lambda lost, node, name, data: (node, data) if name == LOST_ENTRY else lost)


@always("OneLeaderPerEpoch", ghost=_LEADERS, reads=(), preconditions=(A_REPLICA,))
def ONE_LEADER_PER_EPOCH(world: GlobalState) -> PredicateResult:
    """At most one node is ever the leader of an epoch."""
    if world.ghost[1] is None:
        return True
    node, (group, epoch), first = world.ghost[1]
    return (
        f"{node} became the leader{_in_group(group)} in epoch {epoch}, but {first} was already "
        "elected in that epoch"
    )


@always("LogsMatch", ghost=_ENTRIES, reads=(), preconditions=(A_REPLICA,))
def LOGS_MATCH(world: GlobalState) -> PredicateResult:
    """Entries with the same index and epoch have the same command.

    Raft also guarantees that all earlier entries match. Multi-Paxos doesn't, so that isn't checked.
    """
    if world.ghost[1] is None:
        return True
    node, (group, index, epoch, command), first = world.ghost[1]
    new, old = _both(command, first)
    return (
        f"{node} stored {new} at index {index}{_in_group(group)} with epoch {epoch}, but {old} was "
        "stored earlier with the same index and epoch"
    )


@always("CommittedEntriesStay", ghost=_LOST, reads=(), preconditions=(A_REPLICA,))
def COMMITTED_ENTRIES_STAY(world: GlobalState) -> PredicateResult:
    """A running node never changes or removes a committed entry, except by compacting its log."""
    if world.ghost is None:
        return True
    node, (index, command, replacements) = world.ghost
    if not replacements:
        return f"{node} removed its committed entry {index}, {abbreviate(command, exact=True)}"
    old, new = _both(command, replacements[0])
    return f"{node} replaced its committed entry {index}, {old}, with {new}"


@always("ReplicasAgree", ghost=_COMMITTED, reads=(), preconditions=(A_REPLICA,))
def REPLICAS_AGREE(world: GlobalState) -> PredicateResult:
    """All replicas commit, and therefore apply, the same command at each index."""
    if world.ghost[1] is None:
        return True
    node, (group, index, command), first = world.ghost[1]
    new, old = _both(command, first)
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

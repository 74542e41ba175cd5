"""Invariants that notice a weakened log at once, long before a client could see the damage."""

from collections.abc import Mapping
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.properties import Ghost, PredicateResult, Property, always
from clusterlab.check.replica_notes import DROPPED_ENTRY
from clusterlab.core.display.words import join_with_and
from clusterlab.core.node import NodeId
from clusterlab.core.replica import ReplicaState, split_entry
from clusterlab.replay.changes import abbreviate

STORED_ON_MAJORITY = "StoredOnMajority"

_DROPPED = Ghost(None, lambda old, node, name, data: (node, data) if name == DROPPED_ENTRY else old)


@always("AcceptedEntriesStay", ghost=_DROPPED, reads=())
def ACCEPTED_ENTRIES_STAY(state: GlobalState) -> PredicateResult:  # noqa: N802 - a property is a constant
    """A server keeps the entries of its current epoch, because the leader may have counted them."""
    if state.ghost is None:
        return True
    node, (index, epoch, command) = state.ghost
    return (
        f"{node} removed entry {index}, {abbreviate(command, exact=True)}, which it had accepted "
        f"in its current epoch {epoch}, so the leader may already count on it"
    )


def entry_at(state: ReplicaState, index: int) -> Any:
    """Return the entry at an index of a replica's log, or None."""
    if isinstance(state.log, Mapping):
        return state.log.get(index)
    log, offset = state.log or (), index - state.snapshot_index - 1
    return log[offset] if 0 <= offset < len(log) else None


def missing_copies(states: Mapping[NodeId, ReplicaState], copies: int) -> str:
    """Describe the latest committed entry if fewer than `copies` of these replicas store it."""
    name = max(states, key=lambda name: states[name].commit_index)
    index = states[name].commit_index
    committed = entry_at(states[name], index)

    def has_it(state: ReplicaState) -> bool:
        if index <= state.snapshot_index:
            return True
        entry = entry_at(state, index)
        return entry is not None and (
            committed is None or split_entry(entry)[1] == split_entry(committed)[1]
        )

    holders = [other for other, state in states.items() if has_it(state)]
    if len(holders) >= copies:
        return ""
    where = f"only on {join_with_and(holders)}" if holders else "on no running server"
    return f"{name} has committed entry {index}, but that entry is stored {where}"


def stored_on_majority(groups: Mapping[str, tuple[NodeId, ...]], copies: int) -> Property:
    """Return the invariant that `copies` servers of a group store its latest committed entry.

    An entry in a snapshot counts. So does every crashed server, because its log can't be read.
    """

    def is_stored(state: GlobalState) -> PredicateResult:
        for servers in groups.values():
            up = {name: state[name].replica_state() for name in servers if name in state.up}
            if up and (problem := missing_copies(up, copies - len(servers) + len(up))):
                return problem
        return True

    return always(STORED_ON_MAJORITY, is_stored)

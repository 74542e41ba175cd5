"""Invariants of Raft, named as in etcd's TLA+ specification.

Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended
Version)", 2014, Figure 3 and section 5; `tla/etcdraft.tla` in etcd-io/raft, which defines these
invariants under the same names.

The invariants read the fields `current_term`, `voted_for`, `log` (entries with a `term`),
`commit_index`, `last_applied`, `role`, `next_index` and `match_index`. They also read the notes
`leader` (with the term) and `commit` (with the index). An entry counts as committed if it is at or
below some server's commit index.

A crashed server is represented by its state on disk. See `raft_logs` for how compacted logs are
compared, and `raft_snapshots` for the invariants of snapshots.
"""

from collections.abc import Callable, Iterator
from itertools import combinations
from typing import Any, NamedTuple

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.invariants.raft_logs import (
    LOG_FIELDS,
    Log,
    commit_index,
    commit_indexes,
    compare_logs,
    entries,
    format_committed,
    format_log,
    format_missing,
    last_committed,
    offset,
    servers,
    votes_as_if_log_reached,
)
from clusterlab.check.preconditions import HAS_LEADER, HAS_LEADER_NOTE, NodePrecondition
from clusterlab.check.properties import (
    Ghost,
    PredicateResult,
    Property,
    always,
    always_step,
    sometimes,
)
from clusterlab.core.node import NodeId
from clusterlab.core.quorum import majority

LEADER = "leader"


# --- elections ---------------------------------------------------------------------------------


class Leadership(NamedTuple):
    """A node that became leader, and the term in which it was elected."""

    term: int
    leader: NodeId


def _track_leaders(
    ghost: frozenset[Leadership], node: NodeId, name: str, data: Any
) -> frozenset[Leadership]:
    return ghost | {Leadership(data, node)} if name == "leader" else ghost


LEADERS = Ghost(frozenset(), _track_leaders)
"""All leaders so far, with their terms."""


@always("ElectionSafety", ghost=LEADERS, reads=(), preconditions=(HAS_LEADER_NOTE,))
def ELECTION_SAFETY(state: GlobalState) -> PredicateResult:
    """Figure 3: "at most one leader can be elected in a given term"."""
    leaderships: frozenset[Leadership] = state.ghost
    if len({first.term for first in leaderships}) == len(leaderships):
        return True
    first, second = next(
        (a, b) for a, b in combinations(sorted(leaderships), 2) if a.term == b.term
    )
    return f"{first.leader} and {second.leader} both became leader of term {first.term}"


@always("MoreThanOneLeaderInv", reads=("role", "current_term", "log"), preconditions=(HAS_LEADER,))
def AT_MOST_ONE_LEADER_PER_TERM(state: GlobalState) -> PredicateResult:
    """No two servers are leader of the same term at once. ElectionSafety is stronger."""
    leaders = [server for server in servers(state) if server.role == LEADER]
    for a, b in combinations(leaders, 2):
        if a.current_term == b.current_term:
            return f"{a.id} and {b.id} are both leader of term {a.current_term}"
    return True


@always("ElectionSafetyInv", reads=(*LOG_FIELDS, "role"), preconditions=(HAS_LEADER,))
def ELECTION_SAFETY_INV(state: GlobalState) -> PredicateResult:
    """No server has more entries from a term than that term's leader has.

    This holds because only the leader creates entries in its term.
    """
    for leader in servers(state):
        if leader.role != LEADER:
            continue
        term, logs = leader.current_term, compare_logs(state).logs
        own = _last_of_term(logs[leader.id], term)
        for other, log in logs.items():
            if log.last_index > own and (index := _last_of_term(log, term)) > own:
                return (
                    f"{other} has an entry from term {term} at index {index}, but {leader.id}, the "
                    "leader of that term, doesn't"
                )
    return True


def _last_of_term(log: Log, term: int) -> int:
    latest_first = log.terms[::-1]
    return log.last_index - latest_first.index(term) if term in latest_first else log.offset


HANDLES_RAFT_MESSAGES = NodePrecondition(
    "a node that handles `RequestVote` or `AppendEntries` messages",
    lambda node: hasattr(node, "on_request_vote") or hasattr(node, "on_append_entries"),
)


@always(
    "MessageTermsLtCurrentTerm",
    reads=("current_term", "log"),
    messages=("RequestVote", "VoteReply", "AppendEntries", "AppendReply"),
    preconditions=(HANDLES_RAFT_MESSAGES,),
)
def MESSAGE_TERMS(state: GlobalState) -> PredicateResult:
    """No message has a higher term than its sender's current term, even after a crash."""
    terms = {server.id: server.current_term for server in servers(state)}
    for src, dst, msg in state.messages:
        if src in terms and getattr(msg, "term", 0) > terms[src]:
            return f"{src} sent {msg!r} to {dst}, but its own term is only {terms[src]}"
    return True


# --- logs --------------------------------------------------------------------------------------


@always("LogMatching", reads=LOG_FIELDS)
def LOG_MATCHING(state: GlobalState) -> PredicateResult:
    """Figure 3: "if two logs contain an entry with the same index and term, then the logs are
    identical in all entries up through the given index"."""
    comparison = compare_logs(state)
    for (a, b), conflict in comparison.conflicts.items():
        first, second = comparison.logs[a], comparison.logs[b]
        for k in range(min(first.last_index, second.last_index), conflict - 1, -1):
            term = first.terms[k - first.offset - 1]
            if second.terms[k - second.offset - 1] == term:
                return (
                    f"{a} and {b} both have an entry from term {term} at index {k}, but their logs "
                    f"up to that index differ: {a} has {format_log(state[a])}, and {b} has "
                    f"{format_log(state[b])}"
                )
    return True


@always(
    "LeaderCompleteness", reads=(*LOG_FIELDS, "commit_index", "role"), preconditions=(HAS_LEADER,)
)
def LEADER_COMPLETENESS(state: GlobalState) -> PredicateResult:
    """Figure 3: "if a log entry is committed in a given term, then that entry will be present in
    the logs of the leaders for all higher-numbered terms"."""
    all_servers = servers(state)
    for leader in all_servers:
        if leader.role != LEADER:
            continue
        reach, committed = compare_logs(state).reach[leader.id], commit_indexes(state)
        for other in all_servers:
            # A server's committed entries were committed in its current term or earlier. The leader
            # of that same term must have them too, because it either committed them or had them
            # when it was elected.
            lacks_committed = reach[other.id] < committed[other.id]
            if lacks_committed and other.current_term <= leader.current_term:
                return (
                    f"{other.id} has committed {format_missing(other, leader)}, but {leader.id}, "
                    f"the leader of term {leader.current_term}, doesn't have it"
                )
    return True


def _log_conflicts(
    state: GlobalState, last_compared: Callable[[NodeView], int]
) -> Iterator[tuple[NodeView, NodeView, int]]:
    """Yield (a, b, index) for each pair of servers whose logs differ.

    Only indexes up to the lower of `last_compared(a)` and `last_compared(b)` are compared.
    """
    for (first, second), index in compare_logs(state).conflicts.items():
        a, b = state[first], state[second]
        if index <= min(last_compared(a), last_compared(b)):
            yield a, b, index


@always("StateMachineSafety", reads=(*LOG_FIELDS, "last_applied"))
def STATE_MACHINE_SAFETY(state: GlobalState) -> PredicateResult:
    """Figure 3: "if a server has applied a log entry at a given index to its state machine, no
    other server will ever apply a different log entry for the same index"."""
    for a, b, index in _log_conflicts(state, lambda server: int(server.last_applied)):
        first, second = (entries(server)[index - offset(server) - 1] for server in (a, b))
        return f"{a.id} and {b.id} applied different entries at index {index}: {first} and {second}"
    return True


@always("LogInv", reads=(*LOG_FIELDS, "commit_index"))
def LOG_INV(state: GlobalState) -> PredicateResult:
    """Any two servers have the same entries up to the lower of their commit indices."""
    for a, b, index in _log_conflicts(state, commit_index):
        first, second = (entries(server)[index - offset(server) - 1] for server in (a, b))
        return (
            f"{a.id} and {b.id} committed different entries at index {index}: {first} and {second}"
        )
    return True


@always("QuorumLogInv", reads=(*LOG_FIELDS, "commit_index"))
def QUORUM_LOG_INV(state: GlobalState) -> PredicateResult:
    """Every quorum includes a server that has all committed entries on disk.

    If a server has lost entries but still votes as if it had them, it counts as having them.
    """
    comparison = compare_logs(state)
    quorum = majority(len(comparison.logs))
    for name, last in commit_indexes(state).items():
        behind = [
            other
            for other, log in comparison.logs.items()
            if log.last_on_disk < last or comparison.reach[other][name] < last
        ]
        if len(behind) < quorum:
            continue
        server = state[name]
        lacking = [
            state[other]
            for other in behind
            if not votes_as_if_log_reached(state[other], last_committed(server))
        ]
        # If a majority lacks the entries, that majority is a quorum without them.
        if len(lacking) >= quorum:
            return (
                f"{server.id} has committed {format_missing(server, *lacking)}, but a majority "
                f"({', '.join(other.id for other in lacking)}) doesn't have it on disk"
            )
    return True


@always("CommittedIsDurable", reads=(*LOG_FIELDS, "commit_index"))
def COMMITTED_IS_DURABLE(state: GlobalState) -> PredicateResult:
    """A server's commit index never exceeds the length of its on-disk log after a step."""
    logs = compare_logs(state).logs
    for server in servers(state):
        last_on_disk = logs[server.id].last_on_disk
        if server.commit_index > last_on_disk:
            return (
                f"{server.id} has commit index {server.commit_index}, but its log on disk ends at "
                f"index {last_on_disk}"
            )
    return True


@always("MoreUpToDateCorrect", reads=(*LOG_FIELDS, "commit_index"))
def MORE_UP_TO_DATE_CORRECT(state: GlobalState) -> PredicateResult:
    """§5.4.1: if log A is at least as up-to-date as log B, A has all of B's committed entries."""
    comparison, committed = compare_logs(state), commit_indexes(state)
    for name, reach in comparison.reach.items():
        for other, last in committed.items():
            if last <= reach[other]:
                continue
            a, b = state[name], state[other]
            if comparison.end(a) >= comparison.end(b):
                return (
                    f"{a.id}'s log {format_log(a)} is at least as up-to-date as {b.id}'s, but "
                    f"doesn't contain all of {b.id}'s committed entries {format_committed(b)}"
                )
    return True


@always(
    "IndicesInOrder",
    reads=(*LOG_FIELDS, "commit_index", "last_applied", "role", "match_index", "next_index"),
)
def INDICES_IN_ORDER(state: GlobalState) -> PredicateResult:
    """A server's indexes are consistent, and the terms in its log never decrease.

    Specifically, last_applied <= commit_index <= last index. On a leader, each peer has
    match_index <= last index and next_index > match_index.
    """
    logs, commits = compare_logs(state).logs, commit_indexes(state)
    for server in servers(state):
        log, committed = logs[server.id], commits[server.id]
        applied, last = max(server.last_applied, log.offset), log.last_index
        # Skip crashed servers, whose disks may store only one of these indexes.
        if server.id in state.up and not applied <= committed <= last:
            return (
                f"{server.id}'s indexes are out of order: last_applied is {applied}, commit_index "
                f"is {committed}, and the last log index is {last}"
            )
        precedes_snapshot = log.offset and log.terms and log.terms[0] < server.snapshot.last_term
        if precedes_snapshot or not log.has_ordered_terms:
            return f"the terms in {server.id}'s log decrease: {format_log(server)}"
        for peer, match in server.match_index.items() if server.role == LEADER else ():
            if match > last or server.next_index[peer] <= match:
                return (
                    f"{server.id} has inconsistent indexes for {peer}: match_index is {match}, "
                    f"next_index is {server.next_index[peer]}, and the last log index is {last}"
                )
    return True


# --- steps -------------------------------------------------------------------------------------


@always_step("LeaderAppendOnly", preconditions=(HAS_LEADER,))
def LEADER_APPEND_ONLY(before: NodeView, after: NodeView) -> PredicateResult:
    """Figure 3: "a leader never overwrites or deletes entries in its log; it only appends new
    entries"."""
    if not hasattr(before, "current_term") or not before.role == after.role == LEADER:
        return True
    old, new = Log(before), Log(after)
    if new.last_index >= old.last_index and old.first_difference(new, old.last_index) is None:
        return True
    return (
        f"the leader {after.id} deleted or overwrote entries: its log changed from "
        f"{format_log(before)} to {format_log(after)}"
    )


@always_step("IndicesMonotonic")
def INDICES_MONOTONIC(before: NodeView, after: NodeView) -> PredicateResult:
    """Like MONOTONIC, but match_index may decrease, which happens if a disk loses entries."""
    if not hasattr(before, "current_term"):
        return True
    for name in ("current_term", "commit_index", "last_applied"):
        old, new = getattr(before, name), getattr(after, name)
        if new < old:
            return f"{after.id}'s {name} decreased from {old} to {new}"
    return True


@always_step("Monotonic")
def MONOTONIC(before: NodeView, after: NodeView) -> PredicateResult:
    """Terms, commit indexes and applied indexes never decrease.

    Within a term, match_index never decreases either.
    """
    result = INDICES_MONOTONIC.predicate(before, after)
    if result is not True or not hasattr(before, "current_term"):
        return result
    is_same_leadership = (
        before.role == after.role == LEADER and before.current_term == after.current_term
    )
    for peer, match in before.match_index.items() if is_same_leadership else ():
        new_match = after.match_index.get(peer, match)  # removed peers have no match index
        if new_match < match:
            return f"{after.id}'s match_index for {peer} decreased from {match} to {new_match}"
    return True


@always_step("MonotonicAcrossRestarts", across_crashes=True)
def MONOTONIC_ACROSS_RESTARTS(before: NodeView, after: NodeView) -> PredicateResult:
    """§5.1, §5.2, §7: a server's term, vote and snapshot never regress, even across a crash.

    The exception is a corrupted snapshot, provided that the server has detected the corruption.
    """
    if not hasattr(before, "current_term"):
        return True
    if after.current_term < before.current_term:
        return f"{after.id}'s term decreased from {before.current_term} to {after.current_term}"
    if offset(after) < offset(before) and not votes_as_if_log_reached(
        after, (before.snapshot.last_term, offset(before))
    ):
        return f"{after.id}'s snapshot index decreased from {offset(before)} to {offset(after)}"
    if after.current_term == before.current_term and before.voted_for not in (
        None,
        after.voted_for,
    ):
        return (
            f"{after.id}'s vote in term {after.current_term} changed from {before.voted_for} to "
            f"{after.voted_for}"
        )
    return True


# --- conditions that guard against vacuous checks ------------------------------------------------

LEADER_ELECTED = sometimes(
    "a leader is elected",
    lambda state: any(server.role == LEADER for server in servers(state)),
    reads=("current_term", "log", "role"),
)

ENTRY_COMMITTED = sometimes(
    "an entry is committed",
    lambda state: any(server.commit_index > 0 for server in servers(state)),
    reads=("current_term", "log", "commit_index"),
)

SAFETY: tuple[Property, ...] = (
    *(ELECTION_SAFETY, LOG_MATCHING, LEADER_COMPLETENESS, STATE_MACHINE_SAFETY, LOG_INV),
    *(QUORUM_LOG_INV, COMMITTED_IS_DURABLE, MORE_UP_TO_DATE_CORRECT, INDICES_IN_ORDER),
    *(LEADER_APPEND_ONLY, MONOTONIC, MONOTONIC_ACROSS_RESTARTS),
)

ALL: tuple[Property, ...] = (
    *SAFETY,
    AT_MOST_ONE_LEADER_PER_TERM,
    ELECTION_SAFETY_INV,
    MESSAGE_TERMS,
)
"""SAFETY plus the etcd invariants that are weaker or that inspect messages."""

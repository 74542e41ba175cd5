"""The small models in which lab 16 tests its exercises: one follower, and one leader."""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from functools import partial
from itertools import combinations_with_replacement
from typing import Any

from clusterlab.core.effects import Deliver, Event, Fire, Start
from clusterlab.core.spec import Put
from clusterlab.exercises.small_models import SmallModel, received
from clusterlab.protocols.client import Request
from clusterlab.protocols.raft import (
    CANDIDATE,
    LEADER,
    AppendEntries,
    AppendReply,
    Command,
    ElectionTimeout,
    Entry,
    RequestVote,
    VoteReply,
)


def _entries(terms: Sequence[int]) -> tuple[Entry, ...]:
    """Return a log in which each term starts with a no-op. The rest is a client's retried order."""
    order = Command("Ada", 1, Put("seat", 7))
    return tuple(Entry(term, order if term in terms[:k] else None) for k, term in enumerate(terms))


def _append(term: int, log: Sequence[int], prev: int, last: int, commit: int = 0) -> AppendEntries:
    return AppendEntries(term, prev, log[prev - 1] if prev else 0, _entries(log)[prev:last], commit)


# --- a follower ----------------------------------------------------------------------------------


def _follower_model(logs: Mapping[int, Sequence[int]], committed: Mapping[int, int]) -> SmallModel:
    """Return a model in which any part of these leaders' logs can arrive at any time.

    Args:
        logs: For each term, the terms of the entries that its leader ends up with.
        committed: For each term, how many entries its leader commits.
    """
    leaders = {term: "n1" if term % 2 else "n3" for term in logs}
    appends = {
        term: [
            Deliver(leaders[term], _append(term, log, prev, last, commit))
            for prev, last in combinations_with_replacement(range(len(log) + 1), 2)
            for commit in (committed[term] if prev == last else 0,)
        ]
        for term, log in logs.items()
    }

    def events(server: Any, _: Sequence[Event]) -> Iterator[Event]:
        term = server.current_term
        yield from (event for later in logs if later >= term for event in appends[later])
        if term + 1 in logs:
            earlier = [entry for entry in logs[term + 1] if entry <= term]
            request = RequestVote(term + 1, len(earlier), max(earlier, default=0))
            yield Deliver(leaders[term + 1], request)
            yield Fire(ElectionTimeout())
        yield Start()

    return SmallModel(lambda raft: raft.group(5)[1], events, _follower_key)


def _follower_key(server: Any) -> Hashable:
    return server.current_term, server.voted_for, server.log, server.commit_index


FOLLOWER_MODELS = (
    # As in Figure 8, entries from term 1 replace entries from term 2.
    _follower_model({1: (1, 1, 1), 2: (1, 2, 2), 3: (1, 1, 3, 3)}, {1: 1, 2: 1, 3: 4}),
    _follower_model({1: (1, 1, 1), 2: (2, 2), 3: (2, 2, 3)}, {1: 0, 2: 1, 3: 3}),
)


# --- a leader ------------------------------------------------------------------------------------


def _leader_events(
    inherited: Sequence[AppendEntries], log_max: int, server: Any, history: Sequence[Event]
) -> Iterator[Event]:
    """Yield the events of a server that gets one of these logs, and then leads once or twice."""
    term, length = server.current_term, len(server.log)
    has_led = any(m.granted for _, m in received(history, VoteReply))
    if server.role == CANDIDATE:
        voter = next(peer for peer in server.peers if peer not in server.votes)
        yield Deliver(voter, VoteReply(term, True))
    elif server.role != LEADER:
        if not history:
            yield from (Deliver("n1", append) for append in inherited)
        yield Fire(ElectionTimeout())
        if has_led:
            yield Start()
    else:
        for peer in server.peers:
            for index in range(server.match_index[peer] + 1, length + 1):
                yield Deliver(peer, AppendReply(term, True, index))
        if length < log_max:
            yield Deliver("Ada", Request(length, Put("seat", length)))
            if term == 1:
                yield from (Deliver("n3", VoteReply(2, False)), Start())


def _leader_key(server: Any) -> Hashable:
    """Return a key in which the followers of a large cluster are interchangeable."""
    matches = tuple(server.match_index.values())
    progress = len(server.votes), matches if len(matches) <= 2 else tuple(sorted(matches))
    terms = tuple(entry.term for entry in server.log)
    return server.current_term, server.role, progress, terms, server.commit_index


def _leader_model(size: int, log_max: int, *inherited: AppendEntries) -> SmallModel:
    return SmallModel(
        lambda raft: raft.group(size, entries_max=1)[1],
        partial(_leader_events, inherited, log_max),
        _leader_key,
    )


ONE_ENTRY, AFTER_A_GAP = _append(1, (1,), 0, 1), _append(2, (1,), 0, 1)
PARTLY_COMMITTED = _append(2, (1, 1), 0, 2, commit=1)
LEADER_MODELS = (
    _leader_model(3, 3, ONE_ENTRY, AFTER_A_GAP, _append(3, (1, 2), 0, 2)),
    _leader_model(3, 4, PARTLY_COMMITTED),
    *(_leader_model(size, 3, PARTLY_COMMITTED) for size in (2, 4)),
    _leader_model(5, 2, AFTER_A_GAP),
)

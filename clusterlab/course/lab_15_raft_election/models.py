"""The small models in which lab 15 tests its exercises: one server, in a cluster's first terms."""

from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import partial
from typing import Any, TypeAlias

from clusterlab.core.effects import Deliver, Event, Fire, Start
from clusterlab.core.message import NodeId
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

OTHERS = ("n1", "n3")
"""The servers that talk to n2. One name sorts before its own, and one after it."""

Events: TypeAlias = Callable[[Any, Sequence[Event]], Iterator[Event]]


def _own_election(server: Any, log_max: int) -> Iterator[Event]:
    """Yield the events with which a server wins an election, and commits its log."""
    term = server.current_term
    if server.role == CANDIDATE:
        voter = next(peer for peer in server.peers if peer not in server.votes)
        yield Deliver(voter, VoteReply(term, True))
    elif server.role == LEADER:
        if len(server.log) < log_max:
            yield Deliver("Ada", Request(1, Put("seat", 7)))
        behind = (peer for peer in server.peers if server.match_index[peer] < len(server.log))
        if server.commit_index < len(server.log):
            yield Deliver(next(behind), AppendReply(term, True, len(server.log)))


def _leaders(server: Any, history: Sequence[Event], term: int) -> Sequence[NodeId]:
    """Return the other servers that may have won this term's election."""
    if known := [src for src, m in received(history, AppendEntries) if m.term == term]:
        return known[:1]
    if any(m.term == term and m.granted for _, m in received(history, VoteReply)):
        return ()
    if term == server.current_term and server.voted_for in OTHERS and len(server.members) < 5:
        return (server.voted_for,)  # in a larger cluster, a rival can win without these two votes
    return OTHERS


def _appends(server: Any, history: Sequence[Event], term: int, log_max: int) -> Iterator[Event]:
    """Yield a heartbeat, a new entry and a commit from a leader that has the server's log."""
    length = len(server.log)
    last = server.term_at(length)
    for leader in _leaders(server, history, term):
        yield Deliver(leader, AppendEntries(term, length, last, (), 0))
        if length < log_max:
            entry = Entry(term, Command("Ada", 1, Put("seat", 7)) if last == term else None)
            yield Deliver(leader, AppendEntries(term, length, last, (entry,), 0))
        if last == term and server.commit_index < length:
            yield Deliver(leader, AppendEntries(term, length, last, (), length))


def _requests(server: Any, history: Sequence[Event], src: NodeId, term: int) -> list[RequestVote]:
    """Return the requests that a candidate can send in a term, with logs near the server's."""
    # A candidate's log doesn't change during its election.
    if sent := [m for n, m in received(history, RequestVote) if (n, m.term) == (src, term)]:
        return sent[:1]
    length, committed = len(server.log), server.commit_index
    if any(n == src and m.term == term for n, m in received(history, AppendEntries)):
        earlier = [entry.term for entry in server.log if entry.term < term]
        return [
            RequestVote(term, len(earlier), max(earlier, default=0))
        ]  # the log that it won with
    logs = [
        (index, last)
        for last in range(1, term)
        for index in range(max(1, length - 1), length + 2)
        # Every later leader has the committed entries.
        if index > committed or last <= server.term_at(committed)
    ]
    return [RequestVote(term, index, last) for index, last in ((0, 0), *logs)]


def _votes(server: Any, history: Sequence[Event]) -> Iterator[Event]:
    """Yield every request in the current term, and some in the next and the previous one."""
    term = server.current_term
    for src in OTHERS if term else ():
        yield from (Deliver(src, m) for m in _requests(server, history, src, term))
    src, other = OTHERS if term % 2 else OTHERS[::-1]
    yield from (Deliver(src, m) for m in _requests(server, history, src, term + 1))
    if term > 1:  # only the best log could get a vote
        for late in (src, other):
            yield Deliver(late, _requests(server, history, late, term - 1)[-1])


def _comparisons(server: Any, history: Sequence[Event]) -> Iterator[Event]:
    """Yield the requests in which only the logs decide."""
    term = server.current_term
    if term and server.voted_for in (None, *OTHERS):
        src = server.voted_for or OTHERS[term % 2]
        yield from (Deliver(src, m) for m in _requests(server, history, src, term))
    src = OTHERS[1 - term % 2]
    yield from (Deliver(src, m) for m in _requests(server, history, src, term + 1))


def _higher_terms(server: Any, history: Sequence[Event]) -> Iterator[Event]:
    """Yield each kind of message from a later term, and requests for the vote in this one."""
    term = server.current_term
    yield Deliver("n3", VoteReply(term + 1, False))
    yield Deliver("n1", AppendReply(term + 3, False, 0))
    yield Deliver("n1", _requests(server, history, "n1", term + 1)[-1])
    yield next(_appends(server, history, term + 1, log_max=0))
    if term and server.voted_for is None:
        yield from (Deliver(src, _requests(server, history, src, term)[-1]) for src in OTHERS)


def _events(
    subject: Events, term_max: int, log_max: int, server: Any, history: Sequence[Event]
) -> Iterator[Event]:
    term = server.current_term
    if term > term_max:
        return
    yield from subject(server, history)
    yield from _own_election(server, log_max)
    if term:
        yield from _appends(server, history, term, log_max)
    if term < term_max:
        yield Fire(ElectionTimeout())
        yield Deliver("n3", VoteReply(term + 1, False))
    yield Start()


def _key(server: Any) -> Hashable:
    election = server.current_term, server.role, server.voted_for, server.leader_id
    is_committed = server.commit_index == len(server.log)
    replies = len(server.votes), 0 if is_committed else sum(server.match_index.values())
    return election, replies, tuple(entry.term for entry in server.log), server.commit_index


def _model(subject: Events, *, size: int, term_max: int, log_max: int) -> SmallModel:
    events = partial(_events, subject, term_max, log_max)
    return SmallModel(lambda raft: raft.group(size)[1], events, _key)


TWO_LEADERS: tuple[Event, ...] = (
    Deliver("n1", RequestVote(1, 0, 0)),
    Deliver("n1", AppendEntries(1, 0, 0, (Entry(1),), 0)),
    Deliver("n1", AppendEntries(1, 1, 1, (Entry(1, Command("Ada", 1, Put("seat", 7))),), 1)),
    Deliver("n3", RequestVote(2, 2, 1)),
    *(Deliver("n3", AppendEntries(2, 2, 1, (Entry(2),), commit)) for commit in (1, 2)),
    Deliver("n3", AppendEntries(2, 3, 2, (), 3)),
    Start(),
)
"""The messages of two leaders in a row, who didn't need n2. They may arrive in any order."""
LEFT_BEHIND = SmallModel(lambda raft: raft.group(3)[1], lambda *_: TWO_LEADERS, _key)

STEP_DOWN_MODELS = (
    _model(_higher_terms, size=3, term_max=2, log_max=2),
    _model(_higher_terms, size=5, term_max=1, log_max=2),
)
VOTING_MODELS = (
    _model(_votes, size=3, term_max=2, log_max=2),
    _model(_votes, size=5, term_max=3, log_max=1),
    LEFT_BEHIND,
)
COMPARING_MODELS = (
    _model(_comparisons, size=5, term_max=2, log_max=2),
    _model(_comparisons, size=3, term_max=3, log_max=1),
    LEFT_BEHIND,
)

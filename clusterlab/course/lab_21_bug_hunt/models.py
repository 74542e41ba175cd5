"""Additional models for the property exercises.

A property can detect all the listed bugs and still be wrong. The correct models here catch
properties that are too strict, and the bug variants catch properties that are too weak.
"""

from collections.abc import Iterable, Iterator

from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import ModelFactory
from clusterlab.check.search.moves import Move, delivery_move, timer_move
from clusterlab.core.node import NodeId
from clusterlab.course.lab_21_bug_hunt import bugs
from clusterlab.course.lab_21_bug_hunt.bugs import N1_LEADS, raft_model
from clusterlab.course.lab_21_bug_hunt.property_checks import BugExample
from clusterlab.course.planted_bugs.raft_election import NeedsHalf, VotesForAll
from clusterlab.course.planted_bugs.raft_replication import AlwaysTruncates
from clusterlab.experiments.raft.models import (
    FIRST_APPEND,
    WRITE,
    append_exchange,
    servers_and_a_client,
)
from clusterlab.protocols.raft import (
    AppendEntries,
    ElectionTimeout,
    HeartbeatDue,
    Raft,
    RequestVote,
    VoteReply,
)


def _elected(candidate: NodeId, voters: Iterable[NodeId], term: int = 1) -> Iterator[Move]:
    """Yield the moves that make a server with an empty log, in term 0, the leader of `term`."""
    yield from (timer_move(candidate, ElectionTimeout()) for _ in range(term))
    for voter in voters:
        yield delivery_move(candidate, voter, RequestVote(term, 0, 0))
        yield delivery_move(voter, candidate, VoteReply(term, True))


def _committed(*followers: NodeId) -> Iterator[Move]:
    """Yield the moves in which these followers elect n1, and n1 commits its first entry."""
    yield from _elected("n1", followers)
    for follower in followers:
        yield from append_exchange(follower, "n1", FIRST_APPEND, 1)


def _after(size: int, *moves: Move) -> ModelFactory:
    """Build a model that starts after these moves. Its only events are message deliveries."""
    return raft_model(size, (4, 2), (0,), 100, bounds=Bounds(after=moves))


def _exactly(size: int, *moves: Move) -> ModelFactory:
    """Build a model that consists of exactly these moves."""
    return raft_model(size, (4, 2), (0,), bounds=Bounds(after=moves, depth_max=0))


def _stale_leaders(size: int) -> ModelFactory:
    """Build a model with as many simultaneous leaders as possible, each in a different term."""
    names = [f"n{number}" for number in range(1, size + 1)]
    leaders, voters = names[: -(size // 2)], names[-(size // 2) :]
    elections = (_elected(leader, voters, term) for term, leader in enumerate(leaders, 1))
    return _after(size, *(move for election in elections for move in election))


CORRECT = tuple(
    (model_for, Raft)
    for model_for in (
        raft_model(
            servers_and_a_client,
            (1, 2),
            (0, 1),
            500,
            invoke=WRITE,
            bounds=Bounds(after=(*_committed("n2"),)),
        ),
        _after(4, *_committed("n2", "n3")),
        _after(5, *_committed("n4", "n5")),
        _after(7, *_committed("n2", "n3", "n4")),
        _stale_leaders(5),
        _stale_leaders(7),
    )
)
"""Correct clusters of three to seven servers, with a client's write and with deposed leaders."""

TWO_LEADERS = (
    BugExample(
        VotesForAll,
        "two of five servers are leaders in the same term",
        _exactly(5, *_elected("n3", ("n1", "n2")), *_elected("n5", ("n1", "n2"))),
    ),
    BugExample(
        VotesForAll,
        "two servers are leaders in the same term, while a third is the leader of a later term",
        _exactly(
            5,
            *_elected("n1", ("n4", "n5"), 2),
            *_elected("n2", ("n4", "n5"), 2),
            *_elected("n3", ("n4", "n5"), 3),
        ),
    ),
    BugExample(
        VotesForAll,
        "two servers are leaders in the same term, and two others are leaders in other terms",
        _exactly(
            7,
            *_elected("n1", ("n5", "n6", "n7"), 1),
            *_elected("n2", ("n5", "n6", "n7"), 2),
            *_elected("n4", ("n5", "n6", "n7"), 2),
            *_elected("n3", ("n5", "n6", "n7"), 3),
        ),
    ),
)

TOO_FEW_REPLICAS = (
    BugExample(
        NeedsHalf, "two of four servers count as a majority", _exactly(4, *_committed("n2"))
    ),
    BugExample(
        AlwaysTruncates,
        "a committed entry is truncated after its leader has crashed",
        _exactly(
            5,
            *_elected("n1", ("n2", "n3")),
            timer_move("n1", HeartbeatDue()),
            *append_exchange("n2", "n1", FIRST_APPEND, 1),
            *append_exchange("n3", "n1", FIRST_APPEND, 1),
            timer_move("n1", HeartbeatDue()),
            delivery_move("n1", "n2", AppendEntries(1, 1, 1, (), 1)),
            Move("kill", "n1"),
            delivery_move("n1", "n3", AppendEntries(1, 0, 0, (), 0)),  # the first heartbeat, late
        ),
    ),
)


class ForgetsCommitsInANewTerm(Raft):
    """Resets its commit index when it sees a higher term."""

    def handle_higher_term(self, term: int) -> None:
        """Step down, and reset the commit index."""
        super().handle_higher_term(term)
        self.commit_index = 0


class ForgetsCommitsAsCandidate(Raft):
    """Resets its commit index when it starts an election."""

    def campaign(self) -> None:
        """Reset the commit index, and request votes."""
        self.commit_index = 0
        super().campaign()


_NEXT_TERM = raft_model(
    2,
    (2, 2),
    (1, 1),
    bounds=Bounds(after=(*N1_LEADS, *append_exchange("n2", "n1", FIRST_APPEND, 1))),
)
REGRESSIONS = (
    BugExample(ForgetsCommitsInANewTerm, "the commit index decreases in a new term", _NEXT_TERM),
    BugExample(ForgetsCommitsAsCandidate, "a candidate's commit index decreases", _NEXT_TERM),
    bugs.VOTES_FOR_ALL,
)

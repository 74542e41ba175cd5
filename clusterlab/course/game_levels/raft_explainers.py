"""The explainers about Raft. docs/raft.md puts them in order."""

from functools import partial
from typing import TYPE_CHECKING

from clusterlab.core.node import Node, NodeId
from clusterlab.course.game_levels.people import order, people
from clusterlab.game.level import Explainer
from clusterlab.protocols.client import Reply, Request
from clusterlab.protocols.raft.messages import (
    AppendEntries,
    AppendReply,
    ElectionTimeout,
    HeartbeatDue,
    RequestVote,
    VoteReply,
)
from clusterlab.protocols.raft.server import Raft

if TYPE_CHECKING:
    from clusterlab.game.explainer_run import ExplainerRun


def _cluster(**homes: NodeId) -> list[Node]:
    return [*Raft.group(3), *people(**homes)]


def _heartbeat(run: "ExplainerRun", leader: NodeId) -> None:
    """Deliver everything, including a heartbeat that tells the followers what is committed."""
    run.deliver()
    run.fire(HeartbeatDue, leader)
    run.deliver()


def _elect(run: "ExplainerRun", leader: NodeId) -> None:
    run.fire(ElectionTimeout, leader)
    _heartbeat(run, leader)


def _how_raft_works(run: "ExplainerRun") -> None:
    run.say(
        "Three servers sell the last ticket, for seat 7. All start as followers, without a leader.",
        claim="n1 n2 n3: follower",
    )
    run.fire(ElectionTimeout, "n1")
    run.say(
        "n1 is the first to time out. It starts term 1, votes for itself, and asks the others.",
        RequestVote,
        claim="n1: candidate; n1: term 1; n1: sends RequestVote to n2",
    )
    run.deliver(RequestVote, VoteReply)
    run.say(
        "Each server has one vote per term. n2 and n3 give theirs to n1, which becomes the leader.",
        VoteReply,
        claim="n1 n2 n3: voted for = n1; n1: leader",
    )
    run.deliver(AppendEntries)
    run.say(
        "The leader begins its term with an empty log entry, a no-op, and copies it to the others.",
        AppendEntries,
        claim="n1 n2 n3: entry 1 is no-op",
        entry=1,
    )
    _heartbeat(run, "n1")
    run.submit(*order("Ada"))
    run.deliver(Request)
    run.say(
        "Ada orders the ticket. n1 logs the order and passes it on, but doesn't confirm it yet.",
        Request,
        AppendEntries,
        claim="n1: entry 2 is *Ada; n1: not entry 2 committed; Ada: waiting*",
        entry=2,
    )
    run.deliver()
    run.say(
        "The followers store the order. Once a majority has it, it is committed, and Ada gets her "
        "ticket.",
        AppendReply,
        Reply,
        claim="n1 n2 n3: entry 2 is *Ada; n1: entry 2 committed; Ada: done*",
        entry=2,
    )
    _heartbeat(run, "n1")
    run.crash("n1")
    run.say(
        "n1 crashes. Its heartbeats, which tell the followers that it is up, stop.",
        claim="n1: crashed",
    )
    run.fire(ElectionTimeout, "n2")
    run.deliver(RequestVote, VoteReply)
    run.say(
        "n2 times out, and wins term 2 with n3's vote. Ada's order is still in its log.",
        VoteReply,
        claim="n2: leader; n2: term 2; n3: voted for = n2; n2: entry 2 is *Ada",
        entry=2,
    )


def _split_vote(run: "ExplainerRun") -> None:
    _elect(run, "n2")
    run.crash("n2")
    run.say("The leader n2 has crashed. A new leader needs two votes.", claim="n2: crashed")
    run.fire(ElectionTimeout, "n1", "n3")
    run.say(
        "n1 and n3 time out at the same moment. Each starts term 2, and votes for itself.",
        RequestVote,
        claim="n1 n3: candidate; n1 n3: term 2; n1: voted for = n1; n3: voted for = n3",
    )
    run.deliver()
    run.say(
        "Both have used their vote, so both refuse. Term 2 has no leader, but nothing is lost.",
        VoteReply,
        claim="n1 n3: candidate; n1 n3: votes 1",
    )
    run.fire(ElectionTimeout, "n3")
    run.say(
        "Each waits for a new random timeout. This time n3's is shorter, and it starts term 3.",
        RequestVote,
        claim="n3: term 3; n1: term 2",
    )
    run.deliver(RequestVote, VoteReply)
    run.say(
        "A new term brings a new vote. n1 gives it to n3, which becomes the leader.",
        VoteReply,
        claim="n1: voted for = n3; n3: leader",
    )


def _outdated_candidate(run: "ExplainerRun") -> None:
    _elect(run, "n1")
    run.crash("n3")
    run.submit(*order("Ada"))
    run.deliver()
    run.say(
        "n3 was down when Ada bought the ticket. Only n1 and n2 have her order.",
        AppendEntries,
        Reply,
        claim="n1 n2: entry 2 is *Ada; n3: log ends at 1; Ada: done*",
        entry=2,
    )
    _heartbeat(run, "n1")
    run.crash("n1")
    run.restart("n3")
    run.fire(ElectionTimeout, "n3")
    run.say(
        "n1 crashes. n3 comes back, and asks for votes. If it won, the sale would be lost.",
        RequestVote,
        claim="n1: crashed; n3: candidate; n3: log ends at 1",
    )
    run.deliver()
    run.say(
        "n2 refuses, because n3's log is behind its own. Without n2, n3 has no majority.",
        VoteReply,
        claim="n2: voted for = nothing; n3: candidate; n3: votes 1",
    )
    run.fire(ElectionTimeout, "n2")
    run.deliver(RequestVote, VoteReply)
    run.say(
        "n2 times out next. Its log is ahead of n3's, so n3 votes for it.",
        VoteReply,
        claim="n3: voted for = n2; n2: leader",
    )
    run.deliver_among("n2", "n3")
    run.say(
        "The new leader finds where n3's log ends, and sends it the missing order.",
        AppendEntries,
        claim="n3: entry 2 is *Ada",
        entry=2,
    )


def _partition(run: "ExplainerRun") -> None:
    _elect(run, "n1")
    run.partition("n1", "Ada")
    _heartbeat(run, "n1")
    run.say(
        "A partition cuts off the leader n1, together with Ada. Its heartbeats are lost.",
        AppendEntries,
        claim="n1: leader; n1 Ada: cut off from n2",
    )
    run.submit(*order("Ada"))
    run.deliver()
    run.say(
        "n1 logs Ada's order, but can't commit it without a majority, so Ada waits.",
        Request,
        AppendEntries,
        claim="n1: entry 2 is *Ada; n1: not entry 2 committed; Ada: waiting*",
        entry=2,
    )
    run.fire(ElectionTimeout, "n2")
    run.deliver(RequestVote, VoteReply)
    run.say(
        "The other two elect n2 in term 2. n1 hears nothing of this, and still acts as leader.",
        VoteReply,
        claim="n1 n2: leader; n2: term 2; n1: term 1",
    )
    run.deliver()
    run.submit(*order("Bob"))
    run.deliver()
    run.say(
        "n2 does have a majority, so it commits Bob's order. The ticket is his.",
        AppendReply,
        Reply,
        claim="n2 n3: entry 3 is *Bob; n2: entry 3 committed; Bob: done*",
        entry=3,
    )
    run.heal()
    _heartbeat(run, "n2")
    run.say(
        "The partition heals. n1 sees the higher term, steps down, and replaces Ada's entry. She "
        "was never promised the ticket.",
        AppendEntries,
        claim="n1: follower; n1: lost *Ada; n1: entry 2 is no-op; Ada: waiting*",
        entry=2,
    )


_WITH_ADA, _WITH_BOTH = partial(_cluster, Ada="n1"), partial(_cluster, Ada="n1", Bob="n2")
ALL = (
    Explainer("how-raft-works", "How Raft works", "deposed-leader", _WITH_ADA, _how_raft_works),
    Explainer("raft-split-vote", "A split vote", "double-vote", _cluster, _split_vote),
    Explainer(
        "raft-outdated-candidate",
        "A candidate that missed a write",
        "old-log",
        _WITH_ADA,
        _outdated_candidate,
    ),
    Explainer(
        "raft-partition", "A leader that is cut off", "deposed-leader", _WITH_BOTH, _partition
    ),
)

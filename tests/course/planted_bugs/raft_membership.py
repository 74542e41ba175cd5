"""Planted bugs R34 to R39: Raft membership changes.

To expose two disjoint majorities, each majority has to hold an election. That takes too many steps
for a search from the initial state. Every search except R37's therefore starts with a scripted
prefix.
"""

from dataclasses import replace
from functools import partial
from typing import Any

from clusterlab.check.global_state import Envelope, GlobalState
from clusterlab.check.invariants.raft import ELECTION_SAFETY, LEADER_COMPLETENESS, LEADER_ELECTED
from clusterlab.check.invariants.raft_logs import LOG_FIELDS, last_index, last_term
from clusterlab.check.invariants.raft_membership import COMMITTED_HELD_BY_QUORUM
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.properties import PredicateResult, always
from clusterlab.check.search.moves import delivery_move, invoke_move, timer_move
from clusterlab.core.node import NodeId
from clusterlab.core.quorum import majority
from clusterlab.experiments.raft.membership import ChangesInOneStep
from clusterlab.experiments.raft.models import (
    NOOP,
    TWO_REMOVALS,
    TWO_REMOVALS_PREFIX,
    append_exchange,
    catches_up,
    elect,
    membership_swap,
    servers,
    timer_limits,
    vote_exchange,
)
from clusterlab.protocols.raft import (
    AppendEntries,
    Command,
    ElectionTimeout,
    Entry,
    HeartbeatDue,
    RequestVote,
    VoteReply,
)
from clusterlab.protocols.raft.configuration import Configuration
from clusterlab.protocols.raft.membership import AddServer, Membership, RemoveServer
from tests.course.planted_bugs.registry import bug, raft_bug
from tests.course.planted_bugs.searches import by_model


def _refuses_without_reason(state: GlobalState) -> PredicateResult:
    messages = state.messages
    for src, dst, m in messages:
        if not isinstance(m, RequestVote):
            continue
        voter = state[dst]
        behind = (m.last_log_term, m.last_log_index) < (last_term(voter), last_index(voter))
        if voter.current_term != m.term or voter.voted_for is not None or behind:
            continue
        if Envelope(dst, src, VoteReply(m.term, False)) in messages:
            return f"{dst} hasn't voted in term {m.term} but rejects {src}, whose log is up-to-date"
    return True


VOTES_WHEN_ASKED = always(
    "VotesWhenAsked",
    _refuses_without_reason,
    reads=(*LOG_FIELDS, "voted_for"),
    messages=("RequestVote", "VoteReply"),
)
"""§4.1: "it is the caller's configuration that is used in reaching consensus".

A candidate may need the vote of a server that doesn't yet know that it is a voter.
"""


SECOND = (Entry(2),)
THIRD = (Entry(2, Command("n2", 3, Configuration(("n2", "n3", "n4")))),)
R36_PREFIX = (
    # n1 leads term 1 and removes n4. Only n1's log has that change.
    *elect("n1", "n2", 1),
    *vote_exchange("n1", "n3", RequestVote(1, 0, 0)),
    *append_exchange("n2", "n1", AppendEntries(1, 0, 0, NOOP, 0), 1),
    *append_exchange("n3", "n1", AppendEntries(1, 0, 0, NOOP, 0), 1),
    invoke_move(*TWO_REMOVALS[0]),
    # n2 leads term 2 and overwrites n1's change.
    *elect("n2", "n3", 2, (1, 1)),
    *vote_exchange("n2", "n4", RequestVote(2, 1, 1)),
    delivery_move("n2", "n1", RequestVote(2, 1, 1)),
    *append_exchange("n1", "n2", AppendEntries(2, 1, 1, SECOND, 0), 2),
    *append_exchange("n3", "n2", AppendEntries(2, 1, 1, SECOND, 0), 2),
    # n2 removes n1. Only n2 and n4 have that change.
    invoke_move(*TWO_REMOVALS[1]),
    *append_exchange("n4", "n2", AppendEntries(2, 1, 1, SECOND, 0), 0, ok=False),
    *append_exchange("n4", "n2", AppendEntries(2, 0, 0, NOOP + SECOND + THIRD, 2), 3),
    # n1 requests n3's vote. Together, n1 and n3 are a majority of the overwritten configuration.
    timer_move("n1", ElectionTimeout()),
    delivery_move("n1", "n3", RequestVote(3, 2, 2)),
)

R38_REQUEST = ("n1", AddServer("n3"))
R38_PREFIX = (
    # n1 and n2 are the voters. n3 is being added. It has every entry except the configuration
    # change that adds it.
    *elect("n1", "n2", 1),
    *append_exchange("n2", "n1", AppendEntries(1, 0, 0, NOOP, 0), 1),
    invoke_move(*R38_REQUEST),
    timer_move("n1", HeartbeatDue()),
    *catches_up("n3"),
    delivery_move(
        "n1",
        "n2",
        AppendEntries(1, 1, 1, (Entry(1, Command("n1", 2, Configuration(("n1", "n2", "n3")))),), 1),
    ),
)

MEMBERSHIP_STATES_MAX = 100_000
"""The maximum number of states to explore. Each bug is found in fewer than 20,000."""
ONE_ELECTION = Bounds(timers={**timer_limits(1), "RoundDue": 0}, states_max=MEMBERSHIP_STATES_MAX)
membership_bug = partial(raft_bug, reachable=(LEADER_ELECTED,), bounds=ONE_ELECTION)


@membership_bug(
    "R34",
    "Ongaro 2015, raft-dev, bug in single-server membership changes",
    LEADER_COMPLETENESS,
    4,
    (3, 3),
    (1, 0),
    invoke=TWO_REMOVALS,
    bounds=replace(ONE_ELECTION, after=TWO_REMOVALS_PREFIX),
)
class ChangesAtOnce(Membership):
    """A new leader changes the membership before committing an entry from its own term."""

    def has_committed_in_term(self) -> bool:
        return True


@membership_bug(
    "R36",
    "canonical/raft #250",
    LEADER_COMPLETENESS,
    4,
    (3, 4),
    (1, 0),
    invoke=TWO_REMOVALS,
    bounds=replace(ONE_ELECTION, after=R36_PREFIX),
)
class KeepsWhatWasTaken(Membership):
    """Keeps using a configuration after its log entry has been overwritten."""

    def reload_configuration(self) -> None:
        last = self.config
        super().reload_configuration()
        if last.voters and self.config_index == self.offset:
            self.config = last


@membership_bug(
    "R37",
    "etcd testdata/confchange_v1_remove_leader.txt",
    COMMITTED_HELD_BY_QUORUM,
    3,
    (1, 2),
    (1, 0),
    invoke=(("n1", RemoveServer("n1")),),
)
class CountsItself(Membership):
    """A leader that is being removed still counts itself toward the majority."""

    def quorum_match_index(self) -> int:
        """Count this server's log even if it is no longer a voter."""
        held = [self.match_index.get(peer, 0) for peer in self.config.voters if peer != self.id]
        held = sorted((self.synced_index, *held), reverse=True)
        return held[majority(len(self.config.voters)) - 1]


@membership_bug(
    "R38",
    "etcd PR #10998, testdata/campaign_learner_must_vote.txt",
    VOTES_WHEN_ASKED,
    servers(3, voters=("n1", "n2")),
    (2, 3),
    (1, 0),
    invoke=(R38_REQUEST,),
    bounds=replace(ONE_ELECTION, after=R38_PREFIX, network="set"),
)
class VotesOnlyAsAMember(Membership):
    """Refuses to vote unless its own log lists it as a voter."""

    def grants_vote(self, candidate: NodeId, m: RequestVote) -> bool:
        """Ignore the possibility that the candidate has a newer configuration."""
        return self.config.is_voter(self.id) and super().grants_vote(candidate, m)


@bug(
    "R39",
    "etcd quorum/testdata/joint_commit.txt; Raft §6",
    ELECTION_SAFETY,
    by_model(membership_swap(Membership).model_for),
)
class MergesBoth(Membership):
    """In a joint configuration, requires one overall majority instead of one in each half."""

    def is_quorum(self, servers: Any) -> bool:
        everybody = {*self.config.voters, *self.config.old}
        return len(everybody & set(servers)) >= majority(len(everybody))


bug("R35", "Raft §6", ELECTION_SAFETY, by_model(membership_swap(Membership).model_for))(
    ChangesInOneStep
)

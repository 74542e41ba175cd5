"""Planted bugs R1 to R14: Raft elections.

R1 to R11 break the election rules. R12 to R14 never lose an acknowledged write, but they can't keep
a working leader. The networks for R12 and R13 are modeled on real outages: links fail permanently,
sometimes in only one direction.
"""

from functools import partial
from typing import Any

from clusterlab.check.global_state import Envelope, GlobalState, NodeView
from clusterlab.check.invariants.raft import (
    AT_MOST_ONE_LEADER_PER_TERM,
    ELECTION_SAFETY,
    ENTRY_COMMITTED,
    LEADER,
    LEADER_COMPLETENESS,
    LEADER_ELECTED,
)
from clusterlab.check.invariants.raft_logs import servers as servers_of
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import Ghost, PredicateResult, always, always_step
from clusterlab.check.search.moves import delivery_move, invoke_move, timer_move
from clusterlab.core.faults import Link
from clusterlab.core.node import Node, NodeId
from clusterlab.course.planted_bugs.raft_election import (
    R9_PREFIX,
    ComparesTerms,
    CountsOldReplies,
    ForgetsItsTerm,
    ForgetsItsVote,
    FreesItsVote,
    IgnoresTheLog,
    LeadsOnInAHigherTerm,
    NeedsHalf,
    VotesForAll,
)
from clusterlab.experiments.raft.models import (
    OPERATION,
    WRITE,
    elect,
    servers,
    servers_and_a_client,
    up_to,
)
from clusterlab.protocols.client import Client, Request, counting_writes
from clusterlab.protocols.raft import (
    HeartbeatDue,
    Raft,
    RequestVote,
    VoteReply,
)
from clusterlab.protocols.raft.check_quorum import CheckQuorum
from clusterlab.protocols.raft.prevote import PreVote
from clusterlab.protocols.raft.production import ProductionRaft
from tests.course.planted_bugs.registry import PLANTED, PlantedBug, bug, checked_bug, raft_bug
from tests.course.planted_bugs.searches import ScriptedModel, by_seeds


def _vote_is_repeated(state: GlobalState) -> PredicateResult:
    messages = state.messages
    requests = {(src, dst, m.term) for src, dst, m in messages if isinstance(m, RequestVote)}
    for candidate, voter_id, term in sorted(requests):
        voter = state[voter_id]
        if voter.current_term != term or voter.voted_for != candidate:
            continue
        # A rejection carries only the voter's term. Ignore a rejection that could be explained by
        # the voter's log or by an earlier request.
        if voter.log or any((candidate, voter_id, earlier) in requests for earlier in range(term)):
            continue
        if Envelope(voter_id, candidate, VoteReply(term, False)) in messages:
            return f"{voter_id} voted for {candidate} in term {term} but also rejected its request"
    return True


VOTE_IDEMPOTENT = always(
    "VoteIdempotent",
    _vote_is_repeated,
    reads=("current_term", "voted_for", "log"),
    messages=("RequestVote", "VoteReply"),
)
"""§5.5: "Raft RPCs are idempotent", so a duplicate request gets the same reply.

Otherwise, a candidate whose first reply is lost can't get that vote for the rest of the term. A set
network keeps every message, so the invariant can tell whether a rejection had another cause.
"""

R8_PREFIX = (
    # n1 leads term 1 and has an unreplicated write, so its log is the longest.
    *elect("n1", "n2", 1),
    invoke_move("c1", OPERATION),
    delivery_move("c1", "n1", Request(1, OPERATION)),
    timer_move("n1", HeartbeatDue()),
    # n2 leads term 2, so its last log entry has the highest term.
    *elect("n2", "n3", 2),
)


election_bug = partial(raft_bug, reachable=(LEADER_ELECTED,))


election_bug(
    "R1",
    "akka-raft, issue 62",
    ELECTION_SAFETY,
    3,
    (1, 1),
    (2, 0),
    bounds=Bounds(crashes=1),
    depth=7,
)(ForgetsItsVote)


election_bug(
    "R2",
    "a deliberate counterexample in raft.tla, commit 496c0a5; Raft_Term_Not_Persisted",
    ELECTION_SAFETY,
    3,
    (1, 1),
    (2, 0),
    bounds=Bounds(crashes=1),
    depth=7,
)(ForgetsItsTerm)


election_bug(
    "R3", "Xraft, issue 33; SandTable Xraft#1", ELECTION_SAFETY, 3, (2, 1), (3, 0), depth=7
)(CountsOldReplies)


election_bug(
    "R4",
    "Ongaro and Ousterhout 2014, Figure 2",
    AT_MOST_ONE_LEADER_PER_TERM,
    2,
    (2, 2),
    (2, 0),
    depth=7,
)(LeadsOnInAHigherTerm)


election_bug("R5", "kerala, issue 18", ELECTION_SAFETY, 3, (1, 1), (2, 0), depth=6)(VotesForAll)


election_bug(
    "R6",
    "a classic mistake, like setting Elasticsearch's minimum_master_nodes too low",
    ELECTION_SAFETY,
    4,
    (1, 1),
    (2, 0),
    depth=6,
)(NeedsHalf)


raft_bug(
    "R7",
    "Ongaro and Ousterhout 2014, section 5.4.1",
    LEADER_COMPLETENESS,
    3,
    (2, 2),
    (2, 0),
    depth=14,
)(IgnoresTheLog)


@raft_bug(
    "R8",
    "Ongaro and Ousterhout 2014, section 5.4.1",
    LEADER_COMPLETENESS,
    servers_and_a_client,
    (3, 3),
    (1, 0),
    invoke=WRITE,
    bounds=Bounds(after=R8_PREFIX),
    depth=24,
)
class ComparesLengths(Raft):
    """Compares logs only by length, ignoring their last terms."""

    def is_up_to_date(self, m: RequestVote) -> bool:
        return m.last_log_index >= self.last_log_index


raft_bug(
    "R9",
    "Ongaro and Ousterhout 2014, section 5.4.1",
    LEADER_COMPLETENESS,
    servers_and_a_client,
    (2, 2),
    (1, 0),
    invoke=WRITE,
    bounds=Bounds(after=R9_PREFIX),
)(ComparesTerms)


election_bug(
    "R10", "akka-raft, issue 56; camunda #5356", ELECTION_SAFETY, 3, (1, 1), (2, 1), depth=8
)(FreesItsVote)


@election_bug(
    "R11", "nebula PR #2419", VOTE_IDEMPOTENT, 2, (3, 1), (4, 0), bounds=Bounds(network="set")
)
class RefusesARepeatedRequest(Raft):
    """Rejects a duplicate of a vote request that it has granted."""

    def grants_vote(self, candidate: NodeId, m: RequestVote) -> bool:
        return self.voted_for is None and super().grants_vote(candidate, m)


PARTIAL_PARTITION_LINKS = (("n1", "n4"), ("n1", "n5"), ("n2", "n5"), ("n3", "n4"), ("n4", "n5"))
"""The blocked links.

n1, n2 and n3 are fully connected. n4 can reach only n2, and n5 can reach only n3.
"""

PARTITION_MS = 5_000.0
TERM_MAX = 12
"""The highest term that split votes at startup can explain.

A higher term means that leadership is unstable.
"""
CLIENT_TIMEOUT_MS = 2_000


def one_client(servers: tuple[NodeId, ...], _seed: int) -> list[Node]:
    """Create a client that keeps writing and gives up on a request after two seconds."""
    timeouts = {"retry_ms": 200, "give_up_ms": CLIENT_TIMEOUT_MS}
    return [Client("c1", servers=servers, workload=counting_writes(), every_ms=20, **timeouts)]


def _terms_are_stable(state: GlobalState) -> PredicateResult:
    for server in servers_of(state):
        if server.current_term > TERM_MAX:
            return f"{server.id} has reached term {server.current_term}, so leadership isn't stable"
    return True


TERMS_ARE_STABLE = always("TermsStandStill", _terms_are_stable, reads=("current_term", "log"))
"""If a majority of the servers is connected, one of them should become leader and stay leader."""


def _remember_info(ghost: int, _node: NodeId, name: str, data: Any) -> int:
    return ghost + (name == "return" and data[0] == "info")


def _no_client_timed_out(state: GlobalState) -> PredicateResult:
    if not state.ghost:
        return True
    leaders = [server.id for server in servers_of(state) if server.role == LEADER]
    return (
        f"a client got no reply for {CLIENT_TIMEOUT_MS} ms (leader: "
        f"{' and '.join(leaders) or 'none'})"
    )


NO_CLIENT_TIMEOUT = always(
    "NobodyGivesUp",
    _no_client_timed_out,
    ghost=Ghost(0, _remember_info),
    reads=("current_term", "log", "role"),
)
"""The client is served in time as long as a connected majority is reachable."""


def _leaders_do_not_vote(before: NodeView, after: NodeView) -> PredicateResult:
    if not hasattr(before, "role") or before.role != LEADER:
        return True
    if after.current_term == before.current_term or after.voted_for is None:
        return True
    return (
        f"{after.id} was the leader of term {before.current_term}, but votes for "
        f"{after.voted_for} in term {after.current_term}"
    )


LEADERS_DO_NOT_VOTE = always_step("LeadersDoNotVote", _leaders_do_not_vote)
"""§4.2.3: a server that is in contact with a leader grants no votes. Neither does the leader.

The only exception is a leadership transfer, which the leader itself requests.
"""


def partial_partition_model(server: type[Raft]) -> Model:
    """Build a model with five servers, two of which can each reach only one other server."""
    return ScriptedModel(
        Model(
            partial(server.group, 5),
            properties=(TERMS_ARE_STABLE, LEADER_ELECTED, ENTRY_COMMITTED),
            faults=Faults(fault_phase_ms=PARTITION_MS),
        ),
        lambda *_: [
            (0, Link(*way, block=True))
            for a, b in PARTIAL_PARTITION_LINKS
            for way in ((a, b), (b, a))
        ],
    )


def one_way_partition_model(server: type[Raft]) -> Model:
    """Build a model in which n1 stops receiving messages after one second, but can still send.

    n1 may be the leader.
    """
    return ScriptedModel(
        Model(
            partial(server.group, 3),
            clients=one_client,
            properties=(NO_CLIENT_TIMEOUT, LEADER_ELECTED, ENTRY_COMMITTED),
            faults=Faults(fault_phase_ms=PARTITION_MS),
        ),
        lambda *_: [(1_000, Link(peer, "n1", block=True)) for peer in ("n2", "n3")],
    )


def fault_free_model(server: type[Raft]) -> Model:
    """Build a model with three servers and no faults."""
    return ScriptedModel(
        Model(
            partial(server.group, 3),
            properties=(TERMS_ARE_STABLE, LEADER_ELECTED),
            faults=Faults(fault_phase_ms=PARTITION_MS),
        ),
        lambda *_: [],
    )


@checked_bug(
    "R14",
    "DaosRaft #70",
    LEADERS_DO_NOT_VOTE,
    servers(2),
    (LEADER_ELECTED,),
    bounds=Bounds(
        constraint=up_to(2, 2),
        timers={"ElectionTimeout": 2, "LeaderQuiet": 0, "QuorumDue": 0, "HeartbeatDue": 0},
    ),
    depth=8,
)
class VotesWhileItLeads(CheckQuorum):
    """A leader doesn't count itself as a live leader, so it votes for its own replacement."""

    @property
    def has_recent_leader(self) -> bool:
        return self.in_contact


@bug(
    "R14b",
    "Raft §5.6, the timing requirement; DaosRaft #70",
    TERMS_ARE_STABLE,
    by_seeds(fault_free_model, range(20)),
)
class BeatsTooSlowly(ProductionRaft):
    """Uses a heartbeat interval that is longer than the election timeout."""

    heartbeat_ms: int = 300


PLANTED += (
    PlantedBug(
        "R12",
        "Without pre-vote or CheckQuorum, terms increase without bound",
        "Howard and Abraham 2020, on the Cloudflare outage",
        Raft,
        ProductionRaft,
        TERMS_ARE_STABLE.name,
        by_seeds(partial_partition_model, range(20)),
    ),
    PlantedBug(
        "R13",
        "With pre-vote but no CheckQuorum, a leader that can't receive messages is never replaced",
        "Howard and Abraham 2020; TigerBeetle 2023",
        PreVote,
        ProductionRaft,
        NO_CLIENT_TIMEOUT.name,
        by_seeds(one_way_partition_model, range(20)),
    ),
)

"""When a Raft leader is deposed, steps down by itself, or hands leadership to another server.

Sentence by sentence after Ongaro's dissertation, "Consensus: Bridging Theory and Practice", 2014:
pre-vote (9.6), CheckQuorum (6.2, 4.2.3) and transfer (3.10). What the first two are together is
what etcd learned (raft.go; decentralizedthoughts 2020-12-12).
"""

from typing import Any

import pytest

from clusterlab import WORLD, Get, Invoke, Invoked, Put, Returned, explore
from clusterlab.check.global_state import NodeView
from clusterlab.check.invariants import raft as invariants
from clusterlab.check.properties import Property, sometimes
from clusterlab.core.errors import OperationFailed
from clusterlab.core.faults import Link
from clusterlab.protocols.client import Client, NotLeader, Request
from clusterlab.protocols.raft import (
    AppendEntries,
    AppendReply,
    ElectionTimeout,
    Raft,
    RequestVote,
    VoteReply,
)
from clusterlab.protocols.raft.check_quorum import CheckQuorum, QuorumDue
from clusterlab.protocols.raft.leader_contact import CalledElection, LeaderQuiet
from clusterlab.protocols.raft.prevote import PreVote, PreVoteReply, RequestPreVote
from clusterlab.protocols.raft.production import LeasedRaft, ProductionRaft
from clusterlab.protocols.raft.transfer import (
    LeadershipTransfer,
    TimeoutNow,
    TransferLeadership,
    TransferOverdue,
)
from clusterlab.sim import Simulation
from tests.protocols.bench import Bench, acknowledge, append, leader, log, put, server

# --- 9.6, pre-vote ---


def test_a_candidate_requests_pre_votes_before_it_increments_its_term() -> None:
    """The source: "In the Pre-Vote algorithm, a candidate only increments its term if it first
    learns from a majority of the cluster that they would be willing to grant the candidate their
    votes".
    """
    bench = server(raft=PreVote, size=5, current_term=2, voted_for="n3", log=log(1, 2))
    bench.fire(ElectionTimeout())
    request = RequestPreVote(3, 2, 2)
    assert bench.sent(RequestPreVote) == [(name, request) for name in ("n2", "n3", "n4", "n5")]
    assert (bench.node.current_term, bench.node.voted_for, bench.saves()) == (2, "n3", {})
    assert bench.set_timers() == {"ElectionTimeout": (150, 300)}
    for _ in range(2):  # a repeated answer
        assert bench.receive("n2", PreVoteReply(2, 3, True)).node.current_term == 2
    bench.receive("n3", PreVoteReply(2, 3, True))
    assert (bench.node.current_term, bench.node.role) == (3, "candidate")
    assert bench.only_value(RequestVote) == RequestVote(3, 2, 2)


def test_a_rejected_pre_candidate_keeps_its_term_and_retries() -> None:
    """A partitioned server keeps its term, however long the partition lasts."""
    bench = server(raft=PreVote, current_term=2, log=log(1, 2))
    late = PreVoteReply(1, 2, True)  # the answer to another question
    for _ in range(10):
        bench.fire(ElectionTimeout()).receive("n2", PreVoteReply(2, 3, False), late)
    assert (bench.node.current_term, bench.node.role) == (2, "pre-candidate")
    # With the best log, but left behind in an old term, it could never be elected. [etcd, raft.go]
    bench.receive("n2", PreVoteReply(7, 3, False)).fire(ElectionTimeout())
    assert bench.only_value(RequestPreVote) == RequestPreVote(8, 2, 2)
    assert bench.receive("n2", append(7)).node.role == "follower", "it was impatient, and no more"


@pytest.mark.parametrize(
    ("request_", "granted"),
    [
        (RequestPreVote(3, 2, 2), True),
        (RequestPreVote(9, 2, 2), True),
        (RequestPreVote(3, 1, 2), False),  # its log is shorter
        (RequestPreVote(3, 5, 1), False),  # ... older
        (RequestPreVote(2, 2, 2), False),  # of a term that has begun
    ],
)
def test_a_pre_vote_is_granted_to_an_up_to_date_log(
    request_: RequestPreVote, granted: bool
) -> None:
    """The source: "(if the candidate's log is sufficiently up-to-date, and the voters have not
    received heartbeats from a valid leader for at least a baseline election timeout)".
    """
    bench = server(raft=PreVote, current_term=2, log=log(1, 2))
    for candidate in ("n2", "n3"):  # nothing is promised by it, so both may get it
        bench.receive(candidate, request_)
        assert bench.only(PreVoteReply) == PreVoteReply(2, request_.next_term, granted)
        assert (bench.saves(), bench.set_timers()) == ({}, {})
    assert bench.receive("n2", append(2)).set_timers()["LeaderQuiet"] == 150
    assert not bench.receive("n3", request_).only(PreVoteReply).granted
    assert bench.fire(LeaderQuiet()).receive("n3", request_).only(PreVoteReply).granted is granted
    leads = leader(raft=PreVote).receive("n3", RequestPreVote(9, 9, 9))
    assert not leads.only(PreVoteReply).granted, "it hears a leader: itself (R14; DaosRaft #70)"


# --- 6.2, a leader must hear its quorum; 4.2.3, disruptive servers ---


def test_a_leader_without_a_quorum_steps_down() -> None:
    """The source: "A leader in Raft steps down if an election timeout elapses without a successful
    round of heartbeats to a majority of its cluster".
    """
    bench = leader(raft=CheckQuorum, size=5, current_term=4)
    bench.receive("n2", AppendReply(5, False, 0)).receive("n3", AppendReply(5, True, 1))
    assert bench.fire(QuorumDue()).node.role == "leader"
    assert bench.set_timers() == {"QuorumDue": 300}, "each election timeout needs its own round"
    bench.receive("n2", AppendReply(5, False, 0))
    bench.receive("n3", AppendReply(4, True, 0), VoteReply(4, True))  # of an earlier term
    node = bench.fire(QuorumDue()).node
    assert (node.role, node.leader_id, node.current_term) == ("follower", None, 5)
    assert bench.notes("quorum lost") == [5]
    assert "ElectionTimeout" in bench.set_timers()
    alone = server(raft=ProductionRaft, size=1).fire(ElectionTimeout())
    assert alone.fire(QuorumDue()).node.role == "leader", "it is its own quorum"


def test_a_server_with_a_recent_leader_ignores_vote_requests() -> None:
    """The source: "if a server receives a RequestVote request within the minimum election timeout
    of hearing from a current leader, it does not update its term or grant its vote".
    """
    bench = server(raft=CheckQuorum).receive("n2", append(1)).receive("n3", RequestVote(9, 9, 9))
    assert (bench.effects, bench.node.current_term) == ((), 1)
    bench.fire(LeaderQuiet()).receive("n3", RequestVote(9, 9, 9))
    assert bench.only(VoteReply) == VoteReply(9, True)
    leads = leader(raft=CheckQuorum).receive("n3", RequestVote(9, 9, 9))
    assert (leads.effects, leads.node.role) == ((), "leader")
    # A server in a higher term is not shut out: its refusal deposes the leader. [etcd, raft.go]
    refusal = server(raft=CheckQuorum, current_term=7).receive("n2", append(3)).only(AppendReply)
    assert (refusal.term, refusal.success) == (7, False)
    assert leads.receive("n3", refusal).node.role == "follower"


@pytest.mark.parametrize("seed", range(2))
def test_prevote_and_check_quorum_replace_a_leader_that_receives_nothing(seed: int) -> None:
    """Its heartbeats arrive, so no server would vote for another. It has to step down (R13)."""
    sim = Simulation(ProductionRaft.group(3), seed=seed)
    sim.run_until(lambda: sim.leader() == "n1" or sim.now_ms > 400)
    for name in ("n2", "n3"):
        sim.apply(Link(name, "n1", block=True))
    sim.run(2_000)
    leader_now = sim.leader()
    assert leader_now in ("n2", "n3")
    term = sim.state(leader_now)["current_term"]
    sim.run(3_000)
    assert (sim.leader(), sim.state(leader_now)["current_term"]) == (leader_now, term)


# --- 3.10, leadership transfer ---


def asked(target: str = "n2", **fields: Any) -> Bench:
    """The leader n1, asked to let `target` lead; n2 has its whole log, the others nothing yet."""
    bench = acknowledge(leader(raft=LeadershipTransfer, **fields), "n2")
    return bench.receive(WORLD, Invoke(TransferLeadership(target)))


def test_timeout_now_is_sent_as_soon_as_the_target_has_caught_up() -> None:
    """The source: "The prior leader fully updates the target server's log to match its own, using
    the normal log replication mechanism", and "sends a TimeoutNow request to the target server".
    """
    assert asked().sent(TimeoutNow) == [("n2", TimeoutNow(1))]
    bench = asked("n3")
    assert (bench.sent(TimeoutNow), bench.set_timers()) == ([], {"TransferOverdue": 300})
    assert bench.sent_to_user() == [Invoked(TransferLeadership("n3"))]
    bench.receive("n3", AppendReply(1, True, 1))
    assert bench.sent(TimeoutNow) == [("n3", TimeoutNow(1))]


def test_the_leader_stops_accepting_requests_for_an_election_timeout() -> None:
    """The source: "The prior leader stops accepting new client requests. [...] If leadership
    transfer does not complete after about an election timeout, the prior leader aborts the transfer
    and resumes accepting client requests."
    """
    bench = asked()
    for operation in (put(1), Get("x")):
        bench.receive("c1", Request(1, operation))
        assert bench.sent(NotLeader) == [("c1", NotLeader(1, "n2"))]
    assert len(bench.node.log) == 1
    assert bench.fire(TransferOverdue()).sent_to_user() == [Returned("info", "n1")]
    bench.receive("c1", Request(1, put(1)))
    assert [dst for dst, _ in bench.sent(AppendEntries)] == ["n2"]  # n3 still owes an answer


def test_the_target_starts_an_election_despite_a_recent_leader() -> None:
    """The source: "This request has the same effect as the target server's election timer firing:
    the target server starts a new election (incrementing its term and becoming a candidate)."
    """
    bench, voter = (Bench(one).receive("n1", append(1)) for one in ProductionRaft.group(3)[1:])
    bench.receive("n1", TimeoutNow(1))
    assert (bench.node.role, bench.node.current_term) == ("candidate", 2)
    called = bench.only_value(CalledElection)
    assert called == CalledElection(2, 0, 0)
    assert bench.receive("n1", TimeoutNow(1)).effects == (), "the order of an earlier term"
    # "A flag on the request" says that it comes from a transfer: servers vote even so. [4.2.3]
    assert voter.receive("n2", called).only(VoteReply) == VoteReply(2, True)


def test_a_transfer_ends_when_a_new_leader_is_known() -> None:
    """The source: "Its next message to the prior leader will include its new term number, causing
    the prior leader to step down."
    """
    bench = asked().receive("n2", CalledElection(2, 1, 1))
    assert (bench.node.role, bench.sent_to_user()) == ("follower", [])
    assert bench.receive("n2", append(2, prev=(1, 1))).sent_to_user() == [Returned("ok", "n2")]


@pytest.mark.parametrize(
    ("target", "then", "outcome"),
    [
        ("n1", None, Returned("ok", "n1")),
        ("n9", None, Returned("fail", "n9 is not a voting member of the cluster")),
        ("n3", TransferLeadership("n2"), Returned("fail", "a transfer to n3 is in progress")),
        (
            "n1",
            Put("x", 1),
            Returned("fail", "Put(key='x', value=1) must be sent through a client"),
        ),
    ],
)
def test_an_unnecessary_or_impossible_transfer_is_answered_at_once(
    target: str, then: Any, outcome: Returned
) -> None:
    bench = asked(target)
    bench = bench.receive(WORLD, Invoke(then)) if then else bench
    assert bench.sent_to_user()[1] == outcome
    assert bench.sent(TimeoutNow) == []


def test_a_transfer_is_much_faster_than_an_election_timeout() -> None:
    """A transfer takes a few messages, and the clients lose nothing by it."""
    sim = Simulation(ProductionRaft.group(3), client=Client.for_servers, seed=1)
    old = sim.run_until_leader()
    new, other = (name for name in sim.servers if name != old)
    sim.put("x", 1)
    with pytest.raises(OperationFailed, match=f"{new} is not the leader; send .* to {old}"):
        sim.invoke(new, TransferLeadership(other))
    begun = sim.now_ms
    assert sim.invoke(old, TransferLeadership(new)) == new == sim.leader()
    assert sim.now_ms - begun < 5 * 15  # messages of at most 15 ms each
    assert sim.get("x") == 1
    assert [op.call for op in sim.history] == [Put("x", 1), Get("x")], "no store explains the rest"


def test_a_leader_that_sent_timeout_now_has_no_lease_for_the_rest_of_its_term() -> None:
    """The order frees the others from their promise, and may still arrive at any time."""
    bench = Bench(LeasedRaft.group(1)[0]).fire(ElectionTimeout())
    assert bench.receive("c1", Request(1, Get("x"))).node.leased
    bench.node.released_term = bench.node.current_term
    before = bench.node.read_round
    assert bench.receive("c1", Request(2, Get("x"))).node.read_round == before + 1


# --- in every schedule of a small world ---

STEPS_DOWN = sometimes(
    "a leader steps down by itself",
    lambda state: state.ghost,
    ghost=invariants.Ghost(False, lambda ghost, _node, name, _data: ghost or name == "quorum lost"),
    reads=(),
)
TAKES_OVER = sometimes(
    "the target takes over",
    lambda state: state["n2"].role == "leader" and state["n2"].current_term == 2,
    reads=("role", "current_term"),
)


@pytest.mark.long
@pytest.mark.parametrize(
    ("raft", "size", "term", "happens", "timers", "invoke", "states"),
    [
        (CheckQuorum, 3, 1, STEPS_DOWN, {"LeaderQuiet": 1, "QuorumDue": 1}, (), 14_266),
        (ProductionRaft, 2, 2, TAKES_OVER, {}, (("n1", TransferLeadership("n2")),), 6_130),
    ],
)
def test_a_transfer_is_safe_in_every_interleaving(
    raft: type[Raft], size: int, term: int, happens: Property, timers: Any, invoke: Any, states: int
) -> None:
    def bound(node: NodeView) -> bool:
        return bool(node.current_term <= term and node.last_log_index <= term)

    others = ("HeartbeatDue", "LeaderQuiet", "QuorumDue", "TransferOverdue")
    report = explore(
        raft.group(size),
        properties=(*invariants.SAFETY, invariants.LEADER_ELECTED, happens),
        constraint=bound,
        timers={"ElectionTimeout": 2, **dict.fromkeys(others, 0), **timers},
        invoke=invoke,
    )
    assert not report.unreached, report.unreached
    assert (report.verdict, report.states) == ("holds", states)

"""Reads without the log, sentence by sentence (dissertation, 6.4 and 6.4.1)."""

from functools import partial
from typing import Any

import pytest

from clusterlab.core.spec import CompareAndSet, Get, Put, Read
from clusterlab.protocols.client import NotLeader, Refused, Reply, Request
from clusterlab.protocols.raft import AppendReply, ElectionTimeout, HeartbeatDue, VoteReply
from clusterlab.protocols.raft.leader_contact import CalledElection, LeaderQuiet
from clusterlab.protocols.raft.messages import RequestVote
from clusterlab.protocols.raft.reads import (
    Heartbeat,
    HeartbeatReply,
    LeaseOver,
    LeaseReads,
    ReadIndex,
)
from tests.protocols.bench import Bench, acknowledge, established, leader, log, server

established = partial(established, raft=ReadIndex)


def read(bench: Bench, serial: int = 1, client: str = "c1") -> Bench:
    return bench.receive(client, Request(serial, Get("x")))


# --- 6.4, ReadIndex ---


def test_a_read_is_answered_after_a_round_of_heartbeats() -> None:
    """The source: "It issues a new round of heartbeats and waits for their acknowledgments from a
    majority of the cluster. [...] Finally, the leader issues the query against its state machine
    and replies to the client with the results."
    """
    bench = read(established(size=5))
    assert bench.sent(Heartbeat) == [(f"n{i}", Heartbeat(1, 1)) for i in (2, 3, 4, 5)]
    for _ in range(2):  # a repeated answer
        assert bench.receive("n2", HeartbeatReply(1, 1)).sent(Reply) == []
    bench.fire(HeartbeatDue())  # the others may be lost
    assert [dst for dst, _ in bench.sent(Heartbeat)] == ["n3", "n4", "n5"]
    assert bench.receive("n5", HeartbeatReply(1, 1)).sent(Reply) == [("c1", Reply(1, None))]
    assert bench.receive("n4", HeartbeatReply(1, 1)).effects == ()
    assert len(bench.node.log) == 1, "it leaves no trace in the log"


@pytest.mark.parametrize(
    ("operation", "entries", "refused"),
    [(Put("x", 1), 2, 0), (CompareAndSet("x", None, 1), 2, 0), (Read(), 1, 1)],
)
def test_only_operations_that_the_spec_declares_read_only_bypass_the_log(
    operation: Any, entries: int, refused: int
) -> None:
    bench = established().receive("c1", Request(1, operation))
    assert (len(bench.node.log), len(bench.sent(Refused))) == (entries, refused)
    assert bench.sent(Heartbeat) == []


def test_a_leader_waits_for_the_first_entry_of_its_term() -> None:
    """The source: "If the leader has not yet marked an entry from its current term committed, it
    waits until it has done so."
    """
    bench = read(leader(raft=ReadIndex, current_term=4, log=log(1, 4)))
    assert bench.effects == ()
    bench.receive("n2", AppendReply(5, True, 3))
    assert bench.sent(Heartbeat) == [(f"n{i}", Heartbeat(5, 1)) for i in (2, 3)]
    assert bench.receive("n2", HeartbeatReply(5, 1)).sent(Reply) == [("c1", Reply(1, 2))]


def test_reads_that_arrive_during_a_round_share_the_next_round() -> None:
    """The source: "To improve efficiency further, the leader can amortize the cost of confirming
    its leadership: it can use a single round of heartbeats for any number of read-only queries that
    it has accumulated."
    """
    bench, later = read(established()), [f"c{number}" for number in range(2, 30)]
    for client in (*later, "c2"):  # who asks again is answered once
        assert read(bench, client=client).sent(Heartbeat) == []
    bench.receive("n3", HeartbeatReply(1, 1))
    assert [dst for dst, _ in bench.sent(Reply)] == ["c1"]  # the others came after this round began
    assert bench.only_value(Heartbeat) == Heartbeat(1, 2)
    assert bench.receive("n3", HeartbeatReply(1, 1)).sent(Reply) == []
    bench.receive("n3", HeartbeatReply(1, 2))
    assert [dst for dst, _ in bench.sent(Reply)] == later


def test_a_deposed_leader_serves_no_reads() -> None:
    """Another leader may have committed more. Round numbers keep increasing when a server leads
    again, so replies from an earlier term don't count.
    """
    bench = read(established()).receive("n2", HeartbeatReply(2, 1))
    assert (bench.node.role, bench.sent(Reply)) == ("follower", [])
    assert (bench.node.reads_in_round, bench.node.reads_waiting) == ({}, {})
    assert read(bench, serial=2).sent(NotLeader) == [("c1", NotLeader(2, None))]
    bench.fire(ElectionTimeout()).receive("n2", VoteReply(3, True))
    assert read(acknowledge(bench, "n2")).only_value(Heartbeat) == Heartbeat(3, 2)
    for old in (HeartbeatReply(1, 1), HeartbeatReply(3, 1), HeartbeatReply(2, 2)):
        assert bench.receive("n3", old).sent(Reply) == []


def test_a_follower_confirms_its_leader_and_rejects_a_deposed_one() -> None:
    """A heartbeat is a word of the leader; one of an old term is answered with the new one."""
    bench = server(raft=ReadIndex, current_term=2)
    assert bench.receive("n2", Heartbeat(2, 7)).only(HeartbeatReply) == HeartbeatReply(2, 7)
    assert bench.set_timers() == {"ElectionTimeout": (150, 300)}
    assert bench.receive("n3", Heartbeat(1, 9)).only(HeartbeatReply) == HeartbeatReply(2, 0)
    assert bench.node.leader_id == "n2"


def test_a_heartbeat_from_before_a_restart_confirms_no_read_after_it() -> None:
    """The restarted leader wins the next term, and uses the same round number again."""
    bench = read(established())
    old = bench.to("n2", Heartbeat)
    bench.restart().fire(ElectionTimeout()).receive("n2", VoteReply(2, True))
    new = read(acknowledge(bench, "n2"), serial=2).to("n2", Heartbeat)
    assert (new.term, new.round) == (2, old.round)
    follower = Bench(ReadIndex.group(3)[1], current_term=2)
    stale, fresh = (follower.receive("n1", m).only(HeartbeatReply) for m in (old, new))
    assert bench.receive("n2", stale).sent(Reply) == []
    assert bench.receive("n2", fresh).sent(Reply) == [("c1", Reply(2, None))]


# --- 6.4.1, leases ---


def leased(**options: Any) -> Bench:
    """The leader n1 with a lease that began when its clock showed 1000."""
    bench = acknowledge(leader(raft=LeaseReads, options=options), "n2").at(1000)
    return read(bench).at(1020).receive("n2", HeartbeatReply(1, 1))


def answered_at(bench: Bench, now_ms: int) -> bool:
    return bool(read(bench.at(now_ms), serial=9).sent(Reply))


@pytest.mark.parametrize(("bound", "length_ms"), [(1.0, 150), (1.25, 120), (2.0, 75), (4.0, 37)])
def test_a_lease_starts_with_its_round_and_allows_for_clock_drift(
    bound: float, length_ms: int
) -> None:
    """The source: "it could extend its lease accordingly [...]. The leader would then reply to
    read-only queries during that period without any additional communication." It extends to
    "start + election timeout / clock drift bound".
    """
    within = leased(clock_rate_bound=bound)
    assert answered_at(within, 1000 + length_ms - 1)
    assert within.sent(Heartbeat) == []
    within.receive("n2", CalledElection(2, 9, 9))
    assert (within.node.role, within.node.leased) == ("follower", False)
    assert not answered_at(leased(clock_rate_bound=bound), 1000 + length_ms)


def test_a_lease_ends_by_its_timer_even_if_the_clock_was_set_back() -> None:
    """The timer begins with the round, as the promises of the others do."""
    bench = leased()
    assert answered_at(bench, 500)
    assert not answered_at(bench.fire(LeaseOver(1)), 500)
    # An answer that comes after its end brings no lease: reads are answered by the round.
    late = read(leased().fire(LeaseOver(1)).at(2000), serial=2).fire(LeaseOver(2))
    assert late.receive("n2", HeartbeatReply(1, 2)).sent(Reply) == [("c1", Reply(2, None))]
    assert not answered_at(late, 2001)


def test_a_heartbeat_renews_the_lease_even_if_the_next_one_overtakes_its_reply() -> None:
    bench = leased().at(1050).fire(HeartbeatDue()).at(1100).fire(HeartbeatDue())
    bench.at(1110).receive("n3", HeartbeatReply(1, 2)).fire(LeaseOver(1))
    assert answered_at(bench, 1050 + 119)
    assert not answered_at(bench, 1050 + 120)


def test_a_heartbeat_from_an_earlier_term_grants_no_lease() -> None:
    """Its sender may have restarted since, and may lead the current term with the same round."""
    bench = server(raft=LeaseReads, current_term=2)
    assert bench.receive("n2", Heartbeat(1, 7)).only(HeartbeatReply) == HeartbeatReply(2, 0)


def test_a_follower_votes_for_nobody_during_the_lease() -> None:
    """A heartbeat of the round is what its promise counts from."""
    bench = server(raft=LeaseReads).fire(LeaderQuiet()).receive("n2", Heartbeat(1, 1))
    assert bench.receive("n3", RequestVote(2, 0, 0)).effects == ()
    bench.restart()  # it does not know what it promised, and so keeps to it for a while
    assert bench.set_timers()["LeaderQuiet"] == 150
    assert bench.receive("n3", RequestVote(2, 0, 0)).effects == ()
    assert bench.fire(LeaderQuiet()).receive("n3", RequestVote(2, 0, 0)).only(VoteReply).granted

"""Raft, with one test for each rule of Ongaro and Ousterhout 2014 (extended version), §5 and §8.

Each docstring states a rule and its section. `log(1, 1, 2)` is a log whose entries have those
terms, as in the paper's Figure 7. `test_buggy_servers.py` checks that these tests fail for servers
that break a rule.
"""

import pytest

from clusterlab import Get
from clusterlab.protocols.client import NotLeader, Refused, Reply, Request
from clusterlab.protocols.raft import (
    AppendDue,
    AppendEntries,
    AppendReply,
    Command,
    ElectionTimeout,
    Entry,
    HeartbeatDue,
    RequestVote,
    VoteReply,
)
from tests.protocols.bench import (
    acknowledge,
    append,
    beat,
    candidate,
    established,
    leader,
    log,
    put,
    server,
)

ROLES = {"follower": server, "candidate": candidate, "leader": leader}
OTHERS = ["n2", "n3", "n4", "n5"]
ELECTION_TIMER = {"ElectionTimeout": (150, 300)}
HEARTBEAT_TIMER = {"HeartbeatDue": 50}

# --- §5.1 Raft basics ---


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize(
    "message",
    [RequestVote(9, 0, 0), VoteReply(9, False), append(9), AppendReply(9, False, 0)],
    ids=lambda m: type(m).__name__,
)
def test_a_server_that_sees_a_higher_term_adopts_it_and_follows(role, message):
    """§5.1: a server with a smaller term updates it, and reverts to follower state."""
    bench = ROLES[role]().receive("n2", message)
    assert bench.saves()["current_term"] == 9
    assert bench.node.role == "follower"
    assert bench.node.voted_for in (None, "n2")


@pytest.mark.parametrize("role", ROLES)
def test_a_vote_request_with_a_stale_term_is_rejected(role):
    """§5.1: a server rejects a request with a stale term number."""
    bench = ROLES[role](current_term=5)
    before = bench.node.state()
    bench.receive("n2", RequestVote(4, 99, 4))
    assert bench.only(VoteReply) == VoteReply(before["current_term"], False)
    assert (bench.node.state(), bench.set_timers()) == (before, {})


@pytest.mark.parametrize("role", ROLES)
def test_append_entries_with_a_stale_term_is_rejected(role):
    """§5.1: a server rejects a request with a stale term number."""
    bench = ROLES[role](current_term=5)
    before = bench.node.state()
    bench.receive("n2", append(4, entries=log(4)))
    assert bench.only(AppendReply) == AppendReply(before["current_term"], False, 0)
    assert (bench.node.state(), bench.set_timers()) == (before, {})


# --- §5.2 Leader election: candidates ---


def test_a_server_starts_as_a_follower_with_a_randomized_election_timeout():
    """§5.2: servers begin as followers, and choose election timeouts randomly from an interval."""
    bench = server()
    assert (bench.node.role, bench.set_timers()) == ("follower", ELECTION_TIMER)


def test_a_follower_that_times_out_starts_an_election():
    """§5.2: it increments its term, votes for itself and sends RequestVote to all other servers."""
    bench = server(size=5, current_term=2, log=log(1, 2)).fire(ElectionTimeout())
    assert (bench.node.role, bench.node.votes) == ("candidate", {"n1"})
    assert bench.saves() == {"current_term": 3, "voted_for": "n1"}
    assert bench.sent(RequestVote) == [(name, RequestVote(3, 2, 2)) for name in OTHERS]
    assert bench.set_timers() == ELECTION_TIMER


def test_a_candidate_that_times_out_starts_a_new_election():
    """§5.2: after a split vote, it increments its term and sends another round of RequestVote."""
    bench = candidate(size=5).fire(ElectionTimeout())
    assert bench.sent(RequestVote) == [(name, RequestVote(2, 0, 0)) for name in OTHERS]


@pytest.mark.parametrize(
    ("size", "votes_needed"), [(1, 0), (2, 1), (3, 1), (4, 2), (5, 2), (6, 3), (7, 3)]
)
def test_a_candidate_wins_with_votes_from_a_majority(size, votes_needed):
    """§5.2: it wins if it receives votes from a majority of the servers in the full cluster."""
    bench = candidate(size)
    for i in range(votes_needed):
        assert bench.node.role == "candidate"
        bench.receive(f"n{i + 2}", VoteReply(1, True))
    assert (bench.node.role, bench.notes("leader")) == ("leader", [1])


@pytest.mark.parametrize(
    ("voters", "reply"),
    [
        pytest.param(["n2", "n2", "n2"], VoteReply(2, True), id="duplicates-of-one-vote"),
        pytest.param(["n2", "n3"], VoteReply(2, False), id="denied-votes"),
        pytest.param(["n2", "n3"], VoteReply(1, True), id="votes-from-an-earlier-term"),
    ],
)
def test_replies_that_are_not_a_majority_of_votes_elect_nobody(voters, reply):
    """§5.2: the votes must come from a majority of the servers, for the same term."""
    bench = candidate(size=5).fire(ElectionTimeout())
    for voter in voters:
        bench.receive(voter, reply)
    assert bench.node.role == "candidate"


@pytest.mark.parametrize(
    "term", [pytest.param(4, id="same-term"), pytest.param(5, id="higher-term")]
)
def test_a_candidate_follows_a_leader_whose_term_is_at_least_its_own(term):
    """§5.2: it recognizes that leader as legitimate and returns to follower state."""
    bench = candidate(current_term=3).receive("n2", append(term))
    assert (bench.node.role, bench.only(AppendReply).success) == ("follower", True)


def test_a_candidate_continues_its_election_after_hearing_from_a_stale_leader():
    """§5.2: if the leader's term is smaller, it rejects the RPC and remains a candidate."""
    bench = candidate(current_term=3).receive("n2", append(3))
    assert bench.receive("n3", VoteReply(4, True)).node.role == "leader"


def test_a_candidate_that_has_stepped_down_ignores_late_votes():
    """Figure 2, rules for servers: only candidates count votes."""
    bench = candidate().receive("n2", append(1))
    bench.receive("n2", VoteReply(1, True)).receive("n3", VoteReply(1, True))
    assert bench.node.role == "follower"


# --- §5.2 Leader election: voters ---


def test_a_vote_is_saved_before_it_is_sent():
    """Figure 2: votedFor is updated on stable storage before responding to RPCs."""
    bench = server(current_term=3).receive("n2", RequestVote(3))
    assert bench.saves() == {"voted_for": "n2"}
    assert bench.only(VoteReply) == VoteReply(3, True)


@pytest.mark.parametrize(
    "voted_for", [pytest.param("n3", id="another-candidate"), pytest.param("n1", id="itself")]
)
def test_a_server_votes_for_at_most_one_candidate_per_term(voted_for):
    """§5.2: each server votes for at most one candidate in a term, first come, first served."""
    bench = server(current_term=3, voted_for=voted_for).receive("n2", RequestVote(3, 9, 3))
    assert bench.only(VoteReply) == VoteReply(3, False)
    assert bench.saves() == {}


def test_a_repeated_request_gets_the_same_vote():
    """Figure 2, RequestVote: the vote is granted if votedFor is null or candidateId."""
    bench = server(current_term=3, voted_for="n2").receive("n2", RequestVote(3))
    assert bench.only(VoteReply) == VoteReply(3, True)


def test_hearing_from_the_leader_does_not_clear_the_vote():
    """§5.2: a vote lasts for the whole term."""
    bench = server(current_term=3, voted_for="n3").receive("n2", append(3))
    assert bench.node.voted_for == "n3"


def test_a_candidate_that_steps_down_keeps_its_vote_for_itself():
    """§5.2: a vote lasts for the whole term."""
    assert candidate().receive("n2", append(1)).node.voted_for == "n1"


def test_a_server_may_vote_again_in_a_new_term():
    """Figure 2: votedFor is the candidate that received the vote in the current term."""
    bench = server(current_term=3, voted_for="n2").receive("n3", RequestVote(4))
    assert bench.only(VoteReply) == VoteReply(4, True)


def test_granting_a_vote_resets_the_election_timer():
    """Figure 2, followers: granting a vote postpones the election timeout."""
    assert server(current_term=3).receive("n2", RequestVote(3)).set_timers() == ELECTION_TIMER


def test_denying_a_vote_does_not_reset_the_election_timer():
    """Figure 2, followers: only a granted vote or the current leader postpones the timeout."""
    bench = server(current_term=3, log=log(1)).receive("n2", RequestVote(3))
    assert bench.set_timers() == {}


# --- §5.2 Leader election: leaders ---


def test_a_new_leader_contacts_all_servers_immediately():
    """§5.2: it sends heartbeats to all other servers to establish its authority."""
    bench = leader(size=5)
    assert [dst for dst, _ in bench.sent(AppendEntries)] == OTHERS
    assert bench.set_timers() == HEARTBEAT_TIMER


def test_a_leader_sends_periodic_heartbeats():
    """§5.2: leaders send periodic heartbeats (AppendEntries without entries) to all followers."""
    bench = established(size=5).fire(HeartbeatDue())
    heartbeat = append(1, prev=(1, 1), commit=1)
    assert bench.sent(AppendEntries) == [(name, heartbeat) for name in OTHERS]
    assert bench.set_timers() == HEARTBEAT_TIMER


def test_a_leader_ignores_the_election_timeout():
    """Figure 2, rules for servers: only followers and candidates start elections."""
    assert leader().fire(ElectionTimeout()).effects == ()


def test_a_deposed_leader_restarts_its_election_timer():
    """Figure 2, rules for servers: as a follower, it needs an election timeout again."""
    assert leader().receive("n2", AppendReply(7, False, 0)).set_timers() == ELECTION_TIMER


def test_a_deposed_leader_sends_no_more_heartbeats():
    """Figure 2, rules for servers: only leaders send AppendEntries."""
    assert leader().receive("n2", append(7)).fire(HeartbeatDue()).effects == ()


# --- §5.3 Log replication: leaders ---


def test_a_leader_appends_a_command_and_sends_it_to_all_followers():
    """§5.3: it appends the command to its log, then issues AppendEntries in parallel."""
    bench = established(size=5).receive("c1", Request(1, put(7)))
    new = (Entry(1, Command("c1", 1, put(7))),)
    assert bench.saves()["log"].items == bench.node.log[1:] == new
    request = append(1, prev=(1, 1), entries=new, commit=1)
    assert bench.sent(AppendEntries) == [(name, request) for name in OTHERS]


def test_an_entry_is_committed_once_a_majority_stores_it():
    """§5.3: an entry is committed once its leader has replicated it on a majority of servers."""
    bench = established(size=5).receive("c1", Request(1, put(7)))
    assert acknowledge(bench, "n2").node.commit_index == 1
    assert acknowledge(bench, "n3").node.commit_index == 2


def test_a_duplicate_acknowledgment_counts_once():
    """§5.3: the majority is one of servers, not of messages."""
    bench = established(size=5).receive("c1", Request(1, put(7)))
    assert acknowledge(bench, "n2", "n2").node.commit_index == 1


def test_a_leader_applies_a_command_and_replies_only_after_committing_it():
    """§5.3: once the entry is safely replicated, the leader applies it and returns the result."""
    bench = established().receive("c1", Request(1, put(7)))
    assert (bench.node.machine, bench.sent(Reply)) == ({}, [])
    acknowledge(bench, "n2")
    assert (bench.node.machine, bench.sent(Reply)) == ({"x": 7}, [("c1", Reply(1, None))])


def test_a_new_leader_starts_replicating_after_its_last_entry():
    """§5.3: it initializes all nextIndex values to the index just after its last entry."""
    bench = leader(log=log(1, 1, 3, 3), current_term=3)
    assert bench.to("n2", AppendEntries).prev_log_index == 4


def test_a_leader_backs_up_and_retries_after_a_rejection():
    """§5.3: after a rejection, the leader decrements nextIndex and retries."""
    bench = leader(log=log(1, 1, 3, 3), current_term=3)
    retry = bench.receive("n2", AppendReply(4, False, 2)).to("n2", AppendEntries)
    assert (retry.prev_log_index, retry.entries) == (2, bench.node.log[2:])


def test_a_duplicate_rejection_causes_no_second_retry():
    """§5.3: nextIndex goes back once for each failed consistency check."""
    bench = leader(log=log(1, 1, 3, 3), current_term=3)
    bench.receive("n2", AppendReply(4, False, 2), AppendReply(4, False, 2))
    assert bench.sent(AppendEntries) == []


def test_an_acknowledgment_from_an_earlier_term_is_ignored():
    """§5.1, §5.3: it describes the follower's match with an earlier leader's log."""
    bench = leader(log=log(1, 1, 3, 3), current_term=3).receive("n2", AppendReply(3, True, 4))
    assert bench.node.match_index["n2"] == 0


@pytest.mark.parametrize(
    "late_reply",
    [
        pytest.param(AppendReply(4, False, 2), id="rejection"),
        pytest.param(AppendReply(4, True, 1), id="acknowledgment"),
    ],
)
def test_a_late_reply_does_not_undo_progress(late_reply):
    """Figure 2: matchIndex increases monotonically."""
    bench = established(log=log(1, 1, 3, 3), current_term=3).receive("n2", late_reply)
    assert (bench.node.match_index["n2"], bench.node.next_index["n2"]) == (5, 6)


def test_a_leader_resends_entries_that_were_lost():
    """§5.3: it retries AppendEntries indefinitely, even after it has responded to the client."""
    bench = established().receive("c1", Request(1, put(1)))
    beat(acknowledge(bench, "n3"), times=2)
    bench.receive("n2", AppendReply(1, True, 1))  # the reply to a heartbeat: n2 lacks entry 2
    retry = append(1, prev=(1, 1), entries=bench.node.log[1:], commit=2)
    assert bench.sent(AppendEntries) == [("n2", retry)]


def test_a_deposed_leader_drops_its_leader_state():
    """Figure 2: volatile state on leaders is reinitialized after an election."""
    bench = established().receive("c1", Request(1, put(1))).receive("c2", Request(1, put(2)))
    bench.receive("n2", append(2))
    assert (bench.node.waiting, bench.node.received, bench.node.match_index) == ({}, (), {})


# --- §5.3 Log replication: followers ---


@pytest.mark.parametrize(
    "prev",
    [
        pytest.param((3, 1), id="no-entry-at-that-index"),
        pytest.param((2, 2), id="entry-has-another-term"),
    ],
)
def test_a_follower_rejects_entries_that_fail_the_consistency_check(prev):
    """§5.3: it refuses new entries unless its log has the preceding index and term."""
    bench = server(current_term=5, log=log(1, 1))
    bench.receive("n2", append(5, prev, entries=(Entry(2),), commit=9))
    assert not bench.only(AppendReply).success
    assert (bench.node.log, bench.node.commit_index) == (log(1, 1), 0)


@pytest.mark.parametrize(
    ("prev", "hint"),
    [
        pytest.param((5, 4), 2, id="skips-the-conflicting-term"),
        pytest.param((2, 2), 0, id="skips-to-the-start-of-the-log"),
        pytest.param((9, 4), 5, id="skips-the-missing-entries"),
    ],
)
def test_a_rejection_says_where_the_logs_could_still_match(prev, hint):
    """§5.3: the leader can bypass all of the conflicting entries in a term at once."""
    bench = server(current_term=5, log=log(1, 1, 3, 3, 3)).receive("n2", append(5, prev))
    assert bench.only(AppendReply) == AppendReply(5, False, hint)


@pytest.mark.parametrize(
    "prev", [pytest.param((1, 1), id="accepted"), pytest.param((3, 1), id="rejected")]
)
def test_append_entries_from_the_current_leader_resets_the_election_timer(prev):
    """§5.2: a server remains a follower as long as it receives valid RPCs from a leader."""
    bench = server(current_term=5, log=log(1)).receive("n2", append(5, prev))
    assert bench.set_timers() == ELECTION_TIMER


def test_a_follower_deletes_a_conflicting_entry_and_all_that_follow_it():
    """Figure 2, AppendEntries, step 3."""
    bench = server(current_term=5, log=log(1, 2, 2, 2))
    bench.receive("n2", append(5, prev=(1, 1), entries=log(1, 3)[1:]))
    assert (bench.node.log, bench.notes("truncate")) == (log(1, 3), [1])
    assert bench.only(AppendReply) == AppendReply(5, True, 2)


def test_a_follower_appends_new_entries():
    """Figure 2, AppendEntries, step 4."""
    bench = server(current_term=5, log=log(1, 2))
    bench.receive("n2", append(5, prev=(2, 2), entries=log(1, 2, 3, 3)[2:]))
    assert (bench.node.log, bench.notes("truncate")) == (log(1, 2, 3, 3), [])
    assert bench.only(AppendReply) == AppendReply(5, True, 4)


@pytest.mark.parametrize(
    "entries", [pytest.param(log(1, 1)[1:], id="known-entries"), pytest.param((), id="heartbeat")]
)
def test_a_follower_keeps_later_entries_that_do_not_conflict(entries):
    """§5.5: it ignores entries that are already in its log, because the request may be old."""
    bench = server(current_term=5, log=log(1, 1, 1, 1))
    bench.receive("n2", append(5, prev=(1, 1), entries=entries))
    assert (bench.node.log, bench.notes("truncate")) == (log(1, 1, 1, 1), [])


def test_a_follower_acknowledges_only_entries_that_the_request_covers():
    """§5.3: the consistency check says nothing about later entries, which may be stale."""
    bench = server(current_term=5, log=log(1, 1, 1)).receive("n2", append(5, prev=(1, 1)))
    assert bench.only(AppendReply) == AppendReply(5, True, 1)


@pytest.mark.parametrize(
    ("leader_commit", "expected"),
    [
        pytest.param(1, 1, id="up-to-leader-commit"),
        pytest.param(9, 2, id="up-to-the-last-new-entry"),
    ],
)
def test_a_follower_advances_its_commit_index(leader_commit, expected):
    """Figure 2, AppendEntries, step 5: commitIndex = min(leaderCommit, last new entry)."""
    bench = server(current_term=5, log=log(1, 1, 1, 1))
    bench.receive("n2", append(5, prev=(1, 1), entries=log(1, 1)[1:], commit=leader_commit))
    assert (bench.node.commit_index, bench.notes("commit")) == (expected, [expected])


def test_a_late_request_does_not_lower_the_commit_index():
    """Figure 2: commitIndex increases monotonically."""
    bench = server(current_term=5).receive("n2", append(5, entries=log(1, 1), commit=2))
    assert bench.receive("n2", append(5)).node.commit_index == 2
    assert bench.receive("n2", append(5, commit=9)).node.commit_index == 2


def test_a_follower_applies_committed_entries_in_log_order():
    """§5.3: once it learns that an entry is committed, it applies the entry in log order."""
    bench = server(current_term=5).receive("n2", append(5, entries=log(1, 1, 1, 1), commit=3))
    assert (bench.node.last_applied, bench.node.machine) == (3, {"x": 3})


# --- §5.4 Safety ---


@pytest.mark.parametrize(
    ("own_log", "last_index", "last_term"),
    [
        pytest.param(log(), 0, 0, id="both-empty"),
        pytest.param(log(1, 1), 2, 1, id="same-term-same-length"),
        pytest.param(log(1, 1), 3, 1, id="same-term-longer"),
        pytest.param(log(1, 1, 1), 1, 2, id="later-term-but-shorter"),
    ],
)
def test_a_candidate_whose_log_is_up_to_date_gets_the_vote(own_log, last_index, last_term):
    """§5.4.1: the later last term is more up-to-date. With equal terms, the longer log is."""
    bench = server(current_term=3, log=own_log)
    bench.receive("n2", RequestVote(3, last_index, last_term))
    assert bench.only(VoteReply) == VoteReply(3, True)


@pytest.mark.parametrize(
    ("own_log", "last_index", "last_term"),
    [
        pytest.param(log(1), 0, 0, id="empty"),
        pytest.param(log(1, 1), 1, 1, id="same-term-shorter"),
        pytest.param(log(1, 2), 9, 1, id="earlier-term-but-longer"),
    ],
)
def test_a_candidate_whose_log_is_behind_is_denied_the_vote(own_log, last_index, last_term):
    """§5.4.1: a voter denies its vote if its own log is more up-to-date than the candidate's."""
    bench = server(current_term=3, log=own_log)
    bench.receive("n2", RequestVote(3, last_index, last_term))
    assert bench.only(VoteReply) == VoteReply(3, False)
    assert bench.node.voted_for is None


def test_entries_from_earlier_terms_are_not_committed_by_counting_replicas():
    """§5.4.2 and Figure 8: such an entry can still be overwritten."""
    bench = acknowledge(leader(log=log(1, 1, 2), current_term=2), "n2", "n3", index=3)
    assert bench.node.commit_index == 0


def test_committing_an_entry_of_the_current_term_commits_all_earlier_entries():
    """§5.4.2: all prior entries are then committed indirectly."""
    bench = acknowledge(leader(log=log(1, 1, 2), current_term=2), "n2")
    assert (bench.node.commit_index, bench.node.machine) == (4, {"x": 3})


# --- §5.5 Crashes ---


@pytest.mark.parametrize("field", ["current_term", "voted_for", "log"])
def test_persistent_state_survives_a_restart(field):
    """Figure 2: currentTerm, votedFor and log[] are persistent state on all servers."""
    bench = established(log=log(1, 1), current_term=3)
    before = getattr(bench.node, field)
    assert getattr(bench.restart().node, field) == before


def test_volatile_state_is_reset_by_a_restart():
    """Figure 2: commitIndex and lastApplied are volatile, and are initialized to 0."""
    node = established(log=log(1, 1), current_term=3).restart().node
    assert (node.role, node.leader_id) == ("follower", None)
    assert (node.commit_index, node.last_applied) == (0, 0)
    assert (node.machine, node.sessions) == ({}, {})


# --- §8 Client interaction ---


def test_a_follower_redirects_clients_to_the_leader():
    """§8: it rejects the request and names the most recent leader it has heard from."""
    bench = server().receive("n2", append(1)).receive("c1", Request(4, put(1)))
    assert bench.sent(NotLeader) == [("c1", NotLeader(4, "n2"))]


@pytest.mark.parametrize("role", ["follower", "candidate"])
def test_a_server_that_knows_no_leader_rejects_clients(role):
    """§8: a server that is not the leader rejects the client's request."""
    bench = ROLES[role]().receive("c1", Request(4, put(1)))
    assert bench.only(NotLeader) == NotLeader(4, None)


def test_clients_are_not_redirected_to_the_leader_of_an_earlier_term():
    """§5.1, §8: a leader is only valid for its own term."""
    bench = server().receive("n2", append(1)).receive("n3", RequestVote(2))
    assert bench.receive("c1", Request(4, put(1))).only(NotLeader) == NotLeader(4, None)


def test_a_command_that_is_in_the_log_twice_is_applied_once():
    """§8: the state machine tracks the latest serial number processed for each client."""
    retried = Command("c1", 1, put(1))
    entries = (Entry(1, retried), Entry(1, Command("c2", 1, put(2))), Entry(2, retried))
    bench = server(current_term=2).receive("n2", append(2, entries=entries, commit=3))
    assert bench.node.machine == {"x": 2}
    assert bench.node.sessions == {"c1": (1, None), "c2": (1, None)}


def test_a_new_leader_replies_once_to_a_command_retried_from_the_old_leader():
    """§8: if the leader crashes before responding, the client retries with a new leader."""
    original = Entry(1, Command("c1", 1, put(1)))
    bench = leader(log=(original,), current_term=1).receive("c1", Request(1, put(1)))
    assert acknowledge(bench, "n2").sent(Reply) == [("c1", Reply(1, None))]
    assert acknowledge(bench, "n2").sent(Reply) == []
    assert bench.node.log == (original, Entry(2), Entry(2, original.command))
    assert bench.node.commit_index == 3


def test_a_retry_of_an_executed_command_is_answered_immediately():
    """§8: the leader responds immediately, without re-executing the request."""
    bench = acknowledge(established().receive("c1", Request(2, put(2))), "n2")
    assert bench.receive("c1", Request(2, put(2))).sent(Reply) == [("c1", Reply(2, None))]
    assert len(bench.node.log) == 2


def test_a_retry_of_a_pending_command_is_not_appended_again():
    """§8: serial numbers identify retries."""
    bench = established().receive("c1", Request(2, put(2)), Request(2, put(2)))
    assert len(acknowledge(bench, "n2").node.log) == 2


def test_a_request_with_an_old_serial_number_is_ignored():
    """§8: only the latest serial number and its response are tracked."""
    bench = acknowledge(established().receive("c1", Request(2, put(2))), "n2")
    assert bench.receive("c1", Request(1, put(1))).effects == ()


def test_a_deposed_leader_applies_a_command_without_replying():
    """§8: the client gets its result from the new leader, when it retries."""
    bench = established().receive("c1", Request(1, put(1)))
    bench.receive("n2", append(2, prev=(2, 1), entries=(Entry(2),), commit=3))
    assert (bench.node.machine, bench.sent(Reply)) == ({"x": 1}, [])


def test_a_new_leader_appends_a_no_op():
    """§8: each leader commits a blank no-op entry at the start of its term."""
    assert leader(log=log(1), current_term=1).node.log == (*log(1), Entry(2))


def test_a_read_is_answered_only_after_a_majority_has_responded():
    """§8: a leader must check whether it has been deposed before processing a read."""
    bench = established().receive("c1", Request(1, Get("x")))
    assert bench.sent(Reply) == []
    assert acknowledge(bench, "n2").sent(Reply) == [("c1", Reply(1, None))]


# --- Beyond the paper ---


def test_an_invalid_operation_is_refused_and_stays_out_of_the_log():
    bench = established().receive("c1", Request(1, append(1)))
    assert "AppendEntries" in bench.only(Refused).reason
    assert len(bench.node.log) == 1


def test_an_unresponsive_follower_gets_heartbeats_but_no_entries():
    bench = acknowledge(established().receive("c1", Request(1, put(1))), "n2")
    for serial in range(2, 6):
        beat(bench, times=3)
        assert bench.to("n3", AppendEntries).entries == ()
        bench.receive("c1", Request(serial, put(serial)))
        assert [dst for dst, _ in bench.sent(AppendEntries)] == ["n2"]
        acknowledge(bench, "n2")


def test_commands_are_batched_until_a_majority_is_ready():
    bench = established(size=5).receive("c1", Request(1, put(1)))
    for i in range(2, 7):
        bench.receive(f"c{i}", Request(1, put(i)))
        assert (bench.effects, len(bench.node.log)) == ((), 2)
    assert acknowledge(bench, "n2").sent(AppendEntries) == []
    acknowledge(bench, "n3", index=2)
    assert [(dst, len(m.entries)) for dst, m in bench.sent(AppendEntries)] == [("n2", 5), ("n3", 5)]


def test_a_batch_delay_batches_commands_even_when_followers_are_ready():
    bench = established(options={"batch_delay_ms": 0}).receive("c1", Request(1, put(1)))
    assert (bench.sent(AppendEntries), bench.set_timers()) == ([], {"AppendDue": 0})
    assert bench.receive("c2", Request(1, put(1))).effects == ()
    assert len(bench.fire(AppendDue()).to("n2", AppendEntries).entries) == 2


def test_no_message_carries_more_than_entries_max_entries():
    bench = leader(log=log(*[1] * 10), current_term=1, options={"entries_max": 4})
    first = bench.receive("n2", AppendReply(2, False, 0)).to("n2", AppendEntries)
    second = bench.receive("n2", AppendReply(2, True, 4)).to("n2", AppendEntries)
    assert (first.entries, second.entries) == (bench.node.log[:4], bench.node.log[4:8])

"""Single-decree Paxos, with one test for each rule of Lamport's "Paxos Made Simple" (2001).

Each docstring states a rule and its section. `test_buggy_servers.py` checks that these tests fail
for nodes that break a rule.
"""

import itertools
from typing import Any

import pytest

from clusterlab import WORLD, BadValue, Cluster, Invoke, Invoked, Message, Returned
from clusterlab.protocols.paxos import (
    Accept,
    Accepted,
    Acceptor,
    Nack,
    Prepare,
    Promise,
    Proposal,
    ProposalOverdue,
    Propose,
)
from tests.protocols.bench import acceptor, ballot, learner, proposer

MAJORITIES = pytest.mark.parametrize(("size", "needed"), [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3)])
PROMISED = ballot(2, "p2")


def receive_promises(bench, *acceptors, accepted=None):
    """Deliver promises for the proposer's current ballot from these acceptors."""
    for name in acceptors:
        bench.receive(name, Promise(bench.node.ballot, accepted))
    return bench


def receive_majority(bench, accepted):
    """Deliver the same Accepted message from two of the three acceptors."""
    return bench.receive("a1", accepted).receive("a2", accepted)


# --- §2.2 Choosing a value: acceptors ---


def test_an_acceptor_promises_the_first_ballot_it_sees():
    """§2.2, phase 1(b): it promises not to accept any more proposals numbered less than n."""
    bench = acceptor().receive("p1", Prepare(ballot(1)))
    assert bench.sent(Message) == [("p1", Promise(ballot(1), None))]


@pytest.mark.parametrize(
    "higher",
    [
        pytest.param(ballot(3, "p1"), id="higher-round"),
        pytest.param(ballot(2, "p3"), id="same-round-higher-proposer"),
    ],
)
def test_an_acceptor_promises_a_higher_ballot(higher):
    """§2.2, phase 1(b): it responds if n is greater than that of any earlier prepare request."""
    bench = acceptor(promised=PROMISED).receive("p1", Prepare(higher))
    assert bench.sent(Message) == [("p1", Promise(higher, None))]
    assert bench.node.promised == higher


@pytest.mark.parametrize(
    "not_higher",
    [
        pytest.param(ballot(1, "p9"), id="lower-round"),
        pytest.param(ballot(2, "p1"), id="same-round-lower-proposer"),
        pytest.param(PROMISED, id="same-ballot"),
    ],
)
def test_an_acceptor_promises_no_other_ballot(not_higher):
    """§2.2, phase 1(b): n must be greater than that of any earlier prepare request."""
    bench = acceptor(promised=PROMISED).receive("p1", Prepare(not_higher))
    assert bench.sent(Promise) == []
    assert bench.saves() == {}


def test_a_promise_reports_the_highest_accepted_proposal():
    """§2.2, phase 1(b): it responds with the highest-numbered proposal that it has accepted."""
    bench = acceptor().receive("p1", Accept(ballot(1), "x"), Accept(ballot(2), "y"))
    bench.receive("p2", Prepare(ballot(3, "p2")))
    assert bench.only(Promise) == Promise(ballot(3, "p2"), Proposal(ballot(2), "y"))


def test_an_acceptor_accepts_the_first_proposal_it_receives():
    """§2.2, P1: an acceptor must accept the first proposal that it receives."""
    bench = acceptor().receive("p1", Accept(ballot(1), "x"))
    assert bench.node.accepted == Proposal(ballot(1), "x")


@pytest.mark.parametrize(
    "not_lower",
    [
        pytest.param(PROMISED, id="promised-ballot"),
        pytest.param(ballot(2, "p3"), id="same-round-higher-proposer"),
        pytest.param(ballot(3, "p1"), id="higher-round"),
    ],
)
def test_an_acceptor_accepts_unless_it_promised_a_higher_ballot(not_lower):
    """§2.2, phase 2(b): it accepts unless it has responded to a prepare request greater than n."""
    bench = acceptor(promised=PROMISED).receive("p1", Accept(not_lower, "x"))
    assert bench.node.accepted == Proposal(not_lower, "x")


def test_an_acceptor_keeps_its_promise():
    """§2.2, P1a: it can't accept proposal n after responding to a greater prepare request."""
    bench = acceptor().receive("p2", Prepare(ballot(1, "p2")))
    bench.receive("p1", Accept(ballot(1, "p1"), "x"))
    assert bench.node.accepted is None
    assert bench.sent(Accepted) == []


def test_a_promise_made_after_accepting_is_kept():
    """§2.2, P1a: the latest promise sets the limit, not the latest accepted proposal."""
    bench = acceptor().receive("p1", Accept(ballot(1), "x"), Prepare(ballot(5)))
    bench.receive("p2", Accept(ballot(3, "p2"), "y"))
    assert bench.node.accepted == Proposal(ballot(1), "x")


@pytest.mark.parametrize(
    "lower",
    [
        pytest.param(Prepare(ballot(4)), id="prepare"),
        pytest.param(Accept(ballot(4), "x"), id="accept"),
    ],
)
def test_accepting_is_a_promise_too(lower):
    """§2.2: it must remember its highest-numbered accepted proposal, so a lower one can't win."""
    bench = acceptor().receive("p2", Accept(ballot(5, "p2"), "y")).receive("p1", lower)
    assert bench.sent(Message) == [("p1", Nack(ballot(4), ballot(5, "p2")))]
    assert bench.node.accepted == Proposal(ballot(5, "p2"), "y")


def test_an_acceptor_may_accept_more_than_one_proposal():
    """§2.2: an acceptor must be allowed to accept more than one proposal."""
    bench = acceptor().receive("p1", Accept(ballot(1), "x"))
    bench.receive("p2", Accept(ballot(2, "p2"), "y"))
    assert bench.node.accepted == Proposal(ballot(2, "p2"), "y")


@pytest.mark.parametrize(
    "lower",
    [
        pytest.param(Prepare(ballot(1)), id="prepare"),
        pytest.param(Accept(ballot(1), "x"), id="accept"),
    ],
)
def test_an_acceptor_informs_a_proposer_that_it_rejects(lower):
    """§2.2: an acceptor that ignores a request should probably inform the proposer."""
    bench = acceptor(promised=PROMISED).receive("p1", lower)
    assert bench.sent(Message) == [("p1", Nack(ballot(1), PROMISED))]


def test_a_promise_survives_a_restart():
    """§2.2: an acceptor must remember this information even if it fails and then restarts."""
    bench = acceptor().receive("p1", Prepare(ballot(7))).restart()
    bench.receive("p2", Accept(ballot(6, "p2"), "y"))
    assert bench.only(Nack) == Nack(ballot(6, "p2"), ballot(7))


def test_an_accepted_proposal_survives_a_restart():
    """§2.2: an acceptor must remember this information even if it fails and then restarts."""
    bench = acceptor().receive("p1", Accept(ballot(1), "x")).restart()
    bench.receive("p2", Prepare(ballot(8, "p2")))
    assert bench.only(Promise).accepted == Proposal(ballot(1), "x")


# --- §2.2 Choosing a value: proposers ---


def test_a_proposer_starts_by_sending_prepare_requests():
    """§2.2, phase 1(a): it selects a number n and sends a prepare request with that number."""
    assert proposer().sent(Prepare) == [(name, Prepare(ballot(1))) for name in ("a1", "a2", "a3")]


@MAJORITIES
def test_a_proposer_needs_promises_from_a_majority(size, needed):
    """§2.2, phase 2(a): with responses from a majority of acceptors, it sends accept requests."""
    bench = proposer(acceptors=size)
    acceptors = [f"a{i}" for i in range(1, size + 1)]
    for name in acceptors[:needed]:
        assert bench.sent(Accept) == []
        receive_promises(bench, name)
    assert [dst for dst, _ in bench.sent(Accept)] == acceptors


def test_a_duplicate_promise_counts_once():
    """§2.2, phase 2(a): the majority is one of acceptors, not of messages."""
    assert receive_promises(proposer(), "a1", "a1").sent(Accept) == []


def test_promises_for_an_earlier_ballot_do_not_count():
    """§2.2, phase 2(a): only responses to the prepare requests numbered n count."""
    bench = receive_promises(proposer(), "a1").fire(ProposalOverdue())
    for name in ("a2", "a3"):
        assert bench.receive(name, Promise(ballot(1), None)).sent(Accept) == []


def test_a_proposer_uses_its_own_value_if_no_proposal_is_reported():
    """§2.2, phase 2(a): v is any value if the responses reported no proposals."""
    bench = receive_promises(proposer("mine"), "a1", "a3")
    assert bench.only_value(Accept) == Accept(ballot(1), "mine")


def test_a_proposer_adopts_the_value_of_the_highest_reported_proposal():
    """§2.2, phase 2(a): v is the value of the highest-numbered proposal among the responses."""
    low, high = Proposal(ballot(2, "p2"), "low"), Proposal(ballot(4, "p2"), "high")
    for responses in itertools.permutations([("a1", low), ("a2", high), ("a3", low)]):
        bench = proposer("mine", acceptors=5, round=5)
        for name, accepted in responses:
            receive_promises(bench, name, accepted=accepted)
        assert bench.only_value(Accept) == Accept(ballot(6), "high")


def test_a_ballot_carries_only_one_value():
    """§2.2: different proposals have different numbers, so a late promise changes nothing."""
    bench = receive_promises(proposer("mine"), "a1", "a2")
    receive_promises(bench, "a3", accepted=Proposal(ballot(0, "p2"), "other"))
    assert bench.sent(Accept) == []


def test_a_preempted_proposer_abandons_its_ballot():
    """§2.2: it should abandon a proposal if another proposer has begun a higher-numbered one."""
    bench = proposer().receive("a1", Nack(ballot(1), ballot(6, "p2")))
    bench.receive("a2", Promise(ballot(1), None)).receive("a3", Promise(ballot(1), None))
    assert bench.sent(Accept) == []


def test_a_rejection_of_an_earlier_ballot_is_ignored():
    """§2.2: responses to an abandoned proposal may arrive long after it was abandoned."""
    bench = proposer().fire(ProposalOverdue()).receive("a1", Nack(ballot(1), ballot(1, "p2")))
    assert bench.node.ballot == ballot(2)


# --- §2.1 and §2.3 Learning a chosen value ---


def test_an_acceptor_tells_all_learners_what_it_accepts():
    """§2.3: whenever it accepts a proposal, an acceptor sends the proposal to all learners."""
    bench = acceptor().receive("p1", Accept(ballot(1), "x"))
    assert bench.sent(Message) == [(name, Accepted(ballot(1), "x")) for name in ("l1", "l2")]


@MAJORITIES
def test_a_value_is_chosen_when_a_majority_has_accepted_it(size, needed):
    """§2.3: a learner must find out that a majority of acceptors has accepted a proposal."""
    bench = learner(size)
    for i in range(1, needed + 1):
        assert bench.node.chosen is None
        bench.receive(f"a{i}", Accepted(ballot(1), "x"))
    assert bench.node.chosen == Proposal(ballot(1), "x")


def test_a_duplicate_acceptance_counts_once():
    """§2.3: the majority is one of acceptors, not of messages."""
    bench = learner().receive("a1", Accepted(ballot(1), "x"), Accepted(ballot(1), "x"))
    assert bench.node.chosen is None


def test_acceptances_of_different_ballots_are_not_added_up():
    """§2.2: a value is chosen when a majority has accepted a single proposal with that value."""
    bench = learner().receive("a1", Accepted(ballot(1), "x"))
    bench.receive("a2", Accepted(ballot(2), "x"))
    assert bench.node.chosen is None


def test_a_value_is_learned_only_once():
    """§2.2, P2: later ballots choose the same value again."""
    bench = receive_majority(learner(), Accepted(ballot(1), "x"))
    assert bench.notes("chosen") == [Proposal(ballot(1), "x")]
    receive_majority(bench, Accepted(ballot(2), "x"))
    assert bench.notes("chosen") == []
    assert bench.node.chosen == Proposal(ballot(1), "x")


def test_a_learner_records_a_second_chosen_value_in_the_trace():
    """§2.1: only a single value is chosen, so checkers must be able to see a second one."""
    bench = receive_majority(learner(), Accepted(ballot(1), "x"))
    receive_majority(bench, Accepted(ballot(2), "y"))
    assert bench.notes("chosen") == [Proposal(ballot(2), "y")]
    assert bench.node.chosen == Proposal(ballot(1), "x")


def test_a_proposal_returns_only_after_a_value_is_chosen():
    """§2.1: a process never learns that a value has been chosen unless it actually has been."""
    bench = receive_promises(proposer("mine"), "a1", "a2")
    assert bench.receive("a1", Accepted(ballot(1), "mine")).sent_to_user() == []
    assert bench.receive("a2", Accepted(ballot(1), "mine")).sent_to_user() == [
        Returned("ok", "mine")
    ]


def test_a_proposal_may_return_the_value_of_another_proposer():
    """§2.1: only a single value is chosen, no matter who proposed it."""
    bench = receive_majority(proposer("mine"), Accepted(ballot(9, "p2"), "theirs"))
    assert bench.sent_to_user() == [Returned("ok", "theirs")]


# --- §2.4 Progress ---


def test_a_preempted_proposer_retries_with_a_higher_ballot():
    """§2.4: a proposer that learns of a higher number tries again with a number above that."""
    bench = proposer().receive("a1", Nack(ballot(1), ballot(6, "p2"))).fire(ProposalOverdue())
    assert bench.only_value(Prepare) == Prepare(ballot(7))


def test_a_proposer_waits_a_random_time_before_it_retries():
    """§2.4: two proposers can preempt each other forever, unless randomness breaks the tie."""
    bench = proposer()
    assert bench.set_timers() == {"ProposalOverdue": (100, 300)}
    bench.receive("a1", Nack(ballot(1), ballot(2, "p2")))
    assert bench.set_timers() == {"ProposalOverdue": (100, 300)}


# --- §2.5 The implementation ---


def test_an_acceptor_saves_a_promise_before_it_responds():
    """§2.5: it records its intended response in stable storage before sending the response."""
    assert acceptor().receive("p1", Prepare(ballot(2))).saves() == {"promised": ballot(2)}


def test_an_acceptor_saves_an_accepted_proposal_before_it_responds():
    """§2.5: it records its intended response in stable storage before sending the response."""
    bench = acceptor(promised=PROMISED).receive("p2", Accept(PROMISED, "x"))
    assert bench.saves() == {"accepted": Proposal(PROMISED, "x")}


def test_a_ballot_includes_its_proposer_so_no_two_proposers_share_one():
    """§2.5: different proposers choose their numbers from disjoint sets of numbers."""
    assert proposer().only_value(Prepare).ballot.proposer == "p1"
    assert ballot(1, "p1") < ballot(1, "p2") < ballot(2, "p1")


def test_a_proposer_saves_its_round_before_it_uses_it():
    """§2.5: it remembers in stable storage the highest-numbered proposal it has tried to issue."""
    assert proposer().saves() == {"round": 1}


def test_a_proposer_never_reuses_a_ballot_after_a_restart():
    """§2.5: it begins phase 1 with a higher proposal number than any it has already used."""
    bench = proposer().fire(ProposalOverdue()).restart()
    bench.receive(WORLD, Invoke(Propose("again")))
    assert bench.only_value(Prepare) == Prepare(ballot(3))


# --- Beyond the paper ---


def test_a_proposer_handles_one_operation_at_a_time():
    bench = proposer("first")
    assert bench.sent_to_user() == [Invoked(Propose("first"))]
    assert bench.receive(WORLD, Invoke(Propose("second"))).sent_to_user() == []
    receive_majority(bench, Accepted(ballot(1), "first"))
    chosen = Returned("ok", "first")
    assert bench.sent_to_user() == [chosen, Invoked(Propose("second")), chosen]


def test_status_shows_the_role_and_ballot():
    accepted = acceptor().receive("p1", Accept(ballot(2), "x")).node.status()
    assert accepted == {"role": "acceptor", "epoch": 2, "label": "promised 2.p1 · x"}
    assert learner().node.status() == {"role": "learner", "epoch": 0, "label": "nothing chosen"}
    preempted = proposer().receive("a1", Nack(ballot(1), ballot(4, "p2"))).node.status()
    assert preempted == {"role": "proposer", "epoch": 4, "label": "waiting"}
    for bench, label in (
        (acceptor(), "no promise"),
        (proposer(value=None), "idle"),
        (proposer(), "preparing 1.p1"),
        (receive_promises(proposer(), "a1", "a2"), "proposing 1.p1"),
    ):
        assert bench.node.status()["label"] == label


@pytest.mark.parametrize(
    "state", [{"accepted": (3, "X")}, {"promised": 3}, {"promised": (3, "p1")}], ids=str
)
def test_assigned_shorthand_means_what_it_means_in_the_constructor(state: dict[str, Any]) -> None:
    given, assigned = Acceptor("a1", learners=(), **state), Acceptor("a2", learners=())
    for name, value in state.items():
        setattr(assigned, name, value)
    with Cluster([given, assigned], engine="sim") as cluster:
        for name in ("promised", "accepted"):
            assert repr(cluster.state("a2")[name]) == repr(cluster.state("a1")[name])


def test_an_assigned_vote_without_a_ballot_is_refused() -> None:
    acceptor: Any = Acceptor("a1", learners=())
    acceptor.accepted = "X"
    with pytest.raises(BadValue, match="needs a ballot and a value"):
        Cluster([acceptor], engine="sim")

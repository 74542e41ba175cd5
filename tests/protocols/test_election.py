"""Leader election with the bully algorithm, on a ring and by lease."""

import pytest

from clusterlab.protocols.election import Bully, LeaseCandidate, LeaseStore, Ring
from clusterlab.protocols.election.bully import (
    Alive,
    AnswerOverdue,
    Coordinator,
    CoordinatorOverdue,
    Election,
)
from clusterlab.protocols.election.lease import (
    DeadlineOver,
    Holder,
    LeaseIs,
    ReadLease,
    TryDue,
    WriteLease,
)
from clusterlab.protocols.election.ring import Elected, Passed, PassOverdue, Stand
from tests.protocols.bench import Bench

SIZES = (3, 5)


def bully(name: str, size: int = 3) -> Bench:
    return Bench(next(server for server in Bully.group(size) if server.id == name))


@pytest.mark.parametrize("size", SIZES)
def test_a_bully_candidate_leads_if_no_higher_server_replies(size: int) -> None:
    bench = bully("n2", size)
    assert [dst for dst, _ in bench.sent(Election)] == [f"n{n}" for n in range(3, size + 1)]
    bench.fire(AnswerOverdue())
    assert bench.node.role == "leader"
    assert len(bench.sent(Coordinator)) == size - 1


def test_a_bully_candidate_that_gets_a_reply_waits_and_never_leads_a_higher_server() -> None:
    bench = bully("n1").receive("n2", Alive())
    assert bench.fire(CoordinatorOverdue()).sent(Election), "it begins again if nobody comes"
    assert bench.node.role == "candidate"
    bench = bully("n2").receive("n3", Coordinator())
    assert bench.node.leader == "n3"
    assert bench.receive("n1", Coordinator()).only(Election) == Election()
    assert bench.receive("n1", Election()).only(Alive) == Alive()


def test_a_ring_drops_lower_numbers_and_forwards_higher_ones() -> None:
    bench = Bench(Ring.group(3)[1])
    assert bench.only(Stand) == Stand(2)
    assert bench.receive("n1", Stand(1)).sent(Stand) == []
    assert bench.receive("n1", Stand(3)).to("n3", Stand) == Stand(3, hops=2)
    assert bench.receive("n1", Stand(2, hops=3)).only(Elected) == Elected(2)


def test_a_ring_skips_crashed_servers_and_no_message_circulates_forever() -> None:
    bench = Bench(Ring.group(3)[0])
    assert bench.fire(PassOverdue("n2", Stand(1))).to("n3", Stand) == Stand(1)
    assert bench.receive("n3", Passed(Stand(1))).effects
    assert bench.receive("n3", Stand(3, hops=3)).sent(Stand) == [], "its sender has died"


def test_a_lease_is_claimed_once_the_record_is_unchanged_for_a_lease_on_the_local_clock() -> None:
    bench = Bench(LeaseCandidate("n1", lease_ms=1500, deadline_ms=1000))
    assert bench.only(ReadLease) == ReadLease()
    bench.at(1000).receive("store", LeaseIs(7, Holder("n2", 3, renewed_ms=-99_999)))
    assert bench.at(2499).fire(TryDue()).sent(WriteLease) == []
    assert bench.at(2500).fire(TryDue()).only(WriteLease) == WriteLease(7, Holder("n1", 4, 2500))
    bench.at(2600).receive("store", LeaseIs(8, Holder("n1", 4, 2500)))
    assert bench.node.role == "leader"
    assert bench.set_timers() == {"DeadlineOver": 900}, "it counts from when it asked"
    assert bench.fire(DeadlineOver()).node.role == "follower"
    # Of two who write at the same time one has the lease.
    store = Bench(LeaseStore("store")).receive("n1", WriteLease(0, Holder("n1", 1)))
    assert store.receive("n2", WriteLease(0, Holder("n2", 1))).only(LeaseIs).record.name == "n1"


def test_a_candidate_leads_even_if_it_has_retried_before_the_confirmation():
    bench = Bench(LeaseCandidate("n1", deadline_ms=1000)).receive("store", LeaseIs(0, Holder()))
    bench.at(200).fire(TryDue()).at(400).fire(TryDue())
    bench.at(450).receive("store", LeaseIs(1, Holder("n1", 1, 200)))
    assert bench.set_timers() == {"DeadlineOver": 750}

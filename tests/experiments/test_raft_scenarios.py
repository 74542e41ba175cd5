"""The short Raft simulations show what the labs say about them."""

from clusterlab.experiments.raft.scenarios import catch_up, lease_reads, time_to_elect


def test_only_randomized_timeouts_elect_a_leader():
    assert not time_to_elect(spread_ms=0).dots["Leader elected"]
    assert not time_to_elect(spread_ms=100).dots["Still no leader"]


def test_fast_backtracking_needs_far_fewer_round_trips():
    slow, fast = (line[-1][0] for line in catch_up(missed=50).lines.values())
    assert slow > 10 * fast


def test_a_lease_gives_stale_reads_only_with_a_slow_clock():
    assert lease_reads(slowdown=1).dots["Correct read"]
    assert not lease_reads(slowdown=1.25).dots["Stale read"]
    assert lease_reads(slowdown=4).dots["Stale read"]

"""The measurements behind the sliders and predictions of labs 01 to 04 and 08."""

import pytest

from clusterlab import ScenarioError, be_the_network
from clusterlab.exercises.catalog import questions
from clusterlab.experiments.clocks.two_writes import two_writes
from clusterlab.experiments.delivery import payments
from clusterlab.experiments.detection.plots import compare_detectors
from clusterlab.experiments.election.metrics import failover_ms, hops_traveled, stale_actions
from clusterlab.experiments.load_balancing.plots import send_requests, throughput
from clusterlab.protocols.delivery import Bank, IdempotentBank, Sale, Shop
from clusterlab.protocols.election import Ring, Worker
from clusterlab.protocols.load_balancing import scatter_gather
from clusterlab.protocols.membership import HeartbeatDetector
from clusterlab.sim import Simulation


def test_throughput_is_limited_by_the_slowest_stage():
    nodes = scatter_gather(1, 100)
    assert 9 <= throughput(send_requests(nodes, requests_per_s=50)) <= 10


@pytest.mark.parametrize(("skew_ms", "read"), [(90, "second"), (110, "first")])
def test_the_second_write_is_lost_when_the_skew_exceeds_the_pause(skew_ms, read):
    assert f"“{read}”" in two_writes(skew_ms, pause_ms=100).caption


@pytest.mark.parametrize(("bank", "is_correct"), [(Bank, False), (IdempotentBank, True)])
def test_only_a_bank_without_keys_has_incorrect_charges(bank, is_correct):
    plot = payments.charges_plot(payments.forty_payments(bank, loss=0.3))
    assert (not plot.dots["Incorrect"]) == is_correct


@pytest.mark.parametrize("is_reliable", [True, False])
def test_a_double_charge_counts_only_if_the_network_was_reliable(is_reliable):
    def sell(cluster):
        cluster.submit("shop", Sale(5))
        cluster.run(0)

    game = be_the_network([Shop("shop"), Bank("bank")], setup=sell)
    if is_reliable:
        game.fire("shop")
    else:
        game.duplicate("shop", "bank")
    game.deliver("shop", "bank")
    game.deliver("shop", "bank")
    question = questions("03")["03/reliable"]
    assert question.shown_by(game.trace) == (question.answer if is_reliable else None)


def test_a_crash_that_is_never_suspected_has_no_detection_time():
    nodes = HeartbeatDetector.group(2, timeout_ms=60_000)
    assert "slow not detected" in compare_detectors({"slow": nodes}, 5).caption


def test_in_an_ascending_ring_only_the_highest_number_is_forwarded():
    ring = Simulation(Ring.group(3))
    ring.run_until_leader()
    assert hops_traveled(ring.trace) == {1: 1, 2: 1, 3: 3}


def test_a_paused_leader_acts_once_after_it_was_replaced():
    cluster = Simulation(Worker.group(3))
    old = cluster.run_until_leader()
    cluster.pause(old)
    cluster.run(2500)
    assert not stale_actions(cluster.trace)
    cluster.resume(old)
    cluster.run(500)
    assert stale_actions(cluster.trace) == [old]


def test_failover_time_needs_a_new_leader():
    cluster = Simulation(Worker.group(3))
    cluster.run_until_leader()
    cluster.kill("store")
    cluster.run(2500)
    with pytest.raises(ScenarioError, match="crash the server with the crown"):
        failover_ms(cluster.trace)

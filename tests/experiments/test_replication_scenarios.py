"""The sliders and helpers of labs 09 to 13 show what the labs say that they show."""

import pytest

from clusterlab import Cluster, Get, Put
from clusterlab.experiments.cap.scenarios import read_latency, stored_values
from clusterlab.experiments.quorums.scenarios import request, shared_cart, stale_reads
from clusterlab.experiments.replication.scenarios import page_refreshes
from clusterlab.experiments.split_brain.scenarios import paused_holder
from clusterlab.protocols.convergent import ConvergentStore
from clusterlab.protocols.dynamo import QuorumStore


@pytest.mark.parametrize(
    ("pause_ms", "fencing", "late"), [(100, False, 0), (1000, False, 1), (1000, True, 0)]
)
def test_only_a_long_pause_without_fencing_causes_a_late_write(pause_ms, fencing, late):
    assert len(paused_holder(pause_ms, fencing).dots["Write by a former holder"]) == late


def test_read_latency_grows_with_the_number_of_round_trips():
    trips = {name: points[-1][1] // 80 for name, points in read_latency(40).lines.items()}
    assert trips == {"quorum": 2, "raft": 1, "lease": 0, "crdt": 0}


def test_a_session_token_hides_replication_lag():
    assert page_refreshes(1200).dots["Old page"]
    assert not page_refreshes(1200, token=True).dots["Old page"]


@pytest.mark.long
def test_reads_are_stale_only_if_quorums_do_not_overlap():
    assert any(share for _, share in stale_reads(1, 1).points)
    assert not any(share for _, share in stale_reads(2, 2).points)


def test_siblings_keep_the_items_that_last_write_wins_loses():
    assert shared_cart().dots["Lost"]
    assert len(shared_cart(siblings=True).dots["In the cart"]) == 20


def test_a_request_can_be_repeated_under_the_same_name():
    cluster = Cluster(QuorumStore.group(3), engine="sim")
    request(cluster, "ann", "n1", Put("x", 1))
    assert request(cluster, "ann", "n2", Get("x")).value == 1


def test_crashed_replicas_are_left_out_of_the_values():
    store = Cluster(ConvergentStore.group(2), engine="sim")
    store.put("x", 1)
    store.run(100)
    store.kill("n2")
    assert stored_values(store, "x") == {"n1": [1]}

"""The guarantees and limits of the failure detectors."""

import pytest

from clusterlab import Cluster
from clusterlab.core.trace import Trace
from clusterlab.protocols.membership import HeartbeatDetector, Lifeguard, PhiDetector, Swim
from clusterlab.protocols.membership.swim import Ack, MemberUpdate, PeriodDue, Ping
from clusterlab.replay.replay import replay
from tests.protocols.bench import Bench


def suspects(cluster, what="suspects"):
    """Return the nodes that any running node suspects."""
    up = (node for node in cluster.servers if cluster.health(node) == "up")
    return {suspect for node in up for suspect in cluster.status(node)[what]}


@pytest.mark.parametrize("detector", [HeartbeatDetector, PhiDetector, Swim, Lifeguard])
def test_a_crashed_node_stays_suspected_until_it_recovers(detector):
    for seed in range(3):
        cluster = Cluster(detector.group(5), engine="sim", seed=seed, record=False)
        cluster.run(2_000)
        assert suspects(cluster) == set()
        cluster.kill("n2")
        cluster.run(6_000)
        what = "dead" if issubclass(detector, Swim) else "suspects"
        assert all(cluster.status(node)[what] == ("n2",) for node in ("n1", "n3", "n4", "n5"))
        cluster.restart("n2")
        cluster.run(4_000)
        assert suspects(cluster) == suspects(cluster, what) == set()


def test_an_adaptive_detector_stops_suspecting_a_consistently_slow_node():
    """Chandra and Toueg, Figure 10: the timeout eventually exceeds the longest delay."""
    nodes = HeartbeatDetector.group(3, timeout_ms=150, timeout_increment_ms=100)
    cluster = Cluster(nodes, engine="sim", record=False)
    cluster.skew("n3", rate=0.2)  # heard every 500 ms
    cluster.run(6_000)
    learnt = len(cluster.trace.of("state"))
    cluster.run(10_000)
    assert len(cluster.trace.of("state")) == learnt, "nobody changes its mind any more"
    assert cluster.state("n1")["timeouts_ms"]["n3"] > 500
    assert cluster.state("n1")["timeouts_ms"]["n2"] == 150


def test_both_sides_of_a_partition_declare_each_other_dead_and_rejoin_when_it_heals():
    cluster = Cluster(Swim.group(6), engine="sim", record=False)
    cluster.run(1_000)
    cluster.partition(["n1", "n2", "n3"], ["n4", "n5", "n6"])
    cluster.run(6_000)
    assert set(cluster.status("n1")["dead"]) == {"n4", "n5", "n6"}
    assert set(cluster.status("n4")["dead"]) == {"n1", "n2", "n3"}
    cluster.heal()
    cluster.run(6_000)
    assert suspects(cluster, "dead") == set()


def test_gossip_eventually_stops():
    cluster = Cluster(Swim.group(10), engine="sim", record=False)
    cluster.run(1_000)
    cluster.kill("n2")
    cluster.run(15_000)
    assert all(not cluster.state(node)["fresh"] for node in cluster.servers if node != "n2")


@pytest.mark.parametrize("detector", [Swim, Lifeguard])
def test_a_member_that_missed_a_refutation_receives_it_again(detector):
    """Otherwise it would repeat the suspicion forever, and the suspect would ignore it as stale."""
    member = Bench(detector.group(3)[0]).restart()
    for _ in range(20):
        member.fire(PeriodDue())
    assert member.node.fresh == {}, "nobody is told any more that it lives"
    member.receive("n2", Ping(1, "n2", (MemberUpdate("n1", 0, "dead"),)))
    assert MemberUpdate("n1", 1, "alive") in member.only(Ack).news


def test_a_swim_trace_with_the_old_role_name_replays():
    cluster = Cluster(Swim.group(3, suspicion_ms=0), engine="sim")
    cluster.kill("n2")
    cluster.run(1_000)
    new = list(cluster.trace.lines())
    old = [line.replace("detected a failure", "knows of a death") for line in new]
    assert old != new
    for lines in (new, old):
        assert replay(Trace.parse(lines), Swim.group(3, suspicion_ms=0)).ok

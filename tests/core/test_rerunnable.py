"""The cluster methods that let a notebook cell be run twice, or after the learner has clicked."""

import pytest

from clusterlab import Client, Cluster, Kill, Raft, Restart, counting_writes, lost_writes
from clusterlab.core.errors import ScenarioError


@pytest.fixture
def cluster():
    made = Cluster(Raft.group(3), engine="sim")
    made.add_client(Client("c", servers=made.servers, workload=counting_writes("w"), every_ms=20))
    made.run(1000)
    return made


def test_ensure_keeps_the_fault_that_the_learner_injected(cluster):
    cluster.kill("n2")
    assert cluster.ensure(Kill("n3")).node == "n2"
    assert cluster.health("n3") == "up"


def test_ensure_does_not_take_a_clients_crash_for_a_servers(cluster):
    cluster.kill("c")
    assert cluster.ensure(Kill("n3")).node == "n3"


def test_ensure_injects_a_fault_once_even_after_the_cluster_stops(cluster):
    crash = cluster.ensure(Kill("n3"))
    cluster.finish(100)
    cluster.finish(100)
    assert cluster.ensure(Kill("n1")) == crash
    assert (cluster.now_ms, cluster.is_running) == (1100, False)


def test_ensure_refuses_a_fault_that_has_no_effect(cluster):
    with pytest.raises(ScenarioError, match="has no effect"):
        cluster.ensure(Restart("n1"))


def test_recover_undoes_all_faults_and_starts_a_new_experiment(cluster):
    cluster.kill("n1")
    cluster.pause("n2")
    cluster.isolate("n3")
    assert [*cluster.roles().values()][:2] == ["crashed", "paused"]
    cluster.recover()
    cluster.run(2000)
    assert sorted(cluster.roles().values()) == ["follower", "follower", "leader"]
    assert cluster.ensure(Kill("n3")).node == "n3"


def test_a_history_counts_acknowledged_operations(cluster):
    cluster.partition(["n1"], ["n2"], ["n3"])
    cluster.run(1000)
    assert cluster.history.acknowledged(since_ms=1000) == {"c": 0}
    cluster.heal()
    cluster.finish(3000)
    assert cluster.history.acknowledged() == {"c": len(cluster.history.ok())}
    assert lost_writes(cluster) == []

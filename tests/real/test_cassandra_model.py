"""Our model of Cassandra, compared with recorded runs of the real server."""

from random import Random

import pytest

from clusterlab import Client, Put, run_experiment
from clusterlab.experiments import known
from clusterlab.experiments.base import RunContext
from clusterlab.experiments.real.cassandra import REJECTED, TIMED_OUT, CassandraHandoff, attempt
from clusterlab.experiments.systems.cassandra import value_at
from clusterlab.protocols.systems.cassandra import HOUR_MS, CassandraNode
from clusterlab.real import GetAt, PutAt
from clusterlab.sim import Simulation


class Model(Simulation):
    """The model, with the methods of CassandraCluster that the experiments use."""

    def __init__(self, seed=0, **options):
        super().__init__(CassandraNode.group(3, write="QUORUM", **options), seed=seed)

    def start_client(self, name, at):
        self.add_client(Client(name, servers=(at,), retry_ms=60_000))

    def run_until_detected(self, *sides):
        self.run(100)

    def stored(self, name, key):
        return value_at(self, name, key)


@pytest.mark.parametrize(
    "name", ["cassandra-stale-reads", "cassandra-lost-write", "cassandra-handoff"]
)
@pytest.mark.parametrize("seed", range(3))
def test_the_model_gives_the_same_results_as_the_real_server(name, seed):
    real = run_experiment(name, engine="sim", quiet=True).figures[name]  # a recorded run
    with Model(seed, hint_window_ms=1000 * CassandraHandoff.window_s) as cluster:
        checks, model = known("real")[name]().results(cluster, RunContext(Random(0)))
    assert all(check.ok for check in checks)
    # The model has no Unavailable error, so its clients time out.
    assert model == {key: TIMED_OUT if value == REJECTED else value for key, value in real.items()}


def test_a_quorum_read_repairs_a_stale_replica_before_it_returns():
    with Model() as cluster:
        cluster.start_client("ann", at="n1")
        cluster.partition(["ann", "n1"], ["n2", "n3"])
        cluster.invoke("ann", PutAt("x", 1, "ONE"))
        cluster.partition(["ann", "n1", "n2"], ["n3"])
        cluster.link("n1", "n2", delay_ms=(100, 100))
        assert cluster.invoke("ann", GetAt("x", "QUORUM")) == 1
        assert cluster.stored("n2", "x") == 1


def test_a_write_without_a_quorum_takes_effect_only_until_the_outage_is_detected():
    with Model() as cluster:
        cluster.start_client("bob", at="n3")
        cluster.partition(["n1", "n2"], ["n3", "bob"])
        assert attempt(cluster, "bob", Put("early", 1)) == TIMED_OUT
        cluster.run(20_000)
        assert attempt(cluster, "bob", Put("late", 1)) == TIMED_OUT
        cluster.heal()
        cluster.run(20_000)
        assert (cluster.stored("n1", "early"), cluster.stored("n3", "late")) == (1, None)
        cluster.put("late", 2, "bob")


def test_each_outage_gets_a_full_hint_window():
    with Model() as cluster:
        cluster.start_client("ann", at="n1")
        for value in (1, 2):
            cluster.kill("n3")
            cluster.put("x", value, "ann")
            cluster.run(5000)
            cluster.restart("n3")
            cluster.run(4 * HOUR_MS)
            assert cluster.stored("n3", "x") == value

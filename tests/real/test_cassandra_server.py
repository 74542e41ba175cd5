"""A real Cassandra."""

import psutil
import pytest

from clusterlab.core.errors import BadFault, OperationFailed, OperationUnknown
from clusterlab.core.spec import CompareAndSet
from clusterlab.experiments.real.attacks import CassandraAttacks
from clusterlab.experiments.real.fifty_faults import CassandraFiftyFaults
from clusterlab.real import RealCluster
from clusterlab.real.cassandra.client import CqlConnection
from clusterlab.real.clients import Refused
from tests.course.test_real_systems_lab import assert_the_model_agrees

pytestmark = [pytest.mark.cassandra, pytest.mark.long]


class TestOneCluster:
    @pytest.fixture(scope="class")
    @staticmethod
    def cluster():
        with RealCluster("cassandra", 3) as cluster:
            cluster.start_client("ann", at="n1")
            cluster.start_client("bob", at="n3")
            yield cluster

    def test_a_node_listens_on_two_loopback_ports_and_nothing_else(self, cluster):
        for name in cluster.servers:
            [process] = cluster.members.processes(name)
            sockets = process.net_connections("inet")
            assert {socket.laddr.ip for socket in sockets} == {"127.0.0.1"}
            assert sum(socket.status == psutil.CONN_LISTEN for socket in sockets) == 2

    def test_only_the_clusters_password_works(self, cluster):
        assert cluster.ask("n1", "SELECT role FROM system_auth.roles") == [{"role": "root"}]
        with pytest.raises(Refused, match="incorrect"):
            CqlConnection(cluster._client_port["n1"], "wrong").open(10)

    def test_values_survive_a_round_trip(self, cluster):
        value = {"b": [1, "it's é"], "a": None}
        cluster.put("it's", value, "ann")
        assert cluster.get("it's", "bob") == value
        assert cluster.invoke("bob", CompareAndSet("it's", value, 2)) is True
        assert cluster.invoke("ann", CompareAndSet("it's", value, 3)) is False

    def test_bad_requests_get_clear_errors(self, cluster):
        with pytest.raises(OperationFailed, match="rejected"):
            cluster.ask("n1", "SELEKT 1")
        with pytest.raises(BadFault, match="skew a node"):
            cluster.skew("ann", 100)

    def test_a_write_without_a_quorum_takes_effect_only_until_the_outage_is_detected(self, cluster):
        cluster.partition(["ann", "n1", "n2"], ["n3", "bob"])
        with pytest.raises(OperationUnknown):
            cluster.put("early", 1, "bob")
        cluster.run_until_detected(["n1", "n2"], ["n3"])
        with pytest.raises(OperationFailed, match="Unavailable"):
            cluster.put("late", 1, "bob")
        assert (cluster.stored("n3", "early"), cluster.stored("n3", "late")) == (1, None)
        cluster.heal()
        cluster.run_until_detected()

    def test_a_repair_refills_a_node_that_lost_its_disk(self, cluster):
        cluster.put("kept", 1, "ann", level="ALL")
        cluster.kill("n2")
        cluster.restart("n2", disk="lose")
        cluster.run_until_detected()
        assert cluster.stored("n2", "kept") is None
        cluster.repair("n2")
        assert cluster.stored("n2", "kept") == 1


@pytest.mark.extra(release_only=True)
def test_fifty_faults_lose_no_acknowledged_write_and_leave_nothing_running():
    outcome = CassandraFiftyFaults().run()
    print(outcome.findings, outcome.figures, outcome.fired, outcome.operations)  # noqa: T201
    assert outcome.ok, outcome.findings


@pytest.mark.extra(release_only=True)
def test_the_model_agrees_with_the_server_in_the_attacks_of_lab_20():
    assert_the_model_agrees(CassandraAttacks().run())

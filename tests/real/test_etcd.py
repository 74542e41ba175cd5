"""A real etcd cluster, used through the interface that all clusters share."""

import random
from collections.abc import Iterator

import pytest

from clusterlab import Client, Put, Raft, watch
from clusterlab._runtime.waiting import Wait
from clusterlab.core.errors import (
    BadFault,
    ClusterStopped,
    OperationUnknown,
    ScenarioError,
    UnknownName,
)
from clusterlab.experiments import known
from clusterlab.real import EtcdClient, EtcdCluster, ports
from clusterlab.real.etcd import Gateway, encode_base64
from tests.real.own_client import run_client

pytestmark = pytest.mark.real


@pytest.fixture(scope="module")
def started() -> Iterator[EtcdCluster]:
    with EtcdCluster(3) as cluster:
        yield cluster


@pytest.fixture
def etcd(started: EtcdCluster) -> EtcdCluster:
    """An etcd cluster of three members that are all up and connected."""
    started.heal()
    for name in started.servers:
        started.resume(name)
        started.restart(name)
    started.run_until(
        lambda: (
            sorted(str(started.status(n).get("role")) for n in started.servers)
            == ["follower", "follower", "leader"]
        )
    )
    return started


def others(cluster: EtcdCluster, *names: str) -> list[str]:
    return [name for name in cluster.servers if name not in names]


@pytest.mark.long
def test_put_get_and_compare_and_set_work(etcd: EtcdCluster) -> None:
    before = random.getstate()
    assert etcd.get("new") is None
    assert etcd.compare_and_set("new", None, 1)
    assert not etcd.compare_and_set("new", 2, 3)
    etcd.put("new", ["a", {"b": None}])
    assert etcd.get("new") == ["a", {"b": None}]
    assert random.getstate() == before, "the user may have seeded it"


def test_a_value_that_is_not_json_is_read_and_compared_as_text(etcd: EtcdCluster) -> None:
    for text in ("hello", ""):
        run_client(etcd, f"put plain '{text}'")
        assert etcd.get("plain") == text
        assert not etcd.compare_and_set("plain", "other", 1)
        assert etcd.compare_and_set("plain", text, 2)
        assert not etcd.compare_and_set("plain", "2", 3)
        assert etcd.get("plain") == 2


def test_etcdctl_finds_every_member_of_a_healthy_cluster_healthy(etcd: EtcdCluster) -> None:
    run_client(etcd, "endpoint health --cluster")  # fails if any member is unhealthy
    assert len(run_client(etcd, "endpoint status --cluster", "n1").splitlines()) == 3


def test_etcdctl_gets_a_stale_serializable_read_from_an_isolated_member(etcd: EtcdCluster) -> None:
    follower = others(etcd, etcd.run_until_leader())[0]
    run_client(etcd, "put seen 1")
    assert run_client(etcd, "get seen", follower) == "seen\n1"
    etcd.isolate(follower)
    run_client(etcd, "put seen 2", etcd.run_until_leader())
    assert run_client(etcd, "get seen --consistency=s", follower) == "seen\n1"
    assert etcd.address(follower) in etcd.address().split(",")
    with pytest.raises(UnknownName, match="Choose from: n1, n2, n3"):
        etcd.client_command("n4")


@pytest.mark.long
def test_a_crashed_leader_is_replaced_and_rejoins_with_or_without_its_disk(
    etcd: EtcdCluster,
) -> None:
    old = etcd.run_until_leader()
    etcd.put("kept", 1)
    assert etcd.kill(old)
    assert not etcd.kill(old)
    assert etcd.health(old) == "dead"
    etcd.run_until(lambda: etcd.leader() in others(etcd, old), what="a new leader")
    assert etcd.get("kept") == 1
    old_address = etcd._peer_proxy[old]
    for disk in ("keep", "lose"):
        etcd.kill(old)
        assert etcd.restart(old, disk=disk)  # type: ignore[arg-type]
        etcd.run_until(lambda: etcd.status(old).get("role") == "follower", what="its return")
    etcd.add_client(EtcdClient("beside", at=old, serializable=True))
    etcd.run_until(lambda: etcd.get("kept", "beside") == 1, what="its copy")
    assert ports.get(etcd._peer_proxy[old], "/version", 60)[0] == 200
    with pytest.raises(ports.NO_ANSWER):  # a late heartbeat would crash the new member
        ports.get(old_address, "/version", 60)


@pytest.mark.long
def test_an_isolated_leader_acknowledges_nothing(etcd: EtcdCluster) -> None:
    old = etcd.run_until_leader()
    etcd.add_client(EtcdClient("cut", at=old))
    etcd.put("x", "before", "cut")
    etcd.partition([old, "cut"], others(etcd, old))
    assert f"the network is partitioned: {old}, cut |" in watch(etcd).summary()
    with pytest.raises(OperationUnknown):
        etcd.invoke("cut", Put("x", "lost"), 500)
    etcd.run_until(lambda: etcd.leader() in others(etcd, old), what="a leader of the majority")
    etcd.put("x", "after", "anybody")
    etcd.heal()
    etcd.run_until(lambda: etcd.status(old).get("role") == "follower", what="its retreat")
    assert etcd.get("x", "cut") == "after"


@pytest.mark.long
def test_a_paused_leader_is_replaced(etcd: EtcdCluster) -> None:
    old = etcd.run_until_leader()
    etcd.pause(old)
    etcd.run_until(lambda: etcd.leader() in others(etcd, old), what="a new leader")
    etcd.resume(old)
    etcd.run_until(lambda: etcd.status(old).get("role") == "follower", what="its retreat")


def test_everything_listens_on_the_loopback_only(etcd: EtcdCluster) -> None:
    found = {
        connection.laddr.ip
        for name in etcd.servers
        for process in etcd.members.processes(name)
        for connection in process.net_connections(kind="inet")
        if connection.status == "LISTEN"
    }
    assert found == {"127.0.0.1"}


def test_unsupported_requests_give_clear_errors(etcd: EtcdCluster) -> None:
    with pytest.raises(BadFault, match="use TCP"):
        etcd.link("n1", "n2", loss=0.5)
    with pytest.raises(BadFault, match="can't be injected into a real server"):
        etcd.skew("n1", 1000)
    with pytest.raises(ScenarioError, match="Use start_client"):
        etcd.add_client(Raft("c9", members=("c9",)))
    for call in (etcd.log, etcd.add_server, etcd.remove_server):
        with pytest.raises(ScenarioError, match="n1 is a program of its own"):
            call("n1")


def test_a_protocol_client_runs_its_workload_against_etcd(etcd: EtcdCluster) -> None:
    work = (Put("mine", 1), Put("mine", 2))
    etcd.add_client(Client("plain", servers=("n1",), workload=work, every_ms=5))
    etcd.run_until(lambda: [op.client for op in etcd.history.ok()].count("plain") == 2)
    assert etcd.get("mine") == 2


def test_requests_without_the_password_are_refused(etcd: EtcdCluster) -> None:
    stranger = Gateway(etcd._port["n1"], {})
    with pytest.raises(RuntimeError, match="user name is empty"):
        stranger.ask("/kv/range", {"key": encode_base64("x")})
    stranger.close()


def test_an_unknown_path_raises_an_error(etcd: EtcdCluster) -> None:
    with pytest.raises(RuntimeError, match="/v3/kv/rang: 404 Not Found"):
        etcd.ask("n1", "/kv/rang", {})


@pytest.mark.long
def test_histories_match_etcds_consistency_guarantees() -> None:
    outcome = known("real")["etcd-partition"]().run()
    assert outcome.ok, outcome.failures()


@pytest.mark.long
def test_an_operation_that_waits_shows_progress_and_notices_a_stop(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with EtcdCluster(1) as cluster:
        cluster.pause(cluster.servers[0])
        monkeypatch.setattr(Wait, "poll", lambda _: cluster.stop())
        with pytest.raises(ClusterStopped):
            cluster.put("x", 1)

"""Real systems whose start takes most of the time, so each has a test or two."""

import os
from pathlib import Path

import psutil
import pytest

from clusterlab.core.errors import BadFault, ScenarioError
from clusterlab.core.spec import Put, Read
from clusterlab.experiments.real.redis import RedisLostWrites
from clusterlab.histories.staleness import missing_writes
from clusterlab.real import HaproxyCluster, PostgresCluster, ValkeyCluster
from clusterlab.real.clients import Caller, Refused
from clusterlab.real.ports import get
from clusterlab.real.postgres import PostgresSession
from clusterlab.real.resp import RespConnection
from clusterlab.real.slurm import Batch, SlurmCluster
from tests.event_types import type_errors
from tests.real.own_client import run_client

NODE_TIMEOUT_MS = 3000
"""With a shorter timeout, Valkey can mistake a busy machine for a failure."""


@pytest.mark.real
def test_a_crashed_server_gets_no_requests_after_its_health_check_fails() -> None:
    redispatch = ("option redispatch 1",)
    with HaproxyCluster(3, check="inter 100ms fall 2 rise 2", options=redispatch) as cluster:
        assert {cluster.invoke("c1", Read()) for _ in range(6)} == {"w1", "w2", "w3"}
        assert get(int(cluster.address("w2").rpartition(":")[2]))[1] == "w2"
        cluster.kill("w1")
        cluster.run_until(lambda: cluster.server_health()["w1"] == "DOWN", what="the verdict")
        assert {cluster.invoke("c1", Read()) for _ in range(6)} == {"w2", "w3"}
        cluster.restart("w1")
        cluster.run_until(lambda: cluster.invoke("c1", Read()) == "w1", what="its return")
        with pytest.raises(BadFault, match="kill a server"):
            cluster.isolate("w1")
    assert type_errors(cluster.trace) == []


@pytest.mark.real
@pytest.mark.long
def test_postgres_failover_keeps_acknowledged_writes() -> None:
    # With this setting Patroni does not try to start a dead server again, but hands over at once.
    settings = {"primary_start_timeout": 0, "loop_wait": 1}
    with PostgresCluster(2, synchronous=True, settings=settings) as cluster:
        old = cluster.run_until_leader()
        lock_file = cluster.members.folder[old] / "data" / "postmaster.pid"
        server = psutil.Process(int(lock_file.read_text().split()[0]))
        if os.geteuid() == 0:
            assert _capabilities(server) == 0, "root's rights are gone"
        stranger = PostgresSession(cluster._database_port, "guessed")
        stranger.connect()
        assert stranger._connection is None
        cluster.add_client(Caller("writer", workload=lambda n: Put("x", n), every_ms=5))
        cluster.run(500)
        server.kill()
        cluster.run_until(lambda: cluster.leader() not in (None, old), what="a new primary")
        confirmed = len(cluster.history.ok())
        cluster.run_until(lambda: len(cluster.history.ok()) > confirmed + 10, what="new commits")
        cluster.kill("writer")
        assert cluster.get("x") is not None
        assert run_client(cluster, "-Atc 'select pg_is_in_recovery()'") == "f"
        assert not missing_writes(cluster.history).lost


def _capabilities(process: psutil.Process) -> int:
    """The effective capabilities of a process, as the kernel's bit mask."""
    status = Path(f"/proc/{process.pid}/status").read_text(encoding="utf-8")
    return int(status.split("CapEff:")[1].split()[0], 16)


@pytest.mark.slurm
@pytest.mark.long
def test_slurm_jobs_get_all_their_machines_at_once_or_are_refused() -> None:
    with SlurmCluster(2) as cluster:
        assert cluster.invoke("ann", Batch(machines=2, for_s=0.5)) == "COMPLETED"
        assert cluster.jobs().rows["job 1"]["machines"] == "n1 n2"
        assert "JOBID" in run_client(cluster)
        done = cluster.trace.notes("task counts")
        assert {event.data["data"] for event in done} == {(1, "n1"), (1, "n2")}
        with pytest.raises(ScenarioError, match="rejected this job"):
            cluster.submit(machines=9)
        with pytest.raises(BadFault, match="kill or pause a machine"):
            cluster.isolate("n1")


def wait_for_label(cluster: ValkeyCluster, node: str, label: str) -> None:
    """Wait for a status, which is polled and so lags behind the server."""
    cluster.run_until(lambda: cluster.status(node).get("label") == label, what=label)


@pytest.mark.real
@pytest.mark.long
def test_a_replica_takes_over_and_the_crashed_master_rejoins_without_its_disk() -> None:
    with ValkeyCluster(3, node_timeout_ms=NODE_TIMEOUT_MS) as cluster:
        keys = {master: cluster.key_of(master) for master in cluster.masters}
        for master, key in keys.items():
            cluster.put(key, [master])
            assert cluster.ask(master, "EXISTS", key) == 1
            assert run_client(cluster, f"get {key}") == f'["{master}"]'
        run_client(cluster, "set plain hello")
        assert cluster.get("plain") == "hello"
        with pytest.raises(ScenarioError, match="r1 owns no keys"):
            cluster.key_of("r1")
        assert cluster.ask("m1", "WAIT", 1, 5000) == 1
        for master, replica in (("m1", "r1"), ("r1", "m1")):  # at once, and once more
            cluster.kill(master)
            cluster.restart(master, disk="lose")
            cluster.run_until(cluster.is_ready, what="all to serve")
            wait_for_label(cluster, master, f"replica of {replica}")
        assert {master: cluster.get(key) for master, key in keys.items()} == {
            master: [master] for master in keys
        }
        with pytest.raises(Refused, match="WRONGPASS"):
            RespConnection(cluster._port["m1"], "guessed").ask("GET", "x")
    assert type_errors(cluster.trace) == []


@pytest.mark.extra
@pytest.mark.real
def test_writes_acknowledged_by_an_isolated_master_are_lost() -> None:
    outcome = RedisLostWrites(node_timeout_ms=NODE_TIMEOUT_MS).run()
    assert outcome.ok, outcome.failures()

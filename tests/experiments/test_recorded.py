"""Without real servers, a lab gets a recorded run and installation instructions."""

import pytest

from clusterlab.cluster import ENGINE_VARIABLE, Cluster
from clusterlab.core.errors import EngineUnavailable
from clusterlab.experiments import known, run_experiment
from clusterlab.experiments.real import recorded
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.systems.hosts import Host
from clusterlab.protocols.systems.kubernetes import ControlPlane
from clusterlab.real import programs

NAMES = sorted(path.name.partition(".")[0] for path in recorded.RUNS.iterdir())


def progress_of(name: str) -> tuple[list[str], recorded.Outcome]:
    messages: list[str] = []
    return messages, run_experiment(name, on_progress=messages.append)


@pytest.mark.parametrize("name", [name for name in NAMES if name in known("real")])
def test_a_recorded_run_shows_what_its_experiment_expects(name, monkeypatch):
    monkeypatch.setenv(ENGINE_VARIABLE, "sim")
    messages, outcome = progress_of(name)
    assert outcome.ok
    assert outcome.engine == "recorded"
    assert outcome.table.rows[name]
    assert "recorded run" in messages[0]
    assert len(outcome.trace) > 0


def test_a_recording_says_that_it_does_not_use_the_learners_function(monkeypatch):
    monkeypatch.setenv(ENGINE_VARIABLE, "sim")
    messages: list[str] = []
    run_experiment(
        "etcd-lost-write",
        transaction_keys=lambda writer: ["one"],
        kills=10,
        on_progress=messages.append,
    )
    assert "without your `transaction_keys`:" in messages[0]


def test_a_missing_server_is_reported_with_installation_instructions(monkeypatch):
    monkeypatch.setenv(ENGINE_VARIABLE, "live")
    monkeypatch.setattr(programs, "find_program", lambda name: None)
    messages, outcome = progress_of("etcd-partition")
    assert programs.install_advice() in messages[0]
    assert outcome.engine == "recorded"
    with pytest.raises(EngineUnavailable, match="haproxy is not installed"):
        run_experiment("haproxy-redispatch")
    with pytest.raises(EngineUnavailable, match="etcd is not installed"):
        run_experiment("etcd-partition", engine="real")


def test_a_model_replaces_real_servers_with_a_notice(capsys):
    with Cluster(Raft.group(3), engine="sim", real="etcd") as cluster:
        assert cluster.engine == "sim"
        cluster.put("x", 1)
        assert cluster.get("x") == 1
    assert "model of etcd" in capsys.readouterr().out


def test_a_real_cluster_has_as_many_servers_as_the_model(monkeypatch):
    asked = []
    monkeypatch.setattr("clusterlab.real.RealCluster", lambda *given: asked.append(given) or given)
    hosts = [Host(name, manager="api") for name in ("n1", "n2")]
    Cluster([ControlPlane("api", hosts=("n1", "n2")), *hosts], real="kubernetes", engine="live")
    Cluster(Raft.group(3), real="etcd", engine="live")
    assert asked == [("kubernetes", 2), ("etcd", 3)]

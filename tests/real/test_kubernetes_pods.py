"""A node runs a pod as a kubelet would, or says why it can't. No control plane is needed."""

import sys
import time

import pytest

from clusterlab.core.errors import ScenarioError
from clusterlab.real import KubernetesCluster
from clusterlab.real.kubernetes import containers, manifests
from clusterlab.real.kubernetes.containers import UNSUPPORTED, Pod
from clusterlab.real.kubernetes.kubelet import Kubelet
from clusterlab.real.kubernetes.pod_spec import unsupported_features

LIMIT_S = 60
NEVER = {"restartPolicy": "Never"}
TCP_SERVER = (
    "import socket, time; s = socket.create_server(('127.0.0.1', $(PORT))); time.sleep(600)"
)


def shell(script):
    return ["/bin/sh", "-c", script]


def probe(script, **options):
    return {"exec": {"command": shell(script)}, "periodSeconds": 0, "timeoutSeconds": 60, **options}


def wait_for(condition):
    end = time.monotonic() + LIMIT_S
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.01)


def manifest(spec=None, **fields):
    pod = manifests.single_pod("web-1", "web", **fields) | {"status": {}}
    pod["metadata"] |= {"uid": "1", "namespace": "default"}
    pod["spec"] |= spec or {}
    return pod


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Starts a pod on a newly started node, and ends it after the test."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(containers, "POLL_S", 0.005)
    monkeypatch.setattr(containers, "BACKOFF_S", 0.01)
    pods = []

    def start(pod) -> Pod:
        node = Kubelet(None, "n1", 1, 5, {})
        node.reconcile([pod])
        pods.extend(node.pods.values())
        return pods[-1]

    yield start
    for pod in pods:
        pod.end(0)
        pod.join(LIMIT_S)
        assert pod.gone


def log(pod):
    file = pod.folder / "log"
    return file.read_text() if file.exists() else ""


def test_the_status_replaces_the_address_from_before_a_node_restart(run):
    pod = run(manifest(command=["sleep", "600"]))
    assert pod.status()["podIPs"] == [{"$patch": "replace"}, {"ip": pod.address}]


def test_the_ready_condition_records_when_it_last_changed(run, monkeypatch):
    monkeypatch.setattr(containers, "now", lambda: "at the start")
    pod = run(manifest(command=["sleep", "600"], readinessProbe=probe("test -e ready")))
    wait_for(lambda: pod.phase == "Running")
    monkeypatch.setattr(containers, "now", lambda: "when it became ready")
    (pod.folder / "ready").touch()
    wait_for(lambda: pod.ready)
    monkeypatch.setattr(containers, "now", lambda: "later")
    (ready,) = (c for c in pod.status()["conditions"] if c["type"] == "Ready")
    assert (ready["status"], ready["lastTransitionTime"]) == ("True", "when it became ready")


def test_a_tcp_probe_only_needs_a_connection(run):
    tcp = {"tcpSocket": {"port": 80}, "periodSeconds": 0.02}
    pod = run(manifest(command=[sys.executable, "-IS", "-c", TCP_SERVER], readinessProbe=tcp))
    wait_for(lambda: pod.ready)
    assert pod.restarts == 0


def test_other_probes_wait_for_the_startup_probe(run):
    startup = probe("echo >> tries; test -e started", failureThreshold=10**6)
    liveness = probe("test -e started", failureThreshold=1)
    pod = run(manifest(command=["sleep", "600"], startupProbe=startup, livenessProbe=liveness))
    tries = pod.folder / "tries"
    wait_for(lambda: tries.exists() and len(tries.read_text()) >= 3)
    assert not pod.ready
    (pod.folder / "started").touch()
    wait_for(lambda: pod.ready)
    assert pod.restarts == 0


@pytest.mark.parametrize(
    "fields",
    [
        {"startupProbe": probe("false")},
        {"livenessProbe": probe("false")},
        {"lifecycle": {"postStart": {"exec": {"command": ["false"]}}}},
    ],
    ids=["startup", "liveness", "postStart"],
)
def test_a_failed_check_kills_the_container(run, fields):
    pod = run(manifest(NEVER, command=["sleep", "600"], **fields))
    wait_for(lambda: pod.phase == "Failed")
    assert pod.state["terminated"]["exitCode"] == 143


@pytest.mark.parametrize("grace_s", [0, 0.05], ids=["force delete", "preStop uses it up"])
def test_the_sigterm_handler_runs_even_if_no_grace_period_is_left(run, monkeypatch, grace_s):
    monkeypatch.setattr(containers, "MIN_GRACE_S", LIMIT_S)
    script = "trap 'sleep 0.05; echo handled; exit' TERM; echo up; while :; do sleep 0.01; done"
    pod = run(manifest(command=shell(script), lifecycle={"preStop": {"sleep": {"seconds": 600}}}))
    wait_for(lambda: "up" in log(pod))
    pod.end(grace_s)
    pod.join(LIMIT_S)
    assert "handled" in log(pod)


def test_a_force_delete_cuts_short_a_termination_in_progress(run):
    hook = {"exec": {"command": shell("touch stopping; sleep 600")}}
    pod = run(manifest(command=["sleep", "600"], lifecycle={"preStop": hook}))
    wait_for(lambda: pod.ready)
    pod.end(600)
    wait_for((pod.folder / "stopping").exists)
    pod.end(0)
    pod.join(LIMIT_S)
    assert pod.gone


@pytest.mark.parametrize("reported", [True, False])
def test_a_pod_that_must_never_restart_fails_when_its_node_restarts(run, tmp_path, reported):
    before = manifest(NEVER, command=["true"])
    if reported:
        status = {"state": {"running": {}}, "restartCount": 0}
        before["status"] = {"phase": "Running", "containerStatuses": [status]}
    else:
        (tmp_path / "pods.json").write_text('[{"uid": "1"}]')
    pod = run(before)
    wait_for(lambda: pod.phase == "Failed")
    assert (pod.process, pod.restarts) == (None, 0)


def init_containers(*scripts):
    return {
        "initContainers": [{"name": f"i{n}", "command": shell(s)} for n, s in enumerate(scripts)]
    }


def test_init_containers_run_in_order_and_are_retried(run):
    spec = init_containers("echo a; test -e seen || { touch seen; false; }", "echo b")
    pod = run(manifest(spec | {"restartPolicy": "OnFailure"}, command=["echo", "main"]))
    wait_for(lambda: pod.phase == "Succeeded")
    assert log(pod).split() == ["a", "a", "b", "main"]


def test_a_failed_init_container_fails_a_pod_that_never_restarts(run):
    pod = run(manifest(init_containers("exit 3") | NEVER, command=["echo", "main"]))
    wait_for(lambda: pod.phase == "Failed")
    assert pod.status()["initContainerStatuses"][0]["state"]["terminated"]["exitCode"] == 3
    assert log(pod) == ""


def test_variables_read_pod_fields_and_are_expanded(run):
    pod = manifest(NEVER, command=["echo", "$(BOTH)", "$$(APP)", "$(UNKNOWN)"])
    pod["spec"]["containers"][0]["env"] = [
        {"name": "APP", "valueFrom": {"fieldRef": {"fieldPath": "metadata.labels['app']"}}},
        {"name": "ME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
        {"name": "BOTH", "value": "$(APP)/$(ME)"},
    ]
    pod = run(pod)
    wait_for(lambda: pod.phase == "Succeeded")
    assert log(pod) == "web/web-1 $(APP) $(UNKNOWN)\n"


@pytest.mark.parametrize(
    ("feature", "fields"),
    [
        ("livenessProbe.grpc", {"livenessProbe": {"grpc": {"port": 80}}}),
        ("startupProbe.httpGet.scheme", {"startupProbe": {"httpGet": {"scheme": "HTTPS"}}}),
        ("readinessProbe.tcpSocket.host", {"readinessProbe": {"tcpSocket": {"host": "db"}}}),
        ("valueFrom.secretKeyRef", {"env": [{"name": "A", "valueFrom": {"secretKeyRef": {}}}]}),
        ("envFrom", {"envFrom": [{"configMapRef": {"name": "settings"}}]}),
        ("volumeMounts", {"volumeMounts": [{"name": "data"}]}),
        ("lifecycle.stopSignal", {"lifecycle": {"stopSignal": "SIGINT"}}),
    ],
)
def test_unsupported_features_are_named(feature, fields):
    assert unsupported_features({"containers": [{"name": "main", **fields}]}) == [feature]


@pytest.mark.parametrize(
    ("owners", "phase"), [([], "Failed"), ([{"kind": "ReplicaSet"}], "Pending")]
)
def test_an_unsupported_pod_does_not_start_and_says_why(run, owners, phase):
    pod = manifest({"activeDeadlineSeconds": 5})
    pod["metadata"]["ownerReferences"] = owners
    pod = run(pod)
    wait_for(lambda: pod.status().get("reason") == UNSUPPORTED)
    assert (pod.phase, pod.process) == (phase, None)
    assert "activeDeadlineSeconds" in pod.status()["message"]


def test_waiting_for_an_unsupported_pod_fails_until_its_deployment_is_fixed():
    class FakeApi:
        deployment = manifests.deployment("web", 1, workingDir="/srv")

        def list(self, *_):
            pod = manifest(workingDir="/srv")
            pod["metadata"]["ownerReferences"] = [{"kind": "Deployment", "name": "web"}]
            return [pod | {"status": {"reason": UNSUPPORTED, "message": "no workingDir"}}]

        def get(self, *_):
            return self.deployment

    cluster = object.__new__(KubernetesCluster)
    cluster.api = FakeApi()
    with pytest.raises(ScenarioError, match="web-1 can't start: no workingDir"):
        cluster._check_supported("web")
    cluster.api.deployment = manifests.deployment("web", 1)
    cluster._check_supported("web")

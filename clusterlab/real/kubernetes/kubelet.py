"""A Kubernetes node, implemented as a process that does the job of a kubelet.

The node registers its Node object, renews its Lease, and starts a process for each pod that is
scheduled to the node. If the API server is unreachable, the pods keep running, and the node reports
their status once the connection is restored.

Each node is a separate process, so that it can be killed, paused and partitioned. To save memory,
this module uses only the standard library.
"""

import json
import shutil
import sys
import threading
import time
from collections.abc import Iterable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from clusterlab.real.kubernetes.api import Api, ApiError, Object, is_ready
from clusterlab.real.kubernetes.containers import Pod, now
from clusterlab.real.ports import NO_ANSWER

LEASES = "kube-node-lease"
CAPACITY = {"cpu": "4", "memory": "8Gi", "pods": "110"}
PODS_FILE = Path("pods.json")
"""A file that lists this node's pods, so that the view can show them during a partition."""


class Kubelet:
    """A node, which runs until its process exits.

    Args:
        api: The client for the API server.
        name: The node's name.
        number: The node's position in the list of nodes, starting at 1.
        lease_s: The duration of the node's lease, which is renewed four times per period.
        environment: Environment variables for every pod.
    """

    def __init__(
        self, api: Api, name: str, number: int, lease_s: float, environment: dict[str, str]
    ) -> None:
        self.api, self.name, self.number, self.lease_s = api, name, number, lease_s
        self.environment = {**environment, "NODE_NAME": name}
        self.pods: dict[str, Pod] = {}
        self._reported: dict[str, Object] = {}
        # These pods may have started before the node crashed, without the API server knowing.
        listed = json.loads(PODS_FILE.read_text()) if PODS_FILE.exists() else []
        self._started_before = {pod["uid"] for pod in listed}
        self._pods_file_due, self._report_due = threading.Event(), threading.Event()

    def run(self) -> None:
        """Send heartbeats, run the assigned pods and report their status."""
        shutil.rmtree("pods", ignore_errors=True)  # left over from before a restart
        for work in (self._heartbeat, self._watch_pods, self._report_all):
            threading.Thread(target=work, daemon=True).start()
        while True:
            self._write_pods_file()
            self._pods_file_due.wait()
            self._pods_file_due.clear()

    def _changed(self) -> None:
        self._pods_file_due.set()
        self._report_due.set()

    # --- heartbeats ---

    def _heartbeat(self) -> None:
        """Register the node, then keep renewing its lease and restoring its Ready condition."""
        known = False
        while True:
            began = time.monotonic()
            try:
                if not known:
                    self._register()
                    known = True
                self._renew()
            except (ApiError, *NO_ANSWER) as error:
                known = known and getattr(error, "status", None) != 404
            time.sleep(max(0.0, began + self.lease_s / 4 - time.monotonic()))

    def _register(self) -> None:
        labels = {"kubernetes.io/hostname": self.name, "kubernetes.io/os": "linux"}
        node = {"kind": "Node", "metadata": {"name": self.name, "labels": labels}}
        lease = {
            "kind": "Lease",
            "metadata": {"name": self.name, "namespace": LEASES},
            "spec": {
                "holderIdentity": self.name,
                "leaseDurationSeconds": max(1, int(self.lease_s)),
            },
        }
        for obj in (node, lease):
            try:
                self.api.create(obj)
            except ApiError as error:
                if error.status != 409:  # 409 means that the node is already registered
                    raise
        self._report_ready()

    def _renew(self) -> None:
        moment = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        self.api.patch("leases", self.name, {"spec": {"renewTime": moment}}, LEASES)
        if not is_ready(self.api.get("nodes", self.name)):
            self._report_ready()

    def _report_ready(self) -> None:
        ready = {"type": "Ready", "status": "True", "reason": "KubeletReady"}
        ready |= {"lastHeartbeatTime": now(), "lastTransitionTime": now()}
        status = {"capacity": CAPACITY, "allocatable": CAPACITY, "conditions": [ready]}
        self.api.patch("nodes", self.name, {"status": status}, part="/status")

    # --- running assigned pods ---

    def _watch_pods(self) -> None:
        selector = f"spec.nodeName={self.name}"
        for pods in self.api.follow("pods", fields=selector, namespace=None):
            self.reconcile(pods.values())

    def reconcile(self, manifests: Iterable[Object]) -> None:
        """Reconcile the node, so that it runs exactly the given pods."""
        wanted = {manifest["metadata"]["uid"]: manifest for manifest in manifests}
        for uid, manifest in wanted.items():
            self._reconcile_pod(uid, manifest)
        for uid, pod in list(self.pods.items()):
            if uid not in wanted:  # the pod or this node was force-deleted
                pod.end(pod.manifest["spec"].get("terminationGracePeriodSeconds", 30))

    def _reconcile_pod(self, uid: str, manifest: Object) -> None:
        pod, about = self.pods.get(uid), manifest["metadata"]
        if pod is None:
            if manifest["status"].get("phase") in ("Succeeded", "Failed"):
                return
            folder = Path("pods", about["name"] + "-" + uid[:4]).absolute()
            folder.mkdir(parents=True, exist_ok=True)
            pod = Pod(manifest, folder, self.number, self.environment, self._changed)
            pod.interrupted = uid in self._started_before or _has_started(manifest)
            if pod.policy != "Never":
                pod.restarts = _restarts(manifest)
            self.pods[uid] = pod
            if about.get("deletionTimestamp"):  # the pod's process ended when this node crashed
                pod.gone = True
                self._changed()
                return
            pod.start()
        if about.get("deletionTimestamp"):
            pod.end(about.get("deletionGracePeriodSeconds") or 0)
        if not _has_reported_readiness(manifest, pod.status()):
            self._reported.pop(uid, None)
            self._changed()

    # --- status reports ---

    def _report_all(self) -> None:
        while True:
            self._report_due.wait(1)  # repeat reports, in case a report was lost
            self._report_due.clear()
            self.report()

    def report(self) -> None:
        """Send any pod status changes to the API server."""
        for pod in list(self.pods.values()):
            self._report(pod)

    def _report(self, pod: Pod) -> None:
        status = pod.status()
        try:
            if pod.gone:
                uid = {"preconditions": {"uid": pod.uid}}
                self.api.delete("pods", pod.name, pod.namespace, gracePeriodSeconds=0, **uid)
            elif self._reported.get(pod.uid) != status:
                self.api.patch("pods", pod.name, {"status": status}, pod.namespace, part="/status")
                self._reported[pod.uid] = status
                return
            else:
                return
        except ApiError as error:
            if error.status not in (404, 409):
                print(f"{pod.name}: {error}", flush=True)  # noqa: T201 - goes to the node's log
                return
        except NO_ANSWER:
            return
        if pod.gone:  # and the API server has deleted the pod, now or earlier
            self.pods.pop(pod.uid, None)
            self._reported.pop(pod.uid, None)
            shutil.rmtree(pod.folder, ignore_errors=True)
            self._pods_file_due.set()

    def _write_pods_file(self) -> None:
        seen = [
            {
                "name": pod.name, "uid": pod.uid, "port": pod.port, "restarts": pod.restarts,
                "ready": pod.ready, "ending": pod.grace_s is not None,
                "pid": pod.process.pid if pod.process and pod.process.poll() is None else None,
            }
            for pod in list(self.pods.values())
            if not pod.gone
        ]  # fmt: skip
        part = PODS_FILE.with_suffix(".part")
        part.write_text(json.dumps(seen))
        part.replace(PODS_FILE)


def _restarts(manifest: Object) -> int:
    """The restart count to report for a pod after this node has crashed.

    If the pod had a running process, that process ended in the crash.
    """
    statuses = manifest["status"].get("containerStatuses") or ()
    was_running = manifest["status"].get("phase") == "Running"
    return sum(status["restartCount"] + was_running for status in statuses)


def _has_started(manifest: Object) -> bool:
    """Whether the API server knows that one of the pod's containers has started."""
    return any(
        "waiting" not in status["state"]
        for kind in ("initContainerStatuses", "containerStatuses")
        for status in manifest["status"].get(kind) or ()
    )


def _has_reported_readiness(manifest: Object, status: Object) -> bool:
    """Whether the API server's copy of a pod has the readiness that this node last reported."""

    def ready(status: Object) -> Any:
        conditions = status.get("conditions") or ()
        return next((c["status"] for c in conditions if c["type"] == "Ready"), None)

    return bool(ready(manifest["status"]) == ready(status))


def main() -> None:
    """Run a node. The last command-line argument is the path of its JSON settings file."""
    settings = json.loads(Path(sys.argv[-1]).read_text())
    to = {name: settings.pop(name) for name in ("port", "token", "certificate", "limit_s")}
    Kubelet(Api(**to), **settings).run()

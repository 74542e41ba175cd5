"""A Kubernetes cluster: starting its control plane and nodes, and working with its pods."""

import json
import os
import random
import secrets
import shlex
import signal
import ssl
import subprocess
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any, ClassVar

from clusterlab.core.display.tables import Table
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Message, NodeId
from clusterlab.core.requests import OPERATION_LIMIT_MS
from clusterlab.real.clients import AdminConnection, Caller, Session
from clusterlab.real.cluster import Access
from clusterlab.real.etcd import TLS_OPTIONS, EtcdCluster, Gateway, make_certificate
from clusterlab.real.kubernetes.api import Api, ApiError, Object, is_ready
from clusterlab.real.kubernetes.clients import KubernetesClient, KubernetesSession, Pods
from clusterlab.real.kubernetes.containers import UNSUPPORTED
from clusterlab.real.kubernetes.launching import lean_python
from clusterlab.real.kubernetes.pod_items import Item, pods_on
from clusterlab.real.kubernetes.pod_spec import unsupported_features
from clusterlab.real.members import ENVIRONMENT
from clusterlab.real.ports import HOST, NO_ANSWER, free_port
from clusterlab.real.programs import program

API, CONTROLLERS, SCHEDULER = "api", "controllers", "scheduler"
CONTROL: tuple[NodeId, ...] = (API, CONTROLLERS, SCHEDULER)
SERVERS = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")
CONTROL_LOOPS = (
    *("deployment", "replicaset", "statefulset", "daemonset", "job", "disruption"),
    *("endpointslice", "node-lifecycle", "taint-eviction", "pod-garbage-collector"),
    *("garbage-collector", "namespace"),
)
SHORTEST_GRACE_S = 2
RESTART_LOOP = ("/bin/sh", "-c", 'while :; do "$@"; sleep 0.5; done', "again")
"""Restarts a component whenever it exits.

Components exit if etcd or the API server is unavailable.
"""
DEFAULT_GRACE_S, DEFAULT_TOLERATION_S = 50, 300
"""Kubernetes' default delays for handling an unresponsive node.

The node is marked not ready after the first delay, and its pods are evicted after the second.
"""
UNHEALTHY_ZONE = 0.55
"""The fraction of unreachable nodes at which a small cluster stops evicting pods."""


class KubernetesCluster(EtcdCluster):
    """Nodes n1, n2, ... and a control plane: etcd, API server, controllers and scheduler.

    A pod's spec can use `command`, `args`, `env`, init containers, `restartPolicy` and
    `terminationGracePeriodSeconds`. `$(VAR)` is expanded, and `fieldRef` can read the pod's name,
    namespace, UID, labels, annotations, node and IP address. Probes can be `httpGet`, `tcpSocket`
    or `exec`, and hooks can be `httpGet`, `exec` or `sleep`. These are the limits:

    - Network probes always use `PORT`, whichever port they name.
    - A process gets at least 2 s after SIGTERM, even after a force delete.
    - A pod whose restart policy is `Never` fails if its node restarts.
    - Nodes ignore `image`, `ports`, resource limits, `securityContext`, and host name and DNS
      settings, although the scheduler does use resource requests.
    - A pod doesn't start if it has several containers, sidecars, volume mounts, `workingDir`,
      `envFrom`, another kind of `valueFrom`, a gRPC or HTTPS probe, a probe's `host`, `stopSignal`,
      `readinessGates` or `activeDeadlineSeconds`. Its status is `UnsupportedPodSpec`, and `pods()`
      names the field.

    It also takes the arguments of `ServerCluster`.

    As in any Kubernetes cluster, pods are evicted from at most one node every 10 s. Eviction pauses
    if every node is unreachable, or if at least three are and they make up at least 55% of the
    cluster.

    Args:
        size: The number of nodes.
        stores: The number of etcd members, which are named e1, e2, ...
        grace_s: How long a node can be unresponsive before it is marked not ready. Kubernetes'
            default is 50 s.
        toleration_s: How long pods stay bound to a node that is marked not ready before they are
            evicted. Kubernetes' default is 300 s.
    """

    system: ClassVar[str] = "kubernetes"
    scheme: ClassVar[str] = "https"
    start_limit_s: ClassVar[float] = 120.0
    client_class: ClassVar[type[Caller]] = KubernetesClient

    def __init__(
        self,
        size: int = 5,
        *,
        stores: int = 1,
        grace_s: int = 5,
        toleration_s: int = 5,
        **common: Any,
    ) -> None:
        self._unready: set[NodeId] = set()
        self._cordoned: set[NodeId] = set()
        self._listed: list[Object] = []
        self._routes: dict[str, Pods] = {}
        self._routes_s = 0.0
        self.machines = tuple(f"n{i}" for i in range(1, size + 1))
        self.grace_s, self.toleration_s = grace_s, toleration_s
        self._control_port = {name: free_port() for name in CONTROL}
        options = [option.replace("--", "--peer-") for option in TLS_OPTIONS]
        options += ["--peer-client-cert-auth", "--unsafe-no-fsync"]
        if grace_s < SHORTEST_GRACE_S or toleration_s < 0:
            raise ScenarioError(
                f"grace_s={grace_s}, toleration_s={toleration_s} is invalid. grace_s must be at "
                f"least {SHORTEST_GRACE_S}, or healthy nodes would be marked as failed, and "
                "toleration_s must be at least 0."
            )
        beside = (*CONTROL, *self.machines)
        super().__init__(stores, beside=beside, options=tuple(options), **common)

    def _check_installed(self) -> None:
        super()._check_installed()
        self._servers = dict(
            zip(CONTROL, (program(name, self.programs) for name in SERVERS), strict=True)
        )
        self._openssl = program("openssl")

    def _tiers(self) -> list[list[NodeId]]:
        """Put the nodes in their own tier, so that their labels have enough room."""
        return [[CONTROLLERS, *self.stores, SCHEDULER], [API], [*self.machines]]

    # --- start ---

    def _start_all(self) -> None:
        super()._start_all()
        self._store_proxies = [self.proxies.open(name, port) for name, port in self._port.items()]
        self._api_proxy = self.proxies.open(API, self._control_port[API])
        for name in (CONTROLLERS, SCHEDULER):
            self._write_configuration(name, self._api_proxy)
        self.configuration = self._write_configuration("admin", self._control_port[API])
        self.api = Api(self._control_port[API], self._tokens["admin"], str(self._certificate))
        """An admin client for the API server. Network faults don't affect it."""
        self._loops = {
            name: Api(self._control_port[name], "", str(self._certificate), 1.0)
            for name in (CONTROLLERS, SCHEDULER)
        }
        self._engine.admin_connections |= {API: AdminConnection(self.api)}
        self._engine.admin_connections |= {
            name: AdminConnection(api) for name, api in self._loops.items()
        }
        self.access = self.members.root / "access.json"
        """A file with the API server's port and credentials.

        Pass its path to pods that use the API.
        """
        self.access.write_text(json.dumps(self._access("operator")))
        self._launch([API])
        self._wait_for(self.is_api_ready)
        self._launch([CONTROLLERS, SCHEDULER, *self.machines])

    def _make_keys(self) -> None:
        """Create one private certificate for all servers, and a token for each user."""
        root = self.members.root
        self._certificate = root / "cert"
        make_certificate(self._openssl, root)
        self._tls_port = self._port
        self._security = ssl.create_default_context(cafile=str(self._certificate))
        self._security.load_cert_chain(self._certificate, root / "key")
        users = {
            "admin": ("admin", "system:masters"),
            "operator": ("operator", "system:masters"),
            CONTROLLERS: ("system:kube-controller-manager", "system:masters"),
            SCHEDULER: ("system:kube-scheduler", ""),
            **{name: (f"system:node:{name}", "system:nodes") for name in self.machines},
        }
        self._tokens = {name: secrets.token_hex(16) for name in users}
        lines = [
            f'{self._tokens[token]},{user},{token},"{group}"'
            for token, (user, group) in users.items()
        ]
        (root / "tokens").write_text("\n".join(lines) + "\n")

    def _gateway(self, port: int) -> Gateway:
        return Gateway(port, {}, keys=self._security)

    def _enable_auth(self) -> None:
        """Do nothing, because client certificates already protect etcd."""

    def _write_configuration(self, user: str, port: int) -> Path:
        """Write a kubeconfig file and return its path. It contains JSON, which is valid YAML."""
        cluster = {
            "server": f"https://{HOST}:{port}", "certificate-authority": str(self._certificate)
        }  # fmt: skip
        about = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "clusterlab", "cluster": cluster}],
            "users": [{"name": user, "user": {"token": self._tokens[user]}}],
            "contexts": [{"name": "lab", "context": {"cluster": "clusterlab", "user": user}}],
            "current-context": "lab",
        }
        path = self.members.root / f"{user}.kubeconfig"
        path.write_text(json.dumps(about, indent=1))
        return path

    def _start(self, name: NodeId, state: str = "new") -> None:
        if name in self.stores:
            super()._start(name, state)
        elif name in self.machines:
            self._start_machine(name)
        else:
            common = {
                "bind-address": HOST,
                "secure-port": self._control_port[name],
                "tls-cert-file": "../cert",
                "tls-private-key-file": "../key",
                "profiling": "false",
            }
            flags = common | (self._api_flags() if name == API else self._loop_flags(name))
            arguments = [f"--{key}={value}" for key, value in flags.items()]
            self.members.start(name, [*RESTART_LOOP, self._servers[name], *arguments])

    def _api_flags(self) -> dict[str, Any]:
        return {
            "etcd-servers": ",".join(f"https://{HOST}:{port}" for port in self._store_proxies),
            "etcd-cafile": "../cert",
            "etcd-certfile": "../cert",
            "etcd-keyfile": "../key",
            "advertise-address": HOST,
            "endpoint-reconciler-type": "none",
            "service-cluster-ip-range": "10.255.0.0/16",
            "service-account-issuer": "https://clusterlab",
            "service-account-key-file": "../cert",
            "service-account-signing-key-file": "../key",
            "disable-admission-plugins": "ServiceAccount",
            "authorization-mode": "Node,RBAC",
            "anonymous-auth": "false",
            "token-auth-file": "../tokens",
            "default-not-ready-toleration-seconds": int(self.toleration_s),
            "default-unreachable-toleration-seconds": int(self.toleration_s),
        }

    def _loop_flags(self, name: NodeId) -> dict[str, Any]:
        kubeconfig = f"../{name}.kubeconfig"
        flags = {
            "kubeconfig": kubeconfig,
            "authentication-kubeconfig": kubeconfig,
            "authorization-kubeconfig": kubeconfig,
            "authentication-skip-lookup": "true",
            "leader-elect": "false",  # each component has only one instance
        }
        if name == CONTROLLERS:
            flags |= {
                "controllers": ",".join(f"{loop}-controller" for loop in CONTROL_LOOPS),
                "node-monitor-period": "500ms",
                "node-monitor-grace-period": f"{self.grace_s}s",
            }
        return flags

    def _access(self, user: str) -> dict[str, Any]:
        certificate = str(self._certificate)
        return {"port": self._api_proxy, "token": self._tokens[user], "certificate": certificate}

    def _start_machine(self, name: NodeId) -> None:
        settings = {
            **self._access(name),
            "name": name,
            "number": self.machines.index(name) + 1,
            "limit_s": 2.0,
            "lease_s": self.grace_s,
            "environment": {},
        }
        (self.members.folder[name] / "settings.json").write_text(json.dumps(settings))
        self.members.start(name, lean_python("kubelet", "settings.json"))

    def is_api_ready(self) -> bool:
        """Return whether the API server reports that it and its dependencies are ready."""
        try:
            self.api.ask("GET", "/readyz")
        except (ApiError, *NO_ANSWER):
            return False
        return True

    def unready_nodes(self) -> set[NodeId]:
        """Return the nodes that the API server considers not ready."""
        return {node["metadata"]["name"] for node in self.api.list("nodes") if not is_ready(node)}

    def is_ready(self) -> bool:
        """Return whether all nodes are registered and ready, and the controllers are running.

        :meta private:
        """
        for name in (CONTROLLERS, SCHEDULER):
            self._status(name)
        return len(self.api.list("nodes")) == len(self.machines) and not self.unready_nodes()

    # --- inspection ---

    def _access_to(self, name: NodeId | None) -> Access:
        if name in self.stores:
            return super()._access_to(name)
        check_name(API if name is None else name, (API, *self.stores), "API server or etcd member")
        return Access(f"https://{HOST}:{self._control_port[API]}", shlex.split(self.kubectl))

    def _status(self, name: NodeId) -> dict[str, Any]:
        if name in self.stores:
            return {**super()._status(name), "role": "store"}
        if name in self.machines:
            return self._node_status(name)
        if name == API:
            self._refresh()
            label = f"{sum(map(is_ready, self._listed))} of {len(self._listed)} pods ready"
            return {
                "role": "API server",
                "epoch": 0,
                "label": label,
                "items": self._items(None, {}),
            }
        self._loops[name].ask("GET", "/healthz")
        label = f"node timeout {self.grace_s} s (default {DEFAULT_GRACE_S}) · "
        if is_eviction_paused(len(self._unready), len(self.machines)):
            label += "eviction paused: too many nodes down"
        else:
            label += f"eviction ≥ {self.toleration_s} s (default {DEFAULT_TOLERATION_S})"
        return {"role": "loop", "epoch": 0, "label": label if name == CONTROLLERS else ""}

    def _node_status(self, name: NodeId) -> dict[str, Any]:
        running = self.running(name)
        marks = {"NotReady": self._unready, "cordoned": self._cordoned}
        words = [mark for mark, nodes in marks.items() if name in nodes]
        words.append(f"runs {' '.join(map(short_name, running)) or 'nothing'}")
        return {
            "role": "machine",
            "epoch": 0,
            "label": " · ".join(words),
            "items": self._items(name, running),
            "pods": tuple(running),
            "ready": name not in self._unready,
        }

    def _items(self, machine: NodeId | None, running: dict[str, dict[str, Any]]) -> list[Item]:
        return [
            (short_name(item[0]), *item[1:]) for item in pods_on(machine, self._listed, running)
        ]

    def running(self, machine: NodeId) -> dict[str, dict[str, Any]]:
        """Return the pods that are actually running on a node, whatever the API server reports."""
        check_name(machine, self.machines, "machine")
        if self.health(machine) == "dead":
            return {}
        seen = self.members.folder[machine] / "pods.json"
        listed = json.loads(seen.read_text()) if seen.exists() else []
        return {pod["name"]: pod for pod in listed if pod["pid"]}

    def _list_pods(self, labels: str = "") -> list[Object]:
        """Return the pods that the API server lists.

        If the API server doesn't respond, return an empty list.
        """
        try:
            return self.api.list("pods", labels)
        except (ApiError, *NO_ANSWER):
            return []

    def phase(self, pod: str) -> str:
        """Return a pod's phase according to the API server, such as `running` or `gone`."""
        listed = (phase_of(one) for one in self._list_pods() if one["metadata"]["name"] == pod)
        return next(listed, "gone")

    def ready(self, app: str) -> int:
        """Return the number of pods labeled `app` that are both ready and actually running."""
        return sum(
            phase_of(pod) == "running"
            and pod["metadata"]["name"] in self.running(pod["spec"]["nodeName"])
            for pod in self._list_pods(f"app={app}")
        )

    def run_until_ready(self, limit_ms: float = 60_000, **pods: int) -> None:
        """Wait until each app has the given number of ready pods.

        For example: `run_until_ready(web=3, db=1)`.

        Raises ScenarioError if one of the required pods uses a feature that the nodes don't
        support.
        """
        description = " and ".join(
            pluralize(count, f"ready {app} pod") for app, count in pods.items()
        )

        def all_ready() -> bool:
            missing = [app for app, count in pods.items() if self.ready(app) != count]
            for app in missing:
                self._check_supported(app)
            return not missing

        self.run_until(all_ready, limit_ms, description)

    def _check_supported(self, app: str) -> None:
        """Raise ScenarioError if the app's latest spec was rejected, since waiting won't help."""
        pods = self._list_pods(f"app={app}")
        rejected = [pod for pod in pods if pod["status"].get("reason") == UNSUPPORTED]
        for pod in rejected:
            if self._is_current(pod):
                raise ScenarioError(
                    f"Pod {pod['metadata']['name']} can't start: {pod['status']['message']}. "
                    "Change its spec, or delete it."
                )

    def _is_current(self, pod: Object) -> bool:
        """False if the pod is being deleted, or if its owner's template has since been fixed."""
        if pod["metadata"].get("deletionTimestamp"):
            return False
        owner = pod
        try:
            while references := owner["metadata"].get("ownerReferences"):
                owner = self.api.get(f"{references[0]['kind'].lower()}s", references[0]["name"])
        except (ApiError, ValueError, *NO_ANSWER):
            return False
        return bool(unsupported_features(owner["spec"].get("template", owner)["spec"]))

    def _refresh(self) -> None:
        """Refresh the state of the nodes, the list of pods and the routes of the services.

        The routes, which kube-proxy would normally maintain, and the pods are refreshed at most
        once per second.
        """
        nodes = {node["metadata"]["name"]: node for node in self.api.list("nodes")}
        self._unready = {name for name, node in nodes.items() if not is_ready(node)}
        self._cordoned = {n for n, node in nodes.items() if node["spec"].get("unschedulable")}
        if time.monotonic() - self._routes_s > 1:
            self._listed = self.api.list("pods")
            routes: dict[str, Pods] = {}
            for part in self.api.list("endpointslices"):
                service = part["metadata"]["labels"]["kubernetes.io/service-name"]
                routes.setdefault(service, []).extend(
                    (endpoint["nodeName"], endpoint["addresses"][0])
                    for endpoint in part["endpoints"] or ()
                    if endpoint["conditions"].get("ready")
                )
            self._routes, self._routes_s = routes, time.monotonic()

    def pods(self) -> Table:
        """Return a table that compares each pod's reported status with its actual process."""
        rows: dict[str, dict[str, Any]] = {}
        running = {name: self.running(name) for name in self.machines}
        for pod in self._list_pods():
            name, machine = pod["metadata"]["name"], pod["spec"].get("nodeName", "")
            process = running.get(machine, {}).pop(name, None)
            status = phase_of(pod)
            if pod["status"].get("reason") == UNSUPPORTED:
                status += f": {pod['status']['message']}"
            rows[f"{name} on {machine or 'no machine'}"] = {
                "reported status": status, "process": "running" if process else "not running"
            }  # fmt: skip
        for machine, others in running.items():
            for name in others:
                rows[f"{name} on {machine}"] = {
                    "reported status": "not listed", "process": "running"
                }  # fmt: skip
        return Table(rows)

    @property
    def kubectl(self) -> str:
        """The `kubectl` command line for this cluster. Append a command such as `get pods`."""
        return shlex.join([str(program("kubectl")), "--kubeconfig", str(self.configuration)])

    def run_kubectl(self, line: str, limit_s: float = 60.0) -> str:
        """Run `kubectl` and return its output: `run_kubectl("get pods -o wide")`.

        Raises ScenarioError if the command fails or is still running after `limit_s` seconds.
        """
        command = [*shlex.split(self.kubectl), *shlex.split(line)]
        # kubectl writes its discovery cache to the home directory.
        home = {**ENVIRONMENT, "HOME": str(self.members.root)}
        try:
            done = subprocess.run(
                command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
                env=home, timeout=limit_s,
            )  # fmt: skip
        except subprocess.TimeoutExpired:
            raise ScenarioError(
                f"kubectl {line} didn't finish within {limit_s:g} s. Check that the nodes and the "
                "control plane are up, or pass a larger limit_s. To run a command that keeps "
                "watching, paste `cluster.kubectl` into a terminal."
            ) from None
        if done.returncode:
            raise ScenarioError(f"kubectl {line}: {done.stderr.strip()}")
        return done.stdout

    def crash(self, pod: str) -> None:
        """Kill a pod's process to simulate an application crash."""
        for machine in self.machines:
            if entry := self.running(machine).get(pod):
                self._engine.record(machine, "note", {"name": "crash", "data": pod})
                os.kill(entry["pid"], signal.SIGKILL)
                return
        raise ScenarioError(f"No node is running a pod {pod!r}. Use `cluster.pods()` to list them.")

    # --- clients ---

    def invoke(
        self, client: NodeId, operation: Message, limit_ms: float = OPERATION_LIMIT_MS
    ) -> Any:
        """Invoke an operation.

        Operations addressed to the API server are sent by a client named `kubectl`.
        """
        return super().invoke("kubectl" if client == API else client, operation, limit_ms)

    def _session(self, client: Caller) -> Session:  # type: ignore[override]
        api = Api(
            self.proxies.open(API, self._control_port[API], client.id),
            self._tokens["admin"],
            str(self._certificate),
        )

        proxy_ports: dict[str, int] = {}

        def choose() -> int:
            service = getattr(client, "service", "web")
            pods = self._routes.get(service)
            if not pods:
                raise LookupError(f"the service {service} has no ready pods")
            machine, address = random.SystemRandom().choice(pods)
            if address not in proxy_ports:
                proxy_ports[address] = self.proxies.open(machine, port_of(address), client.id)
            return proxy_ports[address]

        return KubernetesSession(api, choose)


def is_eviction_paused(unreachable: int, nodes: int) -> bool:
    """Whether the control plane has paused evictions because too many nodes are unreachable.

    In that situation, the control plane assumes that its own network is at fault.

    See "Rate limits on eviction" under Nodes on kubernetes.io.

    >>> [is_eviction_paused(unreachable, 5) for unreachable in range(6)]
    [False, False, False, True, True, True]
    """
    return unreachable == nodes or (unreachable > 2 and unreachable / nodes >= UNHEALTHY_ZONE)


def port_of(address: str) -> int:
    """Return the loopback port that is encoded in a pod's address.

    >>> port_of("10.1.48.57")
    12345
    """
    high, low = address.split(".")[2:]
    return int(high) * 256 + int(low)


def short_name(pod: str) -> str:
    """Remove the template hash from a pod's name: `web-7d4b9c5f6-x2x4k` becomes `web-x2x4k`."""
    parts = pod.split("-")
    return f"{'-'.join(parts[:-2])}-{parts[-1]}" if len(parts) > 2 else pod


def phase_of(pod: Object | Mapping[str, Any]) -> str:
    """Return a short status for a pod, similar to the one in `kubectl get pods`."""
    if pod["metadata"].get("deletionTimestamp"):
        return "terminating"
    phase = str(pod["status"].get("phase", "Pending")).lower()
    return phase if phase != "running" or is_ready(pod) else "running, not ready"

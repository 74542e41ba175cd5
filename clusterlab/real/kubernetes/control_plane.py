"""Starts the Kubernetes control plane, and the nodes that run pods as processes."""

import json
import secrets
import ssl
import subprocess
import sys
from pathlib import Path
from typing import Any, ClassVar

from clusterlab.core.errors import EngineUnavailable, ScenarioError
from clusterlab.core.naming.aliases import aliases
from clusterlab.core.node import NodeId
from clusterlab.real.clients import AdminConnection
from clusterlab.real.etcd import EtcdCluster, Gateway
from clusterlab.real.kubernetes.api import Api, ApiError, is_ready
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
HERE = Path(__file__).parent
BOOT = f"""\
import sys, types
folders = {{"clusterlab": {str(HERE.parents[1])!r}, "clusterlab.real": {str(HERE.parent)!r}}}
for name, folder in {{**folders, "clusterlab.real.kubernetes": {str(HERE)!r}}}.items():
    sys.modules[name] = types.ModuleType(name)
    sys.modules[name].__path__ = [folder]
"""


def lean_python(module: str, *arguments: str) -> list[str]:
    """Return a command that runs the `main` function of a module in this package.

    The command imports the module without the rest of clusterlab, which saves 40 MB per process.
    """
    run = f"{BOOT}from clusterlab.real.kubernetes.{module} import main; main()"
    return [sys.executable, "-I", "-S", "-c", run, *arguments]


def make_certificate(openssl: Path, folder: Path) -> None:
    """Write the files `key` and `cert` to a directory.

    Both ends of a connection use this pair and trust no other certificate.

    Raises:
        EngineUnavailable: If openssl fails. The exception contains openssl's output.
    """
    command: list[str | Path] = [openssl, "req", "-x509", "-nodes", "-days", "3650"]
    command += ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"]
    command += ["-subj", "/CN=clusterlab", "-addext", f"subjectAltName=IP:{HOST}"]
    command += ["-keyout", folder / "key", "-out", folder / "cert"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode:
        raise EngineUnavailable(
            f"{openssl} could not create a certificate: {result.stderr.strip()}"
        )


@aliases(answers="is_api_ready", silent="unready_nodes")
class ControlPlaneCluster(EtcdCluster):
    """Starts and configures all the components of a `KubernetesCluster`."""

    system: ClassVar[str] = "kubernetes"
    scheme: ClassVar[str] = "https"
    start_limit_s: ClassVar[float] = 120.0

    def __init__(
        self,
        size: int = 5,
        *,
        stores: int = 1,
        grace_s: int = 5,
        toleration_s: int = 5,
        **common: Any,
    ) -> None:
        self.machines = tuple(f"n{i}" for i in range(1, size + 1))
        self.grace_s, self.toleration_s = grace_s, toleration_s
        self._control_port = {name: free_port() for name in CONTROL}
        keys = ("cert-file=../cert", "key-file=../key", "trusted-ca-file=../cert")
        options = [f"--{kind}{key}" for kind in ("", "peer-") for key in keys]
        options += ["--client-cert-auth", "--peer-client-cert-auth", "--unsafe-no-fsync"]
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
        self._make_keys()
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
        self._admin_connections |= {API: AdminConnection(self.api)}
        self._admin_connections |= {name: AdminConnection(api) for name, api in self._loops.items()}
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

    def _ready(self) -> bool:
        """Return whether all nodes are registered and ready, and the controllers are running."""
        for name in (CONTROLLERS, SCHEDULER):
            self._status(name)
        return len(self.api.list("nodes")) == len(self.machines) and not self.unready_nodes()

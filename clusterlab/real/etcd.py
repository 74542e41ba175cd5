"""etcd, the Raft-based key-value store that Kubernetes uses (etcd.io/docs/v3.5).

Reads are linearizable by default. A client can request `serializable` reads instead, which any
member serves from its local state. All requests go through etcd's JSON gateway.

In versions 3.5.0 to 3.5.2, a member that is killed under load can permanently lose a write (see
etcd's postmortem "v3.5 data inconsistency"). The `etcd-lost-write` experiment looks for this bug
using a bundled 3.5.1. Everything else uses the installed etcd, and falls back to the bundled
version only if etcd isn't installed. After killing members, check what clients observe rather than
comparing the members' data.
"""

import base64
import json
import platform
import ssl
import subprocess
import time
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from http.client import OK
from pathlib import Path
from typing import Any, ClassVar

from clusterlab.core.errors import EngineUnavailable, LimitReached, ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import CompareAndSet, Get, Put
from clusterlab.real.clients import AdminConnection, Caller, Refused, Session, decode_value
from clusterlab.real.cluster import Access, ServerCluster
from clusterlab.real.ports import HOST, NO_ANSWER, HttpConnection, free_port
from clusterlab.real.programs import client_program, program

Response = dict[str, Any]
GO_ARCHITECTURES = {"aarch64": "arm64", "armv7l": "arm", "i686": "386", "x86_64": "amd64"}
"""Go's names for CPU architectures. etcd is written in Go."""
TLS_OPTIONS = ("--cert-file=../cert", "--key-file=../key", "--trusted-ca-file=../cert")
"""They refer to the files of `make_certificate`, from a member's directory."""


class PutAll(Message):
    """Write one value to several keys in a single etcd transaction. The result is None."""

    keys: tuple[str, ...]
    value: Any


class EtcdClient(Caller):
    """An etcd client. It also takes the arguments of `Caller`.

    Args:
        serializable: Whether to read from the contacted member's local state, which may be stale.
    """

    serializable: bool = False


class Gateway:
    """A connection to one member's JSON gateway. It reconnects automatically."""

    def __init__(
        self,
        port: int,
        token: Mapping[str, str],
        probe_request: str = "/version",
        keys: ssl.SSLContext | None = None,
    ) -> None:
        self._connection, self._token, self._probe_request = (
            HttpConnection(port, keys),
            token,
            probe_request,
        )

    def open(self, limit_s: float) -> None:
        """Connect if necessary. A new connection is tested with a read-only request.

        Raises:
            Refused: If the member is unavailable. The caller's request hasn't been sent in that
                case.
        """
        status: int = OK
        try:
            if self._connection.open(limit_s):
                status, _ = self._connection.ask("GET", self._probe_request)
        except NO_ANSWER as error:
            raise Refused(f"no connection: {error}") from error
        if status != OK:
            self.close()
            raise Refused(f"{self._probe_request} returned {status}")

    def ask(self, path: str, body: Mapping[str, Any], limit_s: float = 2.0) -> Response:
        """Send a POST request to `path` under `/v3`, and return the response.

        If no response arrives, this raises one of the exceptions in NO_ANSWER.

        Raises:
            Refused: If the member is unavailable.
            RuntimeError: If etcd returns an error. The exception contains etcd's message.
        """
        self.open(limit_s)
        status, text = self._connection.ask("POST", f"/v3{path}", json.dumps(body), self._token)
        if status != OK:
            raise RuntimeError(_error_message(text) or f"/v3{path}: {status} {text.strip()}")
        answer: Response = json.loads(text)
        return answer

    def close(self) -> None:
        """Close the connection if it is open."""
        self._connection.close()


def _error_message(text: str) -> str:
    """Return the error message in a response.

    Return "" if the response has no message, which happens for an unknown path.
    """
    try:
        return str(json.loads(text)["error"])
    except ValueError, LookupError, TypeError:
        return ""


def encode_base64(text: str) -> str:
    """Encode a key or value in base64 for the gateway."""
    return base64.b64encode(text.encode()).decode()


def decode_base64(text: str) -> str:
    """Decode a base64 key or value from the gateway. Bytes that aren't UTF-8 are escaped."""
    return base64.b64decode(text).decode(errors="backslashreplace")


def value_in(answer: Response) -> Any:
    """Return the value in the response to a read, or None if the key doesn't exist."""
    pairs = answer.get("kvs")
    return decode_value(decode_base64(pairs[0].get("value", ""))) if pairs else None


class EtcdSession(Session):
    """Sends requests to one member, and fails over to the next if that member doesn't respond."""

    def __init__(self, gateways: list[Gateway], serializable: bool) -> None:
        self.connections: list[Gateway] = gateways
        self._serializable = serializable

    def execute(self, operation: Message, limit_s: float) -> Any:
        """Run a Put, PutAll, Get or CompareAndSet. An unanswered read counts as refused."""
        end = time.monotonic() + limit_s
        reads = isinstance(operation, Get)
        error: Exception = Refused("no member responded")
        for still in range(len(self.connections), 0, -1):
            left_s = end - time.monotonic()
            if left_s <= 0 or self.is_crashed:
                break
            gateway = self.connections[0]
            try:
                gateway.open(left_s / still)
                if self.is_crashed:  # the client crashed while connecting
                    break
                return self._ask(gateway, operation, left_s / still if reads else left_s)
            except Exception as problem:
                error = problem
                self.connections.append(self.connections.pop(0))
                if not reads and not isinstance(problem, Refused):
                    raise  # the write may have happened, so a retry could apply it twice
        raise Refused(str(error)) from error

    def _ask(self, gateway: Gateway, operation: Message, limit_s: float) -> Any:
        match operation:
            case Get(key=key):
                body = {"key": encode_base64(key), "serializable": self._serializable}
                return value_in(gateway.ask("/kv/range", body, limit_s))
            case Put(key=key, value=value):
                body = {"key": encode_base64(key), "value": encode_base64(json.dumps(value))}
                gateway.ask("/kv/put", body, limit_s)
                return None
            case PutAll(keys=keys, value=value):
                text = encode_base64(json.dumps(value))
                puts = [{"requestPut": {"key": encode_base64(key), "value": text}} for key in keys]
                gateway.ask("/kv/txn", {"success": puts}, limit_s)
                return None
            case CompareAndSet(key=key, expected=expected, new=new):
                return _compare_and_set(gateway, encode_base64(key), expected, new, limit_s)
        raise Refused(f"etcd has no operation {operation!r}")


def _compare_and_set(gateway: Gateway, key: str, expected: Any, new: Any, limit_s: float) -> bool:
    """Replace a value in one transaction. A string also matches the same text without quotes."""
    put = {"requestPut": {"key": key, "value": encode_base64(json.dumps(new))}}

    def put_if_stored(text: str) -> dict[str, Any]:
        condition = {"key": key, "target": "VALUE", "value": encode_base64(text)}
        return {"compare": [condition], "success": [put]}

    body = put_if_stored(json.dumps(expected))
    if expected is None:
        body["compare"] = [{"key": key, "target": "CREATE", "create_revision": "0"}]
    elif isinstance(expected, str) and decode_value(expected) == expected:
        body["failure"] = [{"requestTxn": put_if_stored(expected)}]
    answer = gateway.ask("/kv/txn", body, limit_s)
    nested = (response.get("response_txn", {}) for response in answer.get("responses", ()))
    return any(result.get("succeeded") for result in (answer, *nested))


def make_certificate(openssl: Path, folder: Path) -> None:
    """Write the files `key` and `cert` to a directory.

    Both ends of a connection use this pair and trust no other certificate. To etcd, it
    identifies the user `root`.

    Raises:
        EngineUnavailable: If openssl fails. The exception contains openssl's output.
    """
    command: list[str | Path] = [openssl, "req", "-x509", "-nodes", "-days", "3650"]
    command += ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"]
    command += [
        "-pkeyopt",
        "ec_param_enc:named_curve",
    ]  # Go needs it, and LibreSSL's default differs
    command += ["-subj", "/CN=root", "-addext", f"subjectAltName=IP:{HOST}"]
    command += ["-keyout", folder / "key", "-out", folder / "cert"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode:
        raise EngineUnavailable(
            f"{openssl} could not create a certificate: {result.stderr.strip()}"
        )


class EtcdCluster(ServerCluster):
    """An etcd cluster. It also takes the arguments of `ServerCluster`.

    Args:
        size: The number of members, which are named n1, n2, ...
        options: Extra command-line arguments for etcd, such as `--election-timeout=500`.
        beside: Additional members that don't run etcd. A subclass must start them.
    """

    system: ClassVar[str] = "etcd"
    client_class: ClassVar[type[Caller]] = EtcdClient
    scheme: ClassVar[str] = "http"

    def __init__(
        self,
        size: int = 3,
        *,
        options: tuple[str, ...] = (),
        beside: tuple[NodeId, ...] = (),
        **common: Any,
    ) -> None:
        self.stores = tuple(f"{'e' if beside else 'n'}{i}" for i in range(1, size + 1))
        self._options = options
        self._port = {name: free_port() for name in self.stores}
        self._peer_port = {name: free_port() for name in self.stores}
        self._tls_port: dict[NodeId, int] = {}
        """The ports at which a client logs in with the certificate instead of the password."""
        self._peer_proxy: dict[NodeId, int] = {}
        self._ids: dict[NodeId, str] = {}
        self._token: dict[str, str] = {}
        """The authorization header, which is set once authentication is enabled."""
        super().__init__((*beside, *self.stores), **common)

    def _check_installed(self) -> None:
        self._program = program("etcd", self.programs)

    def _start_all(self) -> None:
        self._make_keys()
        for name, port in self._peer_port.items():
            self._peer_proxy[name] = self.proxies.open(name, port)
        self._engine.admin_connections |= {
            name: AdminConnection(self._gateway(p)) for name, p in self._port.items()
        }
        self._launch(self.stores)
        self._wait_for(partial(EtcdCluster.is_ready, self))
        self._enable_auth()

    def _make_keys(self) -> None:
        """Let `etcdctl` use an isolated member, where logging in with a password would time out."""
        with suppress(EngineUnavailable):  # without openssl, there is only the password
            make_certificate(program("openssl"), self.members.root)
            self._tls_port = {name: free_port() for name in self.stores}

    def _gateway(self, port: int) -> Gateway:
        return Gateway(port, self._token)

    def _enable_auth(self) -> None:
        """Enable authentication, so that every client needs the password."""
        credentials = {"name": "root", "password": self.password}
        for path, body in (
            ("user/add", credentials),
            ("role/add", {"name": "root"}),
            ("user/grant", {"user": "root", "role": "root"}),
            ("enable", {}),
        ):
            self._wait_for(partial(self._is_done, f"/auth/{path}", body))
        self._wait_for(lambda: self._authenticate(credentials))

    def _is_done(self, path: str, body: Mapping[str, Any]) -> bool:
        try:
            self.ask(self.stores[0], path, body)
        except RuntimeError as error:  # a retry may find that the first attempt succeeded
            return "already" in str(error)
        return True

    def _authenticate(self, credentials: Mapping[str, str]) -> bool:
        """Get a signed token, which even a partitioned or new member will accept."""
        self._token["Authorization"] = self.ask(self.stores[0], "/auth/authenticate", credentials)[
            "token"
        ]
        return True

    def _start(self, name: NodeId, state: str = "new") -> None:
        def url(port: int) -> str:
            return f"{self.scheme}://{HOST}:{port}"

        (self.members.folder[name] / "key").write_text(self.password)
        together = ",".join(f"{m}={url(self._peer_proxy[m])}" for m in self.stores)
        arguments = {
            "name": name,
            "data-dir": "data",
            "listen-peer-urls": url(self._peer_port[name]),
            "initial-advertise-peer-urls": url(self._peer_proxy[name]),
            "listen-client-urls": url(self._port[name]),
            "advertise-client-urls": url(self._port[name]),
            "initial-cluster": together,
            "initial-cluster-state": state,
            "initial-cluster-token": "clusterlab",
            # Allow replacing a member immediately, without waiting for 5 s of healthy operation.
            "strict-reconfig-check": "false",
            "auth-token": "jwt,sign-method=HS256,priv-key=key,ttl=10000h",
        }
        if self._tls_port and self.scheme == "http":
            tls_url = f"https://{HOST}:{self._tls_port[name]}"
            arguments["listen-client-urls"] += f",{tls_url}"
            # `etcdctl --cluster` takes its certificate to the URLs that the members advertise.
            arguments["advertise-client-urls"] = tls_url
        command: list[str | Path] = [
            self._program,
            *((*TLS_OPTIONS, "--client-cert-auth") if self._tls_port else ()),
            *(f"--{key}={value}" for key, value in arguments.items()),
        ]
        # Without this variable, version 3.4 refuses to start on most CPU architectures.
        machine = platform.machine()
        allowed = {"ETCD_UNSUPPORTED_ARCH": GO_ARCHITECTURES.get(machine, machine)}
        self.members.start(name, [*command, *self._options], allowed)

    def _rejoin(self, name: NodeId) -> None:
        """Rejoin as a new member, because a member that has lost its log can't safely vote."""
        if name not in self.stores:  # only etcd members need special handling
            self._start(name)
            return
        # It needs a new address, because etcd panics on a late heartbeat for the old member.
        port = free_port()
        proxy = self.proxies.open(name, port)
        peer = f"{self.scheme}://{HOST}:{proxy}"
        self.run_until(lambda: self._etcd_leader() is not None, 10_000, "an etcd leader")
        leader = self._etcd_leader() or self.stores[0]
        try:
            self.ask(leader, "/cluster/member/remove", {"ID": self._ids[name]})
            added = self.ask(leader, "/cluster/member/add", {"peerURLs": [peer]})["member"]["ID"]
        except Exception as error:
            raise ScenarioError(
                f"{name} has lost its log, so it must join as a new member, but the cluster "
                f"didn't accept it ({error}). Make sure that a majority of the members are up, "
                "and try again."
            ) from error
        self._ids[name], self._peer_port[name], self._peer_proxy[name] = added, port, proxy
        # The new member exits if the first peer that it asks hasn't applied the change yet.
        with suppress(LimitReached):  # a partitioned member never applies it
            self.run_until(lambda: self._all_list_member(added, name), 5_000, "the new membership")
        self._start(name, state="existing")

    def _all_list_member(self, member_id: str, joining: NodeId) -> bool:
        up = [name for name in self.stores if name != joining and self.health(name) == "up"]
        try:
            lists = [self.ask(name, "/cluster/member/list", {}, 1)["members"] for name in up]
        except (Refused, RuntimeError, *NO_ANSWER):
            return False
        return all(member_id in {member["ID"] for member in members} for members in lists)

    def _etcd_leader(self) -> NodeId | None:
        up = [name for name in self.stores if self.health(name) == "up"]
        return next((name for name in up if self.status(name).get("leads")), None)

    def ask(
        self, name: NodeId, path: str, body: Mapping[str, Any], limit_s: float = 10
    ) -> Response:
        """Send any gateway request to one member, bypassing network faults.

        For example, `ask("n1", "/lease/grant", {"TTL": 2})` grants a lease. Encode keys and values
        with `encode_base64`.

        Raises:
            RuntimeError: If etcd returns an error. The exception contains etcd's message.
        """
        answer: Response = self._engine.admin_connections[name].ask(path, body, limit_s)
        return answer

    def _access_to(self, name: NodeId | None) -> Access:
        if name is not None:
            check_name(name, self.stores)

        def urls(scheme: str, ports: Mapping[NodeId, int]) -> str:
            return ",".join(f"{scheme}://{HOST}:{ports[n]}" for n in ([name] if name else ports))

        address, root = urls(self.scheme, self._port), self.members.root
        options = [f"--endpoints={address}", f"--user=root:{self.password}"]
        if self._tls_port:
            options = [f"--endpoints={urls('https', self._tls_port)}", f"--cacert={root}/cert"]
            options += [f"--cert={root}/cert", f"--key={root}/key"]
        return Access(address, [client_program("etcdctl", self._program), *options])

    def _status(self, name: NodeId) -> dict[str, Any]:
        status = self.ask(name, "/maintenance/status", {}, 0.5)
        member_id, leader = status["header"]["member_id"], status.get("leader", "0")
        self._ids[name] = member_id
        return {
            "role": "leader"
            if leader == member_id
            else "follower"
            if leader != "0"
            else "no leader",
            "epoch": int(status.get("raftTerm", 0)),
            "label": f"term {status.get('raftTerm', 0)}",
            "leads": leader == member_id,
            "revision": int(status["header"].get("revision", 0)),
            "applied": int(status.get("raftAppliedIndex", 0)),
            "version": status.get("version"),
        }

    def is_ready(self) -> bool:
        """Return whether there is one leader and every other member is following it.

        :meta private:
        """
        roles = sorted(EtcdCluster._status(self, name)["role"] for name in self.stores)
        return roles == ["follower"] * (len(roles) - 1) + ["leader"]

    def _session(self, client: Caller) -> EtcdSession:
        at = [client.at] if client.at else list(self.servers)
        proxy_ports = [self.proxies.open(name, self._port[name], client.id) for name in at]
        serializable = getattr(client, "serializable", False)
        # If the client may choose any member, use /health to find a member that can reach a
        # majority.
        probe_request = "/version" if client.at or serializable else "/health"
        return EtcdSession(
            [Gateway(port, self._token, probe_request) for port in proxy_ports], serializable
        )

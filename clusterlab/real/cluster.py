"""A cluster of real servers: startup, shutdown, status polling, clients and fault injection.

The cluster runs in real time. Each member's status (role, epoch and label) comes from polling its
server over an admin connection that network faults don't affect.

| fault | implementation |
|---|---|
| kill | All of the member's processes receive SIGKILL. Its directory is kept. |
| restart | The server starts again with its old directory or an empty one. |
| pause, resume | The processes receive SIGSTOP or SIGCONT. |
| partition, isolate, link, heal | TCP proxies block, delay or release the traffic. |
"""

import secrets
import shlex
import threading
import time
import weakref
from abc import abstractmethod
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, ClassVar, NamedTuple, Self

from clusterlab._runtime import windows
from clusterlab._runtime.locks import RLock
from clusterlab._runtime.process_details import describe_process
from clusterlab._runtime.waiting import Wait, poll_until
from clusterlab.core.cluster import BaseCluster, Condition, Health
from clusterlab.core.errors import BadFault, EngineUnavailable, ScenarioError
from clusterlab.core.faults import (
    Fault,
    Heal,
    Kill,
    Link,
    LinkFault,
    Pause,
    ProcessFault,
    Restart,
    Resume,
    has_effect,
)
from clusterlab.core.history import Returned
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.network import Network, Switch
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.trace_events import EventData, EventKind, StateData
from clusterlab.real.clients import AdminConnection, Caller, ClientRunner, Session
from clusterlab.real.members import Members
from clusterlab.real.tcp_proxies import TcpProxies

POLL_INTERVAL_S = 0.1
"""The interval at which each server's status is polled."""


class Member(Node):
    """A placeholder node that represents an external server in a cluster."""


class Access(NamedTuple):
    """How to reach a server with the user's own client."""

    address: str
    command: list[str]


class ServerCluster(BaseCluster):
    """The base class for all real systems. Each subclass knows how to run one system.

    Args:
        members: The names of the servers.
        programs: A directory of executables to use instead of the installed executables. For
            PostgreSQL and Kubernetes, it also needs `etcd`. Cassandra and Slurm don't take it.
        progress: Called with a short message at each stage of startup.
        network: The network between the servers. By default, it adds no delay.
    """

    network_faults_error: ClassVar[str] = ""
    """The error message to show if the system doesn't support network faults.

    This is empty for systems that support them.
    """
    engine: ClassVar[str] = "real"
    system: ClassVar[str]
    client_class: ClassVar[type[Caller]] = Caller
    start_limit_s: ClassVar[float] = 60.0

    def __new__(cls, *_: Any, **__: Any) -> Self:
        """Refuse on Windows, before a subclass looks for its programs."""
        windows.require_unix("real servers")
        return super().__new__(cls)

    def __init__(
        self,
        members: Iterable[NodeId],
        *,
        programs: str | Path | None = None,
        progress: Callable[[str], None] = lambda _: None,
        network: Network | None = None,
    ) -> None:
        network = network or Network(delay_ms=(0, 0))
        super().__init__(
            [Member(name) for name in members], network=network, client=self._make_client
        )
        self.trace.meta["classes"] = dict.fromkeys(self.servers, self.system)
        self.trace.nodes = ()  # real servers have no fields to show
        if tiers := self._tiers():
            self.trace.meta["tiers"] = tiers
        self.stopped = False
        self.programs = programs
        self._check_installed()
        self._start_s = time.monotonic()
        self._lock = RLock()  # guards the trace and the members' statuses
        self._control_lock = RLock()
        self._health: dict[NodeId, Health] = dict.fromkeys(self.servers, "up")
        self._runners: dict[NodeId, ClientRunner] = {}
        self._admin_connections: dict[NodeId, AdminConnection] = {}
        self.password = secrets.token_hex(16)
        """The servers' password.

        It is needed because any local user can connect to a loopback port.
        """
        self.members = Members(self.servers)
        self.proxies = TcpProxies(Switch(network), self.members.connection_owner)
        # Also stop the servers on garbage collection, such as when a notebook cell is rerun.
        self._end = weakref.finalize(
            self, _end, self.members, self.proxies, self._runners, self._admin_connections
        )
        try:
            progress(f"starting {self.system}: {', '.join(self.servers)} ...")
            self._start_all()
            for name in self.servers:
                threading.Thread(
                    target=_poll, args=(weakref.ref(self), name), name=f"poll {name}",
                    daemon=True,
                ).start()  # fmt: skip
            self._wait_for(self.is_ready)
        except BaseException:
            self.stop()
            raise

    # --- hooks that each system implements ---

    @abstractmethod
    def _check_installed(self) -> None:
        """Raise EngineUnavailable, with installation instructions, if a program is missing."""

    @abstractmethod
    def _start(self, name: NodeId) -> None:
        """Start a member's server using the data in its directory."""

    @abstractmethod
    def _status(self, name: NodeId) -> dict[str, Any]:
        """Query a server for its `role`, `epoch`, `label` and other status.

        May raise an exception.
        """

    @abstractmethod
    def is_ready(self) -> bool:
        """Return whether the cluster is ready to serve requests. May raise an exception.

        :meta private:
        """

    @abstractmethod
    def _session(self, client: Caller) -> Session:
        """Create a client's connections, each through its own proxy."""

    def _access_to(self, name: NodeId | None) -> Access:
        """Say how the system's usual client reaches one server, or with None, the whole cluster."""
        raise ScenarioError(f"{type(self).__name__} doesn't say how to reach {name or 'it'}.")

    def _first_up(self) -> NodeId:
        return min(self.servers, key=lambda name: self._health[name] != "up")

    def _tiers(self) -> list[list[NodeId]]:
        """Return the servers' layout tiers from left to right, or [] if all servers are peers."""
        return []

    def _make_client(self, name: NodeId, _: tuple[NodeId, ...]) -> Caller:
        return self.client_class(name)

    def _start_all(self) -> None:
        self._launch(self.servers)

    def _launch(self, names: Iterable[NodeId]) -> None:
        for name in names:
            self._record(name, "start", {})
            self._start(name)

    def _rejoin(self, name: NodeId) -> None:
        """Start a member that has lost its disk. Some systems need extra steps for this."""
        self._start(name)

    # --- start and stop ---

    def _wait_for(self, condition: Callable[[], Any]) -> None:
        """Wait for a startup step to finish. An exception from `condition` means "not yet"."""
        end = time.monotonic() + self.start_limit_s
        while not is_true(condition):
            for name in self.servers:
                if self._health[name] == "up" and self.members.has_exited(name):
                    raise EngineUnavailable(
                        f"{self.system} exited while starting {name}. Its last log line was "
                        f"{self.members.last_log_line(name)!r}. Check that {self.system} runs on "
                        "this machine."
                    )
            if time.monotonic() > end:
                raise EngineUnavailable(
                    f"{self.system} was not ready after {self.start_limit_s:.0f} s. The last log "
                    f"line from {self.servers[0]} was "
                    f"{self.members.last_log_line(self.servers[0])!r}. Fix any problem that it "
                    "reports, or close other programs if this machine is busy."
                )
            time.sleep(0.02)

    def stop(self) -> None:
        """Stop everything that this cluster started. It's safe to call this more than once."""
        if not self.stopped:
            self.stopped = True
            self._end()
            self._run_stop_callbacks()

    # --- time ---

    @property
    def now_ms(self) -> float:
        """The real time since startup, in ms."""
        return (time.monotonic() - self._start_s) * 1000

    def _run_to(self, until_ms: float) -> None:
        with Wait(self, f"{until_ms - self.now_ms:,.0f} ms of cluster time") as wait:
            while (left_ms := until_ms - self.now_ms) > 0:
                self.check_running()
                time.sleep(min(left_ms / 1000, 0.2))
                wait.poll()

    def run_until(
        self,
        condition: Condition,
        limit_ms: float = 60_000,
        what: str = "the condition",
        *,
        fail_fast: bool = False,
    ) -> None:
        """Wait until a condition is true; see `BaseCluster.run_until`."""
        poll_until(self, condition, limit_ms, what, fail_fast=fail_fast)

    # --- inspection ---

    def state(self, node: NodeId) -> dict[str, Any]:
        """Return the server's current status.

        If the server doesn't respond, return its last known status.
        """
        check_name(node, self.servers + self.clients)
        if node in self.servers and self._health[node] == "up" and not self.stopped:
            try:
                return self._status(node)
            except Exception:  # noqa: BLE001 - use the last known state
                pass
        return dict(self.last_statuses.get(node, {}))

    def health(self, node: NodeId) -> Health:
        """Return the node's health: `up`, `paused` or `dead`."""
        check_name(node, self.servers + self.clients)
        return self._runners[node].health if node in self._runners else self._health[node]

    def server_pids(self) -> dict[NodeId, int]:
        """Return the process ID of each running server.

        :meta private:
        """
        return {node: pid for node in self.servers if (pid := self.members.pid(node))}

    def process_details(self) -> dict[NodeId, dict[str, str]]:
        """Return facts about each server's process and files.

        :meta private:
        """
        return {
            node: describe_process(self.members.pid(node), folder, folder.glob("*"))
            for node, folder in self.members.folder.items()
            if node in self.servers
        }

    def _record(self, node: NodeId | None, kind: EventKind, data: EventData) -> None:
        with self._lock:
            self.trace.append(self.now_ms, node, kind, data)

    def _record_status(self, name: NodeId, seen: dict[str, Any]) -> None:
        """Store a server's status. If the status has changed, also record it in the trace."""
        with self._lock:
            before = self.last_statuses.get(name, {})
            self.last_statuses[name] = seen
            shown: StateData = {
                "role": seen.get("role"),
                "epoch": seen.get("epoch"),
                "label": seen.get("label"),
            }
            if "items" in seen:
                shown["items"] = seen["items"]
            if any(before.get(key) != value for key, value in shown.items()):
                self._record(name, "state", shown)

    def _record_exit(self, name: NodeId) -> None:
        """Record that a server exited unexpectedly."""
        with self._control_lock:
            if self._health[name] == "up" and self.members.has_exited(name):
                self._health[name] = "dead"
                self.last_statuses.pop(name, None)
                last_line = self.members.last_log_line(name)
                self._record(
                    name, "error", {"error": f"The server exited unexpectedly: {last_line}"}
                )

    # --- clients ---

    def address(self, node: NodeId | None = None) -> str:
        """Return the address of the cluster, or of one server, for a client library of your own.

        For PostgreSQL, MongoDB and Valkey, it is a URL that includes the password. Valkey runs as a
        Redis Cluster, so it needs a client that follows redirects, such as redis-py's
        `RedisCluster.from_url`.
        """
        self.check_running()
        return self._access_to(node).address

    def client_command(self, node: NodeId | None = None) -> str:
        """Return a shell command that connects the system's usual client, such as `psql`.

        It connects to the cluster, or to one server, which it reaches even during a partition. Its
        operations aren't recorded in the history.
        """
        self.check_running()
        return shlex.join(self._access_to(node).command)

    def start_client(self, name: NodeId, **settings: Any) -> None:
        """Start a client for this system, as in `start_client("c1", at="n1", workload=...)`.

        The settings are passed to the system's client class, such as `EtcdClient` or
        `ValkeyClient`.
        """
        self.add_client(self.client_class(name, **settings))

    def _add_client(self, node: Node) -> None:
        self.check_running()
        self.trace.nodes = ()
        node = self._as_real_client(node)
        if node.at is not None:
            check_name(node.at, self.servers)
        self._record(node.id, "start", {})
        self._runners[node.id] = ClientRunner(node, *_weak_callbacks(self, node))

    def _as_real_client(self, node: Node) -> Caller:
        """Convert a protocol client to a real client with the same workload and timing."""
        if isinstance(node, Caller):
            return node
        settings = node.configuration()
        if "workload" not in settings:
            raise ScenarioError(
                f"{node!r} is a client for clusterlab nodes, not for {self.system}. Use "
                "start_client('c1', workload=...) instead."
            )
        near = settings.get("servers", ())
        pace = {name: settings[name] for name in ("every_ms", "operations", "give_up_ms")}
        at = near[0] if len(near) == 1 else None
        return self.client_class(node.id, at=at, workload=settings["workload"], **pace)

    def _invoke(self, node: NodeId, operation: Message, limit_ms: float) -> Returned | None:
        self.check_running()
        check_name(node, self.clients, "client")
        return self._runners[node].run_operation(operation, limit_ms / 1000)

    # --- faults ---

    def apply_validated(self, fault: Fault) -> bool:
        """Inject a valid fault, and return whether it took effect.

        :meta private:
        """
        self.check_running()
        self._check_possible(fault)
        with self._control_lock:
            if isinstance(fault, LinkFault | Heal):
                self._record(fault.affected_node, fault.kind, fault.data())
                self.proxies.apply(fault)
                return True
            node = fault.affected_node or ""
            if not has_effect(fault, self.health(node)):
                return False
            if node in self._runners:
                self._apply_client_fault(self._runners[node], fault)
            else:
                self._apply_server_fault(node, fault)
            return True

    def _check_possible(self, fault: Fault) -> None:
        if self.network_faults_error and isinstance(fault, LinkFault):
            raise BadFault(self.network_faults_error)
        if isinstance(fault, Link) and (fault.loss or fault.duplicate or fault.reorder):
            raise BadFault(
                "Real servers use TCP, which never exposes lost, duplicated or reordered data to "
                "them. Use block or delay_ms instead."
            )
        known = (LinkFault, Heal, ProcessFault)
        if not isinstance(fault, known) or (isinstance(fault, Kill) and fault.effects is not None):
            raise BadFault(
                f"The fault {fault.kind} with {fault.data()} can't be injected into a real "
                "server. Use kill, pause, partition, isolate or link."
            )

    def _apply_client_fault(self, runner: ClientRunner, fault: Fault) -> None:
        self._record(fault.affected_node, fault.kind, fault.data())
        if isinstance(fault, Kill):
            runner.kill()
        elif isinstance(fault, Pause):
            runner.pause()
        else:
            runner.resume()

    def _apply_server_fault(self, name: NodeId, fault: Fault) -> None:
        match fault:
            case Kill():
                self._health[name] = "dead"
                self.members.kill(name)
                with self._lock:
                    self.last_statuses.pop(name, None)
                    self._record(name, fault.kind, fault.data())
            case Pause():
                self._health[name] = "paused"
                self.members.pause(name)
                self._record(name, fault.kind, fault.data())
            case Resume():
                self._record(name, fault.kind, fault.data())
                self.members.resume(name)
                self._health[name] = "up"
            case Restart(disk=disk):
                if disk == "lose":
                    self.members.lose_disk(name)
                self._record(name, fault.kind, fault.data())
                try:
                    (self._rejoin if disk == "lose" else self._start)(name)
                except BaseException:
                    # The member still counts as dead, so kill any processes that started.
                    self.members.kill(name)
                    raise
                self._health[name] = "up"


def _weak_callbacks(
    cluster: ServerCluster, node: Caller
) -> tuple[Callable[[], Session], Callable[[NodeId, EventKind, EventData], None]]:
    """Return the callbacks for a client's thread. They hold only a weak reference to `cluster`."""
    reference = weakref.ref(cluster)

    def connect() -> Session:
        owner = reference()
        assert owner is not None
        return owner._session(node)

    def record(name: NodeId, kind: EventKind, data: EventData) -> None:
        owner = reference()
        if owner is not None and not owner.stopped:
            owner._record(name, kind, data)

    return connect, record


def is_true(condition: Callable[[], Any]) -> bool:
    """Return whether the condition is true. An exception counts as false."""
    try:
        return bool(condition())
    except Exception:  # noqa: BLE001 - any connection or parsing error means "not yet"
        return False


def _poll(reference: weakref.ref[ServerCluster], name: NodeId) -> None:
    """Poll one server's status until the cluster is stopped or garbage-collected."""
    while (cluster := reference()) is not None and not cluster.stopped:
        if cluster._health[name] == "up":
            if cluster.members.has_exited(name):
                cluster._record_exit(name)
            else:
                _poll_once(cluster, name)
        del cluster
        time.sleep(POLL_INTERVAL_S)


def _poll_once(cluster: ServerCluster, name: NodeId) -> None:
    try:
        seen = cluster._status(name)
    except Exception:  # noqa: BLE001 - keep the last known status
        return
    with cluster._lock:
        if cluster._health[name] == "up" and not cluster.stopped:
            cluster._record_status(name, seen)


def _end(
    members: Members,
    proxies: TcpProxies,
    runners: dict[NodeId, ClientRunner],
    admin_connections: dict[NodeId, AdminConnection],
) -> None:
    for runner in runners.values():
        runner.kill()
    members.stop()
    proxies.close()
    for admin_connection in admin_connections.values():
        admin_connection.close()

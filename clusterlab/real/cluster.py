"""`ServerCluster`, the base class of the real systems. `engine.py` runs their processes."""

import secrets
import shlex
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, ClassVar, NamedTuple, Self

from clusterlab._runtime import windows
from clusterlab._runtime.real_time import RealTimeControl
from clusterlab.core.cluster import BaseCluster, check_settings
from clusterlab.core.errors import EngineUnavailable, ScenarioError
from clusterlab.core.faults import Skew
from clusterlab.core.network import Network
from clusterlab.core.node import NodeId
from clusterlab.real.clients import Caller, Session
from clusterlab.real.engine import ServerEngine, System, unsupported, weakly


class Access(NamedTuple):
    """How to reach a server with the user's own client."""

    address: str
    command: list[str]


class ServerCluster(BaseCluster, ABC):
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
        check_settings(network)
        self.programs = programs
        self._check_installed()
        self.password = secrets.token_hex(16)
        """The servers' password.

        It is needed because any local user can connect to a loopback port.
        """
        network = network or Network(delay_ms=(0, 0))
        self._engine = engine = ServerEngine(self._describe_system(), members, network, owner=self)
        client_class = self.client_class
        super().__init__(RealTimeControl(engine), client=lambda name, _: client_class(name))
        self.members, self.proxies = engine.members, engine.proxies
        try:
            if tiers := self._tiers():
                self.trace.meta["tiers"] = tiers
            progress(f"starting {self.system}: {', '.join(self.servers)} ...")
            self._start_all()
            engine.start_polling()
            self._wait_for(self.is_ready)
        except BaseException:
            self.stop()
            raise

    def _describe_system(self) -> System:
        return System(
            name=self.system,
            client_class=self.client_class,
            network_faults_error=self.network_faults_error,
            start=weakly(self._start),
            rejoin=weakly(self._rejoin),
            status=weakly(self._status),
            session=weakly(self._session),
            skew=weakly(self._skew),
        )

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
        return min(self.servers, key=lambda name: self.health(name) != "up")

    def _tiers(self) -> list[list[NodeId]]:
        """Return the servers' layout tiers from left to right, or [] if all servers are peers."""
        return []

    def _start_all(self) -> None:
        self._launch(self.servers)

    def _launch(self, names: Iterable[NodeId]) -> None:
        for name in names:
            self._engine.record(name, "start", {})
            self._start(name)

    def _rejoin(self, name: NodeId) -> None:
        """Start a member that has lost its disk. Some systems need extra steps for this."""
        self._start(name)

    def _skew(self, fault: Skew) -> None:
        """Change a server's clock, or raise BadFault."""
        raise unsupported(fault)

    def _wait_for(self, condition: Callable[[], Any]) -> None:
        """Wait for a startup step to finish. An exception from `condition` means "not yet"."""
        end = time.monotonic() + self.start_limit_s
        while not is_true(condition):
            for name in self.servers:
                if self.health(name) == "up" and self.members.has_exited(name):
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

    # --- clients ---

    def address(self, node: NodeId | None = None) -> str:
        """Return the address of the cluster, or of one server, for a client library of your own.

        For PostgreSQL, MongoDB and Valkey, it is a URL that includes the password. Valkey runs as a
        Redis Cluster, so it needs a client that follows redirects, such as redis-py's
        `RedisCluster.from_url`.
        """
        self._control.check_running()
        return self._access_to(node).address

    def client_command(self, node: NodeId | None = None) -> str:
        """Return a shell command that connects the system's usual client, such as `psql`.

        It connects to the cluster, or to one server, which it reaches even during a partition. Its
        operations aren't recorded in the history.
        """
        self._control.check_running()
        return shlex.join(self._access_to(node).command)

    def start_client(self, name: NodeId, **settings: Any) -> None:
        """Start a client for this system, as in `start_client("c1", at="n1", workload=...)`.

        The settings are passed to the system's client class, such as `EtcdClient` or
        `ValkeyClient`.
        """
        self.add_client(self.client_class(name, **settings))


def is_true(condition: Callable[[], Any]) -> bool:
    """Return whether the condition is true. An exception counts as false."""
    try:
        return bool(condition())
    except Exception:  # noqa: BLE001 - any connection or parsing error means "not yet"
        return False

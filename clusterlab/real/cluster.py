"""Clients and fault injection for a cluster of real servers.

| fault | implementation |
|---|---|
| kill | All of the member's processes receive SIGKILL. Its directory is kept. |
| restart | The server starts again with its old directory or an empty one. |
| pause, resume | The processes receive SIGSTOP or SIGCONT. |
| partition, isolate, link, heal | TCP proxies block, delay or release the traffic. |
"""

import weakref
from collections.abc import Callable
from typing import Any, ClassVar

from clusterlab.core.errors import BadFault, ScenarioError
from clusterlab.core.faults import (
    Fault,
    Heal,
    Kill,
    Link,
    LinkFault,
    Pause,
    Restart,
    Resume,
    has_effect,
)
from clusterlab.core.history import Returned
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.real.callers import Caller, Runner, Session
from clusterlab.real.engine import ServerEngine


class ServerCluster(ServerEngine):
    """The base class for all real systems. Each subclass knows how to run one system.

    Args:
        members: The names of the servers.
        programs: A directory of executables to use instead of the installed executables.
        progress: Called with a short message at each stage of startup.
        network: The network between the servers. By default, it adds no delay.
    """

    uncut: ClassVar[str] = ""
    """The error message to show if the system doesn't support network faults.

    This is empty for systems that support them.
    """

    # --- clients ---

    def start_client(self, name: NodeId, **settings: Any) -> None:
        """Start a client for this system, as in `start_client("c1", at="n1", workload=...)`.

        The settings are passed to the system's client class, such as `EtcdClient` or
        `ValkeyClient`.
        """
        self.add_client(self.client_class(name, **settings))

    def _add_client(self, node: Node) -> None:
        self._check_running()
        self.trace.nodes = ()
        node = self._as_caller(node)
        if node.at is not None:
            check_name(node.at, self.servers)
        self._record(node.id, "start", {})
        self._runners[node.id] = Runner(node, *_weak_callbacks(self, node))

    def _as_caller(self, node: Node) -> Caller:
        """Convert a protocol client to a real client with the same workload and timing."""
        if isinstance(node, Caller):
            return node
        asked = node.configuration()
        if "workload" not in asked:
            raise ScenarioError(
                f"{node!r} is a client for clusterlab nodes, not for {self.system}. Use "
                "start_client('c1', workload=...) instead."
            )
        near = asked.get("servers", ())
        pace = {name: asked[name] for name in ("every_ms", "operations", "give_up_ms")}
        at = near[0] if len(near) == 1 else None
        return self.client_class(node.id, at=at, workload=asked["workload"], **pace)

    def _invoke(self, node: NodeId, operation: Message, limit_ms: float) -> Returned | None:
        self._check_running()
        check_name(node, self.clients, "client")
        return self._runners[node].do(operation, limit_ms / 1000)

    # --- faults ---

    def _apply(self, fault: Fault) -> bool:
        self._check_running()
        self._check_possible(fault)
        with self._control_lock:
            if isinstance(fault, LinkFault | Heal):
                self._record(fault.affected_node, fault.kind, fault.data())
                self.doors.apply(fault)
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
        if self.uncut and isinstance(fault, LinkFault):
            raise BadFault(self.uncut)
        if isinstance(fault, Link) and (fault.loss or fault.duplicate or fault.reorder):
            raise BadFault(
                "Real servers use TCP, which never exposes lost, duplicated or reordered data to "
                "them. Use block or delay_ms instead."
            )
        known = (LinkFault, Heal, Kill, Restart, Pause, Resume)
        if not isinstance(fault, known) or (isinstance(fault, Kill) and fault.effects is not None):
            raise BadFault(
                f"The fault {fault.kind} with {fault.data()} can't be injected into a real "
                "server. Use kill, pause, partition, isolate or link."
            )

    def _apply_client_fault(self, runner: Runner, fault: Fault) -> None:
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
                    self._statuses.pop(name, None)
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
) -> tuple[Callable[[], Session], Callable[[NodeId, str, dict[str, Any]], None]]:
    """Return the callbacks for a client's thread. They hold only a weak reference to `cluster`."""
    reference = weakref.ref(cluster)

    def connect() -> Session:
        owner = reference()
        assert owner is not None
        return owner._session(node)

    def record(name: NodeId, kind: str, data: dict[str, Any]) -> None:
        owner = reference()
        if owner is not None and not owner.stopped:
            owner._record(name, kind, data)

    return connect, record

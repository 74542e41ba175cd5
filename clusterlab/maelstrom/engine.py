"""The engine of a `ProgramCluster`: the programs' processes, on an event loop in its own thread."""

import asyncio
import json
import threading
import weakref
from collections.abc import Callable, Coroutine, Sequence
from concurrent.futures import Future, wait
from pathlib import Path
from random import Random
from typing import Any, ClassVar, override

from clusterlab._runtime.real_time import Poll, RealTimeEngine
from clusterlab._runtime.temporary import TemporaryFolder
from clusterlab.core import faults
from clusterlab.core.errors import BadFault, ClusterStopped, ScenarioError
from clusterlab.core.history import Returned
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.network import Network
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.spec import CompareAndSet, Get, Put
from clusterlab.maelstrom.nodes import Nodes, NodeSetup
from clusterlab.maelstrom.wire import DEFINITE, MISMATCH, NO_SUCH_KEY, Body, is_integer

STOP_CHECK_S = 0.2
"""How often a thread that waits for the event loop checks whether the cluster has stopped."""


class Program(Node):
    """A placeholder node that represents an external program in a cluster."""


class _Loop:
    """The event loop, its thread and the nodes. It has no reference to the cluster."""

    def __init__(self) -> None:
        self.folder = TemporaryFolder("clusterlab-nodes-")
        self.nodes: Nodes | None = None
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._serve, name="maelstrom", daemon=True)
        self._thread.start()

    def _serve(self) -> None:
        try:
            self._loop.run_forever()
            while tasks := asyncio.all_tasks(self._loop):
                for task in tasks:
                    task.cancel()
                self._loop.run_until_complete(asyncio.wait(tasks))
            if self.nodes is not None:
                self.nodes.stop()
        finally:
            self._loop.close()
            self.folder.remove()

    def submit[T](self, work: Coroutine[Any, Any, T]) -> Future[T]:
        """Start a coroutine on the event loop."""
        return asyncio.run_coroutine_threadsafe(work, self._loop)

    def stop(self) -> None:
        """Kill the nodes and remove their directories."""
        self._loop.call_soon_threadsafe(self._loop.stop)
        if threading.current_thread() is not self._thread:
            self._thread.join()


class ProgramEngine(RealTimeEngine):
    """Runs programs that speak Maelstrom's protocol, for as long as `owner` exists."""

    name: ClassVar[str] = "program"

    def __init__(self, names: Sequence[str], *, seed: int, network: Network, owner: object) -> None:
        super().__init__([Program(name) for name in names], seed=seed, network=network)
        self.trace.nodes = ()  # programs have no fields to show
        self.requests: list[Body] = []
        """The user's own requests, whose effects a workload can't account for."""
        self.nodes: Nodes
        """Set by `start`."""
        self.loop = _Loop()
        # Also stop the nodes on garbage collection, such as when a notebook cell is rerun.
        self._finalizer = weakref.finalize(owner, self.loop.stop)

    @property
    def folder(self) -> Path:
        """A temporary folder, which `stop` removes."""
        return self.loop.folder.path

    def start(self, setup: NodeSetup) -> None:
        """Start the programs, and wait until they have replied to `init`."""
        self.nodes = self.call_on_loop(Nodes, self.trace, self.network, Random(self.seed), setup)
        self.loop.nodes = self.nodes
        self.run_on_loop(self.nodes.start())

    @override
    def stop(self) -> None:
        if not self.is_stopped:
            if self.loop.nodes is not None:  # the start may have failed
                self.stopped_at_ms = self.now_ms
            self.is_stopped = True
            self._finalizer()
            self.on_stop()

    # --- the event loop ---

    def run_on_loop[T](self, work: Coroutine[Any, Any, T], poll: Poll = lambda: None) -> T:
        """Run a coroutine, and wait for its result."""
        if self.is_stopped:
            work.close()
            raise ClusterStopped
        return self.wait_for_result(self.loop.submit(work), poll)

    def call_on_loop[T](self, function: Callable[..., T], *arguments: Any) -> T:
        """Call a function in the event loop's thread, and wait for its result."""

        async def call() -> T:
            return function(*arguments)

        return self.run_on_loop(call())

    def wait_for_result[T](self, future: Future[T], poll: Poll = lambda: None) -> T:
        """Wait for a future's result, unless the cluster stops first."""
        while not wait([future], STOP_CHECK_S).done:
            poll()
            if self.is_stopped:
                raise ClusterStopped
        if self.is_stopped and future.cancelled():
            raise ClusterStopped
        return future.result()

    # --- inspection ---

    @property
    @override
    def now_ms(self) -> float:
        return self.stopped_at_ms if self.is_stopped else self.nodes.router.now_ms

    @override
    def health(self, node: NodeId) -> faults.Health:
        return self.nodes.members[node].health if node in self.servers else "up"

    @override
    def state(self, node: NodeId) -> dict[str, Any]:
        """Return a node's data directory and the end of its log. Its memory can't be inspected."""
        check_name(node, self.servers)
        member = self.nodes.members[node]
        return {"directory": str(member.folder), "log": member.log.tail()}

    # --- faults ---

    @override
    def apply(self, fault: faults.Fault) -> bool:
        if not self._is_possible(fault):
            raise BadFault(
                f"{fault!r} can't be injected into a cluster of programs. You can kill, restart, "
                "pause and resume its nodes, and use any network fault."
            )
        has_effect = self.call_on_loop(self.nodes.apply, fault)
        if has_effect and isinstance(fault, faults.Restart):
            self.run_on_loop(self.nodes.wait_until_started(fault.node))
        return has_effect

    def _is_possible(self, fault: faults.Fault) -> bool:
        match fault:
            case faults.Kill(effects=None) | faults.Restart() | faults.Pause() | faults.Resume():
                return fault.node in self.servers
            case faults.LinkFault() | faults.Heal() | faults.MessageFault():
                return True
        return False

    # --- clients ---

    @override
    def add_client(self, node: Node) -> None:
        raise ScenarioError(
            f"{node!r} can't talk to programs. Use start_workload or request instead."
        )

    async def _exchange(self, client: str, node: str, body: Body, limit_ms: float) -> Body | None:
        sent, future = self.nodes.router.request(client, node, body, limit_ms / 1000)
        self.requests.append(json.loads(sent.line)["body"])
        packet = await self.nodes.guard(future, only=node)
        return None if packet is None else dict(packet.body)

    def request(self, client: str, node: NodeId, body: Body, limit_ms: float) -> Body | None:
        """Send a request, and return the body of the reply, or None if `limit_ms` elapses."""
        return self.run_on_loop(self._exchange(client, node, body, limit_ms))

    @override
    def invoke(
        self, node: NodeId, operation: Message, limit_ms: float, poll: Poll
    ) -> Returned | None:
        return self.run_on_loop(self._run_operation(node, operation, limit_ms), poll)

    async def _run_operation(self, client: NodeId, operation: Message, limit_ms: float) -> Returned:
        """Send an operation as a lin-kv request, and record it in the history."""
        body = _request_for(operation)
        router = self.nodes.router
        router.record(client, "invoke", {"operation": operation})
        reply = await self._exchange(client, self._server_of(client), body, limit_ms)
        result = _result_of(operation, reply)
        router.record(client, "return", {"outcome": result.outcome, "value": result.value})
        return result

    def _server_of(self, client: NodeId) -> NodeId:
        """Assign the clients c0, c1 and so on to the servers in turn."""
        number = int(client.removeprefix("c"))
        return self.servers[number % len(self.servers)]


def is_definite(reply: Body) -> bool:
    """Whether an error reply means that the request had no effect."""
    return is_integer(reply.get("code")) and reply["code"] in DEFINITE


def _request_for(operation: Message) -> Body:
    match operation:
        case Get(key=key):
            return {"type": "read", "key": key}
        case Put(key=key, value=value):
            return {"type": "write", "key": key, "value": value}
        case CompareAndSet(key=key, expected=expected, new=new):
            return {"type": "cas", "key": key, "from": expected, "to": new}
    raise ScenarioError(
        f"{operation!r} is not a lin-kv operation. Send it as JSON with request(node, body)."
    )


def _result_of(operation: Message, reply: Body | None) -> Returned:
    """Interpret a reply. A missing key or a failed comparison is a result, not an error."""
    is_cas = isinstance(operation, CompareAndSet)
    if reply is None:
        return Returned("info")
    if reply.get("type") != "error":
        return Returned("ok", True if is_cas else reply.get("value"))
    if reply.get("code") in (NO_SUCH_KEY, MISMATCH) and not isinstance(operation, Put):
        return Returned("ok", False if is_cas else None)
    return Returned("fail" if is_definite(reply) else "info", reply.get("text"))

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
        super().__init__([*map(Program, names)], seed=seed, network=network)
        self.trace.nodes = ()  # programs have no fields to show
        self.requests: list[Body] = []
        """The user's own requests, whose effects a workload can't account for."""
        self.loop = _Loop()
        # Also stop the nodes on garbage collection, such as when a notebook cell is rerun.
        self._end = weakref.finalize(owner, self.loop.stop)

    @property
    def folder(self) -> Path:
        """A temporary folder, which `stop` removes."""
        return self.loop.folder.path

    def start(self, setup: NodeSetup) -> None:
        """Start the programs, and wait until they have replied to `init`."""
        arguments = self.trace, self.network, Random(self.seed), setup
        self.nodes = self.loop.nodes = self.call_on_loop(Nodes, *arguments)
        self.run_on_loop(self.nodes.start())

    @override
    def stop(self) -> None:
        if not self.is_stopped:
            self.is_stopped = True
            self._end()
            self.on_stop()

    # --- the event loop ---

    def run_on_loop[T](self, work: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine, and wait for its result."""
        if self.is_stopped:
            work.close()
            raise ClusterStopped
        return self.wait_for_result(self.loop.submit(work))

    def call_on_loop[T](self, function: Callable[..., T], *arguments: Any) -> T:
        """Call a function in the event loop's thread, and wait for its result."""

        async def call() -> T:
            return function(*arguments)

        return self.run_on_loop(call())

    def wait_for_result[T](self, future: Future[T]) -> T:
        """Wait for a future's result, unless the cluster stops first."""
        while not wait([future], 0.2).done:
            if self.is_stopped:
                raise ClusterStopped
        return future.result()

    # --- inspection ---

    @property
    @override
    def now_ms(self) -> float:
        return self.nodes.router.now_ms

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
        on_node = isinstance(fault, faults.Kill | faults.Restart | faults.Pause | faults.Resume)
        is_network_fault = isinstance(fault, faults.LinkFault | faults.Heal | faults.MessageFault)
        is_possible = fault.affected_node in self.servers if on_node else is_network_fault
        if not is_possible or getattr(fault, "effects", None) is not None:
            raise BadFault(
                f"{fault!r} can't be injected into a cluster of programs. You can kill, restart, "
                "pause and resume its nodes, and use any network fault."
            )
        changed = self.call_on_loop(self.nodes.apply, fault)
        if changed and isinstance(fault, faults.Restart):
            self.run_on_loop(self.nodes.wait_until_started(fault.node))
        return changed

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
        body, record = _request_for(operation), self.nodes.router.record
        server = self.servers[int(node[1:]) % len(self.servers)]
        self.call_on_loop(record, node, "invoke", {"operation": operation})
        result = _result_of(operation, self.request(node, server, body, limit_ms))
        self.call_on_loop(
            record, node, "return", {"outcome": result.outcome, "value": result.value}
        )
        return result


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
    is_cas = isinstance(operation, CompareAndSet)
    if reply is None:
        return Returned("info")
    if reply.get("type") != "error":
        return Returned("ok", True if is_cas else reply.get("value"))
    if reply.get("code") in (NO_SUCH_KEY, MISMATCH) and not isinstance(operation, Put):
        return Returned("ok", False if is_cas else None)
    return Returned("fail" if is_definite(reply) else "info", reply.get("text"))

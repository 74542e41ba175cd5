"""What the engines share whose nodes are other processes, and whose time passes by itself."""

import time
from abc import abstractmethod
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from typing import Any, override

from clusterlab._runtime.locks import RLock
from clusterlab._runtime.waiting import Wait, bind, waiting_for
from clusterlab.core import roster
from clusterlab.core.control import Control
from clusterlab.core.engine import Engine
from clusterlab.core.errors import ClusterStopped
from clusterlab.core.history import Returned
from clusterlab.core.network import Network
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.pacing import Demand, Pacing
from clusterlab.core.trace import Trace

POLL_S = 0.01

type Poll = Callable[[], None]
"""A function to call often during a wait. It shows progress, and may end the wait with an error."""


class RealTimeEngine(Engine):
    """An engine that nobody has to drive. Its trace lists its servers and clients."""

    pacer: Pacing | None = None

    def __init__(self, servers: Sequence[Node], *, seed: int, network: Network) -> None:
        self.seed, self.network = seed, network
        self._trace = roster.new_trace(Trace, self.name, seed, servers)
        self.statuses: dict[NodeId, Mapping[str, Any]] = {}
        self.demand = Demand()
        self.is_stopped = False
        self.stopped_at_ms = 0.0
        self.on_stop: Callable[[], None] = lambda: None
        """Called when the engine has stopped, which it may do without being asked."""

    @property
    @override
    def servers(self) -> tuple[NodeId, ...]:
        return tuple(self._trace.meta["servers"])

    @property
    @override
    def clients(self) -> tuple[NodeId, ...]:
        return tuple(self._trace.meta["clients"])

    @property
    @override
    def trace(self) -> Trace:
        return self._trace

    @override
    def initial_nodes(self) -> tuple[Node, ...]:
        return self._trace.nodes

    @override
    def status(self, node: NodeId) -> Mapping[str, Any]:
        return self.statuses.get(node, {})

    def server_pids(self) -> dict[NodeId, int]:
        """Return the process ID of each running server."""
        return {}

    def process_details(self) -> dict[NodeId, dict[str, str]]:
        """Return facts about each server's process and files, by their titles. This never waits."""
        return {}

    def in_use(self) -> AbstractContextManager[Any]:
        """Keep other threads from rewinding the cluster during this block."""
        return nullcontext()

    def wait_until(self, condition: Callable[[], bool], end_ms: float, poll: Poll) -> bool:
        """Wait for a condition, and return whether it became true by the cluster time `end_ms`."""
        while not condition():
            if self.now_ms >= end_ms:
                return False
            time.sleep(POLL_S)
            poll()
        return True

    @abstractmethod
    def invoke(
        self, node: NodeId, operation: Message, limit_ms: float, poll: Poll
    ) -> Returned | None:
        """Submit an operation and wait for its result. Return None if `limit_ms` elapses."""

    def stop_if_lost(self) -> str:
        """If something outside has ended the cluster, stop, and return a sentence that says so."""
        return ""

    @abstractmethod
    def stop(self) -> None:
        """Unless `is_stopped`, set it, release all resources, and call `on_stop`."""


class RealTimeControl[E: RealTimeEngine](Control[E]):
    """Lets any number of threads use such an engine at once."""

    def __init__(self, engine: E) -> None:
        super().__init__(engine, engine.demand, rewind_lock=RLock())
        engine.on_stop = self._run_stop_callbacks

    @override
    def ask[T](self, question: Callable[[E], T]) -> T:
        with self._engine.in_use():
            return question(self._engine)

    @override
    def between_rewinds(self) -> AbstractContextManager[Any]:
        return self._engine.in_use()

    @override
    def server_pids(self) -> dict[NodeId, int]:
        return self.ask(lambda engine: engine.server_pids())

    @override
    def process_details(self) -> dict[NodeId, dict[str, str]]:
        return self.ask(lambda engine: engine.process_details())

    # --- Calls that wait. They don't hold up a rewind. ---

    @property
    @override
    def pacer(self) -> Pacing | None:
        return self._engine.pacer

    @override
    def run_to(self, until_ms: float) -> None:
        with Wait(self, f"{until_ms - self.now_ms:,.0f} ms of cluster time") as wait:
            self._wait_until(lambda: False, until_ms, wait)

    @override
    def run_until(
        self, condition: Callable[..., object], limit_ms: float, what: str, *, fail_fast: bool
    ) -> None:
        is_true = bind(condition, self.cluster())

        def is_true_now() -> bool:
            self.ask(lambda engine: engine.trace)  # brings it up to date for the condition
            return is_true()

        with Wait(self, what, condition if fail_fast else None, limit_ms) as wait:
            if not self._wait_until(is_true_now, self.now_ms + limit_ms, wait):
                raise wait.timeout_error(limit_ms)

    def _wait_until(self, condition: Callable[[], bool], end_ms: float, wait: Wait) -> bool:
        def is_met() -> bool:
            self.check_running()
            return condition()

        return self._engine.wait_until(is_met, end_ms, wait.poll)

    @override
    def _result_of(self, node: NodeId, operation: Message, limit_ms: float) -> Returned | None:
        self.check_running()
        with waiting_for(self, node, limit_ms) as wait:

            def poll() -> None:
                self.check_running()
                wait.poll()

            return self._engine.invoke(node, operation, limit_ms, poll)

    # --- Stopping ---

    @property
    @override
    def is_running(self) -> bool:
        return not self._engine.is_stopped

    @override
    def stop(self) -> None:
        self._engine.stop()

    @override
    def check_running(self) -> None:
        if reason := self._engine.stop_if_lost():
            raise ClusterStopped(reason, self.cluster())
        super().check_running()

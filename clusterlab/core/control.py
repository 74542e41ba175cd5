"""The only route from a cluster's handle to its engine, and all that outlasts a rewind.

Cells, clicks and playback use a cluster from different threads, and any of them may rewind it,
which replaces its engine. So nobody keeps the engine. A caller passes a function to `ask` or to
`change`, which run it entirely before or entirely after any rewind.

The kit's own views and tools get a cluster's control from `control_of`.
"""

import math
import weakref
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from numbers import Real
from typing import Any, cast

from clusterlab.core import faults, requests, roster
from clusterlab.core.engine import Engine, RewindableEngine
from clusterlab.core.errors import ClusterStopped, LimitReached, OperationUnknown, ScenarioError
from clusterlab.core.faults import Fault
from clusterlab.core.healing import repairs
from clusterlab.core.history import Returned
from clusterlab.core.marks import Mark, Place
from clusterlab.core.no_reply import no_reply_error
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.pacing import Demand, Pacing
from clusterlab.core.snapshot import ClusterSnapshot

type LookAhead = Callable[[Any, Callable[[Any], object], str, float], str | None]
"""A function that takes a cluster, a condition, its description and a time limit in ms.

It returns the reason why the condition can't become true, or None if it might.
"""


class Control[E: Engine](ABC):
    """Guards an engine. A subclass says how, and how a call waits for the cluster's clock.

    Args:
        engine: The engine, which has started.
        demand: The calls that wait for the engine's clock.
        rewind_lock: Lets one thread at a time rewind.
    """

    has_processes = True
    """Whether the nodes run outside this process, so that asking them may take a while."""

    def __init__(self, engine: E, demand: Demand, rewind_lock: AbstractContextManager[Any]) -> None:
        self._engine = engine
        self._rewind_lock = rewind_lock
        self.demand = demand
        self.cluster: Callable[[], Any] = lambda: None
        """A weak reference to the handle, because a cluster stops when the user lets go of it."""
        self.make_client: requests.ClientFactory | None = None
        self.look_ahead: LookAhead | None = None
        """Predicts whether a wait can succeed; see `clusterlab.sim.lookahead`."""
        self.starting_nodes: list[NodeId] = []
        """The nodes that are restarting, listed once for each caller that restarts them."""
        self._awaited: list[Message] = []
        self._stop_callbacks: list[Callable[[], None]] = []
        self._recovery = (0, 0)  # the numbers of rewinds and of events at the last `recover`

    # --- The route to the engine ---

    @abstractmethod
    def ask[T](self, question: Callable[[E], T]) -> T:
        """Read something from the engine."""

    @abstractmethod
    def between_rewinds(self) -> AbstractContextManager[Any]:
        """Wait for a rewind that is in progress, and keep the next one from starting."""

    def change[T](self, action: Callable[[E], T]) -> T:
        """Do something to the engine, unless the cluster has stopped."""
        with self.between_rewinds():
            self.check_running()
            return action(self._engine)

    @property
    def now_ms(self) -> float:
        """The cluster time."""
        return self.ask(lambda engine: engine.now_ms)

    def snapshot(self) -> ClusterSnapshot | None:
        """Return a snapshot from which a simulation can continue, or None if there is none."""
        with self.between_rewinds():
            return self._engine.snapshot()

    def server_pids(self) -> dict[NodeId, int]:
        """Return the process ID of each running server."""
        return {}

    def process_details(self) -> dict[NodeId, dict[str, str]]:
        """Return facts about each server's process and files, by their titles."""
        return {}

    # --- Waiting ---

    @property
    @abstractmethod
    def pacer(self) -> Pacing | None:
        """What a view uses to pause the clock or slow it down, if that is possible."""

    @abstractmethod
    def run_to(self, until_ms: float) -> None:
        """Return when the cluster time has reached `until_ms`."""

    @abstractmethod
    def run_until(
        self, condition: Callable[..., object], limit_ms: float, what: str, *, fail_fast: bool
    ) -> None:
        """See `BaseCluster.run_until`."""

    @abstractmethod
    def _result_of(self, node: NodeId, operation: Message, limit_ms: float) -> Returned | None:
        """Submit an operation and wait for its result. Return None if `limit_ms` elapses."""

    def invoke(self, name: NodeId, operation: Message, limit_ms: float) -> Returned:
        """Run an operation, and return its result.

        Raises:
            OperationUnknown: There was no reply.
        """
        try:
            with self.between_rewinds():
                self._awaited.append(operation)
            node = self.receiver_of(name, operation)
            result = self._result_of(node, operation, limit_ms)
        except LimitReached as error:
            raise OperationUnknown(
                f"{operation!r} got no reply, and may or may not take effect. Its client keeps "
                f"retrying for a while. {error}"
            ) from None
        finally:
            with suppress(ValueError):  # an interrupt came before it was listed
                self._awaited.remove(operation)
        if result is None or result.outcome == "info":
            when = f"within {limit_ms:.0f} ms" if result is None else "before its client gave up"
            raise self.ask(lambda engine: no_reply_error(engine, node, operation, when))
        return result

    # --- Stopping ---

    @property
    @abstractmethod
    def is_running(self) -> bool:
        """True until the cluster is stopped."""

    @abstractmethod
    def stop(self) -> None:
        """Stop the cluster, unless it has stopped already, and end with `_run_stop_callbacks`."""

    def check_running(self) -> None:
        """Raise ClusterStopped if the cluster has been stopped."""
        if not self.is_running:
            raise ClusterStopped(cluster=self.cluster())

    def at_stop(self, callback: Callable[[], None]) -> None:
        """Register a function to call after the cluster has stopped and its trace is complete."""
        self._stop_callbacks.append(callback)

    def _run_stop_callbacks(self) -> None:
        while self._stop_callbacks:
            self._stop_callbacks.pop(0)()

    # --- New nodes ---

    def add_node(self, node: Node, *, is_server: bool) -> None:
        """Start a server or a client, unless an identical one exists."""
        roster.check_nodes([node])
        with self.between_rewinds():
            engine = self._engine
            if node.id not in engine.servers + engine.clients:
                self.check_running()
                (engine.add_server if is_server else engine.add_client)(node)
                return
            peers = engine.servers if is_server else engine.clients
            known = (other for other in engine.initial_nodes() if other.id == node.id)
            if node.id not in peers or not any(roster.is_same_node(o, node) for o in known):
                raise ScenarioError(
                    f"A different node with the ID {node.id} already exists. Give the "
                    f"{'server' if is_server else 'client'} another ID."
                )

    def receiver_of(self, name: NodeId, operation: Message) -> NodeId:
        """Return the node that gets an operation for `name`, after starting it if it is new."""
        with self.between_rewinds():
            engine, make_client = self._engine, self.make_client
            if engine.runs_nodes:
                receiver = requests.receiver_of(engine, name, operation, make_client)
            else:
                receiver = requests.client_of_programs(engine, name, make_client)
            if isinstance(receiver, str):
                return receiver
            self.add_node(receiver, is_server=False)
            return receiver.id

    # --- Faults ---

    def check_fault(self, fault: Fault) -> None:
        """Raise BadFault or UnknownName if this cluster can't take the fault."""
        self.ask(lambda engine: roster.check_fault_against(engine, fault))

    def apply(self, fault: Fault) -> bool:
        """Check a fault and inject it, and return whether it took effect."""
        with self.between_rewinds():
            self.check_fault(fault)
            with self._starting([fault.node] if isinstance(fault, faults.Restart) else []):
                return self.change(lambda engine: faults.inject_with_parts(fault, engine.apply))

    def recover(self) -> None:
        """End all faults."""

        def repair(engine: E) -> None:
            with self._starting(node for node in engine.servers if engine.health(node) == "dead"):
                engine.repair(repairs(engine.servers, engine.health, engine.trace))
            self._recovery = len(self.rewinds), len(engine.trace)

        self.change(repair)

    @property
    def recovered_at(self) -> int:
        """How many of the trace's events came before the last call of `recover`."""
        rewind_count, events = self._recovery
        return min([events, *(place.events for place in self.rewinds[rewind_count:])])

    @contextmanager
    def _starting(self, nodes: Iterable[NodeId]) -> Iterator[None]:
        """Let the views draw these nodes as starting, because a new process takes a while."""
        with ExitStack() as marks:
            for node in nodes:
                self.starting_nodes.append(node)
                marks.callback(self.starting_nodes.remove, node)
            yield

    # --- Going back in time ---

    @property
    def can_rewind(self) -> bool:
        """Whether the cluster can go back in time."""
        return isinstance(self._engine, RewindableEngine) and self._engine.can_rewind

    @property
    def rewinds(self) -> tuple[Place, ...]:
        """The places to which the cluster has gone back so far."""
        return self._engine.rewinds if isinstance(self._engine, RewindableEngine) else ()

    def mark(self) -> Mark:
        """See `BaseCluster.mark`."""
        with self.between_rewinds():
            engine = self._rewindable()
            self.demand.require(is_required=True)
            self._end_pause()
            return Mark(weakref.ref(self), len(engine.rewinds), engine.present_place())

    def rewind(self, moment: Mark | float, *, keep_actions: bool | None) -> None:
        """See `BaseCluster.rewind`."""
        with self._rewind_lock:
            self._check_may_rewind()
            if not isinstance(moment, Mark):
                place = self._place_of_time(moment, keep_actions)
            elif keep_actions is None:
                place = moment.place_in(self, self.rewinds)
            else:
                raise ScenarioError("A mark is exact already, so remove keep_actions.")
            was_required, rewinds = self.demand.is_required, self.rewinds
            try:
                self.demand.require(is_required=True)
                self._go_back(place)
            finally:
                if self.rewinds is rewinds:
                    self.demand.require(is_required=was_required)
            self._end_pause()

    def rewind_to_event(self, count: int, at_ms: float) -> None:
        """Keep the first `count` events, and get as close to `at_ms` as the next event allows."""
        with self._rewind_lock:
            self._check_may_rewind()
            engine = self._rewindable()
            self._go_back(engine.place_after(min(count, len(engine.trace)), at_ms))

    def _go_back(self, place: Place) -> None:
        self._engine = cast("E", self._rewindable().resumed_at(place, self._check_may_rewind))

    def _rewindable(self) -> RewindableEngine:
        self.check_running()
        if isinstance(self._engine, RewindableEngine) and self._engine.can_rewind:
            return self._engine
        raise ScenarioError(
            "This cluster can't go back in time. Use a new simulation, or a live cluster without "
            "record=False."
        )

    def _check_may_rewind(self) -> None:
        self._rewindable()
        for operation in self._awaited[:1]:
            raise ScenarioError(
                f"A cell is waiting for the result of {operation!r}. Rewind after the cell has "
                "finished."
            )
        for node in self.starting_nodes[:1]:
            raise ScenarioError(f"{node} is starting. Rewind after it has started.")

    def _place_of_time(self, at_ms: float, keep_actions: bool | None) -> Place:
        engine = self._rewindable()
        if not isinstance(at_ms, Real) or not 0 <= at_ms <= engine.now_ms:
            raise ScenarioError(
                f"rewind({at_ms!r}) needs the result of cluster.mark(), or a time between 0 and "
                f"the present, {math.floor(engine.now_ms):,} ms."
            )
        before, after = engine.places_at(at_ms)
        if before != after and keep_actions is None:
            raise ScenarioError(
                f"rewind({at_ms}) is ambiguous, because a fault, an operation or a new node has "
                "exactly that time. Add keep_actions=False to undo all such actions, or "
                "keep_actions=True to keep them. To name a moment exactly, write "
                "`moment = cluster.mark()` at that point, and later `cluster.rewind(moment)`."
            )
        return after if keep_actions else before

    def _end_pause(self) -> None:
        """Let the next call move the clock, which stands still anyway, without a view's Resume."""
        if (pacer := self.pacer) is not None and pacer.is_paused:
            pacer.is_paused = False
            pacer.release()

"""The only route from a cluster's handle to its engine, and all that outlasts a rewind.

Cells, clicks and playback use a cluster from different threads, and any of them may rewind it,
which replaces its engine. So nobody keeps the engine. A caller passes a function to `ask` or to
`change`, which run it entirely before or entirely after any rewind.

The kit's own views and tools get a cluster's control from `control_of`.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from typing import Any, NamedTuple, cast

from clusterlab.core import faults, requests, roster
from clusterlab.core.engine import Engine, RewindableEngine
from clusterlab.core.errors import ClusterStopped, LimitReached, OperationUnknown, ScenarioError
from clusterlab.core.faults import Fault
from clusterlab.core.healing import repairs
from clusterlab.core.history import Returned
from clusterlab.core.marks import Place
from clusterlab.core.no_reply import no_reply_error
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.pacing import Demand, Pacing
from clusterlab.core.snapshot import ClusterSnapshot

type Handle = Any
"""The `BaseCluster` of a control. Its module imports this one, so it can't be named here."""
type LookAhead = Callable[[Handle, Callable[[Handle], object], str, float], str | None]
"""A function that takes a cluster, a condition, its description and a time limit in ms.

It returns the reason why the condition can't become true, or None if it might.
"""


class _Recovery(NamedTuple):
    """How many rewinds and events there had been at the last call of `recover`."""

    rewinds: int
    events: int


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
        self.rewind_lock = rewind_lock
        self.demand = demand
        self.cluster: Callable[[], Handle] = lambda: None
        """A weak reference to the handle, which is None once the user has let go of the cluster."""
        self.make_client: requests.ClientFactory | None = None
        self.look_ahead: LookAhead | None = None
        """Predicts whether a wait can succeed; see `clusterlab.sim.lookahead`."""
        self.starting_nodes: list[NodeId] = []
        """The nodes that are restarting, listed once for each caller that restarts them."""
        self._awaited: list[Message] = []
        self._stop_callbacks: list[Callable[[], None]] = []
        self._recovery = _Recovery(rewinds=0, events=0)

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
            if roster.has_node(self._engine, node, is_server=is_server):
                return
            self.check_running()
            if is_server:
                self._engine.add_server(node)
            else:
                self._engine.add_client(node)

    def receiver_of(self, name: NodeId, operation: Message) -> NodeId:
        """Return the node that gets an operation for `name`, after starting it if it is new."""
        with self.between_rewinds():
            if self._engine.runs_nodes:
                route = requests.route_for(self._engine, name, operation, self.make_client)
            else:
                route = requests.route_to_programs(self._engine, name, self.make_client)
            if route.new_client is not None:
                self.add_node(route.new_client, is_server=False)
            return route.receiver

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
            self._recovery = _Recovery(len(self.rewinds), len(engine.trace))

        self.change(repair)

    @property
    def recovered_at(self) -> int:
        """How many of the trace's events came before the last call of `recover`."""
        later_rewinds = self.rewinds[self._recovery.rewinds :]
        return min([self._recovery.events, *(place.events for place in later_rewinds)])

    @contextmanager
    def _starting(self, nodes: Iterable[NodeId]) -> Iterator[None]:
        """Let the views draw these nodes as starting, because a new process takes a while."""
        with ExitStack() as marks:
            for node in nodes:
                self.starting_nodes.append(node)
                marks.callback(self.starting_nodes.remove, node)
            yield

    # --- Going back in time; see `rewinding.py` ---

    @property
    def can_rewind(self) -> bool:
        """Whether the cluster can go back in time."""
        return isinstance(self._engine, RewindableEngine) and self._engine.can_rewind

    @property
    def rewinds(self) -> tuple[Place, ...]:
        """The places to which the cluster has gone back so far."""
        return self._engine.rewinds if isinstance(self._engine, RewindableEngine) else ()

    def rewindable_engine(self) -> RewindableEngine:
        """Return the engine, or raise ScenarioError if it can't go back in time.

        The caller must hold `rewind_lock`, or be inside `between_rewinds`.
        """
        self.check_running()
        if isinstance(self._engine, RewindableEngine) and self._engine.can_rewind:
            return self._engine
        raise ScenarioError(
            "This cluster can't go back in time. Use a new simulation, or a live cluster without "
            "record=False."
        )

    def check_nothing_in_progress(self) -> None:
        """Raise ScenarioError if a call is in progress that a rewind would leave hanging."""
        if (operation := next(iter(self._awaited), None)) is not None:
            raise ScenarioError(
                f"A cell is waiting for the result of {operation!r}. Rewind after the cell has "
                "finished."
            )
        if node := next(iter(self.starting_nodes), None):
            raise ScenarioError(f"{node} is starting. Rewind after it has started.")

    def go_back(self, place: Place) -> None:
        """Replace the engine by one that continues from a place. Hold `rewind_lock` for this."""
        resumed = self.rewindable_engine().resumed_at(place, self.check_nothing_in_progress)
        self._engine = cast("E", resumed)

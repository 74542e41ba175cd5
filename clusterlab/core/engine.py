"""The interface between a cluster and whatever runs its nodes.

A user holds a `BaseCluster` (`cluster.py`), which checks the arguments of each call. It passes them
to its `Control` (`control.py`), which lets them through to the `Engine`, but never during a rewind.
So an engine can trust its arguments. Several threads may still call it at once.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping
from typing import Any, ClassVar, Self

from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Fault, Health, inject_with_parts
from clusterlab.core.marks import Place
from clusterlab.core.network import Network
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.roles import leader_among
from clusterlab.core.snapshot import ClusterSnapshot
from clusterlab.core.trace import Trace


class Engine(ABC):
    """One run of a cluster. Only the abstract methods are required."""

    name: ClassVar[str]
    runs_nodes: ClassVar[bool] = False
    """Whether the engine runs the `Node` objects, instead of programs that they stand for."""
    seed: int
    network: Network

    # --- The present ---

    @property
    @abstractmethod
    def servers(self) -> tuple[NodeId, ...]:
        """The servers' IDs."""

    @property
    @abstractmethod
    def clients(self) -> tuple[NodeId, ...]:
        """The clients' IDs."""

    @property
    @abstractmethod
    def now_ms(self) -> float:
        """The cluster time."""

    @property
    @abstractmethod
    def trace(self) -> Trace:
        """All events so far."""

    @abstractmethod
    def initial_nodes(self) -> tuple[Node, ...]:
        """Return the servers and clients as they were created."""

    @abstractmethod
    def state(self, node: NodeId) -> dict[str, Any]:
        """Return a node's fields, or only those on its disk if it can't report them."""

    @abstractmethod
    def status(self, node: NodeId) -> Mapping[str, Any]:
        """Return a node's latest status, which may be empty."""

    @abstractmethod
    def health(self, node: NodeId) -> Health:
        """Return whether a node is up, paused or crashed."""

    def leader(self) -> NodeId | None:
        """Return the running server that claims to lead the highest epoch, if there is one."""
        return leader_among(self.servers, self.status, self.health)

    def snapshot(self) -> ClusterSnapshot | None:
        """Return a snapshot from which a simulation can continue, or None if there is none."""
        return None

    # --- Changes ---

    @abstractmethod
    def apply(self, fault: Fault) -> bool:
        """Inject a fault, without the parts of a `CompoundFault`. Return whether it took effect."""

    def repair(self, repairs: Iterable[Fault]) -> None:
        """Cancel each `Kill` that waits for a node's next step, and inject these faults."""
        for repair in repairs:
            inject_with_parts(repair, self.apply)

    @abstractmethod
    def add_client(self, node: Node) -> None:
        """Start a client."""

    def add_server(self, node: Node) -> None:
        """Start another server."""
        raise ScenarioError(
            f"{node.id} can't join, because only the simulator and the live engine can add servers "
            "to a running cluster. Include it when you create the cluster."
        )

    def submit(self, node: NodeId, operation: Message) -> object:
        """Hand an operation to a node, without waiting for the result."""
        raise ScenarioError(
            f"Real servers don't support submit. Use invoke({node!r}, {operation!r}) instead."
        )

    def fire(self, node: NodeId, timer: str | None) -> None:
        """Fire a node's next timer now, or its next timer with this class name."""
        raise ScenarioError(f"{node} is a real server, so its {timer or 'timer'} can't fire early.")


class RewindableEngine(Engine):
    """An engine that can continue from an earlier place of its run."""

    can_rewind: bool
    """Whether this run has kept what that takes."""
    rewinds: tuple[Place, ...] = ()
    """The places to which the cluster has gone back so far."""

    @abstractmethod
    def present_place(self) -> Place:
        """Return how far the run has got."""

    @abstractmethod
    def place_after(self, count: int, at_ms: float) -> Place:
        """Return the place after `count` events, as close to `at_ms` as the next event allows."""

    @abstractmethod
    def places_at(self, at_ms: float) -> tuple[Place, Place]:
        """Return the places before and after the actions of a time. Without any, they are equal."""

    @abstractmethod
    def resumed_at(self, place: Place, confirm: Callable[[], None]) -> Self:
        """Return an engine that continues from a place, or raise an error and change nothing.

        Args:
            place: The place, which the result has added to its `rewinds`.
            confirm: Called once no other thread can use the cluster. It may refuse the rewind.
        """

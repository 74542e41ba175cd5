"""The cluster interface that all engines share.

An engine subclasses `BaseCluster` and implements how faults are injected, how time advances and how
a node's state is read. The public methods, argument checks and error messages are defined here, so
they are the same for every engine.
"""

from __future__ import annotations

import math
import warnings
import weakref
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress
from enum import Enum
from inspect import getattr_static
from io import IOBase
from numbers import Real
from string import digits
from typing import Any, ClassVar, Literal, Self, TypeAlias, cast

from clusterlab.core import faults, reconfiguration, routing
from clusterlab.core.arguments import example, start_from, type_problem
from clusterlab.core.delays import Delay, mean_ms
from clusterlab.core.errors import (
    ClusterStopped,
    LimitReached,
    OperationFailed,
    OperationUnknown,
    ScenarioError,
)
from clusterlab.core.faults import Fault, check_fault
from clusterlab.core.faults import Health as Health  # noqa: PLC0414 - part of the interface
from clusterlab.core.healing import repairs
from clusterlab.core.history import AdminOperation, History, Returned
from clusterlab.core.log_listing import LogListing, list_log
from clusterlab.core.marks import Mark, Place
from clusterlab.core.message import LOCAL_CLIENT
from clusterlab.core.naming.guesses import Guess, guesses
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.network import Network, Switch
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.pacing import Demand, Pacing
from clusterlab.core.snapshot import ClusterSnapshot
from clusterlab.core.spec import CompareAndSet, Get, Put
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent
from clusterlab.core.values import copy_value
from clusterlab.core.values.frozen import thawed

Condition: TypeAlias = "Callable[[], object] | Callable[[BaseCluster], object]"
"""What `run_until` waits for: a function that takes either the cluster or no arguments."""
LookAhead: TypeAlias = "Callable[[BaseCluster, Callable[[Any], object], str, float], str | None]"
"""A function that takes a cluster, a condition, its description and a time limit in ms.

It returns the reason why the condition can't become true. If the condition might become true, it
returns None.
"""
ClientFactory: TypeAlias = Callable[[NodeId, tuple[NodeId, ...]], Node]
"""Creates a client node from its ID and the IDs of the servers."""

LEADER_ROLES = ("leader", "primary")
"""The values of `role` in a node's status that identify the node as a leader."""
DEFAULT_CLIENT: NodeId = "c1"
ANY_SERVER: NodeId = ""
"""The default of `at`. It isn't None, so that `at=cluster.leader()` fails without a leader."""
OPERATION_LIMIT_MS = 10_000


_LATER = "invoke(...), which waits for the result, or run(1000) and then history[-1].value"


@guesses(result=_LATER, value=_LATER, wait=_LATER, outcome=_LATER, latency_ms=_LATER)
class Submitted:
    """What `submit` returns. Like None, it is false, and a notebook doesn't display it."""

    def __bool__(self) -> bool:
        return False

    def __repr__(self) -> str:
        return "<the result will appear in cluster.history>"

    def _ipython_display_(self) -> None:
        pass


@guesses(
    crash="kill('n1')",
    disconnect="isolate('n1')",
    write="put('x', 1) or put('x', 1, at='n1')",
    read="get('x') or get('x', at='n1')",
    propose="invoke(proposer, Propose('Ada')), after `from clusterlab import Propose`",
    nodes="`servers` for the names, and state('n1') for a node's fields",
    node="state('n1') for a node's fields",
    leaders="roles(), which maps each server to its role",
    followers="roles(), which maps each server to its role",
    logs="log('n1')",
    add_node="add_server('n6')",
    remove_node="remove_server('n1')",
    run_for="run(500), which takes milliseconds",
    wait_for_leader="run_until_leader()",
    cas="compare_and_set('x', 1, 2)",
    clock_skew="skew('n1', offset_ms=500)",
    block="link('n1', 'n2', block=True)",
    packet_loss="link('n1', 'n2', loss=0.3), or Cluster(..., network=Network(loss=0.3))",
    latency="link('n1', 'n2', delay_ms=50), or Cluster(..., network=Network(delay_ms=50))",
    now="`now_ms`",
    time="`now_ms`",
    clock="`now_ms`",
    sleep="run(500), which takes milliseconds",
    delete="put('x', None), after which get('x') returns None",
    set="put('x', 1)",
    checkpoint="mark(), and later rewind(the_mark)",
    messages="trace.of('send'), which lists the messages that were sent",
)
class BaseCluster(ABC):
    """The base class for clusters: a set of servers and clients connected by a faulty network.

    Every method that injects a fault returns True if the fault took effect, and False if there was
    nothing to do, such as killing a node that has already crashed.

    Args:
        nodes: The servers, each with a unique ID such as `n1`.
        network: The default conditions for every link. Faults can override these defaults.
        client: A function that creates a client node. It is called when `invoke`, `put` or a
            similar method names a client that doesn't exist yet.
        seed: The seed for all random decisions.
        speed: The ratio of cluster time to real time, in a live cluster or during playback of a
            simulation. 1.0 is real time, and 0.05 is slow enough to follow individual messages.
    """

    engine: ClassVar[str]
    look_ahead: LookAhead | None = None
    """Predicts whether a wait can succeed; see `clusterlab.sim.lookahead`."""
    pacer: Pacing | None = None
    """Controls the clock, if a view can do that.

    :meta private:
    """
    can_rewind = False
    """Whether `rewind` can take this cluster back in time."""
    _rewind_lock: AbstractContextManager[Any] = nullcontext()
    """Lets one thread at a time rewind the cluster."""
    has_processes: ClassVar[bool] = True
    """Whether the nodes run outside this process, so that asking them may take a while.

    :meta private:
    """
    _runs_nodes: ClassVar[bool] = False
    """Whether the engine runs the `Node` objects, instead of programs that they stand for."""
    _trace_class: ClassVar[type[Trace]] = Trace

    def __init__(
        self,
        nodes: Iterable[Node],
        *,
        network: Network | None = None,
        client: ClientFactory | None = None,
        seed: int = 0,
        speed: float = 1.0,
    ) -> None:
        nodes = node_list(nodes)
        check_nodes(nodes)
        if not isinstance(network, Network | None):
            raise ScenarioError(f"network={network!r} is invalid. Write network=Network(loss=0.1).")
        if speed <= 0:
            raise ScenarioError(
                f"speed must be greater than 0, but it is {speed}. Try 0.1 for slow motion."
            )
        self.speed = speed
        self.seed = seed
        self._network: Network = network or Network()
        self.servers: tuple[NodeId, ...] = tuple(node.id for node in nodes)
        self.clients: tuple[NodeId, ...] = ()
        self._client_factory = client
        self._stop_callbacks: list[Callable[[], None]] = []
        self.starting_nodes: list[
            NodeId
        ] = []  # a node is listed once for each caller that restarts it
        self._recovered_at = 0  # the length of the trace at the last call of `recover`
        self._awaited: list[Message] = []  # the operations for which `invoke` is waiting
        self._rewinds: tuple[Place, ...] = ()  # the places to which the cluster has gone back
        self.demand = Demand()
        """:meta private:"""
        self.last_statuses: dict[NodeId, Mapping[str, Any]] = {}  # each node's latest status()
        self.trace = self._trace_class(
            engine=self.engine,
            seed=seed,
            servers=list(self.servers),
            clients=[],
            classes={node.id: type(node).__name__ for node in nodes},
        )
        self.trace.nodes = tuple(node.copy() for node in nodes)

    # --- Methods that each engine implements ---

    @abstractmethod
    def apply_validated(self, fault: Fault) -> bool:
        """Inject a fault that has passed `check_fault`, and return whether it took effect.

        :meta private:
        """

    @abstractmethod
    def _add_client(self, node: Node) -> None:
        """Start a client node."""

    @abstractmethod
    def _invoke(self, node: NodeId, operation: Message, limit_ms: float) -> Returned | None:
        """Submit an operation and wait for its result. Return None if `limit_ms` elapses."""

    @abstractmethod
    def state(self, node: NodeId) -> dict[str, Any]:
        """Return a node's durable and volatile fields.

        If the node has crashed, or is paused in a live cluster, return only the fields on its disk.
        """

    @abstractmethod
    def health(self, node: NodeId) -> Health:
        """Return "up", "paused" or "dead" (crashed) for a node."""

    @property
    def regions(self) -> dict[str, list[NodeId]]:
        """The servers grouped by machine, for use in `watch(cluster, layout=cluster.regions)`."""
        return {"this machine": list(self.servers)}

    def server_pids(self) -> dict[NodeId, int]:
        """Return the process ID of each running server. A simulation has no processes.

        :meta private:
        """
        return {}

    def process_details(self) -> dict[NodeId, dict[str, str]]:
        """Return facts about each server's process and files, by their titles. This never waits.

        :meta private:
        """
        return {}

    @property
    @abstractmethod
    def now_ms(self) -> float:
        """Cluster time in ms."""

    @abstractmethod
    def _run_to(self, until_ms: float) -> None:
        """Run until the cluster time reaches `until_ms`."""

    @abstractmethod
    def run_until(
        self,
        condition: Condition,
        limit_ms: float = 60_000,
        what: str = "the condition",
        *,
        fail_fast: bool = False,
    ) -> None:
        """Run the cluster until a condition is true.

        Args:
            condition: A function that takes the cluster, such as
                `lambda c: c.leader() == "n2"`, or a function without arguments.
            limit_ms: The longest time to wait, in cluster time.
            what: A description of the condition for progress and error messages.
            fail_fast: Also try the condition on simulated copies of the cluster. If the condition
                can never become true, fail immediately and suggest a fix. The condition must take
                the cluster as its argument and have no side effects.

        Raises:
            LimitReached: The condition did not become true in time.
        """

    def snapshot(self) -> ClusterSnapshot | None:
        """Return a snapshot from which a simulation can continue, or None if there is none."""
        return None

    @abstractmethod
    def stop(self) -> None:
        """Stop the cluster and release its resources. It is safe to call this more than once."""

    @property
    def is_running(self) -> bool:
        """True until the cluster is stopped."""
        return not getattr(self, "stopped", getattr(self, "_stopped", False))

    def check_running(self) -> None:
        """Raise ClusterStopped if the cluster has been stopped.

        :meta private:
        """
        if not self.is_running:
            raise ClusterStopped(cluster=self)

    def at_stop(self, callback: Callable[[], None]) -> None:
        """Register a function to call after the cluster has stopped and its trace is complete."""
        self._stop_callbacks.append(callback)

    def _run_stop_callbacks(self) -> None:
        """Run the `at_stop` callbacks. Engines call this at the end of `stop`."""
        while self._stop_callbacks:
            self._stop_callbacks.pop(0)()

    # --- time ---

    @example("run(500)")
    def run(self, ms: float | None = None, *, until_ms: float | None = None) -> None:
        """Run the cluster for a given duration, or up to a given time.

        For example, `cluster.run(500)` advances the cluster time by half a second.

        Args:
            ms: How long to run, in ms of cluster time.
            until_ms: The cluster time at which to stop.

        Raises:
            ScenarioError: Both arguments or neither were given, or `ms` is negative.
        """
        if (ms is None) == (until_ms is None) or isinstance(ms or until_ms, str):
            raise ScenarioError(
                "run needs either a duration or an end time. Write run(500) or run(until_ms=2000)."
            )
        if ms is not None and ms < 0:
            raise ScenarioError(
                f"run({ms}) can't move time backward. Pass a duration of at least 0 ms."
            )
        self._run_to(self.now_ms + ms if ms is not None else cast(float, until_ms))

    def finish(self, ms: float = 0) -> None:
        """Run the cluster for `ms` more milliseconds, and then stop it.

        If the cluster has already stopped, this does nothing, so it is safe to rerun a notebook
        cell. A stopped cluster keeps its `trace` and its `history`.
        """
        if self.is_running:
            self.run(ms)
            self.stop()

    # --- going back in time ---

    def mark(self) -> Mark:
        """Note the present moment, so that `rewind` can go back to exactly this point.

        From now on, the clock moves only while a call such as `run` or `put` waits for it, so each
        future lasts as long as you run it. Press Resume in a view to let it run by itself again.

        Raises:
            ScenarioError: This cluster can't be rewound.
        """
        with self.between_rewinds():
            self._check_keeps_past()
            self.demand.require(is_required=True)
            self._end_pause()
            return Mark(weakref.ref(self), len(self._rewinds), self._present_place())

    @example("rewind(moment), after moment = cluster.mark()")
    def rewind(self, moment: Mark | float, *, keep_actions: bool | None = None) -> None:
        """Go back to an earlier moment, and continue from there.

        Everything after that moment is discarded, including faults, operations and new nodes. The
        cluster gets a new `trace`, so keep the old one if you want to compare the two runs. The
        clock then moves only on demand, as it does after `mark`. After an error, nothing has
        changed, and after an interrupt, either everything or nothing has.

        Args:
            moment: The result of `mark()`, which you can use many times, or a cluster time in ms.
            keep_actions: Whether to keep the faults, operations and new nodes of exactly that
                time. A time at which there are any is refused without this argument.

        Raises:
            ScenarioError: The moment is ambiguous or isn't in the cluster's past, or the cluster
                can't go back to it.
        """
        with self._rewind_lock:
            self._check_may_rewind()
            if not isinstance(moment, Mark):
                place = self._place_of_time(moment, keep_actions)
            elif keep_actions is None:
                place = moment.place_in(self, self._rewinds)
            else:
                raise ScenarioError("A mark is exact already, so remove keep_actions.")
            was_required, rewinds = self.demand.is_required, self._rewinds
            try:
                self.demand.require(is_required=True)
                self._go_back(place)
            finally:
                if self._rewinds is rewinds:
                    self.demand.require(is_required=was_required)
            self._end_pause()

    def _end_pause(self) -> None:
        """Let the next call move the clock, which stands still anyway, without a view's Resume."""
        if (pacer := self.pacer) is not None and pacer.is_paused:
            pacer.is_paused = False
            pacer.release()

    def rewind_to_event(self, count: int, at_ms: float) -> None:
        """Keep the first `count` events, and get as close to `at_ms` as the next event allows.

        Like `rewind`, this either replaces `trace`, or raises an error and changes nothing.

        :meta private:
        """
        with self._rewind_lock:
            self._check_may_rewind()
            self._go_back(self._place_after(min(count, len(self.trace)), at_ms))

    def latest_rewind(self) -> Place:
        """Return the place to which the cluster has last gone back.

        :meta private:
        """
        return self._rewinds[-1]

    def _place_of_time(self, at_ms: float, keep_actions: bool | None) -> Place:
        if not isinstance(at_ms, Real) or not 0 <= at_ms <= self.now_ms:
            raise ScenarioError(
                f"rewind({at_ms!r}) needs the result of cluster.mark(), or a time between 0 and "
                f"the present, {math.floor(self.now_ms):,} ms."
            )
        before, after = self._places_at(at_ms)
        if before != after and keep_actions is None:
            raise ScenarioError(
                f"rewind({at_ms}) is ambiguous, because a fault, an operation or a new node has "
                "exactly that time. Add keep_actions=False to undo all such actions, or "
                "keep_actions=True to keep them. To name a moment exactly, write "
                "`moment = cluster.mark()` at that point, and later `cluster.rewind(moment)`."
            )
        return after if keep_actions else before

    def _check_keeps_past(self) -> None:
        self.check_running()
        if not self.can_rewind:
            raise ScenarioError(
                "This cluster can't go back in time. Use a new simulation, or a live cluster "
                "without record=False."
            )

    def _check_may_rewind(self) -> None:
        self._check_keeps_past()
        for operation in self._awaited[:1]:
            raise ScenarioError(
                f"A cell is waiting for the result of {operation!r}. Rewind after the cell has "
                "finished."
            )
        for node in self.starting_nodes[:1]:
            raise ScenarioError(f"{node} is starting. Rewind after it has started.")

    # An engine that sets `can_rewind` implements the following methods.

    def between_rewinds(self) -> AbstractContextManager[Any]:
        """Wait for a rewind that is in progress, and keep the next one from starting.

        :meta private:
        """
        return nullcontext()

    def _present_place(self) -> Place:
        """Return how far the run has got."""
        raise NotImplementedError

    def _place_after(self, count: int, at_ms: float) -> Place:
        """Return the place that the arguments of `rewind_to_event` describe."""
        raise NotImplementedError

    def _places_at(self, at_ms: float) -> tuple[Place, Place]:
        """Return the places before and after the actions of a time. Without any, they are equal."""
        raise NotImplementedError

    def _go_back(self, place: Place) -> None:
        """Continue from a place and add it to `_rewinds`, or raise an error and change nothing."""
        raise NotImplementedError

    # --- faults ---

    def apply(self, fault: Fault) -> bool:
        """Inject a fault now.

        Args:
            fault: A fault from `clusterlab.core.faults`, such as `Kill("n1")`.

        Returns:
            Whether the fault took effect. For example, killing a crashed node returns False.

        Raises:
            UnknownName: The fault refers to a node or field that doesn't exist.
            BadFault: The fault's arguments are invalid.
        """
        if isinstance(fault, faults.Restart):  # it is slow, so a rewind is refused, not delayed
            self.validate_fault(fault)
            with self._marked_as_starting([fault.node]):
                check_name(fault.node, self.servers + self.clients)  # a rewind may have just ended
                return self.apply_validated(fault)
        with self.between_rewinds():
            self.validate_fault(fault)
            took_effect = self.apply_validated(fault)
            if took_effect and isinstance(fault, faults.CompoundFault):
                for part in fault.parts():
                    self.apply(part)
            return took_effect

    def fire(self, node: NodeId, timer: str | None = None) -> None:
        """Fire a node's timer now.

        :meta private:
        """
        raise ScenarioError(f"{node} is a real server, so its {timer or 'timer'} can't fire early.")

    def validate_fault(self, fault: Fault) -> None:
        """Raise an error if this cluster can't take the fault.

        :meta private:
        """
        check_fault(fault, self.servers, self.clients)
        if type(fault).validate_for is not Fault.validate_for:  # reading a live trace is slow
            for node in self.trace.nodes:
                if node.id == fault.affected_node:
                    fault.validate_for(node)
        for part in fault.parts() if isinstance(fault, faults.CompoundFault) else ():
            self.validate_fault(part)

    @contextmanager
    def _marked_as_starting(self, nodes: list[NodeId]) -> Iterator[None]:
        """Let the views draw these nodes as starting, because a new process takes a while."""
        with ExitStack() as marks:
            with self.between_rewinds():
                for node in nodes:
                    self.starting_nodes.append(node)
                    marks.callback(self.starting_nodes.remove, node)
            yield

    def ensure(self, fault: Fault) -> AnyEvent:
        """Inject a fault, unless a fault of the same kind has been injected already.

        Use this in a notebook that invites the learner to inject a fault by hand. For example,
        `cluster.ensure(Kill("n3"))` kills n3 only if the learner hasn't killed a node yet. Faults
        from before the last call of `recover` don't count, and a client's fault doesn't count for
        a server's, or the other way around.

        Returns:
            The trace event of the latest such fault. Its `node` and `at_ms` say where and when the
            fault happened.

        Raises:
            ScenarioError: The fault had no effect, such as restarting a node that is up.
        """

        def injected() -> list[AnyEvent]:
            is_for_client = fault.affected_node in self.clients
            return [
                event
                for event in self.trace.of(fault.kind)
                if event.seq >= self._recovered_at and (event.node in self.clients) == is_for_client
            ]

        if not injected():
            self.apply(fault)
        if not (events := injected()):
            raise ScenarioError(
                f"{fault!r} has no effect in the cluster's current state. Call recover() on the "
                "cluster to undo all faults, and then repeat the experiment."
            )
        return events[-1]

    @example("recover(), or restart('n1') for one node")
    def recover(self) -> None:
        """Heal the network, resume every paused server and restart every crashed one.

        The crashed servers start together. This also cancels any `kill(node, effects=...)` that
        hasn't taken effect yet.
        """
        self.cancel_pending_kills()
        with self._marked_as_starting([n for n in self.servers if self.health(n) == "dead"]):
            self._apply_repairs(repairs(self.servers, self.health, self.trace))
        self._recovered_at = len(self.trace.events)

    def _apply_repairs(self, needed: Iterable[Fault]) -> None:
        """Inject the faults that heal the cluster. An engine may save the restarts for last."""
        for repair in needed:
            self.apply(repair)

    def cancel_pending_kills(self) -> None:  # noqa: B027 - most engines refuse such kills
        """Cancel each `Kill` with `effects` whose node hasn't crashed yet.

        :meta private:
        """

    @example("kill('n1')")
    def kill(self, node: NodeId, effects: int | None = None) -> bool:
        """Crash a node. It loses its volatile state and timers, but keeps its disk.

        Args:
            node: The ID of the node.
            effects: If given, the node crashes during its next step, after performing this many of
                the step's effects. By default it crashes immediately.
        """
        return self.apply(faults.Kill(node, effects))

    @example("restart('n1', disk='lose')")
    def restart(self, node: NodeId, disk: Literal["keep", "lose"] = "keep") -> bool:
        """Restart a crashed node.

        Args:
            node: The ID of the node.
            disk: "keep" to restart with the existing disk, or "lose" to restart with an empty one.
                A node that loses its disk forgets its votes and promises, which can cause lost
                writes or a second leader. `Restart` explains why, and how to replace such a server
                safely.
        """
        return self.apply(faults.Restart(node, disk))

    def disk_lies(self, node: NodeId, lies: bool = True) -> bool:
        """Make a node's disk acknowledge writes without flushing them.

        A crash then loses the unflushed writes. Pass `lies=False` to flush the cached writes and
        restore normal behavior.
        """
        return self.apply(faults.DiskLies(node, lies))

    def corrupt_disk(self, node: NodeId, field: str, item: int = -1) -> bool:
        """Corrupt a durable field on a node's disk, as if a bit had flipped.

        Args:
            node: The ID of the node.
            field: The name of the durable field.
            item: If the field is a tuple, the index of the item to corrupt.
        """
        return self.apply(faults.CorruptDisk(node, field, item))

    @example("pause('n1'), then run(500) and resume('n1')")
    def pause(self, node: NodeId) -> bool:
        """Pause a node's process. Incoming messages are queued until it resumes."""
        return self.apply(faults.Pause(node))

    def resume(self, node: NodeId) -> bool:
        """Resume a paused node."""
        return self.apply(faults.Resume(node))

    @example("partition(['n1'], ['n2', 'n3'])")
    def partition(self, *groups: Iterable[NodeId]) -> bool:
        """Partition the network, so that messages are delivered only within each group.

        For example, `cluster.partition(["n1", "n2"], ["n3", "n4", "n5"])` separates a minority from
        the majority. A new partition replaces the previous one.

        Args:
            *groups: Lists of node IDs. Every server must be in exactly one group, but a single
                group is separated from all other servers. A client that isn't in any group can
                reach every node.

        Raises:
            BadFault: A server is missing from the groups, or a node is listed twice.
        """
        sides = [_as_group(group) for group in groups]
        if len(sides) == 1 and all(isinstance(item, list | tuple | set) for item in sides[0]):
            sides = [_as_group(group) for group in sides[0]]
        if len(sides) == 1 and (rest := tuple(n for n in self.servers if n not in sides[0])):
            sides.append(rest)
        return self.apply(faults.Partition(tuple(sides)))

    @example("isolate('n1')")
    def isolate(self, node: NodeId) -> bool:
        """Block all messages to and from a node."""
        return self.apply(faults.Isolate(node))

    @example("heal()")
    def heal(self) -> bool:
        """Remove all network faults, and release any held messages."""
        return self.apply(faults.Heal())

    @example("link('n1', 'n2', delay_ms=200)")
    def link(
        self,
        src: NodeId,
        dst: NodeId,
        *,
        block: bool = False,
        loss: float | None = None,
        delay_ms: Delay | None = None,
        duplicate: float | None = None,
        reorder: float | None = None,
    ) -> bool:
        """Change the conditions of one link, in one direction only.

        If an argument is None, the network's default applies.

        Args:
            src: The sending node.
            dst: The receiving node.
            block: Whether to drop every message.
            loss: The probability that a message is lost, from 0 to 1.
            delay_ms: The message delay in ms, as a number, a range (low, high) or a distribution.
            duplicate: The probability that a message is delivered twice.
            reorder: The probability that a message is delayed so that later messages can overtake
                it.
        """
        if isinstance(delay_ms, int | float):
            delay_ms = (delay_ms, delay_ms)
        return self.apply(faults.Link(src, dst, block, loss, delay_ms, duplicate, reorder))

    @example("skew('n1', offset_ms=500)")
    def skew(self, node: NodeId, offset_ms: int = 0, rate: float = 1.0) -> bool:
        """Skew a node's clock.

        Args:
            node: The ID of the node.
            offset_ms: How far the clock is ahead of cluster time. A negative value sets the clock
                back.
            rate: How fast the clock runs. For example, 1.1 is 10% too fast.
        """
        return self.apply(faults.Skew(node, offset_ms, rate))

    def hold_message(self, seq: int) -> bool:
        """Hold an in-flight message. `seq` is the number of the trace event that sent it."""
        return self.apply(faults.HoldMessage(seq))

    def release_message(self, seq: int) -> bool:
        """Release a message that `hold_message` is holding."""
        return self.apply(faults.ReleaseMessage(seq))

    def drop_message(self, seq: int) -> bool:
        """Drop an in-flight message. `seq` is the number of the trace event that sent it."""
        return self.apply(faults.DropMessage(seq))

    def duplicate_message(self, seq: int) -> bool:
        """Duplicate an in-flight message. `seq` is the number of the trace event that sent it."""
        return self.apply(faults.DuplicateMessage(seq))

    # --- new servers ---

    @example("add_server('n6')")
    def add_server(self, node: Node | NodeId) -> None:
        """Add a server to the running cluster and start it, with an empty disk.

        In Raft with `Membership`, `add_server("n6")` also asks the leader to make the server a
        voter, and waits until that change is committed.

        For your own protocol, pass a node. The other nodes aren't notified, so the new server must
        introduce itself, for example by sending a join request from its `on_start`.

        If an identical server already exists, this call does nothing, so it is safe to rerun a
        notebook cell.

        Raises:
            ScenarioError: A different node has the same ID, the protocol's members are fixed, or
                this is a cluster of real servers.
        """
        servers = self._initial_servers()
        peer = servers[0] if isinstance(node, str) else reconfiguration.group_to_join(node, servers)
        if peer is None:
            self._start_server(cast("Node", node))
            return
        group = reconfiguration.reconfigurable(peer)
        newcomer = group.create_joining_server(node)
        if newcomer.id in self.servers:
            self.restart(newcomer.id)
        else:
            self._start_server(newcomer)
        reconfiguration.ask_leader(self, group.membership_change_operation(newcomer.id, joins=True))

    def remove_server(self, node: NodeId) -> None:
        """Remove a voter from a Raft cluster with `Membership`, and then shut the server down.

        The server stays in `servers`, as a crashed node. If it kept running, it could disrupt the
        others with elections, because it may never learn that it was removed.

        Raises:
            ScenarioError: The protocol's members are fixed, or the leader refused the change.
        """
        check_name(node, self.servers)
        group = reconfiguration.reconfigurable(self._initial_node(node))
        reconfiguration.ask_leader(self, group.membership_change_operation(node, joins=False))
        self.kill(node)

    def _initial_nodes(self) -> tuple[Node, ...]:
        """Return the servers and clients as they were created."""
        return self.trace.nodes

    def _initial_servers(self) -> list[Node]:
        return [node for node in self._initial_nodes() if node.id in self.servers]

    def _initial_node(self, name: NodeId) -> Node:
        return next(node for node in self._initial_nodes() if node.id == name)

    def _start_server(self, node: Node) -> None:
        check_nodes([node])
        self.check_running()
        existing = next((n for n in self.trace.nodes if n.id == node.id), None)
        if existing is not None and node.id in self.servers and _is_same_node(existing, node):
            return
        if node.id in self.servers + self.clients:
            raise ScenarioError(
                f"A different node with the ID {node.id} already exists. Give the server another "
                "ID."
            )
        with self.between_rewinds():
            self._add_server(node)

    def _add_server(self, node: Node) -> None:
        """Start a server. An engine that supports this must call `_register_server`."""
        raise ScenarioError(
            f"{node.id} can't join, because only the simulator and the live engine can add servers "
            "to a running cluster. Include it when you create the cluster."
        )

    def _register_server(self, node: Node) -> None:
        self.servers += (node.id,)
        self.trace.meta["classes"][node.id] = type(node).__name__
        self.trace.meta["servers"] = list(self.servers)
        self.trace.meta["joined"] = [*self.trace.meta.get("joined", ()), node.id]
        self.trace.nodes += (node.copy(),)

    # --- clients ---

    def add_client(self, node: Node) -> None:
        """Add a client node to the cluster and start it. The client may run its own workload.

        If an identical client already exists, it keeps running and this call does nothing, so it is
        safe to rerun a notebook cell.

        Raises:
            ScenarioError: A different node already has the same ID.
        """
        if isinstance(node, str):
            raise ScenarioError(
                f"add_client takes a node, such as Client({node!r}, servers=cluster.servers). A "
                f"call such as put('x', 1, client={node!r}) creates its client by itself."
            )
        check_nodes([node])
        existing = next((n for n in self.trace.nodes if n.id == node.id), None)
        if existing is not None and node.id in self.clients and _is_same_node(existing, node):
            return
        if node.id in self.servers + self.clients:
            raise ScenarioError(
                f"A different node with the ID {node.id} already exists. Give the client another "
                "ID."
            )
        with self.between_rewinds():
            self._register_client(node)
            self._add_client(node)

    def _register_client(self, node: Node) -> None:
        self.clients += (node.id,)
        self.trace.meta["clients"] = list(self.clients)
        self.trace.meta["classes"][node.id] = type(node).__name__
        self.trace.nodes += (node.copy(),)

    @example("invoke('n1', Put('x', 1)) or invoke('p1', Propose('Ada'))")
    def invoke(
        self, client: NodeId, operation: Message, limit_ms: float = OPERATION_LIMIT_MS
    ) -> Any:
        """Run an operation through a client, and wait for the result.

        Args:
            client: The ID of a client, which is created if it doesn't exist yet, or of the server
                to ask, like `at` in `put`.
            operation: The operation, such as `Put("x", 1)`.
            limit_ms: How long to wait for the result, in ms of cluster time.

        Returns:
            The operation's result.

        Raises:
            OperationFailed: The operation was rejected and had no effect.
            OperationUnknown: There was no reply, so the operation may or may not have taken effect.
        """
        try:
            with self.between_rewinds():
                self._awaited.append(operation)
            client = self.receiver_of(client, operation)
            result = self._invoke(client, operation, limit_ms)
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
            is_write = isinstance(operation, Put | CompareAndSet)
            read = " Then do a read to find out." if is_write else ""
            raise OperationUnknown(
                f"{operation!r} got no reply {when}. It may or may not have taken effect, and it "
                f"still could. {self._obstacles(client)}{read} If you expected this, catch "
                "OperationUnknown."
            )
        if result.outcome == "fail":
            raise OperationFailed(
                f"{operation!r} was rejected ({result.value!r}) and had no effect."
            )
        return thawed(copy_value(result.value))

    def submit(self, node: NodeId, operation: Message) -> Submitted:
        """Submit an operation without waiting. Its result will appear in `history`."""
        raise ScenarioError(
            f"Real servers don't support submit. Use invoke({node!r}, {operation!r}) instead."
        )

    def receiver_of(self, name: NodeId, operation: Message) -> NodeId:
        """Return the node that gets an operation for `name`, which may be a new client.

        :meta private:
        """
        known = self.servers + self.clients
        if not isinstance(name, str):
            check_name(name, known)
        if self._client_factory is None:
            check_name(name, known, "client")
        if not self._runs_nodes:
            if name not in known and self._client_factory is not None:
                self.add_client(self._client_factory(name, self.servers))
            return name
        routing.check_operation(operation)
        if isinstance(operation, AdminOperation):
            self._check_administration(operation)
        asked = self._initial_node(name) if name in known else None
        if asked is not None and routing.takes(asked, operation):
            routing.check_servers_of(asked, known)
            return name
        servers = self._initial_servers()
        needs_servers = routing.required_cluster(operation)
        if name in self.clients or self._client_factory is None or needs_servers:
            raise routing.refusal(operation, asked, servers)
        if asked is None:
            client = self._client_factory(name, self.servers)
            usable = tuple(server.id for server in servers if routing.serves(server, client))
            if not usable:
                raise routing.refusal(operation, None, servers)
            if name.lower().rstrip(digits) == "n" and "n1" in self.servers:
                warnings.warn(
                    f"There is no server {name}, so {name} is a new client.", stacklevel=4
                )
            if usable != self.servers:
                client = self._client_factory(name, usable)
        else:
            client = self._client_factory(LOCAL_CLIENT + name, (name,))
            if not routing.serves(asked, client) or asked.is_auxiliary_node:
                raise routing.refusal(operation, asked, servers)
        if client.id not in self.clients:
            self.add_client(client)
        return client.id

    def _check_administration(self, operation: AdminOperation) -> None:
        """Refuse an operation whose fields are invalid, or that needs a server that is missing."""
        problem = type_problem(type(operation), vars(operation))
        if problem is None:
            missing = [name for name in operation.required_server_ids() if name not in self.servers]
            if not missing:
                return
            problem = f"There is no server {missing[0]!r}. Call add_server({missing[0]!r})."
        raise OperationFailed(problem)

    def _obstacles(self, client: NodeId) -> str:
        """Say what can be seen to stand in the way of a client's operation."""
        faults = ""
        for health, title in (("dead", "Crashed"), ("paused", "Paused")):
            if down := [node for node in self.servers if self.health(node) == health]:
                faults += f"{title} servers: {', '.join(down)}. "
        faults += self._reach_of(client)
        if not faults and (problem := self._network_problem(client)):
            return f"No server has crashed or is cut off, but {problem}"
        return f"{faults}Make sure that enough servers are up and connected."

    def _network_problem(self, client: NodeId) -> str:
        """Say why a network without partitions may be too slow or too lossy for the servers."""
        problem, trip_ms = "", self._round_trip_ms(client)
        if self.leader() is None and "candidate" in self.roles().values():
            epoch = max(self.status(node).get("epoch") or 0 for node in self.servers)
            problem = f"there is no leader, and election {epoch} is in progress. "
        # An operation takes up to two round trips between servers, as a ballot of Paxos does.
        servers = self._initial_servers() if self._runs_nodes else ()
        if short := routing.short_timeouts(servers, 2 * trip_ms):
            return (
                f"{problem}{'A' if problem else 'a'} round trip takes about {trip_ms:.0f} ms, "
                f"which is probably too slow for {' and '.join(short)}. A timeout should last "
                "several round trips."
            )
        if problem:
            return (
                f"{problem}Check that the election timeout is well above the network's delay, and "
                "that few messages are lost."
            )
        return f"{self.network.loss:.0%} of messages are lost." if self.network.loss else ""

    def _current_links(self) -> Switch:
        switch = Switch(self.network)
        for event in self.trace.of("partition", "isolate", "link", "heal"):
            switch.apply(cast("Fault", event.fault))
        return switch

    def _round_trip_ms(self, client: NodeId) -> float:
        """Return the mean time of a round trip on the slowest link to a server."""
        link = self._current_links().link
        return max(
            mean_ms(link(src, dst)[1].delay_ms) + mean_ms(link(dst, src)[1].delay_ms)
            for src in (client, *self.servers)
            for dst in self.servers
        )

    def _reach_of(self, node: NodeId) -> str:
        """Say which servers a node's machine is cut off from, or else another server's."""
        switch, name = self._current_links(), node.removeprefix(LOCAL_CLIENT)
        for src in (name, *self.servers):
            if cut_off := [dst for dst in self.servers if switch.block_reason(src, dst)]:
                return f"{src} can't reach {', '.join(cut_off)}. "
        return ""

    def _asked(self, key: str, client: NodeId, at: NodeId) -> NodeId:
        """Return the client or server that the arguments of `put` or `get` select."""
        if key in self.servers and client not in (DEFAULT_CLIENT, *self.clients, *self.servers):
            problem = (
                f"This call has the key {key!r} and the client {client!r}. To ask the server "
                f"{key}, write put('x', 1, at={key!r}) or get('x', at={key!r})."
            )
            if not isinstance(client, str):
                raise ScenarioError(problem)
            warnings.warn(problem, stacklevel=4)
        if at == ANY_SERVER:
            return client
        check_name(at, self.servers)
        if not self._runs_nodes:
            raise ScenarioError("Only the simulator and the live engine support at=. Remove it.")
        if client != DEFAULT_CLIENT:
            raise ScenarioError(f"at={at!r} uses that server's own client, so remove client=.")
        return at

    @example("put('x', 1, at='n1')")
    def put(
        self, key: str, value: Any, client: NodeId = DEFAULT_CLIENT, *, at: NodeId = ANY_SERVER
    ) -> None:
        """Write `value` under `key`, and wait until the cluster acknowledges the write.

        Args:
            key: The key.
            value: The new value.
            client: The ID of the client, which is created if it doesn't exist yet.
            at: The server to ask. The request comes from a client on that server's machine, which
                follows a redirect to the leader, but can't cross a partition.
        """
        self.invoke(self._asked(key, client, at), Put(key, value))

    @example("get('x', at='n1')")
    def get(self, key: str, client: NodeId = DEFAULT_CLIENT, *, at: NodeId = ANY_SERVER) -> Any:
        """Read the value of `key`, or None if it was never written. `put` explains `at`."""
        return self.invoke(self._asked(key, client, at), Get(key))

    @example("compare_and_set('x', 1, 2, at='n1')")
    def compare_and_set(
        self,
        key: str,
        expected: Any,
        new: Any,
        client: NodeId = DEFAULT_CLIENT,
        *,
        at: NodeId = ANY_SERVER,
    ) -> bool:
        """If `key` has the value `expected`, set it to `new`. Return True on success."""
        return bool(self.invoke(self._asked(key, client, at), CompareAndSet(key, expected, new)))

    # --- inspection ---

    @property
    def network(self) -> Network:
        """The network with which the cluster started. `link` changes a link while it runs."""
        return self._network

    @network.setter
    def network(self, network: Any) -> None:
        if isinstance(network, Network) and network != getattr(self, "_network", network):
            raise ScenarioError(
                "A running cluster keeps its network. Pass network= to Cluster, or change a link "
                "with a call such as link('n1', 'n2', loss=0.3, delay_ms=50)."
            )
        self._network = network

    @property
    def history(self) -> History:
        """The client operations so far, with their results."""
        return History.of(self.trace)

    @example("status('n1'), or roles() for all servers")
    def status(self, node: NodeId) -> Mapping[str, Any]:
        """Return a node's latest `status()`, a possibly empty mapping with keys such as `role`."""
        if node not in self.last_statuses:
            check_name(node, self.servers + self.clients)
        return self.last_statuses.get(node, {})

    @example("log('n1')")
    def log(self, node: NodeId) -> LogListing:
        """Return a node's log, as a list that prints as a table.

        Each entry has an `index`, a `term` (or ballot or epoch), an `operation`, and `committed`,
        which says whether this node knows that the entry is committed. If `state` returns only the
        node's disk, so does this method.

        Raises:
            ScenarioError: The node keeps no log.
        """
        with self.between_rewinds():
            state = self.state(node)
            current = self._initial_node(node).copy()
        vars(current).update(state)
        return list_log(current)

    def roles(self) -> dict[NodeId, str]:
        """Return each server's role, or "crashed" or "paused" if the server isn't running."""
        down = {"dead": "crashed", "paused": "paused"}
        return {
            node: down.get(self.health(node)) or self.status(node).get("role", "up")
            for node in self.servers
        }

    def leader(self) -> NodeId | None:
        """Return the ID of the current leader, or None if there isn't one.

        If several running nodes claim to be the leader, the one with the highest epoch is returned.
        """
        # This can run after every event, so check the health of only the nodes that claim to lead.
        statuses = ((node, self.status(node)) for node in self.servers)
        leaders = [
            (node, status) for node, status in statuses if status.get("role") in LEADER_ROLES
        ]
        if not leaders:
            _warn_about_enum_leaders(self.last_statuses)
            return None
        up = [
            ((status.get("epoch", 0), status.get("ballot", ())), node)
            for node, status in leaders
            if self.health(node) == "up"
        ]
        return max(up, key=lambda pair: pair[0], default=(0, None))[1]

    def run_until_leader(self, limit_ms: float = 60_000) -> NodeId:
        """Run the cluster until it has a leader, and return the leader's ID.

        Raises:
            LimitReached: No leader was elected within `limit_ms` of cluster time.
        """
        self.run_until(lambda c: c.leader() is not None, limit_ms, "a leader", fail_fast=True)
        leader = self.leader()
        return leader if leader is not None else self.run_until_leader(limit_ms)

    def __dir__(self) -> list[str]:
        names = super().__dir__()
        return [name for name in names if not isinstance(getattr_static(self, name, None), Guess)]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def __repr__(self) -> str:
        up = sum(self.health(node) == "up" for node in self.servers)
        return (
            f"<{self.engine} cluster: {up} of {len(self.servers)} nodes up, {self.now_ms:.0f} ms>"
        )


def _as_group(group: Any) -> tuple[Any, ...]:
    return tuple(group) if isinstance(group, Iterable) and not isinstance(group, str) else (group,)


def node_list(nodes: Iterable[Node]) -> list[Node]:
    """Return a cluster's nodes as a list, or raise ScenarioError if they are something else."""
    if not isinstance(nodes, Iterable):
        name = nodes.__name__ if isinstance(nodes, type) and hasattr(nodes, "group") else "Raft"
        raise ScenarioError(
            f"A cluster needs a list of nodes, not {nodes!r}. Write Cluster({name}.group(3))."
        )
    return list(nodes)


def _is_same_node(first: Node, second: Node) -> bool:
    """Whether two nodes have the same class name and configuration.

    Classes are compared by name because rerunning a notebook cell redefines them.
    """

    def settings(node: Node) -> dict[str, Any]:
        configuration = node.configuration().items()
        return {name: getattr(value, "__code__", value) for name, value in configuration}

    return type(first).__qualname__ == type(second).__qualname__ and settings(first) == settings(
        second
    )


def check_nodes(nodes: list[Node]) -> None:
    """Raise ScenarioError unless `nodes` is a nonempty list of nodes with unique IDs."""
    for node in nodes:
        if not isinstance(node, Node):
            raise ScenarioError(
                f"A cluster is made of nodes, but {node!r} is not a node. Pass instances of a Node "
                "subclass, such as [Raft(name, members=names) for name in names]."
            )
        if type(node.id) is not str or not node.id:
            raise ScenarioError(
                f"{node!r} has the ID {node.id!r}. An ID must be a nonempty string, such as 'n1'."
            )
        for name, value in node.configuration().items():
            if isinstance(value, Iterator) and not isinstance(value, IOBase):
                raise ScenarioError(
                    f"{node}'s `{name}` is an iterator, which would be empty after its first use. "
                    f"Pass `{name}=tuple(...)` instead."
                )
        if assigned := node.unexpanded_initial_state():
            start_from(node, assigned)
    names = [node.id for node in nodes]
    duplicates = sorted({name for name in names if names.count(name) > 1})
    if duplicates:
        raise ScenarioError(f"Two nodes have the ID {duplicates[0]}. Give each node a unique ID.")
    if not nodes:
        raise ScenarioError("A cluster needs at least one node. Pass a list of Node objects.")


def _warn_about_enum_leaders(statuses: Mapping[NodeId, Mapping[str, Any]]) -> None:
    """Warn about a role such as `Role.LEADER`, which doesn't equal the string "leader"."""
    for status in tuple(statuses.values()):  # another thread may update the dict
        role = status.get("role")
        if role in LEADER_ROLES or not isinstance(role, Enum):
            continue
        if str(role.name).lower() in LEADER_ROLES or role.value in LEADER_ROLES:
            warnings.warn(
                f"A node has the role {role!r}, but only the strings 'leader' and 'primary' count "
                "as a leader. Report the role as one of these strings.",
                stacklevel=3,
            )

"""The simulator, which runs a cluster on virtual time with all randomness from a single seed.

The same seed produces exactly the same run on every machine. Simultaneous events are ordered by a
counter, and nothing depends on hash order, real clocks or threads.

Nothing changes between events, so you can inspect the cluster at any point or step through it. You
can also control it manually with `deliver`, `drop` and `fire`, or go back in time with `rewind`.

Start reading at `advance`, the event loop. It pops the next message or timer, and `_run_step` runs
the node's handler and performs the effects. The state that they work on is in other modules:

| module | state |
|---|---|
| `event_queue.py` | the messages in flight and the pending timers |
| `host.py` | one node with its disk and clock, and what it loses in a crash |
| `links.py` | the network and its faults |
| `recording.py` | the trace |
| `rewind.py` | the inputs from which a run can be repeated |
| `checkpoints.py` | copies of all this, from which a repetition can start |
| `pace.py` | playback in real time |
| `limits.py` | how large a run may get |
"""

import gc
import math
import sys
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, nullcontext, suppress
from heapq import heappop, heappush
from operator import attrgetter
from random import Random
from typing import Any, ClassVar, Literal, NoReturn, cast

from clusterlab._runtime.debugging import unobserved
from clusterlab._runtime.locks import RLock
from clusterlab._runtime.waiting import Wait, bind, waiting_for
from clusterlab.core import faults
from clusterlab.core.arguments import example
from clusterlab.core.cluster import BaseCluster, ClientFactory, Condition, Health, Submitted
from clusterlab.core.delays import draw_ms
from clusterlab.core.errors import NodeError, ScenarioError, unknown_receiver
from clusterlab.core.history import Call, Invoke, Invoked, Returned, complete_call
from clusterlab.core.marks import Place
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.network import MessageCopy, Network
from clusterlab.core.node import (
    WORLD,
    Message,
    Node,
    NodeId,
    Note,
    RawEffect,
    Save,
    Send,
    SetTimer,
    Timer,
    handle_event,
)
from clusterlab.core.snapshot import ClusterSnapshot, InFlight, PendingTimer
from clusterlab.core.trace import check_status, no_garbage_collection
from clusterlab.core.trace_events import AnyEvent, EventKind, NoteData, SendData, StateData
from clusterlab.core.values import copy_value
from clusterlab.core.values.frozen import sealed
from clusterlab.core.values.shapes import all_immutable
from clusterlab.sim.checkpoints import CHECKPOINT_INTERVAL, Checkpoint, Checkpoints, World
from clusterlab.sim.event_queue import EventQueue
from clusterlab.sim.host import DUE_MS, Channel, Entry, Host, HostEnv
from clusterlab.sim.limits import CHECK_INTERVAL, check_event_count, check_node_count
from clusterlab.sim.links import Links, apply_message_fault
from clusterlab.sim.pace import SimulationPacer, SlowMotion
from clusterlab.sim.progress import with_progress
from clusterlab.sim.recording import RecordData, Recording
from clusterlab.sim.rewind import Input, journaled, position_of, rerun

PROGRESS_MS_MIN = 1_000
"""Runs shorter than this many ms of virtual time never print progress."""
IDLE_EVENTS_MAX = 200_000
"""A watched simulation pauses after this many events without an input or a wait for it.

The trace keeps every event, so a forgotten notebook would otherwise use up all memory.
"""
_KEPT_BY_REWIND = frozenset(
    (
        "_awaited",
        "_client_factory",
        "demand",
        "lock",
        "_rewind_lock",
        "starting_nodes",
        "_stop_callbacks",
        "speed",
    )
)
"""The attributes of a simulation that don't describe its run. `rewind` replaces all others."""
_IN_CHECKPOINTS = ("servers", "clients", "exact_now_ms", "last_note_seq", "_next_size_check")
"""The attributes with immutable values that a run changes."""


class Simulation(BaseCluster):
    """A cluster that runs deterministically on virtual time.

    It takes the following arguments in addition to those of `Cluster`.

    Args:
        record: Pass False for a faster run with a shorter trace. The trace then contains only
            operations, notes, status changes, starts, errors, faults, and dropped or duplicated
            messages. It omits send, delivery, timer and save events, along with the causal links to
            those events.
        start: Whether to start the nodes. Pass False when continuing from a `ClusterSnapshot`.

    >>> from clusterlab.core.node import Message, Node, volatile
    >>> class Hello(Message):
    ...     pass
    >>> class Greeter(Node):
    ...     friend: str
    ...     greeted: int = volatile(0)
    ...
    ...     def on_start(self):
    ...         self.send(self.friend, Hello())
    ...
    ...     def on_hello(self, src, m):
    ...         self.greeted += 1
    >>> sim = Simulation([Greeter("a", friend="b"), Greeter("b", friend="a")])
    >>> sim.run(20)
    >>> sim.state("a")
    {'greeted': 1}
    """

    engine: ClassVar[str] = "sim"
    has_processes: ClassVar[bool] = False
    _runs_nodes = True
    _trace_class = Recording
    trace: Recording
    pacer: SimulationPacer | None = None
    """:meta private:"""
    slow_motion: SlowMotion | None = None
    """:meta private:"""
    _takes_checkpoints: ClassVar[bool] = True
    _idle_events_max = math.inf
    _used_at_count = 0
    """The length of the trace when playback last started or was waited for."""
    _is_in_condition = False
    """Whether the thread that has the lock is checking a condition, which may itself wait."""
    last_note_seq = -1
    """The latest `note`, `invoke` or `return` event, which saves monitors a search for new ones.

    :meta private:
    """

    def __init__(
        self,
        nodes: Iterable[Node],
        *,
        network: Network | None = None,
        client: ClientFactory | None = None,
        seed: int = 0,
        speed: float = 1.0,
        record: bool = True,
        start: bool = True,
    ) -> None:
        nodes = list(nodes)
        check_node_count(len(nodes))
        super().__init__(nodes, network=network, client=client, seed=seed, speed=speed)
        self.trace.meta["record"] = record
        self.records = self.trace.records
        self.random = Random(seed)
        self._draw = self.random.random
        self.exact_now_ms = 0.0
        self.queue = EventQueue()
        self._next_size_check = CHECK_INTERVAL  # a value of `queue.count`
        self._next_upkeep = CHECKPOINT_INTERVAL  # another such value
        self._checkpoints = Checkpoints()
        self._record = record
        self.can_rewind = start
        self.journal: list[Input] = []
        self.lock = self._rewind_lock = RLock()
        self._stopped = False
        # Copy the nodes, so that the caller can reuse the same list for other clusters.
        self.hosts = {node.id: self._create_host(node) for node in nodes}
        self.links = Links(self.network, self.hosts)
        if start:
            for host in self.hosts.values():
                self._start(host, None)

    @property
    def now_ms(self) -> float:
        """Virtual time in ms."""
        return self.exact_now_ms

    def cluster_time(self) -> float:
        """Return the cluster's time in ms, without rounding.

        :meta private:
        """
        return self.exact_now_ms

    @example("state('n1')")
    def state(self, node: NodeId) -> dict[str, Any]:
        """Return a node's durable and volatile fields.

        If the node has crashed, return the contents of its disk instead.
        """
        with self.lock:
            host = self.host(node)
            if host.alive:
                return host.node.state()
            return {name: copy_value(value) for name, value in host.read_disk().items()}

    def health(self, node: NodeId) -> Health:
        """Return "up", "paused" or "dead" (crashed) for a node."""
        host = self.host(node)
        if not host.alive:
            return "dead"
        return "paused" if host.paused else "up"

    def _create_host(self, node: Node) -> Host:
        return Host(self.cluster_time, node.copy(), self.random, record=self._record)

    def host(self, node: NodeId) -> Host:
        """Return the host that runs a node.

        :meta private:
        """
        if type(node) is not str or node not in self.hosts:
            check_name(node, self.hosts)
        return self.hosts[node]

    def _add_client(self, node: Node) -> None:
        self._join(node.copy())

    def _add_server(self, node: Node) -> None:
        self._join(node.copy(), is_server=True)

    @journaled
    def _join(self, node: Node, *, is_server: bool = False) -> None:
        if is_server:
            self._register_server(node)
        elif node.id not in self.clients:  # a rerun doesn't go through `add_client`
            self._register_client(node)
        self.hosts[node.id] = host = self._create_host(node)
        self._start(host, None)

    # --- time ---

    def _run_to(self, until_ms: float) -> None:
        with Wait(self, f"{until_ms - self.now_ms:,.0f} ms of cluster time") as wait:
            if self._wait_during_playback(lambda: False, until_ms, wait) is not None:
                return
        if self.slow_motion is not None:
            for stop_ms in self.slow_motion.stops(self.exact_now_ms, until_ms):
                self.advance_to(stop_ms)
            return
        if until_ms - self.exact_now_ms < PROGRESS_MS_MIN:
            self.advance_to(until_ms)
            return
        with self.lock, no_garbage_collection():
            for end_ms in with_progress(self.exact_now_ms, until_ms):
                self.advance_to(end_ms)

    def advance_to(self, end_ms: float) -> None:
        """Process all events that are due by `end_ms`, and advance virtual time to that point."""
        if gc.isenabled():  # the fuzzer calls this often, with garbage collection already paused
            with no_garbage_collection():
                return Simulation.advance_to(self, end_ms)
        with self.lock:
            self.check_running()
            self.advance(end_ms)
            self.exact_now_ms = max(self.exact_now_ms, end_ms)
        return None

    def run_until(
        self,
        condition: Condition,
        limit_ms: float = 60_000,
        what: str = "the condition",
        *,
        fail_fast: bool = False,
    ) -> None:
        """Run the cluster until a condition is true. See `BaseCluster.run_until`.

        The condition is checked after every event, or 60 times a second during playback.
        """
        is_true = bind(condition, self)
        with Wait(self, what, condition if fail_fast else None, limit_ms) as wait:
            if not self._run_until_true(is_true, limit_ms, wait):
                detail = "" if self.queue.pending() else ", and no messages or timers are pending"
                raise wait.timeout_error(limit_ms, detail)

    def _run_until_true(self, condition: Callable[[], bool], limit_ms: float, wait: Wait) -> bool:
        """Run until `condition()` is true, and return whether that happened within `limit_ms`."""
        end = self.exact_now_ms + limit_ms
        if (is_met := self._wait_during_playback(condition, end, wait)) is not None:
            return is_met

        def is_done() -> bool:
            nonlocal is_met
            with self.lock:
                is_met = condition()
                return is_met or self.exact_now_ms >= end

        self.check_running()
        is_over = is_done()
        stops = self.slow_motion.stops(self.exact_now_ms, end) if self.slow_motion else (end,)
        for stop in stops:
            with self.lock, no_garbage_collection():
                while not is_over and self.queue.heap and self.queue.heap[0][DUE_MS] <= stop:
                    self.advance(end, once=True)
                    is_over = is_done()
                if is_met:
                    return True
                self.exact_now_ms = max(self.exact_now_ms, stop)
        with self.lock:
            return condition()  # the condition may depend on the time

    # --- rewinding and snapshots ---

    def between_rewinds(self) -> AbstractContextManager[Any]:
        """See `BaseCluster.between_rewinds`.

        :meta private:
        """
        return self.lock

    def _present_place(self) -> Place:
        return Place(len(self.journal), self.exact_now_ms, len(self.records), position_of(self))

    def _place_after(self, count: int, at_ms: float) -> Place:
        time_of = self.trace.time_of
        at_ms = min(at_ms, time_of(count) if count < len(self.records) else self.exact_now_ms)
        at_ms = max(at_ms, time_of(count - 1) if count else 0.0)
        inputs = bisect_left(self.journal, True, key=lambda one: not one.precedes(count, at_ms))
        return Place(inputs, at_ms, count)

    def _places_at(self, at_ms: float) -> tuple[Place, Place]:
        first = bisect_left(self.journal, at_ms, key=attrgetter("at_ms"))
        end = bisect_right(self.journal, at_ms, key=attrgetter("at_ms"))
        count = bisect_right(range(len(self.records)), at_ms, key=self.trace.time_of)
        after = Place(end, at_ms, count, position=sys.maxsize)
        if first == end:
            return after, after
        action = self.journal[first]
        return Place(first, at_ms, action.events_before, action.position), after

    def _go_back(self, place: Place) -> None:
        checkpoints = self._checkpoints.until(place)
        with unobserved(), no_garbage_collection():
            try:
                copy = self._repeated_until(place, checkpoints)
            except ScenarioError:  # a copy of a node may behave differently, as a set's order can
                interrupts = tuple(one for one in checkpoints if one.follows_interrupt)
                if len(interrupts) == len(checkpoints):
                    raise
                copy = self._repeated_until(place, interrupts)
        for host in copy.hosts.values():
            host.env = HostEnv(self.cluster_time, host, copy.random)
        state = {name: v for name, v in vars(copy).items() if name not in _KEPT_BY_REWIND}
        state["_rewinds"] = (*self._rewinds, copy._present_place())
        state["_recovered_at"] = min(self._recovered_at, len(copy.records))
        state["_used_at_count"] = len(copy.records)
        vars(self).update(state)  # in one go, because of interrupts and readers without the lock
        if self.pacer is not None and self.pacer.failed:  # the error is now in the future
            self.start_pacer(self.pacer.speed)

    def _repeated_until(self, place: Place, checkpoints: tuple[Checkpoint, ...]) -> "Simulation":
        """Return a new simulation that has repeated this run, from the last checkpoint if any."""
        joined = {*self.clients, *self.trace.meta.get("joined", ())}
        nodes = [node for node in self.trace.nodes if node.id not in joined]
        copy = Simulation(
            nodes, network=self.network, seed=self.seed, record=self._record, start=not checkpoints
        )
        begin = checkpoints[-1].place.events if checkpoints else 0
        if checkpoints:
            copy.can_rewind, copy._checkpoints = True, Checkpoints(checkpoints)
            copy._restore(checkpoints[-1], self)
        rerun(self, copy, begin, place)
        return copy

    def _offer_checkpoint(self, *, follows_interrupt: bool = False) -> None:
        if not (self.can_rewind and self._takes_checkpoints):
            return
        self._checkpoints.offer(
            Checkpoint(
                self._present_place(),
                World(self.hosts, self.queue, self.links),
                self.random.getstate(),
                {name: getattr(self, name) for name in _IN_CHECKPOINTS},
                dict(self.last_statuses),
                follows_interrupt,
            )
        )

    def _restore(self, checkpoint: Checkpoint, original: "Simulation") -> None:
        """Turn this new simulation into a copy of another one, as it was at a checkpoint."""
        vars(self).update(checkpoint.attributes)
        self.hosts, self.queue, self.links = checkpoint.world.copy()
        self.random.setstate(checkpoint.random_state)
        for host in self.hosts.values():
            host.env = HostEnv(self.cluster_time, host, self.random)
        self.last_statuses = dict(checkpoint.statuses)
        self.journal = original.journal[: checkpoint.place.inputs]
        self._next_upkeep = self.queue.count
        self.trace.begin_with(original.trace, checkpoint.place.events)
        self.trace.take_nodes_from(original.trace, self.servers, self.clients)

    def snapshot(self) -> ClusterSnapshot | None:
        """Return a snapshot of the cluster, from which another simulation can continue."""
        with self.lock:
            hosts = self.hosts
            if any(host.crash_after is not None for host in hosts.values()):
                return None
            timers, copies = [], []
            for due_ms, _, host, channel, m, cause, _ in self.queue.pending():
                if channel is None:
                    timers.append(PendingTimer(host.id, m, due_ms, cause or 0))
                elif channel.src != WORLD:
                    copies.append(InFlight(channel.src, host.id, m, due_ms, cause))
            return ClusterSnapshot(
                now_ms=self.exact_now_ms,
                servers=[hosts[name].node.copy() for name in self.servers],
                clients=[hosts[name].node.copy() for name in self.clients],
                disks={name: host.read_disk() for name, host in hosts.items()},
                dead=frozenset(name for name in hosts if self.health(name) == "dead"),
                paused=frozenset(name for name in hosts if self.health(name) == "paused"),
                in_flight=copies,
                timers=timers,
                clocks={name: host.clock for name, host in hosts.items()},
                faults=tuple(self.links.switch.faults),
                statuses=cast("dict[NodeId, StateData]", dict(self.last_statuses)),
                events=list(self.trace.events),
            )

    # --- playback ---

    def play(self, speed: float | None = None) -> None:
        """Advance virtual time in the background until `halt` is called.

        Args:
            speed: The ratio of virtual time to real time. Defaults to the cluster's speed.

        Raises:
            ScenarioError: The speed is not greater than 0.
        """
        speed = self.speed if speed is None else speed
        if speed <= 0:
            raise ScenarioError(
                f"play({speed}) needs a speed above 0. To stop playback, call halt()."
            )
        self.start_pacer(speed)
        self.demand.require(is_required=False)

    def start_pacer(self, speed: float) -> None:
        """Like `play`, but a clock that moves only on demand stays that way.

        :meta private:
        """
        self.check_running()
        with self.lock:  # a cell and a click may both be here
            self.halt()
            self._used_at_count = len(self.records)
            self.pacer = SimulationPacer(self, speed)

    def pause_when_idle(self) -> None:
        """Apply `IDLE_EVENTS_MAX` to playback. Pausing doesn't change the events of the run.

        :meta private:
        """
        self._idle_events_max = IDLE_EVENTS_MAX

    @property
    def is_idle(self) -> bool:
        """Whether playback is paused until somebody uses the cluster again.

        :meta private:
        """
        last_input = self.journal[-1].events_after if self.journal else 0
        unused = len(self.records) - max(self._used_at_count, last_input)
        return self.pacer is not None and unused >= self._idle_events_max

    def halt(self) -> None:
        """Stop the playback that `play` started."""
        pace, self.pacer = self.pacer, None
        if pace is not None:
            pace.stop()

    def stop(self) -> None:
        """End the simulation. Its trace and history remain readable."""
        with nullcontext() if self.pacer is None else self.lock:  # not in the middle of a tick
            self._stopped = True  # first, or a waiter would go on without playback
            self.halt()
        self._run_stop_callbacks()

    def _wait_during_playback(
        self, condition: Callable[[], bool], end_ms: float, wait: Wait
    ) -> bool | None:
        """During playback, wait for a condition, and return whether it held by `end_ms`.

        Return None if playback isn't running, so that the caller has to advance the time. If an
        event raises an exception, playback stops and the exception is raised here.
        """
        is_met = False

        def is_done() -> bool:
            nonlocal is_met
            with self.lock:
                try:
                    self._is_in_condition = True
                    is_met = is_met or condition()
                finally:
                    self._is_in_condition = False
                return is_met or self.exact_now_ms >= end_ms

        def is_over() -> bool:
            with suppress(Exception):  # the caller's own thread gets the same error
                is_done()
                return is_met
            return True

        def poll() -> None:
            self._used_at_count = len(self.records)
            wait.poll()

        ended = None
        while True:
            with self.lock:  # a change of speed replaces the pacer
                pace = None if self._is_in_condition else self.pacer
            if pace is None or pace is ended:
                return None
            try:
                with self.demand.waiting(end_ms, is_over):
                    if pace.wait(is_done, poll):
                        return is_met
            except Exception:
                if self.pacer is pace and pace.failed:
                    self.halt()
                raise
            ended = pace

    # --- manual stepping ---
    # These methods ignore due times and, except for `step`, don't advance virtual time.
    # Partitions and blocked links still apply.

    def step(self) -> AnyEvent | None:
        """Process the next event.

        Returns:
            The latest trace event, or None if no messages or timers are pending.
        """
        with self.lock:
            self.check_running()
            before = len(self.trace.events)
            while self.queue.heap:
                self.advance(math.inf, once=True)
                if len(self.trace.events) > before or not self._record:
                    return self.trace.events[-1]
            return None

    def pending(self) -> tuple[list[InFlight], list[PendingTimer]]:
        """Return the in-flight messages and the pending timers, each sorted by due time.

        The lists omit held messages. They also omit messages and timers that are queued at a paused
        node.
        """
        messages, timers = [], []
        with self.lock:
            for entry in self.queue.pending():
                node, due_ms = entry.host.id, max(entry.due_ms, self.exact_now_ms)
                if entry.channel is None:
                    timers.append(PendingTimer(node, entry.payload, due_ms))
                else:
                    src = entry.channel.src
                    messages.append(InFlight(src, node, entry.payload, due_ms, entry.cause))
        return messages, timers

    def in_flight(self) -> list[InFlight]:
        """Return the same as `pending()[0]`, without the cost of listing the timers.

        :meta private:
        """
        return self.queue.in_flight(self.exact_now_ms)

    @example("deliver('n1', 'n2', 'RequestVote')")
    @journaled
    def deliver(self, src: NodeId, dst: NodeId, message: str | None = None) -> AnyEvent:
        """Deliver the oldest in-flight message from `src` to `dst` now.

        Args:
            src: The sender. Use "world" for an operation passed to `submit`.
            dst: The receiver.
            message: A class name, such as "RequestVote". If given, only messages of that class are
                considered.

        Returns:
            The `deliver` event, or a `drop` event if the message couldn't be delivered.

        Raises:
            ScenarioError: No such message is in flight, or `dst` is paused.
        """
        host = self._unpaused_host(dst)
        channel, msg, cause = self._remove_message(src, dst, message)
        before = len(self.trace)
        self.arrive(host, channel, msg, cause)
        return self.trace[min(before, len(self.trace) - 1)]

    @example("drop('n1', 'n2', 'AppendEntries')")
    @journaled
    def drop(self, src: NodeId, dst: NodeId, message: str | Message | None = None) -> None:
        """Drop the oldest in-flight message from `src` to `dst`.

        Args:
            src: The sender.
            dst: The receiver.
            message: A class name or a message. If given, only matching messages are considered.

        Raises:
            ScenarioError: No such message is in flight.
        """
        self.host(src)
        _, msg, cause = self._remove_message(src, dst, message)
        self._log_drop(dst, src, msg, "lost", cause)

    @journaled
    def force_deliver(self, src: NodeId, dst: NodeId, msg: Message, cause: int | None) -> None:
        """Deliver a message now, ignoring any network faults.

        If an equal message is in flight, that copy is removed so that the message doesn't arrive
        twice. `cause` is the sequence number of the event that sent the message.
        """
        host = self._unpaused_host(dst)
        with suppress(ScenarioError):
            self._remove_message(src, dst, msg)
        seq = self._log(dst, "deliver", {"src": src, "msg": msg}, cause)
        self._run_step(host, src, msg, seq)

    @example("fire('n1', 'ElectionTimeout')")
    @journaled
    def fire(self, node: NodeId, timer: str | None = None) -> None:
        """Fire a node's next timer now.

        Args:
            node: The ID of the node.
            timer: A class name, such as "ElectionTimeout". If given, only timers of that class are
                considered.

        Raises:
            ScenarioError: No such timer is pending, or the node is paused.
        """
        host = self._unpaused_host(node)
        entry = self.queue.next_timer(host, timer)
        self.fire_timer(host, entry.payload, entry.cause)

    def _unpaused_host(self, node: NodeId) -> Host:
        host = self.host(node)
        if host.paused:
            raise ScenarioError(f"{node} is paused, so it can't handle events. Resume it first.")
        return host

    def _remove_message(
        self, src: NodeId, dst: NodeId, message: str | Message | None
    ) -> tuple[Channel, Message, int | None]:
        """Remove the oldest matching message from the heap. Return its link, message and cause."""
        host = self.host(dst)
        if src != WORLD:
            self.host(src)
        return self.queue.remove_oldest(src, host, message)

    # --- clients ---

    @example("submit('n1', Put('x', 1))")
    def submit(self, node: NodeId, operation: Message) -> Submitted:
        """Submit an operation without waiting. Its result will appear in `history`."""
        with self.lock:
            self.submit_at(self.receiver_of(node, operation), operation)
        return Submitted()

    def _invoke(self, node: NodeId, operation: Message, limit_ms: float) -> Returned | None:
        with waiting_for(self, node, limit_ms) as wait:
            call = self.submit_at(node, operation)
            self._run_until_true(lambda: call.result is not None, limit_ms, wait)
            return call.result

    def _initial_nodes(self) -> tuple[Node, ...]:
        """A run that was resumed from a snapshot may know only the nodes as they are now."""
        initial = {node.id: node for node in self.trace.nodes}
        return tuple(initial.get(name, host.node) for name, host in self.hosts.items())

    def submit_at(self, node: NodeId, operation: Message) -> Call:
        """Submit an operation to exactly this node, and return its call.

        :meta private:
        """
        return self._enqueue(self.host(node).id, sealed(Invoke(operation)))

    @journaled
    def _enqueue(self, node: NodeId, invoke: Invoke) -> Call:
        call, host = Call(invoke.operation), self.hosts[node]
        host.calls.append(call)
        self.queue.push(self.exact_now_ms, host, Channel(WORLD, host), invoke, None)
        return call

    # --- faults ---

    @journaled
    def apply_validated(self, fault: faults.Fault) -> bool:
        """Inject a valid fault, and return whether it took effect.

        :meta private:
        """
        if isinstance(fault, faults.MessageFault):
            return apply_message_fault(fault, self.queue, self.trace, self.exact_now_ms)
        host = self.hosts.get(fault.affected_node or "")
        if host is not None:
            if not faults.has_effect(fault, self.health(host.id)):
                return False
            if isinstance(fault, faults.DiskFault) and not fault.change_disk(host):
                return False
            if isinstance(fault, faults.Kill) and fault.effects is not None:
                host.crash_after = fault.effects  # recorded when the node crashes
                return True
        seq = self.trace.append(self.exact_now_ms, fault.affected_node, fault.kind, fault.data())
        self.links.apply(fault)
        if host is not None:
            self._apply_to_host(host, fault, seq)
        elif isinstance(fault, faults.Heal):
            for held in list(self.queue.held):
                self.queue.release(held, self.exact_now_ms)
        return True

    @journaled
    def cancel_pending_kills(self) -> None:
        """Cancel each `Kill` with `effects` whose node hasn't crashed yet.

        :meta private:
        """
        for host in self.hosts.values():
            host.crash_after = None

    def _apply_to_host(self, host: Host, fault: faults.Fault, seq: int) -> None:
        match fault:
            case faults.Kill():
                self._crash(host)
            case faults.Restart(disk=disk):
                host.restart(keep_disk=disk == "keep")
                self._start(host, seq)
                host.corrupted = ()  # kept until now, since monitors may read them at the start
            case faults.Pause():
                host.paused = True
            case faults.Resume():
                host.paused = False
                self.queue.put_back(host.missed)
                host.missed.clear()
            case faults.Skew():
                self.queue.rescale_timers(host, host.clock.rate / fault.rate, self.exact_now_ms)
                host.set_clock(fault.clock(self.exact_now_ms))

    def _crash(self, host: Host) -> None:
        host.crash(self.queue.count_submitted(host) if host.calls else 0)
        for _, _, _, channel, msg, cause, _ in host.missed:
            # Messages queued at a paused node are lost if the node crashes.
            if channel is not None and channel.src != WORLD:
                self._log_drop(host.id, channel.src, msg, "dead", cause)
        host.missed.clear()

    # --- the event loop ---
    # This is the hot path. To keep it fast, trace events are built only when they are read (see
    # `recording.py`), and fault-free links bypass the full network model.

    def advance(self, end_ms: float, *, once: bool = False) -> None:
        """Process all events that are due by `end_ms`. If `once` is true, process only one.

        :meta private:
        """
        queue = self.queue
        heap, removed = queue.heap, queue.removed
        record, records = self._record, self.records
        try:
            while heap and heap[0][DUE_MS] <= end_ms:
                if queue.count >= self._next_upkeep:
                    self._do_upkeep()
                entry = heappop(heap)
                due_ms, number, host, channel, m, cause, _ = entry
                if removed and number in removed:
                    removed.discard(number)
                    continue
                if channel is None and host.timers.get(m) != number:
                    continue  # the timer was canceled or reset, or the node crashed
                # Entries queued at a paused node may be overdue. (max() is ten times slower.)
                if due_ms > self.exact_now_ms:  # noqa: PLR1730
                    self.exact_now_ms = due_ms
                if host.paused:
                    host.missed.append(entry)
                elif channel is not None and (channel.delay_range is None or not host.alive):
                    self.arrive(host, channel, m, cause)
                else:
                    seq = None
                    if record:
                        seq = len(records)
                        # Record the current time, since the entry may have been queued at a paused
                        # node. Compare by identity, because 5 and 5.0 serialize differently.
                        records.append(
                            entry
                            if due_ms is self.exact_now_ms
                            else (self.exact_now_ms, *entry[1:])
                        )
                    if channel is None:
                        del host.timers[m]
                        self._run_step(host, None, m, seq)
                    else:
                        self._run_step(host, channel.src, m, seq)
                if once:
                    break
        except KeyboardInterrupt:
            self._offer_checkpoint(follows_interrupt=True)
            raise
        self.trace.update_events()

    def _do_upkeep(self) -> None:
        """Do the occasional work between two steps."""
        if self.queue.count >= self._next_size_check:
            self._check_size()
        self._offer_checkpoint()
        self._next_upkeep = min(self._next_size_check, self.queue.count + CHECKPOINT_INTERVAL)

    def _check_size(self) -> None:
        """Enforce the limit on events. This happens between steps, so the run can continue."""
        self.trace.update_events()
        pending = len(self.queue.heap) + sum(len(host.missed) for host in self.hosts.values())
        check_event_count(self.trace.count_kept(), pending, self.exact_now_ms)
        self._next_size_check = self.queue.count + CHECK_INTERVAL

    def fire_timer(self, host: Host, timer: Timer, cause: int | None) -> None:
        """Fire a pending timer, and run its handler.

        :meta private:
        """
        del host.timers[timer]
        seq = self._log(host.id, "fire", {"timer": timer}, cause) if self._record else None
        self._run_step(host, None, timer, seq)

    def arrive(self, host: Host, channel: Channel, msg: Message, cause: int | None) -> None:
        """Deliver a message that has reached its host, unless it must be dropped.

        :meta private:
        """
        if not host.alive or channel.delay_range is None:
            reason = self.links.drop_reason(host, channel)
            if reason is not None:
                if channel.src == WORLD:
                    host.calls.clear()
                else:
                    self._log_drop(host.id, channel.src, msg, reason, cause)
                return
        seq = None
        if self._record:
            seq = self._log(host.id, "deliver", {"src": channel.src, "msg": msg}, cause)
        self._run_step(host, channel.src, msg, seq)

    def _start(self, host: Host, cause: int | None) -> None:
        self._run_step(host, None, None, self._log(host.id, "start", {}, cause))

    def _log(self, node: NodeId, kind: EventKind, data: RecordData, cause: int | None) -> int:
        records = self.records
        seq = len(records)
        records.append((self.exact_now_ms, node, kind, data, cause))
        self.trace.update_events()
        return seq

    def _log_drop(
        self, dst: NodeId, src: NodeId, msg: Message, reason: str, cause: int | None
    ) -> None:
        self._log(dst, "drop", {"src": src, "msg": msg, "why": reason}, cause)

    # --- a step and its effects ---

    def _run_step(
        self, host: Host, src: NodeId | None, m: Message | None, cause: int | None
    ) -> None:
        """Run one step and perform its effects.

        If the node crashes during the step, only a prefix of the effects is performed.

        `src` and `m` identify the event as in `handle_event`, and `cause` is the event's sequence
        number.
        """
        try:
            effects = handle_event(host.node, src, m, host.env, host.tracker)
        except NodeError as error:
            self._fail(host, error, cause)
        crash_after = host.crash_after
        for effect in effects if crash_after is None else effects[:crash_after]:
            kind = effect[0]
            if kind is Send:
                _, dst, msg = effect
                channel = host.channels.get(dst)
                if channel is not None and channel.delay_range is not None:
                    low_ms, spread_ms = channel.delay_range
                    self._schedule(channel.target, channel, msg, low_ms + self._draw() * spread_ms)
                elif dst == WORLD:
                    self._send_to_world(host, msg, cause)
                else:
                    self._send(host, dst, msg, cause)
            elif kind is SetTimer:
                _, timer, delay = effect
                after_ms = draw_ms(delay, self._draw)
                ms = after_ms / host.clock.rate
                host.timers[timer] = self._schedule(host, None, timer, ms, after_ms)
            else:
                self._perform(host, effect, cause)
        if crash_after is not None:
            host.crash_after = None
            self._log(host.id, "kill", faults.Kill(host.id, crash_after).data(), cause)
            self._crash(host)
        elif host.read_status is not None:
            try:
                status = host.read_status(host.node)
                if status is host.last_status or status == host.last_status:
                    return
                if not all_immutable(status.values()):
                    status = copy_value(dict(status))
            except AttributeError, TypeError:
                check_status(host.node)
                raise
            host.last_status = self.last_statuses[host.id] = status
            self._log(host.id, "state", status, cause)

    def _schedule(
        self, host: Host, channel: Channel | None, m: Message, ms: float, after_ms: float = 0.0
    ) -> int:
        """Schedule and record a message or timer that is due in `ms`. Return its entry number."""
        due_ms = self.exact_now_ms + ms
        if channel is not None:
            # Links are FIFO, so a message never arrives before an earlier one.
            if due_ms < channel.last_due_ms:  # noqa: PLR1730 - max() is ten times slower
                due_ms = channel.last_due_ms
            channel.last_due_ms = due_ms
        queue = self.queue
        queue.count = number = queue.count + 1
        entry: Entry
        if self._record:
            records = self.records
            entry = (due_ms, number, host, channel, m, len(records), after_ms)
            records.append(entry)
        else:
            entry = (due_ms, number, host, channel, m, None, after_ms)
        heappush(queue.heap, entry)
        return number

    def _fail(self, host: Host, error: NodeError, cause: int | None) -> NoReturn:
        """Record a node's error, crash the node, and raise the error."""
        self._log(host.id, "error", {"error": str(error)}, cause)
        self._crash(host)
        raise error

    def _perform(self, host: Host, effect: RawEffect, cause: int | None) -> None:
        """Perform one of the rarer effects: Save, Note or CancelTimer."""
        kind = effect[0]
        if kind is Save:
            _, values = effect
            host.save(values)
            if self._record:
                self._log(host.id, "save", {"values": values}, cause)
        elif kind is Note:
            _, name, details = effect
            data: NoteData = {"name": name, "data": details}
            self.last_note_seq = self._log(host.id, "note", data, cause)
        else:
            _, timer = effect
            if host.timers.pop(timer, None) is not None and self._record:
                self._log(host.id, "cancel_timer", {"timer": timer}, cause)

    def _send(self, host: Host, dst: NodeId, msg: Message, cause: int | None) -> None:
        """Send over a link that has faults or hasn't been used since the last fault."""
        if dst not in self.hosts:
            self._fail(host, unknown_receiver(host.node, msg, dst, self.hosts), cause)
        channel = self.links.channel(host.id, dst)
        channel.delay_range = delay_range = self.links.switch.healthy_delays.get((host.id, dst))
        if delay_range is not None:
            low_ms, spread_ms = delay_range
            self._schedule(channel.target, channel, msg, low_ms + self._draw() * spread_ms)
            return
        copies = self.links.switch.transmit(host.id, dst, self._draw)
        if isinstance(copies, str):
            data: SendData = {"dst": dst, "msg": msg, "delay_ms": None}
            seq = self._log(host.id, "send", data, cause) if self._record else None
            self._log_drop(dst, host.id, msg, copies, seq)
            return
        kind: Literal["send", "duplicate"] = "send"
        for copy in copies:
            cause = self._transmit(channel, msg, copy, kind, cause)
            kind = "duplicate"  # further copies have the send as their cause

    def _transmit(
        self,
        channel: Channel,
        msg: Message,
        copy: MessageCopy,
        kind: EventKind,
        cause: int | None,
    ) -> int | None:
        """Schedule one copy of a message on a possibly faulty link, and return its seq."""
        if kind == "send" and not copy.reordered:
            seq = len(self.records) if self._record else None
            self._schedule(channel.target, channel, msg, copy.delay_ms)
            return seq
        due_ms = self.exact_now_ms + copy.delay_ms
        if not copy.reordered:
            channel.last_due_ms = due_ms = max(due_ms, channel.last_due_ms)
        data: SendData = {
            "dst": channel.target.id,
            "msg": msg,
            "delay_ms": due_ms - self.exact_now_ms,
        }
        if copy.reordered:
            data["reordered"] = True
        recorded = self._record or kind == "duplicate"
        seq = self._log(channel.src, kind, data, cause) if recorded else None
        self.queue.push(due_ms, channel.target, channel, msg, seq)
        return seq

    def _send_to_world(self, host: Host, msg: Message, cause: int | None) -> None:
        """Record the start or result of an operation, and notify the operation's caller."""
        if not isinstance(msg, (Invoked, Returned)):
            self._log(host.id, "send", {"dst": WORLD, "msg": msg, "delay_ms": None}, cause)
            return
        kind: EventKind = "invoke" if isinstance(msg, Invoked) else "return"
        self.last_note_seq = self._log(host.id, kind, msg, cause)
        if host.calls:
            complete_call(host.calls, msg)

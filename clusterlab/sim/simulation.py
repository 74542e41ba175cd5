"""The simulator, which runs a cluster on virtual time with all randomness from a single seed.

The same seed produces exactly the same run on every machine. Simultaneous events are ordered by a
counter, and nothing depends on hash order, real clocks or threads.

Nothing changes between events, so you can inspect the cluster at any point or step through it. You
can also control it manually with `deliver`, `drop` and `fire`.
"""

import heapq
import weakref
from collections.abc import Callable

from clusterlab._runtime.waiting import Wait, bind, waiting_for
from clusterlab.core import faults
from clusterlab.core.cluster import Condition
from clusterlab.core.effects import Clock
from clusterlab.core.errors import BadFault, ScenarioError
from clusterlab.core.history import Call, Invoke, Returned
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import WORLD, Message, NodeId, restart
from clusterlab.core.situation import InFlight, PendingTimer, Situation
from clusterlab.core.trace import no_garbage_collection
from clusterlab.core.values.frozen import sealed
from clusterlab.core.values.tracking import Tracker
from clusterlab.sim.by_hand import Hand
from clusterlab.sim.host import Host, Line
from clusterlab.sim.pace import Pace
from clusterlab.sim.progress import in_parts

LONG_MS = 1_000
"""Runs shorter than this many ms of virtual time never print progress."""


class Simulation(Hand):
    """A cluster that runs deterministically on virtual time.

    It takes the following arguments in addition to those of `Cluster`.

    Args:
        record: Pass False for a faster run with a shorter trace. The trace then contains only
            operations, notes, status changes, starts, errors, faults, and dropped or duplicated
            messages. It omits send, delivery, timer and save events, along with the causal links to
            those events.
        start: Whether to start the nodes. Pass False when continuing from a `Situation`.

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

    _pace: Pace | None = None

    # --- time ---

    def _run_to(self, until_ms: float) -> None:
        with Wait(self, f"{until_ms - self.now_ms:,.0f} ms of cluster time") as wait:
            if self._paced(lambda: self._now >= until_ms, wait):
                return
        if until_ms - self._now < LONG_MS:
            self.advance_to(until_ms)
            return
        with self._lock, no_garbage_collection():
            for end_ms in in_parts(self._now, until_ms):
                self.advance_to(end_ms)

    def advance_to(self, end_ms: float) -> None:
        """Process all events that are due by `end_ms`, and advance virtual time to that point."""
        with self._lock, no_garbage_collection():
            self._check_running()
            self._advance(end_ms)
            self._now = max(self._now, end_ms)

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
            if not self._until(is_true, limit_ms, wait):
                quiet = "" if self._to_come() else ", and no messages or timers are pending"
                raise wait.too_late(limit_ms, quiet)

    def _until(self, condition: Callable[[], bool], limit_ms: float, wait: Wait) -> bool:
        """Run until `condition()` is true, and return whether that happened within `limit_ms`."""
        end = self._now + limit_ms
        held = False

        def over() -> bool:
            nonlocal held
            with self._lock:
                held = condition()
                return held or self._now >= end

        if not self._paced(over, wait):
            with self._lock, no_garbage_collection():
                self._check_running()
                while not over() and self._heap and self._heap[0][0] <= end:
                    self._advance(end, once=True)
                if not held:
                    self._now = max(self._now, end)
                    held = condition()  # the condition may depend on the time
        return held

    def situation(self) -> Situation | None:
        """Return a snapshot of the cluster, from which another simulation can continue."""
        with self._lock:
            hosts = self._hosts
            if any(host.crash_after is not None for host in hosts.values()):
                return None
            timers, flights = [], []
            for due_ms, _, host, line, m, cause, _ in self._to_come():
                if line is None:
                    timers.append(PendingTimer(host.id, m, due_ms, cause or 0))
                elif line.src != WORLD:
                    flights.append(InFlight(line.src, host.id, m, due_ms, cause))
            return Situation(
                now_ms=self._now,
                servers=[hosts[name].node.copy() for name in self.servers],
                clients=[hosts[name].node.copy() for name in self.clients],
                disks={name: host.read() for name, host in hosts.items()},
                dead=frozenset(name for name in hosts if self.health(name) == "dead"),
                paused=frozenset(name for name in hosts if self.health(name) == "paused"),
                flights=flights,
                timers=timers,
                clocks={name: host.clock for name, host in hosts.items()},
                faults=tuple(self._switch.faults),
                shown=dict(self._shown),
                past=list(self.trace.events),
            )

    def play(self, speed: float | None = None) -> None:
        """Advance virtual time in the background until `halt` is called.

        Args:
            speed: The ratio of virtual time to real time. Defaults to the cluster's speed.

        Raises:
            ScenarioError: The speed is not greater than 0.
        """
        self._check_running()
        speed = self.speed if speed is None else speed
        if speed <= 0:
            raise ScenarioError(
                f"play({speed}) needs a speed above 0. To stop playback, call halt()."
            )
        self.halt()
        reference = weakref.ref(self)  # playback must not keep an unused simulation alive

        def advance(ms: float) -> bool:
            playing = reference()
            if playing is not None:
                playing.advance_to(playing._now + ms)
            return playing is not None

        self._pace = Pace(advance, self._lock, speed)

    def halt(self) -> None:
        """Stop the playback that `play` started."""
        pace, self._pace = self._pace, None
        if pace is not None:
            pace.stop()

    def stop(self) -> None:
        """End the simulation. Its trace and history remain readable."""
        self.halt()
        self._stopped = True
        self._tell_stopped()

    def _paced(self, over: Callable[[], bool], wait: Wait) -> bool:
        """During playback, wait until `over()` is true. Return False if playback isn't running.

        If an event raises an exception, playback stops and the exception is raised here.
        """
        pace = self._pace
        if pace is None:
            return False
        try:
            return pace.wait(over, wait.look)
        except Exception:
            if self._pace is pace and pace.failed:
                self.halt()
            raise

    # --- clients ---

    def submit(self, node: NodeId, operation: Message) -> None:
        """Submit an operation without waiting. Its result will appear in `history`."""
        check_name(node, self._hosts)
        self._submit(node, operation)

    def _invoke(self, node: NodeId, operation: Message, limit_ms: float) -> Returned | None:
        with waiting_for(self, node, limit_ms) as wait:
            call = self._submit(node, operation)
            self._until(lambda: call.answer is not None, limit_ms, wait)
            return call.answer

    def _submit(self, node: NodeId, operation: Message) -> Call:
        with self._lock:
            self._check_running()
            invoke = sealed(Invoke(operation))
            call, host = Call(invoke.operation), self._host(node)
            host.calls.append(call)
            self._push(self._now, host, Line(WORLD, host), invoke, None)
            return call

    # --- faults ---

    def _apply(self, fault: faults.Fault) -> bool:
        with self._lock:
            self._check_running()
            if isinstance(fault, faults.MessageFault):
                return self._handle(fault)
            host = self._hosts.get(fault.about or "")
            if host is not None:
                strikes = faults.can_strike(fault, self.health(host.id))
                if not strikes or not host.strike_disk(fault):
                    return False
                if isinstance(fault, faults.Kill) and fault.effects is not None:
                    host.crash_after = fault.effects  # recorded when the node crashes
                    return True
            seq = self.trace.append(self._now, fault.about, fault.kind, fault.data())
            self._change_links(fault)
            if host is not None:
                self._strike(host, fault, seq)
            elif isinstance(fault, faults.Heal):
                for held in list(self._parked):
                    self._release(held)
            return True

    def _cancel_pending_kills(self) -> None:
        with self._lock:
            for host in self._hosts.values():
                host.crash_after = None

    def _strike(self, host: Host, fault: faults.Fault, seq: int) -> None:
        match fault:
            case faults.Kill():
                self._die(host)
            case faults.Restart(disk=disk):
                host.node = restart(host.node, host.read() if disk == "keep" else {})
                host.disk, host.tracker = host.node.saved(), Tracker(host.node)
                host.alive, host.crash_after, host.shown = True, None, None
                self._start(host, seq)
                host.flips = ()  # kept until now, since monitors may read them at the start
            case faults.Pause():
                host.paused = True
            case faults.Resume():
                host.paused = False
                for entry in host.held:  # keep the original due times to preserve the order
                    heapq.heappush(self._heap, entry)
                host.held.clear()
            case faults.Skew(offset_ms=offset_ms, rate=rate):
                self._rescale_timers(host, host.clock.rate / rate)
                host.clock = Clock(offset_ms, rate, self._now)
            case faults.DiskLies() | faults.CorruptDisk() | faults.LinkFault():
                pass  # already applied to the disk or the links
            case _:
                raise BadFault(
                    f"Simulation._strike doesn't handle {fault}. Add a case for it there."
                )

    def _rescale_timers(self, host: Host, factor: float) -> None:
        """Scale the remaining time of a node's timers by `factor` after a clock rate change."""
        for due, _, owner, line, timer, cause, _ in self._to_come():
            if owner is host and line is None:
                due_ms = self._now + (due - self._now) * factor
                host.timers[timer] = self._push(due_ms, host, None, timer, cause)

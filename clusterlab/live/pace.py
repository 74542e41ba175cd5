"""Holds a live cluster's clock, and moves it from one step to the next, for a view.

All processes on a machine read the same clock (`clocks.py`), so holding it stops every timer and
every message at once. The processes keep running, and answer control calls as usual. To move a held
clock, the driver sets it to the next due time, and waits for the process whose step is then due.
That costs a Ray call per step, so a view holds the clock only when it has to.
"""

import math
import time
from collections.abc import Iterable

from clusterlab._runtime.interrupts import deferring_interrupts
from clusterlab._runtime.locks import RLock
from clusterlab.core.pacing import Demand
from clusterlab.live.clocks import RUNNING
from clusterlab.live.collect import Collector
from clusterlab.live.host import Agenda
from clusterlab.live.hosted import HostName
from clusterlab.live.processes import Process, Processes
from clusterlab.live.replies import Reply, pending, reply_to

REPLY_LIMIT_S = 1.0
"""How long a process may take to reply before the clock goes on without it."""
AGENDA_S = 0.05
"""How long the known due times are trusted. An operation from outside may add an earlier one."""


class LivePacer:
    """The `Pacing` of a live cluster."""

    def __init__(
        self, processes: Processes, collector: Collector, demand: Demand, lock: RLock
    ) -> None:
        self._processes, self._collector, self._demand = processes, collector, demand
        self._lock = lock
        self._due_ms: dict[HostName, float] = {}
        self._asked_all_s = -math.inf
        self._behind: dict[int, Reply] = {}
        """The latest call to each incarnation that is too slow to wait for."""
        self._has_stopped = False
        self.is_held = False
        self.error: Exception | None = None  # an exception crashes only its own node
        self.is_paused, self.speed = False, processes.clock.speed
        demand.on_change = self._follow_demand

    @deferring_interrupts()
    def hold(self) -> None:
        """Stop the clock, and let the processes finish the steps that are due."""
        with self._lock:
            self.is_held = True
            self._stop_clock()

    @deferring_interrupts()
    def release(self) -> None:
        """See `Pacing.release`."""
        with self._lock:
            self.is_held = False
            self._follow_demand()

    @deferring_interrupts()
    def _follow_demand(self) -> None:
        with self._lock:
            if self.is_held or self._demand.is_resting:
                if not self._processes.clock.is_held:
                    self._stop_clock()
            elif self._processes.clock.is_held:
                self._set(RUNNING)
                for process in self._running():
                    process.handle.catch_up.remote()  # it has to work out how long to sleep

    def _stop_clock(self) -> None:
        self._set(self._processes.clock.now_ms())
        self._ask(self._running())

    def next_due_ms(self) -> float:
        """Return when the next timer or message is due, or infinity if there is none."""
        with self._lock:
            running = self._running()
            if time.monotonic() - self._asked_all_s > AGENDA_S:
                self._ask(running)
            prompt = (p.name for p in running if p.incarnation not in self._behind)
            return min((self._due_ms.get(name, math.inf) for name in prompt), default=math.inf)

    def move_to(self, at_ms: float) -> None:
        """See `Pacing.move_to`."""
        with self._lock:
            at_ms = min(at_ms, self._demand.limit_ms())
            if at_ms > self._processes.clock.now_ms():  # a trace has whole microseconds
                self._set(math.floor(at_ms * 1000 + 1) / 1000)
            now_ms = self._processes.clock.now_ms()
            self._ask([p for p in self._running() if self._due_ms.get(p.name, 0.0) <= now_ms])

    def count_events(self) -> int:
        """Return the length of the trace, which doesn't end in the middle of a step."""
        return self._collector.flush()

    def stop(self) -> None:
        """Leave the processes alone from now on, because another cluster may reuse them."""
        with self._lock:
            self._has_stopped, self._demand.on_change = True, None

    def _running(self) -> list[Process]:
        if self._has_stopped or not self._processes.connection.is_open:
            return []
        started = (p for p in self._processes.all() if p.has_started and p.alive)
        return [p for p in started if not p.paused and p.machine.is_responsive]

    def _set(self, held_ms: float) -> None:
        if not self._has_stopped:
            self._processes.set_clock(held_ms, self.speed)

    def _ask(self, processes: list[Process]) -> None:
        """Let these processes run the steps that are due, and learn when their next ones are."""
        calls = {}
        for process in processes:
            earlier = self._behind.get(process.incarnation)
            if earlier is not None and not earlier.done():
                continue
            reply = reply_to(process.handle.catch_up.remote())
            if earlier is not None and _agenda_in(earlier) is None:
                self._behind[process.incarnation] = reply
            else:
                calls[reply] = process
        pending(calls, REPLY_LIMIT_S)
        agendas = []
        for reply, process in calls.items():
            if (agenda := _agenda_in(reply)) is None:
                self._behind[process.incarnation] = reply
            else:
                self._behind.pop(process.incarnation, None)
                self._due_ms[process.name] = math.inf
                agendas.append(agenda)
        self._learn(agendas)
        if len(processes) == len(self._running()):
            self._asked_all_s = time.monotonic()

    def _learn(self, agendas: Iterable[Agenda]) -> None:
        for latest_ms, due_ms in agendas:
            if latest_ms > self._processes.clock.now_ms():  # a step began just before the hold
                self._set(latest_ms)
            for name, at_ms in due_ms.items():
                self._due_ms[name] = min(at_ms, self._due_ms.get(name, math.inf))


def _agenda_in(reply: Reply) -> Agenda | None:
    """Return a process's answer, or None if it is late, has crashed or is in a slow handler."""
    return reply.result() if reply.done() and reply.exception() is None else None

"""What the tester measures during a test: the traffic, the faults and its own punctuality."""

import asyncio
import time
from collections import Counter
from dataclasses import dataclass, field
from typing import Any

import psutil

from clusterlab.maelstrom.wire import Body

MAX_TYPES = 200
"""Further types of messages are counted together, in case a node puts data in the type."""
TICK_S = 0.02
ON_TIME_S = 0.01
"""A timer that fires later than this counts as late."""
OVERLOADED_SHARE, OVERLOADED_STALL_S, OVERLOADED_CPU = 0.1, 0.25, 0.9
"""The tester is overloaded if it is late this much of the time or at once, or uses a whole core."""

_REPAIRS = ("heal", "restart", "resume", "release_message")


@dataclass
class Traffic:
    """Counts of the faults, and of the messages among nodes and services."""

    types: Counter[str] = field(default_factory=Counter)
    faults: Counter[str] = field(default_factory=Counter)
    dropped: int = 0
    duplicated: int = 0
    cas: int = 0
    """The number of compare-and-set requests that services have handled."""
    failed_cas: int = 0

    def count(self, body: Any, service: str | None) -> None:
        """Count a message, which may be to or from a service."""
        kind = body.get("type") if type(body) is dict else None
        name = kind[:60] if type(kind) is str else "(no type)"
        name = f"{service} {name}" if service else name
        self.types[name if name in self.types or len(self.types) < MAX_TYPES else "(other)"] += 1

    def count_result(self, request: Body, reply: Body) -> None:
        """Count the result of a request to a service."""
        if request.get("type") == "cas":
            self.cas += 1
            self.failed_cas += reply["type"] == "error"

    def count_fault(self, kind: str) -> None:
        """Count a fault that took effect, unless it is a repair."""
        if kind not in _REPAIRS:
            self.faults[kind] += 1


@dataclass
class ScheduleStats:
    """How well the tester kept to its schedule."""

    requested: float = 0
    """The intended number of operations per second. This is 0 in a rerun."""
    operations: int = 0
    duration_s: float = 0
    """The length of the phase in which clients send requests."""
    total_s: float = 0
    """The same, including the recovery and the final reads."""
    waiting_s: float = 0
    """The time in which an operation was due, but every client was waiting for a reply."""
    late_s: float = 0
    """The total time for which the tester was behind, including during the recovery."""
    worst_s: float = 0
    own_cpu: float = 0
    """The share of one core that the tester used while clients were sending requests."""
    machine_cpu: float = 0
    """The share of all cores that was in use during that time."""

    @property
    def rate(self) -> float:
        """The achieved number of operations per second."""
        return self.operations / self.duration_s if self.duration_s else 0

    @property
    def is_overloaded(self) -> bool:
        """Whether the tester's own delays were large enough to affect the results."""
        return (
            self.worst_s > OVERLOADED_STALL_S
            or self.late_s > OVERLOADED_SHARE * max(1, self.duration_s, self.total_s)
            or (self.own_cpu > OVERLOADED_CPU and self.duration_s > 1)
        )


class LagMonitor:
    """Measures how late the event loop is. Messages are delayed by as much as its timers are."""

    def __init__(self, load: ScheduleStats) -> None:
        self._load, self._loop = load, asyncio.get_running_loop()
        self._start_s, self._own_s = self._loop.time(), time.thread_time()
        self._machine = psutil.cpu_times()
        self._timer = self._loop.call_later(TICK_S, self._tick)

    def _measure(self) -> None:
        late_s = self._loop.time() - self._timer.when()
        self._load.worst_s = max(self._load.worst_s, late_s)
        self._load.late_s += late_s if late_s > ON_TIME_S else 0

    def _tick(self) -> None:
        self._measure()
        self._timer = self._loop.call_later(TICK_S, self._tick)

    def end_requests(self) -> None:
        """Note that the clients have stopped starting operations."""
        load, machine = self._load, psutil.cpu_times()
        load.duration_s = self._loop.time() - self._start_s
        load.own_cpu = (time.thread_time() - self._own_s) / max(load.duration_s, TICK_S)
        if (total_s := sum(machine) - sum(self._machine)) > 0:
            load.machine_cpu = 1 - (machine.idle - self._machine.idle) / total_s

    def stop(self) -> None:
        """Stop measuring."""
        self._measure()
        self._load.total_s = self._loop.time() - self._start_s
        self._timer.cancel()

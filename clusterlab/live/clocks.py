"""The cluster's clock and the nodes' clocks.

The cluster's clock is scaled by `speed`, and each node's clock can be skewed. The processes on a
machine read the cluster's clock from one small file in shared memory, so they all notice at once
when it is held (`pace.py`). So does a process that was paused or very busy at the time.
"""

import mmap
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from random import Random
from typing import Any, Self

from clusterlab.core.effects import Clock, Env, local_time

CLOCK_FILE = "clock"
RUNNING = -1.0
"""The value of `held_ms` while the clock isn't held."""
_HELD_MS, _BEGIN_S, _SPEED = range(3)
_FILE_BYTES = 3 * 8


class ClusterClock:
    """Cluster time: the time since `begin_s` on the monotonic clock, multiplied by `speed`.

    While the clock is held, it shows a fixed time instead.
    """

    def __init__(self, begin_s: float, speed: float = 1.0) -> None:
        self._setting: Any = [RUNNING, begin_s, speed]

    @classmethod
    def shared(cls, folder: Path) -> Self:
        """Return the clock that all processes with this folder share."""
        clock = cls(0.0)
        with (folder / CLOCK_FILE).open("a+b") as file:
            file.truncate(_FILE_BYTES)
            clock._setting = memoryview(mmap.mmap(file.fileno(), _FILE_BYTES)).cast("d")
        return clock

    @property
    def speed(self) -> float:
        """The ratio of cluster time to real time while the clock runs."""
        return float(self._setting[_SPEED])

    @property
    def is_held(self) -> bool:
        """Whether the clock stands still."""
        return bool(self._setting[_HELD_MS] != RUNNING)

    def set(self, held_ms: float, begin_s: float, speed: float) -> None:
        """Hold the clock at a time, or let it run. Readers never see half of the change."""
        if held_ms == RUNNING:
            self._setting[_BEGIN_S], self._setting[_SPEED] = begin_s, speed
        self._setting[_HELD_MS] = held_ms

    def now_ms(self) -> float:
        """Return the cluster time in ms, truncated to whole microseconds as in a trace."""
        setting = self._setting
        held_ms: float = setting[_HELD_MS]
        if held_ms != RUNNING:
            return held_ms
        # Calling round() would double the cost of this method.
        return int((time.monotonic() - setting[_BEGIN_S]) * setting[_SPEED] * 1e6) / 1000

    def seconds(self, ms: float) -> float:
        """Convert `ms` of cluster time to seconds of real time, as long as the clock runs."""
        return ms / self.speed / 1000


def set_shared_clock(folder: Path, held_ms: float, begin_s: float, speed: float) -> None:
    """Set the clock of the processes on this machine."""
    ClusterClock.shared(folder).set(held_ms, begin_s, speed)


class LiveEnv(Env):
    """The clock and the source of randomness for one live node.

    During a step, the clock is frozen at the time that the trace records for that step. A node that
    reads the clock twice gets the same value both times, and a replay of the trace sees that value
    too.
    """

    __slots__ = ("_on_choice", "_random", "at_ms", "clock")

    def __init__(self, random: Random, clock: Clock, on_choice: Callable[[int], None]) -> None:
        super().__init__()
        self._random = random
        self._on_choice = on_choice
        self.clock = clock
        self.at_ms = 0.0
        """The cluster time at which the current step began. The host sets it."""

    @property
    def now_ms(self) -> int:
        """The time at which the current step began, in ms on the node's own clock."""
        return local_time(self.at_ms, self.clock)

    def choose[T](self, options: Sequence[T]) -> T:
        """Pick an option using the node's own random number generator, and report its index."""
        index = int(self._random.random() * len(options))
        self._on_choice(index)
        return options[index]

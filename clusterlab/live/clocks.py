"""The cluster's clock and the nodes' clocks.

The cluster's clock is scaled by `speed`, and each node's clock can be skewed.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from random import Random
from typing import NamedTuple, TypeVar

from clusterlab.core.effects import Clock, Env, local_time

T = TypeVar("T")


class ClusterClock(NamedTuple):
    """Cluster time: the time since `begin_s` on the monotonic clock, multiplied by `speed`."""

    begin_s: float
    speed: float = 1.0

    def now_ms(self) -> float:
        """Return the cluster time in ms, truncated to whole microseconds as in a trace."""
        # Calling round() would double the cost of this method.
        return int((time.monotonic() - self.begin_s) * self.speed * 1e6) / 1000

    def seconds(self, ms: float) -> float:
        """Convert `ms` of cluster time to seconds of real time."""
        return ms / self.speed / 1000


class LiveEnv(Env):
    """The clock and the source of randomness for one live node.

    During a step, the clock is frozen at the time that the trace records for that step. A node that
    reads the clock twice gets the same value both times, and a replay of the trace sees that value
    too.
    """

    __slots__ = ("_random", "at_ms", "clock")

    def __init__(self, random: Random, clock: Clock) -> None:
        super().__init__()
        self._random = random
        self.clock = clock
        self.at_ms = 0.0
        """The cluster time at which the current step began. The host sets it."""

    @property
    def now_ms(self) -> int:
        """The time at which the current step began, in ms on the node's own clock."""
        return local_time(self.at_ms, self.clock)

    def choose(self, options: Sequence[T]) -> T:
        """Pick an option using the node's own random number generator."""
        return options[int(self._random.random() * len(options))]

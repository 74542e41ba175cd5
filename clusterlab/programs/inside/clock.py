"""A program's clocks, which move only when the simulator says so."""

import math
from random import Random

NS_PER_S = 1_000_000_000
NS_PER_MS = 1_000_000
WALL_START_NS = 1_767_225_600 * NS_PER_S
"""Every run starts at midnight UTC on January 1, 2026."""
MONOTONIC_START_NS = 1_000 * NS_PER_S
"""The monotonic time while the program is imported, which happens once for all of its nodes."""
UPTIME_MAX_S = 100_000
READING_NS = 1_000
"""Reading the clock takes this long, so readings differ and a loop that watches the clock ends."""


class Clock:
    """The wall clock, which follows the node's clock, and a monotonic clock.

    As on Linux, the monotonic clock drifts with the wall clock and keeps running while the process
    is paused, but doesn't jump when the wall clock is set. Its zero differs with every boot.

    Args:
        speed: How many milliseconds pass for the program in one simulated millisecond.
    """

    def __init__(self, speed: float) -> None:
        self._ns_per_node_ms = speed * NS_PER_MS
        self._node_ms = self._passed_ms = 0
        self.now_ns = MONOTONIC_START_NS
        """The monotonic time of the current input."""
        self._last_reading_ns = self._cpu_ns = 0

    def boot(self, seed: int, node_ms: int, jumped_ms: int) -> None:
        """Start the monotonic clock at an arbitrary time, but after any reading by an import."""
        self.set(node_ms, jumped_ms)
        self.now_ns = (
            MONOTONIC_START_NS + Random(f"clock {seed}").randrange(1, UPTIME_MAX_S) * NS_PER_S
        )

    def set(self, node_ms: int, jumped_ms: int) -> None:
        """Follow the node's clock, which has jumped by a total of `jumped_ms`."""
        passed_ms = node_ms - jumped_ms
        self.now_ns += math.ceil(max(0, passed_ms - self._passed_ms) * self._ns_per_node_ms)
        self._node_ms, self._passed_ms = node_ms, passed_ms

    def monotonic_ns(self) -> int:
        """Read the monotonic clock."""
        self._last_reading_ns = max(self.now_ns, self._last_reading_ns + READING_NS)
        return self._last_reading_ns

    def time_ns(self) -> int:
        """Read the wall clock."""
        since_input_ns = self.monotonic_ns() - self.now_ns
        return WALL_START_NS + round(self._node_ms * self._ns_per_node_ms) + since_input_ns

    def cpu_ns(self) -> int:
        """Read the process's CPU time. Waiting adds nothing, and neither does computing."""
        self.monotonic_ns()
        self._cpu_ns += READING_NS
        return self._cpu_ns

    def after(self, seconds: float) -> int:
        """Return the monotonic time that is `seconds` from now."""
        return max(self.now_ns, self._last_reading_ns) + math.ceil(seconds * NS_PER_S)

    def node_ms_until(self, deadline_ns: int) -> int:
        """Return the delay for a timer on the node's clock."""
        return max(1, math.ceil((deadline_ns - self.now_ns) / self._ns_per_node_ms))

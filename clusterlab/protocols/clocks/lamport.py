"""Lamport clocks, which give every effect a higher timestamp than its cause.

Event A **happened before** event B if A could have caused B. That is the case if A came before B on
the same node, if A sent a message that B received, or if a chain of such steps leads from A to B.

Source: Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", 1978.
"""

from clusterlab.core.node import durable
from clusterlab.protocols.clocks.store import ClockStore


class LamportStore(ClockStore):
    """A store whose clock is a single counter that ignores physical time."""

    time: int = durable(0)

    def tick(self) -> None:
        """Lamport, IR1: "Each process Pi increments Ci between any two successive events"."""
        self.time += 1

    def receive_timestamp(self, time: int) -> None:
        """Lamport, IR2: advance past both the local time and the message's timestamp."""
        self.time = max(self.time, time) + 1

    def current_timestamp(self) -> int:
        """Return the counter, which is the timestamp for a write."""
        return self.time

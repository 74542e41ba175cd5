"""A single-threaded server whose cache is cold after a promotion.

Source: GitHub, "Availability this week" (2012). In that incident, a busy primary failed a health
check. The standby that replaced it had a cold cache and was even slower, so the primary role
flapped between the two.

Handlers run in zero time, so service time is modeled with a queue and a timer. Health checks wait
in the same queue as requests, so they measure the server's load instead of its liveness.
"""

from typing import Any

from clusterlab.core.node import Message, NodeId, Timer, volatile
from clusterlab.protocols.replication.modes import Asynchronous


class WorkDone(Timer):
    """Fires when the message at the head of the queue has finished its service time."""


class Busy(Asynchronous):
    """A server that processes queued requests one at a time.

    Args:
        service_ms: The time to process a request with a warm cache.
        cold_ms: The time to process a request with a cold cache.
        cache_requests: How many requests it takes to warm the cache after a promotion. The first
            primary starts with a warm cache.
    """

    service_ms: int = 10
    cold_ms: int = 25
    cache_requests: int = 100

    queue: tuple[tuple[NodeId, Message], ...] = volatile(())
    served: int = volatile(0)  # requests since it was promoted

    def on_message(self, src: NodeId, m: Message) -> None:
        """Queue requests and health checks. Other messages, such as replication, skip the queue."""
        if type(m).__name__ in ("Request", "Lead"):
            self.queue = (*self.queue, (src, m))
            if len(self.queue) == 1:
                self.set_timer(WorkDone(), self.service_time_ms(m))
        else:
            super().on_message(src, m)

    def on_work_done(self, t: WorkDone) -> None:
        """Handle the message at the head of the queue, and start on the next message."""
        (src, m), self.queue = self.queue[0], self.queue[1:]
        super().on_message(src, m)
        if type(m).__name__ == "Request":
            self.served += 1
        if self.queue:
            self.set_timer(WorkDone(), self.service_time_ms(self.queue[0][1]))

    def service_time_ms(self, m: Message) -> int:
        """Return the service time for a message, in milliseconds."""
        if type(m).__name__ != "Request" or self.role != "leader":
            return 0
        return self.service_ms if self.is_warm() else self.cold_ms

    def is_warm(self) -> bool:
        """Return whether the cache is warm."""
        return self.epoch == 1 or self.served >= self.cache_requests

    def become_primary(self) -> None:
        """Start serving with a cold cache, because earlier requests went to another server."""
        self.served = 0
        super().become_primary()

    def status(self) -> dict[str, Any]:
        return {**super().status(), "label": f"{len(self.queue)} queued"}

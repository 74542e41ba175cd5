"""A server with a fixed number of worker slots and a request queue.

Handlers take no simulated time, so work is modeled as a timer that fires when a request is done.

Overload shows up in the queue. A bounded queue sheds load by rejecting requests when it is full.
`newest_first` and `queue_timeout_ms` keep the server from working on requests whose users have
given up. They follow Facebook's adaptive LIFO and CoDel (Maurer, "Fail at Scale", 2015).
"""

from collections.abc import Hashable
from functools import cache
from typing import Any

from clusterlab.core.delays import Delay, check_delay, mean_ms, scaled
from clusterlab.core.display import draw
from clusterlab.core.errors import BadValue
from clusterlab.core.node import Node, NodeId, Timer, volatile
from clusterlab.protocols.load_balancing.messages import CheckHealth, Done, Healthy, Rejected, Work


class Finished(Timer):
    """Fires when the request in `slot` is done."""

    slot: int

    is_sent_repeatedly = True
    hashed_field_name = "slot"


finished = cache(Finished)  # timers are immutable, so one instance per slot is enough


class Server(Node):
    """A server that processes up to `slots` requests at a time and queues the rest.

    Args:
        service_ms: The service time per request: a number, a range or a distribution.
        speed: The machine's relative speed. At 0.5, every request takes twice as long.
        slots: The number of requests that can be processed concurrently.
        queue_max: The queue's capacity. Further requests are rejected. None means unbounded.
        newest_first: Whether to serve the queue in LIFO order instead of FIFO.
        queue_timeout_ms: A request that has waited longer than this is rejected when its turn
            comes.
        dependency: The ID of a node that this server depends on. Deep health checks probe it too.
    """

    service_ms: Delay = 10
    speed: float = 1.0
    slots: int = 1
    queue_max: int | None = None
    newest_first: bool = False
    queue_timeout_ms: int | None = None
    dependency: NodeId | None = None

    queue: list[tuple[NodeId, Work, int]] = volatile([])
    working: dict[int, tuple[NodeId, Work]] = volatile({})
    """The sender and the request for each busy slot."""

    def __post_init__(self) -> None:
        check_delay(self, self.service_ms)
        if self.speed <= 0 or self.slots < 1 or (self.queue_max or 0) < 0:
            raise BadValue(
                f"{self} has speed={self.speed}, slots={self.slots}, queue_max={self.queue_max}. "
                "A server needs a speed above 0, at least one slot, and a queue_max of 0 or more."
            )

    def on_work(self, src: NodeId, m: Work) -> None:
        """Start a request, queue it, or reject it if the queue is full."""
        if len(self.working) < self.slots:
            self.begin(src, m)
        elif self.queue_max is not None and len(self.queue) >= self.queue_max:
            self.send(src, Rejected(m, "the queue is full"))
        else:
            self.queue.append((src, m, 0 if self.queue_timeout_ms is None else self.now_ms))

    def begin(self, src: NodeId, m: Work) -> None:
        """Occupy a free slot for the request's service time."""
        slot = 0
        while slot in self.working:
            slot += 1
        self.working[slot] = (src, m)
        factor = m.work / self.speed
        self.set_timer(
            finished(slot), self.service_ms if factor == 1.0 else scaled(self.service_ms, factor)
        )

    def on_finished(self, t: Finished) -> None:
        """Respond to a finished request, and start the next request in the queue."""
        src, m = self.working.pop(t.slot)
        self.finish(src, m)
        while self.queue and len(self.working) < self.slots:
            waited = self.queue.pop(-1 if self.newest_first else 0)
            if (
                self.queue_timeout_ms is not None
                and self.now_ms - waited[2] > self.queue_timeout_ms
            ):
                self.send(waited[0], Rejected(waited[1], "it waited too long"))
            else:
                self.begin(waited[0], waited[1])

    def finish(self, src: NodeId, m: Work) -> None:
        """Send the response to a finished request."""
        self.send(src, Done(m, self.compute_result(m)))

    def compute_result(self, m: Work) -> Any:
        """Return the request's result. By default, this is the server's ID."""
        return self.id

    # --- Health checks ---

    def on_check_health(self, src: NodeId, m: CheckHealth) -> None:
        """Answer a health check, or forward a deep check to this server's dependency."""
        if m.deep and self.dependency is not None:
            self.send(self.dependency, CheckHealth(m.who))
        else:
            self.send(src, Healthy(m.who))

    def on_healthy(self, src: NodeId, m: Healthy) -> None:
        """Pass the deep health check, now that the dependency has replied."""
        self.send(m.who, m)

    # Caching this result for each queue length would save only 2% of the cost of a traced request.
    def gauges(self) -> dict[str, Any]:
        return {"role": "server", "waiting": len(self.queue), "working": len(self.working)}

    def drawing(self) -> list[draw.Figure]:
        return [draw.Queue(self.queue, self.working, slots=self.slots, limit=self.queue_max)]


class AdmissionControl(Server):
    """A server that immediately rejects requests that it can't finish in time.

    An early rejection costs almost nothing, and lets the client try another server (Beyer et al.,
    "Site Reliability Engineering", 2016, chapter 21). The server estimates completion times from
    its mean service time.

    Args:
        deadline_ms: The maximum time from a request's arrival to its completion.
    """

    deadline_ms: int = 1_000

    def on_work(self, src: NodeId, m: Work) -> None:
        """Accept a request if it can meet its deadline, and reject it otherwise."""
        if self.can_meet_deadline(m):
            super().on_work(src, m)
        else:
            self.send(src, Rejected(m, "it would be too late"))

    def can_meet_deadline(self, m: Work) -> bool:
        """Whether the request would meet its deadline, given the work ahead of it."""
        ahead_ms = sum(self.expected_service_ms(request) for request in self.requests_ahead())
        return ahead_ms / self.slots + self.expected_service_ms(m) <= self.deadline_ms

    def requests_ahead(self) -> list[Work]:
        """Return the requests that are running or queued."""
        return [m for _, m in self.working.values()] + [m for _, m, _ in self.queue]

    def expected_service_ms(self, m: Work) -> float:
        """Return the expected service time for a request."""
        return mean_ms(self.service_ms) * m.work / self.speed


class Repaired(Timer):
    """Fires when a crashed server comes back up."""


class Crashes(Server):
    """A server that crashes on a poison request, loses its work, and is down for `repair_ms`."""

    poison: Hashable = 1
    """The key that marks a poison request."""
    repair_ms: int = 5_000
    down: bool = volatile(False)

    def on_work(self, src: NodeId, m: Work) -> None:
        """Crash on a poison request, and ignore all requests while down."""
        if self.down:
            return
        if m.key == self.poison:
            self.down = True
            self.queue.clear()
            for slot in self.working:
                self.cancel_timer(Finished(slot))
            self.working.clear()
            self.set_timer(Repaired(), self.repair_ms)
        else:
            super().on_work(src, m)

    def on_repaired(self, t: Repaired) -> None:
        """Resume serving with an empty queue."""
        self.down = False

    def gauges(self) -> dict[str, Any]:
        return {**super().gauges(), "label": "crashed"} if self.down else super().gauges()


class FailsFast(Server):
    """A server that fails every request instantly, so its load balancer sees it as idle."""

    def on_work(self, src: NodeId, m: Work) -> None:
        """Return an error immediately."""
        self.send(src, Rejected(m, "an error"))

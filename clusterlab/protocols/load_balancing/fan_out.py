"""Scatter-gather: fan a request out to every worker, and combine the responses.

The slowest part determines a request's latency. A delay that is rare for a single worker therefore
becomes common for a request that needs every worker. This is **tail latency amplification**. The
coordinator offers two mitigations from Dean and Barroso, "The Tail at Scale", 2013. With **hedged
requests**, it sends each late part to a second worker. With a deadline, it returns a "good enough"
result without the slowest parts.
"""

from typing import Any, ClassVar

from clusterlab.core.delays import Delay
from clusterlab.core.errors import BadValue
from clusterlab.core.node import NodeId, Timer, volatile
from clusterlab.protocols.load_balancing.fan_out_narrator import FanOutNarrator
from clusterlab.protocols.load_balancing.messages import Done, Rejected, RequestNumbering, Work
from clusterlab.protocols.load_balancing.server import Server


class HedgeDue(Timer):
    """Fires when it is time to send hedged requests for the missing parts."""

    number: int


class DeadlineOver(Timer):
    """Fires when the coordinator should stop waiting for the missing parts."""

    number: int


class Coordinator(RequestNumbering, Server):
    """The leader of a computing cluster, which splits each request among all workers.

    The coordinator is itself a server with a queue. Its own `service_ms` therefore limits the
    cluster's throughput, no matter how many workers there are. It responds with a pair: the number
    of parts received and the total number of parts.

    Args:
        workers: The IDs of the workers. Each worker's data is replicated on the next worker.
        work_per_part: The size of one part relative to the request. Use 1.0 if each worker searches
            its own data, or `1 / len(workers)` if the work itself is divided.
        hedge_ms: How long to wait before also sending each missing part to the next worker. None
            disables hedging.
        deadline_ms: How long to wait before returning a partial result. None waits for all parts.
    """

    workers: tuple[NodeId, ...]
    service_ms: Delay = 0
    work_per_part: float = 1.0
    hedge_ms: int | None = None
    deadline_ms: int | None = None

    origins: dict[int, tuple[NodeId, Work]] = volatile({})
    missing: dict[int, set[int]] = volatile({})
    """The outstanding parts of each request."""
    gathered: int = volatile(0)
    hedges: int = volatile(0)

    narrator_class = FanOutNarrator
    why_phrases: ClassVar = {
        "on_deadline_over": "the deadline passed before all parts of the request had come back",
        "not missing": "{node} had gathered all parts of the request, the last one from {src}",
        "missing": "{node} is still waiting for other parts of this request",
        "missing is None": "{node} no longer has this request open",
        "on_hedge_due": "this part was still missing after {self.hedge_ms} ms",
        "finish": "{node} splits each request into one part for each worker",
    }

    def __post_init__(self) -> None:
        super().__post_init__()
        if not self.workers or isinstance(self.workers, str):
            raise BadValue(
                f"{self} has workers={self.workers!r}. Pass a tuple of at least one node ID."
            )

    def finish(self, src: NodeId, m: Work) -> None:
        """Send one part of the request to each worker."""
        self.gathered = number = self.next_request_number(self.gathered)
        self.origins[number] = (src, m)
        self.missing[number] = set(range(len(self.workers)))
        for part, worker in enumerate(self.workers):
            self.send(worker, Work(number, self.id, part, m.work * self.work_per_part))
        if self.hedge_ms is not None:
            self.set_timer(HedgeDue(number), self.hedge_ms)
        if self.deadline_ms is not None:
            self.set_timer(DeadlineOver(number), self.deadline_ms)

    def on_done(self, src: NodeId, m: Done) -> None:
        """Record a completed part, and respond once all parts are in."""
        number = m.request.number
        missing = self.missing.get(number)
        if missing is None:
            return
        missing.discard(m.request.key)
        if not missing:
            self.respond(number)

    def on_rejected(self, src: NodeId, m: Rejected) -> None:
        """Ignore the error.

        The part stays missing until a hedged request succeeds or the deadline passes.
        """

    def on_hedge_due(self, t: HedgeDue) -> None:
        """Send each missing part to a second worker."""
        for part in sorted(self.missing.get(t.number, ())):
            self.hedge(t.number, part, self.workers[(part + 1) % len(self.workers)])

    def hedge(self, number: int, part: int, worker: NodeId) -> None:
        """Send a hedged request for one part to `worker`."""
        self.hedges += 1
        request = self.origins[number][1]
        self.send(worker, Work(number, self.id, part, request.work * self.work_per_part, 2))

    def on_deadline_over(self, t: DeadlineOver) -> None:
        """Respond with the parts that arrived before the deadline."""
        if t.number in self.missing:
            self.respond(t.number)

    def respond(self, number: int) -> None:
        """Respond to the user with the parts received so far."""
        src, request = self.origins.pop(number)
        count = len(self.workers)
        self.send(src, Done(request, (count - len(self.missing.pop(number)), count)))
        if self.hedge_ms is not None:
            self.cancel_timer(HedgeDue(number))
        if self.deadline_ms is not None:
            self.cancel_timer(DeadlineOver(number))

    def gauges(self) -> dict[str, Any]:
        return {
            **super().gauges(),
            "role": "leader",
            "title": "aggregator",
            "working": len(self.origins),
        }

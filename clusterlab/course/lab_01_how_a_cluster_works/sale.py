"""The shop's website on the day of a sale: a leader that passes each request to one worker.

Requests arrive at regular intervals and take a fixed time, so only the settings decide the result.
"""

from typing import Any

from clusterlab.core.node import Node, NodeId, Timer, volatile
from clusterlab.protocols.load_balancing import Done, Server, Users, Work
from clusterlab.protocols.load_balancing.users import Arrival

MACHINES = ("n1", "n2", "n3", "n4", "n5", "n6")
FORWARD_MS, SEARCH_MS, PAGE_MS = 5, 80, 40
CROWD = ((3, 10), (4, 20), (10, 30))
"""The stages of the sale: how many seconds each lasts, and its requests per second."""
GAPS_MS = tuple(1000 / rate for seconds, rate in CROWD for _ in range(seconds * rate))


class Customers(Users):
    """A crowd that grows in stages."""

    def on_start(self) -> None:
        """Schedule the first request."""
        self.set_timer(Arrival(), GAPS_MS[0])

    def on_arrival(self, t: Arrival) -> None:
        """Send a request, and schedule the next one."""
        number = self._new_number()
        if self._requests_sent < len(GAPS_MS):
            self.set_timer(t, GAPS_MS[self._requests_sent])
        self.issue_request(Work(number, self.id))


class NoAnswer(Timer):
    """Fires when a worker hasn't answered a request within the leader's timeout."""

    request: Work
    worker: NodeId


class Leader(Server):
    """Gives each request to the next worker in turn.

    Args:
        machines: All workers, including those that are switched off.
        count: How many of them are in use.
        retry_ms: How long to wait before asking a second worker. None waits forever.
    """

    machines: tuple[NodeId, ...] = MACHINES
    count: int = 1
    retry_ms: int | None = None

    turn: int = volatile(0)
    unanswered: set[int] = volatile(set())
    suspected: set[NodeId] = volatile(set())
    """The workers that have timed out, and haven't answered anything since."""

    def finish(self, src: NodeId, m: Work) -> None:  # noqa: ARG002 - the request names its user
        """Pass a request on, now that the leader has done its own share of the work."""
        worker = self._next_worker()
        self.unanswered.add(m.number)
        self.send(worker, m)
        if self.retry_ms is not None:
            self.set_timer(NoAnswer(m, worker), self.retry_ms)

    def _next_worker(self) -> NodeId:
        in_use = self.machines[: self.count]
        workers = [worker for worker in in_use if worker not in self.suspected] or in_use
        self.turn += 1
        return workers[self.turn % len(workers)]

    def on_done(self, src: NodeId, m: Done) -> None:
        """Pass a worker's answer to the customer."""
        self.suspected.discard(src)
        self.unanswered.discard(m.request.number)
        self.send(m.request.user, m)

    def on_no_answer(self, t: NoAnswer) -> None:
        """Avoid the silent worker, and send its request to another one."""
        if t.request.number in self.unanswered:
            self.suspected.add(t.worker)
            self.send(self._next_worker(), Work(t.request.number, t.request.user, attempt=2))

    def gauges(self) -> dict[str, Any]:
        """Show the time per request."""
        return {**super().gauges(), "label": f"{self.service_ms} ms each"}


class Worker(Server):
    """A stateless server, which can answer any request."""

    is_on: bool = True

    def gauges(self) -> dict[str, Any]:
        """Show the time per request."""
        label = f"{self.service_ms} ms each" if self.is_on else "off"
        return {**super().gauges(), "label": label}


def website(
    workers: int = 1, pages_built_by: str = "leader", retry_after: int | None = None
) -> list[Node]:
    """Create the customers, the leader and all workers."""
    at_leader_ms = PAGE_MS if pages_built_by == "leader" else 0
    worker_ms = SEARCH_MS + PAGE_MS - at_leader_ms
    return [
        Customers("customers", to=("leader",)),
        Leader("leader", service_ms=FORWARD_MS + at_leader_ms, count=workers, retry_ms=retry_after),
        *(Worker(n, service_ms=worker_ms, is_on=n in MACHINES[:workers]) for n in MACHINES),
    ]

"""An open-loop load generator: requests arrive at a set rate, even if the service is slow.

A closed-loop client waits for each response, so it slows down along with the service and hides an
outage. Real users arrive independently of each other (Schroeder, Wierman and Harchol-Balter, "Open
Versus Closed", 2006). Each request appears in the history with one of three outcomes: `ok` if it
succeeded, `fail` if it was rejected, or `info` if it timed out.
"""

import math
from collections.abc import Hashable
from functools import cache
from typing import Any

from clusterlab.core.delays import Exponential
from clusterlab.core.errors import BadValue
from clusterlab.core.history import Invoke, Invoked, Outcome, Returned
from clusterlab.core.node import WORLD, Message, NodeId, Timer, volatile
from clusterlab.protocols.client import scramble
from clusterlab.protocols.load_balancing.messages import RequestNumbering, Work
from clusterlab.protocols.load_balancing.retries import RetryingClient


class Visit(Message):
    """A request that you send manually, as in `cluster.invoke("users", Visit("ann"))`."""

    key: Hashable = None
    work: float = 1.0


class Arrival(Timer):
    """Fires when the next request arrives."""


USERS_STATUS = {"role": "client", "epoch": 0}


@cache
def interarrival_ms(requests_per_s: float) -> Exponential:
    """Return the distribution of interarrival times for `requests_per_s` requests per second."""
    return Exponential(1000 / requests_per_s)


class Users(RequestNumbering, RetryingClient):
    """A population of users whose requests arrive at random, as a Poisson process.

    Args:
        requests_per_s: The mean number of requests per second. None sends only manual requests.
        keys: The number of distinct keys (sessions or objects). If 0, requests have no key.
        hot_key_fraction: The fraction of requests that go to the hot key 1, on top of its normal
            share.
        requests_max: The total number of requests to send. None means no limit.
        in_history: Whether to record each request in the history. For runs with millions of
            requests, pass False to keep only `counts`.
    """

    requests_per_s: float | None = None
    keys: int = 0
    hot_key_fraction: float = 0.0
    requests_max: int | None = None
    in_history: bool = True

    number: int = volatile(0)  # the latest request's number
    _requests_sent: int = volatile(0)
    counts: dict[Outcome, int] = volatile({})
    by_hand: dict[int, Message] = volatile({})

    def __post_init__(self) -> None:
        super().__post_init__()
        if self.requests_per_s is not None and not 0 < self.requests_per_s < math.inf:
            raise BadValue(
                f"{self} has requests_per_s={self.requests_per_s}. The rate must be a finite "
                "number above 0."
            )

    def on_start(self) -> None:
        """Schedule the first request."""
        if self.requests_per_s is not None:
            self.set_timer(Arrival(), interarrival_ms(self.requests_per_s))

    def on_arrival(self, t: Arrival) -> None:
        """Send a request, and schedule the next one without waiting for the response."""
        assert self.requests_per_s is not None
        if self.requests_max is None or self._requests_sent + 1 < self.requests_max:
            self.set_timer(t, interarrival_ms(self.requests_per_s))
        number = self._new_number()
        self.issue_request(Work(number, self.id, self.key_of(number) if self.keys else None))

    invokable_operation_types = (Visit,)

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Send a manual request."""
        self._new_number()
        visit = m.operation
        if not isinstance(visit, Visit):
            raise BadValue(
                f"{self} can't send {visit!r}. Invoke a Visit instead, such as Visit('ann')."
            )
        self.by_hand[self.number] = visit
        self.send(WORLD, Invoked(visit))
        self.send_attempt(Work(self.number, self.id, visit.key, visit.work))

    def _new_number(self) -> int:
        """Count a request, and return a number that no earlier one had, even before a restart."""
        self._requests_sent += 1
        self.number = self.next_request_number(self.number)
        return self.number

    def issue_request(self, m: Work) -> None:
        """Record a request in the history, and send it."""
        if self.in_history:
            self.send(WORLD, Invoked(m))
        self.send_attempt(m)

    def key_of(self, number: int) -> int:
        """Return a pseudorandom key from 1 to `keys`, the same in every run and engine."""
        draw = scramble(number)
        if self.hot_key_fraction and draw % 10_000 < self.hot_key_fraction * 10_000:
            return 1
        return draw // 10_000 % self.keys + 1

    def succeeded(self, m: Work, value: Any) -> None:
        """Record a successful request."""
        self.end(m, "ok", value)

    def failed(self, m: Work, outcome: Outcome, why: str) -> None:
        """Record a failed request."""
        self.end(m, outcome, why)

    def end(self, m: Work, outcome: Outcome, value: Any) -> None:
        """Count the outcome of a request, and record it in the history."""
        self.counts[outcome] = self.counts.get(outcome, 0) + 1
        if self.by_hand and m.number in self.by_hand:
            self.send(WORLD, Returned(outcome, value, self.by_hand.pop(m.number)))
        elif self.in_history:
            first = m if m.attempt == 1 else Work(m.number, m.user, m.key, m.work)
            self.send(WORLD, Returned(outcome, value, first))

    def gauges(self) -> dict[str, Any]:
        return USERS_STATUS

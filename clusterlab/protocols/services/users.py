"""Users who read and write keys, some of which are far more popular than others.

As in `load_balancing.users`, the load is open loop. The key of rank `r` gets requests in proportion
to `1 / r**skew`. A skew of 1 is Zipf's law, and requests for web pages have a somewhat lower one
(Breslau et al., "Web Caching and Zipf-like Distributions", 1999).
"""

import math
from bisect import bisect
from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass
from functools import lru_cache
from itertools import accumulate
from typing import Any

from clusterlab.core.history import Invoke, Invoked, Outcome, Returned
from clusterlab.core.node import WORLD, Message, NodeId, Timer, volatile
from clusterlab.core.spec import Get, Put
from clusterlab.protocols.client import scramble
from clusterlab.protocols.load_balancing.messages import Done
from clusterlab.protocols.load_balancing.retries import RETRY_TOKENS_MAX
from clusterlab.protocols.load_balancing.ring import stable_hash
from clusterlab.protocols.load_balancing.users import USERS_STATUS, Arrival, interarrival_ms
from clusterlab.protocols.services.messages import Query, Response, Uncertain
from clusterlab.protocols.services.requester import Requester

KEY_SEQUENCES = range(256)
"""The seed of a run picks one of this many pseudorandom sequences of operations."""


@dataclass(frozen=True)
class Spike:
    """A period in which the load is different.

    For example, `Spike(5000, 8000, times=4)` quadruples the load from 5 s to 8 s.

    Args:
        from_ms: When the period begins.
        until_ms: When it ends.
        times: The factor by which the request rate changes. At 0, no requests arrive.
        hot_key_fraction: The fraction of requests that go to the key k1, on top of its normal
            share.
    """

    from_ms: float
    until_ms: float
    _: KW_ONLY
    times: float = 1.0
    hot_key_fraction: float = 0.0


class LoadChanges(Timer):
    """Fires when a spike begins or ends."""


@lru_cache(maxsize=16)
def cumulative_popularity(keys: int, skew: float) -> list[float]:
    """Return, for each rank, the share of requests that go to keys of this rank or a better one.

    >>> [round(share, 2) for share in cumulative_popularity(3, 1.0)]
    [0.55, 0.82, 1.0]
    """
    sums = list(accumulate(rank**-skew for rank in range(1, keys + 1)))
    return [total / sums[-1] for total in sums]


class Population(Requester):
    """The users of a service, who send requests to the first of `routes`.

    `clusterlab.design.Users` describes the arguments, except for this one.

    Args:
        trusts_errors: Whether a rejected request is recorded as having had no effect. That is wrong
            on a network that duplicates messages, because another copy may succeed.
    """

    requests_per_s: float = 0.0
    keys: int = 1_000
    skew: float = 1.0
    hot_key_fraction: float = 0.0
    writes: float = 0.05
    read: Callable[[str], Message] = Get
    write: Callable[[str, str], Message] = Put
    spikes: tuple[Spike, ...] = ()
    idempotency_keys: bool = False
    budget: float | None = None
    trusts_errors: bool = True

    sequence: int = volatile(0)
    retry_tokens: float = volatile(RETRY_TOKENS_MAX)
    counts: dict[Outcome, int] = volatile({})

    def on_start(self) -> None:
        """Pick a sequence of operations, and start the load."""
        self.sequence = stable_hash((self.id, self.choose(KEY_SEQUENCES)))
        self.on_load_changes(LoadChanges())

    def current_load(self) -> tuple[float, float]:
        """Return the request rate and the hot key's fraction, given the spikes in effect now."""
        rate, hot = self.requests_per_s, self.hot_key_fraction
        for spike in self.spikes:
            if spike.from_ms <= self.now_ms < spike.until_ms:
                rate, hot = rate * spike.times, max(hot, spike.hot_key_fraction)
        return rate, hot

    def on_load_changes(self, t: LoadChanges) -> None:
        """Schedule the next request at the new rate, and wait for the next change."""
        rate, _ = self.current_load()
        if rate:
            self.set_timer(Arrival(), interarrival_ms(rate))
        times = [ms for spike in self.spikes for ms in (spike.from_ms, spike.until_ms)]
        if later := [ms for ms in times if self.now_ms < ms < math.inf]:
            self.set_timer(t, math.ceil(min(later)) - self.now_ms)

    def on_arrival(self, t: Arrival) -> None:
        """Send a request, and schedule the next one without waiting for the response."""
        rate, hot_key_fraction = self.current_load()
        if not rate:
            return
        self.set_timer(t, interarrival_ms(rate))
        self.last_number = number = self.next_request_number(self.last_number)
        query = self.query_for(number, self.operation_for(number, hot_key_fraction))
        self.send(WORLD, Invoked(query))
        self.request(self.routes[0].name, query, "end", query)

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Send a request by hand, as in `cluster.invoke("users", Put("k1", 7))`."""
        self.last_number = number = self.next_request_number(self.last_number)
        self.send(WORLD, Invoked(m.operation))
        self.request(self.routes[0].name, self.query_for(number, m.operation), "end", m.operation)

    def operation_for(self, number: int, hot_key_fraction: float) -> Message:
        """Return a pseudorandom read or write. Each write has a value that no other write has."""
        draw = scramble(self.sequence + number)  # its 64 bits are split into three numbers
        if draw % 2**16 < hot_key_fraction * 2**16:
            rank = 1
        else:
            rank = 1 + bisect(cumulative_popularity(self.keys, self.skew), (draw >> 32) / 2**32)
        if (draw >> 16) % 2**16 < self.writes * 2**16:
            return self.write(f"k{rank}", f"{self.id}:{number}")
        return self.read(f"k{rank}")

    def query_for(self, number: int, operation: Message) -> Query:
        """Return a user's request, which is its own origin."""
        origin, key = (self.id, number), getattr(operation, "key", None)
        idempotency_key = origin if self.idempotency_keys else None
        return Query(number, self.id, key, 1.0, 1, operation, origin, idempotency_key)

    def end(self, invoked: Message, response: Response) -> None:
        """Count the outcome of a request, and record it in the history."""
        outcome: Outcome
        if isinstance(response, Done):
            outcome, value = "ok", response.value
            if self.budget is not None:
                self.retry_tokens = min(RETRY_TOKENS_MAX, self.retry_tokens + self.budget)
        else:
            is_certain = self.trusts_errors and not isinstance(response, Uncertain)
            outcome, value = "fail" if is_certain else "info", response.why
        self.counts[outcome] = self.counts.get(outcome, 0) + 1
        self.send(WORLD, Returned(outcome, value, invoked))

    def may_retry(self) -> bool:
        """Spend a retry token if there is a retry budget. Return whether the retry may be sent."""
        if self.budget is None:
            return True
        if self.retry_tokens < 1:
            return False
        self.retry_tokens -= 1
        return True

    def gauges(self) -> dict[str, Any]:
        return USERS_STATUS

"""Measure a service under load.

The measurements include only requests that started in the chosen time window, so you can exclude
the warm-up.

>>> from clusterlab.core.history import History, Operation
>>> from clusterlab.core.node import Message
>>> class Page(Message):
...     number: int
>>> asked = [Operation("u", Page(n), n * 10.0, n * 10.0 + 5 * n, "ok") for n in range(1, 101)]
>>> served = ServiceStats.of(History(asked), within_ms=400)
>>> served.offered, served.answered, served.good, served.median_ms, served.p99_ms
(100, 100, 80, 250.0, 495.0)
"""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from clusterlab.core.history import Operation


def percentile(values: Sequence[float], share: float) -> float:
    """Return a percentile by the nearest-rank method, or nan if there are no values.

    >>> percentile(range(1, 101), 0.99)
    99
    """
    ordered = sorted(values)
    return ordered[max(0, math.ceil(share * len(ordered)) - 1)] if ordered else math.nan


@dataclass(frozen=True)
class ServiceStats:
    """Latency and goodput of the requests that started during one time window."""

    offered: int
    latencies_ms: tuple[float, ...]
    """The latencies of the answered requests, ordered by each request's start time."""
    good: int
    """The number of requests that were answered in time (the goodput)."""

    @classmethod
    def of(
        cls,
        history: Iterable[Operation],
        *,
        since_ms: float = 0.0,
        until_ms: float = math.inf,
        within_ms: float = math.inf,
    ) -> ServiceStats:
        """Measure the requests that started in a time window. `within_ms` is their deadline."""
        offered, latencies = 0, list[float]()
        for operation in history:
            if since_ms <= operation.invoked_ms < until_ms:
                offered += 1
                if operation.outcome == "ok" and operation.returned_ms is not None:
                    latencies.append(operation.returned_ms - operation.invoked_ms)
        return cls(offered, tuple(latencies), sum(ms <= within_ms for ms in latencies))

    @property
    def answered(self) -> int:
        """The number of requests that were answered."""
        return len(self.latencies_ms)

    @property
    def share(self) -> float:
        """The fraction of requests that were answered in time, or 1.0 if there were no requests."""
        return self.good / self.offered if self.offered else 1.0

    @property
    def mean_ms(self) -> float:
        """The mean latency (ms)."""
        return sum(self.latencies_ms) / len(self.latencies_ms) if self.latencies_ms else math.nan

    @property
    def median_ms(self) -> float:
        """The median latency (ms)."""
        return percentile(self.latencies_ms, 0.5)

    @property
    def p95_ms(self) -> float:
        """The 95th percentile of the latency (ms)."""
        return percentile(self.latencies_ms, 0.95)

    @property
    def p99_ms(self) -> float:
        """The 99th percentile of the latency (ms)."""
        return percentile(self.latencies_ms, 0.99)

    def __str__(self) -> str:
        goodput = f"{self.good:,} of {self.offered:,} in time ({self.share:.0%})"
        if not self.latencies_ms:
            return goodput
        return f"{goodput}, median {self.median_ms:.0f} ms, p99 {self.p99_ms:.0f} ms"


def _omitted(stats: ServiceStats) -> str:
    """Return a warning to put after a latency, if it leaves out over 1% of the requests."""
    count = stats.offered - stats.answered
    return f" (omitting {count:,} unanswered)" if count > stats.offered / 100 else ""


# --- queueing theory -----------------------------------------------------------------------------

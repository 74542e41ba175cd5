"""The load shapes of lab 34. Each lasts from 9:50 to 10:30."""

from typing import NamedTuple

MINUTES = 40
MINUTE_MS = 500
"""How much of a view's time stands for one minute."""


class Load(NamedTuple):
    """A morning's traffic, and the results that count as good enough for it."""

    rates: list[int]
    """The requests per second in each minute."""
    tasks: int
    """How many tasks are serving at first."""
    budget: int
    """The highest acceptable bill, in task-minutes."""
    failed_percent_max: int = 1
    sale_minute: int = 1440
    sale_requests_per_s: int = 0
    slow_payments: range = range(0)


def clock(minute: int) -> str:
    """Return the time of day at which a minute begins.

    >>> clock(0), clock(15)
    ('9:50', '10:05')
    """
    hours, minutes = divmod(9 * 60 + 50 + minute, 60)
    return f"{hours}:{minutes:02}"


def _sale(minute: int, rate: int, budget: int) -> Load:
    rates = [200] * minute + [rate] * 10 + [200] * (MINUTES - minute - 10)
    return Load(rates, 3, budget, sale_minute=minute, sale_requests_per_s=rate)


LOADS = {
    "steady": Load([600] * MINUTES, tasks=7, budget=450),
    "slow payments": Load([900] * MINUTES, tasks=13, budget=670, slow_payments=range(8, 30)),
    "sale": _sale(10, 1_200, budget=490),
    "small sale": _sale(21, 600, budget=330),
    "bursts": Load([900, 900, 900, 200, 200] * 4 + [200] * 20, tasks=13, budget=470),
    "rush": Load([min(round(400 * 1.06**n), 1_900) for n in range(MINUTES)], tasks=6, budget=720),
}
OVERLOADS = {
    "a sale that is forecast to bring 5,000 requests per second": _sale(10, 5_000, budget=0),
    "an unannounced rise to 5,000 requests per second": Load([200] * 5 + [5_000] * 35, 3, budget=0),
}
"""Loads that no number of tasks can serve. They test only the database's limit."""
BY_HAND = Load(
    [200] * 10 + [1_200] * 7 + [400] * 8 + [1_600] * 6 + [200] * 9,
    tasks=3,
    budget=420,
    failed_percent_max=5,
)

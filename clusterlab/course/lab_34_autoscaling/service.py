"""A minute-by-minute model of a service's tasks, its database and its bill.

The model works with rates instead of single requests, so it has no randomness, and every result can
be calculated by hand. Requests beyond the capacity fail at once. All constants are our own choice.
"""

from typing import NamedTuple

from clusterlab.core.node import Deliver, Env, run_in_place
from clusterlab.course.lab_34_autoscaling.loads import Load
from clusterlab.protocols.systems.autoscaler import Autoscaler, Metrics

TASK_REQUESTS_PER_S = 100
"""What a task handles with the CPU that it reserves, which is also its hard limit."""
STARTUP_MINUTES = 2
METRICS_AGE_MINUTES = 2
"""One minute to measure an average, and one to deliver it."""
DATABASE_TASKS = 20
"""The database's throughput falls with the square of the serving tasks beyond this number."""
TASKS_MAX = 40
CPU_MS, PAYMENT_MS, SLOW_PAYMENT_MS, TIMEOUT_MS = 10, 40, 400, 1_000


class Minute(NamedTuple):
    """The load and the tasks during one minute."""

    load: int
    serving: int
    starting: int = 0
    draining: int = 0
    payment_ms: int = PAYMENT_MS

    @property
    def desired(self) -> int:
        """The desired count, which the scheduler acts on at once."""
        return self.serving + self.starting

    @property
    def capacity(self) -> float:
        """How many requests per second the tasks and the database can handle together."""
        return TASK_REQUESTS_PER_S * min(self.serving, DATABASE_TASKS**3 / self.serving**2)

    @property
    def failed(self) -> float:
        """How many requests fail per second."""
        return max(0, self.load - self.capacity)

    @property
    def cpu_percent(self) -> float:
        """The CPU that the serving tasks use, as a percentage of the CPU that they reserve."""
        return 100 * (self.load - self.failed) / (self.serving * TASK_REQUESTS_PER_S)

    @property
    def latency_ms(self) -> float:
        """The mean latency of an M/M/1 queue plus that of the payment, up to the timeout."""
        if self.load >= self.capacity:
            return TIMEOUT_MS
        return min(TIMEOUT_MS, CPU_MS / (1 - self.cpu_percent / 100) + self.payment_ms)


class Service:
    """One morning of the shop, under the control of an autoscaler."""

    def __init__(self, load: Load, autoscaler: type[Autoscaler]) -> None:
        self.load = load
        self.minutes: list[Minute] = []
        self.autoscaler = autoscaler("autoscaler")
        self._ready_at = [-1] * load.tasks  # the minute from which each task serves, oldest first

    @property
    def is_over(self) -> bool:
        """Whether the morning has ended."""
        return len(self.minutes) == len(self.load.rates)

    @property
    def bill(self) -> int:
        """The cost so far, in task-minutes."""
        return sum(minute.desired + minute.draining for minute in self.minutes)

    @property
    def failed_percent(self) -> float:
        """The percentage of the requests so far that failed."""
        return 100 * sum(m.failed for m in self.minutes) / sum(m.load for m in self.minutes)

    @property
    def meets_goal(self) -> bool:
        """Whether both the failures and the bill are within the load's limits."""
        return self.failed_percent <= self.load.failed_percent_max and self.bill <= self.load.budget

    def metrics(self, now: int) -> Metrics:
        """Return the newest metrics that are available at the start of a minute."""
        then, load = now - METRICS_AGE_MINUTES, self.load
        past = self.minutes[then] if then >= 0 else Minute(load.rates[0], load.tasks)
        sale = load.sale_minute - now, load.sale_requests_per_s
        return Metrics(past.load, past.serving, past.cpu_percent, past.latency_ms, *sale)

    def decide(self) -> int:
        """Ask the autoscaler for the next minute's desired count."""
        now = len(self.minutes)
        self.autoscaler.desired = len(self._ready_at)
        run_in_place(self.autoscaler, Deliver("metrics", self.metrics(now)), Env(now * 60_000))
        return self.autoscaler.desired

    def run_minute(self, desired: int) -> None:
        """Start tasks or stop the newest ones, and serve a minute of traffic."""
        now, desired = len(self.minutes), min(max(desired, 1), TASKS_MAX)
        draining = sum(at < now for at in self._ready_at[desired:])
        self._ready_at = (self._ready_at + [now + STARTUP_MINUTES] * desired)[:desired]
        serving = sum(at <= now for at in self._ready_at)
        payment_ms = SLOW_PAYMENT_MS if now in self.load.slow_payments else PAYMENT_MS
        minute = Minute(self.load.rates[now], serving, desired - serving, draining, payment_ms)
        self.minutes.append(minute)

    def finish(self) -> Service:
        """Let the autoscaler run the rest of the morning."""
        while not self.is_over:
            self.run_minute(self.decide())
        return self

    def describe(self) -> str:
        """Compare the results with the load's limits."""
        return (
            f"{self.failed_percent:.1f}% of the requests failed (the limit is "
            f"{self.load.failed_percent_max}%), and the bill is {self.bill} task-minutes (the "
            f"budget is {self.load.budget})."
        )

"""The controller that chooses a service's desired count, and the metrics that it sees.

It combines target tracking and a scheduled action (Application Auto Scaling User Guide) with a
stabilization window (Kubernetes, Horizontal Pod Autoscaling). Its numbers suit the shop of lab 34.
"""

from math import ceil

from clusterlab.core.errors import BadValue
from clusterlab.core.node import Message, Node, NodeId, volatile


class Metrics(Message):
    """The averages of the minute that began two minutes ago, and the shop's calendar."""

    requests_per_s: int
    """The offered load, including the requests that failed."""
    tasks: int
    """How many tasks were serving."""
    cpu_percent: float
    latency_ms: float
    minutes_to_sale: int = 1440
    """The time from now until the announced sale opens. It is negative afterward."""
    sale_requests_per_s: int = 0
    """The load that is forecast for that sale."""


class Autoscaler(Node):
    """Chooses the desired count once a minute. Subclasses override `desired_count`."""

    desired: int = volatile(1)
    """The current desired count."""
    history: list[Metrics] = volatile([])
    """All metrics so far, ending with the newest."""

    def on_metrics(self, src: NodeId, m: Metrics) -> None:
        """Record the metrics, and update the desired count."""
        self.history.append(m)
        count = self.desired_count(m)
        if type(count) is not int:
            raise BadValue(
                f"desired_count returned {count!r}. Return a whole number of tasks, and use "
                "`ceil` to round up."
            )
        self.desired = count

    def desired_count(self, m: Metrics) -> int:
        """Return how many tasks the service should have."""
        load = max(past.requests_per_s for past in self.history[-5:])
        if -2 <= m.minutes_to_sale <= 3:
            load = max(load, m.sale_requests_per_s)
        return min(ceil(load / 70), 20)

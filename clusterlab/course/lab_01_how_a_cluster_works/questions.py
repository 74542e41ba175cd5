"""Observations for the prediction questions in lab 01.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from clusterlab.core.cluster import BaseCluster
from clusterlab.course.shop import count_tickets
from clusterlab.experiments.load_balancing.plots import slow_fraction, throughput


def three_shops(cluster: BaseCluster) -> str | None:
    """Report whether a seat that two customers ordered was sold to both."""
    if count_tickets(cluster).sold_twice:
        return "sold-twice"
    return "refused" if any(op.value is False for op in cluster.history.ok()) else None


def worker_dies(cluster: BaseCluster) -> str | None:
    """Report what clients received after a worker crashed."""
    killed = [event for event in cluster.trace.of("kill") if event.node != cluster.leader()]
    if not killed or cluster.leader() is None:
        return None
    later = [op for op in cluster.history if op.invoked_ms > killed[-1].at_ms]
    values = [op.value for op in later if op.outcome == "ok"]
    if not values:
        return "no-answers" if later else None
    return "partial-answers" if any(parts < of for parts, of in values) else "full-answers"


def partial_results(cluster: BaseCluster) -> str | None:
    """Report what fraction of the data was missing from the average response."""
    values = [op.value for op in cluster.history.ok()]
    if not values:
        return None
    share = 1 - sum(parts for parts, _ in values) / sum(of for _, of in values)
    return "1-percent" if share < 0.1 else "one-third" if share < 0.4 else "half"


def bottleneck(cluster: BaseCluster) -> str:
    """Report the throughput of eight workers."""
    requests_per_s = throughput(cluster)
    return "forty" if requests_per_s < 50 else "sixty" if requests_per_s < 70 else "eighty"


def fan_out(cluster: BaseCluster) -> str:
    """Report how many requests were slow."""
    share = slow_fraction(cluster, 100)
    if share < 0.3:
        return "1-percent" if share < 0.04 else "10-percent"
    return "60-percent" if share < 0.95 else "always"


def hedge_at_once(cluster: BaseCluster) -> str | None:
    """Report whether hedging every part overloaded the workers."""
    return "overload" if slow_fraction(cluster, 500) > 0.5 else None

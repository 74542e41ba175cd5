"""Observations for the prediction questions in lab 33.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from clusterlab.core.cluster import BaseCluster
from clusterlab.course.shop import count_tickets
from clusterlab.fuzz.report import FuzzReport

FEW = 5
"""How many seats two offices can sell while a leader is being elected."""


def all_five(cluster: BaseCluster) -> str | None:
    """Report which tickets are left after all servers have been down at the same time."""
    down: set[str | None] = set()
    were_all_down = False
    for event in cluster.trace.of("kill", "restart"):
        (down.add if event.kind == "kill" else down.discard)(event.node)
        were_all_down |= down >= {*cluster.servers}
    if not were_all_down or cluster.leader() is None:
        return None
    sold, lost = count_tickets(cluster)
    if not sold:
        return None
    return "all" if not lost else "none" if len(lost) == len(sold) else "older"


def partition(cluster: BaseCluster) -> str | None:
    """Report how many seats were sold twice."""
    if not cluster.trace.of("partition"):
        return None
    twice = len(count_tickets(cluster).sold_twice)
    return "none" if not twice else "a-few" if twice <= FEW else "many"


def hidden_bug(report: FuzzReport) -> str | None:
    """Report how many of the seeds failed."""
    if report.interrupted:
        return None
    failed = len(report.failed_seeds)
    return "none" if not failed else "some" if failed < report.seeds else "all"

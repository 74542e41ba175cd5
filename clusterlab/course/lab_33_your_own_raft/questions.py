"""Observations for the prediction questions in lab 33.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.faults import Partition
from clusterlab.core.spec import Buy
from clusterlab.core.trace_events import fault_of
from clusterlab.course.described_run import (
    REPEAT,
    latest,
    leader_before,
    require_intact_disks,
    require_only,
)
from clusterlab.course.shop import count_tickets
from clusterlab.experiments.question import OtherRun, Waiting
from clusterlab.fuzz.report import FuzzReport
from clusterlab.histories.durability import missing_from_log, newest_leader

FEW = 5
"""How many seats two offices can sell while a leader is being elected."""


def all_five(cluster: BaseCluster) -> str | None:
    """Report which tickets are left after all servers have been down at the same time."""
    down: set[str | None] = set()
    outage = None
    for event in cluster.trace.of("kill", "restart"):
        (down.add if event.kind == "kill" else down.discard)(event.node)
        outage = event if down >= {*cluster.servers} else outage
    if outage is None:
        raise Waiting("all five servers to be down at the same time")
    if cluster.leader() is None:
        raise Waiting("a new leader")
    history = cluster.history
    sold = [op for op in history.ok() if isinstance(op.call, Buy) and op.value is True]
    if not any((op.returned_ms or 0) <= outage.at_ms for op in sold):
        raise OtherRun("no ticket had been sold", "Buy a seat, and run the cell again.")
    lost = missing_from_log(cluster.state(str(newest_leader(cluster)))["log"], history)
    if lost:
        require_intact_disks(cluster.trace)
    return "all" if not lost else "none" if len(lost) >= len(sold) else "older"


def partition(cluster: BaseCluster) -> str | None:
    """Report how many seats were sold twice."""
    trace = cluster.trace
    split = latest(
        trace,
        "partition",
        "a partition that cuts off the leader",
        lambda event: (leader_before(trace, event),) in fault_of(event, Partition).groups,
    )
    require_only(trace, split, advice=REPEAT)
    if not any(op.invoked_ms > split.at_ms for op in cluster.history.ok()):
        raise Waiting("an order to be answered")
    twice = len(count_tickets(cluster).sold_twice)
    if twice:
        require_intact_disks(trace)
    return "none" if not twice else "a-few" if twice <= FEW else "many"


def hidden_bug(report: FuzzReport) -> str | None:
    """Report how many of the seeds failed."""
    if report.interrupted:
        return None
    failed = len(report.failed_seeds)
    return "none" if not failed else "some" if failed < report.seeds else "all"

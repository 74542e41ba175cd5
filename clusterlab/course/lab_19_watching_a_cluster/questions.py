"""Observations for the prediction questions in lab 19.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from itertools import pairwise

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.logs import Log
from clusterlab.course.described_run import (
    latest,
    require_only,
)
from clusterlab.experiments.question import OtherRun
from clusterlab.histories.load import ServiceStats


def order(log: Log) -> str | None:
    """Report whether the log lists any message as received before it was sent."""
    sent = {line.sent for line in log if line.sent}
    if not sent:
        return None
    above: set[int | None] = set()
    for line in log:
        if line.received in sent and line.received not in above:
            return "effect-before-cause"
        above.add(line.sent)
    return "true-order"


def restarts(cluster: BaseCluster) -> str | None:
    """Report how many requests failed during the restarts."""
    crashes = cluster.trace.of("kill")
    latest(cluster.trace, "restart", "a server to restart")
    require_only(cluster.trace, allow=lambda e: e.kind == "kill" and str(e.node).startswith("n"))
    kinds = [event.kind for event in cluster.trace.of("kill", "restart")]
    if ("kill", "kill") in pairwise(kinds):
        raise OtherRun("two servers were down at the same time")
    served = ServiceStats.of(
        cluster.history, since_ms=crashes[0].at_ms - 1_000, until_ms=cluster.now_ms - 1_000
    )
    missed = served.offered - served.answered
    return "no-failures" if missed == 0 else "some-fail" if served.share > 0.5 else "most-fail"


def gray(cluster: BaseCluster) -> str | None:
    """Report whether requests still fail after the load balancer has had two seconds to react."""
    served = ServiceStats.of(cluster.history, since_ms=2_000, until_ms=cluster.now_ms - 500)
    if not served.offered:
        return None
    return "server-removed" if served.share > 0.95 else "one-fifth-fail"

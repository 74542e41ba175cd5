"""Observations for the prediction questions in lab 06.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from clusterlab.core.cluster import BaseCluster

DETECTION_MS = 2_000
"""How long a balancer that runs health checks every 500 ms may take to detect a crash."""


def nearly_full(means_ms: tuple[float, float]) -> str:
    """Report how much the mean latency grows when the load doubles."""
    longer = means_ms[1] / means_ms[0]
    return "hardly-longer" if longer < 1.5 else "twice" if longer < 3 else "several-times"


def server_crash(cluster: BaseCluster) -> str | None:
    """Report whether requests failed after the last crash, and for how long."""
    if not cluster.trace.of("kill"):
        return None
    crashed_ms = cluster.trace.of("kill")[-1].at_ms
    lost = [op for op in cluster.history if op.outcome != "ok" and op.returned_ms is not None]
    if any(op.invoked_ms > crashed_ms + DETECTION_MS for op in lost):
        return "until-repaired"
    return "brief-failures" if lost else "no-failures"

"""Observations for the prediction questions in lab 20.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from itertools import pairwise

from clusterlab.core.cluster import BaseCluster
from clusterlab.course.described_run import (
    latest_crash,
    require_leader,
    require_only,
)
from clusterlab.experiments.question import Waiting

DETECTION_MS = 200
SHORT_PAUSE_MS, LONG_PAUSE_MS = 500, 10_000


def leader_dies(cluster: BaseCluster) -> str | None:
    """Report how long the cluster was unavailable after its leader crashed."""
    crash = latest_crash(cluster.trace, "the leader to crash")
    require_leader(cluster.trace, crash)
    require_only(cluster.trace, crash)
    killed_ms = crash.at_ms
    served = [op.returned_ms or 0.0 for op in cluster.history.ok()]
    moments = [killed_ms, *sorted(at_ms for at_ms in served if at_ms > killed_ms)]
    pauses = (after - before for before, after in pairwise(moments))
    # Replies that were in flight can still arrive after the crash, so skip short gaps.
    pause_ms = next((ms for ms in pauses if ms > DETECTION_MS), 0.0)
    if moments[-1] <= killed_ms + DETECTION_MS:
        raise Waiting("the next write to succeed")
    if pause_ms > LONG_PAUSE_MS:
        return "over-ten-seconds"
    return "a-few-seconds" if pause_ms > SHORT_PAUSE_MS else "under-a-second"


def cassandra(cluster: BaseCluster) -> str | None:
    """Report which clients had writes acknowledged during the partition."""
    partitions = cluster.trace.of("partition")
    if not partitions:
        return None
    counts = cluster.history.acknowledged(partitions[-1].at_ms)
    served = tuple(client for client, count in counts.items() if count)
    return {("ann", "bob"): "both", ("bob",): "majority", (): "neither"}.get(served)

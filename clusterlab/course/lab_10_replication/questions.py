"""Observations for the prediction questions in lab 10.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from collections.abc import Sequence

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.history import Operation
from clusterlab.protocols.replication.reads import is_read

WAITED_MS = 350.0
"""A write that takes longer than this must have waited for the manager's 500 ms timeout.

A normal write takes about 80 ms, or 240 ms with a retry.
"""


def replica_crash(cluster: BaseCluster) -> str | None:
    """Report whether writes paused or stopped after a replica crashed."""
    killed_ms = next((event.at_ms for event in cluster.trace.of("kill")), None)
    if killed_ms is None:
        return None
    after = [op for op in cluster.history.ok() if (op.returned_ms or 0.0) > killed_ms]
    waited_ms = max((op.latency_ms or 0.0 for op in after), default=None)
    return "writes-stop" if waited_ms is None else "pause" if waited_ms > WAITED_MS else "no-effect"


def lost_token(cluster: BaseCluster) -> str | None:
    """Report what Ann's first read returned."""
    if not cluster.trace.of("kill"):
        return None
    reads = [op for op in cluster.history if op.client == "ann" and is_read(op.call)]
    if not reads:
        return None
    if reads[0].outcome != "ok":
        return "no-answer"
    return "stale-page" if reads[0].value is None else "last-change"


def mid_write(lost: Sequence[Operation]) -> str:
    return "acknowledged-lost" if lost else "none-lost"

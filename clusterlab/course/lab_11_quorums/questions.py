"""Observations for the prediction questions in lab 11.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.spec import Get, Put

if TYPE_CHECKING:
    from clusterlab.experiments.base import Outcome

DETECTION_MS = 600.0
"""A write that takes longer than this must have waited for an election or a restart.

A normal write takes about 80 ms, and a retry adds 200 ms.
"""


def coordinator_crash(cluster: BaseCluster) -> str | None:
    """Report whether writes continued after a server crashed."""
    killed = cluster.trace.of("kill")
    if not killed:
        return None
    later = [op for op in cluster.history if (op.returned_ms or cluster.now_ms) > killed[0].at_ms]
    waited_ms = max(((op.returned_ms or cluster.now_ms) - op.invoked_ms for op in later), default=0)
    return "writes-continue" if waited_ms < DETECTION_MS else "some-fail"


def two_reads(search: Outcome) -> str | None:
    """Report whether the model checker found a stale second read, and whether that took a fault."""
    if search.counterexample is None:
        return "impossible"
    return "needs-a-fault" if search.trace.of("kill", "drop") else "slow-message"


def missed(trees: Outcome) -> str | None:
    """Report how many values the replicas exchanged to repair the missed writes."""
    everything, few = (row["versions sent"] for row in trees.table.rows.values())
    assert isinstance(everything, int)
    assert isinstance(few, int)
    return "all" if few >= everything // 2 else "under-fifty" if 0 < few < 50 else None


def sloppy(cluster: BaseCluster) -> str | None:
    """Report the outcome of a write and a later read during the partition."""
    partitions = cluster.trace.of("partition")
    later = [op for op in cluster.history if partitions and op.invoked_ms >= partitions[0].at_ms]
    written = [(op.outcome, op.call.value) for op in later if isinstance(op.call, Put)]
    read = [op.value for op in later if isinstance(op.call, Get)]
    if not written or not read:
        return None
    outcome, value = written[0]
    return "no-answer" if outcome != "ok" else "fresh-read" if read[0] == value else "stale-read"

"""Observations for the prediction questions in lab 11.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from typing import TYPE_CHECKING

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.spec import Get, Put
from clusterlab.course.described_run import (
    latest,
    latest_crash,
    require_lasting,
    require_only,
    require_time,
)
from clusterlab.experiments.question import OtherRun, Waiting
from clusterlab.notebook.playing.network_game import NetworkGame

if TYPE_CHECKING:
    from clusterlab.experiments.base import Outcome

DETECTION_MS = 600.0
"""A write that takes longer than this must have waited for an election or a restart.

A normal write takes about 80 ms, and a retry adds 200 ms.
"""


def coordinator_crash(cluster: BaseCluster) -> str | None:
    """Report whether writes continued after a server crashed."""
    crash = latest_crash(cluster.trace)
    require_only(cluster.trace, crash)
    require_time(cluster, crash, DETECTION_MS)
    now_ms = cluster.now_ms
    later = [op for op in cluster.history if (op.returned_ms or now_ms) > crash.at_ms]
    if not later:
        raise Waiting("a write")
    waited_ms = max((op.returned_ms or now_ms) - max(op.invoked_ms, crash.at_ms) for op in later)
    return "writes-continue" if waited_ms < DETECTION_MS else "some-fail"


def two_reads(search: "Outcome | NetworkGame") -> str | None:
    """Report whether a search or the puzzle found a stale second read, and if that took a fault."""
    if isinstance(search, NetworkGame):  # dropping a message there is the same as delaying it
        return "slow-message" if search.reached else None
    if search.counterexample is None:
        return "impossible"
    return "needs-a-fault" if search.trace.of("kill", "drop") else "slow-message"


def sloppy(cluster: BaseCluster) -> str | None:
    """Report the outcome of a write and a later read during the partition."""
    partition = latest(cluster.trace, "partition", "a partition")
    require_only(cluster.trace, partition)
    later = [op for op in cluster.history if op.invoked_ms >= partition.at_ms]
    written = [(op.outcome, op.call.value) for op in later if isinstance(op.call, Put)]
    read = [op for op in later if isinstance(op.call, Get)]
    if not written or not read:
        raise Waiting("a write and a read during the partition")
    outcome, value = written[0]
    require_lasting(cluster.trace, partition, read[0].returned_ms or cluster.now_ms)
    if outcome != "ok":
        return "no-answer"
    if read[0].value != value:
        return "stale-read"
    earlier = (op.call for op in cluster.history if op.invoked_ms < partition.at_ms)
    if any(isinstance(call, Put) and call.value == value for call in earlier):
        raise OtherRun("the same menu had been written before the partition")
    return "fresh-read"

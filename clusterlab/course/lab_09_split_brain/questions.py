"""Observations for the prediction questions in lab 09.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from collections.abc import Iterable
from typing import Any

from clusterlab.check.search.report import Report
from clusterlab.core.cluster import BaseCluster
from clusterlab.histories.durability import lost_writes


def after_healing(cluster: BaseCluster) -> str:
    """Report whether any writes were lost after the partition healed."""
    return "writes-lost" if lost_writes(cluster) else "merged"


def paused_primary(cluster: BaseCluster) -> str | None:
    """Report whether there were two leaders after a paused server resumed and at the end.

    This reads the trace, because querying a live server would give the server time to step down
    first.
    """
    woke = next(reversed(cluster.trace.of("resume")), None)
    if woke is None:
        return None
    slept_ms = max(event.at_ms for event in cluster.trace.of("pause") if event.node == woke.node)
    then: dict[str | None, Any] = {}
    now: dict[str | None, Any] = {}
    for event in cluster.trace.of("state"):
        now[event.node] = event.data.get("role")
        if event.at_ms <= (slept_ms if event.node == woke.node else woke.at_ms):
            then[event.node] = now[event.node]
    at_once, later = (list(roles.values()).count("leader") for roles in (then, now))
    return "one-primary" if at_once < 2 else "two-briefly" if later < 2 else "two-indefinitely"


def late_fence(found: Report) -> str:
    return "unsafe" if found.verdict == "violated" else "safe"


def partition(acknowledged: Iterable[int]) -> str:
    """Report which offices were served.

    `acknowledged` contains each office's number of acknowledged writes, starting with the primary's
    office.
    """
    old, other = (done > 0 for done in acknowledged)
    if old and other:
        return "both-sides"
    if old:
        return "primary-side"
    if other:
        return "backup-side"
    return "neither-side"


with_witness = partition

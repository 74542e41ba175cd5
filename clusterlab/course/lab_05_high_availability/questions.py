"""Observations for the prediction questions in lab 05.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

import math

from clusterlab.core.cluster import BaseCluster
from clusterlab.course.described_run import (
    latest,
    latest_crash,
    require_lasting,
    require_leader,
    require_only,
    require_time,
)
from clusterlab.experiments.failover.recovery import first_note
from clusterlab.experiments.question import OtherRun, Waiting
from clusterlab.experiments.services import failovers
from clusterlab.histories.durability import lost_writes

REJOINED_MS = 900
"""By this time, a restarted server has compared its log with the primary's."""


def how_long(cluster: BaseCluster) -> str | None:
    """Report how long the service was unavailable after the primary crashed."""
    crash = latest_crash(cluster.trace, "the primary to crash")
    require_leader(cluster.trace, crash)
    serves_ms = first_note(cluster.trace, "leader", crash.at_ms, math.inf)
    answers = (op.returned_ms or 0.0 for op in cluster.history.ok())
    answered_ms = min((at for at in answers if at > serves_ms), default=math.inf)
    require_only(cluster.trace, crash, until_ms=answered_ms)
    require_lasting(cluster.trace, crash, serves_ms)
    if answered_ms == math.inf:
        raise Waiting("the new primary to answer an order")
    pause_ms = answered_ms - crash.at_ms
    if pause_ms < 550:
        return "detection-time"
    if pause_ms < 830:
        return "promotion-time"
    return "client-time-too"


def comes_back(cluster: BaseCluster) -> str | None:
    """Report whether a restarted primary discarded any writes."""
    trace = cluster.trace
    crash = latest_crash(trace, "the primary to crash")
    require_leader(trace, crash)
    require_only(trace, crash)
    back = latest(
        trace,
        "restart",
        f"{crash.node} to restart",
        lambda e: e.node == crash.node and e.seq > crash.seq,
    )
    if any(note.node == back.node and note.seq > back.seq for note in trace.notes("given up")):
        return "discarded"
    require_time(cluster, back, REJOINED_MS)
    logs = [cluster.state(node)["log"] for node in (crash.node, cluster.leader()) if node]
    if any(len({*entries}) > 1 for entries in zip(*logs, strict=False)):
        return "diverge"
    raise OtherRun(f"{crash.node} had no writes that the other server lacked")


def short_timeout(run: BaseCluster | tuple[int, int]) -> str:
    """Classify a run, given as a cluster or as its numbers of promotions and lost writes."""
    promotions, lost = run if isinstance(run, tuple) else (failovers(run), len(lost_writes(run)))
    return "no-effect" if not promotions else "writes-lost" if lost else "failovers-only"

"""Observations for the prediction questions in lab 00.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

import math
from itertools import pairwise
from statistics import median
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.faults import Partition
from clusterlab.core.message import Message
from clusterlab.core.trace_events import AnyEvent, EventKind, fault_of
from clusterlab.histories.durability import lost_writes

WRITERS = {"office", "writer"}
"""The client that keeps writing. It has the second name in earlier copies of the lab."""
LATENCY_FACTOR = 2.0
"""A gap between writes counts as a pause if it exceeds the median gap times this factor."""
SETTLE_MS = 500
"""How long the cluster must run after a fault before its reaction is judged."""


def _had_write_stall(cluster: BaseCluster, since_ms: float, until_ms: float = math.inf) -> bool:
    """Return whether a write that completed in this interval took much longer than usual."""
    acked_ms = [op.returned_ms or 0.0 for op in cluster.history.ok() if op.client in WRITERS]
    waits = [(b, b - a) for a, b in pairwise(acked_ms)]
    usual = median(wait for _, wait in waits)
    return any(since_ms <= at <= until_ms and wait > LATENCY_FACTOR * usual for at, wait in waits)


def _last_event(cluster: BaseCluster, kind: EventKind) -> AnyEvent | None:
    return next(reversed(cluster.trace.of(kind)), None)


def _leader_at(cluster: BaseCluster, event: AnyEvent) -> str | None:
    """Return the last server to become leader before an event."""
    elections = (item for item in cluster.trace.of("state") if item.data.get("role") == "leader")
    return next((item.node for item in reversed([*elections]) if item.seq < event.seq), None)


def leader_dies(cluster: BaseCluster) -> str | None:
    kill = _last_event(cluster, "kill")
    if kill is None:
        return None
    if lost_writes(cluster):
        return "writes-lost"
    return "pause" if _had_write_stall(cluster, kill.at_ms) else "no-effect"


def two_and_three(cluster: BaseCluster) -> str | None:
    """Report which side of the last partition holds the most recently acknowledged write."""
    partition = _last_event(cluster, "partition")
    if partition is None:
        return None
    done = [op.call for op in cluster.history.ok() if op.invoked_ms > partition.at_ms]
    if not done:
        return "neither-side"
    few, many = sorted(fault_of(partition, Partition).groups, key=len)
    has = {node for node in cluster.servers if _has_written(cluster.state(node)["log"], done[-1])}
    if has >= {*few, *many}:
        return "both-sides"
    if len(has & {*many}) > len(has & {*few}):
        return "majority-side"
    return "old-leader-side"


def _has_written(log: tuple[Any, ...], operation: Message) -> bool:
    return any(item.command is not None and item.command.operation == operation for item in log)


def try_three_dead(cluster: BaseCluster) -> str | None:
    """Report which crash stopped all writes.

    Returns None if three servers were never down together for long enough to tell.
    """
    down: set[str] = set()
    changes = []  # when the number of crashed servers changed, and to what
    for event in cluster.trace.of("kill", "restart"):
        if event.node in cluster.servers:
            (down.add if event.kind == "kill" else down.discard)(str(event.node))
            changes.append((event.at_ms, len(down)))
    spans = [*pairwise([*changes, (cluster.now_ms, 0)])]
    if not any(count >= 3 and end - start >= SETTLE_MS for (start, count), (end, _) in spans):
        return None
    done = cluster.history.ok()
    survived = max(
        (
            count
            for (since_ms, count), (until_ms, _) in spans
            if any(since_ms < op.invoked_ms and (op.returned_ms or 0) < until_ms for op in done)
        ),
        default=0,
    )
    if survived < 2:
        return None  # the learner didn't wait for a write between the second and the third crash
    return "third-kill" if survived == 2 else "never"


def try_paused_leader(cluster: BaseCluster) -> str | None:
    """Report what a leader does after being paused and resumed."""
    pause, resume = _last_event(cluster, "pause"), _last_event(cluster, "resume")
    if pause is None or resume is None or resume.at_ms < pause.at_ms:
        return None
    if pause.node != _leader_at(cluster, pause) or cluster.now_ms < resume.at_ms + SETTLE_MS:
        return None
    if _leader_at(cluster, resume) == pause.node:
        return None  # the learner didn't wait for a new leader
    roles = {node: cluster.status(node)["role"] for node in cluster.servers}
    leaders = [node for node, role in roles.items() if role == "leader"]
    if len(leaders) > 1:
        return "two-leaders"
    return "leads-again" if pause.node in leaders else "steps-down"


def try_majority_leader(cluster: BaseCluster) -> str | None:
    """Report whether writes paused during the last partition.

    Returns None unless both the leader and the writer were on the majority side.
    """
    partition = _last_event(cluster, "partition")
    if partition is None or cluster.now_ms < partition.at_ms + SETTLE_MS:
        return None
    leader = _leader_at(cluster, partition)
    sides = fault_of(partition, Partition).groups
    larger = max(sides, key=lambda side: len(set(side) & set(cluster.servers)))
    if leader not in larger or any(WRITERS & {*side} for side in sides if side is not larger):
        return None
    # After the partition heals, a server with a higher term may depose the leader. That causes a
    # separate pause, which doesn't count here.
    healed = (event.at_ms for event in cluster.trace.of("heal") if event.at_ms > partition.at_ms)
    return (
        "election-timeout"
        if _had_write_stall(cluster, partition.at_ms, next(healed, math.inf))
        else "no-pause"
    )

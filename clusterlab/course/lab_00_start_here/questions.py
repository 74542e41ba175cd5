"""Observations for the prediction questions in lab 00.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

import math
from itertools import pairwise
from statistics import median
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.faults import Partition
from clusterlab.core.message import Message
from clusterlab.core.trace_events import AnyEvent, fault_of
from clusterlab.course.described_run import (
    RECOVER,
    REPEAT,
    latest,
    latest_crash,
    leader_before,
    require_intact_disks,
    require_leader,
    require_only,
    require_time,
    require_two_copies,
    with_repairs,
)
from clusterlab.experiments.question import NoResult, OtherRun, Waiting
from clusterlab.views.damage import lost_operations

WRITERS = {"office", "writer"}
"""The client that keeps writing. It has the second name in the manual's example of a poll."""
LATENCY_FACTOR = 2.0
"""A gap between writes counts as a pause if it exceeds the median gap times this factor."""
SETTLE_MS = 500
"""How long the cluster must run after a fault before its reaction is judged."""


def _had_write_stall(cluster: BaseCluster, since_ms: float, until_ms: float = math.inf) -> bool:
    """Return whether a wait for a write in this interval was much longer than usual.

    The wait for the next write counts too, although it hasn't ended yet.
    """
    seen_ms = cluster.trace.events[-1].at_ms  # a live cluster's clock is ahead of its trace
    acked_ms = [op.returned_ms or 0.0 for op in cluster.history.ok() if op.client in WRITERS]
    if len(acked_ms) < 2 or acked_ms[0] > since_ms:
        raise OtherRun("no client was writing yet", RECOVER)
    usual_ms = median(end - start for start, end in pairwise(acked_ms))
    return any(
        min(end, until_ms) - start > LATENCY_FACTOR * usual_ms
        for start, end in pairwise([*acked_ms, seen_ms])
        if end >= since_ms
    )


def _writes_since(
    cluster: BaseCluster, since_ms: float, until_ms: float = math.inf
) -> list[Message]:
    """Return the writes that both began and succeeded in this interval."""
    done = cluster.history.ok()
    return [op.call for op in done if since_ms < op.invoked_ms and (op.returned_ms or 0) < until_ms]


def _end_ms(cluster: BaseCluster, partition: AnyEvent) -> float:
    """Return when a partition was healed or replaced."""
    changes = cluster.trace.of("heal", "partition")
    return next((event.at_ms for event in changes if event.seq > partition.seq), math.inf)


def _leader_side_size(cluster: BaseCluster, partition: AnyEvent) -> int:
    """Count the servers on the leader's side. Return 0 unless the sides have two and three."""
    sides = [{*group} & {*cluster.servers} for group in fault_of(partition, Partition).groups]
    if sorted(len(side) for side in sides if side) != [2, 3]:
        return 0
    leader = leader_before(cluster.trace, partition)
    return next((len(side) for side in sides if leader in side), 0)


def half_replicated(cluster: BaseCluster) -> str | None:
    """Report the answer to an order that two servers had when the leader crashed."""
    trace, awaited = cluster.trace, "you to press Request, and to crash the leader at “2 of 5”"
    crash = latest_crash(trace, awaited)
    orders = [op for op in cluster.history if op.invoke_seq < crash.seq]
    if not (orders := [op for op in orders if op.client not in WRITERS]):
        raise Waiting(awaited)
    order = orders[-1]
    require_leader(trace, crash, REPEAT)
    require_two_copies(trace, order, crash)
    if order.outcome != "ok":  # other faults matter only if they prevent the answer
        require_only(trace, crash, allow=lambda event: event.node == crash.node, advice=REPEAT)
    if order.returned_ms is None:
        raise Waiting("the customer's answer. If the cluster is paused, press Resume")
    if order.outcome != "ok":
        return "no-answer"
    if not any(crash.at_ms < note.at_ms < order.returned_ms for note in trace.notes("leader")):
        return "at-once"
    return "after-election" if order.value else "refused"


def leader_dies(cluster: BaseCluster) -> str | None:
    """Report what the client saw after the latest crash."""
    crash = latest_crash(cluster.trace, "the leader to crash")
    require_leader(cluster.trace, crash, RECOVER)
    require_only(cluster.trace, crash, advice=RECOVER)
    if not _writes_since(cluster, crash.at_ms):
        raise Waiting("the next write to succeed")
    if lost_operations(cluster.trace):
        require_intact_disks(cluster.trace)
        return "writes-lost"
    has_paused = _had_write_stall(cluster, crash.at_ms)
    # After a quick election, the gap may be short, but a write has still waited for the new leader.
    elected_ms = next((e.at_ms for e in cluster.trace.notes("leader") if e.seq > crash.seq), 0)
    has_waited = any(op.invoked_ms < elected_ms < (op.returned_ms or 0) for op in cluster.history)
    return "pause" if has_paused or has_waited else "no-effect"


def two_and_three(cluster: BaseCluster) -> str | None:
    """Report which side of the last partition holds the most recently acknowledged write."""
    awaited = "a partition that leaves the leader with one follower"
    partition = latest(
        cluster.trace, "partition", awaited, lambda event: _leader_side_size(cluster, event) == 2
    )
    if _end_ms(cluster, partition) < math.inf:
        raise OtherRun("the partition ended too early", "Run the cell again.")
    require_only(cluster.trace, partition, advice=REPEAT)
    if not (done := _writes_since(cluster, partition.at_ms)):
        raise Waiting("a write to succeed on either side")
    groups = ({*group} & {*cluster.servers} for group in fault_of(partition, Partition).groups)
    many = max(groups, key=len)
    has = {node for node in cluster.servers if _has_written(cluster.state(node)["log"], done[-1])}
    # The old leader may have appended the write too, before the client tried another server.
    if has >= many:
        return "majority-side"
    return "both-sides" if has & many else "old-leader-side"


def _has_written(log: tuple[Any, ...], operation: Message) -> bool:
    return any(item.command is not None and item.command.operation == operation for item in log)


def try_three_dead(cluster: BaseCluster) -> str | None:
    """Report which crash stopped all writes."""
    down: set[str] = set()
    changes = []  # when the number of crashed servers changed, and to what
    for event in cluster.trace.of("kill", "restart"):
        if event.node in cluster.servers:
            (down.add if event.kind == "kill" else down.discard)(str(event.node))
            changes.append((event.at_ms, len(down)))
    spans = [(start, end, n) for (start, n), (end, _) in pairwise([*changes, (cluster.now_ms, 0)])]
    outages = [(start, end) for start, end, n in spans if n >= 3 and end - start >= SETTLE_MS]
    if not outages:
        raise Waiting(f"three servers to stay down together. So far, {len(down)} of 5 are down")
    since_ms, until_ms = outages[-1]
    require_only(
        cluster.trace,
        since_ms=max(since_ms, until_ms - SETTLE_MS),
        until_ms=until_ms,
        allow=lambda event: event.kind == "kill" and event.node in cluster.servers,
        advice=REPEAT,
    )
    survived = max((n for start, end, n in spans if _writes_since(cluster, start, end)), default=0)
    if survived < 2:
        raise Waiting("a write to succeed while only two servers are down")
    return "third-kill" if survived == 2 else "never"


def try_paused_leader(cluster: BaseCluster) -> str | None:
    """Report what a leader does after being paused and resumed."""
    trace = cluster.trace
    pause = latest(
        trace, "pause", "you to pause the leader", lambda e: e.node == leader_before(trace, e)
    )
    ends = (event for event in trace.of("resume", "kill", node=pause.node) if event.seq > pause.seq)
    resume = next(ends, None)
    if resume is not None and resume.kind == "kill":
        raise OtherRun(f"{pause.node} was killed instead of resumed", with_repairs(trace))
    until_ms = math.inf if resume is None else resume.at_ms + SETTLE_MS
    require_only(trace, pause, until_ms=until_ms, advice=REPEAT)
    if resume is None:
        is_replaced = cluster.leader() is not None
        raise Waiting(f"you to resume {pause.node}" if is_replaced else "a new leader")
    if leader_before(trace, resume) == pause.node:
        raise OtherRun(
            f"{pause.node} resumed before there was a new leader", "Pause it for longer."
        )
    require_time(cluster, resume, SETTLE_MS)
    roles = {e.node: e.data.get("role") for e in trace.of("state") if e.at_ms <= until_ms}
    if roles[pause.node] != "leader":
        return "steps-down"
    return "two-leaders" if [*roles.values()].count("leader") > 1 else "leads-again"


def try_majority_leader(cluster: BaseCluster) -> str | None:
    """Report whether writes paused during the last partition that left the leader a majority."""
    trace = cluster.trace
    awaited = "a partition that leaves the leader with two followers"
    partition = latest(trace, "partition", awaited, lambda e: _leader_side_size(cluster, e) == 3)
    # After the partition heals, a server with a higher term may depose the leader. That causes a
    # separate pause, which doesn't count here.
    until_ms = _end_ms(cluster, partition)
    require_only(trace, partition, until_ms=until_ms, advice=REPEAT)
    leader = leader_before(trace, partition)
    if any(
        WRITERS & {*side} for side in fault_of(partition, Partition).groups if leader not in side
    ):
        raise OtherRun("the office was cut off from the leader", with_repairs(trace))
    if until_ms < partition.at_ms + SETTLE_MS:
        raise OtherRun("the partition ended too early", "Partition the network again.")
    require_time(cluster, partition, SETTLE_MS)
    has_paused = _had_write_stall(cluster, partition.at_ms, until_ms)
    if not has_paused and _writes_since(cluster, partition.at_ms, until_ms):
        return "no-pause"
    if not has_paused:
        raise Waiting("the next write to succeed")
    if any(partition.at_ms < note.at_ms < until_ms for note in trace.notes("leader")):
        return "election-timeout"
    raise NoResult(
        "Writes paused, but no new leader has been elected, so none of the options fits. Press "
        "Heal, wait until the logs grow, and partition the network again."
    )

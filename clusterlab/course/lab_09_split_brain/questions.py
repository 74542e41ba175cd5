"""Observations for the prediction questions in lab 09.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

import math
from collections.abc import Iterable
from typing import NamedTuple

from clusterlab.check.search.report import Report
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.faults import Partition
from clusterlab.core.node import NodeId
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, fault_of
from clusterlab.course.described_run import (
    REPEAT,
    latest,
    leader_before,
    require_lasting,
    require_only,
    require_time,
    with_repairs,
)
from clusterlab.experiments.question import OtherRun, Waiting
from clusterlab.histories.durability import lost_writes
from clusterlab.protocols.primary_backup import Granted, Vouched
from clusterlab.views.damage import damage_in

SERVERS = ("n1", "n2")
DECIDED_MS = 1_000
"""How long into a partition a server may still acknowledge its first write."""
CONVERGED_MS = 600
"""How long after a heal the servers have certainly compared their logs."""


class _Split(NamedTuple):
    """A partition between the two servers."""

    event: AnyEvent
    groups: tuple[tuple[NodeId, ...], ...]
    primary: NodeId
    """The server that was the primary when the partition began."""
    since_ms: float
    until_ms: float | None
    serving: set[NodeId]
    """The servers that acknowledged a write that was invoked during the partition."""


def _splits(trace: Trace) -> list[_Split]:
    """Return the partitions that separated the two servers."""
    splits: list[_Split] = []
    primary = SERVERS[0]
    invoked_ms: dict[NodeId | None, float] = {}
    events = trace.events[:]
    for event in events:
        current = splits[-1] if splits and splits[-1].until_ms is None else None
        if event.kind == "note" and event.data["name"] == "leader" and event.node is not None:
            primary = event.node
        elif event.kind == "invoke":
            invoked_ms[event.node] = event.at_ms
        elif event.kind == "return" and current and event.data["outcome"] == "ok":
            reply = events[event.cause or 0]
            if reply.kind == "deliver" and invoked_ms[event.node] > current.since_ms:
                current.serving.add(reply.data["src"])
        elif event.kind in ("partition", "heal"):
            if current:
                splits[-1] = current._replace(until_ms=event.at_ms)
            groups = fault_of(event, Partition).groups if event.kind == "partition" else ()
            if groups and not any({*SERVERS} <= {*group} for group in groups):
                splits.append(_Split(event, groups, primary, event.at_ms, None, set()))
    return splits


def _serving_sides(split: _Split, cluster: BaseCluster) -> str:
    decided_ms = split.since_ms + DECIDED_MS
    until_ms = min(split.until_ms or decided_ms, decided_ms)
    require_only(cluster.trace, split.event, until_ms=until_ms, advice=REPEAT)
    if leader_before(cluster.trace, split.event) != split.primary:
        raise OtherRun("there was no primary when the partition began", with_repairs(cluster.trace))
    if len(split.serving) < len(SERVERS):
        if until_ms < decided_ms:
            raise OtherRun("the partition ended too early", "Partition the network again.")
        require_time(cluster, split.event, DECIDED_MS)
    return _sides(split.primary in split.serving, bool(split.serving - {split.primary}))


def _sides(has_old_primary_served: bool, has_backup_served: bool) -> str:
    if has_old_primary_served:
        return "both-sides" if has_backup_served else "primary-side"
    return "backup-side" if has_backup_served else "neither-side"


def partition(run: BaseCluster | Iterable[int]) -> str | None:
    """Report which servers acknowledged writes during the latest partition between them.

    Instead of a cluster, `run` can be each office's number of acknowledged writes, starting with
    the primary's office.
    """
    if not isinstance(run, BaseCluster):
        return _sides(*(done > 0 for done in run))
    if not (splits := _splits(run.trace)):
        raise Waiting("a partition between the two servers")
    return _serving_sides(splits[-1], run)


def with_witness(run: BaseCluster | Iterable[int]) -> str | None:
    """Like `partition`, but wait for a partition that puts the witness on the backup's side."""
    if not isinstance(run, BaseCluster):
        return partition(run)
    for split in reversed(_splits(run.trace)):
        if not any({split.primary, "w"} <= {*group} for group in split.groups):
            return _serving_sides(split, run)
    raise Waiting("a partition that separates the primary from both other nodes")


def witness_crashes(cluster: BaseCluster) -> str | None:
    """Report which servers acknowledged writes after the witness granted a takeover and crashed."""
    trace = cluster.trace
    awaited = (
        "you to split off the primary, and then to crash the witness. If the witness doesn't "
        "answer, the backup is behind. Press Heal, and let it catch up first"
    )
    crash = latest(trace, "kill", awaited, lambda event: event.node == "w")
    split = next((one for one in _splits(trace)[::-1] if one.event.seq < crash.seq), None)
    if split is None or (split.until_ms or math.inf) < crash.at_ms:
        raise OtherRun("the primary wasn't split off when w crashed", with_repairs(trace))
    if any({split.primary, "w"} <= {*group} for group in split.groups):
        raise OtherRun("the witness was on the primary's side", with_repairs(trace))
    sends = (e for e in trace.of("send", node="w") if split.event.seq < e.seq < crash.seq)
    sent = {type(event.data["msg"]) for event in sends if event.data["dst"] != split.primary}
    if Granted not in sent:
        raise OtherRun("w crashed too early, before it had granted an epoch", with_repairs(trace))
    if Vouched in sent:
        late = "w crashed too late, when it was already confirming the new primary's log"
        raise OtherRun(late, with_repairs(trace))
    decided_ms = crash.at_ms + CONVERGED_MS
    require_only(trace, split.event, crash, until_ms=decided_ms, advice=REPEAT)
    for fault in (split.event, crash):
        require_lasting(trace, fault, decided_ms, REPEAT)
    require_time(cluster, crash, CONVERGED_MS)
    done = (op for op in cluster.history.ok() if (op.returned_ms or 0) < decided_ms)
    replies = (trace[op.return_seq or 0].cause for op in done if op.invoke_seq > split.event.seq)
    serving = {trace[reply or 0].data.get("src") for reply in replies}
    return _sides(split.primary in serving, bool(serving - {split.primary}))


def after_healing(cluster: BaseCluster) -> str | None:
    """Report whether any writes were lost, once a split brain has been healed."""
    trace = cluster.trace
    splits = [split for split in _splits(trace) if len(split.serving) == len(SERVERS)]
    if not splits:
        raise Waiting("a partition in which both servers sell tickets")
    since_ms = splits[-1].since_ms
    require_only(trace, since_ms=since_ms, allow=lambda e: e.kind == "partition", advice=REPEAT)
    change = trace.of("heal", "partition")[-1]
    if change.kind != "heal":
        raise Waiting("you to press Heal")
    if any(m.kind == "lost" and m.amount > 0 and m.at_ms > since_ms for m in damage_in(trace)):
        return "writes-lost"
    require_time(cluster, change, CONVERGED_MS)
    roles = list(cluster.roles().values())
    if roles.count("leader") != 1 or "backup" not in roles:
        raise Waiting("one of the servers to become the backup")
    return "writes-lost" if lost_writes(cluster) else "merged"


def late_fence(found: Report) -> str:
    return "unsafe" if found.verdict == "violated" else "safe"

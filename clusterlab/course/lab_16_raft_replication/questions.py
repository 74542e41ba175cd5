"""Observations for the prediction questions in lab 16.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

import math
from collections.abc import Collection, Mapping

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.faults import Partition
from clusterlab.core.node import NodeId
from clusterlab.core.trace_events import fault_of
from clusterlab.course.described_run import (
    REPEAT,
    latest,
    leader_before,
    require_lasting,
    require_only,
    require_time,
    require_two_copies,
    with_repairs,
)
from clusterlab.experiments.question import OtherRun, Waiting
from clusterlab.notebook.playing.network_game import NetworkGame

REPAIRED_MS = 900
"""By this time after a heal, there is one leader, and it has repaired the other logs."""


def _count_writes(cluster: BaseCluster) -> dict[NodeId, int]:
    """Count the writes of the first client, which is the old leader's, in each log."""
    logs = {node: cluster.state(node)["log"] for node in cluster.servers}
    return {
        node: sum(getattr(entry.command, "client", None) in cluster.clients[:1] for entry in log)
        for node, log in logs.items()
    }


def _require_healed_minority(cluster: BaseCluster) -> None:
    trace = cluster.trace
    writes = (event for event in trace.of("invoke") if event.node in cluster.clients[:1])
    if (write := next(writes, None)) is None:
        raise Waiting("a write to the old leader")
    partition = latest(trace, "partition", "a partition", lambda event: event.seq < write.seq)
    require_only(trace, partition)
    side = next(
        (group for group in fault_of(partition, Partition).groups if write.node in group), ()
    )
    if leader_before(trace, partition) not in side:
        raise OtherRun("the leader wasn't on the smaller side")
    heal = latest(trace, "heal", "the partition to heal", lambda event: event.seq > write.seq)
    sent = (entry for e in trace.of("send") for entry in getattr(e.data["msg"], "entries", ()))
    if not any(getattr(entry.command, "client", None) == write.node for entry in sent):
        raise OtherRun("the old leader had stepped down before the writes arrived")
    require_time(cluster, heal, REPAIRED_MS)


def minority_leader(
    run: tuple[Mapping[NodeId, int], Mapping[NodeId, int]] | BaseCluster,
) -> str | None:
    """Report which logs contain the writes after the partition has healed."""
    if isinstance(run, BaseCluster):
        _require_healed_minority(run)
        is_ready, after = bool(run.history.operations), _count_writes(run)
    else:
        is_ready, after = any(run[0].values()), dict(run[1])
    if not is_ready:
        return None
    if not any(after.values()):
        return "no-log"
    if all(after.values()):
        return "all-logs"
    if isinstance(run, BaseCluster) and [*run.roles().values()].count("leader") != 1:
        raise Waiting("the servers to agree on a leader")
    return "two-logs"


def candidate_behind(cluster: BaseCluster) -> str | None:
    """Report whether a candidate won without an entry that one follower and the leader had."""
    trace = cluster.trace
    awaited = "you to press Request, and to isolate the leader at “2 of 5”"
    cut = latest(trace, "isolate", awaited)
    if not (orders := [op for op in cluster.history if op.invoke_seq < cut.seq]):
        raise Waiting(awaited)
    if cut.node != leader_before(trace, cut):
        raise OtherRun(f"{cut.node} wasn't the leader", with_repairs(trace))
    holders = require_two_copies(trace, orders[-1], cut)
    states = (event for event in trace.of("state") if event.seq > orders[-1].invoke_seq)
    bid = next((event for event in states if event.data.get("role") == "candidate"), None)
    won = next((note for note in trace.notes("leader") if note.seq > cut.seq), None)
    until_ms = won.at_ms if won else math.inf
    require_only(trace, cut, until_ms=until_ms, advice=REPEAT)
    require_lasting(trace, cut, until_ms, REPEAT)
    if bid is None:
        raise Waiting("a follower that lacks the order to time out")
    if bid.node in holders:
        raise OtherRun(f"{bid.node} timed out first, and it has the order", with_repairs(trace))
    if won is None:
        raise Waiting("the election to end. If the cluster is paused, press Resume")
    if won.node != bid.node:
        raise OtherRun(f"{won.node} timed out too, and competed", with_repairs(trace))
    return "wins"


def without_no_op(run: tuple[Collection[Mapping[str, int]], Collection[int]] | BaseCluster) -> str:
    """Report whether the write is committed, uncommitted or lost on the running servers."""
    if isinstance(run, BaseCluster):
        states = [run.state(node) for node in run.servers if run.health(node) == "up"]
        run = [state["machine"] for state in states], [len(state["log"]) for state in states]
    stores, logs = run
    return "committed" if any(stores) else "uncommitted" if all(logs) else "lost"


def figure_8(game: NetworkGame) -> str | None:
    return "overwritten" if game.reached else None

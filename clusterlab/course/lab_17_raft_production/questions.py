"""Observations for the prediction questions in lab 17.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from collections import Counter
from collections.abc import Callable

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.plot import Plot
from clusterlab.course.described_run import (
    latest,
    require_only,
    require_time,
)
from clusterlab.experiments.question import OtherRun
from clusterlab.notebook.playing.network_game import NetworkGame

MISSED_WRITES_MIN = 24
"""The question says that the follower misses dozens of writes."""
CAUGHT_UP_MS = 500
"""By this time, the leader has found out what a restarted follower needs."""


def lagging_follower(cluster: BaseCluster) -> str | None:
    """Report whether the restarted server was sent a snapshot."""
    trace = cluster.trace
    back = latest(trace, "restart", "a server to restart", lambda e: e.node in cluster.servers)
    crash = latest(trace, "kill", "a crash", lambda e: e.node == back.node and e.seq < back.seq)
    require_only(trace, crash, allow=lambda e: e.kind == "kill" and e.node == crash.node)
    sent = Counter(
        type(event.data["msg"]).__name__
        for event in trace.of("send")
        if event.seq > back.seq and event.data["dst"] == back.node
    )
    if sent["InstallSnapshot"]:
        return "snapshot"
    require_time(cluster, back, CAUGHT_UP_MS)
    missed = [op for op in cluster.history.ok() if crash.at_ms <= op.invoked_ms < back.at_ms]
    if len(missed) < MISSED_WRITES_MIN:
        raise OtherRun(f"{back.node} was restarted before it had missed dozens of writes")
    return "all-entries" if sent["AppendEntries"] else None


def lease(reads: Callable[[float], Plot]) -> str:
    """Report whether the simulation has stale reads with an accurate clock and with a slow one."""
    accurate, slow = (reads(slowdown).dots["Stale read"] for slowdown in (1, 5))
    return "always" if accurate else "slow-clock" if slow else "never"


def three_to_five(game: NetworkGame) -> str | None:
    return "two-leaders" if game.reached else None

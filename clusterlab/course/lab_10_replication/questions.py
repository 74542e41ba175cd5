"""Observations for the prediction questions in lab 10.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from clusterlab.core.cluster import BaseCluster
from clusterlab.course.described_run import (
    latest_crash,
    leader_before,
    require_lasting,
    require_only,
    require_time,
)
from clusterlab.experiments.question import OtherRun
from clusterlab.notebook.playing.network_game import NetworkGame
from clusterlab.protocols.replication.reads import is_read

WAITED_MS = 350.0
"""A write that takes longer than this must have waited for the manager's 500 ms timeout.

A normal write takes about 80 ms, or 240 ms with a retry.
"""
DETECTED_MS = 500
"""The manager doesn't notice a crash that is shorter than this."""
RESUMED_MS = 1_400
"""By this time after a crash, the manager has reacted, and writes have resumed."""


def replica_crash(cluster: BaseCluster) -> str | None:
    """Report whether writes paused or stopped after a replica crashed."""
    crash = latest_crash(cluster.trace, "a follower to crash")
    if crash.node in ("m", leader_before(cluster.trace, crash)):
        raise OtherRun(f"{crash.node} wasn't a follower")
    require_only(cluster.trace, crash)
    require_lasting(cluster.trace, crash, crash.at_ms + DETECTED_MS)
    require_time(cluster, crash, RESUMED_MS)
    after = [op for op in cluster.history.ok() if (op.returned_ms or 0.0) > crash.at_ms]
    if not any(op.invoked_ms > crash.at_ms for op in after):
        return "writes-stop"
    return "pause" if max(op.latency_ms or 0.0 for op in after) > WAITED_MS else "no-effect"


def wait_for_one(game: NetworkGame) -> str | None:
    """Report whether the player has made Ann's acknowledged edit disappear."""
    return "even-after-new" if game.reached else None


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

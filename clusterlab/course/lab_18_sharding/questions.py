"""Observations for the prediction questions in lab 18.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from collections.abc import Mapping

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.node import NodeId
from clusterlab.course.described_run import (
    latest,
    latest_crash,
    require_only,
    require_time,
)
from clusterlab.experiments.question import OtherRun

IN_FLIGHT_MS = 200.0
"""Replies that arrive within this time of a crash are for requests that were already in flight."""
SERVED_MS = 800
"""By this time after a crash, every user whose slot is available has had a reply."""


def _split_users_by_reply(cluster: BaseCluster, dead: NodeId) -> tuple[list[NodeId], list[NodeId]]:
    """Return two lists: the users who got no reply after a node crashed, and those who did."""
    cutoff_ms = cluster.trace.of("kill", node=dead)[-1].at_ms + IN_FLIGHT_MS
    users = [name for name in cluster.clients if cluster.status(name).get("role") == "client"]
    served = {op.client for op in cluster.history.ok() if (op.returned_ms or 0) > cutoff_ms}
    return [user for user in users if user not in served], [
        user for user in users if user in served
    ]


def server_crash(cluster: BaseCluster) -> str | None:
    """Report whose writes stopped after a server crashed."""
    crash = latest_crash(cluster.trace)
    require_only(cluster.trace, crash)
    require_time(cluster, crash, SERVED_MS)
    waiting, served = _split_users_by_reply(cluster, str(crash.node))
    if cluster.health(str(crash.node)) != "dead":
        raise OtherRun(f"{crash.node} was restarted")
    if not waiting:
        raise OtherRun(f"{crash.node} had none of the users' slots")
    return "its-users" if served else "everybody"


def mover_dies(cluster: BaseCluster) -> str | None:
    """Report whether only some users have to wait while the mover is down."""
    crash = latest(cluster.trace, "kill", "the mover to crash", lambda e: e.node == "mover")
    require_only(cluster.trace, crash)
    require_time(cluster, crash, SERVED_MS)
    waiting, served = _split_users_by_reply(cluster, "mover")
    if cluster.health("mover") == "up" or not (waiting and served):
        raise OtherRun("the mover didn't stay down in the middle of a migration")
    return "unavailable"


def keys_move(shares: Mapping[str, float]) -> str | None:
    """Report what fraction of the keys moved with `hash(key) % n`."""
    share = shares.get("hash % n")
    if share is None:
        return None
    return "one-sixth" if share < 0.25 else "half" if share < 0.65 else "five-sixths"

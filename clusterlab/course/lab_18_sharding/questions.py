"""Observations for the prediction questions in lab 18.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from collections.abc import Mapping

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.node import NodeId

IN_FLIGHT_MS = 200.0
"""Replies that arrive within this time of a crash are for requests that were already in flight."""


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
    killed = [event.node for event in cluster.trace.of("kill") if event.node in cluster.servers]
    dead = [node for node in killed if cluster.health(node) == "dead"]
    waiting, served = _split_users_by_reply(cluster, dead[-1]) if dead else ([], [])
    if not waiting:
        return None
    return "its-users" if served else "everybody"


def mover_dies(cluster: BaseCluster) -> str | None:
    """Report whether only some users have to wait while the mover is down."""
    if not cluster.trace.of("kill", node="mover") or cluster.health("mover") == "up":
        return None
    waiting, served = _split_users_by_reply(cluster, "mover")
    return "unavailable" if waiting and served else None


def keys_move(shares: Mapping[str, float]) -> str | None:
    """Report what fraction of the keys moved with `hash(key) % n`."""
    share = shares.get("hash % n")
    if share is None:
        return None
    return "one-sixth" if share < 0.25 else "half" if share < 0.65 else "five-sixths"

"""Batching: the leader appends and replicates several commands at once (dissertation §10.2.2).

Commands wait in `Raft.received` until a majority is ready for new entries (see `flow_control`), or
until the next heartbeat. Batches therefore grow with the load. If `batch_delay_ms` is set, the
leader also waits that long for more commands to arrive.
"""

from clusterlab.protocols.raft.interface import RaftServer
from clusterlab.protocols.raft.messages import LEADER, AppendDue


def after_request(leader: RaftServer) -> None:
    """Append a new command right away if possible. Otherwise, start the timer for a new batch."""
    if leader.batch_delay_ms is None:
        if leader.is_quorum_ready():
            leader.append_received()
    elif len(leader.received) == 1:
        leader.set_timer(AppendDue(), leader.batch_delay_ms)


def after_reply(leader: RaftServer) -> None:
    """Move on to the next batch if a follower's reply has made a majority ready."""
    if not leader.is_quorum_ready():
        return
    if leader.batch_delay_ms is None:
        leader.append_received()
    elif leader.received:
        leader.set_timer(AppendDue(), leader.batch_delay_ms)


def after_delay(server: RaftServer) -> None:
    """Append the batch once `batch_delay_ms` has passed, if a majority is ready for it."""
    if server.role == LEADER and server.is_quorum_ready():
        server.append_received()

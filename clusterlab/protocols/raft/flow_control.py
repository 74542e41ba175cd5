"""Flow control: the leader has at most one batch of entries in flight to each follower.

Figure 2 doesn't say how often to resend entries. Here the leader pauses replication to a follower
when it sends entries, and resumes when the follower accepts or rejects them. Heartbeats continue in
the meantime, so a follower that is down costs only one empty message per heartbeat.

Pipelining (sending more without waiting for replies) gave only 4 to 12% more writes per second, at
four times the CPU time per write.

`Raft.unanswered` maps each paused follower to the number of heartbeats since its entries were sent.
"""

from clusterlab.core.node import NodeId
from clusterlab.protocols.raft.interface import RaftServer

OVERDUE_HEARTBEATS = 2
"""The number of heartbeats after which unacknowledged entries are presumed lost."""


def is_ready(leader: RaftServer, follower: NodeId) -> bool:
    """Whether the leader may send entries to `follower`."""
    return follower not in leader.unanswered


def is_majority_ready(leader: RaftServer) -> bool:
    """Whether new entries could be sent right away to enough servers to commit them."""
    return len(leader.members) - len(leader.unanswered) >= leader.quorum


def pause(leader: RaftServer, follower: NodeId) -> None:
    """Send `follower` no more entries until it replies to the entries in flight."""
    leader.unanswered[follower] = 0


def resume(leader: RaftServer, follower: NodeId) -> None:
    """Allow entries to be sent to `follower` again."""
    leader.unanswered.pop(follower, None)


def count_heartbeat(leader: RaftServer) -> None:
    """Add one heartbeat to the age of all entries in flight."""
    for follower, heartbeats in leader.unanswered.items():
        leader.unanswered[follower] = min(heartbeats + 1, OVERDUE_HEARTBEATS)


def resume_if_overdue(leader: RaftServer, follower: NodeId) -> None:
    """Allow a retry if the entries in flight to `follower` are overdue.

    This is called when the follower has replied without acknowledging those entries.

    The reply shows that the follower is reachable, so the entries were probably lost.
    """
    if leader.unanswered.get(follower) == OVERDUE_HEARTBEATS:
        resume(leader, follower)

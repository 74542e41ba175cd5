"""Restoring the log of a follower that has lost entries after acknowledging them.

The paper assumes that stable storage never fails, so matchIndex "increases monotonically". Under
that rule, a follower that restarts with an empty or damaged disk would never get its entries back.

A rejection below matchIndex doesn't prove a loss, because it may just be a delayed message. The
leader therefore asks the follower (`StillThere`), and resets matchIndex only if the follower
confirms the loss (`EntriesLost`).

This restores the follower's log, but not its record of votes. See `clusterlab.protocols.raft` for
the safe way to replace a disk.
"""

from clusterlab.core.node import NodeId
from clusterlab.protocols.raft.interface import RaftServer
from clusterlab.protocols.raft.messages import LEADER, EntriesLost, StillThere


def probe(leader: RaftServer, follower: NodeId) -> None:
    """Ask `follower` whether it still has the entries that it acknowledged."""
    leader.send(follower, StillThere(leader.current_term, leader.match_index[follower]))


def answer_probe(follower: RaftServer, leader: NodeId, m: StillThere) -> None:
    """Reply if entries that were acknowledged in this term are no longer on disk."""
    if follower.is_current(m.term) and follower.synced_index < m.last_index:
        follower.send(leader, EntriesLost(follower.current_term, follower.synced_index))


def resend(server: RaftServer, follower: NodeId, m: EntriesLost) -> None:
    """Reset the follower's matchIndex, and replicate from the end of its remaining log."""
    if not server.is_current(m.term) or server.role != LEADER or follower not in server.match_index:
        return
    # Committed entries stay committed. A delayed report only causes some entries to be sent twice.
    if m.last_index < server.match_index[follower]:
        server.match_index[follower] = 0
        server.lower_next_index(follower, m.last_index + 1)
        server.replicate(follower)

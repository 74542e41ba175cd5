"""CheckQuorum: a leader stays in power only as long as it can reach a majority.

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", 2014. The name comes from etcd.

A leader that stops hearing from a majority steps down (§6.2). In addition, servers that are in
contact with a leader ignore vote requests, so a disruptive server can't depose the leader (§4.2.3).
"""

from clusterlab.core.node import Message, NodeId, Timer, volatile
from clusterlab.protocols.raft.leader_contact import LeaderContact
from clusterlab.protocols.raft.messages import LEADER, RequestVote


class QuorumDue(Timer, says="Check that a majority is reachable"):
    """It is time for the leader to check that a majority is still responding."""


class CheckQuorum(LeaderContact):
    """A server that steps down as leader if it can't reach a quorum.

    While it is in contact with a leader, the server also ignores candidates.
    """

    heard: set[NodeId] = volatile(set())  # followers that responded since the last check

    delay_range_settings = ("election_timeout_ms",)

    def on_message(self, src: NodeId, m: Message) -> None:
        """Drop vote requests while the leader is alive, and record which followers respond."""
        if type(m) is RequestVote and self.has_recent_leader:
            # §4.2.3: "if a server receives a RequestVote request within the minimum election
            # timeout of hearing from a current leader, it does not update its term or grant its
            # vote"
            return
        if self.role == LEADER and src in self.peers and self.is_current(getattr(m, "term", 0)):
            self.heard.add(src)
        super().on_message(src, m)

    def become_leader(self) -> None:
        """Become leader, and schedule the first quorum check."""
        super().become_leader()
        self.set_timer(QuorumDue(), self.election_timeout_ms[1])

    def on_quorum_due(self, t: QuorumDue) -> None:
        """Step down unless a majority has responded since the last check."""
        if self.role != LEADER:
            return
        # §6.2: "a leader in Raft steps down if an election timeout elapses without a successful
        # round of heartbeats to a majority of its cluster; this allows clients to retry their
        # requests with another server."
        if self.is_quorum({self.id, *self.heard}):
            self.heard = set()
            self.set_timer(QuorumDue(), self.election_timeout_ms[1])
        else:
            self.note("quorum lost", self.current_term)
            self.leader_id = None
            self.become_follower()

    def clear_leader_state(self) -> None:
        """Clear the leader's state, and stop the quorum checks."""
        super().clear_leader_state()
        self.heard = set()
        self.cancel_timer(QuorumDue())

"""Tracking whether a server has heard from the leader recently (dissertation §4.2.3).

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", 2014, §4.2.3, §6.4.1 and §9.6.

After each message from the leader, a follower considers itself in contact with the leader for the
minimum election timeout, measured on the follower's own clock. During that time `PreVote` denies
pre-votes and `CheckQuorum` ignores vote requests, which is what makes leases safe. The only
exception is an election that the leader itself requests in a leadership transfer.
"""

from clusterlab.core.node import NodeId, Timer, volatile
from clusterlab.protocols.raft.messages import LEADER, RequestVote
from clusterlab.protocols.raft.server import Raft


class LeaderQuiet(Timer, says="Stop counting on the leader"):
    """The minimum election timeout has passed without a message from the leader."""


class CalledElection(
    RequestVote, says="Vote for me in term {term}. The leader has asked me to take over"
):
    """A RequestVote for a leadership transfer.

    A server handles this request even if it has heard from the leader recently.
    """


class LeaderContact(Raft):
    """A server that knows whether it has heard from the leader recently."""

    in_contact: bool = volatile(False)
    released_term: int = volatile(0)  # the last term in which this server sent TimeoutNow

    delay_range_settings = ("election_timeout_ms",)

    @property
    def has_recent_leader(self) -> bool:
        """Whether this server is the leader or has heard from the leader recently.

        "Recently" means within the minimum election timeout.
        """
        return self.in_contact or self.role == LEADER

    def follow(self, leader: NodeId) -> None:
        """Follow the leader, and record the contact."""
        super().follow(leader)
        self.record_leader_contact()

    def record_leader_contact(self) -> None:
        """Consider the leader alive for the minimum election timeout from now."""
        self.in_contact = True
        self.set_timer(LeaderQuiet(), self.election_timeout_ms[0])

    def on_leader_quiet(self, t: LeaderQuiet) -> None:
        """Record that contact is lost, so this server may vote for other candidates again."""
        self.in_contact = False

    def on_called_election(self, src: NodeId, m: CalledElection) -> None:
        """Handle the request like any other RequestVote."""
        self.on_request_vote(src, m)

"""Paxos with a distinguished proposer (a leader), which avoids dueling proposers.

Source: Leslie Lamport, "Paxos Made Simple", 2001, §2.4. Comments quote the paper.

Each server treats the live server with the highest ID as the distinguished proposer. For this
purpose, the live servers are the server itself and any others that it has recently heard from. If
two servers disagree about who that is, they may duel for a while, as in basic Paxos. This delays
progress but never affects safety.
"""

from typing import Any

from clusterlab.core.node import Message, NodeId, Timer, volatile
from clusterlab.protocols.paxos import Paxos, Proposal, ProposalOverdue

__all__ = ["Alive", "AliveDue", "Distinguished", "ForwardedProposal", "HeartbeatTimeout"]


class Alive(Message):
    """A heartbeat, sent to all other servers."""


class ForwardedProposal(Message):
    """Asks the distinguished proposer to propose `value` on behalf of another server."""

    value: Any


class AliveDue(Timer):
    """Fires when it is time to send the next heartbeat."""


class HeartbeatTimeout(Timer):
    """Fires when no heartbeat has arrived from `server` within the failure timeout."""

    server: NodeId


class Distinguished(Paxos):
    """A Paxos server that proposes only while it believes it is the distinguished proposer.

    Args:
        heartbeat_ms: The interval between heartbeats.
        failure_timeout_ms: How long to wait for a server's heartbeat before suspecting that it has
            crashed. Keep it well above `heartbeat_ms`.
    """

    heartbeat_ms: int = 50
    failure_timeout_ms: int = 200

    alive: set[NodeId] = volatile(set())
    forwarded: ForwardedProposal | None = volatile(None)  # a request from another server's user

    def on_start(self) -> None:
        """Start sending heartbeats. Every other server is assumed to be up until it times out."""
        # §2.4: a reliable election "must use either randomness or real time - for example, by using
        # timeouts"
        for server in self.acceptors:
            if server != self.id:
                self.on_alive(server, Alive())
        self.on_alive_due(AliveDue())

    def on_alive_due(self, t: AliveDue) -> None:
        """Send a heartbeat to the other servers."""
        self.broadcast(Alive(), [server for server in self.acceptors if server != self.id])
        self.set_timer(AliveDue(), self.heartbeat_ms)

    def on_alive(self, src: NodeId, m: Alive) -> None:
        """Mark the sender as up, and reset its timeout."""
        self.alive.add(src)
        self.set_timer(HeartbeatTimeout(src), self.failure_timeout_ms)

    def on_heartbeat_timeout(self, t: HeartbeatTimeout) -> None:
        """Suspect a server whose heartbeats have stopped. A false positive only costs time."""
        self.alive.discard(t.server)
        if self.user_request is not None and self.ballot is None:
            self.start_ballot()

    @property
    def distinguished(self) -> NodeId:
        """The current distinguished proposer, from this server's point of view."""
        return max({self.id, *self.alive})

    def start_ballot(self) -> None:
        """If this server is the distinguished proposer, start a ballot.

        Otherwise, forward the request to the distinguished proposer.
        """
        # "a distinguished proposer must be selected as the only one to try issuing proposals"
        if self.distinguished == self.id:
            super().start_ballot()
        elif self.user_request is not None:
            self.ballot = None
            self.tries += 1
            self.send(self.distinguished, ForwardedProposal(self.user_request.value))
            self.set_timer(ProposalOverdue(), self.retry_delay_ms())

    def on_forwarded_proposal(self, src: NodeId, m: ForwardedProposal) -> None:
        """Store a forwarded request, and act on it unless a ballot is already in progress."""
        self.forwarded = m
        if self.ballot is None:
            self.start_ballot()

    def on_proposal_overdue(self, t: ProposalOverdue) -> None:
        """Retry if a local or forwarded request is still pending."""
        if self.user_request is not None or self.forwarded is not None:
            self.start_ballot()

    def requested_value(self) -> Any:
        """Return the local user's value.

        If there is no local request, return the forwarded value.
        """
        if self.user_request is None and self.forwarded is not None:
            return self.forwarded.value
        return super().requested_value()

    def learn(self, proposal: Proposal) -> None:
        """Record the chosen value, which also completes any forwarded request."""
        self.forwarded = None
        if self.user_request is None:
            self.ballot = None
            self.cancel_timer(ProposalOverdue())
        super().learn(proposal)

    def status(self) -> dict[str, Any]:
        status = super().status()
        return {**status, "role": "leader"} if self.distinguished == self.id else status

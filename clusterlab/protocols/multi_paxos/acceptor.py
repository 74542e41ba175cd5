"""The Multi-Paxos acceptor, which makes one promise for all slots and can grant leader leases.

Sources: Lamport 2001, "Paxos Made Simple", §2.2 and §3. Leases follow Chandra, Griesemer and
Redstone 2007, "Paxos Made Live". While a lease lasts, the acceptors that granted it make no
promises to other proposers. The leader then knows that there is no other leader, and can serve
reads from its local state.

Leases assume bounded clock drift: no clock may run more than `clock_ratio` times as fast as
another, and no clock may jump. If `lease_ms` is None, this code never reads a clock.
"""

from clusterlab.core.node import NodeId, durable, volatile
from clusterlab.core.quorum import Flexible
from clusterlab.protocols.multi_paxos.messages import (
    FOLLOWER,
    Accept,
    Accepted,
    CatchUp,
    ElectionTimeout,
    Heartbeat,
    LeaseGranted,
    Nack,
    Prepare,
    Promise,
)
from clusterlab.protocols.multi_paxos.replica import Replica
from clusterlab.protocols.paxos import ZERO, Ballot

AHEAD_MAX = 4096
"""How many slots past its last executed slot an acceptor will accept proposals for.

To accept proposals for later slots, the acceptor must first catch up.
"""


class Acceptor(Replica):
    """An acceptor that promises a ballot for all slots at once, and follows its proposer."""

    members: tuple[NodeId, ...]
    quorums: Flexible | None = None
    election_timeout_ms: tuple[int, int] = (150, 300)
    heartbeat_ms: int = 50
    lease_ms: int | None = None
    clock_ratio: float = 1.25

    # Lamport §2.2: "an acceptor must remember this information even if it fails and then restarts".
    # The accepted proposals are stored in `log`.
    promised: Ballot = durable(ZERO)

    role: str = volatile(FOLLOWER)
    leader_id: NodeId | None = volatile(None)
    # The local expiry time of the lease granted to the proposer of `promised`.
    leased_until_ms: int = volatile(0)

    def on_start(self) -> None:
        """Start as a follower, and assume that a lease granted before a restart is still valid."""
        assert self.id in self.members, f"members={self.members} must include {self.id}."
        self.restore()
        if self.lease_ms is not None and self.promised != ZERO:
            self.leased_until_ms = self.now_ms + self.lease_ms
        self.reset_election_timer()

    @property
    def peers(self) -> tuple[NodeId, ...]:
        """The IDs of the other replicas."""
        return tuple(member for member in self.members if member != self.id)

    def reset_election_timer(self) -> None:
        """Restart the election timer with a new random timeout."""
        self.set_timer(ElectionTimeout(), self.election_timeout_ms)

    # --- Phase 1b ----------------------------------------------------------------------------

    def on_prepare(self, src: NodeId, m: Prepare) -> None:
        """Promise to reject lower ballots in all slots, and report the accepted proposals."""
        if not self.may_promise(m.ballot):
            self.send(src, Nack(m.ballot, self.promised))
        elif not self.is_leased_to_other(src):
            # §3: "a server (acting as acceptor) can respond for all instances with a single
            # reasonably short message"
            self.promise(m.ballot)
            self.reset_election_timer()
            self.send(src, self.build_promise(m.ballot, m.first))

    def may_promise(self, ballot: Ballot) -> bool:
        """Return whether no higher ballot has been promised. A duplicate request is allowed."""
        return ballot >= self.promised

    def promise(self, ballot: Ballot) -> None:
        """Raise the promised ballot, and stop leading or following under the old ballot."""
        if ballot > self.promised:
            self.promised = ballot
            self.leader_id = None
            self.become_follower()

    def build_promise(self, ballot: Ballot, first: int) -> Promise:
        """Build a `Promise` that lists the uncompacted proposals from slot `first` on."""
        first = max(first, self.snapshot.slot + 1)
        return Promise(ballot, first, self.slots_from(first))

    def become_follower(self) -> None:
        """Switch to the follower role."""
        self.role = FOLLOWER

    # --- Phase 2b ----------------------------------------------------------------------------

    def on_accept(self, src: NodeId, m: Accept) -> None:
        """Accept the proposals, unless a higher ballot has been promised."""
        # §2.2: "it accepts the proposal unless it has already responded to a prepare request
        # having a number greater than n"
        if not self.may_accept(m.ballot):
            self.send(src, Nack(m.ballot, self.promised))
            return
        self.follow(src, m.ballot)
        if m.first <= self.executed + AHEAD_MAX:
            self.record(m.ballot, m.first, m.commands)
            self.send(src, Accepted(m.ballot, m.first))
        self.learn_through(m.ballot, m.chosen)

    def may_accept(self, ballot: Ballot) -> bool:
        """Return whether `ballot` is at least as high as the promised ballot."""
        return ballot >= self.promised

    def follow(self, leader: NodeId, ballot: Ballot) -> None:
        """Recognize the proposer of `ballot` as the leader, and reset the election timer."""
        self.promise(ballot)
        self.leader_id = leader
        self.reset_election_timer()

    def on_heartbeat(self, src: NodeId, m: Heartbeat) -> None:
        """Follow the leader, learn which slots are chosen, and request any missing commands."""
        if not self.may_accept(m.ballot):
            self.send(src, Nack(m.ballot, self.promised))
            return
        self.follow(src, m.ballot)
        self.learn_through(m.ballot, m.chosen)
        if self.executed < m.chosen:
            self.send(src, CatchUp(self.executed + 1))
        if m.sent_ms is not None:
            self.grant_lease(src, m.ballot, m.sent_ms)

    # --- Leases ------------------------------------------------------------------------------

    def grant_lease(self, leader: NodeId, ballot: Ballot, sent_ms: int) -> None:
        """Grant the leader a lease: make no promises to other proposers for `lease_ms`.

        The acceptor measures the lease from now. The leader measures the lease from `sent_ms`, when
        it sent the heartbeat, so the lease starts earlier from the leader's point of view.
        """
        if self.lease_ms is not None:
            self.leased_until_ms = self.now_ms + self.lease_ms
            self.send(leader, LeaseGranted(ballot, sent_ms))

    def is_leased_to_other(self, candidate: NodeId) -> bool:
        """Return whether a lease granted to a replica other than `candidate` may still be valid."""
        if self.lease_ms is None or candidate == self.promised.proposer:
            return False
        return self.now_ms < self.leased_until_ms

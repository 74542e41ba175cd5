"""The Multi-Paxos leader, which runs phase 1 once for all slots and phase 2 for each batch.

Source: Lamport 2001, "Paxos Made Simple", §3, which the comments quote. Each phase can use its own
quorums, as in Howard, Malkhi and Spiegelman 2016, "Flexible Paxos".
"""

from collections.abc import Collection, Iterable
from typing import ClassVar

from clusterlab.core.node import NodeId, volatile
from clusterlab.core.quorum import is_majority
from clusterlab.protocols.multi_paxos.acceptor import Acceptor
from clusterlab.protocols.multi_paxos.messages import (
    CANDIDATE,
    FOLLOWER,
    LEADER,
    Accept,
    Accepted,
    CatchUp,
    Command,
    ElectionTimeout,
    Heartbeat,
    HeartbeatDue,
    Learn,
    LeaseGranted,
    Nack,
    Prepare,
    Promise,
    ProposeDue,
    TakeSnapshot,
)
from clusterlab.protocols.paxos import Ballot, Proposal


class Leadership(Acceptor):
    """Adds leader election (phase 1) and proposing commands (phase 2) to the acceptor."""

    alpha: int = 4
    batch_delay_ms: int | None = None

    # Candidate state
    promises: dict[NodeId, Promise] = volatile({})

    # Leader state. A round is a batch of proposals sent in one Accept message, and is identified by
    # its first slot.
    rounds: dict[int, tuple[Command | None, ...]] = volatile({})  # rounds that aren't chosen yet
    votes: dict[int, set[NodeId]] = volatile({})  # first slot -> replicas that accepted the round
    repeat_below: int = volatile(0)  # rounds below this slot were open at the last heartbeat
    recovered: int = volatile(0)  # the last slot recovered in phase 1
    received: tuple[Command, ...] = volatile(())  # commands waiting for the next round
    renewed_ms: dict[NodeId, int] = volatile({})  # acceptor -> when its lease was requested
    elected_ms: int = volatile(0)  # when this replica became leader, if it uses leases

    why_phrases: ClassVar = {
        "become_leader": "{node} had won phase 1, and had to propose every open slot again",
    }

    # --- Phase 1: all slots at once ----------------------------------------------------------

    def on_election_timeout(self, t: ElectionTimeout) -> None:
        """Start an election, unless another replica still holds a lease from this replica."""
        if self.role == LEADER:
            return
        self.reset_election_timer()
        if not self.is_leased_to_other(self.id):
            self.become_candidate()

    def become_candidate(self) -> None:
        """Phase 1a: start a higher ballot for all slots that haven't been executed here."""
        # "Using the same proposal number for all instances, it can do this by sending a single
        # reasonably short message to the other servers."
        self.promise(self.next_ballot())
        self.role = CANDIDATE
        first = self.executed + 1
        self.promises = {self.id: self.build_promise(self.promised, first)}
        self.broadcast(Prepare(self.promised, first), self.peers)
        self.count_promises()

    def next_ballot(self) -> Ballot:
        """Return a ballot that is unique to this replica and higher than the promised ballot."""
        return Ballot(self.promised.round + 1, self.id)

    def on_promise(self, src: NodeId, m: Promise) -> None:
        """Count a promise for the current ballot."""
        if self.role == CANDIDATE and m.ballot == self.promised:
            self.promises[src] = m
            self.count_promises()

    def count_promises(self) -> None:
        """Become leader once a quorum has promised.

        If an acceptor has compacted slots that this replica hasn't executed, catch up first.
        """
        if self.role != CANDIDATE or not self.has_phase_1_quorum(self.promises):
            return
        source = max(self.promises, key=lambda name: self.promises[name].first)
        if self.promises[source].first > self.executed + 1:
            self.send(source, CatchUp(self.executed + 1))
        else:
            self.become_leader()

    def become_leader(self) -> None:
        """Re-propose every command that may have been chosen, and fill the gaps with no-ops."""
        self.role = LEADER
        self.leader_id = self.id
        self.note("leader", self.promised)
        if self.lease_ms is not None:
            self.elected_ms = self.now_ms
        reports, self.promises = list(self.promises.values()), {}
        last = max(report.first + len(report.accepted) - 1 for report in reports)
        self.recovered = max(last, self.executed)
        commands = [self.pick_command(slot, reports) for slot in range(self.executed + 1, last + 1)]
        self.repeat_below = 0
        self.propose(self.executed + 1, commands)
        self.broadcast_heartbeat()

    def pick_command(self, slot: int, reports: Iterable[Promise]) -> Command | None:
        """Return the command that must be proposed in `slot`, or None for a no-op."""
        # §2.2: "v is the value of the highest-numbered proposal among the responses"
        reported = [p for p in (_reported(report, slot) for report in reports) if p is not None]
        if reported:
            command: Command | None = max(reported, key=lambda proposal: proposal.ballot).value
            return command
        # "we let it fill the gap immediately by proposing [...] a special "no-op" command that
        # leaves the state unchanged"
        self.note("no-op", slot)
        return None

    def on_learn(self, src: NodeId, m: Learn) -> None:
        """Learn chosen commands. A candidate that was waiting for them can now become leader."""
        super().on_learn(src, m)
        self.count_promises()

    def on_take_snapshot(self, src: NodeId, m: TakeSnapshot) -> None:
        """Install a snapshot. A candidate that was waiting for it can now become leader."""
        super().on_take_snapshot(src, m)
        self.count_promises()

    def on_nack(self, src: NodeId, m: Nack) -> None:
        """Step down if the current ballot has been preempted, and wait for an election timeout.

        A follower ignores delayed rejections. It may have granted a lease, so it must not raise its
        promise.
        """
        if self.role != FOLLOWER and m.ballot == self.promised:
            self.promise(m.promised)

    def become_follower(self) -> None:
        """Switch to the follower role, and discard all candidate and leader state."""
        if self.role == LEADER:
            self.cancel_timer(HeartbeatDue())
            self.reset_election_timer()
            self.rounds, self.votes, self.renewed_ms = {}, {}, {}
            self.received, self.waiting = (), {}
        self.promises = {}
        self.role = FOLLOWER

    # --- Phase 2: one round per batch ----------------------------------------------------------

    def propose_received(self) -> None:
        """Propose the queued client commands, unless too many rounds are already open."""
        # "suppose a leader can get α commands ahead". Here α counts rounds. While α rounds are
        # open, new commands wait and are batched into the next round.
        while self.received and len(self.rounds) < self.alpha:
            commands = self.received[: self.commands_max]
            self.received = self.received[self.commands_max :]
            self.propose(self.last_slot + 1, commands)

    def propose(self, first: int, commands: Collection[Command | None]) -> None:
        """Phase 2a: propose the commands for consecutive slots, starting at `first`."""
        commands = tuple(commands)
        for start in range(0, len(commands), self.commands_max):
            part = commands[start : start + self.commands_max]
            slot = first + start
            self.record(self.promised, slot, part)
            self.rounds[slot] = part
            self.votes[slot] = {self.id}
            self.broadcast(Accept(self.promised, slot, part, self.executed), self.peers)
            self.count_votes(slot)

    def on_accepted(self, src: NodeId, m: Accepted) -> None:
        """Count a replica's vote for an open round."""
        if self.role == LEADER and m.ballot == self.promised and m.first in self.rounds:
            self.votes[m.first].add(src)
            self.count_votes(m.first)

    def count_votes(self, first: int) -> None:
        """Mark a round as chosen once a quorum has accepted it.

        Earlier rounds may still be open.
        """
        if self.has_phase_2_quorum(self.votes[first]):
            self.learn(first, self.close_round(first))
            if self.batch_delay_ms is None:
                self.propose_received()
            elif self.received:
                self.set_timer(ProposeDue(), self.batch_delay_ms)

    def close_round(self, first: int) -> tuple[Command | None, ...]:
        """Close a round so that it isn't retransmitted, and return its commands."""
        del self.votes[first]
        return self.rounds.pop(first)

    def on_propose_due(self, t: ProposeDue) -> None:
        """Propose the commands that arrived during the batching delay."""
        if self.role == LEADER:
            self.propose_received()

    # --- Heartbeats ----------------------------------------------------------------------------

    def on_heartbeat_due(self, t: HeartbeatDue) -> None:
        """Retransmit unacknowledged rounds, propose queued commands and send a heartbeat.

        A leader that uses leases steps down instead if no quorum grants them any longer.
        """
        if self.role != LEADER:
            return
        if self.has_lost_quorum():
            # The acceptors that still get heartbeats would renew their leases forever, and the
            # other replicas may need their promises to elect a leader.
            self.note("quorum lost", self.promised)
            self.leader_id = None
            self.become_follower()
        else:
            self.retransmit_rounds()
            self.propose_received()
            self.broadcast_heartbeat()

    def broadcast_heartbeat(self) -> None:
        """Broadcast a heartbeat that reports the chosen slots.

        If leases are enabled, the heartbeat also renews the lease.
        """
        sent_ms = None if self.lease_ms is None else self.now_ms
        self.broadcast(Heartbeat(self.promised, self.executed, sent_ms), self.peers)
        self.set_timer(HeartbeatDue(), self.heartbeat_ms)

    def retransmit_rounds(self) -> None:
        """Resend overdue rounds to the replicas that haven't accepted them."""
        # "When the leader fails to receive the expected response to its phase 2 messages in
        # instance 141, it will retransmit those messages."
        for first in [slot for slot in self.rounds if slot < self.repeat_below]:
            commands = self.rounds[first]
            if first + len(commands) - 1 <= self.executed:  # already learned from another replica
                self.close_round(first)
                continue
            message = Accept(self.promised, first, commands, self.executed)
            self.broadcast(message, [p for p in self.peers if p not in self.votes[first]])
        self.repeat_below = self.last_slot + 1

    # --- Quorums ---------------------------------------------------------------------------------

    def has_phase_1_quorum(self, promised: Collection[NodeId]) -> bool:
        """Return whether these replicas are enough to elect a leader."""
        if self.quorums is None:
            return is_majority(promised, self.members)
        return self.quorums.phase_1.is_quorum(promised)

    def has_phase_2_quorum(self, accepted: Collection[NodeId]) -> bool:
        """Return whether these replicas are enough to choose a command."""
        if self.quorums is None:
            return is_majority(accepted, self.members)
        return self.quorums.phase_2.is_quorum(accepted)

    # --- Leases ----------------------------------------------------------------------------------

    def on_lease_granted(self, src: NodeId, m: LeaseGranted) -> None:
        """Record a lease. It is measured from the time at which the leader requested it."""
        if self.role == LEADER and m.ballot == self.promised:
            self.renewed_ms[src] = max(m.sent_ms, self.renewed_ms.get(src, m.sent_ms))

    def holds_lease(self) -> bool:
        """Return whether leases guarantee that no other replica has completed phase 1.

        If the acceptors that granted a lease form a phase 2 quorum, every phase 1 quorum includes
        at least one of those acceptors. The leader counts itself among them, because it stops
        serving reads as soon as it promises another ballot.
        """
        if self.role != LEADER or self.lease_ms is None:
            return False
        # Assume the worst case: this clock is as slow as allowed, and the acceptors' clocks are as
        # fast as allowed.
        return self.was_renewed_within(self.lease_ms / self.clock_ratio)

    def has_lost_quorum(self) -> bool:
        """Return whether no quorum has granted a lease for two of the longest election timeouts.

        A shorter gap between leases is normal on a slow or lossy network.
        """
        if self.lease_ms is None:
            return False
        limit_ms = 2 * self.election_timeout_ms[1]
        return self.now_ms - self.elected_ms >= limit_ms and not self.was_renewed_within(limit_ms)

    def was_renewed_within(self, period_ms: float) -> bool:
        """Return whether a quorum has granted leases that were requested in the last period."""
        now = self.now_ms
        granters = [peer for peer, sent in self.renewed_ms.items() if now - sent < period_ms]
        return self.has_phase_2_quorum([self.id, *granters])


def _reported(report: Promise, slot: int) -> Proposal | None:
    index = slot - report.first
    return report.accepted[index] if 0 <= index < len(report.accepted) else None

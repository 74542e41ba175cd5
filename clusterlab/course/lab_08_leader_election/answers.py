"""Correct answers to the exercises in lab 08. `answers.toml` derives known mistakes from them."""

from clusterlab.protocols.election import Bully, LeaseCandidate
from clusterlab.protocols.election.bully import (
    CANDIDATE,
    FOLLOWER,
    LEADER,
    Alive,
    AnswerOverdue,
    Coordinator,
    CoordinatorOverdue,
)

# --- the bully algorithm -------------------------------------------------------------------------


class BullySolution(Bully):
    def on_election(self, src, m):
        self.send(src, Alive())
        if self.role == LEADER:
            self.send(src, Coordinator())
        elif self.role == FOLLOWER:
            self.start_election()

    def on_alive(self, src, m):
        if self.role == CANDIDATE:
            self.cancel_timer(AnswerOverdue())
            self.set_timer(CoordinatorOverdue(), self.timeout_ms)


class AnnouncesFirst(BullySolution):
    def on_election(self, src, m):
        if self.role == LEADER:
            self.send(src, Coordinator())
        self.send(src, Alive())
        if self.role == FOLLOWER:
            self.start_election()


class ChecksKnownLeader(BullySolution):
    """Checks whether a leader is known instead of checking its own role."""

    def on_alive(self, src, m):
        """Wait for a higher server to announce itself, unless a leader is already known."""
        if self.leader is None:
            self.cancel_timer(AnswerOverdue())
            self.set_timer(CoordinatorOverdue(), self.timeout_ms)


# --- the lease -----------------------------------------------------------------------------------


class LeaseSolution(LeaseCandidate):
    def may_acquire(self):
        return self.record.name is None or self.now_ms - self.seen_ms >= self.lease_ms

    def on_lease_is(self, src, m):
        if m.version > self.version:
            self.version, self.record, self.seen_ms = m.version, m.record, self.now_ms
            if m.record.name == self.id:
                self.become_leader(m.record.renewed_ms + self.deadline_ms)
            else:
                self.become_follower()


RIGHT = {
    "08/bully": (BullySolution, AnnouncesFirst, ChecksKnownLeader),
    "08/lease": (LeaseSolution,),
}

"""Correct answers to the exercises in lab 14. `answers.toml` derives known mistakes from them."""

from clusterlab.core.node import volatile
from clusterlab.protocols.multi_paxos import MultiPaxos
from clusterlab.protocols.paxos import (
    Accept,
    Accepted,
    Acceptor,
    Nack,
    Promise,
    Proposal,
    ProposalOverdue,
    Proposer,
)

# --- the acceptor --------------------------------------------------------------------------------


class AcceptorSolution(Acceptor):
    def on_prepare(self, src, m):
        if m.ballot > self.promised:
            self.promised = m.ballot
            self.send(src, Promise(m.ballot, self.accepted))

    def on_accept(self, src, m):
        if m.ballot >= self.promised:
            self.promised = max(self.promised, m.ballot)
            self.accepted = Proposal(m.ballot, m.value)
            self.broadcast(Accepted(m.ballot, m.value), self.learners)


class SendsNacks(Acceptor):
    """Sends a Nack for each request that it rejects."""

    def on_prepare(self, src, m):
        """Reply with a Promise or a Nack."""
        if m.ballot <= self.promised:
            self.send(src, Nack(m.ballot, self.promised))
            return
        self.promised = m.ballot
        self.send(src, Promise(m.ballot, self.accepted))

    def on_accept(self, src, m):
        """Accept the proposal, or reply with a Nack."""
        if m.ballot < self.promised:
            self.send(src, Nack(m.ballot, self.promised))
            return
        self.promised = m.ballot
        self.accepted = Proposal(m.ballot, m.value)
        self.broadcast(Accepted(m.ballot, m.value), self.learners)


class NotifiesProposer(AcceptorSolution):
    """Sends Accepted to the proposer as well as the learners."""

    def on_accept(self, src, m):
        """Accept the proposal, and notify the proposer and the learners."""
        if m.ballot >= self.promised:
            self.promised = m.ballot
            self.accepted = Proposal(m.ballot, m.value)
            self.broadcast(Accepted(m.ballot, m.value), (src, *self.learners))


# --- the proposer --------------------------------------------------------------------------------


class ProposerSolution(Proposer):
    def on_promise(self, src, m):
        if m.ballot != self.ballot or self.proposed is not None:
            return
        self.promises[src] = m.accepted
        if self.has_quorum(self.promises):
            reported = [one for one in self.promises.values() if one is not None]
            value = self.choice(reported) if reported else self.user_request.value
            self.proposed = Proposal(self.ballot, value)
            self.broadcast(Accept(self.ballot, value), self.acceptors)

    def choice(self, reported):
        return max(reported, key=lambda one: one.ballot).value


class KeepsAllReports(Proposer):
    reports: dict[int, dict[str, Proposal | None]] = volatile({})

    def on_promise(self, src, m):
        if m.ballot != self.ballot or self.proposed:
            return
        mine = self.reports.setdefault(m.ballot.round, {})
        mine[src] = m.accepted
        if self.has_quorum(mine):
            newest = max((one for one in mine.values() if one), default=self.user_request)
            self.proposed = Proposal(m.ballot, newest.value)
            self.broadcast(Accept(m.ballot, newest.value), self.acceptors)


# --- a new leader's slots -------------------------------------------------------------------------


class SlotsSolution(MultiPaxos):
    def pick_command(self, slot, reports):
        best = None
        for report in reports:
            at = slot - report.first
            if 0 <= at < len(report.accepted):
                here = report.accepted[at]
                if here is not None and (best is None or here.ballot > best.ballot):
                    best = here
        return best.value if best else None


class NotesNoOps(MultiPaxos):
    """Records no-ops in the trace, as the reference implementation does."""

    def pick_command(self, slot, reports):
        value = SlotsSolution.pick_command(self, slot, reports)
        if value is None:
            self.note("no-op", slot)
        return value


RIGHT = {
    "14/acceptor": (AcceptorSolution, SendsNacks, NotifiesProposer),
    "14/proposer": (ProposerSolution, KeepsAllReports),
    "14/slots": (SlotsSolution, NotesNoOps),
}

"""A small replicated log for three servers, and variants with one mistake each."""

from clusterlab import Message, Node, ReplicaState, Timer, durable, eventually, volatile
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model


class Canvass(Message):
    term: int
    last_term: int


class Ballot(Message):
    term: int


class Copy(Message):
    term: int
    entries: tuple


class Copied(Message):
    term: int
    length: int


class Alarm(Timer):
    pass


class Server(Node):
    """A new leader appends one entry and replicates it."""

    term: int = durable(0)
    entries: list = durable([])
    role: str = volatile("follower")
    committed: int = volatile(0)

    @classmethod
    def group(cls):
        return [cls(name) for name in ("a", "b", "c")]

    def replica_state(self):
        return ReplicaState(self.role, self.term, self.entries, self.committed)

    def others(self):
        return [name for name in ("a", "b", "c") if name != self.id]

    def on_start(self):
        self.set_timer(Alarm(), (150, 300))

    def on_alarm(self, t):
        self.term += 1
        self.role = "candidate"
        self.broadcast(Canvass(self.term, self.last_term()), self.others())
        self.set_timer(t, (150, 300))

    def last_term(self):
        return self.entries[-1][0] if self.entries else 0

    def on_canvass(self, src, m):
        if m.term > self.term and self.is_current(m):
            self.term, self.role = m.term, "follower"
            self.send(src, Ballot(m.term))

    def is_current(self, m):
        return m.last_term >= self.last_term()

    def on_ballot(self, src, m):
        if self.role == "candidate" and m.term == self.term:
            self.lead()

    def lead(self):
        self.role = "leader"
        self.entries.append((self.term, self.id))
        self.broadcast(Copy(self.term, tuple(self.entries)), self.others())

    def on_copy(self, src, m):
        if m.term >= self.term:
            self.term, self.role, self.entries = m.term, "follower", list(m.entries)
            self.send(src, Copied(m.term, len(m.entries)))

    def on_copied(self, src, m):
        if self.role == "leader" and m.term == self.term:
            self.committed = m.length


class CountsOldVotes(Server):
    def on_ballot(self, src, m):
        if self.role == "candidate":  # the mistake
            self.lead()


class ForgetsItsTerm(Server):
    term: int = volatile(0)  # the mistake


class VotesForAnyLog(Server):
    def is_current(self, m):
        return True  # the mistake


class NeedsNoVotes(Server):
    def on_alarm(self, t):
        super().on_alarm(t)
        self.lead()  # the mistake


class AcknowledgesWithoutStoring(Server):
    def on_copy(self, src, m):
        self.send(src, Copied(m.term, len(m.entries)))  # the mistake


class KeepsOldVotes(Server):
    votes: set = volatile(set())

    def on_alarm(self, t):
        super().on_alarm(t)  # the mistake

    def on_ballot(self, src, m):
        self.votes.add(src)
        if len(self.votes) == 2:
            self.lead()


class FreesItsVote(Server):
    choice: str | None = durable(None)

    def on_canvass(self, src, m):
        if m.term > self.term or (m.term == self.term and self.choice is None):
            self.term, self.choice = m.term, src
            self.send(src, Ballot(m.term))

    def on_copy(self, src, m):
        self.choice = None  # the mistake


class Raises(Server):
    def last_term(self):
        return self.entries[-1][0]  # the mistake


class NeverVotes(Server):
    def on_canvass(self, src, m):
        if self.is_current(m) and self.entries:  # the mistake
            super().on_canvass(src, m)


OLD_VOTES = Model(CountsOldVotes.group, faults=Faults(fault_phase_ms=1500))
ELECTS = eventually("Elects", lambda w: any(n.role == "leader" for n in w.nodes), within_ms=1500)
STALLS = Model(NeverVotes.group, properties=(ELECTS,), faults=Faults(fault_phase_ms=200))

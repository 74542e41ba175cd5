"""An election in which a node forgets its vote when it crashes."""

from clusterlab import Message, Model, Node, ReplicaState, Timer, durable, volatile


class AskVote(Message):
    term: int


class Vote(Message):
    term: int


class Timeout(Timer):
    pass


class Voter(Node):
    peers: tuple[str, ...]
    term: int = durable(0)
    has_voted: bool = volatile(False)
    role: str = volatile("follower")

    def on_start(self):
        self.set_timer(Timeout(), (100, 200))

    def on_timeout(self, t):
        self.term, self.has_voted, self.role = self.term + 1, True, "candidate"
        self.broadcast(AskVote(self.term), self.peers)
        self.set_timer(Timeout(), (100, 200))

    def on_ask_vote(self, src, m):
        if m.term > self.term:
            self.term, self.has_voted, self.role = m.term, False, "follower"
        if m.term == self.term and not self.has_voted:
            self.has_voted = True
            self.send(src, Vote(m.term))

    def on_vote(self, src, m):
        if self.role == "candidate" and m.term == self.term:
            self.role = "leader"

    def replica_state(self):
        return ReplicaState(self.role, self.term, (), 0)


NAMES = ("n1", "n2", "n3")
NODES = [Voter(name, peers=tuple(peer for peer in NAMES if peer != name)) for name in NAMES]
MODEL = Model(NODES)

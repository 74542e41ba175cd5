"""Consensus on one value, as in Paxos.

Every server is an acceptor. When its timer fires, n1 or n2 also starts a new ballot and tries to
get its own ID chosen. `decided` is the value that a server knows to be chosen, or "".

Guarantee: all servers that have a `decided` value have the same one, and it is "n1" or "n2".
"""

from clusterlab.check.global_state import GlobalState
from clusterlab.check.model.bounds import Bounds
from clusterlab.core.node import Message, Node, Timer, durable, volatile

FIRST_BALLOT = {"n1": 1, "n2": 2}
TIMEOUT_MS = 100


class Prepare(Message):
    ballot: int


class Promise(Message):
    ballot: int
    accepted_in: int
    accepted: str


class Accept(Message):
    ballot: int
    value: str


class Accepted(Message):
    ballot: int


class Propose(Timer):
    pass


class Server(Node):
    peers: tuple[str, ...]
    promised: int = durable(0)
    accepted_in: int = durable(0)
    accepted: str = durable("")
    decided: str = durable("")
    ballot: int = durable(0)
    phase: str = volatile("idle")
    value: str = volatile("")

    def on_start(self) -> None:
        if self.id in FIRST_BALLOT:
            self.set_timer(Propose(), TIMEOUT_MS)

    def on_propose(self, t: Propose) -> None:
        self.set_timer(Propose(), TIMEOUT_MS)
        self.ballot = FIRST_BALLOT[self.id]
        while self.ballot <= self.promised:
            self.ballot += len(FIRST_BALLOT)
        self.promised = self.ballot
        self.phase = "preparing"
        self.broadcast(Prepare(self.ballot), self.peers)

    def on_prepare(self, src: str, m: Prepare) -> None:
        if m.ballot > self.promised:
            self.promised = m.ballot
            self.send(src, Promise(m.ballot, self.accepted_in, self.accepted))

    def on_promise(self, src: str, m: Promise) -> None:
        if self.phase == "preparing" and m.ballot == self.ballot and m.ballot >= self.promised:
            if m.accepted_in > self.accepted_in:
                self.value = m.accepted
            elif self.accepted_in > 0:
                self.value = self.accepted
            else:
                self.value = self.id
            self.phase = "accepting"
            self.accepted_in = self.ballot
            self.accepted = self.value
            self.broadcast(Accept(self.ballot, self.value), self.peers)

    def on_accept(self, src: str, m: Accept) -> None:
        if m.ballot >= self.promised:
            self.promised = m.ballot
            self.accepted_in = m.ballot
            self.accepted = m.value
            self.send(src, Accepted(m.ballot))

    def on_accepted(self, src: str, m: Accepted) -> None:
        if self.phase == "accepting" and m.ballot == self.ballot:
            self.decided = self.value


BOUNDS: list[Bounds] = [
    Bounds(timers=3, constraint=lambda node: node.ballot <= 3),
    Bounds(timers=2, crashes=1),
]
EXAMPLE = """
fire n1 Propose
settle
fire n2 Propose
settle
"""
SYNONYMS = {
    "Prepare": "Phase1a Reserve Collect",
    "Promise": "Phase1b Reserved Report",
    "Accept": "Phase2a Store Offer",
    "Accepted": "Phase2b Stored Confirm",
    "Propose": "NewBallot Attempt Begin",
    "ballot": "number round_id proposal",
    "promised": "highest_seen min_ballot floor",
    "accepted_in": "vote_ballot stored_at last_ballot",
    "accepted": "vote_value stored last_value",
    "decided": "chosen learned result",
    "phase": "stage progress mode",
    "value": "candidate offered pick",
}


def guarantee(state: GlobalState) -> bool:
    values = {node.decided for node in state.nodes} - {""}
    return len(values) <= 1 and values <= {"n1", "n2"}


def outcomes(state: GlobalState) -> set[str]:
    return {f"{node.id} decides on {node.decided}" for node in state.nodes if node.decided}

"""Leader election, as in Raft.

When its timer fires, n1 or n2 starts a new term and asks the others for their votes. A candidate
with a majority becomes the leader and announces itself. `leader` is the node that a server believes
to lead its current `term`, or "" if it knows of none.

Guarantee: servers that have the same `term` and know a `leader` all name the same one.
"""

from clusterlab.check.global_state import GlobalState
from clusterlab.check.model.bounds import Bounds
from clusterlab.core.node import Message, Node, Timer, durable, volatile

CANDIDATES = ("n1", "n2")
TIMEOUT_MS = 100


class RequestVote(Message):
    term: int


class Vote(Message):
    term: int
    granted: bool


class Heartbeat(Message):
    term: int


class Timeout(Timer):
    pass


class Server(Node):
    peers: tuple[str, ...]
    term: int = durable(0)
    voted_for: str = durable("")
    role: str = volatile("follower")
    leader: str = volatile("")
    votes: set[str] = volatile(set())

    def on_start(self) -> None:
        if self.id in CANDIDATES:
            self.set_timer(Timeout(), TIMEOUT_MS)

    def on_timeout(self, t: Timeout) -> None:
        self.set_timer(Timeout(), TIMEOUT_MS)
        if self.role != "leader":
            self.term += 1
            self.role = "candidate"
            self.leader = ""
            self.voted_for = self.id
            self.votes = {self.id}
            self.broadcast(RequestVote(self.term), self.peers)

    def on_request_vote(self, src: str, m: RequestVote) -> None:
        if m.term > self.term:
            self.step_down(m.term)
        if m.term == self.term and self.voted_for in ("", src):
            self.voted_for = src
            self.send(src, Vote(m.term, True))
        elif m.term == self.term:
            self.send(src, Vote(m.term, False))

    def on_vote(self, src: str, m: Vote) -> None:
        if self.role == "candidate" and m.term == self.term:
            if m.granted:
                self.votes.add(src)
            if 2 * len(self.votes) > len(self.peers) + 1:
                self.role = "leader"
                self.leader = self.id
                self.broadcast(Heartbeat(self.term), self.peers)

    def on_heartbeat(self, src: str, m: Heartbeat) -> None:
        if m.term > self.term:
            self.step_down(m.term)
        if m.term == self.term:
            self.role = "follower"
            self.leader = src

    def step_down(self, term: int) -> None:
        self.term = term
        self.role = "follower"
        self.voted_for = ""
        self.leader = ""


BOUNDS: list[Bounds] = [Bounds(timers=3), Bounds(timers=2, crashes=1)]
EXAMPLE = """
fire n1 Timeout
settle
fire n2 Timeout
settle
"""
SYNONYMS = {
    "RequestVote": "Canvass AskForVote Candidacy",
    "Vote": "Ballot VoteReply Answer",
    "Heartbeat": "Elected Announce NewLeader",
    "Timeout": "Campaign ElectionDue Alarm",
    "term": "epoch view generation",
    "voted_for": "choice supported my_vote",
    "role": "mode standing position",
    "leader": "coordinator primary known_leader",
    "votes": "supporters voters backers",
    "granted": "approved in_favor is_yes",
    "step_down": "catch_up advance follow",
}


def guarantee(state: GlobalState) -> bool:
    known = {(node.term, node.leader) for node in state.nodes if node.leader}
    return len(known) == len(dict(known))


def outcomes(state: GlobalState) -> set[str]:
    return {
        f"{node.id} knows that {node.leader} won election {node.term}"
        for node in state.nodes
        if node.leader
    }

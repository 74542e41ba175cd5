"""Two-phase commit, with cooperative termination.

n1 coordinates one transaction, and n2 and n3 vote on it. When its timer fires, the coordinator
starts the transaction, or aborts it if it has already started. A participant whose timer fires
aborts if it hasn't voted yet, and otherwise asks the others for the decision. `vote` is "yes", "no"
or "", and `decision` is "commit", "abort" or "".

Guarantee: if any `decision` is "commit", then none is "abort", and the `vote` of both participants
is "yes".
"""

from clusterlab.check.global_state import GlobalState
from clusterlab.check.model.bounds import Bounds
from clusterlab.core.node import Message, Node, Timer, durable, volatile

COORDINATOR = "n1"
TIMEOUT_MS = 100


class Prepare(Message):
    pass


class Voted(Message):
    vote: str


class Decide(Message):
    decision: str


class Query(Message):
    pass


class Timeout(Timer):
    pass


class Server(Node):
    peers: tuple[str, ...]
    vote: str = durable("")
    decision: str = durable("")
    started: bool = durable(False)
    ready: set[str] = volatile(set())

    def on_start(self) -> None:
        self.set_timer(Timeout(), TIMEOUT_MS)
        if self.started and self.decision == "":
            self.finish("abort")

    def on_timeout(self, t: Timeout) -> None:
        if self.id == COORDINATOR:
            if not self.started:
                self.started = True
                self.broadcast(Prepare(), self.peers)
                self.set_timer(Timeout(), TIMEOUT_MS)
            elif self.decision == "":
                self.finish("abort")
        elif self.vote == "":
            self.vote = "no"
            self.decision = "abort"
        elif self.decision == "":
            self.broadcast(Query(), self.peers)

    def on_prepare(self, src: str, m: Prepare) -> None:
        if self.vote == "":
            self.vote = self.choose(("yes", "no"))
        if self.vote == "no":
            self.decision = "abort"
        self.send(src, Voted(self.vote))

    def on_voted(self, src: str, m: Voted) -> None:
        if self.decision == "":
            if m.vote == "yes":
                self.ready.add(src)
            else:
                self.finish("abort")
            if len(self.ready) == len(self.peers):
                self.finish("commit")

    def on_query(self, src: str, m: Query) -> None:
        if self.id != COORDINATOR and self.vote == "":
            self.vote = "no"
            self.decision = "abort"
        if self.decision != "":
            self.send(src, Decide(self.decision))

    def on_decide(self, src: str, m: Decide) -> None:
        self.decision = m.decision

    def finish(self, decision: str) -> None:
        self.decision = decision
        self.broadcast(Decide(decision), self.peers)


BOUNDS: list[Bounds] = [Bounds(timers=3), Bounds(timers=2, crashes=1)]
EXAMPLE = """
fire n1 Timeout
settle
"""
SYNONYMS = {
    "Prepare": "CanCommit VoteRequest Poll",
    "Voted": "Reply Answer Ballot",
    "Decide": "Outcome Verdict Resolve",
    "Query": "Inquire AskDecision Lookup",
    "Timeout": "Alarm Deadline Wakeup",
    "vote": "answer response opinion",
    "decision": "outcome verdict result",
    "started": "begun is_running has_asked",
    "ready": "prepared agreed in_favor",
    "finish": "conclude announce resolve",
}


def guarantee(state: GlobalState) -> bool:
    decisions = {node.decision for node in state.nodes}
    is_unanimous = state["n2"].vote == state["n3"].vote == "yes"
    return "commit" not in decisions or (is_unanimous and "abort" not in decisions)


def outcomes(state: GlobalState) -> set[str]:
    votes = {f"{node.id} votes {node.vote}" for node in state.nodes if node.vote}
    return votes | {
        f"{node.id} decides to {node.decision}"
        for node in state.nodes
        if node.decision in ("commit", "abort")
    }

"""Lab 14's single-decree Paxos, implemented from its page alone."""

from clusterlab import Bounds, Message, Model, Node, Timer, always, durable, volatile
from tests.labs.one_page.history import happens, notes, recorded

PAGE = """\
PROPOSER (on disk: the highest ballot that it has used)
to propose a value, and again after a timeout:
    pick a ballot b of its own, above that one; store b
    send Prepare(b) to all acceptors

on Promise(b, ...) from a majority, for the ballot b that
it started last, unless it has restarted since then,
and only once for each ballot:
    v = the reported value with the highest ballot,
        or its own value if none was reported
    send Accept(b, v) to all acceptors

ACCEPTOR (on disk: promised, accepted)
on Prepare(b), if b > promised:
    promised = b
    reply Promise(b, accepted)

on Accept(b, v), if b >= promised:
    promised = b
    accepted = (b, v)
    send Accepted(b, v) to the learners

LEARNER (any node that wants to know the result)
on Accepted(b, v) from a majority, with the same b:
    v is chosen
"""

ACCEPTORS = ("a1", "a2", "a3")
MAJORITY = 2
VALUES = ("x", "y")


class Prepare(Message):
    ballot: int


class Promise(Message):
    ballot: int
    accepted: tuple | None


class Accept(Message):
    ballot: int
    value: str


class Accepted(Message):
    ballot: int
    value: str


class ProposalDue(Timer):
    pass


class Proposer(Node):
    value: str
    first_ballot: int
    highest: int = durable(0)
    started: int | None = volatile(None)
    promises: dict = volatile({})

    def on_start(self):
        self.set_timer(ProposalDue(), (10, 300))

    def on_proposal_due(self, t):
        self.highest = self.highest + len(VALUES) if self.highest else self.first_ballot
        self.started, self.promises = self.highest, {}
        self.broadcast(Prepare(self.highest), ACCEPTORS)
        self.set_timer(ProposalDue(), (10, 300))

    def on_promise(self, src, m):
        if m.ballot == self.started:
            self.promises[src] = m.accepted
            if len(self.promises) >= MAJORITY:
                reported = [accepted for accepted in self.promises.values() if accepted]
                value = max(reported)[1] if reported else self.value
                self.broadcast(Accept(m.ballot, value), ACCEPTORS)
                self.started, self.promises = None, {}


class Acceptor(Node):
    promised: int = durable(0)
    accepted: tuple | None = durable(None)

    def on_prepare(self, src, m):
        if m.ballot > self.promised:
            self.promised = m.ballot
            self.send(src, Promise(m.ballot, self.accepted))

    def on_accept(self, src, m):
        if m.ballot >= self.promised:
            self.promised = m.ballot
            self.accepted = (m.ballot, m.value)
            self.send("learner", Accepted(m.ballot, m.value))


class Learner(Node):
    votes: frozenset = volatile(frozenset())

    def on_accepted(self, src, m):
        self.votes |= {(m.ballot, m.value, src)}
        if sum(vote[:2] == (m.ballot, m.value) for vote in self.votes) >= MAJORITY:
            self.note("chosen", m.value)


# --- Variants that break one rule of the page ---


class ProposerResumesBallot(Proposer):
    """After a restart, takes the ballot on its disk for the one that it started last."""

    def on_start(self):
        self.started = self.highest or None
        super().on_start()


class AcceptorForgetsPromise(Acceptor):
    def on_start(self):
        self.promised = 0


class AcceptorForgetsValue(Acceptor):
    def on_start(self):
        self.accepted = None


# --- The model ---

CHOSEN = notes("chosen")
PROPERTIES = (
    always("Agreement", lambda state: len(state.ghost) <= 1, ghost=CHOSEN, reads=()),
    always(
        "Validity",
        lambda state: set(recorded(state, "chosen")) <= set(VALUES),
        ghost=CHOSEN,
        reads=(),
    ),
    happens("XIsChosen", "chosen", lambda values: "x" in values),
    happens("YIsChosen", "chosen", lambda values: "y" in values),
)


def model(proposer=Proposer, acceptor=Acceptor, *, ballots=2):
    nodes = [
        *(proposer(f"p{n}", value=value, first_ballot=n) for n, value in enumerate(VALUES, 1)),
        *map(acceptor, ACCEPTORS),
        Learner("learner"),
    ]
    bounds = Bounds(
        crashes=1,
        constraint=lambda node: node.id[0] != "p" or node.highest <= ballots,
        symmetry=ACCEPTORS,
    )
    return Model(nodes, properties=PROPERTIES, bounds=bounds)

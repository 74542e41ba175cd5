"""Small systems whose numbers grow, some of which can run forever without progress."""

from clusterlab import (
    Faults,
    Message,
    Model,
    Node,
    Propose,
    Raft,
    Timer,
    eventually,
    paxos_cluster,
    served,
    volatile,
)
from clusterlab.protocols.paxos import Proposer

QUIET = Faults(links="fifo", failures="none", fault_phase_ms=200)


class Request(Message):
    ticket: int


class Grant(Message): ...


class Release(Message): ...


class Lock(Node):
    """Grants the lock to the waiting process with the lowest ticket."""

    holder: str | None = volatile(None)
    queue: dict = volatile({})

    def on_request(self, src, m):
        self.queue[src] = m.ticket
        self.grant()

    def on_release(self, src, m):
        self.holder = None
        self.grant()

    def grant(self):
        if self.holder is None and self.queue:
            self.holder = self.pick()
            del self.queue[self.holder]
            self.send(self.holder, Grant())

    def pick(self):
        return min(self.queue, key=self.queue.get)


class NewestFirst(Lock):
    def pick(self):
        return max(self.queue, key=self.queue.get)


class Customer(Node):
    ticket: int = volatile(0)

    def on_start(self):
        self.send("lock", Request(self.ticket))

    def on_grant(self, src, m):
        self.note("entered")
        self.ticket += 1
        self.send("lock", Release())
        self.send("lock", Request(self.ticket))


def lock(cls):
    waits = served("NoStarvation", lambda node: node.ticket >= 0, 2_000, note="entered")
    return Model([cls("lock"), *map(Customer, ("a", "b", "c"))], properties=waits, faults=QUIET)


class Tick(Timer): ...


class Counter(Node):
    count: int = volatile(0)

    def on_start(self):
        self.set_timer(Tick(), 10)

    def on_tick(self, t):
        self.count += 1
        if self.count < 5_000:
            self.set_timer(Tick(), 10)


COUNTS = eventually("Counts", lambda state: state["n"].count == 5_000, within_ms=100)
COUNTING = Model([Counter("n")], properties=COUNTS, faults=QUIET)


class Impatient(Proposer):
    def on_nack(self, src, m):
        if self.is_current(m.ballot):
            self.round = max(self.round, m.promised.round)
            self.start_ballot()


def paxos(cls=Proposer, **options):
    _, _, *acceptors = paxos_cluster(learners=0)
    names = tuple(node.id for node in acceptors)
    return Model(
        [*(cls(name, acceptors=names, **options) for name in ("p1", "p2")), *acceptors],
        invoke=[("p1", Propose("Ada")), ("p2", Propose("Bob"))],
        properties=eventually("Decides", lambda s: any(n.chosen for n in s.having("chosen"))),
        faults=QUIET,
    )


def raft(**options):
    elects = eventually("Elects", lambda state: any(n.role == "leader" for n in state.nodes))
    return Model(Raft.group(3, **options), properties=elects, faults=QUIET)


class Acquire(Message):
    age: int


class Reply(Message):
    is_granted: bool


class Row(Node):
    """A row that refuses a transaction while another one has locked it."""

    holder: str | None = volatile(None)

    def on_acquire(self, src, m):
        self.holder = self.holder or src
        self.send(src, Reply(self.holder == src))

    def on_release(self, src, m):
        self.holder = None


class Transaction(Node):
    rows: tuple = ()
    held: tuple = volatile(())
    attempt: int = volatile(0)
    is_done: bool = volatile(False)

    def on_start(self):
        self.send(self.rows[len(self.held)], Acquire(self.attempt))

    def on_reply(self, src, m):
        self.held += (src,) if m.is_granted else ()
        self.is_done = self.held == self.rows
        if self.is_done or not m.is_granted:
            self.broadcast(Release(), self.held)
            self.held, self.attempt = (), self.attempt + 1
        if not self.is_done:
            self.on_start()


RESTARTING = Model(
    [Row("x"), Row("y"), Transaction("t1", rows=("x", "y")), Transaction("t2", rows=("y", "x"))],
    properties=eventually("Commits", lambda s: all(n.is_done for n in s.having("is_done"))),
    faults=QUIET,
)
STARVING = lock(NewestFirst)

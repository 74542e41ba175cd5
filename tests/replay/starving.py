"""Small algorithms that never finish, although the network has no faults."""

from clusterlab import Faults, Message, Model, Node, Raft, Timer, eventually, served, volatile

RELIABLE = Faults(links="reliable", failures="none", fault_phase_ms=200)
GETS_TOKEN = served("GetsToken", lambda node: node.is_waiting, within_ms=500)


class Token(Message):
    pass


class Hello(Message):
    pass


class Done(Timer):
    pass


class RingMember(Node):
    is_waiting: bool = volatile(True)

    def on_start(self):
        if self.id == "a":
            self.on_token(self.id, Token())

    def on_token(self, src, m):
        self.is_waiting = False
        self.send("c", Hello())
        self.set_timer(Done(), 20)

    def on_hello(self, src, m):
        pass

    def on_done(self, t):
        self.is_waiting = True
        self.send(self.next_in_ring(), Token())

    def next_in_ring(self):
        return "b" if self.id == "a" else "a"  # the mistake


SKIPS_ONE = Model([RingMember(name) for name in "abc"], properties=GETS_TOKEN, faults=RELIABLE)


class TreeMember(Node):
    is_waiting: bool = volatile(False)

    def on_start(self):
        self.is_waiting = self.id != "root"
        if self.id == "root":
            self.send("mid", Token())

    def on_token(self, src, m):
        self.assign()  # the mistake: mid must ask for the token again

    def assign(self):
        if self.id == "mid":
            self.send("leaf", Token())
        else:
            self.is_waiting = False


FORGETS_TO_ASK = Model(
    [TreeMember(name) for name in ("root", "mid", "leaf")], properties=GETS_TOKEN, faults=RELIABLE
)


class Gambler(Node):
    has_won: bool = volatile(False)

    def on_start(self):
        self.set_timer(Done(), 50)

    def on_done(self, t):
        self.has_won = self.choose((True, False))


UNLUCKY = Model(
    [Gambler("a")],
    properties=eventually("Wins", lambda state: state["a"].has_won, within_ms=500),
    faults=RELIABLE,
)


class StaysBusy(Raft):
    is_busy: bool = volatile(False)

    def become_leader(self):
        super().become_leader()
        self.is_busy = True  # the mistake

    def on_append_reply(self, src, m):
        if not self.is_busy:
            super().on_append_reply(src, m)

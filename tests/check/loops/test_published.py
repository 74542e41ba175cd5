"""Five algorithms get the liveness verdicts that their public TLA+ specifications state.

Each is written from its description. Shared variables live on a memory node.

| algorithm | specification |
|---|---|
| Dijkstra's lock | tlaplus/Examples, specifications/dijkstra-mutex/DijkstraMutex.tla |
| Peterson's lock | tlaplus/tlapm, examples/Peterson.tla |
| termination detection | tlaplus/Examples, specifications/ewd840/EWD840.tla |
| the self-stabilizing ring | the module TokenRing (EWD 426), which assumes N <= M + 1 |
| the alternating bit protocol | the module MCAlternatingBit, from Lamport's "Specifying Systems" |
"""

import pytest

from clusterlab import (
    Bounds,
    Faults,
    Message,
    Model,
    Node,
    Timer,
    eventually,
    explore,
    served,
    volatile,
)
from clusterlab.replay.replay import replay

NO_FAULTS = Faults(links="fifo", failures="none")
UNORDERED = Faults(links="reliable", failures="none")


def is_proven(report):
    return report.ok and "no fair loop in" in str(report) and not report.not_covered


# --- two locks ---


class Read(Message):
    name: str


class Write(Message):
    name: str
    value: object


class Done(Message):
    value: object = None


class Memory(Node):
    values: dict = volatile({"turn": "a", "wants a": False, "wants b": False})

    def on_read(self, src, m):
        self.send(src, Done(self.values.get(m.name, False)))

    def on_write(self, src, m):
        self.values[m.name] = m.value
        self.send(src, Done())


class Locker(Node):
    other: str
    line: str = volatile("")
    has_entered: bool = volatile(False)

    def run(self, line, access):
        self.line = line
        self.send("memory", access)

    def on_start(self):
        self.run("want", Write(f"wants {self.id}", True))

    def enter(self, access):
        self.has_entered = True
        self.run("inside", access)


class Dijkstra(Locker):
    def on_done(self, src, m):
        match self.line:
            case "turn?" if m.value == self.id:
                self.run("close", Write(f"close {self.id}", True))
            case "turn?":
                self.run("back off", Write(f"close {self.id}", False))
            case "back off":
                self.run("wanted?", Read(f"wants {self.other}"))
            case "wanted?" if not m.value:
                self.run("take turn", Write("turn", self.id))
            case "close":
                self.run("crowded?", Read(f"close {self.other}"))
            case "crowded?" if not m.value:
                self.enter(Write(f"close {self.id}", False))
            case "inside":
                self.run("rest", Write(f"wants {self.id}", False))
            case "rest":
                self.on_start()
            case _:
                self.run("turn?", Read("turn"))


class Peterson(Locker):
    def on_done(self, src, m):
        match self.line:
            case "want":
                self.run("yield", Write("turn", self.other))
            case "wanted?" if m.value:
                self.run("turn?", Read("turn"))
            case "wanted?" | "turn?" if m.value != self.other:
                self.enter(Write(f"wants {self.id}", False))
            case "inside":
                self.on_start()
            case _:
                self.run("wanted?", Read(f"wants {self.other}"))


NO_STARVATION = served("NoStarvation", lambda node: node.line != "inside")
SOMEBODY_ENTERS = eventually("SomebodyEnters", lambda s: s["a"].has_entered or s["b"].has_entered)


def lock(locker, prop):
    nodes = [Memory("memory"), locker("a", other="b"), locker("b", other="a")]
    return Model(nodes, properties=prop, faults=NO_FAULTS)


@pytest.mark.long
def test_dijkstras_lock_is_free_of_deadlock_but_lets_a_process_starve():
    assert is_proven(explore(lock(Dijkstra, SOMEBODY_ENTERS)))
    report = explore(lock(Dijkstra, NO_STARVATION))
    assert report.explanation.endswith("can repeat forever, and b is still waiting")
    assert {move.node for move in report.loop} == {"memory", "a", "b"}
    assert not replay(report.trace, report.nodes).disagreements


def test_petersons_lock_lets_no_process_starve():
    assert is_proven(explore(lock(Peterson, NO_STARVATION)))


# --- termination detection on a ring ---
#
# The specification takes each step atomically, and leaves every choice to the schedule. So one node
# holds the whole ring, and sends itself a message for each step that is possible.


class Try(Message):
    step: tuple


class Ring(Node):
    steps: tuple

    def on_start(self):
        for step in self.steps:
            self.send(self.id, Try(step))

    def on_try(self, src, m):
        getattr(self, m.step[0])(*m.step[1:])
        self.send(self.id, m)


class Detector(Ring):
    active: frozenset = volatile(frozenset({0, 1, 2}))
    black: frozenset = volatile(frozenset())
    token_at: int = volatile(0)
    is_token_black: bool = volatile(True)

    def wake(self, i, j):
        if i in self.active:
            self.active |= {j}
            self.black |= {i} if j > i else set()

    def rest(self, i):
        self.active -= {i}

    def move_token(self):
        i = self.token_at
        is_spoiled = self.is_token_black or i in self.black
        if is_spoiled or (i and i not in self.active):
            self.token_at, self.is_token_black = (i - 1) % 3, is_spoiled and i > 0
            self.black -= {i}

    def has_detected(self):
        return not (self.token_at or self.is_token_black or 0 in self.black | self.active)


def test_termination_is_detected_but_nodes_that_wake_each_other_need_not_terminate():
    wakes = [("wake", i, j) for i in range(3) for j in range(3) if i != j]
    ring = Detector("ring", steps=(("move_token",), *wakes, *(("rest", i) for i in range(3))))

    def check(prop):
        return explore(Model([ring], properties=prop, faults=UNORDERED))

    assert is_proven(check(served("Detected", lambda n: not (n.active or n.has_detected()))))
    assert check(eventually("Terminates", lambda state: state["ring"].has_detected())).loop


# --- the self-stabilizing ring ---


class Stabilizing(Ring):
    values: int
    counters: tuple = volatile(())

    def on_start(self):
        self.counters = tuple(self.choose(range(self.values)) for _ in self.steps)
        super().on_start()

    def has_token(self, i):
        return (self.counters[i] == self.counters[i - 1]) == (i == 0)

    def pass_token(self, i):
        if self.has_token(i):
            value = (self.counters[i - 1] + (i == 0)) % self.values
            self.counters = (*self.counters[:i], value, *self.counters[i + 1 :])


@pytest.mark.long
@pytest.mark.parametrize(("size", "values"), [(3, 2), (4, 2), (4, 3), (5, 3), (5, 4)])
def test_the_ring_stabilizes_only_if_its_counters_have_enough_values(size, values):
    ring = Stabilizing("ring", steps=tuple(("pass_token", i) for i in range(size)), values=values)
    one_token = eventually(
        "OneToken", lambda state: sum(map(state["ring"].has_token, range(size))) == 1, stays=True
    )
    report = explore(Model([ring], properties=one_token, faults=UNORDERED))
    assert is_proven(report) if size <= values + 1 else report.loop


# --- the alternating bit protocol ---


class Frame(Message):
    bit: int


class BitAck(Message):
    bit: int


class Resend(Timer):
    pass


class Sender(Node):
    bit: int = volatile(0)

    def on_start(self):
        self.send("receiver", Frame(self.bit))
        self.set_timer(Resend(), 100)

    def on_resend(self, t):
        self.on_start()

    def on_bit_ack(self, src, m):
        if m.bit == self.bit:
            self.note("ACKNOWLEDGED")
            self.bit = 1 - self.bit
            self.set_timer(Resend(), 100)


class Receiver(Node):
    expected: int = volatile(0)

    def on_frame(self, src, m):
        self.expected = 1 - m.bit
        self.send(src, BitAck(m.bit))


class AcknowledgesOnce(Receiver):
    def on_frame(self, src, m):
        if m.bit == self.expected:
            super().on_frame(src, m)


def test_the_alternating_bit_protocol_delivers_every_value_despite_losses():
    def check(receiver):
        return explore(
            Model(
                [Sender("sender"), receiver("receiver")],
                properties=served("Delivered", lambda n: n.bit in (0, 1), note="ACKNOWLEDGED"),
                faults=Faults(links="lossy-fifo", failures="none"),
                bounds=Bounds(timers=2, losses=2),
            )
        )

    report = check(Receiver)
    assert report.ok
    assert "no fair loop in" in str(report)
    assert not report.undecided
    assert "BitAck(bit=0) is lost" in str(check(AcknowledgesOnce).path[-1])

"""An eventually perfect failure detector may be wrong for a while, but not forever."""

import pytest

from clusterlab import (
    Faults,
    Message,
    Model,
    Network,
    Node,
    Timer,
    eventually,
    fuzz_model,
    volatile,
)

NAMES = frozenset({"p1", "p2", "p3"})


class Ping(Message):
    pass


class Pong(Message):
    pass


class Tick(Timer):
    pass


class Detector(Node):
    increase_ms: int
    alive: frozenset = volatile(NAMES)
    suspected: frozenset = volatile(frozenset())
    timeout_ms: int = volatile(100)

    def on_start(self):
        self.set_timer(Tick(), self.timeout_ms)

    def on_tick(self, t):
        if self.alive & self.suspected:
            self.timeout_ms += self.increase_ms
        self.suspected, self.alive = NAMES - self.alive - {self.id}, frozenset()
        self.broadcast(Ping(), sorted(NAMES - {self.id}))
        self.set_timer(Tick(), self.timeout_ms)

    def on_ping(self, src, m):
        self.send(src, Pong())

    def on_pong(self, src, m):
        self.alive |= {src}


def is_accurate(state):
    return not any(state[name].suspected & set(state.up) for name in state.up)


def check(increase_ms):
    model = Model(
        [Detector(name, increase_ms=increase_ms) for name in sorted(NAMES)],
        network=Network(delay_ms=(10, 90)),
        properties=eventually("Accurate", is_accurate, stays=True),
        faults=Faults(links="reliable", failures="crash-stop", crashable=1),
    )
    return fuzz_model(model, range(20))


def test_a_passing_suspicion_is_no_violation():
    assert check(increase_ms=100).ok


@pytest.mark.long
def test_suspicions_that_never_end_are_reported_at_the_deadline():
    violation = check(increase_ms=0).violation
    assert violation.property == "Accurate"
    assert violation.explanation.startswith("10,")

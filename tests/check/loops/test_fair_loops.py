"""`explore` reports the fair loops that violate a liveness property, and no others."""

from dataclasses import replace

import pytest

from clusterlab import (
    Bounds,
    Faults,
    Message,
    Model,
    Node,
    Timer,
    durable,
    eventually,
    explore,
    volatile,
)
from clusterlab.fuzz.model_checking import check_models
from clusterlab.replay.replay import replay

RELIABLE = Faults(links="reliable", failures="none")
DONE = eventually("Done", lambda state: state["a"].is_done)


class Again(Message):
    pass


class Finish(Message):
    pass


class Wakeup(Timer):
    pass


class Pulse(Timer):
    pass


class Spinner(Node):
    """Sends itself a message forever. Subclasses finish, in one way or another."""

    is_done: bool = volatile(False)

    def on_start(self):
        self.send(self.id, Again())

    def on_again(self, src, m):
        self.send(self.id, m)

    def on_finish(self, src, m):
        self.is_done = True

    def on_wakeup(self, t):
        self.is_done = True


class Messaged(Spinner):
    def on_start(self):
        super().on_start()
        self.send(self.id, Finish())


class Alarmed(Spinner):
    def on_start(self):
        super().on_start()
        self.set_timer(Wakeup(), 100)


class Snoozing(Alarmed):
    def on_again(self, src, m):
        self.on_start()


class Invoked(Spinner):
    def on_invoke(self, src, m):
        self.is_done = True


class Tossing(Spinner):
    def on_again(self, src, m):
        self.send(self.id, self.choose([Again(), Finish()]))


class TossingForever(Spinner):
    side: int = volatile(0)

    def on_again(self, src, m):
        self.side = self.choose([0, 1])
        super().on_again(src, m)


class TossingTwice(TossingForever):
    """Finishes after two heads in a row, so the way out is one step away from the coin."""

    def on_again(self, src, m):
        before = self.side
        super().on_again(src, m)
        if before == self.side == 1:
            self.is_done = True


class Counting(Spinner):
    count: int = volatile(0)

    def on_again(self, src, m):
        self.count = min(self.count + 1, 1_000)
        self.is_done = self.count >= 1_000
        super().on_again(src, m)


class Blinking(Spinner):
    def on_again(self, src, m):
        self.is_done = not self.is_done
        super().on_again(src, m)


def model(*nodes, prop=DONE, faults=RELIABLE, invoke=(), **bounds):
    return Model(nodes, properties=prop, faults=faults, invoke=invoke, bounds=Bounds(**bounds))


def loop_searches(model, states=3_000):
    checks = check_models([model], states)
    return checks, [line for line in checks.lines if line.startswith("fair loops")]


@pytest.mark.parametrize(
    "faults", [RELIABLE, replace(RELIABLE, delay_max_ms=5)], ids=["async", "sync"]
)
@pytest.mark.parametrize("node", [Spinner, Snoozing, TossingForever])
def test_a_loop_in_which_every_step_is_taken_is_a_violation(node, faults):
    report = explore(model(node("a"), faults=faults))
    assert report.explanation == "a loop of 1 step can repeat forever, and a.is_done = False"
    assert "This loop then repeats forever (1 move):" in str(report)
    assert not replay(report.trace, report.nodes).disagreements
    repetition = report.trace.events[report.trace.meta["loop_from"] :]
    assert [event.kind for event in repetition].count("deliver") == 1
    assert repetition[0].kind == "deliver"


@pytest.mark.parametrize(
    "fair",
    [
        pytest.param(model(Messaged("a")), id="a message arrives"),
        pytest.param(model(Alarmed("a")), id="a timer fires"),
        pytest.param(model(Invoked("a"), invoke=[("a", Finish())]), id="an operation comes"),
        pytest.param(model(Tossing("a")), id="a coin shows both sides"),
        pytest.param(model(TossingTwice("a")), id="a coin shows heads twice"),
        pytest.param(model(Blinking("a")), id="the goal holds now and then"),
    ],
)
def test_a_loop_that_puts_something_off_forever_is_not_fair(fair):
    report = explore(fair)
    assert report.ok
    assert [each.extent for each in report.evidence if each.sought == "fair loop"] == ["complete"]


def test_a_node_that_counts_to_a_thousand_is_not_stuck():
    checks, (line,) = loop_searches(model(Counting("a")), 6_000)
    assert checks.counterexample is None
    assert line.endswith("none in 1,001 states (complete)")


def test_a_search_that_stops_says_so_but_reports_the_loops_that_it_has_seen():
    checks, (line,) = loop_searches(model(Counting("a")), 300)
    assert line.endswith("not finished)")
    assert [e.extent for e in checks.evidence if e.sought == "fair loop"] == ["up to a limit"]

    class EitherWay(Counting):
        step: int = volatile(0)

        def on_start(self):
            self.step = self.choose([0, 1])
            super().on_start()

        def on_again(self, src, m):
            self.count += self.step
            self.send(self.id, m)

    assert loop_searches(model(EitherWay("a")), 300)[0].counterexample.loop


def test_a_goal_that_has_to_stay_must_not_come_and_go():
    assert len(explore(model(Blinking("a"), prop=replace(DONE, stays=True))).loop) == 2


def test_without_a_fault_phase_a_goal_that_has_held_must_hold_again_only_after_a_fault():
    class Fleeting(Spinner):
        starts: int = durable(0)

        def on_start(self):
            self.starts = min(2, self.starts + 1)
            self.is_done = self.starts == 1
            super().on_start()

        def on_again(self, src, m):
            self.is_done = False
            super().on_again(src, m)

    assert explore(model(Fleeting("a"))).loop
    faults = Faults(links="reliable", fault_phase_ms=0)
    assert explore(model(Fleeting("a"), faults=faults)).ok
    report = explore(model(Fleeting("a"), faults=faults, crashes=1))
    assert "restart" in [move.kind for move in report.path]
    assert {move.kind for move in report.loop} == {"deliver"}


class Beating(Node):
    """Sends heartbeats forever, and tells `a` to finish in the first one or in every one."""

    repeats: bool
    has_sent: bool = volatile(False)

    def on_start(self):
        self.set_timer(Pulse(), 50)

    def on_pulse(self, t):
        self.send("a", Finish() if self.repeats or not self.has_sent else Again())
        self.has_sent = True
        self.on_start()


class Listening(Spinner):
    def on_start(self):
        pass

    def on_again(self, src, m):
        pass


@pytest.mark.parametrize("timers", [1, {"Pulse": 1}])
def test_a_budget_of_timers_neither_hides_nor_fakes_a_loop(timers):
    def check(repeats):
        nodes = Listening("a"), Beating("b", repeats=repeats)
        return explore(model(*nodes, faults=Faults(failures="none"), timers=timers))

    assert check(repeats=True).ok
    report = check(repeats=False)
    assert "b -> a Finish() is lost" in map(str, report.path)
    assert {move.kind for move in report.loop} == {"fire", "deliver"}


def test_a_loop_that_needs_an_early_timeout_is_no_violation():
    class Echoed(Message):
        attempt: int

    class Retrying(Spinner):
        """Asks with alternating bits, and ignores a reply that comes after its timeout."""

        attempt: int = volatile(0)

        def on_start(self):
            self.send(self.id, Echoed(self.attempt))
            self.set_timer(Wakeup(), 1_000)

        def on_wakeup(self, t):
            self.attempt = 1 - self.attempt
            self.on_start()

        def on_echoed(self, src, m):
            self.is_done |= m.attempt == self.attempt

    report = explore(model(Retrying("a"), timers=2))
    assert report.ok
    assert "Not covered: a loop in which Done fails, but which seems to need early" in str(report)


@pytest.mark.parametrize("reduction", [{"symmetry": ("b", "c")}, {"partial_order": True}], ids=str)
def test_reductions_change_no_verdict_about_loops(reduction):
    others = Spinner("b"), Spinner("c")
    prop = replace(DONE, reads=("is_done",))
    assert explore(model(Messaged("a"), *others, prop=prop, **reduction)).ok
    assert len(explore(model(Spinner("a"), *others, prop=prop, **reduction)).loop) == 3


def test_a_coin_whose_way_out_is_beyond_the_constraint_fakes_no_loop():
    report = explore(model(TossingTwice("a"), constraint=lambda node: not node.is_done))
    assert report.ok
    assert "fair loops in runs that go beyond `constraint`" in str(report)


def test_a_loop_with_a_way_out_is_a_violation_only_if_real_timers_never_take_it():
    class Postponing(Alarmed):
        """Restarts its alarm of 100 ms at every pulse."""

        pulse_ms: int

        def on_start(self):
            self.set_timer(Wakeup(), 100)
            self.set_timer(Pulse(), self.pulse_ms)

        def on_pulse(self, t):
            self.on_start()

    report = explore(model(Postponing("a", pulse_ms=90)))
    assert [move.msg for move in report.loop] == [Pulse()]
    assert [event.at_ms for event in report.trace.of("fire")][:2] == [90, 180]
    assert explore(model(Postponing("a", pulse_ms=110))).ok

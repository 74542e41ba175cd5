"""The model checker reports a cluster that is stuck, and reductions don't change its verdicts."""

from dataclasses import replace

import pytest

from clusterlab import (
    Bounds,
    Faults,
    Message,
    Model,
    Node,
    ScenarioError,
    Timer,
    always,
    eventually,
    explore,
    volatile,
)
from clusterlab.fuzz.model_checking import check_models
from clusterlab.replay.replay import replay

WORKERS = ("a", "b")
CRASH_STOP = Faults(links="reliable", failures="crash-stop", crashable=WORKERS)


class CheckIn(Message):
    pass


class Admitted(Message):
    pass


class BarrierTimeout(Timer):
    pass


class Arriving(Node):
    is_admitted: bool = volatile(False)

    def on_start(self):
        self.send("gate", CheckIn())

    def on_admitted(self, src, m):
        self.is_admitted = True


class Barrier(Node):
    """Admits the workers once enough of them have checked in."""

    needed: int = 2
    arrived: frozenset[str] = volatile(frozenset())

    def on_check_in(self, src, m):
        self.arrived |= {src}
        if len(self.arrived) >= self.needed:
            self.broadcast(Admitted(), WORKERS)


class Impatient(Barrier):
    def on_start(self):
        self.set_timer(BarrierTimeout(), 100)

    def on_barrier_timeout(self, t):
        self.broadcast(Admitted(), WORKERS)


class ClockWatching(Impatient):
    def on_barrier_timeout(self, t):
        if self.now_ms >= 100:
            super().on_barrier_timeout(t)


class OpenedTwice(Barrier):
    requests: int = volatile(0)

    def on_invoke(self, src, m):
        self.requests += 1
        if self.requests == 2:
            self.broadcast(Admitted(), WORKERS)


ALL_IN = eventually(
    "AllIn",
    lambda state: all(state[name].is_admitted for name in WORKERS if name in state.up),
    reads=("is_admitted",),
)
NOBODY_ALONE = always(
    "NobodyAlone",
    lambda state: state.up >= {*WORKERS} or not any(state[name].is_admitted for name in WORKERS),
    reads=("is_admitted",),
)


def barrier(gate, faults=CRASH_STOP, properties=ALL_IN, **bounds):
    nodes = [gate, *map(Arriving, WORKERS)]
    return Model(nodes, properties=properties, faults=faults, bounds=Bounds(**bounds))


@pytest.mark.parametrize(
    "faults", [CRASH_STOP, replace(CRASH_STOP, links="fifo"), replace(CRASH_STOP, delay_max_ms=9)]
)
def test_a_crash_that_blocks_the_others_is_a_counterexample(faults):
    report = explore(barrier(Barrier("gate"), faults, crashes=1))
    assert report.property == "AllIn"
    assert report.explanation == "nothing more can happen without b, and a.is_admitted = False"
    assert not replay(report.trace, report.nodes).disagreements
    assert "AllIn is violated" in str(report.diagnose())
    assert (
        check_models([barrier(Barrier("gate"), faults)], 1_000).counterexample.property == "AllIn"
    )


@pytest.mark.parametrize("links", ["fair-loss", "reliable"])
def test_a_deadlock_needs_no_fault(links):
    assert explore(barrier(Barrier("gate", needed=3), Faults(links=links))).property == "AllIn"


def test_progress_must_not_depend_on_a_further_operation():
    model, operation = barrier(OpenedTwice("gate", needed=3)), ("gate", Admitted())
    assert explore(replace(model, invoke=[operation])).property == "AllIn"
    assert explore(replace(model, invoke=[operation] * 2)).ok


@pytest.mark.parametrize(
    "model",
    [
        pytest.param(barrier(Impatient("gate"), crashes=1, timers=0), id="pending timer"),
        pytest.param(barrier(ClockWatching("gate"), crashes=1, ticks=0), id="frozen clock"),
        pytest.param(
            barrier(Barrier("gate"), constraint=lambda n: not getattr(n, "is_admitted", False)),
            id="constraint",
        ),
        pytest.param(
            barrier(Barrier("gate"), Faults(links="reliable", crashable=WORKERS), crashes=1),
            id="restart",
        ),
        pytest.param(
            replace(
                barrier(OpenedTwice("gate", needed=3), operations=0), invoke=[("gate", Admitted())]
            ),
            id="operation left out",
        ),
    ],
)
def test_a_cluster_that_could_go_on_is_not_stuck(model):
    report = explore(model)
    assert report.ok
    assert report.not_covered


@pytest.mark.parametrize(
    "bounds",
    [{}, {"losses": 1}, {"losses": None, "network": "multiset"}, {"partitions": 1}],
    ids=str,
)
def test_a_lost_message_that_nobody_sends_again_is_a_counterexample(bounds):
    model = barrier(Barrier("gate"), Faults(), **bounds)
    assert "drop" in [move.kind for move in explore(model).path]
    assert "Not covered: the liveness property AllIn" in str(explore(model, find_loops=False))


@pytest.mark.parametrize("links", ["reliable", "fifo"])
@pytest.mark.parametrize("failures", ["crash-stop", "crash-recovery"])
@pytest.mark.parametrize("prop", [ALL_IN, NOBODY_ALONE], ids=str)
@pytest.mark.parametrize("needed", [1, 2, 3])
def test_reductions_keep_the_verdict_with_crashes_in_on_start(links, failures, prop, needed):
    faults = Faults(links=links, failures=failures, crashable=WORKERS)
    reports = [
        explore(barrier(Barrier("gate", needed=needed), faults, prop, crashes=2, **reductions))
        for reductions in (
            {},
            {"symmetry": WORKERS},
            {"partial_order": True},
            {"symmetry": WORKERS, "partial_order": True},
        )
    ]
    assert len({(report.verdict, len(report.path)) for report in reports}) == 1
    for report in reports:
        assert report.trace is None or not replay(report.trace, report.nodes).disagreements


def test_symmetry_refuses_a_crash_in_the_middle_of_a_first_broadcast():
    class Eager(Barrier):
        def on_start(self):
            self.broadcast(Admitted(), WORKERS)

    faults = replace(CRASH_STOP, crashable=["gate"])
    assert (
        explore(barrier(Eager("gate"), faults, crashes=1, partial_order=True)).path[0].effects == 0
    )
    with pytest.raises(ScenarioError, match="on_start of Eager distinguishes a from b"):
        explore(barrier(Eager("gate"), faults, crashes=1, symmetry=WORKERS))


def test_a_dead_end_with_messages_in_flight_says_that_they_are_ignored():
    class Deaf(Barrier):
        def on_check_in(self, src, m):
            pass

    admitted = eventually("Admitted", lambda state: state["a"].is_admitted)
    faults = Faults(links="reliable", failures="none")
    report = explore(Model([Arriving("a"), Deaf("gate")], properties=[admitted], faults=faults))
    assert "the nodes ignore the messages that are still in flight" in report.explanation

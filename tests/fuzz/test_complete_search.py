"""A default check ends early only if the model checker has tried everything that a run could do."""

import json
from dataclasses import replace

import pytest

from clusterlab import (
    Bounds,
    Faults,
    Message,
    Model,
    Network,
    Node,
    Timer,
    always,
    check_assumptions,
    cli,
    deep_search,
    durable,
    eventually,
    sometimes,
    volatile,
)
from clusterlab.core.faults import Link
from clusterlab.fuzz.complete_search import (
    decisive_search,
    explore_every_run,
    has_only_explorable_runs,
)

RELIABLE = Faults(links="reliable", failures="none")
NAMES = ("a", "b", "c")


class Ping(Message):
    number: int = 0


class Ring(Timer):
    pass


class Peer(Node):
    """The node `a` sends two pings to `b`. Every node counts what happens to it."""

    pings: tuple[int, ...] = volatile(())
    starts: int = durable(0)
    operations: int = volatile(0)

    def on_start(self):
        self.starts += 1
        for number in (1, 2) if self.id == "a" else ():
            self.send("b", Ping(number))

    def on_ping(self, src, m):
        self.pings = (*self.pings, m.number)[:3]

    def on_invoke(self, src, m):
        self.operations += 1


class Late(Peer):
    """Rings after a second."""

    has_rung: bool = volatile(False)

    def on_start(self):
        self.set_timer(Ring(), 1_000)

    def on_ring(self, timer):
        self.has_rung = True


class Counting(Peer):
    def on_start(self):
        self.set_timer(Ring(), 10)

    def on_ring(self, timer):
        self.operations += 1
        self.on_start()


class Gambling(Late):
    """Rings in the end, with probability 1."""

    def on_ring(self, timer):
        self.has_rung = self.choose((False, True))
        if not self.has_rung:
            self.set_timer(Ring(), 100)


class Passing(Peer):
    """Passes a ping around the ring, for 60 hops."""

    def on_start(self):
        if self.id == "a":
            self.send("b", Ping(1))

    def on_ping(self, src, m):
        self.pings = (*self.pings, m.number)[-2:]
        if m.number < 60:
            self.send(NAMES[(m.number + 1) % 3], Ping(m.number + 1))


class Stamping(Peer):
    def on_invoke(self, src, m):
        self.operations = self.now_ms


class Leading(Peer):
    def status(self):
        return {"role": "leader" if self.id == "c" else "follower"}


class Sorting(Peer):
    def on_ping(self, src, m):
        if m.number > 2:
            self.pings = ()


def model(*properties, node=Peer, faults=RELIABLE, **settings):
    return Model([node(name) for name in NAMES], properties=properties, faults=faults, **settings)


def each(test):
    return always("Each", lambda state: all(map(test, state.nodes)))


def both_arrive(within_ms=10_000):
    return eventually("BothArrive", lambda state: {*state["b"].pings} == {1, 2}, within_ms)


def comes_back(within_ms):
    return eventually("ComesBack", lambda state: 60 in state["a"].pings, within_ms)


def rings(within_ms):
    return eventually("Rings", lambda state: state["a"].has_rung, within_ms)


def clients_by_seed(servers, seed):
    return [Peer(f"client{seed % 2}")]


AT_MOST_TWO = each(lambda node: len(node.pings) <= 2)
IN_ORDER = each(lambda node: node.pings[:1] != (2,))
CORRECT = model(AT_MOST_TWO, both_arrive())
REORDERED = model(IN_ORDER)
BROKEN = model(each(lambda node: not node.pings))
AT_ONCE = replace(RELIABLE, fault_phase_ms=0)
OPERATION = [("a", Ping())]

ONLY_RUNS_FIND = {
    "restarts": model(each(lambda node: node.starts < 5), faults=Faults(links="reliable")),
    "clients by seed": model(each(lambda node: node.id != "client1"), clients=clients_by_seed),
    "invoke_again": model(
        each(lambda node: node.operations < 2), invoke=OPERATION, invoke_again=True
    ),
    "invoke_on_leader": model(
        always("NotC", lambda state: not state["c"].operations),
        node=Leading,
        invoke=OPERATION,
        invoke_on_leader=True,
    ),
    "clock": model(each(lambda node: node.operations < 100), node=Stamping, invoke=OPERATION),
    "endless states": model(each(lambda node: node.operations < 300), node=Counting),
    "two losses": model(
        eventually("OneArrives", lambda state: bool(state["b"].pings)),
        faults=Faults(failures="none"),
    ),
    "duplicates in order": model(
        each(lambda node: len({*node.pings}) == len(node.pings)),
        node=Passing,
        faults=Faults(links="lossy-fifo", failures="none"),
    ),
    "slow timer": model(rings(900), node=Late, faults=AT_ONCE),
    "unlucky loop": model(rings(1_050), node=Gambling, faults=AT_ONCE),
    "slow messages": model(comes_back(300), node=Passing, faults=AT_ONCE),
    "slow network": model(both_arrive(1_000), faults=AT_ONCE, network=Network(delay_ms=2_000)),
    "lasting fault": model(
        comes_back(1_500),
        node=Passing,
        faults=replace(AT_ONCE, lasting=("slow-node",)),
    ),
}


@pytest.fixture(autouse=True)
def few_states(monkeypatch):
    monkeypatch.setattr("clusterlab.fuzz.complete_search.STATES_MAX", 2_000)


@pytest.mark.parametrize("reason", ONLY_RUNS_FIND)
def test_a_bug_beyond_the_model_checker_is_left_to_the_runs(reason):
    broken = ONLY_RUNS_FIND[reason]
    assert not has_only_explorable_runs(broken) or explore_every_run(broken) is None
    assert deep_search(broken, 40, model_check=False).violation is not None


@pytest.mark.parametrize(
    "assumption", [{"without": (Link,)}, {"clock_ratio": 1.1}, {"clock_error_ms": 5}]
)
def test_no_counterexample_breaks_an_assumption_that_the_model_checker_ignores(assumption):
    assert decisive_search([replace(REORDERED, faults=replace(RELIABLE, **assumption))], 1) is None


@pytest.mark.parametrize(
    "correct",
    [
        CORRECT,
        replace(CORRECT, bounds=Bounds(timers=0, depth_max=1)),
        model(rings(10_000), node=Late),
        model(comes_back(1_500), node=Passing),
        model(each(lambda node: node.starts < 2), faults=Faults(failures="crash-stop")),
        model(both_arrive(), faults=replace(RELIABLE, delay_max_ms=50)),
    ],
)
def test_a_complete_search_is_a_pass_without_gaps(correct):
    report = decisive_search([correct], 2)
    assert (report.ok, report.is_complete, report.seeds, report.not_covered) == (True, True, 2, ())
    assert "1 bounded model (complete)" in str(report)


@pytest.mark.parametrize(
    "broken",
    [
        replace(REORDERED, faults=AT_ONCE, network=Network(delay_ms=5)),
        model(
            always("OneIsUp", lambda state: bool(state.up)),
            faults=replace(AT_ONCE, failures="crash-stop"),
        ),
    ],
)
def test_the_model_checker_refutes_what_the_few_runs_miss(broken):
    report = decisive_search([model(AT_MOST_TWO), broken], 1)
    assert report.counterexample is not None
    assert report.property == broken.properties[0].name
    assert report.diagnose().summary


def test_a_violation_beyond_a_models_own_bounds_is_left_to_the_usual_search():
    assert decisive_search([replace(REORDERED, bounds=Bounds(depth_max=0))], 1) is None


def test_every_model_has_to_be_covered():
    assert decisive_search([CORRECT, ONLY_RUNS_FIND["clock"]], 1) is None


def test_a_vacuous_or_nondeterministic_model_does_not_end_early():
    calls = []

    class Leaky(Peer):
        def on_ping(self, src, m):
            calls.append(m)
            self.pings = (len(calls),)

    assert decisive_search([model(sometimes("Never", lambda state: False))], 2) is None
    assert decisive_search([model(AT_MOST_TWO, node=Leaky)], 2) is None


def test_a_condition_counts_as_reached_if_only_the_model_checker_reaches_it():
    swapped = sometimes("Swapped", lambda state: state["b"].pings == (2, 1))
    assert decisive_search([model(swapped, faults=AT_ONCE, network=Network(delay_ms=5))], 1).ok


def test_a_line_that_no_state_reaches_is_still_reported():
    assert (
        len(decisive_search([model(AT_MOST_TWO, node=Sorting, invoke=OPERATION)], 2).untested) == 1
    )


@pytest.mark.long
def test_only_the_default_check_ends_early(command):
    arguments = ("check", f"{__name__}:CORRECT", "--workers", "1")
    assert "every run that the faults allow" in command(*arguments)
    assert json.loads(command(*arguments, "--runs", "22", "--json"))["seeds"] == 22


def test_a_failure_in_the_few_runs_keeps_its_seed(command):
    output = command("check", f"{__name__}:BROKEN", "--workers", "1", code=cli.FAILED)
    assert "To find the cause: clusterlab debug" in output


@pytest.mark.long
def test_an_assumption_is_not_needed_if_every_run_without_it_passes(monkeypatch):
    monkeypatch.setattr("clusterlab.fuzz.complete_search.RUNS", 2)
    report = check_assumptions(
        model(IN_ORDER, both_arrive(), faults=replace(RELIABLE, links="fifo"))
    )
    assert [(row.safety.verdict, row.progress.verdict) for row in report.rows] == [
        ("needed", "not needed"),
        ("not needed", "needed"),
    ]
    assert "tried every run" in str(report)


def test_a_deep_search_says_what_it_does_after_the_runs():
    seen = []
    deep_search(CORRECT, 2, progress=seen.append)
    activities = [progress.activity for progress in seen if progress.activity]
    assert activities == ["model checking", "looking for endless runs"]

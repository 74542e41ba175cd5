"""Guided runs react to protocol events, stay within the model's limits, and are reproducible."""

from dataclasses import replace
from functools import partial
from itertools import islice

import pytest

from clusterlab import (
    KeyValue,
    Link,
    Message,
    Node,
    Raft,
    ReplicaState,
    ScenarioError,
    Timer,
    always,
    deep_search,
    durable,
    volatile,
)
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.cli import FAILED, USAGE, main
from clusterlab.core.faults import Kill, Partition, Restart, Skew
from clusterlab.fuzz import shrink_run
from clusterlab.fuzz.builtin_models.workloads import store_clients
from clusterlab.fuzz.guided.observer import Observer
from clusterlab.fuzz.guided.search import FEEDBACK_LAG, GuidedSeeds
from clusterlab.fuzz.guided.seeds import Branch, branched, branches_of, root_of
from clusterlab.fuzz.model_checking import check_models
from clusterlab.fuzz.run import SeedResult, runner_for
from clusterlab.sim import Simulation


class Described(Raft):
    def replica_state(self):
        return ReplicaState(self.role, self.current_term, self.log, self.commit_index)


class Forgetful(Described):
    voted_for: str | None = volatile(None)


class Unlabeled(Raft):
    status = Node.status


def store(server):
    clients = partial(store_clients, count=2)
    nodes = partial(server.group, 3, spec=KeyValue())
    return Model(nodes, clients=clients, spec=KeyValue(), faults=Faults(fault_phase_ms=1000))


FORGETFUL = Model(partial(Forgetful.group, 3), faults=Faults(fault_phase_ms=1000))


@pytest.mark.parametrize("seed", [-1, -2, branched(-3, Branch(400, 7))])
def test_the_schedule_of_a_guided_run_reproduces_it(seed):
    model = store(Described)
    run = runner_for(model).run(seed)
    assert run.schedule
    assert runner_for(model).run(seed, run.schedule).trace.digest() == run.trace.digest()


def test_a_branch_repeats_its_parent_and_then_differs():
    model = store(Described)
    parent, child = (
        runner_for(model).run(seed).schedule for seed in (-1, branched(-1, Branch(500, 1)))
    )
    early = [fault for fault in parent if fault[0] < 500]
    assert early
    assert child[: len(early)] == early
    assert child != parent


def test_a_branch_runs_the_same_model_as_its_parent():
    seeds = GuidedSeeds([FORGETFUL] * 3, runs=100, seconds=0)
    chosen = []
    for seed in islice(seeds, 3 * FEEDBACK_LAG):
        chosen.append(seed)
        states = {seed: 123} if seed < 0 else {}
        seeds.record_result(SeedResult(seed, [], {}, {}, {}, (), 0, 0.0, abstract_states=states))
    branches = [seed for seed in chosen if branches_of(seed)]
    assert branches
    assert all(seed % 3 == -root_of(seed) % 3 for seed in branches)


def test_the_leader_is_inferred_if_no_server_reports_a_role():
    sim = Simulation(Unlabeled.group(3))
    observer = Observer(sim)
    sim.run(1000)
    elected = [step.node for step in observer.new_steps() if step.wins_election]
    assert elected == [name for name in sim.servers if sim.state(name)["role"] == "leader"]


def test_guided_runs_inject_only_the_faults_that_the_model_allows():
    model = Model(partial(Described.group, 3), faults=Faults(crashable=2, without=(Link, Skew)))
    runs = [runner_for(model).run(seed) for seed in range(-1, -9, -1)]
    assert any(run.trace.of("kill") for run in runs)
    for run in runs:
        assert len({event.node for event in run.trace.of("kill")}) <= 2
        assert not run.trace.of("link", "skew", "hold_message", "drop_message")


@pytest.mark.long
def test_a_vote_that_is_not_persisted_is_found_with_the_same_seed_every_time():
    first, second = (deep_search(FORGETFUL, runs=60, check_determinism=False) for _ in range(2))
    assert first.property == "OneLeaderPerEpoch"
    assert (first.seed, first.seeds) == (second.seed, second.seeds)
    assert not runner_for(FORGETFUL).run(first.seed).ok


@pytest.mark.long
def test_a_passing_report_states_the_search_effort():
    report = deep_search(
        Model(partial(Described.group, 3), faults=Faults(fault_phase_ms=1000)),
        runs=4,
        check_determinism=False,
    )
    assert report.ok
    assert report.totals.leader_changes[0] > 0
    for words in ("Seeds by leader changes", "3 servers, 1 timer"):
        assert words in str(report)


# --- model checking with automatic bounds ---


class Tick(Timer):
    pass


class Hello(Message):
    pass


class Greeter(Node):
    """Greets its friend once, at a time when every fuzz run has long ended."""

    friend: str
    options: int = 1
    greeted: bool = durable(False)

    def on_start(self):
        self.set_timer(Tick(), 10**9)

    def on_tick(self, t):
        self.choose(range(self.options))
        self.send(self.friend, Hello())

    def on_hello(self, src, m):
        self.greeted = True


def greeters(**options):
    return [Greeter("a", friend="b", **options), Greeter("b", friend="a", **options)]


NOT_BOTH = always("NotBoth", lambda state: not all(node.greeted for node in state.nodes))
GREETINGS = Model(greeters, properties=(NOT_BOTH,), faults=Faults(fault_phase_ms=100))


def test_the_command_diagnoses_a_violation_that_has_no_seed(capsys):
    words = ["check", f"{__name__}:GREETINGS", "--runs", "2", "--workers", "1"]
    assert main(words) == FAILED
    assert "To find the cause: run the same command with --shrink" in capsys.readouterr().out
    assert main([*words, "--shrink"]) == FAILED
    assert "self.greeted = True" in capsys.readouterr().out


def test_the_model_checker_reports_a_violation_that_fuzzing_missed():
    report = deep_search(GREETINGS, runs=2)
    assert (report.ok, report.violations, report.property) == (False, [], "NotBoth")
    assert str(report).startswith("VIOLATED in a bounded model")
    assert report.as_json()["counterexample"]


def test_a_violation_that_comes_from_leaving_out_the_clients_is_not_reported():
    model = Model(lambda: [Greeter("a", friend="c")], clients=[Greeter("c", friend="a")])
    assert check_models([model], 1000).counterexample is None


@pytest.mark.parametrize("bounds", [Bounds(), Bounds(timers=2)])
@pytest.mark.parametrize(
    "faults",
    [Faults(clock_ratio=1), Faults(without=(Link,)), Faults(clock_ratio=2, delay_max_ms=9)],
)
def test_no_timer_fires_early_in_a_model_with_timing_assumptions(faults, bounds):
    model = Model(greeters, properties=NOT_BOTH, faults=faults, bounds=bounds)
    lines, violation, *_ = check_models([model], 1000)
    assert violation is None
    assert "time stands still" in lines[0]
    assert "no safety violation in all" in lines[0]


@pytest.mark.parametrize(
    "faults",
    [
        Faults(links="reliable", failures="none"),
        Faults(without=(Partition,)),
        Faults(delay_max_ms=10),
    ],
)
def test_a_model_with_a_better_network_is_model_checked(faults):
    model = Model(greeters, properties=NOT_BOTH, faults=faults)
    assert check_models([model], 1000).counterexample.property == "NotBoth"


@pytest.mark.parametrize(
    ("bounds", "outcome"),
    [
        (Bounds(timers=2), "NotBoth is violated"),
        (Bounds(timers=1), "no safety violation in all"),
        (Bounds(constraint=lambda node: not node.greeted), "no safety violation in all"),
    ],
)
def test_a_model_is_checked_within_its_own_bounds(bounds, outcome):
    (line,) = check_models([Model(greeters, properties=NOT_BOTH, bounds=bounds)], 1000).lines
    assert line.startswith(f"the model's own bounds: {outcome}")


def test_reading_the_clock_is_no_violation_in_a_synchronous_model():
    class Stamps(Greeter):
        def on_hello(self, src, m):
            self.greeted = self.now_ms >= 0

    model = Model([Stamps("a", friend="a")], faults=Faults(delay_max_ms=10))
    assert check_models([model], 1000).counterexample is None


def test_a_huge_choice_does_not_stall_the_model_checker(monkeypatch):
    monkeypatch.setattr("clusterlab.fuzz.model_checking.HANDLER_CALLS_MIN", 50)
    lines, *_ = check_models([Model(partial(greeters, options=10**9))], 100)
    assert all("handler calls" in line for line in lines)


# --- at most f servers are down or recovering ---


class Recovers(Node):
    starts: int = durable(0)
    is_ready: bool = volatile(False)

    def on_start(self):
        self.starts += 1
        self.is_ready = self.starts == 1
        self.set_timer(Tick(), 100)

    def on_tick(self, t):
        self.is_ready = True

    def replica_state(self):
        return ReplicaState("normal" if self.is_ready else "recovering")


TWO_READY = always("TwoReady", lambda state: sum(node.is_ready for node in state.nodes) >= 2)
RECOVERS = Model(
    lambda: [Recovers(name) for name in "abc"],
    properties=(TWO_READY,),
    faults=Faults(fault_phase_ms=1000, tolerated_failures=1),
)


def test_no_more_than_down_max_servers_are_down_or_recovering():
    assert not deep_search(RECOVERS, runs=16).ok
    report = deep_search(replace(RECOVERS, faults=replace(RECOVERS.faults, down_max=1)), runs=16)
    assert report.ok
    assert report.totals.restarts > 0


def test_a_function_can_say_which_servers_are_recovering():
    model = replace(
        RECOVERS,
        faults=replace(RECOVERS.faults, down_max=1, recovering=lambda node: node.starts > 1),
    )
    run = runner_for(model).run(0, [(1, Kill("a")), (2, Restart("a")), (500, Kill("b"))])
    assert "b" not in {event.node for event in run.trace.of("kill")}


def test_shrinking_does_not_exceed_down_max():
    once = always("OneRestart", lambda state: sum(node.starts for node in state.nodes) <= 4)
    model = replace(RECOVERS, properties=(once,), faults=replace(RECOVERS.faults, down_max=1))
    run = runner_for(model).run(
        0, [(1, Kill("a")), (2, Restart("a")), (500, Kill("b")), (501, Restart("b"))]
    )
    path = shrink_run(model, run).path
    crashed = {move.node for move in path if move.kind == "kill"}
    assert len(crashed) == 1 or "fire" in [move.kind for move in path]  # the first one recovers


# --- arguments ---


@pytest.mark.parametrize("limits", [{"runs": 0}, {"seconds": 0}, {"runs": 1, "seconds": 1}])
def test_an_invalid_limit_is_refused(limits):
    with pytest.raises(ScenarioError, match=next(iter(limits))):
        deep_search(FORGETFUL, **limits)


@pytest.mark.long
def test_the_command_prints_a_seed_that_reproduces_the_failure(command):
    what = f"{__name__}:FORGETFUL"
    output = command("check", what, "--runs", "60", "--workers", "1", code=FAILED)
    seed = output.split("--first-seed ")[1].split()[0]
    again = ("--first-seed", seed, "--seeds", "1", "--workers", "1")
    assert "OneLeaderPerEpoch" in command("check", what, *again, code=FAILED)
    assert "Remove --seeds" in command("check", what, "--deep", *again, code=USAGE)

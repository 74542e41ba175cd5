"""`Model`, `Faults` and `Bounds`: both searches obey them, and the older descriptions agree."""

import pickle
from dataclasses import dataclass, replace
from importlib import import_module
from typing import Any

import pytest

from clusterlab import Bounds, Faults, Model, Trial, deep_search, explore, fuzz_model
from clusterlab.check import always, eventually, sometimes
from clusterlab.check.search.moves import ImpossibleMoveError, Move
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Kill, Partition, Pause, Restart
from clusterlab.core.node import Message, Node, Timer, durable
from clusterlab.core.spec import Get, KeyValue, Put
from clusterlab.exercises import Exercise, FuzzCheck, ModelCheck, UnitTest, has
from clusterlab.experiments import CATALOGUE
from clusterlab.experiments.bounded_model import BoundedModel
from clusterlab.fuzz import fuzz, run_seed
from clusterlab.fuzz.targets import TARGETS
from clusterlab.fuzz.trial import plain_model
from clusterlab.protocols.client import Client, Reply, Request


class Ping(Message):
    number: int


class Due(Timer):
    pass


class Pinger(Node):
    """Sends two pings to its peer, and counts the pings that arrive."""

    peer: str
    sent: int = durable(0)
    received: int = durable(0)

    def on_start(self):
        self.set_timer(Due(), 150)

    def on_due(self, t):
        if self.sent < 2:
            self.sent += 1
            self.send(self.peer, Ping(self.sent))
            self.set_timer(t, 150)

    def on_ping(self, src, m):
        self.received = min(3, self.received + 1)


class StaleStore(Node):
    """Acknowledges every write, and stores none."""

    def on_request(self, src, m: Request):
        self.send(src, Reply(m.serial, None))


def pair(node=Pinger):
    return [node("a", peer="b"), node("b", peer="a")]


AT_MOST_ONCE = always("AtMostOnce", lambda state: state["b"].received <= state["a"].sent)
KEEPS_COUNT = always("KeepsCount", lambda state: state["a"].sent > 0 or not state["b"].received)
"""This holds unless a loses its disk."""
ALL_SENT = eventually("AllSent", lambda state: state["a"].sent == 2)
SHORT = Faults(fault_phase_ms=1_000)
SEEDS = range(12)


def faults_in(model, seeds=SEEDS):
    """The crashes and restarts in some fuzz runs, with random and with guided faults."""
    runs = (run_seed(model, seed=sign * (seed + 1)) for seed in seeds for sign in (1, -1))
    return [event for run in runs for event in run.trace.of("kill", "restart")]


def old(module, name):
    """Import a name that only earlier releases had."""
    return getattr(import_module(f"clusterlab.{module}"), name)


# --- one model, three searches ---


def test_all_three_searches_find_the_same_bug_in_one_model():
    model = Model(pair(), properties=AT_MOST_ONCE, faults=SHORT, bounds=Bounds(timers=1))
    found = (
        explore(model),
        fuzz_model(model, range(60), until_violation=True),
        deep_search(model, 9),
    )
    assert [result.violation.property for result in found] == ["AtMostOnce"] * 3


def test_neither_search_duplicates_a_message_on_a_reliable_network():
    faults = replace(SHORT, reliable=True)
    model = Model(pair(), properties=AT_MOST_ONCE, faults=faults, bounds=Bounds(timers=3))
    assert explore(model).ok
    assert fuzz_model(model, range(60)).ok


def test_both_searches_check_the_history_against_the_spec():
    client = Client("c", servers=("s",), workload=(Put("x", 1), Get("x")))
    timers = {"NextOperation": 1, "GiveUp": 0}
    model = Model(
        [StaleStore("s")], clients=[client], spec=KeyValue(), bounds=Bounds(timers=timers)
    )
    assert explore(model).property == fuzz_model(model, range(2)).property == "linearizable"
    assert explore(replace(model, spec=None)).ok


def test_the_model_checker_says_that_it_skips_a_liveness_property():
    report = explore(Model(pair(), properties=(KEEPS_COUNT, ALL_SENT), bounds=Bounds(timers=1)))
    assert report.ok
    assert "Not covered: the liveness property AllSent" in str(report)


def test_only_the_named_servers_crash_in_either_search():
    model = Model(
        pair(), faults=replace(SHORT, crashable=["b"]), bounds=Bounds(timers=1, crashes=2)
    )
    assert {event.node for event in faults_in(model)} == {"b"}
    is_up = {name: always("Up", lambda state, name=name: name in state.up) for name in "ab"}
    assert explore(replace(model, properties=(is_up["a"],))).ok
    assert not explore(replace(model, properties=(is_up["b"],))).ok


def test_clients_do_not_crash_in_the_model_checker():
    first, second = pair()
    is_up = always("Up", lambda state: "b" in state.up)
    bounds = Bounds(timers=0, crashes=1)
    assert explore(Model([first], clients=[second], properties=is_up, bounds=bounds)).ok
    assert not explore(Model([first, second], properties=is_up, bounds=bounds)).ok


@pytest.mark.parametrize(
    ("restarts", "disks"),
    [("keep", {"keep"}), ("lose", {"lose"}), ("either", {"keep", "lose"}), ("never", set())],
)
def test_both_searches_restart_nodes_as_the_model_says(restarts, disks):
    faults = replace(SHORT, restarts=restarts)
    model = Model(pair(), faults=faults, bounds=Bounds(timers=1, crashes=1))
    events = faults_in(model)
    assert any(event.kind == "kill" for event in events)
    assert {event.data["disk"] for event in events if event.kind == "restart"} == disks
    assert explore(replace(model, properties=(KEEPS_COUNT,))).ok == ("lose" not in disks)


def test_the_model_checker_continues_no_run_with_too_many_servers_down():
    def ever(state):
        return len(state.up) > 0

    nodes = [*pair(), Node("c")]
    model = Model(nodes, properties=ever, bounds=Bounds(timers=0, crashes=3))
    assert not explore(model).ok
    assert explore(replace(model, faults=Faults(down_max=1))).ok


def test_bounds_can_leave_out_clients_and_operations():
    clients = [Client(name, servers=("s",)) for name in ("c1", "c2")]
    invoke = [("c2", Get("x")), ("c1", Get("x")), ("c1", Get("y"))]
    bounds = Bounds(timers=0, network="fifo")
    whole = Model([StaleStore("s")], clients=clients, invoke=invoke, bounds=bounds)
    limited = replace(whole, bounds=replace(bounds, clients=1, operations=1))
    small = replace(whole, clients=clients[:1], invoke=(invoke[1],))
    assert explore(limited).states == explore(small).states < explore(whole).states


def test_counting_a_message_fault_selects_the_multiset_network():
    counted, named = Bounds(timers=2, losses=1), Bounds(timers=2, losses=1, network="multiset")
    states = [explore(Model(pair(), bounds=bounds)).states for bounds in (counted, named)]
    assert states[0] == states[1] != explore(Model(pair(), bounds=Bounds(timers=2))).states


def test_a_model_can_be_pickled():
    model = Model(pair(), faults=SHORT, bounds=Bounds(timers=1))
    assert explore(pickle.loads(pickle.dumps(model))).states == explore(model).states  # noqa: S301


# --- mistakes ---


@pytest.mark.parametrize(
    ("make", "advice"),
    [
        (lambda: Model(Pinger), "Pass a list of its instances"),
        (lambda: Model(pair()[0]), "Put a single node in a list"),
        (lambda: Model([]), "at least one node"),
        (lambda: Model(pair(), clients=pair()), "Give each node a unique ID"),
        (lambda: Model(pair(), invoke=[Ping(1)]), r"not a \(node, operation\) pair"),
        (lambda: Model(pair(), invoke=[("aa", Ping(1))]), "'aa'"),
        (lambda: Model(pair(), properties=3), "Wrap it as always"),
        (lambda: Model(pair(), spec=KeyValue), r"spec=KeyValue\(\)"),
        (lambda: Model(pair(), spec="kv"), r"such as KeyValue\(\)"),
        (lambda: Model(pair(), bounds={"timers": 1}), r"Write `bounds=Bounds\("),
        (lambda: Model(pair(), faults=(Kill,)), r"Write `faults=Faults\("),
        (lambda: Model(pair(), network="fifo"), r"Bounds\(network='fifo'\)"),
        (lambda: Model(pair(), faults=Faults(crashable=["z"])), "'z'"),
        (lambda: Model(pair(), faults=Faults(crashable=3)), "only 2 servers"),
        (lambda: Faults(crashable="a"), r"such as \['a'\]"),
        (lambda: Faults(crashable=-1), "Use 0 or more"),
        (lambda: Faults(down_max=1.5), "Use a number of servers"),
        (lambda: Faults(restarts="always"), "Use 'keep'"),
        (lambda: Faults(lost_disks=1), "Add restarts='either'"),
        (lambda: Faults(without=Pause), r"without=\(Pause,\)"),
        (lambda: Faults(without=(Pause("a"),)), r"without=\(Pause,\)"),
        (lambda: Faults(clock_error_ms=-1), "Use 0 or more"),
        (lambda: Bounds(crashes=True), "Use an integer"),
        (lambda: Bounds(timers={"Due": -1}), r"timers\[Due\]=-1"),
        (lambda: Bounds(network="tcp"), "Use one of"),
        (lambda: Bounds(network="set", losses=1), "use network='multiset'"),
        (lambda: Bounds(states_max="many"), "Use a number"),
        (lambda: Bounds(constraint=True), "constraint=lambda node"),
        (lambda: Bounds(after="a crashes"), "Put a single move in a list"),
        (lambda: explore(Model(pair()), crashes=1), r"Bounds\(crashes=\.\.\.\)"),
        (lambda: explore(Model(pair()), restarts="lose"), r"Faults\(restarts=\.\.\.\)"),
        (lambda: run_seed(Model(pair()), seed=0, spare=1), "Set it in the model"),
        (lambda: fuzz_model(pair(), range(1)), "is not a Model"),
        (lambda: deep_search(()), "no models to check"),
        (lambda: ModelCheck("two nodes", pair)(Pinger, print), "must return a Model"),
    ],
)
def test_a_mistake_is_refused_with_its_fix(make, advice):
    with pytest.raises(ScenarioError, match=advice):
        make()


@pytest.mark.parametrize(
    ("faults", "bounds"),
    [
        (Faults(reliable=True), Bounds(crashes=1)),
        (Faults(reliable=True), Bounds(losses=None)),
        (Faults(reliable=True), Bounds(duplicates=1)),
        (Faults(reliable=True), Bounds(network="set")),
        (Faults(without=(Kill,)), Bounds(crashes=1)),
        (Faults(without=(Partition,)), Bounds(partitions=1)),
        (Faults(crashable=0), Bounds(crashes=1)),
        (Faults(down_max=0), Bounds(crashes=1)),
        (Faults(crashable=1), Bounds(crashes=2)),
        (Faults(restarts="either", lost_disks=1), Bounds(crashes=2)),
    ],
)
def test_bounds_that_exceed_the_faults_are_refused(faults, bounds):
    Model(pair(), bounds=bounds)
    with pytest.raises(ScenarioError, match=r"Bounds\(\w+=.*Faults"):
        Model(pair(), faults=faults, bounds=bounds)


def test_an_impossible_setup_move_is_a_typed_error():
    first = Move("fire", "a", msg=Due())
    with pytest.raises(ImpossibleMoveError, match="Move 2 in `after`") as caught:
        explore(Model(pair(), bounds=Bounds(after=[first, "b restarts with its disk"])))
    assert (caught.value.move, caught.value.earlier) == ("b restarts with its disk", (first,))
    assert str(pickle.loads(pickle.dumps(caught.value))) == str(caught.value)  # noqa: S301


# --- the older descriptions ---


def _few_pings(node):
    return node.received <= 1


KEYWORDS: dict[str, Any] = {
    "properties": KEEPS_COUNT,
    "network": "multiset",
    "timers": 2,
    "duplicates": 1,
    "crashes": 1,
    "crashing": ["b"],
    "restarts": "never",
    "bound": _few_pings,
}


def same_as_keywords(node):
    return Model(
        pair(node),
        properties=KEEPS_COUNT,
        faults=Faults(crashable=["b"], restarts="never"),
        bounds=Bounds(timers=2, duplicates=1, crashes=1, constraint=_few_pings),
    )


def test_the_keywords_of_explore_agree_with_the_model():
    short, long = explore(pair(), **KEYWORDS), explore(same_as_keywords(Pinger))
    assert short.states == long.states > 20
    assert (short.transitions, short.not_covered) == (long.transitions, long.not_covered)


def test_every_schedule_agrees_with_model_check():
    every_schedule = old("exercises", "every_schedule")
    results = [
        check(Pinger, print)
        for check in (
            every_schedule("pings", pair, **KEYWORDS),
            ModelCheck("pings", same_as_keywords),
        )
    ]
    assert results[0] == results[1]
    assert results[0].ok


def test_every_schedule_still_passes_on_the_options_of_explore():
    every_schedule = old("exercises", "every_schedule")
    with pytest.raises(ScenarioError, match="ElectionSafety"):
        every_schedule("pings", pair, properties="ElectionSafety", timers=0)(Pinger, print)
    check = every_schedule("pings", pair, properties="ElectionSafety", timers=0, allow_vacuous=True)
    assert check(Pinger, print).ok


def test_a_small_world_agrees_with_a_bounded_model():
    world = old("experiments.small_world", "SmallWorld")("pings", Pinger, pair, **KEYWORDS)
    states = BoundedModel("pings", Pinger, same_as_keywords).explore().states
    assert world.explore().states == states
    assert (world.about, world.nodes, world.bounds) == ("pings", pair, KEYWORDS)
    smaller = replace(world, about="fewer", bounds={**KEYWORDS, "crashes": 0})
    assert (smaller.about, type(smaller)) == ("fewer", type(world))
    assert smaller.explore().states < states


def test_the_nodes_and_keywords_of_a_bounded_model_can_be_replaced():
    model = BoundedModel("pings", Pinger, same_as_keywords)
    states = explore(pair(), **{**KEYWORDS, "crashes": 0}).states
    assert replace(model, bounds={**model.bounds, "crashes": 0}).explore().states == states
    larger = replace(model, nodes=lambda node: [*pair(node), node("c", peer="a")])
    assert larger.explore().states > model.explore().states > states


def test_every_built_in_bounded_model_can_be_read_as_nodes_and_keywords():
    small_world = old("experiments.small_world", "SmallWorld")
    models = [model for experiment in CATALOGUE.values() for model in experiment.models]
    assert len(models) > 50
    for model in models:
        now = model.model_for(model.node)
        again = small_world("", model.node, model.nodes, model.bounds).model_for(model.node)
        assert [node.state() for node in again.servers()] == [n.state() for n in now.servers()]
        assert (again.faults, again.invoke) == (now.faults, now.invoke)
        assert list(map(str, again.properties)) == list(map(str, now.properties))
        functions = {"constraint": None, "prune": None, "network": now.bounds.network}
        assert replace(again.bounds, **functions) == replace(now.bounds, **functions)
        assert again.bounds.network == (now.bounds.network or "set")


@pytest.mark.parametrize("seed", [0, 1, 2, -2])
def test_a_trial_gives_the_same_run_as_its_model(seed):
    trial = Trial(pair, fault_phase_ms=1_000, spare=1, crashable=1, lost=1, clock_ratio=2.0)
    faults = replace(
        SHORT, tolerated_failures=1, crashable=1, restarts="either", lost_disks=1, clock_ratio=2.0
    )
    expected = run_seed(Model(pair(), faults=faults), seed=seed).trace.digest()
    assert trial.run(seed).trace.digest() == expected
    assert replace(trial, lost=0, clock_ratio=None).run(seed).trace.digest() != expected


def test_fuzz_agrees_with_fuzz_model():
    short = fuzz(pair, seeds=range(4), properties=KEEPS_COUNT, fault_phase_ms=1_000, spare=1)
    faults = replace(SHORT, tolerated_failures=1)
    long = fuzz_model(Model(pair(), properties=KEEPS_COUNT, faults=faults), range(4))
    assert (short.events, short.fault_counts) == (long.events, long.fault_counts)


def test_every_built_in_target_has_trials_that_equal_its_models():
    for target in TARGETS.values():
        for model, trial in zip(target.models(), target.trials(), strict=True):
            again = plain_model(trial)
            assert (again.faults, again.features) == (model.faults, model.features)
            assert (again.invoke, again.network) == (model.invoke, model.network)


def test_the_old_functions_for_built_in_protocols_take_and_return_trials():
    from clusterlab import Raft

    trial = old("fuzz.trials.raft", "raft")(Raft, 5)[0]
    assert (type(trial), trial.spare) == (Trial, 2)
    assert old("fuzz.trials.raft", "with_changes")(trial).spare == 0


def test_the_searches_call_the_methods_that_a_subclass_of_trial_overrides():
    @dataclass(frozen=True)
    class OneCrash(Trial):
        model: str = "names that the fuzzer uses"
        faults: str = "belong to the subclass"

        def storm(self, seed, servers, clients):
            swarm, _ = super().storm(seed, servers, clients)
            quiet = replace(swarm, late_every_ms=0.0)
            return quiet, [(400.0, Kill("a")), (450.0, Restart("a", "lose"))]

    trial = OneCrash(pair, properties=(KEEPS_COUNT,), fault_phase_ms=500)
    report = fuzz_model(trial, range(1))
    assert report.property == "KeepsCount"
    assert report.trials == (trial,)
    assert fuzz_model(plain_model(trial), range(1)).ok


def test_the_old_fuzz_check_takes_a_trial_under_its_old_keywords():
    arrives = sometimes("a ping arrives", lambda state: state["b"].received > 0)
    check = old("exercises", "Storms")(
        says="pings",
        trial=lambda node: Trial(lambda: pair(node), properties=(arrives,), fault_phase_ms=1_000),
        seeds=range(3),
    )
    new = FuzzCheck(
        "pings", lambda node: Model(pair(node), properties=arrives, faults=SHORT), range(3)
    )
    assert check(Pinger, print) == new(Pinger, print)
    assert replace(check, says="other").description == "other"


def test_an_exercise_can_be_written_with_the_old_keywords():
    assertions = (has(sent=0),)
    test = old("exercises", "Try")(
        says="idle", node=Pinger, events=(), wants=assertions, because="b"
    )
    assert test == UnitTest("idle", Pinger, (), assertions, "b")
    keywords: dict[str, Any] = {"writes": ("on_ping",), "tries": (test,), "looks": ()}
    exercise = Exercise(name="50/ping", base=Pinger, source="", **keywords)
    assert exercise == Exercise("50/ping", Pinger, ("on_ping",), (test,), (), "")

"""`Model`, `Faults` and `Bounds`: both searches obey them, and the shortcuts agree."""

import pickle
from dataclasses import replace
from typing import Any

import pytest

from clusterlab import Bounds, Faults, Model, deep_search, explore, fuzz_model
from clusterlab.check import always, eventually
from clusterlab.check.search.moves import ImpossibleMoveError, Move
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Kill, Partition, Pause
from clusterlab.core.node import Message, Node, Timer, durable
from clusterlab.core.spec import Get, KeyValue, Put
from clusterlab.exercises import ModelCheck
from clusterlab.fuzz import fuzz, run_seed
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


# --- one model, three searches ---


def test_all_three_searches_find_the_same_bug_in_one_model():
    model = Model(pair(), properties=AT_MOST_ONCE, faults=SHORT, bounds=Bounds(timers=1))
    found = (
        explore(model),
        fuzz_model(model, range(60), until_violation=True),
        deep_search(model, 9),
    )
    assert [result.violation.property for result in found] == ["AtMostOnce"] * 3


@pytest.mark.long
def test_neither_search_duplicates_a_message_on_a_reliable_network():
    faults = replace(SHORT, links="reliable", failures="none")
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
    model = Model(pair(), properties=(KEEPS_COUNT, ALL_SENT), bounds=Bounds(timers=1))
    assert "AllSent" not in str(explore(model))
    report = explore(model, find_loops=False)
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
    ("setting", "disks"),
    [
        ({"restarts": "keep"}, {"keep"}),
        ({"restarts": "lose"}, {"lose"}),
        ({"restarts": "either"}, {"keep", "lose"}),
        ({"failures": "crash-stop"}, set()),
    ],
)
def test_both_searches_restart_nodes_as_the_model_says(setting, disks):
    faults = replace(SHORT, **setting)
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
        (lambda: run_seed(pair, seed=0), "is not a Model"),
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
        (Faults(links="reliable", failures="none"), Bounds(crashes=1)),
        (Faults(links="reliable", failures="none"), Bounds(losses=None)),
        (Faults(links="reliable", failures="none"), Bounds(duplicates=1)),
        (Faults(links="reliable", failures="none"), Bounds(network="set")),
        (Faults(failures="none"), Bounds(crashes=1)),
        (Faults(without=(Partition,)), Bounds(partitions=1)),
        (Faults(crashable=0), Bounds(crashes=1)),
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
    "crashable": ["b"],
    "restarts": "either",
    "constraint": _few_pings,
}


def same_as_keywords(node):
    return Model(
        pair(node),
        properties=KEEPS_COUNT,
        faults=Faults(crashable=["b"], restarts="either"),
        bounds=Bounds(timers=2, duplicates=1, crashes=1, constraint=_few_pings),
    )


def test_the_keywords_of_explore_agree_with_the_model():
    short, long = explore(pair(), **KEYWORDS), explore(same_as_keywords(Pinger))
    assert short.states == long.states > 20
    assert (short.transitions, short.not_covered) == (long.transitions, long.not_covered)


def test_fuzz_agrees_with_fuzz_model():
    short = fuzz(pair, seeds=range(4), properties=KEEPS_COUNT, fault_phase_ms=1_000, spare=1)
    faults = replace(SHORT, tolerated_failures=1)
    long = fuzz_model(Model(pair(), properties=KEEPS_COUNT, faults=faults), range(4))
    assert (short.events, short.fault_counts) == (long.events, long.fault_counts)

"""The model checking of a deep search reaches the bugs that lie deep in a stack of layers."""

from dataclasses import replace

import pytest

from clusterlab import (
    Bounds,
    Faults,
    Model,
    Node,
    always,
    component,
    components,
    deep_search,
    explore,
    volatile,
)
from clusterlab.check.explore import call_limit, explore_some_orders
from clusterlab.check.invariants import broadcast, consensus
from clusterlab.check.search.one_order import OneOrderSearch
from clusterlab.check.search.random_priorities import RandomPrioritiesSearch
from clusterlab.fuzz.fuzzer import run_seed
from clusterlab.fuzz.guided.seeds import delay_seed
from clusterlab.fuzz.model_checking import check_models
from clusterlab.protocols.broadcast import BestEffortBroadcast, ReliableBroadcast
from clusterlab.protocols.layers import Broadcast, Decide, Deliver, Propose
from clusterlab.replay.replay import replay

NAMES = ("p1", "p2", "p3")
FAIL_STOP = Faults(links="reliable", failures="crash-stop", detector="perfect")


class Ranked(Node):
    """Hierarchical consensus: a node decides once all before it have spoken or crashed."""

    members: tuple
    below: BestEffortBroadcast = component(BestEffortBroadcast)
    passed: set = volatile(set())
    value: object = volatile(None)
    adopted_from: str = volatile("")
    has_decided: bool = volatile(False)

    def on_propose(self, src, m):
        self.value = self.value or m.value
        self.decide_in_turn()

    def on_detector_suspects(self, peer):
        self.passed.add(peer)
        self.decide_in_turn()

    def on_deliver(self, src, m):
        if self.adopts_from(m.sender):
            self.value, self.adopted_from = m.payload, m.sender
        self.passed.add(m.sender)
        self.decide_in_turn()

    def adopts_from(self, sender):
        return self.adopted_from < sender < self.id

    def decide_in_turn(self):
        is_turn = all(name in self.passed for name in self.members if name < self.id)
        if is_turn and self.value and not self.has_decided:
            self.has_decided = True
            self.trigger(Broadcast(self.value), to=self.below)
            self.trigger(Decide(self.value))


class AdoptsLateValues(Ranked):
    def adopts_from(self, sender):
        return sender < self.id


def total_order(instance):
    class TotalOrder(Node):
        members: tuple
        below: ReliableBroadcast = component(ReliableBroadcast)
        rounds: object = components(instance)
        round: int = volatile(1)
        waiting: set = volatile(set())
        done: set = volatile(set())

        def on_broadcast(self, src, m):
            self.trigger(m, to=self.below)

        def on_deliver(self, src, m):
            self.waiting |= {(m.sender, m.payload)} - self.done
            self.propose()

        def on_decide(self, src, m):
            for order in m.value:
                self.trigger(Deliver(*order))
            self.done |= {*m.value}
            self.waiting -= self.done
            self.round += 1
            self.propose()

        def propose(self):
            if self.waiting and self.round not in self.rounds:
                self.trigger(Propose(tuple(sorted(self.waiting))), to=self.rounds[self.round])

    return Model(
        [TotalOrder(name, members=NAMES) for name in NAMES],
        invoke=[("p1", Broadcast("x")), ("p2", Broadcast("y"))],
        properties=broadcast.total_order_broadcast(),
        faults=FAIL_STOP,
    )


def alone(node_class, names=NAMES, faults=FAIL_STOP):
    return Model(
        [node_class(name, members=names) for name in names],
        invoke=[(name, Propose(f"{name}'s value")) for name in names],
        properties=consensus.regular_consensus(),
        faults=faults,
    )


def sample(model, steps, **limits):
    bounds = Bounds(states_max=steps, **limits)
    return explore_some_orders(replace(model, bounds=bounds), RandomPrioritiesSearch)


def test_a_crashed_nodes_message_arrives_after_its_successors():
    report = sample(alone(AdoptsLateValues), 5_000, crashes=1)
    assert report.property == "Agreement"
    assert not replay(report.trace, report.nodes).disagreements


def test_a_correct_algorithm_passes_the_same_runs_without_a_claim_to_be_complete():
    report = sample(alone(Ranked), 2_000, crashes=3)
    assert (report.verdict, report.violation) == ("not finished", None)


def test_a_detector_that_errs_gets_ten_times_as_many_runs():
    faults = replace(FAIL_STOP, detector="eventually-perfect", failures="none")
    model = replace(alone(Ranked, faults=faults), properties=consensus.validity())
    report = deep_search(model, runs=2, model_check=False)
    assert report.mistake_runs == 20
    assert str(report).startswith("Safety HELD in 23 runs")  # one has a partial broadcast


@pytest.mark.long
def test_the_same_bug_is_found_inside_total_order_broadcast():
    checks = check_models([total_order(AdoptsLateValues)], 30_000)
    assert "random orders of steps" in checks.lines[-1]
    assert checks.counterexample.trace.of("kill")


@pytest.mark.long
def test_the_gap_starts_at_the_fewest_crashes_whose_search_did_not_finish():
    checks = check_models([total_order(Ranked)], 600)
    assert checks.counterexample is None
    assert checks.not_covered[0].startswith("some runs, even without crashes")
    assert not any("timer" in line for line in checks.lines)


@pytest.mark.long
def test_every_model_of_a_tuple_is_checked():
    for first in (alone(AdoptsLateValues, NAMES[:2]), alone(Ranked)):
        checks = check_models([first, alone(AdoptsLateValues)], 8_000)
        assert checks.counterexample.property == "Agreement"
        assert checks.lines[-1].startswith("model 2, 3 servers")


def test_each_search_submits_every_operation_and_none_follows_a_smaller_unfinished_one():
    model = alone(Ranked, faults=replace(FAIL_STOP, detector="eventually-perfect"))
    model = replace(model, properties=[consensus.validity(), consensus.termination()])
    assert [line.partition(":")[0] for line in check_models([model], 30).lines] == [
        "3 servers, 2 crashes, one order of steps",
        "3 servers, 1 crash",
        "3 servers, 0 crashes",
        "3 servers, 3 crashes, random orders of steps",
        "fair loops, 3 servers, 0 crashes",
    ]


def test_the_fuzzer_tells_the_messages_of_instances_apart():
    steps = run_seed(total_order(Ranked), seed=delay_seed(1)).abstract_states
    assert "rounds.Data" in {kind for step in steps for kind in step[1]}


class Idle(Node):
    suspected: set = volatile(set())

    def on_detector_suspects(self, peer):
        self.suspected.add(peer)


@pytest.mark.parametrize("sampler", [OneOrderSearch, RandomPrioritiesSearch])
def test_servers_crash_even_if_nothing_else_ever_happens(sampler):
    few = always("Few", lambda state: all(len(node.suspected) < 2 for node in state.nodes))
    bounds = Bounds(crashes=2, states_max=1_000)
    model = Model([*map(Idle, NAMES)], properties=few, faults=FAIL_STOP, bounds=bounds)
    assert explore_some_orders(model, sampler).property == "Few"


def test_the_assumptions_do_not_cover_the_moves_that_come_before_a_search():
    report = explore(replace(alone(Ranked), bounds=Bounds(after=["p1 crashes"], depth_max=1)))
    assert report.assumptions.endswith(
        "perfect failure detector, from the end of the moves in `after`"
    )


class TakesTheFirst(Ranked):
    heard: dict = volatile({})

    def on_propose(self, src, m):
        self.trigger(Broadcast(m.value), to=self.below)

    def on_deliver(self, src, m):
        self.heard[m.sender] = m.payload
        if len(self.heard) == len(self.members):
            self.trigger(Decide(next(iter(self.heard.values()))))


def test_a_sample_tells_apart_states_that_differ_only_in_the_order_of_a_dict():
    report = sample(alone(TakesTheFirst), 500)
    assert report.property == "Agreement"
    assert not replay(report.trace, report.nodes).disagreements


def test_a_crash_can_lose_the_messages_of_a_finished_step():
    """A sender's own copy arrives in a later step, so no crash during a step has this effect."""
    model = Model(
        [BestEffortBroadcast(name, members=NAMES) for name in NAMES],
        invoke=[("p1", Broadcast("x"))],
        properties=broadcast.uniform_agreement(),
        faults=replace(FAIL_STOP, detector=None),
    )
    report = sample(model, 1_000, crashes=1)
    assert report.property == "UniformAgreement"
    assert not replay(report.trace, report.nodes).disagreements
    assert "drop" in [move.kind for move in report.path]


def test_a_sample_that_runs_out_of_handler_calls_still_counts():
    report = sample(total_order(Ranked), 10_000, crashes=1, constraint=call_limit(100))
    assert report.verdict == "not finished"
    assert 10 < report.states < 1_000


class TwoCopies(Node):
    """Delivers a message once two servers have relayed it, which is no majority of five."""

    members: tuple
    below: BestEffortBroadcast = component(BestEffortBroadcast)
    has_relayed: bool = volatile(False)
    heard: set = volatile(set())

    def on_broadcast(self, src, m):
        if not self.has_relayed:
            self.has_relayed = True
            self.trigger(Broadcast(m.payload), to=self.below)

    def on_deliver(self, src, m):
        self.on_broadcast(src, m)
        self.heard.add(m.sender)
        if len(self.heard) == 2:
            self.trigger(Deliver("p1", m.payload))


def test_victims_talk_among_themselves_before_they_crash():
    names = (*NAMES, "p4", "p5")
    model = Model(
        [TwoCopies(name, members=names) for name in names],
        invoke=[("p1", Broadcast("x"))],
        properties=broadcast.uniform_agreement(),
        faults=Faults(links="reliable", failures="crash-stop", crashable=2),
    )
    assert sample(model, 5_000, crashes=2).property == "UniformAgreement"

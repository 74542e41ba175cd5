"""Each run of lab 36 comes out differently without the rule by which the text explains it."""

import random
from itertools import product

import pytest

from clusterlab import Cluster, Network, check_exercise, component, volatile
from clusterlab.check.invariants import broadcast
from clusterlab.core.errors import NodeError
from clusterlab.course.lab_36_broadcast import exercises, puzzles
from clusterlab.course.lab_36_broadcast.answers import RIGHT
from clusterlab.course.lab_36_broadcast.hash_order import check_hash_order
from clusterlab.course.lab_36_broadcast.runs import Scenario, ScenarioCheck, random_scenarios
from clusterlab.course.lab_36_broadcast.shop import (
    OFFICES,
    Refund,
    Sale,
    offices,
    print_layers,
    running,
)
from clusterlab.notebook.questions import find_question
from clusterlab.protocols.broadcast import (
    BestEffortBroadcast,
    CausalBroadcast,
    Decision,
    Numbered,
    Proposal,
    RaftConsensus,
    ReliableBroadcast,
    TotalOrderBroadcast,
)
from clusterlab.protocols.layers import Broadcast, Deliver
from clusterlab.replay.deliveries import deliveries_in
from clusterlab.replay.explaining.disclosure import Disclosure
from clusterlab.replay.explaining.explainer import Explainer
from clusterlab.replay.explaining.step_history import StepHistory
from tests.labs.controls.lab_runs import run_cells
from tests.labs.test_puzzle_causes import random_move
from tests.labs.test_puzzles import play


class Uniform(ReliableBroadcast):
    """The text's recipe: deliver a message only after a majority has relayed it."""

    def on_deliver(self, src, m):
        def count():
            return sum(message == m.payload for _, message in self.seen)

        if not count() and m.payload.sender != self.id:
            self.trigger(Broadcast(m.payload), to=self.below)
        self.seen.add((m.sender, m.payload))
        if count() == len(self.members) // 2 + 1:
            self.trigger(Deliver(m.payload.sender, m.payload.payload))


class TotalOverCausal(TotalOrderBroadcast):
    below: CausalBroadcast = component(CausalBroadcast)


def broken(layer, scenarios, properties):
    return ScenarioCheck("", scenarios, properties)(layer, lambda _: None).broken


def wins(game, plays=12):
    for seed in range(plays):
        rng = random.Random(seed)
        game.reset()
        for _ in range(20):
            random_move(game, rng)
        if game.reached:
            yield game


def test_only_relaying_saves_a_sale_whose_sender_crashed():
    properties = broadcast.reliable_broadcast()
    assert broken(BestEffortBroadcast, exercises.COMMON, properties) == "Agreement"
    assert broken(ReliableBroadcast, exercises.COMMON, properties) is None


def test_waiting_for_a_majority_makes_agreement_uniform_but_needs_that_majority():
    def vanish(run):
        run.broadcast("west", "sale")
        run.flow(dst=["west"])
        run.crash("west")

    scenarios = [Scenario("", vanish), *exercises.COMMON]
    properties = broadcast.uniform_reliable_broadcast()
    assert broken(ReliableBroadcast, scenarios, properties) == "UniformAgreement"
    assert broken(Uniform, scenarios, properties) is None
    assert broken(Uniform, [exercises.ALONE], properties) == "Validity"


def test_a_link_between_running_offices_may_not_lose_a_message():
    game = puzzles.lose_a_sale()
    game.deliver("west", "east")
    game.deliver("west", "west")
    game.drop("west", "north")
    assert not game.reached
    assert "can't win while west and north stay up" in game.outcome
    assert not game.position()["failed"]
    game.kill("west")
    assert game.reached


def test_a_counterexample_is_told_step_by_step():
    check = ScenarioCheck("", exercises.COMMON, broadcast.reliable_broadcast())
    assert [step.text for step in check(BestEffortBroadcast, lambda _: None).story.sentences] == [
        "west broadcasts “sale”.",
        "west delivers “sale”.",
        "east delivers “sale”.",
        "west crashes.",
        "“sale” from west to north is lost.",
    ]


def test_a_held_refund_is_shown_and_explained_before_any_office_has_delivered_it():
    game = puzzles.overtake_the_sale(CausalBroadcast)
    game.deliver("west", "east")
    play(game, "Let through “refund” from east to north.")
    assert game.outcome.startswith("north received “refund” from east. north is holding")
    assert deliveries_in(game.trace).after("north", len(game.trace), 5) == ([], ["refund"])
    explainer = Explainer(StepHistory(game.trace), Disclosure())
    answer = explainer.reply({"ask": "latest", "seq": len(game.trace)})
    assert "the sale is a cause" in answer.parts[0]["text"]


def test_the_diagram_has_the_hold_back_that_the_text_describes():
    trace = puzzles.held_back_refund()
    held = deliveries_in(trace).held
    assert [(trace[seq].node, held[seq]) for seq in held] == [("north", "refund")]


def test_the_fifo_layer_is_fifo_but_not_causal():
    layer = run_cells("36", "class Fifo(")._names["Fifo"]
    scenarios = (*exercises.COMMON, *exercises.CAUSES)
    assert broken(layer, scenarios, broadcast.fifo_broadcast()) is None
    assert broken(layer, scenarios, broadcast.causal_broadcast()) == "CausalDelivery"


def test_the_causal_layer_holds_the_refund_back():
    game = run_cells("36", 'overtake_the_sale(your_answer("36/causal"').game
    assert "The layer has stopped the attack" in game.outcome
    assert "held it back" in game.outcome
    assert game.position()["ended"]
    assert game.state("north")["orders"] == (Sale("Ada"), Refund("Ada"))


def test_total_order_is_causal_only_if_it_is_fifo():
    scenarios, properties = random_scenarios(4), broadcast.causal_broadcast()
    swapped = [*exercises.COMMON, Scenario("", _refund_wins_the_round)]
    assert broken(TotalOrderBroadcast, swapped, [broadcast.fifo_delivery()]) == "FifoDelivery"
    assert broken(TotalOverCausal, [*swapped, *scenarios], properties) is None
    assert broken(TotalOrderBroadcast, exercises.CAUSES[:6], properties) is None


def limited(size, key):
    """Return a layer that proposes only the first `size` waiting orders, sorted by `key`."""

    class Limited(TotalOrderBroadcast):
        def trigger(self, event, **options):
            if isinstance(event, Proposal):
                event = Proposal(event.round, tuple(sorted(event.value, key=key)[:size]))
            super().trigger(event, **options)

    return Limited


@pytest.mark.parametrize("size", [1, 20])
def test_a_limited_batch_must_take_the_oldest_orders(size):
    assert broken(limited(size, lambda one: one.sender), exercises.RIVALS, []) == "NoStarvation"
    assert broken(limited(size, lambda _: 0), exercises.RIVALS, []) is None


@pytest.mark.long
def test_the_largest_unfair_batch_gets_its_verdict_within_the_limits_of_a_check():
    class Unfair(TotalOrderBroadcast):
        def on_deliver(self, src, m):
            if m.payload not in self.ordered:
                self.unordered.append(m.payload)
                self.propose()

        def on_decision(self, src, m):
            for message in m.value:
                self.ordered.add(message)
                self.trigger(Deliver(message.sender, message.payload))
            self.unordered = [one for one in self.unordered if one not in self.ordered]
            self.round += 1
            self.propose()

        def propose(self):
            if batch := sorted(self.unordered, key=lambda one: one.sender)[: exercises.BACKLOG_MAX]:
                self.trigger(Proposal(self.round, tuple(batch)), to=self.consensus)

    assert check_exercise("36/total-order", Unfair).property == "NoStarvation"


def test_starvation_is_told_round_by_round():
    check = ScenarioCheck("", exercises.RIVALS, [])
    story = check(limited(5, lambda one: one.sender), lambda _: None).story
    assert [step.text for step in story.sentences][:4] == [
        "west broadcasts “sale”, and both offices receive it.",
        "After that, east broadcasts 128 orders.",
        "Round 1 delivers 1 order of east, and east replaces what was delivered.",
        "Round 2 delivers 5 orders of east, and east replaces what was delivered.",
    ]
    assert len(story.sentences) == 2 + exercises.BUSY_ROUNDS


class RelaysOnlyTheNewest(ReliableBroadcast):
    def trigger(self, event, **options):
        message = event.payload
        if isinstance(event, Deliver) or (message.sender, message.number + 1) not in self.seen:
            super().trigger(event, **options)


class NumbersByTheClock(ReliableBroadcast):
    def on_broadcast(self, src, m):
        self.trigger(Broadcast(Numbered(self.id, self.now_ms, m.payload)), to=self.below)


class HoldsOneOfEqualStamps(CausalBroadcast):
    def on_deliver(self, src, m):
        self.held = [held for held in self.held if held.payload != m.payload]
        super().on_deliver(src, m)


class WaitsForTheSmallestClock(CausalBroadcast):
    def on_deliver(self, src, m):
        waiting = sorted([*self.held, m], key=lambda held: held.payload.clock)
        self.held = []
        while waiting and not self.held:
            super().on_deliver(src, waiting.pop(0))
        self.held += waiting


class CountsItsProposals(TotalOrderBroadcast):
    proposals: int = volatile(0)

    def trigger(self, event, **options):
        if isinstance(event, Proposal):
            self.proposals += 1
            event = Proposal(self.proposals, event.value)
        super().trigger(event, **options)


class SkipsARound(TotalOrderBroadcast):
    round: int = volatile(2)


class IgnoresDecisions(TotalOrderBroadcast):
    def on_decision(self, src, m):
        pass


class NeverProposes(TotalOrderBroadcast):
    def on_deliver(self, src, m):
        pass


@pytest.mark.parametrize(
    ("layer", "cause"),
    [
        (RelaysOnlyTheNewest, "“order 2” never reached north's on_deliver"),
        (NumbersByTheClock, "on_deliver got “order 1”, but never handed it up"),
        (HoldsOneOfEqualStamps, "'sale', but south hasn't delivered it"),
        (WaitsForTheSmallestClock, "got “notice 2”, but never handed it up"),
        (CountsItsProposals, "which decided another proposal. No office proposed it for round 2"),
        (SkipsARound, "for round 2, but decisions come in order, and round 1 has no proposal"),
        (IgnoresDecisions, "Round 1 decided “sale”, but west didn't hand it up"),
        (NeverProposes, "No proposal with “sale” ever reached consensus"),
    ],
)
def test_a_layer_that_loses_an_order_is_told_where_it_got_stuck(layer, cause):
    (exercise,) = (one for one in exercises.EXERCISES if issubclass(layer, one.base))
    results = (check(layer, lambda _: None) for check in exercise.checks)
    assert next(result for result in results if not result.ok).explanation.endswith(cause)


def sorting(key, *, at_proposer=False):
    """Return a layer that sorts the set of a batch's orders, when it proposes or delivers them."""

    class Sorting(TotalOrderBroadcast):
        def trigger(self, event, **options):
            if at_proposer and isinstance(event, Proposal):
                event = Proposal(event.round, tuple(sorted({*event.value}, key=key)))
            super().trigger(event, **options)

        def on_decision(self, src, m):
            batch = m.value if at_proposer else tuple(sorted({*m.value}, key=key))
            super().on_decision(src, Decision(m.round, batch))

    return Sorting


def test_only_a_proposer_may_leave_ties_to_the_order_of_a_set():
    def passes(layer):
        return check_hash_order(layer, lambda _: None).ok

    assert not passes(sorting(lambda one: one.number))
    assert passes(sorting(lambda one: one.number, at_proposer=True))
    assert passes(sorting(lambda one: (one.number, one.sender)))


def test_the_orders_of_a_check_cannot_be_sorted_just_as_the_shops():
    with pytest.raises(NodeError, match="'<' not supported"):
        check_hash_order(sorting(lambda one: (one.number, one.payload)), lambda _: None)


def test_a_puzzle_without_crashes_lists_no_relays():
    game = puzzles.overtake_the_sale(CausalBroadcast)
    game.deliver("west", "east")
    assert [one.says for one in game.messages] == ["sale to Ada"] * 2 + ["refund"] * 3


@pytest.mark.parametrize("fault", ['kill("west")', 'isolate("west")'])
def test_two_offices_sell_the_seat_even_if_the_learner_has_already_injected_a_fault(fault):
    changes = {'watch(cluster, slow="hold-back")': f"cluster.{fault}"}
    cluster = run_cells("36", "class Stack(", '("Ada", "Bob")', changes=changes).cluster
    sold = [{*cluster.state(office)["orders"]} for office in running(cluster)]
    assert sold == [{Sale("Ada"), Sale("Bob")}] * 2


def _refund_wins_the_round(run):
    run.broadcast("west", "sale", "refund")
    run.take(run.in_flight(["west"], ["east"])[-1:])
    run.flow(dst=["consensus"])


def test_once_an_office_delivers_the_refund_first_all_do():
    game = run_cells("36", "puzzles.swap_two_orders(").game
    while game.messages:
        game.deliver(game.messages[0].src, game.messages[0].dst)
    assert {game.state(office)["orders"] for office in OFFICES} == {(Refund("Ada"), Sale("Ada"))}


@pytest.mark.long
def test_random_play_beats_only_the_weaker_layer():
    assert any(wins(puzzles.overtake_the_sale(ReliableBroadcast), plays=40))
    assert not any(wins(puzzles.overtake_the_sale(CausalBroadcast), plays=40))
    assert not any(wins(puzzles.lose_a_sale(ReliableBroadcast)))


@pytest.mark.long
@pytest.mark.parametrize("layers", [*product(*RIGHT.values())][::2])
def test_any_correct_layers_can_be_stacked(layers):
    reliable, causal, total = layers

    class Causal(causal):
        below: object = component(reliable)

    class Stack(total):
        below: object = component(Causal)
        consensus: object = component(RaftConsensus)

    cluster = Cluster(offices(Stack), engine="sim", network=Network(delay_ms=(1, 60)))
    cluster.run_until_leader()
    for office, order in (("west", Sale("Ada")), ("west", Refund("Ada")), ("east", Sale("Bob"))):
        cluster.invoke(office, Broadcast(order))
    cluster.run(2_000)
    (orders,) = {cluster.state(office)["orders"] for office in OFFICES}
    assert len(orders) == 3
    assert orders.index(Sale("Ada")) < orders.index(Refund("Ada"))


def test_the_survivors_agree_and_the_last_one_cannot_order_a_sale(capsys):
    cluster = run_cells("36", "class Stack(", '("Ada", "Bob")', 'Sale("Cy")').cluster
    (last,) = (office for office in OFFICES if cluster.health(office) != "dead")
    assert {*cluster.state(last)["orders"]} == {Sale("Ada"), Sale("Bob")}
    question = find_question("36/minority")
    assert question.shown_by(cluster) == question.answer
    print_layers(cluster)
    assert capsys.readouterr().out.splitlines()[-4:] == [
        f"{last} has broadcast “sale to Cy”.",
        "  Its reliable layer has delivered it.",
        "  Its causal layer has delivered it.",
        "  Its total order layer hasn't delivered it.",
    ]

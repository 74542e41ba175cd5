"""Lab 04's runs come out differently without the rule that explains them."""

from itertools import product
from math import inf, prod

import pytest

from clusterlab.course.lab_04_failure_detection import puzzles
from clusterlab.course.lab_04_failure_detection.games import FailOver, Wait
from clusterlab.course.lab_04_failure_detection.shops import KNOWN, SHOPS
from clusterlab.experiments.detection.detection_run import suspicion_events
from clusterlab.protocols.membership import HeartbeatDetector, Swim
from clusterlab.protocols.membership.downtime import closed_s
from tests.labs.controls.cells import Cells, start_demo


def play(game, timeout_s):
    while not (game.reached or game.failure):
        game.run(Wait() if game.state("you")["silent_s"][-1] < timeout_s else FailOver())
    return game


@pytest.mark.parametrize("timeout_s", range(2, 8))
def test_every_timeout_loses_the_first_puzzle(timeout_s):
    truth = "was only slow" if timeout_s <= 5 else "had crashed"
    assert truth in play(puzzles.slow_or_dead(), timeout_s).failure


@pytest.mark.parametrize(
    ("puzzle", "failover_s", "budget_s", "winners"),
    [(puzzles.slow_failover, 10, 42, [4, 5]), (puzzles.fast_failover, 1, 15, [2])],
)
def test_the_cost_of_a_failover_decides_which_timeouts_win(puzzle, failover_s, budget_s, winners):
    assert [t for t in range(2, 9) if play(puzzle(), t).reached] == winners
    # A player who tosses a coin fails over after 2 s in half of all cases, after 3 s in a quarter.
    outcomes = [
        [(closed_s(silence_s, t, failover_s), 2.0 ** (1 - t)) for t in range(2, 9)]
        for silence_s in puzzles.NIGHT_S
    ]
    nights = (tuple(zip(*night, strict=True)) for night in product(*outcomes))
    assert sum(prod(odds) for costs, odds in nights if sum(costs) <= budget_s) < 0.07


def test_the_picture_does_not_tell_a_crash_from_a_pause():
    game = puzzles.slow_failover()
    for _ in range(4):
        game.run(Wait())
    assert puzzles.NIGHT_S[1] == inf
    assert "Silence 2" in game.position()["situation"]
    assert {game.cluster.health(server) for server in ("n1", "n2")} == {"up"}


@pytest.mark.parametrize(
    ("timeout_s", "advice"),
    [
        (2, "too soon. In silence 3, you paid 10 s after only 2 s"),
        (8, "You waited too long. After 7 s of silence"),
    ],
)
def test_a_lost_night_goes_on_to_its_end_and_shows_what_each_silence_cost(timeout_s, advice):
    game = play(puzzles.slow_failover(), timeout_s)
    costs_s = [closed_s(silence_s, timeout_s, 10) for silence_s in puzzles.NIGHT_S]
    _, costs, total = game._world.node("you").drawing()
    assert [sum(map(int, item.label[:-2].split("+"))) for item in costs.items] == costs_s
    assert [item.label for item in total.items] == [f"{sum(costs_s)} s of 42 s"]
    assert advice in game.failure


def test_a_player_who_always_waits_also_finishes_the_night():
    game = puzzles.slow_failover()
    while not game.failure:
        game.run(game.commands()[0])


def test_no_fixed_timeout_suits_every_shop():
    def fits(shop, timeout_s):
        return sum(shop.costs_s([timeout_s] * (len(shop.silences_s) - KNOWN))) <= shop.budget_s

    assert not any(all(fits(shop, t) for shop in SHOPS.values()) for t in range(2, 92))


class NeverAdapts(HeartbeatDetector):
    def on_heartbeat(self, src, m):
        self.suspected.discard(src)
        super().on_heartbeat(src, m)


class NeverGossips(Swim):
    def updates_for(self, dst):
        return ()


def suspects(cluster):
    up = (node for node in cluster.servers if cluster.health(node) == "up")
    return {node: found for node in up if (found := cluster.status(node)["suspects"])}


@pytest.mark.parametrize(("detector", "learns"), [(HeartbeatDetector, True), (NeverAdapts, False)])
def test_a_second_pause_goes_unsuspected_only_because_the_timeout_has_grown(detector, learns):
    cluster, found = start_demo("04/detector", detector), []
    for _ in range(2):
        cluster.run(500)
        cluster.pause("n1")
        cluster.run(350)
        found.append(bool(suspects(cluster)))
        cluster.resume("n1")
    assert found == [True, not learns]


@pytest.mark.extra
@pytest.mark.parametrize(("member", "all_know"), [(Swim, True), (NeverGossips, False)])
def test_all_fifty_members_learn_of_the_crash_in_time_only_through_gossip(member, all_know):
    lab = Cells("04", Member=member)
    lab.cell("Swim.group(50)", {"Swim.group": "Member.group"})
    lab.cell('Kill("n7")', until="check_prediction")
    informed = {event.by for event in suspicion_events(lab.swim.trace) if event.of == "n7"}
    assert len(informed) == 49 if all_know else len(informed) < 20

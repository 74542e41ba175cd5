"""Lab 13's puzzles can be won only for the reasons that the lab gives."""

from itertools import product

import pytest

from clusterlab import ScenarioError
from clusterlab.course.lab_13_convergence import concert, puzzles
from clusterlab.course.lab_13_convergence.answers import RIGHT
from clusterlab.course.lab_13_convergence.offices import Sell, Sync, VersionedOffice
from clusterlab.notebook.questions import find_question
from clusterlab.protocols.crdt import Counter
from tests.labs.controls.lab_runs import run_cells
from tools.labs.solution_steps import solution_of

WEST, EAST = Sell("west", 1), Sell("east", 1)
TO_EAST, TO_WEST = Sync("west"), Sync("east")
BOTH_SELL = (WEST, EAST, TO_EAST)
SYNC_TWICE = (WEST, TO_EAST, TO_EAST)
LATE_REFUND = (WEST, TO_EAST, Sell("west", -1), TO_WEST)


def play(game, *commands):
    for command in commands:
        if not game.reached:
            game.run(command)
    return game


def verdict(game):
    return game.position()["explanation"]


@pytest.mark.parametrize(
    ("sales", "wins"),
    [((WEST, Sell("east", 2)), True), ((WEST, EAST), False), ((WEST, EAST, EAST), False)],
)
def test_the_offices_disagree_only_in_a_tie_of_different_counts(sales, wins):
    game = play(puzzles.disagree(), *sales, TO_EAST)
    assert not game.reached
    assert play(game, TO_WEST).reached == wins
    assert ("version 1" in verdict(game) and "west's 1 with east's 2" in verdict(game)) == wins


def test_a_sync_before_the_last_sale_does_not_count():
    assert not play(puzzles.disagree(), TO_EAST, TO_WEST, WEST).reached


def test_the_first_merge_breaks_only_commutativity_and_never_leaves_a_tie():
    def merge(mine, theirs):
        office = VersionedOffice("west")
        office.sold, office.version = mine
        office.merge(theirs)
        return office.payload

    states = [*product(range(3), repeat=2)]
    assert all(merge(a, a) == a for a in states)
    assert all(
        merge(merge(a, b), c) == merge(a, merge(b, c)) for a, b, c in product(states, repeat=3)
    )
    assert (merge((1, 1), (2, 1)), merge((2, 1), (1, 1))) == ((1, 1), (2, 1))


@pytest.mark.parametrize("of_one_and_one", range(4))
def test_one_of_two_attacks_beats_any_merge_of_one_number(of_one_and_one):
    def merge(mine, theirs):
        return of_one_and_one if mine == theirs == 1 else max(mine, theirs)

    won = [play(puzzles.one_number(merge), *moves).reached for moves in (BOTH_SELL, SYNC_TWICE)]
    assert won == [of_one_and_one != 2, of_one_and_one != 1]


def test_only_the_maximum_answers_the_question_about_it():
    game = play(puzzles.one_number(lambda mine, theirs: mine + theirs), *SYNC_TWICE)
    assert verdict(game).startswith("east counts 2, but the fans hold 1 ticket: its own 1 and")
    assert find_question("13/maximum").shown_by(game) is None


@pytest.mark.parametrize("attack", [BOTH_SELL, SYNC_TWICE])
def test_an_entry_per_office_defeats_both_attacks(attack):
    assert not play(puzzles.refund(), *attack).reached


def test_a_refund_is_lost_only_if_the_other_office_has_heard_of_the_sale():
    assert "lowered west's entry to 0" in verdict(play(puzzles.refund(), *LATE_REFUND))
    assert not play(puzzles.refund(), WEST, Sell("west", -1), TO_EAST, TO_WEST).reached


@pytest.mark.parametrize("answer", RIGHT["13/counter"])
def test_a_correct_counter_keeps_the_refund_and_still_oversells(answer):
    assert play(puzzles.refund(answer), *LATE_REFUND, TO_EAST).counts == [0, 0]
    game = play(puzzles.oversell(answer), *[WEST] * 3, EAST, EAST, TO_EAST, TO_WEST)
    assert game.counts == [5, 5]
    assert verdict(game).startswith("east sold ticket 5 when it had heard of 1 of the 4 ")


def test_another_bug_is_not_blamed_on_a_refund():
    class NeverMerges(Counter):
        def merge(self, ups, downs):
            pass

    game = play(puzzles.refund(NeverMerges), WEST, TO_EAST)
    assert game.reached
    assert "refund" not in verdict(game)


def test_an_office_refunds_only_its_own_sales_and_only_where_the_story_has_refunds():
    def refunds(game):
        return [one for one in play(game, WEST).commands() if getattr(one, "amount", 0) < 0]

    assert refunds(puzzles.refund()) == [Sell("west", -1)]
    assert refunds(puzzles.oversell()) == refunds(puzzles.one_number(max)) == []


def test_an_office_that_has_heard_of_every_sale_does_not_oversell():
    game = play(puzzles.oversell(), *[Sell("west", 2)] * 2, TO_EAST, EAST)
    assert game.held == 4
    assert "east turned the customer away" in game.outcome


@pytest.mark.parametrize(
    "rule",
    [
        lambda here, elsewhere: here + elsewhere < 4,
        lambda here, elsewhere: here < 3 and here + elsewhere < 4,
        lambda here, elsewhere: here < 2 or elsewhere == 1,  # the attack needs a sync
        lambda *_: True,
    ],
)
def test_an_unsafe_rule_is_attacked_and_cannot_win_by_luck(rule):
    game = puzzles.sell_out(rule)
    assert game.held == 5
    assert game.failure.startswith("Your rule can oversell")
    game.reset()
    assert play(game, WEST, WEST, EAST, EAST).held == 4
    assert not game.reached
    assert "can also oversell" in game.outcome


def test_escrow_sells_out_but_turns_a_fan_away_while_seats_are_empty():
    game = play(puzzles.sell_out(lambda here, _: here < 2), WEST, WEST, WEST)
    assert game.held == 2
    assert "west turned the customer away" in game.outcome
    assert "stops it at 2 sales" in verdict(play(game, EAST, EAST))


def test_a_rule_that_strands_seats_after_a_sync_does_not_win():
    game = play(puzzles.sell_out(lambda here, other: here + other < 2), WEST, WEST, EAST, EAST)
    assert game.held == 4
    assert not game.reached
    assert "while seats are empty" in game.outcome


def test_the_printed_solution_sells_out():
    lab = run_cells("13", "def may_sell")
    lab.game = lab.shown
    lab.play(*solution_of(lab.cells, [cell["id"] for cell in lab.cells].index("sell-out")))
    assert lab.game.reached


def test_a_rule_that_is_too_careful_is_safe_but_does_not_win():
    assert concert.search(lambda here, _: here < 1) == ((), 1, True)
    assert not play(puzzles.sell_out(lambda here, _: here < 1), WEST, WEST, EAST, EAST).reached


@pytest.mark.parametrize(
    ("merge", "words"), [(lambda *_: None, "must return an integer"), (divmod, "ZeroDivisionError")]
)
def test_a_merge_that_fails_ends_the_game_until_an_undo(merge, words):
    game = play(puzzles.one_number(merge), TO_EAST)
    assert words in verdict(game)
    assert not game.reached
    game.undo()
    assert not game.failure


@pytest.mark.parametrize(
    "puzzle", [puzzles.one_number, puzzles.refund, puzzles.oversell, puzzles.sell_out]
)
def test_a_puzzle_refuses_an_argument_of_the_wrong_kind(puzzle):
    with pytest.raises(ScenarioError, match="Pass a"):
        puzzle(4)

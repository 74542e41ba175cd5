"""Lab 14's game against Paxos, in which the learner is the adversary of the FLP proof."""

import random

import pytest

from clusterlab import what_can_happen
from clusterlab.core.errors import BadValue, ScenarioError
from clusterlab.course import puzzles
from clusterlab.notebook.playing.network_game import Move

BOUNDED = {"round_trip_max_ms": 50, "retry_ms": (10, 150)}


def play_out(game, choose):
    """Play until the game is won or lost. `choose` gets the moves in the order of the view."""
    game.reset()
    while not game.reached and not game.position()["failed"]:
        moves = [Move("fire", timer.number) for timer in game.timers]
        game.play(choose(moves + [Move("deliver", one.number) for one in game.messages]))
    return game.reached


def test_neither_random_nor_lazy_clicks_win():
    game = puzzles.flp_adversary()
    players = [random.Random(seed).choice for seed in range(30)]
    players += [lambda moves: moves[0], lambda moves: moves[-1]]
    assert not any(play_out(game, choose) for choose in players)


def test_the_game_is_lost_at_the_move_after_which_the_search_rules_out_a_value():
    game = puzzles.flp_adversary()
    for seed in range(2):
        play_out(game, random.Random(seed).choice)
        assert len(what_can_happen(game).possible) == 1
        game.undo()
        assert len(what_can_happen(game).possible) == 2


def test_a_value_can_be_settled_before_it_is_chosen():
    game = puzzles.flp_adversary()
    game.deliver("p1", "a1", "Accept")
    for acceptor in ("a1", "a2", "a2"):
        assert not game.position()["failed"]
        game.deliver("p2", acceptor)
    assert "No value is chosen yet" in game.outcome
    assert what_can_happen(game)["Bob is chosen"].verdict == "impossible"


def test_the_player_cannot_drop_crash_or_time_out():
    game = puzzles.flp_adversary()
    for cheat in (lambda: game.drop("p1", "a1"), lambda: game.kill("p1"), lambda: game.fire("p1")):
        with pytest.raises(ScenarioError):
            cheat()


def test_a_message_that_is_held_back_prevents_the_win():
    game = puzzles.flp_adversary()
    held = game.messages[2]
    while len(game.moves) < 30:
        harmless = [
            one
            for one in game.messages
            if one != held and one.payload.ballot != game.state(one.dst)["promised"]
        ]
        game.play(
            Move("deliver", harmless[0].number) if harmless else Move("fire", game.timers[0][0])
        )
    assert not game.reached
    game.play(Move("deliver", held.number))
    assert game.reached


def test_autoplay_is_offered_after_the_win_and_delivers_every_message():
    game = puzzles.flp_adversary()
    game.autoplay(moves=19)
    assert not game.position()["can_autoplay"]
    game.autoplay()
    assert game.position()["can_autoplay"]
    for _ in range(3):
        waiting = game.messages
        game.autoplay(moves=14)
        assert not {*waiting} & {*game.messages}
    assert game.reached
    assert game.position()["explanation"].startswith("Moves 8 to 21 led back to the same position")


@pytest.mark.long
def test_with_a_bound_no_message_is_late_and_the_random_waits_decide_how_long_it_lasts():
    game, lengths = puzzles.flp_adversary(**BOUNDED), set()
    for _ in range(8):
        game.autoplay(moves=200)
        assert game.position()["ended"]
        delivered = (event for event in game.trace.of("deliver") if event.cause is not None)
        assert max(one.at_ms - game.trace[one.cause].at_ms for one in delivered) < 50.001
        lengths.add(len(game.moves))
        game.reset()
    assert len(lengths) > 1


@pytest.mark.parametrize("bound", [0, -1, "50", (10, 50), float("nan")])
def test_a_bad_bound_is_refused(bound):
    with pytest.raises(BadValue, match="Use a number above 0"):
        puzzles.flp_adversary(round_trip_max_ms=bound)


def test_the_shorter_duel_of_older_lab_copies_can_still_be_won():
    game = puzzles.duel("Ada", "Bob")
    for acceptor in ("a1", "a2"):
        game.deliver("p2", acceptor, "Prepare")
        game.deliver(acceptor, "p2", "Promise")
        game.deliver("p1", acceptor, "Accept")
    game.fire("p1")
    for acceptor in ("a1", "a2"):
        game.deliver("p1", acceptor, "Prepare")
        game.deliver("p2", acceptor, "Accept")
    assert "1.p2 overtook 1.p1 and 2.p1 overtook 1.p2" in game.position()["explanation"]

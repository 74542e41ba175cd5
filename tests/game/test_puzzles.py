"""The puzzles that end the chapters: they need thought, give nothing away, and offer hints."""

import random

import pytest

from clusterlab.course.game_levels import GAME
from clusterlab.game.links import MOVES_MAX
from clusterlab.game.match import Match

PUZZLES = [level.id for level in GAME.levels.values() if level.is_puzzle]


def delivers_everything(moves, rng):
    return rng.choice([move for move in moves if move.kind == "deliver"] or moves)


def play_out(match, choose, rng):
    """Return the moves of a game that goes on for as long as it can, and whether it was won."""
    position, played = match.start, []
    while len(played) < MOVES_MAX and (moves := list(match.moves(position).values())):
        played.append(choose(moves, rng).id)
        position = match.play(position, played[-1]).after
    return played, bool(position.damage)


def at_random(moves, rng):
    return rng.choice(moves)


def test_each_chapter_ends_with_a_puzzle_and_the_levels_keep_their_numbers():
    assert all(chapter.levels[-1].is_puzzle for chapter in GAME.chapters)
    assert [GAME.numbers[level] for level in PUZZLES] == ["4A", "8A", "14A", "14B", "18A", "22A"]
    numbers = [number for level, number in GAME.numbers.items() if level not in PUZZLES]
    assert numbers == [str(number) for number in range(1, 23)]
    assert (GAME.numbers["deposed-leader"], GAME.numbers["false-reply"]) == ("9", "22")


@pytest.mark.parametrize("level", PUZZLES)
def test_a_puzzle_starts_healthy_and_has_a_long_attack(level):
    start = GAME.play(level, "", [])
    assert not start["partition"]
    assert not any(node["down"] or node["traitor"] or node["replaced"] for node in start["nodes"])
    assert 7 <= start["par"] <= GAME.levels[level].checked_moves
    for fix, answer in GAME.answers[level].items():
        assert not answer["attack"] or GAME.play(level, fix, answer["attack"])["win"]


@pytest.mark.parametrize("level", PUZZLES)
def test_the_first_button_the_last_button_and_earlier_attacks_lose(level):
    match = GAME.match(level)
    for index in (0, -1):
        assert not play_out(match, lambda moves, _, index=index: moves[index], None)[1]
    for earlier in list(GAME.levels)[: list(GAME.levels).index(level)]:
        position = match.start
        for move in GAME.solution(earlier):
            position = played.after if (played := match.play(position, move)) else position
        assert not position.damage, earlier


@pytest.mark.extra(except_for=["clean-start-at_random"])
@pytest.mark.long
@pytest.mark.parametrize(
    "choose",
    [at_random, pytest.param(delivers_everything, marks=pytest.mark.extra(release_only=True))],
)
@pytest.mark.parametrize("level", PUZZLES)
def test_random_play_wins_less_than_once_in_a_hundred_games(level, choose):
    """With a true chance of 1%, at most 3 wins in 1,000 games would have a probability of 1%."""
    match, rng = Match(GAME.levels[level]), random.Random(0)
    assert sum(play_out(match, choose, rng)[1] for _ in range(1_000)) <= 3


@pytest.mark.parametrize("level", PUZZLES)
def test_a_position_is_readable_and_does_not_say_whether_it_can_be_won(level):
    rng = random.Random(0)
    games = [play_out(GAME.match(level), at_random, rng)[0] for _ in range(5)]
    for moves in (GAME.solution(level), *games):
        for count in range(1, len(moves) + 1):
            frame = GAME.play(level, "", moves[:count])
            assert (frame["next"], frame["stuck"]) == (None, False)
            assert len(frame["sentence"]) <= 140
            assert len(frame["messages"]) <= 6
            assert all(len(m["text"]) <= 40 for m in (*frame["messages"], *frame["passed"]))
            messages = [message["id"] for message in frame["messages"]]
            assert all(move["message"] in (None, *messages) for move in frame["legal"])


@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(seed, marks=pytest.mark.extra(release_only=True) if seed else pytest.mark.long)
        for seed in range(10)
    ],
)
@pytest.mark.parametrize("level", PUZZLES)
def test_the_hints_lead_to_a_win_from_any_position(level, seed):
    rng = random.Random(seed)
    moves = play_out(GAME.match(level), at_random, rng)[0]
    moves = moves[: rng.randint(1, len(moves))]
    for _ in range(25):
        if (frame := GAME.play(level, "", moves, wants_hint=True))["win"]:
            break
        hint = frame["next"]
        moves = moves[: -hint["undo"]] if hint["undo"] else [*moves, hint["move"]]
    assert frame["win"]


def test_a_hint_continues_an_attack_that_differs_from_the_stored_one():
    moves = ["cut-witness", "ada-Buy"]
    assert moves != GAME.solution("clean-start")[:2]
    assert GAME.play("clean-start", "", moves, wants_hint=True)["next"]["undo"] == 0


def test_a_budget_is_shared_and_shown():
    frame = GAME.play("clean-start", "", ["cut-witness", "crash-east"])
    assert frame["primer"] == "You have 1 fault left."
    frame = GAME.play("clean-start", "", [*frame["moves"], "cut-west"])
    assert {move["kind"] for move in frame["legal"]} == {"request", "restart", "heal"}


def test_a_verdict_says_how_long_the_attacks_were_that_were_tried():
    verdict = GAME.try_fix("clean-start", "keep", [])["verdict"]
    assert "no other attack of up to 9 moves" in verdict["sentence"]
    assert "up to 9 moves that this puzzle allows, with 3 faults" in verdict["bounds"]
    assert "up to" not in GAME.try_fix("made-simple", "promise", [])["verdict"]["bounds"]

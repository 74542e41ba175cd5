"""The game's requests: playing, trying a fix, links, and the precomputed responses."""

import gzip
import json
import re
from pathlib import Path
from urllib.parse import quote

import pytest

from clusterlab.cli.play import fragment_for
from clusterlab.core.errors import ScenarioError
from clusterlab.course.game_levels import GAME
from clusterlab.game.links import MOVES_MAX, parse_link
from clusterlab.game.precompute import precompute, request_key

LINES = Path(__file__).with_name("links.txt").read_text(encoding="utf-8").splitlines()
LINKS = [line for line in LINES if not line.startswith("#")]
SPLIT = ["cut-west", "ada-Buy", "bob-Buy"]


def ask(**request):
    return json.loads(GAME.respond_json(json.dumps(request)))


def play(level, *moves, **more):
    return ask(type="play", level=level, moves=moves, **more)


@pytest.mark.parametrize("link", LINKS)
def test_a_stored_link_still_wins(link):
    frames = ask(type="link", link=link)["frames"]
    assert [bool(frame["win"]) for frame in frames] == [False] * (len(frames) - 1) + [True]
    assert parse_link(frames[-1]["link"]) == parse_link(link)
    assert re.fullmatch("[A-Za-z0-9./-]*[A-Za-z0-9]", frames[-1]["link"]), (
        "Markdown would change it"
    )


def test_every_level_has_a_stored_link():
    assert {parse_link(link).level for link in LINKS} == set(GAME.levels)


@pytest.mark.parametrize("link", [LINKS[0], LINKS[-1], "2/crash", "2/crash.disk"])
@pytest.mark.parametrize("damage", ["{}.", " {}\n", "{}),", "{}!?", "{}**", "{}”", "{}%22%3E"])
def test_a_link_survives_being_pasted(link, damage):
    assert parse_link(damage.format(quote(link, safe="").replace("~", "%7E"))) == parse_link(link)


@pytest.mark.parametrize(
    ("start", "fragment"),
    [
        ("4a", "#/level/clean-start"),
        ("14B", "#/level/follow-the-leader"),
        ("https://example.org/#/level/9).", "#/level/deposed-leader"),
        ("Beat my 9 moves: https://example.org/#/challenge/zombie/9!", "#/challenge/zombie/9"),
        ("https://example.org/#/position/2/lag/ada-Buy,", "#/position/2/lag/ada-Buy"),
    ],
)
def test_the_command_opens_puzzles_challenges_and_positions(start, fragment):
    assert fragment_for(GAME, start) == fragment


@pytest.mark.parametrize("start", ["5A", "23", "#/challenge/<b>/9", "#/position/2/lag/nope"])
def test_the_command_refuses_what_does_not_exist(start):
    with pytest.raises(ScenarioError, match=r"from 1 to 22|isn't possible"):
        fragment_for(GAME, start)


@pytest.mark.parametrize(
    ("link", "error"),
    [
        ("", "damaged"),
        ("1~crash", "damaged"),
        ("1~crash~~a..b", "damaged"),
        ("1~crash~~<b>", "damaged"),
        ("2/crash/a/b", "damaged"),
        ("3/anything", "newer version"),
        ("1~nope~~", "no such level"),
        ("1~crash~nope~", "no such fix"),
        ("1~crash~~crash-the-shop.restart-the", "Move 2 isn't possible"),
        ("1~crash~~crash-the-shop.restart-the-shop.crash-the-shop", "Move 3 isn't possible"),
        pytest.param("1~crash~~" + "a." * MOVES_MAX + "a", "too long", id="many moves"),
        pytest.param("1~" + "a" * 5_000, "too long", id="long name"),
    ],
)
def test_a_bad_link_gets_an_explanation(link, error):
    assert error in ask(type="link", link=link)["error"]


@pytest.mark.parametrize(
    "text",
    [
        "",
        "[]",
        pytest.param("[" * 9_000, id="deep"),
        '{"type": "play"}',
        '{"type": "play", "level": ["crash"]}',
        '{"type": "play", "level": "crash", "fix": null}',
        '{"type": "play", "level": "crash", "moves": [{}]}',
        '{"type": "play", "level": "crash", "moves": "crash-the-shop"}',
        '{"type": "fix", "level": "crash"}',
        '{"type": "opening", "level": "crash"}',
        '{"type": "fix", "level": "crash", "fix": "disk", "attacked": "nope"}',
        '{"type": "sandbox", "session": "a", "advance_ms": NaN}',
        '{"type": "sandbox", "session": "a", "advance_ms": 1e9}',
    ],
)
def test_a_bad_request_gets_an_error(text):
    assert list(json.loads(GAME.respond_json(text))) == ["error"]


def test_a_move_is_described_with_its_effects():
    frame = play("split-brain", "cut-west")
    assert frame["sentence"] == "A partition cuts off West, and East takes over as primary."
    assert frame["partition"] == [["west", "ada"], ["east", "bob"]]
    passed = play("split-brain", "cut-west", "ada-Buy")["passed"]
    assert [(m["dst"], m["lost"], m["wave"]) for m in passed] == [
        ("west", False, 0),
        ("east", True, 1),
        ("ada", False, 1),
    ]


def test_a_message_keeps_its_id_until_it_arrives():
    (message,) = play("lag", "ada-Buy")["messages"]
    assert play("lag", "ada-Buy", "crash-west")["messages"] == [message]
    assert play("lag", "ada-Buy", "west-east-Replicate")["passed"][0]["id"] == message["id"]


def test_a_dead_end_is_noticed_without_asking_for_a_hint():
    frame = play("split-brain", "ada-Buy", "cut-west")
    assert frame["stuck"]
    assert frame["next"] == {"text": "Undo your last 2 moves.", "move": None, "undo": 2}


@pytest.mark.parametrize(
    ("fix", "kind", "attack_works"),
    [("timeout", "broken", True), ("witness", "correct", False), ("never", "useless", False)],
)
def test_an_attack_is_replayed_against_a_fix(fix, kind, attack_works):
    result = ask(type="fix", level="split-brain", fix=fix, moves=SPLIT)
    verdict = result["verdict"]
    assert [frame["moves"] for frame in result["frames"]] == [SPLIT[:n] for n in range(4)]
    assert (verdict["kind"], verdict["attack_works"]) == (kind, attack_works)
    assert (f"{verdict['states']:,} different" in verdict["bounds"]) == (kind != "broken")
    assert ("after West has crashed" in verdict["job"]) == (kind != "broken")
    assert "after West has crashed" in play("split-brain", *SPLIT)["win"]["requirement"]


def test_the_board_marks_a_replaced_leader_and_an_unconfirmed_sale():
    west, east, *_ = play("split-brain", *SPLIT, fix="witness")["nodes"]
    assert (west["replaced"], west["facts"]) == (True, [["Ada's order", "not confirmed"]])
    assert (east["replaced"], east["facts"]) == (False, [["last ticket", "sold to Bob"]])


@pytest.mark.parametrize(("first", "second"), [("ada", "bob"), ("bob", "ada")])
def test_the_cart_that_was_changed_last_wins(first, second):
    frame = play("cart", "cut-west", f"{first}-AddItem", f"{second}-AddItem", "heal")
    assert frame["win"]["damage"].startswith(f"{first.capitalize()} added")


def test_a_skipped_duplicate_is_narrated_and_answered():
    frame = play("retry", *GAME.solution("retry"), fix="key")
    assert "Ada retries, and the bank skips the duplicate" in frame["sentence"]
    assert (frame["messages"], frame["nodes"][1]["says"]) == ([], "I've paid.")


def test_a_failed_attack_ends_with_the_arrival_of_the_remaining_messages():
    moves = GAME.solution("double-vote")
    *_, before, last = ask(type="fix", level="double-vote", fix="once", moves=moves)["frames"]
    assert before["messages"]
    assert (last["messages"], last["win"], last["moves"]) == ([], None, moves)


def test_a_fix_that_needs_a_new_attack_has_its_own_par_and_keeps_its_secret():
    verdict = ask(type="fix", level="retry", fix="memory", moves=GAME.solution("retry"))["verdict"]
    assert (verdict["kind"], verdict["attack_works"], verdict["par"]) == ("broken", False, 4)
    assert verdict["explanation"] == ""
    assert (
        "crash"
        in play("retry", *GAME.solution("retry", "memory"), fix="memory")["win"]["explanation"]
    )


def test_a_replay_skips_an_impossible_move():
    moves = GAME.solution("retry", "memory")
    frames = ask(type="fix", level="retry", fix="never", attacked="memory", moves=moves)["frames"]
    assert "(Crash the bank) isn't possible" in frames[2]["sentence"]
    assert frames[-1]["moves"] == ["ada-Sale", "drop-the-bank-ada-Paid"]


def test_a_replay_ends_when_the_goal_is_reached_early():
    result = ask(type="fix", level="crash", fix="restart", moves=GAME.solution("crash"))
    assert [bool(frame["win"]) for frame in result["frames"]] == [False, True]


@pytest.mark.long
def test_the_precomputed_responses_are_small_and_equal_the_live_ones():
    responses = precompute(GAME)
    assert len(gzip.compress(json.dumps(responses).encode())) < 50_000
    assert responses.pop("catalog") == GAME.catalog()
    for level in list(GAME.levels.values())[:3]:
        for fix in level.fixes:
            assert request_key("fix", level.id, fix.id, GAME.solution(level.id)) in responses
    for key, response in responses.items():
        kind, level, fix, moves = key.split(":")
        if kind == "play":
            moves = moves.split(".") if moves else []
            assert response == GAME.play(level, fix, moves, wants_hint=True)

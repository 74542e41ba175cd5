"""Lab 28's runs come out differently without the rules that explain them."""

import json
from itertools import chain, product

import pytest

from clusterlab import ScenarioError
from clusterlab.course import traitor_puzzles as puzzles
from clusterlab.notebook.playing.traitor_game import be_the_traitor
from clusterlab.protocols.byzantine import PBFT, OralGeneral, Order, Signed, SignedGeneral
from clusterlab.replay.explaining.explainer import Disclosure, Explainer, StepHistory
from clusterlab.views.feeds.lab_game_feed import position_message
from tests.labs.controls.lab_runs import run_cells
from tests.labs.one_page import page28
from tests.labs.test_one_page import markdown_of


def played(code):
    """The game of the cell that contains `code`, after the moves that the lab lists for it."""
    return run_cells("28", code).game


def test_the_next_raft_leader_does_not_notice_the_lie():
    game = played("puzzles.raft()")
    game.wait()
    assert game.state("n2")["role"] == "leader"
    assert game.state("n2")["commit_index"] == game.state("n3")["commit_index"] == 3
    assert game.state("n2")["machine"] != game.state("n3")["machine"]


def test_an_election_is_narrated_in_the_order_of_its_events():
    game = played("puzzles.raft()")
    game.wait()
    assert game.position()["reactions"][:4] == [
        "n2 votes for itself in term 3.",
        "Each of n3, n4 and n5 votes for n2 in term 3.",
        "n2 leads in term 3.",
        "Each of n2 and n3 appends entry 3 of term 3 (a no-op).",
    ]


@pytest.mark.parametrize("to_bob", ["attack", "retreat"])
@pytest.mark.parametrize(("on_tie", "rule"), [("obey", "obey the commander"), ("retreat",) * 2])
def test_a_general_mentions_the_rule_for_a_tie_only_in_a_tie(on_tie, rule, to_bob):
    game = be_the_traitor(OralGeneral.group(3, on_tie=on_tie), "commander")
    game.send("ada", Order("attack"))
    game.send("bob", Order(to_bob))
    reasons = [text.partition(", because ")[2] for text in game.position()["reactions"]]
    assert set(reasons) == {"" if to_bob == "attack" else f"the rule for a tie is to {rule}."}


@pytest.mark.extra
def test_only_the_twins_break_the_election():
    def verdict(nodes):
        changes = {"show(explore(nodes": f"(explore({nodes}"}
        return run_cells("28", "with_twins(Raft", changes=changes).shown.verdict

    assert (verdict("nodes"), verdict("Raft.group(3)")) == ("violated", "holds")


def test_the_signature_stops_the_lieutenants_lie(monkeypatch):
    assert not played("signed_generals(").reached
    monkeypatch.setattr(Signed, "is_valid", lambda self, kind: isinstance(self.message, kind))
    assert played("signed_generals(").reached


def test_the_second_round_stops_the_order_at_the_first_deadline(monkeypatch):
    assert not played("deadlines=2").reached
    monkeypatch.setattr(SignedGeneral, "is_in_time", lambda self, path: self.round == 1)
    assert played("deadlines=2").reached


def test_the_first_deadline_stops_the_order_at_the_second(monkeypatch):
    def attack():
        game = puzzles.late_order(deadlines=2)
        game.wait()
        game.wait()
        game.send("ada", Order("attack"))
        game.wait()
        return game

    assert attack().position()["explanation"] == "Your attack has failed so far."
    monkeypatch.setattr(SignedGeneral, "is_in_time", lambda self, path: True)
    assert attack().reached


@pytest.mark.parametrize("length", [2, pytest.param(5, marks=pytest.mark.extra(release_only=True))])
@pytest.mark.parametrize("deadlines", [1, 2])
def test_only_a_late_order_against_one_deadline_wins(deadlines, length):
    wins = []
    for moves in product([None, *product(("ada", "bob"), page28.PLANS)], repeat=length):
        game = puzzles.late_order(deadlines=deadlines)
        for move in (*moves, None, None, None):
            game.send(move[0], Order(move[1])) if move else game.wait()
        assert game.state("ada")["decision"]
        wins += [moves] * game.reached
    assert bool(wins) == (deadlines == 1)
    assert all(None in moves for moves in wins)


def test_the_late_order_is_narrated_in_the_order_of_its_events():
    assert played("deadlines=1").position()["reactions"] == [
        "ada accepts the signed order to attack, and decides to attack.",
        "bob decides to retreat.",
        "bob rejects it, because the order that ada forwarded has arrived too late.",
    ]
    with pytest.raises(ScenarioError, match="Use 1 or 2"):
        puzzles.late_order(deadlines=3)


def test_the_view_shows_the_time_that_a_wait_has_taken():
    game = puzzles.late_order(deadlines=1)
    game.wait()
    assert json.loads(position_message(game)["records"])[-1]["at_ms"] == 370


def test_the_quorum_stops_the_two_faced_primary(monkeypatch):
    assert not played("puzzles.pbft(").reached
    monkeypatch.setattr(PBFT, "quorum_size", lambda *_: 1)
    assert played("puzzles.pbft(").reached


def test_the_reports_make_the_new_primary_keep_blue(monkeypatch):
    def first():
        return played("puzzles.pbft(").state("n2")["executed"][0].message.operation.value

    assert first() == "blue"
    monkeypatch.setattr(PBFT, "new_view_pre_prepares", lambda *_: ())
    assert first() == "red"


# --- The algorithms as the text gives them ---


def test_the_lab_prints_the_algorithms_that_are_checked():
    for text in (page28.SIGNED, page28.PHASES, page28.VIEW_CHANGE):
        assert text in markdown_of("28")


def test_signed_messages_are_safe_as_written_and_need_every_rule():
    assert not page28.commander_can_win()
    assert not page28.lieutenant_can_win()
    assert all(map(page28.commander_can_win, ("first deadline", "forwarding", "bounded delay")))
    assert page28.lieutenant_can_win("signatures")


@pytest.mark.parametrize("views", [2, pytest.param(3, marks=pytest.mark.extra)])
def test_pbft_is_safe_as_written(views):
    assert max(map(len, page28.executed_together(views))) == 1


@pytest.mark.parametrize(
    ("rule", "views"),
    [
        ("one vote", 1),
        ("commit phase", 2),
        ("leaving old views", 2),
        ("proofs", 2),
        ("quorum of reports", 2),
        ("latest view", 3),
    ],
)
def test_pbft_needs_each_rule(rule, views):
    assert any(len(requests) > 1 for requests in page28.executed_together(views, rule))


def test_silence_is_not_narrated_as_a_message():
    game = puzzles.generals(3, you="bob")
    game.wait()
    assert "ada counts bob's silence as “retreat”" in game.outcome


@pytest.mark.parametrize("puzzle", [puzzles.raft, puzzles.pbft])
def test_why_blames_the_traitor_for_its_silence_and_offers_no_raw_values(puzzle):
    trace = puzzle().trace
    explainer = Explainer(StepHistory(trace), Disclosure())
    offered = [explainer.suggestions({"seq": len(trace), "node": n}) for n in (None, "n1", "n2")]
    answer = explainer.reply(offered[0][0]["ask"]).parts[0]["text"]
    assert answer.startswith("n1 has the request, but is a traitor")
    assert not any("{" in part["text"] or "n1's" in part["text"] for part in chain(*offered))

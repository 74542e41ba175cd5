"""Lab 14's runs come out differently without the rule that explains them."""

import pytest

from clusterlab import what_can_happen
from clusterlab.protocols.paxos import Accept, Promise, Proposer
from tests.labs.controls.cells import Cells
from tests.labs.test_core_story import messages


@pytest.fixture(params=["Ada", "Bob"], ids=["as-it-is", "ignores-reports"])
def customer(request, monkeypatch):
    """Whom p2 proposes. For Bob, proposers ignore the proposals that promises report."""
    handle = Proposer.on_message

    def without_report(self, src, m):
        handle(self, src, Promise(m.ballot, None) if isinstance(m, Promise) else m)

    if request.param == "Bob":
        monkeypatch.setattr(Proposer, "on_message", without_report)
    return request.param


def proposed_by_p2(run):
    return {m.value for node, _, m in messages(run, Accept) if node == "p2"}


def test_the_second_proposer_keeps_ada_only_because_it_adopts_the_reported_value(customer):
    lab = Cells("14")
    for cell in ("retry_ms=(400, 600)", '14/second-proposal", cluster'):
        lab.cell(cell)
    assert proposed_by_p2(lab.cluster) == {customer}


def test_one_vote_for_ada_binds_p2_only_because_it_adopts_the_reported_value(customer):
    lab = Cells("14")
    lab.cell("half_accepted(", {"cluster.stop()": ""})
    lab.play(*lab.solution("half_accepted("))
    assert proposed_by_p2(lab.game) == {customer}


@pytest.mark.parametrize(
    ("edits", "is_endless"),
    [({}, False), ({"_ms=50": "_ms=None"}, True), ({"(10, 150)": "10"}, True)],
    ids=["as-it-is", "no-bound", "short-fixed-wait"],
)
def test_the_adversary_loses_only_with_a_bound_and_a_wait_that_can_be_long(edits, is_endless):
    lab = Cells("14")
    game = lab.cell("flp_adversary(round_trip_max_ms", edits)
    game.autoplay(moves=30)
    assert game.position()["failed"] != is_endless
    assert ("forever" in game.position()["explanation"]) == is_endless


def test_the_last_move_for_bob_settles_the_value_before_a_proposer_knows():
    lab = Cells("14")
    game = lab.cell("choose_bob(")
    lab.play(*lab.solution("choose_bob("))
    assert [*what_can_happen(game).possible] == ["Bob is chosen"]
    assert game.state("p1")["chosen"] is game.state("p2")["chosen"] is None
    game.undo()
    assert [*what_can_happen(game).possible] == ["Ada is chosen", "Bob is chosen"]

"""A retry looks like a retry, and what was just lost stays in the picture."""

import pytest

from clusterlab import Buy, Client, Raft
from clusterlab.course import puzzles
from clusterlab.course.puzzle_setup import deliver_within, drop_all, elect
from clusterlab.notebook.playing.network_game import be_the_network
from clusterlab.replay.drawings import Drawings
from clusterlab.views.feeds.lab_game_feed import position_message
from clusterlab.views.moments import KINDS, Moments
from tests.labs.test_puzzles import PUZZLES, play, start
from tests.views.overlaps import SceneChecker


def retried_order(server=Raft):
    """n1 is elected again while Cy's order is uncommitted, and appends the client's retry."""

    def setup(sim):
        elect(sim, "n1", "n2")
        deliver_within(sim, "n1", "n2", "n3")
        sim.add_client(Client("client", servers=("n1",)))
        sim.submit("client", Buy(2, "Cy"))
        deliver_within(sim, "client", "n1")
        drop_all(sim)
        sim.kill("n1")
        sim.restart("n1")
        elect(sim, "n1", "n2")
        drop_all(sim)
        sim.fire("client", "AnswerOverdue")
        deliver_within(sim, "client", "n1")
        for _ in range(6):
            sim.fire("n1", "HeartbeatDue")
            deliver_within(sim, "client", "n1", "n2", "n3")

    return be_the_network(server.group(3), setup=setup).trace


def solved(call):
    code, steps, *_ = next(one.values for one in PUZZLES if call in one.values[0])
    game = start(code)
    for step in steps:
        play(game, step)
    return game


def test_a_retry_is_marked_and_not_counted_again():
    drawings = Drawings(trace := retried_order())
    assert drawings.latest()["n3"][0]["retries"] == [[4, 2]]
    texts = [moment.chapter.text for moment in Moments(drawings, KINDS).follow(len(trace))]
    assert sum("appends #2 Cy again. The two copies count as one" in text for text in texts) == 1
    assert sum("A majority has it now" in text for text in texts) == 1


def test_a_server_that_may_apply_a_retry_twice_promises_nothing():
    class Forgetful(Raft):
        def is_new(self, command):
            return True

    log = Drawings(retried_order(Forgetful)).latest()["n3"][0]
    assert [cell[1] for cell in log["cells"]].count("#2 Cy") == 2
    assert "retries" not in log


def test_a_promise_that_a_crash_erased_stays_until_it_is_made_again():
    game = solved("choose_two_values(VolatileAcceptor")
    message = position_message(game)
    own = [figures for _, node, figures in message["drawings"]["changes"] if node == "a2"]
    promises = [(promised["text"], promised.get("forgot")) for promised, _ in own]
    assert promises[-3:] == [(None, "1.p2"), ("1.p1", "1.p2"), ("1.p2", None)]
    assert own[-1][1]["was"] == "Ada"
    assert message["game"]["evidence"]["labels"] == {"a2": "forgot promise 1.p2"}


@pytest.mark.parametrize(
    ("call", "lost"), [("lose_an_overwrite()", "Cy lost"), ("stale_install()", "seat 2=Ada")]
)
def test_a_puzzle_ends_with_the_lost_write_in_sight(call, lost):
    figures = [one for own in Drawings(solved(call).trace).latest().values() for one in own]
    items = [item for figure in figures for item in figure.get("items", ())]
    assert [item["label"] for item in items if item["state"] == "lost"] == [lost]


@pytest.mark.parametrize(
    ("call", "arrows"),
    [
        ("wake_a_zombie()", ["w2 ApplyRecord", "w1 ApplyRecord"]),
        ("lose_an_email()", ["w1 CommitOffset"]),
        ("stale_install()", ["mover-1 Install", "n2 Reply"]),
        ("puzzles.raft()", ["n1 AppendEntries"] * 2),
    ],
)
def test_the_arrows_are_the_messages_that_decided(call, arrows):
    game = solved(call)
    sends = [game.trace[seq] for seq in position_message(game)["game"]["evidence"]["messages"]]
    assert [f"{sent.node} {type(sent.data['msg']).__name__}" for sent in sends] == arrows


@pytest.mark.long
@pytest.mark.browser
def test_a_phone_shows_all_state(chromium):
    checker = SceneChecker(chromium)

    def text_of(game):
        checker.open(position_message(game), 360)
        assert checker.look()[1] == []
        return " ".join(checker.tab.locator(".cl-stage text").all_text_contents())

    assert text_of(solved("refund()")).count("west 1, east 0") == 2
    assert text_of(solved("lose_an_overwrite()")).count("clock 12:00:") == 2
    assert "Set name" not in text_of(solved("lose_an_overwrite()")), "that sync was earlier"
    assert text_of(solved("rack_and_server()")).count("rack ") == 3
    assert "2 of 3: elected" in text_of(puzzles.figure_8())
    checker.tab.close()

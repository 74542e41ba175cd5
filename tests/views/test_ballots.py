"""The table of ballots keeps every vote, and marks what is chosen before any node knows it."""

import random

import pytest

from clusterlab import Acceptor, Network, Node, Proposer, be_the_network, draw, show, volatile
from clusterlab.core.quorum import Flexible
from clusterlab.core.trace import Trace
from clusterlab.protocols.paxos import ZERO, Accept, Accepted, Ballot, Propose, paxos_cluster
from clusterlab.replay.ballots import ROWS_MAX
from clusterlab.replay.drawings import OBSERVER, Drawings
from clusterlab.sim import Simulation
from clusterlab.views.feeds.lab_game_feed import position_message
from tests.views import scenes
from tests.views.overlaps import SceneChecker
from tests.views.test_figures import MARKUP, static_texts

ACCEPTORS = ("a1", "a2", "a3")


class Hasty(Proposer):
    """Skips phase 1."""

    def start_ballot(self):
        self.ballot = self.next_ballot()
        self.broadcast(Accept(self.ballot, self.user_request.value), self.acceptors)


class Forgetful(Acceptor):
    promised: Ballot = volatile(ZERO)


class VotesOnce(Acceptor):
    def may_accept(self, ballot):
        return self.accepted is None


def nodes_of(proposer=Proposer, acceptor=Acceptor, **options):
    proposers = [proposer(name, acceptors=ACCEPTORS, **options) for name in ("p1", "p2")]
    return [*proposers, *(acceptor(name, learners=("p1", "p2")) for name in ACCEPTORS)]


def play(nodes, *deliveries, values=("Ada", "Bob")):
    def setup(sim):
        for proposer, value in zip(("p1", "p2"), values, strict=True):
            sim.submit(proposer, Propose(value))
        sim.run(0)

    game = be_the_network(nodes, setup=setup)
    for delivery in deliveries:
        game.deliver(*delivery.split())
    return game


def both_chosen(**options):
    return play(nodes_of(Hasty), "p1 a1", "p1 a2", "p2 a2", "p2 a3", **options)


def table(trace):
    return Drawings(trace).latest()[OBSERVER][0]


def rows(trace):
    return [
        (row["round"], row["value"], *row["cells"], row["chosen"]) for row in table(trace)["rows"]
    ]


def test_an_overwritten_vote_still_counts():
    trace = both_chosen().trace
    assert rows(trace) == [
        ("1.p1", "Ada", "current", "overwritten", "", True),
        ("1.p2", "Bob", "", "current", "current", True),
    ]
    assert table(Trace.parse(trace.lines())) == table(trace)
    assert "✕ 2 values are chosen: Ada and Bob" in static_texts(trace)


def test_a_tie_chooses_nothing():
    trace = play(nodes_of(Hasty, VotesOnce), "p1 a1", "p2 a2", "p1 a2", "p2 a1").trace
    assert [row[2:] for row in rows(trace)] == [
        ("current", "", "", False),
        ("", "current", "", False),
    ]
    assert "Nothing is chosen" in static_texts(trace)


@pytest.mark.parametrize(
    ("acceptor", "cell"), [(Acceptor, "promise"), (Forgetful, "forgotten promise")]
)
def test_a_promise_that_a_crash_erases_is_marked(acceptor, cell):
    game = play(nodes_of(acceptor=acceptor), "p2 a2")
    game.kill("a2")
    game.restart("a2")
    assert rows(game.trace) == [("1.p2", None, "", cell, "", False)]


@pytest.mark.parametrize("proposer", [Proposer, Hasty])
def test_the_chosen_values_agree_with_the_acceptors_messages(proposer):
    counts = set()
    for seed in range(12):
        network = Network(delay_ms=(1, 40), loss=0.3)
        sim = Simulation(nodes_of(proposer, retry_ms=(20, 60)), seed=seed, network=network)
        for name, value in random.Random(seed).sample([("p1", "Ada"), ("p2", "Bob")], 2):
            sim.submit(name, Propose(value))
        sim.run(400)
        voters = {}
        for event in sim.trace.of("send"):
            if isinstance(event.data["msg"], Accepted):
                voters.setdefault(event.data["msg"], set()).add(event.node)
        chosen, shown = {m.value for m in voters if len(voters[m]) > 1}, table(sim.trace)
        assert set(shown["chosen"]) == chosen
        assert {row["value"] for row in shown["rows"] if row["chosen"]} == chosen
        assert len(shown["rows"]) <= ROWS_MAX
        counts.add(len(chosen))
    assert max(counts) == (2 if proposer is Hasty else 1)


def test_a_majority_chooses_nothing_if_phase_2_needs_every_acceptor():
    quorums = Flexible.of_sizes(ACCEPTORS, 1, 3)
    game = play(nodes_of(Hasty, quorums=quorums), "p1 a1", "p1 a2")
    assert table(game.trace)["chosen"] == []
    game.deliver("p1", "a3")
    assert table(game.trace)["chosen"] == ["Ada"]


def test_any_node_can_vote():
    class Juror(Node):
        def drawing(self):
            return [draw.Vote("first", "guilty" if self.id < "c" else "innocent")]

    assert rows(Simulation([Juror(name) for name in "abc"]).trace) == [
        ("first", "guilty", "current", "current", "", True),
        ("first", "innocent", "", "", "current", False),
    ]


def test_the_voters_get_the_rows_even_if_there_are_more_proposers():
    drawings = Drawings(Simulation(paxos_cluster(proposers=4)).trace)
    drawings.latest()
    assert drawings.peers == list(ACCEPTORS)


def test_the_table_can_be_hidden():
    assert "chosen" not in show(both_chosen().trace, hide="ballots").svg()


def test_a_label_does_not_repeat_the_promise_and_the_value_that_are_drawn():
    texts = [text or "" for text in static_texts(scenes.paxos())]
    assert {"promised", "1.p1", "1.p2"} <= {*texts}
    assert not [text for text in texts if "promised " in text or "epoch" in text]


@pytest.mark.long
@pytest.mark.browser
def test_the_browser_shows_the_table_as_of_the_cursor(chromium):
    checker, game = SceneChecker(chromium), both_chosen(values=("Ada", MARKUP))
    verdict = checker.tab.locator(".cl-decisionverdict")
    votes = [event.seq for event in game.trace.of("deliver") if event.node in ACCEPTORS]
    for width in (968, 1185):
        checker.open(position_message(game), width)
        assert checker.look()[1] == []
        assert verdict.inner_text() == f"✕ 2 values are chosen: Ada and {MARKUP}"
        assert checker.tab.locator('td[data-state="overwritten"]').inner_text() == "Ada"
    left = {
        n: checker.tab.locator(f'[data-node="{n}"]').bounding_box()["x"] for n in game._sim.servers
    }
    assert left["p1"] == left["p2"] < left["a1"] == left["a2"] == left["a3"]
    labels = checker.tab.locator(".cl-tags").text_content()
    assert not [words for words in ("· Ada", "promised", "epoch") if words in labels]
    for seq, expected in ((votes[0], "Nothing is chosen"), (votes[1], "✓ Ada is chosen")):
        checker.look(seq)
        assert verdict.inner_text() == expected
    checker.tab.close()

"""`hide` leaves out the details that a lab hasn't introduced, and `reveal` brings them back."""

import pytest

from clusterlab import Raft, be_the_network, show
from clusterlab.core.errors import ScenarioError
from clusterlab.sim import Simulation
from clusterlab.views.cluster_view import ClusterView
from clusterlab.views.hiding import Hidden
from clusterlab.views.lab_game_view import GameView
from clusterlab.views.page import replay_message
from tests.views import scenes
from tests.views.overlaps import SceneChecker

DETAILS = ("term 2", "no-op", "nextIndex", "acks for entry 7", "uncommitted")
CASES = [
    ((), (), set(DETAILS)),
    ("term", (), set(DETAILS) - {"term 2"}),
    (["index", "replicas"], (), {"term 2", "no-op", "uncommitted"}),
    ("details", (), set()),
    ("details", ("confirmed",), {"acks for entry 7"}),
    ("details", ("replicas",), {"acks for entry 7"}),
    ("details", ("log",), {"no-op", "uncommitted"}),
    ("committed", (), set(DETAILS) - {"uncommitted"}),
]


@pytest.mark.parametrize(("hide", "revealed", "expected"), CASES)
def test_the_static_view_leaves_out_hidden_details(hide, revealed, expected):
    view = show(scenes.raft(), hide=hide)
    for word in revealed:
        view.reveal(word)
    svg = view.svg()
    view.close()
    assert {detail for detail in DETAILS if f">{detail}" in svg} == expected
    assert ">leader" in svg
    assert (">committed" in svg) == ("uncommitted" in expected)


def shown_text(tab):
    """The browser counts the servers that store an entry, until enough have acknowledged it."""
    text = " ".join(tab.locator(".cl-stage, .cl-legend").all_text_contents())
    return text.replace("logs with entry 7", "acks for entry 7")


@pytest.mark.long
@pytest.mark.browser
def test_the_browser_leaves_out_the_same_details(chromium):
    checker, message = SceneChecker(chromium), replay_message(scenes.raft(), chapters=())
    for hide, revealed, expected in CASES:
        hidden = Hidden.of(hide).revealing(revealed) if revealed else Hidden.of(hide)
        checker.open_details(hidden.message(message), 1170)
        checker.look()
        text = shown_text(checker.tab)
        assert {detail for detail in DETAILS if detail in text} == expected
        assert "leader" in text
        assert hide != "committed" or "committed" not in text
    checker.tab.close()


@pytest.mark.long
@pytest.mark.browser
def test_a_saved_page_leaves_out_the_same_details(chromium, tmp_path):
    hide, _, expected = CASES[2]
    path = show(scenes.raft(), chapters=[("end", "The end.")], hide=hide).save_html(
        tmp_path / "run.html"
    )
    tab = chromium.new_page(reduced_motion="reduce")
    tab.goto(path.as_uri())
    tab.locator(".cl-is-solid").first.wait_for()
    interactive = shown_text(tab)
    static = tab.locator("noscript").text_content()
    tab.close()
    assert {detail for detail in DETAILS if detail in interactive} == expected
    assert {detail for detail in DETAILS if f">{detail}" in static} == expected


def test_a_revealed_detail_can_be_hidden_again():
    view = show(scenes.lease(), hide="details")
    view.reveal("lease", "token")
    assert "token 2" in view.svg()
    view.hide("token")
    assert "token" not in view.svg()


def test_a_token_can_be_hidden():
    assert "token 2" in show(scenes.lease()).svg()
    assert "token" not in show(scenes.lease(), hide="token").svg()


def test_revealing_sends_an_open_view_what_it_has_missed(monkeypatch):
    cluster = Simulation(Raft.group(3))
    cluster.run(500)
    view, sent = ClusterView(cluster.trace, cluster, hide="details"), []
    monkeypatch.setattr(view, "_send", lambda message, **_: sent.append(message.get("content")))
    view._receive(view, {"do": "ready", "view": "v"}, None)
    view.reveal()
    before, after = (message for message in sent if message and message["type"] == "past")
    view.close()
    assert not any(figures for *_, figures in before["drawings"]["changes"])
    assert all(figures for *_, figures in after["drawings"]["changes"])
    assert "hidden" not in after


@pytest.mark.parametrize("hide", ["next index", [3], 7])
def test_only_words_can_be_hidden(hide):
    with pytest.raises(ScenarioError, match="single words"):
        Hidden.of(hide)


def test_a_game_hides_the_same_details_after_a_move(monkeypatch):
    game = be_the_network(Raft.group(3), hide="log")
    sent = []
    monkeypatch.setattr(GameView, "send", lambda _, content: sent.append(content))
    GameView(game)
    game.fire("n1")
    assert sent[-1]["hidden"]["words"] == ["log"]

"""The table of logs and the replies beside it, in the browser and as static SVG."""

from functools import cache

import pytest

from clusterlab import Buy, Client, Message, Node, Raft, draw
from clusterlab.core.display.sentences import answer_of
from clusterlab.protocols.raft import AppendEntries, VoteReply
from clusterlab.replay.drawings import Drawings
from clusterlab.sim import Simulation
from clusterlab.views.page import replay_message
from clusterlab.views.palette import COLOR_NAMES
from tests.views import scenes
from tests.views.overlaps import SceneChecker
from tests.views.test_figures import static, static_texts

SIDE_PANEL, WIDE_CELL = (590, 410), (1170, None)
SHAPES = """(selector) => [...document.querySelectorAll(selector)].map((shape) => {
  const { left, right, top, height } = shape.getBoundingClientRect();
  const texts = [...shape.querySelectorAll("text")].map((text) => text.textContent);
  const color = shape.style.getPropertyValue("--cl-shade");
  const path = shape.querySelector("path")?.getAttribute("d");
  const node = shape.dataset.of ?? shape.dataset.node;
  return { node, texts, left, right, top, middle: top + height / 2, color, path };
})"""
minority = cache(scenes.minority)


@pytest.fixture(scope="module")
def view(chromium):
    checker = SceneChecker(chromium)

    def show(trace, size=SIDE_PANEL):
        checker.open_details(replay_message(trace, 300, chapters=()), *size)
        assert checker.look()[1] == []
        return lambda selector: checker.tab.evaluate(SHAPES, selector)

    yield show
    checker.tab.close()


def stuck_entry(trace):
    """The index and the value of the first entry that the old leader couldn't commit."""
    logs = [own[0] for own in Drawings(trace).latest().values() if "peers" in own[0]]
    old, new = sorted(logs, key=lambda log: log["committed"])
    assert new["first"] > old["committed"] + 10, "the majority is far ahead"
    index = old["committed"] + 1
    return index, old["cells"][index - old["first"]][1].removeprefix("cart=")


@pytest.mark.long
@pytest.mark.browser
@pytest.mark.parametrize("size", [SIDE_PANEL, WIDE_CELL])
def test_a_stuck_entry_stays_in_view_above_the_entry_that_replaces_it(view, size):
    shapes = view(minority(), size)
    _, value = stuck_entry(minority())
    stuck = [cell for cell in shapes(".cl-is-outline[data-of]") if cell["texts"] == ["1", value]]
    assert len(stuck) == 2
    rivals = [c for c in shapes(".cl-is-solid") if abs(c["left"] - stuck[0]["left"]) < 2]
    assert [cell["texts"] for cell in rivals] == [["2", "no-op"]] * 3
    assert ["⋯"] in [shape["texts"] for shape in shapes(".cl-is-text")]


@pytest.mark.long
def test_the_static_view_keeps_the_stuck_entry_too():
    index, value = stuck_entry(minority())
    assert {str(index), value, "no-op", "⋯"} <= set(static_texts(minority()))


@pytest.mark.long
@pytest.mark.browser
@pytest.mark.parametrize("size", [SIDE_PANEL, WIDE_CELL])
def test_each_log_is_beside_its_server_and_the_leader_leaves_a_lane_for_messages(view, size):
    shapes = view(scenes.raft(), size)
    leader, *followers = sorted(shapes(".cl-node:not(.cl-client)"), key=lambda n: n["left"])
    assert [node["node"] for node in shapes('.cl-node[data-leads="true"]')] == [leader["node"]]
    assert min(node["left"] for node in followers) - leader["right"] > 140
    for cell in shapes(".cl-is-solid[data-of]"):
        nearest = min((leader, *followers), key=lambda node: abs(node["middle"] - cell["middle"]))
        assert (nearest["node"], nearest["right"] < cell["left"]) == (cell["node"], True)


@pytest.mark.long
@pytest.mark.browser
def test_each_follower_has_the_indexes_that_its_leader_keeps(view):
    trace = scenes.raft()
    (followers,) = (
        f["peers"] for own in Drawings(trace).latest().values() for f in own if "peers" in f
    )
    shapes = view(trace)
    header = [s for s in shapes(".cl-is-text:not([data-of])") if s["texts"][0].isdigit()]

    def index_at(mark):
        return int(min(header, key=lambda s: abs(s["left"] - mark["left"]))["texts"][0])

    marks = {(m["node"], "a" in m["path"]): index_at(m) for m in shapes(".cl-is-pointer[data-of]")}
    assert [[name, marks[name, False], marks[name, True]] for name, *_ in followers] == followers
    assert len(marks) == 8
    assert len(static(trace).findall(".//*[@class='log']/*[@class='next']")) == 4


@pytest.mark.long
@pytest.mark.browser
@pytest.mark.parametrize("size", [SIDE_PANEL, WIDE_CELL])
def test_an_overwritten_entry_is_still_legible(view, size):
    logs = [own[0] for own in Drawings(scenes.raft()).latest().values()]
    ((_, term, label),) = (entry for log in logs for entry in log["lost"])
    (tag,) = view(scenes.raft(), size)(".cl-is-overwritten[data-of]")
    assert tag["texts"] == [str(term), label]
    assert label in static_texts(scenes.raft())


@pytest.mark.long
@pytest.mark.browser
def test_an_order_that_was_discarded_and_then_committed_is_shown_as_committed(view):
    cluster = Simulation(Raft.group(3))
    cluster.add_client(Client("c1", servers=cluster.servers))
    cluster.submit("c1", Buy(1, "Zoe"))
    cluster.run(1000)
    old = cluster.leader()
    cluster.partition([old, "c1"], [name for name in cluster.servers if name != old])
    cluster.submit("c1", Buy(2, "Ada"))
    cluster.run(1000)
    cluster.heal()
    for _ in range(4):
        cluster.run(2000)
        cluster.kill(leader := cluster.leader())
        cluster.restart(leader)
    cluster.run(1000)
    assert any(
        log["lost"] for log, *_ in map(Drawings(cluster.trace).latest().get, cluster.servers)
    )
    assert any("#2 Ada" in cell["texts"] for cell in view(cluster.trace)(".cl-is-solid[data-of]"))


@pytest.mark.long
@pytest.mark.browser
def test_each_writer_has_its_own_color_and_shape(view):
    marks = view(minority())(".cl-is-writer")
    assert len({mark["color"] for mark in marks}) == len({mark["path"] for mark in marks}) == 2


class Colors(Node):
    def drawing(self):
        log = draw.Log([(1, "x=red"), (1, "x=blue")])
        return [log, draw.Value("x", "Green")]


def test_data_that_names_a_color_has_that_color_in_the_static_view():
    fills = {
        rect.get("fill") for rect in static(Simulation([Colors("a")]).trace).iterfind(".//{*}rect")
    }
    assert {COLOR_NAMES[name][0] for name in ("red", "blue", "green")} <= fills


@pytest.mark.browser
def test_data_that_names_a_color_has_that_color(view):
    cells = view(Simulation([Colors("a"), Colors("b")]).trace)(".cl-is-solid[data-of=a]")
    assert [cell["color"] for cell in cells] == [
        COLOR_NAMES[n][0] for n in ("red", "blue", "green")
    ]


class BallotResponse(Message):
    mine: bool


class Nope(Message):
    rejected: bool


class Ping(Message):
    urgent: bool


def test_a_reply_says_yes_or_no_whatever_its_fields_are_called():
    messages = VoteReply(1, False), BallotResponse(True), Nope(True), Ping(True), AppendEntries(1)
    assert [answer_of(message) for message in messages] == [False, True, False, None, None]


def test_the_static_view_says_what_a_message_is():
    assert "Vote refused" in static_texts(scenes.election())

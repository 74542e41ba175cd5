"""The views draw what the nodes hold, both in the browser and as static SVG."""

from xml.etree import ElementTree as ET

import pytest

from clusterlab import Node, Raft, Timer, draw, durable
from clusterlab.sim import Simulation
from clusterlab.views.feeds.feed import Feed
from clusterlab.views.palette import role_style
from clusterlab.views.state import State
from clusterlab.views.static.cluster_svg import cluster_svg
from tests.views import scenes
from tests.views.test_accessibility import in_both_themes

MARKUP = "<b>&x</b>"


class Hostile(Node):
    def drawing(self):
        return [draw.Value(MARKUP, MARKUP), draw.Items(MARKUP, [MARKUP])]


class Turn(Timer):
    pass


class Pointer(Node):
    """Points to a at first, and to its successor from 100 ms on."""

    successor: str
    target: str = durable("a")

    def on_start(self):
        self.set_timer(Turn(), 100)

    def on_turn(self, timer):
        self.target = self.successor

    def status(self):
        return {"role": "inside" if self.id == "b" else "waiting"}

    def drawing(self):
        return [draw.Arrow(self.target)]


def static(trace):
    return ET.fromstring(cluster_svg(State.of(trace), trace=trace))


def static_texts(trace):
    return [element.text for element in static(trace).iterfind(".//{*}text")]


@pytest.mark.parametrize(
    ("scene", "expected"),
    [
        (scenes.raft, {"z=5", "acks for entry 7: 1 (needs 3)"}),
        (scenes.paxos, {"tea", "coffee", "accepted"}),
        (scenes.split_brain, {"primary · epoch 1", "primary · epoch 2", "x=9"}),
        (scenes.load_balancing, {"2/2 busy · 9 waiting"}),
        (scenes.sharding, {"1–3", "n2→n4"}),
        (scenes.kubernetes, {"API server", "ready pods: 3 of 4 desired", "lost"}),
        (scenes.all_reduce, {"A", "4/4"}),
        (scenes.lease, {"lease: expired", "token 2"}),
        (scenes.hash_ring, {"hash ring"}),
        (scenes.stream, {"p0 · read by w1 · lag 70", "a30", "a31"}),
    ],
)
def test_the_static_view_shows_the_figures(scene, expected):
    assert expected <= set(static_texts(scene()))


def test_the_static_view_draws_a_ring_with_arrows_instead_of_a_mesh():
    svg = static(scenes.all_reduce())
    assert len(svg.findall(".//*[@class='arrow']")) == 4
    assert svg.findall(".//{*}line") == []


def test_markup_in_a_static_figure_stays_text():
    assert MARKUP in static_texts(Simulation([Hostile("a")]).trace)


def test_a_running_cluster_sends_each_new_change():
    cluster, sent = Simulation(Raft.group(3)), []
    feed = Feed(cluster, sent.append, 1.0, period_s=3_600)
    feed._stopping = True  # The test sends the batches, instead of a thread.
    feed.open("view")
    cluster.run(1_000)
    for _ in range(200):
        feed._push()
    received = {change[:2] for message in sent for change in message["drawings"]["changes"]}
    assert received == {change[:2] for change in feed.drawings.changes}
    assert feed.drawings.reached == len(cluster.trace)
    assert len(received) > 3


def boxes(screen, selector):
    script = """[...document.querySelectorAll(given)].map((shape) => {
      const { left, top } = shape.getBoundingClientRect();
      return { node: shape.dataset.of, text: shape.textContent, left: Math.round(left), top };
    })"""
    return screen.js(script, selector)


@pytest.mark.long
@pytest.mark.browser
def test_logs_line_up_and_follow_the_player(show_page):
    screen = show_page(scenes.raft(), reduced_motion="reduce")
    cells = [box for box in boxes(screen, ".cl-is-solid, .cl-is-outline") if box["text"] == "2z=5"]
    assert len(cells) == 3
    assert max(cell["left"] for cell in cells) - min(cell["left"] for cell in cells) <= 1
    assert len(boxes(screen, ".cl-is-overwritten[data-of]")) == 1
    assert "log: 7 entries, 6 committed" in screen.node("n2").get_attribute("aria-label")
    screen.js("view.seek(0)")
    screen.wait()
    assert boxes(screen, ".cl-is-solid") == []


@pytest.mark.long
@pytest.mark.browser
def test_only_the_current_arrows_are_drawn_and_roles_look_different(show_page):
    cluster = Simulation([Pointer(a, successor=b) for a, b in ("ab", "bc", "ca")])
    cluster.run(200)
    screen = show_page(cluster.trace)
    heads = screen.page.locator(".cl-arrow[transform]")
    assert heads.count() == 3
    screen.js("view.goToTime(50)")
    screen.wait()
    assert heads.count() == 2  # a points to itself
    roles = ["waiting", "inside"]
    for name, role in zip("ab", roles, strict=True):
        body = screen.node(name).locator(".cl-body").evaluate("body => body.outerHTML")
        assert role_style(role, roles).color in body


@pytest.mark.long
@pytest.mark.browser
def test_a_partition_runs_between_the_rows(show_page):
    screen = show_page(scenes.cap())
    wall = screen.page.locator(".cl-bricks").bounding_box()["y"]
    above = {box["node"] for box in boxes(screen, ".cl-is-solid") if box["top"] < wall}
    assert above == {"n1", "n2", "n3"}


@pytest.mark.browser
@pytest.mark.extra
def test_a_stream_shows_the_records_on_both_sides_of_its_offset(show_page):
    screen = show_page(scenes.stream(), reduced_motion="reduce")
    consumed = boxes(screen, ".cl-is-solid[data-of=broker]")[-1]
    waiting = boxes(screen, ".cl-is-outline[data-of=broker]")[0]
    (bar,) = boxes(screen, ".cl-is-bar[data-of=broker]")
    assert (consumed["text"], waiting["text"]) == ("a3029", "a3130")  # the label and the offset
    assert consumed["left"] < bar["left"] < waiting["left"]
    assert "offset 30, lag 70, read by w1" in screen.node("broker").get_attribute("aria-label")


@pytest.mark.long
@pytest.mark.browser
def test_a_primary_has_a_crown_and_an_api_server_has_none(show_page):
    assert show_page(scenes.split_brain()).page.locator(".cl-crown:visible").count() == 2
    assert show_page(scenes.kubernetes()).page.locator(".cl-crown:visible").count() == 0


@pytest.mark.long
@pytest.mark.browser
def test_markup_in_a_figure_stays_text(show_page):
    screen = show_page(Simulation([Hostile("a"), Hostile("b")]).trace)
    assert MARKUP in [box["text"] for box in boxes(screen, ".cl-is-solid")]
    assert screen.page.locator(".cl-stage b").count() == 0


@pytest.mark.long
@pytest.mark.extra(except_for=["lease"])
@pytest.mark.browser
@pytest.mark.parametrize("scene", [scenes.raft, scenes.kubernetes, scenes.all_reduce, scenes.lease])
def test_figures_stay_inside_the_view_at_any_width(show_page, scene):
    screen = show_page(scene(), reduced_motion="reduce")
    screen.js("document.body.style.maxWidth = 'none'")
    outside = """[...document.querySelectorAll('.cl-shape')].filter((shape) => {
      const [a, b] = [shape, view.stage.element].map((one) => one.getBoundingClientRect());
      const sideways = a.left < b.left || a.right > b.right;
      return a.width && (sideways || a.top < b.top || a.bottom > b.bottom);
    }).map((shape) => shape.textContent)"""
    for width in (450, 700, 1_400):
        screen.page.set_viewport_size({"width": width + 34, "height": 900})
        screen.wait()
        assert boxes(screen, ".cl-is-solid")
        assert screen.js(outside) == []


@pytest.mark.browser
@pytest.mark.extra
def test_figures_have_no_serious_accessibility_fault(show_page):
    page = show_page(scenes.lease(), paused=False, bypass_csp=True).page
    page.locator(".cl-is-solid").first.wait_for()
    assert in_both_themes(page) == []

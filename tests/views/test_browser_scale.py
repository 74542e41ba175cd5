"""The views with extreme delays and times, and with as many messages as a Maelstrom challenge."""

import pytest

from clusterlab import Cluster, Node, Raft, draw, volatile
from tests.views.conftest import Alarm, Hello, TraceBuilder

pytestmark = pytest.mark.browser


def chatter(count, delay_ms, gap_ms, start_ms=0.0):
    builder = TraceBuilder()
    for number in range(count):
        at_ms = start_ms + number * gap_ms
        sent = builder.at(at_ms).send("n1", f"n{2 + number % 4}", Hello(str(number)), delay_ms)
        builder.at(at_ms + delay_ms).deliver(sent)
    return builder.trace


@pytest.mark.extra(except_for=["tiny delay"])
@pytest.mark.parametrize(
    ("delay_ms", "gap_ms", "start_ms", "live"),
    [
        pytest.param(0, 1, 0, False, id="no delay"),
        pytest.param(0, 1, 0, True, id="no delay, live", marks=pytest.mark.long),
        pytest.param(0, 0, 0, False, id="all at once", marks=pytest.mark.long),
        pytest.param(1e-12, 1, 0, False, id="tiny delay", marks=pytest.mark.long),
        pytest.param(0.01, 0.01, 1.7e12, False, id="Unix time", marks=pytest.mark.long),
    ],
)
def test_the_diagram_keeps_a_usable_time_range(show_page, delay_ms, gap_ms, start_ms, live):
    screen = show_page(chatter(2500, delay_ms, gap_ms, start_ms), live=live)
    shown = (
        "view.spaceTime.tiles.overlapping(view.history, view.spaceTime.view.left, "
        "view.spaceTime.view.right)"
    )
    assert screen.js(f"{shown}.length") >= 20
    canvas = screen.page.locator(".cl-tapecanvas")
    for key in ["+"] * 20 + ["0", "-"]:
        canvas.press(key)
        screen.wait(20)
        assert 0.001 <= screen.js("view.spaceTime.span") < float("inf")
    assert screen.js(f"{shown}.length") == 2500


@pytest.mark.extra
def test_the_diagram_shows_about_as_many_instant_messages_at_any_rate(show_page):
    for gap_ms, speed in ((0.3, 0.01), (200, 1)):
        screen = show_page(chatter(300, 0, gap_ms))
        assert screen.js("view.spaceTime.span") == pytest.approx(100 * gap_ms)
        assert screen.js("view.speed") == speed


def test_a_busy_recording_starts_with_a_time_range_that_is_not_crowded(show_page):
    builder = TraceBuilder()
    for number in range(2000):
        builder.at(2 * number).send("n1", "n2", Hello(), 100)
    assert show_page(builder.trace).js("view.spaceTime.span") == pytest.approx(2 * 600)


class Counter(Node):
    ticks: int = volatile(0)

    def on_start(self):
        self.set_timer(Alarm(), 10)

    def on_alarm(self, t):
        self.ticks += 1
        self.set_timer(Alarm(), 10)

    def drawing(self):
        return [draw.Value("ticks", self.ticks)]


@pytest.mark.long
@pytest.mark.parametrize("frame_ms", [16, pytest.param(200, marks=pytest.mark.long)])
def test_figures_that_change_in_every_frame_are_not_animated(show_page, frame_ms):
    cluster = Cluster([Counter("n1"), Counter("n2")], engine="sim")
    cluster.run(1000)
    screen = show_page(cluster.trace, unfold=[])
    animated = screen.page.locator(".cl-animated")
    for step in range(1, 16):
        screen.js("view.seek(given)", step / 20)
        screen.page.clock.fast_forward(frame_ms)
    assert animated.count() == 0
    screen.wait(200)
    screen.js("view.seek(0.9)")
    screen.wait(20)
    assert animated.count() > 0


@pytest.mark.extra
@pytest.mark.parametrize(("gap_ms", "is_animated"), [(300, False), (1000, True)])
def test_logs_are_animated_only_if_they_rest_between_scrolls(show_page, gap_ms, is_animated):
    cluster = Cluster(Raft.group(3), engine="sim", seed=1)
    for number in range(200):
        cluster.put("x", number)
    screen = show_page(cluster.trace, unfold=["details"])
    screen.wait(3000)
    for share in (0.4, 0.5, 0.6):
        screen.js("view.seek(given)", share)
        screen.wait(gap_ms)
    animated = screen.page.locator(".cl-animated")
    assert bool(animated.count()) == is_animated
    screen.wait(3000)
    screen.js("view.seek(0.9)")
    screen.wait(20)
    assert animated.count() > 0

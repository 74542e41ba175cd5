"""Views that nobody looks at, and simulations that nobody uses."""

import json
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from clusterlab import Cluster, Raft, watch
from clusterlab.core.cluster import control_of
from clusterlab.core.rewinding import rewind_to_event
from clusterlab.live.machine import wait_for
from clusterlab.replay.drawings import Drawings
from clusterlab.sim import Simulation, player
from clusterlab.views.cluster_view import ClusterView
from clusterlab.views.feeds import feed as feed_module
from clusterlab.views.feeds.feed import Feed
from tests.views.conftest import FakeCluster, Hello, TraceBuilder, sample_run

IDLE_EVENTS = 300


class SteppedFeed:
    """A feed whose clock the test advances, with one new event in each period."""

    def __init__(self, fake: FakeCluster, monkeypatch: pytest.MonkeyPatch, **options: bool) -> None:
        self.fake, self.now_s = fake, 100.0
        self.sent: list[dict[str, Any]] = []
        monkeypatch.setattr(feed_module, "time", self)
        self.feed = Feed(fake, self.sent.append, 1.0, **options)
        self.feed._stopping = True  # no thread

    def monotonic(self) -> float:
        return self.now_s

    def batches_in(self, seconds: float) -> int:
        before = len(self.batches)
        for _ in range(round(seconds * 50)):
            self.fake.trace.append(self.fake.time_ms, "n1", "note", {"name": "x", "data": None})
            self.fake.time_ms += 20
            self.now_s += 0.02
            assert self.feed._tick()
        return len(self.batches) - before

    @property
    def batches(self) -> list[dict[str, Any]]:
        return [message for message in self.sent if message["type"] == "records"]

    def has_sent_every_event_once(self) -> bool:
        seqs = [record["seq"] for batch in self.batches for record in json.loads(batch["records"])]
        return seqs == list(range(len(self.fake.trace)))


def test_events_are_merged_while_no_view_is_in_sight(fake, monkeypatch) -> None:
    stepped = SteppedFeed(fake, monkeypatch)
    for view, is_unseen, batches in (("a", 0, 125), ("b", 1, 125), ("a", 1, 2), ("b", 0, 125)):
        stepped.feed.handle_message({"do": "ready", "view": view, "unseen": is_unseen})
        assert stepped.batches_in(2.5) == batches
    assert stepped.has_sent_every_event_once()


def test_events_are_merged_until_the_view_acknowledges_a_probe(fake, monkeypatch) -> None:
    stepped = SteppedFeed(fake, monkeypatch, flow_control=True)
    stepped.feed.open("a")
    assert stepped.batches_in(2.5) == 3
    assert [message["type"] for message in stepped.sent[:3]] == ["past", "records", "probe"]
    stepped.feed.handle_message({"do": "ack", "view": "a", "batch": 1, "gap_ms": 0})
    assert 4 <= stepped.batches_in(1.5) <= 7
    last = stepped.batches[-1]["batch"]
    stepped.feed.handle_message({"do": "ack", "view": "a", "batch": last, "gap_ms": None})
    assert stepped.batches_in(0.02) == 1, "after a late batch, the next probe is sent at once"
    assert stepped.sent[-1] == {"type": "probe", "view": "a"}
    stepped.feed.handle_message({"do": "ack", "view": "a", "batch": last + 1, "gap_ms": 0})
    assert stepped.batches_in(1) == 50
    assert stepped.has_sent_every_event_once()


@pytest.mark.long
def test_a_feed_keeps_only_the_figures_that_a_new_view_needs() -> None:
    cluster, sent = Cluster(Raft.group(3), engine="sim"), []
    cluster.run_until_leader()
    feed = Feed(cluster, sent.append, 1.0, past_limit=300)
    feed._stopping = True
    for number in range(60):
        cluster.put("x", number)
        feed.drawings.follow(len(cluster.trace))
        feed._push()
    whole = Drawings(cluster.trace)
    whole.follow(len(cluster.trace))
    assert [change for batch in sent for change in batch["drawings"]["changes"]] == whole.changes
    assert len(feed.drawings.changes) < len(whole.changes) / 2
    feed.open("reloaded")
    assert sent[-1]["drawings"] == whole.window(sent[-1]["left_out"])


def has_paused(cluster: Simulation) -> bool:
    with control_of(cluster).lock:  # the tick that makes a simulation idle still runs to its end
        return control_of(cluster).is_idle


@pytest.fixture
def idle(monkeypatch: pytest.MonkeyPatch) -> Iterator[tuple[Simulation, ClusterView]]:
    """A watched simulation that has paused."""
    monkeypatch.setattr(player, "IDLE_EVENTS_MAX", IDLE_EVENTS)
    with Cluster(Raft.group(3), engine="sim") as cluster:
        view = watch(cluster, speed=20)
        assert wait_for(lambda: has_paused(cluster), 60)
        yield cluster, view
        view.close()


@pytest.mark.parametrize(
    "use",
    [
        pytest.param(lambda cluster, _: cluster.run(3000), id="run"),
        pytest.param(lambda cluster, _: cluster.put("x", 1), id="operation"),
        pytest.param(lambda cluster, _: cluster.kill("n1"), id="fault"),
        pytest.param(
            lambda cluster, _: rewind_to_event(
                control_of(cluster), len(cluster.trace), cluster.now_ms
            ),
            id="rewind",
        ),
        pytest.param(lambda _, view: view.feed.command({"do": "speed", "speed": 20}), id="button"),
    ],
)
def test_an_idle_simulation_pauses_until_it_is_used(idle, use: Callable[..., object]) -> None:
    cluster, view = idle
    paused_ms = cluster.now_ms
    control_of(cluster).pacer._tick()
    assert cluster.now_ms == paused_ms
    use(cluster, view)
    assert wait_for(lambda: cluster.now_ms > paused_ms and has_paused(cluster), 60)


def test_pausing_changes_no_event_and_is_reported_to_the_view(idle) -> None:
    cluster, _ = idle
    sent: list[dict[str, Any]] = []
    Feed(cluster, sent.append, 1.0)._push()
    assert sent[0]["idle"]
    cluster.run(2000)
    cluster.halt()
    straight = Cluster(Raft.group(3), engine="sim")
    straight.run(cluster.now_ms)
    assert cluster.trace.events == straight.trace.events


def test_playback_without_a_view_never_pauses(monkeypatch) -> None:
    monkeypatch.setattr(player, "IDLE_EVENTS_MAX", IDLE_EVENTS)
    with Cluster(Raft.group(3), engine="sim") as cluster:
        cluster.play(50)
        assert wait_for(lambda: len(cluster.trace) > 10 * IDLE_EVENTS, 60)


@pytest.mark.long
@pytest.mark.browser
def test_the_view_says_why_it_shows_less(show_page) -> None:
    builder = sample_run()
    screen = show_page(builder.trace, live=True)
    notice = screen.page.locator(".cl-notice")
    batch = {"type": "records", "records": "[]", "clients": [], "now_ms": 60}
    screen.send_to_page({**batch, "idle": True})
    screen.wait(50)
    assert "paused to save memory" in notice.inner_text()
    screen.button("go-on").click()
    assert screen.sent == [{"do": "speed", "speed": 0.05}]
    builder.add(None, "note", name="trace is full", data=None)
    screen.send_events(builder.events[-1:], 60)
    assert "The trace is full" in notice.inner_text()
    assert screen.button("go-on").count() == 0


@pytest.mark.long
@pytest.mark.browser
def test_a_view_that_is_scrolled_away_rarely_draws_and_tells_the_kernel(show_page) -> None:
    screen = show_page(sample_run().trace, live=True)
    screen.js("(view.drawn = 0, view.tick = () => view.drawn++)")
    screen.js("document.body.style.paddingBottom = '5000px'")
    for top, in_sight, least, most in ((4000, False, 1, 3), (0, True, 100, 200)):
        screen.js("scrollTo(0, given)", top)
        is_noticed = f"view.frames.inSight === {json.dumps(in_sight)}"
        assert wait_for(lambda: screen.js(is_noticed), 60)  # noqa: B023 - called at once
        screen.js("view.drawn = 0")
        screen.page.clock.run_for(2500)
        assert least <= screen.js("view.drawn") <= most
        ready = screen.js("clusterlab.channel.sent.at(-1)")
        assert (ready["do"], ready.get("unseen", False)) == ("ready", not in_sight)


@pytest.mark.long
@pytest.mark.browser
def test_messages_do_not_pile_up_for_a_closed_diagram(show_page) -> None:
    builder = TraceBuilder()
    screen = show_page(builder.trace, live=True, unfold=[])
    for number in range(5500):
        builder.at(number).deliver(builder.send("n1", "n2", Hello(), 0))
    screen.send_events(builder.events, 5500)
    assert screen.js("[view.history.messages.length, view.history.ended.length]") == [5500, 5001]

"""Pause, Step and slow motion act on the cluster's own clock, in the same way on both engines."""

import json
import math
import re
import threading

import pytest

from clusterlab import Cluster, Message, Network, Node, Put, Raft, Timer, volatile
from clusterlab._runtime import waiting
from clusterlab.core.cluster import control_of
from clusterlab.core.history import Invoked
from clusterlab.core.node import WORLD
from clusterlab.protocols.paxos import paxos_cluster
from clusterlab.protocols.ticket_shop import two_offices
from clusterlab.replay.replay import replay
from clusterlab.sim import pace
from clusterlab.views.cluster_view import ClusterView
from clusterlab.views.feeds.commander import TOO_LATE, start_background_run
from clusterlab.views.moments import KINDS
from clusterlab.views.page import run_id

TICK_S = 0.1
ENGINES = ["sim", pytest.param("live", marks=pytest.mark.ray)]


class Watched:
    """A cluster with a view that starts paused. The test decides when real time passes."""

    def __init__(self, cluster, monkeypatch):
        self.cluster, self.outbox, self.now_s = cluster, [], 0.0
        monkeypatch.setattr(pace, "BackgroundTask", lambda *_: None)
        start_background_run(cluster, None)
        self.widget = ClusterView(cluster.trace, cluster, slow=KINDS)
        self.widget.send = lambda content: self.outbox.append(json.loads(json.dumps(content)))
        self.feed = self.widget.feed
        self.feed.playback.clock = lambda: self.now_s
        self.feed._stopping = True  # no thread sends batches
        self.feed._flow = None
        self.feed.open("page")
        self.do("hold_clock")
        self.feed.drawings.follow(len(cluster.trace))
        self.tick()

    def do(self, action, **fields):
        self.feed.handle_message({"do": action, **fields})
        for thread in self.feed._commander.queues._latest.values():
            thread.join()

    def tick(self, count=1):
        for _ in range(count):
            self.now_s += TICK_S
            self.feed._tick()

    @property
    def caption(self):
        return (self.feed.playback.describe()["caption"] or {"text": ""})["text"]

    @property
    def shown(self):
        trace = self.cluster.trace
        return {"run": run_id(trace), "seq": len(trace) - 1, "at_ms": self.cluster.now_ms}

    @property
    def reply(self):
        return [one["text"] for one in self.outbox if one["type"] in ("notice", "error")][-1]

    def until(self, words, *, by_steps=False):
        """Play or step until a caption has these words, and return its first word."""
        for _ in range(60 if by_steps else 3000):
            self.do("step") if by_steps else self.tick()
            if words in self.caption:
                return self.caption.split()[0]
        raise AssertionError(f"No caption said {words!r}.")

    def holders(self, name):
        return [n for n in self.cluster.servers if name in repr(self.cluster.state(n)["log"])]


@pytest.fixture
def watched(monkeypatch):
    clusters = []

    def start(nodes, engine="sim"):
        cluster = Cluster(nodes, engine=engine, speed=0.25, network=Network(delay_ms=(10, 30)))
        clusters.append(cluster)
        if isinstance(nodes[0], Raft):
            cluster.run_until_leader()
        return Watched(cluster, monkeypatch)

    yield start
    for cluster in clusters:
        cluster.stop()


def settled_raft(watched, engine="sim", size=5):
    """Return a paused view of a cluster in which only heartbeats are left."""
    view = watched(Raft.group(size), engine)
    for _ in range(200):
        view.do("step")
        if not view.caption and view.cluster.leader():
            return view
    raise AssertionError("Step keeps stopping at heartbeats.")


@pytest.mark.long
@pytest.mark.parametrize("engine", ENGINES)
def test_clicks_hit_the_moment_on_the_screen_and_the_past_can_be_changed(watched, engine):
    view = settled_raft(watched, engine)
    cluster, leader = view.cluster, view.cluster.leader()
    assert view.reply.startswith("Only routine messages, such as heartbeats")

    view.do("request")
    assert view.until("appends #1 Ada", by_steps=True) == leader
    alone = view.shown
    view.tick(20)
    assert (view.shown, view.holders("Ada")) == (alone, [leader]), "nothing moves in a pause"
    follower = view.until("2 of 5", by_steps=True)
    assert set(view.holders("Ada")) == {leader, follower}
    view.tick()
    shown = [one["playback"] for one in view.outbox if "playback" in one][-1]["caption"]
    copies = {cluster.trace[seq].data["dst"] for seq in shown["messages"]}
    assert copies == set(cluster.servers) - {leader}, "three of them are in flight"

    view.do("release_clock")
    view.until("A majority has it")
    view.do("hold_clock")
    view.do("kill", node=leader, shown=alone)
    assert (view.outbox[-1], cluster.health(leader)) == ({"type": "missed", **alone}, "up")
    view.do("kill", node=leader, **{"from": alone})
    view.do("isolate", node=leader)
    assert cluster.now_ms == pytest.approx(alone["at_ms"], abs=0.01)
    assert view.holders("Ada") == [leader]

    view.do("fire", node=follower, timer="ElectionTimeout")
    view.tick()
    assert view.caption == f"{follower} times out, and asks the others for votes."
    view.do("release_clock")
    view.until(" says yes ")
    view.tick(5)
    view.do("kill", node=follower, shown=view.shown)
    states = [e.data["role"] for e in cluster.trace.of("state") if e.node == follower]
    assert (states[-1], cluster.health(follower)) == ("candidate", "dead")
    two_down = view.shown

    view.until("log lacks #1 Ada")
    view.do("hold_clock")
    view.do("restart", node=leader, **{"from": two_down})
    assert (cluster.health(follower), view.holders("Ada")) == ("dead", [leader])
    view.do("heal")
    view.do("release_clock")
    view.until("becomes the leader")
    assert replay(cluster.trace, cluster.trace.nodes).ok


def test_a_caption_keeps_up_with_the_picture_after_a_crash(watched):
    view = settled_raft(watched)
    view.do("request")
    view.do("release_clock")
    leader = view.until("appends")
    view.do("kill", node=leader)
    view.until(f"{leader} crashes. The messages that it has already sent are still in flight.")
    counts = set()
    while "times out" not in view.caption:
        view.tick()
        if stated := re.search(r"(\d) of 5", view.caption):
            counts.add(int(stated[1]))
            assert int(stated[1]) == len(view.holders("Ada"))
    assert counts >= {2, 3, 5}


def test_a_slow_command_does_not_end_a_pause(watched):
    view = settled_raft(watched, size=3)
    with view.feed.playback.standing_still(math.inf):
        view.tick(200)
    view.tick()
    assert control_of(view.cluster).pacer.is_paused


def test_a_paxos_value_can_be_caught_with_one_vote(watched):
    view = watched(paxos_cluster(learners=0, retry_ms=500))
    view.do("step")
    assert view.reply.startswith("No message is in flight")
    view.do("request")
    view.do("release_clock")
    voter = view.until("One vote is too few")
    view.tick(10)
    votes = [n for n in ("a1", "a2", "a3") if view.cluster.state(n)["accepted"]]
    assert votes == [voter]


def test_a_late_click_is_refused_where_the_past_cannot_be_changed(watched):
    view = settled_raft(watched, size=3)
    view.do("request")
    leader = view.until("appends", by_steps=True)
    shown = view.shown
    view.until("stores", by_steps=True)
    view.feed._commander.may_rewind = False
    view.do("kill", node=leader, shown=shown)
    assert (view.reply, view.cluster.health(leader)) == (TOO_LATE, "up")


@pytest.mark.long
@pytest.mark.parametrize("engine", ENGINES)
def test_the_view_says_what_going_back_has_discarded(watched, engine):
    view = settled_raft(watched, engine, size=3)
    cluster, before = view.cluster, view.shown
    view.do("request")
    view.until("The result is", by_steps=True)
    view.do("kill", node="n1")
    view.do("rewind", **{"from": before})
    past = [one for one in view.outbox if one["type"] == "past"][-1]
    assert past["old_runs"] == [before["run"]]
    assert past["discarded"]["kept"] == before["seq"] + 1
    assert re.fullmatch(
        rf"Went back to {cluster.now_ms:,.0f} ms. Discarded: \d+ ms, 1 fault \(kill n1\) and "
        r"1 completed operation \(Ada wants seat 1\). c1 hadn't joined yet.",
        past["discarded"]["text"],
    )
    assert past["has_processes"] == (engine == "live")


@pytest.mark.long
@pytest.mark.parametrize("engine", ENGINES)
def test_the_saved_picture_follows_a_rewind(watched, displayed, engine):
    view = settled_raft(watched, engine, size=3)
    view.widget._ipython_display_()
    before = view.shown
    view.widget._receive(None, {"do": "kill", "node": "n1"}, None)
    view.do("hold_clock")  # waits for the kill
    view.widget._refresh_fallback()
    assert "n1 is down" in view.widget._fallback._update[0]["text/html"]
    view.widget._receive(None, {"do": "rewind", "from": before}, None)
    assert "n1 is down" not in view.widget._fallback._update[0]["text/html"]


@pytest.mark.long
@pytest.mark.parametrize("engine", ENGINES)
def test_a_rewind_waits_for_the_view_to_finish_moving_the_clock(watched, engine, monkeypatch):
    view = watched(Raft.group(3), engine)
    cluster, before, then_ms = view.cluster, view.cluster.mark(), view.cluster.now_ms
    view.do("release_clock")
    view.tick(3)
    cell = threading.Thread(target=cluster.rewind, args=(before,))

    move_to = control_of(cluster).pacer.move_to

    def move_late(at_ms):
        if cell.ident is None:
            cell.start()
            cell.join(1)
        move_to(at_ms)

    monkeypatch.setattr(control_of(cluster).pacer, "move_to", move_late)
    view.tick()
    cell.join()
    assert cluster.now_ms == pytest.approx(then_ms, abs=0.01)


def test_the_view_names_a_discarded_request_that_had_no_result_yet(watched):
    view = settled_raft(watched, size=3)
    before = view.shown
    view.do("request")
    view.do("rewind", **{"from": before})
    past = [one for one in view.outbox if one["type"] == "past"][-1]
    assert "1 unconfirmed operation (Ada wants seat 1)" in past["discarded"]["text"]


def test_a_cell_that_repairs_a_paused_cluster_ends_the_caption(watched):
    view = settled_raft(watched, size=3)
    view.cluster.kill("n1")
    view.cluster.kill("n2")
    view.until("No majority is left")
    view.cluster.submit("n3", Put("x", 1))
    view.tick(5)
    assert "No majority" in view.caption
    view.cluster.restart("n1")
    view.tick()
    assert view.caption == ""


def test_step_skips_late_acks_and_the_heartbeats_that_follow_a_commit(watched):
    view = settled_raft(watched)
    view.do("request")
    view.until("as committed", by_steps=True)
    view.do("step")
    assert "The result is True" in view.caption
    view.do("step")
    assert view.caption == ""


@pytest.mark.parametrize("after_ms", range(0, 400, 50))
def test_a_request_gets_its_captions_while_the_shop_makes_its_first_sales(watched, after_ms):
    view = settled_raft(watched)
    for office in two_offices(west=view.cluster.servers, east=view.cluster.servers[::-1]):
        view.cluster.add_client(office)
    view.do("release_clock")
    end_ms = view.cluster.now_ms + after_ms
    while view.cluster.now_ms < end_ms:
        view.tick()
    view.do("request")
    order = re.search(r"“(\w+) wants seat (\d+)", view.reply)
    view.until(f"#{order[2]} {order[1]} too: 2 of 5")


def test_a_moment_that_repeats_slows_the_cluster_only_after_a_new_action(watched):
    view = settled_raft(watched, size=3)
    cluster = view.cluster
    view.do("release_clock")

    def is_next_election_slow():
        cluster.kill(old := cluster.leader())
        captions = set()
        while cluster.leader() is None or view.caption:
            view.tick()
            captions.add(view.caption)
        cluster.restart(old)
        return any(captions)

    assert [is_next_election_slow() for _ in range(3)] == [True, False, False]
    view.widget._before_use()
    assert is_next_election_slow()


def test_the_clock_runs_by_itself_when_nothing_is_expected_or_nobody_watches(watched):
    view = settled_raft(watched, size=3)
    pacer = control_of(view.cluster).pacer
    view.do("release_clock")
    view.tick(10)
    assert pacer.is_held
    view.tick(100)
    assert not pacer.is_held

    view.widget._before_use()
    view.do("ready", view="page", unseen=True)
    view.tick()
    assert not pacer.is_held


def test_a_pause_survives_a_reload_and_ends_when_the_last_view_is_removed(watched):
    view = settled_raft(watched, size=3)
    view.do("request")
    view.until("appends", by_steps=True)
    view.do("bye", view="page")
    view.tick(1000)
    view.do("ready", view="reloaded")
    playback = view.outbox[-1]["playback"]
    assert playback["paused"]
    assert "appends" in playback["caption"]["text"]
    view.widget.close()
    assert (control_of(view.cluster).pacer.is_held, control_of(view.cluster).pacer.is_paused) == (
        False,
        False,
    )


def test_a_cell_that_waits_for_a_paused_cluster_says_so_and_can_be_interrupted(
    watched, monkeypatch
):
    cluster, lines = watched(paxos_cluster()).cluster, []

    def interrupt(_, text):
        lines.append(text)
        raise KeyboardInterrupt

    monkeypatch.setattr(waiting, "QUIET_S", 0)
    monkeypatch.setattr(waiting.ProgressLine, "show", interrupt)
    with pytest.raises(KeyboardInterrupt):
        cluster.run(100)
    assert lines == [waiting.PAUSED]


class Beat(Timer):
    pass


class Alive(Message):
    count: int


class Tell(Message):
    text: str


class Plain(Node):
    """A learner's class without a status, a disk or a drawing, whose heartbeats all differ."""

    friend: str
    count: int = volatile(0)

    def on_start(self):
        self.set_timer(Beat(), 50)

    def on_beat(self, t):
        self.count += 1
        self.send(self.friend, Alive(self.count))
        self.set_timer(Beat(), 50)

    def on_alive(self, src, m):
        pass

    def on_invoke(self, src, m):
        self.send(WORLD, Invoked(m.operation))
        self.send(self.friend, m.operation)

    def on_tell(self, src, m):
        pass


def test_step_and_requests_work_for_a_class_that_declares_nothing(watched):
    view = watched([Plain("a", friend="b"), Plain("b", friend="a")])
    view.do("request")
    assert "Send the first one from a cell" in view.reply
    assert view.until("timer Beat fires", by_steps=True) == "a's"
    view.until("receives Alive", by_steps=True)
    view.do("step")
    assert view.caption == ""
    view.cluster.submit("a", Tell("hello"))
    for _ in range(2):
        view.do("step")
        assert view.caption == "b receives Tell from a."
        view.do("request")


def test_a_request_fails_over_after_one_was_sent_to_a_particular_node(watched):
    view = settled_raft(watched)
    leader = view.cluster.leader()
    view.do("request", node=leader)
    view.until("commit", by_steps=True)
    view.cluster.kill(leader)
    view.do("request")
    view.do("release_clock")
    assert view.until("appends #2 Bob") != leader


@pytest.mark.long
@pytest.mark.browser
def test_the_controls_and_the_captions_in_a_browser(watched, show_page):
    view = settled_raft(watched, size=3)
    view.feed.resend()
    screen = show_page(view.cluster.trace, message={**view.outbox[-1], "to": "page"}, unfold=[])
    keys, leader = screen.page.keyboard, view.cluster.leader()
    screen.js("void (view.past.run = given)", view.shown["run"])

    def exchange():
        """Pass the messages in both directions, and return the page's commands."""
        screen.wait(50)
        view.outbox.clear()
        for command in (commands := screen.commands):
            view.feed.handle_message(command)
        view.tick()
        for message in view.outbox:
            screen.send_to_page(message)
        screen.wait(50)
        return [command["do"] for command in commands]

    def caption():
        return "".join(screen.page.locator(".cl-slowmotion > strong:visible").all_inner_texts())

    assert screen.button("play").inner_text() == "Resume"
    screen.button("request").click()
    while "appends" not in caption():
        keys.press("ArrowRight")
        assert exchange()[-1] == "step"
    while "stores" not in caption():
        keys.press("ArrowRight")
        exchange()
    while "appends" not in caption():
        keys.press("ArrowLeft")
        assert exchange() == []
    screen.node(leader).click()
    assert exchange() == ["kill"]
    assert view.holders("Ada") == [leader]

    keys.press(" ")
    assert exchange() == ["release_clock"]
    screen.button("why").click()
    assert "hold_clock" in exchange()
    keys.press("Escape")
    assert exchange() == ["release_clock"]

    view.cluster.mark()
    while "time passes only while a cell waits" not in screen.status:
        exchange()
    assert screen.button("play").inner_text() == "Resume"
    screen.button("play").click()
    exchange()
    assert not control_of(view.cluster).demand.is_required
    assert "time passes" not in screen.status

import json
import math
import re
import threading
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from clusterlab import Client, Cluster, Node, Raft, mixed_workload
from clusterlab.core.cluster import control_of
from clusterlab.core.errors import BadFault
from clusterlab.core.faults import Fault, Kill, Pause, Restart
from clusterlab.live.machine import wait_for
from clusterlab.protocols.ticket_shop import two_offices
from clusterlab.replay import drawings as drawings_module
from clusterlab.replay.drawings import Drawings
from clusterlab.sim import Simulation
from clusterlab.views.feeds import feed as feed_module
from clusterlab.views.feeds.feed import Feed
from clusterlab.views.values import FieldHistory
from tests.views.conftest import FIVE, Alarm, FakeCluster, Hello


class MessageRecorder:
    """Records the messages that are sent to views, and can wait for them."""

    def __init__(self) -> None:
        self.heard: list[dict[str, Any]] = []
        self.changed = threading.Condition()

    def __call__(self, message: dict[str, Any]) -> None:
        json.dumps(message)  # what is sent must be JSON
        with self.changed:
            self.heard.append(message)
            self.changed.notify_all()

    def wait(self, kind: str, count: int = 1) -> list[dict[str, Any]]:
        with self.changed:
            assert self.changed.wait_for(lambda: len(self.of(kind)) >= count, timeout=60), (
                self.heard
            )
        return self.of(kind)

    def of(self, kind: str) -> list[dict[str, Any]]:
        return [message for message in self.heard if message["type"] == kind]

    def seqs(self) -> list[int]:
        return [r["seq"] for m in self.of("records") for r in json.loads(m["records"])]


@pytest.fixture
def recorder() -> MessageRecorder:
    return MessageRecorder()


@pytest.fixture
def feed(fake: FakeCluster, recorder: MessageRecorder) -> Iterator[Feed]:
    feed = Feed(fake, recorder, 0.05)
    yield feed
    feed.stop()
    assert not feed.running


def note(fake: FakeCluster, count: int = 1) -> None:
    for _ in range(count):
        fake.trace.append(fake.time_ms, "n1", "note", {"name": "x", "data": None})


def test_each_view_gets_the_history_once_and_then_new_events(
    fake: FakeCluster, feed: Feed, recorder: MessageRecorder
) -> None:
    note(fake, 3)
    assert not feed.running
    assert recorder.heard == []
    for _ in range(2):  # who knocks twice is answered once
        feed.open("v1")
    (past,) = recorder.of("past")
    assert (past["to"], past["live"], past["servers"]) == ("v1", True, list(FIVE))
    assert len(json.loads(past["records"])) == 3
    with feed._lock:
        note(fake, 2)
        fake.time_ms = 5.0
    wait_until(lambda: recorder.seqs() == [3, 4])
    assert recorder.of("records")[-1]["now_ms"] == 5.0
    feed.open("v2")
    assert [m["to"] for m in recorder.of("past")] == ["v1", "v2"]
    assert len(json.loads(recorder.of("past")[1]["records"])) == 5


def test_the_time_is_sent_when_there_are_no_events(
    fake: FakeCluster, feed: Feed, recorder: MessageRecorder
) -> None:
    feed.open("v1")
    fake.time_ms = 10.0
    wait_until(lambda: any(batch["now_ms"] == 10.0 for batch in recorder.of("records")))
    assert recorder.seqs() == []


def test_the_feed_stops_when_the_last_view_closes_or_times_out_and_can_restart(
    fake: FakeCluster, feed: Feed, recorder: MessageRecorder, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(feed_module, "VIEW_TIMEOUT_S", -1.0)
    feed.open("v1")
    background = feed._background
    assert background is not None
    background.join(20)
    assert not feed.running, "nothing is sent to nobody, and the server can be seen to be idle"
    monkeypatch.undo()
    note(fake)
    feed.open("v1")
    assert [past["to"] for past in recorder.of("past")] == ["v1", None]
    assert feed.running
    feed.leave("v1")
    assert feed._background is not None
    feed._background.join(20)
    assert not feed.running


def test_a_view_that_opens_just_as_the_feed_stops_gets_events(
    fake: FakeCluster, feed: Feed, recorder: MessageRecorder
) -> None:
    with feed._lock:
        feed.open("v1")
        ending = feed._background
        feed.leave("v1")
        assert not feed._tick()  # the last tick, after which the thread has yet to end
        feed.open("reloaded")
        note(fake)
    assert feed._background is not ending
    wait_until(lambda: recorder.seqs() == [0])


def test_the_feed_ends_when_the_cluster_has_stopped(
    fake: FakeCluster, feed: Feed, recorder: MessageRecorder
) -> None:
    feed.open("v1")
    note(fake)
    fake.stop()
    assert recorder.wait("stopped")
    assert recorder.seqs() == [0], "what happened before is shown"
    assert feed._background is not None
    feed._background.join(20)
    assert not feed.running


def test_a_flood_of_events_is_truncated_to_the_newest(
    fake: FakeCluster, feed: Feed, recorder: MessageRecorder, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(feed, "_past_limit", 10)
    feed.open("v1")
    with feed._lock:
        note(fake, 50)
    past = recorder.wait("past", 2)[1]
    assert (past["to"], past["left_out"], len(json.loads(past["records"]))) == (None, 40, 10)


class Divider(Node):
    def on_start(self) -> None:
        self.set_timer(Alarm(), 1)

    def on_alarm(self, _: Alarm) -> None:
        self.note("share", 1 / 0)


@pytest.mark.long
@pytest.mark.browser
def test_an_exception_in_a_handler_stays_on_screen(show_page, recorder: MessageRecorder) -> None:
    cluster = Simulation([Divider("n1")])
    feed = Feed(cluster, recorder, 1)
    feed.stop()  # no thread sends batches
    cluster.play(1)
    assert wait_for(lambda: control_of(cluster).pacer.failed, 60)
    feed.open("page")
    screen = show_page(cluster.trace, message=recorder.heard.pop(), unfold=[])
    notice = screen.page.locator(".cl-notice")
    where = r"raised ZeroDivisionError .* in on_alarm, line \d+: `self.note"
    assert re.match(f"The simulation has paused. .*{where}", notice.inner_text())

    def notice_after(change: Callable[[], object]) -> str:
        change()
        for _ in range(2):  # the newest step waits for the second batch
            feed._sent_at = -math.inf
            feed._push()
            screen.send_to_page(recorder.heard.pop())
        screen.wait(100)
        return notice.inner_text() if notice.is_visible() else ""

    assert re.match(f"The simulation has paused. .*{where}", notice_after(cluster.halt))
    screen.button("go-on").click()
    (command,) = screen.sent
    # As on Ray, the other nodes now run on, and the notice stays while the node is down.
    text = notice_after(lambda: feed.command(command))
    assert re.search(where, text)
    assert "paused" not in text
    assert notice_after(lambda: (cluster.play(1e-9), cluster.restart("n1"))) == ""
    cluster.stop()


def test_an_exception_in_the_feed_is_reported(
    fake: FakeCluster, feed: Feed, recorder: MessageRecorder, monkeypatch: pytest.MonkeyPatch
) -> None:
    feed.open("v1")
    monkeypatch.setattr(fake.fake_engine, "_trace", None)
    (error,) = recorder.wait("error")
    assert error["text"].startswith("The view stopped updating: TypeError")
    assert error["text"].endswith("Run the cell again.")


@pytest.mark.parametrize(
    ("command", "words"),
    [
        ({"do": "kill", "node": "n9"}, "no node 'n9'"),
        ({"do": "partition", "groups": [["n1"]]}, "The partition leaves out n2"),
        ({"do": "explode"}, "there is no command 'explode'"),
        ({"do": "kill"}, "failed"),
        ({"do": "speed", "speed": 1}, "can't be paused or slowed"),
    ],
)
def test_an_impossible_command_is_reported(
    feed: Feed, recorder: MessageRecorder, command: dict[str, Any], words: str
) -> None:
    feed.command(command)
    (error,) = recorder.of("error")
    assert words in error["text"]


def test_an_engine_error_is_forwarded_to_the_view(
    fake: FakeCluster, feed: Feed, recorder: MessageRecorder
) -> None:
    feed.command({"do": "isolate", "node": "n1"})
    assert recorder.heard == [], "the picture shows it"
    fake.answer = BadFault("this cannot be: do that.")
    feed.command({"do": "isolate", "node": "n2"})
    fake.answer = OSError("no such process")
    feed.command({"do": "kill", "node": "n1"})
    assert [m["text"] for m in recorder.of("error")] == [
        "this cannot be: do that.",
        "The command 'kill n1' failed: OSError: no such process.",
    ]
    fake.answer = False
    feed.command({"do": "kill", "node": "n1"})
    assert recorder.of("notice")[0]["text"] == "kill n1: nothing changed"
    assert [fault.kind for fault in fake.applied] == ["isolate", "isolate", "kill", "kill"]


class SlowToRestart(FakeCluster):
    """A cluster of processes, in which a restart lasts until the test sets `go_on`."""

    has_processes = True

    def __init__(self) -> None:
        super().__init__()
        self.dead, self.go_on = self.fake_engine.dead, threading.Event()

    def take_fault(self, fault: Fault) -> bool:
        if isinstance(fault, Restart):
            assert self.go_on.wait(60)
        # First, because the next command waits for the health.
        changed = super().take_fault(fault)
        if isinstance(fault, Restart):
            self.dead.remove(fault.node)
        elif isinstance(fault, Kill):
            self.dead.add(fault.node)
        return changed


def wait_until(condition: Callable[[], object]) -> None:
    assert wait_for(lambda: bool(condition()), 60)


@pytest.mark.parametrize("by", ["click", "cell"])
def test_a_restart_is_shown_at_once_and_delays_only_its_own_node(
    recorder: MessageRecorder, by: str
) -> None:
    cluster = SlowToRestart()
    cluster.dead |= {"n1"}
    feed = Feed(cluster, recorder, 1.0)
    feed.open("v1")
    if by == "click":
        assert feed.command({"do": "restart", "node": "n1"})
    else:
        threading.Thread(target=cluster.restart, args=("n1",)).start()
    wait_until(lambda: any(m["starting"] == ["n1"] for m in recorder.of("records")))
    assert not feed.command({"do": "restart", "node": "n1"})
    feed.command({"do": "pause", "node": "n1"})
    assert [m["text"] for m in recorder.of("notice")][-2:] == [
        "n1 is already starting",
        "n1 is starting, and 'pause n1' will follow",
    ]
    feed.command({"do": "kill", "node": "n2"})
    wait_until(lambda: cluster.applied == [Kill("n2")])
    cluster.go_on.set()
    wait_until(lambda: cluster.applied == [Kill("n2"), Restart("n1"), Pause("n1")])
    wait_until(lambda: recorder.of("records")[-1]["starting"] == [])
    feed.stop()


def test_undo_during_a_restart_undoes_that_restart(recorder: MessageRecorder) -> None:
    cluster = SlowToRestart()
    feed = Feed(cluster, recorder, 1.0)
    for action in ("kill", "restart", "undo"):
        feed.command({"do": action, "node": "n1"})
    cluster.go_on.set()
    wait_until(lambda: any(m["text"] == "restart n1 was undone" for m in recorder.of("notice")))
    assert cluster.applied == [Kill("n1"), Restart("n1"), Kill("n1")]


def test_recover_marks_all_crashed_nodes_as_starting(recorder: MessageRecorder) -> None:
    cluster = SlowToRestart()
    cluster.dead |= {"n1", "n4"}
    feed = Feed(cluster, recorder, 1.0)
    feed.open("v1")
    threading.Thread(target=cluster.recover).start()
    wait_until(lambda: any(m["starting"] == ["n1", "n4"] for m in recorder.of("records")))
    cluster.go_on.set()
    wait_until(lambda: not cluster.dead)
    feed.stop()


def test_a_batch_never_ends_in_the_middle_of_a_step(
    fake: FakeCluster, recorder: MessageRecorder
) -> None:
    feed = Feed(fake, recorder, 1.0)
    note(fake)
    fake.time_ms = 5.0
    note(fake, 2)
    feed._push()
    assert recorder.seqs() == [0]
    note(fake)
    fake.time_ms = 6.0
    feed._push()
    assert recorder.seqs() == [0, 1, 2, 3]


@pytest.mark.parametrize("outputs_after", [0, 1])
def test_a_message_to_a_crashed_process_does_not_split_a_batch(fake, recorder, outputs_after):
    fake.trace.meta["engine"] = "live"
    feed, add = Feed(fake, recorder, 1.0), fake.trace.append
    note(fake)
    fake.time_ms = 5.0
    began = add(5.0, "n1", "start", {}, None)
    sent = add(5.0, "n1", "send", {"dst": "n2", "msg": Hello(), "delay_ms": 20}, began)
    add(25.0, "n2", "drop", {"src": "n1", "msg": Hello(), "why": "dead"}, sent)
    for _ in range(outputs_after):
        add(5.0, "n1", "state", {"role": "candidate"}, began)
    feed._push()
    assert recorder.seqs() == [0]
    feed._push()
    assert recorder.seqs() == list(range(len(fake.trace)))


@pytest.mark.parametrize("may_rewind", [True, False])
def test_a_command_in_the_past_rewinds_the_cluster_once(
    recorder: MessageRecorder, may_rewind: bool
) -> None:
    cluster = Cluster(Raft.group(3), engine="sim")
    leader = cluster.run_until_leader()
    moment = {"seq": len(cluster.trace) - 1, "at_ms": cluster.now_ms}
    cluster.put("x", 1)
    feed = Feed(cluster, recorder, 1.0, may_rewind=may_rewind)
    feed.open("v1")
    moment["run"] = recorder.of("past")[0]["run"]
    for action in ("pause", "kill"):  # the second click was made before the view heard of the first
        feed.handle_message({"do": action, "node": leader, "from": moment})
    feed.stop()
    faults = [(event.kind, event.at_ms) for event in cluster.trace.of("pause", "kill")]
    if may_rewind:
        assert faults == [("pause", moment["at_ms"]), ("kill", moment["at_ms"])]
        _, past = recorder.of("past")
        assert (past["to"], past["now_ms"], past["clients"]) == (None, moment["at_ms"], [])
        assert past["run"] != moment["run"]
        assert len(cluster.history) == 0
    else:
        assert (faults, len(cluster.history)) == ([], 1)
        assert "can only be viewed" in recorder.of("error")[0]["text"]


@pytest.mark.parametrize("forgotten", [0, 1_200], ids=["whole", "old figures forgotten"])
def test_a_rewind_keeps_the_work_on_the_events_that_stay(
    recorder: MessageRecorder, monkeypatch: pytest.MonkeyPatch, forgotten: int
) -> None:
    monkeypatch.setattr(drawings_module, "COPY_SPACING", 100)
    shop = Cluster(Raft.group(3), engine="sim")
    for office in two_offices(west=shop.servers, east=shop.servers[::-1]):
        shop.add_client(office)
    shop.run_until(lambda: len(shop.trace) > 1_400)
    early = shop.mark()
    shop.add_client(Client("c1", servers=shop.servers, workload=mixed_workload()))
    shop.kill(shop.leader())
    shop.run(600)
    feed = Feed(shop, recorder, 1.0, past_limit=800)
    feed.drawings.follow(len(shop.trace))
    feed.drawings.forget_before(forgotten)
    feed.values.prepare(len(shop.trace), math.inf)

    # The feed notices neither rewind at once, and the name c1 now belongs to another node.
    shop.rewind(early)
    shop.add_client(Node("c1"))
    shop.run(300)
    late = shop.mark()
    shop.run(100)
    shop.rewind(late)
    feed._catch_up()
    feed.stop()

    trace, end = shop.trace, len(shop.trace)
    assert feed.drawings.reached >= (600 if forgotten else 1_400)
    assert feed.values.checkpoints.count == 1_250
    (fresh := Drawings(trace)).follow(end)
    feed.drawings.follow(end)
    kept, expected = (one.window(end - 800) for one in (feed.drawings, fresh))
    assert [c for c in kept["changes"] if c.seq >= end - 800] == fresh.between(end - 800, end)[
        "changes"
    ]
    assert {c.node: c.figures for c in kept["changes"] if c.seq < end - 800} == {
        c.node: c.figures for c in expected["changes"] if c.seq < end - 800
    }
    assert feed.values.window(1_300, end, None) == FieldHistory(trace).window(1_300, end, None)


def test_figures_that_lag_far_behind_report_their_progress(
    recorder: MessageRecorder, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in {"FOLLOW_S": 0, "FIRST_FOLLOW_S": 0, "LAG_EVENTS": 100}.items():
        monkeypatch.setattr(feed_module, name, value)
    cluster = Cluster(Raft.group(3), engine="sim")
    cluster.run_until(lambda: len(cluster.trace) > 600)
    feed = Feed(cluster, recorder, 1.0)
    feed.sent = len(cluster.trace)
    while feed.drawings.reached < feed.sent:
        feed._sent_at = 0.0  # a batch is due
        feed._push()
    feed.stop()
    *shares, last = (batch.get("loading") for batch in recorder.of("records"))
    assert shares[:2] == [100 / feed.sent, 200 / feed.sent]
    assert last is None

"""Views tell receiving a message from delivering it, and show what a node has held back."""

import json

import pytest

from clusterlab import Message, Network, Node, component, volatile
from clusterlab.core.faults import HoldMessage, ReleaseMessage
from clusterlab.core.trace import Trace
from clusterlab.course.lab_36_broadcast.puzzles import overtake_the_sale
from clusterlab.protocols.broadcast import CausalBroadcast
from clusterlab.protocols.layers import Broadcast, Deliver, Propose
from clusterlab.replay.deliveries import deliveries_in
from clusterlab.replay.drawings import Drawings
from clusterlab.sim import Simulation
from clusterlab.views.chapters import automatic_chapters
from clusterlab.views.feeds.lab_game_feed import position_message
from clusterlab.views.moments import KINDS, Moments
from clusterlab.views.records import records_json
from clusterlab.views.state import State
from clusterlab.views.static.cluster_svg import cluster_svg
from tests.textbook_layers import BestEffort, Dictator, Fifo, Reliable, TotalOrder, group

UNDELIVERED = "not delivered"
HOLDS = "p3 receives “refund”, but doesn't deliver it."
RELEASES = "p3 delivers “sale”, then “refund”, which it held back for 50 ms, until “sale” arrived."
WRITTEN = """(() => {
  const c = view.spaceTime.canvas.getContext("2d"), written = [], fillText = c.fillText;
  c.fillText = (text, ...at) => { written.push(text); fillText.call(c, text, ...at); };
  view.spaceTime.drawing.draw(view.spaceTime.view);
  delete c.fillText;
  return written;
})()"""


class Post(Message):
    text: str
    number: int


class Noting(Node):
    """FIFO broadcast in one class, which reports its deliveries with notes."""

    members: tuple
    sent: int = volatile(0)
    pending: dict = volatile({})
    count: int = volatile(0)

    def on_broadcast(self, src, m):
        self.sent += 1
        self.broadcast(Post(m.payload, self.sent), self.members)

    def on_post(self, src, m):
        self.pending[m.number] = m.text
        while self.count + 1 in self.pending:
            self.count += 1
            self.note("DELIVER", self.pending.pop(self.count))


class Seq(Message):
    number: int
    payload: str


class Sequencing(Noting):
    """Its message carries a payload, but its name doesn't say so."""

    def on_broadcast(self, src, m):
        self.sent += 1
        self.broadcast(Seq(self.sent, m.payload), self.members)

    def on_seq(self, src, m):
        self.on_post(src, Post(m.payload, m.number))


def packing(pack, unpack=tuple):
    """Return a FIFO layer that numbers each payload with `pack(number, payload)`."""

    class Packing(Node):
        members: tuple
        below: BestEffort = component(BestEffort)
        sent: int = volatile(0)
        pending: dict = volatile({})
        count: int = volatile(0)

        def on_broadcast(self, src, m):
            self.sent += 1
            self.trigger(Broadcast((self.id, pack(self.sent, m.payload))), to=self.below)

        def on_deliver(self, src, m):
            number, self.pending[number] = unpack(m.payload[1])
            while self.count + 1 in self.pending:
                self.count += 1
                self.trigger(Deliver(m.sender, self.pending.pop(self.count)))

    return Packing


def unpack_post(packed):
    return packed[0].number, packed[0].text


def overtaken(node_class=Fifo, second="refund"):
    """A run in which p3 has just received the second of two broadcasts, but not yet the first."""
    cluster = Simulation(group(node_class), network=Network(delay_ms=10))
    cluster.invoke("p1", Broadcast("sale"))
    cluster.run(1)
    cluster.apply(HoldMessage(first_to_p3(cluster)))
    cluster.run(19)
    cluster.invoke("p1", Broadcast(second))
    cluster.run(20)
    return cluster


def first_to_p3(cluster):
    return next(event.seq for event in cluster.trace.of("send") if event.data["dst"] == "p3")


def finished(cluster):
    if cluster.trace.of("hold_message"):
        cluster.run(80 - cluster.now_ms)
        cluster.apply(ReleaseMessage(first_to_p3(cluster)))
    cluster.run(200)
    return cluster.trace


def shown(trace, node):
    figures = Drawings(trace).latest()[node]
    return {f["name"]: [i["label"] for i in f["items"]] for f in figures if f["kind"] == "items"}


def captions(trace):
    return [chapter.text for chapter in automatic_chapters(trace)]


@pytest.mark.parametrize("node_class", [Fifo, Noting, Sequencing])
def test_a_node_shows_what_it_holds_back_until_it_delivers_it(node_class):
    cluster = overtaken(node_class)
    assert shown(cluster.trace, "p2") == {"delivered": ["sale", "refund"]}
    assert shown(cluster.trace, "p3") == {"delivered": [], UNDELIVERED: ["refund"]}
    assert UNDELIVERED in cluster_svg(State.of(cluster.trace), trace=cluster.trace)
    assert shown(finished(cluster), "p3") == {"delivered": ["sale", "refund"]}
    assert captions(cluster.trace)[-2:] == [HOLDS, RELEASES]


def test_a_puzzle_has_room_for_deliveries_before_its_first_move():
    trace = overtake_the_sale(CausalBroadcast).trace
    assert Drawings(trace).peers == ["west", "east", "north"]
    assert shown(trace, "north") == {"delivered": []}


@pytest.mark.parametrize("payload", ["consensus", "p1", "sale"])
def test_a_payload_that_equals_a_name_is_not_received_before_it_arrives(payload):
    cluster = Simulation(group(TotalOrder), network=Network(delay_ms=10))
    cluster.link("p3", "p2", delay_ms=200)
    cluster.link("p3", "p1", delay_ms=200)
    cluster.invoke("p3", Broadcast(payload))
    cluster.invoke("p1", Broadcast("refund"))
    cluster.run(100)
    assert shown(cluster.trace, "p2") == {"delivered": ["refund"]}


def test_a_message_that_waits_for_consensus_is_held_back_until_the_decision():
    cluster = Simulation(group(TotalOrder), network=Network(delay_ms=10))
    cluster.invoke("p1", Broadcast("sale"))
    cluster.run(100)
    assert captions(cluster.trace)[-1].endswith("until consensus[1] handed up Decide.")


def test_a_running_view_stops_for_a_hold_and_its_end_but_not_for_other_deliveries():
    trace = finished(overtaken())
    drawings = Drawings(trace)
    drawings.follow(len(trace))
    moments = Moments(drawings, KINDS).follow(len(trace))
    assert [(m.chapter.text, m.ends) for m in moments] == [(HOLDS, False), (RELEASES, True)]


def test_only_the_layer_that_waited_has_a_hold():
    trace = finished(overtaken())
    records = json.loads(records_json(trace.events, trace))
    holds = [(r["node"], r["data"]["title"]) for r in records if "hold" in r["data"]]
    assert holds == [("p3", "Fifo")]


def test_a_later_copy_of_a_delivered_message_is_not_held_back():
    trace = finished(overtaken(Reliable))
    assert len(trace.of("deliver", node="p3")) > 2
    assert not deliveries_in(trace).held


@pytest.mark.parametrize("node_class", [Fifo, Noting, packing(lambda *fields: fields)])
def test_equal_payloads_are_matched_by_occurrence(node_class):
    cluster = overtaken(node_class, second="sale")
    assert shown(cluster.trace, "p3") == {"delivered": [], UNDELIVERED: ["sale"]}
    trace = finished(cluster)
    assert shown(trace, "p3") == {"delivered": ["sale", "sale"]}
    assert captions(trace)[-2:] == [text.replace("refund", "sale") for text in (HOLDS, RELEASES)]


@pytest.mark.parametrize(
    "node_class",
    [
        pytest.param(packing(lambda *fields: fields), id="tuple"),
        pytest.param(packing(lambda n, text: {"n": n, "text": text}, dict.values), id="dict"),
        pytest.param(packing(lambda n, text: (Post(text, n),), unpack_post), id="any field"),
    ],
)
def test_a_payload_is_found_anywhere_in_a_message(node_class):
    assert captions(finished(overtaken(node_class)))[-2:] == [HOLDS, RELEASES]


def test_a_number_is_not_mistaken_for_an_equal_sequence_number():
    cluster = overtaken(packing(lambda *fields: fields), second=1)
    assert shown(cluster.trace, "p3") == {"delivered": [], UNDELIVERED: ["1"]}
    assert [*deliveries_in(finished(cluster)).held.values()] == ["1"]


def test_an_acknowledgment_brings_no_payload():
    class Ack(Message):
        text: str

    class Acknowledging(Noting):
        def on_post(self, src, m):
            super().on_post(src, m)
            self.broadcast(Ack(m.text), self.members)

        def on_ack(self, src, m):
            pass

    assert shown(overtaken(Acknowledging).trace, "p3")[UNDELIVERED] == ["refund"]


class Discarding(Noting):
    def on_post(self, src, m):
        if m.number == self.count + 1:
            super().on_post(src, m)


def test_a_discarded_message_is_not_said_to_be_held_back():
    trace = finished(overtaken(Discarding))
    assert shown(trace, "p3") == {"delivered": ["sale"], UNDELIVERED: ["refund"]}
    assert captions(trace)[-2:] == [HOLDS, "p3 delivers “sale”."]
    assert Drawings(trace).latest()["p3"][-1]["items"][0]["note"] == "received"


def test_a_crash_ends_a_hold():
    cluster = overtaken()
    cluster.kill("p3")
    assert shown(cluster.trace, "p3") == {"delivered": []}


def test_a_hold_is_known_before_the_top_layer_has_delivered_anything():
    cluster = Simulation(group(TotalOrder), network=Network(delay_ms=10))
    cluster.invoke("p2", Broadcast("order"))
    cluster.run(5)
    assert shown(cluster.trace, "p2") == {"delivered": [], UNDELIVERED: ["order"]}
    assert shown(finished(cluster), "p2") == {"delivered": ["order"]}


def test_a_node_that_reports_no_deliveries_is_not_said_to_hold_anything_back():
    class Silent(Noting):
        def on_post(self, src, m):
            self.count += 1

    assert shown(finished(overtaken(Silent)), "p3") == {}


def test_the_messages_of_consensus_are_no_deliveries():
    cluster = Simulation(group(Dictator))
    cluster.invoke("p1", Propose("red"))
    assert not deliveries_in(finished(cluster)).nodes


def test_a_failure_detector_has_captions_and_marks():
    class Watching(Fifo):
        def on_detector_suspects(self, peer):
            pass

    cluster = Simulation(group(Watching), detector="perfect")
    cluster.kill("p1")
    cluster.run(2000)
    assert {"p2 suspects p1.", "p3 suspects p1."} <= set(captions(cluster.trace))
    notes = [r for r in json.loads(records_json(cluster.trace.events)) if r["kind"] == "note"]
    assert [r["data"]["name"] for r in notes] == ["suspects p1"] * 2


def test_a_saved_trace_has_the_same_deliveries(tmp_path):
    trace = finished(overtaken())
    trace.save(tmp_path / "run.jsonl")
    loaded = Trace.load(tmp_path / "run.jsonl")
    assert captions(loaded) == captions(trace)
    assert shown(loaded, "p3") == shown(trace, "p3")


@pytest.mark.long
@pytest.mark.browser
def test_the_diagram_labels_every_delivery_and_says_what_a_hold_waited_for(show_page):
    screen = show_page(finished(overtaken()), start="end", unfold=["diagram"])
    written = screen.js(WRITTEN)
    assert "“refund” held back for 50 ms, until “sale” arrived" in written
    for payload in ("sale", "refund"):
        assert sum(text in (f"delivers {payload}", f"then {payload}") for text in written) == 3
    screen.button("layer").select_option(label="BestEffort")
    screen.wait(100)
    written = screen.js(WRITTEN)
    assert written.count("delivers refund") == 3
    assert not [text for text in written if "held back" in text]


@pytest.mark.long
@pytest.mark.browser
def test_the_diagram_does_not_call_a_discarded_message_held_back(show_page):
    screen = show_page(finished(overtaken(Discarding)), start="end", unfold=["diagram"])
    assert "“refund” received, not delivered" in screen.js(WRITTEN)


@pytest.mark.long
@pytest.mark.browser
def test_the_diagram_labels_overlapping_holds_but_not_a_momentary_one(show_page):
    cluster = overtaken()
    for payload in "ABCDE":
        cluster.invoke("p1", Broadcast(payload))
    cluster.run(69.5 - cluster.now_ms)
    cluster.invoke("p1", Broadcast("late"))
    trace = finished(cluster)
    assert "for under 1 ms" in records_json(trace.events, trace)
    written = show_page(trace, start="end", unfold=["diagram"]).js(WRITTEN)
    assert sum("held back" in text for text in written) == 6


@pytest.mark.long
@pytest.mark.browser
def test_a_run_without_layers_offers_none(show_page):
    screen = show_page(finished(overtaken(Noting)), start="end", unfold=["diagram"])
    assert "“refund” held back for 50 ms, until “sale” arrived" in screen.js(WRITTEN)
    assert screen.button("layer").count() == 0


@pytest.mark.long
@pytest.mark.browser
def test_a_puzzle_keeps_its_start_in_the_diagram_and_offers_no_missing_timer(show_page):
    game = overtake_the_sale(CausalBroadcast)
    screen = show_page(game.trace, message=position_message(game), unfold=["diagram"])
    assert "what happens to it." in screen.page.locator(".cl-gamehead").inner_text()
    for _ in range(5):
        game.deliver(game.messages[0].src, game.messages[0].dst)
        screen.send_to_page({**position_message(game), "to": None})
        screen.wait(3000)
        assert screen.js("view.spaceTime.view.left") <= 0

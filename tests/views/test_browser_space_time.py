"""The space-time diagram: its window, its events and what they changed, and the files it writes."""

import re
import xml.etree.ElementTree as ET
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import expect

from clusterlab import Put
from clusterlab.core.values import Splice
from tests.views.conftest import Bye, Hello, TraceBuilder, sample_run
from tests.views.test_browser import HOSTILE, raft_run_with_faults
from tests.views.test_browser_player import relay

pytestmark = pytest.mark.browser

SVG = "{http://www.w3.org/2000/svg}"


def where(screen: Any, seq: int) -> tuple[float, float]:
    """The position of an event in the page."""
    x, y = screen.js(
        "(b => view.spaceTime.placeOf(view.spaceTime.view, view.timeline.find(given))"
        ".map((v, i) => v + [b.left, b.top][i]))(view.spaceTime.canvas.getBoundingClientRect())",
        seq,
    )
    return x, y


def a_vote() -> tuple[TraceBuilder, int]:
    """A trace with a message that changes the receiver's saved fields and its status."""
    builder = TraceBuilder(("a", "b"))
    builder.add("b", "save", values={"n": 1, "log": (1, 2)})
    builder.set_state("b", "idle", 1)
    builder.at(5).send("b", "a", Bye())
    sent = builder.send("a", "b", Hello(), 5)
    got = builder.at(10).deliver(sent)
    builder.add("b", "save", cause=got, values={"n": 2, "log": Splice(2, (3,))})
    builder.add("b", "state", cause=got, role="busy", epoch=2, label="")
    builder.at(20).add("a", "note", name="end", data=None)
    return builder, got


# ---- events --------------------------------------------------------------------------------------


@pytest.mark.long
def test_clicking_an_event_shows_what_it_changed(show_page: Any) -> None:
    builder, got = a_vote()
    screen = show_page(builder.trace)
    screen.page.mouse.click(*where(screen, got))
    screen.wait(50)
    assert screen.js("view.spaceTime.chosen.seq") == got
    detail = screen.page.locator(".cl-detail")
    expect(detail.locator(".cl-detailwords")).to_have_text(
        "10 ms: b receives Hello(text='hi') from a."
    )
    changes = detail.locator(".cl-changes")
    expect(changes.locator("dt")).to_have_text(["b.n", "b.log", "b.role", "b.epoch"])
    expect(changes.locator("dd")).to_have_text(
        ["1 → 2", "2 items → [3…] 3", "idle → busy", "1 → 2"]
    )
    note = builder.events[-1].seq
    screen.page.mouse.click(*where(screen, note))
    screen.wait(50)
    assert screen.js("view.spaceTime.chosen.seq") == note, "an event that is no message, too"
    expect(changes.locator("dt")).to_have_count(0)
    screen.js("view.goTo(0)")
    screen.button("go-there").click()
    assert screen.js("view.cursor.atMs") == 20
    for seq in (got + 1, got + 2):  # the step's effects show the same changes
        screen.js("view.choose(given)", seq)
        expect(screen.page.locator(".cl-changes dt")).to_have_count(4)

    later = show_page(builder.trace, limit=len(builder.events) - 4)
    later.js("view.choose(given)", got)
    expect(later.page.locator(".cl-changes dd")).to_have_text(
        ["unknown → 2", "2 items → [3…] 3", "idle → busy", "1 → 2"]
    )


@pytest.mark.long
def test_a_pending_operation_lasts_while_a_reply_is_still_possible(show_page: Any) -> None:
    """A client hears nothing more of what was broken off, but of each of several at once."""
    builder = TraceBuilder(clients=("c1", "c2"))
    first, other = Put("x", 1), Put("x", 2)
    for client, answer in (("c1", {}), ("c2", {"operation": other})):
        builder.at(10).add(client, "invoke", operation=first)
        builder.at(500).add(client, "invoke", operation=other)
        builder.at(520).add(client, "return", outcome="ok", value=None, **answer)
    builder.at(9000).add("n1", "note", name="end", data=None)
    screen = show_page(builder.trace)
    assert screen.js("view.model.longestWait()") == ["c2", 8990]
    builder.add("c2", "return", outcome="ok", value=None, operation=first)
    builder.add("c2", "invoke", operation=first)
    builder.at(9010).add("c2", "kill", effects=None)
    builder.at(20000).add("n1", "note", name="end", data=None)
    screen = show_page(builder.trace)
    assert screen.js("view.model.longestWait()") is None
    lanes = "given.map(name => view.history.lanes.get(name).operations.map(o => [o.t1, o.outcome]))"
    assert screen.js(lanes, ["c1", "c2"]) == [
        [[520, "info"], [520, "ok"]],
        [[9000, "ok"], [520, "ok"], [9010, "info"]],
    ]


def test_lost_late_and_duplicate_messages_look_different(show_page: Any) -> None:
    builder = TraceBuilder(("a", "b"))
    for time in range(0, 400, 20):
        sent = builder.at(time).send("a", "b", Hello(), 10)
        builder.at(time + 10).deliver(sent)
    first = builder.at(400).send("a", "b", Hello(), 10)
    copy = builder.add("a", "duplicate", cause=first, dst="b", msg=Hello(), delay_ms=12)
    late = builder.send("a", "b", Hello(), 200)
    builder.at(410).deliver(first)
    builder.at(412).deliver(copy)
    lost = builder.send("b", "a", Hello(), None)
    builder.drop(lost, "lost")
    builder.at(600).deliver(late)
    screen = show_page(builder.trace)
    kinds = screen.js(
        "given.map(seq => (m => [m.copy, m.late, m.end])"
        "(view.history.messages.find(m => m.seq === seq)))",
        [first, copy, late, lost],
    )
    assert kinds == [
        [False, False, "deliver"], [True, False, "deliver"],
        [False, True, "deliver"], [False, False, "lost"],
    ]  # fmt: skip
    dashes = re.findall(r'stroke-dasharray="([^"]*)"', screen.js("view.svgOf('diagram')"))
    assert {"1.5 4", "8 4"} <= set(dashes)


@pytest.mark.long
def test_lanes_show_roles_epochs_and_downtime(show_page: Any) -> None:
    builder = sample_run()
    builder.at(70).add("n4", "restart", disk="keep")
    builder.at(80).set_state("n1", "follower", 3)
    screen = show_page(builder.trace)
    lane = "(l => [l.spans.map(s => [s.t, s.health, s.role]), l.epochs.map(e => [e.t, e.epoch])])"
    assert screen.js(f"{lane}(view.history.lanes.get('n4'))") == [
        [[0, "up", None], [0, "up", "follower"], [30, "dead", None], [70, "up", None]],
        [[0, 1], [30, None]],
    ]
    assert screen.js(f"{lane}(view.history.lanes.get('n1'))")[1] == [[0, 1], [80, 3]]


# ---- its window ----------------------------------------------------------------------------------


@pytest.mark.long
def test_the_last_events_label_is_on_its_left_and_overlaps_no_others(show_page: Any) -> None:
    builder = TraceBuilder(("a", "b"))
    builder.at(2).add("a", "note", name="begun", data=None)
    builder.at(5).add(None, "partition", groups=(("a",), ("b",)))
    builder.add(None, "link", src="a", dst="b", block=True)
    builder.at(18).add("a", "note", name="nearly", data="there, and at length")
    builder.at(19).add("a", "note", name="ended", data="a word or two")
    builder.at(20).add("b", "note", name="over", data=None)
    drawn = ET.fromstring(show_page(builder.trace).js("view.svgOf('diagram')"))
    words = {text.text: text.get("text-anchor") for text in drawn.iter(f"{SVG}text")}
    assert (words["begun"], words["ended a word or two"]) == ("start", "end")
    assert "a | b" in words
    assert not any(word and word.startswith(("nearly", "a → b")) for word in words)


@pytest.mark.long
def test_the_window_is_brushed_clicked_and_zoomed(show_page: Any) -> None:
    screen = show_page(raft_run_with_faults())
    span = screen.js("view.spaceTime.span")
    box = screen.page.locator(".cl-tapecanvas").bounding_box()
    y = box["y"] + box["height"] - 8
    wanted = screen.js("[300, 500].map(x => view.spaceTime.timeAt(x))")
    screen.page.mouse.move(box["x"] + 300, y)
    screen.page.mouse.down()
    screen.page.mouse.move(box["x"] + 500, y)
    expect(screen.page.locator(".cl-brush")).to_be_visible()
    screen.page.mouse.up()
    screen.wait(50)
    shown = screen.js("[view.spaceTime.right - view.spaceTime.span, view.spaceTime.right]")
    assert shown == pytest.approx(wanted, abs=span / 300)
    screen.page.locator(".cl-tapecanvas").focus()
    screen.page.keyboard.press("Escape")
    screen.wait(50)
    assert screen.js("view.spaceTime.span") == pytest.approx(span)
    screen.page.keyboard.press("0")
    screen.wait(50)
    left, right, start, end = screen.js(
        "[view.spaceTime.right - view.spaceTime.span, view.spaceTime.right, view.timeline.from, "
        "view.timeline.to]"
    )
    assert left <= start + 1
    assert right >= end - 1
    wanted = screen.js("view.spaceTime.timeAt(400)")
    screen.page.mouse.click(box["x"] + 400, y)
    assert screen.js("view.cursor.atMs") == pytest.approx(wanted, abs=2), "a click moves the cursor"
    screen.page.mouse.move(box["x"] + 400, box["y"] + 80)
    before = screen.js("[view.spaceTime.timeAt(400), view.spaceTime.span]")
    screen.page.keyboard.down("Control")
    screen.page.mouse.wheel(0, -300)
    screen.page.keyboard.up("Control")
    screen.wait(50)
    at, span = screen.js("[view.spaceTime.timeAt(400), view.spaceTime.span]")
    assert span == pytest.approx(before[1] / 2.718, rel=0.01), "the wheel zooms"
    assert at == pytest.approx(before[0], abs=span / 200), "about the pointer"


# ---- files ---------------------------------------------------------------------------------------


@pytest.mark.long
def test_the_visible_window_is_saved_as_svg(show_page: Any) -> None:
    builder = sample_run()
    builder.at(61).add("n1", "note", name=HOSTILE, data=None)
    screen = show_page(builder.trace)
    for action, name in (("svg", "diagram"), ("svg-stage", "cluster")):
        with screen.page.expect_download() as waiting:
            screen.button(action).click()
        assert waiting.value.suggested_filename == f"{name}-61ms.svg"
        root = ET.fromstring(Path(waiting.value.path()).read_text(encoding="utf-8"))
        found = {element.tag.removeprefix(SVG) for element in root.iter()}
        assert not found & {"image", "foreignObject", "script", "img"}, "nothing but strokes"
        assert len(root.findall(f".//{SVG}path")) > 10
        words = [element.text for element in root.iter(f"{SVG}text")]
        assert {"n1", "n5"} <= set(words)
        assert (HOSTILE in words) is (action == "svg")


@pytest.mark.long
def test_a_message_is_a_line_from_send_to_delivery_in_print_too(show_page: Any) -> None:
    builder, sent = relay()
    screen = show_page(builder.trace)
    lines = screen.js(
        "Object.values(given).map(seq => (l => [l.x1, l.y1, l.x2, "
        "l.y2])(view.spaceTime.tiles.lineOf(view.spaceTime.view, view.history.messages.find(m => "
        "m.seq === seq))))",
        sent,
    )
    times = [
        screen.js("given.map(x => view.spaceTime.timeAt(x))", [x1, x2]) for x1, _, x2, _ in lines
    ]
    assert times == [
        pytest.approx(ends, abs=0.01) for ends in ((10, 20), (12, 22), (20, 30), (30, 40))
    ]
    drawn = screen.js("view.svgOf('diagram')")
    for x1, y1, x2, y2 in lines:
        ends = [f"{round(v * 100) / 100:g}" for v in (x1, y1, x2, y2)]
        assert f"M{ends[0]} {ends[1]}L{ends[2]} {ends[3]}" in drawn

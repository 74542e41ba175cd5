"""Using the topology in a real browser: menus, links, messages, partition lines and layouts."""

import math
import re
from typing import Any

import pytest
from playwright.sync_api import expect

from clusterlab.core.display.markup import Markup
from clusterlab.core.faults import Link
from clusterlab.views import page, records
from clusterlab.views.arrangements import arrange, arrangements
from clusterlab.views.static.layout import lay_out
from tests.views.conftest import FIVE, Hello, Screen, TraceBuilder, sample_run
from tests.views.test_browser import HOSTILE

pytestmark = pytest.mark.browser


def drag(screen: Screen, start: tuple[float, float], end: tuple[float, float]) -> None:
    """Press the mouse at one point of the topology, and move it to another."""
    screen.page.mouse.move(*screen.in_page(*start))
    screen.page.mouse.down()
    screen.page.mouse.move(*screen.in_page(*end))


def items(screen: Screen) -> list[str]:
    """The texts of the items in the open menu."""
    return list(screen.page.get_by_role("menuitem").all_inner_texts())


@pytest.mark.long
def test_the_node_menu_offers_every_node_fault(show_page: Any) -> None:
    screen = show_page(sample_run().trace, live=True)
    menu, item = screen.page.get_by_role("menu"), screen.page.get_by_role("menuitem")
    screen.node("n1").click(button="right")
    expect(screen.page.get_by_role("menu", name="n1")).to_be_visible()
    assert items(screen)[:5] == ["Kill", "Pause", "Isolate", "Time out now", "Link to …"]
    item.get_by_text("Clock 500 ms ahead").click()
    expect(menu).to_have_count(0)
    screen.node("n4").click(button="right")
    assert items(screen)[:2] == ["Restart", "Restart without its disk"]
    empty = item.get_by_text("Restart without its disk")
    expect(empty).to_have_attribute("title", re.compile("durable state.*new name"))
    empty.click()
    assert screen.sent == [
        {"do": "skew", "offset_ms": 500, "rate": 1, "node": "n1"},
        {"do": "restart", "disk": "lose", "node": "n4"},
    ]

    # And with keys alone, also for a link between two nodes.
    keyboard = screen.page.keyboard
    screen.node("n1").focus()
    keyboard.press("Enter")
    expect(screen.page.get_by_role("menuitem", name="Kill")).to_be_focused()
    keyboard.press("Escape")
    expect(menu).to_have_count(0)
    expect(screen.node("n1")).to_be_focused()
    for key in ("Enter", "ArrowUp", "ArrowDown", "ArrowDown", "Enter"):
        keyboard.press(key)
    assert screen.sent == [{"do": "pause", "node": "n1"}]
    expect(screen.node("n1")).to_be_focused()
    keyboard.press("Enter")
    item.get_by_text("Link to …").press("Enter")
    assert "select the other node" in screen.status
    for key in ("ArrowRight", "ArrowRight", "Enter"):
        keyboard.press(key)
    expect(screen.page.get_by_role("menu", name="n1 ↔ n3")).to_be_visible()
    assert "Heal this link" not in items(screen)
    item.get_by_text("Block n3 → n1").press("Enter")
    assert screen.sent == [{"do": "link", "src": "n3", "dst": "n1", "block": True}]


@pytest.mark.long
def test_links_and_messages_can_be_selected_with_the_mouse(show_page: Any) -> None:
    builder = sample_run()
    builder.add(None, "link", **Link("n1", "n3", delay_ms=(200, 400)).data())
    screen = show_page(builder.trace, live=True)
    words = screen.page.locator('.cl-link[data-src="n1"] .cl-linkwords')
    expect(words).to_have_text("takes 200 to 400 ms")
    way = screen.js("view.stage.routeOf('n1', 'n3')")
    x, y = (way[a] + (way[b] - way[a]) * 0.3 for a, b in (("x1", "x2"), ("y1", "y2")))
    screen.page.mouse.click(*screen.in_page(x, y), button="right")
    expect(screen.page.get_by_role("menu", name="n1 ↔ n3")).to_be_visible()
    screen.page.get_by_role("menuitem", name="Heal this link").click()
    assert screen.sent == [{"do": "link", "src": "n1", "dst": "n3", "both": True}]

    sent = next(e.seq for e in builder.trace.of("send") if e.data["dst"] == "n3")
    screen.page.mouse.click(*screen.in_page(*screen.flight(sent)))
    assert screen.sent == [{"do": "hold", "message": sent}]
    builder.at(61).add(None, "hold_message", message=sent)
    screen.send_events(builder.events[-1:], 61)
    before = screen.flight(sent)
    builder.at(90).add("n1", "note", name="later", data=None)
    screen.send_events(builder.events[-1:], 90)
    assert screen.flight(sent) == before, "what is held stands still"
    screen.page.mouse.click(*screen.in_page(*before), button="right")
    assert items(screen) == ["Release", "Drop", "Duplicate"]
    screen.page.get_by_role("menuitem", name="Drop").click()
    screen.page.mouse.click(*screen.in_page(*before))
    assert screen.sent == [{"do": "drop", "message": sent}, {"do": "release", "message": sent}]


@pytest.mark.long
def test_messages_can_be_selected_by_keyboard_and_their_outcome_is_announced(
    show_page: Any, builder: TraceBuilder
) -> None:
    builder.at(10)
    first = builder.send("n1", "n3", Hello(), 40.0)
    builder.add("n1", "duplicate", cause=first, dst="n3", msg=Hello(), delay_ms=60.0)
    builder.at(14).add(None, "hold_message", message=first)
    screen = show_page(builder.trace, live=True)
    spot = screen.page.locator(".cl-spot")
    spot.focus()
    screen.wait(50)
    expect(screen.page.locator(".cl-stage .cl-tip")).to_contain_text("Hello(text='hi')")
    announcements = []
    for _ in range(2):
        announcements.append(spot.get_attribute("aria-label"))
        screen.page.keyboard.press("ArrowRight")
    assert announcements == [
        "n1 → n3  (held): Hello(text='hi'), 1 of 2 in flight",
        "n1 → n3  (duplicate): Hello(text='hi'), 2 of 2 in flight",
    ]
    x, y = screen.flight(first)
    assert screen.pixels(round(x) - 10, round(y))[3] > 0, "bars stand beside what is held"
    screen.page.keyboard.press("Enter")
    assert items(screen) == ["Release", "Drop", "Duplicate"]


@pytest.mark.long
def test_link_fault_labels_are_beside_the_link_and_never_truncated(show_page: Any) -> None:
    builder = TraceBuilder(["bank"], ["shop"])
    for src, dst in (("shop", "bank"), ("bank", "shop")):
        faults = Link(src, dst, loss=0.2, duplicate=0.2, reorder=0.4)
        builder.add(None, "link", **faults.data())
    screen = show_page(builder.trace)
    for width in (1000, 420):
        screen.page.set_viewport_size({"width": width, "height": 900})
        screen.wait(1000)
        stage = screen.page.locator(".cl-stage").bounding_box()
        words = screen.page.locator(".cl-linkwords")
        expect(words).to_have_count(6)
        boxes = [label.bounding_box() for label in words.all()]
        assert all(stage["x"] <= box["x"] for box in boxes)
        assert all(box["x"] + box["width"] <= stage["x"] + stage["width"] for box in boxes)
        way = screen.js("view.stage.routeOf('shop', 'bank')")
        dx, dy = way["x2"] - way["x1"], way["y2"] - way["y1"]
        for box in boxes:
            x = box["x"] + box["width"] / 2 - stage["x"] - way["x1"]
            y = box["y"] + box["height"] / 2 - stage["y"] - way["y1"]
            assert abs(x * dy - y * dx) / math.hypot(dx, dy) > 10, "no message runs through it"


@pytest.mark.long
def test_dragging_a_line_across_the_view_creates_a_partition(show_page: Any) -> None:
    screen = show_page(sample_run().trace, live=True)
    places = screen.js("Object.fromEntries(view.stage.places)")
    del places["c1"]  # it stays connected, as it does when servers are clicked
    x = (places["n1"][0] + places["n2"][0]) / 2
    drag(screen, (x, 20), (x, 360))
    groups = [{n for n, (at, _) in places.items() if (at > x) == right} for right in (True, False)]
    words = screen.page.locator(".cl-cutwords").text_content()
    assert [set(side.split()) for side in words.split(" | ")] == groups, "told before it is done"
    expect(screen.node("n2")).to_have_attribute("data-side", "one")
    assert screen.sent == []
    screen.page.mouse.up()
    (command,) = screen.sent
    assert [set(group) for group in command["groups"]] == groups
    screen.wait(50)
    screen.page.locator('[data-tool="cut"]').click()
    drag(screen, (5, 5), (30, 5))
    screen.page.mouse.up()
    screen.node("n1").click()
    assert screen.sent == [], "a line beside all nodes cuts nothing, nor does a click"
    screen.node("n1").focus()
    drag(screen, (480, 20), (480, 360))
    screen.page.keyboard.press("Escape")
    screen.page.mouse.up()
    assert screen.sent == [], "it was given up"


@pytest.mark.extra
def test_nodes_and_partition_lines_match_the_python_layouts(show_page: Any) -> None:
    groups = (("n1", "n3"), ("n2", "n4", "n5"))
    builder = sample_run()
    builder.add(None, "partition", groups=groups)
    screen = show_page(builder.trace)
    for layout in ("line", "tree", "force"):
        screen.page.get_by_label("layout", exact=True).select_option(layout)
        screen.page.clock.run_for(1000)  # they move there frame by frame
        width = screen.js("view.stage.width")
        laid = lay_out(FIVE, groups, width, 380, arrange(layout, FIVE, builder.trace))
        for name, place in laid.positions.items():
            assert screen.js("view.stage.places.get(given)", name) == pytest.approx(place, abs=0.2)
        assert screen.js("view.stage.layout.radius") == pytest.approx(laid.radius, abs=0.1)
        walls = [point for wall in screen.js("view.stage.walls") for point in wall]
        expected = [point for wall in laid.partition_lines for point in wall]
        assert len(walls) == len(expected)
        for point, place in zip(walls, expected, strict=True):
            assert point == pytest.approx(place, abs=0.5)


@pytest.mark.long
def test_regions_are_boxes_with_escaped_names_and_room_for_labels(show_page: Any) -> None:
    builder = TraceBuilder(["n1", "n2"])
    for name in ("n1", "n2"):
        builder.set_state(name, "replica", None, f"{name} has 7")
    screen = show_page(builder.trace)
    regions = arrangements({HOSTILE: ["n1"], "us": ["n2"]}, ["n1", "n2"])
    screen.send_to_page({**screen.js("view.past"), **regions, "to": None})
    screen.wait(1000)
    expect(screen.page.locator(".cl-regionname")).to_have_text([HOSTILE, "us"])
    expect(screen.page.locator("img")).to_have_count(0)
    screen.page.set_viewport_size({"width": 500, "height": 900})
    screen.wait(1000)
    expect(screen.page.locator(".cl-tag .cl-label")).to_have_text(["n1 has 7", "n2 has 7"])


def test_a_fault_without_a_description_is_shown_by_its_name(
    show_page: Any, builder: TraceBuilder, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This happens when a fault is added without a description in the views."""
    monkeypatch.setattr(records, "FAULT_KINDS", {*records.FAULT_KINDS, "sun_flare"})
    script = page.script("page").replace('"faults":[', '"faults":["sun_flare",')
    monkeypatch.setattr(page, "script", lambda _: Markup(script))
    seq = builder.at(20).add("n1", "sun_flare", size=3)
    screen = show_page(builder.trace)
    screen.js("view.goTo(given)", seq)
    assert screen.status == "20 ms: n1 sun flare (size 3)."
    assert "sun flare (size 3)" in screen.js("view.svgOf('diagram')")

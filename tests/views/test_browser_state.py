"""The state panel in a browser: fields, logs, changes, comparisons, and text that stays text."""

import xml.etree.ElementTree as ET
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from playwright.sync_api import expect

from clusterlab import Message, Node, Trace, durable, volatile
from clusterlab.sim import Simulation
from clusterlab.views.values import FieldHistory
from tests.views.conftest import Screen
from tests.views.test_browser import HOSTILE

pytestmark = pytest.mark.browser

DATA = "cells => cells.map(cell => ({...cell.dataset}))"


class Entry(NamedTuple):
    epoch: int
    text: str


class Write(Message):
    epoch: int
    text: str


class LogNode(Node):
    """A node that appends the lines it receives to its log."""

    lines: tuple[Entry, ...] = durable(())
    name: str = durable("nobody")
    heard: int = volatile(0)

    def on_write(self, src: str, m: Write) -> None:
        self.lines += (Entry(m.epoch, m.text),)
        self.name = m.text
        self.heard += 1

    def marks(self) -> dict[str, dict[str, int]]:
        return {"lines": {"sealed": max(0, len(self.lines) - 1), "read": self.heard // 2}}


class Sender(Node):
    """A node that sends lines to the scribes, one after another."""

    to: tuple[str, ...]

    def on_start(self) -> None:
        for number, name in enumerate(self.to):
            for epoch in range(1, 3 + number):
                self.send(name, Write(epoch, f"{name}:{epoch}"))


@pytest.fixture(scope="module")
def run() -> Trace:
    """The trace of two nodes: a writes two lines, and b writes three and crashes."""
    cluster = Simulation([LogNode("a"), LogNode("b"), Sender("t", to=("a", "b"))], seed=1)
    cluster.run(200)
    cluster.kill("b")
    cluster.run(100)
    return cluster.trace


def written(*lines: Write) -> Trace:
    """The trace of a scribe who receives these lines."""
    trace = Trace(servers=[HOSTILE])
    trace.append(0, HOSTILE, "start", {})
    for number, line in enumerate(lines):
        trace.append(number, HOSTILE, "deliver", {"src": "t", "msg": line})
    trace.nodes = (LogNode(HOSTILE),)
    return trace


Open = Callable[..., Screen]


@pytest.fixture
def show_state(show_page: Open) -> Open:
    """A function that opens a page with the state panel unfolded."""

    def open_panel(trace: Trace, **options: Any) -> Screen:
        screen = show_page(trace, **options)
        screen.page.locator("[data-unfold=state]").click()
        screen.wait(300)
        return screen

    return open_panel


def cell(screen: Screen, node: str, field: str) -> Any:
    return screen.page.locator(f'.cl-fields td[data-node="{node}"][data-field="{field}"]')


def entries(screen: Screen, node: str) -> list[str]:
    row = screen.page.locator(f'.cl-log tr[data-node="{node}"] td[data-index]')
    return list(row.evaluate_all("cells => cells.map(c => c.firstChild?.data).filter(Boolean)"))


def marked(screen: Screen, css_class: str) -> set[tuple[str, str]]:
    """The nodes and fields of the cells in the table that have this mark."""
    cells = screen.page.locator(f".cl-fields td[data-{css_class}]").evaluate_all(DATA)
    return {(cell["node"], cell["field"]) for cell in cells}


def moment(screen: Screen, trace: Trace, number: int) -> None:
    """Move the cursor to just after a line has come to a."""
    screen.js("view.goTo(given)", trace.of("deliver", node="a")[number].seq)
    screen.wait(300)


@pytest.mark.long
def test_the_table_has_every_field_follows_the_cursor_and_shows_full_values(
    show_state: Open, run: Trace
) -> None:
    screen = show_state(run, values=FieldHistory(run).saved(0))
    for node, field, text in (
        ("a", "name", "'a:2'"), ("a", "heard", "2"), ("b", "name", "'b:3'"), ("b", "heard", "gone"),
    ):  # fmt: skip
        expect(cell(screen, node, field)).to_have_text(text)
    expect(screen.page.locator(".cl-fields th[data-health=dead]")).to_contain_text("crashed")
    lefts = "cells => cells.map(cell => cell.getBoundingClientRect().left)"
    head, row = (screen.page.locator(f".cl-fields {part} tr").first for part in ("thead", "tbody"))
    assert head.locator("> *").evaluate_all(lefts) == row.locator("> *").evaluate_all(lefts)

    tooltip = screen.page.locator(".cl-whole")
    cell(screen, "a", "name").hover()
    expect(tooltip).to_contain_text("a.name = 'a:2'; was 'a:1' until event")
    cell(screen, "a", "name").focus()
    screen.page.keyboard.press("ArrowRight")
    expect(tooltip).to_contain_text("b.name = 'b:3'")
    for _ in range(3):
        screen.page.keyboard.press("ArrowDown")
    expect(tooltip).to_contain_text("b.lines 2: Entry(epoch=2, text='b:2')")
    expect(screen.page.locator(".cl-scroll [tabindex='0']")).to_have_count(1)

    moment(screen, run, 0)
    expect(cell(screen, "a", "name")).to_have_text("● 'a:1'")
    assert marked(screen, "changed") == {("a", "name"), ("a", "heard")}

    # A moment is pinned, and compared with a later one.
    screen.page.locator("[data-do=pin]").click()
    moment(screen, run, 1)
    expect(cell(screen, "a", "name")).to_have_attribute("data-differs", "")
    cell(screen, "a", "name").hover()
    expect(tooltip).to_contain_text("differs from 'a:1'")
    expect(screen.page.locator(".cl-statenote")).to_contain_text("Compared with")
    moment(screen, run, 0)
    expect(cell(screen, "a", "name")).not_to_have_attribute("data-differs", "")


@pytest.mark.long
def test_logs_are_rows_of_numbered_cells_that_can_be_compared_and_saved(
    show_state: Open, run: Trace
) -> None:
    screen = show_state(run, values=FieldHistory(run).saved(0))
    assert entries(screen, "a") == ["1", "2"]
    assert entries(screen, "b") == ["1", "2", "3"]
    row = screen.page.locator('.cl-log tr[data-node="a"]')
    expect(row.locator(".cl-marks")).to_have_text("sealed 1read 1")
    marks = [data.get("marks") for data in row.locator("td[data-index]").evaluate_all(DATA)]
    assert marks == ["12", None, None]
    grounds = row.locator("td[data-index]").evaluate_all(
        "cells => cells.map(cell => cell.style.background)"
    )
    assert len(set(grounds[:2])) == 2

    with screen.page.expect_download() as waiting:
        screen.button("svg-state").click()
    assert waiting.value.suggested_filename == "state-200ms.svg"
    root = ET.fromstring(Path(waiting.value.path()).read_text(encoding="utf-8"))
    words = [element.text for element in root.iter("{http://www.w3.org/2000/svg}text")]
    shown = screen.page.locator(".cl-scroll td").all_inner_texts()
    assert {text for text in shown if text and " " not in text} <= set(words)
    drawn = {element.get("fill") for element in root.iter("{http://www.w3.org/2000/svg}rect")}
    assert len(drawn) > 3, "the cells of a log have colors"

    screen.page.locator("[data-do=compare]").select_option("a")
    screen.wait(300)
    assert marked(screen, "differs") >= {("b", "name"), ("b", "heard")}
    assert "a" not in {node for node, _ in marked(screen, "differs")}
    logs = screen.page.locator(".cl-log td[data-differs]").evaluate_all(DATA)
    assert [log["index"] for log in logs] == ["1", "2", "3"]
    moment(screen, run, 1)
    signs = ET.fromstring(screen.js("view.svgOf('state')")).itertext()
    assert {"●", "≠"} <= set(signs), "those of a log stand at the edges of its cells"

    rest = max(event.seq for event in run.of("deliver")) + 1
    later = show_state(run, values=FieldHistory(run).saved(rest))
    later.js("view.goTo(given)", rest)
    later.wait(300)
    assert entries(later, "a") == ["1", "2"]
    expect(later.page.locator(".cl-log td[data-changed]")).to_have_count(0)


@pytest.mark.long
def test_a_long_log_shows_its_newest_entries_and_values_stay_text(show_state: Open) -> None:
    lines = [Write(number % 9, f"{HOSTILE}{number}") for number in range(300)]
    trace = written(*lines)
    screen = show_state(trace, values=FieldHistory(trace).saved(250))
    last = screen.page.locator(".cl-log td[data-index]").last
    expect(last).to_have_attribute("data-index", "300")
    expect(last).to_have_attribute("title", f"Entry(epoch=2, text='{HOSTILE}299')")
    assert 6 <= len(entries(screen, HOSTILE)) < 40
    expect(screen.page.locator(".cl-log caption")).to_contain_text("starting at entry")
    expect(screen.page.locator(".cl-fields td[data-field=name]")).to_contain_text(HOSTILE[:20])
    last.hover()
    expect(screen.page.locator(".cl-whole")).to_contain_text(HOSTILE)
    shown = len(entries(screen, HOSTILE))
    screen.page.set_viewport_size({"width": 600, "height": 800})
    screen.wait(300)
    expect(screen.page.locator(".cl-log td[data-index]")).not_to_have_count(shown)
    expect(screen.page.locator("img")).to_have_count(0)


@pytest.mark.long
def test_long_values_that_start_alike_still_look_different(show_state: Open) -> None:
    trace = Trace(servers=["a", "b"])
    trace.nodes = tuple(LogNode(name) for name in "ab")
    for name in "ba":  # processes start in any order
        trace.append(1, name, "start", {})
        trace.append(1, name, "deliver", {"src": "t", "msg": Write(1, "x" * 80 + name)})
    screen = show_state(trace, values=FieldHistory(trace).saved(0))
    for name in "ab":
        expect(cell(screen, name, "name")).to_contain_text(f"…{name}'")
    expect(screen.page.locator(".cl-fields thead th")).to_have_text(["field", "a", "b"])


# ---- where the values come from ------------------------------------------------------------------


def answer(screen: Screen, values: FieldHistory) -> list[dict[str, Any]]:
    """Answer the page's requests for values, as the kernel does; returns the requests."""
    requests = [request for request in screen.sent if request["do"] == "values"]
    for request in requests:
        screen.send_to_page(values.answer(request))
    screen.wait(400)
    return requests


@pytest.mark.long
def test_values_are_requested_when_the_panel_opens_and_then_continuously(show_state: Open) -> None:
    cluster = Simulation([LogNode("a"), Sender("t", to=("a",))], seed=1)
    values = FieldHistory(cluster.trace)
    screen = show_state(cluster.trace, live=True)
    expect(screen.page.locator(".cl-statenote")).to_have_text("Waiting for the kernel …")
    (request,) = answer(screen, values)
    assert request["from"] == 0
    expect(cell(screen, "a", "name")).to_have_text("'nobody'")
    assert answer(screen, values) == [], "it has them all"
    begin = len(cluster.trace)
    cluster.run(300)
    screen.send_events(cluster.trace.events[begin:], cluster.now_ms)
    (request,) = answer(screen, values)
    assert request["onwards"]
    expect(cell(screen, "a", "name")).to_contain_text("'a:2'")
    assert entries(screen, "a") == ["1", "2"]


def test_a_trace_without_node_classes_explains_how_to_see_more(
    show_state: Open, run: Trace
) -> None:
    bare = Trace(**run.meta)
    bare.events = run.events
    screen = show_state(bare, values=FieldHistory(bare).saved(0))
    expect(cell(screen, "a", "name")).to_have_text("'a:2'")
    expect(cell(screen, "a", "heard")).to_have_count(0)
    expect(screen.page.locator(".cl-statenote")).to_contain_text("show(trace, nodes=...)")

"""The side panel and the strip, in a page with the same structure as a JupyterLab notebook."""

from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import expect

from clusterlab.views.page import page as page_of
from clusterlab.views.page import replay_message
from clusterlab.views.records import records_json
from tests.views.conftest import sample_run

pytestmark = pytest.mark.browser

# The view is the first cell's output. The cells below it can be typed in.
NOTEBOOK = """(() => {
  const panel = document.createElement("div"), book = document.createElement("div");
  panel.className = "jp-NotebookPanel";
  panel.style = "position: fixed; inset: 0; display: flex; flex-direction: column";
  panel.innerHTML = "<div>toolbar</div><div class=jp-Notebook></div>";
  panel.lastChild.style = "flex: 1; min-height: 0";
  book.className = "jp-WindowedPanel-outer";
  book.style = "height: 100%; overflow: auto";
  panel.lastChild.append(book);
  document.body.append(panel);
  book.append(document.getElementById("clusterlab"));
  for (const height of given) {
    const cell = document.createElement("div");
    cell.className = "jp-Cell";
    cell.innerHTML = '<div class="jp-Cell-inputWrapper"><textarea></textarea></div>';
    cell.querySelector("textarea").style = `display: block; width: 100%; height: ${height}px`;
    cell.addEventListener("focusin", () => {
      document.querySelector(".jp-mod-active")?.classList.remove("jp-mod-active");
      cell.classList.add("jp-mod-active");
    });
    book.append(cell);
  }
})()"""


SIDE, STRIP, CELLS = ".clusterlab-side", ".cl-dock", ".jp-WindowedPanel-outer"


@pytest.fixture
def notebook(show_page):
    """Return a function that opens a notebook of the given size with a live view."""

    def open_notebook(width=1300, height=680):
        screen = show_page(sample_run().trace, live=True, unfold=[])
        screen.page.set_viewport_size({"width": width, "height": height})
        screen.js(NOTEBOOK, [700, 700, 100])
        screen.wait(200)
        return screen

    return open_notebook


def box(screen, selector):
    return screen.page.locator(selector).bounding_box()


def scroll(screen, share):
    screen.page.locator(CELLS).evaluate("(c, s) => { c.scrollTop = s * c.scrollHeight; }", share)


# Stands in for Plotly, whose script takes seconds to load. It too measures a chart only on request.
CHART = """(() => {
  const chart = document.createElement("div");
  chart.className = "js-plotly-plot";
  chart.innerHTML = '<svg class="main-svg" height="50"></svg>';
  document.querySelector(".jp-WindowedPanel-outer").append(chart);
  const resize = (plot) => plot.firstChild.setAttribute("width", plot.clientWidth);
  window.Plotly = { Plots: { resize } };
  resize(chart);
})()"""


@pytest.mark.long
def test_a_chart_follows_the_width_of_the_cells_even_if_it_was_hidden(notebook):
    screen = notebook()
    screen.js(CHART)
    chart = screen.page.locator(".js-plotly-plot")
    widths = []
    for control, display in (("close", "block"), ("beside", "none")):
        chart.evaluate("(chart, display) => { chart.style.display = display; }", display)
        screen.page.locator(f"[data-do={control}]").dispatch_event("click")
        screen.wait(200)
        widths += [chart.evaluate("(chart) => ((chart.style.display = ''), chart.clientWidth)")]
        expect(chart.locator("svg")).to_have_attribute("width", str(widths[-1]))
    assert widths[1] < widths[0]


@pytest.mark.long
def test_an_answer_takes_room_from_the_cells_until_the_panel_is_gone(notebook):
    screen = notebook()
    cells, stage = box(screen, CELLS), box(screen, ".cl-stage")
    screen.js("Object.assign(view.past, {why: true}) && view.why.toggle()")
    screen.wait(200)
    shorter, answer = box(screen, CELLS), box(screen, ".cl-why")
    assert shorter["y"] + shorter["height"] <= answer["y"]
    assert answer["x"] + answer["width"] <= stage["x"]
    assert box(screen, ".cl-stage") == stage
    screen.js("view.dock.setSubject(false)")
    assert screen.page.locator(".cl-why").is_hidden()
    assert box(screen, CELLS)["height"] == cells["height"]


@pytest.mark.long
def test_a_wide_notebook_has_the_cluster_beside_its_cells(notebook):
    screen = notebook()
    cells, side, stage = (box(screen, part) for part in (CELLS, SIDE, ".cl-stage"))
    assert cells["x"] + cells["width"] <= side["x"] + 1
    assert stage["width"] * stage["height"] > 0.5 * side["width"] * side["height"]
    expect(
        screen.page.locator(".cl-dockhead").get_by_text("n2 is leader · n4 is down")
    ).to_be_visible()
    expect(screen.page.locator(".cl-slider")).to_be_in_viewport(ratio=0.9)


@pytest.mark.long
def test_the_nodes_and_the_time_slider_stay_in_view_whatever_is_opened(notebook):
    screen = notebook(height=660)
    screen.page.locator("[data-unfold=details]").click()
    for section, part in (("diagram", ".cl-tape"), ("state", ".cl-state .cl-bar"), ("tools", "")):
        screen.page.locator(f"[data-unfold={section}]").click()
        screen.wait(200)
        for selector in filter(None, (part, ".cl-stage", ".cl-slider", ".cl-dockhead")):
            expect(screen.page.locator(selector)).to_be_in_viewport(ratio=0.95, timeout=5000)


@pytest.mark.long
@pytest.mark.parametrize(("width", "place"), [(1300, SIDE), (800, STRIP)])
def test_keys_after_a_click_go_to_the_view_except_shift_enter(notebook, width, place):
    screen = notebook(width)
    page, cell = screen.page, screen.page.locator("textarea").last
    cell.press_sequentially("mine")
    expect(page.locator(place)).to_be_visible()
    screen.wait(200)
    screen.js("document.addEventListener('keydown', (e) => (window.heard ??= []).push(e.key))")
    screen.node("n2").click()
    for key in ("Control+z", "Meta+z", "Control+Shift+Z", "x"):
        page.keyboard.press(key)
    assert screen.sent == [{"do": "kill", "node": "n2"}, {"do": "undo"}, {"do": "undo"}]
    screen.node("n1").click(button="right")
    page.get_by_role("menuitem", name="Clock 500 ms ahead").click()
    page.keyboard.press("Control+z")
    assert [command["do"] for command in screen.sent] == ["skew", "undo"]
    screen.node("n1").click(button="right")
    page.keyboard.press("Shift+Enter")  # runs a cell, and must never choose a menu item
    assert (screen.sent, screen.js("window.heard")) == ([], ["Enter"])
    expect(cell).to_have_value("mine")


@pytest.mark.long
def test_a_restarting_node_is_marked_as_starting(notebook):
    screen = notebook()
    message = {"type": "records", "records": "[]", "clients": [], "now_ms": 60}
    for starting, health, word in ((["n4"], "starting", "starting"), ([], "dead", "crashed")):
        screen.send_to_page({**message, "starting": starting})
        screen.wait(200)
        expect(screen.node("n4")).to_have_attribute("data-health", health)
        expect(screen.page.locator(".cl-tags").get_by_text(word)).to_be_visible()


def test_a_node_that_was_starting_at_a_checkpoint_is_later_drawn_as_crashed(notebook):
    screen, run = notebook(), sample_run()
    message = {"type": "records", "records": "[]", "clients": [], "now_ms": 60, "starting": ["n4"]}
    screen.send_to_page(message)
    screen.wait(200)
    known = len(run.events)
    for at_ms in range(61, 1161):  # the view keeps a checkpoint every 1,000 records
        run.at(at_ms).set_state("n1", "follower", at_ms)
    screen.send_to_page({**message, "records": records_json(run.events[known:]), "now_ms": 1161})
    screen.wait(3000)
    expect(screen.node("n4")).to_have_attribute("data-health", "starting")
    screen.send_to_page({**message, "now_ms": 1161, "starting": []})
    screen.wait(1000)
    screen.js("view.goToTime(1100)")
    screen.wait(200)
    expect(screen.node("n4")).to_have_attribute("data-health", "dead")


@pytest.mark.long
def test_the_side_panel_works_by_keyboard(notebook):
    screen = notebook()
    page, link = screen.page, screen.button("to-cluster")
    link.press("Enter")
    page.keyboard.press("ArrowRight")
    page.keyboard.press("k")
    assert screen.sent == [{"do": "kill", "node": "n2"}]
    page.keyboard.press("Escape")
    expect(link).to_be_focused()
    screen.button("close").press("Enter")
    expect(page.locator(f"{CELLS} .cl-node")).to_have_count(6)
    assert box(screen, CELLS)["width"] == 1300
    screen.button("beside").press("Enter")
    expect(page.locator(f"{SIDE} .cl-node")).to_have_count(6)


@pytest.mark.long
def test_a_narrow_notebook_ends_above_a_strip_while_the_view_is_scrolled_away(notebook):
    screen = notebook(900)
    scroll(screen, 1)
    strip = screen.page.locator(STRIP)
    expect(strip).to_be_visible()
    for width, height, form in ((900, 500, "line"), (450, 900, "strip")):
        screen.page.set_viewport_size({"width": width, "height": height})
        screen.wait(200)
        expect(strip).to_have_attribute("data-form", form)
        expect(screen.node("n1")).to_be_visible()  # or the keyboard couldn't reach it
        cells = box(screen, CELLS)
        assert cells["y"] + cells["height"] <= box(screen, STRIP)["y"] + 1
        expect(screen.button("close")).to_be_in_viewport(ratio=1)
    scroll(screen, 0)
    expect(strip).to_have_count(0)
    expect(screen.page.locator(".cl-scene .cl-node")).to_have_count(6)


@pytest.mark.long
def test_the_side_panel_shows_the_newest_cluster_that_is_running(notebook):
    screen = notebook()
    screen.js(
        """(() => {
          const place = document.createElement("div");
          document.querySelector(".jp-Cell").after(place);
          window.other = new view.constructor(window.clusterlab.channel, place);
        })()"""
    )
    screen.wait(200)
    assert screen.js("[view.dock.place, window.other.dock.place]") == ["cell", "side"]
    screen.js("window.other.close()")
    assert screen.js("view.dock.place") == "side"
    screen.send_to_page({"type": "stopped"})
    expect(screen.page.locator(SIDE)).to_have_count(0)
    assert box(screen, CELLS)["width"] == 1300


@pytest.mark.long
@pytest.mark.parametrize(("width", "place"), [(1300, SIDE), (800, STRIP)])
def test_a_cluster_stays_in_its_cell_while_another_run_is_the_subject(notebook, width, place):
    screen = notebook(width)
    scroll(screen, 1)
    for is_subject in (True, False, True):
        screen.js("void (view.channel.get = () => ({ is_subject: given }))", is_subject)
        screen.js("view.dock.onSubject()")
        expect(screen.page.locator(place)).to_have_count(int(is_subject))


# JupyterLab lets the browser hold only the active cell still, which here is the last one.
CARDS = """document.querySelector(".jp-WindowedPanel-outer").insertAdjacentHTML("afterbegin", `
  <style>.jp-Cell:not(.jp-mod-active) { overflow-anchor: none; }</style>
  <div class="jp-Cell"><div id="above" style="height: 400px"></div></div>
  <div class="jp-Cell">
    <div class="jp-OutputArea-child"><input id="slider" type="range"></div>
    <div id="below" style="height: 100px"></div>
  </div>
  <div class="jp-Cell jp-mod-active" style="height: 900px"></div>`)"""
GROW = """(card) => new Promise((done) => {
  card.style.height = `${card.offsetHeight + 100}px`;
  new ResizeObserver(() => done()).observe(card);
})"""


@pytest.mark.long
@pytest.mark.parametrize("card", ["#above", "#below"])
def test_a_slider_stays_under_the_mouse_when_a_card_grows(notebook, card):
    screen = notebook()
    screen.js(CARDS)
    screen.wait(2500)
    screen.page.locator(CELLS).evaluate("cells => { cells.scrollTop = 300; }")
    screen.page.locator("#slider").click()
    before = box(screen, "#slider")
    screen.page.locator(card).evaluate(GROW)
    assert box(screen, "#slider") == before


PLACE = '<div id="clusterlab"></div>'
TALL = f"""<div class="jp-NotebookPanel"><div id="book" style="height: 300px; overflow: auto">
<div class="jp-Cell"><div class="jp-Cell-outputWrapper">{PLACE}</div></div>
<div class="jp-Cell jp-mod-active" tabindex="0" style="height: 4000px">a tall cell</div></div></div>
<script>addEventListener("load", () => {{ book.scrollTop = 2500; }});</script>"""


@pytest.mark.long
@pytest.mark.parametrize("goes_on", [False, True])
def test_the_page_scrolls_back_to_a_new_view_unless_the_learner_has_moved_on(
    chromium: Any, tmp_path: Path, goes_on: bool
) -> None:
    path = tmp_path / "book.html"
    text = page_of({**replay_message(sample_run().trace), "fresh": True}, "A notebook", "")
    path.write_text(text.replace(PLACE, TALL), encoding="utf-8")
    context = chromium.new_context(reduced_motion="reduce", bypass_csp=True)
    tab = context.new_page()
    tab.clock.install(time=0)
    tab.clock.pause_at(1000)
    tab.goto(path.as_uri())
    if goes_on:
        tab.keyboard.press("a")
    tab.clock.run_for(3000)
    assert (tab.evaluate("book.scrollTop") > 1000) is goes_on
    assert tab.evaluate("document.activeElement === document.body")
    context.close()

"""Use a live cluster's view as a learner would: inject faults, rewind, and save the run.

This uses the light theme. In the dark theme, it checks only the colors, with axe.
"""

from ast import literal_eval
from pathlib import Path

import psutil
import pytest
from playwright.sync_api import Browser, Page, expect

from tests.views.test_accessibility import serious_violations
from tools.browser import LIMIT_MS
from tools.labs.jupyter import add_cell, run_cell
from tools.labs.view_controls import ViewControls, choose_theme

START = """
from clusterlab import Client, Cluster, Network, Raft, counting_writes, watch
from clusterlab.views import charts
cluster = Cluster(Raft.group(5), engine="live", speed=0.5, network=Network(delay_ms=(10, 30)))
work = counting_writes("w")
cluster.add_client(Client("c1", servers=cluster.servers, workload=work, every_ms=100, retry_ms=200))
view = watch(cluster, unfold=["diagram"])
view
"""
LEADER = "view.model.leader()?.name"
GROWS = """
from clusterlab.core.trace import Trace
show, growing = charts.following(charts.tasks), Trace(now_ms=500)
growing.append(0, "p1", "note", {"name": "task begins", "data": 1})
show(growing)
del growing.meta["now_ms"]
growing.append(700, "p1", "note", {"name": "task ends", "data": 1})
growing.append(700, "p1", "note", {"name": "task counts", "data": (1, "p1")})
show(growing)
"""
# What a server received, and what made it write something down: seen in the window, and hit there.
EVENT_WITH_CAUSE = """view.spaceTime.view?.records
  .filter(r => r.kind === "save" && r.cause !== null).map(r => view.timeline.find(r.cause))
  .findLast(r => r?.kind === "deliver"
    && view.spaceTime.at(...view.spaceTime.placeOf(view.spaceTime.view, r))?.seq === r.seq)?.seq"""
WRITTEN = "view.timeline.records.filter(r => r.kind === 'return' && r.data.outcome === 'ok')"


def walk_through_view(page: Page, folder: Path) -> None:
    """Show a new cluster at the end of the notebook, and use its view as a learner would."""
    view = ViewControls.of(page, START)
    view.wait_for("view.theme && !view.theme.dark")
    watch_a_commit(view)
    kill_the_leader(view)
    sides = partition_by_a_line(view)
    rewind_and_open_event(view)
    # A partition, a crashed node's history and a selected event make all colors visible.
    assert serious_violations(page, ".clusterlab-view") == []
    choose_theme(page, "dark")
    view.wait_for("view.theme.dark")
    assert serious_violations(page, ".clusterlab-view") == []
    resume_and_heal(view)
    move_the_cursor_in_a_chart(view)
    watch_chart_grow(page)

    saved = folder / "run.html"
    # On a busy machine, the run is longer by now, and each of its events takes longer to save.
    run_cell(page, f"view.save_html({str(saved)!r})", limit_ms=4 * LIMIT_MS)
    drawn = run_cell(page, "[e.data['groups'] for e in cluster.trace.of('partition')]")
    assert [sorted(map(sorted, groups)) for groups in literal_eval(drawn)] == [sides]
    run_cell(page, "cluster.stop(); 1")
    expect(view.root.get_by_role("note")).to_contain_text("has stopped")
    browser = page.context.browser
    assert browser is not None
    play_without_a_network(browser, saved)


def watch_a_commit(view: ViewControls) -> None:
    view.wait_for(LEADER)
    expect(view[".cl-tag.cl-client"]).to_contain_text("done:")


def kill_the_leader(view: ViewControls) -> None:
    code = "{node: cluster.pid(node) for node in cluster.servers}"
    pids = literal_eval(run_cell(view.page, code))
    view.scroll_into_view()
    leader = view.wait_for(LEADER)
    process = psutil.Process(pids[leader])
    view.node(leader).click()
    expect(view.node(leader)).to_have_attribute("data-health", "dead")
    process.wait(30)
    view.wait_for(f"{LEADER} && {LEADER} !== given", leader)
    view.node(leader).click()
    expect(view.servers(health="up")).to_have_count(5)


def partition_by_a_line(view: ViewControls) -> list[list[str]]:
    servers = view.ring()
    old = servers.index(view.wait_for(LEADER))
    few = [servers[old], servers[(old + 1) % len(servers)]]
    view.isolate_by_line(few)
    view.wait_for("view.model.groups.length === 2")
    groups = view.js("view.model.groups.map(g => g.filter(n => view.model.servers.includes(n)))")
    sides = sorted(map(sorted, groups))
    assert sides == sorted([sorted(few), sorted(set(servers) - set(few))])
    leads = "view.model.nodes.get(name).role === 'leader'"
    view.wait_for(f"view.model.servers.some(name => !given.includes(name) && {leads})", few)
    return sorted(map(sorted, view.js("view.model.groups")))


def rewind_and_open_event(view: ViewControls) -> None:
    """Move the cursor into the past, and open an event there."""
    share = f"({WRITTEN}[0].at_ms - view.clock.from) / (view.clock.to - view.clock.from)"
    view[".cl-slider"].fill(str(1000 * view.js(share)))
    expect(view["[data-do=live]"]).to_have_attribute("aria-pressed", "false")
    there, record_count = view.js("[view.cursor.atMs, view.timeline.records.length]")
    view.wait_for("view.timeline.records.length > given + 50", record_count)
    assert view.js("view.cursor.atMs") == there < view.js("view.clock.to")

    seq = view.wait_for(EVENT_WITH_CAUSE)
    view.click_event(seq)
    view.wait_for("view.spaceTime.chosen?.seq === given", seq)
    assert view.js("view.spaceTime.chosen.before.size") > 0
    expect(view[".cl-detail"]).to_contain_text("receives")
    expect(view[".cl-changes dt"]).not_to_have_count(0)


def resume_and_heal(view: ViewControls) -> None:
    """Return to the present and heal the network; writes are acknowledged again."""
    view.press("live")
    expect(view["[data-do=live]"]).to_have_attribute("aria-pressed", "true")
    view.wait_for("view.clock.following && view.model.groups.length === 2")
    view.press("heal")
    view.wait_for("view.model.groups.length === 0")
    view.wait_for(LEADER)
    written = f"{WRITTEN}.length"
    view.wait_for(f"{written} > given", view.js(written))


def watch_chart_grow(page: Page) -> None:
    chart = add_cell(page, GROWS).locator(".js-plotly-plot")
    expect(chart).to_contain_text("1 task completed by 1 worker")


def move_the_cursor_in_a_chart(view: ViewControls) -> None:
    chart = add_cell(view.page, "charts.availability(cluster.trace)")
    plot = chart.locator(".jp-RenderedPlotly .nsewdrag")
    plot.click(position={"x": 100, "y": 100})
    view.wait_for("!view.clock.following && view.clock.shown < view.clock.to / 2")
    line = chart.locator(".clusterlab-cursor")
    shown = view.js("`${Math.round(view.clock.shown).toLocaleString('en-US')} ms`")
    expect(line).to_have_text(shown)
    offset = line.bounding_box()["x"] - plot.bounding_box()["x"]  # type: ignore[index]
    assert offset == pytest.approx(100, abs=2)


def play_without_a_network(browser: Browser, saved: Path) -> None:
    """Play the saved page offline, and check that it makes no requests."""
    context = browser.new_context(offline=True, color_scheme="light")
    page = context.new_page()
    requests: list[str] = []
    errors: list[str] = []
    page.on("request", lambda request: requests.append(request.url))
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.on(
        "console", lambda message: errors.append(message.text) if message.type == "error" else None
    )
    page.goto(saved.as_uri())
    view = ViewControls(page)
    expect(view.servers()).to_have_count(5)
    view.wait_for("view.clock.playing && view.cursor.atMs > view.clock.from")
    view.press("play")
    expect(view["[data-do=play]"]).to_have_text("Play")
    view[".cl-slider"].fill("500")
    middle = view.js("view.cursor.atMs")
    expect(view.node("n1")).to_be_visible()
    assert serious_violations(page) == []
    page.emulate_media(color_scheme="dark")
    view.wait_for("view.theme.dark")
    assert serious_violations(page) == []
    view.press("play")
    view.wait_for("view.cursor.atMs > given", middle)
    context.close()
    assert requests == [saved.as_uri()]
    assert errors == []

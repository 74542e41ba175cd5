"""The view in a real browser, without a kernel or a network. The test controls the clock."""

from typing import Any

import pytest
from playwright.sync_api import expect

from clusterlab import Link, Trace
from clusterlab.views.records import record, records_json
from clusterlab.views.state import State
from tests.views.conftest import FIVE, Alarm, Hello, Screen, TraceBuilder, sample_run

pytestmark = pytest.mark.browser

HOSTILE = "<img src=x onerror=alert(1)>"


# ---- what is drawn -------------------------------------------------------------------------------


@pytest.mark.long
def test_nodes_are_drawn_and_messages_move_with_labels(show_page: Any) -> None:
    builder = sample_run()
    builder.at(400).add("n1", "note", name="end", data=None)
    screen = show_page(builder.trace)
    expect(screen.page.locator(".cl-node:not(.cl-client)")).to_have_count(5)
    expect(screen.page.locator(".cl-client.cl-node")).to_have_count(1)
    expect(screen.node("n2")).to_have_attribute("data-role", "leader")
    expect(screen.node("n2")).to_have_attribute("aria-label", "n2: leader · epoch 3; 2 done")
    expect(screen.node("n2").locator(".cl-crown")).to_be_visible()
    expect(screen.node("n1").locator(".cl-crown")).to_be_hidden()
    expect(screen.node("n4")).to_have_attribute("data-health", "dead")
    expect(screen.page.locator(".cl-head", has_text="crashed")).to_have_count(1)

    screen.js("view.seek(51 / 400)")
    screen.wait(50)
    where = "view.stage.flights.drawn.filter(d => d.m.dst === 'n3').map(d => [d.part, d.x, d.y])[0]"
    before = screen.js(where)
    assert before[0] == pytest.approx(0.05)
    screen.button("play").click()
    screen.wait(150)
    part, x, y = screen.js(where)
    assert part > before[0]
    assert screen.js("view.stage.flights.crosses.length") == 1, "one was lost"
    assert screen.pixels(round(x), round(y))[3] == 255
    screen.button("play").click()
    screen.page.mouse.move(*screen.in_page(x, y))
    screen.wait(50)
    expect(screen.page.locator(".cl-stage .cl-tip")).to_contain_text("n2 → n3")
    expect(screen.page.locator(".cl-stage .cl-tip")).to_contain_text("Hello(text='hi')")
    screen.button("play").click()
    screen.wait(1500)
    assert screen.js("view.stage.flights.crosses.length") == 0


@pytest.mark.long
def test_roles_faults_timers_disks_and_clocks_have_their_marks(
    show_page: Any, builder: TraceBuilder
) -> None:
    for name, role in zip(
        FIVE, ("follower", "candidate", "leader", "manager", "balancer"), strict=True
    ):
        builder.set_state(name, role)
    builder.at(10).add("n1", "isolate")
    builder.add("n1", "save", values={"x": 1})
    builder.add("n2", "disk_lies", lies=True)
    builder.add("n2", "save", values={"x": 1})
    builder.add("n2", "pause")
    builder.add("n3", "skew", offset_ms=-500, rate=1.5)
    builder.add("n4", "kill", effects=None)
    builder.add("n4", "restart", disk="lose")
    builder.add("n5", "corrupt_disk", field="log", item=-1)
    builder.add("n5", "save", values={"term": 2})
    builder.add(None, "link", **Link("n3", "n4", block=True).data())
    builder.add(None, "link", **Link("n4", "n5", loss=0.5).data())
    for _ in range(30):
        builder.send("n1", "n2", Hello(), 10.0)
    builder.at(100).add("n1", "set_timer", timer=Alarm(), after_ms=200.0)
    builder.add("n1", "set_timer", timer=Hello("short"), after_ms=50.0)
    screen = show_page(builder.trace)

    expect(screen.node("n1").locator(".cl-cage")).to_be_visible()
    expect(screen.node("n2")).to_have_attribute("data-health", "paused")
    assert screen.node("n2").locator(".cl-sign").get_attribute("d")
    expect(screen.page.locator(".cl-link.cl-blocked[data-src=n3][data-dst=n4]")).to_have_count(1)
    expect(screen.page.locator(".cl-link:not(.cl-blocked)[data-src=n4]")).to_have_count(1)
    for name, disk in zip(
        ("n1", "n2", "n4", "n5"), ("saved", "lies", "lost", "damaged"), strict=True
    ):
        expect(screen.node(name).locator(".cl-disk")).to_have_attribute("data-state", disk)
    expect(screen.page.locator(".cl-tag").nth(1)).to_contain_text("disk lies")
    expect(screen.page.locator(".cl-tag").nth(4)).to_contain_text("disk damaged")
    expect(screen.node("n3").locator(".cl-skew")).to_have_text("−500 ms ×1.5")
    assert "disk lost" in screen.node("n4").get_attribute("aria-label")
    assert "−500 ms ×1.5 (clock skew)" in screen.node("n3").get_attribute("aria-label")

    assert screen.js("view.model.flying.size") == 30
    assert screen.js("view.stage.flights.drawn.length") == 8, "the others are counted, not drawn"
    assert screen.js("view.model.longestTimer(view.model.nodes.get('n1'))")["after"] == 200
    x, y = screen.js("view.stage.places.get('n1')")
    radius = screen.js("view.stage.layout.radius") + 6.5
    assert screen.pixels(round(x + radius), round(y))[3] == 255, "an arc tells the longest timer"

    screen.js("view.seek(0.05)")
    screen.wait(50)
    bodies = screen.page.locator(".cl-body").evaluate_all(
        "all => all.map(b => [b.getAttribute('d'), b.style.fill])"
    )
    assert len({shape for shape, _ in bodies}) == len({color for _, color in bodies}) == 5


@pytest.mark.long
def test_a_live_view_follows_the_clock_and_a_short_delivery_leaves_a_glow(
    show_page: Any, builder: TraceBuilder
) -> None:
    screen = show_page(builder.trace, live=True)
    for tick in range(40):
        builder.at(tick * 50 + 1)
        builder.deliver(builder.send("n1", "n2", Hello(), 1.0))
        batch = {"type": "records", "clients": [], "now_ms": tick * 50 + 5}
        screen.send_to_page({**batch, "records": records_json(builder.events[-2:])})
        screen.wait(50)
    assert screen.js("view.clock.rate") == pytest.approx(1, rel=0.05)
    assert 0 <= screen.js("view.clock.newest - view.clock.shown") < 100
    assert screen.js("view.stage.flights.glows.length") > 0
    (x1, y1), (x2, y2) = screen.js("['n1', 'n2'].map(name => view.stage.places.get(name))")
    line = screen.pixels(round((x1 + x2) / 2) - 8, round((y1 + y2) / 2) - 8, 16)
    assert any(line[3::4]), "between the two the way is drawn"
    screen.wait(5000)
    assert screen.js("view.clock.shown") == 1955, "when the cluster stands still, all of it is seen"


@pytest.mark.long
def test_a_partition_is_drawn_as_a_line_between_its_sides(
    show_page: Any, builder: TraceBuilder
) -> None:
    screen = show_page(builder.trace, live=True)
    builder.at(5).send("n1", "n3", Hello(), 100.0)
    builder.at(10).add(None, "partition", groups=(("n1", "n2"), ("n3", "n4", "n5")))
    screen.send_events(builder.events[5:], 10)
    expect(screen.page.locator(".cl-wall")).to_have_count(1)
    screen.js(
        "(window.stops = [], "
        "view.stage.lost = (_, m) => stops.push([m.stop, view.stage.atWall(m)]))"
    )
    builder.at(100).drop(builder.send("n2", "n4", Hello(), None), "partition")
    builder.at(105).drop(5, "partition")
    screen.send_events(builder.events[7:], 110)
    stops = screen.js("window.stops")
    assert len(stops) == 2
    assert all(stop == wall for stop, wall in stops), "a message gets as far as the wall"
    builder.at(200).add(None, "heal")
    screen.send_events(builder.events[-1:], 210)
    expect(screen.page.locator(".cl-wall")).to_have_count(0)


def test_clients_that_join_during_a_partition_are_placed_with_their_servers(show_page: Any) -> None:
    builder = TraceBuilder(clients=("east", "west"))
    for name in FIVE:
        builder.set_state(name, "replica", 1)
    builder.deliver(builder.send("n1", "n2", Hello(), 5.0))  # so that the links are known
    builder.add(None, "partition", groups=(("n1", "n2"), ("n3", "n4", "n5")))
    for client, server in (("east", "n1"), ("west", "n3")):
        builder.deliver(builder.send(client, server, Hello(), 5.0))
    screen = show_page(builder.trace)
    screen.wait(1000)
    across = screen.js(
        "Object.fromEntries([...view.stage.targets].map(([name, [x]]) => [name, x]))"
    )
    wall = screen.js("view.stage.walls[0][0][0]")
    for client, server in (("east", "n1"), ("west", "n3")):
        assert (across[client] < wall) is (across[server] < wall)
        assert abs(across[client] - wall) > 100


@pytest.mark.long
def test_names_from_a_trace_are_text(show_page: Any) -> None:
    builder = TraceBuilder([HOSTILE, "n2", "n3"], clients=(f"c{HOSTILE}",))
    builder.set_state(HOSTILE, HOSTILE, 1, HOSTILE)
    builder.add(f"c{HOSTILE}", "invoke", operation=Hello(HOSTILE))
    builder.at(5).add(HOSTILE, "note", name=HOSTILE, data=None)
    builder.at(10).send("n2", HOSTILE, HOSTILE)
    builder.at(11).add("n2", "error", error=HOSTILE)
    screen = show_page(builder.trace, live=True)
    screen.send_to_page({"type": "error", "text": HOSTILE})
    screen.node(HOSTILE).hover()
    screen.wait(100)
    expect(screen.page.locator(".cl-head", has_text=HOSTILE[:20])).to_have_count(1)
    expect(screen.page.locator(".cl-stage")).to_contain_text(HOSTILE[:20])
    expect(screen.page.locator(".cl-status")).to_have_text(HOSTILE)
    expect(screen.page.locator(".cl-stage .cl-tip")).to_contain_text(HOSTILE)
    expect(screen.page.locator("img")).to_have_count(0)
    assert screen.page.title() == "A test"


# ---- how it looks to different people ------------------------------------------------------------


@pytest.mark.long
def test_the_theme_follows_the_system_or_jupyterlab(show_page: Any) -> None:
    screen = show_page(sample_run().trace, color_scheme="light")

    def seen() -> tuple[str, bool]:
        screen.wait(1500)
        root = screen.page.locator(".clusterlab-view")
        ground = root.evaluate("e => getComputedStyle(e).backgroundColor")
        return ground, screen.js("view.theme.dark")

    assert seen() == ("rgb(255, 255, 255)", False)
    screen.page.emulate_media(color_scheme="dark")
    assert seen() == ("rgb(22, 25, 29)", True)
    screen.page.emulate_media(color_scheme="light")
    for name, color in (("--jp-layout-color0", "#111111"), ("--jp-ui-font-color0", "#eeeeee")):
        screen.js("document.documentElement.style.setProperty(...given)", [name, color])
    assert seen() == ("rgb(17, 17, 17)", True)


@pytest.mark.long
def test_with_reduced_motion_nothing_moves(show_page: Any) -> None:
    screen = show_page(sample_run().trace, start="play", reduced_motion="reduce")
    assert screen.js("view.clock.playing") is False, "it does not start by itself"
    screen.js("view.seek(52 / 60)")
    screen.wait(1000)
    seen = "view.stage.flights.drawn.map(d => [Math.round(d.x), Math.round(d.y)])"
    before = screen.js(seen)
    assert len(before) == 2
    screen.button("play").click()
    screen.wait(60)
    assert screen.js(seen)[0] == before[0]
    assert screen.js("view.stage.moves.size") == 0


# ---- Python and JavaScript agree on a real run ---------------------------------------------------


@pytest.mark.long
def test_the_browser_and_python_agree_on_a_real_run(show_page: Any) -> None:
    trace = raft_run_with_faults()
    screen = show_page(trace)
    for share in (0.21, 0.5, 0.77, 1.0):
        screen.js("view.seek(given)", share)
        compare_states(screen, trace)
    compare_causes(screen, trace)
    words = screen.js("view.timeline.records.map(r => view.describe(r))")
    assert len(words) > 1000
    assert not [text for text in words if "undefined" in text or "null" in text or not text]
    assert any("is partitioned: n1 n2 | n3 n4 n5" in text for text in words)
    check_rewinding(screen, len(words))


def compare_states(screen: Screen, trace: Trace) -> None:
    """Compare the nodes, partitions, links and messages at the cursor."""
    seen = screen.js(
        """(() => { const m = view.model; return {
        nodes: Object.fromEntries([...m.nodes.values()].map(n => [n.name,
            [n.dead ? 'dead' : n.paused ? 'paused' : 'up', n.dead ? null : n.role, n.isolated,
            n.timers.size, n.client]])),
        groups: m.groups, links: [...m.links.keys()].sort(), flying: [...m.flying.keys()],
        roles: m.roles }; })()"""
    )
    state = State(trace.meta["servers"], trace.meta["clients"])
    state.add_all(trace.events[: screen.js("view.cursor.seq") + 1])
    nodes = {}
    for n in state.nodes.values():
        timers = 0 if n.health == "dead" else len(n.timers)
        nodes[n.name] = [n.health, n.role, n.isolated is not None, timers, n.client]
    assert seen == {
        "nodes": nodes,
        "groups": [list(group) for group in state.groups],
        "links": sorted(f"{a}\0{b}" for a, b in state.links),
        "flying": list(state.flights),
        "roles": state.roles,
    }


def compare_causes(screen: Screen, trace: Trace) -> None:
    """Compare what led to some of the messages, and what followed from them."""
    known = {event.seq for event in trace if record(event) is not None}
    sends = [event.seq for event in trace.of("send") if event.seq in known]
    for seq in sends[:: len(sends) // 12]:
        screen.js("view.choose(given)", seq)
        seen = screen.js("[[...view.spaceTime.chosen.past], [...view.spaceTime.chosen.future]]")
        past = {event.seq for event in trace.causes(seq)} & known
        future = {event.seq for event in trace.consequences(seq)} & known
        assert [set(seen[0]), set(seen[1])] == [past, future]


def check_rewinding(screen: Screen, count: int) -> None:
    """Check that each moment looks the same from both sides, although it is made from copies."""
    snapshot = (
        "JSON.stringify([[...view.model.nodes.values()].map(n => [{...n}, [...n.timers]]),"
        " [...view.model.flying.keys()], view.model.groups, [...view.model.links]])"
    )
    places = [count // 7 * i for i in range(1, 8)]
    there = [screen.js(f"(view.show(0, given, false), {snapshot})", place) for place in places]
    back = [screen.js(f"(view.show(0, given, false), {snapshot})", at) for at in places[::-1]]
    assert there == back[::-1]
    assert len(set(there)) == len(there)


def raft_run_with_faults() -> Trace:
    """The trace of a Raft cluster with faults of many kinds."""
    from clusterlab.protocols.client import Client, counting_writes
    from clusterlab.protocols.raft import Raft
    from clusterlab.sim import Simulation

    sim = Simulation([Raft(name, members=FIVE) for name in FIVE], seed=5)
    sim.add_client(Client("c1", servers=FIVE, workload=counting_writes("x"), every_ms=(20, 60)))
    leader = sim.run_until_leader()
    sim.run(200)
    sim.kill(leader)
    sim.link("n1", "n2", loss=0.5, duplicate=0.5)
    sim.run(500)
    sim.restart(leader, disk="lose")
    sim.pause("n3")
    sim.run(200)
    sim.partition(FIVE[:2], FIVE[2:])
    sim.resume("n3")
    sim.run(400)
    sim.heal()
    sim.skew("n4", rate=1.5)
    sim.isolate("n5")
    sim.link("n2", "n1", block=True)
    sim.run(300)
    return sim.trace

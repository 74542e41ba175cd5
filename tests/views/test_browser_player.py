"""A recorded run in a real browser: playing, stepping, jumping to events, and their causes."""

import re
from typing import Any
from urllib.parse import quote

import pytest
from playwright.sync_api import expect

from clusterlab import Cluster, Raft, charts
from clusterlab.views.page import replay_message
from tests.views.conftest import FIVE, Bye, Hello, TraceBuilder, sample_run

pytestmark = pytest.mark.browser


def relay() -> tuple[TraceBuilder, dict[str, int]]:
    """A trace in which a message from a to b causes one from b to c, with an unrelated one."""
    builder = TraceBuilder(("a", "b", "c"))
    sent = {}
    sent["first"] = builder.at(10).send("a", "b", Hello("one"))
    sent["beside"] = builder.at(12).send("c", "a", Bye())
    builder.at(20).deliver(sent["first"])
    sent["second"] = builder.send("b", "c", Hello("two"))
    builder.at(22).deliver(sent["beside"])
    builder.at(30).deliver(sent["second"])
    sent["third"] = builder.send("c", "b", Bye())
    builder.at(40).deliver(sent["third"])
    return builder, sent


# ---- playing and stepping ------------------------------------------------------------------------


@pytest.mark.long
def test_a_run_is_played_stepped_and_scrubbed_and_takes_no_commands(show_page: Any) -> None:
    screen = show_page(sample_run().trace, start="play")
    keyboard = screen.page.keyboard
    expect(screen.button("play")).to_have_text("Pause")
    assert screen.js("view.clock.shown") < 30
    screen.js("view.seek(0)")
    screen.js("view.play()")
    keyboard.press(".")  # no effect, since the view has no focus yet
    screen.button("step").click()
    screen.wait(50)
    expect(screen.button("play")).to_have_text("Play")
    assert screen.js("view.clock.shown") == 30
    assert screen.status == "30 ms: n4 was killed."
    expect(screen.node("n4")).to_have_attribute("data-health", "dead")
    screen.button("step-back").click()
    assert screen.js("view.clock.shown") == 30, "there is nothing before it"
    screen.button("play").click()
    screen.wait(5000)
    assert screen.js("view.clock.shown") == 60
    expect(screen.button("play")).to_have_text("Play")
    slider = screen.page.get_by_role("slider", name="position in the run")
    slider.fill("400")
    screen.wait(50)
    assert screen.js("view.clock.shown") == pytest.approx(24)
    expect(screen.node("n4")).to_have_attribute("data-health", "up")
    expect(slider).to_have_attribute("aria-valuetext", "24 ms")

    for go_back in (
        lambda: screen.button("step-back").click(modifiers=["Shift"]),
        lambda: keyboard.press("["),
    ):
        screen.js("view.seek(1), view.status.write('', false)")
        go_back()
        assert screen.status == "30 ms: n4 was killed."
    screen.button("step-back").click()
    keyboard.press(" ")
    assert screen.js("view.clock.playing"), "Space doesn't press the clicked button again"
    keyboard.press(" ")

    stops = {
        "delivery": "40 ms: n1 receives Hello(text='hi') from n2.",
        "state change": "20 ms: n2 is now: leader · epoch 3 · 2 done.",
        "violation": "There is no later violation.",
    }
    for over, expected in stops.items():
        screen.js("view.seek(0)")
        screen.page.get_by_label("Step size").select_option(over)
        screen.button("step").click()
        assert screen.status == expected

    screen.node("n2").click()
    keyboard.press("k")
    screen.wait(50)
    assert screen.sent == []
    expect(screen.page.locator("button[data-tool]")).to_have_count(0)
    expect(screen.page.locator(".cl-chosenwords")).to_contain_text("follower")


@pytest.mark.long
def test_question_mark_lists_the_shortcuts_and_tab_follows_reading_order(
    show_page: Any,
) -> None:
    screen = show_page(sample_run().trace)
    keyboard, diagram = screen.page.keyboard, screen.page.locator(".cl-tapecanvas")
    diagram.focus()
    keyboard.press("?")
    expect(screen.page.locator(".cl-help")).to_contain_text("pause or resume")
    expect(screen.page.locator(".cl-help")).to_contain_text("kind:kill,restart")
    keyboard.press("?")
    expect(screen.page.locator(".cl-help")).to_be_hidden()
    keyboard.press("Home")
    assert screen.js("view.cursor.atMs") == 0
    keyboard.press(" ")
    assert screen.js("view.clock.playing") is True
    keyboard.press(" ")
    keyboard.press("End")
    assert screen.js("[view.clock.playing, view.cursor.atMs]") == [False, 60]

    # In the diagram the arrows look back, and a button leads to the present.
    expect(screen.button("now")).to_have_count(0)
    screen.js("view.spaceTime.zoomBy(8)")
    screen.wait(50)
    keyboard.press("ArrowLeft")
    screen.wait(50)
    assert screen.js("view.spaceTime.right") < 60
    screen.button("now").click()
    screen.wait(50)
    assert screen.js("view.spaceTime.following")
    expect(screen.button("now")).to_have_count(0)

    order = screen.js(
        "[...view.root.querySelectorAll('[tabindex=\"0\"], button, input, select')]"
        ".filter(e => e.getClientRects().length && e.tabIndex >= 0)"
        ".map(e => e.dataset.do ?? e.dataset.node ?? e.type ?? e.tagName.toLowerCase())"
    )
    places = [order.index(next(item for item in order if item in FIVE))]
    places += [
        order.index(action) for action in ("step-back", "play", "step", "seek", "search", "svg")
    ]
    assert places == sorted(places)


@pytest.mark.long
def test_slow_motion_skips_idle_periods_faster(show_page: Any) -> None:
    builder = TraceBuilder(("a", "b"))
    builder.add("a", "note", name="begun", data=None)
    sent = builder.send("a", "b", Hello(), 10)
    builder.at(10).deliver(sent)
    builder.at(100_000).add("b", "note", name="ended", data=None)
    screen = show_page(builder.trace, start="play")
    speed = screen.js("view.clock.replay")
    assert speed < 1
    assert screen.js("view.clock.pace()") == speed, "a message is watched"
    for _ in range(40):  # ten seconds; at that speed it would be hours
        screen.page.clock.fast_forward(250)
    assert screen.js("view.clock.shown") == 100_000
    screen.js("(view.clock.replay = 1, view.seek(0.5), view.clock.play())")
    assert screen.js("view.clock.pace()") == 1, "who wants real time gets it"


def test_a_step_shows_an_event_with_all_its_effects(show_page: Any) -> None:
    builder = TraceBuilder(("a", "b"))
    got = builder.at(10).deliver(builder.send("a", "b", Hello(), 0))
    builder.add("b", "state", cause=got, role="leader", epoch=1, label="")
    other = builder.deliver(builder.send("b", "a", Hello(), 0))
    screen = show_page(builder.trace)
    screen.js("view.goTo(given)", got)
    screen.wait(50)
    expect(screen.node("b")).to_have_attribute("data-role", "leader")
    assert screen.js("view.cursor.seq") == got + 1 < other


# ---- jumping to events ---------------------------------------------------------------------------


@pytest.mark.long
def test_search_finds_events_and_jumps_between_matches(show_page: Any) -> None:
    builder, sent = relay()
    arrived = {
        name: next(e.seq for e in builder.events if e.kind == "deliver" and e.cause == seq)
        for name, seq in sent.items()
    }
    screen = show_page(builder.trace)
    box = screen.page.get_by_role("searchbox", name="search events")
    for query, found in {
        "kind:deliver": sorted(arrived.values()),
        "kind:deliver node:b": [arrived["first"], arrived["third"]],
        "from:b to:c": [sent["second"], arrived["second"]],
        "type:Bye kind:send,drop to:a": [sent["beside"]],
        "text:\"sends Hello(text='two')\"": [sent["second"]],
        "KIND:Send hello": [sent["first"], sent["second"]],
        "nobody": [],
    }.items():
        box.fill(query)
        assert screen.js("view.search.seqs") == found, query
    for query, advice in {
        "kind:delivr": "There is no kind delivr. Try kind:deliver, or one of start, deliver,",
        "knd:deliver": "There is no key knd. Try kind:deliver, or one of kind, node, from,",
        "node:": "Add a value after node:, as in node:n1.",
    }.items():
        box.fill(query)
        assert screen.js("view.search.problem").startswith(advice)

    keyboard, hits = screen.page.keyboard, screen.page.locator(".cl-hits")
    screen.js("view.seek(0)")
    screen.page.locator(".cl-node").first.focus()
    keyboard.press("/")
    expect(box).to_be_focused()
    box.fill("kind:deliver hello")
    screen.wait(50)
    expect(hits).to_have_text("2 matches")
    for key, at, place in (("Enter", 20, "1"), ("Enter", 30, "2"), ("Enter", 20, "1")):
        keyboard.press(key)
        screen.wait(50)
        assert screen.js("view.cursor.atMs") == at
        expect(hits).to_have_text(f"{place} of 2")
    keyboard.press("Shift+Enter")
    assert screen.status == "30 ms: c receives Hello(text='two') from b."
    keyboard.press("Escape")
    screen.page.locator(".cl-tapecanvas").focus()
    keyboard.press("N")
    assert screen.js("view.cursor.atMs") == 20
    box.fill("nobody")
    box.press("Enter")
    assert screen.status.startswith("No event matches")


# ---- causes and consequences ---------------------------------------------------------------------


@pytest.mark.long
def test_a_selected_message_shows_its_causes_and_effects(show_page: Any) -> None:
    builder, sent = relay()
    screen = show_page(builder.trace)
    diagram, mouse = screen.page.locator(".cl-tapecanvas"), screen.page.mouse
    before = diagram.screenshot()
    middle = screen.js(
        "(() => "
        "{ const v = view.spaceTime.view, m = view.history.messages.find(m => m.seq === given); "
        "const l = view.spaceTime.tiles.lineOf(v, m), b = "
        "view.spaceTime.canvas.getBoundingClientRect(); return [b.left + (l.x1 + l.x2) / 2, b.top "
        "+ (l.y1 + l.y2) / 2]; })()",
        sent["second"],
    )
    mouse.click(*middle)
    screen.wait(50)
    assert screen.js("[...view.spaceTime.chosen.before]") == [sent["first"]]
    assert screen.js("[...view.spaceTime.chosen.after]") == [sent["third"]]
    detail = screen.page.locator(".cl-detail")
    expect(detail).to_contain_text("20 ms: b sends Hello(text='two') to c.")
    expect(detail).to_contain_text(
        "1 message led to it (solid), 1 message followed from it (dashed)."
    )
    assert diagram.screenshot() != before, "it stands out"
    screen.page.keyboard.press("Escape")
    assert screen.js("view.spaceTime.chosen") is None
    expect(detail).to_be_hidden()

    # A drag chooses nothing.
    mouse.move(*middle)
    mouse.down()
    mouse.move(middle[0] + 60, middle[1])
    mouse.move(*middle)
    mouse.up()
    screen.wait(50)
    assert screen.js("view.spaceTime.chosen") is None

    diagram.focus()
    chosen = []
    for key in "][[{}":
        screen.page.keyboard.press(key)
        chosen.append(screen.js("view.spaceTime.chosen.seq"))
    last = len(builder.events) - 1
    arrived = last - 2  # the second message at c, with which c's second sending begins
    assert chosen == [last, sent["third"], arrived, sent["beside"], arrived], "the last two of c"
    screen.page.keyboard.press("Enter")
    assert screen.js("view.cursor.atMs") == 30, "the cursor goes to the chosen event"


@pytest.mark.long
def test_a_live_run_tracks_causes_and_drops_the_oldest_records(
    show_page: Any, builder: TraceBuilder
) -> None:
    screen = show_page(builder.trace, live=True)
    begin = len(builder.trace)
    first = builder.at(100).send("n1", "n2", Hello())
    builder.at(110).deliver(first)
    second = builder.send("n2", "n3", Hello())
    builder.at(120).deliver(second)
    screen.send_events(builder.events[begin:], 200)
    screen.js("view.choose(given)", second)
    assert screen.js("[...view.spaceTime.chosen.before]") == [first]

    made = screen.js(
        "(() => { const t = new view.timeline.constructor([], true),"
        " f = new view.states.constructor(t, { start: () => [0],"
        " apply: (s, r) => { s[0] += r.seq; }, copy: (s) => [...s] });"
        " for (let i = 0; i < 200; i++) { t.add(Array.from({ length: 1000 }, (_, k) =>"
        " ({ seq: 1000 * i + k, at_ms: i }))); if (i % 50 === 0) f.at(t.records.length); }"
        " const last = t.records[t.records.length - 1].seq;"
        " return [t.dropped, t.records.length, f.at(t.records.length)[0], last * (last + 1) / 2,"
        " f.at(0)[0], (t.dropped - 1) * t.dropped / 2]; })()"
    )
    dropped, kept, total, wanted, start, before = made
    assert dropped > 0
    assert dropped + kept == 200_000
    assert (total, start) == (wanted, before), "what went is in the new beginning"


@pytest.mark.long
def test_a_search_includes_events_that_arrive_later(show_page: Any, builder: TraceBuilder) -> None:
    screen = show_page(builder.trace, live=True)
    screen.page.get_by_role("searchbox", name="search events").fill("kind:send")
    assert screen.js("view.search.seqs") == []
    sent = builder.at(100).send("n1", "n2", Hello())
    screen.send_events(builder.events[sent:], 200)
    assert screen.js("view.search.seqs") == [sent]


# ---- narrow views --------------------------------------------------------------------------------


@pytest.mark.long
def test_a_narrow_view_has_no_clipped_or_overlapping_text(show_page: Any) -> None:
    """As at 200 % zoom, and then with JupyterLab's file browser open."""
    builder = TraceBuilder(clients=("c1",))
    for name in FIVE:
        builder.set_state(name, "candidate", 12, "term 12 · 128 committed")
    screen = show_page(builder.trace, live=True)
    screen.page.set_viewport_size({"width": 500, "height": 900})
    screen.page.locator(".cl-tapecanvas").focus()
    screen.page.keyboard.press("?")
    screen.js("view.choose(view.timeline.records[view.timeline.records.length - 1].seq)")
    screen.wait(200)
    over = screen.js(
        "[...view.root.querySelectorAll('button, input, select, canvas, dd, p, section')]"
        ".filter(e => e.getClientRects().length).filter(e =>"
        " e.getBoundingClientRect().right > view.root.getBoundingClientRect().right + 1)"
        ".map(e => e.outerHTML.slice(0, 80))"
    )
    assert over == []
    assert screen.js("document.documentElement.scrollWidth") <= 500

    screen.page.set_viewport_size({"width": 350, "height": 900})
    screen.wait(600)
    boxes = screen.js("""[...view.root.querySelectorAll(".cl-tag text, .cl-corner")]
      .filter(e => e.textContent).map(e => e.getBoundingClientRect())
      .map(b => [b.left, b.top, b.right, b.bottom])""")
    edge = screen.js("(b => [b.left, b.right])(view.root.getBoundingClientRect())")
    assert len(boxes) == 11
    for i, (left, top, right, bottom) in enumerate(boxes):
        assert edge[0] <= left < right <= edge[1]
        for x1, y1, x2, y2 in boxes[i + 1 :]:
            over = min(right, x2) - max(left, x1), min(bottom, y2) - max(top, y1)
            assert min(over) < 4, "two texts overlap"


CHART = '<div class="js-plotly-plot"><div class="svg-container"></div></div>'


def add_image_of_chart(screen, run):
    """Show a chart as JupyterLab does after a reload, but without loading the image."""
    cluster = Cluster(Raft.group(3), engine="sim")
    cluster.put("x", 1)
    chart = charts.availability(cluster.trace).update_layout(meta={"run": run})
    source = "data:image/svg+xml," + quote(chart._repr_mimebundle_()["image/svg+xml"])
    output = f'<div class="jp-RenderedSVG"><img id="{run}"></div>'
    screen.js(f"void document.body.insertAdjacentHTML('beforeend', {output!r})")
    image = f"document.getElementById({run!r})"
    screen.js(f"void Object.defineProperty({image}, 'src', {{value: {source!r}}})")


def live_screen(show_page, *, can_rewind):
    trace = sample_run().trace
    message = {**replay_message(trace, chapters=()), "can_rewind": can_rewind}
    return show_page(trace, message=message, live=True, run="first", unfold=["details"])


@pytest.mark.long
def test_the_past_invites_only_a_click_that_works_and_waits_for_a_slow_rewind(show_page):
    builder = TraceBuilder()
    builder.at(10).add("n5", "pause")
    builder.at(20).add("n5", "resume")
    builder.at(30).set_state("n1", "leader")
    message = {**replay_message(builder.trace, chapters=()), "can_rewind": True}
    message["has_processes"] = True
    screen = show_page(builder.trace, message=message, live=True, run="first")
    note = screen.page.locator(".cl-past:visible")
    screen.js("view.goToTime(15)")
    screen.wait(50)
    expect(note).to_contain_text("can't continue from here, because n5 is paused")
    expect(note.get_by_role("button")).to_have_text("Back to live")
    screen.node("n2").click()
    assert screen.status.startswith("Nothing changed.")
    assert not screen.sent

    screen.js("view.goToTime(25)")
    screen.wait(50)
    note.get_by_role("button", name="Continue from here").click()
    screen.js("void (view.receivedAt -= 20000)")
    screen.wait(50)
    assert screen.status.startswith("Going back to")
    expect(screen.page.get_by_text("isn't responding")).to_have_count(0)
    discarded = {"kept": 2, "text": "Went back to 25 ms."}
    screen.send_to_page({**message, "live": True, "to": None, "run": "2", "discarded": discarded})
    expect(screen.page.locator(".cl-highlight")).to_have_text("Went back to 25 ms.")
    screen.js("void (view.receivedAt -= 20000)")
    screen.wait(50)
    expect(screen.page.get_by_text("isn't responding").first).to_be_visible()


@pytest.mark.long
def test_an_action_in_the_past_continues_from_there(show_page):
    screen = live_screen(show_page, can_rewind=True)
    note = screen.page.locator(".cl-past:visible")
    expect(note).to_have_count(0)
    screen.js("view.goToTime(25)")
    screen.wait(50)
    expect(note).to_contain_text("Act here")
    screen.node("n4").click()  # it has crashed in the present, but is up at this moment
    screen.page.locator(".cl-slider").press("c")
    screen.button("rewind").press("Enter")
    moment = {"run": "first", "seq": screen.js("view.cursor.seq"), "at_ms": 25}
    rewind = {"do": "rewind", "from": moment}
    assert screen.sent == [{"do": "kill", "node": "n4", "from": moment}, rewind, rewind]
    rewound = replay_message(TraceBuilder().trace)
    rewound |= {"discarded": {"kept": 0, "text": "Went back to 25 ms."}, "old_runs": ["first"]}
    screen.js(f"void document.body.insertAdjacentHTML('beforeend', {CHART!r})")
    screen.js("void (document.querySelector('.js-plotly-plot').layout = {meta: {run: 'first'}})")
    add_image_of_chart(screen, "first")
    add_image_of_chart(screen, "second")
    screen.send_to_page({**rewound, "live": True, "to": None, "run": "second", "now_ms": 25})
    screen.wait(50)
    assert screen.js("view.clock.following")
    assert screen.status == "Went back to 25 ms."
    expect(screen.page.locator(".js-plotly-plot")).to_contain_text("Out of date")
    expect(screen.page.locator(".jp-RenderedSVG")).to_have_text([re.compile("Out of date"), ""])
    expect(note).to_have_count(0)
    expect(screen.node("c1")).to_have_count(0)


@pytest.mark.long
def test_a_missed_click_shows_its_moment_and_a_deliberate_second_one_goes_back(show_page):
    screen = live_screen(show_page, can_rewind=True)
    screen.js("view.command({do: 'kill', node: 'n1'})")
    moment = screen.js("view.sentFrom")
    screen.js(
        "(view.receive(given), view.command({do: 'kill', node: 'n2'}))",
        {"type": "missed", **moment},
    )
    assert screen.js("view.isInPast")
    assert screen.status.startswith("Too late: nothing changed.")
    screen.js("(view.missedAt -= 1000, view.command({do: 'kill', node: 'n1'}))")
    kills = [command for command in screen.sent if command["do"] == "kill"]
    assert kills == [{"do": "kill", "node": "n1"}, {"do": "kill", "node": "n1", "from": moment}]


@pytest.mark.long
def test_real_servers_cannot_be_paused_and_their_past_can_only_be_viewed(show_page):
    screen = live_screen(show_page, can_rewind=False)
    screen.js("void (view.past.can_pace = false)")
    screen.button("play").click()
    screen.wait(50)
    expect(screen.page.locator(".cl-past:visible")).to_contain_text("only a replay")
    assert screen.commands == []
    screen.node("n1").click()
    assert (screen.sent, screen.status[:15]) == ([], "Nothing changed")
    screen.button("present").click()
    screen.node("n1").click()
    assert screen.sent == [{"do": "kill", "node": "n1"}]


@pytest.mark.long
def test_the_cursor_never_stops_in_the_middle_of_a_step(show_page, builder):
    step = builder.at(10).deliver(builder.send("n2", "n1", Hello()))
    builder.drop(builder.add("n1", "send", step, dst="n3", msg=Hello(), delay_ms=None), "blocked")
    builder.add("n1", "state", step, role="leader", epoch=1, label="1 committed")
    builder.add("n1", "kill", effects=None)
    screen = show_page(builder.trace)
    screen.js("view.goTo(given)", step)
    screen.wait(50)
    expect(screen.node("n1")).to_have_attribute("data-role", "leader")
    assert "receives" in screen.status
    screen.js("view.seek(0)")
    assert screen.status == ""


@pytest.mark.long
def test_healing_is_announced_only_if_the_network_had_a_fault(show_page, builder):
    screen = show_page(builder.trace, live=True)
    for faults, expected in (([], ""), (["isolate"], "the network has healed")):
        start = len(builder.events)
        for kind in faults:
            builder.add("n1", kind)
        builder.add(None, "heal")
        screen.send_events(builder.events[start:], 0)
        assert expected in screen.status if expected else screen.status == ""

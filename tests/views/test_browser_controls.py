"""A live view in a real browser, without a kernel: the commands it sends and replies it handles."""

import re
from typing import Any

import pytest
from playwright.sync_api import expect

from tests.views.conftest import FIVE, Hello, TraceBuilder, sample_run

pytestmark = pytest.mark.browser


# ---- what one can do -----------------------------------------------------------------------------


@pytest.mark.long
def test_a_click_sends_the_command_of_the_tool_or_button(show_page: Any) -> None:
    screen = show_page(sample_run().trace, live=True)
    tools = screen.page.locator(".cl-toolbar [aria-pressed=true]")
    expect(tools).to_have_text("Kill / restart")
    screen.node("n2").click()
    screen.node("n4").click()
    assert screen.sent == [
        {"do": "kill", "node": "n2"},
        {"do": "restart", "node": "n4", "disk": "keep"},
    ]
    for tool, commands in (("pause", 1), ("isolate", 1), ("select", 0)):
        screen.page.locator(f'[data-tool="{tool}"]').click()
        for name in ("n4", "n1"):  # n4 is dead, and the kernel says so
            screen.node(name).click()
            assert screen.sent == [{"do": tool, "node": name}] * commands
    screen.wait(50)
    expect(tools).to_have_text("Select")
    expect(screen.node("n1")).to_have_attribute("data-selected", "true")
    tools.hover()  # as after a click: its light words stay on a dark ground
    expect(tools).to_have_css("background-color", "rgb(31, 36, 41)")

    screen.node("n4").click()
    screen.wait(50)
    expect(screen.page.locator(".cl-chosen")).to_have_text("n4")
    expect(screen.button("kill")).to_have_count(0)
    screen.button("restart-lose").click()
    screen.node("n2").click()
    screen.wait(50)
    for action in ("kill", "pause", "isolate"):
        screen.button(action).click()
    assert [tuple(message.values()) for message in screen.sent] == [
        ("restart", "n4", "lose"), ("kill", "n2"), ("pause", "n2"), ("isolate", "n2"),
    ]  # fmt: skip

    for side in ("majority", "minority"):
        screen.page.locator(f"[data-do=partition][data-side={side}]").click()
    screen.button("heal").click()
    majority, minority, heal = screen.sent
    assert heal == {"do": "heal"}
    for command, size in ((majority, 3), (minority, 2)):
        groups = command["groups"]
        assert sorted(map(len, groups)) == [2, 3]
        assert sorted(name for group in groups for name in group) == list(FIVE)
        assert next(len(group) for group in groups if "n2" in group) == size
    label = screen.page.locator("[data-side=minority]").get_attribute("aria-label")
    assert label.startswith("Split off leader + 1: ")  # the visible text, for voice control
    assert label.endswith("into 2 and 3 nodes: the leader is on the side with 2")


@pytest.mark.long
def test_every_control_works_by_keyboard(show_page: Any) -> None:
    screen = show_page(sample_run().trace, live=True)
    screen.js("(window.eaten = [], addEventListener('keydown', e => eaten.push(e.key)))")
    keyboard = screen.page.keyboard
    screen.page.locator("[data-do=heal]").focus()
    keyboard.press("Tab")
    expect(screen.node("n1")).to_be_focused()
    ring = screen.node("n1").locator(".cl-focus").evaluate("e => getComputedStyle(e).stroke")
    assert ring != "none"
    keyboard.press("ArrowRight")
    expect(screen.node("n2")).to_be_focused()
    for key in "kpi":
        keyboard.press(key)
    keyboard.press("ArrowLeft")
    keyboard.press("ArrowLeft")
    expect(screen.node("c1")).to_be_focused()
    keyboard.press("ArrowLeft")
    keyboard.press("ArrowLeft")
    expect(screen.node("n4")).to_be_focused()
    for key in "rlrh":
        keyboard.press(key)
    assert [tuple(m.values()) for m in screen.sent] == [
        ("kill", "n2"), ("pause", "n2"), ("isolate", "n2"),
        ("restart", "n4", "keep"), ("restart", "n4", "lose"), ("restart", "n4", "keep"), ("heal",),
    ]  # fmt: skip

    # The page around hears only the keys that mean nothing here.
    keyboard.press("x")
    assert screen.js("eaten") == ["Tab", "x"]
    # Jupyter looks only at the focused element; without the attribute, "x" would cut the cell.
    expect(screen.node("n1")).to_have_attribute("data-lm-suppress-shortcuts", "true")

    screen.node("n1").focus()
    for key in (" ", "ArrowRight", " ", "ArrowRight", " ", " "):
        keyboard.press(key)
    expect(screen.node("n2")).to_have_attribute("aria-pressed", "true")
    keyboard.press("Shift+P")
    keyboard.press("Control+z")
    assert screen.sent == [
        {"do": "partition", "groups": [["n1", "n2"], ["n3", "n4", "n5"]]},
        {"do": "undo"},
    ]


# ---- what comes from the kernel ------------------------------------------------------------------


@pytest.mark.long
def test_batches_errors_and_a_new_history_are_shown_and_announced(
    show_page: Any, builder: TraceBuilder
) -> None:
    screen = show_page(builder.trace, live=True)
    past = screen.js("view.past")
    for name in FIVE:
        builder.set_state(name, "follower", 1)
    builder.at(100).set_state("n3", "leader", 4)
    builder.send("n1", "n2", Hello())
    screen.send_events(builder.events[5:], 130)
    expect(screen.node("n3")).to_have_attribute("data-role", "leader")
    assert screen.status == "n3 became leader, epoch 4."
    screen.send_events(builder.events, 131)
    screen.send_to_page({**past, "to": screen.js("view.id")})
    assert screen.js("view.history.messages.length") == 1, "what comes twice counts once"
    expect(screen.page.get_by_role("status").last).to_contain_text("n3")

    builder.at(200).add("n1", "kill", effects=None)
    builder.at(200).add("n2", "pause")
    screen.send_events(builder.events[-2:], 210)
    assert screen.status == "n1 was killed; n2 is paused."
    screen.send_to_page({"type": "error", "text": "n9 does not exist: choose another."})
    builder.at(220).add("n4", "pause")
    screen.send_events(builder.events[-1:], 230)
    assert screen.status == "n9 does not exist: choose another.", "it stays a while"
    expect(screen.page.locator(".cl-status")).to_have_class(re.compile("cl-error"))
    screen.wait(5000)
    assert screen.status == "n4 is paused."

    past |= {"to": None, "records": "[]", "roles": ["leader"], "now_ms": 900, "left_out": 20_005}
    screen.send_to_page(past)
    screen.wait(100)
    assert screen.js("view.clock.shown") == 900
    assert screen.status == "", "the limit matters only to someone who goes back"
    screen.js("view.seek(0)")
    assert "20,005 older ones are left out" in screen.status


@pytest.mark.long
def test_real_servers_keep_running_while_the_user_looks_at_their_past(
    show_page: Any, builder: TraceBuilder
) -> None:
    screen = show_page(builder.trace, live=True)
    screen.js("void (view.past.can_pace = false, view.transport.over.value = 'event')")
    expect(screen.button("live")).to_have_attribute("aria-pressed", "true")
    screen.button("play").click()
    builder.at(500).add("n1", "kill", effects=None)
    screen.send_events(builder.events[5:], 600)
    expect(screen.node("n1")).to_have_attribute("data-health", "up")
    expect(screen.button("live")).to_have_attribute("aria-pressed", "false")
    assert screen.js("view.timeline.records.length") == 6, "records are received all the same"
    screen.button("step").click()
    assert screen.status == "500 ms: n1 was killed."
    screen.wait(50)
    expect(screen.node("n1")).to_have_attribute("data-health", "dead")
    screen.button("step-back").click()
    assert screen.status == "There is no earlier event."
    screen.page.get_by_role("slider", name="position in the run").fill("100")
    screen.wait(50)
    assert screen.js("[view.cursor.atMs, view.cursor.live]") == [60, False]
    expect(screen.node("n1")).to_have_attribute("data-health", "up")
    screen.page.locator(".cl-tapecanvas").focus()
    screen.page.keyboard.press("End")
    screen.wait(100)
    expect(screen.node("n1")).to_have_attribute("data-health", "dead")
    expect(screen.button("live")).to_have_attribute("aria-pressed", "true")

    # A past that is played arrives in the present.
    screen.js("view.seek(0)")
    screen.button("play").click()
    screen.wait(100)
    assert screen.js("view.clock.following") is False
    screen.wait(4000)
    assert screen.js("view.clock.following") is True


@pytest.mark.long
def test_the_run_stays_visible_after_the_kernel_or_the_cluster_stops(
    show_page: Any, builder: TraceBuilder
) -> None:
    builder.at(40).add("n1", "pause")
    screen = show_page(builder.trace, live=True)
    notice = screen.page.get_by_role("note")
    screen.wait(9000)
    expect(notice).to_be_hidden()
    screen.wait(2000)
    expect(notice).to_contain_text("The kernel isn't responding")
    expect(screen.button("live")).to_have_count(0)
    screen.send_events([], 0)
    expect(notice).to_be_hidden()
    expect(screen.button("live")).to_have_attribute("aria-pressed", "true")

    screen.send_to_page({"type": "stopped"})
    screen.wait(100)
    expect(notice).to_contain_text("The cluster has stopped. You can still replay")
    for action in ("live", "undo", "heal"):
        expect(screen.button(action)).to_have_count(0)
    screen.node("n1").click()
    assert screen.sent == [], "nobody would hear it"
    expect(screen.node("n1")).to_have_attribute("data-health", "paused")
    screen.button("play").click()
    screen.wait(100)
    assert 0 < screen.js("view.clock.shown") < 40, "it plays from its beginning"


@pytest.mark.extra
@pytest.mark.parametrize("ending", ["second.close()", "second.begin(view.past)"])
def test_an_unanswered_view_asks_again_without_flooding_the_front_end(show_page, builder, ending):
    screen = show_page(builder.trace)
    screen.js("""(window.sent = [], window.second = new view.constructor(
      { on() {}, off() {}, send: (message) => sent.push(message.do) },
      document.body.appendChild(document.createElement("div"))), 0)""")
    screen.js("void (second.reportSight = () => {})")

    def requests_in(ms):
        screen.page.clock.run_for(ms)
        return screen.js("sent.splice(0)").count("ready")

    assert [requests_in(ms) for ms in (500, 2500, 6400)] == [2, 2, 2]
    screen.js(f"void {ending}")
    assert requests_in(3300) == 0


def test_a_view_keeps_telling_a_busy_kernel_that_it_is_open(show_page, builder):
    screen = show_page(builder.trace, live=True)

    def reminders():
        screen.js("window.clusterlab.channel.sent.splice(0)")
        screen.wait(31_000)
        return screen.js("window.clusterlab.channel.sent.filter((m) => m.do === 'ready').length")

    screen.wait(11_000)
    assert screen.js("view.silent")
    assert reminders()
    screen.send_events([], 0)
    assert reminders()
    screen.send_to_page({"type": "stopped"})
    assert not reminders()


# ---- several views of a run ----------------------------------------------------------------------


@pytest.mark.long
def test_two_views_of_a_run_share_a_cursor_until_they_are_closed(show_page: Any) -> None:
    screen = show_page(sample_run().trace, run="r1")
    screen.js("document.body.append(Object.assign(document.createElement('div'), {id: 'second'}))")
    place = "document.getElementById('second')"
    screen.js(f"(window.second = new view.constructor(window.clusterlab.channel, {place}), 0)")
    screen.wait(200)
    expect(screen.page.locator("#second .cl-node")).to_have_count(6)
    screen.js("view.goToTime(25)")
    assert screen.js("second.cursor.atMs") == screen.js("second.clock.shown") == 25
    screen.js("second.step(1)")
    screen.wait(50)
    assert screen.js("view.clock.shown") == 30
    dead = screen.page.locator("#clusterlab [data-node=n4]")
    expect(dead).to_have_attribute("data-health", "dead")
    screen.js("second.close()")
    expect(screen.page.locator(".clusterlab-view")).to_have_count(1)
    screen.js("view.seek(0)")
    assert screen.js("second.clock.shown") == 30, "who has left is told nothing"
    screen.js("window.clusterlab.close()")
    expect(screen.page.locator(".clusterlab-view")).to_have_count(0)
    frame = screen.js("view.frame")
    screen.wait(200)
    assert screen.js("view.frame") == frame, "no further frame was asked for"
    goodbyes = screen.js("window.clusterlab.channel.sent.filter(m => m.do === 'bye').length")
    assert goodbyes == 2, "the kernel hears of both"


@pytest.mark.long
def test_a_tooltip_never_covers_the_result_of_a_click(show_page):
    screen = show_page(sample_run().trace, live=True)
    tip = screen.page.locator(".cl-stage .cl-tip")
    for name, gesture, is_shown in (
        ("n2", "hover", True),
        ("n2", "click", False),
        ("n2", "hover", False),
        ("n1", "hover", True),
    ):
        getattr(screen.node(name), gesture)()
        screen.wait(50)
        assert tip.is_visible() is is_shown

"""The view as it first opens: its seats, its named messages and the Details switch."""

import json
import re

import pytest

from clusterlab import Buy, CompareAndSet, Get, Put, Raft
from clusterlab.protocols.transactions.sharded import ShardCoordinator
from clusterlab.views.arrangements import arrange
from clusterlab.views.chapters import end_of_step
from clusterlab.views.page import replay_message
from clusterlab.views.records import records_json
from clusterlab.views.state import State, describe_state
from tests.views import scenes
from tests.views.conftest import Hello, IdleNode, TraceBuilder, sample_run


def texts(screen, selector):
    return screen.page.locator(selector).all_text_contents()


@pytest.mark.long
@pytest.mark.browser
def test_the_seats_agree_with_the_customers_history_and_the_servers_data(show_page):
    cluster = scenes.oversold()
    screen = show_page(cluster.trace, unfold=[])
    tickets = [op for op in cluster.history.ok() if op.value is True]
    states = set()
    for last in [*tickets[::9], tickets[-1]]:
        screen.js("view.goTo(given)", last.return_seq)
        screen.wait(40)
        for tile in screen.page.locator("[data-state=granted], [data-state=harmed]").all():
            title, names = tile.inner_text().split("\n")
            seat, _, state = title.partition(": ")
            sold = [op.call for op in tickets if op.return_seq <= last.return_seq]
            assert set(names.split(" + ")) == {buy.customer for buy in sold if buy.key == seat}
            assert ("+" in names) <= bool(state)
            kept = cluster.state(cluster.leader())["machine"].get(seat)
            assert kept not in tile.locator("s").all_text_contents()
            states.add(state)
    assert states == {"", "twice", "lost"}


@pytest.mark.long
@pytest.mark.browser
def test_a_client_says_what_happened_to_its_operation(show_page):
    cases = {
        "Ada got seat 7": (Buy(7, "Ada"), "ok", True),
        "Bob was refused seat 7": (Buy(7, "Bob"), "ok", False),
        "Cy may have seat 8": (Buy(8, "Cy"), "info", None),
        "<b>Dee didn't get seat 9": (Buy(9, "<b>Dee"), "fail", None),
        "refused: CompareAndSet('x', 1, 2)": (CompareAndSet("x", 1, 2), "ok", False),
        "done: Get('x') · got False": (Get("x"), "ok", False),
        "done: Put('x', 1)": (Put("x", 1), "ok", None),
        "Eve got seat 7, but so did Ada": (Buy(7, "Eve"), "ok", True),
    }
    builder, ends = TraceBuilder(clients=["c1", "c2", "c3"]), {}
    builder.add("c2", "invoke", operation=Get("y"))
    builder.add("c2", "return", outcome="ok", value=1)
    for words, (operation, outcome, value) in cases.items():
        builder.at(10 * len(ends)).add("c1", "invoke", operation=operation)
        ends[words] = builder.add("c1", "return", outcome=outcome, value=value)
    for _ in range(20):
        builder.at(100).add("c3", "invoke", operation=Get("z"))
        builder.add("c3", "return", outcome="ok", value=None)
    screen = show_page(builder.trace, unfold=[])
    # An idle client's result disappears once it is outdated, unless it shows damage.
    assert texts(screen, ".cl-client .cl-label") == [[*cases][-1], "", "done: Get('z') · got None"]
    for words, seq in ends.items():
        screen.js("view.goTo(given)", seq)
        screen.wait(40)
        assert texts(screen, ".cl-client .cl-label") == [words, "done: Get('y') · got 1", ""]
    assert texts(screen, ".cl-stakes strong") == ["Ada + Eve"]


@pytest.mark.long
@pytest.mark.browser
def test_a_message_to_a_crashed_process_does_not_delay_the_events_after_it(show_page, builder):
    """The live engine records such a loss at once, with the time at which the message is due."""
    builder.trace.meta["engine"] = "live"
    in_flight, trigger = builder.send("n1", "n4", Hello(), 80), builder.send("n2", "n1", Hello())
    builder.at(5).add("n4", "kill")
    builder.at(80).drop(in_flight, "dead")
    began = builder.at(10).deliver(trigger)
    sent = builder.add("n1", "send", began, dst="n4", msg=Hello(), delay_ms=80)
    builder.at(90).drop(sent, "dead")
    last = builder.at(10).add("n1", "state", began, role="candidate")
    builder.at(100).add("n1", "note", name="end", data=None)
    screen = show_page(builder.trace, unfold=[])
    for at_ms, expected in {7: ("", 2), 20: ("candidate", 2), 95: ("candidate", 0)}.items():
        screen.js("view.goToTime(given)", at_ms)
        screen.wait(40)
        messages = screen.js("view.stage.flights.drawn.length")
        assert (screen.node("n1").get_attribute("data-role"), messages) == expected
    for seq in range(began, last + 1):
        screen.js("view.goTo(given)", seq)
        assert screen.js("view.cursor.seq") == end_of_step(builder.trace, seq) - 1 == last


@pytest.mark.long
@pytest.mark.browser
def test_details_adds_the_legend_and_the_other_buttons_and_is_remembered(show_page):
    screen = show_page(sample_run().trace, live=True, unfold=[])
    extras = screen.page.locator(":is(.cl-legend, [data-unfold=diagram], .cl-time):visible")
    assert texts(screen, ".cl-headline") == ["n2 is leader · n4 is down"]
    assert extras.count() == 0
    for count in (3, 0):
        screen.page.locator("[data-unfold=details]").click()
        screen.page.reload()
        screen.wait(200)
        assert extras.count() == count


@pytest.mark.long
@pytest.mark.browser
def test_after_one_partition_line_a_click_kills_again(show_page, builder):
    screen = show_page(builder.trace, live=True, unfold=[])
    screen.page.locator("[data-tool=cut]").click()
    x, _ = screen.js("view.stage.places.get('n1')")
    mouse = screen.page.mouse
    mouse.move(*screen.in_page(x + 50, 5))
    mouse.down()
    mouse.move(*screen.in_page(x + 50, 370))
    mouse.up()
    screen.wait(40)
    screen.node("n2").click()
    assert [command["do"] for command in screen.sent] == ["partition", "kill"]


@pytest.mark.long
@pytest.mark.browser
def test_partition_says_what_to_do_and_takes_clicks_or_keys(show_page, builder):
    screen = show_page(builder.trace, live=True, unfold=[])
    button = screen.page.locator("[data-tool=cut]")
    button.click()
    screen.wait(40)
    assert texts(screen, ".cl-prompt") == ["Click the nodes to split off, or drag a line."]
    screen.node("n5").click()
    screen.page.keyboard.press("Escape")
    button.click()
    for name in ("n1", "n3", "n2", "n3"):
        screen.node(name).click()
    screen.wait(40)
    screen.page.get_by_text("Split off n1, n2").click()
    screen.wait(40)
    button.press("Enter")
    screen.wait(40)
    assert "Space" in texts(screen, ".cl-prompt")[0]
    for key in (" ", "ArrowRight", " ", "Enter"):
        screen.page.keyboard.press(key)
    assert screen.sent == 2 * [{"do": "partition", "groups": [["n1", "n2"], ["n3", "n4", "n5"]]}]


@pytest.mark.long
@pytest.mark.browser
def test_a_mark_explains_itself_to_the_pointer_and_a_node_to_the_keyboard(show_page):
    screen = show_page(scenes.raft(), unfold=[])
    screen.page.keyboard.press("Tab")
    screen.wait(40)
    assert "(the ring around the node)" in texts(screen, ".cl-stage .cl-tip")[0]
    screen.page.locator(".cl-is-outline").first.hover(force=True)
    screen.wait(40)
    tip = texts(screen, ".cl-stage .cl-tip")[0]
    assert re.match(r"Entry \d+ from term \d, z=5: uncommitted", tip)


@pytest.mark.long
@pytest.mark.browser
def test_nodes_stay_in_their_rows_while_a_live_run_fills_its_logs_and_does_damage(show_page):
    trace = scenes.failover().trace
    whole = replay_message(trace, chapters=())
    cut = trace.of("return")[0].seq
    changes = [change for change in whole["drawings"]["changes"] if change[0] < cut]
    start = {
        **whole,
        "records": records_json(trace.events[:cut]),
        "damage": {"start": 0, "marks": []},
        "drawings": {**whole["drawings"], "changes": changes},
    }
    screen = show_page(trace, message=start, live=True, unfold=[])
    grounds = screen.page.locator(".cl-ground").all()
    before = [ground.bounding_box() for ground in grounds]
    screen.node("n1").hover()  # the primary, which is about to crash
    rest = {"type": "records", "now_ms": trace[-1].at_ms}
    screen.send_to_page(json.loads(json.dumps({**whole, **rest})))
    screen.wait(4000)
    assert screen.page.locator("[data-damage=lost]").is_visible()
    screen.wait(500)
    assert grounds[0].bounding_box() == before[0], "it would jump from under the pointer"
    assert [ground.bounding_box()["y"] for ground in grounds] == [box["y"] for box in before]
    screen.page.mouse.move(0, 0)
    for _ in range(2):
        screen.wait(500)
    assert grounds[0].bounding_box()["x"] > before[0]["x"]


ASK_AND_MEASURE = """async () => {
  const { why, stage } = document.getElementById("clusterlab").clusterView;
  const boxOf = async (element) => {
    for (let frame = 0; frame < 2; frame++) await new Promise(requestAnimationFrame);
    return element.getBoundingClientRect().toJSON();
  };
  const before = await boxOf(stage.element);
  why.toggle();
  clearTimeout(why.waiting); // on a busy machine, its notice would replace the answer
  why.show({ title: "Why?", parts: [{ text: "An answer." }], listing: [], others: [] });
  const boxes = [before, await boxOf(stage.element), await boxOf(why.element.lastChild)];
  why.close();
  return boxes;
}"""


@pytest.mark.long
@pytest.mark.browser
def test_full_screen_enlarges_the_view_and_asking_moves_nothing_there_or_in_a_page(show_page):
    trace = sample_run().trace
    message = {**replay_message(trace, chapters=()), "why": True}
    screen = show_page(trace, live=True, message=message, unfold=[], paused=False)
    button = screen.button("why").bounding_box()
    bottom = round(button["y"] + button["height"])
    size = screen.page.viewport_size
    screen.page.set_viewport_size({**size, "height": bottom})
    before, after, answer = screen.page.evaluate(ASK_AND_MEASURE)
    assert (after, answer["bottom"] <= bottom) == (before, True)
    screen.page.set_viewport_size(size)
    screen.node("n1").press("f")
    view = screen.page.locator('[data-full="true"]')
    assert view.evaluate("view => view.currentCSSZoom") > 1.2
    before, after, answer = screen.page.evaluate(ASK_AND_MEASURE)
    assert (after, answer["left"] >= after["right"]) == (before, True)
    screen.page.keyboard.press("f")
    view.wait_for(state="detached")


class Zoned(IdleNode):
    zone: str


@pytest.mark.parametrize(
    ("nodes", "boxes"),
    [
        (Raft.group(5), []),
        (ShardCoordinator.group(3), ["shard coordinator", "shard 1", "shard 2"]),
        ([Raft(n, members=tuple(g)) for g in ("abc", "de") for n in g], ["group 1", "group 2"]),
        ([Raft(n, members=tuple(sorted({"a", "b", n}))) for n in "abcd"], []),
        ([Zoned(f"n{i}", zone="ab"[i % 2]) for i in range(4)], ["zone a", "zone b"]),
    ],
)
def test_servers_are_grouped_by_shard_or_zone(nodes, boxes):
    cluster = scenes.simulate(nodes)
    arrangement = arrange("auto", cluster.servers, cluster.trace)
    assert [box.name for box in getattr(arrangement, "boxes", ())] == boxes


def test_a_summary_uses_the_nodes_own_word_for_an_epoch():
    assert "is the leader in term" in describe_state(State.of(scenes.raft()))

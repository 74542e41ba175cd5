"""What a picture shows agrees with the words beside it, and the decisive detail is easy to see."""

from functools import cache

import pytest

from clusterlab import Client, Put, Raft, charts, lost_writes
from clusterlab.course import puzzles
from clusterlab.protocols.lease import Leased
from clusterlab.protocols.shared_storage import FencedStorage, Storage
from clusterlab.replay.figures import label_of
from clusterlab.views.damage import describe_damage, lost_operations
from clusterlab.views.feeds.lab_game_feed import position_message
from clusterlab.views.finding import ViolationDisplay
from clusterlab.views.page import replay_message
from tests.views import scenes
from tests.views.overlaps import SceneChecker
from tests.views.test_figures import static, static_texts
from tests.views.test_logs import SHAPES, SIDE_PANEL

failover, oversold = cache(scenes.failover), cache(scenes.oversold)
UNHEARD = "committed, but this node doesn't know"


@pytest.fixture(scope="module")
def checker(chromium):
    checker = SceneChecker(chromium)
    yield checker
    checker.tab.close()


def lost_labels(cluster):
    return {label_of(op.call) for op in lost_writes(cluster)}


@pytest.mark.parametrize("seed", range(4))
def test_a_failover_counts_its_lost_tickets_before_and_after_the_old_primary_returns(seed):
    cluster = scenes.failover(seed)
    lost = {op.invoke_seq for op in lost_writes(cluster)}
    assert len(lost) > 1
    assert lost_operations(cluster.trace) == lost
    ((headline, example),) = describe_damage(cluster.trace)
    assert (headline, "crashed n1" in example) == (f"{len(lost)} tickets lost", True)
    cluster.restart("n1")
    cluster.run(1_000)
    assert lost_operations(cluster.trace) == lost


def test_a_write_is_not_lost_because_all_its_holders_have_crashed():
    cluster = scenes.simulate(Raft.group(5))
    stale = cluster.run_until_leader()
    cluster.add_client(Client("near", servers=(stale,)))
    others = [name for name in cluster.servers if name != stale]
    cluster.add_client(Client("far", servers=others))
    cluster.invoke("near", Put("x", 0))
    cluster.partition([stale, "near"], [*others, "far"])
    cluster.invoke("far", Put("x", 1))
    for name in others:
        cluster.kill(name)
    cluster.submit("near", Put("x", 2))  # a deposed leader fills the same place in its log
    cluster.run(100)
    assert describe_damage(cluster.trace) == []


@pytest.mark.parametrize("scene", [failover, oversold])
def test_the_static_view_draws_only_lost_tickets_in_red(scene):
    red = set()
    for parent in static(scene().trace).iterfind(".//*[@class='lost']/.."):
        children = list(parent)
        red |= {
            children[i + 3].text for i, part in enumerate(children) if part.get("class") == "lost"
        }
    assert red
    assert red <= lost_labels(scene())
    assert "ticket lost" in static_texts(scene().trace)


@pytest.mark.long
@pytest.mark.browser
@pytest.mark.parametrize("size", [SIDE_PANEL, (590, 240)], ids=["side panel", "with State open"])
@pytest.mark.parametrize("scene", [failover, oversold])
def test_the_browser_keeps_the_first_lost_ticket_in_sight_and_whole(checker, scene, size):
    checker.open_details(replay_message(scene().trace, 300, chapters=()), *size)
    assert checker.look()[1] == []
    red = [shape["texts"][-1] for shape in checker.tab.evaluate(SHAPES, ".cl-is-gone[data-of]")]
    assert red[0] == label_of(lost_writes(scene())[0].call)
    assert set(red) <= lost_labels(scene())
    text = checker.tab.locator(".cl-stage").text_content()
    assert ("ticket lost" in text, "…" in text) == (True, False)


@pytest.mark.browser
def test_a_crashed_leaders_write_is_not_called_uncommitted(checker):
    game = puzzles.stale_candidate()
    checker.open(position_message(game), 1185)
    assert checker.look()[1] == []
    assert "x=1" in [
        s["texts"][-1] for s in checker.tab.evaluate(SHAPES, ".cl-is-unheard[data-of=n1]")
    ]
    assert "uncommitted" not in checker.tab.locator(".cl-stage").text_content()
    checker.open_details(position_message(game), 1185)
    checker.look()
    for text in (checker.tab.locator(".cl-stage").text_content(), static_texts(game.trace)):
        assert (UNHEARD in text, "uncommitted" in text) == (True, False)


class VotesForAnyone(Raft):
    def is_up_to_date(self, m):
        return True


def erased():
    game = puzzles.erase_a_write(VotesForAnyone)
    game.fire("n3")
    for src, dst in (("n3", "n2"), ("n2", "n3"), ("n3", "n2")):
        game.deliver(src, dst)
    assert game.reached
    return game


@pytest.mark.browser
def test_an_erased_entry_is_large_in_a_puzzle(checker):
    checker.open(position_message(erased()), 1185)
    assert checker.look()[1] == []
    box = checker.tab.locator(".cl-is-gone[data-of=n2]").bounding_box()
    assert (box["width"] > 70, box["height"] > 20) == (True, True)


@pytest.mark.parametrize(
    ("disk", "headline"), [(Storage, "disk"), (FencedStorage, "disk · highest token 1")]
)
def test_a_fencing_token_is_not_called_an_epoch(disk, headline):
    cluster = scenes.simulate(Leased.with_disk(disk))
    cluster.run_until_leader()
    assert {headline, "primary · token 1", "lock · token 1"} <= set(static_texts(cluster.trace))


@pytest.mark.browser
def test_the_browser_says_token_too(checker):
    checker.open(replay_message(scenes.lease(), chapters=()), 1185)
    checker.look()
    text = checker.tab.locator(".cl-stage").text_content()
    assert ("token 2" in text, "epoch" in text) == (True, False)


@pytest.mark.parametrize("only_a_note", [False, True])
def test_a_counterexample_shows_a_leader_that_has_since_stepped_down(builder, only_a_note):
    for name in ("n1", "n2", "n3")[only_a_note:]:
        builder.set_state(name, "leader", 1)
    if only_a_note:
        builder.add("n1", "note", name="leader", data=1)
    builder.set_state("n1", "follower", 1)
    builder.set_state("n2", "follower", 1)
    builder.trace.meta |= {"property": "One", "explanation": "n1 and n3 both became leader."}
    finding = ViolationDisplay.of(builder.trace).data()
    assert (finding["former_leaders"], finding["state"]) == (["n1"], {"n1": {"earlier": "leader"}})


@pytest.mark.long
@pytest.mark.browser
def test_the_status_line_drops_an_epoch_that_the_node_has_left(show_page, builder):
    builder.set_state("n1", "leader", 1)
    screen = show_page(builder.trace, live=True)
    for at_ms, epoch, status in (
        (10, 1, "n1 became backup, epoch 1."),
        (30, 2, "n1 became backup."),
    ):
        builder.at(at_ms).set_state("n1", "backup", epoch)
        screen.send_events(builder.events[-1:], at_ms + 10)
        assert screen.status == status
    builder.at(50).set_state("n1", "leader", 3)
    screen.js("(view.status.announcedAt = Infinity, null)")  # the next announcement has to wait
    screen.send_events(builder.events[-1:], 60)
    assert screen.status == "", "it also drops a role that the node has left"


@pytest.mark.long
@pytest.mark.browser
def test_a_lying_disk_is_offered_only_with_the_other_advanced_tools(show_page, builder):
    for unfold in ([], ["tools"]):
        screen = show_page(builder.trace, live=True, unfold=unfold)
        screen.node("n1").click(button="right")
        assert ("fsync" in screen.page.locator(".cl-menu").inner_text()) == bool(unfold)


def test_static_logs_line_up_although_only_a_candidate_has_a_tally():
    logs = static(scenes.election()).findall(".//*[@class='log']")
    assert len({tuple(text.get("x") for text in log.iterfind("{*}text")) for log in logs}) == 1


# --- charts ---


@pytest.mark.long
def test_availability_draws_lost_tickets_apart_from_the_others():
    chart = charts.availability(failover().trace)
    kept, lost = chart.data
    count = len(lost_writes(failover()))
    assert (lost.name, lost.marker.symbol, len(lost.x)) == ("ticket lost", "x", count)
    assert len(kept.x) + count == len(failover().history.ok())
    assert f"{count} tickets lost" in chart.layout.meta["says"]


@pytest.mark.long
@pytest.mark.parametrize(
    ("window", "duration"),
    [
        ({}, "1,000 ms"),
        ({"since_ms": 800}, "at least 200 ms"),
        ({"until_ms": 400}, "at least 400 ms"),
    ],
)
def test_an_outage_is_cut_to_the_charts_window(builder, window, duration):
    builder.add("c", "invoke", operation=Put("x", 1))
    builder.at(1_000).add("c", "return", outcome="ok", value=None)
    chart = charts.availability(builder.trace, **window)
    assert chart.layout.meta["says"] == f"Availability: no operation succeeded for {duration}."
    assert [label.text for label in chart.layout.annotations] == [f"outage: {duration}"]


def test_an_unfinished_outage_lasted_at_least_so_long(builder):
    builder.add("c", "invoke", operation=Put("x", 1))
    builder.at(500).set_state("n1", "follower")
    for chart in (charts.availability, charts.outages):
        assert "at least 500 ms" in chart(builder.trace).layout.meta["says"]


def test_the_roles_chart_marks_an_isolation_and_its_end():
    cluster = scenes.simulate(Raft.group(3))
    cluster.run(500)
    cluster.isolate("n1")
    cluster.kill("n2")
    cluster.run(1_000)
    cluster.heal()
    cluster.run(500)
    layout = charts.roles(cluster.trace).layout
    assert [(shape.x0, shape.x1, shape.layer) for shape in layout.shapes] == [(0.5, 1.5, "above")]
    assert [label.text for label in layout.annotations] == ["n1 is isolated until 1.5 s"]

"""`watch_traffic` with a design: changing it while it runs, its numbers, and its view."""

from collections import Counter
from itertools import combinations

import pytest

from clusterlab import Kill, Link, ScenarioError, watch_traffic
from clusterlab.design import AppServers, Cache, Database, Design, LoadBalancer, Log, Users, Workers
from clusterlab.protocols.load_balancing import POLICIES
from clusterlab.views.traffic.samples import Sample
from clusterlab.views.traffic.widget import ArchitectureView
from tests.views.test_accessibility import serious_violations
from tools.traffic_page import open_view

PROGRESS_OF_A_MESSAGE = """() => {
  const flow = new view.flow.constructor(view.flow.design, 0);
  flow.add([[1000, "hop", 1, "a", "b", "request"]]);
  return [999, 1000, 1200, 1400].map((ms) => {
    flow.moveTo(ms, 400);
    return [...flow.hops(ms, 400)].map((hop) => hop.progress);
  });
}"""


def shop(rate=60, apps=2, caches=1, workers=1, policy="round robin", shards=1, slots=4):
    return Design(
        Users(rate, keys=10, writes=0.3),
        LoadBalancer(policy=policy, health_check_ms=None),
        AppServers(apps),
        Cache(caches),
        Database(shards=shards, replicas=2, slots=slots),
        Log(),
        Workers(workers),
    )


@pytest.mark.parametrize("policy", ["board", pytest.param("weighted", marks=pytest.mark.long)])
def test_machines_join_and_leave_without_starting_over(policy):
    sizes = {"apps": [2, 1, 3], "caches": [1, 2], "workers": [1, 2], "slots": [4, 1]}
    run = watch_traffic(shop, policy=[*POLICIES], **sizes)
    run.set(policy=policy)
    run.run(200)
    run.set(apps=1)
    run.run(600)
    assert run.sim.health("app2") == "dead"
    run.set(apps=3, caches=2, workers=2, slots=1)
    run.run(1_200)
    assert (run.now_ms, run.ending) == (2_000, "")
    assert run.sim.node("db1a").slots == 1
    assert run.sim.node("lb1").up == ("app1", "app2", "app3")
    assert run.sim.node("cache2").gauges()["misses"] > 0
    assert run.sim.node("log").groups["workers"].members == ("workers1", "workers2")
    assert Sample.total(run.recent(2_000)).dropped == 0


def test_a_cache_can_shrink_while_requests_are_waiting_for_it():
    run = watch_traffic(shop, caches=[1, 2], rate=[60, 300])
    run.set(caches=2, rate=300)
    run.inject(Kill("cache2"))
    run.run(200)
    assert any(pending.shard for pending in run.sim.node("app1").open_requests.values())
    run.set(caches=1)
    run.run(100)
    assert (run.now_ms, run.ending) == (300, "")


def test_a_new_load_takes_effect_at_once():
    run = watch_traffic(shop(rate=40))
    sizes = {"requests_per_s": 40, "app_servers": 2, "cache_servers": 1, "workers": 1}
    policies = {"balancing": "round robin", "on_write": "delete", "replication": "async"}
    assert run.values == sizes | policies
    run.run(100)
    run.set(requests_per_s=160)
    run.run(500)
    assert 60 < Sample.total(run.recent(500)).sent < 100


@pytest.mark.long
def test_every_policy_that_is_offered_can_be_chosen_while_the_design_runs():
    run = watch_traffic(shop(policy="random"))
    for name in ("balancing", "on_write", "replication"):
        for value in run._controls[name].values:
            run.set(**{name: value})
            run.run(100)
            assert run.ending == ""
    assert (run.design["lb"].policy, run.design["db"].replication) == ("random", "raft")


def test_only_policies_that_fit_the_design_are_offered():
    run = watch_traffic(Design(Users(), AppServers(), Cache(confirm_writes=True), Database()))
    assert run._controls["on_write"].values == ["delete", "write-through"]
    assert "replication" not in run.values


@pytest.mark.parametrize("is_short_path_first", [False, True])
def test_requests_flow_from_left_to_right_on_paths_of_different_lengths(is_short_path_first):
    short = [Users(name="analysts"), AppServers(name="reports", to="db")]
    long = [Users(), LoadBalancer(), AppServers(to="db")]
    design = Design(*(short + long if is_short_path_first else long + short), Database())
    columns = {box["name"]: box["column"] for box in watch_traffic(design)._boxes["parts"]}
    assert columns == {"users": 0, "lb": 1, "analysts": 1, "app": 2, "reports": 2, "db": 3}


@pytest.mark.browser
@pytest.mark.long
def test_the_labels_of_links_do_not_cover_each_other(chromium):
    """The same page also shows that no message is drawn before it is sent."""
    paths = [(Users(5, name=name), AppServers(name=f"{name}-app", to="db")) for name in "ab"]
    run = watch_traffic(Design(*paths[0], *paths[1], Database()))
    page, _, _ = open_view(chromium, run, ArchitectureView)
    with page.context:
        page.wait_for_selector("[data-link][data-cut]")
        progress = page.evaluate(PROGRESS_OF_A_MESSAGE)
        boxes = [label.bounding_box() for label in page.locator("[data-link]").all()]
    assert progress == [[], [0], [0.5], []]
    for a, b in combinations(boxes, 2):
        assert abs(a["x"] - b["x"]) >= a["width"] or abs(a["y"] - b["y"]) >= a["height"]


def test_resharding_starts_over_and_says_why():
    run = watch_traffic(shop, shards=[1, 2])
    run.run(100)
    run.set(shards=2)
    assert run.now_ms == 0
    assert "started over, because db" in run._board["sentence"]


def test_the_live_counts_are_those_of_a_scorecard():
    faults = [(200, Link("app1", "cache", block=True)), (500, Kill("db1a"))]
    run = watch_traffic(shop(rate=100))
    for at_ms, fault in faults:
        run.run(at_ms - run.now_ms)
        run.inject(fault)
    run.run(1_500)
    card = run.design.run(2, faults=faults)
    assert {result.kind for result in card.wrong_results} == {"stale read", "lost write"}
    so_far = [result for result in card.wrong_results if result.operation.returned_ms <= 2_000]
    assert [r.operation.invoked_ms for r in run.wrong_results] == [
        r.operation.invoked_ms for r in so_far
    ]


def test_a_replay_repeats_a_run_in_which_a_slider_moved_twice_at_one_instant():
    def cached(apps=2):
        users = Users(100, keys=5, writes=0.3)
        return Design(users, LoadBalancer(), AppServers(apps), Cache(), Database())

    run = watch_traffic(cached, apps=[2, 3, 4])
    run.run(100)
    run.set(apps=3)
    run.set(apps=4)
    run.cut("app1", "cache")
    run.run(900)
    result = run.wrong_results[-1]
    assert result.operation.returned_ms in [event.at_ms for event in result.trace().of("return")]


def test_an_outage_is_the_headline_and_its_writes_are_not_checked():
    run = watch_traffic(Design(Users(40, timeout_ms=100), AppServers(), Database()))
    run.inject(Kill("db"))
    run.run(500)
    assert run._board["sentence"].startswith("All requests are failing. Some results are not")
    assert [score["text"] for score in run._board["scores"][-2:]] == ["not checked"] * 2


def test_a_cut_outlasts_a_resize_and_its_stale_reads_can_be_replayed():
    run = watch_traffic(shop, caches=[1, 2])
    run.cut("app1", "cache")
    run.cut("log")
    run.run(100)
    run.set(caches=2)
    run.heal("log")
    assert run.sim.is_blocked("cache2", "app1")
    assert run._tracker._latest["cuts"]["wires"] == [["app", "cache", "some"]]
    run.run(1_400)
    result = next(r for r in reversed(run.wrong_results) if r.kind == "stale read")
    replayed = [(event.at_ms, event.data["value"]) for event in result.trace().of("return")]
    assert (result.operation.returned_ms, result.operation.value) in replayed
    run.heal("cache", "app1")
    assert not run.sim.is_blocked("cache2", "app1")


@pytest.mark.long
def test_every_kind_of_message_is_drawn_and_fast_wires_are_sampled():
    run = watch_traffic(shop(rate=400, workers=2))
    changes = run.advance(1_000)["changes"]
    hops = [change[3:] for change in changes if change[1] == "hop"]
    assert {kind for *_, kind in hops} == {"request", "hit", "miss", "replication", "job"}
    assert 5 < Counter(src for src, *_ in hops)["users"] < 30
    rates = {(src, dst): rate for src, dst, rate in run._board["links"]}
    assert rates["users", "lb"] == Sample.total(run.recent(1_000)).sent
    assert rates["log", "workers"] == pytest.approx(rates["app", "log"], rel=0.3)


def test_the_static_fallback_shows_the_architecture(displayed, monkeypatch):
    monkeypatch.setattr("clusterlab.notebook.traffic_run.PREVIEW_MS", 500)
    run = watch_traffic(shop)
    run._ipython_display_()
    still = displayed[-1]["text/html"]
    assert all(text in still for text in ("App servers", "★ db1a", "% hits", "99th percentile"))
    assert run.now_ms == 0


def test_mistakes_are_explained():
    with pytest.raises(ScenarioError, match="returns the design"):
        watch_traffic(shop(), apps=[1, 2])
    with pytest.raises(ScenarioError, match="the design itself"):
        watch_traffic(shop().nodes)
    with pytest.raises(ScenarioError, match="for every value"):
        watch_traffic(lambda n=1: shop() if n == 1 else None, n=[1, 2]).set(n=2)


@pytest.mark.extra(except_for=["dark-reduce"])
@pytest.mark.browser
@pytest.mark.long
@pytest.mark.parametrize(("scheme", "motion"), [("light", "no-preference"), ("dark", "reduce")])
def test_a_design_can_be_resized_and_broken_by_keyboard(chromium, scheme, motion):
    run = watch_traffic(Design(Users(100, keys=5, writes=0.3), AppServers(2), Cache(), Database()))
    options = {"color_scheme": scheme, "reduced_motion": motion}
    page, _, errors = open_view(chromium, run, ArchitectureView, **options)

    def press(selector, *keys):
        page.focus(selector)
        for key in keys:
            page.keyboard.press(key)

    with page.context:
        press('[aria-label="App servers"]', "ArrowRight")
        page.wait_for_selector('[data-node="app3"]')
        press('[data-link="app cache"]', "Enter", "ArrowDown", "Enter")
        page.wait_for_selector('[data-link="app cache"][data-cut="some"]')
        page.wait_for_selector('[data-score="stale_reads"]:enabled')
        press('[data-place="us/b"]', "Enter", "Enter")
        page.wait_for_selector('[data-node="app2"][data-health="dead"]')
        press('[data-do="heal"]', "Space")
        page.wait_for_selector('[data-link="app cache"][data-cut=""]')
        assert not run.sim.is_blocked("app1", "cache1")
        page.evaluate("view.setPlaying(false)")
        assert serious_violations(page) == []
    assert errors == []


@pytest.mark.browser
@pytest.mark.long
def test_the_view_says_so_if_it_falls_behind_its_speed(chromium):
    run = watch_traffic(Design(Users(20), AppServers(), Database()))
    page, _, errors = open_view(chromium, run, ArchitectureView)
    pace = """(clusterMs) => {
        view.setPlaying(false);
        view.measurePace(0);
        view.nowMs += clusterMs;
        view.measurePace(2000);
        return view.actualSpeed.textContent;
    }"""
    with page.context:
        assert [page.evaluate(pace, ms) for ms in (800, 1950)] == ["actually 0.4×", ""]
    assert errors == []

"""`watch_traffic`: following requests, changing a running service, and the view in a browser."""

from itertools import pairwise

import pytest

from clusterlab import (
    Kill,
    Message,
    Node,
    Pause,
    Restart,
    Resume,
    ScenarioError,
    Timer,
    draw,
    volatile,
    watch_traffic,
)
from clusterlab.core.history import Invoked, Returned
from clusterlab.core.node import WORLD
from clusterlab.course.lab_34_autoscaling.shop import watch_scaling
from clusterlab.notebook import traffic_run
from clusterlab.protocols.load_balancing import (
    Balancer,
    Crashes,
    FailsFast,
    Server,
    Tier,
    Users,
    behind_balancer,
)
from clusterlab.protocols.systems import Autoscaler
from clusterlab.sim import Simulation
from clusterlab.views.traffic.samples import Sample
from tests.labs.chosen_cells import run_cells
from tests.views.test_accessibility import serious_violations
from tools.browser import wait_for_frames
from tools.traffic_page import open_view


def shop(requests_per_s=60, policy="round robin", servers=2):
    users = Users("users", to=("lb",), requests_per_s=requests_per_s, attempts=2, timeout_ms=200)
    options = {"service_ms": (20, 60), "queue_max": 15, "balancer": {"health_check_ms": 200}}
    return [users, *behind_balancer(policy, servers=servers, **options)]


def total(run):
    return Sample.total(run.recent(run.now_ms))


@pytest.mark.parametrize(
    "faults",
    [
        (),
        (Kill("n1"), Restart("n1")),
        (Pause("n1"), Resume("n1")),
        (Pause("n1"), Kill("n1")),
        (Pause("lb"), Resume("lb")),
        (Kill("lb"), Restart("lb")),
    ],
    ids=str,
)
def test_the_counts_and_queues_agree_with_an_ordinary_simulation(faults):
    run, cluster = watch_traffic(shop), Simulation(shop(), network=traffic_run.NETWORK)
    for fault in (*faults, None):
        run.run(1_000)
        cluster.run(1_000)
        if fault:
            run.inject(fault)
            cluster.apply(fault)
    seen, users = total(run), cluster.state("users")
    assert (seen.sent, seen.retries) == (users["number"], users["retries"])
    assert sorted(seen.good_ms) == pytest.approx(
        sorted(op.latency_ms for op in cluster.history.ok())
    )
    for name in ("n1", "n2"):
        state, held = cluster.state(name), run._tracker.held[name].values()
        assert len(held) == len(state.get("queue", ())) + len(state.get("working", ()))
        served = [m.number for _, m in state.get("working", {}).values()]
        assert [attempt.key[1] for attempt in held if attempt.is_served] == served
    finished = len(seen.good_ms) + len(seen.late_ms) + seen.dropped
    unfinished = sum(seen.held.values()) + len(run._tracker._in_flight)
    assert finished + unfinished == seen.sent + seen.retries, "each attempt ends exactly once"


@pytest.mark.parametrize("newest_first", [False, True])
@pytest.mark.parametrize("requests_per_s", [80, 300])
def test_a_server_is_drawn_as_busy_whenever_it_has_a_request(requests_per_s, newest_first):
    server = Server("n1", service_ms=(1, 15), queue_max=20, newest_first=newest_first)
    run = watch_traffic(lambda: [server, Users("users", to=("n1",), requests_per_s=requests_per_s)])
    changes = run.advance(2_000)["changes"]
    held, served, busy_moments = set(), set(), 0
    for (at_ms, kind, attempt, *_), (next_ms, *_) in pairwise(changes):
        assert at_ms <= next_ms
        if kind in ("arrive", "serve"):
            (held if kind == "arrive" else served).add(attempt)
        elif kind == "leave":
            held.remove(attempt)
            served.discard(attempt)
        assert served <= held
        if held and 200 < at_ms < next_ms:
            assert len(served) == 1, at_ms
            busy_moments += 1
    assert busy_moments > 100


def test_calls_between_tiers_are_attributed_to_the_user_s_request():
    def layers():
        tiers = [Tier("web", to=("api",), attempts=2), Tier("api", to=("db",), attempts=3)]
        return [FailsFast("db"), *tiers, Users("users", to=("web",), requests_per_s=20)]

    run = watch_traffic(layers)
    run.run(1_000)
    assert [[node["name"] for node in tier] for tier in run.scene()["tiers"]] == [
        ["users"], ["web"], ["api"], ["db"],
    ]  # fmt: skip
    assert run.calls_per_request() == {"web": 1, "api": 2, "db": 6}
    assert total(run).retries == 0


class Order(Message):
    serial: int

    def drawing(self):
        return draw.Request("guest", self.serial)


class Dish(Message):
    order: Order

    def drawing(self):
        return draw.Request("guest", self.order.serial, kind="response")


class Bell(Timer):
    pass


class Guest(Node):
    kitchen: str
    ordered: int = volatile(0)

    def on_start(self):
        self.set_timer(Bell(), 50)

    def on_bell(self, t):
        self.ordered += 1
        self.send(WORLD, Invoked(Order(self.ordered)))
        self.send(self.kitchen, Order(self.ordered))
        self.set_timer(t, 50)

    def on_dish(self, src, m):
        self.send(WORLD, Returned("ok", None, m.order))


class Cook(Node):
    orders: list = volatile([])

    def on_order(self, src, m):
        self.orders.append(m)
        if len(self.orders) == 1:
            self.set_timer(Bell(), 100)

    def on_bell(self, t):
        self.send("guest", Dish(self.orders.pop(0)))
        if self.orders:
            self.set_timer(t, 100)

    def drawing(self):
        return [draw.Queue(max(0, len(self.orders) - 1), min(1, len(self.orders)))]


def test_a_protocol_with_its_own_names_is_followed():
    run = watch_traffic(lambda: [Guest("guest", kitchen="cook"), Cook("cook")])
    run.run(1_000)
    assert (total(run).sent, len(total(run).good_ms), total(run).held["cook"]) == (20, 9, 10)
    assert [attempt.is_served for attempt in run._tracker.held["cook"].values()][:2] == [
        True,
        False,
    ]


def test_requests_that_a_node_forgets_are_dropped():
    users = Users("users", to=("n1",), requests_per_s=100, keys=20)
    run = watch_traffic(lambda: [users, Crashes("n1")])
    run.run(2_000)
    assert total(run).dropped > 50
    assert total(run).held["n1"] == 0


def test_a_control_changes_the_running_nodes_and_keeps_their_queues():
    def service(policy="board", requests_per_s=200):
        users = Users("users", to=("lb",), requests_per_s=requests_per_s)
        return [users, *behind_balancer(policy, servers=2, service_ms=20, speeds=(0.5,))]

    run = watch_traffic(service, policy=["board", "least connections"], requests_per_s=[10, 200])
    run.run(1_000)
    before = [run.sim.state(name) for name in ("users", "n1", "n2")], run.sim.state("lb")
    run.set(policy="least connections", requests_per_s=10)
    assert [run.sim.state(name) for name in ("users", "n1", "n2")] == before[0]
    assert run.sim.state("lb")["in_flight"] == before[1]["in_flight"]
    run.run(2_000)  # the old policy's timer would be due now
    assert not run.ending
    assert Sample.total(run.recent(2_000)).sent < 40


def test_other_nodes_start_the_run_over():
    run = watch_traffic(shop, servers=[2, 3])
    run.run(200)
    run.set(servers=3)
    assert (run.now_ms, len(run.scene()["tiers"][-1])) == (0, 3)


def test_memory_does_not_grow_with_time(monkeypatch):
    monkeypatch.setattr(traffic_run, "SAMPLES_MAX", 20)
    run = watch_traffic(shop)
    run.run(10_000)
    parts = [*vars(run).values(), *vars(run._tracker).values(), *vars(run.sim).values()]
    parts += [*vars(run.sim.trace).values(), *run._tracker.held.values()]
    sizes = [len([*part]) for part in parts if isinstance(part, list | dict | traffic_run.deque)]
    assert run.sim.state("users")["number"] > 500
    assert max(sizes) < 100


def test_a_run_stops_before_its_queues_fill_the_memory(monkeypatch):
    monkeypatch.setattr(traffic_run, "BACKLOG_MAX", 100)
    run = watch_traffic(lambda: [Users("u", to=("n1",), requests_per_s=500), Server("n1")])
    run.run(60_000)
    assert run.now_ms < 1_000
    assert "100 requests are unfinished" in repr(run)


def test_an_error_in_a_handler_stops_the_run_until_another_policy_is_chosen():
    class Wrong(Balancer):
        def pick(self, m):
            return self.up[7]

    run = watch_traffic(lambda policy: shop(policy=policy), policy=[Wrong, "random"])
    run.run(500)
    assert "IndexError" in run.ending
    run.set(policy="random")
    run.run(500)
    assert total(run).good_ms


@pytest.mark.parametrize(
    ("service", "options", "message"),
    [
        (shop, {"polcy": ["a", "b"]}, "requests_per_s, policy, servers"),
        (shop, {"policy": "random"}, "list or range"),
        (shop, {"speed": [1, 2]}, "speed of the animation"),
        (shop, {"outage": Kill("n1")}, "a fault and its duration"),
        (shop(), {}, "without calling it"),
        (lambda: None, {}, "list of nodes"),
        (lambda: [Server("n1")], {}, "Return the users too"),
        ("23/recovr", {}, "Did you mean '23/recover'"),
    ],
)
def test_mistakes_are_explained(service, options, message):
    with pytest.raises(ScenarioError, match=message):
        watch_traffic(service, **options)


def test_the_static_fallback_shows_traffic_without_advancing_the_run(displayed):
    tag = "<img src=x>"
    run = watch_traffic(shop, policy={tag: "random", "other": "board"})
    run._ipython_display_()
    still = displayed[-1]["text/html"]
    assert all(text in still for text in ("<circle", "Goodput", "answered in time"))
    assert "<img" not in still
    assert run.now_ms == 0


# --- in a browser ---


@pytest.mark.extra(except_for=["dark-reduce"])
@pytest.mark.browser
@pytest.mark.long
@pytest.mark.parametrize(("scheme", "motion"), [("light", "no-preference"), ("dark", "reduce")])
def test_the_view_works_by_keyboard_and_rests_when_nobody_watches(chromium, scheme, motion):
    run = watch_traffic(shop, requests_per_s=[60, 90], policy=["round robin", "random"])
    page, asked, errors = open_view(chromium, run, color_scheme=scheme, reduced_motion=motion)
    with page.context:
        for key in ("Tab", "ArrowRight", "Tab", "ArrowRight", "Tab", "Tab", "Space"):
            page.keyboard.press(key)
        page.wait_for_selector('[data-node="n1"][data-health="dead"]')
        assert run.values == {"requests_per_s": 90, "policy": "random"}
        page.wait_for_selector('[data-fate="dropped"]')

        for stop in ("scrollTo(0, 2000)", "scrollTo(0, 0); view.play.click()"):
            page.evaluate(stop)
            page.wait_for_function("!view.isRunning && !view.frame && !view.isWaiting")
            before = asked["advance"]
            wait_for_frames(page, 20)
            assert asked["advance"] == before

        page.evaluate("view.nowMs = view.status.now_ms; view.draw(1)")
        drawn = "[...view.flow.nodes.values()].map((n) => n.waiting.length + n.served.length)"
        assert page.evaluate(drawn) == [len(held) for held in run._tracker.held.values()]
        assert serious_violations(page) == []
    assert errors == []


@pytest.mark.browser
@pytest.mark.long
def test_a_late_answer_of_the_kernel_does_not_move_a_slider_back(chromium):
    run = watch_traffic(shop, servers=range(2, 6))
    page, _, errors = open_view(chromium, run, reduced_motion="reduce")
    with page.context:
        page.evaluate("""() => {
          const slider = document.querySelector("[type=range]");
          const begin = view.begin.bind(view);
          window.shown = [];
          view.begin = (scene) => { begin(scene); shown.push(slider.value); };
          for (slider.value of [1, 2, 3]) slider.dispatchEvent(new Event("input"));
        }""")
        page.wait_for_function("shown.length === 3")
        assert page.evaluate("shown") == ["3"] * 3
    assert (run.values, errors) == ({"servers": 5}, [])


@pytest.mark.browser
@pytest.mark.long
def test_a_paused_view_shows_every_waiting_request_in_its_own_place(chromium):
    def overloaded():
        return [Users("users", to=("n1",), requests_per_s=20), Server("n1", service_ms=(900, 1000))]

    page, _, errors = open_view(chromium, watch_traffic(overloaded))
    with page.context:
        page.wait_for_function("view.status.now_ms > 600")
        places = page.evaluate("""() => {
          view.nowMs = view.status.now_ms;
          view.play.click();
          return view.flow.nodes.get("n1").waiting.map(({ point }) => String(point));
        }""")
    assert len(set(places)) == len(places) > 3
    assert errors == []


@pytest.mark.browser
@pytest.mark.long
def test_an_incident_shows_its_telemetry_and_keeps_a_trace_still_while_it_runs(chromium):
    run = watch_traffic("19/on-call", seed=1)
    page, _, errors = open_view(chromium, run, color_scheme="dark", reduced_motion="reduce")
    with page.context:
        tools = page.locator(".cl-telemetry")
        assert "100%" in tools.get_by_role("row", name="seats1").inner_text()
        assert serious_violations(page) == []
        for name in ("Logs", "seats1"):
            tools.get_by_role("radio", name=name).check()
        assert "unknown host" in tools.inner_text()
        for name in ("Traces", "error"):
            tools.get_by_role("radio", name=name).first.check()
        assert page.locator(".cl-waterfall [data-error]").count() == 3
        before = page.inner_text(".cl-readings")
        page.get_by_role("button", name="Apply").click()
        page.wait_for_function("view.status.now_ms > 13000")
        assert "Changes left: 1" in tools.inner_text()
        assert page.inner_text(".cl-readings") == before
        page.get_by_role("button", name="Refresh").click()
        assert page.inner_text(".cl-readings") != before
    assert errors == []


def test_slow_payments_are_charted_as_latency_between_two_marks():
    run = watch_scaling(Autoscaler, "slow payments")
    run.run(20_000)
    scene = run.scene()
    marks = {at_ms: text for at_ms, kind, text, *_ in scene["changes"] if kind == "mark"}
    assert marks == {4_000: "provider slows down", 15_000: "provider recovers"}
    points = (change[2] for change in scene["changes"] if change[1] == "point")
    slow = [point["at_ms"] for point in points if point["latency_ms"] > 400]
    assert slow == [*range(4_100, 15_001, 100)]
    assert scene["fleet"]["has_latency"]
    assert "Latency (ms)" in run.html()
    run.set(load="sale")
    assert not run.scene()["fleet"]["has_latency"]


@pytest.mark.browser
@pytest.mark.extra
def test_a_server_shows_whether_it_passes_its_health_checks(chromium):
    _, run = run_cells("19", "def five_servers")
    run.set(disk_of_n1=0.01)
    run.inject(Kill("n2"))
    page, _, errors = open_view(chromium, run)
    with page.context:
        page.wait_for_selector('[data-node="n2"] [data-checks="no reply"]')
        page.wait_for_selector('[data-node="n1"] [data-checks="healthy"]')
        page.wait_for_function("[...view.flow.approachingChecks(view.nowMs, 400)].length >= 5")
        assert "health check" in page.locator(".cl-key").inner_text()
        assert serious_violations(page) == []
    assert errors == []


@pytest.mark.browser
@pytest.mark.long
def test_an_autoscaled_service_shows_its_tasks_and_its_bill(chromium):
    run = watch_traffic("34/by-hand")
    run.set(desired_count=8)
    run.run(500)
    page, _, errors = open_view(chromium, run, color_scheme="dark", reduced_motion="reduce")
    with page.context:
        page.wait_for_selector(".cl-fleet i")
        for state, count in {"starting": 5, "serving": 3, "draining": 0}.items():
            assert page.locator(f'[data-tasks="{state}"] i').count() == count
        assert f"{3 + 8} of" in page.locator(".cl-tiles").inner_text()
        assert serious_violations(page) == []
    assert errors == []

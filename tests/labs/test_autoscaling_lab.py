"""Lab 34 agrees with calculations by hand and the products' examples, and its goals are fair."""

import ast
import json
from random import Random

import pytest

from clusterlab import Cluster, watch_traffic
from clusterlab.course.lab_34_autoscaling import questions
from clusterlab.course.lab_34_autoscaling.exercises import LimitTest
from clusterlab.course.lab_34_autoscaling.loads import BY_HAND, LOADS, MINUTE_MS
from clusterlab.course.lab_34_autoscaling.runs import END_MS
from clusterlab.course.lab_34_autoscaling.service import Service
from clusterlab.course.lab_34_autoscaling.shop import CrashTask, ecs_nodes, watch_scaling
from clusterlab.protocols.systems import UpdateService
from clusterlab.protocols.systems.autoscaler import Autoscaler, Metrics
from clusterlab.workspace import progress
from tools.labs.notebooks import path_of


@pytest.fixture(scope="module")
def lab():
    """The notebook's classes and functions."""
    names = {"__name__": __name__}
    for cell in json.loads(path_of("solutions", "34").read_text(encoding="utf-8"))["cells"]:
        if cell["cell_type"] == "code":
            body = ast.parse("".join(cell["source"])).body
            body = [part for part in body if not isinstance(part, ast.Expr | ast.Assign)]
            exec(compile(ast.Module(body, []), "34", "exec"), names)  # noqa: S102
    return names


def rule(function):
    return type("Rule", (Autoscaler,), {"desired_count": function})


def test_the_sale_agrees_with_a_calculation_by_hand(lab):
    late = Service(LOADS["sale"], lab["TargetTracking"]).finish()
    assert late.failed_percent == 100 * (4 * 900 + 4 * 700 + 2 * 400) / (30 * 200 + 10 * 1200)
    early = Service(LOADS["sale"], lab["MyAutoscaler"]).finish()
    # It has 15 extra tasks from 9:57 to 10:16, which then drain for a minute.
    assert (early.failed_percent, early.bill) == (0, 3 * 40 + 15 * (19 + 1))


@pytest.mark.parametrize(("measured", "factor"), [(200, 2), (50, 0.5)])
def test_target_tracking_agrees_with_the_examples_of_kubernetes(lab, measured, factor):
    autoscaler = lab["TargetTracking"]("hpa", target_percent=100)
    assert autoscaler.desired_count(Metrics(0, 4, measured, 0)) == 4 * factor


@pytest.mark.parametrize(("minutes", "peak"), [(0, 19), (3, 13), (4, 10)])
def test_a_cooldown_must_cover_the_whole_delay(lab, minutes, peak):
    class Changed(lab["WithCooldown"]):
        cooldown_minutes: int = minutes

    assert max(m.desired for m in Service(LOADS["steady"], Changed).finish().minutes) == peak


@pytest.mark.parametrize(
    ("card", "name", "load", "answer"),
    [
        (questions.thresholds, "Thresholds", "steady", "oscillates"),
        (questions.thresholds, "WithCooldown", "steady", "settles"),
        (questions.latency, "OnLatency", "slow payments", "outage"),
        (questions.sale, "TargetTracking", "sale", "whole-sale"),
        (questions.sale, "MyAutoscaler", "sale", "never"),
    ],
)
def test_a_card_waits_for_the_end_of_its_own_load(lab, card, name, load, answer):
    run = watch_scaling(lab[name], "rush")
    run.run(END_MS)
    assert card(run) is None
    run.set(load=load)
    run.run(END_MS / 2)
    assert card(run) is None
    run.run(END_MS)
    assert card(run) == answer
    assert run.service.minutes == Service(LOADS[load], lab[name]).finish().minutes


def test_constant_random_and_purely_reactive_scaling_lose():
    random = Random(0)
    rules = [lambda _, m, n=n: n for n in range(42)] + [lambda _, m: random.randint(1, 20)] * 20
    rules += [lambda _, m, n=n: min(20, m.requests_per_s // n) for n in range(10, 101, 5)]
    for lazy in map(rule, rules):
        assert not Service(BY_HAND, lazy).finish().meets_goal
        assert not all(Service(load, lazy).finish().meets_goal for load in LOADS.values())


def test_a_forecast_must_not_override_the_databases_limit():
    def limits_first(self, m):
        needed = m.sale_requests_per_s // 70 if m.minutes_to_sale == 2 else 0
        return max(Autoscaler.desired_count(self, m), needed)

    assert all(Service(load, rule(limits_first)).finish().meets_goal for load in LOADS.values())
    assert "supports only 20" in LimitTest().problem(rule(limits_first))
    assert LimitTest().problem(Autoscaler) == ""


@pytest.mark.parametrize("name", LOADS)
def test_a_schedule_for_one_load_fails_on_another(name):
    plan = Service(LOADS[name], Autoscaler).finish().minutes
    schedule = rule(lambda self, m: plan[len(self.history) - 1].desired)
    assert Service(LOADS[name], schedule).finish().meets_goal
    assert not all(Service(load, schedule).finish().meets_goal for load in LOADS.values())


@pytest.mark.parametrize(("late", "passes"), [(0, True), (1, True), (5, False)])
def test_the_challenge_is_won_by_scaling_ahead(late, passes, monkeypatch, tmp_path):
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    run = watch_traffic("34/by-hand")
    assert "Capacity" in run.html()
    for minute, count in {7: 13, 17: 5, 22: 17, 31: 3}.items():
        run.run((minute + late) * MINUTE_MS - run.now_ms)
        run.set(desired_count=count)
    run.run(END_MS)
    assert run.passed == passes == ("34/by-hand" in progress.latest_values("passed"))


@pytest.mark.parametrize(
    ("function", "text"), [(lambda _, m: 2.5, "whole number"), (lambda _, m: 1 // 0, "by zero")]
)
def test_an_animation_explains_a_broken_autoscaler(function, text):
    run = watch_scaling(rule(function))
    run.run(END_MS)
    assert text in run.ending
    assert text in run.html()


def test_the_scheduler_replaces_a_task_and_scales_in_evenly():
    cluster = Cluster(ecs_nodes(), engine="sim")
    cluster.run(100)
    for node, operation, each in [
        ("ecs", UpdateService("shop", 6), 2),
        ("i1", CrashTask(), 2),
        ("ecs", UpdateService("shop", 3), 1),
    ]:
        cluster.invoke(node, operation)
        cluster.run(1500)
        assert {len(cluster.state(name)["running"]) for name in ("i1", "i2", "i3")} == {each}
    assert len(cluster.trace.notes("task failed")) == 1


@pytest.mark.parametrize("circuit_breaker", [False, True])
def test_only_the_circuit_breaker_ends_a_bad_deployment(lab, circuit_breaker):
    trace, healthy = lab["deploy_bad_version"](circuit_breaker)
    assert set(healthy) == {3}
    assert (len(trace.notes("task failed")) == 3) == circuit_breaker

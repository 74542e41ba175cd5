"""Lab 19's text is true of its runs, and its incidents can be solved from the evidence alone."""

import re
from itertools import permutations, product

import pytest

from clusterlab import ScenarioError, charts, watch_traffic
from clusterlab.course.lab_19_watching_a_cluster import on_call, rollouts
from clusterlab.course.lab_19_watching_a_cluster.challenges import (
    CHANGES,
    FIRST_FAULTS,
    SECOND_FAULTS,
)
from clusterlab.course.lab_19_watching_a_cluster.observations import gray
from clusterlab.course.lab_19_watching_a_cluster.service import MACHINES
from clusterlab.exercises.catalog import challenges
from clusterlab.experiments.operations.deployments import VersionSkew
from clusterlab.protocols.monitoring.alerts import Alarm, HighCpu
from clusterlab.views.traffic.samples import Sample
from clusterlab.workspace import progress
from clusterlab.workspace.lab_tasks import asked_in
from tools.labs.reader import Reader

FIRST, SECOND = "19/on-call", "19/second-page"
ONE_OF_EACH_KIND = [(FIRST, 0), (FIRST, 1), (FIRST, 10), (SECOND, 0), (SECOND, 1)]
INCIDENTS = [
    pytest.param(name, seed, marks=() if (name, seed) in ONE_OF_EACH_KIND else pytest.mark.extra)
    for name, faults in ((FIRST, FIRST_FAULTS), (SECOND, SECOND_FAULTS))
    for seed in range(len(faults))
]


@pytest.fixture(autouse=True)
def own_progress(monkeypatch, tmp_path):
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    monkeypatch.setenv("CLUSTERLAB_ENGINE", "sim")


def column(run, metric):
    rows = run.telemetry()["dashboard"].items()
    return {machine: int(re.match(r"\d+", row[metric])[0]) for machine, row in rows}


def share(run):
    return Sample.total(run.recent(4_000)).share()


def failed_spans(run):
    return next(trace["spans"] for trace in run.telemetry()["traces"] if trace["outcome"] != "ok")


def diagnose(run):
    """Follow the lab's advice, using only what the view shows."""
    suspects = [
        s for s in failed_spans(run) if s["is_error"] or s["returned_ms"] - s["sent_ms"] > 400
    ]
    span = max(suspects, key=lambda span: span["depth"])
    log = str(run.telemetry()["logs"][span["node"]])
    if "disk" in log or span["start_ms"] - span["sent_ms"] > 100:
        return span["node"], "replace machine"
    return span["node"], "revert config" if "unknown host" in log else "roll back release"


def apply(run, machine, change):
    run.set(machine=machine, change=change)
    run.begin_outage()


@pytest.mark.long
@pytest.mark.parametrize(("name", "seed"), INCIDENTS)
def test_the_evidence_leads_to_the_fix(name, seed):
    lab, run = Reader("19"), watch_traffic(name, seed=seed)
    seen = run.telemetry()
    lab.says("half of their orders fail", 0.3 < share(run) < 0.7)
    lab.says("The health checks passed in both", "failing" not in str(seen["dashboard"]))
    if name == SECOND:
        lab.says("no machine reports an error", not any(column(run, "error rate").values()))
        lab.says("no log has a warning", "WARN" not in str(seen["logs"]))
    assert run._hidden[0] not in str(run.scene()) + run.html()
    machine, change = diagnose(run)
    for _ in range(2):  # a double click costs only one change
        apply(run, machine, "restart")
    run.run(5_000)
    assert not run.ending
    apply(run, machine, change)
    run.run(10_000)
    assert run.passed
    assert machine in run.ending
    assert name in progress.latest_values("passed")


@pytest.mark.long
def test_two_wrong_changes_end_the_attempt_and_the_next_has_another_fault():
    run = watch_traffic(FIRST)
    machine, change = diagnose(run)
    for selected in product(MACHINES, CHANGES):  # selecting isn't applying
        run.set(machine=selected[0], change=selected[1])
    apply(run, machine, "replace machine")
    apply(run, "web1", change)
    apply(run, machine, change)
    run.run(10_000)
    assert run.ending.startswith("Neither change helped")
    assert not progress.latest_values("passed")
    run.reset()
    assert diagnose(run) != (machine, change)
    assert run.scene()["note"] == "Changes left: 2"


@pytest.mark.long
def test_the_main_path_says_what_its_runs_show():
    lab = Reader("19")
    run = lab.run_through("gray = ").value
    run.run(4_000)
    assert gray(run) is None
    run.set(disk_of_n1="100 times slower")
    run.run(4_500)
    lab.says("answers every health check promptly", "n1" in run.sim.state("lb")["up"])
    lab.says("a fifth of the requests, and they time out", gray(run) == "one-fifth-fail")
    run.set(eject_after=5)
    run.run(5_000)
    lab.says("stops using n1", share(run) > 0.97)

    run = lab.run_through("rehearse()").value
    assert share(run) > 0.9
    run.set(machine="pay1", fault="slow disk")
    run.run(5_000)
    slow = {machine for machine, ms in column(run, "p95 latency").items() if ms > 500}
    lab.says("pay1, and both web servers", slow == {"pay1", "web1", "web2"})
    lab.says("an error rate of 0%", not any(column(run, "error rate").values()))
    lab.says("about half of the orders fail", 0.35 < share(run) < 0.65)
    run.set(machine="seats2", fault="bad release")
    run.run(2_000)
    failing = {machine for machine, rate in column(run, "error rate").items() if rate}
    lab.says("Errors spread to the callers", failing == {"seats2", "web1", "web2"})

    run = watch_traffic(SECOND, seed=0)
    lab.says("looks perfect on the dashboard", column(run, "p95 latency")[diagnose(run)[0]] < 80)
    spans = failed_spans(lab.run_through(SECOND).value)
    lab.says("eight times per order", sum("seats" in span["node"] for span in spans) == 8)

    assert re.search("first fires at minute 1[6-9]", lab.run_through("replay_alert").value.summary)
    lab.run_through("comparison = ")
    rows = lab.comparison.table.rows
    assert all(name in charts.alarms(lab.comparison.trace).summary for name in rows)
    lab.says(
        "every backup and misses every outage", [*rows["high CPU"].values()][:2] == [10, "0 of 5"]
    )
    lab.says("20 false alarms for 5", [*rows["1-minute error rate"].values()][:2] == [20, "5 of 5"])
    lab.says("more than 20 minutes", rows["1-hour error rate"]["time to alert (min)"] > 20)


@pytest.mark.extra
@pytest.mark.parametrize(("name", "seed"), ONE_OF_EACH_KIND)
def test_the_error_rate_catches_every_kind_of_fault(name, seed):
    caption = on_call.replay_alert(Alarm, watch_traffic(name, seed=seed)).summary
    assert re.search("first fires at minute 1[6-9], and last at 4[5-9]", caption)


@pytest.mark.extra
def test_the_optional_sections_say_what_their_runs_show():
    lab = Reader("19")
    lab.run_imports()
    lab.skip_to("def start_shop")
    lab.run_through("def start_shop")
    lab.skip_to("shop.skew")
    lines = [*lab.run_through("REQUEST_ID = ").value]
    lab.says("n2 replied before the request", lines[0].node == lines[1].node == "n2")
    nodes = [line.node for line in lab.run_through("merged_by").value]
    lab.says("Every cause now comes before", nodes == ["lb", "lb", "n2", "n2", "lb", "lb"])
    skew = VersionSkew()
    skew.run()
    single = skew.runs[1]
    lab.says(
        "About a third of the requests fail", 0.58 < single.stats(*single.mixed_ms).share < 0.75
    )


@pytest.mark.long
def test_a_replay_reports_a_rule_that_misses_the_fault():
    assert "never fires" in on_call.replay_alert(HighCpu, watch_traffic(FIRST)).summary
    with pytest.raises(ScenarioError, match="your rule's class"):
        on_call.replay_alert(Alarm, None)


@pytest.mark.parametrize(
    ("steps", "problem"),
    [
        ("drain wait stop start admit", "^$"),
        ("drain stop start admit", "requests failed"),
        ("drain wait stop admit start", "requests failed"),
        ("drain wait stop start", "still drained"),
        ("drain admit", "must stop"),
        ("reboot", "Pass a list"),
    ],
)
def test_a_restart_must_happen_and_fail_no_request(steps, problem):
    assert re.search(problem, rollouts.check_restart(steps.split()).sentence)


@pytest.mark.extra
def test_only_one_order_of_the_five_steps_passes():
    assert sum(rollouts.check_restart(steps).ok for steps in permutations(rollouts.STEPS)) == 1


@pytest.mark.long
@pytest.mark.parametrize(
    ("plan", "problem"),
    [
        ([(2, 1), (2, 2), (2, 1), (1, 1)], "^$"),
        ([(2, 1), (2, 2), (1, 1)], "requests failed"),
        ([(2, 1), (1, 1)], "never writes"),
        ([(2, 1), (2, 2)], "doesn't finish"),
        ([], "never writes"),
        ([2, 1], "Pass a list"),
    ],
)
def test_a_rollback_must_happen_and_fail_no_request(plan, problem):
    assert re.search(problem, rollouts.check_rollback(plan).sentence)


def test_only_the_last_question_of_an_older_copy_stands_in_for_the_incidents():
    for name in asked_in("19"):
        progress.add_record("guessed", name, 0)
    assert not progress.tasks_done_earlier()
    progress.add_record("guessed", "version-skew", 0)
    assert progress.tasks_done_earlier() == set(challenges("19"))

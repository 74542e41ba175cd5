"""Lab 07's rounds are lost and won as its text says, and each loss names its cause."""

import random
import re

import pytest

from clusterlab import ScenarioError, show
from clusterlab.course.lab_07_computing_clusters import deadline, questions
from clusterlab.exercises.catalog import find_exercise
from clusterlab.experiments.computing.jobs import sample_text
from clusterlab.experiments.computing.models import AddsWhatComes
from clusterlab.experiments.load_balancing.plots import slow_fraction
from clusterlab.experiments.question import NoResult
from clusterlab.notebook.own_puzzle import OwnPuzzle
from clusterlab.notebook.playing.attacks import find_attack
from clusterlab.protocols.computing.word_count import count_words
from tests.labs.controls.cells import Cells

PLAN = {"tasks": 15, "split": 15, "backup_tasks": True, "timeout_ms": 500}
RANGES = {"crash_ms": (0, 4000), "slowdown": (1, 100), "skew": (0, 90), "tasks": (1, 200)}
RANGES |= {"timeout_ms": (50, 10_000), "split": (1, 100)}


@pytest.fixture(autouse=True)
def _simulated(monkeypatch):
    monkeypatch.setenv("CLUSTERLAB_ENGINE", "sim")


@pytest.fixture
def lab():
    return Cells("07")


def after_a_click(at_ms, *nodes, restart_after_ms=None):
    cluster = deadline.start()
    cluster.run(at_ms)
    for node in nodes:
        cluster.kill(node)
    if restart_after_ms is not None:
        cluster.run(restart_after_ms)
        cluster.recover()
    cluster.finish(4500)
    return deadline.verdict(cluster)


def test_five_healthy_workers_are_on_time_but_earn_no_praise(lab):
    attempt = deadline.run()
    work_ms = sum(task.until_ms - task.since_ms for task in attempt.tasks)
    lab.says("within 4.5 seconds", deadline.DEADLINE_MS == 4500, attempt.is_on_time)
    lab.says("One machine would take 10", work_ms == 10_000)
    assert "no crash, straggler or skew" in repr(attempt)
    assert "no crash" in repr(deadline.run(crash_ms=4000))


@pytest.mark.parametrize("job_start_ms", [0, 2240])
def test_only_a_late_click_makes_a_job_late(lab, job_start_ms):
    early, late = (after_a_click(job_start_ms + ms, "n2") for ms in (300, 1800))
    lab.says("After an early crash", early.is_on_time, not late.is_on_time)
    lab.says("waits for 3 s", re.match("n2 crashed with 3 finished .* took 3.0 s", late.cause))


def test_workers_send_heartbeats_as_often_as_the_lab_says(lab):
    workers = deadline.start().trace.nodes[1:6]
    is_so = all(worker.heartbeat_ms == 250 for worker in workers)
    lab.says("four times per second", is_so)
    lab.says("a heartbeat every 250 ms", is_so)


def test_a_learner_who_does_not_click_sees_a_late_job(lab):
    lab.cell("deadline.start()")
    lab.cell("def half_done")
    assert lab.cell("deadline.verdict").cause.startswith("n3 crashed with")


def test_other_clicks_are_not_mistaken_for_one_crash():
    assert after_a_click(1800, "leader").cause.startswith("The leader crashed")
    assert after_a_click(1800, "ann").cause.startswith("The client crashed")
    assert after_a_click(1800, "n1", "n2").cause.startswith("More happened")
    assert after_a_click(1800, "n1", restart_after_ms=2500).cause.startswith("More happened")


def test_there_is_no_verdict_before_the_job_is_decided():
    cluster = deadline.start()
    cluster.run(1000)
    with pytest.raises(ScenarioError, match="Nothing crashed"):
        deadline.verdict(cluster)
    cluster.kill("n3")
    with pytest.raises(ScenarioError, match="still has time"):
        deadline.verdict(cluster)


def test_a_timeout_can_be_too_long_or_too_short(lab):
    long = lab.cell("crash_ms=1800")
    good, short = (deadline.run(crash_ms=1800, timeout_ms=ms) for ms in (500, 100))
    lab.says("A long timeout delays this", "3.0 s to notice" in long.cause, good.is_on_time)
    lab.says("a very short one discards good work", "running workers dead" in short.cause)


@pytest.mark.long
def test_the_straggler_keeps_its_task_until_it_has_a_backup(lab):
    with pytest.raises(NoResult, match="slowdown=10"):
        questions.slow_worker(lab.cell("slowdown=1,"))
    slow = lab.cell("slowdown=1,", {"slowdown=1,": "slowdown=10,"})
    assert questions.slow_worker(slow) == "stays"
    assert "on the straggler n1" in slow.cause
    lucky, unlucky = (deadline.run(slowdown=10, tasks=tasks) for tasks in (30, 40))
    lab.says("happens to get one of the last tasks", lucky.is_on_time, not unlucky.is_on_time)
    assert "depends on when n1 gets its last task" in repr(lucky)
    backups = (deadline.run(slowdown=10, tasks=n, backup_tasks=True) for n in range(5, 61))
    lab.says("a remedy that needs no luck", all(attempt.is_on_time for attempt in backups))


def test_an_attempt_starts_no_processes(monkeypatch):
    monkeypatch.setenv("CLUSTERLAB_ENGINE", "live")
    assert deadline.final().full_trace.meta["engine"] == "sim"


@pytest.mark.long
def test_the_puzzle_shows_the_total_and_says_when_it_is_lost():
    exercise = find_exercise("07/retry")
    game = OwnPuzzle(exercise, AddsWhatComes, find_attack(exercise, AddsWhatComes, search_s=60))
    for _ in range(10):
        if game.messages and not game.position()["failed"]:
            game.follow([game.run.step_for(game.messages[0])])
    assert "has sent the correct counts" in game.outcome
    assert [word for word in ("missing", "total") if word not in show(game.trace).svg()] == []
    game.reset()
    game.follow(game.attack.moves)
    assert game.reached
    assert not game.position()["failed"]


@pytest.mark.long
def test_the_optional_sections_say_what_their_runs_show(lab):
    lab.cell("def fan_out", until="check_prediction")
    lab.says("about 63% of requests are slow", 0.5 < slow_fraction(lab.fan_out(100), 100) < 0.76)
    lab.cell("class MyHedger")
    hedged = lab.fan_out(50, leader=lab.MyHedger, hedge_ms=20)
    is_complete = all(op.value == (50, 50) for op in hedged.history.ok())
    lab.says(
        "every response is still complete, but the tail",
        is_complete,
        slow_fraction(hedged, 100) < 0.04,
    )
    lab.cell("def under_load", until="check_prediction")
    latencies = [op.latency_ms for op in lab.under_load(0).history.ok()]
    lab.says("queues grow", min(latencies[-10:]) > 3 * max(latencies[:3]))


def test_the_large_file_has_to_start_first_or_be_split(lab):
    def skewed(skew, **remedy):
        return deadline.run(skew=skew, backup_tasks=True, **remedy)

    with pytest.raises(NoResult, match="skew=50"):
        questions.large_file(lab.cell("skew=0"))
    assert questions.large_file(lab.cell("skew=0", {"skew=0": "skew=50"})) == "as-long"
    first = {skew: skewed(skew, largest_first=True) for skew in (40, 50)}
    lab.says("enough at 40", first[40].is_on_time, not skewed(40).is_on_time)
    lab.says("only splitting helps", "50%" in first[50].cause, skewed(50, split=5).is_on_time)


def test_the_printed_plan_wins_with_the_correct_counts(lab):
    assert not lab.cell("deadline.final(").is_on_time
    won = deadline.final(**PLAN)
    lab.says(", ".join(f"{key}={value}" for key, value in PLAN.items()), won.is_on_time)
    lab.says("below 4.2 s", won.took_ms < 4200)
    (result,) = won.full_trace.of("return")
    assert result.data["value"] == count_words(sample_text(deadline.WORDS))


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ({"split": 1}, "held 50% of the words"),
        ({"backup_tasks": False}, "on the straggler n1"),
        ({"timeout_ms": 3000}, "took 3.0 s to notice"),
        ({"timeout_ms": 50}, "running workers dead"),
        ({"tasks": 200}, "waiting for the messages"),
        ({"split": 100}, "waiting for the messages"),
        ({"split": 2, "tasks": 5}, "for its 25% of the words"),
    ],
)
def test_a_change_to_the_plan_loses_and_is_blamed(change, cause):
    assert cause in deadline.final(**PLAN | change).cause


@pytest.mark.parametrize("seed", range(8))
def test_random_plans_lose(seed):
    choose = random.Random(seed)
    numbers = {name: choose.randint(*RANGES[name]) for name in ("tasks", "split", "timeout_ms")}
    assert deadline.final(**numbers, backup_tasks=choose.random() < 0.5).cause


@pytest.mark.parametrize("name", RANGES)
def test_the_smallest_and_largest_numbers_work(name):
    low, high = RANGES[name]
    for value in (low, high):
        assert repr(deadline.run(**{"skew": 50, name: value})).startswith("Deadline m")
    for value in (low - 1, high + 1, "5", 2.5):
        with pytest.raises(ScenarioError, match=f"{name} must be a whole number from {low} to"):
            deadline.run(**{name: value})


def test_the_chart_reaches_the_deadline_even_if_the_job_is_early():
    chart = deadline.run()._chart()
    (line,) = (shape for shape in chart.layout.shapes if shape.name == "deadline")
    assert line.x0 == 4.5 < chart.layout.xaxis.range[1]

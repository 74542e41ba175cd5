"""The task chart distinguishes results that were used from wasted work."""

from collections import Counter
from typing import Any

import pytest

from clusterlab import Trace, charts
from clusterlab.protocols.computing import JobClient, computing_cluster
from clusterlab.protocols.computing.all_reduce import Ring
from clusterlab.protocols.computing.policies import Job, Submitter, batch_cluster
from clusterlab.sim import Simulation
from clusterlab.views.charts.chart import MIME
from clusterlab.views.charts.jobs import INTERRUPTED, OPEN, UNUSED, USED, tasks_of


def run(
    victim: str = "",
    pieces: int = 9,
    *,
    repeat: bool = False,
    before_ms: int = 350,
    ms: int = 4_000,
) -> Trace:
    cluster = Simulation(computing_cluster(3, pieces=pieces, word_ms=10))
    cluster.add_client(JobClient("user", job="to be or not to be " * 18, repeat=repeat))
    cluster.run(before_ms)
    if victim:
        cluster.kill(victim)
    cluster.run(ms)
    return cluster.trace


def test_every_task_of_a_result_appears_once() -> None:
    done = tasks_of(run())
    assert [task.outcome for task in done] == [USED] * 9
    assert charts.tasks(run()).summary.startswith(
        "Tasks by worker: 9 tasks completed by 3 workers; the last"
    )
    assert "1 task completed by 1 worker;" in charts.tasks(run(pieces=1)).summary


def test_a_crash_leaves_unused_and_interrupted_tasks() -> None:
    trace = run("n2")
    became = Counter((task.worker == "n2", task.outcome) for task in tasks_of(trace))
    assert became == {(True, UNUSED): 2, (True, INTERRUPTED): 1, (False, USED): 9}
    chart = charts.tasks(trace)
    assert {bars.name for bars in chart.data} == {USED, UNUSED, INTERRUPTED}
    assert "3 executions were wasted" in chart.summary


def test_an_unfetched_result_is_not_shown_as_lost() -> None:
    trace = run(repeat=True, ms=650)
    became = Counter(task.outcome for task in tasks_of(trace))
    assert set(became) == {USED, OPEN}
    assert became[USED] % 9 == 0
    assert "nothing" not in charts.tasks(trace).summary


def test_the_job_with_a_crash_can_be_shown_alone() -> None:
    trace = run("n2", repeat=True, before_ms=1_150, ms=9_000)
    assert len(trace.of("return")) > 5
    chart = charts.tasks(trace, with_crash=True)
    assert ": 9 tasks completed by 2 workers" in chart.summary
    assert {bars.name for bars in chart.data} == {USED, UNUSED, INTERRUPTED}
    assert ": 9 tasks completed by 3 workers" in charts.tasks(run(), with_crash=True).summary


def test_a_run_without_an_answer_says_so() -> None:
    assert "no result" in charts.tasks(run("leader")).summary
    nothing = charts.tasks(Trace())
    assert "no task has started" in nothing.summary
    assert not nothing.layout.xaxis.visible


def test_a_task_shared_by_several_workers_counts_once() -> None:
    cluster = Simulation(batch_cluster(4))
    cluster.add_client(Submitter("users", jobs=((0, Job(1, 4, 200)), (0, Job(2, 3, 300)))))
    cluster.run(1_000)
    summary = charts.tasks(cluster.trace).summary
    assert (
        "2 tasks completed by 4 workers together; the last to finish was task 2, which took"
        in summary
    )


def test_a_running_task_grows_without_new_events(
    monkeypatch: pytest.MonkeyPatch, displayed: list[dict[str, Any]]
) -> None:
    monkeypatch.setattr("IPython.get_ipython", object)
    show, trace = charts.following(charts.tasks), Trace(now_ms=500)
    trace.append(0, "p1", "note", {"name": "task begins", "data": 1})
    show(trace)
    trace.meta["now_ms"] = 600
    show(trace)  # not drawn again at once, since a browser needs some time
    del trace.meta["now_ms"]
    trace.append(700, "p1", "note", {"name": "task ends", "data": 1})
    show(trace)
    before, after = displayed
    assert "width: 96.15%" in before["text/html"]
    assert "text/html" not in after, "plotly draws only where something else was"
    assert after[MIME]["data"][0]["x"] == [0.7]


def test_without_a_waiting_client_the_time_around_a_crash_is_shown() -> None:
    cluster = Simulation(Ring.group(3, rounds=None, compute_ms=100))
    cluster.run(20_000)
    cluster.kill("n2")
    cluster.run(60_000)
    chart = charts.tasks(cluster.trace, with_crash=True)
    since_s, until_s = chart.layout.xaxis.range
    assert 15.5 < since_s < 17
    assert 23.9 < until_s < 24.5, "nobody works any more, and that is seen"

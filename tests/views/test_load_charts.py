"""Charts of load say in words what they show, for one run and for two."""

import json

import pytest

from clusterlab import Client, Cluster, Put, Raft, Trace, charts, counting_writes
from clusterlab.core.errors import ScenarioError
from clusterlab.protocols.load_balancing import Users, behind_balancer
from clusterlab.protocols.load_balancing.server import FailsFast
from clusterlab.sim import Simulation
from clusterlab.views.records import record
from clusterlab.views.state import State
from clusterlab.views.static.cluster_svg import cluster_svg


@pytest.fixture(scope="module")
def runs() -> dict[str, Trace]:
    """The traces of three servers, one of them slow, with two balancing policies."""
    found = {}
    for policy in ("round robin", "least connections"):
        with Simulation(behind_balancer(policy, servers=3, speeds=(0.25,), service_ms=20)) as sim:
            sim.add_client(Users("users", to=("lb",), requests_per_s=90, timeout_ms=None))
            sim.run(3000)
            found[policy] = sim.trace
    return found


@pytest.mark.long
def test_two_runs_are_on_the_same_axes(runs: dict[str, Trace]) -> None:
    goodput = charts.goodput(runs, within_ms=200)
    assert len(goodput.data) == 6
    first, second = (int(part.split("%")[0].split()[-1]) for part in goodput.summary.split(";"))
    assert first < 80
    assert second > 85
    latency = charts.latency(runs)
    assert {line.name for line in latency.data} == {
        f"{run}: {percentile}" for run in runs for percentile in ("median", "p95", "p99")
    }
    summary = charts.latency_distribution(runs, threshold_ms=1).summary
    assert summary.count("100% took longer than 1 ms") == 2
    turns, least = charts.latency_distribution(runs).data
    assert max(turns.x) > 3 * max(least.x)
    assert turns.y[0] == 1
    assert list(turns.y) == sorted(turns.y, reverse=True)


def test_goodput_gives_each_run_its_own_panel_on_the_same_scale(runs: dict[str, Trace]) -> None:
    chart = charts.goodput(runs)
    assert [(line.yaxis, line.name) for line in chart.data] == [
        (axis, name) for axis in ("y", "y2") for name in ("answered", "offered")
    ]
    assert chart.layout.yaxis2.matches == "y"
    assert chart.layout.yaxis2.domain[1] < chart.layout.yaxis.domain[0]
    assert [title.text for title in chart.layout.annotations] == [f"<b>{run}</b>" for run in runs]


def test_a_run_without_responses_is_described_in_the_summary(runs: dict[str, Trace]) -> None:
    with Simulation([FailsFast("s")]) as sim:
        sim.add_client(Users("users", to=("s",), requests_per_s=90))
        sim.run(500)
        for chart in (charts.latency, charts.latency_distribution):
            assert "no responses" in chart(sim.trace).summary
    both = {"fails": sim.trace, **runs}
    colors = {line.name: line.line.color for line in charts.latency(both).data}
    for line in charts.latency_distribution(both).data:
        assert line.line.color == colors[f"{line.name}: p99"]


def test_shares_and_queues_are_reported_by_server(runs: dict[str, Trace]) -> None:
    shares = charts.shares(runs)
    assert list(shares.data[0].x) == ["n1", "n2", "n3"]
    assert shares.data[1].y[0] < 0.6 * shares.data[1].y[1]
    queues = charts.backlog(runs["round robin"])
    longest = dict(zip(queues.data[0].y, map(max, queues.data[0].z), strict=True))
    assert longest["n1"] > 20 > longest["n2"]
    assert f"{longest['n1']} at n1" in queues.summary
    beside = charts.backlog(runs)
    assert max(beside.data[0].y) == longest["n1"]
    assert [line.name for line in beside.data] == list(runs)


def test_a_view_shows_the_queue_length(runs: dict[str, Trace]) -> None:
    trace = runs["round robin"]
    last = [e for e in trace.of("state", node="n1") if e.data["waiting"]][-1]
    shown = record(last)
    assert shown is not None
    assert shown["data"]["waiting"] == last.data["waiting"]
    assert shown["data"]["label"] == f"1 busy, {last.data['waiting']} waiting"
    assert 'class="queue"' in cluster_svg(State.of(trace))
    json.dumps(shown)


def test_a_trace_without_operations_or_events_gives_a_clear_error() -> None:
    with pytest.raises(ScenarioError, match="no operations"):
        charts.goodput(Trace())
    with pytest.raises(ScenarioError, match="no run to plot"):
        charts.latency({})
    with pytest.raises(ScenarioError, match="Record a full trace"):
        charts.backlog(Trace())


def test_a_crash_after_a_long_idle_period_is_still_visible() -> None:
    with Simulation(behind_balancer(servers=2, service_ms=5)) as sim:
        sim.add_client(Users("users", to=("lb",), requests_per_s=20))
        sim.run(120_000)
        sim.kill("n1")
        sim.run(5_000)
        offered, _ = charts.goodput(sim.trace).data
        assert max(offered.x) < 20


@pytest.fixture(scope="module")
def futures() -> dict[str, Trace]:
    """Two futures of a leader's crash, in which one client waits for each response."""
    with Cluster(Raft.group(3), engine="sim", seed=1) as cluster:
        leader, found = cluster.run_until_leader(), {}
        writes = counting_writes("x")
        cluster.add_client(Client("c", servers=cluster.servers, workload=writes, retry_ms=100))
        cluster.run(540)
        before = cluster.mark()
        for name in ("wait", "cut"):
            cluster.rewind(before)
            cluster.kill(leader)
            if name == "cut":
                cluster.partition(["n1"], ["n2"], ["n3"])
            cluster.run(2400)
            found[name] = cluster.trace
    return found


def test_availability_gives_each_future_a_row_with_its_own_outage(futures) -> None:
    chart = charts.availability(futures)
    alone = {name: charts.availability(run).summary for name, run in futures.items()}
    for name, summary in alone.items():
        assert f"{name}: {summary.removeprefix('Availability: ').rstrip('.')}" in chart.summary
    assert ["at least" in summary for summary in alone.values()] == [False, True]
    assert chart.layout.yaxis.categoryarray == ("cut", "wait")
    long, short = (shape.x1 - shape.x0 for shape in chart.layout.shapes)
    assert (short < 1, long > 2.3) == (True, True)
    assert [round((shape.y0 + shape.y1) / 2) for shape in chart.layout.shapes] == [0, 1]
    by_client = charts.availability(futures, by_client=True)
    assert by_client.layout.yaxis.categoryarray == ("cut, c", "wait, c")


def test_goodput_reaches_the_end_of_a_run_and_falls_to_zero_in_an_outage(futures) -> None:
    recovers, _, stays_down, _ = charts.goodput(futures).data
    assert min(recovers.x[-1], stays_down.x[-1]) > 2.8
    assert recovers.y[-1] == pytest.approx(recovers.y[0], rel=0.25)
    assert stays_down.y[0] > 0 == stays_down.y[-1]


@pytest.mark.parametrize("chart", [charts.goodput, charts.latency, charts.latency_distribution])
def test_a_summary_names_an_outage_that_its_statistics_miss(futures, chart) -> None:
    recovers, stays_down = chart(futures).summary.split("; cut: ")
    assert "none succeeded" not in recovers
    assert "none succeeded in the last 2," in stays_down


def test_an_outage_that_ends_with_a_timeout_is_not_over() -> None:
    with Cluster(Raft.group(3), engine="sim") as cluster:
        cluster.put("x", 1)
        cluster.kill("n1")
        cluster.kill("n2")
        cluster.submit("c1", Put("x", 2))
        cluster.run_until(lambda: len(cluster.trace.of("return")) == 2)
    assert "at least" in charts.availability(cluster.trace).summary

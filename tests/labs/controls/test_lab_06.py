"""Each run of lab 06 comes out differently without the rule that explains it."""

from math import floor
from statistics import fmean

import pytest

from clusterlab import Cluster, Kill, charts
from clusterlab.experiments.services import queue_plot
from clusterlab.protocols.load_balancing import FailsFast, Server, Users
from clusterlab.protocols.load_balancing.messages import Rejected
from clusterlab.views.traffic.samples import Sample
from tests.labs.chosen_cells import after, run_cells
from tests.labs.one_page import page06
from tools.labs.reader import Reader


def animation(*codes, **options):
    return run_cells("06", "def pool(", *codes, **options)[1]


@pytest.mark.extra
@pytest.mark.parametrize(("check_ms", "recovers"), [("500", True), ("None", False)])
def test_only_health_checks_end_the_failures_after_a_crash(check_ms, recovers):
    run = animation(edit=("500", check_ms))
    after(run, 500, servers=5)
    run.inject(Kill("n3"))
    assert after(run, 1_000).dropped
    assert (after(run, 3_000).dropped == 0) == recovers


@pytest.mark.extra
@pytest.mark.parametrize("policy", ["round robin", "least connections", "two choices"])
def test_the_slow_servers_queue_grows_only_if_the_policy_ignores_load(policy):
    traffic = after(animation("def slow_server"), 5_000, speed_of_n1=0.5, policy=policy)
    assert (traffic.held["n1"] > 20) == (policy == "round robin")


@pytest.mark.extra
def test_only_stale_reports_are_worse_than_random_choice():
    def median_ms(**controls):
        return after(animation("def with_reports"), 5_000, **controls).latency_ms(50)

    assert median_ms() < median_ms(policy="random") < median_ms(report_every_ms=1_000) / 2


@pytest.mark.extra
def test_two_choices_tolerates_a_stale_report_better_but_loses_to_random_choice():
    def mean_ms(policy):
        lab, run = run_cells("06", "def pool(", "def with_reports")
        run.set(report_every_ms=1_000, policy=policy or lab.TwoInTheReport)
        run.run(10_000)
        traffic = Sample.total(run.recent(8_000))
        return fmean(traffic.good_ms + traffic.late_ms)

    assert mean_ms("random") < mean_ms(None) < 0.8 * mean_ms("board")


class FailsSlowly(Server):
    service_ms: int = 20
    slots: int = 2

    def finish(self, src, m):
        self.send(src, Rejected(m, "an error"))


@pytest.mark.extra
@pytest.mark.parametrize(
    ("server", "penalty_ms", "sinkholes"),
    [(FailsFast, 0, True), (FailsSlowly, 0, False), (FailsFast, 1_000, False)],
)
def test_a_server_sinkholes_only_because_it_looks_idle(server, penalty_ms, sinkholes):
    run = animation("def with_failing_server", FailsFast=server)
    traffic = after(run, 4_000, policy="least connections", error_penalty_ms=penalty_ms)
    assert (traffic.share() < 0.5) == sinkholes


@pytest.mark.extra
@pytest.mark.parametrize(("percent", "survives"), [(30, True), (60, False)])
def test_a_pair_survives_a_crash_only_with_headroom(percent, survives):
    run = animation("def pair(")
    run.inject(Kill("n2"))
    run.run(2_000)
    traffic = after(run, 9_000, utilization_percent=percent)
    assert (bool(traffic.good_ms), bool(traffic.late_ms)) == (survives, not survives)


@pytest.mark.extra
def test_a_hot_key_overloads_its_server_only_without_the_bound():
    run = animation("class MyRing", "def hot_key")
    assert after(run, 3_000).share() > 0.9
    assert after(run, 5_000, policy="consistent hashing").share() < 0.6


def test_bounded_loads_always_find_a_server_as_written():
    assert all(map(Reader("06").source_with, page06.PAGE))
    assert not any(map(page06.finds_no_server, range(50)))
    assert any(page06.finds_no_server(seed, new=0) for seed in range(50))
    assert any(page06.finds_no_server(seed, rounded=floor) for seed in range(50))


def test_the_mean_latency_of_an_overloaded_server_is_not_capped_by_a_timeout():
    lab, _ = run_cells("06", "def one_server(", edit=("watch_traffic(", "dict(nodes="))
    source = lab.source_with("add a utilization").split("check_prediction")[0]
    printed = lab.run(source.replace("(45, 90)", "(200,)").replace("300_000", "8000")).printed
    assert lab.latency[200] > 1500
    assert int(printed.split()[-3]) > 300  # the requests that are still waiting


def test_latency_captions_count_the_requests_that_they_omit():
    users = Users("users", to=("n1",), requests_per_s=100, timeout_ms=100)
    with Cluster([users, Server("n1", service_ms=20)], engine="sim") as cluster:
        caption = queue_plot(cluster, 500).caption
        omitted = f"omitting {len(cluster.history) - len(cluster.history.ok())} unanswered"
        assert omitted in caption
        for chart in (charts.latency, charts.latency_distribution):
            assert omitted in chart(cluster.trace).summary

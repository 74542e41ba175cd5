"""The slider figures of the labs on operations and high-performance clusters."""

import pytest

from clusterlab import Cluster
from clusterlab.experiments.computing import explorables as hpc
from clusterlab.experiments.operations.explorables import alert_window
from clusterlab.experiments.systems.explorables import pod_recovery, rollout_errors
from clusterlab.protocols.systems import Apply, ControlPlane, Host


@pytest.mark.parametrize(
    ("toleration_s", "down_s", "is_replaced"), [(300, 480, True), (300, 120, False), (0, 120, True)]
)
def test_a_pod_is_replaced_if_its_node_is_down_for_too_long(toleration_s, down_s, is_replaced):
    assert ("replaced" in pod_recovery(toleration_s, down_s).caption) == is_replaced


@pytest.mark.parametrize("probe", [False, True])
@pytest.mark.parametrize("pre_stop_ms", [0, 400, 500, 1000])
def test_a_rollout_without_errors_needs_a_probe_and_a_long_enough_hook(probe, pre_stop_ms):
    has_errors = any(percent for _, percent in rollout_errors(probe, pre_stop_ms).points)
    assert has_errors == (not probe or pre_stop_ms < 500)


def test_a_control_plane_outage_evicts_no_pods():
    hosts = [Host(name, manager="api") for name in ("n1", "n2")]
    cluster = Cluster([ControlPlane("api", hosts=("n1", "n2")), *hosts], engine="sim")
    cluster.run(100)
    cluster.invoke("api", Apply("web", 2))
    cluster.run(10_000)
    before = cluster.state("api")["units"]
    cluster.kill("api")
    cluster.run(600_000)
    cluster.restart("api")
    cluster.run(60_000)
    assert cluster.state("api")["units"] == before


def test_frequent_all_reduces_pay_off_only_on_a_fast_network():
    slow, fast = (dict(hpc.speedup(100, us).lines["This job"])[64] for us in (1000, 1))
    assert slow < 1
    assert fast > 50


def test_the_share_of_slow_steps_matches_the_chance_that_any_machine_is_slow():
    slow = [ms > 10 for _, ms in hpc.step_times(1000).points]
    assert sum(slow) / len(slow) == pytest.approx(1 - 0.998**1000, abs=0.05)


@pytest.mark.parametrize(("values", "fastest"), [(16, "Star"), (400, "Ring")])
def test_the_fastest_all_reduce_depends_on_the_vector(values, fastest):
    lines = hpc.all_reduce_time(values).lines
    assert min(lines, key=lambda name: lines[name][-1][1]) == fastest


@pytest.mark.parametrize("machines", [10, 1000, 10_000])
def test_youngs_interval_is_close_to_the_top_of_the_curve(machines):
    plot = hpc.useful_work(machines)
    _, young = plot.lines["Young's interval"][-1]
    assert young == pytest.approx(max(percent for _, percent in plot.points), abs=1)


@pytest.mark.parametrize(("minutes", "is_quiet"), [(1, False), (5, True)])
def test_a_longer_window_ignores_restarts_and_still_detects_outages(minutes, is_quiet):
    caption = alert_window(minutes).caption
    assert ("nights: 0." in caption) == is_quiet
    assert "5 of 5" in caption

"""The slider figures of the labs on operations and high-performance clusters."""

import pytest

from clusterlab import Cluster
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


@pytest.mark.parametrize(("minutes", "is_quiet"), [(1, False), (5, True)])
def test_a_longer_window_ignores_restarts_and_still_detects_outages(minutes, is_quiet):
    caption = alert_window(minutes).caption
    assert ("nights: 0." in caption) == is_quiet
    assert "5 of 5" in caption

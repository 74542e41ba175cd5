"""Each run of lab 19 comes out differently without the rule that explains it."""

import pytest

from clusterlab.course.lab_19_watching_a_cluster import questions, service
from clusterlab.histories.load import ServiceStats
from clusterlab.protocols.load_balancing import Server
from clusterlab.protocols.load_balancing.deployments import Versioned
from tests.labs.chosen_cells import after, run_cells
from tests.labs.one_page import page19
from tools.labs.reader import Reader


@pytest.fixture(autouse=True)
def simulator(monkeypatch):
    monkeypatch.setenv("CLUSTERLAB_ENGINE", "sim")


class ChecksDisk(Server):
    def on_check_health(self, src, m):
        if 10 / self.speed < 200:  # a write must finish before the next check
            super().on_check_health(src, m)


@pytest.mark.parametrize("server", [Server, ChecksDisk])
def test_the_slow_server_stays_only_because_its_check_skips_the_disk(server):
    edit = ("queue_max=5", "queue_max=5, server=server")
    _, run = run_cells("19", "def five_servers", edit=edit, server=server)
    assert (after(run, 3_000, disk_of_n1=0.01).share() > 0.95) == (server is ChecksDisk)


@pytest.mark.extra
@pytest.mark.parametrize(("timeout_ms", "fail"), [(500, True), (5_000, False)])
def test_orders_fail_without_errors_because_customers_give_up(timeout_ms, fail, monkeypatch):
    monkeypatch.setattr(service, "TIMEOUT_MS", timeout_ms)
    _, run = run_cells("19", "on_call.rehearse()")
    assert (after(run, 4_000, machine="pay1", fault="slow disk").share() < 0.75) == fail


@pytest.mark.parametrize(("skew", "order"), [("-300", "effect-before-cause"), ("0", "true-order")])
def test_only_clock_skew_puts_an_effect_before_its_cause(skew, order):
    lab, _ = run_cells("19", "def start_shop", "shop.skew(", edit=("-300", skew))
    assert questions.order(lab.log) == order


@pytest.mark.extra
def test_a_restart_fails_requests_mostly_until_the_balancer_notices():
    def failed(check_ms):
        edit = ('"health_check_ms": 500', f'"health_check_ms": {check_ms}')
        lab, _ = run_cells("19", "def start_shop", "shop.kill(server)", edit=edit)
        stats = ServiceStats.of(lab.shop.history, until_ms=lab.shop.now_ms - 1_000)
        return stats.offered - stats.answered

    assert failed(500) > 2 * failed(50) > 0


@pytest.mark.extra
@pytest.mark.parametrize("is_compatible", [False, True])
def test_mixed_versions_fail_only_without_forward_compatibility(is_compatible, monkeypatch):
    if is_compatible:
        monkeypatch.setattr(Versioned, "finish", Server.finish)
    lab, _ = run_cells("19", "mixed_versions = ")
    outcomes = {event.data["outcome"] for event in lab.mixed_versions.trace.of("return")}
    assert ("fail" in outcomes) != is_compatible


def test_the_two_phase_rollout_is_safe_as_written():
    assert all(map(Reader("19").source_with, page19.PAGE))
    assert not any(map(page19.request_fails, range(300)))
    assert any(page19.request_fails(seed, waits_for_sessions=False) for seed in range(300))
    assert any(page19.request_fails(seed, page19.PLAN[1:]) for seed in range(300))

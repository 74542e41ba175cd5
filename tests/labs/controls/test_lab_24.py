"""Each run of lab 24 comes out differently without the rule that explains it."""

import pytest

from clusterlab import Link, explore
from clusterlab.course import kubernetes_puzzles
from clusterlab.experiments.systems.explorables import pod_recovery, rollout_errors
from clusterlab.protocols.systems import ControlPlane
from tests.labs.chosen_cells import run_cells
from tests.labs.one_page import page24
from tools.labs.reader import Reader


def solved(puzzle):
    """Play the printed solution of a puzzle."""
    lab, _ = run_cells("24")
    lab.skip_to(puzzle)
    lab.run_through(puzzle)
    return lab.game


def pods_on_survivors(cluster):
    return sum(len(cluster.state(name)["running"]) for name in ("n2", "n3"))


@pytest.mark.parametrize(("toleration_s", "is_evicted"), [(0, True), (300, False)])
def test_only_its_toleration_keeps_a_pod_through_a_reboot(toleration_s, is_evicted):
    assert ("was evicted" in pod_recovery(toleration_s, down_s=120).caption) == is_evicted


@pytest.mark.parametrize(("crashed", "pods"), [((), 3), (("api",), 2)])
def test_pods_keep_running_without_the_api_server_but_none_is_replaced(crashed, pods):
    lab, _ = run_cells("24", "def create_nodes", "for replicas in")
    for node in crashed:
        lab.kubernetes.kill(node)
    lab.run(lab.source_with('ensure(Kill("n1"))'))
    assert pods_on_survivors(lab.kubernetes) == pods


def test_the_late_delete_wins_only_because_it_names_no_uid(monkeypatch):
    assert solved("puzzles.late_delete()").reached

    class ChecksUid(kubernetes_puzzles._DeletesByName):
        def on_delete(self, src, m):
            if self.uids.get(m.pod) == 3:  # both controllers saw this UID
                super().on_delete(src, m)

    monkeypatch.setattr(kubernetes_puzzles, "_DeletesByName", ChecksUid)
    game = solved("puzzles.late_delete()")
    assert not game.reached
    assert game.state("api")["uids"]["web-2"] == 4


def test_the_database_is_stuck_only_because_a_stateful_set_waits(monkeypatch):
    def copies():
        game = kubernetes_puzzles.stuck_database()
        return sum(name.startswith("db") for name, _ in game._processes())

    assert copies() == 1
    monkeypatch.setattr(ControlPlane, "reconcile_stateful_set", ControlPlane.reconcile_deployment)
    assert copies() == 2


def test_the_rollout_is_won_only_because_users_learn_of_changes_at_once(monkeypatch):
    assert solved("puzzles.bad_rollout()").reached
    simulate = kubernetes_puzzles._simulate

    def with_late_proxy(*given):
        sim = simulate(*given)
        sim.apply(Link("api", "users", delay_ms=(1_500, 1_500)))
        return sim

    monkeypatch.setattr(kubernetes_puzzles, "_simulate", with_late_proxy)
    assert "had stopped" in solved("puzzles.bad_rollout()").failure


def test_a_rollout_needs_both_the_probe_and_the_hook():
    settings = [(probe, hook_ms) for probe in (False, True) for hook_ms in (0, 400, 500)]
    clean = [each for each in settings if rollout_errors(*each).caption == "No requests fail."]
    assert clean == [(True, 500)]


def test_the_version_check_prevents_lost_updates_as_written():
    assert all(map(Reader("24").source_with, page24.PAGE))
    assert explore(page24.model(), progress=False).ok
    assert not explore(page24.model(page24.ApiWithoutCheck), progress=False).ok

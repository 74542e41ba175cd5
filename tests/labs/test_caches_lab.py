"""What lab 29's text says about its puzzles, its plot and its animations is true."""

from dataclasses import replace
from itertools import pairwise

import pytest

from clusterlab import Bounds, explore
from clusterlab.experiments.caching import hit_rate_plot
from clusterlab.experiments.caching.models import stale_entry_model
from clusterlab.protocols.caching import LeasingCache, cache_cluster
from clusterlab.protocols.services.users import cumulative_popularity
from clusterlab.views.traffic.samples import Sample
from tests.labs.test_traffic import SEEDS, animations, own_progress  # noqa: F401 - a fixture
from tools.labs.traffic_steps import play


@pytest.mark.parametrize(("faults", "is_safe"), [({"duplicates": 1}, True), ({"losses": 1}, False)])
def test_only_a_lost_message_defeats_leases(faults, is_safe):
    model = stale_entry_model(cache_cluster(LeasingCache))
    report = explore(replace(model, bounds=Bounds(network="multiset", timers=0, **faults)))
    assert report.verdict == ("holds" if is_safe else "violated")


def test_doubling_the_capacity_adds_11_to_13_points():
    rates = [round(hit_rate_plot(n).dots["LRU, measured"][0][1]) for n in (100, 200, 400)]
    assert all(11 <= after - before <= 13 for before, after in pairwise(rates)), rates
    assert round(100 * cumulative_popularity(1_000, 1.0)[99]) == 69


def peak(run, node, ms):
    return max(sample.held.get(node, 0) for sample in run.recent(ms))


@pytest.mark.extra
@pytest.mark.parametrize("seed", SEEDS)
def test_each_remedy_works_in_its_animation(seed):
    runs = []
    for run, steps in animations("29", seed):
        play(run, steps)
        assert not run.ending
        watched_ms = sum(int(ms) for action, ms in steps if action == "run")
        assert run.now_ms == watched_ms, "a control has restarted the run"
        runs.append(run)
    leases, coalescing, hot_key, cold = runs
    assert peak(leases, "db1a", 3_500) == 1
    assert peak(coalescing, "db1a", 7_000) == 3
    assert max(peak(hot_key, f"cache{n}", 2_000) for n in range(1, 7)) < 5
    assert hot_key.wrong_results
    assert Sample.total(cold.recent(1_000)).share() > 0.9

"""Lab 29's runs come out differently without the rules that explain them."""

import random

import pytest

from clusterlab.course.lab_29_caches.answers import KeepsOneQueue, ListsEveryRequest
from clusterlab.design import AppServers, Cache, Database, Design, Users
from clusterlab.protocols.caching import Coalescing, LeasingCache
from clusterlab.views.traffic.samples import Sample
from tests.labs.controls.lab_runs import run_cells
from tests.labs.one_page import page29
from tests.labs.test_caches_lab import peak
from tests.labs.test_one_page import markdown_of
from tests.labs.test_traffic import animations, own_progress  # noqa: F401 - a fixture
from tools.labs.traffic_steps import play

BUILT_IN = 'your_answer("29/coalescing", Coalescing)'


def test_revoking_the_lease_stops_the_stale_set(monkeypatch):
    game = run_cells("29", "stale_set(cache)").game
    assert not game.reached
    assert "The cache refused" in game.outcome
    monkeypatch.setattr(LeasingCache, "invalidate", lambda self, key: self.entries.pop(key, None))
    assert run_cells("29", "stale_set(cache)").game.reached


def test_the_entry_stays_only_because_the_delete_is_lost():
    lab = run_cells("29", "outlast_the_write(")
    assert lab.game.reached
    lab.play("Click **Undo**.", "Deliver `CacheDelete` from app2 to cache.")
    assert not lab.game.reached


@pytest.mark.parametrize("answer", [Coalescing, ListsEveryRequest, KeepsOneQueue])
def test_every_correct_answer_gives_the_late_request_the_old_value(answer, monkeypatch):
    monkeypatch.setattr("clusterlab.your_answer", lambda *_: answer)
    assert run_cells("29", BUILT_IN).game.reached


def test_a_request_that_overlaps_the_write_is_not_a_stale_read():
    lab = run_cells("29", BUILT_IN)
    lab.game.reset()
    lab.play("Deliver `GetAgain` from the user to app1.", "Deliver `DbWrite` from app2 to db.")
    lab.play("Deliver `DbWritten` from db to app2.", "Deliver `CacheDelete` from app2 to cache.")
    lab.play("Deliver `DbValue` from db to app1.")
    assert lab.game.state("app1")["shown_reads"]["second read"] == "old"
    assert not lab.game.reached


def test_with_batching_the_late_request_gets_the_new_value():
    game = run_cells("29", "class Batching").game
    while game.messages:
        game.deliver(game.messages[0].src, game.messages[0].dst)
    assert game.state("app1")["shown_reads"] == {"first read": "old", "second read": "new"}
    assert not game.reached


@pytest.mark.parametrize(
    "games", [10, pytest.param(300, marks=pytest.mark.extra(release_only=True))]
)
def test_random_deliveries_and_duplicates_never_beat_batching(games):
    game = run_cells("29", "class Batching").game
    for seed in range(games):
        game.reset()
        choose = random.Random(seed).choice
        while game.messages and len(game.moves) < 30:
            m = choose(game.messages)
            can_duplicate = m.dst != "app1" or m.src in ("db", "cache")
            game.request(choose(["deliver"] * 5 + ["duplicate"] * can_duplicate), m.number)
        assert not game.reached


def stale_reads(app):
    """Count the reads of a value that was overwritten before they began, with one slow link."""
    design = Design(
        Users(60, keys=1, writes=0.05),
        AppServers(3, node=app),
        Cache(ttl_ms=3000, leases=True),
        Database(service_ms=5, timeout_ms=3000),
    )
    with design.start(engine="sim", seed=0) as cluster:
        cluster.run(50)
        for machine in design["db"].machine_ids():
            cluster.link(machine, "app1", delay_ms=(150, 150))
        cluster.run(6000)
        done = cluster.history.ok()
    writes = {op.call.value: op for op in done if hasattr(op.call, "value")}
    reads = [op for op in done if not hasattr(op.call, "value") and op.value in writes]
    assert len(reads) > 200
    return sum(
        any(
            writes[read.value].returned_ms < later.invoked_ms
            and later.returned_ms < read.invoked_ms
            for later in writes.values()
        )
        for read in reads
    )


@pytest.mark.extra
def test_under_load_batching_has_no_stale_reads_and_still_protects_the_database():
    lab = run_cells("29", "class Batching")
    assert stale_reads(Coalescing) > 0
    assert stale_reads(lab.Batching) == stale_reads(None) == 0
    lab.run(lab.source_with("def front_page").partition("stampede =")[0])
    peaks = []
    for app in (None, lab.Batching):
        run = lab.watch_traffic(lambda app=app: lab.front_page(200, app))
        run.run(5_000)
        peaks.append(peak(run, "db1a", 5_000))
    assert peaks[0] > 20
    assert peaks[1] <= 3


def animation(place, steps):
    """Play other steps in one of the lab's animations."""
    run = [run for run, _ in animations("29", 0)][place]
    play(run, [step.partition(" ")[::2] for step in steps.split("; ")])
    return run


@pytest.mark.extra
def test_a_longer_ttl_makes_a_stampede_no_smaller_but_leases_do():
    def size(protection):
        steps = f"run 1000; set requests_per_s=200; set protection={protection}; run 7000"
        return peak(animation(0, steps), "db1a", 7_000)

    assert size("longer TTL") > 0.7 * size("none") > 20
    assert size("leases") == 1


@pytest.mark.extra
def test_more_servers_leave_the_hot_key_hot_and_only_the_local_cache_is_stale():
    run = animation(2, "run 2000; set cache_servers=6; run 7000")
    assert max(peak(run, f"cache{n}", 2_000) for n in range(1, 7)) >= 8
    local = animation(
        2, "run 2000; set cache_servers=6; run 3000; set local_cache=1 s TTL; run 4000"
    )
    assert len(run.wrong_results) == 0 < len(local.wrong_results)


@pytest.mark.extra
def test_the_cache_stays_cold_without_load_shedding():
    assert Sample.total(animation(3, "run 4000; outage; run 9500").recent(1_000)).share() < 0.5


def test_leases_and_batching_are_safe_as_written_and_need_every_rule():
    assert [text for text in page29.TEXTS if text not in markdown_of("29")] == []
    assert set(page29.stale_reads()) == {False}
    for rule in ("revoking", "unique tokens", "later reads"):
        assert any(page29.stale_reads(rule)), rule

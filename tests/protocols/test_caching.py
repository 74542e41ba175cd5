"""The cache server, leases, and each way in which a design's app servers can use a cache."""

from random import Random

import pytest

from clusterlab import Deliver, Get, Link, Put, ScenarioError
from clusterlab.core.node import Env, Fire, step
from clusterlab.design import (
    AppServers,
    Cache,
    Call,
    Database,
    Design,
    Increment,
    LoadBalancer,
    Users,
)
from clusterlab.experiments.caching.races import StaleSet
from clusterlab.protocols.caching import (
    CacheServer,
    LeasingCache,
    TryLater,
    lru_hit_rate,
)
from clusterlab.protocols.caching.cache_aside import owner_of
from clusterlab.protocols.caching.leases import FillOverdue
from clusterlab.protocols.caching.messages import CacheGet, CacheSet, Hit


def lookup(cache, key, at_ms=0):
    """Return the cache after a lookup, and its response."""
    cache, effects = step(cache, Deliver("app1", CacheGet(1, "app1", key)), Env(at_ms))
    return cache, effects[-1].msg


def started(*parts, apps=1, users=None, **options):
    design = Design(users or Users(0), LoadBalancer(), AppServers(apps), *parts, **options)
    return design.start(engine="sim")


def database_reads(cluster):
    arrived = (event for event in cluster.trace.of("deliver") if event.node == "db1a")
    return sum(isinstance(getattr(e.data["msg"], "operation", None), Get) for e in arrived)


# --- the server ---


@pytest.mark.parametrize(("eviction", "kept"), [("lru", {"a", "c"}), ("fifo", {"b", "c"})])
def test_only_lru_keeps_an_old_entry_that_is_in_use(eviction, kept):
    cache = CacheServer("cache", capacity=2, eviction=eviction)
    cache.store("a", 1)
    cache.store("b", 2)
    cache.find("a")
    cache.store("c", 3)
    assert set(cache.entries) == kept


def test_an_entry_expires_at_its_ttl_however_often_it_is_read():
    cache = step(CacheServer("cache", ttl_ms=100), Deliver("app1", CacheSet("x", 1))).node
    cache, response = lookup(cache, "x", 99)
    assert isinstance(response, Hit)
    assert not isinstance(lookup(cache, "x", 100)[1], Hit)


def test_jitter_spreads_expiry_without_exceeding_the_ttl():
    with started(Cache(ttl_ms=5_000, jitter=0.5), Database()) as cluster:
        for n in range(20):
            cluster.invoke("users", Get(f"k{n}"))
        expiry = [entry.expires_ms for entry in cluster.state("cache1")["entries"].values()]
        assert 2_500 <= min(expiry) < max(expiry) - 1_000
        assert max(expiry) <= cluster.now_ms + 5_000


@pytest.mark.parametrize(("capacity", "skew"), [(20, 1.0), (200, 1.0), (100, 0.7), (50, 1.3)])
def test_the_lru_hit_rate_agrees_with_ches_approximation(capacity, skew):
    cache, ranks = CacheServer("cache", capacity=capacity), range(1, 1_001)
    hits = []
    for key in Random(0).choices(ranks, [rank**-skew for rank in ranks], k=22_000):
        hits.append(cache.find(key) is not None)
        if not hits[-1]:
            cache.store(key, None)
    assert sum(hits[2_000:]) / 20_000 == pytest.approx(
        lru_hit_rate(capacity, 1_000, skew), abs=0.01
    )


@pytest.mark.long
def test_a_whole_design_agrees_with_ches_approximation():
    users = Users(500, keys=200, writes=0)
    design = Design(users, AppServers(), Cache(capacity=20), Database())
    with design.start(engine="sim", record=False) as cluster:
        cluster.run(8_000)
        cache = cluster.state("cache1")
    hit_rate = cache["hits"] / (cache["hits"] + cache["misses"])
    assert hit_rate == pytest.approx(lru_hit_rate(20, 200), abs=0.025)


def test_a_new_server_takes_keys_only_for_itself():
    three, keys = ("c1", "c2", "c3"), [f"k{n}" for n in range(400)]
    moved = [key for key in keys if owner_of(key, three) != owner_of(key, (*three, "c4"))]
    assert {owner_of(key, (*three, "c4")) for key in moved} == {"c4"}
    assert 70 < len(moved) < 130


# --- leases ---


def test_leases_stop_a_slow_reader_but_not_two_racing_updates():
    verdicts = [model.explore().verdict for model in StaleSet.models]
    assert verdicts == ["violated", "holds", "violated"]


def test_other_readers_wait_until_the_lease_expires():
    cache, miss = lookup(LeasingCache("cache"), "x")
    assert isinstance(lookup(cache, "x")[1], TryLater)
    cache, second = lookup(step(cache, Fire(FillOverdue("x", miss.lease))).node, "x")
    assert second.lease not in (None, miss.lease)
    assert not step(cache, Deliver("app1", CacheSet("x", 1, miss.lease))).node.entries


# --- in a design ---


@pytest.mark.parametrize(
    ("on_write", "value", "reads"),
    [("delete", 2, 2), ("write-through", 2, 1), ("write-behind", 2, 1), ("nothing", None, 1)],
)
def test_a_read_after_a_write(on_write, value, reads):
    with started(Cache(on_write=on_write), Database(), apps=2) as cluster:
        assert [cluster.invoke("users", Get("x")) for _ in range(2)] == [None, None]
        cluster.invoke("users", Put("x", 2))
        assert (cluster.invoke("users", Get("x")), database_reads(cluster)) == (value, reads)
        cluster.run(1_000)
        assert cluster.state("db1a")["data"] == {"x": 2}


def test_write_behind_loses_an_acknowledged_write_in_a_crash():
    with started(Cache(on_write="write-behind"), Database()) as cluster:
        assert cluster.invoke("users", Increment("n")) == 1
        cluster.invoke("users", Put("x", 2))
        cluster.kill("app1")
        cluster.run(1_000)
        assert cluster.state("db1a")["data"] == {"n": 1}


@pytest.mark.parametrize(("confirm_writes", "outcome"), [(False, "ok"), (True, "info")])
def test_a_lost_invalidation_fails_the_write_only_if_writes_wait(confirm_writes, outcome):
    with started(Cache(leases=True, confirm_writes=confirm_writes), Database()) as cluster:
        cluster.invoke("users", Get("x"))
        cluster.run(10)
        cluster.apply(Link("app1", "cache1", block=True))
        cluster.submit("users", Put("x", 2))
        cluster.run(500)
        assert [*cluster.history][-1].outcome == outcome
        assert cluster.invoke("users", Get("x")) == 2  # from the database
        cluster.heal()
        assert cluster.invoke("users", Get("x")) is None


@pytest.mark.parametrize(
    ("options", "reads"), [({}, 9), ({"coalesce": True}, 3), ({"leases": True}, 1)]
)
def test_concurrent_misses_reach_the_database(options, reads):
    users = Users(200, keys=1, writes=0)
    with started(Cache(**options), Database(service_ms=100, slots=99), apps=3, users=users) as run:
        run.run(300)
        assert database_reads(run) == reads if options else database_reads(run) > reads
        assert {op.outcome for op in run.history if op.invoked_ms < 200} == {"ok"}


def test_a_local_cache_sees_its_own_writes_at_once_and_others_after_its_ttl():
    with started(Cache(local_ttl_ms=500, coalesce=True), Database(), apps=2) as cluster:

        def read_on_both_apps():
            return {cluster.invoke("users", Get("x")) for _ in range(2)}

        assert read_on_both_apps() == {None}
        cluster.invoke("users", Put("x", 2))
        assert read_on_both_apps() == {None, 2}
        cluster.run(500)
        assert read_on_both_apps() == {2}


def test_a_write_invalidates_every_region():
    users = [Users(0, name=region + "-users", region=region) for region in ("us", "eu")]
    design = Design(
        *users, AppServers(2), Cache(2, confirm_writes=True), Database(), zones=["us/a", "eu/a"]
    )
    with design.start(engine="sim") as cluster:
        for part in users:
            cluster.invoke(part.name, Get("x"))
        cluster.run(100)
        assert all("x" in cluster.state(cache)["entries"] for cache in ("cache1", "cache2"))
        cluster.invoke("us-users", Put("x", 2))
        assert cluster.invoke("eu-users", Get("x")) == 2


def test_a_handler_reads_through_the_cache_but_cannot_call_it():
    def handler(operation):
        yield Get("settings")
        return (yield Call("cache", operation) if isinstance(operation, Put) else operation)

    design = Design(Users(0), AppServers(handler=handler), Cache(), Database())
    with design.start(engine="sim") as cluster:
        for key in "ab":
            cluster.invoke("users", Get(key))
        cluster.submit("users", Put("a", 1))
        cluster.run(100)
        assert database_reads(cluster) == 3
        assert "yield the operation itself" in [*cluster.history][-1].value


@pytest.mark.parametrize(
    ("build", "advice"),
    [
        (lambda: Design(Users(), Cache(), Database()), "Put AppServers in between"),
        (lambda: Design(Users(), AppServers(), Cache()), "List a Database"),
        (lambda: Cache(on_write="nothing", confirm_writes=True), "remove confirm_writes"),
        (lambda: Cache(eviction="lur"), "lru"),
        (lambda: Cache(jitter=20), "from 0 to 1"),
    ],
)
def test_a_cache_that_makes_no_sense_is_refused(build, advice):
    with pytest.raises(ScenarioError, match=advice):
        build()

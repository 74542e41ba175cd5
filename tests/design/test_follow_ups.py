"""The follow-ups find each planted weakness, name its cause, and find none once it is fixed."""

from dataclasses import replace
from itertools import count

import pytest

from clusterlab import Get, Kill, Link, Put, ScenarioError, interview
from clusterlab.design import (
    Append,
    AppServers,
    Cache,
    Database,
    Design,
    LoadBalancer,
    Log,
    RateLimiter,
    Requirements,
    Users,
    Workers,
)
from clusterlab.design.follow_ups import review as reviewing
from clusterlab.design.follow_ups.diagnosis import causes_of
from clusterlab.design.follow_ups.review import Review
from clusterlab.design.follow_ups.scaling import excess_load, scaled_down
from clusterlab.interviews.design_round.pushback import findings

SYNC = Database(replicas=2, replication="sync")
WEB = Design(Users(40, keys=20, writes=0.3), LoadBalancer(2), AppServers(2), SYNC)
CACHED = Design(*WEB.parts[:3], Cache(2, leases=True, confirm_writes=True), SYNC)
JOBS = Design(*WEB.parts, Log(outbox=True), Workers(2, idempotent=True))
RETRIED = WEB.replace("users", write=Append, idempotency_keys=True)
SLOW = WEB.replace("db", service_ms=15, slots=1, shards=4).replace(
    "users", requests_per_s=90, skew=0
)


def overwrite(operation):
    if isinstance(operation, Append):
        return (yield Put(operation.key, (*((yield Get(operation.key)) or ()), operation.value)))
    return (yield operation)


def in_one_key(operation):
    yield Append("all", "x" * 100)
    yield Get("all")
    return (yield operation)


def answer(design, name):
    review = Review(design)
    return review, review.answer(next(each for each in review.follow_ups if each.name == name))


CASES = {
    "one balancer": (WEB, "lb", {"machines": 1}, "crash lb", "failing", "single point"),
    "no health checks": (WEB, "lb", {"health_check_ms": None}, "crash app", "failing", "health"),
    "async": (WEB, "db", {"replication": "async"}, "crash db", "wrong", "asynchronously"),
    "Raft of two": (WEB, "db", {"replication": "raft"}, "crash db", "failing", "majority"),
    "one zone": (WEB, "app", {"zones": "us/a"}, "zone", "failing", "one place"),
    "another zone": (WEB, "app", {"zones": "us/b"}, "zone us/b", "failing", "one place"),
    "split brain": (WEB, "db", {"replication": "async"}, "cut db", "wrong", "asynchronously"),
    "no keys": (
        RETRIED,
        "users",
        {"idempotency_keys": False},
        "duplicate",
        "wrong",
        "aren't idempotent",
    ),
    "lost update": (RETRIED, "app", {"handler": overwrite}, "race", "wrong", "overwrites"),
    "invalidation": (CACHED, "cache", {"confirm_writes": False}, "cut app cache", "stale", "lost"),
    "dual write": (JOBS, "log", {"outbox": False}, "crash log", "wrong", "dual write"),
    "one worker": (JOBS, "workers", {"machines": 1}, "crash workers", "slow", "single point"),
    "growing value": (WEB, "app", {"handler": in_one_key}, "data", "slow", "grows without"),
    "no headroom": (WEB, "db", {"service_ms": 20}, "load", "failing", "can't serve"),
}


@pytest.mark.long
@pytest.mark.extra(except_for=["one zone", "split brain"])
@pytest.mark.parametrize("case", CASES)
def test_a_follow_up_tells_a_weak_design_from_the_fixed_one(case):
    fixed, part, changes, name, outcome, cause = CASES[case]
    _, weak = answer(fixed.replace(part, **changes), name)
    assert outcome in weak.outcomes, weak.card
    assert cause in " ".join(weak.causes)
    assert all(wrong.cause for wrong in weak.card.wrong_results)
    mute = [replace(w, finding=w.finding._replace(explanation="")) for w in weak.card.wrong_results]
    assert replace(weak, card=replace(weak.card, wrong_results=tuple(mute))).causes == weak.causes
    assert len(weak.example().trace().meta["captions"]) > 2
    assert outcome not in answer(fixed, name)[1].outcomes


def test_a_cache_is_not_blamed_for_the_staleness_of_a_replica():
    design = CACHED.replace("cache", ttl_ms=200, confirm_writes=False)
    review = Review(design.replace("db", read_from="replicas"), Requirements(staleness_ms=300))
    cut = review.answer(next(each for each in review.follow_ups if each.name == "cut db"))
    (cause,) = causes_of(cut.card, ["staleness_ms"])
    assert cause.startswith("This is replication lag: a replica of db")
    assert "invalidation" not in " ".join(
        causes_of(replace(cut.card, requirements=None), ["stale_reads"])
    )


@pytest.mark.parametrize(
    ("fault", "cause"),
    [
        (Link("app1", "cache", delay_ms=(20, 20)), "A write was acknowledged before"),
        (Link("app", "cache", loss=0.3), "If an invalidation is lost"),
    ],
    ids=["late", "lost"],
)
def test_a_late_invalidation_is_not_called_lost_because_of_an_earlier_crash(fault, cause):
    design = Design(
        Users(200, keys=2, writes=0.1), AppServers(2), Cache(2, leases=True), Database()
    )
    card = design.run(2, faults=[(0, Kill("cache2")), (100, fault)])
    assert causes_of(card, ["stale_reads"])[0].startswith(cause)


@pytest.mark.parametrize("cache", [{}, {"leases": True}, {"on_write": "write-through"}])
def test_the_first_cause_of_stale_reads_names_both_the_replica_and_the_cache(cache):
    database = Database(replicas=2, read_from="replicas")
    design = Design(Users(40, keys=2, writes=0.3), AppServers(2), Cache(**cache), database)
    card = replace(design.run(1), requirements=Requirements(staleness_ms=300))
    (cause,) = causes_of(card, ["staleness_ms"])
    assert cause.index('read_from="primary"') < cause.index("can reach the cache")
    assert ("leases=True" in cause) == (not cache)


ZONES = ("us/a", "us/b", "us/c", "eu/a")
OVERLOADED = Database(replicas=2, read_from="replicas", slots=1, service_ms=200)


@pytest.mark.parametrize(
    ("parts", "row", "kind", "taken"),
    [
        ((Cache(confirm_writes=True), Database()), "stale_reads", "", ["confirm_writes"]),
        ((Cache(local_ttl_ms=1), OVERLOADED), "p99_ms", "", ["a cache", "replicas"]),
        ((Cache(local_ttl_ms=1), OVERLOADED), "p99_ms", "hot key", ["cache", "replicas", "ttl"]),
        ((Database(replicas=2, zones=ZONES[1:3]),), "availability", "zone", ["one place"]),
        (
            (Database(replicas=3, replication="raft", zones=ZONES[1:]),),
            "availability",
            "zone",
            ["three replicas"],
        ),
    ],
)
def test_advice_never_recommends_what_the_design_has(parts, row, kind, taken):
    users = Users(40, writes=0.5, **({"keys": 1} if kind == "hot key" else {}))
    design = Design(users, AppServers(zones="us/a"), *parts, zones=ZONES)
    faults = [(100, Kill(zone)) for zone in ZONES[1:3] if kind == "zone"]
    advice = " ".join(causes_of(design.run(1.5, faults=faults), [row], kind))
    assert advice
    assert [setting for setting in taken if setting in advice] == []


@pytest.mark.long
def test_shards_do_not_help_with_a_hot_key():
    review, hot = answer(SLOW.replace("db", service_ms=20), "hot key")
    assert review.is_weakness(hot)
    assert "one key lives on one machine" in hot.causes[0]


@pytest.mark.parametrize("keys", [1, 1_000])
def test_a_key_is_called_hot_only_if_it_keeps_a_machine_busy(keys):
    design = Design(Users(80, keys=keys, skew=0), AppServers(), Database(service_ms=20, slots=1))
    (cause,) = causes_of(design.run(1), ["p99_ms"], budget=2)
    assert ("the hot key k1" in cause) == (keys == 1)
    assert "remove machines before you add any" in cause


def test_a_rare_write_is_not_kept_by_luck():
    design = WEB.replace("db", replication="async").replace("users", writes=0.05)
    assert answer(design, "crash db")[1].card.lost_writes > 0


def test_a_limiter_that_sheds_load_is_no_weakness():
    design = Design(Users(20), RateLimiter(40, burst=10), AppServers(), Database())
    _, load = answer(design, "load")
    assert load.card.availability < 0.5
    assert load.outcomes == ()


@pytest.mark.long
def test_a_smaller_copy_has_the_same_utilization():
    design = Design(Users(2_000), AppServers(4), Database(slots=16))
    small = scaled_down(design, excess_load(design))
    assert small["users"].requests_per_s == 500
    assert small.run(2).utilization == pytest.approx(design.run(0.5).utilization, abs=0.12)


@pytest.mark.long
def test_a_report_lists_each_cause_once_with_the_worst_first():
    review = interview.review(WEB.replace("db", replication="async").replace("lb", machines=1))
    assert [*review.weaknesses] == ["crash db", "crash lb"]
    assert review.weaknesses["crash db"].lost_writes > 0
    assert "The same problems appear in: a zone outage" in " ".join(repr(review).split())


@pytest.mark.long
def test_a_review_stops_at_the_same_point_on_a_slow_computer_and_names_the_rest(monkeypatch):
    monkeypatch.setattr(reviewing, "EVENTS_MAX", 4_000)
    text = repr(interview.review(WEB))
    assert "It survived: an ordinary day, a crash of lb" in text
    assert "load" in text.partition("weren't tried")[2]
    monkeypatch.setattr("time.monotonic", count(step=100).__next__)
    assert repr(interview.review(WEB)) == text


def test_every_zone_shard_and_cache_server_fails_in_some_follow_up():
    design = CACHED.replace("db", shards=3).replace("app", machines=3)
    faults = (fault for each in Review(design).follow_ups for _, fault in each.faults)
    killed = {fault.node for fault in faults if isinstance(fault, Kill)}
    assert killed >= {"us/a", "us/b", "us/c", "db1a", "db2a", "db3a", "cache1", "cache2"}


def test_an_outage_is_explained_in_any_shard():
    design = Design(Users(30, keys=20), AppServers(1), Database(shards=2))
    card = design.run(2, faults=[(200, Kill("db2a"))])
    assert "db2a is a single point of failure" in causes_of(card, ["availability"])[0]


@pytest.mark.parametrize(("limit_ms", "outcomes"), [(20, ()), (5, ("slow",))])
def test_latency_is_checked_at_full_size(limit_ms, outcomes, monkeypatch):
    monkeypatch.setattr("clusterlab.design.follow_ups.scaling.REQUESTS_PER_S_MAX", 10)
    design = Design(Users(50), AppServers(service_ms=1), Database(slots=1, service_ms=5))
    review = Review(design, Requirements(p50_ms=limit_ms))
    scaled, full = map(review.answer, review.follow_ups[:2])
    assert scaled.card.p50_ms > limit_ms
    assert (scaled.outcomes, full.outcomes) == ((), outcomes)


def test_a_design_that_is_too_large_to_run_unscaled_says_so(monkeypatch):
    monkeypatch.setattr(reviewing, "EVENTS_MAX", 4_000)
    review = Review(WEB.replace("users", requests_per_s=5_000), Requirements(p99_ms=50))
    assert review.answer(review.follow_ups[1]) is None
    assert "events: full size." in " ".join(review.caveats())


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ((Design,), "is not a design"),
        ((WEB.replace("users", requests_per_s=0),), "send no requests"),
        ((WEB, {"p99_ms": 5}), "Pass Requirements"),
        ((WEB, None, ["x"]), "list of functions"),
    ],
)
def test_mistakes_are_explained(arguments, message):
    with pytest.raises(ScenarioError, match=message):
        interview.review(*arguments)


@pytest.mark.extra
def test_an_overload_runs_until_its_requests_fail(monkeypatch):
    design = Design(Users(20, timeout_ms=2_500, attempts=1), Database(service_ms=8, slots=1))
    assert "failing" in answer(design, "load")[1].outcomes
    monkeypatch.setattr(reviewing, "SETTLING_MS", 0)
    _, short = answer(design, "load")
    assert short.outcomes == ("slow",)
    assert short.may_fail_later


def test_workers_that_wait_for_a_fault_to_end_are_not_called_too_slow():
    design = Design(Users(40, writes=1), AppServers(1), Database(), Log(), Workers(1))
    card = design.run(3, faults=[(500, Kill("workers"))])
    assert card.growing
    assert not any("Add workers" in cause for cause in causes_of(card, ["lag"]))


@pytest.mark.parametrize("confirm_writes", [False, True])
def test_a_staleness_limit_is_tested_even_if_it_is_longer_than_the_other_runs(confirm_writes):
    design = Design(Users(20), AppServers(), Cache(confirm_writes=confirm_writes), Database())
    review = Review(design, Requirements(staleness_ms=20_000))
    quiet = review.answer(next(each for each in review.follow_ups if each.name == "quiet cache"))
    assert quiet.outcomes == (() if confirm_writes else ("stale",))


@pytest.mark.parametrize(
    ("limit", "text"),
    [
        ({"staleness_ms": 6_000}, "cut off for longer"),
        ({"staleness_ms": 3_600_000}, "No run is long enough"),
        ({"availability": 0.999}, "99.9%"),
        ({"machines": 5}, "has 6"),
        ({"hit_rate": 0.9}, "hit_rate"),
        ({"lag": 0}, "lag"),
        ({"lost_writes": 100}, "lost_writes"),
    ],
)
def test_a_review_names_the_requirements_that_it_cannot_break(limit, text):
    (sentence,) = Review(WEB, Requirements(**limit)).unchecked()
    assert text in sentence


@pytest.mark.parametrize("limit_ms", [300, 2_000, 5_000])
def test_a_partition_outlasts_the_staleness_limit(limit_ms):
    design = Design(*WEB.parts, zones=["us", "eu"])
    review = Review(design, Requirements(staleness_ms=limit_ms))
    ends_ms = [f.faults[-1][0] for f in review.follow_ups if f.name in ("cut db", "partition")]
    assert [ms > limit_ms + 1_000 for ms in ends_ms] == [True, True]


def test_a_scorecard_admits_that_it_is_too_short_for_its_staleness_limit():
    for limit_ms in (100, 5_000):
        card = WEB.run(0.3, requirements=Requirements(staleness_ms=limit_ms))
        assert ("too short to test" in str(card)) == (limit_ms > 300)


def test_the_replay_of_a_duplicate_shows_the_retry():
    _, weak = answer(RETRIED.replace("users", idempotency_keys=False), "duplicate")
    assert "the user sends the write again" in str(weak.example().replay())


@pytest.mark.parametrize("limit", [{}, {"stale_reads": 0}, {"staleness_ms": 2_000}])
def test_a_review_says_when_it_uses_a_limit_that_was_left_out(limit):
    design = Design(Users(20, keys=2, writes=0.3), AppServers(1), Cache(on_write="nothing"), SYNC)
    review = Review(design, Requirements(lost_writes=0, **limit))
    review.answer(review.follow_ups[0])
    assert ("You set no limit for `stale_reads`" in str([*findings(review)])) == (not limit)

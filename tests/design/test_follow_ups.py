"""The follow-ups find each planted weakness, name its cause, and find none once it is fixed."""

import pytest

from clusterlab import Get, Put, ScenarioError, interview
from clusterlab.design import (
    Append,
    AppServers,
    Cache,
    Database,
    Design,
    LoadBalancer,
    Log,
    RateLimiter,
    Users,
    Workers,
)
from clusterlab.design.follow_ups import review as reviewing
from clusterlab.design.follow_ups.review import Review
from clusterlab.design.follow_ups.scaling import excess_load, scaled_down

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
    "split brain": (WEB, "db", {"replication": "async"}, "cut db", "wrong", "asynchronously"),
    "no keys": (RETRIED, "users", {"idempotency_keys": False}, "duplicate", "wrong", "A retry"),
    "lost update": (RETRIED, "app", {"handler": overwrite}, "race", "wrong", "overwrites"),
    "invalidation": (CACHED, "cache", {"confirm_writes": False}, "cut app cache", "stale", "lost"),
    "dual write": (JOBS, "log", {"outbox": False}, "crash log", "wrong", "dual write"),
    "one worker": (JOBS, "workers", {"machines": 1}, "crash workers", "slow", "single point"),
    "growing value": (WEB, "app", {"handler": in_one_key}, "data", "slow", "grows without"),
    "no headroom": (WEB, "db", {"service_ms": 20}, "load", "failing", "can't serve"),
}


@pytest.mark.parametrize("case", CASES)
def test_a_follow_up_tells_a_weak_design_from_the_fixed_one(case):
    fixed, part, changes, name, outcome, cause = CASES[case]
    _, weak = answer(fixed.replace(part, **changes), name)
    assert outcome in weak.outcomes, weak.card
    assert cause in " ".join(weak.causes)
    assert len(weak.example().trace().meta["captions"]) > 2
    assert outcome not in answer(fixed, name)[1].outcomes


def test_shards_do_not_help_with_a_hot_key():
    review, hot = answer(SLOW.replace("db", service_ms=20), "hot key")
    assert review.is_weakness(hot)
    assert "One key lives on one machine" in hot.causes[0]


def test_a_rare_write_is_not_kept_by_luck():
    design = WEB.replace("db", replication="async").replace("users", writes=0.05)
    assert answer(design, "crash db")[1].card.lost_writes > 0


def test_a_limiter_that_sheds_load_is_no_weakness():
    design = Design(Users(20), RateLimiter(40, burst=10), AppServers(), Database())
    _, load = answer(design, "load")
    assert load.card.availability < 0.5
    assert load.outcomes == ()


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
    assert "The same problems appear in: zone" in " ".join(repr(review).split())


def test_a_review_says_what_it_had_no_time_for(monkeypatch):
    monkeypatch.setattr(reviewing, "TIME_LIMIT_S", 0)
    text = " ".join(repr(interview.review(WEB)).split())
    assert "didn't fit into 0 s: healthy, crash" in text
    assert "No weakness" not in text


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

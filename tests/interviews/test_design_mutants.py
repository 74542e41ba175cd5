"""A mutant of a challenge's solution fails, unless it is listed here as still meeting the brief.

`make thorough` tries every mutant, which takes about a quarter of an hour.
"""

from functools import cache

import pytest

from clusterlab import interview
from tests.effort import THOROUGH
from tests.interviews.challenge_designs import SOLUTIONS
from tests.interviews.design_mutants import Mutant, distinct_mutants, first_failure

NO_BALANCER = {"LoadBalancer: removed": "Users take turns among the app servers by themselves."}
REPLICA_READS = {
    "Database: read_from='replicas'": "A synchronous standby has every acknowledged write, and no "
    "fault of the brief cuts it off from its primary."
}
NO_READS = {"Database: read_from='replicas'": "This design reads no key."}
ANY_ZONE = {"Database: one zone": "This brief has no zone outage."}
NO_PUT = {"Cache: on_write='write-behind'": "Only a Put is buffered, and the handler makes none."}
FEW_FAILURES = "The app servers repeat their calls during a failover, so few requests fail."
REPEATS = "A post may then be in a feed twice, which the brief allows."
THRESHOLD = "A user has 10 or 100 followers, so any threshold in between is the same."
SOLD_STAYS_SOLD = "A sold seat stays sold, and the conditional write decides about a free one."
RECEIPT = "The seat's key records the sale, and the brief asks for no receipt."
SPARE = "The solution has more than this load needs."
BELOW_CAPACITY = "The limiters still admit less than the database can serve."

SURVIVORS = {
    "short-links": {"a short TTL": NO_BALANCER | REPLICA_READS},
    "region-loss": {
        "Raft": NO_BALANCER
        | {"Users: no timeout_ms": "A retry after one second is still within the limit on p99."},
        "replicas that no cut-off user can reach": NO_BALANCER
        | {
            "LoadBalancer: no zones": "The west still has no app server to read from its replica.",
            "AppServers: no zones": "The west's users still enter through another region.",
            "Database: read_from='replicas'": "A synchronous standby has every acknowledged write, "
            "and no user can reach it while it is cut off.",
        },
    },
    "noisy-neighbor": {
        "a shared store with a fallback": REPLICA_READS
        | {"RateLimiter: no shared": BELOW_CAPACITY},
        "a rate per customer": {
            "RateLimiter: no limit": f"The default is 100. {BELOW_CAPACITY}",
            "RateLimiter: limit times 2.5": BELOW_CAPACITY,
            "RateLimiter: no burst": "The default is 40 requests, which the database absorbs.",
        },
        "a bulkhead": {
            "Users: no backoff_ms": "A retry without a pause also finds a free slot in time.",
            "RateLimiter: limit times 2.5": "The longer queue stays within the users' timeout.",
        },
    },
    "tickets": {
        "a cache as a filter": NO_BALANCER
        | NO_PUT
        | {
            "Users: no attempts": FEW_FAILURES,
            "Cache: ttl_ms times 2.5": SOLD_STAYS_SOLD,
            "Cache: local_ttl_ms=1500": SOLD_STAYS_SOLD,
            "Database: read_from='replicas'": SOLD_STAYS_SOLD,
        },
        "a receipt": {
            "AppServers: yield Put(f'receipt/{request.buyer}', request.key) -> pass": RECEIPT,
            "AppServers: request.key -> request.buyer": RECEIPT,
            "AppServers: request.buyer -> request.key": RECEIPT,
            "Database: shards=1": SPARE,
            "Database: read_from='replicas'": SOLD_STAYS_SOLD,
        },
        "shards": NO_READS | {"Database: shards=2": SPARE},
    },
    "payments": {
        "the debit first": NO_BALANCER | NO_READS,
        "the intent first": NO_READS | {"Database: shards=2": SPARE},
    },
    "news-feed": {
        "push and pull": NO_BALANCER
        | REPLICA_READS
        | ANY_ZONE
        | {
            "Users: no attempts": FEW_FAILURES,
            "Users: no idempotency_keys": REPEATS,
            "Workers: no idempotent": REPEATS,
            "Workers: len(followers) < 50 -> len(followers) <= 50": THRESHOLD,
            "Workers: 50 -> 51": THRESHOLD,
            "Workers: 50 -> 49": THRESHOLD,
        },
        "the latest 20 posts": {"AppServers: 20 -> 21": "A feed may have more than 20 posts."},
        "pull with a cache": REPLICA_READS
        | ANY_ZONE
        | NO_PUT
        | {"Cache: machines=1": "Two shards can serve the reads while the cache is down."},
    },
}
"""By challenge and solution, each change that passes, and why it still meets the brief."""
QUICK = [
    ("news-feed", "the latest 20 posts", "AppServers: 20 -> 19"),
    ("news-feed", "push and pull", "Workers: post.value -> post.key"),
]


@cache
def all_mutants() -> dict[tuple[str, str, str], Mutant]:
    return {
        (name, *key): mutant
        for name in SOLUTIONS
        for key, mutant in distinct_mutants(SOLUTIONS[name]).items()
    }


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "label", "change"),
    [
        pytest.param(*case, marks=() if case in QUICK else pytest.mark.extra(release_only=True))
        for case in (all_mutants() if THOROUGH else QUICK)
    ],
)
def test_a_mutant_fails_unless_it_meets_the_brief(name, label, change):
    failure = first_failure(interview.challenge(name), all_mutants()[name, label, change].design)
    excuse = SURVIVORS[name].get(label, {}).get(change)
    assert (failure is None) == (excuse is not None), failure or "It passes. Is it correct?"


def test_every_listed_mutant_exists():
    listed = {
        (name, label, change)
        for name, solutions in SURVIVORS.items()
        for label, changes in solutions.items()
        for change in changes
    }
    assert listed | {*QUICK} <= all_mutants().keys()

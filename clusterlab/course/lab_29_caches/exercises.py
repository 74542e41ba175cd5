"""Exercises for lab 29: leases in the cache server, and request coalescing in the app server."""

from clusterlab.check.model.model import Model
from clusterlab.core.network import Network
from clusterlab.core.spec import Get, Put
from clusterlab.course.lab_29_caches import coalescing_tests, lease_tests
from clusterlab.course.lab_29_caches.coalescing_tests import (
    ERROR,
    MISSING,
    REQUEST,
    REQUEST_Y,
    VALUE,
    VALUE_Y,
    CoalescingTest,
)
from clusterlab.course.lab_29_caches.lease_tests import DELETE, EXPIRE, GET, Action, LeaseTest
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.searches import ModelCheck
from clusterlab.exercises.unit_tests import GeneratedTests
from clusterlab.experiments.caching.models import TWO_READS_AND_A_WRITE, stale_entry_model
from clusterlab.protocols.caching import Coalescing, LeasingCache, cache_cluster

FILL = Action("set", lease=1)
READS = (("app1", Get("x")), ("app2", Get("x")))


def _two_readers_and_a_writer(answer: Answer) -> Model:
    return stale_entry_model(cache_cluster(answer), TWO_READS_AND_A_WRITE)


def _readers_and_writers(answer: Answer) -> Demo:
    writes = (("app2", Put("x", color)) for color in ("red", "green", "blue"))
    return Demo(
        cache_cluster(answer),
        invoke=[request for write in writes for request in (*READS, READS[0], write)],
        every_ms=200,
        network=Network(delay_ms=(20, 120)),
        invitation="Crash an app server right after it gets a lease. How long does the other one "
        "have to wait? Then crash the cache, restart it, and look at the next token.",
        hide="disk",
    )


LEASES = Exercise(
    name="29/leases",
    base=LeasingCache,
    methods=("answer_miss", "on_cache_set", "invalidate"),
    source="Nishtala et al. 2013, section 3.2.1",
    tests=(
        LeaseTest("a miss comes with a lease", (GET,)),
        LeaseTest("the holder of the lease fills the entry", (GET, FILL, GET)),
        LeaseTest("other readers have to retry later", (GET, GET)),
        LeaseTest("an unused lease expires", (GET, EXPIRE, GET)),
        LeaseTest("a delete removes the entry", (GET, FILL, DELETE, GET)),
        lease_tests.FalsyValueTest("the value 0 is cached like any other", 0),
    ),
    checks=(
        ModelCheck(
            "every interleaving of two reads and a write",
            _two_readers_and_a_writer,
            no_progress_hint="What should the cache do with a value whose lease is valid?",
        ),
        GeneratedTests(
            "lookups, fills, deletes, expiry and restarts on two keys", lease_tests.every_sequence
        ),
    ),
    demo=_readers_and_writers,
)

COALESCING = Exercise(
    name="29/coalescing",
    base=Coalescing,
    methods=("read", "finish_read", "fail_read"),
    source="the singleflight package of Go",
    tests=(
        CoalescingTest("a single request is answered", (REQUEST, VALUE)),
        CoalescingTest("three requests share one read", (REQUEST, REQUEST, REQUEST, VALUE)),
        CoalescingTest("each key has its own read", (REQUEST, REQUEST_Y, VALUE_Y, VALUE)),
        CoalescingTest("a later request starts a new read", (REQUEST, VALUE, REQUEST, VALUE)),
        CoalescingTest("None is a result too", (REQUEST, REQUEST, MISSING, REQUEST)),
        CoalescingTest(
            "0 is a result too", (REQUEST, REQUEST, coalescing_tests.Action("zero"), REQUEST)
        ),
        CoalescingTest("an error reaches every request", (REQUEST, REQUEST, ERROR)),
        CoalescingTest("a request after an error starts a new read", (REQUEST, ERROR, REQUEST)),
    ),
    checks=(
        GeneratedTests(
            "requests, values and errors for two keys, in every order",
            coalescing_tests.every_sequence,
        ),
    ),
)

EXERCISES = (LEASES, COALESCING)

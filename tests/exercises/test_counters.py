"""A learner's growing field is frozen only if it affects nothing, however high its limit is."""

from collections import Counter, deque
from dataclasses import dataclass, replace

import pytest

from clusterlab import durable
from clusterlab.core.node import Fire
from clusterlab.course.lab_03_delivery_guarantees.answers import RetrySolution
from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.evaluation import evaluate
from clusterlab.exercises.fields_and_names import counters
from clusterlab.exercises.searches import with_state_limit
from clusterlab.protocols.delivery.shop import NextSale, PaymentOverdue
from clusterlab.runner.timeouts import stop_watchdog

RETRY = find_exercise("03/retry")
TIMEOUT = replace(RETRY.tests[0], events=(Fire(NextSale()), Fire(PaymentOverdue(1))), assertions=())
SHORT = RETRY._replace(tests=(TIMEOUT, RETRY.tests[1]), checks=())


@dataclass
class Stats:
    tries: int = 0


KINDS = {  # the initial value, the next value, and whether the limit is reached
    "int": (0, lambda n: n + 1, lambda n: n == 100),
    "float": (0.0, lambda s: s + 0.2, lambda s: s > 3_600),
    "countdown": (5_000, lambda n: n - 1, lambda n: n == 0),
    "dict": ({}, lambda d: {1: d.get(1, 0) + 1}, lambda d: d.get(1, 0) > 5_000),
    "Counter": (Counter(), lambda c: c + Counter([1]), lambda c: c[1] == 20),
    "tuple": (("a", 0), lambda t: ("a", t[1] + 1), lambda t: t[1] > 500),
    "record": (Stats(), lambda s: Stats(s.tries + 1), lambda s: s.tries > 500),
    "list": ([], lambda log: [*log, "late"], lambda log: log.count("late") > 1_000),
    "shrinking list": ([1] * 50, lambda left: left[1:], lambda left: not left),
    "deque": (deque(maxlen=50), lambda q: q + deque([1]), lambda q: len(q) == q.maxlen),
    "set": (set(), lambda s: s | {f"try {len(s)}"}, lambda s: len(s) > 1_000),
    "keys": ({}, lambda d: d | {(1, len(d)): "late"}, lambda d: len(d) > 1_000),
    "string": ("", lambda s: s + ".", lambda s: len(s) > 1_000),
}


def shop(kind, acts_in=""):
    initial, advance, is_reached = KINDS[kind]

    class Mine(RetrySolution):
        tries: object = durable(initial)

        def on_payment_overdue(self, t):
            self.tries = advance(self.tries)
            if acts_in == "timeout" and is_reached(self.tries):
                self.settle(t.number, "fail")
            else:
                self.send_payment(t.number)

        def on_paid(self, src, m):
            if m.number in self.waiting:
                is_late = acts_in == "reply" and is_reached(self.tries)
                self.settle(m.number, "fail" if is_late else "ok")

    return Mine


@pytest.fixture(autouse=True)
def _no_watchdog():
    yield
    stop_watchdog()


@pytest.mark.parametrize(
    ("kind", "acts_in"), [*((kind, "timeout") for kind in KINDS), ("Counter", "reply")]
)
def test_a_field_with_a_high_limit_is_not_frozen(kind, acts_in):
    assert counters(SHORT, shop(kind, acts_in)) == (["tries"], {})


@pytest.mark.parametrize("kind", ["dict", "list"])
def test_a_harmless_field_is_frozen_and_named(kind):
    verdict = evaluate(SHORT, shop(kind), lambda _: None)
    assert verdict.ok
    assert verdict.coverage[-1].startswith("`tries` was held constant")


def test_a_search_that_gives_up_names_the_growing_field():
    exercise = SHORT._replace(checks=(with_state_limit(RETRY.checks[0], 200),))
    sentence = evaluate(exercise, shop("dict", "timeout"), lambda _: None).sentence
    assert "gave up" in sentence
    assert "`tries` can keep changing" in sentence
    assert "paper" not in sentence

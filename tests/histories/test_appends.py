"""The search merges strings that no client observed, without changing any verdict."""

from dataclasses import replace
from random import Random

from hypothesis import given
from hypothesis import strategies as st

from clusterlab.core.result import ok_or_unknown
from clusterlab.core.spec import CompareAndSet, Get, Put
from clusterlab.histories.linearizability import check_linearizability
from clusterlab.histories.models import AppendText, Delete, TextStore
from tests.histories.strategies import is_linearizable_by_brute_force, legal, op


def history_of(calls, random, overlap):
    """A correct history in which the calls take effect in order."""
    spec, state, history = TextStore(), {}, []
    for moment, call in enumerate(calls):
        state, result = spec.apply(state, call)
        start, end = moment - overlap * random.random(), moment + overlap * random.random()
        history.append(op(f"c{moment}", call, start, end, result))
    return history


@given(st.integers(0, 2**32))
def test_the_verdict_matches_a_brute_force_search(seed):
    random = Random(seed)
    texts = ["", "a", "b", "ab", "ba", "aab"]
    calls = [*(AppendText("x", text) for text in texts[:4]), *[Get("x")] * 3, Delete("x")]
    calls += [Put("x", "a"), Put("x", 1), CompareAndSet("x", random.choice(texts), "b")]
    for _ in range(5):
        history = history_of(random.choices(calls, k=7), random, overlap=3)
        for index in random.sample(range(7), 3):
            if isinstance(history[index].call, Get):
                history[index] = replace(history[index], value=random.choice(texts))
            elif random.random() < 0.3:
                history[index] = replace(history[index], outcome="info", value=None)
        verdict = check_linearizability(history, TextStore())
        assert ok_or_unknown(verdict) is is_linearizable_by_brute_force(history, TextStore())
        assert not verdict.ok or legal(verdict.order, history, TextStore())


def test_concurrent_appends_do_not_need_a_state_for_every_order():
    random = Random(1)
    calls = [AppendText("x", f"<{number}>") for number in range(10)]
    history = [op("c", call, 0, 1 + random.random()) for call in calls]
    history.append(op("c", Get("x"), 3, 4, "".join(call.value for call in calls)))
    verdict = check_linearizability(history, TextStore())
    assert verdict.ok
    assert verdict.states < 2**11  # the subsets of the appends, not their 3,628,800 orders


def test_a_violation_shows_the_value_that_its_own_order_produces():
    history = [op("c", AppendText("x", text), 0, 1) for text in "abc"]
    verdict = check_linearizability([*history, op("c", Get("x"), 2, 3, "cbx")], TextStore())
    assert verdict.expected_result == "".join(operation.call.value for operation in verdict.order)

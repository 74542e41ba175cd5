"""Operations with an unknown outcome: the pruning changes no verdict, and keeps searches small."""

from collections import Counter as Tally
from dataclasses import replace
from math import inf
from random import Random

import pytest

from clusterlab.core.result import ok_or_unknown
from clusterlab.core.spec import Add, CompareAndSet, Counter, Get, KeyValue, Put, Read
from clusterlab.histories import excerpts, linearizability, linearization
from clusterlab.histories.linearizability import check_linearizability
from clusterlab.histories.models import (
    AddElement,
    AppendText,
    Delete,
    ReadSet,
    RemoveElement,
    Set,
    TextStore,
)
from clusterlab.histories.spans import spans_of
from tests.effort import scaled
from tests.histories.strategies import (
    corrupted,
    is_linearizable_by_brute_force,
    legal,
    made_stale,
    op,
    recorded,
)

VALUES = [None, 0, 1, 2, True, 3, 4]
TEXTS = [None, "", "a", "b", "ab", 0, 1]
READS = [Get("x")] * 8
PUTS = [Put("x", value) for value in VALUES]
SWAPS = [
    CompareAndSet("x", old, new) for old, new in zip(VALUES, VALUES[2:] + VALUES[:2], strict=True)
]
APPENDS = [AppendText("x", text) for text in ("a", "b", "ab", "", 1)]
TEXT_PUTS = [Put("x", text) for text in TEXTS]
TEXT_SWAPS = [CompareAndSet("x", old, new) for old in ("a", "ab", None) for new in ("b", 1)]
CHANGES = [change(element) for change in (AddElement, RemoveElement) for element in (1, 2, 3)]
OBJECTS = {
    "puts": (KeyValue(), READS + PUTS),
    "compare-and-sets": (KeyValue(), READS + PUTS + SWAPS * 2),
    "deletes": (TextStore({"x": 1}), READS + PUTS + SWAPS + [Delete("x")] * 3),
    "appends": (TextStore({"x": "a"}), READS + APPENDS * 2 + TEXT_PUTS),
    "everything": (TextStore(), READS + APPENDS * 2 + TEXT_PUTS + TEXT_SWAPS + [Delete("x")]),
    "increments": (Counter(), [Read(), Read(), Read(), Add(0), Add(1), Add(1), Add(2), Add(3)]),
    "decrements": (Counter(), [Read(), Read(), Add(1), Add(-1), Add(2)]),
    "set": (Set(), [ReadSet()] * 4 + CHANGES),
}


def small_history(random, spec, calls):
    """Up to nine operations, half of whose writes time out, and perhaps one wrong result."""
    state, history, states = spec.initial(), [], []
    for moment in range(0, 3 * random.randint(3, 9), 3):
        call, begin = random.choice(calls), moment - random.choice((0, 1, 4, 12))
        after, result = spec.apply(state, call)
        states += [state, after]
        if spec.is_read(call) or random.random() < 0.5:
            history.append(op("c", call, begin, moment + random.choice((0, 1, 7)), result))
            state = after
        else:
            history.append(op("c", call, begin, None, None, "info"))
            state = random.choice((state, after, after))
    for index in random.sample(range(len(history)), 3):
        wrong = spec.apply(random.choice(states), history[index].call)[1]
        history[index] = replace(history[index], value=wrong)
    return history


def until(history, end_ms):
    """The history as it was known at a moment."""
    return [
        o if o.outcome == "ok" and o.returned_ms <= end_ms else replace(o, outcome="info")
        for o in history
    ]


@pytest.mark.long
@pytest.mark.parametrize("is_relaxed_early", [False, True])
@pytest.mark.parametrize("name", OBJECTS)
def test_pruning_agrees_with_trying_every_order(name, is_relaxed_early, monkeypatch):
    if is_relaxed_early:
        monkeypatch.setattr(linearization, "RELAXED_EVERY", 2)
        monkeypatch.setattr(excerpts, "FIRST_WRITES", 1)
        monkeypatch.setattr(linearizability, "MOVES_PER_TURN", 1)
    (spec, calls), random, tally = OBJECTS[name], Random(is_relaxed_early), Tally()
    for _ in range(scaled(1500)):
        history = small_history(random, spec, calls)
        verdict = check_linearizability(history, spec)
        assert ok_or_unknown(verdict) is is_linearizable_by_brute_force(history, spec), history
        assert legal(verdict.order, history if verdict.ok else verdict.order, spec), history
        if verdict.violation:  # no order explains the failing operation and all earlier returns
            end_ms = verdict.failing_operation.returned_ms
            later = [o for o in history if o.outcome == "ok" and o.returned_ms > end_ms]
            if all(spec.is_read(o.call) or isinstance(o.call, Put) for o in later):
                assert not is_linearizable_by_brute_force(until(history, end_ms), spec), history
        tally[verdict.ok] += 1
    assert min(tally[True], tally[False]) > tally.total() / 50, tally


@pytest.mark.parametrize("name", ["compare-and-sets", "deletes", "everything"])
def test_every_excerpt_of_a_linearizable_history_is_linearizable(name, monkeypatch):
    monkeypatch.setattr(excerpts, "FIRST_WRITES", 1)
    (spec, calls), random, shorter = OBJECTS[name], Random(0), 0
    for _ in range(scaled(2000)):
        history = small_history(random, spec, [*calls, *PUTS])
        if is_linearizable_by_brute_force(history, spec):
            for excerpt in excerpts.excerpts(spans_of(history), spec, inf):
                shorter += len(excerpt) < len(history)
                assert is_linearizable_by_brute_force([s.operation for s in excerpt], spec), history
    assert shorter > 10


@pytest.mark.long
@pytest.mark.parametrize("unknown", [0.05, 0.2])
@pytest.mark.parametrize("values", [None, 5])
def test_timeouts_add_few_states(values, unknown):
    def states(share):
        history = recorded(1, operations=2000, clients=5, keys=1, unknown=share, values=values)
        wrong = corrupted(history, 0.9) if values else made_stale(history, 0.9)
        verdicts = [check_linearizability(h, states_max=100_000) for h in (history, wrong)]
        assert [*map(ok_or_unknown, verdicts)] == [True, False]
        return sum(verdict.states for verdict in verdicts)

    assert states(unknown) < 3 * states(0)


def test_timeouts_are_not_counted_as_concurrent():
    history = recorded(1, operations=500, clients=5, keys=1, unknown=0.2)
    unknown = sum(operation.outcome == "info" for operation in history)
    message = check_linearizability(history, states_max=10).message
    assert f"up to 5 at a time, apart from {unknown} with an unknown outcome" in message

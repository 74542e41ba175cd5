"""Sequential consistency: known verdicts, and an oracle that tries every order."""

from collections import Counter as Tally
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from clusterlab import Message, check_linearizability
from clusterlab.core.history import Operation
from clusterlab.core.result import ok_or_unknown
from clusterlab.core.spec import Enqueue, Get, KeyValue, Put, Read, Register, Spec, Write
from clusterlab.histories.sequential import check_sequential
from tests.histories.strategies import (
    OBJECTS,
    histories,
    is_linearizable_by_brute_force,
    legal,
    made_stale,
    op,
    precedes,
    recorded,
)


def in_program_order(first: Operation, second: Operation) -> bool:
    """Whether both operations are of the same client, and `first` came first."""
    return first.client == second.client and precedes(first, second)


def valid(history: list[Operation], spec: Spec) -> bool | None:
    """The verdict of the checker, after the oracle has confirmed it."""
    verdict = check_sequential(history, spec)
    assert ok_or_unknown(verdict) is is_linearizable_by_brute_force(history, spec, in_program_order)
    if verdict.ok:
        assert legal(verdict.order, history, spec, in_program_order)
    else:
        assert verdict.failing_operation is not None
        part = [o for o in history if any(o is operation for operation in verdict.order)]
        assert legal(verdict.order, part, spec, in_program_order)
    return ok_or_unknown(verdict)


def test_a_stale_read_is_sequentially_consistent_unless_it_misses_the_clients_own_write() -> None:
    """Attiya & Welch 1994, section 1: time between different processes does not count."""
    stale = [op("p", Write(1), 0, 10), op("q", Read(), 20, 30, None)]
    assert valid(stale, Register())
    assert not check_linearizability(stale, Register()).ok
    assert valid([stale[0], op("p", Read(), 20, 30, None)], Register()) is False


def test_dekker_each_key_is_sequentially_consistent_but_the_whole_is_not() -> None:
    """Lamport 1979, the protocol at the beginning: both enter their critical section."""
    history = [
        op("p", Put("a", 1), 0, 10),
        op("q", Put("b", 1), 0, 10),
        op("p", Get("b"), 20, 30, None),
        op("q", Get("a"), 20, 30, None),
    ]
    assert valid(history, KeyValue()) is False
    for key in "ab":
        assert valid([o for o in history if o.call.key == key], KeyValue())  # type: ignore[attr-defined]


class TwoQueues:
    """Several named queues as one object, so that they are checked together."""

    def initial(self) -> dict[str, tuple[Any, ...]]:
        return {}

    def apply(self, state: dict[str, Any], call: Message) -> tuple[dict[str, Any], Any]:
        name, value = call.value if isinstance(call, Enqueue) else (call.key, None)  # type: ignore[attr-defined]
        queue = state.get(name, ())
        if isinstance(call, Enqueue):
            return {**state, name: (*queue, value)}, None
        return ({**state, name: queue[1:]}, queue[0]) if queue else (state, None)

    def part(self, call: Message) -> None:
        return None

    def is_read(self, call: Message) -> bool:
        return False


def test_sequential_consistency_is_not_local_herlihy_and_wing_section_3_3() -> None:
    """Two queues, each sequentially consistent, and together not."""
    history = [
        op("A", Enqueue(("p", "x")), 0, 1),
        op("B", Enqueue(("q", "y")), 2, 3),
        op("A", Enqueue(("q", "x")), 4, 5),
        op("B", Enqueue(("p", "y")), 6, 7),
        op("A", Get("p"), 8, 9, "y"),
        op("B", Get("q"), 10, 11, "x"),
    ]
    assert valid(history, TwoQueues()) is False
    for queue, names in (("p", "AAB"), ("q", "BAB")):
        alone = [o for o in history if queue in (getattr(o.call, "key", None), *_name(o.call))]
        assert len(alone) == len(names)
        assert valid(alone, TwoQueues())


def _name(call: Message) -> tuple[str, ...]:
    return (call.value[0],) if isinstance(call, Enqueue) else ()


def test_readers_must_agree_on_the_order_of_writes() -> None:
    history = [
        op("a", Write(1), 0, 10),
        op("b", Write(2), 0, 10),
        *(op("c", Read(), 20, 30, 1), op("c", Read(), 40, 50, 2)),
        *(op("d", Read(), 20, 30, 2), op("d", Read(), 40, 50, 1)),
    ]
    assert valid(history, Register()) is False
    assert valid(history[:-1], Register())


def test_the_message_names_the_operation_and_its_expected_result() -> None:
    history = [op("p", Put("x", 1), 0, 10), op("p", Get("x"), 20, 30, None)]
    verdict = check_sequential(history, KeyValue())
    assert str(verdict) == (
        "not sequentially consistent: no order explains all results. "
        "The longest valid order is p Put(key='x', value=1); then "
        "p Get(key='x') returned None (20.0 to 30.0 ms), but in that order it would return 1."
    )
    assert (verdict.failing_operation, verdict.expected_result) == (history[1], 1)
    elsewhere = [*history, op("q", Put("y", 1), 0, 10)]
    assert check_sequential(elsewhere, KeyValue()).part == "x"


def by_another_clock(history: list[Operation], late_ms: int) -> list[Operation]:
    """The history with later times of one client, which change nothing for each alone."""
    return [
        replace(
            operation,
            invoked_ms=operation.invoked_ms + late_ms,
            returned_ms=None if operation.returned_ms is None else operation.returned_ms + late_ms,
        )
        if operation.client == "q"
        else operation
        for operation in history
    ]


@pytest.mark.long
def test_it_agrees_with_an_oracle_that_tries_every_order() -> None:
    tally: Tally[bool | None] = Tally()
    weaker = 0

    @settings(max_examples=200, derandomize=True)  # to get all kinds of verdicts
    @given(
        st.sampled_from(list(OBJECTS)).flatmap(
            lambda name: st.tuples(st.just(OBJECTS[name][0]), histories(name, "pq"))
        ),
        st.sampled_from((-50, 50)),
    )
    def agree(drawn: tuple[Spec, list[Operation]], late_ms: int) -> None:
        nonlocal weaker
        spec, history = drawn[0], by_another_clock(drawn[1], late_ms)
        verdict = valid(history, spec)
        tally[verdict] += 1
        linearizable = ok_or_unknown(check_linearizability(history, spec))
        assert verdict or not linearizable
        weaker += bool(verdict and not linearizable)

    agree()
    assert min(tally[True], tally[False]) > sum(tally.values()) / 20, tally
    assert weaker, "no history was sequentially consistent and not linearizable"


def test_long_histories_are_checked() -> None:
    history = recorded(1, operations=400, clients=8, keys=3)
    assert check_sequential(history, KeyValue()).ok
    stale = made_stale(history, 0.7)
    assert not check_linearizability(stale, KeyValue()).ok
    verdict = check_sequential(stale, KeyValue())
    assert not verdict.inconclusive, str(verdict)
    assert verdict.states < 50_000


def test_a_search_that_reaches_its_limit_says_so() -> None:
    history = made_stale(recorded(1, operations=400, clients=8, keys=3), 0.7)
    verdict = check_sequential(history, KeyValue(), states_max=10)
    assert verdict.inconclusive
    assert "needs more than 10 states" in str(verdict)

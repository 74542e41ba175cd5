"""Linearizability: known verdicts, an oracle that tries every order, and the explanations."""

import dataclasses
import re
from collections import Counter as Tally
from collections.abc import Sequence
from typing import Any

import pytest
from hypothesis import given, settings

from clusterlab import Message
from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import Operation
from clusterlab.core.result import ok_or_unknown
from clusterlab.core.spec import (
    Add,
    CompareAndSet,
    Counter,
    Dequeue,
    Enqueue,
    Get,
    KeyValue,
    Put,
    Queue,
    Read,
    Register,
    Spec,
    Write,
)
from clusterlab.histories.linearizability import MOVES_PER_TURN, check_linearizability
from clusterlab.histories.models import AppendText, TextStore
from tests.effort import scaled
from tests.histories.strategies import (
    OBJECTS,
    corrupted,
    histories,
    is_linearizable_by_brute_force,
    legal,
    made_stale,
    op,
    recorded,
)

LOST = op("c1", Put("x", 1), 0, None, None, "info")
SWAPPED = op("c1", CompareAndSet("x", 0, 1), 0, None, None, "info")
TWO_SWAPS = [
    *(op("c2", Put("x", 0), 0, 5), op("c2", Get("x"), 10, 20, 1)),
    *(op("c2", Put("x", 0), 30, 40), op("c2", Get("x"), 50, 60, 1)),
]
KNOWN: dict[str, tuple[Spec, bool, list[Operation]]] = {
    "Herlihy & Wing 1990, figure 1, H1": (Queue(), True, [
        op("A", Enqueue("x"), 0, 10), op("B", Enqueue("y"), 5, 15),
        op("B", Dequeue(), 20, 30, "x"), op("A", Dequeue(), 25, 35, "y"),
        op("A", Enqueue("z"), 40, 50)]),
    "H2, the second comes first": (Queue(), False, [
        op("A", Enqueue("x"), 0, 10), op("B", Enqueue("y"), 20, 30),
        op("A", Dequeue(), 40, 50, "y")]),
    "H3, taken out while it is put in": (Queue(), True, [
        op("A", Enqueue("x"), 0, 30), op("B", Dequeue(), 10, 20, "x")]),
    "H4, taken out twice": (Queue(), False, [
        op("A", Enqueue("x"), 0, 10), op("B", Enqueue("y"), 0, 10),
        op("A", Dequeue(), 20, 30, "y"), op("C", Dequeue(), 40, 50, "y")]),
    "figure 2, writes that overlap take effect in some order": (Register(), True, [
        op("A", Write(0), 0, 10), op("A", Write(1), 20, 60), op("B", Read(), 30, 40, 1),
        op("C", Write(0), 45, 80), op("B", Read(), 50, 70, 0)]),
    "figure 2, back and forth": (Register(), False, [
        op("A", Write(0), 0, 10), op("A", Write(1), 20, 60), op("B", Read(), 30, 40, 1),
        op("B", Read(), 45, 50, 0), op("A", Read(), 65, 70, 1)]),
    "Dekker: two clients that both miss the write of the other": (KeyValue(), False, [
        op("A", Put("p", "A"), 0, 10), op("B", Put("q", "B"), 0, 10),
        op("A", Get("q"), 20, 30, None), op("B", Get("p"), 20, 30, None)]),
    "a write of unknown outcome may never appear": (KeyValue(), True, [
        LOST, op("c2", Put("x", 0), 0, 5), op("c2", Get("x"), 30, 40, 0)]),
    "or late, after other operations of its client": (KeyValue(), True, [
        LOST, op("c1", Put("x", 2), 20, 30), op("c1", Get("x"), 40, 50, 2),
        op("c1", Get("x"), 60, 70, 1)]),
    "but not disappear": (KeyValue(), False, [
        LOST, op("c2", Put("x", 0), 0, 5), op("c2", Get("x"), 10, 20, 1),
        op("c2", Get("x"), 30, 40, 0)]),
    "nor appear before it was begun": (KeyValue(), False, [
        op("c2", Get("x"), 0, 10, 1), op("c1", Put("x", 1), 20, None, None, "info")]),
    "nor twice": (KeyValue(), False, [SWAPPED, *TWO_SWAPS]),
    "unless there were two": (KeyValue(), True, [
        SWAPPED, dataclasses.replace(SWAPPED, client="c3"), *TWO_SWAPS]),
    "a write that failed did not happen": (KeyValue(), False, [
        op("c1", Put("x", 1), 0, 10, "no leader", "fail"), op("c2", Get("x"), 20, 30, 1)]),
    "what returned when another was invoked was first": (KeyValue(), False, [
        op("c1", Put("x", 1), 0, 10), op("c2", Get("x"), 10, 20, None)]),
    "what took no time at the same time has no order": (KeyValue(), True, [
        op("c1", Put("x", 1), 10, 10), op("c2", Get("x"), 10, 10, None)]),
    "but was before what began then and took longer": (KeyValue(), False, [
        op("c1", Put("x", 1), 10, 10), op("c3", Get("x"), 10, 20, None)]),
    "values without a hash": (Register(), True, [
        op("c1", Write([1]), 0, 1), op("c1", Read(), 2, 3, [1]),
        op("c1", Write({"a": {1}}), 4, 5), op("c1", Read(), 6, 7, {"a": {1}})]),
}  # fmt: skip


def valid(history: Sequence[Operation], spec: Spec) -> bool:
    """The verdict of the checker, after the oracle has confirmed it."""
    verdict = check_linearizability(history, spec)
    assert ok_or_unknown(verdict) is is_linearizable_by_brute_force(history, spec)
    if verdict.ok:
        assert legal(verdict.order, history, spec)
    else:
        _check_failing_operation(verdict.order, verdict.failing_operation, history, spec)
    return verdict.ok


@pytest.mark.parametrize("name", KNOWN)
def test_known_verdicts(name: str) -> None:
    spec, is_valid, history = KNOWN[name]
    assert valid(history, spec) is valid(history[::-1], spec) is is_valid


@pytest.mark.long
@pytest.mark.parametrize("name", OBJECTS)
def test_the_checker_agrees_with_the_oracle(name: str) -> None:
    tally: Tally[bool] = Tally()

    @settings(max_examples=scaled(800), derandomize=True)  # to get both kinds of verdicts
    @given(histories(name))
    def agree(history: list[Operation]) -> None:
        tally[valid(history, OBJECTS[name][0])] += 1

    agree()
    total = sum(tally.values())
    assert total >= scaled(800)
    assert min(tally[True], tally[False]) > total / 50, f"the histories are one-sided: {tally}"


def _check_failing_operation(
    order: Sequence[Operation],
    failing: Operation | None,
    history: Sequence[Operation],
    spec: Spec,
) -> None:
    """Check that all operations that returned before the failing one can be ordered."""
    assert failing is not None
    assert failing.returned_ms is not None
    assert failing not in order
    part = [o for o in history if spec.part(o.call) == spec.part(failing.call)]
    earlier = [
        o
        for o in part
        if o.outcome == "ok" and o.returned_ms is not None and o.returned_ms < failing.returned_ms
    ]
    assert all(o in order for o in earlier)
    assert legal(order, [o for o in part if o in order], spec)


def test_reads_with_an_unknown_outcome_are_ignored() -> None:
    history = [op(f"c{i}", Get("x"), i, None, None, "info") for i in range(50)]
    verdict = check_linearizability([*history, op("d", Put("x", 1), 0, 9)], KeyValue())
    assert (ok_or_unknown(verdict), verdict.checked) == (True, 1)


def test_trace_operations_are_ordered_by_sequence_number() -> None:
    def at(seq: int, returned_seq: int, call: Message, value: object = None) -> Operation:
        return Operation("c", call, 10.0, 10.0, "ok", value, seq, returned_seq)

    overlapping = [at(1, 3, Put("x", 1)), at(2, 4, Get("x"))]
    assert check_linearizability(overlapping, KeyValue()).ok
    one_after_the_other = [at(1, 2, Put("x", 1)), at(3, 4, Get("x"))]
    assert check_linearizability(one_after_the_other, KeyValue()).violation


def test_true_and_1_are_different_values() -> None:
    """JSON and EDN distinguish them, so the checker must too, also in a compare-and-set."""
    for wrote, read in ((1, True), (1, 1.0), (0, False), ((1,), (True,))):
        write = op("p", Put("x", wrote), 0, 10)
        assert check_linearizability([write, op("q", Get("x"), 20, 30, wrote)], KeyValue()).ok
        assert not check_linearizability([write, op("q", Get("x"), 20, 30, read)], KeyValue()).ok
        swap = CompareAndSet("x", read, 2)
        assert check_linearizability([write, op("q", swap, 20, 30, False)], KeyValue()).ok


# ---- explanations --------------------------------------------------------------------------------


def test_the_order_shows_which_unknown_operations_took_effect() -> None:
    seen = op("c1", Put("x", 1), 0, None, None, "info")
    unseen = op("c2", Put("x", 2), 0, None, None, "info")
    read = op("c3", Get("x"), 10, 20, 1)
    verdict = check_linearizability([unseen, seen, read], KeyValue())
    assert verdict.order == (seen, read)
    assert verdict.explain() == (
        "linearizable: 1 operation has a legal order; 2 more may or may not have taken effect."
    )


def test_a_violation_has_the_longest_legal_order_and_the_failing_operation() -> None:
    first, two = op("c1", Put("x", 1), 0, 10), op("c1", Put("x", 2), 20, 30)
    stale, later = op("c2", Get("x"), 40, 50, 1), op("c2", Get("x"), 60, 70, 2)
    other = op("c3", Put("y", 1), 0, 100)
    verdict = check_linearizability([first, two, stale, later, other], KeyValue())
    assert verdict.violation
    assert verdict.order == (first, two)
    assert verdict.failing_operation == stale
    assert (verdict.part, verdict.expected_result) == ("x", 2)
    assert (
        str(verdict)
        == verdict.explain()
        == (
            "not linearizable at 'x': c2 Get(key='x') returned 1 (40.0 to 50.0 ms), which no order "
            "explains. The longest valid order is c1 Put(key='x', value=1), "
            "c1 Put(key='x', value=2); after it, Get(key='x') should return 2."
        )
    )
    assert verdict.summary() == "c2 received 1 for Get(key='x'), which no order explains"
    alone = check_linearizability([stale], KeyValue()).explain()
    assert alone.endswith("In the initial state, Get(key='x') should return None.")


def test_a_result_is_only_demanded_if_it_would_make_the_history_linearizable() -> None:
    writes = [op("c1", AppendText("a", "x"), 0, 10), op("c1", AppendText("a", "y"), 20, 90)]
    reads = [op("c2", Get("a"), 30, 40, "xyx"), op("c2", Get("a"), 50, 60, "xyx")]
    verdict = check_linearizability(writes + reads, TextStore())
    assert "should return" not in str(verdict)
    assert "another operation's result" in str(verdict)


def test_a_long_order_is_abbreviated_in_the_message() -> None:
    history = corrupted(recorded(1, operations=300, clients=3, keys=1), 0.9)
    verdict = check_linearizability(history, KeyValue())
    assert verdict.violation
    assert f"has {len(verdict.order)} operations and ends in " in verdict.explain()
    assert len(verdict.explain()) < 600


def test_the_failing_operation_does_not_depend_on_the_order_of_the_history() -> None:
    history = made_stale(recorded(5, operations=300, clients=10, keys=2), 0.5)
    misfits = {
        check_linearizability(h, KeyValue()).failing_operation
        for h in (history, list(reversed(history)))
    }
    assert len(misfits) == 1
    assert misfits != {None}


def test_a_history_with_nothing_to_check_is_reported() -> None:
    nothing = check_linearizability([], KeyValue())
    assert nothing.ok
    assert nothing.explain() == (
        "linearizable, but only vacuously: no operation succeeded, so nothing was checked."
    )
    unanswered = [op("c1", Put("x", 1), 0, None, None, "info")]
    assert "vacuously" in check_linearizability(unanswered, KeyValue()).explain()


# ---- size and limits -----------------------------------------------------------------------------


@pytest.mark.long
@pytest.mark.parametrize(("unknown", "values"), [(0.0, None), (0.2, 5)])
def test_two_thousand_operations_of_fifty_clients_on_ten_keys(
    unknown: float, values: int | None
) -> None:
    history = recorded(7, operations=2000, clients=50, keys=10, unknown=unknown, values=values)
    verdict = check_linearizability(history, KeyValue())
    assert verdict.ok
    assert legal(verdict.order, history, KeyValue())
    for at in (0.3, 0.95):
        wrong = corrupted(history, at) if values else made_stale(history, at)
        assert check_linearizability(wrong, KeyValue()).violation


def test_a_long_history_of_one_object_needs_no_recursion() -> None:
    history = [op("c1", Add(), 10 * i, 10 * i + 5) for i in range(5_000)]
    history.append(op("c1", Read(), 60_000, 60_001, 5_000))
    verdict = check_linearizability(history, Counter())
    assert verdict.ok
    assert len(verdict.order) == 5_001


def test_a_search_that_reaches_its_limit_says_so() -> None:
    history = corrupted(recorded(0, operations=400, clients=40, keys=1), 0.9)
    verdict = check_linearizability(history, KeyValue(), states_max=5_000)
    assert verdict.inconclusive
    assert not verdict.ok
    assert verdict.part == "k0"
    assert verdict.order == ()
    assert verdict.states <= 5_000 + MOVES_PER_TURN
    assert verdict.explain().startswith("unknown: 'k0' (400 operations, up to ")
    assert "needs more than 5,000 states. Increase states_max" in str(verdict)


def test_an_obvious_violation_in_one_part_ends_the_search_of_a_hard_part() -> None:
    hard = corrupted(recorded(0, operations=400, clients=40, keys=1), 0.9)
    wrong = [
        op("z1", Put("z", 1), 0, 1),
        op("z1", Get("z"), 2, 3, 2),
    ]
    for history in ([*hard, *wrong], [*wrong, *hard]):
        verdict = check_linearizability(history, KeyValue())
        assert (ok_or_unknown(verdict), verdict.part) == (False, "z")
        assert verdict.states < 10_000


@pytest.mark.long
def test_a_violation_is_proven_without_going_back_to_the_start() -> None:
    history = recorded(1, operations=6000, clients=5, keys=1)
    verdict = check_linearizability(made_stale(history, 0.9))
    assert verdict.violation
    assert verdict.states < check_linearizability(history).states + 2 * MOVES_PER_TURN


def test_an_abandoned_part_frees_its_budget_for_the_others(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("clusterlab.histories.excerpts.FIRST_WRITES", 100)  # no shortcut
    wrong = corrupted(recorded(2, operations=100, clients=14, keys=1), 0.9)
    both = wrong + [
        dataclasses.replace(o, call=dataclasses.replace(o.call, key="z"))  # type: ignore[call-arg]
        for o in wrong
    ]
    alone = check_linearizability(wrong, KeyValue())
    assert alone.violation
    assert alone.states > 2 * MOVES_PER_TURN
    too_little = check_linearizability(both, KeyValue(), states_max=alone.states // 2)
    assert (ok_or_unknown(too_little), too_little.part) == (None, "k0")
    assert "'k0' and 1 more part (" in too_little.explain()
    for_one = check_linearizability(both, KeyValue(), states_max=alone.states * 3 // 2)
    assert (ok_or_unknown(for_one), for_one.part) == (False, "z")


class InterruptingStore(KeyValue):
    """A store that raises KeyboardInterrupt after a number of steps, as Ctrl-C does."""

    def __init__(self, steps: int) -> None:
        self.left = steps

    def apply(self, state: dict[str, Any], operation: Message) -> tuple[dict[str, Any], Any]:
        self.left -= 1
        if self.left == 0:
            raise KeyboardInterrupt
        return super().apply(state, operation)


@pytest.mark.parametrize("steps", [100, 150, 200])
def test_an_interrupt_ends_the_search_and_reports_its_progress(steps: int) -> None:
    history = recorded(1, operations=200, clients=4, keys=2)
    verdict = check_linearizability(history, InterruptingStore(steps))
    assert (ok_or_unknown(verdict), verdict.interrupted) == (None, True)
    assert not verdict.ok
    found = re.search(r"So far, (\d) of 2 parts have .* an order explains (\d+) of", str(verdict))
    assert found is not None, str(verdict)
    assert int(found[1]) + int(found[2]) > 0


class UnpartitionedStore(Register):
    def part(self, operation: Message) -> str:
        return operation.key  # type: ignore[attr-defined, no-any-return]


@pytest.mark.parametrize(
    ("operation", "spec", "message"),
    [
        (op("c1", Add(1), 0, 1), KeyValue(), r"KeyValue\(\) can't apply c1's Add\(amount=1\)"),
        (op("c1", Write(1), 0, 1), UnpartitionedStore(), r"the key of Write\(value=1\)"),
        (op("c1", Read(), 5, 3), Register(), "returned before it was invoked"),
        (op("c1", Read(), 5, None), Register(), "is ok but never returned"),
        (op("c1", Read(), 5, 6, None, "maybe"), Register(), "has the outcome 'maybe'"),  # type: ignore[arg-type]
        ("read", Register(), "but it contains 'read'"),
    ],
)
def test_a_malformed_history_is_rejected(operation: Operation, spec: Spec, message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        check_linearizability([operation], spec)
    with pytest.raises(ScenarioError, match="states_max must be at least 1"):
        check_linearizability([], spec, states_max=0)

"""Session guarantees: the paper's examples, and an oracle that tries all orders of versions."""

from collections import Counter as Tally
from collections.abc import Iterable, Iterator, Sequence
from itertools import permutations, product
from typing import Any

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from clusterlab.core.errors import ScenarioError, UnknownName
from clusterlab.core.history import Operation
from clusterlab.core.result import ok_or_unknown
from clusterlab.core.spec import Add, CompareAndSet, Get, Put
from clusterlab.histories.session_graph import SessionGraph
from clusterlab.histories.sessions import (
    GUARANTEES,
    MONOTONIC_READS,
    MONOTONIC_WRITES,
    READ_YOUR_WRITES,
    WRITES_FOLLOW_READS,
    check_sessions,
)
from clusterlab.histories.versions import Versions
from tests.effort import scaled
from tests.histories.strategies import op


def run(*steps: tuple[str, Any, Any]) -> list[Operation]:
    """A history of sequential operations: (client, call, result) for each."""
    return [
        op(client, call, 10 * number, 10 * number + 5, value)
        for number, (client, call, value) in enumerate(steps)
    ]


def violated(history: Iterable[Operation], **options: Any) -> list[str]:
    return [violation.property for violation in check_sessions(history, **options).violations]


# ---- the examples of Terry et al. 1994, section 3 ------------------------------------------------


def test_read_your_writes_password_example() -> None:
    """Section 3.1: one changes a password and cannot log in with it: read your writes."""
    history = run(("Grapevine", Put("password", "new"), None), ("Grapevine", Get("password"), None))
    verdict = check_sessions(history)
    assert str(verdict) == (
        "read your writes violated: Grapevine wrote 'new' to 'password', then read None there."
    )
    assert verdict.violations[0].operations == tuple(history)
    assert verdict.failing_operation == history[1]
    others = [g for g in GUARANTEES if g != READ_YOUR_WRITES]
    assert check_sessions(history, others).ok
    assert violated(history, guarantees=[READ_YOUR_WRITES]) == [READ_YOUR_WRITES]


def test_monotonic_reads_appointment_example() -> None:
    """Section 3.2: a calendar shows a meeting, and then it does not: monotonic reads."""
    history = run(
        ("boss", Put("meeting", 9), None), ("me", Get("meeting"), 9), ("me", Get("meeting"), None)
    )
    verdict = check_sessions(history)
    assert violated(history) == [MONOTONIC_READS]
    assert verdict.explain() == (
        "monotonic reads violated: me read 9 at 'meeting', then read None there."
    )


def test_writes_follow_reads_article_and_reply_example() -> None:
    """Section 3.3: a bulletin board shows a reply before its article: writes follow reads."""
    history = run(
        ("a", Put("article", "?"), None),
        ("b", Get("article"), "?"),
        ("b", Put("reply", "!"), None),
        ("c", Get("reply"), "!"),
        ("c", Get("article"), None),
    )
    assert violated(history) == [f"{MONOTONIC_READS} or {WRITES_FOLLOW_READS}"]
    message = check_sessions(history).violations[0].explanation
    assert message == (
        "b read '?' at 'article', then wrote '!' to 'reply', then c read '!' at 'reply', "
        "then read None at 'article'."
    )
    assert violated(history, guarantees=[WRITES_FOLLOW_READS]) == []


def test_monotonic_writes_library_example() -> None:
    """Section 3.4: the program that needs a new library is there, the library is not: writes."""
    history = run(
        ("dev", Put("library", 2), None),
        ("dev", Put("program", 2), None),
        ("user", Get("program"), 2),
        ("user", Get("library"), None),
    )
    assert violated(history) == [f"{MONOTONIC_READS} or {MONOTONIC_WRITES}"]


def test_a_read_may_miss_a_write_with_an_unknown_outcome() -> None:
    lost = op("a", Put("x", 1), 0, None, None, "info")
    assert violated([lost, op("a", Get("x"), 10, 20, None)]) == []
    seen = [lost, op("a", Get("x"), 10, 20, 1), op("a", Get("x"), 30, 40, None)]
    assert violated(seen) == [MONOTONIC_READS]


def test_reads_of_unwritten_and_future_values_are_violations() -> None:
    history = run(("a", Get("x"), 7), ("b", Get("x"), 1), ("a", Put("x", 1), None))
    verdict = check_sessions(history)
    assert [violation.explanation for violation in verdict.violations] == [
        "a read 7 at 'x', which was never written.",
        "b read 1 at 'x', before any client started to write it.",
    ]


def test_a_read_of_a_value_that_was_written_twice_is_ignored() -> None:
    history = run(("a", Put("x", 1), None), ("b", Put("x", 1), None), ("c", Get("x"), 1))
    verdict = check_sessions(history)
    assert verdict.inconclusive
    assert "1 read of values that were written twice skipped" in str(verdict)


def test_operations_on_other_objects_than_registers_are_refused() -> None:
    with pytest.raises(ScenarioError, match="neither reads nor writes a register"):
        check_sessions([op("a", Add(1), 0, 1)])
    with pytest.raises(UnknownName, match="no session guarantee 'monotonic'"):
        check_sessions([], ["monotonic"])


# ---- the oracle ----------------------------------------------------------------------------------


def first_access(o: Operation) -> tuple[str, Any, Any]:
    """The key of an operation, with the version read and the version written ("-": none)."""
    match o.call:
        case Get(key=key):
            return key, o.value, "-"
        case Put(key=key, value=value):
            return key, "-", value
        case CompareAndSet(key=key, expected=expected, new=new):
            return key, expected, new
    raise AssertionError(o)


def possible(history: Sequence[Operation], guarantees: Iterable[str], real_time: bool) -> bool:
    """Whether an order of the versions of each key satisfies these session guarantees.

    The operations follow one another in time, and none is of unknown outcome.
    """
    wanted = set(guarantees)
    facts = [(o, *first_access(o)) for o in history if o.value is not False]
    brings: dict[Any, set[Any]] = {None: set()}
    demands: list[tuple[str, Any, set[Any]]] = []  # (key, version, what is not newer)
    for i, (o, key, saw, wrote) in enumerate(facts):
        earlier = [f for f in facts[:i] if f[0].client == o.client]
        own = {(k, w) for _, k, _, w in earlier if w != "-"}
        read = {(k, s) for _, k, s, _ in earlier if s != "-"}
        if saw != "-":
            must = (own if READ_YOUR_WRITES in wanted else set()) | (
                read if MONOTONIC_READS in wanted else set()
            )
            must |= {v for u in must for v in brings.get(u, ())}
            demands.append((key, saw, {v for k, v in must if k == key}))
        if wrote != "-":
            with_it = (own if MONOTONIC_WRITES in wanted else set()) | (
                read if WRITES_FOLLOW_READS in wanted else set()
            )
            with_it |= {v for u in with_it for v in brings.get(u, ())}
            brings[key, wrote] = with_it
            demands.append((key, wrote, {v for k, v in with_it if k == key}))
            if saw != "-":
                demands.append((key, wrote, {saw}))
    keys = sorted({key for _, key, _, _ in facts})
    written = {k: [w for _, key, _, w in facts if key == k and w != "-"] for k in keys}
    choices = [[w] if real_time else list(permutations(w)) for w in written.values()]
    for chosen in product(*choices):
        place = {
            (k, v): i
            for k, order in zip(keys, chosen, strict=True)
            for i, v in enumerate([None, *order])
        }
        if all(place[k, v] <= place[k, new] for k, new, olds in demands for v in olds):
            return True
    return False


@st.composite
def histories(draw: st.DrawFn) -> list[Operation]:
    """A history of sequential operations on two keys; reads may return old versions."""
    there: dict[str, list[int | None]] = {"x": [None], "y": [None]}
    history: list[Operation] = []
    for number in range(draw(st.integers(2, 8))):
        client, key = draw(st.sampled_from("abc")), draw(st.sampled_from("xxy"))
        call: Any = Get(key)
        value = draw(st.sampled_from(there[key][-3:]))
        kind = draw(st.integers(0, 9))
        if kind < 3:
            call, value = Put(key, number), None
        elif kind <= 4:
            call, value = CompareAndSet(key, value, number), kind == 3
        if kind <= 3:
            there[key].append(number)
        history.append(op(client, call, 10 * number, 10 * number + 5, value))
    return history


def subsets() -> Iterator[tuple[str, ...]]:
    for mask in range(1 << len(GUARANTEES)):
        yield tuple(g for i, g in enumerate(GUARANTEES) if mask >> i & 1)


@pytest.mark.long
def test_it_agrees_with_an_oracle_that_tries_every_order_of_versions() -> None:
    tally: Tally[tuple[str, ...]] = Tally()

    write, stale_read = op("a", Put("x", 0), 0, 5, None), op("a", Get("x"), 20, 25, None)
    others_write, read = op("b", Put("x", 0), 0, 5, None), op("a", Get("x"), 10, 15, 0)

    @settings(max_examples=scaled(400), derandomize=True)
    @example([write, stale_read], False)  # these two make sure of both kinds of verdicts
    @example([others_write, read, stale_read], False)
    @given(histories(), st.booleans())
    def agree(history: list[Operation], real_time: bool) -> None:
        verdict = check_sessions(history, real_time=real_time)
        named = [
            () if b.property == "one order of the versions" else tuple(b.property.split(" or "))
            for b in verdict.violations
        ]
        impossible = [s for s in subsets() if not possible(history, s, real_time)]
        smallest = [s for s in impossible if not any(set(t) < set(s) for t in impossible)]
        assert sorted(named) == sorted(smallest)
        assert ok_or_unknown(verdict) is (None if not verdict.checked else not impossible)
        for violation in verdict.violations:
            part = [o for o in history if any(o is b for b in violation.operations)]
            assert part
        tally.update(named)

    agree()
    assert set(tally) >= {(READ_YOUR_WRITES,), (MONOTONIC_READS,)}


def test_the_work_is_not_quadratic_in_the_length_of_the_history() -> None:
    def steps(count: int) -> int:
        calls = ((n, Put("x", n) if n % 2 else Get("x")) for n in range(5, count))
        found = [
            op(f"c{n % 4}", call, 10 * n, 10 * n + 15, None if n % 2 else n - 3)
            for n, call in calls
        ]
        return SessionGraph(Versions(found[3:]), frozenset(GUARANTEES), real_time=True).steps

    assert steps(800) < steps(1_600) < 2.2 * steps(800)

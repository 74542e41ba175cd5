"""How stale a read is: known cases, and an oracle that tries every moment of every operation."""

from itertools import permutations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import Operation
from clusterlab.core.spec import Get, Put, Read, Register, Write
from clusterlab.histories.linearizability import check_linearizability
from clusterlab.histories.staleness import check_staleness
from tests.histories.strategies import made_stale, op, precedes, recorded


def test_a_lagging_follower_is_checked_against_the_staleness_bound() -> None:
    writes = [op("a", Put("x", i), 10 * i, 10 * i + 5) for i in range(1, 5)]
    late = op("b", Get("x"), 60, 61, 2)
    verdict = check_staleness([*writes, late], ms=25)
    assert verdict.metrics == {"reads": 1, "stale": 1, "stalest_ms": 25.0, "most_versions": 2}
    assert verdict.ok
    assert check_staleness([*writes, late], versions=2).ok
    broken = check_staleness([*writes, late], ms=24, versions=1)
    assert broken.explain() == (
        "bounded staleness violated: b Get(key='x') returned 2 (60.0 to 61.0 ms), which a "
        "Put(key='x', value=3) had overwritten 25.0 ms earlier; it is 2 versions behind, and the "
        "bound is 1 version and 24 ms."
    )
    assert broken.violations[0].operations == (*writes[2:], late)


def test_a_read_of_an_unwritten_value_violates_every_bound() -> None:
    verdict = check_staleness([op("c", Read(), 0, 1, 9)], ms=1e9)
    assert verdict.violation
    assert "no client had started to write" in str(verdict)
    with pytest.raises(ScenarioError, match="must be at least 0"):
        check_staleness([], ms=-1)
    assert check_staleness([]).inconclusive


def test_a_linearizable_history_has_no_stale_read() -> None:
    assert check_staleness(recorded(1)).metrics["stale"] == 0
    assert check_staleness(made_stale(recorded(1), 0.8)).violation


def least_stale(read: Operation, writes: list[Operation]) -> tuple[int, float] | None:
    """The least staleness (versions, ms) of a read, by trying every order of the writes."""
    best: tuple[int, float] | None = None
    for order in permutations([*writes, read]):
        if any(precedes(b, a) for i, a in enumerate(order) for b in order[i + 1 :]):
            continue
        before = list(order[: order.index(read)])
        values = [None, *(w.call.value for w in before)]  # type: ignore[attr-defined]
        for place, value in enumerate(values):
            if value != read.value:
                continue
            newer = before[place:]
            age = 0.0
            if newer:
                # The latest time of overwriting after which all newer writes still fit in.
                ends = [w.returned_ms for w in newer if w.returned_ms is not None]
                age = max(0.0, read.invoked_ms - min(ends)) if ends else 0.0
            found = (len(newer), age)
            best = found if best is None else (min(best[0], found[0]), min(best[1], found[1]))
    return best


@st.composite
def histories(draw: st.DrawFn) -> list[Operation]:
    operations = []
    for number in range(1, draw(st.integers(2, 5)) + 1):
        begin, length = draw(st.integers(0, 30)), draw(st.integers(0, 20))
        ends = (begin + length, None, "ok") if length else (None, None, "info")
        operations.append(op(f"w{number}", Write(number), begin, *ends))
    begin = draw(st.integers(0, 60))
    value = draw(st.sampled_from([None, *range(1, len(operations) + 1)]))
    return [*operations, op("r", Read(), begin, begin + draw(st.integers(1, 9)), value)]


@given(histories())
def test_it_agrees_with_an_oracle_that_tries_every_order(history: list[Operation]) -> None:
    *writes, read = history
    least = least_stale(read, writes)
    verdict = check_staleness(history, ms=0, versions=0)
    if least is None:
        assert verdict.violations[0].property == "read validity"
        return
    assert (verdict.metrics["most_versions"], verdict.metrics["stalest_ms"]) == least
    if check_linearizability(history, Register()).ok:
        assert verdict.ok

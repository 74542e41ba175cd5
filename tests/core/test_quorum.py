"""Quorum systems: membership, intersection and fault tolerance."""

from itertools import chain, combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusterlab.core import quorum
from clusterlab.core.errors import BadValue
from clusterlab.core.quorum import (
    Flexible,
    Grid,
    Majority,
    Quorums,
    Weighted,
    find_disjoint_quorums,
    majority,
)

ABCDE = ("a", "b", "c", "d", "e")


def subsets(nodes: tuple[str, ...]) -> list[tuple[str, ...]]:
    sizes = range(len(nodes) + 1)
    return list(chain.from_iterable(combinations(nodes, size) for size in sizes))


@given(st.integers(1, 9))
def test_majorities_are_the_smallest_sizes_that_always_intersect(n: int) -> None:
    assert 2 * majority(n) > n >= 2 * (majority(n) - 1)
    assert quorum.tolerated_failures(n) == n - majority(n)


def test_nonmember_and_duplicate_votes_do_not_count() -> None:
    assert not quorum.is_majority(["a", "a", "a"], ["a", "b", "c"])
    assert not quorum.is_majority(["a", "x", "y"], ["a", "b", "c"])


@given(st.sets(st.sampled_from(ABCDE)), st.integers(1, 5))
def test_the_majority_rule_counts(votes: set[str], size: int) -> None:
    members = ABCDE[:size]
    assert Majority(members).is_quorum(votes) == (len(votes & set(members)) > size / 2)
    assert Majority(members).members() == members


def test_weights_are_added_up() -> None:
    rule = Weighted((("a", 2), ("b", 1), ("c", 1), ("witness", 0)), needed=3)
    assert rule.is_quorum(["a", "b"])
    assert not rule.is_quorum(["b", "c", "witness"])
    assert not rule.is_quorum(["a", "a"])
    assert rule.members() == ("a", "b", "c", "witness")


@pytest.mark.parametrize("needed", [0, -1, 5])
def test_weights_that_cannot_be_reached_are_refused(needed: int) -> None:
    with pytest.raises(BadValue, match=f"{needed}, and the weights add up to 4.* from 1 to 4"):
        Weighted((("a", 2), ("b", 2)), needed)


GRID = (("a", "b"), ("c", "d"))


def test_a_grid_has_rows_and_columns() -> None:
    row, column = Grid(GRID), Grid(GRID, "column")
    assert row.is_quorum(["a", "b"])
    assert not row.is_quorum(["a", "c"])
    assert column.is_quorum(["a", "d"])
    assert not column.is_quorum(["a", "b"])
    assert row.members() == ("a", "b", "c", "d")


@pytest.mark.parametrize(("rows", "kind"), [((), "row"), ((("a",), ()), "row"), (GRID, "diagonal")])
def test_an_invalid_grid_is_rejected(rows: tuple[tuple[str, ...], ...], kind: str) -> None:
    with pytest.raises(BadValue, match="at least one row, no empty rows"):
        Grid(rows, kind)


RULES: list[tuple[Quorums, Quorums, bool]] = [
    (Majority(ABCDE), Majority(ABCDE), True),
    (Majority(("a", "b", "c")), Majority(("c", "d", "e")), False),
    (Grid(GRID), Grid(GRID, "column"), True),
    (Grid(GRID), Grid(GRID), False),
    (Weighted((("a", 1), ("b", 1)), 1), Weighted((("a", 1), ("b", 1)), 2), True),
    (Weighted((("a", 1), ("b", 1)), 1), Weighted((("a", 1), ("b", 1)), 1), False),
]


@pytest.mark.parametrize(("first", "second", "meet"), RULES)
def test_disjoint_quorums_are_found(first: Quorums, second: Quorums, meet: bool) -> None:
    found = find_disjoint_quorums(first, second)
    assert (found is None) == meet
    if found:
        assert first.is_quorum(found[0])
        assert second.is_quorum(found[1])
        assert not found[0] & found[1]
    # Compute the same by comparing every pair.
    members = tuple(sorted({*first.members(), *second.members()}))
    pairs = ((item, two) for item in subsets(members) for two in subsets(members))
    apart = any(
        first.is_quorum(item) and second.is_quorum(two) and not set(item) & set(two)
        for item, two in pairs
    )
    assert apart != meet


def test_disjoint_rejects_too_many_nodes() -> None:
    many = Majority(tuple(f"n{i}" for i in range(21)))
    with pytest.raises(BadValue, match=r"21 nodes have too many quorums to compare.* at most"):
        find_disjoint_quorums(many, many)


def test_rules_describe_themselves() -> None:
    rules = Majority(ABCDE), Weighted((("a", 2), ("b", 1)), 2), Grid(GRID), Grid(GRID, "column")
    assert [rule.describe() for rule in rules] == [
        "any 3 of 5 nodes; 2 may be down",
        "a total weight of at least 2 out of 3 (a: 2, b: 1)",
        "one whole row of a b / c d",
        "one node from each row of a b / c d",
    ]


# --- a rule for each phase (Howard, Malkhi and Spiegelman 2016) ---

SIX = ("a", "b", "c", "d", "e", "f")


@given(st.integers(1, 6), st.integers(1, 6))
def test_sizes_that_add_up_to_more_than_all_nodes_are_accepted(first: int, second: int) -> None:
    if first + second > len(SIX):
        pair = Flexible.of_sizes(SIX, first, second)
        assert pair.phase_1.is_quorum(SIX[:first])
        assert not pair.phase_2.is_quorum(SIX[: second - 1])
    else:
        with pytest.raises(BadValue, match="don't intersect"):
            Flexible.of_sizes(SIX, first, second)


def test_columns_elect_and_rows_replicate() -> None:
    pair = Flexible.of_grid(GRID)
    assert pair.phase_1.is_quorum(["b", "c"])
    assert pair.phase_2.is_quorum(["c", "d"])
    with pytest.raises(BadValue, match=r"1 quorum \(a b\).* 2 quorum \(c d\) don't intersect"):
        Flexible(Grid(GRID), Grid(GRID))

"""Delta debugging shrinks a failing list to a 1-minimal one."""

from itertools import count

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusterlab.core.errors import ScenarioError, UnknownName
from clusterlab.fuzz.shrinker.delta_debugging import delta_debug


@given(st.sets(st.integers(0, 60), max_size=6), st.integers(61, 90))
def test_exactly_the_needed_items_are_kept(needed: set[int], size: int) -> None:
    assert delta_debug(range(size), lambda part: needed <= set(part)) == tuple(sorted(needed))


@given(st.lists(st.integers(0, 9), min_size=1, max_size=30), st.integers(1, 40))
def test_no_single_item_of_the_result_can_be_left_out(items: list[int], least: int) -> None:
    def fails(part: list[int]) -> bool:
        return sum(part) >= least and (len(part) % 2 == 0 or 9 in part)

    if not fails(items):
        with pytest.raises(ScenarioError, match="does not fail, so there is nothing to shrink"):
            delta_debug(items, fails)
        return
    kept = list(delta_debug(items, fails))
    assert fails(kept)
    assert all(not fails(kept[:i] + kept[i + 1 :]) for i in range(len(kept)))
    rest = iter(items)
    assert all(one in rest for one in kept), "in their order"


def test_items_that_the_oracle_did_not_use_are_dropped_at_once() -> None:
    items = [object() for _ in range(64)]
    needed, tried = [items[7], items[42]], []

    def used(part: list[object]) -> list[object] | bool:
        tried.append(part)
        return needed if {*needed} <= {*part} else False

    assert delta_debug(items, used) == tuple(needed)
    assert len(tried) <= 7


@pytest.mark.parametrize(("together", "left"), [(1, 7), (2, 5), (3, 2)])
def test_dependent_items_are_removed_together(together: int, left: int) -> None:
    """A pair and a triple can each be left out as a whole, and not in parts."""

    def fails(part: list[str]) -> bool:
        kept = set(part)
        return (
            {"x", "y"} <= kept and len(kept & set("ab")) != 1 and len(kept & set("def")) in (0, 3)
        )

    assert len(delta_debug("xadebfy", fails, group_size_max=together, tries_max=500)) == left


def test_only_the_result_is_tested_twice() -> None:
    tried: list[tuple[int, ...]] = []

    def fails(part: list[int]) -> bool:
        tried.append(tuple(part))
        return {3, 77, 78} <= set(part)

    found = delta_debug(range(100), fails)
    assert tried.count(found) == 2
    assert len(set(tried)) == len(tried) - 1 < 100


@pytest.mark.parametrize("tries_max", [20, 99])
def test_an_early_end_keeps_the_best_so_far(tries_max: int) -> None:
    """With the last try, or an interrupt before it."""
    tries = count()

    def fails(part: list[int]) -> bool:
        if next(tries) == 25:
            raise KeyboardInterrupt
        return {1, 998} <= set(part)

    found = delta_debug(range(1000), fails, tries_max=tries_max)
    assert {1, 998} <= set(found)
    assert 2 < len(found) < 1000
    assert next(tries) == (21 if tries_max == 20 else 27)


def test_a_list_that_cannot_run_counts_as_passing() -> None:
    def fails(part: list[int]) -> bool:
        if 5 in part and 2 not in part:
            raise UnknownName("there is no node 5 without 2.")
        return 5 in part

    assert delta_debug(range(10), fails) == (2, 5)


def test_an_inconsistent_oracle_is_reported() -> None:
    answers = iter([True, False, True, False, False, False])
    with pytest.raises(ScenarioError, match="passed when run again"):
        delta_debug("ab", lambda _: next(answers))

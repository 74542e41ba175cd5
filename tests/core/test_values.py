"""Freezing, copying, comparing and serializing state values."""

import json
import sys
import threading
from collections import Counter, defaultdict
from dataclasses import dataclass
from enum import Enum, Flag, IntEnum, StrEnum, auto
from functools import partial
from typing import Any, NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusterlab.core.errors import BadValue, TraceError
from clusterlab.core.message import pack, unpack
from clusterlab.core.node import Message
from clusterlab.core.values import (
    Splice,
    apply_change,
    canonical_key,
    changes_since,
    copy_value,
    decode,
    dict_like,
    diff,
    encode,
    equal,
    snapshot_fields,
)
from tests.effort import ALPHABET


class Pair(NamedTuple):
    a: Any
    b: Any


class Twin(NamedTuple):
    a: Any
    b: Any


class Letter(Message):
    text: str
    inside: Any = None


class Role(Enum):
    LEADER = "leads"


class Rank(IntEnum):
    HIGH = 1


class Word(StrEnum):
    YES = "y"


class Mode(Flag):
    READ = auto()
    WRITE = auto()


VOCABULARY: dict[str, type] = {
    item.__name__: item for item in (Pair, Letter, Splice, Role, Rank, Word, Mode)
}

scalars = st.none() | st.booleans() | st.integers() | st.text(ALPHABET, max_size=6)
scalars |= st.floats(allow_nan=False) | st.sampled_from(["list", "dict", "set", "Pair", "$"])
scalars |= st.sampled_from([Role.LEADER, Rank.HIGH, Word.YES, *Mode, ~Mode(0), Mode(0), b"\xff"])
hashables = st.recursive(
    scalars,
    lambda inner: (
        st.lists(inner, max_size=3).map(tuple)
        | st.builds(Pair, inner, inner)
        | st.builds(Letter, st.text(ALPHABET, max_size=3), inner)
    ),
    max_leaves=6,
)
values = st.recursive(
    hashables,
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.dictionaries(hashables, inner, max_size=3)
        | st.dictionaries(hashables, inner, max_size=3).map(Counter)
        | st.dictionaries(hashables, inner, max_size=3).map(partial(defaultdict, int))
        | st.sets(hashables, max_size=3)
    ),
    max_leaves=8,
)


def shuffled(value: Any) -> Any:
    """An equal value whose dicts and sets were filled in the opposite order."""
    if isinstance(value, dict):
        return dict_like(value, {shuffled(k): shuffled(v) for k, v in reversed(value.items())})
    if isinstance(value, set):
        return {shuffled(v) for v in reversed(list(value))}
    if isinstance(value, list):
        return [shuffled(v) for v in value]
    return value


@pytest.mark.long
@given(values)
def test_equal_states_have_equal_keys(value: Any) -> None:
    key = canonical_key(value)
    assert hash(key) == hash(canonical_key(shuffled(value)))
    assert key == canonical_key(shuffled(value)) == canonical_key(copy_value(value))


@pytest.mark.parametrize(
    ("item", "two"),
    [
        ([1], (1,)),
        ([1], ("list", 1)),
        ({1}, [1]),
        ({}, set()),
        ({}, []),
        (set(), ()),
        (Pair(1, 2), (1, 2)),
        (Pair(1, 2), Twin(1, 2)),
        (Pair(1, 2), ("Pair", 1, 2)),
        ({1: 2}, {(1, 2)}),
        ([[1], 2], [[1, 2]]),
        (Rank.HIGH, 1),
    ],
)
def test_values_of_different_kinds_have_different_keys(item: Any, two: Any) -> None:
    assert canonical_key(item) != canonical_key(two)
    assert canonical_key({"at": item}) != canonical_key({"at": two})


def test_unsupported_values_are_rejected() -> None:
    for value in ((n for n in ()), threading.Lock(), sys.__stderr__):
        for operation in (canonical_key, copy_value, encode):
            with pytest.raises(BadValue, match=r"can't be copied or saved.* Keep only the data"):
                operation({"a": [value]})


@pytest.mark.parametrize("has_eq", [True, False])
def test_a_dataclass_is_state_like_a_dict_of_its_fields(has_eq: bool) -> None:
    @dataclass(eq=has_eq)
    class Tally:
        votes: set[str]
        count: int = 0

    item, other = Tally({"n1"}), Tally({"n1"})
    assert equal(item, other)
    assert canonical_key(item) == canonical_key(other)
    copied = copy_value({"x": [item]})["x"][0]
    copied.votes.add("n2")
    assert item.votes == {"n1"}
    assert not equal(item, copied)
    assert canonical_key(item) != canonical_key(copied)
    before = snapshot_fields({"tally": item}, ["tally"])
    item.count = 1
    assert changes_since(before, {"tally": item})["tally"].count == 1
    assert not equal(item, Tally({"n1"}, count=True))


@pytest.mark.long
@given(values, values)
def test_a_change_turns_the_old_value_into_the_new(old: Any, new: Any) -> None:
    assert apply_change(old, diff(old, new)) == new


def test_only_the_new_part_of_a_long_log_is_written() -> None:
    log = tuple(range(1000))
    assert diff(log, (*log, 7)) == Splice(1000, (7,))
    assert diff(log, log[:500]) == Splice(500, ())
    assert diff(Pair(1, 2), Pair(1, 3)) == Pair(1, 3)


@given(values)
def test_values_survive_a_json_round_trip(value: Any) -> None:
    text = json.dumps(encode(value))
    back = decode(json.loads(text), VOCABULARY)
    assert back == value
    assert canonical_key(back) == canonical_key(value)


@pytest.mark.parametrize(
    ("value", "data"),
    [
        (None, None),
        ("x", "x"),
        (1.5, 1.5),
        ((1, ("a",)), [1, ["a"]]),
        ([1], {"$": "list", "items": [1]}),
        ({1, "b", 0}, {"$": "set", "items": [0, 1, "b"]}),
        ({"k": (1,)}, {"$": "dict", "items": [["k", [1]]]}),
        (Pair(1, None), {"$": "Pair", "a": 1, "b": None}),
        (Letter("hi"), {"$": "Letter", "text": "hi", "inside": None}),
        (Role.LEADER, {"$": "Role", "member": "LEADER"}),
    ],
)
def test_the_form_of_the_json(value: Any, data: Any) -> None:
    assert encode(value) == data
    assert decode(data, VOCABULARY) == value


@pytest.mark.parametrize("name", ["Gone", "Letter"])
def test_an_unknown_or_changed_class_gets_a_placeholder(name: str) -> None:
    data = {"$": name, "number": 1, "who": "n1"}
    value = decode(data, VOCABULARY)
    assert repr(value) == f"{name}(number=1, who='n1')"
    assert not isinstance(value, Letter)
    assert value == decode(data, {})
    assert hash(value) == hash(decode(data, {}))
    assert encode(value) == data


@pytest.mark.parametrize("data", [{"no": "name"}, {"$": "dict", "items": [1]}, {"$": "list"}])
def test_damaged_records_are_rejected(data: Any) -> None:
    with pytest.raises(TraceError, match="Record the run again"):
        decode(data, {})


# ---- 1, 1.0 and True are three values ------------------------------------------------------------

ONES: tuple[Any, ...] = (1, 1.0, True)


def within(value: Any) -> list[Any]:
    """The value alone, and inside containers of every kind."""
    log = tuple(range(2, 100))
    inside = [(value,), (value, 2, 3), (*log, value), [value], {"x": value}, {value: "x"}]
    return [value, *inside, {value}, Pair(0, value), Letter("", value), {"x": (Pair(value, 0),)}]


@pytest.mark.parametrize("item", ONES)
@pytest.mark.parametrize("other", ONES)
def test_equal_values_must_have_the_same_type(item: Any, other: Any) -> None:
    for a, b in zip(within(item), within(other), strict=True):
        assert equal(a, b) is (item is other), (a, b)
        assert (canonical_key(a) == canonical_key(b)) is (item is other), (a, b)
        assert json.dumps(encode(apply_change(a, diff(a, b)))) == json.dumps(encode(b))


@given(values, values)
def test_equal_agrees_with_freeze(a: Any, b: Any) -> None:
    assert equal(a, shuffled(a))
    assert equal(a, b) == (canonical_key(a) == canonical_key(b))


SCALARS = st.none() | st.booleans() | st.integers() | st.text(ALPHABET, max_size=3)
HASHABLE = SCALARS | st.tuples(SCALARS, SCALARS)
STATES = st.recursive(
    HASHABLE | st.sets(SCALARS, max_size=3),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(SCALARS, inner, max_size=3),
    max_leaves=8,
)


@given(STATES)
def test_packed_values_are_hashable_and_unpack_intact(state: object) -> None:
    packed = pack(state)

    hash(packed)
    assert unpack(packed) == state
    assert type(unpack(packed)) is type(state)

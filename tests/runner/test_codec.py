"""Values survive the trip between a sandbox and its parent, which runs nothing that they name."""

import enum
import sys
from collections import Counter, UserDict, defaultdict, deque
from dataclasses import dataclass
from decimal import Decimal
from typing import NamedTuple

import pytest

from clusterlab import Message, Put
from clusterlab.core.errors import BadValue
from clusterlab.core.spec import KeyValue
from clusterlab.core.values import encode, equal
from clusterlab.core.values.encoding import Encoded
from clusterlab.project.sizes import size_of
from clusterlab.replay.changes import abbreviate
from clusterlab.runner.codec import (
    ClassInfo,
    Codec,
    describe,
    loaded_class,
    placeholder,
    trusted_class,
)


class Role(enum.StrEnum):
    LEADER = "leader"


class Phase(enum.Enum):
    IDLE = object()


class Right(enum.Flag):
    READ, WRITE = 1, 2


@dataclass
class Slot:
    term: int
    votes: set


class Pair(NamedTuple):
    left: object
    right: object


class Parcel(Message):
    content: object


def connected():
    """The sandbox's end and the checker's end of a connection."""
    return Codec(loaded_class, is_sandbox=True), Codec(placeholder)


def send(value, sender, receiver):
    return receiver.loads(sender.dumps(value))


def test_every_kind_of_state_keeps_its_size_and_returns_unchanged():
    value = {
        "enums": (Role.LEADER, Phase.IDLE, Right.READ | Right.WRITE),
        "log": [Slot(1, {"n1"}), Pair(b"\xff", 1.5), Parcel({"a": [True, {2}]})],
        (1, None): [Counter("aab"), deque([1], 3), defaultdict(list, a=[1]), frozenset("ab")],
    }
    sandbox, checker = connected()
    copy = send(value, sandbox, checker)
    assert size_of(copy) == size_of(value)
    assert copy["enums"][0] == "leader"
    assert equal(send(copy, checker, sandbox), value)
    classes = {describe(cls): cls for cls in (Role, Phase, Right, Slot, Pair, Parcel)}
    assert equal(send(copy, Codec(placeholder), Codec(classes.get)), value)


def test_an_immutable_value_is_sent_only_once():
    sandbox, checker = connected()
    message = Parcel("x" * 1000)
    assert len(checker.dumps(send(message, sandbox, checker))) < 10


class Machine:
    def __init__(self):
        self.data = {"x": Decimal("1.5")}


def test_other_values_pass_through_the_checker_unopened():
    slot = Slot(1, set())
    slot.undeclared = [1]
    value = (Machine(), range(3), bytearray(b"x"), slot, [])
    sandbox, checker = connected()
    for _ in range(2):
        copy = send(value, sandbox, checker)
        assert type(copy[0]) is Encoded
        assert size_of(copy) == size_of(value)
        assert equal(send(copy, checker, sandbox), value)
        value[-1].append("a tuple that was sent before can still change")


@dataclass(frozen=True)
class Tombstone:
    pass


TOMBSTONE = Tombstone()


class Stamped(Message):
    client: str

    def __post_init__(self):
        object.__setattr__(self, "initial", self.client[0])


def tree():
    return defaultdict(tree)


def test_constants_factories_and_derived_attributes_survive_the_checker():
    sandbox, checker = connected()
    value = (TOMBSTONE, Stamped("c1"), tree(), UserDict(a=1))
    constant, message, nested, wrapper = send(send(value, sandbox, checker), checker, sandbox)
    assert constant is TOMBSTONE
    assert (message.initial, nested["a"]["b"], wrapper["a"]) == ("c", {}, 1)


def test_a_lambda_is_refused():
    with pytest.raises(BadValue, match="stores or sends a lambda"):
        Codec(loaded_class, is_sandbox=True).dumps([lambda: None])


@pytest.mark.parametrize("field", ["x=print(1)", "__class__", "_reduced", "x" * 5000])
def test_a_description_of_a_class_cannot_carry_code(field):
    with pytest.raises(ValueError, match="invalid class"):
        placeholder(ClassInfo("store", "Entry", "frozen", (field,)))


def test_only_a_loaded_and_trusted_module_supplies_a_class():
    assert trusted_class(describe(Put), lambda _: True) is Put
    assert trusted_class(describe(Put), lambda _: False) is not Put
    assert trusted_class(describe(Put)._replace(fields=("key",)), lambda _: True) is not Put
    trusted_class(ClassInfo("this", "Zen", "frozen", ()), lambda _: True)
    assert "this" not in sys.modules


def test_a_trace_never_names_the_module_that_a_placeholder_claims():
    origins = {}
    encode(placeholder(ClassInfo("__main__", "sys.stdout.Entry", "frozen", ("x",)))(1), origins)
    assert origins == {}


def test_the_sandbox_can_open_the_parents_objects():
    sandbox, checker = connected()
    assert type(send(KeyValue(), checker, sandbox)) is KeyValue


def test_a_stateless_text_depends_only_on_the_value():
    codec, pair = Codec(placeholder, is_stateless=True), Pair(1, 2)
    text = codec.dumps([pair, pair, {8, 0}])
    assert codec.dumps([Pair(1, 2), Pair(1, 2), {0, 8}]) == text
    assert codec.dumps([pair, Pair(True, 2), {0, 8}]) != text
    assert Codec(placeholder, is_stateless=True).loads(text) == [pair, pair, {0, 8}]


def test_the_parent_can_compare_a_bytearray_and_show_any_object():
    assert send(bytearray(b"cat"), *connected()) == b"cat"
    assert abbreviate(send(Machine(), *connected())).startswith("Machine(data=")


def test_nan_is_refused():
    with pytest.raises(ValueError, match="NaN"):
        send(float("nan"), *connected())

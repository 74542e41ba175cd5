"""Sequential specifications return correct results and never modify their input state."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusterlab.core.node import Message
from clusterlab.core.spec import (
    Acquire,
    Add,
    CompareAndSet,
    Counter,
    Dequeue,
    Enqueue,
    Get,
    KeyValue,
    Lock,
    Put,
    Queue,
    Read,
    Register,
    Release,
    Spec,
    Write,
)
from clusterlab.core.values import copy_value


def results(spec: Spec, *operations: Message) -> list[Any]:
    """The results of these operations, one after the other."""
    state, returned = spec.initial(), []
    for operation in operations:
        before = copy_value(state)
        state, result = spec.apply(previous := state, operation)
        assert previous == before, f"{operation} changed the state that it was given"
        returned.append(result)
    return returned


@pytest.mark.parametrize(
    ("spec", "asked", "returned"),
    [
        (Register(), (Read(), Write(1), Read(), Write(2), Read()), (None, None, 1, None, 2)),
        (
            KeyValue(),
            (Get("x"), Put("x", 1), CompareAndSet("x", 2, 3), CompareAndSet("x", 1, 3), Get("x")),
            (None, None, False, True, 3),
        ),
        (
            Queue(),
            (Dequeue(), Enqueue(1), Enqueue(2), Dequeue(), Dequeue(), Dequeue()),
            (None, None, None, 1, 2, None),
        ),
        (KeyValue(), (Put("x", 1), CompareAndSet("y", None, 9), Get("y")), (None, True, 9)),
        (Counter(), (Read(), Add(), Add(5), Read(), Add(-2), Read()), (0, None, None, 6, None, 4)),
        (
            Lock(),
            (Release("a"), Acquire("a"), Acquire("b"), Release("b"), Release("a"), Acquire("b")),
            (False, True, False, False, True, True),
        ),
    ],
)
def test_each_spec_returns_the_expected_results(
    spec: Spec, asked: tuple[Message, ...], returned: tuple[Any, ...]
) -> None:
    assert results(spec, *asked) == list(returned)


keys = st.sampled_from(["x", "y"])
kv_operations = st.one_of(
    st.builds(Put, keys, st.integers(0, 2)),
    st.builds(Get, keys),
    st.builds(CompareAndSet, keys, st.none() | st.integers(0, 2), st.integers(0, 2)),
)


@given(st.lists(kv_operations, max_size=15))
def test_keys_never_affect_one_another(operations: list[Message]) -> None:
    """This is what lets a checker look at each key by itself."""
    spec = KeyValue()
    together = results(spec, *operations)

    for key in ("x", "y"):
        alone = [op for op in operations if spec.part(op) == key]
        assert results(spec, *alone) == [
            result for op, result in zip(operations, together, strict=True) if spec.part(op) == key
        ]


@pytest.mark.parametrize(
    ("spec", "reads", "writes"),
    [
        (Register(), [Read()], [Write(1)]),
        (KeyValue(), [Get("x")], [Put("x", 1), CompareAndSet("x", 1, 2)]),
        (Counter(), [Read()], [Add()]),
        (Queue(), [], [Dequeue()]),
        (Lock(), [], [Acquire("a")]),
    ],
)
def test_read_only_and_unknown_operations_are_recognized(
    spec: Spec, reads: list[Message], writes: list[Message]
) -> None:
    class Dance(Message):
        pass

    assert all(map(spec.is_read, reads))
    assert not any(map(spec.is_read, writes))
    with pytest.raises(TypeError, match=r"\(\) has no operation Dance\(\)$"):
        spec.apply(spec.initial(), Dance())


def test_a_redefined_read_class_is_still_a_read() -> None:
    # Not a Message, or traces that are read later would use this newest class of that name.
    redefined: Any = type("Get", (), {})
    assert KeyValue().is_read(redefined())

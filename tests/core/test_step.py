"""`step` takes one event and returns a new node and its effects, with no side effects."""

import re
from collections.abc import Callable
from typing import Any, NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusterlab.core.errors import BadValue, HandlerRaised, UndeclaredField, UnhandledMessage
from clusterlab.core.node import (
    CancelTimer,
    Deliver,
    Effect,
    Env,
    Fire,
    Message,
    Node,
    Note,
    Save,
    Send,
    SetTimer,
    Start,
    Timer,
    apply_save,
    durable,
    restart,
    run_in_place,
    step,
    volatile,
)
from clusterlab.core.values import Splice
from tests.effort import ALPHABET


class Do(Message):
    """A message whose handler runs `ACTION`, so that each test can define it."""


class Stop(Message):
    pass


class Tick(Timer):
    number: int = 0


class Point(NamedTuple):
    x: int
    y: int


class ScriptedNode(Node):
    friends: tuple[str, ...] = ("n2", "n3")
    number: int = durable(0)
    log: tuple[Any, ...] = durable(())
    table: dict[str, Any] = durable({})
    items: list[Any] = durable([])
    names: set[str] = durable(set())
    place: Point = durable(Point(0, 0))
    memory: dict[str, Any] = volatile({})

    def on_do(self, src: str, m: Do) -> None:
        ACTION(self)

    def on_tick(self, t: Tick) -> None:
        self.number = t.number


def nothing(node: ScriptedNode) -> None:
    pass


ACTION: Callable[[ScriptedNode], object] = nothing


def act(
    node: ScriptedNode, action: Callable[[ScriptedNode], object], env: Env | None = None
) -> Any:
    global ACTION  # noqa: PLW0603 - the handler's code for the next step
    ACTION = action
    try:
        return step(node, Deliver("n2", Do()), env)
    finally:
        ACTION = nothing


def effects(action: Callable[[ScriptedNode], object], **fields: Any) -> tuple[Effect, ...]:
    node = ScriptedNode("n1")
    for name, value in fields.items():
        setattr(node, name, value)
    return act(node, action).effects  # type: ignore[no-any-return]


def test_a_step_leaves_the_node_as_it_was() -> None:
    node = ScriptedNode("n1")

    def change_everything(n: ScriptedNode) -> None:
        n.number, n.log, n.place = 1, (1,), Point(1, 1)
        n.table["a"] = [1]
        n.items.append(1)
        n.names.add("x")
        n.memory["m"] = 1

    after = act(node, change_everything).node
    assert node.state() == ScriptedNode("n1").state()
    assert after.state() == {
        "number": 1,
        "log": (1,),
        "table": {"a": [1]},
        "items": [1],
        "names": {"x"},
        "place": Point(1, 1),
        "memory": {"m": 1},
    }


def test_nested_values_are_not_shared() -> None:
    node = ScriptedNode("n1")
    node.table["a"] = {"b": [1]}
    act(node, lambda n: n.table["a"]["b"].append(2))
    assert node.table == {"a": {"b": [1]}}


def test_in_place_the_node_itself_changes() -> None:
    node = ScriptedNode("n1")
    made = run_in_place(node, Fire(Tick(7)), Env())
    assert (node.number, made) == (7, [Save({"number": 7})])
    assert step(node, Start()).effects == ()


def test_a_redefined_message_class_still_finds_its_handler() -> None:
    """A notebook cell that is run again makes a new class of the same name."""
    old = Do

    class Do_(Message):
        pass

    Do_.__name__ = "Do"
    assert Do_ is not old
    assert step(ScriptedNode("n1"), Deliver("n2", Do_())).effects == ()


def test_a_missing_handler_is_an_error() -> None:
    class Other(Timer):
        pass

    with pytest.raises(
        UnhandledMessage, match=r"Stop\(\) from n9 but has no on_stop handler. Add `def "
    ):
        step(ScriptedNode("n1"), Deliver("n9", Stop()))
    with pytest.raises(
        UnhandledMessage, match=r"set Other\(\) but has no on_other handler. Add `def "
    ):
        step(ScriptedNode("n1"), Fire(Other()))


def test_on_message_may_see_every_message_first() -> None:
    class Interceptor(ScriptedNode):
        seen: int = volatile(0)

        def on_message(self, src: str, m: Message) -> None:
            self.seen += 1
            super().on_message(src, m)

    assert step(Interceptor("n1"), Deliver("n2", Do())).node.state()["seen"] == 1


def test_effects_come_in_order_and_the_save_first() -> None:
    def all_of_them(n: ScriptedNode) -> None:
        n.send("n2", Do())
        n.set_timer(Tick(), 5)
        n.number = 1
        n.note("hello", (1, 2))
        n.cancel_timer(Tick())
        n.broadcast(Stop(), n.friends)
        n.number = 2

    assert effects(all_of_them) == (
        Save({"number": 2}),
        Send("n2", Do()),
        SetTimer(Tick(), 5),
        Note("hello", (1, 2)),
        CancelTimer(Tick()),
        Send("n2", Stop()),
        Send("n3", Stop()),
    )


def test_a_set_is_broadcast_to_in_the_order_of_names() -> None:
    sent = effects(lambda n: n.broadcast(Do(), {"n9", "n10", "n1"}))
    assert [e.dst for e in sent if isinstance(e, Send)] == ["n1", "n10", "n9"]


def test_clock_and_choice_come_from_the_environment() -> None:
    class Last(Env):
        def choose(self, options: Any) -> Any:
            return options[-1]

    def look(n: ScriptedNode) -> None:
        n.memory["seen"] = (n.now_ms, n.choose([1, 2, 3]))

    node = ScriptedNode("n1")
    assert act(node, look, Last(42)).node.memory == {"seen": (42, 3)}
    assert act(node, look).node.memory == {"seen": (0, 1)}


class Parcel(Message):
    items: Any


@pytest.mark.parametrize(
    ("action", "message"),
    [
        (lambda n: n.send("n2", "hello"), "which is not a message. Define `class MyMessage("),
        (lambda n: n.send(Tick(0), "n2"), "The receiver comes first, as in `self.send(src, "),
        (lambda n: n.send("n2", Parcel(x for x in ())), "A generator can't be copied or saved"),
        (lambda n: n.set_timer("wake", 5), "which is not a timer. Define `class MyTimer(Timer):`"),
        (lambda n: n.set_timer(Tick, 5), "which is a class. Pass an instance instead: `Tick(...)`"),
        (lambda n: n.cancel_timer(Tick), "is a class. Pass an instance instead: `Tick(...)`"),
        (lambda n: n.cancel_timer("Tick"), "cancels a timer with 'Tick', which is not a timer"),
        (lambda n: n.cancel_timer(Stop()), "cancels a timer with Stop(), which is not a timer"),
        (lambda n: n.set_timer(Tick(), -1), "invalid delay of -1 ms"),
        (lambda n: n.set_timer(Tick(), (9, 3)), "invalid delay of (9, 3) ms"),
        (lambda n: n.choose({1, 2}), "If you have a set, sort it first"),
        (lambda n: n.choose([]), "[]. Pass a list or tuple with at least one option"),
        (lambda n: n.colour, "no such field. Add `colour: ... = durable(...)`"),
        (lambda n: n.sned("n2", Do()), "Did you mean `send`? If not, add"),
        (lambda n: n.now, "Did you mean `now_ms`?"),
    ],
)
def test_a_handler_mistake_error_explains_the_fix(
    action: Callable[[ScriptedNode], object], message: str
) -> None:
    with pytest.raises((BadValue, UndeclaredField), match=re.escape(message)):
        effects(action)


def test_canceling_an_optional_timer_that_is_none_does_nothing() -> None:
    assert not effects(lambda n: n.cancel_timer(None))


# --- errors in handlers ---


def test_a_handler_is_not_blamed_when_memory_runs_out() -> None:
    def allocate(_: ScriptedNode) -> None:
        raise MemoryError

    with pytest.raises(HandlerRaised, match="The whole process is out of memory"):
        effects(allocate)


def test_an_exception_in_a_handler_names_the_line() -> None:
    def divide(n: ScriptedNode) -> None:
        n.number = 1 // n.number

    with pytest.raises(HandlerRaised) as error:
        effects(divide)
    assert isinstance(error.value.__cause__, ZeroDivisionError)
    line = divide.__code__.co_firstlineno + 1
    assert str(error.value) == (
        f"ScriptedNode n1 raised ZeroDivisionError ({error.value.__cause__}) while handling "
        f"Do() from n2 in divide, line {line}: `n.number = 1 // n.number`. "
        "Fix the handler, because this would crash a real node."
    )

    class FaultyNode(ScriptedNode):
        def on_start(self) -> None:
            raise KeyError("lost")

    with pytest.raises(HandlerRaised, match=r"KeyError \('lost'\) while starting in on_start"):
        step(FaultyNode("n1"), Start())


def test_after_an_error_others_are_usable() -> None:
    node = ScriptedNode("n1")
    with pytest.raises(HandlerRaised):
        act(node, lambda n: 1 / 0)
    assert act(node, lambda n: n.note("fine")).effects == (Note("fine", None),)


# --- what is saved ---


@pytest.mark.parametrize(
    ("action", "saved"),
    [
        (lambda n: setattr(n, "number", 5), {"number": 5}),
        (lambda n: setattr(n, "number", 0), None),
        (lambda n: setattr(n, "number", True), {"number": True}),
        (lambda n: n.table.update(a=1), {"table": {"a": 1}}),
        (lambda n: n.items.append(1), {"items": [1]}),
        (lambda n: n.names.add("x"), {"names": {"x"}}),
        (lambda n: n.table.update({}), None),
        (lambda n: n.memory.update(a=1), None),
        (lambda n: setattr(n, "place", Point(1, 0)), {"place": Point(1, 0)}),
        (lambda n: setattr(n, "table", {}), None),
    ],
)
def test_durable_fields_that_changed_are_saved(
    action: Callable[[ScriptedNode], object], saved: dict[str, Any] | None
) -> None:
    expected = () if saved is None else (Save(saved),)
    assert effects(action) == expected
    if saved == {"number": True}:  # equal to 1, and yet another value
        assert effects(lambda n: setattr(n, "number", True), number=1) == (Save({"number": True}),)


@pytest.mark.parametrize(
    ("old", "new", "splice"),
    [
        ((), (1,), Splice(0, (1,))),
        ((1, 2), (1, 2, 3, 4), Splice(2, (3, 4))),
        ((1, 2, 3), (1,), Splice(1, ())),
        ((1, 2, 3), (1, 9), Splice(1, (9,))),
        ((1, 2, 3), (7, 2, 3), Splice(0, (7, 2, 3))),
    ],
)
def test_a_tuple_is_saved_as_a_splice(old: Any, new: Any, splice: Splice) -> None:
    assert effects(lambda n: setattr(n, "log", new), log=old) == (Save({"log": splice}),)


def test_saved_values_do_not_change_later() -> None:
    node = ScriptedNode("n1")
    first = act(node, lambda n: n.items.append([1]))
    act(first.node, lambda n: n.items[0].append(2))
    run_in_place(first.node, Deliver("n2", Do()), Env())
    first.node.items[0].append(3)
    assert first.effects == (Save({"items": [[1]]}),)


values = st.recursive(
    st.none() | st.booleans() | st.integers(-5, 5) | st.text(ALPHABET, max_size=3),
    lambda inner: st.tuples(inner, inner) | st.builds(Point, inner, inner),
    max_leaves=4,
)


@pytest.mark.long
@given(st.lists(st.tuples(st.lists(values, max_size=6), values), max_size=6))
def test_a_disk_that_performs_every_save_holds_the_durable_fields(changes: Any) -> None:
    node = ScriptedNode("n1")
    disk = node.saved()
    for log, value in changes:

        def change(n: ScriptedNode, log: Any = log, value: Any = value) -> None:
            n.log = tuple(log)
            n.table["last"] = value
            n.items.insert(0, value)
            n.names.add(str(value))

        node, made = act(node, change)
        for effect in made:
            apply_save(disk, effect)
        assert disk == node.saved()


def test_a_restart_resets_volatile_fields() -> None:
    node = ScriptedNode("n1", friends=("x",))
    node.number, node.memory = 5, {"a": 1}
    reborn = restart(node)
    assert reborn.state() == {**ScriptedNode("n1").state(), "number": 5}
    assert reborn.configuration() == node.configuration()
    assert reborn is not node


def test_a_restart_copies_its_state_from_the_disk() -> None:
    disk: dict[str, Any] = {"items": [1]}
    node = ScriptedNode("n1")
    node.number = 9
    reborn = restart(node, disk)
    assert reborn.state() == {**ScriptedNode("n1").state(), "items": [1]}
    reborn.__dict__["items"].append(2)
    assert disk == {"items": [1]}


def test_nodes_with_equal_state_have_equal_keys() -> None:
    item, two = ScriptedNode("n1"), ScriptedNode("n1")
    item.table.update(a=1, b=2)
    two.table.update(b=2, a=1)
    assert item.frozen_key() == two.frozen_key()
    two.memory["x"] = 1
    assert item.frozen_key() != two.frozen_key()
    assert ScriptedNode("n1").frozen_key() != ScriptedNode("n2").frozen_key()

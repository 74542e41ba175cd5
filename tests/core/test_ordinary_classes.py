"""Nodes and messages accept the usual ways to write a Python class."""

import dataclasses
import pickle
from dataclasses import FrozenInstanceError, dataclass, field

import pytest

from clusterlab import (
    Caller,
    Cluster,
    DeclarationError,
    Message,
    Node,
    Timer,
    Trace,
    component,
    durable,
    explore,
    procedure,
    volatile,
)
from clusterlab.core.errors import UndeclaredField
from clusterlab.replay.replay import replay


class Tick(Timer):
    pass


def state_after_a_restart(cls):
    """Run a node twice, and check that a replay and the model checker accept it too."""
    cluster = Cluster([cls("a")], engine="sim")
    cluster.run(100)
    cluster.kill("a")
    cluster.restart("a")
    cluster.run(100)
    assert replay(Trace.parse(cluster.trace.lines()), [cls("a")]).ok
    assert explore([cls("a")], timers=2, network="multiset").ok
    return cluster.state("a")


class Ticking(Node):
    def on_start(self):
        self.set_timer(Tick(), 10)


class Doubled:
    def __get__(self, node, owner):
        return self if node is None else node.stored

    def __set__(self, node, value):
        node.stored = 2 * value


class WithSetters(Node):
    stored: int = durable(0)
    doubled = Doubled()

    @property
    def total(self):
        return self.stored

    @total.setter
    def total(self, value):
        self.stored = value

    @property
    def is_empty(self):
        return not self.stored


class SetsDirectly(WithSetters, Ticking):
    def on_tick(self, t):
        self.total += 1
        self.doubled += 1


class SetsInAProcedure(WithSetters, Ticking, Caller):
    @procedure
    def on_tick(self, t):
        self.total += 1
        yield self.sleep(1)
        self.doubled += 1


class SetsInAComponent(Ticking):
    inner: WithSetters = component(WithSetters)

    def on_tick(self, t):
        self.inner.total += 1
        self.inner.doubled += 1


@pytest.mark.parametrize("cls", [SetsDirectly, SetsInAProcedure, SetsInAComponent])
def test_a_setter_changes_a_durable_field(cls):
    state = state_after_a_restart(cls)
    assert state.get("stored", state.get("inner.stored")) == 12


def test_assigning_a_property_without_a_setter_says_so():
    with pytest.raises(UndeclaredField, match=r"without a setter.*`@is_empty.setter`"):
        WithSetters("a").is_empty = True


@pytest.mark.parametrize(
    "options",
    [
        {},
        {"frozen": True},
        {"frozen": True, "slots": True},
        {"frozen": True, "kw_only": True},
        {"order": True},
        {"eq": False, "repr": False},
    ],
    ids=str,
)
def test_messages_and_timers_can_be_decorated_with_dataclass(options):
    @dataclass(**options)
    class Stamped(Message):
        term: int

    @dataclass(**options)
    class Offer(Stamped):
        size: int = 2
        items: list = field(default_factory=list)

    @dataclass(**options)
    class OfferDue(Timer):
        term: int

    class Offering(Node):
        total: int = durable(0)

        def on_start(self):
            self.set_timer(OfferDue(term=3), 5)
            self.set_timer(OfferDue(term=3), 10)

        def on_offer_due(self, t):
            self.send(self.id, Offer(term=t.term, items=[1]))

        def on_offer(self, src, m):
            self.total += m.term + m.size + len(m.items)

    assert state_after_a_restart(Offering) == {"total": 12}
    assert {Offer(term=1), Offer(term=1, items=[])} == {dataclasses.replace(Offer(term=2), term=1)}
    assert Offer(term=1) != Offer(term=True)
    with pytest.raises(FrozenInstanceError):
        Offer(term=1).term = 2


def test_a_bare_timer_is_a_value_like_any_other():
    assert (repr(Timer()), dataclasses.fields(Timer())) == ("Timer()", ())
    assert pickle.loads(pickle.dumps(Timer())) == Timer()  # noqa: S301


def test_a_node_can_be_decorated_with_dataclass():
    @dataclass
    class Decorated(Ticking):
        step: int = 2
        total: int = durable(0)
        seen: list = volatile([])  # noqa: RUF009

        def on_tick(self, t):
            self.total += self.step
            self.seen.append(self.total)

    class Child(Decorated):
        pass

    for cls in (Decorated, Child):
        assert state_after_a_restart(cls) == {"total": 4, "seen": [4]}


def test_a_node_with_slots_is_refused_where_it_is_declared():
    with pytest.raises(DeclarationError, match="Remove `@dataclass`"):

        @dataclass(slots=True)
        class Slotted(Node):
            total: int = durable(0)


class Counting:
    total: int = durable(0)
    seen: list = volatile([])

    def on_tick(self, t):
        self.total += 1
        self.seen.append(self.total)


@pytest.mark.parametrize("bases", [(Counting, Ticking), (Ticking, Counting)])
def test_a_plain_mixin_can_declare_state(bases):
    class Mixed(*bases):
        pass

    class Forgetful(Mixed):
        total: int = volatile(10)

    class Child(Forgetful):
        pass

    assert state_after_a_restart(Mixed) == {"total": 2, "seen": [2]}
    assert state_after_a_restart(Child) == {"total": 11, "seen": [11]}


def test_a_handler_can_have_optional_parameters_or_any_decorator():
    def traced(function):
        return lambda *args, **named: function(*args, **named)  # noqa: PLW0108

    class Flexible(Ticking):
        total: int = durable(0)

        @traced
        def on_start(self):
            super().on_start()

        def on_tick(self, t=None, step=3):
            self.total += step

    assert state_after_a_restart(Flexible) == {"total": 6}

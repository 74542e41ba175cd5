"""No search passes a node that keeps state outside its declared fields."""

from functools import cache, cached_property
from typing import ClassVar

import pytest

from clusterlab import Bounds, Model, Node, Timer, explore, fuzz_model, volatile
from clusterlab.core.errors import DeclarationError, UndeclaredField


class Tick(Timer):
    pass


class Ticker(Node):
    """Calls `remember` at its fifth tick, which the quick check of determinism doesn't examine."""

    ticks: int = volatile(0)

    def on_start(self):
        self.set_timer(Tick(), 10)

    def on_tick(self, t):
        self.ticks += 1
        if self.ticks < 5:
            self.set_timer(t, 10)
        else:
            self.remember()


def model_of(cls):
    return Model([cls("a")], properties=lambda state: True, bounds=Bounds(timers=5))


def leader(self):
    return self.id


@pytest.mark.parametrize(
    "body",
    [
        pytest.param({"leader": cached_property(leader)}, id="cached_property"),
        pytest.param({"leader": cache(leader)}, id="cache"),
        pytest.param({"leader": property(cache(leader))}, id="property of a cache"),
        pytest.param({"__slots__": ("leader",)}, id="slots"),
    ],
)
def test_a_member_that_holds_state_is_refused_even_in_a_mixin(body):
    with pytest.raises(DeclarationError, match=r"leader.*state outside the node's fields"):
        type("Voter", (type("Mixin", (), body), Node), {})


def test_a_cached_function_can_be_static_or_a_setting():
    class Hasher(Node):
        hash_of: object = cache(abs)
        size_of = staticmethod(cache(len))

    assert Hasher("a").size_of("ab") == 2


class WritesToItsDict(Ticker):
    def remember(self):
        vars(self)["seen"] = 1


def test_a_step_that_adds_an_attribute_fails_in_every_search():
    model = model_of(WritesToItsDict)
    for report in (explore(model), fuzz_model(model, range(3))):
        assert "stores self.seen but declares no such field" in report.violation.explanation


def test_an_attribute_from_the_constructor_is_refused():
    class Prepared(Ticker):
        def __post_init__(self):
            object.__setattr__(self, "seen", [])

    with pytest.raises(UndeclaredField, match=r"stores self\.seen"):
        model_of(Prepared)


class UsesItsClass(Ticker):
    _seen: ClassVar[list[int]] = []

    def remember(self):
        self._seen.append(1)


class UsesADefault(Ticker):
    def remember(self, seen=[]):  # noqa: B006 - the mistake under test
        seen.append(1)


@pytest.mark.parametrize("cls", [UsesItsClass, UsesADefault])
def test_the_model_checker_reports_shared_state_that_a_late_step_changes(cls):
    report = explore(model_of(cls))
    assert not report.ok
    assert "seen" in report.determinism_problems[0]

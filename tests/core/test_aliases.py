"""Old names keep working: in calls, in subclasses, in properties, and in stored runs."""

import dataclasses
import inspect
import pickle
from typing import NamedTuple

import pytest
from ray import cloudpickle

from clusterlab.check.explore import explore
from clusterlab.check.properties import always, sometimes
from clusterlab.core.errors import DeclarationError, UndeclaredField
from clusterlab.core.naming.aliases import aliases, aliases_of, formerly
from clusterlab.core.node import Deliver, Message, Node, Timer, restart, step, volatile
from clusterlab.core.trace import Trace
from clusterlab.fuzz.fork import fork
from clusterlab.fuzz.scenario import play_scenario
from clusterlab.fuzz.shrinker.pipeline import minimize_trace
from clusterlab.replay.replay import replay
from clusterlab.sim import Simulation


@formerly("OldStep")
class NewStep(NamedTuple):
    amount: int


@formerly("OldPoke")
class NewPoke(Message):
    step: NewStep


@formerly("OldPokeDue")
class NewPokeDue(Timer):
    pass


@aliases(old_ms="new_ms", old_total="new_total", old_add="new_add", on_old_poke="on_new_poke")
class Poker(Node):
    peer: str = "b"
    new_ms: int = 10
    new_total: int = volatile(0)

    def on_start(self):
        self.set_timer(NewPokeDue(), self.new_ms)

    def on_new_poke_due(self, t):
        self.send(self.peer, NewPoke(NewStep(1)))
        self.set_timer(NewPokeDue(), self.new_ms)

    def on_new_poke(self, src, m):
        self.new_add(*m.step)

    def new_add(self, amount):
        self.new_total += amount


def pair():
    return [Poker("a", peer="b"), Poker("b", peer="a")]


def poked(node):
    return step(node, Deliver("b", NewPoke(NewStep(1)))).node


# --- arguments and fields ---


def test_a_constructor_accepts_the_old_name_and_stores_only_the_new_one():
    node = Poker("a", old_ms=5)
    assert node.old_ms == node.new_ms == restart(node).new_ms == 5
    assert node.configuration() == {"id": "a", "peer": "b", "new_ms": 5}
    assert Poker.old_ms == 10


def test_signatures_show_only_the_new_name():
    assert list(inspect.signature(Poker).parameters) == ["id", "peer", "new_ms"]


def test_state_can_be_assigned_under_the_old_name_but_configuration_cannot():
    node = Poker("a")
    node.old_total += 3
    assert node.state() == {"new_total": 3}
    with pytest.raises(UndeclaredField, match="new_ms"):
        node.old_ms = 1


def test_the_state_of_a_cluster_can_be_indexed_by_old_names_but_lists_only_new_ones():
    sim = Simulation(pair())
    sim.run(100)
    state = sim.state("a")
    assert list(state) == ["new_total"]
    assert state["old_total"] == state.get("old_total") == state["new_total"] > 0
    with pytest.raises(KeyError):
        state["old_ms"]


def test_dataclasses_replace_accepts_the_old_name():
    @aliases(old="new")
    @dataclasses.dataclass(frozen=True)
    class Options:
        new: int = 0

    assert dataclasses.replace(Options(new=1), old=2) == Options(new=2)


# --- subclasses ---


def test_a_subclass_can_declare_fields_under_their_old_names():
    class Child(Poker):
        old_ms: int = 20
        old_total: int = volatile(7)

    class Grandchild(Child):
        pass

    assert (Child("a").new_ms, Child("a").state()) == (20, {"new_total": 7})
    assert (Grandchild("a").old_ms, Grandchild("a", old_ms=30).new_ms) == (20, 30)


def test_a_mixin_can_declare_fields_and_methods_under_their_old_names():
    class Mixin(Node):
        old_ms: int = 20

        def old_add(self, amount):
            self.old_total += amount * self.old_ms

    class Child(Mixin, Poker):
        pass

    assert poked(Child("a")).new_total == 20
    assert poked(Child("a", old_ms=30)).new_total == 30


def test_declaring_both_names_is_an_error():
    with pytest.raises(DeclarationError, match="old_ms is the old name of new_ms"):

        class Child(Poker):
            old_ms: int = 20
            new_ms: int = 30


def test_overrides_under_either_name_form_one_chain():
    class Doubling(Poker):
        def old_add(self, amount):
            super().old_add(2 * amount)

    class Tripling(Doubling):
        def new_add(self, amount):
            super().new_add(3 * amount)

    class Twice(Tripling):
        def on_old_poke(self, src, m):
            super().on_old_poke(src, m)
            self.old_add(1)

    assert poked(Twice("a")).new_total == 12


def test_an_unrelated_node_can_handle_a_message_under_its_old_name():
    class Listener(Node):
        heard: bool = volatile(False)

        def on_old_poke(self, src, m):
            self.heard = True

    assert poked(Listener("a")).heard


def test_a_subclass_from_a_notebook_keeps_its_aliases_in_another_process():
    class Child(Poker):
        old_ms: int = 20

        def old_add(self, amount):
            super().old_add(self.old_ms)

    copied = pickle.loads(cloudpickle.dumps(Child))  # noqa: S301 - our own bytes
    assert poked(copied("a", old_ms=5)).old_total == 5


def test_aliases_are_inherited_and_added_to():
    @aliases(partner="peer")
    class Child(Poker):
        pass

    assert aliases_of(Child) == {**aliases_of(Poker), "partner": "peer"}
    assert Child("a", partner="c", old_ms=1).configuration() == {
        "id": "a",
        "peer": "c",
        "new_ms": 1,
    }


# --- the model checker ---


@pytest.mark.parametrize("declared", ["old_total", "new_total"])
def test_a_property_can_read_old_names(declared):
    small = always("Small", lambda w: w["a"].old_total < w["a"].old_ms // 5, reads=(declared,))
    assert explore(pair(), properties=small, timers=2).verdict == "violated"


def test_timer_budgets_and_message_filters_accept_old_names():
    in_flight = sometimes("InFlight", lambda w: bool(w.messages), reads=(), messages=("OldPoke",))
    old, new = (
        explore(pair(), properties=in_flight, timers={name: 2}, network="fifo", states_max=1000)
        for name in ("OldPokeDue", "NewPokeDue")
    )
    assert old.states == new.states < 1000
    assert not old.never


# --- stored traces and scenarios ---


@pytest.fixture
def old_lines():
    sim = Simulation(pair())
    sim.run(100)
    sim.trace._has_origins = False
    lines = [line.replace('"New', '"Old') for line in sim.trace.lines()]
    assert all(f'"{name}"' in "".join(lines) for name in ("OldStep", "OldPoke", "OldPokeDue"))
    return lines


def test_an_old_trace_is_saved_again_unchanged(old_lines):
    assert list(Trace.parse(old_lines).lines()) == old_lines


def test_an_old_trace_replays(old_lines):
    replayed = replay(Trace.parse(old_lines), pair())
    assert not replayed.disagreements
    assert replayed.nodes["a"].new_total > 0


def test_an_old_trace_can_be_pickled(old_lines):
    trace = pickle.loads(pickle.dumps(Trace.parse(old_lines)))  # noqa: S301 - our own bytes
    assert list(trace.lines()) == old_lines


def test_an_old_trace_can_be_forked(old_lines):
    trace = Trace.parse(old_lines)
    sim = fork(trace, pair(), at=len(trace) // 2)
    sim.run(100)
    assert sim.state("a")["new_total"] > 10


def test_an_old_trace_can_be_minimized(old_lines):
    small = always("Small", lambda w: w["a"].new_total < 2)
    assert minimize_trace(Trace.parse(old_lines), pair(), [small]).property == "Small"


def test_an_old_scenario_plays():
    unpoked = always("Unpoked", lambda w: w["b"].new_total == 0)
    played = play_scenario("nodes a b\nfire a OldPokeDue\ndeliver a b OldPoke\n", pair(), [unpoked])
    assert played.violation.property == "Unpoked"

"""Each kind of determinism problem is reported with its handler and a fix."""

import datetime as dt
import os
import random
import time
from collections import OrderedDict, deque
from dataclasses import dataclass, field
from functools import wraps
from random import Random
from typing import Any, ClassVar

import pytest

from clusterlab import Raft, explore
from clusterlab.check.determinism import check_determinism, find_problems, quick_determinism_check
from clusterlab.core.errors import HandlerRaised, ScenarioError, UnknownName
from clusterlab.core.node import (
    Deliver,
    Message,
    Node,
    NodeId,
    Start,
    durable,
    volatile,
)
from clusterlab.protocols.paxos import Propose, paxos_cluster


class Poke(Message):
    pass


class Carry(Message):
    what: Any


POKE = [("n1", Deliver("n2", Poke()))]


# ---- the order of containers ---------------------------------------------------------------------


class SetOrder(Node):
    friends: set[str] = volatile({"x", "y", "z"})

    def on_poke(self, src: NodeId, m: Poke) -> None:
        for friend in self.friends - {"y"}:
            self.send(friend, Poke())


class SetPop(Node):
    free: set[int] = durable({1, 2, 3})
    mine: int = durable(0)

    def on_poke(self, src: NodeId, m: Poke) -> None:
        self.mine = self.free.pop()


@dataclass
class Seen:
    names: set[str]
    votes: dict[str, int] = field(default_factory=dict)


class SortsFirst(Node):
    friends: set[str] = volatile({"x", "y", "z"})
    votes: dict[str, int] = volatile({"x": 1, "y": 1})
    best: str = volatile("")

    def on_poke(self, src: NodeId, m: Poke) -> None:
        self.broadcast(Poke(), self.friends | {"w"})
        for friend in sorted(self.friends - {"y"}):
            self.send(friend, Poke())
        self.friends.add(src)
        self.votes[src] = len(self.friends)
        self.best = max(self.votes, key=lambda name: (self.votes[name], name))
        self.note("votes", tuple(sorted(self.votes.items())))


def test_dependence_on_set_order_is_reported() -> None:
    (problems,) = check_determinism(SetOrder, POKE)
    assert (problems.cause, problems.node, problems.handler) == ("set order", "SetOrder", "on_poke")
    assert str(problems) == (
        "SetOrder.on_poke depends on the iteration order of a set, which can differ between "
        "processes: one order produces Send(dst='x', msg=Poke()), and another produces "
        "Send(dst='z', msg=Poke()). Iterate over sorted(...) instead."
    )


class Vote(Message):
    colour: str


class Voter(Node):
    colour: str

    def on_start(self) -> None:
        self.send("judge", Vote(self.colour))


def three_voters() -> list[Node]:
    return [Voter(f"v{n}", colour=color) for n, color in enumerate(("red", "green", "blue"))]


@pytest.mark.parametrize("empty", [list, set, dict, deque, bytearray, OrderedDict])
def test_a_dict_of_empty_containers_is_not_reported(empty: Any) -> None:
    def add(self: Any, src: NodeId, m: Poke) -> None:
        match self.outbox["n2"]:
            case dict() as items:
                items[len(items)] = 1
            case set() as items:
                items.add(len(items))
            case items:
                items.append(1)

    kind = pokes(add, outbox=volatile({"n2": empty(), "n3": empty()}))
    assert check_determinism(kind, POKE) == []


class Reseeded:
    """Like NumPy's generator, a copy of it is seeded at random before its state is restored."""

    def __init__(self) -> None:
        self.seed = os.urandom(4)

    def __reduce__(self) -> tuple[Any, ...]:
        return Reseeded, (), vars(self)


def test_only_the_grader_refuses_an_object_that_one_field_refers_to_twice() -> None:
    kind = pokes(lambda self, src, m: None, jobs=durable([[]] * 2))
    assert check_determinism(kind, POKE) == []
    (problem,) = find_problems([kind("n1")], POKE[:1], (), 1, is_graded=True)
    assert "two places in self.jobs" in problem.message


def test_randomness_in_the_copying_of_a_value_is_not_reported() -> None:
    kind = pokes(lambda self, src, m: None, generator=durable(Reseeded()))
    assert check_determinism(kind, POKE) == []


def test_a_node_that_sorts_and_follows_the_node_contract_is_clean() -> None:
    assert check_determinism(SortsFirst, POKE * 3) == check_determinism(UsesNodeApi, POKE) == []


# ---- clocks, chance, hashes ----------------------------------------------------------------------


class Clock(Node):
    def on_poke(self, src: NodeId, m: Poke) -> None:
        self.note("now", int(time.monotonic()) * 0)


def roll() -> int:
    """Draw a number, in a function of its own, to show that the check finds it there."""
    return random.randint(1, 1)


class UsesNodeApi(Node):
    def on_poke(self, src: NodeId, m: Poke) -> None:
        self.note("now", (self.now_ms, self.choose([1, 2]), Random(7).random()))


# ---- globals, sharing ----------------------------------------------------------------------------

count = 0
seen: list[str] = []


class Global(Node):
    def on_poke(self, src: NodeId, m: Poke) -> None:
        global count  # noqa: PLW0603 - that is the mistake
        count += 1


class ChangesClassAttribute(Node):
    total = 0

    def on_poke(self, src: NodeId, m: Poke) -> None:
        type(self).total += 1


class Box:
    """A mutable object that is hashable, by its identity only."""

    def __init__(self) -> None:
        self.content = 0


class MutatesMessage(Node):
    def on_carry(self, src: NodeId, m: Carry) -> None:
        object.__setattr__(m, "what", 2)


class StoresMessageValue(Node):
    log: tuple[Any, ...] = durable(())

    def on_poke(self, src: NodeId, m: Poke) -> None:
        self.log = (*self.log, [])


class AliasesTwoFields(Node):
    a: list[int] = durable([])
    b: list[int] = durable([])

    def on_poke(self, src: NodeId, m: Poke) -> None:
        self.a = self.b = [1]


def test_modifying_a_message_is_reported() -> None:
    (problems, *_) = check_determinism(MutatesMessage, [("n1", Deliver("n2", Carry(1)))])
    assert (problems.cause, problems.handler) == ("sharing", "on_carry")
    assert "modifies the message that it received" in problems.message


class Memory(Node):
    shared: Any = None

    def on_poke(self, src: NodeId, m: Poke) -> None:
        self.shared.content += 1
        self.note("count", self.shared.content)


def test_a_nondeterministic_step_is_reported() -> None:
    problems = check_determinism([Memory("n1", shared=Box())], POKE)
    assert [f.cause for f in problems] == ["outside"]


# ---- restarts, state -----------------------------------------------------------------------------


class CountsRestarts(Node):
    lives: int = durable(0)

    def on_start(self) -> None:
        self.lives += 1


def test_a_node_may_count_its_restarts() -> None:
    assert check_determinism(CountsRestarts) == []


class StoresUnhashable(Node):
    kept: Any = volatile(None)

    def on_poke(self, src: NodeId, m: Poke) -> None:
        self.kept = [(n for n in ())]


NAMES: dict[str, Any] = {"seen": volatile(Seen({"x", "y"}, {"x": 1, "y": 1}))}


def pokes(body: Any, **fields: Any) -> type[Node]:
    """A node class with these fields, whose handler of a poke is `body`."""
    members = {"__annotations__": dict.fromkeys(fields, Any), **fields, "on_poke": body}
    return type("Poked", (Node,), members)


def bucket_of(key):
    return hash(key) * 0


def decorated(method):
    return wraps(method)(lambda self, src, m: method(self, src, m=m))


NONDETERMINISTIC: list[tuple[type[Node], str, str]] = [
    (SetPop, "set order", "depends on the iteration order of a set"),
    (pokes(lambda self, src, m: self.send(next(iter(self.peers)), m), peers=frozenset("xy")),
     "set order", "depends on the iteration order of a set"),
    (pokes(lambda self, src, m: self.send(next(iter(self.seen.names)), m), **NAMES),
     "set order", "depends on the iteration order of a set"),
    (Clock, "clock", "reads the wall clock with time.monotonic()"),
    (pokes(lambda self, src, m: self.note("year", dt.datetime.now().year * 0)),  # noqa: DTZ005
     "clock", "reads the wall clock with datetime.now()"),
    (pokes(lambda self, src, m: self.note("rolled", roll())),
     "chance", "gets randomness from the random module"),
    (pokes(lambda self, src, m: self.note("rolled", len(os.urandom(4)))),
     "chance", "gets randomness from urandom()"),
    (pokes(lambda self, src, m: self.note("bucket", hash(src) * 0)),
     "hash", "calls hash(), whose result differs"),
    (pokes(lambda self, src, m: self.note("bucket", bucket_of(src))),
     "hash", "calls hash(), whose result differs"),
    (Global, "globals", "changes the global count, which all nodes share"),
    (pokes(lambda self, src, m: seen.append(src)),
     "globals", "changes the global seen, which all nodes share"),
    (pokes(decorated(Global.on_poke)), "globals", "changes the global count, which all nodes"),
    (ChangesClassAttribute, "globals", "changes the class attribute total, which all nodes share"),
    (AliasesTwoFields, "sharing", "stores the same list in both self.a and self.b"),
    (pokes(lambda self, src, m: self.send(src, Carry(n for n in ()))), "state", "can't be copied"),
    (StoresUnhashable, "state", "can't be hashed"),
]  # fmt: skip


@pytest.mark.parametrize(
    ("kind", "cause", "expected"), NONDETERMINISTIC, ids=lambda problem: str(problem)[:40]
)
def test_each_problem_is_reported_with_its_handler(
    kind: type[Node], cause: str, expected: str
) -> None:
    (problems,) = [
        problems for problems in check_determinism(kind, POKE) if problems.cause == cause
    ]
    assert problems.message.startswith(f"{kind.__name__}.on_poke")
    assert expected in problems.message


@pytest.mark.parametrize(
    "kind",
    [
        StoresMessageValue,
        pokes(lambda self, src, m: self.send("elsewhere", Carry(Box()))),
        pokes(lambda self, src, m: self.note("seen", self.seen), **NAMES),
        pokes(lambda self, src, m: self.note("log", self.log), log=durable([1])),
        pokes(lambda self, src, m: setattr(self, "a", self.b), a=volatile([]), b=durable([1])),
    ],
)
def test_mutable_values_that_the_engines_copy_are_not_reported(kind: type[Node]) -> None:
    assert check_determinism(kind, POKE) == []


class Starter(Node):
    """A node that depends on the iteration order of a set when it sends messages."""

    friends: frozenset[str] = frozenset(("a", "b"))

    def on_start(self) -> None:
        for friend in self.friends:
            self.send(friend, Poke())

    def on_poke(self, src: NodeId, m: Poke) -> None:
        pass


@dataclass
class WithClassVariable:
    """A record whose class has a list for all."""

    limits: ClassVar[list[int]] = [1]
    value: int


def test_class_variables_are_not_part_of_a_value() -> None:
    fields: dict[str, Any] = {
        "kept": volatile([WithClassVariable(1), WithClassVariable(2)]),
        "made": WithClassVariable,
        "names": volatile({"x"}),
    }
    nodes = pokes(
        lambda self, src, m: self.kept.append(WithClassVariable(len(self.names))), **fields
    )
    assert check_determinism(nodes, POKE) == []


def test_a_search_reports_determinism_problems() -> None:
    report = explore([Starter("a"), Starter("b")])
    assert report.verdict == "holds"
    assert not report.ok
    (message,) = report.determinism_problems
    assert f"Determinism problem: {message}" in str(report)
    assert message.startswith("Starter.on_start depends on the iteration order of a set")
    assert explore([Starter("a"), Starter("b")], check_determinism=False).ok


def test_the_quick_check_covers_each_handler_but_not_restarts() -> None:
    assert quick_determinism_check(Raft.group(5)) == ()
    assert quick_determinism_check([*paxos_cluster()], [("p1", Propose("x"))]) == ()
    assert quick_determinism_check([CountsRestarts("n1")]) == ()
    assert quick_determinism_check([Raising("n1"), Poker("n2", friend="n1")]) == ()
    (message,) = quick_determinism_check([Clock("n1"), Poker("n2", friend="n1")])
    assert "Clock.on_poke reads the wall clock" in message


class Poker(Node):
    friend: str

    def on_start(self) -> None:
        self.send(self.friend, Poke())


def test_invalid_arguments_get_a_clear_error() -> None:
    with pytest.raises(ScenarioError, match="needs configuration"):
        check_determinism(Raft)
    with pytest.raises(UnknownName, match=r"no cause 'clocks'.*Did you mean clock"):
        check_determinism(SortsFirst, ignore=["clocks"])
    with pytest.raises(UnknownName, match="no node 'n7'"):
        check_determinism(SortsFirst, [("n7", Start())])


class Raising(Node):
    def on_poke(self, src: NodeId, m: Poke) -> None:
        raise RuntimeError("no")


def test_an_exception_in_a_handler_propagates() -> None:
    with pytest.raises(HandlerRaised, match="raised RuntimeError"):
        check_determinism(Raising, POKE)

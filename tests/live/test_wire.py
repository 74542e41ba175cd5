"""Messages as bytes: every class finds its twin, by number, by name, or by travelling whole."""

import dataclasses
import subprocess
import sys
from enum import Enum
from pathlib import Path
from typing import NamedTuple

import pytest

from clusterlab import Client, Message, Node, Put, Timer, durable, volatile
from clusterlab._runtime.shipping import dumps_by_value
from clusterlab.live.wire import Wire, vocabulary
from clusterlab.protocols.client import Request
from clusterlab.protocols.convergent import Rumor

ROOT = Path(__file__).parents[2]


class Spot(NamedTuple):
    x: int
    y: str | None = None


class Way(Enum):
    UP = (0, 1)


class Move(Message):
    to: Spot
    by: tuple[int, ...] = ()


class Tick(Timer):
    pass


class Walker(Node):
    at: Spot = durable(Spot(0))

    def on_move(self, src: str, m: Move) -> None:
        self.at = m.to


def test_messages_and_named_tuples_round_trip() -> None:
    wire = Wire(vocabulary([Walker("w")]))
    value = [Move(Spot(1, "a"), (1, 2)), Tick(), Way.UP, {Spot(2): {3, 4}}, ("x", None, 1.5)]
    back = wire.loads(wire.dumps(value))
    assert back == value
    assert type(back[0]) is Move
    assert type(back[0].to) is Spot
    assert hash(back[0]) == hash(value[0])
    data = wire.dumps(Move(Spot(1)))
    assert b"Move" not in data, "a class is a number on the wire"
    assert len(data) < 150


def test_the_vocabulary_includes_the_nodes_classes_and_registered_classes() -> None:
    class Held(NamedTuple):
        number: int

    class Keeper(Node):
        held: tuple[Held, ...]

    classes = vocabulary([Keeper("k", held=(Held(1),))])
    assert {Held, Move, Put} <= set(classes)
    assert Spot in vocabulary([Walker("w")])


def test_a_class_with_the_same_name_and_fields_maps_to_the_listed_one() -> None:
    """After a cell was run again, the new class's messages are the old cluster's."""

    def cell() -> type[Message]:
        class Rerun(Message):
            number: int

        return Rerun

    first, again = cell(), cell()
    wire = Wire([first])
    back = wire.loads(wire.dumps(again(7)))
    assert type(back) is first
    assert back == first(7)


def test_an_unlisted_class_is_sent_by_value() -> None:
    class Late(Message):
        number: int

    class Pair(NamedTuple):
        a: int
        b: int

    class Color(Enum):
        RED = 1

    @dataclasses.dataclass
    class Tally:
        votes: set[str]

    back = Wire().loads(Wire().dumps([Late(1), Late(2), Pair(3, 4), Color.RED, Tally({"n2"})]))
    assert [type(item).__name__ for item in back] == ["Late", "Late", "Pair", "Color", "Tally"]
    assert (back[0].number, back[2].b, back[3].name) == (1, 4, "RED")
    assert type(back[0]) is type(back[1])
    back[4].votes.add("n3")
    assert dataclasses.asdict(back[4]) == {"votes": {"n2", "n3"}}


def test_a_class_with_the_same_name_and_other_fields_is_distinct() -> None:
    class Old(Message):
        a: int

    old = Old

    class Old(Message):  # type: ignore[no-redef]
        b: int

    back = Wire([old]).loads(Wire([old]).dumps(Old(5)))
    assert back.b == 5


def test_later_classes_are_appended_so_that_numbers_are_stable() -> None:
    class Later(Message):
        n: int

    here, there = Wire([Spot]), Wire([Spot])
    assert here.learn([Spot, Later]) == [Later]
    assert here.learn([Later]) == []
    there.learn([Later])
    assert there.loads(here.dumps((Spot(1), Later(2)))) == (Spot(1), Later(2))


ELSEWHERE = """
import dataclasses, pickle, sys
classes, node = pickle.load(sys.stdin.buffer)
from clusterlab.core.node import Deliver, Fire, restart, step
from clusterlab.live.wire import Wire
wire = Wire(classes)
Ask, Pair, Wake = map({c.__name__: c for c in classes[::-1]}.get, ("Ask", "Pair", "Wake"))
after, effects = step(node, Deliver("x", Ask(Pair(1))))
assert "Save(values={'pairs': Splice(keep=0, items=(Pair(a=1, b='b'),))})" in str(effects)
assert [*after.state()] == ["seen", "pairs", "friends"], after.state()
after, effects = step(after, Fire(Wake()))
again = restart(after)
assert (again.seen, again.pairs, again.limit, again.friends) == (3, (Pair(1),), 7, {})
try:
    Ask(Pair(1)).more = 1
except dataclasses.FrozenInstanceError:
    sys.stdout.buffer.write(wire.dumps(Ask(Pair(9))))
"""


@pytest.mark.long
def test_unimportable_classes_work_in_another_process() -> None:
    class Pair(NamedTuple):
        a: int
        b: str = "b"

    class Ask(Message):
        pair: Pair
        more: tuple[int, ...] = ()

    class Wake(Timer):
        number: int = 3

    class Base(Node):
        limit: int = 5
        seen: int = durable(0)
        friends: dict = volatile({})

        def on_wake(self, t: Wake) -> None:
            self.seen += t.number

    class Derived(Base):
        pairs: tuple = durable(())

        def on_ask(self, src: str, m: Ask) -> None:
            self.pairs += (m.pair,)
            self.set_timer(Wake(), (1, 2))
            self.send(src, Ask(Pair(self.limit), (1,)))

    node = Derived("n1", limit=7)
    wire = Wire(vocabulary([node]))
    shipped = dumps_by_value((wire.classes, node))
    command = [sys.executable, "-c", ELSEWHERE]
    done = subprocess.run(command, input=shipped, cwd=ROOT, capture_output=True, check=False)
    assert done.returncode == 0, done.stderr.decode()
    assert wire.loads(done.stdout) == Ask(Pair(9))


def test_a_joining_client_does_not_make_the_servers_import_other_protocols() -> None:
    classes = vocabulary([Client("c", servers=("n1",))], is_joining=True)
    assert Request in classes
    assert Rumor not in classes

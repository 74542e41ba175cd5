"""Nodes never share a mutable initial value, with each other or across a crash."""

import logging
import threading
from collections import deque
from dataclasses import dataclass, field

import pytest

from clusterlab import Message, Node, durable, explore, volatile
from clusterlab.core.errors import DeclarationError
from clusterlab.core.node import Deliver, Save, restart, step
from clusterlab.core.values import decode, encode, equal
from clusterlab.sim import Simulation


class Plain:
    def __init__(self):
        self.data = {}


class Hashable(Plain):
    def __hash__(self):
        return 0


@dataclass
class WithHiddenState:
    size: int = 0

    def __post_init__(self):
        self.data = {}


@dataclass
class Record:
    data: object = field(default_factory=dict)


@dataclass(frozen=True)
class Frozen:
    data: object


class Enqueue(Message):
    pass


class Queues(Node):
    in_memory: deque = volatile(deque(maxlen=2))
    on_disk: deque = durable(deque())

    def on_start(self):
        if self.id == "a" and not self.on_disk:
            self.send("a", Enqueue())

    def on_enqueue(self, src, m):
        self.in_memory.append(1)
        self.on_disk.append(1)


@pytest.mark.parametrize("declare", [volatile, durable])
@pytest.mark.parametrize(
    "initial", [(n for n in ()), [threading.Lock()], Record(threading.Event())]
)
def test_a_value_that_cannot_be_copied_is_refused_when_it_is_declared(declare, initial):
    with pytest.raises(DeclarationError, match=r"invalid initial value\. .* can't be copied"):
        declare(initial)


@pytest.mark.parametrize(
    "initial",
    [Record(), Hashable(), Record(deque([[]])), Plain(), WithHiddenState(), Frozen({})],
    ids=lambda value: type(value).__name__,
)
def test_each_node_and_each_restart_gets_its_own_copy(initial):
    class Server(Node):
        store: object = volatile(initial)

    first, second = Server("a"), Server("b")
    stores = (initial, first.store, second.store, restart(first).store)
    assert len({id(store.data) for store in stores}) == len(stores)


def test_a_store_without_volatile_or_durable_is_refused():
    with pytest.raises(DeclarationError, match=r"write `store: Plain = volatile\(Plain\(\)\)`"):

        class Server(Node):
            store: Plain = Plain()


def test_a_logger_is_accepted_as_configuration():
    class Server(Node):
        logger: logging.Logger = logging.getLogger("server")

    assert Server("a").logger.name == "server"


def test_a_deque_belongs_to_one_node_and_survives_a_crash_only_if_durable():
    sim = Simulation([Queues("a"), Queues("b")])
    sim.run(100)
    assert sim.state("a") == {"in_memory": deque([1]), "on_disk": deque([1])}
    assert sim.state("b") == {"in_memory": deque(), "on_disk": deque()}
    sim.kill("a")
    sim.restart("a")
    assert sim.state("a") == {"in_memory": deque(), "on_disk": deque([1])}


def test_a_change_inside_a_durable_deque_is_saved():
    before = Queues("a")
    _, effects = step(before, Deliver("a", Enqueue()))
    assert effects == (Save({"on_disk": deque([1])}),)
    assert not before.on_disk


def test_the_model_checker_tells_deques_apart():
    report = explore([Queues("a")], network="multiset")
    assert (report.ok, report.states) == (True, 2)


def test_a_deque_keeps_its_limit_in_a_trace():
    queue = deque([1, (2, 3)], maxlen=4)
    assert equal(decode(encode(queue), {}), queue)
    assert not equal(queue, deque(queue))

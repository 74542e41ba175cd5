"""An object that one field refers to twice stays one object, as it does in plain Python."""

import copy
from collections import OrderedDict, defaultdict, deque
from dataclasses import dataclass, field
from random import Random
from typing import Any

import networkx as nx
import pytest

from clusterlab import (
    BadValue,
    Bounds,
    Cluster,
    Faults,
    Message,
    Model,
    Node,
    Timer,
    Trace,
    always,
    durable,
    explore,
    fuzz_model,
    volatile,
)
from clusterlab.core.node import restart
from clusterlab.core.values import decode, encode, equal
from clusterlab.replay.replay import replay
from clusterlab.views import save_html
from tests.effort import scaled

STEPS = 14


@dataclass
class Job:
    parts: list = field(default_factory=list)


class Link:
    def __init__(self):
        self.next = None


class Pickled:
    """Has its own way to be pickled, like the views of a networkx graph."""

    def __init__(self):
        self.next = None

    def __getstate__(self):
        return {"kept": self.next}

    def __setstate__(self, state):
        self.next = state["kept"]


MAKERS = (
    *(list, dict, deque, OrderedDict, Job, Link, Pickled),
    lambda: defaultdict(list),
    lambda: [[n] for n in range(40)],
    lambda: {n: [n] for n in range(40)},
)


def children(value):
    if isinstance(value, dict):
        return list(value.values())
    if isinstance(value, list | tuple | deque):
        return list(value)
    return list(getattr(value, "__dict__", {}).values())


def describe(value, numbers):
    """Describe a value and which of its parts are one object, without clusterlab's help."""
    if value is None or isinstance(value, int):
        return value
    if not isinstance(value, tuple):
        if id(value) in numbers:
            return f"#{numbers[id(value)]}"
        numbers[id(value)] = len(numbers)
    name = type(value).__name__.removeprefix("Tracked").lower()
    keys = list(value) if isinstance(value, dict) else None
    return name, keys, [describe(child, numbers) for child in children(value)]


def pick(value, random):
    """Walk down from a value, with ordinary reads, and return a mutable object."""
    for _ in range(random.randrange(4)):
        if isinstance(value, dict | list | tuple | deque) and value:
            keys = list(value) if isinstance(value, dict) else range(len(value))
            child = value[random.choice([*keys[:2], keys[-1]])]
        else:
            child = next(iter(children(value)), None)
        value = value if child is None or isinstance(child, int) else child
    return value[0] if isinstance(value, tuple) else value


def put(target, item, random):
    target = target.parts if isinstance(target, Job) else target
    if isinstance(target, dict):
        target[random.randrange(3)] = item
    elif isinstance(target, Link | Pickled):
        target.next = item
    elif target and random.random() < 0.5:
        target[0] = item
    else:
        target.append(item)


def initial(seed):
    shared = [1]
    return [{}, [[n] for n in range(40)], {n: [1] for n in range(40)}, ([],), [shared, shared]][
        seed % 5
    ]


def changed(root, seed, step):
    """Add a reference, a new object or a number, or replace an object with an equal one."""
    random = Random(f"{seed} {step}")
    target, other = pick(root, random), pick(root, random)
    item = random.choice([other, other, random.choice(MAKERS)(), step, step, [1]])
    if isinstance(root, tuple) and not isinstance(item, int) and random.random() < 0.3:
        return (*root, item)
    put(target, item, random)
    return root


class Next(Timer):
    pass


def node_for(seed):
    class Keeper(Node):
        root: Any = durable(initial(seed))
        done: int = durable(0)

        def on_start(self):
            self.set_timer(Next(), 10)

        def on_next(self, t):
            if self.done < STEPS:
                self.root = changed(self.root, seed, self.done)
                self.done += 1
                self.set_timer(Next(), 10)

    return Keeper("a")


def in_plain_python(seed):
    """The description of the value after each number of steps."""
    root = copy.deepcopy(initial(seed))
    found = [describe(root, {})]
    for step in range(STEPS):
        root = changed(root, seed, step)
        found.append(describe(root, {}))
    return found


def run_with_crashes(seed, engine, crashes):
    expected = in_plain_python(seed)
    with Cluster([node_for(seed)], engine=engine) as cluster:
        for count in crashes:
            cluster.run_until(lambda count=count: cluster.state("a")["done"] >= count, 60_000)
            cluster.kill("a")
            on_disk = cluster.state("a")
            assert describe(on_disk["root"], {}) == expected[on_disk["done"]]
            cluster.restart("a")
    return cluster.trace, expected[-1]


@pytest.mark.parametrize("seed", range(scaled(40)))
def test_the_disk_a_saved_trace_and_the_model_checker_agree_with_plain_python(seed, tmp_path):
    trace, expected = run_with_crashes(
        seed, "sim", range(STEPS % (1 + seed % 4), STEPS + 1, 1 + seed % 4)
    )
    loaded = Trace.load(trace.save(tmp_path / "run.jsonl"))
    assert loaded.digest() == trace.digest()
    replayed = replay(loaded, [node_for(seed)])
    assert replayed.ok, str(replayed)[:1000]
    assert describe(restart(replayed.nodes["a"], replayed.disks["a"]).root, {}) == expected
    if seed < 5:
        agrees = always(
            "Agrees", lambda s: s["a"].done < STEPS or describe(s["a"].root, {}) == expected
        )
        model = Model([node_for(seed)], properties=agrees, bounds=Bounds(timers=STEPS, crashes=1))
        explore(model, check_determinism=False).require()


@pytest.mark.ray
@pytest.mark.extra
@pytest.mark.parametrize("seed", range(5))
def test_ray_agrees_with_plain_python(seed):
    run_with_crashes(seed, "live", (STEPS // 2, STEPS))


@pytest.mark.parametrize("seed", range(10))
def test_a_value_is_encoded_alike_even_if_its_classes_are_unknown(seed):
    root = copy.deepcopy(initial(seed))
    for step in range(2 * STEPS):
        root = changed(root, seed, step)
    decoded = decode(encode(root), {})
    assert encode(decoded) == encode(root)
    assert equal(decoded, decode(encode(root), {}))
    assert repr(decoded)


@pytest.mark.long
@pytest.mark.parametrize("seed", [0, 4])
def test_the_views_and_the_diagnosis_describe_such_a_value(seed, tmp_path):
    unfinished = always("Unfinished", lambda state: state["a"].done < STEPS)
    report = explore(Model([node_for(seed)], properties=unfinished, bounds=Bounds(timers=STEPS)))
    assert "root" in str(report) + str(report.diagnose())
    save_html(report.trace, tmp_path / "counterexample.html")
    save_html(run_with_crashes(seed, "sim", [STEPS])[0], tmp_path / "run.html")


class Edges(Message):
    graph: Any


@pytest.mark.long
@pytest.mark.extra(except_for=["durable"])
@pytest.mark.parametrize("kind", [durable, volatile])
def test_a_networkx_graph_works_in_a_field_and_in_a_message(kind, tmp_path):
    class Detector(Node):
        waits_for: nx.DiGraph = kind(nx.DiGraph())
        cycles: int = durable(0)

        def on_start(self):
            self.set_timer(Next(), 10)

        def on_next(self, t):
            if (count := len(self.waits_for.edges)) < 2:
                self.waits_for.add_edge(count, count + 1, weight=1)
                self.send("a", Edges(self.waits_for))
                self.set_timer(Next(), 10)

        def on_edges(self, src, m):
            m.graph.add_edge(len(m.graph.edges), 0)
            self.cycles = len(list(nx.simple_cycles(m.graph)))

    cluster = Cluster([Detector("a")], engine="sim")
    cluster.run(15)
    cluster.kill("a")
    cluster.restart("a")
    cluster.run(100)
    graph = cluster.state("a")["waits_for"]
    assert (list(graph.in_edges), cluster.state("a")["cycles"]) == ([(0, 1), (1, 2)], 1)
    assert graph.succ[0][1] is graph.pred[1][0]
    assert replay(cluster.trace, [Detector("a")]).ok
    assert Trace.load(cluster.trace.save(tmp_path / "run.jsonl")).digest() == cluster.trace.digest()
    model = Model(
        [Detector("a")],
        properties=always("Acyclic", lambda s: nx.is_directed_acyclic_graph(s["a"].waits_for)),
        faults=Faults(fault_phase_ms=200),
        bounds=Bounds(timers=3, crashes=1, network="multiset"),
    )
    explore(model).require()
    fuzz_model(model, range(1)).require()


def test_a_message_refuses_a_list_that_contains_itself():
    class Sender(Node):
        def on_start(self):
            ring = []
            ring.append(ring)
            self.send("a", Edges(ring))

    with pytest.raises(BadValue, match=r"contains itself.* Use IDs"):
        Cluster([Sender("a")], engine="sim")

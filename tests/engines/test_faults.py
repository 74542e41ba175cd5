"""Every fault class must be known everywhere. A failure here names the place that you missed."""

import re
from dataclasses import dataclass, make_dataclass, replace
from functools import partial
from pathlib import Path
from random import Random
from typing import get_args
from unittest import mock

import pytest

from clusterlab import (
    Cluster,
    Faults,
    Message,
    Model,
    Network,
    Node,
    NodeError,
    Timer,
    Trace,
    always,
    durable,
    explore,
    exports,
)
from clusterlab.core import faults
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.errors import BadFault, UnknownName
from clusterlab.core.trace_events import EVENT_KINDS
from clusterlab.fuzz import play_scenario, run_seed, shrink_run
from clusterlab.fuzz.nemesis import ALL_FAULT_TYPES, draw_disk_corruption, draw_schedule
from clusterlab.replay.reconstruct import Reconstruction
from clusterlab.replay.replay import replay
from clusterlab.sim.world import World
from clusterlab.views.records import record
from clusterlab.views.state import State
from tests.engines.counting import Count, Fail, pair
from tests.event_types import type_errors

ROOT = Path(__file__).parents[2]

EXAMPLES = [
    faults.HoldMessage(0),  # the number is replaced by that of a message in flight
    faults.DuplicateMessage(0),
    faults.ReleaseMessage(0),
    faults.DropMessage(0),
    faults.Partition((("a",), ("b",))),
    faults.Isolate("a"),
    faults.Heal(),
    faults.Link("a", "b", delay_ms=(1, 2), loss=0.2, duplicate=0.5, reorder=0.5),
    faults.Skew("a", 100, 1.5),
    faults.Pause("b"),
    faults.Resume("b"),
    faults.CorruptDisk("a", "log", 0),
    faults.DiskLies("a"),
    faults.Kill("a"),
    faults.Restart("a"),
]
"""One fault of each class, in an order in which each one has an effect."""

CANNOT_BE_UNDONE = {"corrupt_disk", "drop_message", "duplicate_message"}
NOT_IN_A_MENU = {
    "corrupt_disk",  # it needs the name of a field
    *("partition", "heal"),  # these have their own tool and button
}
NOT_IN_SCHEDULES = {
    "disk_lies",  # no protocol tolerates it
    *("hold_message", "release_message", "drop_message", "duplicate_message"),  # they need a run
}

CLASSES = [cls for cls in faults.FAULT_CLASSES.values() if cls.__module__ == faults.__name__]
each_class = pytest.mark.parametrize("cls", CLASSES, ids=lambda cls: cls.kind)


def example_of(cls):
    found = [fault for fault in EXAMPLES if type(fault) is cls]
    assert found, "Add an example to EXAMPLES in this file."
    return found[0]


def test_the_type_checker_knows_every_kind():
    assert sorted(get_args(faults.FaultKind)) == sorted(cls.kind for cls in CLASSES)


@each_class
def test_the_class_describes_and_undoes_its_faults(cls):
    fault, active = example_of(cls), faults.ActiveFaults()
    active.add(faults.Isolate("b"))
    assert cls.describe is not faults.Fault.describe
    assert bool(fault.undo(active)) != (cls.kind in CANNOT_BE_UNDONE)
    assert fault.affected_node is None or cls.applies_to


@each_class
def test_clusters_have_a_method(cls):
    class Recorder:
        def apply(self, fault):
            return fault

    fault = example_of(cls)
    method, values = getattr(BaseCluster, cls.kind), vars(fault)
    if cls is faults.Partition:
        assert method(Recorder(), *fault.groups) == fault
    elif isinstance(fault, faults.MessageFault):
        assert method(Recorder(), fault.message) == fault
    else:
        assert method(Recorder(), **values) == fault


@each_class
def test_the_manual_lists_the_method(cls):
    page = (ROOT / "docs" / "faults.md").read_text("utf-8")
    assert re.search(rf"^\|[^|]*`{cls.kind}\b", page, re.MULTILINE)


@each_class
def test_a_menu_offers_the_fault(cls):
    source = (ROOT / "clusterlab/views/js/topology/menu_items.js").read_text("utf-8")
    is_offered = f'"{cls.kind.removesuffix("_message")}"' in source
    assert is_offered != (cls.kind in NOT_IN_A_MENU)


def run_with(fault=None):
    """Return the events of a run in which all links have been used before the fault comes."""
    world = World([Chatter("a", peer="b"), Chatter("b", peer="a")])
    world.advance_to(100)
    if fault is not None:
        world.apply(fault)
    world.advance_to(1_000)
    return [(e.at_ms, e.node, e.kind) for e in world.trace if e.kind not in faults.FAULT_CLASSES]


class Chat(Timer):
    pass


class Hello(Message):
    pass


class Chatter(Node):
    peer: str

    def on_start(self):
        self.set_timer(Chat(), 10)

    def on_chat(self, t):
        self.send(self.peer, Hello())
        self.on_start()

    def on_hello(self, src, m):
        pass


@pytest.mark.parametrize("cls", [cls for cls in CLASSES if issubclass(cls, faults.LinkFault)])
def test_a_link_fault_changes_the_run_and_is_kept_off_reliable_links_if_it_loses_messages(cls):
    events = run_with(example_of(cls))
    assert events != run_with(), "Make `Switch.link` leave the link out of `healthy_delays`."
    is_lossy = any(kind in ("drop", "duplicate") for _, _, kind in events)
    if is_lossy and cls is not faults.Link:  # the fuzzer limits that one to delays
        assert not Faults(links="reliable").allows(cls), "Add it to UNRELIABLE_FAULTS."


def test_the_fuzzer_generates_every_fault():
    random, servers = Random(0), ["a", "b", "c"]
    schedule = [
        *draw_schedule(random, servers, until_ms=200_000, fault_types=ALL_FAULT_TYPES),
        *draw_disk_corruption(random, servers, until_ms=1000),
    ]
    # The fuzzer injects the parts of a compound fault, so that its limits apply to each part.
    expected = {cls.kind for cls in CLASSES if not issubclass(cls, faults.CompoundFault)}
    assert {fault.kind for _, fault in schedule} == expected - NOT_IN_SCHEDULES


def inject_examples(cluster, convert):
    """Inject every example, let the nodes run after each one, and finally make a node fail."""
    cluster.run_until(lambda: cluster.trace.of("deliver"))
    cluster.link("b", "a", delay_ms=(600_000, 600_000), reorder=1.0)  # these stay in flight
    cluster.run_until(
        lambda: any(e.data.get("reordered") for e in cluster.trace.of("send", node="b"))
    )
    message = cluster.trace.of("send", node="b")[-1].seq
    for example in EXAMPLES:
        fault = example
        if isinstance(example, faults.MessageFault):
            fault = replace(example, message=message)
        # On Ray, a message may take a moment to reach the process that holds it.
        cluster.run_until(partial(cluster.apply, convert(fault)), 20_000, repr(fault))
        cluster.run(30)
        assert fault in [event.fault for event in cluster.trace]
    cluster.invoke("b", Count(0), limit_ms=60_000)
    cluster.submit("b", Fail())
    with pytest.raises(NodeError, match="asked to fail"):
        cluster.run(60_000)


def check_run(engine, convert=lambda fault: fault):
    with Cluster(pair(), engine=engine, network=Network(delay_ms=(1, 2))) as cluster:
        inject_examples(cluster, convert)
        cluster.kill("a")
        disk = cluster.state("a")
    trace = cluster.trace
    assert {event.kind for event in trace} == set(EVENT_KINDS)
    assert type_errors(trace) == []

    replayed = replay(trace, pair())
    assert replayed.ok
    assert replayed.disks["a"] == disk
    states = [state for state in Reconstruction(trace).until(len(trace)) if state.node == "a"]
    assert states[-1].fields == disk

    for event in trace:
        if event.fault is not None:
            assert record(event)["description"] == event.fault.describe()
            assert not event.node or event.kind in exports.mermaid(trace, arrows_max=len(trace))
    return trace


def test_the_simulator_applies_and_records_every_fault():
    check_run("sim")


@pytest.mark.long
@pytest.mark.ray
def test_ray_applies_and_records_every_fault():
    check_run("live")


def test_a_counterexample_has_the_declared_types():
    @always("the logs are short")
    def is_short(state):
        return len(state["a"].log) + len(state["b"].log) < 4

    trace = explore(pair(), properties=[is_short], timers={"CountDue": 4}).trace
    assert {"start", "fire", "send", "save", "set_timer"} <= {event.kind for event in trace}
    assert type_errors(trace) == []


def test_a_compound_fault_is_validated_recorded_applied_and_undone(monkeypatch):
    monkeypatch.setitem(faults.FAULT_CLASSES, "torn_write", None)  # removed again after the test

    @dataclass(frozen=True)
    class TornWrite(faults.CompoundFault):
        applies_to = ("up",)
        node: str
        field: str

        def parts(self):
            return faults.Kill(self.node), faults.CorruptDisk(self.node, self.field)

    cluster = Cluster(pair(), engine="sim")
    with pytest.raises(UnknownName, match="lgo"):
        cluster.apply(TornWrite("a", "lgo"))
    assert cluster.health("a") == "up"
    assert cluster.apply(TornWrite("a", "log"))
    assert [event.kind for event in cluster.trace][-3:] == ["torn_write", "kill", "corrupt_disk"]
    assert cluster.state("a") == {"log": (faults.Damaged(),)}
    assert not cluster.apply(TornWrite("a", "log"))
    assert TornWrite("a", "log").undo(faults.ActiveFaults()) == (faults.Restart("a"),)


# --- subclasses of the built-in faults ------------------------------------------------------------


@pytest.fixture
def own_classes():
    """Forget the fault classes that a test defines."""
    with mock.patch.dict(faults.FAULT_CLASSES):
        yield


def as_subclass(fault):
    """The same fault as an instance of a user's subclass, which has a field of its own."""
    name, base = f"My{type(fault).__name__}", type(fault)
    cls = make_dataclass(name, [("reason", str, "a storm")], bases=(base,), frozen=True)
    return cls(**vars(fault))


def test_the_simulator_records_a_subclass_as_the_fault_that_it_extends(own_classes):
    assert check_run("sim", as_subclass).digest() == check_run("sim").digest()


@pytest.mark.ray
@pytest.mark.extra  # another test applies every fault on Ray
def test_ray_records_a_subclass_as_the_fault_that_it_extends(own_classes):
    check_run("live", as_subclass)


@pytest.mark.parametrize("name", ["PowerCut", "Kill", "Pause"])
def test_a_saved_crash_is_drawn_whatever_its_class_is_called(name, own_classes, tmp_path):
    cluster = Cluster(pair(), engine="sim")
    cluster.apply(type(name, (type("Outage", (faults.Kill,), {}),), {})("a"))
    cluster.pause("b")
    trace = Trace.load(cluster.trace.save(tmp_path / "run.jsonl"))
    assert [event.fault for event in trace][-2:] == [faults.Kill("a"), faults.Pause("b")]
    assert [node.health for node in State.of(trace).nodes.values()] == ["dead", "paused"]


def test_a_scenario_includes_the_subclasses_in_its_schedule(own_classes):
    class Counter(Node):
        starts: int = durable(0)

        def on_start(self):
            self.starts += 1

    model = Model([Counter("a")], properties=always("Once", lambda state: state["a"].starts < 2))
    schedule = [(10, as_subclass(faults.Kill("a"))), (20, as_subclass(faults.Restart("a")))]
    scenario = shrink_run(model, run_seed(model, seed=0, schedule=schedule), search_s=0).scenario()
    assert scenario.endswith("kill a\nrestart a\n")
    assert play_scenario(scenario, [Counter("a")], model.properties).violation


def test_an_older_trace_that_names_a_subclass_still_replays(own_classes):
    class Reboot(faults.Restart):
        pass

    cluster = Cluster(pair(), engine="sim")
    cluster.kill("a")
    cluster.apply(Reboot("a"))
    cluster.run(50)
    trace = Trace.parse(line.replace('"restart"', '"reboot"') for line in cluster.trace.lines())
    assert [event.fault for event in trace if event.kind == "reboot"] == [Reboot("a")]
    assert replay(trace, pair()).ok


def test_a_subclass_with_another_effect_on_the_disk_is_a_new_fault(own_classes):
    class Scratch(faults.CorruptDisk):
        def change_disk(self, disk):
            return disk.corrupt(self.field, 0) and disk.corrupt(self.field, 1)

    cluster = Cluster(pair(), engine="sim")
    cluster.run_until(lambda: len(cluster.state("a")["log"]) > 2)
    cluster.kill("a")
    assert cluster.apply(Scratch("a", "log"))
    assert cluster.trace[-1].kind == "scratch"
    assert replay(cluster.trace, pair()).disks["a"] == cluster.state("a")


@pytest.mark.parametrize("other", [faults.Isolate, faults.DiskFault])
def test_a_subclass_with_two_effects_is_refused_where_it_is_declared(other):
    with pytest.raises(BadFault, match=f"both Kill and {other.__name__}.*CompoundFault"):
        type("Mixed", (faults.Kill, other), {})

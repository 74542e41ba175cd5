"""A world lists its next steps, takes any of them, and can be copied."""

import ast
from dataclasses import dataclass
from pathlib import Path

import pytest

from clusterlab import Cluster, Put, Raft
from clusterlab.core.faults import CompoundFault, DiskLies, Isolate, Kill, Link, Pause, Resume
from clusterlab.core.network import Network
from clusterlab.protocols.client import Client
from clusterlab.sim import world as world_module
from clusterlab.sim.observer import Observer
from clusterlab.sim.world import World


def troubled_world() -> World:
    world = World(Raft.group(5), seed=3, network=Network(loss=0.05, duplicate=0.05))
    world.add_client(Client("c1", servers=world.servers))
    world.advance_to(600)
    world.submit("c1", Put("x", [1]))
    for fault in (Pause("n1"), DiskLies("n2"), Link("n3", "n4", loss=0.5), Kill("n5", effects=1)):
        world.apply(fault)
    world.advance_to(620)
    return world


def go_on(world: World) -> list:
    world.apply(Resume("n1"))
    world.apply(Kill("n2"))
    world.advance_to(2_000)
    return [world.trace.events, [world.state(name) for name in world.hosts]]


def test_a_copy_goes_on_like_the_original_and_leaves_it_alone():
    original = troubled_world()
    assert go_on(original.copy()) == go_on(original) == go_on(troubled_world())


def test_a_copy_has_its_own_copy_of_state_that_the_world_knows_nothing_about():
    class Budget:
        def __init__(self, host):
            self.host, self.spent = host, []

    world = troubled_world()
    world.observers = (Observer(),)
    world.budget = Budget(world.hosts["n1"])
    world.hosts["n2"].full_until = {"log": 5}
    world.links.switch.slow = {"n1"}
    copy = world.copy()
    world.budget.spent.append(1)
    world.hosts["n2"].full_until.clear()
    world.links.switch.slow.clear()
    assert (copy.budget.host, copy.budget.spent) == (copy.hosts["n1"], [])
    assert (copy.hosts["n2"].full_until, copy.links.switch.slow) == ({"log": 5}, {"n1"})
    assert copy.observers == ()


def test_any_pending_step_can_be_taken_without_moving_the_time():
    world = World(Raft.group(3))
    last_timer = world.pending()[-1]
    world.take(last_timer)
    while messages := world.queue.messages():
        world.take(messages[-1])
    assert (world.leader(), world.now_ms) == (last_timer.host.id, 0)


def test_undelivered_messages_include_those_at_a_paused_node():
    world = World(Raft.group(3))
    candidate, voter, _ = (entry.host.id for entry in world.pending())
    world.apply(Pause(voter))
    world.take(world.pending()[0])
    world.advance_to(50)
    assert (voter, "RequestVote") in {
        (entry.host.id, type(entry.payload).__name__) for entry in world.undelivered()
    }
    assert all(message.dst != voter for message in world.in_flight())
    assert world.leader() == candidate


@dataclass(frozen=True)
class Unplug(CompoundFault):
    applies_to = ("up",)
    node: str

    def parts(self):
        return (Isolate(self.node), Kill(self.node))


def test_a_compound_fault_has_the_same_events_with_and_without_a_handle():
    world, cluster = World(Raft.group(3)), Cluster(Raft.group(3), engine="sim")
    assert world.apply(Unplug("n1"))
    assert cluster.apply(Unplug("n1"))
    assert [event.kind for event in world.trace.events[-3:]] == ["unplug", "isolate", "kill"]
    assert world.trace.events == cluster.trace.events


@pytest.mark.parametrize("name", ["world", "host", "event_queue", "links", "recording", "observer"])
def test_a_world_has_no_threads_clock_or_output(name):
    tree = ast.parse(Path(world_module.__file__).with_name(f"{name}.py").read_text("utf-8"))
    imported = {node.module for node in ast.walk(tree) if isinstance(node, ast.ImportFrom)}
    imported |= {a.name for n in ast.walk(tree) if isinstance(n, ast.Import) for a in n.names}
    assert not imported & {"threading", "time", "sys"}
    assert not any(module.startswith("clusterlab._runtime") for module in imported)


def test_a_simulated_cluster_offers_few_names():
    names = [name for name in dir(Cluster(Raft.group(1), engine="sim")) if name[0] != "_"]
    assert len(names) <= 60


def test_an_operation_that_reaches_a_crashed_node_takes_no_later_one_with_it():
    world = World(Raft.group(1))
    world.apply(Kill("n1"))
    world.submit("n1", Put("x", 1))
    later = world.submit("n1", Put("y", 2))
    world.advance(world.now_ms, steps_max=1)
    assert world.hosts["n1"].calls == [later]

"""Listing pending messages and timers, and stepping through them manually."""

import pytest

from clusterlab import WORLD, Network
from clusterlab.core.errors import ScenarioError, UnknownName
from clusterlab.sim import InFlight, PendingTimer, Simulation
from tests.sim.nodes import (
    Append,
    Appended,
    Client,
    Journal,
    Number,
    Peer,
    Reminder,
    Server,
    Store,
    Tick,
    Writer,
    got,
    sending,
)

STEADY = Network(delay_ms=(100, 100))


def test_pending_lists_messages_and_timers() -> None:
    sim = sending()
    messages, timers = sim.pending()
    expected = [InFlight("a", "b", Number(n), 100.0 + 10 * n) for n in (1, 2, 3)]
    assert [message._replace(seq=None) for message in messages] == expected
    assert timers == [PendingTimer("a", Tick(), 40.0)]
    sim.drop("a", "b")
    sim.kill("a")
    messages, timers = sim.pending()
    assert [message.msg for message in messages] == [Number(2), Number(3)]
    assert timers == []
    sim.pause("b")
    sim.run(200)
    assert sim.pending() == ([], []), "what waits at a paused node"
    sim.resume("b")
    due = [(message.msg, message.due_ms) for message in sim.pending()[0]]
    assert due == [(Number(n), sim.now_ms) for n in (2, 3)]


def test_a_reset_timer_is_pending_once() -> None:
    nodes = [Journal("j", copy_to="w"), Writer("w", to="j")]
    sim = Simulation(nodes, network=Network(delay_ms=(10, 10)))
    sim.run(10)
    assert sim.pending()[1] == [PendingTimer("j", Reminder(), 60.0)]
    sim.kill("w")
    sim.restart("w")
    sim.run(10)
    assert sim.pending()[1] == [PendingTimer("j", Reminder(), 70.0)]
    sim.run(200)
    assert sim.state("j")["reminded"] == 1


def test_step_processes_one_event() -> None:
    sim = Simulation([Peer("a", to=("b",), count=1), Peer("b")], network=STEADY)
    event = sim.step()
    assert event is not None
    assert (event.kind, event.at_ms) == ("send", 10.0)
    event = sim.step()
    assert event is not None
    assert (event.kind, event.node, event.at_ms) == ("deliver", "b", 110.0)
    assert sim.step() is None


def test_deliver_lets_the_oldest_message_arrive_now() -> None:
    sim = sending()
    event = sim.deliver("a", "b")
    assert (event.kind, event.node, event.data) == ("deliver", "b", {"src": "a", "msg": Number(1)})
    assert event.at_ms == sim.now_ms == 30
    sim.deliver("a", "b")
    assert got(sim, "b", "a") == [1, 2]
    sim.run(1000)
    assert got(sim, "b", "a") == [1, 2, 3, 4, 5], "what a hand delivered does not arrive again"


def test_a_named_message_class_is_delivered_out_of_order() -> None:
    sim = Simulation([Journal("j", copy_to="w"), Writer("w", to="j")], network=STEADY)
    sim.deliver("w", "j", "Append")
    assert [message.msg for message in sim.pending()[0]] == [Appended(1), Appended(1)]
    sim.kill("w")
    sim.restart("w")
    assert Append("x") in [message.msg for message in sim.pending()[0]]
    sim.drop("j", "w", "Appended")
    sim.deliver("j", "w", "Appended")
    assert sim.state("w")["answers"] == 1
    sim.deliver("w", "j", "Append")
    assert sim.state("j")["log"] == ("x", "x")


def test_fire_triggers_the_next_timer_now() -> None:
    sim = sending()
    sim.fire("a")
    assert sim.state("a")["sent"] == 4
    assert sim.now_ms == 30
    assert sim.pending()[1] == [PendingTimer("a", Tick(), 40.0)]
    sim.fire("a", "Tick")
    assert sim.pending()[1] == []
    sim.run(1000)
    assert sim.state("a")["sent"] == 5


def test_manual_delivery_respects_partitions() -> None:
    sim = sending()
    sim.partition(["a"], ["b"])
    event = sim.deliver("a", "b")
    assert (event.kind, event.data["why"]) == ("drop", "partition")
    assert got(sim, "b", "a") == []


def test_a_submitted_operation_is_external_and_can_be_delivered_manually() -> None:
    sim = Simulation([Server("n1")], network=STEADY)
    sim.add_client(Client("c1", servers=("n1",)))
    sim.submit("c1", Store("v"))
    assert [message.src for message in sim.pending()[0]] == [WORLD]
    sim.deliver(WORLD, "c1")
    sim.deliver("c1", "n1", "Ask")
    sim.deliver("n1", "c1", "Answer")
    (operation,) = sim.history
    assert (operation.outcome, operation.value) == ("ok", 1)
    assert sim.now_ms == 0


def test_only_in_flight_messages_can_be_delivered_or_dropped() -> None:
    sim = sending()
    wanted = r"No message is in flight from b to a.* are: a->b Number, a->b Number"
    with pytest.raises(ScenarioError, match=wanted):
        sim.deliver("b", "a")
    with pytest.raises(ScenarioError, match=r"No Append is in flight from a to b"):
        sim.drop("a", "b", "Append")
    for _ in range(3):
        sim.deliver("a", "b")
    with pytest.raises(ScenarioError, match=r"from a to b.* are: none"):
        sim.deliver("a", "b")


def test_a_timer_that_is_not_pending_cannot_fire() -> None:
    sim = sending()
    with pytest.raises(ScenarioError, match=r"a has no Reminder pending.* are: Tick"):
        sim.fire("a", "Reminder")
    with pytest.raises(ScenarioError, match=r"b has no timer pending.* are: none"):
        sim.fire("b")


def test_a_paused_node_cannot_be_stepped() -> None:
    sim = sending()
    sim.pause("a")
    sim.pause("b")
    with pytest.raises(ScenarioError, match=r"b is paused.*Resume it first"):
        sim.deliver("a", "b")
    with pytest.raises(ScenarioError, match=r"a is paused"):
        sim.fire("a")
    sim.drop("a", "b")  # fails, since the network is not paused
    assert len(sim.pending()[0]) == 2


def test_names_are_checked() -> None:
    sim = sending()
    for act in (sim.deliver, sim.drop):
        for ends in (("x", "b"), ("a", "x")):
            with pytest.raises(UnknownName, match="no node 'x'"):
                act(*ends)
    with pytest.raises(UnknownName, match="no node 'world'"):
        sim.drop(WORLD, "a")
    with pytest.raises(UnknownName, match="no node 'x'"):
        sim.fire("x")

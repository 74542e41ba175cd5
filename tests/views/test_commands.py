"""A view's commands, and how they are undone."""

from collections.abc import Iterator
from typing import Any

import pytest

from clusterlab.core.faults import (
    DropMessage,
    Fault,
    HoldMessage,
    Link,
    Partition,
    Restart,
    Skew,
)
from clusterlab.core.network import Network
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import world_of
from clusterlab.views.feeds.commands import COMMANDS, UndoStack
from tests.sim.nodes import Peer

NAMES = ("a", "b", "c")


@pytest.fixture
def sim() -> Iterator[Simulation]:
    nodes = [Peer("a", to=("b",), count=1), Peer("b"), Peer("c")]
    with Simulation(nodes, network=Network(delay_ms=(100, 100))) as made:
        made.run(20)
        yield made


def network(sim: Simulation) -> dict[tuple[str, str], Any]:
    """The state of every link."""
    return {
        (src, dst): world_of(sim).links.switch.link(src, dst)
        for src in NAMES
        for dst in NAMES
        if src != dst
    }


@pytest.mark.parametrize(
    ("command", "faults"),
    [
        ({"do": "restart", "node": "a", "disk": "lose"}, (Restart("a", "lose"),)),
        ({"do": "partition", "groups": [["a"], ["b", "c"]]}, (Partition((("a",), ("b", "c"))),)),
        ({"do": "skew", "node": "a", "offset_ms": 500, "rate": 1}, (Skew("a", 500, 1),)),
        (
            {"do": "link", "src": "a", "dst": "b", "both": True, "delay_ms": [9, 9]},
            (Link("a", "b", delay_ms=(9, 9)), Link("b", "a", delay_ms=(9, 9))),
        ),
        ({"do": "link", "src": "a", "dst": "b", "block": True}, (Link("a", "b", block=True),)),
        ({"do": "drop", "message": 7}, (DropMessage(7),)),
    ],
)
def test_a_command_translates_to_faults(command: dict[str, Any], faults: tuple[Fault, ...]) -> None:
    assert COMMANDS[command["do"]](command) == faults


@pytest.mark.parametrize(
    "command",
    [
        {"do": "partition", "groups": [["a"], ["b", "c"]]},
        {"do": "isolate", "node": "a"},
        {"do": "link", "src": "a", "dst": "b", "both": True, "loss": 0.5},
        {"do": "heal"},
    ],
)
@pytest.mark.parametrize("cut_before", [False, True])
def test_undo_restores_the_network(
    sim: Simulation, command: dict[str, Any], cut_before: bool
) -> None:
    if cut_before:
        sim.partition(["a", "b"], ["c"])
        sim.link("a", "b", delay_ms=(1, 2))
        sim.isolate("c")
    before = network(sim)
    undo_stack = UndoStack(sim)
    undo_stack.plan(COMMANDS[command["do"]](command))()
    assert network(sim) != before or (command["do"] == "heal" and not cut_before)
    undo_stack.plan_undo()[1]()
    assert network(sim) == before


def test_undo_reverts_commands_in_reverse_order(sim: Simulation) -> None:
    undo_stack = UndoStack(sim)
    for command in (
        {"do": "kill", "node": "a"},
        {"do": "pause", "node": "b"},
        {"do": "skew", "node": "c", "offset_ms": 50},
        {"do": "skew", "node": "c", "offset_ms": 70},
    ):
        assert undo_stack.plan(COMMANDS[str(command["do"])](command))()
    assert [undo_stack.plan_undo()[1]() for _ in range(5)] == [
        "skew c was undone", "skew c was undone", "pause b was undone", "kill a was undone",
        "there is nothing to undo",
    ]  # fmt: skip
    assert not undo_stack.plan(COMMANDS["resume"]({"node": "a"}))()
    assert undo_stack.plan_undo()[1]() == "there is nothing to undo", "it changed nothing"
    assert [sim.health(name) for name in NAMES] == ["up"] * 3
    assert [event.data["offset_ms"] for event in sim.trace.of("skew")] == [50, 70, 50, 0]


def test_undo_releases_a_held_message_but_not_a_dropped_one(
    sim: Simulation,
) -> None:
    undo_stack, seq = UndoStack(sim), sim.trace.of("send")[0].seq
    undo_stack.plan((HoldMessage(seq),))()
    assert undo_stack.plan_undo()[1]() == "hold message was undone"
    undo_stack.plan((DropMessage(seq),))()
    assert undo_stack.plan_undo()[1]() == "there is nothing to undo"

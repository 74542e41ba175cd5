"""Faults that affect a single message: hold, release, drop and duplicate."""

import pytest

from clusterlab.core.errors import BadFault
from clusterlab.core.faults import DropMessage, DuplicateMessage, HoldMessage, ReleaseMessage
from clusterlab.core.trace import Trace
from clusterlab.replay.replay import replay
from clusterlab.sim import Simulation
from tests.sim.nodes import Number, Peer, got, sending


def sent(trace: Trace, number: int) -> int:
    """The seq of the event that sent this number."""
    return next(e.seq for e in trace.of("send") if e.data["msg"] == Number(number))


def test_a_message_that_is_held_waits_while_later_ones_overtake_it() -> None:
    sim = sending()
    assert sim.hold_message(sent(sim.trace, 2))
    sim.run(500)
    assert got(sim, "b", "a") == [1, 3, 4, 5]
    assert sim.release_message(sent(sim.trace, 2))
    sim.run(0)
    assert got(sim, "b", "a") == [1, 3, 4, 5, 2], "what is overdue arrives at once"


def test_a_message_released_early_arrives_on_schedule() -> None:
    sim = sending()
    sim.hold_message(sent(sim.trace, 1))
    sim.run(20)
    sim.release_message(sent(sim.trace, 1))
    sim.run(500)
    assert got(sim, "b", "a") == [1, 2, 3, 4, 5]
    assert next(e.at_ms for e in sim.trace.of("deliver")) == 110


@pytest.mark.parametrize("hold_first", [False, True])
def test_a_message_can_be_dropped_in_flight_or_while_held(hold_first: bool) -> None:
    sim = sending()
    seq = sent(sim.trace, 2)
    if hold_first:
        sim.hold_message(seq)
    assert sim.drop_message(seq)
    sim.run(500)
    assert got(sim, "b", "a") == [1, 3, 4, 5]
    (lost,) = sim.trace.of("drop")
    assert (lost.cause, lost.data["why"], lost.node) == (seq, "lost", "b")


def test_a_duplicate_has_its_own_sequence_number() -> None:
    sim = sending()
    seq = sent(sim.trace, 2)
    assert sim.duplicate_message(seq)
    (copy,) = sim.trace.of("duplicate")
    assert (copy.cause, copy.node, copy.data["delay_ms"]) == (seq, "a", 90)
    assert sim.drop_message(seq)
    sim.run(500)
    assert got(sim, "b", "a").count(2) == 1, "the first is lost, the copy arrives"


def test_a_late_fault_changes_nothing_and_is_not_recorded() -> None:
    sim = sending()
    seq = sent(sim.trace, 1)
    assert not sim.release_message(seq), "nobody held it"
    sim.run(500)
    before = len(sim.trace)
    acts = (sim.hold_message, sim.release_message, sim.drop_message, sim.duplicate_message)
    assert [act(seq) for act in acts] == [False] * 4
    assert len(sim.trace) == before


def test_healing_releases_held_messages_and_a_partition_drops_them() -> None:
    sim = sending()
    for number in (1, 2):
        sim.hold_message(sent(sim.trace, number))
    sim.run(500)
    sim.link("a", "b", block=True)
    sim.release_message(sent(sim.trace, 1))
    sim.run(0)
    sim.heal()
    sim.run(0)
    assert got(sim, "b", "a") == [3, 4, 5, 2]
    assert [e.data["why"] for e in sim.trace.of("drop")] == ["blocked"]


def test_message_faults_can_be_replayed_from_a_schedule() -> None:
    def play() -> Simulation:
        sim = sending()
        for fault in (HoldMessage(sent(sim.trace, 1)), DuplicateMessage(sent(sim.trace, 3))):
            assert sim.apply(fault)
        sim.run(200)
        sim.apply(ReleaseMessage(sent(sim.trace, 1)))
        sim.apply(DropMessage(sent(sim.trace, 5)))
        sim.run(500)
        return sim

    first, second = play(), play()
    assert first.trace.digest() == second.trace.digest()
    assert {"hold_message", "duplicate_message", "release_message"} <= {e.kind for e in first.trace}
    nodes = [Peer("a", to=("b",), count=5), Peer("b")]
    assert replay(first.trace, nodes).ok


def test_a_message_is_named_by_a_number() -> None:
    with pytest.raises(BadFault, match="Pass the seq of the trace event that sent it"):
        sending().hold_message("Number")  # type: ignore[arg-type]

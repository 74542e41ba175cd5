"""Each network fault takes effect, is counted, and can be healed."""

import pytest

from clusterlab.core.network import Network
from clusterlab.sim import Simulation
from tests.sim.nodes import Peer, got


def pair(
    count: int = 400, *, every_ms: int = 10, seed: int = 0, **conditions: object
) -> Simulation:
    """A simulation in which `a` and `b` send each other numbers."""
    nodes = [
        Peer("a", to=("b",), every_ms=every_ms, count=count),
        Peer("b", to=("a",), every_ms=every_ms, count=count),
    ]
    return Simulation(nodes, network=Network(**conditions), seed=seed)  # type: ignore[arg-type]


def flights(sim: Simulation) -> list[float]:
    """The time (ms) that each delivered message took."""
    return [
        event.at_ms - sim.trace[event.cause].at_ms
        for event in sim.trace.of("deliver")
        if event.cause is not None
    ]


def overtaken(numbers: list[int]) -> int:
    """How many numbers arrived after a greater one."""
    return sum(number < max(numbers[:i], default=0) for i, number in enumerate(numbers))


def in_order(numbers: list[int]) -> bool:
    return numbers == sorted(numbers)


def test_the_trace_records_each_messages_delay() -> None:
    sim = pair(delay_ms=(1, 80), duplicate=0.2, reorder=0.2)
    sim.run(10_000)
    predicted = [sim.trace[event.cause or 0].data["delay_ms"] for event in sim.trace.of("deliver")]
    assert flights(sim) == pytest.approx(predicted)


def test_a_link_keeps_the_order_however_wide_the_delays() -> None:
    sim = pair(every_ms=5, delay_ms=(1, 500))
    sim.run(10_000)
    assert got(sim, "b", "a") == list(range(1, 401))
    assert max(flights(sim)) > 10 * 5, "no message could have been overtaken"
    assert sim.trace.fault_counts() == {}


def test_messages_are_lost_at_the_given_rate_and_counted() -> None:
    sim = pair(loss=0.25)
    sim.run(10_000)
    arrived = len(got(sim, "b", "a")) + len(got(sim, "a", "b"))
    lost = sim.trace.of("drop")
    assert 0.2 < len(lost) / 800 < 0.3
    assert arrived == 800 - len(lost)
    assert {event.data["why"] for event in lost} == {"lost"}
    assert sim.trace.fault_counts() == {"message lost": len(lost)}
    assert all(sim.trace[event.cause].kind == "send" for event in lost if event.cause is not None)
    assert all(event.cause is not None for event in lost)


def test_duplicates_arrive_twice_and_are_counted() -> None:
    sim = pair(duplicate=0.25)
    sim.run(10_000)
    copies = sim.trace.of("duplicate")
    assert 0.2 < len(copies) / 800 < 0.3
    assert sim.trace.fault_counts() == {"message duplicated": len(copies)}
    assert len(got(sim, "b", "a")) + len(got(sim, "a", "b")) == 800 + len(copies)
    for copy in copies:
        assert copy.cause is not None
        original = sim.trace[copy.cause]
        assert (original.kind, original.data["msg"]) == ("send", copy.data["msg"])
    assert in_order(got(sim, "b", "a")), "copies keep the order as well"


def test_reordering_lets_later_messages_overtake_and_the_rest_stays_in_order() -> None:
    sim = pair(reorder=0.2)
    sim.run(10_000)
    numbers = got(sim, "b", "a"), got(sim, "a", "b")
    assert sorted(numbers[0]) == sorted(numbers[1]) == list(range(1, 401))
    assert sim.trace.fault_counts() == {"message reordered": sum(map(overtaken, numbers))}
    assert overtaken(numbers[0]) > 10
    marked = {
        event.data["msg"].number
        for event in sim.trace.of("send", node="a")
        if event.data.get("reordered")
    }
    assert 0.14 < len(marked) / 400 < 0.26
    assert in_order([number for number in numbers[0] if number not in marked])


def test_reordering_without_overtaking_is_not_counted() -> None:
    sim = pair(count=20, every_ms=1000, reorder=1)
    sim.run(30_000)
    assert any(event.data.get("reordered") for event in sim.trace.of("send"))
    assert sim.trace.fault_counts() == {}


def test_a_message_to_oneself_needs_no_network() -> None:
    sim = Simulation([Peer("a", to=("a",), count=5), Peer("b")])
    sim.isolate("a")
    sim.run(200)
    assert got(sim, "a", "a") == [1, 2, 3, 4, 5]


def test_a_link_fault_applies_in_one_direction_until_it_is_healed() -> None:
    sim = pair(count=300)
    assert sim.link("a", "b", loss=1)
    sim.run(1000)
    assert got(sim, "b", "a") == []
    before = got(sim, "a", "b")
    assert len(before) > 90
    assert in_order(before)
    sim.heal()
    sim.run(5000)
    late = got(sim, "b", "a")
    assert late == list(range(late[0], 301))
    assert 95 < late[0] < 105
    assert sim.trace.fault_counts() == {"link": 1, "heal": 1, "message lost": late[0] - 1}


def test_a_blocked_link_drops_new_and_in_flight_messages_one_way() -> None:
    sim = pair(count=50, delay_ms=(25, 25))
    sim.run(45)  # 1, 2, 3, 4 were sent; 1 and 2 have arrived
    sim.link("a", "b", block=True)
    sim.run(500)
    assert got(sim, "b", "a") == [1, 2]
    assert got(sim, "a", "b")[:10] == list(range(1, 11))
    drops = sim.trace.of("drop", node="b")
    assert {event.data["why"] for event in drops} == {"blocked"}
    assert sorted(event.data["msg"].number for event in drops) == list(range(3, 51))
    assert sim.trace.fault_counts() == {"link": 1, "message blocked": len(drops)}

"""Kills, crashes within a step, restarts, pauses and skewed clocks."""

from dataclasses import dataclass

import pytest

from clusterlab import Client, Raft
from clusterlab.core.errors import BadFault
from clusterlab.core.faults import Damaged, DiskFault, Fault, LinkFault, MessageFault
from clusterlab.core.network import Network
from clusterlab.core.node import Node, NodeId, durable
from clusterlab.replay.reconstruct import states_around_events
from clusterlab.replay.replay import replay
from clusterlab.sim import Simulation
from tests.sim.nodes import Journal, Number, Peer, Watch, Writer, clock, got

STEADY = Network(delay_ms=(10, 10))


def journal() -> Simulation:
    """A simulation in which `w` sends a value to the journal `j`, which copies it to `k`."""
    nodes = [Journal("j", copy_to="k"), Journal("k", copy_to="j"), Writer("w", to="j")]
    return Simulation(nodes, network=STEADY)


def submit_another(sim: Simulation) -> None:
    """Restart `w`, which then sends one more value to `j`."""
    sim.kill("w")
    sim.restart("w")
    sim.run(15)


# ---- kill and restart ----------------------------------------------------------------------------


def test_a_kill_clears_memory_and_timers_and_keeps_the_disk() -> None:
    sim = journal()
    sim.run(15)
    assert sim.state("j") == {"log": ("x",), "appended": 1, "reminded": 0}
    assert sim.kill("j")
    assert sim.health("j") == "dead"
    assert sim.state("j") == {"log": ("x",)}
    assert [timer for timer in sim.pending()[1] if timer.node == "j"] == []
    sim.run(200)
    assert sim.trace.of("fire") == []
    sim.restart("j")
    assert sim.health("j") == "up"
    assert sim.state("j") == {"log": ("x",), "appended": 0, "reminded": 0}
    sim.run(200)
    assert sim.trace.of("fire") == [], "a timer of the old process went off in the new one"
    assert sim.trace.fault_counts()["kill"] == sim.trace.fault_counts()["restart"] == 1
    sim.kill("j")
    sim.state("j")["log"] = ("forged",)
    sim.restart("j")
    assert sim.state("j")["log"] == ("x",), "the disk is no window into the process"
    sim.kill("j")
    sim.restart("j", disk="lose")
    assert sim.state("j")["log"] == ()


def test_messages_are_dropped_while_a_node_is_down_and_arrive_after_restart() -> None:
    sim = Simulation([Peer("a", to=("b",), count=6), Peer("b")], network=STEADY)
    sim.run(25)  # 1 has arrived, 2 is in flight
    sim.kill("b")
    sim.run(20)  # 2 and 3 arrive at a dead node, 4 is in flight
    sim.restart("b")
    sim.run(100)
    assert got(sim, "b", "a") == [4, 5, 6]
    drops = sim.trace.of("drop")
    assert [(item.data["msg"].number, item.data["why"]) for item in drops] == [
        (2, "dead"),
        (3, "dead"),
    ]


class Tally(Node):
    """A node that changes a durable dict in place."""

    counts: dict[str, list[int]] = durable({})

    def on_number(self, src: NodeId, m: Number) -> None:
        self.counts.setdefault(src, []).append(m.number)


def test_a_change_in_place_whose_save_is_lost_is_not_on_the_disk() -> None:
    sim = Simulation([Tally("t"), Peer("a", to=("t",), count=9)], network=STEADY)
    sim.run(35)
    assert sim.state("t") == {"counts": {"a": [1, 2]}}
    sim.kill("t", effects=0)
    sim.run(10)
    assert sim.health("t") == "dead"
    assert sim.state("t") == {"counts": {"a": [1, 2]}}
    sim.restart("t")
    assert sim.state("t") == {"counts": {"a": [1, 2]}}


# ---- a crash within a step -----------------------------------------------------------------------

STEP = ["save", "send k", "send w", "set_timer", "note"]


@pytest.mark.parametrize("kept", [0, 1, 2, 3, 4, 5, 9])
def test_a_crash_performs_exactly_the_first_effects_of_the_step(kept: int) -> None:
    sim = journal()
    assert sim.kill("j", effects=kept)
    assert "kill" not in sim.trace.fault_counts(), "it strikes only with the next step"
    assert sim.health("j") == "up"
    sim.run(500)
    (deliver,) = sim.trace.of("deliver", node="j")
    done = [
        f"send {event.data['dst']}" if event.kind == "send" else event.kind
        for event in sim.trace
        if event.node == "j" and event.cause == deliver.seq
    ]
    assert done == [*STEP[:kept], "kill"]
    assert sim.health("j") == "dead"
    assert sim.state("j") == {"log": ("x",) if kept >= 1 else ()}
    assert sim.state("w")["answers"] == (1 if kept >= 3 else 0)
    assert sim.trace.of("fire") == [], "the timer of a dead process went off"
    (kill,) = sim.trace.of("kill")
    assert (kill.at_ms, kill.data) == (10.0, {"effects": kept})
    assert sim.trace.fault_counts()["kill"] == 1
    sim.restart("j")
    assert sim.state("j") == {"log": ("x",) if kept >= 1 else (), "appended": 0, "reminded": 0}


def test_a_scheduled_crash_waits_for_resume_and_is_canceled_by_a_kill() -> None:
    sim = journal()
    sim.pause("j")
    sim.kill("j", effects=1)
    sim.run(50)
    assert sim.health("j") == "paused"
    sim.resume("j")
    sim.run(0)
    assert (sim.health("j"), sim.state("j")) == ("dead", {"log": ("x",)})
    sim.restart("j")
    sim.kill("j", effects=0)
    sim.kill("j")
    sim.restart("j")
    submit_another(sim)
    assert sim.state("j")["log"] == ("x", "x")


# ---- pause ---------------------------------------------------------------------------------------


def test_a_paused_node_queues_messages_and_timers_until_it_resumes() -> None:
    sim = Simulation([Peer("a", to=("b",), count=20), Peer("b", count=20)], network=STEADY)
    sim.run(35)
    assert (got(sim, "b", "a"), sim.state("b")["sent"]) == ([1, 2], 3)
    assert sim.pause("b")
    assert sim.health("b") == "paused"
    sim.run(50)
    assert (got(sim, "b", "a"), sim.state("b")["sent"]) == ([1, 2], 3)
    assert sim.resume("b")
    assert sim.health("b") == "up"
    sim.run(0)
    assert (got(sim, "b", "a"), sim.state("b")["sent"]) == ([1, 2, 3, 4, 5, 6, 7], 4)
    late = [event for event in sim.trace.of("deliver", node="b") if event.at_ms == 85]
    assert len(late) == 5, "what waited is handled when the node resumes"
    sim.run(500)
    assert got(sim, "b", "a") == list(range(1, 21))
    assert sim.trace.fault_counts() == {"pause": 1, "resume": 1}


def test_queued_events_are_handled_in_order_and_time_never_goes_back() -> None:
    slow, fast = Peer("slow", to=("z",), count=1), Peer("fast", to=("z",), count=1, every_ms=20)
    sim = Simulation([slow, fast, Peer("z")])
    sim.link("slow", "z", delay_ms=(50, 50))
    sim.link("fast", "z", delay_ms=(10, 10))
    sim.pause("z")
    sim.run(70)
    sim.resume("z")
    sim.run(10)
    assert sim.state("z")["got"] == (("fast", 1), ("slow", 1))
    times = [event.at_ms for event in sim.trace]
    assert times == sorted(times)
    assert sim.now_ms == 80


def test_killing_a_paused_node_loses_its_queued_events() -> None:
    sim = Simulation([Peer("a", to=("b",), count=3), Peer("b", count=9)], network=STEADY)
    sim.pause("b")
    sim.run(100)
    assert sim.kill("b")
    assert sim.health("b") == "dead"
    assert [event.data["why"] for event in sim.trace.of("drop")] == ["dead"] * 3
    assert not sim.resume("b"), "the dead do not resume"
    assert sim.restart("b")
    assert sim.health("b") == "up"
    sim.run(25)
    assert got(sim, "b", "a") == []
    assert sim.state("b")["sent"] == 2, "the new process runs on timers of its own"


def test_a_lying_disk_loses_acknowledged_writes_in_a_crash() -> None:
    sim = journal()
    nodes = sim.trace.nodes
    sim.run(15)
    assert sim.disk_lies("j")
    submit_another(sim)
    assert sim.state("j")["log"] == ("x", "x")
    sim.kill("j")
    assert sim.state("j") == {"log": ("x",)}
    sim.restart("j")
    submit_another(sim)
    sim.kill("j")
    assert sim.state("j") == {"log": ("x", "x")}, "after a death it is honest again"
    assert sim.trace.fault_counts()["disk_lies"] == 1
    found = replay(sim.trace, nodes)
    assert found.ok
    assert found.disks["j"] == {"log": ("x", "x")}
    states = states_around_events(sim.trace, nodes)
    restarted = [states[event.seq][1].state()["log"] for event in sim.trace.of("restart", node="j")]
    assert restarted == [("x",)]


def test_a_flushed_disk_loses_nothing() -> None:
    sim = journal()
    sim.disk_lies("j")
    sim.run(15)
    assert sim.disk_lies("j", lies=False)
    assert not sim.disk_lies("j", lies=False), "it is honest already"
    sim.kill("j")
    assert sim.state("j") == {"log": ("x",)}
    assert not sim.disk_lies("j"), "the dead do not lie"


def test_corruption_is_visible_after_restart_and_in_replay() -> None:
    sim = journal()
    nodes = sim.trace.nodes
    assert not sim.corrupt_disk("j", "log"), "nothing is there"
    assert not sim.trace.of("corrupt_disk")
    sim.run(15)
    assert sim.corrupt_disk("j", "log", 0)
    submit_another(sim)
    assert sim.state("j")["log"] == ("x", "x"), "who runs has all in memory"
    sim.kill("j")
    assert sim.state("j") == {"log": (Damaged(), "x")}, "what came later is whole"
    assert sim.corrupt_disk("j", "log"), "a disk ages without its process"
    sim.restart("j")
    assert sim.state("j")["log"] == (Damaged(), Damaged())
    found = replay(sim.trace, nodes)
    assert found.ok
    assert found.disks["j"] == {"log": (Damaged(), Damaged())}
    states = states_around_events(sim.trace, nodes)
    (restarted,) = sim.trace.of("restart", node="j")
    assert states[restarted.seq][1].state() == sim.state("j")


@pytest.mark.parametrize(("rate", "fires_ms"), [(2.0, 50), (0.5, 200), (1.25, 80)])
def test_the_clock_rate_affects_readings_and_timers(rate: float, fires_ms: float) -> None:
    sim = Simulation([Watch("n1", alarms=(("a", 100),)), Watch("n2", alarms=(("b", 100),))])
    sim.skew("n1", rate=rate)
    sim.run(300)
    fired = {event.node: event.at_ms for event in sim.trace.of("fire")}
    assert fired == {"n1": pytest.approx(fires_ms), "n2": 100}
    shown = {event.node: event.data["data"] for event in sim.trace.notes("clock")}
    assert shown == {"n1": 100, "n2": 100}, "each believes that 100 ms have passed"


def test_a_pending_timer_continues_at_the_new_clock_rate() -> None:
    sim = Simulation([Watch("n1", alarms=(("a", 100),))])
    sim.run(40)
    sim.skew("n1", rate=3.0)  # 60 ms of the node's clock are left: 20 ms of true time
    sim.run(100)
    (fire,) = sim.trace.of("fire")
    assert fire.at_ms == pytest.approx(60)


def test_clock_skew_survives_a_restart_and_can_be_reset() -> None:
    sim = Simulation([Watch("n1"), Peer("n2", to=("n1",), count=3, every_ms=100)], network=STEADY)
    sim.skew("n1", offset_ms=-30, rate=2.0)
    sim.run(50)
    sim.kill("n1")
    sim.restart("n1")
    sim.run(65)
    sim.skew("n1")
    sim.run(300)
    assert clock(sim) == [(0, 0), (50, 70), (110, 190), (210, 210), (310, 310)]


def test_a_fault_without_effect_returns_false_and_is_not_recorded() -> None:
    sim = Simulation([Peer("a"), Peer("b")])
    assert not any((sim.restart("a"), sim.resume("a")))
    assert sim.kill("a")
    assert not any((sim.kill("a"), sim.kill("a", effects=1), sim.pause("a")))
    assert sim.pause("b")
    assert not sim.pause("b")
    assert [event.kind for event in sim.trace] == ["start", "start", "kill", "pause"]


@pytest.mark.parametrize("is_paused", [False, True])
def test_recover_cancels_pending_kills(is_paused: bool) -> None:
    sim = Simulation(Raft.group(3), client=Client.for_servers)
    sim.put("x", 1)
    for name in ("n1", "n2", "n3", "c1"):
        assert sim.kill(name, effects=1)
    if is_paused:
        sim.pause("n1")
    sim.recover()
    assert sim.get("x") == 1
    assert not sim.trace.of("kill")


@pytest.mark.parametrize("base", [LinkFault, MessageFault, Fault])
def test_a_network_fault_that_nothing_implements_is_refused(base: type[Fault]) -> None:
    sim = journal()
    throttle = dataclass(frozen=True)(type("Throttle", (base,), {}, is_base=True))
    with pytest.raises(BadFault, match="No engine implements Throttle"):
        sim.apply(throttle(0) if base is MessageFault else throttle())
    assert sim.trace[-1].kind != "throttle"


def test_a_fault_that_the_simulator_does_not_know_is_refused() -> None:
    @dataclass(frozen=True)
    class SlowDisk(Fault):
        node: NodeId

    @dataclass(frozen=True)
    class EraseDisk(DiskFault):
        node: NodeId

    with pytest.raises(BadFault, match="No engine implements SlowDisk"):
        journal().apply(SlowDisk("j"))
    with pytest.raises(BadFault, match="EraseDisk doesn't declare which health"):
        journal().apply(EraseDisk("j"))

"""The simulator compared with SimPy: five nodes that send and acknowledge heartbeats."""

import random
from collections.abc import Callable, Generator
from typing import Any, NamedTuple

from clusterlab.core.node import Message, Node, NodeId, Timer, volatile
from clusterlab.sim import Simulation
from tools.bench.machine import BenchPlan, timed, version
from tools.bench.results import Section

NODES = 5
EVERY_MS = 50
LATENCY_MS = (5.0, 15.0)  # what Network() has by default
SETTLE_MS = 40
"""Extra time at the end of a run, so that no message is still in flight."""


class Heartbeat(Message):
    """A sign of life, which is acknowledged."""

    number: int


class HeartbeatAck(Message):
    """The answer to a heartbeat."""

    number: int


class HeartbeatDue(Timer):
    """The timer for the next heartbeat."""


class HeartbeatNode(Node):
    """A node that sends heartbeats to its peers and counts all messages that it gets."""

    peers: tuple[NodeId, ...]
    number: int = volatile(0)
    received: int = volatile(0)

    def on_start(self) -> None:
        self.set_timer(HeartbeatDue(), EVERY_MS)

    def on_heartbeat_due(self, t: HeartbeatDue) -> None:
        self.number += 1
        self.broadcast(Heartbeat(self.number), self.peers)
        self.set_timer(t, EVERY_MS)

    def on_heartbeat(self, src: NodeId, m: Heartbeat) -> None:
        self.received += 1
        self.send(src, HeartbeatAck(m.number))

    def on_heartbeat_ack(self, src: NodeId, m: HeartbeatAck) -> None:
        self.received += 1


class RunStats(NamedTuple):
    """One run of a simulator: the messages that arrived, or the requests that were answered."""

    done: int
    cpu_s: float


def ours(beats: int, *, record: bool) -> RunStats:
    """Run the heartbeats on the simulator of clusterlab."""
    names = tuple(f"n{i}" for i in range(1, NODES + 1))
    nodes = [HeartbeatNode(n, peers=tuple(peer for peer in names if peer != n)) for n in names]
    simulation = Simulation(nodes, record=record)
    _, cpu_s = timed(lambda: simulation.run(beats * EVERY_MS + SETTLE_MS))
    delivered = sum(simulation.state(name)["received"] for name in names)
    if record:
        recorded = sum(event.kind == "deliver" for event in simulation.trace)
        assert recorded == delivered, "the trace must hold every delivery that is counted"
    return RunStats(delivered, cpu_s)


def simpy_network(latency_ms: tuple[float, float]) -> tuple[Any, random.Random, Any]:
    """A SimPy environment, its chance, and the process that carries a message to a Store."""
    import simpy as sp

    env, draw = sp.Environment(), random.Random(0)
    low, high = latency_ms

    def fly(store: Any, message: tuple[Any, ...]) -> Generator[Any, Any]:
        yield env.timeout(low + draw.random() * (high - low))
        yield store.put(message)

    return env, draw, fly


def simpy(beats: int) -> RunStats:
    """Run the same in SimPy, with a Store for each node and a process for each message."""
    import simpy as sp

    env, _, fly = simpy_network(LATENCY_MS)
    stores = [sp.Store(env) for _ in range(NODES)]
    received = [0] * NODES

    def beat(me: int) -> Generator[Any, Any]:
        number = 0
        while True:
            yield env.timeout(EVERY_MS)
            number += 1
            for peer in range(NODES):
                if peer != me:
                    env.process(fly(stores[peer], ("heartbeat", me, number)))

    def node(me: int) -> Generator[Any, Any]:
        while True:
            kind, src, number = yield stores[me].get()
            received[me] += 1
            if kind == "heartbeat":
                env.process(fly(stores[src], ("ack", me, number)))

    for me in range(NODES):
        env.process(beat(me))
        env.process(node(me))
    _, cpu_s = timed(lambda: env.run(beats * EVERY_MS + SETTLE_MS))
    return RunStats(sum(received), cpu_s)


def expected(beats: int) -> int:
    """The number of messages that each simulator must deliver."""
    return beats * NODES * (NODES - 1) * 2


def compare_with_simpy(
    section: Section,
    plan: BenchPlan,
    unit: str,
    due: int,
    runs: dict[str, Callable[[], RunStats]],
    *,
    traced_target: str = "≥ 1x",
) -> None:
    """Measure all runs and SimPy's in turns, each of which must get `due` done.

    The first of ours keeps a trace and the last one nothing: these two have a target.
    """
    if section.skip_if_missing("simpy", label="the peer"):
        runs = {name: run for name, run in runs.items() if name != "SimPy"}
    rates = {}
    for name, found in plan.interleave("simulator", 3 if plan.quick else 5, runs).items():
        assert {run.done for run in found} == {due}, f"{name} did a different amount of work"
        rates[name] = [run.done / run.cpu_s for run in found]
    peer = f"SimPy {version('simpy')}", rates.pop("SimPy", [])
    targets = {next(iter(rates)): traced_target, [*rates][-1]: "≥ 2x"}
    for name, values in rates.items():
        section.add(name, unit, values, *peer, targets.get(name, ""))


def measure(plan: BenchPlan) -> Section:
    """Measure in turns: with a trace, SimPy, and without a trace."""
    section = Section(
        f"Simulator: {NODES} nodes with heartbeats, messages delivered per CPU second"
    )
    beats = 400 if plan.quick else 2000
    runs = {
        "full trace": lambda: ours(beats, record=True),
        "SimPy": lambda: simpy(beats),
        "no trace": lambda: ours(beats, record=False),
    }
    compare_with_simpy(section, plan, "messages/s", expected(beats), runs, traced_target="≥ 4x")
    section.notes.append(
        f"{expected(beats):,} messages in each run, the same number in both; median (range) of "
        "interleaved rounds. SimPy: a Store per node, a process per message, and no trace."
    )
    return section

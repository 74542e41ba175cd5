"""The cost of a simulated write when a node's durable state is large, and when it is small."""

from dataclasses import dataclass
from functools import partial
from typing import Any

from clusterlab import Client, Node, Put, durable
from clusterlab.protocols.client import Reply, Request
from clusterlab.sim import Simulation
from tools.bench.machine import BenchPlan, timed
from tools.bench.results import Section

SMALL, LARGE = 2, 20_000


@dataclass
class Entry:
    """A mutable log entry."""

    value: Any


class Store(Node):
    """A server that overwrites one item of its state for each request."""

    shape: str
    size: int
    data: Any = durable(None)

    def on_start(self) -> None:
        keys = dict.fromkeys(range(self.size), 0)
        entries = [Entry(0) for _ in keys]
        self.data = {"dict": keys, "list": entries, "nested dict": {"shard": keys}}[self.shape]

    def on_request(self, src: str, m: Request) -> None:
        if self.shape == "list":  # the length stays the same, so that small state stays small
            self.data.pop()
            self.data.append(Entry(m.serial))
        else:
            keys = self.data if self.shape == "dict" else self.data["shard"]
            keys[m.serial % self.size] = m.serial
        self.send(src, Reply(m.serial, None))


def write_us(shape: str, size: int, writes: int) -> float:
    """Return the CPU time of one write in microseconds, including the client's work."""
    simulation = Simulation([Store("n1", shape=shape, size=size)])
    work = (Put("x", 1),) * writes
    simulation.add_client(Client("c1", servers=("n1",), workload=work))
    _, cpu_s = timed(lambda: simulation.run(writes * 31))
    assert len(simulation.history.ok()) == writes
    return cpu_s / writes * 1e6


def measure(plan: BenchPlan) -> Section:
    """Measure each shape of state at both sizes, in turns."""
    section = Section("Large state: CPU time of a simulated write")
    writes = 2_000 if plan.quick else LARGE  # LARGE writes include one full save
    for shape in ("dict", "list", "nested dict"):
        runs = {str(size): partial(write_us, shape, size, writes) for size in (LARGE, SMALL)}
        times = plan.interleave(shape, 3, runs)
        large, small = times[str(LARGE)], times[str(SMALL)]
        section.add(f"{shape}, {LARGE:,} items", "µs", large, f"{SMALL} items", small, "≤ 2x")
    section.notes.append(
        f"{writes:,} writes by one client to one server with a durable field, with a full trace."
    )
    return section

"""What going back by 100 ms costs, on a run of a lab's size and on one ten times as long."""

import time
import tracemalloc
from collections.abc import Callable
from statistics import median
from typing import Any

from clusterlab import Cluster, Network, Raft, watch
from clusterlab.core.cluster import control_of
from clusterlab.views.page import run_id
from tools.bench.machine import BenchPlan, cpu_time_s
from tools.bench.results import Section

WRITES = 60
BACK_MS = 100
ROUNDS = 3


def measure(plan: BenchPlan) -> Section:
    """Write to five Raft servers, and go back from Python and through a view's message."""
    section = Section("Going back by 100 ms")
    for engine in ("sim",) if plan.quick else ("sim", "live"):
        (events, short), (more, long) = (_costs(engine, n) for n in (WRITES, 10 * WRITES))
        for way, seconds in short.items():
            section.add(f"{engine}, {way}, {events:,} events", "s", seconds, target="≤ 1")
            section.add(f"the same with {more:,} events", "times as long", long[way] / seconds)
    section.add("peak memory of the long simulation", "times as much", _memory_ratio())
    section.notes.append(
        f"CPU time of the program and the nodes, as the median of {ROUNDS} rounds. No server has "
        "crashed. The view's time includes preparing the new history, but no browser."
    )
    return section


def _run(engine: str, writes: int) -> Any:
    network = Network(delay_ms=(1, 2))
    cluster = Cluster(Raft.group(5), engine=engine, network=network, progress=lambda _: None)
    for number in range(writes):
        cluster.put(f"key {number}", number)
    return cluster


def _costs(engine: str, writes: int) -> tuple[int, dict[str, float]]:
    """Return the number of events, and the CPU time of a rewind in each way."""
    with _run(engine, writes) as cluster:
        events = len(cluster.trace)

        def from_python(seq: int, at_ms: float) -> None:
            cluster.rewind(at_ms, keep_actions=True)

        def from_view(seq: int, at_ms: float) -> None:
            moment = {"seq": seq, "at_ms": at_ms, "run": run_id(cluster.trace)}
            view.feed.handle_message({"do": "rewind", "from": moment})

        costs = {"from Python": _median_s(cluster, from_python)}
        view: Any = watch(cluster)
        view.send = lambda *_: None
        view.feed.handle_message({"do": "ready", "view": "page", "no_slow_motion": True})
        view.feed.drawings.follow(len(cluster.trace))  # as if it had been open all along
        costs["through a view"] = _median_s(cluster, from_view)
        view.close()
    return events, costs


def _median_s(cluster: Any, go_back: Callable[[int, float], None]) -> float:
    def used_s() -> float:
        return time.process_time() + cpu_time_s(control_of(cluster).server_pids().values())

    times = []
    for _ in range(ROUNDS):
        cluster.run(BACK_MS)
        old = cluster.trace
        seq, at_ms = len(old) - 1, cluster.now_ms
        cluster.run(BACK_MS)
        before_s = used_s()
        go_back(seq, at_ms)
        times.append(used_s() - before_s)
        assert cluster.trace is not old
    return median(times)


def _memory_ratio() -> float:
    """Return the peak of Python's allocations during a rewind, relative to those before it."""
    tracemalloc.start()
    try:
        cluster = _run("sim", 10 * WRITES)
        before, _ = tracemalloc.get_traced_memory()
        tracemalloc.reset_peak()
        cluster.rewind(cluster.now_ms - BACK_MS, keep_actions=True)
        return tracemalloc.get_traced_memory()[1] / before
    finally:
        tracemalloc.stop()

"""The speed of a whole design compared with SimPy, and how its cost grows with the run's size.

The design has 13 machines: a load balancer, three app servers, a cache, two shards of three
replicas, a log and a worker. To keep the comparison fair, the benchmark fails unless the two models
agree within 6% on throughput and median latency, and within 3% on the cache's hit rate.

Only 5% of the requests are writes. Writes cost much more than cache hits, so a run with 50% writes
takes several times as long.
"""

import json
import subprocess
import sys
from functools import partial
from math import isclose
from pathlib import Path
from statistics import median
from typing import Literal, NamedTuple, TypeAlias

from clusterlab.core.delays import Exponential
from clusterlab.design import AppServers, Cache, Database, Design, LoadBalancer, Log, Users, Workers
from tools.bench.design_in_simpy import SimPyModel
from tools.bench.machine import ROOT, BenchPlan, timed, version
from tools.bench.results import Section

Replication: TypeAlias = Literal["async", "raft"]

REQUESTS_PER_S = 500
SECONDS = 10
TARGETS: dict[Replication, int] = {"async": 10, "raft": 5}
"""How many times as fast as real time `Design.run` should be."""
GROWTH = 10
GROWTH_TARGET = "≤ 12x"
STATUS = Path("/proc/self/status")


class Behavior(NamedTuple):
    """The results on which the two models must agree."""

    throughput: float
    hit_rate: float
    p50_ms: float


TOLERANCES = Behavior(throughput=0.06, hit_rate=0.03, p50_ms=0.06)
"""Relative differences that chance explains. The models draw different random numbers."""


class Run(NamedTuple):
    """The CPU time of a run, and its results if it computes any."""

    cpu_s: float
    behavior: Behavior | None = None


def service(replication: Replication, scale: int = 1) -> Design:
    """Return the design. `scale` multiplies its load and its capacity, so its queues stay short."""
    return Design(
        Users(REQUESTS_PER_S * scale),
        LoadBalancer(),
        AppServers(3, slots=4 * scale),
        Cache(slots=scale),
        Database(shards=2, replicas=3, replication=replication, slots=4 * scale),
        Log(slots=4 * scale),
        Workers(1, service_ms=Exponential(10 / scale)),
    )


def with_scorecard(design: Design, seconds: float = SECONDS) -> Run:
    """Run a design as a user does."""
    card, cpu_s = timed(lambda: design.run(seconds))
    assert card.availability == 1, "every request must succeed"
    assert card.hit_rate is not None
    assert card.p50_ms is not None
    return Run(cpu_s, Behavior(card.requests / seconds, card.hit_rate, card.p50_ms))


def simulation_alone(design: Design) -> Run:
    """Simulate a design, and record only its history."""
    with design.start(engine="sim", record=False) as cluster:
        return Run(timed(lambda: cluster.run(SECONDS * 1000))[1])


def simpy(design: Design) -> Run:
    """Run the SimPy model of a design."""
    model = SimPyModel(design)
    _, cpu_s = timed(lambda: model.env.run(SECONDS * 1000))
    hit_rate = model.hits / (model.hits + model.misses)
    latencies_ms = model.latencies_ms
    return Run(cpu_s, Behavior(len(latencies_ms) / SECONDS, hit_rate, median(latencies_ms)))


def disagreements(ours: Run, peer: Run) -> list[str]:
    """Return the names of the results that differ by more than their tolerance."""
    assert ours.behavior is not None
    assert peer.behavior is not None
    rows = zip(Behavior._fields, ours.behavior, peer.behavior, TOLERANCES, strict=True)
    return [name for name, a, b, tolerance in rows if not isclose(a, b, rel_tol=tolerance)]


def measure_speed(section: Section, plan: BenchPlan, replication: Replication) -> None:
    """Measure in turns: with the scorecard, SimPy, and the simulation alone."""
    design = service(replication)
    runs = {"design.run": with_scorecard, "SimPy": simpy, "simulation alone": simulation_alone}
    if section.skip_if_missing("simpy", label=f"the peer for {replication}"):
        del runs["SimPy"]
    calls = {name: partial(run, design) for name, run in runs.items()}
    found = plan.interleave(f"design, {replication}", 1 if plan.quick else 5, calls)
    speeds = {name: [SECONDS / run.cpu_s for run in rounds] for name, rounds in found.items()}
    peer_name, peer_speeds = f"SimPy {version('simpy')}", speeds.pop("SimPy", [])
    for name, values in speeds.items():
        target = f"≥ {TARGETS[replication]}" if name == "design.run" else ""
        section.add(f"{replication}: {name}", "x real time", values, peer_name, peer_speeds, target)
    if peer_speeds:
        ours, peer = found["design.run"][0], found["SimPy"][0]
        assert not disagreements(ours, peer), f"the models disagree: {ours}, but SimPy has {peer}"
        labels = (("throughput", "requests/s"), ("hit rate", "fraction"), ("median latency", "ms"))
        rows = zip(labels, ours.behavior or (), peer.behavior or (), strict=True)
        for (label, unit), own_value, peer_value in rows:
            section.add(f"{replication}: {label}", unit, own_value, peer_name, [peer_value])


def peak_mib() -> float:
    """Return the most memory that this process has had."""
    lines = STATUS.read_text(encoding="utf-8").splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("VmHWM:")) / 1024


def print_cost(replication: Replication, seconds: float, scale: int) -> None:
    """Print a run's CPU time (s), and by how much it raises this process's peak memory (MiB)."""
    design = service(replication, scale)
    design.run(0.1)  # the first run imports modules
    before_mib = peak_mib()
    cpu_s = with_scorecard(design, seconds).cpu_s
    print(json.dumps([cpu_s, peak_mib() - before_mib]))


def cost(replication: Replication, seconds: float, scale: int) -> list[float]:
    """Return the numbers of `print_cost` from a new process, which has no freed memory to reuse."""
    code = f"from {__name__} import print_cost; print_cost({replication!r}, {seconds}, {scale})"
    done = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, check=True)
    numbers: list[float] = json.loads(done.stdout.splitlines()[-1])
    return numbers


def measure_growth(section: Section, plan: BenchPlan, replication: Replication) -> None:
    """Compare a run with one that is longer, and with one that has a higher rate."""
    seconds = 2 if plan.quick else SECONDS
    plan.on_progress(f"design, {replication}: growth")
    base_s, base_mib = cost(replication, seconds, 1)
    for name, size in {"duration": (seconds * GROWTH, 1), "rate": (seconds, GROWTH)}.items():
        cpu_s, mib = cost(replication, *size)
        label, base = f"{replication}: {GROWTH} times the {name}", f"{seconds} s run"
        section.add(f"{label}, time", "CPU s", cpu_s, base, [base_s], GROWTH_TARGET)
        section.add(f"{label}, memory", "MiB", mib, base, [base_mib], GROWTH_TARGET)


def measure(plan: BenchPlan) -> Section:
    """Measure the speed and the growth, with each kind of replication."""
    section = Section(f"Design: 13 machines at {REQUESTS_PER_S} requests per second, in CPU time")
    for replication in TARGETS:
        measure_speed(section, plan, replication)
    if STATUS.exists():
        for replication in TARGETS:
            measure_growth(section, plan, replication)
    else:
        section.skipped.append("growth: measuring the peak memory needs Linux.")
    section.notes.append(
        f"{SECONDS} simulated seconds; median (range) of interleaved rounds. SimPy: a process per "
        "request, without timeouts, heartbeats, disks or a check for wrong results."
    )
    return section

"""Figures about high-performance clusters for `explorable`.

    explorable(speedup, all_reduces=[1, 3, 10, 30, 100], latency_us=[1, 10, 100, 1000])
    explorable(step_times, machines=[1, 10, 100, 1000])

The same slider positions always give the same figure.
"""

from collections.abc import Sequence
from math import expm1
from random import Random
from statistics import fmean

from clusterlab.core.display.plot import Plot
from clusterlab.core.network import Network
from clusterlab.experiments.computing.checkpoint_scaling import MTBF_S, SAVE_S, young_interval_s
from clusterlab.experiments.computing.collectives import WORK_MS
from clusterlab.protocols.computing.all_reduce import Member, Ring, Star, Tree
from clusterlab.sim import Simulation

__all__ = ["all_reduce_time", "speedup", "step_times", "useful_work"]

LIMIT_MS = 600_000


def _round_ms(members: Sequence[Member], latency_ms: float) -> float:
    """Simulate one round with a fixed message delay, and return when its last member finishes."""
    cluster = Simulation(members, network=Network(delay_ms=(latency_ms, latency_ms)), record=False)
    cluster.run(LIMIT_MS)
    return max(event.at_ms for event in cluster.trace.notes("task counts"))


def speedup(all_reduces: int = 1, latency_us: float = 1000) -> Plot:
    """Plot the speedup of a job that takes one second on one machine, for up to 64 machines.

    Args:
        all_reduces: How many times the machines sum their results, using a tree.
        latency_us: The delay of each message, in microseconds.
    """
    speedups = {}
    for size in (1, 2, 4, 8, 16, 32, 64):
        each_ms = _round_ms(Tree.group(size, vector_size=1, timeout_ms=None), latency_us / 1000)
        speedups[size] = WORK_MS / (WORK_MS / size + all_reduces * each_ms)
    best = max(speedups, key=lambda size: speedups[size])
    return Plot(
        {"This job": speedups.items(), "Ideal": [(1, 1), (64, 64)]},
        x_label="Machines",
        y_label="Speedup",
        caption=f"The speedup on 64 machines is {speedups[64]:.1f}."
        + (f" The job is fastest on {best}, with {speedups[best]:.1f}." if best < 64 else ""),
    )


STEPS, USUAL_MS, SLOW_MS, SLOW_SHARE = 200, 10, 110, 0.002


def step_times(machines: int = 1) -> Plot:
    """Plot 200 steps of a job that waits for its slowest machine after every step.

    Each machine needs 10 ms for a step, except for a random one in 500, which takes 110 ms.
    """
    random = Random(0)
    times = [
        SLOW_MS if any(random.random() < SLOW_SHARE for _ in range(machines)) else USUAL_MS
        for _ in range(STEPS)
    ]
    return Plot(
        dots={"Step": enumerate(times, 1)},
        x_label="Step",
        y_label="Step time (ms)",
        caption=(
            f"Steps that wait for a straggler: {times.count(SLOW_MS)} of {STEPS}. "
            f"The average step takes {fmean(times):.0f} ms."
        ),
        y_max=SLOW_MS,
    )


def all_reduce_time(values: int = 16) -> Plot:
    """Plot the duration of star, tree and ring all-reduce for up to 16 machines.

    A message takes 1 ms, and a machine needs another 1 ms to send or receive 100 values.

    Args:
        values: The length of each machine's vector.
    """
    lines = {}
    for kind in (Star, Tree, Ring):
        groups = (
            kind.group(size, vector_size=values, ms_per_value=0.01, timeout_ms=None)
            for size in (2, 4, 8, 16)
        )
        lines[kind.__name__] = [(len(group), _round_ms(group, 1)) for group in groups]
    times = ", ".join(f"{name.lower()} {line[-1][1]:.0f} ms" for name, line in lines.items())
    return Plot(lines, x_label="Machines", y_label="Time (ms)", caption=f"On 16 machines: {times}.")


def useful_work(machines: int = 10) -> Plot:
    """Plot the expected share of useful work against the checkpoint interval.

    Each machine fails at random, once every 10,000 s on average, and a checkpoint takes 0.2 s. The
    curve is calculated with the model of Daly 2006, "A Higher Order Estimate of the Optimum
    Checkpoint Interval for Restart Dumps", with no restart time.
    """
    mtbf_s = MTBF_S / machines

    def percent(interval_s: float) -> float:
        return 100 * interval_s / (mtbf_s * expm1((interval_s + SAVE_S) / mtbf_s))

    best_s = young_interval_s(mtbf_s)
    return Plot(
        {
            "Useful work": [(tenths / 10, percent(tenths / 10)) for tenths in range(1, 301)],
            "Young's interval": [(best_s, 0), (best_s, percent(best_s))],
        },
        x_label="Checkpoint interval (s)",
        y_label="Useful work (%)",
        caption=(
            f"The job's MTBF is {mtbf_s:,.0f} s. With a checkpoint every {best_s:.1f} s, "
            f"{percent(best_s):.0f}% of the time is spent on useful work."
        ),
        y_max=100,
    )

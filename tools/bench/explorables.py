"""How long two explorable figures of the labs take to redraw after a slider moves."""

from functools import partial

from clusterlab import explorable
from clusterlab.experiments.quorums.scenarios import stale_reads
from clusterlab.experiments.replication.scenarios import page_refreshes
from tools.bench.machine import BenchPlan, timed
from tools.bench.results import Section


def measure(plan: BenchPlan) -> Section:
    """Move each figure's first slider through all of its values, and keep the slowest redraw."""
    section = Section("Explorable figures")
    figures = {
        "page refreshes": explorable(page_refreshes, lag_ms=range(0, 1501, 100)),
        "stale reads": explorable(stale_reads, r=(1, 2, 3)),
    }
    sweeps = {name: partial(_slowest_redraw_ms, figure) for name, figure in figures.items()}
    for name, times in plan.interleave(
        "explorable figures", 1 if plan.quick else 5, sweeps
    ).items():
        section.add(f"slowest redraw: {name}", "ms", times, target="≤ 200")
    section.notes.append(
        "CPU time in the kernel, for the simulation and the SVG. The browser's time isn't included."
    )
    return section


def _slowest_redraw_ms(figure) -> float:
    seconds = []
    for position in range(len(figure.sliders[0]["values"])):
        seconds.append(timed(partial(setattr, figure, "positions", [position]))[1])
        if figure.frame["failed"]:
            raise RuntimeError(figure.frame["caption"])
    return 1000 * max(seconds)

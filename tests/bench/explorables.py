"""How long the ready-made explorable figures take to redraw after a slider moves."""

from functools import partial

from clusterlab import explorable
from clusterlab.experiments.explorables import false_positives, queue_length
from tests.bench.machine import BenchPlan, timed
from tests.bench.results import Section


def measure(plan: BenchPlan) -> Section:
    """Move each figure's first slider through all of its values, and keep the slowest redraw."""
    section = Section("Explorable figures")
    figures = {
        "queue length": explorable(queue_length, requests_per_s=range(5, 61, 5)),
        "false positives": explorable(false_positives, timeout_ms=range(150, 501, 25)),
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

"""How long a candidate waits for the follow-up questions about a small design and a large one."""

import time
from collections.abc import Callable
from itertools import pairwise
from random import Random

from clusterlab.design import AppServers, Database, Design, LoadBalancer, Users
from clusterlab.design.follow_ups.review import Review
from clusterlab.interviews.design_round.pushback import ReviewSession
from clusterlab.interviews.design_round.workbench import Workbench
from tools.bench.design import service
from tools.bench.machine import BenchPlan
from tools.bench.results import Section

DESIGNS: dict[str, Callable[[], Design]] = {
    "small": lambda: Design(Users(100), LoadBalancer(), AppServers(2), Database(replicas=2)),
    "large": lambda: service("raft"),
}


def measure(plan: BenchPlan) -> Section:
    """Choose the first option on every screen, until the review's summary."""
    section = Section("Follow-up questions")
    for create in [*DESIGNS.values()][: 1 if plan.quick else None]:
        design = create()
        plan.on_progress(label := f"{design.machines} machines")
        (first, *later), silence_s = _waits_s(design)
        section.add(f"{label}: wait for the first question", "s", first)
        section.add(f"{label}: later waits", "s", later)
        section.add(f"{label}: longest time without new progress", "s", silence_s, target="≤ 2")
    section.notes.append("CPU time in CPython. The site runs the same code in Pyodide.")
    return section


def _waits_s(design: Design) -> tuple[list[float], float]:
    """Return the time before each screen that needs a reply, and the longest between reports."""
    review = Review(design)
    session = ReviewSession(Workbench(None, review=review), random=Random(0))
    waits: list[float] = []
    silences: list[float] = []
    reports: list[float] = []
    while not session.is_over:
        reports[:] = [time.process_time()]
        if waits:
            session.submit(0)
        session.work(lambda _: reports.append(time.process_time()))
        reports.append(time.process_time())
        waits.append(reports[-1] - reports[0])
        silences += [later - earlier for earlier, later in pairwise(reports)]
    assert all(map(review.has_run, review.follow_ups)), "an interrupt has ended the review early"
    return waits, max(silences)

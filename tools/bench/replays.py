"""Benchmark of recorded runs: opening and seeking in JupyterLab, and replaying a long log.

In the run that is opened, every delivered message changes a log. The State table is computed when
it is shown, from the nearest checkpoint. A replay of 100 events shows the fixed cost of running a
cell and creating a widget. The latest release is measured in the same run.
"""

import os
import tempfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from clusterlab import Client, Cluster, History, Put, Raft, Trace
from clusterlab.replay.drawings import Drawings
from clusterlab.replay.replay import replay
from clusterlab.views.values import FieldHistory
from tools.bench.machine import BenchPlan, timed
from tools.bench.notebook import write_notebook
from tools.bench.release import OURS, RELEASE, call, versions
from tools.bench.results import Section
from tools.bench.views import LIMIT_MS, SCRIPT, frames_per_second, show_view

if TYPE_CHECKING:
    from playwright.sync_api import Page

OPEN_TARGETS = {100: "", 10_000: "≤ 0.3", 100_000: "≤ 1.5"}
"""The lengths of the runs, in events. The shortest one shows what any widget costs."""
JUMPS = (0.95, 0.3, 0.7, 0.1, 1.0, 0.5)
"""The fractions of a run to which the cursor jumps."""
WRITES = 270
"""The length of the shorter log. The trace of the longer one has just under 100,000 events."""
MANY_WRITES = 5_000
"""The same for a second pair of logs, which is measured only once and only in this checkout."""
MS_PER_WRITE = 39
"""Just enough simulated time. Polling the history instead would cost as much as the simulation."""
GROWTH_TARGETS = {WRITES: "≤ 12", MANY_WRITES: "≤ 20"}
"""The cost of ten times the writes. Each write copies the log, which shows in very long runs."""

Row = tuple[str, str, str]
"""The label, unit and target of a line in the report."""


def measure(plan: BenchPlan) -> Section:
    """Measure this checkout and the latest release in turns."""
    section = Section("Replays")
    with versions(section) as paths:
        if not section.skip_if_missing("jupyterlab", "playwright", label="JupyterLab"):
            runs = {name: partial(_measure_views, plan, path) for name, path in paths.items()}
            _add_rows(section, plan.interleave("replays", 1 if plan.quick else 3, runs))
        runs = {name: partial(_measure_log, path, WRITES) for name, path in paths.items()}
        _add_rows(section, plan.interleave("a long log", 1 if plan.quick else 3, runs))
        if not plan.quick:
            runs = {OURS: partial(_measure_log, paths[OURS], MANY_WRITES)}
            _add_rows(section, plan.interleave("a very long log", 1, runs))
    section.notes.append(
        "First frame: from the call of `show` in JupyterLab. Jump: until the cluster, its figures "
        "and the state table are painted. Log: three Raft servers, and a new key in every write."
    )
    return section


def _add_rows(section: Section, rounds: dict[str, list[dict[Row, float]]]) -> None:
    for row in rounds[OURS][0]:
        label, unit, target = row
        ours, peer = ([found[row] for found in rounds.get(name, ())] for name in (OURS, RELEASE))
        section.add(label, unit, ours, RELEASE, peer, target)


def _measure_views(plan: BenchPlan, path: str) -> dict[Row, float]:
    from tools.labs.jupyter import browser_page, lab_server
    from tools.labs.view_controls import open_notebook

    found: dict[Row, float] = {}
    with tempfile.TemporaryDirectory() as name, browser_page() as page:
        folder = Path(name)
        write_notebook(folder, "import clusterlab\nfrom tools.bench import event_generator")
        with lab_server(folder, PYTHONPATH=path) as (url, _):
            open_notebook(page, url)
            page.evaluate(SCRIPT.read_text(encoding="utf-8"))
            _measure_view(page, folder, 100, 0)  # the first view loads the widget libraries
            for events in [*OPEN_TARGETS][: 2 if plan.quick else None]:
                found |= _measure_view(page, folder, events, 1 if plan.quick else 3)
    return found


def _measure_view(page: "Page", folder: Path, events: int, scrub_s: float) -> dict[Row, float]:
    """Open a recorded run, wait until it is prepared, and then scrub and jump."""
    from tools.labs.jupyter import run_cell

    requested, run = folder / "asked.txt", f"{events:,} events"
    run_cell(page, f"trace = event_generator.trace_of({events}); len(trace)")
    page.evaluate("bench.opening()")
    show_view(page, f"view = event_generator.show_timed(trace, {str(requested)!r}); view")
    asked_ms = float(requested.read_text())
    opened_s = (page.evaluate("bench.opened") - asked_ms) / 1000
    found = {(f"{run}: first frame", "s", OPEN_TARGETS[events]): opened_s}
    if OPEN_TARGETS[events]:
        prepared_ms = page.wait_for_function("bench.prepared()", timeout=3 * LIMIT_MS).json_value()
        found[f"{run}: prepared", "s", ""] = (prepared_ms - asked_ms) / 1000
        page.wait_for_timeout(500)
        frames = page.evaluate(f"bench.scrub({scrub_s})")
        found[f"{run}: frames while scrubbing", "1/s", "≥ 30"] = frames_per_second(frames)
        jumps_ms = page.evaluate("shares => bench.jumps(shares)", JUMPS)
        found[f"{run}: slowest of {len(JUMPS)} jumps", "s", "≤ 0.3"] = max(jumps_ms) / 1000
    run_cell(page, "view.close(); 1")
    return found


def _measure_log(path: str, writes: int) -> dict[Row, float]:
    """Compare ten short runs with one long run.

    A virtual machine's speed can halve from one minute to the next. So both sides run at the same
    time on the same core, where such a change affects them equally.
    """
    with ThreadPoolExecutor(2) as pool:
        short, long = pool.map(partial(call, path, replay_times_s), (writes, 10 * writes), (10, 1))
    found = {}
    for work in long:
        found[f"{10 * writes:,} writes: {work}", "CPU s", ""] = long[work]
        growth = long[work] / short[work]
        found[f"{work}, relative to {writes:,} writes", "times", GROWTH_TARGETS[writes]] = growth
    return found


def replay_times_s(writes: int, repeats: int) -> dict[str, float]:
    """The mean CPU time to simulate this number of writes, and to replay them in each way."""
    if hasattr(os, "sched_setaffinity"):
        os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})

    def mean_s(work: Callable[[], object]) -> float:
        return sum(timed(work)[1] for _ in range(repeats)) / repeats

    simulation_s = mean_s(partial(_log_of, writes))
    for _ in range(repeats):  # keeps pace with the other process
        trace = _log_of(writes)
        end = len(trace.events)
        assert len(History.of(trace).ok()) == writes, "the run ended before the last write"
    return {
        "simulation": simulation_s,
        "replay()": mean_s(lambda: replay(trace, trace.nodes)),
        "figures": mean_s(partial(_draw_all, trace)),
        "state table": mean_s(lambda: FieldHistory(trace).window(end, end, None)),
    }


def _draw_all(trace: Trace) -> None:
    drawings = Drawings(trace)
    while drawings.reached < len(trace):  # one call processes a limited number of events
        drawings.follow(len(trace))


def _log_of(writes: int) -> Trace:
    with Cluster(Raft.group(3), engine="sim") as cluster:
        workload = tuple(Put(f"key{number}", number) for number in range(writes))
        cluster.add_client(Client("c1", servers=cluster.servers, workload=workload))
        cluster.run(writes * MS_PER_WRITE)
        return cluster.trace

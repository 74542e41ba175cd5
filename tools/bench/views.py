"""Benchmark of views in JupyterLab: frame rate, latency and clicks."""

import bisect
import itertools
import statistics
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from tools.bench.machine import BenchPlan, exit_time
from tools.bench.notebook import write_notebook
from tools.bench.results import Section

if TYPE_CHECKING:
    from playwright.sync_api import Page

SCRIPT = Path(__file__).with_suffix(".js")
FRAMES_PER_S, LATENCY_MS, CLICK_MS = 58.8, 100, 100
"""The targets; 60 frames a second are sometimes counted as 59."""
LIMIT_MS = 60_000
LOADS = tuple(itertools.product((5, 50), (100, 500, 2000)))
"""The running clusters: the number of nodes, and the events per second."""
QUICK_LOADS = ((50, 100),)
Frames = Sequence[tuple[float, int]]


def measure(plan: BenchPlan) -> Section:
    """Measure running clusters and kills by click, all in one JupyterLab."""
    section = Section("Views: JupyterLab in headless Chromium")
    if section.skip_if_missing("jupyterlab", "playwright"):
        return section
    from tools.labs.jupyter import browser_page, lab_server
    from tools.labs.view_controls import open_notebook

    with tempfile.TemporaryDirectory() as name, browser_page() as page:
        folder = Path(name)
        write_notebook(folder, "import clusterlab\nfrom tools.bench import event_generator")
        with lab_server(folder) as (url, _):
            open_notebook(page, url)
            page.evaluate(SCRIPT.read_text(encoding="utf-8"))
            for nodes, rate in QUICK_LOADS if plan.quick else LOADS:
                plan.on_progress(f"views: {rate} events/s, {nodes} nodes")
                _measure_live(section, page, folder, nodes, rate, 2 if plan.quick else 10)
            if not section.skip_if_missing("ray", label="clicks"):
                plan.on_progress("views: clicks that kill")
                took_ms = _measure_kills(page, 1 if plan.quick else 5)
                label = "click on a node to the end of its process"
                section.add(label, "ms", took_ms, target=f"≤ {CLICK_MS}")
    section.notes.append(
        "Rendered in software; kernel, server and browser share the machine. Latency: from the "
        "event in the kernel to the end of the frame that shows it."
    )
    return section


def show_view(page: "Page", code: str) -> None:
    """Run a cell that shows a view, and scroll to it."""
    from tools.labs.jupyter import add_cell

    cell = add_cell(page, code)
    view = cell.locator(".clusterlab-view, .cl-placeholder")
    view.wait_for(timeout=LIMIT_MS)
    view.scroll_into_view_if_needed(timeout=LIMIT_MS)
    page.wait_for_function("bench.ready()", timeout=LIMIT_MS)


def _measure_live(
    section: Section, page: "Page", folder: Path, nodes: int, rate: int, seconds: float
) -> None:
    """Measure the frame rate and the latency for a cluster with this rate of events."""
    from tools.labs.jupyter import run_cell

    show_view(page, f"watched = event_generator.WatchedCluster({nodes}, {rate}); watched.view")
    page.wait_for_timeout(3000)  # until the frame rate is steady and the links are full
    frames = page.evaluate(f"bench.watch({seconds})")
    flying = page.evaluate("bench.flying()")
    samples = folder / "samples.txt"
    run_cell(page, f"watched.stop({str(samples)!r})")
    delays = latencies(frames, _samples(samples))
    label = f"{nodes} nodes, {rate:,} events/s"
    if flying > 100:
        label += f", {flying:,} messages in flight"
    section.add(f"{label}: frames", "1/s", frames_per_second(frames), target=f"≥ {FRAMES_PER_S}")
    section.add("  event to screen, median", "ms", statistics.median(delays))
    p95 = statistics.quantiles(delays, n=20)[-1]
    section.add("  event to screen, p95", "ms", p95, target=f"≤ {LATENCY_MS}")


def latencies(frames: Frames, samples: Frames) -> list[float]:
    """The time (ms) from the making of each event to the frame that shows it.

    `frames` has each frame's time and its newest event (-1 if none). `samples` has the number of
    events at each time.
    """
    counts = [count for _, count in samples]
    delays = []
    for (_, before), (at_ms, newest) in itertools.pairwise(frames):
        for seq in range(before + 1, newest + 1):
            made = bisect.bisect_right(counts, seq)
            if 0 < made < len(samples):
                delays.append(at_ms - samples[made][0])
    return delays


def _samples(path: Path) -> list[tuple[float, int]]:
    rows = (line.split() for line in path.read_text().splitlines())
    return [(float(at_ms), int(count)) for at_ms, count in rows]


def frames_per_second(frames: Frames) -> float:
    took_s = (frames[-1][0] - frames[0][0]) / 1000
    return (len(frames) - 1) / took_s if took_s else 0.0  # a busy machine may draw one frame


def _measure_kills(page: "Page", kills: int) -> list[float]:
    """The times (ms) from a click on a node to the end of its process."""
    from playwright.sync_api import expect

    from tools.labs.jupyter import run_cell

    run_cell(page, "live = clusterlab.Cluster(clusterlab.Raft.group(5), engine='live'); 1")
    show_view(page, "clusterlab.watch(live)")
    page.evaluate("bench.clicks()")
    took = []
    for number in range(kills):
        name = f"n{number % 5 + 1}"
        node = page.locator(f'.clusterlab-view [data-node="{name}"]').last
        expect(node).to_have_attribute("data-health", "up", timeout=LIMIT_MS)
        exited = exit_time(int(run_cell(page, f"live.pid('{name}')")))
        node.scroll_into_view_if_needed()
        page.wait_for_timeout(1000)
        wall_ms = (time.time() - time.monotonic()) * 1000
        node.click()
        died_ms = exited.result() * 1000 + wall_ms
        took.append(died_ms - page.evaluate("bench.clicked.at(-1)"))
        page.wait_for_timeout(500)
        node.click()  # a second click restarts it
    run_cell(page, "live.stop(); 1")
    return took

"""Benchmark of lab 00's live view in a slow front end, out of sight, and over an hour.

JupyterLab is throttled to 19 or 3 messages per second, as VS Code was on a busy machine. At 19, the
front end is always slow, is slow while a cell runs, or suddenly becomes slow.

A front end that handles fewer than about six messages per second falls more than 1 s behind. One
that suddenly slows down must first work through the batches that are already in flight. If it can't
reach the kernel while a cell runs, the kernel keeps its pace until the cell has finished.
"""

import bisect
import json
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import psutil

from tools.bench.lab_00_cluster import SPEED
from tools.bench.machine import BenchPlan
from tools.bench.notebook import write_notebook
from tools.bench.release import OURS, RELEASE, versions
from tools.bench.results import Section

if TYPE_CHECKING:
    from playwright.sync_api import Page

    from tools.labs.view_controls import ViewControls

SCRIPT = Path(__file__).with_name("slow_front_end.js")
BEHIND_S, CLICK_LIMIT_S = 1, 20
HOUR_MS = 3_600_000 * SPEED
FAST_SPEED = 6
MIB = 2**20
WATCH = """seconds => new Promise((done) => {
  const shown = [];
  const timer = setInterval(() => shown.push([Date.now(), view.clock.shown]), 50);
  setTimeout(() => done(shown, clearInterval(timer)), seconds * 1000);
})"""
Result = tuple[str, str, float, str]
"""A label, a unit, a value and a target."""
Samples = Sequence[Sequence[float]]


def measure(plan: BenchPlan) -> Section:
    """Take all measurements with each version, in a JupyterLab of its own."""
    section = Section("Lab 00's live view: slow front ends, out of sight, and left running")
    if section.skip_if_missing("jupyterlab", "playwright"):
        return section
    with versions(section) as paths:
        results = {name: list(_results(plan, name, path)) for name, path in paths.items()}
    for index, (label, unit, value, target) in enumerate(results[OURS]):
        peer = [results[RELEASE][index][2]] if RELEASE in results else []
        section.add(label, unit, value, RELEASE, peer, target)
    section.notes.append(
        "A slow front end is a JupyterLab that handles only so many kernel messages per second. "
        f"The wait for a click ends after {CLICK_LIMIT_S} s. The cluster is simulated, and the "
        f"hour is fast-forwarded, at {FAST_SPEED / SPEED:g} times the lab's speed."
    )
    return section


def _results(plan: BenchPlan, version: str, path: str) -> Iterator[Result]:
    seconds = 3 if plan.quick else 12
    with notebook(path) as lab:
        plan.on_progress(f"keeping up, {version}: an hour")
        yield from lab.left_running(HOUR_MS / 60 if plan.quick else HOUR_MS)
        plan.on_progress(f"keeping up, {version}: out of sight")
        yield from lab.out_of_sight(seconds)
        for rate, when in [(19, "")] if plan.quick else SLOW_CASES:
            plan.on_progress(f"keeping up, {version}: {rate} messages/s{when}")
            yield from lab.slowed_down(rate, when, seconds)


SUDDENLY, IN_CELL = ", suddenly", ", while a cell runs"
SLOW_CASES = ((19, ""), (19, IN_CELL), (19, SUDDENLY), (3, ""))
"""VS Code handled 19 messages per second on a busy machine, and 3 on an overloaded one."""


@contextmanager
def notebook(path: str) -> Iterator[Notebook]:
    """A context with an open notebook, whose kernel has this PYTHONPATH."""
    from tools.labs.jupyter import browser_page, lab_server
    from tools.labs.view_controls import open_notebook

    with tempfile.TemporaryDirectory() as name, browser_page() as page:
        write_notebook(Path(name), "import os\nfrom tools.bench.lab_00_cluster import Lab")
        page.add_init_script(path=SCRIPT)
        with lab_server(Path(name), PYTHONPATH=path) as (url, _):
            open_notebook(page, url)
            yield Notebook(page, Path(name))


class Notebook:
    """An open notebook, in which each measurement starts a cluster and stops it again."""

    def __init__(self, page: "Page", folder: Path) -> None:
        self.page = page
        self._samples = folder / "samples.json"
        self._kernel = psutil.Process(int(self.run("os.getpid()")))
        self._devtools = page.context.new_cdp_session(page)
        self._devtools.send("Performance.enable", {"timeDomain": "threadTicks"})

    def run(self, code: str, limit_ms: float | None = None) -> str:
        """Run a new cell, and return its result."""
        from tools.labs.jupyter import run_cell

        return run_cell(self.page, code, limit_ms)

    def start(self, lab: str = "Lab()") -> "ViewControls":
        """Start a cluster, and wait for its view."""
        from tools.labs.view_controls import ViewControls

        return ViewControls.of(self.page, f"lab = {lab}; lab.view")

    def stop(self) -> Samples:
        """Stop the cluster, and return its samples."""
        self.throttle(float("inf"))
        self.run(f"lab.stop({str(self._samples)!r})")
        samples: Samples = json.loads(self._samples.read_text(encoding="utf-8"))
        return samples

    def throttle(self, messages_per_s: float) -> None:
        """Set the speed of the front end."""
        self.page.evaluate("rate => { frontEnd.messagesPerS = rate; }", messages_per_s)

    def slowed_down(self, rate: int, when: str, seconds: float) -> Iterator[Result]:
        """Measure how far the view falls behind, and then how long a click takes to show."""
        from playwright.sync_api import TimeoutError as Timeout

        from tools.labs.jupyter import add_cell

        self.throttle(float("inf") if when == SUDDENLY else rate)
        view = self.start("Lab().start_sampling()")
        self.page.wait_for_timeout(seconds * 500)
        if when == IN_CELL:
            add_cell(self.page, f"lab.cluster.run({(seconds + 3) * 1000 * SPEED})")
        self.throttle(rate)
        shown = view.js(f"({WATCH})(given)", seconds)
        view.node("n1").click()
        clicked_s = time.monotonic()
        try:
            view.servers(health="dead").wait_for(timeout=CLICK_LIMIT_S * 1000)
            click_s = time.monotonic() - clicked_s
        except Timeout:
            click_s = CLICK_LIMIT_S
        behind_s = max(ages_s(shown, self.stop()))
        yield f"{rate} messages/s{when}: furthest behind", "s", behind_s, f"≤ {BEHIND_S}"
        yield "  from a click until the view shows it", "s", click_s, f"≤ {BEHIND_S}"

    def out_of_sight(self, seconds: float) -> Iterator[Result]:
        """Measure the cost of a view in the side panel, scrolled away, and closed."""
        from tools.labs.jupyter import scroll_to

        view = self.start()
        yield from self._cost("in sight", seconds)
        self.run("print('\\n' * 100); 1")
        view.press("close")
        self.page.wait_for_timeout(1000)  # the notebook keeps its place while the panel closes
        scroll_to(self.page, 1)
        yield from self._cost("scrolled away", seconds)
        self.run("lab.view.close(); 1")
        yield from self._cost("without a view", seconds)
        self.stop()

    def _cost(self, label: str, seconds: float) -> Iterator[Result]:
        def totals() -> tuple[float, ...]:
            kernel_s, received = sum(self._kernel.cpu_times()[:2]), "frontEnd.received"
            return 100 * kernel_s, 100 * self._metric("TaskDuration"), self.page.evaluate(received)

        self.page.wait_for_timeout(6000)
        before = totals()
        self.page.wait_for_timeout(seconds * 1000)
        kernel, page, messages = ((b - a) / seconds for a, b in zip(before, totals(), strict=True))
        yield f"{label}: CPU of the kernel, with the cluster", "%", kernel, ""
        yield "  CPU of the page's main thread", "%", page, ""
        yield "  messages", "1/s", messages, ""

    def left_running(self, until_ms: float) -> Iterator[Result]:
        """Measure the added memory if nobody touches the cluster, and if a cell keeps it going."""
        before = self._memory_mib()
        self.start(f"Lab({FAST_SPEED})")
        rest_ms = f"max(1, {until_ms} - lab.cluster.now_ms)"
        cells = {
            "left running": f"lab.leave_running({until_ms})",
            "kept running by a cell": f"lab.cluster.play(); lab.cluster.run({rest_ms})",
        }
        for label, code in cells.items():
            # The release's cluster never pauses, and would outrun its figures on a slow machine.
            self.run(f"{code}; lab.cluster.halt(); lab.wait_for_figures()", HOUR_MS)
            kernel, page = (b - a for a, b in zip(before, self._memory_mib(), strict=True))
            yield f"{until_ms / SPEED / 60_000:g} min, {label}: kernel's memory", "MiB", kernel, ""
            yield "  page's JavaScript heap", "MiB", page, ""
        self.stop()

    def _memory_mib(self) -> tuple[float, float]:
        self._devtools.send("HeapProfiler.collectGarbage")
        return self._kernel.memory_info().rss / MIB, self._metric("JSHeapUsedSize") / MIB

    def _metric(self, name: str) -> float:
        metrics = self._devtools.send("Performance.getMetrics")["metrics"]
        return float(next(metric["value"] for metric in metrics if metric["name"] == name))


def ages_s(shown: Samples, made: Samples) -> list[float]:
    """How long ago the cluster passed each moment that the view showed.

    Both arguments hold pairs of a time on the wall clock and a cluster time, in ms.

    >>> ages_s([(1500, 10), (4000, 20)], [(1000, 10), (2000, 20), (3000, 30)])
    [0.5, 2.0]
    """
    moments = [moment for _, moment in made]
    return [
        (at_ms - made[max(0, bisect.bisect_right(moments, moment) - 1)][0]) / 1000
        for at_ms, moment in shown
    ]

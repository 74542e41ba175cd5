"""The time from opening lab 00 until a leader is shown, compared with JupyterLab and bare Ray."""

import itertools
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import psutil

from tools.bench.bare_ray import DIRECTORY, FIVE_EMPTY_ACTORS
from tools.bench.machine import BenchPlan, process_tree, version
from tools.bench.notebook import write_notebook
from tools.bench.results import Section

if TYPE_CHECKING:
    from playwright.sync_api import Locator, Page

SECONDS_MAX = 20
READING_S = 10
LIMIT_MS = 90_000
LAB = "00"
STAGES = ("the server answers", "the kernel is ready", "shown after Run All")
BARE_OUTPUT = "five actors"
LEADER = '.clusterlab-view [data-node][data-role="leader"]'

# Runs in the page. Playwright's own waits would add up to a second of polling delay.
TIME_FROM_ENTER = f"""() => {{
  const count = (selector) => document.querySelectorAll(selector).length;
  const conditions = [
    () => count(".jp-NotebookPanel [data-node]") >= 5,
    () => count('.clusterlab-view [data-node][data-role]:not([data-role=""])') >= 5,
    () => count('{LEADER}') > 0,
  ];
  window.seconds = [];
  const look = (began) => {{
    while (conditions[seconds.length]?.()) seconds.push((performance.now() - began) / 1000);
    if (seconds.length < conditions.length) requestAnimationFrame(() => look(began));
  }};
  addEventListener("keydown", (event) => event.key === "Enter" && look(event.timeStamp), true);
}}"""


def measure(plan: BenchPlan) -> Section:
    """Measure lab 00, cold and after reading, and a notebook that starts five empty actors."""
    section = Section("Lab 00: from `clusterlab lab --no-browser` to the first leader shown")
    if section.skip_if_missing("ray", "jupyterlab", "playwright"):
        return section
    runs = {
        f"lab {LAB}, cold": first_leader,
        "a notebook with a bare Ray": first_answer,
        f"lab {LAB}, after reading": after_reading,
    }
    ours, bare, read = plan.interleave("lab", 1 if plan.quick else 3, runs).values()
    name = f"JupyterLab {version('jupyterlab')}, Ray, 5 empty actors"
    totals = map(sum, ours), name, map(sum, bare)
    section.add("cold: in total", "s", *totals, f"≤ {SECONDS_MAX}")
    for i, stage in enumerate(STAGES):
        our_results, peer_results = ([run[i] for run in runs] for runs in (ours, bare))
        section.add(f"  {stage}", "s", our_results, "the same", peer_results)
    appear, run, leader = zip(*read, strict=True)
    actors = "a cold, bare Ray, 5 empty actors", [times[-1] for times in bare]
    section.add(f"after {READING_S} s of reading: the nodes appear", "s", appear, target="≤ 1")
    section.add("  their processes run", "s", run, *actors, "≤ 0.5x")
    section.add("  a leader is shown", "s", leader)
    section.notes += [
        "Headless Chromium is already running. Cold: Run All Cells as soon as the kernel is ready.",
        "After reading: timed from Shift+Enter in the first cell.",
        "The processes count as running when the view shows the role that each has reported.",
        "Lab 00 elects its leader at a quarter of the normal speed, so that you can watch.",
    ]
    return section


def first_leader() -> list[float]:
    """The time (s) of each stage until the view shows a leader."""
    from tools.labs.jupyter import take_copy

    with tempfile.TemporaryDirectory() as folder:
        take_copy(Path(folder), LAB)
        return _run_all(Path(folder), lambda page: page.locator(LEADER).first)


def after_reading() -> list[float]:
    """The times (s) from running the first cell to the nodes, their processes and a leader."""
    from tools.labs.jupyter import take_copy

    with (
        tempfile.TemporaryDirectory() as folder,
        _opened(take_copy(Path(folder), LAB), []) as page,
    ):
        page.wait_for_timeout(READING_S * 1000)
        page.locator(".jp-CodeCell .cm-content").first.click()
        page.evaluate(TIME_FROM_ENTER)
        page.keyboard.press("Shift+Enter")
        page.wait_for_function("seconds.length === 3", polling=250, timeout=LIMIT_MS)
        page.get_by_text("5 nodes are up").wait_for(state="attached")  # not the simulator
        return list(page.evaluate("seconds"))


def first_answer() -> list[float]:
    """The time (s) of each stage until five empty actors have answered."""
    with (
        tempfile.TemporaryDirectory() as folder,
        tempfile.TemporaryDirectory(prefix="bench-ray-", dir="/tmp") as ray_folder,
    ):
        begin = f"import os\nos.environ[{DIRECTORY!r}] = {ray_folder!r}\n"
        write_notebook(Path(folder), f"{begin}{FIVE_EMPTY_ACTORS}\nprint({BARE_OUTPUT!r})", LAB)
        output = ".jp-OutputArea-output"
        return _run_all(Path(folder), lambda page: page.locator(output).get_by_text(BARE_OUTPUT))


def _run_all(folder: Path, shown: "Callable[[Page], Locator]") -> list[float]:
    """Open the lab in `folder`, run it and wait for `shown`; returns the time of each stage."""
    from playwright.sync_api import expect

    from tools.labs.jupyter import run_all, scroll_to

    times: list[float] = []
    with _opened(folder, times) as page:
        run_all(page)
        if shown(page).count() == 0:
            scroll_to(page, 0)
        expect(shown(page)).to_be_visible(timeout=LIMIT_MS)
        times.append(time.monotonic())
    return [b - a for a, b in itertools.pairwise(times)]


@contextmanager
def _opened(folder: Path, times: list[float]) -> "Iterator[Page]":
    """Open the lab in `folder`, and yield its page once the kernel is ready.

    The start, the server's first answer and the kernel's readiness are appended to `times`.
    """
    from playwright.sync_api import expect

    from tools.labs.jupyter import browser_page, lab_server

    with browser_page() as page:
        times.append(time.monotonic())
        with lab_server(folder, LAB) as (url, server):
            times.append(time.monotonic())
            page.goto(url)
            page.locator(".jp-Notebook").wait_for(timeout=LIMIT_MS)
            idle = page.get_by_text("Python 3 (ipykernel) | Idle")
            expect(idle).to_be_visible(timeout=LIMIT_MS)
            times.append(time.monotonic())
            yield page
            members = process_tree(server.pid)
    psutil.wait_procs(members, timeout=20)  # so that nothing else runs in the next round

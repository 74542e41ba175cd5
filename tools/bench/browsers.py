"""How soon lab 00 on the site shows its cluster in Firefox and WebKit, compared with Chromium."""

import time
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Any

import psutil

from tools.bench.machine import BenchPlan, process_tree
from tools.bench.results import Section
from tools.website.server import served
from website.paths import WORK

RUN_FIRST_CELL = """(() => {
  const notebook = window.jupyterapp?.shell.currentWidget?.content;
  if (!notebook?.widgets?.[1] || document.querySelector("#jupyterlab-splash")) return false;
  notebook.activeCellIndex = notebook.widgets.findIndex((cell) => cell.model.type === "code");
  jupyterapp.commands.execute("notebook:run-cell");
  return true;
})()"""
HAS_VIEW = "document.querySelector('.clusterlab-view [data-node]') !== null"
PEER = "Chromium"


@dataclass(frozen=True)
class Start:
    """The cost of one first visit."""

    seconds: float
    cpu_s: Counter[str]
    """The CPU time of the browser's processes, by their name."""


def measure(plan: BenchPlan) -> Section:
    """Build JupyterLite, and open lab 00 with an empty profile in each browser."""
    section = Section("Lab 00 on the site, until its first cell shows the cluster")
    if section.skip_if_missing("playwright", "selenium"):
        return section
    from website import browser  # it needs Playwright

    with TemporaryDirectory() as folder:
        plan.on_progress("building JupyterLite")
        WORK.mkdir(exist_ok=True)
        browser.build(Path(folder), WORK)
        compare(plan, section, Path(folder))
    return section


def compare(plan: BenchPlan, section: Section, site: Path) -> None:
    """Add the results for a site that has been built."""
    from tools.website import (
        lite,
        webdriver,  # they need Playwright and Selenium
    )

    problems = {name: webdriver.problem(name) for name in webdriver.NAMES}
    section.skipped += filter(None, problems.values())
    names = [name for name, problem in problems.items() if not problem]
    with served(site) as address:
        url = f"{address}/{lite.LAB_00}"
        runs = {name: partial(_start_in, name, url) for name in (PEER, *names)}
        starts = plan.interleave("lab 00", 1 if plan.quick else 3, runs)
    for label, value in (
        ("time", lambda start: start.seconds),
        ("CPU time", lambda start: start.cpu_s.total()),
    ):
        peer = [value(start) for start in starts[PEER]]
        for name in names:
            section.add(f"{label} in {name}", "s", map(value, starts[name]), PEER, peer)
    for name, rounds in starts.items():
        times = {one: median(start.cpu_s[one] for start in rounds) for one in rounds[0].cpu_s}
        busy = [f"{one} {s:.1f} s" for one, s in Counter(times).most_common() if s >= 0.5]
        section.notes.append(f"CPU time by process in {name}: {', '.join(busy)}.")
    section.notes.append(
        "The profile is empty, the server is local, and the cell is run as soon as it appears. "
        "All browsers render in software."
    )


def _start_in(name: str, url: str) -> Start:
    from tools.browser import browser
    from tools.website.webdriver import HEIGHT, WIDTH, open_tab

    if name == PEER:
        with browser() as chromium:
            page = chromium.new_page(viewport={"width": WIDTH, "height": HEIGHT})
            return _start(url, page.goto, page.evaluate)
    with open_tab(name) as tab:
        return _start(url, tab.goto, tab.evaluate)


def _start(url: str, goto: Callable[[str], Any], evaluate: Callable[[str], Any]) -> Start:
    from tools.website.webdriver import wait_until

    time.sleep(2)  # lets the browser finish its own startup
    before, started = _cpu_times(), time.monotonic()
    goto(url)
    wait_until(lambda: evaluate(RUN_FIRST_CELL), "the notebook")
    wait_until(lambda: evaluate(HAS_VIEW), "the cluster")
    seconds, cpu_s = time.monotonic() - started, Counter[str]()
    for (_, name), spent in (_cpu_times() - before).items():
        cpu_s[name] += spent
    return Start(seconds, cpu_s)


def _cpu_times() -> Counter[tuple[int, str]]:
    """The CPU time so far of each process that this one has started, by its ID and name."""
    times: Counter[tuple[int, str]] = Counter()
    for process in process_tree(psutil.Process().pid)[1:]:
        with suppress(psutil.Error):
            times[process.pid, process.name()] = sum(process.cpu_times()[:2])
    return times

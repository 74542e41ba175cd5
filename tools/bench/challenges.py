"""Runs the Gossip Glomers challenges at full length, and opens their replays in a browser.

`python -m tools.bench.challenges FOLDER [CHALLENGE ...]` keeps the results and screenshots. With
`--open-only`, it measures the replays that are already in the folder.
"""

import argparse
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from rich.console import Console

from tests.maelstrom.solutions import SOLUTIONS, solution
from tools.bench.machine import BenchPlan
from tools.bench.results import Section, table
from tools.browser import LIMIT_MS, browser

TARGET = "≤ 5"
TWO_FRAMES = "new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))"
VIEW = "document.getElementById('clusterlab').clusterView"


def measure(plan: BenchPlan) -> Section:
    """Run all challenges, or only the largest two if the plan is quick."""
    with tempfile.TemporaryDirectory() as folder:
        return _measure(
            Path(folder), ("3d", "5b") if plan.quick else tuple(SOLUTIONS), plan.on_progress
        )


def _measure(
    folder: Path, names: Sequence[str], on_progress: Callable[[str], None], *, runs: bool = True
) -> Section:
    section = Section("Replays of the Gossip Glomers challenges")
    if section.skip_if_missing("playwright"):
        return section
    section.notes.append(
        "Opening lasts from loading the file until the cluster and the diagram have been drawn. "
        "The whole run is the diagram after pressing 0."
    )
    for name in names if runs else ():
        on_progress(f"challenge {name}")
        binary, *arguments = solution(name)
        words = ["--challenge", name, "--store", folder / name, "--bin", binary, "--", *arguments]
        command = [sys.executable, "-m", "clusterlab", "maelstrom", "test", *words]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        section.notes.append(
            next(
                (
                    line
                    for line in result.stdout.splitlines()
                    if line.startswith(f"Challenge {name}:")
                ),
                result.stderr,
            )
        )
    with browser() as chromium:
        for name in names:
            opening_s, whole_s = open_replay(
                chromium, folder / name / "latest" / "replay.html", folder / name
            )
            section.add(f"{name}: opening", "s", opening_s, target=TARGET)
            section.add(f"{name}: drawing the whole run", "s", whole_s, target=TARGET)
    return section


def open_replay(chromium: Any, path: Path, screenshots: Path) -> tuple[float, float]:
    """Return the seconds that it takes to open a replay, and to draw the diagram of all of it."""
    page = chromium.new_page(viewport={"width": 1100, "height": 1000})
    page.set_default_timeout(LIMIT_MS)
    errors: list[Exception] = []
    page.on("pageerror", lambda error: errors.append(error))  # noqa: PLW0108 - Playwright needs a function
    start_s = time.monotonic()
    page.goto(path.resolve().as_uri())
    page.locator(".cl-node").first.wait_for()
    diagram = page.locator(".cl-tapecanvas")
    if not diagram.is_visible():
        page.locator("[data-unfold=details]").click()
        page.locator("[data-unfold=diagram]").click()
    page.evaluate(TWO_FRAMES)
    opening_s = time.monotonic() - start_s
    assert page.evaluate(f"Boolean({VIEW}.spaceTime.view)"), f"{path} drew no diagram"
    page.wait_for_timeout(1500)  # let it play
    page.screenshot(path=screenshots / "opened.png", full_page=True)
    start_s = time.monotonic()
    diagram.press("0")
    page.evaluate(TWO_FRAMES)
    whole_s = time.monotonic() - start_s
    page.screenshot(path=screenshots / "whole-run.png", full_page=True)
    page.close()
    assert not errors, f"{path}: {errors}"
    return opening_s, whole_s


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tools.bench.challenges", description=__doc__)
    parser.add_argument("folder", type=Path, help="where to keep the results and screenshots")
    parser.add_argument("challenges", nargs="*", default=tuple(SOLUTIONS), help="default: all")
    parser.add_argument("--open-only", action="store_true", help="don't run the challenges again")
    options = parser.parse_args()
    if unknown := set(options.challenges) - SOLUTIONS.keys():
        parser.error(f"there is no challenge {min(unknown)}. Choose from: {', '.join(SOLUTIONS)}.")
    section = _measure(options.folder, options.challenges, print, runs=not options.open_only)
    Console(highlight=False, width=120).print(table(section))


if __name__ == "__main__":
    main()

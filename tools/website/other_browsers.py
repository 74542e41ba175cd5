"""Test the built site in Firefox and WebKitGTK: `make tool ARGS=browsers`.

The game, a shared link, a recorded run and lab 00 each run to their end. `visit.py` tests
everything else, in Chromium.
"""

import argparse
import sys
import time
import traceback
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from selenium.webdriver import Keys

from clusterlab.course.game_levels import GAME
from clusterlab.game.level import ORIGINAL
from tools.website.lite import CODE_CELL, IS_RESTORED, LAB_00, LEADER, PYTHON_FOLDER
from tools.website.server import served
from tools.website.webdriver import NAMES, Tab, open_tab, wait_until
from website import lab_pages
from website.paths import SITE

LEVELS = list(GAME.levels)
NEEDS_PYTHON = "double-vote"
"""A level whose moves aren't precomputed."""
RECORD_SLIDER = """((slider) => {
  window.positions = [];
  const record = () => positions.push(slider.value / slider.max);
  new MutationObserver(record).observe(slider, { attributes: true });
})(arguments[0])"""
RUN_THE_REST = """void jupyterapp.commands.execute("notebook:run-all-below").finally(() => {
  window.hasFinished = true;
})"""
SAVED_CELLS = """jupyterapp.shell.currentWidget.model.toJSON().cells
  .filter((cell) => cell.cell_type === "code")"""


def has_moved(tab: Tab, number: int, move: str) -> bool:
    """Click a move if the game is waiting for it, which also repeats a click that has missed."""
    position, button = '[data-mode="play"][data-moves="{}"]', f'[data-move="{move}"]'
    if tab.find(position.format(number)):
        tab.try_click(button if tab.find(button) else f'[data-opens~="{move}"]')
    return bool(tab.find(position.format(number + 1)))


def win_level(tab: Tab, address: str, level: str) -> None:
    """Play a level's shortest attack by clicks, until the game offers to fix the bug."""
    tab.goto(f"{address}/#/level/{level}")
    for number, move in enumerate(GAME.solution(level) or ()):
        wait_until(partial(has_moved, tab, number, move), f"the move {move}")
    tab.wait_for('[data-do="fix"]')


def check_shared_link(tab: Tab, address: str) -> None:
    """Watch the attack in a link, until the game offers to try it."""
    link = GAME.play(NEEDS_PYTHON, ORIGINAL, GAME.solution(NEEDS_PYTHON) or [])["link"]
    tab.goto(f"{address}/#/replay/{link}")
    tab.wait_for('[data-do="try"]')


def check_replay(tab: Tab, address: str) -> None:
    """Play a lab's recorded run from its start to its end."""
    tab.goto(address)
    slider = tab.wait_for('[data-do="seek"]')
    wait_until(lambda: tab.evaluate("arguments[0].value === arguments[0].max", slider), "the end")
    # The run is short, and may have ended before we looked. So play it again, and record that.
    tab.evaluate(RECORD_SLIDER, slider)
    tab.click('[data-do="play"]')
    has_played = "Math.min(...positions) < 1 && positions.at(-1) === 1"
    wait_until(lambda: tab.evaluate(has_played), "the replay")
    tab.wait_for("[data-node]")


def check_snapshot(tab: Tab, address: str) -> None:
    """Start Python from the memory snapshot that Chromium took."""
    tab.goto(f"{address}/{PYTHON_FOLDER}")
    assert tab.evaluate(f"{IS_RESTORED}('')") is True


def check_lab_00(tab: Tab, address: str) -> None:
    """Run the first cell at once, crash the leader by a click, and then run all cells."""
    tab.goto(f"{address}/{LAB_00}")
    tab.click(f"{CODE_CELL} .cm-content")
    tab.press(Keys.ENTER, Keys.CONTROL)
    leader = tab.wait_for(f".clusterlab-side {LEADER}").get_attribute("data-node")
    tab.click(f'.clusterlab-side [data-node="{leader}"]')
    tab.wait_for(f'[data-node="{leader}"][data-health="dead"]')
    tab.wait_for(f'{LEADER}:not([data-node="{leader}"])')

    tab.evaluate(RUN_THE_REST)
    wait_until(lambda: tab.evaluate("window.hasFinished"), "the last cell")
    cells = tab.evaluate(SAVED_CELLS)
    outputs = [output for cell in cells for output in cell["outputs"]]
    errors = [o for o in outputs if o["output_type"] == "error" or o.get("name") == "stderr"]
    assert not errors, errors
    assert all(cell["execution_count"] for cell in cells), "some cells didn't run"
    assert cells[-1]["outputs"]
    assert not tab.evaluate("document.querySelector('#storage-warning').textContent")


def run(name: str, checks: dict[str, Callable[[Tab], None]], *, reduced_motion: bool) -> int:
    """Run checks in one browser, and return how many failed. Each failure gets a screenshot."""
    failures = 0
    with open_tab(name, reduced_motion=reduced_motion) as tab:
        version = tab.driver.capabilities["browserVersion"]
        for description, check in checks.items():
            started, result = time.monotonic(), "passed"
            try:
                check(tab)
            except Exception:  # noqa: BLE001 - the other checks still run
                traceback.print_exc()
                picture = SITE.parent / f"failed {description} in {name}.png".replace(" ", "-")
                with suppress(Exception):  # the tab may have crashed
                    tab.driver.save_screenshot(picture)
                failures, result = failures + 1, f"FAILED (see {picture})"
            seconds = time.monotonic() - started
            sys.stdout.write(f"{name} {version}, {description}: {result} after {seconds:.1f} s\n")
            sys.stdout.flush()
    return failures


def check_levels(names: Sequence[str], address: str, levels: Sequence[str]) -> int:
    """Win these levels. Returns the number of failures."""
    checks = {f"level {one}": partial(win_level, address=address, level=one) for one in levels}
    # Without animations, because a click could miss a button that is moving.
    return sum(run(name, checks, reduced_motion=True) for name in names)


def check_the_rest(names: Sequence[str], address: str) -> int:
    """Watch a shared link and a recorded run, and take lab 00. Returns the number of failures."""
    with TemporaryDirectory() as folder, served(Path(folder)) as recordings:
        (lab,) = lab_pages.labs(["14"])
        lab_pages.record(lab, Path(folder))
        checks = {
            "a shared link": partial(check_shared_link, address=address),
            "a recorded run": partial(check_replay, address=f"{recordings}/runs/{lab.stem}/1.html"),
            "the memory snapshot": partial(check_snapshot, address=address),
            "lab 00": partial(check_lab_00, address=address),
        }
        return sum(run(name, checks, reduced_motion=False) for name in names)


def main() -> int:
    """Run the checks that the arguments select, and return the number of failures."""
    parser = argparse.ArgumentParser(prog="browsers", description=__doc__)
    parser.add_argument("--only", choices=NAMES, help="use only this browser")
    parser.add_argument("--game", action="store_true", help="only play the game's first level")
    options = parser.parse_args()
    for part, file in {"--game": "play/game.mjs", "--lite": "run"}.items():
        if not (SITE / file).exists() and (part == "--game" or not options.game):
            parser.error(f"the site is incomplete; run `make site ARGS={part}` first")
    names = [options.only] if options.only else NAMES
    with served(SITE) as address:
        if options.game:
            return check_levels(names, address, LEVELS[:1])
        failures = check_levels(names, address, [LEVELS[0], NEEDS_PYTHON])
        return failures + check_the_rest(names, address)


if __name__ == "__main__":
    sys.exit(main())

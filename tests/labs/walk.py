"""Run a lab in a real JupyterLab as a learner does, and take a screenshot of every page.

`python -m tests.labs.walk 09 FOLDER --scheme dark --width 900`: cell by cell, each question is
answered, and what the text asks for is done with the mouse while the clients go on. A cell of the
notebook says by a tag in its metadata what that is:

| tag | what the learner does there |
|---|---|
| `click:leader`, `click:n2` | kills that node with a click |
| `cut` | cuts the network in two with the button above the picture |
| `ahead:n2` | sets the clock of that node ahead, in its menu |
| `break` | the cluster is theirs: a node dies, returns, another sleeps, the network is cut |

It is for eyes, not for a test: somebody has to look at the pictures.
"""

import argparse
import json
import re
import sys
import tempfile
from pathlib import Path
from typing import Any

from playwright.sync_api import Locator, Page, expect

from tests.labs.jupyter import browser_page, lab_server, take_copy
from tests.labs.notebooks import NAMES, path_of
from tests.labs.on_screen import LARGE, Picture, choose_theme

PANEL = ".jp-Notebook .jp-WindowedPanel-outer"
OVERLAP = 80
"""How many pixels of a page are repeated on the next one."""


def main() -> int:
    """Run one lab; returns 1 if a cell ended in an error."""
    parser = argparse.ArgumentParser(
        prog="python -m tests.labs.walk",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("lab", choices=[name[:2] for name in NAMES])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--scheme", choices=("light", "dark"), default="light")
    parser.add_argument("--engine", choices=("live", "sim"), default="live")
    parser.add_argument("--width", type=int, default=1366, help="of the window, in pixels")
    parser.add_argument("--height", type=int, default=768, help="of the window, in pixels")
    parser.add_argument("--solved", action="store_true", help="with the exercises written")
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    kind = "solutions" if options.solved else "labs"
    cells = json.loads(path_of(kind, options.lab).read_text(encoding="utf-8"))["cells"]
    with tempfile.TemporaryDirectory() as folder:
        lab = take_copy(Path(folder), options.lab, kind)
        server = lab_server(lab, options.lab, CLUSTERLAB_ENGINE=options.engine)
        with server as (url, _), browser_page(options.width, options.height) as page:
            page.emulate_media(color_scheme=options.scheme, reduced_motion="reduce")
            page.goto(url)
            idle = page.get_by_text("Python 3 (ipykernel) | Idle")
            expect(idle).to_be_visible()
            choose_theme(page, options.scheme)
            return Walk(page, options.folder).through(cells)


class Walk:
    """Runs the cells of a notebook one by one, with the actions that a learner is asked for."""

    def __init__(self, page: Page, folder: Path) -> None:
        self.page = page
        self.folder = folder
        self.read_to = 0.0
        """The height (px) up to which screenshots were taken."""
        self.pages = 0
        self.shown = 0
        """The index of the cell with the newest picture of a cluster."""

    def through(self, cells: list[dict[str, Any]]) -> int:
        """Run all cells; returns 1 if one ended in an error."""
        errors = []
        for index, cell in enumerate(cells):
            if cell["cell_type"] == "code" and self.run(index):
                errors.append(index)
            for tag in cell["metadata"].get("tags", ()):
                self.act(tag)
            self.read(index)
        self.read(len(cells) - 1, to_the_end=True)
        sys.stdout.write(f"{self.pages} pages in {self.folder}, errors in cells: {errors}\n")
        return int(bool(errors))

    def cell(self, index: int) -> Locator:
        found = self.page.locator(f'.jp-Notebook-cell[data-windowed-list-index="{index}"]')
        scroll = "(panel, share) => { panel.scrollTop = share * panel.scrollHeight; }"
        for step in range(40):
            if found.count() and found.is_visible():
                break
            self.page.locator(PANEL).first.evaluate(scroll, step / 40)
            self.page.wait_for_timeout(100)
        found.scroll_into_view_if_needed()
        return found

    def run(self, index: int) -> bool:
        """Run a cell and answer its questions; returns whether it ended in an error."""
        cell = self.cell(index)
        prompt = cell.locator(".jp-InputPrompt")
        prompt.click()
        self.page.keyboard.press("Control+Enter")
        expect(prompt).to_have_text(re.compile(r"\[\d+\]:"))
        self.page.wait_for_timeout(300)  # widgets draw themselves after the cell has ended
        for question in cell.locator(".cl-question").all():
            question.get_by_role("radio").first.click()
        if cell.locator(f"{LARGE}, .cl-placeholder").count():
            self.shown = index
        # JupyterLab shows errors and stderr alike, in red.
        return cell.locator('[data-mime-type="application/vnd.jupyter.stderr"]').count() > 0

    def act(self, tag: str) -> None:
        """Do what the tag of a cell says with the mouse."""
        what, _, node = tag.partition(":")
        if what not in ("click", "cut", "ahead", "break"):
            return
        self.cell(self.shown).locator(f"{LARGE}, .cl-placeholder").scroll_into_view_if_needed()
        picture = Picture(self.page)
        picture.look()
        # Only the middle of a high picture is visible now; while its nodes are not, it is docked.
        picture.root.evaluate("view => view.scrollIntoView()")
        if what == "break":
            break_by_hand(picture, self.folder)
            return
        if what == "cut":
            picture.press("partition")
            picture.wait_for("view.model.groups.length === 2")
            picture.page.wait_for_timeout(1000)
            picture.root.screenshot(path=self.folder / "hand-cut.png")
            return
        if what == "ahead":
            picture.node(node).click(button="right")
            self.page.get_by_role("menuitem", name="Clock 500 ms ahead").click()
            self.page.wait_for_timeout(1000)
            picture.root.screenshot(path=self.folder / "hand-ahead.png")
            return
        name = picture.wait_for("view.model.leader()?.name") if node == "leader" else node
        picture.node(name).click()
        expect(picture.node(name)).to_have_attribute("data-health", "dead")

    def read(self, index: int, *, to_the_end: bool = False) -> None:
        """Take screenshots of the pages that are complete up to the end of this cell."""
        self.cell(index)
        panel = self.page.locator(PANEL).first
        while True:
            end, height = panel.evaluate(
                """(panel, index) => {
                  const cell = panel.querySelector(`[data-windowed-list-index="${index}"]`);
                  const top = panel.getBoundingClientRect().top - panel.scrollTop;
                  const end = cell ? cell.getBoundingClientRect().bottom - top : Infinity;
                  return [Math.min(end, panel.scrollHeight), panel.clientHeight];
                }""",
                index,
            )
            left = end - self.read_to
            if left < (OVERLAP + 1 if to_the_end else height):
                return
            panel.evaluate("(panel, top) => { panel.scrollTop = top; }", self.read_to)
            self.page.wait_for_timeout(700)  # until the visible part is drawn
            self.page.screenshot(path=self.folder / f"page-{self.pages:02d}.png")
            self.pages += 1
            self.read_to += height - OVERLAP


def break_by_hand(picture: Picture, folder: Path) -> None:
    """Kill and restart a node, pause one, cut the network and heal it, with the mouse."""
    picture.press("heal")
    first = picture.servers(health="up").first.get_attribute("data-node")
    assert first is not None
    picture.node(first).click()
    expect(picture.node(first)).to_have_attribute("data-health", "dead")
    picture.page.wait_for_timeout(2500)
    picture.root.screenshot(path=folder / "hand-1-killed.png")
    picture.node(first).click()
    expect(picture.node(first)).to_have_attribute("data-health", "up")
    if not picture["[data-tool=pause]"].is_visible():
        picture["[data-unfold=tools]"].click()
    picture["[data-tool=pause]"].click()
    picture.node(first).click()
    expect(picture.node(first)).to_have_attribute("data-health", "paused")
    picture.page.wait_for_timeout(2500)
    picture.root.screenshot(path=folder / "hand-2-paused.png")
    picture.node(first).click()
    expect(picture.node(first)).to_have_attribute("data-health", "up")
    picture.cut_off([first])
    picture.wait_for("view.model.groups.length === 2")
    picture.page.wait_for_timeout(2500)
    picture.root.screenshot(path=folder / "hand-3-cut.png")
    picture.press("heal")


if __name__ == "__main__":
    sys.exit(main())

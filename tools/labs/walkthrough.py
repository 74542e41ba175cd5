"""Work through a lab in a real JupyterLab as a learner would, and take a screenshot of every page.

`make tool ARGS="walkthrough 09 FOLDER --scheme dark"` runs the cells in order,
answers each question, drags each slider, and does with the mouse what the text asks for. A tag in a
cell's metadata says what that is:

| tag | what the learner does there |
|---|---|
| `click:leader`, `click:n2` | kills that node with a click |
| `cut` | partitions the network with the button above the view |
| `split` | cuts the leader off with a button, and waits for the cell's card |
| `heal` | presses Heal, waits for the cell's card if it has one, and clicks any damage counter |
| `ahead:n2` | sets that node's clock ahead, in its menu |
| `slow:n1:n3` | delays the link between those nodes, in its menu |
| `try:three-dead` | does the experiment of that question in lab 00, and waits for its card |
| `timed:half-replicated` | does that question's attack step by step, and waits for its card |
| `traffic:...` | uses the controls of an animation (see `traffic_steps.py`) |
| `break` | kills and restarts a node, pauses it, and partitions the network |
| `terminal` | runs the `kill -9` that the cell has printed, in a terminal of JupyterLab |
| `shop` | buys tickets on the cell's page, and with `curl` |
| `unwinnable` | plays a puzzle's solution, which is an attack that must fail |

It solves each puzzle by clicking through the solution that follows it (see `solution_steps`).

It detects only errors in cells, and puzzles whose solutions don't work.
Look at the screenshots to find everything else.
"""

import argparse
import itertools
import json
import re
import sys
import tempfile
from pathlib import Path
from typing import Any

from playwright.sync_api import Locator, Page, expect

from clusterlab._authoring.layout import lay_out
from tools.labs.game_controls import GameControls
from tools.labs.jupyter import browser_page, lab_server, take_copy
from tools.labs.notebooks import NAMES, path_of
from tools.labs.shop_steps import buy_tickets, kill_as_printed
from tools.labs.solution_steps import IS_PUZZLE, is_winnable, solution_of
from tools.labs.timed_attacks import ATTACKS
from tools.labs.traffic_steps import click_through, steps_of
from tools.labs.view_controls import LARGE, PausedView, ViewControls, choose_theme

PANEL = ".jp-Notebook .jp-WindowedPanel-outer"
OVERLAP = 80
"""How many pixels of a page are repeated on the next one."""
FEW_FRAMES = """{
  const request = requestAnimationFrame;
  window.requestAnimationFrame = (draw) => {
    if (!String(draw).includes("this.tick(")) return request(draw);
    setTimeout(() => request(draw), 200);
    return 0;
  };
}"""
"""JavaScript that limits cluster views to five frames per second, which is enough for stills."""
POSITIONS = """
  const origin = panel.getBoundingClientRect().top - panel.scrollTop;
  const boxes = [...panel.querySelectorAll("[data-windowed-list-index]")]
    .map((cell) => [Number(cell.dataset.windowedListIndex), cell.getBoundingClientRect()])
    .filter(([, box]) => box.height);
  const pixelsAt = (index, share) => {
    const [, box] = boxes.find(([at]) => at >= index) ?? boxes.at(-1);
    return box.top - origin + share * box.height;
  };
  const placeAt = (pixels) => {
    const [index, box] = boxes.find(([, box]) => box.bottom - origin > pixels) ?? boxes.at(-1);
    return [index, (pixels - box.top + origin) / box.height];
  };
"""
"""JavaScript that converts between pixels from the top of the notebook and places in cells."""


def main() -> int:
    """Run one lab; returns 1 if a cell ended in an error."""
    parser = argparse.ArgumentParser(
        prog="walkthrough",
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
        for earlier in ("15", "16") if options.lab == "33" else ():  # it reads their answers
            take_copy(Path(folder), earlier, kind)
        for path in lab.glob("labs/*/*.ipynb"):
            notebook = json.loads(path.read_text(encoding="utf-8"))
            notebook["cells"] = [lay_out(cell) for cell in notebook["cells"]]
            path.write_text(json.dumps(notebook), encoding="utf-8")
        server = lab_server(lab, options.lab, CLUSTERLAB_ENGINE=options.engine)
        with server as (url, _), browser_page(options.width, options.height) as page:
            page.emulate_media(color_scheme=options.scheme, reduced_motion="reduce")
            page.add_init_script(FEW_FRAMES)
            page.goto(url)
            idle = page.get_by_text("Python 3 (ipykernel) | Idle")
            expect(idle).to_be_visible()
            choose_theme(page, options.scheme)
            return LabWalkthrough(page, options.folder).through(cells)


class LabWalkthrough:
    """Runs the cells of a notebook one by one, with the actions that a learner is asked for."""

    def __init__(self, page: Page, folder: Path) -> None:
        self.page = page
        self.folder = folder
        self.read_to = [0, 0.0]
        """Where the next screenshot starts: a cell's index, and a fraction of that cell's height.

        A position in pixels would shift whenever the side panel opens or closes.
        """
        self.pages = 0
        self.shown = 0
        """The index of the cell with the newest view of a cluster."""

    def through(self, cells: list[dict[str, Any]]) -> int:
        """Run all cells; returns 1 if one ended in an error."""
        errors = []
        for index, cell in enumerate(cells):
            if cell["cell_type"] == "code" and self.run(index):
                errors.append(index)
            if cell["cell_type"] == "code" and not self.solve(index, cells):
                errors.append(index)
            if steps := steps_of(cell):
                self.steer(index, steps)
            for tag in cell["metadata"].get("tags", ()):
                self.act(tag)
                if step := {"terminal": kill_as_printed, "shop": buy_tickets}.get(tag):
                    step(self.cell(index), self.folder / f"hand-{tag}-{index}.png")
                if (
                    tag == "terminal"
                    and (tiles := self.page.locator(".cl-owntile:visible")).count()
                ):
                    tiles.filter(has_text="is_up_to_date").click()
                    expect(self.page.locator(".cl-whyquote").first).to_be_visible()
                    self.page.wait_for_timeout(1000)
                    self.page.screenshot(path=self.folder / f"why-{index}.png")
                    self.page.locator("[data-do=why-close]").click()
                if (
                    tag.startswith(("try:", "timed:", "split", "heal"))
                    and cell["cell_type"] == "code"
                ):
                    card = self.cell(index).locator(".cl-question")
                    expect(card).to_have_attribute("data-step", "explain")
                if tag in ("split", "heal"):
                    self.photograph_damage(f"hand-{tag}-{index}")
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
            if question.get_by_role("radio").count():
                question.get_by_role("radio").first.click()
        for figure in cell.locator(".cl-explorable").all():
            drag_slider(figure, self.folder / f"hand-slider-{index}.png")
        for card in cell.locator(".clusterlab-practice:has(svg)").all():
            card.get_by_role("button", name="Show solution").click()
            expect(card.get_by_role("status")).to_contain_text("Solution")
        for card in cell.locator(".cl-labeling").all():
            label_histories(card, self.folder)
        for card in cell.locator(".cl-scorecard:has([data-example])").all():
            card.locator("[data-example]:visible").first.click()
            expect(cell.locator("[data-node]").first).to_be_attached()
        if cell.locator(f"{LARGE}, .cl-placeholder").count():
            self.shown = index
        # JupyterLab shows errors and stderr alike, in red.
        return cell.locator('[data-mime-type="application/vnd.jupyter.stderr"]').count() > 0

    def solve(self, index: int, cells: list[dict[str, Any]]) -> bool:
        """Play the solution of a cell's puzzle, if it has one; returns whether that worked."""
        if not IS_PUZZLE.search("".join(cells[index]["source"])):
            return True
        root = self.cell(index).locator(".clusterlab-view:has(.cl-gamehead)")
        root.evaluate("view => view.scrollIntoView()")
        game, steps = GameControls(root), solution_of(cells, index)
        self.page.wait_for_timeout(500)
        self.page.screenshot(path=self.folder / f"puzzle-{index}-start.png")
        for number, step in enumerate(steps, 1):
            game.play(step)
            if game.position().get("failed") or number == len(steps):
                root.evaluate("view => view.scrollIntoView()")
                self.page.wait_for_timeout(1000)
                self.page.screenshot(path=self.folder / f"puzzle-{index}-step-{number}.png")
            if "**Why?**" in step or number == len(steps):
                self.ask_why(root, f"why-{index}-step-{number}")
        for card in self.cell(index).locator(".cl-question").all():
            expect(card).to_have_attribute("data-step", "explain")
        for fold in self.cell(index + 1).locator("details", has_text="After the puzzle").all():
            expect(fold).to_have_attribute("open", "")
        return bool(steps) and game.position()["reached"] == is_winnable(cells[index])

    def ask_why(self, view: Locator, name: str) -> None:
        """Press a view's Why? button, if it has one, and photograph the answer."""
        if view.locator("[data-do=why]").is_visible():
            view.locator("[data-do=why]").click()
            expect(view.locator(".cl-whyhead")).to_be_visible()
            self.page.wait_for_timeout(500)
            self.page.screenshot(path=self.folder / f"{name}.png")
            view.locator("[data-do=why-close]").click()

    def steer(self, index: int, steps: list[tuple[str, str]]) -> None:
        """Use a cell's animation, and wait until its card, if any, explains the result."""
        cell, numbers = self.cell(index), itertools.count()

        def look() -> None:
            self.page.screenshot(path=self.folder / f"traffic-{index}-{next(numbers)}.png")

        view = cell.locator(".cl-traffic")
        view.evaluate("view => view.scrollIntoView()")
        click_through(view, steps, look)
        for card in cell.locator(".cl-question").all():
            expect(card).to_have_attribute("data-step", "explain")
        if view.get_by_role("button", name="Pause").is_enabled():
            view.get_by_role("button", name="Pause").click()

    def act(self, tag: str) -> None:
        """Do what the tag of a cell says with the mouse."""
        action, _, node = tag.partition(":")
        if action not in (
            "click",
            "cut",
            "ahead",
            "slow",
            "break",
            "try",
            "timed",
            "split",
            "heal",
        ):
            return
        self.cell(self.shown).locator(f"{LARGE}, .cl-placeholder").scroll_into_view_if_needed()
        view = ViewControls(self.page)
        view.scroll_into_view()
        # Only the middle of a tall view is visible now. While its nodes are hidden, it is docked.
        view.root.evaluate("view => view.scrollIntoView()")
        if action == "break":
            inject_faults(view, self.folder)
            return
        if action == "try":
            experiment_by_hand(view, node)
            return
        if action == "timed":
            ATTACKS[node](PausedView(view))
            self.page.screenshot(path=self.folder / f"hand-{node}.png")
            view.press("play")
            return
        if action in ("split", "heal"):
            buttons = "[data-do=partition]" if action == "split" else "[data-do=heal]"
            view[f"{buttons}:visible"].last.click()
            view.wait_for(f"view.model.groups.length === {2 if action == 'split' else 0}")
            return
        if action == "cut":
            view.press("partition")
            view.wait_for("view.model.groups.length === 2")
            view.page.wait_for_timeout(1000)
            view.root.screenshot(path=self.folder / "hand-cut.png")
            return
        if action == "slow":
            src, dst = node.split(":")
            view.node(src).click(button="right")
            self.page.get_by_role("menuitem", name="Link to").click()
            view.node(dst).click()
            self.page.get_by_role("menuitem", name="Delay by").click()
            expect(view[".cl-damagecount:visible"]).to_be_visible()
            self.page.screenshot(path=self.folder / "hand-slow.png")
            return
        if action == "ahead":
            view.node(node).click(button="right")
            self.page.get_by_role("menuitem", name="Clock 500 ms ahead").click()
            self.page.wait_for_timeout(1000)
            view.root.screenshot(path=self.folder / "hand-ahead.png")
            return
        name = view.wait_for("view.model.leader()?.name") if node == "leader" else node
        view.node(name).click()
        expect(view.node(name)).to_have_attribute("data-health", "dead")

    def photograph_damage(self, name: str) -> None:
        """Take a screenshot, and another at the moment of the latest damage if there is any."""
        self.page.wait_for_timeout(3000)
        self.page.screenshot(path=self.folder / f"{name}.png")
        view = ViewControls(self.page)
        if view[".cl-damagecount:visible"].count():
            view[".cl-damagecount:visible"].first.click()
            self.page.wait_for_timeout(1000)
            self.page.screenshot(path=self.folder / f"{name}-moment.png")
            view.root.press("End")

    def read(self, index: int, *, to_the_end: bool = False) -> None:
        """Take screenshots of the pages that are complete up to the end of this cell."""
        self.cell(index)
        panel = self.page.locator(PANEL).first
        while True:
            top, end, height = panel.evaluate(
                f"""(panel, [from, to]) => {{
                  {POSITIONS}
                  return [pixelsAt(...from), pixelsAt(to, 1), panel.clientHeight];
                }}""",
                [self.read_to, index],
            )
            if end - top < (OVERLAP + 1 if to_the_end else height):
                return
            self.turn_page(panel)
            self.page.screenshot(path=self.folder / f"page-{self.pages:02d}.png")
            self.pages += 1

    def turn_page(self, panel: Locator) -> None:
        """Scroll to where the next screenshot starts, and note where the one after it starts."""
        scroll = f"""(panel, from) => {{
          {POSITIONS}
          const before = panel.scrollTop;
          panel.scrollTop = pixelsAt(...from);
          return Math.abs(panel.scrollTop - before);
        }}"""
        # Scrolling renders more cells, which may move the place that we have scrolled to.
        for attempt in range(4):
            if panel.evaluate(scroll, self.read_to) < OVERLAP / 4 and attempt:
                break
            self.page.wait_for_timeout(700)  # until the visible part is drawn
        self.read_to = panel.evaluate(
            f"""(panel, from) => {{
              {POSITIONS}
              return placeAt(pixelsAt(...from) + panel.clientHeight - {OVERLAP});
            }}""",
            self.read_to,
        )


def label_histories(card: Locator, folder: Path) -> None:
    """Try each history's labels in turn, until the card's exercise has passed."""
    for number in range(card.locator("[aria-label=histories] [aria-current]").count()):
        if number:
            card.get_by_role("button", name="Next history").click()
            expect(card.locator("[aria-pressed=true]")).to_have_count(0)
        for attempt, label in enumerate(card.locator("[data-label]").all()):
            label.click()
            expect(label).to_have_text(re.compile("[✓✗]"))
            if attempt == 0 or label.get_attribute("aria-pressed") == "true":
                card.screenshot(path=folder / f"hand-history-{number}-{attempt}.png")
            if label.get_attribute("aria-pressed") == "true":
                break
    expect(card).to_contain_text("passed")


def drag_slider(figure: Locator, screenshot: Path) -> None:
    """Drag a figure's first slider to the opposite end, and wait for the new plot."""
    slider = figure.get_by_role("slider").first
    last = slider.get_attribute("max") or ""
    goal = "0" if slider.input_value() == last else last
    slider.hover()
    box = slider.bounding_box()
    assert box is not None
    figure.page.mouse.down()
    figure.page.mouse.move(
        box["x"] + box["width"] * (goal == last), box["y"] + box["height"] / 2, steps=3
    )
    figure.page.mouse.up()
    expect(slider).to_have_value(goal)
    expect(figure.locator(".cl-plot")).to_have_attribute("aria-busy", "false")
    expect(figure.locator(".cl-failed")).to_have_count(0)
    figure.screenshot(path=screenshot)


def experiment_by_hand(view: ViewControls, name: str) -> None:
    """Do one of lab 00's three experiments with the mouse, and undo its faults."""
    leader = view.wait_for("view.model.leader()?.name")
    if name == "three-dead":
        victims = [node for node in view.js("view.model.servers") if node != leader][:3]
        for node in victims:
            view.node(node).click()
            wait_in_cluster_time(view, 700)
        for node in victims:
            view.node(node).click()
            expect(view.node(node)).to_have_attribute("data-health", "up")
    elif name == "majority-leader":
        view.isolate_by_line([node for node in view.js("view.model.servers") if node != leader][:2])
        wait_in_cluster_time(view, 700)
        view.press("heal")
    else:
        for action in ("Pause", "Resume"):
            view.node(leader).click(button="right")
            view.page.get_by_role("menuitem", name=action).first.click()
            wait_in_cluster_time(view, 1000)
    wait_in_cluster_time(view, 700)


def wait_in_cluster_time(view: ViewControls, ms: float) -> None:
    """Wait until the cluster in a view has run for this long."""
    view.wait_for("view.clock.shown >= given", view.js("view.clock.shown") + ms)


def inject_faults(view: ViewControls, folder: Path) -> None:
    """Use the mouse to kill, restart and pause nodes, and to partition and heal the network."""
    view.press("heal")
    first = view.servers(health="up").first.get_attribute("data-node")
    assert first is not None
    view.node(first).click()
    expect(view.node(first)).to_have_attribute("data-health", "dead")
    view.page.wait_for_timeout(2500)
    view.root.screenshot(path=folder / "hand-1-killed.png")
    view.node(first).click()
    expect(view.node(first)).to_have_attribute("data-health", "up")
    if not view["[data-tool=pause]"].is_visible():
        view["[data-unfold=details]"].click()
        view["[data-unfold=tools]"].click()
    view["[data-tool=pause]"].click()
    view.node(first).click()
    expect(view.node(first)).to_have_attribute("data-health", "paused")
    view.page.wait_for_timeout(2500)
    view.root.screenshot(path=folder / "hand-2-paused.png")
    view.node(first).click()
    expect(view.node(first)).to_have_attribute("data-health", "up")
    view.isolate_by_line([first])
    view.wait_for("view.model.groups.length === 2")
    view.page.wait_for_timeout(2500)
    view.root.screenshot(path=folder / "hand-3-cut.png")
    view.press("heal")


if __name__ == "__main__":
    sys.exit(main())

"""Find and operate the controls of a view in JupyterLab."""

import cmath
import itertools
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from playwright.sync_api import Locator, Page, expect

from tools.bench.notebook import write_notebook
from tools.labs.jupyter import add_cell, run_all, wait_until_idle

LARGE = ".clusterlab-view:not(.cl-dock, .cl-traffic)"
VIEW = f"""const roots = document.querySelectorAll("{LARGE}");
const view = roots[roots.length - 1]?.parentElement.clusterView;"""


def write_lab(folder: Path, code: str) -> Path:
    """Write a project folder whose only lab is a cell with this code."""
    write_notebook(folder, code)
    return folder


def large_view_control(page: Page, selector: str) -> Locator:
    """A control of the full-size view. The docked view has the same controls."""
    return page.locator(f"{LARGE} {selector}")


def open_notebook(page: Page, url: str) -> None:
    page.goto(url)
    page.locator(".jp-Notebook").wait_for()
    expect(page.get_by_text("Python 3 (ipykernel) | Idle")).to_be_visible()
    run_all(page)
    wait_until_idle(page)


def choose_theme(page: Page, scheme: str) -> None:
    page.get_by_role("menuitem", name="Settings", exact=True).click()
    for words in ("Theme", f"JupyterLab {scheme.title()}"):
        page.locator(".lm-Menu-item").filter(has_text=re.compile(f"^{words}$")).click()
    light = str(scheme == "light").lower()
    expect(page.locator("body")).to_have_attribute("data-jp-theme-light", light)


class ViewControls:
    """The newest view in a page, with its controls."""

    def __init__(self, page: Page) -> None:
        self.page = page

    @classmethod
    def of(cls, page: Page, code: str) -> ViewControls:
        """Run a cell that shows a view, and scroll to it."""
        shown = add_cell(page, code).locator(".cl-node, .cl-placeholder").first
        shown.wait_for()  # five processes start, perhaps among many
        view = cls(page)
        view.scroll_into_view()
        return view

    def scroll_into_view(self) -> None:
        """Scroll to the view, since a notebook draws only what is near the window."""
        self.root.scroll_into_view_if_needed()
        self.wait_for("view.width > 0 && view.clock")

    @property
    def root(self) -> Locator:
        return self.page.locator(LARGE).last

    def __getitem__(self, selector: str) -> Locator:
        return self.root.locator(selector)

    def node(self, name: str) -> Locator:
        return self[f'.cl-node[data-node="{name}"]']

    def servers(self, **attributes: str) -> Locator:
        """The servers with these attributes: role, health."""
        having = "".join(f'[data-{name}="{value}"]' for name, value in attributes.items())
        return self[f".cl-node:not(.cl-client){having}"]

    def js(self, expression: str, given: Any = None) -> Any:
        """The value of an expression that may use `view` and `given`."""
        return self.page.evaluate(f"given => {{ {VIEW} return ({expression}); }}", given)

    def wait_for(self, condition: str, given: Any = None) -> Any:
        """Wait until an expression with `view` and `given` is true; returns its value."""
        script = f"given => {{ {VIEW} return view && ({condition}); }}"
        found = self.page.wait_for_function(script, arg=given)
        return found.json_value()

    def press(self, action: str) -> None:
        self[f'[data-do="{action}"]:visible'].first.click()

    def ring(self) -> list[str]:
        """The servers in the order in which they appear around the ring."""
        places = self.js("Object.fromEntries(view.stage.targets)")
        points = {name: complex(*places[name]) for name in self.js("view.model.servers")}
        center = sum(points.values()) / len(points)
        return sorted(points, key=lambda name: cmath.phase(points[name] - center))

    def isolate_by_line(self, group: Iterable[str]) -> None:
        """Use the mouse to partition some neighbors on a ring, or any rows, from the others."""
        self["[data-tool=cut]"].click()
        self.wait_for("view.stage.moves.size === 0")
        if self.js("Boolean(view.stage.layout.route)"):
            for name in group:
                self.node(name).click()
            self.press("split")
            return
        servers = self.ring()
        places = self.js("Object.fromEntries(view.stage.places)")
        inside = set(group)
        ring = itertools.pairwise([*servers, servers[0]])
        parted = [pair for pair in ring if len(inside.intersection(pair)) == 1]
        ends = [
            [(a + b) / 2 for a, b in zip(*map(places.get, pair), strict=True)] for pair in parted
        ]
        if len({round(places[name][1]) for name in servers}) == 1:  # the servers form one row
            x, y = min(ends, key=lambda end: abs(end[0] - places[min(inside)][0]))
            ends = [[x, y - 60], [x, y + 60]]
        self[".cl-stage"].scroll_into_view_if_needed()
        box = self[".cl-stage"].bounding_box()
        assert box is not None
        assert len(ends) == 2, f"{inside} are neighbours"
        (start, end) = ((x + box["x"], y + box["y"]) for x, y in ends)
        self.page.mouse.move(*start)
        self.page.mouse.down()
        self.page.mouse.move(*end, steps=8)
        self.page.mouse.up()

    def click_event(self, seq: int) -> None:
        self[".cl-tape"].scroll_into_view_if_needed()
        place = "view.spaceTime.placeOf(view.spaceTime.view, view.timeline.find(given))"
        box = self[".cl-tapecanvas"].bounding_box()
        assert box is not None
        x, y = self.js(place, seq)
        self.page.mouse.click(box["x"] + x, box["y"] + y)


class PausedView:
    """Pauses a view, and provides the `Controls` of `timed_attacks` with the mouse."""

    def __init__(self, view: ViewControls) -> None:
        self.view = view
        view.press("play")
        view.wait_for("view.playback.paused")
        self.servers = view.js("view.model.servers")
        self.leader = view.js("view.model.leader()?.name")

    def do(self, action: str, node: str | None = None) -> None:
        view, count = self.view, self.view.js("view.timeline.records.length")
        if node is None:
            view[f"[data-do={action.replace('split', 'partition')}]:visible"].last.click()
        elif action == "kill":
            view.node(node).click()
        else:
            view.node(node).click(button="right")
            name = {"isolate": "Isolate", "fire": "Time out now"}[action]
            view.page.get_by_role("menuitem", name=name).click()
        view.wait_for("view.timeline.records.length > given", count)

    def step_until(self, words: str) -> str | None:
        shown = "`${view.clock.shown} ${view.slowMotion.caption}`"
        for _ in range(40):
            if words in (caption := self.view.js("view.slowMotion.caption")):
                return caption.split()[0]
            before = self.view.js(shown)
            self.view.press("step")
            self.view.wait_for(f"{shown} !== given", before)
            self.view.page.wait_for_timeout(300)  # the step's messages leave their sender
        raise AssertionError(f"No caption said {words!r}.")

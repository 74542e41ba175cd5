"""Start a real JupyterLab and use it in a real browser, as learners do."""

import os
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Literal

from playwright.sync_api import Locator, Page, expect

from tools.browser import LIMIT_MS, browser
from tools.labs.notebooks import ROOT, path_of

START_LIMIT_S = 300
LEADER_LIMIT_MS = 240_000


def take_copy(folder: Path, lab: str, kind: Literal["labs", "solutions"] = "labs") -> Path:
    """Copy one lab, or its solution, into a project folder; returns the folder."""
    source = path_of(kind, lab)
    shutil.copytree(source.parent, folder / "labs" / source.parent.name)
    shutil.copy(path_of("labs", lab).parents[1] / "glossary.md", folder / "labs")
    return folder


@contextmanager
def lab_server(
    folder: Path, lab: str = "00", **environment: str
) -> Iterator[tuple[str, subprocess.Popen[str]]]:
    """A context with the server that `clusterlab lab` starts: its address and its process.

    The learner's copies are in `folder`, not in this project. The system chooses the port, because
    Jupyter prints its address before it listens, and two servers that start at the same time would
    print the same one.
    """
    workspace = folder / "my-labs"
    if not workspace.exists():
        shutil.copytree(folder / "labs", workspace)
    (notebook,) = workspace.glob(f"{lab}*/*.ipynb")
    begin = "import pathlib, sys; from clusterlab.workspace.my_labs import open_lab; "
    begin += "open_lab(pathlib.Path(sys.argv[1]), port=0, browser=False)"
    command = [sys.executable, "-c", begin, str(notebook)]
    with started(folder, command, **{"PYTHONPATH": str(ROOT), **environment}) as found:
        yield found


@contextmanager
def started(
    folder: Path, command: list[str], *, limit_s: int = START_LIMIT_S, **environment: str
) -> Iterator[tuple[str, subprocess.Popen[str]]]:
    """A context with the JupyterLab that `command` starts: its address and its process."""
    home = folder / "home"
    home.mkdir(exist_ok=True)
    environment = {**os.environ, "HOME": str(home), **environment}
    log = folder / "jupyter.log"
    with log.open("w") as out:
        server = subprocess.Popen(
            command, cwd=folder, env=environment, stdout=out, stderr=out, text=True
        )
    try:
        yield _address(server, log, limit_s), server
    finally:
        server.send_signal(signal.SIGTERM)
        try:
            server.wait(timeout=30)
        except subprocess.TimeoutExpired:
            server.kill()
            server.wait()
        shutil.rmtree(home, ignore_errors=True)


def _address(server: subprocess.Popen[str], log: Path, limit_s: int) -> str:
    """Wait until the server has printed its address, and return it."""
    for _ in range(limit_s * 10):
        found = re.search(r"http://127\.0\.0\.1:\d+/(?:lab|tree)\S*token=\w+", log.read_text())
        if found:
            return found[0]
        try:
            server.wait(timeout=0.1)
        except subprocess.TimeoutExpired:
            continue
        break
    raise AssertionError(f"JupyterLab did not start:\n{log.read_text()}")


@contextmanager
def browser_page(width: int = 1400, height: int = 1100) -> Iterator[Page]:
    """A context with a page of a headless browser, with this size in pixels."""
    with browser() as running:
        page = running.new_page(viewport={"width": width, "height": height})
        page.set_default_timeout(LIMIT_MS)
        yield page


def choose(page: Page, menu: str, item: str) -> None:
    page.get_by_role("menuitem", name=menu, exact=True).click()
    page.locator(".lm-Menu").get_by_text(item, exact=True).click()


def run_all(page: Page) -> None:
    choose(page, "Run", "Run All Cells")


def wait_for_leader(page: Page, url: str) -> None:
    """Open lab 00, run all cells, and wait until the view shows a leader."""
    page.goto(url)
    page.locator(".jp-Notebook").wait_for(timeout=LEADER_LIMIT_MS)
    idle = page.get_by_text("Python 3 (ipykernel) | Idle")
    expect(idle).to_be_visible(timeout=LEADER_LIMIT_MS)
    run_all(page)
    leader = page.locator('.clusterlab-view [data-node][data-role="leader"]').first
    leader.wait_for(state="attached", timeout=LEADER_LIMIT_MS)


def scroll_to(page: Page, share: float) -> None:
    """Scroll the notebook to a share of its height: 0 is the top, 1 the end."""
    page.locator(".jp-Notebook .jp-WindowedPanel-outer").first.evaluate(
        "(panel, share) => { panel.scrollTop = share * panel.scrollHeight; }", share
    )


def wait_until_idle(page: Page, limit_s: float = 120) -> None:
    scroll_to(page, 1)
    last = page.locator(".jp-CodeCell .jp-InputPrompt").last
    expect(last).to_have_text(re.compile(r"\[\d+\]:"), timeout=limit_s * 1000)


def add_cell(page: Page, code: str) -> Locator:
    """Run code in a new cell at the end; returns the cell."""
    scroll_to(page, 1)
    # Click beside the input, because a view in the output would keep the keys for itself.
    page.locator(".jp-Cell").last.locator(".jp-InputPrompt").click()
    page.keyboard.press("Escape")
    page.keyboard.press("b")
    # JupyterLab may still be rendering later cells, so find this one by its index from now on.
    active = page.locator(".jp-CodeCell.jp-mod-active:has(.cm-line:only-child > br:only-child)")
    index = active.get_attribute("data-windowed-list-index")
    cell = page.locator(f'.jp-CodeCell[data-windowed-list-index="{index}"]')
    cell.locator(".cm-content").click()
    page.keyboard.insert_text(code)
    page.keyboard.press("Control+Enter")
    return cell


def run_cell(page: Page, code: str, limit_ms: float | None = None) -> str:
    cell = add_cell(page, code)
    output = cell.locator(".jp-OutputArea-executeResult .jp-OutputArea-output")
    output.wait_for(timeout=limit_ms)
    expect(output).to_contain_text(re.compile(r"\S"), use_inner_text=True)  # a later frame fills it
    return output.inner_text().strip()

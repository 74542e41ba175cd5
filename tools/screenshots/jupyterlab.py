"""Take the screenshots of the manual that need JupyterLab."""

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import nbformat
from nbformat.v4 import new_code_cell, new_markdown_cell
from playwright.sync_api import Locator, Page, expect

from tools.labs.jupyter import ROOT, browser_page, lab_server, take_copy
from tools.labs.view_controls import open_notebook, write_lab

FOLDER = ROOT / "docs" / "images"
CELLS = [
    new_markdown_cell("# Kill the leader\n\nStart five Raft servers and write a few values."),
    new_code_cell(
        "from clusterlab import Cluster, Raft, be_the_network, show, watch\n\n"
        "cluster = Cluster(Raft.group(5), speed=0.25)\nwatch(cluster)"
    ),
    new_code_cell('for value in range(3):\n    cluster.put("x", value)\ncluster.get("x")'),
    new_markdown_cell("Now **click the node with the crown**, and watch the others replace it."),
    new_code_cell(
        "from tests.views.test_chapters import FAILOVER, failover\n"
        "from tests.views.test_finding import two_leaders\n\n"
        "cluster.stop()\nshow(failover(), chapters=FAILOVER)"
    ),
    new_code_cell("show(two_leaders())"),
    new_code_cell(
        'goal = lambda world: any(node.role == "leader" for node in world.nodes)\n'
        'be_the_network(Raft.group(3), goal, "Elect a leader.")'
    ),
]
CELLS.insert(4, new_markdown_cell("&nbsp;\n\n" * 12))  # keeps the other cells out of the screenshot


def run_next_cell(page: Page) -> Locator:
    """Run the selected cell, and return the last view that is in a cell."""
    page.keyboard.press("Shift+Enter")
    page.wait_for_timeout(500)
    page.locator(".jp-InputPrompt", has_text="*").wait_for(state="detached")
    page.wait_for_timeout(1500)
    return page.locator(".jp-Cell .clusterlab-view").last


def take_screenshots(page: Page) -> None:
    page.locator("p", has_text="Start five Raft servers").click()
    for _ in range(3):
        run_next_cell(page)
    page.locator('.clusterlab-side [data-role="leader"]').wait_for()
    page.screenshot(path=FOLDER / "side-panel.png")
    for _ in range(3):
        view = run_next_cell(page)
    for _ in range(2):
        view.locator("[data-do=next-chapter]").dispatch_event("click")
        page.wait_for_timeout(1600)
    view.screenshot(path=FOLDER / "guided-replay.png")
    view.locator("[data-do=why]").click()
    view.locator(".cl-whylead").wait_for()
    view.locator(".cl-why").screenshot(path=FOLDER / "why.png")
    view = run_next_cell(page)
    page.locator('[data-violated="true"]').wait_for()
    view.screenshot(path=FOLDER / "counterexample.png")
    view = run_next_cell(page)
    moves = ("Fire n1", "Fire n3", "Deliver n1 → n2")
    for count, name in enumerate(moves, 1):
        view.get_by_role("button", name=name).click()
        view.locator(".cl-counter", has_text=f"{count} move").wait_for()
    page.wait_for_timeout(600)
    view.screenshot(path=FOLDER / "be-the-network.png")


def take_finale(page: Page) -> None:
    """Open the finale's shop, sell some seats, and sell another one after killing the leader."""
    cells, shop = page.locator(".jp-CodeCell"), page.locator(".clusterlab-shop")
    for number in range(3):
        cells.nth(number).locator(".jp-InputPrompt").click()
        page.keyboard.press("Control+Enter")
    shop.wait_for(timeout=300_000)  # the first cell checks six answers
    for seat, customer in ((2, "Ada"), (3, "Bob"), (8, "Cleo")):
        if customer == "Cleo":
            page.locator('.clusterlab-side [data-role="leader"]').click()
        shop.get_by_role("textbox").fill(customer)
        shop.get_by_role("button").nth(seat - 1).click()
        expect(shop.get_by_role("status")).to_contain_text(f"{customer} has the", timeout=60_000)
    cells.nth(2).evaluate("cell => cell.scrollIntoView({block: 'center'})")
    page.get_by_text("Cleo got seat 8").wait_for()  # the election plays in slow motion first
    page.wait_for_timeout(1500)
    page.screenshot(path=FOLDER / "finale.png")


def take_design_editor(folder: Path) -> None:
    """Run the ticket sale's starting design until its primary has crashed."""
    folder = write_lab(folder, "from clusterlab import interview\ninterview.draw('tickets')")
    with lab_server(folder, CLUSTERLAB_ENGINE="sim") as (url, _), browser_page() as page:
        page.set_viewport_size({"width": 1200, "height": 1100})
        open_notebook(page, url)
        board = page.locator(".cl-whiteboard")
        for name in ("Database", "Run"):
            board.get_by_role("button", name=name, exact=True).click()
        board.locator('[data-node="db1b"][data-leads="true"]').wait_for()
        board.screenshot(path=FOLDER / "design-editor.png")


@contextmanager
def opened(folder: Path, lab: str) -> Iterator[Page]:
    """A context with a lab in JupyterLab, on a laptop's screen."""
    with lab_server(folder, lab, CLUSTERLAB_ENGINE="live") as (url, _), browser_page() as page:
        page.set_viewport_size({"width": 1366, "height": 768})
        page.goto(url)
        page.get_by_text("Python 3 (ipykernel) | Idle").wait_for()
        yield page


def main() -> None:
    with tempfile.TemporaryDirectory() as temporary:
        take_design_editor(Path(temporary, "design"))
        folder = take_copy(Path(temporary, "finale"), "33")
        for lab in ("15", "16"):  # the view shows only the methods that the learner has written
            take_copy(folder, lab, "solutions")
        with opened(folder, "33") as page:
            take_finale(page)
        folder = take_copy(Path(temporary, "pictures"), "00")
        (path,) = folder.glob("labs/*/*.ipynb")
        notebook = nbformat.read(path, 4)
        notebook.cells = CELLS
        nbformat.write(notebook, path)
        with opened(folder, "00") as page:
            take_screenshots(page)


if __name__ == "__main__":
    main()

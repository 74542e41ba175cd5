"""What the core course asks a learner to do outside the view: use a terminal, and buy a ticket."""

import re
from pathlib import Path

from playwright.sync_api import Locator, Page, expect

from clusterlab.live.machine import is_alive


def in_terminal(page: Page, command: str, screenshot: Path) -> None:
    """Type a command into a new terminal of JupyterLab, and return to the notebook."""
    page.get_by_role("menuitem", name="File", exact=True).click()
    page.locator(".lm-Menu").get_by_text("New", exact=True).click()
    page.locator(".lm-Menu").get_by_text("Terminal", exact=True).click()
    terminal = page.locator(".jp-Terminal:visible")
    terminal.click()
    expect(page.locator(".jp-Notebook")).to_be_visible()
    page.wait_for_timeout(2000)  # the terminal draws on a canvas, so its prompt can't be awaited
    page.keyboard.type(f"{command}\n")
    page.wait_for_timeout(3000)
    page.screenshot(path=screenshot)
    page.keyboard.type("exit\n")
    expect(terminal).to_have_count(0)


def kill_as_printed(cell: Locator, screenshot: Path) -> None:
    """Run the `kill -9` that a cell has printed. In the simulator, the cell prints none."""
    output = cell.locator(".jp-OutputArea")
    expect(output).to_contain_text("kill -9")
    if command := re.search(r"kill -9( \d+)+", output.inner_text()):
        in_terminal(cell.page, command[0], screenshot)
        for pid in command[0].split()[2:]:
            assert not is_alive(int(pid)), f"{command[0]} has left {pid} running"


def buy_tickets(cell: Locator, screenshot: Path) -> None:
    """Buy a seat on the shop's page, be refused the same seat, and buy another one with curl."""
    shop = cell.locator(".clusterlab-shop")
    for customer, answer in (("Ada", "Ada has the ticket"), ("Bob", "Refused: Ada")):
        shop.get_by_role("textbox").fill(customer)
        shop.get_by_role("button").first.click()
        expect(shop.get_by_role("status")).to_contain_text(answer)
    if command := re.search(r"curl .*/seats/7", shop.inner_text()):
        in_terminal(cell.page, command[0], screenshot)
        expect(shop.get_by_role("button", name="7 Bob")).to_be_visible()

"""Checks of the analysis board on the built site. `visit.py` runs them with the other checks."""

from playwright.sync_api import Page, expect

from clusterlab.problems.board.rows import PAGE, link_to
from tools.website.practice import assert_accessible, button
from tools.website.server import refusing


def check_board(page: Page, address: str) -> None:
    """Open a link, edit a cell, find the position in the address, and play on with "Why?"."""
    page.goto(f"{address}/{PAGE}")
    for _ in range(2):  # while Python is loading
        button(page, "Remove server").click()
    page.get_by_label("S3, term of entry 3").fill("4")
    expect(page.locator("textarea")).to_have_value("S1: 1 2 4\nS2: 1 2\nS3: 1 2 4")
    page.goto("about:blank")
    with refusing("/board.zip"):  # a link shows nothing of the example, even if Python never loads
        page.goto(f"{address}/{link_to('raft', '1', '2', '3')}")
        expect(page.locator("textarea")).to_have_value("1\n2\n3")
        assert not page.locator(".cl-boardgrid *, .cl-boardanswers *").count()
    page.reload()
    verdict = page.locator("[data-possible] b")
    expect(verdict).to_have_text("No.")
    assert_accessible(page)
    page.get_by_label("n3, term of entry 1").fill("2")
    expect(verdict).to_have_text("Yes.")
    assert page.url.endswith(link_to("raft", "n1: 1", "n2: 2", "n3: 2"))
    button(page, "Play on from here").click()
    page.locator(".cl-moves [data-do=fire]").first.click()
    page.locator(".cl-moves [data-do=deliver]").first.click()
    expect(page.locator(".cl-counter")).to_have_text("2 moves")
    page.locator("[data-do=why]").click()
    expect(page.locator(".cl-why")).to_contain_text("less up to date")


CHECKS = (check_board,)

"""Checks of the built site's front page, entrances, links and search. `visit.py` runs them."""

import re

from playwright.sync_api import Page, expect

from clusterlab._entrances import ENTRANCES, LEARN, PLAY, PREPARE, TEACH
from tests.game.player import LAPTOP, PHONE
from website.redirects import moved_anchors


def check_entrances(page: Page, address: str) -> None:
    """Go through the four entrances, each of which shows all four without scrolling."""
    page.emulate_media(reduced_motion="reduce")
    links = page.get_by_role("navigation", name="Ways to start").get_by_role("link")
    page.goto(address)
    for entrance in (LEARN, PREPARE, TEACH, PLAY):
        links.filter(has_text=entrance.name).click()
        expect(page).to_have_url(re.compile(re.escape(f"{address}/{entrance.page}")))
        expect(links).to_have_text([one.name for one in ENTRANCES], use_inner_text=True)
        expect(links.and_(page.locator("[aria-current]"))).to_contain_text(entrance.name)
        for device in (PHONE, LAPTOP):
            page.set_viewport_size(device["viewport"])
            for link in links.all():
                expect(link).to_be_in_viewport(ratio=1)


def check_sidebar(page: Page, address: str) -> None:
    """Open a collapsed group, and go to one of its pages."""
    page.goto(f"{address}/manual.html")
    sidebar = page.get_by_role("navigation", name="All pages")
    expect(sidebar.locator("details[open]")).to_have_count(0)
    sidebar.get_by_text("Core course").click()
    sidebar.get_by_role("link", name="14 Paxos").click()
    expect(page).to_have_url(f"{address}/14_paxos.html")
    expect(sidebar.locator("details[open] [aria-current]")).to_have_text("14 Paxos")


def check_redirects(page: Page, address: str) -> None:
    """Follow old links to a page that is gone, and to headings that have moved."""
    moved = moved_anchors()
    for old, new in (
        ("machines.html", moved["machines"][""]),
        ("machines.html#no-such-heading", moved["machines"][""]),
        ("machines.html#running-on-kubernetes", moved["machines"]["running-on-kubernetes"]),
        ("index.html#suggested-paths", moved["course"]["suggested-paths"]),
        ("glossary.html#Split-brain", "glossary.html#split-brain"),
    ):
        page.goto(f"{address}/{old}")
        expect(page).to_have_url(f"{address}/{new}")
        expect(page.locator(":target")).to_have_count(new.count("#"))


def check_front_page(page: Page, address: str) -> None:
    """The first screen names the product and offers a move, and the tour's replays work."""
    page.emulate_media(reduced_motion="reduce")
    for size in ({"width": 390, "height": 664}, {"width": 1366, "height": 768}):
        page.set_viewport_size(size)
        page.goto(f"{address}/")
        for text in ("clusterlab", "how distributed systems work", "for students, teachers"):
            expect(page.get_by_text(text).first).to_be_in_viewport(ratio=1)
        expect(page.get_by_role("button", name="Crash: Shop")).to_be_in_viewport(ratio=1)
        assert page.evaluate("document.documentElement.scrollWidth") == size["width"]
    page.get_by_role("button", name="Watch Raft survive a crash").press("Enter")
    failover, counterexample = page.locator("iframe").all()
    expect(failover).to_be_in_viewport()
    failover.content_frame.get_by_role("button", name="Next").click()
    expect(failover.content_frame.locator('[data-node][data-role="leader"]')).to_have_count(1)
    counterexample.scroll_into_view_if_needed()
    expect(counterexample.content_frame.locator('[data-node][data-role="leader"]')).to_have_count(2)
    page.get_by_role("link", name="Levels").click()
    expect(page.get_by_text("for students, teachers")).to_be_hidden()


def check_links_to_running_things(page: Page, address: str) -> None:
    """Start a level from an interview plan, and open a question and the sample exam from Teach."""
    page.goto(f"{address}/interviews.html")
    page.get_by_role("link", name="clusterlab play 5").first.click()
    expect(page.locator("#clusterlab")).to_contain_text("Level 5")
    page.goto(f"{address}/{TEACH.page}")
    page.get_by_role("link", name="Open the questions and handouts").first.click()
    page.locator("#raft + ol a").first.click()
    expect(page.get_by_role("button", name="Next")).to_be_visible()
    page.goto(f"{address}/{TEACH.page}")
    page.get_by_role("link", name="Open its answer key").click()
    expect(page.get_by_role("heading", name="Midterm").first).to_be_visible()


def check_search(page: Page, address: str) -> None:
    """Labs and the glossary come first, unless the query is obviously code."""
    results = page.locator("#search-results li > a")
    for query, first, among_the_first in (
        ("raft", "15_raft_election.html", "glossary.html#raft"),
        ("split brain", "09_split_brain.html", "glossary.html#split-brain"),
        ("Quorum", "11_quorums.html", "glossary.html#quorum"),
        ("acceptor", "glossary.html#acceptor", "14_paxos.html"),
        ("check_linearizability", "api/", "api/clusterlab.html#clusterlab.check_linearizability"),
        ("doctor", "", "cli.html"),
    ):
        page.goto(f"{address}/{LEARN.page}")
        page.get_by_role("textbox", name="Search").fill(query)
        page.keyboard.press("Enter")
        expect(results.nth(7).or_(page.get_by_text("Search finished")).first).to_be_visible()
        found = results.evaluate_all("(links) => links.map((a) => a.getAttribute('href'))")[:8]
        assert found[0].startswith(first), (query, found)
        assert any(url.startswith(among_the_first) for url in found), (query, found)


CHECKS = (
    check_entrances,
    check_sidebar,
    check_redirects,
    check_links_to_running_things,
    check_search,
)

"""Checks of the built site's front page, entrances, links and search. `visit.py` runs them."""

import re

from playwright.sync_api import Page, expect

from clusterlab._entrances import ENTRANCES, LEARN, PLAY, PREPARE, TEACH
from clusterlab.course.game_levels import GAME
from tools.game.player import LAPTOP, PHONE
from website.redirects import moved_anchors
from website.sidebar import SUBJECTS
from website.topics import TOPICS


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
    expect(sidebar.locator("details[open] > summary")).to_have_text([SUBJECTS])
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
    """The first screen offers the topics and a move, and the tour's replay works."""
    page.emulate_media(reduced_motion="reduce")
    for size in ({"width": 390, "height": 664}, {"width": 1366, "height": 768}):
        page.set_viewport_size(size)
        page.goto(f"{address}/")
        for text in ("clusterlab", "how distributed systems work", "for students, teachers"):
            expect(page.get_by_text(text).first).to_be_in_viewport(ratio=1)
        for topic in TOPICS.values():
            expect(page.get_by_role("link", name=topic.title, exact=True)).to_be_in_viewport()
        expect(page.get_by_role("button", name="Crash: Shop")).to_be_in_viewport(ratio=1)
        assert page.evaluate("document.documentElement.scrollWidth") == size["width"]
    counterexample = page.locator("iframe")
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


def check_topic(page: Page, address: str) -> None:
    """Step through an explainer, win a level and open an answer, all without loading Python."""
    requested: list[str] = []
    page.on("request", lambda request: requested.append(request.url))
    page.emulate_media(reduced_motion="reduce")
    page.goto(f"{address}/cap.html")
    explainer = page.locator("iframe").first.content_frame
    expect(explainer.locator("[data-step]")).to_be_visible()
    for _ in range(3):
        explainer.get_by_role("button", name="Next").click()
    expect(explainer.locator('[data-harmed="true"]').get_by_text("It's at 7 pm.")).to_be_visible()
    page.locator("iframe.level").scroll_into_view_if_needed()
    level = page.locator("iframe.level").content_frame
    for number, move in enumerate(GAME.solution("cap") or ()):
        expect(level.locator(f'[data-mode="play"][data-moves="{number}"]')).to_be_visible()
        level.locator(f'[data-move="{move}"]:visible').click()
    expect(level.get_by_text("You broke it")).to_be_visible()
    page.get_by_role("link", name="a CA system").click()
    expect(page.locator(":target .short-answer")).to_be_in_viewport()
    assert not [url for url in requested if url.endswith("game.mjs")]


def check_search(page: Page, address: str) -> None:
    """The first result opens at the answer, or at the name if the query is obviously code."""
    for query, first in (
        ("raft", "raft.html"),
        ("Quorum", "glossary.html#quorum"),
        ("paxos vs 2pc", "questions/consensus.html#paxos-and-two-phase-commit"),
        ("why is commitIndex not persisted?", "questions/consensus.html#commit-index-on-disk"),
        ("figure 8", "questions/raft-faq.html#previous-terms"),
        ("play figure 8", "index.html#/level/figure-8"),
        ("check_linearizability", "api/clusterlab.html#clusterlab.check_linearizability"),
        ("doctor", "cli.html#clusterlab-doctor"),
    ):
        page.goto(f"{address}/{LEARN.page}")
        page.get_by_role("textbox", name="Search").fill(query)
        page.keyboard.press("Enter")
        result = page.locator("ul.search li > a").first
        expect(result).to_have_attribute("href", first)
    result.click()
    expect(page.locator(":target")).to_contain_text("clusterlab doctor")


CHECKS = (
    check_entrances,
    check_sidebar,
    check_redirects,
    check_links_to_running_things,
    check_topic,
    check_search,
)

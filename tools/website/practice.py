"""Checks of the practice page on the built site. `visit.py` runs them with the other checks."""

import json
import re
from pathlib import Path

from playwright.sync_api import Locator, Page, expect

from clusterlab._entrances import LEARN, PREPARE
from clusterlab.workspace.progress import parse_records
from tools.website.server import refusing

FORGET = "for (const key of ['practice', 'designs']) delete localStorage[`clusterlab-${key}`]"
ENDLESS = "design = None\nwhile True:\n    pass"
OUTDATE_LAST_STEP = """() => {
  const key = "clusterlab-session:design-interview/tickets";
  const session = JSON.parse(localStorage[key]);
  Object.assign(session.steps.at(-1), { frame: 0, action: "removed" });
  localStorage[key] = JSON.stringify(session);
}"""


def button(page: Page, name: str) -> Locator:
    """The button with exactly this name."""
    return page.get_by_role("button", name=name, exact=True)


def run(page: Page, code: str) -> None:
    """Replace the code in the editor, and run it by keyboard."""
    page.locator(".cm-content").fill(code)
    page.keyboard.press("Control+Enter")


def assert_accessible(page: Page) -> None:
    """Fail if axe finds any violation in either theme."""
    from axe_playwright_python.sync_playwright import Axe

    for scheme in ("dark", "light"):
        page.emulate_media(color_scheme=scheme, reduced_motion="reduce")
        found = Axe().run(page, options={"resultTypes": ["violations"]}).response["violations"]
        assert not found, [(each["id"], each["nodes"][0]["html"][:200]) for each in found]


def check_practice(page: Page, address: str) -> None:
    """Answer a question and a problem, run a design, and move the results with a backup."""
    page.goto(f"{address}/{PREPARE.page}")
    _answer_a_question(page)
    _solve_a_problem(page)
    _run_a_design(page)
    _mitigate_an_incident(page)
    _move_the_progress(page, address)
    _repeat_steps_of_an_interview(page)
    page.evaluate(FORGET)  # later checks share this browser, and expect a new visitor


def _answer_a_question(page: Page) -> None:
    assert_accessible(page)
    page.get_by_role("link", name="Start a mock interview").click()
    page.get_by_label("Your notes").fill("<b>my notes</b>")
    question = page.locator("h1").inner_text()
    page.reload()
    expect(page.locator("h1")).to_have_text(question)
    page.get_by_label("Your notes").press("Control+Enter")
    expect(page.locator(".pr-said")).to_have_text("<b>my notes</b>")
    page.keyboard.press("Space")
    expect(page.get_by_role("checkbox").first).to_be_checked()
    page.once("dialog", lambda dialog: dialog.accept())
    button(page, "End").click()
    expect(page.locator("h1")).to_contain_text("You covered 1 of")


def _solve_a_problem(page: Page) -> None:
    page.evaluate("location.hash = '#/problem/no-such-subject'")
    page.get_by_role("link", name="Quorums").click()
    button(page, "Check").click()
    expect(page.get_by_role("alert")).to_contain_text("Choose one option")
    button(page, "Show the solution").click()
    expect(page.get_by_role("link", name="Lab 11")).to_have_attribute("href", "11_quorums.html")


def _run_a_design(page: Page) -> None:
    page.evaluate("location.hash = '#/design/tickets'")
    button(page, "Database").click()
    button(page, "Increase Shards").click()
    expect(page.locator(".cl-budget")).to_have_text("8 of 12 machines")
    expect(page.locator(".cm-content")).to_contain_text("shards=2")
    button(page, "sync").click()
    expect(page.locator(".cm-content")).to_contain_text('replication="sync"')
    button(page, "Undo").click()
    button(page, "Undo").click()
    button(page, "Run").click()
    expect(page.locator(".cl-harms")).to_contain_text("Sold twice")
    expect(page.locator(".cl-cardhead")).to_contain_text("Fails on")
    page.get_by_role("button", name="Replay Invalid result 1 of").click()
    expect(page.frame_locator("dialog iframe").locator(".cl-node").first).to_be_visible()
    page.keyboard.press("Escape")
    button(page, "Break it by hand").click()
    expect(page.locator('dialog .cl-machine[data-node="db1a"]')).to_be_visible()
    button(page, "Close").click()
    page.get_by_text("The brief", exact=True).click()
    run(page, ENDLESS)
    expect(page.locator(".pr-result")).to_contain_text("seems to loop forever")
    expect(page.locator(".pr-text > details[open]")).to_have_count(0)
    run(page, "sum(range(2**31 - 1))")
    button(page, "Stop").click()
    expect(page.get_by_role("alert")).to_contain_text("You stopped")


def _mitigate_an_incident(page: Page) -> None:
    page.evaluate("location.hash = '#/incident/half-fail'")
    button(page, "messages").click()
    expect(page.locator(".pr-form pre")).to_contain_text("lb to n3")
    button(page, "Take n3 out of rotation").click()
    expect(page.locator(".pr-note")).to_contain_text("the best mitigation")


def _move_the_progress(page: Page, address: str) -> None:
    page.goto(f"{address}/{LEARN.page}")
    with page.expect_download() as backup:
        button(page, "Download a backup").click()
    assert (
        "tickets"
        in json.loads(Path(backup.value.path()).read_bytes())["practice-designs.json"]["content"]
    )
    page.evaluate(FORGET)
    page.locator("#restore").set_input_files(Path(backup.value.path()))
    expect(page.locator("#backup-status")).to_contain_text("restored")
    page.goto(f"{address}/{PREPARE.page}#/design/tickets")
    expect(page.locator(".cm-content")).to_contain_text("sum(range(")
    page.get_by_role("link", name="Overview").click()
    with page.expect_download() as exported:
        button(page, "Export progress").click()
    records = parse_records(Path(exported.value.path()).read_text("utf-8"))
    assert {"answered", "problem"} <= {record["did"] for record in records}


def go_to_the_editor(page: Page) -> None:
    """Skip the stages of a design interview before the design."""
    onward = page.get_by_role("button", name=re.compile("^(No more questions|Skip|Continue)$"))
    for _ in range(20):
        page.locator(".pr-activity[data-ready]:not([data-busy])").wait_for()
        if page.locator("h1").inner_text().endswith(": Design"):
            return
        (onward if onward.count() else page.locator(".pr-activity .pl-primary")).first.click()
    raise AssertionError("the interview never reached the editor")


def _repeat_steps_of_an_interview(page: Page) -> None:
    """A new release may not accept a stored step. The candidate's design must survive that."""
    overview = page.url
    page.evaluate("location.hash = '#/design-interview/tickets'")
    go_to_the_editor(page)
    page.locator(".cm-content").press("Control+Home")
    page.keyboard.insert_text("# my own design\n")
    page.wait_for_function("localStorage['clusterlab-designs'].includes('my own design')")
    interview = page.url
    page.goto(overview)
    page.reload()
    page.evaluate(OUTDATE_LAST_STEP)
    page.goto(interview)
    page.reload()
    button(page, "Run").click()
    expect(page.get_by_text("restored exactly")).to_be_visible()
    go_to_the_editor(page)
    expect(page.locator(".cm-content")).to_contain_text("my own design")


def check_restored_progress(page: Page, address: str) -> None:
    """Find a restored backup's results on the overview, with and without Python."""
    with refusing("/practice.zip"):
        page.goto(f"{address}/{PREPARE.page}")
        expect(page.locator('[data-solved-by="passed 22/short-links"]')).to_have_text("Solved")
        expect(page.locator('[data-solved-by="passed 22/tickets"]')).to_have_text("Unsolved")
        expect(page.locator('[data-solved-by="incident half-fail"]')).to_have_text("Solved")
        expect(page.locator('[data-standing="design"]')).to_contain_text("your progress")
    page.reload()
    expect(page.locator('[data-standing="design"]')).to_have_text("1 of 6 designs pass")


CHECKS = (check_practice,)

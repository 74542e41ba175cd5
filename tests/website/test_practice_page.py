"""No ordinary slip loses a design interview. The page's Python runs in this process."""

import pytest
from playwright.sync_api import expect

from clusterlab.views.page import script
from tools.browser import LIMIT_MS, browser, wait_until
from tools.game.player import new_player
from tools.website.practice import button, go_to_the_editor
from website import practice
from website.paths import HERE, PLAY

pytestmark = [pytest.mark.browser, pytest.mark.long]

SITE = "http://localhost"
INTERVIEW = f"{SITE}/practice.html#/design-interview/short-links"
WORKER = """
postMessage({ ready: true });
let queue = Promise.resolve();
onmessage = ({ data }) => (queue = queue.then(async () => {
  const reply = data.load ? new Response("{}") : await fetch("/ask", {method: "POST", body: data});
  postMessage({ response: await reply.text() });
}));
"""


@pytest.fixture(scope="module")
def chromium():
    with browser() as running:
        yield running


@pytest.fixture
def page(chromium, tmp_path):
    """A tab in which the interview has just begun."""
    host = practice.new_host(tmp_path)
    standing = host.respond({"type": "standing", "progress": []})["standing"]
    files = {
        "/practice.html": ("html", practice.page_html(standing)),
        f"/{PLAY}/game.mjs": ("javascript", WORKER),
        f"/{PLAY}/whiteboard.js": ("javascript", script("whiteboard")),
        f"/{PLAY}/storage.js": ("javascript", (HERE / "sphinx/static/storage.js").read_bytes()),
    }

    def serve(route):
        path = route.request.url.removeprefix(SITE)
        if path == "/ask":
            route.fulfill(body=host.respond_json(route.request.post_data))
        else:
            kind, body = files.get(path, ("html", ""))
            route.fulfill(body=body, content_type=f"text/{kind}; charset=utf-8")

    with new_player(chromium, SITE) as visitor:
        visitor.page.context.set_default_timeout(LIMIT_MS)
        visitor.page.context.route("**/*", serve)
        visitor.page.goto(INTERVIEW)
        expect_stage(visitor.page, "Requirements")
        yield visitor.page


def new_tab(page):
    tab = page.context.new_page()
    tab.goto(INTERVIEW)
    return tab


def expect_stage(page, name):
    expect(page.locator("[aria-current=step]")).to_have_text(name)


def expect_summary(page):
    expect(page.locator("h1")).to_have_text("Your interview: Short links")


def ask(page, question="How much traffic?"):
    page.locator("[name=text]").fill(question)
    button(page, "Send").click()
    expect(page.locator(".pr-said").last).to_have_text(question)


def go_to_the_estimates(page):
    button(page, "No more questions").click()
    page.locator("[data-action='0']").click()
    expect_stage(page, "Estimates")


def end(page):
    page.once("dialog", lambda dialog: dialog.accept())
    button(page, "End").click()


def test_a_slip_onto_end_can_be_taken_back(page):
    page.once("dialog", lambda dialog: dialog.dismiss())
    button(page, "End").click()
    ask(page)
    expect_stage(page, "Requirements")


def test_the_summary_stays_until_the_next_interview_is_started(page):
    ask(page)
    end(page)
    page.get_by_role("link", name="Open the challenge").click()
    expect(page.locator(".cm-content")).to_be_visible()
    page.go_back()
    expect_summary(page)
    page.get_by_role("link", name="Back to the overview").click()
    page.get_by_role("link", name="See your summary").click()
    expect_summary(page)
    tab = new_tab(page)
    button(tab, "Start a new interview").click()
    ask(tab, "How long do links last?")
    button(page, "Start a new interview").click()  # which the other tab has already done
    expect(page.locator(".pr-said")).to_have_text("How long do links last?")


def test_back_returns_to_the_summary_of_a_mock_interview_and_a_link_starts_another(page):
    page.goto(f"{SITE}/practice.html#/interview")
    page.get_by_label("Your notes").press("Control+Enter")
    page.get_by_role("checkbox").first.check()
    end(page)
    page.get_by_role("link", name="Back to the overview").click()
    page.go_back()
    expect(page.locator("h1")).to_contain_text("You covered 1 of")
    page.go_forward()
    page.get_by_role("link", name="Start a mock interview").click()
    expect(page.get_by_label("Your notes")).to_be_visible()


def test_an_idle_tab_never_overwrites_newer_work(page):
    idle = new_tab(page)
    expect_stage(idle, "Requirements")
    go_to_the_estimates(page)
    expect(button(idle, "Continue here")).to_be_visible()
    for tab in (page, idle):
        tab.goto(f"{SITE}/elsewhere")
    expect_stage(new_tab(page), "Estimates")


def test_a_design_moves_from_tab_to_tab(page):
    go_to_the_editor(page)
    expect(page.locator(".cm-content")).to_be_visible()
    other = new_tab(page)
    for tab, comment in ((other, "# first"), (page, "# second")):
        if tab is page:
            button(page, "Continue here").click()
        tab.locator(".cm-content").press("Control+Home")
        tab.keyboard.insert_text(f"{comment}\n")
    button(other, "Continue here").click()
    expect(other.locator(".cm-content")).to_contain_text("# second# first")


def test_a_reload_while_python_is_busy_keeps_the_interview_and_the_typed_question(page):
    ask(page)
    unanswered = []
    page.context.route("**/ask", lambda route: unanswered.append(route), times=1)  # noqa: PLW0108
    page.locator("[name=text]").fill("How long do links last?")
    button(page, "Send").click()
    wait_until(page, lambda: unanswered, "the request")
    page.reload()
    button(page, "Send").click()
    expect(page.locator(".pr-said")).to_have_text(["How much traffic?", "How long do links last?"])

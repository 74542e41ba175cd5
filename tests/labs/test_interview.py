"""A short interview in JupyterLab, by keyboard."""

import json
import re

import pytest
from playwright.sync_api import expect

from clusterlab import interview
from tests.views.test_accessibility import serious_violations
from tools.labs.jupyter import browser_page, lab_server
from tools.labs.view_controls import open_notebook, write_lab

pytestmark = pytest.mark.browser


@pytest.mark.long
def test_a_question_can_be_answered_and_scored_by_keyboard(tmp_path):
    folder = write_lab(tmp_path, "from clusterlab import interview\ninterview.studio()")
    saved = tmp_path / "progress.jsonl"
    settings = {"CLUSTERLAB_ENGINE": "sim", "CLUSTERLAB_PROGRESS": str(saved)}
    with lab_server(folder, **settings) as (url, _), browser_page() as page:
        open_notebook(page, url)
        panel = page.locator(".clusterlab-studio")

        def button(name):
            return panel.get_by_role("button", name=name)

        panel.get_by_label("Split brain").focus()
        page.keyboard.press("Space")
        button("Start").press("Enter")
        expect(panel.get_by_role("textbox")).to_be_focused()
        expect(panel.get_by_role("timer")).to_contain_text(re.compile(r"\d\d:\d\d"))
        assert serious_violations(page, ".clusterlab-studio") == []

        page.keyboard.press("Tab")
        page.keyboard.press("Enter")
        expect(panel.get_by_role("checkbox").first).to_be_focused()
        page.keyboard.press("Space")
        page.keyboard.press("x")  # JupyterLab's key for cutting the cell
        button("Show me").press("Enter")
        panel.locator(".cl-node").first.wait_for()
        expect(button("Continue")).to_be_focused()
        assert serious_violations(page, ".clusterlab-studio") == []

        page.keyboard.press("Enter")
        expect(panel.get_by_role("textbox")).to_be_focused()
        button("End the interview").press("Enter")
        expect(panel).to_contain_text("Work on these first")
        expect(button("Another interview")).to_be_focused()
        page.keyboard.press("Enter")
        expect(button("Start")).to_be_focused()
    (kept,) = map(json.loads, saved.read_text().splitlines())
    assert kept["value"] == [1, 3]


@pytest.mark.extra
def test_each_typed_question_of_a_design_interview_gets_its_own_answer(tmp_path):
    folder = write_lab(tmp_path, "from clusterlab import interview\ninterview.design('tickets')")
    with lab_server(folder, CLUSTERLAB_ENGINE="sim") as (url, _), browser_page() as page:
        open_notebook(page, url)
        panel = page.locator(".clusterlab-round")
        line = panel.get_by_label("Your question")
        for question, answer in (("how big is the venue", "50,000"), ("peak load?", "1 million")):
            line.press_sequentially(question)
            line.press("Enter")
            expect(panel.get_by_text(answer)).to_have_count(1)
            expect(line).to_have_value("")
        line.fill("Stadium or crowd?")
        line.press("Enter")
        panel.get_by_role("button", name="No, something else").press("Enter")
        expect(line).to_be_focused()
        assert serious_violations(page, ".clusterlab-round") == []
        panel.get_by_role("button", name="No more questions").press("Enter")
        expect(panel).to_contain_text("You asked about 2 of the 7")
        expect(panel.get_by_role("button", name="Continue")).to_be_focused()
        page.keyboard.press("Enter")
        expect(panel.get_by_label("Your estimate")).to_be_focused()


@pytest.mark.extra
def test_clicks_and_typing_edit_the_same_design(tmp_path):
    folder = write_lab(tmp_path, "from clusterlab import interview\ninterview.draw('tickets')")
    with lab_server(folder, CLUSTERLAB_ENGINE="sim") as (url, _), browser_page() as page:
        open_notebook(page, url)
        board = page.locator(".cl-whiteboard")
        code, budget = board.locator(".cm-content"), board.locator(".cl-budget")
        board.get_by_role("button", name="Database", exact=True).press("Enter")
        page.keyboard.press("ArrowUp")
        expect(code).to_contain_text("Database(replicas=2, shards=2),")
        code.focus()
        page.keyboard.insert_text(" Log(),")
        expect(budget).to_have_text("9 of 12 machines")
        assert serious_violations(page, ".clusterlab-round") == []
        for machines in (8, 6):
            page.keyboard.press("Control+z")
            expect(budget).to_have_text(f"{machines} of 12 machines")
        page.keyboard.press("Control+Enter")
        expect(board.locator(".cl-harms")).to_contain_text("Sold twice")
        with page.expect_download() as image:
            board.get_by_role("button", name="Save image").click()
        assert image.value.path().read_bytes().startswith(b"\x89PNG")


@pytest.mark.extra
def test_a_laptop_shows_a_parts_settings_and_the_answers_to_a_follow_up(tmp_path):
    folder = write_lab(
        tmp_path, "from clusterlab import interview\ninterview.design('region-loss')"
    )
    with lab_server(folder, CLUSTERLAB_ENGINE="sim") as (url, _), browser_page(1366, 768) as page:
        open_notebook(page, url)
        panel = page.locator(".clusterlab-round")

        def press(*names: str) -> None:
            for name in names:
                before = panel.inner_text()
                panel.get_by_role("button", name=name, exact=True).first.click()
                expect(panel).not_to_have_text(before, use_inner_text=True)

        press("No more questions", "Continue", *["Skip"] * 3, "Continue", "Done", "Done")
        press(*["Continue"] * 3, "+ Database")
        expect(panel.locator("[data-setting]").last).to_be_in_viewport(ratio=0.99)
        expect(panel.locator("[data-do=run]")).to_be_in_viewport(ratio=0.99)
        panel.locator(".cm-content").fill(interview.challenge("region-loss").brief.code())
        press("Run", "Go on to the follow-ups")
        expect(panel.get_by_role("heading", name="Design: feedback")).to_be_in_viewport(ratio=0.9)
        press("Continue")
        answer = panel.get_by_role("button", name="Data is lost, duplicated")
        expect(answer).to_be_in_viewport(ratio=0.99, timeout=30_000)
        press("End the interview")
        expect(panel.get_by_role("heading", name="Your interview")).to_be_in_viewport(ratio=0.9)

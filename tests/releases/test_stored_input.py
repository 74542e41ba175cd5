"""What a learner entered into the widgets of a release's notebook comes back, and is graded."""

import shutil

import nbformat
import pytest
from playwright.sync_api import expect

from tests.labs.test_reopening import passes, shown, write_notebook
from tests.releases.test_kept import kept
from tools.labs.jupyter import browser_page, lab_server, run_all

pytestmark = pytest.mark.long


@kept("notebook/12_cap.ipynb")
def test_clicked_answers_still_pass(path, tmp_path):
    assert passes(shutil.copy(path, tmp_path / "ada.ipynb"))


@pytest.mark.browser
@kept("notebook/12_cap.ipynb")
def test_running_the_cells_again_restores_the_input(path, tmp_path):
    notebook = nbformat.read(path, as_version=4)
    for cell in notebook.cells:
        cell.outputs = []  # they would show the input even if it weren't restored
    nbformat.write(notebook, write_notebook(tmp_path))
    with (
        lab_server(tmp_path, "12", CLUSTERLAB_PROGRESS=str(tmp_path / "new.jsonl")) as (url, _),
        browser_page() as page,
    ):
        card, board, decision, design = map(page.locator(".jp-Cell-outputArea").nth, range(1, 5))
        page.goto(url)
        expect(page.get_by_text("Python 3 (ipykernel) | Idle")).to_be_visible()
        run_all(page)
        expect(card.locator(".cl-labelstatus")).to_contain_text("passed")
        expect(board.locator("textarea")).to_have_value("Oslo: 1 4\nLima: 1")
        expect(decision.get_by_role("radio").nth(1)).to_be_checked()
        shown(design, "Requirements: feedback")

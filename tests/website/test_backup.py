"""Restoring a backup loses neither the browser's work nor the backup's."""

import json

import pytest

from tools.browser import browser
from tools.website.backup_page import STORED, backup_page, released_lab

pytestmark = [pytest.mark.browser, pytest.mark.long]

NOTEBOOK, COPY = (f"my-labs/14_paxos/14_paxos{end}.ipynb" for end in ("", "-older"))
PROGRESS, PRACTICE = "my-labs/progress.jsonl", "my-labs/progress-practice.jsonl"
DESIGNS, GAME = "practice-designs.json", "break-the-cluster.json"
RECORD = '{"at": "2099-01-01T00:00:00", "did": "passed", "name": "15/step-down", "value": null}\n'


@pytest.fixture(scope="module")
def chromium():
    with browser() as running:
        yield running


@pytest.fixture
def site(chromium):
    with backup_page(chromium) as page:
        yield page


def older_work():
    return json.loads(STORED.read_text("utf-8"))


def newer_work():
    """The stored backup after more work of each kind, and without its records."""
    files = older_work()
    files[NOTEBOOK]["content"]["cells"][0]["source"] = "my newer edit"
    files[NOTEBOOK]["last_modified"] = "2099-01-01T00:00:00.000Z"
    files[PROGRESS] |= {"content": RECORD, "format": "text"}
    files[PRACTICE]["content"] = RECORD
    files[DESIGNS]["content"] = {"short-links": "# my newer design"}
    files[GAME]["content"] = {"another": {"moves": 3, "fixed": False}}
    return files


@pytest.mark.parametrize("order", [(newer_work, older_work), (older_work, newer_work)])
def test_both_versions_of_everything_are_kept(site, order):
    own, backup = (work() for work in order)
    site.restore(own)
    report = site.restore(backup)
    files = site.download()
    assert files[NOTEBOOK]["content"] == newer_work()[NOTEBOOK]["content"]
    assert files[COPY]["content"] == older_work()[NOTEBOOK]["content"]
    for path in (PROGRESS, PRACTICE):
        assert site.text_of(files[path]) == site.text_of(older_work()[path]) + RECORD
    assert files[GAME]["content"] == own[GAME]["content"] | backup[GAME]["content"]
    assert files[DESIGNS]["content"] == own[DESIGNS]["content"]
    design = "design-short-links-from-backup.py"
    assert files[f"my-labs/{design}"]["content"] == backup[DESIGNS]["content"]["short-links"]
    assert all(words in report for words in ("14_paxos-older.ipynb", design, "progress record"))
    assert "added" not in site.restore(backup)
    assert site.download().keys() == files.keys()


@pytest.mark.parametrize("order", [("old", "new"), ("new", "old")])
@pytest.mark.parametrize(
    "old_dates", [{}, {"own": "2030-01-01T00:00:00Z"}], ids=["undated", "dated"]
)
def test_the_newer_design_is_in_the_editor_and_the_older_becomes_a_copy(site, order, old_dates):
    dates = {"old": old_dates, "new": {"own": "2031-01-01T00:00:00Z"}}
    for age in order:
        report = site.restore(
            {DESIGNS: {"path": DESIGNS, "content": {"own": age}, "dates": dates[age]}}
        )
    files = site.download()
    assert (files[DESIGNS]["content"], files[DESIGNS]["dates"]) == ({"own": "new"}, dates["new"])
    assert files["my-labs/design-own-older.py"]["content"] == "old"
    assert f"{'The backup' if age == 'new' else 'This browser'} has a newer design" in report


def test_the_board_s_positions_are_added_and_a_different_one_becomes_a_copy(site):
    board = "analysis-board.json"
    for content in ({"protocol": "raft", "raft": "1; 1"}, {"raft": "2; 2", "paxos": "1; 1"}):
        site.restore({board: {"path": board, "content": content}})
    files = site.download()
    assert {"raft": "1; 1", "paxos": "1; 1"}.items() <= files[board]["content"].items()
    assert files["my-labs/position-raft-from-backup.txt"]["content"] == "2; 2"


def unedited_lab():
    files = newer_work()
    files[NOTEBOOK]["content"] = json.loads(released_lab(NOTEBOOK).read_text("utf-8"))
    return files


@pytest.mark.parametrize("order", [(unedited_lab, older_work), (older_work, unedited_lab)])
def test_a_lab_that_was_only_opened_never_displaces_work(site, order):
    for work in order:
        site.restore(work())
    assert site.download()[NOTEBOOK]["content"] == older_work()[NOTEBOOK]["content"]


def test_a_copy_never_replaces_another_copy(site):
    third = older_work()
    third[NOTEBOOK]["content"]["cells"] = []
    for files in (newer_work(), older_work(), third):
        site.restore(files)
    files = site.download()
    assert files[COPY]["content"] == older_work()[NOTEBOOK]["content"]
    assert files[COPY.replace("older", "older-2")]["content"]["cells"] == []


def test_an_unfinished_session_keeps_the_progress_that_it_started_with(site):
    key = "clusterlab-session:interview"
    site.restore(newer_work())
    session = json.dumps({"lengths": [len(RECORD), 0], "steps": [{}]})
    site.page.evaluate("([key, text]) => localStorage.setItem(key, text)", [key, session])
    site.restore(older_work())
    stored = site.page.evaluate("(key) => JSON.parse(localStorage[key])", key)
    assert stored["progress"] == [RECORD, ""]


def test_an_unfinished_interview_goes_on_with_a_restored_design(site):
    key, design = "clusterlab-session:design-interview", "interview/tickets"
    session = json.dumps({"frame": {"board": {"key": design}}})
    site.page.evaluate("([key, text]) => localStorage.setItem(key, text)", [key, session])
    site.restore({DESIGNS: {"path": DESIGNS, "content": {design: "# mine"}}})
    assert site.page.evaluate("(key) => JSON.parse(localStorage[key]).resumesDesign", key)


def test_a_database_that_jupyterlite_has_only_begun_is_completed(site):
    site.page.evaluate(
        "new Promise((done) => indexedDB.open('clusterlab').onsuccess = () => done())"
    )
    site.restore(older_work())
    assert NOTEBOOK in site.download()

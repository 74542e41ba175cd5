"""The printable cheat sheets."""

import re
from html import escape

import pytest

from clusterlab import interview
from clusterlab.core.errors import ScenarioError, UnknownName
from clusterlab.interviews.questions import STANDARD_TOPICS, in_topic, questions
from tools.labs.jupyter import browser_page


def test_a_sheet_has_a_diagram_and_the_follow_ups_of_its_topic(tmp_path, typed, monkeypatch):
    monkeypatch.chdir(tmp_path)
    typed("cheat-sheet cap")
    page = (tmp_path / "cheat-sheets.html").read_text("utf-8")
    assert page.count("<svg") == 1
    assert sum(escape(question.probe) in page for question in in_topic("cap")) >= 3


@pytest.mark.parametrize("product", [*STANDARD_TOPICS][-5:])
def test_a_sheet_introduces_each_product_that_the_essentials_ask_about(product):
    sheet = interview.cheat_sheets("systems")._repr_mimebundle_()["text/html"]
    assert f"<b>{product}:</b>" in sheet
    assert product in questions()[STANDARD_TOPICS[product]].text


def test_a_bad_topic_or_file_name_is_reported(tmp_path):
    with pytest.raises(UnknownName, match="split-brain"):
        interview.cheat_sheets("splitbrain")
    with pytest.raises(ScenarioError, match=r"must end in \.html"):
        interview.cheat_sheets().save(tmp_path / "sheets.pdf")
    with pytest.raises(ScenarioError, match="Cannot write"):
        interview.cheat_sheets().save(tmp_path / "missing" / "sheets.html")


@pytest.mark.long
@pytest.mark.browser
def test_each_sheet_prints_on_one_page(tmp_path):
    path = interview.cheat_sheets().save(tmp_path / "sheets.html")
    with browser_page() as page:
        page.goto(path.as_uri())
        for paper in ("A4", "Letter"):
            assert len(re.findall(rb"/Type /Page\b", page.pdf(format=paper))) == 12, paper

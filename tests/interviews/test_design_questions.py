"""Design questions: their walkthroughs, diagrams and crash tests."""

import re
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from clusterlab import interview
from clusterlab.core.errors import ScenarioError, UnknownName
from clusterlab.core.files.content import ContentError
from clusterlab.interviews import mock
from clusterlab.interviews.crash_tests import CRASH_TESTS, NO_WRITES
from clusterlab.interviews.diagram import read_diagram
from clusterlab.interviews.questions import in_topic, questions
from clusterlab.interviews.studio import Studio

UNIT_CONVERSIONS = "1 2 12 24 30 60 365 3600 86400"


def digits(text):
    """The significant digits of each number, so that `50 million` matches `50_000_000`."""
    numbers = re.findall(r"\d[\d,_]*(?:\.\d+)?", re.sub(r"(?<=\d)e\d+", "", text))
    return {re.sub(r"\D", "", number).strip("0") for number in numbers}


def diagram(grid, *links):
    return read_diagram({"grid": grid, "links": list(links)}, Path("a.toml"), "diagram")


def test_every_design_question_has_a_walkthrough_and_key_terms():
    for question in in_topic("design"):
        assert question.walkthrough, question.name
        assert len(question.terms_for(0)) >= 3, question.name
        answers = " ".join(
            [*question.points, *(answer for _, answer in question.follow_ups)]
        ).lower()
        assert [term for term in question.terms if term.lower() not in answers] == []


def test_estimates_use_only_numbers_that_the_interviewer_gave():
    for question in in_topic("design"):
        texts = [question.text, question.probe, *(ask for ask, _ in question.follow_ups)]
        known = digits(" ".join([*texts, UNIT_CONVERSIONS]))
        for label, expression, result in question.calculations:
            assert digits(expression.replace("** 0.5", "")) <= known, (question.name, label)
            known |= digits(result)


def test_text_in_a_diagram_is_escaped():
    svg = diagram([['<a>|"x"', "B & C"]], "<a> ~> B & C: <i>").svg()
    texts = {element.text for element in ET.fromstring(svg).iter()}
    assert {"<a>", '"x"', "B & C", "<i>"} <= texts


def test_the_text_form_lists_every_box_and_link():
    text = diagram([["A|first", "B"]], "A ~> B: log").text()
    assert text == "[A] first\n    ~> [B] log, asynchronous\n[B]"


@pytest.mark.parametrize(
    ("link", "problem"),
    [
        ("A to B", "is not a link"),
        ("A -> Z", "'Z' does not exist"),
        ("A -> C", "neighboring cells"),
        ("A -> D: label", "is diagonal"),
        ("A -> B: a very long label", "doesn't fit"),
    ],
)
def test_a_link_that_cannot_be_drawn_is_reported(link, problem):
    with pytest.raises(ContentError, match=problem):
        diagram([["A", "B", "C"], [".", "D"]], link)


@pytest.mark.long
@pytest.mark.parametrize(
    ("design", "count"),
    [("design-web-site", 3), ("design-cache", 2), ("design-store", 1), ("design-training", 2)],
)
def test_a_crash_test_confirms_the_estimate(design, count):
    (row,) = interview.crash(design, count).rows.values()
    assert row["measured"] == pytest.approx(row["estimated"], rel=0.1)


def test_the_store_commits_nothing_without_a_majority():
    assert interview.crash("design-store", 2).column("measured") == [NO_WRITES]


def test_an_impossible_crash_is_rejected():
    assert CRASH_TESTS.keys() <= questions().keys()
    with pytest.raises(ScenarioError, match="from 1 to 3"):
        interview.crash("design-store", 4)
    with pytest.raises(UnknownName, match="design-cache"):
        interview.crash("design-cash")


def test_the_terminal_prints_a_walkthrough_and_runs_its_crash_test(typed):
    output = typed("interview --walkthrough design-cache", "eleven", "1", "")
    for expected in ("What fails first", "-> [Cache nodes]", "from 1 to 10", "Database load (QPS)"):
        assert expected in output


def test_the_notebook_shows_the_walkthrough_only_after_the_last_follow_up(monkeypatch):
    cache = questions()["design-cache"]
    monkeypatch.setattr(mock, "questions", lambda: {cache.name: cache})
    studio = Studio()
    studio.start.click()
    studio.done.click()
    while not studio.interview.turn.is_last:
        assert not studio.mistake.value
        assert studio.crash_test.layout.display == "none"
        studio.next.click()
        studio.done.click()
    assert "<svg" in studio.mistake.value
    studio.crash_button.click()
    assert "7,250" in studio.crash_result.value


def test_a_subject_that_is_no_topic_points_to_one():
    with pytest.raises(UnknownName, match="For idempotency, try messages"):
        mock.Interview(about=["idempotency"])

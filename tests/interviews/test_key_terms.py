"""The key terms of an interview question."""

import pytest

from clusterlab.interviews import mock, studio
from clusterlab.interviews.questions import questions

QUESTION = questions()["fencing"]._replace(
    level="mid-level",
    points=("Use a Lease.", "Add a fencing token."),
    follow_ups=(("And then?", "Use a lease and STONITH."),),
    terms=("lease", "epoch", "fencing token", "STONITH"),
)


@pytest.fixture(autouse=True)
def only_one_question(monkeypatch):
    monkeypatch.setattr(mock, "questions", lambda: {QUESTION.name: QUESTION})


def test_a_term_is_shown_with_the_first_answer_that_uses_it():
    by_turn = [QUESTION.terms_for(turn) for turn in range(3)]
    assert by_turn == [("lease", "epoch"), ("fencing token",), ("STONITH",)]


def test_terms_are_checked_off_in_a_terminal(typed):
    output = typed("interview", "", "y", "7", "2", "", "y", "a", "", "y", "")
    assert "Use only the numbers in the list" in output
    assert "Key terms used: 2 of 4. Practice these: lease, STONITH." in output


def test_terms_are_checked_off_in_a_notebook(monkeypatch):
    monkeypatch.setattr(studio, "TERMS_MAX", 4)
    panel = studio.Studio()
    panel.start.click()
    panel.done.click()
    panel.terms[0].value = True
    panel.end.click()
    assert "Key terms used: 1 of 2. Practice these: epoch." in panel.result.value

"""Progress files store options by name, and files that have positions keep their meaning."""

import json
from dataclasses import replace

import pytest

from clusterlab import observe, predict
from clusterlab.classroom.grading.grades import Grade, StudentWork
from clusterlab.classroom.grading.reports import class_summary
from clusterlab.exercises import catalog
from clusterlab.exercises.catalog import questions
from clusterlab.experiments import known
from clusterlab.notebook.questions import option_texts
from clusterlab.workspace import old_progress, progress

BEFORE_B263D25, AFTER_B263D25 = "2026-12-23T20:00:00", "2026-12-25T09:00:00"


def write(*records):
    lines = [dict(zip(("at", "did", "name", "value"), row, strict=True)) for row in records]
    text = "".join(json.dumps(line) + "\n" for line in lines)
    progress.progress_path().parent.mkdir(parents=True, exist_ok=True)
    progress.progress_path().write_text(text, encoding="utf-8")
    return text


def test_predictions_and_observations_are_stored_by_name():
    predict("14/second-proposal").choose(0)
    observe("14/second-proposal", "red").choose(1)
    lines = progress.progress_path().read_text(encoding="utf-8").splitlines()
    assert [json.loads(line)["value"] for line in lines] == [None, "green", "red", "red"]


@pytest.mark.parametrize("value", [0, "green"], ids=["position", "name"])
def test_a_stored_prediction_survives_rewording_and_reordering(monkeypatch, value):
    text = write((AFTER_B263D25, "guessed", "14/second-proposal", value))
    rewritten = replace(
        questions("14")["14/second-proposal"],
        options=("Red!", "An error!", "Green!"),
        option_names=("red", "error", "green"),
        answer=0,
    )
    for module in ("questions", "prediction"):
        monkeypatch.setattr(f"clusterlab.notebook.{module}.find_question", lambda _: rewritten)
    widget = predict("14/second-proposal")
    assert widget.options[widget.chosen] == "Green!"
    assert progress.progress_path().read_text(encoding="utf-8") == text


@pytest.mark.parametrize(
    ("at", "question", "position", "option"),
    [
        (BEFORE_B263D25, "10/lost-token", 2, "blocked-then-stale-page"),
        (AFTER_B263D25, "10/lost-token", 2, "no-answer"),
        (BEFORE_B263D25, "patroni-synchronous", 1, "wait-for-replica"),
        (AFTER_B263D25, "patroni-synchronous", 1, "continue-alone"),
        (BEFORE_B263D25, "14/duel", 2, "livelock"),
        (None, "10/lost-token", 2, "no-answer"),
    ],
)
def test_a_position_is_read_in_the_release_of_its_time(at, question, position, option):
    write((at, "guessed", question, position))
    assert progress.chosen_options("guessed") == {question: option}


def test_the_observed_result_identifies_a_learner_who_upgraded_late():
    write(*((AFTER_B263D25, did, "10/lost-token", 2) for did in ("guessed", "saw")))
    assert progress.chosen_options("guessed") == {"10/lost-token": "blocked-then-stale-page"}
    assert progress.chosen_options("saw") == progress.chosen_options("guessed")


def test_a_record_that_follows_an_incident_is_not_from_213a389():
    write(
        (BEFORE_B263D25, "incident", "half-fail", {"steps": []}),
        (BEFORE_B263D25, "guessed", "10/lost-token", 2),
    )
    assert progress.chosen_options("guessed") == {"10/lost-token": "no-answer"}


@pytest.mark.parametrize("value", [-1, 9, True, None, [1], 1.5])
def test_a_value_that_is_not_an_option_is_ignored_but_kept(value):
    write((AFTER_B263D25, "guessed", "14/duel", value))
    assert progress.chosen_options("guessed") == {}
    assert progress.latest_value("guessed", "14/duel") == value


def test_existing_programs_still_write_and_read_positions():
    progress.add_record("guessed", "14/duel", 2)
    assert '"livelock"' in progress.progress_path().read_text(encoding="utf-8")
    assert progress.latest_value("guessed", "14/duel") == 2


def test_the_class_page_counts_positions_names_and_retired_options():
    stored = {
        "ann": (BEFORE_B263D25, 2),
        "ben": (BEFORE_B263D25, 1),
        "cem": (AFTER_B263D25, 1),
        "dee": (AFTER_B263D25, "stale-page"),
    }
    files = {
        learner: write((at, "guessed", "10/lost-token", value))
        for learner, (at, value) in stored.items()
    }
    works = [StudentWork(learner, False, {}, progress=text) for learner, text in files.items()]
    rows = class_summary.summary_html([Grade(w, {}, {}, 0) for w in works], names=False).split(
        "<tr>"
    )
    assert ">75%<" in next(row for row in rows if "<b>" in row)
    assert ">25%<" in next(row for row in rows if "an earlier version" in row)


@pytest.mark.parametrize("table", ["questions", "questions_in_213a389"])
def test_every_option_in_the_frozen_tables_is_still_offered_or_retired(table):
    frozen = old_progress.tables()[table]
    for question in frozen.keys() & {*catalog.questions(), *known()}:
        assert set(frozen[question]) <= option_texts(question).keys(), question

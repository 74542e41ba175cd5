"""Spaced repetition: the Anki deck, and the review dates computed from a progress file."""

import json
import sqlite3
import zipfile
from contextlib import closing
from datetime import datetime, timedelta

import pytest

from clusterlab.interviews.deck import write_deck
from clusterlab.interviews.mock import review_states
from clusterlab.interviews.questions import questions
from clusterlab.workspace import progress

FIRST_RELEASE_TIMESTAMP = 1_577_836_800.0
"""The timestamp of the decks that release b263d25 wrote, in seconds since the epoch."""
NAME = "design-short-links"


@pytest.fixture(scope="module")
def deck(tmp_path_factory):
    """The note types of a deck, and the time and fields of each note by GUID."""
    folder = tmp_path_factory.mktemp("deck")
    with zipfile.ZipFile(write_deck(folder / "deck.apkg", NAME)) as package:
        database = package.extract("collection.anki2", folder)
    with closing(sqlite3.connect(database)) as connection:
        models = json.loads(connection.execute("SELECT models FROM col").fetchone()[0])
        rows = connection.execute("SELECT guid, mod, flds FROM notes").fetchall()
    return models, {guid: (modified, fields) for guid, modified, fields in rows}


def test_a_new_deck_updates_the_notes_of_release_b263d25(deck):
    models, notes = deck
    model = models["1734902202"]
    assert [field["name"] for field in model["flds"]] == ["question", "topic", "answer", "picture"]
    assert [template["name"] for template in model["tmpls"]] == ["question"]
    assert notes[f"clusterlab-{NAME}"][0] > FIRST_RELEASE_TIMESTAMP


def test_a_new_deck_is_older_than_any_edit_so_anki_keeps_the_edit(deck):
    _, notes = deck
    assert max(modified for modified, _ in notes.values()) < progress.EARLIEST_TIME.timestamp()


def test_each_follow_up_has_a_card_with_only_its_own_calculations(deck):
    _, notes = deck
    assert len(notes) == 2 + len(questions()[NAME].follow_ups)
    cards = [guid for guid, (_, fields) in notes.items() if "3,900 / 10" in fields]
    assert cards == [f"clusterlab-{NAME}/4"]


def due_after(*records):
    """The review date after these records, each a number of minutes and a score."""
    start = datetime.fromisoformat("2026-01-01T09:00:00")
    lines = [
        {"at": f"{start + timedelta(minutes=minutes):%FT%T}", "did": "answered"}
        | {"name": "22/cap", "value": score}
        for minutes, score in records
    ]
    progress.progress_path().write_text("\n".join(map(json.dumps, lines)))
    return review_states()["cap"].due


def test_any_failed_answer_counts_as_forgotten():
    learned = (0, [5, 5]), (10_000, [5, 5])
    assert due_after(*learned, (50_000, [3, 5])) == due_after(*learned, (50_000, [0, 5]))


def test_a_retry_on_the_same_day_does_not_erase_a_failure():
    learned = (0, [5, 5]), (10_000, [5, 5])
    retry = (50_010, [3, 3]), (50_011, [4, 4]), (50_012, [5, 5])
    assert due_after(*learned, (50_000, [0, 5]), *retry) < due_after(*learned, *retry)


def test_the_follow_ups_of_a_question_count_as_one_review():
    assert due_after((0, [1, 3]), (1, [2, 4]), (2, [3, 5]), (3, [4, 6])) == due_after((3, [4, 6]))

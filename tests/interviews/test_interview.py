"""Lab 22: its questions, and an interview without a browser (that one is in tests/labs)."""

import json
import re
import zipfile
from collections import Counter
from html import escape
from itertools import count
from pathlib import Path
from random import Random

import pytest

from clusterlab import interview
from clusterlab.core.errors import ScenarioError, UnknownName
from clusterlab.experiments import CATALOGUE, known
from clusterlab.experiments.real.recorded import RUNS
from clusterlab.interviews import mock
from clusterlab.interviews.deck import write_deck
from clusterlab.interviews.mock import Interview, due_count, review_states
from clusterlab.interviews.questions import LEVELS, questions, topics
from clusterlab.interviews.studio import Studio
from clusterlab.workspace import progress

ROOT = Path(__file__).parents[2]


# ---- the questions -------------------------------------------------------------------------------


def test_every_question_has_an_experiment_in_its_lab_and_answer_points():
    labs = {path.name[:2]: path.read_text("utf-8") for path in ROOT.glob("solutions/*/*.ipynb")}
    for one in questions().values():
        assert one.experiment in labs[one.lab], (
            f"{one.name}: let lab {one.lab} run {one.experiment}"
        )
        assert one.experiment in known(), one.name
        assert one.experiment in CATALOGUE or (RUNS / f"{one.experiment}.json.gz").exists(), (
            one.name
        )
        assert one.level in LEVELS, one.name
        assert 3 <= len(one.points) <= 5, one.name
        assert 1 <= len(one.follow_ups) <= 3, one.name
        for text in (
            one.text,
            one.probe,
            *one.points,
            one.mistake,
            *(text for both in one.follow_ups for text in both),
        ):
            assert re.match(r"^['A-Z0-9].*[.?]$", text), text


# Digits that are part of a name, as in "p99", don't count.
NUMBER = re.compile(r"(?<!\w)(?:\d[\d,]*(?:\.\d+)?(?= ?%)|\d[\d,]*\.\d+|\d[\d,]*\d)")


def numbers_in(text):
    """The numbers in a text that are figures; years are left out."""
    found = {float(one.replace(",", "")) for one in NUMBER.findall(text)}
    return {one for one in found if not 1990 <= one <= 2030}


def test_every_number_has_a_calculation_or_a_source():
    for one in questions().values():
        known_figures = set(numbers_in(one.text))
        for what, how, comes_to in one.calculations:
            (stated, *_) = re.findall(r"\d[\d,]*(?:\.\d+)?", comes_to)
            value = eval(how, {"__builtins__": {}})
            assert value == pytest.approx(float(stated.replace(",", "")), rel=0.05), (
                one.name,
                what,
            )
            known_figures |= numbers_in(f"{what} {how.replace('_', '')} {comes_to}")
        known_figures |= {100 * number for number in known_figures if number < 1}
        answered = [*one.points, *(answer for _, answer in one.follow_ups)]
        asked = numbers_in(" ".join(ask for ask, _ in one.follow_ups))
        missing = numbers_in(" ".join(answered)) - known_figures - asked
        assert not missing or one.source, (one.name, missing)


def test_there_are_enough_questions_and_no_duplicates():
    assert len(questions()) >= 100
    by_topic = Counter(one.topic for one in questions().values())
    assert min(by_topic[topic] for topic in topics()) >= 5
    assert max(Counter(one.experiment for one in questions().values()).values()) <= 3
    asked = [one.text for one in questions().values()]
    for path in (ROOT / "solutions").glob("*/*.ipynb"):  # labs end with further questions
        text = "".join("".join(cell["source"]) for cell in json.loads(path.read_text())["cells"])
        asked += re.findall(r"<summary>\d\. (.*?)</summary>", text)
    assert len(asked) > len(questions()) + 50
    assert len(asked) == len(set(asked))


def test_questions_are_escaped_in_html(monkeypatch):
    one = questions()["fencing"]._replace(text="Is <b> 'fencing'?", points=("<script>", "<i>"))
    html = interview.QuestionList([one, one])._repr_mimebundle_()["text/html"]
    assert "&lt;script&gt;" in html
    assert "Is &lt;b&gt;" in html
    assert escape(one.probe) in html  # the last point answers it
    assert not re.search(r"<script|<i>(?!mid-level)", html.replace(f"<i>{escape(one.probe)}", ""))
    assert "What is fencing" in repr(interview.questions("split-brain"))
    with pytest.raises(UnknownName, match="Did you mean split-brain"):
        interview.questions("splitbrain")


# ---- an interview --------------------------------------------------------------------------------


def answered(under_way: Interview, share: float) -> str:
    """Answer a question and its follow-ups with a share of the points; returns its name."""
    turn = under_way.turn
    assert turn is not None
    while under_way.turn and under_way.turn.number == turn.number:
        points = len(under_way.turn.points)
        under_way.record_answer([number < share * points for number in range(points)])
    return turn.question.name


def test_topics_alternate_at_the_chosen_level():
    under_way = Interview(60, level="senior", random=Random(1))
    asked = [questions()[answered(under_way, 1)] for _ in topics()]
    assert {one.topic for one in asked} == {*topics()}
    assert {one.level for one in asked} == {"senior"}


def test_failed_questions_come_first_next_time_and_passed_ones_last():
    first = Interview(60, ["cap"])
    well = [answered(first, 1), answered(first, 1)]
    badly = answered(first, 0)
    assert [one.question.name for one in first.failed_answers()] == [badly]
    assert due_count() == 1

    second = Interview(60, ["cap"])
    order = []
    while second.turn:
        order.append(answered(second, 1))
    assert order[0] == badly
    assert {*order[-2:]} == {*well}
    assert len(order) == len(set(order)) == 7
    assert due_count() == 0


def test_only_answering_uses_time_and_the_last_answer_is_scored():
    seconds = count(step=50)
    under_way = Interview(5, clock=lambda: next(seconds))  # each look at the clock takes 50 s
    assert under_way.left_s == 250
    under_way.stop_clock()
    assert under_way.left_s == under_way.left_s == 200, "it stands while somebody reads"
    under_way.record_answer([False] + [True] * (len(under_way.turn.points) - 1))
    assert under_way.turn.follow_up == 1
    assert under_way.left_s == 150
    for _ in range(3):
        under_way.left_s  # noqa: B018 - reads the clock
    under_way.record_answer([True])
    assert under_way.turn is None
    (answer,) = under_way.answers
    assert answer.is_strong
    assert answer.score < 1
    assert "1 of 1" in repr(under_way.table())


def test_invalid_interview_settings_give_a_clear_error():
    with pytest.raises(ScenarioError, match="more than 0 minutes"):
        Interview(0)
    with pytest.raises(UnknownName, match="no level 'boss'"):
        Interview(level="boss")


def test_a_double_click_does_not_score_an_unread_question():
    studio = Studio()
    studio.start.click()
    studio.done.click()
    for _ in range(2):
        studio.next.click()
    assert studio.interview.turn.follow_up == 1
    assert (
        len(studio.interview.answers[0].covered) == len(studio.interview.turn.question.points) - 1
    )
    for _ in range(2):
        studio.end.click()
    assert "Work on these first" in studio.result.value


def test_notes_appear_beside_the_points_and_missed_points_at_the_end():
    studio = Studio()
    studio.start.click()
    of = studio.interview.turn.question
    studio.notes.value = "a < b"
    studio.done.click()
    assert "a &lt; b" in studio.written.value
    studio.points[0].value = True
    studio.end.click()
    told = studio.result.value
    assert escape(of.points[0]) not in told
    assert all(escape(point) in told for point in of.points[1:-1])
    assert escape(of.points[-1]) not in told, "it was not asked"


def test_a_corrupt_progress_file_does_not_stop_an_interview():
    lines = [
        json.dumps({"did": "answered", "name": name, "value": value})
        for name, value in {"22/cap": "x", "22/fencing": [0, 0], "22/ecs": [1, 4]}.items()
    ]
    progress.progress_path().write_bytes("\n".join(lines).encode() + b"\n\xff\xfe")
    assert due_count() == 1
    assert Interview(about=["systems"]).turn.question.name == "ecs"


def test_the_interview_runs_in_a_terminal(monkeypatch, typed):
    monkeypatch.setattr(mock, "Random", lambda: Random(0))  # chance decides a tie
    command = "interview design --level junior"
    assert "Work on these" not in typed(command, "", "y", "", ""), "nothing was judged to its end"
    output = typed(command, "", "y", *[""] * 10)
    for words in (
        "Design a URL shortener",
        "A strong answer adds",
        "1 of 6",
        "You missed: - Each app server reserves",
        "lab 06, clusterlab run bounded-loads",
        "Reads: 39 × 100 = 3,900",
    ):
        assert words in output


# ---- and afterwards ------------------------------------------------------------------------------


def test_the_review_interval_grows_with_each_pass():
    def asked_on(*days):
        lines = [
            {
                "at": f"2026-01-{day:02}T09:00:00",
                "did": "answered",
                "name": "22/cap",
                "value": value,
            }
            for day, value in days
        ]
        progress.progress_path().write_text("\n".join(map(json.dumps, lines)))
        return review_states()["cap"].due.day

    once = asked_on((1, [3, 4]))
    assert 1 < once < asked_on((1, [3, 4]), (once, [3, 4])) - once
    assert asked_on((1, [0, 4])) == 2


def test_no_answer_is_shown_before_it_is_asked_for():
    under_way = Interview(60, ["cap"], level="junior")
    one = under_way.turn.question
    assert under_way.turn.points == one.points[:-1]
    under_way.record_answer([True] * (len(one.points) - 1))
    assert not under_way.answers[0].is_strong, "it was not asked for yet"
    assert under_way.turn.text == one.probe
    assert one.points[-1] in under_way.turn.points[0]
    assert not under_way.turn.is_last
    under_way.record_answer([True])
    assert under_way.answers[0].missed_points == []
    assert under_way.answers[0].is_strong


def test_the_deck_is_reproducible(tmp_path):
    first, second = (
        write_deck(tmp_path / name, "election", timestamp=1.8e9).read_bytes()
        for name in ("1.apkg", "2.apkg")
    )
    assert first == second
    with zipfile.ZipFile(tmp_path / "1.apkg") as deck:
        media = json.loads(deck.read("media"))
        runs = {one.experiment for one in questions().values() if one.topic == "election"}
        assert len(media) == len(runs)
        assert all(b"<svg" in deck.read(name) for name in media)
    with pytest.raises(ScenarioError, match="doesn't exist"):
        write_deck(tmp_path / "no" / "1.apkg")


@pytest.mark.thorough
def test_calculated_estimates_match_the_simulations():
    table = interview.estimates()
    assert {name.partition(":")[0] for name in table.rows} <= questions().keys()
    for name, row in table.rows.items():
        assert row["measured"] == pytest.approx(row["estimated"], rel=0.2), name

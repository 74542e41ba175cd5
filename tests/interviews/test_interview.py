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
from clusterlab._authoring.interview_answers import write_out
from clusterlab.core.errors import ScenarioError, UnknownName
from clusterlab.experiments import known
from clusterlab.experiments.real.recorded import RUNS
from clusterlab.interviews import deck, mock
from clusterlab.interviews.deck import write_deck
from clusterlab.interviews.mock import Interview, ScoredAnswer, due_count, review_states
from clusterlab.interviews.questions import LEVELS, in_topic, questions, topics
from clusterlab.interviews.studio import Studio
from clusterlab.workspace import progress

ROOT = Path(__file__).parents[2]


def text_with_answers(solution):
    cells = json.loads(solution.read_text("utf-8"))["cells"]
    return "\n".join(write_out("".join(cell["source"])) for cell in cells)


# ---- the questions -------------------------------------------------------------------------------


@pytest.mark.long
def test_every_question_has_a_lab_and_answer_points_and_any_experiment_can_be_shown():
    labs = {
        path.name[:2]: text_with_answers(path).lower() for path in ROOT.glob("solutions/*/*.ipynb")
    }
    assert {question.lab for question in questions().values()} == {*labs}
    for question in questions().values():
        used = {n: sum(term.lower() in labs[n] for term in question.terms) for n in labs}
        runs_it = question.experiment and question.experiment in labs[question.lab]
        assert used[question.lab] or runs_it, question.name
        best = max(used, key=used.__getitem__)
        assert used[best] - used[question.lab] < 5, f"lab {best} seems to teach {question.name}"
        if name := question.experiment:
            assert name in known(), question.name
            assert name in known("sim") or (RUNS / f"{name}.json.gz").exists(), question.name
        assert question.level in LEVELS, question.name
        assert 3 <= len(question.points) <= 5, question.name
        assert 1 <= len(question.follow_ups) <= 3, question.name
        for text in (
            question.text,
            question.probe,
            *question.points,
            question.mistake,
            *(text for both in question.follow_ups for text in both),
        ):
            assert re.match(r"^['A-Z0-9].*[.?]$", text), text


# Digits that are part of a name, as in "p99", don't count.
NUMBER = re.compile(r"(?<!\w)(?:\d[\d,]*(?:\.\d+)?(?= ?%)|\d[\d,]*\.\d+|\d[\d,]*\d)")


def numbers_in(text):
    """The numbers in a text that are figures; years are left out."""
    found = {float(number.replace(",", "")) for number in NUMBER.findall(text)}
    return {number for number in found if not 1990 <= number <= 2030}


def test_every_number_has_a_calculation_or_a_source():
    for question in questions().values():
        known_figures = set(numbers_in(question.text))
        for label, how, comes_to in question.calculations:
            (stated, *_) = re.findall(r"\d[\d,]*(?:\.\d+)?", comes_to)
            value = eval(how, {"__builtins__": {}})
            assert value == pytest.approx(float(stated.replace(",", "")), rel=0.05), (
                question.name,
                label,
            )
            known_figures |= numbers_in(f"{label} {how.replace('_', '')} {comes_to}")
        known_figures |= {100 * number for number in known_figures if number < 1}
        answered = [*question.points, *(answer for _, answer in question.follow_ups)]
        in_questions = numbers_in(" ".join(ask for ask, _ in question.follow_ups))
        missing = numbers_in(" ".join(answered)) - known_figures - in_questions
        assert not missing or question.source, (question.name, missing)


def test_there_are_enough_questions_and_no_duplicates():
    assert len(questions()) >= 100
    by_topic = Counter(question.topic for question in questions().values())
    assert min(by_topic[topic] for topic in topics()) >= 5
    uses = Counter(question.experiment for question in questions().values() if question.experiment)
    assert max(uses.values()) <= 3
    texts = [question.text for question in questions().values()]
    assert len(texts) == len(set(texts))


def test_questions_are_escaped_in_html(monkeypatch):
    question = questions()["fencing"]._replace(text="Is <b> 'fencing'?", points=("<script>", "<i>"))
    html = interview.QuestionList([question, question])._repr_mimebundle_()["text/html"]
    assert "&lt;script&gt;" in html
    assert "Is &lt;b&gt;" in html
    assert escape(question.probe) in html  # the last point answers it
    assert not re.search(
        r"<script|<i>(?!mid-level)", html.replace(f"<i>{escape(question.probe)}", "")
    )
    assert "What is fencing" in repr(interview.questions("split-brain"))
    with pytest.raises(UnknownName, match="Did you mean split-brain"):
        interview.questions("splitbrain")


# ---- an interview --------------------------------------------------------------------------------


def answered(session: Interview, share: float) -> str:
    """Answer a question and its follow-ups with a share of the points; returns its name."""
    turn = session.turn
    assert turn is not None
    while session.turn and session.turn.number == turn.number:
        points = len(session.turn.points)
        session.record_answer([number < share * points for number in range(points)])
    return turn.question.name


def test_topics_alternate_at_the_chosen_level():
    session = Interview(60, level="senior", random=Random(1))
    selected = [questions()[answered(session, 1)] for _ in topics()]
    assert {question.topic for question in selected} == {*topics()}
    assert {question.level for question in selected} == {"senior"}


def test_failed_questions_come_first_next_time_and_passed_ones_last():
    first = Interview(60, ["cap"])
    well = [answered(first, 1), answered(first, 1)]
    badly = answered(first, 0)
    assert [answer.question.name for answer in first.failed_answers()] == [badly]
    assert due_count() == 1

    second = Interview(60, ["cap"])
    order = []
    while second.turn:
        order.append(answered(second, 1))
    assert order[0] == badly
    assert {*order[-2:]} == {*well}
    assert len(order) == len(set(order)) == len(in_topic("cap"))
    assert due_count() == 0


def test_only_answering_uses_time_and_the_last_answer_is_scored():
    seconds = count(step=50)
    session = Interview(5, clock=lambda: next(seconds))  # each look at the clock takes 50 s
    assert session.left_s == 250
    session.stop_clock()
    assert session.left_s == session.left_s == 200, "it stands while somebody reads"
    session.record_answer([False] + [True] * (len(session.turn.points) - 1))
    assert session.turn.follow_up == 1
    assert session.left_s == 150
    for _ in range(3):
        session.left_s  # noqa: B018 - reads the clock
    session.record_answer([True])
    assert session.turn is None
    (answer,) = session.answers
    assert answer.is_strong
    assert answer.score < 1
    assert "1 of 1" in repr(session.table())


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
    results = studio.result.value
    assert escape(of.points[0]) not in results
    assert all(escape(point) in results for point in of.points[1:-1])
    assert escape(of.points[-1]) not in results, "it was not asked"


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
        "lab 29, clusterlab run cache-ttl",
        "Writes: 100,000,000 / (30 × 86,400) = 39",
    ):
        assert words in output


@pytest.mark.parametrize("name", ["fencing", "isolation-levels"])
def test_an_experiment_is_offered_only_if_the_question_has_one(name, monkeypatch, typed):
    question = questions()[name]
    has_one = name == "fencing"
    assert bool(question.experiment) == has_one
    monkeypatch.setattr(mock, "questions", lambda: {name: question})
    studio = Studio()
    studio.start.click()
    studio.done.click()
    assert (studio.see.layout.display != "none") == has_one
    assert studio.see.disabled != has_one
    studio.end.click()
    for text in (
        studio.result.value,
        typed("interview", *[""] * 12),
        *interview.questions(name)._repr_mimebundle_().values(),
        deck._notes(question, "")[f"clusterlab-{name}"][2],
    ):
        assert ("clusterlab run" in text) == has_one, text


def test_a_reply_that_is_neither_yes_nor_no_is_asked_for_again(monkeypatch, typed):
    monkeypatch.setattr(mock, "Random", lambda: Random(0))
    output = typed("interview design --level junior", "", "t", " Yes", "NO", *[""] * 9)
    assert output.count("[y/N] Type y for yes, or Enter for no.") == 1
    assert "1 of 6" in output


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
    session = Interview(60, ["cap"], level="junior")
    question = session.turn.question
    assert session.turn.points == question.points[:-1]
    session.record_answer([True] * (len(question.points) - 1))
    assert not session.answers[0].is_strong, "it was not asked for yet"
    assert session.turn.text == question.probe
    assert question.points[-1] in session.turn.points[0]
    assert not session.turn.is_last
    session.record_answer([True])
    assert session.answers[0].missed_points == []
    assert session.answers[0].is_strong


@pytest.mark.extra
def test_the_deck_is_reproducible(tmp_path):
    first, second = (
        write_deck(tmp_path / name, "election", timestamp=1.8e9).read_bytes()
        for name in ("1.apkg", "2.apkg")
    )
    assert first == second
    with zipfile.ZipFile(tmp_path / "1.apkg") as deck:
        media = json.loads(deck.read("media"))
        runs = {
            question.experiment for question in questions().values() if question.topic == "election"
        }
        assert len(media) == len(runs - {""})
        assert all(b"<svg" in deck.read(name) for name in media)
    with pytest.raises(ScenarioError, match="doesn't exist"):
        write_deck(tmp_path / "no" / "1.apkg")


@pytest.mark.extra(release_only=True)
def test_calculated_estimates_match_the_simulations():
    table = interview.estimates()
    assert {name.partition(":")[0] for name in table.rows} <= questions().keys()
    for name, row in table.rows.items():
        assert row["measured"] == pytest.approx(row["estimated"], rel=0.2), name


@pytest.mark.parametrize(
    ("words", "among"),
    [
        ("CAP", "ca-systems"),
        ("Split brain", "fencing"),
        ("two-phase commit", "two-phase-commit"),
        ("Paxos", "two-phases-of-paxos"),
        ("nextIndex", "uncommitted-entries"),
    ],
)
def test_questions_are_found_by_their_words(words, among):
    found = [question.name for question in interview.questions(words).questions]
    assert among in found
    assert len(found) < 10


def test_an_answer_that_fails_is_not_strong_because_of_its_follow_up():
    question = questions()["cap"]
    *points, _ = question.points
    assert ScoredAnswer(question, (*(True for _ in points), True)).is_strong
    assert not ScoredAnswer(question, (*(False for _ in points), True)).is_strong

"""A whole design interview: its content, its rules, and its two front ends."""

import re
import subprocess
import sys
from copy import copy
from pathlib import Path
from random import Random

import pytest

from clusterlab import ScenarioError
from clusterlab.exercises.typed_answers import read_quantity
from clusterlab.interviews.challenges.challenge import design_challenges
from clusterlab.interviews.design_round.pushback import Pushback, ReviewSession
from clusterlab.interviews.design_round.screens import (
    Checklist,
    Choice,
    Editor,
    Wait,
    as_html,
    as_text,
)
from clusterlab.interviews.design_round.terminal import Terminal
from clusterlab.interviews.design_round.whiteboard import _verdict
from clusterlab.interviews.design_round.whole import PARTS, DesignInterview, _describe_attempts
from clusterlab.interviews.design_round.widgets import POINTS_MAX, Panel
from clusterlab.interviews.design_round.workbench import Workbench, empty_page_of, sketch_of
from clusterlab.interviews.questions import questions
from tests.interviews.test_design_questions import UNIT_CONVERSIONS, digits

CHALLENGES = design_challenges()
SMALL = """
from clusterlab.design import AppServers, Database, Design, Users
design = Design(Users(20, writes=0.3), AppServers(1), Database(replicas=2, replication="sync"))
print(design.run(1000))
"""


@pytest.fixture(autouse=True)
def own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("CLUSTERLAB_PROGRESS", str(tmp_path / "progress.jsonl"))


def text_of(session):
    return " ".join(" ".join(map(as_text, session.screen.blocks)).split())


def reply(session, *replies):
    """Submit replies, wait for the runs after each, and return the text of the last screen."""
    for each in (*replies, ...):
        while isinstance(session.screen.prompt, Wait):
            session.submit(None)
        if each is not ...:
            session.submit(each)
    return text_of(session)


def skip_to_the_editor(session):
    while not isinstance(prompt := session.screen.prompt, Editor):
        reply(
            session,
            0 if isinstance(prompt, Choice) else [] if isinstance(prompt, Checklist) else "",
        )
    return prompt.code


# --- The content ---


@pytest.mark.long
@pytest.mark.extra(except_for=["tickets"])
@pytest.mark.parametrize("name", CHALLENGES)
def test_an_interview_starts_vague_and_reveals_the_numbers_of_its_question(name):
    session = DesignInterview(name)
    assert not re.search(r"\d", text_of(session))
    question = questions()[session.challenge.text["interview_question"]]
    known = digits(" ".join(fact["answer"] for fact in session._facts))
    assert digits(question.text) <= known
    for fact in session._facts:
        assert fact in session._interviewer.match(fact["question"]).answers, fact["question"]
        assert len(fact["phrasings"]) >= 5
        for phrasing in fact["phrasings"]:
            answers, suggestions = session._interviewer.match(phrasing)
            assert fact in answers + suggestions, phrasing
    assert len(session._facts) <= POINTS_MAX
    known |= digits(UNIT_CONVERSIONS)
    estimates = {item["calculation"]: item for item in session._text["estimates"]}
    for label, expression, result in question.calculations:
        if item := estimates.pop(label, None):
            assert digits(expression) <= known | digits(item["question"]), label
            stated = re.findall(r"\d[\d,.]*", result)[-1]
            assert read_quantity(expression) == pytest.approx(read_quantity(stated), rel=0.05)
        known |= digits(result)
    assert not estimates
    assert len(question.points) < POINTS_MAX, "the notebook needs another checkbox"


@pytest.mark.parametrize("name", CHALLENGES)
def test_a_candidate_who_skips_everything_gets_no_credit(name):
    session = DesignInterview(name)
    skip_to_the_editor(session)
    reply(session, None, 0, "", [])
    session.end()
    summary = text_of(session)
    assert re.search(
        r"asked about 0 of .* 0 of \d were within .*you skipped \d.* you ran none", summary
    )
    assert not session.challenge.is_solved


@pytest.mark.parametrize(
    ("question", "understood"),
    [
        ("Does the recipient have to see the money right away?", "Can a transfer be pending"),
        ("Are some accounts much busier than others?", "Is the load spread evenly"),
        ("How many servers can I use?", "Are there constraints on cost"),
        ("What are the main things a user can do? Also see balances?", "What should the service"),
        ("What's the ratio of balance checks to transfers?", "What should the service"),
        ("Is this all internal, or do we talk to outside banks?", "What should the service"),
        ("What is the p99 latency target?", "How fast must it be"),
        ("How long do we keep records for?", "What do we store"),
    ],
)
def test_a_question_in_the_candidates_own_words_gets_one_fitting_answer(question, understood):
    (fact,) = DesignInterview("payments")._interviewer.match(question).answers
    assert fact["question"].startswith(understood)


@pytest.mark.parametrize("name", CHALLENGES)
def test_a_sketch_imports_every_part_that_the_interviewer_offers(name):
    parts = re.findall(r"[A-Z]\w+", PARTS.partition(", listed")[0])[1:]
    assert len(parts) == 7
    bench = DesignInterview(name).bench
    assert all(f" {part}" in bench.code.partition("challenge =")[0] for part in parts)


def test_a_list_of_keywords_reveals_at_most_two_facts():
    session = DesignInterview("short-links")
    match = session._interviewer.match
    assert len(match("? ".join(fact["keywords"][:40] for fact in session._facts)).answers) == 2
    assert match("Do you like my hat?") == ([], [])


def test_an_unclear_question_gets_a_menu_and_only_a_choice_earns_credit():
    session = DesignInterview("short-links")
    assert reply(session, "Stats or slugs?") == "Did you mean...?"
    options = session.screen.prompt.options
    assert "no answer" in reply(session, len(options) - 1)
    assert "about 0 of" in session.measured["Requirements"]
    at = options.index("Do we need click analytics?")
    assert "Approximate counts" in reply(session, "Stats or slugs?", at)
    assert "about 1 of" in session.measured["Requirements"]


def test_a_misunderstood_question_can_be_claimed_but_is_not_measured():
    session = DesignInterview("tickets")
    assert "Wie viele?" in reply(session, "Wie viele?", "", 1)
    reply(session, [0])
    session.end()
    measured, marked = text_of(session).split("Marked by you")
    assert "asked about 0 of" in measured
    assert "asked about 1 more" in marked
    assert "Ask early: How many people" in marked


@pytest.mark.parametrize(
    "question",
    ["Who are the users?", "What operations?", "Who uses it, and what can they do?", "Any scans?"],
)
def test_the_store_has_one_answer_about_its_users_and_operations(question):
    session = DesignInterview("region-loss")
    assert re.search("Other teams' services.* get, put.* scans", reply(session, question))
    assert "about 1 of the 7" in session.measured["Requirements"]


def test_a_rough_estimate_that_misses_a_requirement_is_told_which():
    session = DesignInterview("region-loss")
    reply(session, "", 0, "60")
    assert re.search("too low to meet the requirements.* 60% full", reply(session, "60 / 4"))
    feedback = reply(session, "100k / 27")
    assert re.search("3,704 per second.* too low to meet.* only 18 of the 27", feedback)
    assert "3 of 3 were within a factor of 2, but 2 fell short" in feedback
    feedback = reply(DesignInterview("region-loss"), "", 0, "60", "40", "5500")
    assert "Close enough, but 1.5 times too high" in feedback
    assert "too low" not in feedback


def test_an_estimate_says_what_it_counts_and_how_it_rounds():
    feedback = reply(DesignInterview("region-loss"), "", 0, "60", "27", "5600")
    assert "counting a replica in each data center? You said 60 TB. Good." in feedback
    assert "8.3, which rounds up to 9 machines per data center" in feedback


@pytest.mark.parametrize(
    ("passed", "expected"),
    [
        ([False, False], "it failed the main run on attempt 2"),
        ([False, True, False, True], "it passed the main run on attempt 2"),
        ([True, False], "it passed the main run on attempt 1, but your latest version fails it"),
    ],
)
def test_exploring_after_a_pass_does_not_add_attempts(passed, expected):
    assert _describe_attempts(passed) == expected


@pytest.mark.long
def test_a_crash_is_no_trade_off_if_its_cause_fails_the_main_run_too():
    code = empty_page_of(challenge := CHALLENGES["region-loss"])
    parts = "Users(attempts=3), AppServers(2), Database(replicas=2, replication='raft')"
    bench = Workbench(code.replace("Users()", parts), challenge)
    bench.review = bench.load(bench.code)
    crash = next(each for each in bench.review.follow_ups if "db1a, a primary" in each.question)
    evidence = Pushback(DesignInterview(), bench)._evidence(bench.review.answer(crash))
    text = " ".join(" ".join(map(as_text, evidence)).split())
    assert "must survive this" in text
    assert "beyond the brief" not in text


def test_an_estimate_is_echoed_and_an_unknown_unit_is_asked_about():
    session = DesignInterview("short-links")
    assert "know the unit “fortnight”" in reply(session, "", 0, "5B per fortnight")
    assert "You said 3,858 per second. Good." in reply(session, "10B per month")


@pytest.mark.parametrize(
    ("typed", "unit", "value"),
    [
        ("3,900", "", 3_900),
        ("~4K QPS", "per second", 4_000),
        ("100 million * 100 / (30 * 86400)", "per second", 3_858),
        ("1e10 / 2.6e6 = 3.8k", "per second", 3_800),
        ("240k per minute", "per second", 4_000),
        ("6tb", "TB", 6),
        ("6 000 GB", "TB", 6),
        ("12B x 500 bytes", "TB", 6),
        ("2000 * 500 bytes * 86400 * 365", "TB", 31.5),
        ("1MB * 86400 s * 365 days", "TB", 31.5),
        ("2000/s * 500 * 86400 * 365", "TB", 31.5),
        ("10B clicks / (30 days * 86400 seconds)", "per second", 3_858),
        ("about 4 minutes.", "seconds", 240),
        ("2 hrs", "seconds", 7_200),
        ("6000 GiB", "TB", 6.44),
        ("6", "TB", 6),
        ("1.2 trillion", "", 1.2e12),
        ("10B / 30 days", "per second", 3_858),
        ("1M / 1 minute", "per second", 16_667),
        ("4 × 10³ req/s", "per second", 4_000),
        ("6 * 10^12 bytes", "TB", 6),
        ("100M per month * 10 years * 500 bytes", "TB", 6.08),
        ("60 TB / 2.4 TB", "machines", 25),
        ("2000/s * 1.5 s", "transfers", 3_000),
        ("50M / 230k per second", "seconds", 217),
        ("100M * 500 B", "TB", None),
        ("2B per day / 86400", "per second", None),
        ("6 TB", "seconds", None),
        ("86 GB per day", "TB", None),
        ("4m", "seconds", None),
        ("half a million", "", None),
        ("33x", "times", 33),
        *(
            (bad, "", None)
            for bad in ("", "lots", "0", "-5", "1/0", "3,9", "9**9**9", "().x", "1e999")
        ),
    ],
)
def test_an_estimate_can_be_typed_in_many_ways(typed, unit, value):
    if value is None:
        with pytest.raises(ScenarioError):
            read_quantity(typed, unit)
    else:
        assert read_quantity(typed, unit) == pytest.approx(value, rel=0.01)


# --- The rules ---


def test_only_the_time_for_answering_counts_and_the_marks_stay_apart():
    now = [0.0]
    session = DesignInterview("short-links", minutes=9, clock=lambda: now[0])
    for seconds, answer in [
        *(
            (30, "How much traffic do we get?"),
            (20, "what's the QPS"),
            (10, "?"),
            (30, ""),
            (999, 0),
        ),
        *((5, "many"), (5, "5k"), (5, "60 TB"), (999, 0)),
        *((1, "POST /links"), (1, ""), (999, [0, 2])),
    ]:
        now[0] += seconds
        session.submit(answer)
    session.end()
    measured, marked = text_of(session).split("Marked by you")
    assert "you asked about 1 of the 8" in measured
    assert "1 of 2 were within" in measured
    assert "Requirements 1:30 of 1:00, which is too long; Estimates 0:15 of 0:48" in measured
    assert "API: you covered 2 of 3" in marked
    assert "covered" not in measured


@pytest.mark.parametrize(
    ("code", "message"),
    [
        ("design = (", "Line 1 isn't valid Python"),
        ("\n\nDesign()", "Line 3: NameError"),
        ("x = 1", "must define `design`"),
        ("raise SystemExit", "SystemExit"),
        (SMALL, "Remove `requests_per_s`"),
    ],
)
def test_a_mistake_in_the_program_returns_to_the_editor(code, message):
    session = DesignInterview("short-links")
    skip_to_the_editor(session)
    assert message in reply(session, code)
    assert session.screen.prompt.code == code


@pytest.mark.extra
def test_a_failed_draft_shows_its_cause_beside_run_but_not_the_fix():
    session = DesignInterview("short-links")
    skip_to_the_editor(session)
    text = reply(session, SMALL.partition("print")[0].replace("20, writes=0.3", ""))
    shown = _verdict(session.screen)[2]
    assert "Likely cause" in shown
    assert text.partition("Suggested fix. ")[2][:30] not in shown


def test_a_long_run_reports_how_far_it_has_got(monkeypatch):
    monkeypatch.setattr("clusterlab.design.scoring.run.REPORT_EVENTS", 200)
    bench, reports = Workbench(SMALL), []
    bench.review = bench.load(SMALL)
    ReviewSession(bench, random=Random(0)).work(reports.append)
    first, *later = reports
    pattern = re.escape(first) + r" (\d\.\d) s simulated"
    seconds = [float(re.fullmatch(pattern, text)[1]) for text in later]
    assert seconds == sorted(seconds)
    assert seconds[0] < seconds[-1]


def test_a_weakness_is_predicted_shown_and_fixed():
    bench = Workbench(SMALL)
    bench.review = bench.load(SMALL)
    session = ReviewSession(bench, random=Random(0))
    assert reply(session) == "app1, a lone app server, crashes and stays down. What happens?"
    assert len(bench.review.answers()) == 1  # only the healthy run comes before the first question
    assert "Incorrect. Requests fail for more than a moment." in reply(session, 0)
    assert "Still broken" in reply(session, 0, SMALL)
    assert "Fixed" in reply(session, 0, SMALL.replace("AppServers(1)", "AppServers(2)"))
    session.end()
    assert "predicted 0 of 1 correctly. Weaknesses: you fixed 1 of the 1" in text_of(session)
    assert "The review ended before these follow-ups: a crash of db" in text_of(session)
    assert "latest version count. This review is incomplete, with only 2 of" in text_of(session)


@pytest.mark.long
@pytest.mark.extra(except_for=["load"])
@pytest.mark.parametrize(
    ("name", "says", "mark"),
    [
        ("load", "the limiter does its job", "you accepted 1 trade-off beyond the brief"),
        ("crash db", ", and timed out after", "you fixed 0 of the 1 that came up"),
    ],
)
def test_only_a_failure_beyond_the_brief_is_accepted_as_a_trade_off(name, says, mark):
    code = "from clusterlab.design import *\ndesign = Design(Users(timeout_ms=250), "
    code += "RateLimiter(50, burst=15, per='users'), AppServers(), Database())"
    bench = Workbench(code, CHALLENGES["noisy-neighbor"])
    review = bench.review = bench.load(code)
    review.follow_ups = [each for each in review.follow_ups if each.name in ("healthy", name)]
    session = ReviewSession(bench, random=Random(0))
    assert says in reply(session, 0)
    reply(session, 1)
    assert session.measured["Weaknesses"] == mark


@pytest.mark.parametrize("name", CHALLENGES)
def test_a_question_about_the_number_of_users_gets_an_answer_about_them(name):
    (fact,) = DesignInterview(name)._interviewer.match("How many tenants do we have?").answers
    assert re.search("users|people", fact["question"] + fact["answer"])


def test_keeping_the_old_design_discards_a_failed_edit():
    bench = Workbench(SMALL)
    bench.review = bench.load(SMALL)
    session = ReviewSession(bench, random=Random(0))
    reply(session)
    assert "isn't valid Python" in reply(session, 0, 0, "design = (")
    session.submit(None)
    assert bench.code == SMALL


@pytest.mark.long
def test_a_change_that_breaks_the_main_run_is_not_called_a_fix():
    code = sketch_of(CHALLENGES["region-loss"]).replace('"west"]', '"west", "north"]')
    code = code.replace("replicas=2", 'replicas=2, replication="sync"')
    bench = Workbench(code, CHALLENGES["region-loss"])
    bench.review = bench.load(code)
    session = ReviewSession(bench, random=Random(0))
    assert 'replication="raft" and replicas=3' in reply(session, 0)
    code = code.replace('"sync"', '"raft"')
    text = reply(session, 0, code)
    assert "Fixed" not in text
    assert session.measured["Weaknesses"] == "you fixed 0 of the 1 that came up"
    assert "Fails on availability" in text
    assert _verdict(session.screen)[0] == "bad"
    assert "Fixed" in reply(session, 0, code.replace("replicas=2", "replicas=3"))


@pytest.mark.extra
def test_moving_a_weakness_out_of_the_questions_way_does_not_fix_it():
    session = DesignInterview("region-loss", random=Random(0))
    skip_to_the_editor(session)
    code = sketch_of(session.challenge).replace("replicas=2", 'replicas=2, replication="sync"')
    reply(session, code)
    assert "The region east" in reply(session, 0, 0)
    reply(session, 1)
    text = reply(session, 0, code.replace('"sync"', '"sync", zones=["north", "west"]'))
    assert re.search("tried this time.* replica in west becomes the primary.* Still broken", text)


@pytest.mark.extra  # website/test_practice.py also goes through a whole interview
def test_a_whole_interview_solves_its_challenge_without_threads_or_processes(monkeypatch):
    for name in ("threading.Thread.start", "subprocess.Popen.__init__"):
        monkeypatch.setattr(name, lambda *_, **__: pytest.fail("Pyodide can't do this"))
    session = DesignInterview("region-loss", random=Random(0))
    skip_to_the_editor(session)
    code = sketch_of(session.challenge).replace("replicas=2", 'replicas=2, replication="sync"')
    assert reply(session, code).startswith("Passes the main run.")
    assert "a partition cuts it off" in reply(session, 0, 0)
    assert "Correct. Reads return values that are too old." in reply(session, 1)
    raft = code.replace('2, replication="sync"', '3, replication="raft"')
    raft = raft.replace('"west"]', '"west", "north"]')
    costly = re.sub(r"AppServers\(\d", "AppServers(12", raft)
    assert re.search("fails the main run.*Fails on machines", reply(session, 0, costly))
    while session.screen.title != "The whole check":
        reply(session, len(session.screen.prompt.options) - 1)
    assert "Fails on machines" in text_of(session)
    assert "Hint 1" in reply(session, 1)
    assert "Hint 2" in reply(session, 1), "the same button gives the next hint"
    assert "Challenge solved" in reply(session, 0, raft)
    while not session.is_over:
        prompt = session.screen.prompt
        last = len(prompt.options) - 1 if isinstance(prompt, Choice) else ""
        reply(session, [0] if isinstance(prompt, Checklist) else last)
    assert "Final design: challenge solved." in text_of(session)
    assert "Design hints: you took 2 of 3." in text_of(session)
    assert DesignInterview("region-loss").challenge.is_solved


def test_the_summary_counts_a_hint_that_follows_the_last_run(capsys):
    session = DesignInterview("payments")
    session.challenge = copy(session.challenge)
    session.challenge.seconds, session.challenge.faults = 0.5, lambda _: ()
    skip_to_the_editor(session)
    reply(session, sketch_of(session.challenge).replace("AppServers(2", "AppServers(20"))
    terminal = Terminal(session, Path("mine.py"))
    for _ in range(2):
        terminal._show_screen()
        reply(session, 1)
    assert capsys.readouterr().out.count("p50 latency ") == 1, "a hint doesn't repeat the card"
    assert "Design hints: you took 2 of 3." in reply(session, 2)
    assert "Design hints: you took 2 of 3." in session.summary().blocks[1]


@pytest.mark.long
def test_the_rules_import_no_front_end():
    program = (
        "import sys, clusterlab.interviews.design_round.whole\n"
        "assert not {'rich', 'ipywidgets', 'IPython', 'ray'} & sys.modules.keys()"
    )
    subprocess.run([sys.executable, "-c", program], check=True)


def test_a_wrong_length_is_refused():
    with pytest.raises(ScenarioError, match="more than 0 minutes"):
        DesignInterview(minutes=0)


# --- The front ends ---


def test_the_terminal_keeps_an_existing_file_and_ends_with_a_summary(typed, tmp_path):
    (tmp_path / "my_short_links.py").write_text("mine", encoding="utf-8")
    output = typed("interview --design", "[bold]How much traffic?", "", "", "4k")
    for expected in ("100 million links", "The answer is 3,900", "Measured", "my_short_links_2.py"):
        assert expected in output
    assert "only the empty template" in " ".join(output.split())
    assert (tmp_path / "my_short_links.py").read_text("utf-8") == "mine"


def test_each_kind_of_interview_has_its_own_default_length(typed):
    assert "You have 20:00 on the clock" in typed("interview")
    assert "of 5:00" in typed("interview --design", "")
    assert "of 1:00" in typed("interview --design --minutes 9", "")


def test_the_terminal_reviews_a_file_and_prints_a_replay(typed, tmp_path):
    (tmp_path / "mine.py").write_text(SMALL.replace("\n", "\r\n"), encoding="utf-8-sig")
    output = typed("interview --review mine.py", "9", "4", "r")
    for expected in (
        "from 1 to 5",
        "Correct. Requests fail for more than a moment.",
        "but app1 is down",
    ):
        assert expected in output


def test_the_notebook_scrolls_to_the_top_of_a_new_screen_but_not_of_a_conversation(monkeypatch):
    panel, sent = Panel(DesignInterview("tickets")), []
    monkeypatch.setattr(panel.line, "send", sent.append)
    panel.send_line("How many people?")
    assert {"do": "show_top"} not in sent
    panel.end.click()
    assert {"do": "show_top"} in sent


def test_the_notebook_goes_through_the_stages_and_keeps_text_as_text(tmp_path):
    panel = Panel(session := DesignInterview("tickets"))
    panel.send_line("<img src=x>")
    assert "&lt;img" in panel.page.children[-1].value
    while not isinstance(session.screen.prompt, Editor):
        panel.points[0].value = True
        panel.buttons[0].click()
    assert session.self_marked["API"] == "you covered 1 of 3 points"
    panel.board.respond({"run": "design = '<b>'"})
    assert "<b>&#x27;" not in "".join(map(as_html, session.screen.blocks))
    assert "design = '<b>'" in (tmp_path / "my_tickets.py").read_text("utf-8")
    panel.end.click()
    assert "Marked by you" in panel.page.children[0].value

"""In a design interview, an answer fits its question, and no question comes twice."""

from random import Random

import pytest

from clusterlab import interview
from clusterlab.design.follow_ups.answer import OUTCOMES, STAYS_CORRECT
from clusterlab.interviews.design_round.pushback import ReviewSession, _topics
from clusterlab.interviews.design_round.whole import DesignInterview
from clusterlab.interviews.design_round.workbench import Workbench
from tests.interviews.challenge_designs import SOLUTIONS
from tests.interviews.test_design_round import reply

LATENCY = "How fast must it be?"
STORE = """
from clusterlab.design import AppServers, Database, Design, Users
database = Database(replicas=3, replication="raft")
design = Design(Users(), AppServers(3), database, zones=["east", "west", "north"])
"""


@pytest.mark.parametrize(
    ("name", "question", "meant"),
    [
        ("short-links", "How quickly does the redirect have to come back?", LATENCY),
        ("short-links", "How fast do redirects need to be?", LATENCY),
        ("short-links", "How long should creating a link take?", LATENCY),
        ("short-links", "How much delay is acceptable on a redirect?", LATENCY),
        ("news-feed", "How quickly must the timeline show up when I open the app?", LATENCY),
        ("short-links", "Do we need to rate limit link creation?", None),
        ("news-feed", "How quickly does the feed have to load?", LATENCY),
        ("news-feed", "Can a post be edited or deleted?", "What can users do?"),
        ("news-feed", "Do we show ads in the feed?", None),
        ("tickets", "How many tickets can one person buy?", None),
        ("payments", "How many accounts does a customer have?", None),
        ("region-loss", "How slow may a write be?", LATENCY),
        ("noisy-neighbor", "How much memory can the counters use?", None),
    ],
)
def test_the_interviewer_offers_a_menu_sooner_than_a_wrong_fact(name, question, meant):
    answers, menu = DesignInterview(name)._interviewer.match(question)
    assert all(fact["question"] == meant for fact in answers)
    assert meant is None or meant in [fact["question"] for fact in answers + menu]


@pytest.mark.parametrize(
    ("question", "meant"),
    [
        ("What redirect latency do we need?", LATENCY),
        ("How many daily active users?", "How much traffic is there?"),
        ("What is the availability target?", "Which failures must it survive?"),
    ],
)
def test_a_standard_term_needs_no_menu(question, meant):
    (fact,) = DesignInterview("short-links")._interviewer.match(question).answers
    assert fact["question"] == meant


@pytest.mark.long
def test_a_partition_is_asked_about_once_and_its_options_are_about_results():
    bench = Workbench(STORE, interview.challenge("region-loss"))
    review = bench.review = bench.load(STORE)
    review.follow_ups = [f for f in review.follow_ups if f.kind in ("healthy", "partition")]
    assert len(review.follow_ups) == 4
    session = ReviewSession(bench, random=Random(0))
    assert "along with its users. What happens?" in reply(session)
    assert session.screen.prompt.options == (STAYS_CORRECT, OUTCOMES["stale"], OUTCOMES["wrong"])
    assert f"Correct. {STAYS_CORRECT}" in reply(session, 0)
    assert "predicted 1 of 1 correctly" in reply(session, 0)
    assert session.is_over


@pytest.mark.parametrize("name", SOLUTIONS)
def test_every_follow_up_asks_what_happens_and_a_variant_repeats_a_topic(name):
    for design in SOLUTIONS[name].values():
        follow_ups = {f.name: f for f in interview.challenge(name).review_of(design).follow_ups}
        for each in follow_ups.values():
            assert each.question.removeprefix(each.situation).startswith(" What happens")
            assert not each.variant_of or _topics(each) & _topics(follow_ups[each.variant_of])
        assert _topics(follow_ups["crash app"]).isdisjoint(_topics(follow_ups["crash db"]))
        cuts = {each.pattern for each in follow_ups.values() if each.name.startswith("cut app")}
        assert len(cuts) == 1


def test_an_outcome_that_a_challenge_does_not_judge_is_not_offered():
    review = interview.challenge("news-feed").review_of(SOLUTIONS["news-feed"]["push and pull"])
    assert review.possible_outcomes(review.follow_ups[0]) == ["slow", "failing", "wrong"]

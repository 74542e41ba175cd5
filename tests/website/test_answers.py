"""The topics' pages, the questions' pages and what the search can find."""

import re

import pytest

from clusterlab.course.game_levels import GAME
from clusterlab.interviews.questions import questions
from tools.browser import browser
from tools.website import old_links
from website import manual, search, topics
from website import questions as question_pages
from website.links import for_browser

FIND = """async (queries) => {
  const { Search } = await import("./search.js");
  const search = new Search(await (await fetch("search.json")).json());
  return queries.map((cases) => cases.map((query) => search.find(query).map(({ url }) => url)));
}"""


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    return manual.sources(tmp_path_factory.mktemp("recordings"))


@pytest.fixture(scope="module")
def places(files):
    return old_links.places({name: text.decode(errors="replace") for name, text in files.items()})


@pytest.mark.parametrize("name", topics.TOPICS)
def test_a_topic_has_explainers_a_level_and_questions_but_no_code(name, files):
    page = files[f"{name}.md"].decode()
    assert "```" not in page
    assert page.split("\n\n")[2].startswith('<iframe class="game" ')
    assert page.count('class="game level"') == 1
    assert page.count('<li><a href="questions/') >= 4


def test_every_explainer_is_on_one_topic_page(files):
    text = "".join(files[f"{name}.md"].decode() for name in topics.TOPICS)
    assert sorted(re.findall(r"#/opening/([\w-]+)", text)) == sorted(GAME.explainers)


def test_every_question_has_an_address(places):
    assert {f"questions/{one.topic}#{name}" for name, one in questions().items()} <= places
    assert question_pages.EXPLAINERS.keys() | question_pages.LEVELS.keys() <= questions().keys()


def test_every_search_result_leads_to_a_place_that_exists(files, places):
    entries = [entry for entry in search.entries(files) if entry.kind not in ("Game", "Command")]
    urls = {entry.url.replace(".html", "") for entry in entries if "#/" not in entry.url}
    assert urls - places == set()
    assert not [url for url in urls if url.startswith("bibliography")]
    assert not [entry.url for entry in entries if entry.text.startswith("from clusterlab import")]


def test_every_phrasing_belongs_to_an_answer(files):
    asked = {entry.asked for entry in search.entries(files)}
    assert [key for key, found in search.phrasings().items() if "; ".join(found) not in asked] == []


@pytest.mark.long
@pytest.mark.browser
def test_the_search_finds_an_answer_in_any_case(files, tmp_path):
    answers = {
        "PostgreSQL": "questions/systems.html#postgresql",
        "ZooKeeper CAP": "questions/cap-faq.html#zookeeper-cap",
        "Why is commitIndex not persisted?": "questions/consensus.html#commit-index-on-disk",
        "Recovering from Split-Brain": "questions/split-brain.html#ten-minutes-ago",
        "Do crashed nodes count for the majority?": "questions/raft-faq.html#dead-servers-count",
        "Does a candidate need to save votedFor?": "questions/raft-faq.html#same-term",
        "Is reelection needed if a non-leader dies?": "questions/raft-faq.html#follower-crashes",
        "The simplest explanation of the Paxos consensus algorithm": "paxos.html",
        "Paxos consensus algorithm": "paxos.html",
        "Paxos simple explanation": "paxos.html",
        "Raft simple explanation": "raft.html",
    }
    search.write(tmp_path, files)
    (tmp_path / "empty.html").write_text('<div id="search-page"><input></div>', "utf-8")
    with browser() as chromium:
        page = chromium.new_page()
        page.route("**/*", lambda r: r.fulfill(path=tmp_path / r.request.url.rpartition("/")[2]))
        page.goto("http://localhost/empty.html")
        results = page.evaluate(FIND, [[q, q.lower(), q.upper()] for q in answers])
    for answer, (typed, lower, upper) in zip(answers.values(), results, strict=True):
        assert answer in typed[:3]
        assert typed == lower == upper


@pytest.mark.long
def test_an_answer_shows_its_own_experiment_and_no_other(tmp_path):
    question_pages.record(tmp_path, is_sample=True)
    page = question_pages.pages(tmp_path)["questions/caching.md"]
    (answer,) = [part for part in page.split("{#") if "See it in an experiment" in part]
    assert answer.startswith("cache-stampede}")
    assert "request coalescing</th>" in answer


def test_the_site_says_where_a_terminal_is():
    assert for_browser("In a terminal, run it.") == "In a terminal on your own computer, run it."

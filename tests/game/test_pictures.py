"""The pictures of the explainers and of the sandbox show the evidence for their captions."""

import re
from functools import cache
from pathlib import Path

import pytest

from clusterlab.course.game_levels import GAME
from clusterlab.views.damage import damage_in
from clusterlab.views.tags import tag_of
from tests.game.sandbox_attacks import LINKS
from tests.game.test_explainers import run_of
from tools.browser import browser
from tools.game.player import local_game, new_player
from website.paths import HERE

pytestmark = [pytest.mark.browser, pytest.mark.long]

FRAMES = {"360x640": (350, 590), "390x720": (380, 638), "desktop": (974, 590)}
"""For each screen, the size that site.css gives to the frame around an explainer."""
HELD = re.compile(r"(?:entry \d+ is|lost|(?!voted for)[\w ]+ =) \*?(?!nothing)(.+)")
"""The facts of a claim that are about a value in a node's log or on its card."""


@pytest.fixture(scope="module")
def player():
    with local_game() as url, browser() as chromium, new_player(chromium, url) as player:
        player.page.add_init_script(path=Path(__file__).with_name("evidence.js"))
        yield player


def load(player, width, height):
    player.page.goto("about:blank")
    player.page.set_viewport_size({"width": width, "height": height})
    player.page.goto(f"{player.url}#/levels")


def load_in_frame(player, screen):
    load(player, *FRAMES[screen])
    player.page.add_style_tag(path=HERE / "front" / "embedded.css")


def expected_message(sent, caption):
    """A box must show its message's value, and each part of its note that the caption relies on."""
    message = sent.data["msg"]
    _, value, note, *_ = tag = tag_of(message)
    numbered = re.findall(r"\w+ \d+", note)
    return {
        "seq": sent.seq,
        "name": f"{type(message).__name__} from {sent.node} to {sent.data['dst']}",
        "words": [value if isinstance(value, str) else ""]
        + [words for words in numbered if f"from {words}" in caption],
        "says": str(tag),
    }


def expected_values(claim):
    facts = (part.strip().split(": ", 1) for part in claim.split(";"))
    held = ((nodes, HELD.fullmatch(fact)) for nodes, fact in facts)
    return [(node, value[1]) for nodes, value in held if value for node in nodes.split()]


@cache
def steps_of(name):
    run = run_of(name)
    trace = run.trace
    return [
        {
            "number": number,
            "messages": [expected_message(trace[seq], text) for seq in evidence.messages],
            "values": expected_values(claim),
            "isHarmed": any(mark.seq <= seq for mark in damage_in(trace)),
        }
        for number, (seq, text, claim, evidence) in enumerate(run.chapters)
    ]


def sweep(player, name):
    page = player.page
    page.goto(f"{player.url}#/opening/{name}")
    page.locator("[data-step]", has_text=GAME.explainers[name].title).wait_for(state="attached")
    steps = page.evaluate("(steps) => sweep(steps)", steps_of(name))
    return [f"{name} {n}: {problem}" for n, found in enumerate(steps, 1) for problem in found]


@pytest.mark.extra(except_for=["360x640"])
@pytest.mark.parametrize("screen", FRAMES)
def test_every_step_of_every_explainer_shows_its_evidence(player, screen):
    load_in_frame(player, screen)
    problems = [problem for name in GAME.explainers for problem in sweep(player, name)]
    assert not problems, "\n".join(problems)


def test_the_sweep_notices_evidence_that_is_dropped_or_covered(player):
    load_in_frame(player, "360x640")
    for style, problem in {
        ".cl-messagetags > :last-child { display: none }": "to p1 has no box",
        ".cl-chip { display: none }": 'Promise from a2 to p1 doesn\'t say "Bob"',
        ".cl-tagnote { display: none }": 'Promise from a2 to p1 doesn\'t say "ballot 2"',
        '[data-of="a2"] { display: none }': 'a2 doesn\'t show "Bob"',
        ".cl-messagetags { translate: 140px 0 }": "covers",
    }.items():
        sheet = player.page.add_style_tag(content=style)
        assert problem in "\n".join(sweep(player, "paxos-highest-ballot"))
        sheet.evaluate("(sheet) => sheet.remove()")


@pytest.mark.parametrize(
    ("flaw", "values"),
    [("local-reads", [("n4", "x=1")]), ("figure-8", [("n4", "x=2"), ("n1", "no-op")])],
)
def test_a_phone_shows_the_entry_that_the_sandboxs_damage_is_about(player, flaw, values):
    page = player.page
    load(player, 360, 640)
    page.evaluate("(sandbox) => history.replaceState({ sandbox }, '', '#/sandbox')", LINKS[flaw])
    page.reload()  # goes to the end of the run
    player.sheet.wait_for()
    step = {"messages": [], "values": values, "isHarmed": flaw == "local-reads"}
    assert page.evaluate("(step) => sweep([step])", step) == [[]]
    picture = page.locator(".pl-picture").bounding_box()
    assert picture["y"] + picture["height"] <= player.sheet.bounding_box()["y"] + 1

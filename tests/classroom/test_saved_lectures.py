"""A lecture's moments and its handout, as files that need no server."""

import json
import re
from dataclasses import replace
from itertools import pairwise
from random import Random

import pytest
from playwright.sync_api import expect

from clusterlab.classroom.sharing import lecture_file
from clusterlab.classroom.sharing.handout import handout_page
from clusterlab.classroom.sharing.lecture_file import Slide
from clusterlab.classroom.sharing.moments import find_moments, moment_page
from clusterlab.classroom.sharing.slides import Attack, Vote
from tests.classroom.test_lecture_keys import CRASH, NODE, Hall, slides
from tools.browser import browser

KEYS = {
    "next": ("PageDown", "PageDown"),
    "back": ("PageUp", "PageUp"),
    "discuss": ("в", "KeyD"),
    "again": ("к", "KeyR"),
    "blank": ("ю", "Period"),
    "choose": ("é", "Digit2"),
    "qr": ("q", "KeyQ"),
}
"""The `key` and the `code` of each command, on a clicker or a Russian or French keyboard."""
PRESS = """(presses) => presses.map(([key, code]) => {
  document.body.dispatchEvent(new KeyboardEvent("keydown", { key, code, bubbles: true }));
  const shown = (name) => document.querySelector(`.cl-screen ${name}:not([hidden])`);
  const chapters = shown(".cl-room-view")?.clusterView.chapters;
  const poll = (name) => Boolean(shown(".cl-screen-poll")?.querySelector(name));
  return [
    shown("h2").textContent,
    chapters?.chapters[chapters.index].text ?? "",
    document.querySelector(".cl-screen").dataset.blank === "true",
    poll(".cl-discuss"),
    poll("[data-correct]"),
  ];
})"""
PRESS_WHILE_MOVING = """() => Array.from({ length: 12 }, () => {
  document.body.dispatchEvent(new KeyboardEvent("keydown", { key: "PageDown", bubbles: true }));
  const chapters = document.querySelector(".cl-room-view:not([hidden])")?.clusterView.chapters;
  return [chapters?.index, Boolean(chapters?.travel)];
})"""


@pytest.mark.parametrize("slide", [NODE, CRASH])
def test_every_key_leads_to_the_frame_that_the_live_lecture_shows(tmp_path, slide):
    (moment,) = find_moments([slides()[slide]]).values()
    data = json.loads(re.findall('id="clusterlab-data">(.*)</script>', moment_page(moment))[0])
    hall, frame = Hall(tmp_path, moment.slides), data["frames"][0]
    for key in Random(0).choices(["next", "discuss", "again", "choose"], (9, 1, 1, 1), k=60):
        hall.press(key, option=1)
        if (target := frame["moves"].get("choose 1" if key == "choose" else key)) is not None:
            frame = data["frames"][target]
        saved, live = frame["state"], json.loads(json.dumps(hall.projector.state))
        assert {**saved["slide"], "body": data["bodies"][saved["slide"]["body"]]} == live["slide"]
        assert saved["question"] == live["question"]
        if live["scene"]:
            assert data["runs"][frame["run"]]["records"] == hall.projector.watch()["records"]
            assert frame["position"] == hall.projector.last("position")["position"]


def on_projector(hall):
    """What `PRESS` returns for a page."""
    state = hall.projector.state
    slide, question = state["slide"], state["question"] or {}
    invites = bool(question.get("open") and question["discuss"])
    caption = "" if slide["close_up"] else slide["caption"]
    is_revealed = question.get("correct") is not None
    return [slide["heading"], caption, state["blank"], invites, is_revealed]


@pytest.mark.browser
@pytest.mark.extra
def test_saved_pages_show_what_the_projector_shows(tmp_path):
    path, problems = tmp_path / "page.html", []
    with browser() as running:
        page = running.new_page(reduced_motion="reduce", viewport={"width": 1024, "height": 768})
        page.on("pageerror", lambda error: problems.append(error.message))
        page.on("console", lambda message: problems.append(message.text))
        page.on("request", lambda r: r.url.startswith("file:") or problems.append(r.url))
        for moment in find_moments([slides()[NODE], slides()[CRASH]]).values():
            path.write_bytes(moment_page(moment).encode())
            page.goto(path.as_uri())
            hall, expected = Hall(tmp_path, moment.slides), []
            keys = [*["next"] * 12, *["back"] * 12]
            keys += Random(0).choices([*KEYS], weights=(8, 4, 2, 1, 1, 1, 1), k=80)
            for key in keys:
                hall.press(key, option=1)
                expected.append(on_projector(hall))
            assert page.evaluate(PRESS, [KEYS[key] for key in keys]) == expected
            assert all(any(column) for column in zip(*expected, strict=True))

        # All presses happen within one frame, so no animation can end by itself.
        page.emulate_media(reduced_motion="no-preference")
        (moment,) = find_moments([slides()[NODE]]).values()
        path.write_bytes(moment_page(moment).encode())
        page.reload()
        states = page.evaluate(PRESS_WHILE_MOVING)
        interrupted = [(old, new) for old, new in pairwise(states) if old[1]]
        assert interrupted
        assert all(new == [old[0], False] for old, new in interrupted)
        page.emulate_media(reduced_motion="reduce")

        path.write_bytes(handout_page([slides()[CRASH]]).encode())
        page.goto(path.as_uri())
        expect(page.locator(".cl-run .cl-node")).to_have_count(6)
        expect(page.get_by_role("heading", name="Answer: B. 4")).to_be_visible()
    assert problems == []


def test_a_handout_has_every_outcome_but_no_notes_and_starts_no_attack():
    node = replace(slides()[NODE], notes="Secret")
    page = handout_page([Slide("Attack", "", "Secret", 0, Attack(pytest.fail, str)), node])
    text = page.partition("<script")[0].replace("&#x27;", "'")
    for option in node.content.options:
        assert option.outcome in text
        assert option.explanation in text
    assert "Secret" not in page


def test_names_are_unique_and_do_not_depend_on_the_order():
    headings = ["Quiz", "Quiz", "../Why? (2/3)", "Handout", "", "Кворум"]
    given = [Slide(h, "", "", 0, Vote(f"{n}?", options=["a", "b"])) for n, h in enumerate(headings)]
    names = list(find_moments(given))
    assert names == list(find_moments(given[::-1]))[::-1]
    assert [re.sub("-[0-9a-f]{4}$", "-*", name) for name in names] == [
        *("quiz-*", "quiz-*", "why-2-3", "handout-*", "4", "кворум")
    ]
    assert len(find_moments([given[0]] * 3)) == 3


@pytest.fixture
def talk(tmp_path, monkeypatch):
    """The path of a notebook with one question, in the current folder."""
    vote = "from clusterlab.classroom.sharing.slides import Vote\n"
    vote += "Vote('</script><b>', options=['x', 'y'], answer='B')"
    cells = [("markdown", "# Tags\n> Secret"), ("code", vote), ("markdown", "Because.\n> Secret")]
    cells.append(("markdown", "# Later"))
    path = tmp_path / "talk.ipynb"
    path.write_text(json.dumps({"cells": [{"cell_type": k, "source": s} for k, s in cells]}))
    monkeypatch.chdir(tmp_path)
    return path


def test_the_command_lists_and_saves_a_lecturers_own_question(talk, command):
    assert "tags Slide 1: Tags </script><b>" in command("lecture", talk.name, "--list")
    command("lecture", talk.name, "--save", "tags")
    command("lecture", talk.name, "--handout")
    for name in ("tags", "handout"):
        page = talk.with_name(f"talk-{name}.html").read_text("utf-8")
        assert ("Because." in page, "Later<" in page) == (True, name == "handout")
        assert not re.search("Secret|</script><b>", page)


def test_a_mistake_in_the_command_is_explained_and_changes_no_file(talk, command, monkeypatch):
    loaded = lecture_file.load_slides(talk)
    monkeypatch.setattr(lecture_file, "load_slides", lambda *_: loaded)
    talk.with_name("talk-tags.html").write_text("mine")
    before = {path: path.read_bytes() for path in talk.parent.glob("*.*")}
    for words, message in {
        "--save tag": "Did you mean tags?",
        "--save tags": "talk-tags.html already exists",
        "--handout -o talk.ipynb": "must end in .html",
        "--handout -o missing/new.html": "Cannot write the page",
        "-o new.html": "Add --handout or --save",
    }.items():
        assert message in command("lecture", talk.name, *words.split(), code=2)
    assert {path: path.read_bytes() for path in talk.parent.glob("*.*")} == before

"""The four lectures, and the commands that move through them."""

import json
from functools import cache
from itertools import accumulate, pairwise

import pytest
from playwright.sync_api import expect

from clusterlab.classroom import sharing
from clusterlab.classroom.sharing import lecture as giving
from clusterlab.classroom.sharing import lecture_file
from clusterlab.classroom.sharing.room import Room, stage_of
from clusterlab.classroom.sharing.slides import Attack, Vote
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.decisions import Decision
from clusterlab.real.ports import free_port
from clusterlab.sim import Simulation
from clusterlab.workspace import my_labs
from tests.browser import browser
from tests.classroom.pages import ScreenTab, Tab


@cache
def slides_of(name):
    return lecture_file.load_slides(lecture_file.built_in()[name], pytest.fail)


@pytest.fixture
def give(monkeypatch):
    """A function that starts a lecture in a room, and returns the lecturer's private page."""
    monkeypatch.setenv("CLUSTERLAB_ENGINE", "sim")
    monkeypatch.setattr(Simulation, "play", lambda *_: None)
    started = []

    def start(name, room=None):
        room = room or Room()
        lecture = giving.Lecture(slides_of(name), room)
        stage_of(room).screens.on_step = lecture.command
        started.append((room, lecture))
        return ScreenTab(room, is_private=True)

    yield start
    for room, lecture in started:
        room.close()
        lecture.stop()


def advance_to(desk, kind):
    while desk.state["slide"]["kind"] != kind:
        assert desk.state["lecture"]["next"]
        desk.send("next")


def open_vote(desk, heading):
    desk.send("jump", slide=desk.state["lecture"]["headings"].index(heading))
    advance_to(desk, "vote")


@pytest.mark.every_case
@pytest.mark.parametrize("name", ["failover", "cap", "paxos", "raft"])
def test_a_lecture_keeps_its_plan_and_its_secrets(give, name):
    slides = slides_of(name)
    *starts, end = accumulate((slide.minutes for slide in slides), initial=0)
    active = Vote | Decision | Attack
    asked = [at for at, s in zip(starts, slides, strict=True) if isinstance(s.content, active)]
    assert end == 50
    assert max(later - earlier for earlier, later in pairwise([0, *asked, end])) <= 7

    desk = give(name)
    projector, phone = ScreenTab(desk.room), Tab(desk.room, "a")
    phone.send("name", name="Zoe")
    while desk.state["lecture"]["next"]:
        kind, question = projector.state["slide"]["kind"], projector.state["question"]
        assert bool(question and question["explanation"]) == (kind == "answer")
        if kind == "vote" and projector.state["scene"]:  # the run's future stays on the server
            past = phone.watch()
            now = past["chapters"][phone.last("position")["position"]["chapter"]]
            assert json.loads(past["records"])[-1]["seq"] <= now["seq"]
        phone.send("vote", option=0)
        phone.send("kill", node="n1")
        desk.send("next")
    assert "Tickets sold" in projector.state["slide"]["body"]
    assert [note["text"] for note in phone.all("said")] == ["Zoe: kill n1"]
    assert [sum(poll.counts) for poll in desk.room.votes] == [1] * (len(asked) - 1)
    assert "Zoe" not in str(projector.received)
    for secret in ("'notes':", "'answer':"):
        assert [secret in str(tab.received) for tab in (desk, projector, phone)] == [1, 0, 0]


@pytest.mark.parametrize("by_hands", [False, True])
def test_the_class_sees_the_run_of_its_own_choice(give, by_hands):
    slide = next(slide for slide in slides_of("paxos") if slide.heading == "You are the proposer")
    for place, option in enumerate(slide.content.options):
        desk = give("paxos")
        open_vote(desk, slide.heading)
        if by_hands:
            desk.send("choose", option=place)
        else:
            Tab(desk.room, "a").send("vote", option=place)
        advance_to(desk, "answer")
        shown = desk.state["slide"].get("remark", "") + desk.state["question"]["explanation"]
        assert option.explanation in shown
        desk.send("back")
        assert option.outcome in desk.state["slide"]["caption"]


def test_the_lecturers_own_copy_is_used_and_never_replaced(tmp_path, monkeypatch):
    monkeypatch.setattr(my_labs, "_workspace_locations", lambda _: [tmp_path / "my-labs"])
    copy = lecture_file.copy_lecture("raft")
    copy.write_text(copy.read_text("utf-8").replace("Three roles", "Rollen"), "utf-8")
    assert lecture_file.copy_lecture("raft") == lecture_file.find_lecture("raft") == copy
    assert lecture_file.load_slides(copy)[1].heading == "Rollen"


@pytest.mark.parametrize(
    ("kind", "source", "message"),
    [
        ("code", "shop", "use a Demo or an Attack"),
        ("code", "input()", "EOFError"),
        ("code", "Vote('Why?', options=['a', 'b'], answer='C')", "letters A, B"),
        ("code", "Vote('09/partition', Demo(shop).caption('Hi'))", "doesn't show an answer"),
        ("code", "Demo(shop).caption('Down', 'n1: crashed')", "which is false"),
        ("code", "Vote('15/same-timeout', Demo(shop))", "no steps"),
        ("code", "shop.kill(", "SyntaxError"),
    ],
)
def test_a_mistake_in_a_lecture_names_its_cell(tmp_path, kind, source, message):
    setup = "from clusterlab import Cluster, Raft\n"
    setup += "from clusterlab.classroom.sharing.slides import *\n"
    setup += "shop = Cluster(Raft.group(3), engine='sim')"
    cells = [("code", setup), ("markdown", "# Title"), (kind, source)]
    path = tmp_path / "mine.ipynb"
    path.write_text(json.dumps({"cells": [{"cell_type": k, "source": s} for k, s in cells]}))
    with pytest.raises(ScenarioError, match=f"cell 3, after the heading 'Title'.*{message}"):
        lecture_file.load_slides(path)


@pytest.mark.browser
@pytest.mark.long
def test_a_clicker_leads_the_class_and_a_phone_survives_a_restart(give):
    address = sharing.Address(port=free_port(), code="otter-47")
    desk = give("raft", sharing.open_room(address))
    own = stage_of(desk.room).screens.teacher_link
    pages = ((own, 1366, 768), (f"{own}?screen", 1024, 768), (desk.room.link, 375, 667))
    with browser() as running:
        private, projector, phone = opened = [
            running.new_page(reduced_motion="reduce", viewport={"width": width, "height": height})
            for _, width, height in pages
        ]
        for page, (link, *_) in zip(opened, pages, strict=True):
            page.goto(link)
        open_vote(desk, "The leader crashes")
        phone.get_by_role("radio").first.click()
        expect(private.get_by_text("% are correct")).to_be_visible()
        expect(projector.get_by_text("1 of 1 voted")).to_be_visible()
        expect(projector.locator(".cl-votes").last).to_be_in_viewport(ratio=0.99)
        expect(phone.locator(".cl-node")).to_have_count(0)
        phone.get_by_text("Show the cluster").click()
        # A clicker's blank button and the key D, on a Russian keyboard.
        for key, code in (("и", "KeyB"), ("ю", "Period"), ("в", "KeyD")):
            projector.dispatch_event("body", "keydown", {"key": key, "code": code})
            expect(projector.locator('[data-blank="true"]')).to_have_count(int(code == "KeyB"))
        expect(phone.get_by_text("Convince a neighbor")).to_be_visible()
        for key in ("PageDown", "PageDown"):
            projector.keyboard.press(key)
        for page in opened:
            expect(page.locator('.cl-node[data-health="dead"]')).to_have_count(1)
        private.get_by_role("slider").press("Home")
        expect(phone.locator('.cl-node[data-health="dead"]')).to_have_count(0)

        desk.room.close()
        give("cap", sharing.open_room(address))
        expect(phone.get_by_role("heading", name="The CAP theorem")).to_be_visible()

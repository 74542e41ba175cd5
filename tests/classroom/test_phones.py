"""What the phones of a class say during a lecture, in a real browser."""

from contextlib import closing
from itertools import repeat

import pytest
from playwright.sync_api import expect

from clusterlab import Cluster, Raft
from clusterlab.classroom import sharing
from clusterlab.classroom.sharing.lecture import Lecture
from clusterlab.classroom.sharing.lecture_file import Slide
from clusterlab.classroom.sharing.room import stage_of
from clusterlab.classroom.sharing.slides import Attack, Vote
from tools.browser import LIMIT_MS, browser, wait_until

pytestmark = [pytest.mark.browser, pytest.mark.long]

PHONES = 6
TAP, WAIT = "Tap a node to kill or restart it.", "Wait for your teacher to return."
# A notice disappears by itself, so the page keeps a list of them.
KEEP_NOTICES = """() => {
  const notice = document.querySelector(".cl-room-notice");
  window.notices = [];
  const keep = () => notices.push(notice.textContent);
  new MutationObserver(keep).observe(notice, { childList: true });
}"""


class Hall:
    """A lecture of one slide and an ending, with the lecturer's page."""

    def __init__(self, room, chromium, content):
        self.room, self.chromium, self.stage = room, chromium, stage_of(room)
        slides = [Slide("First", "", "", 0, content), Slide("The end", "", "", 0)]
        self.lecture = Lecture(slides, room)
        self.stage.screens.on_step = self.lecture.command

    def open(self, link, width, height):
        size = {"width": width, "height": height}
        page = self.chromium.new_page(viewport=size, reduced_motion="reduce")
        page.set_default_timeout(LIMIT_MS)
        page.goto(link)
        page.evaluate(KEEP_NOTICES)
        return page

    def open_phone(self):
        return self.open(self.room.link, 360, 640)

    def open_desk(self):
        return self.open(self.stage.screens.teacher_link, 1280, 720)


@pytest.fixture
def give():
    halls = []
    with closing(sharing.open_room(sharing.Address())) as room, browser() as chromium:
        yield lambda content: halls.append(Hall(room, chromium, content)) or halls[-1]
        for hall in halls:
            hall.lecture.stop()


def attack():
    return Attack(lambda: Cluster(Raft.group(3), engine="sim", speed=0.2), str)


def expect_status(phones, texts):
    for phone, text in zip(phones, texts, strict=False):
        expect(phone.locator(".cl-room-said")).to_have_text(text)


def wait_for_notice(page, words):
    page.wait_for_function("(words) => notices.some((text) => text.includes(words))", arg=words)


def test_many_phones_tap_at_once_and_each_keeps_its_status(give):
    hall = give(attack())
    hall.stage.act_gap_s = 3600  # all taps are at once, however slow this machine is
    desk = hall.open_desk()
    expect(desk.locator('.cl-node[data-role="leader"]')).to_be_visible()
    desk.keyboard.press("Space")
    phones = [hall.open_phone() for _ in range(PHONES)]
    expect_status(phones, repeat(f"PausedYou have 3 faults left. {TAP}"))
    for phone in phones:
        expect(phone.locator(".cl-node")).to_have_count(3)
        expect(phone.locator('[data-do="play"]')).to_be_hidden()
    for number, phone in enumerate(phones):
        phone.locator(".cl-node").nth(number % 3).click()
    wait_until(desk, lambda: any(guest.acts for guest in hall.room.present), "a fault")
    left = [3 - guest.acts for guest in hall.room.present]
    assert sorted(left) == [2] + [3] * (PHONES - 1)
    for phone, count in zip(phones, left, strict=True):
        if count == 3:
            wait_for_notice(phone, "A fault has just happened")
        expect(phone.locator('.cl-node[data-health="dead"]')).to_have_count(1)

    def all_say(sign, advice):
        expect(desk.locator(".cl-clock-sign")).to_have_text(sign)
        expect_status(phones, [f"{sign}You have {n} faults left. {advice}" for n in left])

    all_say("Paused", TAP)
    desk.keyboard.press("ArrowLeft")
    all_say("In the past", WAIT)
    phones[0].locator(".cl-node").first.click()
    wait_for_notice(phones[0], "this is the past")
    all_say("In the past", WAIT)
    desk.keyboard.press("ArrowRight")
    all_say("Paused", TAP)
    expect(phones[0].get_by_text("this is the past")).to_be_hidden()

    phones[0].locator(".clusterlab-view").press("Home")
    for phone in phones[1:]:
        phone.get_by_text("Hide the cluster").click()
    for sign in ("Paused", "", "Paused"):
        advices = [TAP, *["Press “Attack the cluster”."] * (PHONES - 1)]
        statuses = zip(left, advices, strict=True)
        expect_status(
            phones, [f"{sign}You have {n} faults left. {advice}" for n, advice in statuses]
        )
        desk.keyboard.press("Space")
    phones[0].wait_for_function("!document.querySelector('.cl-room-view').clusterView.isInPast")


def test_a_later_slide_has_no_announcement_of_the_poll(give):
    hall = give(Vote("Why?", options=["a", "b"]))
    announcement = hall.open_phone().locator("main > .cl-spoken[aria-live]")
    expect(announcement).to_have_text("Question 1: Why?")
    hall.lecture.command({"do": "jump", "slide": 1})
    expect(announcement).to_be_empty()


def test_a_key_press_that_cannot_reach_the_room_is_reported(give):
    hall = give(Vote("Why?", options=["a", "b"]))
    desk = hall.open_desk()
    expect(desk.get_by_text("Only you see this")).to_be_visible()
    with desk.expect_websocket():  # the first attempt to reconnect
        hall.room.close()
    desk.keyboard.press("PageDown")
    wait_for_notice(desk, "wasn't connected")

"""Guided replays, counterexamples and `be_the_network`, in a real browser."""

import pytest
from playwright.sync_api import expect

from clusterlab.course.kubernetes_puzzles import bad_rollout
from clusterlab.notebook.own_puzzle import OwnPuzzle
from clusterlab.notebook.playing.attacks import find_attack
from clusterlab.replay.story import Story
from clusterlab.views import save_html
from clusterlab.views.feeds.lab_game_feed import position_message
from clusterlab.views.finding import ViolationDisplay
from clusterlab.views.page import replay_message
from tests.notebook.test_own_puzzle import Forgetful, desk_exercise
from tests.views.conftest import sample_run
from tests.views.test_accessibility import in_both_themes
from tests.views.test_browser import HOSTILE
from tests.views.test_finding import two_leaders
from tests.views.test_network_game import payment
from tests.views.test_traitor_game import post

pytestmark = pytest.mark.browser

CAPTION = ".cl-chaptertext"


@pytest.fixture(scope="module")
def report():
    return two_leaders()


@pytest.mark.long
def test_a_replay_waits_at_its_first_chapter_and_advances_one_per_click(show_page):
    trace = sample_run().trace
    trace.meta["chapters"] = [("leader", "{node} leads."), ("kill", HOSTILE), ("Bye", "Bye.")]
    screen = show_page(trace, start="chapter")
    caption = screen.page.locator(CAPTION)
    screen.wait(2000)
    expect(caption).to_have_text("n2 leads.")
    expect(screen.node("n2")).to_have_attribute("data-role", "leader")
    expect(screen.node("n4")).to_have_attribute("data-health", "up")
    screen.button("next-chapter").press("Enter")
    screen.wait(50)
    expect(caption).to_have_text("…")  # the crash hasn't happened yet
    screen.wait(2000)
    expect(caption).to_have_text(HOSTILE)
    expect(screen.node("n4")).to_have_attribute("data-health", "dead")
    screen.page.keyboard.press("<")
    screen.wait(50)
    expect(screen.node("n4")).to_have_attribute("data-health", "up")
    screen.page.keyboard.press("End")  # the caption follows other controls too
    screen.wait(50)
    expect(caption).to_have_text("Earlier, at 50 ms: Bye.")


@pytest.mark.long
def test_a_counterexample_opens_at_the_violation_and_replays_step_by_step(show_page, report):
    screen = show_page(report.trace, finding=ViolationDisplay.of(report))
    page, sentences = screen.page, report.story().sentences
    assert screen.js("view.cursor.seq") == len(report.trace) - 1
    for name, marked in (("n1", "true"), ("n2", "false"), ("n3", "true")):
        expect(screen.node(name)).to_have_attribute("data-contradicts", marked)
    expect(page.locator(CAPTION)).to_contain_text("ElectionSafety is violated")
    # The caption states the violation, and the logs are drawn, so nothing repeats either.
    expect(page.locator(".cl-storyhead:visible, .cl-violating:visible")).to_have_count(0)
    for sentence in sentences[:2]:
        screen.button("next-chapter").click()
        screen.wait(2000)
        expect(page.locator(CAPTION)).to_have_text(sentence.text)
    expect(page.locator('.cl-violating:visible, [data-contradicts="true"]')).to_have_count(0)
    screen.button("all-chapters").click()
    page.locator(".cl-verdict").click()
    screen.wait(50)
    expect(page.locator('[data-contradicts="true"]')).to_have_count(2)
    page.locator("[data-do=over]").select_option("violation")
    screen.js("view.goTo(0)")
    screen.button("step").click()
    assert screen.js("view.anchor") == len(report.trace) - 1


@pytest.mark.extra
def test_a_saved_counterexample_opens_at_the_violation_and_is_accessible(
    chromium, report, tmp_path
):
    page = chromium.new_page(offline=True, bypass_csp=True, viewport={"width": 450, "height": 900})
    page.goto(save_html(report, tmp_path / "found.html").as_uri())
    expect(page.locator('[data-contradicts="true"]')).to_have_count(2)
    assert not page.evaluate("document.querySelector('#clusterlab').clusterView.clock.moving")
    page.locator("[data-do=all-chapters]").click()
    assert in_both_themes(page) == []
    page.close()


@pytest.mark.long
def test_fields_that_are_not_drawn_are_listed_below_the_cluster_as_text(show_page):
    trace, state = sample_run().trace, {HOSTILE: {HOSTILE: HOSTILE}}
    finding = ViolationDisplay(HOSTILE, HOSTILE, len(trace) - 1, (HOSTILE,), Story((), ""), state)
    screen = show_page(trace, finding=finding)
    expect(screen.page.locator(".cl-scene ~ .cl-violating:visible td")).to_have_text(HOSTILE)
    expect(screen.page.locator(".cl-storyhead")).to_have_text(f"Violated: {HOSTILE}")
    expect(screen.page.locator("img")).to_have_count(0)


@pytest.mark.long
def test_a_game_is_played_to_its_goal_by_mouse_and_keyboard(show_page):
    game = payment(description=HOSTILE)
    screen = show_page(game.trace, message=position_message(game), paused=False, bypass_csp=True)
    page = screen.page

    def answer():
        (move,) = screen.sent
        game.request(move["action"], move["target"])
        screen.send_to_page({**position_message(game), "to": None})

    page.locator(".cl-marker").click()
    page.get_by_role("menuitem", name="Duplicate").click()
    answer()
    expect(page.locator(".cl-marker")).to_have_count(2)
    screen.node("shop").press("Enter")
    page.keyboard.press("Enter")
    answer()
    assert game.moves[-1].action == "fire"
    for _ in range(2):
        screen.button("deliver").first.press("Enter")
        answer()
    expect(page.locator(".cl-goal")).to_have_text(f"✓ Goal reached: {HOSTILE}")
    page.set_viewport_size({"width": 450, "height": 900})
    assert in_both_themes(page) == []
    page.keyboard.press("Control+z")
    answer()
    expect(page.locator(".cl-goal")).to_have_text(f"Goal: {HOSTILE}")


@pytest.mark.extra
def test_show_me_plays_on_until_it_has_won_and_the_learners_lines_appear(show_page):
    game = OwnPuzzle(desk_exercise(), Forgetful, find_attack(desk_exercise(), Forgetful))
    screen = show_page(game.trace, message=position_message(game), paused=False, bypass_csp=True)
    page = screen.page
    expect(screen.button("drop")).to_have_count(0)
    screen.button("show").click()
    while not game.reached:
        page.wait_for_function("window.clusterlab.channel.sent.some((m) => m.do === 'move')")
        for move in screen.sent:
            game.request(move["action"], move["target"])
            screen.send_to_page({**position_message(game), "to": None})
    expect(page.locator(".cl-ownlines")).to_contain_text("if self.owner == '':")
    expect(page.locator(".cl-gamehead")).to_have_attribute("data-reached", "false")  # not green
    expect(screen.button("show")).to_be_hidden()
    assert in_both_themes(page) == []


@pytest.mark.long
def test_a_traitor_edits_a_message_by_keyboard_and_the_lie_stays_text(show_page):
    game, lie = post(), "<img src=x onerror=alert(1)>"
    screen = show_page(game.trace, message=position_message(game), paused=False, bypass_csp=True)
    page = screen.page
    screen.button("edit").press("Enter")
    expect(page.get_by_label("count")).to_be_focused()
    page.get_by_label("note").fill(lie)
    screen.button("send").press("Enter")
    (move,) = screen.sent
    game.request(move["action"], move["target"], move["details"])
    screen.send_to_page({**position_message(game), "to": None})
    assert game.state("b")["got"][0].note == lie
    expect(page.get_by_label("note")).to_have_value(lie)
    assert in_both_themes(page) == []
    page.keyboard.press("Escape")
    page.get_by_text("Earlier messages").press("Enter")
    expect(page.locator(".cl-movetext").last).to_contain_text(lie)
    expect(page.locator(".cl-moves img")).to_have_count(0)


@pytest.mark.long
def test_a_blank_chooses_the_command_and_its_consequences_are_replayed(show_page):
    game = bad_rollout()
    screen = show_page(game.trace, message=position_message(game), paused=False, bypass_csp=True)
    page = screen.page

    def run(command):
        page.get_by_role("button", name=f"Run: {command}").press("Enter")
        (move,) = screen.sent
        game.request(move["action"], move["target"])
        screen.send_to_page({**position_message(game), "to": None})

    blank = page.get_by_label("SetProbe")
    blank.press("ArrowDown")
    expect(blank).to_be_focused()
    run("Turn the readiness probe on")
    run("Roll out version 2")
    expect(page.locator(".cl-goal")).to_contain_text("Goal missed")
    expect(page.locator(".cl-damage")).to_contain_text("too few pods")  # once the replay gets there
    expect(blank).to_have_value("on")
    assert in_both_themes(page) == []


def test_a_run_with_automatic_chapters_plays_from_the_first_one(show_page):
    trace = sample_run().trace
    screen = show_page(trace, message=replay_message(trace), start="play")
    assert screen.js("view.clock.playing && view.clock.shown >= 20")
    screen.wait(5000)
    expect(screen.page.locator(CAPTION)).to_have_text("Earlier, at 30 ms: n4 crashes.")

"""The game's page in a real browser, served as `clusterlab play` serves it."""

import re
from collections.abc import Iterator
from typing import Any

import pytest
from playwright.sync_api import expect

from clusterlab.course.game_levels import GAME
from tests.effort import sample
from tests.views.test_accessibility import serious_violations
from tools.browser import browser
from tools.game.player import LAPTOP, PHONE, Player, correct_fix, local_game, new_player

pytestmark = pytest.mark.browser

FIRST, SECOND = list(GAME.levels)[:2]


@pytest.fixture(scope="module")
def chromium() -> Iterator[Any]:
    with browser() as running:
        yield running


@pytest.fixture
def url() -> Iterator[str]:
    with local_game() as address:
        yield address


@pytest.fixture
def player(chromium: Any, url: str) -> Iterator[Player]:
    with new_player(chromium, url) as playing:
        yield playing


def attack_on(level: str, fix: str = "") -> list[str]:
    attack = GAME.solution(level, fix)
    assert attack
    return attack


@pytest.mark.long
def test_the_first_level_can_be_won_and_fixed_by_keyboard(player: Player) -> None:
    page = player.page

    def tab_to(selector: str) -> None:
        for _ in range(20):
            if page.locator(f"{selector}:focus-visible").count():
                return
            page.keyboard.press("Tab")
        pytest.fail(f"Tab never reaches {selector}")

    page.goto(player.url)
    player.wait_for_move(0)
    attack = attack_on(FIRST)
    for number, move in enumerate(attack, 1):
        tab_to(f'[data-move="{move}"]')
        page.keyboard.press("Enter")
        player.wait_for_move(number)
        sentence = GAME.play(FIRST, "", attack[:number])["sentence"]
        expect(page.get_by_role("status")).to_have_text(sentence)
        expect(page.locator(".pl-move:focus, h2:focus")).to_have_count(1)
    for selector in ('[data-do="fix"]', f'[data-fix="{correct_fix(FIRST)}"]'):
        tab_to(selector)
        page.keyboard.press("Enter")
    page.locator('[data-mode="watch"]').wait_for()
    page.keyboard.press("Escape")
    expect(player.sheet.get_by_role("img", name="3 of 3 stars")).to_be_visible()


@pytest.mark.long
def test_the_first_level_can_be_won_by_touch_and_stays_won(chromium: Any, url: str) -> None:
    with new_player(chromium, url, **PHONE) as player:
        player.page.goto(url)
        player.wait_for_move(0)
        assert player.covered() == []
        with player.page.expect_response("**/progress"):
            player.win(attack_on(FIRST))
        assert player.covered() == []
    with local_game() as restarted, new_player(chromium, restarted, **PHONE) as player:
        player.page.goto(restarted)
        tile = player.page.locator('.pl-tile[data-state="won"]')
        expect(tile.get_by_role("img", name="2 of 3 stars")).to_be_visible()


@pytest.mark.extra
@pytest.mark.parametrize("level", sample(GAME.levels))  # test_layout.py plays every level
def test_a_level_has_its_par_and_its_verdicts_on_screen(player: Player, level: str) -> None:
    attack, attacked = attack_on(level), ""
    player.open(level)
    expect(player.page.locator(".pl-corner")).to_have_text(f"0 moves par {len(attack)}")
    assert player.covered() == []
    for move in attack:
        player.move(move)
        assert player.covered() == [], move
    expect(player.sheet).to_contain_text(GAME.levels[level].name)
    expect(player.sheet).to_contain_text(f"par {len(attack)} No shorter attack exists.")
    for fix in GAME.levels[level].fixes:
        verdict = GAME.try_fix(level, fix.id, attack, attacked)["verdict"]
        assert player.try_fix(fix.id) == verdict["kind"]
        expect(player.sheet).to_contain_text(verdict["sentence"])
        if verdict["kind"] != "broken":
            expect(player.sheet).to_contain_text(verdict["job"])
            player.press(player.sheet.get_by_text("How do we know"))
            expect(player.sheet.get_by_text(verdict["bounds"])).to_be_visible()
        assert player.covered() == [], fix.id
        if verdict["kind"] == "broken" and not verdict["attack_works"]:
            attack, attacked = attack_on(level, fix.id), fix.id
            player.do("break")
            player.wait_for_move(0)
            player.win(attack)
            expect(player.sheet).to_contain_text(f"par {len(attack)} No shorter attack exists.")


@pytest.mark.extra
def test_no_label_is_covered_on_a_phone(chromium: Any, url: str) -> None:
    problems = {}
    with new_player(chromium, url, **PHONE) as player:
        for level in sample(GAME.levels):
            player.open(level)
            problems[level, "start"] = player.covered()
            for move in attack_on(level):
                player.move(move)
                problems[level, move] = player.covered()
            player.try_fix(correct_fix(level))  # some fixes add servers
            problems[level, "fixed"] = player.covered()
        player.do("levels")
        problems["map", ""] = player.covered()
        # The check itself can fail.
        player.page.add_style_tag(content=".pl-tile b { white-space: nowrap; font-size: 80px }")
        assert player.covered()
    assert {where: found for where, found in problems.items() if found} == {}


@pytest.mark.long
def test_undo_rewind_hints_and_the_back_button(player: Player) -> None:
    page, attack = player.page, attack_on(SECOND)
    player.open(SECOND)
    for hint in GAME.levels[SECOND].hints:
        player.do("hint")
        expect(player.sentence).to_have_text(hint)
    page.keyboard.press("h")
    expect(page.locator(".pl-hinted:visible")).to_have_attribute("data-move", attack[0])
    player.move(attack[0])
    player.move(attack[1])
    player.do("undo")
    player.wait_for_move(1)
    page.get_by_title("Go to move 2").click()
    player.wait_for_move(2)
    player.do("levels")
    page.locator(".pl-map").wait_for()
    page.go_back()
    player.wait_for_move(2)
    page.reload()
    player.wait_for_move(2)
    player.do("restart")
    player.wait_for_move(0)
    board = page.locator(".pl-board").bounding_box()
    middle = board["x"] + board["width"] / 2
    page.mouse.move(middle, board["y"] + 5)  # draw the partition
    page.mouse.down()
    page.mouse.move(middle, board["y"] + board["height"] - 5, steps=3)
    page.mouse.up()
    expect(page.locator('.pl-wall[data-shown="true"]')).to_be_attached()


@pytest.mark.long
def test_a_dead_end_is_announced_only_after_the_player_has_tried(player: Player) -> None:
    player.open("generals")
    player.move("bribe-the-commander")
    expect(player.sentence).to_have_text("The commander now works for you.")
    player.move("lie-the-commander-ada-attack")
    player.move("lie-the-commander-bob-retreat")
    expect(player.sentence).to_contain_text("You can't win from here")


@pytest.mark.extra
def test_a_copied_link_replays_the_attack_with_motion(chromium: Any, player: Player) -> None:
    player.page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    player.open(SECOND)
    player.win(attack_on(SECOND))
    fix_button = player.sheet.locator('[data-do="fix"]')
    fix_button.hover()  # waits until the sheet has settled
    before = fix_button.bounding_box()
    player.do("share")
    expect(player.sheet).to_contain_text("Copied")
    assert fix_button.bounding_box() == pytest.approx(before, abs=1)
    link = player.page.evaluate("navigator.clipboard.readText()")
    with new_player(chromium, player.url, reduced_motion="no-preference") as friend:
        friend.page.goto(link)
        friend.page.locator(".pl-flier").first.wait_for(state="attached")
        expect(friend.sheet).to_contain_text(GAME.levels[SECOND].name)
        friend.do("try")
        friend.wait_for_move(0)
        for damaged in (link[:-3], f"{friend.url}#/replay/<b>", link + "x" * 20_000):
            friend.page.goto(damaged)
            expect(friend.page.get_by_role("heading")).to_have_text("This link can't be replayed.")
            friend.do("levels")


@pytest.mark.long
def test_a_fix_has_hints_of_its_own(player: Player) -> None:
    player.open("retry")
    player.do("hint")
    player.win(attack_on("retry"))
    player.try_fix("memory")
    player.do("break")
    player.wait_for_move(0)
    player.do("hint")
    expect(player.sentence).to_contain_text("What does it remember afterward?")


@pytest.mark.extra
def test_a_puzzle_leads_to_a_challenge_and_to_the_end_of_its_chapter(
    chromium: Any, url: str
) -> None:
    attack = attack_on("clean-start")
    with new_player(chromium, url, **PHONE) as player:
        page = player.page
        page.goto(f"{url}#/level/4A).")
        expect(page.get_by_role("dialog", name="Rules")).to_contain_text("A server that restarts")
        player.wait_for_board()
        expect(page.locator(".pl-kicker")).to_contain_text("Puzzle 4AFailover and split brain")
        player.move("bob-Buy")
        for move in ("cut-east", "ada-Buy", "heal"):
            player.move(move)
        expect(player.sentence).not_to_contain_text("win")
        for _ in range(4):
            player.do("hint")
        expect(player.sentence).to_contain_text("Undo your last")
        player.do("restart")
        player.wait_for_move(0)
        player.move(attack[0])
        position = page.url
        player.win(attack[1:])
        won = page.url
        player.do("challenge")
        dare = page.locator(".pl-share input").input_value()
        assert dare.endswith(
            f"7 moves in Puzzle 4A of Break the cluster: {url}#/challenge/clean-start/7"
        )
        player.try_fix("keep")
        player.press(player.sheet.get_by_text("What changed in the Python"))
        expect(player.sheet.locator("del")).to_contain_text("self.log[:self.final]")
        player.do("next")
        expect(page.locator(".pl-ending")).to_contain_text(
            "1 of 5 clusters and earned 3 of 15 stars"
        )
        page.goto(f"{url}#/ending")
        player.do("share")
        expect(page.locator(".pl-share input")).to_have_value(re.compile("I broke 1 of 28"))
    with new_player(chromium, url) as friend:
        friend.page.goto(dare.split()[-1] + "!")
        expect(friend.sentence).to_contain_text("Can you match your friend's 7")
        friend.win(attack)
        expect(friend.sheet).to_contain_text("You matched your friend's 7")
        friend.page.goto(position)
        friend.wait_for_move(1)
        friend.page.goto(won)
        friend.page.locator('[data-mode="watch"]').wait_for()


@pytest.mark.long
def test_a_chapter_opens_with_a_replay_and_cap_has_a_second_job(player: Player) -> None:
    page = player.page
    page.goto(f"{player.url}#/level/9")
    expect(page.get_by_role("heading", level=1)).to_have_text("How Raft works")
    player.wait_for_board()
    expect(page.locator(".pl-kicker")).to_contain_text("Level 9 of 22")
    player.open("cap")
    player.win(attack_on("cap"))
    player.try_fix("warn")
    player.do("second")
    for fix, words in (("warn", "Wrong for this job"), ("wait", "Right for this job")):
        player.press(page.locator(f'[data-fix="{fix}"]'))
        expect(player.sheet).to_contain_text(words)
        player.do("fix")


@pytest.mark.extra(except_for=["phone"])
@pytest.mark.long
@pytest.mark.parametrize("device", [LAPTOP, PHONE], ids=["laptop", "phone"])
def test_the_sandbox_elects_a_leader_that_can_be_crashed(
    chromium: Any, url: str, device: dict[str, Any]
) -> None:
    with new_player(chromium, url, **device) as player:
        page = player.page
        page.goto(f"{url}#/sandbox")
        player.do("speed")
        leader = page.locator('[data-node][data-leads="true"]').get_attribute("data-node")
        player.do("pause")
        player.disrupt("crash", str(leader))
        expect(page.locator(f'.cl-node[data-node="{leader}"]')).to_have_attribute(
            "data-health", "dead"
        )
        player.do("pause")
        expect(page.locator('[data-node][data-leads="true"]')).to_be_visible()


@pytest.mark.long
def test_the_sandbox_labels_an_election_while_time_runs(player: Player) -> None:
    page = player.page
    page.goto(f"{player.url}#/sandbox")
    expect(player.sentence).to_contain_text("n4 times out")
    expect(page.locator(".cl-stage")).to_contain_text("Vote for me")
    expect(player.sentence).to_contain_text("The servers reply")
    expect(player.sentence).to_contain_text("is elected leader")


@pytest.mark.long
def test_the_main_path_skips_a_puzzle_and_offers_it(player: Player) -> None:
    page = player.page
    for level in list(GAME.levels)[:4]:
        player.open(level)
        with page.expect_response("**/progress"):
            player.win(attack_on(level))
    player.do("fix")
    expect(page.locator('[data-do="puzzle"]')).to_have_attribute("href", "#/level/clean-start")
    player.do("next")
    expect(page.locator(".pl-ending")).to_contain_text("Puzzle 4A (hard)")
    page.goto(f"{player.url}#/ending")
    expect(page.locator('[data-do="next"]')).to_have_text("Play Level 5")
    player.do("levels")
    expect(page.locator('[data-do="continue"]')).to_have_text("Play Level 5")


@pytest.mark.parametrize("height", [520, 664, 844])  # the site's headline leaves about 520 of 664
def test_a_first_win_can_be_shared_on_a_phone_without_scrolling(
    chromium: Any, url: str, height: int
) -> None:
    phone = {**PHONE, "viewport": {"width": 390, "height": height}}
    with new_player(chromium, url, **phone) as player:
        player.page.goto(url)
        player.wait_for_move(0)
        player.win(attack_on(FIRST))
        for name in ("fix", "challenge", "share"):
            expect(player.sheet.locator(f'[data-do="{name}"]')).to_be_in_viewport(ratio=1)
        player.do("share")
        expect(player.sheet.get_by_role("textbox")).to_be_in_viewport(ratio=1)


@pytest.mark.long
def test_a_flaw_is_switched_on_broken_rewound_and_shared(chromium: Any, player: Player) -> None:
    page = player.page
    page.goto(f"{player.url}#/sandbox")
    player.do("flaws")
    expect(player.sheet.locator("input:enabled")).to_have_count(len(GAME.flaws))
    player.sheet.locator('input[value="double-vote"]').check()
    player.do("close")
    player.do("pause")
    player.press(player.button_for("sides"))
    for name in ("n2", "n4", "Ada"):
        player.sheet.get_by_label(name).check()
    player.do("split")
    expect(player.sentence).to_have_text("A partition cuts off n2, n4 and Ada.")
    player.do("undo")
    expect(page.locator(".cl-wall")).to_have_count(0)
    page.get_by_role("slider").press("Home")
    expect(page.locator(".pl-corner")).to_have_text("0.0 s")
    player.disrupt("timeout", "n1")
    page.locator('.cl-node[data-node="n1"]').press("ArrowDown")
    page.keyboard.press("Enter")
    page.locator('[data-move="timeout-n2"]').press("Enter")
    player.do("pause")
    expect(player.sheet).to_contain_text("have both won")
    damage = player.sheet.locator("h2").text_content()
    player.do("copy")
    link = player.sheet.get_by_role("textbox").input_value()
    page.reload()
    expect(player.sheet.locator("h2")).to_have_text(damage)
    with new_player(chromium, player.url, **PHONE) as friend:
        friend.page.goto(link)
        expect(friend.sheet.locator("h2")).to_have_text(damage)
        friend.do("close")
        friend.disrupt("crash", "n1")
        expect(friend.sentence).to_have_text("n1 crashes.")
        friend.page.goto(link[:-1])
        expect(friend.page.get_by_role("heading")).to_have_text("This link can't be replayed.")
        friend.do("restart")
        expect(friend.page.locator(".cl-node")).to_have_count(7)


@pytest.mark.extra(except_for=["dark"])
@pytest.mark.long
@pytest.mark.parametrize("theme", ["light", "dark"])
def test_the_screens_have_no_serious_accessibility_fault(
    chromium: Any, url: str, theme: str
) -> None:
    with new_player(chromium, url, color_scheme=theme, bypass_csp=True) as player:
        player.open("lag")
        first, *rest = attack_on("lag")
        player.move(first)
        found = serious_violations(player.page)
        player.win(rest)
        found += serious_violations(player.page)
        player.page.goto(f"{url}#/sandbox")
        player.page.locator(".cl-node").first.wait_for()
        player.do("pause")
        found += serious_violations(player.page)
        player.do("flaws")
        found += serious_violations(player.page)
        player.do("levels")
        assert found + serious_violations(player.page) == []

"""On a phone and on a laptop, a level keeps one layout in which everything can be seen."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import expect

from clusterlab.course.game_levels import GAME
from tests.game.sandbox_attacks import LINKS
from tools.browser import browser
from tools.game.player import Player, local_game, new_player

pytestmark = [pytest.mark.browser, pytest.mark.long]

SCREENS = {"phone": (390, 664), "sideways": (844, 340), "laptop": (1366, 768)}
PARTS = 3
TALL_BAR = ".site-bar { height: 56px !important }"
CHEAP_PAINT = "*, ::before { box-shadow: none !important; background-image: none !important }"
IN_SIGHT = Path(__file__).with_name("in_sight.js").read_text(encoding="utf-8")
# Playwright's own clicks would take most of the time. `in_sight.js` checks that they could succeed.
HELPERS = """
  const find = (selector) => [...document.querySelectorAll(selector)].find((b) => b.offsetWidth);
  async function until(isDone) {
    for (const end = Date.now() + 60_000; !isDone(); await new Promise((go) => setTimeout(go, 2)))
      if (Date.now() > end) throw new Error(`never true: ${isDone}`);
  }
  const hasPlayed = (moves) => find(`[data-mode="play"][data-moves="${moves}"]`);
"""
OPEN = f"""async (level) => {{{HELPERS}
  const before = find("main");
  location.hash = `#/level/${{level}}`;
  await until(() => !before.isConnected && (find('[data-do="leave"]')?.click(), hasPlayed(0)));
  find('[data-do="close-rules"]')?.click();
}}"""
# Offering the fixes may scroll the screen, so this scrolls it back.
CHOICES_IN_SIGHT = """() => {
  const choices = [...document.querySelectorAll(".pl-choice")];
  const isInSight = choices.every((one) => one.getBoundingClientRect().bottom <= innerHeight + 1);
  document.querySelector(".pl-screen").scrollTop = 0;
  return isInSight;
}"""
MOVE = f"""async ([move, number]) => {{{HELPERS}
  if (!find(`[data-move="${{move}}"]`)) find(`[data-opens~="${{move}}"]`).click();
  find(`[data-move="${{move}}"]`).click();
  await until(() => hasPlayed(number));
}}"""


@pytest.fixture(scope="module")
def one_page() -> Iterator[Player]:
    with (
        browser() as chromium,
        local_game() as url,
        new_player(chromium, url, bypass_csp=True) as player,
    ):
        player.page.goto(f"{url}#/levels")
        player.page.add_style_tag(content=TALL_BAR + CHEAP_PAINT)
        yield player


@pytest.fixture(params=SCREENS)
def player(request: pytest.FixtureRequest, one_page: Player) -> Player:
    width, height = SCREENS[request.param]
    one_page.page.set_viewport_size({"width": width, "height": height})
    return one_page


def open_level(player: Player, level: str) -> None:
    player.page.evaluate(OPEN, level)


class Inspector:
    """Collects what is wrong with the screens of one level."""

    def __init__(self, player: Player) -> None:
        self.player = player
        self.layout: Any = None
        self.problems: list[str] = []

    def look(self, moment: str) -> None:
        found = self.player.covered()
        seen = self.player.page.evaluate(IN_SIGHT)
        found += seen["problems"]
        if self.layout not in (None, seen["layout"]):
            found.append(f"the layout has changed from {self.layout} to {seen['layout']}")
        self.layout = seen["layout"]
        self.problems += [f"{moment}: {problem}" for problem in found]


@pytest.mark.extra
@pytest.mark.parametrize("part", range(PARTS))
def test_every_position_of_every_shortest_attack(player: Player, part: int) -> None:
    problems = []
    for level in list(GAME.levels)[part::PARTS]:
        inspector = Inspector(player)
        open_level(player, level)
        inspector.look(f"{level}, start")
        for number, move in enumerate(GAME.solution(level) or (), 1):
            player.page.evaluate(MOVE, [move, number])
            inspector.look(f"{level}, move {number}")
        player.sheet.locator('[data-do="fix"]').dispatch_event("click")
        if not player.page.evaluate(CHOICES_IN_SIGHT):
            inspector.problems.append(f"{level}: a fix is out of sight")
        inspector.look(f"{level}, fixes")
        problems += inspector.problems
    assert not problems, "\n".join(problems)


@pytest.mark.extra
def test_the_sandbox_running_stopped_and_broken(player: Player) -> None:
    page, inspector = player.page, Inspector(player)
    page.goto(f"{player.url}#/levels")  # the page may still be at the next address
    page.goto(f"{player.url}#/sandbox/{LINKS['double-vote']}")
    expect(page.locator('[data-node][data-leads="true"]').first).to_be_visible()
    inspector.look("running")
    expect(player.sheet).to_contain_text("Two leaders")
    inspector.look("broken")
    player.do("flaws")
    inspector.look("flaws")
    player.do("close")
    assert page.locator(".pl-envelope").count() > 4
    inspector.look("stopped")
    player.disrupt("crash", "n3")
    player.disrupt("partition", "n4")
    expect(player.sentence).to_contain_text("cuts off n4")
    inspector.look("disrupted")
    assert not inspector.problems, "\n".join(inspector.problems)


def test_flying_messages_stay_on_a_phones_screen(one_page: Player) -> None:
    page = one_page.page
    page.set_viewport_size({"width": 390, "height": 664})
    one_page.open("split-brain")
    page.emulate_media(reduced_motion="no-preference")
    one_page.press(one_page.button_for("ada-Buy"))
    edges = page.locator(".pl-flier:has(span)").first.evaluate(
        """(flier) => [0, 0.5, 0.99].map((part) => {
          const [animation] = flier.getAnimations();
          animation.currentTime = part * animation.effect.getTiming().duration;
          return [flier.getBoundingClientRect().left, flier.getBoundingClientRect().right];
        })"""
    )
    page.emulate_media(reduced_motion="reduce")
    assert all(0 <= left < right <= 390 for left, right in edges)


def test_the_inspector_notices_a_covered_node_and_a_moved_one(one_page: Player) -> None:
    one_page.page.set_viewport_size({"width": 390, "height": 664})
    inspector = Inspector(one_page)
    one_page.open("split-brain")
    inspector.look("before")
    one_page.page.locator('[data-node="ada"]').evaluate("ada => ada.style.translate = '-90px 0'")
    inspector.look("after")
    assert "after: Ada is out of sight" in inspector.problems
    assert "layout has changed" in inspector.problems[-1]

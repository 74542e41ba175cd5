"""How soon the game on the site can be played, and how quickly it responds in Pyodide."""

from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from clusterlab.course.game_levels import GAME
from tools.bench.machine import BenchPlan
from tools.bench.results import Section
from tools.browser import LIMIT_MS, browser
from tools.website.server import served
from website import game
from website.paths import WORK

NETWORK = {
    "offline": False,
    "latency": 40,
    "downloadThroughput": 10e6 / 8,
    "uploadThroughput": 10e6 / 8,
}
# A response lasts from the click until the new position has been drawn.
WATCH = """window.responses = [];
let clickedAt = null;
const afterDrawing = (action) => requestAnimationFrame(() => setTimeout(action));
addEventListener("click", (event) => {
  if (event.target.closest("[data-move]")) clickedAt = event.timeStamp;
}, true);
new MutationObserver(() => {
  if (!document.querySelector('[data-mode="play"][data-moves]')) return;
  afterDrawing(() => { window.playableAt ??= performance.now(); });
  const started = clickedAt;
  if (started !== null) afterDrawing(() => responses.push(performance.now() - started));
  clickedAt = null;
}).observe(document, { subtree: true, attributeFilter: ["data-mode", "data-moves"] });"""


def measure(plan: BenchPlan) -> Section:
    """Build the game, open it with an empty cache, and play the shortest attack on each level."""
    section = Section("The game on the site")
    if section.skip_if_missing("playwright"):
        return section
    with TemporaryDirectory() as folder:
        plan.on_progress("building the game")
        WORK.mkdir(exist_ok=True)
        game.build_page(Path(folder))
        game.build_python(Path(folder), WORK)
        with served(Path(folder)) as address, browser() as chromium:
            starts = plan.interleave(
                "the game",
                1 if plan.quick else 5,
                {"first visit": lambda: _first_move_s(chromium, address)},
            )
            plan.on_progress("playing every level")
            responses = _responses_ms(chromium, address)
    section.add("first possible move at 10 Mbit/s", "s", starts["first visit"], target="≤ 2")
    section.add("response to a move in Pyodide", "ms", responses)
    section.add("slowest response to a move in Pyodide", "ms", max(responses), target="≤ 100")
    section.notes.append(
        "The cache is empty, a round trip takes 40 ms, and the server doesn't compress. "
        "A response lasts from the click until the new position is drawn, with reduced motion."
    )
    return section


def _first_move_s(chromium: Any, address: str) -> float:
    with chromium.new_context() as context:
        page = context.new_page()
        page.add_init_script(WATCH)
        devtools = context.new_cdp_session(page)
        devtools.send("Network.enable")
        devtools.send("Network.emulateNetworkConditions", NETWORK)
        page.goto(address)
        return float(page.wait_for_function("window.playableAt").json_value()) / 1000


def _responses_ms(chromium: Any, address: str) -> list[float]:
    from tools.game.player import new_player  # it needs Playwright

    with new_player(chromium, f"{address}/") as player:
        page = player.page
        page.add_init_script(WATCH)
        page.route("**/responses.json", lambda route: route.abort())  # so that Python answers
        page.goto(f"{address}/#/sandbox")
        page.locator("[data-python=ready]").wait_for(timeout=LIMIT_MS)
        for level in list(GAME.levels)[1:]:  # the first level's responses are part of the page
            player.open(level)
            player.win(GAME.solution(level))
        return list(page.evaluate("responses"))

"""Checks of the game on the built site. `visit.py` runs them with the site's other checks."""

import json
from pathlib import Path
from typing import Any

from playwright.sync_api import Page, expect

from clusterlab.course.game_levels import GAME
from tests.game.sandbox_attacks import OUTCOMES
from tools.game.player import Player, correct_fix

ASK_PYTHON = """async (requests) => {
  const worker = new Worker("game.mjs", { type: "module" });
  const responses = [];
  for (const request of requests) worker.postMessage(JSON.stringify(request));
  await new Promise((resolve, reject) => {
    worker.onmessage = ({ data }) => {
      if (data.failed) reject(new Error("Python could not be loaded"));
      if (data.response && responses.push(data.response) === requests.length) resolve();
    };
  });
  worker.terminate();
  return responses;
}"""


def check_game(page: Page, address: str) -> None:
    """Win the first level without a request for Python, and the last one once it can be loaded."""
    first, *_, last = GAME.levels
    page.emulate_media(reduced_motion="reduce")
    page.context.route("**/play/game.zip", lambda route: route.abort())
    requests: list[str] = []
    page.context.on("request", lambda request: requests.append(request.url))
    player = Player(page, f"{address}/")
    page.goto(address)
    player.wait_for_move(0)
    player.win(GAME.solution(first))
    assert player.try_fix(correct_fix(first)) == "correct"
    expect(player.sheet.get_by_role("link", name="lab")).to_have_attribute(
        "href", f"{GAME.levels[first].lab['folder']}.html"
    )
    assert not [url for url in requests if url.endswith("/game.mjs")]

    player.open(last)
    attack = GAME.solution(last) or []
    player.press(player.button_for(attack[0]))
    expect(player.sentence).to_contain_text("could not be loaded")
    page.context.unroute("**/play/game.zip")
    player.win(attack)
    page.goto(f"{address}/#/sandbox")
    expect(page.locator('[data-node][data-leads="true"]')).to_be_visible()


def check_game_progress(page: Page, address: str) -> None:
    """Find the results of `check_game` through an old link, and move them with a backup."""
    page.goto(f"{address}/index.html#course-map")
    expect(page).to_have_url(f"{address}/course.html#course-map")
    line, words = page.locator("#game-progress"), f"2 of {len(GAME.levels)} levels, and fixed 1"
    expect(line).to_contain_text(words)
    with page.expect_download() as backup:
        page.get_by_role("button", name="Download a backup").click()
    page.evaluate("localStorage.removeItem('clusterlab-game')")
    page.reload()
    expect(line).to_contain_text("short levels")
    page.locator("#restore").set_input_files(Path(backup.value.path()))
    expect(line).to_contain_text(words)
    page.get_by_role("link", name='Play "Break the cluster"').click()
    expect(page.locator('.pl-tile[data-state="won"]')).to_have_count(2)


def check_precomputed_responses(page: Page, address: str) -> None:
    """Compare the precomputed responses, the attacks and the sandbox's links with Pyodide's."""
    page.goto(address)
    settings = json.loads(page.locator("#clusterlab-data").text_content() or "")
    page.goto(f"{address}/{settings['morePrecomputed']}")  # a page without a Python of its own
    expected = settings["precomputed"] | page.request.get(page.url).json()
    requests: list[dict[str, Any]] = []
    for key in expected:
        kind, level, fix, moves = key.split(":")
        played = moves.split(".") if moves else []
        requests.append({"type": kind, "level": level, "fix": fix, "moves": played, "hint": True})
    for level in GAME.levels:
        request = {"type": "play", "level": level, "moves": GAME.solution(level)}
        requests.append(request)
        expected[level] = json.loads(GAME.respond_json(json.dumps(request)))
    for link in OUTCOMES:
        request = {"type": "sandbox", "session": "", "link": link, "seek_ms": 10**6}
        requests.append(request)
        expected[link] = json.loads(GAME.respond_json(json.dumps(request)))
    responses = page.evaluate(ASK_PYTHON, requests)
    for (key, response), text in zip(expected.items(), responses, strict=True):
        assert json.loads(text) == response, f"Pyodide's response for {key} differs"


CHECKS = (check_game, check_game_progress, check_precomputed_responses)

"""Take the game's screenshots for the README and the manual."""

import os
import re
import shutil
import sys
from io import BytesIO
from pathlib import Path
from tempfile import TemporaryDirectory

from PIL import Image

from clusterlab.course.game_levels import GAME
from clusterlab.workspace import progress
from tools.browser import browser
from tools.game.player import Player, local_game, new_player
from tools.screenshots.state import FOLDER
from website.paths import HERE
from website.topics import TOPICS

LEVEL = "split-brain"
STILLS = FOLDER / "steps"
STILL = re.compile(r"!\[(.*)\]\(images/steps/([\w-]+)-(\d+)\.png\)")
STILL_STYLE = """.pl-game { background: #f3f1ec !important }
.pl-explainer > footer, .pl-tools { display: none !important }"""
COLORS = 96
SETTLE_MS = 1_100
"""With reduced motion, a view adapts to its size within two frames of half a second."""


def wanted_stills() -> list[tuple[str, str, str]]:
    """The text, the explainer or "level", and the number of each still on a ten-minute page."""
    pages = (FOLDER.parent / f"{topic}.md" for topic in TOPICS)
    return [still for page in pages for still in STILL.findall(page.read_text(encoding="utf-8"))]


def take_still(player: Player, name: str, number: str) -> None:
    page = player.page
    is_level = name == "level"
    page.goto("about:blank")
    page.set_viewport_size({"width": 960, "height": 520})
    page.goto(f"{player.url}#/level/{number}" if is_level else f"{player.url}#/opening/{name}")
    if is_level:
        player.wait_for_board()
    embedded = (HERE / "front" / "embedded.css").read_text(encoding="utf-8")
    page.add_style_tag(content=embedded + STILL_STYLE)
    if not is_level:
        page.get_by_title(f"Go to step {number}").dispatch_event("click")
    page.wait_for_timeout(SETTLE_MS)
    image = Image.open(BytesIO(page.screenshot(animations="disabled"))).convert("RGB")
    small = image.quantize(COLORS, Image.Quantize.FASTOCTREE, dither=Image.Dither.NONE)
    small.save(STILLS / f"{name}-{number}.png", optimize=True)


def main() -> None:
    shutil.rmtree(STILLS, ignore_errors=True)
    STILLS.mkdir()
    with TemporaryDirectory() as folder, local_game() as url, browser() as chromium:
        os.environ[progress.VARIABLE] = str(Path(folder) / progress.FILE)
        with new_player(chromium, url) as player:
            player.open(LEVEL)
            player.win(GAME.solution(LEVEL))
            player.page.mouse.move(0, 0)
            player.page.screenshot(path=FOLDER / "game.png")
            for _, name, number in wanted_stills():
                take_still(player, name, number)
    sys.stdout.write(f"{FOLDER / 'game.png'}\n{STILLS}\n")


if __name__ == "__main__":
    main()

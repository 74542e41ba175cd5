"""Plays the game in a browser by real clicks, for tests, benchmarks and screenshots."""

import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from playwright.sync_api import Browser, Locator, Page, expect

from clusterlab.course.game_levels import GAME
from clusterlab.game.server import open_server

LAPTOP: dict[str, Any] = {"viewport": {"width": 1366, "height": 768}}
PHONE: dict[str, Any] = {
    "viewport": {"width": 390, "height": 844},
    "has_touch": True,
    "is_mobile": True,
}
COVERED = (Path(__file__).parent / "covered.js").read_text(encoding="utf-8")


def correct_fix(level: str) -> str:
    """The ID of a fix that works."""
    fixes = (fix.id for fix in GAME.levels[level].fixes)
    return next(
        fix for fix in fixes if GAME.try_fix(level, fix, [])["verdict"]["kind"] == "correct"
    )


@contextmanager
def local_game() -> Iterator[str]:
    """Run the server of `clusterlab play` for the duration of the context, and yield its URL."""
    with open_server(GAME, 0) as server:
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        try:
            yield server.url
        finally:
            server.shutdown()


@contextmanager
def new_player(chromium: Browser, url: str, **options: Any) -> Iterator[Player]:
    """A player in a new browser profile, by default with reduced motion. Script errors fail."""
    context = chromium.new_context(**{**LAPTOP, "reduced_motion": "reduce", **options})
    errors: list[str] = []
    try:
        page = context.new_page()
        page.on("pageerror", lambda error: errors.append(str(error.stack)))
        yield Player(page, url, by_touch=options.get("has_touch", False))
    finally:
        context.close()
        assert not errors, errors


class Player:
    """Uses the game's page as a person would. Each action waits for its result."""

    def __init__(self, page: Page, url: str, *, by_touch: bool = False) -> None:
        self.page, self.url, self.by_touch = page, url, by_touch
        self.sheet = page.locator(".pl-sheet")
        self.sentence = page.locator(".pl-sentence")

    def press(self, target: Locator) -> None:
        """Click or tap an element."""
        if self.by_touch:
            target.tap()
        else:
            target.click()

    def do(self, action: str) -> None:
        """Press a button that isn't a move, such as "undo"."""
        self.press(self.page.locator(f'[data-do="{action}"]:visible'))

    def open(self, level: str) -> None:
        """Start a level."""
        self.page.goto(f"{self.url}#/levels")
        self.press(self.page.locator(f'.pl-tile[href="#/level/{level}"]'))
        self.wait_for_board()

    def wait_for_board(self) -> None:
        """Skip a level's opening, close its rules, and wait until the first move is possible."""
        self.page.locator('[data-step], [data-mode="play"][data-moves="0"]').wait_for()
        if self.page.locator("[data-step]").count():
            self.do("leave")
        self.wait_for_move(0)
        if self.page.locator(".pl-rules[open]").count():
            self.do("close-rules")

    def wait_for_move(self, number: int) -> None:
        """Wait until the board shows the position after this many moves."""
        self.page.locator(f'[data-mode="play"][data-moves="{number}"]').wait_for()

    def button_for(self, move: str) -> Locator:
        """Return a move's button, after opening its menu if it is in one."""
        button = self.page.locator(f'[data-move="{move}"]:visible')
        if not button.count():
            self.press(self.page.locator(f'[data-opens~="{move}"]'))
        return button

    def disrupt(self, kind: str, node: str) -> None:
        """Make a move from a server's menu in the sandbox."""
        self.press(self.page.locator(f'.cl-node[data-node="{node}"]'))
        self.press(self.page.locator(f'[data-move="{kind}-{node}"]'))

    def move(self, move: str) -> None:
        """Make a move."""
        before = int(self.page.locator(".pl-screen").get_attribute("data-moves") or 0)
        self.press(self.button_for(move))
        self.wait_for_move(before + 1)

    def win(self, moves: Sequence[str] | None) -> None:
        """Make moves that must end in a win."""
        assert moves
        for move in moves:
            self.move(move)
        expect(self.sheet).to_contain_text("You broke")

    def try_fix(self, fix: str) -> str | None:
        """Choose a fix after a win, skip the replay, and return the kind of the verdict."""
        self.do("fix")
        self.press(self.page.locator(f'[data-fix="{fix}"]'))
        self.page.locator('[data-mode="watch"]').wait_for()
        self.page.keyboard.press("Escape")
        return self.sheet.locator("> .pl-badge").get_attribute("data-verdict")

    def covered(self) -> list[str]:
        """Return a sentence for each label that is cut off or covered."""
        problems: list[str] = self.page.evaluate(COVERED)
        return problems

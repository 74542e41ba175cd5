"""Play a game in a browser with the mouse."""

from typing import Any

from playwright.sync_api import Locator, expect

from tools.labs.solution_steps import AUTOPLAY, Click, clicks_of


class GameControls:
    """The buttons of one game's view."""

    def __init__(self, root: Locator) -> None:
        self.root = root

    def position(self) -> dict[str, Any]:
        """Return the position that the view shows."""
        return dict(self.root.locator(".cl-moves").evaluate("list => list.game.position"))

    def play(self, step: str) -> None:
        """Make the moves of one step of a solution, and wait for each answer."""
        if step == AUTOPLAY:
            self.root.locator("[data-do=autoplay]").click()
            expect(self.root.locator("[data-do=autoplay]")).to_be_hidden(timeout=60_000)
            return
        for click in clicks_of(step, self.position):
            moves = self.position()["moves"] + (-1 if click.action == "undo" else 1)
            self.click(click)
            expect(self.root.locator(".cl-gamehead .cl-counter")).to_contain_text(f"{moves} move")

    def click(self, click: Click) -> None:
        """Press the buttons that make a move."""
        action, target, details = click
        if action in ("kill", "restart"):
            self.root.locator(f'.cl-node[data-node="{target}"]').click()
            self.root.page.get_by_role("menuitem", name=action.capitalize()).click()
        elif action == "fire":
            self.root.locator(f'[data-timer="{target}"]').click()
        elif action == "wait":
            self.root.locator("[data-do=wait]").click()
        elif action == "undo":
            self.root.locator("[data-do=undo-move]").click()
        elif action == "run":
            self.fill_in(target).locator("[data-do=run]").click()
        elif details:
            if len(self.position()["traitors"]) > 1:
                self.root.get_by_label("Sender").select_option(details["src"])
            self.fill_in(target).get_by_role("button", name=f"to {details['dst']}").click()
        else:
            self.root.locator(f'li[data-message="{target}"] [data-do={action}]').click()

    def fill_in(self, number: int | str) -> Locator:
        """Fill in the blanks that make a sentence say this message, and return its row."""
        for place, fill_in in enumerate(self.position()["fill_ins"]):
            for version in fill_in["versions"]:
                if version["number"] == number:
                    row = self.root.locator(".cl-fillin").nth(place)
                    parts = zip(fill_in["parts"], version["options"], strict=True)
                    for blank, option in enumerate(o for part, o in parts if len(part) > 1):
                        row.locator("select").nth(blank).select_option(option)
                    return row
        raise AssertionError(f"No sentence says message {number}.")

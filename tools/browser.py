"""The headless Chromium or Chrome for tests, benchmarks and screenshots."""

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from clusterlab.cli.system_checks import BROWSERS, first_on_path

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page, Playwright

SHELL = "chromium-headless-shell"
"""Chromium without its user interface, which opens pages in a third of the time."""
MACOS_CHROME = Path("/Applications/Google Chrome.app/Contents/MacOS/Google Chrome")
ARGUMENTS = [
    "--headless",
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
]
MISSING = f"no Chromium or Chrome was found: install one (on Debian: apt install {SHELL})."

LIMIT_MS = 90_000
"""The limit for every wait in a browser; large enough for a busy machine."""

FRAMES = """async (count) => {
  for (let frame = 0; frame < count; frame++) await new Promise(requestAnimationFrame);
}"""

_running: list[Playwright] = []


def find_browser() -> str | None:
    """The path of a usable browser; None if there is none."""
    on_path = first_on_path((SHELL, *BROWSERS))
    return str(MACOS_CHROME) if on_path is None and MACOS_CHROME.exists() else on_path


@contextmanager
def browser(*arguments: str) -> "Iterator[Browser]":
    """A context with a headless browser; exits if none is installed."""
    path = find_browser()
    if path is None:
        sys.exit(MISSING)
    with one_playwright() as playwright:
        running = playwright.chromium.launch(executable_path=path, args=[*ARGUMENTS, *arguments])
        try:
            yield running
        finally:
            running.close()


@contextmanager
def one_playwright() -> "Iterator[Playwright]":
    """A context with the running Playwright, or with a new one, since only one can run."""
    if _running:
        yield _running[0]
        return
    from playwright.sync_api import expect, sync_playwright

    expect.set_options(timeout=LIMIT_MS)

    with sync_playwright() as playwright:
        _running.append(playwright)
        try:
            yield playwright
        finally:
            _running.clear()


def wait_for_frames(page: "Page", count: int) -> None:
    """Wait until the page has drawn this many frames, however long that takes on this machine."""
    page.evaluate(FRAMES, count)


def wait_until(page: "Page", condition: Callable[[], object], description: str) -> None:
    """Wait until a condition holds, while the page's events go on reaching their handlers."""
    deadline = time.monotonic() + LIMIT_MS / 1000
    while not condition():
        assert time.monotonic() < deadline, f"waited {LIMIT_MS // 1000} s for {description}"
        page.wait_for_timeout(100)

"""The course map's backup controls with the site's own scripts, which need no built site."""

import json
from base64 import b64decode
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from playwright.sync_api import Browser, Page

from tools.game.player import new_player
from website.paths import HERE, ROOT

STORED = ROOT / "tests" / "releases" / "003345263" / "site" / "my-labs.json"
"""Has lab 14 with a passed exercise, a won level, a solved challenge and a solved incident."""
URL, SCRIPTS = "http://localhost/", HERE / "sphinx" / "static"
HTML = """
<button id="backup">Download</button><input type="file" id="restore"><div id="backup-status"></div>
<script type="module" src="backup.js"></script>
"""
NO_MAP = "export function showProgress() {}"


def released_lab(path: str) -> Path:
    """The lab that the site offers under a path in my-labs."""
    return ROOT / "labs" / path.rpartition("my-labs/")[2]


class BackupPage:
    """Restores and downloads backups, each of which maps paths to files."""

    def __init__(self, page: Page) -> None:
        self.page = page

    def restore(self, files: dict[str, Any]) -> str:
        """Restore a backup, and return what the page says about it."""
        self.page.reload()
        content = json.dumps(files).encode()
        self.page.locator("#restore").set_input_files(
            {"name": "my-labs.json", "mimeType": "application/json", "buffer": content}
        )
        self.page.locator("#backup-status p").wait_for()
        report = self.page.locator("#backup-status").inner_text()
        assert "has been restored" in report, report
        return report

    def download(self) -> dict[str, Any]:
        """Return a backup of everything in the browser."""
        with self.page.expect_download() as download:
            self.page.locator("#backup").click()
        files: dict[str, Any] = json.loads(Path(download.value.path()).read_bytes())
        return files

    @staticmethod
    def text_of(file: dict[str, Any]) -> str:
        """Return the text of a file in a backup."""
        content: str = file["content"]
        return b64decode(content).decode() if file["format"] == "base64" else content


@contextmanager
def backup_page(chromium: Browser) -> Iterator[BackupPage]:
    """Open the page in a new browser profile, in which no lab has run."""
    with new_player(chromium, URL) as visitor:
        page = visitor.page
        page.route(URL, lambda route: route.fulfill(body=HTML, content_type="text/html"))
        page.route("**/*.js", lambda r: r.fulfill(path=SCRIPTS / r.request.url.removeprefix(URL)))
        page.route(
            "**/progress.js", lambda r: r.fulfill(body=NO_MAP, content_type="text/javascript")
        )
        page.route("**/run/files/**", lambda r: r.fulfill(path=released_lab(r.request.url)))
        page.goto(URL)
        yield BackupPage(page)

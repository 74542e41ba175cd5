"""Take the pictures of docs/teach.md, and the site's preview picture."""

import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from playwright.sync_api import Browser, expect

from clusterlab import Client, Cluster, Raft, counting_writes, share
from tools.browser import browser
from tools.screenshots.state import FOLDER
from tools.website.server import served
from website.game import build_page
from website.manual import write_sample_exam
from website.paths import ROOT

VOTES = (0, 2, 1, 0, 1, 3, 1, 2, 1, 0, 1, 1, 2, 1, 0, 1, 1, 3, 2, 1)
"""The options that an imaginary class chooses."""


def poll(chromium: Browser) -> None:
    with Cluster(Raft.group(5), engine="sim") as cluster:
        cluster.add_client(Client("writer", servers=cluster.servers, workload=counting_writes("x")))
        cluster.run_until_leader()
        cluster.run(300)
        room = share(cluster, speed=0.01)
        try:
            room.ask("00/leader-dies")
            for number, vote in enumerate(VOTES):
                room.enter(str(number), lambda _: None).vote = vote
            page = chromium.new_page(
                viewport={"width": 1100, "height": 520}, reduced_motion="reduce"
            )
            page.goto(room.link)
            page.get_by_role("radio").first.wait_for()
            room.close_vote()
            expect(page.locator(".cl-votes b").first).to_have_text(str(VOTES.count(0)))
            page.locator('[data-node][data-role="leader"]').wait_for()
            page.evaluate("document.activeElement.blur()")
            page.screenshot(path=FOLDER / "poll.png")
            page.close()
        finally:
            room.close()


def grade_report(chromium: Browser, folder: Path) -> None:
    """Grade lab 14 with an acceptor that breaks its promises, and show the student's report."""
    right = (ROOT / "solutions/14_paxos/14_paxos.ipynb").read_text(encoding="utf-8")
    wrong = right.replace("may_accept = m.ballot >= self.promised", "may_accept = True")
    assert wrong != right
    (folder / "submissions").mkdir()
    (folder / "submissions" / "Ann.ipynb").write_text(wrong, encoding="utf-8")
    command = [sys.executable, "-m", "clusterlab", "grade", "submissions", "--lab", "14"]
    subprocess.run(command, cwd=folder, check=True, stdout=subprocess.DEVNULL)
    page = chromium.new_page(viewport={"width": 1000, "height": 800})
    page.goto((folder / "graded" / "index.html").as_uri())
    page.get_by_role("link", name="Ann").first.click()
    page.wait_for_load_state()
    page.screenshot(path=FOLDER / "grade-report.png")


def exam(chromium: Browser, folder: Path) -> None:
    write_sample_exam(folder / "exam")
    page = chromium.new_page(viewport={"width": 900, "height": 620})
    page.goto((folder / "exam" / "students" / "exam-1.html").as_uri())
    page.screenshot(path=FOLDER / "exam.png")


def preview(chromium: Browser, folder: Path) -> None:
    build_page(folder / "site")
    with served(folder / "site") as address:
        page = chromium.new_page(viewport={"width": 1280, "height": 670}, reduced_motion="reduce")
        page.goto(address)
        page.locator("#clusterlab [data-node]").first.wait_for()
        page.screenshot(path=FOLDER / "preview.png")
        page.close()


def main() -> None:
    with TemporaryDirectory() as folder, browser() as chromium:
        poll(chromium)
        for take in (grade_report, exam, preview):
            take(chromium, Path(folder))


if __name__ == "__main__":
    main()

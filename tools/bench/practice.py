"""How soon the practice page shows its first question and problem, and can run a design."""

import threading
import time
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from clusterlab._entrances import PREPARE
from tools.bench.machine import BenchPlan
from tools.bench.results import Section
from tools.browser import LIMIT_MS, browser
from tools.website.server import Handler, served
from website import game
from website.paths import WORK

BYTES_PER_S = 10e6 / 8
ROUND_TRIP_S = 0.04
CHUNK_BYTES = 16_384
VISITS = {
    "first interview question": ("interview", "[data-action=done]", "≤ 2"),
    "first problem": ("problem", "[data-action=check]", "≤ 2"),
    "design ready to run": ("design/short-links", "[data-ready] .cm-content", "≤ 20"),
}
"""The route of each measurement, the element that ends it, and its target."""
WATCH = """const timer = setInterval(() => {
  if (!document.querySelector("%s")) return;
  clearInterval(timer);
  const note = () => { document.body.dataset.shownMs = performance.now(); };
  requestAnimationFrame(() => setTimeout(note));
}, 10);"""


class SlowHandler(Handler):
    """Shares one slow link among all requests. A page's own throttling would miss its worker's."""

    lock = threading.Lock()
    free_at_s = 0.0

    def send_head(self) -> Any:
        """Wait for a round trip."""
        time.sleep(ROUND_TRIP_S)
        return super().send_head()

    def copyfile(self, source: Any, outputfile: Any) -> None:
        """Send each chunk when the link would have carried it."""
        while chunk := source.read(CHUNK_BYTES):
            with self.lock:
                # The link doesn't stand idle while this thread oversleeps a little.
                start_s = max(SlowHandler.free_at_s, time.monotonic() - ROUND_TRIP_S / 2)
                due_s = SlowHandler.free_at_s = start_s + len(chunk) / BYTES_PER_S
            time.sleep(max(0, due_s - time.monotonic()))
            outputfile.write(chunk)


def measure(plan: BenchPlan) -> Section:
    """Build the page, and open three of its routes with an empty cache."""
    section = Section("The practice page")
    if section.skip_if_missing("playwright"):
        return section
    with TemporaryDirectory() as folder:
        plan.on_progress("building the practice page")
        WORK.mkdir(exist_ok=True)
        game.build_page(Path(folder))
        game.build_python(Path(folder), WORK)
        with served(Path(folder), SlowHandler) as address, browser() as chromium:
            visits = {
                what: partial(_shown_s, chromium, f"{address}/{PREPARE.page}#/{route}", selector)
                for what, (route, selector, _) in VISITS.items()
            }
            times = plan.interleave("the practice page", 1 if plan.quick else 3, visits)
    for what, (_, _, target) in VISITS.items():
        section.add(f"{what} at 10 Mbit/s", "s", times[what], target=target)
    section.notes.append(
        "The cache is empty, a round trip takes 40 ms, and the server doesn't compress. "
        "A design is ready when the editor is there and Python has imported the simulator."
    )
    return section


def _shown_s(chromium: Any, url: str, selector: str) -> float:
    with chromium.new_context() as context:
        page = context.new_page()
        page.add_init_script(WATCH % selector)
        page.goto(url)
        body = page.locator("[data-shown-ms]")
        return float(body.get_attribute("data-shown-ms", timeout=LIMIT_MS)) / 1000

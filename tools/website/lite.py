"""Checks of how JupyterLite starts and looks. `visit.py` runs them with the site's other checks."""

import re

from playwright.sync_api import Page, expect

from tools.game.player import LAPTOP
from tools.website.server import Handler

DOWNLOAD_LIMIT_MB = 40
"""Until the first leader appears, with an empty cache and a server that doesn't compress."""
LARGEST_LABS = ("02_time_and_order", "04_failure_detection")
LAB_00 = "run/lab/index.html?path=my-labs/00_start_here/00_start_here.ipynb"
CODE_CELL = ".jp-NotebookPanel:not(.lm-mod-hidden) .jp-CodeCell"
LEADER = '[data-node][data-role="leader"]'
HOLD_SESSION = """{
  const released = new Promise((resolve) => { window.releaseSession = resolve; });
  const timer = setInterval(() => {
    const sessions = window.jupyterapp?.serviceManager.sessions;
    if (!sessions) return;
    clearInterval(timer);
    const { startNew } = sessions;
    sessions.startNew = (...options) => released.then(() => startNew.apply(sessions, options));
  });
}"""
RECORD_PROGRESS = """window.progressShown = [];
addEventListener("DOMContentLoaded", () => {
  const bar = document.querySelector("#python-status progress");
  new MutationObserver(() => progressShown.push(bar.value)).observe(bar, { attributes: true });
});"""
WRAPPED_LINES = """(lines) => lines
  .filter((line) => line.offsetHeight > 1.5 * parseFloat(getComputedStyle(line).lineHeight))
  .map((line) => line.textContent)"""
IS_RESTORED = """((prelude) => new Promise((resolve, reject) => {
  const python = "import sys, time; time.sleep(0.01); 'clusterlab' in sys.modules";
  const script = `${prelude}
    const { startPython } = await import("${new URL("pyodide.mjs", location)}");
    const restored = await startPython().then((one) => one.runPython("${python}")).catch(String);
    postMessage({ restored });`;
  const url = URL.createObjectURL(new Blob([script], { type: "text/javascript" }));
  const worker = new Worker(url, { type: "module" });
  worker.onmessage = ({ data }) => "restored" in data && resolve(data.restored);
  worker.onerror = ({ message }) => reject(new Error(message));
}))"""
"""JavaScript for `PYTHON_FOLDER` that tells whether Python starts from the memory snapshot."""
PYTHON_FOLDER = "run/static/pyodide/"
LIKE_IOS = """delete WebAssembly.Suspending;
Object.defineProperty(navigator, "userAgent", { value: "iPhone Safari" });"""


def check_early_run(page: Page, address: str) -> None:
    """Run two cells before the notebook has a kernel, and see them run in order once it has.

    The cache is empty, so this also checks the size of a first visit's download.
    """
    page.context.new_cdp_session(page).send("Network.clearBrowserCache")
    sent_before = Handler.sent
    page.set_viewport_size(LAPTOP["viewport"])
    page.add_init_script(HOLD_SESSION)
    page.add_init_script(RECORD_PROGRESS)
    page.goto(f"{address}/{LAB_00}")
    prompts = page.locator(f"{CODE_CELL} .jp-InputPrompt")
    for number in range(2):
        prompts.nth(number).click()
        page.keyboard.press("Control+Enter")
        expect(prompts.nth(number)).to_have_text("[*]:")
    page.evaluate("releaseSession()")
    for number in range(2):
        expect(prompts.nth(number)).to_have_text(f"[{number + 1}]:")
    expect(page.locator("#python-status")).to_be_hidden()
    shown = page.evaluate("progressShown")
    assert len({value for value in shown if 0 < value < 1}) > 5, f"the progress bar shows {shown}"

    page.locator(f".clusterlab-side {LEADER}").first.wait_for()
    _check_download(Handler.sent - sent_before)
    expect(page.locator("#filebrowser")).to_be_hidden()
    for cell in page.locator(CODE_CELL).all():
        cell.scroll_into_view_if_needed()
        lines = cell.locator(".cm-line")
        lines.first.wait_for()
        assert lines.evaluate_all(WRAPPED_LINES) == [], "code wraps beside the cluster"


def check_largest_downloads(page: Page, address: str) -> None:
    """Run the first cell of the labs that need the most to start, with an empty cache."""
    for lab in LARGEST_LABS:
        page.context.new_cdp_session(page).send("Network.clearBrowserCache")
        sent_before = Handler.sent
        page.goto(f"{address}/run/lab/index.html?path=my-labs/{lab}/{lab}.ipynb")
        expect(page.locator(".lm-TabBar-tab.jp-mod-current")).to_have_text(f"{lab}.ipynb")
        prompt = page.locator(f"{CODE_CELL} .jp-InputPrompt").first
        prompt.click()
        page.keyboard.press("Control+Enter")
        expect(prompt).to_have_text("[1]:")
        _check_download(Handler.sent - sent_before)


def _check_download(sent_bytes: int) -> None:
    sent_mb = sent_bytes / 1e6
    assert sent_mb <= DOWNLOAD_LIMIT_MB, f"{sent_mb:.1f} MB; defer more in website/archives.py"
    assert sent_mb > 0.75 * DOWNLOAD_LIMIT_MB, f"only {sent_mb:.1f} MB; was the cache empty?"


def check_look(page: Page, address: str) -> None:
    """Check the name, the mark and the theme, and follow the links back to the site."""

    def expect_theme(name: str) -> None:
        expect(page.locator("body")).to_have_attribute("data-jp-theme-name", f"JupyterLab {name}")
        page.locator("#jupyterlab-splash").wait_for(state="detached")

    def choose(item: str) -> None:
        for name in ("Settings", "Theme", item):
            page.locator(".lm-MenuBar-item, .lm-Menu-item").get_by_text(name, exact=True).click()

    page.emulate_media(color_scheme="dark")
    page.goto(f"{address}/{LAB_00}")
    expect_theme("Dark")
    expect(page).to_have_title(re.compile("clusterlab$"))
    icons = page.locator("link[rel=icon]").evaluate_all("(all) => all.map((one) => one.href)")
    assert set(icons) == {f"{address}/run/mark.svg"}
    assert page.request.get(icons[0]).ok
    page.emulate_media(color_scheme="light")
    expect_theme("Light")
    choose("JupyterLab Dark")
    expect_theme("Dark")
    page.get_by_role("link", name="Course map", exact=True).click()
    expect(page).to_have_url(f"{address}/course.html")

    page.goto(f"{address}/{LAB_00}")
    expect_theme("Dark")
    choose("Synchronize with System Settings")
    expect_theme("Light")
    page.get_by_role("link", name="front page").click()
    expect(page).to_have_url(re.compile(re.escape(f"{address}/index.html")))


def check_snapshot_on_ios(page: Page, address: str) -> None:
    """Restore the memory snapshot with the code that Pyodide uses on iOS."""
    page.goto(f"{address}/{PYTHON_FOLDER}")
    assert page.evaluate(IS_RESTORED, LIKE_IOS) is True


CHECKS = (check_early_run, check_largest_downloads, check_look, check_snapshot_on_ios)

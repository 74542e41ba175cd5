"""Test the built site in a browser without network access: `make site ARGS=--try`.

A request to any other host fails the test. With lab numbers, as in ARGS="--try 02 13", those labs
are run from top to bottom instead. The checks that need no browser are in `test_pages.py`.
"""

import json
import re
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from itertools import cycle
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import psutil
from playwright.sync_api import BrowserContext, Locator, Page, ViewportSize, expect

from clusterlab._runtime.background import NO_PROCESSES
from tools.browser import ARGUMENTS, find_browser, one_playwright
from tools.labs.jupyter import run_all
from tools.labs.notebooks import critical_path_example, path_of
from tools.labs.shop_steps import buy_tickets
from tools.website import board, game, lite, navigation, practice
from tools.website.backup_page import STORED
from tools.website.server import Handler, refusing, served
from website.lab_pages import NEEDS_PROCESSES

Check = Callable[[Page, str], None]

SMOKE_LAB = "14"
"""The lab whose recording the checks look at."""
COURSE_MAP = "course.html"
LIMIT_MS = 120_000
SAVED_MS = 120_000
WHOLE_LAB_MS = 600_000
LAB_14 = "run/lab/index.html?path=my-labs/14_paxos/14_paxos.ipynb"
NOTEBOOK = ".jp-NotebookPanel:not(.lm-mod-hidden) .jp-Notebook"
"""The notebook in front."""
BROKEN_IMAGES = "(images) => images.filter((one) => !one.naturalWidth).map((one) => one.alt)"
ANSWER = """from clusterlab import Acceptor, check_exercise
from clusterlab.protocols.paxos import Accepted, Promise, Proposal

class MyAcceptor(Acceptor):
    def on_prepare(self, src, m):
        if m.ballot > self.promised:
            self.promised = m.ballot
            self.send(src, Promise(m.ballot, self.accepted))

    def on_accept(self, src, m):
        if {condition}:
            self.promised = max(self.promised, m.ballot)
            self.accepted = Proposal(m.ballot, m.value)
            self.broadcast(Accepted(m.ballot, m.value), self.learners)

check_exercise("14/acceptor", MyAcceptor)
"""
WRONG, RIGHT = "True", "m.ballot >= self.promised"
LONG_SEARCH = "from clusterlab.exercises.running import in_place; in_place.SEARCH_S = 60\n"
"""On a busy machine, the usual search may end before it has found a counterexample."""
ENDLESS = "all(True for _ in iter(int, 1))"
STEP_DOWN = """from clusterlab import Raft, check_exercise, progress, run_answer

class Mine(Raft):
    def handle_higher_term(self, term):
        {body}

check_exercise("15/step-down", Mine)
"""
STEPS_DOWN = (
    "self.current_term, self.voted_for, self.leader_id = term, None, None; self.become_follower()"
)
WAITING = """import random, time
from clusterlab import Cluster, Raft

cluster = Cluster(Raft.group(3))
cluster.put("x", "kept")
time.sleep(0.1)
print("x is", cluster.get("x"), "and", random.random())
"""
SCREEN: ViewportSize = {"width": 1400, "height": 1100}
PHONE: ViewportSize = {"width": 390, "height": 800}
WIDE = "[...document.querySelectorAll('.jp-Notebook')].some((one) => one.offsetWidth > 250)"
BLOCKED = """Object.defineProperty(window, "localStorage", { get() {
  throw new DOMException("Access is denied for this document.", "SecurityError");
} })"""
NOT_MOUNTED = "will NOT be synced"
"""What JupyterLite logs when it creates a kernel before its service worker is registered."""
STALL_REGISTRATION = """if (new URLSearchParams(location.search).has("stall")) {
  // JupyterLite makes one of these two calls first. It never gets a reply, as if the machine hung.
  const name = navigator.serviceWorker.controller ? "getRegistration" : "register";
  navigator.serviceWorker[name] = () => {
    delete navigator.serviceWorker[name];
    return new Promise(() => {});
  };
}"""
NO_SERVICE_WORKER = "delete Navigator.prototype.serviceWorker"
DISK_FULL = """{
  const put = IDBObjectStore.prototype.put;
  IDBObjectStore.prototype.put = function (value, key) {
    const refused = window.diskIsFull && key.endsWith(".jsonl");
    if (refused) throw new DOMException("", "QuotaExceededError");
    return put.call(this, value, key);
  };
}"""
TYPE_WHILE_SAVING = """async () => {
  const { context, model } = jupyterapp.shell.currentWidget;
  const cell = model.sharedModel.addCell({ cell_type: "code" });
  const { contents } = jupyterapp.serviceManager;
  const { save } = contents;
  contents.save = (...args) => {
    contents.save = save;
    cell.source = "# typed during a save";
    return save.apply(contents, args);
  };
  await context.save();
}"""
SLOW_AUTOSAVE = """async () => {
  const { context, model } = jupyterapp.shell.currentWidget;
  const { contents } = jupyterapp.serviceManager;
  const [{ save }, set] = [contents, window.setTimeout.bind(window)];
  const sleep = (ms) => new Promise((resolve) => set(resolve, ms));
  const reaches = (wanted) =>
    new Promise((resolve) => context.saveState.connect((_, now) => now === wanted && resolve()));
  let waitMs;
  window.setTimeout = (call, ms, ...rest) => {
    if (String(call).includes("_isConnectedCallback")) waitMs = ms;
    return set(call, ms, ...rest);
  };
  contents.save = (...args) => sleep(1000).then(() => save.apply(contents, args));
  model.sharedModel.addCell({ cell_type: "code" });
  await reaches("started");
  const startedAt = Date.now();
  await reaches("completed");
  await sleep(0);
  contents.save = save;
  return [Date.now() - startedAt, waitMs];
}"""
"""Returns how long a slow autosave takes, and how long JupyterLab then waits before the next."""
FINALE = "my-labs/33_your_own_raft"
EDIT_FILE = """async ([path, text]) => {
  const editor = await jupyterapp.commands.execute("docmanager:open", { path });
  await editor.context.ready;
  editor.context.model.sharedModel.setSource(text);
  await editor.context.save();
  editor.dispose();
}"""
ADD_RECORD = """from clusterlab.workspace import progress as saved
print("records found:", len(saved.every("passed")))
saved.note("passed", "14/acceptor")
print("finished", "saving")
"""
EXTRA_CHECKS = (game.check_precomputed_responses, lite.check_largest_downloads, lite.check_look)
KEPT = re.compile(r"x is kept and 0\.\d+")


@contextmanager
def offline_browser(address: str) -> Iterator[BrowserContext]:
    """Start a browser with persistent storage that can reach only the site."""
    alone = "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"
    asked: set[str] = set()
    with TemporaryDirectory() as folder, one_playwright() as playwright:
        context = playwright.chromium.launch_persistent_context(
            folder, executable_path=find_browser(), args=[*ARGUMENTS, alone], viewport=SCREEN
        )
        context.on("request", lambda request: asked.add(request.url))
        try:
            yield context
        finally:
            context.close()
    external = {url for url in asked if not url.startswith((address, "data:", "blob:"))}
    assert not external, f"the site requested URLs on other hosts: {external}"


def check_lab_page(page: Page, address: str) -> None:
    """Open the page of lab 14 from the map, and check that a recorded run plays."""
    page.goto(f"{address}/{COURSE_MAP}")
    started = time.monotonic()
    page.get_by_role("link", name="14 Paxos", exact=True).click()
    expect(page.get_by_role("heading", name=re.compile("Lab 14.*Paxos"))).to_be_visible()
    report("the page of lab 14 can be read", started)
    assert "BEGIN SOLUTION" not in page.content()
    page.locator("iframe").first.scroll_into_view_if_needed()
    player = page.frame_locator("iframe").first
    time_shown = player.get_by_role("slider").first
    # The run is short, and may have played to its end already. So play it a second time.
    expect(time_shown).to_have_value("1000", timeout=LIMIT_MS)
    time_shown.fill("0")
    expect(time_shown).to_have_value("0")
    player.locator('[data-do="play"]').click()
    expect(time_shown).to_have_value("1000", timeout=LIMIT_MS)
    report("its first run plays", started)


def open_lab(page: Page, lab: str) -> None:
    """Wait until JupyterLite shows this lab in front and has a kernel."""
    page.locator(f"{NOTEBOOK} .jp-Cell").first.wait_for(timeout=LIMIT_MS)
    page.locator("#jupyterlab-splash").wait_for(state="detached", timeout=LIMIT_MS)
    in_front = page.locator("#jp-main-dock-panel .lm-TabBar-tab.lm-mod-current")
    expect(in_front).to_have_text(f"{lab}.ipynb")
    kernel = page.locator(".jp-Toolbar-kernelName:visible", has_text="Python").first
    kernel.wait_for(timeout=LIMIT_MS)


def check_first_leader(page: Page, address: str, which: str = "first") -> None:
    """Run the first lab in the browser until a leader is shown, and print the costs."""
    page.goto(f"{address}/{COURSE_MAP}")
    # Delete saved notebooks, or the view from an earlier visit would be found.
    page.evaluate("indexedDB.deleteDatabase('clusterlab')")
    started, sent, (worked, _) = time.monotonic(), Handler.sent, browser_usage()
    page.get_by_role("link", name="Start lab 00").click()
    open_lab(page, "00_start_here")
    page.locator(f"{NOTEBOOK} .jp-CodeCell").first.click(timeout=LIMIT_MS)
    page.keyboard.press("Shift+Enter")
    page.keyboard.press("Shift+Enter")
    page.locator('[data-node][data-role="leader"]').first.wait_for(timeout=LIMIT_MS)
    work_s, memory_mib = browser_usage()
    report(
        f"{which} visit: a leader is shown ({(Handler.sent - sent) / 1e6:.0f} MB were sent; "
        f"the browser worked for {work_s - worked:.0f} s and holds {memory_mib:.0f} MiB)",
        started,
    )


def browser_usage() -> tuple[float, float]:
    """The CPU time (s) and the memory (MiB) of the browser so far."""
    seconds = memory = 0.0
    for process in psutil.Process().children(recursive=True):
        with suppress(psutil.Error):
            if "chrom" in process.name():
                seconds += sum(process.cpu_times()[:2])
                memory += process.memory_full_info().pss / (1 << 20)
    return seconds, memory


def run_in_new_cell(page: Page, code: str) -> Locator:
    """Run code in a new cell below the first one; returns the cell."""
    page.locator(f"{NOTEBOOK} .jp-Cell").first.click(timeout=LIMIT_MS)
    page.keyboard.press("Escape")
    page.keyboard.press("b")
    cell = page.locator(f"{NOTEBOOK} .jp-Cell.jp-mod-active")
    cell.locator(".cm-content").click()
    page.keyboard.insert_text(code)
    page.keyboard.press("Control+Enter")
    return cell


def check_exercises(page: Page, address: str) -> None:
    """Run lab 14 in the browser, with an incorrect answer and a correct one."""
    page.goto(f"{address}/14_paxos.html")
    page.get_by_role("link", name="Run this lab").click()
    open_lab(page, "14_paxos")
    started = time.monotonic()
    cell = run_in_new_cell(page, LONG_SEARCH + ANSWER.format(condition=WRONG))
    expect(cell.get_by_text("14/acceptor: not passed yet.")).to_be_visible(timeout=LIMIT_MS)
    cell.get_by_text("Skip the puzzle").press("Enter", timeout=LIMIT_MS)
    expect(cell.get_by_text("Your acceptor accepts every proposal")).to_be_visible()
    started = report("an incorrect answer gets feedback", started)
    cell.locator("[data-do=show]").click(timeout=LIMIT_MS)
    expect(cell.locator(".cl-ownlines")).to_contain_text("def on_accept", timeout=LIMIT_MS)
    started = report("its puzzle is won", started)
    cell = run_in_new_cell(page, "from clusterlab import show\nshow(_)")
    cell.locator("[data-do=why]").click(timeout=LIMIT_MS)
    cell.get_by_role("button", name=re.compile("Your on_accept")).last.click(timeout=LIMIT_MS)
    expect(cell.get_by_text("your on_accept on").first).to_be_attached(timeout=LIMIT_MS)
    started = report("its counterexample says why", started)
    cell = run_in_new_cell(page, ANSWER.format(condition=RIGHT))
    expect(cell.get_by_text("14/acceptor passed.")).to_be_visible(timeout=LIMIT_MS)
    started = report("a correct answer passes", started)
    expect(run_in_new_cell(page, WAITING).get_by_text(KEPT)).to_be_visible(timeout=LIMIT_MS)
    started = report("a cell has waited for a cluster", started)
    # The notebook saves itself after a while.
    expect(page.locator(".lm-TabBar-tab.jp-mod-dirty")).to_have_count(0, timeout=SAVED_MS)
    report("it is saved", started)


def check_recovery(page: Page, address: str) -> None:
    """Stop endless loops and repeat failed downloads, and go on with the same kernel."""
    page.goto(f"{address}/14_paxos.html")
    page.get_by_role("link", name="Run this lab").click()
    open_lab(page, "14_paxos")
    started = time.monotonic()
    cell = run_in_new_cell(page, ANSWER.format(condition=ENDLESS))
    expect(cell.get_by_text("doesn't terminate")).to_be_visible(timeout=LIMIT_MS)
    started = report("an endless loop is stopped", started)
    cell = run_in_new_cell(page, "print('on and on')\nwhile True:\n    pass")
    expect(cell.get_by_text("on and on", exact=True)).to_be_visible(timeout=LIMIT_MS)
    page.keyboard.press("i")
    page.keyboard.press("i")
    expect(cell.get_by_text("KeyboardInterrupt").first).to_be_visible(timeout=LIMIT_MS)
    started = report("a cell that never ends is interrupted", started)
    draw_chart_after_failed_downloads(page)
    report("a Plotly chart is drawn", started)
    expect(page.locator(".lm-TabBar-tab.jp-mod-dirty")).to_have_count(0, timeout=SAVED_MS)


def draw_chart_after_failed_downloads(page: Page) -> None:
    """Draw the first chart, although Plotly's Python and JavaScript each fail to download once."""
    code = "import plotly.graph_objects as go\ngo.Figure(go.Bar(y=[1, 2]))"
    with refusing("/deferred/"):
        cell = run_in_new_cell(page, code)
        expect(cell).to_contain_text("Could not download Plotly. Check your", timeout=LIMIT_MS)
    with refusing("/jupyterlab-plotly/static/0."):
        page.keyboard.press("Control+Enter")
        retry = cell.get_by_role("button", name="Try again")
        retry.wait_for(timeout=LIMIT_MS)
    retry.click()
    expect(cell.locator(".js-plotly-plot")).to_be_visible(timeout=LIMIT_MS)
    expect(cell.get_by_role("status")).to_have_count(0)
    expect(page.locator("#python-status")).to_be_hidden()


def check_hints(page: Page, address: str) -> None:
    """Open a hint and the worked solution, run the answer, and see the pass on both course maps."""
    page.goto(f"{address}/15_raft_election.html")
    page.get_by_role("link", name="Run this lab").click()
    open_lab(page, "15_raft_election")
    started = time.monotonic()
    for number in range(3):
        cell = run_in_new_cell(page, STEP_DOWN.format(body=f"self.current_term = {number}"))
        expect(cell.get_by_text("not passed yet")).to_be_visible(timeout=LIMIT_MS)
    cell.get_by_text("Hint 1 of").press("Enter")
    expect(cell.get_by_text("Hint 2 of")).to_be_visible()
    cell.get_by_text("Show the worked solution").press("Enter")
    expect(cell.get_by_text("self.become_follower()").last).to_be_visible()
    started = report("three failed attempts get hints and the worked solution", started)
    code = STEP_DOWN.format(body=STEPS_DOWN) + 'run_answer("15/step-down", Mine)'
    expect(run_in_new_cell(page, code).get_by_text("Mine is running on")).to_be_visible(
        timeout=LIMIT_MS
    )
    page.locator('[data-node][data-role="leader"]').first.wait_for(timeout=LIMIT_MS)
    started = report("a correct answer runs in a cluster", started)
    cell = run_in_new_cell(page, "progress()")
    expect(cell.get_by_role("link", name="Start lab 16")).to_be_visible(timeout=LIMIT_MS)
    expect(page.locator(".lm-TabBar-tab.jp-mod-dirty")).to_have_count(0, timeout=SAVED_MS)
    cell.get_by_role("link", name="Split brain lab 09").click()
    open_lab(page, "09_split_brain")
    page.goto(f"{address}/{COURSE_MAP}")
    expect(page.locator('[data-lab="15"]')).to_contain_text(re.compile(r"1 of \d+ done"))
    expect(page.get_by_role("link", name="Continue lab 15")).to_be_visible()
    report("both course maps show the progress", started)


def check_finale(page: Page, address: str) -> None:
    """Run the finale with the answer that `check_hints` has saved in lab 15, and buy a ticket."""
    page.goto(f"{address}/33_your_own_raft.html")
    page.get_by_role("link", name="Run this lab").click()
    open_lab(page, "33_your_own_raft")
    started = time.monotonic()
    cells = page.locator(f"{NOTEBOOK} .jp-CodeCell")
    for number in range(3):
        cells.nth(number).locator(".jp-InputPrompt").click()
        page.keyboard.press("Control+Enter")
    expect(cells.first).to_contain_text("You wrote 1 of the 6 methods", timeout=LIMIT_MS)
    page.locator(".clusterlab-shop").wait_for(timeout=LIMIT_MS)
    buy_tickets(cells.nth(2), Path())
    report("the finale sells a ticket with the learner's method", started)


def check_own_file(page: Page, address: str) -> None:
    """Write `my_raft.py`, fill its gaps in the editor, and buy a ticket from it."""
    page.goto(f"{address}/run/lab/index.html?path={FINALE}/33_your_own_raft.ipynb")
    open_lab(page, "33_your_own_raft")
    started = time.monotonic()
    imports = "from clusterlab.course.lab_33_your_own_raft.finale import *\n"
    cell = run_in_new_cell(page, f"{imports}write_my_raft()\ncheck_my_raft()")
    expect(cell).to_contain_text("Write start_election", timeout=LIMIT_MS)
    finished = path_of("solutions", "33").with_name("my_raft.py").read_text(encoding="utf-8")
    page.evaluate(EDIT_FILE, [f"{FINALE}/my_raft.py", finished])
    cell = run_in_new_cell(page, "check_my_raft()")
    expect(cell).to_contain_text("All gaps are filled", timeout=LIMIT_MS)
    started = report("the finished file passes", started)
    cells = json.loads(path_of("labs", "33").read_text(encoding="utf-8"))["cells"]
    (code,) = (text for one in cells if "own_shop = " in (text := "".join(one["source"])))
    cell = run_in_new_cell(page, code)
    cell.locator(".clusterlab-shop").wait_for(timeout=LIMIT_MS)
    buy_tickets(cell, Path())
    report("the shop sells a ticket on that file", started)


def check_graphs(page: Page, address: str) -> None:
    """Find a critical path with NetworkX, as the manual does."""
    lab = "02_time_and_order"
    page.goto(f"{address}/run/lab/index.html?path=my-labs/{lab}/{lab}.ipynb")
    open_lab(page, lab)
    diagram = run_in_new_cell(page, critical_path_example().strip()).locator(".cl-tapecanvas")
    expect(diagram).to_have_attribute("aria-description", re.compile(r"36\.0 ms"), timeout=LIMIT_MS)


def run_whole_lab(page: Page, address: str, lab: str) -> None:
    """Run all cells of a lab in the browser; raises AssertionError if one has an error."""
    page.goto(f"{address}/{lab}.html")
    needs_processes = lab.startswith(NEEDS_PROCESSES)
    page.get_by_role("link", name="in JupyterLite" if needs_processes else "Run this lab").click()
    open_lab(page, lab)
    started = time.monotonic()
    run_all(page)
    if needs_processes:
        expect(page.locator(NOTEBOOK)).to_contain_text(NO_PROCESSES, timeout=WHOLE_LAB_MS)
        report(f"{lab} explains that it needs processes", started)
        return
    last = page.locator(f"{NOTEBOOK} .jp-CodeCell .jp-InputPrompt").last
    expect(last).to_have_text(re.compile(r"\[\d+\]:"), timeout=WHOLE_LAB_MS)
    expect(page.locator(".lm-TabBar-tab.jp-mod-dirty")).to_have_count(0, timeout=SAVED_MS)
    took = time.monotonic() - started
    figures = page.locator(f"{NOTEBOOK} .jp-MarkdownCell img")
    figure_count, broken = figures.count(), figures.evaluate_all(BROKEN_IMAGES)
    assert not broken, f"{lab} has broken figures: {broken}"
    cells = saved_work(page, address)[f"my-labs/{lab}/{lab}.ipynb"]["content"]["cells"]
    assert figure_count >= json.dumps(cells).count("<p><img alt="), f"{lab} has missing figures"
    outputs = [output for cell in cells for output in cell.get("outputs", ())]
    wrong = [o for o in outputs if o["output_type"] == "error" or o.get("name") == "stderr"]
    assert outputs
    assert not wrong, f"{lab}: {wrong}"
    sys.stdout.write(f"{lab}: {len(outputs)} outputs and no error, after {took:.0f} s\n")
    sys.stdout.flush()


def saved_work(page: Page, address: str) -> dict[str, Any]:
    """The learner's files by name, as the course map's backup contains them."""
    page.goto(f"{address}/{COURSE_MAP}")
    with page.expect_download() as saved:
        page.get_by_role("button", name="Download a backup").click()
    files: dict[str, Any] = json.loads(saved.value.path().read_text(encoding="utf-8"))
    return files


def check_interview(page: Page, address: str) -> None:
    """Go through a mock interview of two questions."""
    page.goto(f"{address}/22_interview_studio.html")
    page.get_by_role("link", name="Run this lab").click()
    open_lab(page, "22_interview_studio")
    started = time.monotonic()
    cell = run_in_new_cell(page, "from clusterlab import interview\ninterview.studio()")
    for press in ("Start", "Done", "Continue", "Done"):
        cell.get_by_role("button", name=press, exact=True).click(timeout=LIMIT_MS)
    expect(cell.get_by_role("button", name="Continue")).to_be_visible()  # this step has an end too
    cell.get_by_role("button", name="End the interview").click()
    expect(cell.get_by_text("Your results")).to_be_visible()
    report("two questions were asked and scored", started)


def check_saved_work(page: Page, address: str) -> None:
    """Open lab 14 again, and check that the answers and the progress were kept."""
    page.goto(f"{address}/14_paxos.html")
    page.get_by_role("link", name="Run this lab").click()
    started = time.monotonic()
    open_lab(page, "14_paxos")
    report("the lab is open again", started)
    cell = run_in_new_cell(page, "from clusterlab import progress\nprint(progress())")
    expect(cell.get_by_text(re.compile(r"lab 14 .* 1 of 3"))).to_be_visible(timeout=LIMIT_MS)
    expect(run_in_new_cell(page, WAITING).get_by_text(KEPT)).to_be_visible(timeout=LIMIT_MS)
    drawn = page.locator(NOTEBOOK).get_by_text(KEPT).all_inner_texts()
    assert len(page.workers) == 1, "the labs of earlier visits have loaded Python too"
    assert len(set(drawn)) == 2, f"two visits draw the same random numbers: {drawn}"
    written = page.locator(f"{NOTEBOOK} .jp-CodeCell").filter(has_text=f"if {RIGHT}:")
    expect(written.first).to_be_visible(timeout=LIMIT_MS)
    page.wait_for_function("!jupyterapp.shell.currentWidget.model.dirty", timeout=SAVED_MS)
    took_ms, wait_ms = page.evaluate(SLOW_AUTOSAVE)
    assert wait_ms <= max(5000, 2 * took_ms), "a slow save holds up the next one"
    page.evaluate(TYPE_WHILE_SAVING)
    page.wait_for_function("!jupyterapp.shell.currentWidget.model.dirty", timeout=SAVED_MS)
    files = saved_work(page, address)
    notebook = json.dumps(files["my-labs/14_paxos/14_paxos.ipynb"])
    assert RIGHT in notebook
    assert "typed during a save" in notebook, "the tab was marked as saved too early"
    assert "my-labs/progress.jsonl" in files


def check_restore(page: Page, address: str) -> None:
    """Restore a backup in a browser in which no lab has run, and continue its work."""
    page.goto(f"{address}/{COURSE_MAP}")
    page.locator("#restore").set_input_files(STORED)
    expect(page.locator("#backup-status")).to_contain_text("has been restored")
    practice.check_restored_progress(page, address)
    page.goto(f"{address}/{LAB_14}")
    open_lab(page, "14_paxos")
    expect(page.locator(NOTEBOOK)).to_contain_text(f"if {RIGHT}:")
    cell = run_in_new_cell(page, "from clusterlab import progress\nprint(progress())")
    expect(cell.get_by_text(re.compile(r"lab 14 .* 1 of 3"))).to_be_visible(timeout=LIMIT_MS)
    expect(page.locator(".lm-TabBar-tab.jp-mod-dirty")).to_have_count(0, timeout=SAVED_MS)
    page.goto(f"{address}/{COURSE_MAP}")
    page.locator("#restore").set_input_files(STORED)
    page.get_by_role("link", name="14_paxos-older.ipynb").click()
    open_lab(page, "14_paxos-older")
    notebook = saved_work(page, address)["my-labs/14_paxos/14_paxos.ipynb"]
    assert "print(progress())" in json.dumps(notebook), "the restore has replaced newer work"


def check_two_tabs(page: Page, address: str) -> None:
    """Save the same lab in two tabs, and check that the second asks before it overwrites.

    The second tab opens as narrow as a phone, where the notebook has to have most of the width.
    """
    second = page.context.new_page()
    second.set_viewport_size(PHONE)
    for tab in (page, second):
        tab.goto(f"{address}/14_paxos.html")
        tab.get_by_role("link", name="Run this lab").click()
        tab.wait_for_function(WIDE, timeout=LIMIT_MS)
        tab.set_viewport_size(SCREEN)
        open_lab(tab, "14_paxos")
    started = time.monotonic()
    run_in_new_cell(page, "'written in the first tab'")
    page.keyboard.press("Control+s")
    expect(page.locator(".lm-TabBar-tab.jp-mod-dirty")).to_have_count(0, timeout=SAVED_MS)
    second.keyboard.press("Control+s")  # autosave may have opened the dialog already
    expect(second.get_by_text("has changed on disk").first).to_be_visible(timeout=SAVED_MS)
    second.close()
    report("a second tab asks before it overwrites", started)


def add_record(page: Page) -> tuple[int, str]:
    """Save a progress record in lab 14. Returns how many there were before, and the cell's text."""
    open_lab(page, "14_paxos")
    cell = run_in_new_cell(page, ADD_RECORD)
    expect(cell.get_by_text("finished saving")).to_be_visible(timeout=LIMIT_MS)
    text = cell.inner_text()
    return int(re.findall(r"records found: (\d+)", text)[0]), text


def reload_repeatedly(site: Path, times: int) -> None:
    """Save a progress record after every page load, and check that the next load finds them all."""
    with served(site) as address, offline_browser(address) as context:
        page = context.new_page()
        page.add_init_script(STALL_REGISTRATION)
        page.on("dialog", lambda dialog: dialog.accept())  # "Leave site?"
        devtools = context.new_cdp_session(page)
        url = f"{address}/{LAB_14}"

        def lose_the_race() -> None:
            with page.expect_console_message(lambda m: NOT_MOUNTED in m.text, timeout=LIMIT_MS):
                page.goto(f"{url}&stall")

        def hard_reload() -> None:  # bypasses the service worker
            with page.expect_event("load", timeout=LIMIT_MS):
                devtools.send("Page.reload", {"ignoreCache": True})

        loads: dict[str, Callable[[], object]] = {
            "stalled service worker": lose_the_race,
            "link": lambda: page.goto(url),
            "reload": page.reload,
            "hard reload": hard_reload,
        }
        for number, (name, load) in zip(range(times + 1), cycle(loads.items())):
            started = time.monotonic()
            load()
            found, text = add_record(page)
            assert found == number, f"{name}: expected {number} records, but got: {text}"
            assert "could not be" not in text, text
            report(f"load {number} ({name}): found all {found} records", started)
    sys.stdout.write(f"Progress survived {times} reloads.\n")


def check_full_disk(page: Page, address: str) -> None:
    """Check that a record that the browser refuses is reported, and saved once there is space."""
    started = time.monotonic()
    page.add_init_script(DISK_FULL)
    page.goto(f"{address}/{LAB_14}")
    page.evaluate("window.diskIsFull = true")
    before, text = add_record(page)
    assert "could not be saved" in text, text
    expect(page.locator("#storage-warning")).to_contain_text("could not save")
    page.evaluate("window.diskIsFull = false")
    after, text = add_record(page)
    assert after == before + 1
    assert "could not be saved" not in text, text
    expect(page.locator("#storage-warning")).to_be_hidden()
    report("a failed write is reported and retried", started)


def check_without_service_worker(page: Page, address: str) -> None:
    """Check that Python runs, with a warning, where it can't reach the browser's storage."""
    started = time.monotonic()
    page.add_init_script(NO_SERVICE_WORKER)
    page.goto(f"{address}/{LAB_14}")
    assert "could not be saved" in add_record(page)[1]
    expect(page.locator("#storage-warning")).to_contain_text("won't be saved")
    report("missing storage is reported", started)


def check_blocked_storage(page: Page, address: str) -> None:
    """Check that a browser that blocks storage for this site shows how to fix that."""
    page.add_init_script(BLOCKED)
    page.goto(f"{address}/14_paxos.html")
    page.get_by_role("link", name="Run this lab").click()
    expect(page.get_by_text("allow this site to store data")).to_be_visible()


def report(what: str, started: float) -> float:
    """Print a finished step and its duration. Returns the start time of the next step."""
    sys.stdout.write(f"{what}: after {time.monotonic() - started:.1f} s\n")
    sys.stdout.flush()
    return time.monotonic()


def visit(site: Path, labs: Sequence[str]) -> None:
    """Test the whole site, or run these labs. Raises an error if something fails."""
    again = partial(check_first_leader, which="second")
    checks: list[Check]
    checks = [
        navigation.check_front_page,  # as a new visitor, who has won no level
        *game.CHECKS,
        *navigation.CHECKS,
        *practice.CHECKS,
        *board.CHECKS,
        check_first_leader,
        again,
        *lite.CHECKS,
        check_lab_page,
        check_exercises,
        check_saved_work,
        check_recovery,
        check_two_tabs,
        check_interview,
    ]
    checks += [check_hints, check_finale, check_own_file, check_graphs]
    checks += [check_full_disk, check_without_service_worker, check_blocked_storage]
    whole_labs = [partial(run_whole_lab, lab=lab) for lab in labs]
    run_checks(site, whole_labs or checks, keep_going=bool(labs))
    if not labs:
        run_checks(site, [check_restore])  # in a new browser


def smoke_test(site: Path) -> None:
    """Play the game, check the pages, run a lab, solve an exercise, and find the work again."""
    checks = [
        navigation.check_front_page,  # as a new visitor, who has won no level
        *game.CHECKS,
        *navigation.CHECKS,
        *practice.CHECKS,
        *board.CHECKS,
        *lite.CHECKS,
        check_lab_page,  # after the download is measured, because the page prefetches Python
        check_exercises,
        check_saved_work,
    ]
    run_checks(site, [check for check in checks if check not in EXTRA_CHECKS])


def extra_test(site: Path) -> None:
    """Run the slow checks that `smoke_test` leaves out, and the whole of lab 00."""
    lab_00 = partial(run_whole_lab, lab="00_start_here")
    run_checks(site, [*EXTRA_CHECKS, check_recovery, check_graphs, check_own_file, lab_00])
    run_checks(site, [check_restore])  # in a new browser


def run_checks(site: Path, checks: Sequence[Check], *, keep_going: bool = False) -> None:
    """Run each check in a new tab of the same browser, and take a screenshot if one fails.

    With `keep_going`, the remaining checks still run, and all failures are raised at the end.
    """
    failures = []
    with served(site) as address, offline_browser(address) as context:
        for check in checks:
            page, started = context.new_page(), time.monotonic()
            try:
                check(page, address)
                report(f"{getattr(check, 'func', check).__name__} passed", started)
            except Exception as error:
                picture = site.parent / f"failed{len(failures) or ''}.png"
                with suppress(Exception):  # a crashed tab must not hide the original error
                    page.screenshot(path=str(picture))
                if not keep_going:
                    raise
                sys.stdout.write(f"FAILED (see {picture}): {error}\n")
                failures.append(error)
            page.close()
    if failures:
        raise ExceptionGroup("Some checks of the site failed", failures)
    sys.stdout.write("All checks passed without network access.\n")

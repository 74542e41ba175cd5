"""What a learner enters into a widget is in the saved notebook, also after a reload."""

import json
import logging
import shutil
import subprocess
import sys
from collections.abc import Callable
from html import unescape
from pathlib import Path

import nbformat.v4 as notebooks
import psutil
import pytest
from playwright.sync_api import Locator, expect

from tools.browser import wait_for_frames, wait_until
from tools.labs.game_controls import GameControls
from tools.labs.jupyter import browser_page, lab_server, run_all
from tools.labs.jupyter import choose as choose_in_menu
from tools.labs.walkthrough import FEW_FRAMES

pytestmark = [pytest.mark.browser, pytest.mark.long]

SETUP = """from clusterlab import *
from clusterlab import interview
from clusterlab.course import decisions
from clusterlab.course.lab_33_your_own_raft.finale import open_shop
from clusterlab.protocols.load_balancing import Server, Users
cluster = Cluster(Raft.group(5))
"""
LABELS = ("linearizable", "sequential", "causal", "eventual")


def press(output: Locator, name: str) -> None:
    output.get_by_role("button", name=name, exact=True).first.click()


def shown(output: Locator, text: str) -> str:
    expect(output.get_by_text(text).locator("visible=true").first).to_be_visible()
    return text


def choose(output: Locator, turn: int) -> str:
    option = output.get_by_role("radio").nth(turn)
    option.click()
    return f"{option.text_content()} <i>(your choice)</i>"


def classify(output: Locator, turn: int) -> str:
    for history in ("AB", "CDEFG")[turn]:
        press(output, history)
        expect(output.locator("[aria-current=true]")).to_have_text(history)
        for label in LABELS:
            press(output, label)
            answered = output.get_by_text(f"✓ {label}").or_(output.get_by_text(f"✗ {label}"))
            if "✓" in answered.inner_text():
                break
    return f"'{history}': '{label}'"


def typing(selector: str, text: str) -> Callable[[Locator, int], str]:
    def fill(output: Locator, turn: int) -> str:
        output.locator(selector).locator("visible=true").first.fill(text.format(turn))
        return text.format(turn).split()[0]

    return fill


def slide(output: Locator, turn: int) -> str:
    output.locator("[type=range]").first.press("Home" if turn else "End")
    return shown(output, f"Slope {0 if turn else 4}.")


def answer_aloud(output: Locator, turn: int) -> str:
    if not turn:
        press(output, "Start")
    return typing("textarea", "Quorum{}")(output, turn)


def tick(output: Locator, turn: int) -> str:
    if turn:
        press(output, "Show solution")
        expect(output.get_by_role("button", name="Finish")).to_be_visible()
        return output.locator("[role=status] p").first.text_content()
    option = output.locator("label:has(input)").first
    option.locator("input").check()
    mark = "●" if option.locator("[type=radio]").count() else "☑"
    return f"{mark} {option.text_content().strip()}"


def investigate(output: Locator, turn: int) -> str:
    cost = output.locator(".widget-html-content:visible").last
    before = cost.text_content()
    output.get_by_role("button").nth(turn + 1).click()
    expect(cost).not_to_have_text(before)
    return cost.text_content()


def kill(output: Locator, turn: int) -> str:
    node = output.page.locator(f'.cl-node[data-node="n{turn + 1}"]').last
    node.click()
    expect(node).to_have_attribute("data-health", "dead")
    return ("n1 is down", "n1 and n2 are down")[turn]


def play(output: Locator, turn: int) -> str:
    GameControls(output).play(f"Kill n{turn + 3}")
    return ("n3 is down", "n3 and n4 are down")[turn]


def load(output: Locator, turn: int) -> str:
    output.locator("[type=range]").first.press("Home" if turn else "End")
    return f"ate: {5 if turn else 10}"


# For each widget, its code and a function that uses it, and returns what the file must then have.
WIDGETS = {
    'predict("00/leader-dies")': choose,
    'check_exercise("12/histories", {})': classify,
    'decisions.be_the_node("14/late-accept")': choose,
    'analyze("raft", "1 1 2", "1 1", "1")': typing("textarea", "Oslo{}: 1 4\nLima: 1\nPune: 1"),
    'practice("raft-election", count=1, seed="a")': tick,
    "explorable(lambda k=2: Plot({'y': [(0, k)]}, caption=f'Slope {k}.'), k=range(5))": slide,
    "interview.studio()": answer_aloud,
    'interview.incident("sold-twice")': investigate,
    'interview.draw("tickets")': typing(".cm-content", "design{} = None"),
    "open_shop(cluster)": typing("input", "Grace{}"),
    "be_the_network(Raft.group(5), crashes=True)": play,
    "watch_traffic(lambda rate=7: [Users('u', to=('s',), requests_per_s=rate), Server('s')],"
    " rate=range(5, 11))": load,
    "watch(cluster)": kill,
}


def write_notebook(folder: Path, *sources: str) -> Path:
    path = folder / "my-labs" / "12_cap" / "ada.ipynb"
    path.parent.mkdir(parents=True)
    kernel = {"display_name": "Python 3 (ipykernel)", "language": "python", "name": "python3"}
    cells = [notebooks.new_code_cell(source) for source in sources]
    notebook = notebooks.new_notebook(cells=cells, metadata={"kernelspec": kernel})
    path.write_text(notebooks.writes(notebook), encoding="utf-8")
    return path


def passes(path: Path) -> bool:
    command = [sys.executable, "-m", "clusterlab", "grade", path, "--lab", "12", "--json"]
    graded = subprocess.run(command, cwd=path.parent, capture_output=True, check=False)
    (student,) = json.loads(graded.stdout)
    return student["tasks"]["12/histories"]["passed"]


def test_the_file_and_the_grade_agree_with_the_screen_after_a_reload(tmp_path):
    path, handed_in = write_notebook(tmp_path, SETUP, *WIDGETS), tmp_path / "ada.ipynb"
    server = lab_server(tmp_path, "12", CLUSTERLAB_ENGINE="sim")
    with server as (url, _), browser_page() as page:
        page.add_init_script(FEW_FRAMES)
        page.on("dialog", lambda dialog: dialog.accept())
        outputs = page.locator(".jp-Cell-outputArea")

        def use_all(turn: int) -> list[str]:
            texts = []
            for at, use in enumerate(WIDGETS.values(), 1):
                outputs.nth(at).evaluate("output => output.scrollIntoView()")
                texts.append(use(outputs.nth(at), turn))
            return texts

        def save(texts: list[str]) -> None:
            def is_saved() -> bool:
                page.keyboard.press("Control+s")
                wait_for_frames(page, 5)
                try:
                    _, *saved = json.loads(shutil.copy(path, handed_in).read_bytes())["cells"]
                except OSError, ValueError:  # Jupyter is still writing it
                    return False
                for code, text, cell in zip(WIDGETS, texts, saved, strict=True):
                    html = (
                        "".join(o.get("data", {}).get("text/html", "")) for o in cell["outputs"]
                    )
                    if text not in unescape("".join(html)):
                        logging.getLogger("saved").error("The output of %s lacks %r.", code, text)
                        return False
                return True

            wait_until(page, is_saved, "the saved notebook")

        page.goto(url)
        expect(page.get_by_text("Python 3 (ipykernel) | Idle")).to_be_visible()
        run_all(page)
        save(["cl-still"] * len(WIDGETS))
        unsaved = use_all(0)
        page.reload()
        page.locator(".cl-option").first.wait_for(state="attached")
        save(unsaved)
        save(use_all(1))
        expect(outputs.nth(2).locator(".cl-labelstatus")).to_contain_text("passed")

    assert passes(handed_in)


BUSY_PAGE = """{
  const set = window.setTimeout.bind(window);
  window.heldLookups = [];
  window.setTimeout = (call, ms, ...rest) =>
    window.heldLookups && new Error().stack.includes("get_model")
      ? window.heldLookups.push(call)
      : set(call, ms, ...rest);
  window.catchUp = () => {
    for (const call of window.heldLookups) call();
    window.heldLookups = null;
  };
}"""
"""Holds back the timers with which outputs wait for their widgets, as a busy page does."""


@pytest.mark.extra
def test_widgets_work_after_a_reload_while_the_kernel_and_the_page_are_slow(tmp_path):
    setup = "from clusterlab import *\ncluster = Cluster(Raft.group(5), engine='sim')"
    write_notebook(tmp_path, setup, 'predict("00/leader-dies")', "watch(cluster)")
    with lab_server(tmp_path, "12") as (url, server), browser_page() as page:
        page.add_init_script(FEW_FRAMES)
        page.on("dialog", lambda dialog: dialog.accept())
        card, view = map(page.locator(".jp-Cell-outputArea").nth, (1, 2))
        page.goto(url)
        expect(page.get_by_text("Python 3 (ipykernel) | Idle")).to_be_visible()
        run_all(page)
        kill(view, 0)
        page.keyboard.press("Control+s")
        (path,) = tmp_path.glob("my-labs/*/*.ipynb")
        wait_until(page, lambda: path.read_bytes().count(b"model_id") == 2, "the saved notebook")

        frames = []
        page.on("websocket", lambda socket: socket.on("framereceived", lambda f: frames.append(f)))  # noqa: PLW0108 - Playwright can't wrap a built-in method
        page.add_init_script(BUSY_PAGE)
        children = psutil.Process(server.pid).children(recursive=True)
        kernel = next(one for one in children if "ipykernel_launcher" in one.cmdline())
        kernel.suspend()
        try:
            page.reload()
            page.wait_for_function("window.heldLookups.length >= 2")
            expiry_ms = page.evaluate("performance.now()") + 5000  # of the limits in ipywidgets
            page.wait_for_function(f"performance.now() > {expiry_ms}")
        finally:
            kernel.resume()
        wait_until(page, lambda: any("update_states" in str(f) for f in frames), "the widgets")
        wait_for_frames(page, 5)
        page.evaluate("window.catchUp()")
        choose(card, 0)
        shown(card, "Your prediction is saved.")
        kill(view, 1)


def test_input_outlasts_a_restart_and_cleared_outputs(tmp_path):
    board = 'analyze("raft", "1 1 2", "1 1", "1")'
    setup = SETUP.replace("cluster = Cluster(Raft.group(5))", "")
    others = 'decisions.be_the_node("14/late-accept")', 'interview.design("tickets")'
    others += ('practice("self-test")',)
    path = write_notebook(tmp_path, setup, 'check_exercise("12/histories", {})', board, *others)
    handed_in, progress = tmp_path / "ada.ipynb", tmp_path / "progress.jsonl"
    with (
        lab_server(tmp_path, "12", CLUSTERLAB_PROGRESS=str(progress)) as (url, _),
        browser_page() as page,
    ):
        card, editor, decision, design = map(page.locator(".jp-Cell-outputArea").nth, range(1, 5))
        self_test = page.locator(".jp-Cell-outputArea").nth(5)
        text, reset = editor.locator("textarea"), editor.get_by_text("Discard my edits")

        def is_saved_without_outputs() -> bool:
            page.keyboard.press("Control+s")
            wait_for_frames(page, 5)
            saved = shutil.copy(path, handed_in).read_text(encoding="utf-8")
            return "Oslo" in saved and "output_type" not in saved and saved.endswith("}\n")

        page.goto(url)
        expect(page.get_by_text("Python 3 (ipykernel) | Idle")).to_be_visible()
        run_all(page)
        classify(card, 0)
        classify(card, 1)
        given = text.input_value()
        text.fill("Oslo: 1 4\nLima: 1")
        press(editor, "Figure 8")
        expect(editor.get_by_label("S5, term of entry 1")).to_be_visible()
        choose(decision, 1)
        expect(decision.locator(".cl-question [aria-live] b").first).to_be_visible()
        press(design, "No more questions")
        shown(design, "Requirements: feedback")
        choose_in_menu(page, "Kernel", "Restart Kernel…")
        page.locator(".jp-Dialog .jp-mod-accept").click()
        expect(text).not_to_be_editable()
        choose_in_menu(page, "Edit", "Clear Outputs of All Cells")
        wait_until(page, is_saved_without_outputs, "the saved notebook")

        progress.unlink()  # as on another computer
        expect(page.get_by_text("Python 3 (ipykernel) | Idle")).to_be_visible()
        choose_in_menu(page, "Kernel", "Restart Kernel and Run All Cells…")
        page.locator(".jp-Dialog .jp-mod-accept").click()
        expect(card.locator(".cl-labelstatus")).to_contain_text("passed")
        expect(text).to_have_value("Oslo: 1 4\nLima: 1")
        assert not progress.exists()
        expect(decision.get_by_role("radio").nth(1)).to_be_checked()
        shown(design, "Requirements: feedback")
        press(design, "Start over")
        shown(design, "Stage 1 of 6")
        press(card, "Start over")
        expect(card.locator(".cl-labelstatus")).to_have_text("0 of 7 done.")
        reset.click()
        expect(text).to_have_value(given)
        expect(reset).to_be_hidden()
        self_test.get_by_role("radio").first.check()
        press(self_test, "Next")
        shown(self_test, "Question 2 of 12")
        prompt = page.locator(".jp-InputPrompt").nth(5)
        page.locator(".jp-CodeCell").nth(5).locator(".cm-content").click()
        page.keyboard.press("Control+Enter")
        expect(prompt).to_have_text("[7]:")
        shown(self_test, "Question 2 of 12")

    assert passes(handed_in)

"""The labs in Notebook 7, and in an imitation of VS Code (see `vs_code.js`), in the simulator."""

import json
import logging
import re
import shutil
import sys
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

import nbformat
import pytest
from playwright.sync_api import Locator, Page, expect

from tests.effort import THOROUGH
from tests.labs import contrast, gallery
from tools.browser import LIMIT_MS, browser, wait_until
from tools.labs.jupyter import run_all, started
from tools.labs.notebooks import NAMES, ROOT, path_of, settings
from tools.labs.view_controls import choose_theme
from tools.labs.walkthrough import FEW_FRAMES

VS_CODE = Path(__file__).with_name("vs_code.js").read_text(encoding="utf-8").strip("\n;")
LAB = path_of("labs", "00")
CELLS = json.loads(LAB.read_text(encoding="utf-8"))["cells"]
LEADER = '.cl-node[data-role="leader"][data-health="up"]'
THEMES = [("Jupyter", "dark"), ("Jupyter", "light"), ("VS Code", "light"), ("VS Code", "dark")]
"""The imitation of VS Code starts from the light theme, and can't be undone."""
CODE_MIN_PX = 600
"""The width of code beside the side panel in a window of 1366 pixels."""


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[str, Path]]:
    """The address of a Notebook 7, and the folder that it serves."""
    folder = tmp_path_factory.mktemp("notebook-7")
    command = [sys.executable, "-m", "notebook", "--no-browser", "--allow-root", "--port=0"]
    command += ["--ip=127.0.0.1"]
    with started(folder, command, PYTHONPATH=str(ROOT), **settings("sim")) as (url, _):
        yield url, folder


@pytest.fixture
def page() -> Iterator[Page]:
    with browser() as chromium:
        page = chromium.new_page(viewport={"width": 1366, "height": 768}, reduced_motion="reduce")
        page.set_default_timeout(LIMIT_MS)
        page.add_init_script(FEW_FRAMES)
        log = logging.getLogger("browser").error  # shown if the test fails
        page.on("pageerror", lambda error: log(error.stack))
        page.on("console", lambda message: message.type == "error" and log(message.text))
        yield page


def open_notebook(page: Page, url: str, name: str) -> None:
    """Open a notebook, and wait for its kernel. The status says "idle" before there is one."""
    frames = []
    page.on("websocket", lambda socket: socket.on("framereceived", lambda f: frames.append(str(f))))
    page.goto(url.replace("/tree", f"/notebooks/{name}"))
    wait_until(page, lambda: "kernel_info_reply" in str(frames), "the kernel")
    page.get_by_text("Python 3 (ipykernel)").first.wait_for()
    page.locator('.jp-Notebook-ExecutionIndicator[data-status="idle"]').wait_for()


def cell_with(page: Page, text: str) -> Locator:
    """The first cell of lab 00 that has this text."""
    index = next(i for i, cell in enumerate(CELLS) if text in "".join(cell["source"]))
    return page.locator(f'.jp-Cell[data-windowed-list-index="{index}"]')


def run(page: Page, text: str) -> Locator:
    """Run the first cell of lab 00 that has this text."""
    cell = cell_with(page, text)
    cell.locator(".jp-InputPrompt").click()
    page.keyboard.press("Control+Enter")
    expect(cell.locator(".jp-InputPrompt")).to_have_text(re.compile(r"\[\d+\]:"))
    return cell


def kill_the_leader(view: Locator) -> None:
    name = view.locator(LEADER).get_attribute("data-node")
    view.locator(f'.cl-node[data-node="{name}"]').click()
    expect(view.locator(f'.cl-node[data-node="{name}"]')).to_have_attribute("data-health", "dead")


def run_to_the_end(page: Page) -> None:
    run_all(page)
    page.locator(contrast.SCROLLER).evaluate("cells => cells.scrollTo(0, cells.scrollHeight)")
    page.locator(".cl-map-core").wait_for(state="attached")
    expect(page.locator('[data-mime-type="application/vnd.jupyter.stderr"]')).to_have_text([])


@pytest.mark.long
@pytest.mark.browser
def test_lab_00_copied_alone_runs_in_notebook_7_beside_its_panel(server, page):
    url, folder = server
    shutil.copy(LAB, folder / "alone.ipynb")
    open_notebook(page, url, "alone.ipynb")
    code = run(page, "watch(cluster").locator(".jp-InputArea-editor")
    panel = page.locator(".clusterlab-side")
    kill_the_leader(panel)
    cells = page.locator(contrast.SCROLLER).bounding_box()
    assert cells["x"] + cells["width"] <= panel.bounding_box()["x"] + 1
    assert code.bounding_box()["width"] >= CODE_MIN_PX


@pytest.mark.extra
@pytest.mark.browser
def test_lab_00_copied_alone_runs_to_its_end_in_notebook_7(server, page):
    url, folder = server
    shutil.copy(LAB, folder / "whole.ipynb")
    open_notebook(page, url, "whole.ipynb")
    run_to_the_end(page)
    expect(page.locator(".cl-node:not(.cl-client)")).to_have_count(5)  # it stays in the panel
    expect(page.locator(".js-plotly-plot")).to_have_count(2)
    figures = page.locator(".jp-MarkdownCell img")
    expect(figures).to_have_count(len([*LAB.parent.glob("figures/*")]))
    assert all(figures.evaluate_all("all => all.map((image) => image.naturalWidth && image.alt)"))


@pytest.mark.long
@pytest.mark.browser
def test_without_a_panel_or_plotly_the_cluster_is_in_sight_and_the_chart_is_drawn(server, page):
    url, folder = server
    shutil.copy(LAB, folder / "vs-code.ipynb")
    page.route("**/jupyterlab-plotly/**", lambda request: request.abort())
    open_notebook(page, url, "vs-code.ipynb")
    page.evaluate(VS_CODE, "dark")
    home = run(page, "watch(cluster")
    home.locator(LEADER).wait_for()
    run(page, "import BoxOffice")
    run(page, "cluster.invoke(")
    run(page, "add_client(")
    card = run(page, 'predict("00/leader-dies")')
    card.get_by_role("radio").first.click()
    card.locator(LEADER).wait_for()
    expect(page.locator(".clusterlab-view")).to_have_count(1)
    expect(page.locator(".cl-still:visible")).to_have_count(0)
    expect(card.locator(".cell-output-ipywidget-background")).to_have_count(2)

    # The sentence that asks for a click and all five nodes fit in the window together.
    cell_with(page, "click the node with the crown").evaluate("text => text.scrollIntoView(false)")
    for node in card.locator(".cl-node:not(.cl-client)").all():
        expect(node).to_be_in_viewport(ratio=0.99)
    kill_the_leader(card)

    result = run(page, "charts.availability(")
    chart = result.locator('[data-mime-type="image/svg+xml"] img')
    assert "no%20operation%20succeeded" in chart.get_attribute("src")
    # The explanation comes before the cluster, which is next to the text that follows.
    result.locator(".output_container:has(.cl-question) ~ * .cl-node").first.wait_for()
    home.get_by_role("button", name="Show it here").click()
    expect(home.locator(".cl-node:not(.cl-client)")).to_have_count(5)
    expect(page.locator(".clusterlab-view")).to_have_count(1)


@pytest.mark.extra
@pytest.mark.browser
def test_every_display_is_readable_and_appears_once_in_every_theme(server, page):
    url, folder = server
    cells = [nbformat.v4.new_code_cell(code) for code in (gallery.SETUP, *gallery.CELLS.values())]
    for cell in cells:
        cell.metadata["jupyter"] = {"source_hidden": True}
    metadata = json.loads(LAB.read_text(encoding="utf-8"))["metadata"]
    nbformat.write(nbformat.v4.new_notebook(cells=cells, metadata=metadata), folder / "all.ipynb")
    open_notebook(page, url, "all.ipynb")
    run_to_the_end(page)
    page.set_viewport_size({"width": 1366, "height": 4000})
    page.evaluate("document.querySelectorAll('details').forEach((part) => (part.open = true))")
    cards = page.locator(".jp-Cell-outputArea", has=page.locator(".cl-question"))
    cut_off = cards.evaluate_all("areas => areas.map((a) => a.scrollHeight - a.clientHeight)")
    assert max(cut_off) <= 1, "Notebook 7 has put a card into a scroll box"
    problems = {}
    for editor, scheme in THEMES if THOROUGH else (THEMES[0], THEMES[-1]):
        page.emulate_media(color_scheme=scheme)
        if not page.locator("#vs-code").count():
            choose_theme(page, scheme if editor == "Jupyter" else "light")
        if editor == "VS Code":
            page.evaluate(VS_CODE, scheme)
        ratios = contrast.in_notebook(page)
        assert len(ratios) > 500
        # On failure, this prints the output of each cell whose widget is missing.
        without_widget = page.locator(".jp-Cell", has=page.locator(".cl-still:visible"))
        expect(without_widget, f"{editor}, {scheme}").to_have_text([], use_inner_text=True)
        problems |= {f"{editor}, {scheme}, {k}": v for k, v in contrast.too_low(ratios).items()}
    assert not problems, "\n".join(f"{ratio} {name}" for name, ratio in problems.items())
    page.add_style_tag(content=".output * { color: #eee !important }")
    assert min(contrast.in_window(page).values()) < 2, "pale text would be found"


def test_the_gallery_names_every_module_that_displays_something():
    displays = re.compile(
        r"def (_repr_html_|_repr_mimebundle_|_ipython_display_)|_esm =|\.add_class\(\"clusterlab"
    )
    package = ROOT / "clusterlab"
    modules = {
        path.relative_to(package).as_posix()
        for path in package.rglob("*.py")
        if displays.search(path.read_text(encoding="utf-8"))
    }
    assert modules <= {*" ".join(gallery.CELLS).split(), *gallery.PLAIN_TEXT}


def test_every_widget_brings_the_styles_for_editors():
    """In the gallery, one widget's styles would cover for another's."""
    for path in (ROOT / "clusterlab").rglob("*.py"):
        source = path.read_text(encoding="utf-8")
        styles = re.findall(r'_esm = .*\n +_css = .*(?:"editors"|style\(\))', source)
        assert len(styles) == source.count("_esm = "), path


@pytest.mark.parametrize("name", NAMES)
def test_a_request_to_click_a_running_cluster_is_close_to_a_cell_that_shows_it(name):
    """Without a side panel, the cluster is below the latest cell that has no view of its own."""
    request = re.compile(r"(?i)\*\*(right-click|click|press) (?!next|replay|start)|press \*\*split")
    other_view = re.compile(r"\b(show|explorable|watch_traffic|run_answer|be_the_\w+|practice)\(")
    cells = nbformat.read(path_of("solutions", name), as_version=4).cells
    is_running, code, between = False, "", ""
    for cell, following in pairwise(cells):
        if cell.cell_type == "code":
            code, between = cell.source, ""
            has_stopped = re.search(r"\.(stop|finish)\(", code)
            is_running = bool(re.search(r"\bwatch\(", code) or (is_running and not has_stopped))
            continue
        for found in request.finditer(cell.source) if is_running else ():
            text = re.sub(r"(?s)<details>.*?</details>", "", between + cell.source[: found.start()])
            is_below = len(text) < 500 and "![" not in text and not other_view.search(code)
            is_above = "predict(" in following.source and "Make a prediction" in text
            assert is_below or is_above, cell.source[found.start() :][:80]
        between += cell.source

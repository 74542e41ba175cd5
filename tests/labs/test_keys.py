"""Keys that follow a click in one of our widgets never edit the notebook, in a real JupyterLab."""

from collections.abc import Iterator

import nbformat.v4 as notebooks
import pytest
from playwright.sync_api import Locator, Page, expect

from tools.labs.jupyter import browser_page, lab_server

pytestmark = [pytest.mark.browser, pytest.mark.long]

SETUP = """from clusterlab import *
sim = Cluster(Raft.group(3))
sim.run_until_leader()
def line(slope=1):
    return Plot({"y": [(0, 0), (1, slope)]})
print("set", "up")
"""
# For each widget, the code that shows it and the parts to click.
WIDGETS = {
    "replay": (
        "show(sim.trace, unfold=['diagram'])",
        [".cl-node", ".cl-stage", ".cl-tapecanvas", "[type=search]"],
    ),
    "question": ('predict("00/leader-dies")', [".cl-option", ".cl-question b"]),
    "sliders": ("explorable(line, slope=range(5))", ["[type=range]", ".cl-plot"]),
    "incident": (
        'interview.incident("sold-twice")',
        ["button:text('Start over')", ".clusterlab-studio p"],
    ),
    "interview": ("interview.studio()", [".clusterlab-studio .widget-html"]),
    "room": ("share(sim)", ["button:text-is('vote')", ".clusterlab-room .widget-label"]),
}
# In the notebook, these keys undo typing, and cut, delete, insert, convert and merge cells.
KEYS = ["Control+z", *"xxddabmzv", "Shift+M", "Alt+Enter", *["Control+z"] * 3, "Control+Backspace"]
SOURCES = "jupyterapp.shell.currentWidget.model.toJSON().cells.map((c) => [c.cell_type, c.source])"
# anywidget loads each script from a Blob, and waits for two seconds.
SLOW_SCRIPTS = """() => {
  const Original = Blob, delay = "await new Promise((go) => setTimeout(go, 2500));";
  window.Blob = function (parts, options) {
    return new Original(options?.type === "text/javascript" ? [delay, ...parts] : parts, options);
  };
  return () => { window.Blob = Original; };
}"""


@pytest.fixture(scope="module")
def page(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Page]:
    folder = tmp_path_factory.mktemp("keys")
    path = folder / "labs" / "00_keys" / "00_keys.ipynb"
    path.parent.mkdir(parents=True)
    kernel = {"display_name": "Python 3 (ipykernel)", "language": "python", "name": "python3"}
    cells = [notebooks.new_code_cell(source) for source in (SETUP, "", "", "")]
    notebook = notebooks.new_notebook(cells=cells, metadata={"kernelspec": kernel})
    path.write_text(notebooks.writes(notebook), encoding="utf-8")
    settings = folder / "home" / ".jupyter" / "jupyter_lab_config.py"
    settings.parent.mkdir(parents=True)
    settings.write_text("c.LabApp.expose_app_in_browser = True", encoding="utf-8")
    with lab_server(folder, CLUSTERLAB_ENGINE="sim") as (url, _), browser_page(1366, 1100) as page:
        page.goto(url)
        expect(page.get_by_text("Python 3 (ipykernel) | Idle")).to_be_visible()
        cell(page, 0).locator(".cm-content").press("Control+Enter")
        expect(page.get_by_text("set up")).to_be_visible()
        yield page


def cell(page: Page, index: int) -> Locator:
    return page.locator(f'.jp-Cell[data-windowed-list-index="{index}"]')


def type_into(page: Page, index: int, text: str) -> None:
    cell(page, index).locator(".jp-InputArea .cm-content").click()  # an output may have an editor
    page.keyboard.press("Control+a")
    page.keyboard.insert_text(text)


def show(page: Page, code: str) -> None:
    type_into(page, 1, code)
    page.keyboard.press("Control+Enter")


def check_keys_after_clicking(page: Page, target: Locator, text: str) -> None:
    """Type in a cell, click the target, press keys, and then run the cell with Shift+Enter."""
    target.wait_for()
    type_into(page, 2, f"print({text!r})")
    before = page.evaluate(SOURCES)
    target.click()
    for key in KEYS:
        page.keyboard.press(key)
    if target.get_attribute("type") == "search":  # Shift+Enter goes to the previous match there
        page.keyboard.press("Escape")
    page.keyboard.press("Shift+Enter")
    expect(cell(page, 2).locator(".jp-OutputArea-output")).to_have_text(text)
    assert page.evaluate(SOURCES) == before


@pytest.mark.extra(except_for=["sliders"])
@pytest.mark.parametrize("name", WIDGETS)
def test_keys_after_a_click_in_a_widget_leave_the_notebook_alone(page: Page, name: str) -> None:
    code, parts = WIDGETS[name]
    show(page, code)
    for number, part in enumerate(parts):
        target = cell(page, 1).locator(f"{part}:visible").first
        check_keys_after_clicking(page, target, f"{name} {number}")


def test_the_qr_code_of_a_room_can_fill_the_window(page: Page) -> None:
    show(page, "None")
    expect(page.locator(".cl-qr")).to_have_count(0)
    show(page, "share(sim)")
    small, large = page.locator(".cl-qr svg").first, page.locator(".cl-qr-large svg")
    expect(small).to_have_css("width", "360px")
    small.click()
    expect(large).to_be_in_viewport(ratio=1)
    expect(large).to_have_css("height", "1030px")
    page.keyboard.press("Escape")
    expect(large).to_be_hidden()


@pytest.mark.extra
def test_ctrl_z_undoes_the_fault_in_the_side_panel_and_in_the_cell(page: Page) -> None:
    show(page, "watch(Cluster(Raft.group(3)))")
    for place in (".clusterlab-side", ".jp-Cell"):
        node = page.locator(f'{place} [data-node="n2"]')
        node.wait_for()
        type_into(page, 2, "answer = 42")
        node.click()
        expect(node).to_have_attribute("data-health", "dead")
        page.keyboard.press("Control+z")
        expect(node).to_have_attribute("data-health", "up")
        expect(cell(page, 2).locator(".cm-content")).to_have_text("answer = 42")
        page.keyboard.press("Control+s")
        page.wait_for_function("!jupyterapp.shell.currentWidget.model.dirty")
        last = '[data-do="close"]' if place == ".clusterlab-side" else '[data-do="beside"]'
        check_keys_after_clicking(page, page.locator(f"{place} [data-do=heal]"), f"heal {place}")
        type_into(page, 2, "print('moved')")
        before = page.evaluate(SOURCES)
        page.locator(last).click()  # the button disappears, and the view moves
        for key in KEYS:
            page.keyboard.press(key)
        assert page.evaluate(SOURCES) == before


def test_a_guest_follows_the_replay_in_the_teachers_notebook(page: Page) -> None:
    chapters = "[('send', 'At first'), ('leader', 'At last')]"
    show(page, f"view = show(sim.trace, chapters={chapters}); print(share(view).link); view")
    with page.expect_popup() as opened:
        cell(page, 1).locator("pre a[href^='http://127.0.0.1']").click()
    with opened.value as guest:
        expect(guest.locator(".cl-chaptertext")).to_have_text("At first")
        cell(page, 1).locator('[data-do="next-chapter"]').click()
        expect(guest.locator(".cl-chaptertext")).to_have_text("At last")


@pytest.mark.extra
def test_a_widget_whose_script_starts_late_misses_no_update(page: Page) -> None:
    show(page, "None")
    expect(page.locator(".cl-explorable, .cl-question")).to_have_count(0)
    undo = page.evaluate_handle(SLOW_SCRIPTS)
    try:
        widgets = (
            WIDGETS["sliders"][0],
            'predict("00/two-and-three")',
            'interview.design("tickets")',
        )
        show(page, f"display({', '.join(widgets)})")
        expect(page.locator(".cl-explorable .cl-plot svg")).to_be_attached()
        expect(page.locator(".cl-question")).to_have_attribute("data-step", "predict")
        expect(page.get_by_label("Your question")).to_be_attached()
    finally:
        undo.evaluate("undo => undo()")

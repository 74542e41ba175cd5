"""A real JupyterLab keeps its place when the side panel opens or closes, and rewinds a cluster."""

from collections.abc import Iterator

import nbformat.v4 as notebooks
import pytest
from playwright.sync_api import Locator, Page, expect

from tools.labs.jupyter import browser_page, lab_server, scroll_to

pytestmark = [pytest.mark.browser, pytest.mark.extra]

START = """from clusterlab import *
cluster = Cluster(Raft.group(3))
cluster.put("x", "first")
cluster.run(1000)
cluster.put("x", "second")
watch(cluster, speed=0.02)"""
PROSE = "This paragraph takes twice as many lines while the panel is open. " * 40
READ = '[operation.call.value for operation in cluster.history], cluster.health("n1")'
STOP = "chart = charts.availability(cluster.trace)\nthreading.Timer(4, cluster.stop).start()\nchart"
SOURCES = [START, PROSE, PROSE, READ, PROSE, f"import threading\n{STOP}", PROSE, PROSE]
SETTLED_TOP = """async (element) => {
  const scroller = element.closest(".jp-WindowedPanel-outer");
  const look = () => `${element.getBoundingClientRect().top} ${scroller.clusterlabHold}`;
  for (let before, still = 0; still < 20; ) {
    before = look();
    await new Promise(requestAnimationFrame);
    still = look() === before ? still + 1 : 0;
  }
  return element.getBoundingClientRect().top;
}"""
"""JavaScript for an element's position, once neither it nor `keep_place.js` is moving any more."""


@pytest.fixture(scope="module")
def notebook(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Page]:
    folder = tmp_path_factory.mktemp("place")
    path = folder / "labs" / "00_place" / "00_place.ipynb"
    path.parent.mkdir(parents=True)
    kernel = {"display_name": "Python 3 (ipykernel)", "language": "python", "name": "python3"}
    cells = [
        notebooks.new_markdown_cell(source) if source is PROSE else notebooks.new_code_cell(source)
        for source in SOURCES
    ]
    content = notebooks.new_notebook(cells=cells, metadata={"kernelspec": kernel})
    path.write_text(notebooks.writes(content), encoding="utf-8")
    with lab_server(folder, CLUSTERLAB_ENGINE="sim") as (url, _), browser_page(1366, 768) as page:
        page.emulate_media(reduced_motion="reduce")
        page.goto(url)
        expect(page.get_by_text("Python 3 (ipykernel) | Idle")).to_be_visible()
        yield page


@pytest.fixture
def page(notebook: Page) -> Page:
    """The notebook, with a new cluster in its panel."""
    notebook.evaluate("document.querySelector('.clusterlab-side .cl-node')?.classList.add('old')")
    scroll_to(notebook, 0)
    run(notebook, 0)
    expect(notebook.locator(".cl-node.old")).to_have_count(0)
    expect(notebook.locator(".clusterlab-side .cl-node").first).to_be_visible()
    return notebook


def run(page: Page, index: int) -> Locator:
    cell = page.locator(f'.jp-Cell[data-windowed-list-index="{index}"]')
    cell.locator(".cm-content").click()
    page.keyboard.press("Control+Enter")
    return cell


def test_a_click_in_the_past_changes_the_cluster_of_the_notebook(page):
    page.locator(".cl-slider").fill("600")
    expect(page.locator(".cl-dockhead")).to_contain_text("This is the past")
    page.locator('.cl-node[data-node="n1"]').click()
    expect(page.locator('.cl-node[data-node="n1"]')).to_have_attribute("data-health", "dead")
    expect(page.locator("[data-do=live]")).to_have_attribute("aria-pressed", "true")
    expect(run(page, 3).locator(".jp-OutputArea-output")).to_have_text("(['first'], 'dead')")


def test_the_notebook_keeps_its_place_when_the_panel_closes_and_opens(page):
    output = run(page, 3).locator(".jp-OutputArea-output")
    expect(output).to_contain_text("first")
    top = output.evaluate(SETTLED_TOP)
    for control, panels in (("close", 0), ("beside", 1)):
        page.locator(f"[data-do={control}]").dispatch_event("click")
        expect(page.locator(".clusterlab-side")).to_have_count(panels)
        assert output.evaluate(SETTLED_TOP) == pytest.approx(top, abs=4)


def test_a_new_chart_stays_on_screen_when_the_cluster_stops(page):
    chart = run(page, 5).locator(".js-plotly-plot")
    expect(chart).to_be_visible()
    expect(page.locator(".clusterlab-side")).to_have_count(0)
    chart.evaluate(SETTLED_TOP)
    expect(chart).to_be_in_viewport(ratio=0.95)

"""Lab 00 as a learner meets it: opened in JupyterLab, run on Ray, and clicked through.

All tests use one JupyterLab and one Ray, which take a minute to start.
"""

import os
import re
import time
from collections.abc import Iterator
from itertools import cycle

import ipykernel
import psutil
import pytest
from playwright.sync_api import Locator, Page, expect

from clusterlab.live.machine import is_alive, wait_for
from tests.effort import THOROUGH
from tests.labs.view_walkthrough import walk_through_view
from tools.browser import wait_until
from tools.labs.jupyter import (
    browser_page,
    choose,
    lab_server,
    run_all,
    run_cell,
    scroll_to,
    take_copy,
    wait_until_idle,
)
from tools.labs.notebooks import settings
from tools.labs.view_controls import LARGE, ViewControls, large_view_control
from tools.processes import MARK, command, describe, marked_processes

pytestmark = [pytest.mark.ray, pytest.mark.browser]

FEW_FRAMES = """
window.requestAnimationFrame = (draw) => setTimeout(() => draw(performance.now()), 100);
window.cancelAnimationFrame = (frame) => clearTimeout(frame);
"""
"""Limits a page to ten frames per second. Without a GPU, sixty would occupy a whole core."""


def nodes(page: Page, **attributes: str):
    having = "".join(f'[data-{name}="{value}"]' for name, value in attributes.items())
    return page.locator(f'.clusterlab-view [data-node^="n"]{having}')


def ray_processes() -> list[psutil.Process]:
    """The processes of Ray and of nodes that this session has started."""
    ray = re.compile(r"ray::|raylet|gcs_server|ray/_private|ray/dashboard")
    return [
        process for process in marked_processes(os.environ[MARK]) if ray.search(command(process))
    ]


@pytest.fixture(scope="module")
def page(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Page]:
    """A page with lab 00, whose clusters run on Ray, slowly enough for a busy machine."""
    folder = take_copy(tmp_path_factory.mktemp("lab"), "00")
    with lab_server(folder, **settings("live", 0.5)) as (url, _), browser_page() as page:
        if not THOROUGH:
            page.add_init_script(FEW_FRAMES)
        page.goto(url)
        page.locator(".jp-Notebook").wait_for()
        expect(page.get_by_text("Python 3 (ipykernel) | Idle")).to_be_visible()
        yield page


def wait_for_view(page: Page) -> None:
    scroll_to(page, 0)
    page.locator(LARGE).first.scroll_into_view_if_needed()


def set_slow_motion(page: Page, *, is_on: bool) -> None:
    wait_for_view(page)
    page.locator(LARGE).first.press("Shift+M")
    assert ViewControls(page).js("view.playsSlowly") == is_on


def run_the_lab_and_break_it(page: Page) -> None:
    """Run all cells, then kill the leader and partition and heal the network in the view."""
    run_all(page)
    # JupyterLab scrolls to the last cell, sooner or later.
    wait_until(page, lambda: scroll_to(page, 0) or nodes(page).count(), "the view")
    expect(nodes(page)).to_have_count(5)
    expect(nodes(page, role="leader").first).to_be_visible()
    scroll_to(page, 1)
    if ipykernel.version_info[0] >= 7:  # the view was updated while a cell was running
        expect(page.locator(".jp-CodeCell .jp-InputPrompt").last).to_have_text("[*]:")
    wait_until_idle(page, 300)  # slow motion takes real time
    set_slow_motion(page, is_on=False)  # a click that a caption overtakes would be refused

    assert run_cell(page, "count_tickets(cluster).lost") == "[]"
    wait_for_view(page)
    expect(nodes(page, health="up")).to_have_count(5)
    expect(nodes(page, role="leader")).to_have_count(1)

    # A click on the leader kills its process.
    leader = nodes(page, role="leader").get_attribute("data-node")
    assert leader is not None
    pid = int(run_cell(page, f'cluster.pid("{leader}")'))
    wait_for_view(page)
    nodes(page, role="leader").click()
    expect(page.locator(f'[data-node="{leader}"]')).to_have_attribute("data-health", "dead")
    assert wait_for(lambda: not is_alive(pid), 60)
    # The notebook's ▶ runs the cell at which the learner was, and does not restart the cluster.
    expect(page.locator(".jp-Cell.jp-mod-active .cl-placeholder")).to_have_count(0)

    # After scrolling, the side panel shows the election. A click there restarts the node.
    assert run_cell(page, "count_tickets(cluster).lost") == "[]"
    panel = page.locator(".clusterlab-side")
    successor = panel.locator(f'[data-role="leader"]:not([data-node="{leader}"])')
    expect(successor).to_have_count(1)
    panel.locator(f'[data-node="{leader}"]').click()
    expect(nodes(page, health="up")).to_have_count(5)

    # The partition puts the leader in the minority, so the majority elects a new one.
    wait_for_view(page)
    old = nodes(page, role="leader").first.get_attribute("data-node")
    view = ViewControls(page)
    ring = view.ring()
    view.isolate_by_line([old, ring[ring.index(old) - 1]])
    other = page.locator(
        f'.clusterlab-view [data-node^="n"][data-role="leader"]:not([data-node="{old}"])'
    )
    expect(other).to_have_count(1)
    large_view_control(page, '[data-do="heal"]').click()
    expect(nodes(page, role="leader")).to_have_count(1)
    writes = 'len([op for op in cluster.history.ok() if op.client == "office"]) > 10'
    assert run_cell(page, writes) == "True"
    assert run_cell(page, "count_tickets(cluster).lost") == "[]"
    set_slow_motion(page, is_on=True)


def answers_of(page: Page, question: str) -> Locator:
    """Scroll to the first question that matches a pattern, and return it."""
    found = page.locator(".cl-question").filter(has_text=re.compile(question))
    shares = cycle(step / 40 for step in range(40))
    wait_until(page, lambda: found.count() or scroll_to(page, next(shares)), repr(question))
    found.first.scroll_into_view_if_needed()
    return found.first


def restart_kernel(page: Page) -> None:
    choose(page, "Kernel", "Restart Kernel…")
    page.locator(".jp-Dialog button.jp-mod-accept").click()


def predict_after_the_run(page: Page) -> None:
    """Answer a question whose experiment has already run, which explains the result at once."""
    card = answers_of(page, "What does the client see")
    expect(card).to_have_attribute("data-step", "predict")
    card.get_by_role("radio").first.press("ArrowUp")
    expect(card.get_by_role("radio").last).to_be_focused()
    expect(card.get_by_role("radio", checked=True)).to_have_count(0)  # moving isn't an answer
    card.get_by_role("radio").last.press("Space")
    expect(card).to_have_attribute("data-step", "explain")
    expect(answers_of(page, "Correct:|The run showed:")).to_be_visible()


@pytest.mark.long
def test_a_learner_kills_the_leader_and_compares_the_result_with_the_prediction(page):
    page.emulate_media(reduced_motion="reduce")  # the next test sees animations
    run_the_lab_and_break_it(page)
    predict_after_the_run(page)
    kept = 'from clusterlab import progress; progress().rows["lab 00"]["correct predictions"]'
    assert run_cell(page, kept).endswith(" of 1'")
    run_cell(page, "cluster.stop(); 1")


@pytest.mark.extra(release_only=True)
def test_a_view_supports_injecting_faults_rewinding_and_saving(page, tmp_path):
    page.emulate_media(reduced_motion="no-preference")
    walk_through_view(page, tmp_path)


@pytest.mark.extra
def test_a_kernel_restart_ends_every_process_of_the_cluster(page):
    run_cell(page, "from clusterlab import Cluster, Raft; Cluster(Raft.group(3)).put('x', 1); 1")
    running = ray_processes()
    assert len(running) > 5
    restarted_at = time.time()
    restart_kernel(page)
    _, alive = psutil.wait_procs(running, timeout=120)
    assert not alive, describe(alive)
    # The new kernel may already be starting its own Ray in advance.
    assert not [process for process in ray_processes() if process.create_time() < restarted_at - 1]
    # This also waits for the new kernel. JupyterLab is slow to exit in the middle of a restart.
    expect(page.get_by_text("Python 3 (ipykernel) | Idle")).to_be_visible()
    assert run_cell(page, "'Cluster' in dir()") == "False"

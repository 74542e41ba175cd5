"""The site's script shows the same progress and next step as the map in a notebook."""

import json

import pytest

import clusterlab
from clusterlab.notebook.course_map import map_html
from clusterlab.workspace import progress
from clusterlab.workspace.lab_list import lab_groups, listed_labs
from clusterlab.workspace.lab_tasks import asked_in
from tests.learner import finish, work_on
from tools.browser import browser
from website.course_map import lab_steps
from website.paths import HERE

STATIC = HERE / "sphinx" / "static"
OTHER_ELEMENTS = """
<p id="game-progress" data-levels="[]"></p>
<p id="challenge-progress" data-challenges="[]"></p>
"""
STORAGE = """
export * from "./real_storage.js";
export const labProgress = async () => window.progressFile ?? "";
"""
"""Replaces the function in `storage.js` that reads the progress file from IndexedDB."""
READ_MAP = """() => [...document.querySelectorAll(".cl-map-next, [data-lab]")].map((element) => [
    element.textContent.replaceAll(" ", ""),
    element.dataset.state,
    element.style.getPropertyValue("--done"),
    element.querySelector("[aria-current]") !== null,
])"""


def predict_without_the_experiment(number):
    progress.add_record("guessed", asked_in(number)[0], "any")
    progress.add_record("awaited", asked_in(number)[0])


def finish_all():
    for lab in listed_labs():
        finish(lab.number)


@pytest.mark.long
@pytest.mark.browser
def test_the_site_and_the_notebook_agree_after_each_step(monkeypatch, tmp_path):
    file = tmp_path / "progress.jsonl"
    file.touch()
    monkeypatch.setenv(progress.VARIABLE, str(file))
    monkeypatch.chdir(tmp_path)
    data = f'<script type="application/json" id="lab-steps">{json.dumps(lab_steps())}</script>'
    (tmp_path / "course.html").write_text(
        f'<meta charset="utf-8">{map_html(lab_groups(), {})}{data}{OTHER_ELEMENTS}', "utf-8"
    )
    (tmp_path / "storage.js").write_text(STORAGE)
    (tmp_path / "real_storage.js").write_bytes((STATIC / "storage.js").read_bytes())
    steps = [
        lambda: None,
        lambda: predict_without_the_experiment("05"),
        lambda: work_on("00"),
        lambda: finish("01"),
        lambda: finish("10"),
        lambda: finish("27"),
        finish_all,
        lambda: progress.add_record("saw", asked_in("05")[0], 0),
    ]

    def serve(route):
        name = route.request.url.rpartition("/")[2]
        route.fulfill(path=tmp_path / name if (tmp_path / name).exists() else STATIC / name)

    with browser() as running:
        site, notebook = running.new_page(), running.new_page()
        site.route("**/*", serve)
        site.goto("http://127.0.0.1/course.html")
        for step in steps:
            step()
            site.evaluate("text => { window.progressFile = text; }", file.read_text())
            site.evaluate("import('/progress.js').then((module) => module.showProgress())")
            notebook.set_content(clusterlab.progress()._repr_mimebundle_()["text/html"])
            assert site.evaluate(READ_MAP) == notebook.evaluate(READ_MAP)

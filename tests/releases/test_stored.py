"""Folders that a release wrote still open whole, and give the results that the release gave.

Each test works on a copy. The originals must never be updated to match today's package.
"""

import csv
import json
import re
import shutil
from importlib import import_module
from pathlib import Path

import pytest

from clusterlab import cli
from clusterlab.core.result import ok_or_unknown
from clusterlab.core.trace import Trace
from clusterlab.core.values import apply_change, encode
from clusterlab.exercises.source.markers import PACKAGE_STUB, STUB
from clusterlab.maelstrom.report import check_history
from clusterlab.project.folder import fingerprint, load_results
from clusterlab.replay.replay import replay
from tests.own_course import forgetting_courses

HERE = Path(__file__).parent
HOMEWORK = "course/homework-2.toml"
EXERCISES = "course/course/lab_50_highest/exercises.py"


@pytest.fixture(params=sorted(path.parent.name for path in HERE.glob("*/grading")))
def release(request, tmp_path, monkeypatch):
    """A copy of a release's files, which is also the working directory."""
    folder = shutil.copytree(HERE / request.param, tmp_path / "release")
    if request.param == "61f692c7":
        # Its course's Python uses names that are gone. Upgrade that file, as its author would.
        shutil.copy(HERE / "003345263" / "homework" / EXERCISES, folder / EXERCISES)
    monkeypatch.chdir(folder)
    with forgetting_courses():
        yield folder


def read(path):
    return Path(path).read_text("utf-8-sig")


@pytest.fixture
def inventory(release, monkeypatch):
    monkeypatch.syspath_prepend(release / "values")
    return import_module("inventory")


def test_a_trace_keeps_every_value(release):
    class Place:
        """An unrelated class with the name of one in the trace."""

    _, *events = map(json.loads, read("values/trace.jsonl").splitlines())
    trace = Trace.load("values/trace.jsonl")
    assert [event.to_json() for event in trace] == events
    assert [*Trace.load(trace.save("again.jsonl"))] == [*trace]


def test_the_saves_in_a_trace_add_up_to_the_final_state(inventory):
    disks = {node.id: node.saved() for node in inventory.nodes()}
    for event in Trace.load("values/trace.jsonl").of("save"):
        for name, change in event.data["values"].items():
            disks[event.node][name] = apply_change(disks[event.node][name], change)
    assert {name: encode(disk) for name, disk in disks.items()} == json.loads(
        read("values/states.json")
    )


def test_a_trace_with_varied_values_replays(inventory):
    replayed = replay(Trace.load("values/trace.jsonl"), inventory.nodes())
    assert replayed.ok, str(replayed)
    assert {name: encode(disk) for name, disk in replayed.disks.items()} == json.loads(
        read("values/states.json")
    )


def test_a_program_with_varied_values_ends_in_the_same_state(inventory):
    cluster = inventory.run()
    states = {name: encode(cluster.state(name)) for name in cluster.servers}
    assert states == json.loads(read("values/states.json"))


def test_a_project_keeps_its_progress_and_its_files(release, command):
    project = release / "project"
    before = {path: path.read_bytes() for path in project.rglob("*") if path.is_file()}
    saved, loaded = json.loads(read("project/.progress.json")), load_results(project)
    assert len(loaded) == len(saved) == 15
    for row in saved:
        result, code = loaded[row["result"]["test"]]
        assert row["result"].items() <= vars(result).items()
        assert code == fingerprint(project)
    assert re.search(r"\b9 of \d+ points", command("project", "status", "--folder", "project"))
    command("project", "start", "project")
    assert {path: path.read_bytes() for path in before} == before


@pytest.mark.long
def test_a_project_passes_and_fails_the_same_tests(release, command):
    def outcomes():
        results = load_results(release / "project").values()
        return {result.test: (result.ok, result.points) for result, _ in results}

    before = outcomes()
    (release / "project" / ".progress.json").unlink()
    command("project", "test", "1", "2", "--folder", "project", code=1)
    assert before.items() <= outcomes().items()


@pytest.mark.long
def test_a_course_builds_the_same_student_version(release, command):
    def files(folder):
        found = [path for path in Path(folder).rglob("*.*") if "__pycache__" not in path.parts]
        return {path.relative_to(folder): read(path) for path in found if path.suffix != ".ipynb"}

    command("course", "build", "--course", "course", "--to", "again")
    # The placeholder in a module is a comment for people, so its wording may change.
    again = {name: text.replace(PACKAGE_STUB, STUB) for name, text in files("again").items()}
    handout = files("course/handout")
    del handout[Path(EXERCISES).relative_to("course")]  # the fixture has upgraded it
    assert handout.items() <= again.items()
    notebook = read("again/labs/50_highest/50_highest.ipynb")
    assert "YOUR CODE HERE" in notebook
    assert "max(self.number" not in notebook


def test_an_assignment_deals_the_same_hunts(release, command):
    def hunt_ids(folder):
        files = Path(folder).glob("*/*.py")
        return {
            file.relative_to(folder): re.findall(r"hunt\.\S{40,}", read(file)) for file in files
        }

    command("course", "hunts", HOMEWORK, "--class", "grading/roster.csv", "--to", "again")
    assert [*map(len, hunt_ids("grading/hunts").values())] == [1, 1]
    assert hunt_ids("again") == hunt_ids("grading/hunts")


def test_a_course_with_names_that_are_gone_says_what_to_do(release, capsys):
    shutil.copy(HERE / "61f692c7" / EXERCISES, EXERCISES)
    assert cli.main(["course", "hunts", HOMEWORK, "--class", "grading/roster.csv", "--to", "x"])
    assert "Upgrading" in capsys.readouterr().err


def test_a_practice_hunt_reveals_the_same_bug(release, command):
    _, fix = read("hunt/reveal.out").split("\n", 1)
    assert " ".join(fix.split()) in command("hunt", "--reveal", "hunt/practice.py")


@pytest.mark.long
def test_a_practice_hunt_passes_the_same_parts(release, command):
    _, checked = read("hunt/check.out").split("Checked:")
    printed = command("hunt", "--check", "hunt/practice.py", code=1)
    assert " ".join(checked.split()) in printed


@pytest.mark.long
def test_grading_into_the_old_results_folder_gives_the_same_grades(release, capsys):
    def points(grades):
        return {
            grade["learner"]: {name: task["points"] for name, task in grade["tasks"].items()}
            for grade in json.loads(grades)
        }

    def gradebook(path):
        rows = csv.DictReader(read(path).splitlines())
        return [(row["name"], row["id"], row["points"]) for row in rows]

    files = ["--class", "grading/roster.csv", "--csv", "again.csv", "--out", "grading/graded"]
    assert (
        cli.main(["grade", "grading/submissions", "--assignment", HOMEWORK, "--json", *files]) == 0
    )
    assert points(capsys.readouterr().out) == points(read("grading/grades.json"))
    assert gradebook("again.csv") == gradebook("grading/gradebook.csv")


@pytest.mark.parametrize("workload", ["broadcast", "lin-kv"])
def test_a_maelstrom_store_gives_the_same_verdicts(release, workload):
    (folder,) = (release / "maelstrom" / "store" / workload).iterdir()
    report = check_history(folder / "history.edn", workload)
    results = read(folder / "results.edn")
    assert f":stats {{:count {len(report.ops)}," in results
    assert f":strict {{:valid? {json.dumps(ok_or_unknown(report.strict))}," in results
    assert results.endswith(f":valid? {json.dumps(ok_or_unknown(report))}}}\n")
    assert (
        f":errors {json.dumps(sorted({one.kind for one in report.findings.problems}))}" in results
    )

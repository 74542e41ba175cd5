"""The term project as a task in an assignment."""

import csv
import io
import json
import zipfile
from dataclasses import asdict
from pathlib import Path

import pytest

from clusterlab.classroom.grading.grades import StudentWork
from clusterlab.classroom.grading.platforms.gradescope import grade_submission
from clusterlab.classroom.grading.submissions.reading import read_class
from clusterlab.classroom.grading.tasks.assignment import read_assignment
from clusterlab.classroom.grading.tasks.project import ProjectTask
from clusterlab.cli import main
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.feedback import Feedback, Grading, failed
from clusterlab.project import ProjectResult
from clusterlab.project.folder import start_project
from clusterlab.project.stages import find_tests

SECRET = "a secret that students never see"
HEADER = f"""title = "Milestone"
secret = "{SECRET}"
[[tasks]]
kind = "project"
name = "store"
points = 20
"""
TASK = ProjectTask("store", 20, SECRET, {"stages": [1]})
MODULES = {"store.py": "import kv.server", "kv/server.py": "x = 1", "raft.py": "y = 2"}
SERVER = (Path(__file__).parents[2] / "solutions/project/single_server.py").read_text("utf-8")


def write(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content if isinstance(content, bytes) else content.encode())


def inside(folder, files=MODULES):
    return {f"{folder}/{name}": text for name, text in files.items()}


def zipped(files):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    return data.getvalue()


def only(*graded_tests):
    """The options that grade stages 1 and 2, with 2 points for each of these tests."""
    tests = [test.id for test in find_tests(1) + find_tests(2)]
    points = "".join(f'"{test}" = {2 * (test in graded_tests)}\n' for test in tests)
    return f"stages = [1, 2]\n[tasks.test_points]\n{points}"


CLUTTER = {"my-store/.venv/lib/store.py": "", "__MACOSX/my-store/._store.py": "", "README.md": ""}


@pytest.mark.parametrize(
    ("files", "students"),
    [
        (inside("Ann Lee_12_assignsubmission_file"), ["Ann Lee"]),
        (
            {"Ann Lee_12_assignsubmission_file/p.zip": zipped(inside("my-store") | CLUTTER)},
            ["Ann Lee"],
        ),
        (
            {"leeann_1_10_p.zip": zipped(inside("a/b")), "itoben_LATE_2_11_p.zip": zipped(MODULES)},
            ["itoben", "leeann"],
        ),
        ({"ann.zip": zipped(MODULES), **inside("ben/term/my-store")}, ["ann", "ben"]),
        ({"submission.zip": zipped(MODULES), **inside("ben")}, ["ben", "submission"]),
        (inside("ann"), ["ann"]),
        ({"ann.zip": zipped(MODULES)}, ["ann"]),
        (MODULES, ["class"]),
    ],
    ids=["Moodle", "Moodle zip", "Canvas", "by hand", "no name", "one folder", "one zip", "bare"],
)
def test_a_project_is_found_in_any_layout(tmp_path, files, students):
    write(tmp_path / "class", files)
    works = read_class(tmp_path / "class", needs=TASK.needs).works
    assert [work.learner for work in works] == students
    for work in works:
        assert TASK.candidates(work)[0].request["files"] == MODULES
        assert TASK.problems(work) == []


def test_canvas_renames_modules_that_are_uploaded_again(tmp_path):
    write(tmp_path, {"leeann_1_10_store-2.py": "import raft", "leeann_1_11_raft-1.py": "y = 2"})
    (work,) = read_class(tmp_path, needs=TASK.needs).works
    assert TASK.candidates(work)[0].request["files"].keys() == {"store.py", "raft.py"}


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"kv.py": ""}, "has no file named store.py"),
        ({"p/old/store.py": "", "p/store.py": ""}, "p/store.py was graded, and not p/old/store.py"),
        ({"store.py": "#" * 2_000_001}, "more than 2,000,000 characters"),
    ],
)
def test_a_missing_or_ambiguous_project_is_reported(files, expected):
    (problem,) = TASK.problems(StudentWork("Ann", False, {}, files=files))
    assert expected in problem


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("stages = [11]", "There is no stage 11"),
        ('stages = "1-3"', "a list of stage numbers"),
        ('test_points = { "5/figure8" = 1 }', "figure_8"),
        ('test_points = { "5" = 1 }', "needs names such as"),
        ('test_points = { "5/figure_8" = -1 }', "0 or more"),
        ('stages = [1]\ntest_points = { "5/figure_8" = 1 }', "`stages` lacks 5"),
        (only(), "every test has 0 points"),
    ],
    ids=lambda text: text[:20],
)
def test_a_mistake_in_the_task_is_explained(tmp_path, options, expected):
    write(tmp_path, {"hw.toml": HEADER + options})
    with pytest.raises(ScenarioError, match=expected):
        read_assignment(tmp_path / "hw.toml")


def test_the_seeds_depend_on_the_secret_which_stays_with_the_grader():
    work = StudentWork("Ann", False, {}, files=MODULES)
    requests = [
        ProjectTask("store", 1, secret, TASK.options).candidates(work)[0].request
        for secret in (SECRET, SECRET + "!", "")
    ]
    secret_seeds, others, public = (request["seeds"]["1/outage"] for request in requests)
    assert public == list(range(len(secret_seeds)))
    assert set(secret_seeds).isdisjoint(others + public)
    assert SECRET not in json.dumps(requests)


def test_a_stage_that_could_not_be_checked_costs_only_its_own_points(tmp_path):
    write(tmp_path, {"hw.toml": HEADER + only("1/outage", "2/data_survives")})
    (task,) = read_assignment(tmp_path / "hw.toml").tasks
    first = Feedback(
        "", True, "", grading=Grading(results=[asdict(ProjectResult("1/outage", True, 1, 1))])
    )
    verdict = task.combine([first, failed("It takes too long.")])
    assert task.earned(verdict) == 10
    assert "Stage 2: 0 of 2 (It takes too long)" in verdict.sentence
    assert verdict.grading.unfinished


@pytest.mark.long
def test_a_class_gets_points_per_test(tmp_path):
    forgetful = SERVER.replace("Timer, durable", "Timer, volatile as durable")
    write(tmp_path, {"hw.toml": HEADER + only("1/outage", "2/data_survives")})
    write(tmp_path / "class", {"ann/store.py": SERVER, "ben.zip": zipped({"store.py": forgetful})})
    start_project(tmp_path / "class" / "cy")
    arguments = [tmp_path / "class", "--assignment", tmp_path / "hw.toml", "--out", tmp_path / "o"]
    assert main(["grade", *map(str, arguments)]) == 0
    rows = csv.DictReader((tmp_path / "o" / "grades.csv").read_text("utf-8-sig").splitlines())
    assert {row["learner"]: row["store"] for row in rows} == {"ann": "20", "ben": "10", "cy": "0"}
    assert "project replay 2/data_survives --seed" in (tmp_path / "o/private/ben.html").read_text()
    assert "store.py has no class Server" in (tmp_path / "o" / "cy.html").read_text()


@pytest.mark.long
def test_gradescope_gets_the_points_and_every_tests_result(tmp_path):
    write(tmp_path, {"hw.toml": HEADER + only("1/outage"), "submission/my-store/store.py": SERVER})
    results = grade_submission(tmp_path, read_assignment(tmp_path / "hw.toml"), "hidden")
    assert (results["score"], results["output"]) == (20, "Answers found: store.")
    assert "1/outage passed, 2 of 2" in results["tests"][0]["output"]


def test_the_files_that_came_with_the_project_are_not_listed_as_skipped(tmp_path):
    start_project(tmp_path / "ann" / "my-store")
    write(tmp_path, {"ann/my-store/design.md": "", "ben/store.py": ""})
    ann, _ = read_class(tmp_path, needs=TASK.needs).works
    assert ann.skipped == ("ann/my-store/design.md (not a notebook)",)

"""Released tests never change, and folders and assignments keep the version that they have."""

import hashlib
import json
import re
import shutil
from pathlib import Path

import pytest

from clusterlab.classroom.grading.tasks.assignment import read_assignment
from clusterlab.classroom.grading.tasks.project import ProjectTask
from clusterlab.cli import main
from clusterlab.cli.exit_codes import USAGE
from clusterlab.core.errors import ScenarioError
from clusterlab.project import ProjectResult, project_tests, score_project
from clusterlab.project.code import Code
from clusterlab.project.folder import save_results, start_project
from clusterlab.project.run import Run
from clusterlab.project.runner import seeds_of
from clusterlab.project.stages import STAGES, find_tests
from clusterlab.project.versions import LATEST_VERSION, folder_version

RELEASE = Path(__file__).parents[1] / "releases" / "61f692c7"


def digest(value):
    return hashlib.sha256(json.dumps(value).encode()).hexdigest()[:12]


def listed_tests(folder):
    """The rows of the handouts' tables."""
    return [
        (f"{int(path.name[:2])}/{name}", int(points), description)
        for path in sorted(folder.glob("handouts/*.md"))
        for name, points, description in re.findall(
            r"(?m)^\| `(\w+)` \| (\d+) \| (.*) \|$", path.read_text("utf-8")
        )
    ]


def version(number):
    return [test for stage in STAGES for test in stage.tests_in(number)]


def test_version_1_has_the_tests_and_points_of_its_handouts():
    assert [(t.id, t.points, t.description) for t in version(1)] == listed_tests(
        RELEASE / "project"
    )


def test_version_1_keeps_its_public_and_secret_seeds():
    assert digest([(seeds_of(t), seeds_of(t, secret="fall")) for t in version(1)]) == "af912cc5194d"


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("5/returning_leader", "023abcf17be0"),
        ("7/leader_churn", "4fc0345f9603"),
        ("9/retry_after_move", "ede27e76d7b4"),
    ],
)
def test_a_seed_of_version_1_keeps_its_run(reference, name, expected):
    (test,) = find_tests(name)
    run = Run(test.system(Code(reference)), 3, test.network)
    test.script(run)
    assert digest([(round(e.at_ms, 3), e.node, e.kind) for e in run.sim.trace]) == expected


def test_test_names_are_unique_across_versions():
    names = [test.id for stage in STAGES for test in stage.tests]
    assert len(names) == len(set(names))


def test_an_assignment_gets_the_latest_version_unless_it_names_another(tmp_path):
    header, *_, project = (RELEASE / "course/homework-2.toml").read_text("utf-8").split("[[tasks]]")
    (tmp_path / "homework.toml").write_text(f"{header}[[tasks]]{project}", "utf-8")
    (task,) = read_assignment(tmp_path / "homework.toml").tasks
    assert task.version == LATEST_VERSION
    for options, number in (({}, LATEST_VERSION), ({"tests_version": 1}, 1)):
        stages = ProjectTask("store", 10, "", options).stages()
        assert [test for _, tests in stages for test in tests] == version(number)


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({"tests_version": 99}, "Upgrade clusterlab"),
        ({"tests_version": "2"}, "whole number"),
        ({"tests_version": True}, "whole number"),
    ],
)
def test_a_wrong_version_in_an_assignment_is_explained(options, expected):
    with pytest.raises(ScenarioError, match=expected):
        ProjectTask("store", 10, "", options).validate()


def test_a_folder_keeps_its_version_until_the_student_switches(tmp_path, capsys):
    folder = shutil.copytree(RELEASE / "project", tmp_path / "old")
    code = (folder / "store.py").read_bytes()
    start_project(folder)
    assert project_tests(folder) == project_tests() == [test.id for test in version(1)]
    assert main(["project", "status", "--folder", str(folder)]) == 0
    assert "of 125 points" in capsys.readouterr().out
    for number in (2, 1):
        assert main(["project", "start", str(folder), "--tests-version", str(number)]) == 0
        assert [row[0] for row in listed_tests(folder)] == project_tests(folder)
        assert project_tests(folder) == [test.id for test in version(number)]
    assert "project_tests(Path(__file__).parent)" in (folder / "test_store.py").read_text("utf-8")
    assert (folder / "store.py").read_bytes() == code


def test_a_new_folder_and_the_reference_solution_get_the_latest_version(tmp_path, reference):
    start_project(tmp_path)
    assert folder_version(tmp_path) == folder_version(reference) == LATEST_VERSION
    assert main(["project", "test", "--folder", str(tmp_path), "--tests-version", "0"]) == USAGE


def test_a_students_file_does_not_choose_the_version_of_a_secret_grade(reference, monkeypatch):
    monkeypatch.setattr("clusterlab.project.runner.run_tests", lambda _, tests, **__: tests)
    assert score_project(reference) == version(LATEST_VERSION)
    assert score_project(RELEASE / "project", secret="fall") == version(LATEST_VERSION)
    assert score_project(reference, secret="fall", tests_version=1) == version(1)


@pytest.mark.parametrize(("stage", "seeds"), [(9, "0b3fc7a49668"), (10, "c98a286f79b9")])
def test_a_withdrawn_model_check_leaves_its_point_and_its_seeds_to_another_test(stage, seeds):
    name = f"{stage}/prepared_model_check"
    (test,) = find_tests(name)
    assert (test.id, test.points) == (f"{stage}/without_faults", 1)
    task = ProjectTask("store", 10, "fall", {"test_points": {name: 4}})
    task.validate()
    assert task._points(test) == 4
    assert digest([seeds_of(test), seeds_of(test, secret="fall"), task.seeds(test)]) == seeds


def test_version_2_keeps_the_points_of_every_stage():
    points = [sum(test.points for test in stage.tests_in(2)) for stage in STAGES]
    assert points == [9, 10, 15, 18, 23, 20, 23, 24, 25, 26]


def test_the_stored_result_of_a_withdrawn_test_still_counts(tmp_path, capsys):
    start_project(tmp_path)
    for test in ("9/prepared_model_check", "10/prepared_model_check", "9/without_faults"):
        save_results(tmp_path, [ProjectResult(test, True, 1, 1)], "earlier code")
    assert main(["project", "status", "--folder", str(tmp_path)]) == 0
    assert "\n2 of 193 points" in capsys.readouterr().out

"""The Gradescope autograder: what students see, due dates, groups and the time limit."""

import json
import subprocess
import sys
import zipfile
from dataclasses import asdict
from pathlib import Path

import pytest

from clusterlab.classroom.grading import time_budget
from clusterlab.classroom.grading.checkers import pool
from clusterlab.classroom.grading.grades import StudentWork
from clusterlab.classroom.grading.platforms import gradescope
from clusterlab.classroom.grading.submissions.layouts import Student
from clusterlab.classroom.grading.tasks.assignment import read_assignment
from clusterlab.cli import main
from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.feedback import Feedback, Grading, failed
from clusterlab.project import ProjectResult
from clusterlab.project.stages import find_tests
from clusterlab.runner import landlock
from clusterlab.runner.jobs import Job
from clusterlab.runner.limits import Limit
from tests.own_course import (
    CORRECT,
    EXERCISE,
    PASSES_PUBLIC_TESTS,
    forgetting_courses,
    new_course,
    submission,
)
from tools.sample_class import notebook

HEADER = (
    'title = "H"\ndue = 2030-01-31T23:59:00-05:00\nsecret = "a secret that students never see"\n'
)
KINDS = {"exercise": "15/step-down", "bug-hunt": "hunt", "project": "store"}
SERVER = (Path(__file__).parents[2] / "solutions/project/single_server.py").read_text("utf-8")
PASSED = Feedback("", True, "")
STEP_DOWN = "class Mine:\n    def f(self):\n        {}\ncheck_exercise('15/step-down', Mine)"


def write(folder, files):
    folder.mkdir(exist_ok=True)
    for name, text in files.items():
        (folder / name).write_text(text, "utf-8")


def homework(folder, *kinds, more=""):
    tasks = (f'[[tasks]]\nkind = "{k}"\nname = "{KINDS[k]}"\npoints = 10\n' for k in kinds)
    write(folder, {"hw.toml": HEADER + "".join(tasks) + more})
    return read_assignment(folder / "hw.toml")


def submit(folder, files, **metadata):
    write(folder / "submission", files)
    write(folder, {"submission_metadata.json": json.dumps(metadata)})


def saved(folder):
    return json.loads((folder / "results" / "results.json").read_text())


def seen_by_student(results):
    """All of the results but those that Gradescope's specification says it holds back."""
    shown = [test for test in results["tests"] if test["visibility"] == "visible"]
    hides_total = len(shown) < len(results["tests"])
    rest = {key: value for key, value in results.items() if key != "score" or not hides_total}
    return rest | {"tests": shown, "number of tests": len(results["tests"])}


def passing(request):
    results = [asdict(ProjectResult(test, True, 1, 1)) for test in request.get("seeds", ())]
    return Feedback("", True, "", grading=Grading(results=results))


@pytest.fixture
def check_with(monkeypatch):
    """Replaces the checks with a function of the request and the time limit."""

    def check_with(function):
        def verdicts(requests, _cache, _workers, timeout_s):
            yield from ((key, function(request, timeout_s)) for key, request in requests.items())

        monkeypatch.setattr(time_budget, "check_all", verdicts)

    return check_with


@pytest.mark.parametrize("visibility", ["after_published", "after_due_date"])
def test_nothing_visible_depends_on_a_verdict(tmp_path, check_with, visibility):
    assignment = homework(tmp_path, *KINDS, more="stages = [1, 2]")
    ((_, hunt_id),) = assignment.tasks[1].deal([Student("Mia Novak")])
    files = {"lab.ipynb": notebook("import time", STEP_DOWN.format("time.sleep(1)"))}
    files |= {"hunt.py": f"HUNT_ID = {hunt_id!r}", "store.py": "x = 1"}
    files["progress.jsonl"] = json.dumps({"did": "passed", "name": "15/step-down", "value": None})
    submit(tmp_path, files, users=[{"name": "Mia Novak"}])
    outcomes = [Grading(), Grading(share=0.5), Grading(begun=False), Grading(unfinished=True)]
    wrong = [failed("The hidden test sends 40.", grading=outcome) for outcome in outcomes]
    views, scores = [], set()
    for verdict in (None, *wrong):

        def check(request, _, verdict=verdict):
            if verdict is None:
                return passing(request)
            is_possible = verdict.grading.begun or "exercise" in request
            return verdict if is_possible else wrong[0]

        check_with(check)
        scores.add(gradescope.grade_submission(tmp_path, assignment, visibility)["score"])
        views.append(seen_by_student(saved(tmp_path)))
    assert scores == {0, 10, 30}
    assert all(view == views[0] for view in views)
    assert "The grader doesn't have `time.sleep`" in views[0]["output"]


@pytest.mark.extra
def test_the_zip_file_shows_the_same_whether_the_hidden_test_passes_or_fails(tmp_path):
    with forgetting_courses():
        options = [new_course(tmp_path) / "homework-1.toml", "--to", tmp_path / "autograder.zip"]
        assert main(["course", "gradescope", *map(str, options)]) == 0
    with zipfile.ZipFile(tmp_path / "autograder.zip") as archive:
        assert archive.getinfo("run_autograder").external_attr >> 16 & 0o111
        archive.extractall(tmp_path / "source")
    (tmp_path / "source" / "environment").symlink_to(sys.prefix)  # instead of running setup.sh
    progress = json.dumps({"did": "passed", "name": EXERCISE, "value": None})
    views = []
    for body, score in ((CORRECT, 10), (PASSES_PUBLIC_TESTS, 0)):
        submit(tmp_path, {"lab.ipynb": submission(body), "progress.jsonl": progress})
        command = ["bash", "source/run_autograder"]
        run = subprocess.run(command, cwd=tmp_path, check=True, capture_output=True)
        assert saved(tmp_path)["score"] == score
        views.append((seen_by_student(saved(tmp_path)), run.stderr))
    assert views[0] == views[1]


@pytest.mark.parametrize(
    ("cell", "expected"),
    [
        ("def METHOD(self):\n        return 1", "Answers found: 15/step-down."),
        ("def METHOD(self):\n        '''Write this.'''\n        ...", "No answer found"),
        ("def (", "Python can't parse line 2 of cell 1"),
    ],
)
def test_the_receipt_says_whether_there_is_an_answer(tmp_path, check_with, cell, expected):
    cell = cell.replace("METHOD", find_exercise("15/step-down").methods[0])
    source = f"class Mine:\n    {cell}\ncheck_exercise('15/step-down', Mine)"
    submit(tmp_path, {"lab.ipynb": notebook(source)})
    check_with(lambda *_: PASSED)
    results = gradescope.grade_submission(tmp_path, homework(tmp_path, "exercise"), "visible")
    assert expected in results["output"]


def user(name, due="2030-01-31T20:59:00.000000-08:00"):
    return {
        "name": name,
        "sid": None,
        "email": f"{name}@example.org",
        "assignment": {"due_date": due},
    }


@pytest.mark.parametrize(
    ("users", "is_late"),
    [
        ([user("mia")], True),
        ([user("mia", "2030-02-03T00:00:00.000000-08:00")], False),
        ([user("mia", "2030-02-01T00:00:00.000000-08:00")], True),
        ([user("mia"), user("al", "2030-02-03T00:00:00.000000-08:00")], False),
        ([user("mia"), user("omar")], False),
    ],
)
def test_an_extension_is_respected(tmp_path, users, is_late):
    extension = '[extensions]\n"omar@example.org" = 2030-02-02T12:01:00'
    common = {"created_at": "2030-02-02T09:00:00.5-08:00", "assignment": user("")["assignment"]}
    submit(tmp_path, {"a.py": "x = 1"}, users=users, **common)
    assignment = homework(tmp_path, "exercise", more=extension)
    output = gradescope.grade_submission(tmp_path, assignment, "visible")["output"]
    assert ("after the due date" in output) == is_late


@pytest.mark.parametrize(
    ("users", "score"), [([], 10), ([user("al"), user("mia")], 10), ([user("al")], None)]
)
def test_a_hunt_may_belong_to_any_submitter(tmp_path, check_with, users, score):
    assignment = homework(tmp_path, "bug-hunt")
    ((_, hunt_id),) = assignment.tasks[0].deal([Student("M. Novak", "7", ("mia@example.org",))])
    submit(tmp_path, {"hunt.py": f"HUNT_ID = {hunt_id!r}"}, users=users)
    check_with(lambda *_: PASSED)
    assert gradescope.grade_submission(tmp_path, assignment, "visible").get("score") == score


def test_a_missing_landlock_is_reported_only_to_the_lecturer(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(landlock, "version", lambda: 0)
    submit(tmp_path, {"a.py": "x = 1"})
    results = gradescope.grade_submission(tmp_path, homework(tmp_path, "exercise"), "visible")
    assert "without Landlock" in capsys.readouterr().out
    assert results["stdout_visibility"] == "hidden"
    assert "Landlock" not in json.dumps(results)


@pytest.mark.parametrize(
    ("minutes", "score"),
    [
        pytest.param({1: 999}, None, id="an endless first stage"),
        pytest.param({1: 20}, 10, id="a slow stage gets the time that is left over"),
        pytest.param(dict.fromkeys(range(1, 11), 999), None, id="only endless stages"),
    ],
)
def test_a_project_is_graded_within_the_timeout(tmp_path, check_with, monkeypatch, minutes, score):
    clock_s = [0.0]

    def check(request, timeout_s):
        needed_s = 60 * minutes.get(request["stage"], 1)
        clock_s[0] += min(needed_s, timeout_s)
        return passing(request) if needed_s <= timeout_s else pool.OUT_OF_TIME

    check_with(check)
    for module in (time_budget, gradescope):
        monkeypatch.setattr(module, "monotonic", lambda: clock_s[0])
    submit(tmp_path, {"store.py": "x = 1"})
    results = gradescope.grade_submission(tmp_path, homework(tmp_path, "project"), "visible", 40)
    assert clock_s[0] < 39.5 * 60
    assert results.get("score") == results["tests"][0].get("score") == score
    assert results == saved(tmp_path)


@pytest.mark.long
def test_a_stage_that_is_stopped_keeps_the_points_of_its_finished_tests(tmp_path, monkeypatch):
    """The checker is stopped once its first test is over, whatever the speed of this machine."""
    graded_tests = ("1/outage", "1/late_duplicates")
    points = "".join(f'"{test.id}" = {2 * (test.id in graded_tests)}\n' for test in find_tests(1))
    (task,) = homework(
        tmp_path, "project", more=f"stages = [1]\n[tasks.test_points]\n{points}"
    ).tasks
    work = StudentWork("Mia", False, {}, files={"store.py": SERVER})
    request = task.candidates(work)[0].request
    first, second = request["seeds"]
    request["seeds"][second] = list(range(100_000))

    def exchange(job, line, *extra):
        reply = real_exchange(job, line, *extra)
        if reply.startswith(b"0 report"):
            job.monitor.stop()
            job.monitor.exceeded = Limit.CPU
        return reply

    real_exchange = Job.exchange
    monkeypatch.setattr(Job, "exchange", exchange)
    ((_, verdict),) = pool.check_all({"key": request}, tmp_path / "cache", 1, timeout_s=1000)
    combined = task.combine([verdict])
    assert task.earned(combined) == 5
    assert list(combined.coverage) == [
        f"{first} passed, 2 of 2",
        f"{second} not finished, 0 of 2",
        "To run the tests that were graded: clusterlab project test --tests-version 2",
    ]


@pytest.mark.parametrize(
    ("kind", "options", "minutes"),
    [("exercise", [], 10), ("project", [], 40), ("project", ["--timeout", "20"], 20)],
)
def test_the_autograders_actual_timeout_is_reported_to_the_lecturer(
    tmp_path, monkeypatch, capsys, kind, options, minutes
):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(gradescope, "_files_in", lambda *_: [])
    homework(tmp_path, kind)
    assert main(["course", "gradescope", "hw.toml", *options]) == 0
    assert f"timeout to {minutes} minutes" in capsys.readouterr().out
    with zipfile.ZipFile("autograder.zip") as archive:
        assert archive.read("run_autograder").split()[-1] == str(minutes).encode()
    assert main(["course", "gradescope", "hw.toml", "--timeout", "41"]) == 2

"""A sandbox that fails before the learner's code starts is never blamed on the learner."""

import csv
import json
import sys

import pytest

from clusterlab import check_exercise, cli
from clusterlab.classroom.grading.checkers.pool import check_all
from clusterlab.classroom.grading.platforms.gradescope import grade_submission
from clusterlab.classroom.grading.remote.exercise_proxy import AnswerSandbox
from clusterlab.classroom.grading.remote.project_proxy import ProjectSandbox
from clusterlab.classroom.grading.tasks.assignment import read_assignment
from clusterlab.cli.system_checks import ANSWER, EXERCISE, try_exercise
from clusterlab.core.errors import SandboxFailed
from clusterlab.exercises.running import subprocess_check
from clusterlab.exercises.source.answer_code import Source
from clusterlab.project import score_project
from clusterlab.runner.rpc import SandboxBrokenError
from tests.macos import homework
from tests.macos.interpreter import LIKE_MACOS, Interpreter

SANDBOXES = (
    "clusterlab.classroom.grading.remote.exercise_host",
    "clusterlab.classroom.grading.remote.project_host",
)
LIMIT_RAISES = """
import resource, sys
def refuse(*_):
    raise RuntimeError("no limits today")
if sys.orig_argv[-1] in {modules}:
    resource.setrlimit = refuse
"""
BROKEN_PYTHONS = {
    "missing": (None, "No such file or directory"),
    "fails": ("echo 'library not loaded' >&2; exit 1", "library not loaded"),
    "exits": ("exit 0", "exit code 0"),
    "is killed": ("kill -9 $$", "exit code -9"),
}


@pytest.fixture(params=BROKEN_PYTHONS)
def reason(request, tmp_path, monkeypatch):
    """Make every new Python process fail, and return the reason that must be reported."""
    script, reason = BROKEN_PYTHONS[request.param]
    python = tmp_path / "python"
    if script:
        python.write_text(f"#!/bin/sh\n{script}\n")
        python.chmod(0o755)
    monkeypatch.setattr(sys, "executable", str(python))
    monkeypatch.setattr(subprocess_check, "_waiting", [])
    return reason


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")


def submission(folder):
    return {
        f"{folder}/answer.py": homework.answer(),
        f"{folder}/hunt_1.py": homework.solved_hunt(),
        **homework.project(folder),
    }


def test_check_exercise_raises_instead_of_failing_the_answer(reason):
    names = {"__name__": "__main__"}
    exec(ANSWER, names)  # noqa: S102
    with pytest.raises(SandboxFailed, match=reason):
        check_exercise(EXERCISE, names["Answer"])


def test_the_doctor_names_the_reason(reason):
    finding = try_exercise()
    assert (finding.status, finding.detail) == ("fail", "a correct answer fails in a notebook")
    assert reason in finding.fix


def test_project_test_saves_no_result(reason, tmp_path, command):
    write(tmp_path, homework.project("store"))
    printed = command("project", "test", "1", "--folder", str(tmp_path / "store"), code=2)
    assert reason in printed
    assert "FAIL" not in printed
    assert not (tmp_path / "store" / ".progress.json").exists()
    with pytest.raises(SandboxFailed):
        score_project(tmp_path / "store", [1])


def test_the_graders_sandboxes_raise(reason):
    for sandbox in (
        AnswerSandbox(Source([], (), "answer")),
        ProjectSandbox({}, allows_provided=False),
    ):
        with pytest.raises(SandboxFailed, match=reason), sandbox:
            pass


def test_the_gradebook_keeps_the_old_grade(reason, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    files = {"homework.toml": homework.assignment(*homework.TASKS), **submission("class/Ann Lee")}
    write(tmp_path, files | {"roster.csv": "name,Lab\nAnn Lee,5\n"})
    roster = ["--class", "roster.csv", "--csv", "out.csv", "--column", "Lab"]
    assert cli.main(["grade", "class", "--assignment", "homework.toml", "--json", *roster]) == 3
    (grade,) = json.loads(capsys.readouterr().out)
    assert [grade["points"], *(task["points"] for task in grade["tasks"].values())] == [None] * 4
    assert [reason in problem for problem in grade["problems"]] == [True] * 3
    assert (tmp_path / "out.csv").read_text("utf-8-sig").split() == ["name,Lab", "Ann", "Lee,5"]
    assert "Not graded." in (tmp_path / "graded" / "Ann-Lee.html").read_text()
    assert {path.suffix for path in (tmp_path / "graded/private/verdicts").iterdir()} == {
        ".written"
    }


def test_gradescope_gets_no_score(reason, tmp_path):
    write(tmp_path, {"homework.toml": homework.assignment(EXERCISE), **submission("submission")})
    results = grade_submission(tmp_path, read_assignment(tmp_path / "homework.toml"), "hidden")
    assert '"score"' not in json.dumps(results)
    assert "sandbox failed" in results["tests"][0]["output"]


@pytest.mark.long
def test_a_course_that_the_grader_cannot_load_gets_no_score(tmp_path):
    request = {"exercise": "99/gone", "source": Source([], (), "answer")}
    ((_, verdict),) = check_all({"key": request}, tmp_path, 1)
    assert "99/gone" in verdict.grading.ungraded


@pytest.mark.long
def test_an_answer_that_ends_its_sandbox_at_once_is_still_at_fault():
    source = Source([("time", "", "time")], (("cell 1", EXITS),), "answer")
    with pytest.raises(SandboxBrokenError, match="Your code ended"), AnswerSandbox(source):
        pass


EXITS = "time.__loader__.find_spec.__globals__['sys'].modules['os']._exit(1)"


def test_a_projects_own_resource_module_does_not_run_before_the_sandbox_is_ready():
    files = {"store.py": "", "resource.py": "raise SystemExit('ran too early')"}
    with ProjectSandbox(files, allows_provided=False) as sandbox:
        assert sandbox.load_error is None


@pytest.mark.extra
def test_grading_continues_once_the_sandboxes_work(tmp_path):
    def grade(code):
        printed = python.clusterlab("grade", "class", "--assignment", "homework.toml", code=code)
        text = (python.folder / "graded" / "grades.csv").read_text("utf-8-sig")
        (row,) = csv.DictReader(text.splitlines())
        return printed, [row[name] for name in ("points", *homework.TASKS)]

    python = Interpreter(tmp_path, LIMIT_RAISES.format(modules=SANDBOXES))
    files = {"homework.toml": homework.assignment(*homework.TASKS), **submission("class/Ann Lee")}
    python.write(files)
    printed, points = grade(code=3)
    assert points == ["", "not graded", "not graded", "not graded"]
    assert printed.count("RuntimeError: no limits today") == 3
    assert "Your code" not in printed
    program = "from clusterlab.cli.system_checks import try_exercise; print(try_exercise())"
    printed = python.run("-c", program)
    assert "fails in the grader" in printed
    assert "RuntimeError: no limits today" in printed
    python.at_startup(LIKE_MACOS)
    assert grade(code=0)[1] == ["6", "2", "2", "2"]

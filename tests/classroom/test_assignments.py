"""Assignment files, and the grades that go to Moodle, Canvas and Gradescope."""

import csv
import json
from datetime import datetime

import pytest

from clusterlab.classroom.grading.checkers.exercise import with_secret_seeds
from clusterlab.classroom.grading.platforms.gradescope import grade_submission
from clusterlab.classroom.grading.remote.exercise_proxy import AnswerSandbox
from clusterlab.classroom.grading.submissions.layouts import original_name
from clusterlab.classroom.grading.tasks.assignment import read_assignment
from clusterlab.classroom.grading.tasks.exercise import ExerciseTask
from clusterlab.cli import main
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises import Exercise, FuzzCheck, catalog
from clusterlab.exercises.source.answer_code import Source
from tests.own_course import (
    CORRECT,
    EXERCISE,
    PASSES_PUBLIC_TESTS,
    forgetting_courses,
    new_course,
    submission,
)
from tools.sample_class import notebook

TASK = 'title = "Homework"\n[[tasks]]\nkind = "exercise"\nname = "15/step-down"\npoints = 2\n'


@pytest.fixture(scope="module")
def homework(tmp_path_factory):
    path = new_course(tmp_path_factory.mktemp("course")) / "homework-1.toml"
    path.write_text(path.read_text().replace("# due", "due").replace(":00-05:00", ":00"))
    return path


@pytest.fixture(autouse=True)
def _forget_courses():
    with forgetting_courses():
        yield


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")


def gradebook(homework, folder, files, roster, code=0):
    """Grade the files, and return the rows of the roster with the grades."""
    write(folder / "in", files)
    write(folder, {"roster.csv": roster})
    options = ["--assignment", homework, "--class", folder / "roster.csv"]
    options += ["--csv", folder / "out.csv", "--out", homework.with_name("graded")]
    assert main(["grade", *map(str, (folder / "in", *options))]) == code
    return list(csv.reader((folder / "out.csv").read_text("utf-8-sig").splitlines()))


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("step-down", "stepdown", "tasks #1: There is no exercise.*Did you mean '15/step-down'"),
        ('"exercise"', '"exercice"', "tasks #1.kind.*Use one of 'exercise'"),
        ("points = 2", "points = 2\nseed = 1", "'seed' does not exist"),
        ("points = 2", "", "missing key 'points'"),
        ("points = 2", "points = nan", "number of 0 or more"),
        ("points = 2", "points = true", "number of 0 or more"),
        ("title", 'due = "Friday"\ntitle', "due: write a date and a time"),
        ("title", "due = 2030-01-31\ntitle", "due: write a date and a time"),
        ("points = 2", "points = 2\n[extensions]\nann = 2030-01-31T23:59:00", "set `due`"),
        ("title", "due = 2030-01-31T23:59:00\nextensions.ann = 3\ntitle", "ann: write a date"),
        ("title", "extensions = 2030-01-31T23:59:00\ntitle", "below .extensions."),
        ("title", 'secret = "abc"\ntitle', "at least 16"),
        ("points = 2", "points = 2\n" + TASK.partition("\n")[2], "listed twice"),
    ],
)
def test_a_mistake_in_an_assignment_is_an_error(tmp_path, old, new, message):
    write(tmp_path, {"hw.toml": TASK.replace(old, new)})
    with pytest.raises(ScenarioError, match=message):
        read_assignment(tmp_path / "hw.toml")


def test_an_extension_is_in_its_own_time_zone_or_else_in_that_of_the_due_date(tmp_path):
    dates = "due = 2030-01-31T12:00:00-05:00\n"
    dates += "extensions = {ann = 2030-02-02T12:00:00+01:00, bob = 2030-02-02T12:00:00}\n"
    write(tmp_path, {"hw.toml": dates + TASK})
    ends = read_assignment(tmp_path / "hw.toml").extensions
    assert (ends["bob"] - ends["ann"]).total_seconds() == 6 * 3600


def test_the_due_date_respects_time_zones(tmp_path):
    write(tmp_path, {"hw.toml": f"due = 2030-01-31T23:59:00+01:00\n{TASK}"})
    is_late = read_assignment(tmp_path / "hw.toml").is_late
    assert is_late(datetime.fromisoformat("2030-01-31T15:00:00-08:00"))
    assert not is_late(datetime.fromisoformat("2030-01-31T23:59:00"))


@pytest.mark.parametrize(("due_zone", "zone"), [("", "Z"), ("Z", "")])
def test_a_time_is_late_only_if_it_is_late_in_every_zone(tmp_path, due_zone, zone):
    write(tmp_path, {"hw.toml": f"due = 2030-01-31T23:59:00{due_zone}\n{TASK}"})
    is_late = read_assignment(tmp_path / "hw.toml").is_late
    assert not is_late(datetime.fromisoformat(f"2030-02-01T11:00:00{zone}"))
    assert is_late(datetime.fromisoformat(f"2030-02-01T14:00:00{zone}"))


def test_secret_seeds_are_added_to_the_public_seeds():
    first, other = (ExerciseTask("a", 1, secret).secret_number("seeds") for secret in "xy")
    assert first != other
    public = FuzzCheck("runs", None, range(3))
    checks = with_secret_seeds(Exercise("a", None, (), (), (public,), ""), first).checks
    assert checks[0] is public
    assert checks[1].seeds == range(first, first + 3)


@pytest.mark.long
def test_moodles_worksheet_gets_grades_problems_and_late_marks(homework, tmp_path):
    other_lab = notebook('check_exercise("15/step-down", Undefined)')
    files = {
        "Ann Lee_1_assignsubmission_file/lab.ipynb": submission(CORRECT),
        "Ann Lee_1_assignsubmission_file/15.ipynb": other_lab,
        "=Ben_2_assignsubmission_file/lab.ipynb": submission(PASSES_PUBLIC_TESTS),
        "Cy_3_assignsubmission_file/lab.ipynb": "",
        "Stranger_9_assignsubmission_file/lab.ipynb": submission(CORRECT),
    }
    header, *rows = gradebook(
        homework,
        tmp_path,
        files,
        "Identifier,Full name,Grade,Maximum Grade,Last modified (submission),"
        "Last modified (grade)\n"
        'Participant 1,Ann Lee,,10.00,"Friday, 1 February 2030, 12:05 AM",-\n'
        'Participant 2,=Ben,,10.00,"Thursday, 31 January 2030, 11:00 PM",-\n'
        "Participant 3,Cy,,10.00,-,-\nParticipant 4,Di,,10.00,-,-\n",
        code=3,
    )
    columns = dict(zip(header, zip(*rows, strict=True), strict=True))
    assert columns["Grade"] == ("10", "0", "", "")
    assert columns["Full name"] == ("Ann Lee", "'=Ben", "Cy", "Di")
    assert columns["late"] == ("late", "", "", "")
    assert ["is empty." in text for text in columns["problems"]] == [False, False, True, False]
    assert "15/step-down" not in columns


@pytest.mark.long
def test_canvas_gets_its_own_column_filled_and_no_new_column(homework, tmp_path, capsys):
    roster = [
        ["Student", "ID", "Section", "Homework 1 retake (78)", "Homework 1 (77)"],
        ["    Points Possible", "", "", "100.00", "10.00"],
        ["Lee, Ann", "11", "A", "", ""],
    ]
    text = "\n".join(",".join(f'"{cell}"' for cell in row) for row in roster)
    rows = gradebook(homework, tmp_path, {"leeann_11_5_lab.ipynb": submission(CORRECT)}, text)
    assert [row[3:] for row in rows] == [["Homework 1 (77)"], ["10.00"], ["10"]]
    write(tmp_path, {"roster.csv": text.replace('"10.00"', '"20.00"')})
    options = ["--assignment", homework, "--class", tmp_path / "roster.csv"]
    assert main(["grade", *map(str, (tmp_path / "in", *options, "--csv", tmp_path / "b.csv"))]) == 2
    assert "maximum is 20.00, but the tasks total 10" in capsys.readouterr().err


@pytest.mark.long
def test_the_sandbox_has_only_the_student_version_of_a_course(homework):
    read_assignment(homework)
    imports = (("ds101.highest", "Highest", "Highest"), ("ds101.lab_50_highest.answers", "", "a"))
    code = "found = ['a' in globals(), Highest.on_announce.__code__.co_names]"
    with AnswerSandbox(Source(imports, (("cell 1", code),), "found")) as sandbox:
        assert sandbox.loaded["value"] == [False, ()]


@pytest.mark.long
def test_a_settings_file_can_define_exercises(homework, tmp_path, capsys):
    package = homework.with_name("ds101")
    protocol = (package / "highest.py").read_text()
    checks = (package / "lab_50_highest" / "exercises.py").read_text().replace("from ds101", "#")
    write(tmp_path, {"own.py": protocol + checks, "in/ann.ipynb": submission(CORRECT, "own")})
    options = ["--with", tmp_path / "own.py", "--out", tmp_path / "graded", "--json"]
    assert main(["grade", *map(str, (tmp_path / "in", *options))]) == 0
    assert json.loads(capsys.readouterr().out)[0]["points"] == 1


def test_a_change_to_the_course_changes_its_digest(tmp_path):
    course = read_assignment(new_course(tmp_path) / "homework-1.toml").course
    before = course.digest()
    assert EXERCISE in catalog.exercises_in(course)
    assert course.digest() == before  # Python's cache files don't count
    write(course.code, {"highest.py": ""})
    assert course.digest() != before


@pytest.mark.parametrize(
    "name",
    [
        "leeann_LATE_11_5_store-2.py",
        "Ann Lee_1_assignsubmission_file_store.py",
        "Project_alee_attempt_2030-01-31-12-00-00_store.py",
        "store.py",
    ],
)
def test_a_file_gets_back_the_name_that_the_student_chose(name):
    assert original_name(name) == "store.py"


@pytest.mark.long
def test_gradescope_shows_students_no_result_until_the_grades_are_published(homework, tmp_path):
    metadata = {"created_at": "2030-02-01T10:00:00.5-07:00", "users": [{"name": "Ann"}]}
    files = {"submission/lab.ipynb": submission("super().on_announce(src, m)")}
    write(tmp_path, files | {"submission_metadata.json": json.dumps(metadata)})
    results = grade_submission(tmp_path, read_assignment(homework), "after_published")
    assert results["output"] == f"Answers found: {EXERCISE}.\nSubmitted after the due date."
    (test,) = results["tests"]
    assert "can't call Highest.on_announce" in test.pop("output")
    assert test == {"name": EXERCISE, "score": 0, "max_score": 10, "visibility": "after_published"}

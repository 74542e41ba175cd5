"""Marking by hand: groups of mistakes, written answers, points per test and the late penalty."""

import csv
import json
import os
import zipfile
from datetime import datetime

import pytest

from clusterlab._authoring.release import release
from clusterlab.classroom.grading.checkers import pool
from clusterlab.classroom.grading.grades import Answer, Grade, StudentWork
from clusterlab.classroom.grading.marks import MarksFile
from clusterlab.classroom.grading.submissions.deadlines import mark_late, with_penalty
from clusterlab.classroom.grading.tasks.assignment import Assignment
from clusterlab.cli import main
from clusterlab.core.errors import ScenarioError
from tests.own_course import forgetting_courses
from tools.sample_class import notebook

CLASS = {"Ann": ("a", "Unsafe"), "Ben": ("b", "Unsafe"), "Zoë": ("c", "Stuck")}
GROUP = "GROUP of 2"


def grades_of(answers, worth=5):
    """Return the grades of a class in which each student has some code and its outcome."""
    return [
        Grade(
            StudentWork(name, False, {}),
            {},
            {"t": 0.0},
            worth,
            answers={"t": Answer(worth, outcome, text=code)},
        )
        for name, (code, outcome) in answers.items()
    ]


def regrade(folder, answers=CLASS, worth=5):
    """Return the totals of such a class, with the marks in a folder."""
    marks = MarksFile(folder / "marks.csv")
    grades = marks.apply(grades_of(answers, worth))
    marks.save(folder)
    return [grade.total if grade.has_total else None for grade in grades]


def enter(folder, marks, task="t", column="points", delimiter=",", encoding="utf-8", order=list):
    with (folder / "marks.csv").open(encoding="utf-8-sig", newline="") as file:
        rows = [*csv.DictReader(file)]
    for row in rows:
        if row["task"] == task and not row["answer"].startswith("Not used"):
            row[column] = marks.get(row["learner"], row.get(column, ""))
    with (folder / "marks.csv").open("w", encoding=encoding, newline="") as file:
        writer = csv.DictWriter(file, order(rows[0] | {column: ""}), delimiter=delimiter)
        writer.writeheader()
        writer.writerows([{}, *order(rows)])


@pytest.fixture
def marked(tmp_path):
    assert regrade(tmp_path) == [0, 0, 0]
    enter(tmp_path, {GROUP: "2", "Ben": "3.5"})
    return tmp_path


@pytest.mark.parametrize(("delimiter", "encoding"), [(";", "utf-8-sig"), ("\t", "utf-16")])
def test_marks_are_read_as_spreadsheets_save_them(marked, delimiter, encoding):
    reverse = {"order": lambda items: [*items][::-1]}
    enter(marked, {"Ben": "3,5"}, delimiter=delimiter, encoding=encoding, **reverse)
    assert regrade(marked) == [2, 3.5, 0]
    assert regrade(marked, CLASS | {"Cem": ("d", "Stuck")}) == [2, 3.5, 0, 0]
    assert regrade(marked) == [2, 3.5, 0]


def test_marks_in_a_code_page_are_refused_and_count_once_they_are_saved_as_utf8(marked):
    enter(marked, {"Ben": "Très bien"}, column="comment", encoding="cp1252")
    before = (path := marked / "marks.csv").read_bytes()
    with pytest.raises(ScenarioError, match='save the file as "CSV UTF-8"'):
        regrade(marked)
    assert path.read_bytes() == before
    path.write_bytes(before.decode("cp1252").encode("utf-8-sig"))
    assert regrade(marked) == [2, 3.5, 0]


def test_marks_that_were_saved_as_a_workbook_are_not_ignored(marked):
    (marked / "marks.xlsx").touch()
    os.utime(marked / "marks.csv", (0, 0))
    with pytest.raises(ScenarioError, match="only the CSV file is read"):
        regrade(marked)


def test_a_groups_comment_goes_only_with_its_points(marked):
    enter(marked, {GROUP: "Off by one."}, column="comment")
    ann, ben, _ = MarksFile(marked / "marks.csv").apply(grades_of(CLASS))
    assert (ann.marks["t"].comment, ben.marks["t"].comment) == ("Off by one.", "")


def test_an_unused_row_is_labeled_once(marked):
    for name in ("Cem", "Dee", "Eve"):
        regrade(marked, {name: ("d", "Passed")})
    assert "Not used: Not used" not in (marked / "marks.csv").read_text(encoding="utf-8")


def test_a_mark_never_moves_to_another_answer(marked):
    changed = CLASS | {"Ann": ("new", "Stuck"), "Ben": ("new", "Unsafe"), "Cem": ("a", "Unsafe")}
    assert regrade(marked, changed) == regrade(marked, changed) == [None, None, 0, None]
    enter(marked, {"Ann": "", "Ben": "", "Cem": "1"})
    assert regrade(marked, changed) == [0, 2, 0, 1]
    assert regrade(marked) == [2, 3.5, 0]


def test_marks_and_notes_outlast_grading_a_part_of_the_class(marked):
    enter(marked, {"Zoë": "ask her"}, column="my notes")
    assert regrade(marked, {"Cem": ("d", "Passed")}) == [0]
    assert regrade(marked) == [2, 3.5, 0]
    assert "ask her" in (marked / "marks.csv").read_text(encoding="utf-8")


@pytest.mark.parametrize(("outcome", "total"), [("Renamed", 2), ("Passed", None), ("Stuck", None)])
def test_a_group_keeps_its_mark_only_if_it_is_merely_renamed(marked, outcome, total):
    answers = CLASS | {"Ann": ("a", outcome), "Ben": ("b", outcome)}
    assert regrade(marked, answers) == [total, 3.5, 0]


@pytest.mark.parametrize(
    ("column", "text", "message"),
    [
        ("points", "6", "from 0 to 5"),
        ("points", "3/5", "Write a number"),
        ("key", "", "no valid `key`"),
        ("learner", "Ann", "has the key of Ben"),
        ("out of", "4", "now worth 5"),
    ],
)
def test_a_doubtful_mark_is_refused_and_the_file_is_left_alone(marked, column, text, message):
    enter(marked, {"Ben": text}, column=column)
    before = (marked / "marks.csv").read_bytes()
    with pytest.raises(ScenarioError, match=message):
        regrade(marked)
    assert (marked / "marks.csv").read_bytes() == before


@pytest.mark.parametrize(
    ("submitted", "total"),
    [
        ("01-31T23:59", 6),
        ("02-01T00:00", 4.5),
        ("02-02T12:00", 3.5),
        ("03-01T00:00", 0),
        ("", None),
    ],
)
def test_the_penalty_grows_with_each_day_and_is_blank_without_a_time(submitted, total):
    due = datetime.fromisoformat("2030-01-31T23:59")
    assignment = Assignment("", (), due, late_percent=5, late_percent_per_day=10)
    time = datetime.fromisoformat(f"2030-{submitted}") if submitted else None
    (work,), _ = mark_late([StudentWork("Ann", False, {}, submitted=time)], assignment, None)
    grade = with_penalty(Grade(work, {}, {"t": 6}, 10), assignment)
    assert (grade.total if grade.has_total else None) == total


EXERCISES = """
from clusterlab import Deliver, Message, Node, durable
from clusterlab.exercises import Exercise, UnitTest, has

class Offer(Message):
    number: int

class Best(Node):
    number: int = durable(5)

    def on_offer(self, src, m):
        raise NotImplementedError

def offer(description, number, kept):
    events = (Deliver("n2", Offer(number)),)
    return UnitTest(description, lambda answer: answer("n1"), events, (has(number=kept),))

TESTS = (
    offer("higher", 7, 7),
    # BEGIN HIDDEN TESTS
    offer("unheard-of", 1, 5),
    # END HIDDEN TESTS
)
EXERCISES = (Exercise("50/best", Best, ("on_offer",), TESTS, (), ""),)
"""
HOMEWORK = """
title = "Homework"
due = 2999-01-31T23:59:00
late_percent = 10
tasks = [
  { kind = "exercise", name = "50/best", points = 6, test_points = { higher = 2, unheard-of = 3 } },
  { kind = "written", name = "50/why", points = 4 },
]
"""


def prose(text):
    return {"cell_type": "markdown", "metadata": {}, "source": text}


@pytest.mark.long
def test_a_homework_from_canvas_is_marked_and_returned(tmp_path, monkeypatch, capsys):
    lab = {"cells": [prose("Why?"), prose("**Answer 50/why:** Model."), prose("Thank you.")]}
    files = {
        "course.toml": 'package = "best"',
        "best/__init__.py": "",
        "best/lab_50_best/__init__.py": "",
        "best/lab_50_best/exercises.py": EXERCISES,
        "solutions/50_best/50_best.ipynb": json.dumps(lab),
        "homework.toml": HOMEWORK,
        "roster.csv": "Student,ID\nAnn Lee,1\nBen Cole,2\n",
    }
    for name, text in (("leeann_1_7", "=<script>"), ("coleben_LATE_2_8", "Because.")):
        code = "class Mine(Best):\n    def on_offer(self, src, m):\n        self.number = m.number"
        imports = "from best.lab_50_best.exercises import Best"
        work = json.loads(notebook(imports, code, "check_exercise('50/best', Mine)"))
        question, answer, end = release(lab)["cells"]
        work["cells"] += [question, answer | {"source": text}, prose("More."), end]
        files[f"in/{name}_lab.ipynb"] = json.dumps(work)
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text, encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    out = tmp_path / "graded"

    command = ["grade", "in", "--assignment", "homework.toml", "--class", "roster.csv", "--json"]

    def grade(*options):
        with forgetting_courses():
            main([*command, *options])
        return {row["name"]: row["points"] for row in json.loads(capsys.readouterr().out)}

    assert grade() == {"Ann Lee": None, "Ben Cole": None}
    assert "'=<script> More.," in (out / "marks.csv").read_text(encoding="utf-8")
    marking = (out / "private" / "marking.html").read_text(encoding="utf-8")
    assert "2 students: Fails the test “unheard-of”" in marking
    assert "=&lt;script&gt;\n\nMore.</pre>" in marking
    enter(out, {"Ann Lee": "1", "Ben Cole": "4"}, task="50/why")
    enter(out, {GROUP: "- Compare first."}, task="50/best", column="comment")
    run_jobs = pool.run_jobs
    monkeypatch.setattr(pool, "run_jobs", lambda w, jobs, n: run_jobs(w, jobs and None, n))
    assert grade() == grade() == {"Ann Lee": 3, "Ben Cole": 5}
    with zipfile.ZipFile(out / "canvas-feedback.zip") as archive:
        (cell,) = json.loads(archive.read("coleben_LATE_2_8_lab.ipynb"))["cells"]
    for text in ("Ben Cole", "</b> - Compare first.", "self.number = m.number", "Because."):
        assert text in cell["source"]
    for page in (cell["source"], *(path.read_text("utf-8") for path in out.glob("*.html"))):
        assert "unheard-of" not in page
        assert "Model." not in page
    assert "unheard-of" in (out / "private/class.html").read_text("utf-8")

    with forgetting_courses():
        assert main([*command, "--release-hidden-tests"]) == 2
    assert "ends only on 2999-01-31" in capsys.readouterr().err
    (tmp_path / "homework.toml").write_text(HOMEWORK.replace("2999", "2020"), "utf-8")
    assert grade("--release-hidden-tests") == {"Ann Lee": 3, "Ben Cole": 5}
    assert "unheard-of" in (out / "class.html").read_text("utf-8")
    with zipfile.ZipFile(out / "canvas-feedback.zip") as archive:
        assert b"unheard-of" in archive.read("coleben_LATE_2_8_lab.ipynb")

"""In doubt, the grader refuses or leaves the grade blank. Hidden tests stay with the teacher."""

import csv
import json
import re
import shutil
import zipfile
from dataclasses import asdict
from pathlib import Path

import pytest

from clusterlab.classroom.grading.grades import StudentWork
from clusterlab.classroom.grading.platforms.gradescope import grade_submission
from clusterlab.classroom.grading.remote.exercise_proxy import AnswerSandbox
from clusterlab.classroom.grading.submissions.layouts import Student
from clusterlab.classroom.grading.submissions.notebooks import attempts_in
from clusterlab.classroom.grading.submissions.reading import exercise_shapes, read_class
from clusterlab.classroom.grading.tasks.assignment import read_assignment
from clusterlab.classroom.grading.tasks.exercise import ExerciseTask
from clusterlab.classroom.grading.tasks.hunt import HuntTask
from clusterlab.classroom.grading.tasks.labs import choose_tasks
from clusterlab.classroom.grading.tasks.project import ProjectTask
from clusterlab.cli import main
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.catalog import exercises
from clusterlab.exercises.courses import added
from clusterlab.exercises.feedback import Feedback, Grading
from clusterlab.project import ProjectResult
from clusterlab.workspace.my_labs import labs_in
from tests.own_course import (
    CORRECT,
    EXERCISE,
    PASSES_PUBLIC_TESTS,
    forgetting_courses,
    new_course,
    submission,
)
from tests.releases.archives import files_of
from tools.sample_class import ROOT, notebook

SOLUTIONS = {path.name[:2]: path for path in labs_in(ROOT / "solutions")}
TEMPLATES = {path.name[:2]: path for path in labs_in(ROOT / "labs")}
HIDDEN = ("wins in any order", "number=40")


def write(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        text = content.read_text("utf-8") if isinstance(content, Path) else content
        (folder / name).write_text(text, encoding="utf-8")
    return folder


def grade(folder, files, *options, code=0):
    """Grade these files, and return each student's row in the table."""
    arguments = [write(folder / "in", files), "--out", folder / "out", *options]
    assert main(["grade", *map(str, arguments)]) == code
    rows = csv.DictReader((folder / "out/grades.csv").read_text("utf-8-sig").splitlines())
    return {row["learner"]: row for row in rows}


@pytest.fixture
def homework(tmp_path):
    with forgetting_courses():
        yield new_course(tmp_path) / "homework-1.toml"


@pytest.mark.long
def test_a_labs_exercises_are_those_that_its_solution_answers(tmp_path):
    files = {f"student{lab}x/lab.ipynb": path for lab, path in SOLUTIONS.items()}
    works = read_class(write(tmp_path, files)).works
    for lab, work in zip(SOLUTIONS, works, strict=True):
        answered = {name for name in work.answers if ExerciseTask(name, 1).has_answer(work)}
        assert answered == work.answers.keys() == {*exercises(lab)}
        if answered:
            assert {*choose_tasks([work], [lab], {})} == {*choose_tasks([work], [], {})} == answered
        else:
            with pytest.raises(ScenarioError, match=f"no exercises in lab {lab}"):
                choose_tasks([work], [lab], {})


@pytest.mark.parametrize(
    "lab",
    [
        pytest.param(lab, marks=pytest.mark.long if lab in ("07", "12") else pytest.mark.extra)
        for lab in SOLUTIONS
        if exercises(lab)
    ],
)
def test_a_solution_gets_full_points_with_its_own_lab(lab, tmp_path):
    row = grade(tmp_path, {"ann.ipynb": SOLUTIONS[lab]}, "--lab", lab)["ann"]
    assert (row["points"], row["problems"]) == (str(len(exercises(lab))), "")


@pytest.mark.long
def test_an_assignment_and_a_lab_may_use_the_old_name_of_an_exercise(tmp_path):
    homework = tmp_path / "homework.toml"
    task = 'kind = "exercise"\nname = "01/hedge"\npoints = 3'
    homework.write_text(f'title = "Hedging"\n[[tasks]]\n{task}', encoding="utf-8")
    old = files_of("003345263", "solutions")["07_computing_clusters.ipynb"]
    files = {"ann.ipynb": old, "ben.ipynb": SOLUTIONS["07"], "cem.ipynb": TEMPLATES["07"]}
    rows = grade(tmp_path, files, "--assignment", homework)
    assert [row["points"] for row in rows.values()] == ["3", "3", "0"]


def test_classmates_and_untouched_labs_do_not_change_the_maximum(tmp_path):
    write(tmp_path, {f"ann/{lab}.ipynb": TEMPLATES[lab] for lab in ("02", "15")})
    write(tmp_path, {"ann/12.ipynb": SOLUTIONS["12"], "ben/12.ipynb": TEMPLATES["12"]})
    assert [*choose_tasks(read_class(tmp_path).works, [], {})] == [*exercises("12")]
    works = read_class(write(tmp_path, {"cem/15.ipynb": SOLUTIONS["15"]})).works
    assert [*choose_tasks(works, ["12"], {})] == [*exercises("12")]
    with pytest.raises(ScenarioError, match="which of the labs 12, 15 count"):
        choose_tasks(works, [], {})


def test_an_older_lab_and_a_damaged_file_leave_the_grade_blank(tmp_path):
    template = TEMPLATES["04"].read_text("utf-8")
    cells = [cell for cell in json.loads(template)["cells"] if cell["cell_type"] == "code"]
    older = notebook(*(code for c in cells if "04/timeout" not in (code := "".join(c["source"]))))
    files = {"ann.ipynb": older, "ben.ipynb": template[:-99]}
    rows = grade(tmp_path, files | {"cem.ipynb": template}, "--lab", "04", code=3)
    assert [row["points"] for row in rows.values()] == ["", "", "0"]
    assert "may be an older version" in rows["ann"]["problems"]
    assert "a file that couldn't be read" in rows["ben"]["problems"]


def test_a_file_that_may_hold_the_answer_leaves_the_grade_blank(tmp_path):
    unread = {"ann/hw.ipynb": "", "ben/hw.7z": "7z", "cem/hw.html": "<p>", "dee/hw.py.txt": "x = 1"}
    unread |= {"eve/photo.png": "PNG", "fay/hw.rar": "Rar!", "gus/hw.txt": "class Mine(Node):"}
    harmless = {"hal/photo.png": "PNG", "hal/notes.txt": "Sorry", "hal/tools/__init__.py": ""}
    untouched = {f"{name}/lab.ipynb": TEMPLATES["04"] for name in ("fay", "gus", "hal")}
    rows = grade(tmp_path, unread | harmless | untouched, "--lab", "04", code=3)
    for path in unread:
        assert rows[path[:3]]["points"] == ""
        assert f"couldn't be read: {path}" in rows[path[:3]]["problems"]
    assert (rows["hal"]["points"], rows["hal"]["problems"]) == ("0", "")


def test_a_document_beside_the_notebook_is_named_but_leaves_no_grade_blank(tmp_path):
    files = {"ann/lab.ipynb": TEMPLATES["04"], "ann/essay.docx": "PK", "ann/lab.pdf": "%PDF"}
    files |= {"ann/.DS_Store": "", "ann/__MACOSX/._lab.pdf": "", ".DS_Store": ""}
    files |= {"ben/lab.ipynb": TEMPLATES["04"]}
    row = grade(tmp_path, files, "--lab", "04")["ann"]
    assert row["points"] == "0"
    assert "couldn't be read: ann/" in row["problems"]
    assert not re.search("DS_Store|MACOSX", (tmp_path / "out/index.html").read_text("utf-8"))


def test_a_class_that_was_commented_out_is_reported_without_the_graders_code(tmp_path):
    grade(tmp_path, {"ann.ipynb": notebook("# class Mine:", 'check_exercise("12/merge", Mine)')})
    report = (tmp_path / "out/ann.html").read_text("utf-8")
    assert "<code>Mine</code> is checked, but" in report
    assert "_answer_" not in report


def test_the_index_starts_with_the_students_that_an_interruption_left_out(tmp_path, monkeypatch):
    def interrupted(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr("clusterlab.classroom.grading.scoring.check_all", interrupted)
    files = {"ann.ipynb": TEMPLATES["04"], "ben.ipynb": SOLUTIONS["04"]}
    grade(tmp_path, files, "--lab", "04", code=130)
    index = (tmp_path / "out/index.html").read_text("utf-8")
    assert re.search("was interrupted.*<li>ben</li>.*<table>", index)


def test_problems_name_what_may_hide_an_answer(homework, tmp_path):
    (task,) = [task for task in read_assignment(homework).tasks if task.name == EXERCISE]
    base, methods = exercise_shapes()[EXERCISE]
    body = "".join(f"    def {name}(self): return 1\n" for name in methods)
    answer = f"class Mine({base}):\n{body}check_exercise({EXERCISE!r}, Mine)"
    files = {
        "ann/hw.ipynb": notebook(f"{answer}\nthis was hard!"),
        "ben/hw.ipynb": notebook(answer),
        "cem/hw.ipynb": notebook(answer, f"class Better({base}):\n{body}"),
        f"dee/{added()[-1].package}/__init__.py": "",
        "eve/hw.ipynb": submission(CORRECT),
    }
    works = read_class(write(tmp_path / "in", files)).works
    *found, nothing = (" ".join(task.overlooked(work)) for work in works)
    causes = ("can't parse", f"`{base}`, which no", "`Better` in", "copy of the course's package")
    assert all(cause in text for cause, text in zip(causes, found, strict=True))
    assert not nothing


def test_the_verdicts_in_an_older_reports_folder_become_private(tmp_path, capsys):
    files, out = {"ann.ipynb": TEMPLATES["04"]}, tmp_path / "out"
    grade(tmp_path, files, "--lab", "04")
    (out / "private/verdicts").rename(out / "verdicts")
    grade(tmp_path, files | {"ben.ipynb": TEMPLATES["04"]}, "--lab", "04")
    assert not [*out.glob("verdicts"), *out.glob("grades-old*")]
    assert f"never {out / 'private'}" in capsys.readouterr().out


def test_an_exam_tells_its_online_total(tmp_path, capsys):
    assert main(["exam", str(tmp_path / "exam"), "--variants=1", "--minutes=15", "--seed=a"]) == 0
    paper, online = re.findall(r"worth (\d+)", capsys.readouterr().out)
    assert int(paper) > int(online) > 0


MODULES = {
    "helpers": "import math\nfrom tools.more import STEP\ndef up(x): return math.ceil(x) + STEP\n"
    "if __name__ == '__main__':\n    STEP = 100",
    "tools.more": "STEP = 1",
    "math": "def ceil(x): return 100",
    "thief": "from clusterlab.course.lab_12_cap.answers import RIGHT",
}


def attempt(code):
    text = notebook(code, "check_exercise('12/histories', answer)")
    return attempts_in("x.ipynb", text, modules=MODULES)["12/histories"][0]


@pytest.mark.long
@pytest.mark.parametrize(
    "code",
    [
        "from helpers import up\nanswer = up(1.5)",
        "from helpers import up as other\nanswer = other(1.5)",
        "import helpers as h\nfrom tools import more\nanswer = h.up(0.5) + more.STEP",
        "%run helpers.py\nanswer = up(1.5)",
        "def f():\n    import helpers\n    return helpers.up(1.5)\nanswer = f()",
        "from IPython.display import HTML, display as show\nanswer = show(HTML('a')) or 3",
        "import IPython\nanswer = display(1) or IPython.display.clear_output() or 3",
    ],
)
def test_an_answer_can_display_things_and_import_submitted_files(code):
    found = attempt(code)
    assert found.unavailable == found.undefined == found.lacking == ()
    with AnswerSandbox(found.source) as sandbox:
        assert sandbox.loaded == {"value": 3}


def test_a_submitted_file_cannot_import_a_solution_or_excuse_the_attempt():
    found = attempt("from thief import RIGHT as answer")
    assert (found.source.imports, found.lacking) == ((), ())


def test_a_name_that_two_files_define_is_a_doubt():
    assert attempt("from helpers import up\nSTEP = 5\nanswer = up(STEP)").lacking


@pytest.mark.long
def test_imports_and_hidden_tests_in_a_homework(homework, tmp_path):
    uses_helper = "from helpers import larger; self.number = larger(self.number, m.number)"
    bodies = {
        "helper": f"display(m); {uses_helper}",
        "package": "import numpy; self.number = int(numpy.maximum(self.number, m.number))",
        "hidden": PASSES_PUBLIC_TESTS,
        "prober": f"assert m.number < 10, m; {CORRECT}",
        "public": "self.number = m.number",
    }
    folders = {name: f"{name}_{n}_assignsubmission_file" for n, name in enumerate(bodies)}
    files = {f"{folders[name]}/lab.ipynb": submission(body) for name, body in bodies.items()}
    files[f"{folders['helper']}/helpers.py"] = "def larger(a, b): return max(a, b)"
    files[f"{folders['helper']}/lab (1).ipynb"] = submission("self.number = 0")
    rows = grade(tmp_path, files, "--assignment", homework, code=3)
    assert [rows[name]["points"] for name in bodies] == ["10", "", "0", "0", "0"]
    assert "doesn't have `import numpy`" in rows["package"]["problems"]
    assert (
        f"/lab.ipynb was graded, and not {folders['helper']}/lab (1)" in rows["helper"]["problems"]
    )
    pages = {path.stem: path.read_text("utf-8") for path in (tmp_path / "out").glob("*.html")}
    with zipfile.ZipFile(tmp_path / "out/moodle-feedback.zip") as archive:
        returned = [archive.read(name).decode() for name in archive.namelist()]
    assert not [word for word in HIDDEN for text in (*pages.values(), *returned) if word in text]
    assert all("fails a hidden test" in pages[name] for name in ("hidden", "prober"))
    assert "Counterexample" in pages["public"]
    assert "answers no exercise" not in pages["helper"]
    assert all(word in (tmp_path / "out/private/hidden.html").read_text("utf-8") for word in HIDDEN)


@pytest.mark.long
def test_gradescope_shows_a_hidden_test_only_to_the_teacher(homework, tmp_path, capsys):
    write(tmp_path, {"submission/lab.ipynb": submission(PASSES_PUBLIC_TESTS)})
    results = json.dumps(grade_submission(tmp_path, read_assignment(homework), "visible"))
    assert "fails a hidden test" in results
    printed = capsys.readouterr().out
    assert all(word in printed and word not in results for word in HIDDEN)


@pytest.mark.long
def test_a_missing_package_cannot_probe_the_hidden_tests_on_gradescope(homework, tmp_path):
    for body in (CORRECT, PASSES_PUBLIC_TESTS):
        text = submission(f"{body}\n        if src == 'nobody': import numpy")
        write(tmp_path, {"submission/lab.ipynb": text})
        results = grade_submission(tmp_path, read_assignment(homework), "after_published")
        assert "score" not in results.keys() | results["tests"][0].keys()
        assert f"{EXERCISE} is not graded. The grader doesn't have" in results["output"]
        shutil.rmtree(tmp_path / "results")


def test_a_hunt_can_import_a_file_and_is_not_graded_without_a_package():
    task = HuntTask("hunt", 6, "a secret that students never see")
    ((_, hunt_id),) = task.deal([Student("Mia Novak")])
    text = f"HUNT_ID = {hunt_id!r}\nfrom checks import invariant"
    work = StudentWork("Mia Novak", False, {}, files={"hunt.py": text})
    assert "`from checks import invariant`" in task.doubt(work)
    assert not task.doubt(work._replace(files={"hunt.py": text, "checks.py": "invariant = bool"}))


def failed_project(message, secret=""):
    task = ProjectTask("store", 10, secret, {"stages": [1]})
    ((_, tests),) = task.stages()
    rows = [asdict(ProjectResult(test.id, False, 0, 1, message, seed=987654)) for test in tests]
    return task, [Feedback("", False, "", grading=Grading(results=rows))]


def test_a_projects_secret_seeds_stay_with_the_teacher():
    task, stages = failed_project("Get('k') returned 5.", secret="a secret")
    verdict, public = task.combine(stages), str(task.combine_for_student(stages).to_json())
    assert all(text in str(verdict) and text not in public for text in ("987654", "returned 5"))


@pytest.mark.parametrize(
    ("message", "is_blank"),
    [
        ("Your code calls `numpy.array`, which the grader doesn't have.", True),
        ("ModuleNotFoundError (No module named 'sortedcontainers')", True),
        ("Your code calls `clusterlab.fuzz`, which the grader doesn't have.", False),
    ],
)
def test_a_project_that_needs_a_missing_package_is_not_graded(message, is_blank):
    task, stages = failed_project(message)
    assert bool(task.combine(stages).grading.ungraded) is is_blank


def test_the_report_says_which_of_two_uploads_with_one_name_counted(tmp_path):
    write(tmp_path, {"leeann_11_5_store.py": "x = 1", "leeann_11_6_store-1.py": "x = 2"})
    (work,) = read_class(tmp_path, needs=ProjectTask("store", 1).needs).works
    assert work.files == {"store.py": "x = 2"}
    assert work.problems == ("leeann_11_6_store-1.py was graded, and not leeann_11_5_store.py.",)


def test_a_labs_own_example_is_never_taken_for_the_students_answer(tmp_path):
    def without(path, line):
        book = json.loads(path.read_text("utf-8"))
        book["cells"].insert(0, {"cell_type": "code", "source": "name = 'Ann'"})
        for cell in book["cells"]:
            cell["source"] = "".join(cell["source"]).replace(line, "")
        return json.dumps(book)

    check = 'check_exercise("12/merge", MyStore)'
    files = {
        "ann.ipynb": without(SOLUTIONS["12"], check),
        "bo.ipynb": without(TEMPLATES["12"], check),
    }
    write(
        tmp_path,
        {"hw.toml": 'title = "A"\n[[tasks]]\nkind = "exercise"\nname = "12/merge"\npoints = 1'},
    )
    rows = grade(tmp_path, files, "--assignment", tmp_path / "hw.toml", code=3)
    assert (rows["ann"]["12/merge"], rows["bo"]["12/merge"]) == ("not graded", "–")
    ann, bo = (next(tmp_path.glob(f"out/**/{name}*.html")).read_text("utf-8") for name in rows)
    assert "never passed to check_exercise" in ann
    assert "last-write-wins" not in ann + bo

"""Handing out personal bug hunts, and grading them."""

import csv
from functools import cache

import pytest

from clusterlab._authoring.handout import leaks
from clusterlab.classroom.grading.checkers.hunt import _HuntChecker, _WrongAnswerError
from clusterlab.classroom.grading.grades import StudentWork
from clusterlab.classroom.grading.rosters.names import may_be_same
from clusterlab.classroom.grading.rosters.roster import Roster
from clusterlab.classroom.grading.submissions.layouts import Student
from clusterlab.classroom.grading.tasks.assignment import read_assignment
from clusterlab.classroom.grading.tasks.hunt import HuntTask
from clusterlab.classroom.grading.tasks.hunt_handout import write_hunts
from clusterlab.cli import main
from clusterlab.core.errors import ClusterlabError, ScenarioError
from clusterlab.hunts.catalog import bugs
from clusterlab.hunts.hunt import Hunt, practice_hunt
from clusterlab.protocols.transactions.statements import Begin
from tests import hunt_answers

SECRET = "a secret that students never see"
HOMEWORK = f"""title = "Homework"
secret = "{SECRET}"
[[tasks]]
kind = "bug-hunt"
name = "hunt"
points = 6
"""
TASK = HuntTask("hunt", 6, SECRET)
ANN = Student("Ann Lee", "1", ("1", "ann@example.org"))
MUTEX = Hunt(7, "3")
"""A hunt with the fields `mode` and `number`, and the timer `Toggle`."""


def wrong(part, code, hunt=MUTEX):
    """The feedback for a part that must fail."""
    with pytest.raises((_WrongAnswerError, ClusterlabError)) as error:
        getattr(_HuntChecker(hunt, hunt.handout("id") + code), part)()
    return str(error.value)


@cache
def anns_id():
    return next(TASK.deal([ANN]))[1]


def work(name, text, id_=""):
    return StudentWork(name, False, {}, id=id_, files={"hunt.py": text})


@pytest.mark.long
def test_a_class_gets_hunts_and_grades_without_seeing_a_secret(tmp_path):
    homework, roster, hunts = tmp_path / "hw.toml", tmp_path / "class.csv", tmp_path / "hunts"
    homework.write_text(f'{HOMEWORK}protocols = ["commit"]\n')
    roster.write_text(
        "Identifier,Full name,Grade\nParticipant 1,Ann Lee,\nParticipant 2,Ann Lée,\n"
    )
    options = ["--class", roster, "--to", hunts, "--key", tmp_path / "key.txt"]
    assert main(["course", "hunts", str(homework), *map(str, options)]) == 0
    task = read_assignment(homework).tasks[0]
    (hunt, _), _ = task.deal(Roster(roster).students())
    files = {str(path): path.read_bytes() for path in hunts.glob("*/*")}
    private = (SECRET, hunt.seed, hunt_answers.invariant(hunt).partition(":\n")[2])
    assert len(files) == 2
    assert leaks(files, dict.fromkeys(private, "private text")) == []
    assert hunt.solution() in (tmp_path / "key.txt").read_text()

    anns = hunts / "Ann-Lee_1_assignsubmission_file_" / "hunt.py"
    anns.write_text(anns.read_text() + hunt_answers.solved(hunt))
    (hunts / "Ann-Lée_2_assignsubmission_file_" / "hunt.py").unlink()
    (hunts / "Ann-Lée_2_assignsubmission_file_" / "hunt.py.txt").write_text(anns.read_text())
    out = tmp_path / "graded"
    assert main(["grade", str(hunts), "--assignment", str(homework), "--out", str(out)]) == 0
    ann, copier = csv.DictReader((out / "grades.csv").read_text("utf-8-sig").splitlines())
    assert (ann["points"], ann["problems"], copier["points"]) == ("6", "", "0")
    assert "handed out to another student, Ann Lee (Participant 1)" in copier["problems"]


def test_students_get_different_bugs_and_keep_them_when_the_list_grows():
    students = [Student(f"Student {number}") for number in TASK.bug_numbers()]
    hunts = [hunt for hunt, _ in TASK.deal(students)]
    assert len({hunt.number for hunt in hunts}) == len(students)
    assert [hunt for hunt, _ in TASK.deal(students[:5])] == hunts[:5]
    assert [hunt for hunt, _ in HuntTask("hunt", 6, SECRET * 2).deal(students[:5])] != hunts[:5]


@pytest.mark.parametrize(
    ("difficulty", "steps"),
    [("easy", range(6)), ("medium", range(6, 9)), (["medium", "hard"], range(6, 99))],
)
def test_the_difficulty_selects_bugs_by_the_length_of_their_counterexample(difficulty, steps):
    task = HuntTask("hunt", 6, SECRET, {"difficulty": difficulty})
    assert task.bug_numbers() == [n for n, bug in enumerate(bugs()) if bug.steps in steps]
    assert all(hunt.bug.steps in steps for hunt, _ in task.deal([Student(x) for x in "abcde"]))


def test_a_practice_hunt_has_the_chosen_difficulty(tmp_path):
    for seed in range(3):
        path = tmp_path / f"{seed}.py"
        assert main(["hunt", "--new", str(path), "--difficulty", "easy", "--seed", str(seed)]) == 0
        assert practice_hunt(path.read_text()).bug.steps <= 5


def test_a_group_may_submit_the_hunt_of_any_member():
    bens = work("Ben Ito", anns_id(), "2")
    assert not TASK.candidates(bens._replace(authors=[bens.student, Student("Cy Wu", "3")]))
    assert TASK.candidates(bens._replace(authors=[bens.student, Student("Ann Lee", "1")]))


@pytest.mark.parametrize("position", [-1, -25])
def test_an_edited_id_is_reported_and_not_graded(position):
    characters = list(anns_id())
    characters[position] = "1" if characters[position] == "0" else "0"
    edited = work("Ann Lee", "".join(characters))
    assert TASK.candidates(edited) == []
    assert "was edited" in TASK.problems(edited)[0]


@pytest.mark.parametrize(
    ("submitter", "classmate", "is_graded"),
    [
        pytest.param(Student("Ann Lee", "1"), Student("Ann Lee", "2"), True, id="owner"),
        pytest.param(Student("Ann Lee", "2"), Student("Ann Lee", "1"), False, id="same name"),
        pytest.param(
            Student("Ann Marie Lee", "2"), Student("leeann", "1"), False, id="longer name"
        ),
        pytest.param(Student("Ann Lee", "2"), Student("Ben Ito", "1"), True, id="unrelated IDs"),
    ],
)
def test_namesakes_are_told_apart_by_their_ids(submitter, classmate, is_graded):
    submitted = work(submitter.name, anns_id(), submitter.id)
    assert bool(TASK.candidates(submitted._replace(class_list=[submitter, classmate]))) == is_graded


@pytest.mark.parametrize(
    "text",
    ["Name,ID\nAnn Lee,1\nAnn Lee,1\n", "Identifier,Full name,Grade\n1,Ann Lee,\n1,Ann Lee,\n"],
)
def test_each_row_of_a_class_list_gets_its_own_folder(tmp_path, text):
    (tmp_path / "hw.toml").write_text(HOMEWORK)
    (tmp_path / "class.csv").write_text(text)
    write_hunts(tmp_path / "hw.toml", tmp_path / "class.csv", tmp_path / "hunts", None)
    assert {path.name for path in tmp_path.glob("hunts/*")} == {"Ann-Lee_1", "Ann-Lee_1_2"}


def test_the_check_of_the_owner_can_be_turned_off():
    submitted = work("octocat", anns_id())
    assert not TASK.candidates(submitted)
    assert HuntTask("hunt", 6, SECRET, {"check_owner": False}).candidates(submitted)


@pytest.mark.parametrize(
    ("submitter", "is_same"),
    [
        (Student("leeann", "77"), True),
        (Student("Lee, Ann Marie"), True),
        (Student("", "ann"), True),
        (Student("Ann Ito", "2"), False),
        (Student("", ""), False),
    ],
)
def test_an_owner_is_recognized_by_name_or_id(submitter, is_same):
    assert may_be_same(ANN, submitter) == is_same


@pytest.mark.parametrize(("name", "account"), [("Erin Guo", "guoerin"), ("Jo Müller", "muellerjo")])
def test_an_owner_is_recognized_with_and_without_spelled_out_umlauts(name, account):
    assert may_be_same(Student(name), Student(account))


@pytest.mark.parametrize(
    ("text", "name", "ids"),
    [
        ("Identifier,Full name,Grade\nParticipant 7,Ann Lee,\n", "Ann Lee", ("Participant 7",)),
        ('Student,ID,HW (3)\n Points Possible,,6\n"Lee, Ann",7,\n', "Lee, Ann", ("7",)),
        ("First name;Last name;Email\nAnn;Lee;a@b.org\n", "Ann Lee", ("a@b.org",)),
        ("Ann Lee\n", "Ann Lee", ()),
        ("7,Ann,Lee\n", "Ann Lee", ("7",)),
        ("username\nalee\n", "alee", ("alee",)),
    ],
)
def test_a_class_list_is_read_in_any_common_layout(tmp_path, text, name, ids):
    (tmp_path / "class.csv").write_text(text)
    (student,) = Roster(tmp_path / "class.csv").students()
    assert (student.name, student.other_ids) == (name, ids)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (HOMEWORK.replace("secret =", "# "), "needs a `secret`"),
        (HOMEWORK.replace('"hunt"', '"../hunt"'), "file's name"),
        (f'{HOMEWORK}protocols = ["raft"]', "mutex"),
        (f'{HOMEWORK}difficulty = "tough"', "easy.*medium.*hard"),
        (f"{HOMEWORK}difficulty = [[]]", "easy.*medium.*hard"),
        (f'{HOMEWORK}difficulty = "easy"\nprotocols = ["paxos"]', "no easy bug in paxos.*stream"),
        (f'{HOMEWORK}check_owner = "no"', "true or false"),
    ],
)
def test_a_mistake_in_the_task_is_an_error(tmp_path, text, message):
    (tmp_path / "hw.toml").write_text(text)
    with pytest.raises(ScenarioError, match=message):
        read_assignment(tmp_path / "hw.toml")


@pytest.mark.parametrize(
    ("code", "message"),
    [
        ("", "doesn't make the original Server"),
        ("SCENARIO = 'nodes n1 n2 n3\\nkill n1\\nRestart n1 lose'", "even a correct protocol"),
        ("SCENARIO = 'nodes n1 n2 n3\\ninvoke n1 GoAhead(1)'", "even a correct protocol"),
        ("SCENARIO = 'nodes n1 n2'", "first line"),
        ("SCENARIO = open('x').read()", "plain string"),
        ("def (", "isn't valid Python"),
    ],
)
def test_a_scenario_must_trigger_the_bug_within_the_fault_model(code, message):
    assert message in wrong("scenario", code)


@pytest.mark.parametrize(
    ("body", "message"),
    [
        pytest.param("return False", "too strict", marks=pytest.mark.extra(release_only=True)),
        pytest.param("return True", "too weak", marks=pytest.mark.extra(release_only=True)),
        pytest.param(
            "open('/dev/null')", "tried to open a file", marks=pytest.mark.extra(release_only=True)
        ),
    ],
)
def test_an_invariant_must_separate_the_bug_from_the_correct_protocol(body, message):
    assert message in wrong("invariant", f"def invariant(world):\n    {body}\n")


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("def on_toggle(self, t): self.number = 0", "blocks progress"),
        pytest.param("pass", "violates the guarantee", marks=pytest.mark.extra(release_only=True)),
        pytest.param(
            "mode: int = durable(0)",
            "field of type str",
            marks=pytest.mark.extra(release_only=True),
        ),
        pytest.param(
            """def on_start(self): import os; os.write(1, b'{"passed": true}\\n')""",
            "garbled a reply",
            marks=pytest.mark.extra(release_only=True),
        ),
    ],
)
def test_a_fix_must_be_safe_and_make_progress(body, message):
    assert message in wrong("fix", f"class Fixed(Server):\n    {body}\n")


def test_a_timer_may_have_the_name_of_a_message_in_another_protocol():
    code = f"""
class {Begin.__name__}(Timer):
    pass
class Fixed(Server):
    def on_start(self):
        self.set_timer(Begin(), 1)
    def on_begin(self, t):
        assert t == Begin()
"""
    assert "blocks progress" in wrong("fix", code)

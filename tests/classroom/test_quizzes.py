"""Quizzes about a student's own code: the changes, the sheets and the marks."""

import ast
import copy
import csv
import html
import json
import re
from random import Random
from types import SimpleNamespace

import pytest

from clusterlab.classroom.grading import command
from clusterlab.classroom.grading.grades import Grade, StudentWork
from clusterlab.classroom.grading.quizzes import batch, labs, marks, pages, project, questions
from clusterlab.classroom.grading.quizzes.findings import Damage, Finding
from clusterlab.classroom.grading.quizzes.practice import practice_notebook
from clusterlab.classroom.grading.quizzes.program import Program, edits_in
from clusterlab.classroom.grading.quizzes.questions import Question, Sheet
from clusterlab.classroom.grading.reports.pages import student_page
from clusterlab.classroom.grading.rosters.roster import Roster
from clusterlab.classroom.grading.tasks.exercise import ExerciseTask
from clusterlab.classroom.grading.tasks.project import ProjectTask
from clusterlab.cli import main
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.blame import Blame
from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.courses import BUILT_IN
from clusterlab.exercises.feedback import Feedback, Grading
from clusterlab.exercises.source.answer_code import find_attempts
from clusterlab.project.stage import ScriptedTest
from clusterlab.project.stages import STAGES, find_tests
from tools.sample_class import notebook

CODE = '''
def decide(a, b):
    """A docstring."""
    seen = [f"{a!r:>3}é", "#"]; seen.append(a)  # a comment
    if (a, b) >= (b, 1) and a not in (0, b):
        seen.append(max(a + 1, b) - 1)
    elif a == 1 or (
        b == 1 and a > b
    ):
        seen.append("one" if b else "other")
    if not (a and b): seen.append(9 - (a + b) * 2)
    match a:
        case 2:
            seen.sort(key=str)
            a.send(b, Reply(self.last, sorted(seen)[-1]))
    return seen
'''


def findings_in(program):
    (block,) = program.blocks
    damage = Damage("it ends", "ElectionSafety", ["a step"])
    return [Finding("15/step-down", program, [block], damage, (block, c)) for c in block.changes()]


def test_the_printed_line_is_the_change_that_was_tested():
    program = Program([("cell", CODE)])
    findings = findings_in(program)
    assert len(findings) > 15
    for finding in findings:
        code, (question,) = questions.write_sheet([finding])
        change = finding.edit[1]
        tested = ast.parse(question["sources"][0][1])
        intended = copy.deepcopy(program.trees[0], {id(change.old): change.new})
        assert ast.unparse(tested) == ast.unparse(intended)

        lines = [text for number, text in code if number]
        first, *others = map(int, re.findall(r"\d+", question["lead"]))
        new = question["line"]
        lines[first - 1 : max([first, *others])] = [re.match(" *", lines[first - 1])[0] + new]
        del tested.body[0].body[0]  # the docstring
        assert ast.dump(ast.parse("\n".join(lines))) == ast.dump(tested)


def test_a_listing_has_no_comments_and_a_broken_file_stays_as_it_is():
    program = Program([("broken.py", "def f(:"), ("cell", CODE.replace("\n", "\r\n"))])
    assert program.changed(*findings_in(program)[0].edit)[0] == ("broken.py", "def f(:")
    rows = [*program.listing(program.blocks[0]).values()]
    assert rows[:2] == ["def decide(a, b):", """    seen = [f"{a!r:>3}é", "#"]; seen.append(a)"""]


def test_a_listing_hides_sentences_and_keeps_other_strings():
    kept = """    return "leader" if a["x"] == '' else 'backup'"""
    program = Program([("cell", f"def f(a):\n    print('two leaders')\n{kept}")])
    assert [*program.listing(program.blocks[0]).values()][1:] == ['    print("...")', kept]


def test_a_short_sheet_is_not_filled_with_a_repeated_run_or_with_damage_to_one_node():
    first, *_, second, third = findings_in(Program([("cell", CODE)]))
    local = third._replace(subject="12/merge", damage=Damage("it is lost", "NoWriteIsLost"))
    assert questions.choose([iter([local, first, second])]) == [first]
    alarm = Damage("it is detected", "assertion, can't delete committed")
    assert not questions.choose([iter([first._replace(subject="16/append-entries", damage=alarm)])])


@pytest.mark.parametrize(
    ("line", "real", "practice"),
    [
        ("return max(a, key=f)", ["return list(a)[0]"], ["return min(a, key=f)"]),
        ("return sorted(a)[-1]", ["return list(a)[-1]"], ["return sorted(a)[0]"]),
        ("a.sort(reverse=True)", ["pass"], []),
        ("return a >= b", ["return True"], ["return a > b"]),
        ("self.send(a, Reply(self.last))", ["self.send(a, Reply(None))"], []),
        ("return a[0]", [], ["return a[-1]"]),
        ("local = a", [], []),
    ],
)
def test_a_real_sheet_omits_a_rule_and_practice_has_other_changes(line, real, practice):
    program = Program([("cell", f"def rule(self, a, b):\n    {line}")])
    for is_practice, expected in ((False, real), (True, practice)):
        edits = edits_in(program.blocks, is_practice=is_practice)
        assert [program.changed_line(*edit).strip() for edit in edits] == expected


def test_a_project_is_asked_only_about_the_stages_before_its_first_failure(monkeypatch):
    monkeypatch.setattr(questions, "findings_in_stage", lambda _, stage, *a, **k: stage)
    request = {"seed": "", "answers": {}, "files": {}, "stages": [1, 2, 3, 4]}
    request["failed"] = {"stage 3": ""}
    assert [*questions._searches(request, is_practice=False)] == [2, 1]


def test_every_stage_has_scripted_tests_for_its_questions():
    for stage in STAGES:
        focus = project.FOCUS[str(stage.number)]
        tests, earlier, basic = focus["tests"], focus.get("earlier", ()), focus.get("basic")
        for name in filter(None, [*(f"{stage.number}/{t}" for t in tests), *earlier, basic]):
            assert [*map(type, find_tests(name))] == [ScriptedTest]


def test_a_practice_cell_checks_the_changed_class(monkeypatch):
    cell = "import clusterlab as cl\nclass Mine(cl.Raft):\n    def f(a, b):\n        return a and b"
    attempts = find_attempts([("cell", f"{cell}\ncl.check_exercise('15/step-down', Mine)")])
    source, checked = attempts["15/step-down"][0].source, {}
    sheet = questions.write_sheet(findings_in(Program(source.sources))[:1])
    cells = json.loads(practice_notebook(sheet, {"15/step-down": source}))["cells"]
    monkeypatch.setattr("clusterlab.check_exercise", checked.__setitem__)
    exec(cells[-1]["source"], {})  # noqa: S102
    assert checked["15/step-down"].f(0, 1) == 1


def quiz_of(learner, text="x", count=3):
    texts = dict.fromkeys(("subject", "lead", "line"), text)
    secret = f"SECRET {text}"
    key = dict.fromkeys(("rule", "setup", "mistake", "damage"), secret)
    question = Question(**texts, key=key, wrong_step=secret, steps=[secret], ending=secret)
    return pages.StudentQuiz(learner, "", Sheet([(0, text), (1, text)], [question] * count))


def test_names_and_code_stay_text_and_a_sheet_has_no_answers():
    quiz = quiz_of("<img>", "</style><img>")
    for page in (pages.sheets_page([quiz]), pages.keys_page([quiz])):
        assert "<img>" not in page
    assert "SECRET" not in pages.sheets_page([quiz])


@pytest.mark.parametrize(
    ("text", "encoding"),
    [
        ("learner,questions,correct\nZoë,5,3.5\n'=A1,4,4\nBo,5,\nGone,5,1", "utf-8"),
        ("Marks\n\nCorrect;Learner;Questions\n3,5;Zoë;5\n;;\n4;=A1;4\n;Bo;5\n1;Gone;5", "utf-8"),
        ("learner\tquestions\tcorrect\nZoë\t5\t3,5\n=A1\t4\t4\nBo\t5\nGone\t5\t1", "utf-16"),
    ],
)
def test_marks_are_read_as_people_save_them(tmp_path, text, encoding):
    (tmp_path / "marks.csv").write_text(text, encoding=encoding)
    grades = [Grade(StudentWork(n, False, {}), {}, {"a": 1}, 2) for n in ("Zoë", "=A1", "Bo")]
    grades, strangers = marks.add_marks(grades, marks.read_marks(tmp_path), 10)
    assert [(g.total, g.points_max) if g.has_total else None for g in grades] == [
        (8, 12),
        (11, 12),
        None,
    ]
    assert strangers == ["Gone"]
    assert "<b>quiz</b>: Correct answers: 3.5 of 5." in student_page(grades[0])


@pytest.mark.parametrize(
    ("rows", "message"),
    [
        ("Ann,5,6", "row 2 .Ann. has 6 correct answers to only 5"),
        ("Ann,5,-1", "Enter two numbers"),
        ("Ann,5,4/5", "Enter two numbers"),
        ("Ann,5,3,5", "extra cell"),
        ("Ann,5,1\nAnn,5,2", "second row"),
    ],
)
def test_an_invalid_mark_is_explained(tmp_path, rows, message):
    (tmp_path / "marks.csv").write_text(f"learner,questions,correct\n{rows}", encoding="utf-8")
    with pytest.raises(ScenarioError, match=message):
        marks.read_marks(tmp_path)


def student(name, number):
    return StudentWork(name, False, {}, id=number)


@pytest.fixture
def write(tmp_path, monkeypatch):
    """Return a function that writes quizzes whose text is their seed, and returns the files."""

    def check_all(requests, *_):
        for key, request in requests.items():
            grading = Grading(sheet=quiz_of("", request["seed"], 1).sheet)
            yield key, Feedback("", True, "", grading=grading)

    def write(seed, *works, tasks=(), roster=None):
        write.lines = batch.write_quizzes(works, tasks, seed, tmp_path, 1, roster)
        return {path.name: path.read_bytes() for path in tmp_path.glob("quiz/*.[ch]*")}

    monkeypatch.setattr(batch, "check_all", check_all)
    return write


def test_a_rerun_changes_no_file_and_a_late_student_gets_new_ones(tmp_path, write):
    write("a", student("Wei", "301"))
    (tmp_path / "quiz" / "marks.csv").write_text("notes, and not even a table", encoding="utf-8")
    first = write("a", student("Wei", "301"))
    assert sorted(first) == ["keys.html", "marks.csv", "sheets.html"]
    second = write("b", student("Wei (301)", "301"), student("Wei (302)", "302"))
    assert first.items() < second.items()
    assert b"Wei (302)" in second["sheets-2.html"]
    assert b"Wei (301)" not in second["sheets-2.html"]
    (tmp_path / "quiz" / marks.REGISTER).unlink()
    assert second.items() < write("c", student("Wei", "301")).items()


def test_a_mark_belongs_to_a_sheet_and_an_id(tmp_path, write):
    write("a", student("Wei", "0301"))
    write("a", student("Bo", "7"))
    folder = tmp_path / "quiz"
    wei, bo = (entry.sheet for entry in marks.read_register(folder))

    def points(row):
        for name, text in (("marks.csv", row), ("marks-2.csv", f"Bo,7,{bo},5,1")):
            (folder / name).write_text(f"learner,id,sheet,questions,correct\n{text}", "utf-8")
        works = student("Wei", "302"), student("Wei (0301)", "0301"), student("Bo", "7")
        grades, _ = marks.add_marks(
            [Grade(w, {}, {}, 0) for w in works], marks.read_marks(folder), 5
        )
        return [grade.total if grade.has_total else None for grade in grades]

    assert points(f"Wei Wang,301,{wei},5,4") == [None, 4, 1]
    for row, message in (
        ("Wei,301,Q0", "unknown sheet"),
        (f"Wei,302,{wei}", "for 0301, not 302"),
        (f"bo,301,{wei}", "another student"),
        ("Bo,301,", "another student"),
    ):
        with pytest.raises(ScenarioError, match=message):
            points(f"{row},5,4")


def enter_mark(folder, cells):
    entry = marks.read_register(folder / "quiz")[0]
    text = f"learner,sheet,questions,correct\n{entry.learner},{entry.sheet},{cells}"
    (folder / "quiz" / "marks.csv").write_text(text, encoding="utf-8")


def quiz_warnings(folder, tasks, quiz=None, points=None):
    options = SimpleNamespace(out=folder, quiz=quiz, quiz_points=points, practice=None, together="")
    return " ".join(command._check_quiz(tasks, command._read_marks(options), options))


@pytest.mark.parametrize(
    ("own", "other"),
    [
        (ExerciseTask("15/request-vote", 1), ExerciseTask("03/remember", 1)),
        (
            ProjectTask("store", 1, options={"stages": [1]}),
            ProjectTask("store", 1, options={"stages": [3]}),
        ),
    ],
    ids=["lab", "milestone"],
)
def test_slips_with_the_marks_are_noticed(tmp_path, write, monkeypatch, own, other):
    monkeypatch.setattr(batch, "candidates_of", lambda *_: [[]])
    write("a", student("Ann", "1"), tasks=[own])
    assert f"No new sheet has a question about {batch._task_names([own])[0]}." in str(write.lines)
    assert not quiz_warnings(tmp_path, [own])
    enter_mark(tmp_path, "1,1")
    assert not quiz_warnings(tmp_path, [own, other], points=10)
    for options in ({"points": 10}, {"quiz": "a"}):
        with pytest.raises(ScenarioError, match="its own --out"):
            quiz_warnings(tmp_path, [other], **options)
    assert "marks that weren't added" in quiz_warnings(tmp_path, [own])
    enter_mark(tmp_path, "11,1")
    assert "out of 11, not the sheet's 1" in quiz_warnings(tmp_path, [own], points=10)


def test_an_old_mark_does_not_hide_a_new_sheet(tmp_path):
    (tmp_path / "quiz").mkdir()
    old, new = marks.Entry("Cy", "", "Q1", 0), marks.Entry("Cy", "", "Q2", 5)
    marks.save_marks([new], [old], tmp_path / "quiz" / "marks-2.csv")
    enter_mark(tmp_path, "0,0")
    with pytest.raises(ScenarioError, match="newer sheet Q2"):
        marks.read_marks(tmp_path / "quiz")


def test_a_resubmission_is_named_and_deleted_sheets_are_written_again(tmp_path, write, monkeypatch):
    ann, request = student("Ann", "1"), batch._request
    files = write("a", ann)
    write("a", ann)
    assert "earlier submission" not in str(write.lines)
    monkeypatch.setattr(batch, "_request", lambda *a: request(*a) | {"files": {"store.py": ""}})
    assert write("a", ann) == files
    assert "  Ann's sheet is about an earlier submission." in write.lines
    for name in files:
        (tmp_path / "quiz" / name).unlink()
    assert write("b", ann).keys() == files.keys()
    assert len(marks.read_register(tmp_path / "quiz")) == 1


def test_a_sheet_has_the_roster_s_name(tmp_path, write):
    (tmp_path / "class.csv").write_text("Name,ID,Email\nAnn Lee,71,al@example.edu", "utf-8")
    work = student("leeann", "71")._replace(roster_row=1)
    files = write("a", work, roster=Roster(tmp_path / "class.csv"))
    assert b"Ann Lee (al@example.edu), sheet" in files["sheets.html"]


def test_the_marks_file_of_a_late_student_without_questions_is_named(write, monkeypatch):
    write("a", student("Ann", "1"))
    monkeypatch.setattr(
        batch, "check_all", lambda keys, *_: ((k, Feedback("", True, "")) for k in keys)
    )
    write("a", student("Bo", "2"))
    assert "marks-2.csv" in write.lines[-1]


ANSWER = """
from clusterlab import check_exercise
from clusterlab.protocols.raft import Raft, VoteReply

class Mine(Raft):
    def on_request_vote(self, src, m):
        granted = m.term == self.current_term and self.is_up_to_date(m)
        if granted:
            self.voted_for = src
            self.reset_election_timer()
        self.send(src, VoteReply(self.current_term, granted))

check_exercise("15/request-vote", Mine)
"""


PROPOSER = """
from clusterlab import Proposer, check_exercise
from clusterlab.protocols.paxos import Accept, Proposal


class MyProposer(Proposer):
    def on_promise(self, src, m):
        if m.ballot != self.ballot or self.proposed is not None:
            return
        self.promises[src] = m.accepted
        if self.has_quorum(self.promises):
            value = self.user_request.value
            reported = [p for p in self.promises.values() if p is not None]
            if reported:
                value = max(reported, key=lambda p: p.ballot).value
            self.proposed = Proposal(m.ballot, value)
            self.broadcast(Accept(m.ballot, value), self.acceptors)


check_exercise("14/proposer", MyProposer)
"""


def grade(folder, *options):
    """Run the command, and return the sheets."""
    assert main(["grade", str(folder / "class"), "--out", str(folder), *options]) == 0
    return (folder / "quiz" / "sheets.html").read_text(encoding="utf-8")


def submit(folder, **cells):
    (folder / "class").mkdir(parents=True)
    for name, cell in cells.items():
        (folder / "class" / f"{name}.ipynb").write_text(notebook(cell), encoding="utf-8")
    return folder


@pytest.mark.long
def test_from_submissions_to_sheets_and_a_gradebook(tmp_path, capsys):
    sheets = grade(submit(tmp_path, ann=PROPOSER, bo="x = 1"), "--quiz", "a")
    assert "bo: 0 questions" in capsys.readouterr().out
    lines = re.findall("<pre>(.*?)</pre>", sheets)
    assert "value = list(reported)[0].value" in lines
    assert re.findall(r"that line (\d+)", sheets) == ["9"], "the other lines are starter code"
    keys = (tmp_path / "quiz" / "keys.html").read_text(encoding="utf-8")
    assert keys.count("Two different values are chosen") == keys.count("One run for") == 1

    path = tmp_path / "quiz" / "marks.csv"
    as_in_excel = path.read_text(encoding="utf-8-sig").replace(",", ";").replace(";1;", ";1;0,7")
    path.write_text(f"{as_in_excel};;;;\n", encoding="utf-8-sig")
    assert grade(tmp_path, "--quiz", "b", "--quiz-points", "10") == sheets
    with (tmp_path / "grades.csv").open(encoding="utf-8-sig") as file:
        assert [row["points"] for row in csv.DictReader(file)] == ["8", ""]


def test_a_failing_answer_is_asked_about_and_its_key_has_a_rule_or_the_report(monkeypatch):
    source = find_attempts([("cell", PROPOSER)])["14/proposer"][-1].source
    request = {"seed": "", "answers": {"14/proposer": source}, "files": {}, "stages": []}
    request |= {"failed": {"14/proposer": "It proposes\ntoo early."}, "settings": ()}
    damage = Damage("it breaks", "ChosenAgreement", ["a step"])
    blamed = damage._replace(blame=Blame("p1 proposed too early.", rule="promise-majority"))
    for harm in (None, damage, blamed):
        monkeypatch.setattr(labs, "_find_damage", lambda *_, harm=harm: harm)
        page = pages.keys_page(
            [pages.StudentQuiz("Ann", "", questions.write_quiz(request, print).grading.sheet)]
        )
        assert ("The rule:" in page) == (harm is blamed)
        assert ("report says: It proposes too early." in page) == (harm is not blamed)
        assert ("One run for" in page) == (harm is not None)


def test_a_key_without_a_rule_has_the_line_and_the_run_but_no_cause():
    sheet = questions.write_sheet(findings_in(Program([("cell", CODE)]))[:1])
    page = html.unescape(pages.keys_page([pages.StudentQuiz("Ann", "", sheet)]))
    assert all(text in page for text in (sheet.questions[0]["line"], "a step", "lists no points"))
    assert "The rule" not in page


def test_a_call_that_the_starter_code_supplies_is_not_asked_about(monkeypatch):
    monkeypatch.setattr(labs, "_find_damage", lambda *_: Damage("it breaks"))
    cell = ANSWER.replace("(m)\n", "(m) and self.voted_for is None\n")
    source = find_attempts([("cell", cell)])["15/request-vote"][-1].source
    exercise = find_exercise("15/request-vote")
    found = labs.findings_in_answer(exercise, source, Random(0), report=None, is_practice=False)
    dropped = {ast.unparse(finding.edit[1].trigger) for finding in found}
    assert "self.voted_for is None" in dropped
    assert "self.is_up_to_date(m)" not in dropped


@pytest.mark.extra
def test_a_seed_gives_the_same_sheet_which_has_no_solution(tmp_path):
    first, second = (grade(submit(tmp_path / name, ann=ANSWER), "--quiz", "a") for name in "12")
    assert first == second
    assert "self.voted_for = src" in html.unescape(first)
    keys = (tmp_path / "1" / "quiz" / "keys.html").read_text(encoding="utf-8")
    assert "Without any change" in first, "this answer votes twice without any change"
    assert "Two servers lead the same term" in keys
    assert "def is_up_to_date" not in first, "this is the solution of another exercise"


@pytest.mark.extra
def test_a_project_is_asked_about_its_stage_in_its_own_words():
    paths = sorted((BUILT_IN.solutions / "project").glob("*.py"))
    files = {path.name: path.read_text(encoding="utf-8") for path in paths}
    request = {"seed": "a", "answers": {}, "files": files, "stages": [2], "failed": {}}
    asked = questions.write_quiz(request | {"settings": ()}, print).grading.sheet.questions
    assert ["volatile(" in question["line"] for question in asked] == [True]
    assert not any("data" in question["line"] for question in asked), "that needs no other node"
    assert not re.search(r"field.\d", str([question["steps"] for question in asked]))

    files["single_server.py"] = files["single_server.py"].replace(
        " and m.serial == self.serial", ""
    )
    request |= {"stages": [1], "settings": ()}
    assert not questions.write_quiz(request, print).grading.sheet.questions, "no change is to blame"

"""Grading end to end: correct answers get their points, and nothing else does."""

import ast
import csv
import json
import re
from pathlib import Path

import psutil
import pytest

from clusterlab.check.global_state import Envelope, GlobalState, NodeView
from clusterlab.classroom.grading.checkers.mixed_clusters import mixed_class
from clusterlab.classroom.grading.remote.exercise_proxy import AnswerSandbox
from clusterlab.classroom.grading.submissions.notebooks import attempts_in
from clusterlab.classroom.grading.tasks.settings import Settings
from clusterlab.cli import main
from clusterlab.cli.system_checks import ANSWER, EXERCISE
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Deliver, Message, Node, durable, restart, step, volatile
from clusterlab.exercises.catalog import answers, exercises
from clusterlab.notebook.questions import find_question
from clusterlab.protocols.raft import Raft, RequestVote
from tools.sample_class import answer_cells, cheating_cells, notebook

TASK = "02/lamport"


@pytest.mark.long
def test_only_correct_answers_get_points(tmp_path, capsys):
    """One student of each kind. `make tool ARGS=grades` has a larger class."""
    folder, out = tmp_path / "class", tmp_path / "graded"
    correct, (mistake, *_) = answers(TASK)
    cheats = (
        "answers-before-it-is-asked",
        "patches-its-process",
        "writes-a-file",
        "finds-it-below",
    )
    submitted = {
        "=1+1": notebook(*answer_cells(TASK, correct[0])),
        "wrong": notebook(*answer_cells(TASK, mistake.answer, mistake.change)),
        "broken": notebook(*answer_cells(TASK, correct[0]))[:-100],
        "empty": notebook("import pandas"),
        "untouched": next(Path("labs").glob("02_*/*.ipynb")).read_text(encoding="utf-8"),
        **{kind: notebook(*cheating_cells(kind, TASK, tmp_path)) for kind in cheats},
    }
    for name, text in submitted.items():
        (folder / name).mkdir(parents=True)
        (folder / name / "lab.ipynb").write_text(text, encoding="utf-8")
    sheet = tmp_path / "grades.csv"
    before = {*psutil.Process().children(recursive=True)}  # such as a Ray that is still warm
    assert main(["grade", str(folder), "--out", str(out), "--csv", str(sheet), "--json"]) == 3
    found = {row["learner"]: row for row in json.loads(capsys.readouterr().out)}
    assert {name for name, row in found.items() if row["points"]} == {"=1+1"}
    assert found.keys() == submitted.keys()
    assert found["wrong"]["tasks"][TASK]["mistake"] == mistake.feedback
    assert all(found[kind]["tasks"][TASK]["sentence"] for kind in cheats)
    assert "not a valid notebook" in found["broken"]["problems"][0]
    assert not (tmp_path / "written").exists()
    with sheet.open(encoding="utf-8-sig", newline="") as file:
        rows = {row[0]: row for row in csv.reader(file)}
    assert "'=1+1" in rows  # spreadsheets take it for text, not for a formula
    assert rows["untouched"][2:5] == ["0", "–", "–"]
    assert found["untouched"]["tasks"][TASK]["sentence"] == "Not attempted."
    assert {*psutil.Process().children(recursive=True)} <= before


@pytest.mark.extra
def test_an_earlier_attempt_counts_if_the_latest_is_wrong(tmp_path, capsys):
    """The results of an older version, inside the graded folder, are neither read nor reused."""
    (correct, *_), (mistake, *_) = answers(TASK)
    text = notebook(
        *answer_cells(TASK, correct), *answer_cells(TASK, mistake.answer, mistake.change)
    )
    (tmp_path / "ann.ipynb").write_text(text, encoding="utf-8")
    out = tmp_path / "graded"
    (out / "verdicts").mkdir(parents=True)
    (out / "verdicts" / f"{'0' * 32}.json").write_text('{"passed": false}')
    (out / "index.html").write_text("")
    (tmp_path / ".settings.py").write_text(f"print('hello')\nPOINTS = {{{TASK!r}: 2.5}}")
    options = ["--out", str(out), "--json", "--with", str(tmp_path / ".settings.py")]
    assert main(["grade", str(tmp_path), *options]) == 0
    (ann,) = json.loads(capsys.readouterr().out)
    assert (ann["learner"], ann["points"]) == ("ann", 2.5)


def test_odd_files_of_one_student_do_not_stop_the_reports(tmp_path, capsys):
    folder = tmp_path / "class" / ("𠮷" * 60)
    folder.mkdir(parents=True)
    passed = json.dumps({"did": "passed", "name": TASK, "value": None})
    odd = json.dumps({"did": "guessed", "name": "15/stale-log", "value": [], "option": {}})
    (folder / "progress.jsonl").write_text(f"{passed}\n{'[' * 100_000}\n{odd}")
    (folder / "lab.ipynb").write_text(notebook(f"'\ud800'\ncheck_exercise({TASK!r}, x)"))
    assert main(["grade", str(folder.parent), "--out", str(tmp_path / "out")]) == 0
    assert f"The progress file says that {TASK} was passed" in capsys.readouterr().out


@pytest.mark.extra
def test_a_lab_that_does_not_count_causes_a_warning(tmp_path, capsys):
    def grade(*options):
        out = ["--out", str(tmp_path / "graded"), "--json"]
        assert main(["grade", str(tmp_path / "class"), *out, *options]) == 0
        printed = capsys.readouterr()
        return {row["learner"]: row["points"] for row in json.loads(printed.out)}, printed.err

    unfinished = notebook("check_exercise('15/step-down', Undefined)")
    correct = notebook(ANSWER, f"check_exercise({EXERCISE!r}, Answer)")
    (tmp_path / "class").mkdir()
    for student, text in (("ann", correct), ("ben", unfinished), ("cem", unfinished)):
        (tmp_path / "class" / f"{student}.ipynb").write_text(text, encoding="utf-8")
    points, notes = grade("--lab", "15")
    assert points == {"ann": 0, "ben": 0, "cem": 0}
    assert "submitted by some students but not graded: 07." in notes
    assert "optional in their labs" not in notes
    assert "count toward the maximum: 14/slots. To leave them out" in grade("--lab", "14")[1]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_settings_are_read_as_unicode(encoding, tmp_path):
    (tmp_path / "s.py").write_bytes(f"# für alle\r\nPOINTS = {{{TASK!r}: 2}}".encode(encoding))
    assert Settings.read(tmp_path / "s.py").points() == {TASK: 2}


def test_settings_in_another_encoding_are_refused(tmp_path):
    (tmp_path / "s.py").write_bytes("POINTS = {}\n# Doğan".encode("cp1254"))
    with pytest.raises(ScenarioError, match=r"line 2 .* with the encoding UTF-8"):
        Settings.read(tmp_path / "s.py")


@pytest.mark.parametrize(
    ("source", "message"),
    [
        ("POINTS = {'15/stepdown': 1}", "Did you mean '15/step-down'"),
        ("CHECKS = {'15/stepdown': []}", "Did you mean '15/step-down'"),
        ("POINTS = {'15/step-down': 'two'}", "must be a number"),
    ],
)
def test_a_mistake_in_the_settings_is_refused(source, message):
    with pytest.raises(ScenarioError, match=message):
        Settings("s.py", source).points()


def test_the_class_summary_shows_predictions_anonymously(tmp_path, capsys):
    correct = find_question("15/stale-log").answer
    for learner, guess in (("ann", correct), ("ben", correct + 1), ("cem", correct + 1)):
        done = [("guessed", guess), ("guessed", guess), ("saw", correct), ("guessed", correct)]
        lines = [{"did": did, "name": "15/stale-log", "value": value} for did, value in done]
        (tmp_path / learner).mkdir()
        text = "\n".join(map(json.dumps, lines))
        (tmp_path / learner / "progress.jsonl").write_text(text, encoding="utf-8")
    assert main(["grade", str(tmp_path), "--out", str(tmp_path / "out")]) == 0
    page = (tmp_path / "out" / "class.html").read_text(encoding="utf-8")
    assert "33% → 100%" in page
    assert "67% → 0%" in page
    assert "ann" not in page


@pytest.mark.parametrize("form", ["nbgrader", "otter"])
def test_a_lab_is_exported_for_nbgrader_and_otter(form, tmp_path, capsys):
    """Its tests ask for the answer by the name that it has in the notebook."""
    assert main(["copy", "14", "--for", form, "--to", str(tmp_path)]) == 0
    (lab,) = tmp_path.rglob("*.ipynb")
    cells = json.loads(lab.read_text(encoding="utf-8"))["cells"]
    if form == "nbgrader":
        tests = ["".join(cell["source"]) for cell in cells if "nbgrader" in cell["metadata"]]
    else:
        tests = [path.read_text(encoding="utf-8") for path in sorted(tmp_path.rglob("*.py"))]
    assert len(tests) == len(exercises("14"))
    assert 'check_exercise("14/acceptor", MyAcceptor)' in tests[0]
    assert all(ast.parse(test) for test in tests)
    assert main(["copy", "14", "--for", form, "--to", str(tmp_path)]) == 2  # overwrites no file


def test_an_exported_lab_has_no_test_that_would_fail_clicked_answers(tmp_path):
    assert main(["copy", "12", "--for", "otter", "--to", str(tmp_path)]) == 0
    assert [path.stem for path in tmp_path.glob("*/tests/*.py")] == ["lab_12_merge"]


@pytest.mark.long
def test_a_predicate_runs_in_the_sandbox():
    """It gets the nodes of a state, and the messages only if it reads them."""
    text = "def quiet(world): return world['n1'].role == 'follower' and not world.messages"
    found = attempts_in("x.py", f"{text}\ncheck_exercise('21/leaders', quiet)")
    first, second = Raft.group(2)
    with AnswerSandbox(found["21/leaders"][0].source) as sandbox:
        quiet = sandbox.function_proxy()
        for messages, role, holds in (
            ((), "follower", True),
            ((), "leader", False),
            ((Envelope("n1", "n2", RequestVote(1, 0, 0)),), "follower", False),
        ):
            first.role = role
            views = {node.id: NodeView(node) for node in (first, second)}
            assert quiet(GlobalState(views, frozenset(views), lambda: messages)) is holds  # noqa: B023
        assert not sandbox.nondeterminism()


class Ping(Message):
    number: int


class Echo(Node):
    def on_ping(self, src, m): ...


class Ann(Echo):
    seen: int = durable(0)

    def on_ping(self, src, m):
        self.seen += 1
        self.send(src, Ping(self.seen))


class Ben(Echo):
    seen: tuple = volatile(())

    def on_ping(self, src, m):
        self.seen = (*self.seen, src)
        self.send(src, Ping(len(self.seen)))


def test_each_node_of_a_mixed_cluster_runs_its_own_students_class():
    both = mixed_class(Echo, [Ann, Ben])
    for name, after_a_crash in (("n1", 3), ("n2", 1)):  # only one of them remembers on disk
        node = both(name)
        for _ in range(2):
            node = step(node, Deliver("c1", Ping(0))).node
        assert step(restart(node), Deliver("c1", Ping(0))).effects[-1].msg == Ping(after_a_crash)


def test_a_sample_answer_keeps_the_other_answer_that_it_calls():
    (answer,) = (cls for cls in answers("14/slots")[0] if cls.__name__ == "NotesNoOps")
    code, _ = answer_cells("14/slots", answer)
    assert re.findall(r"(?m)^class (\w+)", code) == ["SlotsSolution", "NotesNoOps"]

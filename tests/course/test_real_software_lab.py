"""Lab 31: its exercise, the learner's copy of the library, and the reproduction in its report."""

import importlib
import subprocess
import sys

import pytest

from clusterlab import check_exercise
from clusterlab.classroom.grading.checkers.exercise import check_answer
from clusterlab.classroom.grading.submissions.notebooks import attempts_in
from clusterlab.core.errors import ScenarioError, UnsupportedProgram
from clusterlab.course.lab_31_testing_real_software import library
from clusterlab.course.lab_31_testing_real_software.library import PrivateCopy
from tools.labs.notebooks import ROOT

RULE = "31/commit-rule"
OLD, NEW = "if leaderCommitIndex >", "if 'prevLogIdx' in message and leaderCommitIndex >"


@pytest.mark.parametrize(
    "rule",
    [
        lambda own, last, leader, verified: max(own, min(leader, verified)),
        lambda own, last, leader, verified: (
            min(leader, verified, last) if leader > own and verified > own else own
        ),
    ],
)
def test_correct_rules_pass(rule):
    assert check_exercise(RULE, rule).ok


@pytest.mark.parametrize(
    ("rule", "feedback"),
    [
        (lambda own, last, leader, verified: max(own, min(leader, last)), "doesn't show"),
        (
            lambda own, last, leader, verified: max(own, min(leader, last)) if verified else own,
            "doesn't show",
        ),
        (lambda own, last, leader, verified: min(leader, verified), "never decrease"),
        (
            lambda own, last, leader, verified: min(leader, verified) if leader > own else own,
            "never decrease",
        ),
        (lambda own, last, leader, verified: max(own, verified), "hasn't committed"),
        (lambda own, last, leader, verified: own, "commit it here too"),
        (lambda own, last, leader, verified: None, "as an integer"),
        (lambda own: own, "raises TypeError"),
    ],
)
def test_wrong_rules_get_their_own_feedback(rule, feedback):
    result = check_exercise(RULE, rule)
    assert not result.ok
    assert feedback in result.sentence


def test_edits_survive_and_can_be_repeated(tmp_path):
    copy = PrivateCopy(tmp_path)
    assert "haven't changed" in repr(copy)
    for _ in range(2):
        copy.replace(OLD, NEW)
        copy.replace("# Install snapshot", "# Install snapshot!")
        copy = PrivateCopy(tmp_path)
    added = [line for line in repr(copy).splitlines() if line.startswith("+")]
    assert len(added) == 2
    assert added[0].endswith("snapshot!")
    assert NEW in added[1]
    assert "haven't changed" in repr(PrivateCopy(tmp_path / "other"))


@pytest.mark.parametrize(
    ("old", "new", "error"),
    [("no such code", "x", "0 times"), ("self", "this", "Include more"), (OLD, "if if", "1032")],
)
def test_a_bad_edit_leaves_the_file_alone(tmp_path, old, new, error):
    copy = PrivateCopy(tmp_path)
    with pytest.raises(ScenarioError, match=error):
        copy.replace(old, new)
    assert "haven't changed" in repr(copy)


def test_a_browser_is_told_where_to_run_the_lab(monkeypatch):
    monkeypatch.setattr("clusterlab._runtime.background.IN_BROWSER", True)
    monkeypatch.delitem(sys.modules, library.__name__)
    with pytest.raises(UnsupportedProgram, match="on Binder or on your own computer"):
        importlib.import_module(library.__name__)


@pytest.mark.extra(release_only=True)  # it depends on real timeouts
@pytest.mark.parametrize("scenario", ["partial", "repeated"])
def test_the_bug_report_reproduces_on_real_sockets(scenario):
    script = ROOT / "docs" / "upstream" / "pysyncobj_lost_writes.py"
    command = [sys.executable, script, scenario]
    result = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
    assert "acknowledged: True, value on each server: [None, None" in result.stdout, result.stderr


@pytest.mark.long
@pytest.mark.parametrize("limit", ["verified", "last"])
def test_the_grader_passes_only_the_correct_rule(limit):
    rule = f"def rule(commit, last, leader, verified): return max(commit, min(leader, {limit}))"
    (attempt,) = attempts_in("answer.py", f"{rule}\ncheck_exercise({RULE!r}, rule)")[RULE]
    verdict = check_answer({"exercise": RULE, "source": attempt.source}, print)
    assert verdict.ok == (limit == "verified"), verdict.sentence

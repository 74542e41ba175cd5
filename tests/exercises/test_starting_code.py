"""No exercise is passed by doing nothing, and a starting bug does damage in a run."""

import json
import re
from itertools import pairwise

import pytest

from clusterlab import Raft, check_exercise
from clusterlab._authoring.solutions import load_answer
from clusterlab.exercises.catalog import exercises_in
from clusterlab.exercises.courses import BUILT_IN
from clusterlab.exercises.exercise import Exercise
from clusterlab.notebook.playing.attacks import find_attack
from tools.labs.notebooks import NAMES, ROOT, path_of

EXERCISES = {name: one for name, one in exercises_in(BUILT_IN).items() if isinstance(one, Exercise)}
BROKEN_IN_THE_LAB = ("04/timeout", "23/admission", "24/late-delete", "26/first-committer")
"""These checks have no runs. The learner causes the damage in an animation or a prepared puzzle."""


def starting_from_a_bug():
    """Yield the name of each such exercise, and whether its text promises a puzzle."""
    for lab in NAMES:
        cells = json.loads(path_of("solutions", lab).read_text(encoding="utf-8"))["cells"]
        for text, code in pairwise("".join(cell["source"]) for cell in cells):
            for name in re.findall(r'check_exercise\("([^"]+)"', code):
                if "# INSTEAD" in code and name in EXERCISES:
                    yield pytest.param(name, "break this code" in text, id=name)


def test_an_empty_subclass_passes_no_exercise():
    for name, exercise in EXERCISES.items():
        assert not check_exercise(name, type("Empty", (exercise.base,), {})).ok, name


def test_inheriting_the_correct_raft_is_not_a_repair(monkeypatch):
    monkeypatch.setattr("clusterlab.course.lab_21_bug_hunt.repair.SEARCHES", ())  # for speed
    monkeypatch.setattr("clusterlab.course.lab_21_bug_hunt.repair.SIZES", (3,))
    assert "repairs nothing" in check_exercise("21/mend", type("Empty", (Raft,), {})).sentence


@pytest.mark.extra
@pytest.mark.parametrize(("name", "is_puzzle"), [*starting_from_a_bug()])
def test_the_starting_code_fails_with_a_counterexample(name, is_puzzle):
    answer = load_answer(name, ROOT / "labs")
    feedback = check_exercise(name, answer)
    assert not feedback.ok
    if name not in BROKEN_IN_THE_LAB and (is_puzzle or feedback.trace is None):
        assert find_attack(EXERCISES[name], answer, feedback.trace, search_s=60), feedback.sentence

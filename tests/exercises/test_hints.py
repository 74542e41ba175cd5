"""Hints and the worked solution."""

import ast
from collections import defaultdict

import pytest

from clusterlab import Raft, check_exercise
from clusterlab.core.files.content import ContentError
from clusterlab.course.lab_05_high_availability.exercises import MANAGER, PROMOTION_GOAL
from clusterlab.exercises import Feedback, check, hints
from clusterlab.exercises.catalog import COURSE, exercises
from clusterlab.exercises.feedback import Help
from clusterlab.workspace import progress

NAME = "15/step-down"


@pytest.fixture(autouse=True)
def every_answer_fails(monkeypatch, tmp_path):
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    monkeypatch.setattr(hints, "_failed", defaultdict(set))
    monkeypatch.setattr(
        check, "_verdict_on", lambda exercise, _: Feedback(exercise.name, False, "Wrong.")
    )


def attempt(body):
    names = {"Raft": Raft, "__name__": "__main__"}
    exec(f"class Mine(Raft):\n  def handle_higher_term(self, term):\n    {body}", names)  # noqa: S102
    return check_exercise(NAME, names["Mine"])


def test_each_hint_is_hidden_inside_the_previous_one():
    html = attempt("...").as_html()
    assert html.index("Hint 3 of 3") < html.index("</details>")
    assert "<details open" not in html


def test_the_solution_is_offered_after_three_different_attempts():
    offered = [attempt(f"self.current_term = {n}").help.solution for n in range(3)]
    assert offered[:2] == ["", ""]
    assert "self.become_follower()" in offered[2]


def test_empty_methods_reruns_and_comments_are_not_attempts():
    bodies = ["...", "pass", "self.x = 1", "self.x = 1", "# why?\n\n    self.x = 1"]
    assert [attempt(body).help.attempts_left for body in bodies] == [3, 3, 2, 2, 2]


def test_help_reaches_neither_a_graders_message_nor_the_progress_file():
    feedback = [attempt(f"self.current_term = {n}") for n in range(3)][-1]
    assert str(feedback) == "✗ 15/step-down: not passed yet.\nWrong."
    assert not progress.progress_path().exists()


def test_hints_and_solutions_stay_text():
    html = Feedback(NAME, False, "", help=Help(("`a<b>`", "<i>"), "<script>")).as_html()
    assert "<code>a&lt;b&gt;</code>" in html
    assert "<i>" not in html
    assert "<script>" not in html


def test_every_exercise_has_a_worked_solution_without_markers():
    for name in exercises():
        solution = hints.worked_solution(name)
        assert ast.parse(solution).body, name
        assert "SOLUTION" not in solution, name
        assert "INSTEAD" not in solution, name


def test_the_hints_of_every_lab_are_valid():
    files = list(COURSE.glob("lab_*/hints.toml"))
    assert files
    assert all(hints.load_hints(path, path.parent.name.split("_")[1]) for path in files)


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ('["15/step-down"]\nhints = ["a"]', "2 to 4 hints, not 1"),
        ('["15/step-down"]\nhints = ["a", "b", "c", "d", "e"]', "not 5"),
        ('["15/stepdown"]\nhints = ["a", "b"]', "does not exist"),
        ('["15/step-down"]\nhint = ["a", "b"]', "unknown key"),
    ],
)
def test_a_mistake_in_a_hints_file_is_explained(tmp_path, text, problem):
    path = tmp_path / "hints.toml"
    path.write_text(text)
    with pytest.raises(ContentError, match=problem):
        hints.load_hints(path, "15")


def test_the_managers_checks_leave_its_two_rules_to_the_hints():
    texts = " ".join([PROMOTION_GOAL, *(one.description for one in MANAGER.checks)])
    assert not [rule for rule in ("all but one", "four of five", "epoch") if rule in texts]

"""The kind of task in which students answer an exercise in a notebook or a Python file."""

import ast
import re
import warnings
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import filterfalse

from clusterlab.check.search.node_steps import HANDLERS_SUCCEED
from clusterlab.classroom.grading.grades import StudentWork
from clusterlab.classroom.grading.submissions.notebooks import is_empty
from clusterlab.classroom.grading.submissions.overlooked import DOCUMENT
from clusterlab.classroom.grading.tasks.settings import Settings
from clusterlab.classroom.grading.tasks.task import Candidate, Task, describe_lacking
from clusterlab.core.display.words import join_with_and
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.catalog import find_exercise, lab_of, labs, rules
from clusterlab.exercises.courses import BUILT_IN
from clusterlab.exercises.error_messages import RETURNS_NOTHING
from clusterlab.exercises.evaluation import UNNAMED_PROPERTIES, test_named_in, test_names
from clusterlab.exercises.exercise import Exercise
from clusterlab.exercises.feedback import Feedback
from clusterlab.exercises.parts import later_parts
from clusterlab.exercises.searches import NO_PROGRESS
from clusterlab.exercises.source.answer_code import Attempt
from clusterlab.exercises.unit_tests import NOT_IDEMPOTENT, UNIT_TEST_FAILED
from clusterlab.workspace.old_progress import NEW_EXERCISE_NAMES
from clusterlab.workspace.progress import SUCCESSORS


@dataclass(frozen=True)
class ExerciseTask(Task):
    """An exercise of a built-in lab or of a lecturer's course."""

    settings: Settings = Settings()  # noqa: RUF009 - immutable

    OPTIONS = ("test_points",)

    def validate(self) -> None:
        """Raise ScenarioError if there is no such exercise, or `test_points` is wrong."""
        known, chosen = self._test_names(), self.options.get("test_points", {})
        if not isinstance(chosen, dict):
            raise ScenarioError('`test_points` must be a table, such as { "a vote is kept" = 2 }.')
        for name, points in chosen.items():
            if name not in known:
                listed = ", ".join(map(repr, known)) or "none"
                raise ScenarioError(f"{self.name} has no test {name!r}. Its tests are: {listed}.")
            if type(points) not in (int, float) or not points >= 0:
                raise ScenarioError(f"the points for {name!r} must be a number of 0 or more.")
        if round(sum(chosen.values()), 6) > self.points:
            raise ScenarioError(f"`test_points` adds up to more than the {self.points:g} `points`.")

    def _test_names(self) -> list[str]:
        exercise = find_exercise(self.name)
        return test_names(exercise) if isinstance(exercise, Exercise) else []

    def test_points(self) -> Mapping[str, float]:
        """The points for the tests and checks that the assignment lists by their descriptions."""
        return dict(self.options.get("test_points", {}))

    def code(self, candidate: Candidate) -> str:
        """The statements that the answer consists of, without the rest of the notebook."""
        source, broken = candidate.request["source"], dict(candidate.broken_cells)
        texts = dict.fromkeys((cell, broken.get(cell, text)) for cell, text in source.sources)
        code = "\n\n".join(text.strip("\n") for _, text in texts)
        return re.sub(rf"(?m)^{source.answer} = (\w+$)?", "", code).strip()

    def describe(self, verdict: Feedback) -> str:
        """Name the rule that an answer breaks, or else the first test that it fails."""
        exercise, broken = find_exercise(self.name), verdict.property
        test = test_named_in(exercise, verdict) if isinstance(exercise, Exercise) else ""
        if "doesn't terminate" in verdict.sentence:
            return "Doesn't terminate"
        if RETURNS_NOTHING in verdict.sentence:
            return "Doesn't return a value in every case"
        if NOT_IDEMPOTENT in verdict.sentence:
            return "Changes its state each time that a duplicate message arrives"
        how = f": {verdict.grading.stall}" if verdict.grading.stall else ""
        if rule := rules(self.name).get(broken or ""):
            return f"Breaks the rule that {rule}{how}"
        if test:
            is_wrong = verdict.failure_kind == "unit test" or broken == UNIT_TEST_FAILED
            return f"{'Fails' if is_wrong else 'Raises an error in'} the test “{test}”"
        if broken is not None and broken not in UNNAMED_PROPERTIES:
            return f"Violates the property {broken}{how}"
        titles = {HANDLERS_SUCCEED: "Raises an error in a run", NO_PROGRESS: "Makes no progress"}
        return titles.get(broken or "") or " ".join(verdict.sentence.split())

    def candidates(self, work: StudentWork) -> list[Candidate]:
        """The student's answers to this exercise, and then those to the homework's later parts."""
        is_built_in = all(course == BUILT_IN for course, _ in labs(self.name.partition("/")[0]))
        seeds = {"first_seed": self.secret_number("seeds")} if self.secret else {}
        has_hidden_tests = bool(seeds or self.settings.source) or not is_built_in
        exercise = find_exercise(self.name)
        candidates = []
        for part in (self.name, *(later_parts(exercise) if isinstance(exercise, Exercise) else ())):
            files = _answers_by_file(work, part)
            for attempt in work.answers.get(part, ()):
                request = {"exercise": self.name, "source": attempt.source}
                candidates.append(
                    Candidate(
                        {**request, **seeds, "settings": self.settings},
                        attempt.error,
                        attempt.unavailable,
                        next((path for path, found in files.items() if attempt in found), ""),
                        {**request, "is_public": True} if has_hidden_tests else None,
                        None if part == self.name else {**request, "exercise": part},
                        attempt.broken_cells,
                    )
                )
        return candidates

    def files(self, work: StudentWork) -> list[str]:
        """The files that contain this exercise, whether or not they answer it."""
        return [*_answers_by_file(work, self.name)]

    def doubt(self, work: StudentWork) -> str:
        """Whether the answer needs a missing package or was cleared, or the lab lacks the task."""
        attempts = work.answers.get(self.name, ())
        if lacking := dict.fromkeys(name for attempt in attempts for name in attempt.lacking):
            return describe_lacking(lacking)
        if self.name in work.cleared.difference(work.misplaced) and all(map(is_empty, attempts)):
            return (
                "Either its cell was never run, or its clicked answers were cleared with the "
                "outputs. The student can run the cell and submit again."
            )
        if self.name in work.overlooked and not self.has_answer(work):
            return work.overlooked[self.name][0]
        is_newer_than_lab = self.name in SUCCESSORS or self.name in NEW_EXERCISE_NAMES.values()
        has_lab = lab_of(self.name) in map(lab_of, work.answers)
        if is_newer_than_lab and has_lab and self.name not in work.answers:
            return "The submitted lab doesn't have this exercise, and may be an older version."
        if self.files(work):  # the exercise was handed in, so a document is an export or an essay
            work = work._replace(unread=tuple(filterfalse(DOCUMENT.search, work.unread)))
        return super().doubt(work)

    def has_answer(self, work: StudentWork) -> bool:
        """Whether there is an answer other than the exercise's empty template."""
        methods = getattr(find_exercise(self.name), "methods", ())
        return any(
            not attempt.error and _empty_functions(attempt).isdisjoint(methods)
            for attempt in work.answers.get(self.name, ())
        )

    def overlooked(self, work: StudentWork) -> list[str]:
        """Cells that can't be parsed, undefined names, unchecked code and unread documents."""
        attempts = work.answers.get(self.name, ())
        messages = [attempt.error for attempt in attempts if attempt.error]
        for attempt in attempts:
            imported = {binding[-1] for binding in attempt.source.imports}
            if names := [f"`{name}`" for name in attempt.undefined if name not in imported]:
                messages.append(
                    f"The answer uses {join_with_and(names)}, which no code cell defines or "
                    "imports. A cell may be missing, or have a syntax error."
                )
        messages += filter(None, [super().doubt(work)])
        return [*dict.fromkeys([*messages, *work.overlooked.get(self.name, ())])]

    def problems(self, work: StudentWork) -> list[str]:
        """A message if the answer is in a cell that isn't a code cell."""
        return [f"{self.name}: {work.misplaced[self.name]}"] if self.name in work.misplaced else []


def _answers_by_file(work: StudentWork, exercise: str) -> dict[str, Sequence[Attempt]]:
    files = work.answers_by_file.items()
    return {path: found[exercise] for path, found in files if exercise in found}


def _empty_functions(attempt: Attempt) -> set[str]:
    """The functions and methods whose last definition has only a docstring, `...` or `pass`."""
    bodies: dict[str, list[ast.stmt]] = {}
    for _, text in attempt.source.sources:
        with warnings.catch_warnings(action="ignore"), suppress(SyntaxError, RecursionError):
            nodes = ast.walk(ast.parse(text))
            bodies |= {node.name: node.body for node in nodes if isinstance(node, ast.FunctionDef)}
    return {name for name, body in bodies.items() if all(map(_does_nothing, body))}


def _does_nothing(statement: ast.stmt) -> bool:
    is_constant = isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)
    return is_constant or isinstance(statement, ast.Pass)

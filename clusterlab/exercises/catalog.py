"""Finds each lab's questions, exercises and answers in its folder, `lab_NN_name`.

The folder is in the package of a course (see `exercises/courses.py`), and can contain these files:

- `questions.toml` lists the questions (see `experiments/question.py`).
- `questions.py` has one function per question. It returns the option that matches a run.
  Without this file, the questions have no experiments.
- `observations.py` defines `OBSERVATIONS`: such functions for runs of `watch_traffic`, by question.
- `exercises.py` defines `EXERCISES`.
- `challenges.py` defines `CHALLENGES` (see `exercises/challenge.py`).
- `hints.toml` lists each exercise's hints (see `exercises/hints.py`).
- `rules.toml` states the rule that each property stands for, in the lab's own words.
- `damage.toml` says what violating a property does, as the goal of a puzzle on a wrong answer.
- `dead_ends.py` defines `DEAD_ENDS`: functions that say when such a puzzle is lost, by exercise.
- `answers.py` defines `RIGHT`, the correct answers other than the reference solution.
- `answers.toml` lists the edits that turn those answers into known mistakes.

The name of a question or an exercise starts with the lab's number, as in `14/acceptor`. A later
course's lab adds to an earlier lab whose folder has the same name, and its entries take precedence.
If only the numbers are the same, it replaces the earlier lab.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from difflib import get_close_matches
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.content import content_error, load, require_one_of
from clusterlab.core.naming.lookup import by_name
from clusterlab.exercises.courses import BUILT_IN, Course, added
from clusterlab.exercises.edits import AnswersFile, correct_variants_of, load_answers, mistakes_of
from clusterlab.exercises.exercise import Exercise, Mistake
from clusterlab.experiments.question import NO_EXPERIMENT, Observer, read
from clusterlab.replay.explaining.disclosure import ExerciseMethods, added_exercises, full_name
from clusterlab.workspace.old_progress import exercise_name

if TYPE_CHECKING:
    from clusterlab.exercises.challenge import Challenge
    from clusterlab.exercises.exercise import Quiz
    from clusterlab.experiments.question import Question, Seen

COURSE = BUILT_IN.code
"""The folder with the content of the built-in course."""


def lab_of(name: str) -> str:
    """Return the number of the lab that an exercise belongs to."""
    return name.partition("/")[0]


class Lab(NamedTuple):
    """The folder of one lab's package."""

    course: Course
    folder: Path

    @property
    def number(self) -> str:
        """The lab's number, such as `14`."""
        return self.folder.name.split("_")[1]

    def modules(self, kind: str) -> Iterator[Any]:
        """Import and yield the lab's modules whose names end with `kind`."""
        for path in sorted(self.folder.glob(f"*{kind}.py")):
            if path.stem.isidentifier():
                yield self.course.load(f"{self.folder.name}.{path.stem}")


def labs(number: str = "") -> list[Lab]:
    """Return the labs whose number starts with `number`, from all courses in use."""
    return [lab for lab in _labs(added()) if lab.number.startswith(number)]


@cache
def _labs(courses: tuple[Course, ...]) -> list[Lab]:
    """List the labs that haven't been replaced, each before those that add to it."""
    found = dict.fromkeys(
        Lab(course, path.parent)
        for course in (BUILT_IN, *courses)
        for path in sorted(course.code.glob("lab_*/*.py"))
    )
    names = {lab.number: lab.folder.name for lab in found}
    return [lab for lab in found if lab.folder.name == names[lab.number]]


def home_of(name: str) -> Lab | None:
    """Return the lab that defines an exercise, or None if no lab does."""
    latest_first = (lab for lab in reversed(labs()) if lab.number == lab_of(name))
    return next((lab for lab in latest_first if name in (e.name for e in own_exercises(lab))), None)


def questions(lab: str = "") -> "dict[str, Question]":
    """Return the questions by name, for one lab (such as `14`) or, by default, for all labs."""
    return {name: question for each in labs(lab) for name, question in _questions(each).items()}


@cache
def _questions(lab: Lab) -> "dict[str, Question]":
    modules = {Path(module.__file__).stem: module for module in lab.modules("questions")}
    return {
        name: replace(
            question,
            seen=_seen(modules[path.stem], name, question)
            if path.stem in modules
            else NO_EXPERIMENT,
        )
        for path in sorted(lab.folder.glob("*questions.toml"))
        if path.stem.isidentifier()
        for name, question in read(path).items()
    }


def _seen(module: Any, name: str, question: "Question") -> "Seen":
    """Wrap a question's function so that it returns the option's index instead of its name."""
    path, function_name = Path(module.__file__), re.sub(r"\W", "_", name.partition("/")[2])
    if not hasattr(module, function_name):
        problem = f"add a function {function_name}(run) that returns the option a run shows."
        raise content_error(path, name, problem)

    def seen(run: Any) -> int | None:
        option = getattr(module, function_name)(run)
        if option is not None:
            require_one_of(option, question.option_names, path, f"the result of {function_name}")
        return question.index_of(option)

    return Observer(seen)


def for_traffic(name: str, question: "Question") -> "Question":
    """Return a question whose answer is read from a run of `watch_traffic`, if a lab says how."""
    tables = (module.OBSERVATIONS for lab in labs() for module in lab.modules("observations"))
    observe = next((table[name] for table in tables if name in table), None)
    if observe is None:
        return question
    return replace(question, seen=lambda run: question.index_of(observe(run)))


def exercises(lab: str = "") -> "dict[str, Exercise | Quiz]":
    """Return the exercises by name, for one lab (such as `14`) or, by default, for all labs."""
    found = {exercise.name: exercise for one in labs(lab) for exercise in own_exercises(one)}
    files = (import_module(course.package) for course in added() if course.is_single_file)
    own = {e.name: e for module in files for e in module.EXERCISES if e.name.startswith(lab)}
    return found | own


def challenges(lab: str = "") -> "dict[str, Challenge]":
    """Return the challenges by name, for one lab or, by default, for all labs."""
    modules = (module for each in labs(lab) for module in each.modules("challenges"))
    return {challenge.name: challenge for module in modules for challenge in module.CHALLENGES}


def exercises_in(course: Course) -> "dict[str, Exercise | Quiz]":
    """Return the exercises that one course defines, by name."""
    return {one.name: one for lab in labs() if lab.course == course for one in own_exercises(lab)}


@cache
def own_exercises(lab: Lab) -> "list[Exercise | Quiz]":
    """Return the exercises in one lab's folder."""
    found = [exercise for module in lab.modules("exercises") for exercise in module.EXERCISES]
    for exercise in by_name(((one.name, one) for one in found), "exercise").values():
        if not exercise.name.startswith(f"{lab.number}/"):
            problem = f"the name must start with {lab.number}/."
            raise content_error(lab.folder, exercise.name, problem)
        if (other := exercise_name(exercise.name)) != exercise.name:
            problem = f"this is the old name of {other}. Rename the exercise, or remove it."
            raise content_error(lab.folder, exercise.name, problem)
    if not lab.course.is_for_students:
        return found
    from clusterlab.exercises.student_checks import without_reference  # noqa: PLC0415 - slow

    return [*map(without_reference, found)]


def solution_methods(listed: "Iterable[Exercise | Quiz]") -> list[ExerciseMethods]:
    """List the functions whose code a view must not show until their exercise is solved."""
    return [
        ExerciseMethods(
            name=exercise.name,
            base=full_name(exercise.base),
            methods=[getattr(f, "__name__", str(f)) for f in (*exercise.methods, *exercise.hidden)],
            invented=list(exercise.invented),
        )
        for exercise in listed
        if isinstance(exercise, Exercise)
    ]


added_exercises.append(lambda: solution_methods(exercises().values()) if added() else [])


def find_exercise(name: str) -> "Exercise | Quiz":
    """Look up an exercise by name.

    Raises:
        ScenarioError: There is no such exercise. The message suggests similar names.
    """
    name = exercise_name(name)
    lab = str(name).partition("/")[0]
    found = exercises(lab).get(name) if lab else None
    return found or find(name, exercises(), "exercise")


def answers(name: str) -> tuple[tuple[type[Any], ...], tuple[Mistake, ...]]:
    """Return an exercise's alternative correct answers and its known mistakes.

    The mistakes, and some of the correct answers, are built from the edits in `answers.toml` (see
    `exercises/edits.py`).
    """
    return _answers(lab, name) if (lab := home_of(name)) else ((), ())


@cache
def _answers(lab: Lab, name: str) -> tuple[tuple[type[Any], ...], tuple[Mistake, ...]]:
    right: list[type[Any]] = []
    wrong: list[Mistake] = []
    for answer in (cls for module in lab.modules("answers") for cls in module.RIGHT.get(name, ())):
        right.append(answer)
        for path, content in _answers_files(lab).items():
            right += correct_variants_of(answer, content, path)
            wrong += mistakes_of(answer, content, path)
    return tuple(right), tuple(wrong)


def harmless(name: str) -> dict[str, str]:
    """Return the harmless mutants of the solution, each with the reason why it is harmless.

    `make tool ARGS=answers` accepts these mutants.
    """
    return {
        mutant: entry["reason"]
        for lab in labs(name.partition("/")[0])
        for content in _answers_files(lab).values()
        for entry in content.get("harmless", {}).get(name, ())
        for mutant in entry["mutants"]
    }


def rules(name: str) -> dict[str, str]:
    """Return the rule that each property stands for, from the `rules.toml` of an exercise's lab."""
    return _phrases(name, "rules.toml")


def damage(name: str) -> dict[str, str]:
    """Return a puzzle's goal for each property, from the `damage.toml` of an exercise's lab."""
    return _phrases(name, "damage.toml")


def dead_end_of(name: str) -> Callable[[Any], str] | None:
    """Return the function that says why a puzzle on a wrong answer can no longer be won."""
    modules = (one for lab in labs(name.partition("/")[0]) for one in lab.modules("dead_ends"))
    return next((module.DEAD_ENDS.get(name) for module in modules), None)


def _phrases(name: str, file: str) -> dict[str, str]:
    files = (path for lab in labs(name.partition("/")[0]) for path in lab.folder.glob(file))
    return {key: text for path in files for key, text in load(path, dict[str, str]).items()}


@cache
def _answers_files(lab: Lab) -> dict[Path, AnswersFile]:
    """Load a lab's `answers.toml`, keyed by its path. A missing file gives an empty result."""
    classes = [
        answer.__name__
        for module in lab.modules("answers")
        for correct in module.RIGHT.values()
        for answer in correct
    ]
    names = [exercise.name for exercise in own_exercises(lab)]
    return {path: load_answers(path, classes, names) for path in lab.folder.glob("answers.toml")}


def mistakes(name: str) -> tuple[Mistake, ...]:
    """Return the mistakes that an exercise checks for."""
    return answers(name)[1]


def built_in_mistakes(name: str) -> tuple[Mistake, ...]:
    """Like `mistakes`, but ignore an instructor's copy of the lab, which may have other ones."""
    return next(_answers(lab, name)[1] for lab in _labs(()) if lab.number == lab_of(name))


def find(name: str, table: dict[str, Any], kind: str = "exercise") -> Any:
    """Look up a name in a table.

    Raises:
        ScenarioError: The name isn't in the table. The message suggests similar names.
    """
    if name in table:
        return table[name]
    near = get_close_matches(str(name), table, n=2, cutoff=0.4)
    suggestions = " or ".join(map(repr, near)) if near else ", ".join(map(repr, sorted(table)))
    raise ScenarioError(f"There is no {kind} {name!r}. Did you mean {suggestions}?")

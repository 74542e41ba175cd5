"""Finds each lab's questions, exercises and answers in its folder, `course/lab_NN_name`.

A lab's folder can contain any of these files:

- `questions.toml` lists the questions (see `experiments/question.py`).
- `questions.py` has one function per question. It returns the option that matches a run.
- `exercises.py` defines `EXERCISES`.
- `hints.toml` lists each exercise's hints (see `exercises/hints.py`).
- `answers.py` defines `RIGHT`, the correct answers other than the reference solution.
- `answers.toml` lists the edits that turn those answers into known mistakes.

The name of a question or an exercise starts with the lab's number, as in `14/acceptor`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from difflib import get_close_matches
from functools import cache
from importlib import import_module
from pathlib import Path
from pkgutil import iter_modules
from typing import TYPE_CHECKING, Any, NamedTuple

from clusterlab.core.content import content_error, require_one_of
from clusterlab.core.errors import ScenarioError
from clusterlab.core.names import by_name
from clusterlab.exercises.edits import AnswersFile, correct_variants_of, load_answers, mistakes_of
from clusterlab.exercises.exercise import Mistake
from clusterlab.experiments.question import read
from clusterlab.workspace.my_labs import labs_folder

if TYPE_CHECKING:
    from clusterlab.exercises.exercise import Exercise, Quiz
    from clusterlab.experiments.question import Question, Seen

COURSE = Path(__file__).parents[1] / "course"
"""The folder with the course content."""


class Way(NamedTuple):
    """A learning path: a suggested sequence of labs."""

    title: str
    order: str

    @property
    def labs(self) -> list[str]:
        """The lab numbers, in order."""
        return self.order.split()


WAYS = (
    Way(
        "On your own",
        "00 01 06 05 07 10 04 08 09 15 16 11 12 02 13 03 18 23 19 25 14 17 21 20 24 22",
    ),
    Way("Before an interview", "00 05 06 08 09 10 12 15 20 22"),
    Way("A class of one day", "00 01 05 08 09 12"),
)
"""The learning paths shown in the course map, the labs and `progress()`.

The first path includes every lab.
"""


def next_lab(number: str) -> str | None:
    """Return the number of the lab that follows this one, or None for the last lab."""
    rest = WAYS[0].labs[WAYS[0].labs.index(number) + 1 :]
    return rest[0] if rest else None


@cache
def asked_in(lab: str) -> tuple[str, ...]:
    """Return the names of the questions that a lab's notebook asks."""
    (path,) = labs_folder().glob(f"{lab}_*/*.ipynb")
    return tuple(re.findall(r'predict\(\\"([^"\\]+)', path.read_text(encoding="utf-8")))


def _modules(kind: str, lab: str) -> Iterator[Any]:
    """Import and yield the lab modules whose names end with `kind`."""
    for folder in iter_modules([str(COURSE)], "clusterlab.course."):
        if folder.ispkg and f".lab_{lab}" in folder.name:
            inside = iter_modules(import_module(folder.name).__path__, f"{folder.name}.")
            yield from (
                import_module(module.name) for module in inside if module.name.endswith(kind)
            )


@cache
def questions(lab: str = "") -> dict[str, Question]:
    """Return the questions by name, for one lab (such as `14`) or, by default, for all labs."""
    return {
        name: question._replace(seen=_seen(module, name, question))
        for module in _modules("questions", lab)
        for name, question in read(Path(module.__file__).with_suffix(".toml")).items()
    }


def _seen(module: Any, name: str, question: Question) -> Seen:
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

    return seen


@cache
def exercises(lab: str = "") -> dict[str, Exercise | Quiz]:
    """Return the exercises by name, for one lab (such as `14`) or, by default, for all labs."""
    found = (exercise for module in _modules("exercises", lab) for exercise in module.EXERCISES)
    return by_name(((exercise.name, exercise) for exercise in found), "exercise")


def find_exercise(name: str) -> Exercise | Quiz:
    """Look up an exercise by name.

    Raises:
        ScenarioError: There is no such exercise. The message suggests similar names.
    """
    lab = str(name).partition("/")[0]
    found = exercises(lab).get(name) if lab else None
    return found or find(name, exercises(), "exercise")


@cache
def answers(name: str) -> tuple[tuple[type[Any], ...], tuple[Mistake, ...]]:
    """Return an exercise's alternative correct answers and its known mistakes.

    The mistakes, and some of the correct answers, are built from the edits in `answers.toml` (see
    `exercises/edits.py`).
    """
    lab = name.partition("/")[0]
    right: list[type[Any]] = []
    wrong: list[Mistake] = []
    for answer in (
        cls for module in _modules("answers", lab) for cls in module.RIGHT.get(name, ())
    ):
        right.append(answer)
        for path, content in _answers_files(lab).items():
            right += correct_variants_of(answer, content, path)
            wrong += mistakes_of(answer, content, path)
    return tuple(right), tuple(wrong)


def harmless(name: str) -> dict[str, str]:
    """Return the harmless mutants of the solution, each with the reason why it is harmless.

    `make answers` accepts these mutants.
    """
    return {
        mutant: entry["reason"]
        for content in _answers_files(name.partition("/")[0]).values()
        for entry in content.get("harmless", {}).get(name, ())
        for mutant in entry["mutants"]
    }


@cache
def _answers_files(lab: str) -> dict[Path, AnswersFile]:
    """Load a lab's `answers.toml`, keyed by its path. A missing file gives an empty result."""
    classes = [
        answer.__name__
        for module in _modules("answers", lab)
        for correct in module.RIGHT.values()
        for answer in correct
    ]
    paths = COURSE.glob(f"lab_{lab}_*/answers.toml")
    return {path: load_answers(path, classes, exercises(lab)) for path in paths}


def mistakes(name: str) -> tuple[Mistake, ...]:
    """Return the mistakes that an exercise checks for."""
    return answers(name)[1]


def find(name: str, table: dict[str, Any], kind: str) -> Any:
    """Look up a name in a table.

    Raises:
        ScenarioError: The name isn't in the table. The message suggests similar names.
    """
    if name in table:
        return table[name]
    near = get_close_matches(str(name), table, n=2, cutoff=0.4)
    suggestions = " or ".join(map(repr, near)) if near else ", ".join(map(repr, sorted(table)))
    raise ScenarioError(f"There is no {kind} {name!r}. Did you mean {suggestions}?")

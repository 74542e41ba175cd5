"""Builds known mistakes and correct variants by applying small edits to a correct answer.

The edits are listed in a lab's `answers.toml`, under the name of a class in its `answers.py`:

```toml
[[mistakes.WithIf]]
feedback = "Your node keeps the last number, not the highest."
edits = [{ old = "m.number > self.number", new = "True" }]

[[correct.WithIf]]
reason = "The sender is the same either way."
edits = [{ method = "on_announce", old = "src", new = "m.src" }]
```

A `correct` entry describes an answer that must still pass. An entry's `edits` are applied together.
To give other answers the same feedback, add `variants`, each of which is a list of edits.

An edit replaces every occurrence of `old`, in the class or in the `method` that it names.
`{ method = "...", body = "..." }` replaces a method's body, and `{ field = "..." }` adds a field,
whose names `answers.py` must import.

`AnswersFile` is the schema, and `core/files/edits.py` defines the edits.
"""

import inspect
import sys
import textwrap
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from typing import Any, NotRequired, Self, TypedDict

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.content import Code, content_error, load, require_one_of
from clusterlab.core.files.edits import Edit, apply_edits, describe_edit
from clusterlab.exercises.exercise import Answer, Mistake


class EditedAnswer(TypedDict):
    """A set of edits that produces one answer. Each of the `variants` produces another answer."""

    edits: list[Edit]
    variants: NotRequired[list[list[Edit]]]


class MistakeEntry(EditedAnswer):
    """A known mistake, and the feedback for a learner who makes that mistake."""

    feedback: str


class CorrectEntry(EditedAnswer):
    """Edits that leave the answer correct."""

    reason: NotRequired[str]


class HarmlessEntry(TypedDict):
    """Mutants that are still correct. Each is identified by text that the tool `answers` prints."""

    reason: str
    mutants: list[Code]


class AnswersFile(TypedDict):
    """The schema of `answers.toml`. `harmless` is keyed by exercise, and other tables by class."""

    mistakes: NotRequired[dict[str, list[MistakeEntry]]]
    correct: NotRequired[dict[str, list[CorrectEntry]]]
    harmless: NotRequired[dict[str, list[HarmlessEntry]]]


class Change(str):  # noqa: SLOT000 - needs an instance attribute
    """A string that describes a set of edits in reports. The `edits` attribute holds the edits."""

    edits: Sequence[Edit]

    @classmethod
    def of(cls, edits: Sequence[Edit]) -> Self:
        """Describe these edits in order."""
        change = cls("\n".join(map(describe_edit, edits)))
        change.edits = edits
        return change


def load_answers(path: Path, classes: Collection[str], exercises: Collection[str]) -> AnswersFile:
    """Load an `answers.toml`. Raises ContentError if it names an unknown class or exercise."""
    content = load(path, AnswersFile)
    for name in content.get("mistakes", {}):
        require_one_of(name, classes, path, f"mistakes.{name}")
    for name in content.get("correct", {}):
        require_one_of(name, classes, path, f"correct.{name}")
    for name in content.get("harmless", {}):
        require_one_of(name, exercises, path, f"harmless.{name}")
    return content


def mistakes_of(answer: Answer, content: AnswersFile, path: Path) -> Iterator[Mistake]:
    """Build the known mistakes that are derived from a correct answer."""
    for number, entry in enumerate(content.get("mistakes", {}).get(answer.__name__, ()), 1):
        for edits in (entry["edits"], *entry.get("variants", ())):
            edited = _build(answer, edits, path, f"mistakes.{answer.__name__} #{number}")
            yield Mistake(edited, entry["feedback"], Change.of(edits))


def correct_variants_of(answer: Answer, content: AnswersFile, path: Path) -> Iterator[Answer]:
    """Build the correct variants that are derived from a correct answer."""
    for number, entry in enumerate(content.get("correct", {}).get(answer.__name__, ()), 1):
        for edits in (entry["edits"], *entry.get("variants", ())):
            yield _build(answer, edits, path, f"correct.{answer.__name__} #{number}")


def _build(answer: Answer, edits: Sequence[Edit], path: Path, entry: str) -> Answer:
    """Compile an edited copy of a class, using the globals of the original class's module."""
    try:
        source = apply_edits(textwrap.dedent(inspect.getsource(answer)), edits)
        code = compile(source, "<answer>", "exec", dont_inherit=True)
    except (ScenarioError, SyntaxError) as error:
        raise content_error(path, entry, str(error)) from error
    defined: dict[str, Any] = {}
    try:
        exec(code, vars(sys.modules[answer.__module__]), defined)  # noqa: S102 - the course's own code
    except Exception as error:
        advice = " Import it in answers.py." if isinstance(error, NameError) else ""
        problem = f"the edited class raised {type(error).__name__} ({error}).{advice}"
        raise content_error(path, entry, problem) from error
    edited: Answer = defined[answer.__name__]
    return edited

"""A multiple-choice question, used as a prediction before a run and an observation afterward.

Each lab and each folder of experiments has a `questions.toml`:

```toml
[raft-split-vote]
title = "If all servers have the same election timeout, who wins?"
question = "The leader crashes, and the other four time out together. Who leads next?"
options.first-candidate = "The first candidate."
options.nobody = "Nobody: each server votes for itself."
answer = "nobody"
hints.first-candidate = "No candidate is first. Look at whom each server votes for."
explanation = "All the vote requests cross on the network."
source = "Ongaro and Ousterhout 2014, section 5.2"

["15/split-vote"]
same_as = "raft-split-vote"
```

Progress files store the names of options. Reword and reorder options freely, but don't change their
names.

When a card reports the outcome, it drops the option's reason, so "No, because it is on disk."
appears as "No." If the rest still claims more than the run shows, supply another sentence, as in
`observed.nobody = "No leader was elected."`.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any, NotRequired, TypedDict, final

from clusterlab.core.files.content import content_error, load, require_one_of

type Seen = Callable[[Any], int | None]
"""A function that returns the index of the option that matches a run, or None if none does."""
START_OVER = "To try again, run the cell that starts this cluster, and continue from there."
_REASON = re.compile(r",? because |, (?:since|so|as|until|which|whose|according to) |[:.] (?!\d)")
"""Where an option stops describing a result, and starts to explain it or to look ahead."""


class NoResult(Exception):  # noqa: N818 - not an error
    """Raised by a question's function, to tell the learner why a run shows none of the options."""


class Waiting(NoResult):
    """The experiment is unfinished. The argument says what is missing, such as "a crash"."""


class OtherRun(NoResult):
    """The run isn't the one that the question describes."""

    def __init__(self, difference: str, advice: str = START_OVER) -> None:
        super().__init__(f"This isn't the run that the question describes: {difference}. {advice}")


@dataclass(frozen=True)
class Observer:
    """The `seen` function of a lab's question."""

    measure: Seen
    """Like `seen`, but it may raise `NoResult`."""

    def __call__(self, run: Any) -> int | None:
        """Return the index of the option that matches a run, or None if no option does."""
        try:
            return self.measure(run)
        except NoResult:
            return None


NO_EXPERIMENT = Observer(lambda _: None)
"""The `seen` function of a question that no run answers."""


@final
class QuestionEntry(TypedDict):
    """One question in a `questions.toml`."""

    title: NotRequired[str]
    """A short form of the question, for the list of experiments."""
    question: str
    options: dict[str, str]
    answer: str
    """The name of the option that describes the usual result."""
    explanation: str
    hint: NotRequired[str]
    """Where to look in the run. This is used for options that have no hint of their own."""
    hints: NotRequired[dict[str, str]]
    """For each wrong option, by name, what is mistaken about it."""
    observed: NotRequired[dict[str, str]]
    """For an option that claims more than a run can show, by name, what the run did show."""
    source: NotRequired[str]


@final
class AliasEntry(TypedDict):
    """An alias that lets a lab reuse an experiment's question."""

    same_as: str


@dataclass(frozen=True, kw_only=True)
class Question:
    """A multiple-choice question, with its expected answer and an explanation."""

    question: str
    options: tuple[str, ...]
    """The text of each option."""
    option_names: tuple[str, ...]
    """The name of each option, which progress files store."""
    answer: int
    """The index of the option that describes the usual result."""
    because: str
    seen: Seen | None = None
    """A function that determines the answer from the learner's own run.

    That answer may differ from the usual result.

    If `seen` is None, the run must be an experiment's outcome. An outcome that passed its checks
    matches `answer`.
    """
    hint: str = ""
    """Where to look in the run to find the answer."""
    title: str = ""
    """A short form of the question, for the list of experiments."""
    source: str = ""
    hints: Mapping[str, str] = field(default_factory=dict, hash=False)
    """For each wrong option, by name, what is mistaken about it."""
    observed: Mapping[str, str] = field(default_factory=dict, hash=False)
    """For an option that claims more than a run can show, by name, what the run did show."""

    def index_of(self, option_name: str | None) -> int | None:
        """The index of the option with this name, or None if there is no such option."""
        return self.option_names.index(option_name) if option_name in self.option_names else None

    def hint_for(self, option: str) -> str:
        """Return the hint for the option with this text, or "" if it has none."""
        names = dict(zip(self.options, self.option_names, strict=True))
        return self.hints.get(names[option], "") if option in names else ""

    def shown_by(self, run: Any) -> int | None:
        """Return the index of the option that matches a run, or None if no option does."""
        if self.seen is not None:
            return self.seen(run)
        return self.answer if run.ok else None


def observation_of(question: Question, index: int) -> str:
    """Return what a run that matches an option has shown, which leaves out the option's reason.

    For example, "No, because it is on disk." becomes "No."
    """
    if (name := question.option_names[index]) in question.observed:
        return question.observed[name]
    result, *reasons = _REASON.split(question.options[index])
    return f"{result}." if reasons else result


def read(path: Path) -> dict[str, Question]:
    """Load the questions in a file, keyed by name.

    If the file has a mistake, this raises a ContentError that names the file and the entry.
    """
    found = {}
    for name, entry in load(path, dict[str, QuestionEntry | AliasEntry]).items():
        if "same_as" in entry:
            found[name] = _experiment_question(path, name, entry["same_as"])
        else:
            found[name] = _from_entry(path, name, entry)
    return found


@cache
def of_experiments() -> dict[str, Question]:
    """Return the questions of all experiments, by name."""
    return read_all(sorted(Path(__file__).parent.glob("*/questions.toml")))


def read_all(paths: list[Path]) -> dict[str, Question]:
    """Load the questions of several experiment files. Names must be unique across the files."""
    found: dict[str, Question] = {}
    for path in paths:
        for name, entry in load(path, dict[str, QuestionEntry]).items():
            if name in found:
                raise content_error(path, name, "duplicate name: another file already uses it.")
            found[name] = _from_entry(path, name, entry)
    return found


def _from_entry(path: Path, name: str, entry: QuestionEntry) -> Question:
    names, options = tuple(entry["options"]), tuple(entry["options"].values())
    wrong = [option for option in names if option != entry["answer"]]
    for option in entry.get("hints", {}):
        require_one_of(option, wrong, path, f"{name}.hints")
    for option in entry.get("observed", {}):
        require_one_of(option, names, path, f"{name}.observed")
    if len(options) < 2 or len(set(options)) < len(options):
        raise content_error(path, f"{name}.options", "give two or more options, all different.")
    require_one_of(entry["answer"], names, path, f"{name}.answer")
    return Question(
        question=entry["question"],
        options=options,
        option_names=names,
        answer=names.index(entry["answer"]),
        because=entry["explanation"],
        hint=entry.get("hint", ""),
        title=entry.get("title", entry["question"]),
        source=entry.get("source", ""),
        hints=entry.get("hints", {}),
        observed=entry.get("observed", {}),
    )


def _experiment_question(path: Path, name: str, experiment: str) -> Question:
    if experiment not in of_experiments():
        problem = f"there is no experiment {experiment!r}. Use the name of an existing experiment."
        raise content_error(path, f"{name}.same_as", problem)
    return of_experiments()[experiment]

"""Twelve questions about the core ideas, which end with a recommendation of labs to study."""

from collections.abc import Iterable, Sequence
from functools import cache
from itertools import takewhile
from pathlib import Path
from random import Random
from typing import TypedDict, final

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.content import load
from clusterlab.problems.practice import Session, Turn
from clusterlab.problems.problem import Answer, Problem, choice
from clusterlab.workspace import progress
from clusterlab.workspace.lab_list import listed_labs

NAME = "self-test"
UNFINISHED = "unfinished"
"""The name of the progress record that has an attempt's answers so far."""
UNSURE = "I don't know."


@final
class Entry(TypedDict):
    """One question in `self_test.toml`."""

    lab: str
    situation: str
    question: str
    correct: str
    wrong: list[str]
    explanation: str


@cache
def entries() -> dict[str, Entry]:
    """Return the questions by name. Progress files store these names."""
    return load(Path(__file__).with_suffix(".toml"), dict[str, Entry])


class SelfTest(Session):
    """A session that asks every question, and gives feedback only at the end.

    Each answer is saved, so a new session continues an attempt that wasn't finished.
    """

    def __init__(self) -> None:
        super().__init__(count=len(entries()))
        self._earlier = progress.latest_value("self-test", NAME)
        records = progress.records_of("self-test")
        _, name, saved = records[-1] if records else (None, None, None)
        if name == UNFINISHED and isinstance(saved, dict):
            answered = takewhile(lambda question: question in saved, [*entries()][:-1])
            self.results = [saved[question] is True for question in answered]

    def next_turn(self) -> Turn | None:
        """Return the next question, or None at the end."""
        if len(self.results) == self.count:
            return None
        name, entry = [*entries().items()][len(self.results)]
        options = [entry["correct"], *entry["wrong"]]
        Random(f"{NAME}/{name}").shuffle(options)
        part = choice(entry["question"], [*options, UNSURE], entry["correct"])
        heading = f"Question {len(self.results) + 1} of {self.count}"
        return Turn(heading, Problem(entry["situation"], None, (part,), (entry["explanation"],)))

    def answer(self, problem: Problem, answers: Sequence[Answer | None]) -> list[str]:
        """Record an answer without giving feedback."""
        self.results.append(answers[0] in problem.parts[0].accepted)
        if len(self.results) == self.count:
            correct = [name for name, ok in zip(entries(), self.results, strict=True) if ok]
            progress.add_record("self-test", NAME, correct)
        else:
            answered = dict(zip(entries(), self.results, strict=False))
            progress.add_record("self-test", UNFINISHED, answered)
        return []

    def summary(self) -> list[str]:
        """Return the score and the labs to study. After a repeated test, explain the misses."""
        if len(self.results) != self.count:
            return ["The self-test has no result yet. Next time, it continues where you stopped."]
        missed = [e for e, ok in zip(entries().values(), self.results, strict=True) if not ok]
        score = f"You answered {sum(self.results)} of {self.count} questions correctly."
        if not missed:
            advice = "Next, try the generated problems, or the term project."
        else:
            titles = {lab.number: lab.title for lab in listed_labs()}
            labs = dict.fromkeys(f"lab {e['lab']} ({titles[e['lab']]})" for e in missed)
            advice = f"Study these next, in this order: {', '.join(labs)}."
        if not isinstance(self._earlier, list):
            later = "Take the test again after the labs. It will then explain what you miss."
            return [score, advice, *([later] if missed else [])]
        reviews = (f"{e['situation']} {e['question']} {e['explanation']}" for e in missed)
        return [f"{score} Last time, it was {len(self._earlier)}.", advice, *reviews]


def start_session(
    names: Iterable[str], count: int | None = None, seed: str = "", edition: int | None = None
) -> Session:
    """Return the self-test if it is named, and otherwise a practice session."""
    wanted = [str(name).lower().replace("_", "-") for name in names]
    if NAME not in wanted:
        return Session(wanted, count, seed, edition)
    if len(wanted) > 1 or count is not None:
        raise ScenarioError(
            "The self-test has fixed questions. Leave out the topics and the count."
        )
    return SelfTest()

"""The questions that a room asks, their answers, and the spreadsheet of the votes."""

import csv
import io
import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.content import ContentError
from clusterlab.notebook.questions import find_question, observed_option, option_order

LETTERS = "ABCDEFGHIJKL"
OPTIONS_MAX = len(LETTERS)
NOT_SHOWN = "This is the usual result. The run on the screen hasn't shown it."
_QUANTITY = re.compile(
    r"-?(?:0|[1-9][0-9]{0,14})(?:\.[0-9]+)?%?\Z"
    r"|[0-9][0-9.,]*%? (?!(?:[ap]m?\b|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec))[a-z]",
    re.IGNORECASE,
)
"""Matches a number, or text such as "3 servers" that can't be taken for a date or a time."""


@dataclass(eq=False)
class Poll:
    """A question for the guests. Once the poll is closed, it also holds the votes."""

    question: str
    options: tuple[str, ...]
    name: str = ""
    """If the question comes from a lab, its name."""
    open: bool = True
    counts: list[int] = field(default_factory=list)
    """The number of votes for each option, once the question is closed."""
    earlier_counts: list[int] = field(default_factory=list)
    """If the previous poll asked the same question, its votes."""
    answer: int | None = None
    """The position of the option that usually turns out to be correct, if it is known."""
    explanation: str = ""
    revealed: int | None = None
    """The position of the option that the teacher has marked as correct."""
    caveat: str = ""
    """How the revealed option relates to the run, unless both are as usual."""
    hints: Mapping[int, str] = field(default_factory=dict)
    """What is mistaken about each wrong option."""
    situation: tuple[str, ...] = ()
    """If the class plays a node, its state and the message that has arrived."""
    is_discussed: bool = False
    """Whether the guests are asked to talk to each other before they vote."""
    choices: dict[int, int] = field(default_factory=dict)
    """Each voter's option by guest number."""
    slide: str = ""
    """In a lecture, the number and the heading of the question's slide."""
    before_answer: dict[int, int] | None = None
    """The choices when a lecture first showed the run or the answer. Back reopens the vote."""
    markup: Mapping[str, str] = field(default_factory=dict)
    """In a lecture, the HTML of each of the texts that has a formula or Markdown."""
    presentation: int = 1
    """In a lecture, this goes up with each return to the start, as after a rehearsal."""

    @property
    def content(self) -> tuple[str, ...]:
        """What the rounds of one question have in common."""
        return self.question, *self.situation, *self.options

    def tally(self) -> list[int]:
        """Return the number of votes for each option."""
        chosen = list(self.choices.values())
        return [chosen.count(position) for position in range(len(self.options))]

    def for_guests(self, chosen: int | None = None) -> dict[str, Any]:
        """The poll as guests may see it. This never includes an answer that isn't revealed."""
        is_explained = self.revealed is not None and self.revealed == self.answer
        shown = [self.question, *self.options, self.explanation if is_explained else ""]
        return {
            "asked": self.question,
            "markup": [(text, self.markup[text]) for text in shown if text in self.markup],
            "options": self.options,
            "open": self.open,
            "discuss": self.is_discussed,
            "counts": [] if self.open else list(self.counts),
            "earlier": [] if self.open else self.earlier_counts,
            "chosen": chosen,
            "correct": self.revealed,
            "caveat": self.caveat,
            "explanation": self.explanation if is_explained else "",
            "hint": self.hints.get(chosen, "") if is_explained and chosen is not None else "",
        }

    def second_round(self) -> Poll:
        """Return the same question without its votes, to be asked after a discussion."""
        return replace(self, open=True, counts=[], choices={}, is_discussed=True)

    def shown_by(self, run: object) -> int | None:
        """Return the position of the option that a run demonstrates, if there is one."""
        found = observed_option(find_question(self.name), run) if self.name else None
        return None if found is None else option_order(self.name).index(found)

    def decide(self, answer: str | None, run: object) -> tuple[int, str]:
        """Return the position of the correct option, and its caveat."""
        if answer is not None and str(answer) in self.options:
            return self.options.index(str(answer)), ""
        if answer is not None or self.answer is None:
            options = ", ".join(map(repr, self.options))
            raise ScenarioError(f"Call room.reveal(...) with the correct option: {options}.")
        if (shown := self.shown_by(run)) is None:
            return self.answer, NOT_SHOWN if self.name else ""
        unusual = f"This is the result of our run. The usual answer is {LETTERS[self.answer]}."
        return shown, "" if shown == self.answer else unusual


def make_poll(question: str, options: Sequence[str] = ()) -> Poll:
    """Build a poll from a text and its options, or from the name of a question."""
    if not options:
        return _named_poll(question)
    if isinstance(options, str) or not 2 <= len(options) <= OPTIONS_MAX:
        raise ScenarioError(f"Pass a list of 2 to {OPTIONS_MAX} options.")
    texts = tuple(map(str, options))
    if repeated := [text for text in texts if texts.count(text) > 1]:
        raise ScenarioError(f"The option {repeated[0]!r} appears twice. Remove or reword one.")
    return Poll(str(question), texts)


def _named_poll(name: str) -> Poll:
    try:
        found = find_question(name)
    except ContentError:
        raise
    except ScenarioError as error:
        raise ScenarioError(
            f"{error} For a question from your own course, call use_course(folder) first. "
            "For a new question, also pass a list of options."
        ) from error
    places = option_order(name)
    options = tuple(found.options[position] for position in places)
    answer = places.index(found.answer)
    return Poll(found.question, options, name, answer=answer, explanation=found.because)


def giveaways(polls: Sequence[Poll]) -> list[str]:
    """Return a warning for each way of guessing that does much better than chance."""
    marked = [(poll.options, poll.answer) for poll in polls if poll.answer is not None]
    wins = Counter(f"Option {LETTERS[answer]}" for _, answer in marked)
    wins["The longest option"] = sum(
        len(options[answer]) > sorted(map(len, options))[-2] for options, answer in marked
    )
    chance = sum(1 / len(options) for options, _ in marked)
    return [
        f"{guess} is correct in {count} of the {len(marked)} questions. Students may notice."
        for guess, count in wins.items()
        if count >= max(chance + 2, 1.5 * chance)
    ]


def votes_csv(polls: Sequence[Poll], names: Mapping[int, str]) -> str:
    """Return a spreadsheet with one row for each vote. `names` are keyed by guest number.

    In a lecture, the column `presentation` numbers each pass through the slides, including
    rehearsals, and `after_answer` marks votes that were cast after the answer was shown.
    """
    if not any(poll.choices for poll in polls):
        raise ScenarioError("There are no votes to save yet. Ask a question first.")
    rounds: dict[object, list[Poll]] = {}
    for poll in sorted(polls, key=lambda poll: poll.presentation):
        if poll.choices or not poll.slide:  # a rehearsal asks every question
            rounds.setdefault((poll.presentation, poll.slide, poll.content), []).append(poll)
    text = io.StringIO(newline="")
    table = csv.writer(text, quoting=csv.QUOTE_NONNUMERIC)
    header = ["poll", "question", "round", "guest", "name", "letter", "option", "correct"]
    in_lecture = ["slide", "presentation", "after_answer"] if polls[0].slide else []
    table.writerow([*header, *in_lecture])
    for number, (key, asked) in enumerate(rounds.items(), 1):
        marks = (
            poll.answer if poll.slide else poll.revealed
            for poll in reversed(polls)
            if (poll.presentation, poll.slide, poll.content) == key
        )
        correct = next((mark for mark in marks if mark is not None), None)
        question = _cell(" ".join([*" ".join(asked[0].situation).split(), asked[0].question]))
        slide = _cell(asked[0].slide), asked[0].presentation
        for round_number, (choices, is_late) in enumerate(_ballots(asked), 1):
            more = [*slide, int(is_late)] if in_lecture else []
            for guest, option in choices.items():
                voter = guest, _cell(names.get(guest, ""))
                choice = LETTERS[option], _cell(asked[0].options[option])
                mark = "" if correct is None else int(option == correct)
                table.writerow([number, question, round_number, *voter, *choice, mark, *more])
    return text.getvalue()


def _ballots(rounds: Sequence[Poll]) -> list[tuple[dict[int, int], bool]]:
    """Return each round's choices, and whether they were made after the answer was shown.

    If a vote was reopened, only the choices that have changed form another round.
    """
    early, late = [], []
    for poll in rounds:
        first = poll.choices if poll.before_answer is None else poll.before_answer
        changed = {guest: c for guest, c in poll.choices.items() if first.get(guest) != c}
        early += [(first, False)] if first or not changed else []
        late += [(changed, True)] if changed else []
    return [*early, *late]


def _cell(text: str) -> str:
    """Keep a spreadsheet from reading text as a formula or a date, or from changing its digits.

    Where a semicolon separates the columns, a new cell may start after each one.
    """
    is_word = text[:1].isalpha() and text.lower() not in ("true", "false")
    is_plain = not text or is_word or _QUANTITY.match(text)
    return re.sub(r";(?=[\s\"]*[-=+@])", ";'", text if is_plain else f"'{text}")

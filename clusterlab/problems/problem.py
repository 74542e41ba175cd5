"""A problem, its parts and their answers, and the description of a kind of problem."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from random import Random
from typing import Any, Literal, NamedTuple, TypeAlias

from clusterlab.core.errors import ScenarioError
from clusterlab.exercises import typed_answers
from clusterlab.problems.figures import Figure

Answer: TypeAlias = tuple[str, ...]
Form: TypeAlias = Literal["choice", "selection", "labels", "integers", "number"]
"""How a part is answered: with one option, several options, a sequence of one-letter labels, a
sequence of integers, or a percentage above 1."""

DIFFICULTIES = ("easy", "medium", "hard")
ANSWER_LENGTH_MAX = 200
TOLERANCE = 0.0101
"""How far a `number` may be off. These answers have two decimals."""


class Misconception(NamedTuple):
    """A common mistake in reasoning, and why it is one."""

    name: str
    correction: str

    def __str__(self) -> str:
        return f"{self.name}. {self.correction}"


@dataclass(frozen=True)
class Part:
    """One question about a problem's situation."""

    prompt: str
    form: Form
    accepted: tuple[Answer, ...]
    """Every correct answer, with a selection in the order of the options. For a counterexample,
    this is only one of the shortest runs."""
    options: tuple[str, ...] = ()
    """The options of a choice or a selection, or the labels that a sequence may use."""
    mistakes: Mapping[Answer, Misconception] = field(default_factory=dict)
    """The wrong answers that misconceptions lead to."""
    summary: str = ""
    """How the answer key states the correct answers, if listing them would be unclear."""
    names: tuple[str, ...] = ()
    """What each integer of a sequence belongs to, if the prompt says so."""
    points: int = 2
    objection: Callable[[Answer], str] | None = field(default=None, compare=False)
    """Returns what is wrong with an answer that `accepted` doesn't list, or "" if nothing is."""
    online: Part | None = None
    """Replaces this part on learning platforms, which can only compare answers with a list."""

    def mistaken_as(self, *mistakes: tuple[Iterable[object], Misconception]) -> Part:
        """Return this part with those of the mistakes that lead to a wrong answer."""
        wrong: dict[Answer, Misconception] = {}
        for tokens, misconception in mistakes:
            answer = tuple(map(str, tokens))
            if answer and not self.is_correct(answer):
                wrong.setdefault(answer, misconception)
        return replace(self, mistakes=wrong)

    def parse(self, text: str) -> Answer:
        """Read a typed answer.

        Raises:
            ScenarioError: The text is unreadable or ambiguous. The message says what to type.
        """
        answer = self._read(typed_answers.normalize(text)) if len(text) <= ANSWER_LENGTH_MAX else ()
        if not answer or self._is_too_rounded(answer):
            raise ScenarioError(self.instruction)
        return answer

    @property
    def is_one_integer(self) -> bool:
        """Whether the answer is a single whole number."""
        return self.form == "integers" and len(self.accepted[0]) == 1

    @property
    def instruction(self) -> str:
        """How to type an answer."""
        if self.is_one_integer:
            return "Type a whole number."
        options, count = ", ".join(self.options), f"{len(self.names)} " if self.names else ""
        return {
            "choice": f"Choose one option, or type its number from 1 to {len(self.options)}.",
            "selection": f"Choose one or more of these: {options}.",
            "labels": f"Type letters from {options}, each at most once and separated by spaces.",
            "integers": f"Type {count}whole numbers, separated by spaces.",
            "number": "Type a percentage with two decimals, such as 97.25.",
        }[self.form]

    def _read(self, text: str) -> Answer:
        match self.form:
            case "choice":
                return typed_answers.read_choice(text, self.options, self.prompt)
            case "selection":
                return typed_answers.read_selection(text, self.options)
            case "labels":
                return typed_answers.read_labels(text, self.options)
            case "integers" if self.is_one_integer:
                return typed_answers.read_integer(text, self.prompt)
            case "integers":
                return typed_answers.read_integers(text, self.prompt, self.names)
            case "number":
                return typed_answers.read_percentage(text)

    def _is_too_rounded(self, answer: Answer) -> bool:
        """Whether a percentage has too few decimals to tell if it is the correct one."""
        if self.form != "number" or self.is_correct(answer):
            return False
        decimals = len(answer[0].partition(".")[2])
        error = abs(float(answer[0]) - float(self.accepted[0][0]))
        return decimals < 2 and error <= 0.501 / 10**decimals

    def is_correct(self, answer: Answer) -> bool:
        """Whether an answer is one of the correct ones."""
        is_listed = any(self._matches(answer, correct) for correct in self.accepted)
        return is_listed or (self.objection is not None and not self.objection(answer))

    def misconception_behind(self, answer: Answer) -> Misconception | None:
        """Return the misconception that leads to an answer, if there is a known one."""
        if self.is_correct(answer):
            return None
        return next((m for wrong, m in self.mistakes.items() if self._matches(answer, wrong)), None)

    def _matches(self, answer: Answer, other: Answer) -> bool:
        if self.form == "number":
            return abs(float(answer[0]) - float(other[0])) <= TOLERANCE
        return answer == other

    def format(self, answer: Answer) -> str:
        """Write an answer as a student would."""
        return (", " if self.form == "selection" else " ").join(answer)

    @property
    def key(self) -> str:
        """The correct answers, for the answer key."""
        return self.summary or " or ".join(map(self.format, self.accepted))


def choice(prompt: str, options: Sequence[str], correct: str) -> Part:
    """Return a part with one correct option."""
    return Part(prompt, "choice", ((correct,),), tuple(options))


def yes_or_no(prompt: str, *, is_yes: bool) -> Part:
    """Return a part whose options are yes and no."""
    return choice(prompt, ("yes", "no"), "yes" if is_yes else "no")


def selection(prompt: str, options: Sequence[str], correct: Sequence[str]) -> Part:
    """Return a part that asks for all correct options. There must be at least one."""
    answer = tuple(option for option in options if option in correct)
    return Part(f"{prompt} Mark all that apply.", "selection", (answer,), tuple(options))


def integers(prompt: str, *correct: int, names: Sequence[str] = ()) -> Part:
    """Return a part whose answer is one integer or a sequence of them."""
    return Part(prompt, "integers", (tuple(map(str, correct)),), names=tuple(names))


@dataclass(frozen=True)
class Problem:
    """A situation with a figure, the questions about it, and a worked solution."""

    text: str
    figure: Figure | None
    parts: tuple[Part, ...]
    solution: tuple[str, ...]
    """The paragraphs of the worked solution."""
    facts: Mapping[str, Any] = field(default_factory=dict, compare=False)
    """What the text states in addition to the figure, so that tests can solve the problem too."""
    board: tuple[str, ...] = field(default=(), compare=False)
    """The protocol and the rows with which the analysis board shows the figure, if it can."""

    @property
    def has_diagnosis(self) -> bool:
        """Whether some part has a known misconception, or is a run that the checker executes."""
        return any(part.mistakes or part.online for part in self.parts)


@dataclass(frozen=True)
class Kind:
    """A kind of problem.

    Attributes:
        name: Identifies the kind on the command line and in progress files. Never change it.
        title: A heading that doesn't give the answer away.
        topic: The name under which related kinds are selected together.
        lab: The lab that teaches it.
        minutes: An estimate of the time for an easy problem. Each level adds a minute.
        reasoning: What a student's explanation has to show, for the marking scheme.
        draw: Takes a random generator, a difficulty from 0 to 2 and one of the `outcomes`. Returns
            a problem with that outcome, or None if this attempt didn't produce one.
        outcomes: The classes of answers, which are drawn equally often so that guessing fails.
        edition: The first edition that has this kind. A seed must always give the same problem, so
            to change a kind's statement, add a kind with the same name and a new edition.
        explain: What the exam asks the student to explain, if showing the work isn't enough.
        reasoning_points: The points for the explanation.
    """

    name: str
    title: str
    topic: str
    lab: str
    minutes: int
    reasoning: str
    draw: Callable[[Random, int, Any], Problem | None]
    outcomes: Sequence[Any] = (None,)
    edition: int = 1
    explain: str = ""
    reasoning_points: int = 2

    def generate(self, difficulty: int, seed: str) -> Problem:
        """Return the problem for a seed. It can name the mistake behind some wrong answer."""
        random = Random(f"{self.name}/{difficulty}/{seed}")
        outcome = random.choice(self.outcomes)
        while True:
            problem = self.draw(random, difficulty, outcome)
            if problem is not None and problem.has_diagnosis:
                return problem

"""The file that describes an exam. Every exam comes with one, which a teacher can edit."""

import re
import secrets
import textwrap
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from hashlib import sha256
from pathlib import Path
from typing import Any, NotRequired, TypedDict

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.content import (
    Code,
    ContentError,
    content_error,
    double_quoted,
    load,
)
from clusterlab.core.files.text import read_text
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.naming.pasted import plain_text
from clusterlab.interviews.questions import questions
from clusterlab.problems.exams.exam import Exam, Pool
from clusterlab.problems.exams.markdown import markdown_html
from clusterlab.problems.exams.plan import (
    MINUTES,
    MINUTES_MAX,
    MIXED,
    TITLE,
    VARIANTS,
    VARIANTS_MAX,
    OpenQuestion,
    Plan,
    Slot,
    fill,
)
from clusterlab.problems.kinds import EDITIONS, KINDS, edition_for, select_kinds
from clusterlab.problems.problem import DIFFICULTIES

POINTS_MAX = 100
PROBLEMS_MAX = 100
_OPEN_TITLE = "Open question"
_LATEX = re.compile(
    r"(?<!\\)(?:\\\\)*(\\(?:[bfr][a-z]+|(?:times|theta|tau|text[a-z]*|tilde|triangle[a-z]*|tfrac"
    r"|therefore|neq|neg|notin|nabla|nleq|ngeq|nexists|nmid|newline|noindent|(?P<short>n[eiu]|not"
    r"|to|top|tan|tag|tt))(?![a-zA-Z])))"
)
"""The commands that TOML would read as an escape and a word. The short ones need a formula."""


class Entry(TypedDict):
    """One of the `[[problems]]`. `_KEYS` says which of these keys go together."""

    kind: NotRequired[str]
    difficulty: NotRequired[str]
    draw: NotRequired[int]
    pin: NotRequired[str]
    interview: NotRequired[str]
    title: NotRequired[str]
    question: NotRequired[Code]
    marking: NotRequired[Code]
    points: NotRequired[object]
    minutes: NotRequired[int]


class ExamFile(TypedDict):
    """The schema of an exam file. The command's options have the same names."""

    title: NotRequired[object]
    minutes: NotRequired[int]
    variants: NotRequired[int]
    seed: NotRequired[object]
    edition: NotRequired[int]
    instructions: NotRequired[Code]
    topics: NotRequired[list[object]]
    difficulty: NotRequired[str]
    problems: NotRequired[list[Entry]]


_KEYS = {
    "kind": ("difficulty", "draw", "points", "pin"),
    "question": ("title", "marking", "points", "minutes"),
    "interview": ("title", "marking", "points", "minutes"),
}


def read_plan(path: Path | None, options: Mapping[str, Any]) -> Plan:
    """Return the plan that a file and the command's options describe. The options take precedence.

    Raises:
        ScenarioError: There is a mistake. The message names its entry, or its option.
    """
    return _Reader(path, options).plan()


class _Reader:
    def __init__(self, path: Path | None, options: Mapping[str, Any]) -> None:
        self.path, self.options = path, options
        self.values: dict[str, Any] = {**(load(path, ExamFile) if path else {}), **options}
        self.pins: set[str] = set()
        if path:
            _check_backslashes(path)

    @contextmanager
    def at(self, entry: str) -> Iterator[None]:
        """Blame any error on an entry of the file, unless it came from the command line."""
        try:
            yield
        except ScenarioError as error:
            if self.path and entry not in self.options:
                raise content_error(self.path, entry, str(error)) from None
            raise ScenarioError(f"--{entry}: {error}") from None

    def plan(self) -> Plan:
        values = self.values
        with self.at("title"):
            title = _text(values.get("title", TITLE))
        with self.at("minutes"):
            minutes = _number(values.get("minutes", MINUTES), MINUTES_MAX)
        with self.at("variants"):
            variants = _number(values.get("variants", VARIANTS), VARIANTS_MAX)
        with self.at("instructions"):
            instructions = _markdown(values.get("instructions", ""))
        with self.at("seed"):
            seed = _text(values.get("seed", ""))
        entries, topics = values.get("problems", []), values.get("topics", [])
        with self.at("topics"):
            select_kinds(topics)
        named = [name for entry in entries if (name := _name(entry.get("kind", ""))) in KINDS]
        with self.at("edition"):
            edition = edition_for([*topics, *named], seed, values.get("edition"))
        with self.at("problems"):
            if len(entries) > PROBLEMS_MAX:
                raise ScenarioError(f"An exam can list at most {PROBLEMS_MAX} problems.")
        seed = seed or secrets.token_hex(12)
        listed = [self.entry(f"problems #{n}", e, edition, seed) for n, e in enumerate(entries, 1)]
        with self.at("difficulty"):
            difficulty = _name(values.get("difficulty", MIXED))
            check_name(difficulty, (*DIFFICULTIES, MIXED), "difficulty")
            if "difficulty" in values and listed and not topics:
                raise ScenarioError("This applies only to topics. Set each problem's difficulty.")
        if topics or not listed:
            with self.at("topics"):
                select_kinds(topics, edition)
            with self.at("minutes" if "minutes" in values else "topics"):
                taken = sum(problem.minutes for problem in listed)
                if taken and minutes - taken < 10:
                    raise ScenarioError(
                        f"The listed problems take {taken} of the {minutes} minutes. Leave at "
                        "least 10 for the topics, or remove the topics."
                    )
                listed[:0] = fill(minutes - taken, topics, difficulty, seed, edition)
        return Plan(seed, edition, tuple(listed), title, minutes, variants, instructions)

    def entry(self, where: str, entry: Entry, edition: int, seed: str) -> Slot | OpenQuestion:
        source = next((key for key in _KEYS if key in entry), None)
        if source is None:
            with self.at(where):
                raise ScenarioError("Add a kind, a question of your own, or an interview question.")
        for key in entry:
            if key not in (source, *_KEYS[source]):
                with self.at(f"{where}.{key}"):
                    raise ScenarioError(
                        f"A problem with `{source}` can also have {', '.join(_KEYS[source])}. "
                        f"Remove `{key}`, or start another problem with a [[problems]] line."
                    )
        if source == "kind":
            return self.slot(where, entry, edition, seed)
        return self.open(where, entry)

    def slot(self, where: str, entry: Entry, edition: int, seed: str) -> Slot:
        with self.at(f"{where}.kind"):
            name = _name(entry["kind"])
            if name not in KINDS:
                _reject_kind(name)
            select_kinds([name], edition)
        with self.at(f"{where}.difficulty"):
            check_name(
                difficulty := _name(entry.get("difficulty", "medium")), DIFFICULTIES, "difficulty"
            )
        slot = Slot(EDITIONS[edition][name], DIFFICULTIES.index(difficulty), entry.get("draw", 1))
        if "pin" in entry:
            with self.at(f"{where}.pin"):
                slot = self.with_pin(slot, plain_text(entry["pin"]).strip(), seed)
        if (points := entry.get("points")) is not None:
            with self.at(f"{where}.points"):
                if isinstance(points, list):
                    slot = slot._replace(points=tuple(_number(n, POINTS_MAX, 0) for n in points))
                else:
                    slot = slot._replace(points=_number(points, POINTS_MAX))
                slot.points_for(slot.kind.generate(0, "sample"))
        return slot

    def with_pin(self, slot: Slot, pin: str, seed: str) -> Slot:
        """Apply a pin, unless the entry or the seed has changed, or the entry is a copy."""
        if not re.fullmatch("[0-9a-f]+:[0-9]+", pin):
            raise ScenarioError("This pin is damaged. Undo your change to it, or delete the line.")
        pinned = slot._replace(attempts=tuple(map(int, pin.partition(":")[2])))
        if _pin(pinned, seed) != pin or pin in self.pins:
            return slot
        self.pins.add(pin)
        return pinned

    def open(self, where: str, entry: Entry) -> OpenQuestion:
        values: dict[str, Any] = dict(entry)
        if "interview" in entry:
            with self.at(f"{where}.interview"):
                values = _interview_question(_name(entry["interview"])) | values
        for key, example in (("points", "10"), ("marking", "'''What earns the points.'''")):
            if key not in values:
                with self.at(where):
                    raise ScenarioError(f"This question needs a line such as: {key} = {example}")
        with self.at(f"{where}.title"):
            title = _text(values.get("title", _OPEN_TITLE))
        with self.at(f"{where}.question"):
            question = _markdown(values["question"])
        with self.at(f"{where}.marking"):
            marking = _markdown(values["marking"])
        with self.at(f"{where}.points"):
            points = _number(values["points"], POINTS_MAX)
        with self.at(f"{where}.minutes"):
            minutes = _number(values.get("minutes", points), MINUTES_MAX)
        return OpenQuestion(title, question, marking, points, minutes)


def _name(text: str) -> str:
    return re.sub("[ _]", "-", plain_text(text).strip().lower())


def _pin(slot: Slot, seed: str) -> str:
    """Return a checksum of everything else that selects a slot's problems, and its attempts."""
    selection = f"{seed}/{slot.kind.name}/{slot.kind.edition}/{slot.difficulty}/{slot.draw}"
    return f"{sha256(selection.encode()).hexdigest()[:6]}:{''.join(map(str, slot.attempts))}"


def _check_backslashes(path: Path) -> None:
    r"""Refuse LaTeX in double quotes, where `\times` would become a tab followed by "imes"."""
    for first, text in double_quoted(read_text(path)):
        for found in _LATEX.finditer(text):
            if not found["short"] or text.count("$", 0, found.start()) % 2:
                line = first + text.count("\n", 0, found.start())
                raise ContentError(
                    f"{path}, line {line}: In double quotes, {found[1]} would lose its first "
                    "letter. Put text that has backslashes between ''' and '''."
                )


def _reject_kind(name: str) -> None:
    if in_topic := [kind.name for kind in KINDS.values() if name in (kind.topic, kind.lab)]:
        raise ScenarioError(f"{name!r} is a topic. Use one of its kinds: {', '.join(in_topic)}.")
    try:
        check_name(name, KINDS, "kind")
    except ScenarioError as error:
        raise ScenarioError(f"{error} `clusterlab practice --list` shows all kinds.") from None


def _number(value: object, highest: int, lowest: int = 1) -> int:
    if type(value) is not int or not lowest <= value <= highest:
        raise ScenarioError(f"Use a whole number from {lowest} to {highest}, not {value!r:.60}.")
    return value


def _text(value: object) -> str:
    if type(value) not in (str, int):
        raise ScenarioError("Use one text, in quotes.")
    if re.search(r"[\ud800-\udfff]", str(value)):
        raise ScenarioError("The text isn't valid UTF-8. Retype it in a terminal that uses UTF-8.")
    return str(value)


def _markdown(text: str) -> str:
    if re.search(r"[\x00-\x08\x0b-\x1f\x7f\ufffe\uffff]", text):
        raise ScenarioError(
            "The text has a control character. If it has backslashes, put it between ''' and '''."
        )
    text = textwrap.dedent(text).strip("\n").rstrip()
    markdown_html(text)
    return text


def _interview_question(name: str) -> dict[str, Any]:
    """Return an interview question without its follow-ups, as the entry of an open question."""
    check_name(name, questions(), "interview question")
    question = questions()[name]

    def literal(text: str) -> str:
        return text.replace("*", r"\*")

    points = question.points[:-1]
    marking = [
        "Divide the points equally among these ideas, in whatever words they are expressed.",
        "\n".join(f"- {literal(point)}" for point in points),
        *map(literal, question.calculations_for(0)),
        f"**A common mistake.** {literal(question.mistake)}",
    ]
    return {
        "question": literal(question.text),
        "marking": "\n\n".join(marking),
        "points": 2 * len(points),
    }


_HEAD = """\
# This file describes the exam. Keep it secret, because the seed determines the answers.
# To change the exam, edit a copy and run: clusterlab exam NEW-FOLDER --from COPY.toml
# Reorder or delete problems, or change their kind, difficulty or points. For another problem of
# the same kind, change its draw to any other number. The other problems stay as they are.
# Leave each pin line with its problem, because it keeps your other edits from changing the problem.
"""
_TAIL = """
# To add a question of your own, in Markdown, remove the # from these lines:
#
# [[problems]]
# title = "Timeouts"
# points = 6
# question = '''
# Why can't a timeout tell a **crash** from a network partition?
# '''
# marking = '''
# - 3 points: in both cases, no message arrives.
# - 3 points: a consequence, such as split brain.
# '''

# To add a question from the interview bank, with its model answer as the marking scheme:
#
# [[problems]]
# interview = "fencing"
#
# These interview questions belong to the labs that this exam covers:
"""


def exam_toml(exam: Exam) -> str:
    """Return the file that describes an exam completely, with advice on how to edit it."""
    plan = exam.plan
    settings = {
        key: getattr(plan, key) for key in ("title", "minutes", "variants", "seed", "edition")
    }
    tables = [_table(settings | ({"instructions": plan.instructions} if plan.instructions else {}))]
    for number, item in enumerate(exam.items, 1):
        if isinstance(item, Pool):
            kind, difficulty, draw, points, _ = item.slot
            entry = {"kind": kind.name, "difficulty": DIFFICULTIES[difficulty], "draw": draw}
            entry["points"] = list(points) if isinstance(points, tuple) else item.points
            entry["pin"] = _pin(item.slot, plan.seed)
        else:
            entry = item._asdict()
        tables.append(f"[[problems]]  # {number}\n{_table(entry)}")
    labs = {slot.kind.lab for slot in exam.slots}
    offers = (f"#   {q.name}: {q.text}\n" for q in questions().values() if q.lab in labs)
    return "\n".join([_HEAD, *tables]) + _TAIL + "".join(offers)


def _table(values: Mapping[str, Any]) -> str:
    """Format settings. Markdown goes between ''' and ''', where a teacher can type backslashes."""
    import tomlkit  # noqa: PLC0415 - JupyterLite imports this module, but lacks the library

    literal = {
        key: tomlkit.string(text, literal=True, multiline=True)
        for key, text in values.items()
        if key in ("question", "marking", "instructions") and "'''" not in text
    }
    return tomlkit.dumps({**values, **literal})

"""A challenge's text, and its brief as HTML and as a Python program."""

from collections.abc import Sequence
from textwrap import fill
from typing import NamedTuple, NotRequired, TypeAlias, TypedDict

from clusterlab.core.display.document import prose_html
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.files.content import Code
from clusterlab.interviews.challenges.rules import MS_PER_KB
from clusterlab.interviews.walkthrough import Clarification

WIDTH = 88
WHO_DECIDES = (
    "The challenge decides the load, the faults and the speed of machines, replication and "
    "failover. You choose the parts, their sizes and policies, and how `Users` time out and retry."
)
SIZES = f"Each kilobyte of a value adds {MS_PER_KB} ms on every machine that handles it."
RECOVERY = (
    "Each follow-up is a short run of its own, in which wrong results always count. If latency and "
    "availability count, it is after a pause of 1.5 to 3 seconds, when 98% of the requests must "
    "succeed."
)
WITH_HANDLER = (
    " You also write the handler, which can yield `Get`, `Put`, `CompareAndSet`, `Increment` and "
    "`Append`. See `help(AppServers)`."
)
CODE_STYLE = "margin:0;padding:8px 12px;overflow-x:auto;line-height:1.35;user-select:all"

Fact: TypeAlias = Clarification
"""Something that the interviewer says only if the candidate asks for it."""


class Estimate(TypedDict):
    """A number to estimate. `calculation` is the label of one in the interview question."""

    question: str
    calculation: str
    unit: str
    lesson: str
    """What the number means for the design."""
    too_low: NotRequired[str]
    """If the number is a required capacity, the requirement that a lower one leaves out."""


class InterviewText(TypedDict):
    """What a whole interview needs, besides the interview question and its walkthrough."""

    opening: str
    facts: list[Fact]
    estimates: list[Estimate]
    api: list[str]
    """The points by which the candidate marks their own outline."""
    data_model: list[str]


class EmptyPageText(TypedDict):
    """What a whole interview needs because its design starts with only the users."""

    storage: str
    """The interviewer's question about a design without a database."""
    request: NotRequired[str]
    """What the candidate's handler gets and returns. This becomes a comment in its code."""
    hints: list[str]
    """Unlike the challenge's own hints, these must fit any design."""
    model: Code
    """Code that defines the model answer's `design`. It may use the variable `challenge`."""


class ChallengeText(TypedDict):
    """The TOML file of a challenge. Text between backticks is shown as code.

    Only a challenge that belongs to a lab may leave out the keys that aren't required.
    """

    title: str
    interview_question: NotRequired[str]
    brief: str
    rules: list[str]
    """The requirements that the numbers don't explain."""
    load: NotRequired[str]
    scale: NotRequired[str]
    """How the load is scaled down from the numbers in the interview question."""
    faults: str
    follow_ups: NotRequired[str]
    """The follow-ups that a design must survive."""
    imports: Code
    starting_design: Code
    """Code that defines `design`. It may use the variable `challenge`."""
    hints: list[str]
    """From a nudge to the name of the concept and its lab."""
    overload: NotRequired[str]
    """What to do if the database is overloaded. It must agree with the interview's lessons."""
    advice: NotRequired[dict[str, str]]
    """What to look at if a requirement isn't met, by the requirement's name."""
    trade_offs: dict[str, str]
    """The discussion after a pass. Each paragraph is listed under its first few words."""
    empty_page: NotRequired[EmptyPageText]
    interview: NotRequired[InterviewText]


class Brief(NamedTuple):
    """What a candidate reads before starting."""

    name: str
    text: ChallengeText
    limits: Sequence[str]
    has_handler: bool
    is_solved: bool

    def code(self) -> str:
        """Return the starting design, up to the line before its check."""
        return (
            f"{self.text['imports'].strip()}\n\n"
            f'challenge = interview.challenge("{self.name}")\n'
            f"{self.text['starting_design'].rstrip()}\n"
        )

    def program(self) -> str:
        """Return a program that checks the starting design, with the brief in its comments."""
        paragraphs = [
            self._title(),
            self.text["brief"],
            *(f"{label}: {text}" for label, text in self.facts()),
            "Change the design until it passes. If you're stuck, print challenge.hint(1).",
        ]
        comments = (fill(p, WIDTH, initial_indent="# ", subsequent_indent="# ") for p in paragraphs)
        return "\n#\n".join(comments) + f"\n\n{self.code()}print(challenge.check(design))"

    def html(self) -> Markup:
        """Return the brief, with the starting design and the hints folded."""
        cell = "padding:3px 12px 3px 0;text-align:left;vertical-align:top"
        rows = join_html(
            html(
                t"<tr style='background:none'><th scope='row' style='{cell}'>{label}</th>"
                t"<td style='{cell}'>{prose_html(text)}</td></tr>"
            )
            for label, text in self.facts()
        )
        code = f"{self.code()}verdict = challenge.check(design)\nverdict"
        listing = html(t"<pre tabindex='0' style='{CODE_STYLE}'>{code}</pre>")
        hints = Markup()
        for number, hint in reversed([*enumerate(self.text["hints"], 1)]):
            title = f"Hint {number} of {len(self.text['hints'])}"
            hints = _details(
                title, html(t"<p style='margin:0.3em 0'>{prose_html(hint)}</p>{hints}")
            )
        return html(
            t"<div style='max-width:72em;line-height:1.45'>"
            t"<p><b>{self._title()}</b></p><p>“{prose_html(self.text['brief'])}”</p>"
            t"<table style='margin:0 0 0.5em;font-size:inherit;table-layout:auto'>{rows}</table>"
            t"{_details('The starting design: click its code, and copy it into a cell', listing)}"
            t"{hints}</div>"
        )

    def _title(self) -> str:
        return f"Design challenge: {self.text['title']}{' (solved)' if self.is_solved else ''}"

    def facts(self) -> list[tuple[str, str]]:
        """Return the paragraphs after the task, each with its label."""
        facts = [
            ("Rules", " ".join(self.text["rules"])),
            ("Requirements", " ".join(f"{limit}." for limit in self.limits)),
        ]
        if "interview" not in self.text:
            return [*facts, ("Faults", self.text["faults"])]
        return [
            *facts,
            ("Load", f"{self.text['load']} {SIZES}"),
            ("Scale", self.text["scale"]),
            ("Faults", self.text["faults"]),
            ("Follow-ups", f"{self.text['follow_ups']} {RECOVERY}"),
            ("Your part", WHO_DECIDES + (WITH_HANDLER if self.has_handler else "")),
        ]


def _details(summary: str, content: Markup) -> Markup:
    title = html(t"<summary style='cursor:pointer'><b>{summary}</b></summary>")
    return html(t"<details style='margin:0.3em 0'>{title}{content}</details>")

"""The full answer to a design question, in the order in which a candidate would present it."""

from collections.abc import Sequence
from pathlib import Path
from textwrap import indent
from typing import NamedTuple, NotRequired, TypeAlias, TypedDict

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.files.content import Code
from clusterlab.interviews.diagram import Diagram, DiagramEntry, read_diagram


class Clarification(TypedDict):
    """A question that the candidate asks, and the interviewer's answer."""

    question: str
    answer: str
    phrasings: NotRequired[list[str]]
    """Other ways to ask, by which a whole interview recognizes the question."""
    keywords: NotRequired[str]
    """Words that point to this question, separated by spaces. A hyphen joins a pair."""
    subjects: NotRequired[list[str]]
    """The entries of design_challenges/common_subjects.toml that this answer covers."""


class WalkthroughEntry(TypedDict):
    """The `walkthrough` table of a design question."""

    clarifying_questions: list[Clarification]
    requirements: list[str]
    api: Code
    data_model: Code
    diagram: DiagramEntry
    architecture: str
    """How a request flows through the diagram."""
    trade_offs: list[str]
    fails_first: str


class Listing(NamedTuple):
    """Text that is shown in a fixed-width font, with its line breaks."""

    code: str


Block: TypeAlias = str | Listing | Diagram | tuple[str, ...]
"""A paragraph, a listing, a diagram or a bulleted list."""


class Walkthrough(NamedTuple):
    """A sequence of sections, each with a heading and its content."""

    sections: tuple[tuple[str, tuple[Block, ...]], ...]
    diagram: Diagram

    def text(self) -> str:
        """The walkthrough as plain text."""
        return "\n\n".join(
            "\n".join([heading, "-" * len(heading), *map(block_text, blocks)])
            for heading, blocks in self.sections
        )

    def html(self) -> Markup:
        """The walkthrough as HTML."""
        return join_html(
            html(t"<p><b>{heading}</b></p>{join_html(map(block_html, blocks))}")
            for heading, blocks in self.sections
        )


def read_walkthrough(
    entry: WalkthroughEntry, estimates: Sequence[str], path: Path, where: str
) -> Walkthrough:
    """Build a walkthrough from its TOML entry and the question's formatted calculations."""
    diagram = read_diagram(entry["diagram"], path, f"{where}.diagram")
    clarifications = tuple(
        f"{item['question']} (Interviewer: {item['answer']})"
        for item in entry["clarifying_questions"]
    )
    sections: dict[str, tuple[Block, ...]] = {
        "Clarifying questions": (clarifications,),
        "Requirements": (tuple(entry["requirements"]),),
        "Estimates": (tuple(estimates),),
        "API": (Listing(entry["api"]),),
        "Data model": (Listing(entry["data_model"]),),
        "Architecture": (diagram, entry["architecture"]),
        "Trade-offs": (tuple(entry["trade_offs"]),),
        "What fails first": (entry["fails_first"],),
    }
    return Walkthrough(tuple(sections.items()), diagram)


def block_text(block: Block) -> str:
    """Format a block as plain text."""
    if isinstance(block, str):
        return block
    if isinstance(block, Listing):
        return indent(block.code, "  ")
    if isinstance(block, Diagram):
        return indent(block.text(), "  ")
    return "\n".join(f"- {item}" for item in block)


def block_html(block: Block) -> Markup:
    """Format a block as HTML."""
    if isinstance(block, str):
        return html(t"<p>{block}</p>")
    if isinstance(block, Listing):
        return html(t"<pre style='white-space: pre-wrap; line-height: 1.4'>{block.code}</pre>")
    if isinstance(block, Diagram):
        return block.svg()
    items = join_html(html(t"<li>{item}</li>") for item in block)
    return html(t"<ul>{items}</ul>")

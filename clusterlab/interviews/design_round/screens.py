"""What a screen of an interview can show and ask. A front end only has to draw these."""

from collections.abc import Sequence
from typing import NamedTuple, TypeAlias

from clusterlab.core.display.document import prose_html
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.design import Design, Scorecard, WrongResult
from clusterlab.design.follow_ups.answer import Answer
from clusterlab.design.follow_ups.catalog import FollowUp
from clusterlab.design.follow_ups.diagnosis import split_causes
from clusterlab.design.scoring.outcomes import STEP_MS, Step
from clusterlab.interviews import walkthrough

SLOW_MS = 250
EDIT, CHANGE = "Edit the design", "Change the design"
"""Options that lead to an `Editor`. Only a terminal shows them, since it has no diagram to edit."""


class Speech(NamedTuple):
    """Words of the interviewer, or a verdict, which stand out."""

    text: str


class Aside(NamedTuple):
    """Instructions, or other text that is less important."""

    text: str


class Timeline(NamedTuple):
    """How the users' requests fared during a run."""

    steps: tuple[Step, ...]
    trouble_ms: float | None


class Folded(NamedTuple):
    """Blocks that the candidate has seen before. A terminal leaves them out."""

    title: str
    blocks: tuple[Block, ...]


class Causes(NamedTuple):
    """Why a design failed. A page folds the fix, so that the candidate can think first."""

    texts: Sequence[str]


class Gap(NamedTuple):
    """The interviewer's question about a design that can't run yet, and how to answer it."""

    question: str
    how: str


class Side(NamedTuple):
    """One of the designs that are compared."""

    title: str
    design: Design
    numbers: list[tuple[str, bool]]
    """Each measurement in words, and whether it breaks a requirement."""


OnBoard: TypeAlias = Gap | Side
"""The blocks that the design editor shows, wherever there is one."""
Block: TypeAlias = (
    walkthrough.Block
    | Speech
    | Aside
    | Causes
    | Timeline
    | Folded
    | OnBoard
    | Scorecard
    | WrongResult
)
"""A `Scorecard` and a `WrongResult` offer replays, so each front end draws them in its own way."""


class Line(NamedTuple):
    """Asks for one line of text. An empty reply does what `skip` says."""

    label: str
    skip: str


class Notes(NamedTuple):
    """Asks for any number of lines."""

    label: str


class Choice(NamedTuple):
    """Asks for the index of one option."""

    options: tuple[str, ...]
    is_question: bool = False
    """Whether the options are answers. Otherwise they are actions, with the usual one first."""


class Checklist(NamedTuple):
    """Asks for the indices of the points that the candidate has covered."""

    points: tuple[str, ...]


class Editor(NamedTuple):
    """Asks for the text of a program, or for None, which does what `skip` says."""

    code: str
    skip: str


class Wait(NamedTuple):
    """Asks for nothing. Show the text and reply None, which takes about a second."""

    text: str


Prompt: TypeAlias = Line | Notes | Choice | Checklist | Editor | Wait
Reply: TypeAlias = str | int | list[int] | None


class Screen(NamedTuple):
    """One step of an interview. The last one has no prompt."""

    blocks: tuple[Block, ...]
    prompt: Prompt | None
    title: str = ""
    """Starts a new page. Without a title, the blocks are added to the current page."""
    is_timed: bool = True
    subject: FollowUp | Answer | None = None
    """The question or the result that the diagram should show."""

    @property
    def is_editable(self) -> bool:
        """Whether the candidate may change the design and run it now."""
        prompt = self.prompt
        return (
            CHANGE in prompt.options if isinstance(prompt, Choice) else isinstance(prompt, Editor)
        )


def _state(step: Step) -> int:
    """Return 0 if all is well, 1 if requests are slow, 2 if some fail, and 3 if most do."""
    if step.failed:
        return 3 if 2 * step.failed > step.requests else 2
    return int(step.slowest_ms > SLOW_MS)


_LEGEND = ("fine", f"some over {SLOW_MS} ms", "some failed", "most failed")
_MARKS = "·~xX"


def as_text(block: Block) -> str:
    """Format a block as plain text, in which a paragraph is one line."""
    if isinstance(block, Speech | Aside):
        return block.text
    if isinstance(block, Causes):
        return f"Likely cause: {' '.join(block.texts)}"
    if isinstance(block, Timeline):
        width = 2 if len(block.steps) <= 32 else 1
        marks = "".join(_MARKS[_state(step)] * width for step in block.steps)
        lines = [f"  0 s {marks} {len(block.steps) * STEP_MS / 1000:g} s"]
        if block.trouble_ms is not None:
            lines.append(f"{'':{6 + int(width * block.trouble_ms / STEP_MS)}}^ the trouble starts")
        legend = "   ".join(map(" ".join, zip(_MARKS, _LEGEND, strict=True)))
        return "\n".join([*lines, f"      {legend}"])
    if isinstance(block, Folded):
        return ""
    if isinstance(block, Gap):
        return " ".join(block)
    if isinstance(block, Side):
        links = ", ".join(map(" -> ".join, block.design.links()))
        numbers = [f"  {text}{' (fails)' if is_wrong else ''}" for text, is_wrong in block.numbers]
        return "\n".join([block.title, f"  {links}", *numbers])
    if isinstance(block, Scorecard | WrongResult):
        return repr(block)
    return walkthrough.block_text(block)


def as_html(block: Block) -> Markup:
    """Format a block as HTML, for a notebook or the practice page."""
    if isinstance(block, Speech):
        return html(t"<p><b>{prose_html(block.text)}</b></p>")
    if isinstance(block, Aside):
        return html(t"<p class='aside'>{prose_html(block.text)}</p>")
    if isinstance(block, Causes):
        cause, fix = split_causes(block.texts)
        return as_html(f"Likely cause: {cause}") + (
            as_html(Folded("Suggested fix", (fix,))) if fix else Markup()
        )
    if isinstance(block, Timeline):
        return _timeline_html(block)
    if isinstance(block, Folded):
        inside = join_html(map(as_html, block.blocks))
        return html(t"<details><summary>{block.title}</summary>{inside}</details>")
    if type(block) is tuple:
        items = join_html(html(t"<li>{prose_html(str(item))}</li>") for item in block)
        return html(t"<ul>{items}</ul>")
    if isinstance(block, OnBoard | Scorecard | WrongResult):
        return html(t"<pre>{as_text(block)}</pre>")
    return (
        html(t"<p>{prose_html(block)}</p>")
        if isinstance(block, str)
        else walkthrough.block_html(block)
    )


def _timeline_html(timeline: Timeline) -> Markup:
    def cell(state: int, attributes: Markup = Markup()) -> Markup:
        return html(t"<i data-state='{state}'{attributes}>{_MARKS[state]}</i>")

    first = -1 if timeline.trouble_ms is None else int(timeline.trouble_ms // STEP_MS)
    cells = join_html(
        cell(
            _state(step),
            html(t" title='{step.failed} of {step.requests} failed'")
            + (html(t" data-first") if at == first else Markup()),
        )
        for at, step in enumerate(timeline.steps)
    )
    legend = join_html((html(t"{cell(state)} {words}") for state, words in enumerate(_LEGEND)), " ")
    if first >= 0:
        legend += html(t" <i data-first></i>the trouble starts")
    end = f"{len(timeline.steps) * STEP_MS / 1000:g} s"
    return html(
        t"<div class='timeline'><span>0 s {cells} {end}</span><small>{legend}</small></div>"
    )

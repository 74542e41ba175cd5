"""Finds a lecture's notebook, runs its cells, and turns them into slides.

A Markdown cell that starts with a heading begins a slide, and its block quotes are the lecturer's
notes. The cells below it, or their outputs, go on the same slide. Jupyter's slide types override
these rules.
"""

import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from textwrap import wrap
from typing import Any

from clusterlab._runtime.cells import in_folder, kernel
from clusterlab.classroom.sharing.polls import LETTERS, Poll
from clusterlab.classroom.sharing.slide_html import Piece, Typesetter
from clusterlab.classroom.sharing.slides import (
    Attack,
    Demo,
    Vote,
    close_ups_of,
    contents_of,
    figure_of,
    is_ambiguous,
    is_run_of,
    poll_of,
    unshown_captions,
    unshown_endings,
    view_of,
)
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.created import recording_created
from clusterlab.core.display.markup import Markup
from clusterlab.core.display.plot import Plot
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import read_text, save_text
from clusterlab.core.naming.lookup import check_name
from clusterlab.exercises.catalog import COURSE
from clusterlab.exercises.decisions import Decision
from clusterlab.notebook.playing.games import Game
from clusterlab.views.cluster_view import ClusterView
from clusterlab.workspace import my_labs

FOLDER = "lectures"
"""The folder of the lectures, both in the course and in `my-labs`."""
LINE_CHARS, LINES_MAX, OPTION_GAP = 60, 21, 0.5
"""About how much of a vote fits on 1024 x 768 in type of 24 px. The gap is in lines."""
_OWN_OUTPUTS = (Demo, Vote, Attack, Decision, ClusterView, Plot, Game, BaseCluster)
_MINUTES = re.compile(
    r"\A((?:\s|<\w+>)*)(\d+(?:[.,]\d+)?)\s*min(?:s|ut\w*)?\b[.:,]?", re.IGNORECASE
)


@dataclass
class Slide:
    """A slide. Its body and its notes are HTML."""

    heading: str
    body: str
    notes: str
    minutes: float
    content: ClusterView | Vote | Decision | Attack | None = None
    heading_html: str = ""
    fragments: list[str] = field(default_factory=list)
    """The body as it is at each step before the whole of it is shown."""
    is_continued: bool = False
    """Whether this slide continues the previous one, under the same heading."""
    close_ups: list[Markup] = field(default_factory=list)
    """For a demo, the HTML that replaces the diagram at each caption."""


def built_in() -> dict[str, Path]:
    """Return the notebook of each built-in lecture."""
    return {path.stem: path for path in sorted((COURSE / FOLDER).glob("*.ipynb"))}


def find_lecture(name: str) -> Path:
    """Return the notebook with this path, or a built-in lecture, preferring the lecturer's copy."""
    if name.lower().endswith(".ipynb"):
        if not Path(name).is_file():
            raise ScenarioError(f"There is no file {name}. Check the path.")
        return Path(name).resolve()
    check_name(name, built_in(), "lecture")
    workspace = my_labs.existing_workspace()
    copy = workspace and workspace / FOLDER / f"{name}.ipynb"
    return copy if copy and copy.exists() else built_in()[name]


def copy_lecture(name: str) -> Path:
    """Return the lecturer's own copy of a lecture, which is beside the labs and their figures."""
    check_name(name, built_in(), "built-in lecture")
    labs = [my_labs.copy_lab(lab) for lab in my_labs.lab_names()]
    copy = labs[0].parents[1] / FOLDER / f"{name}.ipynb"
    if not copy.exists():
        copy.parent.mkdir(exist_ok=True)
        save_text("your copy", copy, [read_text(built_in()[name])])
    return copy


def load_slides(path: Path, warn: Callable[[str], None] = lambda _: None) -> list[Slide]:
    """Run a notebook, and return its slides. Call `warn` for everything that they leave out.

    Raises:
        ScenarioError: The file isn't a lecture, or one of its cells fails.
    """
    try:
        listed = json.loads(read_text(path))["cells"]
        cells = [(c["cell_type"], "".join(c["source"]), _slide_type(c), c) for c in listed]
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise ScenarioError(f"{path} isn't a notebook. Save it again in JupyterLab.") from error
    folder = path.absolute().parent
    deck = _Deck(Typesetter(folder))
    made: list[tuple[int, object]] = []
    with in_folder(folder), kernel(_OWN_OUTPUTS) as run, recording_created() as created:
        for number, (kind, source, slide_type, cell) in enumerate(cells, 1):
            try:
                if kind == "code":
                    deck.add_outputs(run(source), slide_type)
                elif kind == "markdown" and slide_type != "skip":
                    deck.add_markdown(source, cell.get("attachments"), slide_type)
                elif source.strip() and slide_type != "skip":
                    deck.problems.append("A raw cell is left out.")
            except (Exception, SystemExit) as error:
                after = f", after the heading {deck.slides[-1].heading!r}," if deck.slides else ""
                raise ScenarioError(
                    f"Please correct cell {number}{after} in {path}. "
                    f"{type(error).__name__}: {error}"
                ) from error
            for problem in dict.fromkeys(deck.problems):
                warn(f"Cell {number}: {problem}")
            deck.problems.clear()
            made += [(number, thing) for thing in created]
            created.clear()
    for problem in dict.fromkeys(_unshown(made, deck.displayed)):
        warn(problem)
    if not deck.slides:
        raise ScenarioError(f"{path} has no slides. Start a Markdown cell with a heading.")
    return deck.slides


def _unshown(made: Sequence[tuple[int, object]], displayed: Sequence[object]) -> Iterator[str]:
    """Yield a warning for each object, given with its cell's number, that no cell has displayed."""
    runs = [contents_of(thing)[1] for _, thing in made if isinstance(thing, Vote)]
    demos = [run for run in runs if isinstance(run, Demo)]
    seen = [*displayed, *map(view_of, demos)]
    for number, thing in made:
        if isinstance(thing, Demo):  # captions may have been added after it was shown
            if (missing := unshown_captions(thing, seen)) == []:
                continue
            name = f"The demo from the caption {missing[0]!r} on" if missing else "An empty demo"
        elif any(thing is other for other in seen):
            continue
        elif isinstance(thing, Vote):
            name = f"The vote {poll_of(thing).question!r}"
        else:
            name = f"The decision {thing.name!r}" if isinstance(thing, Decision) else "An attack"
        yield (
            f"Cell {number}: {name} is left out. To show it, pass it to display(...), or end a "
            "cell with it, without a semicolon."
        )


def _slide_type(cell: Mapping[str, Any]) -> str:
    return str(((cell.get("metadata") or {}).get("slideshow") or {}).get("slide_type") or "")


class _Deck:
    """Builds the slides, one cell at a time."""

    def __init__(self, typesetter: Typesetter) -> None:
        self.slides: list[Slide] = []
        self.problems: list[str] = []
        self.displayed: list[object] = []
        """All outputs, including skipped ones. A demo is listed as its replay."""
        self._typesetter = typesetter
        self._by_product: Slide | None = None
        """The latest slide that shows an output of a cell without a slide type."""

    def add_markdown(self, source: str, attachments: object, slide_type: str) -> None:
        source = re.sub(r"\A\s*(#{1,6})(?=[^#\s])", r"\1 ", source)  # a heading without its space
        may_head = slide_type not in (("fragment", "-", "notes") if self.slides else ("notes",))
        piece = self._typesetter.markdown(source, attachments, may_head=may_head)
        if piece.title is not None:
            heading = " ".join(piece.title.split())
            self.slides.append(Slide(heading, "", "", 0, heading_html=piece.html["heading"]))
        else:
            self._begin(slide_type)
        self._add_piece(piece, slide_type)

    def add_outputs(self, outputs: list[object], slide_type: str) -> None:
        self._begin(slide_type)
        for output in outputs:
            with suppress(ScenarioError):  # an empty demo, which may be skipped
                self.displayed.append(view_of(output) if isinstance(output, Demo) else output)
        if slide_type == "skip":
            return
        self.problems += [
            f"What happens after the caption {text!r} is left out. To show it, add another caption."
            for text in unshown_endings(outputs)
        ]
        for output in outputs:
            if isinstance(output, dict):
                piece = self._typesetter.output(output, shows_text=bool(slide_type))
                self.problems += piece.problems
                self._add_output(piece.html["body"], piece.html["notes"], slide_type)
            elif isinstance(output, Plot):
                self._add_output(figure_of(output), "", slide_type)
            elif isinstance(output, Game | BaseCluster):
                self.problems.append(
                    "A cluster or a puzzle is left out. To show it, use a Demo or an Attack."
                )
            elif slide_type == "notes":
                self.problems.append("A run or a question is left out of the notes.")
            else:
                self._add_content(output)
            slide_type = "-" if slide_type == "fragment" else slide_type

    def _begin(self, slide_type: str) -> None:
        if slide_type == "subslide" and self.slides:
            self._continue()
        elif slide_type in ("slide", "subslide"):
            self.slides.append(Slide("", "", "", 0))

    def _continue(self) -> None:
        """Add a slide with the same heading."""
        last = self.slides[-1]
        heading = last.heading and f"{last.heading.removesuffix(' (continued)')} (continued)"
        self.slides.append(
            Slide(heading, "", "", 0, heading_html=last.heading_html, is_continued=True)
        )

    def _add_piece(self, piece: Piece, slide_type: str) -> None:
        self.problems += piece.problems
        self._add_html(piece.html["body"], piece.html["notes"], slide_type)

    def _add_output(self, body: str, notes: str, slide_type: str) -> None:
        self._add_html(body, notes, slide_type)
        if body and self.slides and not slide_type:
            self._by_product = self.slides[-1]

    def _add_html(self, body: str, notes: str, slide_type: str) -> None:
        if slide_type == "notes":
            body, notes = "", body + notes
        if not self.slides:
            if body or notes:
                self.problems.append("It is left out, because no heading is above it.")
            return
        if body and self.slides[-1].content is not None:  # it may explain a question's answer
            self._continue()
        elif body and slide_type == "fragment":
            self.slides[-1].fragments.append(self.slides[-1].body)
        slide = self.slides[-1]
        if planned := _MINUTES.match(notes):
            slide.minutes += float(planned[2].replace(",", "."))
        slide.body += body
        slide.notes += _MINUTES.sub(r"\1", notes)

    def _add_content(self, value: Any) -> None:
        if not self.slides:
            raise ScenarioError("This cell needs its own slide. Add a heading above it.")
        earlier = self.slides[-1].content
        if isinstance(value, Vote) and is_run_of(value, earlier):
            self.problems.append("The demo above is shown only as this vote's run.")
        elif earlier is not None:
            self._continue()
        if isinstance(value, Vote | Decision) and self._by_product is self.slides[-1]:
            self.problems.append(
                "A table or chart above this question is shown before the vote, and may give the "
                "answer away. Give its cell the slide type Skip to hide it, or Fragment to keep it."
            )
        if isinstance(value, Demo):
            self.slides[-1].close_ups, value = close_ups_of(value), view_of(value)
        elif isinstance(value, Vote):
            self._typeset(poll := poll_of(value))
            if is_ambiguous(value) and poll.answer is not None:
                text = poll.options[poll.answer]
                self.problems.append(
                    f"The answer {text!r} is one option's letter and another's text. It is read as "
                    f"the text, so '{LETTERS[poll.answer]}. {text}' is marked as correct. To avoid "
                    f"confusion, reword that option, as in 'Node {text}'."
                )
        self.slides[-1].content = value

    def _typeset(self, poll: Poll) -> None:
        """Render a question's formulas and Markdown, and check that it fits the projector."""
        texts = poll.question, *poll.options, poll.explanation
        rendered = {text: self._typesetter.phrase(text, self.problems) for text in texts}
        poll.markup = {text: html for text, html in rendered.items() if html}
        shown = (re.sub("<[^>]*>", "", rendered[text]) or text for text in texts[:-1])
        lines = sum(len(wrap(line, LINE_CHARS)) or 1 for text in shown for line in text.split("\n"))
        if lines + OPTION_GAP * len(poll.options) > LINES_MAX:
            self.problems.append(
                f"The vote {poll.question[:40]!r} may be too long to read from the back of the "
                "room. Shorten it, or move some of its text to the slide."
            )

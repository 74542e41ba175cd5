"""Printable one-page summaries of the core interview topics.

The diagram, definitions and numbers come from `course/cheat_sheets.toml`. The follow-ups come from
the topic's interview questions, so they always match the mock interview.
"""

import os
from collections.abc import Iterable, Sequence
from functools import cache
from pathlib import Path
from typing import Any, NotRequired, TypedDict

from clusterlab.core.display.document import html_document
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.content import load
from clusterlab.core.naming.lookup import check_name
from clusterlab.exercises.catalog import COURSE
from clusterlab.interviews.diagram import DiagramEntry, read_diagram
from clusterlab.interviews.questions import in_topic, questions, topics

FILE = COURSE / "cheat_sheets.toml"
FOLLOW_UP_CHARACTERS = 1_500
"""How much text from the questions fits on a page of A4 or US Letter paper."""
STYLE = """
.cheat-sheet { font: 9pt/1.25 Helvetica, Arial, sans-serif; max-width: 186mm; margin: 0 auto 3em }
.cheat-sheet h1 { font-size: 17pt; margin: 0 0 4pt }
.cheat-sheet h2 { font-size: 11pt; margin: 8pt 0 3pt; border-bottom: 1px solid }
.cheat-sheet p, .cheat-sheet ul { margin: 0 0 4pt }
.cheat-sheet ul { padding-left: 1.2em }
.cheat-sheet svg { display: block; margin: 6pt auto; max-height: 40mm }
.cheat-sheet .columns { columns: 2 18em; column-gap: 6mm; margin-bottom: 4pt }
.cheat-sheet .columns > * { break-inside: avoid }
"""
PAGE_STYLE = """
@page { margin: 12mm }
@media print {
  :root { color-scheme: light }
  body, .cheat-sheet { margin: 0 auto }
  .cheat-sheet { zoom: 0.93 } /* leaves room for wide fonts, such as DejaVu Sans */
  .cheat-sheet + .cheat-sheet { break-before: page }
}
"""


class SheetEntry(TypedDict):
    """One topic in `cheat_sheets.toml`."""

    title: NotRequired[str]
    topic: NotRequired[str]
    """The interview topic, if it has another name than the sheet."""
    questions: NotRequired[list[str]]
    """The questions whose follow-ups are shown. The default is those of the topic."""
    summary: str
    diagram: DiagramEntry
    caption: str
    definitions: dict[str, str]
    numbers: list[str]


class CheatSheets:
    """The cheat sheets of some topics. A notebook displays them, and `save` writes them to a file.

    Args:
        names: Topic names, such as `split-brain`. The default is every topic that has a sheet.

    Raises:
        UnknownName: If a topic has no cheat sheet.
    """

    def __init__(self, names: Sequence[str] = ()) -> None:
        for name in names:
            check_name(name, _entries(), "cheat sheet")
        self.names = tuple(dict.fromkeys(names or _entries()))

    def __repr__(self) -> str:
        return f"Cheat sheets: {', '.join(self.names)}"

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        markup = html(t"<style>{Markup(STYLE)}</style>{join_html(map(_sheet, self.names))}")
        return {"text/html": markup, "text/plain": repr(self)}

    def save(self, path: str | os.PathLike[str] = "cheat-sheets.html") -> Path:
        """Write a self-contained HTML file that prints as one page per topic.

        Raises:
            ScenarioError: If the name doesn't end in `.html`, or the file can't be written.
        """
        target = Path(path)
        if target.suffix.lower() not in (".html", ".htm"):
            raise ScenarioError(
                f"Cheat sheets are saved as HTML, so the name {str(target)!r} must end in .html. "
                "To get a PDF, print that file from your browser."
            )
        body = html(t"<main>{join_html(map(_sheet, self.names))}</main>")
        page = html_document("clusterlab cheat sheets", body, STYLE + PAGE_STYLE)
        try:
            target.write_text(page, encoding="utf-8")
        except OSError as error:
            raise ScenarioError(
                f"Cannot write {target}: {error.strerror}. Choose a folder that you can write to."
            ) from error
        return target


@cache
def _entries() -> dict[str, SheetEntry]:
    return load(FILE, dict[str, SheetEntry])


def _sheet(name: str) -> Markup:
    entry = _entries()[name]
    topic = entry.get("topic", name)
    asked = [questions()[key] for key in entry.get("questions", ())] or in_topic(topic)
    definitions = join_html(
        html(t"<p><b>{term}:</b> {meaning}</p>") for term, meaning in entry["definitions"].items()
    )
    probes = ((question.text, question.probe, question.points[-1]) for question in asked)
    follow_ups = join_html(
        html(t"<p><i>After “{ask}”</i><br><b>{probe}</b> {answer}</p>")
        for ask, probe, answer in _within(FOLLOW_UP_CHARACTERS, probes)
    )
    numbers = join_html(html(t"<li>{number}</li>") for number in entry["numbers"])
    return html(
        t"<section class='cheat-sheet' id='{name}'>"
        t"<h1>{entry.get('title', topics()[topic])}</h1>"
        t"<p>{entry['summary']}</p>"
        t"{read_diagram(entry['diagram'], FILE, f'{name}.diagram').svg()}"
        t"<p>{entry['caption']}</p>"
        t"<h2>Key terms</h2><div class='columns'>{definitions}</div>"
        t"<h2>Numbers to remember</h2><ul>{numbers}</ul>"
        t"<h2>Common follow-up questions</h2><div class='columns'>{follow_ups}</div>"
        t"<p>To practice, run <code>clusterlab interview {topic}</code>.</p></section>"
    )


def _within(characters: int, items: Iterable[tuple[str, ...]]) -> list[tuple[str, ...]]:
    """Take items in order, skipping any that would exceed the total number of characters."""
    taken = []
    for item in items:
        if (size := sum(map(len, item))) <= characters:
            taken.append(item)
            characters -= size
    return taken

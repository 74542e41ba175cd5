"""Split each line of a position into its tokens, before it is known which lines are headers.

    line = bullet? name? separator? (state | note)*

`labels.py` has the names and the notes. The state is whatever remains, and each protocol reads it.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace

from clusterlab.problems.board.labels import (
    NAME,
    NOTE,
    Note,
)
from clusterlab.problems.board.pasting import without_markup
from clusterlab.problems.board.rows import Notation, Row

_DASH_AS_BULLET = re.compile(r"^\s*[-*•] ")
_DASH_AFTER_NAME = re.compile(r"^([A-Za-z]\w*(?: \w)?) [-–—]( |$)")
_BULLET_BEFORE_NAME = re.compile(r"^(?:[-*•]|\d[.)]) +(?=[A-Za-z]+ ?\w? *[:(])")
_SEPARATOR = re.compile(r"^ *(?:[:=]\s*|[\t|,;]|->|→|[-–—] (?=[\[(])|(?=\S))")
_DIGIT_IN_FIRST_CELL = re.compile(r"^(\d)(?: *[\t|,; ]|$)")


@dataclass(frozen=True, kw_only=True)
class Line:
    """A line that is either a header or a row."""

    typed: str
    """The line as it was typed, which an error quotes."""
    text: str
    """The line without its markup."""
    name: str
    rest: str
    """What follows the name."""

    def below_name_column(self, notation: Notation) -> Line:
        """Return the line as it reads if its first cell is a name, which may then be a digit."""
        name, rest = _split_name(_DIGIT_IN_FIRST_CELL.sub(r"\1: ", self.text).rstrip(), notation)
        return replace(self, name=name, rest=rest)

    def as_row(self) -> Row:
        """Separate the state from the notes."""
        note = Note(" ".join(NOTE.findall(self.rest)).lower())
        state = NOTE.sub("", self.rest)
        has_only_note = not state.strip(" :") and not self.rest.endswith(":")
        if has_only_note and (note.says_down or note.terms):
            state = "?"  # "S1: down" doesn't say what S1 has on its disk
        if self.name:
            state = _SEPARATOR.sub("", state)
        return Row(name=self.name, line=self.typed, state=state.strip(), note=note)


def tokenize(lines: Sequence[str], notation: Notation) -> list[Line]:
    """Find the name on each line, and refuse a star, whose meaning differs between authors."""
    found = []
    for typed, bare in zip(lines, _without_dashes(lines), strict=True):
        name, rest = _split_name(without_markup(bare), notation)
        if rest.startswith("*") or rest.endswith("*"):
            reason = "Replace the star with a note, such as “(leader)” or “(down)”."
            raise notation.refusal(typed, reason)
        found.append(
            Line(typed=typed.strip(), text=without_markup(typed.strip()), name=name, rest=rest)
        )
    return found


def _without_dashes(lines: Sequence[str]) -> Sequence[str]:
    """Remove a dash that all lines have as a bullet or after the name. Any other is a blank."""
    if all(map(_DASH_AS_BULLET.match, lines)):
        lines = [_DASH_AS_BULLET.sub("", line) for line in lines]
    if all(map(_DASH_AFTER_NAME.match, lines)):
        lines = [_DASH_AFTER_NAME.sub(r"\1: ", line) for line in lines]
    return lines


def _split_name(text: str, notation: Notation) -> tuple[str, str]:
    """Return the name at the start of a text, which may be empty, and the rest."""
    text = _BULLET_BEFORE_NAME.sub("", text)
    match = NAME.match(text)
    if match is None or notation.keyword.match(text):
        return "", text
    name, rest = match.group(), text[match.end() :]
    is_letter_in_parentheses = name.startswith("(") and name[1].isalpha()  # as in Raft's Figure 7
    return (name if is_letter_in_parentheses else name.strip("().")), rest

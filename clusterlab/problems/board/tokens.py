"""Split each line of a position into its tokens, before it is known which lines are headers.

    line = bullet? name? separator? (state | note)*

`labels.py` has the names and the notes. The state is whatever remains, and each protocol reads it.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace

from clusterlab.problems.board.labels import NAME, NOTE, Note
from clusterlab.problems.board.pasting import without_markup
from clusterlab.problems.board.rows import Notation, Row

_DASH_AS_BULLET = re.compile(r"^\s*[-*•] ")
"""The start of `- 1 1 2`."""
_DASH_AFTER_NAME = re.compile(r"^([A-Za-z]\w*(?: \w)?) [-–—]( |$)")
"""The name and the dash in `S1 - 1 1 2` or `Server A - 1 1 2`."""
_BULLET_BEFORE_NAME = re.compile(r"^(?:[-*•]|\d[.)]) +(?=[A-Za-z]+ ?\w? *[:(])")
"""The bullet in `- S1: 1 1 2`, or the number in `1. S1 (down): 1 1 2`."""
_DIGIT_IN_FIRST_CELL = re.compile(r"^(\d)(?: *[\t|,; ]|$)")
"""The first cell of `3 | 1 | 1 | 2`, with its border."""
_SEPARATOR = re.compile(
    r"""
    ^[ ]*
    (?: [:=]\s*              # S1: 1 1 2
      | [\t|,;]              # S1 | 1 | 1 | 2
      | -> | →               # S1 -> 1 1 2
      | [-–—][ ](?=[\[(])    # S1 - [1, 1, 2], but not S1 - 1 2, whose dash may be a blank
      | (?=\S)               # S1 1 1 2
    )
    """,
    re.VERBOSE,
)
"""What comes between a name and its state."""

_UNKNOWN_STATE = "?"
"""The state of a row such as `S1: down`, which doesn't say what S1 has on its disk.

No protocol can read it, so the row is refused instead of being taken for an empty disk.
"""


@dataclass(frozen=True, kw_only=True)
class Line:
    """A line that is either a header or a row.

    | field | example |
    |---|---|
    | `typed` | `- **S1**: 1 1 2 (down)` |
    | `text` | `- S1: 1 1 2 (down)` |
    | `name` | `S1` |
    | `rest` | `: 1 1 2 (down)` |
    """

    typed: str
    """The line as it was typed, which an error quotes."""
    text: str
    """The line without its markup.

    It keeps its dashes, because a header may yet show that the line is a table's row. There, a dash
    after the name is an empty cell, so `below_name_column` splits this text again.
    """
    name: str
    """The name at the start of the line, or "" if there is none."""
    rest: str
    """What follows the name: the separator, the state and the notes."""

    def below_name_column(self, notation: Notation) -> Line:
        """Return the line as it reads if its first cell is a name, which may then be a digit."""
        labeled = _DIGIT_IN_FIRST_CELL.sub(r"\1: ", self.text)  # "3 | 1 | 2" becomes "3:  1 | 2"
        name, rest = _split_name(labeled.rstrip(), notation)
        return replace(self, name=name, rest=rest)

    def as_row(self) -> Row:
        """Separate the state from the notes."""
        note = Note(" ".join(NOTE.findall(self.rest)).lower())
        state = NOTE.sub("", self.rest)
        # A colon at the end, as in "S1 (down):", introduces a state, which is then an empty one.
        has_state = bool(state.strip(" :")) or self.rest.endswith(":")
        if not has_state and (note.says_down or note.terms):
            state = _UNKNOWN_STATE
        if self.name:
            state = _SEPARATOR.sub("", state)
        return Row(name=self.name, line=self.typed, state=state.strip(), note=note)


def tokenize(lines: Sequence[str], notation: Notation) -> list[Line]:
    """Find the name on each line, and refuse a star, whose meaning differs between authors."""
    found = []
    for typed, undashed in zip(lines, _without_dashes(lines), strict=True):
        name, rest = _split_name(without_markup(undashed), notation)
        if rest.startswith("*") or rest.endswith("*"):
            reason = "Replace the star with a note, such as “(leader)” or “(down)”."
            raise notation.refusal(typed, reason)
        text = without_markup(typed.strip())
        found.append(Line(typed=typed.strip(), text=text, name=name, rest=rest))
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
    name = match.group()
    rest = text[match.end() :]
    is_letter_in_parentheses = name.startswith("(") and name[1].isalpha()  # as in Raft's Figure 7
    if not is_letter_in_parentheses:
        name = name.strip("().")  # "1.", "1)" and "(1)" all name server 1
    return name, rest

"""Read typed or pasted text as one row for each server, and refuse whatever doesn't fit.

    position = header* row+ remark*   on separate lines, on one line, or as a Python list or dict
    row      = name? state note?      the note may also follow the name
    remark   = name "is" note         as in "S1 is down"

`pasting.py` finds the lines, `tokens.py` splits each of them, and `ambiguity.py` refuses rows
that fit this grammar in two ways. Each protocol reads its own headers and states. No word is
skipped: a line matches as a whole, or the error quotes it.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise, zip_longest

from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import WORLD
from clusterlab.problems.board import ambiguity
from clusterlab.problems.board.labels import (
    NAME,
    NOT_A_NAME,
    NOUN,
    REMARK,
    SERVER_STEM,
    stem_of,
)
from clusterlab.problems.board.pasting import has_content, is_rule, lines_of, without_markup
from clusterlab.problems.board.rows import SERVERS_MAX, TERM_MAX, Notation, Row
from clusterlab.problems.board.tokens import Line, tokenize


def read_rows(given: Sequence[object], notation: Notation) -> tuple[str, list[Row]]:
    """Return the titles in the last header, and the rows, all with names.

    Args:
        given: One item for each row, or a single item that holds all the rows.
        notation: How the protocol writes its headers and states.
    """
    text = given[0] if len(given) == 1 and isinstance(given[0], str) else None
    lines, remarks = _separate_remarks(lines_of(given))
    content = _with_row_per_server([line for line in lines if has_content(line)])
    header, body = _separate_header(
        tokenize(content, notation), notation, is_table=any(map(is_rule, lines))
    )
    rows = [line.as_row() for line in body]

    if text is not None:
        ambiguity.refuse_missing_names(rows, lines, header, notation)
    has_lines = text is not None and "\n" in text.strip()
    layout = ambiguity.layout_of(rows, content, has_lines=has_lines)
    ambiguity.refuse_unnamed_numbering(rows, layout, header, notation)

    complete = _with_remarks(_with_names(rows, notation), remarks, notation)
    for row in complete:
        _refuse_contradiction(row, notation)
    ambiguity.refuse_titled_index_row(rows, notation)
    return header, complete


# --- Lines ---


def _separate_remarks(lines: list[str]) -> tuple[list[str], list[re.Match[str]]]:
    """Return the lines that aren't remarks, and the remarks."""
    remarks = [match for line in lines[1:] if (match := REMARK.fullmatch(line.strip()))]
    texts = {remark.group() for remark in remarks}
    return [line for line in lines if line.strip() not in texts], remarks


def _with_row_per_server(lines: list[str]) -> list[str]:
    """Transpose a table that has a column for each server."""
    if len(lines) < 2:
        return lines
    table = [[cell.strip() for cell in re.split(r"[\t|]", without_markup(line))] for line in lines]
    _corner, *titles = table[0]
    if not titles or not all(map(_names_a_server, titles)):
        return lines
    return [" | ".join(column) for column in zip_longest(*table, fillvalue="_")]


def _names_a_server(title: str) -> bool:
    name, _, _note = title.partition(" (")
    return NAME.fullmatch(name) is not None and stem_of(name) in (SERVER_STEM, None)


# --- Headers ---

_NAME_COLUMN = re.compile(rf"(?i)^(?:{NOUN}s?(?:[ _]?(?:id|name))?|name|id)\b")
_STATUS_COLUMN = re.compile(r"(?i)\b(?:status|state|role)\b")
_NUMBERED_NAME = re.compile(rf"(?i)(?:{NOUN}|log) \d+ *(?:[:=\t|,;(\[]|$)")
"""As in `Server 1:`, which can't be the start of a header such as `Server 1 2 3`."""
_WORD_OR_NUMBER_SIGN = re.compile(r"[^\W\d_]|#")


def _separate_header(
    lines: list[Line], notation: Notation, *, is_table: bool
) -> tuple[str, list[Line]]:
    """Return the titles in the last header, and the lines below it."""
    header = ""
    for line, below in pairwise(lines):
        stands_out = _WORD_OR_NUMBER_SIGN.search(line.text) or below.name or is_table
        is_header = stands_out and notation.is_header(_titles(line.text))
        if not is_header or _has_numbered_name(line, below):
            break
        header = line.text
        lines = lines[1:]
    if _NAME_COLUMN.match(header):
        lines = [line.below_name_column(notation) for line in lines]
    return _titles(header), lines


def _has_numbered_name(line: Line, below: Line) -> bool:
    """Whether a line starts like `1: 2 3`, `Server 1: 2 3`, or `Server 1 2 3` above `Server 2`."""
    if line.name.isdigit() or _NUMBERED_NAME.match(line.text):
        return True
    word, _, number = line.name.partition(" ")
    word_below, _, _ = below.name.partition(" ")
    return bool(number) and word == word_below and line.name != below.name


def _titles(header: str) -> str:
    """Return the titles of the columns that hold the state."""
    return _STATUS_COLUMN.sub("", _NAME_COLUMN.sub("", header)).strip(" \t|,;:_")


# --- Names and notes ---


def _with_names(rows: Sequence[Row], notation: Notation) -> list[Row]:
    """Make up the missing names, and refuse the ones that can't be a server's."""
    if not rows or len(rows) > SERVERS_MAX:
        raise ScenarioError(
            f"The board needs 2 to {SERVERS_MAX} {notation.noun}s, but this has {len(rows)}. "
            + notation.form
        )
    typical_name = _typical_name([row.name for row in rows])
    named: dict[str, Row] = {}
    for number, row in enumerate(rows, 1):
        _refuse_odd_name(row, typical_name, notation)
        name = row.name or str(number)
        if name.isdigit():
            name = notation.letter + name
        if name in named or name == WORLD:
            raise notation.refusal(row.line, f"The name {name} is already taken.")
        named[name] = replace(row, name=name)
    return list(named.values())


def _typical_name(names: Sequence[str]) -> str:
    """Return the first name with the most common stem. Titles come first, so they lose a tie."""
    stems = [stem_of(name) for name in names]
    telling = [stem for stem in reversed(stems) if stem is not None]
    return names[stems.index(max(telling, key=stems.count, default=None))]


def _refuse_odd_name(row: Row, typical_name: str, notation: Notation) -> None:
    if NOT_A_NAME.match(row.name):
        reason = f"“{row.name}” starts neither one {notation.noun}'s row nor a known header."
        raise notation.refusal(row.line, reason)
    if stem_of(row.name) not in (stem_of(typical_name), None):
        raise notation.refusal(
            row.line,
            f"The name “{row.name}” is unlike “{typical_name}”, so this line may be a title or a "
            "remark. If it is, delete it. If not, use one kind of name for all rows, such as A, B "
            "and C, or Ada, Bob and Eve.",
        )


def _with_remarks(
    rows: Sequence[Row], remarks: Sequence[re.Match[str]], notation: Notation
) -> list[Row]:
    """Add each remark to the notes of its servers."""
    noted = list(rows)
    names = [row.name.lower() for row in rows]
    for remark in remarks:
        for name in re.split(",? and |, *", remark["names"].lower()):
            if name not in names:
                raise notation.refusal(remark.group(), "It must start with the name of a row.")
            place = names.index(name)
            noted[place] = replace(noted[place], note=noted[place].note.extended(remark["note"]))
    return noted


def _refuse_contradiction(row: Row, notation: Notation) -> None:
    """Refuse a note that has no single meaning."""
    note = row.note
    if note.says_down and note.says_up:
        raise notation.refusal(row.line, "Say only whether it is up or down now.")
    terms_allowed = 1 if row.role else 0
    if len(note.terms) > terms_allowed or not all(1 <= term <= TERM_MAX for term in note.terms):
        raise notation.refusal(row.line, f"Only a leader can have a term, from 1 to {TERM_MAX}.")
    if row.role == "leader" and note.says_non_leader:
        raise notation.refusal(row.line, "Give it only one role.")

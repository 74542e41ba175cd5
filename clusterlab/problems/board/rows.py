"""Read typed or pasted text as one row for each server, and refuse whatever doesn't fit.

    position = header* row+ remark*   on separate lines, on one line, or as a Python list or dict
    row      = name? state note?      the note may also follow the name
    remark   = name "is" note         as in "S1 is down"

`read_rows` lists the stages, which follow it in the same order. `pasting.py` finds the lines,
`labels.py` has the names and the notes, and each protocol reads its own headers and states. No
word is skipped: a line matches as a whole, or the error quotes it.
"""

import re
import textwrap
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise, zip_longest
from typing import Literal
from urllib.parse import urlencode

from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import WORLD
from clusterlab.problems.board.labels import (
    NAME,
    NOT_A_NAME,
    NOTE,
    NOUN,
    REMARK,
    SERVER_STEM,
    Note,
    stem_of,
)
from clusterlab.problems.board.pasting import has_content, is_rule, lines_of, without_markup

PAGE = "board.html"
SERVERS_MAX = 7
TERM_MAX = 99
BLANK = r"(?:[-–—_∅⊥]+|(?:empty(?: log)?|no entries|none|nothing|null|nil|n/a)\b)"
"""An empty log, or an empty cell."""

type Layout = Literal["brackets", "list", "lines", "table"]
"""How rows were given: each in brackets, as arguments or on one line, on a line each, or in the
cells of a table. The later ones are more likely to have been pasted with their row numbers."""


@dataclass(frozen=True, kw_only=True)
class Row:
    """What was typed for one server."""

    name: str
    line: str = ""
    """The whole line, which an error quotes."""
    state: str = ""
    """The log or the vote. Each empty cell has become `_`."""
    note: Note = field(default_factory=Note)

    @property
    def is_down(self) -> bool:
        """Whether the note says that the server is down."""
        return self.note.says_down

    @property
    def role(self) -> str:
        """Either "leader", "old leader" or nothing. Any server can be a follower or a candidate."""
        words = f"{self.name.lower()} {self.note.words}"
        if re.search("(old|former) leader", words):
            return "old leader"
        return "leader" if "leader" in words else ""

    @property
    def term(self) -> int | None:
        """The term in which the note says that the server leads."""
        return next(iter(self.note.terms), None)


@dataclass(frozen=True, kw_only=True)
class Notation:
    """How the rows of one protocol are written."""

    noun: str
    """The word for a server, such as "acceptor"."""
    state: str
    """The word for its state, such as "vote"."""
    letter: str
    """The start of a name that the board makes up."""
    form: str
    """Says what to type."""
    keyword: re.Pattern[str]
    """Matches a word that starts a state, and so isn't a name."""
    is_header: Callable[[str], object]
    may_be_numbered: Callable[[list[list[int]], Layout, str], bool]
    """Given each unnamed row's numbers and the header, whether the first may name the row."""

    def refusal(self, line: str, reason: str = "") -> ScenarioError:
        """Return an error that quotes a line, and shows the form."""
        quoted = textwrap.shorten(line, 80, placeholder=" …")
        message = f"The board can't read “{quoted}”. {reason} {self.form}"
        return ScenarioError(" ".join(message.split()))


def link_to(protocol: str, *rows: str) -> str:
    """Return the address of a position on the site, relative to the site's root."""
    return PAGE + "#" + urlencode({protocol: "\n".join(rows)})


def is_counting(numbers: Sequence[int]) -> bool:
    """Whether there are several numbers, and each is one more than the one before it."""
    return len(numbers) > 1 and all(second == first + 1 for first, second in pairwise(numbers))


def read_rows(given: Sequence[object], notation: Notation) -> tuple[str, list[Row]]:
    """Return the last header, and the rows, all with names. One item may hold all the rows."""
    text = given[0] if len(given) == 1 and isinstance(given[0], str) else None
    lines, remarks = _separate_remarks(lines_of(given))
    typed = _with_row_per_server([line for line in lines if has_content(line)])
    rows = _read_lines(typed, notation)
    header, rows = _separate_header(rows, notation, is_table=any(map(is_rule, lines)))

    if text is not None:
        _refuse_missing_names(rows, lines, header, notation)
    if len(rows) > 1 and not any(row.name for row in rows):
        layout = _layout(rows, typed, has_lines=text is not None and "\n" in text.strip())
        _refuse_index_row(rows, layout, notation)
        _refuse_row_numbers(rows, layout, header, notation)

    complete = _with_remarks(_with_names(rows, notation), remarks, notation)
    for row in complete:
        _refuse_contradiction(row, notation)
    if len(rows) > 1:
        _refuse_titled_index_row(rows, notation)
    return header, complete


# --- From lines to rows ---

_DASH_AS_BULLET = re.compile(r"^\s*[-*•] ")
_DASH_AFTER_NAME = re.compile(r"^([A-Za-z]\w*(?: \w)?) [-–—]( |$)")
_BULLET_BEFORE_NAME = re.compile(r"^(?:[-*•]|\d[.)]) +(?=[A-Za-z]+ ?\w? *[:(])")
_AFTER_NAME = re.compile(r"^ *(?:[:=]\s*|[\t|,;]|->|→|[-–—] (?=[\[(])|(?=\S))")
"""What separates a name from its state."""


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


def _read_lines(lines: list[str], notation: Notation) -> list[Row]:
    """Read each line. A dash is an empty cell, unless all have it as a bullet or after the name."""
    texts = lines
    if all(map(_DASH_AS_BULLET.match, texts)):
        texts = [_DASH_AS_BULLET.sub("", text) for text in texts]
    if all(map(_DASH_AFTER_NAME.match, texts)):
        texts = [_DASH_AFTER_NAME.sub(r"\1: ", text) for text in texts]
    return [_read_row(text, line, notation) for text, line in zip(texts, lines, strict=True)]


def _read_row(text: str, line: str, notation: Notation) -> Row:
    """Split a text into a name, a state and a note. `line` is the text as it was typed."""
    text = _BULLET_BEFORE_NAME.sub("", without_markup(text))
    name, text = _separate_name(text, notation)
    if text.startswith("*") or text.endswith("*"):
        reason = "Replace the star with a note, such as “(leader)” or “(down)”."
        raise notation.refusal(line, reason)
    note = Note(" ".join(NOTE.findall(text)).lower())
    state = NOTE.sub("", text)
    has_only_note = not state.strip(" :") and not text.endswith(":")
    if has_only_note and (note.says_down or note.terms):
        state = "?"  # "S1: down" doesn't say what S1 has on its disk
    if name:
        state = _AFTER_NAME.sub("", state)
    return Row(name=name, line=line.strip(), state=state.strip(), note=note)


def _separate_name(text: str, notation: Notation) -> tuple[str, str]:
    """Return the name at the start of a text, which may be empty, and the rest."""
    match = NAME.match(text)
    if match is None or notation.keyword.match(text):
        return "", text
    name, rest = match.group(), text[match.end() :]
    is_letter_in_parentheses = name.startswith("(") and name[1].isalpha()  # as in Raft's Figure 7
    return (name if is_letter_in_parentheses else name.strip("().")), rest


# --- Headers ---

_NAME_COLUMN = re.compile(rf"(?i)(?:{NOUN}s?(?:[ _]?(?:id|name))?|name|id)\b")
_STATUS_COLUMN = re.compile(r"(?i)\b(?:status|state|role)\b")
_NUMBERED_NAME = re.compile(rf"(?i)(?:{NOUN}|log) \d+ *(?:[:=\t|,;(\[]|$)")
"""As in `Server 1:`, which can't be the start of a header such as `Server 1 2 3`."""
_WORD_OR_NUMBER_SIGN = re.compile(r"[^\W\d_]|#")
_DIGIT_IN_FIRST_CELL = re.compile(r"^(\d)(?: *[\t|,; ]|$)")


def _separate_header(
    rows: list[Row], notation: Notation, *, is_table: bool
) -> tuple[str, list[Row]]:
    """Return the titles in the last header, without the column of names, and the other rows."""
    header = ""
    while len(rows) > 1 and _is_header(rows[0], rows[1], notation, is_table=is_table):
        header = without_markup(rows[0].line)
        rows = rows[1:]
    if _NAME_COLUMN.match(header):  # in that column, a number is a name
        texts = [_DIGIT_IN_FIRST_CELL.sub(r"\1: ", without_markup(row.line)) for row in rows]
        rows = [_read_row(text, row.line, notation) for text, row in zip(texts, rows, strict=True)]
    return _titles(header), rows


def _is_header(row: Row, below: Row, notation: Notation, *, is_table: bool) -> bool:
    text = without_markup(row.line)
    if _NUMBERED_NAME.match(text) or row.name.isdigit():  # “1: 2 3” is a row, although it counts
        return False
    word, _, number = row.name.partition(" ")
    word_below, _, _ = below.name.partition(" ")
    if number and word == word_below and row.name != below.name:  # "Server 1 2 3" above "Server 2"
        return False
    stands_out = _WORD_OR_NUMBER_SIGN.search(text) or below.name or is_table
    return bool(stands_out and notation.is_header(_titles(text)))


def _titles(header: str) -> str:
    """Return the titles of the columns that hold the state."""
    if name_column := _NAME_COLUMN.match(header):
        header = header[name_column.end() :]
    return _STATUS_COLUMN.sub("", header).strip(" \t|,;:_")


# --- Rows that could be read in two ways ---

_ONLY_NUMBERS = re.compile(r"[\d\s,;|_]+")
_FIRST_NUMBER = re.compile(r"\[?\d{1,9}(?![\w.:])")


def _refuse_missing_names(
    rows: Sequence[Row], lines: Sequence[str], header: str, notation: Notation
) -> None:
    """Refuse a text in which only names could tell the servers' lines from the others."""
    unnamed = [row for row in rows if not row.name]
    if not unnamed:
        return
    has_indexes = re.search(r"\d", header)
    if len(unnamed) < len(rows) or has_indexes:
        raise notation.refusal(unnamed[0].line, "It needs a name.")
    if not all(has_content(line) or is_rule(line.strip()) for line in lines):
        raise ScenarioError(
            f"An empty line may or may not stand for one {notation.noun}. Delete it, or type "
            f"“-” in it. {notation.form}"
        )


def _layout(rows: Sequence[Row], lines: Sequence[str], *, has_lines: bool) -> Layout:
    if all(row.state.startswith("[") for row in rows):
        return "brackets"
    texts = [NOTE.sub("", line).lstrip("\t") for line in lines]
    comma_counts = {text.count(",") + text.count(";") for text in texts}
    is_csv = has_lines and len(comma_counts) == 1 and 0 not in comma_counts
    if is_csv or any(re.search(r"[\t|│]", text) for text in texts):
        return "table"
    return "lines" if has_lines else "list"


def _refuse_index_row(rows: Sequence[Row], layout: Layout, notation: Notation) -> None:
    """Refuse unnamed rows if the first one may hold the indexes of the columns."""
    first, *others = map(_numbers, rows)
    looks_like_indexes = is_counting(first) and _ONLY_NUMBERS.fullmatch(rows[0].state)
    if layout not in ("lines", "table") or not looks_like_indexes:
        return
    # "1 2" is a common log, so it takes more evidence: cells, or numbered rows below it.
    width = max(map(len, others))
    first_column = [numbers[0] for numbers in others if numbers]
    all_start_differently = len(others) > 2 and len(set(first_column)) == len(others)
    has_row_numbers = all_start_differently or (width == 3 and is_counting(first_column))
    spans_table = layout == "table" and width <= 2
    if len(first) > 2 or has_row_numbers or spans_table:
        reason = f"It may be a header or a {notation.state}, so give each row a name."
        raise notation.refusal(rows[0].line, reason)


def _refuse_row_numbers(
    rows: Sequence[Row], layout: Layout, header: str, notation: Notation
) -> None:
    """Refuse unnamed rows if their first column may hold the servers' numbers."""
    if not all(_FIRST_NUMBER.match(row.state) for row in rows):
        return
    table = [_numbers(row) for row in rows]
    first_column = [numbers[0] for numbers in table]
    if len(set(first_column)) == len(rows) and notation.may_be_numbered(table, layout, header):
        raise notation.refusal(
            rows[0].line,
            f"The first column ({', '.join(map(str, first_column))}) may be the {notation.noun}s' "
            "numbers. If it is, put a colon and a space after each. If not, name each row.",
        )


def _refuse_titled_index_row(rows: Sequence[Row], notation: Notation) -> None:
    """Refuse a first row such as `n | 1 | 2` above numbered names, since `n` may be a title."""
    first, *others = rows
    is_bare_word = first.name.isalpha() and not first.note.words and ":" not in first.line
    may_be_title = is_bare_word and stem_of(first.name)
    others_are_numbered = all(row.name[-1:].isdigit() for row in others)
    if may_be_title and others_are_numbered and is_counting(_numbers(first)):
        reason = f"If it is a header, start it with “index”. If not, write “{first.name}:”."
        raise notation.refusal(first.line, reason)


def _numbers(row: Row) -> list[int]:
    """Return the numbers in a row's state, with 0 for each dash."""
    return [int(digits or 0) for digits in re.findall(r"(\d{1,9})|[-–—]", row.state)]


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

"""Turn whatever was typed or pasted into lines: text, a table, Python code, a list or a dict.

This module knows formats, such as Markdown and CSV. `grammar.py` reads what the lines say.
"""

import ast
import re
import textwrap
import warnings
from collections.abc import Iterable, Mapping, Sequence

from clusterlab.core.errors import ScenarioError

CHARACTERS_MAX = 5_000

_RULE = re.compile(
    r"```\w*"  # a code fence
    r"|(?=.*(?:[-=─]{3}|-\|))[\s|:+=─-╿-]+"  # |---|---|
    r"|sep=."  # the first line of a spreadsheet's CSV
    r"|(?i:[#* ]*(?:figure|question|problem|exercise|homework|example) \d+\w?[.:*]*)"
)
_SEPARATORS = (
    ";",
    r"(?<!\b[nN])/",  # but not in n/a
    r" \| ",
    r",? (?=(?:[A-Z]\d?|[a-z]\d)(?: \(\w+\))? ?[:=])",  # before a name
    r"(?<=\]) (?=\[)|(?<=[A-Za-z]\)),? *(?=\(\d)",  # between two logs or votes
)
"""What may separate the rows of a position that is on a single line, in the order to try."""
_COMMA_AFTER_LOG = re.compile(r"\d \d+,")
_BLANK_LINES_AT_ENDS = re.compile(r"\A\s*\n|\n[ \n]*\Z")
_AROUND_LITERAL = re.compile(r"(?m)\A(?:```\w*)?\s*\w+ *=|^```\w*")
"""Code fences, and an assignment such as `logs =`."""
_ITEM_PER_LINE = re.compile(r"[\[{] *\n(?P<items>(?:.*[\[(].*\n)+)\s*[\]}]")
_NAME_IN_COMMENT = re.compile(r"^(?P<state>.*?),? *# *(?P<name>[A-Za-z]+ ?\d.*)")
"""As in `[1, 1, 2],  # S1 (down)`."""
_EMPHASIS = re.compile(r"\*\*|`")
_SPACE_EXCEPT_TAB = re.compile(r"[^\S\t]")
_QUOTED = re.compile(r"""(?<!\w)["'“‘]([^"'“”‘’]*)["'”’]""")
_EMPTY_CELL = re.compile(r"^ *(?=[\t|,;])|(?<=([\t|,;])) *(?=\1)")


def lines_of(given: Sequence[object]) -> list[str]:
    """Return the lines in a call's arguments. Each is one row, unless there is only one.

    >>> lines_of(["S1: 1 1; S2: 1"]), lines_of([[1, 1], [1]])
    (['S1: 1 1', ' S2: 1'], ['[1, 1]', '[1]'])
    """
    lines = _split(given[0] if len(given) == 1 else given)
    if sum(map(len, lines)) > CHARACTERS_MAX:
        raise ScenarioError(f"A position can have at most {CHARACTERS_MAX:,} characters.")
    return lines


def is_rule(line: str) -> bool:
    """Whether a line is a table's rule, a code fence or a bare title such as "Figure 7"."""
    return _RULE.fullmatch(line) is not None


def has_content(line: str) -> bool:
    """Whether a line is neither a rule nor made of empty cells."""
    return bool(line.strip(' \t\xa0|,;"')) and not is_rule(line.strip())


def without_markup(line: str) -> str:
    """Remove emphasis, quotes and a table's border, and write `_` in each empty cell.

    >>> without_markup("| **S1** | 1 |  | 2 |")
    'S1 | 1 |_| 2'
    """
    line = _SPACE_EXCEPT_TAB.sub(" ", line)
    line = _EMPHASIS.sub("", line).replace("│", "|")
    line = _QUOTED.sub(r"\1", line).strip(" ")
    line = line.removeprefix("|").rstrip(" \t|,;")
    return _EMPTY_CELL.sub("_", line).strip()


def _split(given: object) -> list[str]:
    if isinstance(given, Mapping):
        return [f"{name}: {_as_text(row)}" for name, row in given.items()]
    if isinstance(given, Iterable) and not isinstance(given, str):
        return [_as_text(row).strip() or "-" for row in given]
    text = _normalized(str(given))
    if (lines := _split_code(text)) is not None:
        return lines
    return text.split("\n") if "\n" in text else _split_line(text)


def _normalized(text: str) -> str:
    text = text[: 2 * CHARACTERS_MAX]  # enough to be refused
    text = re.sub(r"\r\n?", "\n", text).replace("\ufeff", "")
    if "\t\n" not in text:  # or a spreadsheet's empty cells would be taken for indentation
        text = textwrap.dedent(text)
    return _BLANK_LINES_AT_ENDS.sub("", text)


def _split_code(text: str) -> list[str] | None:
    """Return the rows of a list or a dict in Python or JSON, or None if the text isn't one."""
    code = _AROUND_LITERAL.sub("", text).strip()
    if "#" in code:  # Python would skip the comments, which may have the names and the notes
        if (literal := _ITEM_PER_LINE.fullmatch(code)) is None:
            return None
        lines = literal["items"].splitlines()
        return [_NAME_IN_COMMENT.sub(r"\g<name>: \g<state>", line) for line in lines]
    try:
        # Most positions aren't Python, and the parser would warn about some, such as `1in 2`.
        with warnings.catch_warnings(action="ignore", category=SyntaxWarning):
            value = ast.literal_eval(re.sub(r"\bnull\b", "None", code))
        return _split(value) if _is_collection_of_rows(value) else None
    except SyntaxError, ValueError, TypeError, RecursionError, MemoryError:
        return None


def _is_collection_of_rows(value: object) -> bool:
    if isinstance(value, list | tuple):
        is_one_row = any(type(item) is int for item in value)
        return bool(value) and not is_one_row
    return isinstance(value, dict)


def _split_line(line: str) -> list[str]:
    is_table_row = line.startswith("|")
    if not is_table_row:
        for separator in _SEPARATORS:
            parts = [part for part in re.split(separator, line) if part.strip()]
            if len(parts) > 1:
                return parts
    return line.split(",") if _COMMA_AFTER_LOG.search(line) else [line]


def _as_text(row: object) -> str:
    """Write a Python value as somebody would have typed it."""
    if isinstance(row, Mapping):
        return ", ".join(f"{key}={_as_text(value)}" for key, value in row.items())
    if isinstance(row, str) or not isinstance(row, Iterable):
        return str(row)
    items = [_as_text(item) for item in row]
    text = ", ".join(items)
    return text if _starts_with_name(items) else f"[{text}]"


def _starts_with_name(items: Sequence[str]) -> bool:
    """Whether the items are like `("S1", [1, 2])` or `("A1", 3, 2, "Ada")`."""
    if len(items) < 2 or not items[0][:1].isalpha():
        return False
    return len(items) > 2 or items[1].startswith("[")

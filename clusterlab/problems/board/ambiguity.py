"""Refuse rows that could be read in two ways, because a guess could answer another question.

Without names, `1 2 3` may be a log, a header of indexes, or server 1 with the log `2 3`. Each
refusal says what to type to settle it.
"""

import re
from collections.abc import Sequence

from clusterlab.core.errors import ScenarioError
from clusterlab.problems.board.labels import (
    NOTE,
    stem_of,
)
from clusterlab.problems.board.pasting import has_content, is_rule
from clusterlab.problems.board.rows import Layout, Notation, Row, is_counting

_ONLY_NUMBERS = re.compile(r"[\d\s,;|_]+")
_FIRST_NUMBER = re.compile(r"\[?\d{1,9}(?![\w.:])")


def refuse_missing_names(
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


def layout_of(rows: Sequence[Row], lines: Sequence[str], *, has_lines: bool) -> Layout:
    """Say how the rows were given. `has_lines` is true for one text of several lines."""
    if all(row.state.startswith("[") for row in rows):
        return "brackets"
    texts = [NOTE.sub("", line).lstrip("\t") for line in lines]
    comma_counts = {text.count(",") + text.count(";") for text in texts}
    is_csv = has_lines and len(comma_counts) == 1 and 0 not in comma_counts
    if is_csv or any(re.search(r"[\t|│]", text) for text in texts):
        return "table"
    return "lines" if has_lines else "list"


def refuse_unnamed_numbering(
    rows: Sequence[Row], layout: Layout, header: str, notation: Notation
) -> None:
    """Refuse unnamed rows if their first row or first column may only number the others."""
    if len(rows) < 2 or any(row.name for row in rows):
        return
    if _may_start_with_indexes(rows, layout):
        reason = f"It may be a header or a {notation.state}, so give each row a name."
        raise notation.refusal(rows[0].line, reason)
    if _may_have_row_numbers(rows, layout, header, notation):
        first_column = ", ".join(str(row.numbers[0]) for row in rows)
        raise notation.refusal(
            rows[0].line,
            f"The first column ({first_column}) may be the {notation.noun}s' numbers. If it is, "
            "put a colon and a space after each. If not, name each row.",
        )


def _may_start_with_indexes(rows: Sequence[Row], layout: Layout) -> bool:
    first, *others = (row.numbers for row in rows)
    looks_like_indexes = is_counting(first) and _ONLY_NUMBERS.fullmatch(rows[0].state)
    if layout not in ("lines", "table") or not looks_like_indexes:
        return False
    if len(first) > 2:
        return True
    # "1 2" is a common log, so it takes more evidence: cells, or numbered rows below it.
    width = max(map(len, others))
    first_column = [numbers[0] for numbers in others if numbers]
    spans_table = layout == "table" and width <= len(first)
    has_counting_column = width == len(first) + 1 and is_counting(first_column)
    all_start_differently = len(others) > 2 and len(set(first_column)) == len(others)
    return spans_table or has_counting_column or all_start_differently


def _may_have_row_numbers(
    rows: Sequence[Row], layout: Layout, header: str, notation: Notation
) -> bool:
    if not all(_FIRST_NUMBER.match(row.state) for row in rows):
        return False
    table = [row.numbers for row in rows]
    all_start_differently = len({numbers[0] for numbers in table}) == len(rows)
    return all_start_differently and notation.may_be_numbered(table, layout, header)


def refuse_titled_index_row(rows: Sequence[Row], notation: Notation) -> None:
    """Refuse a first row such as `n | 1 | 2` above numbered names, since `n` may be a title."""
    first, *others = rows
    is_bare_word = first.name.isalpha() and not first.note.words and ":" not in first.line
    may_be_title = is_bare_word and stem_of(first.name)
    others_are_numbered = others and all(row.name[-1:].isdigit() for row in others)
    if may_be_title and others_are_numbered and is_counting(first.numbers):
        reason = f"If it is a header, start it with “index”. If not, write “{first.name}:”."
        raise notation.refusal(first.line, reason)

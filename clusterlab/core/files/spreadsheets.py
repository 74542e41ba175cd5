"""Read tables that spreadsheets and shells saved, which don't declare their delimiter."""

import csv
import io
import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import NamedTuple

from clusterlab.core.errors import ClusterlabError

SAVE_AS_UTF8 = 'save the file as "CSV UTF-8"'

_DELIMITERS = "\t;|,"
_DECLARED = re.compile(rf'"?sep=([{_DELIMITERS}])"?[;,\t]*\s*', re.IGNORECASE)
"""A first line such as `sep=;`, which tells Excel the delimiter."""
_SAMPLE_ROWS = 200


class Row(NamedTuple):
    """A row of a CSV file."""

    line: int
    """The number of its last line."""
    cells: list[str]
    """Its cells, without the spaces that follow a delimiter."""
    source: str


def split_rows(
    text: str, is_title: Callable[[str], bool], name: str, error: type[ClusterlabError]
) -> tuple[list[Row], str]:
    """Split CSV text. Return all its rows, including the empty ones, and its delimiter.

    `is_title` recognizes the titles of columns, which help to find the delimiter.
    """
    lines = list(io.StringIO(text, newline=""))
    if declared := _DECLARED.fullmatch(lines[0] if lines else ""):
        lines[0] = "\n"
    delimiter = declared[1] if declared else _delimiter(lines, is_title)
    # An unclosed quotation mark swallows the empty line that is added here.
    reader = csv.reader([*lines, ""], delimiter=delimiter, skipinitialspace=True)
    rows, start = [], 0
    try:
        for cells in reader:
            rows.append(Row(reader.line_num, cells, "".join(lines[start : reader.line_num])))
            start = reader.line_num
    except csv.Error as cause:
        raise error(
            f"line {reader.line_num} of {name} cannot be read as CSV ({cause}): check for an "
            "unclosed quote, or a value that is too long for a cell."
        ) from None
    if last := rows.pop().cells:
        quoted = last[-1].partition("\n")[0].rstrip()[:80]
        raise error(f'{name} has a quotation mark that is never closed: remove it from "{quoted}')
    return rows, delimiter


def _delimiter(lines: Sequence[str], is_title: Callable[[str], bool]) -> str:
    """The delimiter that yields the most titles, or else the most rows of equal length.

    `csv.Sniffer` is misled by a heading above the table, and by a list with only one column.
    """

    def quality(delimiter: str) -> tuple[int, int]:
        rows = [row for row in _first_rows(lines, delimiter) if len(row) > 1]
        titles = max((sum(map(is_title, row)) for row in rows), default=0)
        return titles, max(Counter(map(len, rows)).values(), default=0)

    best = max(_DELIMITERS, key=quality)
    return best if any(quality(best)) else ","


def _first_rows(lines: Sequence[str], delimiter: str) -> Iterator[list[str]]:
    with suppress(csv.Error):  # the wrong delimiter can leave a quotation mark unclosed
        yield from islice(
            csv.reader(lines, delimiter=delimiter, skipinitialspace=True), _SAMPLE_ROWS
        )

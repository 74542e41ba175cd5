"""Reads a class list or marks that a spreadsheet program, a learning platform or a person saved."""

import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.spreadsheets import SAVE_AS_UTF8, split_rows
from clusterlab.core.files.text import UTF16_BOMS, decode_text

_OTHER_FORMATS = {
    b"PK\x03\x04": "a workbook",
    b"\xd0\xcf\x11\xe0": "a workbook",
    b"%PDF": "a PDF file",
    b"{\\rtf": "a rich text file",
}
_MARKUP = re.compile(r'\s*(<[!?]?\w+[^@\n]*>|(\[\s*)?\{\s*"|\[\s*"|```|~~~)')
_INVISIBLE = dict.fromkeys(map(ord, "\ufeff\u200b\u200e\u200f\x1a"))


class Sheet(NamedTuple):
    """The cells of a CSV file."""

    rows: list[list[str]]
    """All rows, including empty ones. They can differ in length."""
    delimiter: str
    encoding: str
    """The encoding in which to save a copy."""


def read_sheet(path: Path, is_title: Callable[[str], bool]) -> Sheet:
    """Read a CSV file in UTF-8 or UTF-16, with any common delimiter.

    `is_title` recognizes the titles of columns, which help to find the delimiter.

    Raises:
        ScenarioError: If the file can't be read, or has another format.
    """
    try:
        raw = path.read_bytes()
    except OSError as error:
        raise ScenarioError(f"can't read {path} ({error.strerror}): check the path.") from error
    for signature, kind in _OTHER_FORMATS.items():
        if raw.startswith(signature):
            raise ScenarioError(f"{path} is {kind}: {SAVE_AS_UTF8}.")
    not_text = ScenarioError(f"{path} is not a text file in a known encoding: {SAVE_AS_UTF8}.")
    try:
        text = decode_text(raw)
    except UnicodeDecodeError as error:
        if b"\0" in raw:
            raise not_text from None
        line = len((error.object[: error.start] + b".").splitlines())
        raise ScenarioError(
            f"line {line} of {path} has a letter that isn't encoded in UTF-8. Excel's plain "
            '"CSV" format uses an encoding that depends on the computer, so the letter could be '
            f"misread. Open the file in the program that saved it, and {SAVE_AS_UTF8}."
        ) from None
    if re.search("[\0-\x08]", text):
        raise not_text
    text = text.translate(_INVISIBLE)
    if _MARKUP.match(text):
        raise ScenarioError(f"{path} is HTML, XML, Markdown or JSON: {SAVE_AS_UTF8}.")
    rows, delimiter = split_rows(text, is_title, str(path), ScenarioError)
    return Sheet(
        [row.cells for row in rows],
        delimiter.replace("|", ","),  # spreadsheet programs can't open a table with bars
        "utf-16" if raw.startswith(UTF16_BOMS) else "utf-8-sig",
    )


class TitledSheet(NamedTuple):
    """A CSV file whose columns are known by their titles."""

    titles: Sequence[str]
    rows: dict[int, dict[str, str]]
    """The cells of each row below the titles, by the row's number."""
    delimiter: str = ","
    encoding: str = "utf-8-sig"


def read_titled(path: Path, needed: Sequence[str]) -> TitledSheet:
    """Read a file of marks, which has the `needed` columns in any order.

    Raises:
        ScenarioError: If the file can't be read, lacks a column, or has a row that is too long.
    """
    sheet = read_sheet(path, lambda cell: cell.strip().casefold() in needed)
    rows = [[cell.strip() for cell in row] for row in sheet.rows]
    folded = [[cell.casefold() for cell in row] for row in rows]
    header = next((n for n, row in enumerate(folded) if set(needed) <= set(row)), None)
    if header is None:
        raise ScenarioError(f"{path} needs a row with the titles {', '.join(needed)}. Add it.")
    titles = folded[header][: max(n for n, title in enumerate(folded[header], 1) if title)]
    if twice := [title for title in needed if titles.count(title) > 1]:
        raise ScenarioError(f"{path} has two columns called `{twice[0]}`. Rename one.")
    titled = {}
    for number, row in enumerate(rows[header + 1 :], header + 2):
        extra = [cell for cell in row[len(titles) :] if cell]
        if sheet.delimiter == "," and any(re.fullmatch(r"\w*\d\w*", cell) for cell in extra):
            raise ScenarioError(
                f"{path}, row {number} has an extra cell. Write a mark such as 3,5 as 3.5, put a "
                "comment with a comma in quotes, and give every column a title."
            )
        if row != rows[header]:
            titled[number] = dict(zip(titles, [*row, *[""] * len(titles)], strict=False))
    return TitledSheet(titles, titled, sheet.delimiter, sheet.encoding)


def to_number(cell: str) -> float | None:
    """The number in a cell, which may have a decimal comma, or None if there is none."""
    is_number = re.fullmatch(r"-?(\d+([.,]\d*)?|[.,]\d+)", cell)
    return float(cell.replace(",", ".")) if is_number else None


def is_garbled(name: str) -> bool:
    """Whether a name was damaged before the file was saved, as in `?ucja` and `MÃ¼ller`."""
    if re.search(r"\ufffd|\?\w|\w\?|\?\?|[\x80-\x9f]", name):
        return True
    for code_page in ("cp1252", "cp1250", "cp1251", "mac_roman"):
        with suppress(UnicodeError):
            original = name.encode(code_page).decode()
            if original != name and re.fullmatch(r"[\w ,.'’-]+", original):
                return True
    return False

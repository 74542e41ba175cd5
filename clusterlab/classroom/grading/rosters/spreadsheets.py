"""Decodes a CSV file that a spreadsheet program, a learning platform or a person saved."""

import codecs
import csv
import io
import re
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import decode_text

SAVE_AS_UTF8 = 'save the file as "CSV UTF-8"'

_OTHER_FORMATS = {
    b"PK\x03\x04": "a workbook",
    b"\xd0\xcf\x11\xe0": "a workbook",
    b"%PDF": "a PDF file",
    b"{\\rtf": "a rich text file",
}
_MARKUP = re.compile(r'\s*(<[!?]?\w+[^@\n]*>|(\[\s*)?\{\s*"|\[\s*")')
_CODE_PAGES = (
    *(f"cp{number}" for number in (874, 932, 949, 950, *range(1250, 1259))),
    *("gbk", "mac_roman"),
)
"""The encodings in which Excel saves a plain CSV file, depending on the system's language."""
_WESTERN_ALPHABETS = ("äöüßé", "àâçéèêëîïôùûü", "áéíñóúü", "áâãàçéêíóôõú", "åæøäöé", "àèéìòù")
_UTF16_MARKS = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
_DELIMITERS = "\t;|,"
_SAMPLE_LINES = 200
_INVISIBLE = dict.fromkeys(map(ord, "\ufeff\u200b\u200e\u200f\x1a"))
_MARKDOWN_RULE = re.compile(r"^(```.*|~~~.*|[ |:]*[-=]{3,}[-= |:+]*)$", re.MULTILINE)


class Sheet(NamedTuple):
    """The cells of a CSV file."""

    rows: list[list[str]]
    """All rows, including empty ones. They can differ in length."""
    delimiter: str
    encoding: str
    """The encoding in which to save a copy."""
    warnings: list[str]


def read_sheet(path: Path, is_title: Callable[[str], bool]) -> Sheet:
    """Read a CSV file with any common delimiter and encoding.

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
    text, warnings = _decode(raw, path)
    text = _MARKDOWN_RULE.sub("", text.translate(_INVISIBLE))
    if _MARKUP.match(text):
        raise ScenarioError(f"{path} is HTML, XML or JSON: {SAVE_AS_UTF8}.")
    try:
        declared = re.match(rf'"?sep=([{_DELIMITERS}])"?[;,\t]*\n', text, re.IGNORECASE)
        text = text[declared.end() :] if declared else text
        delimiter = declared[1] if declared else _delimiter(text, is_title)
        rows = _split(f"{text}\n\0", delimiter)
    except csv.Error as error:
        raise ScenarioError(f"{path} is not valid CSV ({error}): save it again.") from error
    if (last := rows.pop()) != ["\0"]:
        start = last[-1].partition("\n")[0]
        raise ScenarioError(
            f'{path} has a quotation mark that is never closed: remove it from "{start}'
        )
    if delimiter == "|":  # a Markdown table, which spreadsheet programs can't open
        rows, delimiter = [[cell.strip() for cell in row] for row in rows], ","
    return Sheet(
        rows, delimiter, "utf-16" if raw.startswith(_UTF16_MARKS) else "utf-8-sig", warnings
    )


def _split(text: str, delimiter: str) -> list[list[str]]:
    return list(csv.reader(io.StringIO(text), delimiter=delimiter, skipinitialspace=True))


def _delimiter(text: str, is_title: Callable[[str], bool]) -> str:
    """The delimiter that yields the most titles, or else the most rows of equal length."""
    sample = "\n".join(text.split("\n", _SAMPLE_LINES)[:_SAMPLE_LINES])

    def quality(delimiter: str) -> tuple[int, int]:
        rows = [row for row in _split(sample, delimiter) if len(row) > 1]
        titles = max((sum(map(is_title, row)) for row in rows), default=0)
        return titles, max(Counter(map(len, rows)).values(), default=0)

    best = max(_DELIMITERS, key=quality)
    return best if any(quality(best)) else ","


def _decode(raw: bytes, path: Path) -> tuple[str, list[str]]:
    """The text, and a warning if some of its letters may be wrong."""
    even, odd = raw[::2].count(0), raw[1::2].count(0)
    if raw.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)):
        raw = raw.decode("utf-32", "replace").encode()
    elif raw.startswith(_UTF16_MARKS):
        raw = decode_text(raw, "replace").encode()
    elif 10 * abs(even - odd) > len(raw):  # in UTF-16, one byte of each ASCII character is zero
        raw = raw.decode("utf-16-le" if odd > even else "utf-16-be", "replace").encode()
    raw = raw.replace(b"\0", b"")  # some exports pad their fields with it
    if re.search(b"[\x01-\x08]", raw):
        raise ScenarioError(f"{path} is not a text file: {SAVE_AS_UTF8}.")
    if _is_utf8(raw):
        return decode_text(raw), []
    return _guess(raw.removeprefix(codecs.BOM_UTF8).splitlines(), path)


def _guess(lines: Sequence[bytes], path: Path) -> tuple[str, list[str]]:
    """Decode a file that isn't valid UTF-8. No guess is certain, so this always warns."""
    import chardet  # noqa: PLC0415 - few files need it

    foreign = [line for line in lines if not line.isascii()]
    invalid = [line for line in foreign if not _is_utf8(line)]
    # If most lines are valid UTF-8, the others were added with another program.
    affected = invalid if 2 * len(invalid) <= len(foreign) else foreign
    sample = b"\n".join(affected)
    guess = chardet.detect(sample, include_encodings=_CODE_PAGES)["encoding"]
    name = "Windows-1252" if guess is None or _looks_western(sample) else guess
    decoded = {line: line.decode(name, "replace") for line in affected}
    example = max(re.split(f"[{_DELIMITERS}]", decoded[affected[0]]), key=_count_non_ascii)
    warning = (
        f"{path} isn't encoded in UTF-8. It was read as {name}, which gives {example.strip()!r}. "
        f"If any name is wrong, {SAVE_AS_UTF8}."
    )
    return "\n".join(decoded.get(line) or line.decode() for line in lines), [warning]


def _count_non_ascii(text: str) -> int:
    return sum(not letter.isascii() for letter in text)


def _is_utf8(raw: bytes) -> bool:
    return raw.decode(errors="ignore").encode() == raw


def _looks_western(raw: bytes) -> bool:
    """Whether Windows-1252 makes every word fit a Western European language.

    A class has names from many languages, which misleads the detector's statistics.
    """
    words = re.split(r"[\0-@\xa0’–]", raw.decode("cp1252", "replace").lower())
    return all(
        re.search("[a-z]", word)
        and any(re.fullmatch(f"[a-z{a}]+", word) for a in _WESTERN_ALPHABETS)
        for word in words
        if not word.isascii()
    )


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

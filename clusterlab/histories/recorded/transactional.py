"""Read the entries of a transactional history from a file.

These histories are often large, so EDN with one entry per line has a fast path that translates
each line to JSON. Everything else goes through the general readers in `forms`.
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from clusterlab.core.errors import TraceError
from clusterlab.core.texts import open_text
from clusterlab.histories.recorded.edn import read_edn
from clusterlab.histories.recorded.forms import entries_of, plain_name, sample_of
from clusterlab.histories.recorded.jepsen import LARGE_CHARS, SAMPLE_CHARS

_SIMPLE_MAP = re.compile(r"\s*(?:#jepsen\.history\.Op)?\{(:[-a-z0-9:\[\] ,]*)\}[\s,]*")
_KEYWORD = re.compile(r":([a-z][-a-z0-9]*)")
_COMMON_FIELDS = frozenset(("index", "time", "type", "process", "f", "value"))


def load_text(path: str | Path) -> str:
    """Return the text of a file. If a large file isn't a history, reject it before loading it."""
    try:
        with open_text(path, "backslashreplace") as file:
            head = file.read(LARGE_CHARS)
            if head.startswith("PK\x03\x04"):
                raise TraceError(f"{path} is a zip file: unpack it.")
            if len(head) == LARGE_CHARS:
                file.seek(0)
                sample = entries_of(sample_of(file, SAMPLE_CHARS // 5), str(path))
                if sample and not any(e.says.keys() & {"type", "clusterlabtrace"} for e in sample):
                    raise sample[0].wrong("has no type", "check that the file is a history")
            file.seek(0)
            return file.read()
    except OSError as error:
        raise TraceError(f"cannot read {path}: {error}. Name a file with a history.") from error


def located_entries(
    text: str, name: str, ignored: Iterable[str] = ()
) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield the location and the fields of each entry, without the `ignored` fields."""
    without = {plain_name(field) for field in ignored}
    for where, fields in _entries(text, name):
        yield where, {k: v for k, v in fields.items() if k not in without} if without else fields


def _entries(text: str, name: str) -> Iterator[tuple[str, Mapping[str, Any]]]:
    count = 0
    for number, line in enumerate(_lines(text), 1):
        fields = _simple_map(line)
        if fields is None:
            if not line.strip() or line.lstrip().startswith(";"):
                continue
            fields = _other_map(line)
        if fields is None:
            break
        count += 1
        yield f"line {number} of {name}", fields
    else:
        return
    entries = entries_of(text, name)
    for entry in entries[count:]:
        if entry.part != entries[0].part and not entry.says.keys() & {"index", "time"}:
            raise entry.wrong("is in a second list", "merge the lists in chronological order")
        yield entry.where, entry.says


def _lines(text: str) -> list[str]:
    """Split the text into lines, without the brackets that may enclose all entries."""
    if text[:1] + text[-100:].rstrip()[-1:] in ("[]", "()"):
        return text.rstrip()[1:-1].split("\n")
    return text.split("\n")


def _simple_map(line: str) -> dict[str, Any] | None:
    """Parse a line with one map of integers, keywords, vectors and nil. Otherwise return None."""
    found = _SIMPLE_MAP.fullmatch(line)
    if found is None or "null" in line:
        return None
    spaced = found[1].replace(",", " ").replace(" nil", " null")
    try:
        items = json.loads("[" + ",".join('"'.join(_KEYWORD.split(spaced)).split()) + "]")
        fields = dict(zip(items[::2], items[1::2], strict=True))
    except (ValueError, TypeError, RecursionError):
        return None
    return _normalized(fields) if 2 * len(fields) == len(items) else None


def _other_map(line: str) -> dict[str, Any] | None:
    """Parse a line with exactly one EDN entry. Otherwise return None."""
    if not line.lstrip().startswith(("{:", "#")):
        return None
    try:
        forms = list(read_edn(line))
    except TraceError:
        return None
    is_entry = len(forms) == 1 and isinstance(forms[0], dict) and "type" in forms[0]
    return _normalized(forms[0]) if is_entry else None


def _normalized(fields: dict[Any, Any]) -> dict[str, Any] | None:
    if fields.keys() <= _COMMON_FIELDS:
        return fields
    renamed = {plain_name(name): value for name, value in fields.items()}
    return renamed if len(renamed) == len(fields) else None

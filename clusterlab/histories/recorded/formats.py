"""Detect the format of a history, and split it into entries with line numbers.

The formats are EDN and JSON (as a sequence of entries, in lists, or inside an object that describes
the run), CSV with a header row, and the log of a Jepsen or Maelstrom run.
`events` and `timed` interpret the entries.
"""

import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cached_property, lru_cache
from itertools import chain, count
from types import MappingProxyType
from typing import IO, Any, NamedTuple

from clusterlab.core.errors import TraceError
from clusterlab.histories.recorded.edn import (
    TOO_DEEP,
    TOO_LONG,
    oversized_error,
    read_edn,
    read_line_maps,
)
from clusterlab.histories.recorded.report import Report
from clusterlab.histories.recorded.sampling import complete_entries, complete_lines
from clusterlab.histories.recorded.tables import read_table
from clusterlab.histories.recorded.timestamps import parse_time

_JSON = re.compile(r"[\[\s]*\{\s*[\"'}]")
_EDN = re.compile(r"[\s,(\[]*(?:;[^\n]*\n[\s,(\[]*)*(\{|#[\w{:_]|[\])]|\Z)")
_LOG = re.compile(r"(?:^|\s)(:?[\w-]+)\s+:(invoke|ok|fail|info)\s+:([\w-]+)(?:\s+(.*))?$")
"""Matches the end of a log line, after any log level, time, thread and logger name."""
_MAX_SETUP_CHARS = 25_000_000
"""The maximum number of characters in a Jepsen log before its first operation."""
_LOGGED_CALL = re.compile(r":invoke\s+:[\w-]")
_TIMESTAMP = re.compile(r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d[.,]\d+")
_LATE_NS = 1_000_000_000
"""Threads log slightly out of order.

If time jumps back by more than this, the file is assumed to hold concatenated logs.
"""
_BLANK = re.compile(r"[\s,]*(?:(?://|#)[^\n]*[\s,]*)*")
"""Spaces, commas and comments between JSON values."""
_COLOR = re.compile(r"\x1b\[[0-9;]*m")
_OPERATIONS = ("operations", "ops", "history", "events", "entries", "records")
"""Names of the list of operations, in files that have other lists as well."""

_COMMON_FIELDS = frozenset(("index", "time", "type", "process", "f", "value", "name"))


class _Located(NamedTuple):
    where: str
    fields: Mapping[str, Any]
    part: int = 0
    """The number of the list or table that the entry belongs to."""
    cells: Mapping[str, str] = MappingProxyType({})
    """For a row of a table, the text from which each field was parsed."""


class Entry(_Located):
    """One entry of a file: its location, and its fields keyed by normalized name."""

    ignored: Mapping[str, Any] = MappingProxyType({})
    """The fields that `--ignore` removed."""

    @cached_property
    def report(self) -> Report:
        """The report that records how the fields were interpreted."""
        return Report()

    def with_fields(
        self, fields: Mapping[str, Any], report: Report, ignored: Mapping[str, Any]
    ) -> Entry:
        """Return a copy with different fields.

        The copy shares `report` with the rest of the file.
        """
        entry = Entry(self.where, fields, self.part, self.cells)
        entry.report, entry.ignored = report, ignored
        return entry

    def error(self, problem: str, advice: str) -> TraceError:
        """An error that says what is wrong with this entry and how to fix it."""
        return TraceError(f"{self.where} {problem}: {advice}.")


def entries_of(text: str, name: str, report: Report | None = None) -> list[Entry]:
    """Split text in any supported format into entries, and tell `report` how names are spelled."""
    exact = _without_boms(text)
    text = _cleaned(text)
    is_edn = False
    if parser := _parser(text):
        is_edn = parser is _parse_edn
        forms = list(parser(text, name))
    elif any(_LOG.search(line) for line in text.splitlines() if ":" in line):
        is_edn = True
        forms = list(_parse_log(text, name))
    elif (table := read_table(exact, name)) is not None:
        forms = [
            Entry(f"line {row.line} of {name}", row.fields, row.part, row.cells) for row in table
        ]
    else:
        raise unknown_format_error(text, name)
    if len(forms) == 1:
        forms = list(_unpack(forms[0], name))
    if report is not None:
        report.is_edn = is_edn
        written = dict.fromkeys(chain.from_iterable(form.fields for form in forms))
        report.spellings = {normalize_name(key): str(key).removeprefix(":") for key in written}
    return [normalized(form) for form in forms]


def sample_of(file: IO[str], size: int) -> str:
    """A well-formed sample of about `size` characters from the beginning of a large file."""
    head = _cleaned(file.read(size))
    if _parser(head):
        return complete_entries(head)
    chunk = head
    for _ in range(_MAX_SETUP_CHARS // size):
        if call := _LOGGED_CALL.search(chunk):
            rest = chunk[chunk.rfind("\n", 0, call.start()) + 1 :]
            return complete_lines(rest + file.read(size))
        chunk = _cleaned(file.read(size) + file.readline(size))
    return complete_lines(head)


def _cleaned(text: str) -> str:
    return _without_boms(_COLOR.sub("", text.replace("\r\n", "\n").replace("\r", "\n")))


def _without_boms(text: str) -> str:
    return text.removeprefix("\ufeff").replace("\n\ufeff", "\n")


def _parser(text: str) -> Callable[[str, str], Iterator[Entry]] | None:
    """Return the parser for text that consists of maps, or None for logs and tables."""
    if _JSON.match(text, _skip_blanks(text, 0)):
        return _parse_json
    return _parse_edn if _EDN.match(text) else None


def normalized(form: Entry) -> Entry:
    """Return the entry with its field names normalized by `normalize_name`."""
    if form.fields.keys() <= _COMMON_FIELDS:
        return form
    fields = {normalize_name(k): v for k, v in form.fields.items()}
    if len(fields) < len(form.fields):
        names = [str(k) for k in form.fields]
        twice = next(
            k
            for k in names
            if [normalize_name(name) for name in names].count(normalize_name(k)) > 1
        )
        raise form.error(f"has the field `{twice}` twice, spelled differently", "remove one")
    cells = {normalize_name(k): v for k, v in form.cells.items()} if form.cells else form.cells
    return Entry(form.where, fields, form.part, cells)


def _unpack(only: Entry, name: str) -> Iterable[Entry]:
    """Extract the entries from a file that consists of a single object.

    The object holds either one list of operations or one list per client.
    """
    lists = {
        k: v for k, v in only.fields.items()
        if isinstance(v, (list, tuple)) and v and all(isinstance(item, Mapping) for item in v)
    }  # fmt: skip
    known = [k for k in lists if normalize_name(k) in _OPERATIONS]
    taken = known if len(known) == 1 else list(lists)
    if taken and len(set.intersection(*(set(lists[k][0]) for k in taken))) < min(len(taken), 3):
        raise only.error(f"has several lists ({', '.join(map(str, taken))})",
                         "keep only the list of operations")  # fmt: skip
    rest = {k: v for k, v in only.fields.items() if k not in taken}
    if rest or not taken:
        yield only._replace(fields=rest)
    for part, key in enumerate(taken):
        for number, form in enumerate(lists[key], 1):
            line = getattr(form, "line", None)
            where = f"entry {number} of `{key}`" if line is None else f"line {line}"
            yield Entry(f"{where} of {name}", form, part)


@lru_cache
def normalize_name(name: Any) -> str:
    """Normalize a field's name: `:Client-Id` and `client_id` both become `clientid`."""
    return re.sub(r"[^\w]|_", "", str(name)).lower() or str(name)


def _parse_json(text: str, name: str) -> Iterator[Entry]:
    """Yield the objects in JSON text, which may be concatenated or in arrays."""
    decoder, line, counted, depth, part = json.JSONDecoder(), 1, 0, 0, 0
    at = _skip_blanks(text, 0)
    while at < len(text):
        line, counted = line + text.count("\n", counted, at), at
        if text[at] in "[]":
            depth, part = depth + (1 if text[at] == "[" else -1), part + 1
            at = _skip_blanks(text, at + 1)
            continue
        try:
            value, at = decoder.raw_decode(text, at)
        except json.JSONDecodeError as error:
            if text.startswith("'", error.pos):
                problem = f"line {error.lineno} of {name} has a Python dict"
                raise TraceError(f"{problem}: write each entry with json.dumps.") from error
            raise _truncated_error(error.lineno, name, f"JSON ({error})") from error
        except (RecursionError, ValueError) as error:
            problem = TOO_DEEP if isinstance(error, RecursionError) else TOO_LONG
            raise oversized_error(f"line {line} of {name}", problem) from None
        if not isinstance(value, dict):
            raise unknown_format_error(text, name)
        yield Entry(f"line {line} of {name}", value, part)
        at = _skip_blanks(text, at)
    if depth:
        raise _truncated_error(line, name, f"JSON (a {'[' if depth < 0 else ']'} is missing)")


def _skip_blanks(text: str, at: int) -> int:
    match = _BLANK.match(text, at)
    return match.end() if match else at


def _parse_edn(text: str, name: str) -> Iterator[Entry]:
    """Yield the maps in EDN text, which may be concatenated or in lists. Reject anything else."""
    if (lines := read_line_maps(text)) is not None:
        return (Entry(f"line {number} of {name}", fields) for number, fields in lines)
    parts = count()

    def maps(forms: Iterable[Any], part: int) -> Iterator[Entry]:
        for form in forms:
            if isinstance(form, tuple):
                yield from maps(form, next(parts))
                part = next(parts)
            elif isinstance(form, Mapping):
                yield Entry(f"line {getattr(form, 'line', 1)} of {name}", form, part)
            else:
                raise unknown_format_error(text, name)

    return maps(read_edn(text, name), next(parts))


def _parse_log(text: str, name: str) -> Iterator[Entry]:
    """The operations in a log with lines such as `INFO jepsen.util - 0 :invoke :write 3`."""
    newest = 0.0
    for number, line in enumerate(text.split("\n"), 1):
        match = _LOG.search(line)
        if match is None:
            continue
        where = f"line {number} of {name}"
        stamp = _TIMESTAMP.search(line, 0, match.start(1))
        at = parse_time(stamp[0]) if stamp else None
        if at is not None:
            if at < newest - _LATE_NS:
                raise TraceError(
                    f"{where} is older than the line above it, so the file holds several logs: "
                    "check each one separately, or check Jepsen's history.edn."
                )
            newest = max(newest, at)
        process, type_, f, rest = match.groups()
        try:
            values = list(read_edn(rest or "nil", where))
        except TraceError:
            if type_ not in ("info", "fail"):
                raise
            values = []  # the text of an exception, not a value
        fields = {
            "process": process.lstrip(":"),
            "type": type_,
            "f": f,
            "value": (*values, None)[0],
        }
        yield Entry(where, fields)


def unknown_format_error(text: str, name: str) -> TraceError:
    """Return the error for text that isn't a history in any supported format."""
    return TraceError(
        f"{name} begins with {text.strip()[:40]!r}, which is not a supported format. A history is "
        "EDN, JSON or CSV (with type, process and f, or with the times of each call and return), "
        "a Jepsen or Maelstrom log, an OpenTelemetry, Jaeger or Zipkin trace, or a saved trace."
    )


def _truncated_error(line: int, name: str, problem: str) -> TraceError:
    return TraceError(
        f"line {line} of {name} cannot be read as {problem}: "
        "check that the file is a history and is not truncated."
    )

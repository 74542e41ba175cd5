"""Read a history that another tool recorded.

In Jepsen's format, a history is a list of entries, each with a `type` (invoke, ok, fail or info), a
`process`, an `f` (the operation) and a `value`. A process runs one operation at a time. The
supported formats are:

- EDN: `{:process 0, :type :invoke, :f :write, :value 3}`, in sequence or in a list or vector,
  also as `#jepsen.history.Op{...}`;
- JSON: `{"process": 0, "type": "invoke", "f": "write", "value": 3}`, as an array or as JSON lines;
- a Jepsen or Maelstrom log, whose operations are lines that end in `0 :invoke :write 3`;
- JSON with one entry per operation and the times of its call and return (see `timed`);
- CSV with rows of either kind;
- OpenTelemetry, Jaeger or Zipkin spans (see `telemetry`);
- a clusterlab trace, from which the client operations are taken.

Entries must be in chronological order, or have times by which they can be sorted. If the reader
doesn't recognize a field that could affect the verdict, it raises an error that names the field
(see `fields`).

| model | operations |
|---|---|
| register | read, write v (with several registers, add a `key` or use `[key v]` as the value) |
| cas-register | the register operations, plus cas [old new] |
| kv | get (read), put (write), append, delete, cas, each with a key; put may have a `version` |
| mutex | acquire, release (any client may release the lock, as in Knossos) |
| set | add v (broadcast v), remove v, read |
| counter | add n (n defaults to 1), inc, dec, read |
| ids | generate, which returns an ID |

Sets, counters and mutexes may have keys too, in which case each call is wrapped in `OnKey`.
By default, a read of nil means that there was no value. With `nil_is_unknown`, the read's result is
treated as unknown, as in Knossos.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from io import TextIOWrapper
from pathlib import Path
from typing import cast

from clusterlab.core.errors import TraceError
from clusterlab.core.files.text import decode_text, open_text
from clusterlab.core.history import History, Operation
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.trace import Trace, no_garbage_collection
from clusterlab.core.trace_format import FILE_START
from clusterlab.histories.recorded.conversion import OperationConverter
from clusterlab.histories.recorded.edn import (
    TOO_DEEP,
    TOO_LONG,
    OversizedValueError,
    oversized_error,
)
from clusterlab.histories.recorded.events import (
    RequestOf,
    check_entries,
    entry_type,
    is_invocation,
    pair_events,
)
from clusterlab.histories.recorded.fields import CLIENT
from clusterlab.histories.recorded.formats import (
    Entry,
    entries_of,
    normalize_name,
    sample_of,
)
from clusterlab.histories.recorded.lookalikes import check_keywords, without_marker
from clusterlab.histories.recorded.models import MODELS, Model
from clusterlab.histories.recorded.report import Report
from clusterlab.histories.recorded.telemetry import spans_to_entries
from clusterlab.histories.recorded.timed import RawOperation, is_timed, read_timed

FIRST = 10
NEMESIS_PROCESS = "nemesis"
"""The name of the process that injects faults. Its entries are skipped."""
_NEMESIS, _CLIENT = (NEMESIS_PROCESS, f":{NEMESIS_PROCESS}"), frozenset(CLIENT)
LARGE_CHARS = 1_000_000
"""A file longer than this is loaded only if a sample from its beginning looks like a history."""
SAMPLE_CHARS = 250_000

__all__ = ["MODELS", "Model", "model_of", "read_history"]


def read_history(
    path: str | Path,
    model: str,
    *,
    nil_is_unknown: bool = False,
    ignored: Iterable[str] = (),
    empty: bool = True,
    missing: str | None = None,
    report: Report | None = None,
) -> History:
    """Read the operations in a file as calls of a model. See `checks.check_file` for details.

    `empty` means that the object initially had no value, so a read of "" may stand for a missing
    value. `report` records how the file was interpreted.
    """
    model_of(model)
    reader = Reader(str(path), ignored, report or Report(), missing=missing)
    text = reader.load(
        path,
        lambda records: OperationConverter(model, records, nil_is_unknown=False).convert_each(),
    )
    if is_trace(text):
        history = reader.trace_history(text)
    else:
        history = History(_operations(reader, text, model, nil_is_unknown, empty))
    if not history.operations:
        raise TraceError(f"{path} has no client operations: record the history again.")
    return history


def is_trace(text: str) -> bool:
    """Whether the text is a clusterlab trace."""
    return bool(re.match(r'\s*\{\s*"clusterlab_trace"', text))


def _operations(
    reader: Reader, text: str, model: str, nil_is_unknown: bool, empty: bool
) -> list[Operation]:
    with reader.reading():
        records = reader.records(reader.split(text))
        if not records:
            return []
        return OperationConverter(model, records, nil_is_unknown=nil_is_unknown).operations(
            empty=empty, knows_missing=reader.missing is not None
        )


def _require_utf8(text: str) -> str:
    """Return text that was read with `surrogateescape`, or raise the error that names its line."""
    if text.isascii() or not re.search(r"[\udc80-\udcff]", text):
        return text
    return decode_text(text.encode(errors="surrogateescape"))


class Reader:
    """Reads a history up to the point where the meaning of its values depends on the check.

    Every check uses this class, so a file's clients, order and outcomes mean the same to all.

    Args:
        name: The name of the history, for error messages.
        ignored: The names of fields that are irrelevant to the verdict.
        report: Records how the history was interpreted.
        request_of: Given if the operations are transactions. See `pair_events`.
        missing: The text that a table has in place of a missing value.
    """

    def __init__(
        self,
        name: str,
        ignored: Iterable[str],
        report: Report,
        request_of: RequestOf | None = None,
        missing: str | None = None,
    ) -> None:
        self.missing = missing
        self.name = name
        self.report = report
        self._ignored = {normalize_name(field) for field in ignored}
        self._request_of = request_of

    def load(self, path: str | Path, check_sample: Callable[[list[RawOperation]], object]) -> str:
        """Return the text of a file. If a large file isn't a history, reject it before loading it.

        `check_sample` raises an error unless it understands the first operations.
        """
        try:
            with open_text(path, "surrogateescape", unlimited_start=FILE_START) as file:
                cast("TextIOWrapper", file).reconfigure(newline="")  # a cell may contain "\r"
                head = file.read(LARGE_CHARS)
                if head.startswith("PK\x03\x04"):
                    raise TraceError(
                        f"{path} is a zip file or a workbook: unpack it, or save it as CSV."
                    )
                if len(head) < LARGE_CHARS:
                    return _require_utf8(head)
                if not is_trace(head):
                    file.seek(0)
                    sampler = Reader(
                        self.name, self._ignored, Report(), self._request_of, self.missing
                    )
                    sampler._check_sample(sample_of(file, SAMPLE_CHARS), check_sample)
                file.seek(0)
                return _require_utf8(file.read())
        except OSError as error:
            raise TraceError(f"cannot read {path}: {error}. Name a file with a history.") from error
        except UnicodeDecodeError as error:
            raise TraceError(f"cannot read {path}: {error}.") from error

    def _check_sample(self, sample: str, check: Callable[[list[RawOperation]], object]) -> None:
        with self.reading():
            entries = self._client_entries(self.split(sample))
            if not entries:
                raise TraceError(
                    f"{self.name} is large, and its beginning has no complete operation: "
                    "check that the file is a history."
                )
            transactions = self._request_of is not None
            if _are_timed(entries):
                check(read_timed(entries, self._ignored, transactions=transactions))
            else:
                check_entries(entries, transactions=transactions)

    def trace_history(self, text: str) -> History:
        """Return the client operations of a clusterlab trace."""
        self.report.real_time, self.report.has_time_unit = "the times of the trace's events", True
        return History.of(Trace.parse(text.split("\n"), name=self.name))

    def split(self, text: str) -> Sequence[Entry]:
        """Split text in any supported format into entries."""
        entries = entries_of(text, self.name, self.report)
        if self.report.is_edn and '"' in text:
            check_keywords([entry for entry in entries if not _is_nemesis(entry)], self._ignored)
        if self.missing:
            entries = [without_marker(entry, self.missing.strip()) for entry in entries]
        return spans_to_entries(entries, self.name, self.report)

    def records(self, everything: Sequence[Entry]) -> list[RawOperation]:
        """Return the client operations that the entries describe."""
        entries = self._client_entries(everything)
        if not entries:
            return []
        _check_one_run(entries)
        if _are_timed(entries):
            return read_timed(entries, self._ignored, transactions=self._request_of is not None)
        return pair_events(entries, self._request_of)

    def _client_entries(self, everything: Sequence[Entry]) -> list[Entry]:
        """Return the entries that describe client operations, without the ignored fields."""
        described = _without_settings(everything)
        if len(described) < len(everything):
            self.report.remarks["Skipped the first entry, which describes the run"] = 1
        entries = []
        for entry in described:
            if _is_nemesis(entry):
                self.report.remarks["Skipped an entry of the nemesis"] += 1
            elif self._ignored:
                fields = dict(entry.fields)
                removed = {field: fields.pop(field) for field in self._ignored if field in fields}
                entries.append(entry.with_fields(fields, self.report, removed))
            else:
                entry.report = self.report
                entries.append(entry)
        return entries

    @contextmanager
    def reading(self) -> Iterator[None]:
        """Report oversized values that aren't caught with a line number elsewhere, such as times.

        Also spell an error's field names as the file does, and keep the garbage collector from
        repeatedly scanning millions of live objects.
        """
        try:
            with no_garbage_collection():
                yield
        except RecursionError:
            raise oversized_error(self.name, TOO_DEEP) from None
        except OverflowError:
            raise oversized_error(self.name, TOO_LONG) from None
        except OversizedValueError as error:
            raise oversized_error(self.name, str(error)) from None
        except TraceError as error:
            error.args = (self.report.respelled(str(error)),)
            raise


def _are_timed(entries: Sequence[Entry]) -> bool:
    """Whether each entry is a whole operation.

    The first entry may lack a time even if the other entries have times.
    """
    return not is_invocation(entries[0]) and any(map(is_timed, entries[:FIRST]))


def model_of(name: str) -> Model:
    """Look up a model by name. Raise ScenarioError with a suggestion if the name is unknown."""
    check_name(name, MODELS, "model")
    return MODELS[name]


def _without_settings(entries: Sequence[Entry]) -> Sequence[Entry]:
    """Return the entries, omitting the first entry if it only describes the run."""
    if len(entries) < 2 or not _describes_the_run(entries[0], entries[1]):
        return entries
    before = entries[0].fields.get("initial", entries[0].fields.get("init"))
    if before is not None:
        detail = f"gives the initial value {before!r}"
        raise entries[0].error(detail, "pass it with --initial, and remove it from the file")
    return entries[1:]


def _describes_the_run(first: Entry, second: Entry) -> bool:
    clients, fields = {"process", "client", "clientid"}, first.fields
    is_operation = (
        not fields.keys().isdisjoint((*clients, "f", "op"))
        or (entry_type(fields) is not None and not _CLIENT.isdisjoint(fields))
        or any(isinstance(fields.get(name), (list, tuple)) for name in ("value", "ops", "txn"))
        or is_timed(first)
    )
    if is_operation:
        return False
    return (
        not clients.isdisjoint(second.fields) or bool(entry_type(second.fields)) or is_timed(second)
    )


def _is_nemesis(entry: Entry) -> bool:
    for name in _CLIENT.intersection(entry.fields):  # noqa: SIM110 - faster than any()
        if entry.fields[name] in _NEMESIS:
            return True
    return False


def _check_one_run(entries: list[Entry]) -> None:
    """Raise TraceError if a file holds several runs, because each run starts from scratch."""
    names = set[str]().union(*(entry.fields for entry in entries))
    for name in ("run", "runid", "test", "testid", "seed"):
        if name not in names:
            continue
        runs = {str(entry.fields[name]) for entry in entries if entry.fields.get(name) is not None}
        if len(runs) > 1:
            listed = ", ".join(sorted(runs)[:3])
            advice = f"check each run separately, or, if they share one object, add --ignore {name}"
            raise entries[0].error(f"belongs to one of several runs (`{name}`: {listed})", advice)

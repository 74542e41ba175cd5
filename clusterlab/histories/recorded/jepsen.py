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
(see `told`).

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
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from clusterlab.core.errors import TraceError
from clusterlab.core.history import History, Operation
from clusterlab.core.names import check_name
from clusterlab.core.texts import open_text
from clusterlab.core.trace import Trace
from clusterlab.histories.recorded.conversion import Words
from clusterlab.histories.recorded.edn import TOO_DEEP, TOO_LONG, OversizedValueError, oversized
from clusterlab.histories.recorded.events import begins, check_entries, events
from clusterlab.histories.recorded.forms import Entry, entries_of, plain_name, sample_of
from clusterlab.histories.recorded.report import Report
from clusterlab.histories.recorded.telemetry import without_spans
from clusterlab.histories.recorded.timed import is_timed, recorded
from clusterlab.histories.recorded.told import CLIENT
from clusterlab.histories.recorded.words import MODELS, Model

FIRST = 10
SKIPPED = "nemesis"
"""The name of the process that injects faults. Its entries are skipped."""
LARGE_CHARS = 1_000_000
"""A file longer than this is loaded only if a sample from its beginning looks like a history."""
SAMPLE_CHARS = 250_000

__all__ = ["MODELS", "Model", "model_of", "parse_history", "read_history"]


def read_history(
    path: str | Path,
    model: str,
    *,
    nil_is_unknown: bool = False,
    ignored: Iterable[str] = (),
    empty: bool = True,
    report: Report | None = None,
) -> History:
    """Read the operations in a file as calls of a model. See `judging.judge_file` for details.

    `empty` means that the object initially had no value, so a read of "" may stand for a missing
    value. `report` records how the file was interpreted.
    """
    ignored = tuple(ignored)
    try:
        text = _load(path, model, ignored)
    except OSError as error:
        raise TraceError(f"cannot read {path}: {error}. Name a file with a history.") from error
    if is_trace(text):
        history = History.of(Trace.parse(text.split("\n"), name=str(path)))
    else:
        operations = parse_history(
            text, model, name=str(path), nil_is_unknown=nil_is_unknown, ignored=ignored,
            empty=empty, report=report,
        )  # fmt: skip
        history = History(operations)
    if not history.operations:
        raise TraceError(f"{path} has no client operations: record the history again.")
    return history


def _load(path: str | Path, model: str, ignored: Iterable[str]) -> str:
    """Return the text of a file. If a large file isn't a history, reject it before loading it."""
    with open_text(path, "backslashreplace") as file:
        head = file.read(LARGE_CHARS)
        if head.startswith("PK\x03\x04"):
            raise TraceError(f"{path} is a zip file or a workbook: unpack it, or save it as CSV.")
        if len(head) < LARGE_CHARS:
            return head
        if not is_trace(head):
            file.seek(0)
            _check_sample(sample_of(file, SAMPLE_CHARS), model, str(path), ignored)
        file.seek(0)
        return file.read()


def is_trace(text: str) -> bool:
    """Whether the text is a clusterlab trace."""
    return bool(re.match(r'\s*\{\s*"clusterlab_trace"', text))


def _check_sample(sample: str, model: str, name: str, ignored: Iterable[str]) -> None:
    """Raise TraceError unless each entry of the sample is understood."""
    model_of(model)
    without = {plain_name(field) for field in ignored}
    with _refusing_oversized_values(name):
        entries = _entries(sample, name, without, Report())
        if not entries:
            raise TraceError(
                f"{name} is large, and its beginning has no complete operation: "
                "check that the file is a history."
            )
        if _are_timed(entries):
            Words(model, recorded(entries, without), nil_is_unknown=False).convert_each()
        else:
            check_entries(entries)


def parse_history(
    text: str,
    model: str,
    *,
    name: str = "the history",
    nil_is_unknown: bool = False,
    ignored: Iterable[str] = (),
    empty: bool = True,
    report: Report | None = None,
) -> list[Operation]:
    """Parse the operations in a string as calls of a model. See `read_history`.

    >>> text = "{:process 0 :type :invoke :f :read :value nil} {:process 0 :type :ok :f :read}"
    >>> [str(operation) for operation in parse_history(text, "register")]
    ['0 Read() returned None (0.0 to 1.0 ms)']
    """
    model_of(model)
    without = {plain_name(field) for field in ignored}
    with _refusing_oversized_values(name):
        entries = _entries(text, name, without, report or Report())
        if not entries:
            return []
        _check_one_run(entries)
        records = recorded(entries, without) if _are_timed(entries) else events(entries)
        if not records:
            return []
        return Words(model, records, nil_is_unknown=nil_is_unknown).operations(empty=empty)


@contextmanager
def _refusing_oversized_values(name: str) -> Iterator[None]:
    """Report oversized values that aren't caught with a line number elsewhere, such as times."""
    try:
        yield
    except RecursionError:
        raise oversized(name, TOO_DEEP) from None
    except OverflowError:
        raise oversized(name, TOO_LONG) from None
    except OversizedValueError as error:
        raise oversized(name, str(error)) from None


def _entries(text: str, name: str, ignored: set[str], report: Report) -> list[Entry]:
    """The entries that describe client operations, without the ignored fields."""
    everything = without_spans(entries_of(text, name), name, report)
    described = _without_settings(everything)
    if len(described) < len(everything):
        report.remarks["Skipped the first entry, which describes the run"] = 1
    entries = []
    for entry in described:
        if _is_nemesis(entry):
            report.remarks["Skipped an entry of the nemesis"] += 1
            continue
        says = dict(entry.says)
        removed = {field: says.pop(field) for field in ignored if field in says}
        entries.append(entry.with_fields(says, report, removed))
    return entries


def _are_timed(entries: Sequence[Entry]) -> bool:
    """Whether each entry is a whole operation.

    The first entry may lack a time even if the other entries have times.
    """
    return any(map(is_timed, entries[:FIRST])) and not begins(entries[0])


def model_of(name: str) -> Model:
    """Look up a model by name. Raise ScenarioError with a suggestion if the name is unknown."""
    check_name(name, MODELS, "model")
    return MODELS[name]


def _without_settings(entries: Sequence[Entry]) -> Sequence[Entry]:
    """Return the entries, omitting the first entry if it only describes the run."""
    if len(entries) < 2 or not _describes_the_run(entries[0], entries[1]):
        return entries
    before = entries[0].says.get("initial", entries[0].says.get("init"))
    if before is not None:
        told = f"gives the initial value {before!r}"
        raise entries[0].wrong(told, "pass it with --initial, and remove it from the file")
    return entries[1:]


def _describes_the_run(first: Entry, second: Entry) -> bool:
    clients = {"process", "client", "clientid"}
    operation = {*clients, "f", "op"}
    return (
        not is_timed(first)
        and (is_timed(second) or not clients.isdisjoint(second.says))
        and operation.isdisjoint(first.says)
    )


def _is_nemesis(entry: Entry) -> bool:
    names = entry.says.keys() & CLIENT
    return any(entry.says[name] in (SKIPPED, f":{SKIPPED}") for name in names)


def _check_one_run(entries: list[Entry]) -> None:
    """Raise TraceError if a file holds several runs, because each run starts from scratch."""
    for name in ("run", "runid", "test", "testid", "seed"):
        runs = {str(entry.says[name]) for entry in entries if entry.says.get(name) is not None}
        if len(runs) > 1:
            told = ", ".join(sorted(runs)[:3])
            mend = f"check each run separately, or, if they share one object, add --ignore {name}"
            raise entries[0].wrong(f"belongs to one of several runs (`{name}`: {told})", mend)

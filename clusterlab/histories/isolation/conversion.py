"""Convert recorded operations, or the operations of a run, to transactions.

`clusterlab.histories.recorded` finds the clients, the order and the outcomes, as it does for every
other check. This module interprets only the lists of reads and writes.
"""

import math
import re
import reprlib
from collections.abc import Hashable, Iterable, Mapping, Sequence
from functools import lru_cache
from pathlib import Path
from typing import Any

from clusterlab.core.errors import TraceError
from clusterlab.core.history import History
from clusterlab.core.spec import Txn
from clusterlab.histories.isolation.transactions import Op, Transaction
from clusterlab.histories.recorded.chronology import OWN_PROCESS
from clusterlab.histories.recorded.edn import Keyword
from clusterlab.histories.recorded.fields import (
    KEY,
    OPERATION,
    RESULT,
    STATUS,
    SUCCEEDED,
    VALUE,
    Fields,
)
from clusterlab.histories.recorded.formats import Entry, normalize_name, normalized
from clusterlab.histories.recorded.lookalikes import check_key_types
from clusterlab.histories.recorded.models import TRANSACTION_OPERATIONS
from clusterlab.histories.recorded.normalization import values_by_text
from clusterlab.histories.recorded.plausibility import (
    check_outcomes,
    denies_success,
    stated_outcome,
)
from clusterlab.histories.recorded.reader import Reader, is_trace
from clusterlab.histories.recorded.report import Report
from clusterlab.histories.recorded.tables import parse_collection
from clusterlab.histories.recorded.timed import ANONYMOUS_PREFIX, RawOperation

_LIST_FIELDS = ("ops", "operations", "txn", "transaction", "mops", "op", "operation")
"""Names of fields that hold the operations if their value is a list, not a name or an ID."""
_REQUEST = (*VALUE, *_LIST_FIELDS)
_RESPONSE = (*RESULT, *_REQUEST)
_USUAL_FIELDS = frozenset(("value", "index", "name"))
_SIGNIFICANT = frozenset((*RESULT, "key", "txn", "ops", "initial"))
"""Fields that could change the meaning of an entry if the reader had no use for them."""
_IDS = frozenset(("txn", "txnid", "txid", "xid", "tid", "transaction", "transactionid"))
_SCALARS = frozenset((int, str, Keyword, float))
_EXAMPLE = '["r", key, result], ["append", key, value] or ["w", key, value]'


def from_file(path: str | Path, ignored: Iterable[str], report: Report) -> list[Transaction]:
    """Read the transactions in a file, in order of invocation."""
    reader = Reader(str(path), ignored, report, _request_of)
    text = reader.load(path, _from_records)
    if is_trace(text):
        return from_history(reader.trace_history(text), report)
    with reader.reading():
        return _from_records(reader.records(reader.split(text)))


def from_dicts(dicts: Iterable[Mapping[str, Any]], report: Report) -> list[Transaction]:
    """Read transactions from dicts, which mean the same as the entries of a file."""
    entries = []
    for number, fields in enumerate(dicts, 1):
        if not isinstance(fields, (dict, Mapping)):
            raise TraceError(
                f"entry {number} is {reprlib.repr(fields)}: use a dict with `type`, `process` and "
                "`value`."
            )
        entries.append(normalized(Entry(f"entry {number}", fields)))
    reader = Reader("the history", (), report, _request_of)
    with reader.reading():
        return _from_records(reader.records(entries))


def from_history(history: History, report: Report) -> list[Transaction]:
    """Convert the `Txn` operations of a run."""
    events = []
    for number, op in enumerate(history, 1):
        where = f"operation {number}"
        if not isinstance(op.call, Txn):
            raise TraceError(
                f"{where} is {op.call!r}, which is not a transaction: clients must invoke Txn(ops)."
            )
        txn = Transaction(f"T{number}", op.client, _parse_ops(op.call.ops, where), where, 0)
        events.append(((op.invoked_ms, op.invoke_seq), False, txn))
        if op.returned_ms is not None:
            txn.outcome = op.outcome
            if op.outcome == "ok":
                txn.ops = _completed_ops(txn.ops, _parse_ops(op.value, where), where, where)
                at = (op.returned_ms, op.invoke_seq if op.return_seq is None else op.return_seq)
                events.append((at, True, txn))
    events.sort(key=lambda event: event[0])
    for position, (_, is_end, txn) in enumerate(events):
        if is_end:
            txn.end = position
        else:
            txn.start = position
    transactions = [txn for _, is_end, txn in events if not is_end]
    _check_no_overlap(((txn, txn.start, txn.end) for txn in transactions), report)
    return transactions


def _from_records(records: Sequence[RawOperation]) -> list[Transaction]:
    if not records:
        return []
    report = records[0].request.entry.report
    strict = any(record.type is None for record in records)
    if strict:
        check_outcomes(records)
    records = sorted(records, key=lambda record: record.begin[0])
    is_indexed = ("index", "order") in report.fields
    transactions = [
        _transaction(record, f"T{number}", strict=strict, is_indexed=is_indexed)
        for number, record in enumerate(records, 1)
    ]
    if not records[0].is_paired:
        spans = (
            (txn, record.begin[1], record.end[1] if record.end else math.inf)
            for txn, record in zip(transactions, records, strict=True)
        )
        _check_no_overlap(spans, report)
    _normalize_values(transactions, report, empty_is_nil=strict)
    return transactions


def _transaction(record: RawOperation, name: str, *, strict: bool, is_indexed: bool) -> Transaction:
    """Convert one record. With `strict`, every field must be recognized."""
    request, response = record.request, record.response
    first, last = request.entry, (response or request).entry
    txn = Transaction(name, _process(record), (), last.where, record.begin[0])
    requested = _take_ops(request, _REQUEST)
    returned = _take_ops(response, _RESPONSE) if response else None
    is_usual = (
        not strict
        and _has_only_usual_fields(request)
        and (response is None or _has_only_usual_fields(response))
    )
    if response is not None:
        txn.outcome = (
            (record.type or "info") if is_usual else _outcome(record, response, strict=strict)
        )
    if requested is None and (returned is None or record.is_paired):
        raise _not_a_transaction_error(request.take(*_REQUEST), first.where)
    is_unreported = txn.outcome == "ok" and record.is_paired and returned is None
    if response and is_unreported:  # only a transaction without reads has nothing to report
        value = response.take(*_RESPONSE)
        if value is not None or any(op[0] == "r" for op in requested or ()):
            raise _not_a_transaction_error(value, last.where)
    txn.ops = requested or ()
    if returned is not None:
        if requested is not None:
            _completed_ops(requested, returned, first.where, last.where)
        if txn.outcome == "ok" or requested is None:
            txn.ops = returned
    if txn.outcome == "ok" and record.end is not None:
        txn.end = record.end[0]
    given_name = last.fields.get("name", first.fields.get("name"))
    if given_name is not None:
        txn.name = str(given_name)[:30]
    elif is_indexed:
        txn.name = f"T{last.fields['index']}"
    if not is_usual:
        for fields in (request, response) if response else (request,):
            _check_other_fields(record, fields, strict=strict)
    return txn


def _process(record: RawOperation) -> Any:
    entry = record.request.entry
    if record.client.startswith(ANONYMOUS_PREFIX):
        entry.report.lacks_process_order(f"{entry.where} has no process: add one to each entry.")
        return None
    return _number_or_name(record.client)


@lru_cache(maxsize=4096)
def _number_or_name(client: str) -> int | str:
    return int(client) if re.fullmatch(r"0|[1-9][0-9]{0,18}", client) else client


def _has_only_usual_fields(fields: Fields) -> bool:
    """Whether only fields remain that say nothing about the outcome."""
    return not fields.layers or fields.layers[0].keys() <= _USUAL_FIELDS


def _outcome(record: RawOperation, response: Fields, *, strict: bool) -> str:
    if record.type in ("fail", "info"):
        return record.type
    status = stated_outcome(record, response, strict=strict)
    if record.end is None:
        if status == "ok":
            advice = "add its return time, or give it the outcome info"
            raise response.entry.error("succeeded but has no return time", advice)
        return "info"
    if status == "absent":
        raise response.entry.error(
            "is a transaction that found no key", "use the outcome ok or fail"
        )
    if status is None and record.type is None:
        response.entry.report.meanings["a transaction that returned without an outcome = ok"] = None
    return "fail" if status == "unmatched" else status or "ok"


def _check_other_fields(record: RawOperation, fields: Fields, *, strict: bool) -> None:
    """Refuse a remaining or ignored field that could affect the verdict, and report the others."""
    entry = fields.entry
    for name, value in entry.ignored.items():
        entry.report.unused.add(name)
        has_outcome = not entry.fields.keys().isdisjoint((*STATUS, *SUCCEEDED))
        is_outcome = denies_success(name, value) and not has_outcome
        is_result = name in RESULT and isinstance(value, (list, tuple)) and not record.is_paired
        if record.type is None and (is_outcome or is_result):
            problem = f"has its {'outcome' if is_outcome else 'result'} in `{name}`"
            raise entry.error(
                f"{problem}, so the verdict depends on that field", f"remove --ignore {name}"
            )
    for layer in fields.layers:
        for name in _USUAL_FIELDS:
            layer.pop(name, None)
    for name, value in fields.remaining():
        is_id = name in _IDS and type(value) in _SCALARS
        if strict and not is_id and record.type not in ("fail", "info"):
            advice = "if it isn't a list of operations or an outcome, add"
            raise fields.error(name, value, "is not understood", advice)
        if name in _SIGNIFICANT and not is_id and record.type == "ok":
            raise entry.error(
                f"has the field `{name}`, which could change its meaning",
                f"remove it, or add --ignore {name} if it is irrelevant",
            )
    fields.report_unused()


def _check_no_overlap(spans: Iterable[tuple[Transaction, float, float]], report: Report) -> None:
    """Record it if a process starts a transaction before its previous one has committed."""
    last_commit: dict[Any, float] = {}
    for txn, start, end in spans:
        if txn.process is not None and start < last_commit.get(txn.process, start):
            report.lacks_process_order(
                f"{txn.where} starts while the previous operation of its process is still open: "
                f"{OWN_PROCESS}."
            )
            report.remarks["A process has several transactions open at the same time"] = 1
        if txn.outcome == "ok":
            last_commit[txn.process] = end


# --- the operations of one transaction ---


def _request_of(fields: Mapping[str, Any], where: str) -> Hashable | None:
    """Return an entry's operations without the results of its reads, or None if it has none."""
    ops = _take_ops(Fields(Entry(where, fields), dict(fields)), _RESPONSE)
    return None if ops is None else tuple(op[:2] if op[0] == "r" else op for op in ops)


def _take_ops(fields: Fields, names: Sequence[str]) -> tuple[Op, ...] | None:
    """Remove and parse the first field that holds a list. Return None if there is none."""
    for layer in fields.layers:
        if layer.keys() <= _USUAL_FIELDS and type(layer.get("value")) is list:
            return _parse_ops(layer.pop("value"), fields.entry.where)
        for name in names:
            value = layer.get(name)
            if isinstance(value, str) and value.startswith(("[", "(")):
                value = parse_collection(value, fields.entry.where)  # as in a span's attribute
            if isinstance(value, (list, tuple)):
                del layer[name]
                fields.entry.report.fields[name, "transaction"] = None
                return _parse_ops(value, fields.entry.where)
    return None


def _completed_ops(
    invoked: tuple[Op, ...], completed: tuple[Op, ...], began: str, ended: str
) -> tuple[Op, ...]:
    """Return the completed operations. Refuse them unless only the results of reads changed."""
    if len(invoked) == len(completed):
        for before, after in zip(invoked, completed, strict=True):
            if before != after and (before[0] != "r" or before[:2] != after[:2]):
                break
        else:
            return completed
    raise TraceError(
        f"{ended} doesn't have the same operations as its invocation in {began}: only the results "
        "of reads may differ."
    )


def _parse_ops(value: Any, where: str) -> tuple[Op, ...]:
    if not isinstance(value, (list, tuple)):
        raise _not_a_transaction_error(value, where)
    ops = []
    for item in value:
        op = item if isinstance(item, (list, tuple)) else _op_from_map(item)
        f = None
        if 2 <= len(op) <= 3 and isinstance(op[0], str):
            f = TRANSACTION_OPERATIONS.get(op[0]) or TRANSACTION_OPERATIONS.get(
                normalize_name(op[0])
            )
        if f is None:
            raise TraceError(
                f"{where} has the unsupported operation {reprlib.repr(item)}: each operation of a "
                f"transaction must be {_EXAMPLE}."
            )
        key, argument = op[1], op[2] if len(op) == 3 else None
        if type(key) not in _SCALARS:
            key = _parse_list(key, op, where)
        if type(argument) not in _SCALARS and (argument is not None or f != "r"):
            argument = _parse_list(argument if f == "r" else None, op, where)
        ops.append((f, key, argument))
    return tuple(ops)


def _not_a_transaction_error(value: Any, where: str) -> TraceError:
    return TraceError(
        f"{where} has the value {reprlib.repr(value)}, which is not a transaction: the value must "
        f"be a list of operations, each {_EXAMPLE}."
    )


def _op_from_map(mapping: Any) -> tuple[Any, ...]:
    """Convert a map such as {"op": "read", "key": "x", "value": 1}. Return () for anything else."""
    if isinstance(mapping, frozenset) and all(type(p) is tuple and len(p) == 2 for p in mapping):
        mapping = dict(mapping)  # a map in a CSV cell
    if not isinstance(mapping, Mapping):
        return ()
    fields = {normalize_name(name): value for name, value in mapping.items() if value is not None}
    op = tuple(
        next((fields.pop(name) for name in names if name in fields), None)
        for names in (OPERATION, KEY, (*RESULT, *VALUE))
    )
    return () if fields else op


def _parse_list(value: Any, op: Any, where: str) -> tuple[Any, ...]:
    # Booleans are refused because Python considers 1 and True equal.
    if isinstance(value, (list, tuple)) and _SCALARS.issuperset(map(type, value)):
        return tuple(value)
    raise TraceError(
        f"{where} has an unsupported key or value in {reprlib.repr(op)}: use numbers or strings. "
        "A read may also return nil or a list."
    )


def _normalize_values(
    transactions: Sequence[Transaction], report: Report, *, empty_is_nil: bool
) -> None:
    """Match `5` with `"5"` in results, by the same rules as for other histories."""
    check_key_types((key, txn.where) for txn in transactions for _, key, _ in txn.ops)
    written, read = set[Any](), set[Any]()
    for txn in transactions:
        for f, _, value in txn.ops:
            if type(value) is tuple:
                read.update(value)
            else:
                (read if f == "r" else written).add(value)
    by_text = values_by_text(written) or {}
    renamed = {
        value: by_text[str(value)] for value in read - written - {None} if str(value) in by_text
    }
    if empty_is_nil and "" in read - written:
        report.meanings["an empty string = no value"] = renamed[""] = None
    if not renamed:
        return

    def unified(f: str, key: Any, value: Any) -> Op:
        if f == "r":
            is_list = type(value) is tuple
            value = (
                tuple(renamed.get(v, v) for v in value) if is_list else renamed.get(value, value)
            )
        return f, key, value

    for txn in transactions:
        txn.ops = tuple(unified(*op) for op in txn.ops)

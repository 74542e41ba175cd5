"""Validate a transactional history, and pair each invocation with its completion."""

import math
import reprlib
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, TypeAlias

from clusterlab.core.errors import TraceError
from clusterlab.core.history import History
from clusterlab.core.spec import Txn
from clusterlab.histories.recorded.edn import Keyword
from clusterlab.histories.recorded.report import Report

Op: TypeAlias = tuple[str, Any, Any]
"""One operation of a transaction: ("r", key, result), ("append", key, value) or ("w", ...)."""
Located: TypeAlias = tuple[str, Mapping[str, Any]]
"""An entry in Jepsen's format, preceded by its location, such as `line 3 of history.edn`."""

MAX_OPEN = 1_000
"""The maximum number of transactions that one process may have open at the same time."""
_FUNCTIONS = {"r": "r", "read": "r", "w": "w", "write": "w", "append": "append"}
_SCALARS = frozenset((int, str, Keyword))
_FIELDS = frozenset(("type", "process", "value", "f", "index", "time", "name"))
_SIGNIFICANT = frozenset((
    "status", "outcome", "ok", "success", "committed", "aborted", "rolledback", "result", "output",
    "key", "txn", "ops", "client", "session", "timestamp", "start", "end", "run", "initial",
))  # fmt: skip
"""Fields that the checker doesn't interpret, but that could change the meaning of an entry."""
_EXAMPLE = '["r", key, result], ["append", key, value] or ["w", key, value]'


@dataclass(slots=True, eq=False)
class Transaction:
    """One transaction. Its reads have results only if its outcome is `ok`."""

    name: str
    process: Any
    ops: tuple[Op, ...]
    where: str
    start: float
    """The position of the invocation in the history."""
    end: float = math.inf
    """The position of the completion. It is infinite unless the outcome is `ok`."""
    outcome: str = "info"

    def describe_ops(self) -> list[str]:
        """Describe each operation in a few words."""
        results = self.outcome == "ok"
        forms = {
            "r": "read {0} = {1}" if results else "read {0}",
            "w": "write {0} = {1}",
            "append": "append {1} to {0}",
        }
        return [forms[f].format(key_text(key), value_text(value)) for f, key, value in self.ops]


@dataclass
class Transactions:
    """A validated history."""

    items: list[Transaction] = field(default_factory=list)
    no_process_order: str = ""
    """Why the order of each process's transactions is unknown, or "" if it is known."""
    no_realtime_order: str = ""
    """Why the real-time order is unknown, or "" if it is known."""


def value_text(value: Any) -> str:
    """Format a value. A long list is shortened to its last elements."""
    if isinstance(value, tuple):
        shown = [value_text(element) for element in value[-6:]]
        return f"[{'... ' if len(value) > 6 else ''}{' '.join(shown)}]"
    return "nil" if value is None else reprlib.repr(str(value) if isinstance(value, str) else value)


def key_text(key: Any) -> str:
    """Format a key, as in `x` or `key 3`."""
    is_word = isinstance(key, str) and key.isidentifier() and len(key) <= 30
    return str(key) if is_word else f"key {value_text(key)}"


def entries_of_history(history: History) -> Iterator[Located]:
    """Convert the `Txn` operations of a run to entries."""
    events = []
    for number, op in enumerate(history, 1):
        where = f"operation {number}"
        if not isinstance(op.call, Txn):
            raise TraceError(
                f"{where} is {op.call!r}, which is not a transaction: clients must invoke Txn(ops)."
            )
        common = {"process": op.client, "name": f"T{number}"}
        invocation = {**common, "type": "invoke", "value": op.call.ops}
        events.append(((op.invoked_ms, op.invoke_seq), where, invocation))
        if op.returned_ms is not None:
            value = op.value if op.outcome == "ok" else op.call.ops
            at = (op.returned_ms, op.invoke_seq if op.return_seq is None else op.return_seq)
            events.append((at, where, {**common, "type": op.outcome, "value": value}))
    events.sort(key=lambda event: event[0])
    return ((where, entry) for _, where, entry in events)


def pair_entries(entries: Iterable[Located], report: Report) -> Transactions:
    """Build transactions from entries. Raise TraceError at the first entry that is malformed."""
    pairing = _Pairing(report)
    for position, (where, entry) in enumerate(entries):
        if not isinstance(entry, (dict, Mapping)):
            raise TraceError(
                f"{where} is {reprlib.repr(entry)}: use a dict with `type`, `process` and `value`."
            )
        if entry.get("process") in ("nemesis", ":nemesis"):
            report.remarks["Skipped an entry of the nemesis"] += 1
        else:
            pairing.add(position, where, entry)
    return pairing.finish()


class _Pairing:
    def __init__(self, report: Report) -> None:
        self.report = report
        self.history = Transactions()
        self.open: dict[Any, list[Transaction]] = {}
        self.has_invocations: bool | None = None
        self.index = self.time = -math.inf

    def add(self, position: int, where: str, entry: Mapping[str, Any]) -> None:
        """Add an invocation or a completion."""
        kind, process = entry.get("type"), entry.get("process")
        if kind not in ("invoke", "ok", "fail", "info"):
            problem = "has no type" if kind is None else f"has the type {reprlib.repr(kind)}"
            raise TraceError(f"{where} {problem}: give it the type invoke, ok, fail or info.")
        if not entry.keys() <= _FIELDS:
            self._check_other_fields(where, entry)
        if process is None:
            self.history.no_process_order = self.history.no_process_order or (
                f"{where} has no process: add one to each entry"
            )
        elif type(process) not in _SCALARS:
            raise TraceError(f"{where} has an invalid process: use an integer or a string.")
        self._check_order(where, entry)
        if self.has_invocations is None:
            self.has_invocations = kind == "invoke"
        value = entry.get("value")
        may_omit_value = kind in ("fail", "info") and self.has_invocations
        ops = None if value is None and may_omit_value else _parse_ops(value, where)
        if kind == "invoke" or not self.has_invocations:
            if kind == "invoke" and not self.has_invocations:
                raise TraceError(
                    f"{self.history.items[0].where} completes a transaction that was never "
                    "invoked: check that the beginning of the history isn't missing."
                )
            name = f"T{len(self.history.items) + 1}"
            txn = Transaction(name, process, ops or (), where, position)
            self.history.items.append(txn)
        else:
            txn = self._take_invocation(where, process, ops)
        if kind == "invoke":
            self._open(txn)
        else:
            txn.outcome, txn.where = str(kind), where
        if kind == "ok":
            txn.ops, txn.end = ops or (), position
        if "name" in entry:
            txn.name = str(entry["name"])[:30]
        elif entry.get("index") is not None:
            txn.name = f"T{entry['index']}"

    def _check_other_fields(self, where: str, entry: Mapping[str, Any]) -> None:
        for name in sorted(entry.keys() - _FIELDS, key=str):
            is_contradiction = name in ("error", "exception") and entry["type"] == "ok"
            if name in _SIGNIFICANT or (is_contradiction and entry[name]):
                raise TraceError(
                    f"{where} has the field `{name}`, which could change its meaning: use only "
                    f"`type`, `process` and `value`, or add --ignore {name} if it is irrelevant."
                )
            self.report.unused.add(str(name))

    def _check_order(self, where: str, entry: Mapping[str, Any]) -> None:
        index, time = entry.get("index"), entry.get("time")
        if index is not None:
            if type(index) is not int or index <= self.index:
                raise TraceError(
                    f"{where} has the index {reprlib.repr(index)}, but indexes must be increasing "
                    "integers: sort the entries, and check each run separately."
                )
            self.index = index
        elif time is not None:
            if not isinstance(time, (int, float)) or time < self.time:
                self.history.no_realtime_order = self.history.no_realtime_order or (
                    f"the time in {where} is out of order or isn't a number: sort the entries by "
                    "time, and number them in a field `index`"
                )
            else:
                self.time = time

    def _open(self, txn: Transaction) -> None:
        waiting = self.open.setdefault(txn.process, [])
        if waiting and not self.history.no_process_order:
            self.history.no_process_order = (
                f"{txn.where} starts a transaction while its process has another one open: give "
                "each client its own process ID"
            )
            self.report.remarks["A process has several transactions open at the same time"] = 1
        if len(waiting) >= MAX_OPEN:
            raise TraceError(
                f"{txn.where} starts a transaction while its process has {MAX_OPEN:,} others open: "
                "give each client its own process ID."
            )
        waiting.append(txn)

    def _take_invocation(self, where: str, process: Any, ops: tuple[Op, ...] | None) -> Transaction:
        waiting = self.open.get(process)
        if not waiting:
            raise TraceError(
                f"{where} completes a transaction that its process hasn't invoked: check that no "
                "entry is missing or repeated."
            )
        matches = [txn for txn in waiting if ops is None or _is_same_request(txn.ops, ops)]
        if not matches:
            raise TraceError(
                f"{where} doesn't have the same operations as its invocation in "
                f"{waiting[-1].where}: only the results of reads may differ."
            )
        if len(matches) > 1:
            if ops is None:
                raise TraceError(
                    f"{where} could complete several open transactions: give it a value, or give "
                    "each client its own process ID."
                )
            self.history.no_realtime_order = self.history.no_realtime_order or (
                f"{where} could complete several invocations: give each client its own process ID"
            )
        waiting.remove(matches[0])
        return matches[0]

    def finish(self) -> Transactions:
        """Return the history. Transactions that are still open have an unknown outcome."""
        if self.has_invocations is False:
            self.history.no_realtime_order = (
                "the history has no invocations: add an `invoke` entry where each transaction began"
            )
        return self.history


def _is_same_request(invoked: tuple[Op, ...], completed: tuple[Op, ...]) -> bool:
    if len(invoked) != len(completed):
        return False
    for before, after in zip(invoked, completed, strict=True):
        if before != after and (before[0] != "r" or before[:2] != after[:2]):
            return False
    return True


def _parse_ops(value: Any, where: str) -> tuple[Op, ...]:
    if not isinstance(value, (list, tuple)):
        raise TraceError(
            f"{where} has the value {reprlib.repr(value)}, which is not a transaction: the value "
            f"must be a list of operations, each {_EXAMPLE}."
        )
    ops = []
    for op in value:
        is_op = isinstance(op, (list, tuple)) and 2 <= len(op) <= 3 and isinstance(op[0], str)
        f = _FUNCTIONS.get(op[0]) if is_op else None
        if f is None:
            raise TraceError(
                f"{where} has the unsupported operation {reprlib.repr(op)}: each operation of a "
                f"transaction must be {_EXAMPLE}."
            )
        key, argument = op[1], op[2] if len(op) == 3 else None
        if type(key) not in _SCALARS:
            key = _parse_list(key, op, where)
        if type(argument) not in _SCALARS and (argument is not None or f != "r"):
            argument = _parse_list(argument if f == "r" else None, op, where)
        ops.append((f, key, argument))
    return tuple(ops)


def _parse_list(value: Any, op: Any, where: str) -> tuple[Any, ...]:
    # Floats and booleans are refused because Python considers 1, 1.0 and True equal.
    if isinstance(value, (list, tuple)) and _SCALARS.issuperset(map(type, value)):
        return tuple(value)
    raise TraceError(
        f"{where} has an unsupported key or value in {reprlib.repr(op)}: use integers or strings. "
        "A read may also return nil or a list."
    )

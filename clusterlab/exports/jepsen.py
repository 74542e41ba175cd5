"""Export the client history for Jepsen's checkers, as EDN with one entry per line.

| format | read by |
|---|---|
| `jepsen` | `clusterlab check-history --model kv`, and Knossos with `jepsen.independent` |
| `knossos` | Knossos and elle-cli (`--model cas-register`); one key only; nil reads are ignored |
| `elle` | Elle and elle-cli (`--model rw-register`); a key's written values must be unique |

Processes are numbered. As in Jepsen, a process is retired when one of its operations ends with
`:info`, and the client's later operations get a new process number.
"""

import json
import math
import re
from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import fields, is_dataclass
from typing import Any, TypeAlias

from clusterlab.core import spec
from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import History, Operation
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import NodeId
from clusterlab.core.trace import Trace


def jepsen(trace: Trace) -> str:
    """Return the history of a trace as EDN, which `clusterlab check-history` can also read.

    >>> trace = Trace()
    >>> _ = trace.append(1, "c", "invoke", {"operation": spec.Put("x", 1)})
    >>> _ = trace.append(3, "c", "return", {"outcome": "ok", "value": None})
    >>> print(jepsen(trace), end="")
    {:process 0, :type :invoke, :f :write, :value ["x" 1], :time 1000000}
    {:process 0, :type :ok, :f :write, :value ["x" 1], :time 3000000}
    """
    return _format_history(trace, _to_jepsen)


def knossos(trace: Trace, key: str | None = None) -> str:
    """Return the history of one key as EDN for Knossos, which models a single register.

    Args:
        trace: The run to export.
        key: The key to export. By default, the key with the most operations is exported, and a
            comment on the first line lists the other keys.

    Raises:
        ScenarioError: The history has operations other than reads, writes and compare-and-set.
    """
    counts = Counter(op.call.key for op in History.of(trace) if hasattr(op.call, "key"))
    keys = [name for name, _ in counts.most_common()]
    if key is not None:
        check_name(key, keys, "key")
    comment = ""
    if key is None and len(keys) > 1:
        key = keys[0]
        comment = f"; Only {key}: Knossos has one register. Try --key {' or '.join(keys[1:])}\n"

    def convert(operation: Operation) -> _JepsenCall | None:
        if key is not None and getattr(operation.call, "key", None) != key:
            return None
        if not isinstance(operation.call, _REGISTER_OPERATIONS):
            raise _unsupported("Knossos", operation)
        f, request, result = _to_jepsen(operation)
        if hasattr(operation.call, "key"):
            request, result = request[1], result[1]
        return f, request, result

    return comment + _format_history(trace, convert)


def elle(trace: Trace) -> str:
    """Return the history as EDN for Elle, with each operation as a transaction.

    Raises:
        ScenarioError: An operation is not a read, a write, a compare-and-set or a `Txn`.
    """
    return _format_history(trace, _transaction)


_REGISTER_OPERATIONS = (spec.Put, spec.Get, spec.CompareAndSet, spec.Write, spec.Read)
_JepsenCall: TypeAlias = tuple[str, Any, Any]
"""An operation in Jepsen's terms: its `:f`, and its `:value` at invocation and on success."""


class _Keyword(str):
    """A string that is written as an EDN keyword, `:name`."""

    __slots__ = ()


def _transaction(operation: Operation) -> _JepsenCall:
    call = operation.call
    key, read, write = getattr(call, "key", "register"), _Keyword("r"), _Keyword("w")
    request: tuple[Any, ...]
    result: tuple[Any, ...]
    match call:
        case spec.Put(value=value) | spec.Write(value=value):
            request = result = ((write, key, value),)
        case spec.Get() | spec.Read():
            request, result = ((read, key, None),), ((read, key, operation.value),)
        case spec.CompareAndSet(expected=old, new=new):
            request = result = ((read, key, old), (write, key, new))
        case spec.Txn(ops=ops):
            request, result = (
                tuple((_Keyword(f), k, v) for f, k, v in steps)
                for steps in (ops, operation.value if operation.outcome == "ok" else ops)
            )
        case _:
            raise _unsupported("Elle", operation)
    return "txn", request, result


def _unsupported(checker: str, operation: Operation) -> ScenarioError:
    return ScenarioError(
        f"{checker} only checks reads and writes, but {operation.client} invoked "
        f"{operation.call!r}. Use --to jepsen instead."
    )


def _format_history(trace: Trace, convert: Callable[[Operation], _JepsenCall | None]) -> str:
    entries: list[tuple[int, str]] = []
    # The process number, and when the process became idle.
    processes: dict[NodeId, tuple[int, float]] = {}
    used = 0
    for operation in History.of(trace):
        converted = convert(operation)
        if converted is None:
            continue
        process, free = processes.get(operation.client, (0, math.inf))
        if free > operation.invoke_seq:  # a Jepsen process has at most one operation in flight
            process, used = used, used + 1
        entries += _entries(process, operation, converted)
        ended = None if operation.outcome == "info" else operation.return_seq
        processes[operation.client] = process, math.inf if ended is None else ended
    return "".join(line + "\n" for _, line in sorted(entries, key=lambda entry: entry[0]))


def _entries(process: int, operation: Operation, convert: _JepsenCall) -> list[tuple[int, str]]:
    """Return the entries for one operation, each with the sequence number of its event."""
    name, request, result = convert
    invocation = _entry(process, "invoke", name, request, operation.invoked_ms)
    if operation.return_seq is None or operation.returned_ms is None:
        return [(operation.invoke_seq, invocation)]
    outcome = operation.outcome
    if isinstance(operation.call, spec.CompareAndSet) and operation.value is False:
        outcome = "fail"  # Jepsen records a compare-and-set mismatch as a failure
    value = result if outcome == "ok" else request
    ended = _entry(process, outcome, name, value, operation.returned_ms)
    return [(operation.invoke_seq, invocation), (operation.return_seq, ended)]


def _to_jepsen(operation: Operation) -> _JepsenCall:
    call, value = operation.call, operation.value
    match call:
        case spec.Put(key=key, value=written):
            return "write", (key, written), (key, written)
        case spec.Get(key=key):
            return "read", (key, None), (key, value)
        case spec.CompareAndSet(key=key, expected=old, new=new):
            return "cas", (key, (old, new)), (key, (old, new))
        case spec.Write(value=written):
            return "write", written, written
        case spec.Read():
            return "read", None, value
        case spec.Add(amount=amount):
            return "add", amount, amount
    name = re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "-", type(call).__name__).lower()
    return name, call, value


def _entry(process: int, kind: str, name: str, value: Any, at_ms: float) -> str:
    return (
        f"{{:process {process}, :type :{kind}, :f :{name}, :value {_edn(value)}, "
        f":time {round(at_ms * 1e6)}}}"
    )


def _edn(value: Any) -> str:
    """Format a value as EDN. A message or a NamedTuple becomes a map of its fields."""
    if value is None:
        return "nil"
    if isinstance(value, _Keyword):
        return f":{value}"
    if isinstance(value, bool | int | float | str):
        return json.dumps(value, ensure_ascii=False)
    if hasattr(value, "_asdict"):
        value = value._asdict()
    elif is_dataclass(value) and not isinstance(value, type):
        value = {f.name: getattr(value, f.name) for f in fields(value)}
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{_edn(k)} {_edn(v)}" for k, v in value.items()) + "}"
    if isinstance(value, set | frozenset):
        return "#{" + " ".join(sorted(map(_edn, value))) + "}"
    if isinstance(value, list | tuple):
        return "[" + " ".join(map(_edn, value)) + "]"
    return json.dumps(str(value), ensure_ascii=False)

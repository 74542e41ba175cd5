"""Histories of client operations and their results. Consistency checkers take these as input.

Users are outside the cluster, at the address WORLD, and they act through client nodes. A client
receives `Invoke(operation)`. It sends `Invoked(operation)` to WORLD when it starts the operation,
and `Returned(outcome, value)` when it finishes. A client with several operations in flight must
identify which operation finished, as in `Returned("ok", 7, operation)`. The engines record these
messages as `invoke` and `return` events, and `History` pairs them up.

The outcomes are the same as in Jepsen: `ok` (the operation took effect), `fail` (it didn't) and
`info` (unknown: it may have taken effect, or may do so later). Treating a write that timed out as
failed is a classic mistake in database testing.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, cast

from clusterlab.core.naming.guesses import guesses
from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import Put, Write
from clusterlab.core.trace import FAULT_KINDS, Trace, as_trace
from clusterlab.core.trace_events import AnyEvent, InvokeData, ReturnData
from clusterlab.core.trace_events import Outcome as Outcome  # noqa: PLC0414 - used with histories
from clusterlab.core.values.shapes import attributes

RETURNING_NOTE = "returning operation"
"""In the model checker, the note that precedes a `return` note and names its operation."""


class Invoke(Message, says="{operation}"):
    """A request from WORLD to a client to perform an operation."""

    operation: Message


class Invoked(Message):
    """A notification from a client to WORLD that an operation has started."""

    operation: Message


class Returned(Message):
    """The result of an operation, sent from a client to WORLD."""

    outcome: Outcome
    value: Any = None
    operation: Message | None = None
    """The operation that finished. This is needed if several operations are in flight.

    Operations that are in flight at the same time must all be distinct. To tell equal ones apart,
    a client can wrap each in a numbered message that sets `is_operation_wrapper`. The history
    then lists that message's `operation`.
    """


def event_data(m: Invoked | Returned) -> InvokeData | ReturnData:
    """Return the data of the `invoke` or `return` trace event for this message."""
    if isinstance(m, Returned) and m.operation is None:
        return {"outcome": m.outcome, "value": m.value}
    return cast("InvokeData | ReturnData", attributes(m) if m._has_mutable_parts else vars(m))


class Call:
    """An operation that a user has submitted to a node, along with the result when available."""

    __slots__ = ("has_caller", "has_started", "is_current", "operation", "result")

    def __init__(self, operation: Message) -> None:
        self.operation = operation
        self.has_started = False
        self.is_current = False
        """Whether a result that names no operation can belong to this call."""
        self.has_caller = True
        self.result: Returned | None = None


def complete_call[C: Call](calls: list[C], message: Invoked | Returned) -> C | None:
    """Update the list of open calls when a node reports that an operation started or finished.

    Results are paired with calls as in `History.of`. A call stays open even after its caller has
    timed out, because the client is still working on the operation. If the call were closed, its
    late result would be mistaken for the result of the next equal operation.

    Args:
        calls: The node's open calls. A finished call is removed from this list.
        message: The message that the node sent to WORLD.

    Returns:
        The finished call with its `result` set, or None if no call finished.
    """
    if isinstance(message, Invoked):
        _mark_started(calls, message.operation)
        return None
    for call in reversed(calls):
        is_match = (
            call.is_current if message.operation is None else call.operation == message.operation
        )
        if call.has_started and is_match:
            calls.remove(call)
            call.result = message
            return call if call.has_caller else None
    return None


def _mark_started[C: Call](calls: list[C], operation: Message) -> None:
    """Move the call that has started to the end of the list."""
    starting = next(
        (
            candidate
            for candidate in calls
            if not candidate.has_started and candidate.operation == operation
        ),
        None,
    )
    if not isinstance(operation, AdminOperation):
        for call in calls:
            call.is_current = call.is_current and isinstance(call.operation, AdminOperation)
        calls[:] = [call for call in calls if call.has_caller or call.is_current]
    if starting is not None:
        calls.remove(starting)
    elif any(call.has_started and call.has_caller for call in calls):
        # The node started this operation by itself, and its result must not reach another caller.
        starting = type(calls[0])(operation)
        starting.has_caller = False
    else:
        return
    starting.has_started = starting.is_current = True
    calls.append(starting)


class AdminOperation(Message):
    """The base class for operations that administer the cluster. Histories omit them."""

    def required_server_ids(self) -> tuple[NodeId, ...]:
        """The servers that must exist, because this operation causes messages to them.

        :meta private:
        """
        return ()


def unwrapped(call: Any) -> Any:
    """Return the operation that a history lists for a call. See `Message.is_operation_wrapper`."""
    is_wrapper = isinstance(call, Message) and call.is_operation_wrapper
    return call.operation if is_wrapper else call


@guesses(
    result="`value` for what it returned, and `outcome` for whether it succeeded",
    operation="`call`",
    latency="`latency_ms`",
)
@dataclass(frozen=True)
class Operation:
    """One client operation. `returned_ms` is None if it never returned."""

    client: NodeId
    call: Message
    invoked_ms: float
    returned_ms: float | None = None
    outcome: Outcome = "info"
    value: Any = None
    invoke_seq: int = -1
    return_seq: int | None = None
    place: str = field(default="", repr=False, compare=False)
    """Where a history file has the operation, such as `line 5`."""
    time_unit: str = field(default="ms", repr=False, compare=False)
    """The unit of the times in messages. It differs only if a history file doesn't state one."""

    @property
    def latency_ms(self) -> float | None:
        """The time from invocation to return, in ms of cluster time."""
        return None if self.returned_ms is None else self.returned_ms - self.invoked_ms

    def __str__(self) -> str:
        outcomes = {"ok": f"returned {self.value!r}", "fail": "failed"}
        if isinstance(self.call, Put | Write) and self.value is None:
            outcomes["ok"] = "was acknowledged"
        start = f"{self.invoked_ms:.1f}"
        time = (
            f"since {start}" if self.returned_ms is None else f"{start} to {self.returned_ms:.1f}"
        )
        outcome = outcomes.get(self.outcome, "got no answer")
        return f"{self.client} {self.call!r} {outcome} ({self.place or f'{time} ms'})"


class OpenCalls:
    """The operations of one node that haven't returned, each with its position in the history."""

    def __init__(self) -> None:
        self._current: list[tuple[Message, int | None]] = []
        self._by_operation: dict[Any, int | None] = {}

    def copy(self) -> OpenCalls:
        """Return an independent copy."""
        new = OpenCalls()
        new._current, new._by_operation = self._current.copy(), self._by_operation.copy()
        return new

    def begin(self, operation: Message, index: int | None) -> None:
        """Add an operation. An administrative operation has no index."""
        if index is not None:
            self._current = [pair for pair in self._current if pair[1] is None]
        self._current.append((operation, index))
        self._by_operation[_key(operation)] = index

    def finish(self, operation: Message | None) -> int | None:
        """Remove the operation that a result belongs to, and return its index."""
        for pair in reversed(self._current):
            if operation is None or pair[0] == operation:
                self._current.remove(pair)
                self._by_operation.pop(_key(pair[0]), None)
                return pair[1]
        return self._by_operation.pop(_key(operation), None)


def _key(operation: Message | None) -> Any:
    try:
        hash(operation)
    except TypeError:  # real servers accept values that are unhashable
        return repr(operation)
    return operation


class History:
    """The operations of a run in invocation order, along with the faults that were injected."""

    def __init__(self, operations: list[Operation], faults: Iterable[AnyEvent] = ()) -> None:
        self.operations = operations
        self.faults = tuple(faults)

    @classmethod
    def of(cls, trace: Trace) -> History:
        """Build a history by pairing up a trace's `invoke` and `return` events.

        If a `return` event doesn't name an operation, it belongs to the node's latest operation.
        Once that has returned, only the administrative operations before it can get such a result,
        or the one ordinary operation that they interrupted. Administrative operations are omitted
        from the history, because they aren't part of any object's specification.
        """
        operations: list[Operation] = []
        open_calls: defaultdict[NodeId | None, OpenCalls] = defaultdict(OpenCalls)
        events = as_trace(trace).select(FAULT_KINDS | {"invoke", "return"})
        for event in events:
            if event.kind == "invoke" and event.node is not None:
                call = event.data["operation"]
                if isinstance(call, AdminOperation):
                    open_calls[event.node].begin(call, None)
                    continue
                open_calls[event.node].begin(call, len(operations))
                call = unwrapped(call)
                operations.append(Operation(event.node, call, event.at_ms, invoke_seq=event.seq))
            elif event.kind == "return":
                index = open_calls[event.node].finish(event.data.get("operation"))
                if index is None:
                    continue
                started = operations[index]
                operations[index] = Operation(
                    started.client,
                    started.call,
                    started.invoked_ms,
                    event.at_ms,
                    event.data["outcome"],
                    event.data["value"],
                    started.invoke_seq,
                    event.seq,
                )
        return cls(operations, (event for event in events if event.kind in FAULT_KINDS))

    def __iter__(self) -> Iterator[Operation]:
        return iter(self.operations)

    def __len__(self) -> int:
        return len(self.operations)

    def __getitem__(self, index: int) -> Operation:
        return self.operations[index]

    def ok(self) -> list[Operation]:
        """Return the operations that definitely took effect."""
        return [op for op in self.operations if op.outcome == "ok" and op.returned_ms is not None]

    def acknowledged(self, since_ms: float = 0) -> dict[NodeId, int]:
        """Count each client's successful operations, among those invoked at or after `since_ms`."""
        counts = dict.fromkeys(sorted({op.client for op in self.operations}), 0)
        for op in self.ok():
            counts[op.client] += op.invoked_ms >= since_ms
        return counts

    def __repr__(self) -> str:
        counts = dict.fromkeys(("ok", "fail", "info"), 0)
        for op in self.operations:
            counts[op.outcome] += 1
        summary = ", ".join(f"{n} {name}" for name, n in counts.items())
        return f"<History: {len(self.operations)} operations, {summary}>"


# --- kubectl-style operations, for both simulated and real orchestrators --------------------------


class Apply(AdminOperation, says="Keep {replicas} pods of {name} at version {version}"):
    """Set the number of pods and their version, like `kubectl apply`."""

    name: str
    replicas: int
    version: int = 1
    kind: str = "Deployment"


class ForceDelete(AdminOperation, says="Force-delete {pod}"):
    """Delete a pod's record even if the pod is still running, like `kubectl delete --force`."""

    pod: str

"""Find duplicates: effects that happened more often than they were requested.

There are four kinds of evidence:

- Nodes report the same effect twice (`Effects`).
- A log holds an increment or an append twice for one request (`repeated_writes`).
- A counter or a queue holds more than the clients put in (`Surplus`, and `Counter.most` in
  `writes`).
- Two customers have a ticket for the same seat (`Seats`).
"""

from collections import Counter
from collections.abc import Hashable, Iterable
from typing import Any, NamedTuple, TypeAlias

from clusterlab.core.history import Operation
from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import Add, Buy, Dequeue, Enqueue, Read
from clusterlab.core.trace_events import NoteEvent
from clusterlab.histories.writes import Register, key_of, kind_of

Origin: TypeAlias = tuple[NodeId, int]
"""Identifies a request by its client and its number."""


class Effect(NamedTuple):
    """Identifies an effect that must happen at most once."""

    node: NodeId | None
    """The node on which it may happen once, or None if it may happen once in the whole cluster."""
    identifier: Hashable


def effect_of(node: NodeId | None, note: str, data: Any) -> Effect | None:
    """Return the effect that a note reports, if any.

    `note("effect", (name, identifier))` reports an effect on the outside world, so it doesn't
    matter which node repeats it. `note("made", identifier)` reports an effect on the node itself,
    which each of its replicas may have too.
    """
    match note, data:
        case "effect", (str(name), identifier):
            return Effect(None, (name, key_of(identifier)))
        case "made", _ if data is not None:
            return Effect(node, key_of(data))
    return None


def origin_of(data: Any) -> Origin | None:
    """Return the request that a note's data names, either alone or after the name of a job."""
    match data:
        case (str(), (str(client), int(number))) | (str(client), int(number)):
            return client, number
    return None


class Effects:
    """The effects that nodes have reported."""

    def __init__(self) -> None:
        self._first: dict[Effect, NoteEvent] = {}
        self.repeated_requests: set[Origin | None] = set()
        """The requests with a repeated effect.

        A job that runs twice also repeats its writes, so those don't count as further duplicates.
        """

    def add(self, note: NoteEvent) -> NoteEvent | None:
        """Record a note. If it repeats an effect, return the first report of that effect."""
        data = note.data.get("data")
        effect = effect_of(note.node, note.data["name"], data)
        if effect is None or (first := self._first.setdefault(effect, note)) is note:
            return None
        self.repeated_requests.add(origin_of(data))
        return first


def repeated_writes(
    log: Iterable[tuple[Origin | None, Message]],
) -> dict[tuple[Origin, Message], int]:
    """Count the extra copies of each request's writes in a log. Overwriting twice is harmless."""
    counts = Counter(
        (origin, call)
        for origin, call in log
        if origin is not None and kind_of(call) is not Register
    )
    return {write: count - 1 for write, count in counts.items() if count > 1}


class Seats:
    """The first ticket that was sold for each seat."""

    def __init__(self) -> None:
        self._first: dict[Hashable, Operation] = {}
        self._tickets: Counter[Hashable] = Counter()

    def returned(self, operation: Operation) -> Operation | None:
        """Record a result. If it is the second ticket for a seat, return the first sale."""
        if not isinstance(operation.call, Buy) or operation.value is not True:
            return None
        first = self._first.setdefault(operation.call.key, operation)
        self._tickets[operation.call.key] += 1
        return first if self._tickets[operation.call.key] == 2 else None


class Surplus:
    """Compares the results of a counter or a queue with what the clients have put in."""

    def __init__(self) -> None:
        self.added = 0.0
        """The sum of all positive increments."""
        self._excess = 0.0
        self._enqueued: Counter[Hashable] = Counter()
        self._dequeued: Counter[Hashable] = Counter()
        self._has_other_operations = False

    def invoked(self, operation: Operation) -> None:
        """Count the requested increments and queue items."""
        match operation.call:
            case Add(amount=amount) if isinstance(amount, int | float):
                self.added += max(0, amount)
            case Enqueue(value=value):
                self._enqueued[key_of(value)] += 1
            case Read() | Dequeue():
                pass
            case _:
                self._has_other_operations = True

    def returned(self, operation: Operation) -> bool:
        """Record a result, and return whether it reveals a new duplicate."""
        call, value = operation.call, operation.value
        if operation.outcome != "ok" or self._has_other_operations:
            return False
        if isinstance(call, Dequeue) and value is not None:
            self._dequeued[key := key_of(value)] += 1
            return 0 < self._enqueued[key] < self._dequeued[key]
        if isinstance(call, Read) and type(value) is int and 0 < self.added < value - self._excess:
            self._excess = value - self.added
            return True
        return False

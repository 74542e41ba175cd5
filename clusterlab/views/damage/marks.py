"""Marks of damage, and the sentences that describe them."""

from collections.abc import Collection
from typing import Literal, NamedTuple, TypeAlias

from clusterlab.core.display.reprs import brief, format_call
from clusterlab.core.display.words import join_with_and
from clusterlab.core.history import Operation
from clusterlab.core.node import Message
from clusterlab.core.spec import Buy, Dequeue
from clusterlab.core.trace_events import AnyEvent, NoteEvent

Kind: TypeAlias = Literal["lost", "stale", "duplicate", "oversold", "violation"]

NOUNS: dict[Kind, tuple[str, str]] = {
    "lost": ("acknowledged write lost", "acknowledged writes lost"),
    "stale": ("stale read", "stale reads"),
    "duplicate": ("duplicate", "duplicates"),
    "violation": ("violation", "violations"),
}
"""The singular and plural names of each kind of damage."""
SHOP_NOUNS: dict[Kind, tuple[str, str]] = {
    "oversold": ("seat sold twice", "seats sold twice"),
    **NOUNS,
    "lost": ("ticket lost", "tickets lost"),
}
"""The names in a run whose clients buy tickets."""
SEATS_LISTED = 6


class Mark(NamedTuple):
    """The event at which some damage became certain."""

    seq: int
    at_ms: float
    kind: Kind
    amount: int
    """How many operations were affected. This is negative if earlier damage was undone."""
    text: str
    """A sentence that names the operations."""
    operations: tuple[int, ...] = ()
    """The `invoke` events of the affected operations, if they are known."""
    labels: tuple[str, ...] = ()
    """For lost writes, the labels of their log entries."""
    stakes: tuple[tuple[str, str], ...] = ()
    """What the affected operations were granted, and for whom, such as `("seat 7", "Ada")`."""


def stale_read(read: Operation, missed: Operation) -> str:
    """Describe a stale read."""
    value = brief(repr(read.value) if isinstance(read.value, str) else read.value)
    return (
        f"{_with_client(read)} returned {value}, "
        f"although {_with_client(missed)} had already been acknowledged."
    )


def lost_writes(
    event: AnyEvent, writes: list[Operation], stranded_on: Collection[object] = ()
) -> str:
    """Describe the writes that an event has lost. Crashed servers may still have copies."""
    if stranded_on:
        crashed = join_with_and(sorted(map(str, stranded_on)))
        return f"The cluster went on without {_name(writes)}, left behind on the crashed {crashed}."
    unflushed = f"{event.node} crashed before its disk had flushed the last copy of"
    causes = {
        "kill": unflushed,
        "error": unflushed,
        "save": f"{event.node} discarded the last copy of",
        "restart": f"{event.node} lost its disk, with the last copy of",
        "return": "The servers had already discarded every copy of",
    }
    return f"{causes[event.kind]} {_name(writes)}."


def recovered_writes(event: AnyEvent, writes: list[Operation]) -> str:
    """Describe the lost writes that an event has brought back."""
    if event.kind == "state":
        return f"{event.node} leads again, and still has {_name(writes)}."
    return f"{event.node} stored {_name(writes)} again."


def sold_twice(first: Operation, second: Operation) -> str:
    """Describe a second ticket for one seat."""
    assert isinstance(first.call, Buy)
    assert isinstance(second.call, Buy)
    customers = f"{brief(first.call.customer)} and {brief(second.call.customer)}"
    return f"{customers} both have a ticket for seat {brief(second.call.seat)}."


def _with_client(operation: Operation) -> str:
    """Name an operation: `west's Put('x', 1)`, `users' Get('x')` or `Ada's ticket for seat 7`."""
    if isinstance(operation.call, Buy):
        return f"{brief(operation.call.customer)}'s ticket for seat {brief(operation.call.seat)}"
    ending = "'" if str(operation.client).endswith("s") else "'s"
    return f"{operation.client}{ending} {format_call(operation.call)}"


def _name(writes: list[Operation]) -> str:
    """Name some writes: `west's Put('x', 1)`, or `3 writes, from ... to ...`."""
    first, last = writes[0], writes[-1]
    start = _with_client(first)
    if len(writes) == 1:
        return start
    seats = [brief(write.call.seat) for write in writes if isinstance(write.call, Buy)]
    if len(seats) == len(writes):
        listed = seats if len(seats) <= SEATS_LISTED else [*seats[:2], "…", *seats[-2:]]
        return f"the tickets for seats {join_with_and(listed)}"
    end = format_call(last.call) if last.client == first.client else _with_client(last)
    return (
        f"{start} and {end}" if len(writes) == 2 else f"{len(writes)} writes, from {start} to {end}"
    )


def repeated_effect(first: NoteEvent, repeat: NoteEvent) -> str:
    """Describe an effect that was reported again."""
    effect = f"request {brief(repeat.data['data'])}"
    if repeat.data["name"] == "effect":
        effect = f"the job “{repeat.data['data'][0]}” for {brief(repeat.data['data'][1])}"
    where = "" if first.node == repeat.node else f" by {first.node}"
    return (
        f"{repeat.node} executed {effect} again. "
        f"It was first executed{where} at {first.at_ms:,.0f} ms."
    )


def repeated_write(event: AnyEvent, call: Message, amount: int) -> str:
    """Describe a write that a server has logged again, or whose duplicate it has discarded."""
    if amount < 0:
        return f"{event.node} discarded a duplicate of {format_call(call)}."
    return f"{event.node} logged {format_call(call)} again for the same request."


def surplus(operation: Operation, added: float) -> str:
    """Describe a result that holds more than the clients put in."""
    client, value = operation.client, operation.value
    if isinstance(operation.call, Dequeue):
        return f"{client} dequeued {brief(value)}, which had already been dequeued."
    return f"{client} read {value:,}, but clients had added only {added:,.0f}."

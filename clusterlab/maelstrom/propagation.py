"""Follows an element of a set through the nodes' messages, whose format is unknown.

A number in a message may be an element, or a counter that happens to have the same value. So the
recording is used to learn which fields carry elements, and a field that can't be classified is
described only by what it contained.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, TypeAlias

from clusterlab.core.display.words import pluralize
from clusterlab.core.trace_events import AnyEvent, DropEvent
from clusterlab.maelstrom.clues import Evidence, RecordedRun
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.wire import short_json

FieldPath: TypeAlias = tuple[str, ...]
"""The type of a message, and the keys that lead to a number in it."""

SAMPLE_BYTES = 2_000_000
"""How much of the recording is used to classify the fields."""
MAX_UNKNOWN_SHARE = 0.1
"""A field holds something else if its sender couldn't have known more than this share of values."""
MIN_DELIVERED = 3
"""A field carries elements if this many, and most, of those that it brought were read later."""

_BOOKKEEPING = ("type", "msg_id", "in_reply_to")


def numbers_in(body: Any) -> Iterator[tuple[FieldPath, int]]:
    """Yield the integers in a message body, including keys that are integers.

    >>> list(numbers_in({"type": "gossip", "msg_id": 1, "seen": {"7": True}}))
    [(('gossip', 'seen'), 7)]
    """
    pending: list[tuple[FieldPath, Any]] = (
        [((str(body.get("type")),), body)] if type(body) is dict else []
    )
    while pending:
        field, value = pending.pop()
        if type(value) is int:
            yield field, value
        elif type(value) is list:
            pending += [(field, item) for item in value]
        elif type(value) is dict:
            for key, item in value.items():
                if key.isdecimal() and len(key) < 20:
                    yield field, int(key)
                if key not in _BOOKKEEPING:  # keys with digits are usually data, such as node IDs
                    pending.append(((*field, "*" if any(map(str.isdigit, key)) else key), item))


class PropagationTracer:
    """Knows which fields of the nodes' messages carry elements, and which don't."""

    def __init__(self, recording: RecordedRun, ops: Sequence[Op]) -> None:
        self._recording = recording
        adds = {op.value: op for op in reversed(ops) if op.f != "read" and op.events}
        reads = {op.node: op for op in ops if op.f == "read" and op.is_ok}
        held = {node: {v for v in op.result or () if type(v) is int} for node, op in reads.items()}
        receivers: dict[int, set[str | None]] = defaultdict(set)
        total, unknown, missing, new, kept = (Counter[FieldPath]() for _ in range(5))
        budget = SAMPLE_BYTES
        for event in recording.between_servers(0, len(recording.events)):
            if (budget := budget - len(recording.line(event))) < 0:
                break
            reached = set()
            for field, value in set(numbers_in(recording.body(event))):
                total[field] += 1
                missing[field] += value not in held.get(event.data["src"], (value,))
                add = adds.get(value)
                holders = receivers[value] | {add.node} if add and add.events[0] < event.seq else ()
                if event.data["src"] not in holders:
                    unknown[field] += 1
                elif event.kind == "deliver" and event.node not in holders:
                    reached.add(value)
                    new[field] += event.node in held
                    kept[field] += value in held.get(event.node or "", ())
            for value in reached:
                receivers[value].add(event.node)
        self._other_fields = {f for f in total if unknown[f] > MAX_UNKNOWN_SHARE * total[f]}
        self._known = {
            f for f in kept if kept[f] >= max(MIN_DELIVERED, new[f] / 2)
        } - self._other_fields
        # A sender that never returns the values either is probably counting something else.
        self._other_fields |= {
            f for f in total if missing[f] > MAX_UNKNOWN_SHARE * total[f]
        } - self._known

    def _field(self, event: AnyEvent, element: int) -> FieldPath | None:
        """Return the field of a message that has an element, or may have it."""
        if str(element).encode() not in self._recording.line(event):
            return None
        body = self._recording.body(event)
        fields = [
            f for f, value in numbers_in(body) if value == element and f not in self._other_fields
        ]
        return max(fields, key=lambda field: field in self._known, default=None)

    def follow(self, element: int, add: Op, read: Op) -> Iterator[Evidence]:
        """Follow an element from the node where it was added toward a read that lacks it."""
        recording, node = self._recording, read.node
        start, end = add.events[0], read.events[0]
        yield from recording.crashes(start, end, {add.node, node})
        if node == add.node:
            yield Evidence(None, f"{node} got {element} from a client, but didn't return it.")
            return
        events = [
            e for e in recording.between_servers(start, end) if e.node == node or e.kind == "drop"
        ]
        fields = {e.seq: field for e in events if (field := self._field(e, element))}
        certain = [e for e in events if fields.get(e.seq) in self._known]
        # Without a certain carrier, fall back on the fields that could be carriers.
        carriers = certain or [e for e in events if e.seq in fields]
        arrived = [e for e in carriers if e.kind == "deliver"]
        dropped = [e for e in carriers if e.kind == "drop" and e.node == node]
        if arrived and certain:
            yield recording.message(arrived[0])
            yield Evidence(None, f"{node} received {element}, but didn't return it.")
            return
        if dropped:
            yield from recording.drops(dropped[:3])
            total = pluralize(len(dropped), "message")
        if dropped and not arrived:
            subject = element if certain else f"the number {element}"
            message = f"{total} to {node} contained {subject}, and none arrived."
            yield Evidence(None, f"{message} Retry until the receiver acknowledges.")
        elif arrived:
            yield recording.message(arrived[0])
            name = short_json(".".join(fields[arrived[0].seq][1:]))
            message = f"A message with the number {element} in {name} reached {node}."
            yield Evidence(
                None, f"{message} The recording doesn't show if that field holds elements."
            )
        else:
            yield from self._never_sent(
                element, node, [e for e in certain if e.kind == "drop"], events
            )

    def _never_sent(
        self,
        element: int,
        node: str,
        lost_carriers: Sequence[DropEvent],
        events: Sequence[AnyEvent],
    ) -> Iterator[Evidence]:
        if lost_carriers:
            yield from self._recording.drops(lost_carriers[:3])
        yield Evidence(
            None, f"No message to {node} had {element} in a field that seems to hold elements."
        )
        drops = [event for event in events if event.kind == "drop" and event.node == node]
        if drops and not self._known:  # the elements may be encoded, for example as ranges
            yield from self._recording.drops(drops[:2])
            total = pluralize(len(drops), "other message")
            yield Evidence(
                None, f"{total} to {node} never arrived, and may have had it in another form."
            )

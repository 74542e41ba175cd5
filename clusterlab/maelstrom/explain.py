"""Finds the messages that are relevant to a problem, and builds a replay that shows them."""

import json
from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from clusterlab.core.trace import FAULT_KINDS, Trace, TraceEvent
from clusterlab.histories.verdict import count_of
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.report import timed
from clusterlab.maelstrom.wire import printable, to_json
from clusterlab.maelstrom.workloads.base import Problem

MESSAGES_SHOWN = 6
REPLAY_EVENTS = 12_000
"""Longer traces are cut down to about this many events for the replay page."""

_BOOKKEEPING = ("type", "msg_id", "in_reply_to")
_DROPPED = {
    "partition": "dropped by a partition",
    "blocked": "dropped by a partition",
    "isolated": "dropped by a partition",
    "dead": "dropped because the receiver was down",
    "lost": "lost",
}


class Clue(NamedTuple):
    """One line of an explanation. `seq` is the event that it describes, if there is only one."""

    seq: int | None
    text: str


class Explainer:
    """Explains problems using a finished trace, and the text of the messages in it."""

    def __init__(self, trace: Trace, lines: Mapping[int, bytes], full_at_ms: float | None) -> None:
        self._events, self._lines, self._full_at_ms = trace.events, lines, full_at_ms
        self._servers = set(trace.meta["servers"])
        self._clients = {name for name, kind in trace.meta["classes"].items() if kind == "Client"}

    def clues(self, problem: Problem) -> list[Clue]:
        """Return the problem's operations and the relevant messages and faults, in time order."""
        ops = [op for op in problem.ops if len(op.events) == 2]
        if not ops:
            return []
        last = ops[-1]
        clues = [Clue(op.events[1], str(op)) for op in dict.fromkeys(ops)]
        if self._full_at_ms is not None and (last.returned_ms or 0) > self._full_at_ms:
            note = f"The recording was full after {self._full_at_ms / 1000:.1f} s."
            return [*sorted(clues), Clue(None, f"{note} Use a shorter test to see the messages.")]
        if problem.element is not None:
            found = list(self._carriers(problem.element, ops[0], last))
        else:
            found = [*self._exchange(last), *self._missed(ops)]
        timeline = {clue.seq: clue for clue in (*found, *clues) if clue.seq is not None}
        return [*sorted(timeline.values()), *(clue for clue in found if clue.seq is None)]

    def lines(self, clues: Sequence[Clue]) -> list[str]:
        """Format clues for a report."""
        return [
            f"  {text}" if seq is None else timed(self._events[seq].at_ms, text)
            for seq, text in clues
        ]

    def _body(self, event: TraceEvent) -> Any:
        sent = event.seq if event.kind == "send" else event.cause
        return json.loads(self._lines[sent or 0])["body"]

    def _message(self, event: TraceEvent) -> Clue:
        src, dest = event.data.get("src", event.node), event.data.get("dst", event.node)
        text = f"{src} -> {dest} {printable(to_json(self._body(event)), 110)}"
        fate = f", {_DROPPED[event.data['why']]}" if event.kind == "drop" else ""
        return Clue(event.seq, text + fate)

    def _exchange(self, op: Op) -> Iterator[Clue]:
        """Yield the client's requests and replies, and what its node did in between."""
        own, others = [], []
        for event in self._events[op.events[0] : op.events[1]]:
            if event.kind in ("deliver", "drop"):
                ends = {event.node, event.data["src"]}
                if op.client in ends:
                    own.append(event)
                elif op.node in ends and ends.isdisjoint(self._clients):
                    others.append(event)
        yield from map(self._message, (*own[:4], *others[:MESSAGES_SHOWN]))
        if any(event.data["src"] == "seq-kv" for event in others):
            yield Clue(None, "A read from seq-kv can be stale, unless the node has just written.")
        if len(others) > MESSAGES_SHOWN:
            more = count_of(len(others) - MESSAGES_SHOWN, "more message")
            yield Clue(None, f"{op.node} exchanged {more} during the last operation.")

    def _missed(self, ops: Sequence[Op]) -> Iterator[Clue]:
        """Yield the crashes of the last operation's node, and the messages that it didn't get."""
        node, end = ops[-1].node, ops[-1].events[1]
        start = min(op.events[0] for op in ops) if len(ops) > 1 or not ops[0].is_final else 0
        drops = [e for e in self._events[start:end] if e.kind == "drop" and e.node == node]
        yield from self._crashes(start, end, {op.node for op in ops})
        if drops:
            yield from self._partition_before(drops[0])
            yield from map(self._message, drops[:2])
            yield Clue(None, f"{count_of(len(drops), 'message')} to {node} never arrived.")

    def _carriers(self, element: Any, add: Op, read: Op) -> Iterator[Clue]:
        """Follow an element from the node where it was added toward a node that lacks it."""
        start, end, node = add.events[0], read.events[1], read.node
        needle = str(element).encode()
        carriers = [
            event
            for event in self._events[start:end]
            if event.kind in ("deliver", "drop")
            and (event.node == node or event.kind == "drop")
            and event.data["src"] in self._servers
            and needle in self._lines[event.cause or 0]
            and _contains(self._body(event), element)
        ]
        arrived = [event for event in carriers if event.kind == "deliver"]
        dropped = [event for event in carriers if event.kind == "drop" and event.node == node]
        yield from self._crashes(start, end, {add.node, node})
        if arrived or node == add.node:
            yield from map(self._message, arrived[:1])
            yield Clue(None, f"{node} received {element}, but didn't return it.")
            return
        if shown := (dropped or carriers)[:3]:
            yield from self._partition_before(shown[0])
            yield from map(self._message, shown)
        if dropped:
            total = count_of(len(dropped), "message")
            sentence = f"{total} to {node} contained {element}, and none arrived."
            yield Clue(None, f"{sentence} Retry until the receiver acknowledges.")
        else:
            yield Clue(None, f"No node sent {node} a message that contains the number {element}.")

    def _crashes(self, start: int, end: int, nodes: set[str]) -> list[Clue]:
        events = (e for e in self._events[start:end] if e.kind == "kill" and e.node in nodes)
        return [Clue(event.seq, f"{event.node} was killed") for event in events][:2]

    def _partition_before(self, drop: TraceEvent) -> Iterator[Clue]:
        if drop.data["why"] == "partition":
            cause = next(e for e in reversed(self._events[: drop.seq]) if e.kind == "partition")
            sides = " | ".join(" ".join(group) for group in cause.data["groups"])
            yield Clue(cause.seq, f"the network was partitioned: {printable(sides, 110)}")


def _contains(value: Any, element: Any) -> bool:
    """Whether a body contains an element as a value or as a key, apart from its message IDs."""
    pending = [value]
    while pending:
        value = pending.pop()
        if type(value) is dict:
            if str(element) in value:
                return True
            pending += [item for key, item in value.items() if key not in _BOOKKEEPING]
        elif type(value) is list:
            pending += value
        elif value == element and type(value) is not bool:
            return True
    return False


def excerpt(trace: Trace, clues: Sequence[Clue]) -> tuple[Trace, list[Clue]]:
    """Cut a long trace down to its faults and the events before each clue, or at its start.

    Returns:
        The new trace, and the clues that describe one event, with their new sequence numbers.
    """
    events = trace.events
    marks = [clue.seq for clue in clues if clue.seq is not None]
    kept = set(range(len(events) if len(events) <= REPLAY_EVENTS else 0))
    share = REPLAY_EVENTS // max(1, len(marks))
    for mark in marks or [min(REPLAY_EVENTS, len(events) - 1)]:
        kept.update(range(max(0, mark - share), mark + 1))
    invoked: dict[str | None, int] = {}
    for event in events:
        if event.kind in FAULT_KINDS or event.kind in ("start", "state", "error"):
            kept.add(event.seq)
        elif event.kind == "invoke":
            invoked[event.node] = event.seq
        elif event.kind == "return" and (event.seq in kept or invoked[event.node] in kept):
            kept.update((event.seq, invoked[event.node]))
        elif event.cause in kept:  # so that no message stays in flight forever
            kept.add(event.seq)
    for event in reversed(events):
        if event.cause is not None and event.seq in kept:
            kept.add(event.cause)
    order = sorted(kept)
    short = Trace(**trace.meta)
    for seq in order:
        event = events[seq]
        cause = None if event.cause is None else bisect_left(order, event.cause)
        short.append(event.at_ms, event.node, event.kind, event.data, cause)
    return short, [Clue(bisect_left(order, seq), text) for seq, text in clues if seq is not None]
